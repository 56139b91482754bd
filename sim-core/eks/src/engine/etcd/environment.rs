//! The network and disks that the Raft model runs on.
//!
//! The random duration of an fsync depends only on which write starts it, not on how many fsyncs came before. Adding a
//! write to a scenario therefore does not change the fsync durations of other writes.

use crate::engine::etcd::raft::{CLIENT_WRITE_FSYNC, RaftEnvironment};
use crate::engine::etcd::wal_volume::LogVolumes;
use crate::engine::network::zones::Zones;
use crate::ids::MemberId;
use crate::parameters::Parameters;
use crate::plan::ZoneId;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const FSYNC_TIME_STREAM: StreamId = StreamId::new("etcd/fsync");
const VOTE_FSYNC_TIME_STREAM: StreamId = StreamId::new("etcd/vote-fsync");
const RETRANSMISSION_STREAM: StreamId = StreamId::new("etcd/repeated");
const FIRST_LOST_MESSAGE_STREAM: StreamId = StreamId::new("etcd/first-lost");

/// The network and disk latencies of a run, as the Raft model sees them.
pub(crate) struct ClusterEnvironment<'a> {
    pub(super) zones: &'a Zones,
    /// The zone of each member.
    pub(super) member_zones: &'a [ZoneId],
    pub(super) volumes: &'a LogVolumes,
    pub(super) key: RunKey,
    /// The duration of one Raft loop iteration, which precedes each fsync.
    pub(super) loop_time: SimDuration,
    /// An ID and a sequence number that identify the write being logged, or `(0, 0)` if there is none. The random fsync
    /// duration is derived from this pair.
    pub(super) write_draw_key: (u64, u64),
    /// The time to write the entry's bytes to disk, in addition to the fsync.
    pub(super) entry_write_time: SimDuration,
    /// The latency that each message of a client request adds at its receiver, apart from CPU time.
    pub(super) overhead: SimDuration,
    pub(super) parameters: &'a Parameters,
    /// The database size in bytes.
    pub(super) database_bytes: u64,
}

/// Builds a `ClusterEnvironment` from a `World`. This is a macro so that it borrows individual fields, which leaves the
/// Raft state free to be borrowed mutably. The second argument is the `write_draw_key`, if a write is being logged.
macro_rules! etcd_environment {
    ($world:ident) => {
        etcd_environment!($world, (0, 0))
    };
    ($world:ident, $write:expr) => {
        ClusterEnvironment {
            zones: &$world.zones,
            member_zones: &$world.etcd.member_zones,
            volumes: &$world.etcd.wal_volumes,
            key: $world.key,
            loop_time: $world.etcd.cpus.raft_loop_time(),
            write_draw_key: $write,
            entry_write_time: sim_kernel::SimDuration::ZERO,
            overhead: sim_kernel::SimDuration::ZERO,
            parameters: &$world.model.parameters,
            database_bytes: $world.etcd.database.used(),
        }
    };
}
pub(crate) use etcd_environment;

impl RaftEnvironment for ClusterEnvironment<'_> {
    fn delay(&self, from: MemberId, to: MemberId) -> SimDuration {
        self.zones.present_mean(self.member_zones[from.index()], self.member_zones[to.index()])
    }

    fn way(&self, from: MemberId, to: MemberId, number: u64) -> SimDuration {
        let delay = self.delay(from, to) + self.overhead;
        let (from_zone, to_zone) = (self.member_zones[from.index()], self.member_zones[to.index()]);
        if !self.zones.is_impaired() || from_zone == to_zone {
            return delay;
        }
        let mut draw = self.key.draw(RETRANSMISSION_STREAM, u64::from(from.0) << 8 | u64::from(to.0), number);
        delay + self.zones.draw_retransmission_delay_between(from_zone, to_zone, delay, &mut draw)
    }

    fn fsync(&self, member: MemberId, ordinal: u64, at: SimTime) -> SimDuration {
        let (entity, count) = self.write_draw_key;
        let mut draw = if ordinal == CLIENT_WRITE_FSYNC {
            self.key.draw(FSYNC_TIME_STREAM, entity, count << 8 | u64::from(member.0))
        } else {
            self.key.draw(VOTE_FSYNC_TIME_STREAM, u64::from(member.0), ordinal)
        };
        self.loop_time + self.volumes.fsync(member, at, &mut draw)
    }

    fn write(&self) -> SimDuration {
        self.entry_write_time
    }

    fn snapshot(&self) -> SimDuration {
        self.parameters.etcd.transfer_time(self.database_bytes)
    }

    /// Returns the time at which two members can exchange messages again after a partition that began at
    /// `partitioned_at`.
    ///
    /// After a short partition, TCP retransmits the first lost message. If the peer timeout expires before that, the
    /// members close the connection and redial until a SYN gets through (etcd-io/etcd, server/etcdserver/api/rafthttp).
    fn carries_on(&self, a: MemberId, b: MemberId, partitioned_at: SimTime, now: SimTime) -> SimTime {
        let parameters = &self.parameters.etcd;
        let delay = self.delay(a, b);
        let sent = first_lost_message_time(self.key, (a, b), partitioned_at, parameters.heartbeat_interval);
        let retransmitted = self.zones.next_retransmission_at(sent, delay, now);
        let closed = sent + parameters.peer_timeout;
        if retransmitted < closed {
            return retransmitted + delay;
        }
        let syn_interval = self.parameters.connection.syn_retry;
        let dials = now.saturating_since(closed).as_nanos().div_ceil(syn_interval.as_nanos());
        closed + syn_interval * dials + delay * 4 // SYN, SYN-ACK, stream request, first message
    }
}

/// Returns the send time of the first message that is lost in a partition between two members. This is a random time
/// within one heartbeat `interval` after the partition starts at `partitioned_at`.
pub(super) fn first_lost_message_time(
    key: RunKey,
    (a, b): (MemberId, MemberId),
    partitioned_at: SimTime,
    interval: SimDuration,
) -> SimTime {
    let pair = u64::from(a.0.min(b.0)) << 8 | u64::from(a.0.max(b.0));
    partitioned_at + key.draw(FIRST_LOST_MESSAGE_STREAM, pair, partitioned_at.as_nanos()).part_of(interval)
}
