//! How often a cause occurs, with exact limits where events were counted (Garwood 1936).

/// How often something happens.
#[derive(Clone, Copy, Debug, PartialEq)]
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

impl Rate {
    /// A rate that is known, a year.
    pub fn known(rate: f64) -> Rate {
        Rate::Between { rate, ends: [rate; 2] }
    }

    /// Events a year. Of some that were counted it is half an event more (Jeffreys' prior), so that none seen is not never.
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
