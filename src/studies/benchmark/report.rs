//! What makes the result of suites 1 and 2 a report: the charts, the architectures, the assumptions and the method.

use super::ranking::Ranking;
use super::year::IncidentLoss;
use super::{row, text_table};
use crate::runs::trial::Trial;
use crate::studies::shared::year::NO_INCIDENT;
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::results::benchmark::{FigureRow, Sample};
use reports::results::short_answer::format_names;
use reports::{Cell, Column, Detail, Row, show_value, significant};
use scenarios::add_ons::is_add_on;
use sim_eks::Model;
use sim_eks::quantity::counted;
use sim_kernel::SortedSet;
use sim_study::Unit;

pub(super) fn cost_chart(ranking: &Ranking, total: &FigureRow, title: &str, names: &[String]) -> Diagram {
    let dot =
        |at: &usize| Some(Dot { label: names[*at].clone(), ..Dot::of(ranking.usd[*at], &total.samples[*at].mean)? });
    let cut = if total.samples.iter().any(|it| it.mean.is_unfinished) { ", until the runs end" } else { "" };
    Diagram::Scatter(Scatter {
        title: format!("{title} against cost{cut}"),
        x: Axis::new("monthly cost", Unit::Usd),
        y: Axis::new("", Unit::Seconds),
        curves: vec![Curve {
            label: String::new(),
            is_joined: false,
            dots: ranking.by_price.iter().filter_map(dot).collect(),
        }],
    })
}

/// Describes the cluster before the fault of a trial's first stored run, in the columns of [`architectures`].
pub(super) fn describe_cluster(trial: &Trial) -> Vec<Cell> {
    let (cluster, network) = (&trial.model.cluster, &trial.model.cluster.network);
    let baseline = trial.records.iter().find_map(|record| record.details.baseline.clone()).unwrap_or_default();
    let mut nodes = Vec::new();
    for (used, group) in baseline.node_groups.iter().zip(&cluster.node_groups) {
        let spot = if group.offerings.iter().any(|offering| offering.spot) { " (Spot)" } else { "" };
        nodes.extend(used.types.iter().map(|(instance_type, count)| format!("{count} {instance_type}{spot}")));
    }
    if !cluster.fargate_profiles.is_empty() {
        nodes.push("Fargate".to_owned());
    }
    let with_pods = baseline.pods_by_zone.iter().filter(|(_, pods)| **pods > 0).map(|(zone, _)| zone);
    let zones: SortedSet<&String> =
        baseline.node_groups.iter().flat_map(|it| it.zones.keys()).chain(with_pods).collect();
    let texts = [
        format_names(&nodes),
        format!("{} of {}", zones.len(), cluster.zones.iter().filter(|zone| zone.in_cluster).count()),
        trial.model.autoscaler.as_ref().map_or("none", |autoscaler| autoscaler.name()).to_owned(),
        if network.regional_nat { "regional".to_owned() } else { network.nat_gateways.len().to_string() },
        match (network.access.public, network.access.private) {
            (true, true) => "public and private".to_owned(),
            (true, false) => "public".to_owned(),
            _ => "private".to_owned(),
        },
        network.vpc_endpoints.len().to_string(),
    ];
    texts.map(Cell::words).into()
}

pub(super) fn architectures(names: &[String], descriptions: impl Iterator<Item = Vec<Cell>>) -> Detail {
    let headings =
        ["nodes in one run", "zones with nodes", "autoscaler", "NAT gateways", "API endpoint", "VPC endpoints"];
    let rows = names.iter().zip(descriptions).map(|(name, cells)| row(name, cells)).collect();
    Detail { rows, ..text_table("architectures", &headings, &[]) }
}

fn table_by_architecture(heading: &str, names: &[String], rows: Vec<Row>) -> Detail {
    Detail { heading: heading.to_owned(), columns: names.iter().map(|name| Column::new(name, name)).collect(), rows }
}

/// Each cell multiplies the events of a year by the time that one loses.
pub(super) fn year(ranking: &Ranking, names: &[String]) -> Detail {
    let mut rows: Vec<Row> = Vec::new();
    for incident in ranking.years.iter().flat_map(|year| &year.incidents) {
        let own = Vec::from_iter(ranking.years.iter().map(|year| year.of_incident(&incident.name)));
        let cell = |it: &Option<&IncidentLoss>| {
            let Some(it) = it else { return Cell::words("none") };
            let (each, a_year) = (show_value(Unit::Seconds, it.each.value()), it.seconds_a_year());
            let text = format!("{} × {each} = {}", significant(it.events_a_year, 3), format_time_lost(a_year));
            Cell::figure(Unit::Seconds, a_year, text)
        };
        let is_idle_baseline = incident.name == NO_INCIDENT && own.iter().flatten().all(|it| it.each.value() == 0.0);
        if !is_idle_baseline && rows.iter().all(|row| row.name != incident.name) {
            rows.push(row(&incident.name, own.iter().map(cell).collect()));
        }
    }
    rows.push(row("all", ranking.yearly.samples.iter().map(|it| it.mean.clone()).collect()));
    rows.push(row("by the users of", ranking.years.iter().map(|it| Cell::words(&it.service)).collect()));
    table_by_architecture("time lost in a year: events × time each", names, rows)
}

pub(super) fn format_time_lost(seconds: f64) -> String {
    if seconds > 0.0 && seconds < 0.5 { "< 1 s".to_owned() } else { show_value(Unit::Seconds, seconds.round()) }
}

pub(super) fn stress_tests(ranking: &Ranking, names: &[String]) -> Detail {
    let cell = |it: &Sample| if it.values.is_empty() { Cell::words("n/a") } else { it.mean.clone() };
    let rows = ranking.stress_tests.iter().map(|test| row(&test.when, test.samples.iter().map(cell).collect()));
    table_by_architecture("stress tests, which have no rate: time lost when …", names, rows.collect())
}

pub(super) fn describe_workloads(model: &Model) -> String {
    let (mut names, mut milli_cpu) = (Vec::new(), 0.0);
    for (_, workload) in model.deployments.iter().enumerate().filter(|(at, _)| !is_add_on(model, *at)) {
        names.push(format!("{} ({})", workload.name, counted(workload.replicas as usize, "pod")));
        milli_cpu += workload.requests.milli_cpu as f64 * f64::from(workload.replicas);
    }
    format!("The applications request {:.1} cores: {}.", milli_cpu / 1000.0, format_names(&names))
}

pub(super) fn assumptions() -> Detail {
    let rows: [&[&str]; 7] = [
        &[
            "The rates of the incidents",
            "Most rest on a few published events, and that of rollouts is assumed. Stress tests are not counted",
            "--rate NAME=RATE",
        ],
        &[
            "Pods spread only as their manifests say",
            "Karpenter and Auto Mode pack pods without a spread constraint onto few nodes, and Fargate draws their zones. A row says which settings it adds",
            "--set deployments.NAME.zone_skew=1",
        ],
        &[
            "Only stated calls are made",
            "Any call needs CoreDNS. Calls to the internet, which fail with their NAT gateway, are never simulated",
            "add [[calls]] with -f",
        ],
        &[
            "The time that EC2 takes to replace a dead instance",
            "It sets the recovery time of node groups",
            "--set node_group.impaired_detection=10m",
        ],
        &[
            "The time that a node takes to start",
            "It decides a burst. An Auto Mode node takes a third of the time of others, as in one published test",
            "--set instances.auto_mode_boot_percent=100",
        ],
        &[
            "The size of the workloads",
            "Nodes come in sizes, so one architecture may have the spare capacity that another must launch",
            "--set deployments.NAME.replicas=N",
        ],
        &[
            "The prices",
            "Discounts differ between EC2, Spot and Fargate, and leave NAT gateways alone",
            "--prices, --savings-plan",
        ],
    ];
    text_table("assumptions that could reverse a ranking", &["why", "to test it"], &rows)
}

pub(super) fn method(ranking: &Ranking, is_about_requests: bool) -> Vec<String> {
    let figures = match is_about_requests {
        true => {
            "Time down is the time in which most requests fail. Time slow includes it, and the time in which over 1 % of them \
            fail or take three times the earlier p99."
        }
        false => {
            "Time down is the longest time for which any application does not work at all. Add-ons count only through \
            the applications that need them."
        }
    };
    let mut sources = Vec::new();
    for incident in ranking.years.iter().flat_map(|year| &year.incidents).filter(|it| it.name != NO_INCIDENT) {
        let text = format!("{}: {}.", incident.name, incident.source);
        sources.extend((!sources.contains(&text)).then_some(text));
    }
    let method = [
        format!(
            "Time lost is the failed share of requests, summed over time, for the public service that loses the most, or else for any \
             application. The year has the incidents of ekssim availability, each in every zone and with its mean duration, in {}. A loss that goes on after 50 minutes is \
             extrapolated. The interval covers the runs, and not the rates.",
            counted(ranking.yearly_replications(), "replication")
        ),
        "The choice is the cheapest architecture that keeps your targets for normal operation at the peak, and the service limits \
         in each incident of the year that is expected at least once a century. Within 2 % of its price, one that loses 5 minutes and \
         10 % less a year replaces it, and a tie goes to the fewest changes. It is decided after 6 replications, if no cheaper one is open."
            .to_owned(),
        format!(
            "Each scenario has at least {} with the same random numbers on every architecture. A replication places the pods, repeats a \
             zonal fault in each zone, and counts the worst. A fault of one node or API server draws it.",
            counted(ranking.replications(), "replication")
        ),
        format!("{figures} A figure is a mean with its 95 % interval, and > marks one that some runs cut short."),
        "! marks a figure that another architecture beats: their paired runs differ beyond chance (95 % over all pairs of the row), \
         and by at least 10 % and 5 s or 0.1 % of the requests. One that looks worse in an earlier figure of the scenario beats none."
            .to_owned(),
        format!("A fix is the cheapest tested change that meets the suite's target. For a zonal fault, {} replications decide that if they all agree.", super::fix::ZONAL_PLACEMENTS),
    ];
    method.into_iter().chain(sources).collect()
}
