//! Tests that import self-managed node groups, add-ons and Helm releases from Terraform.

use super::{EKS_STATE, VPC_STATE, import_checked_model, import_texts, state_file, state_resource, warnings_text};
use serde_json::json;
use sim_eks::plan::CapacityTypeMix;

/// Returns a Terraform state with a self-managed node group `batch`, whose launch template has `user_data`.
fn batch_group_state(user_data: &str) -> String {
    let group = json!({
        "name": "batch", "min_size": 0, "desired_capacity": 4, "max_size": 8, "suspended_processes": ["AZRebalance"],
        "vpc_zone_identifier": ["subnet-private-b"], "tag": [{ "key": "kubernetes.io/cluster/shop", "value": "owned" }],
        "mixed_instances_policy": [{
            "instances_distribution": [{ "on_demand_base_capacity": 1, "on_demand_percentage_above_base_capacity": 25 }],
            "launch_template": [{ "launch_template_specification": [{ "launch_template_id": "lt-2" }] }],
        }],
    });
    let template = json!({ "id": "lt-2", "instance_type": "c6i.large", "user_data": user_data });
    state_file(&[
        state_resource("aws_autoscaling_group", "batch", group),
        state_resource("aws_launch_template", "batch", template),
    ])
}

const BOOTSTRAP_SCRIPT: &str = "#!/bin/bash\nexport TOKEN=planted\n# --node-labels=old=label\n/etc/eks/bootstrap.sh shop \
    --kubelet-extra-args '--node-labels=pool=batch --register-with-taints=batch=yes:NoSchedule --max-pods=20'\n";

#[test]
fn labels_and_taints_come_from_each_kind_of_user_data() {
    let nodeadm = "--B\r\nContent-Type: application/node.eks.aws\r\n\r\n---\nkind: NodeConfig\nspec:\n  cluster: \
        {certificateAuthority: planted}\n  kubelet:\n    flags: [\"--node-labels=pool=batch\"]\n    config:\n      maxPods: 20\n      \
        registerWithTaints: [{key: batch, value: \"yes\", effect: NoSchedule}]\n--B--\n";
    let bottlerocket = "[settings.kubernetes]\nmax-pods = 20\n[settings.kubernetes.node-labels]\npool = \"batch\"\n\
        [settings.kubernetes.node-taints]\nbatch = [\"yes:NoSchedule\"]\n";
    // The base64 encoding of: bootstrap.sh --node-labels pool=batch --register-with-taints batch=yes:NoSchedule
    // --max-pods 20
    let encoded = "Ym9vdHN0cmFwLnNoIC0tbm9kZS1sYWJlbHMgcG9vbD1iYXRjaCAtLXJlZ2lzdGVyLXdpdGgtdGFpbnRzIGJhdGNoPXllczpOb1NjaGVkdWxlIC0tbWF4LXBvZHMgMjA=";
    for user_data in [BOOTSTRAP_SCRIPT, nodeadm, bottlerocket, encoded] {
        let model = import_checked_model(&[EKS_STATE, VPC_STATE, &batch_group_state(user_data)]);
        let group = model.cluster.node_groups.iter().find(|group| group.name == "batch").expect("the group");
        assert_eq!(group.labels, [("pool".to_owned(), "batch".to_owned())].into(), "{user_data}");
        assert_eq!(group.taints.iter().map(|taint| taint.key.as_str()).collect::<Vec<_>>(), ["batch"], "{user_data}");
        assert_eq!((group.managed, group.stays_uneven, group.desired, group.zones.len()), (false, true, 4, 1));
        assert_eq!((group.mix, group.offerings[0].max_pods), (Some(CapacityTypeMix { base: 1, percent: 25 }), 20));
    }
}

#[test]
fn cluster_autoscaler_release_finds_only_the_tagged_auto_scaling_groups() {
    let values = "autoDiscovery: {clusterName: shop}\ndnsPolicy: Default";
    let release = json!({ "name": "scaler", "chart": "cluster-autoscaler", "values": [values] });
    let release = state_file(&[state_resource("helm_release", "scaler", release)]);
    let tags = r#""tag":[{"key":"k8s.io/cluster-autoscaler/enabled"},{"key":"k8s.io/cluster-autoscaler/shop"},"#;
    for (group, is_found) in [
        (batch_group_state(BOOTSTRAP_SCRIPT), false),
        (batch_group_state(BOOTSTRAP_SCRIPT).replace(r#""tag":["#, tags), true),
    ] {
        let autoscaling = import_checked_model(&[EKS_STATE, VPC_STATE, &group, &release]).objects.node_autoscaling;
        assert_eq!(Vec::from_iter(autoscaling.groups.keys()), ["batch"]);
        let batch = &autoscaling.groups["batch"];
        assert_eq!((batch.is_undiscovered, batch.template.is_some()), (!is_found, is_found));
        assert!(autoscaling.cluster_autoscaler_pods.uses_node_dns);
    }
}

#[test]
fn group_that_may_be_tagged_by_a_separate_resource_is_assumed_to_be_found() {
    let values = "autoDiscovery: {clusterName: shop}";
    let release = json!({ "name": "scaler", "chart": "cluster-autoscaler", "values": [values] });
    let tag = json!({ "autoscaling_group_name": "batch", "tag": [{ "key": "k8s.io/cluster-autoscaler/enabled" }] });
    let added = state_file(&[
        state_resource("helm_release", "scaler", release),
        state_resource("aws_autoscaling_group_tag", "on", tag),
    ]);
    let stored = import_checked_model(&[EKS_STATE, VPC_STATE, &batch_group_state(BOOTSTRAP_SCRIPT), &added])
        .objects
        .node_autoscaling;
    assert!(stored.groups.is_empty(), "{:?}", stored.groups);
}

#[test]
fn host_network_and_env_vars_are_imported_from_the_karpenter_helm_release() {
    let values = "hostNetwork: true\ncontroller: {env: [{name: RESERVED_ENIS, value: '1'}]}";
    let release = json!({ "name": "karpenter", "chart": "karpenter", "values": [values] });
    let scenario =
        import_texts(&[EKS_STATE, VPC_STATE, &state_file(&[state_resource("helm_release", "karpenter", release)])])
            .scenario();
    for part in ["dns_policy = \"Default\"", "reserved_enis = 1"] {
        assert!(scenario.contains(part), "{part}\n{scenario}");
    }
}

#[test]
fn subnets_not_found_is_reported_only_if_all_cluster_subnets_are_known() {
    let manifests = "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: apps}
spec: {template: {spec: {nodeClassRef: {name: apps}}}}\n---\napiVersion: karpenter.k8s.aws/v1\nkind: EC2NodeClass
metadata: {name: apps}\nspec: {subnetSelectorTerms: [{tags: {karpenter.sh/discovery: other}}]}\n";
    let objects = manifests.split("---\n").zip(["pool", "class"]);
    let objects = objects.map(|(body, name)| state_resource("kubectl_manifest", name, json!({ "yaml_body": body })));
    let karpenter = state_file(&Vec::from_iter(objects));
    let with_other_subnet = EKS_STATE.replace("subnet-private-b", "subnet-elsewhere");
    for (eks, is_certain) in [(EKS_STATE, true), (with_other_subnet.as_str(), false)] {
        let warnings = warnings_text(&import_checked_model(&[eks, VPC_STATE, &karpenter]));
        assert_eq!(warnings.contains("SubnetsNotFound"), is_certain, "{warnings}");
    }
}

#[test]
fn unreadable_user_data_gets_a_warning() {
    for user_data in ["H4sIAAAAAAAA", "bootstrap.sh --node-labels=token=$(echo planted)"] {
        let warnings = warnings_text(&import_checked_model(&[EKS_STATE, VPC_STATE, &batch_group_state(user_data)]));
        assert!(warnings.contains("3.json: aws_autoscaling_group.batch: user_data: "), "{warnings}");
    }
}

#[test]
fn node_manifests_are_assigned_to_their_self_managed_group() {
    let node = "kind: Node\nmetadata:\n  name: one\n  labels: {pool: batch, node.kubernetes.io/instance-type: c6i.large, \
        topology.kubernetes.io/zone: eu-west-1b}\nspec: {taints: [{key: batch, value: \"yes\", effect: NoSchedule}]}\n";
    let model = import_checked_model(&[EKS_STATE, VPC_STATE, &batch_group_state(BOOTSTRAP_SCRIPT), node]);
    let groups: Vec<_> = model.cluster.node_groups.iter().map(|group| (group.name.as_str(), group.max)).collect();
    assert_eq!(groups, [("batch", 8), ("general", 9)]);
}

#[test]
fn add_on_configuration_is_applied_without_removing_the_example_workloads() {
    let add_on = |name: &str, values: &str| {
        state_resource(
            "aws_eks_addon",
            name,
            json!({ "cluster_name": "shop", "addon_name": name, "configuration_values": values }),
        )
    };
    let add_ons = state_file(&[
        add_on("coredns", r#"{"replicaCount": 3, "tolerations": [{"key": "batch", "operator": "Exists"}]}"#),
        add_on("vpc-cni", r#"{"env": {"ENABLE_PREFIX_DELEGATION": "true", "TOKEN": "planted"}}"#),
    ]);
    let model = import_checked_model(&[EKS_STATE, VPC_STATE, &add_ons]);
    let coredns = model.deployments.iter().find(|deployment| deployment.name == "coredns").expect("CoreDNS");
    assert_eq!((coredns.replicas, coredns.tolerations[0].key.as_deref()), (3, Some("batch")));
    assert!(model.deployments.len() > 1 && model.parameters.vpc_cni.prefix_delegation);
}

#[test]
fn helm_releases_become_autoscalers() {
    let pool = "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: burst}\nspec: {limits: {cpu: 40}}\n";
    let karpenter = json!({
        "name": "karpenter", "chart": "karpenter", "namespace": "kube-system", "repository_password": "planted",
        "values": ["replicas: 1\nsettings: {batchMaxDuration: 20s, clusterCABundle: planted}"],
        "set": [{ "name": "replicas", "value": "3" }, { "name": "nodeSelector.team", "value": "shop" }],
    });
    let karpenter = state_resource("helm_release", "karpenter", karpenter);
    let with_pool =
        state_file(&[karpenter.clone(), state_resource("kubectl_manifest", "pool", json!({ "yaml_body": pool }))]);
    let scenario = import_texts(&[EKS_STATE, VPC_STATE, &with_pool]).scenario();
    for part in ["kind = \"karpenter\"", "replicas = 3", "interruption_queue = false", "\"20s\"", "cpu_limit = 40"] {
        assert!(scenario.contains(part), "{part}\n{scenario}");
    }
    assert!(!warnings_text(&import_checked_model(&[EKS_STATE, VPC_STATE, &with_pool])).contains("NodePools"));
    assert!(
        warnings_text(&import_checked_model(&[EKS_STATE, VPC_STATE, &state_file(&[karpenter])]))
            .contains("its NodePools and their nodes are not in the input")
    );

    let values = ["extraArgs: {expander: least-waste, token: planted}"];
    let releases = state_file(&[
        state_resource(
            "helm_release",
            "ca",
            json!({ "name": "ca", "chart": "./cluster-autoscaler-9.1.0.tgz", "values": values }),
        ),
        state_resource(
            "helm_release",
            "db",
            json!({ "name": "redis", "chart": "redis", "values": ["password: planted"] }),
        ),
    ]);
    assert!(import_texts(&[EKS_STATE, VPC_STATE, &releases]).scenario().contains("kind = \"cluster-autoscaler\""));
    assert!(
        warnings_text(&import_checked_model(&[EKS_STATE, VPC_STATE, &releases]))
            .contains("render them with helm get manifest")
    );
}

#[test]
fn helm_values_set_the_expanders_and_their_priorities() {
    for priorities in ["{50: ['.*spot.*']}", "\"50: ['.*spot.*']\""] {
        let values = format!(
            "extraArgs: {{expander: 'priority,least-nodes', cores-total: '0:64'}}\nexpanderPriorities: {priorities}"
        );
        let release = json!({ "name": "ca", "chart": "cluster-autoscaler", "namespace": "ops", "values": [values] });
        let scenario =
            import_texts(&[EKS_STATE, VPC_STATE, &state_file(&[state_resource("helm_release", "ca", release)])])
                .scenario();
        for part in ["\"priority,least-nodes\"", "cores_total = \"0:64\"", "priority = 50", ".*spot.*"] {
            assert!(scenario.contains(part), "{part}\n{scenario}");
        }
    }
}

#[test]
fn import_reads_auto_mode_and_fargate_but_skips_another_clusters_node_group() {
    let eks = EKS_STATE
        .replace("\"vpc_config\"", "\"compute_config\": [{\"enabled\": true}], \"vpc_config\"")
        .replace("\"cluster_name\": \"shop\"", "\"cluster_name\": \"other\"");
    let profile =
        json!({ "cluster_name": "shop", "fargate_profile_name": "jobs", "selector": [{ "namespace": "jobs" }] });
    let fargate = state_file(&[state_resource("aws_eks_fargate_profile", "jobs", profile)]);
    assert!(import_texts(&[&eks, VPC_STATE]).scenario().contains("kind = \"auto-mode\""));
    let model = import_checked_model(&[&eks, VPC_STATE, &fargate]);
    assert_eq!(model.cluster.fargate_profiles[0].selectors[0].namespace, "jobs");
    assert!(model.cluster.node_groups.iter().all(|group| group.name != "general"));
    assert!(warnings_text(&model).contains("its cluster is not in the input"));
}

#[test]
fn group_keeps_its_spot_mix_when_node_manifests_are_imported() {
    let nodes = |labels: [&str; 4]| {
        let node = |(index, label): (usize, &str)| {
            format!(
                "---\nkind: Node\nmetadata:\n  name: n{index}\n  labels: {{node.kubernetes.io/instance-type: c6i.large, \
                 topology.kubernetes.io/zone: eu-west-1b{label}}}\nspec: {{taints: [{{key: batch, value: \"yes\", effect: NoSchedule}}]}}\n"
            )
        };
        labels.into_iter().enumerate().map(node).collect::<String>()
    };
    let (spot, on_demand) = (", node-lifecycle: spot", ", node-lifecycle: normal");
    for (labels, expected) in [([""; 4], 2), ([spot, spot, on_demand, spot], 3)] {
        let model = import_checked_model(&[EKS_STATE, VPC_STATE, &batch_group_state(BOOTSTRAP_SCRIPT), &nodes(labels)]);
        assert_eq!(
            (model.cluster.node_groups.len(), model.cluster.node_groups[0].mix),
            (2, Some(CapacityTypeMix { base: 1, percent: 25 }))
        );
        assert_eq!(model.objects.nodes.iter().filter(|node| node.spot).count(), expected);
    }
}

#[test]
fn fargate_profile_keeps_several_selectors_for_one_namespace() {
    let selectors = ["web", "api"].map(|app| json!({ "namespace": "shop", "labels": { "app": app } }));
    let profile =
        state_resource("aws_eks_fargate_profile", "shop", json!({ "cluster_name": "shop", "selector": selectors }));
    assert_eq!(
        import_checked_model(&[EKS_STATE, VPC_STATE, &state_file(&[profile])]).cluster.fargate_profiles[0]
            .selectors
            .len(),
        2
    );
}
