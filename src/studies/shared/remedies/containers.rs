//! Remedies for container settings: requests, limits, probes, images and priority.

use super::demand::{TARGET_UTILIZATION, round_up};
use super::scenario_queries::leaks_memory;
use super::target::Workload;
use super::{Cause, Edit, Effort, RemedyKind, Target, Trait};
use reports::diagnosis::Subject;
use sim_eks::Model;
use sim_eks::objects::Container;
use sim_eks::plan::Registry;
use sim_eks::plan::traffic::Probe;
use sim_eks::spec::Spec;

/// The granularity of recommended CPU requests and limits, in millicores. Values are rounded up to a multiple of it.
const CPU_STEP_MILLICORES: u64 = 50;
/// The granularity of recommended memory requests and limits, in MiB. Values are rounded up to a multiple of it.
pub(super) const MEMORY_STEP_MIB: u64 = 64;
/// The ratio of a recommended memory limit to the peak memory usage.
pub(super) const MEMORY_HEADROOM: f64 = 1.25;
/// The period of a recommended startup probe, in seconds.
const STARTUP_PROBE_PERIOD_S: f64 = 10.0;
/// The minimum startup time that a recommended startup probe allows, in seconds.
const MIN_STARTUP_ALLOWANCE_S: f64 = 300.0;
/// The highest `failureThreshold` that a scenario accepts.
const PROBE_FAILURES_MAX: f64 = 1000.0;
/// The `timeoutSeconds` that is recommended for a probe that fails under load.
const TOLERANT_TIMEOUT_S: f64 = 5.0;
/// The `timeoutSeconds` that is recommended for a probe that must outlast the backlog of a spike.
const PATIENT_TIMEOUT_S: f64 = 30.0;
/// The `failureThreshold` that is recommended for a probe that fails under load.
const TOLERANT_FAILURE_THRESHOLD: u32 = 6;
/// The image size in MiB above which a smaller image is recommended.
const LARGE_IMAGE_MIB: u64 = 1024;

pub(super) const HIGHER_CPU_LIMIT: RemedyKind = RemedyKind {
    title: "set a higher CPU limit for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The pods can use more of their node's spare CPU, and lose the Guaranteed QoS class if they had it",
    compute_edits: |target| target.workload_edits(higher_cpu_limit),
};

pub(super) const NO_CPU_LIMIT: RemedyKind = RemedyKind {
    title: "remove the CPU limit of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The pods can use all of their node's spare CPU, so their latency depends on the other pods on the node",
    compute_edits: |target| {
        target.workload_edits(|workload| workload.cpu_limit().map(|_| workload.edit(["cpu_limit=null"])))
    },
};

pub(super) const HIGHER_CPU_REQUEST: RemedyKind = RemedyKind {
    title: "set a CPU request that matches the usage of",
    traits: &[Trait::RaisesRequests],
    effort: Effort::Setting,
    drawback: "Fewer pods fit on a node",
    compute_edits: higher_cpu_requests,
};

pub(super) const NOISY_NEIGHBOR_LIMIT: RemedyKind = RemedyKind {
    title: "set a CPU limit for",
    traits: &[],
    effort: Effort::Rework,
    drawback: "These pods are throttled even when their node has CPU to spare",
    compute_edits: |target| target.workload_edits(noisy_neighbor_limit),
};

pub(super) const READINESS_PROBE: RemedyKind = RemedyKind {
    title: "add a readiness probe for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "An overloaded pod becomes unready, which increases the load on the other pods",
    compute_edits: |target| {
        let keys = ["readiness_probe.period=5s", "readiness_probe.timeout=2s", "readiness_probe.failures=2"];
        target.workload_edits(|it| it.traffic_server()?.1.readiness_probe.is_none().then(|| it.edit(keys)))
    },
};

pub(super) const PROBE_FOR_STARTUP: RemedyKind = RemedyKind {
    compute_edits: |target| {
        target.workload_edits(|it| it.spec().lacks_readiness_probe().then(|| it.edit(["no_readiness_probe=false"])))
    },
    ..READINESS_PROBE
};

pub(super) const HIGHER_MEMORY_REQUEST: RemedyKind = RemedyKind {
    title: "set a memory request that matches the usage of",
    traits: &[Trait::RaisesRequests],
    effort: Effort::Setting,
    drawback: "Fewer pods fit on a node",
    compute_edits: |target| target.all_workloads().filter_map(higher_memory_request).collect(),
};

pub(super) const HIGHER_MEMORY_LIMIT: RemedyKind = RemedyKind {
    title: "set a higher memory limit for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The pods can use more of their node's memory, and a memory leak still causes an OOM kill later",
    compute_edits: |target| target.workload_edits(higher_memory_limit),
};

pub(super) const STARTUP_PROBE: RemedyKind = RemedyKind {
    title: "add a startup probe for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "It takes longer to restart a container that hangs during startup",
    compute_edits: |target| target.workload_edits(|it| allow_longer_start(it, "liveness")),
};

pub(super) const LONGER_STARTUP_PROBE: RemedyKind = RemedyKind {
    title: "raise the failureThreshold of the startup probe of",
    compute_edits: |target| target.workload_edits(|it| allow_longer_start(it, "startup")),
    ..STARTUP_PROBE
};

pub(super) const TOLERANT_LIVENESS_PROBE: RemedyKind = RemedyKind {
    title: "use a more tolerant liveness probe for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "It takes longer to restart a container that hangs",
    compute_edits: |target| {
        target.workload_edits(|it| relax_probe(it, "liveness_probe", load_sensitive_probes(it)[0]?))
    },
};

pub(super) const TOLERANT_READINESS_PROBE: RemedyKind = RemedyKind {
    title: "use a more tolerant readiness probe for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "An unresponsive pod keeps receiving requests for longer",
    compute_edits: |target| {
        target.workload_edits(|it| relax_probe(it, "readiness_probe", load_sensitive_probes(it)[1]?))
    },
};

/// Keeps a busy pod in service for as long as its requests are likely to wait.
pub(super) const PATIENT_PROBE: RemedyKind = RemedyKind {
    title: "set a longer probe timeout for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "It takes minutes to detect a pod that hangs",
    compute_edits: |target| match target.diagnosed_subjects {
        [] => Vec::new(),
        _ => target.workload_edits(|workload| lengthen_probe_timeout(workload, target.cause)),
    },
};

pub(super) const DAEMON_SET_PRIORITY: RemedyKind = RemedyKind {
    title: "set priorityClassName system-node-critical for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Its pods preempt other pods on a full node, and the kubelet does not evict them under pressure",
    compute_edits: raise_daemon_set_priorities,
};

pub(super) const EARLIER_READINESS_PROBE: RemedyKind = RemedyKind {
    title: "use an earlier readiness probe for",
    traits: &[Trait::WeakensSafeguard],
    effort: Effort::Setting,
    drawback: "The probe must accurately report readiness, because there is no initial delay to cover for it",
    compute_edits: |target| target.workload_edits(earlier_readiness_probe),
};

pub(super) const PULL_IF_NOT_PRESENT: RemedyKind = RemedyKind {
    title: "set imagePullPolicy IfNotPresent for",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Nodes keep the cached image when a tag is overwritten",
    compute_edits: |target| {
        target.workload_edits(|it| it.control.start.image.always.then(|| it.edit(["image_pull_policy=IfNotPresent"])))
    },
};

pub(super) const IMAGES_FROM_ECR: RemedyKind = RemedyKind {
    title: "pull images from ECR for",
    traits: &[],
    effort: Effort::Rework,
    drawback: "The images need a copy or a pull-through cache in ECR, whose storage is not included in this cost",
    compute_edits: images_from_ecr,
};

pub(super) const SMALLER_IMAGE: RemedyKind = RemedyKind {
    title: "use a smaller image for",
    traits: &[],
    effort: Effort::Workaround,
    drawback: "The image must be rebuilt, and this size may not be achievable",
    compute_edits: |target| target.workload_edits(smaller_image),
};

/// Raises the CPU limit to the largest of three values: twice the current limit, twice the usage, and one core. With a
/// limit below one core, even a single thread can be throttled while it handles a request.
fn higher_cpu_limit(workload: Workload<'_>) -> Option<Edit> {
    let doubled = 2.0 * workload.cpu_limit()? as f64;
    let limit = round_up(doubled.max(2.0 * workload.peak_cpu_millicores()).max(1000.0), CPU_STEP_MILLICORES);
    Some(workload.edit([format!("cpu_limit={limit}m")]).with_display_value(format!("{limit}m")))
}

/// Raises CPU requests to match the usage, because a saturated node divides its CPU in proportion to the pods' CPU
/// requests. If the scenario has traffic, only the workloads that serve the traffic are changed. They then get a larger
/// share of the CPU than the other workloads.
fn higher_cpu_requests(target: &Target<'_>) -> Vec<Edit> {
    let has_traffic = target.model.has_traffic();
    let workloads = target.all_workloads().filter(|workload| !has_traffic || workload.traffic_server().is_some());
    let request = |workload: Workload<'_>| {
        let needed = round_up(workload.peak_cpu_millicores() / TARGET_UTILIZATION, CPU_STEP_MILLICORES);
        let request = needed.min(workload.cpu_limit().unwrap_or(u64::MAX));
        let is_too_low = needed > CPU_STEP_MILLICORES && request > workload.requests.milli_cpu;
        is_too_low.then(|| workload.edit([format!("cpu={request}m")]).with_display_value(format!("{request}m")))
    };
    workloads.filter_map(request).collect()
}

/// Sets a CPU limit equal to the CPU request. This applies only to a workload that serves no traffic and uses more CPU
/// than it requests.
fn noisy_neighbor_limit(workload: Workload<'_>) -> Option<Edit> {
    let limit = workload.requests.milli_cpu.max(2 * CPU_STEP_MILLICORES);
    let is_unbounded =
        workload.cpu_limit().is_none_or(|current| current > limit) && workload.peak_cpu_millicores() > limit as f64;
    (is_unbounded && workload.traffic_server().is_none() && workload.model.has_traffic())
        .then(|| workload.edit([format!("cpu_limit={limit}m")]).with_display_value(format!("{limit}m")))
}

fn higher_memory_request(workload: Workload<'_>) -> Option<Edit> {
    let limit = workload.control.memory.limit_mib.unwrap_or(u64::MAX);
    let request = round_up(workload.peak_memory_mib() as f64, MEMORY_STEP_MIB).min(limit);
    // A leaking workload needs a limit too, which is another remedy.
    (workload.peak_memory_mib().min(limit) > workload.requests.memory_mib
        && !leaks_memory(workload.model, workload.index))
    .then(|| workload.edit([format!("memory={request}Mi")]).with_display_value(format!("{request}Mi")))
}

fn higher_memory_limit(workload: Workload<'_>) -> Option<Edit> {
    let (limit, peak) = (workload.control.memory.limit_mib?, workload.peak_memory_mib());
    let needed = if peak > limit { peak as f64 * MEMORY_HEADROOM } else { 2.0 * limit as f64 };
    let limit = round_up(needed, MEMORY_STEP_MIB);
    Some(workload.edit([format!("memory_limit={limit}Mi")]).with_display_value(format!("{limit}Mi")))
}

/// Adds or lengthens the startup probe of a workload whose startup time is limited by a probe of this `kind`.
fn allow_longer_start(workload: Workload<'_>, kind: &str) -> Option<Edit> {
    let main = workload.main_container().filter(|main| main.probe_at_start().is_some_and(|(_, its)| its == kind))?;
    let startup_s = workload.control.start.readiness.map_or(0.0, |start| start.answers_after.as_secs_f64());
    let (keys, allowed_s) = longer_start(main, startup_s)?;
    Some(workload.edit(keys).with_display_value(format!("up to {allowed_s}s")))
}

/// Returns the keys of a startup probe, and the seconds that it allows. That is twice the application's startup time, or
/// twice the time that the existing probe allows if that is longer.
pub(super) fn longer_start(container: &Container, startup_s: f64) -> Option<(Vec<String>, f64)> {
    let (probe, _) = container.probe_at_start()?;
    let allowed_s = (2.0 * startup_s.max(probe.start_allowance().as_secs_f64())).max(MIN_STARTUP_ALLOWANCE_S);
    // A longer period would delay every start.
    let period_s = container.startup_probe.as_ref().map_or(STARTUP_PROBE_PERIOD_S, |it| it.period.as_secs_f64());
    let period_s = period_s.max((allowed_s / PROBE_FAILURES_MAX).ceil());
    let failures = (allowed_s / period_s).ceil();
    let mut keys = vec![format!("startup_probe.period={period_s}s"), format!("startup_probe.failures={failures}")];
    keys.extend(
        Some(probe.timeout.as_secs_f64()).filter(|it| *it > 1.0).map(|it| format!("startup_probe.timeout={it}s")),
    );
    Some((keys, failures * period_s))
}

fn lengthen_probe_timeout(workload: Workload<'_>, cause: Cause) -> Option<Edit> {
    let [liveness, readiness] = load_sensitive_probes(workload);
    let (kind, probe) = if cause == Cause::LivenessProbe { ("liveness", liveness?) } else { ("readiness", readiness?) };
    let edit = workload.edit([format!("{kind}_probe.timeout={PATIENT_TIMEOUT_S}s")]);
    (probe.timeout.as_secs_f64() < PATIENT_TIMEOUT_S)
        .then(|| edit.with_display_value(format!("{kind}, {PATIENT_TIMEOUT_S}s")))
}

/// Lets the pods of the diagnosed DaemonSets preempt any application.
fn raise_daemon_set_priorities(target: &Target<'_>) -> Vec<Edit> {
    diagnosed_daemon_sets(target)
        .into_iter()
        .map(|set| daemon_set_edit(target.model, set, ["priority=system-node-critical"]))
        .collect()
}

/// If DaemonSets cannot pull, moves only those. They pull on every node, and so use up a registry's limit.
fn images_from_ecr(target: &Target<'_>) -> Vec<Edit> {
    let model = target.model;
    let mut sets = diagnosed_daemon_sets(target);
    sets.retain(|set| model.cluster.daemon_sets[set - model.deployments.len()].start.image.registry != Registry::Ecr);
    if !sets.is_empty() {
        return sets.into_iter().map(|set| daemon_set_edit(model, set, ["registry=ecr"])).collect();
    }
    let elsewhere =
        target.workloads_at_risk().into_iter().filter(|it| it.control.start.image.registry != Registry::Ecr);
    elsewhere.map(|workload| workload.edit(["registry=ecr"])).collect()
}

fn diagnosed_daemon_sets(target: &Target<'_>) -> Vec<usize> {
    let (model, spec) = (target.model, Spec::of(target.model));
    let is_diagnosed =
        |index: &usize| target.diagnosed_subjects.contains(&Subject::Workload(model.workload_full_name(*index)));
    let daemon_set_of = |index: usize| match index < model.deployments.len() {
        true => spec.workload(index).served_daemon_set().map(|set| set.index()),
        false => Some(index),
    };
    (0..model.workload_count()).filter(is_diagnosed).filter_map(daemon_set_of).collect()
}

/// Returns an edit of the DaemonSet with the workload index `set`. One behind a Service also has an entry in `deployments`.
pub(super) fn daemon_set_edit<K: AsRef<str>>(model: &Model, set: usize, keys: impl IntoIterator<Item = K>) -> Edit {
    let serves =
        |index: &usize| Spec::of(model).workload(*index).served_daemon_set().is_some_and(|it| it.index() == set);
    Edit::for_list_entry("daemon_sets", model.workload_name(set), keys)
        .of(Subject::Workload(model.workload_full_name(set)))
        .serving(model, (0..model.deployments.len()).filter(serves))
}

/// Returns the workload's probes as `[liveness, readiness]`, if high load can delay their responses. That is the case
/// if the workload serves requests or has a configured CPU load.
fn load_sensitive_probes(workload: Workload<'_>) -> [Option<Probe>; 2] {
    let load_probes = workload.model.objects.cpu.workloads.get(&workload.full_name());
    let load_probes = load_probes.map(|usage| [usage.liveness_probe, usage.readiness_probe]);
    workload
        .traffic_server()
        .map(|(_, server)| [server.liveness_probe, server.readiness_probe])
        .or(load_probes)
        .unwrap_or_default()
}

impl Workload<'_> {
    /// Returns whether a probe that kills the pods may do so while they start, and not only under load.
    pub fn may_be_killed_at_start(self) -> bool {
        let allowed =
            self.main_container().and_then(Container::probe_at_start).map(|(probe, _)| probe.start_allowance());
        load_sensitive_probes(self)[0].is_none() || self.control.start.readiness.map(|it| it.answers_after) >= allowed
    }
}

fn relax_probe(workload: Workload<'_>, key: &str, probe: Probe) -> Option<Edit> {
    let timeout =
        (probe.timeout.as_secs_f64() < TOLERANT_TIMEOUT_S).then(|| format!("{key}.timeout={TOLERANT_TIMEOUT_S}s"));
    let failures =
        (probe.failures < TOLERANT_FAILURE_THRESHOLD).then(|| format!("{key}.failures={TOLERANT_FAILURE_THRESHOLD}"));
    Some(workload.edit(timeout.into_iter().chain(failures)))
}

/// Removes the initial delay of a readiness probe and sets its period to 5 s. This applies only if the probe first
/// succeeds more than 10 s after the application is able to respond.
fn earlier_readiness_probe(workload: Workload<'_>) -> Option<Edit> {
    let probe = workload.control.start.readiness?;
    let is_late = probe.passes_after().as_secs_f64() > probe.answers_after.as_secs_f64() + STARTUP_PROBE_PERIOD_S;
    is_late.then(|| workload.edit(["readiness_initial_delay=0s", "readiness_period=5s"]))
}

fn smaller_image(workload: Workload<'_>) -> Option<Edit> {
    let size = workload.control.start.image.size_mib.filter(|size| *size > LARGE_IMAGE_MIB)? / 2;
    Some(workload.edit([format!("image_size={size}Mi")]).with_display_value(format!("{size}Mi")))
}
