//! The result of `ekssim headroom`: its verdict, the limits and the fix.

use super::control_plane_output::{self as api, may_be_enlarged};
use super::load_step::LoadStep;
use super::services::{self, ServiceMargin};
use super::unknowns::Unknowns;
use super::zone_lost::ZoneLost;
use super::{Headroom, fix, headline, round_factor_down};
use crate::studies::shared::arithmetic::Arithmetic;
use crate::studies::shared::dependency_load;
use crate::studies::shared::limits::control_plane::{self, ETCD_DAYS_MIN, EtcdOutlook};
use crate::studies::shared::limits::limit::{JUST_ABOVE, Kind, Limit};
use crate::studies::shared::limits::tiers::TierReach;
use crate::studies::shared::margins::{Margin, unjudged_resources};
use crate::studies::shared::remedies::remedy_for_margin;
use reports::answer::judged::STATE_REPLICAS;
use reports::answer::{Answer, Entry};
use reports::diagnosis::judge::{Evidence, judge};
use reports::diagnosis::run_warnings::assumed_replicas_warning;
use reports::results::sentence_format::uncapitalized;
use reports::results::short_answer::{NextStep, Place, Topic};
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Row, StudyResult, set_flags, significant};
use scenarios::growth::WorkloadGrowth;
use scenarios::platform_limits::PlatformLimit;
use serde_json::{Value, json};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;
use sim_study::{Unit, VerdictStatus, worst_verdict};

/// The number of limits in the short table: at least the first figure, and at most the second.
const SHOWN_LIMITS: [usize; 2] = [3, 5];

pub(super) fn format_factor(factor: f64) -> String {
    format!("{}x", round_factor_down(factor))
}

/// Formats the highest growth that does not reach a limit which breaks at `growth`.
pub(super) fn format_reach(growth: f64) -> String {
    format_factor((growth / JUST_ABOVE).max(1.0))
}

pub(super) fn format_days(days: f64) -> String {
    let units = [(1.0, "day"), (24.0, "hour"), (1440.0, "minute")];
    let (per_day, unit) = units.into_iter().find(|(per_day, _)| days * per_day >= 2.0).unwrap_or((86_400.0, "second"));
    counted((days * per_day) as usize, unit)
}

pub(super) fn format_percent(fraction: f64) -> String {
    match fraction {
        ..0.005 => "< 1 %".to_owned(),
        10.0.. => "> 999 %".to_owned(),
        _ => format!("{:.0} %", fraction * 100.0),
    }
}

/// What the study has found.
#[derive(Clone, Copy)]
pub(super) struct Findings<'f> {
    pub limits: &'f [Limit],
    pub margins: &'f [ServiceMargin],
    pub tiers: &'f [TierReach],
    pub zone_lost: Option<&'f ZoneLost>,
    pub fix: Option<&'f fix::Fix>,
    pub step: Option<&'f LoadStep>,
}

pub(super) fn build_result(study: &Headroom<'_>, findings: Findings<'_>, empty: StudyResult) -> StudyResult {
    let Findings { limits, margins, tiers, zone_lost, fix, step } = findings;
    let size = study.cluster.size_at(1.0);
    let etcd = control_plane::etcd_outlook(study.model(), study.tier(), size);
    let nearest = study.nearest(limits);
    let mut unknowns = Unknowns::of(study, limits, nearest, step);
    let doubtful =
        margins.iter().filter(|it| it.is_doubtful).map(|it| study.model().workload_full_name(it.margin.workload));
    let doubtful: Vec<String> = doubtful.collect();
    let condition = unknowns.open.first().map(|it| it.condition.as_str());
    let condition = condition.or((!doubtful.is_empty()).then_some("if the assumed replica counts hold"));
    let (verdict, growth) = headline::conclusion(study, findings, etcd, condition, unknowns.range.as_ref());
    let failure = services::first_failure(study, margins);
    let evidence = study.evidence(limits, failure.is_some());
    let failure = failure.map(|failure| format!("A service has no margin left: {failure}"));
    // Each of these doubts has made the verdict OPEN.
    let is_doubtful = nearest.is_some_and(|it| !it.is_known() && it.breaks_within(study.required_growth))
        || !Spec::of(study.model()).metric_gaps().is_empty();
    let missed_step = step.filter(|_| !is_doubtful).and_then(|it| it.miss(study.required_step));
    let (mut verdict, first, further) = match failure.or(missed_step) {
        Some(failure) => (VerdictStatus::Missed, failure, vec![growth]),
        None => (verdict, growth, Vec::new()),
    };
    let of_zone_loss = zone_lost.filter(|_| study.requires_zone_loss).map(|it| it.verdict(study.required_growth));
    let is_missed_by_zone_loss = verdict != VerdictStatus::Missed && of_zone_loss == Some(VerdictStatus::Missed);
    verdict = worst_verdict(of_zone_loss.into_iter().chain([verdict])).unwrap_or(verdict);
    let judged = judge(Evidence { of_runs: Some(verdict), ..evidence });
    let (streams, demand) = control_plane::demand(study.model(), study.tier(), size);
    let is_load_known = control_plane::is_load_known(study.model());
    let busiest = control_plane::busiest(&streams, &demand, |_| true).filter(|_| is_load_known);
    let today = tiers.iter().find(|tier| tier.tier == study.tier()).and_then(|tier| tier.replays.first());
    let cheapest = api::cheapest_tier(study, tiers).filter(|_| is_load_known);

    let capacity = study.capacity();
    let mut answer = Answer::naming_verdict(judged.headline_of_figure(first), further, None);
    if verdict == VerdictStatus::Open {
        answer.screen.decide_by(match unknowns.open.first() {
            Some(unknown) => unknown.step,
            None if !doubtful.is_empty() => STATE_REPLICAS,
            None if capacity.is_some() => "add your application's manifests, or use ekssim snapshot",
            None if !study.has_own_pods() => "add your cluster and its workloads, or use ekssim snapshot",
            None if nearest.is_some_and(|it| it.harms_at.is_some() && matches!(it.today.kind, Kind::NodeGroup(_))) => {
                "raise the node groups' maximum"
            }
            None => "replace the assumed value that Judged names, or use ekssim snapshot",
        });
    }
    answer.extend((!doubtful.is_empty()).then(|| Label::Caveat.entry(assumed_replicas_warning(&doubtful).text)));
    let range = unknowns.range.take();
    let caveats =
        [api::latency_caveat(&streams, today), api::margin_caveat(study, limits), fixed_size_caveat(study, limits)];
    add_unknowns(&mut answer, unknowns, caveats.into_iter().flatten());
    // The row of an estimated limit says enough, unless no fix moves it.
    let unexplained = nearest.filter(|limit| limit.index.is_none() || fix.is_none());
    answer.extend(unexplained.and_then(|limit| limit.cause.as_ref()).map(|cause| Label::Why.entry(cause)));
    let is_etcd_first = matches!(etcd, EtcdOutlook::FullInDays(days) if days < ETCD_DAYS_MIN)
        || nearest.is_some_and(|limit| limit.today.kind == Kind::EtcdSize);
    let largest = study.model().objects.api_load.observed.describe_largest_resource().filter(|_| is_etcd_first);
    answer.extend(largest.map(|it| {
        Label::Why.entry(format!("etcd fills up, and {it}. Delete what is not needed before you buy a tier"))
    }));
    answer.extend(api::describe_tiers(study, tiers).map(|text| Label::Tier.entry(text)));
    // A step that the user asks for comes before the arithmetic.
    let mut step_entry = step.map(|step| Label::Step.entry(step.describe()));
    answer.extend(step_entry.take_if(|_| study.required_step.is_some()));
    let arithmetic = Arithmetic::of(study.model());
    let cluster = &study.model().cluster;
    let has_only_groups = cluster.fargate_profiles.is_empty() && cluster.node_groups.iter().all(|it| it.pool.is_none());
    Arithmetic::add_to(&arithmetic, if has_only_groups { cluster.nodes() } else { 0 }, &mut answer);
    answer.extend(step_entry);
    let broken = nearest.filter(|it| it.breaks_within(study.required_growth));
    if is_missed_by_zone_loss && zone_lost.is_some_and(ZoneLost::needs_more_than_capacity) {
        answer.add(Label::NextStep.entry("run `ekssim audit` for what a lost zone takes down, and its fix"));
    } else if is_missed_by_zone_loss {
        let growth = study.required_growth;
        answer.add(Label::NextStep.entry(format!(
            "run `ekssim size --traffic-grows {growth}x` for the replicas and nodes that hold with a zone lost"
        )));
    } else {
        add_fixes(&mut answer, describe_fixes(study, findings), verdict, broken);
    }
    if let Some(command) = command_that_breaks(study, nearest) {
        answer.add(Label::NextStep.entry(format!("to see it break: {command}")).only_in_account());
    }
    answer.extend(busiest.as_ref().map(|busiest| Label::PeakLoad.entry(api::describe_load(study, &streams, busiest))));
    answer.extend(describe_unmeasured(study, limits, margins, etcd).map(|text| Label::InputToVerify.entry(text)));
    answer
        .screen
        .not_covered
        .extend(["conntrack tables", "NAT ports", "the outage itself (see ekssim size)"].map(str::to_owned));
    let named = json!({
        "growth": limits.iter().filter(|limit| limit.is_judged()).find_map(|limit| limit.breaks_at),
        "zone_lost": zone_lost.map(|it| it.to_json(study.requires_zone_loss)),
        "arithmetic": arithmetic,
        "required_growth": study.required_growth,
        "horizon": study.horizon(),
        "limits": limits.iter().map(limit_json).collect::<Vec<_>>(),
        "margins": margins.iter().map(|it| it.to_json(study.model())).collect::<Vec<_>>(),
        "etcd_days": if let EtcdOutlook::FullInDays(days) = etcd { Some(days) } else { None },
        "busiest_client": busiest.map(|(name, share)| json!({ "name": name, "cpu_share": share })),
        "cheapest_tier": cheapest.map(|tier| tier.tier.to_string()),
        "fix": fix.map(fix::Fix::to_json),
        "adds_replicas_to": study.cluster.multiplied_workloads(),
        "range": range.map(|it| json!({ "low": it.low, "high": it.high })),
        "step": step.map(|step| step.to_json(study.required_step)),
        "capacity": capacity,
    });
    let mut rows = limit_rows(study, limits, etcd);
    rows.extend(margins.iter().map(|it| it.row(study.model())));
    rows.extend(dependency_rows(study));
    rows.compact_sort_by_key(|row| (row.is_minor, row.outcome != Some(VerdictStatus::Missed)));
    let columns = [("used", "used"), ("breaks_at", "breaks at"), ("effect", "what happens")];
    let columns: Vec<Column> = columns.map(|(name, heading)| Column::new(name, heading)).into();
    let groups = capacity.as_ref().and_then(|it| it.table());
    match groups.as_ref().filter(|_| !limits.iter().any(Limit::is_judged)) {
        Some(table) => answer.screen.add_rows("group", &table.heading, &table.columns, &table.rows),
        None => answer.screen.add_rows("limit", "limit", &columns, &rows),
    }
    let result = StudyResult {
        title: format!("Headroom of {}", study.model().cluster.name),
        named: [("headroom".to_owned(), named)].into(),
        heading: "limit".to_owned(),
        columns,
        rows,
        details: [api::tiers_table(study, tiers)]
            .into_iter()
            .chain(today.map(|today| api::load_table(&streams, today)))
            .chain(groups)
            .collect(),
        notes: notes(study),
        pictures: api::charts(study, tiers),
        ..empty
    };
    result.with_answer(answer).with_reasons(&judged, &[])
}

fn add_unknowns(answer: &mut Answer, unknowns: Unknowns, further_caveats: impl Iterator<Item = String>) {
    let unsaid = unknowns.open.into_iter().map(|it| it.statement).chain(unknowns.guesses);
    answer.extend(unsaid.chain(further_caveats).map(|text| Label::Caveat.entry(text)));
    answer.extend(unknowns.caveats.into_iter().map(|text| Label::Caveat.entry(text)));
    for (at, check) in unknowns.checks.into_iter().enumerate() {
        answer.add(Label::InputToVerify.entry(check).placed(Place::answer_if(at == 0)));
    }
}

/// `broken` is the limit that the required growth reaches.
fn add_fixes(answer: &mut Answer, fixes: Vec<(String, Vec<String>)>, verdict: VerdictStatus, broken: Option<&Limit>) {
    let is_optional = verdict != VerdictStatus::Missed && broken.is_none();
    answer.screen.next_steps = next_steps(verdict, &fixes, broken);
    for (text, sets) in fixes {
        let in_full = if sets.is_empty() { text.clone() } else { format!("{text}. Try it with {}", set_flags(&sets)) };
        let brief = if is_optional { format!("To grow further, {}", uncapitalized(&text)) } else { text };
        answer.add(Label::Fix.entry(brief).in_full(in_full));
        let flags = (!sets.is_empty()).then(|| format!("to simulate that, add {}", set_flags(&sets)));
        answer.extend(flags.map(|text| Entry::context(Topic::Change, text).in_details()));
    }
}

/// Returns the fix for the thinnest margin if it is missed, and that for the step or the nearest limit, each with its settings.
fn describe_fixes(
    study: &Headroom<'_>,
    Findings { margins, fix, step, .. }: Findings<'_>,
) -> Vec<(String, Vec<String>)> {
    let remedy = margins.first().filter(|it| it.is_missed).and_then(|it| remedy_for_margin(study.model(), &it.margin));
    let of_limit = fix.map(|fix| {
        let remark = if fix.growth < study.required_growth { ". No tested change reaches more" } else { "" };
        (format!("{}, to reach {}x{remark}", fix.text, fix.growth), fix.sets.clone())
    });
    let of_step = step.and_then(|it| it.fix.as_ref()).filter(|it| {
        it.growth >= study.required_growth || fix.is_none_or(|fix| fix.sets.iter().all(|set| it.sets.contains(set)))
    });
    let of_step = of_step.map(|fix| (format!("{}, to take a step of {}x", fix.text, fix.growth), fix.sets.clone()));
    remedy
        .map(|remedy| (format!("To widen the margin, {}", remedy.name), remedy.sets))
        .into_iter()
        .chain(of_step.or(of_limit))
        .collect()
}

fn limit_json(limit: &Limit) -> Value {
    let (usage, is_known) = (&limit.today, limit.is_known());
    json!({
        "kind": usage.kind.name(),
        "name": usage.name,
        "measured": is_known,
        "used": (limit.is_judged() || limit.breaks_at.is_some()).then_some(usage.used),
        "breaks_at": limit.breaks_at,
        "harms_at": limit.harms_at,
        "simulated": limit.is_confirmed,
        "effect": usage.effect,
        "source": if let Kind::Platform(PlatformLimit { source, .. }) = usage.kind { Some(source) } else { None },
    })
}

fn limit_rows(study: &Headroom<'_>, limits: &[Limit], etcd: EtcdOutlook) -> Vec<Row> {
    let row = |limit: &Limit| {
        let (usage, is_known) = (&limit.today, limit.is_known());
        let assumed = if is_known { "" } else { " (assumed)" };
        // Only a run found a limit without an index, so its use today is unknown.
        let used = limit
            .index
            .map_or_else(Cell::default, |_| Cell::figure(Unit::Share, usage.used, format_percent(usage.used)));
        let (used, breaks_at) = match limit.breaks_at {
            Some(growth) if growth <= 1.0 => (used, Cell::figure(Unit::Count, growth, "today")),
            Some(growth) => (used, Cell::figure(Unit::Count, growth, format_reach(growth))),
            None if limit.is_judged() => (used, Cell::words(format!("> {}", format_factor(study.horizon())))),
            None => (Cell::words("not measured"), Cell::words("")),
        };
        let outcome = match (limit.breaks_within(study.required_growth), is_known) {
            (true, true) => Some(VerdictStatus::Missed),
            (true, false) => Some(VerdictStatus::Open),
            (false, _) => limit.is_judged().then_some(VerdictStatus::Met),
        };
        let name =
            format!("{}{}", usage.name, if limit.is_judged() || limit.breaks_at.is_some() { assumed } else { "" });
        Row { name, outcome, cells: vec![used, breaks_at, Cell::words(&usage.effect)], ..Row::default() }
    };
    let can_grow = |limit: &Limit| !matches!(limit.today.kind, Kind::Platform(it) if it.counts_routes());
    let (mut judged, unmeasured): (Vec<&Limit>, Vec<&Limit>) =
        limits.iter().partition(|it| it.is_known() && can_grow(it) || it.breaks_at.is_some());
    // Of the many load balancers that are far from a quota, the fullest stands for all.
    let mut kinds = Vec::new();
    let unmeasured = unmeasured.into_iter().filter(|limit| {
        let is_repeated = matches!(limit.today.kind, Kind::Platform(_)) && kinds.contains(&limit.today.kind);
        kinds.push(limit.today.kind);
        !is_repeated
    });
    let shown = limits
        .iter()
        .filter(|it| it.breaks_at.is_some())
        .count()
        .clamp(SHOWN_LIMITS[0], SHOWN_LIMITS[1])
        .min(judged.len());
    // One unmeasured HPA stands for all, after the limit of the answer.
    let nearest = study.nearest(limits);
    let first_hpa = limits.iter().find_map(|limit| study.unmeasured_hpa(limit));
    let is_further_hpa = |limit: &Limit| study.unmeasured_hpa(limit).is_some_and(|name| Some(name) != first_hpa);
    judged.compact_sort_by_key(|limit| (!nearest.is_some_and(|it| std::ptr::eq(it, *limit)), is_further_hpa(limit)));
    let shown = shown.min(judged.iter().filter(|limit| !is_further_hpa(limit)).count());
    let mut rows: Vec<Row> = judged.into_iter().chain(unmeasured).map(row).collect();
    rows.iter_mut().skip(shown).for_each(|row| row.is_minor = true);
    if let EtcdOutlook::FullInDays(days) = etcd {
        let is_soon = days < ETCD_DAYS_MIN;
        let used = limits.iter().find(|it| it.today.kind == Kind::EtcdSize).map_or(0.0, |it| it.today.used);
        let cells = vec![
            Cell::figure(Unit::Share, used, format_percent(used)),
            Cell::figure(Unit::Seconds, days * 86_400.0, format_days(days)),
            Cell::words("all writes fail"),
        ];
        let outcome = Some(if is_soon { VerdictStatus::Missed } else { VerdictStatus::Met });
        rows.insert(
            if is_soon { 0 } else { shown },
            Row { name: "etcd growth".to_owned(), outcome, cells, ..Row::default() },
        );
    }
    rows
}

/// Returns a row for each dependency without a stated capacity, with the calls that it must take.
fn dependency_rows(study: &Headroom<'_>) -> Vec<Row> {
    let (growth, mut rows) = (study.required_growth, Vec::new());
    for (position, (name, rate)) in dependency_load::without_capacity(study.model()).into_iter().enumerate() {
        let when = if growth > 1.0 { format!("at {growth}x") } else { "today".to_owned() };
        let calls = format!("it must take {} calls/s {when}", significant(rate * growth, 3));
        rows.push(Row {
            name: format!("capacity of {name}"),
            outcome: (growth > 1.0).then_some(VerdictStatus::Open),
            cells: vec![Cell::words("not stated"), Cell::words(""), Cell::words(calls)],
            is_minor: position >= SHOWN_LIMITS[0],
            ..Row::default()
        });
    }
    rows
}

fn next_steps(verdict: VerdictStatus, fixes: &[(String, Vec<String>)], broken: Option<&Limit>) -> Vec<NextStep> {
    match verdict {
        VerdictStatus::Missed if fixes.iter().any(|(_, sets)| sets.is_empty()) => vec![NextStep::Edit],
        VerdictStatus::Missed if !fixes.is_empty() => {
            vec![NextStep::Confirm(fixes.iter().flat_map(|(_, sets)| sets.clone()).collect()), NextStep::Edit]
        }
        // An audit can fix what is broken today, but not what only the growth breaks.
        VerdictStatus::Missed if broken.and_then(|limit| limit.breaks_at).is_some_and(|it| it > 1.0) => Vec::new(),
        // The audit also deals with a defect that overrules this verdict.
        _ => vec![NextStep::Audit],
    }
}

fn command_that_breaks(study: &Headroom<'_>, nearest: Option<&Limit>) -> Option<String> {
    let (growth, kind) = (nearest?.harms_at.or(nearest?.breaks_at)?, nearest?.today.kind);
    if !(nearest?.is_confirmed || nearest?.is_known() && kind.depends_on_tier() && kind != Kind::ApiSeats) {
        return None;
    }
    let mut sets = Vec::new();
    sets.push(format!("growth={}", if growth > 1.0 { significant(growth * 1.25, 2) } else { "1".to_owned() }));
    sets.extend(may_be_enlarged(study, kind).then(|| "scaling.enabled=false".to_owned()));
    Some((study.format_command)(&sets))
}

/// Names what was not judged for lack of a measurement, and how to get it.
fn describe_unmeasured(
    study: &Headroom<'_>,
    limits: &[Limit],
    margins: &[ServiceMargin],
    etcd: EtcdOutlook,
) -> Option<String> {
    let margins: Vec<Margin> = margins.iter().map(|it| it.margin.clone()).collect();
    let unjudged = unjudged_resources(study.model(), &margins).filter(|_| study.has_own_pods());
    let unjudged = unjudged.map(|resources| format!("{resources} margins"));
    let lacks = |kind: Kind| limits.iter().any(|limit| limit.today.kind == kind && !limit.is_judged());
    let topics = [
        (
            limits.iter().any(|it| matches!(it.today.kind, Kind::NodeGroup(_)) && !it.is_known()),
            "the maximum of node groups",
        ),
        (lacks(Kind::ApiCpu), "API load"),
        (control_plane::pod_creations_per_s(study.model(), 1.0).is_none(), "pod churn"),
        (etcd == EtcdOutlook::Unmeasured, "etcd's growth"),
        (lacks(Kind::Subnet), "subnet sizes"),
        (lacks(Kind::FargateVcpus), "the Fargate quota"),
        (lacks(Kind::CoreDns), "DNS load"),
        (study.has_own_pods() && study.model().objects.measured.ec2_quotas.is_empty(), "EC2 quotas"),
        (unjudged.is_some(), unjudged.as_deref().unwrap_or_default()),
    ];
    let names: Vec<&str> = topics.into_iter().filter(|(lacks, _)| *lacks).map(|(_, name)| name).collect();
    let advice = match () {
        () if lacks(Kind::ApiCpu) || lacks(Kind::Subnet) || unjudged.is_some() => {
            "ekssim snapshot measures the API, the subnets and the pods"
        }
        () if etcd == EtcdOutlook::Unmeasured => "Add scrapes of /metrics that are a day apart",
        () => "The report says how to add them",
    };
    (!names.is_empty())
        .then(|| format!("These were not measured, so they are not judged: {}. {advice}", names.join(", ")))
}

/// Explains a node group that is well used, but never fills.
fn fixed_size_caveat(study: &Headroom<'_>, limits: &[Limit]) -> Option<String> {
    let is_group = |limit: &Limit| matches!(limit.today.kind, Kind::NodeGroup(_) | Kind::NodePool(..));
    let stays = |limit: &&Limit| is_group(limit) && limit.breaks_at.is_none() && limit.today.used > 0.5;
    let growing = &study.cluster.growing;
    if growing.capped(study.horizon()).next().is_some()
        || (0..growing.kinds().len()).any(|it| growing.could_add_replicas(it))
    {
        return None;
    }
    let name = &limits.iter().find(stays)?.today.name;
    let horizon = format_factor(study.horizon());
    Some(format!(
        "stores, singletons and add-ons keep their replicas and requests, so this limit lasts until {horizon}: {name}"
    ))
}

fn notes(study: &Headroom<'_>) -> Vec<String> {
    let kinds = study.cluster.growing.kinds().iter();
    let growing = kinds.filter(|it| matches!(it, WorkloadGrowth::Replicas | WorkloadGrowth::Autoscaled { .. })).count();
    vec![
        format!(
            "Growth multiplies traffic, API requests, pod churn, and the replicas of {}, up to each HPA's maximum. Workloads with a known load or measured CPU and no HPA, stores, quorums, \
             singletons, add-ons and workloads with a pod for each node or zone keep their replicas. The table has all zones. The figure for a lost zone comes from steady runs of the pods and nodes that the others keep.",
            counted(growing, "workload")
        ),
        format!(
            "Arithmetic gives each limit, and runs that grow from today's state correct the nearest. The API breaks at \
             its first 429, or when reads or writes take over 1 s. etcd must last {ETCD_DAYS_MIN} days."
        ),
        "Standard is judged at its present size, or at that which EKS is assumed to give its node count. EKS also scales it \
         up under load, but does not publish how far. Its rate limits for pods, and the cores of all tiers, are assumed."
            .to_owned(),
        "To add a measurement, pass scrapes of /metrics or an audit log with -f, or use --set with workload.churn, \
         coredns.names_per_second or fargate.vcpus. For EC2 quotas, pass the output of aws service-quotas \
         list-service-quotas --service-code ec2. The rest of the account counts against every quota too. Not judged: conntrack tables, NAT ports, \
         the rate limits of AWS's APIs, and the memory and data of stores."
            .to_owned(),
    ]
}
