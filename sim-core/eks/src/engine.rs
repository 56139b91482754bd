//! The simulation engine, with one module for each component of EKS. ARCHITECTURE.md has a diagram.
//!
//! Each component has state machines and `handlers`. The state machines own the component's state and make its
//! decisions. They have no access to the calendar (the event queue) or to [`World`]. The handlers respond to events:
//! they call the state machines, apply the results and schedule the next events. The top-level file of each component
//! lists the behavior that is and is not modelled, and the main handlers that other components call.
//!
//! | Other modules | Contents |
//! | --- | --- |
//! | `world` | the state of all components, their startup order, and the dispatch of events and API responses |
//! | `event` | every kind of event |
//! | `settings` | component settings that derive from the model's parameters |
//!
//! Results must not depend on the order of simultaneous events. Where two entities could act at the same instant, each
//! action gets its own random delay, such as the latency of a loopback connection. Some events still coincide, so tests
//! shuffle their order to check that the results stay the same.
//!
//! # Components
//!
//! - `api_server`: kube-apiserver with authentication, API Priority and Fairness, webhooks and its load balancer;
//!   upgrades and scaling.
//! - `etcd`: Raft, disks, the database and member replacement.
//! - `leader_election`: the Leases of the controller managers and the scheduler.
//! - `clients`: connections, watches, `kubectl`, CI systems and operators.
//! - `scheduler`: kube-scheduler's queue, filters, scores and preemption.
//! - `controllers`: workload controllers, the HPA, PodDisruptionBudgets, quotas, node lifecycle, drains and volumes.
//! - `kubelet`: heartbeats, the pod lifecycle, image pulls, CPU and memory.
//! - `node_autoscaling`: Karpenter, Auto Mode and the Cluster Autoscaler.
//! - `ec2`, `fargate`: instances, Auto Scaling groups, managed node groups and Spot; Fargate's micro-VMs.
//! - `network`: zones, routes, security groups, NAT, DNS, CoreDNS, the VPC CNI and zonal shift.
//! - `traffic`, `dependencies`: the link to `sim-traffic`; databases and other services outside the cluster.
//! - `faults`, `creation`: the schedule of faults and changes; `eksctl create cluster`.
//! - `cluster`: the nodes, pods and workloads that the other components share, and the builder of the initial state.
//! - `metrics`: collectors, the timeline and the bill.
//!
//! What a state machine needs of other components comes as arguments, or as a small struct of borrows. `cluster` holds
//! only what the Kubernetes API would store. A component keeps its queues and caches to itself: others read them
//! through getters, and change them through the component's methods.
//!
//! Both node autoscalers, the starting fleet and `size` ask the same question: where would these pods go?
//! `scheduler/framework/simulation.rs` answers it. It places pods one by one on a copy of the cluster with hypothetical
//! nodes, using the scheduler's own filters.
//!
//! # Decisions
//!
//! - Handlers apply a decision at once instead of queueing it. Components call back into each other, so deferred
//!   actions would reorder events.
//! - A run logs when each workload's pods serve, and evaluates the service graph over that log at its end, so a large
//!   graph does not slow the events.
//! - Every run simulates its whole duration, because rebalancing evicts pods long after a fault. Only zones share the
//!   start of a run: other sizes and remedies differ from time zero.
//! - The service graph's collector follows each store's primary, and evictions and stated traffic read it there. So
//!   that collector is never turned off.
//!
//! # Where to change what
//!
//! Paths that start with neither `tests/` nor a crate's folder are in `sim-core/eks/src/`, or next to the path before
//! them.
//!
//! - When a service is down: `spec/service_graph/`, `engine/metrics/service_outages/`. Known software:
//!   `scenarios/src/known/known_software/known.txt`.
//! - When a store takes writes: `spec/store/`. Its pods: `engine/metrics/service_outages/stores.rs`. Its operator's
//!   settings: `scenarios/src/read/workloads/operators/settings.rs`.
//! - Synthetic requests. Their paths: `scenarios/src/resolve/scenario/traffic/synthetic.rs`. When they are sent:
//!   `sim-core/traffic/src/handlers/intermittent.rs`.
//! - Served, down, slow and pooled latency: `engine/metrics/requests/`. Pooling: `sim-core/study/src/pooling.rs`. The
//!   table: `reports/src/answer/requests.rs`.
//! - The cost and priority of an API request: `api_op/`.
//! - A kind of timeline event, and whether it is harmful: `record/event_kind.rs`.
//! - What the model leaves out: `omissions.rs`, which every report prints.
//! - Instance types, regions and prices: `scenarios/src/known/catalogue/`, `prices/`.
//! - A flow that the cluster needs: `engine/network/needed_flows.rs`. Its trace: `closed_flows.rs`. Its message:
//!   `scenarios/src/checks/closed_flows.rs`.
//! - The replay: `recorder/`, `replay/`, `reports/templates/replay/`.
//! - A reason for being down: `record/down_reason_kind.rs`, and its case in `tests/cli/down_reasons/`.

pub(crate) mod api_server;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod controllers;
pub(crate) mod creation;
pub(crate) mod dependencies;
pub(crate) mod ec2;
pub(crate) mod etcd;
pub(crate) mod event;
pub(crate) mod fargate;
pub(crate) mod faults;
pub(crate) mod kubelet;
pub(crate) mod leader_election;
pub(crate) mod metrics;
pub(crate) mod network;
pub(crate) mod node_autoscaling;
pub(crate) mod scheduler;
pub(crate) mod settings;
pub(crate) mod traffic;
pub(crate) mod world;

use event::{Calendar, Event};
use sim_kernel::{Model, SimTime};
use world::World;

impl Model for World {
    type Event = Event;

    #[inline]
    fn foresee(&self, event: &Event) {
        self.prefetch_event(event);
    }

    #[inline]
    fn handle(&mut self, now: SimTime, event: Event, calendar: &mut Calendar) {
        self.handle_event(now, event, calendar);
    }
}
