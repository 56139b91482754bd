//! Reads Jobs and CronJobs.

use super::cluster::string_map_of;
use super::cron::CronSchedule;
use super::pod_lifecycle::read_workload_image;
use super::run_end::RunEnd;
use super::scheduling::read_constraints;
use super::wall_clock::WallClock;
use super::workload::{read_priority, read_resource_requests, read_tolerations};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::typed_quantity::parse_percent;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::parameters::Value;
use sim_eks::plan::{Job, PlannedWorkload, PodStart, WorkloadSettings};
use sim_kernel::{Distribution, SimDuration, SimTime, SortedSet};

/// The upper limit for the mean run time of a Job's pod, in seconds: one year. A longer run time is probably a typo.
const MEAN_RUN_TIME_MAX_S: f64 = 31_536_000.0;

/// Reads the Jobs and CronJobs, and appends each Job to `deployments` as a workload with zero replicas.
pub(crate) fn read_jobs(
    file: &Fields,
    deployments: &mut Vec<PlannedWorkload>,
    end: RunEnd,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let (clock, mut not_due) = (WallClock::read(file, errors), Vec::new());
    let full_name = |workload: &PlannedWorkload| (workload.namespace.clone(), workload.name.clone());
    let mut used_names: SortedSet<(String, String)> = deployments.iter().map(full_name).collect();
    for fields in file.tables("jobs").into_iter().flatten() {
        notes.extend(end.check_creation(fields, "the Job is not simulated", errors));
        let Some(job) = read_job(fields, errors) else { continue };
        if !used_names.insert(full_name(&job)) {
            let problem = format!("duplicate workload {} in the namespace {}", quoted(&job.name), job.namespace);
            errors.add(fields.line_of("name"), fields.key_path("name"), problem);
        }
        match read_schedule(fields, errors) {
            _ if fields.flag("suspend") == Some(&true) => {}
            Some(schedule) => {
                let created = expand_cron_job(&job, &schedule, &clock, end.duration);
                not_due.extend(created.is_empty().then_some((fields, job.name)));
                used_names.extend(created.iter().map(full_name));
                deployments.extend(created);
            }
            None => deployments.push(job),
        }
    }
    notes.extend(note_for_cron_jobs_not_due(&not_due, &clock));
}

/// Stores the names of the active CronJobs.
pub(super) fn list_cron_jobs(file: &Fields, objects: &mut sim_eks::objects::Objects) {
    for job in
        file.tables("jobs").into_iter().flatten().filter(|it| it.has("schedule") && it.flag("suspend") != Some(&true))
    {
        let (Some(namespace), Some(name)) = (job.text("namespace"), job.text("name")) else { continue };
        objects.cron_jobs.push(format!("{namespace}/{name}"));
        if job.count("backoff_limit") == Some(&0) {
            objects.cron_jobs_without_retries.push(format!("{namespace}/{name}"));
        }
    }
}

/// Reads a CronJob's schedule.
fn read_schedule(fields: &Fields, errors: &mut Errors) -> Option<CronSchedule> {
    let text = fields.text("schedule")?;
    let mut reject = |key: &str, problem: String| errors.add(fields.line_of(key), fields.key_path(key), problem);
    if fields.has("created") {
        reject("created", "cannot be set together with schedule".to_owned());
    }
    let schedule = CronSchedule::parse(text);
    if schedule.is_none() {
        reject("schedule", format!("expected a cron schedule such as \"*/15 * * * *\", found {}", quoted(text)));
    }
    schedule
}

/// Returns a single note for all CronJobs that are not due during the run.
fn note_for_cron_jobs_not_due(not_due: &[(&Fields, String)], clock: &WallClock) -> Option<Diagnostic> {
    let (field, subject) = match not_due {
        [] => return None,
        [(fields, name)] => (fields.key_path("schedule"), format!("CronJob {name} is")),
        [(_, first), ..] => ("jobs".to_owned(), format!("{} CronJobs, such as {first}, are", not_due.len())),
    };
    let text = format!("{subject} not due during the run, which starts at {}", clock.format_start_time());
    Some(Diagnostic::new(DiagnosticKind::NotModeled, "", field, text))
}

/// Returns one Job for each time that the CronJob's schedule fires during the run. The Jobs are named `NAME-1`,
/// `NAME-2` and so on. During the simulation, the CronJob's concurrency policy may still delay or skip a Job.
fn expand_cron_job(
    cron_job: &PlannedWorkload,
    schedule: &CronSchedule,
    clock: &WallClock,
    duration: SimDuration,
) -> Vec<PlannedWorkload> {
    let minute = SimDuration::from_mins(1);
    let minutes = duration.as_nanos().div_ceil(minute.as_nanos());
    let times = schedule.firing_minutes(clock, u32::try_from(minutes).unwrap_or(u32::MAX));
    let created = |(number, time): (u32, u32)| {
        let mut created = cron_job.clone();
        created.name = format!("{}-{number}", cron_job.name);
        if let Some(job) = &mut created.control.job {
            job.created = SimTime::ZERO + minute * u64::from(time);
        }
        created
    };
    (1..).zip(times).map(created).collect()
}

fn read_job(fields: &Fields, errors: &mut Errors) -> Option<PlannedWorkload> {
    let created = *fields.duration("created")?;
    let (run_time, failures) = (read_run_time(fields, errors), read_failure_rate(fields, errors));
    let job = Job {
        completions: *fields.count("completions")? as u32,
        parallelism: *fields.count("parallelism")? as u32,
        backoff_limit: *fields.count("backoff_limit")? as u32,
        run_time: run_time?,
        failures: failures?,
        ttl: fields.duration("ttl").copied(),
        created: SimTime::ZERO + created,
    };
    Some(PlannedWorkload {
        namespace: fields.text("namespace")?.clone(),
        name: fields.text("name")?.clone(),
        replicas: 0,
        requests: read_resource_requests(fields)?,
        node_selector: string_map_of(fields, "node_selector"),
        tolerations: read_tolerations(fields, errors),
        spread_zones: false,
        control: WorkloadSettings {
            priority: read_priority(fields, errors).unwrap_or(0),
            placing: read_constraints(fields, errors),
            start: PodStart { image: read_workload_image(fields, errors), ..PodStart::default() },
            job: Some(job),
            ..WorkloadSettings::default()
        },
    })
}

fn read_run_time(fields: &Fields, errors: &mut Errors) -> Option<Distribution> {
    let text = fields.text("run_time")?;
    let problem = match Distribution::parse(text.trim()) {
        Ok(distribution) if (0.0..=MEAN_RUN_TIME_MAX_S).contains(&distribution.mean()) => return Some(distribution),
        Ok(_) => format!("expected a mean of 0s to one year, found {}", quoted(text)),
        Err(error) => error.to_string(),
    };
    errors.add(fields.line_of("run_time"), fields.key_path("run_time"), problem);
    None
}

fn read_failure_rate(fields: &Fields, errors: &mut Errors) -> Option<f64> {
    let text = fields.text("failures")?;
    let fraction = parse_percent(text).map(|percent| percent / 100.0).filter(|fraction| (0.0..=1.0).contains(fraction));
    if fraction.is_none() {
        let problem = format!("expected a percentage from 0% to 100%, found {}", quoted(text));
        errors.add(fields.line_of("failures"), fields.key_path("failures"), problem);
    }
    fraction
}
