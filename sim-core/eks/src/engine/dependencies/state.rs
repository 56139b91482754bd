//! The dependencies outside the cluster, and what has been reported of each.

use crate::cause::Cause;
use crate::engine::dependencies::failover::{DependencyState, Response};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::DependencyOutage;
use sim_kernel::{RunKey, SimTime};

/// One dependency of a run.
#[derive(Clone)]
pub(crate) struct Tracked {
    pub state: DependencyState,
    pub outages: Vec<DependencyOutage>,
    pub failovers: u64,
    /// Its latest timeline event, or the fault that is about to cause one.
    pub latest: Cause,
    /// The last timer that was set.
    pub timer: Option<SimTime>,
    /// The servers that stand for its instances in the traffic.
    pub stand_ins: Vec<StandIn>,
}

/// A server of `sim-traffic` that stands for an instance, with what the stream has been told of it.
#[derive(Clone)]
pub(crate) struct StandIn {
    pub id: sim_traffic::PodId,
    pub instance: usize,
    pub zone: ZoneId,
    pub response: Response,
    pub is_listed: bool,
}

/// The dependencies of a model, healthy and in their zones.
pub(crate) fn of(model: &Model, key: RunKey) -> Vec<Tracked> {
    let zones = (0..).map(ZoneId).zip(&model.cluster.zones).filter(|(_, zone)| zone.in_cluster);
    let zones: Vec<ZoneId> = zones.map(|(id, _)| id).collect();
    let tracked = |spec| Tracked {
        state: DependencyState::new(spec, &zones, key),
        outages: Vec::new(),
        failovers: 0,
        latest: None,
        timer: None,
        stand_ins: Vec::new(),
    };
    model.objects.dependencies.iter().map(tracked).collect()
}
