//! The table that compares measured with simulated values. Every output format is rendered from this table.

use super::tolerance::RELATIVE_TOLERANCE;
use super::{Comparison, Fit, Quality, Quantity, WorkloadFit};
use crate::results::numbers::{MISSING_VALUE, significant};
use crate::results::summary::count_with_noun;
use crate::results::text::harmless;
use crate::results::{Cell, Column, Detail, Row};
use serde::Serialize;
use sim_eks::objects::CpuBasis;
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;
use sim_study::Unit;

/// The heading of the column of workload names.
const WORKLOAD_COLUMN_HEADING: &str = "measured / simulated";
/// The maximum number of rows that Markdown shows.
const MARKDOWN_ROWS_MAX: usize = 20;
/// The maximum number of measurement sources that are named.
const LISTED_SOURCES_MAX: usize = 3;

/// The table of measured and simulated values. All its text is sanitized for display.
#[derive(Serialize)]
pub(crate) struct FitTable {
    /// A sentence that says for how many workloads the model fits the measurements.
    pub summary: String,
    pub heading: &'static str,
    pub columns: Vec<&'static str>,
    pub rows: Vec<FitRow>,
    /// A description of the data and the method of comparison.
    pub method: String,
}

#[derive(Serialize)]
pub(crate) struct FitRow {
    pub workload: String,
    pub fit: Quality,
    /// The text of each cell, with the rating of how well the simulated value matches the measured value.
    pub cells: Vec<(String, Quality)>,
    /// The reason for a poor fit; empty for a good one.
    pub remark: String,
}

impl Fit {
    pub(crate) fn display_table(&self) -> FitTable {
        let quantities = self.rated_quantities();
        let row = |workload: &WorkloadFit| {
            let cell = |quantity: &Quantity| match workload.values.get(quantity) {
                Some(value) => (cell_text(*quantity, value), value.fit.unwrap_or_default()),
                None => (MISSING_VALUE.to_owned(), Quality::Good),
            };
            FitRow {
                workload: harmless(&workload.workload),
                fit: workload.fit,
                cells: quantities.iter().map(cell).collect(),
                remark: harmless(&fit_remark(workload).unwrap_or_default()),
            }
        };
        FitTable {
            summary: self.summary_sentence(),
            heading: WORKLOAD_COLUMN_HEADING,
            columns: quantities.iter().map(|quantity| key_heading_and_unit(*quantity).1).collect(),
            rows: self.workloads.iter().map(row).collect(),
            method: harmless(&self.describe_comparison_method()),
        }
    }

    /// Returns the comparison as a result table. Each cell's numeric value is the simulated one.
    pub(crate) fn result_table(&self) -> Detail {
        let quantities = self.rated_quantities();
        let row = |(at, workload): (usize, &WorkloadFit)| {
            let cell = |quantity: &Quantity| match workload.values.get(quantity) {
                Some(value) => Cell {
                    value: value.simulated,
                    unit: Some(key_heading_and_unit(*quantity).2),
                    ..Cell::words(cell_text(*quantity, value))
                },
                None => Cell::words(MISSING_VALUE),
            };
            let (name, cells) = (workload.workload.clone(), quantities.iter().map(cell).collect());
            Row { name, cells, why: fit_remark(workload), is_minor: at >= MARKDOWN_ROWS_MAX, ..Row::default() }
        };
        Detail {
            heading: WORKLOAD_COLUMN_HEADING.to_owned(),
            columns: quantities
                .iter()
                .map(|item| Column::new(key_heading_and_unit(*item).0, key_heading_and_unit(*item).1))
                .collect(),
            rows: self.workloads.iter().enumerate().map(row).collect(),
        }
    }

    /// Returns the quantities that have a `Quality` rating for at least one workload.
    fn rated_quantities(&self) -> Vec<Quantity> {
        let all = [Quantity::Rate, Quantity::Cpu, Quantity::Mean, Quantity::P50, Quantity::P95, Quantity::P99];
        let is_rated =
            |entry: &WorkloadFit, quantity| entry.values.get(quantity).is_some_and(|item| item.fit.is_some());
        all.iter().filter(|quantity| self.workloads.iter().any(|entry| is_rated(entry, *quantity))).copied().collect()
    }

    pub(crate) fn summary_sentence(&self) -> String {
        let count = |quality| self.workloads.iter().filter(|workload| workload.fit == quality).count();
        let all = count_with_noun(self.workloads.len() as u64, "measured workload");
        let poor = Some(count(Quality::Poor)).filter(|poor| *poor > 0).map(|poor| format!(" Poor fit: {poor}."));
        let unclear = Some(count(Quality::Inconclusive)).filter(|unclear| *unclear > 0);
        let unclear = unclear.map(|unclear| format!(" Too few requests to tell: {unclear}."));
        let (good, percent) = (count(Quality::Good), RELATIVE_TOLERANCE * 100.0);
        match self.workloads.is_empty() {
            true => {
                "No mean request rate, CPU usage or latency was measured, so there is nothing to compare.".to_owned()
            }
            false => format!(
                "The model is within {percent} % for {good} of {all}.{}{}",
                poor.unwrap_or_default(),
                unclear.unwrap_or_default()
            ),
        }
    }

    pub(crate) fn describe_comparison_method(&self) -> String {
        let sources: Vec<&str> = self.sources.iter().take(LISTED_SOURCES_MAX).map(String::as_str).collect();
        let sources = if sources.is_empty() { String::new() } else { format!(" ({})", sources.join("; ")) };
        let window = self.window_s.map(|window_s| format!(" over {}", format_seconds(window_s))).unwrap_or_default();
        let mut text = format!(
            "The measurements{window}{sources} are compared with {} of the healthy cluster at the measured load.",
            format_seconds(self.simulated_s)
        );
        let receives_requests =
            |workload: &&WorkloadFit| workload.values.keys().any(|quantity| *quantity != Quantity::Cpu);
        let count =
            |basis| self.workloads.iter().filter(receives_requests).filter(|entry| entry.cpu_basis == basis).count();
        for (basis, words) in [(CpuBasis::UpperBound, "an upper bound"), (CpuBasis::Assumed, "assumed")] {
            let count = Some(count(basis) as u64).filter(|count| *count > 0);
            text.extend(
                count.map(|count| format!(" CPU per request is {words} for {}.", count_with_noun(count, "workload"))),
            );
        }
        if !self.has_peaks {
            text.push_str(" The measurements are means or single samples, and do not show the peak load.");
        }
        text
    }
}

/// Formats a duration: `7d`, `2m30s`.
fn format_seconds(seconds: f64) -> String {
    show_duration(SimDuration::from_secs(seconds.ceil().min(f64::from(u32::MAX)) as u64))
}

/// Returns a quantity's machine-readable name, heading and unit.
fn key_heading_and_unit(quantity: Quantity) -> (&'static str, &'static str, Unit) {
    match quantity {
        Quantity::Rate => ("requests_per_s", "requests/s", Unit::PerSecond),
        Quantity::Cpu => ("cpu_cores", "CPU cores", Unit::Count),
        Quantity::Mean => ("latency_mean_s", "mean", Unit::Seconds),
        Quantity::P50 => ("latency_p50_s", "p50", Unit::Seconds),
        Quantity::P95 => ("latency_p95_s", "p95", Unit::Seconds),
        Quantity::P99 => ("latency_p99_s", "p99", Unit::Seconds),
    }
}

/// Formats the measured and the simulated value in the same unit. Returns both numbers and the unit's suffix.
fn format_values(quantity: Quantity, value: &Comparison) -> ([String; 2], &'static str) {
    let is_long = value.measured.min(value.simulated.unwrap_or(f64::INFINITY)) >= 10.0;
    let (scale, unit) = match quantity.is_latency() {
        true if is_long => (1.0, " s"),
        true => (1e3, " ms"),
        false => (1.0, ""),
    };
    let format_value =
        |amount: f64| significant((amount * scale * 1e3).round() / 1e3, if amount * scale < 10.0 { 2 } else { 3 });
    ([format_value(value.measured), value.simulated.map_or_else(|| MISSING_VALUE.to_owned(), format_value)], unit)
}

/// Formats a cell as `310 / 280 ms`, with a marker if the fit is not good.
fn cell_text(quantity: Quantity, value: &Comparison) -> String {
    let mark = match value.fit {
        Some(Quality::Poor) => "✗ ",
        Some(Quality::Inconclusive) => "? ",
        Some(Quality::Good) | None => "",
    };
    let ([measured, simulated], unit) = format_values(quantity, value);
    format!("{mark}{measured} / {simulated}{unit}")
}

/// Describes a comparison: `p95: 90 ms measured, 35 ms simulated`.
pub(super) fn describe_comparison(quantity: Quantity, value: &Comparison) -> String {
    let ([measured, simulated], unit) = format_values(quantity, value);
    let simulated = value.simulated.map_or_else(|| "none".to_owned(), |_| format!("{simulated}{unit}"));
    let name = if quantity == Quantity::Mean { "mean latency" } else { key_heading_and_unit(quantity).1 };
    format!("{name}: {measured}{unit} measured, {simulated} simulated")
}

fn fit_remark(workload: &WorkloadFit) -> Option<String> {
    match (workload.fit, &workload.reason) {
        (Quality::Poor, Some(reason)) => Some(format!("poor fit: {reason}")),
        (Quality::Poor, None) => Some("poor fit".to_owned()),
        (Quality::Inconclusive, _) => Some("too few requests to tell".to_owned()),
        (Quality::Good, _) => None,
    }
}
