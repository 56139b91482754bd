//! `ekssim check`: validates the input, and prints the warnings, the applied defaults and the fields that are not
//! modeled.

use super::execution::failure_from_study_error;
use super::model_loader::ModelLoader;
use crate::RunOptions;
use crate::cli::arguments::{Check, CheckFormat, InputFiles, Inputs, ScenarioArgs, env_lookup, is_input_path};
use crate::cli::exit::{Completion, Failure};
use crate::cli::signals::Signals;
use crate::cli::terminal;
use crate::studies::{FitCheck, Source};
use reports::diagnosis::fit::Fit;
use reports::{RunWarning, Style, harmless, network_line};
use scenarios::account::{AccountEntry, Fate};
use scenarios::replica_safety::ReplicaSafety;
use scenarios::{
    Filenames, Finding, Imported, InputError, InputErrors, Request, SKIPPED_FILE_PLACE, TERRAFORM_SOURCE_FIELD,
    findings,
};
use serde_json::json;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Availability, Defect, Diagnostic, DiagnosticKind, Severity};
use sim_eks::plan::{Cluster, Note, NoteKind};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The sections of the output, each as `(kind of note, heading, limit)`. Without `--verbose`, a section shows at most
/// `limit` entries.
const SECTIONS: [(NoteKind, &str, usize); 3] = [
    (NoteKind::Warning, "Warnings that can change the result", usize::MAX),
    (NoteKind::Filled, "Defaults applied", 10),
    (NoteKind::NotModelled, "Not modeled, and unlikely to change the result", 6),
];

/// The maximum number of field names that the "Not modeled" section lists without `--verbose`.
const LISTED_FIELDS_MAX: usize = 20;

/// The number of unresolved entries that the account lists without `--verbose`.
const LISTED_UNRESOLVED_MAX: usize = 10;

/// The number of workloads that `--fit` lists without `--verbose`.
const FIT_ROWS_MAX: usize = 20;

/// The error message for `--fit` when the input has no measurements.
const NO_MEASUREMENTS_ERROR: &str = "--fit needs measurements, but the input has none for its workloads. Save them with \
    `ekssim snapshot --prometheus URL -o prod/`, or add traces (OTLP or Jaeger JSON) or the output of \
    `kubectl top pods -A` with -f, or write [[measured]] tables in the scenario";

/// The result of checking the input.
struct CheckResult {
    input_name: String,
    /// The lines that summarize the input.
    summary: Vec<String>,
    notes: Vec<Note>,
    diagnostics: Vec<Diagnostic>,
    /// What is wrong before any incident, and is not accepted.
    defects: Vec<Defect>,
    /// The comparison of the model with the user's measurements, if `--fit` is given.
    fit: Option<Fit>,
    account: Vec<AccountEntry>,
    /// The commands that fetch missing input.
    commands: Vec<String>,
    /// The errors of the objects that the studies leave out.
    errors: Vec<InputError>,
}

/// Checks a scenario, an eksctl file or the files of `-f`.
///
/// # Errors
/// If the input is invalid, or stdout cannot be written.
pub fn check(arguments: &Check) -> Result<Completion, Failure> {
    let inputs = &arguments.inputs;
    let checked = match &arguments.subject.scenario {
        Some(input) if is_eksctl_file(Path::new(input)) => {
            check_other_file(input, arguments).unwrap_or_else(|| check_eksctl_file(input, inputs))?
        }
        Some(input) if is_input_path(input) => {
            let files = InputFiles { filenames: vec![input.into()], ..inputs.input_files.clone() };
            check_scenario_or_files(None, files.import(env_lookup(inputs.env))?, inputs, arguments.fit)?
        }
        input => check_scenario_or_files(
            input.as_deref(),
            inputs.input_files.import(env_lookup(inputs.env))?,
            inputs,
            arguments.fit,
        )?,
    };
    if arguments.fit && checked.fit.is_none() {
        return Err(Failure::Usage(NO_MEASUREMENTS_ERROR.to_owned()));
    }
    terminal::print(&match arguments.format {
        // In a pipe, each note stays on one line, so that it can be searched for.
        CheckFormat::Text if terminal::stdout_is_terminal() => {
            terminal::wrap_lines(&format_text(&checked, arguments.verbose), terminal::width_capped_at(140))
        }
        CheckFormat::Text => format_text(&checked, arguments.verbose),
        CheckFormat::Json => to_json(&checked),
        CheckFormat::Commands => checked.commands.iter().map(|command| format!("{command}\n")).collect(),
    })?;
    if !checked.errors.is_empty() && arguments.format != CheckFormat::Commands {
        return Err(InputErrors::new(checked.errors).into());
    }
    // A skipped file, such as a scenario, does not fail the check, unless it has input. Nor does Terraform source
    // that cannot be evaluated.
    let is_strict = |note: &Note| {
        note.kind == NoteKind::Warning && note.place != SKIPPED_FILE_PLACE && note.field != TERRAFORM_SOURCE_FIELD
    };
    let has_warnings = checked.notes.iter().any(is_strict);
    // With `--strict`, a warning gives the same exit code as a missed objective, so a CI pipeline needs only one check.
    Ok(if arguments.strict && has_warnings { Completion::ObjectiveMissed } else { Completion::Success })
}

fn is_eksctl_file(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| ["yaml", "yml", "json"].iter().any(|it| extension.eq_ignore_ascii_case(it)))
        && !scenarios::fis::is_experiment_file(path)
}

fn check_eksctl_file(input: &str, inputs: &Inputs) -> Result<CheckResult, Failure> {
    if inputs.cluster.is_some() || !inputs.input_files.filenames.is_empty() {
        return Err(Failure::Usage(format!("{input}: an eksctl file cannot be combined with --cluster or -f")));
    }
    let variables = env_lookup(inputs.env);
    if !inputs.all_overrides().is_empty() || inputs.pods.is_some() || inputs.prices.is_some() {
        let imported = scenarios::import(&Filenames { paths: &[PathBuf::from(input)], recursive: false, variables })?;
        return check_scenario_or_files(None, Some(imported), inputs, false);
    }
    let (eksctl, diagnostics) = scenarios::eksctl::check_file(Path::new(input), variables)?;
    let support = scenarios::support_warning(&eksctl);
    let summary = cluster_summary(&eksctl.cluster, 0);
    Ok(CheckResult {
        input_name: input.to_owned(),
        summary,
        notes: eksctl.notes.into_iter().chain(support).collect(),
        defects: diagnostics.iter().filter_map(Diagnostic::to_defect).collect(),
        diagnostics,
        fit: None,
        account: Vec::new(),
        commands: Vec::new(),
        errors: Vec::new(),
    })
}

/// Checks a file as `-f` does, unless it has nothing but an eksctl ClusterConfig.
fn check_other_file(input: &str, Check { inputs, fit, .. }: &Check) -> Option<Result<CheckResult, Failure>> {
    // Opening a pipe would wait for a writer.
    Path::new(input).is_file().then_some(())?;
    let files = InputFiles { filenames: vec![input.into()], ..inputs.input_files.clone() };
    let imported = match files.import(env_lookup(inputs.env)) {
        Ok(imported) => imported?,
        Err(errors) => return Some(Err(errors.into())),
    };
    let is_input = imported.eksctl_path().is_none() || !imported.objects().is_empty();
    is_input.then(|| check_scenario_or_files(None, Some(imported), inputs, *fit))
}

/// Loads and checks a scenario. Without a scenario, checks the imported files in steady state.
fn check_scenario_or_files(
    scenario: Option<&str>,
    imported: Option<Imported>,
    inputs: &Inputs,
    checks_fit: bool,
) -> Result<CheckResult, Failure> {
    let scenario_args = ScenarioArgs { scenario: scenario.unwrap_or_default().to_owned(), inputs: inputs.clone() };
    let loader = ModelLoader::with_imported(&scenario_args, imported)?;
    let Source { cluster, extras, sets, still: no_jitter, .. } = loader.source();
    let sets = &[&loader.source().settings_behind(&scenario_args.scenario)?, sets].concat()[..];
    let (request, imported) = (
        Request { scenario: Source::scenario_behind(&scenario_args.scenario), cluster, sets, still: no_jitter },
        extras.imported,
    );
    let load = |request: &Request<'_>| match scenario {
        Some(_) => scenarios::check_scenario(request, extras),
        None => scenarios::check_at_rest(request, extras),
    };
    let mut model = load(&request)?;
    let mut fit = None;
    if checks_fit {
        let reload =
            |extra_sets: &[String]| load(&Request { sets: &[sets, extra_sets].concat(), still: false, ..request });
        fit = compare_with_measurements(&model, &FitCheck::with_reload(&model, no_jitter, reload)?)?;
    }
    let poor_fit = fit.as_ref().and_then(Fit::brief_warning);
    let warning =
        |poor: RunWarning| Note { kind: NoteKind::Warning, place: String::new(), field: poor.kind, text: poor.text };
    let mut defects = std::mem::take(&mut model.objects.defects);
    defects.retain(|defect| defect.accepted.is_none());
    let quotas = crate::studies::quota_warnings(&model);
    if quotas.is_empty() && imported.is_some_and(|files| files.has_cluster() && files.has_workloads()) {
        defects.extend(crate::studies::thin_margins(&model));
    }
    let unlisted = defects.iter().filter(|it| !it.is_of_diagnostic()).cloned();
    let unlisted =
        unlisted.map(|it| Note { kind: NoteKind::Warning, field: it.name(), place: it.source, text: it.text });
    model.notes.splice(..0, unlisted.chain(quotas).chain(poor_fit.map(warning)));
    if let Some(others) = imported.and_then(Imported::other_files) {
        model.notes.push(others.to_note());
        model.diagnostics.push(others.clone());
    }
    let is_pool = |name: &str| model.cluster.node_groups.iter().any(|group| group.name == name && group.pool.is_some());
    let pool_nodes = model.objects.nodes.iter().filter(|node| is_pool(&node.group)).count();
    let mut summary = cluster_summary(&model.cluster, pool_nodes);
    if let Some(imported) = imported {
        let is_example = scenario.is_none() && cluster.is_none() && !imported.has_cluster();
        let remark = if is_example { " (no file describes a cluster, so the example cluster was used)" } else { "" };
        summary.insert(0, format!("{}{remark}", imported.summary()));
    }
    summary.extend(software_summary(&model));
    let name = scenario.map_or_else(|| imported.map(format_file_names).unwrap_or_default(), str::to_owned);
    let account = imported.map_or_else(Vec::new, |imported| imported.account().to_vec());
    Ok(CheckResult {
        input_name: name,
        summary,
        notes: model.plan.notes,
        diagnostics: model.diagnostics,
        defects,
        fit,
        account,
        commands: model.objects.input.commands,
        errors: imported.map_or_else(Vec::new, |imported| imported.invalid_objects().to_vec()),
    })
}

/// Simulates the healthy cluster at the measured load, and compares the simulated metrics with the user's measurements.
/// Returns `None` if there are no measurements.
fn compare_with_measurements(model: &Model, check: &FitCheck) -> Result<Option<Fit>, Failure> {
    if model.creation.is_some() {
        let problem =
            "--fit: the scenario creates its cluster, so nothing runs at the measured load. Use another scenario";
        return Err(Failure::Usage(problem.to_owned()));
    }
    // The input may have measurements that match none of the model's workloads. In that case, report the loader's
    // warning about them, which is more helpful than [`NO_MEASUREMENTS_ERROR`].
    let unused = model.diagnostics.iter().find(|it| it.kind == DiagnosticKind::UnusedMeasurement);
    if let Some(note) = unused.filter(|_| model.objects.measured.workloads.is_empty()) {
        return Err(Failure::Usage(format!("--fit: {}: {}", note.place, note.text)));
    }
    let signals = Signals::install_handlers()?;
    let options = RunOptions { stop: &signals.stop, ..RunOptions::default() };
    check.run(&options).map_err(|error| failure_from_study_error(&error, &signals))
}

fn format_file_names(imported: &Imported) -> String {
    match imported.files() {
        [first, others @ ..] if others.len() > 1 => {
            format!("{} and {}", first.display(), counted(others.len(), "more file"))
        }
        files => files.iter().map(|file| file.display().to_string()).collect::<Vec<_>>().join(", "),
    }
}

/// Returns two lines that describe a cluster. `pool_nodes` is the number of nodes that the input lists for Karpenter
/// NodePools. They are counted separately because a NodePool has no desired size.
fn cluster_summary(cluster: &Cluster, pool_nodes: usize) -> Vec<String> {
    let zones: Vec<&str> = cluster.zones.iter().filter(|zone| zone.in_cluster).map(|zone| zone.name.as_str()).collect();
    let first = format!(
        "cluster {}, Kubernetes {}.{}, {} in {}, zones {}",
        cluster.name,
        cluster.version.major,
        cluster.version.minor,
        counted(cluster.nodes() as usize + pool_nodes, "node"),
        counted(cluster.node_groups.len(), "node group"),
        zones.join(", "),
    );
    vec![first, network_line(cluster)]
}

/// Returns one line for each category of recognized software, such as software that needs a quorum or can run more
/// replicas.
fn software_summary(model: &Model) -> Vec<String> {
    let mut lines: BTreeMap<&str, BTreeMap<&str, Vec<&str>>> = BTreeMap::new();
    let graph = sim_eks::spec::ServiceGraph::of(model);
    for (index, planned) in model.deployments.iter().enumerate() {
        let workload = Spec::of(model).workload(index);
        let software = workload.software();
        let heading = match (software.availability, ReplicaSafety::of(model, &graph, index)) {
            _ if software.replication.copies.is_some() => "needs copies of each shard",
            (Availability::Quorum, _) => "needs a quorum",
            (Availability::Failover, _) => "has a primary with failover",
            (Availability::FixedPrimary, _) => "has a primary without failover",
            _ if software.name.is_empty() => continue,
            _ if workload.serves_daemon_set() => "runs on each node",
            (_, ReplicaSafety::Unsafe(_)) => "must not get more replicas",
            (_, ReplicaSafety::Safe) => "can run more replicas",
            _ => "needs a check before it gets more replicas",
        };
        let name = if software.name.is_empty() { "other software" } else { software.name.as_str() };
        lines.entry(heading).or_default().entry(name).or_default().push(&planned.name);
    }
    let describe = |(name, workloads): (&&str, &Vec<&str>)| {
        format!("{name} ({})", short_list(workloads.iter(), 3, ListStyle::Commas))
    };
    let line = |(heading, all): (&&str, &BTreeMap<&str, Vec<&str>>)| {
        format!("software that {heading}: {}", all.iter().map(describe).collect::<Vec<_>>().join("; "))
    };
    lines.iter().map(line).collect()
}

/// Formats the text output. Text from the user's files can contain control characters, so each line is sanitized before
/// color codes are added.
fn format_text(checked: &CheckResult, is_verbose: bool) -> String {
    let mut text = match checked.notes.iter().filter(|note| note.kind == NoteKind::Warning).count() {
        _ if !checked.errors.is_empty() => {
            format!("{}: invalid. Without the invalid objects:\n", harmless(&checked.input_name))
        }
        0 => format!("{}: fine\n", harmless(&checked.input_name)),
        count => format!("{}: valid, with {}\n", harmless(&checked.input_name), counted(count, "warning")),
    };
    for (severity, label) in
        [(Severity::Missed, "broken, so an audit is MISSED"), (Severity::Open, "unjudged, so no study is MET")]
    {
        let names = BTreeSet::from_iter(checked.defects.iter().filter(|it| it.is(severity)).map(Defect::name));
        if !names.is_empty() {
            let limit = if is_verbose { names.len() } else { LISTED_UNRESOLVED_MAX };
            text += &format!("  {label}: {}\n", harmless(&short_list(names, limit, ListStyle::Commas)));
        }
    }
    for line in &checked.summary {
        text += &format!("  {}\n", harmless(line));
    }
    if let Some(fit) = &checked.fit {
        let style = Style { colour: terminal::stdout_has_color(), width: terminal::width_capped_at(140) };
        let rows = if is_verbose { usize::MAX } else { FIT_ROWS_MAX };
        text += &format!("\n{}", fit.to_text(style, rows, "add --verbose to list them"));
    }
    let findings = findings(&checked.notes);
    let mut is_abridged = false;
    text += &format_account(&checked.account, is_verbose);
    for (kind, heading, limit) in SECTIONS {
        let section: Vec<&Finding<'_>> = findings.iter().filter(|finding| finding.notes[0].kind == kind).collect();
        if section.is_empty() {
            continue;
        }
        text += &format!("\n\u{1b}[1m{heading}\u{1b}[0m\n");
        let count: usize = section.iter().map(|finding| finding.notes.len()).sum();
        if is_verbose || count <= limit {
            text.extend(
                section.iter().flat_map(|finding| &finding.notes).map(|note| format_note(&checked.input_name, note)),
            );
            continue;
        }
        is_abridged = true;
        if kind == NoteKind::NotModelled {
            text += &format_field_list(&section);
            continue;
        }
        text.extend(section.iter().take(limit).map(|finding| format_note(&checked.input_name, &finding.summary(1))));
        if section.len() > limit {
            text += &format!("  and {} more\n", section.len() - limit);
        }
    }
    if is_abridged {
        text += "\nAdd --verbose to list every note with its line number.\n";
    }
    text
}

/// Counts the entries of each fate, and lists the first unresolved ones. With `is_verbose`, it lists all.
fn format_account(account: &[AccountEntry], is_verbose: bool) -> String {
    let (mut counts, mut lines) = (Vec::new(), String::new());
    for (fate, name) in Fate::NAMES {
        let entries: Vec<&AccountEntry> = account.iter().filter(|entry| entry.fate == fate).collect();
        counts.extend((!entries.is_empty()).then(|| format!("{} {name}", entries.len())));
        let shown = if is_verbose { usize::MAX } else { usize::from(fate == Fate::Unresolved) * LISTED_UNRESOLVED_MAX };
        for AccountEntry { subject, reason, place, .. } in entries.into_iter().take(shown) {
            let reason = if reason.is_empty() { String::new() } else { format!(" ({reason})") };
            lines += &(harmless(&format!("  {name}: {subject}{reason} [{place}]")) + "\n");
        }
    }
    match account.is_empty() {
        true => String::new(),
        false => format!("\n\u{1b}[1mRoutes, workloads, volumes and hosts\u{1b}[0m\n  {}\n{lines}", counts.join(", ")),
    }
}

/// Formats the JSON output, with every note.
fn to_json(
    CheckResult { input_name: name, summary, notes, diagnostics, defects, fit, account, commands, .. }: &CheckResult,
) -> String {
    let mut all = json!({ "schema": 1, "input": name, "summary": summary });
    for (key, kind) in
        [("warnings", NoteKind::Warning), ("defaults", NoteKind::Filled), ("not_modeled", NoteKind::NotModelled)]
    {
        let of_kind = notes.iter().filter(|note| note.kind == kind);
        all[key] = of_kind.map(|note| json!({ "place": note.place, "field": note.field, "text": note.text })).collect();
    }
    let describe = |it: &AccountEntry| json!({ "subject": it.subject, "fate": Fate::NAMES[it.fate as usize].1, "reason": it.reason, "place": it.place });
    let mut typed = Vec::new();
    for Diagnostic { kind, object, place, text, .. } in diagnostics.iter().flat_map(Diagnostic::each) {
        let (kind, effect) = (kind.name(), kind.effect().name());
        typed.push(json!({ "kind": kind, "effect": effect, "object": object, "place": place, "text": text }));
    }
    (all["diagnostics"], all["defects"]) = (json!(typed), json!(defects));
    all["account"] = account.iter().map(describe).collect();
    all["commands"] = json!(commands);
    if let Some(fit) = fit {
        all["fit"] = json!(fit);
    }
    format!("{all:#}\n")
}

/// Formats findings as a single line that lists only the names of the affected fields.
fn format_field_list(findings: &[&Finding<'_>]) -> String {
    let names: BTreeSet<&str> = findings.iter().flat_map(|finding| &finding.notes).map(|note| &*note.field).collect();
    let listed: Vec<&str> = names.iter().copied().take(LISTED_FIELDS_MAX).collect();
    let more = match names.len() - listed.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    harmless(&format!("  {}{more}", listed.join("; "))) + "\n"
}

fn format_note(input: &str, note: &Note) -> String {
    // The first line of the output already names the input file. A note about that file therefore shows only the line
    // number.
    let place = match note.place.strip_prefix(input) {
        Some(address) if address.starts_with(": ") => format!("{}: ", &address[2..]),
        Some(line) => line.strip_prefix(':').map_or(String::new(), |line| format!("line {line}: ")),
        None if note.place.is_empty() => String::new(),
        None => format!("{}: ", note.place),
    };
    harmless(&format!("  {place}{}: {}", note.field, note.text)) + "\n"
}
