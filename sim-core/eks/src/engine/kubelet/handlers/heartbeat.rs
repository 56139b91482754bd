//! A kubelet as a client of the API:
//!
//! ```text
//! starts -> registers -> renews its lease every 10 s -> (fails: tries again at once, then backs off)
//!                     -> reports its status every 5 min, and when the API has another opinion of it
//! ```

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::clients::connections::{ConnectionState, Owner};
use crate::engine::etcd::raft::View;
use crate::engine::event::steps::{KubeletClock, WatchStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::client::{Kubelet, Retry};
use crate::engine::world::World;
use crate::ids::{ApiServerId, MemberId, NodeId};
use sim_kernel::{Purpose, SimDuration, SimTime};
use std::hint::black_box;

const LEASE_PHASE: Purpose = Purpose::new("kubelet/lease-phase");
const STATUS_PHASE: Purpose = Purpose::new("kubelet/status-phase");
const INFORMED: Purpose = Purpose::new("kubelet/informed");
const REPORT_PHASE: Purpose = Purpose::new("kubelet/report-phase");

impl World {
    /// The kubelets of the nodes that exist when the run begins: each somewhere in its rounds.
    pub(crate) fn kubelets_run(&mut self, calendar: &mut Calendar) {
        let timing = self.model.clone();
        let timing = &timing.parameters.kubelet;
        for id in 0..self.cluster.node_count() {
            let node = NodeId(id);
            if !self.cluster.node_object_exists(node) {
                self.kubelet_starts(SimTime::ZERO, node, None, calendar);
                continue;
            }
            let origin = self.origin_of(node);
            let connection = self.open_from_start(Owner::Kubelet(node), origin, calendar);
            self.clients.kubelets.push(Kubelet::new(connection));
            self.clients.kubelets[node.index()].runs_from_the_start();
            self.watches_run(node, calendar);
            let phase =
                |purpose, period: SimDuration| period.scaled(self.key.draw(purpose, u64::from(id), 0).uniform());
            let renews = SimTime::ZERO + phase(LEASE_PHASE, timing.lease_renew_interval);
            let reports = SimTime::ZERO + phase(REPORT_PHASE, timing.status_report_interval);
            calendar.schedule(renews, Event::Kubelet(node, 0, KubeletClock::RenewLease));
            calendar.schedule(reports, Event::Kubelet(node, 0, KubeletClock::ReportStatus));
        }
    }

    /// The kubelet process begins: it registers if its Node does not exist, and renews its lease.
    pub(crate) fn kubelet_starts(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let origin = self.origin_of(node);
        while self.clients.kubelets.len() <= node.index() {
            let owner = Owner::Kubelet(NodeId(self.clients.kubelets.len() as u32));
            let connection = self.connections.add(owner, origin);
            self.clients.kubelets.push(Kubelet::new(connection));
        }
        let timing = &self.model.parameters.kubelet;
        let kubelet = &mut self.clients.kubelets[node.index()];
        let generation = kubelet.starts();
        self.connections.at_mut(kubelet.connection).origin = origin;
        let reports = now + timing.status_report_interval;
        calendar.schedule(reports, Event::Kubelet(node, generation, KubeletClock::ReportStatus));
        if self.cluster.node_object_exists(node) {
            self.call(now, Caller::Kubelet(node), ApiOp::RenewLease(node), cause, calendar);
            self.call(now, Caller::Kubelet(node), ApiOp::ReportStatus(node), cause, calendar);
        } else {
            self.call(now, Caller::Kubelet(node), ApiOp::RegisterNode(node), cause, calendar);
        }
        self.kubelet_asks(now, node, calendar);
    }

    /// The kubelet dies with its instance: its requests and its connection are gone.
    pub(crate) fn kubelet_dies(&mut self, now: SimTime, node: NodeId) {
        let Some(kubelet) = self.clients.kubelets.get_mut(node.index()) else { return };
        kubelet.dies(now);
        let connection = kubelet.connection;
        self.abandon(now, connection);
        self.kubelet_hears_no_more(node, None);
        self.workloads_end_on(now, node);
    }

    /// Whether a node's kubelet runs, and the kube-proxy beside it.
    pub(crate) fn kubelet_runs(&self, node: NodeId) -> bool {
        self.clients.kubelets.get(node.index()).is_some_and(Kubelet::is_running)
    }

    /// Whether changes reach the kubelet: it watches, the path of its connection is alive, and the API server at its end
    /// learns of them itself.
    pub(crate) fn kubelet_hears(&self, node: NodeId) -> bool {
        self.clients.kubelets.get(node.index()).is_some_and(|kubelet| {
            kubelet.is_running()
                && kubelet.informer.server().is_some_and(|server| !self.api.deaf_servers.contains(&server))
                && matches!(self.connections.at(kubelet.connection).state, ConnectionState::Open { silent: None, .. })
        })
    }

    /// Something has changed among the members of etcd, or on the ways to them. An API server that reaches none which hears
    /// the leader goes on serving its watches, but has nothing new to say. One that learns of changes again passes them on.
    pub(crate) fn servers_may_hear(&mut self, now: SimTime, calendar: &mut Calendar) {
        let deaf = self.server_ids().filter(|server| !self.server_learns(*server)).collect();
        let before = std::mem::replace(&mut self.api.deaf_servers, deaf);
        for server in before.into_iter().filter(|server| !self.api.deaf_servers.contains(server)).collect::<Vec<_>>() {
            self.watchers_are_informed(now, server, calendar);
        }
    }

    /// Whether an API server learns of what is committed. Where nobody can commit anything, it knows all that there is.
    fn server_learns(&self, server: ApiServerId) -> bool {
        let zone = self.api.servers[server.index()].zone;
        if self.etcd.has_journal() {
            return !self.cluster.cut_off.contains(zone);
        }
        let Some(leader) = self.etcd.raft.leader().filter(|_| self.etcd.raft.vacant_since().is_none()) else {
            return true;
        };
        let hears = |member: MemberId| match self.etcd.raft.view(member) {
            View::Leads => member == leader,
            View::Follows(followed) => followed == leader && self.etcd.raft.is_linked(member, leader),
            View::Down | View::Leaderless => false,
        };
        self.etcd.raft.ids().any(|member| self.zones.reaches(zone, self.etcd.zone_of(member)) && hears(member))
    }

    fn watchers_are_informed(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        for (node, kubelet) in (0..).map(NodeId).zip(&self.clients.kubelets) {
            if kubelet.informer.server() != Some(server) {
                continue;
            }
            let generation = kubelet.informer.generation();
            let mut draw = self.key.draw(INFORMED, u64::from(node.0), now.as_nanos());
            let heard = now + self.model.parameters.api_server.watch_delay.duration(&mut draw);
            calendar.schedule(heard, Event::Watches(node, generation, WatchStep::Informed));
        }
    }

    /// The kubelet has something new to report: its node is ready.
    pub(crate) fn kubelet_reports_ready(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        self.call(now, Caller::Kubelet(node), ApiOp::ReportStatus(node), cause, calendar);
    }

    /// The API has another opinion of a living node's status: at its next status round the kubelet reports.
    pub(crate) fn status_differs(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let Some(kubelet) = self.clients.kubelets.get_mut(node.index()) else { return };
        if !kubelet.disagrees(cause) {
            return;
        }
        let next = self.next_status_round(now, node);
        let generation = self.clients.kubelets[node.index()].generation();
        calendar.schedule(next, Event::Kubelet(node, generation, KubeletClock::CompareStatus));
    }

    /// The kubelet's next status round after `now`, on its own grid.
    fn next_status_round(&self, now: SimTime, node: NodeId) -> SimTime {
        let interval = self.model.parameters.kubelet.status_update_interval;
        let phase = interval.scaled(self.key.draw(STATUS_PHASE, u64::from(node.0), 0).uniform());
        let rounds = now.saturating_since(SimTime::ZERO + phase).as_nanos() / interval.as_nanos();
        SimTime::ZERO + phase + interval * (rounds + 1)
    }

    /// A clock of a kubelet is about to strike. Its rows lie all over tables that no cache holds when nodes are many, and
    /// each would be waited for by itself: read for a few kubelets at once, they come together.
    pub(crate) fn kubelet_comes(&self, node: NodeId) {
        let connection = self.connections.at(self.clients.kubelets[node.index()].connection);
        black_box((connection.last_sent, connection.last));
        black_box(self.cluster.lifecycle.is_listed(node));
        if let ConnectionState::Open { server, .. } = connection.state {
            black_box(self.api.token_caches[server.index()].knows(node, SimTime::ZERO));
        }
    }

    /// Handles a clock of a kubelet; one of an earlier life does nothing.
    pub(crate) fn kubelet(
        &mut self,
        now: SimTime,
        node: NodeId,
        generation: u32,
        clock: KubeletClock,
        calendar: &mut Calendar,
    ) {
        if self.clients.kubelets[node.index()].generation() != generation {
            return;
        }
        let caller = Caller::Kubelet(node);
        match clock {
            KubeletClock::RenewLease => self.renew_node_lease(now, node, calendar),
            KubeletClock::Register => self.call(now, caller, ApiOp::RegisterNode(node), None, calendar),
            KubeletClock::ReportStatus => {
                let next = now + self.model.parameters.kubelet.status_report_interval;
                calendar.schedule(next, Event::Kubelet(node, generation, KubeletClock::ReportStatus));
                if self.cluster.node_object_exists(node) {
                    self.call(now, caller, ApiOp::ReportStatus(node), None, calendar);
                }
            }
            KubeletClock::CompareStatus => {
                if !self.clients.kubelets[node.index()].looks() {
                    return;
                }
                let cause = self.clients.kubelets[node.index()].disagreement();
                if self.kubelet_hears(node) {
                    self.call(now, caller, ApiOp::ReportStatus(node), cause, calendar);
                } else {
                    self.status_differs(now, node, cause, calendar);
                }
            }
        }
    }

    /// A request of the kubelet about its node has ended.
    pub(crate) fn kubelet_answered(
        &mut self,
        now: SimTime,
        node: NodeId,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let generation = self.clients.kubelets[node.index()].generation();
        let timing = &self.model.parameters.kubelet;
        match (op, outcome) {
            (ApiOp::RenewLease(_), Outcome::Succeeded) => {
                self.clients.kubelets[node.index()].renewed();
                let next = now + timing.lease_renew_interval;
                calendar.schedule(next, Event::Kubelet(node, generation, KubeletClock::RenewLease));
            }
            (ApiOp::RenewLease(_), Outcome::TooManyRequests) => {
                let next = now + self.clients.retry_after;
                calendar.schedule(next, Event::Kubelet(node, generation, KubeletClock::RenewLease));
            }
            (ApiOp::RenewLease(_), _) => self.lease_not_renewed(now, node, cause, calendar),
            (ApiOp::RegisterNode(_), Outcome::Succeeded) => {
                calendar.schedule(now, Event::Kubelet(node, generation, KubeletClock::RenewLease));
            }
            (ApiOp::RegisterNode(_), _) => {
                let pause = timing.lease_retry_backoff_max;
                calendar.schedule(now + pause, Event::Kubelet(node, generation, KubeletClock::Register));
            }
            (ApiOp::ReportStatus(_), Outcome::Succeeded) => self.clients.kubelets[node.index()].agrees(),
            _ => self.status_differs(now, node, cause, calendar),
        }
    }

    /// A renewal failed: the kubelet tries again at once, and after a round of failures with growing pauses.
    fn lease_not_renewed(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let kubelet = &mut self.clients.kubelets[node.index()];
        match kubelet.renewal_failed(&self.model.parameters.kubelet) {
            Retry::AtOnce => self.call(now, Caller::Kubelet(node), ApiOp::RenewLease(node), cause, calendar),
            Retry::After(pause) => {
                let generation = kubelet.generation();
                calendar.schedule(now + pause, Event::Kubelet(node, generation, KubeletClock::RenewLease));
            }
        }
    }
}
