//! Tests that a quantity means the same in every kind of input, that implausible ones are reported in each, and that
//! the user's files fit a run of any length.

use crate::manifest_helpers::deployment;
use scenarios::{Extras, Filenames, Request};
use serde_json::json;
use sim_eks::Model;
use sim_eks::objects::DiagnosticKind::{self, InvalidValue, MissingUnit, RunSetup, TinyRequest, UnsimulatedHarm};
use std::fs;

const SCENARIO: &str = "duration = '15m'\ncluster.node_groups = [{ name = 'general', desired = 3 }]\n";
const WEB: &str = "deployments = [{ name = 'web', replicas = 3 }]\n";

/// Loads [`SCENARIO`] with more lines, and with the user's `files`. A CSV file is only stored beside it.
fn try_load(lines: &str, files: &[(&str, &str)], sets: &[&str]) -> Result<Model, String> {
    let directory = tempfile::tempdir().expect("a directory");
    let (scenario, mut paths) = (directory.path().join("scenario.toml"), Vec::new());
    fs::write(&scenario, format!("{SCENARIO}{lines}")).expect("a file");
    for (name, text) in files {
        fs::write(directory.path().join(name), text).expect("a file");
        if !name.ends_with(".csv") {
            paths.push(directory.path().join(name));
        }
    }
    let mut imported = None;
    if !paths.is_empty() {
        let names = Filenames { paths: &paths, ..Filenames::default() };
        imported = Some(scenarios::import(&names).map_err(|errors| errors.to_string())?);
    }
    let sets = Vec::from_iter(sets.iter().map(ToString::to_string));
    let request = Request { scenario: scenario.to_str().expect("UTF-8"), cluster: None, sets: &sets, still: false };
    let extras = Extras { imported: imported.as_ref(), ..Extras::default() };
    scenarios::load_model(&request, extras).map_err(|errors| errors.to_string())
}

fn load(lines: &str, files: &[(&str, &str)], sets: &[&str]) -> Model {
    try_load(lines, files, sets).unwrap_or_else(|errors| panic!("{errors}"))
}

fn manifest(resources: serde_json::Value) -> String {
    let containers = json!([{"name": "app", "image": "app:1", "resources": resources}]);
    deployment("web", "web", 3, json!({"containers": containers})).to_string()
}

fn trace_with_memory(memory: &str) -> Model {
    let trace = format!("arrival_s,duration_s,cpu,memory\n60,2 min,0.5 vCPU,{memory}\n");
    load("workload.pods = 'pods.csv'", &[("pods.csv", &trace)], &[])
}

/// Returns the kinds of the model's diagnostics about units.
fn doubts(model: &Model) -> Vec<DiagnosticKind> {
    let kinds = model.diagnostics.iter().map(|diagnostic| diagnostic.kind);
    kinds.filter(|kind| [MissingUnit, TinyRequest, InvalidValue].contains(kind)).collect()
}

#[test]
fn spelling_of_quantities_does_not_change_the_model() {
    let design = |[cpu, memory, time, rate, target]: [&str; 5]| {
        let lines = format!(
            "deployments = [{{ name = 'web', replicas = 30, cpu = '{cpu}', memory = '{memory}', service_time = '{time}', \
             pre_stop = '{time}' }}]\ntraffic = [{{ name = 'web', rate = '{rate}' }}]\nnormal_operation.p99 = '{target}'"
        );
        let plan = load(&lines, &[], &[]).plan;
        (plan.deployments, plan.traffic, Vec::from_iter(plan.objectives.iter().map(|it| it.threshold)))
    };
    let expected = design(["100m", "100M", "20ms", "1000/s", "200ms"]);
    assert_eq!(design(["0.1 vCPU", "100MB", "20 ms", "1,000 rps", "200 ms"]), expected);
    assert_eq!(design(["100 millicores", "100 mb", "20 msec", "60k requests per minute", "0.2 seconds"]), expected);
}

#[test]
fn flags_and_csv_files_take_the_same_spellings() {
    let of_flag = load(WEB, &[], &["deployments.web.cpu=0.5 vCPU", "deployments.web.memory=1GB"]);
    let of_trace = trace_with_memory("1GB");
    assert_eq!(of_flag.deployments[0].requests.memory_mib, 954);
    assert_eq!(of_trace.deployments.last().expect("the pod's shape").requests, of_flag.deployments[0].requests);

    let rates = [("rates.csv", "time_s,web\n0,864000/day\n900,10 QPS\n")];
    let of_file = load(&format!("{WEB}traffic = [{{ name = 'web', file = 'rates.csv' }}]"), &rates, &[]);
    assert_eq!(of_file.traffic.sources[0].demand.rates(0.0), [10.0, 10.0]);
}

#[test]
fn manifests_take_only_what_their_readers_take() {
    let pool = |expiry: &str| {
        let spec = json!({"template": {"spec": {"expireAfter": expiry, "requirements": []}}});
        json!({"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": {"name": "main"}, "spec": spec})
            .to_string()
    };
    let with_memory = |memory: &str| manifest(json!({"requests": {"memory": memory}}));
    load("", &[("it.json", &with_memory("1G"))], &[]);
    let errors = try_load("", &[("it.json", &with_memory("1GB"))], &[]).map(drop).expect_err("Kubernetes rejects 1GB");
    assert!(errors.contains("expected a quantity"), "{errors}");
    for (expiry, is_doubted) in [("720h", false), ("30 days", true)] {
        let model = load("", &[("it.json", &pool(expiry))], &[]);
        assert_eq!(
            model.objects.defects.iter().any(|it| it.text.contains("expected a duration")),
            is_doubted,
            "{expiry}"
        );
    }
}

#[test]
fn tiny_memory_request_is_reported_once_in_every_format() {
    for (memory, expected) in [("8000m", &[MissingUnit][..]), ("512Ki", &[TinyRequest]), ("8000Mi", &[])] {
        let design = format!("deployments = [{{ name = 'web', replicas = 3, memory = '{memory}' }}]");
        for (format, model) in [
            ("scenario", load(&design, &[], &[])),
            ("design", load("", &[("design.toml", &design)], &[])),
            ("flag", load(WEB, &[], &[&format!("deployments.web.memory={memory}")])),
            ("manifest", load("", &[("web.json", &manifest(json!({"requests": {"memory": memory}})))], &[])),
            ("trace", trace_with_memory(memory)),
        ] {
            assert_eq!(doubts(&model), expected, "{memory} in a {format}");
        }
    }
}

#[test]
fn tiny_memory_limit_is_the_same_defect_in_a_manifest_and_a_scenario() {
    for (limit, is_broken) in [("512m", true), ("512Mi", false)] {
        let design =
            format!("deployments = [{{ name = 'web', replicas = 3, memory = '0', memory_limit = '{limit}' }}]");
        let resources = json!({"requests": {"memory": "0"}, "limits": {"memory": limit}});
        for model in [load(&design, &[], &[]), load("", &[("web.json", &manifest(resources))], &[])] {
            let names = Vec::from_iter(model.objects.defects.iter().map(|defect| defect.name()));
            assert_eq!(names, Vec::from_iter(is_broken.then_some("cannot-work:Deployment/web")));
        }
    }
}

#[test]
fn limit_range_may_have_a_ratio_and_a_tiny_minimum() {
    for (field, expected) in [("maxLimitRequestRatio", &[][..]), ("min", &[]), ("defaultRequest", &[MissingUnit])] {
        let spec = json!({"limits": [{"type": "Container", field: {"memory": "2"}}]});
        let range = json!({"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "range"}, "spec": spec});
        let web = manifest(json!({"limits": {"memory": "1Gi"}}));
        assert_eq!(
            doubts(&load("", &[("range.json", &range.to_string()), ("web.json", &web)], &[])),
            expected,
            "{field}"
        );
    }
}

#[test]
fn latency_target_of_200m_is_not_taken_on_trust() {
    for (target, expected) in [("200m", &[MissingUnit][..]), ("200ms", &[]), ("200 min", &[])] {
        for line in [
            format!("normal_operation.p99 = '{target}'"),
            format!("objectives.'traffic.latency.p99' = '<= {target} in 90% of runs'"),
        ] {
            let model = load(&format!("{WEB}traffic = [{{ name = 'web', rate = '5/s' }}]\n{line}"), &[], &[]);
            assert_eq!(doubts(&model), expected, "{line}");
        }
    }
}

#[test]
fn time_after_the_end_is_an_error_only_in_the_file_that_sets_the_duration() {
    for (table, field, kind) in [
        ("jobs = [{ name = 'report', run_time = '1m', created = '@' }]", "jobs[0].created", RunSetup),
        ("daemon_sets = [{ name = 'agent', created = '@' }]", "daemon_sets[0].created", RunSetup),
        (
            "traffic = [{ name = 'web', rate = '5/s', shape = 'ramp', peak = '2x', at = '@' }]",
            "traffic[0].at",
            UnsimulatedHarm,
        ),
    ] {
        let [early, late, endless] = ["10m", "40m", "40d"].map(|at| format!("{WEB}{}", table.replace('@', at)));
        let kind_in = |model: Model| model.diagnostics.iter().find(|it| it.field == field).map(|it| it.kind);
        assert!(try_load(&late, &[], &[]).is_err_and(|errors| errors.contains(field)), "{field}");
        assert!(try_load("", &[("own.toml", &endless)], &[]).is_err_and(|errors| errors.contains(field)), "{field}");
        assert_eq!(kind_in(load("", &[("own.toml", &late)], &[])), Some(kind));
        assert_eq!(kind_in(load(&early, &[], &["duration=5m"])), Some(kind));
        assert_eq!(kind_in(load("", &[("own.toml", &early)], &[])), None);
    }
}

#[test]
fn daemon_set_that_comes_after_the_run_takes_its_room_from_the_start() {
    let model = load("", &[("own.toml", "daemon_sets = [{ name = 'agent', created = '40m' }]")], &[]);
    let agent = model.cluster.daemon_sets.iter().find(|it| it.name == "agent").expect("the DaemonSet");
    assert_eq!(agent.created, None);
}
