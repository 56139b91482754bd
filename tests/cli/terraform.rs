//! Tests Terraform files as input. They must give the same results as eksctl files. Advice must name Terraform resource
//! addresses, and no output may contain a secret.

use crate::support::{TestDir, data};
use std::fs;
use std::path::Path;

const WEB: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  replicas: 6\n  \
    selector: {matchLabels: {app: web}}\n  template:\n    metadata: {labels: {app: web}}\n    \
    spec: {containers: [{name: web, image: web:1, resources: {requests: {cpu: 500m, memory: 256Mi}}}]}\n";
/// An outage of zone a, which has the only NAT gateway. The nodes need that gateway to reach the public API server
/// endpoint.
const OUTAGE: &str = "duration = \"12m\"\nclients = []\n[[faults]]\nkind = \"zone.power_loss\"\nzone = \"a\"\nat = \"1m\"\n\
    [objectives]\n\"workload.web.recovery\" = \"<= 8m\"\n";
const TERRAFORM_INPUT_FLAGS: &str = "-f eks.tfstate -f vpc.tfstate -f web.yaml";
const NODE_GROUP_LOCATION: &str = "eks.tfstate: module.eks.module.group[\"general\"].aws_eks_node_group.this";

fn input_dir() -> TestDir {
    let dir = TestDir::new();
    for name in ["eks.tfstate", "vpc.tfstate", "eksctl.yaml"] {
        fs::copy(data(&format!("terraform/{name}")), dir.path().join(name)).expect("a fixture");
    }
    dir.write("web.yaml", WEB);
    dir.write("outage.toml", OUTAGE);
    dir
}

/// Returns the concatenated text of all files in `folder`, recursively.
fn read_all_files(folder: &Path) -> String {
    let read = |entry: std::io::Result<fs::DirEntry>| {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            read_all_files(&path)
        } else {
            String::from_utf8_lossy(&fs::read(path).expect("a file")).into_owned()
        }
    };
    fs::read_dir(folder).expect("a directory").map(read).collect()
}

#[test]
#[ignore = "slow"]
fn terraform_and_eksctl_give_the_same_results() {
    let dir = input_dir();
    for (zone, code) in [("a", 99), ("b", 0)] {
        dir.write("outage.toml", &OUTAGE.replace("\"a\"", &format!("\"{zone}\"")));
        let verdict = |files: &str| {
            let (found, out, err) =
                dir.run(&format!("run outage.toml {files} --no-jitter --replications 1 --sensitivity off"));
            assert_eq!(found, code, "{out}{err}");
            out.lines().filter(|line| line.contains("recovery")).map(str::to_owned).collect::<Vec<_>>()
        };
        let terraform_verdict = verdict(TERRAFORM_INPUT_FLAGS);
        assert!(!terraform_verdict.is_empty());
        assert_eq!(terraform_verdict, verdict("-f eksctl.yaml -f web.yaml"));
    }
}

#[test]
#[ignore = "slow"]
fn no_secret_reaches_an_output_and_advice_names_the_resource() {
    let dir = input_dir().with_pages();
    let commands = [
        "check".to_owned(),
        "import".to_owned(),
        "run outage.toml --replications 1 --sensitivity off --out out/run".to_owned(),
        "advise outage.toml --no-jitter --replications 2 --patch out/fix".to_owned(),
    ];
    fs::create_dir(dir.path().join("out")).expect("writable");
    for command in commands {
        let (code, out, err) = dir.run(&format!("{command} {TERRAFORM_INPUT_FLAGS}"));
        assert!(code != 2 && !out.contains("planted") && !err.contains("planted"), "{command}: {out}{err}");
    }
    assert!(!read_all_files(&dir.path().join("out")).contains("planted"));
    let guide = dir.read("out/fix/README.md");
    assert!(guide.contains("Change it in Terraform (") && guide.contains(".tfstate: module."), "{guide}");
}

#[test]
fn check_names_the_resource_and_cluster_flag_rejects_terraform_state() {
    let dir = input_dir();
    let (_, out, err) = dir.run("check -f eks.tfstate");
    assert!(out.contains("\n  module.eks.module.group[\"general\"].aws_eks_node_group.this: subnets: "), "{out}{err}");
    let (code, _, err) = dir.run("run az-failure --cluster eks.tfstate");
    assert!(code == 2 && err.contains("found a Terraform plan or state; pass it with -f"), "{err}");
}

#[test]
#[ignore = "slow"]
fn size_names_the_resource_and_its_attribute() {
    let dir = input_dir();
    dir.write("outage.toml", &OUTAGE.replace("\"a\"", "\"b\""));
    let (_, out, err) =
        dir.run(&format!("size outage.toml {TERRAFORM_INPUT_FLAGS} --nodes 4..4 --no-jitter --replications 2"));
    let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains(&format!("{NODE_GROUP_LOCATION}: desired_size 6 → 4")), "{out}{err}");
}
