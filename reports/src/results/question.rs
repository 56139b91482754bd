//! A tested change that is not recommended, because only the cluster's owner can tell whether it is safe.

use serde::{Deserialize, Serialize};

/// A change that helped in the simulation, on top of the recommended changes. No patch has it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Question {
    /// The description, such as `run 2 replicas of worker and spread them out`.
    pub name: String,
    /// The `--set` arguments that apply the change.
    #[serde(rename = "set")]
    pub sets: Vec<String>,
    /// The names of all objects that the change edits.
    pub objects: Vec<String>,
    /// What the owner must check, as clauses that name all objects concerned.
    pub check_first: Vec<String>,
    /// The drawback, as a sentence without a final period.
    pub drawback: String,
    /// The increase of the monthly cost, in US dollars.
    pub usd_a_month: f64,
    /// The same as `check_first`, as one clause that names only the first few objects.
    pub condition: String,
    /// The change and its condition as one clause, which names the objects only once.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub summary: String,
}
