//! Imports Jobs and CronJobs.

use super::buffered_diagnostics::BufferedDiagnostics;
use super::field_cursor::FieldCursor;
use super::lifecycle::format_seconds;
use super::pod::Pod;
use super::registry::{Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, WorkloadSource, controller_reference};
use super::timestamps::seconds_between;
use sim_kernel::SortedMap;

/// The highest `backoff_limit` that a scenario accepts.
const BACKOFF_LIMIT_MAX: u64 = 100_000;

/// Imports Jobs, and records the run time of each CronJob in seconds, by the CronJob's namespace and name. The run time
/// of a CronJob is that of its longest finished Job.
#[derive(Debug, Default)]
pub(super) struct JobImporter(SortedMap<(String, String), u64>);

impl JobImporter {
    /// Imports a Job. A finished Job is not simulated. If a finished Job belongs to a CronJob, its run time is recorded
    /// for that CronJob.
    pub fn import_job(
        &mut self,
        registry: &mut WorkloadRegistry,
        object: FieldCursor<'_>,
        namespace: String,
        name: String,
    ) {
        let mut conditions =
            object.items("status.conditions").filter(|condition| condition.text("status") == Some("True"));
        let is_finished = conditions.any(|condition| matches!(condition.text("type"), Some("Complete" | "Failed")));
        if is_finished || object.text("status.completionTime").is_some() {
            let times = object.text("status.startTime").zip(object.text("status.completionTime"));
            let duration = times.and_then(|(start, end)| seconds_between(start, end));
            if let (Some(duration), Some(("CronJob", owner))) = (duration, controller_reference(object)) {
                // Keep the longest run, so that the order of the Jobs does not matter.
                let longest = self.0.entry((namespace, owner.to_owned())).or_default();
                *longest = duration.max(*longest);
            }
            return object.mark_all_read();
        }
        if object.is_true("spec.suspend") {
            return object.mark_all_read();
        }
        add_job_workload(registry, WorkloadKey { namespace, kind: WorkloadKind::Job, name }, object, object);
    }

    /// Sets the `run_time` of each CronJob that has finished Jobs in the input. For all other Jobs and CronJobs,
    /// reports in a single message that a default run time is assumed.
    pub fn finish(self, registry: &mut WorkloadRegistry) {
        let mut unknown = Vec::new();
        for (key, workload) in registry.workloads.iter_mut().filter(|(key, _)| key.kind == WorkloadKind::Job) {
            let line = workload.pod.scenario_table.line();
            match self.0.get(&(key.namespace.clone(), key.name.clone())) {
                Some(duration) => {
                    _ = workload.pod.scenario_table.set_text("run_time", line, format_run_time(*duration))
                }
                None => unknown.push(&mut workload.pod),
            }
        }
        let text = match unknown.len().saturating_sub(1) {
            0 => "the run time of its pods is unknown, so 1m is assumed".to_owned(),
            1 => "the run time of its pods, and of 1 more Job or CronJob, is unknown, so 1m is assumed".to_owned(),
            others => {
                format!(
                    "the run time of its pods, and of {others} more Jobs and CronJobs, is unknown, so 1m is assumed"
                )
            }
        };
        if let Some(first) = unknown.first_mut() {
            first.diagnostics.note_assumption(first.scenario_table.line(), text);
        }
    }
}

/// Formats a run time in a single unit: `90s`, not `1m30s`. The scenario key `run_time` is parsed as a probability
/// distribution, and that syntax allows only one unit.
fn format_run_time(seconds: u64) -> String {
    if seconds.is_multiple_of(60) { format!("{}m", seconds / 60) } else { format!("{seconds}s") }
}

/// Imports a CronJob.
pub(super) fn import_cron_job(
    registry: &mut WorkloadRegistry,
    object: FieldCursor<'_>,
    namespace: String,
    name: String,
) {
    let (Some(template), Some(schedule)) = (object.at("spec.jobTemplate"), object.at("spec.schedule")) else {
        return object.node.reject_with_message("a CronJob needs spec.schedule and spec.jobTemplate".to_owned());
    };
    let key = WorkloadKey { namespace, kind: WorkloadKind::Job, name };
    add_job_workload(registry, key.clone(), object, template);
    let Some(table) = registry.workloads.get_mut(&key).map(|workload| &mut workload.pod.scenario_table) else { return };
    let line_of = |path: &str| object.at(path).unwrap_or(schedule).line();
    table.set_text("schedule", schedule.line(), schedule.text("").unwrap_or_default());
    if let Some(policy) = object.one_of("spec.concurrencyPolicy", &["Allow", "Forbid", "Replace"]) {
        table.set_text("concurrency_policy", line_of("spec.concurrencyPolicy"), policy);
    }
    if let Some(deadline) = object.count("spec.startingDeadlineSeconds") {
        table.set_text("starting_deadline", line_of("spec.startingDeadlineSeconds"), format_seconds(deadline));
    }
    if object.is_true("spec.suspend") || template.is_true("spec.suspend") {
        table.set_flag("suspend", line_of("spec.suspend"), true);
    }
}

/// Adds a Job or CronJob to the registry. For a Job, `job` is the same as `object`. For a CronJob, `job` is its
/// `jobTemplate`.
fn add_job_workload(registry: &mut WorkloadRegistry, key: WorkloadKey, object: FieldCursor<'_>, job: FieldCursor<'_>) {
    let Some(template) = job.at("spec.template") else { return };
    let kind = object.text("kind").unwrap_or("Job");
    let remarks = BufferedDiagnostics::new(super::display_name(kind, &key.namespace, &key.name));
    let mut pod = Pod::read(template, &key.namespace, remarks);
    pod.scenario_table = pod.scenario_table.with_line(object.line());
    let line = job.at("spec").unwrap_or(job).line();
    let parallelism = job.count("spec.parallelism").unwrap_or(1);
    // A Job without `completions` uses a work queue. It runs `parallelism` pods, which all finish when the queue is
    // empty.
    let completions = job.count("spec.completions").unwrap_or(parallelism);
    let remaining = completions.saturating_sub(job.count("status.succeeded").unwrap_or(0));
    if remaining == 0 || parallelism == 0 {
        return object.mark_all_read();
    }
    pod.scenario_table.set_integer("completions", line, remaining).set_integer(
        "parallelism",
        line,
        parallelism.min(remaining),
    );
    // With a limit for each index, that of the whole Job defaults to the largest integer.
    let of_all_indexes = job.count("spec.backoffLimitPerIndex").map(|limit| limit.saturating_mul(completions));
    let actions = EVICTION_EXIT_CODES.map(|code| action_on_eviction(job, code));
    let of_policy = actions.iter().any(|action| matches!(action, Some("FailJob" | "FailIndex"))).then_some(0);
    if let Some(limit) = [job.count("spec.backoffLimit"), of_all_indexes, of_policy].into_iter().flatten().min() {
        pod.scenario_table.set_integer("backoff_limit", line, limit.min(BACKOFF_LIMIT_MAX));
    }
    if actions == [Some("Ignore"); 2] {
        pod.scenario_table.set_flag("ignores_disruptions", line, true);
    }
    if let Some(ttl) = job.count("spec.ttlSecondsAfterFinished") {
        pod.scenario_table.set_text("ttl", line, format_seconds(ttl));
    }
    registry.add(key, Workload { source: WorkloadSource::Manifest, replicas: None, pod });
}

/// The exit codes after SIGKILL and SIGTERM. Either may end an evicted pod, so the worse outcome counts.
const EVICTION_EXIT_CODES: [i64; 2] = [137, 143];

/// Returns the action of the first rule of a `podFailurePolicy` that matches an evicted pod (`matchPodFailurePolicy`
/// upstream).
fn action_on_eviction(job: FieldCursor<'_>, exit_code: i64) -> Option<&str> {
    let matches = |rule: &FieldCursor<'_>| {
        let is_listed = rule.items("onExitCodes.values").any(|it| it.integer("") == Some(exit_code));
        rule.items("onPodConditions").any(|it| it.text("type") == Some("DisruptionTarget"))
            || rule.text("onExitCodes.operator").is_some_and(|operator| is_listed == (operator == "In"))
    };
    job.items("spec.podFailurePolicy.rules").find(matches)?.text("action")
}
