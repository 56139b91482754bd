//! Says which of the user's files describe the cluster, which commands would complete them, and what is guessed about them.

use super::{Overrides, ScenarioSource};
use crate::tables::tree::Item;
use sim_eks::objects::{Diagnostic, Guess, InputOrigin};
use std::path::{Component, Path};

/// `diagnostics` are those that the model has kept.
pub(super) fn describe(source: &ScenarioSource, overrides: &Overrides<'_>, diagnostics: &[Diagnostic]) -> InputOrigin {
    let mut commands = Vec::new();
    for imported in overrides.imported.iter().flat_map(|it| it.with_commands) {
        if diagnostics.iter().any(|it| (&it.field, &it.text) == (&imported.field, &imported.text)) {
            let new = Vec::from_iter(imported.commands.iter().filter(|it| !commands.contains(*it)).cloned());
            commands.extend(new);
        }
    }
    let has_files = overrides.imported.is_some() || overrides.eksctl_path.is_some();
    let guesses = diagnostics.iter().filter_map(Guess::of).collect();
    InputOrigin { cluster_files: has_files.then(|| cluster_files(source, overrides)), commands, guesses }
}

fn cluster_files(source: &ScenarioSource, overrides: &Overrides<'_>) -> Vec<String> {
    if !overrides.replaces_cluster {
        let is_own = !source.is_built_in() && source.converted.is_none() && source.file.is_file();
        return Vec::from_iter(is_own.then(|| name_of(&source.file)));
    }
    let mut paths = Vec::from_iter(overrides.eksctl_path);
    if let Some(imported) = overrides.imported.filter(|_| !overrides.is_what_if) {
        let cluster = imported.tables.get("cluster");
        let items = [cluster.and_then(|it| it.get("name")).or(cluster), imported.tables.get("observed_nodes")];
        let file_of = |item: &Item| imported.files.get((item.line.file as usize).checked_sub(1)?);
        paths.extend(items.into_iter().flatten().filter_map(file_of).map(|it| it.as_path()));
    }
    let mut names = Vec::from_iter(paths.into_iter().map(name_of));
    names.dedup();
    names
}

/// A record stores no path outside the working directory.
fn name_of(path: &Path) -> String {
    let is_inside = path.components().all(|it| matches!(it, Component::Normal(_) | Component::CurDir));
    let shown =
        if is_inside { path.strip_prefix(".").unwrap_or(path) } else { path.file_name().map_or(path, Path::new) };
    // The file stands for its root module.
    match shown.parent().filter(|it| it.file_name().is_some() && shown.extension().is_some_and(|it| it == "tf")) {
        Some(module) => format!("{}/", module.display()),
        None => shown.display().to_string(),
    }
}
