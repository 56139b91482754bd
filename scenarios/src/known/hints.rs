//! What people mean by a name that does not exist. A similar spelling is not enough: `az-outage` is no `sts-outage`.

use super::library::library;
use crate::text::problem::{did_you_mean, nearest};

/// Words, and the metric that they stand for. The first match applies.
const METRICS: [(&[&str], &str); 9] = [
    (&["p50", "median"], "traffic.latency.p50"),
    (&["p95", "p90"], "traffic.latency.p95"),
    (&["p99", "latency", "response"], "traffic.latency.p99"),
    (&["availability", "uptime", "success", "served", "sla", "error"], "traffic.availability"),
    (&["errors", "failed", "failures", "5xx"], "traffic.failed"),
    (&["downtime", "down", "outage"], "service.downtime"),
    (&["lost"], "service.time_lost"),
    (&["recovery", "rto", "mttr"], "workload.recovery"),
    (&["cost", "price", "usd", "budget"], "cost.month.total"),
];

/// Words, and the path of `--set` that they stand for.
const SETTINGS: [(&[&str], &str); 8] = [
    (&["replicas"], "deployments.NAME.replicas"),
    (&["cpu"], "deployments.NAME.cpu"),
    (&["memory"], "deployments.NAME.memory"),
    (&["service_time"], "deployments.NAME.service_time"),
    (&["rate", "rps"], "traffic.NAME.rate"),
    (&["instance_type", "instance-type", "type"], "cluster.node_groups.NAME.instance_type"),
    (&["p99", "latency"], "normal_operation.p99"),
    (&["azs", "zone"], "zones"),
];

/// The words that mean the same in the name of a scenario.
const SYNONYMS: [&[&str]; 7] = [
    &["zone", "zones", "zonal", "az", "azs", "availability"],
    &["outage", "failure", "fail", "fails", "loss", "lost", "down", "crash"],
    &["rollout", "deploy", "deployment", "release"],
    &["steady", "normal", "baseline", "healthy"],
    &["scale", "scaling", "autoscaling", "spike"],
    &["reclaim", "interruption"],
    &["database", "db", "rds"],
];

fn words(name: &str) -> Vec<String> {
    name.split(|it: char| !it.is_alphanumeric()).filter(|it| !it.is_empty()).map(str::to_lowercase).collect()
}

/// Returns the end of the error about an unknown metric, such as `; did you mean traffic.latency.p99`.
pub fn metric_hint(name: &str, known: &[&str]) -> String {
    let words = words(name);
    let family = name.split_once('.').map(|(family, _)| format!("{family}."));
    let relatives = known.iter().copied().filter(|it| family.as_ref().is_some_and(|family| it.starts_with(family)));
    let relative = relatives.clone().find(|it| words.iter().all(|word| it.contains(word)));
    let meant =
        METRICS.iter().find(|(terms, _)| words.iter().any(|word| terms.contains(&word.as_str()))).map(|it| it.1);
    let spelled = nearest(name, known.iter().copied());
    let hint = match family {
        // The name of a family says whose requests are meant.
        Some(family) if relatives.count() > 0 => spelled.or(meant.filter(|it| it.starts_with(&family))).or(relative),
        Some(_) => nearest(name, METRICS.iter().map(|it| it.1).chain(known.iter().copied())).or(meant),
        None if words.len() > 1 => spelled.or(meant),
        None => meant.or(spelled),
    };
    match hint.filter(|hint| *hint != name) {
        Some(hint) => format!("; did you mean {hint}"),
        None => "; `ekssim reference metrics` lists them".to_owned(),
    }
}

/// Returns the path of `--set` that a single word stands for.
pub(crate) fn setting_meant_by(word: &str) -> Option<&'static str> {
    SETTINGS.iter().find(|(terms, _)| terms.contains(&word)).map(|it| it.1)
}

/// Like [`did_you_mean`], for the scenarios of the library and `others`. The shortest name with all the words wins.
pub fn scenario_hint(name: &str, others: &[&'static str]) -> String {
    let names = ["zone-outage"].into_iter().chain(others.iter().copied()).chain(library().iter().map(|it| it.name));
    let are_alike = |a: &str, b: &str| a == b || SYNONYMS.iter().any(|group| group.contains(&a) && group.contains(&b));
    let asked = words(name);
    let has_all = |known: &&str| asked.iter().all(|word| words(known).iter().any(|other| are_alike(word, other)));
    match names.clone().filter(has_all).min_by_key(|known| words(known).len()) {
        Some(meant) if !asked.is_empty() => format!("; did you mean {meant}"),
        _ => did_you_mean(name, names),
    }
}
