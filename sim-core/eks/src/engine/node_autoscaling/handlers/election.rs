//! Leader election for the pods of the autoscalers and of the AWS Load Balancer Controller: the Lease requests that a
//! pod sends, and the failures that make its container exit.
//!
//! ```text
//! container starts -> (no DNS: exits) -> Lease request -> response -> timer -> Lease request ...
//! exit -> the kubelet restarts the container, with a backoff
//! ```

use crate::api_op::{ApiOp, AutoscalerLeaseClient, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::clients::connections::ConnectionOwner;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::event::{Calendar, Event};
use crate::engine::node_autoscaling::autoscaler::{NodeAutoscaler, Scaler};
use crate::engine::node_autoscaling::election::{ElectionRole, LeaderCandidate, is_candidate_container_running};
use crate::engine::node_autoscaling::lease_owner::LeaseOwner;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const ELECTION_START_STREAM: StreamId = StreamId::new("node-autoscaler/election-start");
const LEASE_JITTER_STREAM: StreamId = StreamId::new("node-autoscaler/lease-jitter");

impl World {
    /// Starts leader election among a controller's pods that are running at the start of the run. A random pod starts
    /// as the leader.
    pub(crate) fn start_autoscaler_election(&mut self, owner: LeaseOwner, calendar: &mut Calendar) {
        let workload = owner.workload(&self.model);
        let pods = (0..).map(PodId).zip(self.cluster.pods.iter());
        let running =
            pods.filter(|(_, pod)| Some(pod.deployment) == workload && pod.containers() == Containers::Running);
        let running: Vec<(PodId, NodeId)> = running.filter_map(|(id, pod)| Some((id, pod.node?))).collect();
        if running.is_empty() {
            return;
        }
        let mut draw = self.key.draw(ELECTION_START_STREAM, owner.index() as u64, 0);
        let (leader, _) = running[draw.below(running.len() as u64) as usize];
        self.node_autoscaler.lease_mut(owner).acquire(SimTime::ZERO, leader);
        for (pod, node) in running {
            let client = owner.lease_client(&self.model, &self.cluster.pods[pod.index()]);
            let connection = self.open_initial_connection(
                ConnectionOwner::Workload(client.caller_id()),
                self.node_network().origin_of(node),
                calendar,
            );
            let role = match pod == leader {
                true => ElectionRole::Leader { deadline: None },
                false => ElectionRole::Standby { seen: None, since: SimTime::ZERO },
            };
            let generation = self.cluster.pods[pod.index()].generation();
            let candidate = LeaderCandidate::new(owner, client, pod, generation, node, connection);
            self.node_autoscaler.add_leader_candidate(LeaderCandidate { role, ..candidate });
            let first = SimTime::ZERO + owner.lease_timing(&self.model).retry_period.scaled(draw.uniform());
            calendar.schedule(first, Event::AutoscalerLease(pod, generation));
        }
    }

    /// Restarts an autoscaler's container if it cannot resolve AWS endpoints at startup. Returns whether the container
    /// was restarted. Upstream, Karpenter exits in `CheckEC2Connectivity`, and the Cluster Autoscaler exits when it
    /// first lists the Auto Scaling groups.
    pub(crate) fn restart_if_autoscaler_lacks_dns(
        &mut self,
        now: SimTime,
        pod: PodId,
        calendar: &mut Calendar,
    ) -> bool {
        let scaler = Scaler::of_workload(&self.model, self.cluster.pods[pod.index()].deployment);
        let lacks_dns = scaler.is_some_and(|scaler| self.check_autoscaler_dns(now, scaler).is_err());
        if lacks_dns {
            self.restart_container(now, pod, calendar);
        }
        lacks_dns
    }

    /// Adds a pod to leader election after its containers have started. Does nothing unless the pod belongs to a
    /// [`LeaseOwner`].
    pub(crate) fn join_autoscaler_election(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &self.cluster.pods[pod.index()];
        let (Some(owner), Some(node)) = (LeaseOwner::of_workload(&self.model, state.deployment), state.node) else {
            return;
        };
        let (client, generation) = (owner.lease_client(&self.model, state), state.generation());
        let (connection, request_count) = match self.node_autoscaler.leader_candidate_of_pod(pod) {
            Some(previous) if previous.container_generation == generation => return,
            Some(previous) => (previous.connection, previous.request_count),
            None => (
                self.connections
                    .add(ConnectionOwner::Workload(client.caller_id()), self.node_network().origin_of(node)),
                0,
            ),
        };
        self.abandon_connection(now, connection);
        let candidate = LeaderCandidate::new(owner, client, pod, generation, node, connection);
        self.node_autoscaler.add_leader_candidate(LeaderCandidate { request_count, ..candidate });
        calendar.schedule(now, Event::AutoscalerLease(pod, generation));
    }

    /// Sends a pod's next request to renew or read the Lease. Ignores a timer that was set before the pod's container
    /// restarted.
    #[cold]
    pub(crate) fn on_autoscaler_lease_timer(
        &mut self,
        now: SimTime,
        pod: PodId,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        let is_current = |candidate: &LeaderCandidate| {
            candidate.container_generation == generation && candidate.role != ElectionRole::Exited
        };
        let Some(candidate) = self.node_autoscaler.leader_candidate_of_pod(pod).filter(is_current) else {
            return;
        };
        let LeaderCandidate { owner, client, node, role, .. } = candidate;
        if !self.check_candidate_still_in_election(now, candidate, calendar) {
            return;
        }
        if owner.lacks_leader_election(&self.model) {
            if self.node_autoscaler.leader_pod(&self.cluster, now, owner).is_none() {
                self.make_autoscaler_leader(now, candidate, calendar);
            }
            return self.node_autoscaler.schedule_lease_attempt(&self.model, self.key, now, client, calendar);
        }
        self.node_autoscaler.leader_candidate_mut(client).begin_attempt(now, owner.lease_timing(&self.model));
        if self.cluster.pods[pod.index()].is_unresponsive {
            return self.node_autoscaler.schedule_lease_attempt(&self.model, self.key, now, client, calendar);
        }
        let op = if matches!(role, ElectionRole::Leader { .. }) {
            AutoscalerLeaseClient::update_op(node)
        } else {
            AutoscalerLeaseClient::READ_OP
        };
        self.send_api_request(now, Caller::Workload(client.caller_id()), op, None, calendar);
    }

    /// Handles the response to an autoscaler pod's Lease request.
    pub(crate) fn on_autoscaler_lease_response(
        &mut self,
        now: SimTime,
        client: AutoscalerLeaseClient,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        self.node_autoscaler.leader_candidate_mut(client).last_failure = outcome.is_error().then_some((outcome, cause));
        let candidate = self.node_autoscaler.leader_candidate(client);
        let LeaderCandidate { owner, node, role, .. } = candidate;
        if !self.check_candidate_still_in_election(now, candidate, calendar) {
            return;
        }
        let (lease, timing) = (*self.node_autoscaler.lease(owner), owner.lease_timing(&self.model));
        match (outcome, role) {
            (Outcome::Succeeded, _) if op == AutoscalerLeaseClient::READ_OP => {
                let can_acquire = self.node_autoscaler.leader_candidate_mut(client).on_lease_read(now, &lease, timing);
                if can_acquire {
                    let caller = Caller::Workload(client.caller_id());
                    return self.send_api_request(now, caller, AutoscalerLeaseClient::update_op(node), None, calendar);
                }
            }
            (Outcome::Succeeded, _) if !candidate.has_current_lease_record(&lease) => {}
            (Outcome::Succeeded, ElectionRole::Leader { .. }) => {
                self.node_autoscaler.lease_mut(owner).renew(now);
                self.node_autoscaler.leader_candidate_mut(client).role = ElectionRole::Leader { deadline: None };
            }
            (Outcome::Succeeded, _) => self.make_autoscaler_leader(now, candidate, calendar),
            // Both autoscalers exit if an API call fails during startup. A throttled call is the exception, because
            // client-go retries it.
            (_, ElectionRole::Starting) if outcome != Outcome::TooManyRequests => {
                return self.crash_autoscaler_container(
                    now,
                    candidate,
                    "cannot start without the API server",
                    calendar,
                );
            }
            _ => {}
        }
        self.node_autoscaler.schedule_lease_attempt(&self.model, self.key, now, client, calendar);
    }

    /// Removes a pod from leader election if its container has stopped or it has missed its renew deadline. Returns
    /// whether the pod still takes part.
    fn check_candidate_still_in_election(
        &mut self,
        now: SimTime,
        candidate: LeaderCandidate,
        calendar: &mut Calendar,
    ) -> bool {
        if !is_candidate_container_running(&self.cluster, candidate) {
            // Karpenter releases its Lease after SIGTERM. The other controllers exit without releasing theirs.
            let is_deleted = self.cluster.pods[candidate.pod.index()].object() != PodObjectState::Bound;
            if candidate.owner == LeaseOwner::Autoscaler(Scaler::Karpenter)
                && is_deleted
                && self.cluster.nodes[candidate.node.index()].is_running()
            {
                self.node_autoscaler.lease_mut(candidate.owner).release(candidate.pod);
            }
            self.leave_autoscaler_election(now, candidate);
            return false;
        }
        if candidate.has_missed_renew_deadline(now) {
            self.crash_autoscaler_container(now, candidate, "fails to renew its leader Lease", calendar);
            return false;
        }
        true
    }

    fn leave_autoscaler_election(&mut self, now: SimTime, candidate: LeaderCandidate) {
        self.node_autoscaler.leader_candidate_mut(candidate.client).role = ElectionRole::Exited;
        self.abandon_connection(now, candidate.connection);
    }

    /// Makes an autoscaler's container exit because its API requests fail, and restarts the container.
    fn crash_autoscaler_container(
        &mut self,
        now: SimTime,
        candidate: LeaderCandidate,
        problem: &str,
        calendar: &mut Calendar,
    ) {
        let LeaderCandidate { owner, pod, last_failure: failure, .. } = candidate;
        self.leave_autoscaler_election(now, candidate);
        let error = failure.map_or_else(String::new, |(outcome, _)| format!(" ({})", outcome.name()));
        let text = || format!("{} {problem}{error} and restarts", owner.display_name(&self.model));
        let (cause, workload) = (failure.and_then(|(_, cause)| cause), self.cluster.pods[pod.index()].deployment);
        let kind = match owner {
            LeaseOwner::Autoscaler(_) => EventKind::AutoscalerExits,
            LeaseOwner::LoadBalancerController => EventKind::TrafficControllerExits,
        };
        let event = self.metrics.timeline.record(now, Weight::Turn, cause, kind, workload, text);
        self.cluster.pods[pod.index()].story = event.or(cause);
        self.restart_container(now, pod, calendar);
    }

    fn make_autoscaler_leader(&mut self, now: SimTime, candidate: LeaderCandidate, calendar: &mut Calendar) {
        let LeaderCandidate { owner, client, pod, .. } = candidate;
        let previous = self.node_autoscaler.lease(owner).holder();
        self.node_autoscaler.lease_mut(owner).acquire(now, pod);
        self.node_autoscaler.leader_candidate_mut(client).role = ElectionRole::Leader { deadline: None };
        if owner == LeaseOwner::Autoscaler(Scaler::ClusterAutoscaler) {
            self.cluster_autoscaler.reset_for_new_leader();
            // The new leader removes the taints that the previous one left behind.
            for removal in self.cluster_autoscaler.scale_in.reset_for_new_leader() {
                let cause = self.cluster.nodes[removal.node.index()].story;
                self.queue_controller_request(now, ApiOp::UncordonNode(removal.node), cause, calendar);
            }
        }
        let (cause, name) = (self.cluster.pods[pod.index()].story, owner.display_name(&self.model));
        let which = if previous == Some(pod) { "the restarted" } else { "another" };
        let text = || format!("{which} {name} pod becomes the leader");
        let kind = match owner {
            LeaseOwner::Autoscaler(_) => EventKind::AutoscalerBegins,
            LeaseOwner::LoadBalancerController => EventKind::TrafficControllerElected,
        };
        self.metrics.timeline.record(now, Weight::Step, cause, kind, owner.index() as u64, text);
    }
}

impl NodeAutoscaler {
    fn schedule_lease_attempt(
        &mut self,
        model: &Model,
        key: RunKey,
        now: SimTime,
        client: AutoscalerLeaseClient,
        calendar: &mut Calendar,
    ) {
        let candidate = self.leader_candidate(client);
        let fraction =
            key.draw(LEASE_JITTER_STREAM, u64::from(client.caller_id()), u64::from(candidate.request_count)).uniform();
        let jitter = model.parameters.leader_election.jitter * fraction;
        let at = candidate.next_attempt_time(now, candidate.owner.lease_timing(model), jitter);
        calendar.schedule(at, Event::AutoscalerLease(candidate.pod, candidate.container_generation));
    }
}
