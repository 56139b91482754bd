//! Makes findings of what the input shows to be wrong before any incident. They need no run and no statistical test.

use super::Audit;
use super::findings::Finding;
use super::schedule::PlannedRun;
use super::survey::{Cluster, Survey};
use crate::studies::shared::cluster_incidents::Event;
use crate::studies::shared::impact::Impact;
use crate::studies::shared::limits::{ThinMargin, usage_today};
use crate::studies::shared::root_cause::RootCause;
use reports::diagnosis::cause::{Role, Trait};
use reports::diagnosis::judge::{Evidence, Miss};
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_eks::objects::{Defect, DefectKind, DiagnosticKind, Severity};
use sim_eks::spec::Spec;
use sim_kernel::{SimDuration, SortedSet};

/// The causes that explain why pods are not Ready, and that have findings of their own.
const CAUSES_OF_RESTARTS: [Cause; 4] = [Cause::CrashLoop, Cause::OomKill, Cause::StartupMargin, Cause::LivenessProbe];

/// Adds the defects of the surveyed cluster and their findings. `original` is the survey of the user's own cluster, if
/// this one is of a changed version.
pub(super) fn add_findings(survey: &mut Survey, original: Option<&Survey>) {
    let model = std::sync::Arc::clone(&survey.cluster.model);
    let input = Evidence::of_input(Spec::of(&model));
    let is_known = |name: &String, cause| {
        input.excuse_for(&Miss::new(Spec::of(&model), vec![name.clone()], vec![cause])).is_none()
    };
    for mut defect in [survey.cluster.model.objects.defects.clone(), thin_margins(survey, &is_known)].concat() {
        let is_upgrade = defect.kind == DefectKind::BlockedUpgrade;
        // The version of a stand-in is assumed.
        if is_upgrade && !survey.cluster.is_stand_in && is_known(&String::new(), Cause::VersionSkew) {
            defect.severity = Severity::Missed;
        }
        // If the model cannot place the pods either, its finding has a cause that a change can remove.
        if defect.kind == DefectKind::PendingPods && is_down_at_rest(&defect, original.unwrap_or(survey)) {
            defect.severity = Severity::Named;
            survey.defects.extend(original.is_none().then_some(defect));
            continue;
        }
        if defect.is_gap() {
            set_aside(&defect, survey);
            // What the model does to a workload that it has wrong is not worth listing.
            if defect.kind == DefectKind::ModelGap {
                for findings in [&mut survey.findings, &mut survey.dropped] {
                    findings.retain(|it| !it.to_miss(&survey.cluster).depends_on(&defect));
                }
            }
            survey.defects.push(defect);
            continue;
        }
        if survey.rules.accepts_all && defect.accepted.is_none() {
            defect.accepted = Some(Audit::REASON_OF_ACCEPT_ALL.to_owned());
        }
        let object = Subject::Workload(defect.object.clone());
        let source = Some(defect.source.clone()).filter(|source| !source.is_empty());
        let own = RootCause { source, ..RootCause::new(cause_of(&defect), object, &defect.text) };
        let restarts = explain_by_restarts(&defect, survey);
        if defect.kind == DefectKind::NotReady {
            rename_simulated_harm(&defect, restarts.as_ref().unwrap_or(&own), survey);
        }
        if restarts.is_none() {
            let (service, harm, event) = match is_upgrade {
                true => (survey.cluster.model.cluster.name.clone(), Harm::RefusedOperation, Event::ControlPlaneUpgrade),
                false => (defect.object.clone(), Harm::Defect, Event::SteadyState),
            };
            let impact = Impact::without_downtime(service, harm, own);
            let mut finding = Finding::observed(survey, impact, PlannedRun::first_of(event, &survey.cluster), 1.0);
            (finding.counts, finding.accepted) = (defect.is(Severity::Missed), defect.accepted.clone());
            survey.findings.push(finding);
            survey.defects.push(defect);
        }
    }
    for gap in &input.assumptions {
        if !(survey.rules.trusts_pairing && gap.reason == DiagnosticKind::GuessedPairing.name()) {
            set_aside(gap, survey);
        }
    }
}

/// Returns the workloads whose findings a guessed pairing keeps from deciding.
pub(super) fn excused_by_pairing(survey: &Survey) -> SortedSet<String> {
    let model = &survey.cluster.model;
    let assumptions = Evidence::of_input(Spec::of(model)).assumptions;
    let mut workloads = SortedSet::new();
    for gap in assumptions.iter().filter(|it| it.reason == DiagnosticKind::GuessedPairing.name()) {
        let excused = survey.set_aside.iter().filter(|it| it.to_miss(&survey.cluster).depends_on(gap));
        workloads.extend(excused.map(|it| it.impact.root.clone()));
    }
    workloads
}

/// Keeps the findings that depend on a gap from deciding.
fn set_aside(gap: &Defect, survey: &mut Survey) {
    // Only Pending pods use up what a budget or a rollout allows.
    let has_capacity =
        gap.is_of_diagnostic() && survey.findings.iter().all(|it| it.impact.cause.id.kind.holds_in_any_cluster());
    for finding in survey.findings.iter_mut().filter(|it| it.counts) {
        let is_own =
            has_capacity && matches!(finding.impact.cause.id.kind, Cause::DisruptionBudget | Cause::RolloutStrategy);
        if !is_own && finding.to_miss(&survey.cluster).depends_on(gap) {
            survey.set_aside.push(finding.clone());
            finding.counts = false;
        }
    }
}

impl Finding {
    pub(super) fn to_miss(&self, Cluster { model, graph, .. }: &Cluster) -> Miss {
        let Impact { service, root, cause, other_causes, diagnosed_cause, .. } = &self.impact;
        let limit = graph.find(service).and_then(|index| graph.services()[index].limit);
        let contributing = Vec::from_iter(other_causes.iter().chain(diagnosed_cause).map(|it| it.kind));
        let miss = Miss::new(Spec::of(model), vec![root.clone()], vec![cause.id.kind]);
        miss.of_downtime(limit.map(SimDuration::as_secs_f64), &contributing)
    }
}

/// Returns the thin margins of the cluster's limits, apart from those whose harm the runs have shown, or that a gap of the
/// model may explain.
fn thin_margins(survey: &Survey, is_known: &dyn Fn(&String, Cause) -> bool) -> Vec<Defect> {
    let model = &survey.cluster.model;
    let usage =
        if survey.cluster.is_stand_in || !survey.cluster.has_application { Vec::new() } else { usage_today(model) };
    let mut defects = Vec::new();
    for ThinMargin { mut defect, cause } in usage.iter().filter_map(|usage| ThinMargin::of(usage, model)) {
        let mut findings = survey.findings.iter().filter(|it| it.decides() || it.accepted.is_some());
        if !findings.any(|it| it.impact.cause.id.kind == cause) && is_known(&defect.object, cause) {
            defect.accepted =
                model.objects.service_limits.as_ref().and_then(|it| it.accepted.get(&defect.name()).cloned());
            defects.push(defect);
        }
    }
    defects
}

fn cause_of(defect: &Defect) -> Cause {
    if defect.is_of(DiagnosticKind::ClosedPort) { Cause::SecurityGroup } else { defect.kind.into() }
}

fn is_down_at_rest(defect: &Defect, survey: &Survey) -> bool {
    let is_simulated = |it: &&Finding| it.run.case == 0 && it.impact.harm != Harm::Defect;
    let mut findings = survey.findings.iter().filter(is_simulated);
    findings.any(|it| it.impact.root == defect.object && (it.decides() || it.accepted.is_some()))
}

/// Returns the crashes or kills that keep a workload's pods from being Ready, and adds Kubernetes' reason to them.
fn explain_by_restarts(defect: &Defect, survey: &mut Survey) -> Option<RootCause> {
    let mut explaining = None;
    for finding in survey
        .findings
        .iter_mut()
        .filter(|it| defect.kind == DefectKind::NotReady && (it.decides() || it.accepted.is_some()))
    {
        let cause = &mut finding.impact.cause;
        if CAUSES_OF_RESTARTS.contains(&cause.id.kind) && cause.id.service() == Some(&defect.object) {
            cause.text = format!("{} ({})", cause.text, defect.reason);
            explaining = Some(cause.clone());
        }
    }
    explaining
}

/// Gives `cause` to the harm that the runs show only because they start with pods that are not Ready. The diagnosed
/// name still accepts it.
fn rename_simulated_harm(defect: &Defect, cause: &RootCause, survey: &mut Survey) {
    let cause_objects = survey.cluster.with_workloads(cause.id.object.clone());
    for finding in survey.findings.iter_mut().filter(|it| it.impact.root == defect.object) {
        let kind = finding.impact.cause.id.kind;
        let is_down = finding.run.case == 0 && finding.impact.harm == Harm::Outage && !kind.is(Role::Margin);
        if is_down
            || kind.is(Role::Unexplained)
            || defect.severity == Severity::Missed && kind.has(Trait::DependsOnReplicas)
        {
            let diagnosed = std::mem::replace(&mut finding.impact.cause, cause.clone());
            finding.impact.other_causes.push(diagnosed.id);
            finding.context.cause_objects.clone_from(&cause_objects);
            finding.accepted = finding.accepted.take().or(defect.accepted.clone());
            finding.counts &= finding.accepted.is_none();
        }
    }
}
