//! Directories that commit ee6675dc wrote, which today's commands must still open and replace.
//!
//! `ee6675dc.json.gz` maps the path of each file to its text. Pages, images and logs are empty. `snapshot` is
//! that of `tests/data/snapshot`, with scrapes of two API servers. [`COMMANDS`] wrote the other directories.

use super::file;
use crate::support::TestDir;
use flate2::read::GzDecoder;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs::{self, File};

/// Each directory of results, and the command that wrote it. All of them have the verdict MISSED.
const COMMANDS: [(&str, &str); 3] = [
    ("run", "run study.toml --replications 2 --out run"),
    ("audit", "audit -f cluster.yaml -f web.yaml --replications 2 --out audit --patch fix"),
    ("headroom", "headroom -f snapshot --out headroom"),
];

#[test]
#[ignore = "slow"]
fn report_of_a_released_result_gives_its_conclusion() {
    let dir = unpack("");
    for (name, _) in COMMANDS {
        let stored: Value = serde_json::from_str(&dir.read(&format!("{name}/result.json"))).expect("JSON");
        let conclusion = stored["short_answer"]["conclusion"][0].as_str().expect("a short answer");
        for line in [format!("report {name} --brief"), format!("report {name}/result.json --brief --out again")] {
            // The answer of a run is composed again from its record, and its target is no longer in the headline.
            let conclusion =
                if name == "run" { conclusion.split(" (target").next().expect("a clause") } else { conclusion };
            let (code, out, err) = dir.run(&line);
            let words: Vec<&str> = out.split_whitespace().collect();
            assert!(code == 99 && words.join(" ").contains(conclusion), "{line}: {out}{err}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn released_snapshot_gives_its_cluster_and_its_api_load() {
    let (code, out, err) = unpack("snapshot/").run("headroom -f snapshot --format json");
    assert_eq!(code, 99, "{err}");
    let result: Value = serde_json::from_str(&out).expect("JSON");
    assert_eq!(result["scope"]["cluster"], "shop");
    assert_eq!(result["headroom"]["limits"][0]["kind"], "api-seats");
}

#[test]
#[ignore = "slow"]
fn released_directories_are_replaced_without_a_list_of_their_files() {
    let dir = unpack("").with_pages();
    for (name, line) in COMMANDS {
        let (code, _, err) = dir.run(line);
        assert!(code == 99 && !dir.read(&format!("{name}/report.html")).is_empty(), "{line}: {err}");
    }
    assert!(dir.read("fix/.ekssim-files").contains("by-source/helm-shop/post-render.sh"));
    #[cfg(unix)]
    {
        let script = dir.path().join("fix/by-source/helm-shop/post-render.sh").metadata().expect("a file");
        assert_eq!(std::os::unix::fs::MetadataExt::mode(&script) & 0o777, 0o755);
    }
}

#[test]
#[ignore = "slow"]
fn copy_of_a_file_in_a_released_directory_is_not_deleted() {
    let [(_, run), (_, audit), _] = COMMANDS;
    for (line, original, copy) in [
        (run, "run/plots/nodes.png", "run/plots/slide.png"),
        (run, "run/plots/nodes.png", "run/plots/nodes-2.png"),
        (audit, "fix/changes/deployment-web.yaml", "fix/changes/mine.yaml"),
        (audit, "fix/changes/deployment-web.yaml", "fix/by-source/helm-shop/mine.yaml"),
        (audit, "fix/changes/kustomization.yaml", "fix/by-source/helm/kustomization.yaml"),
    ] {
        let dir = unpack("").with_pages();
        let path = dir.path().join(copy);
        fs::create_dir_all(path.parent().expect("a directory")).expect("writable");
        fs::copy(dir.path().join(original), &path).expect("a copy");
        let (code, _, err) = dir.run(line);
        assert!(code == 2 && err.contains("which ekssim did not write") && path.exists(), "{copy}: {err}");
    }
}

/// Returns a test directory with the inputs of [`COMMANDS`], and the stored files whose path starts with `prefix`.
fn unpack(prefix: &str) -> TestDir {
    let dir = TestDir::new();
    for name in ["study.toml", "cluster.yaml"] {
        fs::copy(file(name), dir.path().join(name)).expect("a copy");
    }
    let packed = File::open(file("ee6675dc.json.gz")).expect("the stored files");
    let text = std::io::read_to_string(GzDecoder::new(packed)).expect("text in a gzip file");
    let files: BTreeMap<String, String> = serde_json::from_str(&text).expect("JSON");
    for (name, text) in files.iter().filter(|(name, _)| name.starts_with(prefix)) {
        fs::create_dir_all(dir.path().join(name).parent().expect("a directory")).expect("writable");
        dir.write(name, text);
    }
    dir
}
