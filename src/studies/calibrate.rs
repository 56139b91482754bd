//! How far the model is off a drill, and which uncertain parameters would explain that.
//!
//! Few of some hundred parameters bear on one measure. So they are moved together, and only a group that moves the measure is
//! halved and tried again (sequential bifurcation, Bettonvil and Kleijnen 1997). For each one that remains, the value that gives
//! the drill's result is searched for, and run. If none is enough alone, as with two timers that race, they are moved together.

mod answer;
mod scaling;

use super::runner::Runner;
use super::{Inquiry, Source};
use crate::trial::Task;
use crate::{Runs, Study, Work};
use reports::{Answer, Cell};
use sim_eks::parameters::DECLARATIONS;
use sim_eks::{Confidence, Declaration, Model, Plan};
use sim_study::{Findings, StudyError};
use std::sync::Arc;

/// Compares what a drill measured with the model, and finds the `--set` that would close the gap. It changes nothing.
#[derive(Clone, Debug)]
pub struct Calibration<'s> {
    /// The cluster of the drill.
    pub source: Source<'s>,
    /// The scenario that does what the drill did.
    pub scenario: &'s str,
    /// Its plan as it is, without variants.
    pub plan: Arc<Plan>,
    /// The measure.
    pub measure: String,
    /// What the drill measured, in the measure's unit.
    pub measured: f64,
}

/// A parameter that moves the measure towards the drill's, or several together.
struct Explanation {
    influences: Vec<Influence>,
    /// The factors of the first that were run, 1 among them, each with its result; the closest to the drill first.
    tries: Vec<(f64, Cell)>,
}

/// The factors between which a parameter is varied.
const FACTORS: [f64; 2] = [0.25, 4.0];
/// Runs that show whether parameters matter, and the share of the gap by which they must move the measure.
const SCREENING: u32 = 4;
const MATTERS: f64 = 0.25;
/// Parameters whose value is searched for, of uncertain ones and of documented ones, and the steps of that search.
const SEARCHED: [usize; 2] = [5, 2];
const STEPS: usize = 5;
/// The share of the gap at which the search ends, and the share that an explanation may leave.
const CLOSE: f64 = 0.1;
const EXPLAINED: f64 = 0.2;

impl Inquiry for Calibration<'_> {
    fn work(&self, study: &Study<'_>) -> Work {
        let groups = self.groups();
        let moved = groups.iter().flat_map(|group| FACTORS.map(|factor| self.scaled(group, factor))).flatten();
        Work::apart(moved.map(|plan| screening(&plan, study)).chain([in_full(&self.model(), study)]).collect())
    }

    fn answer(&self, study: &Study<'_>) -> Result<Answer, StudyError> {
        let runner = Runner::new(study)?;
        let base = self.model();
        let trial = runner.one(&in_full(&base, study))?;
        let mut warnings = reports::RunWarning::of(&base, &trial.findings, &trial.records);
        // The scenario's objectives are not what this study judges.
        warnings.retain(|warning| !warning.is_about_verdict());
        let findings = trial.findings;
        let model = Cell::measured(&findings, &self.measure);
        let gap = self.mean(&findings).map(|mean| self.measured - mean).filter(|_| !self.agrees(&model));
        let mut explanations = Vec::new();
        if let Some(gap) = gap {
            let screen =
                Screen { asked: self, runner: &runner, gap, base: runner.one(&screening(&base, study))?.findings };
            let mut found = runner.each(&self.groups(), |group| screen.influential(group))?.concat();
            found.sort_by(|a, b| b.effect.total_cmp(&a.effect));
            let (unsure, documented): (Vec<_>, Vec<_>) = found.into_iter().partition(|of| is_uncertain(of.parameter));
            let searched: Vec<_> =
                unsure.into_iter().take(SEARCHED[0]).chain(documented.into_iter().take(SEARCHED[1])).collect();
            explanations = runner.each(&searched, |influence| screen.search(vec![*influence], &model))?;
            explanations.retain(|of| self.gap_left(of, gap) <= 1.0 - MATTERS);
            if explanations.len() > 1 && explanations.iter().all(|of| self.gap_left(of, gap) > EXPLAINED) {
                explanations.push(screen.search(explanations.iter().map(|of| of.influences[0]).collect(), &model)?);
            }
        }
        let answer = answer::answer(self, &findings, gap, explanations, study.answer("calibrate"));
        Ok(answer.with_run_warnings(&warnings).with_warnings(&[&self.plan]))
    }
}

impl Calibration<'_> {
    /// The plan with the objects of its source, which all its variations have too.
    fn model(&self) -> Arc<Model> {
        let objects = self.source.model_variation(self.scenario, &[]).map(|model| model.objects).unwrap_or_default();
        Arc::new(Model::new(Plan::clone(&self.plan), objects))
    }

    /// The parameters that have a size and that the user has not set, by component.
    fn groups(&self) -> Vec<Vec<&'static Declaration>> {
        let is_set = |path: &str| self.plan.settings.iter().any(|setting| setting.path == path);
        let is_open =
            |of: &&Declaration| !of.path.starts_with("cost.") && !is_set(of.path) && self.set(of, 4.0).is_some();
        let open: Vec<&Declaration> = DECLARATIONS.iter().filter(is_open).collect();
        // Longer times slow a component down and larger counts speed it up: moved together, they could cancel out.
        let (times, others): (Vec<_>, Vec<_>) = open.into_iter().partition(|of| of.kind.contains("duration"));
        let is_together = |a: &&Declaration, b: &&Declaration| a.path.split('.').next() == b.path.split('.').next();
        times.chunk_by(is_together).chain(others.chunk_by(is_together)).map(<[_]>::to_vec).collect()
    }

    /// The `--set` that multiplies a parameter.
    fn set(&self, parameter: &Declaration, factor: f64) -> Option<String> {
        let value = scaling::scaled(&self.plan.parameters.get(parameter.path)?, parameter.kind, factor)?;
        Some(format!("{}={value}", parameter.path))
    }

    /// The `--set` of each of some parameters: the first is multiplied by `factor`, the others as far in their own directions.
    fn sets(&self, influences: &[Influence], factor: f64) -> Vec<String> {
        let own = |of: &Influence| if of.factor == influences[0].factor { factor } else { 1.0 / factor };
        influences.iter().filter_map(|of| self.set(of.parameter, own(of))).collect()
    }

    /// The plan with some parameters multiplied, as far as their ranges allow; `None` if they do not go together.
    fn scaled(&self, group: &[&Declaration], factor: f64) -> Option<Arc<Model>> {
        let mut parameters = self.plan.parameters.clone();
        let is_in_range =
            |set: &String| set.split_once('=').is_some_and(|(path, value)| parameters.set(path, value).is_ok());
        let sets: Vec<String> = group.iter().filter_map(|of| self.set(of, factor)).filter(is_in_range).collect();
        self.source.model_variation(self.scenario, &sets).ok().map(Arc::new)
    }

    fn mean(&self, findings: &Findings) -> Option<f64> {
        findings.total.iter().find(|estimate| estimate.name == self.measure)?.mean
    }

    /// Whether the drill's result lies within the interval of a simulated mean.
    fn agrees(&self, cell: &Cell) -> bool {
        let ends = cell.interval.or(cell.value.map(|value| [value; 2]));
        ends.is_some_and(|[low, high]| (low..=high).contains(&self.measured))
    }

    /// The share of a gap that an explanation leaves.
    fn gap_left(&self, explanation: &Explanation, gap: f64) -> f64 {
        self.distance(&explanation.tries[0].1) / gap.abs()
    }

    fn distance(&self, cell: &Cell) -> f64 {
        cell.value.map_or(f64::INFINITY, |value| (value - self.measured).abs())
    }
}

/// The search for what closes a gap.
struct Screen<'a> {
    asked: &'a Calibration<'a>,
    runner: &'a Runner<'a>,
    /// The drill's result minus the model's.
    gap: f64,
    /// The screening runs of the plan as it is.
    base: Findings,
}

/// A parameter, the factor with which it moves the measure towards the drill's, and by what share of the gap.
#[derive(Clone, Copy)]
struct Influence {
    parameter: &'static Declaration,
    factor: f64,
    effect: f64,
}

impl Screen<'_> {
    fn influential(&self, group: &[&'static Declaration]) -> Result<Vec<Influence>, StudyError> {
        let effects = [self.effect(group, FACTORS[0])?, self.effect(group, FACTORS[1])?];
        if let [parameter] = *group {
            let both = FACTORS
                .into_iter()
                .zip(effects)
                .filter_map(|(factor, effect)| Some(Influence { parameter, factor, effect: effect? }));
            return Ok(both
                .filter(|of| of.effect >= MATTERS)
                .max_by(|a, b| a.effect.total_cmp(&b.effect))
                .into_iter()
                .collect());
        }
        if effects.iter().all(|effect| effect.is_some_and(|effect| effect < MATTERS)) {
            return Ok(Vec::new());
        }
        let (first, second) = group.split_at(group.len() / 2);
        Ok([self.influential(first)?, self.influential(second)?].concat())
    }

    /// The share of the gap that some parameters close when they are multiplied; `None` if that cannot be run.
    fn effect(&self, group: &[&Declaration], factor: f64) -> Result<Option<f64>, StudyError> {
        let Some(plan) = self.asked.scaled(group, factor) else { return Ok(None) };
        let findings = self.runner.one(&screening(&plan, self.runner.study))?.findings;
        Ok(self.asked.mean(&findings).zip(self.asked.mean(&self.base)).map(|(moved, base)| (moved - base) / self.gap))
    }

    /// Narrows down the factor that closes the gap, by false position.
    fn search(&self, influences: Vec<Influence>, model: &Cell) -> Result<Explanation, StudyError> {
        let asked = self.asked;
        let mut tries = vec![(1.0, model.clone())];
        // Factors, each with the share of the gap that it closes.
        let (mut short, mut beyond, mut factor) = ((1.0, 0.0), None, influences[0].factor);
        for _ in 0..STEPS {
            let Ok(plan) = asked.source.model_variation(asked.scenario, &asked.sets(&influences, factor)).map(Arc::new)
            else {
                break;
            };
            let findings = self.runner.one(&in_full(&plan, self.runner.study))?.findings;
            tries.push((factor, Cell::measured(&findings, &asked.measure)));
            let Some(closed) = asked.mean(&findings).map(|mean| 1.0 + (mean - asked.measured) / self.gap) else {
                break;
            };
            if closed < 1.0 {
                short = (factor, closed)
            } else {
                beyond = Some((factor, closed))
            }
            let Some(beyond) = beyond.filter(|_| (closed - 1.0).abs() > CLOSE) else { break };
            factor = short.0 + (beyond.0 - short.0) * (1.0 - short.1) / (beyond.1 - short.1);
        }
        tries.sort_by(|a, b| asked.distance(&a.1).total_cmp(&asked.distance(&b.1)));
        Ok(Explanation { influences, tries })
    }
}

fn is_uncertain(parameter: &Declaration) -> bool {
    parameter.confidence != Confidence::Documented
}

fn in_full(plan: &Arc<Model>, study: &Study<'_>) -> Task {
    task(plan, study).exactly(if let Runs::Exactly(runs) = study.runs { runs } else { Runs::FIRST })
}

fn screening(plan: &Arc<Model>, study: &Study<'_>) -> Task {
    task(plan, study).exactly(SCREENING.min(in_full(plan, study).first_look()))
}

/// A measured incident struck one zone, so it is not compared with the worst of all.
fn task(plan: &Arc<Model>, study: &Study<'_>) -> Task {
    Task::new(&Arc::new(Model::clone(plan).in_this_zone()), study).with_all_metrics()
}
