//! Tests that the output shown in the README, the tutorial and the guides matches the program's output, and that the links of the
//! manual resolve.
//!
//! After the program's output changes, `EKSSIM_UPDATE_MANUAL=1 cargo test --workspace --test cli -- --include-ignored manual::`
//! rewrites the `text` code blocks in those pages.

use crate::support::TestDir;
use crate::sweeps::sweep_length;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The end of a `text` block that shows only the first paragraphs of an output.
const ELLIPSIS: &str = "\n...\n";
/// What the pages show for the hash in the name of an output directory.
const SHOWN_HASH: &str = "3c3034";
/// The cluster of the README, the tutorial and the published benchmark.
const THREE_TIER: &str = "examples/three-tier";

fn project_root() -> PathBuf {
    crate::support::project().to_owned()
}

pub fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a writable folder");
    for entry in fs::read_dir(from).expect("a directory").map(|entry| entry.expect("an entry")) {
        match entry.path().is_dir() {
            true if entry.file_name() == "ekssim-out" => {}
            true => copy_folder(&entry.path(), &to.join(entry.file_name())),
            false => drop(fs::copy(entry.path(), to.join(entry.file_name())).expect("a readable file")),
        }
    }
}

/// Returns what `ekssim` prints on a terminal for `arguments`.
fn output_of(dir: &TestDir, arguments: &str) -> String {
    let has_one_form = arguments.starts_with("check ") || arguments.starts_with("init ");
    let brief = if has_one_form || arguments.contains("--format") { "" } else { " --brief" };
    let (code, mut out, err) = dir.run(&format!("{arguments}{brief}"));
    // The name of a default directory ends with a hash, which can depend on the program's fingerprint.
    if let Some((folder, _)) = out.rsplit_once("/report.html")
        && let Some((name, hash)) = folder.rsplit_once('-')
        && hash.len() == SHOWN_HASH.len()
        && hash.chars().all(|digit| digit.is_ascii_hexdigit())
    {
        out.replace_range(name.len() + 1..folder.len(), SHOWN_HASH);
    }
    assert!(matches!(code, 0 | 99) && !out.is_empty(), "{arguments}: exit code {code}: {err}");
    out
}

fn assert_page_is_up_to_date(page: &str, written: &str, expected: &str) {
    if std::env::var_os("EKSSIM_UPDATE_MANUAL").is_some() {
        fs::write(project_root().join(page), expected).expect("a writable page");
    } else {
        let update = "EKSSIM_UPDATE_MANUAL=1 cargo test --workspace --test cli -- --include-ignored manual::";
        assert_eq!(written, expected, "{page} is out of date; run {update}");
    }
}

/// Runs the lines of an `sh` block, and returns the output of its last `ekssim` command.
fn run_script(dir: &TestDir, script: &str) -> String {
    let mut output = None;
    for line in script.lines() {
        let command = line.split_once(" # ").map_or(line, |(command, _)| command).trim();
        let command = command.replace("cargo run --", "ekssim");
        match command.split_once(' ') {
            Some(("ekssim", arguments)) => output = Some(output_of(dir, arguments)),
            // The README's other command runs these tests.
            Some(("cargo", _)) => {}
            Some(("cp" | "echo" | "rm" | "sed", _)) => {
                let status = Command::new("sh").arg("-c").arg(&command).current_dir(dir.path()).status();
                assert!(status.expect("a shell").success(), "{line}");
            }
            _ => panic!("unexpected command: {line}"),
        }
    }
    output.expect("an ekssim command")
}

/// Returns all of `output` or, if `shown` ends with an ellipsis, as many paragraphs as `shown` has.
fn shorten_like(shown: &str, output: &str) -> String {
    let Some(start) = shown.strip_suffix(ELLIPSIS) else {
        return output.to_owned();
    };
    let paragraphs: Vec<&str> = output.trim_end().split("\n\n").take(start.split("\n\n").count()).collect();
    paragraphs.join("\n\n") + ELLIPSIS
}

/// Asserts that the first `count` screens of `page` show what `run` returns for their script. A screen is a `text` block
/// that follows an `sh` block. A `toml` block that starts with `# NAME.toml` is saved under that name in `dir`. Returns the
/// complete outputs.
fn check_screens(page: &str, dir: &TestDir, count: usize, mut run: impl FnMut(&str) -> String) -> Vec<String> {
    let written = fs::read_to_string(project_root().join(page)).expect("the page exists");
    let mut parts: Vec<String> = written.split("```").map(str::to_owned).collect();
    let mut outputs = Vec::new();
    let mut script: Option<&str> = None;
    for (index, block) in written.split("```").enumerate().skip(1).step_by(2) {
        let (language, body) = block.split_once('\n').expect("a fenced block");
        match (language, script.take()) {
            ("sh", _) => script = Some(body),
            ("text", Some(commands)) if outputs.len() < count => {
                let output = run(commands);
                parts[index] = format!("text\n{}", shorten_like(body, &output));
                outputs.push(output);
            }
            ("toml", _) => {
                let comment = body.lines().next().and_then(|line| line.strip_prefix("# "));
                if let Some(name) = comment.filter(|name| name.ends_with(".toml")) {
                    dir.write(name, body);
                }
            }
            _ => {}
        }
    }
    assert!(!outputs.is_empty(), "{page} shows no command with its output");
    assert_page_is_up_to_date(page, &written, &parts.join("```"));
    outputs
}

/// Checks the screens of `page` in one copy of the folder `example`. Only the scripts that name `design.toml` run
/// elsewhere, in one folder that starts empty. Returns the copy and the complete outputs.
fn run_page(page: &str, example: &str) -> (TestDir, Vec<String>) {
    let (dir, design_dir) = (TestDir::new().with_pages(), TestDir::new().with_pages());
    copy_folder(&project_root().join(example), dir.path());
    let outputs = check_screens(page, &dir, usize::MAX, |script| {
        run_script(if script.contains("design.toml") { &design_dir } else { &dir }, script)
    });
    (dir, outputs)
}

fn run_guide(name: &str) -> (TestDir, Vec<String>) {
    run_page(&format!("docs/guides/{name}.md"), "examples/shop")
}

fn recommended_size(dir: &TestDir, folder: &str) -> serde_json::Value {
    let result = dir.read(&format!("ekssim-out/{folder}/result.json"));
    serde_json::from_str::<serde_json::Value>(&result).expect("JSON")["best"].take()
}

#[test]
#[ignore = "slow"]
fn tutorial_and_readme_show_real_output() {
    let dir = TestDir::new().with_pages();
    // Both pages end with the same `size` and `compare`, which take minutes. They run once, and only with `--include-ignored`.
    let mut known = BTreeMap::new();
    let mut run = |script: &str| known.entry(script.to_owned()).or_insert_with(|| run_script(&dir, script)).clone();
    let count = sweep_length(5, usize::MAX);
    let outputs = check_screens("docs/tutorial.md", &dir, count, &mut run);
    let verdicts = Vec::from_iter(outputs.iter().filter_map(|output| output.split_whitespace().next()));
    let expected = ["MET", "MET", "MISSED", "MISSED", "MET", "MET", "MET"];
    assert_eq!(verdicts, expected[..count.min(expected.len())]);

    copy_folder(&project_root().join(THREE_TIER), &dir.path().join(THREE_TIER));
    assert_eq!(dir.read("design.toml"), dir.read(&format!("{THREE_TIER}/design.toml")));
    let outputs = check_screens("README.md", &dir, sweep_length(1, usize::MAX), &mut run);
    assert!(outputs.iter().all(|output| output.starts_with("MET")), "{outputs:?}");
}

#[test]
#[ignore = "slow"]
fn guides_on_input_show_real_output() {
    run_guide("your-cluster");
    run_guide("measured-load");
    run_guide("drills");
    run_page("docs/guides/terraform.md", "examples/terraform");
}

#[test]
#[ignore = "slow"]
fn design_guide_meets_its_targets() {
    let (_, outputs) = run_guide("design");
    assert!(outputs[0].starts_with("MET"), "{}", outputs[0]);
}

#[test]
#[ignore = "slow"]
fn results_guide_shows_real_output() {
    run_guide("results");
}

#[test]
#[ignore = "slow"]
fn verdicts_guide_shows_an_open_verdict() {
    let (_, outputs) = run_guide("verdicts");
    assert!(outputs[0].starts_with("OPEN"), "{}", outputs[0]);
}

#[test]
#[ignore = "slow"]
fn scenarios_guide_loses_the_etcd_quorum() {
    let (_, outputs) = run_guide("scenarios");
    assert!(outputs[0].starts_with("MISSED") && outputs[0].contains("etcd loses its quorum"), "{}", outputs[0]);
}

#[test]
#[ignore = "slow"]
fn ci_guide_shows_a_regression() {
    let (_, outputs) = run_guide("ci");
    assert!(outputs[0].starts_with("MISSED"), "{}", outputs[0]);
}

#[test]
#[ignore = "many runs at full size"]
fn audit_guide_finds_the_outage_of_payments_and_leads_to_a_passing_audit() {
    let (dir, outputs) = run_guide("audit");
    assert!(outputs[0].starts_with("MISSED") && outputs[0].contains("shop/payments"), "{}", outputs[0]);
    crate::first_use::assert_screens_lead_to_a_passing_audit(dir, &outputs[0]);
}

#[test]
#[ignore = "many runs at full size"]
fn what_if_guide_finds_the_nat_gateway() {
    let (_, outputs) = run_guide("what-if");
    assert!(outputs[1].contains("missed") && outputs[1].contains("NAT gateway"), "{}", outputs[1]);
}

#[test]
#[ignore = "many runs at full size"]
fn fixes_guide_patches_the_nat_gateway_and_the_replica_count() {
    let (dir, _) = run_guide("fixes");
    assert!(dir.read("ekssim-out/fix/eksctl.diff").contains("+    gateway: HighlyAvailable"));
    assert!(dir.read("ekssim-out/fix/changes/deployment-shop-payments.yaml").contains("replicas"));
}

#[test]
#[ignore = "many runs at full size"]
fn capacity_guide_needs_more_nodes_for_more_traffic() {
    let (dir, _) = run_guide("capacity");
    assert_eq!(recommended_size(&dir, "size")["nodes"], 9);
    assert_eq!(recommended_size(&dir, "growth")["nodes"], 17);
    let (_, advice, _) =
        dir.run("advise peak.toml -f cluster.yaml -f manifests/ -f requests.toml --set network.nat=HighlyAvailable");
    assert!(advice.contains("2 replicas of payments"), "{advice}");
}

#[test]
#[ignore = "many runs at full size"]
fn benchmark_guide_ranks_by_the_time_lost_in_a_year() {
    let (_, outputs) = run_guide("benchmark");
    assert!(outputs[0].contains("time lost a year") && outputs[0].contains("fargate"), "{}", outputs[0]);
}

/// Returns the canonical paths of the Markdown files in `folder` and its subfolders.
fn pages_in(folder: &Path) -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for path in fs::read_dir(folder).expect("a directory").map(|entry| entry.expect("an entry").path()) {
        if path.is_dir() {
            pages.extend(pages_in(&path));
        } else if is_page(&path) {
            pages.push(path.canonicalize().expect("an existing file"));
        }
    }
    pages
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

/// Returns the text of `page` without its fenced code blocks.
fn prose_of(page: &Path) -> String {
    fs::read_to_string(page).expect("a text file").split("```").step_by(2).collect()
}

/// Returns the targets of the links and images in `page`, except for URLs.
fn relative_links(page: &Path) -> Vec<String> {
    let prose = prose_of(page);
    let targets = prose.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    targets.filter(|target| !target.contains("://")).map(str::to_owned).collect()
}

/// Returns the anchors that GitHub derives from the headings of `page`.
fn anchors_of(page: &Path) -> BTreeSet<String> {
    let prose = prose_of(page);
    let titles = prose.lines().filter_map(|line| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '));
    let is_dropped = |character: char| !character.is_alphanumeric() && !"_-".contains(character);
    titles.map(|title| title.to_lowercase().replace(' ', "-").replace(is_dropped, "")).collect()
}

/// Returns the canonical path of the file that `link` in `page` leads to, if the file and the anchor exist.
fn resolve_link(page: &Path, link: &str) -> Option<PathBuf> {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { page.to_owned() } else { page.parent()?.join(file).canonicalize().ok()? };
    (anchor.is_empty() || !is_page(&target) || anchors_of(&target).contains(anchor)).then_some(target)
}

#[test]
#[ignore = "slow"]
fn relative_links_lead_to_existing_files_and_headings() {
    let root = project_root();
    let mut pages = pages_in(&root.join("docs"));
    pages.extend(["README.md", "ARCHITECTURE.md", "CHANGELOG.md", "examples/shop/README.md"].map(|it| root.join(it)));
    let mut broken = Vec::new();
    for page in &pages {
        let unresolved = relative_links(page).into_iter().filter(|link| resolve_link(page, link).is_none());
        broken.extend(unresolved.map(|link| format!("{}: {link}", page.display())));
    }
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

#[test]
fn index_lists_every_page() {
    let index = project_root().join("docs/README.md").canonicalize().expect("the index exists");
    let listed: BTreeSet<_> = relative_links(&index).iter().filter_map(|link| resolve_link(&index, link)).collect();
    let mut missing = pages_in(&project_root().join("docs"));
    missing.retain(|page| *page != index && !listed.contains(page));
    assert!(missing.is_empty(), "docs/README.md does not list {missing:#?}");
}
