//! Kubernetes versions and control plane settings.

use super::{cluster_config, data_path, note_locations, parse_valid};
use crate::load;
use scenarios::Request;
use scenarios::eksctl::parse;
use sim_eks::Plan;
use sim_eks::plan::NoteKind;
use sim_eks::quantity::Tier;
use std::path::Path;

fn config_with_version(version: &str) -> String {
    cluster_config("eu-west-1", "").replace("\"1.34\"", version)
}

#[test]
fn eks_supports_versions_1_32_to_1_37() {
    for minor in 32..=37 {
        let file = parse_valid(&config_with_version(&format!("\"1.{minor}\"")));
        assert_eq!(file.cluster.version.minor, minor);
        assert!(note_locations(&file, NoteKind::Warning).is_empty(), "1.{minor}");
    }
    for minor in [31, 38] {
        let file = parse_valid(&config_with_version(&format!("\"1.{minor}\"")));
        assert_eq!(note_locations(&file, NoteKind::Warning), ["4 metadata.version"], "1.{minor}");
    }
}

/// For `auto`, eksctl uses its built-in default version. For `latest`, it asks EKS for the newest version.
#[test]
fn latest_selects_the_newest_version_and_auto_the_eksctl_default() {
    assert_eq!(parse_valid(&config_with_version("latest")).cluster.version.minor, 37);
    assert_eq!(parse_valid(&config_with_version("auto")).cluster.version.minor, 34);
}

fn load_plan(file: &str, sets: &[&str]) -> Plan {
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    let cluster = data_path(file);
    load(&Request { scenario: "az-failure", cluster: Some(&cluster), sets: &sets, still: false })
        .unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn control_plane_tier_in_the_file_is_applied() {
    let tiered = load_plan("own/auto-mode.yaml", &[]);
    assert_eq!(tiered.parameters.control_plane.tier, Tier::Xl);
    assert!(tiered.parameters.control_plane.usd_per_hour > 1.0, "the tier sets the price");
    let file = parse_valid(&cluster_config("eu-west-1", "controlPlaneScalingConfig: {tier: standard}"));
    assert_eq!(file.wishes.parameters, [("control_plane.tier".to_owned(), "standard".to_owned())]);
    assert!(note_locations(&file, NoteKind::NotModelled).is_empty());
    let overridden = load_plan("own/auto-mode.yaml", &["control_plane.tier=4xl"]);
    assert_eq!(overridden.parameters.control_plane.tier, Tier::Xl4, "--set overrides the file");
}

#[test]
fn upgrade_policy_in_the_file_is_applied() {
    let standard = load_plan("own/hybrid.yaml", &["cost.date=2030-01-01"]);
    assert!(!standard.parameters.control_plane.extended_support);
    let warning = standard.notes.iter().find(|note| note.field == "version").expect("an end-of-support warning");
    assert!(warning.text.contains("the upgrade policy disables extended support"), "{}", warning.text);
    assert!(load_plan("own/list.yaml", &[]).parameters.control_plane.extended_support, "the default");
}

#[test]
fn unknown_tier_and_support_type_are_rejected() {
    for (rest, start) in [
        ("controlPlaneScalingConfig: {tier: xl}", "f.yaml:5: controlPlaneScalingConfig.tier: expected one of "),
        ("upgradePolicy: {supportType: standard}", "f.yaml:5: upgradePolicy.supportType: expected one of "),
    ] {
        let errors = parse(Path::new("f.yaml"), &cluster_config("eu-west-1", rest)).expect_err(rest).to_string();
        assert!(errors.starts_with(start), "{errors}");
    }
}
