//! The traffic simulations of a run. Both see the same cluster, and neither sees the other's requests.
//!
//! Synthetic requests run in a second `sim-traffic` simulation, so that they cannot change the load or the random draws
//! of stated traffic. At the end of a run, `metrics/service_outages/` joins the service graph with the failed requests
//! of both into one downtime for each service.

use super::state::TrafficState;
use crate::ids::{PodId, WorkloadId};
use std::ops::{Index, IndexMut};

/// The origin of simulated requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TrafficKind {
    /// The traffic that the input states, or that was measured.
    Stated,
    /// The requests of [`crate::objects::SyntheticTraffic`].
    Synthetic,
}

/// One simulation for each kind of traffic that the model has.
#[derive(Clone, Default)]
pub(crate) struct TrafficSimulations {
    pub stated: Option<Box<TrafficState>>,
    pub synthetic: Option<Box<TrafficState>>,
}

impl TrafficSimulations {
    pub fn is_any(&self) -> bool {
        self.stated.is_some() || self.synthetic.is_some()
    }

    /// Returns the kinds that are simulated, stated traffic first.
    pub fn kinds(&self) -> impl Iterator<Item = TrafficKind> + use<> {
        let stated = self.stated.as_ref().map(|_| TrafficKind::Stated);
        stated.into_iter().chain(self.synthetic.as_ref().map(|_| TrafficKind::Synthetic))
    }

    /// Returns whether the pods of the AWS Load Balancer Controller elect their leader.
    pub(super) fn elects_lb_leader(&self) -> bool {
        self.stated.as_ref().is_some_and(|stated| stated.lb_controller.is_some())
    }

    /// Returns the kinds whose simulation knows about a pod.
    pub(super) fn kinds_with(&self, pod: PodId) -> impl Iterator<Item = TrafficKind> + use<> {
        let kind_with_pod =
            |state: &Option<Box<TrafficState>>| Some(state.as_ref().filter(|it| it.pods.contains_key(&pod))?.kind);
        kind_with_pod(&self.stated).into_iter().chain(kind_with_pod(&self.synthetic))
    }

    /// Returns the first simulation in which a workload receives requests, and its index in that `traffic.servers`.
    pub fn server_of(&self, workload: WorkloadId) -> Option<(&TrafficState, usize)> {
        self.kinds().find_map(|kind| Some((&self[kind], self[kind].server_index_of(workload)?)))
    }
}

impl Index<TrafficKind> for TrafficSimulations {
    type Output = TrafficState;

    fn index(&self, kind: TrafficKind) -> &TrafficState {
        let state = if kind == TrafficKind::Stated { &self.stated } else { &self.synthetic };
        state.as_deref().expect("the model has this kind of traffic")
    }
}

impl IndexMut<TrafficKind> for TrafficSimulations {
    fn index_mut(&mut self, kind: TrafficKind) -> &mut TrafficState {
        let state = if kind == TrafficKind::Stated { &mut self.stated } else { &mut self.synthetic };
        state.as_deref_mut().expect("the model has this kind of traffic")
    }
}
