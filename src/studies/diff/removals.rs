//! Reports the references that a change breaks, and the deletions whose effect is not simulated.

use super::Diff;
use super::caveats::truncate_and_note_remainder;
use reports::answer::Entry;
use reports::results::study_result::label::Label;
use scenarios::UnsimulatedChange;
use sim_eks::list_format::{ListStyle, short_list};

impl Diff<'_> {
    pub(super) fn broken_references(&self) -> Vec<String> {
        self.comparison.broken_references().iter().map(|it| format!("{} {}", it.subject, it.problem)).collect()
    }

    /// Returns the deletions and replacements that are not simulated, including those of unused objects.
    pub(super) fn all_deletions(&self) -> impl Iterator<Item = &UnsimulatedChange> {
        self.comparison.unsimulated().iter().filter(|change| change.is_removal)
    }

    /// Returns the deletions and replacements that keep the verdict from being MET.
    pub(super) fn deletions(&self) -> impl Iterator<Item = &UnsimulatedChange> {
        self.all_deletions().filter(|change| !change.is_unused || self.limits.fails_on_deletion)
    }

    /// Lists the objects that the change deletes, or leaves without pods, and that nothing uses.
    fn unused_objects_entry(&self) -> Option<Entry> {
        let deleted = self.all_deletions().filter(|it| it.is_unused && !self.limits.fails_on_deletion);
        let lists = [
            ("deleted", deleted.map(|it| &it.subject).collect::<Vec<_>>()),
            ("left without pods", self.comparison.emptied_services().iter().collect()),
        ];
        let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
        let parts: Vec<String> =
            lists.map(|(fate, names)| format!("{} ({fate})", short_list(names, 3, ListStyle::Commas))).collect();
        let is_true = !parts.is_empty() && self.comparison.broken_references().is_empty();
        is_true.then(|| Label::Change.entry(format!("nothing in the input uses {}", parts.join(" or "))))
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
        broken
            .chain(deletions.into_iter().map(|text| Label::Unchecked.entry(text)))
            .chain(self.unused_objects_entry())
            .collect()
    }
}
