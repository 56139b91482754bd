//! How fast capacity comes: from the pod that finds no room to the order of nodes, and to a pod that is Ready.

use crate::engine::cluster::node::Arrival;
use crate::engine::ec2::auto_scaling_group::Limit;
use crate::measures::{count, time};
use crate::plan::Plan;
use sim_kernel::statistics::Histogram;
use sim_kernel::{SimDuration, SimTime};
use sim_study::Measure;

/// For how long something was so.
#[derive(Clone, Copy, Debug, Default)]
struct Spells {
    since: Option<SimTime>,
    over: SimDuration,
}

impl Spells {
    fn set(&mut self, now: SimTime, is_so: bool, counted_from: SimTime) {
        if is_so {
            self.since.get_or_insert(now);
        } else if let Some(since) = self.since.take() {
            self.over += now.saturating_since(since.max(counted_from));
        }
    }
}

/// How fast capacity comes.
#[derive(Clone, Debug)]
pub struct ScalingProbe {
    counted_from: SimTime,
    /// From the moment when the scheduler finds no room for a pod to the call for nodes that take it.
    ordered: Histogram,
    /// From the creation of a pod that found no room at first to its readiness.
    ready: Histogram,
    /// Since when pods wait for room and nobody acts for them, and the longest such time that is over.
    idle_since: Option<SimTime>,
    idle: SimDuration,
    launched: u64,
    removed: u64,
    /// From the launch of an instance to each step of its node's arrival.
    arrivals: [Histogram; 3],
    /// By limit: for how long it kept node groups from having more nodes.
    limited: [Spells; 3],
    /// Pods that found no room and are neither Ready nor gone.
    pub waiting: u64,
}

impl ScalingProbe {
    /// A probe that has seen nothing.
    pub fn new(plan: &Plan) -> Self {
        let counted_from = SimTime::ZERO + plan.warm_up;
        let (ordered, ready) = (Histogram::default(), Histogram::default());
        let (idle_since, idle) = (None, SimDuration::ZERO);
        ScalingProbe {
            counted_from,
            ordered,
            ready,
            idle_since,
            idle,
            launched: 0,
            removed: 0,
            arrivals: Default::default(),
            limited: Default::default(),
            waiting: 0,
        }
    }

    /// A node that was launched at some time has come so far.
    pub fn node_comes(&mut self, now: SimTime, launched: SimTime, so_far: Arrival) {
        if launched >= self.counted_from {
            self.arrivals[so_far as usize].record(now.saturating_since(launched));
        }
    }

    /// Something keeps node groups from having more nodes, or does so no more.
    pub fn limits(&mut self, now: SimTime, limit: Limit, does: bool) {
        self.limited[limit as usize].set(now, does, self.counted_from);
    }

    /// An instance was launched.
    pub fn instance_is_launched(&mut self) {
        self.launched += 1;
    }

    /// The Cluster Autoscaler has removed a node.
    pub fn node_is_removed(&mut self) {
        self.removed += 1;
    }

    /// The autoscaler of the nodes was to act for pods that wait for room, if any do. Whether it could.
    pub fn autoscaler_acts(&mut self, now: SimTime, are_waiting: bool, acts: bool) {
        if are_waiting && !acts {
            self.idle_since.get_or_insert(now);
        } else if let Some(since) = self.idle_since.take() {
            self.idle = self.idle.max(now.saturating_since(since.max(self.counted_from)));
        }
    }

    /// Nodes are ordered for a pod that has waited since.
    pub fn nodes_are_ordered(&mut self, now: SimTime, since: SimTime) {
        if since >= self.counted_from {
            self.ordered.record(now.saturating_since(since));
        }
    }

    /// A pod that was created at some time and found no room at first is Ready.
    pub fn pod_is_ready(&mut self, now: SimTime, created: SimTime) {
        if created >= self.counted_from {
            self.ready.record(now.saturating_since(created));
        }
    }

    /// Pods that found no room at first and have become Ready.
    pub(crate) fn pods_ready(&self) -> u64 {
        self.ready.count()
    }

    /// Nodes that were launched in the run and have come so far.
    pub(crate) fn nodes_arrived(&self, so_far: Arrival) -> u64 {
        self.arrivals[so_far as usize].count()
    }

    /// The mean wait for an order of nodes, if these open waits ended now; `None` if none is open or none has ended.
    pub(crate) fn mean_order_with(&self, open: &[SimDuration]) -> Option<SimDuration> {
        let ended = self.ordered.mean().filter(|_| !open.is_empty())?.as_secs_f64() * self.ordered.count() as f64;
        let total = ended + open.iter().map(|wait| wait.as_secs_f64()).sum::<f64>();
        Some(SimDuration::from_secs_f64(total / (self.ordered.count() as f64 + open.len() as f64)))
    }

    /// Whether nodes were ordered for any pod.
    pub(crate) fn has_ordered(&self) -> bool {
        self.ordered.count() > 0
    }

    /// The results.
    pub fn measures(&mut self, end: SimTime) -> Vec<Measure> {
        self.autoscaler_acts(end, false, true);
        let [registered, initialised, arrived] = [0, 1, 2].map(|step| self.arrivals[step].quantile(0.5));
        let limited = self.limited.map(|mut spells| {
            spells.set(end, false, self.counted_from);
            Some(spells.over)
        });
        vec![
            count("nodes.launched", self.launched),
            count("nodes.removed", self.removed),
            time("autoscaler.latency.mean", self.ordered.mean()),
            time("autoscaler.latency.max", self.ordered.max()),
            time("autoscaler.idle.max", Some(self.idle)),
            time("pods.ready.p99_without_room", self.ready.quantile(0.99)),
            time("nodes.start.registered", registered),
            time("nodes.start.initialised", initialised),
            time("nodes.start.p50", arrived),
            time("nodes.start.p99", self.arrivals[2].quantile(0.99)),
            time("nodes.limited.capacity", limited[0]),
            time("nodes.limited.throttling", limited[1]),
            time("nodes.limited.size", limited[2]),
        ]
    }
}
