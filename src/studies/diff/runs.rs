//! The runs of one model. The same replications are run once for each zone in which the faults are placed.

use super::impairment::{Impairment, drain_blocking_workloads};
use super::metric::{Aggregation, Metric, ValueSource};
use super::statistics::PairedLosses;
use crate::RunOptions;
use crate::runs::Runner;
use crate::runs::prepared_cluster::PreparedCluster;
use crate::runs::run_source::models_per_fault_zone;
use crate::runs::trial::{Outcomes, ServiceOutcome, Task, Trial};
use reports::diagnosis::{Cause, Diagnosis, RankedCause};
use scenarios::Suite;
use sim_eks::record::{DOWNTIME, DetailedRecord, SYNTHETIC_LOSS};
use sim_eks::{Collection, Model};
use sim_kernel::SortedSet;
use sim_study::{Findings, StudyError};
use std::sync::Arc;

/// The runs of a model with its faults placed in one particular zone.
pub(super) struct ZoneRuns {
    pub model: Arc<Model>,
    pub findings: Findings,
    /// The detailed records of the first runs. There is one for each way of placing the control plane's instances in
    /// the zones.
    pub records: Vec<DetailedRecord>,
    diagnoses: Vec<Diagnosis>,
    pub outcomes: Outcomes,
    /// The result of [`drain_blocking_workloads`] for the model.
    pub drain_blockers: SortedSet<String>,
}

/// The runs of the model either before or after the change, with one entry for each zone in which the faults are
/// placed. There is at least one entry.
pub(super) struct RunsByZone(pub Vec<ZoneRuns>);

/// The value of a metric in one run, converted so that higher is worse. For example, an availability of 0.99 is a loss
/// of 0.01.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Loss {
    pub value: f64,
    /// Whether the run ended while a duration, such as a recovery time, was still being measured. `value` is then only
    /// a lower bound.
    pub is_unfinished: bool,
}

/// The losses of one metric in all replications, either before or after the change.
pub(super) struct ReplicationLosses<'r> {
    /// The loss of each replication, combined over the zones in which the faults were placed.
    values: Vec<Option<Loss>>,
    /// The runs for the zone whose failure causes the highest mean loss.
    pub worst_zone: &'r ZoneRuns,
    /// The mean loss to report. For a metric with an objective, this is the mean of `worst_zone`, because objectives
    /// are judged on the worst zone. For other metrics it is the mean of `values`.
    pub mean: Option<f64>,
}

impl Loss {
    pub fn of_flag(is_set: bool) -> Loss {
        Loss { value: f64::from(is_set), is_unfinished: false }
    }
}

impl ZoneRuns {
    fn run(task: &Task, runner: &Runner<'_>) -> Result<ZoneRuns, StudyError> {
        let Trial { model, findings, records, diagnoses, outcomes, .. } = runner.run_task(task)?;
        Ok(ZoneRuns { drain_blockers: drain_blocking_workloads(&model), model, findings, records, diagnoses, outcomes })
    }

    /// Describes the cause that best explains why a metric got worse since the `earlier` runs.
    pub fn describe_cause(&self, metric: &Metric, earlier: Option<&ZoneRuns>) -> Option<String> {
        let explain = |service: &str| Some(self.outcomes.result_of(service)?.explanation.clone());
        match &metric.value_source {
            ValueSource::PerWorkload(Impairment::Downtime, service) => explain(service),
            ValueSource::PerWorkload(Impairment::OverLimit, service) => {
                self.describe_growing_cause(metric, earlier).or_else(|| explain(service))
            }
            _ => self.describe_growing_cause(metric, earlier),
        }
    }

    /// Returns the workloads whose assumed replica counts explain the value of a metric, if they do.
    pub fn replicas_behind(&self, metric: &Metric, cluster: &PreparedCluster) -> Option<Vec<String>> {
        let (impairment, name) = match &metric.value_source {
            ValueSource::PerWorkload(impairment, name) => (*impairment, name),
            _ => return cluster.replicas_behind(&self.diagnosis(metric)?, None),
        };
        match impairment {
            Impairment::Unschedulable => None,
            Impairment::BlocksDrains => {
                cluster.rests_on_replicas(name, Cause::DisruptionBudget, false).then(|| vec![name.clone()])
            }
            Impairment::DegradedTime | Impairment::DroppedRequests => {
                cluster.replicas_behind(&self.diagnosis(metric)?, None)
            }
            Impairment::Downtime | Impairment::TimeWithoutPods | Impairment::OverLimit => {
                let root =
                    self.outcomes.result_of(name).and_then(|service| service.root.clone()).unwrap_or(name.clone());
                let value_source = ValueSource::PerWorkload(Impairment::TimeWithoutPods, root);
                cluster.replicas_behind(&self.diagnosis(&Metric { value_source, ..metric.clone() })?, None)
            }
        }
    }

    /// Returns whether the value of a metric depends on an unknown setting, here or in the `earlier` runs, or on a gap of
    /// the model that is new.
    pub fn may_rest_on_unknown_setting(&self, metric: &Metric, earlier: &ZoneRuns) -> bool {
        let [new, old] = [self, earlier].map(|runs| &runs.model.objects.defects);
        let gaps = new.iter().chain(old).filter(|it| it.is_gap() && it.accepted.is_none());
        let gaps =
            Vec::from_iter(gaps.filter(|it| it.is_of_diagnostic() || old.iter().all(|old| old.name() != it.name())));
        if gaps.is_empty() {
            return false;
        }
        let value_source = match &metric.value_source {
            ValueSource::PerWorkload(Impairment::BlocksDrains, _) => return false,
            ValueSource::PerWorkload(Impairment::Downtime | Impairment::OverLimit, name) => {
                let root = self.outcomes.result_of(name).and_then(|service| service.root.clone());
                ValueSource::PerWorkload(Impairment::TimeWithoutPods, root.unwrap_or(name.clone()))
            }
            other => other.clone(),
        };
        let mut origins =
            if let ValueSource::PerWorkload(_, name) = &value_source { vec![name.clone()] } else { Vec::new() };
        let diagnosis = self.diagnosis(&Metric { value_source, ..metric.clone() });
        let main = diagnosis.as_ref().and_then(Diagnosis::main_cause);
        origins.extend(main.iter().flat_map(|it| &it.parts).filter_map(|it| it.workload.clone()));
        let miss = reports::diagnosis::judge::Miss::new(
            sim_eks::spec::Spec::of(&self.model),
            origins,
            Vec::from_iter(main.map(|it| it.cause)),
        );
        gaps.into_iter().any(|gap| miss.depends_on(gap))
    }

    /// Describes the diagnosed cause whose impact on a metric has grown most since the `earlier` runs.
    fn describe_growing_cause(&self, metric: &Metric, earlier: Option<&ZoneRuns>) -> Option<String> {
        let (current, earlier) = (self.diagnosis(metric)?, earlier.and_then(|earlier| earlier.diagnosis(metric)));
        let known = earlier.as_ref().map(Diagnosis::causes).unwrap_or_default();
        let impact = |cause: &RankedCause<'_>| cause.parts.iter().map(|part| part.impact).sum::<f64>();
        let growth = |cause: &RankedCause<'_>| {
            let added = impact(cause) - known.iter().filter(|it| it.cause == cause.cause).map(impact).sum::<f64>();
            // A large regression also increases the impact of causes that existed before the change. Count only half of
            // such an increase, so that a new cause ranks first.
            if known.iter().any(|it| it.cause == cause.cause) { added / 2.0 } else { added }
        };
        let causes = current.causes();
        causes.iter().rev().max_by(|a, b| growth(a).total_cmp(&growth(b))).map(|cause| cause.text().to_owned())
    }

    fn diagnosis(&self, metric: &Metric) -> Option<Diagnosis> {
        let find_diagnosis = |name: &str| {
            let from_all_runs = Diagnosis::find(&self.diagnoses, name).cloned();
            from_all_runs.or_else(|| Diagnosis::of_records(&self.model, &self.records, name))
        };
        match &metric.value_source {
            ValueSource::PerWorkload(Impairment::TimeWithoutPods | Impairment::OverLimit, name) => {
                Some(find_diagnosis(DOWNTIME)?.of_workload(name))
            }
            ValueSource::PerWorkload(Impairment::DegradedTime | Impairment::Unschedulable, name) => {
                Some(find_diagnosis("workload.availability")?.of_workload(name))
            }
            ValueSource::PerWorkload(Impairment::DroppedRequests, name) => {
                Some(find_diagnosis(SYNTHETIC_LOSS)?.of_workload(name))
            }
            _ => find_diagnosis(&metric.name),
        }
    }
}

impl RunsByZone {
    /// Runs the first `replications` replications of a model, once for each zone in which the faults are placed. Runs
    /// that the study has already stored are reused.
    pub fn run(model: &Arc<Model>, replications: u32, runner: &Runner<'_>) -> Result<RunsByZone, StudyError> {
        runner
            .parallel_map(&zone_tasks(model, replications, runner.options), |task| ZoneRuns::run(task, runner))
            .map(RunsByZone)
    }

    /// Returns the total number of runs in all zones.
    pub fn run_count(&self) -> u32 {
        self.0.iter().map(|zone| zone.findings.replications).sum()
    }

    /// Returns the outcome of each impaired service in each run, with the service's name.
    pub fn outcomes(&self) -> impl Iterator<Item = (&String, &ServiceOutcome)> {
        self.0.iter().flat_map(|zone| zone.outcomes.runs()).flat_map(|run| run.iter())
    }

    /// Returns a metric's losses in the first `replications` replications.
    pub fn losses(&self, metric: &Metric, replications: usize) -> ReplicationLosses<'_> {
        let first = |zone| metric.losses(zone).into_iter().take(replications).collect();
        let zones: &[Vec<Option<Loss>>] = &self.0.iter().map(first).collect::<Vec<_>>();
        let means: Vec<Option<f64>> = zones.iter().map(|zone| mean(zone.iter().flatten().copied())).collect();
        let rank = |zone: &usize| means[*zone].unwrap_or(f64::NEG_INFINITY);
        let worst = (0..zones.len()).rev().max_by(|a, b| rank(a).total_cmp(&rank(b))).unwrap_or(0);
        let aggregate_zones = |run: usize| {
            let losses = zones.iter().filter_map(|zone| zone[run]);
            match metric.aggregation {
                Aggregation::WorstZone => losses.max_by(|a, b| a.value.total_cmp(&b.value)),
                Aggregation::MeanOfZones => mean(losses).map(|value| Loss { value, is_unfinished: false }),
            }
        };
        let values: Vec<Option<Loss>> = (0..zones[0].len()).map(aggregate_zones).collect();
        let mean = if metric.objective.is_some() { means[worst] } else { mean(values.iter().flatten().copied()) };
        ReplicationLosses { values, worst_zone: &self.0[worst], mean }
    }
}

impl ReplicationLosses<'_> {
    /// Returns the mean of the per-replication losses that the regression test uses. For an objective, it can differ
    /// from [`Self::mean`].
    pub fn tested_mean(&self) -> Option<f64> {
        mean(self.values.iter().flatten().copied())
    }

    /// Returns whether the mean is only a lower bound, because some run ended while the metric's duration was still
    /// being measured.
    pub fn has_unfinished_run(&self) -> bool {
        self.values.iter().flatten().any(|loss| loss.is_unfinished)
    }

    /// Pairs each replication's loss before the change with its loss in `after`.
    ///
    /// If a run ended while the metric's duration was still being measured, its loss is only a lower bound. That run
    /// must not appear better than the other run of its pair, so it gets the higher of the two losses.
    pub fn paired_with(&self, after: &ReplicationLosses<'_>) -> PairedLosses {
        let pair = |(before, after): (&Option<Loss>, &Option<Loss>)| {
            let both = [(*before)?, (*after)?];
            let higher = both[0].value.max(both[1].value);
            Some(both.map(|loss| if loss.is_unfinished { higher } else { loss.value }))
        };
        PairedLosses(self.values.iter().zip(&after.values).filter_map(pair).collect())
    }
}

/// Returns one task for each zone in which the model's faults are placed.
pub(super) fn zone_tasks(model: &Arc<Model>, replications: u32, study: &RunOptions<'_>) -> Vec<Task> {
    // A benchmark suite fails the first zones. A change that moves a lone pod into one of them is no regression.
    let model = match is_suite_scenario(model) {
        true => &Arc::new(Model::clone(model).with_faults_in_each_zone()),
        false => model,
    };
    let models = models_per_fault_zone(model, model.collection);
    // The latency of API requests takes time to collect, and only a scenario that the user chose compares it.
    let metric_collection = match model.scenario == crate::studies::shared::cluster_incidents::SCENARIO {
        true => Collection::for_metrics(model.objectives.iter().map(|it| it.measure.as_str())),
        false => Collection::Metrics,
    };
    let task = |model| Task { metric_collection, ..Task::new(&Arc::new(model), study) }.with_exact_runs(replications);
    models.into_iter().map(|model| task(Arc::unwrap_or_clone(model).in_this_zone())).collect()
}

/// Returns whether a model's scenario belongs to a benchmark suite.
pub(super) fn is_suite_scenario(model: &Model) -> bool {
    [Suite::first(), Suite::second()].iter().flat_map(|suite| suite.questions).any(|it| it.name == model.scenario)
}

fn mean(losses: impl Iterator<Item = Loss>) -> Option<f64> {
    let (sum, count) = losses.fold((0.0, 0.0), |(sum, count), loss| (sum + loss.value, count + 1.0));
    (count > 0.0).then(|| sum / count)
}
