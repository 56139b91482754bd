//! Sentences that compare the effect of a zonal fault across the cluster's zones.

use super::{clause, format_estimate, metric_display_name};
use crate::answer::Entry;
use crate::diagnosis::scope::is_nat_assumed;
use crate::diagnosis::verdict::limits;
use crate::diagnosis::{Judgement, Report, Verdict};
use crate::results::numbers::format_run_count;
use crate::results::study_result::label::Label;
use crate::results::{TrialSummary, VerdictStatus};
use sim_eks::Plan;
use sim_eks::plan::ZoneId;
use sim_eks::spec::StepSpec;
use sim_study::{Objective, Unit};

/// The verdict sentence mentions another zone only if a fault there causes a notably larger loss (see `value_as_loss`)
/// than in the reported zone. The extra loss must exceed `EXTRA_LOSS_FRACTION_MIN` times the loss in the reported zone.
/// It must also exceed `EXTRA_LOSS_BUDGET_FRACTION_MIN` times the loss that the objective allows.
const EXTRA_LOSS_FRACTION_MIN: f64 = 0.1;
const EXTRA_LOSS_BUDGET_FRACTION_MIN: f64 = 0.01;
/// Two zones count as different, regardless of sampling error, if their values differ by more than this fraction of the
/// worse value. For an availability, the fraction applies to the unavailability (100 % minus the value).
const SIMILARITY_TOLERANCE: f64 = 0.25;

/// Returns the sentences about faults in the other zones. Each zone with a worse verdict gets its own sentence, whose
/// `outcome` is that verdict. The remaining zones share one sentence without an `outcome`.
pub(super) fn zone_comparison_sentences(report: &Report, verdict: &Verdict) -> Vec<Entry> {
    if report.spec().step_repeated_per_zone().is_none() {
        single_zone_sentences(report, verdict)
    } else {
        all_zones_sentences(report, verdict)
    }
}

/// Returns the suffix that says to which zones the verdict sentence applies, such as `, if eu-west-1a fails`. The
/// suffix is empty unless the fault was simulated in every zone. `if_met` is the suffix for an objective that is met in
/// all zones.
pub(super) fn zone_scope_suffix(report: &Report, first: &Judgement, if_met: &str) -> String {
    let Some(zone) = report.worst_zone().filter(|_| first.objective.variant.is_none()) else { return String::new() };
    if limits::is_judged_by_placement(&first.objective) {
        if let Some(zones) = zones_that_take_down(report, &first.objective) {
            return format!(", if {} fails", zones.join(" or "));
        }
        let scope = match first.outcome {
            VerdictStatus::Met => if_met,
            _ if limits::is_limit(&first.objective) => "",
            _ if is_only_zone_with_outages(report, zone) => return format!(", if {zone} fails"),
            _ => " in the worst zone",
        };
        return scope.to_owned();
    }
    let others = &report.follow_up.other_zones;
    let is_alike = |other: &TrialSummary| has_similar_result(first, other);
    let zones = match zone_of_reported_values(report, first) {
        Some(other) => format!(", if {} fails", other.name),
        None if first.outcome == VerdictStatus::Met => if_met.to_owned(),
        None if others.iter().all(is_alike) => ", whichever zone fails".to_owned(),
        None => format!(", if {zone} fails"),
    };
    zones + &describe_notably_worse_zone(first, others).unwrap_or_default()
}

/// Returns the zones whose failure takes down the workload of an objective on downtime, unless all do.
fn zones_that_take_down<'r>(report: &'r Report, objective: &Objective) -> Option<&'r [String]> {
    let name = objective.measure.strip_prefix("workload.")?.strip_suffix(".downtime")?;
    let is_named = |workload: &String| workload == name || workload.rsplit('/').next() == Some(name);
    let service = report.blast_radius.down.iter().find(|service| service.workloads.iter().any(is_named))?;
    (1..report.plan.cluster.zones.len()).contains(&service.zones.len()).then_some(&service.zones)
}

/// Returns whether services go down for more than a moment, and only if `zone` fails.
fn is_only_zone_with_outages(report: &Report, zone: &str) -> bool {
    let mut lasting = report.blast_radius.down.iter().filter(|service| !service.is_brief()).peekable();
    lasting.peek().is_some() && lasting.all(|service| service.zones == [zone])
}

/// Describes the worst value among the `others` zones, if it is notably worse than the value in the verdict sentence.
fn describe_notably_worse_zone(in_this_zone: &Judgement, others: &[TrialSummary]) -> Option<String> {
    let (objective, base_estimate) = (&in_this_zone.objective, in_this_zone.estimate.as_ref()?);
    let loss = |value: f64| value_as_loss(objective, base_estimate.unit, value);
    let with_loss = |other| {
        let estimate = &TrialSummary::objective_result(other, &objective.measure)?.estimate;
        Some((other, estimate, loss(estimate.mean?)))
    };
    let (other, estimate, largest) = others.iter().filter_map(with_loss).max_by(|a, b| a.2.total_cmp(&b.2))?;
    let base_loss = loss(base_estimate.mean?);
    let min_excess = (EXTRA_LOSS_FRACTION_MIN * base_loss.abs())
        .max(EXTRA_LOSS_BUDGET_FRACTION_MIN * loss(objective.threshold).abs());
    let is_notable = objective.share_of_runs.is_none()
        && largest - base_loss > min_excess
        && !has_similar_result(in_this_zone, other);
    is_notable.then(|| format!(" ({} if {} fails)", format_estimate(estimate), other.name))
}

/// Converts a metric's value to a loss, for which lower is always better. For example, an availability of 99 % is a
/// loss of 1 %.
fn value_as_loss(objective: &Objective, unit: Unit, value: f64) -> f64 {
    let best = if unit == Unit::Share { 1.0 } else { 0.0 };
    if objective.is_upper() { value } else { best - value }
}

impl Report {
    /// Returns the zone whose failure the report describes; `None` unless the fault was simulated in every zone.
    pub fn worst_zone(&self) -> Option<&str> {
        let step = self.spec().step_repeated_per_zone()?;
        let zone = step.affected_zone().filter(|_| !self.follow_up.other_zones.is_empty())?;
        Some(zone_name(&self.plan, zone))
    }
}

/// Returns the zone whose results the report shows for an objective, or `None` if that zone is `Report::worst_zone`.
/// The report shows another zone's results if the objective's verdict is worse in that zone.
fn zone_of_reported_values<'r>(report: &'r Report, judgement: &Judgement) -> Option<&'r TrialSummary> {
    let estimate = judgement
        .estimate
        .as_ref()
        .filter(|_| judgement.outcome != VerdictStatus::Met && !limits::is_judged_by_placement(&judgement.objective))?;
    let case_estimates =
        report.findings.cases.iter().flat_map(|case| &case.measures).filter(|found| found.name == estimate.name);
    let range_in_this_zone =
        case_estimates.filter_map(|found| found.range).reduce(|a, b| [a[0].min(b[0]), a[1].max(b[1])]);
    let has_estimate = |other: &&TrialSummary| {
        other.objective_result(&estimate.name).is_some_and(|in_other_zone| in_other_zone.estimate == *estimate)
    };
    report.follow_up.other_zones.iter().find(has_estimate).filter(|_| range_in_this_zone != estimate.range)
}

/// Returns whether a fault in the `other` zone has a similar result to the fault in the reported zone. Both means must
/// be on the same side of the objective's threshold, and must differ by no more than the sampling error.
fn has_similar_result(in_this_zone: &Judgement, other: &TrialSummary) -> bool {
    let in_other_zone =
        other.objective_result(&in_this_zone.objective.measure).map(|in_other_zone| &in_other_zone.estimate);
    let (Some(base_estimate), Some(in_other_zone)) = (&in_this_zone.estimate, in_other_zone) else { return false };
    let (Some(first), Some(second)) = (base_estimate.mean, in_other_zone.mean) else { return false };
    let loss = |value: f64| value_as_loss(&in_this_zone.objective, base_estimate.unit, value).abs();
    let noise = base_estimate.half_width.unwrap_or(0.0) + in_other_zone.half_width.unwrap_or(0.0);
    let noise = noise.min(SIMILARITY_TOLERANCE * loss(first).max(loss(second)));
    let is_near = (first - second).abs() <= noise.max(0.01 * (first - in_this_zone.objective.threshold).abs());
    is_near && in_this_zone.objective.keeps(first) == in_this_zone.objective.keeps(second)
}

/// Returns the sentences for a scenario whose fault was tried in every zone. They name the reported zone, give the
/// other zones' values, and list the objectives that are worse in another zone.
pub(super) fn all_zones_sentences(report: &Report, verdict: &Verdict) -> Vec<Entry> {
    let Some(zone) = report.worst_zone() else { return Vec::new() };
    let base_judgements = || verdict.objectives.iter().filter(|judgement| judgement.objective.variant.is_none());
    let other_zone_sentence = |judgement: &Judgement| {
        let (other, word) = (zone_of_reported_values(report, judgement)?, judgement.outcome.word());
        let text = format!(
            "{} is {word} if {} fails, so its values are for that zone",
            judgement.objective.measure, other.name
        );
        Some(Label::OtherZones.entry(text))
    };
    let deciding = verdict.deciding();
    let is_from_this_zone = |judgement: &&Judgement| {
        judgement.objective.variant.is_none()
            && !limits::is_judged_by_placement(&judgement.objective)
            && zone_of_reported_values(report, judgement).is_none()
    };
    let first = deciding.iter().copied().find(is_from_this_zone).or_else(|| base_judgements().find(is_from_this_zone));
    let mut text = format!("the results are for {zone}, and no other zone is clearly worse");
    if let Some(metric) = first.map(|first| &first.objective.measure) {
        let in_other_zone = |other: &TrialSummary| {
            let estimate = &other.objective_result(metric)?.estimate;
            Some(format!("{} in {} ({})", format_estimate(estimate), other.name, format_run_count(other.runs)))
        };
        let values: Vec<String> = report.follow_up.other_zones.iter().filter_map(in_other_zone).collect();
        if !values.is_empty() {
            text = format!(
                "the results are for {zone}. In the other zones, {}: {}",
                metric_display_name(metric),
                values.join(", ")
            );
        }
    }
    if limits::has_limits(&report.findings) {
        text = format!("services and recovery are judged by the worst zone of each placement. Otherwise, {text}");
    }
    std::iter::once(Label::OtherZones.entry(text)).chain(base_judgements().filter_map(other_zone_sentence)).collect()
}

/// Returns the sentences for a scenario whose fault targets one named zone.
fn single_zone_sentences(report: &Report, verdict: &Verdict) -> Vec<Entry> {
    let plan = &report.plan;
    let mut affected = report.spec().steps().filter_map(StepSpec::zone_of_zonal_step);
    let Some(zone) = affected.next().filter(|first| affected.all(|other| other == *first)) else { return Vec::new() };
    if report.follow_up.other_zones.is_empty() {
        return Vec::from_iter(untested_zone_caveat(report, zone));
    }
    let first = verdict.deciding().first().map(|first| first.objective.measure.as_str()).unwrap_or_default();
    let (mut sentences, mut values, mut runs) = (Vec::new(), Vec::new(), u32::MAX);
    for other in &report.follow_up.other_zones {
        match (worse_zone_caveat(verdict, other, zone_name(plan, zone)), other.objective_result(first)) {
            (Some(sentence), _) => sentences.push(sentence),
            (None, Some(in_other_zone)) => {
                values.push(format!("{} in {}", format_estimate(&in_other_zone.estimate), other.name));
                runs = runs.min(other.runs);
            }
            (None, None) => {}
        }
    }
    if !values.is_empty() {
        let text = format!(
            "the fault affects {}. In the other zones, {}: {} ({} each)",
            zone_name(plan, zone),
            metric_display_name(first),
            values.join(", "),
            format_run_count(runs)
        );
        sentences.push(Label::OtherZones.entry(text));
    }
    sentences
}

/// Returns a sentence if an objective has a worse verdict when the fault hits the `other` zone instead of the
/// `affected` zone. Either the objective becomes missed, or it changes from met to inconclusive.
fn worse_zone_caveat(verdict: &Verdict, other: &TrialSummary, affected: &str) -> Option<Entry> {
    let worse_result = |in_this_zone: &Judgement| {
        let in_other_zone = other
            .objective_result(&in_this_zone.objective.measure)
            .filter(|_| in_this_zone.objective.variant.is_none())?;
        // The other zone has only a few runs, so its verdict is often inconclusive by chance. Report an inconclusive
        // verdict only if the other zone's mean misses the target and is worse than every run in the affected zone.
        let ([low, high], mean) = (in_this_zone.estimate.as_ref()?.range?, in_other_zone.estimate.mean?);
        let is_doubtful = !in_this_zone.objective.keeps(mean) && !(low..=high).contains(&mean);
        match (in_this_zone.outcome, in_other_zone.outcome) {
            (VerdictStatus::Met | VerdictStatus::Open, VerdictStatus::Missed) => Some(in_other_zone),
            (VerdictStatus::Met, VerdictStatus::Open) if is_doubtful => Some(in_other_zone),
            _ => None,
        }
    };
    let in_other_zone = verdict
        .objectives
        .iter()
        .filter_map(worse_result)
        .min_by_key(|in_other_zone| in_other_zone.outcome != VerdictStatus::Missed)?;
    let why = other
        .why
        .as_ref()
        .filter(|_| !verdict.missed)
        .map_or_else(String::new, |why| format!(". The cause is that {why}"));
    let (word, runs) = (in_other_zone.outcome.word().to_uppercase(), format_run_count(other.runs));
    let text = format!(
        "{word} if {} fails instead of {affected}: {} ({runs}){why}",
        other.name,
        clause::clause_with_interval(&in_other_zone.estimate)
    );
    Some(Label::Caveat.entry(text).stating(Some(in_other_zone.outcome)))
}

/// Returns a warning if the plan suggests that a fault in another zone would be worse. For example, another zone may
/// have the only NAT gateway. The function is called only when no other zone was simulated.
fn untested_zone_caveat(report: &Report, affected: ZoneId) -> Option<Entry> {
    let plan = &report.plan;
    let (cluster, network) = (&plan.cluster, &plan.cluster.network);
    let mut subnets =
        cluster.node_groups.iter().flat_map(|group| &group.subnets).filter_map(|at| network.subnets.get(*at));
    let needs_nat = subnets.any(|subnet| !subnet.public) || !cluster.fargate_profiles.is_empty();
    let has_single_zone_group = |zone: ZoneId| cluster.node_groups.iter().any(|group| group.zones == [zone]);
    let (zone, contents) = match &network.nat_gateways[..] {
        [only] if needs_nat && !network.regional_nat && only.zone != affected => (
            only.zone,
            if is_nat_assumed(report.spec()) { "the one assumed NAT gateway" } else { "the only NAT gateway" }
                .to_owned(),
        ),
        _ if has_single_zone_group(affected) => return None,
        _ => {
            let group = cluster.node_groups.iter().find(|group| group.desired > 0 && group.zones.len() == 1)?;
            (group.zones[0], format!("all nodes of {}", group.name))
        }
    };
    let text = format!(
        "only a fault in {} was simulated, and one in {}, which has {contents}, may be worse",
        zone_name(plan, affected),
        zone_name(plan, zone)
    );
    Some(Label::Caveat.entry(text).stating(Some(VerdictStatus::Open)))
}

fn zone_name(plan: &Plan, zone: ZoneId) -> &str {
    plan.cluster.zones.get(zone.index()).map_or("?", |zone| &zone.name)
}
