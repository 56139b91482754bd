//! The one definition of growth. It multiplies the applications' load and replicas, and leaves the owner's settings alone.

mod load_step;
mod request_load;
mod scale_out;

pub use request_load::{
    ASSUMED_CPU_PER_REQUEST, ASSUMED_RESPONSE_TIME_S, ASSUMED_SERVICE_TIME, RequestLoad, has_measured_cpu,
};
pub use scale_out::hpa_bounds;

use crate::known::add_ons::{autoscale_coredns, is_add_on};
use crate::known::replica_safety::{ReplicaSafety, keeps_data};
use crate::resolve::measured::pod_milli_cpu_limit;
use sim_eks::objects::{
    Availability, HOSTNAME_LABEL, HorizontalPodAutoscaler, LoadSignal, LoadTargetKind, Metric, MetricResource,
    MetricTarget, ScalingRules, SelectPolicy, ZONE_LABEL,
};
use sim_eks::plan::Change;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_eks::{Model, Plan};

/// The most pods that a cluster may grow to.
pub(crate) const GROWN_PODS_MAX: u64 = 1_000_000;
/// The ratio of load to target up to which an HPA adds no pod. Source: the default of kube-controller-manager's
/// `--horizontal-pod-autoscaler-tolerance`.
const HPA_TOLERANCE: f64 = 1.1;
/// The utilization at which an HPA on a queue or a total keeps its pods. Those have no steady state short of busy pods.
/// The value is an assumption, which runs correct.
const QUEUEING_UTILIZATION: f64 = 0.8;

/// The replicas that charts run on separate nodes for availability alone. The value is an assumption.
const REDUNDANT_REPLICAS_MAX: u32 = 3;

/// How a workload follows the growth.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum WorkloadGrowth {
    /// Not at all, as an add-on or a Job.
    None,
    /// Only with its load, as a store, a quorum, a singleton, or a workload whose replicas are left as configured.
    Load,
    /// With its load and its replicas.
    Replicas,
    /// With its load, which its HPA follows.
    Autoscaled {
        /// The replicas at which today's load meets the HPA's target.
        wanted: f64,
        /// The HPA's bounds.
        bounds: [u32; 2],
    },
}

/// How each workload of a model follows the growth.
#[derive(Clone, Debug)]
pub struct GrowingWorkloads {
    kinds: Vec<WorkloadGrowth>,
    /// The factors of the workloads that do not grow by the cluster's.
    own_factors: Vec<Option<f64>>,
    /// The workloads that could run more replicas, but keep those that they have.
    fixed: Vec<usize>,
}

impl GrowingWorkloads {
    /// Classifies the workloads of a model that has not grown yet.
    pub fn of(model: &Model) -> GrowingWorkloads {
        let (graph, hpas, loads) = (ServiceGraph::of(model), model.pod_autoscalers(), RequestLoad::of_workloads(model));
        let kind = |index: usize| match &hpas[index] {
            _ if model.deployments[index].control.job.is_some() || is_add_on(model, index) => WorkloadGrowth::None,
            _ if model.is_bare(index) || serves_daemon_set(model, index) => WorkloadGrowth::Load,
            Some(hpa) if model.deployments[index].replicas > 0 => autoscaled(model, index, hpa, loads[index]),
            _ if keeps_its_size(model, &graph, index) => WorkloadGrowth::Load,
            _ => WorkloadGrowth::Replicas,
        };
        let count = model.deployments.len();
        GrowingWorkloads { kinds: (0..count).map(kind).collect(), own_factors: vec![None; count], fixed: Vec::new() }
    }

    /// Likewise, but a workload without an HPA keeps its replicas if its load is known or its CPU usage is measured.
    pub fn as_configured(model: &Model) -> GrowingWorkloads {
        let mut workloads = GrowingWorkloads::of(model);
        for (index, load) in RequestLoad::of_workloads(model).into_iter().enumerate() {
            if (load.is_known || has_measured_cpu(model, index)) && workloads.kinds[index] == WorkloadGrowth::Replicas {
                workloads.kinds[index] = WorkloadGrowth::Load;
                workloads.fixed.push(index);
            }
        }
        workloads
    }

    /// Returns whether a workload keeps its replicas only because nothing scales it.
    pub fn could_add_replicas(&self, index: usize) -> bool {
        self.fixed.contains(&index)
    }

    /// Grows one workload by a factor of its own, with its replicas.
    pub fn set_factor(&mut self, model: &Model, index: usize, factor: f64) {
        self.own_factors[index] = Some(factor);
        self.kinds[index] = match &model.pod_autoscalers()[index] {
            Some(hpa) => autoscaled(model, index, hpa, RequestLoad::of_workloads(model)[index]),
            None => WorkloadGrowth::Replicas,
        };
    }

    /// Returns how each workload grows.
    pub fn kinds(&self) -> &[WorkloadGrowth] {
        &self.kinds
    }

    fn factor_of(&self, index: usize, factor: f64) -> f64 {
        self.own_factors[index].unwrap_or(if self.kinds[index] == WorkloadGrowth::None { 1.0 } else { factor })
    }

    /// Returns the replicas of each workload after growth by `factor`. A pod takes up to a tenth more load before
    /// another is added, as with an HPA.
    pub fn replicas(&self, model: &Model, factor: f64) -> Vec<u32> {
        let grown = |index: usize| match (
            self.kinds[index],
            model.deployments[index].replicas,
            self.factor_of(index, factor),
        ) {
            (WorkloadGrowth::None | WorkloadGrowth::Load, today, _) | (_, today, 1.0) => today,
            (WorkloadGrowth::Replicas, today, factor) => scale_replicas(today, factor),
            (WorkloadGrowth::Autoscaled { wanted, bounds: [min, max] }, today, factor) => {
                let stays = factor > 1.0 && wanted * factor <= f64::from(today) * HPA_TOLERANCE;
                if stays { today } else { ((wanted * factor - 1e-6).ceil() as u32).max(min).min(max.max(today)) }
            }
        };
        let mut replicas: Vec<u32> = (0..self.kinds.len()).map(grown).collect();
        if factor > 1.0 {
            autoscale_coredns(model, &mut replicas);
        }
        replicas
    }

    /// Returns the workloads whose HPA would need more than its maximum after growth by `factor`.
    pub fn capped(&self, factor: f64) -> impl Iterator<Item = usize> {
        (0..self.kinds.len()).filter(move |index| match (self.kinds[*index], self.factor_of(*index, factor)) {
            (WorkloadGrowth::Autoscaled { wanted, bounds }, own) => {
                own > 1.0 && wanted * own > f64::from(bounds[1]) + 1e-6
            }
            _ => false,
        })
    }

    /// Grows the workloads, the traffic, the churn and the API load by `factor`, from the start of the run.
    pub fn grow(&self, model: &mut Model, factor: f64) {
        let replicas = self.replicas(model, factor);
        model.plan.deployments.iter_mut().zip(replicas).for_each(|(workload, replicas)| workload.replicas = replicas);
        let factors: Vec<f64> = (0..self.kinds.len()).map(|index| self.factor_of(index, factor)).collect();
        scale_load(&mut model.plan, &factors, Some(factor));
        grow_api_load(model, factor);
        super::peak::schedule_replicas(model);
    }
}

/// Returns whether no two pods of a workload can share a node.
pub fn has_one_pod_per_node(model: &Model, index: usize) -> bool {
    let workload = Spec::of(model).workload(index);
    workload.has_one_pod_per(HOSTNAME_LABEL) || !workload.host_ports().is_empty()
}

/// Returns whether something other than the load sets a workload's replicas: its data, a quorum, a standby, or the number
/// of nodes or zones.
fn keeps_its_size(model: &Model, graph: &ServiceGraph, index: usize) -> bool {
    let (workload, replicas) = (Spec::of(model).workload(index), model.deployments[index].replicas);
    let software = workload.software();
    keeps_data(model, index)
        || matches!(ReplicaSafety::of(model, graph, index), ReplicaSafety::Unsafe(_))
        || software.votes
        || software.availability != Availability::AnyReplica
        || software.elects_leader && !graph.receives_requests(index)
        || workload.has_one_pod_per(ZONE_LABEL)
        || has_one_pod_per_node(model, index)
            && (replicas <= REDUNDANT_REPLICAS_MAX || replicas == model.cluster.nodes())
}

/// An HPA that follows no known load is taken to be at its target today.
fn autoscaled(model: &Model, index: usize, hpa: &HorizontalPodAutoscaler, requests: RequestLoad) -> WorkloadGrowth {
    let planned = &model.deployments[index];
    let has_failed = |metric: &Metric| matches!(metric, Metric::Failed(_));
    let is_memory = |metric: &Metric| matches!(metric, Metric::Resource { resource: MetricResource::Memory, .. });
    if requests.is_known && hpa.metrics.iter().all(|it| has_failed(it) || is_memory(it)) {
        return WorkloadGrowth::Load;
    }
    let load = load_beside_requests(model, index) as f64 + requests.milli_cpu;
    let today = f64::from(planned.replicas);
    let rooms = hpa.metrics.iter().filter_map(|metric| milli_cpu_for_load(model, index, metric));
    let mut wanted = Vec::from_iter(rooms.filter(|_| load > 0.0).map(|room| load / room));
    for metric in &hpa.metrics {
        wanted.push(match metric {
            Metric::Resource { .. } | Metric::Failed(_) => continue,
            Metric::Load(metric) if requests.requests_per_s > 0.0 => match (metric.signal, metric.target_kind) {
                (LoadSignal::QueueLength, _) | (_, LoadTargetKind::Value) => {
                    requests.fully_used_pods(model, index) / QUEUEING_UTILIZATION
                }
                (LoadSignal::RequestRate, _) => requests.requests_per_s / metric.target,
                _ => requests.busy_workers / metric.target,
            },
            _ => today,
        });
    }
    let wanted = wanted.into_iter().reduce(f64::max).unwrap_or(today);
    let is_stuck = model.has_failed_hpa(index) || hpa.metrics.iter().all(has_failed);
    let is_disabled = |rules: Option<&ScalingRules>| rules.is_some_and(|it| it.select_policy == SelectPolicy::Disabled);
    let bound = |rules, own: u32| if is_stuck || is_disabled(rules) { planned.replicas } else { own };
    let behavior = hpa.behavior.as_ref();
    let bounds = [
        bound(behavior.map(|it| &it.scale_down), hpa.min_replicas),
        bound(behavior.map(|it| &it.scale_up), hpa.max_replicas),
    ];
    WorkloadGrowth::Autoscaled { wanted, bounds }
}

/// Returns the millicores of load that a pod takes at the target of a CPU metric, beside what it uses when idle. Returns
/// `None` for any other metric, and for a target that a pod cannot exceed.
fn milli_cpu_for_load(model: &Model, index: usize, metric: &Metric) -> Option<f64> {
    let Metric::Resource { resource: MetricResource::Cpu, container, target } = metric else { return None };
    let request = model.metric_request(index, metric).ok()?;
    let target = match *target {
        MetricTarget::Utilization(percent) => percent / 100.0 * request as f64,
        MetricTarget::AverageValue(milli_cpu) => milli_cpu as f64,
        _ => return None,
    };
    let idle = model.objects.cpu.workloads.get(&model.workload_full_name(index)).map_or(0, |usage| {
        usage.main_milli + if container.is_none() { usage.sidecar_milli.values().sum::<u64>() } else { 0 }
    });
    (target > idle as f64 && target < pod_milli_cpu_limit(model, index) as f64).then_some(target - idle as f64)
}

/// Returns the millicores of a workload's `load` that no simulated request replaces.
fn load_beside_requests(model: &Model, index: usize) -> u64 {
    let server = model.traffic.servers.iter().rfind(|server| server.deployment == index);
    let load = model.deployments[index].control.load_milli_cpu.unwrap_or(0);
    load.saturating_sub(server.map_or(0, |server| server.replaces_load_milli))
}

fn grow_api_load(model: &mut Model, factor: f64) {
    model.plan.churn *= factor;
    let (load, grown) = (&mut model.objects.api_load, |bytes: u64| (bytes as f64 * factor) as u64);
    let operators = load.requests.iter_mut().filter(|it| model.plan.workloads[it.client].replicas.is_some());
    operators.for_each(|requests| requests.grow(factor));
    load.other_memory_bytes = grown(load.other_memory_bytes);
    // New data first fills the free pages of etcd's file.
    let (file, live) = (load.observed.etcd_bytes, load.observed.etcd_live_bytes.map(grown));
    load.observed.etcd_bytes = if live.is_some() { file.max(live) } else { file.map(grown) };
    load.observed.etcd_live_bytes = live;
}

/// Returns whether a workload only stands for the pods of a DaemonSet.
pub fn serves_daemon_set(model: &Model, index: usize) -> bool {
    model.objects.workloads.get(&model.workload_full_name(index)).is_some_and(|it| it.serves_daemon_set)
}

fn scale_replicas(replicas: u32, factor: f64) -> u32 {
    let wanted = f64::from(replicas) * factor;
    wanted.round().max((wanted / HPA_TOLERANCE - 1e-6).ceil()) as u32
}

/// Multiplies each workload's CPU load and its scheduled replicas and loads by its entry in `factors`, and all traffic
/// by `traffic`.
pub(crate) fn scale_load(plan: &mut Plan, factors: &[f64], traffic: Option<f64>) {
    for (workload, &factor) in plan.deployments.iter_mut().zip(factors) {
        workload.control.load_milli_cpu = workload.control.load_milli_cpu.map(|load| scale_rounding_up(load, factor));
    }
    for step in &mut plan.steps {
        match &mut step.change {
            Change::ScaleDeployment { deployment, replicas } => {
                *replicas = scale_rounding_up((*replicas).into(), factors[*deployment]) as u32
            }
            Change::ChangeLoad { deployment, milli_cpu } => {
                *milli_cpu = scale_rounding_up(*milli_cpu, factors[*deployment])
            }
            _ => {}
        }
    }
    if let Some(factor) = traffic {
        plan.scale_traffic(factor);
        // `replaces_load_milli` is the part of a workload's CPU load that the simulated requests already account for.
        // Scale it too, so that the added load is not counted twice.
        for server in &mut plan.traffic.servers {
            server.replaces_load_milli = scale_rounding_up(server.replaces_load_milli, factor);
        }
    }
}

/// Multiplies `amount` by `factor` and rounds up. Floating-point error is ignored, so 50 times 1.1 gives 55 and not 56.
fn scale_rounding_up(amount: u64, factor: f64) -> u64 {
    (amount as f64 * factor - 1e-6).ceil() as u64
}

/// Parses a factor such as `4x` or `1.5`.
///
/// # Errors
/// Returns what was expected.
pub fn parse_factor(text: &str) -> Result<f64, &'static str> {
    let number = text.trim().trim_end_matches(['x', 'X', '×']).trim().parse::<f64>().ok();
    number.filter(|factor| (0.01..=1_000.0).contains(factor)).ok_or("expected a factor from 0.01 to 1000, such as 4x")
}
