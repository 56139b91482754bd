//! What the first screens say about the example shop.

use crate::named_incidents::shop_that_needs_checkout;

fn screen(command: &str) -> String {
    let (_, printed, errors) = shop_that_needs_checkout().run(&format!("{command} --brief"));
    assert!(!printed.is_empty(), "{command}: {errors}");
    Vec::from_iter(printed.split_whitespace()).join(" ")
}

#[test]
#[ignore = "slow"]
fn partial_fix_names_the_service_that_it_leaves_down_and_the_rest_of_the_fix() {
    let screen =
        screen("run zone-outage . --replications 6 --sensitivity off --set deployments.payments.keeps_sessions=true");
    assert!(screen.contains("still missed in a trial with that change: shop/storefront can be down for "), "{screen}");
    assert!(screen.contains("Nodes cannot reach the API server"), "{screen}");
    assert!(screen.contains("2. Run 2 replicas of payments"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn failover_is_judged_by_the_limit_that_is_printed() {
    let (failover, raised) =
        ("run failover . --replications 2 --sensitivity off", "a public service that needs it has 3m");
    let by_default = screen(failover);
    assert!(by_default.starts_with("MET") && by_default.contains(raised), "{by_default}");
    assert!(!by_default.contains("peak.toml"), "a scenario file says nothing about the verdict: {by_default}");
    let stated = screen(&format!("{failover} --set service_limits.public=30s"));
    assert!(stated.starts_with("MISSED") && !stated.contains(raised), "{stated}");
}

#[test]
#[ignore = "slow"]
fn sweep_that_misses_everywhere_gives_the_cause() {
    let screen = screen("sweep zone-outage.toml . nodes=6,9 --replications 2");
    assert!(
        screen.contains("Why With nodes=9, a service's limit on downtime is missed: shop/payments has"),
        "{screen}"
    );
}

#[test]
#[ignore = "slow"]
fn full_comparison_keeps_what_the_alternative_leaves_down() {
    let screen = screen("compare zone-outage . --try network.nat=HighlyAvailable --replications 6 --set duration=25m");
    assert!(screen.contains("Without a change, shop/storefront can be down for "), "{screen}");
    assert!(screen.contains("A limit is still exceeded with \"network.nat=HighlyAvailable\""), "{screen}");
    // The table says for how long.
    assert!(screen.contains("missed network.nat=HighlyAvailable 6m"), "{screen}");
    assert!(screen.contains("Time lost and p99 are for requests to shop/storefront"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn comparison_does_not_pass_off_a_new_miss_as_an_old_one() {
    let screen = screen("compare node-failure:shop/payments . --try service_limits.other=1m --replications 2");
    assert!(screen.contains("With \"service_limits.other=1m\", shop/"), "{screen}");
    assert!(!screen.contains("A limit is still exceeded"), "{screen}");
}

#[test]
fn comparison_names_the_service_over_its_limit_and_an_alternative_without_effect() {
    let screen = screen("compare node-failure:shop/payments . --try network.nat=Single --replications 2");
    assert!(screen.contains("Without a change, shop/storefront can be down for "), "{screen}");
    assert!(screen.contains("A limit is still exceeded with \"network.nat=Single\""), "{screen}");
    assert!(screen.contains("network.nat=Single changes no result"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn undecided_benchmark_names_the_incident_behind_its_choice() {
    let screen = screen("benchmark three-zones auto-mode --replications 2");
    assert!(
        screen.contains("cannot prove it")
            && screen.contains("auto-mode misses a target in the incident \"zone-outage\""),
        "{screen}"
    );
}
