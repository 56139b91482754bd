//! Infers a scenario's subject and key metrics from its faults, changes and objectives. The scenario's free-text
//! `question` field is not used.

use crate::answer::headline::{self, clause};
use crate::diagnosis::variants::survivor_bias;
use crate::diagnosis::verdict::limits::is_before_incident;
use crate::diagnosis::{Judgement, Report, Verdict};
use crate::results::numbers::without_interval;
use crate::results::{VerdictStatus, summary};
use sim_eks::record::is_about_requests;
use sim_kernel::CompactSort;
use sim_study::{Estimate, Findings};

/// The subject of a scenario. It determines which table the short answer shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    /// Workloads, their replicas, and the time that they take to recover or scale out.
    Services,
    /// Application requests.
    Requests,
    /// The Kubernetes API and its clients.
    Api,
}

/// The subject of a scenario, and the objective and metrics that its summary focuses on.
pub(crate) struct Focus<'r> {
    /// The most important of the objectives that determine the overall verdict.
    pub deciding_objective: Option<&'r Judgement>,
    /// The estimate of the metric that best shows the effect of the scenario's faults and changes.
    pub main_effect_metric: Option<&'r Estimate>,
    /// The estimates of the objectives' metrics, the most important first. Empty unless all objectives are met.
    pub met_objective_estimates: Vec<&'r Estimate>,
    pub subject: Subject,
    /// The objective on the main effect, or else the first that is not a limit. `None` unless all objectives are met.
    main_met_objective: Option<&'r Judgement>,
}

impl<'r> Focus<'r> {
    pub fn infer(report: &'r Report, verdict: &'r Verdict) -> Focus<'r> {
        let deciding = verdict.deciding().first().copied();
        let has_steps = !report.schedule().is_empty();
        let effect = headline::effect_estimates(report).into_iter().next().filter(|_| {
            has_steps || deciding.is_none() || crate::diagnosis::verdict::limits::states_no_objective(report.spec())
        });
        let objective_metric = deciding.map(|first| first.objective.measure.as_str());
        let effect_metric = effect.map(|effect| effect.name.as_str());
        let is_met = deciding.is_none_or(|first| first.outcome == VerdictStatus::Met);
        let lead = if is_met { effect_metric.or(objective_metric) } else { objective_metric };
        let subject = match lead.map(subject_of_metric) {
            // Without an objective on the API, its latency matters less than a public service that is down.
            Some(Subject::Api)
                if objective_metric == Some(sim_eks::record::SERVICES_OVER_LIMIT) && has_paused_service(report) =>
            {
                Subject::Services
            }
            Some(Subject::Services) | None if effect_metric.map(subject_of_metric) == Some(Subject::Api) => {
                Subject::Api
            }
            Some(Subject::Services) | None if report.plan.has_traffic() => Subject::Requests,
            subject => subject.unwrap_or(Subject::Services),
        };
        let met = verdict.deciding().into_iter().filter(|entry| {
            is_met
                && entry.objective.variant.is_none()
                && !crate::diagnosis::verdict::limits::is_limit(&entry.objective)
                && !(report.blast_radius.limits.is_some() && is_before_incident(&entry.objective.measure))
        });
        let met: Vec<&Judgement> = met.collect();
        let on_effect = met.iter().find(|entry| Some(entry.objective.measure.as_str()) == effect_metric);
        Focus {
            main_met_objective: on_effect
                .or(met.first())
                .copied()
                .or(deciding.filter(|first| first.objective.variant.is_some())),
            deciding_objective: deciding,
            main_effect_metric: effect,
            met_objective_estimates: met.iter().filter_map(|entry| entry.estimate.as_ref()).collect(),
            subject,
        }
    }

    /// Returns the objective that determines the overall verdict, or `None` if that objective is met.
    pub fn unmet_objective(&self) -> Option<&'r Judgement> {
        self.deciding_objective.filter(|first| first.outcome != VerdictStatus::Met)
    }

    /// Returns whether the conclusion starts with the services and their limits, because nothing is unmet.
    pub fn leads_with_services(&self, report: &Report) -> bool {
        let is_left_to_limits = self.main_met_objective.is_none()
            && report.plan.objectives.iter().any(|it| is_before_incident(&it.measure));
        self.unmet_objective().is_none()
            && report.blast_radius.limits.is_some()
            && (self.subject == Subject::Services || is_left_to_limits)
    }

    /// Returns the objective that the conclusion states.
    pub fn stated_objective(&self) -> Option<&'r Judgement> {
        self.unmet_objective().or(self.main_met_objective)
    }

    /// Returns the names of the metrics on which to compare the variants. The metric of an unmet objective comes first.
    /// It is followed by the metrics in which a variant differs from the base plan.
    pub fn comparison_metrics(&self, report: &'r Report) -> Vec<&'r str> {
        let objectives = &report.plan.objectives;
        let missed_metrics = |findings: &Findings| {
            let judgements = crate::diagnosis::judge_all(objectives, findings).into_iter().zip(objectives);
            judgements
                .filter(|(entry, _)| entry.outcome == VerdictStatus::Missed && entry.objective.decides())
                .map(|(_, entry)| entry.measure.as_str())
                .collect::<Vec<_>>()
        };
        let deciding = self.deciding_objective.map(|first| first.objective.measure.as_str());
        let mut names: Vec<&str> = Vec::new();
        match self.main_effect_metric {
            Some(effect) if is_client_outage_metric(&effect.name) => names.extend(worst_client_outage_metric(report)),
            Some(effect) if objectives.iter().any(|objective| objective.measure == effect.name) => {
                names.push(&effect.name)
            }
            _ => {}
        }
        names.extend(report.variants.iter().flat_map(|variant| missed_metrics(&variant.findings)));
        names.extend(deciding.into_iter().chain(objectives.iter().map(|objective| objective.measure.as_str())));
        names.extend(headline::effect_estimates(report).into_iter().map(|effect| effect.name.as_str()));
        names.push("workload.downtime");
        let first = names[0];
        names.retain(|name| has_variant_difference(report, name));
        names.splice(..0, self.unmet_objective().map(|unmet| unmet.objective.measure.as_str()));
        if names.is_empty() {
            // No variant differs in any metric. That is worth reporting too, so list the main metrics anyway.
            names.push(first);
            names.extend(worst_client_outage_metric(report).filter(|_| affects_api_clients(report)));
            names.extend(objectives.iter().map(|objective| objective.measure.as_str()));
        }
        let mut seen = std::collections::BTreeSet::new();
        names.retain(|name| seen.insert(*name));
        names
    }
}

fn has_paused_service(report: &Report) -> bool {
    let mut services = report.blast_radius.limits.iter().flat_map(|limits| &limits.services);
    services.any(|service| service.is_public && !service.is_brief())
}

fn subject_of_metric(metric: &str) -> Subject {
    let api_prefixes = ["api.", "client.", "etcd.", "slo.", "controllers.", "control_plane.", "ci.", "exec."];
    match () {
        () if is_about_requests(metric) => Subject::Requests,
        () if api_prefixes.iter().any(|family| metric.starts_with(family)) => Subject::Api,
        () => Subject::Services,
    }
}

pub(crate) fn is_client_outage_metric(metric: &str) -> bool {
    metric.starts_with("api.outage.") || metric.starts_with("client.") && metric.ends_with(".outage")
}

/// Returns whether a run's faults and changes affect API clients.
fn affects_api_clients(report: &Report) -> bool {
    headline::effect_estimates(report).iter().any(|effect| is_client_outage_metric(&effect.name))
}

/// Returns each API client with the estimate of its longest outage. The client with the longest outage comes first.
pub(crate) fn longest_outage_per_client(findings: &Findings) -> Vec<(&str, &Estimate)> {
    let mut clients: Vec<(&str, &Estimate)> = Vec::new();
    for estimate in findings.total.iter().filter(|estimate| estimate.mean.is_some()) {
        clients.extend(headline::client_of_outage_metric(&estimate.name).map(|name| (name, estimate)));
    }
    clients.compact_sort_by(|(_, a), (_, b)| b.mean.unwrap_or(0.0).total_cmp(&a.mean.unwrap_or(0.0)));
    clients
}

/// Returns the outage metric of the worst-affected client in the plan or in any variant.
fn worst_client_outage_metric(report: &Report) -> Option<&str> {
    let all = std::iter::once(&report.findings).chain(report.variants.iter().map(|variant| &variant.findings));
    let worst = all.filter_map(|findings| Some(longest_outage_per_client(findings).first()?.1));
    worst.max_by(|a, b| a.mean.unwrap_or(0.0).total_cmp(&b.mean.unwrap_or(0.0))).map(|estimate| estimate.name.as_str())
}

/// Returns whether any variant differs from the base plan in `metric`. The difference must be statistically significant
/// and visible after rounding. A latency that is lower only because more requests fail does not count.
pub(crate) fn has_variant_difference(report: &Report, metric: &str) -> bool {
    let metric = report.findings.pooled_or_same(metric);
    let Some(base) = summary::find_estimate(&report.findings.total, metric) else { return false };
    report.variants.iter().any(|variant| {
        let (in_variant, change) = (
            summary::find_estimate(&variant.findings.total, metric),
            summary::find_estimate(&variant.differences, metric),
        );
        let is_significant =
            change.is_some_and(|entry| entry.mean.is_some_and(|mean| mean.abs() > entry.half_width.unwrap_or(0.0)));
        let is_visible = in_variant.is_some_and(|in_variant| {
            without_interval(&clause::format_mean(in_variant)) != without_interval(&clause::format_mean(base))
        });
        is_significant && is_visible && !survivor_bias::is_biased(metric, &report.findings, &variant.findings)
    })
}
