//! Tests how the importer guesses which services call each other, based on the URLs and host names in manifests.

use super::*;
use crate::support::TestDir;

fn service(name: &str, spec: &str) -> String {
    manifest("v1", "Service", name, &format!("spec: {{selector: {{name: {name}}}, {spec}}}"))
}

/// Returns the manifests of a Deployment and its Service. The container has an environment variable with the URL of
/// each Service in `others`.
fn service_that_calls(name: &str, others: &[impl AsRef<str>]) -> String {
    let variable = |other: &str| format!("{{name: URL_{other}, value: 'http://{other}'}}");
    let variables: Vec<String> = others.iter().map(|other| variable(other.as_ref())).collect();
    deployment(name, 1, "", &format!("env: [{}]", variables.join(", "))) + &service(name, "ports: [{port: 80}]")
}

fn backend_without_calls(name: &str) -> String {
    service_that_calls(name, &[""; 0])
}

fn numbered_names(prefix: &str, count: usize) -> Vec<String> {
    (1..=count).map(|number| format!("{prefix}{number}")).collect()
}

fn scenario_with_traffic_to(name: &str) -> String {
    format!("duration = \"1m\"\ntraffic = [{{ name = \"{name}\", rate = \"20/s\", via = \"cluster-ip\" }}]")
}

fn call_names(model: &Model) -> Vec<&str> {
    let mut names: Vec<&str> = model.traffic.calls().map(|call| call.name.as_str()).collect();
    names.sort_unstable();
    names
}

const CONFIG_MAP_DATA: &str = "data: {URL: 'postgres://me:hunter2@stock:5432/db', NAME: stock}";

#[test]
fn env_args_and_config_maps_give_the_same_call() {
    let name = "{name: N, valueFrom: {configMapKeyRef: {name: settings, key: NAME}}}";
    let namespace = "{name: NS, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}";
    let mounted = deployment("web", 1, "", "volumeMounts: [{name: files, mountPath: /etc/web}]")
        + "      volumes: [{name: files, configMap: {name: settings}}]\n";
    let containers = [
        "env: [{name: A, value: 'http://stock'}]".to_owned(),
        "envFrom: [{configMapRef: {name: settings}}]".to_owned(),
        "env: [{name: A, valueFrom: {configMapKeyRef: {name: settings, key: URL}}}]".to_owned(),
        format!("env: [{name}, {namespace}, {{name: A, value: 'http://$(N).$(NS).svc:$(PORT)'}}]"),
        "args: ['--backend=http://stock:80/']".to_owned(),
        "command: [sh, -c, 'serve --stock-host stock']".to_owned(),
        format!("env: [{name}], args: ['$(N):80']"),
        "args: ['http://alias']".to_owned(),
    ];
    let others = backend_without_calls("stock")
        + &manifest("v1", "ConfigMap", "settings", CONFIG_MAP_DATA)
        + &manifest(
            "v1",
            "Service",
            "alias",
            "spec: {type: ExternalName, externalName: stock.default.svc.cluster.local}",
        );
    for web in containers.iter().map(|container| deployment("web", 1, "", container)).chain([mounted]) {
        let model = load(&scenario_with_traffic_to("web"), &(web.clone() + &others), &[]);
        assert_eq!(call_names(&model), ["web-stock"], "{web}");
        assert!(has_warning(&model, "guessed from addresses in the manifests: web-stock"), "{web}");
        assert!(!format!("{model:?}").contains("hunter2"));
    }
}

#[test]
fn env_variable_overrides_its_config_map_and_a_missing_config_map_is_reported() {
    let web = deployment("web", 1, "", "envFrom: [{configMapRef: {name: settings}}], env: [{name: URL, value: none}]");
    let manifests = web + &backend_without_calls("stock");
    let missing = |model: &Model| format!("{:?}", model.notes).contains("a ConfigMap that is not in the input");
    assert!(missing(&load(&scenario_with_traffic_to("web"), &manifests, &[])));
    let model = load(
        &scenario_with_traffic_to("web"),
        &(manifests + &manifest("v1", "ConfigMap", "settings", CONFIG_MAP_DATA)),
        &[],
    );
    assert!(call_names(&model).is_empty() && !missing(&model) && !has_warning(&model, "guessed"));
}

#[test]
#[ignore = "slow"]
fn shared_address_list_gives_at_most_one_call_per_service_in_any_manifest_order() {
    for count in [4, 18, 120] {
        let all = numbered_names("s", count);
        let mut documents: Vec<String> = all.iter().map(|name| service_that_calls(name, &all)).collect();
        let model = load(&scenario_with_traffic_to("s2"), &documents.concat(), &[]);
        let visits = model.visits_per_request(&model.traffic.sources[0], 0);
        assert!(visits.len() >= count.min(20) && visits.iter().all(|visits| *visits <= 1.0), "{visits:?}");
        assert!(call_names(&model).iter().all(|name| name.starts_with("s2-")));
        documents.reverse();
        assert_eq!(call_names(&load(&scenario_with_traffic_to("s2"), &documents.concat(), &[])), call_names(&model));
    }
}

#[test]
fn guessed_calls_reach_a_shared_backend_only_once_per_request() {
    let manifests = service_that_calls("web", &["a", "b"])
        + &service_that_calls("b", &["db"])
        + &service_that_calls("a", &["db", "web"])
        + &backend_without_calls("db");
    assert_eq!(call_names(&load(&scenario_with_traffic_to("web"), &manifests, &[])), ["a-db", "web-a", "web-b"]);
    assert_eq!(call_names(&load(&scenario_with_traffic_to("b"), &manifests, &[])), ["b-db"]);
    let both = r#"duration = "1m"
traffic = [{ name = "web", rate = "1/s" }, { name = "b", rate = "1/s" }]"#;
    let model = load(both, &manifests, &[]);
    assert_eq!(model.objects.traffic.calls["b-db"].sources, Some(vec!["b".to_owned()]));
}

#[test]
fn router_fails_only_requests_to_a_failed_backend_but_always_calls_its_database() {
    let backends = numbered_names("b", 10);
    let stores =
        deployment("db", 1, "", "") + &service("db", "ports: [{port: 5432}]") + &backend_without_calls("cache");
    let manifests = service_that_calls("router", &[&backends[..], &["db".to_owned()]].concat())
        + &backends.iter().map(|name| service_that_calls(name, &["cache"])).collect::<String>()
        + &stores;
    let record = run(&load(&scenario_with_traffic_to("router"), &manifests, &["deployments.b3.replicas=0"]));
    assert!((0.86..0.94).contains(&metric(&record, "traffic.availability")));
    for store in ["db", "cache"] {
        let fraction = metric(&record, &format!("service.{store}.answered")) / metric(&record, "traffic.answered");
        assert!((0.99..1.15).contains(&fraction), "{store}: {fraction}");
    }
}

#[test]
fn declared_call_takes_precedence_over_a_guessed_one() {
    let manifests = service_that_calls("web", &["cart"]) + &backend_without_calls("cart");
    let with = |call: &str| load(&format!("{}\ncalls = [{call}]", scenario_with_traffic_to("web")), &manifests, &[]);
    for (call, name) in
        [(r#"{ from = "web", to = "cart" }"#, "web-cart"), (r#"{ name = "own", from = "web", to = "cart" }"#, "own")]
    {
        assert_eq!(call_names(&with(call)), [name]);
        assert!(!has_warning(&with(call), "guessed"));
    }
    assert!(call_names(&with(r#"{ from = "cart", to = "web" }"#)).is_empty());
}

#[test]
fn dns_target_on_a_headless_service_uses_client_side_balancing() {
    let balances = |address: &str, spec: &str| {
        let web = deployment("web", 1, "", &format!("args: ['{address}']"));
        let model = load(
            &scenario_with_traffic_to("web"),
            &(web + &deployment("cart", 2, "", "") + &service("cart", spec)),
            &[],
        );
        model.objects.traffic.calls["web-cart"].balancing.is_some()
    };
    assert!(balances("dns:///cart:7070", "clusterIP: None"));
    assert!(!balances("dns:///cart:7070", "") && !balances("cart:7070", "clusterIP: None"));
}

#[test]
fn diagnosis_and_import_mark_guessed_calls() {
    let dir = TestDir::new();
    dir.write("shop.yaml", &(service_that_calls("web", &["cart"]) + &backend_without_calls("cart")));
    dir.write("question.toml", &format!("{CLUSTER}\n{}", scenario_with_traffic_to("web")));
    assert!(dir.run("import -f shop.yaml").1.contains("guessed = true"));
    let (_, summary, _) = dir.run("run question.toml -f shop.yaml --replications 1 --set deployments.cart.replicas=0");
    let summary = summary.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(summary.contains("through the guessed call web-cart"), "{summary}");
    assert!(summary.contains("depends on calls guessed"), "{summary}");
}
