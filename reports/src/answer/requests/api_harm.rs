//! Says what the clients of the Kubernetes API go through in a run.

use super::{NOTABLE_HARM_S, Requests, format_harm_time};
use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::explaining_run::run_explaining_verdict;
use crate::results::short_answer::format_names;
use sim_eks::api_op::ClientClass;
use sim_eks::measures::requests::RequestMetric::{self, TimeDown, TimeLost, TimeSlow};
use sim_eks::measures::requests::Requester;

/// Requests that are slow for less than this, in seconds, go unnoticed. The value is an assumption.
const NOTICED_S: f64 = 10.0;

/// The API clients that had access at the start of a run.
pub(crate) struct ApiHarm<'r> {
    clients: Vec<Requests<'r>>,
}

impl<'r> ApiHarm<'r> {
    pub fn of(report: &'r Report) -> ApiHarm<'r> {
        let places = run_explaining_verdict(report).map_or(&[][..], |(record, _)| &record.places);
        let mut clients = Requests::all(&report.plan, &report.findings);
        clients.retain(|it| !it.is_traffic());
        clients.retain(|it| !places.iter().any(|place| place.name == it.short_name() && !place.way_at_start.open));
        ApiHarm { clients }
    }

    /// Names the clients whose requests fail for more than a brief time.
    pub fn describe_outage(&self) -> Option<String> {
        // The one figure must hold roughly for each client that is named. The table has the others.
        let longest_s = self.clients.iter().map(|it| seconds_of(it, TimeDown)).fold(0.0, f64::max);
        let (down, time) = self.beyond(TimeDown, BlastRadius::BRIEF_S.max(longest_s / 2.0))?;
        let can = if down.iter().any(|it| it.share_of_runs() < 1.0) { "can " } else { "" };
        Some(match down.len() == self.clients.len() && can.is_empty() {
            true => format!("the Kubernetes API is down for {time}"),
            false => format!("requests to the Kubernetes API from {} {can}fail for {time}", names(&down)),
        })
    }

    /// Describes the API if no client loses it for long.
    pub fn describe_without_outage(&self) -> Option<String> {
        self.clients.first()?;
        let has_failures = self.clients.iter().any(|it| it.value(TimeLost) > Some(0.0));
        Some(match self.beyond(TimeSlow, NOTICED_S) {
            Some((slow, time)) => {
                let harm = if has_failures { "are slow or fail" } else { "are slow" };
                format!("the Kubernetes API stays up, but some requests from {} {harm} for {time}", names(&slow))
            }
            None if has_failures => "only a few requests to the Kubernetes API fail".to_owned(),
            None => "no request to the Kubernetes API fails".to_owned(),
        })
    }

    /// Returns whether the controllers cannot work for long.
    pub fn stops_controllers(&self) -> bool {
        let mut controllers =
            self.clients.iter().filter(|it| it.requester == Requester::Class(ClientClass::Controllers));
        self.describe_outage().is_some() && controllers.any(|it| it.value(TimeLost) > Some(NOTABLE_HARM_S))
    }

    /// Returns the clients for whom a time is at least `least_s`, and the longest such time as the table has it.
    fn beyond(&self, metric: RequestMetric, least_s: f64) -> Option<(Vec<Requests<'r>>, String)> {
        let seconds = |it: &Requests<'_>| seconds_of(it, metric);
        let clients = Vec::from_iter(self.clients.iter().copied().filter(|it| seconds(it) >= least_s));
        let longest = clients.iter().max_by(|a, b| seconds(a).total_cmp(&seconds(b)))?;
        let is_unfinished = longest.estimate(metric).is_some_and(|it| it.unfinished > 0);
        let bound = if clients.len() > 1 && !is_unfinished { "about " } else { "" };
        let end = if is_unfinished { " (not over when the run ends)" } else { "" };
        let time = format!("{bound}{}{end}", format_harm_time(seconds(longest), is_unfinished));
        Some((clients, time))
    }
}

fn seconds_of(client: &Requests<'_>, metric: RequestMetric) -> f64 {
    client.value(metric).unwrap_or(0.0) / client.share_of_runs()
}

/// Returns the clients that have no path to the API even before the incident.
pub(crate) fn never_connected(report: &Report) -> Vec<&str> {
    let places = run_explaining_verdict(report).map_or(&[][..], |(record, _)| &record.places);
    places.iter().filter(|it| !it.way_at_start.open && !it.way_at_end.open).map(|it| it.name.as_str()).collect()
}

fn names(clients: &[Requests<'_>]) -> String {
    format_names(&Vec::from_iter(clients.iter().map(|it| it.short_name())))
}
