//! Tests the help texts and the completions.

use crate::support::TestDir;

#[test]
fn completions_offer_options() {
    let (_, script, _) = TestDir::new().run("completions bash");
    let words: Vec<&str> = script.split([' ', '"']).collect();
    for name in ["--no-jitter", "--metric", "--target"] {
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
