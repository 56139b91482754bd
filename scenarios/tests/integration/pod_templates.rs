//! Importing pod templates from manifests into the model.

mod admission;
mod cluster_dumps;
mod containers;
mod properties;
mod scheduling;
mod volumes;

use scenarios::{Filenames, Imported, import, load_at_rest};
use sim_eks::Model;
use sim_eks::objects::PodTemplate;
use sim_eks::plan::{NoteKind, PlannedWorkload};

const CLUSTER: &str = "---
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: '1.35'}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
managedNodeGroups: [{name: general, instanceType: m5.4xlarge, desiredCapacity: 6}]
";

/// A container that requests 100m of CPU and 64Mi of memory.
const APP_CONTAINER: &str = "{name: app, image: 'app:1', resources: {requests: {cpu: 100m, memory: 64Mi}}}";

/// Returns a manifest in the namespace `shop`. `metadata` holds comma-separated YAML fields for the object's metadata,
/// and `rest` holds the other top-level fields.
fn object(api_version: &str, kind: &str, metadata: &str, rest: &str) -> String {
    format!("---\n{{apiVersion: {api_version}, kind: {kind}, metadata: {{namespace: shop, {metadata}}}, {rest}}}\n")
}

/// Returns the pod spec fields in `fields`. Adds the container [`APP_CONTAINER`] if `fields` defines no containers.
fn pod_spec(fields: &str) -> String {
    if fields.contains("containers:") { fields.to_owned() } else { format!("containers: [{APP_CONTAINER}], {fields}") }
}

/// Returns a workload whose pods have the labels `app: NAME` and `tier: front`, and the pod spec fields in `fields`.
fn workload(kind: &str, name: &str, fields: &str) -> String {
    let group = if kind == "Job" { "batch/v1" } else { "apps/v1" };
    let template = format!("metadata: {{labels: {{app: {name}, tier: front}}}}, spec: {{{}}}", pod_spec(fields));
    object(group, kind, &format!("name: {name}"), &format!("spec: {{template: {{{template}}}}}"))
}

/// Returns a Deployment named `web` with the pod spec fields in `fields`.
fn web_deployment(fields: &str) -> String {
    workload("Deployment", "web", fields)
}

fn with_replicas(workload: &str, replicas: u32) -> String {
    workload.replacen("spec: {", &format!("spec: {{replicas: {replicas}, "), 1)
}

/// Imports files, which are given as `(name, content)` pairs.
fn try_import(files: &[(&str, &str)]) -> Result<(Imported, tempfile::TempDir), String> {
    let folder = tempfile::tempdir().expect("a folder");
    let paths: Vec<_> = files.iter().map(|(name, _)| folder.path().join(name)).collect();
    for (path, (_, text)) in paths.iter().zip(files) {
        std::fs::write(path, text).expect("a file");
    }
    let imported = import(&Filenames { paths: &paths, ..Filenames::default() });
    Ok((imported.map_err(|errors| errors.to_string())?, folder))
}

/// Imports the manifests, applies the `--set` overrides, and returns the model. If the manifests have no Node, a
/// six-node cluster is added.
fn try_import_model(manifests: &str, sets: &[&str]) -> Result<Model, String> {
    let files = [("app.yaml", manifests), ("cluster.yaml", CLUSTER)];
    let (imported, _folder) = try_import(&files[..if manifests.contains("kind: Node,") { 1 } else { 2 }])?;
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    load_at_rest(&imported, &sets, None).map_err(|errors| format!("{errors}\n{}", imported.scenario()))
}

fn model_with_overrides(manifests: &str, sets: &[&str]) -> Model {
    try_import_model(manifests, sets).unwrap_or_else(|errors| panic!("{errors}\n{manifests}"))
}

fn import_model(manifests: &str) -> Model {
    model_with_overrides(manifests, &[])
}

fn find_workload<'m>(model: &'m Model, name: &str) -> &'m PlannedWorkload {
    model.deployments.iter().find(|planned| planned.name == name).unwrap_or_else(|| panic!("no workload {name}"))
}

/// Returns the pod template of the workload `name` in the namespace `shop`, or of the DaemonSet `name`.
fn pod_template_of(model: &Model, name: &str) -> PodTemplate {
    let workloads = &model.objects.workloads;
    let workload = workloads.get(&format!("shop/{name}")).or(workloads.get(name));
    workload.map(|workload| workload.template.clone()).unwrap_or_default()
}

/// Returns the CPU and memory requests of a workload's pods, in millicores and MiB.
fn pod_requests(model: &Model, name: &str) -> (u64, u64) {
    let requests = find_workload(model, name).requests;
    (requests.milli_cpu, requests.memory_mib)
}

/// Counts the warnings that contain a text.
fn count_warnings(model: &Model, text: &str) -> usize {
    model.notes.iter().filter(|note| note.kind == NoteKind::Warning && note.text.contains(text)).count()
}

/// Returns a Node manifest in the node group `general`.
fn node(name: &str, zone: char) -> String {
    let labels = format!(
        "node.kubernetes.io/instance-type: m5.xlarge, topology.kubernetes.io/region: eu-west-1, \
         topology.kubernetes.io/zone: eu-west-1{zone}, eks.amazonaws.com/nodegroup: general"
    );
    let status = "allocatable: {cpu: 3920m, memory: 14500Mi, pods: '58'}, nodeInfo: {kubeletVersion: v1.35.0}";
    format!(
        "---\n{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{{labels}}}}}, status: {{{status}}}}}\n"
    )
}

/// Returns the manifests of the nodes `node-a`, `node-b` and `node-c`, in the zones a, b and c.
fn nodes() -> String {
    ['a', 'b', 'c'].map(|zone| node(&format!("node-{zone}"), zone)).concat()
}

/// Returns a Pod manifest. `owner` is the kind and name of its controller, such as `ReplicaSet web-5d8f`.
fn pod(name: &str, owner: &str, fields: &str, status: &str) -> String {
    let (kind, owner) = owner.split_once(' ').expect("a kind and a name");
    let metadata = format!(
        "name: {name}, labels: {{app: web, pod-template-hash: 5d8f}}, \
         ownerReferences: [{{kind: {kind}, name: {owner}, controller: true}}]"
    );
    object("v1", "Pod", &metadata, &format!("spec: {{{}}}, status: {{{status}}}", pod_spec(fields)))
}
