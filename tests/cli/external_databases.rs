//! Tests how databases and caches outside the cluster are imported, and how reports describe them.

use crate::support::{TestDir, capture_output, data};
use crate::sweeps::sweep_length;
use serde_json::{Value, json};

const RDS_DOMAIN: &str = "c9akciq32xyz.eu-west-1.rds.amazonaws.com";
const SINGLE_RUN_OPTIONS: &str = "--replications 1 --threads 1";

/// Returns a Deployment and a Service called `name`, with `values` in the container's environment.
fn deployment_and_service(name: &str, values: &[&str]) -> [Value; 2] {
    let env: Vec<Value> =
        values.iter().enumerate().map(|(at, value)| json!({"name": format!("V{at}_HOST"), "value": value})).collect();
    let pod = json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "app", "image": "app:1", "env": env}]}});
    [
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {"replicas": 3, "selector": {"matchLabels": {"app": name}}, "template": pod}}),
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"selector": {"app": name}, "ports": [{"port": 80}]}}),
    ]
}

fn input_dir(objects: &[Value]) -> TestDir {
    let dir = TestDir::new();
    dir.write("app.json", &json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string());
    let cluster = json!({"cluster": {"name": "shop", "version": "1.34", "resourcesVpcConfig": {"vpcId": "vpc-1"},
        "arn": "arn:aws:eks:eu-west-1:111122223333:cluster/shop"}});
    dir.write("cluster.json", &cluster.to_string());
    dir
}

/// Runs `ekssim import` on `files`, and returns two values. The first lists the TOML tables named `list` (such as
/// `[[calls]]`) in the imported scenario. Each table is one line, with its quotes removed. The second value is all of
/// stdout and stderr as one line.
fn import_and_extract_tables(dir: &TestDir, files: &str, list: &str) -> (Vec<String>, String) {
    let (code, out, err) = dir.run(&format!("import {files}"));
    assert_eq!(code, 0, "{err}");
    let tables = out.split("\n[").filter_map(|table| table.strip_prefix(&format!("[{list}]]")));
    (
        tables.map(|table| collapse_whitespace(&table.replace('"', ""))).collect(),
        collapse_whitespace(&format!("{out}{err}")),
    )
}

fn collapse_whitespace(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn primaries_and_standbys_in_the_cluster_vpc_are_imported_from_aws_output() {
    let dir = input_dir(&deployment_and_service("web", &[]));
    let (tables, output) =
        import_and_extract_tables(&dir, &format!("-f . -f {}", data("dependencies")), "dependencies");
    let expected = [
        "name = catalog type = aurora zone = eu-west-1b standby_zones = [eu-west-1a]",
        "name = feed-0001 type = elasticache standbys = 1 zones = [eu-west-1a, eu-west-1b]",
        "name = feed-0002 type = elasticache standbys = 1 zones = [eu-west-1a, eu-west-1b]",
        "name = ledger type = rds zone = eu-west-1a",
        "name = orders type = rds-multi-az zone = eu-west-1a standby_zones = [eu-west-1b]",
        "name = sessions type = elasticache zone = eu-west-1b",
    ];
    assert_eq!(tables, expected);
    assert!(output.contains("in another VPC and no workload refers to them: scratch, staging"), "{output}");
    assert!(!output.contains("PLANTED"), "{output}");
}

#[test]
fn aurora_cluster_is_imported_from_its_instances_or_its_description() {
    let dir = input_dir(&deployment_and_service("web", &[&format!("catalog.cluster-{RDS_DOMAIN}")]));
    let catalog = |file: &str| {
        let files = format!("-f app.json -f {}", data(&format!("dependencies/{file}.json")));
        assert_eq!(import_and_extract_tables(&dir, &files, "calls").0.len(), 1);
        import_and_extract_tables(&dir, &files, "dependencies").0.remove(0)
    };
    let common_prefix = "name = catalog type = aurora standbys = 1 zones = [eu-west-1a, eu-west-1b";
    assert_eq!(catalog("describe-db-instances"), format!("{common_prefix}]"));
    assert_eq!(catalog("describe-db-clusters"), format!("{common_prefix}, eu-west-1c]"));
}

#[test]
fn host_names_link_workloads_to_databases_without_leaking_credentials() {
    let url = format!("postgres://PLANTED:PLANTED@orders.{RDS_DOMAIN}:5432/PLANTED?password=PLANTED");
    let hosts =
        [&url, "books:5432", "feed.abc123.clustercfg.euw1.cache.amazonaws.com", &format!("staging.{RDS_DOMAIN}")];
    let alias = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "books"},
        "spec": {"type": "ExternalName", "externalName": format!("ledger.{RDS_DOMAIN}.")}});
    let dir = input_dir(&[&deployment_and_service("orders", &hosts)[..], &[alias]].concat());
    let files = format!("-f . -f {}", data("dependencies"));
    let (calls, output) = import_and_extract_tables(&dir, &files, "calls");
    let called: Vec<&str> = calls.iter().filter_map(|call| call.split("to = ").nth(1)).collect();
    let shards = ["feed-0001 one_of = feed-0001 guessed = true", "feed-0002 one_of = feed-0001 guessed = true"];
    let plain = ["orders-db guessed = true", "ledger guessed = true", "staging guessed = true"];
    assert_eq!(called, [shards[0], shards[1], plain[1], plain[0], plain[2]]);
    assert!(!output.contains("PLANTED"), "{output}");
    // The scenario file that `ekssim import` writes must keep the guessed calls.
    dir.write("imported.toml", &dir.run(&format!("import {files}")).1);
    let (_, shown, err) = dir.run("show az-failure -f imported.toml --traffic orders=1/s");
    assert!(collapse_whitespace(&shown).contains("called by orders (guessed)"), "{shown}{err}");
}

#[test]
fn aurora_instance_endpoint_does_not_fail_over() {
    let dir = input_dir(&deployment_and_service("web", &[&format!("catalog-2.{RDS_DOMAIN}")]));
    let (tables, _) = import_and_extract_tables(&dir, &format!("-f . -f {}", data("dependencies")), "dependencies");
    assert!(tables.contains(&"name = catalog-2 type = aurora zone = eu-west-1b".to_owned()), "{tables:#?}");
}

#[test]
#[ignore = "slow"]
fn undescribed_database_endpoint_warns_and_suggests_the_aws_command() {
    let dir =
        input_dir(&deployment_and_service("web", &[&format!("mysql://PLANTED:PLANTED@orders.{RDS_DOMAIN}/shop")]));
    let (_, out, err) = dir.run(&format!("run az-failure -f app.json --set duration=11m {SINGLE_RUN_OPTIONS}"));
    let output = collapse_whitespace(&out);
    assert!(output.contains(&format!("the input does not describe orders.{RDS_DOMAIN}")), "{out}{err}");
    assert!(output.contains("aws rds describe-db-instances") && !output.contains("PLANTED"), "{out}");
}

#[test]
#[ignore = "slow"]
fn az_failure_judges_a_database_outage_by_its_limit() {
    let dir = TestDir::new();
    let summary = |zone: &str, failed: &str| {
        dir.write("db.toml", &format!("[[dependencies]]\nname = \"ledger\"\ntype = \"rds\"\nzone = \"{zone}\"\n"));
        collapse_whitespace(
            &dir.run(&format!("run az-failure -f db.toml --set faults.0.zone={failed} {SINGLE_RUN_OPTIONS}")).1,
        )
    };
    let affected = summary("a", "a");
    assert!(affected.contains("dependency ledger goes down for") && affected.contains("MISSED"), "{affected}");
    assert!(affected.contains("ledger has no standby outside the failed zone eu-west-1a"), "{affected}");
    let unaffected = summary("b", "a");
    assert!(unaffected.contains("was not affected, but has no standby outside eu-west-1b"), "{unaffected}");
    let every = summary("b", "every");
    assert!(every.contains("over its limit of 10m"), "{every}");
    assert!(every.contains("dependency ledger") && !every.contains("was not affected"), "{every}");
}

#[test]
#[ignore = "slow"]
fn diagnosis_blames_either_the_database_failover_or_slow_client_reconnection() {
    let dir = TestDir::new();
    let why = |dead_after: &str| {
        let sets = "--set variants=null --set dependencies.database.type=rds-multi-az --set duration=8m";
        let objectives = r#"--set service_limits=false --set 'objectives={ "traffic.availability" = ">= 99.9%" }'"#;
        let timeout_flag = format!("--set dependencies.database.client_dead_after={dead_after}");
        collapse_whitespace(
            &dir.run(&format!("run zone-loss-with-database {sets} {objectives} {timeout_flag} {SINGLE_RUN_OPTIONS}")).1,
        )
    };
    let failover = why("10s");
    assert!(failover.contains("why: database fails over"), "{failover}");
    let reconnection = why("6m");
    assert!(reconnection.contains("why: the clients of database keep dead connections for 6m"), "{reconnection}");
}

#[test]
fn database_scenario_reports_database_downtime_and_client_errors_separately() {
    let request = scenarios::Request { scenario: "zone-loss-with-database", cluster: None, sets: &[], still: false };
    let model = scenarios::load_model(&request, scenarios::Extras::default()).expect("a built-in scenario");
    let burst = |model: sim_eks::Model| {
        let (model, end) = (std::sync::Arc::new(model.clone()), model.end());
        let mut run = sim_eks::Run::of_model(&model, 1, 0);
        sim_study::ReplicableModel::run_until(&mut run, end).expect("time advances");
        let record = run.finish_detailed();
        let value = |name: &str| record.measures.iter().find(|it| it.name == name).and_then(|it| it.value);
        (value("dependency.database.downtime").expect("a value"), value("traffic.error_burst").expect("a value"))
    };
    let columns: Vec<(f64, f64)> = std::iter::once(model.clone()).chain(model.variant_models()).map(burst).collect();
    let ranges = [1200.0..=1680.0, 65.0..=125.0, 20.0..=65.0, 924.0..=924.0];
    for ((downtime, burst), range) in columns.iter().zip(ranges) {
        assert!(range.contains(downtime) && *burst > 0.95 * downtime, "{columns:?}");
    }
    assert!(columns[1].1 < 300.0 && columns[2].1 < 300.0, "{columns:?}");
}

/// Shortens `zone-outage` to 15 measured minutes.
const SHORT_OUTAGE: &str = "--set warm_up=1m --set faults.0.at=3m --set duration=16m --sensitivity off --brief";

/// A public service whose every request needs a database. Neither the zone of the primary nor any target is stated.
fn design_with_database() -> TestDir {
    let dir = TestDir::new();
    assert_eq!(dir.run("init --replicas 6 --rate 1/s").0, 0);
    let database =
        "[[dependencies]]\nname = 'db'\ntype = 'rds-multi-az'\n[[calls]]\nfrom = 'web'\nto = 'db'\ntimeout = '1s'\n";
    let design = dir.read("design.toml");
    let (without_targets, _) = design.split_once("\n[normal_operation]").expect("targets");
    dir.write("design.toml", &format!("{without_targets}\n{database}"));
    dir
}

#[test]
#[ignore = "slow"]
fn failover_in_an_unknown_zone_is_not_averaged_away() {
    let dir = design_with_database();
    // The failover takes about 90 s, or 10 % of the run. In one given zone, it happens in a third of the runs.
    let cases = [
        ("dependency.db.downtime<=1m", 99),
        ("traffic.latency.p95<=800ms", 99),
        ("dependency.db.downtime<=3m", 0),
        ("traffic.latency.p50<=800ms", 0),
        ("traffic.availability>=93%", 99),
        ("traffic.error_burst<=70s", 99),
        ("traffic.latency.p95<=800ms in 40% of runs", 99),
        ("traffic.availability>=85%", 0),
    ];
    for (objective, expected) in cases.into_iter().take(sweep_length(4, usize::MAX)) {
        let mut command = dir.ekssim(&format!("run zone-outage design.toml {SHORT_OUTAGE}"));
        command.args(["--objective", objective]);
        let (code, out, err) = capture_output(command);
        assert_eq!(code, expected, "{objective}: {out}{err}");
        assert!(code != 0 || out.starts_with("MET"), "{objective}: {out}");
    }
}

#[test]
#[ignore = "slow"]
fn size_excuses_a_failover_unless_a_limit_is_stated() {
    let dir = design_with_database();
    let size = "size design.toml --set dependencies.db.zone=a --nodes 6 --replications 2 --brief";
    let (code, out, err) = dir.run(size);
    assert!(code == 0 && out.starts_with("MET"), "{out}{err}");
    let (code, out, err) = dir.run(&format!("{size} --set service_limits.public=30s"));
    assert!(code == 99 && out.starts_with("MISSED"), "{out}{err}");
}

#[test]
fn size_keeps_its_limit_on_time_lost_unless_the_limit_of_a_public_service_replaces_it() {
    let dir = design_with_database();
    let imported =
        scenarios::import(&scenarios::Filenames { paths: &[dir.path().join("design.toml")], ..Default::default() })
            .unwrap();
    let extras = scenarios::Extras { imported: Some(&imported), ..Default::default() };
    let source = ekssim::studies::Source { extras, ..Default::default() };
    let cases = [
        ("dependencies.db.type=rds-multi-az", false),
        ("dependencies.db.type=rds", true),
        ("traffic.web.via=cluster-ip load_balancers=null", true),
    ];
    for (sets, is_kept) in cases {
        let model = source.model("incidents/capacity", &Vec::from_iter(sets.split(' ').map(str::to_owned))).unwrap();
        assert_eq!(model.objectives.iter().any(|it| it.measure == "traffic.time_lost"), is_kept, "{sets}");
    }
}

#[test]
#[ignore = "slow"]
fn answer_is_about_the_zone_of_the_primary_although_every_zone_passes() {
    let dir = design_with_database();
    for zone in ["b", "c"] {
        let (code, out, err) = dir.run(&format!(
            "run zone-outage design.toml --set dependencies.db.zone={zone} --replications 18 {SHORT_OUTAGE}"
        ));
        assert!(code == 0 && out.contains(&format!("1{zone} loses power")), "{out}{err}");
    }
}
