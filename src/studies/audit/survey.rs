//! Simulates the incidents of one version of a cluster.

use super::audience::Audience;
use super::findings::{self, Finding};
use super::harm::Outcome;
use super::progress::Progress;
use super::schedule::{Case, FIRST_PLACEMENTS, PlannedRun, SCREENED_PLACEMENTS, Schedule};
use super::{
    dropped_requests, follow_up, lesser_harm, lost_data, margins, node_batches, run_targets, spread_decay,
    well_built_service,
};
use crate::runs::Runner;
use crate::runs::placement::{Drawer, InstancesInUse, Placement};
use crate::runs::prepared_cluster::PreparedCluster;
use crate::runs::run_source::with_metric_collection;
use crate::runs::trial::{Task, default_test_count};
use crate::studies::shared::Source;
use crate::studies::shared::cluster_incidents::{
    Event, Kind, SCENARIO, Scope, ZONE_OUTAGE, drawer_of, groups_with_nodes, incidents_of, rollout_of,
    running_workloads,
};
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::fixes::derivation::with_workloads;
use crate::studies::shared::impact::Impact;
use crate::studies::shared::margins::Margin;
use crate::studies::shared::naming::{Disruption, Layout, blame_webhook_backend, name_by_configuration};
use crate::studies::shared::observer::Phase;
use crate::studies::shared::reach::{Reach, keep_requests_to};
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::Subject;
use reports::results::audit::Harm;
use scenarios::InputErrors;
use sim_eks::objects::Defect;
use sim_eks::plan::ZoneId;
use sim_eks::record::{DetailedRecord, LimitDoubt};
use sim_eks::spec::{GraphService, ServiceGraph};
use sim_eks::{Model, ModelRun};
use sim_kernel::{SortedMap, SortedSet};
use sim_study::{RunCache, StudyError, recorded};
use std::sync::{Arc, Mutex, PoisonError};

/// One version of the cluster, with its incidents.
#[derive(Clone)]
pub(super) struct Cluster {
    /// The `--set` arguments that turn the user's cluster into this version.
    pub changes: Vec<String>,
    pub model: Arc<Model>,
    pub prepared: PreparedCluster,
    pub graph: ServiceGraph,
    /// The audience of each service of `graph`.
    pub audiences: Vec<Audience>,
    /// For each workload, the node groups and NodePools that can run its pods.
    pub fitting_groups: Vec<Vec<usize>>,
    pub cases: Vec<Case>,
    /// The margins of memory and startup time, the thinnest first.
    pub margins: Vec<Margin>,
    /// The zones that a fault with `zone=every` affects in turn.
    pub zones: Vec<ZoneId>,
    /// Whether no file describes the cluster.
    pub is_stand_in: bool,
    pub has_application: bool,
}

/// The options that say which findings count.
#[derive(Clone, Copy, Default)]
pub(super) struct Rules {
    pub fails_on_pairs: bool,
    /// Whether every finding is accepted, with [`super::Audit::REASON_OF_ACCEPT_ALL`] unless it has a reason already.
    pub accepts_all: bool,
    /// Whether a finding counts although it is only guessed that its workload runs on this cluster.
    pub trusts_pairing: bool,
}

/// The inputs and settings that all runs of one audit share.
#[derive(Clone, Copy)]
pub(super) struct Simulator<'a> {
    pub source: Source<'a>,
    pub runner: &'a Runner<'a>,
    pub progress: &'a Progress<'a>,
    /// What a confirmation is limited to. `None` for the runs that the result counts.
    pub focus: Option<&'a Focus>,
    /// The number of pod placements in which an incident is screened.
    pub placements: u32,
    /// The number of placements after which `ekssim run` stops with an inconclusive verdict.
    pub placements_max: u32,
    pub is_exhaustive: bool,
    pub rules: Rules,
}

/// The part of an audit that confirms some fixes.
pub(super) struct Focus {
    pub reach: Reach,
    /// The cases to simulate, by index, each with its number of placements.
    pub placements: SortedMap<usize, u32>,
    /// The worst run of each fixed finding that the placement of the pods does not predict.
    pub witnesses: Vec<PlannedRun>,
    /// The weaknesses that no fix addresses, and that need no more evidence.
    pub known: SortedSet<WeaknessId>,
}

/// Receives the survey so far.
type Preview<'a> = Option<&'a dyn Fn(Survey)>;

/// The runs and findings of one version of the cluster.
#[derive(Clone)]
pub(super) struct Survey {
    pub cluster: Cluster,
    pub rules: Rules,
    pub runs: Vec<(PlannedRun, Outcome)>,
    /// All harm that was seen, however rarely.
    pub findings: Vec<Finding>,
    /// The findings of [`dropped_requests`] and [`lesser_harm`], which do not decide.
    pub dropped: Vec<Finding>,
    /// The findings that would count, but for a gap in the input.
    pub set_aside: Vec<Finding>,
    /// The cluster's defects that no finding of another kind explains.
    pub defects: Vec<Defect>,
    /// The cases that cannot run on this cluster, by index, each with the reason.
    pub impossible: SortedMap<usize, String>,
    /// For each simulated case, the number of tests among which its `ekssim run` command divides the significance
    /// level.
    pub test_counts: SortedMap<usize, u32>,
    /// The exposure of each case, as in [`Schedule::exposure`].
    pub exposure: SortedMap<usize, SortedMap<usize, SortedSet<u32>>>,
    /// For each case, the number of placements that `exposure` covers.
    pub drawn_placements: Vec<u32>,
    /// The number of initial pod placements. A finding that occurs in all of them is confirmed without further runs.
    pub first_placements: u32,
    /// The number of placements in which the incidents that disrupt pods were simulated.
    pub screened_placements: u32,
    /// The node groups and NodePools whose incidents were not simulated, because they have no nodes.
    pub empty_groups: Vec<String>,
    /// Whether the Spot wave was not simulated, because no placement has a Spot instance.
    pub skips_spot_wave: bool,
}

/// The results of runs that have the same `--set` arguments.
struct Batch {
    outcomes: Vec<Outcome>,
    /// See [`Survey::test_counts`].
    test_count: u32,
}

/// Loads the audit's scenario with `sets`. The scenario's example pods never run.
pub(super) fn load(source: &Source<'_>, sets: &[String]) -> Result<Model, InputErrors> {
    let lacks_workloads = source.lacks_workloads() && !source.sets_workloads();
    let without_examples = Vec::from_iter(lacks_workloads.then(|| "deployments=[]".to_owned()));
    source.model_variation(SCENARIO, &[&without_examples, sets].concat())
}

impl Cluster {
    pub fn load(source: &Source<'_>, changes: Vec<String>) -> Result<Cluster, InputErrors> {
        let model = Arc::new(load(source, &changes)?);
        let zone_outage = load(source, &[&changes[..], &[ZONE_OUTAGE.to_owned()]].concat())?;
        let zones = zone_outage.in_every_zone().iter().filter_map(|(_, model)| model.struck_zone()).collect();
        let graph = ServiceGraph::of(&model);
        let (mut cases, margins) = (Case::all(&incidents_of(&model, &graph)), Margin::all(&model));
        cases.extend(margins::incidents(&margins).map(|first| Case { first, second: None }));
        let (audiences, fitting_groups) =
            (Audience::of_all(&model, &graph), sim_eks::preflight::fitting_groups(&model));
        cases.extend(spread_decay::incident(&model, &fitting_groups).map(|first| Case { first, second: None }));
        Ok(Cluster {
            changes,
            is_stand_in: source.lacks_cluster(),
            has_application: Completeness::of(source, &model).has_application()
                && well_built_service::find(&model).is_none(),
            prepared: PreparedCluster::of(&model),
            model,
            graph,
            audiences,
            fitting_groups,
            cases,
            margins,
            zones,
        })
    }

    pub fn audience_of(&self, service: &str) -> Audience {
        self.graph.find(service).map(|index| self.audiences[index]).unwrap_or_default()
    }

    pub fn layout(&self) -> Layout<'_> {
        Layout { model: &self.model, graph: &self.graph, fitting_groups: &self.fitting_groups }
    }

    pub fn workloads_of(&self, service: &str) -> Vec<usize> {
        self.layout().workloads_of(service)
    }

    pub fn with_workloads(&self, object: Subject) -> Vec<Subject> {
        with_workloads(object, &self.model, &self.graph)
    }

    /// Returns the number of nodes in the node groups.
    pub fn node_count(&self) -> u32 {
        self.model.cluster.node_groups.iter().map(|group| group.desired).sum()
    }

    /// Returns the services that have a limit or that others need, each with its index in the graph.
    pub fn judged_services(&self) -> impl Iterator<Item = (usize, &GraphService)> {
        self.graph.services().iter().enumerate().filter(|(_, service)| service.is_judged)
    }

    fn find_workload(&self, full_name: &str) -> Option<usize> {
        (0..self.model.workload_count()).find(|workload| self.model.workload_full_name(*workload) == full_name)
    }

    /// Loads this version of the cluster with the `--set` arguments of an incident.
    pub fn with_incident(&self, source: &Source<'_>, sets: &[String]) -> Result<Model, InputErrors> {
        load(source, &[&self.changes[..], sets].concat())
    }
}

impl Simulator<'_> {
    /// Returns `None` if the cluster rejects the run's settings.
    pub fn simulate_one(&self, cluster: &Cluster, run: &PlannedRun) -> Result<Option<Outcome>, StudyError> {
        Ok(self.simulate(cluster, &[run], &|| {})?.ok().and_then(|mut batch| batch.outcomes.pop()))
    }

    /// Simulates runs that have the same `sets`. Returns the problem instead if the cluster rejects those settings.
    fn simulate(
        &self,
        cluster: &Cluster,
        runs: &[&PlannedRun],
        on_run: &dyn Fn(),
    ) -> Result<Result<Batch, String>, StudyError> {
        let options = self.runner.options;
        let mut model = match cluster.with_incident(&self.source, &runs[0].sets) {
            Ok(model) => model,
            Err(errors) => return Ok(Err(errors.0.first().map(|error| error.problem.clone()).unwrap_or_default())),
        };
        if let Some(focus) = self.focus.filter(|focus| !focus.reach.has_all_services()) {
            keep_requests_to(&focus.reach.services, &mut model);
        }
        let model = Arc::new(model);
        let collection = Task::new(&model, options).metric_collection;
        let mut model = with_metric_collection(model, collection);
        // An incident can make the run longer, and so give it more Jobs of CronJobs and other workload indices.
        let graph = ServiceGraph::of(&model);
        let (mut outcomes, mut stored_by_zone) = (Vec::new(), SortedMap::new());
        for run in runs {
            run.zone.into_iter().for_each(|zone| Arc::make_mut(&mut model).move_faults_to(zone));
            let find_stored = || options.finished.map(|store| store.runs_of(&model, options.seed));
            let stored = stored_by_zone.entry(run.zone).or_insert_with(find_stored);
            let cache = stored.as_ref().map(|stored| stored as &dyn RunCache<DetailedRecord>);
            let record = recorded::<ModelRun>((&model, options.seed), run.replication, cache, options.stop)?;
            let mut outcome = Outcome::of(&model, &graph, &record);
            let incident = &cluster.cases[run.case].first;
            if incident.event == Event::WebhookNodeFailure {
                outcome = outcome.into_rejected_releases();
            }
            if incident.is_in_quiet_hour {
                let is_scaled_in = |index| {
                    model.objects.replicas_outside_quiet_hour.contains_key(&cluster.model.workload_full_name(index))
                };
                outcome = outcome.into_harm_from(|root| cluster.workloads_of(root).into_iter().any(is_scaled_in));
            }
            let unfinished = outcome.unfinished_rollouts.iter().map(|workload| model.workload_full_name(*workload));
            outcome.unfinished_rollouts = unfinished.filter_map(|name| cluster.find_workload(&name)).collect();
            for impact in &mut outcome.impacts {
                match incident.target.as_ref().filter(|_| incident.event == Event::WebhookNodeFailure) {
                    Some(backend) => blame_webhook_backend(impact, backend, cluster.layout()),
                    None => {
                        name_by_configuration(impact, Disruption::of_incident(incident, run.zone), cluster.layout())
                    }
                }
            }
            if incident.event == Event::ZoneOutageAfterRollout {
                outcome = spread_decay::own_harm(outcome, incident, cluster);
            }
            let beyond_targets = run_targets::impacts(&model, &graph, &record, &cluster.cases[run.case], &outcome);
            match run_targets::decide_in(&cluster.cases[run.case]) && cluster.has_application {
                true => outcome.impacts.extend(beyond_targets),
                false => outcome.lesser = beyond_targets,
            }
            outcomes.push(outcome);
            self.progress.finish_run();
            on_run();
        }
        Ok(Ok(Batch { outcomes, test_count: default_test_count(&model) }))
    }
}

impl Survey {
    /// Simulates every incident and every pair.
    pub fn run(cluster: &Cluster, simulator: &Simulator<'_>, preview: Preview<'_>) -> Result<Survey, StudyError> {
        let drawer = drawer_of(&cluster.model, simulator.runner.options.seed)?;
        let placements = drawer.draw_all(0..drawer.first_count.max(simulator.placements), simulator.runner)?;
        let in_use = InstancesInUse::of(&placements);
        let empty = groups_with_nodes(&cluster.model)
            .filter(|(index, _)| !simulator.is_exhaustive && !in_use.has_group(*index));
        let mut survey = Survey {
            cluster: cluster.clone(),
            runs: Vec::new(),
            findings: Vec::new(),
            rules: simulator.rules,
            screened_placements: 0,
            dropped: Vec::new(),
            set_aside: Vec::new(),
            defects: Vec::new(),
            impossible: SortedMap::new(),
            test_counts: SortedMap::new(),
            exposure: SortedMap::new(),
            drawn_placements: vec![placements.len() as u32; cluster.cases.len()],
            first_placements: FIRST_PLACEMENTS.min(simulator.placements),
            empty_groups: empty.map(|(_, group)| group.name.clone()).collect(),
            skips_spot_wave: !simulator.is_exhaustive
                && !in_use.has_spot
                && cluster.cases.iter().any(|case| case.first.scope == Scope::Spot),
        };
        survey.screen(&placements, FIRST_PLACEMENTS, simulator)?;
        survey.show(preview);
        survey.repeat_rollouts_that_drop_requests(simulator)?;
        if let Some(focus) = simulator.focus {
            survey.simulate(&focus.witnesses, simulator)?;
        } else {
            survey.screen(&placements, SCREENED_PLACEMENTS, simulator)?;
            survey.show(preview);
        }
        survey.follow_up(&drawer, simulator, preview)?;
        let is_about_to_pass = simulator.focus.is_none() && !survey.findings.iter().any(Finding::decides);
        if is_about_to_pass && survey.screened_placements < simulator.placements {
            survey.screen(&placements, simulator.placements, simulator)?;
            survey.follow_up(&drawer, simulator, preview)?;
        }
        margins::add_findings(&mut survey, simulator)?;
        survey.findings.extend(super::idle_cron_jobs::findings(&survey, simulator));
        survey.findings.extend(lost_data::findings(&survey));
        survey.dropped = dropped_requests::findings(&survey);
        survey.dropped.extend(lesser_harm::findings(&survey, simulator));
        Ok(survey.without_findings_of_missing_input())
    }

    fn without_findings_of_missing_input(mut self) -> Survey {
        if self.cluster.is_stand_in {
            self.set_aside.extend(self.findings.extract_if(.., |it| !it.holds_in_any_cluster()).filter(|it| it.counts));
        }
        if !self.cluster.has_application {
            let services = self.cluster.graph.services();
            for finding in &mut self.findings {
                // Whatever will run on the cluster, it needs the add-ons that are down without any incident.
                let is_at_rest = self.cluster.cases[finding.run.case].first.kind == Kind::AtRest;
                // Nothing shows that it will need a database.
                let is_of_database =
                    self.cluster.graph.find(&finding.impact.root).is_some_and(|it| services[it].is_dependency);
                let is_of_cluster = !self.cluster.is_stand_in && !is_of_database;
                if finding.counts && !is_of_cluster && !is_at_rest && !finding.impact.cause.id.kind.is_observed() {
                    self.set_aside.push(finding.clone());
                    finding.counts = false;
                }
            }
        }
        self
    }

    fn show(&self, preview: Preview<'_>) {
        if let Some(show) = preview {
            show(Survey { findings: findings::smallest(self), ..self.clone() }.without_findings_of_missing_input());
        }
    }

    /// Simulates the cases in the first `count` of `placements`. Beyond the first few placements, only those cases are
    /// simulated that can decide the verdict and that depend on the placement.
    fn screen(&mut self, placements: &[Placement], count: u32, simulator: &Simulator<'_>) -> Result<(), StudyError> {
        let (cluster, is_first) = (&self.cluster.clone(), self.runs.is_empty());
        let disrupted: SortedSet<usize> = self.runs.iter().filter(|it| it.1.is_disrupted).map(|it| it.0.case).collect();
        let mut planned = Vec::new();
        for (index, case) in cluster.cases.iter().enumerate().filter(|(_, case)| !case.first.uses_up_margin()) {
            let can_decide = self.rules.fails_on_pairs || !case.is_secondary();
            if is_first || can_decide && case.needs_screening(disrupted.contains(&index)) {
                let count = simulator.focus.map_or(Some(count), |focus| focus.placements.get(&index).copied());
                let Some(count) = count else { continue };
                let exhaustive = simulator.is_exhaustive.then_some(simulator.placements);
                let mut schedule = Schedule::of(cluster, index, placements, count, exhaustive);
                if let Some(Focus { reach, .. }) = simulator.focus {
                    let is_reached =
                        |(service, _): &(usize, usize)| reach.has(&cluster.graph.services()[*service].name);
                    let is_first = |run: &PlannedRun| {
                        run.replication < count && (case.first.scope != Scope::Node || run.at_risk.is_empty())
                    };
                    schedule.runs.retain(|run| is_first(run) || run.at_risk.iter().any(is_reached));
                }
                planned.extend(schedule.runs);
                self.exposure.entry(index).or_insert(schedule.exposure);
            }
        }
        let (batches, mut planned) = match simulator.is_exhaustive {
            true => (Vec::new(), planned),
            false => node_batches::combine(planned, cluster),
        };
        planned.extend(batches.iter().map(|batch| batch.combined.clone()));
        let first_new = self.runs.len();
        self.simulate(&planned, simulator)?;
        let mut suspects = self.separate_rollouts(first_new, simulator);
        for batch in batches {
            if let Some((_, outcome)) = self.runs.iter_mut().find(|(run, _)| *run == batch.combined) {
                suspects.extend(batch.take_suspects(outcome, cluster));
            }
        }
        self.screened_placements = if simulator.is_exhaustive { u32::MAX } else { count }.min(simulator.placements);
        self.simulate(&suspects, simulator)
    }

    /// Adds runs until each finding is confirmed or dismissed, and updates `findings`.
    fn follow_up(
        &mut self,
        drawer: &Drawer,
        simulator: &Simulator<'_>,
        preview: Preview<'_>,
    ) -> Result<(), StudyError> {
        for count in follow_up::rounds(simulator) {
            let (found, done) = (findings::smallest(self), self.runs.len());
            self.simulate(&follow_up::runs(self, &found, count, simulator), simulator)?;
            self.show(preview.filter(|_| self.runs.len() > done));
        }
        self.findings = findings::smallest(self);
        while simulator.focus.is_none() && self.draw_more_placements(drawer, simulator)? {
            self.findings = findings::smallest(self);
        }
        Ok(())
    }

    /// Doubles the placements of the cases whose chance of harm they can still decide, without simulating them. Returns
    /// whether there are any.
    fn draw_more_placements(&mut self, drawer: &Drawer, simulator: &Simulator<'_>) -> Result<bool, StudyError> {
        // Once the verdict is known, another weakness is worth less time.
        let is_missed = self.findings.iter().any(Finding::decides);
        let count_max =
            if is_missed { drawer.count_max.min(follow_up::DRAWS_AFTER_A_MISS_MAX) } else { drawer.count_max };
        let undecided = self.findings.iter().filter(|it| it.needs_more_draws()).map(|it| it.run.case);
        let cases = SortedSet::from_iter(undecided.filter(|case| self.drawn_placements[*case] < count_max));
        let Some(drawn) = cases.iter().map(|case| self.drawn_placements[*case]).min() else { return Ok(false) };
        let count = (2 * drawn).min(count_max);
        let placements = drawer.draw_all(drawn..count, simulator.runner)?;
        for case in cases {
            let exposure = self.exposure.entry(case).or_default();
            for (replication, placement) in (drawn..).zip(&placements) {
                for service in Schedule::services_at_risk(&self.cluster, case, placement) {
                    exposure.entry(service).or_default().insert(replication);
                }
            }
            self.drawn_placements[case] = count.max(self.drawn_placements[case]);
        }
        Ok(true)
    }

    /// Returns the zones in which a case runs. A case without a zonal fault has one entry.
    pub fn zones_of(&self, case: usize) -> SortedSet<Option<ZoneId>> {
        self.runs.iter().filter(|(run, _)| run.case == case).map(|(run, _)| run.zone).collect()
    }

    /// Returns the findings that would count if their manifests stated a single replica.
    pub fn assumed_findings(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|it| {
            let is_excluded = it.context.is_secondary && !self.rules.fails_on_pairs;
            it.rests_on_assumed_replicas && it.accepted.is_none() && !is_excluded
        })
    }

    pub fn case_of(&self, finding: &Finding) -> &Case {
        &self.cluster.cases[finding.run.case]
    }

    /// Returns the team's reason for accepting any cause of an impact.
    pub fn reason_to_accept(&self, impact: &Impact) -> Option<String> {
        let limits = self.cluster.model.objects.service_limits.as_ref()?;
        let stated = impact.accepting_names().find_map(|name| limits.accepted.get(&name)).cloned();
        stated.or_else(|| self.rules.accepts_all.then(|| super::Audit::REASON_OF_ACCEPT_ALL.to_owned()))
    }

    /// Returns the causes of the requests that fail without any incident.
    pub fn steady_failure_causes(&self) -> SortedSet<WeaknessId> {
        let at_rest = self.runs.iter().filter(|(run, _)| self.cluster.cases[run.case].first.kind == Kind::AtRest);
        at_rest.flat_map(|(_, outcome)| outcome.steady_failure_causes.iter().cloned()).collect()
    }

    /// Simulates those of `planned` that have not run yet.
    fn simulate(&mut self, planned: &[PlannedRun], simulator: &Simulator<'_>) -> Result<(), StudyError> {
        let mut done: SortedSet<_> = self.runs.iter().map(|(run, _)| run.identity()).collect();
        let planned: Vec<&PlannedRun> = planned.iter().filter(|run| done.insert(run.identity())).collect();
        simulator.progress.expect_runs(planned.len() as u32);
        let (done, total) = (Mutex::new(self.runs.len() as u32), (self.runs.len() + planned.len()) as u32);
        let on_run = || {
            // The lock keeps the reports in order.
            let mut done = done.lock().unwrap_or_else(PoisonError::into_inner);
            *done += 1;
            if simulator.focus.is_none() {
                (simulator.progress.on_phase)(Phase::Simulating { done: *done, planned: total });
            }
        };
        let mut by_sets: SortedMap<&[String], Vec<&PlannedRun>> = SortedMap::new();
        planned.iter().for_each(|run| by_sets.entry(&run.sets).or_default().push(run));
        let batches: Vec<Vec<&PlannedRun>> = by_sets.into_values().collect();
        let results =
            simulator.runner.parallel_map(&batches, |runs| simulator.simulate(&self.cluster, runs, &on_run))?;
        let first_new = self.runs.len();
        for (runs, result) in batches.into_iter().zip(results) {
            // Several cases can have the same `sets`, such as the rollout and the restart of the only workload.
            let cases = runs.iter().map(|run| run.case);
            match result {
                Ok(Batch { outcomes, test_count }) => {
                    self.test_counts.extend(cases.map(|case| (case, test_count)));
                    self.runs.extend(runs.into_iter().cloned().zip(outcomes));
                }
                Err(problem) => self.impossible.extend(cases.map(|case| (case, problem.clone()))),
            }
        }
        // A cause of failures in normal operation is a finding of its own, and must not hide those of an incident.
        let (steady_causes, none) = (self.steady_failure_causes(), SortedSet::new());
        for (run, outcome) in &mut self.runs[first_new..] {
            let is_at_rest = self.cluster.cases[run.case].first.kind == Kind::AtRest;
            outcome.keep_new_request_failures(if is_at_rest { &none } else { &steady_causes });
        }
        Ok(())
    }

    /// Repeats the rollout of all workloads with only those that dropped requests in it. The others can be the reason
    /// for a loss, such as the load balancer controller, whose own rollout delays the changes of targets.
    fn repeat_rollouts_that_drop_requests(&mut self, simulator: &Simulator<'_>) -> Result<(), StudyError> {
        let Some(case) = self.cluster.cases.iter().position(|it| it.first.scope == Scope::Rollout) else {
            return Ok(());
        };
        let combined = self.runs.iter_mut().filter(|(run, _)| run.case == case);
        let dropped: Vec<_> = combined.flat_map(|(_, outcome)| std::mem::take(&mut outcome.dropped)).collect();
        let rollouts = dropped_requests::rollouts_of(dropped.iter().map(|impact| &impact.service), &self.cluster);
        if rollouts.is_empty() {
            return Ok(());
        }
        let sets = [rollouts, self.cluster.cases[case].sets(), vec![dropped_requests::objective()]].concat();
        let first_new = self.runs.len();
        let run = |replication| PlannedRun { case, sets: sets.clone(), zone: None, replication, at_risk: vec![] };
        self.simulate(&(0..self.first_placements).map(run).collect::<Vec<_>>(), simulator)?;
        // Every other kind of harm comes from the separate rollouts.
        for (_, outcome) in &mut self.runs[first_new..] {
            *outcome = Outcome { dropped: std::mem::take(&mut outcome.dropped), ..Outcome::default() };
        }
        Ok(())
    }

    /// Removes the impacts from the runs in which all workloads roll out at once, from the run at `first_new` on. Returns
    /// separate runs for each workload that may have caused them, unless that workload is known to do harm.
    fn separate_rollouts(&mut self, first_new: usize, simulator: &Simulator<'_>) -> Vec<PlannedRun> {
        let Cluster { model, graph, cases, .. } = &self.cluster;
        let Some(case) = cases.iter().position(|case| case.first.scope == Scope::Rollout) else { return Vec::new() };
        let (earlier, new) = self.runs.split_at_mut(first_new);
        // The suspected workloads, each with the placements in which it is suspected.
        let mut suspects: SortedMap<usize, SortedSet<u32>> = SortedMap::new();
        for (run, outcome) in new.iter_mut().filter(|(run, _)| run.case == case) {
            let loses_requests = outcome.impacts.iter().any(|impact| impact.harm == Harm::LostRequests);
            // The requests may fail at any callee.
            let loses_time = outcome.impacts.iter().any(|it| it.lost_s.is_some())
                || outcome.doubts.iter().any(|it| !matches!(it.1, LimitDoubt::GuessedCall(_)));
            let callees = (0..model.deployments.len()).filter(|it| loses_time && model.receives_requests(*it));
            let roots = outcome.take_suspect_roots().into_iter().filter_map(|root| graph.find(&root));
            let members = roots.flat_map(|root| graph.services()[root].members.clone());
            let servers = model.traffic.servers.iter().map(|server| server.deployment).filter(|_| loses_requests);
            for workload in members.chain(outcome.unfinished_rollouts.drain(..)).chain(servers).chain(callees) {
                suspects.entry(workload).or_default().insert(run.replication);
            }
        }
        let first = if simulator.is_exhaustive { u32::MAX } else { FIRST_PLACEMENTS }.min(simulator.placements);
        let mut planned = Vec::new();
        suspects.retain(|it, _| {
            simulator
                .focus
                .is_none_or(|focus| focus.reach.has_other_rollouts() || focus.reach.has(&model.workload_full_name(*it)))
        });
        for workload in running_workloads(model).filter(|it| simulator.is_exhaustive || suspects.contains_key(it)) {
            let sets = cases[case].sets_with(rollout_of(model, workload));
            if earlier.iter().any(|(run, outcome)| run.sets == sets && !outcome.impacts.is_empty()) {
                continue;
            }
            let later = suspects.get(&workload).into_iter().flatten().copied().filter(|it| *it >= first);
            let run = |replication| PlannedRun { case, sets: sets.clone(), zone: None, replication, at_risk: vec![] };
            planned.extend((0..first).chain(later).map(run));
        }
        planned
    }
}
