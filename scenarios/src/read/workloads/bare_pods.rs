//! Imports bare pods, which have no controller. Identical pods with numbered names, such as `load-0` to `load-999`,
//! become one workload.

use super::buffered_diagnostics::{BufferedDiagnostics, display_name};
use super::field_cursor::FieldCursor;
use super::observed_pods::{ObservedPod, mark_if_run_to_completion};
use super::pod::Pod;
use super::registry::{Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, WorkloadSource};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;

/// A group of identical pods.
#[derive(Debug)]
struct BarePodGroup {
    /// The alphabetically first pod name.
    first_pod_name: String,
    pod_count: u64,
    pod: Pod,
}

/// The bare pods, by namespace and name prefix.
#[derive(Debug, Default)]
pub(super) struct BarePods(SortedMap<(String, String), Vec<BarePodGroup>>);

impl BarePods {
    /// Adds a pod to the group of identical pods with the same name prefix, or starts a new group.
    pub fn import_pod(&mut self, object: FieldCursor<'_>, namespace: String, name: String) {
        let mut pod = Pod::read(object, &namespace, BufferedDiagnostics::new(display_name("Pod", &namespace, &name)));
        mark_if_run_to_completion(&mut pod, object);
        let observed_pod = pod.has_passed_admission.then(|| ObservedPod::read(object, &pod));
        pod.observed_pods.extend(observed_pod);
        let stem = object.text("metadata.generateName").unwrap_or(name.trim_end_matches(|c: char| c.is_ascii_digit()));
        let stem = stem.trim_end_matches('-').to_owned();
        let all = self.0.entry((namespace, stem)).or_default();
        match all.iter_mut().find(|group| group.pod.is_equivalent(&pod)) {
            Some(group) => {
                group.pod_count += 1;
                // The alphabetically first pod represents the group, so that the order of the input does not matter.
                if name < group.first_pod_name {
                    group.first_pod_name = name;
                    std::mem::swap(&mut group.pod, &mut pod);
                }
                group.pod.observed_pods.append(&mut pod.observed_pods);
            }
            None => all.push(BarePodGroup { first_pod_name: name, pod_count: 1, pod }),
        }
    }

    /// Converts each group of identical pods to a Deployment with `bare_pods`, whose lost pods are not replaced.
    pub fn finish(&mut self, registry: &mut WorkloadRegistry) {
        for ((namespace, stem), all) in std::mem::take(&mut self.0) {
            let is_only_group = all.len() == 1;
            for mut group in all {
                let name = if is_only_group && group.pod_count > 1 && !stem.is_empty() {
                    stem.clone()
                } else {
                    group.first_pod_name
                };
                let text = "this pod has no controller, so it is not replaced when it is lost. It counts as a service only \
                     if a Service selects it";
                let line = group.pod.scenario_table.line();
                group.pod.diagnostics.warn(DiagnosticKind::CommonWeakness, line, text);
                group.pod.scenario_table.set_flag("bare_pods", line, true);
                let key = WorkloadKey { namespace: namespace.clone(), kind: WorkloadKind::Deployment, name };
                let workload =
                    Workload { source: WorkloadSource::Pods, replicas: Some(group.pod_count), pod: group.pod };
                registry.workloads.entry(key).or_insert(workload);
            }
        }
    }
}
