//! Everything on a public path has a fate, and only what is simulated or known to be harmless passes.

use super::*;

pub(super) const AUDIT: &str = "audit --no-fixes --replications 1 -f in.json -f cluster.yaml";
const RUN: &str = "run steady-state --replications 1 --sensitivity off -f cluster.yaml -f in.json";

fn ingress(class: &str, service: &str, port: Value) -> Value {
    let backend = json!({ "service": { "name": service, "port": port } });
    let mut ingress = object(
        "networking.k8s.io/v1",
        "Ingress",
        "web",
        json!({ "ingressClassName": class, "defaultBackend": backend }),
    );
    ingress["metadata"]["annotations"] = json!({ "alb.ingress.kubernetes.io/target-type": "ip" });
    ingress
}

pub(super) fn alb() -> Value {
    ingress("alb", "web", json!({ "number": 80 }))
}

/// Returns a workload and its Service, like [`deployment`] and [`service`], with another name.
pub(super) fn service_named(name: &str, replicas: u32) -> [Value; 2] {
    let mut pair = [deployment(), service()].map(|it| {
        serde_json::from_str::<Value>(&it.to_string().replace("\"web\"", &format!("\"{name}\""))).expect("JSON")
    });
    pair[0]["spec"]["replicas"] = json!(replicas);
    pair
}

/// Returns the defects of `objects`, and the fate of each subject of their account.
fn account_of(objects: &[Value]) -> (Vec<String>, Vec<String>) {
    let dir = dir_with(objects);
    let (code, out, err) = dir.run("check -f in.json -f cluster.yaml --format json");
    assert_eq!(code, 0, "{err}");
    let checked: Value = serde_json::from_str(&out).expect("JSON");
    let line = |it: &Value| format!("{}: {}", it["subject"], it["fate"]).replace('"', "");
    let account = checked["account"].as_array().expect("a list").iter().map(line).collect();
    (defects_in(&dir, "-f in.json -f cluster.yaml"), account)
}

pub(super) fn deciding(result: &Value) -> Vec<&str> {
    let weaknesses = result["audit"]["weaknesses"].as_array().expect("a list");
    weaknesses.iter().filter(|it| it["decides"] == true).filter_map(|it| it["name"].as_str()).collect()
}

fn first_line(result: &Value) -> &str {
    result["short_answer"]["conclusion"][0].as_str().expect("a conclusion")
}

#[test]
#[ignore = "slow"]
fn complete_path_is_met_and_has_a_fate_for_each_hop() {
    let objects = [deployment(), service(), alb()];
    let expected = [
        "Deployment shop/web: simulated",
        "Ingress shop/web -> Service shop/web: simulated",
        "the load balancer of Ingress shop/web: run by AWS",
    ];
    assert_eq!(account_of(&objects), (vec![], expected.map(str::to_owned).into()));
    assert_eq!(result_of(&dir_with(&objects), AUDIT)["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn route_to_nothing_simulated_is_open_in_every_command() {
    let mut unknown = deployment();
    (unknown["apiVersion"], unknown["kind"]) = (json!("apps.kruise.io/v1alpha1"), json!("CloneSet"));
    for (behind, remedy) in [(vec![unknown, service()], "Add their manifest"), (vec![deployment()], "Add its manifest")]
    {
        let dir = dir_with(&[&behind[..], &service_named("worker", 3), &[alb()]].concat());
        // Requests are assumed to reach the pods through kube-proxy, which fails in a subnet cut with a private endpoint.
        dir.write("cluster.yaml", &CLUSTER.replace("privateAccess: true", "privateAccess: false"));
        for command in [
            AUDIT,
            "headroom --set replications=1 -f in.json -f cluster.yaml",
            "run steady-state -f in.json --replications 2",
        ] {
            let result = result_of(&dir, command);
            // Only the Service is missing. Its pods are counted, so the growth is known.
            if command.starts_with("headroom") && behind.len() == 1 {
                assert_eq!(defects(&result), ["unresolved:shop/web named"]);
                continue;
            }
            let screen = first_screen(&result);
            assert_eq!(
                (&result["verdict"], &*defects(&result)[0]),
                (&json!("open"), "unresolved:shop/web open"),
                "{screen}"
            );
            assert!(screen.contains(remedy), "{screen}");
            assert!(screen.contains("Ingress shop/web") || command.starts_with("headroom"), "{screen}");
        }
        let accepted =
            ["unresolved:shop/web", "not-judged:CloneSet/shop/web"].map(|it| format!("'{it}' = 'retired'\n"));
        dir.write("limits.toml", &format!("[service_limits.accepted]\n{}", accepted.concat()));
        assert_eq!(result_of(&dir, &format!("{AUDIT} -f limits.toml"))["verdict"], "met");
    }
}

fn first_screen(result: &serde_json::Value) -> String {
    let result = reports::StudyResult::from_json(&result.to_string()).expect("a result");
    let screen = result.view().to_brief(reports::Style { colour: false, width: 100 }, None);
    Vec::from_iter(screen.split_whitespace()).join(" ")
}

#[test]
#[ignore = "slow"]
fn called_service_without_pods_keeps_headroom_open() {
    let (mut caller, mut callee) = (deployment(), service());
    caller["spec"]["template"]["spec"]["containers"][0]["env"] =
        json!([{ "name": "API_URL", "value": "http://api:80" }]);
    (callee["metadata"]["name"], callee["spec"]["selector"]) = (json!("api"), json!({ "app": "api" }));
    for (web, verdict) in [(caller, "open"), (deployment(), "met")] {
        let dir = dir_with(&[web, service(), alb(), callee.clone()]);
        assert_eq!(result_of(&dir, "headroom --set replications=1 -f in.json -f cluster.yaml")["verdict"], verdict);
    }
}

#[test]
#[ignore = "slow"]
fn namespace_option_places_objects_without_one() {
    let mut bare = deployment();
    bare["metadata"]["namespace"].take();
    bare["spec"]["replicas"] = json!(1);
    let dir = dir_with(&[bare, service(), alb()]);
    let headroom = result_of(&dir, "headroom --set replications=1 -f in.json -f cluster.yaml");
    let screen = first_screen(&headroom);
    assert!(screen.contains("add --namespace shop"), "{screen}");
    let result = result_of(&dir, &format!("{AUDIT} -n shop"));
    assert_eq!((deciding(&result), defects(&result)), (vec!["single-replica:shop/web"], vec![]));
    assert!(result["audit"]["weaknesses"][0]["command"].as_str().is_some_and(|it| it.contains("--namespace shop")));
    assert_eq!(dir.run("check -f in.json -n Shop").0, 2);
}

#[test]
#[ignore = "slow"]
fn action_replaces_a_backend_only_with_its_port() {
    let with_action = |port: Value| {
        let mut ingress = ingress("alb", "web", port);
        ingress["metadata"]["annotations"]["alb.ingress.kubernetes.io/actions.web"] =
            json!(r#"{"type":"fixed-response"}"#);
        account_of(&[deployment(), service(), ingress])
    };
    let (defects, account) = with_action(json!({ "number": 80 }));
    assert!(defects.is_empty() && account.contains(&"Ingress shop/web -> Service shop/web: simulated".into()));
    let (defects, account) = with_action(json!({ "name": "use-annotation" }));
    assert!(defects.is_empty() && account.contains(&"Ingress shop/web: harmless".into()), "{account:?}");
}

#[test]
#[ignore = "slow"]
fn external_name_is_followed_into_the_cluster_or_named() {
    let through = |host: &str| {
        let alias = object("v1", "Service", "alias", json!({ "type": "ExternalName", "externalName": host }));
        account_of(&[deployment(), service(), alias, ingress("alb", "alias", json!({ "number": 80 }))])
    };
    assert_eq!(through("legacy.example.com").0, ["unknown-dependency:shop/alias named"]);
    assert_eq!(through("alias.shop.svc.cluster.local").0, ["unresolved:shop/web open"]);
    let (defects, account) = through("web.shop.svc.cluster.local");
    assert!(defects.is_empty() && account.contains(&"Ingress shop/web -> Service shop/web: simulated".into()));
}

#[test]
#[ignore = "slow"]
fn target_of_an_alias_or_of_an_ignored_redirect_is_public() {
    let alias = object("v1", "Service", "alias", json!({ "type": "ExternalName", "externalName": "web.shop.svc" }));
    let mut redirect = alb();
    redirect["metadata"]["annotations"]["nginx.ingress.kubernetes.io/temporal-redirect"] = json!("https://example.com");
    for route in [vec![alias, ingress("alb", "alias", json!({ "number": 80 }))], vec![redirect.clone()]] {
        let result = result_of(&dir_with(&[&service_named("web", 1)[..], &route].concat()), AUDIT);
        assert_eq!(deciding(&result), ["single-replica:shop/web"]);
    }
    redirect["spec"]["ingressClassName"] = json!("nginx");
    assert_eq!(account_of(&[deployment(), redirect]).0, [""; 0]);
}

#[test]
#[ignore = "slow"]
fn proxy_without_routes_is_open_unless_the_input_has_other_routes() {
    for (image, label) in [("traefik:v3", "other"), ("istio/proxyv2:1.25", "ingressgateway")] {
        let [mut proxy, mut balancer] = service_named("edge", 3);
        proxy["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
        proxy["spec"]["template"]["metadata"]["labels"]["istio"] = json!(label);
        balancer["spec"]["type"] = json!("LoadBalancer");
        let objects = [deployment(), service(), proxy, balancer, alb()];
        assert_eq!(account_of(&objects[..4]).0, ["unresolved:shop/edge open"], "{image}");
        assert_eq!(account_of(&objects).0, ["unresolved:shop/edge named"], "{image}");
    }
}

#[test]
#[ignore = "slow"]
fn target_that_only_a_proxy_knows_is_not_harmless() {
    let traefik = |name: &str| json!({ "routes": [{ "services": [{ "name": name, "kind": "TraefikService" }] }] });
    let route = |version, kind, spec| account_of(&[deployment(), object(version, kind, "edge", spec)]);
    assert_eq!(route("traefik.io/v1alpha1", "IngressRoute", traefik("api@internal")).0, [""; 0]);
    assert_eq!(route("traefik.io/v1alpha1", "IngressRoute", traefik("shop@file")).0, ["unresolved:shop/edge open"]);
    let delegating = json!({ "routes": [{ "route": "team/cart" }] });
    assert_eq!(route("k8s.nginx.org/v1", "VirtualServer", delegating).0, ["unresolved:shop/edge open"]);
    let (_, account) = route("getambassador.io/v3alpha1", "Mapping", json!({ "service": "https://token@example.org" }));
    assert!(account.contains(&"Mapping shop/edge -> example.org: unresolved".into()), "{account:?}");
    assert!(!account.concat().contains("token"), "{account:?}");
}

#[test]
#[ignore = "slow"]
fn accepted_reference_does_not_hide_another_unresolved_path() {
    let dir = dir_with(&[&[deployment(), service(), alb()], &service_named("old", 3)[..]].concat());
    let mut added = ingress("traefik", "web", json!({ "number": 80 }));
    added["metadata"]["name"] = json!("added");
    let [old, _] = service_named("old", 3);
    write_objects(&dir, "after.json", &[deployment(), service(), alb(), old, added]);
    let result =
        result_of(&dir, "diff in.json after.json -f cluster.yaml --replications 2 --accept 'Service shop/old'");
    assert_eq!(defects(&result), ["unresolved:traefik open"]);
}

#[test]
#[ignore = "slow"]
fn long_list_of_inputs_leaves_the_findings_on_the_first_screen() {
    let dir = dir_with(&[&service_named("web", 1)[..], &[alb()]].concat());
    let mut command = format!("{AUDIT} --brief");
    for number in 0..45 {
        let file = format!("a-rather-long-name-of-a-file-with-the-settings-of-one-service-{number}.json");
        write_objects(&dir, &file, &[object("v1", "ConfigMap", &format!("settings-{number}"), Value::Null)]);
        command += &format!(" -f {file}");
    }
    let (_, screen, _) = dir.run(&command);
    assert!(screen.contains("\nWhy     shop/web has a single replica"), "{screen}");
}

#[test]
fn proxy_without_pods_is_open() {
    let (defects, _) = account_of(&[deployment(), service(), ingress("traefik", "web", json!({ "number": 80 }))]);
    assert_eq!(defects, ["unresolved:traefik open"]);
}

#[test]
#[ignore = "slow"]
fn knative_service_is_public_unless_it_is_labeled() {
    let mut knative = object("serving.knative.dev/v1", "Service", "api", json!({ "template": {} }));
    assert_eq!(account_of(&[deployment(), knative.clone()]).0, ["unresolved:shop/api open"]);
    knative["metadata"]["labels"] = json!({ "networking.knative.dev/visibility": "cluster-local" });
    let (defects, account) = account_of(&[deployment(), knative]);
    assert_eq!(defects, ["not-judged:Service/shop/api open"], "its pods are not read");
    assert!(account.contains(&"Service shop/api: unresolved".into()), "{account:?}");
}

#[test]
#[ignore = "slow"]
fn envoy_gateway_has_the_proxy_that_its_settings_describe() {
    let audit = |settings: Option<Value>| {
        let version = "gateway.networking.k8s.io/v1";
        let mut class = json!({ "controllerName": "gateway.envoyproxy.io/gatewayclass-controller" });
        class["parametersRef"] = json!(settings.as_ref().map(|_| json!({ "name": "proxy", "namespace": "shop" })));
        let route =
            json!({ "parentRefs": [{ "name": "gw" }], "rules": [{ "backendRefs": [{ "name": "web", "port": 80 }] }] });
        let mut objects = vec![
            deployment(),
            service(),
            object(version, "GatewayClass", "eg", class),
            object(version, "Gateway", "gw", json!({ "gatewayClassName": "eg" })),
            object(version, "HTTPRoute", "web", route),
        ];
        let spec =
            |it| json!({ "provider": { "kubernetes": { "envoyDeployment": it, "envoyPDB": { "minAvailable": 0 } } } });
        objects.extend(settings.map(|it| object("gateway.envoyproxy.io/v1alpha1", "EnvoyProxy", "proxy", spec(it))));
        result_of(&dir_with(&objects), AUDIT)
    };
    assert_ne!(audit(None)["verdict"], "met");
    assert!(
        deciding(&audit(Some(json!({ "replicas": 1 })))).contains(&"single-replica:envoy-gateway-system/envoy-shop-gw")
    );
    let robust = audit(Some(json!({ "replicas": 3 })));
    assert!(!deciding(&robust).iter().any(|it| it.starts_with("single-replica")));
    assert_eq!(defects(&robust), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn service_needs_its_waypoint() {
    let audit = |replicas| {
        let ([api, mut api_service], [mut waypoint, _]) =
            (service_named("api", 3), service_named("waypoint", replicas));
        api_service["metadata"]["labels"] = json!({ "istio.io/use-waypoint": "waypoint" });
        waypoint["spec"]["template"]["metadata"]["labels"]["gateway.networking.k8s.io/gateway-name"] =
            json!("waypoint");
        let class = json!({ "gatewayClassName": "istio-waypoint" });
        let gateway = object("gateway.networking.k8s.io/v1", "Gateway", "waypoint", class);
        let dir = dir_with(&[deployment(), service(), alb(), api, api_service, waypoint, gateway]);
        dir.write("calls.toml", "[[calls]]\nfrom = 'web'\nto = 'api'\n");
        result_of(&dir, &format!("{AUDIT} -f calls.toml"))
    };
    assert!(deciding(&audit(1)).contains(&"single-replica:shop/waypoint"));
    assert!(!deciding(&audit(3)).contains(&"single-replica:shop/waypoint"));
}

#[test]
#[ignore = "slow"]
fn head_is_not_one_of_its_workers() {
    let owned = |number, name: &str, container: &str| {
        let mut pod = pod(number, ready());
        (pod["metadata"]["name"], pod["spec"]["containers"][0]["name"]) = (json!(name), json!(container));
        pod["metadata"]["ownerReferences"] = json!([{ "kind": "RayCluster", "name": "llm", "controller": true }]);
        pod
    };
    let mut objects = vec![node(0), node(1), node(2), service(), alb()];
    objects.extend((0..3).map(|number| owned(number, &format!("llm-worker-{number}x"), "worker")));
    assert_eq!(defects_in(&dir_with(&objects), "-f in.json"), [""; 0]);
    objects.push(owned(0, "llm-head-x", "head"));
    let dir = dir_with(&objects);
    assert_eq!(defects_in(&dir, "-f in.json"), ["unresolved:shop/web open"]);
    let (_, imported, _) = dir.run("import -f in.json");
    assert!(imported.contains("name = \"llm-head\"") && imported.contains("name = \"llm-worker\""), "{imported}");
}

/// Returns a public service that mounts a claim of a StorageClass.
fn mounting(provisioner: &str, parameters: Value) -> Vec<Value> {
    let mut web = deployment();
    web["spec"]["template"]["spec"]["volumes"] =
        json!([{ "name": "data", "persistentVolumeClaim": { "claimName": "data" } }]);
    let claim = json!({ "accessModes": ["ReadWriteMany"], "storageClassName": "shared" });
    let mut class = object("storage.k8s.io/v1", "StorageClass", "shared", Value::Null);
    (class["provisioner"], class["parameters"]) = (json!(provisioner), parameters);
    vec![web, service(), alb(), object("v1", "PersistentVolumeClaim", "data", claim), class]
}

#[test]
#[ignore = "slow"]
fn volume_is_safe_only_if_its_driver_is_known_to_span_zones() {
    let openzfs = "fsx.openzfs.csi.aws.com";
    for (provisioner, parameters, fate) in [
        ("efs.csi.aws.com", json!({}), "run by AWS"),
        (openzfs, json!({ "DeploymentType": "\"MULTI_AZ_1\"" }), "run by AWS"),
        (openzfs, json!({ "DeploymentType": "\"SINGLE_AZ_1\"" }), "simulated"),
        ("nfs.csi.k8s.io", json!({ "server": "10.0.0.9" }), "unresolved"),
        ("driver.longhorn.io", json!({}), "unresolved"),
    ] {
        let (defects, account) = account_of(&mounting(provisioner, parameters));
        assert!(account.contains(&format!("the volume shop/data: {fate}")), "{provisioner}: {account:?}");
        assert_eq!(defects, Vec::from_iter((fate == "unresolved").then_some("unknown-dependency:shop/web named")));
    }
    let mut background = mounting("driver.longhorn.io", json!({}));
    background.remove(2);
    assert_eq!(account_of(&background).0, [""; 0]);
}

#[test]
#[ignore = "slow"]
fn claim_for_one_node_is_a_disk_unless_its_class_names_a_file_share() {
    for (provisioner, fate) in [("zfs.csi.openebs.io", "simulated"), ("cluster.local/nfs-subdir", "unresolved")] {
        let mut objects = mounting(provisioner, json!({}));
        objects[3]["spec"]["accessModes"] = json!(["ReadWriteOnce"]);
        assert!(account_of(&objects).1.contains(&format!("the volume shop/data: {fate}")), "{provisioner}");
    }
}

#[test]
#[ignore = "slow"]
fn snapshot_keeps_where_the_data_of_a_volume_is() {
    let fate_after_redaction = |driver: &str, attributes: Value| {
        let mut web = deployment();
        web["spec"]["template"]["spec"]["volumes"] =
            json!([{ "name": "data", "csi": { "driver": driver, "volumeAttributes": attributes } }]);
        scenarios::redact::Redactor::default().redact_and_trim(&mut web);
        assert!(!web.to_string().contains("private"), "{web}");
        account_of(&[&[web], &service_named("nfs", 1)[..]].concat()).1.pop().expect("the volume")
    };
    let (s3, nfs) = ("s3.csi.aws.com", "nfs.csi.k8s.io");
    assert!(fate_after_redaction(s3, json!({ "bucketName": "private" })).ends_with("run by AWS"));
    assert!(fate_after_redaction(s3, json!({ "bucketName": "private--euw1-az1--x-s3" })).ends_with("simulated"));
    assert!(fate_after_redaction(nfs, json!({ "server": "nfs.shop.svc", "share": "/private" })).ends_with("simulated"));
}

#[test]
#[ignore = "slow"]
fn storage_in_one_zone_takes_its_pods_down() {
    let efs = mounting("efs.csi.aws.com", json!({ "fileSystemId": "fs-1" }));
    assert_eq!(result_of(&dir_with(&efs), AUDIT)["verdict"], "met");
    let one_zone = json!({ "FileSystems": [{ "FileSystemId": "fs-1", "AvailabilityZoneName": "eu-west-1b" }] });
    for objects in [mounting("fsx.csi.aws.com", json!({})), efs] {
        let dir = dir_with(&objects);
        dir.write("efs.json", &one_zone.to_string());
        assert_eq!(
            deciding(&result_of(&dir, &format!("{AUDIT} -f efs.json"))),
            ["dependency-outage:shop-data-storage"]
        );
    }
}

#[test]
#[ignore = "slow"]
fn pods_need_the_pod_that_serves_their_nfs() {
    let objects = mounting("nfs.csi.k8s.io", json!({ "server": "nfs.shop.svc.cluster.local" }));
    let result = result_of(&dir_with(&[&objects[..], &service_named("nfs", 1)].concat()), AUDIT);
    assert!(deciding(&result).contains(&"single-replica:shop/nfs"), "{:?}", deciding(&result));
}

#[test]
fn hosts_of_zonal_aws_services_are_named_and_other_words_are_not() {
    let zonal = ["b-1.orders.abc.c2.kafka.eu-west-1.amazonaws.com", "vpc-search-abc.eu-west-1.es.amazonaws.com"];
    let hosts = zonal.into_iter().chain(["sqs.eu-west-1.amazonaws.com", "kafka.eu-west-1.amazonaws.com", "hunter2"]);
    let mut web = deployment();
    let variable = |(host, number)| json!({ "name": format!("HOST_{number}"), "value": format!("https://{host}") });
    web["spec"]["template"]["spec"]["containers"][0]["env"] = hosts.zip(0..).map(variable).collect();
    let (_, account) = account_of(&[web]);
    assert_eq!(account[1..], zonal.map(|host| format!("the host {host}: unresolved")));
}

#[test]
#[ignore = "slow"]
fn cluster_without_an_application_is_open_and_has_no_example_pods() {
    let mut add_on = deployment();
    (add_on["metadata"]["namespace"], add_on["spec"]["replicas"]) = (json!("kube-system"), json!(3));
    let dir = dir_with(&[add_on]);
    for command in
        ["audit --replications 1 -f cluster.yaml", AUDIT, "headroom --set replications=1 -f in.json -f cluster.yaml"]
    {
        let result = result_of(&dir, command);
        assert_eq!(result["verdict"], "open", "{command}");
        assert!(!result.to_string().replace("default/well-built-service", "").contains("default/"), "{command}");
    }
}

#[test]
#[ignore = "slow"]
fn stand_in_fits_the_workloads_and_only_their_own_weaknesses_decide() {
    let audit = |edit: fn(&mut Value)| {
        let mut web = deployment();
        web["spec"]["template"]["spec"]["nodeSelector"] = json!({ "kubernetes.io/arch": "arm64", "pool": "large" });
        let requests = json!({ "cpu": "7", "memory": "40Gi", "nvidia.com/gpu": "1" });
        web["spec"]["template"]["spec"]["containers"][0]["resources"] =
            json!({ "requests": requests, "limits": requests });
        edit(&mut web["spec"]);
        result_of(&dir_with(&[web, service(), alb()]), "audit --no-fixes --replications 1 -f in.json")
    };
    let healthy = audit(|_| {});
    assert!(healthy["verdict"] == "open" && first_line(&healthy).contains("no cluster"), "{}", first_line(&healthy));
    assert_eq!(deciding(&audit(|spec| spec["replicas"] = json!(1))), ["single-replica:shop/web"]);
    let pinned =
        audit(|spec| spec["template"]["spec"]["nodeSelector"]["topology.kubernetes.io/zone"] = json!("us-east-1d"));
    assert!(deciding(&pinned).contains(&"replicas-in-one-zone:shop/web"), "{:?}", deciding(&pinned));
}

#[test]
#[ignore = "slow"]
fn one_rendering_accounts_for_one_release() {
    let unread = |objects: Vec<Value>| {
        let result = result_of(&dir_with(&objects), RUN);
        let names = result["scope"]["missing"].as_array().expect("a list").iter().map(|it| it["name"].clone());
        names.collect::<Value>()
    };
    let release = |namespace: &str, name: &str| {
        let mut release = object("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, json!({}));
        release["metadata"]["namespace"] = json!(namespace);
        release
    };
    let mut web = deployment();
    web["metadata"]["labels"] = json!({ "app.kubernetes.io/instance": "web", "release": "prometheus" });
    assert_eq!(
        unread(vec![web.clone(), release("shop", "web"), release("shop", "prometheus")]),
        json!(["shop/prometheus"])
    );
    web["metadata"]["namespace"].take();
    assert_eq!(unread(vec![web.clone(), release("shop", "web"), release("blog", "web")]), json!(["blog/web"]));
    let many = (0..9).map(|number| release("shop", &format!("chart-{number}")));
    assert_eq!(unread(many.chain([web]).collect()).as_array().map(Vec::len), Some(9));
}

#[test]
fn traffic_takes_the_public_load_balancer() {
    let mut internal = service();
    internal["spec"]["type"] = json!("LoadBalancer");
    internal["metadata"]["annotations"] = json!({ "service.beta.kubernetes.io/aws-load-balancer-internal": "true" });
    let mut public = alb();
    public["metadata"]["name"] = json!("www");
    let dir = dir_with(&[deployment(), internal, public]);
    result_of(&dir, "run steady-state -f in.json --traffic web=5/s --replications 1 --sensitivity off");
    let record: Value = serde_json::from_str(&dir.read("out/record.json")).expect("JSON");
    assert_eq!(record["plan"]["traffic"]["load_balancers"][0]["name"], "www");
}

#[test]
fn assumed_load_fits_the_limit_of_the_container_that_runs_it() {
    let imported = |main: Option<&str>| {
        let mut web = deployment();
        let small = json!({ "requests": { "cpu": "50m" }, "limits": { "cpu": "200m" } });
        web["spec"]["template"]["spec"]["containers"] = json!([
            { "name": "gunicorn", "image": "a", "resources": { "requests": { "cpu": "1950m" } } },
            { "name": "caddy", "image": "b", "ports": [{ "name": "http", "containerPort": 80 }], "resources": small },
        ]);
        web["spec"]["template"]["metadata"]["annotations"] = json!({ "kubectl.kubernetes.io/default-container": main });
        let target = json!({ "kind": "Deployment", "name": "web" });
        let spec = json!({ "scaleTargetRef": target, "maxReplicas": 9, "targetCPUUtilizationPercentage": 60 });
        dir_with(&[web, service(), object("autoscaling/v1", "HorizontalPodAutoscaler", "web", spec)])
            .run("import -f in.json")
            .1
    };
    let (usual, named) = (imported(None), imported(Some("caddy")));
    assert!(usual.contains("name = \"gunicorn\"\nmain = true") && usual.contains("load = \"3600m\""), "{usual}");
    assert!(named.contains("load = \"90m\""), "{named}");
}

fn without_namespace(mut object: Value) -> Value {
    object["metadata"].as_object_mut().expect("a map").remove("namespace");
    object
}

fn write_below(dir: &TestDir, file: &str, text: &str) {
    std::fs::create_dir_all(dir.path().join(file).parent().expect("a directory")).expect("a directory");
    dir.write(file, text);
}

#[test]
#[ignore = "slow"]
fn environments_without_a_namespace_are_not_judged_as_one() {
    let dir = dir_with(&[]);
    for (name, replicas) in [("prod", 1), ("stage", 3)] {
        let [workload, _] = service_named("web", replicas);
        write_below(&dir, &format!("all/{name}.json"), &without_namespace(workload).to_string());
        let route = object(
            "networking.k8s.io/v1",
            "Ingress",
            "web",
            json!({ "ingressClassName": "alb", "rules": [{ "host": name }] }),
        );
        dir.write(&format!("{name}.json"), &without_namespace(route).to_string());
    }
    assert!(dir.run("check -f cluster.yaml -f all --namespace shop").1.contains("prod (--env also takes stage)"));
    assert_eq!(defects_in(&dir, "-f cluster.yaml -f all/prod.json -f all/stage.json"), [""; 0]);
    assert_eq!(
        defects_in(&dir, "-f cluster.yaml -f all/stage.json -f prod.json -f stage.json"),
        ["unresolved:default/web open"]
    );
}

#[test]
#[ignore = "slow"]
fn called_service_without_a_namespace_is_unresolved() {
    let ([api, api_service], mut web) = (service_named("api", 1).map(without_namespace), deployment());
    web["spec"]["template"]["spec"]["containers"][0]["env"] = json!([{ "name": "API_URL", "value": "http://api:80" }]);
    let dir = dir_with(&[web, api, api_service]);
    assert_eq!(defects_in(&dir, "-f cluster.yaml -f in.json"), ["unresolved:shop/api open"]);
    assert_eq!(defects_in(&dir, "-f cluster.yaml -f in.json --namespace shop"), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn application_of_plain_manifests_is_read_with_its_whole_directory() {
    let is_read = |namespace: &str, input: &str| {
        let spec = json!({ "source": { "path": "k8s/apps" }, "destination": { "namespace": namespace } });
        let dir = dir_with(&[object("argoproj.io/v1alpha1", "Application", "apps", spec)]);
        write_below(&dir, "k8s/apps/web.json", &deployment().to_string());
        write_below(&dir, "k8s/apps/service.json", &service().to_string());
        result_of(&dir, &format!("{RUN} -f {input}"))["verdict"] == "met"
    };
    assert!(is_read("shop", "k8s/apps"));
    assert!(!is_read("shop", "k8s/apps/web.json"));
    assert!(!is_read("payments", "k8s/apps"));
}

#[test]
#[ignore = "slow"]
fn directory_with_a_common_name_and_no_namespace_is_not_an_application() {
    let spec = json!({ "source": { "path": "k8s" }, "destination": { "namespace": "payments" } });
    let (dir, mut web) = (dir_with(&[object("argoproj.io/v1alpha1", "Application", "payments", spec)]), deployment());
    web["metadata"] = json!({ "name": "web" });
    write_below(&dir, "web/k8s/web.json", &web.to_string());
    assert_eq!(
        result_of(&dir, "headroom --set replications=1 -f cluster.yaml -f in.json -f web/k8s")["verdict"],
        "open"
    );
}
