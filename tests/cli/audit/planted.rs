//! Plants weaknesses in healthy random clusters, and checks that `audit` finds them without being told the incident.
//!
//! `EKSSIM_AUDIT_CLUSTERS=200` tests that many clusters. `EKSSIM_AUDIT_EXHAUSTIVE=50` compares that many with
//! `--exhaustive`, and `EKSSIM_AUDIT_COMMANDS=50` repeats the findings of that many with another seed. The last
//! two need `--include-ignored`.

use super::{audit, findings_of, only_drops_requests};
use crate::support::TestDir;
use crate::sweeps::sweep_length;
use serde_json::Value;
use std::collections::BTreeSet;

const PUBLIC: &str = "[[load_balancers]]\nname = \"NAME\"\n";
const SPREAD: &str = "replicas = 3\ntopology_spread = [{ topology_key = \"topology.kubernetes.io/zone\", node_taints_policy = \"Honor\" }]\n";
const ON_OWN_NODES: &str = "node_selector = { team = \"NAME\" }\ntolerations = [\"team=NAME:NoSchedule\"]\n";
const OWN_GROUP: &str =
    "[[cluster.node_groups]]\nname = \"NAME\"\nlabels = { team = \"NAME\" }\ntaints = [\"team=NAME:NoSchedule\"]\n";
const OWN_POOL: &str =
    "[[node_pools]]\nname = \"NAME\"\nlabels = { team = \"NAME\" }\ntaints = [\"team=NAME:NoSchedule\"]\n";
const KARPENTER: &str = "[autoscaler]\nkind = \"karpenter\"\n";

/// A weakness to inject. `toml` has the keys of a workload with the placeholder name `NAME`, followed by any other
/// tables.
struct PlantedWeakness {
    kind: &'static str,
    toml: &'static [&'static str],
    /// The name prefix of an incident that the audit must report.
    incident: &'static str,
}

const fn plant(kind: &'static str, incident: &'static str, toml: &'static [&'static str]) -> PlantedWeakness {
    PlantedWeakness { kind, toml, incident }
}

const PLANTED_WEAKNESSES: [PlantedWeakness; 24] = [
    plant("public with one replica", "node-failure", &["replicas = 1\n", PUBLIC]),
    plant(
        "public in one zone",
        "zone-outage",
        &["replicas = 3\nnode_selector = { \"topology.kubernetes.io/zone\" = \"eu-west-1b\" }\n", PUBLIC],
    ),
    plant("one volume", "zone-outage", &["replicas = 1\nkind = \"StatefulSet\"\nvolume = \"10Gi\"\n"]),
    plant("Recreate", "rollout", &[SPREAD, "strategy = \"Recreate\"\nreadiness_initial_delay = \"90s\"\n", PUBLIC]),
    plant(
        "all unavailable",
        "rollout",
        &[SPREAD, "max_unavailable = \"100%\"\nreadiness_initial_delay = \"2m\"\n", PUBLIC],
    ),
    plant("budget blocks drains", "node-upgrade", &[SPREAD, "pdb_min_available = \"100%\"\n"]),
    plant(
        "quota blocks surge",
        "rollout",
        &[SPREAD, "namespace = \"NAME\"\n[[resource_quotas]]\nname = \"NAME\"\nnamespace = \"NAME\"\npods = 3\n"],
    ),
    plant(
        "database in one zone",
        "zone-outage",
        &[
            SPREAD,
            "[[dependencies]]\nname = \"NAME-db\"\ntype = \"rds\"\nzone = \"c\"\n[[calls]]\nfrom = \"NAME\"\nto = \"NAME-db\"\n",
        ],
    ),
    plant(
        "quorum of two",
        "zone-outage",
        &["replicas = 2\nkind = \"StatefulSet\"\nvolume = \"1Gi\"\navailability = \"quorum\"\n"],
    ),
    plant(
        "fixed primary",
        "zone-outage",
        &[SPREAD, "kind = \"StatefulSet\"\nvolume = \"1Gi\"\navailability = \"fixed-primary\"\n"],
    ),
    plant("slow failover", "zone-outage", &[SPREAD, "availability = \"failover\"\nfailover_time = \"4m\"\n", PUBLIC]),
    plant(
        "calls one replica",
        "node-failure",
        &[
            SPREAD,
            PUBLIC,
            "[[deployments]]\nname = \"NAME-backend\"\nreplicas = 1\n[[calls]]\nfrom = \"NAME\"\nto = \"NAME-backend\"\n",
        ],
    ),
    plant(
        "node group in one zone",
        "zone-outage",
        &["replicas = 2\n", ON_OWN_NODES, OWN_GROUP, "desired = 2\nzones = [\"a\"]\n"],
    ),
    plant("only Spot", "no-new-nodes", &[SPREAD, ON_OWN_NODES, OWN_GROUP, "desired = 3\nspot = true\n"]),
    plant("long toleration", "subnet-cut", &["replicas = 1\ntoleration_seconds = 3600\n"]),
    plant("slow start", "node-failure", &["replicas = 1\nreadiness_initial_delay = \"9m\"\n"]),
    plant("anti-affinity blocks surge", "rollout", &["replicas = 3\npod_anti_affinity = [\"NAME zone\"]\n"]),
    plant(
        "budget blocks drift",
        "node-upgrade",
        &[SPREAD, "pdb_max_unavailable = \"0\"\n", ON_OWN_NODES, OWN_POOL, KARPENTER],
    ),
    plant("fits no node", "steady-state", &["replicas = 2\ncpu = \"64\"\n"]),
    plant("no spare node", "no-new-nodes", &["replicas = 1\n", ON_OWN_NODES, OWN_POOL, KARPENTER]),
    plant(
        "no preStop",
        "rollout",
        &[SPREAD, "on_sigterm = \"exit\"\n", PUBLIC, "[[traffic]]\nname = \"NAME\"\nrate = \"5/s\"\n"],
    ),
    plant("needs the autoscaler", "controller-outage", &["replicas = 1\n", ON_OWN_NODES, OWN_POOL, KARPENTER]),
    plant("one node group", "group-loss", &[SPREAD, ON_OWN_NODES, PUBLIC, OWN_GROUP, "desired = 3\n"]),
    plant(
        "one proxy",
        "node-failure",
        &[
            SPREAD,
            "[[deployments]]\nname = \"NAME-proxy\"\nreplicas = 1\n[[load_balancers]]\nname = \"NAME-proxy\"\n[[calls]]\nfrom = \"NAME-proxy\"\nto = \"NAME\"\n",
        ],
    ),
];

/// Returns a number below `bound` that depends only on `cluster` and `purpose`.
fn draw(cluster: usize, purpose: &str, bound: usize) -> usize {
    let digest = sim_kernel::Digest::of_bytes(format!("{cluster}/{purpose}").as_bytes()).to_string();
    usize::from_str_radix(&digest[..7], 16).expect("hexadecimal digits") % bound
}

fn healthy_cluster(cluster: usize) -> String {
    let nodes = 6 + 3 * draw(cluster, "nodes", 2);
    let mut toml = format!(
        "[network]\nnat = \"HighlyAvailable\"\n[cluster]\nregion = \"eu-west-1\"\nzones = [\"a\", \"b\", \"c\"]\n\
         [[cluster.node_groups]]\nname = \"general\"\ninstance_type = \"m5.xlarge\"\ndesired = {nodes}\nmax = 20\n"
    );
    for index in 0..2 + draw(cluster, "services", 4) {
        let [replicas, cpu] = ["replicas", "cpu"].map(|purpose| draw(cluster, &format!("{purpose}{index}"), 4));
        toml += &format!(
            "[[deployments]]\nname = \"app{index}\"\nreplicas = {}\ncpu = \"{}m\"\n\
             topology_spread = [{{ topology_key = \"topology.kubernetes.io/zone\", node_taints_policy = \"Honor\" }}]\npdb_max_unavailable = \"1\"\n",
            3 + replicas,
            100 + 50 * cpu
        );
    }
    toml + &PUBLIC.replace("NAME", "app0")
}

/// Returns the one or two weaknesses to plant in a cluster. Together, the first 12 clusters cover every kind.
fn planted_weaknesses_of(cluster: usize) -> Vec<&'static PlantedWeakness> {
    let half = PLANTED_WEAKNESSES.len() / 2;
    let [first, second] = match cluster < half {
        true => [cluster, cluster + half],
        false => [
            draw(cluster, "first", PLANTED_WEAKNESSES.len()),
            draw(cluster, "second", 2 * half + half) % (PLANTED_WEAKNESSES.len() + half),
        ],
    };
    let has_autoscaler = |index: usize| PLANTED_WEAKNESSES[index].toml.contains(&KARPENTER);
    let fits =
        second < PLANTED_WEAKNESSES.len() && second != first && !(has_autoscaler(first) && has_autoscaler(second));
    [first].into_iter().chain(fits.then_some(second)).map(|index| &PLANTED_WEAKNESSES[index]).collect()
}

fn planted_cluster(cluster: usize) -> String {
    let tables = planted_weaknesses_of(cluster).into_iter().enumerate().map(|(index, plant)| {
        format!("[[deployments]]\nname = \"NAME\"\n{}", plant.toml.concat()).replace("NAME", &format!("weak{index}"))
    });
    healthy_cluster(cluster) + &tables.collect::<String>()
}

fn cluster_count(variable: &str, default: usize) -> usize {
    std::env::var(variable).map_or(default, |count| count.parse().expect("a number of clusters"))
}

/// Returns the options for a cluster of a sweep. The first one gets few placements, unless the whole sweep runs.
fn options_of(cluster: usize) -> &'static str {
    if cluster < sweep_length(1, 0) { "--no-fixes --replications 3" } else { "--no-fixes" }
}

fn audit_of(toml: &str, options: &str) -> (TestDir, Value) {
    let dir = TestDir::new();
    dir.write("cluster.toml", toml);
    let (_, result) = audit(&dir, &format!("-f cluster.toml {options}"));
    (dir, result)
}

#[test]
#[ignore = "slow"]
fn audit_finds_planted_weaknesses() {
    let (mut planted, mut missed) = (0, Vec::new());
    for cluster in 0..cluster_count("EKSSIM_AUDIT_CLUSTERS", sweep_length(1, PLANTED_WEAKNESSES.len() / 2)) {
        let has_fixes = cluster < sweep_length(0, PLANTED_WEAKNESSES.len() / 2);
        let (_, result) = audit_of(&planted_cluster(cluster), if has_fixes { "" } else { options_of(cluster) });
        for (index, plant) in planted_weaknesses_of(cluster).into_iter().enumerate() {
            let is_planted = |(service, incidents): &(String, String)| {
                service.contains(&format!("weak{index}")) && incidents.contains(plant.incident)
            };
            planted += 1;
            missed.extend((!findings_of(&result).iter().any(is_planted)).then_some((cluster, plant.kind)));
        }
    }
    println!("{} of {planted} found; missed: {missed:?}", planted - missed.len());
    assert!(
        missed.len() * 20 <= planted && missed.iter().all(|(cluster, _)| *cluster >= PLANTED_WEAKNESSES.len() / 2),
        "{missed:?}"
    );
}

#[test]
#[ignore = "slow"]
fn clusters_without_planted_weaknesses_have_no_finding() {
    for cluster in 0..cluster_count("EKSSIM_AUDIT_CLUSTERS", sweep_length(1, 3)) {
        let (_, result) = audit_of(&healthy_cluster(cluster), options_of(cluster));
        assert_eq!(findings_of(&result), BTreeSet::new(), "cluster {cluster}: {}", result["answer"]);
        assert_eq!(result["verdict"], "met", "cluster {cluster}: {}", result["answer"]);
    }
}

#[test]
#[ignore = "a long sweep"]
fn long_sweep_default_audit_finds_every_outage_of_an_exhaustive_audit() {
    let mut lost = Vec::new();
    for cluster in 0..cluster_count("EKSSIM_AUDIT_EXHAUSTIVE", 1) {
        let [quick, all] = ["--no-fixes", "--no-fixes --exhaustive"]
            .map(|options| findings_of(&audit_of(&planted_cluster(cluster), options).1));
        assert!(!all.is_empty());
        lost.extend(all.difference(&quick).map(|finding| (cluster, finding.clone())));
    }
    assert_eq!(lost, []);
}

#[test]
#[ignore = "a long sweep"]
fn long_sweep_commands_reproduce_their_findings_with_another_seed() {
    for cluster in 0..cluster_count("EKSSIM_AUDIT_COMMANDS", 1) {
        let (dir, result) = audit_of(&planted_cluster(cluster), "--no-fixes");
        let findings = result["audit"]["findings"].as_array().expect("a list");
        let commands: BTreeSet<&str> = findings
            .iter()
            .filter(|it| it["is_rare"] == false)
            .filter_map(|finding| finding["command"].as_str())
            .collect();
        assert!(!commands.is_empty());
        for command in commands {
            let arguments = command.strip_prefix("ekssim ").expect("a command");
            let (code, out, err) = dir.run(&format!("{arguments} --seed 7 --sensitivity off --brief"));
            assert_eq!(code, 99, "cluster {cluster}: {command}\n{out}{err}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn outage_near_its_limit_is_followed_into_other_placements() {
    // CoreDNS is back within a minute in the first placements, and takes longer in most others.
    let (_, result) = audit_of(&planted_cluster(10), "--no-fixes");
    let lost_dns = ("default/weak1".to_owned(), r#"["group-loss:general"]"#.to_owned());
    assert!(findings_of(&result).contains(&lost_dns), "{:?}", findings_of(&result));
    let weaknesses = result["audit"]["weaknesses"].as_array().expect("a list").iter();
    let names: Vec<&Value> = weaknesses
        .filter(|it| {
            !only_drops_requests(it) && it["is_rare"] == false && !it["effect"].to_string().contains("lacks replicas")
        })
        .map(|it| &it["name"])
        .collect();
    assert_eq!(names, ["slow-failover:default/weak0", "one-node-group:general", "one-node-group:weak1"]);
}

#[test]
#[ignore = "slow"]
fn outage_too_rare_to_fail_ekssim_run_is_listed_but_does_not_decide() {
    // Zone rebalancing evicts all replicas of weak0 together in about 1 placement of 10. In as many others it loses time.
    let (_, result) = audit_of(&planted_cluster(20), "--no-fixes --set service_limits.time_lost.public=none");
    assert!(findings_of(&result).iter().all(|(_, incidents)| incidents.contains("rollout")), "{}", result["answer"]);
    assert!(result["answer"].to_string().contains("Some placements harm default/weak0"), "{}", result["answer"]);
    let findings = result["audit"]["findings"].as_array().expect("a list").iter();
    let mut findings = findings.flat_map(|it| it["other_causes"].as_array().into_iter().flatten().chain([it]));
    assert!(findings.any(|it| it["service"] == "default/weak0" && it["is_rare"] == true && it["decides"] == false));
}
