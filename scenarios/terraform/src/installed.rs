//! Finds the modules that `terraform get` or `terraform init` has put in `.terraform/modules`.

use crate::sources::Sources;
use serde_json::Value as Json;
use std::path::{Path, PathBuf};

pub(crate) struct InstalledModules {
    root: PathBuf,
    /// The entries of `modules.json`, if there is one.
    manifest: Option<Vec<Json>>,
}

impl InstalledModules {
    pub fn of(root: &Path, sources: &mut Sources) -> InstalledModules {
        let manifest = sources.read(&root.join(".terraform/modules/modules.json")).ok().map(|(text, _)| {
            let json: Json = serde_json::from_str(&text).unwrap_or_default();
            json["Modules"].as_array().cloned().unwrap_or_default()
        });
        InstalledModules { root: root.to_owned(), manifest }
    }

    pub fn has_manifest(&self) -> bool {
        self.manifest.is_some()
    }

    /// Returns the directory of a module call, such as `eks.kms`. A copy of another source or version is not used.
    pub fn directory(&self, key: &str, source: &str, constraint: Option<&str>) -> Option<PathBuf> {
        let Some(manifest) = &self.manifest else {
            let address = source.rsplit("://").next()?.split('?').next()?;
            let subdirectory = address.split_once("//").map_or("", |(_, inner)| inner);
            return Some(self.root.join(".terraform/modules").join(key).join(subdirectory));
        };
        let fits = |entry: &&Json| {
            entry["Source"].as_str().is_some_and(|it| package_of(it) == package_of(source))
                && entry["Version"].as_str().zip(constraint).is_none_or(|(version, it)| satisfies(version, it))
        };
        let entry = manifest.iter().filter(fits).max_by_key(|entry| entry["Key"] == key)?;
        Some(self.root.join(entry["Dir"].as_str()?.replace('\\', "/")))
    }
}

/// Returns the words of a source without those that Terraform adds when it completes the address.
fn package_of(source: &str) -> Vec<&str> {
    let is_added = |word: &str| ["", "git", "https", "ssh", "s3"].contains(&word) || word.starts_with("registry.");
    let words = source.split(['/', ':', '@', '?']).flat_map(|it| it.split("%2F")).map(|it| it.trim_end_matches(".git"));
    words.filter(|word| !is_added(word)).collect()
}

fn satisfies(version: &str, constraints: &str) -> bool {
    let numbers = |text: &str| -> Vec<u64> {
        let release = text.trim().trim_start_matches('v').split(['-', '+']).next().unwrap_or_default();
        release.split('.').filter_map(|it| it.parse().ok()).take(3).collect()
    };
    let padded = |numbers: &[u64]| [0, 1, 2].map(|at| numbers.get(at).copied().unwrap_or(0));
    let version = padded(&numbers(version));
    constraints.split(',').map(str::trim).all(|constraint| {
        let operand = constraint.trim_start_matches(['~', '>', '<', '=', '!']);
        let bound = numbers(operand);
        let (order, fixed) = (version.cmp(&padded(&bound)), bound.len().saturating_sub(1));
        match &constraint[..constraint.len() - operand.len()] {
            "~>" => order.is_ge() && version[..fixed] == bound[..fixed],
            ">=" => order.is_ge(),
            "<=" => order.is_le(),
            ">" => order.is_gt(),
            "<" => order.is_lt(),
            "!=" => order.is_ne(),
            _ => order.is_eq(),
        }
    })
}
