//! Reads the JSON values of a trace file. The file may hold one value, JSON Lines or concatenated values. Each value
//! may be wrapped in the API response object of Jaeger or Tempo.

use super::json::{Error, JsonReader, Result};
use super::spans::SpanStore;
use super::{jaeger, otlp};
use crate::text::problem::{InputError, expected_found_message};
use std::io::Read;
use std::path::Path;

const EXPECTED_FORMAT: &str = "traces in OTLP JSON or Jaeger JSON";

/// The parts of a file that were skipped.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct SkippedLines {
    /// The number of the last line, if that line is incomplete. The lines before it have been read.
    pub truncated_line: Option<usize>,
    /// The first line with OTLP metrics, logs or profiles.
    pub first_non_trace_line: Option<usize>,
}

impl SpanStore {
    /// Adds the spans of a file, which is in UTF-8.
    ///
    /// # Errors
    /// Fails on the first invalid value, or if the file has no span.
    pub fn read(&mut self, path: &Path, reader: &mut dyn Read) -> std::result::Result<SkippedLines, InputError> {
        let mut json = JsonReader::new(reader);
        let mut file =
            TraceFileReader { first_span_index: self.list.len(), spans: self, skipped: SkippedLines::default() };
        if let Err(error) = file.read_documents(&mut json) {
            let (field, problem) = match *error {
                Error::Truncated => (String::new(), "unexpected end of JSON; the file is truncated".to_owned()),
                Error::InvalidValue { field, problem } => (field, problem),
                Error::Other(problem) => (String::new(), problem),
            };
            return Err(InputError::new(path, json.line(), field.trim_start_matches('.'), problem));
        }
        let found = match file.skipped.first_non_trace_line {
            _ if file.has_spans() => return Ok(file.skipped),
            Some(_) => {
                "only OTLP metrics or logs; export the collector's traces pipeline, and save metrics with ekssim snapshot \
                 --prometheus URL"
            }
            None => "no spans; check the service and the period of the query that wrote the file",
        };
        Err(InputError::new(path, 0, "", expected_found_message(EXPECTED_FORMAT, found)))
    }
}

struct TraceFileReader<'a> {
    spans: &'a mut SpanStore,
    first_span_index: usize,
    skipped: SkippedLines,
}

impl TraceFileReader<'_> {
    fn has_spans(&self) -> bool {
        self.spans.list.len() > self.first_span_index
    }

    fn read_documents(&mut self, json: &mut JsonReader<'_>) -> Result<()> {
        while json.advance_to_value()? {
            let (line, complete_spans) = (json.line(), self.spans.list.len());
            let follows_spans = self.has_spans();
            match self.read_document(json) {
                // Ignore an incomplete last line, which occurs if the collector was still writing the file. Allow one
                // line break after that line, because an editor may have added one.
                Err(error) if *error == Error::Truncated && follows_spans && json.line() <= line + 1 => {
                    self.spans.list.truncate(complete_spans);
                    self.skipped.truncated_line = Some(line);
                }
                result => result?,
            }
        }
        Ok(())
    }

    fn read_document(&mut self, json: &mut JsonReader<'_>) -> Result<()> {
        match json.peek()? {
            b'[' => json.read_array(|json| self.read_document(json)),
            b'{' | b'n' => self.read_object(json),
            _ => Err(json.wrong_type_error(EXPECTED_FORMAT)),
        }
    }

    fn read_object(&mut self, json: &mut JsonReader<'_>) -> Result<()> {
        let mut trace = jaeger::PartialTrace::default();
        let (mut fields, mut unknown_fields) = (0, 0);
        json.read_object(|json, key| {
            fields += 1;
            match key {
                // Tempo's v1 API uses `batches`.
                "resourceSpans" | "batches" => json.read_array(|json| otlp::read_resource_spans(json, self.spans)),
                "spans" => trace.read_spans(json, self.spans),
                "processes" => trace.read_processes(json, self.spans),
                // These keys wrap the traces in the responses of Jaeger's HTTP API, Jaeger's v3 API and Tempo's v2 API.
                "data" | "result" | "trace" => self.read_document(json),
                "resourceMetrics" | "resourceLogs" | "resourceProfiles" => {
                    self.skipped.first_non_trace_line.get_or_insert(json.line());
                    json.skip()
                }
                _ => {
                    unknown_fields += 1;
                    json.skip()
                }
            }
        })?;
        if fields > 0 && unknown_fields == fields {
            return Err(Error::invalid_value(EXPECTED_FORMAT, "an object without resourceSpans, data or spans"));
        }
        trace.finish(self.spans)
    }
}
