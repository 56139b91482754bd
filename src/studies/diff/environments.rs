//! Judges a change in each environment that it touches. The worst verdict leads, and the tables have the rows of all.

use super::Diff;
use crate::RunOptions;
use crate::runs::PlannedRuns;
use crate::studies::shared::environments::{summarize_in_first, verdict_rank};
use crate::studies::shared::observer::Observer;
use crate::studies::{StudyDefinition, StudyResult};
use serde_json::{Value, json};
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::CompactSort;
use sim_study::StudyError;

/// The fields of `result.json` that are summed over the environments, and those whose lists are joined.
const COUNT_FIELDS: [&str; 5] = ["regressions", "trade_offs", "improvements", "inconclusive", "runs"];
const LIST_FIELDS: [&str; 9] = [
    "regression_names",
    "changes",
    "undone_edits",
    "not_simulated",
    "broken_references",
    "deletions",
    "stopped",
    "started",
    "new_warnings",
];

/// The diffs of the environments that a change touches.
pub struct EnvironmentDiffs<'s> {
    diffs: Vec<(String, Diff<'s>)>,
    untouched: Vec<String>,
}

impl<'s> EnvironmentDiffs<'s> {
    /// Takes at least one diff, each with the name of its environment, and the names of the other environments.
    pub fn new(diffs: Vec<(String, Diff<'s>)>, untouched: Vec<String>) -> Self {
        EnvironmentDiffs { diffs, untouched }
    }
}

impl StudyDefinition for EnvironmentDiffs<'_> {
    fn work(&self, study: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::concat(self.diffs.iter().map(|(_, diff)| diff.work(study)))
    }

    fn answer(&self, study: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError> {
        let mut results = Vec::new();
        for (name, diff) in &self.diffs {
            results.push((name.as_str(), diff.answer(study, observer)?));
        }
        if results.len() == 1 && self.untouched.is_empty() {
            return Ok(results.remove(0).1);
        }
        results.compact_sort_by_key(|(_, result)| verdict_rank(result));
        Ok(combine(results, &self.untouched))
    }
}

fn combine(mut results: Vec<(&str, StudyResult)>, untouched: &[String]) -> StudyResult {
    let remark = (!untouched.is_empty()).then(|| format!("no change in {}", short_list(untouched, 4, ListStyle::And)));
    summarize_in_first(&mut Vec::from_iter(results.iter_mut().map(|(name, result)| (*name, result))), remark);
    let is_only = results.len() == 1;
    for (name, result) in results.iter_mut().filter(|_| !is_only) {
        let rows = result.rows.iter_mut().chain(result.details.iter_mut().flat_map(|it| &mut it.rows));
        rows.for_each(|row| row.name = format!("{name}: {}", row.name));
    }
    let (_, mut first) = results.remove(0);
    for (_, other) in &mut results {
        first.rows.append(&mut other.rows);
        first.details.iter_mut().zip(&mut other.details).for_each(|(all, own)| all.rows.append(&mut own.rows));
        for (key, value) in &other.named {
            match (first.named.get_mut(key), value) {
                (Some(sum), _) if COUNT_FIELDS.contains(&&**key) => {
                    *sum = json!(sum.as_u64().unwrap_or(0) + value.as_u64().unwrap_or(0))
                }
                (Some(Value::Array(all)), Value::Array(own)) if LIST_FIELDS.contains(&&**key) => {
                    all.extend(Vec::from_iter(own.iter().filter(|it| !all.contains(it)).cloned()));
                }
                _ => {}
            }
        }
    }
    first.named.insert("untouched_environments".to_owned(), json!(untouched));
    first
}
