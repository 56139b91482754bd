//! The remedies that a model is offered, and their patches. No test runs a model.

use crate::studies::{Source, remedies_for};
use crate::tests::support::TestDir;
use scenarios::patch::Patches;
use scenarios::{Extras, Filenames, Request, import_with_manifests};
use sim_eks::plan::{Amount, DisruptionBudget};
use std::path::PathBuf;

const CLUSTER: &str = r#"
duration = "12m"
warm_up = "1m"
cluster.node_groups = [{ name = "general", instance_type = "m5.large", desired = 3 }]
faults = [{ kind = "zone.power_loss", zone = "a", at = "2m" }, { kind = "capacity.shortage", at = "2m" }]
changes = [{ kind = "nodes.out_of_service", zone = "a", at = "4m" }]
"#;

#[test]
fn advice_loosens_a_shared_pdb_instead_of_adding_another() {
    let dir = TestDir::new();
    let workloads = r#"
deployments = [{ name = "a", replicas = 2, labels = { app = "x" } }, { name = "b", replicas = 2, labels = { app = "x" } }]
disruption_budgets = [{ name = "both", selector = { app = "x" }, min_available = "4" }]
changes = [{ kind = "node_group.update", node_group = "general", at = "2m" }]"#;
    dir.write(
        "case.toml",
        &format!("duration = '10m'\ncluster.node_groups = [{{ name = 'general', desired = 3 }}]{workloads}"),
    );
    let scenario = crate::Simulation::new(dir.path().join("case.toml").to_string_lossy());
    let remedies = remedies_for(&scenario.load().expect("a valid scenario"));
    let pdb_remedies: Vec<_> = remedies.iter().filter(|remedy| remedy.name.contains("PodDisruptionBudget")).collect();
    let [looser] = pdb_remedies[..] else { panic!("{pdb_remedies:?}") };
    let changed = looser.sets.iter().fold(scenario, |scenario, set| scenario.set(set)).load().expect("valid settings");
    let limit = changed.objects.disruption_budgets[0].limit;
    assert_eq!(limit, Some(DisruptionBudget::MaxUnavailable(Amount::Pods(1))));
}

#[test]
fn advice_edits_entries_of_toleration_and_topology_spread_lists() {
    let dir = TestDir::new();
    let web = r#"
[[deployments]]
name = "web"
replicas = 3
timed_tolerations = [{ taint = "other", duration = "1h" }, { taint = "node.kubernetes.io/unreachable", duration = "1h" }]
topology_spread = [{ topology_key = "topology.kubernetes.io/zone", min_domains = 3 }]
"#;
    dir.write("case.toml", &format!("{CLUSTER}{web}"));
    let scenario = crate::Simulation::new(dir.path().join("case.toml").to_string_lossy());
    let remedies = remedies_for(&scenario.load().expect("a valid scenario"));
    let template_after = |name: &str| {
        let remedy = remedies.iter().find(|remedy| remedy.name.starts_with(name)).expect("the remedy is offered");
        let model = remedy.sets.iter().fold(scenario.clone(), |scenario, set| scenario.set(set)).load();
        model.expect("valid settings").objects.workloads["default/web"].template.clone()
    };
    let tolerations = template_after("set tolerationSeconds").timed_tolerations;
    assert_eq!(tolerations.iter().map(|timed| timed.duration.as_secs_f64()).collect::<Vec<_>>(), [3600.0, 30.0]);
    assert!(template_after("set whenUnsatisfiable ScheduleAnyway").scheduling.topology_spread[0].schedule_anyway);
    assert!(remedies.iter().all(|remedy| !remedy.name.starts_with("add a topology spread across zones for web")));
}

#[test]
#[ignore = "slow"]
fn every_setting_of_every_remedy_is_patched_or_explained() {
    let paths = ["manifests", "cluster"].map(|name| PathBuf::from(format!("../scenarios/tests/patch/{name}.yaml")));
    let (imported, manifests) =
        import_with_manifests(&Filenames { paths: &paths, ..Filenames::default() }).expect("valid");
    let extras = Extras { imported: Some(&imported), ..Extras::default() };
    let traffic = ["traffic.web.rate=10/s", "traffic.api.rate=10/s"].map(str::to_owned);
    let source = Source { extras, sets: &traffic, ..Source::default() };
    let (mut seen, mut unexplained) = (Vec::new(), Vec::new());
    for scenario in ["az-failure", "nodegroup-upgrade", "rollout", "spot-reclaim-wave", "scale-out-10x", "list-storm"] {
        let Ok(model) = source.model(scenario, &[]) else { continue };
        let request = Request { scenario, cluster: None, sets: &[], still: false };
        for remedy in remedies_for(&model) {
            if seen.contains(&remedy.sets) {
                continue;
            }
            let patches = Patches::new(&request, extras, &manifests, &[(&remedy.name, &remedy.sets)], &model);
            let manual: usize = patches.manual_steps.iter().map(|step| step.sets.len()).sum();
            let is_patched = !patches.objects.is_empty() || patches.eksctl_file.is_some();
            assert!(is_patched || manual == remedy.sets.len(), "{remedy:?} changes nothing");
            // A setting that cannot be patched becomes a manual step for the user. Collect the steps that have only the
            // generic fallback text. That text is used if the setting's key is unknown or the manifest could not be
            // parsed.
            unexplained.extend(patches.manual_steps.into_iter().filter(|step| {
                let is_generic =
                    ["Set ", "Remove "].iter().any(|verb| step.text.starts_with(verb)) && step.command.is_empty();
                is_generic && !step.text.contains("not in the input") || step.text.contains("safely")
            }));
            // Ignore a remedy whose settings are invalid in this scenario, because `advise` would skip it.
            unexplained.retain(|step| step.change != remedy.name || source.model(scenario, &remedy.sets).is_ok());
            seen.push(remedy.sets);
        }
    }
    assert_eq!(unexplained, []);
    assert!(seen.len() > 30, "{} remedies", seen.len());
}
