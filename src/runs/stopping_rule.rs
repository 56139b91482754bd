//! The stopping rules, which decide how many replications of a plan are run. Replications run in batches, and the
//! verdict is evaluated after each batch. Such an evaluation is called an interim analysis.
//!
//! Batching does not change the recorded results. The results include the verdict on each objective, so rendering a
//! report again cannot change a verdict.
//!
//! # Identical runs
//!
//! A target that allows no exception, such as `<= 0`, is missed as soon as one run misses it. Identical runs decide
//! only after 72, or at the limit: after N identical runs, another result can still occur in up to 3/N of all runs. For
//! a target above zero on `cpu.starved` or `cpu.saturated`, 18 runs with zero suffice if `cpu.node.peak` is at most
//! 75 % in all of them. That margin is assumed.

use reports::diagnosis::verdict::limits::is_limit;
use sim_eks::objects::Defect;
use sim_eks::plan::WorkloadClient;
use sim_eks::spec::Spec;
use sim_eks::{Model, Plan, Run};
use sim_study::AnalysisSchedule;

/// The stopping rule for a plan's replications.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum StoppingRule {
    /// Runs until every objective of the plan and its variants is met or missed, or until `limit` is reached. The width
    /// of the confidence intervals depends on `limit`, so raising `limit` can change the verdicts.
    ///
    /// The first batch has the plan's number of `replications`, but at least [`StoppingRule::FIRST`]. Successive
    /// replications cycle through the possible placements of the control plane's instances in zones. The batch size is
    /// rounded up to cover each placement equally often.
    ///
    /// The default limit is [`StoppingRule::TIMES`] times the plan's `replications`. A plan without objectives runs
    /// exactly its `replications`. Without `limit`, so does a plan with only service limits and no fault or change, and a
    /// very large plan with several `replications`. Any other very large plan gets 6 to 18. Without `limit`, a plan with
    /// millions of requests stops at its first missed objective.
    UntilDecided {
        /// The maximum number of replications; `None` for the default.
        limit: Option<u32>,
    },
    /// Runs until the 95 % confidence interval of each objective's metric is narrow enough, or the limit is reached.
    UntilPrecise {
        /// The largest acceptable half-width of the confidence interval, as a fraction of the mean.
        share: f64,
        /// The maximum number of replications; `None` for the default of 576.
        limit: Option<u32>,
    },
    /// Runs exactly this many replications, regardless of the result.
    Exactly(u32),
}

impl Default for StoppingRule {
    fn default() -> StoppingRule {
        StoppingRule::UntilDecided { limit: None }
    }
}

impl StoppingRule {
    /// The minimum number of replications before the verdict on an objective is first evaluated.
    pub const FIRST: u32 = 18;
    /// The first batch of a large scenario that states no `replications`. It is the fewest that give an interval.
    const FIRST_IF_EXPENSIVE: u32 = 6;
    /// The default maximum number of replications, as a multiple of the plan's `replications`.
    pub const TIMES: u32 = 8;
    /// The default maximum number of replications for [`StoppingRule::UntilPrecise`].
    const UNTIL_PRECISE_RUNS_MAX: u32 = 576;
    /// The thresholds for a large cluster, as `[nodes, pods]`. A cluster is large if it reaches either one. One run of
    /// a large cluster takes seconds to minutes, so by default it gets fewer replications.
    const LARGE_CLUSTER_THRESHOLDS: [u32; 2] = [500, 10_000];
    /// The minimum number of application and API requests per run that makes a scenario large.
    const LARGE_REQUEST_COUNT: f64 = 1e7;
    /// The number of such requests from which a miss ends the runs, although other objectives are still inconclusive.
    /// The value is an assumption.
    const COSTLY_REQUEST_COUNT: f64 = 2e6;
    /// The assumed response time, in seconds. It is needed to estimate the request rate of closed-loop users and API
    /// clients, which wait for each response before they send the next request.
    const ASSUMED_RESPONSE_TIME_S: f64 = 0.1;

    /// Sets the maximum number of replications to `limit` if this is the default rule. Any other rule is returned
    /// unchanged.
    pub(crate) fn with_default_limit(self, limit: u32) -> StoppingRule {
        if self == StoppingRule::default() { StoppingRule::UntilDecided { limit: Some(limit) } } else { self }
    }

    /// Returns whether the runs of `model` end once the verdict is MISSED. Deciding the other objectives can take several
    /// times as many runs, which is worth it only if they are cheap or the user has set their number. If the input may
    /// excuse the first miss, a later one decides.
    pub(crate) fn ends_at_first_miss(self, model: &Model) -> bool {
        self == StoppingRule::default()
            && requests_per_run(model) >= Self::COSTLY_REQUEST_COUNT
            && !model.objects.defects.iter().any(Defect::is_gap)
            && !(0..model.deployments.len()).any(|index| Spec::of(model).workload(index).has_assumed_replicas())
    }

    /// Returns the interim analyses for `plan`: the replication counts after which the verdict is evaluated.
    pub(crate) fn interim_analyses(self, plan: &Model) -> AnalysisSchedule {
        let has_steps = Spec::of(plan).steps().next().is_some();
        let cycle_length = Run::round_of(plan).max(1);
        let round_up = |runs: u32| runs.div_ceil(cycle_length).saturating_mul(cycle_length);
        let first = round_up(plan.replications.max(Self::FIRST));
        let up_to = |limit: u32, first: u32| match limit < first {
            true => AnalysisSchedule::once(limit),
            false => AnalysisSchedule::up_to(limit / cycle_length * cycle_length, first),
        };
        match self {
            StoppingRule::Exactly(runs) => AnalysisSchedule::once(runs),
            StoppingRule::UntilPrecise { limit, .. } => {
                up_to(limit.unwrap_or(Self::UNTIL_PRECISE_RUNS_MAX), round_up(first.max(2 * Self::FIRST)))
            }
            StoppingRule::UntilDecided { .. } if !has_objectives(plan) => AnalysisSchedule::once(plan.replications),
            StoppingRule::UntilDecided { limit: Some(limit) } => up_to(limit, first),
            StoppingRule::UntilDecided { limit: None }
                if !has_steps && plan.objectives.iter().all(is_limit) && plan.variants.is_empty() =>
            {
                // Without a step, only an autoscaler moves pods.
                let is_left_to_chance = plan.replications == 1 && plan.autoscaler.is_some();
                AnalysisSchedule::once(if is_left_to_chance { Self::FIRST_IF_EXPENSIVE } else { plan.replications })
            }
            StoppingRule::UntilDecided { limit: None } if is_expensive_to_simulate(plan) => match plan.replications {
                1 if has_steps => AnalysisSchedule::up_to(Self::FIRST, Self::FIRST_IF_EXPENSIVE),
                1 => AnalysisSchedule::once(Self::FIRST_IF_EXPENSIVE),
                stated => AnalysisSchedule::once(stated),
            },
            StoppingRule::UntilDecided { limit: None } => up_to(default_max_replications(plan).max(first), first),
        }
    }
}

/// Returns the default maximum number of replications, which is a multiple of the plan's `replications`. If
/// `replications` has its default value of 1, [`StoppingRule::FIRST`] is multiplied instead.
fn default_max_replications(plan: &Plan) -> u32 {
    let replications = if plan.replications > 1 { plan.replications } else { StoppingRule::FIRST };
    replications.saturating_mul(StoppingRule::TIMES)
}

fn has_objectives(plan: &Plan) -> bool {
    !plan.objectives.is_empty() || plan.variants.iter().any(|variant| !variant.plan.objectives.is_empty())
}

pub(crate) fn is_expensive_to_simulate(plan: &Plan) -> bool {
    is_large_cluster(plan) || requests_per_run(plan) >= StoppingRule::LARGE_REQUEST_COUNT
}

pub(super) fn is_large_cluster(plan: &Plan) -> bool {
    let pods: u64 = plan.deployments.iter().map(|deployment| u64::from(deployment.replicas)).sum();
    let [nodes_max, pods_max] = StoppingRule::LARGE_CLUSTER_THRESHOLDS;
    plan.cluster.nodes() >= nodes_max || pods >= u64::from(pods_max)
}

/// Estimates the requests of the application traffic and of the API clients in the cluster.
fn requests_per_run(plan: &Plan) -> f64 {
    let response_time_s = StoppingRule::ASSUMED_RESPONSE_TIME_S;
    let api_rate = |client: &WorkloadClient| {
        let unthrottled = f64::from(client.workers) / (client.interval.as_secs_f64() + response_time_s);
        f64::from(client.replicas.unwrap_or(plan.cluster.nodes())) * unthrottled.min(client.qps as f64)
    };
    let application_rates = plan.traffic.sources.iter().map(|source| source.demand.rates(response_time_s)[0]);
    application_rates.chain(plan.workloads.iter().map(api_rate)).sum::<f64>() * plan.duration.as_secs_f64()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batches_of(scenario: &str) -> Vec<u32> {
        let model = crate::Simulation::new(scenario).load().expect("a built-in scenario");
        StoppingRule::default().interim_analyses(&model).iter().map(|analysis| analysis.runs).collect()
    }

    #[test]
    fn flood_of_api_requests_gets_only_the_replications_of_its_scenario() {
        assert_eq!(batches_of("operator-hot-loop"), [3]);
        assert_eq!(batches_of("zone-outage"), [18, 36, 72, 144]);
    }
}
