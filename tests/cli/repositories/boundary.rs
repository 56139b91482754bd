//! A directory leads to nothing outside its checkout, and names what it does not read.

use super::{CLUSTER, Repository, workload};
use std::os::unix::fs::symlink;

const RATES: &str = "time_s,requests_per_s\n0,5\n60,5\n";

/// Returns the checkout `repo`, beside a directory in which each file has the word `canary`.
fn checkout() -> Repository {
    let repository = Repository::of(&[
        ("outside/api.yaml", &workload("canary", 1)),
        ("outside/cluster.yaml", &CLUSTER.replace("shop", "canary")),
        ("outside/rates.csv", "canary,b\ncanary,c\n"),
        ("outside/ignore", "k8s\n"),
    ]);
    repository.write_in("repo", &[(".git/HEAD", ""), ("cluster.yaml", CLUSTER), ("k8s/web.yaml", &workload("web", 3))]);
    repository
}

fn link(repository: &Repository, path: &str, target: &str) {
    symlink(target, repository.0.path().join("repo").join(path)).expect("a link");
}

#[track_caller]
fn assert_unread(repository: &Repository, name: &str) {
    let (code, out, err) = repository.run("import repo");
    assert_eq!(code, 0, "{name}: {err}");
    assert!(!out.contains("canary") && !err.contains("canary"), "{name}: {out}{err}");
    assert!(out.contains(name), "{name}: {out}");
    assert_eq!(repository.unjudged("repo"), ["unread-file"], "{name}");
}

#[test]
fn link_out_of_the_checkout_is_unread() {
    for (path, target) in [
        ("k8s/linked", "../../outside"),
        ("api.yaml", "../outside/api.yaml"),
        ("absent.yaml", "../outside/absent.yaml"),
        (".ekssimignore", "../outside/ignore"),
    ] {
        let repository = checkout();
        link(&repository, path, target);
        assert_unread(&repository, path);
    }
}

#[test]
fn link_is_no_gap_once_it_is_excluded_or_its_target_is_passed() {
    let repository = checkout();
    link(&repository, "api.yaml", "../outside/api.yaml");
    link(&repository, "LICENSE", "../outside/ignore");
    assert!(repository.unjudged("repo --exclude api.yaml").is_empty());
    for named in ["repo/api.yaml", "outside/api.yaml"] {
        assert!(repository.unjudged(&format!("repo {named}")).is_empty(), "{named}");
        assert_eq!(repository.replicas(&format!("repo -f {named}")), ["1", "3"], "{named}");
    }
}

#[test]
fn links_within_the_checkout_are_followed() {
    let repository = checkout();
    repository.write_in("repo/shared", &[("one/api.yaml", &workload("api", 2)), ("cart.yaml", &workload("cart", 4))]);
    link(&repository, "k8s/one", "../shared/one");
    link(&repository, "k8s/cart.yaml", "../shared/cart.yaml");
    assert_eq!(repository.replicas("repo/k8s"), ["2", "4", "3"]);
}

#[test]
fn settings_that_name_a_path_outside_are_unread() {
    for text in [
        "[[traffic]]\nname = 'web'\nfile = '../outside/rates.csv'\n",
        "[[traffic]]\nname = 'web'\nfile = 'rates.csv '\n",
        "[service_limits]\npublic = '1m'\n[workload]\npods = '../outside/rates.csv'\n",
        "cluster = '../outside/cluster.yaml'\n[service_limits]\npublic = '1m'\n",
    ] {
        let repository = checkout();
        link(&repository, "rates.csv", "../outside/rates.csv");
        repository.write_in("repo", &[("load.toml", text)]);
        assert_unread(&repository, "load.toml");
    }
}

#[test]
fn settings_may_name_a_path_inside_and_an_argument_any_path() {
    let repository = checkout();
    let traffic = |file: &str| format!("[[traffic]]\nname = 'web'\nfile = '{file}'\n");
    repository.write_in("", &[("repo/data/rates.csv", RATES), ("outside/rates.csv", RATES)]);
    repository
        .write_in("", &[("repo/k8s/load.toml", &traffic("../data/rates.csv")), ("runs/idle.toml", "duration = '1m'")]);
    assert!(repository.unjudged("repo").is_empty());
    assert!(repository.unjudged("runs/idle.toml repo").is_empty(), "the path does not start at the scenario");
    repository.write_in("repo", &[("k8s/load.toml", &traffic("../../outside/rates.csv"))]);
    assert!(repository.unjudged("repo repo/k8s/load.toml").is_empty());
}

#[test]
fn manifest_that_cannot_be_decoded_is_unread() {
    let text = workload("api", 1);
    let utf32 = |text: &str| Vec::from_iter(text.chars().flat_map(|it| u32::from(it).to_le_bytes()));
    for bytes in [
        utf32(&text),
        utf32(&format!("\u{feff}{text}")),
        text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ] {
        let repository = checkout();
        std::fs::write(repository.0.path().join("repo/api.yaml"), bytes).expect("a file");
        assert_unread(&repository, "api.yaml");
    }
}

#[test]
fn document_without_a_kind_is_named_with_its_file_and_line() {
    let repository = checkout();
    repository.write_in("repo", &[("api.yaml", &format!("{}---\nfoo: bar\n", workload("api", 3)))]);
    let (code, _, err) = repository.run("check repo");
    assert_eq!(code, 2);
    assert!(err.contains("api.yaml:14: the object has no kind"), "{err}");
    assert!(repository.run("import repo").1.contains("code = \"unread-object\""));
}
