//! The sources of an Argo CD Application. Source: argoproj/argo-cd, `docs/operator-manual/application.yaml`.

use super::values_paths::{self, Variables};
use super::{
    Content, Context, Repositories, Target, application_sets, cluster_name, fields_of, has_only_keys, is_distinctive,
    non_empty,
};
use crate::read::repository::folder::{CHART_FILE, kustomization_file, parent};
use crate::read::repository::remote_charts::RemoteChart;
use crate::read::repository::render::{Chart, Kustomization, Source, ValuesSource};
use crate::tables::manifests::ValuesPlace;
use crate::tables::manifests::value::{Value, map};
use crate::text::yaml::parse_documents;
use std::path::Path;

const HELM_KEYS: &str = "releaseName valueFiles values valuesObject parameters ignoreMissingValueFiles version skipCrds \
    skipTests skipSchemaValidation passCredentials kubeVersion apiVersions namespace";
/// The keys under `kustomize` that a kustomization has too, and the others that are understood.
const KUSTOMIZE_KEYS: [&str; 2] = [
    "namePrefix nameSuffix namespace commonLabels commonAnnotations replicas patches components",
    "images version forceCommonLabels forceCommonAnnotations",
];

fn applications(release: &Value, context: &Context<'_>) -> (Vec<Value>, bool) {
    match release.kind() {
        "Application" => (vec![release.clone()], true),
        "ApplicationSet" => application_sets::generate(release, context),
        _ => (Vec::new(), false),
    }
}

fn sources(application: &Value) -> &[Value] {
    match application.at_path(&["spec", "sources"]).items() {
        [] => std::slice::from_ref(application.at_path(&["spec", "source"])),
        several => several,
    }
}

/// Returns the last part of a source's URL, which a fork and every protocol keep.
fn repository_of(source: &Value) -> String {
    let url = source.get("repoURL").text();
    let url = url.rsplit('@').next().and_then(|it| it.split(['?', '#']).next()).unwrap_or_default();
    url.trim_end_matches('/').trim_end_matches(".git").rsplit('/').next().unwrap_or_default().to_lowercase()
}

/// Returns the repository and the path of each source.
pub(super) fn paths(release: &Value, context: &Context<'_>) -> Vec<(String, String)> {
    let (applications, _) = applications(release, context);
    let mut all = Vec::new();
    for application in &applications {
        let references = references_of(application);
        for source in sources(application) {
            all.extend(non_empty(source.get("path")).map(|path| (repository_of(source), path)));
            let files = source.at_path(&["helm", "valueFiles"]).items().iter();
            let borrowed = files.filter_map(|it| values_paths::borrowed_path(it.text(), &references));
            all.extend(borrowed.map(|(repository, path)| (repository.to_owned(), path.to_owned())));
        }
    }
    all
}

/// Returns the `ref` and the repository of each source that lends its files.
fn references_of(application: &Value) -> Vec<(String, String)> {
    sources(application).iter().filter_map(|it| Some((non_empty(it.get("ref"))?, repository_of(it)))).collect()
}

pub(super) fn add_targets(
    release: &Value,
    context: &Context<'_>,
    repositories: &Repositories,
    targets: &mut Vec<Target>,
) -> bool {
    let (applications, mut is_complete) = applications(release, context);
    for application in &applications {
        let namespace = non_empty(application.at_path(&["spec", "destination", "namespace"]));
        // A source with only a `ref` lends its files to the others.
        for (index, source) in sources(application).iter().enumerate() {
            if source.get("ref").exists() && !source.get("path").exists() && !source.get("chart").exists() {
                continue;
            }
            let contents = contents_of(application, source, context, repositories);
            is_complete &= contents.is_some();
            for mut content in contents.into_iter().flatten() {
                if let Content::Rendered(Source::Chart(chart)) = &mut content {
                    chart.own_values = inline_values_place(release, index, chart);
                }
                let (release, namespace) = (application.name().to_owned(), namespace.clone());
                targets.push(Target { release, namespace, destination: destination_of(application), content });
            }
        }
    }
    is_complete
}

/// Returns the name or the host of the cluster. The `clusters` generator leaves it open.
fn destination_of(application: &Value) -> Option<String> {
    let destination = application.at_path(&["spec", "destination"]);
    let text = non_empty(destination.get("name")).or(non_empty(destination.get("server")))?;
    (!text.contains("{{") && !text.contains("${")).then(|| cluster_name(&text))
}

/// Returns `valuesObject` of a source, if that has the strongest values or the owner has no others.
fn inline_values_place(release: &Value, index: usize, chart: &Chart) -> Option<ValuesPlace> {
    let helm = sources(release).get(index).filter(|_| release.kind() == "Application")?.get("helm");
    let has_no_values =
        chart.remote_name.is_some() && chart.values.iter().all(|it| matches!(it, ValuesSource::Set { .. }));
    let index = index.to_string();
    let source: &[&str] =
        if release.at_path(&["spec", "sources"]).items().is_empty() { &["source"] } else { &["sources", &index] };
    let path = [&["spec"], source, &["helm", "valuesObject"]].concat().into_iter().map(str::to_owned).collect();
    let place =
        ValuesPlace::Object { file: None, kind: release.kind().to_owned(), name: release.name().to_owned(), path };
    (helm.get("valuesObject").exists() || has_no_values).then_some(place)
}

/// A repository of charts without a scheme is an OCI registry. With the scheme `oci`, the URL names the chart itself, and
/// Argo CD ignores `chart`.
fn remote_chart(source: &Value) -> Option<RemoteChart> {
    let [url, chart, version] = ["repoURL", "chart", "targetRevision"].map(|key| source.get(key).text());
    match (url.split_once("://"), chart) {
        (Some(("oci", _)), _) => RemoteChart::new("", url, version),
        (_, "") => None,
        (Some(_), _) => RemoteChart::new(url, chart, version),
        (None, _) => RemoteChart::new(&format!("oci://{url}"), chart, version),
    }
}

fn contents_of(
    application: &Value,
    source: &Value,
    context: &Context<'_>,
    repositories: &Repositories,
) -> Option<Vec<Content>> {
    let names = |helm: &Value| {
        let destination = application.at_path(&["spec", "destination", "namespace"]);
        let release = non_empty(helm.get("releaseName")).unwrap_or_else(|| application.name().to_owned());
        (release, non_empty(helm.get("namespace")).or(non_empty(destination)))
    };
    if source.get("plugin").exists() {
        return None;
    }
    if source.get("chart").exists() || source.get("repoURL").text().starts_with("oci://") && source.get("helm").exists()
    {
        let (release, namespace) = names(source.get("helm"));
        let chart = Chart::of_remote(&remote_chart(source)?, context.folder, release, namespace);
        return Some(vec![Content::Rendered(Source::Chart(with_values(
            chart,
            application,
            source,
            context,
            repositories,
        )?))]);
    }
    let path = non_empty(source.get("path"))?;
    let directory =
        context.find(&path).filter(|it| it.is_dir() && repositories.is_this(&repository_of(source), &path))?;
    let source = &with_overrides(source, application.name(), &directory)?;
    let source = if directory.join(CHART_FILE).is_file() {
        let (release, namespace) = names(source.get("helm"));
        Source::Chart(with_values(
            Chart::new(directory, release, namespace),
            application,
            source,
            context,
            repositories,
        )?)
    } else if kustomization_file(&directory).is_some() {
        Source::Kustomization(kustomization(source.get("kustomize"), &directory)?)
    } else {
        return is_distinctive(&path).then(|| plain_files(source.get("directory"), &directory, context)).flatten();
    };
    Some(vec![Content::Rendered(source)])
}

/// Applies the files in which Argo CD Image Updater, for one, overrides a source.
fn with_overrides(source: &Value, application: &str, directory: &Path) -> Option<Value> {
    let mut source = source.clone();
    for file in [".argocd-source.yaml".to_owned(), format!(".argocd-source-{}.yaml", application.replace('/', ""))] {
        let file = directory.join(file);
        if file.exists() {
            let text = crate::text::source::read(&file, 1, "YAML").ok().filter(|_| !file.is_symlink())?;
            for (tool, settings) in Value::from(parse_documents(&file, &text).ok()?.roots.first()?).entries() {
                settings.entries().iter().for_each(|(key, value)| source.set(&[tool, key], value.clone()));
            }
        }
    }
    Some(source)
}

fn with_values(
    chart: Chart,
    application: &Value,
    source: &Value,
    context: &Context<'_>,
    repositories: &Repositories,
) -> Option<Chart> {
    let (helm, variables) = (source.get("helm"), Variables { application, source });

    let mut values =
        values_paths::resolve(helm, &chart, &variables, (&references_of(application), repositories), context)?;
    match helm.get("valuesObject") {
        Value::Null => values.extend(non_empty(helm.get("values")).map(ValuesSource::Inline)),
        object => values.push(ValuesSource::Inline(object.to_block_yaml())),
    }
    for parameter in helm.get("parameters").items() {
        let (value, is_string) =
            (variables.expand(parameter.get("value").text()), parameter.get("forceString").text() == "true");
        values.push(ValuesSource::set(parameter.get("name").text(), &value, is_string));
    }
    let api_versions = helm.get("apiVersions").items().iter().filter_map(non_empty).collect();
    let kube_version = non_empty(helm.get("kubeVersion"));
    has_only_keys(helm, HELM_KEYS).then_some(Chart { values, api_versions, kube_version, ..chart })
}

fn kustomization(settings: &Value, directory: &Path) -> Option<Kustomization> {
    let mut edits = fields_of(settings, KUSTOMIZE_KEYS[0]);
    for image in settings.get("images").items().iter().map(Value::text) {
        let (old, new) = image.split_once('=').unwrap_or((image, image));
        let split = |image: &'_ str| {
            let image = image.split('@').next().unwrap_or(image);
            let parts = image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((image, ""));
            [parts.0, parts.1].map(Value::from)
        };
        let ([name, _], [new_name, tag]) = (split(old), split(new));
        edits.list_mut(&["images"]).push(map([("name", name), ("newName", new_name), ("newTag", tag)]));
    }
    let edits = (!edits.entries().is_empty()).then_some(edits);
    has_only_keys(settings, &KUSTOMIZE_KEYS.join(" ")).then(|| Kustomization { edits, ..Kustomization::of(directory) })
}

fn plain_files(settings: &Value, directory: &Path, context: &Context<'_>) -> Option<Vec<Content>> {
    let matches = |key: &str, path: &Path| {
        let patterns = non_empty(settings.get(key))?;
        let mut patterns =
            patterns.trim_matches(['{', '}']).split(',').filter_map(|it| glob::Pattern::new(it.trim()).ok());
        Some(patterns.any(|it| it.matches_path(path.strip_prefix(directory).unwrap_or(path))))
    };
    let mut files = context.manifests_in(directory).filter(|_| has_only_keys(settings, "recurse include exclude"))?;
    files.retain(|(_, path)| settings.get("recurse").text() == "true" || parent(path) == directory);
    files.retain(|(_, path)| matches("include", path) != Some(false) && matches("exclude", path) != Some(true));
    let mut has_jsonnet = false;
    context.folder.walk(directory, &mut |path, _| {
        has_jsonnet |= path.extension().is_some_and(|it| it == "jsonnet");
        !has_jsonnet
    });
    (!files.is_empty() && !has_jsonnet).then(|| files.into_iter().map(|(index, _)| Content::File(index)).collect())
}
