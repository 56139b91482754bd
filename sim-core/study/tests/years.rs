//! The downtime of a year over many studies of a quorum whose true downtime is known: three members, each of which fails and is
//! repaired by itself, and two of which must live.

use sim_kernel::{Draw, Purpose, RunKey};
use sim_study::years::{Cause, Cost, MINUTES_OF_A_YEAR, Rate, minutes_within};
use sim_study::{Mean, Point};

const INCIDENT: Purpose = Purpose::new("quorum/incident");

/// A member fails every 600 minutes on average, and is repaired in 60.
const FAILS: f64 = 1.0 / 600.0;
const IS_REPAIRED: f64 = 1.0 / 60.0;
const INCIDENTS: u32 = 400;
const STUDIES: u64 = 200;

/// Minutes without a quorum from the first failure until all members live again.
fn cost(draw: &mut Draw) -> f64 {
    let (mut dead, mut lost) = (1, 0.0);
    while dead > 0 {
        let [failure, repair] = [f64::from(3 - dead) * FAILS, f64::from(dead) * IS_REPAIRED];
        let took = -libm::log(1.0 - draw.uniform()) / (failure + repair);
        lost += if dead >= 2 { took } else { 0.0 };
        dead = if draw.uniform() * (failure + repair) < failure { dead + 1 } else { dead - 1 };
    }
    lost
}

/// How many studies of the downtime of a year hold the truth, with intervals that are so wide.
fn held(width: f64) -> u64 {
    let lives = IS_REPAIRED / (FAILS + IS_REPAIRED);
    let fails = 1.0 - lives;
    let truth = (3.0 * lives * fails * fails + fails * fails * fails) * MINUTES_OF_A_YEAR;
    let rate = Rate::known(3.0 * FAILS * lives * lives * lives * MINUTES_OF_A_YEAR);
    let holds = |study: &u64| {
        let key = RunKey::new(*study, 0);
        let minutes: Vec<f64> =
            (0..INCIDENTS).map(|incident| cost(&mut key.draw(INCIDENT, u64::from(incident), 0))).collect();
        let points: Vec<Point> = minutes.iter().map(|y| Point { case: 0, y: *y, x: 1.0 }).collect();
        let half_width = Mean::of(&points, &[1.0]).and_then(|mean| mean.half_width(0.05)).expect("many runs") * width;
        let chance = 1.0 / f64::from(INCIDENTS);
        let costs = minutes.into_iter().map(|minutes| Cost { minutes, chance }).collect();
        let [low, high] = minutes_within(&[Cause { rate, costs, half_width }]).ends;
        low <= truth && truth <= high
    };
    (0..STUDIES).filter(holds).count() as u64
}

#[test]
fn the_interval_of_a_quorums_downtime_holds_the_closed_form() {
    let share = held(1.0) as f64 / STUDIES as f64;
    assert!((0.93..=0.97).contains(&share), "{share}");
    let narrower = held(0.8) as f64 / STUDIES as f64;
    assert!(narrower < 0.93, "intervals that are a fifth narrower would pass too: {narrower}");
}
