//! The assumptions and targets of a scenario that runs on the user's own cluster, or the reason why it does not apply.

use super::Spec;
use crate::plan::Client;

impl<'m> Spec<'m> {
    /// The `Note::field` of the note that says what the scenario acts on in the user's cluster, and what it adds.
    pub const SUBJECT_FIELD: &'static str = "own_cluster";
    /// The `Note::field` of the note that says why the scenario does not apply to the user's cluster.
    pub const NOT_APPLICABLE_FIELD: &'static str = "own_cluster.requires";
    /// The `Note::field` of the note that marks the variants as secondary to the result for the user's cluster.
    pub const SECONDARY_VARIANTS_FIELD: &'static str = "own_cluster.variants";

    /// Returns whether the variants belong in the details of a report, because the question is about the user's cluster
    /// as it is.
    pub fn has_secondary_variants(self) -> bool {
        self.note_text(Self::SECONDARY_VARIANTS_FIELD).is_some()
    }

    /// Returns whether an API client is an assumption, because none of the user's input declares it. The address of
    /// such a client is invented, so it must not appear in advice.
    pub fn is_assumed_client(self, client: &Client) -> bool {
        self.objects.assumed_clients.contains(&client.name)
    }

    /// Returns the sentence that says what the scenario acts on in the user's cluster.
    pub fn subject(self) -> Option<&'m str> {
        self.note_text(Self::SUBJECT_FIELD)
    }

    /// Returns the sentence that says why the scenario does not apply to the user's cluster. Such a model has no
    /// faults or changes, and its verdict is unknown.
    pub fn why_not_applicable(self) -> Option<&'m str> {
        self.note_text(Self::NOT_APPLICABLE_FIELD)
    }

    fn note_text(self, field: &str) -> Option<&'m str> {
        self.plan.notes.iter().find(|note| note.field == field).map(|note| note.text.as_str())
    }
}
