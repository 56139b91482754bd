//! Writes the environments that detection has found as the text of an [environment file](super::environment_file).

use super::Repository;
use super::cluster_facts::Description;
use super::clusters::on_clusters;
use super::environments::{DEFAULT, Environment, Members};
use super::file_role::Role;
use super::folder::{Folder, kustomization_file};
use super::listing::File;
use super::render::{Chart, Source};
use super::unit::{Origin, Unit};
use super::values_files::release_name;
use crate::read::terraform::TerraformAssignment;
use sim_kernel::SortedSet;
use std::path::{Path, PathBuf};

/// A directory is listed with exclusions if that is this much shorter than a list of its files.
const OWN_FILES_PER_EXCLUSION: usize = 2;
const HEADER: &str = "\
# What each environment of this repository is made of. ekssim reads this instead of guessing from names.
# Check each list, and add the values that a pipeline passes to Helm, as in set = { \"image.tag\" = \"1.2\" }.
# What Argo CD, Flux or Terraform deploys is followed from these paths, and needs no entry.
";

/// The text of an environment file, with the names of its environments.
pub struct Proposal {
    /// The text.
    pub text: String,
    /// The names, production first.
    pub names: Vec<String>,
}

impl Repository<'_> {
    /// Returns `None` if the only directory has neither a cluster nor workloads.
    pub(crate) fn proposal(&self) -> Option<Proposal> {
        let is_deployed = |unit: &Unit| unit.contents.may_have_workloads() || unit.cluster().is_some();
        let members = self.environments.all.iter().flat_map(|it| it.members.iter());
        let deployed_files = members.flat_map(|it| self.units[*it].files()).collect();
        let writer = Writer { repository: self, folder: self.listing.folders.first()?, deployed_files };
        let designs_only = self.units.iter().all(|it| it.file.extension().is_some_and(|it| it == "toml"));
        if designs_only || !self.units.iter().any(|it| is_deployed(it) || it.source_root().is_some()) {
            return None;
        }
        let (mut text, mut names) = (HEADER.to_owned(), Vec::new());
        let unused = writer.unused_files();
        if !unused.is_empty() {
            text += &format!("\n# No environment seems to use these.\n{}", list("exclude", &unused));
        }
        // Detection only assumes that directories without a conflict are on one cluster.
        let apart =
            Vec::from_iter(self.environments.together.iter().filter_map(|it| self.environments.find(&self.units, it)));
        for environment in if apart.is_empty() { &self.environments.all } else { &apart } {
            let name = if environment.name.is_empty() { DEFAULT } else { &environment.name };
            text += &format!("\n[environments.{}]\n{}", key(name), writer.environment(environment));
            names.push(name.to_owned());
        }
        Some(Proposal { text, names })
    }
}

struct Writer<'r> {
    repository: &'r Repository<'r>,
    folder: &'r Folder,
    /// The files of all environments.
    deployed_files: SortedSet<&'r PathBuf>,
}

impl Writer<'_> {
    fn path(&self, path: &Path) -> String {
        quoted(&self.folder.name(path).replace(std::path::MAIN_SEPARATOR, "/"))
    }

    fn paths(&self, paths: impl IntoIterator<Item = impl AsRef<Path>>) -> String {
        format!("[{}]", Vec::from_iter(paths.into_iter().map(|it| self.path(it.as_ref()))).join(", "))
    }

    fn pattern(&self, path: &Path) -> String {
        quoted(&format!("/{}", glob::Pattern::escape(&self.folder.name(path).replace(std::path::MAIN_SEPARATOR, "/"))))
    }

    /// Returns a pattern for each root that surely is not deployed. A doubtful one keeps its warning.
    fn unused_files(&self) -> Vec<String> {
        let (repository, mut patterns) = (self.repository, SortedSet::new());
        let all = &repository.environments.all;

        for (index, unit) in repository.units.iter().enumerate() {
            let is_doubtful = all.iter().any(|it| repository.may_be_deployed(index, it));
            if unit.parent.is_none()
                && !unit.is_fallback
                && !unit.is_unused_source
                && !self.deployed_files.contains(&unit.own_file())
                && !is_doubtful
            {
                patterns.insert(self.pattern(unit.own_file()));
            }
        }
        patterns.into_iter().collect()
    }

    fn environment(&self, Environment { members, .. }: &Environment) -> String {
        let units = &self.repository.units;
        let roots = Vec::from_iter(
            members.iter().map(|it| &units[*it]).filter(|it| it.parent.is_none() && !it.is_unused_source),
        );
        let describing =
            roots.iter().filter(|it| it.contents.is_eksctl || it.source_root().is_some_and(|it| it.is_of_cluster()));
        let cluster =
            describing.min_by_key(|it| it.cluster().map_or(Description::TerraformSource, |it| it.description));
        let mut text = cluster.map(|it| self.cluster(it)).unwrap_or_default();
        let used = SortedSet::from_iter(members.iter().flat_map(|it| units[*it].files()));
        let of_others = |it: &&File| !used.contains(&&it.path) && self.deployed_files.contains(&&it.path);
        let files = || self.repository.listing.files.iter();
        // The plain files, each with whether it is of this environment.
        let mut plain = Vec::new();
        for (index, unit) in
            units.iter().enumerate().filter(|(_, it)| it.parent.is_none() && matches!(it.origin, Origin::File(_)))
        {
            plain.push((&*unit.file, members.contains(&index)));
        }
        for file in files()
            .filter(of_others)
            .filter(|it| !it.path.ancestors().skip(1).any(|it| kustomization_file(it).is_some()))
        {
            if file.role == Role::Objects && plain.iter().all(|it| it.0 != file.path) {
                plain.push((&file.path, false));
            }
        }
        let sources = files().filter(of_others).filter(|it| matches!(it.role, Role::Chart | Role::Kustomization));
        plain.extend(sources.map(|it| (&*it.path, false)));
        let (mut terraform, mut overlays, mut charts, mut paths) =
            (Vec::new(), Vec::new(), Vec::new(), SortedSet::new());
        for unit in roots.iter().filter(|it| cluster.is_none_or(|cluster| !std::ptr::eq(**it, *cluster))) {
            match &unit.origin {
                Origin::Terraform(root) => terraform.push(self.root(&root.directory, &unit.var_files)),
                Origin::Rendered(Source::Chart(chart), _) => charts.push(self.chart(chart)),
                Origin::Rendered(source, _) => overlays.push(self.path(source.directory())),
                Origin::File(_) => _ = paths.insert(self.widest_path(&unit.file, &plain)),
            }
        }
        let sources = Vec::from_iter(roots.iter().filter_map(|it| it.source_root()));
        let mut directories = SortedSet::from_iter(sources.iter().map(|it| &it.directory));
        for neighbor in sources.iter().flat_map(|it| &it.neighbors).filter(|it| directories.insert(&it.directory)) {
            let files = neighbor.assignments.iter().filter_map(|it| match it {
                TerraformAssignment::FoundFile(path) => Some(path.clone()),
                _ => None,
            });
            terraform.push(self.root(&neighbor.directory, &Vec::from_iter(files)));
        }
        let foreign = plain.iter().filter(|(file, is_own)| !is_own && paths.iter().any(|it| file.starts_with(it)));
        let excluded = SortedSet::from_iter(foreign.map(|it| it.0));
        let paths = Vec::from_iter(paths.into_iter().map(|it| self.path(it)));
        for (key, items) in [("terraform", terraform), ("paths", paths), ("overlays", overlays), ("charts", charts)] {
            text += &list(key, &items);
        }
        text + &self.omissions(members, excluded)
    }

    fn root(&self, directory: &Path, var_files: &[PathBuf]) -> String {
        let files =
            if var_files.is_empty() { String::new() } else { format!(", var_files = {}", self.paths(var_files)) };
        format!("{{ path = {}{files} }}", self.path(directory))
    }

    fn cluster(&self, unit: &Unit) -> String {
        let Some(root) = unit.source_root() else { return format!("cluster = {}\n", self.path(&unit.file)) };
        let selector = root.selected_cluster().map(|it| format!("#{it}")).unwrap_or_default();
        let mut text = format!("cluster = {}\n", quoted(&(self.folder.name(&root.directory) + &selector)));
        if !unit.var_files.is_empty() {
            text += &format!("var_files = {}\n", self.paths(&unit.var_files));
        }
        text
    }

    fn chart(&self, chart: &Chart) -> String {
        let mut text = format!("{{ path = {}", self.path(&chart.directory));
        if chart.values_files().next().is_some() {
            text += &format!(", values = {}", self.paths(chart.values_files()));
        }
        if chart.release != release_name(&chart.directory) {
            text += &format!(", release = {}", quoted(&chart.release));
        }
        text + " }"
    }

    /// Returns the highest directory of a file in which most `plain` files are of this environment, so that new files in
    /// it count. The top directory would take in the files of any environment that is added later.
    fn widest_path<'p>(&self, file: &'p Path, plain: &[(&Path, bool)]) -> &'p Path {
        let is_mostly_own = |directory: &&Path| {
            let count = |is_own| plain.iter().filter(|it| it.1 == is_own && it.0.starts_with(directory)).count();
            kustomization_file(directory).is_none() && count(true) > OWN_FILES_PER_EXCLUSION * count(false)
        };
        let directories = file.ancestors().skip(1).take_while(|it| *it != self.folder.root);
        directories.filter(is_mostly_own).last().unwrap_or(file)
    }

    /// Says which of the releases that the members have are not for this environment, and lists the `excluded` files.
    fn omissions<'p>(&'p self, members: &Members, mut excluded: SortedSet<&'p Path>) -> String {
        let units = &self.repository.units;
        let mut reachable = members.clone();
        reachable
            .extend((0..units.len()).filter(|it| units[*it].parent.is_some_and(|parent| members.contains(&parent))));
        let destinations_of = |indices: &Members| {
            let running = indices.iter().map(|it| &units[*it]).filter(|it| !it.contents.workloads.is_empty());
            Vec::from_iter(SortedSet::from_iter(running.filter_map(|it| it.destination.clone())))
        };
        let (own, mut text) = (destinations_of(members), String::new());
        if !own.is_empty() && own != destinations_of(&reachable) {
            reachable = on_clusters(units, &reachable, &own);
            text += &list("destinations", &Vec::from_iter(own.iter().map(|it| quoted(it))));
        }
        let name_of = |index: &usize| Some(&units[*index].release.as_ref()?.name);
        let kept = SortedSet::from_iter(members.iter().filter_map(name_of));
        let skipped = SortedSet::from_iter(reachable.iter().filter_map(name_of).filter(|it| !kept.contains(it)));
        // A release can also have single files of another environment.
        let used = SortedSet::from_iter(members.iter().flat_map(|it| units[*it].files()));
        for index in reachable.iter().filter(|it| name_of(it).is_some_and(|name| kept.contains(&name))) {
            excluded.extend(
                Some(&units[*index].file).filter(|it| !used.contains(it) && !members.contains(index)).map(|it| &**it),
            );
        }
        text += &list("exclude", &Vec::from_iter(excluded.into_iter().map(|it| self.pattern(it))));
        text + &list("skip_releases", &Vec::from_iter(skipped.into_iter().map(|it| quoted(it))))
    }
}

/// JSON's strings are TOML's too.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string().replace('\u{7f}', "\\u007f")
}

fn key(name: &str) -> String {
    if name.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it)) { name.to_owned() } else { quoted(name) }
}

/// Returns a key with its list, or nothing for an empty one.
fn list(key: &str, items: &[String]) -> String {
    match items {
        [] => String::new(),
        [only] => format!("{key} = [{only}]\n"),
        _ => format!("{key} = [\n  {},\n]\n", items.join(",\n  ")),
    }
}
