//! Remedies that widen a thin margin. No run diagnoses their causes, so no search proposes them.

use super::demand::round_up;
use super::target::Workload;
use super::{Edit, Effort, PeakDemand, Proposal, Remedy, RemedyKind, quote_path_segment};
use crate::studies::shared::margins::{Bound, Evidence, FittingNodes, Margin, main_container};
use reports::diagnosis::cause::RemedyId;
use scenarios::quantity::show_memory;
use sim_eks::Model;

/// The ratio of a new memory limit to the measured usage. This and the next ratios are assumptions.
const LIMIT_TO_USAGE: f64 = 1.25;
/// The same after an OOM kill, which does not show how much more the container needed.
const LIMIT_TO_KILLED_USAGE: f64 = 2.0;
/// The share of a node's allocatable memory that one container may be given, which leaves room for DaemonSets.
const NODE_SHARE_MAX: f64 = 0.9;
const MEMORY_STEP_MIB: u64 = 64;

pub(super) const WIDER_MEMORY_MARGIN: RemedyKind = RemedyKind {
    title: "raise the memory limit of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The pods can take more of their node's memory, and a memory leak still ends in an OOM kill",
    compute_edits: |_| Vec::new(),
};

pub(super) const HIGHER_REQUEST_ON_FULL_NODE: RemedyKind = RemedyKind {
    title: "raise the memory request to the usage of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Fewer pods fit on a node",
    compute_edits: |_| Vec::new(),
};

pub(super) const WIDER_STARTUP_MARGIN: RemedyKind = RemedyKind {
    title: "allow a longer start, with a startup probe, for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "It takes longer to restart a container that hangs during startup",
    compute_edits: |_| Vec::new(),
};

/// Returns one proposal for each kind of remedy that applies to some of `margins`.
pub(crate) fn proposals_for_margins(model: &Model, margins: &[&Margin]) -> Vec<Proposal> {
    let demand = PeakDemand::estimate(model);
    let remedy_for = |margin: &Margin| match margin.bound {
        Bound::SharedNode(_) => RemedyId::HigherRequestOnFullNode,
        Bound::Probe(_) => RemedyId::WiderStartupMargin,
        _ => RemedyId::WiderMemoryMargin,
    };
    let propose = |remedy: RemedyId| {
        let own = margins.iter().filter(|margin| remedy_for(margin) == remedy);
        Proposal::new(remedy, own.clone().next()?.cause(), own.filter_map(|it| edit(model, &demand, it)).collect())
    };
    let remedies = [RemedyId::WiderMemoryMargin, RemedyId::HigherRequestOnFullNode, RemedyId::WiderStartupMargin];
    remedies.into_iter().filter_map(propose).collect()
}

pub(crate) fn remedy_for_margin(model: &Model, margin: &Margin) -> Option<Remedy> {
    Some(proposals_for_margins(model, &[margin]).first()?.to_remedy())
}

fn edit(model: &Model, demand: &PeakDemand, margin: &Margin) -> Option<Edit> {
    let (keys, value) = match margin.bound {
        Bound::MemoryLimit => higher_limit(model, margin)?,
        Bound::SharedNode(pod_mib) => {
            let limit = model.deployments.get(margin.workload)?.control.memory.limit_mib.unwrap_or(u64::MAX);
            let request = show_memory(round_up(pod_mib as f64, MEMORY_STEP_MIB).min(limit));
            (vec![format!("memory={request}")], request)
        }
        Bound::Probe(_) => {
            let (keys, allowed_s) =
                super::containers::longer_start(main_container(model, margin.workload)?, margin.need)?;
            (keys, format!("up to {allowed_s}s"))
        }
        _ => return None,
    };
    let edit = match margin.workload < model.deployments.len() {
        true => Workload { model, demand, index: margin.workload }.edit(keys),
        false => {
            let main = quote_path_segment(&main_container(model, margin.workload)?.name);
            let qualify = |key: &String| {
                if key.starts_with("containers.") { key.clone() } else { format!("containers.{main}.{key}") }
            };
            super::containers::daemon_set_edit(model, margin.workload, keys.iter().map(qualify))
        }
    };
    Some(edit.with_display_value(value))
}

/// Returns the keys of a higher limit, and that limit. A request that equals the limit is raised with it, so that the
/// pod keeps its QoS class. Returns `None` if no node can hold a limit that is high enough.
fn higher_limit(model: &Model, margin: &Margin) -> Option<(Vec<String>, String)> {
    let containers = model.containers_of(margin.workload);
    let is_own = |name: &String| margin.container.as_ref().is_none_or(|own| own == name);
    let request = match containers.iter().find(|it| is_own(&it.name)) {
        Some(container) => container.memory_mib,
        None => Some(model.deployments.get(margin.workload)?.requests.memory_mib),
    };
    let others: u64 = containers.iter().filter(|it| !is_own(&it.name)).filter_map(|it| it.memory_mib).sum();
    let largest_node = FittingNodes::of(model).offerings(margin.workload).map(|it| it.allocatable.memory_mib).max();
    let room = largest_node.map_or(u64::MAX, |mib| ((mib as f64 * NODE_SHARE_MAX) as u64).saturating_sub(others));
    let ratio = if matches!(margin.evidence, Evidence::Killed { .. }) { LIMIT_TO_KILLED_USAGE } else { LIMIT_TO_USAGE };
    let limit = round_up(margin.need * ratio, MEMORY_STEP_MIB).min(room / MEMORY_STEP_MIB * MEMORY_STEP_MIB);
    if (Margin { ceiling: limit as f64, ..margin.clone() }).is_thin() {
        return None;
    }
    let prefix =
        margin.container.as_ref().map_or_else(String::new, |it| format!("containers.{}.", quote_path_segment(it)));
    let (limit, keeps_request) = (show_memory(limit), request != Some(margin.ceiling as u64));
    let mut keys = vec![format!("{prefix}memory_limit={limit}")];
    keys.extend((!keeps_request).then(|| format!("{prefix}memory={limit}")));
    let container = margin.container.as_ref().map_or_else(String::new, |name| format!("{name}: "));
    Some((keys, format!("{container}{limit}{}", if keeps_request { "" } else { ", with its request" })))
}
