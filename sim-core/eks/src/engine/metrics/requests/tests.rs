use super::harm::{Harm, SlowLimit};
use super::log::{RequestLog, RequestWindow, sum_of};
use super::schedule::Missed;
use super::{Incident, share_served};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use sim_study::{LatencyHistogram, NOT_SERVED_S};

const INCIDENT_S: f64 = 300.0;

fn at(seconds: f64) -> SimTime {
    SimTime::ZERO + SimDuration::from_secs_f64(seconds)
}

/// Logs a request every `spacing_s`, with the latency in seconds that `latency` gives for its time.
fn log(duration_s: f64, spacing_s: f64, mut latency: impl FnMut(f64) -> Option<f64>) -> Vec<RequestWindow> {
    let mut log = RequestLog::new(SimDuration::from_secs_f64(10.0 * (duration_s / 6000.0).ceil()), SimTime::ZERO);
    log.expect_incident_at(at(INCIDENT_S));
    for due in (0..(duration_s / spacing_s) as u32).map(|index| f64::from(index) * spacing_s) {
        match latency(due) {
            Some(seconds) => log.record_served(at(due), SimDuration::from_secs_f64(seconds), 1),
            None => log.record_not_served(Missed::one(at(due)), 1),
        }
    }
    log.take_windows(at(duration_s))
}

fn measure(duration_s: f64, spacing_s: f64, latency: impl FnMut(f64) -> Option<f64>) -> (Harm, [LatencyHistogram; 3]) {
    let windows = log(duration_s, spacing_s, latency);
    let limit = SlowLimit::of(&windows, Some(at(INCIDENT_S)), None);
    let harm = Harm::of(&windows, limit, 0.75, at(duration_s));
    let incident = Incident { start: at(INCIDENT_S), steps: Vec::new(), repaired_at: at(INCIDENT_S) };
    let phases = incident.split(&windows, SimTime::ZERO, &harm, limit.seconds);
    (harm, phases)
}

fn down_then_slow(time: f64) -> Option<f64> {
    match time {
        303.0..424.0 => None,
        424.0..547.0 => Some(2.0),
        _ => Some(0.01),
    }
}

#[test]
fn time_down_and_slow_do_not_depend_on_the_request_rate() {
    for spacing_s in [0.05, 2.0, 30.0] {
        let (harm, _) = measure(900.0, spacing_s, down_then_slow);
        assert!((harm.down.seconds - 121.0).abs() <= 2.0 * spacing_s, "{spacing_s}: {harm:?}");
        assert!((harm.slow.seconds - 244.0).abs() <= 2.0 * spacing_s, "{spacing_s}: {harm:?}");
    }
}

#[test]
fn quiet_time_changes_no_figure_of_the_incident() {
    let [(short, short_phases), (long, long_phases)] = [900.0, 86_400.0].map(|it| measure(it, 1.0, down_then_slow));
    assert_eq!((short.down.seconds, short.slow.seconds), (long.down.seconds, long.slow.seconds));
    assert_eq!(short_phases[..2], long_phases[..2]);
    assert_eq!(share_served(&short_phases[1]), Some(129.0 / 250.0));
    assert_eq!(short_phases.map(|it| it.quantile(0.99) == Some(NOT_SERVED_S)), [false, true, false]);
}

#[test]
fn loss_of_a_third_is_slow_but_not_down() {
    let (harm, [.., after]) =
        measure(900.0, 0.25, |time| (time < INCIDENT_S || (time * 4.0) % 3.0 > 0.0).then_some(0.01));
    assert_eq!(harm.down.seconds, 0.0);
    assert!((harm.slow.seconds - 600.0).abs() < 2.0, "{harm:?}");
    assert!(harm.slow.is_ongoing);
    assert_eq!(after.quantile(0.99), Some(NOT_SERVED_S));
}

#[test]
fn harm_in_the_last_minute_of_a_day_is_ongoing() {
    for latency in [None, Some(2.0)] {
        let (harm, _) = measure(86_400.0, 1.0, |time| if time < 86_340.0 { Some(0.01) } else { latency });
        assert!(harm.slow.is_ongoing, "{harm:?}");
    }
}

#[test]
fn tail_of_a_healthy_client_is_not_slow() {
    let mut draw = RunKey::new(1, 0).draw(StreamId::new("test"), 0, 0);
    let (harm, _) = measure(14_400.0, 0.1, |_| (!draw.chance(0.002)).then(|| 0.1 * draw.exponential()));
    assert_eq!(harm.slow.seconds, 0.0);
}

#[test]
fn pooled_percentiles_agree_with_a_log_of_every_request() {
    let (mut pooled, mut exact) = (LatencyHistogram::default(), Vec::new());
    for run in 0..12 {
        let mut draw = RunKey::new(1, run).draw(StreamId::new("test"), 0, 0);
        pooled.merge(&sum_of(&log(900.0, 0.5, |time| {
            let hangs = run % 2 == 0 && (300.0..340.0).contains(&time);
            exact.push(0.05 * draw.exponential() + if hangs { 15.0 } else { 0.001 });
            exact.last().copied()
        })));
    }
    exact.sort_by(f64::total_cmp);
    for permille in 1..1000 {
        let expected = exact[(exact.len() * permille).div_ceil(1000) - 1];
        let found = pooled.quantile(permille as f64 / 1000.0).expect("requests");
        assert!((found / expected - 1.0).abs() < 0.016, "{permille}: {found} against {expected}");
    }
}

#[test]
fn series_of_missed_requests_is_logged_like_its_single_requests() {
    for period_s in [0.013, 0.5, 1.0, 7.0, 45.0] {
        let missed = Missed::between(at(250.0), at(700.0), SimDuration::from_secs_f64(period_s));
        let [together, singly] = [vec![missed], missed.times().map(Missed::one).collect()].map(|parts| {
            let mut log = RequestLog::new(at(10.0).since_start(), at(260.0));
            log.expect_incident_at(at(INCIDENT_S));
            parts.into_iter().for_each(|part| log.record_not_served(part, 3));
            (log.not_served, format!("{:?}", log.take_windows(at(1000.0))))
        });
        assert!(together.0 > 0 && together == singly, "every {period_s} s");
    }
}
