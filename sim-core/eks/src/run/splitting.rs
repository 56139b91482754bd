//! Reduces the variance of the API availability estimate for external clients, by cloning a run at its first fault.
//!
//! Failed administrator commands are rare in a zone outage: there is about one in every two runs, nearly always within
//! seconds of the fault. Measuring such a rare event would take many runs.
//!
//! Instead, the run is cloned just before the fault, and each copy continues briefly with its own random numbers. The
//! request counts for that period are averaged over the copies and the original run. The counts have the same
//! distribution in every copy, so averaging lowers the variance without changing the expected value. This technique is
//! known as splitting. The original run is not affected.
//!
//! The result is an additional metric, such as `api.availability.admin.expected`. Its mean over all replications
//! estimates the mean of `api.availability.admin`.
//!
//! Simply sending more commands would not work, because the extra commands would add load and shorten the measured
//! outages.
//!
//! # When it applies
//!
//! For an objective on the mean of `api.availability.admin` or `.ci`, each run is copied five times, with other random
//! numbers, from 5 s before its first fault until 15 s after. The metric with the suffix `.expected` averages the
//! copies, and has under a third of the variance in `zone-outage`. From 6 replications, it gives the mean, interval and
//! verdict, but not the figures about single runs. Runs are not copied if the cluster has 500 nodes or more, or both
//! traffic and admission webhooks.

use crate::api_op::ClientClass;
use crate::engine::world::World;
use crate::measures::build_metric;
use crate::model::Model;
use crate::objects::run_splitting::{MAX_NODES_TO_SPLIT, RUN_COPY_COUNT, RUN_COPY_DURATION, SPLIT_LEAD_TIME};
use sim_kernel::{LivelockError, SimTime, Simulation};
use sim_study::{Findings, Metric, Objective};

const EXTERNAL_CLIENT_CLASSES: [ClientClass; 2] = [ClientClass::Admin, ClientClass::Ci];

/// The progress and results of cloning a run at its first fault. The copies provide more observations of rare API
/// failures.
#[derive(Clone, Debug)]
pub(super) struct RunSplitter {
    /// The kinds of external clients that have an objective on their mean API availability.
    client_classes: Vec<ClientClass>,
    first_fault_time: SimTime,
    stage: SplitStage,
    /// The differences between the request counts of the copies and those of the original run, summed over all copies.
    /// There is one `[successes, failures]` pair for each kind of client.
    request_count_differences: Vec<[i64; 2]>,
    /// The number of events that the copies have handled.
    pub events_handled_by_copies: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SplitStage {
    NotYetCopied,
    Copied,
    Compared,
    /// A change was applied to the original run after the copies were made. The copies lack that change, so their
    /// results are unusable.
    Abandoned,
}

impl RunSplitter {
    /// Prepares to clone the run at its first fault. Returns `None` if no objective needs the more precise availability
    /// estimate, or if the model does not allow cloning.
    pub fn for_model(model: &Model) -> Option<RunSplitter> {
        let is_mean_objective = |objective: &&Objective| objective.share_of_runs.is_none() && objective.threshold < 1.0;
        let has_objective = |class: &ClientClass| {
            model
                .objectives
                .iter()
                .filter(is_mean_objective)
                .any(|objective| objective.measure == availability_metric_name(*class))
        };
        let classes: Vec<ClientClass> = EXTERNAL_CLIENT_CLASSES.into_iter().filter(has_objective).collect();
        if classes.is_empty() {
            return None;
        }
        let fault = model.objects.schedule(model).iter().find(|step| step.is_fault)?.at;
        let is_within_measured_period =
            fault >= SimTime::ZERO + model.warm_up + SPLIT_LEAD_TIME && fault + RUN_COPY_DURATION <= model.end();
        // The copies do not simulate application traffic. Traffic can affect an API request only by overloading a
        // webhook's pods. A model with both traffic and webhooks is therefore not cloned.
        let needs_traffic = model.has_traffic() && crate::spec::Spec::of(model).pod_webhooks().next().is_some();
        let is_possible = is_within_measured_period
            && !needs_traffic
            && model.cluster.nodes() < MAX_NODES_TO_SPLIT
            && !model.modes.probes_off;
        let differences = vec![[0; 2]; classes.len()];
        is_possible.then_some(RunSplitter {
            client_classes: classes,
            first_fault_time: fault,
            stage: SplitStage::NotYetCopied,
            request_count_differences: differences,
            events_handled_by_copies: 0,
        })
    }

    /// Returns the next time at which the run must call [`RunSplitter::advance`].
    pub fn next_advance_time(&self) -> Option<SimTime> {
        match self.stage {
            SplitStage::NotYetCopied => Some(self.first_fault_time - SPLIT_LEAD_TIME),
            SplitStage::Copied => Some(self.first_fault_time + RUN_COPY_DURATION),
            SplitStage::Compared | SplitStage::Abandoned => None,
        }
    }

    /// Performs the next stage of splitting. The first call, just before the fault, runs the copies and adds up their
    /// request counts. The second call happens when the original run reaches the copies' end time, and subtracts the
    /// original run's counts.
    pub fn advance(&mut self, run: &mut Simulation<World>) -> Result<(), LivelockError> {
        if self.stage == SplitStage::Copied {
            self.add_weighted_request_counts(&run.model, -i64::from(RUN_COPY_COUNT));
            self.stage = SplitStage::Compared;
            return Ok(());
        }
        self.stage = SplitStage::Copied;
        let traffic = std::mem::take(&mut run.model.traffic);
        let result = (0..RUN_COPY_COUNT).try_for_each(|number| self.run_copy(run, number));
        run.model.traffic = traffic;
        result
    }

    fn run_copy(&mut self, run: &Simulation<World>, number: u32) -> Result<(), LivelockError> {
        let mut copy = run.clone();
        // Each copy needs its own branch number, from which it derives its random numbers. The copies count down from
        // `u32::MAX`, so they never share a number with callers of `ReplicableModel::branch`, which count up from zero.
        copy.model.key = copy.model.key.branch(u32::MAX - number);
        copy.run_until(self.first_fault_time + RUN_COPY_DURATION)?;
        self.add_weighted_request_counts(&copy.model, 1);
        self.events_handled_by_copies += copy.handled() - run.handled();
        Ok(())
    }

    fn add_weighted_request_counts(&mut self, world: &World, weight: i64) {
        for (class, differences) in self.client_classes.iter().zip(&mut self.request_count_differences) {
            let outcomes = world.metrics.requests.due_counts(*class);
            differences.iter_mut().zip(outcomes).for_each(|(difference, count)| *difference += weight * count as i64);
        }
    }

    /// Handles a fault or change that a caller applies to the original run. If the copies have already simulated this
    /// point in time without the change, their results are discarded.
    pub fn on_change_applied(&mut self) {
        if self.stage == SplitStage::Copied {
            self.stage = SplitStage::Abandoned;
        }
    }

    /// Returns the availability metrics that include the copies' results, such as `api.availability.admin.expected`.
    /// Call this at the end of the run.
    pub fn expected_availability_metrics(&self, world: &World) -> impl Iterator<Item = Metric> {
        let weight = if self.stage == SplitStage::Compared { 1.0 / f64::from(RUN_COPY_COUNT + 1) } else { 0.0 };
        self.client_classes.iter().zip(&self.request_count_differences).map(move |(class, differences)| {
            let counts = world.metrics.requests.due_counts(*class);
            let [good, bad] = [0, 1].map(|index| counts[index] as f64 + weight * differences[index] as f64);
            let name = format!("{}{}", availability_metric_name(*class), Findings::EXPECTED);
            build_metric(name, (counts != [0, 0]).then(|| good / (good + bad)))
        })
    }
}

fn availability_metric_name(class: ClientClass) -> String {
    format!("api.availability.{}", class.name())
}
