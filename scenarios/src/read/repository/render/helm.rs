//! Stages a chart for `helm template`. Local dependencies are copied in, and those that need a download are left out.

use super::Stage;
use super::tool::Invocation;
use crate::read::repository::folder::{CHART_FILE, Folder, file_name};
use crate::read::repository::listing::CHART_PARTS;
use crate::read::repository::remote_charts::{Location, RemoteChart};
use crate::read::repository::walk::Found;
use crate::tables::manifests::ValuesPlace;
use crate::tables::manifests::value::Value;
use std::path::{Path, PathBuf};

/// A schema can refer to a URL or a file, which Helm would load.
const SCHEMA_FILE: &str = "values.schema.json";
pub(super) const VERSION_OPTION: &str = "--kube-version";
const SKIP_SCHEMAS: &str = "--skip-schema-validation";
/// Helm refuses a larger file in a chart (`MaxDecompressedFileSize`), so one can only be in `.helmignore`.
const FILE_BYTES_MAX: u64 = 5 << 20;
const DEPENDENCY_DEPTH_MAX: usize = 8;
const CHARTS_MAX: usize = 500;
/// Every EKS cluster serves these. Without them, charts that ask for a kind fall back to versions that were removed.
const SERVED_KINDS: &str = "policy/v1/PodDisruptionBudget,autoscaling/v2/HorizontalPodAutoscaler,\
    networking.k8s.io/v1/Ingress,networking.k8s.io/v1/IngressClass,batch/v1/CronJob,apps/v1/Deployment";

/// A release of a chart.
#[derive(Clone, Debug, Default)]
pub(in crate::read::repository) struct Chart {
    pub directory: PathBuf,
    pub release: String,
    pub namespace: Option<String>,
    /// The values besides the chart's own, the weakest first.
    pub values: Vec<ValuesSource>,
    /// Whether the values files take the place of the chart's own, as in Flux.
    pub replaces_defaults: bool,
    /// The version and the APIs that the release states, instead of the cluster's version and besides its APIs.
    pub kube_version: Option<String>,
    pub api_versions: Vec<String>,
    /// Where the strongest values are written, unless that is the last values file.
    pub own_values: Option<ValuesPlace>,
    /// The name of a chart that is not in the repository.
    pub remote_name: Option<String>,
    /// The command that fetches such a chart, if it is missing.
    pub pull_command: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::read::repository) enum ValuesSource {
    File(PathBuf),
    /// YAML from an Argo CD or Flux object.
    Inline(String),
    /// The argument of `--set`, or of `--set-string`.
    Set {
        assignment: String,
        is_string: bool,
    },
    /// Values that are not in the repository, by their source.
    Unknown(String),
}

impl ValuesSource {
    /// Returns `--set` for a value that is a list only if it is in braces. Argo CD passes its parameters so.
    pub fn set(key: &str, value: &str, is_string: bool) -> ValuesSource {
        let value =
            if value.starts_with('{') { value.to_owned() } else { value.replace("\\,", ",").replace(',', "\\,") };
        ValuesSource::Set { assignment: format!("{key}={value}"), is_string }
    }
}

impl Chart {
    pub fn new(directory: PathBuf, release: String, namespace: Option<String>) -> Chart {
        Chart { directory, release, namespace, ..Chart::default() }
    }

    pub fn of_remote(remote: &RemoteChart, folder: &Folder, release: String, namespace: Option<String>) -> Chart {
        let Location { directory, pull_command } = remote.locate(folder);
        Chart { remote_name: Some(remote.name().to_owned()), pull_command, ..Chart::new(directory, release, namespace) }
    }

    pub fn values_files(&self) -> impl Iterator<Item = &PathBuf> {
        self.values.iter().filter_map(|it| if let ValuesSource::File(path) = it { Some(path) } else { None })
    }

    pub fn unknown_values(&self) -> Option<&String> {
        self.values.iter().find_map(|it| if let ValuesSource::Unknown(source) = it { Some(source) } else { None })
    }

    pub(super) fn stage(&self, stage: &mut Stage<'_>) -> Invocation {
        let is_name = |name: &str| {
            name.starts_with(char::is_alphanumeric)
                && name.chars().all(|it| it.is_ascii_alphanumeric() || "-.".contains(it))
        };
        let release = if is_name(&self.release) { &self.release } else { "release" };
        let mut arguments = ["template", release, "./chart", SKIP_SCHEMAS].map(str::to_owned).to_vec();
        arguments.push(format!("--api-versions={SERVED_KINDS}"));
        arguments.extend(self.api_versions.iter().map(|it| format!("--api-versions={it}")));
        let own_version = format!("{}.{}.0", stage.settings.version.major, stage.settings.version.minor);
        let version = self.kube_version.as_ref().filter(|it| is_name(it)).unwrap_or(&own_version);
        arguments.push(format!("{VERSION_OPTION}={version}"));
        let mut by_hand = format!("helm template {release} {}", stage.folder.word(&self.directory));
        if let Some(namespace) = self.namespace.as_ref().filter(|it| is_name(it)) {
            arguments.push(format!("--namespace={namespace}"));
            by_hand += &format!(" -n {namespace}");
        }
        let (mut layers, mut assigned) = (Vec::new(), Value::Map(Vec::new()));
        for (index, source) in self.values.iter().enumerate() {
            let bytes = match source {
                ValuesSource::File(path) => {
                    by_hand += &format!(" -f {}", stage.folder.word(path));
                    stage.use_file(path, &self.directory).unwrap_or_default()
                }
                ValuesSource::Inline(text) => text.clone().into_bytes(),
                ValuesSource::Set { assignment, is_string } => {
                    if let Some((key, value)) = assignment.split_once('=') {
                        assigned.set(&Vec::from_iter(key.split('.').take(DEPENDENCY_DEPTH_MAX)), value);
                    }
                    arguments.push(format!("--set{}={assignment}", if *is_string { "-string" } else { "" }));
                    continue;
                }
                ValuesSource::Unknown(source) => {
                    stage.omit(format!("the values of {source}"), None);
                    continue;
                }
            };
            layers.extend(stage.parse(&self.directory.join("values"), &bytes).into_iter().flatten());
            arguments.push(format!("--values=values-{index:04}.yaml"));
            stage.files.insert(format!("values-{index:04}.yaml").into(), bytes);
        }
        if self.values_files().count() < self.values.len() {
            by_hand += " -f VALUES_OF_THE_RELEASE";
        }
        by_hand += &format!(" {VERSION_OPTION} {version}");
        layers.push(assigned);
        if self.pull_command.is_none() {
            stage_chart(stage, &self.directory, Path::new("chart"), &layers, 0);
        }
        if self.replaces_defaults {
            stage.files.remove(Path::new("chart/values.yaml"));
        }
        let has_archive = stage.files.keys().any(|file| file.extension().is_some_and(|it| it == "tgz"));
        Invocation { program: "helm", arguments, optional_argument: (!has_archive).then_some(SKIP_SCHEMAS), by_hand }
    }
}

/// Copies the chart in `directory` to `target`. `layers` are the values that override its own.
fn stage_chart(stage: &mut Stage<'_>, directory: &Path, target: &Path, layers: &[Value], depth: usize) {
    let chart_file = directory.join(CHART_FILE);
    // Past either limit, no further chart is copied, because dependencies multiply at each level.
    stage.chart_count += if depth > DEPENDENCY_DEPTH_MAX { CHARTS_MAX } else { 1 };
    if stage.chart_count > CHARTS_MAX {
        stage.fail::<()>(format!(
            "the dependencies of {} are circular or too deep, or over {CHARTS_MAX}",
            stage.folder.name(directory)
        ));
        return;
    }
    if stage.use_file(&chart_file, directory).is_none() {
        return;
    }
    let mut subcharts = Vec::new();
    let folder = stage.folder;
    folder.walk(directory, &mut |path, found| {
        let relative = path.strip_prefix(directory).unwrap_or(path);
        let is_part =
            CHART_PARTS.iter().chain(&["values.yaml", "requirements.yaml"]).any(|it| relative.starts_with(it));
        match found {
            Found::Directory if relative.parent() == Some(Path::new("charts")) => subcharts.push(file_name(path)),
            Found::Directory => return stage.resolve(path, directory).is_some(),
            Found::File | Found::ForbiddenLink if path.ends_with(SCHEMA_FILE) => {}
            Found::File | Found::ForbiddenLink
                if relative.starts_with("templates") && stage.record_if_excluded(path) => {}
            Found::File if !is_part && path.metadata().is_ok_and(|it| it.len() > FILE_BYTES_MAX) => {}
            Found::Unreadable(_) if !is_part => {}
            Found::ForbiddenLink if !is_part && !path.exists() => {}
            Found::File | Found::Unreadable(_) | Found::ForbiddenLink => {
                let bytes = if is_part { stage.use_file(path, directory) } else { stage.read(path, directory) };
                stage.files.extend(bytes.map(|bytes| (target.join(relative), bytes)));
            }
        }
        false
    });
    let mut names = Vec::new();
    for name in subcharts.iter().filter(|name| directory.join("charts").join(name).join(CHART_FILE).is_file()) {
        let inner = target.join("charts").join(name);
        stage_chart(stage, &directory.join("charts").join(name), &inner, &[], depth + 1);
        names.push(staged_yaml(stage, directory, &inner.join(CHART_FILE)).get("name").text().to_owned());
    }
    let layers = [&[staged_yaml(stage, directory, &target.join("values.yaml"))], layers].concat();
    for list in [CHART_FILE, "requirements.yaml"] {
        let mut document = staged_yaml(stage, directory, &target.join(list));
        let count = document.get("dependencies").items().len();
        document.retain_items(&["dependencies"], |dependency| {
            names.iter().any(|name| name == dependency.get("name").text())
                || stage_dependency(stage, dependency, [directory, target], &layers, depth)
        });
        if document.get("dependencies").items().len() < count {
            stage.files.insert(target.join(list), document.to_block_yaml().into_bytes());
        }
    }
}

/// Returns whether Helm will find a dependency that has no directory in `charts`.
fn stage_dependency(
    stage: &mut Stage<'_>,
    dependency: &Value,
    [directory, target]: [&Path; 2],
    layers: &[Value],
    depth: usize,
) -> bool {
    let name: String =
        dependency.get("name").text().chars().filter(|it| it.is_ascii_alphanumeric() || "-_".contains(*it)).collect();
    let charts = target.join("charts");
    let is_archive = |file: &PathBuf| {
        let version = file_name(file).strip_prefix(&format!("{name}-")).map(|it| it.trim_start_matches('v').to_owned());
        file.parent() == Some(&*charts)
            && version.is_some_and(|it| it.starts_with(|first: char| first.is_ascii_digit()))
    };
    let archives = Vec::from_iter(stage.files.keys().filter(|file| is_archive(file)).cloned());
    if let Some(path) = dependency.get("repository").text().strip_prefix("file://") {
        // An archive of a local chart may be older than its source.
        archives.iter().for_each(|archive| _ = stage.files.remove(archive));
        if let Some(local) = stage.resolve(&directory.join(path), &directory.join(CHART_FILE)) {
            stage_chart(stage, &local, &charts.join(&name), &[], depth + 1);
        }
        return true;
    }
    let condition: Vec<&str> =
        dependency.get("condition").text().split(',').next().unwrap_or_default().split('.').collect();
    let is_off = layers
        .iter()
        .rev()
        .map(|it| it.at_path(&condition))
        .find(|it| it.exists())
        .is_some_and(|it| it.text() == "false");
    if archives.is_empty() && !(is_off && depth == 0) {
        let command = format!("helm dependency update {}", stage.folder.word(directory));
        stage.omit(format!("its dependency {name}, which needs a download"), Some(command));
    }
    !archives.is_empty()
}

fn staged_yaml(stage: &mut Stage<'_>, directory: &Path, file: &Path) -> Value {
    let bytes = stage.files.get(file).cloned().unwrap_or_default();
    stage
        .parse(&directory.join(file_name(file)), &bytes)
        .and_then(|documents| documents.into_iter().next())
        .unwrap_or(Value::Null)
}
