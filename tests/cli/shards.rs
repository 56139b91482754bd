//! Tests that a study gives the same output when it is split across processes with `--shard`, or interrupted and
//! resumed, as when it runs in one process.

use crate::studies::{ZONE_LOSS_SCENARIO, zone_loss_dir};
use crate::support::{TestDir, program};
use std::fs;

fn run(dir: &TestDir, line: &str) -> String {
    let (code, out, err) = dir.run(line);
    assert!(code == 0 || code == 99, "{line}: {err}");
    out
}

#[track_caller]
fn assert_rejected(dir: &TestDir, line: &str, message: &str) {
    let (code, _, err) = dir.run(line);
    assert!(code == 2 && err.contains(message), "{line}: {err}");
}

#[test]
#[ignore = "slow"]
fn merged_shards_match_a_single_process_after_a_missing_shard_is_rerun() {
    let dir = zone_loss_dir().with_pages();
    let study = "sweep hand.toml nodes=8..9 --replications 8";
    run(&dir, &format!("{study} --out one --threads 3"));
    for number in 1..=16 {
        let (_, _, err) = dir.run(&format!("{study} --shard {number}/16 --out parts"));
        assert!(err.contains("contains 1 run"), "{err}");
    }
    fs::remove_file(dir.path().join("parts/shard-07-of-16.runs")).expect("the shard file exists");
    assert_rejected(&dir, "merge parts", "1 of 16 shards is missing: 7");
    run(&dir, &format!("{study} --shard 7/16 --out parts"));
    run(&dir, "merge parts --out merged");
    for file in ["result.json", "report.html", "plots/picture-1.svg"] {
        assert_eq!(dir.read(&format!("merged/{file}")), dir.read(&format!("one/{file}")), "{file}");
    }
}

#[test]
#[ignore = "slow"]
fn studies_with_an_adaptive_number_of_runs_can_be_sharded() {
    for study in [
        "run hand.toml --set nodes=9 --max-replications 36",
        "size hand.toml --nodes 8..9",
        "compare hand.toml --try nodes=9 --replications 3",
    ] {
        let dir = zone_loss_dir();
        (1..=2).for_each(|number| drop(run(&dir, &format!("{study} --shard {number}/2 --out parts"))));
        assert_eq!(run(&dir, "merge parts --format json"), run(&dir, &format!("{study} --format json")), "{study}");
    }
}

#[test]
fn mismatched_corrupt_and_outdated_shards_are_rejected() {
    let dir = zone_loss_dir();
    run(&dir, "run hand.toml --replications 1 --shard 1/1 --out parts");
    run(&dir, "run hand.toml --replications 1 --seed 2 --shard 1/1 --out other");
    assert_rejected(&dir, "merge parts other", "belongs to a different study than");
    assert_rejected(&dir, "merge parts parts", "shard 1 was specified twice");
    assert_rejected(&dir, "run hand.toml --seed 3 --shard 1/1 --out parts", "belongs to a different study. Remove it");
    dir.write("hand.toml", &ZONE_LOSS_SCENARIO.replace("800m", "700m"));
    assert_rejected(&dir, "merge parts", "has changed since its shards were run");

    let shard = dir.path().join("parts/shard-1-of-1.runs");
    let whole = fs::read(&shard).expect("the shard file exists");
    let header = whole.iter().position(|byte| *byte == b'\n').expect("a header") + 1;
    let mut flipped = whole.clone();
    flipped[whole.len() / 2] ^= 1;
    for bytes in [&whole[..header], &whole[..whole.len() / 2], &flipped] {
        fs::write(&shard, bytes).expect("the file is writable");
        assert_rejected(&dir, "merge parts", "is corrupt or truncated");
    }
    assert_rejected(&dir, "merge hand.toml", "is not a shard file");
}

#[test]
fn shards_from_a_different_build_of_the_same_version_are_rejected() {
    let dir = zone_loss_dir();
    run(&dir, "run hand.toml --replications 1 --shard 1/1 --out parts");
    let (version, fingerprint) = ekssim::PROGRAM.split_once('+').expect("a fingerprint");
    assert_eq!(version, concat!("ekssim ", env!("CARGO_PKG_VERSION")));

    let shard = dir.path().join("parts/shard-1-of-1.runs");
    let mut bytes = fs::read(&shard).expect("the shard file exists");
    let at = bytes.windows(fingerprint.len()).position(|part| part == fingerprint.as_bytes()).expect("in the header");
    bytes[at..at + fingerprint.len()].fill(b'0');
    fs::write(&shard, bytes).expect("the file is writable");
    assert_rejected(&dir, "merge parts", &format!("was written by {version}+000000000000, but this is"));
}

#[test]
#[ignore = "slow"]
#[cfg(unix)]
fn interrupted_study_resumes_from_its_finished_runs() {
    use std::process::{Command, Stdio};
    let (dir, study) = (zone_loss_dir(), "sweep hand.toml nodes=8..9 --replications 40 --threads 1 --format json");
    // The study is resumable only if SIGINT arrives when some runs, but not all, have finished. Double the delay before
    // the signal until that happens.
    let is_resumable = (0..9).any(|doublings| {
        let mut command = Command::new(program());
        command.args(study.split(' ')).current_dir(dir.path()).stdout(Stdio::null()).stderr(Stdio::piped());
        let child = command.spawn().expect("the program starts");
        std::thread::sleep(std::time::Duration::from_millis(20 << doublings));
        Command::new("kill").args(["-s", "INT", &child.id().to_string()]).status().expect("kill runs");
        let output = child.wait_with_output().expect("the process exits");
        output.status.code() == Some(130) && String::from_utf8_lossy(&output.stderr).contains("again to resume")
    });
    assert!(is_resumable);
    let (_, resumed, err) = dir.run(study);
    assert!(err.contains("resuming with") && !dir.path().join("ekssim-out/unfinished").exists(), "{err}");
    assert_eq!(resumed, run(&dir, study));
}
