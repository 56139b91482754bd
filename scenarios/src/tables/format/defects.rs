//! The keys of what the input shows to be wrong before any incident.

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::*;
use super::{TableSchema, key};

pub(super) static DEFECT: TableSchema = TableSchema {
    description: "Harm that a dump shows, or a contradiction in the input. `service_limits.accepted` accepts it as KIND:OBJECT.",
    keys: &[
        key(
            "kind",
            OneOf(&[
                "not-ready",
                "pending-pods",
                "failed-create",
                "failed-job",
                "broken-reference",
                "invalid-object",
                "model-gap",
                "unresolved",
                "unknown-dependency",
                "blocked-upgrade",
            ]),
            Required,
            "What is wrong.",
        ),
        key("object", Text, Required, "The workload or other object, as namespace/name."),
        key("text", Text, Required, "A clause that states the defect."),
        key(
            "severity",
            OneOf(&["missed", "open", "named"]),
            Default("missed"),
            "The verdict that it gives. A named defect changes no verdict.",
        ),
        key("reason", Text, Derived("none"), "The reason as Kubernetes gives it, such as ImagePullBackOff."),
        key("place", Text, Derived("none"), "The file and line that show it."),
        key("settings", Texts, Derived("none"), "Has `nodes` if nodes that --set adds can end it."),
        key(
            "since_version",
            Count(0, 999),
            Default("0"),
            "The first minor version of Kubernetes in which it is a defect.",
        ),
    ],
};
