//! Repositories whose files do not say which of several clusters runs the workloads.

use super::{AUDIT, CLUSTER, Repository, workload};

/// Has a cluster that is too small for the application if `small_type` is, and one that is large enough.
fn two_clusters(small_type: &str, large_type: &str) -> Repository {
    let cluster = |name: &str, instance_type: &str| CLUSTER.replace("shop", name).replace("m6i.large", instance_type);
    Repository::of(&[
        ("builds/cluster.yaml", &cluster("builds", small_type)),
        ("shop/cluster.yaml", &cluster("shop", large_type)),
        ("manifests/web.yaml", &workload("web", 3).replace("cpu: 100m", "cpu: 3")),
    ])
}

#[test]
#[ignore = "slow"]
fn miss_on_one_of_two_clusters_is_open_until_the_pairing_is_stated() {
    let repository = two_clusters("m6i.large", "m6i.2xlarge");
    repository.assert_prints(&format!("{AUDIT} . --brief"), &["OPEN", "builds and shop", "ekssim init"]);
    assert_eq!(repository.first_word("run zone-outage . --env=builds --replications 1"), "OPEN");
    for (cluster, verdict) in [("builds", "missed"), ("shop", "met")] {
        let stated = format!(
            "exclude = ['*/cluster.yaml', '!{cluster}/*']\n[environments.prod]\ncluster = '{cluster}/cluster.yaml'\npaths = ['manifests']\n"
        );
        repository.write_in("", &[("ekssim-environments.toml", &stated)]);
        assert_eq!(repository.verdict(&format!("{AUDIT} .")), verdict, "{cluster}");
    }
}

#[test]
#[ignore = "slow"]
fn verdict_that_holds_for_any_pairing_stays() {
    assert_eq!(two_clusters("m6i.large", "m6i.large").verdict(&format!("{AUDIT} .")), "missed");
    let repository = two_clusters("m6i.2xlarge", "m6i.2xlarge");
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "met");
    repository.write_in(
        "manifests",
        &[("web.yaml", &workload("web", 1).replace("spec: {selector", "spec: {type: LoadBalancer, selector"))],
    );
    assert_eq!(repository.verdict(&format!("{AUDIT} . --env=builds")), "missed");
}

#[test]
fn one_cluster_in_each_environment_is_no_guess() {
    let web = workload("web", 3);
    for (first, second, is_guessed) in [("prod", "staging", false), ("builds", "shop", true)] {
        let [one, other] = [first, second].map(|it| format!("{it}/cluster.yaml"));
        let repository = Repository::of(&[(&one, CLUSTER), (&other, CLUSTER), ("manifests/web.yaml", &web)]);
        let text = repository.text(&format!("check . --env={first} --format json"));
        assert_eq!(text.contains("guessed-pairing"), is_guessed, "{text}");
    }
}

#[test]
fn workload_that_a_conflict_puts_elsewhere_prevents_met() {
    let (small, large, worker) = (workload("web", 2), workload("web", 3), workload("worker", 3));
    let repository =
        Repository::of(&[("cluster.yaml", CLUSTER), ("plain/web.yaml", &small), ("gitops/web.yaml", &large)]);
    assert!(repository.unjudged(". --env=plain").is_empty());
    repository.write_in("gitops", &[("worker.yaml", &worker)]);
    assert_eq!(repository.unjudged(". --env=plain"), ["unread-file"]);
    assert!(repository.unjudged(". --env=gitops").is_empty());
}

#[test]
fn workload_beside_another_cluster_belongs_to_that_one() {
    let repository = Repository::of(&[("eu/cluster.yaml", CLUSTER), ("us/cluster.yaml", CLUSTER)]);
    repository.write_in("", &[("eu/web.yaml", &workload("web", 2)), ("us/worker.yaml", &workload("worker", 3))]);
    assert!(repository.unjudged(". --env=eu").is_empty());
}
