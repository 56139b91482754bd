//! Tests that the built-in scenarios simulate the cluster in the user's files, or say why they do not apply.

use scenarios::{Extras, Filenames, Request, import, library, load_model};
use sim_eks::Model;
use sim_eks::plan::{Change, ClientLocation};
use sim_eks::spec::Spec;

const WORKLOADS: &str = r#"
[[deployments]]
name = "store"
namespace = "sales"
replicas = 4
labels = { app = "store" }

[[deployments]]
name = "mailer"
replicas = 2

[[load_balancers]]
name = "store"
service = "sales/store"
"#;

const CLUSTER: &str = r#"
[cluster]
node_groups = [{ name = "own", desired = 3, max = 6, private = true }]
"#;

/// Loads a built-in scenario on a small cluster without an autoscaler. `more` adds tables to the user's file.
fn try_load(scenario: &str, more: &str, sets: &[&str]) -> Result<Model, String> {
    let folder = tempfile::tempdir().expect("a folder");
    let paths = [folder.path().join("mine.toml")];
    std::fs::write(&paths[0], format!("{CLUSTER}{WORKLOADS}{more}")).expect("a file");
    let imported = import(&Filenames { paths: &paths, ..Filenames::default() }).map_err(|it| it.to_string())?;
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    let request = Request { scenario, cluster: None, sets: &sets, still: false };
    load_model(&request, Extras { imported: Some(&imported), ..Extras::default() }).map_err(|it| it.to_string())
}

fn load(scenario: &str, more: &str, sets: &[&str]) -> Model {
    try_load(scenario, more, sets).unwrap_or_else(|errors| panic!("{scenario}: {errors}"))
}

/// Returns the workload that the first change scales, and its new size.
fn scaled_workload(model: &Model) -> (&str, u32) {
    let Change::ScaleDeployment { deployment, replicas } = model.steps[0].change else { panic!("{:?}", model.steps) };
    (&model.deployments[deployment].name, replicas)
}

fn client_names(model: &Model) -> Vec<&str> {
    model.clients.iter().map(|client| client.name.as_str()).collect()
}

#[test]
fn built_in_scenarios_never_report_example_objects_as_user_input() {
    for built_in in library() {
        let model = load(built_in.name, "", &[]);
        let subject = Spec::of(&model).subject().unwrap_or_default();
        let is_own = |name: &str| ["store", "mailer", "coredns"].contains(&name);
        for workload in model.deployments.iter().filter(|workload| !is_own(&workload.name)) {
            assert!(subject.contains(&format!("adds a {}", workload.name)), "{}: {}", built_in.name, workload.name);
        }
        let groups: Vec<&str> = model.cluster.node_groups.iter().map(|group| group.name.as_str()).collect();
        assert_eq!(groups, ["own"], "{}", built_in.name);
        assert!(model.autoscaler.is_none() && model.webhooks.is_empty(), "{}", built_in.name);
        assert!(model.objects.dependencies.is_empty(), "{}", built_in.name);
    }
}

#[test]
fn scenario_without_its_prerequisite_says_why_and_does_nothing() {
    let private = "[network]\naccess = \"private\"\n";
    for (scenario, more, reason) in [
        ("spot-reclaim-wave", "", "no Spot nodes"),
        ("karpenter-drift", "", "neither Karpenter"),
        ("zone-loss-with-database", "", "no database"),
        ("webhook-down", "", "no admission webhook"),
        ("stateful-zone-loss", "", "no StatefulSet"),
        ("dns-overload", "", "calls no other"),
        ("private-endpoint-switch", private, "already private"),
    ] {
        let model = load(scenario, more, &[]);
        assert!(Spec::of(&model).why_not_applicable().is_some_and(|text| text.contains(reason)), "{scenario}");
        assert!(model.steps.is_empty() && model.variants.is_empty(), "{scenario}");
    }
}

#[test]
fn setting_can_supply_a_prerequisite_and_a_fix_does_not_remove_one() {
    for (scenario, set) in
        [("spot-reclaim-wave", "cluster.node_groups.own.spot=true"), ("single-nat-zone-loss", "network.nat=Regional")]
    {
        assert_eq!(Spec::of(&load(scenario, "", &[set])).why_not_applicable(), None, "{scenario}");
    }
}

#[test]
fn scale_out_acts_on_the_main_service_or_the_named_one() {
    let main = load("scale-out-10x", "", &[]);
    assert_eq!(scaled_workload(&main), ("store", 40));
    assert!(Spec::of(&main).subject().is_some_and(|text| text.contains("sales/store") && text.contains("target=")));
    assert_eq!(scaled_workload(&load("scale-out-10x", "", &["target=mailer"])), ("mailer", 20));
    assert_eq!(scaled_workload(&load("scale-out-10x", "", &["changes.0.replicas=7"])), ("store", 7));
    assert!(try_load("scale-out-10x", "", &["target=mail"]).is_err_and(|error| error.contains("no workload called")));
}

#[test]
fn derived_node_group_size_is_not_reported_if_the_user_sets_one() {
    let reports_size = |sets: &[&str]| {
        let model = load("botched-node-rollover", "", sets);
        Spec::of(&model).subject().is_some_and(|text| text.contains("own is scaled to 6 nodes"))
    };
    assert!(reports_size(&[]));
    assert!(!reports_size(&["changes.0.desired=5"]));
}

#[test]
fn hpa_that_stops_the_scale_out_adds_an_objective() {
    let sets = ["deployments.store.hpa_max=12", "deployments.store.load=200m"];
    let model = load("scale-out-10x", "", &sets);
    assert_eq!(scaled_workload(&model), ("store", 12));
    assert!(model.objectives.iter().any(|it| it.measure.ends_with("store.replicas.peak") && it.text == ">= 40"));
}

#[test]
fn setting_or_objective_that_names_an_example_keeps_it() {
    for set in ["deployments.shop.replicas=50", "objectives+=workload.shop.recovery<=5m"] {
        assert_eq!(scaled_workload(&load("scale-out-10x", "", &[set])), ("shop", 400), "{set}");
    }
}

#[test]
fn fargate_profile_is_assumed_for_the_main_service_only() {
    let model = load("scale-out-fargate", "", &[]);
    let on_fargate = model.deployments.iter().filter(|it| model.cluster.fargate_profile_of(it).is_some());
    assert_eq!(on_fargate.map(|workload| workload.name.as_str()).collect::<Vec<_>>(), ["store"]);
    assert!(Spec::of(&model).has_secondary_variants());
}

#[test]
fn endpoint_switch_infers_its_clients_from_the_network_settings() {
    let switch = |network: &str| load("private-endpoint-switch", &format!("[network]\n{network}\n"), &[]);
    let restricted = switch("public_access_cidrs = [\"192.0.2.0/24\", \"nat-gateways\"]");
    assert_eq!(client_names(&restricted), ["192.0.2.0/24"]);
    assert!(!Spec::of(&restricted).is_assumed_client(&restricted.clients[0]));
    assert_eq!(restricted.steps.len(), 1);
    assert_eq!(client_names(&switch("")), ["anyone on the internet"]);
    let stated = switch("extra_cidrs = ['192.168.0.0/16']\n[[clients]]\nclass = 'admin'\nplace = 'vpc'");
    assert!(!client_names(&stated).contains(&"anyone on the internet"));
    let prepared = switch("extra_cidrs = [\"10.8.0.0/16\", \"192.168.0.0/16\"]");
    assert_eq!(client_names(&prepared), ["10.8.0.0/16", "192.168.0.0/16", "anyone on the internet"]);
    assert!(matches!(prepared.clients[0].place, ClientLocation::Connected { .. }));
    assert!(matches!(prepared.clients[1].place, ClientLocation::Subnet { .. }));
}

#[test]
fn assumed_clients_can_reach_a_private_endpoint_and_declared_ones_stay() {
    let model =
        load("az-failure", "[network]\naccess = \"private\"\n[[clients]]\nname = \"laptop\"\nclass = \"admin\"\n", &[]);
    assert_eq!(client_names(&model), ["admin", "ci", "laptop"]);
    for client in &model.clients {
        let is_assumed = Spec::of(&model).is_assumed_client(client);
        assert_eq!(is_assumed, client.name != "laptop");
        assert_eq!(matches!(client.place, ClientLocation::Connected { .. }), is_assumed, "{}", client.name);
    }
}

const AUTOSCALER: &str = "[autoscaler]\nkind = \"cluster-autoscaler\"\n";

fn has_objective(model: &Model, metric: &str) -> bool {
    model.objectives.iter().any(|objective| objective.measure == metric)
}

#[test]
fn zone_loss_is_simulated_in_every_zone() {
    let outages = ["endpoint-modes", "zone-loss-no-capacity", "zone-return", "upgrade-meets-fault", "asg-rebalance"];
    for scenario in outages.into_iter().chain(["grey-zone"]) {
        assert!(load(scenario, "", &[]).judges_every_zone(), "{scenario}");
    }
    assert!(!load("upgrade-meets-fault", "", &["faults.0.zone=second"]).judges_every_zone());
}

#[test]
fn objectives_stay_unless_they_cannot_have_a_value() {
    let (with, without) = (load("scale-out-10x", AUTOSCALER, &[]), load("scale-out-10x", "", &[]));
    for metric in ["autoscaler.latency.max", "pods.ready.p99_without_room"] {
        assert!(has_objective(&with, metric) && !has_objective(&without, metric), "{metric}");
    }
    assert!(with.objects.reports_zero_autoscaler_waits && !without.objects.reports_zero_autoscaler_waits);
    assert!(has_objective(&load("private-endpoint-lockout", "", &[]), "api.outage.admin"));
    let at_maximum = load("scale-out-10x", "", &["deployments.store.hpa_max=4", "deployments.store.load=200m"]);
    assert!(
        !has_objective(&at_maximum, "workload.growth") && has_objective(&at_maximum, "workload.store.replicas.peak")
    );
}

#[test]
fn value_or_client_class_that_names_an_example_keeps_it() {
    assert_eq!(scaled_workload(&load("scale-out-10x", "", &["changes.0.deployment=shop"])), ("shop", 400));
    assert!(try_load("scale-out-10x", "", &["changes.0.deployment=stor"]).is_err_and(|error| error.contains("stor")));
    let model = load("private-endpoint-switch", "", &["objectives+=api.availability.ci>=90%"]);
    assert!(client_names(&model).contains(&"ci"));
}

#[test]
fn creation_does_not_apply_to_files_with_an_autoscaler() {
    let model = load("create-managed", AUTOSCALER, &[]);
    assert!(Spec::of(&model).why_not_applicable().is_some_and(|text| text.contains("ekssim create")));
}

#[test]
fn endpoint_switch_names_the_default_range_and_no_invented_address() {
    let open = load("private-endpoint-switch", "", &[]);
    assert!(
        Spec::of(&open)
            .subject()
            .is_some_and(|text| text.contains("0.0.0.0/0") && text.contains("Only your nodes can reach"))
    );
    let closed = load("private-endpoint-switch", "[network]\npublic_access_cidrs = [\"nat-gateways\"]\n", &[]);
    assert_eq!(client_names(&closed), ["a host in the VPC"]);
}

#[test]
fn notes_of_the_scenario_and_of_the_files_are_both_kept() {
    let note = |text: &str| format!("[[notes]]\nkind = \"warning\"\nabout = \"drill\"\ntext = \"{text}\"\n");
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("drill.toml");
    std::fs::write(&path, format!("duration = \"10m\"\n{}", note("of the scenario"))).expect("a file");
    let model = load(path.to_str().expect("a UTF-8 path"), &note("of the files"), &[]);
    for text in ["of the scenario", "of the files"] {
        assert!(model.notes.iter().any(|note| note.text == text), "{text}");
    }
}
