//! The keys that faults and changes share.

mod changes;
mod faults;

use super::Absent::{Default, Refused, Then};
use super::Kind::*;
use super::{Key, key};
pub(crate) use changes::CHANGES;
pub(crate) use faults::FAULTS;

const AT: Key =
    key("at", Duration, Then("when `after` says"), "When it happens, from the start of the run; before its end.");
const LASTS: Key = key("lasts", Duration, Then("for good"), "How long it lasts.");

/// The keys that every fault and every change has beside its own.
pub(crate) static STEP: &[Key] = &[
    key("name", Text, Then("none"), "A name by which other steps can refer to it with `after`."),
    key("after", Text, Then("when `at` says"), "The name of another step: this one counts from that one's beginning."),
    key("wait", Duration, Then("0s"), "How long after the beginning of the step that `after` names."),
];

const ZONE: Key =
    key("zone", Text, Refused, "The zone: a letter, a name, or \"first\" or \"second\" for the cluster's own.");
const ANY_ZONE: Key = key("zone", Text, Then("every zone"), "The zone.");
const ANY_GROUP: Key = key("node_group", Text, Then("every node group"), "The node group or NodePool.");
const WORKLOAD: Key =
    key("deployment", Text, Refused, "The Deployment or StatefulSet, with its namespace where its name is not unique.");
const SHARE: Key = key("share", Text, Default("100%"), "The share of them, in percent; which ones is drawn.");
const BY: Key = key("by", Duration, Refused, "How much longer it takes.");
