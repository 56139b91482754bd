//! Detects trace files from their first bytes, and gives an error message for each unsupported trace format.

use super::json::{Error, JsonReader, Result};

const ZIPKIN_ERROR: &str = "expected traces in OTLP JSON or Jaeger JSON, found Zipkin JSON; convert it with the OpenTelemetry \
    Collector's zipkin receiver and file exporter";
const X_RAY_ERROR: &str = "expected traces in OTLP JSON or Jaeger JSON, found AWS X-Ray traces; add a file exporter next to the \
    awsxray exporter of your OpenTelemetry Collector";
const SEARCH_RESULT_ERROR: &str = "expected traces in OTLP JSON or Jaeger JSON, found a search result without spans; download each \
    trace from /api/traces/ID";
const OTHER_SPAN_FORMAT_ERROR: &str = "expected traces in OTLP JSON or Jaeger JSON, found spans in another format, such as that of a \
    console exporter; write them with the OpenTelemetry Collector's file exporter";
const PROTOBUF_ERROR: &str = "expected traces in OTLP JSON or Jaeger JSON, found OTLP protobuf; set format: json in the \
    collector's file exporter, or request application/json";

/// The format of a file, as detected from its start.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Format {
    Traces,
    /// An unsupported trace format, with a message that explains how to convert it.
    Unsupported(&'static str),
    Other,
}

impl Format {
    pub fn detect(mut start: &[u8]) -> Format {
        // The protobuf encoding of the key `service.name`: field 1, its length and its text.
        const SERVICE_NAME: &[u8] = b"\x0a\x0cservice.name";
        if start.windows(SERVICE_NAME.len()).take(1 << 14).any(|bytes| bytes == SERVICE_NAME) {
            return Format::Unsupported(PROTOBUF_ERROR);
        }
        let mut detector = FormatDetector { format: Format::Other, has_seen_data_key: false };
        // Ignore the result. The detector returns an error on purpose to stop early, and `start` is usually truncated
        // JSON anyway.
        let mut json = JsonReader::new(&mut start);
        _ = json.advance_to_value().and_then(|_| detector.read(&mut json));
        detector.format
    }
}

/// Detects the format from the keys of the first JSON object. If that object is an API response wrapper, the keys
/// inside it are checked too.
struct FormatDetector {
    format: Format,
    has_seen_data_key: bool,
}

impl FormatDetector {
    fn read(&mut self, json: &mut JsonReader<'_>) -> Result<()> {
        match json.peek()? {
            b'{' => json.read_object(|json, key| self.read_field(json, key)),
            b'[' => json.read_array(|json| self.read(json).and(Err(Self::early_exit_error()))),
            _ => json.skip(),
        }
    }

    fn read_field(&mut self, json: &mut JsonReader<'_>, key: &str) -> Result<()> {
        let is_array = json.peek()? == b'[';
        self.format = match key {
            "resourceSpans" => Format::Traces,
            "batches" | "spans" | "resourceMetrics" | "resourceLogs" | "resourceProfiles" if is_array => Format::Traces,
            // A Jaeger API response that contains no traces.
            "total" | "errors" if self.has_seen_data_key => Format::Traces,
            "localEndpoint" | "binaryAnnotations" => Format::Unsupported(ZIPKIN_ERROR),
            "Traces" | "TraceSummaries" | "Segments" | "subsegments" => Format::Unsupported(X_RAY_ERROR),
            "traces" if is_array => Format::Unsupported(SEARCH_RESULT_ERROR),
            "apiVersion" | "items" | "metadata" => Format::Other,
            "traceId" | "spanID" | "SpanContext" | "parentId" => {
                self.format = Format::Unsupported(OTHER_SPAN_FORMAT_ERROR);
                return json.skip();
            }
            // Do not look inside `data` if it is an object. The file may be a ConfigMap with `data` before `kind`, and
            // a ConfigMap's data can have any key.
            "data" if json.peek()? != b'{' => {
                self.has_seen_data_key = true;
                return self.read(json).map(|()| self.format = if is_array { Format::Traces } else { self.format });
            }
            "result" | "trace" => return self.read(json),
            _ => return json.skip(),
        };
        Err(Self::early_exit_error())
    }

    fn early_exit_error() -> Box<Error> {
        Box::new(Error::Truncated)
    }
}
