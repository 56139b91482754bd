//! Updates the state of the external dependencies when a fault begins or ends, or when a timer expires.
//!
//! ```text
//! zone fault | dependency fault | timer -> the dependency advances -> timeline, outages, traffic -> next timer
//! ```

use crate::cause::{Cause, TimelineEventId};
use crate::engine::dependencies::failover::{ClientWait, DependencyTransition, ZoneState};
use crate::engine::dependencies::state::TrackedDependency;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::state::Faults;
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::vpc::{NetworkAcl, Vpc};
use crate::engine::network::zones::Zones;
use crate::engine::world::World;
use crate::model::Model;
use crate::objects::{DependencyKind, InstanceZone};
use crate::plan::ZoneId;
use crate::record::{DependencyOutage, EventKind, OutageCause, Weight};
use sim_kernel::SimTime;

impl World {
    /// Updates each dependency after a fault has begun or ended, based on the state of its zones and on the active
    /// faults.
    pub(crate) fn sync_dependencies(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        if self.dependencies.is_empty() {
            return;
        }
        // Update the simulation of application traffic first. A recovered instance resets its old connections, and that
        // works only once the traffic simulation knows that the instance's zone is back.
        self.sync_infrastructure_to_traffic(now);
        for index in 0..self.dependencies.len() {
            let (spec, zones, vpc) = (&self.model.objects.dependencies[index], &self.zones, &self.vpc);
            let tracked = &mut self.dependencies[index];
            let outage_fault = self.faults.dependency_outage_cause(&spec.name);
            if let Some(fault_cause) = outage_fault
                && !tracked.state.has_outage_fault
            {
                tracked.latest_event = fault_cause.or(cause);
            }
            tracked.state.has_outage_fault = outage_fault.is_some();
            tracked
                .state
                .update_zone_states(now, spec, self.key, |zone| instance_zone_state(zones, vpc, spec.kind, zone));
            self.advance_dependency(now, index, calendar);
        }
    }

    /// Applies the fault `dependency.failover`.
    pub(crate) fn force_dependency_failover(
        &mut self,
        now: SimTime,
        name: &str,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let all = &self.model.objects.dependencies;
        let Some(index) = all.iter().position(|spec| spec.name == name) else { return };
        self.dependencies[index].latest_event = cause;
        self.dependencies[index].state.fail_primary(now, &all[index], self.key);
        self.advance_dependency(now, index, calendar);
    }

    /// Applies the state changes that are due for a dependency, and schedules its next timer. Old timers need not be
    /// cancelled, because a call has no effect if nothing is due.
    #[cold]
    pub(crate) fn advance_dependency(&mut self, now: SimTime, index: usize, calendar: &mut Calendar) {
        let model = self.model.clone();
        let spec = &model.objects.dependencies[index];
        let primary = self.dependencies[index].state.primary;
        for transition in self.dependencies[index].state.advance(now, spec, self.key) {
            if transition == DependencyTransition::WritesStopped {
                self.dependencies[index].start_outage(&self.model, &self.zones, &self.vpc, &self.faults, now, primary);
            }
            self.dependencies[index].record_transition(&self.model, &mut self.metrics.timeline, now, index, transition);
        }
        self.traffic.sync_dependency(&self.zones, now, &mut self.dependencies[index]);
        let tracked = &mut self.dependencies[index];
        if let Some(at) = tracked.state.next_change_at(now, spec).filter(|at| tracked.timer_expires_at != Some(*at)) {
            tracked.timer_expires_at = Some(at);
            calendar.schedule(at, Event::DependencyTimer(index as u32));
        }
    }
}

impl TrackedDependency {
    /// Adds a transition to the timeline and to the dependency's current outage. `index` is the dependency's
    /// position in the model.
    fn record_transition(
        &mut self,
        model: &Model,
        timeline: &mut Timeline,
        now: SimTime,
        index: usize,

        transition: DependencyTransition,
    ) {
        let promoted_zone = if let DependencyTransition::StandbyPromoted(to) = transition {
            self.instance_zone_name(model, to)
        } else {
            None
        };
        let name = &model.objects.dependencies[index].name;
        let Some(outage) = self.outages.last_mut() else { return };
        let (kind, weight, text) = match transition {
            DependencyTransition::WritesStopped => {
                outage.restored = None;
                let lacks_standby = !self.state.has_healthy_standby() && !self.state.has_outage_fault;
                let suffix = if lacks_standby { " and has no standby to promote" } else { "" };
                (EventKind::DependencyDown, Weight::Turn, format!("dependency {name} is down{suffix}"))
            }
            DependencyTransition::FailoverStarted => {
                outage.fails_over = true;
                (EventKind::DependencyFailover, Weight::Step, format!("{name} begins to fail over"))
            }
            DependencyTransition::StandbyPromoted(_) => {
                let text = format!("the {name} standby in {} is promoted", promoted_zone.as_deref().unwrap_or("?"));
                self.failover_count += 1;
                outage.restored = self.state.accepts_writes().then_some(now);
                outage.promoted = promoted_zone;
                (EventKind::DependencyPromoted, Weight::Turn, text)
            }
            DependencyTransition::WritesRestored => {
                outage.restored = Some(now);
                (EventKind::DependencyRestored, Weight::Turn, format!("{name} accepts writes again"))
            }
            DependencyTransition::UsableByClients(wait) => {
                outage.until = Some(now);
                outage.kept_dead_connections = wait == Some(ClientWait::ConnectionTimeout);
                (EventKind::DependencyUsable, Weight::Outcome, format!("clients can use {name} again"))
            }
        };
        self.latest_event = timeline.record(now, weight, self.latest_event, kind, index as u64, || text);
        outage.events.extend(self.latest_event.map(TimelineEventId::index));
    }

    /// Starts a new outage record, unless clients have not recovered from the previous outage yet. `primary` is the
    /// instance that was the primary until now.
    fn start_outage(&mut self, model: &Model, zones: &Zones, vpc: &Vpc, faults: &Faults, now: SimTime, primary: usize) {
        let zone_name = self.instance_zone_name(model, primary);

        let zone = self.state.instances[primary].zone.as_ref().and_then(InstanceZone::planned);
        let acl = zone.and_then(|zone| acl_blocking_instance(vpc, zone));
        let cause = match zone.map(|zone| zone_state(zones, zone)) {
            Some(ZoneState::Down) => OutageCause::ZoneDown,
            Some(ZoneState::Isolated) => OutageCause::ZoneCutOff,
            _ if self.state.has_outage_fault => OutageCause::HeldDown,
            _ if acl.is_some() => OutageCause::SubnetDisrupted,
            _ => OutageCause::PrimaryFailed,
        };
        if let (Some(acl), OutageCause::SubnetDisrupted) = (acl, cause) {
            self.latest_event = acl.cause;
        }
        if let (Some(zone), OutageCause::ZoneDown | OutageCause::ZoneCutOff) = (zone, cause) {
            self.latest_event = faults.latest_cause_by_zone[zone.index()];
        }
        if self.outages.last().is_none_or(|last| last.until.is_some()) {
            self.outages.push(DependencyOutage { cause, zone: zone_name, from: now, ..DependencyOutage::default() });
        }
    }
}

/// Returns the state of `zone` for a dependency's instance, taking network ACLs into account. In a public report of an
/// FIS drill, ElastiCache failed over when network ACLs cut off its primary, and RDS Multi-AZ did not. Other kinds of
/// dependency are assumed not to fail over.
fn instance_zone_state(zones: &Zones, vpc: &Vpc, kind: DependencyKind, zone: ZoneId) -> ZoneState {
    match (zone_state(zones, zone), acl_blocking_instance(vpc, zone), kind) {
        (ZoneState::Healthy, Some(_), DependencyKind::Elasticache) => ZoneState::Isolated,
        (ZoneState::Healthy, Some(_), _) => ZoneState::HiddenFromClients,
        (state, ..) => state,
    }
}

fn acl_blocking_instance(vpc: &Vpc, zone: ZoneId) -> Option<&NetworkAcl> {
    vpc.acl_of(vpc.subnet_of_managed_services(zone)).filter(|acl| !acl.disruption.spares_dependencies)
}

fn zone_state(zones: &Zones, zone: ZoneId) -> ZoneState {
    match (zones.has_power(zone), zones.is_isolated(zone)) {
        (false, _) => ZoneState::Down,
        (true, true) => ZoneState::Isolated,
        (true, false) => ZoneState::Healthy,
    }
}
