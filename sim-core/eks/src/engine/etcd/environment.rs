//! The network and disks that the Raft model runs on.

use crate::engine::etcd::raft::Ground;
use crate::engine::etcd::volume::LogVolumes;
use crate::engine::network::zones::Zones;
use crate::ids::MemberId;
use crate::parameters::Parameters;
use crate::plan::ZoneId;
use sim_kernel::{Purpose, RunKey, SimDuration, SimTime};

const FSYNC: Purpose = Purpose::new("etcd/fsync");
const VOTE_FSYNC: Purpose = Purpose::new("etcd/vote-fsync");
const REPEATED: Purpose = Purpose::new("etcd/repeated");
const FIRST_LOST: Purpose = Purpose::new("etcd/first-lost");

/// What lies between the members of a run, and below them.
pub(crate) struct Surroundings<'a> {
    pub zones: &'a Zones,
    /// By member: its zone.
    pub places: &'a [ZoneId],
    pub volumes: &'a LogVolumes,
    pub key: RunKey,
    /// A turn of a member's loop, before each fsync.
    pub turn: SimDuration,
    /// Entity and ordinal of the write whose entry goes to disk, if it is one's.
    pub write: (u64, u64),
    /// What the bytes of that entry add to its fsync.
    pub bytes: SimDuration,
    /// What each message of a client's request costs its receiver besides CPU time.
    pub overhead: SimDuration,
    pub parameters: &'a Parameters,
    /// Bytes that the database takes.
    pub database: u64,
}

/// What lies between the members now, without a hold on the rest of the world.
macro_rules! surroundings {
    ($world:ident, $write:expr) => {
        Surroundings {
            zones: &$world.zones,
            places: &$world.etcd.places,
            volumes: &$world.etcd.volumes,
            key: $world.key,
            turn: $world.etcd.machines.turn(),
            write: $write,
            bytes: sim_kernel::SimDuration::ZERO,
            overhead: sim_kernel::SimDuration::ZERO,
            parameters: &$world.model.parameters,
            database: $world.etcd.database.used(),
        }
    };
}
pub(crate) use surroundings;

impl Ground for Surroundings<'_> {
    fn delay(&self, from: MemberId, to: MemberId) -> SimDuration {
        self.zones.present_mean(self.places[from.index()], self.places[to.index()])
    }

    fn way(&self, from: MemberId, to: MemberId, number: u64) -> SimDuration {
        let way = self.delay(from, to) + self.overhead;
        let (here, there) = (self.places[from.index()], self.places[to.index()]);
        if !self.zones.is_impaired() || here == there {
            return way;
        }
        let mut draw = self.key.draw(REPEATED, u64::from(from.0) << 8 | u64::from(to.0), number);
        way + self.zones.repeated(here, there, way, &mut draw)
    }

    fn fsync(&self, member: MemberId, ordinal: u64, at: SimTime) -> SimDuration {
        let (entity, count) = self.write;
        let mut draw = if ordinal == 0 {
            self.key.draw(FSYNC, entity, count << 8 | u64::from(member.0))
        } else {
            self.key.draw(VOTE_FSYNC, u64::from(member.0), ordinal)
        };
        self.turn + self.volumes.fsync(member, at, &mut draw)
    }

    fn write(&self) -> SimDuration {
        self.bytes
    }

    fn snapshot(&self) -> SimDuration {
        self.parameters.etcd.transfer_time(self.database)
    }

    /// TCP repeats what was first sent into the cut. After a while without a word members close the connection, and dial until
    /// a SYN gets through: etcd-io/etcd server/etcdserver/api/rafthttp.
    fn carries_on(&self, a: MemberId, b: MemberId, cut: SimTime, now: SimTime) -> SimTime {
        let (etcd, way) = (&self.parameters.etcd, self.delay(a, b));
        let sent = first_lost(self.key, (a, b), cut, etcd.heartbeat_interval);
        let (repeated, closed) = (self.zones.next_repeat(sent, way, now), sent + etcd.peer_timeout);
        if repeated < closed {
            return repeated + way;
        }
        let pause = self.parameters.connection.syn_retry;
        let dials = now.saturating_since(closed).as_nanos().div_ceil(pause.as_nanos());
        closed + pause * dials + way * 4 // SYN, its answer, the request for a stream, the first message
    }
}

/// When the first message between two members went into a cut: a heartbeat, if nothing else.
pub(super) fn first_lost(key: RunKey, (a, b): (MemberId, MemberId), cut: SimTime, interval: SimDuration) -> SimTime {
    let pair = u64::from(a.0.min(b.0)) << 8 | u64::from(a.0.max(b.0));
    cut + key.draw(FIRST_LOST, pair, cut.as_nanos()).part_of(interval)
}
