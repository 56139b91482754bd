//! Reads the control plane settings that map to model parameters: the scaling tier, the upgrade policy and the
//! sync period of the HorizontalPodAutoscaler.

use super::findings::Findings;
use super::vpc::nested_field;
use crate::text::problem::did_you_mean;
use crate::text::yaml::{Entry, Node, truncate_for_message};
use sim_eks::Parameters;

/// The control plane scaling tiers. Each entry holds the name in the EKS API (ControlPlaneScalingConfig) and the value
/// of the model parameter `control_plane.tier`.
const SCALING_TIERS: [(&str, &str); 5] =
    [("standard", "standard"), ("tier-xl", "xl"), ("tier-2xl", "2xl"), ("tier-4xl", "4xl"), ("tier-8xl", "8xl")];

/// Each upgrade policy, and whether it enables extended support. Source: eksctl-io/eksctl, `validateSupportType`.
const SUPPORT_TYPES: [(&str, &str); 2] = [("STANDARD", "false"), ("EXTENDED", "true")];

const HPA_SYNC_PERIOD: &str = "hpa.sync_period";
const HPA_SYNC_PERIOD_PATH: [&str; 3] =
    ["kubeControllerManagerConfig", "horizontalPodAutoscalerControllerConfig", "horizontalPodAutoscalerSyncPeriod"];

/// Returns the path and value of each control plane parameter that the file sets.
pub(super) fn read_parameters(root: &Node, findings: &mut Findings<'_>) -> Vec<(String, String)> {
    let tier = nested_field(root, "controlPlaneScalingConfig", "tier");
    let support = nested_field(root, "upgradePolicy", "supportType");
    let read = [
        (
            "control_plane.tier",
            enum_to_parameter_value(tier, "controlPlaneScalingConfig.tier", &SCALING_TIERS, findings),
        ),
        (
            "control_plane.extended_support",
            enum_to_parameter_value(support, "upgradePolicy.supportType", &SUPPORT_TYPES, findings),
        ),
    ];
    let all = read.into_iter().chain([(HPA_SYNC_PERIOD, hpa_sync_period(root, findings))]);
    all.filter_map(|(path, value)| Some((path.to_owned(), value?.to_owned()))).collect()
}

fn hpa_sync_period<'n>(root: &'n Node, findings: &mut Findings<'_>) -> Option<&'n str> {
    let [section, controller, key] = HPA_SYNC_PERIOD_PATH;
    let entry = nested_field(root, section, controller)?.node.get(key)?;
    let text = entry.node.text()?;
    let invalid = |error: String| findings.add_error(entry.line, HPA_SYNC_PERIOD_PATH.join("."), error);
    Parameters::default()
        .set(HPA_SYNC_PERIOD, text)
        .map_err(|error| error.to_string())
        .map_err(invalid)
        .ok()
        .map(|_| text)
}

/// Converts the value of an enum field to the value of a model parameter, using the pairs in `mapping`. An unknown value
/// is reported as an error.
fn enum_to_parameter_value(
    entry: Option<&Entry>,
    field: &str,
    mapping: &[(&'static str, &'static str)],
    findings: &mut Findings<'_>,
) -> Option<&'static str> {
    let entry = entry?;
    let text = entry.node.text()?;
    let found = mapping.iter().find(|(word, _)| *word == text);
    if found.is_none() {
        let names = || mapping.iter().map(|(word, _)| *word);
        let allowed = names().collect::<Vec<_>>().join(", ");
        let hint = did_you_mean(text, names());
        findings.add_error(
            entry.line,
            field,
            format!("expected one of {allowed}, found {}{hint}", truncate_for_message(text)),
        );
    }
    found.map(|(_, value)| *value)
}
