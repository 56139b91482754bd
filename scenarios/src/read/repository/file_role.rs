//! Decides what a file that was found in a directory is, from its name and the start of its text.

use super::folder::{CHART_FILE, KUSTOMIZATION_FILES, file_name};
use super::settings_files;
use super::shape::{self, Shape};
use super::walk::IGNORE_FILE;
use crate::read::definitions::is_in_snapshot;
use crate::read::files::{
    AWS_RESPONSE_KEYS, KUBECTL_TOP_BYTES_MAX, extract_manifests, has_experiment_keys, is_cluster_info_dump,
};
use crate::read::telemetry::traces::Format;
use crate::read::telemetry::{api, metrics};
use crate::read::terraform;
use crate::text::source::{self, stream};
use crate::text::yaml::parse_documents;
use sim_eks::objects::DiagnosticKind;
use sim_eks::spec::NoteTopic;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The extensions of the files that are read from a directory. Each may also be followed by `.gz`.
const EXTENSIONS: [&str; 6] = ["yaml", "yml", "json", "jsonl", "ndjson", "tfstate"];
/// The extensions of copies that nobody deploys.
const COPY_EXTENSIONS: [&str; 10] =
    ["bak", "backup", "orig", "old", "example", "sample", "dist", "disabled", "md", "rej"];
/// The number of bytes that are searched for input, in a file with one of [`EXTENSIONS`] and in any other.
const SEARCHED_BYTES_MAX: [u64; 2] = [1 << 20, 1 << 16];

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Role {
    /// Kubernetes objects, or an eksctl file.
    Objects,
    /// The output of the AWS CLI or Terraform.
    Infrastructure,
    /// Traces, scrapes, an audit log, or a dump with logs.
    Measurement,
    /// A TOML file of settings, with its text.
    Settings(String),
    /// A TOML file with `service_limits`.
    Limits,
    Kustomization,
    Chart,
    Helmfile,
    IgnoreFile,
    TerraformSource {
        defines_cluster: bool,
    },
    /// A file that a warning names.
    Skipped(DiagnosticKind, String),
    /// YAML that is no input by itself, and may hold Helm values.
    OtherYaml,
    /// A file of another tool, which is counted.
    Other,
    Ignored,
}

impl Role {
    pub fn unread(text: impl Into<String>) -> Role {
        Role::Skipped(DiagnosticKind::UnreadFile, text.into())
    }

    pub fn skipped(text: &str) -> Role {
        Role::Skipped(DiagnosticKind::SkippedFile, text.to_owned())
    }

    pub fn scenario() -> Role {
        Role::Skipped(DiagnosticKind::SkippedScenario, NoteTopic::SKIPPED_SCENARIO_TEXT.to_owned())
    }

    fn may_be_deployed(&self) -> bool {
        self.is_input()
            || matches!(
                self,
                Role::TerraformSource { defines_cluster: true } | Role::Skipped(DiagnosticKind::UnreadFile, _)
            )
    }

    /// Whether the file is read as it is.
    pub fn is_input(&self) -> bool {
        matches!(self, Role::Objects | Role::Infrastructure | Role::Measurement | Role::Settings(_) | Role::Limits)
    }
}

pub(super) fn role_of(path: &Path) -> Role {
    let name = file_name(path);
    let lower = name.to_lowercase();
    let extension = extension_of(&lower);
    match &*name {
        CHART_FILE => return Role::Chart,
        IGNORE_FILE => return Role::IgnoreFile,
        "errored.tfstate" => return Role::skipped("not read, because Terraform left it after a failed apply"),
        _ if KUSTOMIZATION_FILES.contains(&&*name) => return Role::Kustomization,
        _ if name.starts_with("helmfile.y") => return Role::Helmfile,
        _ if name.ends_with('~') || COPY_EXTENSIONS.contains(&extension) => return Role::Ignored,
        _ => {}
    }
    let is_known = EXTENSIONS.contains(&extension);
    let head = match read_start(path, SEARCHED_BYTES_MAX[usize::from(!is_known)]) {
        Ok(head) => head,
        Err(error) if is_known || extension == "toml" => {
            return Role::unread(format!(
                "not read: {}. Correct that, or exclude it",
                source::describe_io_error(&error)
            ));
        }
        Err(_) => return Role::Ignored,
    };
    // UTF-32, and UTF-16 without a byte order mark, put zeros between the letters. Without them, the text shows what the
    // file is for, although not what it says.
    if head.contains('\0')
        && role_of_text(path, &head.replace(['\0', char::REPLACEMENT_CHARACTER], "")).may_be_deployed()
    {
        return Role::unread("not read, because it is not text in UTF-8. Save it as UTF-8, or exclude it");
    }
    role_of_text(path, &head)
}

/// Returns whether a file's name suggests input, or a template of it.
pub(super) fn may_be_input_by_name(path: &Path) -> bool {
    let name = file_name(path);
    let lower = name.to_lowercase();
    let is_known = |it: &str| EXTENSIONS.contains(&it) || it == "toml";
    let is_copy = name.ends_with('~') || COPY_EXTENSIONS.contains(&extension_of(&lower));
    !is_copy && (lower.split('.').skip(1).any(is_known) || terraform::is_source_file(path))
        || KUSTOMIZATION_FILES.contains(&&*name)
        || name == IGNORE_FILE
}

fn extension_of(lowercase_name: &str) -> &str {
    lowercase_name.trim_end_matches(".gz").rsplit_once('.').map_or("", |(_, extension)| extension)
}

/// `head` is the start of the file's text.
fn role_of_text(path: &Path, head: &str) -> Role {
    let name = file_name(path);
    let lower = name.to_lowercase();
    let extension = extension_of(&lower);
    let is_known = EXTENSIONS.contains(&extension);
    let start = &head[..(0..=head.len().min(1 << 16)).rfind(|at| head.is_char_boundary(*at)).unwrap_or(0)];
    let is_dump = is_cluster_info_dump(start) && start.contains("\n==== START logs for ");
    if terraform::is_source_file(path) {
        let defines_cluster = ["resource \"aws_eks_", "terraform-aws-modules/eks/"].iter().any(|it| head.contains(it));
        Role::TerraformSource { defines_cluster }
    } else if name.starts_with('.') && !is_known && extension != "toml" {
        Role::Ignored
    } else if api::is_audit_log(start) || api::is_api_server_scrape(start) || is_dump {
        Role::Measurement
    } else if lower.starts_with("values")
        && !lower.contains("schema")
        && path.with_file_name(CHART_FILE).is_file()
        && !head.contains("apiVersion")
    {
        match is_known {
            true => Role::OtherYaml,
            false => {
                Role::unread("not read, because it is a template of values. Write its output beside it, and exclude it")
            }
        }
    } else if is_known {
        role_of_structured(path, head, ["yaml", "yml"].contains(&extension))
    } else if extension == "toml" {
        settings_files::role_of(path, start)
    } else if extension == "txt" && metrics::is_top_pods_output(start) {
        role_of_kubectl_top(path, start)
    } else {
        role_of_other(&lower, start)
    }
}

fn role_of_structured(path: &Path, head: &str, is_yaml: bool) -> Role {
    let compact: String = head.chars().filter(|letter| !letter.is_whitespace()).take(64).collect();
    if compact.starts_with("{\"schema\":") && compact.contains("\"program\":\"ekssim") {
        return Role::Ignored;
    }
    let has_response_key =
        || shape::top_levels(head).iter().any(|top| AWS_RESPONSE_KEYS.iter().any(|key| top.get(key).is_some()));
    // Many APIs answer with `data`, as Jaeger does.
    let has_spans = || {
        Format::detect(head.as_bytes()) != Format::Other
            && ["raceId\"", "raceID\"", "trace_id\"", "Spans\"", "spans\"", "\"Segments\""]
                .iter()
                .any(|key| head.contains(key))
    };
    match shape::shape_of(&extract_manifests(head)) {
        Shape::Objects => Role::Objects,
        Shape::AwsResponse | Shape::Terraform => Role::Infrastructure,
        // A snapshot keeps only some fields of a response.
        Shape::Other if has_response_key() && is_in_snapshot(path) => Role::Infrastructure,
        Shape::Other if metrics::is_top_pods_output(head) => Role::Measurement,
        Shape::Other if has_spans() => match Format::detect(head.as_bytes()) {
            Format::Traces => Role::Measurement,
            _ => Role::unread("not read, because its traces are in another format. For details, pass it with -f"),
        },
        Shape::Other if is_experiment(path, head) => Role::scenario(),
        Shape::Other if is_failed_command(head) || is_wrong_output(path, head) => Role::unread(
            "not read, because it has a table or an error instead of YAML or JSON. For details, pass it with -f",
        ),
        Shape::Other if is_yaml => Role::OtherYaml,
        Shape::Other => Role::Other,
    }
}

/// Whether a text is what kubectl, Helm or the AWS CLI print instead of objects.
fn is_failed_command(text: &str) -> bool {
    let starts = ["Error from server", "Error: ", "error: ", "An error occurred (", "No resources found"];
    let text = text.trim_start();
    ["NAME  ", "NAMESPACE  "].iter().any(|it| text.starts_with(it))
        || text.lines().count() <= 5 && starts.iter().any(|it| text.starts_with(it))
}

fn is_wrong_output(path: &Path, text: &str) -> bool {
    terraform::unsupported_format_error(path, text).is_some() && text.contains("erraform")
        || metrics::unsupported_format_error(text).is_some() && text.contains("\"resultType\"")
}

/// Whether a file holds nothing but an AWS FIS experiment. `head` is the start of its text.
fn is_experiment(path: &Path, head: &str) -> bool {
    let documents = head.contains("actionId").then(|| parse_documents(path, head).ok()).flatten();
    documents.is_some_and(|it| matches!(&it.roots[..], [only] if has_experiment_keys(only)))
}

/// A file that starts with the output of `date` is the log of a shell loop, and may contain the output of other commands
/// too. Such a file is read only if it is valid.
fn role_of_kubectl_top(path: &Path, start: &str) -> Role {
    let is_valid = || {
        let text = source::read(path, KUBECTL_TOP_BYTES_MAX >> 20, "the output of kubectl top");
        text.is_ok_and(|text| metrics::read_top(path, &text).is_ok())
    };
    match !metrics::starts_with_timestamp(start) || is_valid() {
        true => Role::Measurement,
        false => Role::skipped(
            "not read, because it has more than the output of kubectl top pods. For details, pass it with -f",
        ),
    }
}

/// Decides on a file without one of [`EXTENSIONS`], such as `dump.out` or `web.yaml.j2`.
fn role_of_other(name: &str, start: &str) -> Role {
    const TEXT: &str = "not read, but looks like input. To read it, pass it with -f";
    let extensions: Vec<&str> = name.split('.').skip(1).collect();
    let is_data =
        extensions.iter().all(|it| ["txt", "log", "out", "csv", "gz", "zst", "zip", "xz", "bz2"].contains(it));
    let first = start.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with(['#', '-']));
    // Scripts and documents quote manifests, and do not begin with one.
    let begins_as_input =
        first.is_some_and(|line| ["apiVersion:", "kind:", "{", "["].iter().any(|it| line.starts_with(it)));
    let has_marker =
        ["apiserver_request_total", "auditID", "Error from server", "CPU(cores)"].iter().any(|it| start.contains(it));
    let has_name = !extensions.is_empty() && ["audit", "metrics", "scrape"].iter().any(|it| name.contains(it));
    if begins_as_input && shape::has_workload(start) {
        Role::unread(
            "not read, because of its extension, but it has a workload. Pass it with -f, rendered if it is a template, or exclude it",
        )
    } else if begins_as_input
        && (shape::shape_of(start) != Shape::Other || Format::detect(start.as_bytes()) == Format::Traces)
        || extensions.contains(&"prom")
        || is_data && (has_marker || has_name)
    {
        Role::skipped(TEXT)
    } else {
        Role::Ignored
    }
}

/// Returns the start of a file's text, or an empty string if `path` is not a readable, regular file.
pub(super) fn start_of(path: &Path, bytes: u64) -> String {
    if path.is_file() { read_start(path, bytes).unwrap_or_default() } else { String::new() }
}

fn read_start(path: &Path, bytes: u64) -> io::Result<String> {
    let mut start = Vec::new();
    let read = stream::utf8_reader(File::open(path)?)?.take(bytes).read_to_end(&mut start);
    // The reader of a truncated archive gives the better error.
    if start.is_empty() {
        read?;
    }
    let text = String::from_utf8_lossy(&start);
    Ok(if text.contains('\n') { text.into_owned() } else { text.replace('\r', "\n") })
}
