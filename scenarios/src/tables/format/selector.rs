//! The keys of a label selector, for every table that selects pods.

use super::IfAbsent::Derived;
use super::ValueType::{TextMap, Texts};
use super::{Key, key};

/// The scenario key that corresponds to `matchLabels` in a Kubernetes label selector.
pub(super) const SELECTOR: Key = key(
    "selector",
    TextMap,
    Derived("no pods, unless selector_expressions is set"),
    "The labels of the selected pods (matchLabels). {} selects all pods.",
);

/// The scenario key that corresponds to `matchExpressions` in a Kubernetes label selector.
pub(super) const SELECTOR_EXPRESSIONS: Key = key(
    "selector_expressions",
    Texts,
    Derived("none"),
    "Requirements on the labels of the selected pods (matchExpressions): \"key in a,b\", \"key notin a,b\", \"key exists\" or \"key doesnotexist\".",
);

/// The key that lists the namespaces in which a selector matches pods.
pub(super) const NAMESPACES: Key = key(
    "namespaces",
    Texts,
    Derived("the workload's namespace"),
    "The namespaces of the selected pods. \"*\" selects all namespaces.",
);
