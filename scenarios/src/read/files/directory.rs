//! Lists the input files of a directory. Every file that looks like input is either read or reported in a warning.
//! Unrelated files, such as a README, and ekssim's own output are skipped silently. YAML and JSON
//! files of other tools are counted.

use super::cluster_info_dump::is_cluster_info_dump;
use super::format_detection::{has_experiment_keys, has_input_keys};
use super::repository::KUSTOMIZATION_FILES;
use crate::read::telemetry::traces::Format;
use crate::read::telemetry::{api, metrics};
use crate::read::terraform;
use crate::tables::diagnostics::SkippedFile;
use crate::tables::format::SCENARIO;
use crate::tables::{tree, user_input};
use crate::text::problem::did_you_mean;
use crate::text::source::{self, stream};
use crate::text::yaml::{parse_documents, truncate_for_message};
use sim_eks::internal::DiagnosticKind;
use sim_kernel::internal::CompactSort;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The size above which a TOML file in a directory is not read.
const TOML_SIZE_MAX_MIB: u64 = 4;
/// The extensions of the files that are read from a directory. Each may also be followed by `.gz`.
const EXTENSIONS: [&str; 6] = ["yaml", "yml", "json", "jsonl", "ndjson", "tfstate"];
/// The maximum number of entries to examine when checking whether a skipped subdirectory contains input files.
const SEARCHED_ENTRIES_MAX: usize = 2_000;
/// The number of bytes that are searched for the keys of an input file.
const SEARCHED_BYTES_MAX: u64 = 1 << 20;
/// The default directory for results and unfinished runs.
const DEFAULT_OUT_DIRECTORY: &str = "ekssim-out";

/// The contents of a directory.
#[derive(Default)]
pub(super) struct DirectoryListing {
    pub files: Vec<PathBuf>,
    /// The path and text of each TOML file that has only the keys of a settings file. Such a file may still belong to
    /// another cluster or tool, so the importer uses it only if it is valid for the other input.
    pub optional_settings: Vec<(PathBuf, String)>,
    pub skipped: Vec<SkippedFile>,
    /// The YAML and JSON files that belong to other tools, such as `package.json`.
    pub unrelated: Vec<PathBuf>,
    pub has_subdirectories: bool,
    /// Whether a subdirectory that was to be read is a Helm chart or a kustomization.
    pub has_unrendered_subdirectories: bool,
    /// Whether the directory itself contains Terraform source files.
    pub has_terraform_sources: bool,
}

/// The action to take for a file in a directory.
enum FileAction {
    Read,
    /// The file is read if it is valid. The string holds the file's contents.
    ReadIfValid(String),
    /// The file is named in a warning with this text.
    Warn(String),
    /// Skips a scenario, with a warning unless it is the one that runs.
    SkipScenario,
    CountAsUnrelated,
    Ignore,
}

impl DirectoryListing {
    /// Lists a directory, and descends at most `levels` levels.
    pub fn read(path: &Path, levels: usize) -> Result<DirectoryListing, String> {
        let mut paths = entries_of(path).map_err(|error| source::describe_io_error(&error))?;
        paths.compact_sort();
        if let Some(problem) = unrendered_directory_error(path, &paths) {
            return Err(problem);
        }
        let mut found = DirectoryListing::default();
        for path in paths {
            if path.is_dir() {
                found.add_subdirectory(path, levels)?;
                continue;
            }
            found.has_terraform_sources |= terraform::is_source_file(&path);
            match action_for_file(&path) {
                FileAction::Read => found.files.push(path),
                FileAction::ReadIfValid(text) => found.optional_settings.push((path, text)),
                FileAction::SkipScenario => {
                    let text = "not read, because a scenario is for ekssim run".to_owned();
                    found.skipped.push(SkippedFile { kind: DiagnosticKind::SkippedScenario, path, text });
                }
                FileAction::Warn(text) => found.skipped.push(SkippedFile::new(path, text)),
                FileAction::CountAsUnrelated => found.unrelated.push(path),
                FileAction::Ignore => {}
            }
        }
        Ok(found)
    }

    fn add_subdirectory(&mut self, path: PathBuf, levels: usize) -> Result<(), String> {
        if is_skipped_directory(&path) {
            let is_tool_cache = [".git", ".terraform", ".terragrunt-cache"].iter().any(|name| path.ends_with(name));
            if levels > 0 && is_hidden(&path) && !is_tool_cache && may_contain_input(&path) {
                let text = "not read, because it is hidden. Pass it with its own -f".to_owned();
                self.skipped.push(SkippedFile::new(path, text));
            }
            return Ok(());
        }
        self.has_subdirectories = true;
        if levels > 0 && unrendered_directory_error(&path, &entries_of(&path).unwrap_or_default()).is_some() {
            self.has_unrendered_subdirectories = true;
        } else if levels > 0 {
            let inner = DirectoryListing::read(&path, levels - 1)?;
            self.files.extend(inner.files);
            self.optional_settings.extend(inner.optional_settings);
            self.skipped.extend(inner.skipped);
            self.unrelated.extend(inner.unrelated);
            self.has_unrendered_subdirectories |= inner.has_unrendered_subdirectories;
        } else if may_contain_input(&path) {
            self.skipped.push(SkippedFile::new(path, "not read. Add -R to read subdirectories".to_owned()));
        }
        Ok(())
    }
}

fn action_for_file(path: &Path) -> FileAction {
    if terraform::is_source_file(path) {
        return match is_hidden(path) {
            true => FileAction::Ignore,
            false => FileAction::Warn("not read. For Terraform, pass the output of terraform show -json".to_owned()),
        };
    }
    let head = first_bytes_of(path, 1 << 16);
    let is_dump = is_cluster_info_dump(&head) && head.contains("\n==== START logs for ");
    let is_document = path.extension().is_some_and(|extension| extension == "md");
    if !is_hidden(path) && (api::is_audit_log(&head) || api::is_api_server_scrape(&head) && !is_document || is_dump) {
        return FileAction::Read;
    }
    if has_known_extension(path) {
        let lines = || head.lines().map(str::trim).filter(|line| !line.is_empty() && *line != "---");
        let is_whole = path.metadata().is_ok_and(|it| it.len() < 1 << 16);
        return match () {
            () if is_whole && lines().next().is_some() && lines().all(|line| line.starts_with('#')) => {
                FileAction::Ignore
            }
            () if is_own_result(path) => FileAction::Ignore,
            () if is_experiment(path, &head) => FileAction::SkipScenario,
            () if is_unrelated(path) => FileAction::CountAsUnrelated,
            () => FileAction::Read,
        };
    }
    if !path.is_file() {
        return FileAction::Ignore;
    }
    if is_toml(path) {
        return action_for_toml(path);
    }
    let start = start_of(path);
    if path.extension().is_some_and(|extension| extension == "txt") && metrics::is_top_pods_output(&start) {
        return action_for_kubectl_top(path, &start);
    }
    match !is_hidden(path) && (looks_like_input(path, &start) || looks_like_measurement(path, &head)) {
        true => FileAction::Warn("not read, but looks like input. To read it, pass it with -f".to_owned()),
        false => FileAction::Ignore,
    }
}

/// Whether a file holds nothing but an AWS FIS experiment. `head` is the start of its text.
fn is_experiment(path: &Path, head: &str) -> bool {
    let text = head.contains("actionId").then(|| source::read(path, TOML_SIZE_MAX_MIB, "an experiment").ok()).flatten();
    let documents = text.and_then(|text| parse_documents(path, &text).ok()).map(|it| it.roots).unwrap_or_default();
    matches!(&documents[..], [only] if has_experiment_keys(only) && only.peek("kind").is_none())
}

fn action_for_toml(path: &Path) -> FileAction {
    let warn = |reason: &str| FileAction::Warn(format!("not read, because {reason}"));
    let Ok(text) = source::read(path, TOML_SIZE_MAX_MIB, "TOML") else {
        return warn("it is unreadable or too large. For details, pass it with -f");
    };
    // Always read a file with `service_limits`, so that an error in the file fails the command. Skipping the file would
    // apply the default limits, which may be looser than the user's.
    let tables = match tree::parse(&text) {
        Ok(tables) => tables,
        Err(_) if text.contains("service_limits") => return FileAction::Read,
        Err(error) => return warn(&format!("line {} is invalid TOML", error.line)),
    };
    if tables.get("duration").is_some() {
        return FileAction::SkipScenario;
    }
    if tables.get("service_limits").is_some() {
        return FileAction::Read;
    }
    let mut keys = tables.entries().iter().map(|entry| entry.key.as_str());
    match keys.find(|key| *key == "cluster" || !user_input::can_user_provide_key(key)) {
        None if tables.entries().is_empty() => FileAction::Ignore,
        None => FileAction::ReadIfValid(text),
        Some("cluster") => warn("it defines a cluster. To use that cluster, pass the file with -f"),
        Some(key) if SCENARIO.key(key).is_some() => {
            warn(&format!("it has the scenario key {key}. To read its other keys, pass it with -f"))
        }
        Some(key) => {
            let hint = did_you_mean(key, SCENARIO.key_names());
            warn(&format!("it has the unknown key {}{hint}", truncate_for_message(key)))
        }
    }
}

/// Decides whether to read a file of `kubectl top` output. A file that starts with the output of `date` is the log of a
/// shell loop, and may contain the output of other commands too. Such a file is read only if it is valid.
fn action_for_kubectl_top(path: &Path, start: &str) -> FileAction {
    let is_valid = || {
        let text = source::read(path, super::KUBECTL_TOP_BYTES_MAX >> 20, "the output of kubectl top");
        text.is_ok_and(|text| metrics::read_top(path, &text).is_ok())
    };
    match !metrics::starts_with_timestamp(start) || is_valid() {
        true => FileAction::Read,
        false => FileAction::Warn(
            "not read, because it has more than the output of kubectl top pods. For details, pass it with -f"
                .to_owned(),
        ),
    }
}

/// Whether a skipped file has the name or the content of an input file. Examples are `web.YAML` and `dump.out`.
fn looks_like_input(path: &Path, start: &str) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let mut lines = start.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', '-']));
    let first = lines.next().unwrap_or_default();
    let is_json_input = || {
        start.contains("\"apiVersion\"")
            || source::terraform::is_json_output(start)
            || Format::detect(start.as_bytes()) == Format::Traces
    };
    name.split('.').skip(1).any(|part| part == "toml" || EXTENSIONS.contains(&part))
        || first.starts_with("apiVersion:")
        || first.starts_with("kind:")
        || first.starts_with(['{', '[']) && is_json_input()
        || metrics::is_top_output(start)
        || start.contains("CPU(cores)") && !name.ends_with(".md")
}

/// Whether a skipped file has the name or the content of a measurement, or of the error that took its place.
fn looks_like_measurement(path: &Path, start: &str) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let extensions: Vec<&str> = name.split('.').skip(1).collect();
    let is_data =
        extensions.iter().all(|it| ["txt", "log", "out", "csv", "gz", "zst", "zip", "xz", "bz2"].contains(it));
    let has_marker = ["apiserver_request_total", "auditID", "Error from server"].iter().any(|it| start.contains(it));
    extensions.contains(&"prom")
        || is_data
            && (has_marker
                || ["audit", "metrics", "scrape"].iter().any(|it| name.contains(it)) && !extensions.is_empty())
}

/// Whether a directory has a file with the extension of an input file, or is too large to search.
fn may_contain_input(directory: &Path) -> bool {
    let (mut pending, mut searched) = (entries_of(directory).unwrap_or_default(), 0);
    while let Some(path) = pending.pop() {
        searched += 1;
        if searched > SEARCHED_ENTRIES_MAX {
            return true;
        }
        if !path.is_dir() {
            let is_input = has_known_extension(&path) && !is_own_result(&path) && !is_unrelated(&path);
            if is_toml(&path) || is_input || looks_like_measurement(&path, "") {
                return true;
            }
        } else if !is_skipped_directory(&path) {
            pending.extend(entries_of(&path).unwrap_or_default());
        }
    }
    false
}

/// Whether a YAML or JSON file has nothing that any input has. An empty or unreadable file is not unrelated, because it
/// can be the output of a command that failed.
fn is_unrelated(path: &Path) -> bool {
    let start = first_bytes_of(path, SEARCHED_BYTES_MAX);
    let is_structured = start.lines().any(|line| line.trim_start().starts_with(['{', '[', '-']) || line.contains(':'));
    is_structured
        && !path.extension().is_some_and(|extension| extension != "yaml" && extension != "yml" && extension != "json")
        && !has_input_keys(&start)
        && !source::terraform::is_json_output(&start)
        && terraform::unsupported_format_error(path, &start).is_none()
        && metrics::unsupported_format_error(&start).is_none()
        && Format::detect(start.as_bytes()) == Format::Other
}

/// Whether a subdirectory is never read: it is hidden, holds dependencies of a program, or is ekssim's own output.
pub(super) fn is_skipped_directory(path: &Path) -> bool {
    is_hidden(path) || path.ends_with("node_modules") || is_own_output_directory(path)
}

/// Whether a directory is ekssim's default output directory, or was written by `--patch`.
fn is_own_output_directory(path: &Path) -> bool {
    path.ends_with(DEFAULT_OUT_DIRECTORY)
        || start_of(&path.join("kustomization.yaml")).starts_with("# Written by ekssim ")
        || start_of(&path.join("README.md")).starts_with("<!-- Written by ekssim ")
}

/// Whether a file is the JSON of a run or a study, such as `record.json`.
fn is_own_result(path: &Path) -> bool {
    let start: String = start_of(path).chars().filter(|letter| !letter.is_whitespace()).take(64).collect();
    start.starts_with("{\"schema\":") && start.contains("\"program\":\"ekssim")
}

/// Returns the first 4 KiB of a file's text, or an empty string if `path` is not a readable, regular file.
pub(super) fn start_of(path: &Path) -> String {
    first_bytes_of(path, 1 << 12)
}

fn first_bytes_of(path: &Path, count: u64) -> String {
    let mut start = Vec::new();
    if path.is_file() {
        _ = File::open(path).and_then(stream::utf8_reader).and_then(|text| text.take(count).read_to_end(&mut start));
    }
    String::from_utf8_lossy(&start).into_owned()
}

pub(super) fn entries_of(directory: &Path) -> io::Result<Vec<PathBuf>> {
    fs::read_dir(directory)?.map(|entry| entry.map(|entry| entry.path())).collect()
}

fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

pub(super) fn is_toml(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
}

fn has_known_extension(path: &Path) -> bool {
    let is_gzip = path.extension().is_some_and(|extension| extension == "gz");
    let name = if is_gzip { Path::new(path.file_stem().unwrap_or_default()) } else { path };
    name.extension().is_some_and(|extension| EXTENSIONS.iter().any(|known| extension == *known))
}

/// Returns an error message if a directory is a Helm chart or a kustomization. The message includes the command that
/// renders the manifests.
fn unrendered_directory_error(folder: &Path, paths: &[PathBuf]) -> Option<String> {
    let has = |name: &str| paths.iter().any(|path| path.ends_with(name));
    let folder = folder.display();
    if has("Chart.yaml") {
        return Some(format!(
            "the directory is a Helm chart; render it first: helm template {folder} | ekssim ... -f -"
        ));
    }
    let built = KUSTOMIZATION_FILES.into_iter().any(has);
    built.then(|| {
        format!("the directory is a kustomization; build it first: kustomize build {folder} | ekssim ... -f -")
    })
}
