//! `ekssim headroom`: how far a cluster can grow, what breaks first, and which control plane tier it needs.
//!
//! ```text
//! growth -> packing -> nodes and pods -> data_plane, control_plane -> the use of each limit -> where it breaks
//!                                             the nearest is confirmed by -> confirmation, replay -> output
//! ```
//!
//! `services` adds the margins of each service, which do not depend on the growth.
//!
//! Arithmetic gives every limit at any growth. Simulations then correct the nearest limit of the nodes and that of the
//! API, and give the latency of each tier. They use the scenario [`Headroom::SCENARIO`], so users can repeat them.

mod confirmation;
mod fix;
mod output;
mod replay;
mod services;
mod tiers;

use super::shared::limits::data_plane::DataPlane;
use super::shared::limits::limit::{Limit, Usage};
use super::shared::limits::{ThinMargin, control_plane};
use super::shared::margins::Margin;
use super::shared::{Runner, Source};
use super::{StudyDefinition, StudyResult};
use crate::{PlannedRuns, RunOptions};
use reports::internal::only_name_if_gap;
use scenarios::InputErrors;
use scenarios::internal::{GrowingWorkloads, has_application};
use sim_eks::Model;
use sim_eks::internal::ClusterSize;
use sim_eks::internal::NoteTopic;
use sim_eks::internal::TrafficGuess;
use sim_eks::plan::Note;
use sim_eks::quantity::Tier;
use sim_study::{StudyError, VerdictStatus};
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The growth up to which limits are searched, unless the user asks for more.
const DEFAULT_HORIZON: f64 = 10.0;
/// The scenario whose small cluster replays the API load of a large one.
const REPLAY_SCENARIO: &str = "incidents/none";

/// A study of the limits that a growing cluster meets.
pub struct Headroom<'s> {
    source: Source<'s>,
    /// The cluster today, at its measured peak if there is one.
    model: Model,
    /// The settings that `model` was loaded with, in addition to the user's.
    sets: Vec<String>,
    small_cluster: Model,
    growing: GrowingWorkloads,
    data_plane: DataPlane,
    /// The load margins of the workloads that do not grow.
    fixed_size_loads: Vec<Margin>,
    /// The accepted weaknesses with their reasons, once a thin margin has needed them.
    accepted: OnceLock<BTreeMap<String, String>>,
    /// The growth that the cluster must bear.
    required_growth: f64,
    format_command: &'s dyn Fn(&[String]) -> String,
}

impl<'s> Headroom<'s> {
    /// The built-in scenario that runs the cluster after `--set growth=FACTOR`.
    pub const SCENARIO: &'static str = "incidents/growth";

    /// Prepares the study. It is missed if a limit breaks today or within `growth`. `format_command` returns the
    /// command that runs [`Headroom::SCENARIO`] with some `--set` arguments.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn new(
        source: Source<'s>,
        growth: Option<f64>,
        format_command: &'s dyn Fn(&[String]) -> String,
    ) -> Result<Self, InputErrors> {
        let (mut model, mut sets) = (source.model(Self::SCENARIO, &[])?, Vec::new());
        let (measured, api) = (&model.objects.measured, &model.objects.api_load.observed);
        let is_load_chosen = source.sets.iter().any(|set| set.trim_start().starts_with("measured_load"));
        if !is_load_chosen && (!measured.workloads.is_empty() || !api.source.is_empty()) {
            sets.push(scenarios::measured::AT_PEAK.to_owned());
            model = source.model(Self::SCENARIO, &sets)?;
        }
        let growing = GrowingWorkloads::of(&model);
        Ok(Headroom {
            source,
            sets,
            small_cluster: Source::default().model(REPLAY_SCENARIO, &[])?,
            fixed_size_loads: services::fixed_size_loads(&model, &growing),
            growing,
            accepted: OnceLock::new(),
            data_plane: DataPlane::of(&model),
            required_growth: growth.unwrap_or(1.0).max(1.0),
            format_command,
            model,
        })
    }

    fn horizon(&self) -> f64 {
        DEFAULT_HORIZON.max(self.required_growth * 1.25)
    }

    /// Returns whether the user's files describe both the nodes and an application. Otherwise their limits say nothing.
    fn has_own_pods(&self) -> bool {
        self.source.extras.imported.is_some_and(|files| files.has_workloads())
            && !self.source.lacks_cluster()
            && has_application(&self.model)
    }

    fn tier(&self) -> Tier {
        self.model.parameters.control_plane.tier
    }

    /// Returns the size of the cluster and the use of the limits of its nodes after `growth`.
    fn data_plane_at(&self, growth: f64) -> (ClusterSize, Vec<Usage>) {
        self.data_plane.usage(&self.model, &self.growing.replicas(&self.model, growth), growth)
    }

    /// Returns the use of every limit after `growth`, always in the same order.
    fn usage_at(&self, growth: f64) -> Vec<Usage> {
        let (size, mut usage) = self.data_plane_at(growth);
        usage.extend(control_plane::usage(&self.model, self.tier(), size));
        usage.extend(self.fixed_size_loads.iter().map(|margin| services::usage(margin, &self.model, growth)));
        usage
    }
}

impl StudyDefinition for Headroom<'_> {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        let replays = tiers::plan(self).into_iter().flat_map(|tier| tier.tasks(self, options));
        PlannedRuns::of_independent_tasks(replays.chain(confirmation::task(self, 1.0, options)).collect())
    }

    fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        let runner = Runner::new(options)?;
        let mut limits = Limit::find_all(&|growth| self.usage_at(growth), self.horizon());
        match self.has_own_pods() {
            true => confirmation::correct_nearest(self, &mut limits, &runner)?,
            false => limits.clear(),
        }
        let tiers = tiers::simulate(self, &mut limits, &runner)?;
        Limit::sort(&mut limits);
        let margins = services::margins(self, &runner)?;
        let result = output::build_result(self, &limits, &margins, &tiers, options.empty_result("headroom"));
        let mut plan = self.model.plan.clone();
        // Example pods and nodes are not judged.
        plan.notes.retain(|note| !is_about_failures(note) && NoteTopic::of(note) != NoteTopic::ExampleInput);
        let mut defects = self.model.objects.defects.clone();
        let unbroken = limits.iter().filter(|limit| !limit.breaks_within(1.0));
        let thin = unbroken.filter_map(|limit| ThinMargin::of(&limit.today, &self.model));
        defects.extend(thin.map(|margin| margin.defect).filter(|defect| !self.accepts(&defect.name())));
        defects.sort_by_key(|defect| defect.severity);
        let lacks_nodes =
            limits.first().is_some_and(|it| it.today.kind.holds_back_pods() && it.breaks_within(self.required_growth));
        if result.verdict == Some(VerdictStatus::Missed)
            && (!lacks_nodes || services::first_failure(self, &margins).is_some())
        {
            defects.iter_mut().for_each(only_name_if_gap);
        }
        Ok(result.with_defects(&defects).with_warnings(&[&plan]))
    }
}

/// Returns whether a warning matters only when something fails, or only in other studies.
fn is_about_failures(note: &Note) -> bool {
    use NoteTopic::{AssumedNat, AssumedTraffic, Ec2Quotas, Replication, SingleReplicas, UnknownAddresses};
    let topic = NoteTopic::of(note);
    matches!(topic, SingleReplicas | Replication | AssumedNat | UnknownAddresses | Ec2Quotas)
        || matches!(topic, AssumedTraffic(TrafficGuess::Calls | TrafficGuess::Dependencies))
}
