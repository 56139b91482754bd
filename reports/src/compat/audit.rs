//! The audit data as commit b3c9a91d released it. These types cannot grow, so they read only the fields that it had.

#![allow(missing_docs)] // `crate::results::audit` documents each field

use crate::results::StudyResult;
use crate::results::audit::{AuditedIncident, AuditedService, OutageWithinLimit};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The services, the incidents, and what the incidents do to the services.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditData {
    pub services: Vec<AuditedService>,
    pub incidents: Vec<AuditedIncident>,
    pub weaknesses: Vec<Weakness>,
    pub findings: Vec<AuditFinding>,
    pub within_limit: Vec<OutageWithinLimit>,
    pub not_covered: Vec<String>,
}

/// A root cause.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Weakness {
    pub name: String,
    pub cause: String,
    pub title: String,
    pub effect: String,
    pub source: Option<String>,
    pub command: String,
    pub fix: String,
    pub is_fixed: bool,
    pub decides: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay: Option<Value>,
}

/// The impact of a minimal set of incidents on one service.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditFinding {
    pub service: String,
    pub incidents: Vec<String>,
    pub harm: Harm,
    pub downtime_s: f64,
    pub is_unfinished: bool,
    pub chance: f64,
    pub explanation: String,
    pub command: String,
    pub weakness: String,
    pub is_secondary: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_causes: Vec<AuditFinding>,
}

/// A kind of harm.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    #[default]
    Outage,
    BlockedOperation,
    LostRequests,
}

impl AuditData {
    /// The key in `result.json`.
    pub const KEY: &str = crate::results::audit::AuditData::KEY;

    /// Returns the audit data in `result`, without the findings whose harm [`Harm`] cannot express.
    pub fn of(result: &StudyResult) -> Option<AuditData> {
        let mut data = crate::results::audit::AuditData::of(result)?;
        data.findings.retain(|finding| finding.harm < crate::results::audit::Harm::LostData);
        serde_json::from_value(serde_json::to_value(data).ok()?).ok()
    }

    /// Returns each finding, followed by its other causes.
    pub fn findings_by_cause(&self) -> impl Iterator<Item = &AuditFinding> {
        self.findings.iter().flat_map(|finding| std::iter::once(finding).chain(&finding.other_causes))
    }
}
