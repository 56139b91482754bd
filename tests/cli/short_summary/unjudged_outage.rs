//! A MET that rests on other targets says that it does not judge an outage, and how to judge it.

use super::{part, words};
use crate::support::TestDir;

/// The only target is about node capacity, which the other two nodes have.
const SCENARIO: &str = r#"
duration = "12m"
service_limits = false
cluster.node_groups = [{ name = "main", instance_type = "m5.xlarge", desired = 3 }]
deployments = [{ name = "web", replicas = 1, spread_zones = true }]
load_balancers = [{ name = "web" }]
faults = [{ kind = "zone.power_loss", zone = "every", at = "2m" }]
objectives = { "pods.without_capacity" = "<= 0" }
"#;

const NOTICE: &str = "The usual limits on downtime do not apply to this run.";

fn screen(scenario: &str, options: &str) -> String {
    let dir = TestDir::new();
    dir.write("it.toml", scenario);
    words(&dir.run(&format!("run it.toml --replications 6 --sensitivity off --brief {options}")).1)
}

#[test]
fn met_despite_an_outage_says_that_no_limit_applies_and_how_to_add_one() {
    let (met, option) = (screen(SCENARIO, ""), "--set service_limits=true");
    assert!(met.starts_with("MET If a zone fails, default/web is down"), "{met}");
    assert!(met.contains(NOTICE), "{met}");
    assert!(part(&met, "Do").starts_with(&format!("To judge the downtime too, add {option}.")), "{met}");

    let judged = screen(SCENARIO, option);
    assert!(judged.starts_with("MISSED") && part(&judged, "Do").starts_with("Run 2 replicas of web"), "{judged}");
}

#[test]
fn met_without_an_outage_or_within_a_limit_asks_for_nothing() {
    for options in [
        "--set deployments.web.replicas=3",
        "--set service_limits.public=9m",
        "--objective service.web.downtime<=9m",
        "--objective service.public_downtime<=9m",
        "--objective service.web.time_lost<=9m",
        "--objective workload.web.downtime<=9m",
    ] {
        let met = screen(SCENARIO, options);
        assert!(met.starts_with("MET") && !met.contains(NOTICE), "{options}: {met}");
        assert_eq!(part(&met, "Do"), "Nothing.", "{options}");
    }
}

#[test]
fn outage_through_a_dependency_counts_too() {
    let scenario = r#"
duration = "8m"
service_limits = false
cluster.node_groups = [{ name = "main", instance_type = "m5.xlarge", desired = 3 }]
deployments = [{ name = "web", replicas = 3 }]
calls = [{ from = "web", to = "db" }]
dependencies = [{ name = "db", type = "rds" }]
load_balancers = [{ name = "web" }]
faults = [{ kind = "dependency.down", dependency = "db", at = "2m", duration = "4m" }]
objectives = { "pods.without_capacity" = "<= 0" }
"#;
    let met = screen(scenario, "");
    assert!(met.starts_with("MET default/web is down") && met.contains(NOTICE), "{met}");

    // These metrics omit the outages of dependencies.
    for metric in ["workload.web.downtime", "workload.downtime"] {
        let met = screen(scenario, &format!("--objective {metric}<=1m"));
        assert!(met.starts_with("MET") && met.contains(NOTICE), "{met}");
        assert!(part(&met, "Judged").contains("is met only because it counts serving pods"), "{met}");
        let lenient = screen(scenario, &format!("--objective {metric}<=9m"));
        assert_eq!(part(&lenient, "Do"), "Nothing.", "{lenient}");
    }
    assert!(screen(scenario, "--objective service.web.downtime<=1m").starts_with("MISSED"));
}
