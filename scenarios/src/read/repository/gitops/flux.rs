//! The sources of Flux's Kustomizations and HelmReleases. Source: the API references of fluxcd/kustomize-controller and
//! fluxcd/helm-controller.

use super::{Content, Context, Repositories, Target, non_empty, wrapper};
use crate::read::repository::file_role::Role;
use crate::read::repository::folder::{CHART_FILE, kustomization_file, parent};
use crate::read::repository::render::{Chart, Kustomization, Source, ValuesSource, Variables};
use crate::tables::manifests::value::Value;
use std::path::{Path, PathBuf};

/// The start of the name of a source, which no part of a URL has.
pub(super) const SOURCE_PREFIX: &str = "flux/";
const KUSTOMIZATION_KEYS: &str = "patches images components namePrefix nameSuffix";

/// Returns the source and the path of a release.
pub(super) fn path(release: &Value) -> Option<(String, String)> {
    let (settings, key) = match release.kind() {
        "Kustomization" => (release.get("spec"), "path"),
        "HelmRelease" => (release.at_path(&["spec", "chart", "spec"]), "chart"),
        _ => return None,
    };
    let source = settings.get("sourceRef");
    // Teams also publish their own repository as an OCI artifact.
    let is_repository = source.kind() != "HelmRepository" && (key == "path" || source.kind() == "GitRepository");
    let path = non_empty(settings.get(key)).or((name_of(source) == "flux-system").then(|| ".".to_owned()))?;
    is_repository.then(|| (format!("{SOURCE_PREFIX}{}", name_of(source)), path))
}

fn name_of(reference: &Value) -> &str {
    reference.get("name").text()
}

fn directory_of(release: &Value, context: &Context<'_>, repositories: &Repositories) -> Option<PathBuf> {
    let (source, path) = path(release)?;
    // `flux bootstrap` gives this name to the repository itself. Others often deploy the root of theirs.
    let is_own = source == format!("{SOURCE_PREFIX}flux-system")
        || repositories.is_this(&source, &path) && !path.trim_matches(['.', '/']).is_empty();
    context.find(&path).filter(|it| it.is_dir() && is_own)
}

pub(super) fn add_kustomization(
    release: &Value,
    context: &Context<'_>,
    repositories: &Repositories,
    targets: &mut Vec<Target>,
) -> Option<()> {
    let (spec, directory) = (release.get("spec"), directory_of(release, context, repositories)?);
    if ["patchesStrategicMerge", "patchesJson6902"].iter().any(|key| spec.get(key).exists()) {
        return None;
    }
    let mut parts: Vec<(&Path, Option<usize>)> = vec![(&directory, None)];
    // Without a kustomization, Flux takes every manifest and every outermost kustomization below the path.
    if kustomization_file(&directory).is_none() {
        let inner = context.listing.with_role(&Role::Kustomization).map(|it| parent(&it.path));
        let inner = Vec::from_iter(inner.filter(|it| it.starts_with(&directory)));
        parts = context.manifests_in(&directory)?.into_iter().map(|(index, path)| (path, Some(index))).collect();
        parts.extend(inner.iter().map(|path| (*path, None)));
        parts.retain(|(path, _)| !inner.iter().any(|outer| path.starts_with(outer) && path != outer));
    }
    let resources =
        parts.iter().map(|(path, _)| format!("./{}", path.strip_prefix(&directory).unwrap_or(path).display()));
    let mut outer = wrapper(resources.map(Value::Text).collect(), spec, KUSTOMIZATION_KEYS);
    if let Some(namespace) = non_empty(spec.get("targetNamespace")) {
        outer.set(&["namespace"], &*namespace);
    }
    let variables = spec.get("postBuild").exists().then(|| variables_of(spec.get("postBuild"), context));
    let mut add = |content| targets.push(Target { release: release.name().to_owned(), namespace: None, content });
    if outer.entries().len() > 1 || variables.is_some() {
        add(Content::Rendered(Source::Kustomization(Kustomization {
            directory: directory.clone(),
            wrapper: Some(outer),
            variables,
        })));
    } else {
        for (path, index) in &parts {
            add(index.map_or_else(|| Content::Rendered(Source::Kustomization(Kustomization::of(path))), Content::File));
        }
    }
    (!parts.is_empty()).then_some(())
}

fn config_map<'c>(reference: &Value, context: &Context<'c>) -> Option<&'c Value> {
    let mut maps = context.config_maps.iter().filter(|_| reference.kind() == "ConfigMap");
    maps.find(|it| it.name() == name_of(reference)).map(|it| it.get("data"))
}

fn variables_of(post_build: &Value, context: &Context<'_>) -> Variables {
    let maps = post_build.get("substituteFrom").items().iter().filter_map(|it| config_map(it, context));
    let entries = maps.chain([post_build.get("substitute")]).flat_map(Value::entries);
    let unknown = post_build.get("substituteFrom").items().iter().find(|it| config_map(it, context).is_none());
    Variables {
        known: entries.map(|(name, value)| (name.clone(), value.text().to_owned())).collect(),
        unknown_source: unknown.map(|it| format!("{} {}", it.kind(), name_of(it))),
    }
}

pub(super) fn add_helm_release(
    release: &Value,
    context: &Context<'_>,
    repositories: &Repositories,
    targets: &mut Vec<Target>,
) -> Option<()> {
    let spec = release.get("spec");
    let directory = directory_of(release, context, repositories)
        .filter(|it| it.join(CHART_FILE).is_file() && !spec.get("postRenderers").exists())?;
    let mut values = Vec::new();
    for name in spec.at_path(&["chart", "spec", "valuesFiles"]).items().iter().map(Value::text) {
        values.push(ValuesSource::File(context.find(name).unwrap_or_else(|| directory.join(name))));
    }
    for reference in spec.get("valuesFrom").items() {
        let key = non_empty(reference.get("valuesKey")).unwrap_or_else(|| "values.yaml".to_owned());
        let text = config_map(reference, context).and_then(|data| non_empty(data.get(&key)));
        values.extend(match (text, non_empty(reference.get("targetPath"))) {
            (Some(text), None) => Some(ValuesSource::Inline(text)),
            (Some(text), Some(path)) => {
                Some(ValuesSource::Set { assignment: format!("{path}={text}"), is_string: false })
            }
            // A single value from a Secret is a credential.
            (None, Some(_)) if reference.kind() == "Secret" => None,
            (None, _) => Some(ValuesSource::Unknown(format!("{} {}", reference.kind(), name_of(reference)))),
        });
    }
    values.extend(spec.get("values").exists().then(|| ValuesSource::Inline(spec.get("values").to_block_yaml())));
    let target = non_empty(spec.get("targetNamespace"));
    let default_name =
        target.as_ref().map_or_else(|| release.name().to_owned(), |it| format!("{it}-{}", release.name()));
    let namespace = target.or(non_empty(release.at_path(&["metadata", "namespace"])));
    let chart = Chart {
        directory,
        release: non_empty(spec.get("releaseName")).unwrap_or(default_name),
        namespace: namespace.clone(),
        values,
    };
    targets.push(Target {
        release: release.name().to_owned(),
        namespace,
        content: Content::Rendered(Source::Chart(chart)),
    });
    Some(())
}
