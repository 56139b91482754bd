//! `ekssim import -f FILE`: converts the user's files into a scenario file.

use crate::cli::arguments::{Import, env_lookup};
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use scenarios::fis::is_experiment_file;
use scenarios::{Extras, Imported, import_experiment};
use sim_eks::plan::{Note, NoteKind};
use sim_eks::quantity::counted;
use std::path::Path;

/// The maximum number of notes of each kind to print on stderr. The generated scenario lists all notes.
const MAX_NOTES: usize = 12;

/// Prints the imported scenario, and reports on stderr what was read, assumed and ignored.
///
/// # Errors
/// If a file cannot be read, or stdout cannot be written.
pub fn import(arguments: &Import) -> Result<Completion, Failure> {
    let variables = env_lookup(arguments.env);
    let imported = arguments.input_files.import(variables)?;
    imported.iter().try_for_each(Imported::check_writable)?;
    if let Some(experiment) = &arguments.experiment {
        if !is_experiment_file(Path::new(experiment)) {
            return Err(Failure::Usage(format!(
                "{experiment}: expected an AWS FIS experiment; pass other files with -f"
            )));
        }
        let extras = Extras { variables, imported: imported.as_ref(), ..Extras::default() };
        terminal::print(&import_experiment(experiment, &arguments.sets, extras)?)?;
        return Ok(Completion::Success);
    }
    let imported = imported.expect("clap requires a file");
    terminal::print(&imported.scenario())?;
    terminal::print_stderr(&terminal::strip_control_characters(&import_summary(&imported)));
    Ok(Completion::Success)
}

/// Summarizes the import and its notes.
fn import_summary(imported: &Imported) -> String {
    let mut lines = vec![imported.summary()];
    for (kind, word) in
        [(NoteKind::Warning, "warning"), (NoteKind::Filled, "assumed"), (NoteKind::NotModelled, "not modeled")]
    {
        let notes: Vec<&Note> = imported.notes().iter().filter(|note| note.kind == kind).collect();
        let line = |note: &&Note| format!("{word:<13} {}", format_note(note));
        lines.extend(notes.iter().take(MAX_NOTES).map(line));
        if notes.len() > MAX_NOTES {
            let more = counted(notes.len() - MAX_NOTES, "more note");
            lines.push(format!("{word:<13} and {more}, listed at the end of the scenario"));
        }
    }
    if !imported.has_cluster() {
        lines.push("No file describes a cluster, so each scenario will use its example cluster.".to_owned());
    }
    lines.push("Next: ekssim run zone-outage -f FILE".to_owned());
    lines.join("\n")
}

fn format_note(note: &Note) -> String {
    let place = if note.place.is_empty() { String::new() } else { format!("  {}", note.place) };
    format!("{}: {}{place}", note.field, note.text)
}
