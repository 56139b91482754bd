//! Collects the spans of all trace files, and reports the spans and traces that could not be used.

use crate::read::telemetry::traces::{SpanStore, TraceCounts, Traces};
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::tree::Line;
use crate::text::problem::InputError;
use sim_eks::objects::DiagnosticKind;
use std::io::Read;
use std::path::{Path, PathBuf};

/// Dropped or incomplete spans cause a warning only if they are more than one in this many. A few such spans are
/// normal, because traces are cut off at the start and end of every recording.
const WARNING_THRESHOLD_ONE_IN: usize = 100;

/// The trace files read so far.
#[derive(Default)]
pub(super) struct TraceFiles {
    spans: SpanStore,
    /// The number and path of the first trace file. Messages about the traces as a whole refer to this file.
    first_file: Option<(u32, PathBuf)>,
    warnings: Vec<Message>,
}

impl TraceFiles {
    pub fn read(&mut self, file: u32, path: &Path, mut reader: impl Read) -> Result<(), InputError> {
        let skipped = self.spans.read(path, &mut reader)?;
        self.first_file.get_or_insert_with(|| (file, path.to_owned()));
        let notes = [
            (skipped.truncated_line, "the last line is incomplete and was skipped. The collector may still be writing"),
            (skipped.first_non_trace_line, "OTLP metrics and logs were skipped, because only spans are read"),
        ];
        for (number, text) in notes {
            self.warnings.extend(number.map(|number| remark(Line { file, ..Line::from(number) }, text.to_owned())));
        }
        Ok(())
    }

    /// Whether more than the maximum number of spans have been read.
    pub fn exceeds_span_limit(&self) -> bool {
        self.spans.is_over_limit()
    }

    /// Returns the file number of the first trace file, and the summary of all traces. Returns `None` if no trace file
    /// was read.
    pub fn finish(self, diagnostics: &mut Diagnostics) -> Result<Option<(u32, Traces)>, InputError> {
        let Some((file, path)) = self.first_file else { return Ok(None) };
        let traces = self.spans.summarize();
        if traces.requests.is_empty() {
            return Err(InputError::new(&path, 0, "", no_requests_message(&traces.counts)));
        }
        for Message { line, subject, text } in self.warnings {
            diagnostics.warn(DiagnosticKind::IgnoredInput, line, subject, text);
        }
        report_dropped_data(&traces, Line { file, number: 0 }, diagnostics);
        Ok(Some((file, traces)))
    }
}

fn remark(line: Line, text: String) -> Message {
    Message { line, subject: "traces".to_owned(), text }
}

fn no_requests_message(counts: &TraceCounts) -> String {
    let found = match counts {
        TraceCounts { health_checks_and_scrapes: 1.., .. } => "health checks and scrapes",
        TraceCounts { detached_spans: 1.., .. } => {
            "spans whose parents are missing; export whole traces, from all services"
        }
        _ => "client spans; export the spans of the services that they call",
    };
    format!("expected traces of requests, found only {found}")
}

/// Reports how many traces, spans and calls were dropped or incomplete. A problem is reported as a warning if it is
/// frequent and can distort the traffic model that is derived from the traces.
fn report_dropped_data(traces: &Traces, line: Line, diagnostics: &mut Diagnostics) {
    let TraceCounts {
        spans,
        duplicate_spans,
        detached_spans,
        unfinished_spans,
        health_checks_and_scrapes: probes,
        calls_with_unknown_callee: unnamed_calls,
        recording_gaps: gaps,
        ..
    } = traces.counts;
    let calls = traces.service_requests.len() - traces.requests.len() + unnamed_calls;
    let distortions = [
        (traces.counts.client_only_traces, traces.counts.traces, "traces have only client spans, and were dropped"),
        (detached_spans, spans, "spans were dropped, because a parent span is missing. Calls and rates may be too low"),
        (unfinished_spans, spans, "spans have no valid end time, and count as instantaneous"),
        (
            unnamed_calls,
            calls,
            "calls have no server span and do not name their peer. They count as the caller's own time, and never fail",
        ),
    ];
    for (count, total, text) in distortions.into_iter().filter(|(count, ..)| *count > 0) {
        let message = remark(line, format!("{count} of {total} {text}"));
        match count * WARNING_THRESHOLD_ONE_IN > total {
            true => diagnostics.warn(DiagnosticKind::MissingInput, line, message.subject, message.text),
            false => diagnostics.applied_defaults.push(message),
        }
    }
    let exclusions = [
        (duplicate_spans, "duplicate spans were dropped"),
        (probes, "health checks and metrics scrapes were excluded"),
        (gaps, "long gaps between requests were taken for breaks in the recording, and excluded from the rates"),
    ];
    for (count, text) in exclusions.into_iter().filter(|(count, _)| *count > 0) {
        diagnostics.applied_defaults.push(remark(line, format!("{text} ({count} in total)")));
    }
}
