//! What the engine's rules say about a model without a run: where pods fit, which addresses and flows they have, and
//! what they ask of the control plane. Lint and the studies call these, so that they agree with the simulation.

pub use crate::engine::api_server::demand::{
    ClusterSize, ControlPlaneDemand, REPLAYING_PROCESSES, RequestStream, control_plane_parameters,
};
pub use crate::engine::controllers::budget_arithmetic::disruptions_allowed;
pub use crate::engine::controllers::quotas::{QuotaUse, quota_use};
pub use crate::engine::faults::selector::node_with_most_pods;
pub use crate::engine::kubelet::initial_images::workloads_needing_internet;
pub use crate::engine::network::closed_flows::{ClosedFlow, closed_flows, closed_flows_of_nodes};
pub use crate::engine::network::handlers::coredns::{dns_settings, offered};
pub use crate::engine::network::initial_addresses::{
    AddressLimit, is_subnet_size_assumed, pods_without_address_at_start,
};
pub use crate::engine::network::needed_flows::{Necessity, Purpose};
pub use crate::engine::network::vpc_cni::{AddressPool, PoolSettings, max_pods, pods_recommended};
pub use crate::engine::scheduler::capacity::{Capacity, NodeKind, PodKind};
pub use crate::engine::scheduler::framework::{Obstacle, Packing, Placement};
pub use crate::engine::scheduler::unschedulable::{
    Unschedulable, fits_no_node, fitting_groups, rejected_by_tag_templates, unschedulable_at_start,
};
