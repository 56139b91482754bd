//! etcd: consensus among its members, the machines and disks below them, and what they hold.

use crate::cause::Cause;
use crate::control_plane_placement::{CONTROL_PLANE_ZONES, Placement};
use crate::engine::clients::runaway::Runaway;
use crate::engine::etcd::consensus::Etcd;
use crate::engine::etcd::consensus::MemberReplacement;
use crate::engine::etcd::cpu::EtcdMachines;
use crate::engine::etcd::journal::Journal;
use crate::engine::etcd::revisions::Revisions;
use crate::engine::etcd::storage::Database;
use crate::engine::etcd::volume::LogVolumes;
use crate::engine::metrics::gauge::Gauge;
use crate::engine::settings::first_routes;
use crate::ids::MemberId;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{RunKey, SimDuration, SimTime};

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
        }
    }
}
