//! The sources of an Argo CD Application. Source: argoproj/argo-cd, `docs/operator-manual/application.yaml`.

use super::{
    Content, Context, Repositories, Target, application_sets, has_only_keys, is_distinctive, non_empty, wrapper,
};
use crate::read::repository::folder::{CHART_FILE, kustomization_file, normalized, parent};
use crate::read::repository::render::{Chart, Kustomization, Source, ValuesSource};
use crate::read::repository::walk::walk;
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
    let url = source.get("repoURL").text().trim_end_matches('/').trim_end_matches(".git");
    url.rsplit('/').next().unwrap_or(url).to_lowercase()
}

/// Returns the repository and the path of each source.
pub(super) fn paths(release: &Value, context: &Context<'_>) -> Vec<(String, String)> {
    let (applications, _) = applications(release, context);
    applications
        .iter()
        .flat_map(sources)
        .filter_map(|it| Some((repository_of(it), non_empty(it.get("path"))?)))
        .collect()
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
        for source in sources(application).iter().filter(|it| !it.get("ref").exists() || it.get("path").exists()) {
            let contents = contents_of(application, source, context, repositories);
            is_complete &= contents.is_some();
            for content in contents.into_iter().flatten() {
                targets.push(Target { release: application.name().to_owned(), namespace: namespace.clone(), content });
            }
        }
    }
    is_complete
}

fn contents_of(
    application: &Value,
    source: &Value,
    context: &Context<'_>,
    repositories: &Repositories,
) -> Option<Vec<Content>> {
    let path =
        non_empty(source.get("path")).filter(|_| !source.get("plugin").exists() && !source.get("chart").exists())?;
    let directory =
        context.find(&path).filter(|it| it.is_dir() && repositories.is_this(&repository_of(source), &path))?;
    let source = &with_overrides(source, application.name(), &directory)?;
    let source = if directory.join(CHART_FILE).is_file() {
        Source::Chart(chart(application, source.get("helm"), &directory, context)?)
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

fn chart(application: &Value, helm: &Value, directory: &Path, context: &Context<'_>) -> Option<Chart> {
    let mut values = Vec::new();
    for name in helm.get("valueFiles").items().iter().map(Value::text) {
        let from_root = name.strip_prefix('$').and_then(|it| Some(it.split_once('/')?.1)).or(name.strip_prefix('/'));
        let path = from_root.map_or_else(|| Some(normalized(&directory.join(name))), |it| context.find(it));
        match path {
            _ if name.contains("://") => values.push(ValuesSource::Unknown("a URL".to_owned())),
            Some(path) if path.exists() => values.push(ValuesSource::File(path)),
            _ if helm.get("ignoreMissingValueFiles").text() == "true" => {}
            Some(path) => values.push(ValuesSource::File(path)),
            None => return None,
        }
    }
    match helm.get("valuesObject") {
        Value::Null => values.extend(non_empty(helm.get("values")).map(ValuesSource::Inline)),
        object => values.push(ValuesSource::Inline(object.to_block_yaml())),
    }
    for parameter in helm.get("parameters").items() {
        let value = parameter.get("value").text();
        let value =
            if value.starts_with('{') { value.to_owned() } else { value.replace("\\,", ",").replace(',', "\\,") };
        let assignment = format!("{}={value}", parameter.get("name").text());
        values.push(ValuesSource::Set { assignment, is_string: parameter.get("forceString").text() == "true" });
    }
    has_only_keys(helm, HELM_KEYS).then(|| Chart {
        directory: directory.to_owned(),
        release: non_empty(helm.get("releaseName")).unwrap_or_else(|| application.name().to_owned()),
        namespace: non_empty(helm.get("namespace")).or(non_empty(application.at_path(&[
            "spec",
            "destination",
            "namespace",
        ]))),
        values,
    })
}

fn kustomization(settings: &Value, directory: &Path) -> Option<Kustomization> {
    let mut outer = wrapper(Value::from_iter(["."]), settings, KUSTOMIZE_KEYS[0]);
    for image in settings.get("images").items().iter().map(Value::text) {
        let (old, new) = image.split_once('=').unwrap_or((image, image));
        let split = |image: &'_ str| {
            let image = image.split('@').next().unwrap_or(image);
            let parts = image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((image, ""));
            [parts.0, parts.1].map(Value::from)
        };
        let ([name, _], [new_name, tag]) = (split(old), split(new));
        outer.list_mut(&["images"]).push(map([("name", name), ("newName", new_name), ("newTag", tag)]));
    }
    let wrapper = (outer.entries().len() > 1).then_some(outer);
    has_only_keys(settings, &KUSTOMIZE_KEYS.join(" "))
        .then(|| Kustomization { wrapper, ..Kustomization::of(directory) })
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
    walk(directory, &mut |path, _| {
        has_jsonnet |= path.extension().is_some_and(|it| it == "jsonnet");
        !has_jsonnet
    });
    (!files.is_empty() && !has_jsonnet).then(|| files.into_iter().map(|(index, _)| Content::File(index)).collect())
}
