//! The healthy states of a pod in a dump: it is Ready, or on its way to that. Every other state is harm.

use super::container_history::{CRASH_LOOP_RESTARTS_MIN, STABLE_RUN_S, time_at};
use super::field_cursor::FieldCursor;

/// The seconds that a start may take in addition to what its probes allow. After that, a Deployment reports
/// `ProgressDeadlineExceeded` by default. Source: Kubernetes, "Deployments", "Progress Deadline Seconds".
pub(super) const START_ALLOWANCE_S: i64 = 600;
/// The values of `state.waiting.reason` that every container passes through.
const REASONS_OF_A_START: [&str; 3] = ["", "ContainerCreating", "PodInitializing"];

/// Phrases in the messages of the scheduler, the kubelet and admission, with what each means. A message is never
/// shown or stored itself, because it can quote anything.
const DETAILS: [(&str, &str); 21] = [
    ("error looking up service account", "its ServiceAccount does not exist"),
    ("exceeded quota", "a ResourceQuota is used up"),
    ("failed quota", "a ResourceQuota needs requests or limits"),
    ("violates podsecurity", "Pod Security Admission rejects it"),
    ("failed calling webhook", "an admission webhook does not answer"),
    ("denied the request", "an admission webhook or policy denies it"),
    ("no priorityclass with name", "its PriorityClass does not exist"),
    ("runtimeclass", "its RuntimeClass does not exist"),
    (" usage per ", "a LimitRange rejects it"),
    ("couldn't find key", "a ConfigMap or Secret lacks a key"),
    ("secret \"", "a Secret is missing"),
    ("configmap \"", "a ConfigMap is missing"),
    ("persistentvolumeclaim", "a PersistentVolumeClaim is missing or not bound"),
    ("volume node affinity conflict", "its volume is in another zone"),
    ("insufficient cpu", "insufficient CPU"),
    ("insufficient memory", "insufficient memory"),
    ("too many pods", "the nodes have too many pods"),
    ("anti-affinity", "pod anti-affinity rules out the nodes"),
    ("topology spread", "a topology spread constraint rules out the nodes"),
    ("node affinity/selector", "no node matches its selector or affinity"),
    ("untolerated taint", "it does not tolerate the nodes' taints"),
];

/// A pod that is not Ready.
#[derive(Clone, Debug)]
pub(super) struct UnreadyPod {
    pub reason: Reason,
    pub has_node: bool,
    stage: Stage,
}

/// Why a pod is not Ready, or cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reason {
    /// As Kubernetes gives it, such as `ImagePullBackOff`.
    pub name: String,
    detail: Option<&'static str>,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// No healthy pod is ever in this state.
    Failed,
    /// Healthy pods pass through this state, and have left it by that time, in seconds since 1970.
    DueAt(i64),
    /// Healthy pods pass through this state quickly, and the dump does not date it.
    Undated,
}

/// What a dump says about when it was taken, in seconds since 1970.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Clock {
    /// The latest time that it states.
    pub latest: Option<i64>,
    /// Whether it has a heartbeat of a node or a metric, so that `latest` is at most a few minutes early.
    pub is_current: bool,
}

/// How a pod or a workload is doing, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Progress {
    Stuck,
    Unknown,
    OnTime,
}

impl Clock {
    pub fn progress_towards(self, due_at: i64) -> Progress {
        match self.latest {
            Some(now) if now > due_at => Progress::Stuck,
            _ if self.is_current => Progress::OnTime,
            _ => Progress::Unknown,
        }
    }
}

/// Returns what a message of Kubernetes means, if it is known. It also accepts its own results, which snapshots store.
pub(crate) fn known_detail(message: &str) -> Option<&'static str> {
    let lowercase = message.to_ascii_lowercase();
    let stored = DETAILS.iter().find(|(_, detail)| *detail == message);
    stored.or_else(|| DETAILS.iter().find(|(phrase, _)| lowercase.contains(phrase))).map(|(_, detail)| *detail)
}

/// Returns the condition of an object's status that has the type `kind`.
pub(super) fn condition<'a>(object: FieldCursor<'a>, kind: &str) -> Option<FieldCursor<'a>> {
    object.items("status.conditions").find(|it| it.text("type") == Some(kind))
}

/// Returns whether a condition is true; `None` if it does not say, or says `Unknown`.
pub(super) fn is_true(condition: FieldCursor<'_>) -> Option<bool> {
    condition.at("status")?.node.text()?.to_ascii_lowercase().parse().ok()
}

impl Reason {
    /// Returns whether more nodes of the same kind may let the pod run.
    pub fn may_lack_nodes(&self) -> bool {
        let phrases = ["insufficient cpu", "insufficient memory", "too many pods", "anti-affinity"];
        self.detail.is_none() || phrases.map(known_detail).contains(&self.detail)
    }

    /// Reads the `reason` and `message` of a condition or a container's state.
    pub fn read(state: Option<FieldCursor<'_>>, default: &str) -> Reason {
        let is_word = |name: &&str| (1..=64).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_alphanumeric());
        let name = state.and_then(|it| it.text("reason")).filter(is_word).unwrap_or(default).to_owned();
        Reason { name, detail: state.and_then(|it| it.text("message")).and_then(known_detail) }
    }

    /// Formats the reason, such as `Unschedulable: insufficient CPU`.
    pub fn describe(&self) -> String {
        self.detail.map_or_else(|| self.name.clone(), |detail| format!("{}: {detail}", self.name))
    }
}

impl UnreadyPod {
    /// Reads a pod that has neither finished nor been deleted. Returns `None` if it is Ready or has no status, or if it
    /// runs to completion and is at work.
    pub fn read(pod: FieldCursor<'_>) -> Option<UnreadyPod> {
        let has_node = pod.text("spec.nodeName").is_some_and(|name| !name.is_empty())
            || pod.text("status.phase") == Some("Running");
        let unready = |reason, stage| Some(UnreadyPod { reason, has_node, stage });
        let containers = || pod.items("status.containerStatuses");
        let runs_to_completion = pod.text("spec.restartPolicy").is_some_and(|policy| policy != "Always");
        let failed_init = pod.items("status.initContainerStatuses").find_map(|it| failure(it, true));
        if let Some(reason) = failed_init.or_else(|| containers().find_map(|it| failure(it, runs_to_completion))) {
            return unready(reason, Stage::Failed);
        }
        let (phase, ready) = (pod.text("status.phase"), condition(pod, "Ready"));
        let are_containers_ready = containers().all(|it| it.flag("ready") != Some(false));
        let is_running = matches!(phase, None | Some("Running"));
        let stated = ready.filter(|it| it.get("status").is_some()).map(|it| is_true(it) == Some(true));
        if stated.unwrap_or(is_running && are_containers_ready) || is_running && runs_to_completion {
            return None;
        }
        let stage = match start_is_due_at(pod) {
            Some(due_at) => Stage::DueAt(due_at),
            None if is_running => Stage::Failed,
            None => Stage::Undated,
        };
        let has_unready_sidecar = pod
            .items("status.initContainerStatuses")
            .any(|it| it.at("state.running").is_some() && it.flag("ready") == Some(false));
        let waiting = containers().find_map(|it| it.at("state.waiting"));
        let has_gates = ready.and_then(|it| it.text("reason")) == Some("ReadinessGatesNotReady");
        match phase {
            Some("Pending") if !has_node => unready(Reason::read(condition(pod, "PodScheduled"), "Pending"), stage),
            Some("Pending") => unready(Reason::read(waiting, "Pending"), stage),
            _ if !is_running => unready(Reason::read(pod.get("status"), "Unknown"), Stage::Failed),
            // The node controller changes only the pod's condition, and gives its reason in an event.
            _ if are_containers_ready && containers().next().is_some() && !has_gates && !has_unready_sidecar => {
                unready(Reason::read(ready, "NodeNotReady"), Stage::Failed)
            }
            _ => unready(Reason::read(ready, "ContainersNotReady"), stage),
        }
    }

    /// Reads a pod that has been deleted. Its `deletionTimestamp` is the end of its grace period.
    pub fn read_terminating(pod: FieldCursor<'_>) -> UnreadyPod {
        let due_at = time_at(pod, "metadata.deletionTimestamp").map(|end| end + START_ALLOWANCE_S);
        let reason = Reason::read(None, "Terminating");
        UnreadyPod { reason, has_node: true, stage: due_at.map_or(Stage::Undated, Stage::DueAt) }
    }

    pub fn progress(&self, clock: Clock) -> Progress {
        match self.stage {
            Stage::Failed => Progress::Stuck,
            Stage::DueAt(due_at) => clock.progress_towards(due_at),
            Stage::Undated => Progress::Unknown,
        }
    }
}

/// Returns why a container is in a state that no healthy one passes through. `may_exit` says that it has a task to end.
fn failure(status: FieldCursor<'_>, may_exit: bool) -> Option<Reason> {
    let waiting =
        status.at("state.waiting").filter(|it| !REASONS_OF_A_START.contains(&it.text("reason").unwrap_or("")));
    let terminated = status.at("state.terminated");
    let failed = terminated.filter(|it| it.integer("exitCode") != Some(0));
    let last_run = terminated.or(status.at("lastState.terminated"));
    let last_run_s = last_run.and_then(|run| Some(time_at(run, "finishedAt")? - time_at(run, "startedAt")?));
    let is_restarting = !(may_exit && terminated.is_some())
        && status.flag("ready") == Some(false)
        && status.count("restartCount") >= Some(CRASH_LOOP_RESTARTS_MIN)
        && last_run_s.is_none_or(|seconds| seconds < STABLE_RUN_S);
    match waiting.or(failed) {
        Some(state) => Some(Reason::read(Some(state), "Error")),
        None => is_restarting.then(|| Reason::read(None, "CrashLoopBackOff")),
    }
}

/// Returns the time by which a healthy pod is Ready, counted from the last step of its start.
fn start_is_due_at(pod: FieldCursor<'_>) -> Option<i64> {
    let statuses = pod.items("status.initContainerStatuses").chain(pod.items("status.containerStatuses"));
    let steps =
        statuses.flat_map(|it| ["state.running.startedAt", "state.terminated.finishedAt"].map(|at| time_at(it, at)));
    let began_at =
        steps.chain([time_at(pod, "metadata.creationTimestamp"), time_at(pod, "status.startTime")]).max()??;
    let probes_s = |container: FieldCursor<'_>| {
        let count = |path, default| container.count(path).unwrap_or(default).min(86_400);
        let attempts = container.at("startupProbe").map_or(0, |_| count("startupProbe.failureThreshold", 3));
        count("startupProbe.initialDelaySeconds", 0)
            + attempts * count("startupProbe.periodSeconds", 10)
            + count("readinessProbe.initialDelaySeconds", 0)
    };
    Some(
        began_at
            + START_ALLOWANCE_S
            + pod.items("spec.containers").chain(pod.items("spec.initContainers")).map(probes_s).max().unwrap_or(0)
                as i64,
    )
}
