//! Generates the Applications of an ApplicationSet, for the generators whose parameters are in the repository: `list`,
//! `git`, and a `matrix` of those. A template may only insert parameters.

use super::Context;
use crate::read::repository::folder::{file_name, parent};
use crate::read::repository::walk::Found;
use crate::tables::manifests::value::Value;
use crate::text::source;
use crate::text::yaml::parse_documents;
use glob::{MatchOptions, Pattern};
use sim_kernel::SortedMap;
use std::path::{Path, PathBuf};

const APPLICATIONS_MAX: usize = 1_000;

type Parameters = SortedMap<String, String>;

/// Returns the Applications, and whether they are all.
pub(super) fn generate(set: &Value, context: &Context<'_>) -> (Vec<Value>, bool) {
    let (mut applications, mut is_complete) = (Vec::new(), !set.at_path(&["spec", "templatePatch"]).exists());
    for generator in set.at_path(&["spec", "generators"]).items() {
        let all = parameters_of(generator, &Parameters::new(), context)
            .filter(|it| !it.is_empty() && it.len() <= APPLICATIONS_MAX);
        is_complete &= all.is_some();
        for parameters in all.into_iter().flatten() {
            let mut application = fill(set.at_path(&["spec", "template"]), &parameters);
            let used: [&[&str]; 3] = [&["spec", "source"], &["spec", "sources"], &["spec", "destination", "namespace"]];
            if used.iter().any(|path| application.at_path(path).to_flow_yaml(true).contains("{{")) {
                is_complete = false;
                continue;
            }
            if application.name().contains("{{") {
                application.set(&["metadata", "name"], set.name());
            }
            applications.push(application);
        }
    }
    (applications, is_complete)
}

fn parameters_of(generator: &Value, outer: &Parameters, context: &Context<'_>) -> Option<Vec<Parameters>> {
    let [(kind, settings)] = generator.entries() else { return None };
    let settings = fill(settings, outer);
    let with = |value: &Value| {
        let mut parameters = outer.clone();
        flatten("", value, &mut parameters);
        parameters
    };
    match kind.as_str() {
        _ if settings.get("template").exists() => None,
        "list" => Some(settings.get("elements").items().iter().map(with).collect()),
        // The clusters are unknown, which does not matter unless the source uses their parameters.
        "clusters" => Some(vec![outer.clone()]),
        "git" => {
            let is_of_files = settings.get("files").exists();
            let mut all = Vec::new();
            for (root, path) in
                matching_paths(settings.get(if is_of_files { "files" } else { "directories" }), is_of_files, context)?
            {
                let mut parameters = outer.clone();
                if is_of_files {
                    let text = source::read(&path, 1, "parameters").ok()?;
                    parameters = with(&Value::from(parse_documents(&path, &text).ok()?.roots.first()?));
                    parameters.insert("path.filename".to_owned(), file_name(&path));
                }
                add_path(if is_of_files { parent(&path) } else { &path }.strip_prefix(root).ok()?, &mut parameters);
                all.push(parameters);
            }
            Some(all)
        }
        "matrix" => {
            let [first, second] = settings.get("generators").items() else { return None };
            let mut all = Vec::new();
            for parameters in parameters_of(first, outer, context)? {
                all.extend(parameters_of(second, &parameters, context).filter(|_| all.len() <= APPLICATIONS_MAX)?);
            }
            Some(all)
        }
        _ => None,
    }
}

/// Returns each path that the patterns select, with the root to which they are relative.
fn matching_paths(patterns: &Value, is_of_files: bool, context: &Context<'_>) -> Option<Vec<(PathBuf, PathBuf)>> {
    let options = MatchOptions {
        require_literal_separator: !is_of_files,
        require_literal_leading_dot: true,
        ..MatchOptions::new()
    };
    let (mut found, mut excluded) = (Vec::new(), Vec::new());
    for item in patterns.items() {
        let text = item.get("path").text().trim_start_matches("./");
        let pattern = Pattern::new(text).ok()?;
        let start = Vec::from_iter(
            parent(Path::new(text)).iter().take_while(|it| !it.to_string_lossy().contains(['*', '?', '['])),
        );
        let Some(directory) = context.find(&PathBuf::from_iter(&start).to_string_lossy()) else { continue };
        let root = directory.ancestors().nth(start.len())?;
        let list = if item.get("exclude").text() == "true" { &mut excluded } else { &mut found };
        context.folder.walk(&directory, &mut |path, kind| {
            let is_inside = context.folder.may_read(path);
            if is_inside
                && matches!(kind, Found::File) == is_of_files
                && path.strip_prefix(root).is_ok_and(|it| pattern.matches_path_with(it, options))
            {
                list.push((root.to_owned(), path.to_owned()));
            }
            is_inside
        });
    }
    found.retain(|entry| !excluded.contains(entry) && !context.listing.is_excluded(&entry.1));
    Some(found)
}

fn add_path(path: &Path, parameters: &mut Parameters) {
    let (whole, name) = (path.to_string_lossy().into_owned(), file_name(path));
    let normalized = name.to_lowercase().replace(|it: char| !it.is_ascii_alphanumeric() && it != '.', "-");
    let named = [
        ("path", whole.clone()),
        ("path.path", whole),
        ("path.basename", name),
        ("path.basenameNormalized", normalized),
    ];
    parameters.extend(named.map(|(key, value)| (key.to_owned(), value)));
    for (index, segment) in path.iter().enumerate() {
        for key in [format!("path[{index}]"), format!("index .path.segments {index}")] {
            parameters.insert(key, segment.to_string_lossy().into_owned());
        }
    }
}

fn flatten(prefix: &str, value: &Value, parameters: &mut Parameters) {
    for (key, value) in value.entries() {
        match value {
            Value::Map(_) => flatten(&format!("{prefix}{key}."), value, parameters),
            Value::List(_) => {}
            _ => _ = parameters.insert(format!("{prefix}{key}"), value.text().to_owned()),
        }
    }
}

/// Replaces `{{name}}` and `{{ .name }}`. Any other expression stays.
fn fill(value: &Value, parameters: &Parameters) -> Value {
    match value {
        Value::Text(text) => {
            let mut parts = text.split("{{");
            let mut filled = parts.next().unwrap_or_default().to_owned();
            for part in parts {
                let known = part
                    .split_once("}}")
                    .and_then(|(name, rest)| Some([parameters.get(name.trim().trim_start_matches('.'))?, rest]));
                filled.extend(known.unwrap_or(["{{", part]));
            }
            Value::Text(filled)
        }
        Value::List(items) => items.iter().map(|item| fill(item, parameters)).collect(),
        Value::Map(entries) => {
            Value::Map(entries.iter().map(|(key, value)| (key.clone(), fill(value, parameters))).collect())
        }
        other => other.clone(),
    }
}
