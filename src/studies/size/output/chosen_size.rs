//! The size that the search has chosen: its name, whether it may be recommended, its headline and its JSON.

use super::ChosenSizeSummary;
use crate::runs::trial::Trial;
use crate::studies::shared::missing_requests::MissingRequests;
use crate::studies::size::config_edits::ConfigEdits;
use crate::studies::size::pricing::surplus_credit_cost;
use crate::studies::size::rejection_reason::format_name_list;
use crate::studies::size::request_range::SizeRange;
use crate::studies::size::run_analysis;
use crate::studies::size::running_nodes::RunningNodes;
use crate::studies::size::search::{CandidateState, Question, SearchState};
use reports::diagnosis::judge::added_defect;
use serde_json::{Value, json};
use sim_eks::quantity::counted;
use sim_study::VerdictStatus;

/// The size that the search has chosen, with the data needed to describe it.
pub(super) struct ChosenSize<'c> {
    pub searcher: &'c SearchState<'c>,
    pub state_index: usize,
    pub state: &'c CandidateState<'c>,
    pub trial: &'c Trial,
    pub running_nodes: Option<RunningNodes<'c>>,
    /// The edits that change the cluster to this size. Each desired size includes the nodes that an autoscaler added
    /// before the fault.
    pub changes: ConfigEdits,
}

impl<'c> ChosenSize<'c> {
    pub(super) fn new(searcher: &'c SearchState<'c>, at: usize, trial: &'c Trial) -> Self {
        let (entry, running) = (&searcher.candidate_states[at], RunningNodes::of(trial));
        let changes = match searcher.search.node_group_definitions.as_ref().zip(running.as_ref()) {
            Some((definitions, running)) => {
                definitions.edits_for(&entry.candidate.resize, |group| running.count_in_groups(&[group]))
            }
            None => entry.candidate.changes.clone(),
        };
        ChosenSize { searcher, state_index: at, state: entry, trial, running_nodes: running, changes }
    }

    /// Returns the number of nodes of a group before the fault.
    pub(super) fn running_nodes_in_group(&self, group: usize) -> u32 {
        self.running_nodes.as_ref().map_or(0, |running| running.count_in_groups(&[group]))
    }

    /// Returns the number of nodes that the Cluster Autoscaler has added to the resized groups before the fault.
    fn nodes_added_by_autoscaler(&self) -> u32 {
        let sizes = self.state.candidate.resize.groups.iter();
        sizes.map(|size| self.running_nodes_in_group(size.group_index).saturating_sub(size.nodes)).sum()
    }

    /// Returns whether the size may be recommended: nothing is broken with it, and it adds no doubt to those of today.
    pub(super) fn is_safe(&self) -> bool {
        let is_broken = self.state.judged.as_ref().is_some_and(|it| it.verdict() == Some(VerdictStatus::Missed));
        let today = self.searcher.search.current_model.as_ref();
        !(is_broken && self.searcher.are_objectives_met())
            && self.searcher.miss_of_survivors.is_none()
            && self.searcher.search.doubt_about_shrinking(&self.state.candidate.model).is_none()
            && today.is_none_or(|today| added_defect(today, &self.state.candidate.model).is_none())
    }

    pub(super) fn summary(&self) -> ChosenSizeSummary {
        let candidate = self.state.candidate;
        let nodes_before = self.running_nodes.as_ref().map_or(candidate.nodes, RunningNodes::count_before_fault);
        let name = match Some(nodes_before).filter(|nodes| *nodes != candidate.nodes) {
            Some(nodes) if candidate.nodes == 0 => {
                format!("{} from {}", counted(nodes as usize, "node"), candidate.name)
            }
            Some(nodes) => format!("{} in all, with {}", counted(nodes as usize, "node"), candidate.name),
            None => candidate.name.clone(),
        };
        let name = match self.nodes_added_by_autoscaler() {
            0 => name,
            added => format!("{name} and {added} more that the Cluster Autoscaler adds"),
        };
        ChosenSizeSummary { name, nodes_before, monthly_cost_usd: self.state.monthly_cost_usd }
    }

    pub(super) fn headline(&self, request_range: Option<&SizeRange>) -> String {
        let (search, summary) = (self.searcher.search, self.summary());
        let lacks_requests = search.missing_requests.as_ref().is_some_and(MissingRequests::makes_sizing_unreliable);
        let credits = if surplus_credit_cost(&self.trial.findings) > 0.0 { " with surplus CPU credits" } else { "" };
        let size = format!("{}, at {} a month{credits}", summary.name, summary.cost_text());
        let unsure = "too many pods lack resource requests to size this cluster";
        let has_inconclusive =
            self.searcher.candidate_states.iter().any(|state| state.outcome() == Some(VerdictStatus::Open));
        let none = if has_inconclusive { "No size is shown to meet" } else { "No size meets" };
        let unschedulable: Vec<&str> = run_analysis::unschedulable_before_fault(self.trial).into_keys().collect();
        match (self.searcher.are_objectives_met(), request_range.and_then(SizeRange::describe)) {
            _ if !search.confined_workloads.is_empty() => format!(
                "No size holds {} when a zone is lost, because no node in a second zone can run them (results for {size})",
                format_name_list(&search.confined_workloads)
            ),
            (false, _) if !unschedulable.is_empty() => format!(
                "No size that was tried can schedule {}, so the capacity is unknown (results for {size})",
                format_name_list(&unschedulable)
            ),
            (true, Some(range)) if request_range.is_some_and(|it| it.starts_below(&summary)) => {
                format!("Keep {size}, until the pods are measured: they need {range}")
            }
            (true, Some(range)) => format!("The pods need {range}"),
            (false, Some(range)) => {
                format!("{none} every objective, and the pods need {range}")
            }
            (true, None) if lacks_requests => format!("Every objective is met with {size}, but {unsure}"),
            (false, None) if lacks_requests => {
                format!("{none} every objective, and {unsure} (results for {size})")
            }
            (true, None) if search.question != Question::Objectives && !search.completeness.is_complete() => {
                format!("When a zone is lost, the pods that were simulated fit on {size}")
            }
            (true, None) if search.question != Question::Objectives && !search.has_smaller_candidates => {
                format!(
                    "When a zone is lost, the pods fit on {size}, if each workload without a replica count has one pod"
                )
            }
            (true, None) if search.question != Question::Objectives => {
                let outages = if self.outages().is_some() { ", but services can still go down" } else { "" };
                let when = match search.needs_spare_nodes {
                    true => "when a zone is lost",
                    false => "within 10m of a zone's loss, if nodes can be launched,",
                };
                format!("The cheapest size that holds the pods {when} is {size}{outages}")
            }
            (true, None) => self.headline_for_met_objectives(&size),
            (false, None) => format!("{none} every objective, although there is enough capacity with {size}"),
        }
    }

    /// Returns a headline that says that the size meets every objective, and names the services that still go down.
    fn headline_for_met_objectives(&self, size: &str) -> String {
        let claim = match self.searcher.candidate_states.len() {
            1 if self.trial.model.cluster.node_groups.is_empty() => {
                format!("The cluster has no nodes to size, and every objective is met with {size}")
            }
            1 => format!("Every objective is met with {size}"),
            _ if !self.searcher.search.has_smaller_candidates => {
                format!("Without shrinking the cluster, the cheapest size that meets every objective is {size}")
            }
            _ => format!("The cheapest size that meets every objective is {size}"),
        };
        let without_pods = run_analysis::services_down(self.trial, true);
        match (&without_pods[..], &run_analysis::services_down_with_pods(self.trial)[..]) {
            ([], []) => claim,
            ([service], []) => format!("{claim}, but the fault can take {} down completely", service.name),
            ([], [service]) => format!("{claim}, but the fault can take {} down", service.name),
            (some, others) => {
                format!("{claim}, but the fault can take {} replicated services down", some.len() + others.len())
            }
        }
    }

    pub(super) fn json(&self) -> Value {
        let (candidate, running) = (self.state.candidate, self.running_nodes.as_ref());
        let names = |replicated| {
            run_analysis::services_down(self.trial, replicated).into_iter().map(|it| it.name).collect::<Vec<_>>()
        };
        let resized: Vec<usize> = candidate.resize.groups.iter().map(|size| size.group_index).collect();
        json!({
            "nodes": candidate.nodes + self.nodes_added_by_autoscaler(),
            "instance_type": candidate.instance_type,
            "usd_a_month": self.summary().cost_in_whole_cents(),
            "set": self.changes.sets,
            "changes": self.changes.display_lines,
            "nodes_before": running.map(RunningNodes::count_before_fault),
            "nodes_peak": running.map(|running| running.peak_count),
            "groups": running.map(|running| running.json(&resized)),
            "fullest": running.and_then(RunningNodes::most_utilized_resource).map(|(resource, _)| resource.key()),
            "replicated_down": names(true),
            "single_replica_down": names(false),
        })
    }
}
