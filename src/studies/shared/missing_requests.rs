//! Finds the pods without resource requests. The scheduler fits such pods onto any node, so they do not indicate how
//! many nodes the cluster needs.

use super::margins::main_container;
use super::remedies::format_names;
use scenarios::audience::is_application;
use sim_eks::Model;
use sim_eks::objects::MeasuredLoad;
use sim_eks::plan::PlannedWorkload;
use sim_kernel::CompactSort;

/// The step that decides a verdict which rests on pods without requests.
pub(crate) const SET_REQUESTS: &str = "give those pods requests, or measure them with ekssim snapshot";

/// If at least this fraction of the pods lacks resource requests, the requests do not show how much capacity the
/// cluster needs. The value is an assumption.
const UNRELIABLE_SIZING_FRACTION: f64 = 0.25;

/// The workloads that lack a CPU or memory request.
#[derive(Clone, Debug)]
pub(crate) struct MissingRequests {
    /// The `namespace/name` of each workload. Applications come before system workloads, and each part is sorted by its
    /// number of pods, highest first.
    pub workloads: Vec<String>,
    /// The number of pods in the workloads that lack a request.
    pub pod_count: u32,
    /// The number of pods of all workloads.
    pub total_pod_count: u32,
}

/// Says why the pods' requests cannot give the price of other compute, if too many have none.
pub(crate) fn why_requests_cannot_size(model: &Model) -> Option<String> {
    let missing = MissingRequests::of_manifests(model).filter(MissingRequests::makes_sizing_unreliable)?;
    Some(format!(
        "the price follows the pods' CPU and memory requests, and {:.0} % of them lack one",
        100.0 * missing.fraction_of_pods()
    ))
}

/// The requests of an injected sidecar say nothing about the application.
fn has_only_sidecar_requests(model: &Model, index: usize) -> bool {
    main_container(model, index).is_some_and(|main| main.milli_cpu.or(main.memory_mib).is_none())
        && model.containers_of(index).len() > 1
        && !model.objects.measured.workloads.contains_key(&model.workload_full_name(index))
}

impl MissingRequests {
    /// Finds the workloads that lack a CPU or memory request, or returns `None` if there are none. When sizing for the
    /// measured peak, a resource with a measured peak usage needs no request.
    pub fn of(model: &Model) -> Option<MissingRequests> {
        let measured = &model.objects.measured;
        let peaks = |index: usize| {
            let workload = measured.workloads.get(&model.workload_full_name(index));
            workload
                .filter(|_| measured.load == Some(MeasuredLoad::Peak))
                .map_or([false; 2], |workload| [workload.milli_cpu.peak.is_some(), workload.memory_mib.peak.is_some()])
        };
        MissingRequests::find(model, peaks)
    }

    /// Finds the workloads whose manifests lack a CPU or memory request, whether or not their usage was measured.
    pub fn of_manifests(model: &Model) -> Option<MissingRequests> {
        MissingRequests::find(model, |_| [false; 2])
    }

    /// Finds the workloads that lack a CPU or memory request. `is_known` takes a workload's index, and returns for CPU
    /// and for memory whether the usage is known from measurements. A known resource needs no request.
    fn find(model: &Model, is_known: impl Fn(usize) -> [bool; 2]) -> Option<MissingRequests> {
        let lacks = |(index, workload): &(usize, &PlannedWorkload)| {
            let [cpu, memory] = is_known(*index);
            workload.requests.milli_cpu == 0 && !cpu
                || workload.requests.memory_mib == 0 && !memory
                || has_only_sidecar_requests(model, *index)
        };
        let running = || model.deployments.iter().enumerate().filter(|(_, workload)| workload.replicas > 0);
        let mut lacking: Vec<_> = running().filter(lacks).collect();
        lacking
            .compact_sort_by_cached_key(|(index, it)| (!is_application(model, *index), std::cmp::Reverse(it.replicas)));
        (!lacking.is_empty()).then(|| MissingRequests {
            workloads: lacking.iter().map(|(index, _)| model.workload_full_name(*index)).collect(),
            pod_count: lacking.iter().map(|(_, workload)| workload.replicas).sum(),
            total_pod_count: running().map(|(_, workload)| workload.replicas).sum(),
        })
    }

    /// Returns whether too many pods lack resource requests to recommend a smaller cluster.
    pub fn makes_sizing_unreliable(&self) -> bool {
        self.fraction_of_pods() >= UNRELIABLE_SIZING_FRACTION
    }

    /// Returns a clause that says how many pods lack requests, and names their workloads.
    pub fn describe(&self) -> String {
        let (percentage, names) = (format!("{:.0} %", 100.0 * self.fraction_of_pods()), format_names(&self.workloads));
        let verb = if self.pod_count == 1 { "lacks" } else { "lack" };
        format!(
            "{} of {} pods ({percentage}) {verb} a CPU or memory request: {names}",
            self.pod_count, self.total_pod_count
        )
    }

    fn fraction_of_pods(&self) -> f64 {
        f64::from(self.pod_count) / f64::from(self.total_pod_count)
    }
}

/// The requests that are assumed for a pod that has none.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AssumedRequests {
    pub milli_cpu: u64,
    pub memory_mib: u64,
}

/// The assumptions at the two ends of the range. They equal the `nano` and `medium` presets of Bitnami's Helm charts:
/// <https://github.com/bitnami/charts/blob/main/bitnami/common/templates/_resources.tpl>.
pub(crate) const ASSUMED_REQUESTS: [AssumedRequests; 2] =
    [AssumedRequests { milli_cpu: 100, memory_mib: 128 }, AssumedRequests { milli_cpu: 500, memory_mib: 1024 }];

impl AssumedRequests {
    /// Gives each workload the requests that it lacks.
    pub fn apply(self, model: &mut Model) {
        for index in 0..model.deployments.len() {
            let lacks_both = has_only_sidecar_requests(model, index);
            let requests = &mut model.plan.deployments[index].requests;
            if lacks_both || requests.milli_cpu == 0 {
                requests.milli_cpu += self.milli_cpu;
            }
            if lacks_both || requests.memory_mib == 0 {
                requests.memory_mib += self.memory_mib;
            }
        }
    }

    pub fn describe(self) -> String {
        format!("{}m CPU and {} MiB", self.milli_cpu, self.memory_mib)
    }
}
