//! Applies stabilization windows, rate limits and bounds to the recommended replicas. Follows upstream's
//! `pkg/controller/podautoscaler/horizontal.go`.

use super::HpaDefaults;
use crate::objects::{HorizontalPodAutoscaler, ScalingBehavior, ScalingPolicy, ScalingRules, SelectPolicy};
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// The replica count that an HPA without `behavior` can always reach in one sync. Such an HPA scales up to at most
/// twice the current replicas or this value, whichever is larger (`calculateScaleUpLimit`).
const SCALE_UP_LIMIT_MINIMUM: u32 = 4;
/// The `Pods` value of the default `scaleUp` policy. In each period, an HPA may add this many pods or double the
/// replicas, whichever adds more (`GenerateHPAScaleUpRules`).
const DEFAULT_SCALE_UP_PODS: u32 = 4;

#[derive(Clone, Copy)]
enum Direction {
    Up,
    Down,
}

/// The recent recommendations and scale events of an autoscaler.
#[derive(Clone, Debug, Default)]
pub(super) struct ScalingHistory {
    /// The time and replica count of each recent recommendation, oldest first.
    recommendations: VecDeque<(SimTime, u32)>,
    /// The time of each recent scale event and the change in replicas, oldest first. The change is negative for a
    /// scale-down.
    scale_events: VecDeque<(SimTime, i64)>,
    has_synced: bool,
}

impl ScalingHistory {
    /// Records the current replica count as a recommendation, on the first sync only (`recordInitialRecommendation`).
    /// The stabilization window then keeps a newly elected controller manager from scaling down immediately.
    pub(super) fn record_initial_recommendation(&mut self, now: SimTime, current: u32) {
        if !std::mem::replace(&mut self.has_synced, true) {
            self.recommendations.push_back((now, current));
        }
    }

    /// Records a change of the replicas that the API server has accepted (`storeScaleEvent`).
    pub(super) fn record_scale_event(
        &mut self,
        now: SimTime,
        change: i64,
        behavior: &ScalingBehavior,
        defaults: HpaDefaults,
    ) {
        let policies = behavior.scale_up.policies.iter().chain(&behavior.scale_down.policies);
        let longest = policies.map(|policy| period_of(*policy)).fold(defaults.policy_period, SimDuration::max);
        self.scale_events.retain(|(at, _)| *at + longest > now);
        self.scale_events.push_back((now, change));
    }

    /// Returns the replicas to set, after applying stabilization, rate limits and bounds to `desired`. `current` must
    /// be between `minReplicas` and `maxReplicas`.
    pub(super) fn normalize_desired_replicas(
        &mut self,
        now: SimTime,
        spec: &HorizontalPodAutoscaler,
        current: u32,
        desired: u32,
        defaults: HpaDefaults,
    ) -> u32 {
        let limited = match &spec.behavior {
            Some(behavior) => self.normalize_with_behavior(now, behavior, current, desired, defaults),
            None => {
                // Without `behavior`, only scale-downs are stabilized (`normalizeDesiredReplicas`).
                let (_, highest) = self.record_and_stabilize_recommendation(
                    now,
                    desired,
                    SimDuration::ZERO,
                    defaults.scale_down_stabilization_window,
                );
                highest.min(current.saturating_mul(2).max(SCALE_UP_LIMIT_MINIMUM))
            }
        };
        limited.min(spec.max_replicas).max(spec.min_replicas)
    }

    /// Applies the stabilization windows and policies of `behavior` (`normalizeDesiredReplicasWithBehaviors`).
    fn normalize_with_behavior(
        &mut self,
        now: SimTime,
        ScalingBehavior { scale_up, scale_down }: &ScalingBehavior,
        current: u32,
        desired: u32,
        defaults: HpaDefaults,
    ) -> u32 {
        let up_window = scale_up.stabilization_window.unwrap_or(SimDuration::ZERO);
        let down_window = scale_down.stabilization_window.unwrap_or(defaults.scale_down_stabilization_window);
        let (lowest, highest) = self.record_and_stabilize_recommendation(now, desired, up_window, down_window);
        let stabilized = current.clamp(lowest, highest);
        let period = defaults.policy_period;
        let all_pods_policy = ScalingPolicy::Percent(100, period);
        if stabilized > current {
            let default_policies = [ScalingPolicy::Pods(DEFAULT_SCALE_UP_PODS, period), all_pods_policy];
            let allowed = self.allowed_replica_change(now, scale_up, &default_policies, current, Direction::Up);
            current + allowed.min(stabilized - current)
        } else {
            let allowed = self.allowed_replica_change(now, scale_down, &[all_pods_policy], current, Direction::Down);
            current - allowed.min(current - stabilized)
        }
    }

    /// Records `desired` as a recommendation. Returns the lowest recommendation within the scale-up window, and the
    /// highest within the scale-down window.
    fn record_and_stabilize_recommendation(
        &mut self,
        now: SimTime,
        desired: u32,
        up_window: SimDuration,
        down_window: SimDuration,
    ) -> (u32, u32) {
        while self.recommendations.front().is_some_and(|(at, _)| *at + up_window.max(down_window) <= now) {
            self.recommendations.pop_front();
        }
        let within = |window: SimDuration| {
            self.recommendations.iter().filter(move |(at, _)| *at + window > now).map(|(_, replicas)| *replicas)
        };
        let range = (within(up_window).fold(desired, u32::min), within(down_window).fold(desired, u32::max));
        // If the recommendation equals the previous one, update that entry's time instead of adding an entry. A
        // workload with a steady load then needs only one entry.
        match self.recommendations.back_mut() {
            Some((at, replicas)) if *replicas == desired => *at = now,
            _ => self.recommendations.push_back((now, desired)),
        }
        range
    }

    /// Returns how many pods the policies allow to be added or removed now (`calculateScaleUpLimitWithScalingRules`,
    /// `calculateScaleDownLimitWithBehaviors`).
    fn allowed_replica_change(
        &self,
        now: SimTime,
        rules: &ScalingRules,
        default_policies: &[ScalingPolicy],
        current: u32,
        direction: Direction,
    ) -> u32 {
        let current = f64::from(current);
        let allowed_by = |policy: &ScalingPolicy| {
            let recent = self.scale_events.iter().filter(|(at, _)| *at + period_of(*policy) > now);
            let period_start_replicas = current - recent.map(|(_, change)| change).sum::<i64>() as f64;
            let change = match (*policy, direction) {
                (ScalingPolicy::Pods(pods, _), Direction::Up) => period_start_replicas + f64::from(pods) - current,
                (ScalingPolicy::Pods(pods, _), Direction::Down) => current - (period_start_replicas - f64::from(pods)),
                (ScalingPolicy::Percent(percent, _), Direction::Up) => {
                    (period_start_replicas * (1.0 + f64::from(percent) / 100.0)).ceil() - current
                }
                (ScalingPolicy::Percent(percent, _), Direction::Down) => {
                    current - (period_start_replicas * (1.0 - f64::from(percent) / 100.0)).trunc()
                }
            };
            change.max(0.0) as u32
        };
        let policies = if rules.policies.is_empty() { default_policies } else { &rules.policies };
        let allowed = policies.iter().map(allowed_by);
        match rules.select_policy {
            SelectPolicy::Max => allowed.max().unwrap_or(0),
            SelectPolicy::Min => allowed.min().unwrap_or(0),
            SelectPolicy::Disabled => 0,
        }
    }
}

fn period_of(policy: ScalingPolicy) -> SimDuration {
    let (ScalingPolicy::Pods(_, period) | ScalingPolicy::Percent(_, period)) = policy;
    period
}
