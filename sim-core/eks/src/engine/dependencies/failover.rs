//! A dependency outside the cluster: its instances, its failover, and whether its clients can use it.
//!
//! ```text
//! service:  primary lost -> failover, or wait for it and restart -> takes writes
//! clients:  connections hang -> timed out or reset               \
//!           DNS record changes -> TTL and cache expire           -> usable again
//! ```
//!
//! A failover begins when the primary's zone loses power, or has been isolated from the other zones for the detection
//! time. Latency and packet loss cause no failover. The old primary becomes a standby, and there is no failback.

use crate::objects::{Dependency, DependencyKind, InstanceZone};
use crate::plan::ZoneId;
use sim_kernel::{Distribution, Draw, RunKey, SimDuration, SimTime, StreamId};

const ZONE_PLACEMENT_STREAM: StreamId = StreamId::new("dependency/zones");
const FAILOVER_TIME_STREAM: StreamId = StreamId::new("dependency/failover");
const RESTART_TIME_STREAM: StreamId = StreamId::new("dependency/restart");

/// The state of an instance's zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ZoneState {
    Healthy,
    /// The zone has power but cannot reach any other zone.
    Isolated,
    /// Network ACLs block client traffic to the instance. The managed service monitors the instance over a separate
    /// network, and therefore detects no failure.
    HiddenFromClients,
    Down,
}

/// The reaction of an instance to a client's connection attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionResponse {
    Serving,
    Refusing,
    Unresponsive,
}

/// A change in a dependency's state, which is reported in the timeline. `StandbyPromoted` holds the index of the new
/// primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DependencyTransition {
    /// The service has stopped accepting writes.
    WritesStopped,
    FailoverStarted,
    StandbyPromoted(usize),
    /// The primary has recovered without a failover, and accepts writes again.
    WritesRestored,
    /// Clients can use the service again. If clients recovered later than the service did, the value is the last thing
    /// that delayed them. Otherwise it is `None`.
    UsableByClients(Option<ClientWait>),
}

/// The reason why clients cannot use a service that accepts writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientWait {
    DnsCacheExpiry,
    ConnectionTimeout,
}

#[derive(Clone, Debug)]
pub(crate) struct Instance {
    /// The instance's zone, or `None` for a regional service.
    pub zone: Option<InstanceZone>,
    zone_state: ZoneState,
    /// The time at which the state of the instance's zone last changed.
    zone_state_since: SimTime,
    /// The time at which the instance finishes restarting, if it is restarting.
    ready_at: Option<SimTime>,
}

/// The state of the clients' connections to the dependency. The `usize` is the index of the instance that the clients
/// are connected to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClientConnections {
    Open(usize),
    /// The clients are connected to an unresponsive instance. Their connections time out at the given time.
    Hanging(usize, SimTime),
    Closed,
}

/// The failover state of one dependency during a run.
#[derive(Clone, Debug)]
pub(crate) struct DependencyState {
    pub instances: Vec<Instance>,
    pub primary: usize,
    /// The index of the instance that the dependency's DNS name currently resolves to for clients.
    pub dns_target_instance: usize,
    /// Whether an injected fault has failed the primary, and `advance` has not handled that failure yet.
    has_primary_just_failed: bool,
    /// The time at which the failover in progress ends, if there is one.
    failover_ends_at: Option<SimTime>,
    /// The time at which the old DNS record expires from the clients' caches. Clients then connect to the new primary.
    dns_expires_at: Option<SimTime>,
    connections: ClientConnections,
    /// Whether an injected outage fault makes all instances unresponsive.
    pub(super) has_outage_fault: bool,
    /// Whether the service accepted writes at the end of the last call to `advance`.
    was_accepting_writes: bool,
    /// The result of `client_wait` at the end of the last call to `advance`.
    last_client_wait: Option<ClientWait>,
    was_usable_by_clients: bool,
    /// A hash of the dependency's name. Together with `random_draw_count`, it determines the dependency's random
    /// numbers.
    name_hash: u64,
    random_draw_count: u64,
}

impl ClientConnections {
    fn times_out_at(self) -> Option<SimTime> {
        match self {
            ClientConnections::Hanging(_, until) => Some(until),
            ClientConnections::Open(_) | ClientConnections::Closed => None,
        }
    }
}

impl Instance {
    fn is_healthy(&self) -> bool {
        self.zone_state == ZoneState::Healthy && self.ready_at.is_none()
    }
}

impl DependencyState {
    /// Creates a healthy dependency. The dependency's random numbers are derived from its name, so adding another
    /// dependency to the scenario does not change them.
    pub(super) fn new(spec: &Dependency, cluster_zones: &[ZoneId], key: RunKey) -> Self {
        let name_hash = fnv1a(&spec.name);
        let zones = match spec.kind {
            DependencyKind::Regional => vec![None],
            _ => choose_instance_zones(spec, cluster_zones, &mut key.draw(ZONE_PLACEMENT_STREAM, name_hash, 0))
                .into_iter()
                .map(Some)
                .collect(),
        };
        let instance =
            |zone| Instance { zone, zone_state: ZoneState::Healthy, zone_state_since: SimTime::ZERO, ready_at: None };
        DependencyState {
            instances: zones.into_iter().map(instance).collect(),
            primary: 0,
            dns_target_instance: 0,
            has_primary_just_failed: false,
            failover_ends_at: None,
            dns_expires_at: None,
            connections: ClientConnections::Open(0),
            has_outage_fault: false,
            was_accepting_writes: true,
            last_client_wait: None,
            was_usable_by_clients: true,
            name_hash,
            random_draw_count: 0,
        }
    }

    /// Updates the state of each instance's zone. The caller must then call [`DependencyState::advance`].
    pub(super) fn update_zone_states(
        &mut self,
        now: SimTime,
        spec: &Dependency,
        key: RunKey,
        state_of: impl Fn(ZoneId) -> ZoneState,
    ) {
        for index in 0..self.instances.len() {
            let zone = self.instances[index].zone.as_ref().and_then(InstanceZone::planned);
            let (before, state) = (self.instances[index].zone_state, zone.map_or(ZoneState::Healthy, &state_of));
            if state == before {
                continue;
            }
            let ready_at = match (before, state) {
                (_, ZoneState::Down) => None,
                (ZoneState::Down, _) => Some(now + self.draw_duration(&spec.restart_time, RESTART_TIME_STREAM, key)),
                _ => self.instances[index].ready_at,
            };
            let instance = &mut self.instances[index];
            instance.zone_state = state;
            instance.zone_state_since = now;
            instance.ready_at = ready_at;
        }
    }

    /// Closes the primary's connections and restarts it, as a forced failover does. The caller must then call
    /// [`DependencyState::advance`].
    pub(super) fn fail_primary(&mut self, now: SimTime, spec: &Dependency, key: RunKey) {
        if self.failover_ends_at.is_none() && self.instances[self.primary].zone_state != ZoneState::Down {
            self.instances[self.primary].ready_at =
                Some(now + self.draw_duration(&spec.restart_time, RESTART_TIME_STREAM, key));
            self.has_primary_just_failed = true;
        }
    }

    /// Applies the state changes that are due at `now`, and returns the transitions to report.
    pub(super) fn advance(&mut self, now: SimTime, spec: &Dependency, key: RunKey) -> Vec<DependencyTransition> {
        let mut transitions = Vec::new();
        for instance in &mut self.instances {
            instance.ready_at.take_if(|at| *at <= now);
        }
        let has_failover_begun = self.begin_failover_if_needed(now, spec, key);
        // Report the outage before finishing the failover. Otherwise a failover that takes no time would show no
        // outage, although it still breaks connections and changes the DNS record.
        if self.was_accepting_writes && !self.accepts_writes() {
            self.was_accepting_writes = false;
            self.was_usable_by_clients = false;
            transitions.push(DependencyTransition::WritesStopped);
        }
        if has_failover_begun {
            transitions.push(DependencyTransition::FailoverStarted);
        }
        self.update_connections(now, spec);
        let promoted = self.finish_failover_if_due(now, spec);
        transitions.extend(promoted.map(DependencyTransition::StandbyPromoted));
        if !self.was_accepting_writes && self.accepts_writes() {
            self.was_accepting_writes = true;
            if promoted.is_none() {
                transitions.push(DependencyTransition::WritesRestored);
            }
        }
        if self.dns_expires_at.take_if(|at| *at <= now).is_some() {
            self.dns_target_instance = self.primary;
        }
        self.update_connections(now, spec);
        let waited_for = self.last_client_wait;
        self.last_client_wait = self.client_wait();
        if self.accepts_writes() && self.last_client_wait.is_none() {
            self.connections = ClientConnections::Open(self.primary);
            if !self.was_usable_by_clients {
                self.was_usable_by_clients = true;
                transitions.push(DependencyTransition::UsableByClients(waited_for));
            }
        }
        transitions
    }

    /// Returns the time at which [`DependencyState::advance`] must next be called, or `None` if no change is pending.
    pub(super) fn next_change_at(&self, now: SimTime, spec: &Dependency) -> Option<SimTime> {
        let primary = &self.instances[self.primary];
        let detected =
            (primary.zone_state == ZoneState::Isolated).then(|| primary.zone_state_since + spec.detection_time);
        let times_out_at = self.connections.times_out_at();
        let restarts = self.instances.iter().map(|instance| instance.ready_at);
        let timers = [self.failover_ends_at, self.dns_expires_at, detected, times_out_at].into_iter().chain(restarts);
        timers.flatten().filter(|at| *at > now).min()
    }

    /// Returns whether the primary accepts writes from clients in other zones.
    pub fn accepts_writes(&self) -> bool {
        self.instances[self.primary].is_healthy() && self.failover_ends_at.is_none() && !self.has_outage_fault
    }

    /// Returns the reason why clients cannot use the service although it accepts writes. Returns `None` if clients can
    /// use the service, or if the service does not accept writes.
    pub fn client_wait(&self) -> Option<ClientWait> {
        let times_out_at = self.connections.times_out_at();
        let dns_expires_at = if self.dns_target_instance == self.primary { None } else { self.dns_expires_at };
        // If clients wait for both DNS and dead connections, report the wait that ends later.
        let wait =
            if times_out_at > dns_expires_at { ClientWait::ConnectionTimeout } else { ClientWait::DnsCacheExpiry };
        (self.accepts_writes() && times_out_at.or(dns_expires_at).is_some()).then_some(wait)
    }

    /// Returns whether a standby is being promoted.
    pub fn is_failing_over(&self) -> bool {
        self.failover_ends_at.is_some()
    }

    /// Returns the zone of the primary, if that is one of the plan's.
    pub fn primary_zone(&self) -> Option<ZoneId> {
        match self.instances[self.primary].zone {
            Some(InstanceZone::Planned(zone)) => Some(zone),
            _ => None,
        }
    }

    /// Returns whether a healthy standby is available for promotion.
    pub(super) fn has_healthy_standby(&self) -> bool {
        self.healthy_standby().is_some()
    }

    /// Returns how an instance responds to a client that is in the instance's own zone.
    pub fn response(&self, index: usize) -> ConnectionResponse {
        let instance = &self.instances[index];
        let is_active = index == self.primary && self.failover_ends_at.is_none();
        // A primary in an isolated zone keeps serving the clients in that zone until the failover starts. The failover
        // fences the primary, which then stops responding.
        let is_fenced = instance.zone_state == ZoneState::Isolated && !is_active;
        if instance.zone_state == ZoneState::Down || is_fenced || self.has_outage_fault {
            ConnectionResponse::Unresponsive
        } else if is_active && instance.ready_at.is_none() {
            ConnectionResponse::Serving
        } else {
            ConnectionResponse::Refusing
        }
    }

    /// Returns the standby to promote. The service does not see network ACLs, so a standby behind one also qualifies.
    fn healthy_standby(&self) -> Option<usize> {
        let first_in = |state: ZoneState| {
            let is_ready = |instance: &Instance| instance.zone_state == state && instance.ready_at.is_none();
            (0..self.instances.len()).find(|index| *index != self.primary && is_ready(&self.instances[*index]))
        };
        first_in(ZoneState::Healthy).or_else(|| first_in(ZoneState::HiddenFromClients))
    }

    fn begin_failover_if_needed(&mut self, now: SimTime, spec: &Dependency, key: RunKey) -> bool {
        let Instance { zone_state: state, zone_state_since: since, .. } = self.instances[self.primary];
        let has_just_failed = std::mem::take(&mut self.has_primary_just_failed);
        let lost_at = match state {
            _ if has_just_failed => now,
            ZoneState::Down => now,
            ZoneState::Isolated if since + spec.detection_time <= now => since,
            _ => return false,
        };
        if self.failover_ends_at.is_some() || self.healthy_standby().is_none() {
            return false;
        }
        self.failover_ends_at =
            Some(now.max(lost_at + self.draw_duration(&spec.failover_time, FAILOVER_TIME_STREAM, key)));
        true
    }

    /// Promotes a healthy standby if the failover has ended, and returns the new primary's index. If all standbys have
    /// failed in the meantime, the primary does not change.
    fn finish_failover_if_due(&mut self, now: SimTime, spec: &Dependency) -> Option<usize> {
        self.failover_ends_at.take_if(|at| *at <= now)?;
        self.primary = self.healthy_standby()?;
        self.dns_expires_at = Some(now + spec.dns_ttl + spec.client_dns_cache);
        Some(self.primary)
    }

    fn update_connections(&mut self, now: SimTime, spec: &Dependency) {
        let is_unreachable = |index: usize| {
            self.response(index) == ConnectionResponse::Unresponsive
                || matches!(self.instances[index].zone_state, ZoneState::Isolated | ZoneState::HiddenFromClients)
        };
        let connections = match self.connections {
            ClientConnections::Open(index) if is_unreachable(index) => {
                ClientConnections::Hanging(index, now + spec.client_dead_after)
            }
            ClientConnections::Open(index) if self.response(index) == ConnectionResponse::Refusing => {
                ClientConnections::Closed
            }
            other => other,
        };
        self.connections = match connections {
            // A dead connection ends when the client times out. It also ends when the instance responds again, because
            // the instance then resumes or resets the connection.
            ClientConnections::Hanging(index, until) if until <= now || !is_unreachable(index) => {
                ClientConnections::Closed
            }
            other => other,
        };
    }

    fn draw_duration(&mut self, distribution: &Distribution, stream: StreamId, key: RunKey) -> SimDuration {
        self.random_draw_count += 1;
        distribution.duration(&mut key.draw(stream, self.name_hash, self.random_draw_count))
    }
}

/// Returns the zones of the primary and the standbys. If the spec gives no zone for an instance, the instance is placed
/// in the zone with the fewest instances so far. Ties are broken at random.
fn choose_instance_zones(spec: &Dependency, cluster_zones: &[ZoneId], draw: &mut Draw) -> Vec<InstanceZone> {
    let choices: Vec<InstanceZone> = match spec.zones.is_empty() {
        true => cluster_zones.iter().copied().map(InstanceZone::Planned).collect(),
        false => spec.zones.clone(),
    };
    let mut zones: Vec<Option<InstanceZone>> = std::iter::once(&spec.primary).chain(&spec.standbys).cloned().collect();
    for index in 0..zones.len() {
        if zones[index].is_some() {
            continue;
        }
        let instances_in = |zone: &InstanceZone| zones.iter().flatten().filter(|placed| *placed == zone).count();
        let fewest = choices.iter().map(instances_in).min();
        let emptiest: Vec<&InstanceZone> = choices.iter().filter(|zone| Some(instances_in(zone)) == fewest).collect();
        zones[index] = Some(emptiest[draw.below(emptiest.len() as u64) as usize].clone());
    }
    zones.into_iter().flatten().collect()
}

/// Returns the 64-bit FNV-1a hash of `text`.
fn fnv1a(text: &str) -> u64 {
    const OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0100_0000_01b3;
    text.bytes().fold(OFFSET_BASIS, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(PRIME))
}
