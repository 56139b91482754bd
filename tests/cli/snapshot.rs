//! Tests `ekssim snapshot` with fake `kubectl` and `aws` programs. The tests in `tests/snapshot/` use the real
//! programs.
#![cfg(unix)]

use crate::support::{TestDir, capture_output, data};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;

/// A substring of every secret in the test data, in upper or lower case. Searching the output for it detects a leaked
/// secret.
const SECRET_MARKER: &str = "planted";

/// A test directory with three folders. `bin` holds a fake `kubectl` and a fake `aws`, and `replies` holds their
/// responses. `raw` holds unredacted copies of those responses, so that tests can compare importing them with importing
/// a snapshot.
struct FakeTools(TestDir);

impl FakeTools {
    fn new() -> FakeTools {
        FakeTools::with_objects(&read_fixture("objects.json"))
    }

    fn with_objects(list: &Value) -> FakeTools {
        let dir = TestDir::new();
        for folder in ["bin", "replies", "raw"] {
            fs::create_dir(dir.path().join(folder)).expect("a directory");
        }
        for tool in ["kubectl", "aws"] {
            symlink(data("snapshot/fake-tool"), dir.path().join("bin").join(tool)).expect("a link");
        }
        let mut lists: BTreeMap<String, Vec<Value>> = BTreeMap::new();
        for object in list["items"].as_array().expect("a list") {
            let kind = object["kind"].as_str().expect("a kind").to_lowercase();
            let plural = if kind.ends_with('s') { "es" } else { "s" };
            lists.entry(kind + plural).or_default().push(object.clone());
        }
        for (resource, items) in lists {
            let list = format!("{:#}", json!({"apiVersion": "v1", "items": items, "kind": "List"}));
            dir.write(&format!("replies/{resource}"), &list);
            dir.write(&format!("raw/k8s-{resource}.json"), &list);
        }
        for (subcommand, response) in read_fixture("responses.json").as_object().expect("a map") {
            dir.write(&format!("replies/{subcommand}"), &response.to_string());
            if subcommand.starts_with("describe-") {
                dir.write(&format!("raw/{subcommand}.json"), &response.to_string());
            }
        }
        FakeTools(dir)
    }

    /// Runs `ekssim` with only the fake `kubectl` and `aws` on its `PATH`.
    fn run(&self, line: &str) -> (i32, String, String) {
        let mut command = self.0.ekssim(line);
        command.env("PATH", self.0.path().join("bin")).env("FAKE_REPLIES", self.0.path().join("replies"));
        capture_output(command)
    }

    fn logged_calls(&self) -> Vec<String> {
        fs::read_to_string(self.0.path().join("replies/log")).unwrap_or_default().lines().map(str::to_owned).collect()
    }

    fn remove(&self, file: &str) {
        fs::remove_file(self.0.path().join(file)).expect("the file exists");
    }

    /// Returns the contents of each file in the snapshot directory `out`, keyed by file name.
    fn snapshot_files(&self) -> BTreeMap<String, String> {
        let names =
            fs::read_dir(self.0.path().join("out")).expect("a directory").map(|it| it.expect("a file").file_name());
        let names = names.map(|name| name.to_string_lossy().into_owned());
        names.map(|name| (name.clone(), self.0.read(&format!("out/{name}")))).collect()
    }

    /// Runs `ekssim import` on `folder`, and returns the resulting scenario file without its `[[notes]]` tables and
    /// `source` lines.
    fn import_scenario(&self, folder: &str) -> String {
        let (code, out, err) = self.run(&format!("import -f {folder}"));
        assert_eq!(code, 0, "{err}");
        let lines = out.split("\n[[notes]]").next().unwrap_or_default().lines();
        lines.filter(|line| !line.starts_with("source = ")).collect::<Vec<_>>().join("\n")
    }
}

fn read_fixture(file: &str) -> Value {
    serde_json::from_str(&fs::read_to_string(data(&format!("snapshot/{file}"))).expect("test data")).expect("JSON")
}

#[test]
#[ignore = "slow"]
fn snapshot_imports_to_the_same_scenario_as_the_raw_output() {
    let fakes = FakeTools::new();
    let (code, out, err) = fakes.run("snapshot -o out --measure-seconds 0");
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    assert!(out.contains("nodes (2)") && out.contains("NAT gateways (1)"), "{out}");
    let (_, _, notes) = fakes.run("import -f out");
    assert!(!notes.contains("k8s-daemonsets.json"), "{notes}");
    let scenario = fakes.import_scenario("out");
    assert_eq!(scenario, fakes.import_scenario("raw"));
    for line in ["nat_gateway = \"nat-1\"", "to = \"shop/db\"", "most-pods", "\"vpc_cni.minimum_ip_target\" = \"8\""] {
        assert!(scenario.contains(line), "{line} is missing in\n{scenario}");
    }
}

#[test]
#[ignore = "slow"]
fn snapshot_keeps_the_history_of_containers_without_secrets() {
    let container = json!({
        "name": "app", "image": "app:1", "resources": {"limits": {"memory": "1Gi"}},
        "args": ["-Dpassword=PLANTED", "-Xmx768m"], "startupProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 2, "failureThreshold": 30},
    });
    let pod = |name: &str, status: Value| {
        let owner = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "jvm", "controller": true});
        json!({"apiVersion": "v1", "kind": "Pod", "status": status, "spec": {"containers": [container]},
               "metadata": {"name": name, "namespace": "shop", "ownerReferences": [owner]}})
    };
    let killed =
        json!({"reason": "OOMKilled", "exitCode": 137, "finishedAt": "2099-01-01T10:00:00Z", "message": "PLANTED"});
    let running = json!({
        "phase": "Running",
        "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": "2099-01-01T10:00:40Z"}],
        "containerStatuses": [{"name": "app", "ready": true, "restartCount": 1, "lastState": {"terminated": killed},
                               "state": {"running": {"startedAt": "2099-01-01T10:00:00Z"}}}],
    });
    let evicted = json!({"phase": "Failed", "reason": "Evicted", "message": "PLANTED is low on resource: inodes."});
    let mut objects = read_fixture("objects.json");
    objects["items"].as_array_mut().expect("a list").extend([pod("jvm-0", running), pod("jvm-1", evicted)]);
    let fakes = FakeTools::with_objects(&objects);
    assert_eq!(fakes.run("snapshot -o out --measure-seconds 0").0, 0);
    assert!(fakes.snapshot_files().values().all(|text| !text.to_lowercase().contains(SECRET_MARKER)));
    let scenario = fakes.import_scenario("out");
    assert_eq!(scenario, fakes.import_scenario("raw"));
    for line in ["oom_limit = \"1Gi\"", "fixed_heap = true", "startup = \"40s\"", "evicted_for = \"inodes\""] {
        assert!(scenario.contains(line), "{line} is missing in\n{scenario}");
    }
}

#[test]
#[ignore = "slow"]
fn snapshot_keeps_databases_and_their_callers_without_secrets() {
    let url = "postgres://PLANTED:PLANTED@orders.c9akciq32xyz.eu-west-1.rds.amazonaws.com/PLANTED";
    let mut objects = read_fixture("objects.json");
    let items = objects["items"].as_array_mut().expect("a list");
    let workload = items.iter_mut().find(|object| object["kind"] == "Deployment").expect("a Deployment");
    workload["spec"]["template"]["spec"]["containers"][0]["env"] = json!([{"name": "DATABASE_URL", "value": url}]);
    let fakes = FakeTools::with_objects(&objects);
    for file in fs::read_dir(data("dependencies")).expect("test data").map(|file| file.expect("a file").path()) {
        let (name, text) = (file.file_stem().expect("a name").display(), fs::read_to_string(&file).expect("text"));
        fakes.0.write(&format!("replies/{name}"), &text);
        fakes.0.write(&format!("raw/{name}.json"), &text);
    }
    fakes.0.write("replies/describe-serverless-caches.error", "An error occurred (AccessDenied)");
    let (code, out, err) = fakes.run("snapshot -o out");
    assert!(code == 0 && err.contains("skipped serverless caches: permission denied"), "{out}{err}");
    assert!(fakes.snapshot_files().values().all(|text| !text.to_lowercase().contains(SECRET_MARKER)));
    let scenario = fakes.import_scenario("out");
    assert_eq!(scenario, fakes.import_scenario("raw"));
    assert!(scenario.contains("type = \"rds-multi-az\"") && scenario.contains("to = \"orders\""), "{scenario}");
}

#[test]
#[ignore = "slow"]
fn snapshot_gives_a_load_balancer_its_observed_zones_or_else_its_declared_ones() {
    let mut objects = read_fixture("objects.json");
    let items = objects["items"].as_array_mut().expect("a list");
    let ingress = items.iter_mut().find(|object| object["kind"] == "Ingress").expect("an Ingress");
    ingress["metadata"]["annotations"]["alb.ingress.kubernetes.io/subnets"] = json!("subnet-a, subnet-b");
    ingress["status"] = json!({"loadBalancer": {"ingress": [{"hostname": "web.eu-west-1.elb.amazonaws.com"}]}});
    let fakes = FakeTools::with_objects(&objects);
    let described = json!({"LoadBalancers": [{
        "LoadBalancerArn": "lb-1", "DNSName": "web.eu-west-1.elb.amazonaws.com", "SecurityGroups": ["PLANTED"],
        "AvailabilityZones": [{"ZoneName": "eu-west-1b", "SubnetId": "subnet-b", "OutpostId": "PLANTED"}],
    }]});
    let groups = json!({"TargetGroups": [
        {"TargetGroupArn": "group-1", "LoadBalancerArns": ["lb-1"], "HealthCheckPath": "/health?key=PLANTED"},
    ]});
    for (name, response) in [("describe-load-balancers", described), ("describe-target-groups", groups)] {
        fakes.0.write(&format!("replies/{name}"), &response.to_string());
        fakes.0.write(&format!("raw/{name}.json"), &response.to_string());
    }
    let load_balancer = || {
        let scenario = fakes.import_scenario("out");
        scenario.split("\n[").find(|table| table.starts_with("[load_balancers]]")).expect("a table").to_owned()
    };
    assert_eq!(fakes.run("snapshot -o out").0, 0);
    assert!(fakes.snapshot_files().values().all(|text| !text.to_lowercase().contains(SECRET_MARKER)));
    assert_eq!(fakes.import_scenario("out"), fakes.import_scenario("raw"));
    assert!(load_balancer().contains(r#"zones = ["eu-west-1b"]"#), "{}", load_balancer());

    fakes.0.write("replies/describe-load-balancers.error", "An error occurred (AccessDenied)");
    let (code, _, err) = fakes.run("snapshot -o out");
    assert!(code == 0 && err.contains("skipped load balancers: permission denied"), "{err}");
    assert!(load_balancer().contains(r#"zones = ["eu-west-1a", "eu-west-1b"]"#), "{}", load_balancer());
}

#[test]
#[ignore = "slow"]
fn snapshot_of_a_full_dump_imports_to_the_same_scenario() {
    let dump = serde_json::from_str(include_str!("../../scenarios/tests/data/dump.json")).expect("JSON");
    let fakes = FakeTools::with_objects(&dump);
    assert_eq!(fakes.run("snapshot -o out").0, 0);
    assert_eq!(fakes.import_scenario("out"), fakes.import_scenario("raw"));
}

#[test]
#[ignore = "slow"]
fn snapshot_keeps_only_service_addresses_from_args_and_config_maps() {
    let object = |kind: &str, name: &str, rest: (&str, Value)| {
        let version = if kind == "Deployment" { "apps/v1" } else { "v1" };
        json!({"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "shop"}, rest.0: rest.1})
    };
    let workload = |name: &str, container: Value| {
        let template = json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}});
        let service = object("Service", name, ("spec", json!({"selector": {"app": name}, "clusterIP": "None"})));
        [object("Deployment", name, ("spec", json!({"template": template}))), service]
    };
    let web = json!({
        "image": "web",
        "args": ["--token=PLANTED", "--cart=dns:///cart:7070", "--other=https://planted.example"],
        "envFrom": [{"configMapRef": {"name": "web"}}],
    });
    let data = json!({"KEY": "PLANTED", "DB": "postgres://planted:PLANTED@db:5432/planted"});
    let items =
        [workload("web", web), workload("cart", json!({"image": "cart"})), workload("db", json!({"image": "db"}))];
    let items = [items.concat(), vec![object("ConfigMap", "web", ("data", data))]].concat();
    let fakes = FakeTools::with_objects(&json!({"items": items}));

    assert_eq!(fakes.run("snapshot -o out").0, 0);
    let (_, scenario, notes) = fakes.run("import -f out");
    assert!(scenario.contains("round-robin") && !scenario.contains("web-db"), "{scenario}");
    assert!((scenario + &notes).contains("a ConfigMap that is not in the input"));

    assert_eq!(fakes.run("snapshot -o out --config-maps").0, 0);
    assert!(fakes.import_scenario("out").contains("web-db"));
    assert_eq!(fakes.import_scenario("out"), fakes.import_scenario("raw"));
    assert!(fakes.snapshot_files().values().all(|text| !text.to_lowercase().contains(SECRET_MARKER)));
}

#[test]
#[ignore = "slow"]
fn secrets_in_tool_output_reach_neither_files_nor_messages() {
    let fakes = FakeTools::new();
    fakes.0.write("replies/jobs.error", "exec plugin failed with the token PLANTED");
    fakes.0.write("replies/limitranges", "{\"items\": \"PLANTED\"}");
    let (code, out, err) = fakes.run("snapshot -o out");
    assert_eq!(code, 0, "{err}");
    for (name, text) in
        fakes.snapshot_files().into_iter().chain([("stdout".to_owned(), out), ("stderr".to_owned(), err)])
    {
        assert!(!text.to_lowercase().contains(SECRET_MARKER), "{name}:\n{text}");
    }
}

#[test]
#[ignore = "slow"]
fn kubectl_and_aws_calls_are_read_only_and_dry_run_prints_them() {
    let fakes = FakeTools::new();
    let options = "--context 'my cluster' --kubeconfig config --cluster shop --region eu-west-1 --profile prod";
    let (code, printed, _) = fakes.run(&format!("snapshot -o out --dry-run {options}"));
    assert_eq!((code, fakes.logged_calls().len()), (0, 0));
    assert!(!fakes.0.path().join("out").exists());
    assert!(printed.contains("--context 'my cluster' --kubeconfig config"), "{printed}");
    let printed = printed.replace('\'', "").replace("VPC_ID", "vpc-1").replace("name NAME", "name general");
    fakes.run(&format!("snapshot -o out {options}"));
    for call in fakes.logged_calls() {
        let words: Vec<&str> = call.split(' ').collect();
        let is_read_only = match words[..3] {
            ["kubectl", "get", resource] => !resource.contains("secret") && !resource.contains("configmap"),
            ["aws", _, subcommand] => subcommand.starts_with("describe-") || subcommand.starts_with("list-"),
            _ => call.starts_with("kubectl config view --minify") && !call.contains("--raw"),
        };
        assert!(is_read_only && printed.lines().any(|line| line == call), "{call}");
    }
}

#[test]
#[ignore = "slow"]
fn kubectl_context_selects_the_cluster_and_ec2_calls_filter_by_its_vpc() {
    let fakes = FakeTools::new();
    fakes.run("snapshot -o out");
    let calls = fakes.logged_calls();
    let expected = "aws eks describe-cluster --name shop --output json --region eu-west-1 --profile prod";
    assert!(calls.iter().any(|call| call == expected), "{calls:#?}");
    assert!(calls.iter().filter(|call| call.starts_with("aws ec2")).all(|call| call.contains("Values=vpc-1")));
    assert!(!calls.iter().any(|call| call.contains("datadog")), "{calls:#?}");
}

#[test]
#[ignore = "slow"]
fn cluster_of_the_same_name_in_another_account_is_not_mixed_in() {
    let fakes = FakeTools::new();
    let other = fakes.0.read("replies/describe-cluster").replace("https://ABC.", "https://XYZ.");
    fakes.0.write("replies/describe-cluster", &other);
    let (_, _, err) = fakes.run("snapshot -o out");
    assert!(err.contains("is not the cluster of the kubectl context"), "{err}");
    assert!(fakes.snapshot_files().keys().all(|name| !name.starts_with("aws-")));
}

#[test]
#[ignore = "slow"]
fn skipped_resources_are_noted_and_a_later_run_warns() {
    let fakes = FakeTools::new();
    fakes.remove("bin/aws");
    fakes.0.write("replies/poddisruptionbudgets.error", "Error from server (Forbidden): cannot list resource");
    fakes.0.write("replies/nodepools.error", "error: the server doesn't have a resource type \"nodepools\"");
    fakes.0.write("replies/pods", "{\"items\": [{\"kind\": \"Pod\"}, ");
    fakes.0.write("replies/jobs.hangs", "");
    let (code, _, err) = fakes.run("snapshot -o out --timeout 3");
    assert_eq!(code, 0, "{err}");
    for note in [
        "skipped poddisruptionbudgets: permission denied",
        "skipped pods: kubectl did not print the expected JSON",
        "skipped jobs: kubectl timed out",
        "skipped all AWS resources: aws is not installed",
        "not installed in the cluster: nodepools",
    ] {
        assert!(err.contains(note), "{note} is missing in\n{err}");
    }
    let files = fakes.snapshot_files();
    assert!(files.contains_key("k8s-deployments.json") && !files.contains_key("k8s-pods.json"));
    let (_, out, err) =
        fakes.run("run az-failure -f out --replications 1 --set duration=11m --format json --out result");
    assert!(out.contains("poddisruptionbudgets (permission denied)"), "{err}");
}

#[test]
#[ignore = "slow"]
fn second_snapshot_replaces_its_own_files_only() {
    let fakes = FakeTools::new();
    fakes.run("snapshot -o out");
    fakes.0.write("out/mine.yaml", "kind: ConfigMap\n");
    let edited = fakes.0.read("out/snapshot.json").replace("\"files\": [", "\"files\": [\"mine.yaml\",");
    fakes.0.write("out/snapshot.json", &edited);
    let mut expected: Vec<String> = fakes.snapshot_files().into_keys().collect();
    expected.retain(|name| name != "k8s-cronjobs.json");
    fakes.remove("replies/cronjobs");
    assert_eq!(fakes.run("snapshot -o out").0, 0);
    assert_eq!(fakes.snapshot_files().into_keys().collect::<Vec<_>>(), expected);

    fakes.0.write("out/k8s-cronjobs.json", "mine");
    let before = fakes.snapshot_files();
    let (code, _, err) = fakes.run("snapshot -o out");
    assert!(code == 2 && err.contains("k8s-cronjobs.json was not written by ekssim snapshot"), "{err}");
    assert_eq!(fakes.snapshot_files(), before);
}

#[test]
#[ignore = "slow"]
fn empty_snapshot_fails_and_keeps_the_previous_one() {
    let fakes = FakeTools::new();
    fakes.run("snapshot -o out");
    let (before, calls) = (fakes.snapshot_files(), fakes.logged_calls().len());
    fakes.0.write("replies/services.error", "Unable to connect to the server: dial tcp: i/o timeout");
    fakes.0.write("replies/describe-cluster.error", "Unable to locate credentials.");
    let (code, _, err) = fakes.run("snapshot -o out");
    assert!(
        code == 1 && err.contains("kubectl cannot reach its server") && err.contains("no valid credentials"),
        "{err}"
    );
    assert_eq!((fakes.snapshot_files(), fakes.logged_calls().len() - calls), (before, 3));
}

#[test]
#[ignore = "slow"]
fn throttled_call_is_retried() {
    let fakes = FakeTools::new();
    fakes.run("snapshot -o out");
    let complete = fakes.snapshot_files();
    let error =
        "An error occurred (RequestLimitExceeded) when calling the DescribeSubnets operation (reached max retries: 2)";
    fakes.0.write("replies/describe-subnets.error-once", error);
    fakes.0.write("replies/pods.error-once", "Error from server (TooManyRequests): please try again later");
    let (code, _, err) = fakes.run("snapshot -o out");
    assert_eq!((code, err.matches("is throttled, retrying").count()), (0, 2), "{err}");
    assert_eq!(fakes.snapshot_files(), complete);
}

#[test]
#[ignore = "slow"]
fn expired_login_stops_the_snapshot_and_keeps_the_previous_one() {
    let fakes = FakeTools::new();
    fakes.run("snapshot -o out");
    let before = fakes.snapshot_files();
    for (call, error) in [
        ("services", "Error when retrieving token from sso: Token has expired and refresh failed"),
        ("pods", "error: You must be logged in to the server (Unauthorized)"),
        ("describe-cluster", "Error loading SSO Token: Token for PLANTED does not exist"),
        ("list-nodegroups", "An error occurred (ExpiredTokenException) when calling the ListNodegroups operation"),
        ("describe-subnets", "An error occurred (RequestExpired) when calling the DescribeSubnets operation"),
    ] {
        fakes.0.write(&format!("replies/{call}.error-once"), error);
        let (code, _, err) = fakes.run("snapshot -o out");
        assert!(code == 1 && err.contains("has expired") && !err.contains("PLANTED"), "{call}: {err}");
        assert!(fakes.logged_calls().last().is_some_and(|last| last.contains(call)), "{call}");
        assert_eq!(fakes.snapshot_files(), before);
    }
}

#[test]
#[ignore = "slow"]
fn snapshot_keeps_ingress_and_mesh_settings_without_their_secrets() {
    let fakes = FakeTools::with_objects(&read_fixture("entries.json"));
    let (code, _, err) = fakes.run("snapshot -o out");
    assert_eq!(code, 0, "{err}");
    let scenario = fakes.import_scenario("out");
    assert_eq!(scenario, fakes.import_scenario("raw"));
    for text in ["retries = 4", "shutdown_delay = \"40s\"", "weight = 30", "native = true", "connect_timeout = \"3s\""]
    {
        assert!(scenario.contains(text), "{text} is missing in\n{scenario}");
    }
    for (name, text) in fakes.snapshot_files() {
        assert!(!text.to_lowercase().contains(SECRET_MARKER), "{name}:\n{text}");
    }
    let calls: Vec<String> = fakes.logged_calls().into_iter().filter(|call| call.contains("configmaps")).collect();
    assert!(calls.len() == 2 && calls.iter().all(|call| call.contains("=metadata.name=")), "{calls:#?}");
}

#[test]
#[ignore = "slow"]
fn snapshot_saves_pod_metrics_and_keeps_the_prometheus_file() {
    let fakes = FakeTools::new();
    let metadata = json!({"name": "web-0", "namespace": "shop", "annotations": {"token": "PLANTED"}});
    let pod = json!({"metadata": metadata, "containers": [{"name": "app", "usage": {"cpu": "2500000n", "memory": "9Ki"}}, {"name": "new", "usage": {}}]});
    fakes.0.write("replies/--raw", &json!({"kind": "PodMetricsList", "items": [pod]}).to_string());
    let (code, out, err) = fakes.run("snapshot -o out");
    assert!(code == 0 && out.contains("pod metrics (1)"), "{out}{err}");
    let saved = fakes.0.read("out/k8s-podmetrics.json");
    assert!(saved.contains("2500000n") && !saved.contains("PLANTED"), "{saved}");
    assert_eq!(fakes.run("import -f out").0, 0);

    fakes.0.write("out/prometheus.json", "kept");
    fakes
        .0
        .write("replies/--raw.error", "Error from server (NotFound): the server could not find the requested resource");
    let (code, out, err) = fakes.run("snapshot -o out");
    assert!(code == 0 && err.contains("no Metrics API") && !out.contains("Missing"), "{out}{err}");
    assert!(
        !fakes.snapshot_files().contains_key("k8s-podmetrics.json") && fakes.0.read("out/prometheus.json") == "kept"
    );
}

#[test]
fn snapshot_keeps_the_config_map_of_the_priority_expander() {
    let container = json!({"image": "cluster-autoscaler", "args": ["--expander=priority", "--namespace=ops"]});
    let items = json!([
        {
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "cluster-autoscaler", "namespace": "ops"},
            "spec": {"template": {"spec": {"containers": [container]}}},
        },
        {
            "apiVersion": "v1", "kind": "ConfigMap",
            "metadata": {"name": "cluster-autoscaler-priority-expander", "namespace": "ops"},
            "data": {"priorities": "50: ['.*spot.*']", "other": "PLANTED"},
        },
    ]);
    let fakes = FakeTools::with_objects(&json!({"items": items}));
    assert_eq!(fakes.run("snapshot -o out").0, 0);
    assert!(fakes.import_scenario("out").contains(".*spot.*"));
    assert!(fakes.snapshot_files().values().all(|text| !text.to_lowercase().contains(SECRET_MARKER)));
}

/// Returns fakes whose `node-b` is in an Auto Scaling group, and whose account has a quota and an insight in error.
fn fakes_with_optional_resources() -> FakeTools {
    let mut objects = read_fixture("objects.json");
    let items = objects["items"].as_array_mut().expect("a list");
    let node = items.iter_mut().find(|object| object["metadata"]["name"] == "node-b").expect("a node");
    node["metadata"]["labels"].as_object_mut().expect("labels").remove("eks.amazonaws.com/nodegroup");
    node["spec"]["providerID"] = json!("aws:///eu-west-1b/i-0b");
    let fakes = FakeTools::with_objects(&objects);
    let group = json!({
        "AutoScalingGroupName": "workers", "MinSize": 1, "DesiredCapacity": 1, "MaxSize": 17,
        "Instances": [{"InstanceId": "i-0b"}], "Tags": [{"Key": "token", "Value": "PLANTED"}],
    });
    let insight = json!({
        "name": "Deprecated APIs", "category": "UPGRADE_READINESS", "kubernetesVersion": "1.35",
        "insightStatus": {"status": "ERROR", "reason": "PLANTED"},
    });
    let quota = json!({
        "ServiceCode": "ec2", "QuotaCode": "L-1216C47A", "Value": 96.0,
        "QuotaName": "Running On-Demand Standard (A, C, D, H, I, M, R, T, Z) instances",
        "QuotaArn": "arn:aws:servicequotas:eu-west-1:111122223333:ec2/L-1216C47A",
    });
    fakes.0.write("replies/describe-auto-scaling-groups", &json!({"AutoScalingGroups": [group]}).to_string());
    fakes.0.write("replies/list-insights", &json!({"insights": [insight]}).to_string());
    fakes.0.write("replies/list-service-quotas", &json!({"Quotas": [quota]}).to_string());
    let system = json!({"FileSystemId": "fs-1", "AvailabilityZoneName": "eu-west-1b", "CreationToken": "PLANTED"});
    fakes.0.write("replies/describe-file-systems", &json!({"FileSystems": [system]}).to_string());
    fakes
}

#[test]
#[ignore = "slow"]
fn snapshot_keeps_auto_scaling_groups_quotas_and_insights_without_secrets() {
    let fakes = fakes_with_optional_resources();
    let (code, _, err) = fakes.run("snapshot -o out --measure-seconds 0");
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(fakes.snapshot_files().values().all(|text| !text.to_lowercase().contains(SECRET_MARKER)));
    assert!(fakes.snapshot_files().values().any(|text| text.contains("fs-1") && text.contains("AvailabilityZoneName")));
    let (_, scenario, notes) = fakes.run("import -f out");
    let imported = scenario + &notes;
    for text in
        ["name = \"workers\"", "max = 17", "= \"96\"", "kind = \"blocked-upgrade\"\nobject = \"deprecated-apis\""]
    {
        assert!(imported.contains(text), "{text} is missing in\n{imported}");
    }
}

#[test]
#[ignore = "slow"]
fn refused_optional_calls_are_not_measured_and_leave_the_snapshot_complete() {
    let fakes = fakes_with_optional_resources();
    for call in ["describe-auto-scaling-groups", "list-insights", "list-service-quotas"] {
        fakes.0.write(&format!("replies/{call}.error"), "An error occurred (AccessDenied)");
    }
    fakes.0.write("replies/--raw.error", "Error from server (Forbidden): cannot get path");
    let (code, out, err) = fakes.run("snapshot -o out");
    assert!(code == 0 && !out.contains("Missing"), "{out}{err}");
    let index: Value = serde_json::from_str(&fakes.0.read("out/snapshot.json")).expect("JSON");
    let refused = ["the load of CoreDNS", "the load of the API servers", "Auto Scaling groups", "insights", "quotas"];
    assert_eq!((&index["notMeasured"], &index["missing"]), (&json!(refused), &json!([])));
    let (_, scenario, notes) = fakes.run("import -f out");
    assert!((scenario + &notes).contains("not measured"), "{notes}");
}

#[test]
#[ignore = "slow"]
fn snapshot_keeps_the_counters_of_coredns_and_no_other_metric() {
    let fakes = FakeTools::new();
    let responses = |code: &str, count: u32| {
        format!("coredns_dns_responses_total{{rcode=\"{code}\",server=\"dns://:53\",zone=\".\"}} {count}\n")
    };
    let start = "process_start_time_seconds 1700000000\ncoredns_forward_requests_total{to=\"planted\"} 1\n";
    fakes.0.write("replies/--raw", &(responses("NOERROR", 800) + &responses("SERVFAIL", 200) + start));
    assert_eq!(fakes.run("snapshot -o out --measure-seconds 1").0, 0);
    let scrapes = fakes.0.read("out/k8s-coredns-metrics.prom");
    assert!(!scrapes.contains(SECRET_MARKER));
    fakes.0.write(
        "out/k8s-coredns-metrics.prom",
        &(scrapes + &responses("NOERROR", 1600) + &responses("SERVFAIL", 400) + start),
    );
    let (_, scenario, notes) = fakes.run("import -f out");
    assert!(scenario.contains("dns-failures") && scenario.contains("harmed = 200\ntotal = 1000"), "{scenario}{notes}");
}
