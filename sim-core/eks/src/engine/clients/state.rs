//! The state of all API clients except the control plane components, and the timeouts of requests.

use crate::api_op::{ApiOp, Caller};
use crate::engine::clients::exec_streams::Streams;
use crate::engine::clients::external::ExternalClientState;
use crate::engine::clients::in_cluster::{Process, Worker};
use crate::engine::clients::load_generator::Submitter;
use crate::engine::clients::operator_pod::OperatorPod;
use crate::engine::clients::runaway_client::Runaway;
use crate::engine::clients::sampling::LoadSampling;
use crate::engine::kubelet::client::Kubelet;
use crate::engine::network::vpc::{SiteId, Vpc};
use crate::engine::network::zones::{NetworkLocation, Origin, Zones};
use crate::engine::node_autoscaling::lease_owner::LeaseOwner;
use crate::engine::settings::etcd_filling_clients;
use crate::ids::NodeId;
use crate::model::Model;
use crate::plan::{ExternalClient, Plan, WorkloadCall, ZoneId};
use sim_kernel::{Lane, SimDuration};

/// The kubelets, administrators, CI systems and in-cluster programs that use the API.
#[derive(Clone)]
pub(crate) struct Clients {
    /// The kubelets, by node.
    pub kubelets: Vec<Kubelet>,
    /// Administrators and CI systems.
    pub external_clients: Vec<ExternalClientState>,
    /// The open `kubectl exec` sessions.
    pub exec_streams: Streams,
    /// The load generator, which submits the pods of a pod trace.
    pub(super) load_generator: Submitter,
    /// The processes of all in-cluster clients.
    pub in_cluster_processes: Vec<Process>,
    /// The indices in `in_cluster_processes` of the processes on each node.
    pub(super) processes_by_node: Vec<Vec<u32>>,
    /// The processes that move to another node when they are evicted.
    pub(super) operators: Vec<OperatorPod>,
    /// The workers of all in-cluster client processes.
    pub(super) workers: Vec<Worker>,
    /// For each open-loop worker, the index in [`crate::objects::ApiLoad::requests`] of the requests that it sends.
    pub(super) open_loop_kinds: Vec<Option<usize>>,
    /// The factor on each open-loop worker's rate, for the senders whose requests it replays.
    pub(super) rate_factors: Vec<f64>,
    pub sampling: LoadSampling,
    /// The FIFO timer queues for request timeouts. They are cheaper than the main event queue for timers that rarely
    /// fire.
    pub timeout_queues: TimeoutQueuesByClient,
    /// The `Retry-After` value of the response that is being handled.
    pub current_retry_after: SimDuration,
}

impl Clients {
    /// Creates the state with only the external clients. Kubelets and in-cluster clients are added with their nodes.
    pub fn new(model: &Model, externals: Vec<ExternalClientState>, add_lane: impl FnMut(SimDuration) -> Lane) -> Self {
        Clients {
            kubelets: Vec::new(),
            external_clients: externals,
            exec_streams: Streams::default(),
            load_generator: Submitter::default(),
            in_cluster_processes: Vec::new(),
            processes_by_node: Vec::new(),
            operators: Vec::new(),
            workers: Vec::new(),
            open_loop_kinds: Vec::new(),
            rate_factors: Vec::new(),
            sampling: LoadSampling::new(model),
            timeout_queues: TimeoutQueuesByClient::new(model, add_lane),
            current_retry_after: SimDuration::ZERO,
        }
    }

    /// Whether a caller's requests take another connection once one is full. Watches stay on the main connection, and
    /// so do requests that stand for those of several processes. Other callers never fill one.
    #[inline]
    pub(crate) fn has_stream_limit(&self, model: &Model, caller: Caller) -> bool {
        match caller {
            Caller::Workload(worker) if caller.as_autoscaler_lease_client().is_none() => {
                let (client, load) = (self.client_of_worker(worker), &model.objects.api_load);
                if load.replaying_clients.contains(&client) {
                    let processes = self.open_loop_requests(model, caller).and_then(|requests| requests.processes);
                    return processes == Some(1) && !load.shares_one_server;
                }
                model.workloads[client].does != WorkloadCall::Watch
            }
            _ => matches!(caller, Caller::Submitter(_) | Caller::Churn(_)),
        }
    }

    /// Returns whether an external client runs on a machine in a zone that has lost power.
    pub(super) fn is_external_client_host_down(&self, zones: &Zones, client: u32) -> bool {
        let location = self.external_clients[client as usize].origin.place;
        matches!(location, NetworkLocation::Zone(zone) if !zones.has_power(zone))
    }

    /// Returns the caller's index in the per-client metrics. These metrics list the external clients first, and then
    /// the in-cluster clients. Returns `None` for any other kind of caller.
    #[inline]
    pub(crate) fn metrics_index(&self, model: &Model, vpc: &Vpc, caller: Caller) -> Option<usize> {
        match caller {
            Caller::External(client) => Some(vpc.kind_of(self.external_clients[client as usize].origin.site)),
            Caller::Workload(_) if caller.as_autoscaler_lease_client().is_some() => None,
            Caller::Workload(worker) => Some(model.clients.len() + self.client_of_worker(worker)),
            _ => None,
        }
    }

    /// Returns whether a node's kubelet is running. In this model, kube-proxy runs exactly when the kubelet does.
    pub(crate) fn is_kubelet_running(&self, node: NodeId) -> bool {
        self.kubelets.get(node.index()).is_some_and(Kubelet::is_running)
    }
}

/// The request timeouts of each kind of client. Each timeout has its own `Lane`. A `Lane` is a FIFO queue of timers
/// with the same duration, which therefore expire in the order in which they were added.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeoutQueuesByClient {
    heartbeat: RequestTimeoutQueues,
    kubelet: RequestTimeoutQueues,
    controllers: RequestTimeoutQueues,
    leader_election: RequestTimeoutQueues,
    /// The API server's own timeout, for clients that set none.
    server_default: RequestTimeoutQueues,
    /// The timeouts for the Lease requests of each [`LeaseOwner`]. An entry is `None` unless that controller runs as
    /// pods in the cluster.
    lease_owners: [Option<RequestTimeoutQueues>; LeaseOwner::ALL.len()],
}

/// The FIFO timer queues for the two timeouts of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestTimeoutQueues {
    /// The timer queue for the timeout of the whole request.
    pub(crate) request_timeout_queue: Lane,
    /// The timer queue for the maximum wait in an API Priority and Fairness queue.
    pub(crate) apf_wait_timeout_queue: Lane,
    /// Whether the client sets the timeout and passes it to the API server. If false, the server's default timeout
    /// applies.
    pub(crate) is_set_by_client: bool,
}

impl TimeoutQueuesByClient {
    fn new(model: &Model, mut add_lane: impl FnMut(SimDuration) -> Lane) -> Self {
        let parameters = &model.parameters;
        let server_timeout = parameters.api_server.request_timeout;
        let mut timeouts = |total: SimDuration, is_set_by_client| RequestTimeoutQueues {
            request_timeout_queue: add_lane(total),
            apf_wait_timeout_queue: add_lane(
                total.min(server_timeout).scaled(parameters.flow_control.queue_wait_share),
            ),
            is_set_by_client,
        };
        TimeoutQueuesByClient {
            heartbeat: timeouts(parameters.kubelet.heartbeat_timeout, true),
            kubelet: timeouts(parameters.kubelet.request_timeout, true),
            controllers: timeouts(parameters.controllers.request_timeout, true),
            // In client-go, the request timeout for leader election is half of the renew deadline.
            leader_election: timeouts(parameters.leader_election.renew_deadline / 2, true),
            server_default: timeouts(server_timeout, false),
            lease_owners: LeaseOwner::ALL
                .map(|owner| owner.workload(model).map(|_| timeouts(owner.lease_timing(model).request_timeout, true))),
        }
    }

    /// Returns the timeouts of a request. `kubectl` sets no timeout, so its requests get the API server's default.
    pub(crate) fn for_request(&self, caller: Caller, op: ApiOp) -> RequestTimeoutQueues {
        if let Some(client) = caller.as_autoscaler_lease_client() {
            return self.lease_owners[LeaseOwner::of_client(client).index()]
                .expect("the client is a pod of the controller");
        }
        match (caller, op) {
            (Caller::Kubelet(_), ApiOp::RenewLease(_) | ApiOp::ReportStatus(_) | ApiOp::RegisterNode(_)) => {
                self.heartbeat
            }
            (Caller::Kubelet(_), _) => self.kubelet,
            (
                Caller::Component(..),
                ApiOp::RenewLeadership(..) | ApiOp::ReadLeadership(..) | ApiOp::AcquireLeadership(..),
            ) => self.leader_election,
            (Caller::Component(..), _) => self.controllers,
            (Caller::External(_) | Caller::Workload(_), _) => self.server_default,
            (Caller::Submitter(_) | Caller::Churn(_), _) => self.controllers,
        }
    }
}

/// The network location of the runaway clients, which fill etcd. They are placed in the control plane's network, so no
/// route or security group affects them.
const RUNAWAY_CLIENT_ORIGIN: Origin = Origin::new(NetworkLocation::Zone(ZoneId(0)), SiteId::CONTROL_PLANE);

/// Creates the external clients. The clients that the plan lists come first, followed by one runaway client for each
/// fault that fills etcd. Also returns the state of each runaway client.
pub(crate) fn create_external_clients(plan: &Plan, vpc: &Vpc) -> (Vec<ExternalClientState>, Vec<Runaway>) {
    let mut externals = Vec::new();
    for (kind, client) in plan.clients.iter().enumerate() {
        let site = vpc.client(kind);
        for _ in 0..client.count {
            let location =
                vpc.zone_of(site).map_or(NetworkLocation::Internet(externals.len() as u32), NetworkLocation::Zone);
            externals.push(ExternalClientState::new(client.class, Origin::new(location, site)));
        }
    }
    let runaways = etcd_filling_clients(plan, externals.len());
    externals.extend(runaways.iter().map(|_| ExternalClientState::new(ExternalClient::Ci, RUNAWAY_CLIENT_ORIGIN)));
    (externals, runaways)
}
