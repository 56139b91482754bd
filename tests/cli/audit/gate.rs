//! Tests that the audit is a stable gate. `EKSSIM_AUDIT_SEEDS=50` tests that many seeds, and prints the exit codes.
//! `--include-ignored` tests every cluster.

use super::{ONE_PUBLIC_REPLICA, audit, deciding, weakness};
use crate::support::{TestDir, program};
use crate::sweeps::sweep_length;
use serde_json::Value;

const NODES: &str = "[network]\nnat = 'HighlyAvailable'\naccess = 'public-and-private'\n[cluster]\nregion = 'eu-west-1'\n\
                     [[cluster.node_groups]]\nname = 'general'\ndesired = 6\nmax = 9\nprivate = true\n";
const PUBLIC: &str = "[[load_balancers]]\nname = 'web'\n";
const SPREAD: &str =
    "topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', node_taints_policy = 'Honor' }]\n";

/// Returns clusters whose harm depends on the placement, each with its name and its healthy twin.
fn clusters() -> Vec<(&'static str, String, String)> {
    let web = |nodes: &str, keys: &str, rest: &str| format!("{nodes}[[deployments]]\nname = 'web'\n{keys}{rest}");
    let healthy_web = format!("replicas = 3\n{SPREAD}pdb_max_unavailable = '1'\n");
    let limit = "[service_limits]\nother = '10m'\n";
    let one_nat = NODES.replace("HighlyAvailable", "Single").replace("public-and-private", "public");
    let spot = format!("{NODES}[[cluster.node_groups]]\nname = 'spot'\ndesired = 6\nspot = true\n");
    let slow = "readiness_initial_delay = '90s'\n";
    let on_demand = "node_selector = { 'eks.amazonaws.com/nodegroup' = 'general' }\n";
    let pair = format!("replicas = 2\n{SPREAD}{slow}");
    let protected = format!("{pair}pdb_max_unavailable = '1'\n");
    let quorum =
        "replicas = 3\nkind = 'StatefulSet'\nvolume = '1Gi'\navailability = 'quorum'\npdb_max_unavailable = '1'\n";
    let gathered = "preferred_nodes = ['50: topology.kubernetes.io/zone in eu-west-1a,eu-west-1b']\n";
    vec![
        ("subnet cut", web(NODES, "replicas = 1\n", limit), web(NODES, &healthy_web, limit)),
        ("one NAT gateway", web(&one_nat, &healthy_web, ""), web(NODES, &healthy_web, "")),
        ("no budget", web(NODES, &pair, PUBLIC), web(NODES, &protected, PUBLIC)),
        (
            "Spot",
            web(&spot, &format!("replicas = 1\n{slow}"), "[service_limits]\nother = '3m'\n"),
            web(&spot, &format!("{healthy_web}{on_demand}"), limit),
        ),
        ("quorum", web(NODES, &format!("{quorum}{gathered}"), ""), web(NODES, &format!("{quorum}zone_skew = 1\n"), "")),
    ]
}

fn seed_count() -> u32 {
    std::env::var("EKSSIM_AUDIT_SEEDS").map_or(1, |count| count.parse().expect("a number of seeds"))
}

#[test]
#[ignore = "slow"]
fn frequent_harm_fails_every_seed_and_healthy_twins_pass() {
    let mut wrong = Vec::new();
    for (name, weak, twin) in clusters().into_iter().take(sweep_length(1, usize::MAX)) {
        let dir = TestDir::new();
        let seeds_with = |toml: &str, expected: i32| {
            dir.write("cluster.toml", toml);
            let has_code = |seed: &u32| audit(&dir, &format!("-f cluster.toml --no-fixes --seed {seed}")).0 == expected;
            (1..=seed_count()).filter(has_code).count() as u32
        };
        let (failing, passing) = (seeds_with(&weak, 99), seeds_with(&twin, 0));
        println!("{name}: {failing} seeds fail, and {passing} pass for its twin");
        wrong.extend((failing < seed_count() - seed_count() / 50 || passing < seed_count()).then_some(name));
    }
    assert_eq!(wrong, [""; 0]);
}

#[test]
#[ignore = "slow"]
fn healthy_twins_pass_with_ordinary_measured_usage() {
    let usage = "memory = '256Mi'\nmemory_limit = '512Mi'\nmemory_used = '200Mi'\nanswers_after = '8s'\n\
                 liveness_probe = { period = '10s' }\n";
    let measured =
        "[[measured]]\nname = 'web'\ncpu = '90m'\npeak_cpu = '200m'\nmemory = '200Mi'\npeak_memory = '240Mi'\n";
    for (name, _, twin) in clusters().into_iter().take(sweep_length(1, usize::MAX)) {
        let dir = TestDir::new();
        let twin = twin.replace("[[deployments]]\n", &format!("[[deployments]]\n{usage}"));
        dir.write("cluster.toml", &format!("{twin}{measured}"));
        let (code, result) = audit(&dir, &format!("-f cluster.toml --no-fixes --replications {}", sweep_length(2, 6)));
        let incidents = result["audit"]["incidents"].to_string();
        assert!(incidents.contains("memory-growth") && incidents.contains("slow-start"), "{name}: {incidents}");
        assert_eq!((code, &result["verdict"]), (0, &"met".into()), "{name}: {}", result["answer"]);
    }
}

#[test]
#[ignore = "slow"]
fn order_of_documents_changes_nothing() {
    let dir = TestDir::new();
    let mut documents = Vec::new();
    for name in ["web", "api", "cart"] {
        documents.push(format!(
            "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  replicas: 1\n  \
             selector: {{matchLabels: {{app: {name}}}}}\n  template:\n    metadata: {{labels: {{app: {name}}}}}\n    \
             spec: {{containers: [{{name: app, image: app}}]}}\n"
        ));
        documents.push(format!(
            "apiVersion: v1\nkind: Service\nmetadata: {{name: {name}}}\n\
             spec: {{type: LoadBalancer, selector: {{app: {name}}}, ports: [{{port: 80}}]}}\n"
        ));
    }
    dir.write("cluster.toml", NODES);
    let findings = |documents: &[String]| {
        dir.write("apps.yaml", &documents.join("---\n"));
        let mut findings =
            audit(&dir, "-f cluster.toml -f apps.yaml --replications 1 --no-fixes").1["audit"]["findings"].take();
        // An explanation has the line of its workload.
        findings.as_array_mut().expect("a list").iter_mut().for_each(|finding| _ = finding["explanation"].take());
        findings
    };
    let in_order = findings(&documents);
    assert!(in_order.as_array().is_some_and(|all| all.len() > 3), "{in_order}");
    let shown = dir.run("show steady-state -f apps.yaml --set deployments.0.replicas=7").1;
    assert!(
        shown.lines().any(|line| line.contains("web") && line.contains('7')),
        "an index counts in the file: {shown}"
    );
    documents.reverse();
    assert_eq!(findings(&documents), in_order);
}

#[test]
#[ignore = "slow"]
fn accept_all_passes_today_and_fails_on_a_new_weakness() {
    let dir = TestDir::new();
    dir.write("cluster.toml", ONE_PUBLIC_REPLICA);
    dir.write("limits.toml", "# ours\n[service_limits]\nother = '15m'\n");
    let arguments = "-f cluster.toml -f limits.toml --replications 1 --no-fixes";
    assert_eq!(audit(&dir, &format!("{arguments} --accept-all limits.toml")).0, 0);
    let limits = dir.read("limits.toml");
    assert!(limits.starts_with("# ours\n") && limits.contains("\"single-replica:default/web\" = "), "{limits}");

    for (flag, is_listed) in [("", true), ("--omit-accepted", false)] {
        let (code, text, _) = dir.run(&format!("audit {arguments} --format sarif --out out {flag}"));
        let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("JSON");
        assert_eq!((code, &result["verdict"]), (0, &"met".into()), "{}", result["answer"]);
        let log: Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!(!log["runs"][0]["results"].as_array().expect("a list").is_empty(), is_listed);
        assert_eq!(text.contains("single-replica:default/web"), is_listed, "{text}");
    }

    dir.write("new.toml", "[[deployments]]\nname = 'api'\nreplicas = 1\n[[load_balancers]]\nname = 'api'\n");
    assert_eq!(deciding(&audit(&dir, &format!("{arguments} -f new.toml")).1), ["single-replica:default/api"]);
}

#[cfg(unix)]
const ACCEPT_ALL: &str = "audit -f cluster.toml -f limits.toml --replications 1 --no-fixes --accept-all limits.toml";

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn accept_all_keeps_a_limits_file_that_it_cannot_write_whole() {
    let dir = TestDir::new();
    let limits = format!("{}[service_limits]\nother = '15m'\n", format!("#{:999}\n", "").repeat(3000));
    dir.write("cluster.toml", ONE_PUBLIC_REPLICA);
    dir.write("limits.toml", &limits);
    // A file may have 1 or 2 MiB, depending on the shell. That is enough for the results, but not for the limits.
    let script = format!("trap '' XFSZ; ulimit -f 2048; exec \"$0\" {ACCEPT_ALL}");
    let mut command = assert_cmd::Command::new("sh");
    command.current_dir(dir.path()).args(["-c", &script]).arg(program());
    let (code, _, err) = crate::support::capture_output(command);
    assert!(code == 1 && err.contains("cannot write limits.toml"), "{err}");
    assert!(dir.read("limits.toml") == limits);
    assert_eq!(dir.entries(), ["cluster.toml", "ekssim-out", "limits.toml"].map(std::path::PathBuf::from));
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn accept_all_follows_a_link_and_keeps_the_permissions() {
    use std::os::unix::fs::{PermissionsExt, symlink};
    let dir = TestDir::new();
    dir.write("cluster.toml", ONE_PUBLIC_REPLICA);
    dir.write("team.toml", "[service_limits]\nother = '15m'\n");
    let team = dir.path().join("team.toml");
    std::fs::set_permissions(&team, PermissionsExt::from_mode(0o640)).expect("our file");
    symlink(&team, dir.path().join("limits.toml")).expect("a link");
    assert_eq!(dir.run(ACCEPT_ALL).0, 0);
    assert!(dir.read("team.toml").contains("single-replica:default/web"));
    assert_eq!(team.metadata().expect("a file").permissions().mode() & 0o777, 0o640);
}

#[test]
fn accept_all_refuses_a_file_that_cannot_take_the_names() {
    let dir = TestDir::new();
    dir.write("cluster.toml", ONE_PUBLIC_REPLICA);
    dir.write("inline.toml", "service_limits = { other = '5m' }\n");
    for file in ["inline.toml", "apps.yaml", "nowhere/limits.toml"] {
        let (code, _, err) = dir.run(&format!("audit -f cluster.toml --accept-all {file}"));
        assert!(code == 2 && err.contains(&format!("--accept-all {file}: expected")), "{err}");
    }
    dir.write("unread.toml", "[service_limits]\nother = '1m'\n");
    assert!(dir.run("audit -f cluster.toml --accept-all unread.toml").2.contains("add -f unread.toml"));
}

#[test]
#[ignore = "slow"]
fn drain_of_both_replicas_is_named_after_the_missing_budget() {
    let dir = TestDir::new();
    let (_, weak, _) = clusters().swap_remove(2);
    dir.write("cluster.toml", &weak);
    let (_, result) = audit(&dir, "-f cluster.toml --no-fixes --replications 6");
    assert_eq!(weakness(&result, "no-disruption-budget:default/web")["decides"], true);
    dir.write("cluster.toml", &format!("{weak}[service_limits.accepted]\n'target-registration:default/web' = 'x'\n"));
    assert_eq!(audit(&dir, "-f cluster.toml --no-fixes --replications 6").0, 0);
}
