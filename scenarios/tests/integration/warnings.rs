//! Tests of the warnings that `ekssim check` prints. Each warning has a scenario that triggers it and one that does
//! not.

use crate::load;
use scenarios::Request;
use sim_eks::plan::{Note, NoteKind};

const BASE_SCENARIO: &str = r#"
duration = "30m"
[cluster]
zones = ["a", "b", "c"]
[[cluster.node_groups]]
name = "general"
desired = 6
max = 9
[[cluster.node_groups]]
name = "data"
desired = 2
zones = ["b"]
labels = { role = "db" }
taints = ["role=db:NoSchedule"]
"#;

fn scenario_warnings(text: &str) -> Vec<Note> {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("s.toml");
    std::fs::write(&path, text).expect("a file");
    let request = Request { scenario: path.to_str().expect("UTF-8"), cluster: None, sets: &[], still: false };
    let plan = load(&request).unwrap_or_else(|errors| panic!("{errors}"));
    plan.notes.into_iter().filter(|note| note.kind == NoteKind::Warning).collect()
}

/// Returns the warnings, with their source positions, for a scenario with a Deployment `web`. `keys` holds the
/// Deployment's other TOML keys.
fn deployment_warnings(keys: &str) -> Vec<String> {
    let text = format!("{BASE_SCENARIO}[[deployments]]\nname = \"web\"\n{keys}\n");
    scenario_warnings(&text).into_iter().map(|note| format!("{} {}: {}", note.place, note.field, note.text)).collect()
}

#[test]
fn misconfigured_workload_gets_a_warning_with_a_remedy() {
    for (keys, line, problem, remedy) in [
        ("replicas = 3\ncpu = \"6\"", 18, "do not fit any node group", "the cheapest instance type that fits is"),
        ("replicas = 3\ngpus = 1", 18, "do not fit any node group", "the cheapest instance type that fits is g"),
        (
            "replicas = 3\nnode_selector = { role = \"cache\" }",
            18,
            "didn't match Pod's node affinity/selector",
            "their node selector is role=cache",
        ),
        ("replicas = 3\nnode_selector = { \"kubernetes.io/arch\" = \"arm64\" }", 18, "do not fit", "arch=arm64"),
        ("replicas = 3\nnode_selector = { role = \"db\" }", 18, "untolerated taint", ""),
        ("replicas = 3\npdb_min_available = \"100%\"", 18, "blocks node drains", "maxUnavailable: 1"),
        ("replicas = 3\npdb_max_unavailable = \"0\"", 18, "blocks node drains", "maxUnavailable: 1"),
        (
            "replicas = 2\nnode_selector = { role = \"db\" }\ntolerations = [\"role\"]",
            18,
            "all 2 pods run in eu-west-1b",
            "nodes in a second zone",
        ),
    ] {
        let reported = deployment_warnings(keys);
        let [warning] = &reported[..] else { panic!("{keys}: {reported:#?}") };
        assert!(warning.starts_with(&format!("s.toml:{line} default/web: ")), "{keys}: {warning}");
        assert!(warning.contains(problem) && warning.contains(remedy), "{keys}: {warning}");
    }
}

#[test]
fn single_replica_workloads_share_one_warning() {
    let found = deployment_warnings("replicas = 1\n[[deployments]]\nname = \"cache\"");
    let [warning] = &found[..] else { panic!("{found:#?}") };
    assert!(warning.contains("default/web, default/cache each have a single replica"), "{warning}");
}

#[test]
fn zonal_volume_warning_does_not_suggest_more_replicas() {
    let claim = "volume_claims = [\"data\"]\n[[volume_claims]]\nname = \"data\"";
    for keys in ["kind = \"StatefulSet\"\nvolume = \"20Gi\"", claim] {
        let mut warnings = deployment_warnings(keys);
        // Ignore an unrelated warning. `load` returns a `Plan`, and warns that a `Plan` cannot represent volume claims.
        warnings.retain(|warning| warning.contains("deployments:"));
        let [one] = &warnings[..] else { panic!("{warnings:#?}") };
        assert!(one.contains("default/web has a single replica with a zonal volume"), "{one}");
        assert!(one.contains("replicate the data") && !one.contains("2 replicas"), "{one}");
    }
}

#[test]
fn healthy_workload_gets_no_warning() {
    for keys in [
        "replicas = 3\ncpu = \"500m\"",
        "replicas = 3\npdb_min_available = \"2\"",
        "replicas = 3\npdb_max_unavailable = \"1\"",
        "replicas = 3\ntolerations = [\"role\"]",
        "replicas = 0\ncpu = \"6\"",
    ] {
        assert_eq!(deployment_warnings(keys), Vec::<String>::new(), "{keys}");
    }
}

#[test]
fn misconfigured_cluster_gets_a_warning() {
    let base = "duration = \"30m\"\n[cluster]\n[[cluster.node_groups]]\nname = \"general\"\ndesired = 3\n";
    let web = "[[deployments]]\nname = \"web\"\nreplicas = 3\n";
    let cases = [
        ("private = true\n[network]\npublic_access_cidrs = [\"192.0.2.0/24\"]\n", "cannot reach the API endpoint"),
        ("private = true\n[network]\npublic_access_cidrs = [\"nat-gateways\"]\n", ""),
        ("max = 300\n[network]\ncidr = \"10.0.0.0/24\"\n", "including the VPC CNI warm pool"),
        ("max = 4\n[network]\ncidr = \"10.0.0.0/20\"\n", ""),
        (
            "private = true\nmax = 4\n[network]\nnat = \"Disable\"\naccess = \"private\"\n[autoscaler]\nkind = \"cluster-autoscaler\"\n",
            "cannot reach autoscaling",
        ),
        (
            "private = true\nmax = 4\n[network]\nnat = \"Disable\"\naccess = \"private\"\nvpc_endpoints = [\"autoscaling\", \"ec2\", \"ecr.api\", \"ecr.dkr\", \"s3\", \"sts\"]\n[autoscaler]\nkind = \"cluster-autoscaler\"\n",
            "",
        ),
    ];
    for (keys, expected) in cases {
        let reported: Vec<String> =
            scenario_warnings(&format!("{base}{keys}{web}")).into_iter().map(|note| note.text).collect();
        match expected {
            "" => assert_eq!(reported, Vec::<String>::new(), "{keys}"),
            expected => assert!(reported.iter().any(|text| text.contains(expected)), "{keys}: {reported:#?}"),
        }
    }
}

#[test]
fn workloads_on_karpenter_share_one_warning_about_their_zone_spread() {
    let cluster = "duration = '30m'\nautoscaler.kind = 'karpenter'\nnode_pools = [{ name = 'apps' }]
faults = [{ kind = 'zone.power_loss', zone = 'a', at = '5m' }]
cluster.node_groups = [{ name = 'system', desired = 3, taints = ['CriticalAddonsOnly:NoSchedule'] }]";
    let soft =
        "topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', when_unsatisfiable = 'ScheduleAnyway' }]";
    for (keys, expected) in [
        ("replicas = 3".to_owned(), Some("does not balance zones")),
        ("replicas = 3, host_skew = 1".to_owned(), Some("does not balance zones")),
        ("replicas = 3, spread_zones = true".to_owned(), Some("still counts a failed zone")),
        ("replicas = 2, spread_zones = true".to_owned(), None),
        ("replicas = 4, zone_skew = 2".to_owned(), None),
        (format!("replicas = 3, {soft}"), None),
        ("replicas = 3, tolerations = ['CriticalAddonsOnly']".to_owned(), None),
        ("replicas = 3, node_selector = { 'topology.kubernetes.io/zone' = 'eu-west-1b' }".to_owned(), None),
    ] {
        let workloads = format!("deployments = [{{ name = 'web', {keys} }}, {{ name = 'api', {keys} }}]");
        let mut found = scenario_warnings(&format!("{cluster}\n{workloads}"));
        found.retain(|note| note.text.starts_with("Karpenter"));
        assert_eq!(found.len(), usize::from(expected.is_some()), "{keys}: {found:#?}");
        for (note, expected) in found.iter().zip(expected) {
            assert_eq!(note.field, "default/web, default/api");
            assert!(note.text.contains(expected) && note.text.ends_with("ScheduleAnyway"), "{keys}: {}", note.text);
        }
    }
}
