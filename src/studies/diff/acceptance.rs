//! The names of regressions, and the regressions that a team accepts.
//!
//! `regression:zone-outage:shop/cart` names the metrics of one service in one incident, and `regression:zone-outage` all
//! metrics of the incident. Names come from `--accept` and from the table `service_limits.accepted`.

use super::Diff;
use super::classification::MetricFinding;
use super::incident_comparison::IncidentResult;
use super::incidents::Incident;
use super::table_lines::{ComparedMetric, TableLine};
use super::transitions::is_about_limit;
use crate::studies::shared::REGRESSION_PREFIX;
use crate::studies::shared::cluster_incidents::Event;
use reports::diagnosis::judge::Judged;
use reports::results::short_answer::NextStep;
use scenarios::former_names::{Accepted, accepting};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Defect, Severity};
use sim_eks::record::SERVICES_OVER_LIMIT;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;
use sim_study::{FAILING_FRACTION_MAX, VerdictStatus};

/// The maximum number of names that a note lists.
const LISTED_NAMES_MAX: usize = 5;

impl Diff<'_> {
    /// If a table line is a regression, sets its name and marks whether the user accepts it. `subject` is a service or
    /// a metric. Returns the accepted names that match.
    pub(super) fn name_and_accept(&self, incident: &Incident, subject: &str, line: &mut TableLine) -> Vec<String> {
        let mut accepted = Vec::new();
        if line.finding != MetricFinding::Worse {
            return accepted;
        }
        for name in std::iter::once(incident.name.clone()).chain(self.former_names_of(incident)) {
            let of_incident = format!("{REGRESSION_PREFIX}{name}");
            let of_line = if subject.is_empty() { of_incident.clone() } else { format!("{of_incident}:{subject}") };
            line.regression_name.get_or_insert_with(|| of_line.clone());
            accepted.extend([of_line, of_incident].into_iter().filter(|name| self.is_accepted(name)));
        }
        if !accepted.is_empty() {
            line.finding = MetricFinding::Accepted;
        }
        accepted
    }

    /// Accepts that more runs have a service over its limit, if the accepted services account for that.
    pub(super) fn accept_count_over_limit(&self, incident: &Incident, compared: &mut [ComparedMetric]) {
        let (mut of_accepted, mut of_others) = (0.0, 0.0);
        for service in compared.iter().filter(|it| is_about_limit(it)) {
            let [before, after] = service.pairs.means();
            if self.accepts_regression_of(incident, service.metric.subject()) {
                of_accepted += (after - before).max(0.0);
            } else {
                of_others += (after - before).max(0.0);
            }
        }
        if of_accepted <= of_others || of_others > FAILING_FRACTION_MAX {
            return;
        }
        for total in compared.iter_mut().filter(|it| it.metric.name == SERVICES_OVER_LIMIT) {
            if matches!(total.line.finding, MetricFinding::Worse | MetricFinding::Inconclusive) {
                total.line.finding = MetricFinding::Accepted;
            }
        }
    }

    pub(super) fn accepts_regression_of(&self, incident: &Incident, service: &str) -> bool {
        let mut names = std::iter::once(incident.name.clone()).chain(self.former_names_of(incident));
        names.any(|name| {
            self.is_accepted(&format!("{REGRESSION_PREFIX}{name}"))
                || self.is_accepted(&format!("{REGRESSION_PREFIX}{name}:{service}"))
        })
    }

    pub(super) fn is_accepted(&self, name: &String) -> bool {
        self.comparison.other_accepted_names().contains(name) || self.reason_for(name).is_some()
    }

    /// Returns the names under which earlier releases reported the regressions of an incident.
    fn former_names_of(&self, incident: &Incident) -> Vec<String> {
        let had_own_row = !self.comparison.edits_only_workloads()
            || self.at_rest.as_ref().is_some_and(|at_rest| at_rest.reach.is_cluster_wide);
        let event = incident.event.map_or("", Event::name);
        let mut in_suite = accepting(Accepted::Regression, event).to_vec();
        if !had_own_row {
            in_suite.extend(accepting(Accepted::RegressionOfApplication, event));
        }
        let upgrades_all = incident.event == Some(Event::NodeUpgrade) && incident.name.ends_with("node-upgrade");
        let groups =
            incident.newest_model().into_iter().filter(|_| upgrades_all).flat_map(|it| &it.cluster.node_groups);
        let of_groups = groups.map(|group| format!("{}:{}", incident.name, group.name));
        in_suite.iter().map(|name| (*name).to_owned()).chain(of_groups).collect()
    }

    fn reason_for(&self, name: &str) -> Option<&String> {
        // A change can have a transition although it leaves the cluster at rest as it is.
        let of_transitions = self.incidents.iter().filter(|it| self.transition_of(it).is_some());
        let of_transitions = of_transitions.filter_map(|it| it.newest_model()?.objects.service_limits.as_ref());
        let mut limits = self.at_rest.iter().filter_map(|it| it.service_limits()).chain(of_transitions);
        limits.find_map(|limits| limits.accepted.get(name))
    }

    /// Returns the step that accepts all that fails the check. Several regressions in one incident take the name of that incident.
    pub(super) fn step_that_accepts(&self, rows: &[IncidentResult], judged: &Judged) -> Option<NextStep> {
        let broken = self.comparison.broken_references().iter().map(|it| it.subject.clone());
        let deleted = self.deletions().filter(|_| self.limits.fails_on_deletion).map(|it| it.subject.clone());
        let defects = self.defects.iter().filter(|it| it.severity == Severity::Missed && it.accepted.is_none());
        let mut names: SortedSet<String> = broken.chain(deleted).chain(defects.map(|it| it.name())).collect();
        if judged.verdict() == Some(VerdictStatus::Open) {
            let unsimulated = self.comparison.unsimulated().iter().filter(|it| it.is_acceptable && !it.is_unused);
            names.extend(unsimulated.map(|it| it.subject.clone()).chain(judged.names_of_gaps()));
            names.extend(self.unjudged_changes().map(|(name, _)| name).filter(|name| !self.is_accepted(name)));
        }
        for (incident, row) in self.incidents.iter().zip(rows) {
            names.extend(match regression_names(std::slice::from_ref(row))[..] {
                [] => None,
                [only] => Some(only.clone()),
                _ => Some(format!("{REGRESSION_PREFIX}{}", incident.name)),
            });
        }
        (!names.is_empty()).then(|| NextStep::AcceptChanges(names.into_iter().collect()))
    }

    pub(super) fn acceptance_notes(&self, rows: &[IncidentResult]) -> Vec<String> {
        let used: SortedSet<&String> = rows.iter().flat_map(|row| &row.accepted_names).collect();
        let describe = |name: &&String| match self.reason_for(name) {
            Some(reason) => format!("Accepted: {name} ({reason})."),
            None => format!("Accepted: {name}."),
        };
        let mut notes: Vec<String> = self.comparison.accepted().map(|it| format!("Accepted: {it}.")).collect();
        notes.extend(used.iter().map(describe));
        let list = |names: Vec<&String>| {
            (!names.is_empty()).then(|| short_list(names, LISTED_NAMES_MAX, ListStyle::AndAllowingOneExtra))
        };
        let accepted_defects = self.defects.iter().filter(|it| it.accepted.is_some());
        notes.extend(accepted_defects.map(|it| format!("Accepted: {}.", it.name())));
        let newest = self.incidents.first().and_then(Incident::newest_model);
        let releases = newest.into_iter().flat_map(|model| Spec::of(model).unrendered_releases());
        let releases = releases.filter_map(|(kind, name)| Defect::name_of_unread_release(kind, name));
        let unjudged = Vec::from_iter(self.unjudged_changes().map(|(name, _)| name));
        notes.extend(unjudged.iter().filter(|name| self.is_accepted(name)).map(|name| describe(&name)));
        let of_input = SortedSet::from_iter(self.defects.iter().map(Defect::name).chain(releases).chain(unjudged));
        let is_unused = |name: &&String| !used.contains(name) && !of_input.contains(*name);
        let unused = list(self.comparison.other_accepted_names().iter().filter(is_unused).collect());
        notes.extend(unused.map(|names| format!("--accept names nothing in this result with {names}.")));
        if self.fails_for_removals() {
            notes.push("If that is intended, pass the name of the object to --accept.".to_owned());
        }
        let regressions = list(regression_names(rows));
        notes.extend(
            regressions.map(|names| format!("If a regression is intended, pass its name to --accept: {names}.")),
        );
        notes
    }
}

/// Returns the names of the regressions that fail the check.
pub(super) fn regression_names(rows: &[IncidentResult]) -> Vec<&String> {
    let names: SortedSet<&String> = regressions(rows).filter_map(|line| line.regression_name.as_ref()).collect();
    names.into_iter().collect()
}

fn regressions(rows: &[IncidentResult]) -> impl Iterator<Item = &TableLine> {
    rows.iter().flat_map(|row| &row.lines).filter(|line| line.finding == MetricFinding::Worse)
}
