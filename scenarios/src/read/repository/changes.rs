//! Finds what two checkouts differ in that the input of no environment shows.

use super::Repository;
use super::conflicts::{Siblings, conflicts};
use super::environment_file::ENVIRONMENT_FILE;
use super::file_role::{Role, start_of};
use super::folder::{normalized, parent};
use super::listing::File;
use super::render::{Kustomization, Settings, Source};
use super::roots::is_named_as_base;
use super::unit::Unit;
use super::values_files::has_keys_of_a_chart;
use crate::read::files::UNSTREAMED_FILE_BYTES_MAX;
use crate::read::terraform::path_without_secrets;
use crate::text::source;
use crate::text::yaml::parse_documents;
use ekssim_terraform::is_configuration_file;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{Digest, SortedMap, SortedSet};
use std::path::{Path, PathBuf};

const OF_OTHER_ROOT: &str = "and no root module with a cluster uses it. Compare its plan";

/// A path in any checkout: the position of its directory argument, and the path from there.
type Name = (usize, PathBuf);

impl Repository<'_> {
    fn name_of(&self, folder: usize, path: &Path) -> Name {
        (folder, self.listing.folders[folder].relative(path))
    }

    /// Returns bytes that change whenever a file does. For a small file in the repository, they are its own.
    fn bytes_of(&self, (folder, path): &Name) -> Option<Vec<u8>> {
        let folder = self.listing.folders.get(*folder)?;
        let path = folder.root.join(path);
        if !folder.may_read(&path) && !(path.is_symlink() && folder.may_follow(&path)) {
            return Some(path.read_link().ok()?.into_os_string().into_encoded_bytes());
        }
        if path.metadata().ok().filter(|it| it.is_file())?.len() > UNSTREAMED_FILE_BYTES_MAX {
            return Some(source::digest_of(&path)?.to_string().into_bytes());
        }
        std::fs::read(path).ok()
    }

    fn deployed_units(&self) -> impl Iterator<Item = &Unit> {
        let is_deployed = |index: &usize| self.environments.all.iter().any(|it| it.members.contains(index));
        (0..self.units.len()).filter(is_deployed).map(|index| &self.units[index])
    }

    /// Returns the files that may change a cluster, and whose effect no environment shows in full, with the reason.
    fn unjudged_files(&self) -> SortedMap<Name, &'static str> {
        let (mut judged, mut unjudged) = (SortedSet::new(), SortedMap::new());
        for unit in self.deployed_units() {
            judged.extend(unit.files());
            if unit.rendered().is_some_and(|it| it.gap.is_some()) || unit.pull_command().is_some() {
                unjudged.extend(
                    unit.files()
                        .into_iter()
                        .map(|path| (self.name_of(unit.folder, path), "and it was not rendered in full")),
                );
            }
        }
        for environment in &self.environments.all {
            for [earlier, _] in conflicts(&self.units, &environment.members, Siblings::Alternatives) {
                let unit = &self.units[earlier];
                unjudged.insert(self.name_of(unit.folder, &unit.file), "and another file replaces some of its objects");
            }
        }
        let files = || self.listing.files.iter().chain(self.listing.closed_files.iter().map(|it| &it.file));
        let has_charts = self.listing.with_role(&Role::Chart).next().is_some();
        let has_terraform = self.units.iter().any(|it| it.source_root().is_some())
            || files().any(|it| it.role == Role::TerraformSource { defines_cluster: true });
        let unread = self.texts_of_unread_releases();
        let reason = |file: &File| match &file.role {
            Role::IgnoreFile => Some("and what it excludes is not compared"),
            Role::TerraformSource { .. } if has_terraform => Some(OF_OTHER_ROOT),
            Role::OtherYaml if has_charts && has_keys_of_a_chart(&self.listing, file) => {
                Some("and no chart was rendered with it")
            }
            Role::Chart | Role::Kustomization | Role::Helmfile | Role::Skipped(DiagnosticKind::UnreadFile, _) => {
                Some("and it was not read")
            }
            role if role.is_input() => Some("and it was not read"),
            _ if has_terraform && self.terraform.others.iter().any(|it| it.files.contains(&file.path)) => {
                Some(OF_OTHER_ROOT)
            }
            Role::Other | Role::OtherYaml if self.may_feed_unread_release(file, &unread) => {
                Some("and a release that was not read may use it")
            }
            _ => None,
        };
        for file in files().filter(|file| !judged.contains(&file.path)) {
            unjudged.extend(reason(file).map(|reason| (self.name_of(file.folder, &file.path), reason)));
            if file.role == Role::Chart {
                self.listing.folders[file.folder].walk(&file.path.with_file_name("templates"), &mut |path, _| {
                    unjudged.insert(self.name_of(file.folder, path), "and it was not read");
                    true
                });
            }
        }
        unjudged
    }

    /// Returns the digests of the root modules without a cluster that use a file, or the module that it belongs to.
    fn digests_of_users(&self, (folder, path): &Name) -> Vec<Option<Digest>> {
        let Some(file) = self.listing.folders.get(*folder).map(|it| it.root.join(path)) else { return Vec::new() };
        let is_same = |used: &PathBuf| {
            *used == file
                || is_configuration_file(used) && is_configuration_file(&file) && parent(used) == parent(&file)
        };
        self.terraform.others.iter().filter(|it| it.files.iter().any(is_same)).map(|it| it.digest).collect()
    }

    /// Returns the text that defines each release which could not be followed to its files.
    fn texts_of_unread_releases(&self) -> Vec<String> {
        let is_unread = |unit: &&Unit| unit.contents.releases.len() > unit.resolved_releases.len();
        let text = |unit: &Unit| match unit.rendered().and_then(|it| it.text.as_ref()) {
            Some(text) => text.to_string(),
            None => start_of(&unit.file, 1 << 20),
        };
        self.deployed_units().filter(is_unread).map(text).collect()
    }

    /// Whether such a release names the top directory of a file, or the file is beside or below a helmfile.
    fn may_feed_unread_release(&self, file: &File, releases: &[String]) -> bool {
        let (_, path) = self.name_of(file.folder, &file.path);
        let top = path.iter().next().unwrap_or_default().to_string_lossy();
        let is_named = releases.iter().any(|text| text.contains(&*top));
        let has_helmfile = self.listing.with_role(&Role::Helmfile).any(|it| file.path.starts_with(parent(&it.path)));
        !top.starts_with('.') && path.extension().is_none_or(|it| it != "md") && (is_named || has_helmfile)
    }

    /// Returns the output of a kustomization by itself, and that of the deployed units that use it.
    fn outputs_with(&self, (folder, path): &Name) -> Option<[String; 2]> {
        let folder = self.listing.folders.get(*folder)?;
        let file = normalized(&folder.root.join(path));
        let own =
            self.renderer.render(&Source::Kustomization(Kustomization::of(parent(&file))), Settings::of(folder)).text?;
        let users = self.deployed_units().filter_map(Unit::rendered).filter(|it| it.files.contains(&file));
        Some([own.to_string(), Vec::from_iter(users.filter_map(|it| it.text.as_deref())).join("---\n")])
    }

    /// Returns the kustomizations with an edit that all their users override. No file shows whether one of them is
    /// also deployed by itself.
    fn overridden_edits(&self, after: &Repository<'_>) -> Vec<Name> {
        let used = SortedSet::from_iter(after.deployed_units().flat_map(Unit::files));
        let mut overridden = Vec::new();
        for file in after.listing.with_role(&Role::Kustomization).filter(|it| used.contains(&it.path)) {
            let (directory, name) = (parent(&file.path), after.name_of(file.folder, &file.path));
            if is_named_as_base(directory) || after.deployed_units().any(|it| it.file == file.path) {
                continue;
            }
            let parts = Source::Kustomization(Kustomization::of(directory)).files(&after.listing.folders[file.folder]);
            let mut parts = parts.iter().map(|path| after.name_of(file.folder, path));
            if parts.any(|part| self.bytes_of(&part) != after.bytes_of(&part))
                && let [Some(old), Some(new)] = [self, after].map(|side| side.outputs_with(&name))
            {
                let [own, shown] = [0, 1].map(|at| changed_lines(&old[at], &new[at]));
                if own.iter().any(|(line, count)| shown.get(line).is_none_or(|it| it < count)) {
                    overridden.push(name);
                }
            }
        }
        overridden
    }

    /// Returns the entries of the environment file that keep something from being read without a warning.
    fn stated_omissions(&self) -> SortedSet<(&str, String)> {
        let mut all = SortedSet::new();
        for stated in self.file.iter().flat_map(|file| &file.environments) {
            let destinations = (!stated.destinations.is_empty()).then(|| stated.destinations.join("\n"));
            let entries = stated.exclusions.patterns().chain(stated.skipped_releases.clone()).chain(destinations);
            all.extend(entries.map(|entry| (stated.name.as_str(), entry)));
        }
        all
    }

    /// Returns the subject and the reason of each change from `self` to `after` that no environment shows.
    pub(crate) fn unjudged_changes(&self, after: &Repository<'_>) -> Vec<(String, String)> {
        let mut changes = Vec::new();
        let mut unjudged = self.unjudged_files();
        unjudged.extend(after.unjudged_files());
        for (name, reason) in unjudged {
            let users = [self, after].map(|side| side.digests_of_users(&name));
            if reason == OF_OTHER_ROOT && users[0] == users[1] && !users[0].is_empty() && !users[0].contains(&None) {
                continue;
            }
            let [old, new] = [self, after].map(|side| side.bytes_of(&name));
            let edited = old.as_ref().zip(new.as_ref()).and_then(|(old, new)| edited_values(&name.1, [old, new]));
            let place =
                edited.as_ref().map(|it| format!(" in {}", short_list(it, 3, ListStyle::And))).unwrap_or_default();
            if old != new {
                changes.push((name.1.display().to_string(), format!("changed{place}, {reason}")));
            }
        }
        if !after.stated_omissions().is_subset(&self.stated_omissions()) {
            changes
                .push((ENVIRONMENT_FILE.to_owned(), "changed, and what it now leaves out is not compared".to_owned()));
        }
        for (_, file) in self.overridden_edits(after) {
            let reason =
                "changed, and what builds on it overrides the edit. If it is deployed too, compare its own path";
            changes.push((file.display().to_string(), reason.to_owned()));
        }
        // What nothing includes any more looks like a new root, which would hide its removal.
        let roots = |side: &Repository<'_>| -> SortedSet<Name> {
            side.deployed_units()
                .filter(|it| it.parent.is_none() && it.source_root().is_none())
                .map(|it| side.name_of(it.folder, &it.file))
                .collect()
        };
        let used = SortedSet::from_iter(
            self.deployed_units()
                .filter(|_| after.file.is_none())
                .flat_map(|unit| unit.files().into_iter().map(|path| self.name_of(unit.folder, path))),
        );
        for name in roots(after).difference(&roots(self)).filter(|name| used.contains(*name)) {
            changes.push((
                name.1.display().to_string(),
                "no longer deployed by anything, and assumed to be applied by itself".to_owned(),
            ));
        }
        changes
    }
}

/// Returns the paths of the values in which two versions of a YAML document differ, if there are any.
fn edited_values(path: &Path, versions: [&Vec<u8>; 2]) -> Option<Vec<String>> {
    let is_yaml = versions[0] != versions[1] && path.extension().is_some_and(|it| it == "yaml" || it == "yml");
    let [old, new] = versions.map(|bytes| {
        let mut roots = parse_documents(path, std::str::from_utf8(bytes).ok().filter(|_| is_yaml)?).ok()?.roots;
        roots.pop().filter(|_| roots.is_empty())
    });
    let paths = SortedSet::from_iter(old?.paths_that_differ(&new?).iter().map(|it| path_without_secrets(it)));
    Some(Vec::from_iter(paths)).filter(|it| !it.is_empty())
}

/// Returns how many times each line is added to an object, or removed. Overlays rewrite names and image tags as a rule.
fn changed_lines<'t>(old: &'t str, new: &'t str) -> SortedMap<(&'t str, bool), i64> {
    let mut by_object: SortedMap<_, i64> = SortedMap::new();
    for (text, sign) in [(old, -1), (new, 1)] {
        for document in text.split("\n---\n") {
            let object = ["kind:", "  name:"].map(|key| document.lines().find(|line| line.starts_with(key)));
            for line in document.lines().map(|line| line.trim_start_matches([' ', '-'])) {
                *by_object.entry((object, line)).or_default() += sign;
            }
        }
    }
    let mut counts: SortedMap<_, i64> = SortedMap::new();
    for ((_, line), count) in by_object {
        if count != 0 && !["name:", "namespace:", "image:"].iter().any(|key| line.starts_with(key)) {
            *counts.entry((line, count > 0)).or_default() += count.abs();
        }
    }
    counts
}
