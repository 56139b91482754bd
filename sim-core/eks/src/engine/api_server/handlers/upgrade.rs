//! A rolling replacement of the API servers: a new version, another tier, larger or smaller instances.
//!
//! ```text
//! all new ones are launched -> healthy for the load balancer -> Roll: an old one is told to stop, and so on -> over
//!                           -> not healthy for too long: the old kind returns
//! ```
//!
//! A version that is out of support is upgraded by EKS itself, to the next one, at a time that nobody is told. Nodes stay
//! on their version until somebody updates their group; kubelets may be three minor versions older than the API servers.

use crate::cause::Cause;
use crate::control_plane_placement::CONTROL_PLANE_ZONES;
use crate::engine::api_server::fleet::{Kind, Reason, Role, Roll};
use crate::engine::ec2::auto_scaling_group::NodeGroup;
use crate::engine::event::{Calendar, Event};
use crate::engine::settings::step_for;
use crate::engine::world::World;
use crate::ids::ApiServerId;
use crate::plan::{Support, ZoneId};
use crate::quantity::Tier;
use crate::quantity::{GIGABYTE, show_elapsed};
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const TIME: Purpose = Purpose::new("control-plane/roll-time");
const FORCED: Purpose = Purpose::new("control-plane/forced-upgrade");

/// Minor versions by which a kubelet may be older than the API servers; two for kubelets before 1.25.
/// Source: kubernetes.io, version skew policy; awsdocs/amazon-eks-user-guide, clusters/update-cluster.
fn allowed_skew(kubelet: u32) -> u32 {
    if kubelet < 25 { 2 } else { 3 }
}

impl World {
    /// The support of the plan's version may end in this run. A control plane that should have been upgraded before it
    /// is left as the user has it.
    pub(crate) fn support_runs_out(&mut self, calendar: &mut Calendar) {
        let (version, parameters) = (self.model.cluster.version, &self.model.parameters);
        let from = Support::forced_from(version, parameters.control_plane.extended_support);
        let Some(days) = from.map(|from| from.days_since(parameters.cost.date)) else { return };
        let at = i128::from(days) * 86_400_000_000_000 + i128::from(self.forced_upgrade_delay(0).as_nanos());
        if let Some(at) = u64::try_from(at).ok().map(SimTime::from_nanos).filter(|at| *at < self.model.end()) {
            calendar.schedule(at, Event::SupportEnded(0));
        }
    }

    fn forced_upgrade_delay(&self, tries: u32) -> SimDuration {
        let law = &self.model.parameters.control_plane.forced_upgrade_delay;
        law.duration(&mut self.key.draw(FORCED, u64::from(tries), 0))
    }

    /// EKS upgrades the control plane by force, unless somebody has upgraded it in time. If it cannot, it comes back.
    #[cold]
    pub(crate) fn forced_upgrade(&mut self, now: SimTime, tries: u32, calendar: &mut Calendar) {
        let old = self.api.fleet.kind();
        if old.minor != self.model.cluster.version.minor {
            return;
        }
        let kind = Kind { minor: old.minor + 1, ..old };
        let text = format!(
            "Kubernetes 1.{} has reached end of support: EKS upgrades the control plane to 1.{}",
            old.minor, kind.minor
        );
        if !self.update_begins(now, Reason::Upgrade, kind, text, calendar) {
            let again = now + self.forced_upgrade_delay(tries + 1);
            calendar.schedule(again, Event::SupportEnded(tries + 1));
        }
    }

    /// Somebody upgrades the control plane to the next minor version.
    pub(crate) fn upgrade_begins(&mut self, now: SimTime, calendar: &mut Calendar) {
        let kind = Kind { minor: self.api.fleet.kind().minor + 1, ..self.api.fleet.kind() };
        if let Some((group, kubelet)) = self.too_old_for(kind.minor) {
            let (subject, name) = (u64::from(self.api.fleet.rolls()) + 1, &self.model.cluster.node_groups[group].name);
            let text = || {
                format!(
                    "upgrade to 1.{} is rejected: node group {name} runs 1.{kubelet} and must be updated first",
                    kind.minor
                )
            };
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneRefused, subject, text);
            return;
        }
        let text = format!("control plane upgrade to 1.{} begins", kind.minor);
        self.update_begins(now, Reason::Upgrade, kind, text, calendar);
    }

    /// Somebody moves the control plane to another tier.
    pub(crate) fn tier_change_begins(&mut self, now: SimTime, tier: Tier, calendar: &mut Calendar) {
        if self.api.fleet.kind().tier == tier {
            self.update_is_refused(now, Some("the control plane is already on this tier"));
            return;
        }
        let (size, most) = (
            self.etcd.database.largest_file() as f64 / GIGABYTE,
            self.model.parameters.control_plane.standard_database_gb,
        );
        if tier == Tier::Standard && size > most {
            let text = || {
                format!(
                    "change to tier {tier} is rejected: the etcd database is {size:.2} GB, above the limit \
                     of {most:.0} GB"
                )
            };
            self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneTooLarge, (), text);
            return;
        }
        let step = if tier == Tier::Standard { step_for(&self.model, self.cluster.node_objects()) } else { 0 };
        let kind = Kind { tier, step, ..self.api.fleet.kind() };
        let text = format!("control plane tier change from {} to {tier} begins", self.api.fleet.kind().tier);
        self.update_begins(now, Reason::Tier, kind, text, calendar);
    }

    /// The managed node group, and its version, whose kubelets would be too old for API servers of a version.
    fn too_old_for(&self, minor: u32) -> Option<(usize, u32)> {
        let groups = self.cluster.groups.iter().zip(&self.model.cluster.node_groups);
        let is_too_old = |group: &NodeGroup| group.has() > 0 && group.kubelet + allowed_skew(group.kubelet) < minor;
        let at = { groups }.position(|(group, planned)| planned.managed && is_too_old(group))?;
        Some((at, self.cluster.groups[at].kubelet))
    }

    /// Minor versions by which the oldest kubelet is older than the API servers.
    pub(crate) fn versions_behind(&self) -> u32 {
        let groups = self.cluster.groups.iter().filter(|group| group.has() > 0);
        groups.map(|group| self.api.fleet.kind().minor - group.kubelet).max().unwrap_or(0)
    }

    /// An update begins, unless one is under way: EKS refuses parallel ones. Whether it does.
    fn update_begins(
        &mut self,
        now: SimTime,
        reason: Reason,
        kind: Kind,
        text: String,
        calendar: &mut Calendar,
    ) -> bool {
        if self.update_is_refused(now, None) {
            return false;
        }
        let cause = self.note_update(now, text);
        self.roll_begins(now, reason, kind, cause, calendar);
        true
    }

    /// Whether EKS refuses an update: nothing would change, another one is under way, or the subnets of the control plane lack addresses for the
    /// interfaces of new API servers.
    pub(crate) fn update_is_refused(&mut self, now: SimTime, no_change: Option<&str>) -> bool {
        let (free, needed) = (self.free_control_plane_addresses(), self.model.parameters.endpoint.addresses_for_update);
        let is_rolling = self.api.fleet.roll().is_some();
        let why = match (is_rolling || self.vpc.update().is_some(), no_change) {
            (true, _) if self.vpc.update().is_none() => "another update is still replacing the API servers".to_owned(),
            (true, _) => "an endpoint access update is in progress".to_owned(),
            (false, Some(same)) => same.to_owned(),
            (false, None) if free < needed => {
                format!("the cluster subnets have {free} free IP addresses, but {needed} are required")
            }
            (false, None) => return false,
        };
        let subject = u64::from(self.api.fleet.rolls()) + 1;
        let text = || format!("control plane update is rejected: {why}");
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneRefused, subject, text);
        true
    }

    pub(crate) fn note_update(&mut self, now: SimTime, text: String) -> Cause {
        let subject = u64::from(self.api.fleet.rolls()) + 1;
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::ControlPlaneUpdate, subject, || text)
    }

    /// How long the next replacement takes by the provider's plan.
    pub(crate) fn roll_time(&self, reason: Reason) -> SimDuration {
        let control_plane = &self.model.parameters.control_plane;
        let law = match reason {
            Reason::Upgrade => &control_plane.upgrade_time,
            Reason::Tier => &control_plane.tier_time,
            Reason::Scaling => &self.model.parameters.scaling.delay,
            Reason::Access => &self.model.parameters.endpoint.update_time,
        };
        law.duration(&mut self.key.draw(TIME, u64::from(self.api.fleet.rolls()), 0))
    }

    /// All new instances are launched; the old ones will go one by one.
    pub(crate) fn roll_begins(
        &mut self,
        now: SimTime,
        reason: Reason,
        kind: Kind,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let lasts = self.roll_time(reason);
        let old: Vec<ApiServerId> =
            self.api.fleet.with(Role::Serving).chain(self.api.fleet.with(Role::Launching)).collect();
        let count = match kind.tier == self.api.fleet.kind().tier {
            true => self.api.fleet.wanted(),
            false => self.parameters_of(kind).api_server.count as usize,
        };
        let zones = self.zones_like(&old, count);
        let new: Vec<ApiServerId> =
            zones.into_iter().filter_map(|zone| self.launch_server(now, zone, kind, cause, calendar)).collect();
        if new.len() < count {
            let text = || {
                "control plane update is canceled: a run can simulate at most 65,535 API server instances".to_owned()
            };
            self.note_roll(now, cause, EventKind::ControlPlaneNoInstance, text);
            return new.into_iter().for_each(|server| self.api.fleet.set_role(server, Role::Gone));
        }
        self.set_rolling(
            Roll { reason, kind, began: now, lasts, old, new, removed: 0, returning: false, cause },
            count,
            calendar,
        );
    }

    /// A replacement is under way, after which `wanted` instances will be there.
    fn set_rolling(&mut self, roll: Roll, wanted: usize, calendar: &mut Calendar) {
        let next = roll.next_removal();
        let generation = self.api.fleet.begin_roll(roll, wanted);
        calendar.schedule(next, Event::Roll(generation));
    }

    /// Zones for `count` new instances: those of the old ones in turn, another one instead of a dark one.
    fn zones_like(&self, old: &[ApiServerId], count: usize) -> Vec<ZoneId> {
        let mut zones: Vec<ZoneId> = Vec::new();
        for place in 0..count {
            let like = old.get(place).copied();
            let same =
                like.map(|server| self.api.servers[server.index()].zone).filter(|zone| self.zones.has_power(*zone));
            let holds = |zone: &ZoneId| zones.iter().filter(|taken| *taken == zone).count();
            let lit = (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| self.zones.has_power(*zone));
            let fewest = lit.min_by_key(|zone| (holds(zone), zone.0));
            zones.push(same.or(fewest).unwrap_or(ZoneId(0)));
        }
        zones
    }

    /// The replacement under way looks whether the next old instance can go; one of an earlier replacement does nothing.
    #[cold]
    pub(crate) fn roll_goes_on(&mut self, now: SimTime, generation: u32, calendar: &mut Calendar) {
        if generation != self.api.fleet.rolls() {
            return;
        }
        let Some(roll) = self.api.fleet.roll() else { return };
        let healthy = roll.new.iter().all(|server| self.api.nlb.is_healthy_everywhere(*server));
        let next = roll.old.get(roll.removed).copied();
        let gone = roll.old.iter().all(|server| self.api.fleet.at(*server).role == Role::Gone);
        let patience = self.model.parameters.control_plane.roll_patience;
        let (late, cause) = (now >= roll.began + roll.lasts + patience, roll.cause);
        let poll = now + self.model.parameters.control_plane.roll_poll;
        match next {
            Some(old) if healthy => self.remove_old(now, old, cause, generation, calendar),
            Some(_) if late => self.roll_returns(now, calendar),
            None if gone => self.roll_ends(now, calendar),
            _ => calendar.schedule(poll, Event::Roll(generation)),
        }
    }

    fn remove_old(&mut self, now: SimTime, old: ApiServerId, cause: Cause, generation: u32, calendar: &mut Calendar) {
        self.api.fleet.set_role(old, Role::Leaving);
        if self.api.servers[old.index()].listens() {
            self.server_stops(now, old, cause, calendar);
        } else {
            self.deregister_target(now, old, calendar);
            self.instance_goes(now, old, cause, calendar);
        }
        let roll = self.api.fleet.roll_mut().expect("it goes on");
        roll.removed += 1;
        let planned = roll.next_removal();
        let next = planned.max(now + self.model.parameters.control_plane.restart_gap);
        calendar.schedule(next, Event::Roll(generation));
    }

    fn roll_ends(&mut self, now: SimTime, calendar: &mut Calendar) {
        let Some(roll) = self.api.fleet.end_roll() else { return };
        let took = now.saturating_since(roll.began);
        self.cluster.probe.control_plane_is_updated(took);
        self.price_control_plane(now);
        if !self.etcd.has_journal() {
            let parameters = self.parameters_of(self.api.fleet.kind());
            self.etcd.database.set_quota((parameters.etcd.quota_gb * GIGABYTE) as u64);
        }
        let what = match roll.reason {
            Reason::Upgrade => format!("control plane upgrade to 1.{} completes", roll.kind.minor),
            Reason::Tier => format!("control plane change to tier {} completes", roll.kind.tier),
            Reason::Scaling => "control plane scaling completes".to_owned(),
            Reason::Access => "API server replacement for the endpoint access update completes".to_owned(),
        };
        let cause = self.note_roll(now, roll.cause, EventKind::ControlPlaneUpdated, move || {
            format!("{what} after {}", show_elapsed(took))
        });
        if roll.reason == Reason::Upgrade {
            self.pools_follow_upgrade(now, cause, calendar);
        }
        let behind = self.versions_behind();
        if roll.reason == Reason::Upgrade && behind > 0 {
            let note = || {
                format!("nodes stay on Kubernetes 1.{} until their node groups are updated", roll.kind.minor - behind)
            };
            self.metrics.timeline.record(
                now,
                Weight::Turn,
                cause,
                EventKind::NodesOlder,
                u64::from(self.api.fleet.rolls()),
                note,
            );
        }
    }

    /// The new instances do not come up: the provider returns to the old kind.
    fn roll_returns(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.api.fleet.roll_mut().expect("it goes on").returning = true;
        let Some(roll) = self.api.fleet.end_roll() else { return };
        let cause = self.note_roll(now, roll.cause, EventKind::ControlPlaneReturns, || {
            "EKS rolls back the control plane update: the new API servers did not become healthy".to_owned()
        });
        let (serving, failed): (Vec<ApiServerId>, Vec<ApiServerId>) =
            roll.new.iter().partition(|server| self.api.fleet.at(**server).role == Role::Serving);
        for server in failed {
            self.instance_goes(now, server, cause, calendar);
        }
        let zones = self.zones_like(&roll.old[..roll.removed], roll.removed);
        let kind = self.api.fleet.kind();
        let new = zones.into_iter().filter_map(|zone| self.launch_server(now, zone, kind, cause, calendar)).collect();
        let back = Roll { kind, began: now, old: serving, new, removed: 0, returning: false, cause, ..roll };
        self.set_rolling(back, self.api.fleet.wanted(), calendar);
    }

    fn note_roll(&mut self, now: SimTime, cause: Cause, kind: EventKind, text: impl FnOnce() -> String) -> Cause {
        let subject = u64::from(self.api.fleet.rolls());
        self.metrics.timeline.record(now, Weight::Turn, cause, kind, subject, text).or(cause)
    }
}
