//! What a run must reach: `"api.availability" = ">= 99.95%"`.

use super::fields::{Errors, Leaf};
use super::tree::{Item, Node};
use crate::problem::{did_you_mean, quoted, shortened};
use sim_eks::plan::{Bound, Client, Deployment, Objective, WorkloadClient};
use sim_eks::quantity::parse_duration;
use sim_eks::record::{
    AUTO_MODE_MEASURES, BALANCED_MEASURES, FARGATE_MEASURES, MEASURES, MEMORY_MEASURES, REPLICA_MEASURES,
    SERVICE_MEASURES, Unit, WORKLOAD_MEASURES, client_measures, is_about_dependencies, is_about_requests,
    replica_measures, service_metric, unit_of, workload_measures,
};

/// The end of an objective that applies only to a run that has its metric.
const IF_MEASURED: &str = "if measured";

/// Removes the objectives marked "if measured" that are about requests, CPU or memory use in a scenario without any, and unmarks the others.
pub(crate) fn settle_conditions(scenario: &mut Item) {
    let has_traffic = scenario.list("traffic").is_some_and(|traffic| !traffic.is_empty());
    let any_has = |key| scenario.list("deployments").unwrap_or_default().iter().any(|table| table.get(key).is_some());
    let (has_load, has_memory_use) = (any_has("load"), any_has("memory_used"));
    let is_measured = |metric: &str| match metric.split('.').next() {
        Some("cpu") => has_traffic || has_load,
        Some("memory") => has_memory_use,
        _ => has_traffic || !is_about_requests(metric),
    };
    let Node::Table(entries) = &mut scenario.node else { return };
    let table = entries.iter_mut().find(|entry| entry.key == "objectives");
    let Some(Node::Table(objectives)) = table.map(|entry| &mut entry.item.node) else { return };
    objectives.retain_mut(|objective| {
        let Node::Text(text) = &mut objective.item.node else { return true };
        let Some(bound) = text.trim_end().strip_suffix(IF_MEASURED) else { return true };
        *text = bound.trim_end().to_owned();
        is_measured(&objective.key)
    });
}

/// Reads the objectives; what is wrong is noted. Names of workloads and traffic are checked once these are known: [`check_workloads`].
pub(crate) fn resolve(
    leaves: &[Leaf],
    (clients, workloads): (&[Client], &[WorkloadClient]),
    errors: &mut Errors,
) -> Vec<Objective> {
    let of_clients = client_measures(clients, workloads);
    // The last ones are unknown without Fargate, EKS Auto Mode or the policy Balanced, and where pods use what they request.
    let further = FARGATE_MEASURES.iter().chain(&AUTO_MODE_MEASURES).chain(&MEMORY_MEASURES).chain(&BALANCED_MEASURES);
    let names: Vec<&str> = MEASURES.iter().chain(further).copied().chain(sim_eks::record::cpu_measures()).collect();
    let measures: Vec<&str> = names.into_iter().chain(of_clients.iter().map(String::as_str)).collect();
    let mut objectives: Vec<Objective> = Vec::with_capacity(leaves.len());
    for leaf in leaves {
        let is_known = if is_of_workload(&leaf.path)
            || service_metric(&leaf.path).is_some()
            || is_about_requests(&leaf.path)
            || is_about_dependencies(&leaf.path)
        {
            Ok(())
        } else {
            let of_workload = metrics_of_named_workload(&leaf.path);
            let near = did_you_mean(&leaf.path, of_workload.iter().map(String::as_str));
            let or_nearest = |problem| if near.is_empty() { problem } else { format!("unknown metric{near}") };
            check_measure(&leaf.path, &measures).map_err(or_nearest)
        };
        match is_known.and_then(|()| objective(&leaf.path, &leaf.text)) {
            Ok(objective) => objectives.push(objective),
            Err(problem) => errors.add(leaf.line, format!("objectives.{}", shortened(&leaf.path)), problem),
        }
    }
    objectives
}

/// Notes the objectives for workloads that there are not.
pub(crate) fn check_workloads(leaves: &[Leaf], deployments: &[Deployment], errors: &mut Errors) {
    let measures = [workload_measures(deployments), replica_measures(deployments)].concat();
    let measures: Vec<&str> = measures.iter().map(String::as_str).collect();
    for leaf in leaves.iter().filter(|leaf| is_of_workload(&leaf.path)) {
        if let Err(problem) = check_measure(&leaf.path, &measures) {
            errors.add(leaf.line, format!("objectives.{}", shortened(&leaf.path)), problem);
        }
    }
}

/// Whether a measure is one of a workload by its name, such as `workload.web.recovery`.
fn is_of_workload(measure: &str) -> bool {
    let of = |what: &&str| measure.strip_prefix("workload.").and_then(|rest| rest.strip_suffix(*what));
    WORKLOAD_MEASURES.iter().chain(&REPLICA_MEASURES).filter_map(of).any(|name| name.len() > 1 && name.ends_with('.'))
}

/// The metrics of the workload that a name such as `workload.web.recovry` is about.
fn metrics_of_named_workload(metric: &str) -> Vec<String> {
    let named = metric.strip_prefix("workload.").and_then(|rest| rest.split_once('.'));
    let Some((name, _)) = named.filter(|(name, _)| *name != "connections") else { return Vec::new() };
    let ends = WORKLOAD_MEASURES.iter().chain(&SERVICE_MEASURES).chain(&REPLICA_MEASURES);
    ends.map(|end| format!("workload.{name}.{end}")).collect()
}

/// Whether a run has such a measure.
fn check_measure(name: &str, measures: &[&str]) -> Result<(), String> {
    if measures.contains(&name) {
        return Ok(());
    }
    let near = did_you_mean(name, measures.iter().copied());
    let is_of_client = |measure: &&&str| measure.starts_with("client.") == name.starts_with("client.");
    let told: Vec<&str> = measures.iter().filter(is_of_client).copied().collect();
    let near = if near.is_empty() { format!("; expected one of {}", told.join(", ")) } else { near };
    Err(format!("unknown metric{near}"))
}

/// Reads what follows a measure's name: `<= 10m`, or `<= 10m in 95% of runs`.
fn objective(measure: &str, text: &str) -> Result<Objective, String> {
    let text = text.trim();
    let (compared, share_of_runs) = match text.split_once(" in ") {
        Some((compared, share)) => (compared, Some(share_of_runs(share)?)),
        // A quorum holds in every run, not on average.
        None => (text, text.contains(" of ").then_some(1.0)),
    };
    let (bound, threshold) = threshold(compared, unit_of(measure))?;
    Ok(Objective { measure: measure.to_owned(), bound, threshold, text: text.to_owned(), share_of_runs, variant: None })
}

/// Reads `95% of runs`.
fn share_of_runs(text: &str) -> Result<f64, String> {
    let percent = text.trim().strip_suffix("of runs").and_then(|share| share.trim().strip_suffix('%'));
    let share = percent.and_then(|percent| percent.trim().parse::<f64>().ok()).map(|percent| percent / 100.0);
    let wrong =
        || format!("expected a percentage of runs after \"in\", such as \"in 95% of runs\", found {}", quoted(text));
    share.filter(|share| *share > 0.0 && *share <= 1.0).ok_or_else(wrong)
}

/// Reads `>= 99.95%` or `>= 2 of 3` for a share, `<= 1s` for a time, `< 5` for a number.
fn threshold(text: &str, unit: Unit) -> Result<(Bound, f64), String> {
    let example = match unit {
        Unit::Share => "a percentage such as \">= 99.95%\"",
        Unit::Seconds => "a duration such as \"<= 500ms\" or \"<= 10m\"",
        Unit::Usd => "an amount such as \"<= 600 USD\"",
        Unit::Count | Unit::PerSecond => "a number such as \"< 5\"",
    };
    let wrong = || format!("expected a comparison with {example}, found {}", quoted(text));
    let trimmed = text.trim();
    let bounds = [(">=", Bound::AtLeast), ("<=", Bound::AtMost), (">", Bound::MoreThan), ("<", Bound::LessThan)];
    let (sign, bound) = bounds.into_iter().find(|(sign, _)| trimmed.starts_with(sign)).ok_or_else(wrong)?;
    let amount = trimmed[sign.len()..].trim();
    let plain = |text: &str| text.trim().parse::<f64>().ok().filter(|number| number.is_finite() && *number >= 0.0);
    let percent = || amount.strip_suffix('%').and_then(plain).map(|percent| percent / 100.0);
    let threshold = match unit {
        Unit::Share => percent().or_else(|| some_of(amount)).or_else(|| plain(amount).filter(|share| *share <= 1.0)),
        // Nothing is nothing in any unit.
        Unit::Seconds => plain(amount).filter(|seconds| *seconds == 0.0).or_else(|| seconds(amount)),
        Unit::Usd => plain(amount.trim_end_matches("USD")),
        Unit::Count | Unit::PerSecond => plain(amount),
    };
    let threshold = threshold.ok_or_else(wrong)?;
    if unit == Unit::Share && threshold > 1.0 {
        return Err(format!("expected a percentage from 0% to 100%, found {}", quoted(text)));
    }
    Ok((bound, threshold))
}

/// Reads `2 of 3`.
fn some_of(text: &str) -> Option<f64> {
    let (some, all) = text.split_once(" of ")?;
    let (some, all) = (some.trim().parse::<u32>().ok()?, all.trim().parse::<u32>().ok()?);
    (all > 0).then(|| f64::from(some) / f64::from(all))
}

fn seconds(text: &str) -> Option<f64> {
    parse_duration(text).ok().map(|duration| duration.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_measure_is_told_the_nearest_or_all() {
        let check_measure = |name: &str| super::check_measure(name, MEASURES);
        assert_eq!(check_measure("workload.recovery"), Ok(()));
        let told = |name: &str| check_measure(name).expect_err("no measure");
        assert_eq!(told("api.availabilty"), "unknown metric; did you mean api.availability");
        assert_eq!(told("API.outage.admn"), "unknown metric; did you mean api.outage.admin");
        assert!(told("cost").contains("expected one of api.availability, api.availability.kubelet, "));
    }

    #[test]
    fn measures_of_workloads_have_a_name_in_between() {
        assert!(is_of_workload("workload.web.recovery") && is_of_workload("workload.shop/web.v2.availability"));
        for other in ["workload.recovery", "workload..recovery", "workload.web.outage", "client.web.availability"] {
            assert!(!is_of_workload(other), "{other}");
        }
    }

    #[test]
    fn a_share_of_runs_may_have_to_keep_the_bound() {
        let read = |text: &str| objective("workload.recovery", text);
        let quick = read(" <= 10m in 95% of runs ").expect("an objective");
        assert_eq!((quick.threshold, quick.share_of_runs), (600.0, Some(0.95)));
        assert_eq!(quick.text, "<= 10m in 95% of runs");
        assert_eq!(read("<= 10m").map(|all| all.share_of_runs), Ok(None));
        for wrong in ["<= 10m in 95%", "<= 10m in 0% of runs", "<= 10m in 101% of runs", "<= 10m in most of runs"] {
            assert!(read(wrong).is_err_and(|told| told.contains("in 95% of runs")), "{wrong}");
        }
    }

    #[test]
    fn a_quorum_holds_in_every_run_unless_a_share_of_runs_is_given() {
        let read = |text| objective("workload.db.serving", text).map(|read| (read.threshold, read.share_of_runs));
        assert_eq!(read(">= 2 of 3"), Ok((2.0 / 3.0, Some(1.0))));
        assert_eq!(read(">= 3 of 5 in 90% of runs"), Ok((0.6, Some(0.9))));
        for wrong in [">= 4 of 3", ">= 0 of 0", ">= two of 3", ">= 2 of"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn thresholds_are_shares_durations_or_numbers_as_their_measures_are() {
        assert_eq!(threshold(">= 99.5%", Unit::Share), Ok((Bound::AtLeast, 0.995)));
        assert_eq!(threshold(">= 0.995", Unit::Share), Ok((Bound::AtLeast, 0.995)));
        assert_eq!(threshold("<=PT1M", Unit::Seconds), Ok((Bound::AtMost, 60.0)));
        assert_eq!(threshold("< 5", Unit::Count), Ok((Bound::LessThan, 5.0)));
        assert_eq!(threshold("<= 600 USD", Unit::Usd), Ok((Bound::AtMost, 600.0)));
        assert_eq!(threshold("> 0", Unit::Seconds), Ok((Bound::MoreThan, 0.0)));
        for wrong in ["", "99%", "= 5", ">= nan", "<= -1", "< five", "> 101%", ">=", "≥ 5"] {
            for unit in [Unit::Share, Unit::Seconds, Unit::Count] {
                assert!(threshold(wrong, unit).is_err(), "{wrong}");
            }
        }
        assert!(threshold(">= 99.9", Unit::Share).is_err_and(|told| told.contains("\">= 99.95%\"")));
        assert!(threshold("<= 500", Unit::Seconds).is_err_and(|told| told.contains("\"<= 500ms\"")));
        assert!(threshold("<= 5m", Unit::Count).is_err() && threshold("<= 5%", Unit::Count).is_err());
    }
}
