//! The disk of an etcd member: fsyncs of the log one after another, each for all that arrived during the one before; and the
//! database, which takes the same bytes once more.
//!
//! The member's loop waits for each fsync. What a leader has to send goes out before one, what a follower has to send after it:
//! etcd-io/etcd server/etcdserver/raft.go, `start`.

use super::batching::Rounds;
use sim_kernel::{SimDuration, SimTime};

/// A member's disk: one fsync of the log at a time; what arrives during one shares the next.
#[derive(Clone, Copy, Debug, Default)]
pub struct Disk {
    fsyncs: Rounds,
    /// Writes of the database that were still to come when the last fsync began.
    owed: SimDuration,
}

impl Disk {
    /// An entry arrives at `now`, whose bytes take so long to write: when it is on disk. `fsync` is asked for the length of
    /// an fsync that must begin at a time, which waits for what the database has still to write of earlier entries.
    pub fn sync(&mut self, now: SimTime, bytes: SimDuration, fsync: impl FnOnce(SimTime) -> SimDuration) -> SimTime {
        let owed = self.owed - self.owed.min(now.saturating_since(self.fsyncs.ends()));
        let mut begins = false;
        self.fsyncs.join(now, |at| {
            begins = true;
            owed + fsync(at + owed)
        });
        self.owed = bytes + if begins { SimDuration::ZERO } else { self.owed };
        self.fsyncs.lengthen(bytes)
    }

    /// When the fsync begins that takes the last entry: a leader sends it to its followers then.
    pub fn begins(&self) -> SimTime {
        self.fsyncs.begins()
    }

    /// When the member's loop can send what it has at a moment: not during an fsync.
    pub fn free_at(&self, at: SimTime) -> SimTime {
        self.fsyncs.free_at(at)
    }

    /// What was to come on disk after `until` never arrived.
    pub fn forget_after(&mut self, until: SimTime) {
        self.fsyncs.forget_after(until);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: SimDuration = SimDuration::from_millis(1);

    fn at(ms: u64) -> SimTime {
        SimTime::ZERO + MS * ms
    }

    #[test]
    fn large_entries_of_one_fsync_take_their_bytes_one_after_another() {
        let mut disk = Disk::default();
        let ends = [0, 1, 2].map(|ms| disk.sync(at(ms), MS * 8, |_| MS));
        assert_eq!(
            ends,
            [at(9), at(9 + 8 + 1 + 8), at(9 + 8 + 1 + 8 + 8)],
            "the database writes the first one meanwhile"
        );
    }

    #[test]
    fn the_database_writes_while_the_log_rests() {
        let mut disk = Disk::default();
        disk.sync(at(0), MS * 8, |_| MS);
        assert_eq!(disk.sync(at(12), MS * 8, |_| MS), at(12 + 5 + 1 + 8), "5 of its 8 ms are left");
        assert_eq!(disk.sync(at(100), SimDuration::ZERO, |_| MS), at(101));
    }
}
