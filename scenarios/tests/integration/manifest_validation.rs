//! Tests that the importer never silently drops or guesses a value in a manifest. Invalid values must be rejected, and
//! ignored fields must be reported.

use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use scenarios::{Extras, Filenames, Imported, Request, import, load_model, trim_object};
use serde_json::{Value, json};
use sim_eks::plan::{Note, NoteKind};

const WEB_DEPLOYMENT: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      terminationGracePeriodSeconds: 45
      containers:
      - name: web
        image: web:1
        resources:
          requests: {cpu: 500m, memory: 6G}
";

fn try_import_text(text: &str) -> Result<Imported, String> {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("a.yaml");
    std::fs::write(&path, text).expect("a file");
    let imported = import(&Filenames { paths: &[path], ..Filenames::default() });
    imported.map_err(|errors| errors.to_string().replace(&format!("{}/", folder.path().display()), ""))
}

fn import_text(text: &str) -> Imported {
    try_import_text(text).unwrap_or_else(|errors| panic!("{errors}\n{text}"))
}

/// Imports manifests, and returns the generated scenario without its `[[notes]]` tables. The notes contain line
/// numbers, which depend on how the manifests are formatted.
fn imported_scenario(text: &str) -> String {
    import_text(text).scenario().split("[[notes]]").next().unwrap_or_default().trim_end().to_owned()
}

fn formatted_notes(notes: &[Note], kind: NoteKind) -> Vec<String> {
    let notes = notes.iter().filter(|note| note.kind == kind);
    notes.map(|note| format!("{}: {}: {}", note.place, note.field, note.text)).collect()
}

fn warnings(text: &str) -> Vec<String> {
    formatted_notes(import_text(text).notes(), NoteKind::Warning)
}

/// Loads the `az-failure` scenario with the manifests in `text`, and returns the loader's warnings and other notes.
fn notes_after_loading(text: &str, sets: &[String]) -> Result<Vec<Note>, String> {
    let request = Request { scenario: "az-failure", cluster: None, sets, still: false };
    let model = load_model(&request, Extras { imported: Some(&import_text(text)), ..Extras::default() });
    model.map(|model| model.plan.notes).map_err(|errors| errors.to_string())
}

fn object(api_version: &str, kind: &str) -> String {
    format!("---\napiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: other}}\nspec: {{a: 1}}\n")
}

#[test]
fn invalid_values_are_rejected_with_line_and_field() {
    for (valid, invalid, error) in [
        ("replicas: 3", "replicas: ${N}", "a.yaml:6: spec.replicas: expected an integer, found ${N}; substitute"),
        ("replicas: 3", "replicas: -3", "a.yaml:6: spec.replicas: expected an integer of 0 or more, found -3"),
        ("Seconds: 45", "Seconds: 45s", "a.yaml:13: spec.template.spec.terminationGracePeriodSeconds: expected an"),
        ("6G", "6GB", "a.yaml:18: spec.template.spec.containers[0].resources.requests.memory: expected a quantity"),
        (
            "requests: {cpu: 500m, memory: 6G}",
            "requests: [cpu]",
            "resources.requests: expected a mapping, found a list",
        ),
        ("- name: web", "  name: web", "a.yaml:14: spec.template.spec.containers: expected a list, found a mapping"),
        ("kind: Deployment", "kind: deployment", "a.yaml:2: kind: unknown kind deployment; did you mean Deployment"),
        ("\n  name: web\nspec", "\nspec", "a.yaml:1: metadata.name: missing required field"),
        ("apps/v1", "v1", "a.yaml:1: apiVersion: expected a version of apps for the kind Deployment, found v1"),
    ] {
        let errors = try_import_text(&WEB_DEPLOYMENT.replace(valid, invalid)).expect_err(invalid);
        assert!(errors.contains(error), "{invalid}: {errors}");
    }
}

#[test]
fn all_invalid_values_are_reported_at_once() {
    let autoscaler = "---\napiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: web}\n\
        spec: {scaleTargetRef: {kind: Deployment, name: web}, maxReplicas: $MAX}\n";
    let group = "---\nnodegroup: {nodegroupName: a, scalingConfig: {minSize: 1, desiredSize: many}}\n";
    let errors =
        try_import_text(&format!("{}{autoscaler}{group}", WEB_DEPLOYMENT.replace("replicas: 3", "replicas: x")))
            .expect_err("invalid");
    let fields: Vec<&str> = errors.lines().filter_map(|line| line.split(": ").nth(1)).collect();
    assert_eq!(fields, ["spec.replicas", "spec.maxReplicas", "nodegroup.scalingConfig.desiredSize"]);
}

#[test]
fn equivalent_notations_give_the_same_scenario() {
    for (usual, other) in
        [("500m", "+500m"), ("500m", "\"0.5\""), ("6G", "6e9"), ("image:", "ports: {}\n        image:")]
    {
        assert_eq!(
            imported_scenario(&WEB_DEPLOYMENT.replace(usual, other)),
            imported_scenario(WEB_DEPLOYMENT),
            "{other}"
        );
    }
}

#[test]
fn misspelt_field_gets_a_warning_with_the_nearest_name() {
    assert_eq!(warnings(WEB_DEPLOYMENT), [""; 0]);
    assert_eq!(
        warnings(&WEB_DEPLOYMENT.replace("replicas:", "replica:")),
        ["a.yaml:6: Deployment.spec.replica: unknown field, ignored; did you mean replicas"]
    );
    assert_eq!(
        warnings(&WEB_DEPLOYMENT.replace("requests:", "request:")),
        ["a.yaml:18: Pod.spec.containers.resources.request: unknown field, ignored; did you mean requests"]
    );
}

#[test]
fn unmodelled_field_gets_one_warning_per_path_unless_harmless() {
    let with_fields =
        |field: &str| WEB_DEPLOYMENT.replace("      containers:", &format!("      {field}\n      containers:"));
    for harmless in ["hostname: web", "securityContext: {runAsUser: 1}", "schedulerName: default-scheduler"] {
        assert_eq!(import_text(&with_fields(harmless)).notes(), import_text(WEB_DEPLOYMENT).notes(), "{harmless}");
    }
    let web = with_fields("workloadRef: {name: gang}");
    assert_eq!(
        warnings(&format!("{web}---\n{}", web.replace("web", "api"))),
        ["a.yaml:14: Pod.spec.workloadRef: not modeled, and workloadRef can change the result (2 times)"]
    );
}

#[test]
fn each_unknown_field_gets_its_own_warning() {
    let fields = "      alpha: 1\n      beta: 1\n      gamma: 1\n      delta: 1\n      containers:";
    let notes = notes_after_loading(&WEB_DEPLOYMENT.replace("      containers:", fields), &[]).expect("valid");
    assert_eq!(notes.iter().filter(|note| note.text.starts_with("unknown field")).count(), 4);
}

#[test]
fn workload_without_a_template_gets_a_warning() {
    let warned =
        warnings(&format!("{WEB_DEPLOYMENT}---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: patch}}\n"));
    assert!(warned.len() == 1 && warned[0].contains("Deployment without a template"), "{warned:?}");
}

#[test]
fn unmodelled_kinds_get_warnings_only_if_they_can_change_the_result() {
    let harmless = object("rbac.authorization.k8s.io/v1", "Role") + &object("monitoring.coreos.com/v1", "PodMonitor");
    assert_eq!(warnings(&format!("{WEB_DEPLOYMENT}{harmless}")), [""; 0]);
    let warned = warnings(&format!("{WEB_DEPLOYMENT}{}", object("autoscaling.k8s.io/v1", "VerticalPodAutoscaler")));
    assert!(warned.len() == 1 && warned[0].contains("VerticalPodAutoscaler"), "{warned:?}");
}

#[test]
fn routing_objects_get_warnings_even_without_traffic() {
    let text = format!("{WEB_DEPLOYMENT}{}", object("networking.istio.io/v1", "EnvoyFilter"));
    let notes = notes_after_loading(&text, &[]).expect("valid");
    assert_eq!(notes.iter().find(|note| note.field == "EnvoyFilter").map(|note| note.kind), Some(NoteKind::Warning));
}

#[test]
fn input_with_only_unrendered_workloads_is_rejected() {
    for (api_version, kind, advice) in [
        ("argoproj.io/v1alpha1", "Application", "helm template"),
        ("helm.toolkit.fluxcd.io/v2", "HelmRelease", "helm template"),
        ("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "kustomize build"),
        ("serving.knative.dev/v1", "Service", "add the workload manifests"),
    ] {
        let error = notes_after_loading(&object(api_version, kind), &[]).expect_err(kind);
        assert!(error.contains("no workloads found") && error.contains(advice), "{error}");
    }
    let with_workload =
        notes_after_loading(&format!("{WEB_DEPLOYMENT}{}", object("argoproj.io/v1alpha1", "Application")), &[])
            .expect("valid");
    assert!(
        with_workload
            .iter()
            .any(|note| note.kind == NoteKind::Warning && note.field.starts_with("unrendered Application "))
    );
}

#[test]
fn missing_workloads_get_a_warning_unless_the_input_is_only_a_cluster_config() {
    let cluster = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a, region: eu-west-1}\n\
        managedNodeGroups: [{name: general, desiredCapacity: 3}]\n";
    let has_warning =
        |text: &str| notes_after_loading(text, &[]).expect("valid").iter().any(|note| note.field == "workloads");
    assert!(!has_warning(cluster));
    assert!(has_warning("{\"kind\": \"List\", \"items\": []}"));
    assert!(has_warning(&format!("{cluster}{}", object("rbac.authorization.k8s.io/v1", "Role"))));
}

#[test]
fn output_of_helm_is_read() {
    let dry_run = format!(
        "Release \"web\" does not exist. Installing it now.\nNAME: web\nLAST DEPLOYED: Fri May  1 10:00:00 2026\n\
        STATUS: pending-install\nCOMPUTED VALUES:\nkind: DaemonSet\n\nHOOKS:\nMANIFEST:\n---\n# Source: web/a.yaml\n{WEB_DEPLOYMENT}\n\
        NOTES:\n1. Get the URL: run this:\n---\n  kubectl get svc {{x}}: y\n"
    );
    for text in [
        format!("Pulled: example.com/web:1\nDigest: sha256:00\n---\n{WEB_DEPLOYMENT}"),
        format!("WARNING: Kubernetes configuration file is group-readable. Location: /config\n{WEB_DEPLOYMENT}"),
        format!("coalesce.go:237: warning: skipped value for web.env: Not a table.\n---\n{WEB_DEPLOYMENT}"),
        format!("{{}}\n---\n{WEB_DEPLOYMENT}---\n{{}}\n"),
        format!("# replicas: {{{{ .Values.replicas }}}}\n{WEB_DEPLOYMENT}"),
        format!("{WEB_DEPLOYMENT}---\nkind: ConfigMap\ndata: {{a: !!binary AA==}}\n"),
        format!(
            "{WEB_DEPLOYMENT}---\napiVersion: monitoring.coreos.com/v1\nkind: AlertmanagerConfig\nspec:\n  matchType: !=\n"
        ),
        format!("{{\"kind\": \"ConfigMap\"}}\n---\n{{\"kind\": \"Secret\"}}\n---\n{WEB_DEPLOYMENT}"),
        dry_run.clone(),
    ] {
        assert_eq!(imported_scenario(&text), imported_scenario(WEB_DEPLOYMENT), "{text}");
    }
    let followed = import_text(&format!("{dry_run}---\n{}", WEB_DEPLOYMENT.replace("web", "api")));
    assert_eq!(followed.objects()["Deployment"], 2, "manifests after the notes are read");
}

#[test]
fn aws_cli_output_filtered_by_query_is_read() {
    let group = json!({"nodegroupName": "a", "instanceTypes": ["m5.large"], "scalingConfig": {"desiredSize": 4}});
    assert_eq!(imported_scenario(&group.to_string()), imported_scenario(&json!({ "nodegroup": group }).to_string()));
}

#[test]
fn messages_never_quote_a_secret() {
    for text in [
        "kind: Secret\ndata:\n  p: !hunter2\n",
        "kind: Secret\nstringData:\n  p: hunter2{{: : x\n",
        "kind: Secret\nstringData:\n  p: *hunter2\n",
        "kind: Secret\nstringData:\n  p: \"hunter2\n",
        "PASSWORD=hunter2\n",
        "password=hunter2\n",
        "hunter2\n",
    ] {
        let printed = try_import_text(text).map_or_else(|errors| errors, |imported| imported.scenario());
        assert!(!printed.contains("hunter2"), "{printed}");
    }
}

#[test]
fn trimmed_dump_gives_the_same_scenario_and_warnings() {
    let mut dump: Value = serde_json::from_str(include_str!("../data/dump.json")).expect("JSON");
    let items = dump["items"].as_array_mut().expect("a list");
    items.push(json!({"kind": "Secret", "metadata": {"name": "a"}, "data": {"p": "hunter2"}}));
    items.push(json!({"kind": "Pod", "metadata": {"name": "a"}, "spec": {"containers": [{"name": "a"}], "odd": 1}}));
    let whole = dump.to_string();
    dump["items"].as_array_mut().expect("a list").iter_mut().for_each(trim_object);
    let trimmed = dump.to_string();
    assert_eq!(import_text(&trimmed).scenario(), import_text(&whole).scenario());
    let images = dump["items"][0]["status"]["images"].to_string();
    assert!(images.contains("sizeBytes") && !images.contains("@sha256"), "{images}");
    assert!(trimmed.len() - images.len() < whole.len() / 2 && !trimmed.contains("hunter2"), "{trimmed}");
}

fn check_property<S: Strategy>(strategy: S, property: impl Fn(S::Value)) {
    let config = Config { cases: 48, failure_persistence: None, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let result = runner.run(&strategy, |value| {
        property(value);
        Ok(())
    });
    result.unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
fn reformatting_does_not_change_the_scenario() {
    let expected = imported_scenario(WEB_DEPLOYMENT);
    let endings = prop::sample::select(&["\n", "\r\n", "  \n", " # {{ .Values.a }}\n", "\n\n", "\n# note\n"][..]);
    let starts = prop::sample::select(&["", "\u{feff}", "---\n", "---\n# Source: a\n", "Pulled: a\n---\n"][..]);
    check_property((starts, prop::collection::vec(endings, 18), 1..4_usize), |(start, endings, indent)| {
        let mut text = start.to_owned();
        for (line, ending) in WEB_DEPLOYMENT.lines().zip(endings) {
            let margin = if line.starts_with(' ') { " ".repeat(indent) } else { String::new() };
            text += &format!("{margin}{line}{ending}");
        }
        assert_eq!(imported_scenario(&text), expected, "{text}");
    });
}

#[test]
fn any_value_in_any_field_is_read_or_rejected_without_a_panic() {
    let values = ["[]", "[[1]]", "{a: b}", "[{a: b}]", "-1", "1e99", "99999999999999999999", "\"\"", "~", "é", "50%"];
    check_property((0..18_usize, prop::sample::select(values.to_vec())), |(changed, value)| {
        let mut lines: Vec<String> = WEB_DEPLOYMENT.lines().map(str::to_owned).collect();
        let key = lines[changed].split(':').next().unwrap_or_default().to_owned();
        lines[changed] = format!("{key}: {value}");
        let text = lines.join("\n");
        if try_import_text(&text).is_ok() {
            let _ = notes_after_loading(&text, &[]);
        }
    });
}
