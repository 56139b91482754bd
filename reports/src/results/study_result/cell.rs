//! A cell of a result table: a value with its confidence interval, its verdict, and its difference from a baseline.

use super::label::Label;
use crate::results::numbers::{
    MISSING_VALUE, format_difference, format_with_decimals, possible_value_range, show_estimate, without_interval,
};
use serde::{Deserialize, Serialize};
use sim_study::{Estimate, Findings, Unit, VerdictStatus};
use std::ops::Not;

/// A cell of a result table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// The display text: a value with its unit and interval, or plain text.
    pub text: String,
    /// The name of the metric that the value belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub measure: Option<String>,
    /// The numeric value. Fractions are from 0 to 1, and times are in seconds. `None` if the value is the time until an
    /// event that never happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<f64>,
    /// The unit of the value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unit: Option<Unit>,
    /// The 95 % confidence interval of the value. If the cell has a verdict, this is the interval on which the verdict
    /// was based.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<[f64; 2]>,
    /// The standard error of the value, and its degrees of freedom. This field does not indicate a failure. The two
    /// numbers are used to test whether two stored results differ significantly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<(f64, u32)>,
    /// Whether the measured period, such as an outage, had not ended when some runs ended. `value` is then a lower
    /// bound. If the period ended in none of the runs, `value` is `None`.
    #[serde(rename = "unfinished", default, skip_serializing_if = "Not::not")]
    pub is_unfinished: bool,
    /// The target of the objective on this cell's metric, such as `<= 10m`; `None` if the metric has no objective.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wanted: Option<String>,
    /// The verdict of the objective on this metric.
    #[serde(rename = "verdict", skip_serializing_if = "Option::is_none")]
    pub outcome: Option<VerdictStatus>,
    /// The difference from the baseline value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
    /// The explanation of this cell's value. It is used instead of [`Row::why`](crate::results::Row::why) if the cells of a row
    /// have different explanations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// The suggested fix for a missed objective.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fix: Option<String>,
}

/// The difference between a value and its baseline value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Difference {
    /// The display text: `−24m ±2m`, `no difference found`.
    pub text: String,
    /// The difference, in the unit of the value.
    pub value: f64,
    /// The confidence interval of the difference. It is wider than a 95 % interval, because the 5 % significance level
    /// is divided among all differences in the table.
    pub interval: Option<[f64; 2]>,
    /// Whether the interval excludes zero.
    #[serde(rename = "significant")]
    pub is_significant: bool,
}

impl Cell {
    /// Creates a text cell.
    pub fn words(text: impl Into<String>) -> Cell {
        Cell { text: text.into(), ..Cell::default() }
    }

    /// Creates a numeric cell with its display text.
    pub fn figure(unit: Unit, value: f64, text: impl Into<String>) -> Cell {
        Cell { value: Some(value), unit: Some(unit), ..Cell::words(text) }
    }

    /// Creates a cell for a price, shown in whole US dollars.
    pub fn usd(usd: f64) -> Cell {
        Cell::figure(Unit::Usd, usd, format!("{} USD", format_with_decimals(usd, 0)))
    }

    /// Creates a cell for a metric's mean over all runs, or a dash if the runs lack the metric.
    pub fn measured(findings: &Findings, metric: &str) -> Cell {
        let Some(column) = findings.total.iter().position(|estimate_entry| estimate_entry.name == metric) else {
            return Cell::words(MISSING_VALUE);
        };
        let estimate = &findings.total[column];
        let is_not_served = estimate.mean == Some(sim_study::NOT_SERVED_S);
        let never_finished = is_not_served || estimate.unfinished > 0 && estimate.unfinished >= estimate.n;
        let [min, max] = possible_value_range(estimate);
        Cell {
            measure: Some(metric.to_owned()),
            value: estimate.mean.filter(|_| !never_finished),
            unit: Some(estimate.unit),
            interval: confidence_interval(estimate)
                .filter(|_| !never_finished)
                .map(|ends| ends.map(|end| end.clamp(min, max))),
            error: findings
                .mean(column)
                .filter(|_| !never_finished && estimate.n > 1)
                .map(|mean| (mean.error, mean.freedom)),
            is_unfinished: is_not_served || estimate.unfinished > 0,
            ..Cell::words(show_estimate(estimate))
        }
    }

    /// Returns `text` without its confidence interval. The method shortens `text` instead of formatting `value` again,
    /// because `result.json` does not store how many digits to show.
    pub fn brief(&self) -> &str {
        match self.unit {
            Some(_) => without_interval(&self.text),
            None => &self.text,
        }
    }

    /// Formats the cell for a table, with the verdict's symbol, the value, and the difference from the baseline.
    pub(crate) fn display_text(&self) -> String {
        match &self.difference {
            Some(difference) => format!("{}{} ({})", self.verdict_symbol(), self.brief(), difference.text),
            None => format!("{}{}", self.verdict_symbol(), self.text),
        }
    }

    /// Returns the symbol for the cell's verdict, such as `✓`. The symbol makes the verdict readable without color.
    pub(crate) fn verdict_symbol(&self) -> &'static str {
        match self.outcome {
            Some(VerdictStatus::Met) => "✓ ",
            Some(VerdictStatus::Missed) => "✗ ",
            Some(VerdictStatus::Open) => "? ",
            Some(VerdictStatus::Unknown) | None => "",
        }
    }

    /// Returns the cell's explanation (`why`) and suggested fix, joined on one line.
    pub(crate) fn explanation_and_fix(&self) -> Option<String> {
        let fix = self.fix.as_ref().map(|fix| Label::Fix.sentence(fix).told());
        self.why.clone().into_iter().chain(fix).reduce(|why, fix| format!("{why}; {fix}"))
    }
}

impl Difference {
    /// Creates a `Difference` from its statistical estimate; `None` if the estimate has no mean.
    pub fn of(estimate: &Estimate) -> Option<Difference> {
        let (value, interval) = (estimate.mean?, confidence_interval(estimate));
        let is_significant = interval.is_some_and(|[low, high]| low > 0.0 || high < 0.0);
        let text = match estimate.half_width {
            half if value == 0.0 && half.is_none_or(|half| half == 0.0) => "no difference".to_owned(),
            Some(_) if !is_significant => "no difference found".to_owned(),
            _ => format_difference(estimate),
        };
        Some(Difference { text, value, interval, is_significant })
    }

    /// Appends a remark that survivor bias may explain this latency difference. Latency counts only successful
    /// requests, so a plan can look faster because its slow requests fail.
    pub(crate) fn add_survivor_bias_remark(&mut self) {
        self.text.push_str(self.survivor_bias_suffix());
    }

    /// Returns whether [`Difference::add_survivor_bias_remark`] was called. The check looks for the remark at the end
    /// of `text`. A stored result has no other sign of it.
    pub(crate) fn has_survivor_bias_remark(&self) -> bool {
        self.text.ends_with(self.survivor_bias_suffix())
    }

    /// Returns the remark that `add_survivor_bias_remark` appends. Stored results contain this text, so its wording
    /// must not change.
    fn survivor_bias_suffix(&self) -> &'static str {
        if self.value < 0.0 { ", but more fail" } else { ", but fewer fail" }
    }

    /// Creates a price difference, shown in whole US dollars.
    pub fn usd(value: f64) -> Difference {
        let text = format!("{} {} USD", if value <= -0.5 { "−" } else { "+" }, format_with_decimals(value.abs(), 0));
        Difference { text, value, interval: None, is_significant: value.abs() >= 0.5 }
    }
}

fn confidence_interval(estimate: &Estimate) -> Option<[f64; 2]> {
    let (mean, half) = (estimate.mean?, estimate.half_width.filter(|half| half.is_finite())?);
    Some([mean - half, mean + half])
}
