//! Finds the changes that cause an effect by trying subsets of them: delta debugging (Zeller, "Yesterday, my program worked.
//! Today, it does not. Why?", 1999). One cause among n changes takes about 2 log2(n) trials.

use sim_kernel::CompactSort;
use sim_study::StudyError;

/// The maximum number of independent causes to search for.
const CAUSES_MAX: usize = 3;

/// A set of changes that together produce the effect, as indices into the list of all changes.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ResponsibleChanges {
    pub changes: Vec<usize>,
    /// Whether all of `changes` are needed for the effect. If false, the search ran out of budget, and some of the
    /// changes may be irrelevant.
    pub is_minimal: bool,
}

/// A test of whether the effect appears when a subset of the changes is applied to the old cluster. It returns `None`
/// if the budget is exhausted.
pub(super) type SubsetTest<'p> = dyn FnMut(&[usize]) -> Result<Option<bool>, StudyError> + 'p;

/// Finds the subsets of the changes that cause an effect. Applying all `count` changes must produce the effect. Each
/// returned subset produces the effect on its own.
pub(super) fn find_sufficient_causes(
    count: usize,
    has_effect: &mut SubsetTest<'_>,
) -> Result<Vec<ResponsibleChanges>, StudyError> {
    let (mut causes, mut rest) = (Vec::new(), (0..count).collect::<Vec<usize>>());
    while !rest.is_empty() && causes.len() < CAUSES_MAX && (causes.is_empty() || has_effect(&rest)? == Some(true)) {
        let cause = minimize_cause(&[], &rest, has_effect)?;
        rest.retain(|change| !cause.changes.contains(change));
        causes.push(cause);
    }
    Ok(causes)
}

/// Returns the changes among `candidates` that must be added to `applied` to produce the effect. The effect must appear
/// when all candidates are added, and must not appear with `applied` alone.
fn minimize_cause(
    applied: &[usize],
    candidates: &[usize],
    has_effect: &mut SubsetTest<'_>,
) -> Result<ResponsibleChanges, StudyError> {
    let all = |is_minimal| ResponsibleChanges { changes: candidates.to_vec(), is_minimal };
    if candidates.len() <= 1 {
        return Ok(all(true));
    }
    let (first, second) = candidates.split_at(candidates.len() / 2);
    for half in [first, second] {
        match has_effect(&union(applied, half))? {
            Some(true) => return minimize_cause(applied, half, has_effect),
            Some(false) => {}
            None => return Ok(all(false)),
        }
    }
    let of_first = minimize_cause(&union(applied, second), first, has_effect)?;
    let applied = union(applied, &of_first.changes);
    // The first half may have shown no effect alone only because some of its changes are invalid without the second
    // half. If `of_first` does not contain those changes, it may produce the effect by itself, so test that.
    if has_effect(&applied)? == Some(true) {
        return Ok(of_first);
    }
    let of_second = minimize_cause(&applied, second, has_effect)?;
    let is_minimal = of_first.is_minimal && of_second.is_minimal;
    Ok(ResponsibleChanges { changes: union(&of_first.changes, &of_second.changes), is_minimal })
}

fn union(some: &[usize], others: &[usize]) -> Vec<usize> {
    let mut all = [some, others].concat();
    all.compact_sort();
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs the search on `count` changes, with an effect that appears if all changes of any one set in `culprits` are
    /// applied. Returns the causes found and the number of subsets tested.
    fn search_with_known_causes(
        count: usize,
        culprits: &[&[usize]],
        budget: usize,
    ) -> (Vec<(Vec<usize>, bool)>, usize) {
        let mut trials = 0;
        let mut has_effect = |applied: &[usize]| {
            trials += 1;
            Ok((trials <= budget).then(|| culprits.iter().any(|all| all.iter().all(|it| applied.contains(it)))))
        };
        let found = find_sufficient_causes(count, &mut has_effect).unwrap();
        (found.into_iter().map(|cause| (cause.changes, cause.is_minimal)).collect(), trials)
    }

    #[test]
    fn single_change_needs_no_trial() {
        assert_eq!(search_with_known_causes(1, &[&[0]], 0), (vec![(vec![0], true)], 0));
    }

    #[test]
    fn one_cause_among_a_thousand_takes_few_trials() {
        for culprit in [0, 499, 500, 999] {
            let (found, trials) = search_with_known_causes(1000, &[&[culprit]], 100);
            assert!(found == [(vec![culprit], true)] && trials <= 21, "{found:?} in {trials} trials");
        }
    }

    #[test]
    fn search_distinguishes_combinations_from_independent_causes() {
        assert_eq!(search_with_known_causes(9, &[&[1, 7]], 100).0, [(vec![1, 7], true)]);
        assert_eq!(search_with_known_causes(9, &[&[1], &[7]], 100).0, [(vec![1], true), (vec![7], true)]);
        assert_eq!(search_with_known_causes(9, &[&[2], &[5, 6]], 100).0, [(vec![2], true), (vec![5, 6], true)]);
    }

    #[test]
    fn exhausted_budget_returns_a_group_that_contains_the_cause() {
        assert_eq!(search_with_known_causes(8, &[&[5]], 2).0, [(vec![4, 5, 6, 7], false)]);
    }
}
