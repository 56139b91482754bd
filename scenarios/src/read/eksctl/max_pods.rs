//! Reads a node group's `maxPods` setting.

use super::creation_options::has_prefix_delegation;
use super::findings::Findings;
use super::instance_types::InstanceSelection;
use super::raw_node_group::RawNodeGroup;
use crate::text::yaml::Node;
use sim_eks::objects::DiagnosticKind;
use sim_eks::preflight::pods_recommended;

/// The largest accepted `maxPods`.
const MAX_PODS_LIMIT: i64 = 1000;

/// A node group's `maxPods` setting.
pub(super) struct MaxPods {
    /// The pod limit per node, if it is set explicitly.
    pub configured: Option<u32>,
    /// Whether the pod limit is independent of the VPC CNI settings. This is false only for a managed node group with
    /// an EKS AMI and no explicit limit. EKS derives the limit of such a group from the VPC CNI settings.
    pub is_independent_of_cni: bool,
}

/// Reads a group's `maxPods`, capped at the EKS limit for managed groups.
pub(super) fn read(
    group: &RawNodeGroup<'_>,
    root: &Node,
    selection: &InstanceSelection,
    findings: &mut Findings<'_>,
) -> MaxPods {
    warn_about_bootstrap_scripts(group, findings);
    let has_custom_ami = group.get("ami").and_then(|ami| ami.node.text()).is_some_and(|ami| ami.starts_with("ami-"));
    let is_set_by_eks = group.managed && !has_custom_ami;
    let mut configured = configured_max_pods(group, findings);
    let eks_limit = selection.types.iter().map(|each| pods_recommended(each.vcpu)).min().filter(|_| is_set_by_eks);
    if let (Some((pods, line, field)), Some(eks_limit)) = (&mut configured, eks_limit)
        && *pods > eks_limit
    {
        let text = format!(
            "EKS limits the nodes of a managed node group without a custom AMI to {eks_limit} pods, found {pods}"
        );
        findings.add_note(DiagnosticKind::IgnoredInput, *line, field.as_str(), text);
        *pods = eks_limit;
    }
    if configured.is_none() && !group.managed && has_prefix_delegation(root) {
        let text = "prefix delegation does not raise the pod limit of self-managed nodes; set the limit here";
        findings.add_note(DiagnosticKind::IgnoredInput, group.node.line, group.path("maxPodsPerNode"), text);
    }
    MaxPods {
        is_independent_of_cni: configured.is_some() || !is_set_by_eks,
        configured: configured.map(|(pods, ..)| pods),
    }
}

/// Returns the value, line and field of `maxPodsPerNode` or `kubeletExtraConfig.maxPods`.
fn configured_max_pods(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) -> Option<(u32, usize, String)> {
    let in_kubelet_config = group.get("kubeletExtraConfig").and_then(|config| config.node.get("maxPods"));
    let (entry, field) = match (group.get("maxPodsPerNode"), in_kubelet_config) {
        (Some(entry), _) if entry.node.integer() != Some(0) => (entry, group.path("maxPodsPerNode")),
        (_, Some(entry)) => (entry, format!("{}.maxPods", group.path("kubeletExtraConfig"))),
        _ => return None,
    };
    match entry.node.integer()? {
        pods @ 1..=MAX_PODS_LIMIT => Some((pods as u32, entry.line, field)),
        pods => {
            let problem = format!("expected 1 to {MAX_PODS_LIMIT} pods, found {pods}");
            findings.add_error(entry.line, field, problem);
            None
        }
    }
}

/// Warns about bootstrap scripts that set `maxPods`. ekssim does not interpret scripts, so it cannot use that value.
fn warn_about_bootstrap_scripts(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) {
    let names = ["max-pods", "maxpods", "max_pods"];
    for field in ["preBootstrapCommands", "overrideBootstrapCommand"] {
        let Some(entry) = group.get(field) else { continue };
        let scripts = std::iter::once(&entry.node).chain(entry.node.items().map(|(_, item)| item));
        let sets_max_pods = |script: &&Node| {
            let text = script.text().unwrap_or_default().to_ascii_lowercase();
            names.iter().any(|name| text.contains(name))
        };
        if let Some(script) = { scripts }.find(sets_max_pods) {
            let text = "the script sets max pods, but scripts are not read; set maxPodsPerNode to the same number";
            findings.add_note(DiagnosticKind::Approximation, script.line, group.path(field), text);
        }
    }
}
