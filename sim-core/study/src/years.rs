//! The downtime of a year, from how often each cause occurs and the minutes that it costs.
//!
//! No years are drawn: Panjer's recursion gives the exact distribution on a grid of minutes (Panjer 1981), also where the rate
//! of a cause is known from a few events only. Its limits are exact, too (Garwood 1936).

use serde::{Deserialize, Serialize};

/// How often something happens.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rate {
    /// So many events were counted in so many years.
    Counted {
        /// Events.
        events: u32,
        /// Years in which they were counted, more than 0.
        years: f64,
    },
    /// So often a year, somewhere between two ends.
    Between {
        /// The rate to go by.
        rate: f64,
        /// Its ends; both equal to it where it is known.
        ends: [f64; 2],
    },
}

/// What an incident costs, as one of several possibilities.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cost {
    /// Minutes that are lost.
    pub minutes: f64,
    /// The chance of this possibility; those of a cause add up to 1.
    pub chance: f64,
}

/// A cause of downtime.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cause {
    /// How often it occurs.
    pub rate: Rate,
    /// What an incident costs.
    pub costs: Vec<Cost>,
    /// Half the width of the 95 % interval of the mean cost, minutes.
    pub half_width: f64,
}

/// An estimate and its 95 % interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Within {
    /// The estimate.
    pub value: f64,
    /// The ends of the interval.
    pub ends: [f64; 2],
}

/// Minutes of a year.
pub const MINUTES_OF_A_YEAR: f64 = 525_960.0;

/// Minutes up to which the distribution of a year is worked out.
const GRID_MAX: usize = 1 << 14;
/// Above so many events a year the recursion begins below the smallest number.
const RATE_MAX: f64 = 500.0;

impl Rate {
    /// A rate that is known, a year.
    pub fn known(rate: f64) -> Rate {
        Rate::Between { rate, ends: [rate; 2] }
    }

    /// Events a year. Of some that were counted it is a little more than their number, as the next one may be near.
    pub fn a_year(self) -> f64 {
        match self {
            Rate::Counted { events, years } => (f64::from(events) + 0.5) / years,
            Rate::Between { rate, .. } => rate,
        }
    }

    /// The ends of its 95 % interval.
    pub fn ends(self) -> [f64; 2] {
        match self {
            Rate::Counted { events, years } => poisson_limits(events).map(|end| end / years),
            Rate::Between { ends, .. } => ends,
        }
    }

    /// The chance that the cause costs 0, 1, 2 ... minutes in a year, if an incident costs as many with the chances `f`.
    fn over_a_year(self, f: &[f64]) -> Vec<f64> {
        match self {
            Rate::Counted { events, years } => counted(events, years, f),
            Rate::Between { rate, .. } => known(rate, f),
        }
    }
}

fn counted(events: u32, years: f64, f: &[f64]) -> Vec<f64> {
    let (n, p) = (f64::from(events), 1.0 / (1.0 + years));
    let rest = 1.0 - p * f[0];
    let none = (1.0 - p) / rest;
    let mut g = vec![(0..events).fold(none.sqrt(), |product, _| product * none)];
    for i in 1..f.len() {
        let term = |j: usize| (1.0 + (n - 0.5) * j as f64 / i as f64) * f[j] * g[i - j];
        let sum: f64 = (1..=i).map(term).sum();
        g.push(p / rest * sum);
    }
    g
}

fn known(rate: f64, f: &[f64]) -> Vec<f64> {
    if rate > RATE_MAX {
        let half = known(rate / 2.0, f);
        return together(&half, &half);
    }
    let mut g = vec![libm::exp(-rate * (1.0 - f[0]))];
    for i in 1..f.len() {
        let sum: f64 = (1..=i).map(|j| j as f64 * f[j] * g[i - j]).sum();
        g.push(rate / i as f64 * sum);
    }
    g
}

/// The distribution of the sum of two independent numbers, as far as both are known.
fn together(a: &[f64], b: &[f64]) -> Vec<f64> {
    (0..a.len().min(b.len())).map(|sum| (0..=sum).map(|part| a[part] * b[sum - part]).sum()).collect()
}

impl Cause {
    /// Mean minutes that an incident costs.
    pub fn cost(&self) -> f64 {
        self.costs.iter().map(|cost| cost.chance * cost.minutes).sum()
    }

    /// Mean minutes a year.
    pub fn minutes(&self) -> f64 {
        self.rate.a_year() * self.cost()
    }

    /// The chance that an incident costs 0, 1, 2 ... minutes, fewer than `grid`. What lies between two is shared by both, so
    /// that the mean stays.
    fn severity(&self, grid: usize) -> Vec<f64> {
        let mut chances = vec![0.0; grid];
        for cost in &self.costs {
            let below = cost.minutes.max(0.0).floor();
            let above = cost.minutes.max(0.0) - below;
            for (minute, share) in [(below as usize, 1.0 - above), (below as usize + 1, above)] {
                if let Some(chance) = chances.get_mut(minute) {
                    *chance += cost.chance * share;
                }
            }
        }
        chances
    }
}

/// The chances that a year costs 0, 1, 2 ... minutes, fewer than `grid`.
fn distribution(causes: &[Cause], grid: usize) -> Vec<f64> {
    let mut none = vec![0.0; grid];
    none[0] = 1.0;
    causes.iter().fold(none, |year, cause| together(&year, &cause.rate.over_a_year(&cause.severity(grid))))
}

/// The chance that a year costs no more than so many minutes, at most 16,383.
pub fn chance_to_keep(causes: &[Cause], minutes: u32) -> f64 {
    let grid = (minutes as usize + 1).min(GRID_MAX);
    distribution(causes, grid).iter().sum::<f64>().min(1.0)
}

/// The same with its interval: one cause at a time is moved to each end of its rate.
pub fn chance_within(causes: &[Cause], minutes: u32) -> Within {
    let value = chance_to_keep(causes, minutes);
    let (mut down, mut up) = (0.0, 0.0);
    for at in 0..causes.len() {
        for end in causes[at].rate.ends() {
            let mut moved = causes.to_vec();
            moved[at].rate = Rate::known(end);
            let change = chance_to_keep(&moved, minutes) - value;
            let side = if change < 0.0 { &mut down } else { &mut up };
            *side += change * change;
        }
    }
    Within { value, ends: [(value - down.sqrt()).max(0.0), (value + up.sqrt()).min(1.0)] }
}

/// The minutes that a share of all years does not exceed, such as the half of them; `None` if they are more than 16,383.
pub fn lost_in(causes: &[Cause], share: f64) -> Option<u32> {
    let mut grid = 256;
    while grid <= GRID_MAX {
        let mut sum = 0.0;
        let year = distribution(causes, grid);
        let reached = year.iter().position(|chance| {
            sum += chance;
            sum >= share
        });
        if reached.is_some() {
            return reached.map(|minute| minute as u32);
        }
        grid *= 2;
    }
    None
}

/// Mean minutes a year of all causes together, with the interval that their rates and costs leave (Zou and Donner 2008).
pub fn minutes_within(causes: &[Cause]) -> Within {
    let value = causes.iter().map(Cause::minutes).sum::<f64>();
    let reach = |end: usize| {
        let part = |cause: &Cause| {
            let (mean, rate) = (cause.minutes(), cause.rate.a_year());
            let of_rate = if rate > 0.0 { 1.0 - cause.rate.ends()[end] / rate } else { 0.0 };
            let of_cost = if cause.cost() > 0.0 { cause.half_width / cause.cost() } else { 0.0 };
            let share = (of_rate * of_rate + of_cost * of_cost).sqrt();
            let share = if end == 0 { share.min(1.0) } else { share };
            mean * share * mean * share
        };
        causes.iter().map(part).sum::<f64>().sqrt()
    };
    Within { value, ends: [value - reach(0), value + reach(1)] }
}

/// The means at which so many events or more, or so many or fewer, have a chance of 2.5 %.
fn poisson_limits(events: u32) -> [f64; 2] {
    let most = 2.0 * f64::from(events) + 20.0;
    let bisect = |is_below: &dyn Fn(f64) -> bool| {
        let (mut low, mut high) = (0.0, most);
        for _ in 0..60 {
            let middle = (low + high) / 2.0;
            if is_below(middle) { low = middle } else { high = middle }
        }
        low
    };
    let n = i64::from(events);
    let low = if n == 0 { 0.0 } else { bisect(&|mean| 1.0 - at_most(n - 1, mean) < 0.025) };
    [low, bisect(&|mean| at_most(n, mean) > 0.025)]
}

/// The chance of at most `x` events where `mean` are expected.
fn at_most(x: i64, mean: f64) -> f64 {
    let largest = mean as i64;
    let (mut inside, mut outside) = (0.0, 0.0);
    let mut add = |k: i64, term: f64| if k <= x { inside += term } else { outside += term };
    add(largest, 1.0);
    let mut term = 1.0;
    for k in (1..=largest).rev() {
        term *= k as f64 / mean;
        add(k - 1, term);
    }
    term = 1.0;
    for k in largest.. {
        term *= mean / (k + 1) as f64;
        add(k + 1, term);
        if term < 1e-18 {
            break;
        }
    }
    inside / (inside + outside)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause(rate: Rate, minutes: &[f64]) -> Cause {
        let chance = 1.0 / minutes.len() as f64;
        let costs = minutes.iter().map(|minutes| Cost { minutes: *minutes, chance }).collect();
        Cause { rate, costs, half_width: 0.0 }
    }

    fn is_near(found: f64, wanted: f64, by: f64) {
        assert!((found - wanted).abs() < by, "{found} instead of {wanted}");
    }

    #[test]
    fn the_limits_of_a_count_are_those_of_the_tables() {
        for (events, low, high) in
            [(0, 0.0, 3.68888), (1, 0.02532, 5.57164), (4, 1.08987, 10.24159), (8, 3.45383, 15.76319)]
        {
            let [found_low, found_high] = poisson_limits(events);
            is_near(found_low, low, 1e-5);
            is_near(found_high, high, 1e-5);
        }
    }

    #[test]
    fn a_year_is_the_sum_of_its_incidents() {
        let known = [cause(Rate::known(0.12), &[100.0])];
        is_near(chance_to_keep(&known, 0), 0.886_920, 1e-6);
        is_near(chance_to_keep(&known, 263), 0.999_737, 1e-6);
        let counted = cause(Rate::Counted { events: 4, years: 36.0 }, &[100.0]);
        is_near(chance_to_keep(std::slice::from_ref(&counted), 0), 0.884_003, 1e-6);
        is_near(chance_to_keep(std::slice::from_ref(&counted), 263), 0.999_507, 1e-6);
        let counted = cause(Rate::Counted { events: 4, years: 36.0 }, &[10.0, 60.0]);
        let both = [counted, cause(Rate::known(2.0), &[10.0, 60.0])];
        is_near(chance_to_keep(&both, 60), 0.472_609, 1e-6);
        assert_eq!((lost_in(&both, 0.95), lost_in(&both, 0.4)), (Some(190), Some(60)));
    }

    #[test]
    fn frequent_and_costless_causes_are_no_trouble() {
        let often = [cause(Rate::known(2_000.0), &[1.0])];
        let mean = distribution(&often, 4_000).iter().enumerate().map(|(at, chance)| at as f64 * chance).sum::<f64>();
        is_near(mean, 2_000.0, 1e-3);
        assert_eq!(chance_to_keep(&[cause(Rate::known(50.0), &[0.0])], 0), 1.0);
        assert_eq!((chance_to_keep(&[], 0), lost_in(&[], 0.95)), (1.0, Some(0)));
        assert_eq!(lost_in(&[cause(Rate::known(9.0), &[1e6])], 0.95), None);
    }

    #[test]
    fn causes_add_up_to_what_closed_forms_say_to_first_order() {
        // Two parallel zones, one of which suffices, and a cause that they have in common; 0.04 a year of 270 min, 0.004 of 84.
        let [rate, minutes] = [0.04, 270.0];
        let both = 2.0 * rate * rate * minutes / MINUTES_OF_A_YEAR;
        let causes = [cause(Rate::known(both), &[minutes / 2.0]), cause(Rate::known(0.004), &[84.0])];
        is_near(minutes_within(&causes).value, 0.336_22, 1e-5);
    }

    #[test]
    fn intervals_reach_as_far_as_rates_and_costs_are_unsure() {
        let counted = Rate::Counted { events: 4, years: 36.0 };
        let within = minutes_within(&[cause(counted, &[100.0])]);
        is_near(within.value, 12.5, 1e-9);
        is_near(within.ends[0], 100.0 * 1.08987 / 36.0, 1e-3);
        is_near(within.ends[1], 100.0 * 10.24159 / 36.0, 1e-3);
        let chance = chance_within(&[cause(counted, &[300.0])], 263);
        assert!(chance.ends[0] < 0.80 && chance.ends[1] > 0.96, "{chance:?}");
        is_near(chance.value, 0.884_003, 1e-6);
    }
}
