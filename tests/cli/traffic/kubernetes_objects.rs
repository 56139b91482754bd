//! Tests Services, HorizontalPodAutoscalers, probes and webhooks end to end. The tests import manifests, run a scenario
//! and check the results.

mod autoscalers;
mod inferred_calls;
mod load_metrics;
mod new_capacity;
mod probes;
mod service_calls;
mod services;
mod webhooks;

use scenarios::{Extras, Filenames, Request};
use sim_eks::plan::NoteKind;
use sim_eks::record::TimelineEvent;
use sim_eks::{Model, Record, Run};
use sim_study::{Outcome, ReplicableModel};
use std::path::Path;
use std::sync::Arc;

const CLUSTER: &str = r#"cluster.node_groups = [{ name = "general", instance_type = "m5.4xlarge", desired = 3 }]"#;

/// Returns the manifest of a Deployment with one container. `labels` holds extra pod labels, and `container` holds
/// extra container fields, both as YAML.
fn deployment(name: &str, replicas: u32, labels: &str, container: &str) -> String {
    let (namespace, name) = name.split_once('/').unwrap_or(("default", name));
    format!(
        "---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, namespace: {namespace}}}
spec:
  replicas: {replicas}
  selector: {{matchLabels: {{name: {name}}}}}
  template:
    metadata: {{labels: {{name: {name}, {labels}}}}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - {{name: app, image: 1.dkr.ecr.eu-west-1.amazonaws.com/app:1, resources: {{requests: {{cpu: 200m, memory: 200Mi}}}}, {container}}}
"
    )
}

fn manifest(api_version: &str, kind: &str, name: &str, rest: &str) -> String {
    format!("---\napiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: {name}}}\n{rest}\n")
}

fn load_files(scenario: &str, file: Option<&Path>, sets: &[&str]) -> Result<Model, String> {
    let paths: Vec<_> = file.into_iter().map(Path::to_owned).collect();
    let import = |_| scenarios::import(&Filenames { paths: &paths, ..Filenames::default() });
    let imported = file.map(import).transpose().map_err(|errors| errors.to_string())?;
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    let extras = Extras { imported: imported.as_ref(), ..Extras::default() };
    scenarios::load_model(&request, extras).map_err(|errors| errors.to_string())
}

/// Loads a scenario with `manifests`. `scenario` is either TOML text or the name of a built-in scenario. Also asserts a
/// round trip: `ekssim import` converts the manifests to a scenario file, and that file must give the same model.
fn try_load(scenario: &str, manifests: &str, sets: &[&str]) -> Result<Model, String> {
    let folder = tempfile::tempdir().expect("a directory");
    let write = |name: &str, text: &str| {
        std::fs::write(folder.path().join(name), text).expect("a file");
        folder.path().join(name)
    };
    let scenario_path = write("question.toml", &format!("{CLUSTER}\n{scenario}"));
    let scenario = if scenario.contains('=') { scenario_path.to_str().expect("UTF-8") } else { scenario };
    if manifests.is_empty() {
        return load_files(scenario, None, sets);
    }
    let paths = [write("objects.yaml", manifests)];
    let model = load_files(scenario, Some(&paths[0]), sets)?;
    let imported =
        scenarios::import(&Filenames { paths: &paths, ..Filenames::default() }).expect("the manifests are valid");
    let reimported = load_files(scenario, Some(&write("imported.toml", &imported.scenario())), sets)?;
    assert_eq!(
        (&reimported.deployments, &reimported.traffic, &reimported.webhooks, &reimported.objects.webhook_scopes),
        (&model.deployments, &model.traffic, &model.webhooks, &model.objects.webhook_scopes)
    );
    assert_eq!(reimported.objects.traffic.calls, model.objects.traffic.calls);
    assert_eq!(reimported.service_members(), model.service_members());
    let rules = |model: &Model| -> Vec<_> {
        model.pod_autoscalers().into_iter().flatten().map(|each| (each.metrics, each.behavior)).collect()
    };
    assert_eq!(rules(&reimported), rules(&model));
    Ok(model)
}

#[track_caller]
fn load(scenario: &str, manifests: &str, sets: &[&str]) -> Model {
    try_load(scenario, manifests, sets).unwrap_or_else(|errors| panic!("{errors}"))
}

fn run(model: &Model) -> Record {
    let mut run = Run::of_model(&Arc::new(model.clone()), 1, 0);
    run.run_until(model.end()).expect("the run ends");
    let record = run.finish();
    assert_eq!(record.contradiction(), None);
    record
}

#[track_caller]
fn metric(record: &Record, name: &str) -> f64 {
    let found = record.measures.iter().find(|found_metric| found_metric.name == name);
    found.and_then(|found_metric| found_metric.value).unwrap_or_else(|| panic!("{name} has no value"))
}

fn events<'r>(record: &'r Record, kind: &str) -> Vec<&'r TimelineEvent> {
    record.timeline.iter().filter(|event| event.kind == kind).collect()
}

/// Returns the number of serving pods at the end of the run, excluding the two CoreDNS pods.
fn serving_pods_at_end(record: &Record) -> f64 {
    let series = record.series.iter().find(|series| series.name == "pods.serving").expect("the series");
    series.values.last().copied().flatten().expect("a last value") - 2.0
}

fn has_warning(model: &Model, text: &str) -> bool {
    model.notes.iter().any(|note| note.kind == NoteKind::Warning && note.text.contains(text))
}
