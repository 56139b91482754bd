//! Groups the changed objects by the Helm release or kustomization that renders them, and writes a Component for each.

use super::editor::SetArgument;
use super::kustomize::{ChangedObject, component_of, file_stem};
use super::{BY_SOURCE, HELM_VALUES, POST_RENDERER, Patches, SIGNATURE, chart_values, helm_values};
use crate::tables::manifests::value::Value;
use crate::tables::manifests::{Manifest, Manifests, RenderedSource, ValuesPlace};
use sim_kernel::{SortedMap, SortedSet};
use std::path::PathBuf;

/// The labels and annotations that name an object's Helm release.
const RELEASE_KEYS: [&str; 4] =
    ["meta.helm.sh/release-name", "helm.toolkit.fluxcd.io/name", "app.kubernetes.io/instance", "release"];
/// The labels that name the Flux Kustomization or Argo CD Application that applies an object.
const KUSTOMIZATION_KEYS: [&str; 2] = ["kustomize.toolkit.fluxcd.io/name", "argocd.argoproj.io/instance"];

/// Reads manifests on standard input, and writes them with the Component in the script's directory applied. Kustomize
/// takes only relative paths, and so needs a copy.
const POST_RENDERER_BODY: &str = r#"set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$(dirname "$0")" "$work/changes"
cat >"$work/rendered.yaml"
printf 'resources: [rendered.yaml]\ncomponents: [changes]\n' >"$work/kustomization.yaml"
kubectl kustomize "$work"
"#;

/// The patches of one Helm release or kustomization.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SourcePatches {
    /// The path of the Component in the output directory.
    pub folder: String,
    /// A noun phrase, such as `the Helm release shop`.
    pub title: String,
    /// Whether the source is a Helm release. The folder then has a [`POST_RENDERER`] and is a plugin for Helm 4.
    pub is_helm_release: bool,
    /// Whether the folder has [`HELM_VALUES`].
    pub has_values: bool,
    /// The changed objects, as `Kind name`.
    pub objects: Vec<String>,
    /// The kustomization or values file to edit, if ekssim rendered the source itself.
    pub source_file: Option<PathBuf>,
    /// What is known about the values.
    pub values: ValuesPatch,
}

/// How far the changes of a release can be made through its values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValuesPatch {
    /// The input has no chart.
    Unchecked,
    /// Values cannot make all changes. The text says which they can.
    NoKey(String),
    /// The chart renders the changes with [`HELM_VALUES`].
    Proved,
    /// The diff merges those into the owner's values too.
    InDiff,
}

/// The values that make all changes of a release, and the place that can take them.
pub(super) struct ValuesEdit {
    /// The index in [`Patches::sources`], and the indices in [`Patches::objects`].
    pub source: usize,
    pub objects: Vec<usize>,
    pub place: ValuesPlace,
    pub values: Value,
}

/// An edit of the workloads of one chart, without their names.
#[derive(Debug, PartialEq)]
pub struct ChartEdit {
    /// The name of the chart.
    pub chart: String,
    /// The directory of the chart, the template and the setting of each `--set` argument.
    settings: Vec<[String; 3]>,
}

impl ChartEdit {
    /// Returns `None` unless all `--set` arguments edit workloads that the same chart has rendered.
    pub fn of(sets: &[String], manifests: &Manifests) -> Option<ChartEdit> {
        let (mut charts, mut settings) = (Vec::new(), Vec::new());
        for setting in sets.iter().map(|it| SetArgument::parse(it)) {
            let ["deployments", name, keys @ ..] = &setting.path()[..] else { return None };
            let has_name = |it: &Value| it.name() == *name || format!("{}/{}", it.namespace(), it.name()) == *name;
            let workload =
                manifests.objects.iter().find(|it| it.object.pod_labels().exists() && has_name(&it.object))?;
            let (chart, template) = workload.helm_template.as_deref()?.rsplit_once("/templates/")?;
            let directory = workload.rendered_from.as_ref().map(|it| it.directory.clone()).unwrap_or_default();
            charts.push(chart);
            settings.push([directory, template.to_owned(), format!("{}={}", keys.join("."), setting.manifest_value())]);
        }
        charts.dedup();
        if let [chart] = charts[..] { Some(ChartEdit { chart: chart.to_owned(), settings }) } else { None }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source<'m> {
    Rendered(&'m RenderedSource),
    /// A chart may give only some of its objects a namespace, so that is known only from a running cluster.
    Release {
        name: &'m str,
        namespace: Option<&'m str>,
    },
    Kustomization(&'m str),
    /// Plain objects are assumed to have one kustomization for each namespace.
    Namespace(&'m str),
}

/// Returns the value of a label or annotation.
pub(super) fn metadata_value<'v>(object: &'v Value, key: &str) -> Option<&'v str> {
    ["labels", "annotations"].iter().map(|map| object.at_path(&["metadata", map, key]).text()).find(|it| !it.is_empty())
}

impl<'m> Source<'m> {
    fn of(manifest: &'m Manifest, all: &'m [Manifest]) -> Source<'m> {
        if let Some(source) = &manifest.rendered_from {
            return Source::Rendered(source);
        }
        let object = &manifest.object;
        let first_of = |object: &'m Value, keys: &[&str]| keys.iter().find_map(|key| metadata_value(object, key));
        let chart_of = |manifest: &'m Manifest| manifest.helm_template.as_deref()?.split('/').next();
        let is_managed_by_helm = first_of(object, &["app.kubernetes.io/managed-by", "heritage"]) == Some("Helm");
        let is_from_helm = is_managed_by_helm || first_of(object, &["helm.sh/chart", RELEASE_KEYS[0]]).is_some();
        // A template without labels belongs to the release that the nearest other template of its chart names.
        let siblings = all.iter().filter(|it| it.line.file == manifest.line.file && chart_of(it) == chart_of(manifest));
        let named = siblings.filter_map(|it| Some((it.line.number, first_of(&it.object, &RELEASE_KEYS)?)));
        let nearest = || named.min_by_key(|(number, _)| number.abs_diff(manifest.line.number)).map(|(_, name)| name);
        let release = match chart_of(manifest) {
            Some(chart) => nearest().or(Some(chart)),
            None => first_of(object, &RELEASE_KEYS).filter(|_| is_from_helm),
        };
        match (release, first_of(object, &KUSTOMIZATION_KEYS)) {
            (Some(name), _) => {
                Source::Release { name, namespace: metadata_value(object, "meta.helm.sh/release-namespace") }
            }
            (_, Some(name)) => Source::Kustomization(name),
            _ => Source::Namespace(object.at_path(&["metadata", "namespace"]).text()),
        }
    }

    fn title(self) -> String {
        match self {
            Source::Release { name, .. } => format!("the Helm release {name}"),
            Source::Rendered(RenderedSource { release: Some(name), .. }) => format!("the Helm release {name}"),
            Source::Rendered(source) => format!("the kustomization {}", source.directory),
            Source::Kustomization(name) => format!("the kustomization {name}"),
            Source::Namespace("") => "the objects without a namespace".to_owned(),
            Source::Namespace(name) => format!("the other objects of the namespace {name}"),
        }
    }

    fn folder_name(self) -> String {
        match self {
            Source::Release { name, .. } => file_stem(&["helm", name]),
            Source::Rendered(RenderedSource { release: Some(name), .. }) => file_stem(&["helm", name]),
            Source::Rendered(source) => file_stem(&["kustomization", source.directory.trim_matches(['.', '/'])]),
            Source::Kustomization(name) => file_stem(&["kustomization", name]),
            Source::Namespace("") => "no-namespace".to_owned(),
            Source::Namespace(name) => file_stem(&["namespace", name]),
        }
    }
}

/// Whether nothing shows that Helm or a kustomization has rendered an object.
pub(super) fn is_plain(manifest: &Manifest, manifests: &Manifests) -> bool {
    matches!(Source::of(manifest, &manifests.objects), Source::Namespace(_))
}

/// Returns the manifest of a changed object. For a new object, that is the manifest of the workload that it selects.
fn manifest_of<'m>(object: &ChangedObject<'_>, manifests: &'m Manifests) -> Option<&'m Manifest> {
    let selector = object.after.at_path(&["spec", "selector"]);
    manifests.objects.iter().find(|Manifest { object: other, .. }| match object.before {
        Some(before) => std::ptr::eq(before, other),
        None => {
            let is_selected = selector.exists() && other.pod_labels().exists() && selector.selects(other.pod_labels());
            is_selected && other.namespace() == object.after.namespace() && !other.has_controller_owner()
        }
    })
}

pub(super) fn add_source_files(
    manifests: &Manifests,
    changed: &[ChangedObject<'_>],
    patches: &mut Patches,
) -> Vec<ValuesEdit> {
    let mut by_source: SortedMap<Source<'_>, Vec<(&ChangedObject<'_>, Option<&Manifest>)>> = SortedMap::new();
    for object in changed {
        let manifest = manifest_of(object, manifests);
        let of_namespace = || Source::Namespace(object.after.at_path(&["metadata", "namespace"]).text());
        let source = manifest.map_or_else(of_namespace, |manifest| Source::of(manifest, &manifests.objects));
        by_source.entry(source).or_default().push((object, manifest));
    }
    let is_release = |source: &Source<'_>| {
        matches!(source, Source::Release { .. } | Source::Rendered(RenderedSource { release: Some(_), .. }))
    };
    if by_source.len() == 1 && !by_source.keys().any(|it| is_release(it) || matches!(it, Source::Rendered(_))) {
        return Vec::new();
    }
    let mut edits = Vec::new();
    for (source, objects) in by_source {
        let name = source.folder_name();
        let names = std::iter::once(name.clone()).chain((2..).map(|number| format!("{name}-{number}")));
        let is_free = |name: &String| patches.sources.iter().all(|it| it.folder != format!("{BY_SOURCE}/{name}"));
        let name = names.into_iter().find(is_free).expect("the numbered candidates are unbounded");
        let mut files: Vec<(&str, String)> =
            objects.iter().map(|(it, _)| (&it.file_name[..], it.text.clone())).collect();
        files.push(("kustomization.yaml", component_of(objects.iter().map(|(object, _)| *object))));
        let (mut values, mut state) = (None, ValuesPatch::Unchecked);
        if is_release(&source) {
            files.push((POST_RENDERER, format!("#!/bin/sh\n# {SIGNATURE}\n{POST_RENDERER_BODY}")));
            files.push(("plugin.yaml", helm_plugin(&name)));
        }
        if let Source::Rendered(RenderedSource { chart: Some(chart), .. }) = source {
            let pairs = Vec::from_iter(objects.iter().map(|(it, _)| (it.before, it.after)));
            match chart_values::find(&*chart.0, &pairs) {
                Ok(found) => {
                    let notice = "# The chart renders the changes of this directory if these are its strongest values.";
                    (values, state) =
                        (Some(format!("# {SIGNATURE}\n{notice}\n{}", found.to_block_yaml())), ValuesPatch::Proved);
                    let is_own = |at: &usize| objects.iter().any(|(it, _)| std::ptr::eq(*it, &changed[*at]));
                    let (objects, source) = ((0..changed.len()).filter(is_own).collect(), patches.sources.len());
                    edits.extend(chart.0.own_values().map(|place| ValuesEdit {
                        source,
                        objects,
                        place,
                        values: found,
                    }));
                }
                Err(reason) => state = ValuesPatch::NoKey(reason),
            }
        } else if is_release(&source) {
            let is_in_release = |manifest: &&Manifest| {
                manifest.object.pod_labels().exists() && Source::of(manifest, &manifests.objects) == source
            };
            values =
                helm_values::values_file(&objects, &manifests.objects.iter().filter(is_in_release).collect::<Vec<_>>());
        }
        let (folder, has_values) = (format!("{BY_SOURCE}/{name}"), values.is_some());
        files.extend(values.map(|text| (HELM_VALUES, text)));
        patches.files.extend(files.into_iter().map(|(file, text)| (format!("{folder}/{file}"), text)));
        let objects = objects.iter().map(|(it, _)| format!("{} {}", it.after.kind(), it.after.name())).collect();
        let is_helm_release = is_release(&source);
        let source_file = if let Source::Rendered(rendered) = source { Some(rendered.file.clone()) } else { None };
        patches.sources.push(SourcePatches {
            folder,
            title: source.title(),
            is_helm_release,
            has_values,
            objects,
            source_file,
            values: state,
        });
    }
    without_shared_files(edits, manifests)
}

/// Keeps the edits of a values file only if every release that reads it gets the same.
fn without_shared_files(edits: Vec<ValuesEdit>, manifests: &Manifests) -> Vec<ValuesEdit> {
    if edits.is_empty() {
        return edits;
    }
    let releases = SortedSet::from_iter(manifests.objects.iter().filter_map(|it| it.rendered_from.as_deref()));
    let files = Vec::from_iter(releases.iter().filter_map(|it| Some(it.chart.as_ref()?.0.files())));
    let is_safe = Vec::from_iter(edits.iter().map(|edit| {
        let alike = edits.iter().filter(|it| it.place == edit.place && it.values == edit.values).count();
        let ValuesPlace::File(path) = &edit.place else { return true };
        files.iter().filter(|it| it.contains(path)).count() <= alike
            && edits.iter().filter(|it| it.place == edit.place).count() == alike
    }));
    edits.into_iter().zip(is_safe).filter(|it| it.1).map(|it| it.0).collect()
}

/// Returns the file that makes the directory a plugin, because Helm 4 runs no other post-renderers.
fn helm_plugin(name: &str) -> String {
    format!(
        "# {SIGNATURE}\napiVersion: v1\ntype: postrenderer/v1\nname: {name}\nversion: 1.0.0\nruntime: subprocess\n\
         runtimeConfig:\n  platformCommand:\n  - command: ${{HELM_PLUGIN_DIR}}/{POST_RENDERER}\n"
    )
}
