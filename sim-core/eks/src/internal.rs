//! Parts of the engine that ekssim's other crates and this crate's tests use. This module is not part of the API.

pub use crate::engine::api_server::cores::Cores;
pub use crate::engine::api_server::demand::{
    ClusterSize, ControlPlaneDemand, REPLAYING_PROCESSES, RequestStream, control_plane_parameters,
};
pub use crate::engine::api_server::flow_control::{Admission, FlowControl, ListSize, Width, deal};
pub use crate::engine::controllers::budget_arithmetic::disruptions_allowed;
pub use crate::engine::controllers::quotas::{QuotaUse, quota_use};
pub use crate::engine::ec2::api::{Ec2Action, Ec2Api};
pub use crate::engine::etcd::consensus::{RaftCluster, RaftEnvironment};
pub use crate::engine::etcd::cpu::{EtcdMachines, FifoCores, ObjectTimes, RequestSpeed};
pub use crate::engine::etcd::database::defragmentation_time;
pub use crate::engine::fargate::launcher::{Fargate, NextLaunch};
pub use crate::engine::faults::selector::node_with_most_pods;
pub use crate::engine::kubelet::image_store::{ImageStore, PullSettings};
pub use crate::engine::kubelet::initial_images::workloads_needing_internet;
pub use crate::engine::metrics::costs::{cross_zone_gb, cross_zone_share};
pub use crate::engine::network::closed_flows::{ClosedFlow, closed_flows, closed_flows_of_nodes};
pub use crate::engine::network::coredns::{OfferedLoad, Replica, serve};
pub use crate::engine::network::handlers::coredns::{dns_settings, offered};
pub use crate::engine::network::initial_addresses::{
    AddressLimit, is_subnet_size_assumed, pods_without_address_at_start,
};
pub use crate::engine::network::needed_flows::{Necessity, Purpose};
pub use crate::engine::network::regions::Distances;
pub use crate::engine::network::vpc_cni::{AddressPool, PoolSettings, max_pods, pods_recommended};
pub use crate::engine::network::zones::{NetworkLocation, Zones};
pub use crate::engine::scheduler::framework::{Packing, Placement, disk_pressure};
pub use crate::engine::scheduler::unschedulable::rejected_by_tag_templates;
pub use crate::list_format::{ListStyle, short_list};
pub use crate::model::disk_usage::{DiskUsage, RootVolume};
pub use crate::model::memo::Memo;
pub use crate::model::request_paths::{CallGraph, RequestPaths};
pub use crate::objects::diagnostic::{Diagnostic, DiagnosticKind, Effect, Guess, InputOrigin, NoteKinds};
pub use crate::objects::setting_group::SettingGroup;
pub use crate::plan::network::unknown_addresses::{is_unknown_address, show_address};
pub use crate::plan::workload_names::workloads_with_full_name;
pub use crate::platform::fargate_size::{fargate_size, fargate_usd_per_hour};
pub use crate::platform::{Need, NodeLifetime, Offer, Platform, Replacements, SpotFrequency, Support};
pub use crate::record::down_reason_kind::DownReasonKind;
pub use crate::record::event_kind::Consequence;
pub use crate::record::harm::HarmKind;
pub use crate::record::trace::{BlockReason, DNS_PORT, Hop};
pub use crate::recorder::history::{History, Occurrence, Transition, record_history};
pub use crate::run::effort::{Effort, retried_attempts};
pub use crate::run::placement::{ServingPod, instances, serving_pods, serving_pods_with_ordinals};
pub use crate::run::settling::settled_sizes;
pub use crate::spec::notes::{NoteTopic, TrafficGuess};
