//! No edit goes unseen in a `diff` of two directories.

use super::{CLUSTER, DIFF, Repository, workload};

fn change(files: &[(&str, &str)], edits: &[(&str, &str)]) -> Repository {
    let repository = Repository::of(&[("old/cluster.yaml", CLUSTER), ("new/cluster.yaml", CLUSTER)]);
    repository.write_in("old", files);
    repository.write_in("new", &[files, edits].concat());
    repository
}

#[test]
#[ignore = "slow"]
fn subdirectories_of_both_sides_are_compared() {
    let files = [("k8s/team/web.yaml", &*workload("web", 3)), ("peak.toml", "duration = \"1h\"\n")];
    let repository = change(&files, &[("k8s/team/web.yaml", &workload("web", 1))]);
    for sides in ["old new", "--before old --after new"] {
        let result = repository.json(&format!("{DIFF} {sides}"));
        assert_eq!(result["verdict"], "missed");
        assert!(!result["new_warnings"].to_string().contains("peak.toml"));
    }
    assert_eq!(change(&files, &[("docs/api.json", "{\"items\": []}")]).verdict("diff old new"), "met");
}

#[test]
#[ignore = "slow"]
fn each_touched_environment_is_judged() {
    let (one, three, four) = (workload("web", 1), workload("web", 3), workload("web", 4));
    let files = [("dev/web.yaml", &*four), ("production/web.yaml", &*three), ("staging/web.yaml", &*four)];
    let repository = change(&files, &[("production/web.yaml", &four), ("staging/web.yaml", &one)]);
    let result = repository.json(&format!("{DIFF} old new"));
    assert_eq!(result["verdict"], "missed");
    let names = result["environments"].as_array().expect("a list").iter().map(|it| &it["name"]);
    assert_eq!(Vec::from_iter(names), ["staging", "production"]);
    assert_eq!(result["untouched_environments"][0], "dev");
    assert_ne!(repository.verdict(&format!("{DIFF} old new --env production")), "missed");
}

#[test]
#[ignore = "slow"]
fn edit_that_makes_two_environments_differ_is_judged() {
    let three = workload("web", 3);
    for name in ["blue", "green"] {
        let file = format!("{name}/web.yaml");
        let repository =
            change(&[("blue/web.yaml", &three), ("green/web.yaml", &three)], &[(&file, &workload("web", 1))]);
        assert_eq!(repository.verdict(&format!("{DIFF} old new")), "missed", "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn edit_of_what_is_not_read_is_not_met() {
    let web = workload("web", 3);
    let twice = |replicas| format!("{}---\n{web}", workload("web", replicas));
    for (file, old, new) in [
        ("chart/templates/web.yaml", "replicas: 3\n", "replicas: 1\n"),
        (".deploy/api.yaml", &*workload("api", 3), &*workload("api", 1)),
        ("infra/eks.tf", "resource \"aws_eks_node_group\" \"a\" {}\n", "\n"),
        (".ekssimignore", "", "team/\n"),
        ("web.yaml", &twice(3), &twice(1)),
    ] {
        let mut files = vec![("web.yaml", &*web), (file, old)];
        files.extend(file.starts_with("chart").then_some(("chart/Chart.yaml", "name: shop\n")));
        assert_eq!(change(&files, &[(file, new)]).verdict("diff old new"), "open", "{file}");
    }
}

#[test]
fn setting_that_is_invalid_on_both_sides_is_an_error() {
    let files = [("web.yaml", &*workload("web", 3)), ("calls.toml", "[[calls]]\nfrom = \"web\"\nto = \"carts\"\n")];
    let (code, _, errors) = change(&files, &[]).run("diff old new");
    assert!(code == 2 && errors.contains("calls.toml:3"), "{errors}");
}

#[test]
#[ignore = "slow"]
fn edit_that_a_later_file_of_the_directory_overrides_is_not_met() {
    for (others, verdict) in [(String::new(), "missed"), (format!("---\n{}", workload("api", 3)), "open")] {
        let files = [("web-eu.yaml", &*workload("web", 3)), ("web-us.yaml", &*(workload("web", 4) + &others))];
        let repository = change(&files, &[("web-eu.yaml", &workload("web", 1))]);
        assert_eq!(repository.verdict(&format!("{DIFF} old new")), verdict);
    }
}
