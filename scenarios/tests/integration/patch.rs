//! Tests the conversion of `--set` overrides to patches for the user's files. The expected patches are in
//! `tests/patch/expected.txt`. The script `tests/patch/real_kustomize.py` applies these patches with the real kubectl,
//! and checks that the patched files give the same model as the overrides.

mod diffs;

use scenarios::patch::{COPY, Patches};
use scenarios::{Extras, Filenames, Request, import_with_manifests, load_model};
use std::fs;
use std::path::{Path, PathBuf};

const FIXTURE_DIRECTORY: &str = "patch";

fn patches_for_paths(paths: &[PathBuf], sets: &[&str]) -> Patches {
    let (imported, manifests) = import_with_manifests(&Filenames { paths, ..Filenames::default() }).expect("valid");
    let extras = Extras { imported: Some(&imported), ..Extras::default() };
    let request = Request { scenario: "az-failure", cluster: None, sets: &[], still: false };
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    // Apply only the node group overrides when loading the model. Some of the other overrides refer to traffic and
    // add-ons that are not in the input files.
    let node_group_sets: Vec<String> =
        sets.iter().filter(|set| set.starts_with("cluster.node_groups")).cloned().collect();
    let after = load_model(&Request { sets: &node_group_sets, ..request }, extras).expect("a model");
    let [patches, without_copy] = [Patches::new, Patches::without_copy]
        .map(|new| new(&request, extras, &manifests, &[("the change", &sets)], &after));
    let others = patches.files.iter().filter(|(name, _)| name != COPY && name != "kustomization.yaml");
    assert!(others.eq(&without_copy.files));
    patches
}

fn fixture_paths() -> [PathBuf; 2] {
    ["manifests.yaml", "cluster.yaml"].map(|name| Path::new(FIXTURE_DIRECTORY).join(name))
}

fn patches_for_text(text: &str, sets: &[&str]) -> Patches {
    let folder = tempfile::tempdir().expect("a temporary directory");
    fs::write(folder.path().join("input"), text).expect("writable");
    patches_for_paths(&[folder.path().join("input")], sets)
}

fn file_content<'p>(patches: &'p Patches, name: &str) -> &'p str {
    &patches
        .files
        .iter()
        .find(|(file_name, _)| file_name == name)
        .unwrap_or_else(|| panic!("no {name} in {patches:#?}"))
        .1
}

#[test]
fn settings_of_every_kind_become_the_expected_patches() {
    let settings = fs::read_to_string(Path::new(FIXTURE_DIRECTORY).join("settings.txt")).expect("readable");
    let patches = patches_for_paths(&fixture_paths(), &settings.lines().collect::<Vec<_>>());
    assert_eq!(patches.manual_steps, []);
    assert_eq!(patches.kept_assumptions, ["deployments.\"shop/web\".load=400m"]);
    let all: String = patches.files.iter().map(|(name, text)| format!("==> {name}\n{text}")).collect();
    assert!(!all.contains("planted") && patches.secrets_left_out >= 3, "{all}");
    let found = Path::new(env!("CARGO_TARGET_TMPDIR")).join("expected.txt");
    fs::write(&found, &all).expect("writable");
    let expected = fs::read_to_string(Path::new(FIXTURE_DIRECTORY).join("expected.txt")).expect("readable");
    assert!(
        all == expected,
        "the patches differ from {FIXTURE_DIRECTORY}/expected.txt; they are in {}",
        found.display()
    );
}

#[test]
fn setting_without_a_manifest_field_becomes_a_manual_step() {
    for (set, text, command) in [
        ("deployments.\"shop/web\".keep_alive=65s", "Make the server in shop/web keep idle connections for 65s.", ""),
        ("traffic.web.retry_budget=10%", "In the clients of web, limit retries to 10% of the requests.", ""),
        ("dependencies.orders.standbys=1", "Add a standby for orders in another zone (Multi-AZ).", ""),
        ("deployments.gone.replicas=2", "Set replicas of gone to 2. Its manifest is not in the input.", ""),
        ("some.future_key=1", "Set some.future_key to 1.", ""),
        (
            "cluster.node_groups.general.desired=9",
            "Scale the node group general to 9 nodes, with a minimum of 3 and a maximum of 9.",
            "aws eks update-nodegroup-config --region eu-west-1 --cluster-name example --nodegroup-name general \
            --scaling-config minSize=3,maxSize=9,desiredSize=9",
        ),
    ] {
        let patches = patches_for_paths(&fixture_paths()[..1], &[set]);
        let [step] = &patches.manual_steps[..] else { panic!("{set}: {patches:#?}") };
        assert_eq!((step.text.as_str(), step.command.join(" ").as_str()), (text, command));
        assert_eq!((&step.sets[..], patches.objects.len()), (&[set.to_owned()][..], 0));
    }
}

/// Returns a Deployment as minified JSON.
fn deployment(name: &str, metadata: &str, labels: &str, container: &str) -> String {
    format!(
        r#"{{"apiVersion":"apps/v1","kind":"Deployment","metadata":{{"name":"{name}"{metadata}}},"spec":{{"replicas":2,"selector":{{"matchLabels":{{"app":"web"}}}},"template":{{"metadata":{{"labels":{{"app":"web"{labels}}}}},"spec":{{"containers":[{{"name":"web"{container}}}]}}}}}}}}"#
    )
}

#[test]
fn generated_pdb_selects_only_its_own_workload() {
    let items = [deployment("web", "", "", ""), deployment("web-canary", "", r#","track":"canary""#, "")].join(",");
    let sets = ["deployments.web.pdb_max_unavailable=1", "deployments.web-canary.replicas=3"];
    let patches = patches_for_text(&format!(r#"{{"kind":"List","items":[{items}]}}"#), &sets);
    let budget = file_content(&patches, "changes/poddisruptionbudget-web.yaml");
    assert!(
        budget.contains("- key: track\n      operator: DoesNotExist\n") && !budget.contains("namespace"),
        "{budget}"
    );
    assert!(file_content(&patches, "changes/deployment-web-canary.yaml").ends_with("spec:\n  replicas: 3\n"));
}

#[test]
fn spread_selector_ignores_the_labels_of_helm_test_pods() {
    let constraint = r#""spec":{"topologySpreadConstraints":[{"maxSkew":1,"topologyKey":"topology.kubernetes.io/zone"}],"containers""#;
    let web = deployment("web", "", "", "").replace(r#""spec":{"containers""#, constraint);
    let hook =
        r#"{"kind":"Pod","metadata":{"name":"test","labels":{"app":"web"},"annotations":{"helm.sh/hook":"test"}}}"#;
    let patches =
        patches_for_text(&format!("{web}\n{hook}"), &["deployments.web.topology_spread.0.selects_nothing=null"]);
    let patch = file_content(&patches, "changes/deployment-web.yaml");
    assert!(patch.ends_with("matchLabels:\n            app: web\n      - $patch: replace\n"), "{patch}");
}

#[test]
fn owned_object_needs_a_manual_step() {
    let owner = r#","ownerReferences":[{"kind":"Shop","name":"shop","controller":true}]"#;
    let patches = patches_for_text(&deployment("web", owner, "", ""), &["deployments.web.pre_stop=15s"]);
    assert!(patches.objects.is_empty() && patches.manual_steps[0].text.contains("that owns it"), "{patches:#?}");
}

#[test]
fn change_that_would_repeat_private_text_needs_a_manual_step() {
    let fixture = fs::read_to_string(&fixture_paths()[0]).expect("readable");
    let metric = "{type: External, external: {metric: {name: a, selector: {matchLabels: {b: planted}}}, target: {type: Value, value: 1}}}";
    for (old, new, set) in [
        ("'sleep ", "'leave planted; sleep ", "deployments.web.pre_stop=15s"),
        ("/healthz", "/healthz/planted", "deployments.web.containers.server.startup_probe.failures=30"),
        ("metrics: [", &format!("metrics: [{metric}, "), "deployments.web.hpa_target=60%"),
        ("deletion_protection.enabled=true", "access_logs.s3.prefix=planted", "load_balancers.web.cross_zone=true"),
    ] {
        let patches = patches_for_text(&fixture.replace(old, new), &["deployments.web.min_ready=5s", set]);
        let [step] = &patches.manual_steps[..] else { panic!("{set}: {patches:#?}") };
        assert!(step.text.contains("may be secret") && !format!("{patches:?}").contains("planted"), "{patches:#?}");
        let patch = file_content(&patches, "changes/deployment-shop-web.yaml");
        assert!(patches.objects.len() == 1 && patch.ends_with("\nspec:\n  minReadySeconds: 5\n"), "{patch}");
    }
}

#[test]
fn copied_manifests_omit_unneeded_fields_and_duplicate_objects() {
    let config = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"logo"},"binaryData":{"png":"iVBO"}}"#;
    let volumes =
        r#""volumes":[{"name":"a","emptyDir":{}},{"name":"b","persistentVolumeClaim":{"claimName":"c"}}],"containers""#;
    let web = deployment("web", "", "", "").replace(r#""containers""#, volumes);
    let patches = patches_for_text(&[config, &web, &web].join("\n"), &[]);
    let copy = file_content(&patches, COPY);
    assert!(!copy.contains("iVBO") && copy.matches("kind: Deployment").count() == 1, "{copy}");
    assert_eq!(copy.matches(" name: ").count(), 5, "kustomize needs a name for each volume: {copy}");
}

#[test]
fn copied_manifests_give_the_same_scenario() {
    let scenario = |path: PathBuf| {
        let text = scenarios::import(&Filenames { paths: &[path], ..Filenames::default() }).expect("valid").scenario();
        let lines = text.split("\n[[notes]]").next().unwrap_or_default().lines();
        lines.filter(|line| !line.starts_with("source = ")).collect::<Vec<_>>().join("\n")
    };
    let folder = tempfile::tempdir().expect("a temporary directory");
    let entries = fs::read_to_string("../../tests/data/snapshot/entries.json").expect("readable");
    let proxies = folder.path().join("proxies.json");
    fs::write(&proxies, entries.replacen('{', r#"{"kind": "List","#, 1)).expect("writable");
    for input in [
        "patch/manifests.yaml",
        "data/dump.yaml",
        "data/manifests/online-boutique.yaml",
        "../../examples/shop/manifests",
        "../../tests/data/snapshot/objects.json",
        &proxies.to_string_lossy(),
    ] {
        let patches = patches_for_paths(&[input.into()], &[]);
        fs::write(folder.path().join(COPY), file_content(&patches, COPY)).expect("writable");
        assert_eq!(scenario(folder.path().join(COPY)), scenario(input.into()), "{input}");
    }
}

#[test]
fn patches_are_grouped_by_release_with_values_under_conventional_keys() {
    let deployment = |source: &str, name: &str, metadata: &str| {
        format!(
            "---\n{source}apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}, {metadata}}}\nspec:\n  replicas: 1\n  \
             selector: {{matchLabels: {{app: {name}}}}}\n  template:\n    metadata: {{labels: {{app: {name}}}}}\n    \
             spec: {{containers: [{{name: app, image: app}}]}}\n"
        )
    };
    let text = [
        deployment("# Source: shop/templates/web.yaml\n", "web", "labels: {app.kubernetes.io/instance: prod}"),
        deployment("# Source: shop/charts/search/templates/all.yaml\n", "search", "labels: {}"),
        deployment("", "mail", "namespace: tools"),
    ];
    let sets = ["web.replicas=2", "web.pdb_max_unavailable=1", "search.replicas=3", "mail.replicas=2"];
    let sets = sets.map(|set| format!("deployments.{set}"));
    let patches = patches_for_text(&text.concat(), &sets.each_ref().map(String::as_str));
    let groups: Vec<(&str, usize)> = patches.sources.iter().map(|it| (&it.folder[..], it.objects.len())).collect();
    assert_eq!(groups, [("by-source/helm-prod", 3), ("by-source/namespace-tools", 1)]);
    let values = file_content(&patches, "by-source/helm-prod/values.yaml");
    let lines: Vec<&str> = values.lines().filter(|line| !line.starts_with('#')).collect();
    let budget = ["podDisruptionBudget:", "  maxUnavailable: 1", "  enabled: true"];
    assert_eq!(lines, [&["replicaCount: 2", "search:", "  replicaCount: 3"][..], &budget].concat());
}

#[test]
fn same_revision_adds_the_revision_label_and_keeps_other_keys() {
    let new = "topology_spread.0.topology_key=topology.kubernetes.io/zone";
    for (kind, label) in [
        (r#"apps/v1","kind":"Deployment"#, "pod-template-hash"),
        (r#"argoproj.io/v1alpha1","kind":"Rollout"#, "rollouts-pod-template-hash"),
    ] {
        for (when, first) in [
            ("", &[new][..]),
            ("ScheduleAnyway", &[]),
            ("DoNotSchedule", &["spread_zones=null", "zone_skew=null", new]),
        ] {
            let mut web = deployment("web", r#","labels":{"heritage":"Helm","release":"shop"}"#, "", "");
            web = web.replace(r#"apps/v1","kind":"Deployment"#, kind);
            if !when.is_empty() {
                let constraint = format!(
                    r#""topologySpreadConstraints":[{{"maxSkew":1,"topologyKey":"topology.kubernetes.io/zone","whenUnsatisfiable":"{when}","labelSelector":{{"matchLabels":{{"app":"web"}}}},"matchLabelKeys":["track"]}}],"containers""#
                );
                web = web.replace(r#""containers""#, &constraint);
            }
            let sets = first.iter().chain(&["topology_spread.0.same_revision=true"]);
            let sets = Vec::from_iter(sets.map(|set| format!("deployments.web.{set}")));
            let patches = patches_for_text(&web, &Vec::from_iter(sets.iter().map(String::as_str)));
            assert_eq!(patches.manual_steps, []);
            for file in [&patches.objects[0].file, "by-source/helm-shop/values.yaml"] {
                let text = file_content(&patches, file);
                assert!(text.contains(&format!("- {label}\n")), "{text}");
                assert_eq!(text.contains("- track\n"), !when.is_empty(), "{text}");
            }
        }
    }
}

#[test]
fn namespace_that_is_not_in_the_input_is_labeled_by_a_command() {
    let fixture =
        fs::read_to_string(&fixture_paths()[0]).expect("readable").replace("kind: Namespace", "kind: ConfigMap");
    for (balancer, namespace) in [("web", "shop"), ("public", "NAMESPACE")] {
        let set = format!("load_balancers.{balancer}.readiness_gate=true");
        let patches = patches_for_text(&fixture, &[&set]);
        let ([step], []) = (&patches.manual_steps[..], &patches.objects[..]) else { panic!("{patches:#?}") };
        let label = "elbv2.k8s.aws/pod-readiness-gate-inject=enabled";
        assert_eq!(step.command, ["kubectl", "label", "namespace", namespace, label, "--overwrite"]);
        assert_eq!(step.sets, [set]);
    }
}

#[test]
fn autoshift_needs_two_commands_even_with_an_eksctl_diff() {
    let patches = patches_for_paths(&fixture_paths(), &["cluster.zonal_shift=true", "zonal_shift.autoshift=true"]);
    assert!(patches.eksctl_file.is_some());
    let commands = Vec::from_iter(patches.manual_steps.iter().map(|step| &step.command[2]));
    assert_eq!(commands, ["create-practice-run-configuration", "update-zonal-autoshift-configuration"]);
}

#[test]
fn autoscaler_tag_reaches_the_auto_scaling_group_of_a_managed_group() {
    let tag = "k8s.io/cluster-autoscaler/node-template/resources/ephemeral-storage";
    for tags in ["", "    tags:\n      owner: planted\n    minSize: 0\n"] {
        let cluster = fs::read_to_string(&fixture_paths()[1]).expect("readable") + tags;
        let patches = patches_for_text(&cluster, &[&format!("cluster.node_groups.general.tags.\"{tag}\"=71Gi")]);
        let diff = file_content(&patches, "eksctl.diff");
        assert!(diff.contains(&format!("+      {tag}: 71Gi\n")), "{diff}");
        assert!(diff.contains("+    propagateASGTags: true\n"), "{diff}");
        assert!(!diff.contains("planted"), "{diff}");
        assert_eq!(patches.cluster_steps[0].command[2], "create-or-update-tags");
    }
}

#[test]
fn terraform_step_has_the_new_value() {
    let paths = ["eks", "vpc"].map(|name| PathBuf::from(format!("../../tests/data/terraform/{name}.tfstate")));
    for (set, value) in [
        ("network.nat=HighlyAvailable", "single_nat_gateway = false and one_nat_gateway_per_az = true"),
        ("network.access=public-and-private", "endpoint_private_access = true"),
        ("cluster.node_groups.general.max=20", "max_size = 20"),
    ] {
        let steps = patches_for_paths(&paths, &[set]).manual_steps;
        assert!(steps[0].text.contains(value), "{steps:?}");
    }
}

#[test]
fn patch_spells_quantities_as_kubernetes_does() {
    let manifest = crate::manifest_helpers::deployment("web", "web", 2, serde_json::json!({})).to_string();
    let files = |sets: [&str; 3]| {
        let sets = sets.map(|set| format!("deployments.web.{set}"));
        let patches = patches_for_text(&manifest, &sets.each_ref().map(String::as_str));
        let edits = patches.files.iter().filter(|(name, _)| name != COPY && name != "kustomization.yaml");
        let lines = edits.flat_map(|(_, text)| text.lines()).filter(|line| !line.starts_with('#'));
        Vec::from_iter(lines).join("\n")
    };
    let expected = files(["cpu=0.5", "memory=1G", "memory_limit=2Gi"]);
    assert!(expected.contains("1G"), "{expected}");
    assert_eq!(files(["cpu=0.5 vCPU", "memory=1GB", "memory_limit=2 GiB"]), expected);
}
