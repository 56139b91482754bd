//! `--patch`: the diffs of the user's files, applied with git, and the reuse of a stored audit.

use crate::support::TestDir;
use std::process::Command;

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\n\
    managedNodeGroups:\n- {name: general, desiredCapacity: 3, privateNetworking: true}\n";
const SERVICE: &str = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\n\
    spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80}]}\n";
const WEB: &str = "# planted
apiVersion: apps/v1
kind: Deployment
metadata: {name: 'web'}
spec:
    replicas: 1
    selector: {matchLabels: {app: web}}
    template:
        metadata: {labels: {app: web}}
        spec:
            containers:
              - name: web
                image: web:1
                env:
                  - {name: TOKEN, value: planted}
";
const JSON: &str = r#"{
  "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
  "spec": {
    "replicas": 1,
    "selector": {"matchLabels": {"app": "web"}},
    "template": {
      "metadata": {"labels": {"app": "web"}},
      "spec": {
        "containers": [{
          "name": "web",
          "image": "web:1",
          "args": ["planted"]}]
      }}}
}"#;
const INCIDENT: &str = "steady-state --fault node.stop,deployment=web --replications 1";
const AUDIT: &str = "audit -f in --replications 1 --brief";

fn input_dir(files: &[(&str, &str)]) -> TestDir {
    let dir = TestDir::new();
    std::fs::create_dir(dir.path().join("in")).expect("writable");
    files.iter().for_each(|(name, text)| dir.write(&format!("in/{name}"), text));
    dir
}

fn dir_with_workload(text: &str) -> TestDir {
    input_dir(&[("cluster.yaml", CLUSTER), ("service.yaml", SERVICE), ("my web.yaml", text)])
}

fn apply_diffs(dir: &TestDir) {
    let diff = dir.read("fix/manifests.diff");
    assert!(!diff.contains("planted"), "{diff}");
    let git =
        Command::new("sh").args(["-c", "git apply fix/*.diff"]).current_dir(dir.path()).output().expect("a shell");
    assert!(git.status.success(), "{git:?}\n{diff}");
}

#[test]
#[ignore = "slow"]
fn applied_diff_meets_the_objective_and_keeps_all_other_lines() {
    let list = format!("apiVersion: v1\nkind: List\nitems:\n- {}", WEB.replace('\n', "\n  ").trim_end());
    let secret = format!("{WEB}---\nstringData: {{a: planted}}\napiVersion: v1\nkind: Secret\nmetadata: {{name: a}}\n");
    for before in
        [WEB, &WEB.trim_end().replace('\n', "\r\n"), &list, &secret, JSON, &format!("---\n{}", JSON.replace('"', ""))]
    {
        let dir = dir_with_workload(before);
        dir.run(&format!("advise {INCIDENT} -f in --patch fix --only single-replica"));
        let readme = dir.read("fix/README.md");
        assert!(readme.contains("\n    git apply fix/manifests.diff\n"), "{before}\n{readme}");
        assert!(readme.contains("| weakness | edit | effect"), "{readme}");
        apply_diffs(&dir);
        let after = dir.read("in/my web.yaml");
        let mut lines = after.split_inclusive('\n');
        let mut kept = before.split_inclusive('\n').filter(|line| !line.contains("replicas"));
        assert!(kept.all(|old| lines.any(|new| new == old)), "{after}");
        assert_eq!(dir.run(&format!("run {INCIDENT} -f in --sensitivity off")).0, 0, "{after}");
    }
}

/// A comparison whose time doubles with each level would not end.
#[test]
#[ignore = "slow"]
fn file_with_a_deep_schema_gets_its_diff() {
    let schema = format!("{}{{type: string}}{}", "{properties: ".repeat(50), "}".repeat(50));
    let definition = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: deep}";
    let dir = dir_with_workload(&format!("{definition}\nspec: {schema}\n---\n{WEB}"));
    dir.run(&format!("advise {INCIDENT} -f in --patch fix --only single-replica"));
    apply_diffs(&dir);
    assert!(dir.read("in/my web.yaml").contains("replicas: 2"));
}

#[test]
#[ignore = "slow"]
fn readme_names_the_changes_that_get_no_diff() {
    for (old, new, reason) in [
        ("replicas: 1", "replicas: 1 # planted-4f9a", "may be secret"),
        ("# planted", "# Source: shop/templates/web.yaml", "rendered output"),
        ("'web'", "web, uid: a", "a cluster's state"),
        ("replicas: 1", "<<: {replicas: 1}", "anchors"),
    ] {
        let dir = dir_with_workload(&WEB.replace(old, new));
        dir.run(&format!("advise {INCIDENT} -f in --patch fix --only single-replica"));
        let readme = dir.read("fix/README.md");
        assert!(readme.lines().any(|it| it.contains(reason) && it.contains("deployment-web.yaml")), "{readme}");
        assert!(!dir.path().join("fix/manifests.diff").exists(), "{new}");
    }
}

#[test]
#[ignore = "slow"]
fn stored_audit_gives_the_same_screen_and_diffs_which_apply_to_one_file() {
    let text = [CLUSTER, WEB, SERVICE].join("---\n");
    let [fresh, stored] = [(); 2].map(|()| input_dir(&[("all.yaml", &text)]));
    stored.run(AUDIT);
    let command = format!("{AUDIT} --patch fix/");
    assert_eq!(stored.run(&command), fresh.run(&command));
    for file in ["fix/README.md", "fix/manifests.diff", "fix/eksctl.diff", "fix/.ekssim-files"] {
        assert_eq!(stored.read(file), fresh.read(file));
    }
    apply_diffs(&stored);
    assert_eq!(stored.run("check -f in").0, 0);
}

#[test]
#[ignore = "slow"]
fn stored_audit_is_used_only_for_the_same_input_and_options() {
    let dir = dir_with_workload(WEB);
    let (_, screen, _) = dir.run(&format!("{AUDIT} --out out"));
    assert!(screen.contains("--patch fix/ --out out"), "{screen}");
    let marked = dir.read("out/result.json").replace("What can take each service down", "Stored title");
    let is_reused = |options: &str| {
        dir.write("out/result.json", &marked);
        let (code, _, err) = dir.run(&format!("{AUDIT} --patch fix/ --out out {options}"));
        assert_eq!(code, 99, "{err}");
        dir.read("out/result.json").contains("Stored title")
    };
    assert!(is_reused("--threads 1"));
    assert!(!is_reused("--seed 2"));
    assert!(!is_reused("--omit-accepted"));
    dir.write("in/my web.yaml", &WEB.replace("# planted", "# edited"));
    assert!(!is_reused(""));
}

#[test]
#[ignore = "slow"]
fn diff_lands_in_its_object_with_a_namespace_option_and_after_the_file_has_grown() {
    let appended = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: notes}\ndata:\n  text: |\n    last\n";
    for option in ["", "--namespace shop"] {
        let dir = dir_with_workload(WEB);
        dir.run(&format!("{AUDIT} {option} --patch fix --only single-replica"));
        dir.write("in/my web.yaml", &format!("{WEB}{appended}"));
        apply_diffs(&dir);
        let after = dir.read("in/my web.yaml");
        let (workload, rest) = after.split_once(appended).expect("the ConfigMap stays");
        assert!(workload.contains("topologySpreadConstraints"), "{after}");
        assert!(rest.is_empty() || rest.starts_with("---"), "{after}");
        assert!(!after.contains("namespace"), "{after}");
    }
}
