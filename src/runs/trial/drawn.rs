//! Takes the luck out of a verdict, with placements that are drawn and not simulated.
//!
//! Each batch of runs includes the placements that expose a service, in place of its last ordinary ones. If every run with
//! such a risk misses a limit, the share of the drawn placements that have it is the chance of that miss. A risk that no run
//! has prevents MET.

use super::failure_limit::replications_that_miss;
use super::{RunOutcomes, ZoneOutcomes};
use crate::RunOptions;
use crate::runs::exposure::{Loss, Risk, RunId, exposed_replications, is_rare, next_run};
use crate::runs::placement::{Drawer, Placement};
use crate::runs::run_source::RunSource;
use reports::diagnosis::blast_radius::{BlastRadius, DrawnExposure, DrawnRole};
use reports::diagnosis::verdict::limits::is_judged_by_placement;
use sim_eks::Model;
use sim_eks::fault::Target;
use sim_eks::plan::ZoneId;
use sim_eks::record::SERVICES_OVER_LIMIT;
use sim_eks::run::nodes_hit_by;
use sim_eks::spec::{ServiceGraph, Spec, StepSpec};
use sim_kernel::SortedSet;
use sim_study::{
    Decision, FAILING_FRACTION_MAX, Findings, InterimAnalysis, Objective, StudyError, VerdictStatus, chance_at_most,
    misses_limit,
};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The runs that must all miss before their risk counts as harmful, unless no more are allowed.
const HARMFUL_RUNS_MIN: usize = 2;
/// The number of tests among which the error rate of a miss is divided, because placements are added until one decides.
const TESTS_FOR_A_MISS: f64 = 5.0;

/// The drawn placements of one model.
pub(crate) struct DrawnPlacements<'a> {
    /// The runs with the faults in each zone.
    sources: &'a [RunSource<'a>],
    drawer: Drawer,
    graph: ServiceGraph,
    stop: &'a AtomicBool,
    /// The replications in the order in which they run.
    pub order: Vec<u32>,
    /// Those that run early because of their risk.
    chosen: SortedSet<u32>,
    /// Whether most placements have some risk, so that the chosen ones are no exception.
    is_risk_usual: bool,
    draws: Mutex<Draws>,
}

struct Draws {
    count: u32,
    risks: Vec<Risk>,
}

/// What the drawn placements add to the runs so far.
pub(super) struct Weights {
    /// The services with a risk that is harmful, each with the number of placements that have it.
    harmful: Vec<(usize, u32)>,
    /// The placements with a harmful risk.
    exposed: SortedSet<u32>,
    /// The service with the most frequent risk that has no run, and the number of placements with such a risk, unless
    /// they are rare.
    not_simulated: Option<(usize, u32)>,
    drawn: u32,
}

impl<'a> DrawnPlacements<'a> {
    /// Draws the first placements. Returns `None` if no verdict depends on where a fault finds the pods.
    pub fn new(
        sources: &'a [RunSource<'a>],
        analyses: &[InterimAnalysis],
        options: &RunOptions<'a>,
    ) -> Result<Option<Self>, StudyError> {
        let RunSource { model, seed, .. } = &sources[0];
        let incident = Spec::of(model).steps().filter(|step| takes_pods(*step)).map(StepSpec::start_time).min();
        let is_judged = model.objectives.iter().any(|it| it.decides() && is_judged_by_placement(it));
        let Some(incident) = incident.filter(|_| is_judged && !model.objects.only_measures) else { return Ok(None) };
        let mut drawn = DrawnPlacements {
            sources,
            drawer: Drawer::new(model, *seed, incident)?,
            graph: ServiceGraph::of(model),
            stop: options.stop,
            order: Vec::new(),
            chosen: SortedSet::new(),
            is_risk_usual: false,
            draws: Mutex::new(Draws { count: 0, risks: Vec::new() }),
        };
        let count = drawn.drawer.first_count;
        let risks = Risk::all(&(0..count).map(|replication| drawn.losses(replication)).collect::<Result<Vec<_>, _>>()?);
        for analysis in analyses {
            drawn.add_batch(analysis.runs as usize, &risks);
        }
        drawn.is_risk_usual = 2 * exposed_replications(risks.iter().filter(|it| it.is_severe())).len() > count as usize;
        drawn.draws = Mutex::new(Draws { count, risks });
        Ok(Some(drawn))
    }

    /// Returns what the faults take in one replication, in each zone.
    fn losses(&self, replication: u32) -> Result<Vec<Loss>, StudyError> {
        if self.stop.load(Relaxed) {
            return Err(StudyError::Interrupted);
        }
        let run = self.drawer.start(replication)?;
        let (placement, mut losses) = (Placement::of(&run, &self.sources[0].model), Vec::new());
        for RunSource { model, .. } in self.sources {
            let nodes = SortedSet::from_iter(nodes_hit_by(&run, model));
            let is_on_node = |pod: &sim_eks::spec::ServingPod| nodes.contains(&pod.node);
            losses.push(Loss::of(&placement, (model, &self.graph), &failed_zones(model), &is_on_node));
        }
        Ok(losses)
    }

    /// Extends the order to `count` replications, with as few chosen ones as cover the risks.
    fn add_batch(&mut self, count: usize, risks: &[Risk]) {
        let (earlier, slots) = (SortedSet::from_iter(self.order.iter().copied()), count - self.order.len());
        let batch_of = |chosen: &[u32], size: usize| {
            let ordinary = (0..).filter(|it| !earlier.contains(it) && !chosen.contains(it));
            Vec::from_iter(ordinary.take(size - chosen.len()).chain(chosen.iter().copied()))
        };
        let next_after = |batch: Vec<u32>| {
            let is_simulated = |(replication, _): RunId| earlier.contains(&replication) || batch.contains(&replication);
            next_run(risks, self.drawer.first_count, &is_simulated)
        };
        let mut chosen = Vec::new();
        while chosen.len() < slots && next_after(batch_of(&chosen, slots)).is_some() {
            // A chosen run must also cover the risks of the run that it displaces.
            let Some((replication, _)) = next_after(batch_of(&chosen, slots - 1)) else { break };
            chosen.push(replication);
        }
        self.order.extend(batch_of(&chosen, slots));
        self.chosen.extend(chosen);
    }

    /// Compares the risks with the runs of `simulated`, and draws more placements if the chance of a miss needs them.
    pub(super) fn weigh(&self, simulated: &Findings, is_last: bool) -> Weights {
        let outcomes: Vec<ZoneOutcomes> = self.sources.iter().map(RunSource::outcomes).collect();
        let replications = SortedSet::from_iter(simulated.runs.iter().map(|run| run.replication));
        let outcome_of = |(replication, zone): RunId| {
            outcomes[zone].get(&replication).filter(|_| replications.contains(&replication))
        };
        let mut draws = self.draws();
        let (mut harmful, mut open) = (Vec::new(), Vec::new());
        for (index, risk) in draws.risks.iter().enumerate() {
            let runs = Vec::from_iter(risk.runs.iter().filter_map(|run| outcome_of(*run)));
            let service = &self.graph.services()[risk.service].name;
            if runs.is_empty() {
                open.extend(risk.is_severe().then_some(index));
            } else if (is_last || runs.len() >= HARMFUL_RUNS_MIN) && runs.iter().all(|run| misses_through(run, service))
            {
                harmful.push(index);
            }
        }
        let exposed_to =
            |draws: &Draws, risks: &[usize]| exposed_replications(risks.iter().map(|it| &draws.risks[*it]));
        while is_borderline(exposed_to(&draws, &harmful).len(), draws.count) && self.draw_more(&mut draws) {}
        let exposed = exposed_to(&draws, &harmful);
        let unknown = exposed_to(&draws, &open).iter().filter(|it| !exposed.contains(it)).count();
        let most_frequent = open.iter().map(|index| &draws.risks[*index]).max_by_key(|risk| risk.runs.len());
        let mut by_service = Vec::new();
        for service in SortedSet::from_iter(harmful.iter().map(|index| draws.risks[*index].service)) {
            let own = Vec::from_iter(harmful.iter().copied().filter(|index| draws.risks[*index].service == service));
            by_service.push((service, exposed_to(&draws, &own).len() as u32));
        }
        Weights {
            harmful: by_service,
            not_simulated: most_frequent
                .filter(|_| unknown > 0 && !is_rare(unknown + exposed.len(), draws.count))
                .map(|risk| (risk.service, unknown as u32)),
            exposed,
            drawn: draws.count,
        }
    }

    fn draws(&self) -> MutexGuard<'_, Draws> {
        self.draws.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Doubles the number of placements. Returns false if no more can be drawn.
    fn draw_more(&self, draws: &mut Draws) -> bool {
        let count = (2 * draws.count).min(self.drawer.count_max);
        let before = draws.count;
        for replication in before..count {
            let Ok(losses) = self.losses(replication) else { return false };
            draws.risks.iter_mut().for_each(|risk| risk.add_runs(replication, &losses));
            draws.count += 1;
        }
        count > before
    }

    /// Corrects a decision for the choice of the runs. `decide` judges an objective by some of them.
    pub(super) fn correct(
        &self,
        decision: Decision,
        (weights, simulated): (&Weights, &Findings),
        decide: &dyn Fn(&Objective, &Findings) -> VerdictStatus,
    ) -> Decision {
        let objective = &decision.objective;
        let (exposed, is_ordinary) = (weights.exposed.len(), |replication| !self.chosen.contains(&replication));
        let is_missed = || decide(objective, &simulated.of_replications(&is_ordinary)) == VerdictStatus::Missed;
        let allows_no_exception = objective.share_of_runs.is_none() && [0.0, 1.0].contains(&objective.threshold);
        let is_weighted = objective.measure == SERVICES_OVER_LIMIT && objective.threshold == 0.0 && exposed > 0;
        let mut outcome = decision.outcome;
        if is_weighted && objective.share_of_runs == Some(1.0 - FAILING_FRACTION_MAX) {
            outcome = if is_frequent(exposed, weights.drawn) || is_missed() {
                VerdictStatus::Missed
            } else if is_rare(exposed, weights.drawn) {
                // The other placements get what is left of the allowed chance.
                let share = 1.0 - FAILING_FRACTION_MAX + chance_at_most(exposed as u32, weights.drawn);
                let others = simulated.of_replications(&|replication| !weights.exposed.contains(&replication));
                match decide(&Objective { share_of_runs: Some(share.min(0.999)), ..objective.clone() }, &others) {
                    VerdictStatus::Met => VerdictStatus::Met,
                    _ => VerdictStatus::Open,
                }
            } else {
                VerdictStatus::Open
            };
        } else if outcome == VerdictStatus::Missed && !self.chosen.is_empty() && !allows_no_exception && !is_missed() {
            let misses_always = replications_that_miss(objective, simulated).len() == simulated.runs.len();
            if !(misses_always && self.is_risk_usual && simulated.runs.len() >= HARMFUL_RUNS_MIN) {
                outcome = VerdictStatus::Open;
            }
        }
        if outcome == VerdictStatus::Met
            && weights.not_simulated.is_some()
            && !sim_eks::record::HarmKind::is_rare(&objective.measure)
        {
            outcome = VerdictStatus::Open;
        }
        Decision { outcome, ..decision }
    }

    /// Adds the chances of the drawn placements to the summary of the runs.
    pub(super) fn describe(&self, weights: &Weights, radius: &mut BlastRadius) {
        let name = |service: usize| self.graph.services()[service].name.clone();
        let exposure =
            |service, exposed, role| DrawnExposure { service: name(service), exposed, placements: weights.drawn, role };
        let partly_harmful = weights.harmful.iter().filter(|(_, exposed)| *exposed < weights.drawn);
        for &(service, exposed) in partly_harmful.clone() {
            radius.set_chance_of_outages(&name(service), exposed, weights.drawn);
        }
        let is_missed = is_frequent(weights.exposed.len(), weights.drawn);
        radius.drawn = match (weights.not_simulated, partly_harmful.max_by_key(|(_, exposed)| *exposed)) {
            (Some((service, exposed)), _) if !is_missed => Some(exposure(service, exposed, DrawnRole::NotSimulated)),
            (_, Some(&(service, exposed))) if weights.is_borderline() => {
                Some(exposure(service, exposed, DrawnRole::Borderline))
            }
            (_, Some(&(service, exposed))) => Some(exposure(service, exposed, DrawnRole::Harmful)),
            _ => None,
        };
    }
}

impl Weights {
    /// Returns whether the chance of a miss is so close to 1 in 10 that no run can decide it.
    pub(super) fn is_borderline(&self) -> bool {
        is_borderline(self.exposed.len(), self.drawn)
    }
}

fn is_frequent(exposed: usize, drawn: u32) -> bool {
    misses_limit(exposed as u32, drawn, 1.0 - FAILING_FRACTION_MAX, TESTS_FOR_A_MISS)
}

fn is_borderline(exposed: usize, drawn: u32) -> bool {
    !is_rare(exposed, drawn) && !is_frequent(exposed, drawn)
}

/// Returns whether a run exceeds a limit because `root` fails.
fn misses_through(run: &RunOutcomes, root: &String) -> bool {
    run.iter().any(|(name, outcome)| outcome.is_over_limit() && outcome.root.as_ref().unwrap_or(name) == root)
}

/// Returns whether the harm of a step depends on which pods are in a zone or on a node.
fn takes_pods(step: StepSpec<'_>) -> bool {
    step.failed_zone().is_some() || step.is(|it| matches!(it.0, Target::Nodes(_) | Target::Kubelets(_)))
}

fn failed_zones(model: &Model) -> Vec<ZoneId> {
    Spec::of(model).steps().filter_map(StepSpec::failed_zone).collect()
}
