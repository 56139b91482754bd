//! `ekssim compare DIR DIR...`: compares stored results, with the first as the baseline. If the arguments are scenarios
//! instead of results, the `alternatives` module runs and compares them.

use super::alternatives::compare_alternatives;
use super::report::{find_result_file, read_stored_report, read_study_result};
use crate::cli::arguments::{Compare, Format};
use crate::cli::exit::{Completion, Failure};
use crate::cli::signals::Signals;
use crate::cli::{output, shell, terminal};
use reports::answer::Entry;
use reports::results::short_answer::Topic;
use reports::{RunResults, StudyResult, Style};
use std::path::Path;

/// Prints how each stored result differs from the first result, and which differences are statistically significant.
///
/// # Errors
/// If this version of ekssim cannot read a stored result, or stdout cannot be written.
pub fn compare(arguments: &Compare) -> Result<Completion, Failure> {
    if !arguments.alternative_settings.is_empty() || is_scenario(&arguments.first) {
        return compare_alternatives(arguments);
    }
    if arguments.others.is_empty() {
        let first = arguments.first.display();
        return Err(Failure::Usage(format!("{first}: nothing to compare it with. Add the directory of another run")));
    }
    if find_result_file(&arguments.first).is_some() {
        return print_comparison(compare_studies(arguments)?, arguments);
    }
    let paths: Vec<&Path> =
        std::iter::once(&arguments.first).chain(&arguments.others).map(|path| path.as_path()).collect();
    let names = display_names(&paths);
    let mut base = read_stored_report(&arguments.first)?.report;
    let model = base.model();
    base.clear_variants();
    base.document.plan.base.clone_from(&names[0]);
    let mut differences: Vec<Vec<String>> = Vec::new();
    let mut have_same_objectives = true;
    for (name, other) in names.iter().zip(&paths).skip(1) {
        let report = read_stored_report(other)?.report;
        have_same_objectives &= format_objectives(&base) == format_objectives(&report);
        differences.push(metadata_differences(&base, &report).chain(model.differences(&report.model())).collect());
        base.add_run_as_variant(name, &report);
    }
    if !have_same_objectives {
        base.document.plan.objectives.clear(); // A run must not be judged by another run's objectives.
    }
    let output_options = arguments.common.printing;
    if output_options.format != Format::Text
        || output_options.is_brief()
        || arguments.common.out.is_some()
        || arguments.pairs
    {
        let mut result = base.compared();
        result.details.splice(..0, arguments.pairs.then(|| reports::pairs(&base)));
        for (name, all) in names[1..].iter().zip(&differences) {
            let text = format!("{name}: {}", all.join("; "));
            result.edit_answer(|answer| {
                answer.extend(
                    (!all.is_empty())
                        .then(|| Entry::context(Topic::Tested, format!("these settings differ in {text}"))),
                )
            });
            result.notes.push(text);
        }
        // Stored runs name no input that a next command could read.
        result.edit_answer(|answer| answer.screen.next_steps.clear());
        return print_comparison(result, arguments);
    }
    let style = Style { colour: terminal::stdout_has_color(), width: terminal::width() };
    let warnings = reports::warning_lines(&base.compared(), style);
    terminal::print(&(reports::comparison(&base, &differences, style) + &warnings))?;
    Ok(Completion::Success)
}

/// Compares the stored results of two studies, such as two benchmarks.
fn compare_studies(arguments: &Compare) -> Result<StudyResult, Failure> {
    let (first, [second]) = (&arguments.first, &arguments.others[..]) else {
        return Err(Failure::Usage("study results can only be compared two at a time".to_owned()));
    };
    let changes = read_study_result(second)?.changes_since(&read_study_result(first)?);
    changes.map_err(|reason| {
        Failure::Usage(format!("{} and {} cannot be compared: {reason}", first.display(), second.display()))
    })
}

/// Prints the comparison. Files are written only if `--out` is given, because the comparison is cheap to repeat.
fn print_comparison(result: StudyResult, Compare { common, .. }: &Compare) -> Result<Completion, Failure> {
    let result = StudyResult {
        program: crate::PROGRAM.to_owned(),
        command: shell::reproduction_command(&shell::result_affecting_arguments()),
        ..result
    };
    output::print_and_write(
        &result,
        common.printing,
        common.out.as_deref(),
        common.quiet,
        &Signals::install_handlers()?,
    )
}

/// Returns whether the argument is a scenario to run, as opposed to a stored result.
fn is_scenario(first: &Path) -> bool {
    let is_built_in = || first.to_str().and_then(scenarios::find_built_in).is_some();
    !first.is_dir()
        && (is_built_in()
            || scenarios::fis::is_experiment_file(first)
            || first.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml")))
}

/// Lists the differences in run metadata: the program version, seed, number of runs and objectives.
fn metadata_differences(base: &RunResults, other: &RunResults) -> impl Iterator<Item = String> {
    let metadata = |results: &RunResults| {
        let runs = results.findings.replications.to_string();
        [results.program.clone(), results.seed.to_string(), runs, format_objectives(results)]
    };
    let names = ["program", "seed", "replications", "objectives"];
    let pairs = names.into_iter().zip(metadata(base).into_iter().zip(metadata(other)));
    pairs.filter(|(_, (base, other))| base != other).map(|(name, (base, other))| format!("{name}: {base} -> {other}"))
}

fn format_objectives(results: &RunResults) -> String {
    let objectives =
        results.plan.objectives.iter().map(|objective| format!("{} {}", objective.measure, objective.text));
    let all = objectives.collect::<Vec<_>>().join(" and ");
    if all.is_empty() { "none".to_owned() } else { all }
}

/// Names the results by their directories, or by their full paths if the directory names are not unique.
fn display_names(paths: &[&Path]) -> Vec<String> {
    let directory = |path: &Path| {
        let directory = if path.ends_with("record.json") { path.parent().unwrap_or(path) } else { path };
        directory.file_name().unwrap_or(directory.as_os_str()).to_string_lossy().into_owned()
    };
    let short: Vec<String> = paths.iter().map(|path| directory(path)).collect();
    let are_unique = short.iter().enumerate().all(|(at, name)| !short[..at].contains(name));
    if are_unique { short } else { paths.iter().map(|path| path.to_string_lossy().into_owned()).collect() }
}
