//! Rolling updates of the API servers: a version upgrade, a tier change, or scaling to another instance size.
//!
//! ```text
//! launch all new servers -> healthy in the load balancer -> Roll: shut down the old ones one by one -> done
//!                        -> not healthy in time: roll back
//! ```
//!
//! When a version reaches end of support, EKS upgrades the control plane to the next minor version at an unannounced
//! time. Nodes keep their version until their node group is updated. Kubelets may be up to three minor versions older
//! than the API servers.

use crate::cause::Cause;
use crate::engine::api_server::fleet::{ApiServerSpec, Fleet, RollingUpdate, RollingUpdateReason, ServerInstanceState};
use crate::engine::ec2::auto_scaling_group::NodeGroup;
use crate::engine::ec2::state::Ec2;
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::{InvolvedObjects, Message, Timeline};
use crate::engine::network::state::Network;
use crate::engine::network::vpc::Vpc;
use crate::engine::settings::{control_plane_scaling_step, parameters_for_api_server};
use crate::engine::world::World;
use crate::ids::{ApiServerId, GroupId};
use crate::model::Model;
use crate::parameters::Parameters;
use crate::plan::Support;
use crate::quantity::{BYTES_PER_GB, Tier, format_elapsed};
use crate::record::{EventKind, SUBNET_IS_FULL, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const FORCED_UPGRADE_DELAY_STREAM: StreamId = StreamId::new("control-plane/forced-upgrade");
const NANOS_PER_DAY: i128 = 86_400_000_000_000;

/// Returns the number of minor versions by which a kubelet may be older than the API servers. This is three for
/// kubelets of version 1.25 or later, and two for older ones.
/// Source: kubernetes.io, version skew policy; awsdocs/amazon-eks-user-guide, clusters/update-cluster.
fn max_kubelet_version_skew(kubelet: u32) -> u32 {
    if kubelet < 25 { 2 } else { 3 }
}

/// The handler that schedules, rejects and records updates of the control plane.
pub(crate) struct ControlPlaneUpdates<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    vpc: &'a Vpc,
    network: &'a Network,
    fleet: &'a mut Fleet,
    timeline: &'a mut Timeline,
}

impl World {
    #[inline]
    pub(crate) fn control_plane_updates(&mut self) -> ControlPlaneUpdates<'_> {
        ControlPlaneUpdates {
            model: &self.model,
            key: self.key,
            vpc: &self.vpc,
            network: &self.network,
            fleet: &mut self.api.fleet,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Starts the upgrade that EKS forces at end of support, unless the cluster has already been upgraded. Retries
    /// later if the update is rejected.
    #[cold]
    pub(crate) fn on_forced_upgrade_due(&mut self, now: SimTime, attempt: u32, calendar: &mut Calendar) {
        let old = self.api.fleet.spec();
        if old.minor != self.model.cluster.version.minor {
            return;
        }
        let spec = ApiServerSpec { minor: old.minor + 1, ..old };
        let text = format!(
            "Kubernetes 1.{} has reached end of support: EKS upgrades the control plane to 1.{}",
            old.minor, spec.minor
        );
        if !self.try_start_control_plane_update(now, RollingUpdateReason::Upgrade, spec, text, calendar) {
            let retry_at = now + forced_upgrade_delay(&self.model.parameters, self.key, attempt + 1);
            calendar.schedule(retry_at, Event::SupportEnded(attempt + 1));
        }
    }

    /// Starts an upgrade of the control plane to the next minor version, unless the version skew forbids it.
    pub(crate) fn start_control_plane_upgrade(&mut self, now: SimTime, calendar: &mut Calendar) {
        let spec = ApiServerSpec { minor: self.api.fleet.spec().minor + 1, ..self.api.fleet.spec() };
        if let Some((group, kubelet)) = find_node_group_blocking_upgrade(&self.model, &self.ec2, spec.minor) {
            let name = &self.model.cluster.node_groups[group].name;
            let subject =
                InvolvedObjects::from(GroupId(group as _)).with_dedup_key(next_update_dedup_key(&self.api.fleet));
            let text = || {
                format!(
                    "upgrade to 1.{} is rejected: node group {name} runs 1.{kubelet} and must be updated first",
                    spec.minor
                )
            };
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneRefused, subject, text);
            return;
        }
        let text = format!("control plane upgrade to 1.{} begins", spec.minor);
        if self.try_start_control_plane_update(now, RollingUpdateReason::Upgrade, spec, text, calendar) {
            for group in 0..self.ec2.node_groups().len() {
                self.ec2.record_missing_ami(
                    &self.model,
                    &mut self.metrics.timeline,
                    now,
                    GroupId(group as _),
                    spec.minor,
                );
            }
        }
    }

    /// Starts a change of the control plane's tier.
    pub(crate) fn start_tier_change(&mut self, now: SimTime, tier: Tier, calendar: &mut Calendar) {
        if self.api.fleet.spec().tier == tier {
            self.control_plane_updates().reject_if_blocked(now, Some("the control plane is already on this tier"));
            return;
        }
        let size = self.etcd.database.largest_file() as f64 / BYTES_PER_GB;
        let limit = self.model.parameters.control_plane.standard_database_gb;
        if tier == Tier::Standard && size > limit {
            let text = || {
                format!(
                    "change to tier {tier} is rejected: the etcd database is {size:.2} GB, above the limit \
                     of {limit:.0} GB"
                )
            };
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneTooLarge, (), text);
            return;
        }
        let step = if tier == Tier::Standard {
            control_plane_scaling_step(&self.model, self.cluster.node_objects())
        } else {
            0
        };
        let spec = ApiServerSpec { tier, step, ..self.api.fleet.spec() };
        let text = format!("control plane tier change from {} to {tier} begins", self.api.fleet.spec().tier);
        self.try_start_control_plane_update(now, RollingUpdateReason::Tier, spec, text, calendar);
    }

    /// Starts a control plane update, unless EKS rejects it. Returns whether the update has started.
    fn try_start_control_plane_update(
        &mut self,
        now: SimTime,
        reason: RollingUpdateReason,
        spec: ApiServerSpec,
        text: String,
        calendar: &mut Calendar,
    ) -> bool {
        if self.control_plane_updates().reject_if_blocked(now, None) {
            return false;
        }
        let cause = self.control_plane_updates().record_start(now, text);
        self.start_server_rolling_update(now, reason, spec, cause, calendar);
        true
    }

    /// Starts a rolling update by launching all new instances.
    pub(crate) fn start_server_rolling_update(
        &mut self,
        now: SimTime,
        reason: RollingUpdateReason,
        spec: ApiServerSpec,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let duration = self.api.fleet.draw_update_duration(&self.model.parameters, self.key, reason);
        let old: Vec<ApiServerId> = self
            .api
            .fleet
            .servers_with_role(ServerInstanceState::Serving)
            .chain(self.api.fleet.servers_with_role(ServerInstanceState::Launching))
            .collect();
        let count = if spec.tier == self.api.fleet.spec().tier {
            self.api.fleet.desired_count()
        } else {
            parameters_for_api_server(&self.model, spec).api_server.count as usize
        };
        let zones = self.api.pick_zones_for_update(&self.zones, &old, count);
        let new: Vec<ApiServerId> =
            zones.into_iter().filter_map(|zone| self.launch_api_server(now, zone, spec, cause, calendar)).collect();
        if new.len() < count {
            let text = || {
                "control plane update is canceled: a run can simulate at most 65,535 API server instances".to_owned()
            };
            self.control_plane_updates().record_rolling_update_event(
                now,
                cause,
                EventKind::ControlPlaneNoInstance,
                text,
            );
            for server in new {
                self.api.fleet.set_role(server, ServerInstanceState::Gone);
            }
            return;
        }
        let update = RollingUpdate {
            reason,
            kind: spec,
            began: now,
            lasts: duration,
            old,
            new,
            removed: 0,
            returning: false,
            cause,
        };
        self.control_plane_updates().store_and_schedule_rolling_update(update, count, calendar);
    }

    /// Takes the next step of the rolling update: it removes an old instance, completes the update, rolls the update
    /// back, or waits. Ignores the events of earlier updates.
    #[cold]
    pub(crate) fn advance_server_rolling_update(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        if generation != self.api.fleet.rolls() {
            return;
        }
        let Some(update) = self.api.fleet.roll() else { return };
        let are_new_servers_healthy = update.new.iter().all(|server| self.api.nlb.is_healthy_everywhere(*server));
        let next = update.old.get(update.removed).copied();
        let all_terminated =
            update.old.iter().all(|server| self.api.fleet.at(*server).role == ServerInstanceState::Gone);
        let grace = self.model.parameters.control_plane.roll_patience;
        let is_overdue = now >= update.began + update.lasts + grace;
        let poll = now + self.model.parameters.control_plane.roll_poll;
        match next {
            Some(old) if are_new_servers_healthy => {
                self.remove_old_server(now, old, update.cause, generation, calendar)
            }
            Some(_) if is_overdue => self.roll_back_servers(now, calendar),
            None if all_terminated => self.complete_server_rolling_update(now, calendar),
            _ => calendar.schedule(poll, Event::RollingReplacement(generation)),
        }
    }

    fn remove_old_server(
        &mut self,
        now: SimTime,
        old: ApiServerId,
        cause: Cause,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        self.api.fleet.set_role(old, ServerInstanceState::Leaving);
        if self.api.servers[old.index()].listens() {
            self.begin_server_shutdown(now, old, cause, calendar);
        } else {
            self.nlb_handler().deregister_target(now, old, calendar);
            self.terminate_server_instance(now, old, cause, calendar);
        }
        let update = self.api.fleet.roll_mut().expect("an update is in progress");
        update.removed += 1;
        let planned = update.next_removal();
        let next = planned.max(now + self.model.parameters.control_plane.restart_gap);
        calendar.schedule(next, Event::RollingReplacement(generation));
    }

    fn complete_server_rolling_update(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(update) = self.api.fleet.end_roll() else { return };
        let elapsed = now.saturating_since(update.began);
        if update.reason != RollingUpdateReason::Access {
            self.metrics.cluster_mut().on_control_plane_updated(elapsed);
        }
        self.bill.update_control_plane_price(&self.model, &self.api, now);
        if !self.etcd.uses_journal_backend() {
            let parameters = parameters_for_api_server(&self.model, self.api.fleet.spec());
            self.etcd.database.set_quota((parameters.etcd.quota_gb * BYTES_PER_GB) as u64);
        }
        let summary = match update.reason {
            RollingUpdateReason::Upgrade => format!("control plane upgrade to 1.{} completes", update.kind.minor),
            RollingUpdateReason::Tier => format!("control plane change to tier {} completes", update.kind.tier),
            RollingUpdateReason::Scaling => "control plane scaling completes".to_owned(),
            RollingUpdateReason::Access => "API server replacement for the endpoint access update completes".to_owned(),
        };
        let cause = self.control_plane_updates().record_rolling_update_event(
            now,
            update.cause,
            EventKind::ControlPlaneUpdated,
            move || format!("{summary} after {}", format_elapsed(elapsed)),
        );
        if update.reason == RollingUpdateReason::Upgrade {
            self.karpenter.schedule_ami_discovery(&self.model, self.key, &self.api, now, cause, calendar);
        }
        let skew = self.api.fleet.kubelet_version_skew(&self.ec2);
        if update.reason == RollingUpdateReason::Upgrade && skew > 0 {
            let message = || {
                format!("nodes stay on Kubernetes 1.{} until their node groups are updated", update.kind.minor - skew)
            };
            self.metrics.timeline.record(
                now,
                Weight::Turn,
                cause,
                EventKind::NodesOlder,
                u64::from(self.api.fleet.rolls()),
                message,
            );
        }
    }

    /// Rolls back an update whose new instances did not become healthy.
    fn roll_back_servers(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.api.fleet.roll_mut().expect("an update is in progress").returning = true;
        let Some(update) = self.api.fleet.end_roll() else { return };
        let cause = self.control_plane_updates().record_rolling_update_event(
            now,
            update.cause,
            EventKind::ControlPlaneReturns,
            || "EKS rolls back the control plane update: the new API servers did not become healthy".to_owned(),
        );
        let (serving, failed): (Vec<ApiServerId>, Vec<ApiServerId>) =
            update.new.iter().partition(|server| self.api.fleet.at(**server).role == ServerInstanceState::Serving);
        for server in failed {
            self.terminate_server_instance(now, server, cause, calendar);
        }
        let zones = self.api.pick_zones_for_update(&self.zones, &update.old[..update.removed], update.removed);
        let spec = self.api.fleet.spec();
        let new =
            zones.into_iter().filter_map(|zone| self.launch_api_server(now, zone, spec, cause, calendar)).collect();
        let rollback =
            RollingUpdate { kind: spec, began: now, old: serving, new, removed: 0, returning: false, cause, ..update };
        let desired = self.api.fleet.desired_count();
        self.control_plane_updates().store_and_schedule_rolling_update(rollback, desired, calendar);
    }
}

impl ControlPlaneUpdates<'_> {
    /// Schedules the upgrade that EKS forces when the cluster's Kubernetes version reaches end of support. Nothing is
    /// scheduled if that upgrade is due before the start of the run or after its end.
    pub(crate) fn schedule_forced_upgrade(&self, calendar: &mut Calendar) {
        let (version, parameters) = (self.model.cluster.version, &self.model.parameters);
        let from = Support::forced_from(version, parameters.control_plane.extended_support);
        let Some(days) = from.map(|from| from.days_since(parameters.cost.date)) else { return };
        let at = i128::from(days) * NANOS_PER_DAY
            + i128::from(forced_upgrade_delay(&self.model.parameters, self.key, 0).as_nanos());
        if let Some(at) = u64::try_from(at).ok().map(SimTime::from_nanos).filter(|at| *at < self.model.end()) {
            calendar.schedule(at, Event::SupportEnded(0));
        }
    }

    /// Returns whether EKS rejects a control plane update, and records any rejection in the timeline. These are the
    /// reasons for a rejection:
    ///
    /// - Another update is in progress.
    /// - The update would change nothing. The caller signals this case by passing a message in `no_change`.
    /// - The cluster subnets have too few free IP addresses for the network interfaces of the new API servers.
    pub(crate) fn reject_if_blocked(&mut self, now: SimTime, no_change: Option<&str>) -> bool {
        let rejection = |reason: &str| Message::from(format!("control plane update is rejected: {reason}"));
        let (kind, message) = if self.vpc.update().is_some() {
            (EventKind::ControlPlaneRefused, rejection("an endpoint access update is in progress"))
        } else if self.fleet.roll().is_some() {
            (EventKind::ControlPlaneRefused, rejection("another update is still replacing the API servers"))
        } else if let Some(reason) = no_change {
            (EventKind::ControlPlaneUnchanged, rejection(reason))
        } else if let Some(shortage) = self.network.address_shortage_for_update(self.model, self.vpc) {
            (EventKind::ControlPlaneRefused, rejection(&shortage).with_reason(SUBNET_IS_FULL))
        } else {
            return false;
        };
        self.timeline.record(now, Weight::Turn, None, kind, next_update_dedup_key(self.fleet), || message);
        true
    }

    pub(crate) fn record_start(&mut self, now: SimTime, text: String) -> Cause {
        let subject = next_update_dedup_key(self.fleet);
        self.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneUpdate, subject, || text)
    }

    /// Registers a rolling update that ends with `desired` instances, and schedules the shutdown of the first old
    /// instance.
    fn store_and_schedule_rolling_update(&mut self, update: RollingUpdate, desired: usize, calendar: &mut Calendar) {
        let next = update.next_removal();
        let generation = self.fleet.begin_roll(update, desired);
        calendar.schedule(next, Event::RollingReplacement(generation));
    }

    fn record_rolling_update_event(
        &mut self,
        now: SimTime,
        cause: Cause,
        kind: EventKind,
        text: impl FnOnce() -> String,
    ) -> Cause {
        let subject = u64::from(self.fleet.rolls());
        self.timeline.record(now, Weight::Turn, cause, kind, subject, text).or(cause)
    }
}

/// Returns the number of the next update, which keeps its timeline events apart from those of earlier updates.
fn next_update_dedup_key(fleet: &Fleet) -> u64 {
    u64::from(fleet.rolls()) + 1
}

/// Draws the delay before EKS attempts the upgrade that it forces at end of support.
fn forced_upgrade_delay(parameters: &Parameters, key: RunKey, attempt: u32) -> SimDuration {
    let distribution = &parameters.control_plane.forced_upgrade_delay;
    distribution.duration(&mut key.draw(FORCED_UPGRADE_DELAY_STREAM, u64::from(attempt), 0))
}

/// Finds a managed node group whose kubelets would be too old for API servers of the minor version `minor`. Returns the
/// group's index and the minor version of its kubelets.
fn find_node_group_blocking_upgrade(model: &Model, ec2: &Ec2, minor: u32) -> Option<(usize, u32)> {
    let mut groups = ec2.node_groups().iter().zip(&model.cluster.node_groups);
    let is_too_old = |group: &NodeGroup| {
        group.instance_count() > 0 && group.kubelet + max_kubelet_version_skew(group.kubelet) < minor
    };
    let at = groups.position(|(group, planned)| planned.managed && is_too_old(group))?;
    Some((at, ec2.node_groups()[at].kubelet))
}
