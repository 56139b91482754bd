//! Lets the runs of a fault with `zone = "every"` share their past. Until the fault starts, it does not matter which
//! zone will fail, so one run can be copied for all zones.

use super::{ModelRun, model_to_simulate};
use crate::model::Model;
use crate::objects::run_splitting::{MAX_NODES_TO_SPLIT, SPLIT_LEAD_TIME};
use crate::spec::Spec;
use sim_kernel::SimTime;
use sim_study::SharedStart;
use std::sync::Arc;

impl ModelRun {
    /// Returns the past that the models of [`Model::in_every_zone`] have in common, or `None` if each must be simulated
    /// from time zero.
    pub fn shared_start_of_zones(model: &Model) -> Option<SharedStart<ModelRun>> {
        // A stop condition edits the run's model, and a copy of a large cluster takes too much memory.
        let can_copy = model.stop_conditions.is_empty() && model.cluster.nodes() < MAX_NODES_TO_SPLIT;
        // Stop before run splitting makes its copies, because they simulate the fault.
        let until =
            model.objects.first_step(model)?.min(model.end()).as_nanos().checked_sub(SPLIT_LEAD_TIME.as_nanos() + 1)?;
        (can_copy && !initial_state_depends_on_zone(model))
            .then(|| SharedStart::new(SimTime::from_nanos(until), ModelRun::switch_zone))
    }

    /// Replaces the run's model with one that differs only in the zone of its faults. No step may have started.
    fn switch_zone(&mut self, model: &Arc<Model>) {
        let ModelRun(run) = self;
        run.shared_requests = run.simulated_requests();
        let world = &mut run.simulation.model;
        world.model = model_to_simulate(model);
        world.faults.replace_planned_steps(&world.model);
        world.metrics.cluster_mut().reload_fault_times(&world.model, &world.model.objects);
        world.metrics.struck_zone.set_affected_zones(Spec::of(&world.model));
        run.case = run.placement.case(&world.model);
    }
}

/// Returns whether the engine looks ahead to the fault's zone. It places the client that submits pods outside that zone,
/// and the private endpoint's interfaces inside the subnets that will be disrupted.
fn initial_state_depends_on_zone(model: &Model) -> bool {
    model.pod_trace.is_some() || model.churn > 0.0 || Spec::of(model).steps().any(|it| it.subnet_disruption().is_some())
}
