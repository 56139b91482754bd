//! The result of `ekssim headroom`: the limits, the tiers, the replayed load, and a chart of latency and of errors.

use super::replay::{Replay, SLO_SECONDS};
use super::services::{self, ServiceMargin};
use super::tiers::TierReach;
use super::{Headroom, fix};
use crate::studies::shared::limits::control_plane::{self, ETCD_DAYS_MIN, EtcdOutlook};
use crate::studies::shared::limits::limit::{Kind, Limit};
use crate::studies::shared::margins::{Margin, unjudged_resources};
use crate::studies::shared::remedies::remedy_for_margin;
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::internal::answer::{Answer, DEPENDS_ON_REPLICAS, Entry, Label, NextStep, Topic, Weight};
use reports::internal::assumed_replicas_warning;
use reports::{Cell, Column, Detail, Row, StudyResult, set_flags, show_value, significant};
use serde_json::{Value, json};
use sim_eks::internal::RequestStream;
use sim_eks::plan::WorkloadCall;
use sim_eks::quantity::{Tier, counted};
use sim_kernel::internal::CompactSort;
use sim_study::{Unit, VerdictStatus};

/// The number of limits in the short table: at least the first figure, and at most the second.
const SHOWN_LIMITS: [usize; 2] = [3, 5];
/// The ratio of measured to simulated latency from which the model is said to be off. The value is an assumption.
const NOTABLE_LATENCY_RATIO: f64 = 3.0;
/// The worst ratio of the predicted to the real load at the first 429. Source: `docs/model/validation.md`.
const API_OVERESTIMATE_MAX: f64 = 2.0;

pub(super) fn tier_name(tier: Tier) -> String {
    if tier == Tier::Standard { "Standard".to_owned() } else { tier.to_string().to_uppercase() }
}

/// Formats a growth factor, rounded down so that it never promises too much.
fn format_factor(factor: f64) -> String {
    let scale = if factor < 1.5 {
        100.0
    } else if factor < 20.0 {
        10.0
    } else {
        1.0
    };
    format!("{}x", (factor * scale + 1e-6).floor() / scale)
}

fn format_days(days: f64) -> String {
    let units = [(1.0, "day"), (24.0, "hour"), (1440.0, "minute")];
    let (per_day, unit) = units.into_iter().find(|(per_day, _)| days * per_day >= 2.0).unwrap_or((86_400.0, "second"));
    counted((days * per_day) as usize, unit)
}

pub(super) fn format_percent(fraction: f64) -> String {
    if fraction < 0.005 { "< 1 %".to_owned() } else { format!("{:.0} %", fraction * 100.0) }
}

pub(super) fn build_result(
    study: &Headroom<'_>,
    limits: &[Limit],
    margins: &[ServiceMargin],
    tiers: &[TierReach],
    empty: StudyResult,
) -> StudyResult {
    let size = study.data_plane_at(1.0).0;
    let etcd = control_plane::etcd_outlook(&study.model, study.tier(), size);
    let nearest = limits.iter().find(|limit| limit.is_known() && limit.breaks_at.is_some());
    let doubtful =
        margins.iter().filter(|it| it.is_doubtful).map(|it| study.model.workload_full_name(it.margin.workload));
    let doubtful: Vec<String> = doubtful.collect();
    let (verdict, headline) = match (conclusion(study, limits, nearest, etcd), services::first_failure(study, margins))
    {
        ((_, growth), Some(failure)) => {
            (VerdictStatus::Missed, format!("A service has no margin left: {failure}. {growth}"))
        }
        ((VerdictStatus::Met, growth), None) if !doubtful.is_empty() => {
            (VerdictStatus::Open, format!("{DEPENDS_ON_REPLICAS}. {growth}"))
        }
        (conclusion, None) => conclusion,
    };
    let fix = nearest.and_then(|nearest| fix::for_limit(study, nearest, limits, tiers));
    let (streams, demand) = control_plane::demand(&study.model, study.tier(), size);
    let is_load_known = control_plane::is_load_known(&study.model);
    let busiest = control_plane::busiest(&streams, &demand, |_| true).filter(|_| is_load_known);
    let today = tiers.iter().find(|tier| tier.tier == study.tier()).and_then(|tier| tier.replays.first());
    let cheapest = tiers.iter().find(|tier| tier.reach() > study.required_growth).filter(|_| is_load_known);

    let mut answer = Answer::naming_verdict(Some(verdict), vec![headline], "");
    answer.extend((!doubtful.is_empty()).then(|| Label::Caveat.entry(assumed_replicas_warning(&doubtful).text)));
    let caveats = [latency_caveat(&streams, today), margin_caveat(study, limits), fixed_size_caveat(study, limits)];
    answer.extend(caveats.into_iter().flatten().map(|text| Label::Caveat.entry(text)));
    let is_etcd_first = matches!(etcd, EtcdOutlook::FullInDays(days) if days < ETCD_DAYS_MIN)
        || nearest.is_some_and(|limit| limit.today.kind == Kind::EtcdSize);
    let largest = study.model.objects.api_load.observed.describe_largest_resource().filter(|_| is_etcd_first);
    answer.extend(largest.map(|it| {
        Label::Why.entry(format!("etcd fills up, and {it}. Delete what is not needed before you buy a tier"))
    }));
    answer.extend(describe_tiers(study, tiers).map(|text| Label::Tier.entry(text)));
    for (text, sets) in describe_fixes(study, margins, fix.as_ref()) {
        let in_full = if sets.is_empty() { text.clone() } else { format!("{text}. Try it with {}", set_flags(&sets)) };
        let brief = if verdict == VerdictStatus::Met { format!("Only to grow further: {text}") } else { text };
        answer.add(Label::Fix.entry(brief).in_full(in_full));
        answer.extend((!sets.is_empty()).then(|| Entry::context(Topic::Change, Weight::Useful, set_flags(&sets))));
    }
    if let Some(command) = next_command(study, nearest) {
        answer.add(Label::NextStep.entry(format!("to see it break: {command}")).only_in_account());
        answer.suggest(NextStep::Command(command));
    }
    answer.extend(busiest.as_ref().map(|busiest| Label::PeakLoad.entry(describe_load(study, &streams, busiest))));
    answer.extend(describe_unmeasured(study, limits, margins, etcd).map(|text| Label::InputToVerify.entry(text)));
    answer.screen.not_covered.push("failures, for which ekssim size plans".to_owned());
    let named = json!({
        "growth": nearest.and_then(|limit| limit.breaks_at),
        "required_growth": study.required_growth,
        "horizon": study.horizon(),
        "limits": limits.iter().map(limit_json).collect::<Vec<_>>(),
        "margins": margins.iter().map(|it| it.to_json(&study.model)).collect::<Vec<_>>(),
        "etcd_days": if let EtcdOutlook::FullInDays(days) = etcd { Some(days) } else { None },
        "busiest_client": busiest.map(|(name, share)| json!({ "name": name, "cpu_share": share })),
        "cheapest_tier": cheapest.map(|tier| tier.tier.to_string()),
        "fix": fix.map(|fix| json!({ "name": fix.text, "set": fix.sets, "growth": fix.next_limit })),
    });
    let mut rows = limit_rows(study, limits, etcd);
    rows.extend(margins.iter().map(|it| it.row(&study.model)));
    rows.compact_sort_by_key(|row| (row.is_minor, row.outcome != Some(VerdictStatus::Missed)));
    let columns = [("used", "used"), ("breaks_at", "breaks at"), ("effect", "what happens")];
    let columns: Vec<Column> = columns.map(|(name, heading)| Column::new(name, heading)).into();
    answer.screen.add_rows("limit", "limit", &columns, &rows);
    let result = StudyResult {
        title: format!("Headroom of {}", study.model.cluster.name),
        verdict: Some(verdict),
        named: [("headroom".to_owned(), named)].into(),
        heading: "limit".to_owned(),
        columns,
        rows,
        details: [tiers_table(study, tiers)]
            .into_iter()
            .chain(today.map(|today| load_table(&streams, today)))
            .collect(),
        notes: notes(study),
        pictures: charts(study, tiers),
        ..empty
    };
    result.with_answer(answer)
}

/// Returns the fix for the thinnest margin if it is missed, and that for the nearest limit, each with its settings.
fn describe_fixes(
    study: &Headroom<'_>,
    margins: &[ServiceMargin],
    fix: Option<&fix::Fix>,
) -> Vec<(String, Vec<String>)> {
    let remedy = margins.first().filter(|it| it.is_missed).and_then(|it| remedy_for_margin(&study.model, &it.margin));
    let of_limit = fix.map(|fix| {
        let reach =
            fix.next_limit.map(|growth| format!(", to reach about {}", format_factor(growth))).unwrap_or_default();
        let is_short = fix.next_limit.is_some_and(|growth| growth <= study.required_growth);
        (
            format!("{}{reach}{}", fix.text, if is_short { ", where the next limit breaks" } else { "" }),
            fix.sets.clone(),
        )
    });
    remedy
        .map(|remedy| (format!("To widen the margin, {}", remedy.name), remedy.sets))
        .into_iter()
        .chain(of_limit)
        .collect()
}

fn conclusion(
    study: &Headroom<'_>,
    limits: &[Limit],
    nearest: Option<&Limit>,
    etcd: EtcdOutlook,
) -> (VerdictStatus, String) {
    let required = study.required_growth;
    let text = match nearest.and_then(|limit| Some((limit.breaks_at?, &limit.today))) {
        None if !limits.iter().any(Limit::is_known) => {
            "No limit could be judged. Add your cluster and workloads, or the output of ekssim snapshot".to_owned()
        }
        None if !study.has_own_pods() => {
            format!("The control plane holds until its load has grown {}", format_factor(study.horizon()))
        }
        None => format!("No known limit breaks before the cluster has grown {}", format_factor(study.horizon())),
        Some((growth, usage)) if growth <= 1.0 => {
            format!("A limit is broken today: {} ({})", usage.name, usage.effect)
        }
        Some((growth, usage)) if growth <= required => {
            format!(
                "The cluster can grow {}, not {}. First to run out: {}",
                format_factor(growth),
                format_factor(required),
                usage.name
            )
        }
        Some((growth, usage)) => {
            format!("The cluster can grow {}. First to run out: {}", format_factor(growth), usage.name)
        }
    };
    if nearest.is_some_and(|limit| limit.breaks_within(required)) {
        return (VerdictStatus::Missed, text);
    }
    if let EtcdOutlook::FullInDays(days) = etcd
        && days < ETCD_DAYS_MIN
    {
        return (
            VerdictStatus::Missed,
            format!("etcd is full in {} at its present growth, and all writes then fail", format_days(days)),
        );
    }
    match limits.iter().find(|limit| limit.breaks_within(required)) {
        Some(Limit { today, breaks_at, .. }) => {
            let at = format_factor(breaks_at.unwrap_or(1.0));
            (
                VerdictStatus::Open,
                format!("A limit that is not measured breaks at {at} on assumed values: {}", today.name),
            )
        }
        None if !limits.iter().any(Limit::is_known) => (VerdictStatus::Open, text),
        None if !study.has_own_pods() => {
            (VerdictStatus::Open, format!("Without your cluster and workloads, nodes and pods were not judged. {text}"))
        }
        None => (VerdictStatus::Met, text),
    }
}

fn limit_json(limit: &Limit) -> Value {
    let (usage, is_known) = (&limit.today, limit.is_known());
    json!({
        "kind": usage.kind.name(),
        "name": usage.name,
        "measured": is_known,
        "used": (is_known || limit.breaks_at.is_some()).then_some(usage.used),
        "breaks_at": limit.breaks_at,
        "simulated": limit.is_confirmed,
        "effect": usage.effect,
    })
}

fn limit_rows(study: &Headroom<'_>, limits: &[Limit], etcd: EtcdOutlook) -> Vec<Row> {
    let row = |limit: &Limit| {
        let (usage, is_known) = (&limit.today, limit.is_known());
        let assumed = if is_known { "" } else { " (assumed)" };
        let used = Cell::figure(Unit::Share, usage.used, format_percent(usage.used));
        let (used, breaks_at) = match limit.breaks_at {
            Some(growth) if growth <= 1.0 => (used, Cell::figure(Unit::Count, growth, "today")),
            Some(growth) => (used, Cell::figure(Unit::Count, growth, format_factor(growth))),
            None if is_known => (used, Cell::words(format!("> {}", format_factor(study.horizon())))),
            None => (Cell::words("not measured"), Cell::words("")),
        };
        let outcome = match (limit.breaks_within(study.required_growth), is_known) {
            (true, true) => Some(VerdictStatus::Missed),
            (true, false) => Some(VerdictStatus::Open),
            (false, _) => is_known.then_some(VerdictStatus::Met),
        };
        let name = format!("{}{}", usage.name, if limit.breaks_at.is_some() { assumed } else { "" });
        Row { name, outcome, cells: vec![used, breaks_at, Cell::words(&usage.effect)], ..Row::default() }
    };
    let (judged, unmeasured): (Vec<&Limit>, Vec<&Limit>) =
        limits.iter().partition(|it| it.is_known() || it.breaks_at.is_some());
    let shown = limits
        .iter()
        .filter(|it| it.breaks_at.is_some())
        .count()
        .clamp(SHOWN_LIMITS[0], SHOWN_LIMITS[1])
        .min(judged.len());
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

fn describe_reach(study: &Headroom<'_>, tier: &TierReach) -> String {
    match tier.reach() {
        growth if growth <= 1.0 => "is too small today".to_owned(),
        growth if growth.is_finite() => format!("reaches {}", format_factor(growth)),
        _ => format!("reaches {} or more", format_factor(study.horizon())),
    }
}

fn describe_tiers(study: &Headroom<'_>, tiers: &[TierReach]) -> Option<String> {
    let own = tiers.iter().find(|tier| tier.tier == study.tier()).filter(|it| it.limits.iter().any(Limit::is_known))?;
    let enough = tiers.iter().find(|tier| tier.reach() > study.required_growth);
    // Name the cheapest tier that is enough or, if that is the cluster's own, the next one that reaches further.
    let other =
        enough.filter(|it| it.tier != own.tier).or_else(|| tiers.iter().find(|it| it.reach() > own.reach() * 1.05));
    let mut text = format!("{} {}", tier_name(own.tier), describe_reach(study, own));
    if own.nearest().is_some_and(|(_, limit)| may_be_enlarged(study, limit.today.kind)) {
        text += ", unless EKS enlarges it";
    }
    if let Some(other) = other {
        let added = other.usd_a_month - own.usd_a_month;
        let (price, direction) = (Cell::usd(added.abs()).text, if added < 0.0 { "less" } else { "more" });
        text +=
            &format!(". {} {}, for {price} a month {direction}", tier_name(other.tier), describe_reach(study, other));
    }
    match enough {
        None if study.required_growth <= 1.0 => text += ". No tier is enough",
        None => text += &format!(". No tier reaches {}", format_factor(study.required_growth)),
        Some(_) => {}
    }
    Some(text)
}

fn next_command(study: &Headroom<'_>, nearest: Option<&Limit>) -> Option<String> {
    let (growth, kind) = (nearest?.breaks_at?, nearest?.today.kind);
    if matches!(kind, Kind::ServiceLoad | Kind::Ec2Quota) || kind == Kind::ApiSeats && !nearest?.is_confirmed {
        return None;
    }
    let mut sets = study.sets.clone();
    sets.push(format!("growth={}", if growth > 1.0 { significant(growth * 1.25, 2) } else { "1".to_owned() }));
    sets.extend(may_be_enlarged(study, kind).then(|| "scaling.enabled=false".to_owned()));
    Some((study.format_command)(&sets))
}

/// Returns whether EKS may move a limit by enlarging a standard control plane. It does not publish when, or how far.
fn may_be_enlarged(study: &Headroom<'_>, kind: Kind) -> bool {
    study.tier() == Tier::Standard && matches!(kind, Kind::ApiCpu | Kind::ApiSeats | Kind::ApiMemory)
}

fn describe_load(study: &Headroom<'_>, streams: &[RequestStream], (name, share): &(String, f64)) -> String {
    let observed = &study.model.objects.api_load.observed;
    let rate = significant(streams.iter().map(|stream| stream.requests.per_second).sum(), 3);
    let window =
        observed.window.map(|it| format!("{} of ", show_value(Unit::Seconds, it.as_secs_f64()))).unwrap_or_default();
    let source = if observed.source.is_empty() { String::new() } else { format!(", from {window}{}", observed.source) };
    format!("{rate} API requests a second{source}. Busiest: {name}, with {} of their CPU time", format_percent(*share))
}

/// Names what was not judged for lack of a measurement, and how to get it.
fn describe_unmeasured(
    study: &Headroom<'_>,
    limits: &[Limit],
    margins: &[ServiceMargin],
    etcd: EtcdOutlook,
) -> Option<String> {
    let margins: Vec<Margin> = margins.iter().map(|it| it.margin.clone()).collect();
    let unjudged = unjudged_resources(&study.model, &margins).filter(|_| study.has_own_pods());
    let unjudged = unjudged.map(|resources| format!("{resources} margins"));
    let lacks = |kind: Kind| limits.iter().any(|limit| limit.today.kind == kind && !limit.is_known());
    let topics = [
        (
            limits.iter().any(|it| matches!(it.today.kind, Kind::NodeGroup(_)) && !it.is_known()),
            "the maximum of node groups",
        ),
        (lacks(Kind::ApiCpu), "API load"),
        (lacks(Kind::PodCreation), "pod churn"),
        (etcd == EtcdOutlook::Unmeasured, "etcd's growth"),
        (lacks(Kind::Subnet), "subnet sizes"),
        (lacks(Kind::FargateVcpus), "the Fargate quota"),
        (lacks(Kind::CoreDns), "DNS load"),
        (study.has_own_pods() && study.model.objects.measured.ec2_quotas.is_empty(), "EC2 quotas"),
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
    (!names.is_empty()).then(|| format!("Not measured, so not judged: {}. {advice}", names.join(", ")))
}

/// Returns the mean latency that was measured for the requests of one verb.
fn measured_latency_s(streams: &[RequestStream], call: WorkloadCall) -> Option<f64> {
    let measured = streams
        .iter()
        .filter(|it| it.call == call)
        .filter_map(|it| Some((it.requests.measured_latency_s?, it.requests.per_second)));
    let (seconds, rate) =
        measured.fold((0.0, 0.0), |(seconds, sum), (latency, rate)| (seconds + latency * rate, sum + rate));
    (rate > 0.0).then(|| seconds / rate)
}

fn verb_name(call: WorkloadCall) -> &'static str {
    match call {
        WorkloadCall::Get => "get",
        WorkloadCall::List => "list",
        WorkloadCall::Watch => "watch",
        WorkloadCall::Create => "create",
        WorkloadCall::Update => "update",
        WorkloadCall::Apply => "patch",
    }
}

/// Explains a node group that is well used, but never fills.
fn fixed_size_caveat(study: &Headroom<'_>, limits: &[Limit]) -> Option<String> {
    let is_group = |limit: &Limit| matches!(limit.today.kind, Kind::NodeGroup(_) | Kind::NodePool(..));
    let stays = |limit: &&Limit| is_group(limit) && limit.breaks_at.is_none() && limit.today.used > 0.5;
    let name = &limits.iter().find(stays)?.today.name;
    let horizon = format_factor(study.horizon());
    Some(format!(
        "stores, singletons and add-ons keep their replicas and their memory, and only a measured load of theirs is judged. That is why this limit lasts until {horizon}: {name}"
    ))
}

fn margin_caveat(study: &Headroom<'_>, limits: &[Limit]) -> Option<String> {
    let is_api = |limit: &&Limit| limit.is_known() && matches!(limit.today.kind, Kind::ApiCpu | Kind::ApiSeats);
    let growth = limits.iter().filter(is_api).find_map(|limit| limit.breaks_at)?;
    (growth > study.required_growth && growth <= study.required_growth * API_OVERESTIMATE_MAX).then(|| {
        "the API's margin is thin: a real API server broke at as little as half of the predicted load".to_owned()
    })
}

fn latency_caveat(streams: &[RequestStream], today: Option<&Replay>) -> Option<String> {
    let frequent = today.filter(|replay| replay.keeps_up)?.verbs.iter().filter(|verb| verb.offered_per_s >= 1.0);
    let pairs = frequent.filter_map(|verb| Some((verb.call, measured_latency_s(streams, verb.call)?, verb.latency_s?)));
    let (call, measured, simulated) = pairs.max_by(|a, b| (a.1 / a.2).total_cmp(&(b.1 / b.2)))?;
    let [shown, expected] = [measured, simulated].map(|seconds| show_value(Unit::Seconds, seconds));
    (measured > NOTABLE_LATENCY_RATIO * simulated).then(|| {
        format!(
            "a real {} takes {shown}, and a simulated one {expected}, so the charts are too optimistic",
            verb_name(call)
        )
    })
}

fn tiers_table(study: &Headroom<'_>, tiers: &[TierReach]) -> Detail {
    let row = |tier: &TierReach| {
        let reach = match tier.nearest() {
            Some((growth, _)) => Cell::figure(Unit::Count, growth, format_factor(growth)),
            None if tier.limits.iter().any(Limit::is_known) => {
                Cell::words(format!("> {}", format_factor(study.horizon())))
            }
            None => Cell::words("not measured"),
        };
        let cells =
            vec![reach, Cell::words(tier.nearest().map_or("", |(_, it)| &it.today.name)), Cell::usd(tier.usd_a_month)];
        Row { name: tier_name(tier.tier), cells, ..Row::default() }
    };
    let columns = [("reaches", "reaches"), ("limit", "first limit"), ("price", "a month")];
    Detail {
        heading: "tier".to_owned(),
        columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
        rows: tiers.iter().map(row).collect(),
    }
}

fn load_table(streams: &[RequestStream], today: &Replay) -> Detail {
    let rate = |per_second: f64| Cell::figure(Unit::Count, per_second, format!("{}/s", significant(per_second, 3)));
    let time = |seconds: Option<f64>| {
        seconds.map_or_else(Cell::default, |it| Cell::figure(Unit::Seconds, it, show_value(Unit::Seconds, it)))
    };
    let rows = today.verbs.iter().map(|verb| Row {
        name: verb_name(verb.call).to_owned(),
        cells: vec![
            rate(verb.offered_per_s),
            rate(verb.served_per_s),
            time(measured_latency_s(streams, verb.call)),
            time(verb.latency_s),
        ],
        ..Row::default()
    });
    let columns = [
        ("offered", "offered"),
        ("served", "served"),
        ("measured", "measured mean latency"),
        ("simulated", "simulated mean latency"),
    ];
    Detail {
        heading: "API requests today".to_owned(),
        columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
        rows: rows.collect(),
    }
}

fn notes(study: &Headroom<'_>) -> Vec<String> {
    let growing = study
        .growing
        .replicas(&study.model, 2.0)
        .iter()
        .zip(&study.model.deployments)
        .filter(|(grown, it)| **grown > it.replicas)
        .count();
    vec![
        format!(
            "Growth multiplies traffic, API requests, pod churn, and the replicas and HPA bounds of {}. Stores, singletons and \
             add-ons keep their replicas. No zone fails: ekssim size answers that question.",
            counted(growing, "workload")
        ),
        format!(
            "Arithmetic gives each limit, and single runs correct the nearest of the nodes and of the API. The API breaks at \
             its first 429, or when reads or writes take over 1 s. etcd must last {ETCD_DAYS_MIN} days."
        ),
        "Standard is judged at its present size, or at that which EKS is assumed to give its node count. EKS also scales it \
         up under load, but does not publish how far. Its rate limits for pods, and the cores of all tiers, are assumed."
            .to_owned(),
        "To add a measurement, pass scrapes of /metrics or an audit log with -f, or use --set with workload.churn, \
         coredns.names_per_second or fargate.vcpus. For EC2 quotas, pass the output of aws service-quotas \
         list-service-quotas --service-code ec2. Other instances of the account count against them too."
            .to_owned(),
    ]
}

fn charts(study: &Headroom<'_>, tiers: &[TierReach]) -> Vec<Diagram> {
    let assumed = if control_plane::is_load_known(&study.model) { "" } else { " (assumed load)" };
    let chart = |title: &str, y: Axis, value: fn(&Replay) -> Option<f64>| {
        let dot = |replay: &Replay| {
            let verdict = (!replay.keeps_up).then_some(VerdictStatus::Missed);
            Some(Dot { x: replay.growth, y: Some(value(replay)?), verdict, ..Dot::default() })
        };
        // There are four styles of line, and the fifth tier adds nothing if the fourth reaches the horizon.
        let is_last_needed =
            study.tier() == Tier::Xl8 || tiers.iter().any(|it| it.tier == Tier::Xl4 && it.nearest().is_some());
        let curves = tiers
            .iter()
            .filter(|it| it.tier != Tier::Xl8 || is_last_needed)
            .map(|tier| Curve::line(tier_name(tier.tier), tier.replays.iter().filter_map(dot).collect()));
        let limit = (study.required_growth > 1.0)
            .then(|| (study.required_growth, format!("asked for: {}", format_factor(study.required_growth))));
        let x = Axis { limit, ..Axis::new("growth, as a multiple of today's load", Unit::Count) };
        Diagram::Scatter(Scatter { title: format!("{title}, by tier{assumed}"), x, y, curves: curves.collect() })
    };
    let is_slow = tiers.iter().flat_map(|tier| &tier.replays).any(|replay| replay.p99_s > Some(SLO_SECONDS / 4.0));
    let latency = Axis { limit: is_slow.then(|| (SLO_SECONDS, "SLO: 1 s".to_owned())), ..Axis::new("", Unit::Seconds) };
    vec![
        chart("Latency p99 of API reads and writes", latency, |replay| replay.p99_s),
        chart("API requests that fail or are not served", Axis::new("", Unit::Share), |replay| Some(replay.unserved)),
    ]
}
