//! Caveats to the verdict of a diff: the parts that were not compared, and the warnings that the change introduces.

use super::Diff;
use super::incident_comparison::IncidentResult;
use super::incidents::Incident;
use super::renames::former_names;
use super::statistics::MIN_RUNS_FOR_INTERVAL;
use sim_eks::objects::DiagnosticKind;

use reports::answer::Entry;
use reports::results::study_result::label::Label;
use reports::show_value;
use scenarios::UnsimulatedChange;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::quantity::counted;
use sim_eks::spec::NoteTopic;
use sim_kernel::SortedSet;
use sim_study::Unit;

/// The maximum number of unsimulated changes, and of new warnings, that each get their own sentence. Any others are
/// summarized as a count.
pub(super) const LISTED_CAVEATS_MAX: usize = 5;

impl Diff<'_> {
    /// Describes the parts of the change that could matter but were not simulated. If there are any, the diff cannot
    /// pass: its verdict is at best inconclusive.
    pub(super) fn unsimulated_changes(&self) -> Vec<String> {
        self.unsimulated_changes_where(|change| !change.is_unused)
    }

    fn unsimulated_changes_where(&self, is_included: fn(&UnsimulatedChange) -> bool) -> Vec<String> {
        let unsimulated = self.comparison.unsimulated().iter().filter(|it| is_included(it)).map(describe_unsimulated);
        let has_both_clusters = self.comparison.before().is_some() && self.comparison.after().is_some();
        let uncompared =
            self.incidents.iter().filter(|_| has_both_clusters).filter_map(|it| self.reason_not_compared(it));
        let volumes = self.at_rest.iter().flat_map(|at_rest| &at_rest.volumes.doubtful_workloads).map(|name| {
            format!(
                "{name} can no longer run in every zone that its volume may be in, and would then stay Pending. Pass its \
                 PersistentVolume with -f"
            )
        });
        volumes
            .chain(self.prefix_delegation_risk())
            .chain(self.lockout_risk())
            .chain(uncompared)
            .chain(unsimulated)
            .chain(self.unjudged_changes().filter(|(name, _)| !self.is_accepted(name)).map(|(_, text)| text))
            .collect()
    }

    /// Returns what no incident judges, each with the name that accepts it.
    pub(super) fn unjudged_changes(&self) -> impl Iterator<Item = (String, String)> {
        let new_cluster = self
            .creates_cluster_with_workloads()
            .then(|| "the services of a new cluster are not judged by their limits: ekssim audit does that".to_owned());
        let all = [("not-judged:margins", self.unjudged_margins()), ("not-judged:new-cluster", new_cluster)];
        all.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?)))
    }

    pub(super) fn creates_cluster_with_workloads(&self) -> bool {
        self.comparison.before().is_none() && self.comparison.after().is_some_and(|it| it.has_workloads())
    }

    fn lockout_risk(&self) -> Option<String> {
        let [Ok(before), Ok(after)] = &self.incidents.first()?.models else { return None };
        let closes = before.cluster.network.access.public && !after.cluster.network.access.public;
        let text = "the public endpoint closes, which locks out any administrator or CI on the internet. Describe them as [[clients]] in a scenario file, and pass it with -f";
        (closes && after.has_diagnostic(DiagnosticKind::AssumedClients)).then(|| text.to_owned())
    }

    fn reason_not_compared(&self, incident: &Incident) -> Option<String> {
        let title = &incident.title;
        match (&incident.models, self.transition_of(incident)) {
            (_, Some(transition)) if transition.is_total_outage => None,
            ([_, Err(why)] | [Err(why), _], Some(transition)) => {
                Some(format!("{}, and that transition could not be simulated: {why}", transition.cause))
            }
            ([Ok(_), Err(why)], _) => Some(format!("\"{title}\" cannot be run after the change: {why}")),
            ([Err(why), Ok(_)], _) => Some(format!("\"{title}\" cannot be run before the change: {why}")),
            _ => None,
        }
    }

    /// Returns the caveats and warnings to print after the diff's verdict.
    pub(super) fn caveats(&self, rows: &[IncidentResult]) -> Vec<Entry> {
        let mut texts = truncate_and_note_remainder(
            self.unsimulated_changes_where(|change| !change.is_removal),
            "change that is not simulated",
            "changes that are not simulated",
        );
        let undone = self.comparison.undone_edits().to_vec();
        texts.extend(truncate_and_note_remainder(undone, "edit that is undone", "edits that are undone"));
        texts.extend(rows.iter().filter_map(|row| row.trade_off.clone()));
        texts.extend(rows.iter().find_map(|row| row.preexisting_unavailability.as_ref()).map(|loss| {
            let (heading, value) = (&loss.metric_name, show_value(Unit::Share, loss.availability));
            let why = loss.diagnosis.as_ref().map_or_else(String::new, |why| format!(": {why}"));
            format!(
                "the {heading} is only {value} before the change and without a fault, which can hide regressions{why}"
            )
        }));
        texts.extend(self.renamed_services_caveat());
        // An incident whose comparison stops early has fewer replications by design.
        let most_replications = rows.iter().map(|row| row.replications).filter(|count| *count > 0).max();
        let has_both_clusters = self.comparison.before().is_some() && self.comparison.after().is_some();
        if let Some(count) =
            most_replications.filter(|count| (*count as usize) < MIN_RUNS_FOR_INTERVAL && has_both_clusters)
        {
            let runs = counted(count as usize, "replication");
            texts.push(format!("with only {runs}, chance can cause or hide a regression"));
        }
        let assumed = self.incidents.iter().filter_map(|incident| self.transition_of(incident)?.assumption.clone());
        texts.extend(assumed.collect::<SortedSet<String>>());
        let qualifications = texts.into_iter().map(|text| Label::Caveat.entry(text));
        let warnings = self
            .new_warnings()
            .into_iter()
            .filter(|note| !self.defects.iter().any(|it| it.is_of_note(&note.to_note(), note.kind)))
            .map(|note| format!("new with this change: {}", warning_text(&note)));
        let warnings = truncate_and_note_remainder(warnings.collect(), "new warning", "new warnings").into_iter();
        qualifications.chain(warnings.map(|text| Label::Warning.entry(text))).collect()
    }

    /// Returns a sentence that lists the services that are compared under two names.
    fn renamed_services_caveat(&self) -> Option<String> {
        let [Ok(before), Ok(after)] = &self.incidents.first()?.models else { return None };
        let renames = former_names([before, after]);
        let pairs = renames.iter().map(|(new, old)| format!("{old} to {new}"));
        (!renames.is_empty()).then(|| {
            format!(
                "the change seems to rename {}. Outages are compared, except in a rollout or a targeted node failure",
                short_list(pairs, LISTED_CAVEATS_MAX, ListStyle::AndAllowingOneExtra)
            )
        })
    }
}

pub(super) fn describe_unsimulated(change: &UnsimulatedChange) -> String {
    format!("{}: {}", change.subject, change.reason)
}

/// Formats a warning, prefixed with the input field that it concerns. The prefix is omitted for `deployments`, whose
/// warnings already name the workload.
fn warning_text(note: &sim_eks::objects::Diagnostic) -> String {
    match NoteTopic::new(note.kind, &note.to_note()) {
        NoteTopic::General | NoteTopic::SingleReplicas => note.text.clone(),
        _ => format!("{}: {}", note.field, note.text),
    }
}

pub(super) fn truncate_and_note_remainder(mut texts: Vec<String>, singular: &str, plural: &str) -> Vec<String> {
    let more = texts.split_off(texts.len().min(LISTED_CAVEATS_MAX)).len();
    let noun = if more == 1 { singular } else { plural };
    texts.extend((more > 0).then(|| format!("result.json lists {more} more {noun}")));
    texts
}
