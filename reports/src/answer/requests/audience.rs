//! Whose requests a comparison shows: those of the services with users or, if it is about the API, of one API client.

use super::comparison::{RequestRows, leading_name};
use super::row::RequestRow;
use super::table::has_users;
use super::{Requests, charted_group, request_series};
use crate::diagnosis::blast_radius::{BlastRadius, ServiceFigures};
use crate::results::Cell;
use crate::results::comparison::{Overlay, OverlayLine};
use sim_eks::measures::requests::{RequestMetric, Requester, RunPhase};
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;
use sim_study::{Band, Findings, Objective, Unit};

/// The results of one alternative.
pub(crate) struct Side<'a> {
    pub name: &'a str,
    /// What an answer calls it.
    pub label: &'a str,
    pub spec: Spec<'a>,
    pub findings: &'a Findings,
    pub radius: &'a BlastRadius,
}

pub(crate) struct Audience<'a> {
    sides: &'a [Side<'a>],
    /// The most relevant service or client.
    name: String,
    requester: Requester<'a>,
    /// Its figures in each alternative.
    rows: Vec<RequestRow>,
    /// The figures of the service that loses most in each alternative, which may harm another one than the others do.
    most_harmed: Vec<RequestRow>,
    pub is_about_api: bool,
}

/// Returns whose requests an objective is on, and which of their metrics.
pub(crate) fn request_metric<'a>(
    objective: &'a Objective,
    findings: &'a Findings,
) -> Option<(Requester<'a>, RequestMetric)> {
    // The metrics of a phase that are not pooled end in its name.
    let (metric, phase) = match objective.measure.rsplit_once('.') {
        Some((metric, "before")) => (metric, Some(RunPhase::Before)),
        Some((metric, "during")) => (metric, Some(RunPhase::During)),
        Some((metric, "after")) => (metric, Some(RunPhase::After)),
        _ => (objective.measure.as_str(), None),
    };
    Some(match Requester::parse(findings.pooled_or_same(metric))? {
        (whose, RequestMetric::Latency(percentile, None)) => (whose, RequestMetric::Latency(percentile, phase)),
        other => other,
    })
}

impl<'a> Side<'a> {
    pub fn request_rows(&self) -> RequestRows {
        RequestRows::of(self.spec.plan(), self.findings, self.radius)
    }

    fn services(&self) -> impl Iterator<Item = &'a ServiceFigures> + use<'a> {
        self.radius.users.iter().filter(|it| has_users(it))
    }

    fn requester_called(&self, name: &str) -> Option<Requester<'a>> {
        if let Some(service) = self.services().find(|it| it.name == name) {
            return Some(Requester::Service(&service.metric_name));
        }
        Requests::all(self.spec.plan(), self.findings).into_iter().find(|it| it.name() == name).map(|it| it.requester)
    }

    fn band(&self, name: &str) -> Option<&'a Band> {
        self.findings.bands.iter().find(|band| band.name == name && band.mean.iter().any(Option::is_some))
    }
}

impl<'a> Audience<'a> {
    /// Returns `None` if no alternative has any requests.
    pub fn of(sides: &'a [Side<'a>]) -> Option<Audience<'a>> {
        let all = Vec::from_iter(sides.iter().map(Side::request_rows));
        let name = leading_name(&Vec::from_iter(&all))?.to_owned();
        Some(Audience {
            sides,
            requester: sides.iter().find_map(|it| it.requester_called(&name))?,
            rows: all.iter().map(|it| it.row_or_blank(&name)).collect(),
            most_harmed: all.iter().map(|it| it.most_harmed_beside(&name)).collect(),
            is_about_api: all.iter().all(|it| it.is_about_api),
            name,
        })
    }

    pub fn is_api(&self) -> bool {
        matches!(self.requester, Requester::Class(_) | Requester::Client(_))
    }

    /// Returns whether `other` names the same requests.
    pub fn is_same_as(&self, other: Requester<'_>) -> bool {
        let base = &self.sides[0];
        let has_all_traffic = !self.is_api() && base.services().filter(|it| it.time_slow_s.is_some()).count() == 1;
        other == self.requester || has_all_traffic && self.is_all_traffic(other)
    }

    fn is_all_traffic(&self, requester: Requester<'_>) -> bool {
        let sources = &self.sides[0].spec.plan().traffic.sources;
        requester == Requester::Traffic || sources.len() == 1 && matches!(requester, Requester::Source(_))
    }

    /// Returns a figure of each alternative, as the table of its own run has it.
    pub fn cells(&self, metric: RequestMetric) -> Vec<Cell> {
        let rows = if metric == RequestMetric::TimeLost { &self.most_harmed } else { &self.rows };
        rows.iter().map(|row| row.standalone_cell(metric)).collect()
    }

    /// Says whose the figures are, and explains their marks.
    pub fn legend(&self, has_marked_latency: bool) -> String {
        let whose = match self.requester {
            requester if self.is_api() => {
                let client = Requests { requester, findings: self.sides[0].findings }.short_name();
                format!("from {client} to the Kubernetes API")
            }
            _ => format!("to {}", self.name),
        };
        let mut text = format!("Time lost and p99 are for requests {whose}");
        for (side, row) in self.sides.iter().zip(&self.most_harmed).filter(|(_, row)| row.name != self.name) {
            text += &format!(", but with {}, the time lost is that of {}", side.label, row.name);
        }
        text += ".";
        let notes = [
            (self.most_harmed.iter().any(|it| it.expected_loss_s() > 0.0), super::TIME_LOST_NOTE),
            (
                self.most_harmed.iter().any(|it| it.share_of_runs < 1.0),
                "A percentage beside it is the share of runs with that loss.",
            ),
            (
                has_marked_latency && self.rows.iter().any(|it| it.assumes_latency),
                "~ marks an estimate, because the input gives no response time.",
            ),
            (!has_marked_latency && self.rows.iter().any(|it| it.assumes_latency), "The service time is assumed."),
            (self.most_harmed.iter().any(|it| it.has_guessed_calls), super::table::GUESSED_CALLS_NOTE),
        ];
        for (_, note) in notes.into_iter().filter(|(applies, _)| *applies) {
            text += &format!(" {note}");
        }
        text
    }

    /// Returns the availability and the p99 over time, from the start of the incident.
    pub fn overlays(&self) -> Vec<Overlay> {
        let steps = self.sides.iter().flat_map(|it| it.spec.objects().schedule(it.spec.plan()));
        let start_s = steps.map(|step| step.at.as_secs_f64()).reduce(f64::min).unwrap_or(0.0);
        let mut overlays = Vec::new();
        for unit in [Unit::Share, Unit::Seconds] {
            let (title, series, target) = self.charted(unit);
            let mut lines = Vec::new();
            for side in self.sides {
                let Some(band) = side.band(&series) else { continue };
                let values = band.mean.iter().skip((start_s / band.window_s) as usize);
                let values = values.map(|value| value.map(|it| (it * 1e6).round() / 1e6)).collect();
                lines.push(OverlayLine { name: side.name.to_owned(), window_s: band.window_s, values });
            }
            if !lines.is_empty() {
                overlays.push(Overlay { title, unit, start_s, target, lines });
            }
        }
        overlays
    }

    /// Returns the title, the series and the target of the chart of a share or a latency.
    fn charted(&self, unit: Unit) -> (String, String, Option<f64>) {
        use RequestMetric::{Latency, Served, ServedDuring};
        let (plan, is_share) = (self.sides[0].spec.plan(), unit == Unit::Share);
        let mut charted = charted_group(plan, self.requester).unwrap_or(self.requester);
        let mut targets = Vec::new();
        for objective in plan.objectives.iter().filter(|it| it.variant.is_none()) {
            let whose = match request_metric(objective, self.sides[0].findings) {
                Some((whose, Served | ServedDuring)) if is_share => whose,
                Some((whose, Latency(99, _))) if !is_share => whose,
                _ => continue,
            };
            if whose == charted || self.is_same_as(whose) {
                targets.push((charted, objective.threshold));
            } else if !self.is_api() && self.is_all_traffic(whose) {
                // A target is drawn only with the requests that it is for.
                targets.push((Requester::Traffic, objective.threshold));
            }
        }
        // The chart shows an incident, whose target is the most lenient one.
        targets.compact_sort_by(|a, b| a.1.total_cmp(&b.1));
        let target = if is_share { targets.first() } else { targets.last() };
        charted = target.map_or(charted, |it| it.0);
        let name = match charted {
            Requester::Service(_) => self.name.clone(),
            requester => Requests { requester, findings: self.sides[0].findings }.name(),
        };
        let [served, _, p99] = request_series(charted);
        let (what, series) = if is_share { ("availability", served) } else { ("p99 latency", p99) };
        (format!("{name}: {what}"), series, target.map(|it| it.1))
    }
}
