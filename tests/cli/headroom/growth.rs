//! What grows, from today's state, and what keeps the answer open.

use super::{assert_first_limit, cluster_dir, edited, headroom, limit, number, study};
use crate::support::TestDir;

const WEB_END: &str = "memory = '256Mi' }";

fn with_web(max_nodes: u32, keys: &str) -> TestDir {
    edited(cluster_dir(max_nodes, ""), WEB_END, &format!("memory = '256Mi', {keys} }}"))
}

#[test]
#[ignore = "slow"]
fn an_hpa_keeps_its_maximum_and_breaks_when_those_pods_are_overloaded() {
    let dir = with_web(
        60,
        "cpu_limit = '1', hpa_max = 30, hpa_target = '70%', cpu_per_request = '400ms', service_time = '480ms'",
    );
    // 30 cores serve 75 requests a second.
    assert_first_limit(&dir, "--traffic web=30/s", "missed", "hpa", 2.2..2.52);
}

#[test]
#[ignore = "slow"]
fn an_hpa_without_a_measured_load_is_an_assumed_limit() {
    assert_first_limit(&with_web(60, "hpa_max = 40, hpa_target = '70%', load = '14'"), "", "open", "hpa", 2.0..2.01);
}

#[test]
#[ignore = "slow"]
fn a_store_is_open_until_its_load_is_known() {
    let with_store = |keys: &str| {
        let store =
            format!("{{ name = 'db', image = 'postgres:17', replicas = 1, cpu = '500m', memory = '1Gi'{keys} }}");
        edited(cluster_dir(30, ""), WEB_END, &format!("{WEB_END}, {store}"))
    };
    assert_eq!(headroom(&with_store(""), "")["verdict"], "open");
    assert_eq!(
        study(&with_store(""), "size -f cluster.toml --traffic-grows 2x --nodes 12 --replications 2").1["verdict"],
        "open"
    );
    assert_eq!(headroom(&with_store(", load = '100m'"), "--traffic-grows 3x")["verdict"], "met");
    assert_first_limit(&with_store(", load = '500m', cpu_limit = '1'"), "", "open", "service-load", 2.0..2.01);
}

#[test]
#[ignore = "slow"]
fn pods_that_are_only_guessed_not_to_grow_keep_the_answer_open() {
    for (keys, verdict) in [("", "met"), (", host_ports = ['8080']", "open")] {
        let worker = format!("{{ name = 'worker', replicas = 3, cpu = '100m', memory = '128Mi'{keys} }}");
        let dir = edited(cluster_dir(30, ""), WEB_END, &format!("{WEB_END}, {worker}"));
        assert_eq!(headroom(&dir, "--traffic-grows 2x")["verdict"], verdict, "{keys}");
    }
}

#[test]
#[ignore = "slow"]
fn pods_without_requests_are_not_free_capacity() {
    let dir = edited(cluster_dir(9, ""), "cpu = '1', memory = '256Mi'", "cpu = '0', memory = '0'");
    assert_eq!(headroom(&dir, "--traffic-grows 8x")["verdict"], "open");
}

#[test]
#[ignore = "slow"]
fn one_group_in_each_zone_is_one_pool_that_grows_evenly() {
    let groups = ["a", "b", "c"]
        .map(|it| format!("name = '{it}', zones = ['{it}'], instance_type = 'm5.2xlarge', desired = 1, max = 2"));
    let dir = edited(
        cluster_dir(9, ""),
        "name = 'general', instance_type = 'm5.2xlarge', desired = 3, max = 9",
        &groups.join(" }, { "),
    );
    let result = assert_first_limit(&dir, "", "missed", "node-group", 2.0..2.15);
    assert!((0.4..0.5).contains(&number(&limit(&result, "node-group")["used"])));
    assert_eq!(
        result["headroom"]["fix"]["set"],
        serde_json::json!(["a", "b", "c"].map(|it| format!("cluster.node_groups.{it}.max=6")))
    );
}

#[test]
#[ignore = "slow"]
fn the_scheduler_gives_the_reason() {
    let dir = edited(with_web(8, "pod_anti_affinity = ['web host']"), "replicas = 20", "replicas = 4");
    let result = assert_first_limit(&dir, "", "missed", "node-group", 2.0..2.2);
    assert!(limit(&result, "node-group")["effect"].to_string().contains("affinity"));
}

#[test]
#[ignore = "slow"]
fn old_nodes_keep_their_spare_addresses() {
    let subnets = ["a", "b", "c"]
        .iter()
        .zip(0..)
        .map(|(zone, at)| format!("{{ name = '{zone}', zone = '{zone}', cidr = '10.0.{at}.0/24', public = true }}"));
    let dir = cluster_dir(100, &format!("network.subnets = [{}]", Vec::from_iter(subnets).join(", ")));
    let dir = edited(edited(dir, "m5.2xlarge", "m5.4xlarge"), "replicas = 20, cpu = '1'", "replicas = 4, cpu = '12'");
    // Each node takes 60 addresses, so the subnets hold 12 nodes, and 15 with what is left.
    assert_first_limit(&dir, "--set replications=24", "missed", "subnet", 3.0..4.0);
}

#[test]
#[ignore = "slow"]
fn a_resource_quota_is_met_during_the_scale_out() {
    let dir = cluster_dir(30, "resource_quotas = [{ name = 'team', namespace = 'shop', cpu = '40' }]");
    let result = assert_first_limit(&dir, "", "missed", "quota", 1.95..2.05);
    assert_eq!(limit(&result, "quota")["simulated"], true);
}

#[test]
#[ignore = "slow"]
fn the_memory_of_an_add_on_follows_the_pods_that_it_watches() {
    let with_add_on = |image: &str| {
        let keys = "namespace = 'tools', replicas = 1, memory = '64Mi', memory_used = '130Mi', memory_limit = '230Mi'";
        let web = format!("replicas = 450, cpu = '100m', {WEB_END}, {{ name = 'watcher', image = '{image}', {keys} }}");
        edited(cluster_dir(200, ""), &format!("replicas = 20, cpu = '1', {WEB_END}"), &web)
    };
    assert_first_limit(&with_add_on("quay.io/x/kube-state-metrics:2"), "", "open", "add-on-memory", 1.9..2.1);
    assert_eq!(headroom(&with_add_on("quay.io/x/cert-manager-controller:1"), "--traffic-grows 5x")["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn the_cluster_autoscaler_has_its_measured_memory() {
    let dir = cluster_dir(30, "autoscaler.memory_limit = '600Mi'");
    dir.write(
        "top.txt",
        "NAMESPACE NAME CPU(cores) MEMORY(bytes)\nkube-system aws-cluster-autoscaler-5d9f7c6b8d-bcdfg 10m 540Mi\n",
    );
    assert_first_limit(&dir, "-f top.txt", "open", "add-on-memory", 2.0..4.0);
}

#[test]
#[ignore = "slow"]
fn coredns_follows_its_measured_counters_and_its_autoscaling() {
    let dir = cluster_dir(30, "");
    let query = |measure: &str, peak: u32| {
        format!(
            "- {{source: coredns, measure: {measure}, result: [{{name: coredns, mean: 10, peak: {peak}, atPeak: {peak}}}]}}\n"
        )
    };
    let window = "window: {start: 1790000000, end: 1790086400, step: 600, resolution: 300, peakAt: 1790040000}";
    dir.write(
        "dns.yaml",
        &format!(
            "kind: PrometheusSnapshot\nversion: 1\n{window}\nqueries:\n{}{}",
            query("queries", 3000),
            query("forwarded", 700)
        ),
    );
    // Two nodes pass on 2,048 packets a second.
    assert_first_limit(&dir, "-f dns.yaml", "missed", "vpc-resolver", 1.4..3.3);

    let replicas = |values: &str| {
        let group = "managedNodeGroups: [{name: general, desiredCapacity: 160}]";
        let add_on = format!("addons: [{{name: coredns, configurationValues: '{values}'}}]");
        let head = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a, region: eu-west-1}";
        dir.write("eks.yaml", &format!("{head}\n{group}\n{add_on}\n"));
        dir.write("web.toml", &format!("{}measured_dns.queries = '34000/s'", super::WEB));
        (1.0 / number(
            &limit(
                &study(&dir, "headroom --set replications=1 --set add_on_load=false -f eks.yaml -f web.toml").1,
                "coredns",
            )["used"],
        ))
        .round()
    };
    let values = [
        "autoScaling: {enabled: false}",
        "autoScaling: {enabled: true}",
        "autoScaling: {enabled: true, maxReplicas: 4}",
    ];
    assert_eq!(values.map(replicas), [2.0, 10.0, 4.0]);
}

#[test]
#[ignore = "slow"]
fn an_application_grows_although_its_name_resembles_that_of_an_add_on() {
    let dir = edited(with_web(9, "image = 'quay.io/x/gatekeeper-api:1'"), "name = 'web'", "name = 'tour-operator'");
    assert_first_limit(&dir, "", "missed", "node-group", 3.0..3.25);
}

#[test]
#[ignore = "slow"]
fn a_single_replica_does_not_take_half_as_much_load_again() {
    let dir = edited(cluster_dir(1, ""), "desired = 3", "desired = 1");
    assert_first_limit(
        &edited(dir, "replicas = 20, cpu = '1'", "replicas = 1, cpu = '6'"),
        "",
        "missed",
        "node-group",
        1.05..1.11,
    );
}

#[test]
#[ignore = "slow"]
fn an_unmeasured_hpa_does_not_hide_the_known_limit() {
    let worker = "'256Mi' }, { name = 'worker', replicas = 2, cpu = '10m', memory = '64Mi', load = '16m', hpa_min = 2, hpa_max = 2 }";
    let result = headroom(&edited(cluster_dir(9, ""), "'256Mi' }", worker), "");
    let headline = result["answer"][0]["text"].to_string();
    assert!(headline.contains("can grow 3") && headline.contains("limit: node group general"), "{headline}");
    assert!(headline.contains("HPA of default/worker may be at its maximum already"), "{headline}");
    // Neither does a range hide the HPA.
    let others = format!("{worker}, {{ name = 'bare', replicas = 8, cpu = '0', memory = '0' }}");
    let result = headroom(&edited(cluster_dir(9, ""), "'256Mi' }", &others), "");
    let headline = result["answer"][0]["text"].to_string();
    assert!(headline.contains("pods without requests"), "{headline}");
    assert!(headline.contains("But the HPA of default/worker may be at its maximum already"), "{headline}");
}

#[test]
#[ignore = "slow"]
fn an_absent_replica_count_is_open_after_the_figure() {
    let dir = edited(cluster_dir(3, ""), "replicas = 20", "replicas = 1, replicas_assumed = true");
    let headline = headroom(&dir, "")["answer"][0]["text"].to_string();
    assert!(headline.starts_with("\"OPEN: No known limit") && headline.contains("replica count"), "{headline}");
    assert_eq!(study(&dir, "size -f cluster.toml --replications 2").1["verdict"], "open");
}

#[test]
#[ignore = "slow"]
fn the_headline_is_one_sentence_with_the_price_of_the_next_step() {
    let result = headroom(&cluster_dir(9, ""), "--traffic-grows 7x");
    // 140 pods need 20 nodes, which are 17 more, at about 290 USD each.
    let usd = number(&result["headroom"]["fix"]["added_usd_a_month"]);
    assert!((4_700.0..5_800.0).contains(&usd), "{usd}");
    let headline = result["answer"][0]["text"].to_string();
    assert!(headline.contains("USD a month more") && !headline.contains(". "), "{headline}");
}

#[test]
#[ignore = "slow"]
fn only_workloads_that_serve_load_get_more_pods() {
    let apart = |key: &str| {
        format!(
            "affinity: {{podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{{topologyKey: {key}, labelSelector: {{matchLabels: {{app: x}}}}}}]}}}}"
        )
    };
    let cases = [
        (apart("kubernetes.io/hostname"), "", 1),
        (apart("topology.kubernetes.io/zone"), "", 1),
        (String::new(), "--leader-elect", 1),
        (String::new(), "--leader-elect=0", 2),
    ];
    for (affinity, flag, growing) in cases {
        let dir = cluster_dir(3, "");
        let pod = format!(
            "{{metadata: {{labels: {{app: x}}}}, spec: {{containers: [{{name: x, image: x, args: ['{flag}']}}], {affinity}}}}}"
        );
        dir.write("x.yaml", &format!("apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: x}}\nspec: {{replicas: 2, selector: {{matchLabels: {{app: x}}}}, template: {pod}}}"));
        let notes = headroom(&dir, "-f x.yaml")["notes"].to_string();
        assert!(notes.contains(&format!("the replicas of {growing} workload")), "{affinity}{flag}: {notes}");
    }
}

#[test]
#[ignore = "slow"]
fn a_slow_scale_out_under_a_required_spread_is_no_limit() {
    let dir = edited(with_web(90, "spread_zones = true"), "replicas = 20, cpu = '1'", "replicas = 6, cpu = '3'");
    let line = "run incidents/growth -f cluster.toml --set growth=20 --set add_on_load=false --replications 2 --sensitivity off";
    assert_eq!(study(&dir, line).1["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn a_growth_at_which_one_zone_may_fill_first_is_not_met() {
    let group =
        |zone| format!("{{ name = '{zone}', zones = ['{zone}'], instance_type = 'm5.2xlarge', desired = 1, max = 5 }}");
    let verdicts = ["true", "false"].map(|spread| {
        let dir = edited(
            cluster_dir(9, ""),
            "{ name = 'general', instance_type = 'm5.2xlarge', desired = 3, max = 9 }",
            &["a", "b", "c"].map(group).join(", "),
        );
        let other = format!(
            "{WEB_END}, {{ name = 'edge', replicas = 3, cpu = '50m', memory = '64Mi', spread_zones = {spread} }}"
        );
        headroom(&edited(dir, WEB_END, &other), "--traffic-grows 4x")["verdict"].clone()
    });
    assert_eq!(verdicts, ["open", "met"]);
}

#[test]
#[ignore = "slow"]
fn stated_traffic_is_charted_with_and_without_a_zone_and_today_has_one_price() {
    let dir = edited(cluster_dir(3, ""), "replicas = 20", "replicas = 12").with_pages();
    for command in ["headroom", "size --nodes 3..4 --replications 2"] {
        let result = study(&dir, &format!("{command} -f cluster.toml --traffic web=5/s")).1;
        // The page leaves out a chart that shows no trend, but its file is written.
        for (number, title) in [(3, "Latency p99 of users"), (4, "Share of users")] {
            let chart = dir.read(&format!("out/plots/picture-{number}.svg"));
            assert!(chart.contains(title), "{command}");
            assert!(chart.contains("with a zone lost") || chart.contains("the worst zone is lost"), "{command}");
        }
        if command == "headroom" {
            assert!(dir.read("out/report.html").contains("Chart: Latency p99 of users"));
        }
        if let Some(today) = result["current_usd_a_month"].as_f64() {
            let mut cells = result["rows"][0]["cells"].as_array().into_iter().flatten();
            let price = number(&cells.find(|it| it["unit"] == "usd").expect("a price")["value"]);
            assert!((price - today).abs() < 0.006, "{price} and {today}");
        }
    }
}
