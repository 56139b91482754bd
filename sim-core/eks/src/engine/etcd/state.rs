//! etcd: consensus among its members, the machines and disks below them, and what they hold.

use crate::api_op::{ApiOp, Call, Caller, Work};
use crate::cause::Cause;
use crate::control_plane_placement::{CONTROL_PLANE_ZONES, Placement};
use crate::engine::api_server::requests::Request;
use crate::engine::api_server::server::{ApiServer, LinkState};
use crate::engine::clients::runaway::Runaway;
use crate::engine::etcd::consensus::Etcd;
use crate::engine::etcd::consensus::MemberReplacement;
use crate::engine::etcd::cpu::EtcdMachines;
use crate::engine::etcd::environment::first_lost;
use crate::engine::etcd::journal::Journal;
use crate::engine::etcd::raft::Fate;
use crate::engine::etcd::revisions::Revisions;
use crate::engine::etcd::storage::Database;
use crate::engine::etcd::volume::LogVolumes;
use crate::engine::event::steps::Part;
use crate::engine::faults::state::Faults;
use crate::engine::metrics::gauge::Gauge;
use crate::engine::network::zones::Zones;
use crate::engine::settings::first_routes;
use crate::fault::Effect;
use crate::ids::{ApiServerId, MemberId};
use crate::model::Model;
use crate::parameters::{EtcdParameters, Parameters};
use crate::plan::{Plan, ZoneId};
use crate::quantity::{Access, Backend};
use sim_kernel::{Draw, Purpose, RunKey, SimDuration, SimTime};

const ZONE: Purpose = Purpose::new("etcd/zone");

/// An error with which a member rejects a put. The API server responds with HTTP 500.
#[derive(Clone, Copy)]
pub(crate) enum Rejection {
    /// `etcdserver: request is too large`
    TooLarge,
    /// `etcdserver: mvcc: database space exceeded`
    NoSpace,
}

/// The etcd cluster with all that belongs to it.
#[derive(Clone)]
pub(crate) struct EtcdCluster {
    /// Consensus among the members, and the requests that wait for it.
    pub raft: Etcd,
    /// The journal that takes the place of consensus, where one does.
    pub journal: Journal,
    /// The machines that the members run on.
    pub machines: EtcdMachines,
    /// The volumes of their logs.
    pub volumes: LogVolumes,
    /// By member: its zone.
    pub places: Vec<ZoneId>,

    /// By member: how far its replacement has come, if it is replaced.
    pub replacements: Vec<Option<MemberReplacement>>,
    /// The member that each API server's connection leads to, where they go through a balancer.
    pub routes: Vec<MemberId>,
    /// The latest turn of what passes between the members, to be named as a cause.
    pub story: Cause,
    /// How far the API servers' caches are behind.
    pub revisions: Revisions,
    /// What the members hold.
    pub database: Database,
    /// Size of the largest file of it, GB.
    pub database_gauge: Gauge,
    /// Clients that fill it.
    pub runaways: Vec<Runaway>,
    /// The fact that tells of them.
    pub fill_cause: Cause,
    /// The repair that is under way: the fact that tells of it, and the members that are still to be defragmented.
    pub repairing: Option<(Cause, Vec<MemberId>)>,
    /// Longest time from a leader's death to the next one.
    pub election_time: Option<SimDuration>,
    /// Writes that died with a leader.
    pub writes_lost: u64,
    /// Objects that agents and operators have created.
    pub created: u64,
    backend: Backend,
    access: Access,
}

impl EtcdCluster {
    /// A member in each zone of the control plane, one of which leads.
    pub fn new(plan: &Plan, placement: &Placement, runaways: Vec<Runaway>, key: RunKey) -> Self {
        let (members, parameters) = (CONTROL_PLANE_ZONES, &plan.parameters.etcd);
        let leader = MemberId(placement.etcd_leader.0);
        EtcdCluster {
            raft: Etcd::new(members, leader, parameters, plan.modes.explicit_heartbeats, key),
            journal: Journal::new(parameters.journal_partitions),
            machines: EtcdMachines::new(members, parameters),
            volumes: LogVolumes::new(members, parameters),
            places: (0..members).map(ZoneId).collect(),
            replacements: vec![None; members.into()],
            routes: first_routes(placement.api_servers.len(), members, key),
            story: None,
            revisions: Revisions::default(),
            database: Database::new(members, 0, 0),
            database_gauge: Gauge::new(0.0, plan.window(), SimTime::ZERO + plan.warm_up),
            runaways,
            fill_cause: None,
            repairing: None,
            election_time: None,
            writes_lost: 0,
            created: 0,
            backend: parameters.backend,
            access: parameters.access,
        }
    }

    /// The zone of an etcd member.
    pub(crate) fn zone_of(&self, member: MemberId) -> ZoneId {
        self.places[member.index()]
    }

    /// The etcd members of a zone.
    pub(crate) fn members_in(&self, zone: ZoneId) -> Vec<MemberId> {
        self.raft.ids().filter(|member| self.zone_of(*member) == zone).collect()
    }

    /// A living etcd member of a zone, or else a dead one.
    pub(crate) fn member_in(&self, zone: ZoneId) -> Option<MemberId> {
        self.members_in(zone).into_iter().max_by_key(|member| (self.raft.is_up(*member), member.0 == zone.0))
    }

    /// Whether consensus lies in a journal.
    #[inline]
    pub(crate) fn has_journal(&self) -> bool {
        self.backend == Backend::Journal
    }

    /// Whether API servers reach etcd through a balancer.
    pub(crate) fn is_load_balanced(&self) -> bool {
        self.access == Access::Balancer
    }

    /// Whether a server's connection to a member exists at all: through a balancer there is only one.
    pub(crate) fn has_link(&self, server: ApiServerId, member: MemberId) -> bool {
        !self.is_load_balanced() || self.routes.get(server.index()) == Some(&member)
    }

    /// Why the members of etcd do not do what they should: nobody leads, or some are apart, or were.
    pub(crate) fn failure_cause(&self) -> Cause {
        self.raft.vacant_since().and_then(|(_, cause)| cause).or(self.story)
    }

    pub(crate) fn runaway_of(&self, caller: Caller) -> Option<usize> {
        let Caller::External(client) = caller else { return None };
        self.runaways.iter().position(|runaway| runaway.client == client)
    }

    /// Whether a request comes from a client that runs away: no service level counts it.
    pub(crate) fn is_runaway(&self, caller: Caller) -> bool {
        self.runaway_of(caller).is_some()
    }

    pub(crate) fn stop_runaway(&mut self, step: u32) {
        self.runaways.iter_mut().filter(|runaway| runaway.step == step).for_each(|runaway| runaway.active = false);
    }

    /// Bytes of the object that a caller's request with this aim writes.
    pub(crate) fn bytes_written(&self, parameters: &Parameters, caller: Caller, op: ApiOp) -> u64 {
        match self.runaway_of(caller) {
            Some(runaway) => self.runaways[runaway].bytes,
            None if op.deletes() => 0,
            None => op.object_bytes(parameters),
        }
    }

    /// Adds the revision of a committed write to the database.
    pub(crate) fn record_write(&mut self, now: SimTime, request: &Request, parameters: &Parameters) {
        self.revisions.write(now, request.aim.resource());
        self.database.write(revision_bytes(request, parameters));
        self.created += u64::from(matches!(request.aim, ApiOp::Workload(Call::Create, _)));
        if let Some(runaway) = self.runaway_of(request.caller) {
            self.runaways[runaway].objects += 1;
        }
    }

    /// A member's disk is as slow as the worst of its faults, or sound.
    pub(crate) fn apply_disk_faults(&mut self, model: &Model, faults: &Faults, member: MemberId) {
        let etcd = &model.parameters.etcd;
        let (mut slow, mut stalled_until, mut latest) = (Vec::new(), SimTime::ZERO, None);
        for fault in faults.active().filter(|fault| fault.parts.contains(&Part::EtcdMember(member))) {
            match &fault.effect {
                Effect::SlowFsync { law, times } => {
                    let default = (*times <= 1).then_some(&etcd.slow_fsync);
                    slow.push((law.as_ref().or(default).cloned(), (*times).max(1)));
                }
                Effect::StallDisk => stalled_until = stalled_until.max(fault.until.unwrap_or(model.end())),
                _ => continue,
            }
            latest = fault.cause;
        }
        self.volumes.heal(member, etcd);
        self.volumes.slow_down(member, &slow);
        self.volumes.stall(member, stalled_until);
        self.volumes.blame(member, latest);
    }

    /// The member that a call of an API server goes to; `None` while it has no connection.
    #[inline]
    pub(crate) fn route(&self, now: SimTime, server: usize, from: &ApiServer, draw: &mut Draw) -> Option<MemberId> {
        if !self.is_load_balanced() {
            return from.choose_member(now, draw);
        }
        let through = *self.routes.get(server)?;
        (from.links[through.index()].state != LinkState::Broken).then_some(through)
    }

    /// When two members close the connection between them that the present cut has silenced.
    pub(crate) fn peer_timeout_at(&self, key: RunKey, etcd: &EtcdParameters, a: MemberId, b: MemberId) -> SimTime {
        first_lost(key, (a, b), self.raft.cut_since(a, b), etcd.heartbeat_interval) + etcd.peer_timeout
    }

    /// A zone with power that holds the fewest living members.
    pub(crate) fn replacement_zone(&self, key: RunKey, zones: &Zones, member: MemberId) -> Option<ZoneId> {
        let holds = |zone: &ZoneId| self.members_in(*zone).iter().filter(|other| self.raft.is_up(**other)).count();
        let lit = || (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| zones.has_power(*zone));
        let fewest = lit().map(|zone| holds(&zone)).min()?;
        let best: Vec<ZoneId> = lit().filter(|zone| holds(zone) == fewest).collect();
        let mut draw = key.draw(ZONE, u64::from(member.0), u64::from(self.raft.life(member)));
        Some(best[draw.below(best.len() as u64) as usize])
    }

    /// Whether the machine of a dead member starts by itself: its zone was dark and has power again.
    pub(crate) fn is_rebooting(&self, zones: &Zones, faults: &Faults, member: MemberId) -> bool {
        zones.has_power(self.zone_of(member)) && !faults.hold_down(Part::EtcdMember(member))
    }

    /// Whether nothing has broken since etcd's answer was computed.
    #[inline]
    pub(crate) fn is_precomputed_valid(&self, request: &Request) -> bool {
        request.breaks == self.raft.breaks() || self.has_journal()
    }

    /// Whether the member knows by now what a request waits for, though something broke meanwhile.
    pub(crate) fn can_respond(&self, now: SimTime, request: &Request, zones: &Zones) -> bool {
        let (member, leader) = (request.member, request.leader);
        let back = if member == leader {
            SimDuration::ZERO
        } else {
            zones.present_mean(self.zone_of(leader), self.zone_of(member))
        };
        if request.asks == Work::Write {
            return self.raft.learns(member, now, request.index, back).is_some_and(|at| at <= now);
        }
        let (from, at) = (request.at_member, request.commit);
        self.raft.was_confirmed((leader, member), from, (at, at + back))
    }

    /// What becomes of the entry of a write, as far as is known now.
    pub(crate) fn entry_fate(&mut self, now: SimTime, request: &Request) -> Fate {
        self.raft.fate(now, request.term, request.index)
    }

    /// Returns the error with which a member rejects a request before proposing it, if any.
    #[inline]
    pub(crate) fn rejection(&self, request: &Request, parameters: &Parameters) -> Option<Rejection> {
        if request.asks != Work::Write {
            return None;
        }
        if request.body_bytes > parameters.etcd.request_limit {
            return Some(Rejection::TooLarge);
        }
        let fits = request.aim.deletes() || self.database.has_room(request.member, revision_bytes(request, parameters));
        (!fits).then_some(Rejection::NoSpace)
    }
}

/// Returns the size in bytes of the revision that a request writes. A delete writes only a tombstone.
#[inline]
fn revision_bytes(request: &Request, parameters: &Parameters) -> u64 {
    parameters.object_bytes.revision + request.body_bytes
}
