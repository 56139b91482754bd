//! Temporarily suspended pods, whose process is frozen or whose node is partitioned.
//!
//! The kernel of a frozen pod accepts requests until the queue is full. It drops further requests, and TCP retransmits
//! them. A request that is already being processed ends at its scheduled time or when the pod resumes, whichever is
//! later.

use std::collections::BTreeMap;

use sim_kernel::{SimDuration, SimTime};

use super::RequestStep;
use super::retransmission::LostSegment;
use crate::change::Process;
use crate::ids::{AttemptId, ServerId};
use crate::outcomes::Cause;
use crate::traffic::Traffic;

/// The events that are postponed until a pod resumes, by pod and process generation.
#[derive(Clone, Debug, Default)]
pub struct PostponedSteps(BTreeMap<(ServerId, u16), Vec<RequestStep>>);

impl Traffic {
    #[cold]
    pub(super) fn on_arrival_at_frozen_pod(&mut self, now: SimTime, id: AttemptId) {
        let server_id = self.attempts[id].route.server;
        if self.check_queue_full(now, server_id) {
            let segment = LostSegment::RequestToPod {
                generation: self.servers[server_id.index()].generation,
                expires: SimTime::MAX,
            };
            return self.start_retransmitting(now, id, segment, Cause::PodFrozen);
        }
        let (attempt, server) = (&mut self.attempts[id], &mut self.servers[server_id.index()]);
        (attempt.is_held_by_pod, attempt.process_generation, attempt.first_outbound_pool) =
            (true, server.generation, server.first_pool);
        server.requests_in_flight += 1;
        server.queue.push_back((now, id));
        self.count_accepted_attempt(id);
        self.record_possible_timeout_cause(id, Cause::PodFrozen, SimDuration::MAX);
    }

    pub(super) fn check_queue_full(&mut self, now: SimTime, id: ServerId) -> bool {
        let server = &mut self.servers[id.index()];
        server.queue_length_and_wait(now).0 >= self.layout.services[server.service.index()].queue as usize
    }

    /// Handles the freezing or resumption of a pod's process.
    pub(super) fn on_freeze_change(&mut self, now: SimTime, id: ServerId) {
        let server = &self.servers[id.index()];
        if server.process == Process::Frozen {
            for (_, queued) in server.queue.clone() {
                self.record_possible_timeout_cause(queued, Cause::PodFrozen, SimDuration::MAX);
            }
        } else if !server.queue.is_empty() {
            self.schedule_queue_check(now, id);
        }
    }

    /// Postpones an attempt's next call if its pod is suspended. Returns whether the call was postponed.
    #[cold]
    pub(super) fn postpone_call_if_suspended(&mut self, id: AttemptId) -> bool {
        self.postpone_step_if_suspended(id, RequestStep::MakeNextCalls(id))
    }

    /// Handles a response that is due but cannot reach the client. A frozen pod sends the response when it resumes. In
    /// all other cases, TCP retransmits the response.
    #[cold]
    pub(super) fn delay_response(&mut self, now: SimTime, id: AttemptId, cause: Cause) {
        let is_frozen = self.servers[self.attempts[id].route.server.index()].process == Process::Frozen;
        if !(is_frozen && self.postpone_step_if_suspended(id, RequestStep::DeliverResponse(id))) {
            self.start_retransmitting(now, id, LostSegment::Response, cause);
            self.remove_from_pod(id);
        }
    }

    fn postpone_step_if_suspended(&mut self, id: AttemptId, step: RequestStep) -> bool {
        let pod = (self.attempts[id].route.server, self.attempts[id].process_generation);
        let Some(cause) = self.suspension_cause(pod) else { return false };
        self.record_possible_timeout_cause(id, cause, SimDuration::MAX);
        self.postponed_steps.0.entry(pod).or_default().push(step);
        true
    }

    /// Returns the reason why a process is suspended, or `None` if it is running or has exited.
    fn suspension_cause(&self, (id, generation): (ServerId, u16)) -> Option<Cause> {
        let server = &self.servers[id.index()];
        let frozen = (server.process == Process::Frozen).then_some(Cause::PodFrozen);
        self.fabric.path_to_node(server.zone, server.node).err().or(frozen).filter(|_| server.generation == generation)
    }

    /// Schedules the postponed events of each process that has resumed or exited. Called after every cluster change.
    pub(crate) fn resume_postponed_steps(&mut self, now: SimTime) {
        let resumed: Vec<_> =
            self.postponed_steps.0.keys().copied().filter(|&pod| self.suspension_cause(pod).is_none()).collect();
        for pod in resumed {
            for step in self.postponed_steps.0.remove(&pod).unwrap_or_default() {
                self.request_steps.schedule(now, step);
            }
        }
    }
}
