//! Which files of a directory are input.

use super::{AUDIT, CLUSTER, Repository, workload};

const OTHER_TOOLS: [(&str, &str); 17] = [
    ("package.json", r#"{"name": "shop", "metadata": {"kind": "app"}}"#),
    ("openapi.json", r#"{"openapi": "3.0.0", "components": {"items": {"kind": "Pod", "cluster": {}}}}"#),
    ("data.json", r#"{"items": [{"id": 1}]}"#),
    ("empty-page.json", r#"{"data": []}"#),
    ("data.jsonl", "{\"id\": 1}\n{\"id\": 2}\n"),
    ("audit.json", ""),
    ("grafana/datasource.yaml", "apiVersion: 1\ndatasources: []\n"),
    ("redis/settings.yaml", "cluster:\n  enabled: true\n"),
    ("catalog-info.yaml", "apiVersion: backstage.io/v1alpha1\nkind: Component\nmetadata: {name: shop}\n"),
    ("secret.yaml", "\0GITCRYPT\0\u{1}\u{2}"),
    ("._web.yaml", "\0\u{5}\u{16}\u{7}Mac OS X"),
    ("Cargo.toml", "[package]\nname = \"a\"\n[dependencies]\nserde = \"1\"\n"),
    ("fly.toml", "app = \"a\"\n[[services]]\ninternal_port = 80\n"),
    ("broken.toml", "a = \n"),
    ("dns/main.tf", "data \"aws_eks_cluster\" \"this\" {}\n"),
    (".github/workflows/ci.yaml", "on: push\njobs: {}\n"),
    ("node_modules/a/package.json", "{"),
];

fn healthy() -> Repository {
    Repository::of(&[("cluster.yaml", CLUSTER), ("k8s/web.yaml", &workload("web", 3))])
}

#[test]
#[ignore = "slow"]
fn files_of_other_tools_change_nothing_and_give_no_warning() {
    let repository = healthy();
    let (model, warnings) = (repository.run("show .").1, repository.json("check .")["warnings"].take());
    repository.write_in("", &OTHER_TOOLS);
    assert_eq!(repository.run("show .").1, model);
    let checked = repository.json("check .");
    assert_eq!(checked["warnings"], warnings);
    assert!(checked["not_modeled"].to_string().contains("files of other tools"), "{checked}");
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "met");
}

#[cfg(unix)]
#[test]
fn links_and_pipes_neither_stop_nor_repeat_the_walk() {
    let repository = healthy();
    let (root, expected) = (repository.0.path(), repository.run("check .").1);
    for (target, link) in
        [("..", "k8s/up"), ("..", "k8s/again"), ("gone", "k8s/.#web.yaml"), ("self.yaml", "self.yaml"), ("/", "top")]
    {
        std::os::unix::fs::symlink(target, root.join(link)).expect("a link");
    }
    assert!(std::process::Command::new("mkfifo").arg(root.join("p.yaml")).status().expect("mkfifo").success());
    assert_eq!(repository.run("check .").1, expected);
}

#[test]
#[ignore = "slow"]
fn input_that_is_not_read_is_open_until_it_is_excluded() {
    let api = workload("api", 1);
    for (file, text) in [
        (".deploy/api.yaml", api.clone()),
        ("api.yaml.j2", api.clone()),
        ("api.yaml", api.replace("replicas: 1", "replicas: {{ replicas }}")),
        ("dump.json", "Error from server (Forbidden): pods is forbidden\n".to_owned()),
    ] {
        let repository = healthy();
        repository.write_in("", &[(file, &text)]);
        assert_eq!(repository.unjudged("."), ["unread-file"], "{file}");
        assert!(repository.unjudged(&format!(". --exclude {file}")).is_empty(), "{file}");
        repository.write_in("", &[(".ekssimignore", &format!("# not deployed\n/{file}\n"))]);
        assert!(repository.unjudged(".").is_empty(), "{file}");
    }
}

#[test]
#[ignore = "slow"]
fn filename_keeps_its_depth_and_is_open_beside_unread_manifests() {
    let repository = healthy();
    repository.write_in("", &[("k8s/team/api.yaml", &workload("api", 3)), (".gitignore", "k8s/team\n")]);
    assert_eq!(repository.verdict(&format!("{AUDIT} -f cluster.yaml -f k8s")), "open");
    assert_eq!(repository.replicas("."), ["3", "3"]);
}

#[test]
#[ignore = "slow"]
fn found_object_without_a_kind_fails_the_check_and_leaves_the_rest_judged() {
    let repository = healthy();
    repository.write_in("", &[("k8s/api.yaml", "apiVersion: apps/v1\nmetadata: {name: api}\n")]);
    let (code, _, errors) = repository.run("check .");
    assert!(code == 2 && errors.contains("k8s/api.yaml:1"), "{errors}");
    repository.assert_prints(&format!("{AUDIT} ."), &["OPEN", "k8s/api.yaml:1"]);
}

#[test]
#[ignore = "slow"]
fn damaged_manifest_or_setting_is_an_error_with_its_line() {
    for (file, text, place) in [
        ("k8s/api.yaml", "apiVersion: apps/v1\nkind: Deployment\nmetadata: name: api\n", "k8s/api.yaml:3"),
        ("calls.toml", "[[calls]]\nfrom = \"web\"\nto = \"carts\"\n", "calls.toml:3"),
        ("calls.toml", "[[calls]]\nfrom = \n", "calls.toml:2"),
        ("typo.toml", "[[deploymnts]]\nname = \"web\"\n", "typo.toml:1"),
        ("typo.toml", "[[deployments]]\nname = \"web\"\nreplcas = 7\n", "typo.toml:3"),
        ("limits.toml", "[service_limits]\npublik = \"5s\"\n", "limits.toml:2"),
        (".ekssimignore", "docs\na[\n", ".ekssimignore:2"),
    ] {
        let repository = healthy();
        repository.write_in("", &[(file, text)]);
        for command in ["check", AUDIT] {
            let (code, _, errors) = repository.run(&format!("{command} ."));
            assert!(code == 2 && errors.contains(place), "{command}, {text}: {errors}");
        }
    }
}

#[test]
fn check_reads_any_file_that_audit_reads() {
    let repository = Repository::of(&[
        ("all.out", &workload("web", 3)),
        ("both.yaml", &format!("{CLUSTER}---\napiVersion: v1\nkind: Servcie\nmetadata: {{name: web}}\n")),
    ]);
    assert_eq!(repository.run("check all.out"), repository.run("check -f all.out"));
    assert_eq!(repository.run("check both.yaml").0, 2);
}

#[test]
#[ignore = "slow"]
fn file_of_a_file_manager_does_not_block_the_results() {
    let repository = healthy();
    let command = "run steady-state . --replications 1 --sensitivity off --out results";
    assert_eq!(repository.run(command).0, 0);
    repository.write_in("results", &[(".DS_Store", "")]);
    assert_eq!(repository.run(command).0, 0);
}

#[test]
#[ignore = "slow"]
fn import_sweep_and_compare_take_a_directory() {
    let repository = healthy();
    assert_eq!(repository.run("import .").1, repository.run("import -R -f .").1);
    for command in ["sweep steady-state . nodes=3,4", "compare steady-state . --try nodes=4"] {
        let result = repository.json(&format!("{command} --replications 1"));
        assert_eq!(result["scope"]["cluster"], "shop", "{command}");
    }
    assert!(repository.run("run .").2.contains("ekssim run zone-outage ."));
}
