//! Suite 4: raises each kind of load on each control plane tier until it is not served, with `headroom`'s replay.

mod breaking_point;
mod output;

use crate::RunOptions;
use crate::runs::trial::Task;
use crate::runs::{PlannedRuns, Runner};
use crate::studies::shared::Source;
use crate::studies::shared::limits::replay::{self, EqualRuns, GrowingLoad};
use crate::studies::shared::limits::tiers::{self, TIERS, TierReach};
use crate::studies::shared::observer::Observer;
use crate::studies::{StudyDefinition, StudyResult};
use scenarios::InputErrors;
use scenarios::platform_limits::PlatformLimit;
use sim_eks::Model;
use sim_eks::preflight::{ClusterSize, control_plane_parameters};
use sim_eks::quantity::Tier;
use sim_kernel::SimDuration;
use sim_study::StudyError;
use std::sync::Arc;

/// The highest multiple of a scenario's load that is tried.
const HORIZON: f64 = 1_000.0;
const REPLICATIONS: u32 = 3;
const ENDPOINT_MODES: [&str; 3] = ["public", "public-and-private", "private"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum LoadKind {
    PodCreation,
    Lists,
    Writes,
    Nodes,
}

/// One kind of load at its lowest level.
struct Load {
    kind: LoadKind,
    model: Model,
}

/// The benchmark of the control plane's tiers and endpoint modes.
pub struct ControlPlaneBenchmark {
    loads: Vec<Load>,
    small_cluster: Model,
    /// The same clients with each of [`ENDPOINT_MODES`].
    endpoints: Vec<Arc<Model>>,
}

impl ControlPlaneBenchmark {
    /// The number of the suite.
    pub const SUITE: u32 = 4;

    /// Loads the suite's scenarios with the settings and prices of `source`.
    ///
    /// # Errors
    /// Returns all errors in those settings.
    pub fn new(source: Source<'_>) -> Result<Self, InputErrors> {
        use LoadKind::{Lists, Nodes, PodCreation, Writes};
        let (mut loads, mut endpoints) = (Vec::new(), Vec::new());
        for (kind, name) in [(PodCreation, "pod-creation"), (Lists, "lists"), (Writes, "writes"), (Nodes, "nodes")] {
            loads.push(Load { kind, model: source.model(&format!("suite-4/{name}"), &[])? });
        }
        for mode in ENDPOINT_MODES {
            endpoints.push(Arc::new(source.model("suite-4/endpoints", &[format!("network.access={mode}")])?));
        }
        Ok(ControlPlaneBenchmark { loads, endpoints, small_cluster: Source::default().model(replay::SCENARIO, &[])? })
    }

    fn endpoint_tasks(&self, options: &RunOptions<'_>) -> Vec<Task> {
        let task =
            |model: &Arc<Model>| Task::new(model, options).with_all_metrics().with_exact_runs(model.replications);
        self.endpoints.iter().map(task).collect()
    }

    fn raise(&self, load: &Load, tier: Tier, runner: &Runner<'_>) -> Result<TierReach, StudyError> {
        let growth_max = if load.kind == LoadKind::Nodes { supported_nodes() / load.amount(1.0) } else { HORIZON };
        let growing = GrowingLoad {
            model: &load.model_on(tier),
            small_cluster: &self.small_cluster,
            size_at: &|growth| load.size_at(growth),
            horizon: HORIZON,
            required_growth: 1.0,
            equal_runs: Some(EqualRuns { measured: load.measured_time(), replications: REPLICATIONS, growth_max }),
        };
        let mut reach = TierReach::estimate(&growing, tier);
        // Every tier gets the same steps around its limit.
        reach.bisections = 0;
        tiers::simulate(&growing, std::slice::from_mut(&mut reach), runner)?;
        Ok(reach)
    }
}

fn supported_nodes() -> f64 {
    PlatformLimit::NODES.default.map_or(f64::MAX, |nodes| nodes as f64)
}

impl Load {
    /// Returns the same load for another tier. Watchers are stated for each API server, so more servers have fewer each.
    fn model_on(&self, tier: Tier) -> Model {
        let [stated, servers] =
            [Tier::Standard, tier].map(|it| control_plane_parameters(&self.model, it, 0).api_server.count as f64);
        let mut model = self.model.clone();
        for requests in &mut model.objects.api_load.requests {
            requests.watchers = (f64::from(requests.watchers) * stated / servers).round() as u32;
        }
        model
    }

    /// Lists are few and need time to fill a queue.
    fn measured_time(&self) -> SimDuration {
        SimDuration::from_secs(match self.kind {
            LoadKind::Lists => 120,
            LoadKind::Nodes => 20,
            LoadKind::PodCreation | LoadKind::Writes => 3,
        })
    }

    fn size_at(&self, growth: f64) -> ClusterSize {
        let (size, grown) = (ClusterSize::of(&self.model), |count: u64| (count as f64 * growth) as u64);
        match self.kind {
            LoadKind::Nodes => ClusterSize { nodes: grown(size.nodes), pods: grown(size.pods), growth },
            _ => ClusterSize { growth, ..size },
        }
    }

    /// Returns the load after `growth`, in [`Load::unit`].
    fn amount(&self, growth: f64) -> f64 {
        growth
            * match self.kind {
                LoadKind::PodCreation => self.model.churn / 2.0,
                LoadKind::Lists | LoadKind::Writes => {
                    self.model.objects.api_load.requests.iter().map(|it| it.per_second).sum()
                }
                LoadKind::Nodes => self.model.cluster.nodes().into(),
            }
    }

    fn unit(&self) -> &'static str {
        match self.kind {
            LoadKind::PodCreation => "new pods a second",
            LoadKind::Lists => "lists a second",
            LoadKind::Writes => "writes a second",
            LoadKind::Nodes => "idle nodes",
        }
    }
}

impl StudyDefinition for ControlPlaneBenchmark {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(self.endpoint_tasks(options))
    }

    fn answer(&self, options: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
        let runner = Runner::new(options)?;
        let mut results = Vec::new();
        for load in &self.loads {
            results.push((load, runner.parallel_map(&TIERS, |tier| self.raise(load, *tier, &runner))?));
        }
        let endpoints = runner.run_tasks(&self.endpoint_tasks(options), |_, trial| trial.findings)?;
        Ok(output::build_result(&results, &endpoints, options.empty_result("benchmark")))
    }
}
