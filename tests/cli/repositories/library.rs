//! The library takes the input options of the command.

use super::{CLUSTER, Repository, workload};
use ekssim::{Simulation, VerdictStatus};
use std::time::Duration;

#[test]
#[ignore = "slow"]
fn each_input_option_of_the_command_changes_the_model_of_the_library() {
    let repository = Repository::with_source(&["."]);
    repository.write_in(
        "",
        &[
            ("prod/api.yaml", &workload("api", 3).replace(", namespace: shop", "")),
            ("dev/api.yaml", &workload("api", 1).replace(", namespace: shop", "")),
            ("remote/kustomization.yaml", "resources: [missing.yaml]\n"),
        ],
    );
    let others = Repository::of(&[
        ("cluster.yaml", &CLUSTER.replace("shop", "$NAME")),
        ("plain.yaml", CLUSTER),
        ("more.tfvars", "desired_size = 8\n"),
        ("cart.yaml", &workload("cart", 2)),
        ("pods.csv", "arrival_s,cpu_milli,memory_mib,duration_s\n1,100,64,10\n100,100,64,10\n200,100,64,10\n"),
        ("prices.csv", "instance_type,usd_per_hour\nnat_gateway_hour,9\n"),
    ]);
    let path = |name: &str| others.0.path().join(name);
    let base = || Simulation::from_path(repository.0.path());
    let with_pods = || base().pods(path("pods.csv"));
    let cases = [
        ("filename", base().file(path("cart.yaml"))),
        ("recursive", Simulation::new("steady-state").file(repository.0.path())),
        ("namespace", base().namespace("store")),
        ("environment", base().environment("dev")),
        ("exclude", base().exclude("api.yaml")),
        ("no-render", base().no_render()),
        ("var", base().var("desired_size", "7")),
        ("var-file", base().var_file(path("more.tfvars"))),
        ("cluster", base().cluster(path("plain.yaml"))),
        ("env", base().cluster(path("cluster.yaml")).substitute(|_| Some("other".to_owned()))),
        ("pods", with_pods()),
        ("pods-from", with_pods().pods_from(Duration::from_secs(50))),
        ("pods-for", with_pods().pods_for(Duration::from_secs(50))),
        ("prices", base().prices(path("prices.csv"))),
        ("no-jitter", base().no_jitter()),
    ];
    let mut models = vec![base().load().expect("a model")];
    for (option, simulation) in &cases {
        let model = simulation.load().unwrap_or_else(|errors| panic!("{option}: {errors}"));
        assert!(!models.contains(&model), "{option}");
        models.push(model);
    }
    let help = repository.run("run --help").1;
    let section = help.lines().skip_while(|line| !line.starts_with("Input")).skip(1);
    let lines = section.take_while(|line| !line.starts_with(char::is_uppercase));
    let options = Vec::from_iter(lines.filter_map(|line| line.get(6..)?.strip_prefix("--")?.split(' ').next()));
    assert!(options.contains(&"filename"), "{help}");
    for option in options {
        assert!(cases.iter().any(|(name, _)| *name == option), "the library lacks --{option}");
    }
    for invalid in
        [base().namespace("No name"), base().environment("qa"), base().var_file("absent"), base().var("password", "1")]
    {
        assert!(invalid.load().is_err(), "{invalid:?}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_returns_the_worst_environment_with_commands_that_select_it() {
    let repository = Repository::of(&[
        ("cluster.yaml", CLUSTER),
        ("blue/web.yaml", &workload("web", 3)),
        ("green/web.yaml", &workload("web", 1)),
    ]);
    let simulation = Simulation::from_path(repository.0.path()).set("service_limits.other=2m").exclude("old/");
    let report = simulation.replications(2).audit().expect("an audit");
    assert_eq!(report.verdict(), VerdictStatus::Missed);
    let command = &report.weaknesses[0].command;
    assert!(command.contains("--environment green --exclude old/"), "{command}");
}
