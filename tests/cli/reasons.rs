//! The first lines of the summary name what a verdict hangs on: the mechanism at work, whatever the scenario.

use crate::support::Place;

#[test]
fn a_reason_names_the_mechanism_that_held_back_the_last_pod() {
    let place = Place::new();
    for (scenario, reason) in [
        ("single-nat-zone-loss", "the NAT gateway in eu-west-1a lets nothing through"),
        ("zone-loss-no-capacity", "finds no capacity"),
        ("registry-throttle", "the public registry answers 429"),
        ("webhook-down", "webhook guard does not answer"),
        ("az-failure", "pods of a lost node are evicted after 5m"),
    ] {
        let (_, out, err) = place.run(&format!("run {scenario} --replications 1 --quiet --out {scenario}"));
        let first =
            out.lines().skip(1).take_while(|line| !line.is_empty()).map(str::trim).collect::<Vec<_>>().join(" ");
        assert!(err.is_empty() && first.contains("why: ") && first.contains(reason), "{scenario}: {first}");
    }
}
