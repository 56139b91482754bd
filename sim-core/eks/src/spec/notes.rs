//! What a [`Note`] is about, for ordering and wording a report. That follows from its kind and its subject.

use super::Spec;
use crate::objects::diagnostic::DiagnosticKind;
use crate::plan::{Note, NoteKind};

/// The subject of a note.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoteTopic<'n> {
    /// The user's files have no workload.
    NoWorkloads,
    /// The scenario's example cluster or workloads run instead of the user's.
    ExampleInput,
    /// The environment, the limits file and the rendered sources that a directory gave.
    ChosenInput,
    /// Example pods were generated in proportion to the nodes.
    ExamplePods,
    /// The list of workloads with one replica.
    SingleReplicas,
    /// Any other note whose text names its own subject, such as several workloads.
    General,
    /// A route or call leads to no pod.
    BrokenReference,
    /// Service limits contradict each other.
    ServiceLimits,
    /// The replication of stores is assumed.
    Replication,
    /// Stores have no persistent volume.
    EphemeralData,
    /// Something keeps pods from being evicted.
    Eviction,
    /// A HorizontalPodAutoscaler.
    PodAutoscaler,
    /// The update strategy of a workload.
    Rollout,
    /// The taints that a new node starts with.
    StartupTaints,
    /// The time that a container takes to start is unknown.
    StartupTime,
    /// The support period of the Kubernetes version, which affects only the cost.
    SupportPeriod,
    /// Anything else about the Kubernetes version.
    Version,
    /// No file describes the NAT gateways.
    AssumedNat,
    /// No file says whether zonal autoshift is on.
    AssumedAutoshift,
    /// Something about the traffic is guessed.
    AssumedTraffic(TrafficGuess),
    /// Addresses in the workloads' settings lead to nothing in the input.
    UnknownAddresses,
    /// The account's EC2 quotas.
    Ec2Quotas,
    /// The simulation does not match the measurements, or its load is outside their range.
    Fit,
    /// A measurement belongs to no workload.
    UnusedMeasurement,
    /// The faults or changes of a scenario file, which `-f` ignores.
    IgnoredSteps,
    /// A scenario file in an input directory was not read.
    SkippedScenario,
    /// What the scenario targets in the user's cluster.
    ScenarioTargets,
    /// A release, by its kind and name, whose workloads are not in the input.
    Unrendered(&'n str, &'n str),
    /// An admission policy may change these fields, which spaces separate.
    Mutated(&'n str),
    /// The input field that the note names.
    Field,
}

/// A guess about the traffic, the most serious first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TrafficGuess {
    /// The workload that receives the requests, and their rate.
    Load,
    /// How requests enter the cluster.
    Entry,
    /// The calls between services.
    Calls,
    /// A database that no file describes.
    Dependencies,
    /// The distribution of service times.
    ServiceTime,
}

impl<'n> NoteTopic<'n> {
    /// The `field` of [`NoteTopic::ExampleInput`].
    pub const EXAMPLE_FIELD: &'static str = "example";
    /// The `field` of [`NoteTopic::ChosenInput`].
    pub const INPUT_FIELD: &'static str = "input";
    /// The `field` of [`NoteTopic::BrokenReference`].
    pub const BROKEN_REFERENCE_FIELD: &'static str = "broken reference";
    /// The `field` of [`NoteTopic::AssumedNat`].
    pub const NAT_FIELD: &'static str = "network.nat";
    /// The `field` of [`NoteTopic::AssumedAutoshift`], which is the name of the parameter.
    pub const AUTOSHIFT_FIELD: &'static str = "zonal_shift.autoshift";
    /// The `text` of [`NoteTopic::SkippedScenario`], whose `field` is a path.
    pub const SKIPPED_SCENARIO_TEXT: &'static str = "not read, because a scenario is for ekssim run";
    /// The start of the `field` of [`NoteTopic::Fit`].
    pub const FIT_FIELD_PREFIX: &'static str = "measured.";

    /// Returns the topic of a note of `kind`. A general kind leaves it to the key that the note is about.
    pub fn new(kind: DiagnosticKind, note: &'n Note) -> NoteTopic<'n> {
        use DiagnosticKind as Kind;
        let field = note.field.as_str();
        match (kind, field) {
            (Kind::Unrendered, _) => {
                let release = field.trim_start_matches(Spec::UNRENDERED_FIELD_PREFIX);
                let (kind, name) = release.split_once(' ').unwrap_or(("release", release));
                Self::Unrendered(kind, name)
            }
            (Kind::ChosenInput, _) => Self::ChosenInput,
            (Kind::SkippedScenario, _) => Self::SkippedScenario,
            (Kind::UnusedMeasurement, _) => Self::UnusedMeasurement,
            (Kind::AssumedNat, _) => Self::AssumedNat,
            (Kind::SingleReplica | Kind::SingleVolume, "deployments") => Self::SingleReplicas,
            (Kind::Version, _) if note.place.is_empty() => Self::SupportPeriod,
            (Kind::Version, _) => Self::Version,
            (Kind::AppliedDefault, "workload") => Self::ExamplePods,
            // Their subject is a path, which can be any word.
            (Kind::SkippedFile | Kind::UnreadFile, _) => Self::Field,
            (_, "workloads") if kind.is_warning() => Self::NoWorkloads,
            (_, Self::BROKEN_REFERENCE_FIELD) if kind.is_warning() => Self::BrokenReference,
            (_, Self::EXAMPLE_FIELD) => Self::ExampleInput,
            (_, "deployments" | "") => Self::General,
            (_, "service_limits") => Self::ServiceLimits,
            (_, "replication") => Self::Replication,
            (_, Spec::EPHEMERAL_DATA_FIELD) => Self::EphemeralData,
            (_, "disruption_budgets" | "do_not_disrupt_for") => Self::Eviction,
            (_, "HorizontalPodAutoscaler") => Self::PodAutoscaler,
            (_, Spec::BLOCKED_ROLLOUT_FIELD | "max_unavailable") => Self::Rollout,
            (_, "answers_after") => Self::StartupTime,
            (_, Self::AUTOSHIFT_FIELD) => Self::AssumedAutoshift,
            (_, "traffic") => Self::AssumedTraffic(TrafficGuess::Load),
            (_, "entry") => Self::AssumedTraffic(TrafficGuess::Entry),
            (_, "calls") => Self::AssumedTraffic(TrafficGuess::Calls),
            (_, "dependencies") => Self::AssumedTraffic(TrafficGuess::Dependencies),
            (_, "service_time") => Self::AssumedTraffic(TrafficGuess::ServiceTime),
            (_, "addresses") => Self::UnknownAddresses,
            (_, "ec2_quotas") => Self::Ec2Quotas,
            (_, "faults" | "changes") => Self::IgnoredSteps,
            (_, Spec::SUBJECT_FIELD | Spec::QUIET_HOUR_FIELD) => Self::ScenarioTargets,
            _ if field.starts_with(Self::FIT_FIELD_PREFIX) => Self::Fit,
            _ if field.split(['.', '[']).any(|key| key == "startup_taints") => Self::StartupTaints,
            _ => field.strip_prefix(Spec::MUTATED_FIELD_PREFIX).map_or(Self::Field, Self::Mutated),
        }
    }
}

impl DiagnosticKind {
    /// Guesses the kind of a note that has none, because an earlier release or a user's program wrote it.
    pub fn of_stored(note: &Note) -> DiagnosticKind {
        match (note.kind, note.field.as_str()) {
            (_, field) if field.starts_with(Spec::UNRENDERED_FIELD_PREFIX) => Self::Unrendered,
            (NoteKind::NotModelled, _) => Self::NotModeled,
            (NoteKind::Filled, NoteTopic::INPUT_FIELD) => Self::ChosenInput,
            (NoteKind::Filled, _) => Self::AppliedDefault,
            (_, "workloads") => Self::NoWorkloads,
            (_, NoteTopic::NAT_FIELD | "network") => Self::AssumedNat,
            (_, "deployments") if note.place.is_empty() => Self::SingleReplica,
            _ if note.text == NoteTopic::SKIPPED_SCENARIO_TEXT => Self::SkippedScenario,
            (_, field) if field.starts_with("measured[") => Self::UnusedMeasurement,
            (_, field) if field.rsplit('.').next() == Some("version") => Self::Version,
            _ => Self::Stored,
        }
    }
}

impl Spec<'_> {
    /// Returns the topic of one of the plan's notes.
    pub fn topic_of(self, note: &Note) -> NoteTopic<'_> {
        NoteTopic::new(self.objects.note_kinds.of(note), note)
    }

    /// Returns whether the plan has a note with `topic`.
    pub fn has_note(self, topic: NoteTopic<'_>) -> bool {
        self.plan.notes.iter().any(|note| self.topic_of(note) == topic)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topic_follows_from_the_stored_field_and_place() {
        for (field, place, topic) in [
            ("unrendered HelmRelease app/shop", "", NoteTopic::Unrendered("HelmRelease", "app/shop")),
            ("mutated replicas strategy", "a.yaml:1", NoteTopic::Mutated("replicas strategy")),
            ("deployments", "", NoteTopic::SingleReplicas),
            ("deployments", "a.yaml:1", NoteTopic::General),
            ("version", "", NoteTopic::SupportPeriod),
            ("metadata.version", "a.yaml:1", NoteTopic::Version),
            ("spec.paused", "a.yaml:1", NoteTopic::Field),
        ] {
            let note = Note { kind: NoteKind::Warning, place: place.into(), field: field.into(), text: String::new() };
            assert_eq!(NoteTopic::new(DiagnosticKind::of_stored(&note), &note), topic);
        }
    }

    #[test]
    fn kept_kind_outranks_a_subject_that_looks_like_another() {
        let mut kinds = crate::objects::diagnostic::NoteKinds::default();
        for path in ["network", "workloads", "unrendered charts old"] {
            let note = kinds.add(&crate::objects::diagnostic::Diagnostic::new(
                DiagnosticKind::SkippedFile,
                "-f",
                path,
                "not read",
            ));
            assert_eq!(NoteTopic::new(kinds.of(&note), &note), NoteTopic::Field);
        }
    }
}
