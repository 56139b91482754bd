//! Finds the events in an audit log, as Kubernetes, CloudWatch Logs or a log shipper writes it.
//!
//! - One event per line, possibly after a timestamp and a stream name: the API server, `aws logs tail`, exports to S3.
//! - JSON that wraps the events, as objects or as strings: `aws logs filter-log-events` and Logs Insights.
//! - CSV from the console, with the events in one column.
//!
//! All are streamed. No error message quotes the file, because events can contain secrets.

use super::audit_log::{AuditLog, Event};
use crate::text::problem::InputError;
use crate::text::source::describe_io_error;
use crate::text::source::limits::{DOCUMENT_BYTES_MAX, LimitedJsonValues, too_large_message};
use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use std::fmt;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// A field that every audit event has.
const MARKER: &str = "requestReceivedTimestamp";
/// How the API server begins an event.
const EVENT_START: &str = r#"{"kind":"Event","#;
const CSV_DELIMITERS: [char; 3] = [',', ';', '\t'];
/// The longest line that is read. An event with a large request and response has a few MB.
const LINE_BYTES_MAX: u64 = 32 << 20;

/// Returns whether `start`, the beginning of a file, is an audit log.
pub(crate) fn is_audit_log(start: &str) -> bool {
    // The timestamps follow the bodies, which can be longer than `start`.
    let has_request = start.contains(MARKER) || start.contains("requestURI");
    let Some(id) = start.find("auditID").filter(|_| has_request) else { return false };
    // A manifest or a document can quote an event.
    let first = start.trim_start().lines().next().unwrap_or_default();
    // `aws logs tail --format json` puts a line with the time before each indented event.
    let is_tailed = first.starts_with(|it: char| it.is_ascii_digit())
        && start.lines().take(2).any(|it| it.trim_end().ends_with('{'));
    let is_data = is_tailed || first.contains("auditID") || first.starts_with(['{', '[']) || is_csv_header(first);
    is_data && !start[..id].contains("\"data\"") || is_mostly_events(start)
}

/// Returns whether a text is a log even if its first line is cut off, or comes from another stream of the log group.
fn is_mostly_events(start: &str) -> bool {
    let events = start.lines().filter(|line| line.contains(EVENT_START) && !line.starts_with([' ', '\t', '#']));
    let lengths: Vec<usize> = events.filter(|line| line.contains("auditID")).map(str::len).collect();
    lengths.len() > 1 && lengths.iter().sum::<usize>() > start.len() / 2 && !start.contains("\n```")
}

/// Returns whether a log is JSON whose values may span lines. Otherwise a damaged line does not affect the others.
fn is_json_stream(start: &str, first_line: &str) -> bool {
    let Err(error) = serde_json::from_str::<IgnoredAny>(first_line) else { return false };
    // A bracket can also begin the prefix of a line.
    let is_json = first_line.starts_with('{') || first_line.starts_with('[') && error.is_eof();
    is_json && !start.lines().any(|line| line.starts_with(EVENT_START))
}

fn is_csv_header(line: &str) -> bool {
    let mut columns = line.split(CSV_DELIMITERS).map(|column| column.trim().trim_matches(['"', '@']));
    !line.contains('{') && columns.any(|column| column.eq_ignore_ascii_case("message"))
}

/// Reads an audit log that begins with `start`.
pub(crate) fn read_audit_log(path: &Path, start: &str, reader: impl Read) -> Result<AuditLog, InputError> {
    let (mut log, reader) = (AuditLog::default(), BufReader::with_capacity(1 << 16, reader));
    let first = start.trim_start().lines().next().unwrap_or_default().trim_end();
    let result = match () {
        () if is_csv_header(first) => read_csv(reader, first, &mut log).map_err(|error| (0, describe_io_error(&error))),
        () if is_json_stream(start, first) => read_documents(reader, &mut log),
        () => read_lines(reader, &mut log).map_err(|error| (0, describe_io_error(&error))),
    };
    result.map_err(|(line, problem)| InputError::new(path, line, "", problem))?;
    match log.has_valid_events {
        true => Ok(log),
        false => Err(InputError::new(path, 1, "", format!("expected audit events with a verb and a valid {MARKER}"))),
    }
}

fn read_lines(mut reader: impl BufRead, log: &mut AuditLog) -> io::Result<()> {
    let (mut line, mut is_indented) = (Vec::new(), false);
    while reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? > 0 {
        // An indented event ends at the first closing brace that is not indented.
        let last_line = line.trim_ascii_end().rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
        is_indented = is_indented && last_line.starts_with(b" ") || last_line == b"{" || last_line.ends_with(b" {");
        if !is_indented || line.len() as u64 >= LINE_BYTES_MAX {
            read_text(&line, log);
            line.clear();
        }
    }
    read_text(&line, log);
    Ok(())
}

fn read_csv(reader: impl Read, header: &str, log: &mut AuditLog) -> io::Result<()> {
    let delimiter = header.chars().find(|letter| CSV_DELIMITERS.contains(letter)).unwrap_or(',');
    let reader = reader.take(DOCUMENT_BYTES_MAX as u64);
    let mut table = csv::ReaderBuilder::new().delimiter(delimiter as u8).flexible(true).from_reader(reader);
    let mut row = csv::ByteRecord::new();
    while table.read_byte_record(&mut row)? {
        if table.get_ref().limit() == 0 {
            return Err(io::Error::other(format!("row {}: {}", table.position().record(), too_large_message("row"))));
        }
        table.get_mut().set_limit(DOCUMENT_BYTES_MAX as u64);
        row.iter().for_each(|cell| read_text(cell, log));
    }
    Ok(())
}

fn read_documents(reader: impl Read, log: &mut AuditLog) -> Result<(), (usize, String)> {
    let mut json = serde_json::Deserializer::from_reader(BufReader::new(LimitedJsonValues::new(reader)));
    while json.end().is_err() {
        match Events(log).deserialize(&mut json) {
            Ok(()) => {}
            Err(error) if error.is_eof() => {
                log.damaged += 1;
                return Ok(());
            }
            Err(error) if error.is_io() => return Err((0, describe_io_error(&error.into()))),
            Err(error) => return Err((error.line(), "expected audit events in JSON, found invalid JSON".to_owned())),
        }
    }
    Ok(())
}

/// Reads the JSON values in a line or a cell. Any text before and after them is ignored.
fn read_text(text: &[u8], log: &mut AuditLog) {
    let start = match text {
        [b'[', b'{' | b'[' | b'"', ..] | [b'"', b'{', ..] => Some(0),
        _ => text.iter().position(|byte| *byte == b'{'),
    };
    let Some(start) = start else { return };
    let (mut json, events_before) = (serde_json::Deserializer::from_slice(&text[start..]), log.events);
    while json.end().is_err() {
        if let Err(error) = Events(log).deserialize(&mut json) {
            // The lines of other programs can have braces too.
            let is_event = text.windows(7).any(|word| word == b"auditID");
            return log.damaged += u64::from(is_event && (error.is_eof() || log.events == events_before));
        }
    }
}

/// The keys of an event, and those under which other tools put events.
#[derive(Deserialize)]
#[serde(field_identifier, rename_all = "camelCase")]
enum Key {
    #[serde(rename = "auditID")]
    Id,
    Stage,
    Verb,
    #[serde(rename = "requestURI")]
    Uri,
    User,
    #[serde(rename = "sourceIPs")]
    Addresses,
    ObjectRef,
    ResponseStatus,
    RequestReceivedTimestamp,
    StageTimestamp,
    #[serde(alias = "@message", alias = "log", alias = "value")]
    #[serde(alias = "events", alias = "logEvents", alias = "results", alias = "items")]
    Message,
    #[serde(other)]
    Other,
}

/// Adds the events in any JSON value to a log.
struct Events<'l>(&'l mut AuditLog);

impl<'de> DeserializeSeed<'de> for Events<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Events<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("audit events")
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        if text.starts_with('{') {
            read_text(text.as_bytes(), self.0);
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(Events(self.0))?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let (mut event, events_before) = (Event::default(), self.0.events);
        while let Some(key) = map.next_key()? {
            match key {
                Key::Id => event.id = map.next_value()?,
                Key::Stage => event.stage = map.next_value()?,
                Key::Verb => event.verb = map.next_value()?,
                Key::Uri => event.uri = map.next_value()?,
                Key::User => event.user = map.next_value::<Option<_>>()?.unwrap_or_default(),
                // A log shipper may have flattened the list, which is no reason to lose the event.
                Key::Addresses => event.addresses = serde_json::from_value(map.next_value()?).unwrap_or_default(),
                Key::ObjectRef => event.object = map.next_value::<Option<_>>()?.unwrap_or_default(),
                Key::ResponseStatus => event.status = map.next_value::<Option<_>>()?.unwrap_or_default(),
                Key::RequestReceivedTimestamp => event.received_at = map.next_value()?,
                Key::StageTimestamp => event.finished_at = map.next_value()?,
                Key::Message => map.next_value_seed(Events(self.0))?,
                Key::Other => drop(map.next_value::<IgnoredAny>()?),
            }
        }
        // A log shipper can keep the original line beside the fields that it has parsed.
        if !event.verb.is_empty() && self.0.events == events_before {
            self.0.add_event(&event);
        }
        Ok(())
    }
}
