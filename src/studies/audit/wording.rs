//! Builds the sentences that describe a weakness, and those that list what an audit does not cover.

use super::findings::Finding;
use super::fixes::Fixes;
use super::survey::{Cluster, Survey};
use super::weaknesses::Weakness;
use crate::studies::shared::cluster_incidents::{Kind, Scope, groups_with_nodes, running_workloads};
use crate::studies::shared::fixes::derivation::DerivedFix;
use crate::studies::shared::fixes::obstacle::{obstacle, usual_fix};
use crate::studies::shared::impact::Impact;
use crate::studies::shared::margins::unjudged_resources;
use reports::diagnosis::Cause;
use reports::diagnosis::cause::Role;
use reports::results::audit::{FixEffect, Harm};
use reports::results::numbers::format_chance;
use reports::results::short_answer::format_names;
use reports::show_value;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::plan::PodStop;
use sim_eks::quantity::show_duration;
use sim_kernel::{SortedMap, SortedSet};
use sim_study::Unit;

pub(super) const MASKED: &str = "harmless with the other changes, but still there";
const LISTED_INCIDENTS_MAX: usize = 3;
/// The probability with which the screening misses the rarest harm that an audit claims to cover.
const MISS_PROBABILITY: f64 = 0.01;

/// Formats names as `a, b and c`. Of very many, it counts most.
pub(super) fn list<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    format_names(&Vec::from_iter(names))
}

pub(super) fn count_weaknesses(count: usize) -> String {
    format!("{count} weakness{}", if count == 1 { "" } else { "es" })
}

/// Returns the finding with the longest outage among those that the weakness's own command reproduces.
pub(super) fn reproduced(weakness: &Weakness) -> &Finding {
    worst_with_command_of(weakness.main(), weakness)
}

fn worst_with_command_of<'w>(finding: &'w Finding, weakness: &'w Weakness) -> &'w Finding {
    let same = weakness.primary_findings().filter(|other| other.run.has_same_command(&finding.run));
    same.fold(finding, |worst, other| if other.impact.downtime_s > worst.impact.downtime_s { other } else { worst })
}

/// Describes the harm of a finding in a few words.
pub(super) fn harm(Finding { impact, .. }: &Finding) -> String {
    match impact.harm {
        Harm::Outage if impact.is_unfinished => {
            format!("down over {}", show_value(Unit::Seconds, impact.downtime_s.floor()))
        }
        Harm::Outage => format!("down {}", show_value(Unit::Seconds, impact.downtime_s.round())),
        Harm::BlockedOperation if impact.is_blocked_by_webhook() => "blocks releases".to_owned(),
        Harm::BlockedOperation => "never finishes".to_owned(),
        Harm::StrandedPods => "stays Pending".to_owned(),
        Harm::LostRequests => "loses requests".to_owned(),
        Harm::LostData => "loses its data".to_owned(),
        Harm::Restarts => "restarts".to_owned(),
        Harm::Defect if is_unjudged(impact) => "not judged".to_owned(),
        Harm::Defect => "broken".to_owned(),
        other => other.words().1.to_owned(),
    }
}

fn is_unjudged(impact: &Impact) -> bool {
    matches!(impact.cause.id.kind, Cause::Unresolved | Cause::UnknownDependency)
}

/// Returns the worst finding of each incident that triggers a weakness, apart from that of its command.
pub(super) fn in_other_incidents(weakness: &Weakness) -> Vec<&Finding> {
    let mut worst: SortedMap<usize, &Finding> = SortedMap::new();
    for finding in weakness.primary_findings().filter(|it| it.run.case != weakness.main().run.case) {
        worst.entry(finding.run.case).or_insert_with(|| worst_with_command_of(finding, weakness));
    }
    worst.into_values().collect()
}

/// Returns a sentence on what the incident of a weakness's command does. A second one has its other incidents.
pub(super) fn effect(weakness: &Weakness, survey: &Survey) -> String {
    let main = weakness.main();
    let same = weakness.primary_findings().filter(|it| it.run.has_same_command(&main.run));
    let mut services: Vec<&str> = Vec::new();
    for finding in same.clone().filter(|it| it.impact.harm == main.impact.harm) {
        services.extend(Some(&finding.impact.service[..]).filter(|service| !services.contains(service)));
    }
    let impact = impact(&list(services), main, &reproduced(weakness).impact);
    let chance = same.map(|finding| finding.chance).fold(0.0, f64::max);
    let likelihood =
        if chance < 0.95 { format!(", in {} of pod placements", format_chance(chance)) } else { String::new() };
    let others = in_other_incidents(weakness);
    let described = others.iter().map(|it| format!("{} ({})", survey.case_of(it).title(), harm(it)));
    let also = match others.is_empty() {
        true => String::new(),
        false => format!(". It also does harm in {}", short_list(described, LISTED_INCIDENTS_MAX, ListStyle::And)),
    };
    format!("In {}, {impact}{likelihood}{also}", survey.case_of(main).title())
}

/// Says what happens to `services` in the finding `main`. `worst` has the longest downtime among them.
pub(super) fn impact(services: &str, main: &Finding, worst: &Impact) -> String {
    if let Some(seconds) = worst.lost_s {
        return format!("{services} can lose {} of requests", show_value(Unit::Seconds, seconds.round()));
    }
    match main.impact.harm {
        Harm::Outage if worst.is_unfinished => format!(
            "{services} can go down for over {} (the run ends first)",
            show_value(Unit::Seconds, worst.downtime_s.floor())
        ),
        Harm::Outage => {
            let time = show_value(Unit::Seconds, worst.downtime_s.round());
            match worst.until {
                Some(until) => format!("{services} can go down {until} ({time} here)"),
                None => format!("{services} can go down for up to {time}"),
            }
        }
        Harm::BlockedOperation if worst.is_blocked_by_webhook() => format!("the release of {services} fails"),
        Harm::StrandedPods => format!("{services} can have a pod that stays Pending indefinitely"),
        Harm::BlockedOperation if main.impact.cause.id.kind.is(Role::Margin) => {
            format!("new pods of {services} never start")
        }
        Harm::BlockedOperation | Harm::RefusedOperation => format!("{services} can block progress"),
        Harm::LostRequests => format!("requests to {services} fail"),
        Harm::LostData => format!("{services} starts again without its data"),
        Harm::Restarts => format!("the containers of {services} restart"),
        Harm::Defect if is_unjudged(worst) => format!("{services} is not judged"),
        Harm::Defect => format!("{services} does not work as declared"),
        other => format!("{services} {}", other.words().1),
    }
}

/// Returns the fix of a weakness and what it leaves, or the reason why there is none.
pub(super) fn fix(weakness: &Weakness, survey: &Survey, fixes: &Fixes) -> String {
    let effect = fixes.effect_on(weakness, survey);
    let is_own_or_helps = |fix: &&DerivedFix| fix.weakness == weakness.id || effect != FixEffect::Unchanged;
    let Some(fix) = fixes.of(weakness).filter(is_own_or_helps) else {
        return match effect {
            FixEffect::Removed => "make the changes for the other weaknesses".to_owned(),
            FixEffect::Masked => format!("none: it is {MASKED}"),
            _ => why_no_patch(weakness, fixes).unwrap_or_else(|| {
                format!("none: {}", obstacle(&weakness.main().impact, survey.cluster.layout()).text)
            }),
        };
    };
    let edit = match fixes.question_for(weakness) {
        Some(question) => question.summary,
        None => {
            let cautions = fix.changes.iter().flat_map(|it| it.cautions(|names| names.join(", ")));
            let changes = Vec::from_iter(fix.changes.iter().map(|change| change.description())).join(", and ");
            cautions.fold(changes, |text, caution| format!("{text}; {caution}"))
        }
    };
    match fixes.runs_with(fix).and_then(|it| it.describe_rest(weakness, survey)) {
        Some(rest) => format!("{edit}. Then {rest}"),
        None => edit,
    }
}

fn why_no_patch(weakness: &Weakness, fixes: &Fixes) -> Option<String> {
    let main = weakness.main();
    let reason = match () {
        () if weakness.accepted.is_some() => ", because the weakness is accepted",
        () if main.usual_fix.is_some() => return main.usual_fix.clone(),
        () if main.impact.cause.id.kind == Cause::EphemeralData => {
            return Some("give its data directory a PersistentVolumeClaim, or use a managed service".to_owned());
        }
        () if weakness.id.kind.is(Role::Defect) => {
            let info = weakness.id.kind.info();
            return Some(
                if info.by_hand.is_empty() { info.fix.trim_end_matches('.') } else { info.by_hand }.to_owned(),
            );
        }
        () if !weakness.decides && main.impact.cause.id.kind.is(Role::Margin) => ", because the margin does not decide",
        () if main.rests_on_assumed_replicas => {
            return Some(format!("state its replica count, with --set deployments.{}.replicas=N", main.impact.root));
        }
        () if fixes.is_skipped => "; remove --no-fixes",
        () if weakness.decides || weakness.is_fixable_drop() => return None,
        () if weakness.stays_within_limits => ", because the service stays within its limit",
        () if !main.is_confirmed => ", because the harm is too rare to decide",
        () => "; add --fail-on-pairs",
    };
    Some(format!("{}. There is no patch{reason}", usual_fix(weakness.id.kind)))
}

/// Returns the main things that the audit did not test, for its short answer.
pub(super) fn main_gaps(Cluster { model, margins, .. }: &Cluster) -> Vec<String> {
    let overload = (!model.has_traffic()).then(|| "overload (no traffic is stated)".to_owned());
    let margins =
        unjudged_resources(model, margins).map(|it| format!("margins of {it} (ekssim snapshot measures them)"));
    let others = ["slow or partial failures", "invalid or bad releases"];
    reports::diagnosis::scope::unevaluated_policies(&model.objects)
        .into_iter()
        .chain(overload)
        .chain(margins)
        .chain(others.map(str::to_owned))
        .collect()
}

/// Returns what the audit did not test.
pub(super) fn not_covered(survey: &Survey) -> Vec<String> {
    let Cluster { model, cases, .. } = &survey.cluster;
    let mut gaps: Vec<String> =
        survey.impossible.iter().map(|(case, problem)| format!("{}: {problem}", cases[*case].title())).collect();
    let unfinished = survey.runs.iter().filter(|(_, outcome)| outcome.has_unfinished_upgrade);
    let mut unfinished: Vec<String> = unfinished.map(|(run, _)| cases[run.case].title()).collect();
    unfinished.dedup();
    gaps.extend(unfinished.iter().map(|title| format!("{title} after its first 90 minutes")));
    let harmless = survey.runs.iter().map(|(_, outcome)| outcome).filter(|outcome| outcome.impacts.is_empty());
    let slow: SortedSet<usize> = harmless.flat_map(|outcome| outcome.unfinished_rollouts.iter().copied()).collect();
    let slow = list(slow.iter().map(|workload| model.workload_full_name(*workload)));
    gaps.extend((!slow.is_empty()).then(|| format!("the rollout of {slow} after its first 20 minutes")));
    let is_upgrade_blocked = survey.findings.iter().any(|finding| {
        finding.impact.harm == Harm::BlockedOperation && matches!(survey.case_of(finding).first.scope, Scope::Drain(_))
    });
    let has_self_managed = groups_with_nodes(model).any(|(_, group)| !group.managed && group.pool.is_none());
    let may_exit_late = |index: &usize| {
        let stop = model.deployments[*index].control.start.stop;
        let after_hook = stop.grace.unwrap_or_default().max(stop.pre_stop) - stop.pre_stop;
        stop.ends_after == Some(PodStop::ASSUMED_EXIT_TIME) && after_hook > model.parameters.pod.termination_grace
    };
    let late = list(running_workloads(model).filter(may_exit_late).map(|index| model.workload_full_name(index)));
    let assumed = show_duration(PodStop::ASSUMED_EXIT_TIME);
    gaps.extend(
        (!late.is_empty()).then(|| format!("a shutdown of {late} that takes longer than the assumed {assumed}")),
    );
    let rarest = 1.0 - libm::pow(MISS_PROBABILITY, 1.0 / f64::from(survey.screened_placements.max(1)));
    gaps.push(format!("harm in fewer than {:.0} % of placements, which may go unseen", (100.0 * rarest).ceil()));
    if !model.objects.network_policies.is_empty() {
        gaps.push(format!("the rules of the network policies {}", model.objects.network_policies.join(", ")));
    }
    let conditional = [
        (
            true,
            "whether the manifests are valid and the application works today (kubectl apply --dry-run=server checks the first)",
        ),
        (!model.has_traffic(), "overload, because no traffic is stated or measured"),
        (model.objects.measured.workloads.is_empty(), "peak load, because none is measured"),
        (!model.objects.dependencies.is_empty(), "a cut of the databases' own subnets"),
        (is_upgrade_blocked, "the rest of a node upgrade after the drain that is blocked"),
        (has_self_managed, "more than one drain in a self-managed node group"),
        (cases.iter().all(|case| case.first.kind != Kind::CorrelatedFailure), "the loss of all nodes at once"),
        (true, "the add-on versions and API calls that an upgrade breaks, unless EKS's insights are in the input"),
        (true, "slow or partial failures, full data volumes, DaemonSet rollouts and the loss of two zones"),
        (
            true,
            "bad releases, expired or wrong credentials, and deletions outside a plan, which cause a large share of real incidents and cannot be foreseen",
        ),
    ];
    gaps.extend(conditional.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()));
    gaps
}
