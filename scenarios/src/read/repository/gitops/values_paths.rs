//! Resolves the `valueFiles` of an Argo CD Application, with their variables and patterns.
//!
//! Source: argoproj/argo-cd, `getResolvedValueFiles` in `reposerver/repository/repository.go`.

use super::{Context, Repositories};
use crate::read::repository::folder::normalized;
use crate::read::repository::render::{Chart, ValuesSource};
use crate::read::repository::walk::Found;
use crate::tables::manifests::value::Value;
use glob::{MatchOptions, Pattern};
use std::path::{Path, PathBuf};

/// The variables that only the running controller knows.
const UNKNOWN_VARIABLES: [&str; 2] = ["ARGOCD_APP_REVISION", "KUBE_"];

/// Argo CD's build environment.
pub(super) struct Variables<'v> {
    pub application: &'v Value,
    pub source: &'v Value,
}

impl Variables<'_> {
    /// Replaces `$NAME` and `${NAME}`. An unset variable is empty, and `$$` is a dollar sign.
    pub fn expand(&self, mut text: &str) -> String {
        let mut result = String::new();
        while let Some((before, rest)) = text.split_once('$') {
            result += before;
            let length = rest.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(rest.len());
            let (name, after) =
                rest.strip_prefix('{').and_then(|it| it.split_once('}')).unwrap_or(rest.split_at(length));
            text = if name.is_empty() { after.strip_prefix('$').unwrap_or(after) } else { after };
            result += if name.is_empty() { "$" } else { self.value_of(name) };
        }
        result + text
    }

    fn value_of(&self, name: &str) -> &str {
        let spec = self.application.get("spec");
        match name.strip_prefix("ARGOCD_APP_").unwrap_or_default() {
            "NAME" => self.application.name(),
            "NAMESPACE" => spec.at_path(&["destination", "namespace"]).text(),
            "PROJECT_NAME" => spec.get("project").text(),
            "SOURCE_PATH" => self.source.get("path").text(),
            "SOURCE_TARGET_REVISION" => self.source.get("targetRevision").text(),
            _ if UNKNOWN_VARIABLES.iter().any(|it| name.starts_with(it)) || name.ends_with("_REPO_URL") => "unknown",
            _ => "",
        }
    }
}

/// Returns the values files in Helm's order. `references` are the `ref` names of the Application's sources, each with its
/// repository. Returns
/// `None` if a file is in another repository.
pub(super) fn resolve(
    helm: &Value,
    chart: &Chart,
    variables: &Variables<'_>,
    (references, repositories): (&[(String, String)], &Repositories),
    context: &Context<'_>,
) -> Option<Vec<ValuesSource>> {
    let (mut values, mut paths) = (Vec::new(), Vec::new());
    let ignores_missing = helm.get("ignoreMissingValueFiles").text() == "true";
    for name in helm.get("valueFiles").items().iter().map(Value::text) {
        if name.contains("://") || UNKNOWN_VARIABLES.iter().any(|it| name.contains(it)) {
            let source =
                if name.contains("://") { "a URL" } else { "a file that is named after a revision or a version" };
            values.push(ValuesSource::Unknown(source.to_owned()));
            continue;
        }
        let name = match borrowed_path(name, references) {
            // A file that is missing here, or that any repository may have, does not show what the lender has.
            Some((repository, path)) if !repositories.lends(repository, &variables.expand(path), context) => {
                values.push(ValuesSource::Unknown(format!("the repository {repository}")));
                continue;
            }
            Some((_, path)) => format!("/{}", variables.expand(path)),
            None => variables.expand(name),
        };
        // The part before the first pattern.
        let fixed = name.find(['*', '?', '[']).map_or(name.len(), |at| name[..at].rfind('/').map_or(0, |at| at + 1));
        let start = match name.starts_with('/') {
            true => context.find(&name[..fixed]),
            false if chart.pull_command.is_some() => continue,
            false => Some(normalized(&chart.directory.join(&name[..fixed]))),
        };
        match start {
            Some(start) if fixed < name.len() => {
                let matches = matching_files(&start, &name[fixed..], context)?;
                let missing = (matches.is_empty() && !ignores_missing).then(|| start.join(&name[fixed..]));
                paths.extend(matches.into_iter().chain(missing).map(|path| (path, false)));
            }
            Some(path) if path.exists() || !ignores_missing => paths.push((path, true)),
            None if !ignores_missing => return None,
            _ => {}
        }
    }
    // A file counts once, and where it is named if a pattern matches it too.
    for (at, (path, is_named)) in paths.iter().enumerate() {
        let is_named_anywhere = paths.iter().any(|it| it.1 && it.0 == *path);
        if *is_named == is_named_anywhere && !paths[..at].contains(&paths[at]) {
            values.push(ValuesSource::File(path.clone()));
        }
    }
    Some(values)
}

/// Returns the repository and the path of a file such as `$values/prod.yaml`.
pub(super) fn borrowed_path<'t>(name: &'t str, references: &'t [(String, String)]) -> Option<(&'t str, &'t str)> {
    let (reference, path) = name.strip_prefix('$')?.split_once('/')?;
    Some((&references.iter().find(|it| it.0 == reference)?.1, path))
}

fn matching_files(directory: &Path, pattern: &str, context: &Context<'_>) -> Option<Vec<PathBuf>> {
    let (pattern, mut found) = (Pattern::new(pattern).ok()?, Vec::new());
    let options = MatchOptions { require_literal_separator: true, ..MatchOptions::new() };
    if context.folder.may_read(directory) {
        context.folder.walk(directory, &mut |path, kind| {
            let is_match = path.strip_prefix(directory).is_ok_and(|it| pattern.matches_path_with(it, options));
            found.extend((is_match && matches!(kind, Found::File | Found::ForbiddenLink)).then(|| path.to_owned()));
            context.folder.may_read(path)
        });
    }
    // A directory's own files come before those of its subdirectories.
    found.sort_by_key(|path| (path.parent().map(Path::to_owned), path.clone()));
    Some(found)
}
