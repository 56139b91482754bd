//! Scales a cluster's workloads and traffic for capacity planning.

use scenarios::internal::{scale_load, scale_rounding_up};
use scenarios::problem::did_you_mean;
use sim_eks::Plan;
use sim_eks::plan::PlannedWorkload;
use sim_eks::spec::{Spec, StepSpec};

/// The growth factors of the workloads.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Growth {
    /// The factor for all applications; `None` leaves them unchanged. System workloads do not grow.
    pub all: Option<f64>,
    /// The growth factors of individual workloads, keyed by `name` or `namespace/name`. They override `all`.
    pub single: Vec<(String, f64)>,
}

/// The reason why growth cannot be applied to a plan.
#[derive(Debug, thiserror::Error)]
pub enum GrowthError {
    /// No workload has this name. The second field suggests the closest match.
    #[error("--load {0}: the cluster has no workload with this name{1}")]
    Unknown(String, String),
    /// The grown cluster would have this many pods, which exceeds the limit.
    #[error("the workloads would grow to {0} pods, but the limit is {PODS_MAX}")]
    TooLarge(u64),
}

/// The maximum number of pods that Kubernetes supports in a cluster.
const PODS_MAX: u64 = 150_000;

impl Growth {
    /// Applies the growth factors to a plan. This multiplies the traffic, the replicas and CPU load of the workloads,
    /// and the values of scheduled replica and load changes. Returns the names of the workloads whose growth is capped
    /// by the `maxReplicas` of their HorizontalPodAutoscaler.
    ///
    /// # Errors
    /// Returns a [`GrowthError`], after which the plan must not be used.
    pub fn apply(&self, plan: &mut Plan) -> Result<Vec<String>, GrowthError> {
        if let Some((name, _)) =
            self.single.iter().find(|(name, _)| !plan.deployments.iter().any(|workload| has_name(workload, name)))
        {
            return Err(GrowthError::Unknown(
                name.clone(),
                did_you_mean(name, plan.deployments.iter().map(|workload| &*workload.name)),
            ));
        }
        let factors: Vec<f64> = plan.deployments.iter().map(|deployment| self.factor_for(deployment)).collect();
        let (before, mut capped) = (peak_pod_count(plan), Vec::new());
        let hpa_limits: Vec<_> = Spec::of_plan(plan).workloads().map(|workload| workload.hpa_max_replicas()).collect();
        for ((deployment, &factor), hpa_limit) in plan.deployments.iter_mut().zip(&factors).zip(hpa_limits) {
            let desired = scale_rounding_up(deployment.replicas.into(), factor) as u32;
            let max_replicas = hpa_limit.map_or(u32::MAX, |limit| limit.max(deployment.replicas));
            capped.extend((desired > max_replicas).then(|| deployment.name.clone()));
            deployment.replicas = desired.min(max_replicas);
        }
        scale_load(plan, &factors, self.all);
        match peak_pod_count(plan) {
            pods if pods > PODS_MAX.max(before) => Err(GrowthError::TooLarge(pods)),
            _ => Ok(capped),
        }
    }

    fn factor_for(&self, deployment: &PlannedWorkload) -> f64 {
        let single = self.single.iter().rfind(|(name, _)| has_name(deployment, name)).map(|(_, factor)| *factor);
        single.or(self.all.filter(|_| scenarios::is_application(deployment))).unwrap_or(1.0)
    }
}

fn peak_pod_count(plan: &Plan) -> u64 {
    let scaled =
        Spec::of_plan(plan).steps().filter_map(StepSpec::scaled_workload_and_replicas).map(|(_, replicas)| replicas);
    plan.deployments.iter().map(|deployment| deployment.replicas).chain(scaled.max()).map(u64::from).sum()
}

fn has_name(deployment: &PlannedWorkload, name: &str) -> bool {
    name == deployment.name || name.split_once('/') == Some((&deployment.namespace, &deployment.name))
}
