//! The released method names of etcd.

use crate::api_op::Resource;
use crate::cause::Cause;
use crate::engine::etcd::consensus::{LeadershipChange, RaftCluster};
use crate::engine::etcd::cpu::{EtcdMachines, RequestSpeed};
use crate::engine::etcd::database::Database;
use crate::engine::etcd::raft::{EntryStatus, Index, MemberChange, MemberRole, RaftContext, RaftEnvironment, Term};
use crate::engine::etcd::wal_volume::LogVolumes;
use crate::engine::etcd::watch_cache_lag::Revisions;
use crate::ids::{ApiServerId, MemberId, RequestRef};
use sim_kernel::{Draw, SimDuration, SimTime};

impl RaftCluster {
    forward!(change_under_way => poll_pending_change(&mut self, now: SimTime) -> Option<(MemberChange, EntryStatus)>);
    forward!(life => generation(&self, member: MemberId) -> u32);
    forward!(view => role(&self, member: MemberId) -> MemberRole);
    forward!(sends => earliest_send_time(&self, member: MemberId, at: SimTime) -> SimTime);
    forward!(keep_on_the_way => stall_forwarded_write(
        &mut self, from: MemberId, to: MemberId, request: RequestRef
    ) -> bool);
    forward!(were_on_the_way => take_stalled_writes(&mut self, a: MemberId, b: MemberId) -> Vec<RequestRef>);
    forward!(breaks => invalidation_count(&self) -> u32);
    forward!(learns => commit_known_at(
        &self, member: MemberId, now: SimTime, index: Index, delay: SimDuration
    ) -> Option<SimTime>);
    forward!(fate => poll_entry_status(&mut self, now: SimTime, term: Term, index: Index) -> EntryStatus);
    forward!(wait => wait_for_leader(&mut self, member: MemberId, request: RequestRef));
    forward!(found => take_requests_awaiting_leader(&mut self, member: MemberId) -> Vec<RequestRef>);
    forward!(hold => add_pending_write(&mut self, request: RequestRef));
    forward!(held => take_pending_writes(&mut self) -> Vec<RequestRef>);
    forward!(news => state_version(&self) -> u32);

    #[doc(hidden)]
    #[inline]
    pub fn begin<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>) {
        self.schedule_first_heartbeats(context);
    }

    #[doc(hidden)]
    #[inline]
    pub fn die<G: RaftEnvironment>(&mut self, context: &mut RaftContext<'_, G>, member: MemberId, cause: Cause) {
        self.crash(context, member, cause);
    }

    #[doc(hidden)]
    #[inline]
    pub fn ways<G: RaftEnvironment>(
        &mut self,
        context: &mut RaftContext<'_, G>,
        reaches: impl Fn(MemberId, MemberId) -> bool,
    ) {
        self.set_connectivity(context, reaches);
    }

    forward!(leadership => poll_leadership_change(&mut self, now: SimTime, cause: Cause) -> Option<LeadershipChange>);
}

impl EtcdMachines {
    forward!(pace => draw_request_speed(&self, draw: &mut Draw, copying: SimDuration) -> RequestSpeed);
    forward!(ask_for_end => query_journal_position(
        &mut self, member: MemberId, handled: SimTime, length: SimDuration
    ) -> SimTime);
    forward!(answers => response_sent_at(&self, member: MemberId, ready: SimTime) -> SimTime);
    forward!(ask => request_read_index(
        &mut self, member: MemberId, leader: MemberId, now_and_speed: (SimTime, RequestSpeed),
        delay: impl Fn(MemberId, MemberId) -> SimDuration, confirm: impl FnOnce(SimTime) -> Option<SimTime>
    ) -> SimTime);
    forward!(wanted => cpu_demand_and_capacity(&self) -> impl Iterator<Item = (f64, f64)>);
    forward!(turn => raft_loop_time(&self) -> SimDuration);
}

impl Database {
    forward!(blame => set_alarm_cause(&mut self, cause: Cause));
    forward!(alarmed => total_alarm_duration(&self, now: SimTime) -> Option<SimDuration>);
}

impl LogVolumes {
    forward!(blame => set_fault_cause(&mut self, member: MemberId, cause: Cause));
    forward!(trouble => fault_cause(&self, member: MemberId) -> Cause);
}

impl Revisions {
    forward!(asks => request_watch_progress(
        &mut self, now: SimTime, server: ApiServerId, resource: Resource, interval: SimDuration
    ) -> Option<SimTime>);
}
