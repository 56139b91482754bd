//! The contents of the nodes' root volumes, and the kubelet's choice of the images to delete and the pods to evict.
//!
//! Follows upstream's `pkg/kubelet/images/image_gc_manager.go` and `pkg/kubelet/eviction`. Images and pods share one
//! file system, as on the EKS AMIs.
//!
//! Left out: inodes, the unused images that a node has when the run starts, and layers that images share.
//!
//! # What fills a root volume
//!
//! - The volume's size: `volume_gib`, from eksctl's `volumeSize`, Terraform, a managed node group or a node class.
//!   Otherwise that of the observed nodes, or else 20 GiB with Karpenter or a Terraform launch template without
//!   volumes, and 80 GiB elsewhere. With only Auto Mode, pods are evicted at 85 % instead of 90 %.
//! - Instance store: it counts if the observed nodes use it, with EKS Auto Mode, and in a NodePool without a volume
//!   size. `instanceStorePolicy` is not read.
//! - The operating system: an assumed 3 GiB (`instances.system_disk_gib`), and none with Bottlerocket or EKS Auto Mode.
//! - An image: `image_size`, or the size in a Node's `status.images`, times `image.unpacked` (3). An image of unknown
//!   size takes no space.
//! - A pod's logs, writable layers and `emptyDir` volumes: `ephemeral_storage_used` and `ephemeral_storage_per_hour`. A
//!   request alone takes no space.
//! - A pod's limit: `ephemeral_storage_limit`: the sum of its `ephemeral-storage` limits, or of its `emptyDir` size
//!   limits if that is lower.
//!
//! If the images of an observed node without DiskPressure would take more than 80 % of its volume, the factor of 3 is
//! lowered until they fit.
//!
//! The results, by usage:
//!
//! - 85 %: every 5 minutes, unused images are deleted down to 80 %.
//! - 90 %: DiskPressure, for at least 5 minutes. Unused images are deleted, and then pods are evicted one at a time.
//!   Cause: `root-volume`.
//! - 100 %: image pulls fail. Cause: `root-volume`.
//! - A pod exceeds its limit: it is evicted. Cause: `ephemeral-storage-limit`.
//!
//! The metric `disk.evicted` counts the evictions, and `advise` tests a larger volume. DaemonSet pods are never
//! evicted, and Fargate has no disk model. Image pulls are not billed after the first eviction. The fault `disk.fill`
//! causes DiskPressure whatever the volume holds.

use super::image_store::ImageKey;
use super::memory::PressureMonitor;
use super::node_memory::has_running_containers;
use super::view::KubeletView;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::ids::{NodeId, OfferingId, PodId};
use crate::model::Model;
use crate::model::disk_usage::{DiskUsage, RootVolume};
use crate::objects::image_gc::{IMAGE_AGE_MIN, IMAGE_GC_HIGH_PERCENT, IMAGE_GC_LOW_PERCENT, IMAGE_GC_PERIOD};
use crate::plan::SYSTEM_CLUSTER_CRITICAL;
use sim_kernel::{SimTime, StreamId};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

const IMAGE_GC_OFFSET_STREAM: StreamId = StreamId::new("disk/image-gc-phase");

/// The state of all root volumes. The images that a node has cached are stored in `Node`.
#[derive(Clone, Debug)]
pub(crate) struct RootVolumes {
    /// `None` if nothing is known to take space, so that only a fault can fill a volume.
    usage: Option<Arc<DiskUsage>>,
    /// The number of pods that were evicted for DiskPressure or for their ephemeral storage limit.
    pub evicted: u64,
    volumes: BTreeMap<OfferingId, RootVolume>,
    /// The time at which each pod began to write.
    writing_since: BTreeMap<PodId, SimTime>,
    /// The time of each pull during the run.
    pulled_at: BTreeMap<(NodeId, ImageKey), SimTime>,
    monitors: BTreeMap<NodeId, PressureMonitor>,
}

impl RootVolumes {
    pub fn new(model: &Model) -> Self {
        let (volumes, writing_since, pulled_at, monitors) = Default::default();
        let usage = DiskUsage::of(model).map(Arc::new);
        RootVolumes { usage, evicted: 0, volumes, writing_since, pulled_at, monitors }
    }

    /// Returns whether images or pods take space.
    pub fn is_watched(&self) -> bool {
        self.usage.is_some()
    }

    /// Starts to track the volumes of the nodes of `offering`.
    pub(super) fn track(&mut self, model: &Model, offering: OfferingId) {
        let cluster = &model.cluster;
        let volume = || RootVolume::of(model, cluster.group_of(offering), cluster.offering(offering));
        self.volumes.entry(offering).or_insert_with(volume);
    }

    /// Records that a pod's containers have started. A restart keeps what the pod has written.
    pub(super) fn on_pod_started(&mut self, now: SimTime, pod: PodId) {
        self.writing_since.entry(pod).or_insert(now);
    }

    pub fn forget(&mut self, pod: PodId) {
        self.writing_since.remove(&pod);
    }

    pub(super) fn on_image_pulled(&mut self, now: SimTime, node: NodeId, image: ImageKey) {
        if self.is_watched() {
            self.pulled_at.insert((node, image), now);
        }
    }

    /// Returns the kubelet's disk eviction state for a node.
    pub(super) fn monitor(&mut self, node: NodeId) -> &mut PressureMonitor {
        self.monitors.entry(node).or_default()
    }

    /// Records that a node's status is stored. Returns the new value of DiskPressure, or `None` if it is unchanged.
    pub(super) fn report_pressure(&mut self, node: NodeId) -> Option<bool> {
        self.monitors.get_mut(&node)?.apply_status_update()
    }
}

/// One node's root volume at one moment.
pub(super) struct NodeDisk<'a> {
    view: KubeletView<'a>,
    usage: &'a DiskUsage,
    volume: RootVolume,
    node: NodeId,
    now: SimTime,
}

impl<'a> KubeletView<'a> {
    /// Returns a node's root volume, or `None` if its contents are not tracked.
    pub(super) fn disk(&self, now: SimTime, node: NodeId) -> Option<NodeDisk<'a>> {
        let volumes = &self.kubelets.root_volumes;
        let usage = volumes.usage.as_deref()?;
        if self.cluster.is_micro_vm(node) {
            return None;
        }
        let volume = *volumes.volumes.get(&self.cluster.nodes[node.index()].offering)?;
        Some(NodeDisk { view: *self, usage, volume, node, now })
    }

    /// Returns the pod that the kubelet evicts next for DiskPressure. Pods that exceed their request go first, then
    /// those of the lowest priority, then those furthest above their request. Images do not count toward a pod's usage.
    pub(super) fn disk_eviction_victim(&self, now: SimTime, node: NodeId) -> Option<PodId> {
        let disk = self.disk(now, node);
        self.active_evictable_pods(node).min_by_key(|pod| {
            let state = &self.cluster.pods[pod.index()];
            let (used, request) =
                disk.as_ref().map_or((0, 0), |disk| (disk.pod_mib(*pod), disk.usage.request_mib(state.deployment)));
            // Every pod writes some logs, so it exceeds a request of zero.
            let is_within_request = request > 0 && used <= request;
            let excess = i128::from(used) - i128::from(request);
            (is_within_request, self.faults.pod_priority(self.model, state), Reverse(excess))
        })
    }

    /// Returns the starting and running pods that a kubelet may evict. DaemonSet pods are excluded, because they would
    /// be recreated at once.
    fn active_evictable_pods(self, node: NodeId) -> impl Iterator<Item = PodId> + 'a {
        self.cluster.nodes[node.index()].pods().iter().copied().filter(move |pod| {
            let state = &self.cluster.pods[pod.index()];
            matches!(state.containers(), Containers::Starting | Containers::Started | Containers::Running)
                && state.object() == PodObjectState::Bound
                && !state.is_daemon()
                && self.faults.pod_priority(self.model, state) < SYSTEM_CLUSTER_CRITICAL
        })
    }
}

impl NodeDisk<'_> {
    fn pods(&self) -> &[PodId] {
        self.view.cluster.nodes[self.node.index()].pods()
    }

    fn cached_images(&self) -> &[ImageKey] {
        self.view.cluster.nodes[self.node.index()].cached_images()
    }

    fn pod_mib(&self, pod: PodId) -> u64 {
        let state = &self.view.cluster.pods[pod.index()];
        let storage = self.usage.storage(state.deployment);
        if !storage.is_used() || !has_running_containers(state) && state.containers() != Containers::Restarting {
            return 0;
        }
        let since = self.view.kubelets.root_volumes.writing_since.get(&pod).copied().unwrap_or(self.now);
        let hours = self.now.saturating_since(since).as_secs_f64() / 3600.0;
        storage.used_mib.saturating_add((storage.mib_per_hour as f64 * hours) as u64)
    }

    /// Returns the used space in MiB, with each unfinished pull weighted by `share`, given the part that is unpacked.
    fn used_mib_with(&self, share: fn(f64) -> f64) -> u64 {
        let pulls = self.view.kubelets.image_stores.unpacked_shares(self.node, self.now);
        let pulls = pulls.into_iter().filter(|(image, _)| !self.cached_images().contains(image));
        let pulls = pulls.map(|((image, _), unpacked)| (self.usage.image_mib(image) as f64 * share(unpacked)) as u64);
        let images = self.cached_images().iter().map(|(image, _)| self.usage.image_mib(*image));
        let pods = self.pods().iter().map(|pod| self.pod_mib(*pod));
        pulls.chain(images).chain(pods).fold(self.volume.system_mib, u64::saturating_add)
    }

    fn used_mib(&self) -> u64 {
        self.used_mib_with(|unpacked| unpacked)
    }

    /// Returns whether there is space for an image whose pull has just ended.
    pub fn has_space_for(&self, image: ImageKey) -> bool {
        let mib = if self.cached_images().contains(&image) { 0 } else { self.usage.image_mib(image.0) };
        mib == 0 || self.used_mib().saturating_add(mib) <= self.volume.share_mib(100)
    }

    fn eviction_threshold_mib(&self) -> u64 {
        (self.volume.share_mib(100) as f64 * (1.0 - self.view.model.parameters.eviction.disk_free)) as u64
    }

    /// Returns whether the free space is below the eviction threshold.
    pub fn is_low(&self) -> bool {
        self.used_mib() > self.eviction_threshold_mib()
    }

    /// Returns whether a later check could delete an image or evict a pod, even if no further pod starts.
    pub fn needs_checks(&self) -> bool {
        let storage = |pod: &PodId| self.usage.storage(self.view.cluster.pods[pod.index()].deployment);
        let threshold = self.volume.share_mib(IMAGE_GC_HIGH_PERCENT).min(self.eviction_threshold_mib());
        self.used_mib_with(|_| 1.0) >= threshold
            || self.pods().iter().any(|pod| storage(pod).mib_per_hour > 0)
            || !self.pods_over_limit().is_empty()
    }

    /// Returns the pods that exceed their ephemeral storage limit.
    pub fn pods_over_limit(&self) -> Vec<PodId> {
        let limit = |pod: PodId| self.usage.storage(self.view.cluster.pods[pod.index()].deployment).limit_mib;
        let pods = self.view.active_evictable_pods(self.node);
        pods.filter(|pod| limit(*pod).is_some_and(|limit| self.pod_mib(*pod) > limit)).collect()
    }

    /// Returns the images that the kubelet may delete, oldest first.
    pub fn unused_images(&self) -> Vec<ImageKey> {
        let cluster = self.view.cluster;
        let needs = |pod: &PodId, (image, revision): ImageKey| {
            let state = &cluster.pods[pod.index()];
            let needed_revision =
                if image == self.view.kubelets.images.own(state.deployment) { state.revision } else { 0 };
            state.containers() != Containers::Stopped
                && revision == needed_revision
                && self.view.kubelets.images.needed_by(state.deployment).contains(&image)
        };
        let is_new = |image: ImageKey| {
            self.view
                .kubelets
                .root_volumes
                .pulled_at
                .get(&(self.node, image))
                .is_some_and(|at| self.now < *at + IMAGE_AGE_MIN)
        };
        let images = self.cached_images().iter().copied().filter(|image| self.usage.image_mib(image.0) > 0);
        images.filter(|image| !is_new(*image) && !self.pods().iter().any(|pod| needs(pod, *image))).collect()
    }

    /// Returns the images that the periodic garbage collection has deleted since the previous eviction check.
    pub fn collected_images(&self) -> Vec<ImageKey> {
        let offset = self.view.key.draw(IMAGE_GC_OFFSET_STREAM, u64::from(self.node.0), 0).uniform();
        let since_collection = (self.now + IMAGE_GC_PERIOD.scaled(offset)).as_nanos() % IMAGE_GC_PERIOD.as_nanos();
        let mut used = self.used_mib();
        if since_collection >= self.view.model.parameters.eviction.period.as_nanos()
            || used < self.volume.share_mib(IMAGE_GC_HIGH_PERCENT)
        {
            return Vec::new();
        }
        let mut deleted = Vec::new();
        for image in self.unused_images() {
            if used > self.volume.share_mib(IMAGE_GC_LOW_PERCENT) {
                used -= self.usage.image_mib(image.0);
                deleted.push(image);
            }
        }
        deleted
    }
}
