//! Reads from the status of pods how their containers have started and failed, and writes `container_history`.

use super::containers::{Container, Probe};
use super::field_cursor::FieldCursor;
use super::lifecycle::{DEFAULT_GRACE_PERIOD_S, format_seconds};
use super::node_pressure::NodePressure;
use super::pod::Pod;
use super::pod_health::condition;
use super::registry::WorkloadKey;
use super::resources::to_scenario_units;
use super::timestamps::epoch_seconds;
use crate::known::heap::{self, MaxHeap};
use crate::read::REDACTED;
use crate::tables::table_builder::Table;
use crate::text::quantity::show_memory;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{CompactSort, SortedMap};

/// The age up to which an OOM kill or an eviction is recent. The value is an assumption: it covers a weekly peak.
pub(super) const RECENT_FAILURE_S: i64 = 7 * 86_400;
/// A container that has run for this long is no longer in a crash loop. The kubelet resets its backoff then.
/// Source: kubernetes/kubernetes, pkg/kubelet/kubelet.go, twice `MaxCrashLoopBackOff`.
pub(super) const STABLE_RUN_S: i64 = 600;
/// A container with this many restarts is assumed to be crash-looping unless it runs stably.
pub(super) const CRASH_LOOP_RESTARTS_MIN: u64 = 3;
/// A container with this many restarts is also assumed to be crash-looping if its runs last up to an hour.
const FREQUENT_RESTARTS_MIN: u64 = 10;
/// A Ready container has recovered once it has run this many times as long as its last run. It is an assumption.
const RECOVERED_RUN_RATIO: i64 = 10;
/// The exit codes of a container that the kubelet has stopped: a clean exit, SIGKILL and SIGTERM.
const EXIT_CODES_OF_A_STOP: [u64; 3] = [0, 137, 143];
/// The largest count that a scenario accepts.
pub(super) const COUNT_MAX: u64 = 100_000;

/// The status of one container in one pod. Times are seconds since 1970.
#[derive(Clone, Debug, Default)]
pub(super) struct ContainerStatus {
    pub name: String,
    pub image: String,
    restarts: u64,
    is_ready: bool,
    is_backing_off: bool,
    started_at: Option<i64>,
    last_run: Option<LastRun>,
    memory_limit_mib: Option<u64>,
    /// The time that the start took or, if a probe killed the container, took at least.
    startup_s: Option<u64>,
    is_killed_by_probe: bool,
}

#[derive(Clone, Copy, Debug)]
struct LastRun {
    is_oom_killed: bool,
    exit_code: Option<u64>,
    finished_at: Option<i64>,
    duration_s: Option<i64>,
}

pub(super) fn time_at(object: FieldCursor<'_>, path: &str) -> Option<i64> {
    epoch_seconds(object.at(path)?.node.text()?)
}

/// Returns the memory limit of a container or, if it has none, that of its pod.
fn memory_limit_mib(container: &Container, pod: &Pod) -> Option<u64> {
    let limits = [&container.resources, &pod.containers.pod_level_resources].map(|it| it.limits.get("memory"));
    let limit = limits.into_iter().flatten().find(|limit| **limit > 0)?;
    Some(to_scenario_units("memory", *limit).div_ceil(1 << 20))
}

/// Returns the latest time that a Node or PodMetrics object states. With those of the pods, it dates a dump.
pub(super) fn latest_time(object: FieldCursor<'_>) -> Option<i64> {
    match object.node.peek("kind")?.text()? {
        "Node" => object.items("status.conditions").filter_map(|it| time_at(it, "lastHeartbeatTime")).max(),
        "PodMetrics" => time_at(object, "timestamp"),
        _ => None,
    }
}

/// Returns the maximum heap size of each container of a pod spec that has one.
pub(super) fn max_heaps(spec: FieldCursor<'_>) -> SortedMap<String, MaxHeap> {
    let text = |value: Option<FieldCursor<'_>>| value.and_then(|it| it.node.text()).unwrap_or_default().to_owned();
    let heap = |container: FieldCursor<'_>| {
        let peek = |key: &str| container.node.peek(key).into_iter().flat_map(|list| list.items()).map(|(_, it)| it);
        let field = |node: &crate::text::yaml::Node, key| node.peek(key).and_then(|it| it.text()).map(str::to_owned);
        let variables = peek("env").filter_map(|it| {
            let is_limit = it.peek("valueFrom").is_some_and(|source| source.peek("resourceFieldRef").is_some());
            Some(heap::variable(&field(it, "name")?, &field(it, "value").unwrap_or_default(), is_limit))
        });
        let words = peek("command").chain(peek("args")).filter_map(|word| word.text().map(str::to_owned));
        Some((text(container.get("name")), MaxHeap::find(variables.chain(words))?))
    };
    spec.items("containers").filter_map(heap).collect()
}

impl ContainerStatus {
    /// Reads the status of each long-running container of the Pod `object`, whose parsed spec is `pod`.
    pub fn read_all(object: FieldCursor<'_>, pod: &Pod) -> Vec<ContainerStatus> {
        let statuses = object.items("status.containerStatuses").chain(object.items("status.initContainerStatuses"));
        let read = |status: FieldCursor<'_>| {
            let name = status.text("name")?;
            Some(ContainerStatus::read(status, pod.containers.all.iter().find(|it| it.name == name)?, pod, object))
        };
        statuses.filter_map(read).collect()
    }

    fn read(status: FieldCursor<'_>, container: &Container, pod: &Pod, object: FieldCursor<'_>) -> ContainerStatus {
        let failed = status.at("state.terminated").filter(|it| it.count("exitCode") != Some(0));
        let has_completed = failed.is_none() && status.at("state.terminated").is_some();
        let mut read = ContainerStatus {
            name: container.name.clone(),
            image: container.image.clone(),
            restarts: status.count("restartCount").unwrap_or(0),
            is_ready: status.flag("ready") != Some(false),
            is_backing_off: status.text("state.waiting.reason") == Some("CrashLoopBackOff"),
            started_at: time_at(status, "state.running.startedAt"),
            last_run: failed.or(status.at("lastState.terminated")).map(LastRun::read),
            memory_limit_mib: memory_limit_mib(container, pod),
            ..ContainerStatus::default()
        };
        if has_completed && read.is_ready {
            // An init container has done its work, however many attempts that took.
            (read.restarts, read.last_run) = (0, read.last_run.filter(|run| run.is_oom_killed));
        }
        if let Some(probe) = container.startup_probe.as_ref().or(container.liveness_probe.as_ref()) {
            let grace_s = object.count("spec.terminationGracePeriodSeconds").unwrap_or(DEFAULT_GRACE_PERIOD_S);
            read.is_killed_by_probe = read.is_failing() && read.last_run.is_some_and(|it| it.ends_with(probe, grace_s));
            read.startup_s = match read.is_killed_by_probe {
                true => Some(probe.allowance_s().saturating_add(probe.period)),
                false => read.completed_startup_s(container, probe, pod, object),
            };
        }
        read
    }

    /// Estimates the seconds until the container answered `probe`, from the time until its pod was Ready. Returns `None`
    /// if that time says nothing about the probe.
    fn completed_startup_s(
        &self,
        container: &Container,
        probe: &Probe,
        pod: &Pod,
        object: FieldCursor<'_>,
    ) -> Option<u64> {
        // Readiness gates delay only the second condition.
        let ready = condition(object, "ContainersReady")
            .or(condition(object, "Ready"))
            .filter(|it| it.text("status") == Some("True"))?;
        let (started_at, ready_at) = (self.started_at?, time_at(ready, "lastTransitionTime")?);
        let readiness = container.readiness_probe.as_ref();
        // A liveness probe may answer long before a readiness probe that asks something else.
        let is_comparable = container.startup_probe.is_some() || has_one_handler(&container.name, object);
        let passing = container.startup_probe.as_ref().or(readiness);
        let passing = passing.filter(|passing| is_comparable && passing.period <= probe.period.saturating_mul(2))?;
        let total_s = u64::try_from(ready_at - started_at).ok()?;
        let observed_s = total_s.saturating_sub(readiness.map_or(0, Probe::further_successes_s));
        // A delay of any container's probe, or the late start of another container, can explain the time as well.
        let probes = pod.containers.long_running().flat_map(|it| it.startup_probe.iter().chain(&it.readiness_probe));
        let mut delays = probes.filter(|it| it.initial_delay > 0).map(|it| it.initial_delay.saturating_add(it.period));
        let mut starts =
            object.items("status.containerStatuses").filter_map(|it| time_at(it, "state.running.startedAt"));
        let is_explained =
            delays.any(|delay_s| observed_s <= delay_s) || starts.any(|at| 2 * at > started_at + ready_at);
        // The container answered at some time in the last period. Only a long period is worth correcting for.
        let wait_s = if passing.period > probe.allowance_s() / 10 { passing.period / 2 } else { 0 };
        let startup_s = observed_s.saturating_sub(wait_s);
        // The probe would have killed a slower start, so the pod became Ready a second time.
        let is_possible = (1..=probe.allowance_s().saturating_add(probe.period)).contains(&startup_s);
        (is_possible && !is_explained).then(|| startup_s.min(probe.allowance_s()))
    }

    fn is_failing(&self) -> bool {
        self.is_backing_off || !self.is_ready && self.restarts >= CRASH_LOOP_RESTARTS_MIN
    }

    /// Returns the latest time that the status states.
    pub fn latest_time(&self) -> Option<i64> {
        self.started_at.max(self.last_run.and_then(|run| run.finished_at))
    }

    /// Returns whether the last run ended at most `seconds` before `now`. A run without a date counts as recent.
    fn has_ended_within(&self, seconds: i64, now: Option<i64>) -> bool {
        self.last_run.and_then(|run| run.finished_at).zip(now).is_none_or(|(end, now)| now - end <= seconds)
    }

    fn is_oom_killed(&self, now: Option<i64>) -> bool {
        self.last_run.is_some_and(|run| run.is_oom_killed) && self.has_ended_within(RECENT_FAILURE_S, now)
    }

    /// Returns whether the container keeps crashing, and neither memory nor a probe explains that.
    fn is_crash_looping(&self, now: Option<i64>) -> bool {
        let last_s = self.last_run.filter(|run| run.exit_code != Some(0)).and_then(|run| run.duration_s);
        let brief_s = if self.restarts >= FREQUENT_RESTARTS_MIN { 3_600 } else { STABLE_RUN_S };
        let may_crash_again = |(last_s, running_s): (i64, i64)| {
            last_s < brief_s && (1..=(RECOVERED_RUN_RATIO * last_s).min(brief_s)).contains(&running_s)
        };
        let running_s = now.zip(self.started_at).map(|(now, start)| now - start);
        let is_between_crashes = self.restarts >= CRASH_LOOP_RESTARTS_MIN
            && match self.is_ready {
                true => last_s.zip(running_s).is_some_and(may_crash_again),
                false => self.has_ended_within(STABLE_RUN_S, now),
            };
        (self.is_backing_off || is_between_crashes) && !self.is_oom_killed(now) && !self.is_killed_by_probe
    }
}

impl LastRun {
    fn read(terminated: FieldCursor<'_>) -> LastRun {
        let (started_at, finished_at) = (time_at(terminated, "startedAt"), time_at(terminated, "finishedAt"));
        LastRun {
            is_oom_killed: terminated.text("reason") == Some("OOMKilled"),
            exit_code: terminated.integer("exitCode").and_then(|code| u8::try_from(code).ok()).map(u64::from),
            finished_at,
            duration_s: finished_at.zip(started_at).map(|(end, start)| end - start),
        }
    }

    /// Returns whether the run ended when and how it would if it never answered `probe`.
    fn ends_with(self, probe: &Probe, grace_s: u64) -> bool {
        let latest_s = probe.allowance_s().saturating_add(probe.period.saturating_mul(2)).saturating_add(grace_s);
        let duration_s = self.duration_s.and_then(|seconds| u64::try_from(seconds).ok());
        !self.is_oom_killed
            && self.exit_code.is_some_and(|code| EXIT_CODES_OF_A_STOP.contains(&code))
            && duration_s.is_some_and(|seconds| (probe.allowance_s()..=latest_s).contains(&seconds))
    }
}

/// Returns whether a container's liveness and readiness probes ask the same.
fn has_one_handler(name: &str, object: FieldCursor<'_>) -> bool {
    let Some(container) = object.items("spec.containers").find(|it| it.text("name") == Some(name)) else {
        return false;
    };
    let handler = |probe: &str| {
        let fields = ["httpGet.port", "httpGet.path", "grpc.port", "grpc.service", "tcpSocket.port"];
        let command = container.items(&format!("{probe}.exec.command")).map(|word| word.node.text());
        let values = fields.map(|field| container.at(&format!("{probe}.{field}")).and_then(|it| it.node.text()));
        values.into_iter().chain(command).collect::<Vec<_>>()
    };
    let liveness = handler("livenessProbe");
    // A snapshot keeps neither commands nor unusual paths, and an HTTP port alone says too little.
    let is_known = liveness[1..].iter().flatten().next().is_some_and(|value| *value != REDACTED);
    is_known && liveness == handler("readinessProbe")
}

/// Writes the `container_history` of a workload. `now` is the time of the dump.
pub(super) fn write(key: &WorkloadKey, pod: &mut Pod, pressure: &NodePressure, now: Option<i64>) {
    let tables = pod.containers.all.iter().filter_map(|container| {
        let (mut table, is_main) = (container_table(container, pod, now), container.name == pod.containers.main_name());
        if is_main {
            pressure.write(key, now, &mut table);
        }
        let (line, has_history) = (table.line(), !table.has_same_content(&Table::new(table.line())));
        table.set_text("name", line, &container.name).set_flag("main", line, is_main);
        has_history.then_some(table)
    });
    let (tables, line): (Vec<Table>, _) = (tables.collect(), pod.scenario_table.line());
    pod.scenario_table.set_table_list("container_history", line, tables);
    warn_of_heaps_over_their_limit(pod);
}

fn warn_of_heaps_over_their_limit(pod: &mut Pod) {
    for container in &pod.containers.all {
        let heap = pod.max_heaps.get(&container.name);
        if let Some((&MaxHeap::Mib(heap), limit)) = heap.zip(memory_limit_mib(container, pod))
            && heap > limit
        {
            let (name, [heap, limit]) = (&container.name, [heap, limit].map(show_memory));
            let text = format!("the heap of {name} may grow to {heap}, but the container is OOM-killed at {limit}");
            pod.diagnostics.warn(DiagnosticKind::KilledContainer, container.source_line.0, text);
        }
    }
}

/// Writes `add_on_history` for the DaemonSets that every simulated cluster has, and that the scenario does not list.
pub(super) fn write_add_ons(add_ons: &SortedMap<String, Pod>, now: Option<i64>, scenario: &mut Table) {
    let mut tables = Vec::new();
    for (name, pod) in add_ons.iter() {
        for container in &pod.containers.all {
            let mut table = container_table(container, pod, now);
            table.set_text("name", table.line(), format!("{name}/{}", container.name));
            tables.extend((table.has("oom_killed") || table.has("crash_looping")).then_some(table));
        }
    }
    scenario.set_table_list("add_on_history", tables.first().map(Table::line).unwrap_or_default(), tables);
}

fn container_table(container: &Container, pod: &Pod, now: Option<i64>) -> Table {
    let (line, is_main) = (container.source_line.0, container.name == pod.containers.main_name());
    let statuses = pod.observed_pods.iter().flat_map(|observed| &observed.containers);
    let statuses: Vec<&ContainerStatus> = statuses.filter(|status| status.name == container.name).collect();
    let select = |has: &dyn Fn(&ContainerStatus) -> bool| Vec::from_iter(statuses.iter().filter(|it| has(it)));
    let oom_killed = select(&|it| it.is_oom_killed(now));
    let probe_killed = select(&|it| it.is_killed_by_probe && is_main);
    let limit_mib = memory_limit_mib(container, pod);
    // The template has a higher limit, but its rollout has stalled.
    let is_stuck = |status: &ContainerStatus| {
        status.is_failing()
            && status.is_oom_killed(now)
            && status.memory_limit_mib.is_some_and(|old| Some(old) != limit_mib)
            && !pod.is_changed_by_later_manifest
    };
    let crashing = select(&|it| {
        // Only a new image may have repaired a crash. Memory and startup time are compared with the new settings.
        let may_be_repaired = pod.is_changed_by_later_manifest && it.image != container.image;
        (it.is_crash_looping(now) || it.is_killed_by_probe && !is_main) && !may_be_repaired || is_stuck(it)
    });
    let mut table = Table::new(line);
    let restarts = oom_killed.iter().chain(&probe_killed).chain(&crashing).map(|it| it.restarts).max();
    let counts = [
        ("oom_killed", oom_killed.len() as u64),
        ("probe_killed", probe_killed.len() as u64),
        ("crash_looping", crashing.len() as u64),
        ("restarts", restarts.unwrap_or(0)),
    ];
    for (key, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
        table.set_integer(key, line, count.min(COUNT_MAX));
    }
    if let Some(limit) = oom_killed.iter().filter_map(|it| it.memory_limit_mib).max() {
        table.set_text("oom_limit", line, show_memory(limit));
    }
    if let Some(code) = crashing.iter().find_map(|it| it.last_run?.exit_code) {
        table.set_integer("exit_code", line, code);
    }
    let mut startups_s: Vec<u64> = statuses.iter().filter_map(|it| it.startup_s.filter(|_| is_main)).collect();
    startups_s.compact_sort();
    if let Some(slowest) = startups_s.last() {
        table.set_text("startup", line, format_seconds(startups_s[(startups_s.len() - 1) / 2]));
        table.set_text("slowest_startup", line, format_seconds(*slowest));
    }
    if pod.max_heaps.get(&container.name).zip(limit_mib).is_some_and(|(heap, limit)| heap.fills(limit)) {
        table.set_flag("fixed_heap", line, true);
    }
    table
}
