//! Typical eksctl files that are not among eksctl's own examples. All of them must be accepted.

use super::{cluster_config, group_summary, note_locations, parse_valid, read_cluster_file, zone_summary};
use scenarios::eksctl::ClusterFile;
use sim_eks::plan::{AmiFamily, NodeGroup, NoteKind, TaintEffect};

fn group_summaries(name: &str) -> Vec<String> {
    read_cluster_file(name).cluster.node_groups.iter().map(group_summary).collect()
}

#[test]
fn fully_private_cluster_in_an_existing_vpc_is_read() {
    let file = read_cluster_file("own/fully-private.yaml");
    assert_eq!(zone_summary(&file), "eu-central-1a eu-central-1b eu-central-1c");
    assert_eq!(group_summaries("own/fully-private.yaml"), ["core managed m6i.xlarge 3/6/9 012"]);
    let labels = &file.cluster.node_groups[0].labels;
    assert_eq!(
        (labels["rack"].as_str(), labels["on-call"].as_str()),
        ("7", "true"),
        "label values are converted as in eksctl"
    );
    assert_eq!(file.cluster.version.minor, 30);
}

#[test]
fn named_subnets_of_an_existing_vpc_are_read() {
    let file = read_cluster_file("own/cloudformation-vpc.yaml");
    assert_eq!(zone_summary(&file), "us-east-1a us-east-1b us-east-1d us-east-1f");
    assert_eq!(
        group_summaries("own/cloudformation-vpc.yaml"),
        ["app self c5.2xlarge 4/4/4 012", "edge self t3.large 2/2/2 1"]
    );
    let taints = &file.cluster.node_groups[1].taints;
    assert_eq!((taints[0].value.as_str(), taints[0].effect), ("true", TaintEffect::NoSchedule));
    assert_eq!((taints[1].value.as_str(), taints[1].effect), ("", TaintEffect::NoExecute));
    assert_eq!(file.cluster.node_groups[0].preferred().usd_per_hour.known("us-east-1"), Some(0.34));
}

#[test]
fn every_form_of_spot_configuration_is_read() {
    assert_eq!(
        group_summaries("own/spot-mixes.yaml"),
        [
            "spot-1 managed c5a.xlarge 1/10/40 01 spot",
            "spot-2 managed m5a.2xlarge 1/10/40 01 spot",
            "gpu managed g5.xlarge 0/0/1 01",
            "pick managed t4g.xlarge 2/2/2 01",
            "mixed self m5a.large 0/0/20 01 spot",
            "picked self t3a.medium 2/2/2 01",
        ]
    );
    let file = read_cluster_file("own/spot-mixes.yaml");
    let names_where = |predicate: fn(&NodeGroup) -> bool| -> Vec<&str> {
        file.cluster.node_groups.iter().filter(|group| predicate(group)).map(|group| group.name.as_str()).collect()
    };
    assert_eq!(names_where(|group| group.auto_repair), ["spot-1", "spot-2"]);
    assert_eq!(names_where(|group| group.stays_uneven), ["mixed"]);
    let mixed = &file.cluster.node_groups[0];
    let types: Vec<&str> = mixed.offerings.iter().map(|offering| offering.instance_type.as_str()).collect();
    assert_eq!(types, ["c5a.xlarge", "c5.xlarge", "c6i.xlarge"], "the cheapest first");
    assert!(mixed.offerings.iter().all(|offering| offering.capacity_type() == "SPOT"));
}

#[test]
fn ipv6_and_add_on_values_are_read() {
    let file = read_cluster_file("own/ipv6.yaml");
    assert_eq!(file.cluster.node_groups[0].ami, AmiFamily::Bottlerocket);
    assert_eq!(note_locations(&file, NoteKind::Warning), Vec::<String>::new());
    let not_modelled = note_locations(&file, NoteKind::NotModelled);
    assert!(not_modelled.contains(&"10 addons[1].configurationValues".to_owned()), "{not_modelled:?}");
    assert!(!not_modelled.iter().any(|field| field.contains("addons[0]")), "the VPC CNI settings are modelled");
    let set = [("vpc_cni.prefix_delegation", "true"), ("vpc_cni.warm_prefix_target", "1")];
    assert_eq!(file.wishes.parameters, set.map(|(path, value)| (path.to_owned(), value.to_owned())));
}

#[test]
fn clusters_without_node_groups_are_accepted() {
    for (name, warned) in [("own/hybrid.yaml", true), ("own/auto-mode.yaml", false)] {
        let file = read_cluster_file(name);
        assert!(file.cluster.node_groups.is_empty());
        assert_eq!(note_locations(&file, NoteKind::Filled).contains(&"0 nodeGroups".to_owned()), warned, "{name}");
    }
}

#[test]
fn multiple_documents_nulls_and_templated_scripts_are_accepted() {
    let file = read_cluster_file("own/everything-else.yaml");
    assert_eq!(
        group_summaries("own/everything-else.yaml"),
        ["windows self m5.large 1/1/3 012", "linux managed m7g.large 2/2/2 0"]
    );
    assert!(note_locations(&file, NoteKind::NotModelled).contains(&"3 kind".to_owned()), "the Namespace is listed");
    let [windows, linux] = &file.cluster.node_groups[..] else { panic!("two groups") };
    assert!(windows.labels["kubernetes.io/os"] == "windows" && linux.preferred().arm);
    assert_eq!(file.cluster.node_groups[1].preferred().max_pods, 58);
}

#[test]
fn local_zones_are_listed_after_control_plane_zones() {
    let file = read_cluster_file("own/local-zones.yaml");
    assert_eq!(zone_summary(&file), "us-west-2a us-west-2b us-west-2c* us-west-2-lax-1a us-west-2-lax-1b");
    assert_eq!(
        group_summaries("own/local-zones.yaml"),
        ["in-los-angeles self t3.xlarge 2/2/2 3", "in-oregon self m5.large 2/2/2 01"]
    );
}

#[test]
fn an_outpost_has_one_zone_and_a_warning() {
    let file = read_cluster_file("own/outpost.yaml");
    assert_eq!(zone_summary(&file), "us-west-2a us-west-2b* us-west-2c*");
    assert_eq!(
        note_locations(&file, NoteKind::Warning),
        ["3 metadata.version", "4 outpost"],
        "EKS no longer runs 1.31"
    );
}

#[test]
fn json_files_list_documents_and_files_with_only_node_groups_are_accepted() {
    assert_eq!(
        zone_summary(&read_cluster_file("own/five-zones.json")),
        "us-east-1f us-east-1a us-east-1b us-east-1c us-east-1d"
    );
    assert_eq!(
        group_summaries("own/five-zones.json"),
        ["a managed r5.4xlarge 5/5/50 0", "b managed t3a.medium 2/2/4 01234"]
    );
    assert_eq!(read_cluster_file("own/list.yaml").cluster.name, "listed");
    assert_eq!(
        group_summaries("own/node-groups-only.yaml"),
        [
            "ng-a self m5.large 2/2/2 01",
            "ng-zero self m5.large 0/0/0 012",
            "zero managed m5.large 0/0/1 012",
            "min-only managed m5.large 3/3/3 012",
        ]
    );
}

#[test]
fn placeholders_in_unused_fields_give_a_note_instead_of_an_error() {
    let text = cluster_config(
        "eu-west-1",
        "nodeGroups: [{name: a, tags: {team: <your team>, $KEY: x}}]\nkarpenter: {version: $KARPENTER}\n",
    );
    let file = parse_valid(&text.replace("name: c,", "name: \"${CLUSTER}\","));
    let noted = |file: &ClusterFile| -> Vec<String> {
        let notes = file.notes.iter().filter(|note| note.text.contains("placeholder"));
        notes.map(|note| note.field.clone()).collect()
    };
    assert_eq!(
        noted(&file),
        ["metadata.name", "nodeGroups[0].tags.team", "nodeGroups[0].tags.$KEY", "karpenter.version"]
    );
    let argo_cd = "capabilities[0].configuration.argocd.awsIdc.idcInstanceArn";
    assert_eq!(noted(&read_cluster_file("own/placeholders.yaml")), ["metadata.name", "metadata.tags.owner", argo_cd]);
}

#[test]
fn groups_keep_the_order_of_the_file() {
    let text = "managedNodeGroups: [{name: z}, {name: y}]\nnodeGroups: [{name: b}, {name: a}]\n";
    let names = parse_valid(&cluster_config("eu-west-1", text)).cluster.node_groups.into_iter().map(|group| group.name);
    assert_eq!(names.collect::<Vec<_>>(), ["z", "y", "b", "a"]);
}

#[test]
#[ignore = "slow"]
fn every_catalogued_instance_type_is_accepted() {
    for each in scenarios::catalogue::instance_types() {
        let file = parse_valid(&cluster_config(
            "us-east-1",
            &format!("nodeGroups: [{{name: a, instanceType: {}}}]", each.name),
        ));
        assert_eq!(file.cluster.node_groups[0].preferred().instance_type, each.name);
    }
}

#[test]
fn every_zone_of_every_region_is_accepted() {
    for name in scenarios::catalogue::region_names() {
        let zones = scenarios::catalogue::region(name).expect("listed").zones();
        let file = parse_valid(&cluster_config(name, &format!("availabilityZones: [{}]", zones.join(", "))));
        assert!(
            file.cluster.zones.len() >= 3
                && file.cluster.zones.iter().filter(|zone| zone.in_cluster).count() == zones.len()
        );
    }
}
