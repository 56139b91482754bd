//! What the Cluster Autoscaler knows of a node group: which of its nodes are on their way, which instances EC2 refuses, and
//! for how long the group is left alone after a failure.
//!
//! Refused launches reach it by the group's scaling activities, which it reads when it refreshes its list of groups. Its
//! versions before 1.36 go on counting refused instances as nodes on their way where it cannot lower the group's size.
//!
//! Source: `kubernetes/autoscaler cluster-autoscaler/clusterstate/clusterstate.go`, `cloudprovider/aws/auto_scaling_groups.go`
//! and `utils/backoff/exponential_backoff.go`.

use crate::parameters::ClusterAutoscalerParameters;
use sim_kernel::{SimDuration, SimTime};

/// The nodes of a group as a scan sees them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Readiness {
    /// Nodes that take pods.
    pub ready: u32,
    /// Nodes that are not Ready any more, or have taken too long to become so.
    pub unready: u32,
    /// Nodes that have joined and are not Ready yet.
    pub not_started: u32,
    /// Instances whose node has not joined yet.
    pub unregistered: u32,
    /// Instances whose node has not joined in the time that it may take.
    pub long_unregistered: u32,
}

impl Readiness {
    /// What a group of this desired size still lacks, whether it is on its way or not.
    fn missing(&self, wanted: u32) -> u32 {
        wanted.saturating_sub(self.ready + self.unready + self.long_unregistered)
    }

    /// Nodes that have joined.
    pub fn nodes(&self) -> u32 {
        self.ready + self.unready + self.not_started
    }
}

/// The nodes that a scan takes for being on their way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Upcoming {
    /// Those that are, as far as anybody knows.
    pub nodes: u32,
    /// Those that EC2 refuses, or that nobody has asked for.
    pub phantoms: u32,
}

/// What it remembers of a group.
#[derive(Clone, Copy, Debug, Default)]
pub struct GroupGrowth {
    /// The growth that it waits for: since when, and by how many nodes.
    request: Option<(SimTime, u32)>,
    /// When it last set the group's size.
    resized: Option<SimTime>,
    /// Instances that EC2 refused, as of the last refresh.
    refused: u32,
    backs_off_until: Option<SimTime>,
    backoff: SimDuration,
    failed: Option<SimTime>,
}

impl GroupGrowth {
    /// The group is told to grow by so many nodes.
    pub fn grows(&mut self, now: SimTime, nodes: u32) {
        let waits_for = self.request.map_or(0, |(_, nodes)| nodes);
        (self.request, self.resized) = (Some((now, waits_for + nodes)), Some(now));
    }

    /// The group's scaling activities are read: it lacks so many instances, and its last launch that failed was then.
    /// Whether its growth fails by it, so that it backs off.
    pub fn is_refreshed(
        &mut self,
        now: SimTime,
        lacks: u32,
        failed_launch: Option<SimTime>,
        parameters: &ClusterAutoscalerParameters,
    ) -> bool {
        let is_refused = failed_launch.is_some() && failed_launch >= self.resized;
        let refused = if is_refused { lacks } else { 0 };
        let new = refused.saturating_sub(std::mem::replace(&mut self.refused, refused));
        let Some((since, nodes)) = self.request.filter(|_| new > 0) else { return false };
        self.request = (nodes > new).then(|| (since, nodes - new));
        self.fails(now, parameters);
        true
    }

    /// Instances that EC2 refused, as of the last refresh.
    pub fn refused(&self) -> u32 {
        self.refused
    }

    /// The group's size is lowered to the instances that it has.
    pub fn is_lowered(&mut self, now: SimTime) {
        (self.refused, self.resized) = (0, Some(now));
    }

    /// A scan sees the group. Whether nodes that were ordered have not come in time, so that it backs off.
    pub fn awaits(
        &mut self,
        now: SimTime,
        seen: &Readiness,
        wanted: u32,
        parameters: &ClusterAutoscalerParameters,
    ) -> bool {
        if wanted <= seen.ready + seen.unready {
            self.request = None;
        }
        let is_late = self.request.is_some_and(|(since, _)| now >= since + parameters.max_node_provision_time);
        if is_late {
            self.request = None;
            self.fails(now, parameters);
        }
        is_late
    }

    /// Instances whose node has not joined are terminated: that much of its growth has failed, and the group backs off.
    pub fn loses_unregistered(&mut self, now: SimTime, parameters: &ClusterAutoscalerParameters) {
        self.request = self.request.filter(|(_, nodes)| *nodes > 1).map(|(since, nodes)| (since, nodes - 1));
        self.fails(now, parameters);
    }

    /// The nodes that a scan counts on. Instances that exist always count; others only while it waits for them, if it
    /// tells the two apart.
    pub fn upcoming(&self, now: SimTime, seen: &Readiness, wanted: u32, skips_refused: bool) -> Upcoming {
        let missing = seen.missing(wanted);
        let exist = missing.min(seen.not_started + seen.unregistered);
        match self.request.is_some() && !self.backs_off(now) {
            true => Upcoming { nodes: missing, phantoms: 0 },
            false => Upcoming { nodes: exist, phantoms: if skips_refused { 0 } else { missing - exist } },
        }
    }

    /// Whether the group may grow: it does not back off, and not too many of its nodes are missing.
    pub fn may_grow(
        &self,
        now: SimTime,
        seen: &Readiness,
        wanted: u32,
        parameters: &ClusterAutoscalerParameters,
    ) -> bool {
        let ordered = self.request.map_or(0, |(_, nodes)| nodes);
        let expected = wanted.saturating_sub(seen.long_unregistered + ordered);
        let is_healthy = match *seen == Readiness::default() {
            true => expected == 0,
            false => is_healthy(parameters, seen.nodes(), expected.saturating_sub(seen.ready)),
        };
        is_healthy && !self.backs_off(now)
    }

    pub(crate) fn backs_off(&self, now: SimTime) -> bool {
        self.backs_off_until.is_some_and(|until| now < until)
    }

    /// A growth has failed. A first failure in a while pauses the group for the first back-off, each further one twice as
    /// long; one more during a pause only begins it anew.
    fn fails(&mut self, now: SimTime, parameters: &ClusterAutoscalerParameters) {
        let is_first = self.failed.is_none_or(|failed| now > failed + parameters.backoff_reset);
        self.backoff = match (is_first, self.backs_off(now)) {
            (true, _) => parameters.initial_backoff,
            (false, true) => self.backoff,
            (false, false) => (self.backoff * 2).min(parameters.max_backoff),
        };
        (self.failed, self.backs_off_until) = (Some(now), Some(now + self.backoff));
    }
}

/// Whether so many nodes that are missing or not Ready, beside those that are known, still let it act.
pub fn is_healthy(parameters: &ClusterAutoscalerParameters, nodes: u32, unready: u32) -> bool {
    let most = parameters.max_total_unready_share * f64::from(nodes);
    u64::from(unready) <= parameters.ok_total_unready_count || f64::from(unready) <= most
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn ready(ready: u32) -> Readiness {
        Readiness { ready, ..Readiness::default() }
    }

    #[test]
    fn refused_launches_of_a_growth_pause_the_group_for_five_minutes_and_twice_as_long_each_time_up_to_thirty() {
        let parameters = Parameters::default().cluster_autoscaler;
        let (mut group, seen, mut now) = (GroupGrowth::default(), ready(3), 0);
        for pause in [300, 600, 1200, 1800, 1800] {
            group.grows(at(now), 5);
            assert!(!group.is_refreshed(at(now + 20), 5, None, &parameters), "no launch has failed yet");
            assert!(group.is_refreshed(at(now + 40), 5, Some(at(now + 1)), &parameters));
            group.is_lowered(at(now + 40));
            now += 40 + pause;
            assert!(!group.may_grow(at(now - 1), &seen, 3, &parameters));
            assert!(group.may_grow(at(now), &seen, 3, &parameters));
        }
        now += 3 * 3600 + 1;
        group.grows(at(now), 5);
        assert!(group.is_refreshed(at(now), 5, Some(at(now)), &parameters));
        assert!(group.may_grow(at(now + 300), &seen, 3, &parameters), "after three hours it begins anew");
    }

    #[test]
    fn a_launch_that_failed_before_the_group_was_told_to_grow_says_nothing() {
        let parameters = Parameters::default().cluster_autoscaler;
        let mut group = GroupGrowth::default();
        group.grows(at(100), 2);
        assert!(!group.is_refreshed(at(120), 2, Some(at(99)), &parameters));
        assert_eq!(group.refused(), 0);
    }

    #[test]
    fn nodes_that_do_not_come_in_a_quarter_of_an_hour_are_given_up() {
        let parameters = Parameters::default().cluster_autoscaler;
        let booting = Readiness { unregistered: 1, ..ready(3) };
        let mut group = GroupGrowth::default();
        group.grows(at(0), 1);
        assert!(!group.awaits(at(899), &booting, 4, &parameters));
        assert!(group.awaits(at(900), &booting, 4, &parameters));
        assert!(!group.may_grow(at(1199), &ready(3), 3, &parameters));
        group.grows(at(1200), 1);
        assert!(!group.awaits(at(1260), &ready(4), 4, &parameters), "it has come");
        assert!(!group.awaits(at(3000), &ready(4), 5, &parameters), "and is waited for no more");
    }

    #[test]
    fn refused_instances_below_the_smallest_size_count_as_on_their_way_before_1_36() {
        let parameters = Parameters::default().cluster_autoscaler;
        let (mut group, seen) = (GroupGrowth::default(), ready(1));
        group.is_refreshed(at(60), 3, Some(at(30)), &parameters);
        assert_eq!(group.upcoming(at(60), &seen, 4, false), Upcoming { nodes: 0, phantoms: 3 });
        assert_eq!(group.upcoming(at(60), &seen, 4, true), Upcoming::default());
        let booting = Readiness { unregistered: 2, ..seen };
        assert_eq!(group.upcoming(at(60), &booting, 4, true).nodes, 2, "instances that exist always count");
    }

    #[test]
    fn a_group_that_misses_more_than_three_nodes_and_45_percent_does_not_grow() {
        let parameters = Parameters::default().cluster_autoscaler;
        let group = GroupGrowth::default();
        let may_grow = |seen: &Readiness, wanted| group.may_grow(at(0), seen, wanted, &parameters);
        assert!(may_grow(&ready(6), 9) && !may_grow(&ready(6), 10));
        assert!(may_grow(&ready(0), 0) && !may_grow(&ready(0), 1), "nothing is known of its nodes");
    }
}
