//! The rule of `ekssim size`: its search, with an audit of each smaller size.

use crate::studies::{Audit, ChosenSize, DecidingWeakness, Sizing, SizingError, SizingOptions, Source};
use crate::{RunOptions, SimulationError};
use sim_study::StudyError;

/// Returns the study of `ekssim size`, with its scenario. Without one, the nodes must hold the pods when a zone is lost.
///
/// # Errors
/// If the input is invalid, or the options do not apply to the cluster.
pub fn sizing<'a>(
    source: Source<'a>,
    scenario: Option<&'a str>,
    options: &SizingOptions,
) -> Result<(&'a str, Sizing<'a>), SimulationError> {
    let scenario = match scenario {
        Some(scenario) => scenario,
        None => Sizing::capacity_scenario(source)?,
    };
    match Sizing::new(source, scenario, options) {
        Ok(sizing) => Ok((scenario, sizing.with_audit(deciding_weaknesses))),
        Err(SizingError::Input(errors)) => Err(errors.into()),
        Err(other) => Err(SimulationError::Question(other.to_string())),
    }
}

/// Returns whether the user's files have the cluster and its workloads, so that no scenario adds either.
pub(super) fn is_own(source: Source<'_>) -> bool {
    source.extras.imported.is_some() && !source.lacks_cluster() && !source.lacks_workloads()
}

/// Returns the scenario and the settings with which the cluster with `sets` is sized. The user's own cluster gets the same
/// size in every scenario. One that needs the scenario's cluster or pods is sized for the scenario's objectives.
pub(super) fn rule<'s>(source: Source<'_>, scenario: &'s str, sets: &[String]) -> (&'s str, Vec<String>) {
    let is_own = is_own(source);
    let all = source.sets.iter().chain(sets).filter(|set| !(is_own && Source::is_of_scenario(set))).cloned();
    (if is_own { Sizing::WITH_LAUNCHES } else { scenario }, all.collect())
}

/// Names the [`rule`], as a clause.
pub(super) fn describe_rule(source: Source<'_>) -> &'static str {
    match is_own(source) {
        true => {
            "each architecture was given the cheapest size at which, if a zone is lost at the peak, every pod has a node \
            again within 10m (as in ekssim size --allow-launches)"
        }
        false => "each architecture has the cheapest size that meets the objectives of the scenario",
    }
}

/// Returns the size of the cluster with `sets`, or why it has none.
pub(super) fn chosen_size(
    source: Source<'_>,
    scenario: &str,
    sets: &[String],
    options: &RunOptions<'_>,
) -> Result<Result<ChosenSize, String>, StudyError> {
    let (scenario, all) = rule(source, scenario, sets);
    Ok(match sizing(Source { sets: &all, ..source }, Some(scenario), &SizingOptions::default()) {
        Ok((_, sizing)) => sizing.chosen_size(options)?.ok_or_else(|| "no size is shown to meet the rule".to_owned()),
        Err(error) => Err(format!("ekssim size fails ({})", error.to_string().lines().next().unwrap_or_default())),
    })
}

/// Audits a cluster with further settings. Returns each deciding weakness.
/// Any verdict but MET adds a last entry. Settings that only the scenario of `size` accepts are left out.
fn deciding_weaknesses(
    source: Source<'_>,
    sets: &[String],
    options: &RunOptions<'_>,
) -> Result<Vec<DecidingWeakness>, StudyError> {
    let doubt = |name: &str, title: String| DecidingWeakness { name: name.to_owned(), title, downtime_s: 0.0 };
    let own = source.sets.iter().filter(|set| !Source::is_of_scenario(set));
    let all: Vec<String> = own.chain(sets.iter().filter(|set| *set != scenarios::measured::AT_PEAK)).cloned().collect();
    let audit = match Audit::new(Source { sets: &all, ..source }, &|_| String::new()) {
        Ok(audit) => audit.for_verdict_only(),
        // A size that cannot be audited must not pass as one without a new weakness.
        Err(errors) => {
            return Ok(Vec::from_iter((!sets.is_empty()).then(|| doubt("unknown", errors.to_string()))));
        }
    };
    let report = audit.run(options)?;
    let has_passed = report.result.verdict == Some(sim_study::VerdictStatus::Met);
    let doubt = (!has_passed).then(|| doubt("undecided", "its audit is OPEN".to_owned()));
    Ok(report
        .weaknesses
        .into_iter()
        .filter(|it| it.decides)
        .map(|it| DecidingWeakness { name: it.name, title: it.title, downtime_s: it.downtime_s })
        .chain(doubt)
        .collect())
}
