//! The disk of an etcd member. WAL fsyncs are batched. Each entry is written twice: first to the WAL and then to the
//! database file.
//!
//! The Raft loop blocks on each fsync. A leader sends its messages before the fsync, whereas a follower sends its
//! messages after the fsync (`raftNode.start` in etcd-io/etcd, server/etcdserver/raft.go).

use super::batching::Batcher;
use sim_kernel::{SimDuration, SimTime};

/// A member's disk, which runs one WAL fsync at a time. All entries that arrive during an fsync share the next fsync.
#[derive(Clone, Copy, Debug, Default)]
pub struct Disk {
    fsyncs: Batcher,
    /// The time that the disk still needs to write the entries of the last fsync to the database file.
    database_write_backlog: SimDuration,
}

impl Disk {
    /// Writes a WAL entry that arrives at `now`, and returns the time at which the entry is durable.
    ///
    /// `write_time` is the time to write the entry's bytes, without the fsync. `fsync` takes the start time of a new
    /// fsync and returns its duration. A new fsync starts only after the outstanding writes to the database file.
    pub(super) fn append_and_fsync(
        &mut self,
        now: SimTime,
        write_time: SimDuration,
        fsync: impl FnOnce(SimTime) -> SimDuration,
    ) -> SimTime {
        let idle_time = now.saturating_since(self.fsyncs.last_batch_end());
        let backlog = self.database_write_backlog - self.database_write_backlog.min(idle_time);
        let mut starts_batch = false;
        self.fsyncs.add_work(now, |at| {
            starts_batch = true;
            backlog + fsync(at + backlog)
        });
        if starts_batch {
            self.database_write_backlog = SimDuration::ZERO; // the new fsync has waited for it
        }
        self.database_write_backlog += write_time;
        self.fsyncs.extend_last_batch(write_time)
    }

    /// Returns the start time of the fsync that includes the most recent entry. A leader sends the entry to its
    /// followers at that time.
    pub(super) fn last_fsync_start(&self) -> SimTime {
        self.fsyncs.last_batch_start()
    }

    /// Returns the earliest time at or after `at` at which the Raft loop is not blocked in an fsync.
    pub(super) fn raft_loop_unblocked_at(&self, at: SimTime) -> SimTime {
        self.fsyncs.current_batch_end(at)
    }

    /// Cancels the writes that would complete after `until`.
    pub(super) fn cancel_after(&mut self, until: SimTime) {
        self.fsyncs.cancel_after(until);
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
    fn write_times_of_batched_entries_add_up() {
        let mut disk = Disk::default();
        let ends = [0, 1, 2].map(|ms| disk.append_and_fsync(at(ms), MS * 8, |_| MS));
        assert_eq!(
            ends,
            [at(9), at(9 + 8 + 1 + 8), at(9 + 8 + 1 + 8 + 8)],
            "the second fsync waits for the database write of the first entry"
        );
    }

    #[test]
    fn database_write_backlog_shrinks_while_the_wal_is_idle() {
        let mut disk = Disk::default();
        disk.append_and_fsync(at(0), MS * 8, |_| MS);
        assert_eq!(disk.append_and_fsync(at(12), MS * 8, |_| MS), at(12 + 5 + 1 + 8), "5 of its 8 ms are left");
        assert_eq!(disk.append_and_fsync(at(100), SimDuration::ZERO, |_| MS), at(101));
    }
}
