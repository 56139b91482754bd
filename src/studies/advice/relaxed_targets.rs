//! The targets that a cluster meets as it is, with which a team accepts a miss that has no fix.

use crate::studies::shared::fixes::Assessment;
use reports::{Judgement, VerdictStatus, judge_all};
use sim_eks::internal::HarmKind;
use sim_eks::record::LimitStatus;
use sim_study::Unit;

/// How much worse than the worst run a relaxed target is, so that other seeds meet it too.
const MARGIN: f64 = 1.25;

/// Returns the `--set` arguments that relax every missed objective. `None` if none is missed, or one has no value.
pub(super) fn settings(today: &Assessment) -> Option<Vec<String>> {
    let mut sets = Vec::new();
    for judgement in judge_all(&today.model.objectives, &today.findings) {
        let metric = &judgement.objective.measure;
        match judgement.outcome {
            VerdictStatus::Missed if metric == HarmKind::Outage.metric() => sets.extend(service_limits(today)),
            VerdictStatus::Missed => sets.push(format!("objectives.{metric:?}={}", target(&judgement)?)),
            _ => {}
        }
    }
    (!sets.is_empty()).then_some(sets)
}

fn service_limits(today: &Assessment) -> impl Iterator<Item = String> {
    let services = today.blast_radius.limits.iter().flat_map(|limits| &limits.services);
    services.filter(|service| service.status == LimitStatus::Over).map(|service| {
        let longest_s = service.longest_downtime_s.unwrap_or(service.downtime_s);
        let limit = if service.is_unfinished { "none".to_owned() } else { duration_above(longest_s * MARGIN) };
        format!("service_limits.services.{:?}={limit}", service.name)
    })
}

fn target(judgement: &Judgement) -> Option<String> {
    let estimate = judgement.estimate.as_ref()?;
    let [low, high] = estimate.range.or(estimate.mean.map(|mean| [mean; 2]))?;
    Some(match (judgement.objective.is_upper(), estimate.unit) {
        (true, Unit::Seconds) => format!("<={}", duration_above(high * MARGIN)),
        (true, Unit::Share) => format!("<={}%", ((high * MARGIN).min(1.0) * 1e4).ceil() / 100.0),
        (true, Unit::Usd) => format!("<={} USD", (high * MARGIN).ceil()),
        (true, _) => format!("<={}", (high * MARGIN).ceil()),
        (false, Unit::Share) => format!(">={}%", ((1.0 - (1.0 - low) * MARGIN).max(0.0) * 1e4).floor() / 100.0),
        (false, Unit::Count | Unit::PerSecond) => format!(">={}", (low / MARGIN).floor()),
        (false, _) => return None,
    })
}

fn duration_above(seconds: f64) -> String {
    match seconds {
        ..2.0 => format!("{}ms", (seconds * 1e3).ceil()),
        ..120.0 => format!("{}s", seconds.ceil()),
        _ => format!("{}m", (seconds / 60.0).ceil()),
    }
}
