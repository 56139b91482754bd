//! The command line: the top floor, which reads arguments, prints, and writes files. It belongs to the binary, so it
//! can use only what the library exports.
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
//! Entry point: [`dispatch`].

pub mod arguments;
mod commands;
pub mod exit;
mod output;
pub mod panics;
mod progress_bar;
mod run_log;
mod shell;
pub mod signals;
pub mod terminal;

use arguments::Command;
use exit::{Completion, Failure};

/// Runs a subcommand.
pub fn dispatch(command: &Command) -> Result<Completion, Failure> {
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
