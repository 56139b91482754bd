//! What a note of a stored plan is about, for ordering and wording a report. Such a [`Note`] has lost the kind of its
//! diagnostic, and mostly says so only in its `field`.

use super::Spec;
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

    /// Returns the topic of a note.
    pub fn of(note: &'n Note) -> NoteTopic<'n> {
        let (field, is_warning) = (note.field.as_str(), note.kind == NoteKind::Warning);
        if let Some((kind, name)) = field.strip_prefix(Spec::UNRENDERED_FIELD_PREFIX).and_then(|it| it.split_once(' '))
        {
            return Self::Unrendered(kind, name);
        }
        match field {
            "workloads" if is_warning => Self::NoWorkloads,
            Self::EXAMPLE_FIELD => Self::ExampleInput,
            Self::INPUT_FIELD if note.kind == NoteKind::Filled => Self::ChosenInput,
            "workload" if note.kind == NoteKind::Filled => Self::ExamplePods,
            "deployments" if note.place.is_empty() => Self::SingleReplicas,
            "deployments" | "" => Self::General,
            Self::BROKEN_REFERENCE_FIELD if is_warning => Self::BrokenReference,
            "service_limits" => Self::ServiceLimits,
            "replication" => Self::Replication,
            Spec::EPHEMERAL_DATA_FIELD => Self::EphemeralData,
            "disruption_budgets" | "do_not_disrupt_for" => Self::Eviction,
            "HorizontalPodAutoscaler" => Self::PodAutoscaler,
            Spec::BLOCKED_ROLLOUT_FIELD | "max_unavailable" => Self::Rollout,
            "answers_after" => Self::StartupTime,
            "version" if note.place.is_empty() => Self::SupportPeriod,
            Self::NAT_FIELD | "network" if is_warning => Self::AssumedNat,
            Self::AUTOSHIFT_FIELD => Self::AssumedAutoshift,
            "traffic" => Self::AssumedTraffic(TrafficGuess::Load),
            "entry" => Self::AssumedTraffic(TrafficGuess::Entry),
            "calls" => Self::AssumedTraffic(TrafficGuess::Calls),
            "dependencies" => Self::AssumedTraffic(TrafficGuess::Dependencies),
            "service_time" => Self::AssumedTraffic(TrafficGuess::ServiceTime),
            "addresses" => Self::UnknownAddresses,
            "ec2_quotas" => Self::Ec2Quotas,
            "faults" | "changes" => Self::IgnoredSteps,
            Spec::SUBJECT_FIELD => Self::ScenarioTargets,
            _ if note.text == Self::SKIPPED_SCENARIO_TEXT => Self::SkippedScenario,
            _ if field.starts_with(Self::FIT_FIELD_PREFIX) => Self::Fit,
            _ if field.starts_with("measured[") && is_warning => Self::UnusedMeasurement,
            _ if field.rsplit('.').next() == Some("version") => Self::Version,
            _ if field.split(['.', '[']).any(|key| key == "startup_taints") => Self::StartupTaints,
            _ => field.strip_prefix(Spec::MUTATED_FIELD_PREFIX).map_or(Self::Field, Self::Mutated),
        }
    }

    /// Returns whether one of `notes` has this topic.
    pub fn is_among(self, notes: &[Note]) -> bool {
        notes.iter().any(|note| NoteTopic::of(note) == self)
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
            assert_eq!(NoteTopic::of(&note), topic);
        }
    }
}
