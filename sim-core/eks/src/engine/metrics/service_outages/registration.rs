//! The periods in which a workload has serving pods, but its load balancer does not use any of them yet.
//!
//! Callers in the cluster reach a pod as soon as it is an endpoint. External requests fail until it is a healthy target.
//! A rollout or drain is assumed to wait for a new target, as it does with a readiness gate and a disruption budget.

use sim_kernel::SimTime;
use std::collections::BTreeMap;
use std::ops::Range;

/// The way in which a load balancer loses a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TargetLoss {
    /// A rollout or drain has removed the pod.
    Planned,
    /// The pod still runs, but the network does not reach it.
    Unreachable,
    Failed,
}

/// The load balancer targets of one workload. Pods are identified by `Pod::entity`.
#[derive(Clone, Debug, Default)]
pub(super) struct Targets {
    /// The time from which each serving pod is a healthy target.
    serving: BTreeMap<u64, SimTime>,
    unreachable: BTreeMap<u64, UnreachableTarget>,
    unhealthy_periods: Vec<Range<SimTime>>,
}

#[derive(Clone, Copy, Debug)]
struct UnreachableTarget {
    since: SimTime,
    healthy_at: SimTime,
}

impl Targets {
    /// Adds a pod that has started serving. Unless it is still registered, it becomes healthy at `healthy_at`.
    ///
    /// An unreachable pod stays registered while it is Ready, or while the Service has no other endpoint. A load
    /// balancer without a healthy target fails open, so it uses such a pod as soon as the pod responds.
    pub fn add(&mut self, now: SimTime, pod: u64, ready_since: Option<SimTime>, healthy_at: SimTime) {
        let known = self.unreachable.remove(&pod);
        let registered = known.filter(|target| ready_since <= Some(target.since) || self.serving.is_empty());
        self.serving.insert(pod, registered.map_or(healthy_at, |target| target.healthy_at));
        self.update_periods(now);
    }

    pub fn remove(&mut self, now: SimTime, pod: u64, loss: TargetLoss) {
        let Some(healthy_at) = self.serving.remove(&pod) else { return };
        match loss {
            TargetLoss::Planned if healthy_at <= now => {
                if let Some(successor) = self.serving.values_mut().filter(|at| **at > now).min() {
                    *successor = now;
                }
            }
            TargetLoss::Unreachable => _ = self.unreachable.insert(pod, UnreachableTarget { since: now, healthy_at }),
            TargetLoss::Planned | TargetLoss::Failed => {}
        }
        self.update_periods(now);
    }

    /// Returns the periods in which pods serve but none is a healthy target, in time order.
    pub fn unhealthy_periods(&self) -> &[Range<SimTime>] {
        &self.unhealthy_periods
    }

    fn update_periods(&mut self, now: SimTime) {
        let has_healthy_target = self.serving.values().any(|healthy_at| *healthy_at <= now);
        let end = if has_healthy_target { now } else { self.serving.values().copied().min().unwrap_or(now) };
        match self.unhealthy_periods.last_mut() {
            Some(current) if current.end >= now => current.end = end,
            _ => self.unhealthy_periods.extend((end > now).then_some(now..end)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> SimTime {
        SimTime::from_nanos(seconds * 1_000_000_000)
    }

    /// Pod 1 registers from 10 s to 80 s, and the only healthy pod is lost at 20 s.
    fn after_loss_of_healthy_pod(loss: TargetLoss) -> Targets {
        let mut targets = Targets::default();
        targets.add(at(0), 0, None, at(0));
        targets.add(at(10), 1, None, at(80));
        targets.remove(at(20), 0, loss);
        targets
    }

    #[test]
    fn only_a_planned_removal_waits_for_the_new_target() {
        assert_eq!(after_loss_of_healthy_pod(TargetLoss::Failed).unhealthy_periods(), [at(20)..at(80)]);
        assert_eq!(after_loss_of_healthy_pod(TargetLoss::Planned).unhealthy_periods(), []);
    }

    #[test]
    fn period_grows_if_the_pod_that_would_end_it_fails() {
        let mut targets = after_loss_of_healthy_pod(TargetLoss::Failed);
        targets.add(at(30), 2, None, at(100));
        targets.remove(at(40), 1, TargetLoss::Failed);
        assert_eq!(targets.unhealthy_periods(), [at(20)..at(100)]);
    }

    #[test]
    fn pod_that_was_cut_off_continues_its_registration() {
        let mut targets = after_loss_of_healthy_pod(TargetLoss::Failed);
        targets.remove(at(30), 1, TargetLoss::Unreachable);
        targets.add(at(35), 1, None, at(105));
        assert_eq!(targets.unhealthy_periods(), [at(20)..at(30), at(35)..at(80)]);
    }

    #[test]
    fn pod_that_was_cut_off_registers_again_only_if_it_was_not_ready() {
        for (ready_since, end) in [(None, at(40)), (Some(at(39)), at(80))] {
            let mut targets = after_loss_of_healthy_pod(TargetLoss::Unreachable);
            targets.add(at(40), 0, ready_since, at(110));
            assert_eq!(targets.unhealthy_periods(), [at(20)..end]);
        }
    }
}
