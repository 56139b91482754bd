//! Windows nodes are reported as not modelled, and do not run Linux pods.

use super::{cluster_config, note_locations, parse_valid};
use crate::load;
use scenarios::Request;
use sim_eks::Run;
use sim_eks::plan::NoteKind;
use sim_study::ReplicableModel;
use std::sync::Arc;

const WINDOWS_NODE_GROUP: &str =
    "managedNodeGroups:\n- name: win\n  amiFamily: WindowsServer2022FullContainer\n  desiredCapacity: 3\n";

#[test]
fn windows_is_reported_as_not_modelled() {
    let file = parse_valid(&cluster_config("us-east-1", WINDOWS_NODE_GROUP));
    assert_eq!(note_locations(&file, NoteKind::NotModelled), ["7 managedNodeGroups[0].amiFamily"]);
}

#[test]
fn no_linux_pod_runs_on_windows_nodes() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let cluster = folder.path().join("cluster.yaml");
    std::fs::write(&cluster, cluster_config("us-east-1", WINDOWS_NODE_GROUP)).expect("written");
    let scenario = folder.path().join("question.toml");
    let text = "duration = '10m'\n[[deployments]]\nname = 'web'\nreplicas = 4\n\
        [[deployments]]\nname = 'iis'\nreplicas = 2\nnode_selector = { 'kubernetes.io/os' = 'windows' }\n";
    std::fs::write(&scenario, text).expect("written");
    let scenario = scenario.to_str().expect("UTF-8");
    let request = Request { scenario, cluster: Some(&cluster), sets: &[], still: false };
    let plan = load(&request).unwrap_or_else(|errors| panic!("{errors}"));
    let warned: Vec<&str> = plan
        .notes
        .iter()
        .filter(|note| note.text.starts_with("the pods do not fit any node group"))
        .map(|note| note.field.as_str())
        .collect();
    assert_eq!(warned, ["default/web", "kube-system/coredns"]);
    let mut run = Run::start(&Arc::new(plan), 1, 0);
    run.run_until(end_time()).expect("the run ends");
    let record = run.finish();
    let pending = record.measures.iter().find(|metric| metric.name == "pods.pending.end").expect("a metric");
    assert_eq!(pending.value, Some(6.0), "four web pods and two CoreDNS pods");
}

fn end_time() -> sim_kernel::SimTime {
    sim_kernel::SimTime::ZERO + sim_kernel::SimDuration::from_mins(10)
}
