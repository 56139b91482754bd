//! Formats a metric's value as a clause: `recovery takes 5m44s`, `no request fails`.

use super::{format_estimate, metric_display_name};
use crate::results::numbers::{show, without_interval};
use sim_eks::measures;
use sim_study::{Better, Estimate, Unit};

/// The clause templates, as (metric name, regular clause, clause for the metric's best possible value). `{}` is a
/// placeholder for the value. `*` is a placeholder for the name of a client, workload or other object. No clause starts
/// with an object's name, so every clause can be capitalized.
const CLAUSE_TEMPLATES: &[(&str, &str, &str)] = &[
    ("workload.recovery", "restoring all replicas takes {}", "no replica is lost"),
    ("workload.*.recovery", "recovery of * takes {}", "no * replica is lost"),
    ("workload.growth", "scaling out takes {}", ""),
    ("workload.availability", "replica availability is {}", "all replicas stay available"),
    ("workload.*.availability", "replica availability of * is {}", "all * replicas stay available"),
    ("workload.downtime", "the longest service outage lasts {}", "no service goes down"),
    ("workload.replicated_downtime", "a replicated service is down for {}", "no replicated service goes down"),
    ("workload.*.downtime", "service * is down for {}", "service * stays up"),
    ("workload.degraded", "a service lacks a replica for {}", "no service loses a replica"),
    ("workload.*.degraded", "service * lacks a replica for {}", "service * keeps all its replicas"),
    ("workload.*.replicas.peak", "service * reaches a replica count of {}", ""),
    ("workload.down", "{} services go down", "no service goes down"),
    ("service.recovery", "restoring all replicas takes {}", "no replica is lost"),
    ("service.downtime", "the longest service outage lasts {}", "no service goes down"),
    ("service.public_downtime", "the longest outage of a public service lasts {}", "no public service goes down"),
    ("service.*.downtime", "service * is down for {}", "service * stays up"),
    ("service.time_lost", "a service loses {} of requests", "no service loses a request"),
    ("service.public_time_lost", "a public service loses {} of requests", "no public service loses a request"),
    ("service.*.time_lost", "service * loses {} of requests", "service * loses no request"),
    ("service.over_limit", "{} services exceed their limit", "every service stays within its limit"),
    ("deployments.deadlocked", "{} rollouts are deadlocked", "no rollout is deadlocked"),
    ("node_groups.failed_updates", "{} node group updates fail", "no node group update fails"),
    (sim_eks::record::DRAIN_BLOCKERS, "drains are blocked by {} workloads", "no drain is blocked"),
    ("pods.stranded", "{} pods stay Pending indefinitely", "no pod is stranded"),
    ("dns.overloads", "cluster DNS is overloaded {} times", "cluster DNS is not overloaded"),
    ("jobs.failed", "{} Jobs fail", "no Job fails"),
    ("jobs.completion_time", "the slowest Job takes {}", ""),
    ("pods.lost_work", "{} bare pods lose their work", "no bare pod loses its work"),
    ("daemon_sets.blocked_pods", "{} DaemonSet pods cannot start", "every DaemonSet pod starts"),
    ("operations.refused", "{} operations are refused", "no operation is refused"),
    ("api.locked_out", "{} clients are locked out", "no client is locked out"),
    ("dependency.downtime", "a dependency is down for {}", "no dependency goes down"),
    ("dependency.*.downtime", "the * dependency is down for {}", "the * dependency stays up"),
    ("traffic.availability", "{} of requests succeed", "every request succeeds"),
    ("traffic.availability.before", "{} of requests succeed before the incident", ""),
    ("traffic.availability.during", "{} of requests succeed during the event", ""),
    ("traffic.availability.after", "{} of requests succeed afterward", "every request succeeds afterward"),
    ("traffic.latency.p99.before", "p99 latency before the incident is {}", ""),
    ("traffic.failed", "{} requests fail", "no request fails"),
    ("traffic.error_burst", "requests fail for {}", "no request fails"),
    ("api.availability", "{} of API requests succeed", "no API request fails"),
    ("api.availability.*", "{} of * API requests succeed", "no * API request fails"),
    ("client.*.availability", "{} of API requests from * succeed", "no API request from * fails"),
    ("api.outage.*", "the API is unavailable to * clients for {}", "no * client loses API access"),
    ("client.*.outage", "the API is unavailable to * for {}", "the API stays available to *"),
    ("client.*.latency.p99", "p99 API latency for * is {}", ""),
    ("api.latency.p99.kubelet.struck_zone", "p99 API latency in the affected zone is {}", ""),
    ("api.latency.p99.kubelet.other_zones", "p99 API latency in the other zones is {}", ""),
    ("api.latency.p99.*", "p99 API latency for * clients is {}", ""),
    ("api.rejected", "{} API requests are rejected with 429", "no API request is rejected"),
    ("etcd.election", "the etcd cluster has no leader for {}", "the etcd cluster keeps its leader"),
    ("etcd.writes_lost", "{} uncommitted etcd writes are lost", "no etcd write is lost"),
    ("etcd.database_gb", "the etcd database reaches {} GB", ""),
    ("etcd.alarm", "the etcd database refuses writes for {}", "the etcd database stays within its quota"),
    ("controllers.failover", "the controller manager has no leader for {}", "the controller manager keeps its leader"),
    ("control_plane.update", "the control plane update takes {}", ""),
    ("node_groups.update", "the node group update takes {}", ""),
    ("deployments.rollout", "the rollout takes {}", ""),
    ("nodes.not_ready", "{} nodes become NotReady", "no node becomes NotReady"),
    ("nodes.not_ready_falsely", "{} healthy nodes become NotReady", "no healthy node becomes NotReady"),
    ("nodes.peak", "the cluster peaks at {} nodes", ""),
    ("nodes.end", "the cluster ends with {} nodes", ""),
    ("nodes.drained", "{} nodes are drained", ""),
    ("nodes.moved", "{} instances are launched to rebalance zones", ""),
    (
        "nodes.versions_behind",
        "the oldest kubelet is {} minor versions behind",
        "no kubelet is behind the control plane",
    ),
    ("nodes.limited.capacity", "node groups lack EC2 capacity for {}", ""),
    ("autoscaler.idle.max", "the node autoscaler is unavailable for {}", ""),
    ("autoscaler.latency.max", "the longest wait for the autoscaler is {}", ""),
    ("evictions.refused", "PodDisruptionBudgets refuse {} evictions", ""),
    ("pods.evicted", "{} pods are evicted by taints", "no pod is evicted by a taint"),
    ("pods.killed", "{} serving pods are terminated without a drain", "no serving pod is terminated without a drain"),
    ("pods.pending.end", "{} pods are still Pending at the end", "no pod stays Pending"),
    ("pods.over_quota", "{} pods are refused by a ResourceQuota", "no pod is refused by a ResourceQuota"),
    ("pods.without_capacity", "{} pods are left without node capacity", "the nodes hold all pods"),
    ("pods.restarts.max", "a pod has {} restarts", "no pod restarts"),
    ("pods.without_address", "{} pods wait for an IP address", "no pod waits for an IP address"),
    ("subnet.free.min", "the fullest subnet is down to {} free IPs", ""),
    ("pods.image_backoff", "{} pods are in ImagePullBackOff", "no pod is in ImagePullBackOff"),
    ("pods.image.p99", "the slowest image pulls take {}", ""),
    ("pods.ready.p99_without_room", "unschedulable pods wait {} to become Ready", ""),
    ("registry.throttled", "{} image pulls are throttled", "no image pull is throttled"),
    ("memory.evicted", "{} pods are evicted for memory pressure", "no pod is evicted for memory pressure"),
    ("disk.evicted", "{} pods are evicted for disk space", "no pod is evicted for disk space"),
    ("memory.killed", "{} containers are OOMKilled", "no container is OOMKilled"),
    ("dns.names.failed", "{} DNS lookups fail", "no DNS lookup fails"),
    ("ci.jobs.failed", "{} CI jobs fail", "no CI job fails"),
    ("exec.failed", "{} kubectl exec commands fail", "no kubectl exec command fails"),
    ("exec.broken", "{} kubectl exec streams are broken", "no kubectl exec stream is broken"),
    ("cost.total", "the run costs {}", ""),
    ("cost.month.total", "the cluster costs {} a month", ""),
    ("cost.month.cross_zone", "cross-zone traffic costs {} a month", ""),
];

/// The replacements that make a clause singular when its value is 1. For example, `1 pods are` becomes `1 pod is`.
const SINGULAR_REPLACEMENTS: [(&str, &str); 8] = [
    ("s exceed their ", " exceeds its "),
    ("s are ", " is "),
    ("s become ", " becomes "),
    ("s wait ", " waits "),
    ("s go ", " goes "),
    ("s fail ", " fails "),
    ("s behind ", " behind "),
    ("s  ", " "),
];

/// Formats a metric as a clause with its mean but no confidence interval, for the short summary.
pub(crate) fn clause_with_mean(estimate: &Estimate) -> String {
    best_value_clause(estimate).unwrap_or_else(|| {
        let is_fraction = estimate.unit == Unit::Count
            && estimate.mean.is_some_and(|average| average < 10.0 && average.fract() != 0.0);
        clause_with_value(estimate, &format_mean(estimate)) + if is_fraction { " on average" } else { "" }
    })
}

/// Formats a metric as a clause with its mean and confidence interval.
pub(crate) fn clause_with_interval(estimate: &Estimate) -> String {
    best_value_clause(estimate).unwrap_or_else(|| clause_with_value(estimate, &format_mean_and_interval(estimate)))
}

/// Formats a metric as a clause, with the already formatted `value` as its value.
pub(crate) fn clause_with_value(estimate: &Estimate, value: &str) -> String {
    if estimate.mean == Some(sim_study::NOT_SERVED_S) {
        return format!(
            "too few requests are served for any {}",
            metric_display_name(&estimate.name).replacen(", ", " of ", 1)
        );
    }
    let Some((clause, _)) = clause_templates(&estimate.name) else {
        let label = metric_display_name(&estimate.name);
        // A heading can end in a qualifier after a comma, as in `request latency p99, web`. Put the qualifier in
        // parentheses so that the heading fits into a sentence.
        let label = label.split_once(", ").map_or(label.clone(), |(quantity, owner)| format!("{quantity} ({owner})"));
        return match label.split_once(' ') {
            _ if estimate.unit != Unit::Count => format!("the {label} is {value}"),
            Some((statistic @ ("peak" | "final" | "minimum" | "maximum" | "mean"), things)) => {
                format!("the {statistic} number of {things} is {value}")
            }
            _ => format!("the number of {label} is {value}"),
        };
    };
    let Some((before, after)) = clause.split_once("{}") else { return clause };
    // The trailing spaces let the last pattern in `SINGULAR_REPLACEMENTS` match a plural at the end of the clause.
    let (mut after, is_one) = (format!("{after}  "), value.rsplit(' ').next() == Some("1"));
    if let Some((plural, singular)) = SINGULAR_REPLACEMENTS.iter().find(|(plural, _)| is_one && after.contains(plural))
    {
        after = after.replacen(plural, singular, 1);
    }
    format!("{before}{value}{}", after.trim_end())
}

/// Formats the mean: `5m44s`. If the measured period had not ended when a run ended, the mean is shown as a lower
/// bound.
pub(crate) fn format_mean(estimate: &Estimate) -> String {
    format_mean_as_lower_bound(estimate).unwrap_or_else(|| without_interval(&format_estimate(estimate)).to_owned())
}

/// Formats the mean and its confidence interval: `5m44s ±12s`.
pub(crate) fn format_mean_and_interval(estimate: &Estimate) -> String {
    format_mean_as_lower_bound(estimate).unwrap_or_else(|| format_estimate(estimate))
}

fn format_mean_as_lower_bound(estimate: &Estimate) -> Option<String> {
    let value = show(estimate.unit, estimate.mean.filter(|_| estimate.unfinished > 0)?);
    Some(match estimate.unfinished >= estimate.n {
        true => format!("more than {value} (not over when the run ends)"),
        false => format!("more than {value}"),
    })
}

/// Returns whether the metric has its best possible value in every run.
pub(crate) fn has_best_possible_value(estimate: &Estimate) -> bool {
    let best = if estimate.better == Better::Up && estimate.unit == Unit::Share { 1.0 } else { 0.0 };
    estimate.mean == Some(best) && estimate.unfinished == 0
}

pub(crate) fn best_value_clause(estimate: &Estimate) -> Option<String> {
    clause_templates(&estimate.name)
        .map(|(_, best)| best)
        .filter(|best| !best.is_empty() && has_best_possible_value(estimate))
}

/// Returns a metric's two templates from `CLAUSE_TEMPLATES`: the regular clause, and the clause for the best possible
/// value. The `*` in each is replaced by the object's name.
fn clause_templates(metric: &str) -> Option<(String, String)> {
    // Look up the metric's declaration first. Pattern matching alone could mistake `workload.web.replicas.peak` for a
    // metric of a workload named `web.replicas`.
    let declared = measures::find(metric)?.name;
    let find = |(pattern, clause, best): &(&str, &str, &str)| {
        let object = match pattern.split_once('*') {
            _ if *pattern == metric => "",
            Some((before, after)) if declared == *pattern || declared == metric => {
                metric.strip_prefix(before)?.strip_suffix(after)?
            }
            _ => return None,
        };
        let object = object.replace("{}", "{ }");
        Some((clause.replace('*', &object), best.replace('*', &object)))
    };
    CLAUSE_TEMPLATES.iter().find_map(find)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn estimate(name: &str, mean: f64) -> Estimate {
        let declared = measures::find(name).expect("a metric");
        let (name, definition, mean) = (name.to_owned(), String::new(), Some(mean));
        let (unit, better) = (declared.unit, declared.better);
        Estimate { name, unit, better, definition, n: 8, mean, half_width: None, range: None, unfinished: 0 }
    }

    #[test]
    fn every_clause_template_matches_a_declared_metric() {
        for (pattern, clause, _) in CLAUSE_TEMPLATES {
            let name = pattern.replace('*', "admin");
            assert_eq!(clause_templates(&name).map(|found| found.0), Some(clause.replace('*', "admin")), "{pattern}");
        }
    }

    #[test]
    fn clause_wording_matches_zero_singular_and_plural_values() {
        for (name, mean, clause) in [
            ("pods.pending.end", 0.0, "no pod stays Pending"),
            ("pods.pending.end", 1.0, "1 pod is still Pending at the end"),
            ("pods.pending.end", 0.4, "0.4 pods are still Pending at the end on average"),
            ("traffic.failed", 1.0, "1 request fails"),
            ("nodes.peak", 1.0, "the cluster peaks at 1 node"),
            ("client.ci.outage", 150.0, "the API is unavailable to ci for 2m30s"),
            ("traffic.web.latency.p99", 0.25, "the request latency p99 (web) is 250 ms"),
        ] {
            assert_eq!(clause_with_mean(&estimate(name, mean)), clause);
        }
        let unfinished = Estimate { unfinished: 8, ..estimate("workload.recovery", 3000.0) };
        assert_eq!(
            clause_with_mean(&unfinished),
            "restoring all replicas takes more than 50m (not over when the run ends)"
        );
    }
}
