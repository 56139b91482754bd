//! `ekssim init` in a repository: writes the environments that detection finds, for the owner to correct.

use crate::cli::exit::Failure;
use crate::cli::{shell, terminal};
use reports::harmless;
use scenarios::repository::{ENVIRONMENT_FILE, Proposal, propose_environments};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::quantity::counted;
use std::path::Path;

const NAMED_ENVIRONMENTS_MAX: usize = 6;

/// Returns whether the directory is a repository, and so has got its file.
pub(super) fn write(directory: &Path) -> Result<bool, Failure> {
    let path = directory.join(ENVIRONMENT_FILE);
    let shown = path.strip_prefix(".").unwrap_or(&path).display();
    if path.symlink_metadata().is_ok() {
        return Err(Failure::Usage(format!("{shown}: exists already; edit it, or remove it to start again")));
    }
    let Some(Proposal { text, names }) = propose_environments(directory)? else { return Ok(false) };
    super::write_new(&path, &text).map_err(|error| Failure::System(format!("{shown}: cannot be written: {error}")))?;
    let (count, names) =
        (counted(names.len(), "environment"), short_list(names, NAMED_ENVIRONMENTS_MAX, ListStyle::And));
    terminal::print(&format!(
        "{}\nThey are guessed from names. Correct the file and commit it; every command then follows it.\n\n\
         Next     {}\n",
        harmless(&format!("Wrote {shown}, with {count}: {names}.")),
        harmless(&shell::join_quoted(["ekssim", "audit", &directory.to_string_lossy()])),
    ))?;
    Ok(true)
}
