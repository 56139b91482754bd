//! Property tests of the importer with random manifests.

use super::volumes::{claim, ebs_volume, volumes_field};
use super::*;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

const CONTAINERS: [&str; 4] = [
    APP_CONTAINER,
    "{name: worker, image: 'worker:1', resources: {requests: {cpu: 100m, memory: 64Mi}}, startupProbe: {tcpSocket: {port: 1}}}",
    "{name: logs, image: 'quay.io/logs:1', ports: [{containerPort: 24, hostPort: 24}]}",
    "{name: cache, image: 'cache:1', resources: {limits: {cpu: 1, memory: 300M, ephemeral-storage: 1Gi}}}",
];

const POD_SPEC_FIELDS: [&str; 6] = [
    "tolerations: [{key: a, operator: Exists, effect: NoExecute, tolerationSeconds: 5}, {key: b, value: c}]",
    "topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, labelSelector: {}}, {maxSkew: 1, topologyKey: rack}]",
    "affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, podAffinityTerm: \
     {topologyKey: kubernetes.io/hostname, namespaceSelector: {}, labelSelector: {matchLabels: {tier: front}}}}]}}",
    "initContainers: [{name: setup, image: 'setup:1', resources: {requests: {cpu: 2}}}]",
    "nodeSelector: {kubernetes.io/os: linux}",
    "priorityClassName: system-cluster-critical",
];

/// Generates the parts of a workload: its kind, its pod spec fields, its containers, and the same containers in a
/// shuffled order.
fn any_workload() -> impl Strategy<Value = (&'static str, String, Vec<&'static str>, Vec<&'static str>)> {
    let kinds = select(vec!["Deployment", "StatefulSet", "Job", "DaemonSet"]);
    let parts =
        (kinds, subsequence(POD_SPEC_FIELDS.to_vec(), 0..=6), any::<bool>(), subsequence(CONTAINERS.to_vec(), 1..=4));
    parts.prop_flat_map(|(kind, fields, has_volume, containers)| {
        let volume = has_volume.then(|| volumes_field("data"));
        let fields: Vec<&str> = fields.into_iter().chain(volume.as_deref()).collect();
        (Just(kind), Just(fields.join(", ")), Just(containers.clone()), Just(containers).prop_shuffle())
    })
}

/// Generates manifests, and a copy with the documents and containers shuffled.
fn any_documents() -> impl Strategy<Value = (Vec<String>, Vec<String>)> {
    prop::collection::vec(any_workload(), 1..4).prop_flat_map(|workloads| {
        let web_pod = |suffix: &str, cpu: &str, node: &str| {
            let fields = format!("nodeName: {node}, containers: [{}]", APP_CONTAINER.replace("100m", cpu));
            pod(&format!("web-5d8f-{suffix}"), "ReplicaSet web-5d8f", &fields, "phase: Running")
        };
        let mut documents = vec![nodes(), claim("data", "volumeName: pv"), ebs_volume("pv", 'b')];
        documents.extend([web_pod("a", "100m", "node-b"), web_pod("b", "200m", "node-a")]);
        let mut others = documents.clone();
        for (index, (kind, fields, containers, shuffled)) in workloads.into_iter().enumerate() {
            for (list, containers) in [(&mut documents, containers), (&mut others, shuffled)] {
                let fields = format!("containers: [{}], {fields}", containers.join(", "));
                list.push(workload(kind, &format!("w{index}"), &fields));
            }
        }
        (Just(documents), Just(others).prop_shuffle())
    })
}

/// Returns the top-level TOML tables of the imported scenario, sorted. Notes are omitted because they contain line
/// numbers.
fn sorted_tables(imported: &Imported) -> Vec<String> {
    let mut tables: Vec<String> = Vec::new();
    for block in imported.scenario().split("\n\n").map(str::trim) {
        let is_nested = block.lines().next().is_some_and(|header| header.contains('.'));
        match tables.last_mut() {
            Some(parent) if is_nested => parent.push_str(block),
            _ => tables.push(block.to_owned()),
        }
    }
    tables.retain(|table| !table.starts_with("[[notes]]"));
    tables.sort();
    tables
}

fn import_text(name: &str, text: &str) -> Imported {
    try_import(&[(name, text)]).unwrap_or_else(|errors| panic!("{errors}\n{text}")).0
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    #[ignore = "slow"]
    fn order_of_documents_and_containers_does_not_matter((documents, shuffled) in any_documents()) {
        let [first, second] = [documents, shuffled].map(|documents| sorted_tables(&import_text("app.yaml", &documents.concat())));
        prop_assert_eq!(first, second);
    }

    #[test]
    #[ignore = "slow"]
    fn saved_import_gives_the_same_model((documents, _) in any_documents()) {
        let first = import_text("app.yaml", &documents.concat());
        let again = import_text("app.toml", &first.scenario());
        prop_assert_eq!(again.scenario(), first.scenario());
        let [first, again] = [first, again].map(|imported| {
            load_at_rest(&imported, &[], None).unwrap_or_else(|errors| panic!("{errors}\n{}", imported.scenario()))
        });
        prop_assert_eq!(first.hash(), again.hash());
    }
}
