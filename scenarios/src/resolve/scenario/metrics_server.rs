//! Decides whether the HPAs have a source for their CPU and memory metrics.
//!
//! EKS does not install metrics-server, but eksctl does by default. Source: eksctl's documentation, usage/addons.md.

use crate::tables::fields::Fields;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind, Effect, Metric};
use sim_eks::plan::CreationOptions;
use sim_eks::spec::Spec;

const KEY: &str = "metrics_server";

/// Takes the resource metrics from every HPA if the input shows that nothing serves them, and otherwise notes the
/// assumption. Call it once the HPAs are resolved.
pub(super) fn resolve(file: &Fields, options: &CreationOptions, model: &mut Model) {
    let is_resource = |metric: &Metric| matches!(metric, Metric::Resource { .. });
    let hpas = model.pod_autoscalers().into_iter().enumerate();
    let hpas = Vec::from_iter(hpas.filter_map(|(index, hpa)| {
        Some((model.workload_full_name(index), hpa.filter(|it| it.metrics.iter().any(is_resource))?))
    }));
    let is_installed =
        Spec::of(model).metrics_server().is_some() || options.addons.iter().any(|(name, _)| name == "metrics-server");
    let stated = file.flag(KEY).copied();
    if hpas.is_empty() || is_installed || stated == Some(true) {
        return;
    }
    let names = short_list(hpas.iter().map(|(name, _)| name), 3, ListStyle::And);
    // Input that was not read may install it, and keeps the verdict from being MET anyway.
    let has_unread_input = model.diagnostics.iter().any(|it| it.kind.effect() == Effect::Unjudged);
    if stated.is_none() && (!options.no_default_addons || has_unread_input) {
        let text =
            format!("assumed to be installed, which the HPA of {names} needs. If it is not, use --set {KEY}=false");
        let has_load = file.has("traffic") || file.has("measured");
        model.diagnostics.extend(has_load.then(|| Diagnostic::new(DiagnosticKind::AppliedDefault, "", KEY, text)));
        return;
    }
    for (name, mut hpa) in hpas {
        for metric in &mut hpa.metrics {
            if let Metric::Resource { resource, .. } = metric {
                *metric = Metric::Failed(format!("{} without metrics-server", resource.name()));
            }
        }
        model.objects.pod_autoscalers.retain(|other| other.workload != name);
        hpa.workload = name;
        model.objects.pod_autoscalers.push(hpa);
    }
    let text = format!(
        "nothing installs metrics-server, so the HPA of {names} does not scale on CPU or memory. If something else does, \
         use --set {KEY}=true"
    );
    model.diagnostics.push(Diagnostic::new(DiagnosticKind::NoPodScaling, "", "HorizontalPodAutoscaler", text));
}

/// Returns whether an HPA with a known load relies on a metrics-server that is not in the input.
pub fn is_metrics_server_assumed(model: &Model) -> bool {
    model.diagnostics.iter().any(|it| it.kind == DiagnosticKind::AppliedDefault && it.field == KEY)
}
