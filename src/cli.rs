//! The command line: the top floor, which reads arguments, prints, and writes files.
//!
//! | file | contents |
//! | --- | --- |
//! | `arguments` | the subcommands, their options and their help texts |
//! | `commands` | what each subcommand does, one file each |
//! | `output` | prints a result, and writes its files |
//! | `terminal`, `progress_bar` | stdout and stderr, and the progress of a study |
//! | `run_log` | the wall time and memory that a run took |
//! | `shell` | the quoting of the command lines that reports print |
//! | `exit`, `signals`, `panics` | how a command ends: its exit code, an interruption or a bug |
//!
//! Entry point: [`run_command`].

mod arguments;
mod commands;
mod exit;
mod output;
mod panics;
mod progress_bar;
mod run_log;
mod shell;
mod signals;
mod terminal;

use arguments::{Arguments, Command};
use exit::{Completion, Failure};
use std::process::ExitCode;

/// Runs the `ekssim` command with the arguments of this process, and returns its exit code. It prints, handles signals
/// and may end the process, so other programs use [`Simulation`](crate::Simulation) instead.
pub fn run_command() -> ExitCode {
    let mut arguments = Arguments::parse_or_exit();
    terminal::set_color_mode(arguments.color);
    let checked = arguments.command.validate_output_options().and_then(|()| arguments.command.resolve_paths());
    let outcome = checked.and_then(|()| panics::catch_panics(|| dispatch(&arguments.command)));
    match signals::unhandled_interruption().map_or(outcome, Err) {
        Ok(completion) => completion.exit_code(),
        Err(failure) => {
            terminal::print_error(&failure);
            if let Failure::Internal(_) = failure {
                let details = panics::bug_report_details(arguments.command.seed());
                terminal::print_stderr(&terminal::strip_control_characters(&format!(
                    "Please report this bug, and include the error above and these details:\n{details}"
                )));
            }
            failure.exit_code()
        }
    }
}

/// Runs a subcommand.
fn dispatch(command: &Command) -> Result<Completion, Failure> {
    #[cfg(unix)]
    signals::guard_rendering().map_err(signals::handler_failure)?;
    match command {
        Command::Run(run) => commands::run(run),
        Command::Advise(advise) => commands::advise(advise),
        Command::Audit(audit) => commands::audit(audit),
        Command::Check(check) => commands::check(check),
        Command::Init(init) => commands::init(init),
        Command::Import(import) => commands::import(import),
        Command::Snapshot(snapshot) => commands::snapshot(snapshot),
        Command::Paths(paths) => commands::paths(paths),
        Command::Create(create) => commands::create(create),
        Command::Show(show) => commands::show(show),
        Command::Scenarios(scenarios) => commands::scenarios(scenarios),
        Command::Explain(explain) => commands::explain(explain),
        Command::Report(report) => commands::report(report),
        Command::Headroom(headroom) => commands::headroom(headroom),
        Command::Size(size) => commands::size(size),
        Command::Sweep(sweep) => commands::sweep(sweep),
        Command::Benchmark(benchmark) => commands::benchmark(benchmark),
        Command::Diff(diff) => commands::diff(diff),
        Command::Availability(availability) => commands::availability(availability),
        Command::Calibrate(calibrate) => commands::calibrate(calibrate),
        Command::Merge(merge) => commands::merge(merge),
        Command::Compare(compare) => commands::compare(compare),
        Command::Schema { of } => commands::schema(*of),
        Command::Reference { page } => commands::reference(*page),
        Command::Completions { shell } => commands::completions(*shell),
    }
}
