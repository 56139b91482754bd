//! Public methods that are kept only for backward compatibility. The engine does not use them.

use crate::api_op::WorkKind;
use crate::engine::api_server::requests::Request;
use crate::engine::cluster::pod::{Pod, PodChange};
use crate::engine::fargate::launcher::Fargate;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::ids::OfferingId;
use crate::plan::ZoneId;
use sim_kernel::SimTime;

impl Karpenter {
    /// Marks an offering as unavailable in a zone until `until`.
    pub fn is_refused(&mut self, offering: OfferingId, zone: ZoneId, until: SimTime) {
        self.refused_offerings.push((offering, zone, until));
    }

    /// Returns whether Karpenter may try to launch an offering in a zone: the offering is not marked as unavailable
    /// there.
    pub fn may_ask(&self, now: SimTime, offering: OfferingId, zone: ZoneId) -> bool {
        !self.refused_offerings.iter().any(|&(refused, at, until)| (refused, at) == (offering, zone) && now < until)
    }
}

impl Request {
    /// Returns the kind of etcd operation that the request is currently performing.
    #[deprecated(since = "0.2.0", note = "read the field `asks`")]
    pub fn asks(&self) -> WorkKind {
        self.asks
    }
}

impl Pod {
    /// Sets the pod's Ready condition and returns whether it changed.
    #[deprecated(since = "0.2.0", note = "use `new_readiness` and `becomes`")]
    pub fn becomes_ready(&mut self, ready: bool) -> bool {
        let Some(ready) = self.new_readiness(ready) else { return false };
        self.apply_change(PodChange::Readiness(ready));
        true
    }
}

impl Fargate {
    /// Returns the zone in which a Fargate profile should launch its next micro-VM. Among the profile's zones that have
    /// capacity, this is the first one with the fewest micro-VMs. Returns `None` if no zone has capacity.
    pub fn zone_for(&self, profile: usize, lacks_capacity: impl Fn(ZoneId) -> bool) -> Option<ZoneId> {
        let with_capacity = self.micro_vms_by_zone(profile).filter(|(zone, _)| !lacks_capacity(*zone));
        with_capacity.min_by_key(|(_, running)| *running).map(|(zone, _)| zone)
    }
}
