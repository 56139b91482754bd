//! Writes and reads the `[[notes]]` tables of a scenario. The importer stores its warnings and assumptions in these
//! tables, so every later report on the scenario can show them.

use super::fields::{Fields, normalize_whitespace};
use super::table_builder::Table;
use super::tree::Line;
use crate::known::former_names::TRAFFIC_WARNING_KIND;
use sim_eks::objects::{Diagnostic, DiagnosticKind, SettingGroup};
use sim_eks::plan::{Note, NoteKind};
use sim_eks::spec::NoteTopic;

/// The name of each kind of note in a scenario file.
const NOTE_KINDS: [(&str, NoteKind); 3] =
    [("assumed", NoteKind::Filled), ("not-modelled", NoteKind::NotModelled), ("warning", NoteKind::Warning)];

/// The `Note::place` value of the warnings about skipped files in an input directory.
pub const SKIPPED_FILE_PLACE: &str = "-f";

/// The keys of a note that asks the user to add databases or caches to the scenario. Each key gives the expected
/// number. For example, a note with `until_databases = 2` is dropped once `[[dependencies]]` has two databases.
pub(crate) const DEPENDENCY_COUNT_KEYS: [&str; 2] = ["until_databases", "until_caches"];
/// The dependency types that do not count as databases (first list) or as caches (second list). The order matches
/// [`DEPENDENCY_COUNT_KEYS`]. A `zonal` dependency counts as both a database and a cache.
const EXCLUDED_DEPENDENCY_TYPES: [&[&str]; 2] =
    [&["elasticache", "regional"], &["rds", "rds-multi-az", "rds-multi-az-cluster", "aurora"]];

/// Converts a note to a scenario table.
pub(crate) fn note_to_table(note: &Diagnostic) -> Table {
    let (kind, _) =
        NOTE_KINDS.iter().find(|(_, kind)| *kind == note.kind.note_kind()).expect("`NOTE_KINDS` lists every kind");
    let line = Line::default();
    let mut table = Table::new(line);
    table.set_text("kind", line, *kind);
    if !note.place.is_empty() {
        table.set_text("place", line, &note.place);
    }
    // A name in the input may be blank, which no text in a table may.
    let or_unnamed = |name: &str| if normalize_whitespace(name).is_some() { name } else { "(no name)" }.to_owned();
    table.set_text("about", line, or_unnamed(&note.field)).set_text("text", line, &note.text);
    if !matches!(note.kind, DiagnosticKind::AppliedDefault | DiagnosticKind::NotModeled) {
        table.set_text("code", line, note.kind.name());
    }
    if note.object != note.field || !note.members.is_empty() {
        table.set_text_list("objects", line, note.each().iter().map(|it| or_unnamed(&it.object)));
    }
    write_settings(&mut table, &note.settings);
    table
}

pub(crate) fn write_settings(table: &mut Table, settings: &[SettingGroup]) {
    if !settings.is_empty() {
        table.set_text_list("settings", Line::default(), settings.iter().map(|it| it.name()));
    }
}

/// A list with a name of a later release counts as absent, which stands for any setting.
pub(crate) fn read_settings(fields: &Fields) -> Vec<SettingGroup> {
    let names = fields.texts("settings").into_iter().flatten();
    names.map(|it| SettingGroup::from_name(&it.text)).collect::<Option<_>>().unwrap_or_default()
}

/// Reads the notes of a scenario file.
pub(crate) fn read_notes(file: &Fields) -> Vec<Diagnostic> {
    let text = |fields: &Fields, key| fields.text(key).cloned().unwrap_or_default();
    let has_traffic = file.tables("traffic").is_some_and(|sources| !sources.is_empty());
    let kind = |fields: &Fields| match text(fields, "kind").as_str() {
        TRAFFIC_WARNING_KIND => Some(if has_traffic { NoteKind::Warning } else { NoteKind::NotModelled }),
        name => NOTE_KINDS.iter().find(|(word, _)| *word == name).map(|(_, kind)| *kind),
    };
    let mut all = Vec::new();
    for fields in file.tables("notes").into_iter().flatten() {
        let Some(kind) = kind(fields) else { continue };
        let note =
            Note { kind, place: text(fields, "place"), field: text(fields, "about"), text: text(fields, "text") };
        // Earlier releases wrote no code.
        let kind = DiagnosticKind::from_name(&text(fields, "code")).unwrap_or_else(|| DiagnosticKind::of_stored(&note));
        if is_obsolete(fields, file) || is_declared_rendered(NoteTopic::new(kind, &note), file) {
            continue;
        }
        let settings = read_settings(fields);
        // Earlier releases wrote this for the pods of an operator.
        let lacks_pods = kind == DiagnosticKind::MissingInput && settings.contains(&SettingGroup::Manifests);
        let kind = if lacks_pods { DiagnosticKind::UnreadObject } else { kind };
        let read = Diagnostic { settings, ..Diagnostic::new(kind, note.place, note.field, note.text) };
        all.push(match fields.texts("objects").map_or(&[][..], Vec::as_slice) {
            [] => read,
            [only] => read.about(&only.text),
            several => read.about_each(several.iter().map(|it| &it.text)),
        });
    }
    all
}

/// Whether a note is about a release that the key `rendered` lists, by its name or as `namespace/name`.
fn is_declared_rendered(topic: NoteTopic<'_>, file: &Fields) -> bool {
    let NoteTopic::Unrendered(_, full_name) = topic else { return false };
    let names = [full_name, full_name.rsplit('/').next().unwrap_or(full_name)];
    file.texts("rendered").into_iter().flatten().any(|listed| names.contains(&listed.text.as_str()))
}

/// Whether a note about missing databases or caches is obsolete. The note is obsolete once `[[dependencies]]` lists as
/// many databases or caches as the note asks for.
fn is_obsolete(note: &Fields, file: &Fields) -> bool {
    let types = || file.tables("dependencies").into_iter().flatten().filter_map(|table| table.text("type"));
    DEPENDENCY_COUNT_KEYS.into_iter().zip(EXCLUDED_DEPENDENCY_TYPES).any(|(key, excluded_types)| {
        let listed = types().filter(|kind| !excluded_types.contains(&kind.as_str())).count();
        note.count(key).is_some_and(|needed| listed as u64 >= *needed)
    })
}
