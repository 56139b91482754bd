//! Notes that a scenario's file has from its import, to be repeated in every report.

use super::fields::Fields;
use super::table::Table;
use super::tree::Line;
use sim_eks::plan::{Note, NoteKind};

/// What a file calls the kinds of notes.
const KINDS: [(&str, NoteKind); 3] =
    [("assumed", NoteKind::Filled), ("not-modelled", NoteKind::NotModelled), ("warning", NoteKind::Warning)];

/// The kind of a note about something that only matters to requests.
const WITH_TRAFFIC: &str = "warning-with-traffic";

/// The keys of a note that lapses once the scenario lists so many databases, or so many caches.
pub(crate) const UNTIL_LISTED: [&str; 2] = ["until_databases", "until_caches"];
/// The types of dependencies that are no database, and those that are no cache. A zonal one can stand for either.
const OTHER_TYPES: [&[&str]; 2] =
    [&["elasticache", "regional"], &["rds", "rds-multi-az", "rds-multi-az-cluster", "aurora"]];

/// A note as a table of a scenario.
pub(crate) fn table(note: &Note) -> Table {
    let (kind, _) = KINDS.iter().find(|(_, kind)| *kind == note.kind).expect("every kind has its word");
    table_of_kind(note, kind)
}

/// The same for a note that becomes a warning once the scenario has traffic.
pub(crate) fn table_for_traffic(note: &Note) -> Table {
    table_of_kind(note, WITH_TRAFFIC)
}

fn table_of_kind(note: &Note, kind: &str) -> Table {
    let line = Line::default();
    let mut table = Table::new(line);
    table.text("kind", line, kind);
    if !note.place.is_empty() {
        table.text("place", line, &note.place);
    }
    table.text("about", line, &note.field).text("text", line, &note.text);
    table
}

/// The notes of a file.
pub(super) fn notes(file: &Fields) -> Vec<Note> {
    let text = |fields: &Fields, key| fields.text(key).cloned().unwrap_or_default();
    let has_traffic = file.tables("traffic").is_some_and(|sources| !sources.is_empty());
    let kind = |fields: &Fields| match text(fields, "kind").as_str() {
        WITH_TRAFFIC => Some(if has_traffic { NoteKind::Warning } else { NoteKind::NotModelled }),
        given => KINDS.iter().find(|(word, _)| *word == given).map(|(_, kind)| *kind),
    };
    let note = |fields: &Fields| {
        Some(Note {
            kind: kind(fields)?,
            place: text(fields, "place"),
            field: text(fields, "about"),
            text: text(fields, "text"),
        })
    };
    file.tables("notes").into_iter().flatten().filter(|fields| !has_lapsed(fields, file)).filter_map(note).collect()
}

/// Whether the scenario describes the dependencies that a note misses.
fn has_lapsed(note: &Fields, file: &Fields) -> bool {
    let types = || file.tables("dependencies").into_iter().flatten().filter_map(|table| table.text("type"));
    UNTIL_LISTED.into_iter().zip(OTHER_TYPES).any(|(key, others)| {
        let listed = types().filter(|kind| !others.contains(&kind.as_str())).count();
        note.count(key).is_some_and(|needed| listed as u64 >= *needed)
    })
}
