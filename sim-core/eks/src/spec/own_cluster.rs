//! Queries about a scenario that runs on the user's own cluster: its assumptions, its targets, and whether the scenario
//! applies to that cluster.

use super::Spec;
use super::notes::NoteTopic;
use crate::api_op::ClientClass;
use crate::plan::Client;

impl Client {
    /// Returns whether a metric is about this client, or about its class.
    pub fn is_measured_by(&self, metric: &str) -> bool {
        let class = ClientClass::from(self.class).name();
        metric.starts_with(&format!("client.{}.", self.name))
            || metric.starts_with("api.") && metric.split('.').any(|segment| segment == class)
    }
}

impl<'m> Spec<'m> {
    /// The `Note::field` of the note that describes the scenario's targets in the user's cluster, and what the scenario
    /// adds to the cluster.
    pub const SUBJECT_FIELD: &'static str = "own_cluster";

    /// The field of the note that says why the results are those of the quiet hour.
    pub const QUIET_HOUR_FIELD: &'static str = "quiet_hour";
    /// The `Note::field` of the note that says why the scenario does not apply to the user's cluster.
    pub const NOT_APPLICABLE_FIELD: &'static str = "own_cluster.requires";
    /// The `Note::field` of the note that marks the variants as secondary to the result for the user's cluster.
    pub const SECONDARY_VARIANTS_FIELD: &'static str = "own_cluster.variants";
    /// The start of the `Note::field` of a warning about a release whose workloads are not in the input. The release's
    /// kind and name follow, as in `unrendered HelmRelease app/shop`.
    pub const UNRENDERED_FIELD_PREFIX: &'static str = "unrendered ";
    /// The start of the `Note::field` of a warning about an admission policy that changes pods. The fields that it
    /// changes follow, as in `mutated tolerations nodeSelector`.
    pub const MUTATED_FIELD_PREFIX: &'static str = "mutated ";

    /// Returns the warning about a policy that may change one of `fields`, which are fields of Kubernetes objects.
    pub fn warning_about_mutation_of(self, fields: &[&str]) -> Option<&'m str> {
        let changes_any =
            |topic| matches!(topic, NoteTopic::Mutated(all) if all.split(' ').any(|it| fields.contains(&it)));
        self.plan.notes.iter().find(|note| changes_any(self.topic_of(note))).map(|note| note.text.as_str())
    }

    /// Returns the kind and the name of each release, such as a Flux HelmRelease, whose workloads are not in the input.
    pub fn unrendered_releases(self) -> impl Iterator<Item = (&'m str, &'m str)> {
        self.plan.notes.iter().filter_map(move |note| match self.topic_of(note) {
            NoteTopic::Unrendered(kind, name) => Some((kind, name)),
            _ => None,
        })
    }

    /// Returns whether a report shows the variants only in its details, because the main result is for the user's
    /// unchanged cluster.
    pub fn has_secondary_variants(self) -> bool {
        self.note_text(Self::SECONDARY_VARIANTS_FIELD).is_some()
    }

    /// Returns whether an API client is an assumption, because none of the user's input declares it. The address of
    /// such a client is invented, so it must not appear in advice.
    pub fn is_assumed_client(self, client: &Client) -> bool {
        self.objects.assumed_clients.contains(&client.name)
    }

    /// Returns whether the user has written the scenario, and given it objectives. Only a built-in one assumes clients.
    pub fn is_own_scenario(self) -> bool {
        self.objects.lockout_severity.is_some() && self.objects.assumed_clients.is_empty()
    }

    /// Returns the sentence that describes the scenario's targets in the user's cluster.
    pub fn subject(self) -> Option<&'m str> {
        self.note_text(Self::SUBJECT_FIELD)
    }

    /// Returns the sentence that says why the results are those of the quiet hour, if they are.
    pub fn quiet_hour(self) -> Option<&'m str> {
        self.note_text(Self::QUIET_HOUR_FIELD)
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
