//! `ekssim completions SHELL`.

use crate::cli::arguments::Arguments;
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use clap::CommandFactory;
use clap_complete::Shell;

/// Prints the completion script for a shell.
///
/// # Errors
/// If stdout cannot be written.
pub fn completions(shell: Shell) -> Result<Completion, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Arguments::command(), "ekssim", &mut script);
    terminal::print(&String::from_utf8_lossy(&script))?;
    Ok(Completion::Success)
}
