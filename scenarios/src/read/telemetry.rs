//! Reads the metrics and traces of a running application, and derives scenario settings from them.

pub(crate) mod api;
mod fit;
pub(crate) mod metrics;
pub(crate) mod traces;

use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::{Item, Line};
use api::{ApiMeasurements, AuditLog, Scrape};
use std::sync::Arc;
use traces::Traces;

/// The metrics and traces found in the imported files.
#[derive(Debug, Default)]
pub(crate) struct Telemetry {
    /// The index of the first trace file among the imported files, and a summary of the traces in all files.
    traces: Option<(u32, Arc<Traces>)>,
    pub metrics: metrics::Reader,
    /// The index of the first file with an audit log or scrapes of an API server.
    api_file: Option<u32>,
    audit_log: Option<AuditLog>,
    scrapes: Vec<Scrape>,
}

impl Telemetry {
    pub fn set_traces(&mut self, file: u32, traces: Arc<Traces>) {
        self.traces = Some((file, traces));
    }

    pub fn add_audit_log(&mut self, file: u32, log: AuditLog) {
        self.api_file.get_or_insert(file);
        self.audit_log.get_or_insert_default().merge(log);
    }

    pub fn add_scrapes(&mut self, file: u32, scrapes: Vec<Scrape>) {
        self.api_file.get_or_insert(file);
        self.scrapes.extend(scrapes);
    }

    /// Adds the settings derived from telemetry to the scenario tables. `scenario_files` has the indices of the user's
    /// scenario files. Keys set in those files are not overwritten.
    pub fn add_derived_settings(self, tables: Item, scenario_files: Vec<u32>, diagnostics: &mut Diagnostics) -> Item {
        let (metrics_file, metrics) = self.metrics.finish().unzip();
        let (traces_file, traces) = self.traces.unzip();
        let Some(file) = traces_file.or(metrics_file).or(self.api_file) else { return tables };
        let editor = fit::TableEditor { source_position: Line { file, number: 0 }, scenario_files };
        let metrics = metrics.unwrap_or_default();
        let api =
            ApiMeasurements::of(self.audit_log.as_ref(), (&metrics.api_server_load, metrics.window), &self.scrapes);
        fit::fit(&metrics, traces.as_deref(), &api, tables, editor, diagnostics)
    }
}
