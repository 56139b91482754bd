//! Tests `ekssim init`, how the studies take a design, and the forms that people type.

use crate::support::TestDir;
use scenarios::{Extras, Filenames, Request};
use sim_eks::Model;

const IDLE: &str = "duration = '20m'\ncluster.node_groups = [{ name = 'general', desired = 3 }]\n";

fn with_design(options: &str) -> TestDir {
    let dir = TestDir::new();
    let (code, _, err) = dir.run(&format!("init {options}"));
    assert_eq!(code, 0, "{err}");
    dir
}

fn load(dir: &TestDir, scenario: &str, sets: &[&str]) -> Model {
    let imported =
        scenarios::import(&Filenames { paths: &[dir.path().to_owned()], ..Filenames::default() }).expect("input");
    let sets = Vec::from_iter(sets.iter().map(ToString::to_string));
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    scenarios::load_model(&request, Extras { imported: Some(&imported), ..Extras::default() }).expect("a model")
}

fn assert_error(dir: &TestDir, command: &str, expected: &str) {
    let (code, _, err) = dir.run(command);
    assert!(code == 2 && err.contains(expected) && err.len() < 400, "{command}: {err}");
}

#[test]
#[ignore = "slow"]
fn default_design_meets_its_targets_and_misses_a_lower_latency() {
    let dir = with_design("");
    let size = "size design.toml --nodes 6..6 --replications 1 --brief";
    let (_, out, err) = dir.run(size);
    assert!(out.starts_with("MET") && out.contains("tested in this scenario: a zone is lost"), "{out}{err}");
    for target in ["normal_operation.p99=30ms", "service_limits.time_lost.public=1s"] {
        assert_eq!(dir.run(&format!("{size} --set {target}")).0, 99, "{target}");
    }
}

#[test]
#[ignore = "slow"]
fn met_targets_of_normal_operation_neither_lead_the_answer_nor_add_runs() {
    let dir = with_design("--rate 5");
    dir.write(
        "quick.toml",
        "duration = '2m'\nreplications = 18\nfaults = [{ kind = 'etcd.member_loss', at = '1m' }]\n",
    );
    let (_, out, err) = dir.run("run quick.toml design.toml --max-replications 72 --sensitivity off --brief --out out");
    assert!(out.lines().next().is_some_and(|it| it.starts_with("MET") && !it.contains("before")), "{out}{err}");
    assert!(dir.read("out/summary.txt").contains("18 replications"));
}

#[test]
fn design_stays_a_design_with_a_duration_on_the_command_line() {
    let dir = with_design("--rate 5");
    assert_error(&dir, "run design.toml --set duration=15m", "expected a scenario, found a design");
    for command in ["show", "check", "paths"] {
        let [plain, named] =
            ["", "-f"].map(|flag| dir.run(&format!("{command} {flag} design.toml --set duration=15m")));
        assert_eq!(plain, named, "{command}");
    }
}

#[test]
fn init_never_overwrites_and_names_an_invalid_option() {
    let dir = TestDir::new();
    for option in
        ["--zones 1", "--zones 4", "--p99 fast", "--rate many", "--region mars", "--cpu 1000", "--availability 101"]
    {
        assert_error(&dir, &format!("init {option}"), option.split(' ').next().expect("an option"));
    }
    assert!(dir.entries().is_empty());
    dir.write("design.toml", "mine");
    assert_error(&dir, "init", "exists already");
    assert_eq!(dir.read("design.toml"), "mine");
}

#[test]
fn default_nodes_hold_the_replicas_without_a_zone() {
    // A node holds three replicas, and CoreDNS may displace two.
    for (zones, nodes) in [(2, 18), (3, 15)] {
        let dir = with_design(&format!("--replicas 24 --cpu 1 --zones {zones}"));
        assert_eq!(load(&dir, "steady-state", &[]).cluster.node_groups[0].desired, nodes);
    }
}

#[test]
fn targets_of_normal_operation_judge_no_incident() {
    let dir = with_design("--availability 99");
    let targets = |scenario, sets: &[&str]| {
        let all =
            load(&dir, scenario, sets).plan.objectives.into_iter().map(|it| format!("{} {}", it.measure, it.text));
        Vec::from_iter(all.filter(|it| it.starts_with("traffic.")))
    };
    for scenario in ["steady-state", "incidents/growth"] {
        assert_eq!(targets(scenario, &[]), ["traffic.latency.p99 <= 250ms", "traffic.availability >= 99%"]);
    }
    for scenario in ["zone-outage", "incidents/capacity"] {
        assert_eq!(
            targets(scenario, &[]),
            ["traffic.latency.p99.before <= 250ms", "traffic.availability.before >= 99%"]
        );
        assert!(load(&dir, scenario, &[]).objects.service_limits.is_some());
    }
    assert!(targets("suite-1/zone-lost", &["objectives={ 'workload.recovery' = '<= 10m' }"]).is_empty());
}

#[test]
#[ignore = "slow"]
fn every_study_takes_a_design_or_its_directory() {
    let dir = with_design("plans/api --name api");
    // The error lists the workloads that were read, without a run.
    let set = "--set deployments.unknown.replicas=1";
    for study in [
        "run zone-outage @",
        "compare zone-outage @ --try nodes=3",
        "sweep zone-outage @ zones=2,3",
        "size @",
        "headroom @",
        "audit @",
        "advise @",
        "availability @",
        "check @",
        "show @",
    ] {
        for input in ["plans", "plans/api/design.toml", "-f plans/api"] {
            assert_error(&dir, &format!("{} {set}", study.replace('@', input)), "expected one of api");
        }
    }
    for study in ["benchmark plans", "compare plans --try nodes=3", "sweep plans/api/design.toml zones=2,3"] {
        assert_error(&dir, &format!("{study} {set}"), "expected one of api");
    }
    assert_error(&dir, "run plans/api/design.toml", "ekssim run zone-outage plans/api/design.toml");
    dir.run("init plans/other.toml");
    assert_error(&dir, "check plans", "several designs");
    assert_error(&dir, "compare zone-outage plans/other.toml plans/api/design.toml", "one design");
}

#[test]
#[ignore = "slow"]
fn scenario_without_an_incident_is_also_a_cluster() {
    let dir = TestDir::new();
    dir.write("idle.toml", &format!("{IDLE}workload.pods_per_node = 5\nclients = [{{ class = 'admin', count = 3 }}]\nobjectives.'pods.pending.end' = '<= 0'\n"));
    for scenario in ["suite-1/people-outside", "incidents/none"] {
        let model = load(&dir, scenario, &[]);
        assert_eq!(scenarios::applications(&model).map(|it| it.replicas).sum::<u32>(), 15);
        assert_eq!(model.clients.len(), 1);
    }
    let (code, _, err) = dir.run("compare zone-outage idle.toml --try nodes=4 --replications 1");
    assert_ne!(code, 2, "{err}");
    assert!(dir.run("size idle.toml --nodes 3..3 --replications 1 --brief").1.contains("without any incident"));
}

#[test]
fn number_of_zones_keeps_the_present_ones() {
    let dir = TestDir::new();
    dir.write("idle.toml", &format!("{IDLE}cluster.region = 'us-east-1'\ncluster.zones = ['b', 'd', 'f']\n"));
    for (set, expected) in [("zones=2", "bd"), ("cluster.zones=4", "bdfa")] {
        let zones = load(&dir, "steady-state", &[set]).plan.cluster.zones;
        assert_eq!(String::from_iter(zones.iter().filter(|it| it.in_cluster).map(|it| &it.name[9..])), expected);
    }
}

#[test]
fn lognormal_takes_other_percentiles() {
    for (arguments, p) in
        [("median 40ms, p99 150ms", 0.99), ("p90=150ms, p50=40ms", 0.9), ("40ms, p99.9: 150ms", 0.999)]
    {
        let distribution: sim_kernel::Distribution = format!("lognormal({arguments})").parse().expect("valid");
        assert!((distribution.quantile(p) - 0.15).abs() < 1e-4, "{arguments}");
    }
    for invalid in
        ["lognormal(40ms, p99 30ms)", "lognormal(0, p99 1s)", "lognormal(1s, p95 2s, p99 3s)", "normal(1s, p99 2s)"]
    {
        assert!(invalid.parse::<sim_kernel::Distribution>().is_err(), "{invalid}");
    }
}

#[test]
#[ignore = "slow"]
fn explain_describes_every_key_of_a_design() {
    let dir = with_design("");
    let design = dir.read("design.toml");
    let keys = design.lines().filter(|it| !it.starts_with('#')).filter_map(|line| line.split_whitespace().next());
    for key in keys.chain(["run_on_fargate", "nodes", "deployments.web.replicas", "zone.power_loss"]) {
        assert!(dir.run(&format!("explain {key}")).1.contains(" (a "), "{key}");
    }
}

#[test]
fn hints_go_by_meaning() {
    let dir = TestDir::new();
    for (command, meant) in [
        ("run az-outage", "zone-outage"),
        ("scenarios zone-failure", "zone-outage"),
        ("check rollout --objective p99<=1s", "traffic.latency.p99"),
        ("check rollout --objective latency.p99<=1s", "traffic.latency.p99"),
        ("check rollout --objective traffic.p99<=1s", "traffic.latency.p99"),
        ("check rollout --objective availability>=99%", "traffic.availability"),
        ("check rollout --set replicas=3", "deployments.NAME.replicas"),
        ("explain run-on-fargate", "run_on_fargate"),
    ] {
        assert_error(&dir, command, &format!("did you mean {meant}"));
    }
}

#[test]
fn misspelled_table_is_an_error() {
    let dir = with_design("");
    for text in
        ["[service-limits]\npublic = '5s'", "[normal-operation]\np99 = '1s'", "[objective]\n'traffic.failed' = '<= 0'"]
    {
        dir.write("limits.toml", text);
        for input in [".", "design.toml limits.toml"] {
            assert_error(&dir, &format!("check {input}"), "unknown key; did you mean");
        }
    }
}

#[test]
#[ignore = "slow"]
fn latency_target_limits_the_growth() {
    for (p99, expected) in [("10ms", 99), ("1s", 0)] {
        let dir = TestDir::new();
        dir.run(&format!("init --rate 5/s --p99 {p99}"));
        let (code, screen, _) = dir.run("headroom design.toml --set replications=1 --brief");
        assert_eq!((code, screen.contains("latency target")), (expected, expected == 99), "{screen}");
    }
}
