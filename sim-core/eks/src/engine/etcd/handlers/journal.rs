//! The path of a request through etcd with the journal backend:
//!
//! ```text
//! API server -> a member -> AtMember -> a core -> write: the journal -> durable -> applied -> Committed -> API server
//!                                              -> read: get the journal position -> applied -> Committed
//! ```
//!
//! Every running member accepts every request, and there is no leader to lose. The journal is available while two of
//! the three control plane zones have power.

use super::request::rng_for_attempt;
use crate::api_op::WorkKind;
use crate::control_plane_placement::CONTROL_PLANE_ZONES;
use crate::engine::api_server::requests::LogEntryState;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::plan::ZoneId;
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const JOURNAL_LATENCY_STREAM: StreamId = StreamId::new("etcd/journal");

/// The number of control plane zones that must have power for the journal to be available.
const JOURNAL_QUORUM: usize = 2;

impl World {
    /// Handles a request that has reached a running etcd member, in a cluster that uses the EKS journal backend instead
    /// of Raft.
    pub(super) fn on_journal_request(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let zones = (0..CONTROL_PLANE_ZONES).map(ZoneId);
        if zones.filter(|zone| self.zones.has_power(*zone)).count() < JOURNAL_QUORUM {
            let cause = self.metrics.timeline.record(now, Weight::Turn, None, EventKind::EtcdNoJournal, (), || {
                "etcd request times out: the journal is unavailable because two zones are down".to_owned()
            });
            return self.etcd_failure_handler().start_request_timeout(now, slot, cause, calendar);
        }
        let request = self.requests.at(slot);
        let (member, is_write) = (request.member, request.aim.work() == WorkKind::Write);
        let partition = self.etcd.journal.part_of(request.entity);
        let mut draw = rng_for_attempt(self.key, self.requests.at(slot), JOURNAL_LATENCY_STREAM);
        let latency = self.model.parameters.etcd.journal_latency.duration(&mut draw);
        let speed = self.draw_etcd_request_speed(slot);
        let (decided_at, response_ready_at) = if is_write {
            let ready = self.etcd.cpus.prepare(member, now, speed);
            let durable = self.etcd.journal.append(partition, ready, latency);
            (durable, self.etcd.journal.apply(partition, durable, self.model.parameters.etcd.apply_cpu))
        } else {
            let handled = self.etcd.cpus.handle(member, now, speed);
            let position_known_at = self.etcd.cpus.query_journal_position(member, handled, latency);
            (position_known_at, position_known_at)
        };
        let invalidation_count = self.etcd.raft.invalidation_count();
        let request = self.requests.at_mut(slot);
        request.leader = member;
        request.commit = decided_at;
        request.breaks = invalidation_count;
        request.entry = if is_write { LogEntryState::Proposed } else { LogEntryState::Absent };
        self.schedule_etcd_response(slot, self.etcd.cpus.response_sent_at(member, response_ready_at), calendar);
    }
}
