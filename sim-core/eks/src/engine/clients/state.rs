//! The clients of the API but for the components of the control plane, and their patience.

use crate::api_op::{ApiOp, Caller};
use crate::engine::clients::exec_streams::Streams;
use crate::engine::clients::external::External;
use crate::engine::clients::runaway::Runaway;
use crate::engine::clients::submitter::Submitter;
use crate::engine::clients::workload::{Process, Worker};
use crate::engine::event::Calendar;
use crate::engine::kubelet::client::Kubelet;
use crate::engine::network::vpc::{SiteId, Vpc};
use crate::engine::network::zones::{Origin, Place};
use crate::engine::settings::runaways;
use crate::plan::{ExternalClient, Plan, ZoneId};
use sim_kernel::{Lane, SimDuration};

/// Kubelets, people, pipelines and workloads that use the API.
#[derive(Clone)]
pub(crate) struct Clients {
    /// The kubelets, by node.
    pub kubelets: Vec<Kubelet>,
    /// Administrators and CI systems.
    pub externals: Vec<External>,
    /// The streams of `kubectl exec`.
    pub streams: Streams,
    /// The client that submits the pods of a trace.
    pub submitter: Submitter,
    /// Processes of workload clients.
    pub processes: Vec<Process>,
    /// The processes on each node.
    pub processes_on: Vec<Vec<u32>>,
    /// Workers of those processes.
    pub workers: Vec<Worker>,
    /// Deadlines that are nearly always met.
    pub lanes: Lanes,
    /// What the latest 429 told its client to wait.
    pub retry_after: SimDuration,
}

impl Clients {
    /// The external clients; kubelets and workloads come with their nodes and pods.
    pub fn new(plan: &Plan, externals: Vec<External>, calendar: &mut Calendar) -> Self {
        Clients {
            kubelets: Vec::new(),
            externals,
            streams: Streams::default(),
            submitter: Submitter::default(),
            processes: Vec::new(),
            processes_on: Vec::new(),
            workers: Vec::new(),
            lanes: Lanes::new(plan, calendar),
            retry_after: SimDuration::ZERO,
        }
    }
}

/// The lanes of the calendar: deadlines of equal length.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lanes {
    heartbeat: Patience,
    kubelet: Patience,
    controllers: Patience,
    leadership: Patience,
    /// Of clients that set no time-out.
    servers: Patience,
}

/// How long a request may take.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Patience {
    /// In all.
    pub(crate) lane: Lane,
    /// In the queue of a priority level.
    pub(crate) in_queue: Lane,
    /// Whether it is its client's own, which tells the server of it, rather than the server's.
    pub(crate) is_clients: bool,
}

impl Lanes {
    fn new(plan: &Plan, calendar: &mut Calendar) -> Self {
        let parameters = &plan.parameters;
        let most = parameters.api_server.request_timeout;
        let mut patience = |whole: SimDuration, is_clients| Patience {
            lane: calendar.lane(whole),
            in_queue: calendar.lane(whole.min(most).scaled(parameters.flow_control.queue_wait_share)),
            is_clients,
        };
        Lanes {
            heartbeat: patience(parameters.kubelet.heartbeat_timeout, true),
            kubelet: patience(parameters.kubelet.request_timeout, true),
            controllers: patience(parameters.controllers.request_timeout, true),
            // client-go gives the leader election client half of the renew deadline.
            leadership: patience(parameters.leader_election.renew_deadline / 2, true),
            servers: patience(most, false),
        }
    }

    /// The patience with a request; `kubectl` has none of its own.
    pub(crate) fn patience(&self, caller: Caller, op: ApiOp) -> Patience {
        match (caller, op) {
            (Caller::Kubelet(_), ApiOp::RenewLease(_) | ApiOp::ReportStatus(_) | ApiOp::RegisterNode(_)) => {
                self.heartbeat
            }
            (Caller::Kubelet(_), _) => self.kubelet,
            (
                Caller::Component(..),
                ApiOp::RenewLeadership(..) | ApiOp::ReadLeadership(..) | ApiOp::AcquireLeadership(..),
            ) => self.leadership,
            (Caller::Component(..), _) => self.controllers,
            (Caller::External(_) | Caller::Workload(_), _) => self.servers,
            (Caller::Submitter(_) | Caller::Churn(_), _) => self.controllers,
        }
    }
}

/// Where a client is that no rule and no route concerns.
const ON_CONTROL_PLANE: Origin = Origin::new(Place::Zone(ZoneId(0)), SiteId::CONTROL_PLANE);

/// The external clients of a plan, each where it is, and after them those that fill etcd.
pub(crate) fn externals(plan: &Plan, vpc: &Vpc) -> (Vec<External>, Vec<Runaway>) {
    let mut externals = Vec::new();
    for (kind, client) in plan.clients.iter().enumerate() {
        let site = vpc.client(kind);
        for _ in 0..client.count {
            let place = vpc.zone_of(site).map_or(Place::Internet(externals.len() as u32), Place::Zone);
            externals.push(External::new(client.class, Origin::new(place, site)));
        }
    }
    let runaways = runaways(plan, externals.len());
    externals.extend(runaways.iter().map(|_| External::new(ExternalClient::Ci, ON_CONTROL_PLANE)));
    (externals, runaways)
}
