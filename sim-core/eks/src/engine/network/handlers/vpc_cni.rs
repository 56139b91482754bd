//! Allocation of pod IP addresses by the VPC CNI:
//!
//! ```text
//! allocation: subnet -> EC2 call (retried if throttled or the subnet is full) -> node's pool -> starting pod
//! release:    pod ends -> cooldown -> node's pool -> subnet, if the pool exceeds its warm target
//! shortage:   the pod stays in ContainerCreating, and its kubelet retries
//! ```
//!
//! The VPC CNI reconciles a node's address pool every few seconds, and a kubelet retries a pod's sandbox about as
//! often. The simulation skips the reconciles and retries that would do nothing. Whenever a pool changes, it schedules
//! only the next reconcile or retry that has an effect. An IPv6 cluster never runs out of addresses.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::ec2::api::Ec2Action;
use crate::engine::event::steps::PoolStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::metrics::ip_addresses::AddressMetrics;
use crate::engine::metrics::timeline::{Message, Timeline};
use crate::engine::network::state::Network;
use crate::engine::network::vpc::SiteId;
use crate::engine::network::vpc_cni::{AddressPool, PoolChange, PoolSettings, subnet_index_in_zone};
use crate::engine::settings::address_pool_settings;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::AwsService;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const RECONCILE_OFFSET_STREAM: StreamId = StreamId::new("vpc-cni/phase");
const EC2_LATENCY_STREAM: StreamId = StreamId::new("vpc-cni/call");
const EC2_BACKOFF_STREAM: StreamId = StreamId::new("vpc-cni/retry");
const SANDBOX_RETRY_STREAM: StreamId = StreamId::new("pod/sandbox-retry");

/// The number of times that the EC2 backoff doubles at most. This only prevents an overflow: `retry_max` is the cap.
const MAX_BACKOFF_DOUBLINGS: u32 = 20;

/// The state needed by the VPC CNI's IP address manager (ipamd).
pub(crate) struct Ipam<'a> {
    model: &'a Model,
    key: RunKey,
    cluster: &'a mut ClusterState,
    network: &'a mut Network,
    address_metrics: &'a mut AddressMetrics,
    timeline: &'a mut Timeline,
}

impl World {
    pub(crate) fn ipam(&mut self) -> Ipam<'_> {
        Ipam {
            model: &self.model,
            key: self.key,
            cluster: &mut self.cluster,
            network: &mut self.network,
            address_metrics: &mut self.metrics.addresses,
            timeline: &mut self.metrics.timeline,
        }
    }

    /// Starts the VPC CNI on a node. The CNI allocates its first addresses before the node's network becomes ready.
    pub(crate) fn start_vpc_cni(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.ipam().has_address_pool(node) {
            return;
        }
        let settings = self.ipam().pool_settings_of(node);
        if let Some(change) = self.network.ip_address_pools[node.index()].plan_pool_change(now, &settings)
            && let Some(granted) = self.request_pool_change(now, node, change)
        {
            self.network.ip_address_pools[node.index()].increase_pool(now, granted, &settings);
        }
        self.ipam().schedule_pool_reconcile(now, node, calendar);
    }

    /// Handles an event of a node's address pool: a reconcile, a completed allocation, or a kubelet's sandbox retry.
    pub(crate) fn handle_address_pool_event(
        &mut self,
        now: SimTime,
        node: NodeId,
        generation: u32,
        step: PoolStep,
        calendar: &mut Calendar,
    ) {
        if self.cluster.nodes[node.index()].generation() != generation {
            return;
        }
        let settings = self.ipam().pool_settings_of(node);
        let pool = &mut self.network.ip_address_pools[node.index()];
        match step {
            PoolStep::Gains => {
                if let Some(pending) = pool.coming.take() {
                    pool.increase_pool(now, pending, &settings);
                }
            }
            PoolStep::Turn => {
                let Some(pod) = pool.take_due_sandbox_retry(now) else { return };
                self.sync_pod(now, pod, calendar);
            }
            // Another reconcile has replaced this one.
            PoolStep::Looks if pool.alarm != Some(now) => return,
            PoolStep::Looks => {
                pool.alarm = None;
                if let Some(change) = pool.plan_pool_change(now, &settings) {
                    let granted = self.request_pool_change(now, node, change);
                    self.ipam().schedule_allocation_completion(now, node, granted, calendar);
                }
            }
        }
        self.ipam().schedule_pool_reconcile(now, node, calendar);
    }

    /// Calls EC2 to grow or shrink a node's address pool. Returns the allocation that EC2 granted, or `None` if the
    /// call failed or released addresses.
    fn request_pool_change(&mut self, now: SimTime, node: NodeId, change: PoolChange) -> Option<PoolChange> {
        let (subnet, settings) = (self.ipam().subnet_of(node), self.ipam().pool_settings_of(node));
        let action = match change {
            PoolChange::Interface { .. } => Ec2Action::CreateInterface,
            _ => Ec2Action::AssignAddresses,
        };
        let site = self.node_network().origin_of(node).site;
        if self.network_view().first_unreachable_service(site, &[AwsService::Ec2]).is_some() {
            self.record_ec2_unreachable(now, site, subnet);
            self.ipam().back_off_ec2_calls(now, node);
            return None;
        }
        if let Some(error) = self.draw_aws_error(now, AwsCall::AssignIpAddresses, u64::from(node.0)) {
            self.network.allocation_failure_causes[subnet] = error;
            self.ipam().back_off_ec2_calls(now, node);
            return None;
        }
        if matches!(change, PoolChange::Release { .. } | PoolChange::Detach { .. }) {
            let released = self.network.ip_address_pools[node.index()].decrease_pool(now, change, &settings);
            self.network.interfaces.give_back(subnet, released);
            return None;
        }
        if !self.network.ec2_api.call(now, action) {
            self.ipam().record_throttling(now, subnet);
            self.ipam().back_off_ec2_calls(now, node);
            return None;
        }
        let granted = self.ipam().allocate_from_subnet(now, subnet, change, settings.block());
        self.ipam().record_subnet_usage(subnet);
        if granted.is_none() {
            self.ipam().on_subnet_exhausted(now, node, subnet);
        }
        granted
    }

    fn record_ec2_unreachable(&mut self, now: SimTime, site: SiteId, subnet: usize) {
        let (nodes, name) = (self.vpc.site(site).name.clone(), AwsService::Ec2.name());
        let reason = self.network_view().service_unreachable_reason(site, AwsService::Ec2);
        let failed_nat_zone = self.network_view().failed_nat_zone_for_service(site, AwsService::Ec2);
        let message = || {
            let text =
                format!("{nodes} cannot allocate more pod IP addresses because AWS {name} is unreachable: {reason}");
            Message::from(text).with_failed_nat_zone(failed_nat_zone)
        };
        let recorded = self.metrics.timeline.record(
            now,
            Weight::Step,
            self.network.vpc_change_cause,
            EventKind::Ec2Unreached,
            u64::from(site.0),
            message,
        );
        self.network.allocation_failure_causes[subnet] = recorded.or(self.network.vpc_change_cause);
    }
}

impl Ipam<'_> {
    /// Starts the VPC CNI on every node that exists at the start of the run. Also starts the kubelet's sandbox retries
    /// for each pod that has no IP address at that time.
    pub(crate) fn start_address_pools(&mut self, calendar: &mut Calendar) {
        for node in (0..self.cluster.node_count()).map(NodeId) {
            if self.cluster.nodes[node.index()].has_network() && self.has_address_pool(node) {
                let pods = self.cluster.nodes[node.index()].pods().iter().copied();
                let waiting: Vec<PodId> = pods
                    .filter(|pod| self.cluster.lacks_initial_address(self.model, &self.cluster.pods[pod.index()]))
                    .collect();
                for pod in waiting {
                    self.start_sandbox_retries(SimTime::ZERO, pod, node);
                }
                self.schedule_pool_reconcile(SimTime::ZERO, node, calendar);
            }
            let subnet = self.subnet_of(node);
            self.record_subnet_usage(subnet);
        }
    }

    /// Returns whether the VPC CNI keeps a pool of pod IP addresses on a node. Fargate nodes and IPv6 clusters have no
    /// pool.
    fn has_address_pool(&self, node: NodeId) -> bool {
        self.model.pods_use_vpc_ipv4() && !self.cluster.is_micro_vm(node)
    }

    /// Allocates the primary address of a new instance.
    pub(crate) fn allocate_node_address(&mut self, node: NodeId) {
        let subnet = self.subnet_of(node);
        self.network.interfaces.take(subnet, 1);
        self.record_subnet_usage(subnet);
    }

    /// Frees all addresses of a terminated instance.
    pub(crate) fn release_node_addresses(&mut self, node: NodeId) {
        let (subnet, settings) = (self.subnet_of(node), self.pool_settings_of(node));
        let pool = &mut self.network.ip_address_pools[node.index()];
        self.network.interfaces.give_back(subnet, pool.addresses_of_subnet(&settings));
        *pool = AddressPool::new(SimTime::ZERO);
    }

    /// Unassigns the IP addresses of all pods on a failed instance. An allocation that EC2 has already granted is still
    /// added to the node's pool.
    pub(crate) fn release_all_pod_addresses(&mut self, now: SimTime, node: NodeId) {
        let settings = self.pool_settings_of(node);
        let pool = &mut self.network.ip_address_pools[node.index()];
        if let Some(pending) = pool.coming.take() {
            pool.increase_pool(now, pending, &settings);
        }
        for pod in pool.unassign_all() {
            self.clear_pod_waiting_for_address(pod);
        }
    }

    /// Assigns an IP address to a starting pod. Returns false if the pod needs an address and none is free.
    pub(crate) fn assign_pod_address(
        &mut self,
        now: SimTime,
        pod: PodId,
        node: NodeId,
        calendar: &mut Calendar,
    ) -> bool {
        let state = &self.cluster.pods[pod.index()];
        if state.eni.is_some() || self.cluster.uses_host_network(state) || !self.has_address_pool(node) {
            return true;
        }
        let settings = self.pool_settings_of(node);
        let eni = self.network.ip_address_pools[node.index()].assign(now, &settings);
        let state = &mut self.cluster.pods[pod.index()];
        state.eni = eni;
        match (eni.is_some(), state.lacks_address) {
            (true, true) => {
                self.network.ip_address_pools[node.index()].remove_waiting_pod(pod);
                self.clear_pod_waiting_for_address(pod);
            }
            (false, false) => self.start_sandbox_retries(now, pod, node),
            _ => {}
        }
        self.schedule_pool_reconcile(now, node, calendar);
        eni.is_some()
    }

    /// Releases the address of a stopped or deleted pod. The address can be reused after its cooldown period.
    pub(crate) fn release_pod_address(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let state = &mut self.cluster.pods[pod.index()];
        let is_deleted = state.object() == PodObjectState::Gone;
        let is_stopped = matches!(state.containers(), Containers::Absent | Containers::Stopped);
        if let Some(node) = state.node
            && is_deleted
            && state.lacks_address
        {
            self.network.ip_address_pools[node.index()].remove_waiting_pod(pod);
            self.clear_pod_waiting_for_address(pod);
        }
        if !is_deleted && !is_stopped {
            return;
        }
        let state = &mut self.cluster.pods[pod.index()];
        let Some(node) = state.node else { return };
        let Some(eni) = state.eni.take() else { return };
        let settings = self.pool_settings_of(node);
        self.network.ip_address_pools[node.index()].unassign(now, eni, &settings);
        self.schedule_pool_reconcile(now, node, calendar);
    }

    fn pool_settings_of(&self, node: NodeId) -> PoolSettings {
        address_pool_settings(self.model, self.cluster.nodes[node.index()].offering)
    }

    fn subnet_of(&self, node: NodeId) -> usize {
        let state = &self.cluster.nodes[node.index()];
        subnet_index_in_zone(&self.model.cluster, state.group.index(), state.zone)
    }

    fn record_subnet_usage(&mut self, subnet: usize) {
        self.address_metrics.record_free_addresses(self.network.interfaces.free_in(subnet));
    }

    /// Marks a pod as waiting for an address. Its kubelet retries the sandbox periodically.
    fn start_sandbox_retries(&mut self, now: SimTime, pod: PodId, node: NodeId) {
        let blocking_event = self.record_missing_address(now, node);
        self.address_metrics.on_wait_started();
        let state = &mut self.cluster.pods[pod.index()];
        state.lacks_address = true;
        state.way.kept_by = blocking_event;
        let (entity, ordinal) = (state.entity(), state.next_draw());
        let delay = self.model.parameters.kubelet.sandbox_retry.duration(&mut self.key.draw(
            SANDBOX_RETRY_STREAM,
            entity,
            ordinal,
        ));
        self.network.ip_address_pools[node.index()].add_waiting_pod(now, pod, delay);
    }

    /// Records in the timeline that a pod gets no IP address on `node`. The message distinguishes two cases: the node's
    /// ENIs cannot hold more addresses, or the VPC CNI has not allocated another address yet.
    fn record_missing_address(&mut self, now: SimTime, node: NodeId) -> Cause {
        let (subnet, settings) = (self.subnet_of(node), self.pool_settings_of(node));
        let (max_pods, addresses) = (settings.max_pods, settings.max_addresses());
        if self.network.ip_address_pools[node.index()].pods_needing_address() >= addresses {
            let group = self.cluster.nodes[node.index()].group;
            let name = self.model.cluster.class_name(group.index());
            let message = || {
                let reason = format!(
                    "the nodes of {name} accept {max_pods} pods (maxPods) but have IP addresses for only {addresses}"
                );
                Message::from(format!("pod is stuck in ContainerCreating: {reason}")).with_reason(reason)
            };
            return self.timeline.record(now, Weight::Step, None, EventKind::PodNoAddress, group, message);
        }
        let (name, cause) =
            (&self.model.cluster.network.subnets[subnet].name, self.network.allocation_failure_causes[subnet]);
        self.timeline.record(now, Weight::Step, cause, EventKind::PodNoAddress, subnet as u64, || {
            format!("pod is stuck in ContainerCreating: its node in subnet {name} has no free IP address yet")
        })
    }

    fn clear_pod_waiting_for_address(&mut self, pod: PodId) {
        self.cluster.pods[pod.index()].lacks_address = false;
        self.address_metrics.on_wait_ended();
    }

    /// Schedules the next reconcile that will change a node's address pool. Also schedules the next sandbox retry that
    /// will get an address.
    fn schedule_pool_reconcile(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        self.schedule_sandbox_retry(now, node, calendar);
        let state = &self.cluster.nodes[node.index()];
        let (generation, has_network) = (state.generation(), state.has_network());
        let settings = self.pool_settings_of(node);
        let pool = &mut self.network.ip_address_pools[node.index()];
        self.address_metrics.record_node_addresses(pool.addresses_of_subnet(&settings));
        let Some(due) = pool.plan_next_reconcile(now, &settings) else { return };
        if !has_network || pool.alarm.is_some_and(|reconcile_at| reconcile_at > now && reconcile_at <= due) {
            return;
        }
        let reconcile_at = self.next_reconcile_after(due.max(now), node);
        let pool = &mut self.network.ip_address_pools[node.index()];
        if pool.alarm.is_none_or(|scheduled_at| scheduled_at <= now || scheduled_at > reconcile_at) {
            pool.alarm = Some(reconcile_at);
            calendar.schedule(reconcile_at, Event::AddressPool(node, generation, PoolStep::Looks));
        }
    }

    fn schedule_sandbox_retry(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        let (generation, settings) = (self.cluster.nodes[node.index()].generation(), self.pool_settings_of(node));
        let pool = &mut self.network.ip_address_pools[node.index()];
        let retry = pool.plan_sandbox_retry(now, &settings);
        if let Some((at, _)) = retry
            && retry != pool.turn
        {
            calendar.schedule(at, Event::AddressPool(node, generation, PoolStep::Turn));
        }
        pool.turn = retry;
    }

    /// Returns the time of a node's first periodic reconcile after `time`.
    fn next_reconcile_after(&self, time: SimTime, node: NodeId) -> SimTime {
        let period = self.model.parameters.vpc_cni.pool_check;
        let phase = period.scaled(self.key.draw(RECONCILE_OFFSET_STREAM, u64::from(node.0), 0).uniform()).as_nanos();
        let elapsed = time.saturating_since(SimTime::ZERO).as_nanos();
        let periods = (elapsed + period.as_nanos() - phase) / period.as_nanos();
        SimTime::ZERO + SimDuration::from_nanos(phase + periods * period.as_nanos())
    }

    /// Takes the addresses for `change` from the subnet, and returns the allocation that was granted. If the subnet has
    /// too few addresses for a request that extends an attached ENI, a second EC2 call requests a single address or
    /// prefix.
    fn allocate_from_subnet(
        &mut self,
        now: SimTime,
        subnet: usize,
        change: PoolChange,
        block: u32,
    ) -> Option<PoolChange> {
        match change {
            PoolChange::Interface { count } => {
                self.network.interfaces.take_all(subnet, 1 + count * block).then_some(change)
            }
            PoolChange::Blocks { eni, count } => {
                if self.network.interfaces.take_all(subnet, count * block) {
                    return Some(change);
                }
                let can_retry = count > 1 && self.network.ec2_api.call(now, Ec2Action::AssignAddresses);
                (can_retry && self.network.interfaces.take_all(subnet, block))
                    .then_some(PoolChange::Blocks { eni, count: 1 })
            }
            PoolChange::Release { .. } | PoolChange::Detach { .. } => None,
        }
    }

    fn schedule_allocation_completion(
        &mut self,
        now: SimTime,
        node: NodeId,
        granted: Option<PoolChange>,
        calendar: &mut Calendar,
    ) {
        let Some(granted) = granted else { return };
        let parameters = &self.model.parameters.vpc_cni;
        let distribution = match granted {
            PoolChange::Interface { .. } => &parameters.attach_time,
            _ => &parameters.assign_time,
        };
        let generation = self.cluster.nodes[node.index()].generation();
        let pool = &mut self.network.ip_address_pools[node.index()];
        pool.draws += 1;
        let latency =
            distribution.duration(&mut self.key.draw(EC2_LATENCY_STREAM, u64::from(node.0), u64::from(pool.draws)));
        pool.coming = Some(granted);
        calendar.schedule(now + latency, Event::AddressPool(node, generation, PoolStep::Gains));
    }

    /// Delays the next EC2 call with exponential backoff.
    fn back_off_ec2_calls(&mut self, now: SimTime, node: NodeId) {
        let parameters = &self.model.parameters.vpc_cni;
        let pool = &mut self.network.ip_address_pools[node.index()];
        pool.draws += 1;
        let doublings = (pool.record_ec2_failure() - 1).min(MAX_BACKOFF_DOUBLINGS);
        let factor = f64::from(1u32 << doublings);
        let mut draw = self.key.draw(EC2_BACKOFF_STREAM, u64::from(node.0), u64::from(pool.draws));
        let delay = parameters.retry_base.duration(&mut draw).scaled(factor).min(parameters.retry_max);
        pool.block_allocations_until(now + delay);
    }

    /// Pauses a node's allocations because its subnet has too few free addresses.
    fn on_subnet_exhausted(&mut self, now: SimTime, node: NodeId, subnet: usize) {
        let delay = self.model.parameters.vpc_cni.subnet_pause;
        self.network.ip_address_pools[node.index()].block_allocations_until(now + delay);
        let (name, free) = (&self.model.cluster.network.subnets[subnet].name, self.network.interfaces.free_in(subnet));
        let shortage =
            if free == 0 { "no free IP addresses" } else { "too few free IP addresses for a network interface" };
        let cause = self.cluster.nodes[node.index()].story;
        let message = || format!("subnet {name} has {shortage}, and the VPC CNI retries after {delay}");
        // A subnet that is nearly full and one that is full get separate events.
        let dedup_key = subnet as u64 * 2 + u64::from(free == 0);
        let recorded = self.timeline.record(now, Weight::Turn, cause, EventKind::SubnetShort, dedup_key, message);
        self.network.allocation_failure_causes[subnet] = recorded.or(self.network.allocation_failure_causes[subnet]);
    }

    fn record_throttling(&mut self, now: SimTime, subnet: usize) {
        let cause = self.network.allocation_failure_causes[subnet];
        let message = || "EC2 throttles the VPC CNI's requests for IP addresses, and the nodes retry".to_owned();
        self.timeline.record(now, Weight::Step, cause, EventKind::Ec2Throttled, (), message);
    }
}
