//! The statements below the headline: why a size is chosen or none is, what still goes down, which input to verify, and
//! what to change.

use super::chosen_size::ChosenSize;
use super::format_usd;
use super::table::current_cost;
use crate::runs::trial::{Trial, replications_that_miss};
use crate::studies::shared::missing_requests::MissingRequests;
use crate::studies::shared::pod_limit::lacks_addresses;
use crate::studies::size::capacity_check::CapacityCheck;
use crate::studies::size::failing_runs::FailingRuns;
use crate::studies::size::rejection_reason::{Rejection, format_name_list};
use crate::studies::size::request_range::SizeRange;
use crate::studies::size::run_analysis::{self, MissedObjective};
use crate::studies::size::running_nodes::RunningNodes;
use crate::studies::size::search::{
    CandidateState, ComparisonResults, Question, SearchState, SizeCandidate, SizeSearch,
};
use crate::studies::size::size_sequence::has_zone_failure;
use reports::answer::Entry;
use reports::results::short_answer::Topic;
use reports::results::study_result::label::Label;
use reports::{Column, RunWarning};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::quantity::counted;
use sim_study::{Unit, VerdictStatus};

/// The maximum number of inconclusive candidates that are listed.
const MAX_LISTED: usize = 5;
/// The command that is suggested for service outages. It includes a downtime objective, because `ekssim advise` would
/// otherwise have no reason to keep a service up.
const ADVISE_COMMAND_FOR_OUTAGES: &str = "`ekssim advise` with --objective 'workload.replicated_downtime<=1m'";

/// The next step for weaknesses that no size removes.
const AUDIT: &str = "Run `ekssim audit` for the causes and fixes";

impl ChosenSize<'_> {
    pub(super) fn entries(&self, comparisons: &ComparisonResults<'_>) -> Vec<Entry> {
        let mut entries = Vec::from_iter(
            self.describe_current(comparisons)
                .map(|text| Entry::also(format!("Today the cluster has {text}")).under(Topic::Today)),
        );
        if comparisons.request_range.is_some() {
            let text = format!("{}. The table is for {}", SizeRange::assumption(), self.summary().name);
            entries.push(Label::Caveat.entry(text));
        }
        entries.extend(self.frequent_failures_caveat());
        let search = self.searcher.search;
        let is_decisive = search.missing_requests.as_ref().is_some_and(MissingRequests::makes_sizing_unreliable);
        entries.extend(missing_requests_warning(search).filter(|_| is_decisive));
        entries.extend(assumed_replicas_warning(search));
        entries.extend(hpa_cap_warning(search));
        entries.extend(self.explain_size_independent_misses());
        entries.extend(self.explain_next_smaller_size());
        entries.extend(self.outages());
        entries.extend(
            self.running_nodes
                .iter()
                .flat_map(|running| {
                    [(running.peak_count > 0).then(|| Label::Nodes.entry(running.describe())), self.headroom(running)]
                })
                .flatten(),
        );
        entries.extend(missing_requests_warning(search).filter(|_| !is_decisive));
        match &self.changes.display_lines[..] {
            _ if search.shrinks(self.state.candidate) && !self.searcher.are_objectives_met() => {
                entries.push(no_change("because a cluster that misses an objective should not shrink"))
            }
            _ if !self.is_safe() => entries.push(no_change("until that problem is solved")),
            [] if !search.completeness.is_complete() => {
                entries.push(no_change("because a smaller size can be judged only with all workloads, read in full"))
            }
            [] => entries.push(
                Label::Change
                    .entry(if is_decisive {
                        "do not shrink the cluster, which may even need more nodes"
                    } else {
                        "keep the size that the cluster has"
                    })
                    .in_full("none, the cluster already has this size"),
            ),
            lines => {
                entries.extend(lines.iter().map(|line| Label::Change.entry(line).only_in_account()));
                // The screen has all edits or none: without its new minimum, an autoscaler would shrink a group again.
                entries.push(Label::Change.entry(format!("change {}", lines.join("; "))).only_on_screen());
            }
        }
        for zone in comparisons.rows_by_zone.iter().filter(|zone| {
            self.searcher.are_objectives_met() && self.is_safe() && zone.outcome == Some(VerdictStatus::Missed)
        }) {
            let why = zone.why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            let text = format!("this size misses an objective if the fault is in {}{why}", zone.name);
            entries.push(Label::Caveat.entry(text).stating(zone.outcome));
        }
        entries
    }

    /// Says so if the size is not shown to work in 9 runs of 10. The search accepts such a size only if no larger size
    /// that it tried does better.
    fn frequent_failures_caveat(&self) -> Option<Entry> {
        let failing = FailingRuns::of(self.trial, self.searcher.size_independent_metrics(self.state_index))?;
        let family = self.searcher.family_of(self.state_index);
        let heading = Column::of_measure(failing.metric()).heading;
        let reason = match family.is_some_and(|it| it.often_missed_metrics.iter().any(|it| it == failing.metric())) {
            true => {
                format!("larger sizes often miss the target for the {heading} too, so it is judged only on its mean")
            }
            false if failing.are_frequent() => format!("no larger size that was tried does better on the {heading}"),
            false => return None,
        };
        // The warning that a target is met only on average already counts the runs, if it is about this target.
        let warnings = RunWarning::of_model(&self.trial.model, &self.trial.findings, &self.trial.records);
        let has_other_misses = self.trial.model.objectives.iter().any(|it| {
            it.measure != failing.metric()
                && replications_that_miss(it, &self.trial.findings).into_iter().next().is_some()
        });
        let is_counted = !has_other_misses && warnings.iter().any(reports::diagnosis::run_warnings::is_met_on_average);
        Some(Label::Caveat.entry(if is_counted { reason } else { format!("{}, and {reason}", failing.describe()) }))
    }

    /// Returns the largest candidate with the same instance type and settings as the chosen one, and its results. The
    /// search runs that candidate only to check whether more nodes fix a problem. Returns `None` if it was not run.
    fn largest_size(&self) -> Option<(&SizeCandidate, &Trial)> {
        let (at, trial) = self.searcher.families.get(&self.state.candidate.family_id)?.largest.as_ref()?;
        Some((self.searcher.candidate_states[*at].candidate, trial))
    }

    /// Describes the objectives that are missed for reasons other than size.
    fn explain_size_independent_misses(&self) -> Vec<Entry> {
        let mut misses: Vec<MissedObjective<'_>> = Vec::new();
        // The services over their limits have one line of their own.
        for miss in run_analysis::missed_objectives(self.trial).filter(|it| it.describe_exceeded_limits().is_none()) {
            if misses.iter().all(|known| known.objective != miss.objective) {
                misses.push(miss);
            }
        }
        let next_step = match run_analysis::is_slowed_by_its_size(self.trial) {
            true => "Try fewer, larger nodes with --types, or run `ekssim advise` to find another fix",
            false => "Run `ekssim advise` to find a fix",
        };
        let largest = self.largest_size().filter(|(largest, _)| largest.name != self.state.candidate.name);
        let largest = largest.map(|(it, _)| format!(" ({} also misses)", it.name)).unwrap_or_default();
        let mut problems: Vec<String> = misses.iter().map(|miss| self.describe_miss(miss)).collect();
        if let Some(first) = problems.first_mut() {
            *first += &format!(". More nodes do not help{largest}. {next_step}");
        }
        problems.into_iter().map(|text| Label::Why.entry(text)).collect()
    }

    fn describe_miss(&self, miss: &MissedObjective<'_>) -> String {
        let cause = miss.size_independent_cause().map(|cause| format!(", because {cause}")).unwrap_or_default();
        format!("{}{cause}", miss.describe())
    }

    /// Explains why the next smaller size is not enough.
    fn explain_next_smaller_size(&self) -> Option<Entry> {
        let chosen = self.state.candidate;
        let before = self.searcher.candidate_states[..self.state_index].iter();
        let smaller = before
            .filter(|entry| entry.candidate.family_id == chosen.family_id && entry.candidate.nodes <= chosen.nodes)
            .filter(|entry| entry.outcome() != Some(VerdictStatus::Open));
        // If several candidates have the same node count, this picks the first. That candidate has neither raised
        // NodePool limits nor a capacity buffer.
        let nearest = smaller.min_by_key(|entry| chosen.nodes - entry.candidate.nodes);
        let label = if self.searcher.are_objectives_met() { Label::Why } else { Label::LimitingFactor };
        match nearest {
            Some(entry) => explain_rejection(entry, label),
            None if chosen.nodes > 1 && self.searcher.search.has_explicit_node_counts => {
                Some(Label::Caveat.entry("a smaller size may be enough. Widen --nodes to test it"))
            }
            None => None,
        }
    }

    /// Gives the nodes and the price of the cluster as it is, unless it has this size.
    fn describe_current(&self, comparisons: &ComparisonResults<'_>) -> Option<String> {
        let trial = comparisons.current_cluster.as_ref().filter(|_| !self.changes.display_lines.is_empty())?;
        let nodes = counted(RunningNodes::of(trial)?.count_before_fault() as usize, "node");
        Some(format!("{nodes}, at {} a month", format_usd(current_cost(self.searcher, comparisons))))
    }

    /// Describes the nodes' utilization, and whether the other zones can absorb a zone failure without new nodes.
    fn headroom(&self, running: &RunningNodes<'_>) -> Option<Entry> {
        let (_, mut text) = running.most_utilized_resource()?;
        let chosen = self.state.candidate;
        let zone_loss_shortage = |candidate: &SizeCandidate| {
            let check = CapacityCheck::of(&candidate.model);
            let groups = candidate.model.cluster.node_groups.iter().enumerate();
            let counts: Vec<u32> =
                groups.map(|(index, group)| group.desired.max(self.running_nodes_in_group(index))).collect();
            check.shortage_after_zone_loss(&check.distribute_nodes_over_zones(&counts))
        };
        let has_pools = chosen.model.cluster.node_groups.iter().any(|group| group.pool.is_some());
        if has_pools {
            text.push_str(&match chosen.model.capacity_buffers.len() {
                0 => ". The NodePools have no capacity buffer".to_owned(),
                buffers => format!(", including {}", counted(buffers, "capacity buffer")),
            });
        }
        if running.only_zone().is_some() {
            return Some(Label::Headroom.entry(text));
        }
        if has_zone_failure(&chosen.model) && zone_loss_shortage(chosen).is_some() {
            text.push_str(". After a zone outage, some pods must wait for new nodes");
            let mut larger = self.searcher.candidate_states[self.state_index..]
                .iter()
                .filter(|entry| entry.candidate.family_id == chosen.family_id);
            if let Some(entry) = larger.find(|entry| zone_loss_shortage(entry.candidate).is_none()) {
                let (name, price) = (&entry.candidate.name, format_usd(entry.monthly_cost_usd));
                text.push_str(&format!(". They would fit on {name}, at {price} a month"));
            }
        } else if has_zone_failure(&chosen.model) && !has_pools {
            text.push_str(". The other zones have enough free capacity for the pods of a failed zone");
        }
        Some(Label::Headroom.entry(text))
    }

    /// Names the services that go down although the size is sufficient, and leaves their causes to `ekssim audit`.
    pub(super) fn outages(&self) -> Option<Entry> {
        let (trial, search) = (self.trial, self.searcher.search);
        let only_zone = self.running_nodes.as_ref().and_then(RunningNodes::only_zone);
        if let Some(zone) = only_zone.filter(|_| has_zone_failure(&trial.model)) {
            let text = format!("all nodes run in {zone}, so an outage of that zone takes every service down. {AUDIT}");
            return Some(Label::ServicesDown.entry(text));
        }
        let replicated = run_analysis::services_down(trial, true);
        let over_limit = trial.outcomes.over_limit().map(|service| service.name.clone());
        let with_pods = run_analysis::services_down_with_pods(trial).into_iter().map(|service| service.name.clone());
        let without_pods =
            replicated.iter().cloned().chain(run_analysis::services_down(trial, false)).map(|it| it.name);
        let mut names: Vec<String> = Vec::new();
        for name in over_limit.chain(with_pods).chain(without_pods) {
            names.extend(Some(name).filter(|name| !names.contains(name)));
        }
        let has_excused_outage = replicated.iter().any(|it| run_analysis::is_short_autoscaler_outage(it, &trial.model));
        let is_compared = search.rejects_avoidable_outages && !has_excused_outage || replicated.is_empty();
        let size = if is_compared { "at any size" } else { "at this size, which the search allowed" };
        let verb = if names.len() == 1 { "goes" } else { "go" };
        let longest =
            trial.blast_radius.down.iter().find(|it| names.contains(&it.name)).map_or_else(String::new, |it| {
                let time = reports::show_value(Unit::Seconds, it.downtime_s.round());
                format!(
                    ". {} has {}, and is down for {time} of the run",
                    it.name,
                    counted(it.replicas as usize, "replica")
                )
            });
        let worst = trial.outcomes.over_limit().next().map_or(longest, |service| {
            let time = reports::show_value(Unit::Seconds, service.downtime_s.round());
            let bound = if service.is_unfinished { "more than " } else { "" };
            let cause = if service.cause.is_empty() { String::new() } else { format!(" ({})", service.cause) };
            match service.describe_time_lost() {
                Some(lost) => format!(". {} loses {lost}{cause}", service.name),
                None => format!(". {} is down for {bound}{time}, over its limit{cause}", service.name),
            }
        });
        (!names.is_empty())
            .then(|| Label::ServicesDown.entry(format!("{} {verb} down {size}{worst}", format_name_list(&names))))
    }
}

fn no_change(reason: &str) -> Entry {
    Label::Change.entry(format!("keep today's size, {reason}")).in_full(format!("none, {reason}"))
}

fn missing_requests_warning(search: &SizeSearch) -> Option<Entry> {
    let missing = search.missing_requests.as_ref()?;
    let consequence = match (missing.makes_sizing_unreliable(), search.has_smaller_candidates) {
        (true, false) => {
            "Measure them with `ekssim snapshot --prometheus URL -o prod/`, and run this again with -f prod/. Until \
             then, no smaller cluster is recommended"
        }
        (true, true) => "Such pods fit on any node, so a size below the current one may not be safe",
        (false, _) => "The size reserves no capacity for them, so check their usage before you remove nodes",
    };
    Some(Label::InputToVerify.entry(format!("{}. {consequence}", missing.describe())))
}

fn assumed_replicas_warning(search: &SizeSearch) -> Option<Entry> {
    let verb = match search.assumed_replicas.len() {
        0 => return None,
        1 => "has",
        _ => "have",
    };
    let consequence = match search.has_smaller_candidates {
        true => "a size below the current one may not be safe",
        false => "no smaller cluster is recommended",
    };
    Some(Label::InputToVerify.entry(format!(
        "{} {verb} no spec.replicas and no autoscaler in the input. The size rests on an assumed single replica, so \
         {consequence}. Add the autoscaler's manifest, or --set deployments.NAME.replicas=N",
        format_name_list(&search.assumed_replicas)
    )))
}

fn hpa_cap_warning(search: &SizeSearch) -> Option<Entry> {
    let text = format!(
        "the HorizontalPodAutoscaler of {} allows fewer pods than the growth requires. The size is based on its \
         maxReplicas. If you need more pods, raise maxReplicas and run this again",
        format_name_list(&search.hpa_capped_workloads)
    );
    (!search.hpa_capped_workloads.is_empty()).then(|| Label::InputToVerify.entry(text))
}

pub(super) fn explain_no_sufficient_size(searcher: &SearchState<'_>) -> (Option<VerdictStatus>, String, Vec<Entry>) {
    let entries = &searcher.candidate_states;
    let none = match entries.len() {
        1 => "No candidate size".to_owned(),
        all => format!("None of the {all} candidate sizes"),
    };
    let reason_key = entries.last().and_then(|entry| entry.rejection_reason.as_ref()).map(|reason| reason.key);
    let (verdict, conclusion) = match entries.iter().all(|entry| entry.outcome() == Some(VerdictStatus::Missed)) {
        true if reason_key == Some(Rejection::Zones) => {
            (VerdictStatus::Missed, format!("{none} keeps the services up"))
        }
        true => {
            let reason = entries.last().and_then(|it| Some((&it.candidate.name, &it.rejection_reason.as_ref()?.brief)));
            let reason = reason
                .filter(|_| searcher.search.question == Question::Capacity)
                .map_or_else(String::new, |(name, reason)| format!(", not even {name} ({reason})"));
            (VerdictStatus::Missed, format!("{none} meets every objective{reason}"))
        }
        false => (VerdictStatus::Open, format!("{none} is shown to meet every objective")),
    };
    let has_no_fixed_nodes = entries.last().is_some_and(|entry| entry.candidate.nodes == 0);
    let has_too_many_slots = entries.last().is_some_and(|entry| {
        let model = &entry.candidate.model;
        model.cluster.node_groups.iter().any(|group| lacks_addresses(model, group))
    });
    let next = match (reason_key, has_no_fixed_nodes) {
        (Some(Rejection::Zones), true) => format!(
            "NodePools provision nodes where the pods need them, so spread the replicas across zones with \
             ScheduleAnyway. To get the change, run {ADVISE_COMMAND_FOR_OUTAGES}"
        ),
        (Some(Rejection::Zones), false) => "widen --nodes, or accept the outage with --allow-downtime".to_owned(),
        (Some(Rejection::IpAddresses), _) if has_too_many_slots => {
            "lower maxPods, or enable prefix delegation. Run `ekssim advise` to test both".to_owned()
        }
        (Some(Rejection::IpAddresses), _) => {
            "more nodes do not add IP addresses. Run `ekssim advise` to find a fix".to_owned()
        }
        (_, true) => "run `ekssim advise` to find other fixes".to_owned(),
        (_, false) => "widen --nodes or --types, or run `ekssim advise` to find other fixes".to_owned(),
    };
    let why =
        entries.last().and_then(|it| explain_rejection(it, Label::Why)).map(|why| [why, Label::NextStep.entry(next)]);
    let search = searcher.search;
    let checks = [missing_requests_warning(search), assumed_replicas_warning(search), hpa_cap_warning(search)];
    (Some(verdict), conclusion, checks.into_iter().flatten().chain(why.into_iter().flatten()).collect())
}

/// The first screen has the reason in its table.
fn explain_rejection(entry: &CandidateState<'_>, label: Label) -> Option<Entry> {
    Some(
        label
            .entry(format!("{} misses: {}", entry.candidate.name, entry.rejection_reason.as_ref()?.text))
            .only_in_account(),
    )
}

pub(super) fn inconclusive_candidates(cheaper: &[CandidateState<'_>]) -> Option<Entry> {
    let inconclusive: Vec<&CandidateState<'_>> =
        cheaper.iter().filter(|entry| entry.outcome() == Some(VerdictStatus::Open)).collect();
    let runs = counted(inconclusive.first()?.runs as usize, "run");
    let names = short_list(inconclusive.iter().map(|entry| &entry.candidate.name), MAX_LISTED, ListStyle::Commas);
    let text = format!("Inconclusive after {runs}: {names}, which might be enough. Raise --max-replications to decide");
    Some(Entry::also(text).stating(Some(VerdictStatus::Open)))
}
