//! Node registration and heartbeats:
//!
//! ```text
//! start -> register -> renew the lease every 10 s -> (failure: retry immediately, then back off)
//! start -> report the node status every 5 min, and whenever the status in the API is outdated
//! ```

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState};
use crate::engine::event::steps::KubeletTimer;
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::client::{Kubelet, LeaseRetry};
use crate::engine::world::World;
use crate::ids::NodeId;
use sim_kernel::{SimDuration, SimTime, StreamId};
use std::hint::black_box;

const FIRST_LEASE_RENEWAL_OFFSET_STREAM: StreamId = StreamId::new("kubelet/lease-phase");

const FIRST_STATUS_REPORT_OFFSET_STREAM: StreamId = StreamId::new("kubelet/report-phase");

impl World {
    /// Starts the kubelets of the initial nodes. Each kubelet's first lease renewal and first status report get a
    /// random offset, because the kubelets were already running before time zero.
    pub(crate) fn start_kubelets(&mut self, calendar: &mut Calendar) {
        let model = self.model.clone();
        let parameters = &model.parameters.kubelet;
        for id in 0..self.cluster.node_count() {
            let node = NodeId(id);
            if !self.cluster.node_object_exists(node) {
                self.start_kubelet(SimTime::ZERO, node, None, calendar);
                continue;
            }
            let origin = self.node_network().origin_of(node);
            let connection = self.open_initial_connection(ConnectionOwner::Kubelet(node), origin, calendar);
            self.clients.kubelets.push(Kubelet::new(connection));
            self.clients.kubelets[node.index()].initialize_as_running();
            self.kubelet_watches().start(node, calendar);
            let phase = |stream, period: SimDuration| period.scaled(self.key.draw(stream, u64::from(id), 0).uniform());
            let first_renewal =
                SimTime::ZERO + phase(FIRST_LEASE_RENEWAL_OFFSET_STREAM, parameters.lease_renew_interval);
            let first_report =
                SimTime::ZERO + phase(FIRST_STATUS_REPORT_OFFSET_STREAM, parameters.status_report_interval);
            calendar.schedule(first_renewal, Event::Kubelet(node, 0, KubeletTimer::RenewLease));
            calendar.schedule(first_report, Event::Kubelet(node, 0, KubeletTimer::ReportStatus));
        }
    }

    /// Starts a kubelet process. The kubelet registers its Node object, or renews its lease if the Node already exists.
    pub(crate) fn start_kubelet(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let origin = self.node_network().origin_of(node);
        while self.clients.kubelets.len() <= node.index() {
            let owner = ConnectionOwner::Kubelet(NodeId(self.clients.kubelets.len() as u32));
            let connection = self.connections.add(owner, origin);
            self.clients.kubelets.push(Kubelet::new(connection));
        }
        let parameters = &self.model.parameters.kubelet;
        let kubelet = &mut self.clients.kubelets[node.index()];
        let generation = kubelet.start();
        self.connections.at_mut(kubelet.connection).origin = origin;
        let first_report = now + parameters.status_report_interval;
        calendar.schedule(first_report, Event::Kubelet(node, generation, KubeletTimer::ReportStatus));
        if self.cluster.node_object_exists(node) {
            self.send_api_request(now, Caller::Kubelet(node), ApiOp::RenewLease(node), cause, calendar);
            self.send_api_request(now, Caller::Kubelet(node), ApiOp::ReportStatus(node), cause, calendar);
        } else {
            self.send_api_request(now, Caller::Kubelet(node), ApiOp::RegisterNode(node), cause, calendar);
        }
        self.send_kubelet_list_or_watch(now, node, calendar);
    }

    /// Stops a kubelet and abandons its requests and connection.
    pub(crate) fn stop_kubelet(&mut self, now: SimTime, node: NodeId) {
        let Some(kubelet) = self.clients.kubelets.get_mut(node.index()) else { return };
        kubelet.stop(now);
        let connection = kubelet.connection;
        self.abandon_connection(now, connection);
        self.kubelet_watches().stop(node, None);
        self.stop_in_cluster_clients_on_node(now, node);
    }

    /// Returns whether a kubelet receives watch events. This requires a watch on a working connection, to an API server
    /// that still receives committed writes from etcd.
    pub(crate) fn is_kubelet_watching(&self, node: NodeId) -> bool {
        self.clients.kubelets.get(node.index()).is_some_and(|kubelet| {
            kubelet.is_running()
                && kubelet.informer.server().is_some_and(|server| !self.api.servers_with_stale_cache.contains(&server))
                && matches!(self.connections.at(kubelet.connection).state, ConnectionState::Open { silent: None, .. })
        })
    }

    /// Recomputes which API servers are stale, after a change to etcd's members or their connectivity.
    ///
    /// An API server is stale if it cannot reach any etcd member that is in contact with the etcd leader. A stale
    /// server keeps its watches open but sends no events. It sends the missed events when it recovers.
    pub(crate) fn update_stale_api_servers(&mut self, now: SimTime, calendar: &mut Calendar) {
        let health = self.control_plane_health();
        let stale = self.api.server_ids().filter(|server| !health.is_receiving_etcd_commits(*server)).collect();
        let previously_stale = std::mem::replace(&mut self.api.servers_with_stale_cache, stale);
        let recovered: Vec<_> =
            previously_stale.into_iter().filter(|server| !self.api.servers_with_stale_cache.contains(server)).collect();
        for server in recovered {
            self.kubelet_watches().resume(now, server, calendar);
        }
    }

    /// Reports the node status immediately, after a change of the Ready condition.
    pub(crate) fn report_node_status(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        self.send_api_request(now, Caller::Kubelet(node), ApiOp::ReportStatus(node), cause, calendar);
    }

    /// Schedules a status report, because the node status in the API is outdated. The kubelet sends the report at its
    /// next periodic status check.
    pub(crate) fn on_node_status_outdated(
        &mut self,
        now: SimTime,
        node: NodeId,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let Some(kubelet) = self.clients.kubelets.get_mut(node.index()) else { return };
        if !kubelet.mark_status_outdated(cause) {
            return;
        }
        let next = self.kubelet_view().next_status_check_time(now, node);
        let generation = self.clients.kubelets[node.index()].generation();
        calendar.schedule(next, Event::Kubelet(node, generation, KubeletTimer::CompareStatus));
    }

    /// Updates a node's pressure taints after its status has been stored in the API.
    pub(crate) fn sync_pressure_taints(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.sync_memory_taint(now, node, calendar);
        self.sync_disk_taint(now, node, calendar);
    }

    /// Prefetches the data for a kubelet's next timer event into the host's CPU cache, to speed up the simulator. In a
    /// large cluster, each of these reads is a cache miss. Prefetching for several kubelets at once lets the misses
    /// overlap.
    pub(crate) fn prefetch_kubelet_state(&self, node: NodeId) {
        let connection = self.connections.at(self.clients.kubelets[node.index()].connection);
        black_box((connection.last_sent, connection.last));
        black_box(self.controllers.node_lifecycle().expects_heartbeats(node));
        if let ConnectionState::Open { server, .. } = connection.state {
            black_box(self.api.token_caches[server.index()].contains(node, SimTime::ZERO));
        }
    }

    /// Handles a kubelet timer. `generation` identifies the kubelet process that set the timer. Timers of an earlier
    /// process are ignored.
    pub(crate) fn handle_kubelet_event(
        &mut self,
        now: SimTime,
        node: NodeId,
        generation: u32,
        timer: KubeletTimer,
        calendar: &mut Calendar,
    ) {
        if self.clients.kubelets[node.index()].generation() != generation {
            return;
        }
        let caller = Caller::Kubelet(node);
        match timer {
            KubeletTimer::RenewLease => self.renew_node_lease(now, node, calendar),
            KubeletTimer::Register => self.send_api_request(now, caller, ApiOp::RegisterNode(node), None, calendar),
            KubeletTimer::ReportStatus => {
                let next = now + self.model.parameters.kubelet.status_report_interval;
                calendar.schedule(next, Event::Kubelet(node, generation, KubeletTimer::ReportStatus));
                if self.cluster.node_object_exists(node) {
                    self.send_api_request(now, caller, ApiOp::ReportStatus(node), None, calendar);
                }
            }
            KubeletTimer::CompareStatus => {
                if !self.clients.kubelets[node.index()].run_status_check() {
                    return;
                }
                let cause = self.clients.kubelets[node.index()].outdated_status_cause();
                if self.is_kubelet_watching(node) {
                    self.send_api_request(now, caller, ApiOp::ReportStatus(node), cause, calendar);
                } else {
                    self.on_node_status_outdated(now, node, cause, calendar);
                }
            }
        }
    }

    /// Handles the response to a kubelet's lease, registration or status request.
    pub(crate) fn on_kubelet_response(
        &mut self,
        now: SimTime,
        node: NodeId,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let generation = self.clients.kubelets[node.index()].generation();
        let parameters = &self.model.parameters.kubelet;
        match (op, outcome) {
            (ApiOp::RenewLease(_), Outcome::Succeeded) => {
                self.clients.kubelets[node.index()].reset_lease_backoff();
                let next = now + parameters.lease_renew_interval;
                calendar.schedule(next, Event::Kubelet(node, generation, KubeletTimer::RenewLease));
            }
            (ApiOp::RenewLease(_), Outcome::TooManyRequests) => {
                let next = now + self.clients.current_retry_after;
                calendar.schedule(next, Event::Kubelet(node, generation, KubeletTimer::RenewLease));
            }
            (ApiOp::RenewLease(_), _) => self.retry_node_lease(now, node, cause, calendar),
            (ApiOp::RegisterNode(_), Outcome::Succeeded) => {
                calendar.schedule(now, Event::Kubelet(node, generation, KubeletTimer::RenewLease));
            }
            (ApiOp::RegisterNode(_), _) => {
                let delay = parameters.lease_retry_backoff_max;
                calendar.schedule(now + delay, Event::Kubelet(node, generation, KubeletTimer::Register));
            }
            (ApiOp::ReportStatus(_), Outcome::Succeeded) => {
                self.clients.kubelets[node.index()].mark_status_up_to_date()
            }
            _ => self.on_node_status_outdated(now, node, cause, calendar),
        }
    }

    /// Retries a failed lease renewal: immediately at first, then with exponential backoff.
    fn retry_node_lease(&mut self, now: SimTime, node: NodeId, cause: Cause, calendar: &mut Calendar) {
        let kubelet = &mut self.clients.kubelets[node.index()];
        match kubelet.record_lease_renewal_failure(&self.model.parameters.kubelet) {
            LeaseRetry::AtOnce => {
                self.send_api_request(now, Caller::Kubelet(node), ApiOp::RenewLease(node), cause, calendar)
            }
            LeaseRetry::After(delay) => {
                let generation = kubelet.generation();
                calendar.schedule(now + delay, Event::Kubelet(node, generation, KubeletTimer::RenewLease));
            }
        }
    }
}
