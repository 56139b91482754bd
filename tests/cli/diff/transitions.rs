//! `ekssim diff` on changes that terminate nodes, and on edits that an autoscaler undoes.

use super::terraform_plans::{NODE_GROUP_ADDRESS, Resources, cluster_resources, dir_with_terraform_plan};
use super::{AUTOSCALER, CLUSTER, dir_with_old_and_new_config, rows_with_result, run_diff, summary_text};
use serde_json::{Value, json};

/// The scenario has no effect without Spot Instances, so that little but the transitions is simulated.
const OPTIONS: &str = "--scenario suite-2/spot-wave --replications 3";
/// A public service that takes longer to start than it may be down.
const SLOW_WEB: &str = "service_limits.public_services = ['web']\n[[deployments]]\nname = 'web'\nreplicas = 3\n\
    cpu = '250m'\nspread_zones = true\nanswers_after = '100s'\n";
const BUDGET: &str = "pdb_max_unavailable = '1'\n";

fn diff_plan(change: impl FnOnce(&mut Resources), replaced: &[&str], web: &str) -> Value {
    let (before, mut after) = (cluster_resources(3), cluster_resources(3));
    change(&mut after);
    let dir = dir_with_terraform_plan(&before, &after, replaced);
    dir.write("web.toml", web);
    run_diff(&dir, &format!("plan.json -f web.toml --traffic web=1/s {OPTIONS}"))
}

fn row_names(result: &Value) -> String {
    result["rows"].as_array().expect("rows").iter().map(|row| format!("{}\n", row["name"])).collect()
}

#[test]
#[ignore = "slow"]
fn routine_replacement_fails_if_it_takes_a_service_over_its_limit_and_passes_with_the_advice() {
    let replace_first = |web: &str| {
        let (before, mut after) = (cluster_resources(3), cluster_resources(3));
        after.get_mut(NODE_GROUP_ADDRESS).unwrap()["node_group_name"] = json!("general-2");
        let dir = dir_with_terraform_plan(&before, &after, &[NODE_GROUP_ADDRESS]);
        dir.write("plan.json", &dir.read("plan.json").replace(r#"["delete","create"]"#, r#"["create","delete"]"#));
        dir.write("web.toml", web);
        run_diff(&dir, &format!("plan.json -f web.toml --traffic web=1/s {OPTIONS}"))
    };
    let result = replace_first(SLOW_WEB);
    let text = summary_text(&result);
    assert!(result["regression_names"].to_string().contains("regression:transition:default/web"), "{result}");
    assert!(text.contains("fix: first give default/web a PodDisruptionBudget"), "{text}");
    assert_eq!(replace_first(&format!("{SLOW_WEB}{BUDGET}"))["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn order_that_is_harmful_too_is_not_advised_alone() {
    let text = summary_text(&diff_plan(|_| {}, &[NODE_GROUP_ADDRESS], SLOW_WEB));
    assert!(text.contains("PodDisruptionBudget with maxUnavailable 1. Then give it a name prefix"), "{text}");
    let text =
        summary_text(&diff_plan(|_| {}, &[NODE_GROUP_ADDRESS], &SLOW_WEB.replace("replicas = 3", "replicas = 1")));
    assert!(text.contains("fix: no tested order") && !text.contains("create_before_destroy"), "{text}");
}

#[test]
#[ignore = "slow"]
fn rolling_update_fails_for_a_single_replica_unless_the_team_accepts_that() {
    let update = |after: &mut Resources| after.get_mut(NODE_GROUP_ADDRESS).unwrap()["release_version"] = json!("2");
    let single = SLOW_WEB.replace("replicas = 3", "replicas = 1");
    assert_eq!(diff_plan(update, &[], &single)["verdict"], "missed");
    let accepted = format!("service_limits.accepted = {{ 'regression:transition:default/web' = 'known' }}\n{single}");
    assert_eq!(diff_plan(update, &[], &accepted)["verdict"], "met");
    assert_eq!(diff_plan(update, &[], &format!("{SLOW_WEB}{BUDGET}"))["verdict"], "met");
}

#[test]
fn instance_refresh_is_a_transition() {
    let with_group = |version: u32| {
        let mut all = cluster_resources(3);
        let group = json!({
            "id": "own", "name": "own", "min_size": 3, "desired_capacity": 3, "max_size": 6,
            "vpc_zone_identifier": ["subnet-private-a", "subnet-private-b"],
            "tag": [{ "key": "kubernetes.io/cluster/shop", "value": "owned" }],
            "launch_template": [{ "id": "lt-1", "version": version }], "instance_refresh": [{ "strategy": "Rolling" }],
        });
        all.insert("aws_autoscaling_group.own".to_owned(), group);
        all.insert("aws_launch_template.own".to_owned(), json!({ "id": "lt-1", "instance_type": "m6i.large" }));
        all
    };
    let dir = dir_with_terraform_plan(&with_group(1), &with_group(2), &[]);
    let rows = row_names(&run_diff(&dir, &format!("plan.json -f web.toml --traffic web=1/s {OPTIONS}")));
    assert!(rows.contains("Auto Scaling replaces nodes of own"), "{rows}");
}

#[test]
#[ignore = "slow"]
fn each_edit_that_terminates_nodes_has_a_transition() {
    let pools = "[autoscaler]\nkind = 'karpenter'\n[[node_pools]]\nname = 'apps'\ncpu_limit = 64\nlabels = { team = 'a' }\n\
        requirements = ['karpenter.k8s.aws/instance-family in m5,c5']\n[[node_pools]]\nname = 'spare'\n";
    let fargate = "[[cluster.fargate_profiles]]\nname = 'some'\nselectors = [{ namespace = 'default' }]\n";
    let [karpenter, fargate] = [pools, fargate].map(|tables| format!("{CLUSTER}{tables}"));
    let larger = CLUSTER.replace("desired = 3", "desired = 6");
    let cases = [
        (larger.as_str(), ("desired = 6", "desired = 3"), Some("nodes of general are removed")),
        (CLUSTER, ("m5.large", "m6i.large"), Some("node group general is deleted after its replacement")),
        (&karpenter, ("team = 'a'", "team = 'b'"), Some("the nodes of apps drift")),
        (&karpenter, ("m5,c5", "m5"), Some("the nodes of apps drift")),
        (&karpenter, ("[[node_pools]]\nname = 'spare'\n", ""), Some("the nodes of spare are drained")),
        (
            &fargate,
            ("'default' }", "'default' }, { namespace = 'new' }"),
            Some("pods of Fargate profile some are deleted"),
        ),
        (&karpenter, ("m5,c5", "m5,c5,r5"), None),
        (&karpenter, ("cpu_limit = 64", "cpu_limit = 128"), None),
        (CLUSTER, ("desired = 3", "desired = 6"), None),
    ];
    for (old, edit, expected) in cases {
        let dir = dir_with_old_and_new_config(old, &[edit]);
        let paths = ["old.toml", "new.toml"].map(|name| [dir.path().join(name)]);
        let comparison = scenarios::Comparison::of_inputs(&paths[0], &paths[1], &Default::default()).expect("valid");
        let titles: Vec<&str> = comparison.transitions().iter().map(|it| it.title.as_str()).collect();
        assert_eq!(titles.len(), usize::from(expected.is_some()), "{edit:?}: {titles:?}");
        assert!(expected.is_none_or(|text| titles[0].contains(text)), "{edit:?}: {titles:?}");
    }
}

#[test]
#[ignore = "slow"]
fn other_node_class_or_annotation_makes_the_nodes_of_a_node_pool_drift() {
    let pool = "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: apps}\nspec:\n  template:\n    \
        metadata: {annotations: {team: a}}\n    spec: {nodeClassRef: {name: old}}\n";
    for edit in [("name: old", "name: new"), ("team: a", "team: b")] {
        let dir = dir_with_old_and_new_config(CLUSTER, &[]);
        dir.write("old.yaml", pool);
        dir.write("new.yaml", &pool.replace(edit.0, edit.1));
        let rows = row_names(&run_diff(&dir, &format!("old.yaml new.yaml -f old.toml {OPTIONS}")));
        assert!(rows.contains("the nodes of apps drift"), "{edit:?}: {rows}");
    }
}

#[test]
#[ignore = "slow"]
fn renamed_node_pool_loses_all_its_nodes_at_once() {
    let web = SLOW_WEB.replace("spread_zones = true", "spread_zones = true\nnode_selector = { team = 'a' }");
    let pools = "[autoscaler]\nkind = 'karpenter'\n[[node_pools]]\nname = 'old'\nlabels = { team = 'a' }\n";
    let verdict = |budget: &str| {
        let cluster = format!("{web}{budget}[[cluster.node_groups]]\nname = 'system'\ndesired = 3\n{pools}");
        let dir = dir_with_old_and_new_config(&cluster, &[("'old'", "'new'")]);
        run_diff(&dir, &format!("old.toml new.toml --traffic web=1/s {OPTIONS}"))["verdict"].clone()
    };
    assert_eq!([verdict(""), verdict(BUDGET)], ["missed", "met"]);
}

#[test]
#[ignore = "slow"]
fn edit_that_an_autoscaler_undoes_is_called_that() {
    let cluster = format!("{CLUSTER}hpa_min = 3\nhpa_max = 9\nload = '300m'\n{AUTOSCALER}");
    let diff = |edits: &[(&str, &str)]| {
        run_diff(&dir_with_old_and_new_config(&cluster, edits), &format!("old.toml new.toml {OPTIONS}"))
    };
    let result = diff(&[("replicas = 3", "replicas = 5")]);
    assert!(summary_text(&result).contains("cart: its HorizontalPodAutoscaler undoes the change"), "{result}");
    assert!(result["runs"] == 0 && rows_with_result(&result, "worse").is_empty(), "{result}");
    assert!(diff(&[("desired = 3", "desired = 4")])["undone_edits"].to_string().contains("the Cluster Autoscaler"));
    let with_minimums = [("replicas = 3", "replicas = 5"), ("min = 3", "min = 4"), ("desired = 3", "desired = 4")];
    assert_eq!(diff(&with_minimums)["undone_edits"], json!([]));
}
