//! The CPU of nodes: the one place where requests, `load`, stress and starting containers compete.
//!
//! Amounts are millicores, and work is millicore-seconds. Only pods that can use CPU are kept, and only their nodes.
//! Requests run in `sim-traffic`, within the shares that [`node::NodeCpu::plan`] gives them. All other work is a fluid,
//! which gets its share of what the requests have left.

pub(crate) mod instance;
pub(crate) mod node;
pub(crate) mod profile;
mod samples;
pub(crate) mod sharing;
pub(crate) mod tenant;
pub(crate) mod usage;

use crate::ids::{NodeId, PodId};
use node::{NodeCpu, Syncs};
use profile::Profile;
use samples::Samples;
use std::collections::BTreeMap;
use tenant::Tenant;
use usage::PodUsage;

/// The CPU of all nodes on which something uses it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cpu {
    /// By workload.
    pub profiles: Vec<Profile>,
    /// Boxed, since a node leaves the map while its tenants change.
    pub nodes: BTreeMap<NodeId, Box<NodeCpu>>,
    pub samples: Samples,
    /// The totals of the containers that have ended, by the entity of their pod.
    pub ended: BTreeMap<u64, PodUsage>,
    pub syncs: Syncs,
    /// Whether no pod and no `load` has changed since the loads were divided.
    pub are_loads_spread: bool,
    /// Whether nothing has changed since the last scrape.
    pub are_samples_current: bool,
}

impl Cpu {
    pub fn tenant(&self, pod: PodId, node: NodeId) -> Option<&Tenant> {
        self.nodes.get(&node)?.tenants.iter().find(|tenant| tenant.pod == pod)
    }

    pub fn tenants(&self) -> impl Iterator<Item = &Tenant> {
        self.nodes.values().flat_map(|node| &node.tenants)
    }

    /// Brings the totals of all nodes up to the latest sync.
    pub fn wake_all(&mut self) {
        self.nodes.values_mut().for_each(|node| node.wake(self.syncs, &self.profiles));
    }

    /// Keeps the totals of a container that has ended.
    pub fn retire(&mut self, tenant: Tenant) {
        if tenant.usage.seconds > 0.0 {
            self.ended.entry(tenant.entity).and_modify(|sum| sum.add(&tenant.usage)).or_insert(tenant.usage);
        }
    }
}
