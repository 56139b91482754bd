//! Says what the API servers, etcd and the pods each go through when zones fail, as far as the records show it.

use crate::diagnosis::Report;
use crate::results::numbers::show;
use crate::results::short_answer::{Place, ShortAnswer, Topic};
use crate::results::summary::find_estimate;
use sim_eks::Record;
use sim_eks::fault::Target;
use sim_eks::record::EventKind;
use sim_kernel::SimTime;
use sim_study::Unit;

struct ZoneFailure<'r> {
    report: &'r Report,
    zones: Vec<&'r String>,
    at: SimTime,
}

pub(super) fn add_components(answer: &mut ShortAnswer, report: &Report) {
    let steps = report.spec().steps().filter(|step| step.fails_whole_zone());
    let Some(at) = steps.clone().map(|step| step.start_time()).min() else { return };
    let zones = steps.filter_map(|step| Some(&report.plan.cluster.zones.get(step.failed_zone()?.index())?.name));
    let failure = ZoneFailure { report, zones: zones.collect(), at };
    if report.records.len() == report.findings.cases.len() {
        answer.add(Topic::Api, Place::Answer, format!("Meanwhile, {}", failure.api_servers()));
        answer.add(Topic::Etcd, Place::Answer, failure.etcd());
    }
    let place = Place::answer_if(!report.blast_radius.exceeds_a_limit() && report.variants.is_empty());
    failure.pods().into_iter().for_each(|text| answer.add(Topic::Pods, place, text));
}

impl ZoneFailure<'_> {
    /// Says in how many runs something holds that the placement of the control plane decides, if in any.
    fn frequency(&self, holds: impl Fn(&Record) -> bool) -> Option<String> {
        let cases = self.report.records.iter().zip(&self.report.findings.cases);
        match (
            cases.filter(|(record, _)| holds(record)).map(|(_, case)| case.replications).sum(),
            self.report.findings.replications,
        ) {
            (0, _) => None,
            (runs, all) if runs == all => Some(String::new()),
            (runs, all) => Some(format!(" in {runs} of {all} runs")),
        }
    }

    /// Returns the mean time until the first event of some kinds in the stored runs, as a multiple of `step_s`.
    fn delay_of(&self, kinds: &[EventKind], step_s: f64) -> Option<String> {
        let events = self
            .report
            .records
            .iter()
            .filter_map(|it| it.timeline.iter().find(|it| it.first >= self.at && it.is_any(kinds)));
        let delays: Vec<f64> = events.map(|event| (event.first - self.at).as_secs_f64()).collect();
        let mean = delays.iter().sum::<f64>() / delays.len() as f64;
        (!delays.is_empty()).then(|| show(Unit::Seconds, (mean / step_s).round().max(1.0) * step_s))
    }

    fn mean_of(&self, metric: &str) -> Option<f64> {
        find_estimate(&self.report.findings.total, metric)?.mean
    }

    fn has_event(&self, record: &Record, kinds: &[EventKind]) -> bool {
        record.timeline.iter().any(|event| event.first >= self.at && event.is_any(kinds))
    }

    /// Returns whether a record shows that a zone had an event of `kind`, which AWS's own instances there feel too.
    fn has_zone_event(&self, record: &Record, zone: &str, kind: EventKind) -> bool {
        let cluster = &self.report.plan.cluster;
        self.report.spec().steps().any(|step| {
            let is_in_zone =
                step.is(|it| matches!(it, (Target::Zone(id), _) if cluster.zones[id.index()].name == zone));
            is_in_zone && record.timeline.iter().any(|event| event.first == step.start_time() && event.is(kind))
        })
    }

    fn describe_servers(&self, kind: EventKind, state: &str) -> Option<String> {
        let count = |record: &Record| {
            record.placement.api_servers.iter().filter(|zone| self.has_zone_event(record, zone, kind)).count()
        };
        let some = self.frequency(|record| count(record) > 0)?;
        Some(match self.frequency(|record| count(record) == record.placement.api_servers.len()) {
            Some(all) if all != some => format!("an API server is {state}{some} (every one of them{all})"),
            Some(all) => format!("every API server is {state}{all}"),
            None => format!("an API server is {state}{some}"),
        })
    }

    fn api_servers(&self) -> String {
        let lost = self.describe_servers(EventKind::ZoneDark, "lost");
        let Some(mut text) = lost.or_else(|| self.describe_servers(EventKind::ZoneCutOff, "cut off")) else {
            return match self.delay_of(&[EventKind::DnsPrivateWithdrawn], 10.0) {
                Some(delay) => {
                    format!("no API server is lost, but DNS returns an unreachable network interface for about {delay}")
                }
                None => "no API server is lost".to_owned(),
            };
        };
        text.extend(
            self.delay_of(&[EventKind::ServerBack], 60.0).map(|delay| format!(", and is back after about {delay}")),
        );
        let withdrawn = self.delay_of(&[EventKind::DnsWithdrawn, EventKind::DnsPrivateWithdrawn], 10.0);
        text.extend(withdrawn.map(|delay| format!(". DNS still returns its address for about {delay}")));
        text
    }

    fn loses_quorum(&self) -> bool {
        self.delay_of(&[EventKind::EtcdNoQuorum], 1.0).is_some()
            || self.mean_of("etcd.election") > Some(crate::diagnosis::ETCD_ELECTION_MAX_S)
    }

    fn etcd(&self) -> String {
        let leaderless = self.mean_of("etcd.election").map(|seconds| format!(" for {}", show(Unit::Seconds, seconds)));
        let leaderless = leaderless.unwrap_or_default();
        if self.loses_quorum() {
            return format!("etcd loses its quorum{leaderless}");
        }
        match self.frequency(|record| self.has_event(record, &[EventKind::EtcdLeaderLost, EventKind::EtcdStepsDown])) {
            Some(runs) => format!("etcd keeps its quorum, but has no leader{leaderless}{runs}"),
            None => "etcd keeps its quorum and its leader".to_owned(),
        }
    }

    fn pods(&self) -> Option<String> {
        let baselines = self.report.records.iter().filter_map(|it| self.report.details_of(it)?.baseline.as_ref());
        let counts = baselines.map(|it| {
            let in_zones = it.pods_by_zone.iter().filter(|(zone, _)| self.zones.contains(zone));
            (in_zones.map(|(_, pods)| pods).sum::<u32>(), it.pods_by_zone.values().sum::<u32>())
        });
        let (lost, all) = counts.max().filter(|(lost, _)| *lost > 0)?;
        let mut text = format!("About {lost} of {all} pods are lost");
        text.extend(
            self.delay_of(&[EventKind::NodeNotReady], 10.0)
                .map(|delay| format!(", and Kubernetes takes about {delay} to mark their nodes NotReady")),
        );
        Some(text)
    }
}
