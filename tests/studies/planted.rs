//! Injects one or two defects into randomly generated healthy clusters. The diagnosis must name one of the defects, and
//! the changes from `ekssim advise` must make the cluster meet every objective. Without the defects, the cluster must
//! get no advice, and the diagnosis must report no problem.
//!
//! By default, only a few cases run. `PLANTED_CASES=0..200 cargo test --workspace --test units planted -- --include-ignored --nocapture` runs the full
//! test.

mod cluster;
mod defects;

use crate::studies::{Advice, Advisor, Assessment, Source};
use crate::tests::sweeps::sweep_length;
use crate::{RunOptions, StoppingRule, study_model};
use cluster::{Cluster, pick};
use defects::{DEFECTS, Defect};
use reports::VerdictStatus;
use reports::diagnosis::{Diagnosis, RankedCause, Subject};
use sim_kernel::{RunKey, StreamId};
use std::ops::Range;

/// The number of runs for each configuration of a cluster: healthy, defective and fixed.
const STOPPING_RULE: StoppingRule = StoppingRule::Exactly(6);
/// The interval between case numbers if `PLANTED_CASES` is not set. Only every third entry of `DEFECTS` is then tested.
const DEFAULT_CASE_STEP: usize = 3;

/// A test case. It has a scenario file, in which a healthy cluster goes through an incident, and the defects to inject
/// into that cluster.
struct DefectCase {
    number: usize,
    scenario: String,
    /// The defects, each with the `--set` arguments that inject it.
    defects: Vec<(&'static Defect, Vec<String>)>,
}

impl DefectCase {
    /// Generates the test case with this `number`. The number selects the first defect from `DEFECTS`, wrapping around.
    /// Half of the cases get a random second defect, which must have the same `incident` as the first and a different
    /// `area`.
    fn generate(number: usize) -> DefectCase {
        let draw = &mut RunKey::new(number as u64, 0).draw(StreamId::new("planted defects"), 0, 0);
        let cluster = Cluster::random(draw);
        let first = &DEFECTS[number % DEFECTS.len()];
        let others: Vec<&Defect> = DEFECTS
            .iter()
            .filter(|other| other.incident == first.incident && other.config_area != first.config_area)
            .collect();
        let mut defects = vec![first];
        if !others.is_empty() && draw.below(2) == 0 {
            defects.push(pick(draw, &others));
        }
        let with_settings = |defect: &'static Defect| {
            (defect, (defect.injection_settings)(&cluster, pick(draw, &cluster.services[..2]).0))
        };
        DefectCase {
            number,
            scenario: cluster.scenario_toml(first.incident),
            defects: defects.into_iter().map(with_settings).collect(),
        }
    }

    /// Returns whether the diagnosed cause `found` matches one of the injected defects. If `found` names a workload,
    /// the defect must have been injected into that workload.
    fn is_injected_cause(&self, found: &RankedCause<'_>) -> bool {
        let fits_subject = |sets: &[String]| match found.subjects()[0] {
            Subject::Workload(name) if sets[0].starts_with("deployments.") => {
                let path = format!("deployments.{}.", name.trim_start_matches("default/"));
                sets.iter().any(|set| set.starts_with(&path))
            }
            _ => true,
        };
        self.defects.iter().any(|(defect, sets)| defect.accepted_causes.contains(&found.cause) && fits_subject(sets))
    }

    fn set_arguments(&self) -> Vec<String> {
        self.defects.iter().flat_map(|(_, sets)| sets.clone()).collect()
    }

    /// Runs the case and returns each failed check with its details.
    fn run_and_collect_failures(&self) -> Vec<(Check, String)> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("case.toml");
        std::fs::write(&path, &self.scenario).unwrap();
        let path = path.to_str().unwrap();
        let sets = self.set_arguments();
        let (healthy, defective) = (Source::default(), Source { sets: &sets, ..Source::default() });
        let options = RunOptions { seed: self.number as u64, runs: STOPPING_RULE, ..RunOptions::default() };
        let advise = |source: Source<'_>| -> Advice {
            let model = source.model(path, &[]).unwrap_or_else(|errors| panic!("case {}: {errors}", self.number));
            Advisor::new(model, &|sets| source.model_variation(path, sets).ok()).advise(&options).unwrap()
        };
        let mut failures = Vec::new();

        let advice = advise(healthy);
        let false_positive = main_cause(&advice.before).filter(|found| !found.is_ordinary).map(|found| found.text());
        if advice.before.verdict != Some(VerdictStatus::Met) || false_positive.is_some() || !advice.changes.is_empty() {
            failures.push((
                Check::NoFalsePositive,
                format!("{:?}, {false_positive:?}, {:?}", advice.before.verdict, advice.sets()),
            ));
        }

        let advice = advise(defective);
        let found = main_cause(&advice.before);
        if advice.before.verdict == Some(VerdictStatus::Met)
            || !found.as_ref().is_some_and(|found| self.is_injected_cause(found))
        {
            let found = found.map(|found| (found.cause, found.subjects()[0], found.text()));
            failures.push((Check::DefectDiagnosed, format!("{:?}, {found:?}", advice.before.verdict)));
        }

        // The advised changes must also meet the objectives in an independent run with another seed.
        // The owner is assumed to agree to the questions, which include giving up the planted safeguards.
        let asked = advice.questions.iter().flat_map(|question| question.sets.clone());
        let sets: Vec<String> = advice.sets().into_iter().chain(asked).collect();
        let advised = defective.model_variation(path, &sets).unwrap();
        let report = study_model(advised, &RunOptions { seed: options.seed + 1000, ..options }).unwrap();
        let verdicts = [advice.verdict(), reports::verdict(&report).outcome()];
        // The advice's own verdict is without its questions.
        let claimed = usize::from(!advice.questions.is_empty());
        if sets.is_empty() || verdicts[claimed..].iter().any(|verdict| *verdict != Some(VerdictStatus::Met)) {
            failures.push((Check::DefectFixed, format!("{verdicts:?}, {sets:?}")));
        }
        failures
    }
}

/// The three checks that each case must pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Check {
    NoFalsePositive,
    DefectDiagnosed,
    DefectFixed,
}

/// Returns the main cause of the verdict, which the summary prints on its `why:` line.
fn main_cause(assessment: &Assessment) -> Option<RankedCause<'_>> {
    Diagnosis::of_verdict(&assessment.diagnoses, &assessment.model, &assessment.findings)?.main_cause()
}

fn case_numbers() -> Vec<usize> {
    let Ok(text) = std::env::var("PLANTED_CASES") else {
        return (0..DEFECTS.len()).step_by(DEFAULT_CASE_STEP).take(sweep_length(3, usize::MAX)).collect();
    };
    let range = |text: &str| -> Option<Range<usize>> {
        let (from, to) = text.split_once("..")?;
        Some(from.parse().ok()?..to.parse().ok()?)
    };
    text.split(',').flat_map(|text| range(text).expect("PLANTED_CASES holds ranges such as 0..200")).collect()
}

#[test]
#[ignore = "slow"]
fn injected_defects_are_diagnosed_and_fixed() {
    let numbers = case_numbers();
    let mut failed = Vec::new();
    for case in numbers.iter().copied().map(DefectCase::generate) {
        for (check, details) in case.run_and_collect_failures() {
            let names: Vec<&str> = case.defects.iter().map(|(defect, _)| defect.name).collect();
            println!("case {} ({}): {check:?} failed: {details}", case.number, names.join(" and "));
            if numbers.len() == 1 {
                println!("{}\n{}", case.scenario, reports::set_flags(&case.set_arguments()));
            }
            failed.push(check);
        }
    }
    let cases = numbers.len();
    let passed = |check| cases - failed.iter().filter(|failed| **failed == check).count();
    let [healthy, diagnosed, fixed] = [Check::NoFalsePositive, Check::DefectDiagnosed, Check::DefectFixed].map(passed);
    println!("of {cases} cases: {diagnosed} diagnosed, {fixed} fixed, {healthy} healthy without a false diagnosis");
    assert!(healthy == cases && diagnosed * 100 >= cases * 95 && fixed * 100 >= cases * 90);
}
