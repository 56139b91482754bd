//! Verdicts: met, missed or inconclusive (`open`). The confidence interval decides, not the mean.
//!
//! Who looks often at 95 % intervals and stops at the first one that decides is wrong in one of five close calls. So a study
//! looks seldom, and its looks share the 5 %: that is sound however they depend on each other (repeated confidence intervals,
//! Jennison and Turnbull, Group Sequential Methods, 9, with Bonferroni's bound).

use crate::binomial::share_interval;
use crate::findings::Findings;
use crate::objective::{Objective, possible};
use serde::{Deserialize, Serialize};

/// How often a verdict may be wrong.
const ERROR: f64 = 0.05;
/// Runs of which too few are equal to say that all are: what happens in 1 run of 25 is seen in 95 of 100 studies of so many.
const EQUAL_RUNS: u32 = 72;
/// Runs of which an interval tells next to nothing: they are judged only where all of them agree.
pub(crate) const FEW_RUNS: u32 = 6;

/// Numbers of runs at which a study looks whether they decide.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Looks(Vec<u32>);

/// One of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Look {
    /// Runs until then.
    pub runs: u32,
    /// How many looks there may be, this one included: they share the error.
    pub of: u32,
    /// Whether there is no other after it.
    pub is_last: bool,
}

impl Looks {
    /// A single look, after so many runs.
    pub fn once(runs: u32) -> Looks {
        Looks(vec![runs])
    }

    /// Looks after `first` runs, after twice as many, and so on up to `limit`. A limit below `first` leaves one look there.
    pub fn up_to(limit: u32, first: u32) -> Looks {
        let doubled = std::iter::successors(Some(first.max(1)), |runs| runs.checked_mul(2));
        Looks(doubled.take_while(|runs| *runs < limit).chain([limit]).collect())
    }

    /// The looks in their order.
    pub fn iter(&self) -> impl Iterator<Item = Look> {
        let of = self.0.len() as u32;
        (1..).zip(&self.0).map(move |(at, &runs)| Look { runs, of, is_last: at == of })
    }
}

/// How an objective is judged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Judged {
    /// The measure keeps the bound.
    Met,
    /// It does not.
    Missed,
    /// The runs do not decide it.
    Open,
    /// There is no such measure, or no run gave it a value.
    Unknown,
}

impl Judged {
    /// The word for it: `met`, `missed`, `open`, `unknown`.
    pub fn word(self) -> &'static str {
        match self {
            Judged::Met => "met",
            Judged::Missed => "missed",
            Judged::Open => "open",
            Judged::Unknown => "unknown",
        }
    }
}

/// What the runs say of an objective.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Decision {
    /// The objective.
    pub objective: Objective,
    /// How it is judged.
    pub outcome: Judged,
    /// The runs that it rests on: the first so many.
    pub runs: u32,
    /// Looks that share the 5 % in which a verdict may be wrong.
    pub looks: u32,
    /// The measure's mean, or the share of runs that keep the bound.
    pub value: Option<f64>,
    /// The interval that decides; `None` with a single run.
    pub interval: Option<[f64; 2]>,
    /// Of an open one, about how many runs would decide it; `None` if that cannot be said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs_needed: Option<u32>,
}

impl Decision {
    /// Judges an objective by the findings of a look.
    pub fn at(look: Look, objective: &Objective, findings: &Findings) -> Decision {
        let column = findings.total.iter().position(|estimate| estimate.name == objective.measure);
        let evidence = column.and_then(|column| match objective.share_of_runs {
            Some(share) => Evidence::of_share(objective, share, findings, column, look),
            None => Evidence::of_mean(objective, findings, column, look),
        });
        let known = evidence.as_ref();
        let outcome = known.map_or(Judged::Unknown, |evidence| evidence.outcome(look));
        Decision {
            objective: objective.clone(),
            outcome,
            runs: findings.replications,
            looks: look.of,
            value: known.map(|evidence| evidence.value),
            interval: known.and_then(|evidence| evidence.interval),
            runs_needed: known.filter(|_| outcome == Judged::Open).and_then(|evidence| evidence.runs_needed()),
        }
    }

    /// The same for one of several plans of which the best is wanted. Among many, one may seem to meet by
    /// chance: so MET has its part of the 5 % among `met` plans, MISSED among `missed`.
    pub fn among(look: Look, objective: &Objective, findings: &Findings, met: u32, missed: u32) -> Decision {
        let shared_by = |plans: u32| {
            let of = look.of.saturating_mul(plans.max(1));
            Decision { looks: look.of, ..Decision::at(Look { of, ..look }, objective, findings) }
        };
        let surely = shared_by(met);
        let refused = shared_by(missed);
        match (surely.outcome, refused.outcome) {
            (Judged::Open, Judged::Missed) => refused,
            (Judged::Missed, Judged::Open) => refused,
            _ => surely,
        }
    }

    /// This decision after a later look: what was decided stays so, and has the newer figures unless these say otherwise.
    pub fn then(self, later: Decision) -> Decision {
        let is_decided = matches!(self.outcome, Judged::Met | Judged::Missed);
        if is_decided && later.outcome != self.outcome { self } else { later }
    }
}

/// What decides an objective.
struct Evidence {
    runs: u32,
    value: f64,
    interval: Option<[f64; 2]>,
    /// On which side of this the interval must lie, and whether above it.
    threshold: f64,
    above: bool,
    /// Whether the value keeps the bound.
    keeps: bool,
    /// Whether a single exception is enough.
    allows_no_exception: bool,
    /// Whether all runs say the same.
    agree: bool,
    /// Runs whose wait was not over: they cannot be said to keep an upper bound, nor to miss a lower one.
    unfinished: u32,
}

impl Evidence {
    fn of_mean(objective: &Objective, findings: &Findings, column: usize, look: Look) -> Option<Evidence> {
        let (mean, estimate) = (findings.mean(column)?, &findings.total[column]);
        let keeps = objective.keeps(mean.value);
        let mut values = findings.runs.iter().filter_map(|run| run.values.get(column).copied()?);
        let [least, most] = possible(estimate.unit);
        let interval = mean.interval(ERROR / f64::from(look.of));
        Some(Evidence {
            runs: estimate.n,
            value: mean.value,
            interval: interval.map(|ends| ends.map(|end| end.clamp(least, most))),
            threshold: objective.threshold,
            above: !objective.is_upper(),
            keeps,
            allows_no_exception: objective.allows_no_exception(estimate.unit),
            agree: mean.error == 0.0 || estimate.n < FEW_RUNS && values.all(|value| objective.keeps(value) == keeps),
            unfinished: estimate.unfinished,
        })
    }

    /// A run whose wait was not over keeps no upper bound.
    fn of_share(objective: &Objective, share: f64, findings: &Findings, column: usize, look: Look) -> Option<Evidence> {
        let valued = findings.runs.iter().filter_map(|run| Some((run.values.get(column).copied()??, run)));
        let kept = valued.map(|(value, run)| {
            objective.keeps(value) && !(objective.is_upper() && run.unfinished.contains(&(column as u32)))
        });
        let (good, runs) = kept.fold((0, 0), |(good, runs), kept| (good + u32::from(kept), runs + 1));
        let value = f64::from(good) / f64::from(runs);
        (runs > 0).then(|| Evidence {
            runs,
            value,
            interval: Some(share_interval(good, runs, ERROR / f64::from(look.of))),
            threshold: share,
            above: true,
            keeps: value >= share,
            allows_no_exception: share >= 1.0,
            agree: share >= 1.0 && good == runs,
            unfinished: 0,
        })
    }

    fn outcome(&self, look: Look) -> Judged {
        let is_never = self.unfinished > 0 && self.unfinished >= self.runs;
        let judged = match self.interval {
            _ if is_never && !self.above => Judged::Missed,
            _ if self.allows_no_exception && !self.keeps => Judged::Missed,
            _ if self.agree && !look.is_last && self.runs < EQUAL_RUNS => Judged::Open,
            _ if self.agree => {
                if self.keeps {
                    Judged::Met
                } else {
                    Judged::Missed
                }
            }
            Some([low, _]) if low >= self.threshold => self.on_the_side(true),
            Some([_, high]) if high <= self.threshold => self.on_the_side(false),
            _ => Judged::Open,
        };
        // What was not over would have grown: a mean that is already too large stays so, no other verdict is sure.
        let is_sure = self.unfinished == 0 || (judged == Judged::Missed) != self.above;
        if is_sure { judged } else { Judged::Open }
    }

    fn on_the_side(&self, above: bool) -> Judged {
        if self.above == above { Judged::Met } else { Judged::Missed }
    }

    /// An interval narrows with the root of the number of runs, and only its end beyond the threshold has to.
    fn runs_needed(&self) -> Option<u32> {
        let [low, high] = self.interval?;
        let reach = if self.threshold < self.value { self.value - low } else { high - self.value };
        let ratio = reach / (self.value - self.threshold).abs();
        let runs = f64::from(self.runs) * ratio * ratio;
        (self.unfinished == 0 && runs.is_finite()).then_some(runs.ceil() as u32)
    }
}
