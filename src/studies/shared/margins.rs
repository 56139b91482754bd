//! The margins of each workload: how much more memory, startup time and load it survives.
//!
//! ```text
//! measurements and container history -> need; limits, probes and nodes -> ceiling; ceiling / need - 1 = margin
//! ```
//!
//! Nothing has a margin without a measurement. `headroom` lists the margins, `audit` makes a weakness of a thin one, and
//! `diff` a regression of a change that leaves one. A *rehearsal* is the run that shows what users see when it runs out.

mod load;
mod memory;
mod rehearsal;
mod startup;
mod wording;

pub(crate) use load::load_margins;
pub(crate) use wording::{Crash, not_judged, thinnest_passing, unjudged_resources};

use reports::diagnosis::Cause;
use sim_eks::Model;
use sim_eks::objects::{Container, ContainerHistory};
use sim_eks::plan::{NodeGroup, Offering};
use sim_eks::spec::ServiceGraph;
use sim_kernel::CompactSort;
use std::cell::OnceCell;

/// The growth that a measured use must survive, for memory and for every limit of the cluster. The value is an assumption.
pub(crate) const THIN_MARGIN: f64 = 0.05;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Resource {
    /// In MiB, of one container.
    Memory,
    /// In seconds.
    Startup,
    /// In millicores or busy pods, of all replicas together.
    Load,
}

/// The setting that a need runs into.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bound {
    MemoryLimit,
    NodeMemory,
    /// The memory of an observed node, which the need of all its pods shares. It holds the usage of one own pod, in MiB.
    SharedNode(u64),
    /// The kind of probe: `startup` or `liveness`.
    Probe(&'static str),
    CpuLimit,
    NodeCpu,
    Workers,
}

/// What is known about a need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    Measured,
    /// Measured, of software that takes a fixed amount of memory or fills its limit with caches.
    ByDesign,
    /// Derived from a measurement of something else, such as the whole pod.
    Estimated,
    /// The real need is higher, because the container was killed when it got that far.
    Killed {
        pods: u32,
        restarts: u32,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Margin {
    pub workload: usize,
    /// The container's name, unless it is the only one or the margin is that of the whole pod.
    pub container: Option<String>,
    pub is_sidecar: bool,
    pub resource: Resource,
    /// In the unit of `resource`, and above zero.
    pub need: f64,
    pub ceiling: f64,
    pub bound: Bound,
    pub evidence: Evidence,
}

impl Resource {
    /// Returns the margin below which ordinary variation can use it up. The values are assumptions.
    pub fn margin_min(self) -> f64 {
        match self {
            Resource::Memory => THIN_MARGIN,
            Resource::Startup => 0.1,
            Resource::Load => 0.0,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Resource::Memory => "memory",
            Resource::Startup => "startup",
            Resource::Load => "load",
        }
    }
}

impl Margin {
    /// Returns the margins of memory and startup time, the thinnest first.
    pub fn all(model: &Model) -> Vec<Margin> {
        let (mut margins, nodes, autoscalers) = (Vec::new(), FittingNodes::of(model), model.pod_autoscalers());
        for workload in judged_workloads(model) {
            margins.extend(memory::margins(&nodes, workload, autoscalers.get(workload).is_some_and(Option::is_some)));
            margins.extend(startup::margin(model, workload));
        }
        margins.compact_sort_by(|a, b| b.decides().cmp(&a.decides()).then(a.spare().total_cmp(&b.spare())));
        margins
    }

    /// Returns what the margin is about, which is the same in every version of a cluster.
    pub fn identity(&self, model: &Model) -> (String, Resource, bool, Option<String>) {
        let (is_of_node, sidecar) =
            (matches!(self.bound, Bound::SharedNode(_)), self.container.clone().filter(|_| self.is_sidecar));
        (model.workload_full_name(self.workload), self.resource, is_of_node, sidecar)
    }

    /// Returns the fraction by which the need can grow. It is negative if the need exceeds the ceiling.
    pub fn spare(&self) -> f64 {
        self.ceiling / self.need - 1.0
    }

    /// Returns the fraction of the ceiling that is used.
    pub fn used(&self) -> f64 {
        self.need / self.ceiling.max(1.0)
    }

    pub fn is_thin(&self) -> bool {
        self.spare() < self.resource.margin_min() - 1e-9
    }

    /// Returns whether the margin is thin, and known well enough to fail a check.
    pub fn decides(&self) -> bool {
        match self.evidence {
            Evidence::Measured | Evidence::Killed { .. } => self.is_thin(),
            Evidence::ByDesign => self.spare() < 0.0,
            Evidence::Estimated => false,
        }
    }

    pub fn cause(&self) -> Cause {
        match (self.resource, self.evidence) {
            (Resource::Memory, Evidence::Killed { .. }) => Cause::OomKill,
            (Resource::Memory, _) => Cause::MemoryMargin,
            (Resource::Startup, _) => Cause::StartupMargin,
            (Resource::Load, _) => Cause::TooFewReplicas,
        }
    }
}

/// Returns the Deployments, StatefulSets and DaemonSets that have pods.
fn judged_workloads(model: &Model) -> impl Iterator<Item = usize> {
    (0..model.workload_count()).filter(|index| {
        model.deployments.get(*index).is_none_or(|workload| workload.replicas > 0 && workload.control.job.is_none())
    })
}

fn history_of(model: &Model, workload: usize) -> &[ContainerHistory] {
    let all = &model.objects.measured.containers;
    if all.is_empty() { &[] } else { all.get(&model.workload_full_name(workload)).map_or(&[], Vec::as_slice) }
}

pub(crate) fn main_container(model: &Model, workload: usize) -> Option<&Container> {
    model.containers_of(workload).iter().find(|container| container.is_main)
}

/// The node groups and NodePools that can run each Deployment and StatefulSet of a model.
pub(crate) struct FittingNodes<'m> {
    model: &'m Model,
    groups: OnceCell<Vec<Vec<usize>>>,
}

impl<'m> FittingNodes<'m> {
    pub fn of(model: &'m Model) -> FittingNodes<'m> {
        FittingNodes { model, groups: OnceCell::new() }
    }

    fn groups(&self, workload: usize) -> impl Iterator<Item = &'m NodeGroup> + Clone {
        let indices = self.groups.get_or_init(|| sim_eks::preflight::fitting_groups(self.model)).get(workload);
        indices.into_iter().flatten().map(|index| &self.model.cluster.node_groups[*index])
    }

    /// Returns the instance types that can run a workload. A DaemonSet has none.
    pub fn offerings(&self, workload: usize) -> impl Iterator<Item = &'m Offering> + Clone {
        self.groups(workload).flat_map(|group| &group.offerings)
    }
}

/// Returns the name of a workload's service, or of the workload itself if it has none.
pub(crate) fn service_of(model: &Model, graph: &ServiceGraph, workload: usize) -> String {
    let service = graph.services_of(workload).first().map(|index| graph.services()[*index].name.clone());
    service.unwrap_or_else(|| model.workload_full_name(workload))
}

/// Returns the name by which a team accepts a thin margin or a crash of a workload.
pub(crate) fn weakness_name(model: &Model, graph: &ServiceGraph, workload: usize, cause: Cause) -> String {
    format!("{}:{}", cause.name(), service_of(model, graph, workload))
}
