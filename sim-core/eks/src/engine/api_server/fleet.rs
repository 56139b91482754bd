//! The instances that run API servers, their lifecycle, and the rolling update in progress.
//!
//! Modelled: launches, graceful termination, replacement of failed instances, and rolling updates. A rolling update
//! launches all new instances and then removes the old ones one by one. If the new instances do not become healthy, the
//! update is rolled back.

use crate::cause::Cause;
use crate::engine::ec2::state::Ec2;
use crate::ids::ApiServerId;
use crate::parameters::Parameters;
use crate::quantity::Tier;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use std::collections::VecDeque;

const UPDATE_DURATION_STREAM: StreamId = StreamId::new("control-plane/roll-time");

/// The lifecycle state of an API server instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerInstanceState {
    /// The instance has been launched, but is not serving yet.
    Launching,
    /// The instance serves as part of the control plane.
    Serving,
    /// The instance is shutting down before its termination.
    Leaving,
    /// Terminated, or no longer used by the control plane.
    Gone,
}

/// The size of an API server instance, and the Kubernetes version that it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ApiServerSpec {
    /// The minor version of Kubernetes.
    pub minor: u32,
    /// The tier of the control plane.
    pub tier: Tier,
    /// The size step of a standard control plane: 0 for the smallest instances, up to [`ApiServerSpec::STEPS`] for the
    /// largest.
    pub step: u8,
}

impl ApiServerSpec {
    /// The maximum number of scale-up steps of a standard control plane.
    pub const STEPS: u8 = 2;
}

/// An EC2 instance that runs an API server.
#[derive(Clone, Copy, Debug)]
pub struct Instance {
    /// The lifecycle state of the instance.
    pub role: ServerInstanceState,
    /// The size of the instance and its Kubernetes version.
    pub kind: ApiServerSpec,
}

/// The reason for a rolling update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RollingUpdateReason {
    /// A new version of Kubernetes.
    Upgrade,
    /// A change of tier.
    Tier,
    /// Automatic scaling of a standard control plane.
    Scaling,
    /// A change of the endpoint access mode.
    Access,
}

/// A rolling update of the API servers in progress.
#[derive(Clone, Debug)]
pub struct RollingUpdate {
    /// The reason for the update.
    pub reason: RollingUpdateReason,
    /// The size and version of the new instances.
    pub kind: ApiServerSpec,
    /// The time at which the update started.
    pub began: SimTime,
    /// The planned duration of the update.
    pub lasts: SimDuration,
    /// The instances to remove, in order.
    pub old: Vec<ApiServerId>,
    /// The new instances that replace those in `old`.
    pub new: Vec<ApiServerId>,
    /// The number of old instances whose shutdown has begun.
    pub removed: usize,
    /// Whether the update is being rolled back.
    pub returning: bool,
    /// The timeline event that caused the update.
    pub cause: Cause,
}

impl RollingUpdate {
    /// Returns when the next old instance is due to shut down. Shutdowns are spread evenly over the planned duration.
    pub fn next_removal(&self) -> SimTime {
        let intervals = self.old.len() as u64 + 1;
        self.began + self.lasts * (self.removed as u64 + 1) / intervals
    }
}

/// All API server instances of a run, including terminated ones.
#[derive(Clone, Debug)]
pub struct Fleet {
    instances: Vec<Instance>,
    update: Option<RollingUpdate>,
    /// The servers that have yet to complete the current rolling restart, in restart order.
    restart_queue: VecDeque<ApiServerId>,
    /// The number of rolling updates so far. Events carry this number, so that the events of an earlier update can be
    /// ignored. The number is also part of the key for an update's random draws.
    update_count: u32,
    /// The size and version of the control plane after the last completed update.
    spec: ApiServerSpec,
    /// The desired number of API servers.
    desired_count: usize,
}

impl Fleet {
    /// Creates `count` serving instances of the same size and version.
    pub fn new(count: usize, spec: ApiServerSpec) -> Self {
        let instances = vec![Instance { role: ServerInstanceState::Serving, kind: spec }; count];
        Fleet { instances, update: None, restart_queue: VecDeque::new(), update_count: 0, spec, desired_count: count }
    }

    /// Returns the instance of an API server.
    pub fn at(&self, server: ApiServerId) -> Instance {
        self.instances[server.index()]
    }

    /// Sets the lifecycle state of an instance.
    pub fn set_role(&mut self, server: ApiServerId, state: ServerInstanceState) {
        self.instances[server.index()].role = state;
    }

    /// Returns the instances in a lifecycle state, in launch order.
    pub fn servers_with_role(&self, state: ServerInstanceState) -> impl Iterator<Item = ApiServerId> {
        (0..).zip(&self.instances).filter(move |(_, instance)| instance.role == state).map(|(id, _)| ApiServerId(id))
    }

    /// Adds a launching instance. Returns `None` if all `u16` server IDs have been used.
    pub fn launch(&mut self, spec: ApiServerSpec) -> Option<ApiServerId> {
        let id = u16::try_from(self.instances.len()).ok().filter(|id| *id < u16::MAX)?;
        self.instances.push(Instance { role: ServerInstanceState::Launching, kind: spec });
        Some(ApiServerId(id))
    }

    /// Starts a rolling restart of all serving instances. Returns false if one is already in progress.
    pub fn begin_restarts(&mut self) -> bool {
        let can_start = self.restart_queue.is_empty();
        if can_start {
            self.restart_queue = self.servers_with_role(ServerInstanceState::Serving).collect();
        }
        can_start
    }

    /// Returns the server that is currently restarting.
    pub fn restarting(&self) -> Option<ApiServerId> {
        self.restart_queue.front().copied()
    }

    /// Advances the rolling restart, and returns the next server to restart.
    pub fn next_restart(&mut self) -> Option<ApiServerId> {
        self.restart_queue.pop_front();
        self.restarting()
    }

    /// Returns the size and version of the control plane.
    pub fn spec(&self) -> ApiServerSpec {
        self.spec
    }

    /// Returns the desired number of API servers.
    pub fn desired_count(&self) -> usize {
        self.desired_count
    }

    /// Returns the rolling update in progress.
    pub fn roll(&self) -> Option<&RollingUpdate> {
        self.update.as_ref()
    }

    /// Returns the rolling update in progress, mutably.
    pub fn roll_mut(&mut self) -> Option<&mut RollingUpdate> {
        self.update.as_mut()
    }

    /// Returns the number of rolling updates that have started. This number is also the generation that the events of
    /// the latest update carry.
    pub fn rolls(&self) -> u32 {
        self.update_count
    }

    /// Starts a rolling update that ends with `desired` API servers. Returns the update's generation, which is its
    /// sequence number.
    ///
    /// # Panics
    /// Panics if an update is already in progress. EKS rejects concurrent updates.
    pub fn begin_roll(&mut self, update: RollingUpdate, desired: usize) -> u32 {
        assert!(self.update.is_none(), "one update at a time");
        self.desired_count = desired;
        self.update = Some(update);
        self.update_count += 1;
        self.update_count
    }

    /// Ends the rolling update and returns it. Unless the update was rolled back, the control plane takes on the size
    /// and version of the new instances.
    pub fn end_roll(&mut self) -> Option<RollingUpdate> {
        let update = self.update.take()?;
        if update.returning {
            self.desired_count = update.old.len();
        } else {
            self.spec = update.kind;
        }
        Some(update)
    }

    /// Marks the instance `old` as gone. If a rolling update is in progress, `new` takes the place of `old` in the
    /// update's lists of instances.
    pub fn replace(&mut self, old: ApiServerId, new: ApiServerId) {
        self.set_role(old, ServerInstanceState::Gone);
        for list in self.update.iter_mut().flat_map(|update| [&mut update.new, &mut update.old]) {
            for server in list.iter_mut().filter(|server| **server == old) {
                *server = new;
            }
        }
    }

    /// Draws the planned duration of the next rolling update.
    pub(crate) fn draw_update_duration(
        &self,
        parameters: &Parameters,
        key: RunKey,
        reason: RollingUpdateReason,
    ) -> SimDuration {
        let control_plane = &parameters.control_plane;
        let distribution = match reason {
            RollingUpdateReason::Upgrade => &control_plane.upgrade_time,
            RollingUpdateReason::Tier => &control_plane.tier_time,
            RollingUpdateReason::Scaling => &parameters.scaling.delay,
            RollingUpdateReason::Access => &parameters.endpoint.update_time,
        };
        distribution.duration(&mut key.draw(UPDATE_DURATION_STREAM, u64::from(self.rolls()), 0))
    }

    /// Returns the number of minor versions by which the oldest kubelet lags the API servers.
    pub(crate) fn kubelet_version_skew(&self, ec2: &Ec2) -> u32 {
        let groups = ec2.node_groups().iter().filter(|group| group.instance_count() > 0);
        groups.map(|group| self.spec().minor - group.kubelet).max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INITIAL_SPEC: ApiServerSpec = ApiServerSpec { minor: 33, tier: Tier::Standard, step: 0 };

    fn launch_instances_for_upgrade(fleet: &mut Fleet) -> RollingUpdate {
        let spec = ApiServerSpec { minor: 34, ..INITIAL_SPEC };
        let old: Vec<ApiServerId> = fleet.servers_with_role(ServerInstanceState::Serving).collect();
        let new = old.iter().map(|_| fleet.launch(spec).expect("server IDs are available")).collect();
        let (started_at, duration) = (SimTime::ZERO, SimDuration::from_mins(12));
        RollingUpdate {
            reason: RollingUpdateReason::Upgrade,
            kind: spec,
            began: started_at,
            lasts: duration,
            old,
            new,
            removed: 0,
            returning: false,
            cause: None,
        }
    }

    #[test]
    fn old_instances_are_removed_at_even_intervals() {
        let mut fleet = Fleet::new(2, INITIAL_SPEC);
        let mut update = launch_instances_for_upgrade(&mut fleet);
        assert_eq!(update.next_removal(), SimTime::ZERO + SimDuration::from_mins(4));
        update.removed = 1;
        assert_eq!(update.next_removal(), SimTime::ZERO + SimDuration::from_mins(8));
    }

    #[test]
    fn rollback_keeps_the_old_version_and_count() {
        let mut fleet = Fleet::new(2, INITIAL_SPEC);
        let first = launch_instances_for_upgrade(&mut fleet);
        fleet.begin_roll(first.clone(), 2);
        assert_eq!(fleet.end_roll().map(|update| update.kind.minor), Some(34));
        assert_eq!(fleet.spec().minor, 34);
        fleet.begin_roll(
            RollingUpdate { kind: ApiServerSpec { minor: 35, ..INITIAL_SPEC }, returning: true, ..first },
            3,
        );
        fleet.end_roll();
        assert_eq!((fleet.spec().minor, fleet.desired_count()), (34, 2));
    }

    #[test]
    fn replacement_instance_joins_the_update_in_progress() {
        let mut fleet = Fleet::new(2, INITIAL_SPEC);
        let update = launch_instances_for_upgrade(&mut fleet);
        fleet.begin_roll(update, 2);
        let replacement = fleet.launch(INITIAL_SPEC).expect("server IDs are available");
        fleet.replace(ApiServerId(1), replacement);
        assert_eq!(fleet.roll().map(|update| update.old.clone()), Some(vec![ApiServerId(0), replacement]));
        assert_eq!(fleet.at(ApiServerId(1)).role, ServerInstanceState::Gone);
    }
}
