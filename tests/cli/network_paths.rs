//! `ekssim paths`: network reachability, as a table and as JSON.

use crate::support::{TestDir, data};
use serde_json::Value;

fn paths_command(rest: &str) -> String {
    format!("paths '{}' {rest}", data("small.toml"))
}

/// Runs a command and returns its stdout. Asserts exit code 0 and an empty stderr.
fn stdout_of(line: &str) -> String {
    let (code, out, err) = TestDir::new().run(line);
    assert_eq!((code, err.as_str()), (0, ""), "{line}");
    out
}

/// Parses the JSON output of `ekssim paths`, and returns the network paths at the first reported time.
fn parse_first_paths(text: &str) -> Vec<Value> {
    let json: Value = serde_json::from_str(text).expect("JSON");
    json["moments"][0]["paths"].as_array().expect("a list").clone()
}

#[test]
fn table_shows_the_hops_and_the_deciding_rule_of_each_path() {
    let out = stdout_of(&paths_command("--from general"));
    assert!(out.contains("At 0:02:59: endpoint access public, "), "just before the first step: {out}");
    for expected in [
        "nodes of general in a, b, c",
        "API endpoint (kubelet, ",
        " kube-proxy)",
        "internet gateway → NLB, public address",
        "publicAccessCidrs 0.0.0.0/0",
        "pods of general in a, b, c",
        "kubernetes Service, ",
        " 10.100.0.1:443",
        "EKS network interface",
        "AWS ec2, ecr.api, ecr.dkr, s3",
        "IPv4",
        "2 of 2",
        " ms",
    ] {
        assert!(out.contains(expected), "{expected} is missing in\n{out}");
    }
    assert!(!out.contains('\u{1b}') && !out.contains('\u{1}'), "unexpected color code or placeholder: {out}");
    assert!(out.lines().all(|line| line.chars().count() <= 100), "{out}");
}

#[test]
fn several_times_are_printed_in_chronological_order() {
    let out = stdout_of(&paths_command("--at end --at 3m --at 170s --closed"));
    let moments: Vec<&str> = out.lines().filter(|line| line.starts_with("At ")).collect();
    assert_eq!(moments.len(), 3);
    for (moment, prefix) in moments.iter().zip(["At 0:02:50", "At 0:03:00", "At 0:12:00"]) {
        assert!(moment.starts_with(prefix), "{moment}");
    }
    let [before, _, _] = ["At 0:02:50", "At 0:03:00", "At 0:12:00"].map(|at| out.find(at).expect("a snapshot"));
    let (healthy, failed) = out[before..].split_once("At 0:03:00").expect("two snapshots");
    assert!(!healthy.contains("because"), "nothing is closed before: {healthy}");
    assert!(failed.contains("because zone eu-west-1a is unreachable"), "{failed}");
    assert!(failed.contains("fix     wait for zone eu-west-1a to recover"), "{failed}");
}

#[test]
fn json_has_every_field_of_every_flow_in_a_stable_order() {
    let out = stdout_of(&paths_command("--format json --seed 3"));
    assert_eq!(out, stdout_of(&paths_command("--format json --seed 3")));
    let json: Value = serde_json::from_str(&out).expect("JSON");
    let keys = |value: &Value| value.as_object().expect("an object").keys().cloned().collect::<Vec<_>>();
    let sorted = |names: &[&str]| {
        let mut names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        names.sort();
        names
    };
    assert_eq!(
        keys(&json),
        sorted(&["schema", "scenario", "cluster", "seed", "replication", "case", "moments"]),
        "the keys match those listed in --help"
    );
    assert_eq!(keys(&json["moments"][0]), sorted(&["at_s", "endpoint_access", "paths"]));
    let fields = ["flow", "from", "to", "nodes", "family", "open", "addresses", "way", "decided_by", "opened_by"];
    let flows = parse_first_paths(&out);
    for flow in &flows {
        assert_eq!(keys(flow), sorted(&[&fields[..], &["round_trip_s"]].concat()));
        assert_eq!(flow["open"], flow["opened_by"] == "", "{flow}");
        assert!(!flow["decided_by"].as_str().expect("a string").is_empty(), "{flow}");
    }
    let kinds: Vec<&str> = flows.iter().map(|flow| flow["flow"].as_str().expect("a string")).collect();
    for kind in ["endpoint", "service", "kubelet", "aws", "pods"] {
        assert!(kinds.contains(&kind), "{kind}");
    }
    assert!(!kinds.contains(&"webhook"), "the cluster has none");
    assert_eq!((json["schema"].as_u64(), json["seed"].as_u64()), (Some(1), Some(3)));
}

#[test]
fn paths_are_filtered_by_the_from_and_closed_flags() {
    let admin = parse_first_paths(&stdout_of(&paths_command("--format json --from ADMIN")));
    assert_eq!(admin.len(), 2, "the endpoint, and the API of EKS");
    assert!(admin.iter().all(|flow| flow["from"] == "admin"));
    assert_eq!(parse_first_paths(&stdout_of(&paths_command("--format json --closed"))), [] as [Value; 0]);
    assert!(!parse_first_paths(&stdout_of(&paths_command("--format json --closed --at 4m"))).is_empty());
}

#[test]
fn variant_flag_selects_a_variant() {
    let line = format!("paths '{}' --variant", data("variants.toml"));
    assert!(stdout_of(&format!("{line} '10 s' --closed")).contains("At 0:"));
    let (code, _, err) = TestDir::new().run(&format!("{line} '11 s'"));
    assert_eq!(code, 2);
    assert!(err.contains("did you mean 10 s"), "{err}");
}

#[test]
#[ignore = "slow"]
fn invalid_times_and_names_exit_with_2_and_suggest_valid_values() {
    for (rest, words) in [
        ("--at 13m", "the run ends at 12m"),
        ("--at tomorrow", "or end"),
        ("--at -1s", "-1s"),
        ("--from admn", "did you mean admin"),
        ("--from nobody", "The sources are control plane, nodes, pods, general, admin"),
        ("--format xml", "xml"),
        ("--set etcd.election_timeout=90s", "expected 10ms to 50s"),
    ] {
        let (code, out, err) = TestDir::new().run(&paths_command(rest));
        assert_eq!((code, out.as_str()), (2, ""), "{rest}: {err}");
        assert!(err.contains(words), "{rest}: {err}");
    }
}

#[test]
#[ignore = "slow"]
fn report_draws_the_vpc_and_lists_each_client_with_its_location() {
    let dir = TestDir::new().with_pages();
    let (code, ..) = dir.run(&format!("run '{}' --replications 1 --out out", data("small.toml")));
    assert_eq!(code, 0);
    let page = dir.read("out/report.html");
    for expected in [
        "id=\"network\"",
        "svg class=\"vpc-drawing\"",
        "Clients by location",
        "on the internet",
        "At 0:00:00, at the start of the run: endpoint access public",
        "when the most network paths were blocked",
        "nodes of general in eu-west-1a: API server unreachable from 0:03:",
        "Endpoint access at the start",
        "one, in a",
        "Private endpoint behavior (inferred, not documented by AWS)",
    ] {
        assert!(page.contains(expected), "{expected} is missing");
    }
    let record: Value = serde_json::from_str(&dir.read("out/record.json")).expect("JSON");
    assert_eq!(record["records"][0]["places"][0]["name"], "admin");
}

#[test]
#[ignore = "slow"]
fn objectives_accept_client_names_and_suggest_the_nearest() {
    let dir = TestDir::new();
    let small = std::fs::read_to_string(data("small.toml")).expect("readable");
    dir.write("good.toml", &small.replace("\"api.availability\"", "\"client.admin.availability\""));
    let (code, out, err) = dir.run("run good.toml --quiet --replications 1 --out out");
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(out.contains("client.admin.availability"), "{out}");
    dir.write("wrong.toml", &small.replace("\"api.availability\"", "\"client.admn.outage\""));
    let (code, _, err) = dir.run("run wrong.toml");
    assert_eq!(code, 2);
    assert!(err.contains("did you mean client.admin.outage"), "{err}");
}

#[test]
#[ignore = "slow"]
fn rule_for_the_group_of_a_declared_client_admits_it_after_the_switch() {
    let dir = TestDir::new();
    assert_eq!(dir.run("init --rate 5/s").0, 0);
    let client = "[[clients]]\nname = 'bastion'\nclass = 'admin'\nplace = 'vpc'\n";
    let rule = "[[network.security_groups]]\nname = 'ControlPlaneSecurityGroup'\ninbound = ['443 from bastion-sg']\n";
    for (access, expected) in [(client.to_owned(), 99), (format!("{client}{rule}"), 0)] {
        dir.write("access.toml", &access);
        let (code, out, err) = dir.run("run private-endpoint-switch design.toml access.toml --replications 2 --brief");
        assert_eq!(code, expected, "{access}: {out}{err}");
    }
}
