//! Helm and Argo CD hooks, which run during a release and are not part of the steady state.

use super::field_cursor::FieldCursor;
use super::pod::annotation;

const WORKLOAD_KINDS: [&str; 6] = ["Pod", "Job", "CronJob", "Deployment", "StatefulSet", "DaemonSet"];

/// Whether an object is a Helm or Argo CD hook that has no running pods after the release is complete.
pub(super) fn is_inactive_release_hook(kind: &str, object: FieldCursor<'_>) -> bool {
    if !WORKLOAD_KINDS.contains(&kind) {
        return false;
    }
    let (helm, argo) = (annotation(object, "helm.sh/hook"), annotation(object, "argocd.argoproj.io/hook"));
    let Some(events) = helm.or(argo) else { return false };
    match kind {
        // A cluster dump may have been taken while the hook was running. A hook pod or Job that is still active is
        // therefore imported.
        "Pod" => !matches!(object.text("status.phase"), Some("Running" | "Pending")),
        "Job" => object.count("status.active").unwrap_or(0) == 0,
        _ => {
            let policies = ["helm.sh/hook-delete-policy", "argocd.argoproj.io/hook-delete-policy"];
            let mut policies = policies.into_iter().filter_map(|key| annotation(object, key));
            let is_deleted = policies.any(|policy| policy.to_ascii_lowercase().contains("succeeded"));
            let runs_on_release = |event: &str| {
                let event = event.trim();
                event.ends_with("-install") || event.ends_with("-upgrade") || event.ends_with("Sync")
            };
            is_deleted || !events.split(',').any(runs_on_release)
        }
    }
}
