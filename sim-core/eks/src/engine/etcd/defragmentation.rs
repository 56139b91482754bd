//! The order and duration of defragmentations, which are routine or part of the recovery from a NOSPACE alarm.
//!
//! A defragmentation locks a member's database, but not its Raft log. So the member keeps its role, and the others are
//! not slowed. Writes sent to it are committed, but fail if it cannot apply them within etcd's request timeout. Reads
//! sent to it wait. Source: etcd-io/etcd server/storage/backend/backend.go, and the recordings in
//! `tests/real-software/`.
//!
//! Not modelled: the delay of the watch caches that this member feeds, and failures of `/readyz`. A write through this
//! member reaches its watchers only when the defragmentation ends.

use super::database::defragmentation_time;
use crate::cause::Cause;
use crate::ids::MemberId;
use crate::objects::EtcdDefragmentation;
use crate::parameters::EtcdParameters;
use sim_kernel::SimDuration;
use std::collections::VecDeque;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum DefragmentationReason {
    /// The fault `etcd.defragment`, with its stated time.
    Routine {
        per_member: Option<SimDuration>,
    },
    NospaceRecovery,
}

/// The defragmentation of one member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Defragmentation {
    pub member: MemberId,
    pub reason: DefragmentationReason,
    /// The timeline event that has asked for it, or its own once it runs.
    pub cause: Cause,
}

impl Defragmentation {
    pub fn duration(&self, parameters: &EtcdParameters, used_bytes: u64) -> SimDuration {
        let by_size = defragmentation_time(parameters, used_bytes);
        match self.reason {
            DefragmentationReason::Routine { per_member: Some(stated) } => stated,
            DefragmentationReason::Routine { per_member: None } => by_size.max(EtcdDefragmentation::USUAL_TIME),
            DefragmentationReason::NospaceRecovery => by_size,
        }
    }
}

/// The running defragmentation, followed by those that wait for it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Defragmentations(VecDeque<Defragmentation>);

impl Defragmentations {
    /// Appends `members`, with the leader last. A routine defragmentation skips the members that are already queued.
    pub fn add(&mut self, members: &[MemberId], leader: Option<MemberId>, reason: DefragmentationReason, cause: Cause) {
        let followers = members.iter().copied().filter(|member| Some(*member) != leader).rev();
        for member in followers.chain(leader.filter(|leader| members.contains(leader))) {
            if reason == DefragmentationReason::NospaceRecovery || self.0.iter().all(|it| it.member != member) {
                self.0.push_back(Defragmentation { member, reason, cause });
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn running_mut(&mut self) -> Option<&mut Defragmentation> {
        self.0.front_mut()
    }

    pub fn finish_running(&mut self) -> Option<Defragmentation> {
        self.0.pop_front()
    }

    pub fn is_recovery_pending(&self) -> bool {
        self.0.iter().any(|it| it.reason == DefragmentationReason::NospaceRecovery)
    }

    /// Returns the timeline event of the defragmentation that blocks `member`, if one does.
    pub fn cause_of_blocking(&self, member: MemberId) -> Cause {
        self.0.front().filter(|running| running.member == member)?.cause
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    const MEMBERS: [MemberId; 3] = [MemberId(0), MemberId(1), MemberId(2)];
    const ROUTINE: DefragmentationReason = DefragmentationReason::Routine { per_member: None };

    #[test]
    fn leader_is_last_and_only_a_recovery_repeats_a_queued_member() {
        let mut queue = Defragmentations::default();
        queue.add(&MEMBERS, Some(MemberId(1)), ROUTINE, None);
        queue.add(&MEMBERS, Some(MemberId(1)), ROUTINE, None);
        queue.add(&MEMBERS[..1], Some(MemberId(1)), DefragmentationReason::NospaceRecovery, None);
        let order: Vec<u8> = std::iter::from_fn(|| queue.finish_running()).map(|it| it.member.0).collect();
        assert_eq!(order, [2, 0, 1, 0]);
    }

    #[test]
    fn routine_defragmentation_takes_20_seconds_unless_the_database_is_large() {
        let routine = Defragmentation { member: MemberId(0), reason: ROUTINE, cause: None };
        let seconds = |bytes| routine.duration(&Parameters::default().etcd, bytes).as_secs_f64().round();
        assert_eq!([seconds(100_000_000), seconds(8_000_000_000)], [20.0, 39.0]);
    }
}
