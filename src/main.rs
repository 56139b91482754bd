//! The `ekssim` command. It parses the command line, dispatches to a subcommand and sets the exit code. The simulation
//! is in the workspace's other crates.

#![forbid(unsafe_code)]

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

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The size in KiB from which a freed block goes back to the operating system at once. mimalloc would keep the buffers
/// of a report's charts for a second, which adds a quarter to the peak memory.
const RETURNED_BLOCK_KIB_MIN: std::ffi::c_long = 1024;

fn main() -> ExitCode {
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_immediate_size, RETURNED_BLOCK_KIB_MIN);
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
