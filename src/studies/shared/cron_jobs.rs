//! Finds the CronJobs that can never run. One has pods in a model only if it is due during the run.

use sim_eks::Model;
use sim_eks::plan::AutoscalerKind;
use sim_eks::preflight::rejected_by_tag_templates;
use sim_eks::spec::Spec;
use sim_kernel::SortedMap;

use super::settings::quote_path_segment;

/// Returns the setting that makes a CronJob due early in a run.
pub(crate) fn make_due(name: &str) -> String {
    format!("jobs.{}.schedule=*/15 * * * *", quote_path_segment(name))
}

/// Returns the due CronJobs that get no node, by name, each with one of its Jobs and a clause that says why.
pub(crate) fn without_node(model: &Model) -> SortedMap<String, (usize, String)> {
    let mut found =
        Vec::from_iter(sim_eks::preflight::fits_no_node(model).into_iter().map(|it| (it.workload, it.message)));
    for (workload, group) in rejected_by_tag_templates(model) {
        found.push((
            workload,
            format!("node group {} lacks the tags to scale from zero", model.cluster.class_name(group)),
        ));
    }
    let mut autoscalers = model.autoscaler.iter().chain(&model.objects.node_autoscaling.second);
    let grows = autoscalers.any(|it| matches!(it.kind, AutoscalerKind::ClusterAutoscaler { .. }));
    for (workload, fitting) in sim_eks::preflight::fitting_groups(model).into_iter().enumerate() {
        let mut groups = fitting.iter().map(|group| &model.cluster.node_groups[*group]);
        if !groups.any(|it| it.desired > 0 || it.pool.is_some() || grows && it.max > 0)
            && model.cluster.fargate_profile_of(&model.deployments[workload]).is_none()
        {
            found.push((workload, "its node groups are empty, and no autoscaler adds a node".to_owned()));
        }
    }
    let mut by_name = SortedMap::new();
    for (workload, reason) in found {
        let name = Spec::of(model).workload(workload).declared_name();
        let text = format!("no node can run the pods of {name}: {}", reason.trim_end_matches('.'));
        if model.objects.cron_jobs.contains(&name) {
            by_name.entry(name).or_insert((workload, text));
        }
    }
    by_name
}
