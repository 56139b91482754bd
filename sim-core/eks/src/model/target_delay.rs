//! The time that a load balancer takes to send requests to a new pod.

use crate::objects::target_group_defaults::{first_health_check_delay, recovery_delay};
use crate::parameters::{AlbParameters, ClassicLbParameters, Parameters};
use crate::plan::traffic::{LoadBalancer, TargetType, build_load_balancer, build_target_group};
use sim_kernel::{Distribution, Draw, SimDuration};
use sim_traffic::{Balancer, BalancerId, BalancerKind};

/// The consecutive steps from a pod becoming an endpoint until its target is healthy, each in seconds.
#[derive(Clone, Debug)]
pub(crate) struct TargetDelay(Vec<Distribution>);

impl TargetDelay {
    /// Returns the delay of a load balancer, or `None` if kube-proxy on any node forwards to the pod at once.
    pub fn of(planned: &LoadBalancer, parameters: &Parameters) -> Option<TargetDelay> {
        let check = build_target_group(planned, BalancerId(0), parameters).check;
        match planned.targets() {
            TargetType::Instance => None,
            // The node is registered already, but has failed its health checks for lack of a local pod.
            TargetType::InstanceLocal => {
                Some(TargetDelay(vec![recovery_delay(check.interval, check.healthy_threshold)]))
            }
            TargetType::Ip => {
                let balancer = build_load_balancer(planned, &[], parameters);
                let registration =
                    derived_registration_time(&balancer, check.interval).unwrap_or(balancer.registration);
                Some(TargetDelay(vec![parameters.lb_controller.reconcile_time.clone(), registration]))
            }
        }
    }

    pub fn sample(&self, draw: &mut Draw) -> SimDuration {
        self.0.iter().map(|step| step.duration(draw)).sum()
    }
}

/// Returns the delay from a target's registration to its first health check, which runs within one check `interval`.
/// Returns `None` if the user has set the registration time, and for an NLB, whose time is measured and much longer.
pub(super) fn derived_registration_time(balancer: &Balancer, interval: SimDuration) -> Option<Distribution> {
    let default = match balancer.kind {
        BalancerKind::Application => AlbParameters::default().registration_time,
        BalancerKind::ClassicTcp | BalancerKind::ClassicHttp => ClassicLbParameters::default().registration_time,
        BalancerKind::Network => return None,
    };
    (balancer.registration == default).then(|| first_health_check_delay(interval))
}
