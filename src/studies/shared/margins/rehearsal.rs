//! The runs that use up a margin.

use super::{Bound, Margin, Resource, main_container};
use crate::studies::shared::cluster_incidents::{rollout_of, running_workloads};
use sim_eks::Model;

/// The fraction of its usage by which a container without a limit grows each minute. The value is an assumption.
const UNLIMITED_GROWTH_PER_MINUTE: f64 = 0.1;

impl Margin {
    /// Returns the `--set` arguments for the audit's scenario with which the need grows just beyond the ceiling. Returns
    /// `None` if the engine cannot simulate that, as for the containers of a DaemonSet.
    pub fn rehearsal(&self, model: &Model) -> Option<Vec<String>> {
        running_workloads(model).find(|workload| *workload == self.workload)?;
        let name = model.workload_full_name(self.workload);
        let grown = self.need.max(self.ceiling) * (1.0 + self.resource.margin_min());
        match self.resource {
            // The engine gives every pod the usage of the largest, so it cannot repeat one observed node.
            _ if matches!(self.bound, Bound::SharedNode(_)) => None,
            // The engine has one memory usage for each pod. A pod is not Ready while any of its containers is down.
            Resource::Memory if self.is_sidecar => Some(vec![format!("faults+=pod.crash_loop,deployment={name}")]),
            Resource::Memory => {
                let others = model.containers_of(self.workload).iter().filter(|container| !container.is_main);
                let up_to = grown.ceil() as u64 + others.filter_map(|it| it.memory_mib).sum::<u64>();
                // A need returns soon after a restart, unlike a slow leak.
                let rate = if self.bound == Bound::MemoryLimit { 1.0 } else { UNLIMITED_GROWTH_PER_MINUTE };
                let per_minute = (up_to as f64 * rate).ceil();
                Some(vec![format!("faults+=workload.leak,deployment={name},per_minute={per_minute}Mi,up_to={up_to}Mi")])
            }
            Resource::Startup => {
                let (probe, _) = main_container(model, self.workload)?.probe_at_start()?;
                // Up to one period later, a start survives by chance.
                let seconds = self.need.max(self.ceiling + probe.period.as_secs_f64() + 1.0).ceil();
                let key = if name.contains(['.', '[', '"']) { format!("{name:?}") } else { name };
                Some(vec![format!("deployments.{key}.answers_after={seconds}s"), rollout_of(model, self.workload)])
            }
            Resource::Load => None,
        }
    }
}
