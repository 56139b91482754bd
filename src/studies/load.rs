//! How much more a cluster has to do than today.

use sim_eks::Plan;
use sim_eks::plan::Deployment;

/// Pods that the cluster itself needs; traffic does not multiply them.
const OF_SYSTEM: &str = "kube-system";

/// By how much workloads grow.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Growth {
    /// Of all that serve traffic; `None` if they stay as they are.
    pub all: Option<f64>,
    /// Of single ones by their names, alone or as `namespace/name`: they follow this, not `all`.
    pub single: Vec<(String, f64)>,
}

impl Growth {
    /// Makes the workloads of a plan grow.
    pub fn apply(&self, plan: &mut Plan) {
        for deployment in &mut plan.deployments {
            if let Some(times) = self.of(deployment) {
                grow(deployment, times);
            }
        }
    }

    /// The names that no workload of a plan has.
    pub fn unknown<'a>(&'a self, plan: &Plan) -> impl Iterator<Item = &'a str> {
        let has = |name: &str| plan.deployments.iter().any(|deployment| is_called(deployment, name));
        self.single.iter().map(|(name, _)| name.as_str()).filter(move |name| !has(name))
    }

    fn of(&self, deployment: &Deployment) -> Option<f64> {
        let own = self.single.iter().rev().find(|(name, _)| is_called(deployment, name)).map(|(_, times)| *times);
        let serves = deployment.namespace != OF_SYSTEM && deployment.control.job.is_none();
        own.or(self.all.filter(|_| serves))
    }
}

fn is_called(deployment: &Deployment, name: &str) -> bool {
    name == deployment.name || name.split_once('/') == Some((deployment.namespace.as_str(), deployment.name.as_str()))
}

/// So many times the load wants so many times the pods, as far as a HorizontalPodAutoscaler lets them become more.
fn grow(deployment: &mut Deployment, times: f64) {
    let wanted = (f64::from(deployment.replicas) * times).ceil() as u32;
    let most = deployment.control.autoscaler.map_or(u32::MAX, |bounds| bounds.max);
    deployment.replicas = wanted.min(most.max(deployment.replicas));
    deployment.control.load_milli_cpu =
        deployment.control.load_milli_cpu.map(|load| (load as f64 * times).round() as u64);
}
