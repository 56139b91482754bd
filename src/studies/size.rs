//! The cheapest of many configurations that meets every objective.
//!
//! Prices are known, so no candidate has to be the best: they are asked in the order of their prices, and the first that meets
//! is the answer. That holds where more nodes hurt, too. Only two errors can make it wrong: a candidate that misses is called
//! met (all candidates share 2.5 %), or the cheapest that meets is called missed (2.5 %).

mod answer;

use super::Combination;
use super::runner::Runner;
use super::with_objects::OfPlans;
use crate::looks::is_large;
use crate::trial::{Among, Task};
use crate::{Runs, Study, Work};
use reports::{Answer, Row};
use sim_eks::{Model, Plan};
use sim_study::{Judged, StudyError};
use std::sync::Arc;

/// A configuration that could do.
#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    /// Its plan. The first of its settings is the number of nodes.
    pub combination: Combination,
    /// Nodes of the group that is sized.
    pub nodes: u32,
    /// Their instance type.
    pub instance_type: String,
    /// The values of `--set` that make it.
    pub sets: Vec<String>,
    /// What to change in the user's files to have it: `shop.toml:9: desired 6 → 9`.
    pub changes: Vec<String>,
}

/// Finds the cheapest candidate that meets every objective of its plan, with a chance of at least 95 %.
#[derive(Clone, Debug, PartialEq)]
pub struct Size {
    /// The question that each candidate must answer, as a title.
    pub title: String,
    /// The candidates, in any order.
    pub candidates: Vec<Candidate>,
    /// What a reader must know of how they were made.
    pub notes: Vec<String>,
}

/// A candidate, and what is known of it so far.
struct Entry<'c> {
    candidate: &'c Candidate,
    model: &'c Arc<Model>,
    usd_a_month: f64,
    /// Its figures, once it has been asked.
    row: Option<Row>,
    runs: u32,
}

/// Most runs of a close call, by default.
const RUNS_MAX: u32 = 16 * Runs::FIRST;
/// After so many open candidates it is the objective that is close, not the size: the others get the first look only.
const CLOSE_CALLS: usize = 4;
/// Other instance types and settings whose cheapest candidate is shown beside the answer.
const RIVALS: usize = 6;

impl OfPlans for Size {
    fn plans(&self) -> Vec<&Plan> {
        self.candidates.iter().map(|of| &*of.combination.plan).collect()
    }

    fn work_on(&self, models: &[Arc<Model>], study: &Study<'_>) -> Work {
        Work::apart(models.iter().map(|model| self.task(model, study)).collect())
    }

    fn answer_on(&self, models: &[Arc<Model>], study: &Study<'_>) -> Result<Answer, StudyError> {
        let runner = Runner::new(study)?;
        let mut entries = self.by_price(models, &runner)?;
        let best = self.cheapest(&mut entries, &runner)?;
        let mut zones = Vec::new();
        if let Some(best) = best {
            ask_neighbours(&mut entries, best, &runner)?;
            zones = in_other_zones(entries[best].model, &runner)?;
        }
        Ok(answer::answer(self, &entries, best, &zones, Answer { title: self.title.clone(), ..study.answer("size") }))
    }
}

impl Size {
    fn task(&self, plan: &Arc<Model>, study: &Study<'_>) -> Task {
        let runs = if is_large(plan) { study.runs } else { study.runs.or_limit(RUNS_MAX) };
        Task { runs, among: Among { met: self.candidates.len() as u32, missed: 1 }, ..Task::new(plan, study) }
            .screened()
    }

    /// The candidates, the cheapest first, by the bill of their first run.
    fn by_price<'c>(&'c self, models: &'c [Arc<Model>], runner: &Runner<'_>) -> Result<Vec<Entry<'c>>, StudyError> {
        let tasks: Vec<Task> = models.iter().map(|model| Task::new(model, runner.study).exactly(1)).collect();
        let prices = runner.all(&tasks, |_, trial| price(&trial.findings).unwrap_or(0.0))?;
        let entry = |((candidate, model), usd_a_month)| Entry { candidate, model, usd_a_month, row: None, runs: 0 };
        let mut entries: Vec<Entry<'_>> = self.candidates.iter().zip(models).zip(prices).map(entry).collect();
        entries.sort_by(|a, b| a.usd_a_month.total_cmp(&b.usd_a_month));
        Ok(entries)
    }

    fn cheapest(&self, entries: &mut [Entry<'_>], runner: &Runner<'_>) -> Result<Option<usize>, StudyError> {
        let mut open = 0;
        for (at, entry) in entries.iter_mut().enumerate() {
            let task = self.task(entry.model, runner.study);
            let is_hurried = open >= CLOSE_CALLS && runner.study.runs == Runs::default();
            match entry.ask(&if is_hurried { task.briefly() } else { task }, runner)? {
                Some(Judged::Met) => return Ok(Some(at)),
                Some(Judged::Missed) => {}
                _ => open += 1,
            }
        }
        Ok(None)
    }
}

/// The cost of a month, with the surplus credits without which a burstable candidate would not meet its objectives.
fn price(findings: &sim_study::Findings) -> Option<f64> {
    let surplus = findings.total.iter().find(|estimate| estimate.name == "cpu.surplus_cost");
    Some(reports::month(findings)? + surplus.and_then(|estimate| estimate.mean).unwrap_or(0.0))
}

/// Takes a first look at dearer candidates: the next size up, and the smallest size of each rival that does not miss.
fn ask_neighbours(entries: &mut [Entry<'_>], best: usize, runner: &Runner<'_>) -> Result<(), StudyError> {
    let mut families = vec![(entries[best].candidate.family(), false)];
    for entry in &mut entries[best + 1..] {
        let family = entry.candidate.family();
        if families.len() <= RIVALS && families.iter().all(|(other, _)| *other != family) {
            families.push((family, false));
        }
        if let Some((_, is_found)) = families.iter_mut().find(|(other, is_found)| *other == family && !is_found) {
            let task = Task::new(entry.model, runner.study).screened().briefly();
            *is_found = entry.ask(&task, runner)? != Some(Judged::Missed);
        }
    }
    Ok(())
}

/// The answer with the fault in each other zone, by the name of the zone.
fn in_other_zones(best: &Model, runner: &Runner<'_>) -> Result<Vec<Row>, StudyError> {
    let plans = best.elsewhere().into_iter().map(|(zone, plan)| (zone, Arc::new(plan)));
    runner.each(&plans.collect::<Vec<_>>(), |(zone, plan)| {
        let trial = runner.one(&Task::new(plan, runner.study).screened().briefly())?;
        Ok(Row { name: zone.clone(), ..trial.row(plan, &[]) })
    })
}

impl Candidate {
    /// What it shares with the candidates that differ from it by their number of nodes alone.
    fn family(&self) -> &[(String, String)] {
        self.combination.settings.get(1..).unwrap_or_default()
    }
}

impl Entry<'_> {
    fn ask(&mut self, task: &Task, runner: &Runner<'_>) -> Result<Option<Judged>, StudyError> {
        let trial = runner.one(task)?;
        self.usd_a_month = price(&trial.findings).unwrap_or(self.usd_a_month);
        self.runs = trial.findings.replications;
        self.row = Some(self.candidate.combination.row(&trial));
        Ok(trial.outcome)
    }

    fn outcome(&self) -> Option<Judged> {
        self.row.as_ref()?.outcome
    }
}
