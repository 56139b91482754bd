//! The table of AWS's and Kubernetes' limits, in `headroom` and `check`.

use super::{assert_first_limit, cluster_dir, edited, headroom, limit, number};
use crate::support::TestDir;
use scenarios::platform_limits::PlatformLimit;

fn behind(balancer: &str, replicas: u32, more: &str) -> TestDir {
    let dir = cluster_dir(200, &format!("load_balancers = [{{ name = 'web', service = 'web', {balancer} }}]\n{more}"));
    edited(dir, "replicas = 20, cpu = '1'", &format!("replicas = {replicas}, cpu = '100m'"))
}

#[test]
#[ignore = "slow"]
fn a_default_quota_is_open_and_the_account_s_own_is_missed() {
    let dir = behind("type = 'alb', ports = 4", 100, "");
    assert_first_limit(&dir, "", "open", "alb-targets", 2.5..2.51);
    dir.write("quotas.json", r#"{"Quotas": [{"ServiceCode": "elasticloadbalancing", "QuotaCode": "L-7E6692B2", "QuotaName": "Targets per Application Load Balancer", "Value": 800.0}]}"#);
    assert_first_limit(&dir, "-f quotas.json", "missed", "alb-targets", 2.0..2.01);
}

#[test]
#[ignore = "slow"]
fn an_nlb_counts_each_port_in_each_zone_that_it_reaches() {
    let used = |keys: &str| {
        number(&limit(&headroom(&behind(&format!("type = 'nlb', {keys}"), 30, ""), ""), "nlb-zone-targets")["used"])
    };
    assert_eq!(
        ["ports = 1", "ports = 2", "cross_zone = true", "target_type = 'instance'"].map(used),
        [0.02, 0.04, 0.06, 0.002]
    );
}

#[test]
#[ignore = "slow"]
fn a_default_that_a_dump_exceeds_has_been_raised() {
    let stated = behind("type = 'alb', ports = 10", 110, "");
    assert_eq!(headroom(&stated, "")["verdict"], "open");
    assert!(stated.run("check -f cluster.toml").1.contains("alb-targets"));
    let dump = behind(
        "type = 'alb', ports = 10",
        110,
        "observed_nodes = [{ group = 'general', instance_type = 'm5.2xlarge', zone = 'eu-west-1a', names = ['one'] }]",
    );
    assert!(!dump.run("check -f cluster.toml").1.contains("alb-targets"));
    assert_eq!(["", "--traffic-grows 2x"].map(|growth| headroom(&dump, growth)["verdict"].clone()), ["met", "open"]);
}

#[test]
#[ignore = "slow"]
fn a_fix_raises_the_quotas_that_its_nodes_need() {
    let dir = cluster_dir(4, "ec2_quotas.standard = '64'\nquotas.managed-group-nodes = '10'");
    let sets = assert_first_limit(&dir, "", "missed", "node-group", 1.3..1.45)["headroom"]["fix"]["set"].to_string();
    assert!(sets.contains("ec2_quotas.standard") && sets.contains("quotas.managed-group-nodes"), "{sets}");
}

#[test]
#[ignore = "slow"]
fn a_cluster_that_only_quotas_bound_asks_for_them() {
    let dir = TestDir::new();
    let profile = "{ name = 'all', selectors = [{ namespace = 'shop' }, { namespace = 'kube-system' }] }";
    dir.write("cluster.toml", &format!("cluster.fargate_profiles = [{profile}]\n{}", super::WEB));
    let result = headroom(&dir, "");
    assert!(result["verdict"] == "open" && result.to_string().contains("--service-code fargate"));
    assert_first_limit(&dir, "--set quotas.fargate-vcpus=61", "missed", "fargate-vcpus", 2.8..3.05);
}

#[test]
fn check_warns_of_nodes_without_a_route_to_the_api() {
    let warns = |access: &str| {
        let dir = cluster_dir(9, &format!("network = {{ nat = 'Disable', access = '{access}' }}"));
        edited(dir, "desired = 3", "desired = 3, private = true")
            .run("check -f cluster.toml")
            .1
            .contains("enable private endpoint access")
    };
    assert_eq!(["public", "public-and-private"].map(warns), [true, false]);
}

#[test]
fn the_guide_lists_every_limit_with_its_source() {
    let guide = include_str!("../../../docs/guides/capacity.md");
    for limit in PlatformLimit::ALL {
        assert!(guide.contains(&format!("`{}`", limit.key)) && guide.contains(limit.source), "{}", limit.key);
    }
}

#[test]
#[ignore = "slow"]
fn an_alb_takes_100_target_groups_and_no_quota_raises_that() {
    let [full, over] = [0, 1].map(|more| {
        let second = "{ name = 'two', service = 'web', type = 'alb', group = 'all', ports = 50 }";
        let third = ", { name = 'three', service = 'web', type = 'alb', group = 'all' }".repeat(more);
        let dir = behind("type = 'alb', group = 'all', ports = 50", 2, "");
        headroom(&edited(dir, "ports = 50 }", &format!("ports = 50 }}, {second}{third}")), "")
    });
    assert_eq!([&full["verdict"], &over["verdict"]], ["met", "missed"]);
    assert_eq!(limit(&over, "alb-target-groups")["breaks_at"], 1.0);
    assert!(over["headroom"]["fix"].is_null());
}

#[test]
#[ignore = "slow"]
fn a_change_that_adds_routes_beyond_an_albs_limits_is_not_met() {
    let dir = TestDir::new();
    let manifests = |ingresses: usize, paths: usize| {
        let mut text = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: x}, spec: {replicas: 2, selector: {matchLabels: {app: x}}, \
            template: {metadata: {labels: {app: x}}, spec: {containers: [{name: x, image: x}]}}}}\n---\n\
            {apiVersion: v1, kind: Service, metadata: {name: x}, spec: {selector: {app: x}, ports: [{port: 80}]}}".to_owned();
        let path =
            |it| format!("{{path: /{it}, pathType: Prefix, backend: {{service: {{name: x, port: {{number: 80}}}}}}}}");
        let paths = Vec::from_iter((0..paths).map(path)).join(", ");
        for it in 0..ingresses {
            text += &format!(
                "\n---\n{{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {{name: i{it}, annotations: \
                {{alb.ingress.kubernetes.io/group.name: all, alb.ingress.kubernetes.io/target-type: ip}}}}, \
                spec: {{ingressClassName: alb, rules: [{{host: h{it}.example.com, http: {{paths: [{paths}]}}}}]}}}}"
            );
        }
        format!("---\n{text}")
    };
    // AWS raises the quota of rules, but not that of target groups.
    for (before, after, verdict) in [
        ((99, 1), (101, 1), "missed"),
        ((2, 49), (2, 51), "open"),
        ((2, 49), (2, 50), "met"),
        ((2, 51), (2, 60), "open"),
    ] {
        dir.write("old.yaml", &manifests(before.0, before.1));
        dir.write("new.yaml", &manifests(after.0, after.1));
        let result = super::study(&dir, "diff old.yaml new.yaml --replications 2").1;
        assert_eq!(result["verdict"], verdict, "{after:?}: {}", result["answer"]);
    }
}
