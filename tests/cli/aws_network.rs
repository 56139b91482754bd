//! Import of a real cluster's network and node groups from AWS CLI output.

use scenarios::{Filenames, Imported, import, load_at_rest};
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::plan::{AmiFamily, AwsService, NoteKind, RouteTarget};
use std::fs;
use tempfile::TempDir;

const ZONES: [&str; 3] = ["a", "b", "c"];

/// Writes each of `texts` to a file, and imports the files.
fn import_files(texts: &[String]) -> Imported {
    let folder = TempDir::new().expect("a folder for tests");
    let paths: Vec<_> = (0..texts.len()).map(|index| folder.path().join(format!("{index}.json"))).collect();
    paths.iter().zip(texts).for_each(|(path, text)| fs::write(path, text).expect("a file for tests"));
    import(&Filenames { paths: &paths, ..Filenames::default() }).unwrap_or_else(|errors| panic!("{errors}"))
}

fn to_json_texts(documents: &[Value]) -> Vec<String> {
    documents.iter().map(Value::to_string).collect()
}

fn load(imported: &Imported, sets: &[&str]) -> Model {
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    load_at_rest(imported, &sets, None).unwrap_or_else(|errors| panic!("{errors}\n{}", imported.scenario()))
}

/// Loads the model from the AWS CLI output in `documents`. Also asserts a round trip: `ekssim import` converts the
/// documents to a scenario file, and that file must give the same cluster.
fn load_from_aws_output(documents: &[Value], sets: &[&str]) -> Model {
    let direct = import_files(&to_json_texts(documents));
    let (model, reimported) = (load(&direct, sets), load(&import_files(&[direct.scenario()]), sets));
    assert_eq!(model.cluster, reimported.cluster);
    model
}

/// Returns one label for each subnet of the first node group, which describes how the subnet reaches the internet. The
/// label is the zone letter of the subnet's NAT gateway, `public` for an internet gateway, or `none`.
fn subnet_egress_labels(model: &Model) -> Vec<String> {
    let (cluster, network) = (&model.cluster, &model.cluster.network);
    let subnet_egress = |subnet: &usize| match network.subnets[*subnet].routes.first().map(|route| route.target) {
        Some(RouteTarget::Nat(nat)) => cluster.zones[network.nat_gateways[nat].zone.index()].letter().to_owned(),
        Some(RouteTarget::InternetGateway) => "public".to_owned(),
        _ => "none".to_owned(),
    };
    cluster.node_groups[0].subnets.iter().map(subnet_egress).collect()
}

fn warnings(model: &Model) -> Vec<String> {
    let notes = model.notes.iter().filter(|note| note.kind == NoteKind::Warning && note.field != "version");
    notes.map(|note| format!("{}: {}", note.field, note.text)).collect()
}

fn describe_cluster_output() -> Value {
    json!({"cluster": {"name": "shop", "arn": "arn:aws:eks:eu-west-1:111122223333:cluster/shop", "version": "1.35",
        "resourcesVpcConfig": {"vpcId": "vpc-1", "subnetIds": ["subnet-a", "subnet-b"], "clusterSecurityGroupId": "sg-cluster",
            "securityGroupIds": ["sg-extra"], "endpointPublicAccess": true, "endpointPrivateAccess": false}}})
}

fn describe_nodegroup_output() -> Value {
    json!({"nodegroup": {"nodegroupName": "general", "instanceTypes": ["m5.large"], "subnets": ["subnet-a", "subnet-b", "subnet-c"],
        "scalingConfig": {"minSize": 3, "desiredSize": 3, "maxSize": 3}}})
}

/// Returns `describe-subnets` output with two subnets per zone: `subnet-a` for nodes and `subnet-public-a`, and so on.
/// It also has one subnet in another VPC.
fn describe_subnets_output() -> Value {
    let subnet = |id: String, zone: &str, third_octet: usize| {
        json!({"SubnetId": id, "VpcId": "vpc-1", "AvailabilityZone": format!("eu-west-1{zone}"),
            "CidrBlock": format!("10.0.{third_octet}.0/24"), "MapPublicIpOnLaunch": false})
    };
    let pair = |(at, zone)| {
        [subnet(format!("subnet-{zone}"), zone, 10 + at), subnet(format!("subnet-public-{zone}"), zone, at)]
    };
    let other = json!({"SubnetId": "subnet-0", "VpcId": "vpc-0", "AvailabilityZone": "eu-west-1a", "CidrBlock": "172.31.0.0/20"});
    json!({"Subnets": ZONES.into_iter().enumerate().flat_map(pair).chain([other]).collect::<Vec<_>>()})
}

/// Returns `describe-route-tables` output with one route table per node subnet. `targets` holds the target of the
/// default route for zones a, b and c. The output also has a main route table that routes to the internet gateway.
fn describe_route_tables_output(targets: [&str; 3]) -> Value {
    let table = |id: &str, association: Value, target: &str| {
        let key = match target.split('-').next() {
            Some("nat") => "NatGatewayId",
            Some("tgw") => "TransitGatewayId",
            Some("i") => "InstanceId",
            _ => "GatewayId",
        };
        json!({"RouteTableId": format!("rtb-{id}"), "VpcId": "vpc-1", "Associations": [association],
            "Routes": [{"DestinationCidrBlock": "10.0.0.0/16", "GatewayId": "local"}, {"DestinationCidrBlock": "0.0.0.0/0", key: target}]})
    };
    let node_tables = ZONES
        .iter()
        .zip(targets)
        .map(|(zone, target)| table(zone, json!({"SubnetId": format!("subnet-{zone}")}), target));
    json!({"RouteTables": node_tables.chain([table("main", json!({"Main": true}), "igw-1")]).collect::<Vec<_>>()})
}

/// Returns `describe-nat-gateways` output with a gateway such as `nat-a` in each of `zones`. It also has a deleted
/// gateway and a gateway in another VPC.
fn describe_nat_gateways_output(zones: &[&str]) -> Value {
    let available = zones.iter().zip(1..).map(|(zone, last)| {
        json!({"NatGatewayId": format!("nat-{zone}"), "VpcId": "vpc-1", "SubnetId": format!("subnet-public-{zone}"),
            "State": "available", "NatGatewayAddresses": [{"PublicIp": format!("192.0.2.{last}")}]})
    });
    let others = [
        json!({"NatGatewayId": "nat-old", "VpcId": "vpc-1", "SubnetId": "subnet-public-c", "State": "deleted"}),
        json!({"NatGatewayId": "nat-0", "VpcId": "vpc-0", "SubnetId": "subnet-0", "State": "available"}),
    ];
    json!({"NatGateways": available.chain(others).collect::<Vec<_>>()})
}

/// Returns six AWS CLI outputs, which describe the cluster, its node group, the subnets, the route tables, the NAT
/// gateways and the VPCs. Tests rely on this order.
fn aws_cli_outputs(targets: [&str; 3], gateways: &[&str]) -> Vec<Value> {
    let vpcs = json!({"Vpcs": [{"VpcId": "vpc-0", "CidrBlock": "172.31.0.0/16"}, {"VpcId": "vpc-1", "CidrBlock": "10.0.0.0/16"}]});
    vec![
        describe_cluster_output(),
        describe_nodegroup_output(),
        describe_subnets_output(),
        describe_route_tables_output(targets),
        describe_nat_gateways_output(gateways),
        vpcs,
    ]
}

fn node_list(address_type: &str, label: &str) -> Value {
    let node = |(at, zone)| {
        json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": zone, "labels": {label: "general",
            "node.kubernetes.io/instance-type": "m5.large", "topology.kubernetes.io/zone": format!("eu-west-1{zone}")}},
            "status": {"addresses": [{"type": address_type, "address": format!("10.0.{}.9", 10 + at)}]}})
    };
    json!({"kind": "List", "items": ZONES.into_iter().enumerate().map(node).collect::<Vec<_>>()})
}

const MANAGED_NODE_GROUP_LABEL: &str = "eks.amazonaws.com/nodegroup";

#[test]
fn routes_decide_which_gateway_each_subnet_uses() {
    for (targets, gateways, expected) in [
        (["nat-a", "nat-b", "nat-c"], &ZONES[..], ["a", "b", "c"]),
        (["nat-b", "nat-b", "nat-b"], &ZONES[..], ["b", "b", "b"]),
        (["nat-a", "nat-b", "nat-a"], &ZONES[..2], ["a", "b", "a"]),
        (["nat-a", "nat-a", "nat-old"], &ZONES[..1], ["a", "a", "none"]),
        (["igw-1", "igw-1", "igw-1"], &[], ["public"; 3]),
    ] {
        let model = load_from_aws_output(&aws_cli_outputs(targets, gateways), &[]);
        assert_eq!(subnet_egress_labels(&model), expected);
        let no_route_warning = "node group general: it cannot reach ec2, ecr.api, ecr.dkr, s3 and the API endpoint";
        let no_address_warning = "node group general: uses a public subnet that assigns no public IP addresses, so its \
            nodes cannot join the cluster";
        let warning = expected.contains(&"none").then_some(no_route_warning);
        let first_sentences =
            Vec::from_iter(warnings(&model).iter().map(|it| it.split(". ").next().unwrap().to_owned()));
        assert_eq!(
            first_sentences,
            Vec::from_iter(warning.or(expected.contains(&"public").then_some(no_address_warning)))
        );
        assert_eq!(model.cluster.network.cidr.to_string(), "10.0.0.0/16");
        assert_eq!(model.cluster.network.control_plane_subnets.len(), 2);
    }
}

#[test]
fn subnets_without_an_association_use_the_main_route_table() {
    let mut documents = aws_cli_outputs(["nat-a"; 3], &["a"]);
    documents[3]["RouteTables"][2]["Associations"] = json!([]);
    documents[3]["RouteTables"][3]["Routes"][1] = json!({"DestinationCidrBlock": "0.0.0.0/0", "NatGatewayId": "nat-a"});
    documents[3]["RouteTables"][1]["Routes"][1]["State"] = json!("blackhole");
    // The NAT gateway's own subnet also uses the main route table, so the gateway routes to itself and has no egress.
    assert_eq!(subnet_egress_labels(&load_from_aws_output(&documents, &[])), ["none"; 3]);

    let public = json!({"RouteTableId": "rtb-public", "VpcId": "vpc-1", "Associations": [{"SubnetId": "subnet-public-a"}],
        "Routes": [{"DestinationCidrBlock": "0.0.0.0/0", "GatewayId": "igw-1"}]});
    documents[3]["RouteTables"].as_array_mut().expect("a list").push(public);
    assert_eq!(subnet_egress_labels(&load_from_aws_output(&documents, &[])), ["a", "none", "a"]);
}

#[test]
fn invalid_cidr_block_is_rejected() {
    let dir = crate::support::TestDir::new();
    dir.write("subnets.json", &describe_subnets_output().to_string().replace("10.0.10.0/24", "10.0.10/24"));
    let (code, _, err) = dir.run("import -f subnets.json");
    assert!(code == 2 && err.contains("Subnets[0].CidrBlock: expected a CIDR block"), "{err}");
}

#[test]
fn aws_query_output_without_top_level_keys_gives_the_same_cluster() {
    let documents = aws_cli_outputs(["nat-a", "nat-b", "nat-a"], &["a", "b"]);
    let inner = |document: &Value| document.as_object().and_then(|map| map.values().next()).expect("a wrapper").clone();
    let unwrapped: Vec<Value> = documents.iter().rev().map(inner).collect();
    assert_eq!(load_from_aws_output(&unwrapped, &[]).cluster, load_from_aws_output(&documents, &[]).cluster);
}

#[test]
fn egress_through_a_gateway_in_an_unknown_zone_is_assumed_with_a_warning() {
    for (target, expected, warning) in [("tgw-1", ["a", "b", "c"], "through tgw-1"), ("i-1", ["a"; 3], "depend on i-1")]
    {
        let model = load_from_aws_output(&aws_cli_outputs([target; 3], &[]), &[]);
        assert_eq!(subnet_egress_labels(&model), expected);
        assert!(matches!(&warnings(&model)[..], [only] if only.contains(warning)), "{:?}", warnings(&model));
    }
    let without_routes = load_from_aws_output(
        &[
            describe_cluster_output(),
            describe_nodegroup_output(),
            describe_subnets_output(),
            describe_nat_gateways_output(&["b"]),
        ],
        &[],
    );
    assert_eq!(subnet_egress_labels(&without_routes), ["b"; 3]);
    let without_subnets = load_from_aws_output(
        &[
            describe_cluster_output(),
            node_list("InternalIP", MANAGED_NODE_GROUP_LABEL),
            describe_nat_gateways_output(&["b"]),
        ],
        &[],
    );
    assert_eq!(subnet_egress_labels(&without_subnets), ["a"; 3]);
    assert!(warnings(&without_subnets)[0].contains("describe-subnets"));
}

#[test]
fn set_flag_overrides_the_imported_network() {
    let documents = aws_cli_outputs(["nat-a"; 3], &["a"]);
    assert_eq!(subnet_egress_labels(&load_from_aws_output(&documents, &["network.nat=HighlyAvailable"])), ZONES);
    assert_eq!(
        subnet_egress_labels(&load_from_aws_output(&documents, &["network.nat_gateways.nat-a.zone=c"])),
        ["c"; 3]
    );
    assert_eq!(
        subnet_egress_labels(&load_from_aws_output(
            &documents,
            &["network.subnets.private-eu-west-1b.nat_gateway=none"]
        )),
        ["a", "none", "a"]
    );
    assert_eq!(
        subnet_egress_labels(&load_from_aws_output(&documents, &["cluster.node_groups.general.private=false"])),
        ["public"; 3]
    );
    let sets = ["network.subnets.private-eu-west-1b.nat_gateway=nat-z".to_owned()];
    let errors =
        load_at_rest(&import_files(&to_json_texts(&documents)), &sets, None).expect_err("there is no such gateway");
    assert!(errors.to_string().contains("nat_gateway"), "{errors}");
}

#[test]
fn restricted_public_endpoint_allows_imported_and_assumed_nat_gateways() {
    let mut documents = aws_cli_outputs(["nat-a"; 3], &["a"]);
    documents[0]["cluster"]["resourcesVpcConfig"]["publicAccessCidrs"] = json!(["192.0.2.1/32"]);
    let locks_out = |model: Model| warnings(&model).iter().any(|warning| warning.contains("to publicAccessCidrs"));
    assert!(!locks_out(load_from_aws_output(&documents, &[])));
    assert!(!locks_out(load_from_aws_output(&documents, &["network.nat=HighlyAvailable"])));
    assert!(!locks_out(load_from_aws_output(&documents[..3], &[])));
    assert!(locks_out(load_from_aws_output(&documents, &["network.public_access_cidrs=198.51.100.0/24"])));
}

#[test]
fn imported_vpc_overrides_the_network_of_an_eksctl_file() {
    let eksctl = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\n\
        availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]\n\
        managedNodeGroups: [{name: general, desiredCapacity: 3, privateNetworking: true}]\n";
    let mut documents = aws_cli_outputs(["nat-b", "nat-b", "nat-c"], &["b", "c"]).split_off(2);
    documents[0]["Subnets"][0]["Tags"] = json!([{"Key": "alpha.eksctl.io/cluster-name", "Value": "shop"}]);
    let model = load(&import_files(&[to_json_texts(&documents), vec![eksctl.to_owned()]].concat()), &[]);
    assert_eq!(subnet_egress_labels(&model), ["b", "b", "c"]);
    assert_eq!(warnings(&model), [""; 0]);
    let with_dump = import_files(&[node_list("InternalIP", MANAGED_NODE_GROUP_LABEL).to_string(), eksctl.to_owned()]);
    assert_eq!(subnet_egress_labels(&load(&with_dump, &[])), ["a"; 3], "eksctl's default is a single gateway");
    assert!(with_dump.notes().iter().all(|note| note.field != "network.nat"));
}

#[test]
fn node_addresses_identify_the_vpc_and_the_subnets() {
    let mut documents = aws_cli_outputs(["nat-b"; 3], &["b"]).split_off(2);
    let model_with = |documents: &[Value], label| {
        load_from_aws_output(&[documents, &[node_list("InternalIP", label)]].concat(), &[])
    };
    let found = model_with(&documents, "example.com/group");
    assert_eq!(subnet_egress_labels(&found), ["b"; 3]);
    assert!(warnings(&found)[0].starts_with("network.access"), "{:?}", warnings(&found));
    documents[0]["Subnets"].as_array_mut().expect("a list").retain(|subnet| subnet["VpcId"] == "vpc-0");
    assert!(warnings(&model_with(&documents, MANAGED_NODE_GROUP_LABEL))[0].contains("2 VPCs"));
}

#[test]
fn node_pool_launches_only_in_the_subnets_of_its_node_class() {
    let pool = json!({"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": {"name": "apps"},
        "spec": {"template": {"spec": {"nodeClassRef": {"name": "default"}}}}});
    let class = json!({"apiVersion": "karpenter.k8s.aws/v1", "kind": "EC2NodeClass", "metadata": {"name": "default"},
        "spec": {"subnetSelectorTerms": [{"id": "subnet-public-b"}, {"tags": {"karpenter.sh/discovery": "*"}}]}});
    let mut documents = [aws_cli_outputs(["nat-a"; 3], &["a"]), vec![pool, class]].concat();
    documents[2]["Subnets"][4]["Tags"] = json!([{"Key": "karpenter.sh/discovery", "Value": "shop"}]);
    let cluster = load_from_aws_output(&documents, &[]).plan.cluster;
    let names: Vec<&str> =
        cluster.node_groups[1].subnets.iter().map(|at| cluster.network.subnets[*at].name.as_str()).collect();
    assert_eq!(names, ["public-eu-west-1b", "private-eu-west-1c"]);
}

#[test]
fn vpc_endpoints_are_imported_only_if_nodes_can_use_them() {
    let endpoint = |service: &str, more: Value| {
        let mut endpoint = json!({"VpcEndpointId": format!("vpce-{service}"), "VpcId": "vpc-1", "State": "available",
            "ServiceName": format!("com.amazonaws.eu-west-1.{service}"), "SubnetIds": ["subnet-a", "subnet-b"]});
        endpoint.as_object_mut().expect("a map").extend(more.as_object().expect("a map").clone());
        endpoint
    };
    let endpoints = json!({"VpcEndpoints": [
        endpoint("ecr.dkr", json!({})),
        endpoint("ecr.api", json!({"SubnetIds": ["subnet-a"]})),
        endpoint("sts", json!({"PrivateDnsEnabled": false})),
        endpoint("ec2", json!({"State": "deleted"})),
        endpoint("logs", json!({"VpcId": "vpc-0"})),
        endpoint("s3", json!({"VpcEndpointType": "Gateway", "RouteTableIds": ["rtb-a"]})),
    ]});
    let model = load_from_aws_output(&[aws_cli_outputs(["nat-a"; 3], &["a"]), vec![endpoints]].concat(), &[]);
    assert_eq!(model.cluster.network.vpc_endpoints, [AwsService::EcrApi, AwsService::EcrDkr]);
    assert!(warnings(&model)[0].contains("ecr.api: each is in only one subnet"));
}

#[test]
fn imported_security_groups_replace_the_eksctl_defaults() {
    let from_nodes =
        json!({"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "UserIdGroupPairs": [{"GroupId": "sg-nodes"}]});
    let dns = json!({"IpProtocol": "udp", "FromPort": 53, "ToPort": 53, "IpRanges": [{"CidrIp": "10.0.0.0/16"}]});
    let group = |id: &str, inbound: Value| json!({"GroupId": id, "VpcId": "vpc-1", "IpPermissions": inbound, "IpPermissionsEgress": []});
    let groups =
        [group("sg-cluster", json!([dns])), group("sg-extra", json!([from_nodes])), group("sg-database", json!([]))];
    let mut documents = [aws_cli_outputs(["nat-a"; 3], &["a"]), vec![json!({"SecurityGroups": groups})]].concat();
    let names = |model: &Model, groups: &[usize]| -> Vec<String> {
        groups.iter().map(|at| model.cluster.network.security_groups[*at].name.clone()).collect()
    };
    let plain = load_from_aws_output(&documents, &[]);
    let network = &plain.cluster.network;
    assert_eq!(names(&plain, &network.control_plane_groups), ["sg-cluster", "sg-extra"]);
    assert_eq!(names(&plain, &plain.cluster.node_groups[0].security_groups), ["sg-cluster"]);
    assert_eq!(
        network.describe_rule(1, &network.security_groups[1].inbound[0], true),
        "security group sg-extra allows port 443 from sg-nodes"
    );
    assert!(network.security_groups[0].outbound.is_empty() && network.group("sg-database").is_none());
    documents[1]["nodegroup"]["launchTemplate"] = json!({"id": "lt-1"});
    let custom = load_from_aws_output(&documents, &[]);
    assert_eq!(names(&custom, &custom.cluster.node_groups[0].security_groups), ["sg-cluster", "sg-nodes"]);
}

#[test]
fn addresses_held_by_running_nodes_are_added_back_to_the_free_addresses() {
    let mut documents = aws_cli_outputs(["nat-a"; 3], &["a"]);
    documents[2]["Subnets"][0]["AvailableIpAddressCount"] = json!(7);
    documents.push(node_list("InternalIP", MANAGED_NODE_GROUP_LABEL));
    let free = |documents: &[Value]| {
        load_from_aws_output(documents, &[]).cluster.network.subnets.iter().find_map(|subnet| subnet.free)
    };
    // An m5.large has 10 IP addresses per ENI. The VPC CNI keeps one spare ENI attached, so a node with pods holds 20.
    assert_eq!(free(&documents), Some(7 + 10));
    documents.extend((0..5).map(|number| {
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": format!("pod-{number}")},
            "spec": {"nodeName": "a", "containers": [{"name": "app", "image": "app"}]}})
    }));
    assert_eq!(free(&documents), Some(7 + 20));
}

#[test]
fn node_group_and_add_on_settings_are_read() {
    let mut group = describe_nodegroup_output();
    let settings = json!({"version": "1.33", "amiType": "BOTTLEROCKET_x86_64", "diskSize": 50, "updateConfig": {"maxUnavailablePercentage": 50}});
    group["nodegroup"].as_object_mut().expect("a map").extend(settings.as_object().expect("a map").clone());
    let addon = json!({"addon": {"addonName": "vpc-cni", "configurationValues": "env:\n  ENABLE_PREFIX_DELEGATION: \"true\"\n"}});
    for more in [vec![], vec![node_list("InternalIP", MANAGED_NODE_GROUP_LABEL)]] {
        let model =
            load_from_aws_output(&[vec![describe_cluster_output(), group.clone(), addon.clone()], more].concat(), &[]);
        let read = &model.cluster.node_groups[0];
        assert_eq!((read.max_unavailable, read.ami, read.volume_gib), (2, AmiFamily::Bottlerocket, Some(50)));
        assert_eq!(model.objects.kubelet_versions["general"], 33);
        assert!(model.parameters.vpc_cni.prefix_delegation);
    }
}

#[test]
fn undescribed_network_assumes_one_nat_gateway_per_zone_with_a_warning() {
    let private = [node_list("InternalIP", MANAGED_NODE_GROUP_LABEL)];
    let assumed = load_from_aws_output(&private, &[]);
    assert_eq!(subnet_egress_labels(&assumed), ZONES);
    let [warning] = &warnings(&assumed)[..] else { panic!("{:?}", warnings(&assumed)) };
    assert!(warning.contains("--set network.nat=Single") && warning.contains("ekssim snapshot"), "{warning}");
    assert_eq!(warnings(&load_from_aws_output(&private, &["network.nat=HighlyAvailable"])), [""; 0]);
    let single = load_from_aws_output(&private, &["network.nat=Single", "network.access=public"]);
    assert_eq!((subnet_egress_labels(&single), warnings(&single).len()), (vec!["a".to_owned(); 3], 0));
    assert!(load_from_aws_output(&private, &["network.nat=Disable"]).cluster.network.access.private);
    let public = load_from_aws_output(&[node_list("ExternalIP", MANAGED_NODE_GROUP_LABEL)], &[]);
    assert_eq!((subnet_egress_labels(&public), warnings(&public).len()), (vec!["public".to_owned(); 3], 0));
}

#[test]
fn node_group_that_is_too_old_blocks_a_control_plane_upgrade() {
    let dir = crate::support::TestDir::new();
    let mut group = describe_nodegroup_output();
    group["nodegroup"]["version"] = json!("1.32");
    dir.write("aws.json", &json!([describe_cluster_output(), group]).to_string());
    dir.write("upgrade.toml", "duration = \"2m\"\n[[changes]]\nkind = \"control_plane.upgrade\"\nat = \"1m\"\n");
    let (_, out, err) = dir.run("run upgrade.toml -f aws.json --format json");
    assert!(out.contains("node group general runs 1.32"), "{err}");
}

#[test]
fn differences_from_an_eksctl_file_are_reported() {
    let eksctl = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\n\
        availabilityZones: [eu-west-1a, eu-west-1b]\nmanagedNodeGroups: [{name: general, desiredCapacity: 2}]\n";
    let files = [to_json_texts(&aws_cli_outputs(["nat-a"; 3], &["a"])), vec![eksctl.to_owned()]].concat();
    let all = warnings(&load(&import_files(&files), &[])).join("\n");
    assert!(
        all.contains("cluster.zones: eu-west-1a, eu-west-1b in the eksctl file")
            && all.contains("general.max: 2 in the eksctl file, but 3"),
        "{all}"
    );
}
