//! Tests that every study judges the same prepared cluster, and that its assumed facts never give MISSED.

use crate::support::TestDir;
use serde_json::Value;

fn cluster(group: &str, sizes: &str) -> String {
    format!(
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {{name: prod, region: eu-west-1, version: '1.34'}}\n\
         availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]\n\
         vpc: {{nat: {{gateway: HighlyAvailable}}, clusterEndpoints: {{publicAccess: true, privateAccess: true}}}}\n\
         managedNodeGroups: [{{name: {group}, instanceType: m6i.large, privateNetworking: true, {sizes}}}]\n"
    )
}

fn three_nodes() -> String {
    cluster("general", "minSize: 3, desiredCapacity: 3, maxSize: 3")
}

/// Returns a Deployment with its Service. `spec` and `pod` are further fields, each followed by a comma.
fn service(name: &str, spec: &str, pod: &str, cpu: &str) -> String {
    format!(
        "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}, namespace: shop}}\n\
         spec: {{{spec} selector: {{matchLabels: {{app: {name}}}}}, template: {{metadata: {{labels: {{app: {name}}}}}, \
         spec: {{{pod} containers: [{{name: app, image: 'example.com/{name}:1', \
         resources: {{requests: {{cpu: {cpu}, memory: 256Mi}}}}}}]}}}}}}\n\
         ---\napiVersion: v1\nkind: Service\nmetadata: {{name: {name}, namespace: shop}}\n\
         spec: {{selector: {{app: {name}}}, ports: [{{port: 80}}]}}\n"
    )
}

fn spread(name: &str) -> String {
    format!(
        "topologySpreadConstraints: [{{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, \
         whenUnsatisfiable: ScheduleAnyway, labelSelector: {{matchLabels: {{app: {name}}}}}}}],"
    )
}

const BUDGET: &str = "---\napiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: web, namespace: shop}\n\
    spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}\n";
const STRICT_LIMIT: &str = "--set service_limits.other=1m";

/// Runs a command on `input`, and returns its exit code and result.
fn result_of(command: &str, input: &str) -> (i32, Value) {
    let dir = TestDir::new();
    dir.write("in.yaml", input);
    json_of(&dir, &format!("{command} -f in.yaml"))
}

fn json_of(dir: &TestDir, command: &str) -> (i32, Value) {
    let (code, _, err) = dir.run(&format!("{command} --out out"));
    assert!([0, 99].contains(&code), "{command}: {err}");
    (code, serde_json::from_str(&dir.read("out/result.json")).expect("a result"))
}

/// Returns the verdict that the first screen gives, and whether the answer asks for the replica count of `web`.
fn verdict_and_question(result: &Value) -> (&str, bool) {
    let asks = result["answer"].to_string().contains("a single replica of shop/web would miss a limit");
    (result["short_answer"]["verdict"].as_str().unwrap_or_default(), asks)
}

#[test]
#[ignore = "slow"]
fn absent_replica_count_is_open_where_one_stated_replica_is_missed() {
    let input = |replicas: &str| three_nodes() + &service("web", replicas, &spread("web"), "250m");
    let commands = [
        "audit --no-fixes",
        "run zone-outage --sensitivity off",
        "advise zone-outage",
        "size zone-outage --nodes 3..4",
    ];
    for command in commands.map(|command| format!("{command} {STRICT_LIMIT} --replications 1")) {
        let (code, absent) = result_of(&command, &input(""));
        assert_eq!((code, verdict_and_question(&absent)), (0, ("open", true)), "{command}");
        // `advise` has a fix for a count that is known.
        if !command.starts_with("advise") {
            let (_, stated) = result_of(&command, &input("replicas: 1,"));
            assert_eq!(verdict_and_question(&stated), ("missed", false), "{command}");
        }
    }
    let (_, healthy) = result_of(
        &format!("run zone-outage {STRICT_LIMIT} --sensitivity off --replications 1"),
        &input("replicas: 3,"),
    );
    assert_eq!(verdict_and_question(&healthy), ("met", false));
}

#[test]
#[ignore = "slow"]
fn rows_of_a_sweep_are_open_for_an_absent_replica_count() {
    let command = format!("sweep zone-outage cluster.version=1.33,1.34 {STRICT_LIMIT} --replications 1");
    for (replicas, verdict) in [("", "open"), ("replicas: 1,", "missed")] {
        let (_, result) = result_of(&command, &(three_nodes() + &service("web", replicas, "", "250m")));
        assert_eq!([&result["rows"][0]["verdict"], &result["rows"][1]["verdict"]], [verdict; 2]);
    }
}

#[test]
#[ignore = "slow"]
fn budget_blocks_an_upgrade_only_for_a_stated_single_replica() {
    for (replicas, code, verdict) in [("", 0, "open"), ("replicas: 1,", 99, "missed"), ("replicas: 3,", 0, "met")] {
        let input = three_nodes() + &service("web", replicas, &spread("web"), "250m") + BUDGET;
        let (exit, result) = result_of("audit --no-fixes --replications 1", &input);
        assert_eq!((exit, &result["verdict"]), (code, &verdict.into()), "{replicas}");
    }
}

#[test]
#[ignore = "slow"]
fn budget_that_blocks_at_any_count_is_missed_without_one() {
    let (dir, web) = (TestDir::new(), three_nodes() + &service("web", "", &spread("web"), "250m"));
    dir.write("before.yaml", &web);
    dir.write("after.yaml", &(web + &BUDGET.replace("minAvailable: 1", "maxUnavailable: 0")));
    for command in ["audit --no-fixes -f after.yaml --replications 1", "diff before.yaml after.yaml --replications 1"] {
        assert_eq!(json_of(&dir, command).0, 99, "{command}");
    }
}

#[test]
#[ignore = "slow"]
fn absent_replica_count_does_not_excuse_another_service_or_a_single_zone() {
    let other = three_nodes() + &service("web", "", "", "250m") + &service("api", "replicas: 1,", "", "250m");
    let one_zone =
        cluster("general", "desiredCapacity: 3, availabilityZones: [eu-west-1a]") + &service("web", "", "", "250m");
    for input in [other, one_zone] {
        for command in ["audit --no-fixes", "run zone-outage --sensitivity off"] {
            assert_eq!(
                result_of(&format!("{command} {STRICT_LIMIT} --replications 1"), &input).0,
                99,
                "{command}\n{input}"
            );
        }
    }
}

#[test]
#[ignore = "slow"]
fn diff_that_removes_a_replica_count_is_open() {
    let dir = TestDir::new();
    for (file, replicas) in [("three", "replicas: 3,"), ("one", "replicas: 1,"), ("absent", "")] {
        dir.write(&format!("{file}.yaml"), &(three_nodes() + &service("web", replicas, &spread("web"), "250m")));
    }
    assert_eq!(json_of(&dir, "diff three.yaml one.yaml --replications 1").1["verdict"], "missed");
    assert_eq!(verdict_and_question(&json_of(&dir, "diff three.yaml absent.yaml --replications 1").1), ("open", true));
}

#[test]
#[ignore = "slow"]
fn policy_casts_doubt_on_every_weakness_that_it_could_remove() {
    let policy = "---\napiVersion: kyverno.io/v1\nkind: ClusterPolicy\nmetadata: {name: scale}\n\
        spec: {rules: [{name: a, mutate: {patchStrategicMerge: {spec: {replicas: 2}}}}]}\n";
    let services = ["api", "web"].map(|name| service(name, "replicas: 1,", "", "250m")).concat();
    let (_, result) =
        result_of(&format!("audit --no-fixes {STRICT_LIMIT} --replications 1"), &(three_nodes() + &services + policy));
    let caveat = "single-replica:shop/api and single-replica:shop/web may not be real";
    assert!(
        result["answer"]
            .to_string()
            .replace("shop/web and single-replica:shop/api", "shop/api and single-replica:shop/web")
            .contains(caveat),
        "{:#}",
        result["answer"]
    );
    assert!(result["audit"]["weaknesses"][1]["doubt"].is_string());

    let (_, result) =
        result_of(&format!("audit {STRICT_LIMIT} --replications 1"), &(three_nodes() + &services + policy));
    assert!(!result["remedies"].to_string().contains("replicas=2"), "{:#}", result["remedies"]);
    assert!(result["questions"].to_string().contains("no admission policy does this already"));
}

#[test]
#[ignore = "slow"]
fn every_study_starts_from_the_nodes_that_the_autoscaler_keeps() {
    let autoscaler = "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: cluster-autoscaler, namespace: kube-system}\n\
        spec: {replicas: 1, selector: {matchLabels: {app: ca}}, template: {metadata: {labels: {app: ca}}, spec: {containers: \
        [{name: ca, image: 'registry.k8s.io/autoscaling/cluster-autoscaler:v1.34.0', command: [./cluster-autoscaler, \
        '--node-group-auto-discovery=asg:tag=k8s.io/cluster-autoscaler/enabled,k8s.io/cluster-autoscaler/prod']}]}}}\n";
    let input = cluster("general", "minSize: 3, desiredCapacity: 6, maxSize: 10")
        + autoscaler
        + &service("web", "replicas: 3,", &spread("web"), "250m");
    for command in [
        "audit --no-fixes --replications 1",
        "headroom --set replications=1",
        "run rollout --replications 1",
        "run incidents/none --replications 1",
    ] {
        let (_, result) = result_of(command, &input);
        assert!(
            result["warnings"].to_string().contains("starts with 3 of its 6 nodes"),
            "{command}: {:#}",
            result["warnings"]
        );
    }
}

#[test]
#[ignore = "slow"]
fn node_group_keeps_its_fix_whatever_shares_its_name() {
    let pool = "---\napiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: core}\n\
        spec: {template: {spec: {taints: [{key: batch, effect: NoSchedule}], requirements: []}}}\n";
    // One pod of `web` fits on each node, so the surge pod of a rollout is unschedulable.
    let services =
        service("web", "replicas: 3, strategy: {rollingUpdate: {maxUnavailable: 0}},", &spread("web"), "1200m")
            + &service("api", "replicas: 3,", &spread("api"), "100m");
    for (group, more) in [("general", ""), ("api", ""), ("core", pool)] {
        let input = cluster(group, "minSize: 3, desiredCapacity: 3, maxSize: 3") + &services + more;
        let (_, result) = result_of("audit --replications 1", &input);
        let edits = result["remedies"].to_string();
        assert!(edits.contains(&format!("cluster.node_groups.{group}.max=")), "{group}: {edits}");
    }
}
