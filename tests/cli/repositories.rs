//! Tests `-f .` in repositories whose manifests must be rendered first.

use crate::support::TestDir;

const WEB: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  template:\n    spec:\n      \
    containers: [{name: web, image: web}]\n";
const UNRELATED: [(&str, &str); 4] = [
    ("package.json", r#"{"name": "shop", "scripts": {}}"#),
    ("renovate.json", r#"{"extends": ["config:base"]}"#),
    (".github/workflows/ci.yaml", "on: push\njobs: {}\n"),
    ("node_modules/a/package.json", "{"),
];

fn repository(files: &[(&str, &str)]) -> TestDir {
    let dir = TestDir::new();
    for (path, text) in UNRELATED.iter().chain(files) {
        std::fs::create_dir_all(dir.path().join(path).parent().expect("a parent")).expect("a directory");
        dir.write(path, text);
    }
    dir
}

/// Returns the commands of the inventory, which must be the only error, with and without `-R`.
fn commands_in_inventory(dir: &TestDir) -> Vec<String> {
    let [(code, _, flat), (_, _, recursive)] = ["audit -f .", "audit -f . -R"].map(|command| dir.run(command));
    assert_eq!((code, flat.matches("error:").count(), &flat), (2, 1, &recursive));
    let commands: Vec<String> = flat.lines().filter_map(|line| line.strip_prefix("    ")).map(str::to_owned).collect();
    let (snapshot, rendering) = commands.split_at(2);
    assert_eq!(snapshot, ["ekssim snapshot -o prod/", "ekssim audit -f prod/"]);
    rendering.to_vec()
}

#[test]
fn kustomize_repository_lists_its_overlays_and_its_cluster() {
    let dir = repository(&[
        ("catalog-info.yaml", "apiVersion: backstage.io/v1alpha1\nkind: Component\nmetadata: {name: shop}\n"),
        ("base/web/kustomization.yaml", "resources: [web.yaml]\n"),
        ("base/web/web.yaml", WEB),
        ("base/unused/kustomization.yaml", "resources: []\n"),
        ("overlays/dev/kustomization.yaml", "resources: [../../base/web]\n"),
        ("overlays/prod/kustomization.yaml", "resources: [../../base/web]\n"),
        ("infra/main.tf", "provider \"aws\" {}\nresource \"aws_eks_cluster\" \"this\" {}\n"),
    ]);
    let expected =
        ["kustomize build overlays/prod", "kustomize build overlays/dev", "terraform -chdir=infra show -json"];
    assert_eq!(commands_in_inventory(&dir), expected);
}

#[test]
fn flux_repository_lists_what_flux_deploys_and_not_flux_itself() {
    let apps = "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: apps}\nspec: {path: ./apps}\n";
    let dir = repository(&[
        ("clusters/prod/flux-system/kustomization.yaml", "resources: []\n"),
        ("clusters/prod/apps.yaml", apps),
        ("apps/kustomization.yaml", "resources: [web.yaml]\n"),
        ("apps/web.yaml", WEB),
    ]);
    assert_eq!(commands_in_inventory(&dir), ["kustomize build apps"]);
}

#[test]
fn charts_are_listed_with_their_values_files() {
    let dir = repository(&[
        ("platform/helmfile.yaml", "releases: []\n"),
        ("platform/charts/dns/Chart.yaml", "apiVersion: v2\nname: dns\n"),
        ("chart/Chart.yaml", "apiVersion: v2\nname: shop\n"),
        ("chart/values.yaml", "replicas: 1\n"),
        ("chart/values-prod.yaml", "replicas: 3\n"),
    ]);
    let expected =
        ["helmfile -f platform/helmfile.yaml template", "helm template shop ./chart -f chart/values-prod.yaml"];
    assert_eq!(commands_in_inventory(&dir), expected);
}

#[test]
fn plain_manifests_are_read_and_unrelated_files_counted() {
    let (code, out, err) = repository(&[("k8s/web.yaml", WEB)]).run("check -f . -R");
    assert_eq!(code, 0, "{err}");
    assert!(out.contains("1 Deployment") && out.contains("not read, like 1 more"), "{out}");
}

#[test]
fn manifests_in_flow_style_are_read_and_a_hidden_directory_is_named() {
    let flow = "---\n{\n  apiVersion: apps/v1, kind: Deployment, metadata: {name: api},\n  \
        spec: {template: {spec: {containers: [{name: api, image: api}]}}}\n}\n";
    let (code, out, err) = repository(&[("k8s/api.yaml", flow), (".deploy/web.yaml", WEB)]).run("check -f . -R");
    assert_eq!(code, 0, "{err}");
    assert!(out.contains("1 Deployment") && out.contains(".deploy") && !out.contains(".github"), "{out}");
}
