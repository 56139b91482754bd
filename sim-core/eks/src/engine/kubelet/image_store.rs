//! A node's image pulls: their queue, and how they share the node's network and disk.
//!
//! ```text
//! queued -> registry request -> download and unpack in parallel -> unpack the last layer -> cached
//! ```
//!
//! Concurrent pulls share the node's network bandwidth and disk throughput equally. Each pull also has a maximum
//! download rate. All layers but the last are unpacked during the download. Pods that need the same image wait for the
//! same pull.
//!
//! This module tracks only unfinished pulls. The images that a node has cached are stored in `Node`.

use crate::ids::{ImageId, NodeId, PodId};
use sim_kernel::stations::TokenBucket;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// The limits on a node's pulls. Rates are in bytes per second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PullSettings {
    /// The maximum number of concurrent pulls, or `None` for no limit.
    pub parallel: Option<usize>,
    /// The maximum total download rate of all pulls on the node.
    pub bandwidth: f64,
    /// The maximum download rate of a single pull.
    pub image_rate: f64,
    /// The rate at which the disk writes unpacked layers.
    pub unpack_rate: f64,
    /// The sustained pulls per second (`registryPullQPS`).
    pub qps: f64,
    /// The burst size of pulls (`registryBurst`).
    pub burst: u64,
}

/// An image and the revision of the pod template that uses it.
pub type ImageKey = (ImageId, u32);

/// The size of a pull, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct PullSize {
    /// The bytes to download.
    pub download: f64,
    /// The bytes to unpack during the download.
    pub unpack: f64,
    /// The bytes of the last layer, which is unpacked after the download.
    pub last: f64,
}

/// A pod that waits for an image, and the generation number of the pod's containers. The generation changes when the
/// containers restart. A waiter with an older generation is ignored.
pub type Waiter = (PodId, u32);

/// The phase of a pull.
#[derive(Clone, Copy, Debug, PartialEq)]
enum PullPhase {
    /// Waiting for earlier pulls.
    Queued,
    /// Waiting for the registry's response.
    AwaitingRegistry { until: SimTime },
    /// Downloading and unpacking. The fields hold the bytes that remain.
    Transferring { download: f64, unpack: f64 },
    /// Unpacking the last layer. The field holds the bytes that remain.
    UnpackingLastLayer { unpack: f64 },
}

#[derive(Clone, Debug)]
struct Pull {
    image: ImageKey,
    size: PullSize,
    phase: PullPhase,
    waiters: Vec<Waiter>,
}

/// The bytes per second that each running pull gets.
struct TransferRates {
    download: f64,
    unpack: f64,
}

/// The rounding tolerance of a transfer. A transfer with fewer bytes left than this counts as complete.
const EPSILON_BYTES: f64 = 0.5;

/// The queued and running image pulls of a node.
#[derive(Clone, Debug)]
pub struct ImageStore {
    settings: PullSettings,
    pulls: Vec<Pull>,
    rate_limiter: TokenBucket,
    /// The time at which the node's ECR authorization token expires.
    pub token_until: SimTime,
    updated_at: SimTime,
    timer_generation: u32,
}

impl ImageStore {
    /// Creates a store with no pulls and a full rate limiter.
    pub fn new(settings: PullSettings) -> Self {
        ImageStore {
            settings,
            pulls: Vec::new(),
            rate_limiter: TokenBucket::per_second(settings.qps, settings.burst),
            token_until: SimTime::ZERO,
            updated_at: SimTime::ZERO,
            timer_generation: 0,
        }
    }

    /// Registers a pod as waiting for `image`. Queues a pull of the image unless one is already queued or running.
    pub(crate) fn request_pull(&mut self, image: ImageKey, size: PullSize, waiter: Waiter) {
        match self.pulls.iter_mut().find(|pull| pull.image == image) {
            Some(pull) => pull.waiters.push(waiter),
            None => self.pulls.push(Pull { image, size, phase: PullPhase::Queued, waiters: vec![waiter] }),
        }
    }

    /// Returns the image of the next queued pull, and the first pod that waits for that image. Returns `None` if the
    /// queue is empty or the limit on parallel pulls is reached.
    pub(crate) fn next_queued_pull(&self) -> Option<(ImageKey, Waiter)> {
        let running = self.pulls.iter().filter(|pull| pull.phase != PullPhase::Queued).count();
        if self.settings.parallel.is_some_and(|limit| running >= limit) {
            return None;
        }
        let pull = self.pulls.iter().find(|pull| pull.phase == PullPhase::Queued)?;
        Some((pull.image, pull.waiters[0]))
    }

    /// Takes a token from the kubelet's pull rate limiter. Returns whether one was available.
    pub fn try_take_pull_token(&mut self, now: SimTime) -> bool {
        self.rate_limiter.take(now).is_ok()
    }

    /// Starts the pull of `image`. The registry responds at `until`.
    pub(crate) fn start_pull(&mut self, now: SimTime, image: ImageKey, until: SimTime) {
        self.advance_pulls_to(now);
        let pull = self.pulls.iter_mut().find(|pull| pull.image == image).expect("the pull is queued");
        pull.phase = PullPhase::AwaitingRegistry { until };
    }

    /// Removes a pull that failed to start, and returns the pods that waited for it.
    pub(crate) fn remove_failed_pull(&mut self, image: ImageKey) -> Vec<Waiter> {
        let at = self.pulls.iter().position(|pull| pull.image == image).expect("the pull is queued");
        self.pulls.remove(at).waiters
    }

    /// Advances the pulls to `now`, then removes one completed pull. Returns the pulled image and the pods that waited
    /// for it. Several pulls can complete at once, so call this method until it returns `None`.
    pub(crate) fn pop_completed_pull(&mut self, now: SimTime) -> Option<(ImageKey, Vec<Waiter>)> {
        self.advance_pulls_to(now);
        let is_done =
            |pull: &Pull| matches!(pull.phase, PullPhase::UnpackingLastLayer { unpack } if unpack < EPSILON_BYTES);
        let at = self.pulls.iter().position(is_done)?;
        let pull = self.pulls.remove(at);
        Some((pull.image, pull.waiters))
    }

    /// Returns the next time at which a pull changes phase, and a generation number for the timer that the caller sets.
    /// Each call invalidates the timers of earlier calls.
    pub(crate) fn reset_timer(&mut self) -> Option<(SimTime, u32)> {
        self.timer_generation = self.timer_generation.wrapping_add(1);
        let rates = self.rates_per_pull();
        let due = self.pulls.iter().filter_map(|pull| match pull.phase {
            PullPhase::Queued => None,
            PullPhase::AwaitingRegistry { until } => Some(until),
            PullPhase::Transferring { download, unpack } => {
                let transfers = [(download, rates.download), (unpack, rates.unpack)];
                let unfinished = transfers.into_iter().filter(|(bytes, _)| *bytes >= EPSILON_BYTES);
                unfinished.map(|(bytes, rate)| self.updated_at + transfer_time(bytes, rate)).min()
            }
            PullPhase::UnpackingLastLayer { unpack } => Some(self.updated_at + transfer_time(unpack, rates.unpack)),
        });
        Some((due.min()?, self.timer_generation))
    }

    /// Returns whether the timer with this generation is still valid.
    pub(crate) fn is_current(&self, generation: u32) -> bool {
        self.timer_generation == generation
    }

    fn rates_per_pull(&self) -> TransferRates {
        let count = |matches: fn(&PullPhase) -> bool| {
            self.pulls.iter().filter(|pull| matches(&pull.phase)).count().max(1) as f64
        };
        let downloads =
            count(|phase| matches!(phase, PullPhase::Transferring { download, .. } if *download >= EPSILON_BYTES));
        let unpackings = count(|phase| match phase {
            PullPhase::Transferring { unpack, .. } | PullPhase::UnpackingLastLayer { unpack } => {
                *unpack >= EPSILON_BYTES
            }
            _ => false,
        });
        TransferRates {
            download: (self.settings.bandwidth / downloads).min(self.settings.image_rate),
            unpack: self.settings.unpack_rate / unpackings,
        }
    }

    /// Advances all transfers and phases to `now`.
    fn advance_pulls_to(&mut self, now: SimTime) {
        let rates = self.rates_per_pull();
        let elapsed = now.saturating_since(self.updated_at).as_secs_f64();
        self.updated_at = now;
        for pull in &mut self.pulls {
            match &mut pull.phase {
                PullPhase::Transferring { download, unpack } => {
                    *download = (*download - rates.download * elapsed).max(0.0);
                    *unpack = (*unpack - rates.unpack * elapsed).max(0.0);
                }
                PullPhase::UnpackingLastLayer { unpack } => *unpack = (*unpack - rates.unpack * elapsed).max(0.0),
                PullPhase::Queued | PullPhase::AwaitingRegistry { .. } => {}
            }
            pull.advance_phase(now);
        }
    }
}

impl Pull {
    /// Returns the fraction of the image that is on disk once `more` bytes of it have been unpacked.
    fn unpacked_share(&self, more: f64) -> f64 {
        let remaining = match self.phase {
            PullPhase::Queued | PullPhase::AwaitingRegistry { .. } => return 0.0,
            PullPhase::Transferring { unpack, .. } => (unpack - more).max(0.0) + self.size.last,
            PullPhase::UnpackingLastLayer { unpack } => (unpack - more).max(0.0),
        };
        1.0 - remaining / (self.size.unpack + self.size.last).max(1.0)
    }

    fn advance_phase(&mut self, now: SimTime) {
        if matches!(self.phase, PullPhase::AwaitingRegistry { until } if until <= now) {
            self.phase = PullPhase::Transferring { download: self.size.download, unpack: self.size.unpack };
        }
        if let PullPhase::Transferring { download, unpack } = self.phase
            && download < EPSILON_BYTES
            && unpack < EPSILON_BYTES
        {
            self.phase = PullPhase::UnpackingLastLayer { unpack: self.size.last };
        }
    }
}

/// Returns the transfer time of `bytes`, rounded up.
fn transfer_time(bytes: f64, rate: f64) -> SimDuration {
    SimDuration::from_nanos((bytes / rate * 1e9).ceil() as u64 + 1)
}

/// The progress of a starting pod that needs an image pull or has init containers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PodStartProgress {
    /// The number of completed init containers.
    pub inits: u32,
    /// The number of consecutive failed pulls.
    pub failures: u8,
    /// The time at which the pod began to wait for its current image.
    pub waits_since: Option<SimTime>,
}

/// The pulls of all nodes, and the pods that wait for them.
#[derive(Clone, Debug)]
pub struct ImageStores {
    settings: PullSettings,
    /// Per-node overrides of the pull QPS and burst.
    rate_limit_overrides: BTreeMap<NodeId, (f64, u64)>,
    /// The unpack rates of the nodes whose CPU is slower than their disk, in bytes per second.
    cpu_unpack_rates: BTreeMap<NodeId, f64>,
    stores_by_node: BTreeMap<NodeId, ImageStore>,
    start_progress_by_pod: BTreeMap<PodId, PodStartProgress>,
}

impl ImageStores {
    /// Creates the stores with no pulls.
    pub fn new(settings: PullSettings) -> Self {
        ImageStores {
            settings,
            rate_limit_overrides: BTreeMap::new(),
            cpu_unpack_rates: BTreeMap::new(),
            stores_by_node: BTreeMap::new(),
            start_progress_by_pod: BTreeMap::new(),
        }
    }

    /// Sets the pull rate limit (`registryPullQPS` and `registryBurst`) of one node's kubelet, in place of the default.
    pub fn set_pull_rate_limit(&mut self, node: NodeId, qps: f64, burst: u64) {
        self.rate_limit_overrides.insert(node, (qps, burst));
    }

    /// Limits the rate at which a node unpacks layers to what its CPU can decompress.
    pub(crate) fn limit_unpacking(&mut self, node: NodeId, bytes_per_second: f64) {
        self.cpu_unpack_rates.insert(node, bytes_per_second.min(self.settings.unpack_rate));
    }

    /// Returns the limits on a node's pulls.
    pub fn settings_of(&self, node: NodeId) -> PullSettings {
        let (qps, burst) =
            self.rate_limit_overrides.get(&node).copied().unwrap_or((self.settings.qps, self.settings.burst));
        let unpack_rate = self.cpu_unpack_rates.get(&node).copied().unwrap_or(self.settings.unpack_rate);
        PullSettings { qps, burst, unpack_rate, ..self.settings }
    }

    /// Returns the image pull state of a node, creating the state if needed.
    pub fn of(&mut self, node: NodeId) -> &mut ImageStore {
        let settings = self.settings_of(node);
        self.stores_by_node.entry(node).or_insert_with(|| ImageStore::new(settings))
    }

    /// Returns the unfinished pulls of a node, each with the fraction of its image that is on disk at `now`.
    pub(crate) fn unpacked_shares(&self, node: NodeId, now: SimTime) -> Vec<(ImageKey, f64)> {
        let Some(store) = self.stores_by_node.get(&node) else { return Vec::new() };
        let more = store.rates_per_pull().unpack * now.saturating_since(store.updated_at).as_secs_f64();
        store.pulls.iter().map(|pull| (pull.image, pull.unpacked_share(more))).collect()
    }

    /// Discards the pulls of a node whose instance has stopped.
    pub fn discard_pulls(&mut self, node: NodeId) {
        self.stores_by_node.remove(&node);
    }

    /// Returns a pod's start progress, creating it if needed.
    pub fn progress(&mut self, pod: PodId) -> &mut PodStartProgress {
        self.start_progress_by_pod.entry(pod).or_default()
    }

    /// Returns a copy of a pod's start progress, or the default if there is none.
    pub fn progress_of(&self, pod: PodId) -> PodStartProgress {
        self.start_progress_by_pod.get(&pod).copied().unwrap_or_default()
    }

    /// Removes the stored start progress of a pod, and returns it.
    pub fn forget(&mut self, pod: PodId) -> Option<PodStartProgress> {
        self.start_progress_by_pod.remove(&pod)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: f64 = 1_048_576.0;

    fn settings() -> PullSettings {
        PullSettings {
            parallel: None,
            bandwidth: 200.0 * MIB,
            image_rate: 100.0 * MIB,
            unpack_rate: 125.0 * MIB,
            qps: 5.0,
            burst: 10,
        }
    }

    /// Returns the size of a pull that downloads `mib` MiB. The unpacked image is three times as large, and has eight
    /// layers of equal size.
    fn pull_size(mib: f64) -> PullSize {
        let unpacked = 3.0 * mib * MIB;
        PullSize { download: mib * MIB, unpack: unpacked * 7.0 / 8.0, last: unpacked / 8.0 }
    }

    fn image(number: u32) -> ImageKey {
        (ImageId(number), 0)
    }

    fn at(seconds: f64) -> SimTime {
        SimTime::ZERO + SimDuration::from_nanos((seconds * 1e9) as u64)
    }

    /// Runs all pulls, and returns each image with its completion time in seconds.
    fn run_all_pulls(store: &mut ImageStore) -> Vec<(u32, f64)> {
        let mut completed = Vec::new();
        let mut now = SimTime::ZERO;
        loop {
            while let Some((image, _)) = store.next_queued_pull() {
                store.start_pull(now, image, now + SimDuration::from_millis(100));
            }
            let Some((due, _)) = store.reset_timer() else { return completed };
            now = due;
            while let Some(((image, _), _)) = store.pop_completed_pull(now) {
                completed.push((image.0, now.as_secs_f64()));
            }
        }
    }

    fn assert_close(actual: f64, expected: f64) {
        assert!((actual - expected).abs() < 1e-6, "{actual} and not {expected}");
    }

    #[test]
    fn large_image_pull_is_disk_bound() {
        let mut store = ImageStore::new(settings());
        store.request_pull(image(0), pull_size(3072.0), (PodId(0), 0));
        // Unpacking 9 GiB at 125 MiB/s takes longer than the download (31 s), so unpacking determines the pull time.
        assert_close(run_all_pulls(&mut store)[0].1, 0.1 + 9216.0 / 125.0);
    }

    #[test]
    fn slow_download_is_followed_by_unpacking_the_last_layer() {
        let mut store = ImageStore::new(PullSettings { image_rate: 10.0 * MIB, ..settings() });
        store.request_pull(image(0), pull_size(80.0), (PodId(0), 0));
        assert_close(run_all_pulls(&mut store)[0].1, 0.1 + 8.0 + 30.0 / 125.0);
    }

    #[test]
    fn parallel_pulls_share_bandwidth_and_serial_pulls_queue() {
        let network_bound = PullSettings { unpack_rate: 1e15, ..settings() };
        let mut store = ImageStore::new(network_bound);
        (0..4).for_each(|number| store.request_pull(image(number), pull_size(100.0), (PodId(number), 0)));
        // Each pull gets 50 MiB/s.
        run_all_pulls(&mut store).into_iter().for_each(|(_, completed)| assert_close(completed, 0.1 + 2.0));
        let mut store = ImageStore::new(PullSettings { parallel: Some(1), ..network_bound });
        (0..4).for_each(|number| store.request_pull(image(number), pull_size(100.0), (PodId(number), 0)));
        let completed: Vec<u32> =
            run_all_pulls(&mut store).into_iter().map(|(_, completed)| (completed * 10.0).round() as u32).collect();
        assert_eq!(completed, [11, 22, 33, 44], "one after another, at the speed of one");
    }

    #[test]
    fn pods_share_the_pull_of_an_image() {
        let mut store = ImageStore::new(settings());
        (0..3).for_each(|number| store.request_pull(image(0), pull_size(10.0), (PodId(number), 0)));
        store.start_pull(SimTime::ZERO, image(0), at(0.1));
        assert_eq!(store.next_queued_pull(), None);
        let completed = (1..10).find_map(|minute| store.pop_completed_pull(at(60.0 * f64::from(minute))));
        let (_, waiters) = completed.expect("the pull completes");
        assert_eq!(waiters.len(), 3);
    }

    #[test]
    fn pulls_are_limited_to_a_burst_of_ten_and_then_five_per_second() {
        let mut store = ImageStore::new(settings());
        let started = |store: &mut ImageStore, now| (0..100).filter(|_| store.try_take_pull_token(now)).count();
        assert_eq!(
            [started(&mut store, at(0.0)), started(&mut store, at(1.0)), started(&mut store, at(9.0))],
            [10, 5, 10]
        );
    }

    #[test]
    fn node_override_raises_the_pull_burst() {
        let mut stores = ImageStores::new(settings());
        stores.set_pull_rate_limit(NodeId(1), 25.0, 50);
        let mut started =
            |node| (0..100).filter(|_| stores.of(NodeId(node)).try_take_pull_token(SimTime::ZERO)).count();
        assert_eq!([started(0), started(1)], [10, 50]);
    }

    #[test]
    fn pulls_are_discarded_when_the_node_stops() {
        let mut stores = ImageStores::new(settings());
        stores.of(NodeId(4)).request_pull(image(0), pull_size(10.0), (PodId(0), 0));
        stores.progress(PodId(0)).failures = 2;
        stores.discard_pulls(NodeId(4));
        assert_eq!(stores.of(NodeId(4)).next_queued_pull(), None);
        assert_eq!(stores.forget(PodId(0)).map(|progress| progress.failures), Some(2));
        assert_eq!(stores.progress_of(PodId(0)), PodStartProgress::default());
    }
}
