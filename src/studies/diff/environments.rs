//! Judges a change in each environment that it touches. The worst verdict leads, and the tables have the rows of all.

use super::Diff;
use crate::studies::{StudyDefinition, StudyResult};
use crate::{PlannedRuns, RunOptions};
use reports::internal::answer::Label;
use serde_json::{Value, json};
use sim_eks::internal::{ListStyle, short_list};
use sim_kernel::internal::CompactSort;
use sim_study::{StudyError, VerdictStatus};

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

    fn answer(&self, study: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        let mut results = Vec::new();
        for (name, diff) in &self.diffs {
            results.push((name.as_str(), diff.answer(study)?));
        }
        if results.len() == 1 && self.untouched.is_empty() {
            return Ok(results.remove(0).1);
        }
        let order = [Some(VerdictStatus::Missed), Some(VerdictStatus::Open), None, Some(VerdictStatus::Met)];
        results.compact_sort_by_key(|(_, result)| order.iter().position(|it| *it == result.verdict).unwrap_or(1));
        Ok(combine(results, &self.untouched))
    }
}

fn combine(mut results: Vec<(&str, StudyResult)>, untouched: &[String]) -> StudyResult {
    let (mut summaries, mut conclusions) = (Vec::new(), Vec::new());
    for (name, result) in &mut results {
        let mut conclusion = String::new();
        result.edit_answer(|answer| conclusion = answer.screen.conclusion.join(". "));
        summaries.push(json!({ "name": name, "verdict": result.verdict, "conclusion": conclusion, "cost": result.named.get("cost") }));
        conclusions.push(format!("in {name}: {conclusion}"));
    }
    let is_only = results.len() == 1;
    for (name, result) in results.iter_mut().filter(|_| !is_only) {
        let rows = result.rows.iter_mut().chain(result.details.iter_mut().flat_map(|it| &mut it.rows));
        rows.for_each(|row| row.name = format!("{name}: {}", row.name));
    }
    let (_, mut first) = results.remove(0);
    let mut others = Vec::new();
    for (name, other) in &mut results {
        others.push(format!("{name} is {}", other.verdict.map_or("new".to_owned(), |it| it.word().to_uppercase())));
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
    others
        .extend((!untouched.is_empty()).then(|| format!("no change in {}", short_list(untouched, 4, ListStyle::And))));
    first.edit_answer(|answer| {
        answer.add(Label::Input.entry(format!("Other environments: {}", others.join("; "))));
        answer.extend(conclusions.iter().skip(1).map(|text| Label::Input.entry(text).only_in_account()));
    });
    first.named.insert("environments".to_owned(), summaries.into());
    first.named.insert("untouched_environments".to_owned(), json!(untouched));
    first
}
