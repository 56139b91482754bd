//! The state of the etcd cluster, with the methods that change only this state.

use crate::api_op::{ApiOp, Caller, InClusterCall, WorkKind};
use crate::cause::Cause;
use crate::control_plane_placement::{CONTROL_PLANE_ZONES, Placement};
use crate::engine::api_server::requests::Request;
use crate::engine::api_server::server::{ApiServer, LinkState};
use crate::engine::clients::runaway_client::Runaway;
use crate::engine::etcd::consensus::{MemberReplacement, RaftCluster};
use crate::engine::etcd::cpu::EtcdMachines;
use crate::engine::etcd::database::Database;
use crate::engine::etcd::defragmentation::Defragmentations;
use crate::engine::etcd::environment::first_lost_message_time;
use crate::engine::etcd::journal::Journal;
use crate::engine::etcd::raft::EntryStatus;
use crate::engine::etcd::wal_volume::LogVolumes;
use crate::engine::etcd::watch_cache_lag::Revisions;
use crate::engine::event::steps::ControlPlaneProcess;
use crate::engine::faults::state::Faults;
use crate::engine::metrics::gauge::Gauge;
use crate::engine::network::zones::Zones;
use crate::engine::settings::initial_etcd_members;
use crate::fault::Effect;
use crate::ids::{ApiServerId, MemberId};
use crate::model::Model;
use crate::objects::EtcdFailure;
use crate::parameters::{EtcdParameters, Parameters};
use crate::plan::{Plan, ZoneId};
use crate::quantity::{Access, Backend};
use sim_kernel::{Draw, RunKey, SimDuration, SimTime, StreamId};

const REPLACEMENT_ZONE_STREAM: StreamId = StreamId::new("etcd/zone");

/// An error with which a member rejects a put. The API server responds with HTTP 500.
#[derive(Clone, Copy)]
pub(crate) enum WriteRejection {
    /// `etcdserver: request is too large`
    TooLarge,
    /// `etcdserver: mvcc: database space exceeded`
    NoSpace,
}

/// The etcd cluster: consensus, instances, disks and database.
#[derive(Clone)]
pub(crate) struct EtcdCluster {
    /// The Raft state, and the requests that are waiting for a leader or a commit.
    pub raft: RaftCluster,
    /// The journal: a log service that replaces Raft consensus if the parameter `etcd.backend` selects it.
    pub(super) journal: Journal,
    /// How each member has failed; `None` while it runs.
    pub failures: Vec<Option<EtcdFailure>>,
    /// The members' CPUs.
    pub cpus: EtcdMachines,
    /// The members' WAL volumes.
    pub wal_volumes: LogVolumes,
    /// The zone of each member.
    pub member_zones: Vec<ZoneId>,

    /// The phase of each member's replacement, if one is in progress.
    pub replacements: Vec<Option<MemberReplacement>>,
    /// The member that each API server is connected to, if the servers reach etcd through a load balancer.
    pub member_by_api_server: Vec<MemberId>,
    /// The timeline event of the latest change in connectivity between members.
    pub(super) connectivity_change_cause: Cause,
    /// The write times that determine how far the API servers' watch caches lag behind etcd.
    pub watch_cache_lag: Revisions,
    /// The database size and the NOSPACE alarm.
    pub database: Database,
    /// The size of the largest database file, in GB.
    pub database_size_gauge: Gauge,
    /// The API clients that create objects without limit and fill the database.
    pub runaway_clients: Vec<Runaway>,
    /// The timeline event that reports the start of the latest runaway client.
    pub(super) runaway_client_cause: Cause,
    /// EKS's ongoing recovery from a NOSPACE alarm, if any. Holds the timeline event of the recovery's start.
    pub nospace_recovery: Option<Cause>,
    pub defragmentations: Defragmentations,
    /// The longest period without a leader.
    pub longest_leaderless_time: Option<SimDuration>,
    /// The number of writes lost to leader failures and partitions.
    pub writes_lost: u64,
    /// The number of objects that in-cluster API clients, such as agents and operators, have created.
    pub client_created_object_count: u64,
    backend: Backend,
    access_mode: Access,
}

impl EtcdCluster {
    /// Creates one member in each control plane zone.
    pub fn new(plan: &Plan, placement: &Placement, runaways: Vec<Runaway>, key: RunKey) -> Self {
        let (members, parameters) = (CONTROL_PLANE_ZONES, &plan.parameters.etcd);
        let leader = MemberId(placement.etcd_leader.0);
        EtcdCluster {
            raft: RaftCluster::new(members, leader, parameters, plan.modes.explicit_heartbeats, key),
            journal: Journal::new(parameters.journal_partitions),
            cpus: EtcdMachines::new(members, parameters),
            wal_volumes: LogVolumes::new(members, parameters),
            member_zones: (0..members).map(ZoneId).collect(),
            failures: vec![None; members.into()],
            replacements: vec![None; members.into()],
            member_by_api_server: initial_etcd_members(placement.api_servers.len(), members, key),
            connectivity_change_cause: None,
            watch_cache_lag: Revisions::default(),
            database: Database::new(members, 0, 0),
            database_size_gauge: Gauge::new(0.0, plan.window(), SimTime::ZERO + plan.warm_up),
            runaway_clients: runaways,
            runaway_client_cause: None,
            nospace_recovery: None,
            defragmentations: Defragmentations::default(),
            longest_leaderless_time: None,
            writes_lost: 0,
            client_created_object_count: 0,
            backend: parameters.backend,
            access_mode: parameters.access,
        }
    }

    /// Returns the zone of a member.
    pub(crate) fn zone_of(&self, member: MemberId) -> ZoneId {
        self.member_zones[member.index()]
    }

    /// Returns the members in a zone.
    pub(crate) fn members_in_zone(&self, zone: ZoneId) -> Vec<MemberId> {
        self.raft.ids().filter(|member| self.zone_of(*member) == zone).collect()
    }

    /// Returns a member in a zone, preferring one that is running.
    pub(crate) fn preferred_member_in_zone(&self, zone: ZoneId) -> Option<MemberId> {
        self.members_in_zone(zone).into_iter().max_by_key(|member| (self.raft.is_up(*member), member.0 == zone.0))
    }

    /// Returns whether etcd stores its log in EKS's journal service instead of running Raft.
    #[inline]
    pub(crate) fn uses_journal_backend(&self) -> bool {
        self.backend == Backend::Journal
    }

    /// Returns whether the API servers reach etcd through a load balancer.
    pub(crate) fn is_load_balanced(&self) -> bool {
        self.access_mode == Access::Balancer
    }

    /// Returns whether an API server has a connection to a member. Through a load balancer, a server connects to only
    /// one member.
    pub(crate) fn has_connection(&self, server: ApiServerId, member: MemberId) -> bool {
        !self.is_load_balanced() || self.member_by_api_server.get(server.index()) == Some(&member)
    }

    /// Returns the timeline event that explains why etcd is unavailable. That is the event that left etcd without a
    /// leader, if there is one. Otherwise it is the latest change in connectivity between members.
    pub(crate) fn failure_cause(&self) -> Cause {
        self.raft.vacant_since().and_then(|(_, cause)| cause).or(self.connectivity_change_cause)
    }

    /// Returns the subject of a timeline event about a member. The timeline drops repeated events with one subject, so
    /// each failure of the member has its own.
    pub(super) fn timeline_subject(&self, member: MemberId) -> u64 {
        u64::from(self.raft.generation(member)) << 8 | u64::from(member.0)
    }

    /// Returns whether members can be added and removed, which needs a quorum unless the journal holds the log.
    pub(super) fn can_change_membership(&self) -> bool {
        self.uses_journal_backend() || self.raft.vacant_since().is_none()
    }

    pub(super) fn runaway_client_index(&self, caller: Caller) -> Option<usize> {
        let Caller::External(client) = caller else { return None };
        self.runaway_clients.iter().position(|runaway| runaway.client == client)
    }

    /// Returns whether a caller is a runaway client that fills the database. Such a client's requests are excluded from
    /// the SLOs.
    pub(crate) fn is_runaway_client(&self, caller: Caller) -> bool {
        self.runaway_client_index(caller).is_some()
    }

    pub(crate) fn stop_runaway_client(&mut self, step: u32) {
        for runaway in self.runaway_clients.iter_mut().filter(|runaway| runaway.step == step) {
            runaway.active = false;
        }
    }

    /// Returns the size in bytes of the object that a request writes.
    pub(crate) fn written_object_bytes(&self, parameters: &Parameters, caller: Caller, op: ApiOp) -> u64 {
        match self.runaway_client_index(caller) {
            Some(runaway) => self.runaway_clients[runaway].bytes,
            None if op.deletes() => 0,
            None => op.object_bytes(parameters),
        }
    }

    /// Records a committed write, which adds a revision to the database.
    pub(crate) fn record_write(&mut self, now: SimTime, request: &Request, weight: u64, parameters: &Parameters) {
        self.watch_cache_lag.write(now, request.aim.resource());
        self.database.write(revision_bytes(request, parameters) * weight);
        if matches!(request.aim, ApiOp::Workload(InClusterCall::Create, _)) {
            self.client_created_object_count += weight;
        }
        if let Some(runaway) = self.runaway_client_index(request.caller) {
            self.runaway_clients[runaway].objects += 1;
        }
    }

    /// Sets a member's disk latency from the worst of its active faults.
    pub(crate) fn apply_disk_faults(&mut self, model: &Model, faults: &Faults, member: MemberId) {
        let parameters = &model.parameters.etcd;
        let mut slowdowns = Vec::new();
        let mut stalled_until = SimTime::ZERO;
        let mut latest_cause = None;
        for fault in faults
            .active()
            .filter(|fault| fault.control_plane_processes.contains(&ControlPlaneProcess::EtcdMember(member)))
        {
            match &fault.effect {
                Effect::SlowFsync { distribution, times: factor } => {
                    // A fault that states neither a distribution nor a factor gets the default slow disk.
                    let default = (*factor <= 1).then_some(&parameters.slow_fsync);
                    slowdowns.push((distribution.as_ref().or(default).cloned(), (*factor).max(1)));
                }
                Effect::StallDisk => stalled_until = stalled_until.max(fault.ends_at.unwrap_or(model.end())),
                _ => continue,
            }
            latest_cause = fault.cause;
        }
        self.wal_volumes.heal(member, parameters);
        self.wal_volumes.slow_down(member, &slowdowns);
        self.wal_volumes.stall(member, stalled_until);
        self.wal_volumes.set_fault_cause(member, latest_cause);
    }

    /// Selects the member for an API server's call. Returns `None` if the server has no connection.
    #[inline]
    pub(super) fn select_member(
        &self,
        now: SimTime,
        server_index: usize,
        api_server: &ApiServer,
        draw: &mut Draw,
    ) -> Option<MemberId> {
        if !self.is_load_balanced() {
            return api_server.choose_member(now, draw);
        }
        let member = *self.member_by_api_server.get(server_index)?;
        (api_server.links[member.index()].state != LinkState::Broken).then_some(member)
    }

    /// Returns the time at which the connection between two partitioned members times out.
    pub(super) fn peer_timeout_at(
        &self,
        key: RunKey,
        parameters: &EtcdParameters,
        a: MemberId,
        b: MemberId,
    ) -> SimTime {
        first_lost_message_time(key, (a, b), self.raft.cut_since(a, b), parameters.heartbeat_interval)
            + parameters.peer_timeout
    }

    /// Selects the zone for a member's replacement. Among the zones that have power, it picks one with the fewest
    /// running members.
    pub(super) fn select_replacement_zone(&self, key: RunKey, zones: &Zones, member: MemberId) -> Option<ZoneId> {
        let running_in =
            |zone: &ZoneId| self.members_in_zone(*zone).iter().filter(|other| self.raft.is_up(**other)).count();
        let powered = || (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| zones.has_power(*zone));
        let fewest = powered().map(|zone| running_in(&zone)).min()?;
        let least_used_zones: Vec<ZoneId> = powered().filter(|zone| running_in(zone) == fewest).collect();
        let mut draw = key.draw(REPLACEMENT_ZONE_STREAM, u64::from(member.0), u64::from(self.raft.generation(member)));
        Some(least_used_zones[draw.below(least_used_zones.len() as u64) as usize])
    }

    /// Returns whether a failed member's instance is about to restart without a replacement. That is the case if its
    /// zone has power and no fault keeps the member stopped.
    pub(super) fn is_rebooting(&self, zones: &Zones, faults: &Faults, member: MemberId) -> bool {
        zones.has_power(self.zone_of(member)) && !faults.is_process_held_down(ControlPlaneProcess::EtcdMember(member))
    }

    /// Returns whether the response time that was precomputed for a request is still valid. Any later Raft failure
    /// invalidates it.
    #[inline]
    pub(super) fn is_precomputed_response_valid(&self, request: &Request) -> bool {
        request.breaks == self.raft.invalidation_count() || self.uses_journal_backend()
    }

    /// Returns whether the member that received a request can respond by `now`. Used after a failure has invalidated
    /// the request's precomputed response time.
    pub(super) fn can_respond(&self, now: SimTime, request: &Request, zones: &Zones) -> bool {
        let (member, leader) = (request.member, request.leader);
        let return_delay = if member == leader {
            SimDuration::ZERO
        } else {
            zones.present_mean(self.zone_of(leader), self.zone_of(member))
        };
        if request.asks == WorkKind::Write {
            return self.raft.commit_known_at(member, now, request.index, return_delay).is_some_and(|at| at <= now);
        }
        let confirmed_at = request.commit;
        self.raft.was_confirmed((leader, member), request.at_member, (confirmed_at, confirmed_at + return_delay))
    }

    /// Returns the current status of a write's log entry.
    pub(super) fn poll_entry_status(&mut self, now: SimTime, request: &Request) -> EntryStatus {
        self.raft.poll_entry_status(now, request.term, request.index)
    }

    /// Returns the error with which a member rejects a write before proposing it to Raft, or `None` if the request is
    /// accepted.
    #[inline]
    pub(super) fn write_rejection(&self, request: &Request, parameters: &Parameters) -> Option<WriteRejection> {
        if request.asks != WorkKind::Write {
            return None;
        }
        if request.body_bytes > parameters.etcd.request_limit {
            return Some(WriteRejection::TooLarge);
        }
        let fits = request.aim.deletes() || self.database.has_room(request.member, revision_bytes(request, parameters));
        (!fits).then_some(WriteRejection::NoSpace)
    }
}

/// Returns the size in bytes of the revision that a request writes. A delete writes only a tombstone.
#[inline]
fn revision_bytes(request: &Request, parameters: &Parameters) -> u64 {
    parameters.object_bytes.revision + request.body_bytes
}
