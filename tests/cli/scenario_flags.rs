//! Tests runs that need no scenario file: the built-in `steady-state` scenario with the flags `--fault`, `--change` and
//! `--objective`.

use crate::support::TestDir;
use ekssim::Simulation;
use reports::VerdictStatus;
use serde_json::Value;
use sim_eks::Model;
use sim_eks::plan::Change;

fn load(scenario: &str, sets: &[&str]) -> Model {
    let simulation = sets.iter().fold(Simulation::new(scenario), |simulation, set| simulation.set(*set));
    simulation.load().unwrap_or_else(|errors| panic!("{errors}"))
}

fn manifest(name: &str, replicas: u32, cpu: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{ name: {name} }}\nspec:\n  replicas: {replicas}\n  \
         selector: {{ matchLabels: {{ app: {name} }} }}\n  template:\n    metadata: {{ labels: {{ app: {name} }} }}\n    \
         spec: {{ containers: [{{ name: main, image: app, resources: {{ requests: {{ cpu: {cpu} }} }} }}] }}\n---\n"
    )
}

#[test]
fn appended_faults_and_changes_equal_those_written_as_tables() {
    let fault = "faults=[{ kind = 'zone.cut_off', zone = 'b', at = '5m', lasts = '10m' }]";
    let change = "changes=[{ kind = 'deployment.scale', deployment = 'web', replicas = 20, at = '6m' }]";
    let written = load("steady-state", &[fault, change]);
    let change = "changes+=deployment.scale,name=web,replicas=20";
    let added = load("steady-state", &["faults+=zone.cut_off,zone=b,at=5m,lasts=10m", change]);
    assert_eq!(added.steps, written.steps);
    assert_eq!(added.duration.as_secs_f64(), 35.0 * 60.0);
    assert_eq!(added.title, "Steady state, with zone.cut_off and deployment.scale");
    let keys = ["faults.0.kind=zone.cut_off", "faults.0.zone=b", "faults.0.at=5m", "faults.0.lasts=10m", change];
    assert_eq!(load("steady-state", &keys).steps, written.steps);
}

#[test]
fn appended_fault_keeps_the_set_duration_and_is_not_removed_by_faults_null() {
    let model = load("az-failure", &["faults+=node.terminate,count=1", "faults=null", "duration=4m", "warm_up=0s"]);
    assert_eq!((model.steps.len(), model.steps[0].at.as_secs_f64(), model.duration.as_secs_f64()), (1, 120.0, 240.0));
}

#[test]
fn appended_fault_is_added_once_to_each_variant() {
    let (plain, model) = (load("rollout-by-preStop", &[]), load("rollout-by-preStop", &["faults+=pod.kill,name=web"]));
    for (before, after) in plain.variants.iter().zip(&model.variants) {
        assert_eq!((after.plan.steps.len(), after.plan.duration), (before.plan.steps.len() + 1, model.duration));
    }
}

#[test]
fn set_flag_changes_the_kind_of_a_fault() {
    let model = load("az-failure", &["faults.0.zone=b", "faults.0.kind=zone.cut_off"]);
    assert!(matches!(model.steps[0].change, Change::ZoneCut { lasts: Some(_), .. }));
    // `node.terminate` has no `lasts` key, so changing the kind must drop the `lasts` of the original fault.
    assert_eq!(load("az-failure", &["faults.0.zone=b", "faults.0.kind=node.terminate"]).steps.len(), 1);
}

#[test]
#[ignore = "slow"]
fn errors_name_the_flag_and_suggest_the_nearest_valid_value() {
    let dir = TestDir::new();
    for (flag, value, expected) in [
        ("--fault", "zone.cutoff", "did you mean zone.cut_off"),
        ("--fault", "zone.cut_off,last=10m", "did you mean lasts"),
        ("--fault", "zone.cut_off,zone=b,zone=c", "duplicate key zone"),
        ("--fault", "zone=b", "expected a kind"),
        ("--fault", "deployment.scale", "deployment.scale must be added with --change"),
        ("--change", "deployment.update,name=wbe", "did you mean web"),
        ("--objective", "workload.recovry<=1m", "did you mean workload.recovery"),
        ("--objective", "workload.web.downtim<=1m", "did you mean workload.web.downtime"),
        ("--objective", "workload.recovery", "expected a metric, a comparison and a value"),
    ] {
        let (code, _, error) = dir.run(&format!("check steady-state {flag} {value}"));
        assert!(code == 2 && error.contains(flag) && error.contains(expected), "{value}: {error}");
    }
}

#[test]
#[ignore = "slow"]
fn recorded_command_reproduces_a_run_with_flags() {
    let dir = TestDir::new();
    let flags = "--fault pod.kill,name=web --objective 'workload.recovery<=1s' --set duration=3m --replications 2";
    let (code, record, _) = dir.run(&format!("run steady-state {flags} --format json --quiet"));
    assert_eq!(code, 99);
    let json: Value = serde_json::from_str(&record).expect("JSON");
    let command = json["command"].as_str().and_then(|line| line.strip_prefix("ekssim ")).expect("a command");
    assert!(command.contains("--fault pod.kill,name=web --objective 'workload.recovery<=1s'"), "{command}");
    assert_eq!(dir.run(&format!("{command} --format json --quiet")).1, record);
}

#[test]
fn steady_state_objectives_are_met_only_by_healthy_workloads() {
    let dir = TestDir::new();
    dir.write("healthy.yaml", &manifest("api", 2, "100m"));
    dir.write("pending.yaml", &(manifest("api", 2, "100m") + &manifest("large", 1, "64")));
    let outcome = |flags: &str| {
        let flags = flags.split(' ').collect::<Vec<_>>();
        let simulation = Simulation::new("steady-state").file(dir.path().join(flags[0])).set("duration=4m");
        let report = flags[1..].iter().fold(simulation, |simulation, set| simulation.set(*set)).replications(1).run();
        reports::verdict(&report.expect("a run")).outcome()
    };
    for healthy in ["healthy.yaml", "healthy.yaml traffic.api.rate=10/s"] {
        assert_eq!(outcome(healthy), Some(VerdictStatus::Met), "{healthy}");
    }
    for unhealthy in [
        "pending.yaml",
        "healthy.yaml faults+=pod.crash_loop,name=api,count=1,lasts=1m",
        "healthy.yaml traffic.api.rate=10/s deployments.api.workers=1 deployments.api.service_time=1s",
        "healthy.yaml deployments.api.load=3 duration=8m deployments.api.replicas=1",
    ] {
        assert_eq!(outcome(unhealthy), Some(VerdictStatus::Missed), "{unhealthy}");
    }
}

#[test]
fn compare_uses_one_run_duration_for_faults_of_different_lengths() {
    let line =
        "compare steady-state --fault pod.crash_loop,name=web,lasts=5m --try faults.0.lasts=10m --replications 1";
    let (code, _, errors) = TestDir::new().run(&format!("{line} --shard 1/1"));
    assert_eq!(code, 0, "{errors}");
}

#[test]
fn rollout_targets_the_imported_entry_service_if_no_traffic_flag_is_given() {
    let dir = TestDir::new();
    let service = "apiVersion: v1\nkind: Service\nmetadata: { name: front }\n\
                   spec: { type: LoadBalancer, selector: { app: front }, ports: [{ port: 80 }] }\n";
    dir.write("shop.yaml", &(manifest("worker", 5, "100m") + &manifest("front", 2, "100m") + service));
    let (code, out, _) = dir.run("check rollout -f shop.yaml");
    assert!(code == 0 && out.contains("only front is tested, at an assumed 200/s"), "{out}");
    let model = Simulation::new("rollout").file(dir.path().join("shop.yaml")).load().expect("valid files");
    let Change::UpdateDeployment { deployment } = model.steps[0].change else { panic!("a rollout") };
    assert_eq!(model.deployments[deployment].name, "front");
    assert!(model.deployments.iter().all(|workload| workload.name != "web"));
}

#[test]
fn fault_without_a_zone_is_evaluated_in_every_zone() {
    assert!(load("steady-state", &["faults+=zone.cut_off"]).judges_every_zone());
    assert!(!load("steady-state", &["faults+=zone.cut_off,zone=b"]).judges_every_zone());
}
