//! Warnings about files that eksctl rejects but that can still be simulated.
//!
//! Source: eksctl-io/eksctl, `pkg/apis/eksctl.io/v1alpha5/validation.go` and `defaults.go`.

use super::findings::Findings;
use super::is_feature_enabled;
use super::node_groups::TranslatedGroup;
use super::raw_node_group::{RawNodeGroup, raw_node_groups};
use super::vpc::{ip_family, nested_field};
use crate::text::yaml::Node;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{AmiFamily, Family, KubernetesVersion};

/// The oldest version of Karpenter that eksctl installs.
const KARPENTER_VERSION_MIN: [u32; 3] = [0, 20, 0];

/// Runs all checks. `node_groups` holds the resolved node groups in file order.
pub(super) fn check(
    root: &Node,
    version: KubernetesVersion,
    node_groups: &[TranslatedGroup],
    findings: &mut Findings<'_>,
) {
    for (group, resolved) in raw_node_groups(root).iter().zip(node_groups) {
        check_ami_family(group, version, findings);
        check_update_config(group, resolved.max, findings);
        check_efa(group, findings);
    }
    check_ipv6_addons(root, findings);
    check_karpenter(root, findings);
}

/// Warns about Amazon Linux 2 on Kubernetes 1.33 and later. A managed node group with a custom AMI gets no warning,
/// because eksctl does not check such groups.
fn check_ami_family(group: &RawNodeGroup<'_>, version: KubernetesVersion, findings: &mut Findings<'_>) {
    let Some(entry) = group.get("amiFamily").filter(|entry| entry.node.text() == Some("AmazonLinux2")) else { return };
    let is_unchecked = group.managed && group.get("ami").is_some();
    if !AmiFamily::AmazonLinux2.is_published_for(version.minor) && !is_unchecked {
        let text = format!(
            "eksctl rejects AmazonLinux2 with Kubernetes {}.{}, because its AMIs end at 1.32; use AmazonLinux2023",
            version.major, version.minor
        );
        findings.add_note(DiagnosticKind::RejectedSetting, entry.line, group.path("amiFamily"), text);
    }
}

fn check_update_config(group: &RawNodeGroup<'_>, max: u32, findings: &mut Findings<'_>) {
    let Some(config) = group.get("updateConfig").filter(|_| group.managed) else { return };
    let count = config.node.get("maxUnavailable");
    let text = match (count, config.node.get("maxUnavailablePercentage")) {
        (Some(_), Some(_)) => "eksctl rejects maxUnavailable together with maxUnavailablePercentage".to_owned(),
        (None, None) => "eksctl rejects it without maxUnavailable or maxUnavailablePercentage".to_owned(),
        _ => {
            let above = count.and_then(|count| count.node.integer()).filter(|count| *count > i64::from(max));
            let Some(count) = above else { return };
            format!("eksctl rejects maxUnavailable {count}, which is above maxSize {max}")
        }
    };
    findings.add_note(DiagnosticKind::RejectedSetting, config.line, group.path("updateConfig"), text);
}

fn check_efa(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) {
    let has_several = |field: &str| group.get(field).is_some_and(|entry| entry.node.items().count() > 1);
    let Some(entry) = group.get("efaEnabled").filter(|entry| entry.node.boolean() == Some(true)) else { return };
    if has_several("availabilityZones") || has_several("subnets") {
        let text = "eksctl rejects EFA in more than one zone or subnet; the simulation puts all nodes in the first";
        findings.add_note(DiagnosticKind::RejectedSetting, entry.line, group.path("efaEnabled"), text);
    }
}

fn check_ipv6_addons(root: &Node, findings: &mut Findings<'_>) {
    let mut add_ons = root.get("addons").into_iter().flat_map(|list| list.node.items());
    let is_coredns = |name: &str| name.eq_ignore_ascii_case("coredns");
    let has_coredns =
        add_ons.any(|(_, add_on)| add_on.get("name").and_then(|name| name.node.text()).is_some_and(is_coredns));
    if ip_family(root) == Family::IPv6 && !has_coredns && !is_feature_enabled(root, "autoModeConfig") {
        let line = nested_field(root, "kubernetesNetworkConfig", "ipFamily").map_or(0, |entry| entry.line);
        let text = "eksctl rejects an IPv6 cluster without coredns in addons, unless it uses EKS Auto Mode";
        findings.add_note(DiagnosticKind::RejectedSetting, line, "kubernetesNetworkConfig.ipFamily", text);
    }
}

fn check_karpenter(root: &Node, findings: &mut Findings<'_>) {
    let Some(entry) = nested_field(root, "karpenter", "version") else { return };
    let text = entry.node.text().unwrap_or_default();
    if parse_version(text).is_some_and(|version| version < KARPENTER_VERSION_MIN) {
        let text = format!("eksctl rejects Karpenter {text}; the oldest version that it installs is 0.20.0");
        findings.add_note(DiagnosticKind::RejectedSetting, entry.line, "karpenter.version", text);
    }
}

/// Parses a version such as `v0.17.1` or `1.2`. Missing components are 0.
fn parse_version(text: &str) -> Option<[u32; 3]> {
    let mut version = [0; 3];
    let release = text.trim().trim_start_matches('v').split(['-', '+']).next()?;
    for (at, part) in release.split('.').enumerate() {
        *version.get_mut(at)? = part.parse().ok()?;
    }
    Some(version)
}
