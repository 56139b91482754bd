//! The etcd database: its size, its file on each member, and the NOSPACE alarm.
//!
//! Every write adds a revision. Each compaction removes the revisions that were superseded before the previous
//! compaction. Old revisions therefore stay for one to two compaction intervals. Freed pages are reused, but a member's
//! file shrinks only through defragmentation. A put that exceeds the quota raises the alarm. All puts then fail, while
//! reads and deletes still work.
//!
//! The members' files differ in size only because they are defragmented one at a time.

use crate::cause::Cause;
use crate::ids::MemberId;
use crate::parameters::EtcdParameters;
use sim_kernel::{SimDuration, SimTime};

/// Returns how long a defragmentation blocks a member whose database has `used_bytes` bytes in use.
pub fn defragmentation_time(parameters: &EtcdParameters, used_bytes: u64) -> SimDuration {
    parameters.defragmentation_base
        + SimDuration::from_secs_f64(used_bytes as f64 * 1e-6 / parameters.defragmentation_rate)
}

/// The database, and its file on each member. Sizes are in bytes.
#[derive(Clone, Debug)]
pub struct Database {
    /// The size of the live objects at the start of the run.
    initial_bytes: u64,
    /// The size of all revisions written since the start of the run.
    written_bytes: u64,
    /// The size of the revisions removed by compaction.
    compacted_bytes: u64,
    /// The size of the revisions that were already superseded at the last compaction. The next compaction removes them.
    compactable_bytes: u64,
    /// The size of each member's file at the last compaction. Compaction does not shrink a file.
    file_sizes: Vec<u64>,
    quota: u64,
    alarm: Option<(SimTime, Cause)>,
    alarm_count: u32,
    past_alarm_duration: SimDuration,
    peak_file_size: u64,
}

impl Database {
    /// Creates a database that is replicated on `members` members. It holds `live_bytes` bytes of current objects and
    /// no old revisions.
    pub fn new(members: u8, live_bytes: u64, quota: u64) -> Self {
        Database {
            initial_bytes: live_bytes,
            written_bytes: 0,
            compacted_bytes: 0,
            compactable_bytes: 0,
            file_sizes: vec![0; members as usize],
            quota,
            alarm: None,
            alarm_count: 0,
            past_alarm_duration: SimDuration::ZERO,
            peak_file_size: live_bytes,
        }
    }

    /// Adds a revision of `bytes` bytes.
    pub fn write(&mut self, bytes: u64) {
        self.written_bytes += bytes;
    }

    /// Returns the bytes in use by live objects and uncompacted revisions. This is also the size of a snapshot.
    pub fn used(&self) -> u64 {
        self.initial_bytes + self.written_bytes - self.compacted_bytes
    }

    /// Returns the size of a member's database file in bytes, including free pages.
    pub fn file(&self, member: MemberId) -> u64 {
        self.file_sizes[member.index()].max(self.used())
    }

    /// Returns the size of the largest database file of any member, in bytes.
    pub fn largest_file(&self) -> u64 {
        self.file_sizes.iter().copied().max().unwrap_or(0).max(self.used())
    }

    /// Returns the largest size that any member's file has had during the run, in bytes.
    pub fn largest_seen(&self) -> u64 {
        self.peak_file_size.max(self.largest_file())
    }

    /// Removes the revisions that were superseded before the previous compaction. `live_bytes` is the size in bytes of
    /// the current objects.
    pub fn compact(&mut self, live_bytes: u64) {
        self.update_file_sizes();
        self.compacted_bytes = self.compactable_bytes;
        self.compactable_bytes = self.superseded_bytes(live_bytes).max(self.compacted_bytes);
    }

    /// Removes all superseded revisions, however recent they are. `live_bytes` is the size in bytes of the current
    /// objects.
    pub fn compact_all(&mut self, live_bytes: u64) {
        self.compact(live_bytes);
        self.compacted_bytes = self.compactable_bytes;
    }

    fn superseded_bytes(&self, live_bytes: u64) -> u64 {
        (self.initial_bytes + self.written_bytes).saturating_sub(live_bytes)
    }

    fn update_file_sizes(&mut self) {
        self.extend_files_to(self.used());
        self.peak_file_size = self.largest_seen();
    }

    /// Rewrites a member's file without its free pages.
    pub fn defragment(&mut self, member: MemberId) {
        self.update_file_sizes();
        self.file_sizes[member.index()] = 0;
    }

    /// Restores a member's database from another member's snapshot. The restored file is as large as the largest
    /// member's file, including free pages.
    pub fn copy_to(&mut self, member: MemberId) {
        self.update_file_sizes();
        self.file_sizes[member.index()] = self.largest_file();
    }

    /// Gives each member's file at least this size. The excess consists of free pages.
    pub(crate) fn extend_files_to(&mut self, bytes: u64) {
        for file in &mut self.file_sizes {
            *file = bytes.max(*file);
        }
    }

    /// Returns the bytes by which the largest file can still grow.
    pub(crate) fn free_bytes(&self) -> u64 {
        self.quota.saturating_sub(self.largest_file())
    }

    /// Sets the database size quota, in bytes.
    pub fn set_quota(&mut self, quota: u64) {
        self.quota = quota;
    }

    /// Returns whether a put of `bytes` bytes fits within a member's quota. Always false while the NOSPACE alarm is
    /// active.
    pub fn has_room(&self, member: MemberId, bytes: u64) -> bool {
        self.alarm.is_none() && self.file(member) + bytes < self.quota
    }

    /// Returns whether the alarm is active or a file has reached 90 % of the quota.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.alarm.is_some() || self.largest_file() >= self.quota / 10 * 9
    }

    /// Raises the NOSPACE alarm. Returns `false` if the alarm was already active.
    pub fn raise(&mut self, now: SimTime) -> bool {
        let is_new = self.alarm.is_none();
        if is_new {
            self.alarm = Some((now, None));
            self.alarm_count += 1;
        }
        is_new
    }

    /// Sets the timeline event that reports the active NOSPACE alarm.
    pub fn set_alarm_cause(&mut self, cause: Cause) {
        self.alarm = self.alarm.map(|(since, _)| (since, cause));
    }

    /// Returns the start time and timeline event of the NOSPACE alarm, if it is active.
    pub fn alarm(&self) -> Option<(SimTime, Cause)> {
        self.alarm
    }

    /// Returns the timeline event that reports the NOSPACE alarm, if it is active.
    pub(super) fn alarm_cause(&self) -> Cause {
        self.alarm.and_then(|(_, cause)| cause)
    }

    /// Returns the number of alarms raised so far.
    pub fn alarms(&self) -> u32 {
        self.alarm_count
    }

    /// Disarms the NOSPACE alarm, if it is raised.
    pub fn disarm(&mut self, now: SimTime) {
        if let Some((since, _)) = self.alarm.take() {
            self.past_alarm_duration += now.saturating_since(since);
        }
    }

    /// Returns the total time that the NOSPACE alarm has been active until `now`, or `None` if the alarm was never
    /// raised.
    pub fn total_alarm_duration(&self, now: SimTime) -> Option<SimDuration> {
        let ongoing = self.alarm.map_or(SimDuration::ZERO, |(since, _)| now.saturating_since(since));
        (self.alarm_count > 0).then_some(self.past_alarm_duration + ongoing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: MemberId = MemberId(0);

    #[test]
    fn old_revisions_are_kept_for_one_to_two_compaction_intervals() {
        let mut database = Database::new(3, 1_000, 1_000_000);
        database.write(100); // an update, which supersedes one revision
        database.compact(1_000);
        assert_eq!(database.used(), 1_100, "the revision is newer than the previous compaction");
        database.write(10);
        database.compact(1_000);
        assert_eq!(database.used(), 1_010);
        database.compact(1_000);
        assert_eq!(database.used(), 1_000);
    }

    #[test]
    fn compaction_keeps_live_objects_and_removes_deleted_ones() {
        let mut database = Database::new(3, 1_000, 1_000_000);
        database.write(500);
        database.compact_all(1_500);
        assert_eq!(database.used(), 1_500, "all of it is live");
        database.write(1); // the tombstone
        database.compact_all(1_000);
        assert_eq!(database.used(), 1_000);
    }

    #[test]
    fn defragmentation_shrinks_only_that_members_file() {
        let mut database = Database::new(3, 1_000, 1_000_000);
        database.write(9_000);
        database.compact_all(1_000);
        assert_eq!((database.used(), database.file(MEMBER)), (1_000, 10_000));
        database.write(8_000);
        assert_eq!(database.file(MEMBER), 10_000, "free pages are used again");
        database.defragment(MEMBER);
        assert_eq!((database.file(MEMBER), database.file(MemberId(1))), (9_000, 10_000));
        assert_eq!(database.largest_seen(), 10_000);
    }

    #[test]
    fn quota_limits_file_size_and_alarm_stays_until_disarmed() {
        let at = |second| SimTime::ZERO + SimDuration::from_secs(second);
        let mut database = Database::new(3, 1_000, 10_000);
        database.write(8_500);
        assert!(database.has_room(MEMBER, 499) && !database.has_room(MEMBER, 500));
        assert!(database.raise(at(5)) && !database.raise(at(6)));
        assert!(!database.has_room(MEMBER, 0), "the alarm rejects puts of any size");
        database.compact_all(1_000);
        database.disarm(at(15));
        assert!(!database.has_room(MEMBER, 500), "the file is as large as before");
        database.defragment(MEMBER);
        assert!(database.has_room(MEMBER, 500) && !database.has_room(MemberId(1), 500));
        assert_eq!((database.alarms(), database.total_alarm_duration(at(99))), (1, Some(SimDuration::from_secs(10))));
    }
}
