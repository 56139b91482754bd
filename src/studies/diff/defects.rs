//! Finds the defects that a change introduces. Those that the cluster already had are only named,
//! unless they are unread files, in which a regression may be.

use crate::studies::shared::Source;
use crate::studies::shared::cluster_incidents::SCENARIO;
use crate::studies::shared::cron_jobs;
use crate::studies::shared::limits::quota_defects;
use scenarios::{Comparison, Extras, Imported};
use sim_eks::internal::DiagnosticKind;
use sim_eks::objects::{Defect, DefectKind, Severity};

/// Returns the defects after the change, each with the severity that it has for the change.
pub(super) fn of_change(comparison: &Comparison, source: Source<'_>) -> Vec<Defect> {
    let load = |files: Option<&Imported>| {
        let source = Source { extras: Extras { imported: Some(files?), ..source.extras }, ..source };
        let mut model = source.model_variation(SCENARIO, &[]).ok()?;
        let sets = Vec::from_iter(model.objects.cron_jobs.iter().map(|name| cron_jobs::make_due(name)));
        if !sets.is_empty()
            && files?.has_cluster()
            && let Ok(all_due) = source.model_variation(SCENARIO, &sets)
        {
            for (name, (_, text)) in cron_jobs::without_node(&all_due) {
                model.objects.defects.push(Defect::new(DefectKind::PendingPods, name, Severity::Missed, text));
            }
        }
        Some(model)
    };
    let (Some(after), before) = (load(comparison.after()), load(comparison.before())) else { return Vec::new() };
    let quotas = quota_defects(before.as_ref(), &after);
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
        } else if is_old(defect)
            && !defect.is_of(DiagnosticKind::UnreadFile)
            && !defect.is_of(DiagnosticKind::UnknownSetting)
        {
            (defect.severity, defect.text) = (Severity::Named, format!("{}, as before the change", defect.text));
        }
        if comparison.other_accepted_names().contains(&defect.name()) {
            defect.accepted = Some("--accept".to_owned());
        }
    }
    defects.sort_by_key(|defect| defect.severity);
    defects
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
