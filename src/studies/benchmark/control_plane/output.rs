//! The report of suite 4: the breaking points with their assumptions, the fees, latency against load, and the endpoint modes.

use super::breaking_point::BreakingPoint;
use super::{ControlPlaneBenchmark, ENDPOINT_MODES, Load, LoadKind, REPLICATIONS, supported_nodes};
use crate::studies::benchmark::text_table;
use crate::studies::shared::limits::tiers::{TIERS, TierReach, tier_name};
use reports::answer::{Answer, Entry};
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::results::short_answer::Topic;
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Detail, Row, StudyResult, show_value};
use serde_json::json;
use sim_eks::preflight::control_plane_parameters;
use sim_study::{Findings, Unit, VerdictStatus};

fn count(amount: f64) -> String {
    if amount < 100.0 { amount.to_string() } else { show_value(Unit::Count, amount) }
}

fn amount_cell(point: &BreakingPoint<'_>) -> Cell {
    let more = if point.limit.is_some() { "" } else { "> " };
    let (assumed, computed) = (point.assumption().map_or("", |_| "*"), point.overload.map_or("†", |_| ""));
    Cell::figure(Unit::Count, point.amount, format!("{more}{}{assumed}{computed}", count(point.amount)))
}

fn explanation(point: &BreakingPoint<'_>) -> Row {
    let (limit, method) =
        (point.limit.map_or("", |it| &it.today.name), point.overload.map_or("arithmetic", |_| "replay"));
    let texts = [point.failure().1, limit, method, point.assumption().unwrap_or("")];
    let name = format!("{}, {}", point.load.unit(), tier_name(point.tier.tier));
    row(&name, [amount_cell(point)].into_iter().chain(texts.map(Cell::words)))
}

fn row(name: &str, cells: impl IntoIterator<Item = Cell>) -> Row {
    Row { name: name.to_owned(), cells: cells.into_iter().collect(), ..Row::default() }
}

fn columns(headings: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<Column> {
    headings.into_iter().map(|heading| Column::new(heading.as_ref(), heading.as_ref())).collect()
}

/// Shows a value without an interval, which would suggest an accuracy that the model lacks.
fn figure(unit: Unit, value: Option<f64>) -> Cell {
    value.map_or_else(Cell::default, |value| Cell::figure(unit, value, show_value(unit, value)))
}

pub(super) fn build_result(
    results: &[(&Load, Vec<TierReach>)],
    endpoints: &[Findings],
    empty: StudyResult,
) -> StudyResult {
    let points: Vec<Vec<BreakingPoint<'_>>> =
        results.iter().map(|(load, tiers)| tiers.iter().map(|it| BreakingPoint::of(load, it)).collect()).collect();
    let rows_of = |cell: &dyn Fn(&BreakingPoint<'_>) -> Cell| -> Vec<Row> {
        points.iter().map(|of_load| row(of_load[0].load.unit(), of_load.iter().map(cell))).collect()
    };
    let latencies = Detail {
        heading: "API p99 at the highest replayed load that is served".to_owned(),
        columns: columns(TIERS.map(tier_name)),
        rows: rows_of(&|point| {
            point.served.last().and_then(|replay| point.latency(replay)).cloned().unwrap_or_default()
        }),
    };
    let mut rows = rows_of(&amount_cell);
    rows.push(row("a month", points[0].iter().map(|point| Cell::usd(point.tier.usd_a_month))));
    let mut explanations = Detail {
        heading: "breaking point".to_owned(),
        columns: columns(["load", "SLO", "limit", "found by", "assumes"]),
        rows: points.iter().flatten().map(explanation).collect(),
    };
    explanations.columns[1].heading = "what fails above it".to_owned();
    let loads = results.iter().map(|(load, _)| {
        let time = show_value(Unit::Seconds, load.measured_time().as_secs_f64());
        format!(
            "{}: {} Each load is replayed {REPLICATIONS} times for {time}.",
            load.model.scenario, load.model.question
        )
    });
    let result = StudyResult {
        title: "Control plane capacity, suite 4".to_owned(),
        heading: "serves up to".to_owned(),
        named: [
            ("suite".to_owned(), json!(ControlPlaneBenchmark::SUITE)),
            ("breaking_points".to_owned(), points.iter().flatten().map(BreakingPoint::to_json).collect()),
        ]
        .into(),
        columns: columns(TIERS.map(tier_name)),
        rows,
        details: vec![latencies, endpoints_table(endpoints), explanations, tiers_table(results[0].0), assumptions()],
        notes: loads.chain([METHOD.to_owned()]).collect(),
        pictures: points.iter().map(|of_load| chart(of_load)).collect(),
        ..empty
    };
    result.with_answer_and_tables(answer(&points), 1)
}

/// The headline has only what was simulated.
fn answer(points: &[Vec<BreakingPoint<'_>>]) -> Answer {
    let simulated = |tier: usize| {
        let found =
            points.iter().map(|of_load| &of_load[tier]).filter(|point| point.overload.is_some() && point.amount > 0.0);
        found
            .map(|it| format!("{} {}", count(it.amount), it.load.unit()))
            .reduce(|all, next| format!("{all} or {next}"))
    };
    let mut answer = Answer::new(match simulated(0) {
        Some(loads) => {
            format!("At its assumed initial size, Standard serves one client process up to about {loads}")
        }
        None => "The replays find no load up to which Standard keeps up and beyond which it does not".to_owned(),
    });
    if let Some(loads) = simulated(1) {
        let more = Cell::usd((points[0][1].tier.usd_a_month - points[0][0].tier.usd_a_month).round()).text;
        answer.add(Entry::conclusion(format!("The next step up, XL, costs {more} a month more and serves {loads}")));
    }
    for point in points.iter().map(|of_load| &of_load[0]).filter(|point| point.overload.is_some()) {
        let text = format!("Beyond Standard's limit for {}, {}", point.load.model.title, point.failure().1);
        answer.add(Entry::context(Topic::Load, text).in_details());
    }
    let caveat = format!(
        "a figure with * rests on a size or rate that AWS does not publish, and is proportional to our estimate of it. One with † is \
         arithmetic, and was not simulated. Kubernetes supports only {} nodes",
        count(supported_nodes())
    );
    answer.add(Label::Caveat.entry(caveat).under(Topic::Assumed));
    answer
}

const METHOD: &str = "Each load rises alone from its scenario's value. It doubles, and ends with 0.9 and 1.25 times a tier's \
    computed limit. A figure is the highest load that is served, rounded down to two digits. Every tier \
    has as many watchers in all as Standard. A load is served if no request gets 429, 97 % of each verb's requests complete, and the \
    p99 meets the Kubernetes SLOs: 1 s, and 30 s for lists. The latency is that of the replayed lists or updates at their client, \
    with its 95 % interval. A cross marks a load that is not served, and has the p99 of the requests that are. \
    Rate limits, and memory and etcd's size beyond the supported number of nodes, are arithmetic.";

fn tiers_table(load: &Load) -> Detail {
    let mut table = text_table("tiers", &["API servers", "cores each*", "GiB each*", "seats in all", "etcd, GB"], &[]);
    for tier in TIERS {
        let parameters = control_plane_parameters(&load.model, tier, 0);
        let (api, seats) = (&parameters.api_server, parameters.api_server.count * parameters.flow_control.seats);
        let values = [api.count as f64, api.cores as f64, api.memory_gib, seats as f64, parameters.etcd.quota_gb];
        table.rows.push(row(&tier_name(tier), values.map(|value| figure(Unit::Count, Some(value)))));
    }
    table
}

fn assumptions() -> Detail {
    let rows: [&[&str]; 3] = [
        &[
            "The cores of each tier",
            "The limits for lists and writes are proportional to them, and AWS does not publish them",
        ],
        &["Standard keeps the size for its node count", "EKS also enlarges it under load, after some minutes"],
        &[
            "One process sends the lists or writes",
            "Its connections reliably reach only half of the API servers. Many processes would reach all",
        ],
    ];
    text_table("assumptions that could reverse a ranking", &["why"], &rows)
}

fn endpoints_table(endpoints: &[Findings]) -> Detail {
    let of_mode = |(mode, findings): (&&str, &Findings)| {
        let value = |metric: &str| Cell::measured(findings, metric).value;
        let latencies =
            ["kubelet", "admin", "ci"].map(|class| figure(Unit::Seconds, value(&format!("api.latency.p50.{class}"))));
        row(mode, latencies.into_iter().chain([figure(Unit::Share, value("api.availability"))]))
    };
    Detail {
        heading: "endpoint, from the VPC".to_owned(),
        columns: columns(["kubelet p50", "admin p50", "CI p50", "served"]),
        rows: ENDPOINT_MODES.iter().zip(endpoints).map(of_mode).collect(),
    }
}

/// Plots latency against the logarithm of the load, up to the first load that is not served.
fn chart(points: &[BreakingPoint<'_>]) -> Diagram {
    let (load, mut curves) = (points[0].load, Vec::new());
    let position = |growth| libm::log10(load.amount(growth).max(1.0));
    for point in points {
        let mut dots = Vec::new();
        for replay in point.tier.replays.iter().take(point.served.len() + 1) {
            let Some(dot) = point.latency(replay).and_then(|cell| Dot::of(position(replay.growth), cell)) else {
                continue;
            };
            dots.push(Dot { verdict: replay.overload.map(|_| VerdictStatus::Missed), ..dot });
        }
        curves.push(Curve::line(tier_name(point.tier.tier), dots));
    }
    let (low, high) = (position(1.0), curves.iter().flat_map(|curve| &curve.dots).map(|dot| dot.x).fold(0.0, f64::max));
    let round_loads = (0..9).flat_map(|power| [1, 2, 5].map(|digit| f64::from(digit * 10_u32.pow(power))));
    // Neighboring ticks are at most a factor of 2.5 apart.
    let ticks =
        round_loads.map(|it| (libm::log10(it), count(it))).filter(|(x, _)| (low - 0.39..high + 0.39).contains(x));
    let x = Axis { ticks: ticks.collect(), ..Axis::new(load.unit(), Unit::Count) };
    let title =
        format!("p99 of {} against {}", if load.kind == LoadKind::Lists { "lists" } else { "updates" }, load.unit());
    Diagram::Scatter(Scatter { title, x, y: Axis::new("", Unit::Seconds), curves })
}
