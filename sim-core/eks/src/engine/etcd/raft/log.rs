//! A Raft log that stores only the terms of its entries, run-length encoded.

/// A Raft term.
pub type Term = u32;

/// The index of a log entry, starting at 1.
pub type Index = u64;

/// Consecutive entries of one term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TermRun {
    term: Term,
    last_index: Index,
}

/// A Raft log. Two logs with the same term at an index are equal up to that index (the Log Matching property).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    runs: Vec<TermRun>,
}

impl Log {
    /// Creates a log with the entries 1 to `last`, all in `term`.
    pub(super) fn with_entries(term: Term, last: Index) -> Self {
        let mut log = Log::default();
        if last > 0 {
            log.extend_to_index(term, last);
        }
        log
    }

    /// Returns the index of the last entry, or 0 if the log is empty.
    pub(super) fn last_index(&self) -> Index {
        self.runs.last().map_or(0, |run| run.last_index)
    }

    /// Returns the term of the last entry, or 0 if the log is empty.
    pub(super) fn last_term(&self) -> Term {
        self.runs.last().map_or(0, |run| run.term)
    }

    /// Returns the term of an entry: 0 for index 0, and `None` beyond the end.
    pub(super) fn term_at(&self, index: Index) -> Option<Term> {
        if index == 0 {
            return Some(0);
        }
        // Search backwards, because most lookups are for recent entries.
        let mut found = None;
        for run in self.runs.iter().rev() {
            if run.last_index < index {
                break;
            }
            found = Some(run.term);
        }
        found
    }

    /// Appends an entry and returns its index.
    pub(super) fn append(&mut self, term: Term) -> Index {
        let index = self.last_index() + 1;
        self.extend_to_index(term, index);
        index
    }

    /// Appends `count` entries of `term`.
    pub(super) fn append_many(&mut self, term: Term, count: u64) {
        self.extend_to_index(term, self.last_index() + count);
    }

    fn extend_to_index(&mut self, term: Term, last: Index) {
        match self.runs.last_mut() {
            Some(run) if run.term == term => run.last_index = last,
            _ => self.runs.push(TermRun { term, last_index: last }),
        }
    }

    /// Removes the entries after `last`.
    pub(super) fn truncate(&mut self, last: Index) {
        while let Some(run) = self.runs.last().copied() {
            if run.last_index <= last {
                return;
            }
            self.runs.pop();
            if self.last_index() < last {
                self.runs.push(TermRun { term: run.term, last_index: last });
                return;
            }
        }
    }

    /// Returns the last index up to which two logs are equal.
    pub(super) fn last_matching_index(&self, other: &Log) -> Index {
        let mut index = self.last_index().min(other.last_index());
        while let (Some(ours), Some(theirs)) = (self.term_at(index), other.term_at(index)) {
            if ours == theirs {
                return index;
            }
            let newer = if ours > theirs { self } else { other };
            index = newer.last_index_of_previous_term(index);
        }
        0
    }

    /// Returns the index of the last entry whose term is lower than the term of the entry at `index`, or 0 if there is
    /// none.
    fn last_index_of_previous_term(&self, index: Index) -> Index {
        let run = self.runs.partition_point(|run| run.last_index < index);
        if run == 0 { 0 } else { self.runs[run - 1].last_index }
    }

    /// Copies the entries of `other` up to the index `last_index`. If an entry of this log conflicts with a copied
    /// entry, this log is first truncated there.
    pub(super) fn copy_entries_from(&mut self, other: &Log, last_index: Index) {
        let matching_index = self.last_matching_index(other);
        if matching_index >= last_index {
            return;
        }
        self.truncate(matching_index);
        for run in &other.runs {
            if run.last_index > matching_index {
                self.extend_to_index(run.term, run.last_index.min(last_index));
            }
            if run.last_index >= last_index {
                return;
            }
        }
    }

    /// Returns whether a candidate's log is at least as up to date as this log. `last_term` and `last` are the term and
    /// index of the candidate's last entry.
    pub(super) fn is_candidate_log_up_to_date(&self, last_term: Term, last: Index) -> bool {
        (last_term, last) >= (self.last_term(), self.last_index())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log_with_terms(terms: &[Term]) -> Log {
        let mut log = Log::default();
        for term in terms {
            log.append(*term);
        }
        log
    }

    fn entry_terms(log: &Log) -> Vec<Term> {
        (1..=log.last_index()).map(|index| log.term_at(index).expect("an entry")).collect()
    }

    #[test]
    fn log_stores_consecutive_entries_of_one_term_as_one_run() {
        let log = log_with_terms(&[1, 1, 2, 2, 4]);
        assert_eq!((log.runs.len(), log.last_index(), log.last_term()), (3, 5, 4));
        assert_eq!(entry_terms(&log), [1, 1, 2, 2, 4]);
        assert_eq!((log.term_at(0), log.term_at(6)), (Some(0), None));
    }

    /// Figure 7 of the Raft paper: every follower log converges to the leader's.
    #[test]
    fn follower_replaces_conflicting_entries_and_appends_missing_ones() {
        let leader = log_with_terms(&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6]);
        let followers: [(&[Term], Index); 6] = [
            (&[1, 1, 1, 4, 4, 5, 5, 6, 6], 9),
            (&[1, 1, 1, 4], 4),
            (&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6], 10),
            (&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7], 10),
            (&[1, 1, 1, 4, 4, 4, 4], 5),
            (&[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], 3),
        ];
        for (entries, matching_index) in followers {
            let mut follower = log_with_terms(entries);
            assert_eq!(follower.last_matching_index(&leader), matching_index, "{entries:?}");
            assert_eq!(leader.last_matching_index(&follower), matching_index, "{entries:?}");
            follower.copy_entries_from(&leader, 10);
            assert_eq!(follower.last_matching_index(&leader), 10, "{entries:?}");
        }
        let mut longer = log_with_terms(&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7]);
        longer.copy_entries_from(&leader, 10);
        assert_eq!(longer.last_index(), 11, "an entry that does not conflict stays");
        let mut empty = Log::default();
        empty.copy_entries_from(&leader, 6);
        assert_eq!(entry_terms(&empty), [1, 1, 1, 4, 4, 5]);
    }

    #[test]
    fn truncate_removes_later_entries() {
        for last in 0..=5 {
            let mut cut = log_with_terms(&[1, 1, 2, 2, 4]);
            cut.truncate(last);
            assert_eq!(entry_terms(&cut), [1, 1, 2, 2, 4][..last as usize]);
        }
    }
}
