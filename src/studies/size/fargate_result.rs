//! Compares running on Fargate with the best cluster size on EC2 nodes. Fargate is never reported in the JSON field
//! `best`, because a migration to Fargate involves more than changing a node count.

use super::failing_runs::FailingRuns;
use super::output::format_usd;
use super::pricing::monthly_cost;
use super::rejection_reason::{Rejection, RejectionReason};
use super::run_analysis;
use super::search::SizeCandidate;
use super::size_sequence::has_zone_failure;
use crate::runs::trial::Trial;
use reports::answer::Entry;
use reports::results::study_result::label::Label;
use serde_json::{Value, json};
use sim_eks::quantity::counted;
use sim_study::VerdictStatus;

const FARGATE_REQUIREMENTS_TEXT: &str =
    "It needs a profile for all namespaces, IP targets on load balancers, and no DaemonSets";
/// Source: awsdocs/amazon-eks-user-guide, latest/ug/nodes/fargate-profile.adoc.
const UNEVEN_ZONES: &str =
    "Fargate may put all replicas in one zone, unless you use one profile and one Deployment for each subnet";

/// The result of running all workloads on Fargate.
pub(super) struct FargateResult<'s> {
    pub candidate: &'s SizeCandidate,
    pub trial: Trial,
    /// The monthly cost in US dollars of the cheapest EC2 cluster size that meets every objective; `None` if no size
    /// does.
    pub best_ec2_cost_usd: Option<f64>,
    /// Whether an outage of a replicated service rules out Fargate.
    pub requires_services_up: bool,
    /// Whether the objectives were left untested, because Fargate costs at least `best_ec2_cost_usd`.
    pub has_untested_objectives: bool,
    /// What is broken or doubtful only on Fargate.
    pub added_defect: Option<&'s sim_eks::objects::Defect>,
}

impl FargateResult<'_> {
    /// Returns whether Fargate can still be the best option. It must have missed no objective so far, and must be
    /// cheaper than the best cluster size on EC2 nodes.
    pub fn may_be_best(&self) -> bool {
        self.failure_reason().is_none()
            && self.best_ec2_cost_usd.is_none_or(|nodes| self.monthly_cost_usd() < Some(nodes))
    }

    /// Returns whether Fargate conclusively meets every objective, and is cheaper than the best cluster size on EC2
    /// nodes.
    pub fn is_best(&self) -> bool {
        self.may_be_best() && self.trial.verdict == Some(VerdictStatus::Met)
    }

    /// Returns the text to append to the result's first sentence if Fargate is the cheapest option.
    pub fn headline_suffix(&self) -> String {
        let claim = if self.best_ec2_cost_usd.is_some() { "Fargate is cheaper and" } else { "Fargate" };
        let caveat = match run_analysis::services_down(&self.trial, true).len() {
            0 => String::new(),
            services => format!(", but the fault can take {} down", counted(services, "replicated service")),
        };
        format!("{claim} meets every objective for {} a month{caveat}", format_usd(self.monthly_cost_usd()))
    }

    pub fn entry(&self) -> Entry {
        let (cost, runs) =
            (format_usd(self.monthly_cost_usd()), counted(self.trial.findings.replications as usize, "run"));
        let needs = match has_zone_failure(&self.candidate.model) {
            true => format!("{FARGATE_REQUIREMENTS_TEXT}. {UNEVEN_ZONES}"),
            false => FARGATE_REQUIREMENTS_TEXT.to_owned(),
        };
        let text = match self.failure_reason() {
            _ if self.has_untested_objectives => {
                format!("{cost} a month, which is no cheaper, so its objectives were not tested")
            }
            Some(failure) => format!("{cost} a month, but {failure}"),
            None if self.is_best() => format!("{needs}. The lines below describe the best size with nodes"),
            None if self.may_be_best() => format!("{cost} a month, but inconclusive after {runs}. {needs}"),
            None => format!("{cost} a month, and it misses no objective in {runs}"),
        };
        Label::Fargate.entry(text)
    }

    pub fn json(&self) -> Value {
        json!({
            "usd_a_month": self.monthly_cost_usd().map(|usd| (usd * 100.0).round() / 100.0),
            "is_cheapest": self.is_best(),
            "set": self.candidate.changes.sets,
        })
    }

    /// Returns the reason for rejecting Fargate if it misses no objective, but takes down a service that must stay up
    /// or fails in more than 1 run of 10.
    pub fn rejection_beyond_objectives(&self) -> Option<RejectionReason> {
        if run_analysis::missed_objectives(&self.trial).next().is_some() {
            return None;
        }
        let frequent_failures = || FailingRuns::of(&self.trial, &[]).filter(FailingRuns::are_frequent);
        self.outage_rejection().or_else(|| Some(frequent_failures()?.rejection_reason()))
    }

    fn outage_rejection(&self) -> Option<RejectionReason> {
        let down = run_analysis::avoidable_outages(&self.trial);
        let mut text = format!("the fault takes {}", run_analysis::describe_outages(&down));
        if has_zone_failure(&self.candidate.model) {
            text = format!("{text}. {UNEVEN_ZONES}");
        }
        (self.requires_services_up && !down.is_empty()).then(|| RejectionReason::new(Rejection::Downtime, text))
    }

    fn monthly_cost_usd(&self) -> Option<f64> {
        monthly_cost(&self.trial.findings)
    }

    /// Describes the miss, the outage or the defect that rules out Fargate, as text that can follow "but". Returns
    /// `None` if there is none.
    fn failure_reason(&self) -> Option<String> {
        match run_analysis::missed_objectives(&self.trial).next() {
            Some(miss) => Some(format!("it misses an objective: {}", miss.rejection_reason(self.candidate).text)),
            None => {
                self.rejection_beyond_objectives().map(|it| it.text).or(self.added_defect.map(|it| it.text.clone()))
            }
        }
    }
}
