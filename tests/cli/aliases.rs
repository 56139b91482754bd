//! Tests the aliases of command-line options, and the help texts.

use crate::support::TestDir;

#[test]
#[ignore = "slow"]
fn option_aliases_give_identical_output() {
    let dir = TestDir::new();
    let short_run_options = "--set duration=2m --set warm_up=0s --replications 1 --format json --quiet";
    let rates = ["zone-lost", "two-zones-lost", "zone-cut-off", "no-new-nodes", "node-lost"];
    let no_incidents = rates.map(|incident| format!("--rate {incident}=0")).join(" ");
    for line in [
        format!("run steady-state --no-jitter --sensitivity off {short_run_options}"),
        format!("sweep steady-state nodes=6 --no-jitter --metric=nodes.peak {short_run_options}"),
        format!(
            "availability --target 99.9% --metric workload.availability {no_incidents} --replications 1 --format json"
        ),
        "show az-failure --no-jitter".to_owned(),
        "reference metrics".to_owned(),
    ] {
        let old = line.replace("--no-jitter", "--still").replace("metric", "measure").replace("--target", "--keep");
        let ((code, new_output, errors), (old_code, old_output, _)) = (dir.run(&line), dir.run(&old));
        assert!(code == 0 && !new_output.is_empty(), "{line}: {errors}");
        assert_eq!((old_code, old_output), (code, new_output), "{old}");
    }
}

#[test]
fn completions_offer_options_and_their_aliases() {
    let (_, script, _) = TestDir::new().run("completions bash");
    let words: Vec<&str> = script.split([' ', '"']).collect();
    for name in ["--no-jitter", "--still", "--metric", "--measure", "--target", "--keep"] {
        assert!(words.contains(&name), "{name}");
    }
}

#[test]
fn help_lists_no_option_that_the_command_rejects() {
    let dir = TestDir::new();
    for command in ["availability", "calibrate"] {
        let (_, help, _) = dir.run(&format!("{command} --help"));
        for option in ["--precision", "--max-replications", "--objective <"] {
            assert!(!help.contains(option), "{command} {option}");
        }
    }
}

#[test]
fn top_level_help_shows_three_examples_with_user_files() {
    let (_, help, _) = TestDir::new().run("--help");
    for scenario in ["zone-outage", "private-endpoint-switch", "scale-out-10x"] {
        assert!(help.contains(&format!("ekssim run {scenario} -f ")), "{scenario}");
    }
}
