//! Incidents that are run by the name which an answer gives them, and what screens say beside a verdict.

use crate::manual::copy_folder;
use crate::short_summary::part;
use crate::studies::parse_json;
use crate::support::TestDir;

pub fn shop() -> TestDir {
    let dir = TestDir::new();
    copy_folder(&crate::support::project().join("examples/shop"), dir.path());
    dir
}

/// Returns the shop in which every request needs checkout, and so the single replica of payments and the database.
pub fn shop_that_needs_checkout() -> TestDir {
    let dir = shop();
    dir.write("requests.toml", &dir.read("requests.toml").replace("share = \"5%\"\n", ""));
    dir
}

#[test]
#[ignore = "slow"]
fn every_documented_incident_loads_or_says_what_the_cluster_lacks() {
    let dir = shop();
    let names = include_str!("../../docs/reference/incidents.md")
        .lines()
        .filter_map(|it| it.strip_prefix("### `")?.strip_suffix('`'));
    assert!(names.clone().count() > 20);
    for name in names {
        let (code, _, errors) = dir.run(&format!("check {name} -f cluster.yaml -f manifests"));
        assert!(code == 0 || errors.contains("this incident needs"), "{name}: {errors}");
    }
}

#[test]
#[ignore = "slow"]
fn a_named_incident_acts_on_its_target() {
    let dir = shop_that_needs_checkout();
    let run = |name| dir.run(&format!("run {name} . --replications 6 --sensitivity off --brief"));
    let (code, screen, _) = run("node-failure:shop/payments+no-new-nodes");
    assert!(code == 99 && screen.contains("single replica"), "{screen}");
    assert_eq!(run("restart:kube-system/coredns").0, 0);
    assert!(
        run("failover")
            .1
            .lines()
            .next()
            .is_some_and(|line| line.starts_with("MET  shop/storefront is down for about "))
    );
    let (code, _, errors) = run("node-upgrade:genral");
    assert!(code == 2 && errors.contains("node-upgrade:general"), "{errors}");
}

#[test]
#[ignore = "slow"]
fn a_routine_change_of_the_year_runs_on_a_cluster_that_has_it() {
    let dir = TestDir::new();
    dir.run("init");
    for (name, setting, event) in [
        ("spot-interruption", "architecture=spot", "EC2 interrupts 100 %"),
        ("node-expiry", "architecture=karpenter", "drains 1 node"),
        ("node-drain", "cluster.node_groups.general.managed=false", "drains 1 node"),
    ] {
        let (code, _, errors) = dir.run(&format!("check {name} -f design.toml"));
        assert!(code == 2 && errors.contains("this incident needs"), "{name}: {errors}");
        let (code, screen, errors) =
            dir.run(&format!("run {name} design.toml --set {setting} --replications 1 --sensitivity off --out out"));
        assert!(code == 0 && dir.read("out/summary.txt").contains(event), "{name}: {screen}{errors}");
    }
}

#[test]
fn an_empty_spot_group_has_no_interruption() {
    let dir = TestDir::new();
    dir.write(
        "cluster.toml",
        "cluster.node_groups = [
            { name = 'main', instance_type = 'm5.large', desired = 3 },
            { name = 'batch', instance_type = 'm5.large', desired = 0, min = 0, max = 3, spot = true },
        ]",
    );
    let (code, _, errors) = dir.run("check spot-interruption -f cluster.toml");
    assert!(code == 2 && errors.contains("needs running Spot Instances"), "{errors}");
}

#[test]
#[ignore = "slow"]
fn a_drain_without_a_target_takes_a_node_of_every_group() {
    let dir = TestDir::new();
    let group = |name, desired| {
        format!(
            "{{ name = '{name}', instance_type = 'm5.large', desired = {desired}, managed = false, labels = {{ role = '{name}' }} }}"
        )
    };
    let web = "deployments = [{ name = 'web', replicas = 2, node_selector = { role = 'app' } }]";
    dir.write("cluster.toml", &format!("cluster.node_groups = [{}, {}]\n{web}", group("system", 3), group("app", 1)));
    let run = |name| dir.run(&format!("run {name} cluster.toml --replications 2 --sensitivity off --brief"));
    assert_eq!(["node-drain:system", "node-drain:app", "node-drain"].map(|name| run(name).0), [0, 99, 99]);
    let (code, _, errors) = run("node-drain:other");
    assert!(code == 2 && errors.contains("system, app"), "{errors}");
}

#[test]
#[ignore = "slow"]
fn an_audit_shows_the_limit_in_a_failover_and_names_incidents_that_load() {
    let dir = shop_that_needs_checkout().with_pages();
    dir.run("audit . --no-fixes --replications 2 --out out");
    assert!(dir.read("out/report.html").contains("(limit 3m)"));
    for incident in parse_json(&dir.read("out/result.json"))["audit"]["incidents"].as_array().expect("a list") {
        let (code, _, errors) = dir.run(&format!("check {} .", incident["name"].as_str().expect("a name")));
        assert_eq!(code, 0, "{errors}");
    }
}

#[test]
#[ignore = "slow"]
fn an_open_verdict_ends_with_the_step_that_decides_it() {
    for command in ["audit --replications 2", "headroom"] {
        let screen = shop().run(&format!("{command} cluster.yaml --brief")).1;
        assert!(part(&screen, "Do").contains("To get a verdict, add your"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn a_lost_etcd_quorum_is_not_called_a_failover() {
    let faults = "--fault etcd.member_loss,zone=a,duration=5m --fault etcd.member_loss,zone=b,duration=5m";
    let screen = shop()
        .run(&format!(
            "run incidents/none cluster.yaml {faults} --objective api.availability>=99.9% --replications 6 --brief"
        ))
        .1;
    assert!(screen.contains("quorum") && !screen.contains("fails over"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn an_alternative_that_names_an_example_workload_is_refused() {
    for setting in ["run_on_fargate=shop", "deployments.shop.cpu=1"] {
        let (code, _, errors) = shop().run(&format!("compare scale-out-10x . --try {setting} --replications 2"));
        assert!(code == 2 && errors.contains("the scenario's examples"), "{setting}: {errors}");
    }
}
