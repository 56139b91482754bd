//! Tests that models of one input, which share their resolved cluster, node classes and pod templates, get the results
//! of models that share nothing.

use crate::manifest_helpers::{self, ZONE_OUTAGE, container, deployment, metric, nodes, run};
use scenarios::{Extras, Filenames, Imported, Request};
use serde_json::json;
use sim_eks::Model;
use std::sync::Arc;

const CLUSTER: &str = r#"
autoscaler = { kind = "karpenter" }
[cluster]
region = "eu-west-1"
[[cluster.node_groups]]
name = "system"
desired = 3
[[node_pools]]
name = "apps"
labels = { team = "apps" }
requirements = ["karpenter.sh/capacity-type in spot,on-demand", "karpenter.k8s.aws/instance-family in m5,c5,m6g"]
[[daemon_sets]]
name = "agent"
cpu = "100m"
[[deployments]]
name = "web"
replicas = 12
cpu = "1"
node_selector = { team = "apps" }
"#;

/// Each setting changes another part of what is shared. The first two change nothing that is.
const SETTINGS: [&str; 13] = [
    "faults+=node.terminate,node_group=apps",
    "faults+=spot.reclaim",
    "deployments.web.replicas=30",
    "deployments.web.cpu=3",
    "deployments.web.zone_skew=1",
    r#"deployments.web.node_selector={ "kubernetes.io/arch" = "amd64" }"#,
    "daemon_sets.agent.cpu=4",
    "node_pools.apps.cpu_limit=8",
    "node_pools.apps.node_limit=0",
    "node_pools.apps.max_pods=8",
    r#"node_pools.apps.requirements=["karpenter.k8s.aws/instance-family in r5"]"#,
    "cluster.region=us-east-2",
    "cost.spot_share=1",
];

fn import(directory: &tempfile::TempDir) -> Imported {
    let paths = [directory.path().join("cluster.toml")];
    std::fs::write(&paths[0], CLUSTER).expect("a file");
    scenarios::import(&Filenames { paths: &paths, ..Filenames::default() }).expect("a valid cluster")
}

fn load(imported: &Imported, sets: &[&str]) -> Result<Model, scenarios::InputErrors> {
    let sets: Vec<String> = ["duration=6m"].iter().chain(sets).map(|set| (*set).to_owned()).collect();
    let request = Request { scenario: "incidents/audit", cluster: None, sets: &sets, still: false };
    scenarios::load_model(&request, Extras { imported: Some(imported), ..Extras::default() })
}

#[test]
fn variations_of_one_input_run_as_if_each_were_loaded_alone() {
    let directory = tempfile::tempdir().expect("a directory");
    let shared = import(&directory);
    for set in SETTINGS {
        let base = run(&Arc::new(load(&shared, &[]).expect("valid")), 0);
        let [reused, alone] = [&shared, &import(&directory)].map(|input| Arc::new(load(input, &[set]).expect(set)));
        assert!(reused == alone, "{set}");
        let record = run(&reused, 0);
        assert!(record == run(&alone, 0), "{set}");
        assert!(record != base, "{set} has no effect, so it tests nothing");
    }
}

#[test]
fn model_that_is_changed_after_a_run_is_compiled_again() {
    let directory = tempfile::tempdir().expect("a directory");
    let base = Arc::new(load(&import(&directory), &[]).expect("valid"));
    let before = run(&base, 0);
    let changes: [fn(&mut Model); 3] = [
        |model| model.deployments[0].requests.milli_cpu = 2500,
        |model| model.cluster.daemon_sets.iter_mut().for_each(|set| set.requests.milli_cpu += 900),
        |model| model.cluster.node_groups[1].offerings.retain(|offering| !offering.spot),
    ];
    for change in changes {
        let mut changed = Model::clone(&base);
        change(&mut changed);
        let alone = Model::new(changed.plan.clone(), changed.objects.clone());
        let record = run(&Arc::new(changed), 0);
        assert!(record == run(&Arc::new(alone), 0));
        assert!(record != before);
    }
}

#[test]
fn invalid_node_pool_is_reported_each_time() {
    let directory = tempfile::tempdir().expect("a directory");
    let shared = import(&directory);
    for _ in 0..2 {
        let errors = load(&shared, &["node_pools.apps.expire_after=0s"]).expect_err("the NodePool is invalid");
        assert!(errors.to_string().contains("must be greater than 0"), "{errors}");
    }
}

#[test]
fn cache_key_covers_the_last_offering_of_a_node_pool() {
    let directory = tempfile::tempdir().expect("a directory");
    let model = load(&import(&directory), &[]).expect("valid");
    assert_eq!(model.cache_key(), load(&import(&directory), &[]).expect("valid").cache_key());
    let mut cheaper = model.clone();
    let last = cheaper.cluster.node_groups[1].offerings.last_mut().expect("the NodePool has offerings");
    last.usd_per_hour = "eu-west-1 0.001".parse().expect("a price");
    assert_ne!(model.cache_key(), cheaper.cache_key());
}

#[test]
fn karpenter_without_a_usable_node_pool_leaves_pods_pending() {
    let requirement = json!({ "key": "node.kubernetes.io/instance-type", "operator": "In", "values": ["zz9.large"] });
    let pool = json!({
        "apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": { "name": "odd" },
        "spec": { "template": { "spec": { "requirements": [requirement] } } },
    });
    let web = deployment("web", "web", 12, json!({ "containers": [container("web", "1")] }));
    let model =
        manifest_helpers::load(&[nodes("abc"), vec![pool, web]].concat(), &format!("duration = '15m'\n{ZONE_OUTAGE}"));
    assert!(model.autoscaler.is_some());
    assert!(metric(&run(&model, 0), "pods.pending.end") > 0.0);
}
