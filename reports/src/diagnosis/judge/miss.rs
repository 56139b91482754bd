//! Decides whether a miss depends on something that is not known.

use crate::diagnosis::Cause::{self, *};
use crate::diagnosis::cause::{Area, Role, Trait};
use sim_eks::objects::{Defect, DiagnosticKind, SettingGroup};
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// The `reason` of the gap for a node group's maximum that is not in the input.
pub(super) const ASSUMED_MAXIMUM: &str = "assumed-maximum";
/// The `reason` of the gap for a request rate that the user did not state.
pub(super) const ASSUMED_RATE: &str = "assumed-rate";
/// The `reason` of the gap for an HPA's metric that is guessed or not simulated.
pub(super) const UNMAPPED_METRIC: &str = "unmapped-metric";

/// The least time in which a pod on a failed node is replaced, whatever its volume and tolerations. Kubernetes notices the failure after
/// 50 s (`--node-monitor-grace-period`), and the rest is assumed for the start.
const REPLACEMENT_MIN_S: f64 = 60.0;

fn is_of_volume(cause: Cause) -> bool {
    matches!(cause, ZonalVolume | VolumeAttachment)
}

/// A missed objective or limit.
#[derive(Clone, Debug, Default)]
pub struct Miss {
    /// The services and workloads in which it originates, as `namespace/name`. It is empty if they are not known.
    pub(super) origins: Vec<String>,
    pub(super) causes: Vec<Cause>,
    /// Whether the only zone that can have nodes is lost.
    pub(super) loses_only_zone: bool,
    /// Whether the model closes a flow that the real cluster may have. Nearly any harm can follow from that.
    pub(super) has_doubtful_flow: bool,
    /// Whether it may originate in a workload that is only guessed to run on this cluster.
    pub(super) is_of_guessed_workload: bool,
    /// Whether it may originate in a workload whose claim is not in the input.
    pub(super) has_assumed_volume: bool,
    /// Whether a pod waits for its volume, and the limit could hold if it did not.
    pub(super) may_pass_without_volume: bool,
}

impl Miss {
    /// Describes a miss of a model.
    pub fn new(spec: Spec<'_>, origins: Vec<String>, causes: Vec<Cause>) -> Miss {
        let cluster = &spec.plan().cluster;
        let zones = SortedSet::from_iter(cluster.node_groups.iter().flat_map(|group| &group.zones));
        let loses_zone = causes.contains(&NodesInOneZone)
            || spec.steps().any(|step| step.failed_zone().is_some_and(|zone| zones.contains(&&zone)));
        let is_guessed = |kind: DiagnosticKind| {
            let mut guesses = spec.objects().input.guesses.iter().filter(|it| it.kind == kind.name());
            guesses.any(|guess| origins.is_empty() || origins.iter().any(|it| guess.is_about(it)))
        };
        Miss {
            is_of_guessed_workload: is_guessed(DiagnosticKind::GuessedPairing),
            has_assumed_volume: is_guessed(DiagnosticKind::AssumedVolume),
            loses_only_zone: loses_zone && zones.len() == 1 && cluster.fargate_profiles.is_empty(),
            has_doubtful_flow: spec.objects().defects.iter().any(|it| it.is_of(DiagnosticKind::DoubtfulFlow)),
            may_pass_without_volume: causes.iter().copied().any(is_of_volume),
            causes,
            origins,
        }
    }

    /// Says that this is a service's downtime over `limit_s`, and lists the `contributing` causes, which may be more than are named.
    #[must_use]
    pub fn of_downtime(self, limit_s: Option<f64>, contributing: &[Cause]) -> Miss {
        let misses_anyway = self.causes.contains(&SingleReplica) && limit_s.is_some_and(|it| it <= REPLACEMENT_MIN_S);
        let waits = self.causes.iter().chain(contributing).copied().any(is_of_volume);
        Miss { may_pass_without_volume: waits && !misses_anyway, ..self }
    }

    /// Returns whether the miss may be gone once a gap is closed.
    pub fn depends_on(&self, gap: &Defect) -> bool {
        let causes = if self.causes.is_empty() { &[Other][..] } else { &self.causes };
        let has = |test: &dyn Fn(Cause) -> bool| causes.iter().any(|it| !it.is_observed() && test(*it));
        if gap.is_of(DiagnosticKind::UnknownSetting) {
            let unknown = if gap.settings.is_empty() { &[SettingGroup::Topology][..] } else { &gap.settings };
            return unknown.iter().any(|group| has(&|cause| self.decides(cause) && self.follows_from(cause, *group)));
        }
        match gap.reason.as_str() {
            reason if reason == DiagnosticKind::GuessedPairing.name() => {
                has(&|it| self.decides(it) && self.follows_from_pairing(it))
            }
            _ if self.loses_only_zone => false,
            reason if reason == DiagnosticKind::AssumedVolume.name() => {
                self.has_assumed_volume && self.may_pass_without_volume
            }
            ASSUMED_MAXIMUM => {
                has(&|it| it.has(Trait::DependsOnMaximum)) && !has(&|it| it.info().area == Area::Replicas)
            }
            ASSUMED_RATE => has(&|it| matches!(it, CpuLimit | NodeCpu | CpuCredits) || it.info().area == Area::Load),
            UNMAPPED_METRIC => {
                self.origins.contains(&gap.object)
                    && has(&|it| matches!(it, TooFewReplicas | HpaDelay | HpaMaximum | HpaMetrics | CpuLimit))
            }
            // A pod without an address is not Ready, so it uses up what a budget or a rollout allows.
            reason if reason == IpAddresses.info().name => {
                has(&|it| matches!(it, IpAddresses | DisruptionBudget | RolloutStrategy))
            }
            _ if self.origins.is_empty() => has(&|it| it.info().area != Area::Api),
            _ => self.origins.contains(&gap.object) && has(&|_| true),
        }
    }

    /// Returns whether a cause is more than a delay that follows from a root cause of the miss.
    fn decides(&self, cause: Cause) -> bool {
        if self.causes.iter().any(|it| it.is(Role::SharedRoot)) {
            return cause.is(Role::SharedRoot);
        }
        let is_delay = matches!(cause, NodeMonitorGracePeriod | Toleration | HealthCheck | StaleEndpoints | Fault);
        !(is_delay || cause.is(Role::ReplacementStage))
            || !self.causes.iter().any(|it| it.is(Role::Root) && it.has(Trait::IndependentOfNodes))
    }

    /// Pods that are on the wrong cluster meet its weaknesses, and take the capacity of the others.
    fn follows_from_pairing(&self, cause: Cause) -> bool {
        let is_of_cluster = !cause.holds_in_any_cluster() || cause.is(Role::SharedRoot) || cause == NodesInOneZone;
        match cause.info().area {
            Area::Api => false,
            Area::Scheduling => is_of_cluster,
            _ => is_of_cluster && self.is_of_guessed_workload,
        }
    }

    fn follows_from(&self, cause: Cause, group: SettingGroup) -> bool {
        let is_of_network = matches!(cause, SingleNatGateway | MissingVpcEndpoint | EndpointAccess | SecurityGroup);
        let is_of_database = matches!(cause, DependencyOutage | DependencyFailover);
        let is_unexplained = matches!(cause, Unavailable | Other);
        match group {
            _ if cause.has(Trait::IndependentOfNodes) => false,
            SettingGroup::Topology => true,
            _ if self.loses_only_zone => false,
            SettingGroup::Nodes => {
                !is_of_network && !is_of_database && !matches!(cause, EtcdQuota | ApiClientLoad | ControlPlaneFailover)
            }
            SettingGroup::Network | SettingGroup::AllowedAddresses if self.has_doubtful_flow => true,
            SettingGroup::Network => {
                is_of_network || is_unexplained || matches!(cause, ImageRegistry | LoadBalancerZones)
            }
            SettingGroup::AllowedAddresses => cause == SecurityGroup,
            SettingGroup::Traffic => cause.info().area == Area::Load,
            SettingGroup::ApiAddresses => cause == EndpointAccess,
            // An unknown object may be an autoscaler, a budget or the settings of an add-on.
            SettingGroup::Manifests => {
                let is_of_add_on =
                    self.origins.iter().any(|it| it.starts_with("kube-system/") || it.starts_with("karpenter/"));
                matches!(cause.info().area, Area::Scheduling | Area::Load | Area::Rollouts)
                    || is_unexplained
                    || matches!(cause, ClusterDns | AdmissionWebhook)
                    || is_of_add_on && !is_of_network && !cause.is(Role::SharedRoot)
            }
            SettingGroup::Databases => is_of_database || matches!(cause, ClientDnsCache | ZonalVolume),
            SettingGroup::Version => matches!(cause, VersionSkew | AmiFamily | Price),
            SettingGroup::Names => matches!(cause, NodeSelector | AutoscalerUnavailable),
        }
    }
}
