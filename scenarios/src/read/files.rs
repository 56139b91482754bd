//! Reads the files, standard input and rendered sources that [`super::repository`] selects. The input may be YAML, JSON or TOML, and
//! may be gzipped or encoded in UTF-16.
//!
//! The format is detected from the content, not the file name. A small file is read whole. A large one, such as a
//! cluster dump, is streamed object by object, without its bulky fields ([`dropped_fields`]).

mod cluster_info_dump;
pub(super) mod documents;
mod dropped_fields;
mod fast_yaml;
mod format_detection;
mod helm_output;
mod json;
mod object_sink;
mod paths;
mod traces;
mod yaml;

use super::terraform;
use crate::read::telemetry::api;
use crate::read::telemetry::metrics::{self, Reading};
use crate::read::telemetry::traces::{Format, Traces};
use crate::tables::diagnostics::Diagnostics;
use crate::text::problem::{InputError, InputErrors};
use crate::text::source;
use crate::text::yaml::Node;
use cluster_info_dump::WithoutLogs;
pub(crate) use cluster_info_dump::is_cluster_info_dump;
pub(crate) use dropped_fields::drop_bulky_and_secret_fields;
use format_detection::FileFormat;
pub(crate) use format_detection::{AWS_RESPONSE_KEYS, RESPONSE_KEY_BY_ID_FIELD, has_experiment_keys};
pub(crate) use helm_output::extract_manifests;
use object_sink::ObjectSink;
pub(crate) use paths::{InputFile, STDIN_NAME};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use traces::TraceFiles;

/// The maximum total input size after decompression, in bytes. The dump of a cluster with 100,000 pods has 2 GB.
const TOTAL_INPUT_BYTES_MAX: u64 = 4 << 30;
/// The maximum total number of objects.
const OBJECTS_MAX: usize = 1_000_000;
/// The maximum size in bytes of a file that is read whole instead of streamed. An eksctl file cannot be streamed.
pub(crate) const UNSTREAMED_FILE_BYTES_MAX: u64 = 4 << 20;
/// The maximum size in bytes of a file with `kubectl top` output. This allows about 300,000 rows.
pub(crate) const KUBECTL_TOP_BYTES_MAX: u64 = 32 << 20;
const NOT_UTF8_MESSAGE: &str = "this line is not valid UTF-8; save the file as UTF-8";

/// A unit of input that is passed to the importer.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum InputItem {
    /// The text of an eksctl `ClusterConfig`. Earlier YAML documents in the same file are replaced by blank lines, to
    /// preserve line numbers.
    Eksctl(String),
    /// A scenario in TOML.
    Scenario(String),
    /// A settings file in TOML that was found in a directory.
    OptionalSettings(String),
    /// A Kubernetes object, or an AWS CLI response.
    Object(Node),
    /// A Terraform plan or state.
    Terraform(Box<terraform::PlanOrState>),
    /// The summary of all trace files. It is passed after all other input, with the file number of the first trace
    /// file.
    Traces(Arc<Traces>),
    /// The output of `kubectl top pods`.
    KubectlTop(Vec<Reading>),
    /// The requests in one file of the API server's audit log.
    AuditLog(Box<api::AuditLog>),
    /// Responses of the API server's `/metrics`.
    Scrapes(Vec<api::Scrape>),
}

/// Reads all files, and returns their paths. Calls `on_item` for each parsed item, with the item's file number, which is a
/// 1-based index into the returned paths.
///
/// # Errors
/// Returns all read errors. The caller must then discard the items that it has received.
pub(crate) fn read(
    inputs: &[InputFile],
    diagnostics: &mut Diagnostics,
    on_item: &mut dyn FnMut(u32, InputItem),
) -> Result<Vec<PathBuf>, InputErrors> {
    read_with_stdin(&mut io::stdin().lock(), inputs, diagnostics, on_item)
}

/// Like [`read`], with a replaceable standard input for tests.
fn read_with_stdin(
    stdin: &mut dyn Read,
    inputs: &[InputFile],
    diagnostics: &mut Diagnostics,
    on_item: &mut dyn FnMut(u32, InputItem),
) -> Result<Vec<PathBuf>, InputErrors> {
    let (mut bytes, mut count, mut errors) = (0, 0, Vec::new());
    let mut traces = TraceFiles::default();
    for (file, input) in (1..).zip(inputs).filter(|(_, input)| input.source_root.is_none()) {
        let earlier_errors = errors.len();
        let mut objects = ObjectSink::new(file, &input.path, count, diagnostics, on_item);
        objects.refuses_toml = input.refuses_toml;
        if let Err(error) = read_input(input, stdin, &mut bytes, &mut objects, &mut traces) {
            errors.push(error);
        }
        if objects.has_eksctl_config {
            let problem =
                "an eksctl ClusterConfig cannot be read from a list or a file this large; pass it as its own file";
            errors.push(InputError::new(&input.path, 0, "", problem));
        }
        let is_empty = objects.total_object_count == count;
        count = objects.total_object_count;
        errors.append(&mut objects.errors);
        if let Some((_, source)) = &input.rendered {
            errors[earlier_errors..].iter_mut().for_each(|error| *error = error.clone().in_rendered_output());
            diagnostics.folder.rendered_files.push((file, Arc::clone(source)));
        } else if is_empty {
            diagnostics.first_empty_file.get_or_insert(file);
        }
        if bytes > TOTAL_INPUT_BYTES_MAX || count > OBJECTS_MAX || traces.exceeds_span_limit() {
            break;
        }
    }
    if !errors.is_empty() {
        return Err(InputErrors::new(errors));
    }
    if let Some((file, traces)) = traces.finish(diagnostics)? {
        on_item(file, InputItem::Traces(Arc::new(traces)));
    }
    Ok(inputs.iter().map(|input| input.path.clone()).collect())
}

fn read_input(
    input: &InputFile,
    stdin: &mut dyn Read,
    total_bytes: &mut u64,
    objects: &mut ObjectSink<'_>,
    traces: &mut TraceFiles,
) -> Result<(), InputError> {
    if let Some(text) = &input.optional_settings {
        objects.emit(InputItem::OptionalSettings(text.clone()));
        return Ok(());
    }
    let input_error = |why: String| InputError::new(&input.path, 0, "", why);
    let opened = input.open(stdin).and_then(source::stream::utf8_reader);
    let opened = opened.map_err(|error| input_error(source::describe_io_error(&error)))?;
    let mut limited = SizeLimitedReader { reader: opened, total_bytes };
    let mut head = Vec::new();
    let read = limited.by_ref().take(UNSTREAMED_FILE_BYTES_MAX + 1).read_to_end(&mut head);
    read.map_err(|error| input_error(source::describe_io_error(&error)))?;
    let is_dump = is_cluster_info_dump(&String::from_utf8_lossy(&head));
    if is_dump && head.len() as u64 > UNSTREAMED_FILE_BYTES_MAX {
        let mut rest = WithoutLogs::new(io::BufReader::new(head.as_slice().chain(limited)));
        let mut start = Vec::new();
        let read = rest.by_ref().take(1 << 16).read_to_end(&mut start);
        read.map_err(|error| input_error(source::describe_io_error(&error)))?;
        return stream_large_file(input, &start, rest, objects);
    } else if is_dump {
        let whole = std::mem::take(&mut head);
        let read = WithoutLogs::new(whole.as_slice()).read_to_end(&mut head);
        read.map_err(|error| input_error(source::describe_io_error(&error)))?;
    }
    let start = String::from_utf8_lossy(&head[..head.len().min(1 << 16)]);
    if api::is_audit_log(&start) {
        // A log is counted in constant memory, so the limit on the size of the input does not apply.
        *limited.total_bytes -= head.len() as u64;
        let log = api::read_audit_log(&input.path, &start, head.as_slice().chain(limited.reader))?;
        objects.emit(InputItem::AuditLog(Box::new(log)));
        return Ok(());
    }
    if input.is_too_large() {
        return Err(input_error(input_too_large_message()));
    }
    match Format::detect(&head) {
        Format::Traces if input.cluster_selector.is_none() => {
            objects.total_object_count += 1;
            return traces.read(objects.file, &input.path, head.as_slice().chain(limited));
        }
        Format::Unsupported(problem) => return Err(input_error(problem.to_owned())),
        _ => format_detection::reject_binary_formats(&head).map_err(&input_error)?,
    }
    let is_scrape =
        api::is_api_server_scrape(&start).then_some("expected the samples of apiserver_request_total, found none");
    if let Some(problem) = metrics::unsupported_format_error(&start).or(is_scrape) {
        let scrapes = api::read_scrapes(&input.path, io::BufReader::new(head.as_slice().chain(limited)))?;
        if scrapes.is_empty() {
            return Err(input_error(problem.to_owned()));
        }
        objects.emit(InputItem::Scrapes(scrapes));
        return Ok(());
    }
    if input.cluster_selector.is_none() && metrics::is_top_output(&start) {
        return read_kubectl_top(&input.path, head.as_slice().chain(limited), objects);
    }
    if head.len() as u64 > UNSTREAMED_FILE_BYTES_MAX {
        return stream_large_file(input, &head, limited, objects);
    }
    let text =
        source::decode_file_bytes(&head).map_err(|line| InputError::new(&input.path, line, "", NOT_UTF8_MESSAGE))?;
    match input.rendered.is_none() && is_terraform(input, &text)? {
        true => read_terraform(input, text.as_bytes(), objects),
        false => read_text(&input.path, text, objects),
    }
}

/// Returns whether `start`, the beginning of a file, is a Terraform plan or state. Returns an error for any other
/// Terraform output.
fn is_terraform(input: &InputFile, start: &str) -> Result<bool, InputError> {
    if source::terraform::is_json_output(start) {
        return Ok(true);
    }
    let has_selector =
        input.cluster_selector.as_ref().map(|_| "expected a Terraform plan or state before #, found another file");
    match terraform::unsupported_format_error(&input.path, start).or(has_selector) {
        Some(problem) => Err(InputError::new(&input.path, 0, "", problem)),
        None => Ok(false),
    }
}

fn read_terraform(input: &InputFile, reader: impl Read, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
    for document in terraform::read(&input.path, reader, input.cluster_selector.as_deref())? {
        objects.emit(InputItem::Terraform(Box::new(document)));
    }
    Ok(())
}

fn read_kubectl_top(path: &Path, reader: impl Read, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
    let input_error = |line, why: &str| InputError::new(path, line, "", why);
    let mut bytes = Vec::new();
    reader
        .take(KUBECTL_TOP_BYTES_MAX + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| input_error(0, &source::describe_io_error(&error)))?;
    if bytes.len() as u64 > KUBECTL_TOP_BYTES_MAX {
        return Err(input_error(
            0,
            &format!("the output of kubectl top exceeds the limit of {} MiB", KUBECTL_TOP_BYTES_MAX >> 20),
        ));
    }
    let text = source::decode_file_bytes(&bytes).map_err(|line| input_error(line, NOT_UTF8_MESSAGE))?;
    objects.emit(InputItem::KubectlTop(metrics::read_top(path, &text)?));
    Ok(())
}

fn read_text(path: &Path, text: String, objects: &mut ObjectSink<'_>) -> Result<(), InputError> {
    let manifests = helm_output::extract_manifests(&text);
    let with_helm_hint = |error| format_detection::helm_template_error(path, &manifests).unwrap_or(error);
    match format_detection::detect_format(path, &manifests)? {
        FileFormat::Scenario if objects.refuses_toml => {
            return Err(InputError::new(
                path,
                0,
                "",
                "expected YAML or JSON, found TOML; give the file the extension .toml",
            ));
        }
        FileFormat::Scenario => objects.emit(InputItem::Scenario(text)),
        FileFormat::Yaml => {
            yaml::read(manifests.as_bytes(), objects).map_err(with_helm_hint)?;
            objects.record_helm_templates(&manifests);
        }
        FileFormat::Json => {
            json::read(manifests.as_bytes(), objects).map_err(with_helm_hint)?;
            if std::mem::take(&mut objects.has_eksctl_config) {
                objects.emit(InputItem::Eksctl(manifests));
            }
        }
    }
    Ok(())
}

/// Streams a file that is too large to read whole, one object at a time.
fn stream_large_file(
    input: &InputFile,
    head: &[u8],
    rest: impl Read,
    objects: &mut ObjectSink<'_>,
) -> Result<(), InputError> {
    let path = &input.path;
    let start = String::from_utf8_lossy(head);
    if is_terraform(input, &start)? {
        return read_terraform(input, head.chain(rest), objects);
    }
    let start = helm_output::extract_manifests(&start);
    let format = format_detection::detect_format(path, &start)?;
    match format {
        FileFormat::Json => json::read(head.chain(rest), objects),
        FileFormat::Yaml => yaml::read(io::BufReader::with_capacity(1 << 16, head.chain(rest)), objects),
        FileFormat::Scenario => {
            Err(InputError::new(path, 0, "", "the scenario exceeds the limit of 4 MiB; a typical one has a few kB"))
        }
    }
}

/// A reader that counts the bytes of all files, and fails beyond [`TOTAL_INPUT_BYTES_MAX`].
struct SizeLimitedReader<'a, R> {
    reader: R,
    total_bytes: &'a mut u64,
}

impl<R: Read> Read for SizeLimitedReader<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.reader.read(into)?;
        *self.total_bytes += read as u64;
        if *self.total_bytes > TOTAL_INPUT_BYTES_MAX {
            Err(io::Error::other(input_too_large_message()))
        } else {
            Ok(read)
        }
    }
}

fn input_too_large_message() -> String {
    format!(
        "the input exceeds the total limit of {} GiB; omit kinds that are not needed, such as events and secrets",
        TOTAL_INPUT_BYTES_MAX >> 30
    )
}

/// Parses a text into the objects that the importer would receive.
#[cfg(test)]
pub(crate) fn parse_objects(text: &str) -> Vec<Node> {
    let mut objects = Vec::new();
    let mut on_item = |_, item| {
        if let InputItem::Object(object) = item {
            objects.push(object);
        }
    };
    let read = read_with_stdin(
        &mut text.as_bytes(),
        &[InputFile::named(0, Path::new("-"))],
        &mut Diagnostics::default(),
        &mut on_item,
    );
    read.unwrap_or_else(|errors| panic!("{errors}\n{text}"));
    objects
}

#[cfg(test)]
mod tests;
