//! Validation of traffic settings, and the request rates that valid settings produce.

use super::{TestDir, load_inline_scenario, run};
use sim_kernel::{RunKey, StreamId};

const WEB_CALLS_CART: &str = r#"warm_up = "0s"
deployments = [{ name = "web", replicas = 2 }, { name = "cart" }]
calls = [{ from = "web", to = "cart" }]
"#;

#[test]
fn request_count_of_each_traffic_shape_is_the_integral_of_its_rate() {
    for (keys, requests) in [
        (r#"rate = "600/m""#, 3000.0),
        (r#"rate = "10/s", shape = "ramp", peak = "30/s", at = "100s", over = "100s""#, 6000.0),
        (r#"rate = "10/s", shape = "spike", peak = "3x", at = "1m", over = "10s", lasts = "40s""#, 4000.0),
        (r#"rate = "0/s", shape = "daily", peak = "20/s", period = "150s""#, 3000.0),
    ] {
        let plan = load_inline_scenario(
            WEB_CALLS_CART,
            &format!(r#"traffic=[{{ name = "web", arrivals = "even", {keys} }}]"#),
        );
        run(&plan.expect("a plan")).assert_metric_in("traffic.answered", requests - 5.0..=requests + 1.0);
    }
    // Each of the 10 users completes a request every 2 s: 1.5 s of think time, 0.24 s in each of two services, and 0.02
    // s on the network. By Little's law, that is 5 requests/s, or 1,500 requests in the five-minute run.
    let users = load_inline_scenario(
        WEB_CALLS_CART,
        "traffic.web.users=10; traffic.web.think_time=1.5s; server.service_time=240ms",
    );
    run(&users.expect("a plan")).assert_metric_in("traffic.answered", 1480.0..1510.0);
}

#[test]
fn rate_file_is_read_in_common_csv_dialects() {
    let dir = TestDir::new();
    let read = |text: &str| {
        dir.write("rates.csv", text);
        load_inline_scenario(WEB_CALLS_CART, &format!("traffic.web.file={}", dir.path().join("rates.csv").display()))
            .map(|plan| plan.traffic)
    };
    let plain = read("time_s,requests_per_s\n0,10.5\n60,20\n").expect("a plan");
    assert_eq!(plain.sources[0].demand.describe(), "10.5/s, peak 20/s");
    for text in [
        "\u{feff}Monday\r\n\r\nRPS;Time\r\n10,5;0s\r\n;\r\n\"20\";1m\r\n",
        "timestamp\trate\n1700000000\t10.5\n1700000060\t20",
    ] {
        assert_eq!(read(text).as_ref(), Ok(&plain));
    }
    for (text, expected) in [
        ("time_s,rps\n7,1\n9,1\n8,1\n", "rates.csv:4: time_s: expected times in ascending order"),
        ("time_s,rps\n0,NaN\n", "rates.csv:2: rps: expected a number from 0"),
        ("time_s,rps\n0,1,200\n", "rates.csv:2: rps: expected 2 fields as in the header, found 3"),
        ("time_s;rps\n0;1.200\n", "may be a thousands separator"),
        ("time_s,rps\n", "has no rows"),
        ("", "expected the columns time_s and requests_per_s"),
    ] {
        let errors = read(text).expect_err(text);
        assert!(errors.contains(expected), "{errors}");
    }
}

#[test]
fn invalid_settings_are_rejected_with_the_allowed_values() {
    for (sets, expected) in [
        ("traffic.web.rate=fast", "expected a rate from 0/s"),
        ("traffic.wep.rate=1/s", "did you mean web"),
        ("traffic.web.shape=spike", "the shape spike requires peak, at, duration"),
        ("traffic.web.peak=2x", "does not apply to the shape constant"),
        ("traffic.web.timeout=0s", "expected 1ms to 1h"),
        ("traffic.web.rate=10000k/s; duration=1d", "lower the rate or the duration"),
        ("calls.0.to=web", "form a cycle"),
        ("load_balancers.web.type=classic; load_balancers.web.target_type=ip", "require the type alb or nlb"),
        ("load_balancers.web.type=classic; load_balancers.web.readiness_gate=true", "requires target_type"),
        ("deployments.web.cpu_per_request=1s", "greater than the mean service_time"),
        ("deployments.web.cpu_limit=10m", "10m is less than the CPU request (100m)"),
        ("objectives.service.card.failed=<1", "did you mean service.cart.failed"),
        ("traffic=[]; objectives.traffic.failed=<1", "requires traffic"),
    ] {
        let errors =
            load_inline_scenario(WEB_CALLS_CART, &format!("traffic.web.rate=1/s; {sets}")).map(|_| ()).expect_err(sets);
        assert!(errors.contains(expected), "{sets}: {errors}");
    }
}

#[test]
#[ignore = "slow"]
fn any_mix_of_extreme_settings_is_rejected_or_runs() {
    let choices = [
        (
            "traffic.web.",
            "rate=0/s|rate=1e-300|rate=nan|users=2|via=cluster-ip|retries=5|timeout=1ms|backoff=0s|clients=1|connections=multiplexed|retry_budget=0%",
        ),
        (
            "deployments.web.",
            "replicas=0|workers=1|queue=0|service_time=0s|service_time=1h|keep_alive=1ms|blocking=true|pre_stop=1h|hpa_max=3|load=900|credentials=irsa|liveness_probe.failures=1|kind=StatefulSet|termination_grace=0s",
        ),
        (
            "load_balancers.web.",
            "type=nlb|type=classic|type=classic-http|type=nlb-in-tree|target_type=instance|readiness_gate=true|cross_zone=false|capacity=1/s|slow_start=15m|deregistration_delay=0s",
        ),
        ("calls.0.", "fan_out=5|share=0%|timeout=1ms|connections=per-request|retries=2"),
        ("faults.0.", "lasts=1h|lasts=1s|zone=b|at=0s"),
    ];
    let steps = r#"faults = [{ kind = "zone.power_loss", zone = "a", at = "20s", lasts = "1m" }]
        changes = [{ kind = "deployment.update", deployment = "web", at = "15s" }]"#;
    let runs = (0..120).filter_map(|case| {
        let mut draw = RunKey::new(1, 0).draw(StreamId::new("test/settings"), case, 0);
        let mut sets = "traffic.web.rate=3/s".to_owned();
        for (table, keys) in choices.iter().chain(&choices[..3]) {
            let keys: Vec<&str> = keys.split('|').collect();
            sets += &format!("; {table}{}", keys[(draw.uniform() * keys.len() as f64) as usize]);
        }
        println!("{sets}");
        load_inline_scenario(&format!("{WEB_CALLS_CART}{steps}"), &sets).ok().map(|plan| run(&plan))
    });
    assert!(runs.count() > 40);
}
