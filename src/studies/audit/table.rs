//! The tables of an audit. Weaknesses that need the same edit share a row.

use super::fixes::Fixes;
use super::survey::Survey;
use super::weaknesses::Weakness;
use super::wording;
use reports::results::audit as data;
use reports::{Cell, Column, Row, VerdictStatus};
use sim_kernel::SortedSet;
use sim_study::Unit;

/// The most characters that the names in a shared row may take. Otherwise the row counts them.
const SHARED_NAME_LENGTH_MAX: usize = 48;

/// A weakness, and its description in the result.
pub(super) type Described<'w> = (&'w Weakness, &'w data::Weakness);

pub(super) fn columns() -> Vec<Column> {
    ["services", "harm", "source", "incident"].map(|name| Column::new(name, name)).into()
}

/// Groups weaknesses of the same kind, audience and fix. The groups keep the order of their first weaknesses.
pub(super) fn entries<'w>(weaknesses: impl Iterator<Item = Described<'w>>, fixes: &Fixes) -> Vec<Vec<Described<'w>>> {
    let mut entries: Vec<(_, Vec<Described<'w>>)> = Vec::new();
    for (weakness, described) in weaknesses {
        let is_asked = !described.is_fixed && fixes.question_for(weakness).is_some();
        let is_changed = matches!(described.with_changes, data::FixEffect::Removed | data::FixEffect::Improved);
        let standing = [weakness.is_secondary, described.is_rare, weakness.accepted.is_some()];
        let key = (weakness.id.kind, weakness.is_user_facing(), is_changed, is_asked, standing);
        match entries.iter_mut().find(|(known, _)| *known == key) {
            Some((_, entry)) => entry.push((weakness, described)),
            None => entries.push((key, vec![(weakness, described)])),
        }
    }
    entries.into_iter().map(|(_, entry)| entry).collect()
}

/// Returns the row of an entry. Its harm, source and incident are those of the first weakness.
pub(super) fn row(entry: &[Described<'_>], survey: &Survey) -> Row {
    let (weakness, described) = entry[0];
    let services: SortedSet<&str> = entry.iter().flat_map(|(weakness, _)| weakness.services()).collect();
    let incident = survey.case_of(weakness.main()).title();
    let more = match wording::in_other_incidents(weakness).len() {
        0 => String::new(),
        count => format!(" (+{count})"),
    };
    let source = described.source.as_deref().unwrap_or_default();
    let accepted = described.accepted.as_ref().map_or_else(String::new, |reason| format!(" Accepted: {reason}."));
    let doubt = described.doubt.as_ref().map_or_else(String::new, |text| format!(" But {text}."));
    let others: Vec<&str> = entry[1..].iter().map(|(_, described)| &described.name[..]).collect();
    let others = if others.is_empty() { String::new() } else { format!(" Likewise: {}.", others.join(", ")) };
    let data::Weakness { effect, fix, command, .. } = described;
    Row {
        name: name(entry),
        outcome: weakness.decides.then_some(VerdictStatus::Missed),
        cells: vec![
            Cell::figure(Unit::Count, services.len() as f64, services.len().to_string()),
            Cell::words(wording::harm(wording::reproduced(weakness))),
            Cell::words(source.rsplit('/').next().unwrap_or_default()),
            Cell::words(format!("{incident}{more}")),
        ],
        why: Some(format!(
            "{}. {effect}.{accepted}{doubt}{others} Fix: {fix}. Reproduce: {command}",
            weakness.main().impact.explanation
        )),
        ..Row::default()
    }
}

/// Returns a name such as `single-replica:shop/{web,api}` or `single-replica:shop/web and 30 more`.
fn name(entry: &[Described<'_>]) -> String {
    let first = &entry[0].1.name;
    let prefix = &first[..first.rfind(['/', ':']).map_or(0, |at| at + 1)];
    let rests: Option<Vec<&str>> = entry.iter().map(|(_, described)| described.name.strip_prefix(prefix)).collect();
    let joined = rests.map(|rests| format!("{prefix}{{{}}}", rests.join(",")));
    match entry.len() {
        1 => first.clone(),
        count => {
            joined.filter(|it| it.len() <= SHARED_NAME_LENGTH_MAX).unwrap_or(format!("{first} and {} more", count - 1))
        }
    }
}
