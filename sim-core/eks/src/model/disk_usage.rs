//! The size of the nodes' root volumes, and the space that images and pods take on them.
//!
//! Only known amounts count. An image of unknown size takes no space, so that an assumed size never fills a volume.

use super::Model;
use super::node_labels::{AUTO_MODE_VOLUME_GIB, EPHEMERAL_STORAGE, volume_gib_with_allocatable};
use crate::ids::{GroupId, ImageId, WorkloadId};
use crate::objects::image_gc::IMAGE_GC_LOW_PERCENT;
use crate::objects::{EphemeralStorage, LOCAL_NVME_LABEL, Node};
use crate::plan::{AmiFamily, Images, Offering};
use sim_kernel::{SortedMap, SortedSet};

/// The volume of an EC2NodeClass without `blockDeviceMappings`. Source: aws/karpenter-provider-aws
/// pkg/providers/amifamily/resolver.go, `DefaultEBS`.
const KARPENTER_VOLUME_GIB: u64 = 20;
const MIB_PER_GIB: u64 = 1024;

/// The volume on which a node keeps its images and its pods' ephemeral storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RootVolume {
    /// The size in GiB.
    pub gib: u64,
    /// The part that the operating system takes, in MiB.
    pub system_mib: u64,
}

impl RootVolume {
    /// Returns the volume of a node of `offering` in the node group or NodePool with the index `group`.
    ///
    /// The configured size takes precedence over that of the observed nodes, which predate any change. The exception is
    /// a node that uses its instance store instead.
    pub(crate) fn of(model: &Model, group: usize, offering: &Offering) -> RootVolume {
        let settings = &model.cluster.node_groups[group];
        let is_auto_mode = model.is_of_auto_mode(GroupId(group as u16));
        let siblings = || model.objects.nodes.iter().filter(|node| node.group == settings.name);
        let same_type = siblings().filter(|node| node.instance_type == offering.instance_type).find_map(observed_gib);
        let instance_store_gb = offering.label(LOCAL_NVME_LABEL).and_then(|gb| gb.parse::<u64>().ok());
        let instance_store = instance_store_gb.and_then(|gb| {
            let may_be_used = is_auto_mode || settings.pool.is_some() && settings.volume_gib.is_none();
            same_type.or(may_be_used.then_some(gb * 1_000_000_000 / (1 << 30)))
        });
        let default = match settings.pool {
            _ if is_auto_mode => AUTO_MODE_VOLUME_GIB,
            Some(_) => KARPENTER_VOLUME_GIB,
            None => model.parameters.cost.volume_gib,
        };
        let ebs = settings.volume_gib.or(same_type).or_else(|| siblings().filter_map(observed_gib).min());
        let has_system_volume = is_auto_mode || settings.ami == AmiFamily::Bottlerocket;
        let system_gib = if has_system_volume { 0 } else { model.objects.instances.system_disk_gib };
        RootVolume {
            gib: ebs.unwrap_or(default).max(instance_store.unwrap_or(0)),
            system_mib: u64::from(system_gib) * MIB_PER_GIB,
        }
    }

    /// Returns the smallest volume that a node of the node group or NodePool with the index `group` can have.
    pub fn smallest_of(model: &Model, group: usize) -> Option<RootVolume> {
        let offerings = model.cluster.node_groups.get(group)?.offerings.iter();
        offerings.map(|offering| RootVolume::of(model, group, offering)).min_by_key(|volume| volume.gib)
    }

    /// Returns `percent` of the size, in MiB.
    pub(crate) fn share_mib(self, percent: u64) -> u64 {
        self.gib.saturating_mul(MIB_PER_GIB * percent) / 100
    }

    /// Returns the size in GiB at which images and pods of `mib` stay below the threshold of image garbage collection.
    pub fn gib_to_hold(self, mib: u64) -> u64 {
        (self.system_mib.saturating_add(mib).saturating_mul(100) / IMAGE_GC_LOW_PERCENT).div_ceil(MIB_PER_GIB)
    }
}

fn observed_gib(node: &Node) -> Option<u64> {
    node.other_allocatable.get(EPHEMERAL_STORAGE).copied().map(volume_gib_with_allocatable)
}

/// The space that a model's images and pods take on a root volume.
#[derive(Clone, Debug)]
pub struct DiskUsage {
    images: Images,
    /// The size of an image on disk, as a multiple of its download size.
    unpacked: f64,
    /// Each workload's ephemeral storage, with its request in MiB.
    storage: Vec<(EphemeralStorage, u64)>,
}

impl DiskUsage {
    /// Returns the usage of `model`, or `None` if it knows neither the size of an image nor what a pod writes.
    pub fn of(model: &Model) -> Option<DiskUsage> {
        let workloads = 0..model.deployments.len() + model.cluster.daemon_sets.len();
        let has_sized_image = |workload: usize| {
            let start = model.pod_start(WorkloadId(workload as u32));
            let inits = start.init_containers.iter().filter_map(|init| init.image.as_ref());
            inits.chain([&start.image]).any(|image| image.size_mib.is_some())
        };
        let has_writer = model.objects.workloads.values().any(|it| it.template.ephemeral_storage.is_used());
        if !has_writer && !workloads.clone().any(has_sized_image) {
            return None;
        }
        let storage_of = |workload| {
            let template = &model.workload(workload)?.template;
            let request = template.scheduling.other_requests.get(EPHEMERAL_STORAGE);
            Some((template.ephemeral_storage, request.map_or(0, |bytes| bytes >> 20)))
        };
        let storage = workloads.map(|workload| storage_of(workload).unwrap_or_default()).collect();
        let images = Images::of(model);
        let unpacked = model.parameters.image.unpacked.min(largest_observed_ratio(model, &images));
        Some(DiskUsage { images, unpacked, storage })
    }

    /// Returns the space that an unpacked image takes, in MiB.
    pub(crate) fn image_mib(&self, image: ImageId) -> u64 {
        (self.images.image(image).size_mib.unwrap_or(0) as f64 * self.unpacked) as u64
    }

    pub(crate) fn storage(&self, workload: WorkloadId) -> EphemeralStorage {
        self.storage[workload.index()].0
    }

    pub(crate) fn request_mib(&self, workload: WorkloadId) -> u64 {
        self.storage[workload.index()].1
    }

    /// Returns the space that a new pod of a workload and its images take, in MiB.
    pub fn new_pod_mib(&self, workload: usize) -> u64 {
        let workload = WorkloadId(workload as u32);
        let images: SortedSet<ImageId> = self.images.needed_by(workload).iter().copied().collect();
        images.iter().map(|image| self.image_mib(*image)).fold(self.storage(workload).used_mib, u64::saturating_add)
    }
}

/// Returns the largest ratio of unpacked size to download size at which the images of the observed pods fit on their
/// nodes. Images share layers and compress differently, and a node without DiskPressure proves that its images fit.
fn largest_observed_ratio(model: &Model, images: &Images) -> f64 {
    if model.objects.pods.is_empty() {
        return f64::INFINITY;
    }
    let index = model.label_index();
    let mut images_by_node: SortedMap<&str, SortedSet<ImageId>> = SortedMap::new();
    for pod in model.objects.pods.iter().filter(|pod| !pod.is_starting) {
        let (Some(node), Some(workload)) = (&pod.node, index.find(&pod.workload)) else { continue };
        images_by_node.entry(node).or_default().extend(images.needed_by(WorkloadId(workload as u32)).iter().copied());
    }
    let system_mib = u64::from(model.objects.instances.system_disk_gib) * MIB_PER_GIB;
    let ratio = |node: &Node| {
        let room = RootVolume { gib: observed_gib(node)?, system_mib }.share_mib(IMAGE_GC_LOW_PERCENT);
        let sizes = images_by_node.get(node.name.as_str())?.iter().filter_map(|id| images.image(*id).size_mib);
        Some(room.checked_sub(system_mib)? as f64 / sizes.sum::<u64>().max(1) as f64)
    };
    let is_healthy = |node: &&Node| node.taints.iter().all(|taint| taint.key != "node.kubernetes.io/disk-pressure");
    model.objects.nodes.iter().filter(is_healthy).filter_map(ratio).fold(f64::INFINITY, f64::min)
}
