//! Charts what the users of a cluster feel, against its size or its growth.

use reports::Cell;
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use sim_eks::{Collection, Model};
use sim_kernel::internal::CompactSort;
use sim_study::{Findings, Unit};

pub(crate) const NORMAL_OPERATION: &str = "normal operation";

/// The p99 latency and the availability of the applications' requests in one part of some runs.
#[derive(Clone)]
pub(crate) struct Experience([Cell; 2]);

impl Experience {
    pub fn of_whole_run(findings: &Findings) -> Experience {
        Experience::of(findings, ["traffic.latency.p99.pooled", "traffic.availability"])
    }

    pub fn before_incident(findings: &Findings) -> Experience {
        Experience::of(findings, ["traffic.latency.p99.pooled_before", "traffic.availability.before"])
    }

    pub fn during_incident(findings: &Findings) -> Experience {
        Experience::of(findings, ["traffic.latency.p99.pooled_during", "traffic.served_during"])
    }

    fn of(findings: &Findings, metrics: [&str; 2]) -> Experience {
        Experience(metrics.map(|metric| Cell::measured(findings, metric)))
    }
}

/// Returns whether the user has stated or measured a request rate.
pub(crate) fn has_known_traffic(model: &Model) -> bool {
    model.has_traffic() && !model.objects.has_assumed_rate
}

/// Returns what runs of `model` must collect for the charts, and otherwise `least`.
pub(crate) fn collection_for(model: &Model, least: Collection) -> Collection {
    if has_known_traffic(model) { Collection::Metrics } else { least }
}

/// Returns the charts of latency and availability. Each of `curves` has a label, and its points by their place on `x`.
pub(crate) fn charts(x: &Axis, curves: &[(String, Vec<(f64, Experience)>)]) -> Vec<Diagram> {
    let mut charts = Vec::new();
    for (at, (title, unit)) in reports::internal::USER_CHARTS.into_iter().zip([Unit::Seconds, Unit::Share]).enumerate()
    {
        let mut lines = Vec::new();
        for (label, points) in curves {
            let mut dots: Vec<Dot> = points.iter().filter_map(|(x, it)| Dot::of(*x, &it.0[at])).collect();
            dots.compact_sort_by(|a, b| a.x.total_cmp(&b.x));
            if !dots.is_empty() {
                lines.push(Curve::line(label.clone(), dots));
            }
        }
        if !lines.is_empty() {
            charts.push(Diagram::Scatter(Scatter {
                title: title.to_owned(),
                x: x.clone(),
                y: Axis::new("", unit),
                curves: lines,
            }));
        }
    }
    charts
}
