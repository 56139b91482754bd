//! Tests that every study command prints its warnings and caveats in every output format, and that the text of a report
//! never contradicts its metric values.

use crate::support::TestDir;
use ekssim::Simulation;
use serde_json::json;
use sim_eks::record::EventKind;

/// A cluster that produces two warnings. The first is written in the input as a note. The second comes from the
/// simulation, because the burstable instances use more than their baseline CPU.
const CLUSTER: &str = "
cluster.node_groups = [{ name = 'general', instance_type = 't3.large', min = 3, desired = 3, max = 6 }]
deployments = [{ name = 'web', replicas = 3, load = '3' }]
notes = [{ kind = 'warning', about = 'planted', text = 'the input is doubtful' }]
";
const WARNINGS: [&str; 2] = ["the input is doubtful", "surplus credits cost"];

fn collapse_whitespace(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn assert_has_both_warnings(what: &str, text: &str) {
    for warning in WARNINGS {
        assert!(collapse_whitespace(text).contains(warning), "{what} lacks {warning:?}: {text}");
    }
}

#[test]
#[ignore = "slow"]
fn every_study_command_prints_warnings_in_every_format() {
    let dir = TestDir::new().with_pages();
    dir.write("mine.toml", CLUSTER);
    let short = "steady-state -f mine.toml --set duration=2m --replications 1";
    let no_incidents = ["zone-lost", "two-zones-lost", "zone-cut-off", "no-new-nodes"];
    let no_incidents = no_incidents.map(|name| format!("--rate {name}=0")).join(" ");
    dir.run(&format!("sweep {short} nodes=3,4 --shard 1/1 --out shards"));
    for (out, command) in [
        ("run", format!("run {short}")),
        ("compare", format!("compare {short} --try nodes=4")),
        ("size", format!("size {short} --nodes 3..4")),
        ("advise", format!("advise {short}")),
        ("calibrate", format!("calibrate {short} nodes.end=3")),
        ("benchmark", "benchmark mine.toml --replications 1".to_owned()),
        ("availability", format!("availability -f mine.toml --replications 1 {no_incidents}")),
        ("sweep", "merge shards".to_owned()),
        ("runs", "compare run run/record.json".to_owned()),
        ("studies", "compare sweep sweep/result.json".to_owned()),
    ] {
        let (_, text, errors) = dir.run(&format!("{command} --out {out}"));
        assert_has_both_warnings(&format!("{command} ({errors})"), &text);
        assert!(text.ends_with('\n'), "{command}");
        for file in ["report.html", "result.json"] {
            assert_has_both_warnings(&format!("{out}/{file}"), &dir.read(&format!("{out}/{file}")));
        }
        let result = reports::StudyResult::from_json(&dir.read(&format!("{out}/result.json"))).expect("a result");
        for text in [result.to_markdown(), result.to_junit(), result.to_csv()] {
            assert_has_both_warnings(out, &text);
        }
        let csv = result.to_csv();
        let columns = |line: &str| line.split('"').step_by(2).flat_map(|unquoted| unquoted.matches(',')).count();
        assert!(csv.lines().all(|line| Some(columns(line)) == csv.lines().next().map(columns)), "{csv}");
    }
    assert_has_both_warnings("record.json", &dir.read("run/record.json"));
    assert_has_both_warnings("report", &dir.run("report run --format csv").1);
    assert_has_both_warnings("compare as text", &dir.run("compare run run/record.json").1);
}

#[test]
fn variants_are_linted() {
    let variants = "variants=[{ name = 'huge', deployments = [{ name = 'web', cpu = '64' }] }]";
    let model = Simulation::new("steady-state").set("base=usual").set(variants).load().expect("a valid scenario");
    let is_variant_warning = |text: &str| text.contains("Insufficient cpu") && text.contains("in the variant \"huge\"");
    assert!(model.notes.iter().any(|note| is_variant_warning(&note.text)), "{:?}", model.notes);
}

#[test]
fn price_warning_is_shown_only_with_a_cost_objective() {
    let old = Simulation::new("steady-state").set("cluster.version=1.32").set("duration=1m").replications(1);
    for (simulation, is_shown) in [(old.clone(), false), (old.set("objectives+=cost.month.total<=900"), true)] {
        let result = simulation.run().expect("a run").answer();
        assert_eq!(result.to_markdown().contains("extended support"), is_shown);
        assert!(result.to_json().contains("extended support"));
    }
}

#[test]
fn declaring_a_database_removes_its_warning() {
    let dir = TestDir::new();
    let host = |name: &str| json!({"name": format!("{name}_HOST"), "value": format!("{name}.abc.eu-west-1.rds.amazonaws.com")});
    let container = json!({"name": "app", "image": "app:1", "env": [host("orders"), host("users")]});
    let web = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
        "spec": {"replicas": 2, "template": {"spec": {"containers": [container]}}}});
    dir.write("web.json", &web.to_string());
    let warns = |types: &[&str]| {
        let tables = types.iter().map(|kind| format!("[[dependencies]]\nname = 'my-{kind}'\ntype = '{kind}'\n"));
        dir.write("db.toml", &tables.collect::<String>());
        let (code, out, errors) = dir.run("check steady-state -f web.json -f db.toml");
        assert_eq!(code, 0, "{errors}");
        out.contains("the input does not describe orders")
    };
    assert!(warns(&["rds"]) && warns(&["rds", "elasticache"]));
    assert!(!warns(&["rds", "aurora"]));
}

#[test]
#[ignore = "slow"]
fn verdict_from_few_runs_shows_their_range() {
    let flags =
        "--fault pod.kill,name=web --set duration=4m --set objectives=null --objective 'workload.recovery<=20s'";
    let (code, out, _) = TestDir::new().run(&format!("run steady-state {flags} --replications 2 --format csv"));
    let line: Vec<&str> = out.lines().nth(1).expect("the objective").split(',').collect();
    let high: f64 = line[6].parse().expect("the end of an interval");
    assert!(code == 0 && line[9] == "met" && high <= 20.0, "{out}");
}

#[test]
fn objective_met_on_average_gets_a_caveat_if_many_runs_miss_it() {
    // The fault terminates one of the two nodes at random, so it hits the only pod in half of the runs.
    let scenario = "duration = '8m'
        cluster.node_groups = [{ name = 'general', desired = 2 }]
        deployments = [{ name = 'web', replicas = 1 }]
        faults = [{ kind = 'node.terminate', count = 1, at = '1m' }]
        objectives = { 'workload.web.availability' = '>= 99%' }";
    let dir = TestDir::new();
    dir.write("half.toml", scenario);
    let mut report =
        Simulation::new(dir.path().join("half.toml").to_string_lossy()).replications(24).run().expect("a run");
    let estimate = report.findings.total.iter().find(|it| it.name == "workload.web.availability").expect("the metric");
    let [worst, _] = estimate.range.expect("a range");
    // Move the objective's threshold to between the worst run and the mean, so that the mean passes and some runs fail.
    report.document.plan.objectives[0].threshold = worst + (estimate.mean.expect("a mean") - worst) / 2.0;
    let sentences: Vec<String> = report.headline().iter().map(reports::Sentence::told).collect();
    assert!(sentences[0].starts_with("MET"), "{sentences:?}");
    assert!(
        sentences.iter().any(|text| text.starts_with("but: ") && text.contains("of 24 runs miss it")),
        "{sentences:?}"
    );
}

#[test]
#[ignore = "slow"]
fn unfinished_rollout_adds_a_caveat_to_the_verdict() {
    let dir = TestDir::new();
    let rollout = "run rollout --traffic web=1/s --replications 1 --set deployments.web.pre_stop=20s";
    let slow_start = "--set deployments.web.answers_after=8m";
    let (code, stuck, errors) = dir.run(&format!("{rollout} {slow_start} --set deployments.web.max_unavailable=0"));
    assert_eq!(code, 0, "{stuck}{errors}");
    assert!(stuck.contains("but: a rollout does not complete in 1 of 1 runs"), "{stuck}");
    assert!(!dir.run(rollout).1.contains("does not complete"));
}

#[test]
fn lower_latency_with_more_failed_requests_is_not_an_improvement() {
    let dir = TestDir::new();
    let scenario = "duration = '1m'
        base = 'patient'
        cluster.node_groups = [{ name = 'general', desired = 2 }]
        deployments = [{ name = 'web', replicas = 2 }]
        traffic = [{ name = 'web', rate = '50/s' }]
        objectives = { 'traffic.latency.p99' = '<= 1s' }
        variants = [{ name = 'hasty', traffic = [{ name = 'web', timeout = '50ms' }] }]";
    dir.write("hasty.toml", scenario);
    let simulation = Simulation::new(dir.path().join("hasty.toml").to_string_lossy()).replications(4);
    let report = simulation.clone().run().expect("a run");
    let text = report.to_text(reports::Style { colour: false, width: 120 });
    assert!(text.lines().any(|line| line.contains("latency p99") && line.ends_with('†')), "{text}");
    assert!(
        collapse_whitespace(&text).contains("† not comparable") && report.answer().to_json().contains("but more fail")
    );
    let hasty = simulation.set("traffic.web.timeout=50ms").set("variants=null").set("base=null").run().expect("a run");
    let sentences: Vec<String> = hasty.headline().iter().map(reports::Sentence::told).collect();
    assert!(
        sentences.iter().any(|text| text.starts_with("MISSED: 1 of 2 objectives; too few requests are served")),
        "{sentences:?}"
    );
}

#[test]
fn drains_restarts_and_replicas_are_counted() {
    let flags = [
        "changes+=deployment.scale,name=web,replicas=9,at=70s",
        "changes+=deployment.scale,name=web,replicas=4,at=100s",
        "changes+=node.drain,name=general,nodes=4,at=150s",
        "faults+=container.kill,name=web,at=120s",
        "objectives+=workload.web.replicas.peak<=8",
        "duration=4m",
    ];
    let simulation = flags.iter().fold(Simulation::new("steady-state"), |simulation, set| simulation.set(*set));
    let report = simulation.replications(1).run().expect("a run");
    let value = |name: &str| report.findings.total.iter().find(|it| it.name == name).and_then(|it| it.mean);
    let names = ["workload.web.replicas.peak", "workload.web.replicas.end", "pods.restarts.max", "pods.evicted"];
    assert_eq!(names.map(value), [9.0, 4.0, 1.0, 0.0].map(Some));
    assert!(value("pods.drained") >= Some(1.0), "the scheduler spreads the pods of web over the nodes");
}

/// Runs a scenario once, with the extra TOML in `tables`. The cluster has one node, and its node group can grow to nine
/// nodes.
fn run_on_one_node(tables: &str) -> ekssim::Report {
    let dir = TestDir::new();
    let nodes = "cluster.node_groups = [{ name = 'general', min = 1, desired = 1, max = 9 }]";
    dir.write("s.toml", &format!("warm_up = '10s'\n{nodes}\n{tables}"));
    Simulation::new(dir.path().join("s.toml").to_string_lossy()).replications(1).run().expect("a run")
}

#[test]
fn unfinished_control_plane_update_warns_only_if_the_scenario_requested_it() {
    let report = run_on_one_node(
        "duration = '1m'
        cluster.version = '1.34'
        objectives = { 'pods.pending.end' = '<= 0' }
        changes = [{ kind = 'control_plane.upgrade', at = '15s' }]",
    );
    let is_unfinished = |warning: &reports::RunWarning| warning.kind == "unfinished_change";
    assert!(report.run_warnings().iter().any(is_unfinished));
    // A control plane update can also be unfinished because EKS started it automatically. Imitate that by removing the
    // scenario's change and passing no run records. There must be no warning in that case.
    let mut plan = sim_eks::Plan::clone(&report.plan);
    plan.steps.clear();
    assert!(!reports::RunWarning::of(&plan, &report.findings, &[]).iter().any(is_unfinished));
}

/// Returns the value of a duration metric in whole seconds, and whether the measured period was still ongoing at the
/// end of the run.
fn duration_and_is_unfinished(report: &ekssim::Report, name: &str) -> (f64, bool) {
    let estimate = report.findings.total.iter().find(|it| it.name == name).expect(name);
    (estimate.mean.expect(name).round(), estimate.unfinished > 0)
}

#[test]
fn api_call_that_hangs_at_the_end_counts_toward_the_latency_slo() {
    let report = run_on_one_node(
        "duration = '1m'
        deployments = [{ name = 'web', replicas = 1 }]
        webhooks = [{ name = 'guard', reviews = 'pods', timeout = '30s' }]
        faults = [{ kind = 'webhook.down', webhook = 'guard', at = '30s' }]
        changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 2, at = '40s' }]",
    );
    assert_eq!(duration_and_is_unfinished(&report, "slo.mutating").0, 20.0, "from the scale-out to the end");
}

#[test]
fn pods_that_never_trigger_a_scale_up_count_toward_mean_autoscaler_latency() {
    let report = run_on_one_node(
        "duration = '4m'
        autoscaler = { kind = 'cluster-autoscaler' }
        deployments = [{ name = 'web', replicas = 1, cpu = '1' }]
        changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 20, at = '15s' }]",
    );
    // Of the 19 new pods, 11 never get a node and wait for 225 s. The other 8 wait for only one Cluster Autoscaler
    // scan.
    let (mean, is_unfinished) = duration_and_is_unfinished(&report, "autoscaler.latency.mean");
    assert!(is_unfinished && (130.0..=140.0).contains(&mean), "{mean}");
}

#[test]
fn nodes_that_never_become_ready_count_toward_node_startup_times() {
    for (fault, is_registered) in [("node.never_joins", false), ("node.never_initialises", true)] {
        let report = run_on_one_node(&format!(
            "duration = '5m'
            faults = [{{ kind = '{fault}', at = '110s' }}]
            changes = [{{ kind = 'node_group.scale', node_group = 'general', desired = 2, at = '15s' }},
                {{ kind = 'node_group.scale', node_group = 'general', desired = 5, at = '2m' }}]"
        ));
        for stage in ["initialised", "p50", "p99"] {
            assert_eq!(
                duration_and_is_unfinished(&report, &format!("nodes.start.{stage}")),
                (179.0, true),
                "{fault}, {stage}"
            );
        }
        assert_eq!(duration_and_is_unfinished(&report, "nodes.start.registered").1, !is_registered, "{fault}");
    }
}

#[test]
fn scale_in_and_scale_out_are_separate_timeline_events() {
    let report = run_on_one_node(
        "duration = '2m'
        objectives = { 'nodes.peak' = '<= 3' }
        changes = [{ kind = 'node_group.scale', node_group = 'general', desired = 4, at = '15s' },
            { kind = 'node_group.scale', node_group = 'general', desired = 1, at = '90s' }]",
    );
    let text = collapse_whitespace(&report.to_text(reports::Style { colour: false, width: 200 }));
    assert!(text.contains("scaled from 1 to 4 instances. In one run, it happens at 0:00:15"), "{text}");

    let record = &report.detailed_records()[0];
    let scalings = record.timeline.iter().filter(|event| event.is(EventKind::GroupScaled));
    let are_scale_ins: Vec<bool> = scalings.filter_map(|event| Some(record.details.of(event)?.is_scale_in)).collect();
    assert_eq!(are_scale_ins, [false, true]);
}

#[test]
#[ignore = "slow"]
fn unknown_instance_type_is_a_warning() {
    let dir = TestDir::new();
    let group = "nodegroup:\n  nodegroupName: general\n  scalingConfig: {minSize: 2, maxSize: 4, desiredSize: 3}\n";
    for (types, found) in
        [("", "the instance type in its launch template"), ("  instanceTypes: [z9.huge]\n", "z9.huge")]
    {
        dir.write("group.yaml", &format!("{group}{types}"));
        let (_, out, errors) = dir.run("run steady-state -f group.yaml --set duration=1m --replications 1");
        let text = collapse_whitespace(&out);
        assert!(text.contains(&format!("Warning: node group general: {found}")), "{text}{errors}");
        assert!(text.contains("m5.large"), "{text}");
    }
}
