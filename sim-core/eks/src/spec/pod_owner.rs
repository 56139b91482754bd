//! The workloads whose pods no ReplicaSet or StatefulSet keeps running, and those whose pods nothing depends on.
//!
//! Only the entries of [`crate::Plan::deployments`] can be behind a Service. A DaemonSet that serves requests therefore
//! has a second entry there, its *serving workload*. The DaemonSet controller creates its pods under the index of that
//! entry. They have the DaemonSet's requests, node constraints, tolerations and update strategy.

use super::{Spec, WorkloadSpec};

impl<'m> WorkloadSpec<'m> {
    /// Returns whether the workload exists only to serve requests on behalf of a DaemonSet.
    pub fn serves_daemon_set(&self) -> bool {
        self.object().serves_daemon_set
    }

    /// Returns the DaemonSet of a serving workload.
    pub fn served_daemon_set(&self) -> Option<WorkloadSpec<'m>> {
        let (name, plan) = (self.object().daemon_set.as_ref()?, self.spec.plan);
        let position = plan.cluster.daemon_sets.iter().position(|set| set.name == *name)?;
        Some(self.spec.workload(plan.deployments.len() + position))
    }

    /// Returns the workload that says what the pods need from their node. For a serving workload this is its DaemonSet.
    pub(crate) fn pod_owner(&self) -> WorkloadSpec<'m> {
        self.served_daemon_set().unwrap_or_else(|| self.clone())
    }

    /// Returns whether the pods have no controller, so that nothing replaces a lost one.
    pub fn has_bare_pods(&self) -> bool {
        self.object().rollout.is_unmanaged
    }

    /// Returns whether the workload has a replica count that a controller maintains. A DaemonSet and bare pods have
    /// none, so they can be neither scaled nor spread.
    pub fn has_managed_replicas(&self) -> bool {
        !self.serves_daemon_set() && !self.has_bare_pods()
    }

    /// Returns whether the pods may disappear without harm. That is assumed for bare pods and for pods with a negative
    /// priority, unless they have clients.
    pub fn is_expendable(&self) -> bool {
        (self.spec.plan.priority(self.index) < 0 || self.has_bare_pods()) && !self.has_clients()
    }

    /// Returns whether the workload gets simulated requests or is in [`crate::objects::ServiceMap::with_clients`].
    pub(crate) fn has_clients(&self) -> bool {
        let Spec { plan, objects } = self.spec;
        objects.service_map.with_clients.contains(&plan.workload_full_name(self.index))
            || plan.traffic.servers.iter().any(|server| server.deployment == self.index)
    }
}

impl Spec<'_> {
    /// Returns, for each DaemonSet, the index of the workload under which its pods run.
    pub(crate) fn daemon_pod_workloads(self) -> Vec<usize> {
        let first = self.plan.deployments.len();
        let mut workloads: Vec<usize> = (first..first + self.plan.cluster.daemon_sets.len()).collect();
        for serving in self.workloads().take(first) {
            if let Some(set) = serving.served_daemon_set() {
                workloads[set.index - first] = serving.index;
            }
        }
        workloads
    }
}
