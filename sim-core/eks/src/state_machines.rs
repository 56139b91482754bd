//! The parts of the engine that the validation tests drive alone, to compare them with measurements.

pub use crate::engine::api_server::cores::Cores;
pub use crate::engine::api_server::flow_control::{Admission, FlowControl, ListSize, Width, deal};
pub use crate::engine::ec2::api::{Ec2Action, Ec2Api};
pub use crate::engine::etcd::consensus::{RaftCluster, RaftEnvironment};
pub use crate::engine::etcd::cpu::{EtcdMachines, FifoCores, ObjectTimes, RequestSpeed};
pub use crate::engine::etcd::database::defragmentation_time;
pub use crate::engine::fargate::launcher::{Fargate, NextLaunch};
pub use crate::engine::kubelet::image_store::{ImageStore, PullSettings};
pub use crate::engine::metrics::costs::{cross_zone_gb, cross_zone_share};
pub use crate::engine::network::coredns::{OfferedLoad, Replica, serve};
pub use crate::engine::network::regions::Distances;
pub use crate::engine::network::zones::{NetworkLocation, Zones};
pub use crate::engine::scheduler::framework::disk_pressure;
