//! The CPU usage of nodes and pods, as metrics and as details in the run record.

use crate::engine::cluster::ClusterState;
use crate::engine::kubelet::cpu::CpuModel;
use crate::engine::kubelet::cpu::node::NodeCpu;
use crate::engine::kubelet::cpu::usage::{PEAK_WINDOW_SECONDS, PodUsage};
use crate::engine::traffic::state::TrafficState;
use crate::ids::{NodeId, WorkloadId};
use crate::measures::build_metric;
use crate::model::Model;
use crate::record::{CpuRecord, CpuUser, NodeLoad, PodLoad, WorkloadLoad};
use sim_kernel::SimDuration;
use sim_study::Metric;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of busy nodes that the run record lists.
const MAX_LISTED_NODES: usize = 20;
/// The maximum number of CPU consumers that the run record lists for each node.
const MAX_LISTED_CPU_CONSUMERS: usize = 5;
/// The maximum number of pods that the run record lists for each workload.
const MAX_LISTED_PODS: usize = 10;
/// A pod is idle if its workload's mean request rate is more than this many times its own.
const IDLE_POD_RATE_RATIO: f64 = 10.0;

/// Returns the CPU section of the run record, and the CPU metrics. Both are empty if the run does not model CPU usage.
pub(crate) fn cpu_results(
    model: &Model,
    cluster: &ClusterState,
    cpu: Option<&CpuModel>,
    traffic: Option<&TrafficState>,
) -> (Option<CpuRecord>, Vec<Metric>) {
    let Some(cpu) = cpu else { return (None, Vec::new()) };
    let busy = cpu
        .nodes
        .iter()
        .filter(|(_, node)| node.usage.total.used_milli_cpu_seconds > 0.0 || node.usage.total.network_bytes > 0.0);
    let mut nodes: Vec<NodeLoad> = busy.map(|(id, node)| node_cpu_summary(model, cluster, id, node)).collect();
    nodes.sort_by(|one, other| {
        let saturated_time = |node: &NodeLoad| node.was_saturated().then_some(node.saturated);
        saturated_time(other).cmp(&saturated_time(one)).then(other.peak_utilization.total_cmp(&one.peak_utilization))
    });
    let pods = pod_usage_by_workload(cpu);
    let mut workloads: Vec<WorkloadLoad> =
        pods.iter().map(|(id, pods)| workload_cpu_summary(model, cpu, *id, pods)).collect();
    workloads.sort_by(|one, other| other.cpu_seconds.total_cmp(&one.cpu_seconds));
    let mut metrics = cluster_cpu_metrics(&nodes, &workloads);
    let members = traffic.map_or(&[][..], |traffic| &traffic.backends);
    for (index, server) in model.traffic.addressed_servers() {
        let workloads = members[index].iter().map(|member| model.traffic.servers[*member].deployment);
        let backends = workloads.filter_map(|workload| pods.get(&WorkloadId(workload as u32))).flatten();
        metrics
            .push(build_metric(format!("service.{}.busiest_pod", server.name), busiest_pod_request_fraction(backends)));
    }
    let busy_nodes = nodes.len() as u32;
    let saturated_nodes = nodes.iter().filter(|node| node.was_saturated()).count() as u32;
    retain_reported_nodes(&mut nodes, &workloads);
    (Some(CpuRecord { nodes, busy_nodes, saturated_nodes, workloads }), metrics)
}

fn node_cpu_summary(model: &Model, cluster: &ClusterState, id: NodeId, node: &NodeCpu) -> NodeLoad {
    let (usage, instance, state) = (&node.usage, &node.instance_capacity, &cluster.nodes[id.index()]);
    let was_saturated = usage.longest_saturation_seconds >= PEAK_WINDOW_SECONDS;
    let seconds = if was_saturated { usage.saturated_seconds } else { usage.total.seconds };
    let user = |(workload, work): (&Option<WorkloadId>, &[f64; 2])| CpuUser {
        workload: workload.map(|workload| model.workload_name(workload.index()).to_owned()),
        milli_cpu: work[usize::from(was_saturated)] / seconds,
    };
    let mut users: Vec<CpuUser> =
        usage.milli_cpu_seconds_by_workload.iter().map(user).filter(|user| user.milli_cpu > 0.0).collect();
    users.sort_by(|one, other| other.milli_cpu.total_cmp(&one.milli_cpu));
    users.truncate(MAX_LISTED_CPU_CONSUMERS);
    // Spread the surplus credits over the whole measured period, even if the node existed for only part of it. The
    // monthly cost then assumes that the node runs for the same fraction of the month.
    let measured_seconds = model.end().saturating_since(sim_kernel::SimTime::ZERO + model.warm_up).as_secs_f64();
    let month_hours = model.parameters.cost.month.as_secs_f64() / 3600.0;
    let surplus_usd = instance.credits.as_ref().filter(|credits| credits.is_unlimited).map_or(0.0, |credits| {
        let surplus_work =
            (usage.total.used_milli_cpu_seconds - credits.baseline_milli_cpu * usage.total.seconds).max(0.0);
        surplus_work / 1000.0 / measured_seconds.max(usage.total.seconds)
            * month_hours
            * credits.surplus_usd_per_vcpu_hour
    });
    let (peak_utilization, peak_mbps) = usage.peak_utilization_and_mbps();
    NodeLoad {
        number: id.0,
        instance_type: (!instance.is_fargate).then(|| model.cluster.offering(state.offering).instance_type.clone()),
        zone: model.cluster.zones[state.zone.index()].name.clone(),
        milli_cpu: instance.total_milli_cpu as u64,
        utilization: usage.total.utilization(),
        peak_utilization,
        saturated: SimDuration::from_secs_f64(usage.saturated_seconds),
        longest_saturation: SimDuration::from_secs_f64(usage.longest_saturation_seconds),
        first_saturated: usage.first_saturated_at,
        users,
        baseline_milli: instance.credits.as_ref().map(|credits| credits.baseline_milli_cpu.round() as u64),
        out_of_credits: SimDuration::from_secs_f64(usage.out_of_credits_seconds),
        surplus_usd,
        peak_mbps,
        baseline_mbps: instance.network_mbps,
    }
}

fn workload_cpu_summary(model: &Model, cpu: &CpuModel, workload: WorkloadId, pods: &[PodUsage]) -> WorkloadLoad {
    let mut sum = PodUsage::new(workload, 0, NodeId(0));
    for pod in pods {
        sum.add(pod);
    }
    let mut busiest: Vec<&PodUsage> = pods.iter().collect();
    busiest.sort_by(|one, other| {
        other
            .request_count
            .cmp(&one.request_count)
            .then(other.used_milli_cpu_seconds.total_cmp(&one.used_milli_cpu_seconds))
    });
    let pod_load = |pod: &PodUsage| PodLoad {
        number: pod.pod_number,
        node: pod.node.0,
        milli_cpu: pod.used_milli_cpu_seconds / pod.measured_seconds,
        requests_per_s: pod.request_count as f64 / pod.measured_seconds,
    };
    let is_idle = |pod: &&PodUsage| {
        pod.measured_seconds >= PEAK_WINDOW_SECONDS
            && IDLE_POD_RATE_RATIO * pod.request_count as f64 / pod.measured_seconds
                < sum.request_count as f64 / sum.measured_seconds
    };
    let profile = &cpu.workload_profiles[workload.index()];
    WorkloadLoad {
        workload: model.workload_full_name(workload.index()),
        request_milli: profile.pod_cpu_request,
        limit_milli: profile.main_container_cpu_limit,
        cpu_seconds: sum.used_milli_cpu_seconds / 1000.0,
        milli_cpu: sum.used_milli_cpu_seconds / sum.measured_seconds,
        requests_per_s: sum.request_count as f64 / sum.measured_seconds,
        throttled: sum.throttled_seconds / sum.measured_seconds,
        starved: sum.starved_seconds / sum.measured_seconds,
        limit_wait_s: sum.limit_wait_seconds,
        node_wait_s: sum.node_wait_seconds,
        worst_node: most_delaying_node(cpu, pods).map(|node| node.0),
        busiest_pod_share: busiest_pod_request_fraction(pods.iter()),
        pod_count: pods.len() as u32,
        idle_pods: pods.iter().filter(is_idle).count() as u32,
        start_delay_s: sum.startup_delay_seconds,
        pods: busiest.into_iter().take(MAX_LISTED_PODS).map(pod_load).collect(),
    }
}

/// Returns the node on which `pods` waited longest for CPU. The time starved breaks a tie.
fn most_delaying_node(cpu: &CpuModel, pods: &[PodUsage]) -> Option<NodeId> {
    let mut delays: BTreeMap<NodeId, (f64, f64)> = BTreeMap::new();
    for pod in pods {
        let on_fargate = cpu.nodes.get(pod.node).is_some_and(|node| node.instance_capacity.is_fargate);
        // On Fargate, the CPU limit that throttles a pod is the size of the pod's node. Time spent throttled therefore
        // counts as waiting for the node's CPU.
        let (waited, starved) = delays.entry(pod.node).or_default();
        *waited += pod.node_wait_seconds + if on_fargate { pod.limit_wait_seconds } else { 0.0 };
        *starved += pod.starved_seconds;
    }
    let delayed = delays.into_iter().filter(|(_, delay)| *delay > (0.0, 0.0));
    let worst = delayed.max_by(|(_, one), (_, other)| one.0.total_cmp(&other.0).then(one.1.total_cmp(&other.1)));
    worst.map(|(node, _)| node)
}

/// Returns the total CPU usage of each pod that ran after the warm-up, grouped by workload.
pub(super) fn pod_usage_by_workload(cpu: &CpuModel) -> BTreeMap<WorkloadId, Vec<PodUsage>> {
    let mut pods = cpu.terminated_container_usage.clone();
    for consumer in cpu.consumers().filter(|consumer| consumer.usage.measured_seconds > 0.0) {
        pods.entry(consumer.pod_entity).and_modify(|sum| sum.add(&consumer.usage)).or_insert(consumer.usage);
    }
    let mut workloads: BTreeMap<WorkloadId, Vec<PodUsage>> = BTreeMap::new();
    for pod in pods.into_values() {
        workloads.entry(pod.workload).or_default().push(pod);
    }
    workloads
}

fn busiest_pod_request_fraction<'p>(pods: impl Iterator<Item = &'p PodUsage>) -> Option<f64> {
    let (max, all) = pods.fold((0, 0), |(max, all), pod| (pod.request_count.max(max), all + pod.request_count));
    (all > 0).then(|| max as f64 / all as f64)
}

fn cluster_cpu_metrics(nodes: &[NodeLoad], workloads: &[WorkloadLoad]) -> Vec<Metric> {
    let node_max = |value: fn(&NodeLoad) -> f64| Some(nodes.iter().map(value).fold(0.0, f64::max));
    let workload_max = |value: fn(&WorkloadLoad) -> f64| Some(workloads.iter().map(value).fold(0.0, f64::max));
    vec![
        build_metric("cpu.node.mean", node_max(|node| node.utilization)),
        build_metric("cpu.node.peak", node_max(|node| node.peak_utilization)),
        build_metric("cpu.saturated", node_max(|node| node.saturated.as_secs_f64())),
        build_metric("cpu.throttled", workload_max(|workload| workload.throttled)),
        build_metric("cpu.starved", workload_max(|workload| workload.starved)),
        build_metric("cpu.surplus_cost", Some(nodes.iter().fold(0.0, |sum, node| sum + node.surplus_usd))),
        build_metric("network.node.peak", node_max(NodeLoad::network_utilization)),
    ]
}

/// Keeps only the nodes that a report may mention: the busiest nodes, the node that delayed each workload most, and the
/// nodes with the highest network utilization and the highest cost of surplus CPU credits.
fn retain_reported_nodes(nodes: &mut Vec<NodeLoad>, workloads: &[WorkloadLoad]) {
    let highest = |value: fn(&NodeLoad) -> f64| {
        nodes.iter().max_by(|one, other| value(one).total_cmp(&value(other))).map(|node| node.number)
    };
    let mut kept: BTreeSet<u32> = nodes.iter().take(MAX_LISTED_NODES).map(|node| node.number).collect();
    kept.extend(workloads.iter().filter_map(|workload| workload.worst_node));
    kept.extend([highest(NodeLoad::network_utilization), highest(|node| node.surplus_usd)].into_iter().flatten());
    nodes.retain(|node| kept.contains(&node.number));
}
