//! The typed results of an audit, for users of the library.

use super::AuditReport;
use super::weaknesses::Weakness;
use reports::diagnosis::{Cause, Subject};
use reports::internal::audit::{self as data, AuditData};
use reports::{StudyResult, VerdictStatus};

/// A root cause that an audit has found.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct AuditWeakness {
    /// The name by which a limits file accepts it, such as `single-replica:shop/payments`.
    pub name: String,
    /// The kind of weakness.
    pub kind: Cause,
    /// The object that has it.
    pub object: Subject,
    /// A clause that states it.
    pub title: String,
    /// The file and line to change, such as `web.yaml:12`; `None` if unknown.
    pub source: Option<String>,
    /// The services that it harms, as `namespace/name`.
    pub services: Vec<String>,
    /// The longest downtime of any of them, in seconds. It is a lower bound if a run ends first.
    pub downtime_s: f64,
    /// Whether it makes the verdict MISSED.
    pub decides: bool,
    /// Whether [`AuditReport::changes`] remove it.
    pub is_fixed: bool,
    /// The team's reason for accepting it.
    pub accepted: Option<String>,
    /// The `ekssim run` command that reproduces its worst finding.
    pub command: String,
}

impl AuditWeakness {
    /// Joins `weaknesses` with their descriptions in `result`, which have the same order.
    pub(super) fn list(weaknesses: &[Weakness], result: &StudyResult) -> Vec<AuditWeakness> {
        let described = AuditData::of(result).into_iter().flat_map(|audit| audit.weaknesses);
        weaknesses.iter().zip(described).map(|(weakness, described)| AuditWeakness::new(weakness, described)).collect()
    }

    fn new(weakness: &Weakness, described: data::Weakness) -> AuditWeakness {
        let data::Weakness { name, title, source, decides, is_fixed, accepted, command, .. } = described;
        let (kind, object) = (weakness.id.kind, weakness.id.object.clone());
        let services = weakness.services().into_iter().map(str::to_owned).collect();
        let downtime_s = weakness.primary_findings().map(|finding| finding.impact.downtime_s).fold(0.0, f64::max);
        AuditWeakness { name, kind, object, title, source, services, downtime_s, decides, is_fixed, accepted, command }
    }
}

impl AuditReport {
    /// Returns the verdict, as the command gives it.
    pub fn verdict(&self) -> VerdictStatus {
        self.result.verdict.unwrap_or(VerdictStatus::Unknown)
    }
}
