//! Reports the references that a change breaks, and the deletions whose effect is not simulated.

use super::Diff;
use super::caveats::truncate_and_note_remainder;
use reports::internal::answer::{Entry, Label};
use scenarios::UnsimulatedChange;

impl Diff<'_> {
    pub(super) fn broken_references(&self) -> Vec<String> {
        self.comparison.broken_references().iter().map(|it| format!("{} {}", it.subject, it.problem)).collect()
    }

    /// Returns the deletions and replacements that are not simulated.
    pub(super) fn deletions(&self) -> impl Iterator<Item = &UnsimulatedChange> {
        self.comparison.unsimulated().iter().filter(|change| change.is_removal)
    }

    pub(super) fn fails_for_removals(&self) -> bool {
        !self.comparison.broken_references().is_empty()
            || self.limits.fails_on_deletion && self.deletions().next().is_some()
    }

    /// Returns the entries that follow the headline.
    pub(super) fn removal_entries(&self) -> Vec<Entry> {
        let located = self.comparison.broken_references().iter().zip(self.broken_references());
        let located =
            located.map(|(it, text)| if it.place.is_empty() { text } else { format!("{text} [{}]", it.place) });
        let broken = truncate_and_note_remainder(located.collect(), "broken reference", "broken references");
        let is_broken = |subject: &String| self.comparison.broken_references().iter().any(|it| it.subject == *subject);
        let deletions =
            self.deletions().filter(|it| !is_broken(&it.subject)).map(|it| format!("{} {}", it.subject, it.reason));
        let deletions = truncate_and_note_remainder(deletions.collect(), "deletion", "deletions");
        let broken = broken.into_iter().map(|text| Label::Broken.entry(text));
        broken.chain(deletions.into_iter().map(|text| Label::Unchecked.entry(text))).collect()
    }
}
