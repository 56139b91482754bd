//! What a report needs to know of calls to explain their failures.

use serde::{Deserialize, Serialize};

/// A call that is guessed, or that reaches only some of its target's pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallRecord {
    /// Its name.
    pub name: String,
    /// Whether it is a guess from an address in the caller's configuration.
    pub guessed: bool,
    /// If long-lived connections keep it from some pods: how many it can reach, and how many there are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pinned_pods: Option<(u32, u32)>,
}
