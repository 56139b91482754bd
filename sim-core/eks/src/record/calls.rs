//! What a report needs to know of calls to explain their failures.

use crate::Model;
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
    /// See [`Model::pinned_pods`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pinned_pods: Option<(u32, u32)>,
}

impl CallRecord {
    pub(crate) fn all_of(model: &Model) -> Vec<CallRecord> {
        let mut records = Vec::new();
        for server in &model.full_traffic().servers {
            for call in &server.calls {
                let (guessed, pinned_pods) = (model.is_guessed(call), model.pinned_pods(server, call));
                if guessed || pinned_pods.is_some() {
                    records.push(CallRecord { name: call.name.clone(), guessed, pinned_pods });
                }
            }
        }
        records
    }
}
