//! The calls that databases and other dependencies must take as the traffic grows.

use super::experience::has_known_traffic;
use super::limits::limit::{Kind, Usage};
use reports::significant;
use scenarios::growth::ASSUMED_RESPONSE_TIME_S;
use sim_eks::Model;
use sim_eks::objects::{Dependency, DependencyKind};

/// What settles [`unknown_capacity`], as an imperative.
pub(crate) const STATE_CAPACITY: &str = "state the dependency's workers and latency";

/// Returns each dependency that the stated traffic calls, with its calls per second at the peak.
fn called(model: &Model) -> impl Iterator<Item = (&Dependency, f64)> {
    let has_calls = has_known_traffic(model) && !model.objects.dependencies.is_empty();
    let rates = if has_calls { model.peak_dependency_calls(ASSUMED_RESPONSE_TIME_S) } else { Vec::new() };
    model.objects.dependencies.iter().zip(rates).filter(|(_, rate)| *rate > 0.0)
}

/// Returns the use of each dependency whose capacity is stated, after `growth`.
pub(crate) fn usage(model: &Model, growth: f64) -> Vec<Usage> {
    let mut usage = Vec::new();
    for (dependency, rate) in called(model) {
        // Operations have their own times, so only the runs show the capacity then.
        let has_operations =
            model.objects.traffic.servers.get(&dependency.name).is_some_and(|it| !it.operations.is_empty());
        let Some(workers) = dependency.workers.filter(|_| !has_operations) else { continue };
        let capacity = f64::from(workers) / dependency.latency.mean();
        let name = format!("{}, {} calls/s", dependency.name, significant(capacity, 3));
        usage.push(Usage::new(Kind::Dependency, name, rate * growth, capacity, "calls queue, and then fail"));
    }
    usage
}

/// Returns the dependencies that run on one primary and state no capacity, each with its calls per second today.
pub(crate) fn without_capacity(model: &Model) -> Vec<(&str, f64)> {
    let unknown = called(model).filter(|(it, _)| it.workers.is_none() && it.kind != DependencyKind::Regional);
    unknown.map(|(dependency, rate)| (dependency.name.as_str(), rate)).collect()
}

/// Returns a sentence on the calls that the busiest of those must take after `growth`.
pub(crate) fn unknown_capacity(model: &Model, growth: f64) -> Option<String> {
    let all = without_capacity(model);
    let (name, rate) = all.iter().max_by(|a, b| a.1.total_cmp(&b.1))?;
    let others = if all.len() > 1 { ", or the other dependencies," } else { "" };
    Some(format!(
        "The calls to {name} rise from {} to {} a second, and nothing says how many it{others} can serve",
        significant(*rate, 3),
        significant(rate * growth, 3)
    ))
}

/// Returns a sentence on a dependency that gets more calls after `growth` than it can serve.
pub(crate) fn overloaded(model: &Model, growth: f64) -> Option<String> {
    let usage = usage(model, growth).into_iter().find(|it| it.is_exceeded)?;
    Some(format!(
        "A dependency gets {} calls a second, which is more than it can serve: {}",
        significant(usage.needed, 3),
        usage.name
    ))
}
