//! The check that decides whether a tested fix may be recommended. `advise`, `run`, `audit` and `benchmark` each test a
//! fix within their own budget of runs, and then ask here.

use crate::studies::shared::remedies::quorums_in_too_few_zones;
use sim_eks::Model;
use sim_study::VerdictStatus;

/// What the runs with a fix have shown.
pub(crate) struct TestedFix<'m> {
    /// The cluster with the fix, and with the faults that it must survive.
    pub model: &'m Model,
    /// Whether an objective is missed without the fix.
    pub is_missed_without: bool,
    /// The verdict of the runs with the fix.
    pub verdict: Option<VerdictStatus>,
    /// Whether the runs show the benefit that the fix was chosen for.
    pub helps: bool,
}

/// A fix that may be recommended.
pub(crate) struct AcceptedFix {
    /// The verdict that may be claimed with the fix.
    pub verdict: Option<VerdictStatus>,
    /// The workloads, as `namespace/name`, whose quorum the fix leaves in too few zones to survive the faults.
    pub exposed_quorums: Vec<String>,
}

impl TestedFix<'_> {
    /// Returns `None` if the fix does not help, or if the cluster misses an objective only with it. A search uses few
    /// runs, so it can overlook such a regression.
    pub fn accept(self) -> Option<AcceptedFix> {
        let is_regression = self.verdict == Some(VerdictStatus::Missed) && !self.is_missed_without;
        if is_regression || !self.helps {
            return None;
        }
        let exposed_quorums = quorums_in_too_few_zones(self.model);
        // A run can restore a lost majority by replacing its pods, but real members may need a manual recovery.
        let verdict = match self.verdict {
            Some(VerdictStatus::Met) if !exposed_quorums.is_empty() => Some(VerdictStatus::Open),
            verdict => verdict,
        };
        Some(AcceptedFix { verdict, exposed_quorums })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Simulation;
    use VerdictStatus::{Met, Missed, Open};

    fn accepted_verdict(model: &Model, is_missed_without: bool, verdict: VerdictStatus) -> Option<VerdictStatus> {
        TestedFix { model, is_missed_without, verdict: Some(verdict), helps: true }.accept()?.verdict
    }

    #[test]
    fn fix_must_not_cause_the_first_miss() {
        let model = Simulation::new("zone-outage").load().expect("a built-in scenario");
        assert_eq!(accepted_verdict(&model, false, Missed), None);
        assert_eq!(accepted_verdict(&model, true, Missed), Some(Missed));
        assert_eq!(accepted_verdict(&model, true, Met), Some(Met));
    }

    #[test]
    fn fix_that_leaves_a_quorum_in_two_zones_is_inconclusive() {
        let simulation = Simulation::new("zone-outage")
            .set("workload=null")
            .set("deployments=[{ name = 'store', replicas = 3, availability = 'quorum' }]")
            .set("cluster.node_groups.0.zones=['a', 'b']");
        assert_eq!(accepted_verdict(&simulation.load().expect("valid settings"), true, Met), Some(Open));
    }
}
