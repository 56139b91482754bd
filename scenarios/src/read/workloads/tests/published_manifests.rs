//! Imports the manifests of Online Boutique and of Karpenter's examples. The expected replica and request totals were
//! computed with `jq`.

use super::import;
use crate::text::quantity::{parse_cpu, parse_milli_units};

const ONLINE_BOUTIQUE_MANIFESTS: &str = include_str!("../../../../tests/data/manifests/online-boutique.yaml");
const KARPENTER_EXAMPLE_MANIFESTS: &str = include_str!("../../../../tests/data/manifests/karpenter-workloads.yaml");

/// Returns the totals of all Deployments: replicas, requested millicores and requested bytes of memory.
fn replica_and_request_totals(toml: &str) -> (u64, u64, u128) {
    let mut totals = (0, 0, 0);
    for deployment in toml.split("[[deployments]]").skip(1) {
        let value_of = |key: &str| {
            let line = deployment.lines().find_map(|line| line.strip_prefix(&format!("{key} = ")));
            line.expect("every Deployment has this key").trim_matches('"')
        };
        let replicas: u64 = value_of("replicas").parse().expect("a number");
        totals.0 += replicas;
        totals.1 += replicas * parse_cpu(value_of("cpu")).expect("an amount");
        totals.2 += u128::from(replicas) * parse_milli_units(value_of("memory")).expect("an amount").0 / 1_000;
    }
    totals
}

#[test]
fn replica_and_request_totals_match_the_manifests() {
    for (texts, expected) in [
        (&[ONLINE_BOUTIQUE_MANIFESTS][..], (12, 1_570, 1_368 << 20)),
        (&[KARPENTER_EXAMPLE_MANIFESTS], (21, 21_000, 21 * 256_000_000)),
        (&[ONLINE_BOUTIQUE_MANIFESTS, KARPENTER_EXAMPLE_MANIFESTS], (33, 22_570, (1_368 << 20) + 21 * 256_000_000)),
    ] {
        let imported = import(texts);
        assert_eq!(replica_and_request_totals(&imported.toml), expected, "{}", imported.toml);
        let desired: u32 = imported.load_plan().deployments.iter().map(|deployment| deployment.replicas).sum();
        assert_eq!(u64::from(desired), expected.0 + 2, "includes the CoreDNS replicas");
    }
}

#[test]
fn online_boutique_imports_as_concise_toml() {
    let imported = import(&[ONLINE_BOUTIQUE_MANIFESTS]);
    let first = imported.toml.split("\n[[").next().unwrap_or_default();
    let expected = r#"[[deployments]]
name = "adservice"
replicas = 1
cpu = "200m"
memory = "180Mi"
memory_limit = "300Mi"
labels = { "app" = "adservice" }
image = "adservice"
registry = "public"
image_pull_policy = "Always"
readiness_initial_delay = "20s"
readiness_period = "15s"
termination_grace = "5s"
cpu_limit = "300m"
readiness_probe = { "period" = "15s", "timeout" = "1s" }
replicas_assumed = true"#;
    assert_eq!(first, expected);
    assert_eq!(
        imported.messages(),
        "198: Deployment loadgenerator: the run time of the init containers is unknown, so 1s each is assumed"
    );
}

#[test]
fn karpenter_examples_keep_their_constraints() {
    let imported = import(&[KARPENTER_EXAMPLE_MANIFESTS]);
    let kept = ["pdb_min_available", "spread_zones", "host_skew", "node_selector", "registry"];
    let lines: Vec<&str> = imported.toml.lines().filter(|line| kept.iter().any(|key| line.starts_with(key))).collect();
    let internet = "registry = \"internet\"";
    let expected = [
        internet,
        "host_skew = 2",
        internet,
        "node_selector = { \"kubernetes.io/arch\" = \"amd64\" }",
        internet,
        "pdb_min_available = \"80%\"",
        "node_selector = { \"karpenter.sh/capacity-type\" = \"spot\" }",
        internet,
        "spread_zones = true",
        internet,
    ];
    assert_eq!(lines, expected);
    assert_eq!(imported.messages(), "");
}
