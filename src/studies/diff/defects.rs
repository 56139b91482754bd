//! Finds the defects that a change introduces. Those that the cluster already had are only named, unless they are gaps in
//! the input that the change touches.

use super::Diff;
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::limits::quota_defects;
use crate::studies::shared::{Source, cron_jobs};
use reports::diagnosis::scope::Gap;
use scenarios::{Comparison, Extras, Imported};
use sim_eks::objects::{Defect, DefectKind, DiagnosticKind, Severity};
use sim_eks::spec::Spec;

/// Returns the defects after the change, each with the severity that it has for the change. Both sides are loaded with
/// `scenario`.
pub(super) fn of_change(comparison: &Comparison, source: Source<'_>, scenario: &str) -> Vec<Defect> {
    let load = |files: Option<&Imported>| {
        let source = Source { extras: Extras { imported: Some(files?), ..source.extras }, ..source };
        let mut model = source.model_variation(scenario, &[]).ok()?;
        let sets = Vec::from_iter(model.objects.cron_jobs.iter().map(|name| cron_jobs::make_due(name)));
        if !sets.is_empty()
            && files?.has_cluster()
            && let Ok(all_due) = source.model_variation(scenario, &sets)
        {
            for (name, (_, text)) in cron_jobs::without_node(&all_due) {
                model.objects.defects.push(Defect::new(DefectKind::PendingPods, name, Severity::Missed, text));
            }
        }
        Some(model)
    };
    let (Some(after), before) = (load(comparison.after()), load(comparison.before())) else { return Vec::new() };
    let quotas = quota_defects(before.as_ref(), &after);
    let completeness = Completeness::of(
        &Source { extras: Extras { imported: comparison.after(), ..source.extras }, ..source },
        &after,
    );
    let shrinking = before.as_ref().and_then(|before| completeness.doubt_of_unread_pods(before, &after));
    let facts =
        |model: sim_eks::Model| (model.cluster.name.clone(), model.cluster.version.minor, model.objects.defects);
    let (name, version, mut defects) = facts(after);
    let (earlier_name, earlier_version, earlier) = before.map(facts).unwrap_or_default();
    defects.extend(quotas);
    let is_old =
        |new: &Defect| earlier.iter().any(|old| is_same(old, new) && old.severity <= new.severity.max(Severity::Open));
    // The comparison has its own entry for each reference that breaks.
    defects.retain(|it| it.kind != DefectKind::BrokenReference || is_old(it) || comparison.before().is_none());
    defects.retain(|it| it.kind != DefectKind::Unresolved || is_old(it) || !comparison.breaks_reference_to(&it.object));
    defects.retain(|it| !it.is_of_diagnostic() || is_old(it) || !comparison.breaks_reference_to(&it.object));
    // An insight is about the upgrade that the change makes, and so only the earlier side has it.
    let insights =
        Vec::from_iter(earlier.iter().filter(|it| it.reason == Defect::INSIGHT && version > earlier_version).cloned());
    defects.retain(|defect| !insights.contains(defect));
    defects.extend(insights.clone());
    if version > earlier_version + 1 && name == earlier_name && comparison.before().is_some_and(Imported::has_cluster) {
        let text = format!(
            "EKS upgrades one minor version at a time, so it refuses to go from 1.{earlier_version} to 1.{version}"
        );
        defects.push(Defect::new(DefectKind::BlockedUpgrade, "version", Severity::Missed, text));
    }
    for defect in &mut defects {
        if insights.contains(defect) {
            defect.severity = Severity::Missed;
        } else if is_old(defect) && !is_touched_gap(defect, comparison) {
            defect.severity = Severity::Named;
            // A remedy may follow the problem.
            defect.text.insert_str(defect.text.find(". ").unwrap_or(defect.text.len()), ", as before the change");
        }
        if comparison.other_accepted_names().contains(&defect.name()) {
            defect.accepted = Some("--accept".to_owned());
        }
    }
    defects.extend(shrinking);
    defects.sort_by_key(|defect| defect.severity);
    defects
}

fn is_touched_gap(defect: &Defect, comparison: &Comparison) -> bool {
    let is_field = defect.is_of(DiagnosticKind::UnsimulatedField);
    (is_field || defect.is_of(DiagnosticKind::UnreadFile) || defect.is_of_unread_workloads())
        && comparison.may_harm_unread_workloads()
        || is_field && comparison.edits_scheduling()
        || defect.is_of(DiagnosticKind::UnknownSetting) && comparison.depends_on(&defect.settings)
}

impl Diff<'_> {
    /// Returns whether a gap is a release that `--accept` names, or one that neither side has read and the change leaves alone.
    pub(super) fn can_pass_despite(&self, gap: &Gap) -> bool {
        let Gap::Unrendered { kind, name } = gap else { return false };
        if gap.name().is_some_and(|it| self.comparison.other_accepted_names().contains(&it)) {
            return true;
        }
        let before = self.incidents.first().and_then(|it| it.models[0].as_deref().ok());
        !self.comparison.may_harm_unread_workloads()
            && before.is_some_and(|model| Spec::of(model).unrendered_releases().any(|it| it == (kind, name)))
    }
}

/// A workload's status is one defect, whatever its reason is at the moment. An object can have several contradictions.
fn is_same(old: &Defect, new: &Defect) -> bool {
    let is_contradiction = matches!(new.kind, DefectKind::BrokenReference | DefectKind::InvalidObject);
    old.object == new.object
        && match is_contradiction {
            true => old.kind == new.kind && old.text == new.text,
            false if new.is_of_diagnostic() => old.reason == new.reason,
            false => old.kind == new.kind || old.kind.is_status_of_pods() && new.kind.is_status_of_pods(),
        }
}
