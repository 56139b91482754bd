//! A cell of an answer's table: a figure with its interval, its verdict, and how it differs from another.

use crate::Judgement;
use crate::numbers::{NONE, amount, fixed, possible_values, show_estimate};
use crate::variants::show_difference;
use serde::{Deserialize, Serialize};
use sim_study::{Estimate, Findings, Judged, Unit};
use std::ops::Not;

/// A cell of an answer's table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// For people: a figure with its unit and interval, or words.
    pub text: String,
    /// The measure that it is a figure of.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub measure: Option<String>,
    /// The figure alone: shares as 0 to 1, times in seconds. `None` for what never happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<f64>,
    /// Its unit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unit: Option<Unit>,
    /// Its 95 % interval; beside a verdict, the interval that decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<[f64; 2]>,
    /// Its standard error and the degrees of freedom of that, by which stored results are compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<(f64, u32)>,
    /// Whether some runs ended before the wait did: the value is a lower bound, or absent if all did.
    #[serde(rename = "unfinished", default, skip_serializing_if = "Not::not")]
    pub is_unfinished: bool,
    /// The objective on it: `<= 10m`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wanted: Option<String>,
    /// The verdict on that objective.
    #[serde(rename = "verdict", skip_serializing_if = "Option::is_none")]
    pub outcome: Option<Judged>,
    /// How it differs from the figure that it is compared with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
    /// The reason for it, where the cells of a row have different ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// What would mend a miss.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fix: Option<String>,
}

/// A figure minus the one that it is compared with.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Difference {
    /// For people: `−24m ±2m`, `no difference found`.
    pub text: String,
    /// In the unit of the figure.
    pub value: f64,
    /// Its interval. The intervals of a table share the 5 %.
    pub interval: Option<[f64; 2]>,
    /// Whether that interval leaves out zero.
    #[serde(rename = "significant")]
    pub is_significant: bool,
}

impl Cell {
    /// A cell that holds words.
    pub fn words(text: impl Into<String>) -> Cell {
        Cell { text: text.into(), ..Cell::default() }
    }

    /// A cell with a figure, and how it is shown.
    pub fn figure(unit: Unit, value: f64, text: impl Into<String>) -> Cell {
        Cell { value: Some(value), unit: Some(unit), ..Cell::words(text) }
    }

    /// A price in whole US dollars.
    pub fn usd(usd: f64) -> Cell {
        Cell::figure(Unit::Usd, usd, format!("{} USD", fixed(usd, 0)))
    }

    /// A measure over all runs; a dash if the runs have no such measure.
    pub fn measured(findings: &Findings, measure: &str) -> Cell {
        let Some(column) = findings.total.iter().position(|of| of.name == measure) else { return Cell::words(NONE) };
        let estimate = &findings.total[column];
        let is_never = estimate.unfinished > 0 && estimate.unfinished >= estimate.n;
        let [least, most] = possible_values(estimate);
        Cell {
            measure: Some(measure.to_owned()),
            value: estimate.mean.filter(|_| !is_never),
            unit: Some(estimate.unit),
            interval: interval(estimate).filter(|_| !is_never).map(|ends| ends.map(|end| end.clamp(least, most))),
            error: findings.mean(column).filter(|_| !is_never && estimate.n > 1).map(|mean| (mean.error, mean.freedom)),
            is_unfinished: estimate.unfinished > 0,
            ..Cell::words(show_estimate(estimate))
        }
    }

    /// The measure of an objective, with the verdict.
    pub fn judged(findings: &Findings, judgement: &Judgement) -> Cell {
        let Judgement { objective, decision, outcome, .. } = judgement;
        let mut cell = Cell::measured(findings, &objective.measure);
        // The plain 95 % interval is shown only where it says the same as the one that decides.
        let agrees = |interval| *outcome != Judged::Open && !judgement.is_contradicted_by(interval);
        if objective.share_of_runs.is_some() || !cell.interval.is_none_or(agrees) {
            cell.text = judgement.figure();
        }
        if objective.share_of_runs.is_none() {
            cell.interval = cell.interval.and(judgement.deciding_range().or(decision.interval));
        }
        Cell { wanted: Some(objective.text.clone()), outcome: Some(*outcome), ..cell }
    }

    /// The figure without its interval.
    pub fn brief(&self) -> &str {
        match self.unit {
            Some(_) => amount(&self.text),
            None => &self.text,
        }
    }

    /// As a table shows it: the mark of its verdict, the figure, the difference.
    pub(crate) fn shown(&self) -> String {
        match &self.difference {
            Some(difference) => format!("{}{} ({})", self.mark(), self.brief(), difference.text),
            None => format!("{}{}", self.mark(), self.text),
        }
    }

    /// What tells the verdict without colour.
    pub(crate) fn mark(&self) -> &'static str {
        match self.outcome {
            Some(Judged::Met) => "✓ ",
            Some(Judged::Missed) => "✗ ",
            Some(Judged::Open) => "? ",
            Some(Judged::Unknown) | None => "",
        }
    }

    /// Its reason and its fix in one line.
    pub(crate) fn remark(&self) -> Option<String> {
        let fix = self.fix.as_ref().map(|fix| format!("fix: {fix}"));
        self.why.clone().into_iter().chain(fix).reduce(|why, fix| format!("{why}; {fix}"))
    }
}

impl Difference {
    /// From the estimate of a difference; `None` if it has no value.
    pub(crate) fn of(estimate: &Estimate) -> Option<Difference> {
        let (value, interval) = (estimate.mean?, interval(estimate));
        let is_significant = interval.is_some_and(|[low, high]| low > 0.0 || high < 0.0);
        let text = match estimate.half_width {
            half if value == 0.0 && half.is_none_or(|half| half == 0.0) => "no difference".to_owned(),
            Some(_) if !is_significant => "no difference found".to_owned(),
            _ => show_difference(estimate),
        };
        Some(Difference { text, value, interval, is_significant })
    }

    /// Of two prices, in whole US dollars.
    pub fn usd(value: f64) -> Difference {
        let text = format!("{} {} USD", if value <= -0.5 { "−" } else { "+" }, fixed(value.abs(), 0));
        Difference { text, value, interval: None, is_significant: value.abs() >= 0.5 }
    }
}

fn interval(estimate: &Estimate) -> Option<[f64; 2]> {
    let (mean, half) = (estimate.mean?, estimate.half_width.filter(|half| half.is_finite())?);
    Some([mean - half, mean + half])
}
