//! A screen has every row that was asked for, and each problem with its own remedy.

use super::{numbered, part};
use crate::support::TestDir;

/// Ends `zone-outage` once the wiki has exceeded its limit of 10 minutes.
const SHORT: &str = "--set faults.0.at=6m --set duration=20m";

fn screen(command: &str) -> String {
    let dir = TestDir::new();
    dir.write("wiki.yaml", include_str!("../../data/unfixable-wiki.yaml"));
    let sets = if command.contains("zone-outage") { SHORT } else { "" };
    let (code, printed, errors) = dir.run(&format!("{command} {sets} -f wiki.yaml --brief"));
    assert!(matches!(code, 0 | 99), "{command}: {errors}");
    printed
}

/// Returns the words of the block that starts with `start`.
fn block(screen: &str, start: &str) -> String {
    let block = screen.split("\n\n").find(|it| it.starts_with(start)).unwrap_or_default();
    Vec::from_iter(block.split_whitespace()).join(" ")
}

#[test]
#[ignore = "slow"]
fn fix_of_an_allowed_outage_does_not_stand_for_the_miss() {
    let screen = screen("run zone-outage --replications 6 --sensitivity off");
    assert!(part(&screen, "Do").starts_with("More replicas of default/wiki are not safe"), "{screen}");
    assert!(!screen.contains("replicas of thumbnails"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn misses_of_one_kind_with_different_remedies_are_separate_problems() {
    let screen = screen("run zone-outage --replications 6 --sensitivity off --set service_limits.other=1m");
    let [problems, remedies] = ["Why", "Do"].map(|heading| numbered(&screen, heading));
    assert!(!problems[0].contains("thumbnails") && !remedies[0].contains("thumbnails"), "{screen}");
    assert!(problems[1].starts_with("thumbnails has a single replica"), "{screen}");
    assert!(remedies[1].starts_with("Run 2 replicas of thumbnails"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn run_without_a_search_gives_the_cause_for_each_service() {
    let screen = screen("run zone-outage --replications 2 --sensitivity off --set service_limits.other=1m");
    assert!(screen.contains("wiki has a single replica"), "{screen}");
    assert!(screen.contains("default/thumbnails is harmed because thumbnails has a single replica"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn sweep_of_two_settings_has_every_combination_and_its_headline_names_both() {
    let screen = screen("sweep zone-outage deployments.thumbnails.cpu=101m,102m,103m nodes=3,4,5 --replications 1");
    let (headline, grid) = (block(&screen, ""), block(&screen, "  "));
    assert!(headline.contains("nodes") && headline.contains("thumbnails.cpu"), "{screen}");
    for cpu in ["101m", "102m", "103m"] {
        assert!((3..=5).all(|nodes| grid.contains(&format!(" {cpu} {nodes} "))), "{screen}");
    }
    assert_eq!(grid.split(' ').filter(|it| ["met", "missed", "open"].contains(it)).count(), 9, "{screen}");
}

#[test]
#[ignore = "slow"]
fn built_in_comparison_shows_its_variants_on_the_users_files() {
    let screen = screen("run endpoint-modes --replications 1 --sensitivity off");
    assert!(screen.contains("public and private"), "{screen}");
}
