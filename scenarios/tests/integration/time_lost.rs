//! Tests of time lost: against hand arithmetic, and that it depends on neither the request rate nor the length of the run.

use crate::manifest_helpers::{load, metric};
use crate::service_graph::{pinned, run_detailed, scenario};
use sim_eks::record::{LimitDoubt, SERVICES_OVER_LIMIT};

/// One pod on each of six nodes, behind an ALB. Clients keep no connection, so only dead targets fail requests.
const WEB: &str = r#"warm_up = "1m"
service_limits = true
cluster = { zones = ["a", "b", "c"], node_groups = [{ name = "general", desired = 6 }] }
deployments = [{ name = "web", replicas = 6, zone_skew = 1, host_skew = 1, max_surge = "1", max_unavailable = "0" }]
load_balancers = [{ name = "web", readiness_gate = true }]
[parameters]
app_client.connection_age = "1ms"
alb.deregistration_time = "10s"
lb_controller.reconcile_time = "1ms"
"#;
const LOST: &str = "service.web.time_lost";
/// An ALB's next check comes after half of its 15 s on average, and the second one has timed out 20 s later.
const DETECTION_S: f64 = 7.5 + 15.0 + 5.0;

#[track_caller]
fn assert_loses(steps: &str, expected_s: f64) {
    for (duration, rate) in [("15m", ""), ("15m", "5/s"), ("15m", "50/s"), ("4h", "")] {
        let traffic =
            if rate.is_empty() { String::new() } else { format!("traffic = [{{ name = 'web', rate = '{rate}' }}]") };
        let model = load(&[], &format!("duration = '{duration}'\n{traffic}\n{steps}\n{WEB}"));
        let lost_s = (0..24).map(|replication| metric(&run_detailed(&model, replication), LOST)).sum::<f64>() / 24.0;
        assert!(
            (lost_s / expected_s - 1.0).abs() < 0.1,
            "{lost_s} s instead of {expected_s} s in {duration} at {rate:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn dead_node_loses_its_share_until_health_checks_notice() {
    assert_loses("faults = [{ kind = 'node.stop', count = 1, at = '2m' }]", DETECTION_S / 6.0);
}

#[test]
#[ignore = "slow"]
fn lost_zone_loses_its_share_until_health_checks_notice() {
    // A third of the requests first wait 10 s for the load balancer's dead address, and so meet the dead pods later.
    assert_loses("faults = [{ kind = 'zone.power_loss', zone = 'a', at = '2m' }]", (DETECTION_S - 10.0 / 3.0) / 3.0);
}

#[test]
#[ignore = "slow"]
fn rollout_loses_the_share_of_each_old_pod_until_it_is_deregistered() {
    // Each of the six is one of seven targets for 10 s after it has closed its port.
    assert_loses("changes = [{ kind = 'deployment.update', deployment = 'web', at = '2m' }]", 6.0 * 10.0 / 7.0);
}

#[test]
#[ignore = "slow"]
fn rare_errors_count_for_as_long_as_their_fault_lasts() {
    assert_loses(
        "faults = [{ kind = 'http.fault', deployment = 'web', abort = '2%', at = '2m', duration = '10m' }]",
        12.0,
    );
}

#[test]
fn guessed_call_raises_a_doubt_and_a_declared_one_misses_with_or_without_traffic() {
    let deployments = [r#"{ name = "web", replicas = 3, zone_skew = 1 }"#.to_owned(), pinned("back", "a", "")];
    for traffic in ["", "traffic = [{ name = 'web', rate = '5/s' }]"] {
        for (is_guessed, over_limit) in [(true, 0.0), (false, 1.0)] {
            let more = format!(
                "service_limits.other = 'none'\nload_balancers = [{{ name = 'web' }}]\n{traffic}\n\
                 calls = [{{ from = 'web', to = 'back', guessed = {is_guessed} }}]"
            );
            let record = run_detailed(&load(&[], &scenario(&deployments, &more)), 0);
            let web = record.details.service_requests.iter().find(|it| it.service == "default/web").expect("a row");
            assert_eq!(metric(&record, SERVICES_OVER_LIMIT), over_limit, "{more}");
            assert_eq!(web.doubt, is_guessed.then(|| LimitDoubt::GuessedCall("default/back".to_owned())), "{more}");
            assert!(web.down.as_secs_f64() > 700.0, "{web:?}");
        }
    }
}

#[test]
fn subnet_cut_that_spares_a_database_fails_no_call_to_it() {
    let more = "duration = '15m'\ncalls = [{ from = 'web', to = 'orders' }]\n\
                dependencies = [{ name = 'orders', type = 'rds-multi-az', zone = 'a' }]\n\
                faults = [{ kind = 'subnet.disrupt', zone = 'a', dependencies = false, at = '2m', duration = '10m' }]";
    assert!(metric(&run_detailed(&load(&[], &format!("{more}\n{WEB}")), 0), LOST) < DETECTION_S);
}
