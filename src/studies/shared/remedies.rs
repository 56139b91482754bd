//! The remedies, which are the changes that the owner of an EKS cluster can make. The table of causes says which
//! of them address each cause.
//!
//! To add a remedy, name a new [`RemedyId`] in its cause's row, and write its [`RemedyKind`] in the file of its topic.

mod api_access;
mod autoscalers;
mod batch_work;
mod capacity;
mod choice;
mod containers;
mod control_plane;
mod demand;
mod disruption;
mod margins;
mod network;
mod node_memory;
mod nodes;
mod placement;
mod platform_practice;
mod proposal;
mod replicas;
mod scenario_queries;
mod target;
mod traffic;
mod versions;
mod zone_redundancy;
mod zone_spread;

pub(crate) use batch_work::Evictor;
pub(crate) use choice::own_remedies;
pub(crate) use demand::PeakDemand;
pub(crate) use margins::{proposals_for_margins, remedy_for_margin};
pub(crate) use platform_practice::{assumed_requests, careful_settings};
pub(crate) use proposal::{Effort, Proposal, raise_counts};
pub(crate) use reports::results::short_answer::format_names;
pub(crate) use scenario_queries::{can_lose_nodes, has_node_drains, possible_causes};
pub(crate) use target::Target;
pub(crate) use zone_redundancy::quorums_in_too_few_zones;

use super::settings::quote_path_segment;
pub(crate) use proposal::EditedObject;
use proposal::{Caution, Edit};
use reports::diagnosis::Cause;
use reports::diagnosis::cause::RemedyId;

/// One change to a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remedy {
    /// The description, such as `a NAT gateway in each zone`.
    pub name: String,
    /// The `--set` arguments that apply the change.
    pub sets: Vec<String>,
}

/// A type of change that `ekssim advise` can recommend, such as raising a CPU limit.
pub(crate) struct RemedyKind {
    /// The text that tells the user what to do, such as `set a higher CPU limit for`. The names of the changed objects
    /// replace `{}`, or are appended if the text has no `{}`.
    pub title: &'static str,
    traits: &'static [Trait],
    pub effort: Effort,
    /// The drawback, as a sentence without a final period.
    pub drawback: &'static str,
    /// The function that computes the edits for the objects in a [`Target`]. It skips an object that already has the
    /// setting, or to which the setting does not apply.
    compute_edits: fn(&Target<'_>) -> Vec<Edit>,
}

/// A property that some remedies share.
#[derive(PartialEq)]
pub(crate) enum Trait {
    /// It has a cost that the simulator's estimate does not include.
    UnsimulatedCost,
    /// It loosens a rule that the owner wrote, so it is only ever a question.
    WeakensSafeguard,
    /// It also applies to the path of synthetic requests. The others concern load, or the requests' clients.
    AppliesToSyntheticRequests,
    /// It works by stopping the service for a short time.
    CausesDowntime,
    RaisesRequests,
}

/// Returns the definition of a remedy. One with several sizes has one for each, and they differ only in their edits.
pub(crate) fn definitions(remedy: RemedyId) -> &'static [RemedyKind] {
    match remedy {
        RemedyId::SecondReplica => &[replicas::SECOND_REPLICA],
        RemedyId::SecondReplicaOnFargate => &[replicas::SECOND_REPLICA_ON_FARGATE],
        RemedyId::PreferredZoneSpread => &[placement::PREFERRED_ZONE_SPREAD],
        RemedyId::ZoneSpread => &[placement::ZONE_SPREAD],
        RemedyId::SpreadByRevision => &[placement::SPREAD_BY_REVISION],
        RemedyId::NodeSpread => &[placement::NODE_SPREAD],
        RemedyId::RemoveZoneConstraint => &[placement::REMOVE_ZONE_CONSTRAINT],
        RemedyId::HonorTaintsInSpread => &[placement::HONOR_TAINTS_IN_SPREAD],
        RemedyId::ScheduleAnyway => &[placement::SCHEDULE_ANYWAY],
        RemedyId::PreferredAffinity => &[placement::PREFERRED_AFFINITY],
        RemedyId::TolerateTaints => &[placement::TOLERATE_TAINTS],
        RemedyId::RemoveNodeConstraints => &[placement::REMOVE_NODE_CONSTRAINTS],
        RemedyId::OneUnavailable => &[disruption::ONE_UNAVAILABLE],
        RemedyId::RouteThroughNodes => &[traffic::ROUTE_THROUGH_NODES],
        RemedyId::ShorterToleration => &[disruption::SHORTER_TOLERATION],
        RemedyId::AddDisruptionBudget => &[disruption::ADD_DISRUPTION_BUDGET],
        RemedyId::LooserDisruptionBudget => &[disruption::LOOSER_DISRUPTION_BUDGET],
        RemedyId::AlwaysEvictUnhealthyPods => &[disruption::ALWAYS_EVICT_UNHEALTHY_PODS],
        RemedyId::DoNotDisrupt => &[disruption::DO_NOT_DISRUPT],
        RemedyId::NotSafeToEvict => &[disruption::NOT_SAFE_TO_EVICT],
        RemedyId::ZeroMaxUnavailable => &[disruption::ZERO_MAX_UNAVAILABLE],
        RemedyId::FasterRollout => &[disruption::FASTER_ROLLOUT],
        RemedyId::Recreate => &[disruption::RECREATE],
        RemedyId::ShorterGracePeriod => &[disruption::SHORTER_GRACE_PERIOD],
        RemedyId::HigherCpuLimit => &[containers::HIGHER_CPU_LIMIT],
        RemedyId::NoCpuLimit => &[containers::NO_CPU_LIMIT],
        RemedyId::HigherCpuRequest => &[containers::HIGHER_CPU_REQUEST],
        RemedyId::NoisyNeighborLimit => &[containers::NOISY_NEIGHBOR_LIMIT],
        RemedyId::MemoryRequestAndLimit => &[node_memory::MEMORY_REQUEST_AND_LIMIT],
        RemedyId::HigherMemoryRequest => &[containers::HIGHER_MEMORY_REQUEST],
        RemedyId::HigherMemoryLimit => &[containers::HIGHER_MEMORY_LIMIT],
        RemedyId::StartupProbe => &[containers::STARTUP_PROBE],
        RemedyId::LongerStartupProbe => &[containers::LONGER_STARTUP_PROBE],
        RemedyId::TolerantLivenessProbe => &[containers::TOLERANT_LIVENESS_PROBE],
        RemedyId::ReadinessProbe => &[containers::READINESS_PROBE],
        RemedyId::TolerantReadinessProbe => &[containers::TOLERANT_READINESS_PROBE],
        RemedyId::PatientProbe => &[containers::PATIENT_PROBE],
        RemedyId::EarlierReadinessProbe => &[containers::EARLIER_READINESS_PROBE],
        RemedyId::DaemonSetPriority => &[containers::DAEMON_SET_PRIORITY],
        RemedyId::PullIfNotPresent => &[containers::PULL_IF_NOT_PRESENT],
        RemedyId::ImagesFromEcr => &[containers::IMAGES_FROM_ECR],
        RemedyId::SmallerImage => &[containers::SMALLER_IMAGE],
        RemedyId::HigherHpaMaxReplicas => &[replicas::HIGHER_HPA_MAX_REPLICAS],
        RemedyId::LongerHpaStabilization => &[replicas::LONGER_HPA_STABILIZATION],
        RemedyId::DefaultHpaScaleUp => &[replicas::DEFAULT_HPA_SCALE_UP],
        RemedyId::LowerHpaCpuTarget => &[replicas::LOWER_HPA_CPU_TARGET],
        RemedyId::MoreReplicas => &[replicas::MORE_REPLICAS],
        RemedyId::ThreeVoters => &[replicas::THREE_VOTERS],
        RemedyId::Standby => &[replicas::STANDBY],
        RemedyId::FailsafeMode => &[replicas::FAILSAFE_MODE],
        RemedyId::ParallelPodManagement => &[replicas::PARALLEL_POD_MANAGEMENT],
        RemedyId::HigherResourceQuota => &[replicas::HIGHER_RESOURCE_QUOTA],
        RemedyId::ClusterAutoscalerTags => &[autoscalers::CLUSTER_AUTOSCALER_TAGS],
        RemedyId::HigherMaxSize => &[capacity::HIGHER_MAX_SIZE],
        RemedyId::NoClusterWideLimits => &[autoscalers::NO_CLUSTER_WIDE_LIMITS],
        RemedyId::MoreNodes => &[capacity::MORE_NODES, capacity::MANY_MORE_NODES],
        RemedyId::LargerNodes => &[capacity::LARGER_NODES],
        RemedyId::ClusterAutoscaler => &[capacity::CLUSTER_AUTOSCALER],
        RemedyId::CapacityBuffer => &[capacity::CAPACITY_BUFFER],
        RemedyId::StandbyAutoscaler => &[capacity::STANDBY_AUTOSCALER],
        RemedyId::NodeDns => &[autoscalers::NODE_DNS],
        RemedyId::NodesInAllZones => &[nodes::NODES_IN_ALL_ZONES],
        RemedyId::NodeInEachZone => &[nodes::NODE_IN_EACH_ZONE],
        RemedyId::ThirdZone => &[nodes::THIRD_ZONE],
        RemedyId::SecondInstanceType => &[nodes::SECOND_INSTANCE_TYPE],
        RemedyId::InterruptionQueue => &[nodes::INTERRUPTION_QUEUE],
        RemedyId::OnDemandInsteadOfSpot => &[nodes::ON_DEMAND_INSTEAD_OF_SPOT],
        RemedyId::ConsolidateEmptyOnly => &[nodes::CONSOLIDATE_EMPTY_ONLY],
        RemedyId::SuspendAzRebalance => &[nodes::SUSPEND_AZ_REBALANCE],
        RemedyId::NodeAutoRepair => &[nodes::NODE_AUTO_REPAIR],
        RemedyId::FasterNodeGroupUpdate => &[nodes::FASTER_NODE_GROUP_UPDATE],
        RemedyId::UnlimitedCpuCredits => &[nodes::UNLIMITED_CPU_CREDITS],
        RemedyId::LargerRootVolume => &[nodes::LARGER_ROOT_VOLUME],
        RemedyId::IpTargets => &[traffic::IP_TARGETS],
        RemedyId::LoadBalancerInAllZones => &[traffic::LOAD_BALANCER_IN_ALL_ZONES],
        RemedyId::PreStop => &[traffic::PRE_STOP],
        RemedyId::ReadinessGate => &[traffic::READINESS_GATE],
        RemedyId::GracefulShutdown => &[traffic::GRACEFUL_SHUTDOWN],
        RemedyId::FasterHealthChecks => &[traffic::FASTER_HEALTH_CHECKS],
        RemedyId::CrossZoneLoadBalancing => &[traffic::CROSS_ZONE_LOAD_BALANCING],
        RemedyId::RemoveTrafficDistribution => &[traffic::REMOVE_TRAFFIC_DISTRIBUTION],
        RemedyId::LongerDeregistrationDelay => &[traffic::LONGER_DEREGISTRATION_DELAY],
        RemedyId::ReservedLoadBalancerCapacity => &[traffic::RESERVED_LOAD_BALANCER_CAPACITY],
        RemedyId::LongerKeepAlive => &[traffic::LONGER_KEEP_ALIVE],
        RemedyId::KeepAlivePings => &[traffic::KEEP_ALIVE_PINGS],
        RemedyId::ClientSideRoundRobin => &[traffic::CLIENT_SIDE_ROUND_ROBIN],
        RemedyId::RetryBudget => &[traffic::RETRY_BUDGET],
        RemedyId::DropAbandonedRequests => &[traffic::DROP_ABANDONED_REQUESTS],
        RemedyId::PreferClose => &[traffic::PREFER_CLOSE],
        RemedyId::ClientRetries => &[traffic::CLIENT_RETRIES],
        RemedyId::NatInEachZone => &[network::NAT_IN_EACH_ZONE],
        RemedyId::ApiServerInboundRule => &[api_access::API_SERVER_INBOUND_RULE],
        RemedyId::WebhookInboundRule => &[network::WEBHOOK_INBOUND_RULE],
        RemedyId::PublicAccessCidrs => &[api_access::PUBLIC_ACCESS_CIDRS],
        RemedyId::ClientsInVpc => &[api_access::CLIENTS_IN_VPC],
        RemedyId::PrivateAccess => &[api_access::PRIVATE_ACCESS],
        RemedyId::VpcEndpoints => &[network::VPC_ENDPOINTS],
        RemedyId::ZonalAutoshift => &[network::ZONAL_AUTOSHIFT],
        RemedyId::FewerWarmIpAddresses => &[network::FEWER_WARM_IP_ADDRESSES],
        RemedyId::LowerPodLimit => &[network::LOWER_POD_LIMIT],
        RemedyId::PrefixDelegation => &[network::PREFIX_DELEGATION],
        RemedyId::LargerVpc => &[network::LARGER_VPC],
        RemedyId::MoreCorednsReplicas => &[network::MORE_COREDNS_REPLICAS],
        RemedyId::HigherCorednsMemoryLimit => &[network::HIGHER_COREDNS_MEMORY_LIMIT],
        RemedyId::NodeLocalDns => &[network::NODE_LOCAL_DNS],
        RemedyId::StandbyDatabase => &[network::STANDBY_DATABASE],
        RemedyId::FasterReconnection => &[network::FASTER_RECONNECTION],
        RemedyId::MultiAzDbCluster => &[network::MULTI_AZ_DB_CLUSTER],
        RemedyId::NodeNameFieldSelector => &[control_plane::NODE_NAME_FIELD_SELECTOR],
        RemedyId::ClientRateLimit => &[control_plane::CLIENT_RATE_LIMIT],
        RemedyId::WatchInsteadOfList => &[control_plane::WATCH_INSTEAD_OF_LIST],
        RemedyId::LargerControlPlaneTier => &[control_plane::LARGER_CONTROL_PLANE_TIER],
        RemedyId::WebhookExemptsItself => &[control_plane::WEBHOOK_EXEMPTS_ITSELF],
        RemedyId::WebhookFailsOpen => &[control_plane::WEBHOOK_FAILS_OPEN],
        RemedyId::WiderMemoryMargin => &[margins::WIDER_MEMORY_MARGIN],
        RemedyId::HigherRequestOnFullNode => &[margins::HIGHER_REQUEST_ON_FULL_NODE],
        RemedyId::WiderStartupMargin => &[margins::WIDER_STARTUP_MARGIN],
        RemedyId::UpdateNodeVersion => &[versions::UPDATE_NODE_VERSION],
        RemedyId::NewerAmiFamily => &[versions::NEWER_AMI_FAMILY],
        RemedyId::ProtectWorkFromKarpenter => &[batch_work::PROTECT_FROM_KARPENTER],
        RemedyId::ProtectWorkFromClusterAutoscaler => &[batch_work::PROTECT_FROM_CLUSTER_AUTOSCALER],
        RemedyId::RetryAfterDisruption => &[batch_work::RETRY_AFTER_DISRUPTION],
        RemedyId::ProbeForStartup => &[containers::PROBE_FOR_STARTUP],
        RemedyId::ZonalShiftInKarpenter => &[network::ZONAL_SHIFT_IN_KARPENTER],
    }
}

impl RemedyKind {
    /// Returns the edits for the stated traffic, followed by any further ones for the synthetic requests.
    fn edits_for(&self, target: &Target<'_>) -> Vec<Edit> {
        let mut edits = (self.compute_edits)(target);
        let applies = self.has(Trait::AppliesToSyntheticRequests);
        if let Some(model) = applies.then(|| target.model.with_synthetic_traffic()).flatten() {
            let mut further = (self.compute_edits)(&Target { model: &model, ..*target });
            further.retain(|edit| !edits.contains(edit));
            edits.extend(further);
        }
        edits
    }

    pub fn has(&self, property: Trait) -> bool {
        self.traits.contains(&property)
    }
}

/// Returns the proposed changes that address `target.cause`, one for each applicable kind of remedy.
pub(crate) fn proposals(target: &Target<'_>) -> Vec<Proposal> {
    let remedies = target.cause.info().remedies.iter();
    let kinds = remedies.flat_map(|&remedy| definitions(remedy).iter().map(move |kind| (remedy, kind)));
    kinds.filter_map(|(remedy, kind)| Proposal::new(remedy, target.cause, kind.edits_for(target))).collect()
}

/// Returns the changes that could help a model, without running or diagnosing the model. They are the remedies for
/// every cause that is possible in the model's scenario.
///
/// They include changes that only the cluster's owner can tell are safe. The name of such a remedy says what to check.
///
/// Applying a returned remedy can fail. For example, the remedy may change a Deployment that the scenario file does not
/// list.
#[cfg(test)]
pub fn remedies_for(model: &sim_eks::Model) -> Vec<Remedy> {
    let demand = PeakDemand::estimate(model);
    let mut remedies: Vec<Remedy> = Vec::new();
    for cause in possible_causes(model) {
        for proposal in proposals(&Target { is_cluster_wide: true, ..Target::new(model, &demand, cause, &[]) }) {
            let remedy = proposal.to_remedy();
            if !remedies.contains(&remedy) {
                remedies.push(remedy);
            }
        }
    }
    remedies
}

/// Formats strings as a list value for `--set`.
fn format_list_value<T: AsRef<str>>(texts: impl IntoIterator<Item = T>) -> String {
    let texts: Vec<String> = texts.into_iter().map(|text| format!("{:?}", text.as_ref())).collect();
    format!("[{}]", texts.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::diagnosis::cause::CAUSES;

    #[test]
    fn every_remedy_has_a_one_sentence_drawback() {
        for kind in CAUSES.iter().flat_map(|cause| cause.info().remedies).flat_map(|remedy| definitions(*remedy)) {
            assert!(!kind.drawback.is_empty() && !kind.drawback.contains(". "), "{}", kind.title);
        }
    }
}
