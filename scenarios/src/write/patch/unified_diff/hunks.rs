//! Chooses the context of each change. Once lines have moved, git applies a hunk at the nearest place that matches, which
//! can be in another object. So a hunk should match only one place, and have no line that another object's diff changes.

use super::DiffLine;
use similar::ChangeTag;
use std::ops::Range;

/// The usual number of context lines in a unified diff.
const CONTEXT_LINES: usize = 3;

/// The parts of a file that its diff shows.
pub(in crate::write::patch) struct Hunks {
    pub ranges: Vec<Range<usize>>,
    /// Whether a hunk may also match another place.
    pub is_ambiguous: bool,
}

impl Hunks {
    /// Returns hunks with at most the usual context, which GNU patch accepts too.
    pub fn usual(lines: &[DiffLine<'_>]) -> Hunks {
        let ranges = changes(lines).iter().map(|change| with_usual_context(lines, change)).collect();
        Hunks { ranges, is_ambiguous: true }
    }

    /// Returns hunks with as much context as makes each unique, where that much may be shown.
    pub fn unique(lines: &[DiffLine<'_>]) -> Hunks {
        let old = old_lines(lines);
        let mut hunks = Hunks { ranges: Vec::new(), is_ambiguous: false };
        for change in changes(lines) {
            let (mut hunk, widest) = (with_usual_context(lines, &change), with_all_context(lines, &change));
            if is_new_document(&lines[change.clone()]) {
                // It is valid before any `---`. The start of the next document only keeps it near its workload.
                hunk = change.start..change.end + lines[change.end..].iter().take_while(|it| is_header(it)).count();
            } else if is_unique(&lines[widest.clone()], &old) {
                while !is_unique(&lines[hunk.clone()], &old) {
                    hunk = hunk.start.saturating_sub(1).max(widest.start)..(hunk.end + 1).min(widest.end);
                }
            } else {
                // Git applies a hunk that ends in a change only at the end of the file.
                hunks.is_ambiguous |= change.end < lines.len();
            }
            while let Some(last) = hunks.ranges.pop_if(|last| last.end > hunk.start) {
                hunk = last.start.min(hunk.start)..last.end.max(hunk.end);
            }
            hunks.ranges.push(hunk);
        }
        hunks
    }
}

/// Returns the ranges of changed lines. Those whose usual context would touch are one range.
fn changes(lines: &[DiffLine<'_>]) -> Vec<Range<usize>> {
    let mut changes: Vec<Range<usize>> = Vec::new();
    for at in (0..lines.len()).filter(|at| lines[*at].is_changed()) {
        match changes.last_mut() {
            Some(last) if at - last.end <= 2 * CONTEXT_LINES && lines[last.end..at].iter().all(|it| it.is_shown) => {
                last.end = at + 1;
            }
            _ => changes.push(at..at + 1),
        }
    }
    changes
}

fn with_usual_context(lines: &[DiffLine<'_>], change: &Range<usize>) -> Range<usize> {
    let widest = with_all_context(lines, change);
    let end = widest.end.min(change.end + CONTEXT_LINES);
    // GNU patch expects a hunk with more context before than after at the end of the file.
    let before = if end == lines.len() { CONTEXT_LINES } else { end - change.end };
    change.start.saturating_sub(before).max(widest.start)..end
}

/// Extends a change over the adjacent lines of its document that may be shown, including the `---` that ends it.
fn with_all_context(lines: &[DiffLine<'_>], change: &Range<usize>) -> Range<usize> {
    let is_context = |line: &&DiffLine<'_>| line.is_shown && !line.text.starts_with("---");
    let start = change.start - lines[..change.start].iter().rev().take_while(is_context).count();
    let end = change.end + lines[change.end..].iter().take_while(is_context).count();
    start..end + usize::from(lines.get(end).is_some_and(|line| line.is_shown))
}

fn is_new_document(change: &[DiffLine<'_>]) -> bool {
    change[0].text.starts_with("---") && change.iter().all(|line| line.tag == ChangeTag::Insert)
}

/// Whether a line may be shown, and is one of those that start a document and that no patch changes.
fn is_header(line: &DiffLine<'_>) -> bool {
    let text = line.text.trim();
    line.is_shown
        && (text == "metadata:" || ["---", "apiVersion:", "kind:", "name:"].iter().any(|it| text.starts_with(it)))
}

fn old_lines<'l>(lines: &'l [DiffLine<'l>]) -> Vec<&'l DiffLine<'l>> {
    lines.iter().filter(|line| line.tag != ChangeTag::Insert).collect()
}

/// Whether a hunk matches only one place among the `old` lines. Numbers and the values that it replaces do not count,
/// because another diff may give them to another object.
fn is_unique(hunk: &[DiffLine<'_>], old: &[&DiffLine<'_>]) -> bool {
    let mut prefixes = Vec::new();
    for line in old_lines(hunk) {
        prefixes.push(match line.text.rsplit_once(": ") {
            Some((key, value)) if line.is_changed() || value.trim().parse::<u64>().is_ok() => key,
            _ => line.text,
        });
    }
    let matches = |place: &&[&DiffLine<'_>]| place.iter().zip(&prefixes).all(|(line, it)| line.text.starts_with(it));
    !prefixes.is_empty() && old.windows(prefixes.len()).filter(matches).nth(1).is_none()
}
