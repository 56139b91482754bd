//! Smaller CPU requests for the workloads that use little of theirs. Only the owner knows whether the measurement saw the peak.

use super::rejection_reason::format_name_list;
use super::replicas::WorkloadChange;
use crate::studies::shared::settings::workload_setting;
use scenarios::audience::is_application;
use scenarios::measured::peak_usage_per_pod;
use scenarios::quantity::show_cpu;
use sim_eks::Model;
use sim_eks::spec::Spec;

/// The ratio of an offered request to the usage at the measured peak. It leaves room for the load of a lost zone. This and
/// the next two values are assumptions.
const REQUEST_PER_USAGE: u64 = 2;
/// The smallest request that is offered, and the step in which requests grow, in millicores.
const REQUEST_STEP: u64 = 50;
/// The share of all CPU requests that must be freed for a second search to be worthwhile.
const WORTHWHILE_SHARE: f64 = 0.2;

/// Returns the requests to offer. A workload with an HPA keeps its own, because they set the HPA's target, and so does one
/// with several containers.
pub(super) fn offer(model: &Model) -> Option<WorkloadChange> {
    let (mut settings, mut texts, mut freed) = (Vec::new(), Vec::new(), 0);
    for (index, usage) in peak_usage_per_pod(model) {
        let Some((planned, used)) = model.deployments.get(index).zip(usage.milli_cpu) else { continue };
        let (requested, offered) =
            (planned.requests.milli_cpu, (used * REQUEST_PER_USAGE).max(1).next_multiple_of(REQUEST_STEP));
        let is_plain = !Spec::of(model).workload(index).has_hpa() && model.containers_of(index).len() <= 1;
        if 2 * offered <= requested && is_plain && planned.control.job.is_none() && is_application(model, index) {
            freed += (requested - offered) * u64::from(planned.replicas);
            settings.push((workload_setting(model, index, "cpu"), show_cpu(offered)));
            texts.push(format!(
                "{} ({} of {} CPU)",
                model.workload_full_name(index),
                show_cpu(used),
                show_cpu(requested)
            ));
        }
    }
    let total: u64 = model.deployments.iter().map(|it| it.requests.milli_cpu * u64::from(it.replicas)).sum();
    (freed as f64 > WORTHWHILE_SHARE * total as f64)
        .then(|| WorkloadChange { settings, text: format_name_list(&texts) })
}
