//! The search for the cheapest candidate that is enough.
//!
//! Candidates that pass the capacity bound are run in the order of their prices, and the first that meets is the answer. That
//! holds where more nodes hurt, too. Only two errors can make it wrong: a candidate that misses is called met (all candidates
//! share 2.5 %), or the cheapest that meets is called missed (2.5 %).
//!
//! If a miss does not seem to depend on the size, the largest size of the same family is run. What that misses for such a cause
//! too is excused: the family's answer is then the smallest size that misses nothing else.

use super::answer;
use super::bound::Demand;
use super::causes::{self, Miss};
use super::changes::Changes;
use super::fargate_result::FargateResult;
use super::ladder::loses_a_zone;
use super::limit::Limit;
use super::pricing::{self, price, run_for_price, run_in_one_zone, run_to_first_step};
use super::requests::MissingRequests;
use super::running::Running;
use crate::looks::is_large;
use crate::studies::Runner;
use crate::trial::{Among, Task, Trial};
use crate::{Runs, Study, Work};
use reports::{Answer, Row, RunWarning};
use sim_eks::Model;
use sim_eks::record::UnschedulablePods;
use sim_study::{Judged, StudyError};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Most runs of a close call, by default.
const RUNS_MAX: u32 = 16 * Runs::FIRST;
/// After so many open candidates it is the objective that is close, not the size: the others get the first look only.
const CLOSE_CALLS: usize = 4;
/// Other instance types and settings whose cheapest candidate is shown beside the answer.
const RIVALS: usize = 6;
/// The multiple of a first look in which the largest size must not have a rare outage for it to count against a smaller one.
const RARE_OUTAGE_LOOKS: u32 = 4;
/// With more pods than this, each on a node of its own, Fargate is only priced if it costs more than the chosen size.
const FARGATE_PODS_MAX: u64 = 200;

/// A candidate.
pub(super) struct Choice {
    pub name: String,
    /// What is set, by path, for the rows of the answer.
    pub settings: Vec<(String, String)>,
    /// The nodes that the sized groups start with.
    pub nodes: u32,
    pub instance_type: String,
    pub changes: Changes,
    pub model: Arc<Model>,
    /// The same for the candidates that differ in their size alone.
    pub family: usize,
    /// The groups whose own nodes must hold their pods, even if an autoscaler could add more.
    pub sized: Vec<usize>,
}

/// Fargate in the place of all nodes.
pub(super) enum Fargate {
    Candidate(Box<Choice>),
    /// The reason, as a clause.
    Impossible(String),
}

/// The candidates, and what they must achieve.
pub(super) struct Search {
    pub title: String,
    pub choices: Vec<Choice>,
    pub notes: Vec<String>,
    /// The workloads that the maximum of their HorizontalPodAutoscaler keeps from growing as asked.
    pub held_back: Vec<String>,
    /// Whether a size must keep replicated services up as well as the largest size does.
    pub keeps_services_up: bool,
    pub fargate: Option<Fargate>,
    pub missing_requests: Option<MissingRequests>,
    /// Whether there are candidates with less capacity than today.
    pub may_shrink: bool,
    /// Whether the user chose the numbers of nodes.
    pub is_range_given: bool,
    /// The cluster as it is, for its price.
    pub today: Option<Arc<Model>>,
}

/// A candidate, and what is known of it so far.
pub(super) struct Entry<'s> {
    pub choice: &'s Choice,
    /// `None` if the capacity bound has rejected it.
    pub usd_a_month: Option<f64>,
    /// Its figures, once it has been judged.
    pub row: Option<Row>,
    /// What it lacks, if it is not enough.
    pub limit: Option<Limit>,
    pub runs: u32,
    /// The pods that found no node before the fault, in the run that priced it.
    unschedulable: Vec<UnschedulablePods>,
}

/// What the largest size of a family has shown.
#[derive(Default)]
pub(super) struct Family {
    /// Its index among the entries, and its trial.
    pub largest: Option<(usize, Trial)>,
    /// The metrics whose objectives no size meets.
    pub excused: Vec<String>,
}

/// The state of a search, and in the end its result.
pub(super) struct Searcher<'s> {
    pub search: &'s Search,
    runner: &'s Runner<'s>,
    /// Those that the bound rejects, then the others by their price.
    pub entries: Vec<Entry<'s>>,
    pub families: BTreeMap<usize, Family>,
    /// The cheapest entry that meets every objective or, without one, all but the excused ones.
    pub chosen: Option<(usize, Trial)>,
}

/// What is shown beside the chosen size.
pub(super) struct Comparisons<'s> {
    pub today: Option<Trial>,
    pub fargate: Option<FargateResult<'s>>,
    /// The chosen size with the fault in each zone.
    pub zones: Vec<Row>,
}

/// The result of a search.
pub(super) struct Found<'s> {
    pub answer: Answer,
    /// The candidate that the answer is about: the chosen one, or else the dearest.
    pub choice: Option<&'s Choice>,
    /// Its trial, if it meets every objective.
    pub met: Option<Trial>,
}

impl Search {
    pub fn work(&self, study: &Study<'_>) -> Work {
        let possible = self.choices.iter().zip(self.bound()).filter(|(_, limit)| limit.is_none());
        Work::apart(possible.map(|(choice, _)| self.task(choice, study)).collect())
    }

    pub fn run(&self, study: &Study<'_>) -> Result<Found<'_>, StudyError> {
        let runner = Runner::new(study)?;
        let entries = self.by_price(&runner)?;
        let mut searcher = Searcher { search: self, runner: &runner, entries, families: BTreeMap::new(), chosen: None };
        searcher.find_cheapest()?;
        searcher.ask_rivals()?;
        let comparisons = searcher.comparisons()?;
        let empty = Answer { title: self.title.clone(), ..study.answer("size") };
        let trials = searcher.chosen.iter().map(|(_, trial)| trial);
        let warnings: Vec<_> = trials.flat_map(|it| RunWarning::of(&it.model, &it.findings, &it.records)).collect();
        let answer = answer::answer(&searcher, &comparisons, empty).with_run_warnings(&warnings);
        let entry = searcher.chosen.as_ref().map(|(at, _)| &searcher.entries[*at]).or(searcher.entries.last());
        let choice = entry.and_then(|entry| self.choices.iter().find(|choice| std::ptr::eq(*choice, entry.choice)));
        let is_met = searcher.is_met();
        Ok(Found { answer, choice, met: searcher.chosen.filter(|_| is_met).map(|(_, trial)| trial) })
    }

    fn task(&self, choice: &Choice, study: &Study<'_>) -> Task {
        let runs = if is_large(&choice.model) { study.runs } else { study.runs.or_limit(RUNS_MAX) };
        let families: BTreeSet<usize> = self.choices.iter().map(|choice| choice.family).collect();
        let among = Among { met: self.choices.len() as u32, missed: 1, settings: families.len() as u32 };
        Task { runs, among, ..Task::new(&choice.model, study) }.screened()
    }

    /// Why each candidate cannot be enough, if that is known without a run.
    fn bound(&self) -> Vec<Option<Limit>> {
        let demands: Vec<Demand<'_>> = self.choices.iter().map(|choice| Demand::of(&choice.model)).collect();
        // A pod that fits no candidate says nothing about their sizes. The warnings and the runs tell of it.
        let hopeless = demands.iter().map(Demand::fitting_nowhere).reduce(|all, own| &all & &own).unwrap_or_default();
        let limit = |(choice, demand): (&Choice, &Demand<'_>)| {
            let supply = demand.own_supply(&choice.sized);
            let unfit = demand.fitting_nowhere().difference(&hopeless).next().map(|unfit| demand.no_node_for(*unfit));
            let is_in_one_zone = self.keeps_services_up
                && loses_a_zone(&choice.model)
                && demand.zones(&supply).len() < 2
                && demand.has_pods_for_several_zones();
            let one_zone = || {
                Limit::new("zones", "all its nodes are in one zone, so an outage of that zone takes every service down")
            };
            unfit.or_else(|| demand.shortage(&supply)).or_else(|| is_in_one_zone.then(one_zone))
        };
        self.choices.iter().zip(&demands).map(limit).collect()
    }

    /// The candidates, the cheapest first, by the bill of their first run.
    fn by_price(&self, runner: &Runner<'_>) -> Result<Vec<Entry<'_>>, StudyError> {
        let (mut rejected, mut possible) = (Vec::new(), Vec::new());
        for (choice, limit) in self.choices.iter().zip(self.bound()) {
            let row = limit.as_ref().map(|limit| answer::rejected_row(self, choice, limit));
            let entries = if limit.is_some() { &mut rejected } else { &mut possible };
            entries.push(Entry { choice, usd_a_month: None, row, limit, runs: 0, unschedulable: Vec::new() });
        }
        let choices: Vec<&Choice> = possible.iter().map(|entry| entry.choice).collect();
        possible = runner.each(&choices, |&choice| {
            let trial = run_for_price(&choice.model, runner)?;
            let limit = causes::outgrown_limit(choice, &trial).or_else(|| Running::of(&trial)?.overuse_limit());
            let whole = limit.as_ref().map(|_| run_in_one_zone(Model::clone(&choice.model), 1, runner)).transpose()?;
            let row = whole.map(|whole| answer::row(self, choice, &whole, limit.as_ref()));
            let (usd_a_month, unschedulable) = (price(&trial.findings).or(Some(0.0)), pricing::unschedulable(&trial));
            Ok(Entry { choice, usd_a_month, runs: u32::from(row.is_some()), row, limit, unschedulable })
        })?;
        // Whole cents, so that a candidate that only raises a limit stays behind the one that does not.
        possible.sort_by_key(|entry| (entry.usd_a_month.unwrap_or(0.0) * 100.0).round() as u64);
        rejected.append(&mut possible);
        Ok(rejected)
    }
}

impl Entry<'_> {
    pub fn outcome(&self) -> Option<Judged> {
        self.row.as_ref()?.outcome
    }
}

impl<'s> Searcher<'s> {
    /// Whether the chosen size meets every objective.
    pub fn is_met(&self) -> bool {
        self.chosen.as_ref().is_some_and(|(at, _)| self.entries[*at].outcome() == Some(Judged::Met))
    }

    fn find_cheapest(&mut self) -> Result<(), StudyError> {
        let (mut open, mut settled) = (0, BTreeSet::new());
        for at in 0..self.entries.len() {
            let family = self.entries[at].choice.family;
            if self.entries[at].limit.is_some() || settled.contains(&family) {
                continue;
            }
            let is_hurried = open >= CLOSE_CALLS && self.runner.study.runs == Runs::default();
            let trial = self.ask(at, is_hurried)?;
            match self.entries[at].outcome() {
                _ if self.entries[at].limit.is_some() => {}
                Some(Judged::Met) => {
                    self.chosen = Some((at, trial));
                    break;
                }
                // It misses only what is excused, which another family may still meet.
                Some(Judged::Missed) => {
                    settled.insert(family);
                    self.chosen.get_or_insert((at, trial));
                }
                _ => open += 1,
            }
        }
        Ok(())
    }

    /// Judges an entry. A first look finds outages and far misses before more runs are spent on the objectives.
    fn ask(&mut self, at: usize, is_hurried: bool) -> Result<Trial, StudyError> {
        let choice = self.entries[at].choice;
        let task = self.search.task(choice, self.runner.study);
        // Pods that do not fit show before the fault, in a small part of a run. An autoscaler would make room for them.
        if choice.model.autoscaler.is_none()
            && let Some(limit) = self.lacks_room(at, &run_to_first_step(&choice.model, task.first_look(), self.runner)?)
        {
            let trial = run_in_one_zone(Model::clone(&choice.model), 1, self.runner)?;
            self.record(at, &trial, Some(limit));
            return Ok(trial);
        }
        let unscreened = Task { is_screened: false, ..task.clone().briefly() };
        let has_excuses =
            |searcher: &Self| searcher.families.get(&choice.family).is_some_and(|it| !it.excused.is_empty());
        let was_excused = has_excuses(self);
        let mut trial = self.runner.one(&if was_excused { unscreened.clone() } else { task.clone().briefly() })?;
        self.compare_with_largest(at, &trial)?;
        let may_go_on =
            !is_hurried && task.last_look() > task.first_look() && !causes::is_lost(&trial, task.first_look());
        let next = if has_excuses(self) {
            (!was_excused && task.is_screened).then_some(unscreened)
        } else {
            (may_go_on && self.fault_of_size(at, &trial).is_none()).then_some(task)
        };
        if let Some(next) = next {
            drop(trial); // or its records would be in memory twice
            trial = self.runner.one(&next)?;
            self.compare_with_largest(at, &trial)?;
        }
        let limit = self.missed_limit(at, &trial).or_else(|| self.fault_of_size(at, &trial));
        self.record(at, &trial, limit);
        Ok(trial)
    }

    fn record(&mut self, at: usize, trial: &Trial, limit: Option<Limit>) {
        let entry = &mut self.entries[at];
        entry.usd_a_month = price(&trial.findings).or(entry.usd_a_month);
        entry.runs = trial.findings.replications;
        entry.row = Some(answer::row(self.search, entry.choice, trial, limit.as_ref()));
        entry.limit = limit;
    }

    /// Runs the family's largest size if the trial has a problem that may not be one of size, and excuses what both miss.
    fn compare_with_largest(&mut self, at: usize, trial: &Trial) -> Result<(), StudyError> {
        let number = self.entries[at].choice.family;
        let doubted: Vec<Miss<'_>> = causes::misses(trial).filter(Miss::is_beyond_size).collect();
        // Where the size is already rejected, its outages decide nothing.
        if doubted.is_empty() && (causes::misses(trial).next().is_some() || self.lacks_room(at, trial).is_some()) {
            return Ok(());
        }
        let has_outages = self.search.keeps_services_up && !causes::down(trial, true).is_empty();
        if doubted.is_empty() && !has_outages {
            return Ok(());
        }
        let largest = self.largest_of_family(at);
        let task = self.search.task(self.entries[largest].choice, self.runner.study);
        let family = self.families.entry(number).or_default();
        // A rare outage is looked for in more runs, unless the largest size has shown one already.
        let is_rare = has_outages && causes::are_outages_rare(trial);
        let runs = task.first_look().saturating_mul(if is_rare { RARE_OUTAGE_LOOKS } else { 1 }).min(task.last_look());
        let is_known =
            |(_, known): &(usize, Trial)| known.findings.replications >= runs || !causes::down(known, true).is_empty();
        if !family.largest.as_ref().is_some_and(is_known) {
            let task = Task::new(&self.entries[largest].choice.model, self.runner.study).exactly(runs);
            family.largest = Some((largest, self.runner.one(&task)?));
        }
        for miss in family.largest.iter().flat_map(|(_, trial)| causes::misses(trial)).filter(Miss::is_beyond_size) {
            let metric = &miss.objective.measure;
            if !family.excused.contains(metric) && doubted.iter().any(|own| own.objective.measure == *metric) {
                family.excused.push(metric.clone());
            }
        }
        Ok(())
    }

    /// The limit behind the first missed objective that is not excused.
    fn missed_limit(&self, at: usize, trial: &Trial) -> Option<Limit> {
        let choice = self.entries[at].choice;
        let excused = self.families.get(&choice.family).map_or(&[][..], |family| &family.excused);
        causes::misses(trial).find(|miss| !excused.contains(&miss.objective.measure)).map(|miss| miss.limit(choice))
    }

    /// What the objectives do not show: pods without a node, long waits and outages that the largest size does not have.
    fn fault_of_size(&self, at: usize, trial: &Trial) -> Option<Limit> {
        let choice = self.entries[at].choice;
        let one_zone = || causes::one_zone_limit(trial).filter(|_| self.search.keeps_services_up);
        if let Some(limit) =
            causes::outgrown_limit(choice, trial).or_else(one_zone).or_else(|| self.lacks_room(at, trial))
        {
            return Some(limit);
        }
        let family = self.families.get(&choice.family)?;
        let (_, largest) = family.largest.as_ref()?;
        let always_waiting = causes::waiting_for_capacity(largest, &family.excused);
        let mut waiting = causes::waiting_for_capacity(trial, &family.excused).into_iter();
        if let Some((_, part)) = waiting.find(|(subject, _)| !always_waiting.contains_key(subject)) {
            return Some(causes::waiting_limit(choice, trial, part));
        }
        causes::outage_limit(trial, largest).filter(|_| self.search.keeps_services_up)
    }

    /// The index of the most expensive entry of the same family that has passed the capacity bound.
    fn largest_of_family(&self, at: usize) -> usize {
        let family = self.entries[at].choice.family;
        let is_possible = |entry: &Entry<'_>| entry.choice.family == family && entry.usd_a_month.is_some();
        self.entries.iter().rposition(is_possible).unwrap_or(at)
    }

    /// Says that pods find no node before the fault, unless they find none at the largest size either.
    fn lacks_room(&self, at: usize, trial: &Trial) -> Option<Limit> {
        let largest = Some(self.largest_of_family(at)).filter(|largest| *largest != at)?;
        let always = &self.entries[largest].unschedulable;
        let mut pending = causes::pending_before_fault(trial).into_values();
        pending.find(|pods| always.iter().all(|other| other.workload != pods.workload)).map(causes::pending_limit)
    }

    /// Takes a first look at the dearer families, up to the smallest size of each that does not miss.
    fn ask_rivals(&mut self) -> Result<(), StudyError> {
        let Some(best) = self.chosen.as_ref().map(|(at, _)| *at).filter(|_| self.is_met()) else { return Ok(()) };
        let mut is_found = BTreeMap::from([(self.entries[best].choice.family, true)]);
        for at in best + 1..self.entries.len() {
            let family = self.entries[at].choice.family;
            if is_found.len() <= RIVALS {
                is_found.entry(family).or_insert(false);
            }
            if is_found.get(&family) == Some(&false) && self.entries[at].limit.is_none() {
                self.ask(at, true)?;
                is_found.insert(family, self.entries[at].limit.is_none());
            }
        }
        Ok(())
    }

    /// Takes a first look at Fargate, and runs it to a verdict only if it could beat every size.
    fn ask_fargate(&self) -> Result<Option<FargateResult<'s>>, StudyError> {
        let Some(Fargate::Candidate(choice)) = &self.search.fargate else { return Ok(None) };
        let best = self.chosen.as_ref().filter(|_| self.is_met());
        let usd_of_nodes = best.and_then(|(at, _)| self.entries[*at].usd_a_month);
        if choice.model.deployments.iter().map(|workload| u64::from(workload.replicas)).sum::<u64>() > FARGATE_PODS_MAX
        {
            let trial = run_for_price(&choice.model, self.runner)?;
            if usd_of_nodes.is_some_and(|nodes| price(&trial.findings) >= Some(nodes)) {
                return Ok(Some(FargateResult { choice, trial, usd_of_nodes, is_only_priced: true }));
            }
        }
        let task = Task { among: Among::ALONE, ..self.search.task(choice, self.runner.study) };
        let mut result = FargateResult {
            choice,
            trial: self.runner.one(&task.clone().briefly())?,
            usd_of_nodes,
            is_only_priced: false,
        };
        if result.could_win() && !result.wins() && task.last_look() > task.first_look() {
            result.trial = self.runner.one(&task)?;
        }
        Ok(Some(result))
    }

    fn comparisons(&self) -> Result<Comparisons<'s>, StudyError> {
        let runner = self.runner;
        let first_look = |model: &Arc<Model>| runner.one(&Task::new(model, runner.study).screened().briefly());
        let fargate = self.ask_fargate()?;
        let today = self.search.today.as_ref().map(|model| run_for_price(model, runner)).transpose()?;
        let Some((at, trial)) = &self.chosen else { return Ok(Comparisons { today, fargate, zones: Vec::new() }) };
        let model = &self.entries[*at].choice.model;
        let judged = trial.other_zones.iter().map(|zone| Row {
            name: zone.zone.clone(),
            ..reports::diagnosed_row(&zone.model, &zone.findings, &zone.diagnoses, &[])
        });
        let worst = trial.zone.iter().map(|zone| Row { name: zone.clone(), ..trial.row(model, &[]) });
        let mut zones: Vec<Row> = worst.chain(judged).collect();
        for (zone, moved) in model.elsewhere() {
            zones.push(Row { name: zone, ..first_look(&Arc::new(moved))?.row(model, &[]) });
        }
        zones.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Comparisons { today, fargate, zones })
    }
}
