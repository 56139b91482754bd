//! The load on a workload, against what its most replicas can serve with their CPU and their workers.

use super::{Bound, Evidence, FittingNodes, Margin, Resource, main_container};
use crate::studies::shared::cluster_incidents::running_workloads;
use scenarios::growth::RequestLoad;
use sim_eks::Model;

/// Returns the load margin of each workload whose CPU usage is measured or stated, or whose requests have a stated cost.
pub(crate) fn load_margins(model: &Model) -> Vec<Margin> {
    let (demand, autoscalers, nodes) =
        (RequestLoad::of_workloads(model), model.pod_autoscalers(), FittingNodes::of(model));
    let margin = |workload: usize| {
        let replicas = autoscalers[workload].as_ref().map_or(0, |hpa| hpa.max_replicas);
        let replicas = f64::from(replicas.max(model.deployments[workload].replicas));
        let server = model.traffic.servers.iter().find(|server| server.deployment == workload);
        let RequestLoad { milli_cpu: of_requests_milli, busy_pods, .. } = demand[workload];
        let of_requests_milli = server.and_then(|it| it.cpu_per_request).map_or(0.0, |_| of_requests_milli);
        // The importer guesses the load of an autoscaled workload from the autoscaler's target.
        let stated = model.deployments[workload]
            .control
            .load_milli_cpu
            .filter(|_| autoscalers[workload].is_none() && server.is_none());
        let milli_cpu = measured_milli_cpu(model, workload).max(of_requests_milli).max(stated.unwrap_or(0) as f64);
        // Without requests, nothing shows how much of the CPU usage follows the load.
        let evidence = if of_requests_milli > 0.0 { Evidence::Measured } else { Evidence::Estimated };
        let limit = main_container(model, workload).and_then(|main| main.milli_cpu_limit);
        let cpu = (milli_cpu > 0.0).then(|| {
            let limit = limit.or(server.and_then(|it| it.cpu_limit_milli)).filter(|limit| *limit > 0);
            let node = nodes.offerings(workload).map(|it| it.allocatable.milli_cpu).max();
            let (per_pod, bound) = limit.map(|it| (it, Bound::CpuLimit)).or(node.map(|it| (it, Bound::NodeCpu)))?;
            Some((milli_cpu, replicas * per_pod as f64, bound, evidence))
        });
        let has_stated_workers = server.is_some_and(|it| it.workers.is_some() && it.service_time.is_some());
        let workers = (has_stated_workers && busy_pods > 0.0).then_some((
            busy_pods,
            replicas,
            Bound::Workers,
            Evidence::Measured,
        ));
        let (need, ceiling, bound, evidence) =
            cpu.flatten().into_iter().chain(workers).min_by(|a, b| (a.1 / a.0).total_cmp(&(b.1 / b.0)))?;
        Some(Margin {
            workload,
            container: None,
            is_sidecar: false,
            resource: Resource::Load,
            need,
            ceiling,
            bound,
            evidence,
        })
    };
    running_workloads(model).filter_map(margin).collect()
}

/// Returns the highest measured CPU usage of a workload's main containers together, or 0.
fn measured_milli_cpu(model: &Model, workload: usize) -> f64 {
    let name = model.workload_full_name(workload);
    let Some(measured) = model.objects.measured.workloads.get(&name) else { return 0.0 };
    let sidecars: u64 = model.objects.cpu.workloads.get(&name).map_or(0, |it| it.sidecar_milli.values().sum());
    let pods = measured.pods.unwrap_or(model.deployments[workload].replicas);
    (measured.milli_cpu.highest().unwrap_or(0.0) - sidecars as f64 * f64::from(pods)).max(0.0)
}
