//! The cheapest spare capacity with which the cluster takes a step: nodes that wait for new pods, or pods that wait for
//! the requests.

use super::SteppedCluster;
use crate::runs::trial::Trial;
use crate::studies::headroom::Headroom;
use crate::studies::headroom::confirmation::TARGET_MARGIN;
use crate::studies::headroom::fix::Fix;
use crate::studies::shared::limits::limit::Kind;
use crate::studies::shared::request_targets::missed_target;
use crate::studies::shared::settings::{node_group_setting, workload_setting};
use scenarios::growth::{RequestLoad, WorkloadGrowth};
use sim_eks::objects::{Metric, MetricResource, MetricTarget};
use sim_eks::spec::Spec;
use sim_study::StudyError;

/// The ratios between the spare pods that are tried and those that today's largest step suggests.
const POD_RATIOS: [f64; 4] = [1.0, 1.1, 1.25, 1.5];
/// How busy fixed replicas may be after a step, if more are tried. The value is an assumption.
const FIXED_UTILIZATION: f64 = 0.7;

/// Changes with a name.
#[derive(Clone, Default)]
struct Change {
    brief: &'static str,
    /// Imperatives in lower case.
    texts: Vec<String>,
    sets: Vec<String>,
}

/// Returns the cheapest change that was seen to take the step `required`, together with the `growth_fix` that it needs.
pub(super) fn cheapest(
    study: &Headroom<'_>,
    today: &SteppedCluster<'_>,
    growth_fix: Option<&Fix>,
    range: [f64; 2],
) -> Result<Option<Fix>, StudyError> {
    if let Some(fix) = cheapest_after(study, today, growth_fix, range)? {
        return Ok(Some(fix));
    }
    // A workload that bears a slow growth may still be too busy for the burst after a step.
    let Some(mut replicas) = more_fixed_replicas(today, growth_fix, range[1]) else { return Ok(None) };
    if let Some(fix) = growth_fix {
        replicas.text = format!("{}, and {}", fix.text, replicas.text);
        replicas.brief = if fix.brief.contains("replicas") {
            fix.brief.clone()
        } else {
            format!("{}, and {}", fix.brief, replicas.brief)
        };
        replicas.sets.splice(..0, fix.sets.iter().cloned());
    }
    cheapest_after(study, today, Some(&replicas), range)
}

/// Returns more replicas for the busiest workload without an HPA, unless `growth_fix` already sets them.
fn more_fixed_replicas(today: &SteppedCluster<'_>, growth_fix: Option<&Fix>, factor: f64) -> Option<Fix> {
    let (model, growing) = (&today.cluster.model, &today.cluster.growing);
    let loads = RequestLoad::of_workloads(model);
    let busy_pods = |index: usize| loads[index].fully_used_pods(model, index) * factor;
    let utilization = |index: usize| busy_pods(index) / f64::from(model.deployments[index].replicas.max(1));
    let fixed = (0..loads.len()).filter(|index| growing.could_add_replicas(*index));
    let busiest = fixed.max_by(|a, b| utilization(*a).total_cmp(&utilization(*b)))?;
    let (key, replicas) =
        (workload_setting(model, busiest, "replicas="), (busy_pods(busiest) / FIXED_UTILIZATION).ceil());
    let is_set = growth_fix.is_some_and(|fix| fix.sets.iter().any(|set| set.starts_with(&key)));
    (utilization(busiest) > FIXED_UTILIZATION && !is_set).then(|| Fix {
        text: format!("run {replicas} replicas of {}", model.workload_full_name(busiest)),
        brief: "more replicas".to_owned(),
        sets: vec![format!("{key}{replicas}")],
        growth: factor,
        added_usd_a_month: None,
    })
}

/// Tests spare pods and nodes on top of `growth_fix`.
fn cheapest_after(
    study: &Headroom<'_>,
    today: &SteppedCluster<'_>,
    growth_fix: Option<&Fix>,
    [largest, required]: [f64; 2],
) -> Result<Option<Fix>, StudyError> {
    let base = growth_fix.map_or(&[][..], |fix| &fix.sets);
    let load = |change: &Change| SteppedCluster::load(study, &[base, &change.sets].concat(), today.runner);
    let Some(holding) = load(&Change::default()) else { return Ok(None) };
    let cost = |trial: &Trial| reports::Cell::measured(&trial.findings, "cost.month.total").value;
    let usd_today = cost(&today.run(today.model_with_step(1.0), 1)?);
    let test = |change: Change| -> Result<Option<Fix>, StudyError> {
        let Some(changed) = load(&change) else { return Ok(None) };
        let trial = changed.run(changed.model_with_step(required * TARGET_MARGIN), 1)?;
        let texts = Vec::from_iter(growth_fix.map(|fix| fix.text.clone()).into_iter().chain(change.texts));
        let briefs = growth_fix.map(|fix| fix.brief.as_str()).into_iter().chain([change.brief]);
        let works = missed_target(&trial).is_none() && changed.confirms(required)?;
        Ok(works.then(|| Fix {
            text: texts.join(", and "),
            brief: Vec::from_iter(briefs.filter(|it| !it.is_empty())).join(", and "),
            sets: [base, &change.sets].concat(),
            growth: required,
            added_usd_a_month: cost(&trial).zip(usd_today).map(|(new, old)| (new - old).round().max(0.0)),
        }))
    };
    if growth_fix.is_some()
        && let Some(fix) = test(Change::default())?
    {
        return Ok(Some(fix));
    }
    let (mut fixes, mut tried) = (Vec::new(), Vec::new());
    for ratio in POD_RATIOS {
        let pods = required / largest * ratio;
        // With a lower target, the HPA also asks for more pods after the step, and those must fit.
        let fits = |change: &Change| load(change).is_some_and(|it| holds_pods(&it, required));
        let lower = spare_pods(&holding, pods, true).filter(fits);
        let Some(change) = lower.or_else(|| spare_pods(&holding, pods, false)).filter(|it| it.sets != tried) else {
            continue;
        };
        tried.clone_from(&change.sets);
        if let Some(fix) = test(change)? {
            fixes.push(fix);
            break;
        }
    }
    if let Some(change) = spare_nodes(&holding, required) {
        fixes.extend(test(change)?);
    }
    let usd = |fix: &Fix| fix.added_usd_a_month.unwrap_or(f64::INFINITY);
    Ok(fixes.into_iter().min_by(|a, b| usd(a).total_cmp(&usd(b))))
}

fn holds_pods(changed: &SteppedCluster<'_>, factor: f64) -> bool {
    let usage = changed.cluster.usage_at(factor * super::confirmation::CHANCE_MARGIN);
    usage.iter().all(|it| !it.is_exceeded || !it.kind.holds_back_pods())
}

/// Makes the HPAs keep enough pods to bear `ratio` times the step that they bear today: with a lower CPU target, or a
/// higher minimum. Each workload is then as busy as the busiest, at most.
fn spare_pods(today: &SteppedCluster<'_>, ratio: f64, lowers_target: bool) -> Option<Change> {
    let (model, growing) = (&today.cluster.model, &today.cluster.growing);
    let (settled, loads, hpas) =
        (growing.settled_replicas(model), RequestLoad::of_workloads(model), model.pod_autoscalers());
    let (_, busiest) = today.cluster.busiest_with(&settled, 1.0)?;
    let mut change = Change {
        brief: if lowers_target { "a lower HPA target" } else { "a higher HPA minimum" },
        ..Change::default()
    };
    for workload in today.cluster.autoscaled_servers() {
        let WorkloadGrowth::Autoscaled { wanted, bounds: [_, max] } = growing.kinds()[workload] else { continue };
        let pods = (loads[workload].fully_used_pods(model, workload) / busiest * ratio).ceil().min(max.into());
        if pods <= settled[workload].into() {
            continue;
        }
        let name = model.workload_full_name(workload);
        let (text, setting) = match hpas[workload].as_ref()?.metrics[..] {
            _ if !lowers_target => (format!("raise minReplicas of {name} to {pods}"), format!("hpa_min={pods}")),
            [
                Metric::Resource {
                    resource: MetricResource::Cpu,
                    container: None,
                    target: MetricTarget::Utilization(old),
                },
            ] => {
                let percent = Some((old * wanted / pods).ceil()).filter(|new| *new < old)?;
                let text = format!("lower the CPU target of {name} to {percent} %");
                (text, format!("hpa_target={percent}%"))
            }
            _ => return None,
        };
        change.texts.push(text);
        change.sets.push(workload_setting(model, workload, &setting));
    }
    (!change.sets.is_empty()).then_some(change)
}

/// Keeps the nodes that the pods need after the step, in the groups of the Cluster Autoscaler.
fn spare_nodes(today: &SteppedCluster<'_>, factor: f64) -> Option<Change> {
    let (model, mut change) = (&today.cluster.model, Change { brief: "spare nodes", ..Change::default() });
    for usage in today.cluster.usage_at(factor) {
        let Kind::NodeGroup(first) = usage.kind else { continue };
        for (index, max) in today.cluster.data_plane.pool_of(first) {
            let group = &model.cluster.node_groups[index];
            let nodes = ((usage.needed / usage.capacity.max(1.0) * f64::from(max)).ceil() as u32).min(max);
            if Spec::of(model).is_scaled_by_cluster_autoscaler(group) && nodes > group.desired {
                change.texts.push(format!("raise the minimum of {} to {nodes} nodes", group.name));
                change.sets.extend(["min", "desired"].map(|key| node_group_setting(group, key, &nodes.to_string())));
            }
        }
    }
    (!change.sets.is_empty()).then_some(change)
}
