//! The scope of admission webhooks.

use super::PodSelector;
use serde::{Deserialize, Serialize};

/// The pods whose creation an admission webhook intercepts, and the releases. A webhook without a `WebhookScope`
/// intercepts the creation of every pod, and no release.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct WebhookScope {
    /// The name of the webhook.
    pub webhook: String,
    /// The webhook's `objectSelector`, restricted to the namespaces that its `namespaceSelector` matches.
    pub selector: PodSelector,
    /// Whether the webhook intercepts only releases.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub skips_pods: bool,
    /// The workloads, as `namespace/name`, whose releases write an object that the webhook intercepts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub releases: Vec<String>,
    /// The resources of those objects, such as `ingresses`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub release_resources: Vec<String>,
}
