//! Simulates the incidents of one version of a cluster, and reduces the runs to findings.

use super::harm::{Injury, Outcome};
use super::node_batches;
use super::schedule::{Case, FIRST_PLACEMENTS, PlannedRun, Schedule};
use crate::run_source::with_metric_collection;
use crate::studies::cluster_incidents::{
    Kind, Reach, SCENARIO, ZONE_OUTAGE, draw_placements, incidents_of, node_failure_of, rollout_of, running_workloads,
};
use crate::studies::{Runner, Source};
use crate::trial::Task;
use reports::internal::Harm;
use scenarios::InputErrors;
use sim_eks::plan::ZoneId;
use sim_eks::record::DetailedRecord;
use sim_eks::spec::{GraphService, ServiceGraph};
use sim_eks::{Model, ModelRun};
use sim_kernel::internal::{SortedMap, SortedSet};
use sim_study::{RunCache, StudyError, recorded};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// A limit must hold in 9 placements of 10, so harm with at most this chance is rare.
const RARE_CHANCE: f64 = 0.1;
/// The number of placements to which harm that occurred only once is followed first. If it still occurred only once,
/// all placements are simulated.
const FOLLOW_UP_PLACEMENTS: u32 = 6;

/// What distinguishes findings: the index of the case, the service, the harm and the root service.
type FindingKey<'a> = (usize, &'a str, Harm, &'a str);

/// One version of the cluster, with its incidents.
#[derive(Clone)]
pub(super) struct Cluster {
    /// The `--set` arguments that turn the user's cluster into this version.
    pub changes: Vec<String>,
    pub model: Arc<Model>,
    pub graph: ServiceGraph,
    pub cases: Vec<Case>,
    /// The zones that a fault with `zone=every` affects in turn.
    pub zones: Vec<ZoneId>,
}

/// Counts runs for the progress bar. Their total grows as the audit learns what to simulate.
pub(super) struct Progress<'a> {
    report: &'a (dyn Fn(u32, u32) + Sync),
    finished: AtomicU32,
    expected: AtomicU32,
}

/// What the surveys of one audit share.
pub(super) struct Simulator<'a> {
    pub source: Source<'a>,
    pub runner: &'a Runner<'a>,
    pub progress: &'a Progress<'a>,
    pub placements: u32,
    pub is_exhaustive: bool,
}

/// The runs and findings of one version of the cluster.
pub(super) struct Survey {
    pub cluster: Cluster,
    pub runs: Vec<(PlannedRun, Outcome)>,
    pub findings: Vec<Finding>,
    /// The harm that occurred, but in at most one placement of ten.
    pub rare: Vec<Finding>,
    /// The cases that cannot run on this cluster, by index, each with the reason.
    pub impossible: SortedMap<usize, String>,
    /// The exposure of each case, as in [`Schedule::exposure`].
    exposure: SortedMap<usize, SortedMap<usize, f64>>,
}

/// The harm that one case does to one service, through one root cause.
#[derive(Clone, Debug)]
pub(super) struct Finding {
    /// The harm in the worst run.
    pub injury: Injury,
    /// The worst run. Its `sets` reproduce the harm in other placements too.
    pub run: PlannedRun,
    pub chance: f64,
    /// Whether the harm occurred in one run only, and the placements do not explain it.
    is_isolated: bool,
}

impl Finding {
    fn is_likely(&self) -> bool {
        self.chance > RARE_CHANCE + f64::EPSILON
    }
}

impl Cluster {
    pub fn load(source: &Source<'_>, changes: Vec<String>) -> Result<Cluster, InputErrors> {
        let model = source.model_variation(SCENARIO, &changes)?;
        let zone_outage = source.model_variation(SCENARIO, &[&changes[..], &[ZONE_OUTAGE.to_owned()]].concat())?;
        let zones = zone_outage.in_every_zone().iter().filter_map(|(_, model)| model.struck_zone()).collect();
        let graph = ServiceGraph::of(&model);
        let cases = Case::all(&incidents_of(&model, &graph));
        Ok(Cluster { changes, model: Arc::new(model), graph, cases, zones })
    }

    /// Returns the services that have a limit or that others need, each with its index in the graph.
    pub fn judged_services(&self) -> impl Iterator<Item = (usize, &GraphService)> {
        self.graph.services().iter().enumerate().filter(|(_, service)| service.is_judged)
    }

    /// Loads this version of the cluster with the `--set` arguments of an incident.
    pub fn with_incident(&self, source: &Source<'_>, sets: &[String]) -> Result<Model, InputErrors> {
        source.model_variation(SCENARIO, &[&self.changes[..], sets].concat())
    }
}

impl<'a> Progress<'a> {
    pub fn new(report: &'a (dyn Fn(u32, u32) + Sync)) -> Self {
        Progress { report, finished: AtomicU32::new(0), expected: AtomicU32::new(0) }
    }

    pub fn add_unplanned_run(&self) {
        self.expected.fetch_add(1, Relaxed);
        self.finish_run();
    }

    fn finish_run(&self) {
        (self.report)(self.finished.fetch_add(1, Relaxed) + 1, self.expected.load(Relaxed));
    }
}

impl Simulator<'_> {
    /// Simulates runs that have the same `sets`. Returns the problem instead if the cluster rejects those settings.
    fn simulate(&self, cluster: &Cluster, runs: &[&PlannedRun]) -> Result<Result<Vec<Outcome>, String>, StudyError> {
        let options = self.runner.options;
        let model = match cluster.with_incident(&self.source, &runs[0].sets) {
            Ok(model) => Arc::new(model),
            Err(errors) => return Ok(Err(errors.0.first().map(|error| error.problem.clone()).unwrap_or_default())),
        };
        let collection = Task::new(&model, options).metric_collection;
        let mut model = with_metric_collection(model, collection);
        let mut outcomes = Vec::new();
        for run in runs {
            run.zone.into_iter().for_each(|zone| Arc::make_mut(&mut model).move_faults_to(zone));
            let stored = options.finished.map(|store| store.runs_of(&model, options.seed));
            let cache = stored.as_ref().map(|stored| stored as &dyn RunCache<DetailedRecord>);
            let record = recorded::<ModelRun>((&model, options.seed), run.replication, cache, options.stop)?;
            outcomes.push(Outcome::of(&model, &cluster.graph, &record));
            self.progress.finish_run();
        }
        Ok(Ok(outcomes))
    }
}

impl Survey {
    /// Simulates every incident and every pair.
    pub fn run(cluster: &Cluster, simulator: &Simulator<'_>) -> Result<Survey, StudyError> {
        let mut survey = Survey {
            cluster: cluster.clone(),
            runs: Vec::new(),
            findings: Vec::new(),
            rare: Vec::new(),
            impossible: SortedMap::new(),
            exposure: SortedMap::new(),
        };
        let placements = draw_placements(&cluster.model, simulator.placements, simulator.runner)?;
        let mut planned = Vec::new();
        for index in 0..cluster.cases.len() {
            let schedule = Schedule::of(cluster, index, &placements, simulator.is_exhaustive);
            planned.extend(schedule.runs);
            survey.exposure.insert(index, schedule.exposure);
        }
        let (batches, mut planned) = match simulator.is_exhaustive {
            true => (Vec::new(), planned),
            false => node_batches::combine(planned, cluster),
        };
        planned.extend(batches.iter().map(|batch| batch.combined.clone()));
        survey.simulate(&planned, simulator)?;
        let mut suspects = survey.separate_rollouts(simulator);
        for batch in batches {
            if let Some((_, outcome)) = survey.runs.iter_mut().find(|(run, _)| *run == batch.combined) {
                suspects.extend(batch.take_suspects(outcome, cluster));
            }
        }
        survey.simulate(&suspects, simulator)?;
        for placements in [FOLLOW_UP_PLACEMENTS.min(simulator.placements), simulator.placements] {
            survey.simulate(&survey.follow_up_runs(placements), simulator)?;
        }
        (survey.findings, survey.rare) = survey.smallest_findings().into_iter().partition(Finding::is_likely);
        Ok(survey)
    }

    pub fn case_of(&self, finding: &Finding) -> &Case {
        &self.cluster.cases[finding.run.case]
    }

    /// Returns whether the team's limits file accepts the root cause of a finding.
    pub fn is_accepted(&self, finding: &Finding) -> bool {
        let limits = self.cluster.model.objects.service_limits.as_ref();
        limits.is_some_and(|limits| limits.accepted.contains_key(&finding.injury.cause.name()))
    }

    /// Returns whether requests fail without any incident. Failed requests then say nothing about an operation.
    pub fn loses_requests_at_rest(&self) -> bool {
        let is_at_rest = |run: &PlannedRun| self.cluster.cases[run.case].first.kind == Kind::AtRest;
        self.runs.iter().any(|(run, outcome)| is_at_rest(run) && outcome.has_failed_requests)
    }

    fn simulate(&mut self, planned: &[PlannedRun], simulator: &Simulator<'_>) -> Result<(), StudyError> {
        simulator.progress.expected.fetch_add(planned.len() as u32, Relaxed);
        let mut by_sets: SortedMap<&[String], Vec<&PlannedRun>> = SortedMap::new();
        planned.iter().for_each(|run| by_sets.entry(&run.sets).or_default().push(run));
        let batches: Vec<Vec<&PlannedRun>> = by_sets.into_values().collect();
        let results = simulator.runner.parallel_map(&batches, |runs| simulator.simulate(&self.cluster, runs))?;
        for (runs, result) in batches.into_iter().zip(results) {
            match result {
                Ok(outcomes) => self.runs.extend(runs.into_iter().cloned().zip(outcomes)),
                Err(problem) => _ = self.impossible.insert(runs[0].case, problem),
            }
        }
        Ok(())
    }

    /// Clears the harm from the runs in which all workloads roll out at once, and returns a run for each workload that
    /// may have caused it.
    fn separate_rollouts(&mut self, simulator: &Simulator<'_>) -> Vec<PlannedRun> {
        let judges_requests = !self.loses_requests_at_rest();
        let Cluster { model, graph, cases, .. } = &self.cluster;
        let Some(case) = cases.iter().position(|case| case.first.reach == Reach::Rollout) else { return Vec::new() };
        let mut suspects: SortedSet<usize> = SortedSet::new();
        for (_, outcome) in self.runs.iter_mut().filter(|(run, _)| run.case == case) {
            let roots = outcome.injuries.drain(..).filter_map(|injury| graph.find(&injury.root));
            suspects.extend(roots.flat_map(|root| graph.services()[root].members.clone()));
            suspects.extend(outcome.unfinished_rollouts.drain(..));
            let servers = model.traffic.servers.iter().map(|server| server.deployment);
            suspects.extend(servers.filter(|_| outcome.has_failed_requests && judges_requests));
        }
        let replications = if simulator.is_exhaustive { u32::MAX } else { FIRST_PLACEMENTS }.min(simulator.placements);
        let runs_of = |workload| {
            let sets = cases[case].sets_with(rollout_of(model, workload));
            let run =
                move |replication| PlannedRun { case, sets: sets.clone(), zone: None, replication, exposed: vec![] };
            (0..replications).map(run)
        };
        running_workloads(model)
            .filter(|it| simulator.is_exhaustive || suspects.contains(it))
            .flat_map(runs_of)
            .collect()
    }

    /// Returns the runs that repeat each isolated harm in the first `placements` placements.
    fn follow_up_runs(&self, placements: u32) -> Vec<PlannedRun> {
        let mut planned: Vec<PlannedRun> = Vec::new();
        for finding in self.smallest_findings().iter().filter(|finding| finding.is_isolated) {
            for replication in 0..placements {
                let run = PlannedRun { replication, exposed: Vec::new(), ..finding.run.clone() };
                let mut known = self.runs.iter().map(|(run, _)| run).chain(&planned);
                if !known.any(|other| other.replication == replication && is_same_incident(other, &run)) {
                    planned.push(run);
                }
            }
        }
        planned
    }

    /// Returns the findings for which no smaller set of incidents does the same harm.
    fn smallest_findings(&self) -> Vec<Finding> {
        let mut hits: SortedMap<FindingKey<'_>, Vec<(&PlannedRun, &Injury)>> = SortedMap::new();
        for (run, outcome) in &self.runs {
            let incidents = || self.cluster.cases[run.case].incidents();
            let is_by_definition =
                |injury: &&Injury| incidents().any(|it| it.disabled_workloads.contains(&injury.service));
            for injury in outcome.injuries.iter().filter(|injury| !is_by_definition(injury)) {
                hits.entry((run.case, &injury.service, injury.harm, &injury.root)).or_default().push((run, injury));
            }
        }
        let cases = &self.cluster.cases;
        let ignores_requests = self.loses_requests_at_rest();
        let counted = hits.iter().filter(|((_, _, harm, _), _)| !(*harm == Harm::LostRequests && ignores_requests));
        let findings: Vec<Finding> = counted.filter_map(|(_, hits)| self.summarize(hits)).collect();
        // A rare or accepted finding stands only for its own root. Any other makes each further root redundant.
        let mut harmed_alone: SortedSet<(&str, &str, Harm, Option<&str>)> = SortedSet::new();
        for finding in findings.iter().filter(|finding| self.case_of(finding).second.is_none()) {
            let Injury { service, harm, root, .. } = &finding.injury;
            let root = (!finding.is_likely() || self.is_accepted(finding)).then_some(root.as_str());
            harmed_alone.insert((&self.case_of(finding).first.name, service, *harm, root));
        }
        let is_smallest = |finding: &&Finding| {
            let (case, Injury { service, harm, root, .. }) = (self.case_of(finding), &finding.injury);
            let halves = case.incidents().filter(|_| case.second.is_some());
            let smaller = halves.chain((finding.run.case > 0).then(|| &cases[0].first));
            let mut keys =
                smaller.flat_map(|it| [None, Some(&root[..])].map(|root| (&it.name[..], &service[..], *harm, root)));
            !keys.any(|key| harmed_alone.contains(&key))
        };
        findings.iter().filter(is_smallest).cloned().collect()
    }

    /// Reduces the runs in which one case does the same harm to a finding.
    fn summarize(&self, hits: &[(&PlannedRun, &Injury)]) -> Option<Finding> {
        let &(worst, injury) = hits.iter().rev().max_by(|a, b| a.1.downtime_s.total_cmp(&b.1.downtime_s))?;
        let root = self.cluster.graph.find(&injury.root);
        let exposing = |run: &PlannedRun| run.workload_of_exposed(root?);
        let hit_runs = || hits.iter().map(|(run, _)| *run);
        let fraction_hit = |is_counted: &dyn Fn(&PlannedRun) -> bool| {
            let all = self.runs.iter().map(|(run, _)| run).filter(|run| run.case == worst.case);
            let [hit, all] = [hit_runs().collect(), all.collect()].map(|runs: Vec<&PlannedRun>| {
                runs.iter().filter(|run| is_counted(run)).map(|run| run.replication).collect::<SortedSet<u32>>().len()
            });
            hit as f64 / all.max(1) as f64
        };
        // The runs that expose a service are chosen for that, so they stand only for the placements that expose it.
        let exposure = root.and_then(|root| self.exposure[&worst.case].get(&root)).copied().unwrap_or(0.0);
        let chance_if_exposed = exposure * fraction_hit(&|run| exposing(run).is_some());
        let unexposed: Vec<&PlannedRun> = hit_runs().filter(|run| exposing(run).is_none()).collect();
        let chances = unexposed.iter().map(|hit| fraction_hit(&|run| is_same_incident(run, hit)));
        let mut run = worst.clone();
        let case = &self.cluster.cases[run.case];
        // A random node may have been the root's by chance. With another seed, only naming the root finds that node.
        let exposed_root = root.filter(|_| exposure > 0.0).map(|root| self.cluster.graph.services()[root].members[0]);
        if let Some(workload) = exposing(worst).or(exposed_root).filter(|_| case.first.reach == Reach::Node) {
            run.sets = case.sets_with(node_failure_of(&self.cluster.model, workload));
        }
        let chance = chances.fold(chance_if_exposed, f64::max).min(1.0);
        Some(Finding { injury: injury.clone(), run, chance, is_isolated: hits.len() == 1 && unexposed.len() == 1 })
    }
}

fn is_same_incident(one: &PlannedRun, other: &PlannedRun) -> bool {
    (one.case, one.zone) == (other.case, other.zone) && one.sets == other.sets
}
