//! Checks that the scheduler's optimized search finds exactly the nodes that are feasible for a pod.

use crate::harness::{base_scenario, deployment};
use sim_eks::ids::{NodeId, OfferingId, WorkloadId};
use sim_eks::plan::{PlannedWorkload, ZoneId};
use sim_eks::preflight::Placement;
use sim_eks::quantity::Resources;
use sim_eks::state_machines::disk_pressure;
use sim_kernel::{RunKey, StreamId};

/// To find a node quickly, the scheduler skips ranges of full nodes and caches filter results. This test checks that it
/// finds the same nodes as running the filters on every node.
#[test]
fn search_finds_the_nodes_that_pass_the_filters() {
    const NODE_COUNT: u32 = 150;

    let mut plan = base_scenario(0).set("scheduler.percentage_of_nodes_to_score", "100").plan;
    plan.deployments = [900, 900, 400, 1_900]
        .map(|milli_cpu| PlannedWorkload { requests: Resources { milli_cpu, memory_mib: 128 }, ..deployment("web", 0) })
        .to_vec();
    plan.deployments[1].control.placing.host_skew = Some(1);
    plan.deployments[2].spread_zones = true;
    let mut placement = Placement::new(&plan);
    for node in 0..NODE_COUNT {
        placement.add(ZoneId((node % 3) as u8), OfferingId(0), plan.cluster.offering(OfferingId(0)));
        placement.set_has_node_object(NodeId(node), true);
        placement.set_schedulable(NodeId(node), true);
    }
    let mut draw = RunKey::new(1, 0).draw(StreamId::new("test/placement"), 0, 0);
    let (mut pods, mut unschedulable, mut workload) = (Vec::new(), 0, WorkloadId(0));
    for _ in 0..4_000 {
        let node = NodeId(draw.below(u64::from(NODE_COUNT)) as u32);
        match draw.below(12) {
            0 => workload = WorkloadId(draw.below(4) as u32),
            1 => _ = placement.set_schedulable(node, draw.chance(0.9)),
            2 if draw.chance(0.1) => placement.taint(node, disk_pressure()),
            2 => placement.untaint(node, &disk_pressure()),
            3 | 4 if !pods.is_empty() => {
                let (workload, node) = pods.swap_remove(draw.below(pods.len() as u64) as usize);
                placement.mark_workload_pod_terminating(workload, node);
                placement.remove_terminating_workload_pod(workload, node);
            }
            _ => {
                let fitting: Vec<NodeId> =
                    (0..NODE_COUNT).map(NodeId).filter(|node| placement.fits_on(workload, *node)).collect();
                let found = placement.search(workload);
                assert_eq!((found.scored as usize, found.node.is_some()), (fitting.len(), !fitting.is_empty()));
                assert!(found.node.is_none_or(|node| fitting.contains(&node)));
                unschedulable += u32::from(found.node.is_none());
                pods.extend(found.node.map(|node| (workload, node)));
                found.node.into_iter().for_each(|node| placement.bind_workload_pod(workload, node));
            }
        }
    }
    assert!(pods.len() > 100 && unschedulable > 100, "{} pods, {unschedulable} failed searches", pods.len());
}
