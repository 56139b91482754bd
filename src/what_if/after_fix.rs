//! The choice of architecture once the application is fixed. No architecture cures a single replica, and none has a price
//! for pods without requests. So the comparison is repeated with the safe fixes of those in every row.

use super::Comparison;
use crate::studies::{Observer, Remedy, Source, assumed_requests, remedies_for_application};
use crate::{Report, RunOptions, SimulationError};
use reports::answer::Entry;
use reports::answer::alternatives::{RESIZED, UNCHANGED};
use reports::results::short_answer::Topic;
use reports::{Cell, Detail, StudyResult, VerdictStatus};
use serde_json::{Value, json};
use sim_study::StudyError;

/// The comparison that may have to be repeated.
pub(super) struct AfterFix<'a> {
    pub source: Source<'a>,
    pub scenario: &'a str,
    pub tried: &'a [String],
    /// Whether an architecture could not be compared because too many pods lack requests.
    pub lacks_requests: bool,
}

impl AfterFix<'_> {
    /// Adds the fix that must come first and the choice after it, unless `result` has a choice among all architectures.
    pub fn add_to(
        &self,
        result: &mut StudyResult,
        report: &Report,
        options: &RunOptions<'_>,
    ) -> Result<(), StudyError> {
        let has_choice = result.named["closest"]["misses"] == false;
        if has_choice && !self.lacks_requests {
            // The headline then leads with a defect or a doubt that no architecture avoids.
            if result.named["recommended"].is_null() {
                let text = format!("once that is settled, {} is the best choice", subject(result));
                result.edit_answer(|answer| answer.add(Entry::context(Topic::Fix, text)));
            }
            return Ok(());
        }
        let fixes = self.fixes(report, !has_choice);
        let sets = Vec::from_iter(fixes.iter().flat_map(|fix| fix.sets.clone()));
        let repeated = if fixes.is_empty() { None } else { self.repeat_with(&sets, options)? };
        let do_all_miss = result.rows.iter().all(|row| row.outcome == Some(VerdictStatus::Missed));
        let (first, then, fields) = match repeated {
            Some(after) => {
                let names = Vec::from_iter(fixes.iter().map(|fix| fix.name.as_str()));
                let first = format!("before you choose, {}", names.join(". Also "));
                let (columns, rows) = (after.columns.clone(), after.rows.clone());
                result.details.insert(0, Detail { heading: "after that fix".to_owned(), columns, rows });
                (first, format!("After that, {}", describe_choice(&after)), to_json(&after, &names, sets))
            }
            None if do_all_miss && result.rows.len() > 1 => {
                let first = "before you choose, fix what today's cluster misses, because no architecture avoids it";
                (
                    first.to_owned(),
                    format!("Apart from that, {}", describe_closest(result)),
                    to_json(result, &[], Vec::new()),
                )
            }
            None => return Ok(()),
        };
        let entry = Entry::also(format!("{first}. {then}")).under(Topic::Fix);
        result.edit_answer(|answer| answer.add(entry));
        result.named.insert("after_fix".to_owned(), fields);
        Ok(())
    }

    /// Returns the fixes that the input accepts together.
    fn fixes(&self, report: &Report, is_for_misses: bool) -> Vec<Remedy> {
        let today = reports::diagnosis::scope::base_scenario(report.model());
        let mut all = Vec::from_iter(self.lacks_requests.then(|| assumed_requests(&today)).flatten());
        if is_for_misses {
            all.extend(remedies_for_application(&today, &report.findings, &report.diagnoses_of_objectives()));
        }
        let mut sets = Vec::new();
        all.retain(|fix| {
            let changed = [&sets[..], &fix.sets].concat();
            let is_accepted = self.source.model_variation(self.scenario, &changed).is_ok();
            if is_accepted {
                sets = changed;
            }
            is_accepted
        });
        all
    }

    fn repeat_with(&self, sets: &[String], options: &RunOptions<'_>) -> Result<Option<StudyResult>, StudyError> {
        let all = [self.source.sets, sets].concat();
        let source = Source { sets: &all, ..self.source };
        match Comparison::new(source, self.scenario, self.tried, &[], options, Observer::NONE) {
            Ok(comparison) => Ok(Some(comparison.run(false, options, Observer::NONE)?).filter(|it| it.rows.len() > 1)),
            Err(SimulationError::Study(error)) => Err(error),
            Err(_) => Ok(None),
        }
    }
}

/// Returns the closest row with its price, as the subject of a sentence.
fn subject(result: &StudyResult) -> String {
    let closest = &result.named["closest"];
    let name = match closest["name"].as_str() {
        None | Some(UNCHANGED) => "today's cluster",
        Some(RESIZED) => "today's architecture at its cheapest size",
        Some(name) => name,
    };
    format!("{name}, at {} a month,", Cell::usd(closest["usd_a_month"].as_f64().unwrap_or(0.0)).text)
}

fn describe_closest(result: &StudyResult) -> String {
    format!("{} is the cheapest choice that misses nothing else", subject(result))
}

fn describe_choice(after: &StudyResult) -> String {
    if !after.named["recommended"].is_null() {
        return format!("{} is the best choice that meets every objective", subject(after));
    }
    let closest = after.rows.iter().find(|row| after.named["closest"]["name"] == row.name);
    let why = closest.and_then(|row| row.why.as_ref()).map(|why| format!(" ({why})")).unwrap_or_default();
    match closest.and_then(|row| row.outcome) {
        Some(VerdictStatus::Missed) => {
            format!("every row still misses{why}. Apart from that, {}", describe_closest(after))
        }
        _ => format!("{} looks best, but is not shown to pass{why}", subject(after)),
    }
}

/// `set` has the fix and then the settings of the row, so that `run` can repeat it.
fn to_json(after: &StudyResult, fixes: &[&str], mut sets: Vec<String>) -> Value {
    let closest = &after.named["closest"];
    let rows = after.named.get("architectures").and_then(Value::as_array).into_iter().flatten();
    let own = rows.filter(|row| row["name"] == closest["name"]).filter_map(|row| row["set"].as_array()).flatten();
    sets.extend(own.filter_map(Value::as_str).map(str::to_owned));
    let passes = !after.named["recommended"].is_null();
    json!({ "fixes": fixes, "name": closest["name"], "usd_a_month": closest["usd_a_month"], "passes": passes, "set": sets })
}
