//! Measurements of a running application: metrics and traces, and the fit that turns them into tables of a scenario.

mod fit;
pub(crate) mod metrics;
pub(crate) mod traces;

use crate::diagnostics::Diagnostics;
use crate::scenario::tree::{Item, Line};
use std::sync::Arc;
use traces::Traces;

/// The measurements among the files of an import.
#[derive(Debug, Default)]
pub(crate) struct Telemetry {
    /// The summary of all trace files, with the number of the first.
    traces: Option<(u32, Arc<Traces>)>,
    pub metrics: metrics::Reader,
}

impl Telemetry {
    pub fn take_traces(&mut self, file: u32, traces: Arc<Traces>) {
        self.traces = Some((file, traces));
    }

    /// Completes the tables of the other files. The keys that come from `scenario_files` stay as they are.
    pub fn complete(self, tables: Item, scenario_files: Vec<u32>, diagnostics: &mut Diagnostics) -> Item {
        let (of_metrics, metrics) = self.metrics.finish().unzip();
        let (of_traces, traces) = self.traces.unzip();
        let Some(file) = of_traces.or(of_metrics) else { return tables };
        let editor = fit::Editor { line: Line { file, number: 0 }, scenario_files };
        fit::fit(&metrics.unwrap_or_default(), traces.as_deref(), tables, editor, diagnostics)
    }
}
