//! A load balancer works only in the zones of its subnets.

use crate::support::TestDir;
use scenarios::{Extras, Filenames, Request};
use serde_json::{Value, json};
use sim_eks::Model;

const CLUSTER: &str = r#"
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: demo, region: eu-west-1, version: "1.35"}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {privateAccess: true, publicAccess: true}}
managedNodeGroups: [{name: general, instanceType: m6i.xlarge, desiredCapacity: 6, privateNetworking: true}]
"#;
const WEB: &str = r#"
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 6
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]
      containers: [{name: web, image: "web:1", ports: [{containerPort: 8080}]}]
"#;
const BACKEND: &str = "apiVersion: v1\nkind: Service\nmetadata: {name: web, namespace: shop}\n\
    spec: {selector: {app: web}, ports: [{port: 80}]}\n";
const SUBNETS: &str = "Subnets:
- {SubnetId: subnet-b, AvailabilityZone: eu-west-1b, CidrBlock: 10.0.1.0/24, Tags: [{Key: Name, Value: edge-b}]}
- {SubnetId: subnet-c, AvailabilityZone: eu-west-1c, CidrBlock: 10.0.2.0/24}
";
const DESCRIBED: &str = "LoadBalancers:
- {LoadBalancerArn: lb-1, DNSName: Web.elb.eu-west-1.amazonaws.com, AvailabilityZones: [{ZoneName: eu-west-1c}]}
---
TargetGroups: [{TargetGroupArn: group-1, LoadBalancerArns: [lb-1]}]
";
const BINDING: &str = "apiVersion: elbv2.k8s.aws/v1beta1\nkind: TargetGroupBinding\nmetadata: {name: web, namespace: shop}\n\
    spec: {serviceRef: {name: web}, targetGroupARN: group-1}\n";
const STATUS: &str = "status: {loadBalancer: {ingress: [{hostname: web.elb.eu-west-1.amazonaws.com}]}}\n";
const ZONE_A_FAILS: &str = "--set faults+=zone.power_loss,zone=a,duration=30m";

/// Returns a Service with an NLB. `annotations` lack their prefix.
fn nlb(target_type: &str, annotations: &[&str]) -> String {
    let target_type = format!("nlb-target-type: {target_type}");
    let all = ["type: external", target_type.as_str()].into_iter().chain(annotations.iter().copied());
    let lines: String = all.map(|it| format!("    service.beta.kubernetes.io/aws-load-balancer-{it}\n")).collect();
    format!(
        "apiVersion: v1\nkind: Service\nmetadata:\n  name: web\n  namespace: shop\n  annotations:\n{lines}\
         spec: {{type: LoadBalancer, selector: {{app: web}}, ports: [{{port: 80, targetPort: 8080}}]}}\n"
    )
}

fn ingress(name: &str, annotations: &str) -> String {
    format!(
        "apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata:\n  name: {name}\n  namespace: shop\n  \
         annotations: {{alb.ingress.kubernetes.io/target-type: ip, {annotations}}}\n\
         spec: {{ingressClassName: alb, defaultBackend: {{service: {{name: web}}}}}}\n"
    )
}

/// Returns a directory whose `shop.yaml` has the workload and `documents`.
fn shop(documents: &[&str]) -> TestDir {
    let dir = TestDir::new();
    dir.write("cluster.yaml", CLUSTER);
    dir.write("shop.yaml", &format!("{WEB}---\n{}", documents.join("---\n")));
    dir
}

/// Returns the lines of `ekssim import` that give the zones of load balancers.
fn imported_zones(dir: &TestDir, more_files: &str) -> String {
    let (code, out, err) = dir.run(&format!("import -f shop.yaml {more_files}"));
    assert_eq!(code, 0, "{err}");
    let tables = out.split("\n[").filter(|table| table.starts_with("[load_balancers]]"));
    let lines = tables.flat_map(str::lines).filter(|line| line.starts_with("zone") || line.starts_with("target_zones"));
    lines.collect::<Vec<_>>().join("; ")
}

fn load(dir: &TestDir, sets: &[&str]) -> Result<Model, String> {
    let paths = ["cluster.yaml", "shop.yaml"].map(|file| dir.path().join(file));
    let imported = scenarios::import(&Filenames { paths: &paths, ..Filenames::default() }).expect("valid files");
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    let request = Request { scenario: "incidents/audit", cluster: None, sets: &sets, still: false };
    scenarios::load_model(&request, Extras { imported: Some(&imported), ..Extras::default() })
        .map_err(|it| it.to_string())
}

/// Returns the indices of the zones of the load balancer `name`; empty if it is in all zones.
fn zones_of(model: &Model, name: &str) -> Vec<u8> {
    let settings = model.objects.traffic.load_balancers.get(name);
    settings.into_iter().flat_map(|it| &it.zones).map(|zone| zone.0).collect()
}

fn has_warning(model: &Model, text: &str) -> bool {
    model.notes.iter().any(|note| note.kind == sim_eks::plan::NoteKind::Warning && note.text.contains(text))
}

/// Runs one replication. Returns the downtime of the services in seconds, and the diagnoses as JSON text.
fn downtime_and_diagnoses(dir: &TestDir, options: &str) -> (f64, String) {
    let (code, _, err) =
        dir.run(&format!("run incidents/audit -f cluster.yaml -f shop.yaml --replications 1 --out out {options}"));
    assert!([0, 99].contains(&code), "{err}");
    let record: Value = serde_json::from_str(&dir.read("out/record.json")).expect("JSON");
    let metrics = record["records"][0]["measures"].as_array().expect("a list of metrics");
    let downtime = metrics.iter().find(|it| it["name"] == "service.public_downtime").expect("the metric");
    (downtime["value"].as_f64().expect("a number"), record["diagnoses"].to_string())
}

#[test]
#[ignore = "slow"]
fn audit_of_an_nlb_with_one_subnet_names_and_fixes_its_zones() {
    let dir = shop(&[&nlb("ip", &["subnets: subnet-0123456789abcdef0"])]);
    let (code, out, err) = dir.run("audit --replications 1 -f cluster.yaml -f shop.yaml --format json --quiet");
    assert_eq!(code, 99, "{err}");
    let result: Value = serde_json::from_str(&out).expect("JSON");
    let weakness = &result["audit"]["weaknesses"][0];
    assert_eq!(weakness["name"], "load-balancer-zones:web");
    assert!(weakness["source"].as_str().is_some_and(|source| source.starts_with("shop.yaml:")), "{weakness}");
    assert!(weakness["fix"].as_str().is_some_and(|fix| fix.contains("subnets")), "{weakness}");
    assert_eq!(weakness["is_fixed"], true, "{weakness}");
}

#[test]
#[ignore = "slow"]
fn outage_of_the_only_zone_stops_stated_and_synthetic_requests() {
    let one_subnet = nlb("ip", &["subnets: subnet-1"]);
    let one_target_zone = nlb("instance", &["target-node-labels: topology.kubernetes.io/zone=eu-west-1a"]);
    for (service, traffic) in [(&one_subnet, ""), (&one_subnet, "--traffic web=5/s"), (&one_target_zone, "")] {
        let (downtime_s, diagnoses) = downtime_and_diagnoses(&shop(&[service]), &format!("{ZONE_A_FAILS} {traffic}"));
        // The outage lasts 30 minutes, and then a target must return to the zone.
        assert!(downtime_s > 1_700.0, "{downtime_s} {traffic} {service}");
        assert!(diagnoses.contains("load-balancer-zones"), "{diagnoses}");
    }
}

#[test]
#[ignore = "slow"]
fn outage_of_another_zone_does_not_affect_the_load_balancer() {
    let dir = shop(&[&nlb("ip", &["subnets: subnet-1"])]);
    assert_eq!(downtime_and_diagnoses(&dir, "--set faults+=zone.power_loss,zone=b,duration=30m").0, 0.0);
}

#[test]
fn load_balancer_whose_zones_have_no_pod_is_the_cause() {
    let dir = shop(&[&nlb("ip", &[])]);
    let pinned = "    spec:\n      nodeSelector: {topology.kubernetes.io/zone: eu-west-1b}\n";
    dir.write("shop.yaml", &dir.read("shop.yaml").replace("    spec:\n", pinned));
    let (downtime_s, diagnoses) = downtime_and_diagnoses(&dir, r#"--set 'load_balancers.web.zones=["a"]'"#);
    assert!(downtime_s > 300.0, "{downtime_s}");
    assert!(diagnoses.contains("load-balancer-zones"), "{diagnoses}");
    // An unknown subnet is assumed to be where the pods are.
    assert_eq!(zones_of(&load(&dir, &["load_balancers.web.zone_count=1"]).unwrap(), "shop/web"), [1]);
}

#[test]
fn subnets_in_all_zones_do_not_change_the_model() {
    let [plain, listed] = [&[][..], &["subnets: a, b, c"][..]].map(|it| load(&shop(&[&nlb("ip", it)]), &[]).unwrap());
    assert_eq!(plain.hash(), listed.hash());
    assert_eq!(plain.notes.len(), listed.notes.len());
}

#[test]
fn annotations_give_the_zones_or_their_number() {
    for (annotation, expected) in [
        ("subnets: edge-b, subnet-c", r#"zones = ["eu-west-1b", "eu-west-1c"]"#),
        ("subnets: subnet-b, subnet-x", r#"zones = ["eu-west-1b"]; zone_count = 2"#),
        ("eip-allocations: eipalloc-1", "zone_count = 1"),
        ("private-ipv4-addresses: 10.0.1.9, 10.0.2.9", "zone_count = 2"),
        ("subnets: redacted", ""),
        ("subnets: ','", ""),
    ] {
        assert_eq!(imported_zones(&shop(&[&nlb("ip", &[annotation]), SUBNETS]), ""), expected, "{annotation}");
    }
}

#[test]
fn eksctl_file_gives_the_zone_of_a_subnet() {
    let dir = shop(&[&nlb("ip", &["subnets: subnet-0b"])]);
    let vpc = "vpc: {subnets: {public: {eu-west-1a: {id: subnet-0a}, edge: {id: subnet-0b, az: eu-west-1b}}}}\n";
    dir.write("cluster.yaml", &format!("{}{vpc}", CLUSTER.split("availabilityZones").next().unwrap()));
    assert_eq!(imported_zones(&dir, "-f cluster.yaml"), r#"zones = ["eu-west-1b"]"#);
}

#[test]
fn class_parameters_and_gateway_configuration_give_the_subnets() {
    let class = "apiVersion: networking.k8s.io/v1\nkind: IngressClass\nmetadata: {name: alb}\n\
        spec: {controller: ingress.k8s.aws/alb, parameters: {kind: IngressClassParams, name: edge}}\n---\n\
        apiVersion: elbv2.k8s.aws/v1beta1\nkind: IngressClassParams\nmetadata: {name: edge}\n\
        spec: {subnets: {ids: [subnet-b, subnet-c]}}\n";
    let overridden = ingress("web", "alb.ingress.kubernetes.io/subnets: 'x, y, z'");
    let dir = shop(&[BACKEND, &overridden, class, SUBNETS]);
    assert_eq!(imported_zones(&dir, ""), r#"zones = ["eu-west-1b", "eu-west-1c"]"#);

    let gateway = "apiVersion: gateway.networking.k8s.io/v1\nkind: GatewayClass\nmetadata: {name: nlb}\n\
        spec: {controllerName: gateway.k8s.aws/nlb}\n---\n\
        apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {name: edge, namespace: shop}\n\
        spec: {gatewayClassName: nlb, infrastructure: {parametersRef: {name: edge}}}\n---\n\
        apiVersion: gateway.networking.k8s.io/v1alpha2\nkind: TCPRoute\nmetadata: {name: web, namespace: shop}\n\
        spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: web}]}]}\n---\n\
        apiVersion: gateway.k8s.aws/v1beta1\nkind: LoadBalancerConfiguration\nmetadata: {name: edge, namespace: shop}\n\
        spec: {loadBalancerSubnets: [{identifier: edge-b}, {eipAllocation: eipalloc-1}]}\n";
    assert_eq!(imported_zones(&shop(&[BACKEND, gateway, SUBNETS]), ""), r#"zones = ["eu-west-1b"]; zone_count = 2"#);
}

#[test]
fn described_load_balancer_overrides_the_manifest() {
    let live = nlb("ip", &["subnets: a, b, c"]) + STATUS;
    assert_eq!(imported_zones(&shop(&[&live, DESCRIBED]), ""), r#"zones = ["eu-west-1c"]"#);
    assert_eq!(imported_zones(&shop(&[BACKEND, BINDING, DESCRIBED]), ""), r#"zones = ["eu-west-1c"]"#);
}

#[test]
fn terraform_gives_the_zones_of_a_target_group_binding() {
    let resource = |kind: &str, values: Value| json!({"address": format!("{kind}.edge"), "mode": "managed", "type": kind, "name": "edge", "values": values});
    for balancer in [
        json!({"id": "lb-1", "subnets": ["subnet-b"]}),
        json!({"id": "lb-1", "subnet_mapping": [{"subnet_id": "subnet-b"}]}),
    ] {
        let resources = [
            resource(
                "aws_subnet",
                json!({"id": "subnet-b", "availability_zone": "eu-west-1b", "cidr_block": "10.0.1.0/24"}),
            ),
            resource("aws_lb", balancer),
            resource("aws_lb_listener", json!({"id": "listener-1", "load_balancer_arn": "lb-1"})),
            resource(
                "aws_lb_listener_rule",
                json!({"id": "rule-1", "listener_arn": "listener-1", "action": [{"target_group_arn": "group-1"}]}),
            ),
        ];
        let values = json!({"root_module": {"resources": resources}});
        let dir = shop(&[BACKEND, BINDING]);
        dir.write(
            "state.json",
            &json!({"format_version": "1.0", "terraform_version": "1.9.0", "values": values}).to_string(),
        );
        assert_eq!(imported_zones(&dir, "-f state.json"), r#"zones = ["eu-west-1b"]"#);
        dir.write("described.yaml", DESCRIBED);
        assert_eq!(imported_zones(&dir, "-f state.json -f described.yaml"), r#"zones = ["eu-west-1c"]"#);
    }
}

#[test]
fn members_of_an_ingress_group_share_their_zones() {
    let group = "alb.ingress.kubernetes.io/group.name: all";
    let with_subnets = ingress("second", &format!("{group}, alb.ingress.kubernetes.io/subnets: 'x, y'"));
    let model = load(&shop(&[BACKEND, &ingress("first", group), &with_subnets]), &[]).unwrap();
    assert_eq!(zones_of(&model, "shop/first"), [0, 1]);
    assert!(has_warning(&model, "assumed to be eu-west-1a, eu-west-1b"), "{:?}", model.notes);
}

#[test]
fn load_balancers_of_the_same_name_keep_their_own_zones() {
    let other = format!("{WEB}---\n{}", nlb("ip", &[])).replace("namespace: shop", "namespace: staging");
    let model = load(&shop(&[&nlb("ip", &["subnets: subnet-1"]), &other]), &[]).unwrap();
    let model = model.with_synthetic_traffic().expect("synthetic requests");
    let limited = model.traffic.load_balancers.iter().filter(|it| model.limited_zones_of(it).is_some());
    assert_eq!((model.traffic.load_balancers.len(), limited.count()), (2, 1));
}

#[test]
fn unknown_zone_is_an_error() {
    let error = load(&shop(&[&nlb("ip", &[])]), &[r#"load_balancers.web.zones=["north"]"#]).unwrap_err();
    assert!(error.contains("zones") && error.contains("unknown zone"), "{error}");
}

#[test]
fn alb_without_cross_zone_load_balancing_warns_if_a_zone_can_be_empty() {
    let attributes = "alb.ingress.kubernetes.io/target-group-attributes: load_balancing.cross_zone.enabled=false";
    let dir = shop(&[BACKEND, &ingress("web", attributes)]);
    assert!(!has_warning(&load(&dir, &[]).unwrap(), "HTTP 503"));
    assert!(has_warning(&load(&dir, &["deployments.web.replicas=2"]).unwrap(), "HTTP 503"));
}

#[test]
#[ignore = "slow"]
fn diff_fails_the_removal_of_subnets() {
    let dir = shop(&[&nlb("ip", &["subnets: a, b, c"])]);
    dir.write("new.yaml", &dir.read("shop.yaml").replace("subnets: a, b, c", "subnets: a"));
    let (code, out, err) = dir.run("diff shop.yaml new.yaml --replications 2 -f cluster.yaml --format json --out out");
    assert_eq!(code, 99, "{out}{err}");
    let result: Value = serde_json::from_str(&out).expect("JSON");
    let rows = result["rows"].as_array().expect("a list");
    assert!(rows.iter().any(|row| row["cells"][3]["text"] == "worse"), "{out}");
}
