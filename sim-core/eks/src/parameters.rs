//! The parameter registry. Each parameter is declared once, with its type, default, range, source, confidence and
//! description. Scenario file keys, `--set`, `explain`, `show`, the JSON schema and a report's assumptions all derive
//! from these declarations.
//!
//! To add a parameter, add a line to its group in `parameters/`. Cite a source that a reader can open, in a format that
//! [`Declaration::source_parts`] recognizes. If a saved run has no value for the new parameter, the default is used.
//!
//! The value `auto` makes a parameter depend on the cluster's Kubernetes version. The rules are in `version_rules.rs`.
//!
//! The settings in [`crate::objects`] have their defaults as constants in that module, each with its source. Every default is defined
//! either here or there.

#[macro_use]
mod fields;
mod citations;
mod control_plane_tiers;
mod value;
mod version_rules;

use crate::prices::{InstancePrices, SavingsPlans};
use crate::quantity::{Access, Backend, ByVersion, Date, Override, Placement, Price, Tier, Volumes};
pub use citations::SourcePart;
pub(crate) use control_plane_tiers::tier_settings;
pub use control_plane_tiers::tier_settings_in;
use serde::{Deserialize, Serialize};
use sim_kernel::{Distribution, SimDuration};
pub use value::{Range, Value, ValueError};
pub use version_rules::VersionRule;

/// The confidence in a default value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Confidence {
    /// Stated in the vendor's documentation or source code.
    Documented,
    /// A third party measured it.
    Measured,
    /// The value is derived or estimated. The parameter's source text explains how.
    Inferred,
}

/// The static metadata of one parameter.
#[derive(Clone, Copy)]
pub struct Declaration {
    /// The parameter's path, `group.name`, as in `--set` and in scenario files.
    pub path: &'static str,
    /// The name of the value type, such as `duration`, `distribution of durations`, `count`, `number` or `flag`.
    pub kind: &'static str,
    /// The default, as a user would write it.
    pub default: &'static str,
    /// The allowed range, both ends included; empty if every value of the type is allowed.
    pub range: &'static str,
    /// The confidence in the default.
    pub confidence: Confidence,
    /// The source of the default: a link, or `assumed: ` and the reason.
    pub source: &'static str,
    /// A one-sentence description of what the parameter controls.
    pub governs: &'static str,
    get: fn(&Parameters) -> String,
    set: fn(&mut Parameters, &str) -> Result<(), ValueError>,
    use_median: fn(&mut Parameters),
}

/// Declares parameter groups. Each gets a struct, a `Default` implementation and a list of declarations.
macro_rules! parameter_groups {
    ($(
        $(#[doc = $group_doc:literal])+
        $group:ident: $Group:ident {
            $( $name:ident: $kind:ty = $default:literal, $range:literal, $confidence:ident, $source:literal, $governs:literal; )+
        }
    )+) => { $(
        $(#[doc = $group_doc])+
        #[allow(rustdoc::bare_urls, reason = "sources are shown as they are printed elsewhere")]
        #[derive(Debug, PartialEq)]
        pub struct $Group {
            $(
                #[doc = $governs]
                #[doc = concat!("\n\nDefault: `", $default, "`. Source: ", $source, ".")]
                pub $name: $kind,
            )+
        }

        impl_clone_and_serde!($Group { $($name)+ }, fields::Field<'_> = into, fields::FieldMut<'_> = into);

        impl Default for $Group {
            fn default() -> Self {
                // Parse the defaults only once. Parsing builds a lookup table for each distribution, and one command
                // may build hundreds of plans.
                static DEFAULT: std::sync::LazyLock<$Group> = std::sync::LazyLock::new(|| $Group {
                    $( $name: <$kind as Value>::parse($default).expect("a declared default is valid (tested)"), )+
                });
                DEFAULT.clone()
            }
        }

        impl $Group {
            pub(super) const DECLARATIONS: &'static [Declaration] = &[
                $( Declaration {
                    path: concat!(stringify!($group), ".", stringify!($name)),
                    kind: <$kind as Value>::KIND,
                    default: $default,
                    range: $range,
                    confidence: Confidence::$confidence,
                    source: $source,
                    governs: $governs,
                    get: |p| p.$group.$name.show(),
                    set: |p, text| {
                        p.$group.$name = value::parse_in_range(text, $range)?;
                        Ok(())
                    },
                    use_median: |p| Value::still(&mut p.$group.$name),
                }, )+
            ];
        }
    )+ };
}

/// Combines the groups into [`Parameters`], in display order.
macro_rules! parameters {
    ($( $(#[doc = $group_doc:literal])+ $group:ident: $Group:ident, )+) => {
        /// The value of every parameter of one plan.
        #[derive(Debug, Default, PartialEq)]
        pub struct Parameters {
            $( $(#[doc = $group_doc])+ pub $group: $Group, )+
        }

        impl_clone_and_serde!(
            Parameters { $($group)+ },
            fields::Fields<fields::Field<'_>> = fields,
            fields::Fields<fields::FieldMut<'_>> = fields_mut
        );

        const DECLARATIONS_BY_GROUP: &[&[Declaration]] = &[ $( $Group::DECLARATIONS, )+ ];
    };
}

mod api_clients;
mod cluster_autoscaler;
mod cluster_creation;
mod control_plane;
mod controllers;
mod coredns_and_pod_trace;
mod cost;
mod etcd;
mod fargate;
mod karpenter;
mod nat;
mod network;
mod nodes;
mod pods;
mod traffic;

pub use api_clients::*;
pub use cluster_autoscaler::*;
pub use cluster_creation::*;
pub use control_plane::*;
pub use controllers::*;
pub use coredns_and_pod_trace::*;
pub use cost::*;
pub use etcd::*;
pub use fargate::*;
pub use karpenter::*;
pub use nat::*;
pub use network::*;
pub use nodes::*;
pub use pods::*;
pub use traffic::*;

parameters! {
    /// The zones in which the control plane components run. Unless the user sets them, each replication picks them at
    /// random.
    placement: PlacementParameters,
    /// Latency of the network.
    network: NetworkParameters,
    /// DNS resolution of the API endpoint.
    dns: DnsParameters,
    /// The API endpoint: its access modes, and the EKS-managed network interfaces in the cluster's subnets.
    endpoint: EndpointParameters,
    /// The Network Load Balancer in front of the API servers.
    nlb: NlbParameters,
    /// A regional NAT gateway, which expands to each zone that has hosts.
    nat: NatParameters,
    /// Connections of HTTP/2 clients.
    connection: ConnectionParameters,
    /// The kubelet as a client of the API.
    kubelet: KubeletParameters,
    /// The list and watch behaviour of informers.
    informer: InformerParameters,
    /// In-cluster API clients, such as operators and agents, that authenticate with a service account.
    workload: WorkloadParameters,
    /// An administrator who runs `kubectl get` from outside the cluster. Each command is a new process, and starts
    /// without waiting for the previous command.
    admin: AdminParameters,
    /// Users who run `kubectl exec`. Each command opens a streaming connection to a pod.
    exec: ExecParameters,
    /// The external CI system. Each job applies one object over a new connection.
    ci: CiParameters,
    /// The API servers.
    api_server: ApiServerParameters,
    /// Sizes of objects in the API.
    object_bytes: ObjectBytesParameters,
    /// The watch cache of an API server.
    watch_cache: WatchCacheParameters,
    /// Authentication of IAM tokens.
    authentication: AuthenticationParameters,
    /// EKS's management of the control plane: sizing, graceful shutdown, repair and replacement.
    control_plane: ControlPlaneParameters,
    /// Autoscaling of a standard-tier control plane.
    scaling: ScalingParameters,
    /// Admission webhooks.
    webhook: WebhookParameters,
    /// API Priority and Fairness.
    flow_control: FlowControlParameters,
    /// The etcd cluster: three members, one in each zone of the control plane.
    etcd: EtcdParameters,
    /// Leader election of the scheduler and the controller managers.
    leader_election: LeaderElectionParameters,
    /// The node lifecycle controller: grace periods, taints and eviction rates.
    node_lifecycle: NodeLifecycleParameters,
    /// The controllers that react to a node failure, other than the node lifecycle controller.
    controllers: ControllersParameters,
    /// Jobs.
    jobs: JobsParameters,
    /// EBS volumes that the pods of StatefulSets claim.
    volumes: VolumesParameters,
    /// HorizontalPodAutoscalers.
    hpa: HpaParameters,
    /// The Cluster Autoscaler, if the scenario has one.
    cluster_autoscaler: ClusterAutoscalerParameters,
    /// Karpenter, self-managed or in EKS Auto Mode.
    karpenter: KarpenterParameters,
    /// The EC2 API. Its rate limits apply to the whole AWS account within a region.
    ec2: Ec2Parameters,
    /// The scheduler.
    scheduler: SchedulerParameters,
    /// Instances, and the Auto Scaling group that replaces them.
    node_group: NodeGroupParameters,
    /// Zonal autoshift, in which AWS moves traffic away from an impaired zone.
    zonal_shift: ZonalShiftParameters,
    /// The creation of a cluster by eksctl.
    creation: CreationParameters,
    /// Fargate launch quotas and launch times.
    fargate: FargateParameters,
    /// The API client that replays a pod trace (a recorded list of pod creations).
    pod_trace: PodTraceParameters,
    /// The VPC CNI: warm pool targets and IP address allocation from EC2.
    vpc_cni: VpcCniParameters,
    /// CoreDNS and the pods' DNS queries.
    coredns: CorednsParameters,
    /// Node-pressure eviction for memory and disk.
    eviction: EvictionParameters,
    /// Image sizes and pull limits.
    image: ImageParameters,
    /// Pod startup and shutdown.
    pod: PodParameters,
    /// Defaults for pods that serve requests.
    server: ServerParameters,
    /// Defaults for application clients.
    app_client: AppClientParameters,
    /// Application Load Balancers of Ingresses.
    alb: AlbParameters,
    /// Network Load Balancers of Services.
    service_nlb: ServiceNlbParameters,
    /// Classic Load Balancers of Services.
    classic_lb: ClassicLbParameters,
    /// Settings common to all application-facing load balancers.
    elb: ElbParameters,
    /// The controller that registers and deregisters the targets of load balancers.
    lb_controller: LbControllerParameters,
    /// Prices and discounts. The defaults are for us-east-1; other regions use AWS's price lists.
    cost: CostParameters,
}

impl Parameters {
    /// Returns a parameter's value as a user would write it, or `None` for an unknown path.
    pub fn get(&self, path: &str) -> Option<String> {
        declaration(path).map(|entry| (entry.get)(self))
    }

    /// Sets one parameter from its text.
    ///
    /// # Errors
    /// Returns `ValueError::NoSuchParameter` for an unknown path, and another variant for an invalid value.
    pub fn set(&mut self, path: &str, text: &str) -> Result<(), ValueError> {
        let entry = declaration(path).ok_or_else(|| ValueError::NoSuchParameter { path: path.to_owned() })?;
        (entry.set)(self, text)
    }

    /// Replaces every distribution with its median and disables jitter, so that times can be checked by hand.
    pub fn still(mut self) -> Self {
        for entry in DECLARATIONS {
            (entry.use_median)(&mut self);
        }
        self.network.jitter = 0.0;
        self.eviction.growth_spread = 0.0;
        self.image.slowest_share = 1.0;
        self
    }
}

/// The declarations of all parameters, in the order of the groups in [`Parameters`].
pub static DECLARATIONS: &[Declaration] = &{
    const COUNT: usize = count_declarations(DECLARATIONS_BY_GROUP);
    let mut all = [DECLARATIONS_BY_GROUP[0][0]; COUNT];
    let (mut group, mut member, mut next) = (0, 0, 0);
    while next < COUNT {
        if member == DECLARATIONS_BY_GROUP[group].len() {
            (group, member) = (group + 1, 0);
        } else {
            all[next] = DECLARATIONS_BY_GROUP[group][member];
            (member, next) = (member + 1, next + 1);
        }
    }
    all
};

const fn count_declarations(groups: &[&[Declaration]]) -> usize {
    let (mut group, mut sum) = (0, 0);
    while group < groups.len() {
        sum += groups[group].len();
        group += 1;
    }
    sum
}

/// Looks up a parameter's declaration by its path, `group.name`.
pub fn declaration(path: &str) -> Option<&'static Declaration> {
    DECLARATIONS.iter().find(|entry| entry.path == path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_default_is_valid_and_has_a_source() {
        for entry in DECLARATIONS {
            let mut parameters = Parameters::default();
            let set = parameters.set(entry.path, entry.default);
            assert!(set.is_ok(), "{}: {:?}", entry.path, set);
            assert_eq!(parameters, Parameters::default(), "{}", entry.path);
            assert!(!entry.source.is_empty() && entry.governs.ends_with('.'), "{}", entry.path);
        }
    }

    #[test]
    fn formatted_values_round_trip() {
        let parameters = Parameters::default();
        for entry in DECLARATIONS {
            let shown = parameters.get(entry.path).expect("declared");
            let mut again = Parameters::default();
            again.set(entry.path, &shown).expect("shown values are valid");
            assert_eq!(again, parameters, "{}: {shown}", entry.path);
        }
    }

    #[test]
    fn out_of_range_error_states_the_allowed_range() {
        let error = Parameters::default().set("etcd.election_timeout", "90s").expect_err("above 50 s");
        assert_eq!(error.to_string(), "expected 10ms to 50s, found 90s");
    }
}
