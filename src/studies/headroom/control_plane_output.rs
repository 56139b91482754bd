//! What `ekssim headroom` says about the control plane: the tiers, the replayed load, and a chart of latency and of errors.

use super::Headroom;
use super::output::{format_factor, format_percent};
use crate::studies::shared::limits::control_plane;
use crate::studies::shared::limits::limit::{Kind, Limit};
use crate::studies::shared::limits::replay::{Replay, SLO_SECONDS};
use crate::studies::shared::limits::tiers::{TierReach, tier_name};
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::{Cell, Column, Detail, Row, show_value, significant};
use sim_eks::objects::Severity;
use sim_eks::plan::WorkloadCall;
use sim_eks::preflight::RequestStream;
use sim_eks::quantity::Tier;
use sim_study::{Unit, VerdictStatus};

/// The ratio of measured to simulated latency from which the model is said to be off. The value is an assumption.
const NOTABLE_LATENCY_RATIO: f64 = 3.0;
/// The worst ratio of the predicted to the real load at the first 429. Source: `docs/model/validation.md`.
const API_OVERESTIMATE_MAX: f64 = 2.0;

/// Returns the cheapest tier that bears the required growth. Tiers are bought for peaks, so one below the cluster's own
/// needs a measured peak without harm, and room for the model's error in every limit.
pub(super) fn cheapest_tier<'t>(study: &Headroom<'_>, tiers: &'t [TierReach]) -> Option<&'t TierReach> {
    let (objects, required) = (&study.model().objects, study.required_growth);
    let may_downgrade =
        objects.api_load.observed.has_daily_peak && !objects.defects.iter().any(|it| it.is(Severity::Missed));
    tiers.iter().find(|it| match it.tier < study.tier() {
        true => may_downgrade && it.certain_reach().min(study.horizon()) > required * API_OVERESTIMATE_MAX,
        false => it.reach() > required,
    })
}

fn describe_reach(study: &Headroom<'_>, tier: &TierReach) -> String {
    match tier
        .reach()
        .min(tier.limits.iter().filter(|it| it.is_judged()).find_map(|it| it.breaks_at).unwrap_or(f64::INFINITY))
    {
        growth if growth < tier.reach() => format!("reaches {} on assumed values", format_factor(growth)),
        growth if growth <= 1.0 => "is too small today".to_owned(),
        growth if growth.is_finite() => format!("reaches {}", format_factor(growth)),
        _ => format!("reaches {} or more", format_factor(study.horizon())),
    }
}

pub(super) fn describe_tiers(study: &Headroom<'_>, tiers: &[TierReach]) -> Option<String> {
    let own = tiers.iter().find(|tier| tier.tier == study.tier())?;
    (control_plane::is_load_known(study.model()) || own.nearest().is_some()).then_some(())?;
    let enough = cheapest_tier(study, tiers);
    // Name the cheapest tier that is enough or, if that is the cluster's own, the next one that reaches further.
    let other = enough
        .filter(|it| it.tier != own.tier)
        .or_else(|| tiers.iter().find(|it| it.tier > own.tier && it.reach() > own.reach() * 1.05));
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
        Some(it)
            if it.tier == own.tier
                && own.tier != Tier::Standard
                && !study.model().objects.api_load.observed.has_daily_peak =>
        {
            text += ". To judge a cheaper tier, measure a day or more with ekssim snapshot --prometheus URL"
        }
        Some(_) => {}
    }
    Some(text)
}

/// Returns whether EKS may move a limit by enlarging a standard control plane. It does not publish when, or how far.
pub(super) fn may_be_enlarged(study: &Headroom<'_>, kind: Kind) -> bool {
    study.tier() == Tier::Standard && matches!(kind, Kind::ApiCpu | Kind::ApiSeats | Kind::ApiMemory)
}

pub(super) fn describe_load(study: &Headroom<'_>, streams: &[RequestStream], (name, share): &(String, f64)) -> String {
    let observed = &study.model().objects.api_load.observed;
    let rate = significant(streams.iter().map(|stream| stream.requests.per_second).sum(), 3);
    let window =
        observed.window.map(|it| format!("{} of ", show_value(Unit::Seconds, it.as_secs_f64()))).unwrap_or_default();
    let source = if observed.source.is_empty() { String::new() } else { format!(", from {window}{}", observed.source) };
    format!("{rate} API requests a second{source}. Busiest: {name}, with {} of their CPU time", format_percent(*share))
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

pub(super) fn margin_caveat(study: &Headroom<'_>, limits: &[Limit]) -> Option<String> {
    let is_api = |limit: &&Limit| limit.is_known() && matches!(limit.today.kind, Kind::ApiCpu | Kind::ApiSeats);
    let growth = limits.iter().filter(is_api).find_map(|limit| limit.breaks_at)?;
    (growth > study.required_growth && growth <= study.required_growth * API_OVERESTIMATE_MAX).then(|| {
        "the API's margin is thin: a real API server broke at as little as half of the predicted load".to_owned()
    })
}

pub(super) fn latency_caveat(streams: &[RequestStream], today: Option<&Replay>) -> Option<String> {
    let frequent = today.filter(|replay| replay.keeps_up())?.verbs.iter().filter(|verb| verb.offered_per_s >= 1.0);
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

pub(super) fn tiers_table(study: &Headroom<'_>, tiers: &[TierReach]) -> Detail {
    let row = |tier: &TierReach| {
        let reach = match tier.nearest() {
            Some((growth, _)) => Cell::figure(Unit::Count, growth, format_factor(growth)),
            None if control_plane::is_load_known(study.model()) => {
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

pub(super) fn load_table(streams: &[RequestStream], today: &Replay) -> Detail {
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

pub(super) fn charts(study: &Headroom<'_>, tiers: &[TierReach]) -> Vec<Diagram> {
    let assumed = if control_plane::is_load_known(study.model()) { "" } else { " (assumed load)" };
    let chart = |title: &str, y: Axis, value: fn(&Replay) -> Option<f64>| {
        let dot = |replay: &Replay| {
            let verdict = (!replay.keeps_up()).then_some(VerdictStatus::Missed);
            Some(Dot { x: replay.growth, y: Some(value(replay)?), verdict, ..Dot::default() })
        };
        let curves =
            tiers.iter().map(|tier| Curve::line(tier_name(tier.tier), tier.replays.iter().filter_map(dot).collect()));
        let limit = (study.required_growth > 1.0)
            .then(|| (study.required_growth, format!("asked for: {}", format_factor(study.required_growth))));
        let x = Axis { limit, ..Axis::new("growth, as a multiple of today's load", Unit::Count) };
        Diagram::Scatter(Scatter { title: format!("{title}, by tier{assumed}"), x, y, curves: curves.collect() })
    };
    let is_slow = tiers.iter().flat_map(|tier| &tier.replays).any(|replay| replay.p99_s() > Some(SLO_SECONDS / 4.0));
    let latency = Axis { limit: is_slow.then(|| (SLO_SECONDS, "SLO: 1 s".to_owned())), ..Axis::new("", Unit::Seconds) };
    vec![
        chart("Latency p99 of API reads and writes", latency, Replay::p99_s),
        chart("API requests that fail or are not served", Axis::new("", Unit::Share), |replay| Some(replay.unserved)),
    ]
}
