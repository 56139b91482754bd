//! Explains the outages and losses of a service that show in its requests, whether these are stated or synthetic.

use super::context::{FailureEpisode, SendTimeRange, TrafficContext};
use super::{overload, weighted_episode_causes};
use crate::diagnosis::Part;
use crate::diagnosis::analysis::metrics::scale_to_total;
use crate::diagnosis::analysis::pods::{IndexedRun, only_fails_probes};
use sim_eks::model::CallGraph;
use sim_eks::record::{RequestLoss, SYNTHETIC_LOSS};

/// Returns the causes of the requests to `service` that failed during `span`. Amounts are relative weights.
pub(in crate::diagnosis::analysis) fn failure_causes(
    run: &IndexedRun<'_>,
    service: &str,
    span: SendTimeRange,
) -> Vec<Part> {
    let losses = run.record.details.request_losses.iter().filter(|loss| loss.service == service);
    losses.flat_map(|loss| causes_of_loss(run, loss, span)).collect()
}

/// Splits the loss of each service's synthetic requests by cause. Amounts are in seconds, and only the largest loss
/// has an impact on [`SYNTHETIC_LOSS`].
pub(in crate::diagnosis::analysis) fn diagnose_synthetic_loss(run: &IndexedRun<'_>) -> Vec<Part> {
    let mut parts = Vec::new();
    for loss in run.record.details.request_losses.iter().filter(|loss| loss.counts_as_synthetic_loss()) {
        let seconds = loss.lost.as_secs_f64();
        let weight = if run.metric_value(SYNTHETIC_LOSS) == Some(seconds) { 1.0 } else { 0.0 };
        let causes = scale_to_total(seconds, causes_of_loss(run, loss, run.measured_period()));
        parts.extend(causes.into_iter().map(|part| Part { impact: part.impact * weight, ..part }));
    }
    parts
}

/// Returns the causes of an overload of `workload` that explains its outage during `span`, if there is one. Failed
/// probes and health checks are then only symptoms. Amounts are relative weights.
pub(in crate::diagnosis::analysis) fn overload_causes(
    run: &IndexedRun<'_>,
    workload: usize,
    span: SendTimeRange,
) -> Option<Vec<Part>> {
    let server = run.model.traffic.servers.iter().rposition(|server| server.deployment == workload)?;
    let waits = run.pod_waits_of(workload).into_iter().flat_map(|waits| &waits.waits);
    let losses = waits.filter(|wait| wait.lost_on.is_some() && !only_fails_probes(wait));
    let recent = losses.filter(|wait| wait.from() <= span.0 && span.0 < wait.until + overload::OVERLOAD_AFTERMATH);
    let lost_at = |at| recent.clone().filter(|wait| wait.from() <= at && at < wait.until).count() as u32;
    let lost = recent.clone().map(|wait| lost_at(wait.from())).max().unwrap_or(0);
    overload::explain_collapse(&TrafficContext::new(run.model, run.record), server, span, lost)
}

fn causes_of_loss(run: &IndexedRun<'_>, loss: &RequestLoss, (from, until): SendTimeRange) -> Vec<Part> {
    let context = match (loss.is_synthetic, run.synthetic_model()) {
        (false, _) => TrafficContext::new(run.model, run.record),
        (true, Some(model)) => TrafficContext::of_synthetic_requests(model, run.record),
        (true, None) => return Vec::new(),
    };
    let calls = CallGraph::of(context.model);
    let flows = context.flows.iter().enumerate().filter(|(_, flow)| loss.senders.contains(&flow.sender));
    // What fails through a guessed call is no part of a loss.
    let senders = Vec::from_iter(flows.map(|(index, flow)| (&flow.sender, calls.guessed_servers(index))));
    let is_selected = |FailureEpisode { run_totals: failed, .. }: &&FailureEpisode<'_>| {
        senders.iter().any(|(sender, guessed)| **sender == failed.sender && !guessed.contains(&failed.at))
    };
    let episodes: Vec<FailureEpisode<'_>> = context.episodes.iter().filter(is_selected).copied().collect();
    let counts = episodes.iter().map(|episode| episode.count_between(from, until)).collect();
    let members = run.model.objects.service_map.selected.get(&loss.service);
    let workload = members.and_then(|members| members.first()).unwrap_or(&loss.service);
    let parts = weighted_episode_causes(&context, &episodes, counts).into_iter();
    parts.map(|part| Part { workload: Some(workload.clone()), ..part }).collect()
}
