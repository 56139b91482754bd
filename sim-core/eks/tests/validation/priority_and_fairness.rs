//! Validation group C3: seats, queues and shuffle sharding in API Priority and Fairness. Sources: AWS's guide to the
//! scalability of the control plane, the Kubernetes page on flow control, kubernetes/apiserver, and the EKS page on
//! provisioned control planes.

use crate::sources;
use crate::table::{Evidence, Tolerance, check_rows, rule_evidence};
use sim_eks::Parameters;
use sim_eks::api_op::Level;
use sim_eks::ids::RequestRef;
use sim_eks::state_machines::{Admission, FlowControl, ListSize, Width, deal};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const NOMINAL_SEATS_EVIDENCE: Evidence = rule_evidence("C3 (a)", sources::CONTROL_PLANE_GUIDE);
const SHUFFLE_SHARDING_EVIDENCE: Evidence = rule_evidence("C3 (b)", sources::FLOW_CONTROL_DOCS);
const LIST_SEATS_EVIDENCE: Evidence = rule_evidence("C3 (c)", sources::APF_WORK_ESTIMATOR);
const WRITE_SEATS_EVIDENCE: Evidence = rule_evidence("C3 (c)", sources::APF_MUTATING_WORK_ESTIMATOR);
const QUEUE_LENGTH_EVIDENCE: Evidence = rule_evidence("C3 (c)", sources::FLOW_CONTROL_DEFAULTS);
const RETRY_AFTER_EVIDENCE: Evidence = rule_evidence("C3 (c)", sources::RETRY_AFTER);
const TIER_SEATS_EVIDENCE: Evidence = rule_evidence("C3 (d)", sources::CONTROL_PLANE_TIERS);

fn flow_control_with_seats(seats: u64) -> FlowControl {
    let mut parameters = Parameters::default().flow_control;
    parameters.seats = seats;
    FlowControl::new(&parameters)
}

#[test]
fn nominal_seats_match_aws_documentation() {
    let flow = flow_control_with_seats(600);
    let documented = [
        (Level::CatchAll, 13),
        (Level::GlobalDefault, 49),
        (Level::LeaderElection, 25),
        (Level::NodeHigh, 98),
        (Level::System, 74),
        (Level::WorkloadHigh, 98),
        (Level::WorkloadLow, 245),
    ];
    let rows = documented.map(|(level, seats)| {
        let label = format!("nominal seats of {} at 600", level.name());
        NOMINAL_SEATS_EVIDENCE.comparison_row(
            label,
            f64::from(seats),
            flow.nominal_seats(level) as f64,
            Tolerance::Exact,
        )
    });
    check_rows(&rows);
}

/// The shuffle sharding table from the Kubernetes documentation. Each row has the hand size, the queue count and three
/// probabilities. These are the probabilities that 1, 4 or 16 heavy flows ("elephants") together use every queue of a
/// light flow (a "mouse").
const PUBLISHED_COLLISION_PROBABILITIES: [(u64, u64, f64, f64, f64); 11] = [
    (12, 32, 4.4288e-09, 0.114313, 0.993509),
    (10, 32, 1.5501e-08, 0.062648, 0.975310),
    (10, 64, 6.6018e-12, 0.0004557, 0.499999),
    (9, 64, 3.6310e-11, 0.0004550, 0.428231),
    (8, 64, 2.2593e-10, 0.0004887, 0.359351),
    (8, 128, 6.9940e-13, 3.4056e-06, 0.027462),
    (7, 128, 1.0579e-11, 6.9608e-06, 0.024062),
    (7, 256, 7.5977e-14, 6.7285e-08, 0.00067097),
    (6, 256, 2.7135e-12, 2.9516e-07, 0.00088957),
    (6, 512, 4.1161e-14, 4.9830e-09, 2.2603e-05),
    (6, 1024, 6.3373e-16, 8.0906e-11, 4.5174e-07),
];

/// Returns the number of ways to choose `chosen` items out of `from`.
fn binomial_coefficient(from: u64, chosen: u64) -> f64 {
    (0..chosen).fold(1.0, |product, card| product * (from - card) as f64 / (card + 1) as f64)
}

/// Returns the probability that `elephants` heavy flows together use every queue of a light flow. Assumes that shuffle
/// sharding picks every set of `hand` queues with equal probability. The computation is a Markov chain over the number
/// of queues that the heavy flows use.
fn exact_collision_probability(hand: u64, queues: u64, elephants: u64) -> f64 {
    let mut held = vec![0.0; queues as usize + 1];
    held[0] = 1.0;
    for _ in 0..elephants {
        let mut more = vec![0.0; queues as usize + 1];
        for old in 0..=queues {
            for new in hand.saturating_sub(old)..=hand.min(queues - old) {
                let chance = binomial_coefficient(queues - old, new) * binomial_coefficient(old, hand - new)
                    / binomial_coefficient(queues, hand);
                more[(old + new) as usize] += held[old as usize] * chance;
            }
        }
        held = more;
    }
    (hand..=queues)
        .map(|old| held[old as usize] * binomial_coefficient(old, hand) / binomial_coefficient(queues, hand))
        .sum()
}

/// This test shows that the table in the Kubernetes documentation assumes that every set of queues is equally likely.
/// The model's shuffle sharding function, `deal`, has a unit test for the same property. This test does not run the
/// model, so it adds no rows to the validation table.
#[test]
fn published_shuffle_sharding_table_assumes_uniformly_chosen_queues() {
    for (hand, queues, one, four, sixteen) in PUBLISHED_COLLISION_PROBABILITIES {
        for (elephants, published) in [(1, one), (4, four), (16, sixteen)] {
            let actual = exact_collision_probability(hand, queues, elephants);
            assert!((actual / published - 1.0).abs() <= 1e-4, "{elephants} elephants, {hand} of {queues}: {actual}");
        }
    }
}

/// Assigns queues to a million flows by shuffle sharding, in trials of one light flow and `elephants` heavy flows.
/// Returns the fraction of trials in which the heavy flows use every queue of the light flow, and the number of trials.
fn simulate_collision_rate(hand: u64, queues: u64, elephants: u64) -> (f64, f64) {
    let mice = 1_000_000 / (elephants + 1);
    let key = RunKey::new(3, 0);
    let mut hits = 0;
    for number in 0..mice {
        let mut draw = key.draw(StreamId::new("test/deal"), number, hand << 32 | queues << 8 | elephants);
        let mut held = [0_u64; 16];
        for _ in 0..elephants {
            for card in deal(draw.next_u64(), queues, hand).cards() {
                held[usize::from(*card) / 64] |= 1 << (card % 64);
            }
        }
        let mouse = deal(draw.next_u64(), queues, hand);
        hits += u64::from(mouse.cards().iter().all(|card| held[usize::from(*card) / 64] & 1 << (card % 64) != 0));
    }
    (hits as f64 / mice as f64, mice as f64)
}

#[test]
#[ignore = "slow"]
fn shuffle_sharding_collision_rates_match_published_table() {
    let mut rows = Vec::new();
    for (hand, queues, _, four, sixteen) in PUBLISHED_COLLISION_PROBABILITIES {
        for (elephants, published) in [(4, four), (16, sixteen)] {
            if published < 1e-4 {
                continue; // too rare to observe with a million flows
            }
            let label = format!(
                "probability that {elephants} heavy flows share all queues of a light one, {hand} of {queues} queues"
            );
            let (actual, mice) = simulate_collision_rate(hand, queues, elephants);
            let error = (published * (1.0 - published) / mice).sqrt();
            rows.push(SHUFFLE_SHARDING_EVIDENCE.comparison_row(
                label,
                published,
                actual,
                Tolerance::Absolute(3.0 * error),
            ));
        }
    }
    check_rows(&rows);
}

#[test]
fn request_seats_match_upstream_work_estimator() {
    let parameters = Parameters::default().flow_control;
    let seats_of = |list| Width::of_list(list, 1000, &parameters).initial.into();
    let by_bytes = |bytes, streamed| seats_of(ListSize { objects: 30_000, bytes, streamed, by_bytes: true });
    let mut rows = vec![
        LIST_SEATS_EVIDENCE.comparison_row(
            "seats of a LIST of 25 MB from etcd, since 1.34",
            100.0,
            by_bytes(25_000_000, false),
            Tolerance::Exact,
        ),
        LIST_SEATS_EVIDENCE.comparison_row(
            "seats of a LIST of 25 MB streamed from the cache",
            10.0,
            by_bytes(25_000_000, true),
            Tolerance::Exact,
        ),
    ];
    for (objects, seats) in [(450, 5.0), (2500, 10.0)] {
        let actual = seats_of(ListSize { objects, bytes: 0, streamed: false, by_bytes: false });
        let label = format!("seats of a LIST of {objects} objects, up to 1.33");
        rows.push(LIST_SEATS_EVIDENCE.comparison_row(label, seats, actual, Tolerance::Exact));
    }
    for (watchers, seats, ms) in [(9, 0.0, 0.0), (10, 1.0, 5.0), (100, 10.0, 5.0), (250, 10.0, 12.5)] {
        let width = Width::of_write(watchers, 1000, &parameters);
        let label = |quantity| format!("{quantity} after a write with {watchers} watchers");
        rows.push(WRITE_SEATS_EVIDENCE.comparison_row(label("seats"), seats, width.last.into(), Tolerance::Exact));
        rows.push(WRITE_SEATS_EVIDENCE.comparison_row(
            label("milliseconds"),
            ms,
            width.after.as_secs_f64() * 1e3,
            Tolerance::Exact,
        ));
        let held = f64::max(seats, 1.0);
        rows.push(WRITE_SEATS_EVIDENCE.comparison_row(
            format!("seats during a write with {watchers} watchers"),
            held,
            width.held() as f64,
            Tolerance::Exact,
        ));
    }
    check_rows(&rows);
}

#[test]
fn queue_holds_fifty_requests_and_retry_after_doubles_under_overload() {
    let mut parameters = Parameters::default().flow_control;
    (parameters.system_queues, parameters.system_hand_size) = (1, 1);
    let mut flow = FlowControl::new(&parameters);
    let mut slot = 0;
    let mut arrive = |flow: &mut FlowControl, now| {
        slot += 1;
        flow.start_request(now, Level::System, 1, RequestRef { slot, generation: 0 }, Width::ONE)
    };
    let start = SimTime::ZERO + SimDuration::from_secs(1);
    let seated = (0..).take_while(|_| matches!(arrive(&mut flow, start), Admission::Seated(_))).count();
    let queued = 1 + (0..).take_while(|_| matches!(arrive(&mut flow, start), Admission::Queued(_))).count();
    assert_eq!(seated as u64, flow.seats(Level::System));
    let mut rows = vec![QUEUE_LENGTH_EVIDENCE.comparison_row(
        "requests in one queue before a 429",
        50.0,
        queued as f64,
        Tolerance::Exact,
    )];
    let mut delays = Vec::new();
    for tenth in 0..1_000 {
        let now = start + SimDuration::from_millis(100) * tenth;
        let retry_after = flow.record_rejection(now, Level::System);
        if delays.last() != Some(&retry_after) {
            delays.push(retry_after);
        }
    }
    for (step, retry_after) in [1.0, 2.0, 4.0, 8.0, 16.0, 32.0].into_iter().zip(&delays) {
        rows.push(RETRY_AFTER_EVIDENCE.comparison_row(
            "Retry-After under sustained drops, s",
            step,
            *retry_after as f64,
            Tolerance::Exact,
        ));
    }
    assert_eq!(delays.len(), 6, "{delays:?}");
    check_rows(&rows);
}

/// The control plane tier sets the number of API servers and the seats per server. Each priority level gets seats in
/// proportion to its nominal concurrency shares.
#[test]
fn seats_of_all_api_servers_add_up_to_the_published_limit_of_each_tier() {
    let tiers =
        [("XL", 2, 850, 1_700.0), ("2XL", 2, 1_700, 3_400.0), ("4XL", 3, 2_267, 6_800.0), ("8XL", 6, 2_267, 13_600.0)];
    let rows = tiers.map(|(tier, servers, seats, published)| {
        let flow = flow_control_with_seats(seats);
        // Each priority level's seats are rounded up, so their sum slightly exceeds the server's seat limit.
        let nominal: u64 = Level::ALL.map(|level| flow.nominal_seats(level)).iter().sum();
        let actual = (servers * nominal) as f64;
        TIER_SEATS_EVIDENCE.comparison_row(
            format!("seats of tier {tier} (circular: the seats of each server are inputs)"),
            published,
            actual,
            Tolerance::Relative(0.005),
        )
    });
    check_rows(&rows);
    let flow = flow_control_with_seats(2_267);
    let seats =
        [Level::System, Level::NodeHigh, Level::WorkloadLow, Level::CatchAll].map(|level| flow.nominal_seats(level));
    assert_eq!(seats, [278, 371, 926, 47]);
}
