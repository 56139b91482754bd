//! `prometheus.json`: the queries and their downsampled results. It contains neither the server's URL nor any header.

use super::downsample::SavedSeries;
use super::query::{EvaluationMode, Query};
use serde::Serialize;
use std::io::{self, Write};

pub const FILE_NAME: &str = "prometheus.json";
pub const KIND: &str = "PrometheusSnapshot";
const FORMAT_VERSION: u32 = 1;

#[derive(Debug)]
pub struct PrometheusSnapshot {
    pub window: Window,
    /// The warnings about the quality of the data. When `ekssim run` reads this file, it shows them next to the
    /// verdict.
    pub warnings: Vec<String>,
    pub queries: Vec<QueryRecord>,
}

/// The measured period. Timestamps are in Unix seconds, and durations are in seconds.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Window {
    pub start: i64,
    pub end: i64,
    pub step: i64,
    pub resolution: i64,
    pub peak_at: Option<i64>,
}

/// A query and its result.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct QueryRecord {
    pub source: String,
    pub measure: String,
    pub query: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seconds_per_unit: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    #[serde(skip)]
    pub result: Vec<SavedSeries>,
}

impl QueryRecord {
    pub fn new(query: &Query, result: Vec<SavedSeries>) -> QueryRecord {
        QueryRecord {
            source: query.source.clone(),
            measure: query.metric.clone(),
            query: if query.evaluation == EvaluationMode::TimeSeries {
                query.promql_for_period(query.rate_range)
            } else {
                query.promql_template.clone()
            },
            seconds_per_unit: query.seconds_per_unit,
            error: None,
            result,
        }
    }
}

impl PrometheusSnapshot {
    /// Writes the snapshot as JSON, with each series on its own line.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, r#"{{"apiVersion": "ekssim/v1", "kind": "{KIND}", "version": {FORMAT_VERSION},"#)?;
        writeln!(out, r#""window": {},"#, serde_json::to_string(&self.window)?)?;
        writeln!(out, r#""warnings": {},"#, serde_json::to_string(&self.warnings)?)?;
        write!(out, r#""queries": ["#)?;
        let comma = |index: usize| if index == 0 { "" } else { "," };
        for (index, record) in self.queries.iter().enumerate() {
            let head = serde_json::to_string(record)?;
            write!(out, "{}\n{},\"result\":[", comma(index), head.strip_suffix('}').unwrap_or(&head))?;
            for (index, row) in record.result.iter().enumerate() {
                write!(out, "{}\n  {}", comma(index), serde_json::to_string(row)?)?;
            }
            write!(out, "]}}")?;
        }
        writeln!(out, "\n]}}")
    }
}
