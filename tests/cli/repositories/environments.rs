//! Finding and choosing environments.

use super::{AUDIT, CLUSTER, Repository, workload};
use crate::short_summary::words;

const LIMITS: &str = "[service_limits]\nother = \"2h\"\n";

fn two_environments() -> Repository {
    Repository::of(&[
        ("cluster.yaml", CLUSTER),
        ("production/web.yaml", &workload("web", 1)),
        ("staging/web.yaml", &workload("web", 3)),
        ("staging/limits.toml", LIMITS),
    ])
}

#[test]
fn each_listed_command_judges_one_environment() {
    let repository = two_environments();
    let (code, _, errors) = repository.run("import -R -f . --env qa");
    assert_eq!(code, 2);
    let commands = errors.lines().filter_map(|line| line.trim().strip_prefix("ekssim ")?.split('#').next());
    let replicas = |command| repository.run(command).1.lines().find(|it| it.starts_with("replicas")).map(str::to_owned);
    assert_eq!(Vec::from_iter(commands.filter_map(replicas)), ["replicas = 1", "replicas = 3"]);
    assert!(errors.contains("no environment is named qa"));
}

#[test]
#[ignore = "slow"]
fn first_screen_names_the_environment_and_its_limits() {
    let repository = two_environments();
    for command in [AUDIT, "run zone-outage --replications 1 --sensitivity off"] {
        let screen = |name: &str| repository.text(&format!("{command} . --env {name} --brief"));
        assert!(screen("staging").contains("environment staging; limits from staging/limits.toml"), "{command}");
        assert!(screen("prod").contains("environment production; no limits file"), "{command}");
    }
}

#[test]
fn limits_of_another_environment_do_not_apply() {
    let repository = Repository::of(&[("production/web.yaml", &workload("web", 1)), ("dev/limits.toml", LIMITS)]);
    assert!(!repository.run("import -R -f .").1.contains("2h"));
}

#[test]
#[ignore = "slow"]
fn env_without_a_name_still_substitutes_variables() {
    let repository = two_environments();
    repository.write_in("", &[("cluster.yaml", &CLUSTER.replace("name: shop", "name: $NAME"))]);
    for arguments in [
        "cluster.yaml --env staging",
        "--env cluster.yaml",
        "--env . --env=staging",
        "--env . --env staging",
        "--env zone-outage -f cluster.yaml",
    ] {
        let mut command = repository.0.ekssim(&format!("check {arguments}"));
        command.env("NAME", "substituted");
        let (_, out, err) = crate::support::capture_output(command);
        assert!(out.contains("cluster substituted"), "{arguments}: {out}{err}");
    }
}

#[test]
fn names_come_from_what_differs_in_the_paths() {
    let (one, three) = (workload("web", 1), workload("web", 3));
    for (paths, expected) in [
        (["k8s/web-prod.yaml", "k8s/web-dev.yaml"], ["prod", "dev"]),
        (["k8s/web-prod.yaml", "k8s/web.yaml"], ["prod", "default"]),
        (["blue/web.yaml", "green/web.yaml"], ["blue", "green"]),
        (["prod/eu/web.yaml", "prod/us/web.yaml"], ["eu", "us"]),
        (["k8s/web.yaml", "k8s/canary/web.yaml"], ["canary", "default"]),
    ] {
        assert_eq!(Repository::of(&[(paths[0], &one), (paths[1], &three)]).environments(), expected);
    }
}

#[test]
fn production_file_that_overrides_one_object_keeps_the_others() {
    let budget = "\n---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: blocking}, \
        spec: {maxUnavailable: 0, selector: {matchLabels: {app: web}}}}\n";
    let repository =
        Repository::of(&[("web.yaml", &(workload("web", 1) + budget)), ("web-prod.yaml", &workload("web", 3))]);
    let (_, out, err) = repository.run("import .");
    assert!(out.contains("blocking"), "{out}{err}");
}

#[test]
fn directories_without_a_conflict_are_one_cluster() {
    let web = workload("web", 3);
    let repository = Repository::of(&[
        ("prod/web.yaml", &web),
        ("copy/web.yaml", &web),
        ("staging/web.yaml", &workload("web", 2).replace("shop", "staging")),
        ("k8s/dev-tools.yaml", &workload("tools", 4)),
    ]);
    assert_eq!(repository.replicas("."), ["4", "3", "2"]);
    assert_eq!(repository.replicas(". --env prod"), ["4", "3"]);
}

#[test]
fn cluster_file_goes_with_its_environment() {
    let repository = two_environments();
    std::fs::remove_file(repository.0.path().join("cluster.yaml")).expect("a file");
    repository
        .write_in("eks", &[("cluster-prod.yaml", CLUSTER), ("cluster-stg.yaml", &CLUSTER.replace("shop", "trial"))]);
    assert!(repository.run("check . --env staging").1.contains("cluster trial"));
}

#[test]
fn overlays_and_values_files_are_environments_even_without_the_tools() {
    let overlays = Repository::of(&[
        ("base/kustomization.yaml", "resources: [web.yaml]\n"),
        ("base/web.yaml", &workload("web", 1)),
        ("overlays/blue/kustomization.yaml", "resources: [../../base]\n"),
        ("overlays/green/kustomization.yaml", "resources: [../blue]\n"),
        ("tests/e2e/kustomization.yaml", "resources: [../../overlays/green]\n"),
    ]);
    assert_eq!(overlays.environments(), ["blue", "green"]);
    let chart = Repository::of(&[
        ("chart/Chart.yaml", "apiVersion: v2\nname: shop\n"),
        ("chart/values.yaml", "replicas: 3\n"),
        ("chart/values-dev.yaml", "replicas: 1\n"),
    ]);
    assert_eq!(chart.environments(), ["default", "dev"]);
    chart.write_in("envs", &[("prod/values.yaml", "replicas: 5\n")]);
    assert_eq!(chart.environments(), ["prod", "dev"]);
}

#[test]
fn flux_clusters_take_what_they_deploy() {
    let apps = |path: &str| {
        format!(
            "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {{name: apps}}\n\
             spec: {{path: ./{path}, sourceRef: {{kind: GitRepository, name: flux-system}}}}\n"
        )
    };
    let repository = Repository::of(&[
        ("clusters/east/apps.yaml", &apps("apps/large")),
        ("clusters/west/apps.yaml", &apps("apps/small")),
        ("apps/large/web.yaml", &workload("web", 5)),
        ("apps/small/web.yaml", &workload("web", 2)),
    ]);
    assert_eq!(repository.environments(), ["east", "west"]);
    assert_eq!(repository.replicas(". --env west"), ["2"]);
    assert!(repository.unjudged(". --env west").is_empty());
}

#[test]
fn limits_go_with_the_environment_of_their_name() {
    let repository = Repository::of(&[
        ("eu/web.yaml", &workload("web", 1)),
        ("us/web.yaml", &workload("web", 3)),
        ("limits/eu.toml", "[service_limits]\nother = \"1s\"\n"),
        ("limits/us.toml", LIMITS),
    ]);
    assert_eq!(repository.environments(), ["eu", "us"]);
    assert!(!repository.run("import -R -f . --env=eu").1.contains("2h"));
}

#[test]
fn environments_may_differ_only_in_an_annotation() {
    let web = workload("web", 3);
    let annotated = web.replace("Service, metadata: {", "Service, metadata: {annotations: {a: b}, ");
    assert_eq!(
        Repository::of(&[("blue/web.yaml", &web), ("green/web.yaml", &annotated)]).environments(),
        ["blue", "green"]
    );
}

fn application(name: &str, repository: &str, path: &str) -> String {
    format!(
        "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: {name}}}\n\
         spec: {{source: {{repoURL: https://example.com/{repository}.git, path: {path}}}, destination: {{namespace: shop}}}}\n"
    )
}

#[test]
fn application_of_another_repository_is_not_read_here() {
    let repository = Repository::of(&[
        ("k8s/live/web.yaml", &workload("web", 3)),
        ("web.yaml", &application("front", "web", "k8s/live")),
    ]);
    assert!(repository.unjudged(".").is_empty());
    repository.write_in("", &[("payments.yaml", &application("payments", "payments", "k8s/live"))]);
    assert_eq!(repository.unjudged("."), ["unrendered"]);
}

#[test]
#[ignore = "slow"]
fn applications_that_deploy_each_other_are_read_once() {
    let repository = Repository::of(&[("argocd/apps/web.yaml", &workload("web", 3))]);
    for name in (0..10).map(|number| format!("root-{number}")) {
        repository.write_in("argocd/apps", &[(&format!("{name}.yaml"), &application(&name, "web", "argocd/apps"))]);
    }
    assert_eq!(repository.replicas("."), ["3"]);
}

#[test]
fn environment_stays_although_a_release_builds_on_it_or_a_sample_deploys_it() {
    for (file, path) in [("argocd/web.yaml", "overlays/preview"), ("docs/web.yaml", "overlays/prod")] {
        let repository = Repository::of(&[
            ("overlays/prod/kustomization.yaml", "resources: [web.yaml]\n"),
            ("overlays/prod/web.yaml", &workload("web", 1)),
            ("overlays/preview/kustomization.yaml", "resources: [../prod]\n"),
            (file, &application("web", "web", path)),
        ]);
        assert_eq!(repository.environments(), ["prod", "preview"], "{file}");
    }
}

#[test]
fn overlay_of_any_name_stays_an_environment_unless_production_builds_on_it() {
    for (user, is_read) in [("trials/canary", true), ("overlays/prod", false), ("clusters/east", false)] {
        let repository = Repository::of(&[
            ("cluster.yaml", CLUSTER),
            ("api.yaml", &workload("api", 3)),
            ("k8s/base/kustomization.yaml", "resources: [web.yaml]\n"),
            ("k8s/base/web.yaml", &workload("web", 1)),
            ("k8s/main/kustomization.yaml", "resources: [../base]\n"),
            (&format!("{user}/kustomization.yaml"), "resources: [../../k8s/main]\n"),
        ]);
        assert_eq!(repository.json("check .").to_string().contains("kustomization k8s/main"), is_read, "{user}");
    }
}

const STRICT_LIMITS: &str = "[service_limits]\nother = \"2m\"\n";

/// Returns a repository with a Deployment in each file, which has the name of the file and these replicas.
fn with_replicas(files: &[(&str, u32)]) -> Repository {
    let repository = Repository::of(&[("cluster.yaml", CLUSTER), ("limits.toml", STRICT_LIMITS)]);
    for (path, replicas) in files {
        let name = path.rsplit('/').next().expect("a name");
        repository.write_in("", &[(&format!("{path}.yaml"), &workload(name, *replicas))]);
    }
    repository
}

#[test]
#[ignore = "slow"]
fn production_is_judged_and_the_others_are_named() {
    let repository = with_replicas(&[("dev/web", 1), ("dev/mail", 1), ("production/web", 3), ("staging/web", 1)]);
    for command in [AUDIT, "run zone-outage --replications 1 --sensitivity off"] {
        let (_, screen, errors) = repository.run(&format!("{command} . --brief"));
        assert!(screen.starts_with("MET"), "{screen}{errors}");
        assert!(words(&screen).contains("environment production (--env also takes dev and staging)"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_leads_with_the_worst_environment_that_may_be_production() {
    for (healthy, weak, fixes) in [
        ("blue", "green", "--patch fix"),
        ("green", "blue", "--no-fixes"),
        ("prod-eu", "prod-us", "--no-fixes"),
        ("prod", "live", "--no-fixes"),
    ] {
        let repository = with_replicas(&[(&format!("{healthy}/web"), 3), (&format!("{weak}/web"), 1)]);
        repository.write_in("dev", &[("web.yaml", &workload("web", 4))]);
        let result = repository.json(&format!("audit . --replications 1 {fixes}"));
        assert_eq!(result["verdict"], "missed");
        assert_eq!([&result["environments"][0]["name"], &result["environments"][1]["verdict"]], [weak, "met"]);
        assert!(result["audit"]["weaknesses"][0]["command"].to_string().contains(&format!("--env={weak}")));
    }
    assert_eq!(with_replicas(&[("blue/web", 3), ("green/web", 4)]).verdict(&format!("{AUDIT} .")), "met");
}

#[test]
#[ignore = "slow"]
fn shards_and_accepted_weaknesses_cover_every_audited_environment() {
    let repository = with_replicas(&[("blue/web", 1), ("blue/api", 3), ("green/web", 3), ("green/api", 1)]);
    repository.run(&format!("{AUDIT} . --shard 1/1"));
    assert_eq!(repository.json("merge ekssim-out/shards")["environments"][1]["verdict"], "missed");
    repository.run(&format!("{AUDIT} . --accept-all limits.toml"));
    assert_eq!(repository.run(&format!("{AUDIT} .")).0, 0);
}

#[test]
fn other_commands_are_not_met_while_production_is_a_guess() {
    let repository = with_replicas(&[("dev/web", 1), ("staging/web", 3)]);
    assert_eq!(repository.replicas("."), ["3"]);
    assert_eq!(repository.unjudged("."), ["unread-file"]);
    assert!(repository.unjudged(". --env=staging").is_empty());
}

#[test]
#[ignore = "slow"]
fn service_with_the_name_of_an_environment_is_still_audited() {
    let repository = with_replicas(&[("prod/web", 3), ("dev/web", 2), ("integration/billing", 1)]);
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "missed");
}

#[test]
#[ignore = "slow"]
fn conflicting_files_of_one_directory_are_one_environment() {
    let repository = with_replicas(&[]);
    let first = format!("{}---\n{}", workload("api", 1), workload("web", 2));
    repository.write_in("k8s", &[("first.yaml", &first), ("second.yaml", &workload("web", 3))]);
    assert_eq!(repository.replicas("."), ["1", "3"]);
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "missed");
    assert_eq!(repository.replicas(". --env=first"), ["1", "2"]);
    assert!(repository.unjudged(". --env=first").is_empty());
    assert_eq!(repository.unjudged(". --env=second"), ["unread-file"]);
}

#[test]
fn file_of_a_shared_directory_goes_with_the_cluster_of_its_name() {
    let repository = Repository::of(&[
        ("cluster-eu.yaml", CLUSTER),
        ("cluster-us.yaml", CLUSTER),
        ("web-eu.yaml", &workload("web", 2)),
        ("web-us.yaml", &workload("web", 3)),
    ]);
    assert_eq!(repository.replicas(". --env=eu"), ["2"]);
}
