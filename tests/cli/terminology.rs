//! User-facing text uses the standard terms of Kubernetes and AWS.
//!
//! `.ci/run` searches the reports of all built-in scenarios for the same phrases.

use crate::explain::commands_in;
use crate::support::TestDir;
use std::fs;
use std::path::Path;

/// Phrases that user-facing text must not contain, one per line. Each has a standard replacement, such as "desired",
/// "timeout" or "unschedulable".
const NONSTANDARD_TERMS: &str = include_str!("../data/nonstandard-terms.txt");

/// Searches `text` for the phrases in `NONSTANDARD_TERMS`, and returns an excerpt for each phrase that is found. A
/// phrase matches only as whole words, and may span a line break.
fn nonstandard_terms_in(text: &str) -> Vec<String> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase();
    let is_boundary = |next: Option<char>| next.is_none_or(|it| !it.is_alphanumeric() && it != '_');
    let found = |phrase: &str| {
        let (at, _) = text.match_indices(&phrase.to_lowercase()).find(|(at, phrase)| {
            is_boundary(text[..*at].chars().next_back()) && is_boundary(text[at + phrase.len()..].chars().next())
        })?;
        Some(text[at..].chars().take(60).collect())
    };
    NONSTANDARD_TERMS.lines().filter_map(found).collect()
}

/// Asserts that no text contains a nonstandard phrase. Each item of `texts` is a label for the failure message and the
/// text to check.
fn assert_uses_standard_terms(texts: impl IntoIterator<Item = (String, String)>) {
    let mut problems = Vec::new();
    for (name, text) in texts {
        assert!(!text.is_empty(), "{name} is empty");
        problems.extend(nonstandard_terms_in(&text).into_iter().map(|phrase| format!("{name}: {phrase}")));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

fn command_and_output(dir: &TestDir, command: String) -> (String, String) {
    let (_, out, err) = dir.run(&command);
    (command, out + &err)
}

#[test]
fn nonstandard_terms_match_only_whole_words() {
    assert_eq!(nonstandard_terms_in("The zone Goes\n  dark."), ["goes dark."]);
    assert!(nonstandard_terms_in("a flaw in back_off and wanted_pods; amend it").is_empty());
}

#[test]
#[ignore = "slow"]
fn help_uses_standard_terms() {
    let dir = TestDir::new();
    let (_, help) = command_and_output(&dir, "--help".to_owned());
    let commands = commands_in(&help).concat().into_iter();
    let mut texts: Vec<_> = commands.map(|name| command_and_output(&dir, format!("help {name}"))).collect();
    assert!(texts.len() >= 20, "{help}");
    texts.push(("--help".to_owned(), help));
    assert_uses_standard_terms(texts);
}

#[test]
#[ignore = "slow"]
fn reference_uses_standard_terms() {
    let commands = ["reference scenario", "reference parameters", "reference metrics", "schema", "explain"];
    assert_uses_standard_terms(commands.map(|command| command_and_output(&TestDir::new(), command.to_owned())));
}

#[test]
fn built_in_scenarios_use_standard_terms() {
    let files = fs::read_dir(crate::support::project().join("scenarios/library")).expect("a directory");
    let paths = files.map(|file| file.expect("an entry").path());
    assert_uses_standard_terms(
        paths.map(|path| (path.display().to_string(), fs::read_to_string(path).expect("a text file"))),
    );
}

#[test]
#[ignore = "slow"]
fn reports_use_standard_terms() {
    let dir = TestDir::new().with_pages();
    for scenario in ["az-failure", "private-endpoint-lockout", "etcd-full", "rollout"] {
        let summary = command_and_output(&dir, format!("run {scenario} --replications 1 --out out"));
        let brief = command_and_output(&dir, "report out --brief".to_owned());
        let page = (format!("the page of {scenario}"), dir.read("out/report.html"));
        assert_uses_standard_terms([summary, brief, page, command_and_output(&dir, format!("show {scenario}"))]);
    }
}

#[test]
fn manual_uses_standard_terms() {
    let project = crate::support::project();
    let folders = ["", "docs", "docs/guides", "docs/model", "docs/reference"];
    let entries = folders.map(|folder| fs::read_dir(project.join(folder)).expect("a directory"));
    let paths = entries.into_iter().flatten().map(|file| file.expect("an entry").path());
    let pages = paths.filter(|path| path.extension().is_some_and(|extension| extension == "md"));
    // Skip code spans, because they may name public Rust items that keep a nonstandard name for compatibility.
    let prose = |path: &Path| fs::read_to_string(path).expect("a text file").split('`').step_by(2).collect::<String>();
    assert_uses_standard_terms(pages.map(|path| (path.display().to_string(), prose(&path))));
}
