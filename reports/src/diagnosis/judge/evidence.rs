//! Collects what the judge needs from a model and its runs.

use super::miss::{ASSUMED_MAXIMUM, ASSUMED_RATE, UNMAPPED_METRIC};
use super::{Judged, Miss, judge};
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::run_warnings::is_unfinished_change;
use crate::diagnosis::scope::Gap;
use crate::diagnosis::{Cause, Diagnosis, Judgement, Report, RunWarning, Subject, judge_all};
use crate::results::VerdictStatus;
use crate::results::short_answer::format_names;
use serde::{Deserialize, Serialize};
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::record::{LimitStatus, SERVICES_OVER_LIMIT};
use sim_eks::spec::Spec;
use sim_study::worst_verdict;

/// The `kind` of the warning, and the `reason` of the defect, for a client that has no access to the API.
pub(crate) const LOCKED_OUT: &str = "locked_out";

/// What the input and the runs of one configuration show.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// The verdict of the runs alone; `None` without objectives.
    pub of_runs: Option<VerdictStatus>,
    /// The misses behind that verdict. If there is none, nothing excuses it.
    pub misses: Vec<Miss>,
    /// Whether every miss rests on a replica count that is not in the input.
    pub assumes_replicas: bool,
    /// What is wrong or unknown before any incident.
    pub defects: Vec<Defect>,
    /// The guesses that matter only to a miss that depends on them.
    pub assumptions: Vec<Defect>,
    /// The parts of the question that were not answered.
    pub gaps: Vec<Gap>,
}

/// A cause that a diagnosis names for a metric.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Blame {
    metric: String,
    workload: Option<String>,
    cause: Cause,
}

impl Blame {
    /// Lists the causes of some diagnoses, without the delays that every cluster has.
    pub fn of(diagnoses: &[Diagnosis]) -> Vec<Blame> {
        let mut all = Vec::new();
        for diagnosis in diagnoses {
            for part in diagnosis.parts.iter().filter(|part| !part.is_ordinary) {
                let subject = if let Subject::Workload(name) = &part.subject { Some(name) } else { None };
                let workload = part.workload.as_ref().or(subject).cloned();
                all.push(Blame { metric: diagnosis.metric.clone(), workload, cause: part.cause });
            }
        }
        all
    }
}

impl Evidence {
    /// Returns what the input shows, as if all runs had passed.
    pub fn of_input(spec: Spec<'_>) -> Evidence {
        let (defects, gaps) = (spec.objects().defects.clone(), Gap::of_input(spec));
        Evidence {
            of_runs: Some(VerdictStatus::Met),
            defects,
            gaps,
            assumptions: assumptions(spec),
            ..Evidence::default()
        }
    }

    /// Returns what the input and the runs show.
    pub fn of(
        spec: Spec<'_>,
        objectives: &[Judgement],
        blames: &[Blame],
        radius: &BlastRadius,
        warnings: &[RunWarning],
    ) -> Evidence {
        let mut evidence = Evidence::of_input(spec);
        let objectives = objectives.iter().filter(|it| it.objective.decides());
        evidence.of_runs = worst_verdict(objectives.clone().map(|it| it.outcome));
        evidence.assumes_replicas = !radius.assumed_replicas.is_empty();
        evidence.gaps.extend(warnings.iter().filter_map(Gap::of_warning));
        if spec.objects().service_limits.is_some() {
            let unfinished = warnings.iter().filter(|it| is_unfinished_change(it) && it.configuration.is_none());
            evidence.gaps.extend(unfinished.map(|it| Gap::UnfinishedChange { text: it.text.clone() }));
        }
        // A miss needs no doubt, and the first service stands for the others.
        let mut services = radius.users.iter().filter(|_| evidence.of_runs != Some(VerdictStatus::Missed));
        evidence.gaps.extend(
            services.find_map(|it| Some(Gap::UndecidedLimit { name: it.name.clone(), doubt: it.doubt.clone()? })),
        );
        for missed in objectives.filter(|it| it.outcome == VerdictStatus::Missed) {
            evidence.misses.extend(misses_of(&missed.objective.measure, spec, blames, radius));
        }
        for warning in warnings.iter().filter(|it| it.kind == LOCKED_OUT) {
            let misses =
                [Cause::EndpointAccess, Cause::SecurityGroup].map(|it| Miss::new(spec, vec![String::new()], vec![it]));
            let severity =
                spec.objects().lockout_severity.filter(|_| misses.iter().all(|it| evidence.excuse_for(it).is_none()));
            let mut defect =
                Defect::new(DefectKind::CannotWork, "clients", severity.unwrap_or(Severity::Open), &warning.text);
            LOCKED_OUT.clone_into(&mut defect.reason);
            evidence.defects.insert(0, defect);
        }
        evidence
    }

    /// Returns whether the stated load was not delivered.
    pub fn lacks_load(&self) -> bool {
        self.gaps.iter().any(|gap| matches!(gap, Gap::UndeliveredLoad { .. }))
    }

    /// Returns the gap or the assumption that a miss depends on.
    pub fn excuse_for(&self, miss: &Miss) -> Option<&Defect> {
        self.defects
            .iter()
            .chain(&self.assumptions)
            .find(|it| it.is_gap() && it.is(Severity::Open) && miss.depends_on(it))
    }
}

/// Each service over its limit is a miss of its own, so that a gap in one excuses no other.
fn misses_of(metric: &str, spec: Spec<'_>, blames: &[Blame], radius: &BlastRadius) -> Vec<Miss> {
    let of_metric = || blames.iter().filter(|it| it.metric == metric);
    let services = || radius.down.iter().chain(&radius.degraded);
    let mut misses = Vec::new();
    for over in
        radius.limits.iter().filter(|_| metric == SERVICES_OVER_LIMIT).flat_map(|it| it.with_status(LimitStatus::Over))
    {
        let root = over.root.as_ref().unwrap_or(&over.name);
        let mut names = vec![root.clone()];
        names.extend(services().filter(|it| it.name == *root).flat_map(|it| it.workloads.clone()));
        let is_own = |it: &&Blame| it.workload.as_ref().map_or(it.metric == metric, |it| names.contains(it));
        let mut causes = Vec::from_iter(blames.iter().filter(is_own).map(|it| it.cause));
        if causes.is_empty() {
            causes.extend(of_metric().map(|it| it.cause));
        }
        // A run explains only its worst service in full, so the volume of another may not be named.
        let contributing = Vec::from_iter(of_metric().map(|it| it.cause));
        misses.push(Miss::new(spec, names, causes).of_downtime(over.limit_s, &contributing));
    }
    if misses.is_empty() {
        let mut names = Vec::from_iter(of_metric().filter_map(|it| it.workload.clone()));
        let owners = services().filter(|it| it.workloads.iter().any(|it| names.contains(it)));
        names.extend(Vec::from_iter(owners.map(|it| it.name.clone())));
        misses.push(Miss::new(spec, names, of_metric().map(|it| it.cause).collect()));
    }
    misses
}

fn assumptions(spec: Spec<'_>) -> Vec<Defect> {
    let (groups, mut all) = (spec.groups_with_assumed_maximum(), Vec::new());
    let mut add = |reason: &str, object: &str, text| {
        let mut gap = Defect::new(DefectKind::ModelGap, object, Severity::Open, text);
        reason.clone_into(&mut gap.reason);
        all.push(gap);
    };
    if let Some(first) = groups.first() {
        let text = format!(
            "the maximum size of {} is not in the input, and more nodes may prevent a miss. State it with --set \
             cluster.node_groups.NAME.max=N, or take a snapshot",
            format_names(groups)
        );
        add(ASSUMED_MAXIMUM, first, text);
    }
    if let Some(name) =
        spec.plan().traffic.sources.first().filter(|_| spec.objects().has_assumed_rate).map(|it| &it.name)
    {
        let text = format!(
            "a miss may come from the request rate of {name}, which is assumed. State it with --traffic {name}=RATE"
        );
        add(ASSUMED_RATE, name, text);
    }
    for gap in spec.metric_gaps() {
        add(UNMAPPED_METRIC, &gap.workload, gap.describe());
    }
    all.extend(guesses(spec));
    all
}

fn guesses(spec: Spec<'_>) -> Vec<Defect> {
    let mut all = Vec::new();
    for guess in &spec.objects().input.guesses {
        let object = guess.workloads.first().cloned().unwrap_or_default();
        let mut gap = Defect::new(DefectKind::ModelGap, object, Severity::Open, &guess.text);
        (gap.reason, gap.source) = (guess.kind.clone(), guess.place.clone());
        all.push(gap);
    }
    all
}

impl Report {
    /// Returns the overall verdict, or `None` without objectives. It is that of [`crate::diagnosis::verdict::verdict()`], except that MET
    /// becomes OPEN if part of the input was not read, a fault had no effect, or the stated load was not delivered.
    /// MISSED becomes OPEN if it rests on a value that is not in the input. A defect that the input shows, or a
    /// locked-out client, can make any verdict MISSED.
    pub fn outcome(&self) -> Option<VerdictStatus> {
        self.judged().verdict()
    }

    /// Judges the base scenario, together with the objectives that variants have of their own.
    pub fn judged(&self) -> Judged {
        let mut all = self.evidence_of_base();
        for (index, variant) in self.variants.iter().enumerate() {
            let own = self.evidence_of_variant(index, &[], false);
            if own.of_runs.is_some() {
                let warnings =
                    self.variant_warnings.iter().filter(|it| it.configuration.as_ref() == Some(&variant.name));
                all.gaps.extend(warnings.filter(|it| it.is_undelivered_load()).filter_map(Gap::of_warning));
                all.of_runs = worst_verdict(all.of_runs.into_iter().chain(own.of_runs));
                if !own.misses.is_empty() {
                    all.assumes_replicas = own.assumes_replicas && (all.assumes_replicas || all.misses.is_empty());
                }
                all.misses.extend(own.misses);
                // A variant of a built-in scenario may exist to show a defect.
                for mut defect in own.defects.into_iter().filter(|_| self.spec().is_own_scenario()) {
                    if !all.defects.iter().any(|known| super::is_same(known, &defect)) {
                        defect.text = format!("with \"{}\", {}", variant.name, defect.text);
                        all.defects.push(defect);
                    }
                }
            }
        }
        judge(all)
    }

    /// Judges the base scenario, and then each of the variants in `order`. Unless `needs_fault`, a variant may exist to
    /// take the fault's target away.
    pub(crate) fn judged_rows(&self, order: &[usize], needs_fault: bool) -> Vec<Judged> {
        let others = order.iter().map(|index| self.evidence_of_variant(*index, &self.plan.objectives, needs_fault));
        std::iter::once(self.evidence_of_base()).chain(others).map(judge).collect()
    }

    fn evidence_of_base(&self) -> Evidence {
        let mut warnings = RunWarning::of_gaps(self.spec(), &self.findings, self.records.iter());
        warnings
            .extend(self.records.iter().find_map(|it| RunWarning::of_lockout(self.spec(), it, self.details_of(it)?)));
        let objectives = judge_all(&self.plan.objectives, &self.findings);
        let is_missed = objectives.iter().any(|it| it.objective.decides() && it.outcome == VerdictStatus::Missed);
        warnings.extend(self.unfinished_changes().filter(|_| !is_missed));
        Evidence::of(self.spec(), &objectives, &Blame::of(&self.diagnoses), &self.blast_radius, &warnings)
    }

    /// The variant is judged on `shared` and on its own objectives.
    fn evidence_of_variant(&self, index: usize, shared: &[sim_study::Objective], needs_fault: bool) -> Evidence {
        let (variant, spec) = (&self.variants[index], self.variant_specs().nth(index).unwrap_or(self.spec()));
        let own = spec.plan().objectives.iter().filter(|it| it.variant.is_some());
        let objectives = judge_all(&Vec::from_iter(shared.iter().chain(own).cloned()), &variant.findings);
        let warnings = self.variant_warnings.iter().filter(|it| {
            it.configuration.as_ref() == Some(&variant.name) && (needs_fault || !it.is_fault_without_effect())
        });
        let warnings = Vec::from_iter(warnings.map(|it| RunWarning { configuration: None, ..it.clone() }));
        let (blames, no_outages) =
            (self.variant_blames.get(&variant.name).map_or(&[][..], Vec::as_slice), BlastRadius::default());
        let radius = self.variant_blast_radii.get(index).unwrap_or(&no_outages);
        let mut evidence = Evidence::of(spec, &objectives, blames, radius, &warnings);
        // The base of a scenario has the notes of its variants.
        if spec.plan().notes.is_empty() && !needs_fault {
            evidence.gaps.extend(Gap::of_input(self.spec()));
            evidence.assumptions.extend(guesses(self.spec()));
        }
        evidence
    }
}
