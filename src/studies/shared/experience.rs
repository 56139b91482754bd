//! Charts what the users of a cluster feel, against its size or its growth.

use reports::Cell;
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use sim_eks::Model;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_kernel::CompactSort;
use sim_study::{Findings, Unit};

pub(crate) const NORMAL_OPERATION: &str = "normal operation";

/// The p99 latency of the served requests, and the availability, in one part of some runs. The pooled p99 would say
/// nothing here: over 1 % of the requests fail in nearly every zone outage, at any size.
#[derive(Clone)]
pub(crate) struct Experience([Cell; 2]);

impl Experience {
    pub fn of_whole_run(findings: &Findings) -> Experience {
        Experience::of(findings, ["traffic.latency.p99", &Requester::Traffic.metric(RequestMetric::Served)])
    }

    pub fn before_incident(findings: &Findings) -> Experience {
        Experience::of(findings, ["traffic.latency.p99.before", "traffic.availability.before"])
    }

    pub fn during_incident(findings: &Findings) -> Experience {
        Experience::of(
            findings,
            ["traffic.latency.p99.during", &Requester::Traffic.metric(RequestMetric::ServedDuring)],
        )
    }

    fn of(findings: &Findings, metrics: [&str; 2]) -> Experience {
        Experience(metrics.map(|metric| Cell::measured(findings, metric)))
    }
}

/// Returns whether the user has stated or measured a request rate.
pub(crate) fn has_known_traffic(model: &Model) -> bool {
    model.has_traffic() && !model.objects.has_assumed_rate
}

/// Returns the charts of latency and availability, with the targets of `model`. Each of `curves` has a label, and its
/// points by their place on `x`.
pub(crate) fn charts(model: &Model, x: &Axis, curves: &[(String, Vec<(f64, Experience)>)]) -> Vec<Diagram> {
    let metrics = [Requester::Traffic.latency_of_served(99), Requester::Traffic.metric(RequestMetric::Served)];
    let mut charts = Vec::new();
    for (at, (title, unit)) in
        reports::formats::html::USER_CHARTS.into_iter().zip([Unit::Seconds, Unit::Share]).enumerate()
    {
        let mut lines = Vec::new();
        for (label, points) in curves {
            let mut dots: Vec<Dot> = points.iter().filter_map(|(x, it)| Dot::of(*x, &it.0[at])).collect();
            dots.compact_sort_by(|a, b| a.x.total_cmp(&b.x));
            if !dots.is_empty() {
                lines.push(Curve { label: label.clone(), is_joined: dots.len() > 1, dots });
            }
        }
        if !lines.is_empty() {
            let target = reports::formats::figures::targets::chart_target(model, &metrics[at]);
            let limit = target.map(|it| (it.threshold, format!("target {}", it.text)));
            charts.push(Diagram::Scatter(Scatter {
                title: title.to_owned(),
                x: x.clone(),
                y: Axis { limit, ..Axis::new("", unit) },
                curves: lines,
            }));
        }
    }
    charts
}
