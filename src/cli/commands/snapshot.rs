//! `ekssim snapshot -o DIR`: saves a cluster's objects and AWS resources, using read-only calls to the user's `kubectl`
//! and `aws`. With `--prometheus`, the [`prometheus`] module saves the cluster's measured load instead.
//!
//! ```text
//!   kubernetes, aws --calls--> cli_call --objects--> scenarios::redact::Redactor --> directory
//! ```

mod api_metrics;
mod aws;
mod cli_call;
mod directory;
mod kubernetes;
mod optional;
mod pod_metrics;
mod prometheus;
mod regional;
mod target_cluster;

use crate::cli::arguments::Snapshot;
use crate::cli::exit::{Completion, Failure};
use crate::cli::{shell, terminal};
use cli_call::{CallError, CliCall};
use directory::SnapshotDirectory;
use std::time::Duration;
use target_cluster::TargetCluster;

/// Writes a snapshot. With `--dry-run` or without `-o`, prints the commands that it would run instead.
///
/// # Errors
/// If the folder cannot be written, a login has expired, or nothing at all could be collected.
pub fn snapshot(arguments: &Snapshot) -> Result<Completion, Failure> {
    if let Some(url) = &arguments.prometheus.url {
        return prometheus::snapshot(url, arguments);
    }
    let Some(out) = arguments.out.as_ref().filter(|_| !arguments.dry_run) else {
        terminal::print(&terminal::strip_control_characters(&dry_run_commands(arguments)))?;
        return Ok(Completion::Success);
    };
    let names = kubernetes::file_names().chain(aws::file_names()).collect();
    let mut collector = Collector {
        folder: SnapshotDirectory::open(out, names)?,
        timeout: Duration::from_secs(arguments.timeout),
        resource_counts: Vec::new(),
        missing: Vec::new(),
        missing_crds: Vec::new(),
        not_measured: Vec::new(),
    };
    let target = TargetCluster::find(arguments, collector.timeout);
    kubernetes::collect(arguments, &mut collector)?;
    aws::collect(&target, &mut collector)?;
    let Collector { folder, resource_counts: collected, missing, missing_crds: not_installed, not_measured, .. } =
        collector;
    if !not_installed.is_empty() {
        print_note(&format!("not installed in the cluster: {}", not_installed.join(", ")));
    }
    if collected.is_empty() {
        return Err(Failure::System(format!("nothing could be collected, so {} was not changed", out.display())));
    }
    folder.commit(&missing, &not_installed, &not_measured)?;
    let out = out.to_string_lossy();
    let mut text = format!("Wrote {out}: {}.\n", collected.join(", "));
    if !missing.is_empty() {
        let what: Vec<&str> = missing.iter().map(|missing| missing.what.as_str()).collect();
        text += &format!("Missing: {}. Runs that use this snapshot will show a warning.\n", what.join(", "));
    }
    text += &format!("Next: {}\n", shell::join_quoted(["ekssim", "run", "zone-outage", "-f", &out]));
    terminal::print(&terminal::strip_control_characters(&text))?;
    Ok(Completion::Success)
}

/// Returns the commands that a snapshot would run, one per line. A value that comes from the output of an earlier
/// command is shown as a placeholder, such as `VPC_ID`.
fn dry_run_commands(arguments: &Snapshot) -> String {
    let calls = [target_cluster::config_view_call(arguments)].into_iter().chain(kubernetes::dry_run_calls(arguments));
    calls.chain(aws::dry_run_calls(&TargetCluster::from_options(arguments))).map(|call| format!("{call}\n")).collect()
}

/// A snapshot in progress.
struct Collector {
    folder: SnapshotDirectory,
    timeout: Duration,
    /// The name and count of each collected resource type, such as `pods (12)`, for the final summary.
    resource_counts: Vec<String>,
    missing: Vec<MissingResource>,
    /// Custom resource types that the cluster does not have.
    missing_crds: Vec<&'static str>,
    /// What is optional and could not be collected.
    not_measured: Vec<String>,
}

/// A resource that could not be collected.
#[derive(Debug, serde::Serialize)]
struct MissingResource {
    what: String,
    reason: String,
}

impl Collector {
    /// Records a call that failed. The error message of `kubectl` or `aws` is never shown or stored, because it can
    /// contain credentials.
    ///
    /// # Errors
    /// If the login has expired. The snapshot then stops, so that it does not replace a complete one.
    fn record_failure(&mut self, what: &str, call: &CliCall, problem: CallError) -> Result<(), Failure> {
        if problem == CallError::LoginExpired {
            return Err(Failure::System(format!(
                "{}, so no snapshot was written. Log in again, for example with aws sso login. For details, run: {call}",
                problem.reason(call.program)
            )));
        }
        let reason = problem.reason(call.program);
        let hint = match problem {
            CallError::ProgramNotFound => String::new(),
            CallError::TimedOut => ". Raise --timeout".to_owned(),
            _ => format!(". For details, run: {call}"),
        };
        print_note(&format!("skipped {what}: {reason}{hint}"));
        self.missing.push(MissingResource { what: what.to_owned(), reason });
        Ok(())
    }

    /// Records an optional call that failed.
    fn record_not_measured(&mut self, what: String, reason: &str, call: &CliCall) {
        print_note(&format!("skipped {what}: {reason}. For details, run: {call}"));
        self.not_measured.push(what);
    }

    /// Records a resource that was skipped without making a call.
    fn record_skipped(&mut self, what: &str, reason: &str) {
        print_note(&format!("skipped {what}: {reason}"));
        self.missing.push(MissingResource { what: what.to_owned(), reason: reason.to_owned() });
    }
}

fn print_note(text: &str) {
    terminal::print_stderr(&terminal::strip_control_characters(&format!("note: {text}")));
}
