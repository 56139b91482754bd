//! `ekssim audit`: finds what can take each service down.

mod environment;
mod stored;

use super::execution::{Execution, observed};
use super::next_step::Request;
use super::patch::{Change, Contents, PatchWriter};
use crate::cli::arguments::{self, CommonArgs, Inputs, env_lookup};
use crate::cli::exit::{Completion, Failure};
use crate::cli::signals::Signals;
use crate::cli::{output, terminal};
use crate::runs::PlannedRuns;
use crate::studies::{Audit, AuditReport, Observer, StudyDefinition, StudyResult, WeaknessPatch};
use environment::Environment;
use reports::results::audit::AuditData;
use scenarios::scenario::accepted_file::with_accepted_weaknesses;
use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;
use stored::{InputDigest, StoredPatch};

/// Audits the user's cluster, and prints its weaknesses.
///
/// # Errors
/// If the input is invalid or missing, the command is interrupted, or I/O fails.
pub fn audit(arguments: &arguments::Audit) -> Result<Completion, Failure> {
    let common = &arguments.common;
    common.reject_verdict_options("audit")?;
    if common.inputs.input_files.filenames.is_empty() {
        return Err(Failure::Usage(
            "audit needs your cluster and workloads; pass their directory, as in `ekssim audit .`, or add them with -f"
                .to_owned(),
        ));
    }
    if !common.inputs.additions.to_overrides().is_empty() {
        return Err(Failure::Usage(
            "audit derives its own incidents; to add a fault or change, use `ekssim run`".to_owned(),
        ));
    }
    let shared_args = common.with_scenario(Audit::SCENARIO);
    if let Some(folder) = &arguments.patch {
        PatchWriter::check_folder(folder, &shared_args, common)?;
    }
    let files = common.inputs.input_files.with_variables(env_lookup(common.inputs.env));
    let imports = files.import_candidates(arguments.patch.is_some())?;
    let mut all_args = vec![shared_args; imports.len()];
    let mut environments = Vec::new();
    for (import, args) in imports.into_iter().zip(&mut all_args) {
        environments.push(Environment::new(import, args, arguments)?);
    }
    audit_environments(arguments, &environments)
}

/// Audits each environment. The result and the patch are those of the worst.
fn audit_environments(arguments: &arguments::Audit, environments: &[Environment<'_>]) -> Result<Completion, Failure> {
    let (common, mut worst) = (&arguments.common, &environments[0]);
    // `--accept-all` changes its own input, so its result is never used again.
    let is_reusable = !arguments.no_fixes && arguments.accept_all.is_none() && environments.len() == 1;
    let digest =
        is_reusable.then(|| InputDigest::new(&common.inputs, worst.loader.source().extras.imported).ok()).flatten();
    let audits = environments.iter().map(|it| it.audit(arguments)).collect::<Result<Vec<_>, _>>()?;
    let is_sharded = common.shard.is_some() || common.merged_shards.is_some();
    let signals = Signals::install_handlers()?;
    let execution = Execution::new(common, &signals, |options| {
        PlannedRuns::concat(audits.iter().map(|it| if is_sharded { it.work(options) } else { it.identity(options) }))
    })?;
    if let Some(shard) = common.shard {
        return execution.run_shard(shard);
    }
    common.out.as_deref().map(output::check_out_dir).transpose()?;
    let key = digest
        .map(|it| it.finish(&audits[0].identity(&execution.run_options).hash(), &execution.command_without_patch()));
    let stored = key
        .as_ref()
        .filter(|_| arguments.patch.is_some())
        .and_then(|key| StoredPatch::find(&execution.out_dir("audit"), key));
    let (result, patch, newly_accepted) = match stored {
        Some((result, patch)) => (result, patch, Vec::new()),
        None => {
            let (name, AuditReport { mut result, changes, questions, newly_accepted, .. }) =
                simulate(environments, &audits, &execution, common)?;
            worst = environments.iter().find(|it| it.name == name).expect("each audit is of an environment");
            let mut patch = StoredPatch {
                key,
                changes: changes.iter().map(Change::from).collect(),
                questions,
                next_steps: Vec::new(),
            };
            if patch.key.is_some() {
                patch.add_to(&mut result);
            }
            (result, patch, newly_accepted)
        }
    };
    let mut files = None;
    if let Some(patcher) = &worst.patcher {
        let pairs = if arguments.fail_on_pairs { " --fail-on-pairs" } else { "" };
        let verify = |inputs: &Inputs| format!("{}{pairs}", super::run::format_command(&["audit"], inputs));
        let patches = WeaknessPatch::all_in(&result);
        let remaining = &weaknesses_without_patch(&result, &patches);
        let contents = Contents { changes: &patch.changes, patches, only: &arguments.only, remaining };
        files = Some(patcher.prepare(&worst.loader, contents, &verify));
    }
    let accept = || arguments.accept_all.iter().try_for_each(|file| accept_all(file, &newly_accepted));
    // The result is kept even if `--only` is wrong, so that the corrected command needs no runs.
    let completion = execution.publish_with(
        result,
        Request { patch: files.iter().flatten().next(), ..Request::default() },
        accept,
    )?;
    files.transpose().map(|_| completion)
}

/// Returns the worst environment with its report.
fn simulate<'e>(
    environments: &'e [Environment<'_>],
    audits: &[Audit<'_>],
    execution: &Execution<'_>,
    common: &CommonArgs,
) -> Result<(&'e str, AuditReport), Failure> {
    execution.run_all(Duration::ZERO, |options| {
        let names = Vec::from_iter(environments.iter().map(|it| it.name.as_str()));
        AuditReport::of_environments(&names, &|index, trusts_pairing| {
            let audit = audits[index].trusting_pairing(trusts_pairing);
            let mut report = observed(common, &execution.progress, |observer| {
                let on_findings = observer.on_findings.filter(|_| audits.len() == 1);
                audit.run_observed(options, Observer { on_findings, ..observer })
            })?;
            report.result = environments[index].loader.load_fit_check().add_to(report.result, options)?;
            Ok(report)
        })
    })
}

fn weaknesses_without_patch(result: &StudyResult, patches: &[WeaknessPatch]) -> Vec<String> {
    let all = AuditData::of(result).into_iter().flat_map(|audit| audit.weaknesses);
    let left =
        all.filter(|it| it.decides && !it.is_fixed && patches.iter().all(|patch| !patch.weaknesses.contains(&it.name)));
    left.map(|it| format!("{}: {}.", it.name, it.fix.trim_start_matches("none: "))).collect()
}

/// Returns the text of the limits file with `names` accepted, and the number of new entries. The file need not exist.
fn limits_file_with(file: &Path, names: &[String]) -> Result<(String, usize), Failure> {
    let refuse = |problem: String| Failure::Usage(format!("--accept-all {}: {problem}", file.display()));
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if file.extension().is_none_or(|extension| extension != "toml") || !folder.is_dir() {
        return Err(refuse("expected a .toml file in an existing directory, such as limits.toml".to_owned()));
    }
    let text = match std::fs::read_to_string(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        read => read.map_err(|error| refuse(error.to_string()))?,
    };
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    with_accepted_weaknesses(&text, &names, Audit::REASON_OF_ACCEPT_ALL).map_err(refuse)
}

fn accept_all(file: &Path, names: &[String]) -> Result<(), Failure> {
    let ((text, added), path) = (limits_file_with(file, names)?, file.display());
    // A rename alone would replace a read-only file, and a link instead of the file that it points to.
    let target = std::fs::File::options().append(true).create(true).open(file).and_then(|_| file.canonicalize());
    target
        .and_then(|target| reports::formats::write::replace_file(&target, |new| new.write_all(text.as_bytes())))
        .map_err(|error| Failure::System(format!("cannot write {path}: {error}")))?;
    let noun = if added == 1 { "weakness" } else { "weaknesses" };
    terminal::print_stderr(&reports::harmless(&format!(
        "Accepted {added} {noun} in {path}. Audit with -f {path} from now on."
    )));
    Ok(())
}
