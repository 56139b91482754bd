//! The remedies, which are the changes that the owner of an EKS cluster can make. Each remedy lists the diagnosed
//! causes that it addresses.
//!
//! To add a remedy, write a [`RemedyKind`] in the file of its topic and list it in [`REMEDY_KINDS`].

mod api_access;
mod autoscalers;
mod capacity;
mod containers;
mod control_plane;
mod demand;
mod disruption;
mod margins;
mod network;
mod node_memory;
mod nodes;
mod placement;
mod proposal;
mod replicas;
mod scenario_queries;
mod target;
mod traffic;
mod zone_redundancy;
mod zone_spread;

pub(in crate::studies) use demand::PeakDemand;
pub(super) use margins::proposals_for_margins;
pub(in crate::studies) use margins::remedy_for_margin;
pub(super) use proposal::{Effort, Proposal};
pub(super) use reports::internal::answer::format_names;
pub(super) use scenario_queries::possible_causes;
pub(super) use target::Target;
pub(in crate::studies) use zone_redundancy::SharedRoot;
pub(super) use zone_redundancy::{
    MULTI_ZONE_PREREQUISITES, ZONE_SPREADS, propose, quorums_in_too_few_zones, remedy_for_shared_root,
};

use proposal::{Caution, Edit};
use reports::diagnosis::Cause;
use sim_eks::Model;

/// One change to a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remedy {
    /// The description, such as `a NAT gateway in each zone`.
    pub name: String,
    /// The `--set` arguments that apply the change.
    pub sets: Vec<String>,
}

/// A type of change that `ekssim advise` can recommend, such as raising a CPU limit.
pub(super) struct RemedyKind {
    /// The text that tells the user what to do, such as `set a higher CPU limit for`. The names of the changed objects
    /// replace `{}`, or are appended if the text has no `{}`.
    pub title: &'static str,
    /// The causes that the remedy can remove or reduce.
    pub causes: &'static [Cause],
    pub effort: Effort,
    /// The drawback, as a sentence without a final period.
    pub drawback: &'static str,
    /// The function that computes the edits for the objects in a [`Target`]. It skips an object that already has the
    /// setting, or to which the setting does not apply.
    compute_edits: fn(&Target<'_>) -> Vec<Edit>,
}

/// All kinds of remedy. If two remedies help equally at the same cost, the search chooses the one that is listed first.
const REMEDY_KINDS: &[&RemedyKind] = &[
    &replicas::SECOND_REPLICA,
    &placement::PREFERRED_ZONE_SPREAD,
    &placement::ZONE_SPREAD,
    &placement::NODE_SPREAD,
    &placement::REMOVE_ZONE_CONSTRAINT,
    &placement::HONOR_TAINTS_IN_SPREAD,
    &placement::SCHEDULE_ANYWAY,
    &placement::PREFERRED_AFFINITY,
    &placement::TOLERATE_TAINTS,
    &placement::REMOVE_NODE_CONSTRAINTS,
    &disruption::SHORTER_TOLERATION,
    &disruption::ADD_DISRUPTION_BUDGET,
    &disruption::LOOSER_DISRUPTION_BUDGET,
    &disruption::ALWAYS_EVICT_UNHEALTHY_PODS,
    &disruption::DO_NOT_DISRUPT,
    &disruption::NOT_SAFE_TO_EVICT,
    &disruption::ZERO_MAX_UNAVAILABLE,
    &disruption::FASTER_ROLLOUT,
    &disruption::RECREATE,
    &disruption::SHORTER_GRACE_PERIOD,
    &containers::HIGHER_CPU_LIMIT,
    &containers::NO_CPU_LIMIT,
    &containers::HIGHER_CPU_REQUEST,
    &containers::NOISY_NEIGHBOR_LIMIT,
    &node_memory::MEMORY_REQUEST_AND_LIMIT,
    &containers::HIGHER_MEMORY_REQUEST,
    &containers::HIGHER_MEMORY_LIMIT,
    &containers::STARTUP_PROBE,
    &containers::LONGER_STARTUP_PROBE,
    &containers::TOLERANT_LIVENESS_PROBE,
    &containers::READINESS_PROBE,
    &containers::TOLERANT_READINESS_PROBE,
    &containers::PATIENT_PROBE,
    &containers::EARLIER_READINESS_PROBE,
    &containers::DAEMON_SET_PRIORITY,
    &containers::PULL_IF_NOT_PRESENT,
    &containers::IMAGES_FROM_ECR,
    &containers::SMALLER_IMAGE,
    &replicas::HIGHER_HPA_MAX_REPLICAS,
    &replicas::LONGER_HPA_STABILIZATION,
    &replicas::DEFAULT_HPA_SCALE_UP,
    &replicas::LOWER_HPA_CPU_TARGET,
    &replicas::MORE_REPLICAS,
    &replicas::THREE_VOTERS,
    &replicas::STANDBY,
    &replicas::FAILSAFE_MODE,
    &replicas::PARALLEL_POD_MANAGEMENT,
    &replicas::HIGHER_RESOURCE_QUOTA,
    &autoscalers::CLUSTER_AUTOSCALER_TAGS,
    &capacity::HIGHER_MAX_SIZE,
    &autoscalers::NO_CLUSTER_WIDE_LIMITS,
    &capacity::MORE_NODES,
    &capacity::MANY_MORE_NODES,
    &capacity::LARGER_NODES,
    &capacity::CLUSTER_AUTOSCALER,
    &capacity::CAPACITY_BUFFER,
    &capacity::STANDBY_AUTOSCALER,
    &autoscalers::NODE_DNS,
    &nodes::NODES_IN_ALL_ZONES,
    &nodes::NODE_IN_EACH_ZONE,
    &nodes::THIRD_ZONE,
    &nodes::SECOND_INSTANCE_TYPE,
    &nodes::INTERRUPTION_QUEUE,
    &nodes::ON_DEMAND_INSTEAD_OF_SPOT,
    &nodes::CONSOLIDATE_EMPTY_ONLY,
    &nodes::SUSPEND_AZ_REBALANCE,
    &nodes::NODE_AUTO_REPAIR,
    &nodes::FASTER_NODE_GROUP_UPDATE,
    &nodes::UNLIMITED_CPU_CREDITS,
    &nodes::LARGER_ROOT_VOLUME,
    &traffic::IP_TARGETS,
    &traffic::LOAD_BALANCER_IN_ALL_ZONES,
    &traffic::PRE_STOP,
    &traffic::READINESS_GATE,
    &traffic::GRACEFUL_SHUTDOWN,
    &traffic::FASTER_HEALTH_CHECKS,
    &traffic::CROSS_ZONE_LOAD_BALANCING,
    &traffic::REMOVE_TRAFFIC_DISTRIBUTION,
    &traffic::LONGER_DEREGISTRATION_DELAY,
    &traffic::RESERVED_LOAD_BALANCER_CAPACITY,
    &traffic::LONGER_KEEP_ALIVE,
    &traffic::KEEP_ALIVE_PINGS,
    &traffic::CLIENT_SIDE_ROUND_ROBIN,
    &traffic::RETRY_BUDGET,
    &traffic::DROP_ABANDONED_REQUESTS,
    &traffic::PREFER_CLOSE,
    &traffic::CLIENT_RETRIES,
    &network::NAT_IN_EACH_ZONE,
    &api_access::API_SERVER_INBOUND_RULE,
    &network::WEBHOOK_INBOUND_RULE,
    &api_access::PUBLIC_ACCESS_CIDRS,
    &api_access::CLIENTS_IN_VPC,
    &api_access::PRIVATE_ACCESS,
    &network::VPC_ENDPOINTS,
    &network::ZONAL_AUTOSHIFT,
    &network::FEWER_WARM_IP_ADDRESSES,
    &network::LOWER_POD_LIMIT,
    &network::PREFIX_DELEGATION,
    &network::LARGER_VPC,
    &network::MORE_COREDNS_REPLICAS,
    &network::HIGHER_COREDNS_MEMORY_LIMIT,
    &network::NODE_LOCAL_DNS,
    &network::STANDBY_DATABASE,
    &network::FASTER_RECONNECTION,
    &network::MULTI_AZ_DB_CLUSTER,
    &control_plane::NODE_NAME_FIELD_SELECTOR,
    &control_plane::CLIENT_RATE_LIMIT,
    &control_plane::WATCH_INSTEAD_OF_LIST,
    &control_plane::LARGER_CONTROL_PLANE_TIER,
    &control_plane::WEBHOOK_EXEMPTS_ITSELF,
    &control_plane::WEBHOOK_FAILS_OPEN,
];

/// The remedies that have a cost which the simulator's cost estimate does not include.
const KINDS_WITH_UNSIMULATED_COSTS: [&RemedyKind; 9] = [
    &api_access::CLIENTS_IN_VPC,
    &autoscalers::CLUSTER_AUTOSCALER_TAGS,
    &network::STANDBY_DATABASE,
    &network::MULTI_AZ_DB_CLUSTER,
    &traffic::RESERVED_LOAD_BALANCER_CAPACITY,
    &capacity::CLUSTER_AUTOSCALER,
    &capacity::HIGHER_MAX_SIZE,
    &autoscalers::NO_CLUSTER_WIDE_LIMITS,
    &nodes::UNLIMITED_CPU_CREDITS,
];

/// The remedies that loosen a rule that the owner wrote. They are only ever questions.
const KINDS_THAT_WEAKEN_A_SAFEGUARD: [&RemedyKind; 8] = [
    &placement::REMOVE_ZONE_CONSTRAINT,
    &placement::SCHEDULE_ANYWAY,
    &placement::PREFERRED_AFFINITY,
    &placement::TOLERATE_TAINTS,
    &placement::REMOVE_NODE_CONSTRAINTS,
    &disruption::SHORTER_GRACE_PERIOD,
    &replicas::PARALLEL_POD_MANAGEMENT,
    &control_plane::WEBHOOK_FAILS_OPEN,
];

/// The remedies that also apply to the path of synthetic requests. The others concern load, or the requests' clients.
const KINDS_FOR_SYNTHETIC_REQUESTS: [&RemedyKind; 9] = [
    &traffic::IP_TARGETS,
    &traffic::LOAD_BALANCER_IN_ALL_ZONES,
    &traffic::PRE_STOP,
    &traffic::READINESS_GATE,
    &traffic::GRACEFUL_SHUTDOWN,
    &traffic::FASTER_HEALTH_CHECKS,
    &traffic::CROSS_ZONE_LOAD_BALANCING,
    &traffic::LONGER_DEREGISTRATION_DELAY,
    &traffic::KEEP_ALIVE_PINGS,
];

impl RemedyKind {
    /// Returns the edits for the stated traffic, followed by any further ones for the synthetic requests.
    fn edits_for(&self, target: &Target<'_>) -> Vec<Edit> {
        let mut edits = (self.compute_edits)(target);
        let applies = KINDS_FOR_SYNTHETIC_REQUESTS.iter().any(|kind| kind.title == self.title);
        if let Some(model) = applies.then(|| target.model.with_synthetic_traffic()).flatten() {
            let mut further = (self.compute_edits)(&Target { model: &model, ..*target });
            further.retain(|edit| !edits.contains(edit));
            edits.extend(further);
        }
        edits
    }

    /// Returns whether this remedy is only reliable if `other` is applied too. This is true if this remedy adds
    /// capacity and `other` raises resource requests. With requests that are too low, the scheduler can still pack the
    /// busy pods onto one node, so more nodes help only by chance. A smaller image relies on a larger root volume,
    /// because the smaller size may not be achievable.
    pub fn relies_on(&self, other: &RemedyKind) -> bool {
        let is_request = [
            &containers::HIGHER_CPU_REQUEST,
            &containers::HIGHER_MEMORY_REQUEST,
            &node_memory::MEMORY_REQUEST_AND_LIMIT,
        ]
        .iter()
        .any(|kind| kind.title == other.title);
        is_request && self.causes.contains(&Cause::NoSpareCapacity)
            || (self.title, other.title) == (containers::SMALLER_IMAGE.title, nodes::LARGER_ROOT_VOLUME.title)
    }

    /// Returns whether the remedy works by stopping the service for a short time.
    pub fn causes_downtime(&self) -> bool {
        self.title == disruption::RECREATE.title
    }

    fn weakens_safeguard(&self) -> bool {
        KINDS_THAT_WEAKEN_A_SAFEGUARD.iter().any(|kind| kind.title == self.title)
    }

    pub fn has_unsimulated_costs(&self) -> bool {
        KINDS_WITH_UNSIMULATED_COSTS.iter().any(|kind| kind.title == self.title)
    }
}

/// Returns the proposed changes that address `target.cause`, one for each applicable kind of remedy.
pub(super) fn proposals(target: &Target<'_>) -> Vec<Proposal> {
    let kinds = REMEDY_KINDS.iter().filter(|kind| kind.causes.contains(&target.cause));
    kinds.filter_map(|kind| Proposal::new(kind, target.cause, kind.edits_for(target))).collect()
}

/// Returns the changes that could help a model, without running or diagnosing the model. They are the remedies for
/// every cause that is possible in the model's scenario.
///
/// They include changes that only the cluster's owner can tell are safe. The name of such a remedy says what to check.
///
/// Applying a returned remedy can fail. For example, the remedy may change a Deployment that the scenario file does not
/// list.
pub fn remedies_for(model: &Model) -> Vec<Remedy> {
    let demand = PeakDemand::estimate(model);
    let mut remedies: Vec<Remedy> = Vec::new();
    for cause in possible_causes(model) {
        for proposal in
            proposals(&Target { model, demand: &demand, cause, diagnosed_subjects: &[], is_cluster_wide: true })
        {
            let remedy = proposal.to_remedy();
            if !remedies.contains(&remedy) {
                remedies.push(remedy);
            }
        }
    }
    remedies
}

/// Quotes a name for a `--set` path if necessary.
fn quote_path_segment(name: &str) -> String {
    if name.contains(['.', '[', '"']) { format!("{name:?}") } else { name.to_owned() }
}

/// Formats strings as a list value for `--set`.
fn format_list_value<T: AsRef<str>>(texts: impl IntoIterator<Item = T>) -> String {
    let texts: Vec<String> = texts.into_iter().map(|text| format!("{:?}", text.as_ref())).collect();
    format!("[{}]", texts.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_a_cause_and_a_one_sentence_drawback() {
        for kind in REMEDY_KINDS {
            assert!(!kind.causes.is_empty(), "{}", kind.title);
            assert!(!kind.drawback.is_empty() && !kind.drawback.contains(". "), "{}", kind.title);
        }
    }
}
