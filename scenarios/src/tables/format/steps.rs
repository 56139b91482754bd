//! The scenario keys that `[[faults]]` and `[[changes]]` tables have in common. A fault or change is also called a
//! step.

mod changes;
mod chaos;
mod dependencies;
mod faults;

use super::IfAbsent::{Default, Derived, Required};
use super::ValueType::*;
use super::{COUNT_MAX, Key, TableSchema, key, key_with_alias};
use crate::known::former_names::DURATION;
pub(crate) use changes::CHANGE_KINDS;
pub(crate) use faults::FAULT_KINDS;

const START_TIME: Key = key(
    "at",
    Duration,
    Derived("set by `after`"),
    "The start time, measured from the start of the run. Must be before the end of the run.",
);
const EFFECT_DURATION: Key = key_with_alias(DURATION, Duration, Derived("permanent"), "How long the effect lasts.");

/// The `at` and `duration` keys, which most kinds of faults and changes accept.
pub(crate) const TIMING_KEYS: [Key; 2] = [START_TIME, EFFECT_DURATION];

/// The keys that every fault and change accepts, whatever its `kind` is.
pub(crate) static COMMON_STEP_KEYS: &[Key] = &[
    key("name", Text, Derived("none"), "A name that other faults and changes can refer to with `after`."),
    key(
        "after",
        Text,
        Derived("`at` sets the start time"),
        "The name of another fault or change. This one starts when that one starts, plus `wait`.",
    ),
    key("wait", Duration, Derived("0s"), "The delay from the start of the fault or change that `after` names."),
    key(
        "repeat",
        Count(1, 1000),
        Derived("once"),
        "The total number of occurrences. Requires `every`. Random targets are chosen again each time.",
    ),
    key("every", Duration, Derived("no repetition"), "The interval from one start to the next. Requires `repeat`."),
];

/// The keys of a `[[stop_conditions]]` table.
pub(super) static STOP_CONDITION: TableSchema = TableSchema {
    description: "An alarm that stops the active faults and cancels the remaining ones, as in AWS Fault Injection Service.",
    keys: &[
        key(
            "measure",
            OneOf(&["traffic.availability", "workload.availability"]),
            Required,
            "The metric to watch: the request success rate or replica availability.",
        ),
        key("below", Text, Required, "The threshold, such as \"95%\"."),
        key("for", Duration, Required, "How long all data points must stay below the threshold."),
        key(
            "period",
            Duration,
            Default("10s"),
            "The interval between data points, 1s to 1h. The default is an assumption, so set it to your alarm's period.",
        ),
    ],
};

const ZONE: Key = key(
    "zone",
    Text,
    Required,
    "The Availability Zone: a letter, a name, \"first\" or \"second\" for the cluster's first or second zone, or \"every\" to evaluate each zone in turn.",
);
const OPTIONAL_ZONE: Key =
    key("zone", Text, Derived("all zones"), "The Availability Zone, or \"every\" to evaluate each zone in turn.");
const OPTIONAL_NODE_GROUP: Key = key("node_group", Text, Derived("all node groups"), "The node group or NodePool.");
const WORKLOAD: Key =
    key("deployment", Text, Required, "The Deployment or StatefulSet, as NAMESPACE/NAME if the name is ambiguous.");
const TARGET_PERCENTAGE: Key =
    key("share", Text, Default("100%"), "The percentage of targets to affect, chosen at random.");
const TARGET_COUNT: Key = key(
    "count",
    Count(1, COUNT_MAX),
    Derived("set by `share`"),
    "The number of targets to affect, instead of `share`. A single node is the worst one, and any other targets are chosen at random.",
);
const ADDED_DELAY: Key = key("by", Duration, Required, "The added delay.");
