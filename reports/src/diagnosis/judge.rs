//! The judge: the one function that turns what the input and the runs show into a verdict.
//!
//! What the input shows to be broken outranks the runs. Nothing is MET while a part of the question is unanswered, and
//! nothing is MISSED on an assumption alone. A study with exemptions passes its own lists in the [`Evidence`].

mod evidence;
mod miss;
#[cfg(test)]
mod tests;

use super::scope::Gap;
use crate::results::VerdictStatus::{self, Met, Missed, Open};
pub(crate) use evidence::LOCKED_OUT;
pub use evidence::{Blame, Evidence};
pub use miss::Miss;
use sim_eks::objects::{Defect, DiagnosticKind, SettingGroup, Severity};
use sim_kernel::CompactSort;

/// A verdict with its reasons. Rows, recommendations and headlines need one, and only [`judge`] makes it.
#[derive(Clone, Debug)]
pub struct Judged {
    verdict: Option<VerdictStatus>,
    /// Whether the runs miss, and every miss rests on something that is not known.
    is_excused: bool,
    /// The one that decides comes first.
    reasons: Vec<Reason>,
    evidence: Evidence,
}

/// What keeps a configuration from passing, apart from its objectives.
#[derive(Clone, Debug)]
pub(crate) enum Reason {
    Defect(Defect),
    Gap(Gap),
    AssumedReplicas,
}

/// What a reason leaves unknown. An answer leads with the first of these, because the others matter only once it is settled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Unknown {
    /// The value in Terraform source without which the cluster, and maybe its releases, are missing.
    ClusterSource,
    UnreadCluster,
    Cluster,
    Releases,
    Application,
    /// Whether the runs answer the question.
    Runs,
    Setting,
    Detail,
}

impl Reason {
    pub(crate) fn topic(&self) -> Unknown {
        match self {
            Reason::Defect(it) if it.leaves_unknown(SettingGroup::Topology) => Unknown::ClusterSource,
            Reason::Defect(it) if it.is_of(DiagnosticKind::UnreadCluster) => Unknown::UnreadCluster,
            Reason::Gap(Gap::NoCluster) => Unknown::Cluster,
            Reason::Gap(Gap::Unrendered { .. }) => Unknown::Releases,
            // The values of a release stand for the application more surely than a sample does.
            Reason::Defect(it) if it.is_of_unread_workloads() && !it.settings.is_empty() => Unknown::Releases,
            Reason::Gap(Gap::NoWorkloads) => Unknown::Application,
            Reason::Defect(it) if it.is_of_unread_workloads() => Unknown::Application,
            Reason::Gap(_) => Unknown::Runs,
            Reason::Defect(it) if it.is_of(DiagnosticKind::UnknownSetting) => Unknown::Setting,
            Reason::Defect(_) | Reason::AssumedReplicas => Unknown::Detail,
        }
    }
}

/// The wording of a defect can differ between configurations.
impl PartialEq for Reason {
    fn eq(&self, other: &Reason) -> bool {
        match (self, other) {
            (Reason::Defect(one), Reason::Defect(other)) => is_same(one, other) && one.severity == other.severity,
            (Reason::Gap(one), Reason::Gap(other)) => one == other,
            _ => matches!((self, other), (Reason::AssumedReplicas, Reason::AssumedReplicas)),
        }
    }
}

fn is_same(one: &Defect, other: &Defect) -> bool {
    (one.kind, &one.reason, &one.object) == (other.kind, &other.reason, &other.object)
        && (one.reason != LOCKED_OUT || one.text == other.text)
}

/// An unknown setting that can only make the model harsher than the cluster takes nothing from a pass.
fn keeps_from_passing(defect: &Defect) -> bool {
    let can_hide_harm = defect.settings.is_empty() || defect.settings.iter().any(|it| it.can_hide_harm());
    defect.is(Severity::Missed) || defect.is(Severity::Open) && can_hide_harm
}

/// Judges a model and its runs.
pub fn judge(evidence: Evidence) -> Judged {
    let excuses = excuses(&evidence);
    let mut reasons = Vec::new();
    reasons.extend(evidence.defects.iter().filter(|it| keeps_from_passing(it)).cloned().map(Reason::Defect));
    reasons.extend(evidence.gaps.iter().cloned().map(Reason::Gap));
    for excuse in &excuses {
        if !reasons.contains(excuse) {
            reasons.push(excuse.clone());
        }
    }
    reasons.compact_sort_by_key(|reason| match reason {
        Reason::Defect(it) if it.is(Severity::Missed) => 0,
        _ if excuses.contains(reason) => 1,
        _ => 2 + reason.topic() as u8,
    });
    let verdict = evidence.of_runs.map(|of_runs| match of_runs {
        _ if evidence.defects.iter().any(|it| it.is(Severity::Missed)) => Missed,
        Met if !reasons.is_empty() => Open,
        Missed if !excuses.is_empty() => Open,
        verdict => verdict,
    });
    Judged { verdict, is_excused: !excuses.is_empty(), reasons, evidence }
}

/// Returns what the misses rest on. It is empty if one of them rests on nothing unknown.
fn excuses(evidence: &Evidence) -> Vec<Reason> {
    if evidence.of_runs != Some(Missed) {
        return Vec::new();
    }
    if evidence.assumes_replicas {
        return vec![Reason::AssumedReplicas];
    }
    let excuse = |miss: &Miss| Some(Reason::Defect(evidence.excuse_for(miss)?.clone()));
    evidence.misses.iter().map(excuse).collect::<Option<_>>().unwrap_or_default()
}

impl Judged {
    /// Returns the verdict, or `None` without objectives.
    pub fn verdict(&self) -> Option<VerdictStatus> {
        self.verdict
    }

    /// Returns whether the verdict is MET.
    pub fn passes(&self) -> bool {
        self.verdict == Some(Met)
    }

    /// Returns what was judged.
    pub fn evidence(&self) -> &Evidence {
        &self.evidence
    }

    pub(crate) fn reasons(&self) -> &[Reason] {
        &self.reasons
    }

    /// Returns the names by which a team can accept the reasons of an OPEN verdict.
    pub fn names_of_gaps(&self) -> Vec<String> {
        let mut names = Vec::new();
        for reason in self.reasons.iter().filter(|_| self.verdict == Some(Open)) {
            let name = match reason {
                // A study's own doubts have no kind of diagnostic, and an assumption only excuses a miss.
                Reason::Defect(it) if it.is_of_diagnostic() && DiagnosticKind::from_name(&it.reason).is_none() => None,
                Reason::Defect(it) => self.evidence.defects.contains(it).then(|| it.name()),
                Reason::Gap(gap) => gap.name(),
                Reason::AssumedReplicas => None,
            };
            names.extend(name.filter(|it| !names.contains(it)));
        }
        names
    }

    /// Returns the reason why the verdict is not that of the runs, or why more runs cannot decide it.
    pub(crate) fn overruling_reason(&self) -> Option<&Reason> {
        let is_undecided = |it: &Reason| {
            let lacks_input = it.topic() <= Unknown::Application;
            self.verdict == Some(Open) && (lacks_input || matches!(it, Reason::Gap(Gap::UndecidedLimit { .. })))
        };
        self.reasons.first().filter(|it| self.verdict != self.evidence.of_runs || is_undecided(it))
    }

    /// Returns the verdict on one objective, given that of its runs.
    pub(crate) fn on_objective(&self, of_runs: VerdictStatus) -> VerdictStatus {
        if of_runs == Missed && self.is_excused { Open } else { of_runs }
    }

    /// Returns the defects and the assumptions to report, each with the severity that it has for this verdict.
    pub(crate) fn reported_defects(&self) -> Vec<Defect> {
        let is_reason = |defect: &Defect| self.reasons.contains(&Reason::Defect(defect.clone()));
        let miss_stands = self.evidence.of_runs == Some(Missed) && !self.is_excused;
        let mut defects = self.evidence.defects.clone();
        for gap in defects.iter_mut().filter(|it| it.is_gap() && (miss_stands || !is_reason(it))) {
            gap.severity = Severity::Named;
        }
        defects.extend(self.evidence.assumptions.iter().filter(|it| is_reason(it)).cloned());
        defects
    }

    /// Returns whether `other` is the safer choice: it has a better verdict, or the same one with only some of the reasons.
    pub fn is_outranked_by(&self, other: &Judged) -> bool {
        let [own, others] = [self, other].map(|it| (it.verdict == Some(Missed), !it.passes()));
        others < own || others == own && self.adds_reason_to(other) && !other.adds_reason_to(self)
    }

    /// Returns the verdict as it would be without the reasons that all `rows` have, which say nothing about a choice.
    pub fn apart_from_shared_reasons(&self, rows: &[Judged]) -> Option<VerdictStatus> {
        let is_shared =
            if self.is_excused { share_their_excuse(rows) } else { rows.iter().all(|it| !self.adds_reason_to(it)) };
        if is_shared { self.evidence.of_runs } else { self.verdict }
    }

    fn adds_reason_to(&self, other: &Judged) -> bool {
        self.reasons.iter().any(|it| !other.reasons.contains(it))
    }
}

fn share_their_excuse(rows: &[Judged]) -> bool {
    rows.iter().all(|row| row.is_excused && !row.adds_reason_to(&rows[0]) && !rows[0].adds_reason_to(row))
}

/// Judges a study by what all its rows have in common. `of_rows` is its verdict apart from that.
pub fn judge_study(rows: &[Judged], of_rows: Option<VerdictStatus>) -> Judged {
    let mut shared = Evidence { of_runs: of_rows, ..rows.first().map(|it| it.evidence.clone()).unwrap_or_default() };
    for Judged { evidence, .. } in rows.iter().skip(1) {
        shared.gaps.retain(|gap| evidence.gaps.contains(gap));
        shared.defects.retain_mut(|defect| {
            let same = evidence.defects.iter().filter(|it| is_same(it, defect));
            let severity = same.map(|it| if it.accepted.is_some() { Severity::Named } else { it.severity }).min();
            severity.inspect(|it| defect.severity = defect.severity.max(*it)).is_some()
        });
    }
    if !share_their_excuse(rows) {
        (shared.misses, shared.assumes_replicas) = (Vec::new(), false);
    }
    judge(shared)
}

/// Returns a defect that keeps a changed cluster from passing, and that today's does not have.
pub fn added_defect<'m>(today: &sim_eks::Model, changed: &'m sim_eks::Model) -> Option<&'m Defect> {
    let is_old =
        |new: &Defect| today.objects.defects.iter().any(|old| is_same(old, new) && old.severity <= new.severity);
    changed.objects.defects.iter().find(|it| keeps_from_passing(it) && !is_old(it))
}
