//! The details of service-to-service calls that reports need to explain failures.

use serde::{Deserialize, Serialize};

/// A call that was inferred, or that reaches only some of its target's pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallRecord {
    /// The name.
    pub name: String,
    /// Whether the call was inferred from an address in the caller's configuration.
    pub guessed: bool,
    /// The numbers of reachable and total pods, if long-lived connections pin the call to some of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pinned_pods: Option<(u32, u32)>,
}
