//! Whether each workload in a dump works now. It is healthy if it is scaled to zero, or if each of its pods is Ready or
//! on its way. Its own status speaks for the pods that the dump lacks.

use super::container_history::time_at;
use super::field_cursor::FieldCursor;
use super::pod_health::{Clock, Progress, Reason, START_ALLOWANCE_S, UnreadyPod, condition, is_true};
use super::registry::{CreationSortKey, Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, controller_reference};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::quantity::counted;
use sim_kernel::SortedMap;

/// The seconds for which a workload with starting pods may be unavailable. The value is an assumption.
const UNAVAILABLE_MAX_S: i64 = 3_600;

/// The statuses that the registry of workloads does not keep.
#[derive(Debug, Default)]
pub(super) struct WorkloadHealth {
    statuses: SortedMap<WorkloadKey, Status>,
    /// The pods that are terminating or belong to a built-in DaemonSet. A Ready pod is `None`.
    other_pods: SortedMap<WorkloadKey, (Line, Vec<Option<UnreadyPod>>)>,
    /// The newest run of each Job and CronJob, with the reason if it has failed.
    last_runs: SortedMap<WorkloadKey, (CreationSortKey, Line, Option<Reason>)>,
}

/// The status that a controller has written.
#[derive(Debug)]
struct Status {
    line: Line,
    desired: u64,
    ready: u64,
    /// Why pods cannot be created.
    create_failure: Option<Reason>,
    /// Why the rollout has stopped.
    stall: Option<Reason>,
    unavailability: Reason,
    /// The time by which a healthy workload has a Ready pod.
    due_at: Option<i64>,
    /// Since when the workload has been unavailable.
    unavailable_since: Option<i64>,
    /// Whether a rollout of unknown age may explain a missing pod.
    has_undated_rollout: bool,
}

/// What is wrong with a workload.
struct Harm {
    kind: DefectKind,
    severity: Severity,
    /// A phrase that follows the workload's name.
    predicate: String,
    reason: Reason,
}

impl WorkloadHealth {
    /// Records the status of a Deployment, StatefulSet, DaemonSet or similar controller.
    pub fn record_controller(&mut self, key: &WorkloadKey, object: FieldCursor<'_>) {
        self.statuses.extend(Status::read(key.kind, object).map(|status| (key.clone(), status)));
    }

    pub fn record_pod(&mut self, key: WorkloadKey, line: Line, pod: Option<UnreadyPod>) {
        self.other_pods.entry(key).or_insert((line, Vec::new())).1.push(pod);
    }

    pub fn record_job(&mut self, namespace: &str, name: &str, object: FieldCursor<'_>) {
        let name = controller_reference(object).filter(|(kind, _)| *kind == "CronJob").map_or(name, |(_, it)| it);
        let key = WorkloadKey { namespace: namespace.to_owned(), kind: WorkloadKind::Job, name: name.to_owned() };
        let failure = condition(object, "Failed").filter(|it| is_true(*it) == Some(true));
        let run = (CreationSortKey::read(object), object.line(), failure.map(|it| Reason::read(Some(it), "Failed")));
        if self.last_runs.get(&key).is_none_or(|(newest, ..)| *newest < run.0) {
            self.last_runs.insert(key, run);
        }
    }

    /// Adds a defect for each workload that is not healthy.
    pub fn report(&self, registry: &WorkloadRegistry, clock: Clock, diagnostics: &mut Diagnostics) {
        let mut report = |key: &WorkloadKey, line, Harm { kind, severity, predicate, reason }| {
            let (shown, name) = (format!("{}/{}", key.namespace, key.name), registry.name_in_scenario(key));
            let object =
                if key.kind == WorkloadKind::DaemonSet { name.to_owned() } else { format!("{}/{name}", key.namespace) };
            let mut defect =
                Defect::new(kind, object, severity, format!("{shown} {predicate} ({})", reason.describe()));
            if kind == DefectKind::PendingPods && reason.may_lack_nodes() {
                defect.settings.push(sim_eks::objects::SettingGroup::Nodes);
            }
            defect.reason = reason.name;
            diagnostics.add_defect(line, defect);
        };
        let mut lines: SortedMap<&WorkloadKey, Line> = self.statuses.iter().map(|(key, it)| (key, it.line)).collect();
        for (key, (line, _)) in self.other_pods.iter().filter(|(key, _)| super::is_built_in_daemon_set(key)) {
            lines.entry(key).or_insert(*line);
        }
        // The entry that serves a DaemonSet's requests has no pods of its own.
        for (key, workload) in registry.workloads.iter().filter(|(_, it)| !it.pod.scenario_table.has("one_per_node")) {
            lines.entry(key).or_insert(workload.pod.scenario_table.line());
        }
        for (key, line) in lines {
            self.harm(key, registry.workloads.get(key), clock).into_iter().for_each(|harm| report(key, line, harm));
        }
        for (key, (_, line, failure)) in self.last_runs.iter() {
            let Some(reason) = failure.clone() else { continue };
            let predicate = "has failed in its last run".to_owned();
            report(key, *line, Harm { kind: DefectKind::FailedJob, severity: Severity::Named, predicate, reason });
        }
    }

    fn harm(&self, key: &WorkloadKey, workload: Option<&Workload>, clock: Clock) -> Option<Harm> {
        // Placeholder pods exist to be preempted, and then wait.
        if workload.is_some_and(|it| it.replicas == Some(0) || it.pod.has_negative_priority()) {
            return None;
        }
        let observed = workload.into_iter().flat_map(|it| &it.pod.observed_pods).map(|pod| &pod.unready);
        let pods: Vec<&Option<UnreadyPod>> =
            observed.chain(self.other_pods.get(key).into_iter().flat_map(|(_, pods)| pods)).collect();
        let status = self.statuses.get(key);
        let ready = match status {
            Some(status) if pods.is_empty() => status.ready,
            // A dump may have only some of the pods, such as those that are not running.
            Some(status) if (pods.len() as u64) < status.desired => status.ready.max(count_ready(&pods)),
            _ => count_ready(&pods),
        };
        let of_status = || status?.harm(ready, pods.is_empty(), clock);
        let mut harm = match harm_of_pods(&pods, ready, status.is_some_and(|it| it.is_overdue(clock)), clock) {
            Some(doubt) if doubt.severity == Severity::Open => of_status().unwrap_or(doubt),
            of_pods => of_pods.or_else(of_status)?,
        };
        if key.kind == WorkloadKind::Job {
            harm.severity = (harm.severity != Severity::Open).then_some(Severity::Named)?;
        }
        if workload.is_some_and(|it| may_be_repaired(it, harm.kind)) {
            harm.severity = harm.severity.max(Severity::Open);
            harm.predicate += " before the change to its manifest";
        }
        Some(harm)
    }
}

fn count_ready(pods: &[&Option<UnreadyPod>]) -> u64 {
    pods.iter().filter(|pod| pod.is_none()).count() as u64
}

/// Returns whether a later manifest changes what may have caused the harm. For pods that have a node, only a new image
/// counts: memory limits and probes are compared with the kills in `container_history`.
fn may_be_repaired(Workload { pod, .. }: &Workload, kind: DefectKind) -> bool {
    let mut statuses = pod.observed_pods.iter().filter(|it| it.unready.is_some()).flat_map(|it| &it.containers);
    let has_new_image =
        statuses.any(|old| pod.containers.all.iter().any(|it| it.name == old.name && it.image != old.image));
    pod.is_changed_by_later_manifest && (kind != DefectKind::NotReady || has_new_image || pod.observed_pods.is_empty())
}

/// `is_overdue` says that the workload has waited too long, so that no pod is merely starting.
fn harm_of_pods(pods: &[&Option<UnreadyPod>], ready: u64, is_overdue: bool, clock: Clock) -> Option<Harm> {
    let progress = |pod: &UnreadyPod| match pod.progress(clock) {
        _ if is_overdue && ready == 0 => Progress::Stuck,
        progress => progress,
    };
    let unready = || pods.iter().copied().flatten();
    let worst = unready().min_by_key(|pod| (progress(pod), !pod.has_node, &pod.reason))?;
    let (severity, predicate) = match (progress(worst), ready) {
        (Progress::Stuck, 0) => (Severity::Missed, "has no Ready pod".to_owned()),
        (Progress::Stuck, _) => {
            let stuck = unready().filter(|pod| progress(pod) == Progress::Stuck).count();
            let verb = if stuck == 1 { "is" } else { "are" };
            (Severity::Named, format!("has {} that {verb} not Ready, and {ready} Ready", counted(stuck, "pod")))
        }
        (Progress::Unknown, 0) => (Severity::Open, "has no Ready pod, but may still be starting".to_owned()),
        _ => return None,
    };
    let kind = if worst.has_node { DefectKind::NotReady } else { DefectKind::PendingPods };
    Some(Harm { kind, severity, predicate, reason: worst.reason.clone() })
}

impl Status {
    /// Returns `None` if no controller has seen the object, or if it needs no pod. Generated manifests often have a
    /// status of zeros.
    fn read(kind: WorkloadKind, object: FieldCursor<'_>) -> Option<Status> {
        let with_status = |kind, status| condition(object, kind).filter(|it| is_true(*it) == Some(status));
        let is_observed =
            object.at("status.observedGeneration").is_some() || object.items("status.conditions").next().is_some();
        let (desired, ready, existing) = match kind {
            WorkloadKind::DaemonSet => {
                (object.count("status.desiredNumberScheduled")?, "status.numberReady", "status.currentNumberScheduled")
            }
            _ => (object.count("spec.replicas").unwrap_or(1), "status.readyReplicas", "status.replicas"),
        };
        let unavailable = with_status("Available", false);
        let since = unavailable.and_then(|it| time_at(it, "lastTransitionTime"));
        let allowance_s =
            object.count("spec.progressDeadlineSeconds").map_or(START_ALLOWANCE_S, |it| it.min(86_400) as i64);
        let has_pods = object.count(existing) > Some(0);
        let is_available = with_status("Available", true).is_some();
        (is_observed && desired > 0).then(|| Status {
            line: object.line(),
            desired,
            ready: object
                .count(ready)
                .or(object.count("status.availableReplicas"))
                .unwrap_or(u64::from(is_available && has_pods)),
            create_failure: with_status("ReplicaFailure", true).map(|it| Reason::read(Some(it), "ReplicaFailure")),
            stall: with_status("Progressing", false).map(|it| Reason::read(Some(it), "ProgressDeadlineExceeded")),
            unavailability: Reason::read(unavailable, if has_pods { "NotReady" } else { "NoPods" }),
            due_at: since.or(time_at(object, "metadata.creationTimestamp")).map(|since| since + allowance_s),
            unavailable_since: since,
            has_undated_rollout: since.is_none()
                && object.text("status.currentRevision") != object.text("status.updateRevision"),
        })
    }

    /// Returns whether the workload has waited too long for pods, however young the present ones are.
    fn is_overdue(&self, clock: Clock) -> bool {
        let is_long_ago = |since: i64| clock.progress_towards(since + UNAVAILABLE_MAX_S) == Progress::Stuck;
        self.stall.is_some() || self.unavailable_since.is_some_and(is_long_ago)
    }

    /// Returns the harm that the pods do not show. `lacks_pods` says that the dump has none of them.
    fn harm(&self, ready: u64, lacks_pods: bool, clock: Clock) -> Option<Harm> {
        let severity = if ready == 0 { Severity::Missed } else { Severity::Named };
        let harm = |kind, severity, predicate: &str, reason: &Reason| {
            Some(Harm { kind, severity, predicate: predicate.to_owned(), reason: reason.clone() })
        };
        let progress = self.due_at.map_or(Progress::Stuck, |due_at| clock.progress_towards(due_at));
        let is_stuck = progress == Progress::Stuck && !self.has_undated_rollout;
        match (&self.create_failure, &self.stall) {
            (Some(reason), _) if ready == 0 => {
                harm(DefectKind::FailedCreate, severity, "cannot create any pod", reason)
            }
            (Some(reason), _) => harm(DefectKind::FailedCreate, severity, "cannot create more pods", reason),
            (_, Some(reason)) if ready == 0 => harm(DefectKind::NotReady, severity, "has no Ready pod", reason),
            (_, Some(reason)) => harm(DefectKind::NotReady, severity, "has a rollout that does not finish", reason),
            _ if ready > 0 || !lacks_pods || progress == Progress::OnTime => None,
            _ if is_stuck => harm(DefectKind::NotReady, severity, "has no Ready pod", &self.unavailability),
            _ => harm(
                DefectKind::NotReady,
                Severity::Open,
                "has no Ready pod, but may still be starting",
                &self.unavailability,
            ),
        }
    }
}
