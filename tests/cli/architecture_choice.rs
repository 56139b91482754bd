//! Checks the choice of an architecture: what each platform can run, one rule for sizes, one chooser, and one price.

use crate::benchmark::year_of;
use crate::support::TestDir;
use serde_json::Value;

const CLUSTER: &str = "\
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: '1.35'}
vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {publicAccess: true, privateAccess: true}}
managedNodeGroups: [{name: general, instanceType: m6i.large, desiredCapacity: 3, privateNetworking: true}]
";
const PROFILE: &str = "fargateProfiles: [{name: own, selectors: [{namespace: default}]}]\n";
const POD_IDENTITY: &str = "iam: {podIdentityAssociations: [{namespace: default, serviceAccountName: web}]}\n";
const REQUESTS: &str = "resources: {requests: {cpu: 250m, memory: 256Mi}}";
const EPHEMERAL_VOLUME: &str =
    "volumes: [{name: a, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: gp3}}}}]";

fn affinity(key: &str, values: &str) -> String {
    let terms =
        format!("nodeSelectorTerms: [{{matchExpressions: [{{key: {key}, operator: In, values: [{values}]}}]}}]");
    format!("affinity: {{nodeAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: {{{terms}}}}}}}")
}

/// Returns a cluster with further eksctl fields, and a Deployment with further fields of its pod and its container.
fn manifests(eksctl: &str, pod: &str, container: &str) -> TestDir {
    let dir = TestDir::new();
    let web = format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: web}}\nspec:\n  replicas: 9\n  \
         selector: {{matchLabels: {{app: web}}}}\n  template:\n    metadata: {{labels: {{app: web}}}}\n    \
         spec: {{serviceAccountName: web, containers: [{{name: web, image: web, {container}}}], {pod}}}\n"
    );
    dir.write("all.yaml", &format!("{CLUSTER}{eksctl}---\n{web}"));
    dir
}

fn design() -> TestDir {
    let dir = TestDir::new();
    assert_eq!(dir.run("init --zones 3 --replicas 12 --cpu 500m --memory 1Gi --rate 5/s --p99 200ms").0, 0);
    dir
}

/// Returns the design at another size, with few requests. A node holds three pods. Only a size below today's is audited,
/// so a cluster without spare nodes takes far fewer runs.
fn design_of(nodes: u32, replicas: u32) -> TestDir {
    let dir = design();
    let text = dir.read("design.toml").replace("desired = 9", &format!("desired = {nodes}"));
    dir.write("design.toml", &text.replace("replicas = 12", &format!("replicas = {replicas}")).replace("5/s", "1/s"));
    dir
}

/// Returns the first screen without its line breaks, and `result.json`.
fn answer(dir: &TestDir, command: &str) -> (String, Value) {
    let (code, out, err) = dir.run(&format!("{command} --brief --out out"));
    assert!([0, 99].contains(&code), "{command}: {err}");
    let result = serde_json::from_str(&dir.read("out/result.json")).expect("result.json is JSON");
    (out.split_whitespace().collect::<Vec<_>>().join(" "), result)
}

fn estimate(dir: &TestDir, command: &str, name: &str) -> Value {
    let (_, out, err) = dir.run(&format!("run {command} --sensitivity off --format json --out out"));
    let record: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{command}: {err}"));
    named(&record["findings"]["total"], name).clone()
}

fn metric(dir: &TestDir, command: &str, name: &str) -> f64 {
    estimate(dir, command, name)["mean"].as_f64().expect(name)
}

fn named<'v>(list: &'v Value, name: &str) -> &'v Value {
    list.as_array().into_iter().flatten().find(|it| it["name"] == name).unwrap_or_else(|| panic!("no {name} in {list}"))
}

fn price(result: &Value, row: &str) -> f64 {
    let cells = named(&result["rows"], row)["cells"].as_array().expect("a list");
    cells.last().and_then(|it| it["value"].as_f64()).expect("a price")
}

fn flags(sets: &Value) -> String {
    sets.as_array().into_iter().flatten().filter_map(Value::as_str).map(|it| format!(" --set {it}")).collect()
}

#[test]
#[ignore = "slow"]
fn pod_that_fargate_cannot_run_is_not_moved_and_is_missed_on_its_own_profile() {
    let with = |fields: &str| format!("{REQUESTS}, securityContext: {{{fields}}}");
    let requesting = |more: &str| REQUESTS.replace("cpu:", &format!("{more}, cpu:"));
    for (eksctl, pod, container, need) in [
        ("", "volumes: [{name: a, hostPath: {path: /a}}]", with(""), "hostPath volumes"),
        ("", "volumes: [{name: a, csi: {driver: s3.csi.aws.com}}]", with(""), "volumes of s3.csi.aws.com"),
        ("", "hostPID: true", with(""), "hostPID or hostIPC"),
        ("", "", with("capabilities: {add: [NET_ADMIN]}"), "the capability NET_ADMIN"),
        (POD_IDENTITY, "", with(""), "EKS Pod Identity"),
        ("", EPHEMERAL_VOLUME, with(""), "generic ephemeral volumes"),
        ("", "", requesting("aws.amazon.com/neuron: 1"), "the resource aws.amazon.com/neuron"),
        ("", "", requesting("ephemeral-storage: 400Gi"), "175 GiB"),
        ("", &affinity("kubernetes.io/arch", "arm64"), with(""), "arm64"),
    ] {
        let (code, _, err) = manifests(eksctl, pod, &container).run("compare node-failure -f all.yaml --try fargate");
        assert!(code == 2 && err.contains(need), "{need}: {err}");
        let own = manifests(&format!("{eksctl}{PROFILE}"), pod, &container);
        let (screen, _) = answer(&own, "run steady-state all.yaml --replications 1");
        assert!(screen.starts_with("MISSED") && screen.contains(need), "{screen}");
    }
    let any_zone = affinity("topology.kubernetes.io/zone", "eu-west-1a, eu-west-1b, eu-west-1c");
    let healthy = manifests(PROFILE, &any_zone, &with("capabilities: {add: [NET_BIND_SERVICE], drop: [ALL]}"));
    let (screen, _) = answer(&healthy, "run steady-state all.yaml --replications 1");
    assert!(screen.starts_with("MET"), "{screen}");
}

#[test]
fn region_and_network_plugin_rule_an_architecture_out() {
    let dir = design();
    for (settings, name, reason) in [
        ("--set cluster.region=us-gov-west-1", "fargate", "the Region us-gov-west-1"),
        ("--set network.plugin=Cilium", "auto-mode", "Cilium in place of the VPC CNI"),
        ("--set cluster.version=1.28", "auto-mode", "Kubernetes 1.28"),
        ("--set cluster.region=us-west-1 --set cluster.zones=2", "three-zones", "no further zone"),
    ] {
        let (code, _, err) = dir.run(&format!("compare node-failure design.toml {settings} --try {name}"));
        assert!(code == 2 && err.contains(reason), "{name}: {err}");
    }
}

#[test]
fn default_plugin_and_volumes_of_the_kubelet_rule_nothing_out() {
    let dir = design();
    let plain = "--set deployments.web.volume_types=emptyDir --set deployments.web.added_capabilities=net_bind_service";
    for (plugin, name) in [("none", "auto-mode"), ("vpc-cni", "fargate")] {
        let (code, _, err) =
            dir.run(&format!("check design.toml {plain} --set network.plugin={plugin} --set architecture={name}"));
        assert_eq!(code, 0, "{err}");
    }
}

#[test]
#[ignore = "slow"]
fn fargate_has_efs_only_with_static_provisioning() {
    let storage = "---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: files}, provisioner: efs.csi.aws.com, parameters: {provisioningMode: efs-ap}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: files}, spec: {accessModes: [ReadWriteMany], storageClassName: files}}
";
    let volume = "---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: files}, spec: {storageClassName: files, csi: {driver: efs.csi.aws.com, volumeHandle: fs-1}}}
";
    let screen = |eksctl: &str, more: &str, command: &str| {
        let dir = manifests(eksctl, "volumes: [{name: a, persistentVolumeClaim: {claimName: files}}]", REQUESTS);
        dir.write("all.yaml", &format!("{}{storage}{more}", dir.read("all.yaml")));
        answer(&dir, &format!("{command} -f all.yaml --replications 1")).0
    };
    assert!(screen(PROFILE, "", "run steady-state").starts_with("MISSED"));
    assert!(screen(PROFILE, volume, "run steady-state").starts_with("MET"));
    let moved = screen("", "", "compare steady-state --try fargate");
    assert!(
        moved.starts_with("MET fargate") && moved.contains("First provision the EFS volumes statically"),
        "{moved}"
    );
}

#[test]
#[ignore = "slow"]
fn setting_that_node_groups_can_have_too_does_not_decide_the_choice() {
    let command = "compare grey-zone design.toml --try auto-mode --objective traffic.time_slow<=10m --replications 1";
    let (screen, result) = answer(&design(), command);
    let passes = |row| named(&result["rows"], row)["verdict"] == "met";
    assert!(passes("resized") && passes("auto-mode") && !passes("as it is"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn doubt_of_the_only_row_that_does_not_miss_is_its_own() {
    let dir = manifests("", "", REQUESTS);
    let agent = "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {template: {spec: {containers: [{name: a, image: a}]}}}}";
    dir.write("all.yaml", &format!("{}---\n{agent}", dir.read("all.yaml")));
    let command = "compare steady-state -f all.yaml --try fargate --objective cost.month.total<=380 --replications 1";
    let (screen, result) = answer(&dir, command);
    assert!(result["closest"]["name"] == "fargate" && result["closest"]["misses"] == true, "{screen}");
}

#[test]
#[ignore = "slow"]
fn move_to_auto_mode_names_the_migration_of_volumes() {
    let dir = design_of(2, 3);
    dir.write("db.toml", "deployments = [{ name = 'db', kind = 'StatefulSet', replicas = 1, volume = '10Gi' }]");
    let (screen, _) = answer(&dir, "compare steady-state design.toml db.toml --try auto-mode --replications 1");
    assert!(
        screen.contains("First move the data to a StorageClass of ebs.csi.eks.amazonaws.com (default/db)"),
        "{screen}"
    );
}

#[test]
#[ignore = "slow"]
fn one_rule_gives_the_same_price_in_compare_and_size() {
    let dir = design_of(3, 6);
    let (screen, compared) = answer(&dir, "compare node-failure design.toml --try auto-mode --replications 1");
    let (_, sized) = answer(&dir, "size design.toml --allow-launches --replications 1");
    assert!((price(&compared, "resized") - sized["best"]["usd_a_month"].as_f64().expect("a size")).abs() < 3.0);
    assert!(screen.contains("ekssim size --allow-launches") && screen.contains("nothing can be launched"), "{screen}");
    assert!(
        screen.contains("× c6a.") && screen.contains("instead of 3 × m6i."),
        "each row names what it pays for: {screen}"
    );
    let pending = |row| named(&compared["without_launches"], row)["pending_pods"].as_f64().expect("a number");
    assert!(pending("today") == 0.0 && pending("resized") > 0.0, "{screen}");
    let (_, spare) = answer(&dir, "size design.toml --replications 1");
    assert!(spare["best"]["nodes"].as_u64() > sized["best"]["nodes"].as_u64());
}

#[test]
#[ignore = "slow"]
fn fargate_gets_enough_coredns_pods_unless_the_user_states_them() {
    let dir = design_of(4, 12);
    let (screen, result) = answer(&dir, "compare zone-outage design.toml --try fargate --replications 1");
    assert!(result["recommended"] == "fargate" && screen.contains("run 6 replicas of CoreDNS"), "{screen}");
    let sets = flags(&named(&result["architectures"], "fargate")["set"]);
    let repeated = metric(&dir, &format!("zone-outage design.toml --replications 1{sets}"), "cost.month.total");
    assert!((repeated - price(&result, "fargate")).abs() < 1.0);
    let stated = "--try fargate,deployments.kube-system/coredns.replicas=2";
    let (screen, _) = answer(&dir, &format!("compare steady-state design.toml {stated} --replications 1"));
    assert!(!screen.contains("a careful team"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn choice_after_the_fix_of_the_application_passes() {
    let dir = design_of(2, 1);
    let input = "zone-outage design.toml --replications 2";
    let (screen, result) = answer(&dir, &format!("compare {input} --try auto-mode"));
    assert!(result["recommended"].is_null() && result["after_fix"]["passes"] == true, "{screen}");
    assert!(screen.contains("Before you choose, run 2 replicas of web") && screen.contains("After that,"), "{screen}");
    let (screen, _) = answer(&dir, &format!("run {input} --sensitivity off{}", flags(&result["after_fix"]["set"])));
    assert!(screen.starts_with("MET"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn missing_requests_are_the_fix_that_comes_first() {
    let (screen, result) =
        answer(&manifests("", "", ""), "compare node-failure -f all.yaml --try auto-mode --replications 1");
    assert!(screen.contains("state requests for default/web") && result["after_fix"]["name"].is_string(), "{screen}");
}

#[test]
#[ignore = "slow"]
fn benchmark_does_not_choose_what_misses_the_target_for_normal_operation() {
    let dir = design_of(2, 12);
    let slow = "--set deployments.web.service_time=100ms --set deployments.web.cpu_per_request=90ms \
                --set deployments.web.cpu=250m --set deployments.web.memory=256Mi --set traffic.web.rate=2/s";
    let choice = |p99: &str| {
        let command =
            format!("benchmark design.toml fargate --suite requests --replications 1 {slow} {}", year_of(&[]));
        answer(&dir, &format!("{command} --set normal_operation.p99={p99}"))
    };
    let (screen, result) = choice("300ms");
    assert!(result["choice"]["architecture"] == "design" && result["choice"]["misses"] == false, "{screen}");
    assert!(screen.contains("fargate misses a target in normal operation"), "{screen}");
    assert_eq!(choice("5s").1["choice"]["architecture"], "fargate");
    let (screen, result) = choice("10ms");
    assert!(result["choice"]["misses"] == true && result["choice"]["decided"] == false, "{screen}");
    assert!(screen.contains("no architecture is shown to keep the targets"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn tie_goes_to_the_fewest_changes() {
    let (screen, result) =
        answer(&design_of(2, 9), "compare zone-outage design.toml --try private --try public --replications 1");
    assert_eq!(named(&result["rows"], "public")["verdict"], "met", "{screen}");
    assert_eq!(price(&result, "public"), price(&result, "resized"));
    assert_eq!(result["recommended"], "resized", "{screen}");
}

#[test]
#[ignore = "slow"]
fn compare_answers_the_question_that_was_asked() {
    let dir = design();
    let (_, result) =
        answer(&dir, "compare steady-state design.toml --try nodes=6 --set duration=20m --replications 1");
    assert!(price(&result, "as it is") > 1000.0, "the design has nine nodes");
    let (_, result) = answer(&design_of(2, 6), "compare spot-reclaim-wave design.toml --try spot --replications 1");
    assert!(price(&result, "spot") < price(&result, "as it is"));
    let shift = "--try cluster.zonal_shift=true,load_balancers.web.zonal_shift=true";
    let (screen, _) = answer(&dir, &format!("compare grey-zone design.toml {shift} --replications 1"));
    assert!(screen.contains(" slow "), "{screen}");
}

#[test]
#[ignore = "slow"]
fn endpoint_for_s3_saves_its_stated_share_of_the_nat_traffic() {
    let dir = design();
    let command = "compare steady-state design.toml --set cost.nat_gb_per_hour=13.7 --try network.vpc_endpoints=s3 --replications 1";
    assert!(answer(&dir, command).0.contains("is not priced"));
    // Half of 10,000 GB, at 0.048 USD each.
    let (screen, result) = answer(&dir, &format!("{command} --set network.s3_share=50%"));
    let saving = price(&result, "as it is") - price(&result, "network.vpc_endpoints=s3");
    assert!((saving - 240.0).abs() < 5.0 && !screen.contains("is not priced"), "{screen}");
    assert!(dir.run("check design.toml --set network.fully_private=true").1.contains("contradicts the NAT gateways"));
}

#[test]
#[ignore = "slow"]
fn manifest_has_one_price_in_run_and_benchmark() {
    let (dir, command) = (manifests("", "", REQUESTS), "zone-outage -f all.yaml --replications 1");
    let without = metric(&dir, command, "cost.month.total");
    let service = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}";
    dir.write("all.yaml", &format!("{}---\n{service}", dir.read("all.yaml")));
    let usd = metric(&dir, command, "cost.month.total");
    assert!(usd > without + 15.0, "a load balancer is billed by the hour");
    let (_, result) = answer(&dir, &format!("benchmark all.yaml --suite requests --replications 1 {}", year_of(&[])));
    assert!((price(&result, "a month") - usd).abs() < 2.0, "{usd}");
}

const NODE_POOL: &str = "cluster = { zones = 3, node_groups = [{ name = 'system', desired = 3, private = true, taints = ['CriticalAddonsOnly=true:NoSchedule'] }] }
network.nat = 'HighlyAvailable'
autoscaler.kind = 'karpenter'
node_pools = [{ name = 'apps', requirements = ['karpenter.k8s.aws/instance-category in c,m,r', 'kubernetes.io/arch in amd64'] }]
load_balancers = [{ name = 'web', type = 'alb', readiness_gate = true }]
[[deployments]]
name = 'web'
replicas = 6
cpu = '1'
memory = '2Gi'
pre_stop = '20s'
answers_after = '30s'
topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', when_unsatisfiable = 'ScheduleAnyway' }]
";

#[test]
#[ignore = "slow"]
fn declared_and_grown_node_pools_cost_about_the_same() {
    let dir = TestDir::new();
    dir.write("pool.toml", &format!("duration = '40m'\n{NODE_POOL}"));
    for pods in [12, 24, 48, 96, 200] {
        let declared = metric(
            &dir,
            &format!("pool.toml --set deployments.web.replicas={pods} --replications 1"),
            "cost.month.total",
        );
        for start in [pods - 3, pods / 2] {
            let growth = format!(
                "--set deployments.web.replicas={start} --change deployment.scale,deployment=web,replicas={pods},at=10m"
            );
            let grown = metric(&dir, &format!("pool.toml {growth} --replications 1"), "cost.month.end");
            assert!((declared / grown - 1.0).abs() <= 0.15, "{pods} pods: {declared} declared, {grown} from {start}");
        }
    }
}

fn incident_of_year(dir: &TestDir, settings: &str, name: &str) -> Value {
    let (_, result) = answer(dir, &format!("availability pool.toml --target 99.999% {settings}"));
    named(&result["time_lost"]["incidents"], name).clone()
}

fn events_a_year(dir: &TestDir, settings: &str, name: &str) -> f64 {
    let others = year_of(&["node-upgrade", "node-expiry"]);
    incident_of_year(dir, &format!("--replications 1 {others} {settings}"), name)["events_a_year"]
        .as_f64()
        .expect("a rate")
}

#[test]
#[ignore = "a long sweep"]
fn long_sweep_loss_from_expiry_agrees_with_a_long_run() {
    let dir = TestDir::new();
    dir.write("pool.toml", NODE_POOL);
    let expiry = incident_of_year(&dir, "--replications 6", "node-expiry");
    let [low, high] = [0, 1].map(|end| 60.0 * expiry["minutes_each"]["interval"][end].as_f64().expect("an interval"));
    assert_eq!(expiry["events_a_year"], 12.0);
    // Six waves, an hour apart. Most waves lose nothing, so the long run has a wide interval too.
    let waves = "steady-state pool.toml --set node_pools.apps.expire_after=1h --set duration=410m --replications 40";
    let long_run = estimate(&dir, waves, "service.web.time_lost");
    let [mean, half_width] = ["mean", "half_width"].map(|key| long_run[key].as_f64().expect("a number") / 6.0);
    assert!(low > 0.0 && mean > half_width, "both lose something");
    assert!(low <= mean + half_width && mean - half_width <= high, "{mean} ± {half_width} s and {low} to {high} s");
}

#[test]
#[ignore = "slow"]
fn floating_ami_drifts_each_week_and_leaves_no_time_to_expire() {
    let dir = TestDir::new();
    dir.write("pool.toml", NODE_POOL);
    let latest = "--set node_pools.apps.latest_ami=true";
    assert_eq!(events_a_year(&dir, latest, "node-upgrade"), 52.0);
    assert_eq!(events_a_year(&dir, latest, "node-expiry"), 0.0);
    assert_eq!(events_a_year(&dir, &format!("{latest} --rate node-expiry=5"), "node-expiry"), 5.0);
}

#[test]
#[ignore = "slow"]
fn spot_instances_have_the_frequency_of_their_type() {
    let dir = TestDir::new();
    let group = "{ name = 'spot', instance_type = 'm5.large', spot = true, desired = 3 }";
    dir.write("pool.toml", &format!("cluster = {{ region = 'eu-central-1', zones = 3, node_groups = [{group}] }}\ndeployments = [{{ name = 'web', replicas = 3 }}]"));
    // Over 20 % a month, in each of three zones.
    assert!((7.2..9.0).contains(&events_a_year(&dir, "", "spot-interruption")));
}
