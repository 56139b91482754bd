//! The changes that are worth a trial: what the owner of a cluster can do, where the cluster lacks it and the run can show it.

mod network;
mod nodes;
mod traffic;
mod workloads;

use sim_eks::plan::{Change, Disturbance, Victims};
use sim_eks::{Model, Plan};

/// One change to a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remedy {
    /// In words: `a NAT gateway in each zone`.
    pub name: String,
    /// The arguments of `--set` that make it.
    pub sets: Vec<String>,
}

/// Every kind of remedy; each says whether it applies. The most common ones come first.
const KINDS: &[fn(&Model) -> Option<Remedy>] = &[
    traffic::pre_stop_and_gate,
    traffic::retry_budget,
    traffic::keep_alive_pings,
    traffic::client_retries,
    traffic::balanced_calls,
    traffic::twice_the_pods,
    traffic::faster_checks,
    traffic::prefer_close,
    network::nat_in_each_zone,
    network::both_endpoints,
    nodes::one_more_in_each_zone,
    workloads::shorter_toleration,
    network::vpc_endpoints,
    nodes::room_for_a_zone,
    nodes::third_zone,
    nodes::cluster_autoscaler,
    nodes::karpenter,
    nodes::standby_autoscaler,
    nodes::higher_maximum,
    nodes::more_instance_types,
    nodes::on_demand,
    nodes::no_rebalancing,
    nodes::larger_tier,
    network::zonal_shift,
    network::fewer_warm_addresses,
    network::larger_vpc,
    workloads::one_more_replica,
    workloads::capacity_buffer,
    workloads::spread,
    workloads::preferred_spread,
    workloads::budget,
    workloads::looser_budget,
    workloads::looser_shared_budgets,
    workloads::images_from_ecr,
    workloads::memory_limit,
    workloads::webhooks_fail_open,
];

/// The changes that could help a model. A scenario may still refuse one, such as a setting of a Deployment that it does not list.
pub fn remedies_for(model: &Model) -> Vec<Remedy> {
    KINDS.iter().filter_map(|kind| kind(model)).collect()
}

/// A remedy, if it has anything to set.
fn remedy(name: impl Into<String>, sets: impl IntoIterator<Item = impl Into<String>>) -> Option<Remedy> {
    let sets: Vec<String> = sets.into_iter().map(Into::into).collect();
    (!sets.is_empty()).then(|| Remedy { name: name.into(), sets })
}

/// A name in a path of `--set`, in quotes where it needs them.
fn quoted(name: &str) -> String {
    if name.contains(['.', '[', '"']) { format!("{name:?}") } else { name.to_owned() }
}

fn happens(plan: &Plan, is_meant: impl Fn(&Change) -> bool) -> bool {
    plan.steps.iter().any(|step| is_meant(&step.change))
}

/// Whether a fault strikes a zone or its nodes, or the cluster leaves one.
fn strikes_a_zone(plan: &Plan) -> bool {
    happens(plan, |change| change.zone().is_some() || matches!(change, Change::ShiftCluster { .. }))
}

/// Whether nodes may turn NotReady with pods on them.
fn loses_nodes(plan: &Plan) -> bool {
    use Disturbance::{KubeletStop, NodeCredentials, Partition, Reboot, Stop, Termination};
    happens(plan, |change| match change {
        Change::Disturbance { what, .. } => matches!(
            what,
            Termination(_) | Stop(_) | Reboot(_) | Partition(Victims::Nodes(_)) | KubeletStop(_) | NodeCredentials(..)
        ),
        other => other.zone().is_some() || matches!(other, Change::NatLoss { .. }),
    })
}

/// Whether nodes are drained, so that disruption budgets count.
fn drains(plan: &Plan) -> bool {
    use Change::*;
    happens(plan, |change| {
        matches!(
            change,
            DrainNodes { .. }
                | UpdateNodeGroup { .. }
                | NewAmi { .. }
                | PatchFargate
                | SpotReclaim { .. }
                | ScaleNodeGroup { .. }
        )
    })
}

/// Whether pods may look for room in the run.
fn needs_room(plan: &Plan) -> bool {
    let comes_by_itself = plan.deployments.iter().any(|of| of.control.autoscaler.is_some() || of.control.job.is_some());
    let grows = happens(plan, |change| change.resizes() || matches!(change, Change::UpdateDeployment { .. }));
    plan.steps.is_empty()
        || plan.pod_trace.is_some()
        || comes_by_itself
        || grows
        || strikes_a_zone(plan)
        || loses_nodes(plan)
        || drains(plan)
}

/// The zones of the cluster's subnets.
fn zones(plan: &Plan) -> usize {
    plan.cluster.zones.iter().filter(|zone| zone.in_cluster).count()
}
