//! Tests the models that named architectures and `run_on_fargate` give, and which files they belong to.

use scenarios::{Extras, Filenames, Request, import, load_model};
use sim_eks::Model;
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::NodeGroup;

const WEB: &str = "[[deployments]]\nname = 'web'\nreplicas = 2\n";
const GROUP: &str = "cluster.node_groups = [{ name = 'g', desired = 3, private = true }]\n";

/// Loads `zone-outage` on a file, beside a directory with the file `other`.
fn try_load(text: &str, other: &str, sets: &[&str]) -> Result<Model, String> {
    let folder = tempfile::tempdir().expect("a folder");
    let paths = [folder.path().join("mine.toml"), folder.path().join("repository")];
    std::fs::write(&paths[0], text).expect("a file");
    std::fs::create_dir(&paths[1]).expect("a folder");
    std::fs::write(paths[1].join("other.toml"), other).expect("a file");
    std::fs::write(paths[1].join("a.yaml"), "{apiVersion: v1, kind: Namespace, metadata: {name: a}}").expect("a file");
    let paths = &paths[..if other.is_empty() { 1 } else { 2 }];
    let imported = import(&Filenames { paths, ..Filenames::default() }).map_err(|it| it.to_string())?;
    let sets = Vec::from_iter(sets.iter().map(ToString::to_string));
    let request = Request { scenario: "zone-outage", cluster: None, sets: &sets, still: false };
    load_model(&request, Extras { imported: Some(&imported), ..Extras::default() }).map_err(|it| it.to_string())
}

fn load(text: &str, set: &str) -> Model {
    try_load(text, "", &[set]).unwrap_or_else(|errors| panic!("{set}: {errors}"))
}

fn pools(model: &Model) -> Vec<&NodeGroup> {
    model.cluster.node_groups.iter().filter(|it| it.pool.is_some()).collect()
}

fn has_note(model: &Model, kind: DiagnosticKind, text: &str) -> bool {
    model.diagnostics.iter().any(|it| it.kind == kind && it.text.contains(text))
}

#[test]
fn every_zone_gets_nodes() {
    let one = "{ name = 'g', desired = 4, zones = ['a'] }";
    let unlike = format!("{one}, {{ name = 'h', desired = 2, zones = ['b'], instance_type = 'c5.large' }}");
    for (zones, groups, name, count) in [
        (2, one, "three-zones", 3),
        (3, one, "two-zones", 2),
        (2, &unlike, "three-zones", 3),
        (3, &unlike, "three-zones", 3),
    ] {
        let text = format!("cluster = {{ zones = {zones}, node_groups = [{groups}] }}\n{WEB}");
        let model = load(&text, &format!("architecture={name}"));
        assert_eq!(model.cluster.node_groups[0].zones.len(), count, "{name} of {text}");
    }
}

#[test]
fn fargate_is_unjudged_if_it_drops_a_daemon_set() {
    for (more, is_unjudged) in [("", false), ("[[daemon_sets]]\nname = 'falco'", true)] {
        let model = load(&format!("{GROUP}{WEB}{more}"), "architecture=fargate");
        assert_eq!(has_note(&model, DiagnosticKind::UnsimulatedHarm, "DaemonSets"), is_unjudged);
    }
}

#[test]
fn groups_share_a_node_pool_only_if_they_share_their_security_groups() {
    for (more, count) in [("managed = false", 1), ("managed = false, attached_security_groups = ['admin']", 2)] {
        let text = format!(
            "cluster.node_groups = [{{ name = 'a', desired = 1, managed = false }}, {{ name = 'b', desired = 1, {more} }}]
network.security_groups = [{{ name = 'admin', inbound = ['22 from 0.0.0.0/0'] }}]\n{WEB}"
        );
        let model = load(&text, "architecture=karpenter");
        let admin = model.cluster.network.group("admin").expect("a security group");
        assert_eq!(pools(&model).len(), count);
        assert!(!pools(&model)[0].security_groups.contains(&admin));
    }
}

#[test]
fn mixed_group_becomes_what_most_of_its_nodes_are_and_says_so() {
    for (percent, is_spot, words) in [(0, true, "become Spot"), (80, false, "become only On-Demand")] {
        let group = format!("{{ name = 'g', desired = 6, on_demand_base = 1, on_demand_percent = {percent} }}");
        let model = load(&format!("cluster.node_groups = [{group}]\n{WEB}"), "architecture=karpenter");
        assert_eq!(pools(&model)[0].offerings.iter().any(|it| it.spot), is_spot);
        assert!(has_note(&model, DiagnosticKind::RunSetup, words));
    }
}

#[test]
fn run_on_fargate_drops_the_node_selector_and_keeps_the_nodes() {
    let model = load(&format!("{GROUP}{WEB}node_selector = {{ team = 'a' }}"), "run_on_fargate=web");
    assert_eq!(model.cluster.fargate_profile_of(&model.deployments[0]), Some(0));
    assert_eq!((model.cluster.fargate_profiles[0].name.as_str(), model.cluster.nodes()), ("assumed", 3));
    assert!(model.deployments[0].node_selector.is_empty());
    assert!(has_note(&model, DiagnosticKind::Assumption, "assumes one and drops the nodeSelector"));
}

#[test]
fn run_on_fargate_without_private_subnets_stays_on_nodes() {
    let subnet =
        |zone: char, at: u8| format!("{{ name = '{zone}', zone = '{zone}', cidr = '10.0.{at}.0/24', public = true }}");
    let network = format!("network.subnets = [{}, {}]", subnet('a', 0), subnet('b', 1));
    let text = format!("cluster = {{ zones = 2, node_groups = [{{ name = 'g', desired = 2 }}] }}\n{network}\n{WEB}");
    let model = load(&text, "run_on_fargate=web");
    assert!(model.cluster.fargate_profiles.is_empty());
    assert!(has_note(&model, DiagnosticKind::RefusedOperation, "web runs on nodes"));
}

#[test]
fn example_pods_outlast_their_nodes() {
    let pods = |set| scenarios::applications(&load(GROUP, set)).map(|it| it.replicas).sum::<u32>();
    assert_eq!(pods("architecture=fargate"), pods("nodes=3"));
}

#[test]
fn private_endpoint_names_only_the_clients_that_it_locks_out() {
    let clients = "clients = [{ class = 'ci', place = 'internet' },
    { class = 'admin', place = 'vpc', security_groups = ['eks-cluster-sg'] }]\ntraffic = [{ name = 'web', rate = '5/s' }]\n";
    let model = load(&format!("{GROUP}{clients}{WEB}"), "architecture=private");
    assert!(has_note(&model, DiagnosticKind::UnsimulatedHarm, "locks out ci."));
}

#[test]
fn keys_of_other_tools_are_no_errors() {
    let own = format!("{GROUP}{WEB}");
    for foreign in [
        "[service]\nname = 'billing'",
        "[[service]]\nname = 'billing'",
        "[deployment]\nname = 'billing'\nreplicas = 2\nowner = 'a'",
        "architecture = 'arm64'",
        "architecture = ['arm64']",
    ] {
        assert_eq!(try_load(&own, foreign, &[]).err(), None, "{foreign}");
    }
    assert_eq!(try_load(&format!("architecture = 'arm64'\n{own}"), "", &[]).err(), None);
}

#[test]
fn keys_of_ours_are_read_or_refused() {
    let own = format!("{GROUP}{WEB}");
    for misspelled in ["[service-limit]\npublic = '5s'", "[[deployment]]\nname = 'api'\nreplicas = 2"] {
        assert!(try_load(&own, misspelled, &[]).is_err_and(|it| it.contains("did you mean")), "{misspelled}");
    }
    assert!(try_load(&own, "architecture = ['fargate']", &[]).is_ok_and(|it| it.cluster.node_groups.is_empty()));
}
