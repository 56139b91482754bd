//! The `ekssim` command. It parses the command line, dispatches to a subcommand and sets the exit code. The simulation
//! is in the workspace's other crates.

#![forbid(unsafe_code)]

mod cli;

use cli::arguments::Arguments;
use cli::exit::Failure;
use cli::{dispatch, panics, signals, terminal};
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
