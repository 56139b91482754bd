//! Tests commands on the user's own cluster and manifest files: `-f`, `--set`, `import`, `compare` and `advise`.

use crate::support::{TestDir, capture_output};
use serde_json::Value;

const CLUSTER: &str = "[cluster]\nregion = \"eu-west-1\"\n[[cluster.node_groups]]\nname = \"workers\"\ninstance_type = \"m6i.xlarge\"\ndesired = 6\nprivate = true\n";
const WEB: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: { name: web, namespace: shop }\nspec:\n  replicas: 12\n  template:\n    spec:\n      containers:\n        - name: web\n          image: web:1\n          resources: { requests: { cpu: 500m, memory: 256Mi } }\n";

/// Returns a directory with two files. `cluster.toml` describes a cluster with a single NAT gateway, and `web.yaml`
/// holds a Deployment.
fn input_dir() -> TestDir {
    let dir = TestDir::new();
    dir.write("cluster.toml", CLUSTER);
    dir.write("web.yaml", WEB);
    dir
}

fn read_record(dir: &TestDir, out: &str) -> Value {
    serde_json::from_str(&dir.read(&format!("{out}/record.json"))).expect("a record is JSON")
}

#[test]
#[ignore = "slow"]
fn imported_scenario_gives_the_same_record_as_its_source_files() {
    let dir = input_dir();
    let (code, scenario, report) = dir.run("import -f cluster.toml -f web.yaml");
    assert_eq!(code, 0);
    assert!(report.starts_with("6 nodes of m6i.xlarge, 1 Deployment\n"), "{report}");
    dir.write("shop.toml", &scenario);
    dir.run("run az-failure -f cluster.toml -f web.yaml --replications 2 --quiet --out direct");
    dir.run("run az-failure -f shop.toml --replications 2 --quiet --out imported");
    let records = ["direct", "imported"].map(|out| {
        let mut record = read_record(&dir, out);
        // These contain the input file names.
        record["command"].take();
        record["prepared_answer"].take();
        let text = record.to_string();
        text.replace("cluster.toml", "FILE").replace("web.yaml:", "FILE:").replace("shop.toml", "FILE")
    });
    // The records cite input files by line number, and those numbers differ between `shop.toml` and the two original
    // files.
    let without_lines = |text: &str| -> String {
        let mut parts = text.split("FILE:");
        let first = parts.next().unwrap_or_default().to_owned();
        parts.fold(first, |all, part| all + part.trim_start_matches(|c: char| c.is_ascii_digit()))
    };
    assert_eq!(without_lines(&records[0]), without_lines(&records[1]));
}

#[test]
fn stdin_accepts_kubectl_list_output() {
    let dir = input_dir();
    let mut command = dir.ekssim("check -f cluster.toml -f -");
    command.write_stdin(format!("apiVersion: v1\nkind: List\nitems:\n- {}\n", WEB.trim_end().replace('\n', "\n  ")));
    let (code, out, err) = capture_output(command);
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(out.contains(": fine\n") && out.contains("6 nodes in 1 node group"), "{out}");
}

#[test]
#[ignore = "slow"]
fn missed_verdict_is_followed_by_its_cause() {
    let dir = input_dir();
    let (code, out, _) =
        dir.run("run az-failure -f cluster.toml -f web.yaml --quiet --replications 3 --sensitivity off");
    let unwrapped = out.replace("\n  ", " ");
    let first: Vec<&str> = unwrapped.lines().take(3).collect();
    assert_eq!(code, 99);
    assert!(first[1].starts_with("MISSED: ") && first[2].starts_with("why: "), "{first:?}");
    assert!(first[2].contains("NAT gateway") && first[2].contains("eu-west-1a"), "{first:?}");
}

#[test]
#[ignore = "slow"]
fn compare_lists_alternatives_and_advise_ranks_the_best_fix_first() {
    let dir = input_dir();
    let arguments = "az-failure -f cluster.toml -f web.yaml --set faults.0.zone=a --replications 6";
    let (code, out, _) = dir.run(&format!("compare {arguments} --try network.nat=HighlyAvailable --try nodes=7"));
    assert_eq!(code, 0);
    assert!(["as it is", "network.nat=HighlyAvailable", "nodes=7", "+ 68 USD"].iter().all(|text| out.contains(text)));
    let (code, out, _) = dir.run(&format!("advise {arguments}"));
    assert_eq!(code, 0);
    let rows: Vec<&str> = out.lines().filter(|line| line.ends_with(" USD")).collect();
    assert!(rows[0].contains("as it is") && rows[1].contains("add a NAT gateway"), "{out}");
    assert!(out.contains("fix: add a NAT gateway in each zone"), "{out}");
}

#[test]
#[ignore = "slow"]
fn invalid_alternatives_and_comparisons_are_rejected() {
    let dir = input_dir();
    for (line, message) in [
        ("compare az-failure --try network.natt=Single", "unknown key \"natt\"; did you mean nat"),
        ("compare az-failure", "az-failure: nothing to compare it with. Add --try PATH=VALUE"),
        ("compare az-failure scale-out-10x", "scale-out-10x: its duration or warm_up differs"),
        ("import -f nothing.yaml", "nothing.yaml: no such file"),
        ("run cluster.toml", "cluster.toml: expected a scenario, found a design"),
    ] {
        let (code, out, err) = dir.run(line);
        assert_eq!((code, out.as_str()), (2, ""), "{line}");
        assert!(err.contains(message), "{line}: {err}");
    }
}

#[test]
fn eksctl_file_from_stdin_can_be_checked_but_not_imported() {
    let dir = TestDir::new();
    let run_with_stdin = |line: &str| {
        let mut command = dir.ekssim(line);
        command.write_stdin(include_str!("../../examples/cluster.yaml"));
        capture_output(command)
    };
    let (code, out, err) = run_with_stdin("import -f -");
    assert_eq!((code, out.as_str()), (2, ""));
    assert!(err.contains("stdin: the scenario must refer to this eksctl file"), "{err}");
    let (code, out, _) = run_with_stdin("check -f -");
    assert!(code == 0 && out.contains("cluster shop"), "{out}");
}
