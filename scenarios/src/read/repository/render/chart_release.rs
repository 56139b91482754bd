//! Renders a release again with other values, so that a patch can find its keys and prove its effect.

use super::{Chart, Renderer, Settings, Source, ValuesSource};
use crate::read::repository::folder::{CHART_FILE, Folder};
use crate::read::repository::walk::Exclusions;
use crate::tables::manifests::value::{Value, map};
use crate::tables::manifests::{ChartRelease, RenderedChart, ValuesPlace};
use crate::text::yaml::parse_fragment;
use flate2::read::GzDecoder;
use sim_eks::plan::KubernetesVersion;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The most keys in a path that a template uses.
const KEY_DEPTH_MAX: usize = 8;
/// How much of a packaged subchart is searched for keys.
const ARCHIVE_BYTES_MAX: u64 = 32 << 20;
const ARCHIVE_FILES_MAX: usize = 1_000;
const FILE_BYTES_MAX: u64 = 1 << 19;

#[derive(Debug)]
struct Release {
    chart: Chart,
    own_values: Option<ValuesPlace>,
    renderer: Renderer,
    folder: Folder,
    exclusions: Option<Exclusions>,
    version: KubernetesVersion,
}

/// `is_shared` tells whether something else reads a file.
pub(in crate::read::repository) fn release_of(
    chart: &Chart,
    is_shared: &dyn Fn(&PathBuf) -> bool,
    renderer: &Renderer,
    settings: Settings<'_>,
) -> RenderedChart {
    let own_values = place_of_values(chart).filter(|place| match place {
        ValuesPlace::File(file) | ValuesPlace::Object { file: Some(file), .. } => !is_shared(file),
        ValuesPlace::Object { file: None, .. } => false,
    });
    RenderedChart(Arc::new(Release {
        own_values,
        chart: chart.clone(),
        renderer: renderer.clone(),
        folder: settings.folder.clone(),
        exclusions: settings.exclusions.cloned(),
        version: settings.version,
    }))
}

impl Release {
    fn settings(&self) -> Settings<'_> {
        Settings { folder: &self.folder, exclusions: self.exclusions.as_ref(), version: self.version }
    }
}

fn documents(text: &str) -> Option<Vec<Value>> {
    Some(parse_fragment(Path::new(""), text, 0).ok()?.roots.iter().map(Value::from).collect())
}

impl ChartRelease for Release {
    fn render_with(&self, values: &Value) -> Option<Vec<Value>> {
        let mut chart = self.chart.clone();
        // Helm applies `--set` last, whatever the order.
        chart.values.extend((!values.entries().is_empty()).then(|| ValuesSource::Inline(values.to_block_yaml())));
        documents(&self.renderer.render(&Source::Chart(chart), self.settings()).text?)
    }

    fn known_values(&self) -> Value {
        let (mut stage, _) = Source::Chart(self.chart.clone()).stage(self.settings());
        let archives = stage.files.iter().filter(|(path, _)| path.extension().is_some_and(|it| it == "tgz"));
        let unpacked = Vec::from_iter(archives.flat_map(|(path, bytes)| unpack(path, bytes)));
        stage.files.extend(unpacked);
        let first_of =
            |bytes: &[u8]| documents(&String::from_utf8_lossy(bytes))?.into_iter().find(|it| !it.entries().is_empty());
        let [mut known, mut layers] = [map([]), map([])];
        let mut files = Vec::from_iter(stage.files.iter());
        // A chart's values override those of its subcharts.
        files.sort_by_key(|(path, _)| std::cmp::Reverse(path.iter().count()));
        for (path, bytes) in files {
            let names = Vec::from_iter(path.iter().filter_map(|it| it.to_str()));
            let ["chart", inner @ ..] = &names[..] else {
                first_of(bytes).iter().for_each(|it| layers.merge(it));
                continue;
            };
            let depth = inner.chunks(2).take_while(|it| it.len() == 2 && it[0] == "charts").count();
            let prefix = Vec::from_iter((0..depth).map(|at| subchart_key(&stage.files, &names[..2 * at + 3])));
            let prefix = Vec::from_iter(prefix.iter().map(String::as_str));
            match &inner[2 * depth..] {
                ["values.yaml"] => first_of(bytes).iter().for_each(|it| known.get_or_insert_path(&prefix).merge(it)),
                ["templates", ..] => add_used_keys(&String::from_utf8_lossy(bytes), known.get_or_insert_path(&prefix)),
                _ => {}
            }
        }
        known.merge(&layers);
        known
    }

    fn own_values(&self) -> Option<ValuesPlace> {
        self.own_values.clone()
    }

    fn set_keys(&self) -> Vec<String> {
        let key = |source: &ValuesSource| match source {
            ValuesSource::Set { assignment, .. } => Some(assignment.split('=').next()?.to_owned()),
            _ => None,
        };
        self.chart.values.iter().filter_map(key).collect()
    }

    fn files(&self) -> Vec<PathBuf> {
        Source::Chart(self.chart.clone()).outline(self.settings()).files.into_iter().collect()
    }
}

fn place_of_values(chart: &Chart) -> Option<ValuesPlace> {
    if let Some(place) = &chart.own_values {
        return Some(place.clone());
    }
    let path = match chart.values.iter().rfind(|it| !matches!(it, ValuesSource::Set { .. })) {
        Some(ValuesSource::File(path)) => path.clone(),
        Some(_) => return None,
        None => chart.directory.join("values.yaml"),
    };
    let is_pulled = chart.remote_name.is_some() && path.starts_with(&chart.directory);
    (!is_pulled).then_some(ValuesPlace::File(path))
}

/// Returns the files of a packaged subchart as if they were beside it. Nothing is written.
fn unpack(archive: &Path, bytes: &[u8]) -> Vec<(PathBuf, Vec<u8>)> {
    let (mut reader, mut files) = (tar::Archive::new(GzDecoder::new(bytes).take(ARCHIVE_BYTES_MAX)), Vec::new());
    for mut entry in reader.entries().into_iter().flatten().map_while(Result::ok) {
        let mut contents = Vec::new();
        if let Ok(path) = entry.path().map(|it| archive.with_file_name(it.as_os_str()))
            && entry.by_ref().take(FILE_BYTES_MAX).read_to_end(&mut contents).is_ok()
            && files.len() < ARCHIVE_FILES_MAX
        {
            files.push((path, contents));
        }
    }
    files
}

/// Returns the key under which a chart has the values of the staged subchart `directory`.
fn subchart_key(files: &sim_kernel::SortedMap<PathBuf, Vec<u8>>, directory: &[&str]) -> String {
    let chart_file = |directory: &[&str]| {
        let bytes = files.get(&PathBuf::from_iter(directory).join(CHART_FILE))?;
        documents(&String::from_utf8_lossy(bytes))?.into_iter().next()
    };
    let name = chart_file(directory).map(|it| it.get("name").text().to_owned()).unwrap_or_default();
    let outer = chart_file(&directory[..directory.len() - 2]).unwrap_or(Value::Null);
    let dependency = outer.get("dependencies").items().iter().find(|it| it.get("name").text() == name);
    dependency.map(|it| it.get("alias").text().to_owned()).filter(|it| !it.is_empty()).unwrap_or(name)
}

/// Adds each path such as `.Values.a.b` that `values` lacks.
fn add_used_keys(template: &str, values: &mut Value) {
    for rest in template.split(".Values.").skip(1) {
        let text = rest.split(|it: char| !it.is_ascii_alphanumeric() && !"._".contains(it)).next().unwrap_or_default();
        let path = Vec::from_iter(text.split('.').filter(|it| !it.is_empty()).take(KEY_DEPTH_MAX));
        let is_open = |length| matches!(values.at_path(&path[..length]), Value::Null | Value::Map(_));
        if (0..path.len()).all(is_open) {
            values.get_or_insert_path(&path);
        }
    }
}
