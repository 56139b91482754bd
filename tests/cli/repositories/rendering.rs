//! Rendering, with a script in the place of Helm.

use super::{AUDIT, CLUSTER, Repository, workload};
use std::os::unix::fs::PermissionsExt;

/// Prints the templates, with the last `replicas` of the values for `COUNT`.
pub const HELM: &str = "#!/bin/sh\nPATH=/usr/bin:/bin\n\
    count=$(cat chart/values.yaml values-*.yaml 2>/dev/null | sed -n 's/^replicas: //p' | tail -n 1)\n\
    sed \"s/COUNT/$count/\" chart/templates/*.yaml\n";

pub fn chart_with(helm: Option<&str>) -> Repository {
    let template = workload("web", 9).replace("replicas: 9", "replicas: COUNT").replace(", namespace: shop", "");
    let repository = Repository::of(&[
        ("cluster.yaml", CLUSTER),
        ("api.yaml", &workload("api", 3)),
        ("charts/web/Chart.yaml", "apiVersion: v2\nname: web\n"),
        ("charts/web/values.yaml", "replicas: 2\n"),
        ("charts/web/values-prod.yaml", "replicas: 1\n"),
        ("charts/web/templates/web.yaml", &template),
    ]);
    if let Some(script) = helm {
        repository.write_in(".tools", &[("helm", script)]);
        std::fs::set_permissions(repository.0.path().join(".tools/helm"), PermissionsExt::from_mode(0o755))
            .expect("a file");
    }
    repository
}

#[test]
#[ignore = "slow"]
fn finding_points_to_the_values_file_and_no_key_is_guessed() {
    let repository = chart_with(Some(HELM));
    repository.write_in("", &[("limits.toml", "[service_limits]\nother = \"1m\"\n")]);
    let (_, out, err) = repository.run("audit . --replications 1 --patch fix --only single-replica --brief");
    assert!(out.contains("(./charts/web/values-prod.yaml)"), "{out}{err}");
    assert!(repository.0.read("fix/README.md").contains("the chart has no value that sets"));
    assert!(!repository.0.path().join("fix/manifests.diff").exists());
}

#[test]
fn application_gives_the_namespace_and_the_values() {
    let repository = chart_with(Some(HELM));
    let application = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: web}\nspec:\n  \
        destination: {namespace: store}\n  source:\n    repoURL: https://example.com/shop.git\n    path: charts/web\n    \
        helm: {valueFiles: [values-prod.yaml], valuesObject: {replicas: 4}}\n";
    repository.write_in("", &[("argocd/web.yaml", application)]);
    assert_eq!(repository.replicas("."), ["3", "4"]);
    assert!(repository.run("import -R -f .").1.contains("namespace = \"store\""));
    assert!(repository.unjudged(".").is_empty());
}

#[test]
#[ignore = "slow"]
fn chart_that_is_not_rendered_is_open_and_the_rest_is_judged() {
    let failing = "#!/bin/sh\necho 'Error: web/templates/web.yaml:5: hunter2' >&2\nexit 1\n";
    for (helm, option, reason) in [
        (None, "", "helm is not installed"),
        (Some(HELM), "--no-render", "because of --no-render"),
        (Some(failing), "", "helm fails at templates/web.yaml:5"),
    ] {
        let result = chart_with(helm).json(&format!("{AUDIT} . {option}"));
        let text = result.to_string();
        assert_eq!(result["verdict"], "open");
        assert!(text.contains(reason) && text.contains("shop/api") && !text.contains("hunter2"), "{text}");
        assert!(text.contains("helm template web ./charts/web -f ./charts/web/values-prod.yaml"), "{text}");
    }
}

#[test]
fn missing_dependency_is_unjudged_unless_it_is_turned_off() {
    let repository = chart_with(Some(HELM));
    let chart = "name: web\ndependencies: [{name: redis, repository: oci://example.com, condition: redis.enabled}]\n";
    repository.write_in("charts/web", &[("Chart.yaml", chart)]);
    assert!(repository.run("check .").1.contains("helm dependency update ./charts/web"));
    assert_eq!(repository.unjudged("."), ["unrendered"]);
    repository.write_in("charts/web", &[("values-prod.yaml", "replicas: 3\nredis: {enabled: false}\n")]);
    assert!(repository.unjudged(".").is_empty());
}

#[test]
fn values_that_no_release_uses_are_unread() {
    let repository = chart_with(Some(HELM));
    assert!(repository.unjudged(".").is_empty());
    repository.write_in("values/prod", &[("schema-registry.yaml", "replicas: 1\nenv: []\ningress: {}\n")]);
    assert_eq!(repository.unjudged("."), ["unread-file"]);
}

#[test]
fn default_values_do_not_stand_in_for_a_release_that_is_not_understood() {
    let repository = chart_with(Some(HELM));
    let application = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: web}\n\
        spec: {source: {path: charts/web, plugin: {name: secrets}}}\n";
    repository.write_in("", &[("argocd/web.yaml", application)]);
    assert_eq!(repository.unjudged("."), ["unrendered"]);
}

#[test]
fn change_that_turns_on_a_missing_dependency_is_open() {
    let repository = chart_with(Some(HELM));
    let chart = "name: web\ndependencies: [{name: redis, repository: oci://example.com, condition: redis.enabled}]\n";
    for (side, is_on) in [("old", false), ("new", true)] {
        let application = format!(
            "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: web}}\n\
             spec: {{source: {{path: charts/web, helm: {{parameters: [{{name: redis.enabled, value: '{is_on}'}}]}}}}}}\n"
        );
        let template = workload("web", 3);
        let files = [
            ("charts/web/Chart.yaml", chart),
            ("charts/web/templates/web.yaml", &template),
            ("web.yaml", &application),
        ];
        repository.write_in(side, &files);
    }
    assert_eq!(repository.verdict("diff old old -f cluster.yaml"), "met");
    assert_eq!(repository.verdict("diff old new -f cluster.yaml"), "open");
}

#[test]
fn overlay_of_any_name_is_judged_although_its_sibling_builds_on_it() {
    let repository = Repository::of(&[
        ("cluster.yaml", CLUSTER),
        ("k8s/base/kustomization.yaml", "resources: [web.yaml]\n"),
        ("k8s/base/web.yaml", &workload("web", 1)),
        ("k8s/main/kustomization.yaml", "resources: [../base]\n"),
        ("k8s/canary/kustomization.yaml", "resources: [../main]\n"),
    ]);
    assert!(repository.run("check .").1.contains("kubectl kustomize ./k8s/main"));
}
