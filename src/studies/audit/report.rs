//! The typed results of an audit, for users of the library.

use super::AuditReport;
use super::weaknesses::Weakness;
use crate::studies::shared::environments::{summarize_in_first, verdict_rank};
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::{self as data, AuditData};
use reports::{StudyResult, VerdictStatus};
use sim_kernel::CompactSort;
use std::cmp::Reverse;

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

    /// Audits one or more environments, and returns the worst, which names the verdicts of the others.
    ///
    /// `audit` gets the index of a name, and whether to trust the pairing of cluster and workloads. It is trusted if one
    /// workload misses on every cluster.
    ///
    /// # Errors
    /// Returns the first error of `audit`.
    pub(crate) fn of_environments<'n, E>(
        names: &[&'n str],
        audit: &dyn Fn(usize, bool) -> Result<AuditReport, E>,
    ) -> Result<(&'n str, AuditReport), E> {
        let audit_all = |trusts_pairing: bool| {
            let mut reports = Vec::new();
            for (index, name) in names.iter().enumerate() {
                reports.push((*name, audit(index, trusts_pairing)?));
            }
            Ok(reports)
        };
        let mut reports = audit_all(false)?;
        let misses_everywhere = |workload: &String| reports.iter().all(|it| it.1.excused_by_pairing.contains(workload));
        if reports.len() > 1 && reports[0].1.excused_by_pairing.iter().any(misses_everywhere) {
            reports = audit_all(true)?;
        }
        Ok(AuditReport::worst_of(reports))
    }

    /// Returns the worst of some audits, which names the verdicts of the others.
    pub(crate) fn worst_of(mut reports: Vec<(&str, AuditReport)>) -> (&str, AuditReport) {
        reports.compact_sort_by_key(|(_, report)| {
            let deciding = || report.weaknesses.iter().filter(|it| it.decides);
            (
                verdict_rank(&report.result),
                Reverse((deciding().count(), deciding().map(|it| it.downtime_s as u64).max())),
            )
        });
        if reports.len() > 1 {
            summarize_in_first(&mut Vec::from_iter(reports.iter_mut().map(|(name, it)| (*name, &mut it.result))), None);
        }
        let (name, mut worst) = reports.remove(0);
        for accepted in reports.into_iter().flat_map(|(_, report)| report.newly_accepted) {
            if !worst.newly_accepted.contains(&accepted) {
                worst.newly_accepted.push(accepted);
            }
        }
        (name, worst)
    }
}
