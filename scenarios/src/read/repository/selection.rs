//! The input files of one environment, in the order in which they are read.

use super::Repository;
use super::cluster_facts::version_of;
use super::environment_file::ENVIRONMENT_FILE;
use super::environments::Environment;
use super::file_role::{Role, role_of, start_of};
use super::folder::{file_name, parent, shell_word};
use super::render::{ValuesSource, release_of};
use super::settings_files::line_of_outside_path;
use super::shape::top_levels;
use super::unit::{Origin, Unit};
use crate::read::definitions::is_in_snapshot;
use crate::read::files::InputFile;
use crate::read::releases::release_key;
use crate::tables::diagnostics::{FolderNotes, MissingChart, UnrenderedSource};
use crate::tables::manifests::RenderedSource;
use crate::text::problem::{INVENTORY_FIELD, InputError};
use crate::text::source;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::KubernetesVersion;
use sim_eks::quantity::counted;
use sim_kernel::{CompactSort, Digest, SortedSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The most reasons that the error about a directory without input lists.
const LISTED_REASONS_MAX: usize = 20;

#[derive(Clone)]
pub(crate) struct Selection {
    pub inputs: Vec<InputFile>,
    pub notes: FolderNotes,
    /// The error for input without workloads, if some were left unread.
    pub unread_error: Option<InputError>,
    /// Whether `--cluster` takes the place of the Terraform source.
    pub is_source_replaced: bool,
}

impl Selection {
    /// Returns the manifests that say nothing about what the user meant to pass, because they were only found.
    pub fn incidental_files(&self) -> Vec<PathBuf> {
        let found = self.inputs.iter().filter(|it| it.is_found_manifest);
        found.map(|it| it.path.clone()).collect()
    }

    pub(super) fn of(repository: &Repository<'_>, environment: &Environment) -> Selection {
        let rendered = rendered_members(repository, environment);
        let mut units = Vec::from_iter(&rendered);
        units.compact_sort_by_key(|unit| &unit.file);
        let others = repository.environments.all.iter().flat_map(|it| it.members.iter());
        let others = SortedSet::from_iter(others.filter(|it| !environment.members.contains(it)));
        // The environment file gives each environment its own copy of a shared unit.
        let others = others.into_iter().map(|it| &repository.units[*it]);
        let others = others.filter(|it| it.stated_in.is_none() || !units.iter().any(|own| it.is_copy_of(own)));
        let foreign_files = SortedSet::from_iter(others.flat_map(Unit::files));
        let (mut inputs, mut seen, mut refused) = (Vec::new(), SortedSet::new(), Vec::new());
        for (argument, path) in repository.arguments.paths.iter().enumerate() {
            if !repository.listing.folders.iter().any(|folder| folder.argument == argument) {
                let source = repository.terraform.named.iter().find(|it| it.argument == argument);
                inputs.push(source.cloned().unwrap_or_else(|| InputFile::named(argument, path)));
            }
            for unit in units.iter().filter(|unit| repository.folder_of(unit).argument == argument) {
                match outside_path_warning(repository, unit) {
                    Some(warning) => refused.push(warning),
                    None => inputs.extend(input_of(repository, unit, &foreign_files)),
                }
            }
        }
        // A file that the user names outranks the settings that were only found.
        let mut settings = Vec::from_iter(inputs.extract_if(.., |it| it.optional_settings.is_some()));
        inputs.retain(|input| seen.insert(input.identity()));
        settings.retain(|input| seen.insert(input.identity()));
        let is_toml = |input: &InputFile| input.path.extension().is_some_and(|it| it.eq_ignore_ascii_case("toml"));
        let first_toml = inputs.iter().position(is_toml).unwrap_or(inputs.len());
        inputs.splice(first_toml..first_toml, settings);
        let named: SortedSet<PathBuf> = seen.into_iter().map(|(path, ..)| path).collect();
        let mut notes = repository.unread_notes(environment, &named);
        notes.diagnostics.extend(refused);
        notes.chosen = describe_choice(repository, environment, &units);
        notes.resolved_releases = resolved_releases(&units);
        rendered.iter().for_each(|unit| add_gap(repository, unit, &mut notes));
        let mut roots = units.iter().filter_map(|unit| unit.source_root());
        if repository.terraform.is_replaced && roots.any(|root| !root.application_kinds().is_empty()) {
            let text = "its manifests and Helm releases are not read, because --cluster replaces it. Pass them with -f, and add --exclude '*.tf'";
            notes.diagnostics.push(
                Diagnostic::new(DiagnosticKind::UnreadFile, "", "Terraform source", text).about("terraform/replaced"),
            );
        }
        let unread_error = unread_error(repository, &notes);
        Selection { inputs, notes, unread_error, is_source_replaced: repository.terraform.is_replaced }
    }

    pub(crate) fn of_input(input: InputFile) -> Selection {
        Selection { inputs: vec![input], notes: FolderNotes::default(), unread_error: None, is_source_replaced: false }
    }

    /// Names the environments that are not among the `judged`, which the user has not chosen. One that may be
    /// production keeps the verdict from being MET.
    pub(crate) fn name_others(&mut self, repository: &Repository<'_>, judged: &[&str]) {
        let [mut others, mut candidates] = [repository.environment_names(), repository.candidates()];
        others.retain(|name| !judged.contains(name));
        candidates.retain(|name| !judged.contains(name));
        if !others.is_empty() {
            // This follows the name of the environment, because a screen may cut the end of the line.
            let chosen = self.notes.chosen.get_or_insert_default();
            let phrase = format!(" (--env also takes {})", short_list(others, 4, ListStyle::And));
            chosen.insert_str(chosen.find(';').unwrap_or(chosen.len()), &phrase);
        }
        if let Some(first) = candidates.first() {
            let noun = if candidates.len() == 1 { "environment" } else { "environments" };
            let field = format!("{noun} {}", short_list(&candidates, 3, ListStyle::And));
            let text = format!(
                "not judged, and may be production. Choose an environment, as with --env={}, or state them with ekssim init",
                shell_word(first)
            );
            self.notes.diagnostics.push(Diagnostic::new(DiagnosticKind::UnreadFile, "", field, text).about(*first));
        }
    }

    /// Fails if a directory gives nothing to judge, and nothing else explains why.
    pub(crate) fn check_has_input(&self, repository: &Repository<'_>) -> Result<(), InputError> {
        if let Some(error) = self.unread_error.as_ref().filter(|_| self.inputs.is_empty()) {
            return Err(error.clone());
        }
        for (index, folder) in repository.listing.folders.iter().enumerate() {
            let files = || repository.listing.files.iter().filter(|file| file.folder == index);
            let is_used =
                |role: &Role| role.is_input() || matches!(role, Role::Chart | Role::Kustomization | Role::Helmfile);
            // A directory without any text is not what the user meant to pass.
            let is_mistake = !files().any(|file| file.path.metadata().is_ok_and(|it| it.len() > 0));
            if self.inputs.is_empty()
                || is_mistake && self.unread_error.is_none() && !files().any(|file| is_used(&file.role))
            {
                let problem = match files().any(|file| matches!(file.role, Role::TerraformSource { .. })) {
                    true => "expected manifests or an EKS cluster, found a Terraform working directory without one; \
                             pass the root module of the cluster, its state, or a snapshot"
                        .to_owned(),
                    false => {
                        "the directory contains no manifests (.yaml, .yml or .json files with apiVersion and kind)"
                            .to_owned()
                    }
                };
                return Err(InputError::new(&folder.given, 0, "", problem));
            }
        }
        Ok(())
    }

    /// Returns a digest of the input, or `None` if some of it cannot be read twice.
    pub(crate) fn digest(&self) -> Option<Digest> {
        let mut parts = vec![format!("{:?}", self.notes.unrendered.iter().map(|it| &it.name).collect::<Vec<_>>())];
        parts.extend(self.notes.missing_charts.iter().map(|it| format!("{:?}", it.object)));
        for input in &self.inputs {
            let digest = match (&input.rendered, &input.source_root) {
                (Some((text, _)), _) => Digest::of_bytes(text.as_bytes()),
                (_, Some(root)) => root.digest,
                _ => source::digest_of(&input.path)?,
            };
            parts.push(format!("{digest}{:?}", input.namespace));
        }
        Some(Digest::of_bytes(parts.concat().as_bytes()))
    }
}

/// Returns the units of an environment, each rendered for its cluster.
fn rendered_members(repository: &Repository<'_>, environment: &Environment) -> Vec<Unit> {
    let members = || environment.members.iter().map(|index| &repository.units[*index]);
    let version = members().any(|it| it.chart().is_some()).then(|| repository.found_version(environment)).flatten();
    let mut units = Vec::from_iter(members().cloned());
    repository.unit_renderer().render(units.iter_mut().collect(), version);
    units
}

impl Repository<'_> {
    /// Returns the version of the cluster that the files of an environment describe.
    pub(super) fn found_version(&self, environment: &Environment) -> Option<KubernetesVersion> {
        let members = environment.members.iter().map(|index| &self.units[*index]);
        version_of(members.filter(|it| !it.is_unused_source).filter_map(Unit::cluster))
    }
}

/// Notes a source that was not rendered, or only in part.
fn add_gap(repository: &Repository<'_>, unit: &Unit, notes: &mut FolderNotes) {
    if let Some((command, release)) = unit.pull_command().zip(unit.release.as_ref()) {
        notes.resolved_releases.remove(&release_key(&release.object, unit.namespace.as_deref()));
        let (object, namespace) = (release.object.clone(), unit.namespace.clone());
        notes.missing_charts.push(MissingChart { object, namespace, pull_command: command.clone() });
    } else if let Origin::Rendered(source, rendered) = &unit.origin
        && let Some(text) = rendered.gap.clone()
    {
        notes.unrendered.push(UnrenderedSource {
            kind: if unit.chart().is_some() { "chart" } else { "kustomization" },
            name: repository.folder_of(unit).name(source.directory()),
            release: unit.chart().filter(|_| rendered.text.is_none()).map(|chart| chart.release.clone()),
            text,
            command: rendered.command.clone(),
        });
    }
}

fn has_toml_name(path: &Path) -> bool {
    file_name(path).to_lowercase().trim_end_matches(".gz").ends_with(".toml")
}

/// Returns why a TOML file is not read, if it names a path outside the repository. Only an argument may do that.
fn outside_path_warning(repository: &Repository<'_>, unit: &Unit) -> Option<Diagnostic> {
    if !has_toml_name(&unit.file) {
        return None;
    }
    let folder = repository.folder_of(unit);
    let line = line_of_outside_path(&unit.file, folder)?;
    let own = unit.file.canonicalize().ok()?;
    if repository.arguments.paths.iter().any(|named| named.canonicalize().is_ok_and(|it| it == own)) {
        return None;
    }
    let text =
        format!("not read, because line {line} names a path outside the repository. Pass it with -f, or exclude it");
    Some(Diagnostic::new(DiagnosticKind::UnreadFile, "", folder.name(&unit.file), text))
}

/// `foreign_files` are those that the units of other environments use.
fn input_of(repository: &Repository<'_>, unit: &Unit, foreign_files: &SortedSet<&PathBuf>) -> Option<InputFile> {
    let (folder, option) = (repository.folder_of(unit), repository.arguments.namespace.map(str::to_owned));
    let mut input = InputFile::found(folder.argument, folder.shown(&unit.file));
    input.refuses_toml = !has_toml_name(&unit.file) || !matches!(unit.origin, Origin::File(_));
    match &unit.origin {
        Origin::File(role) => {
            input.namespace = option.or(unit.namespace.clone());
            input.is_found_manifest = *role == Role::Objects && !unit.contents.is_eksctl && !is_in_snapshot(&unit.file);
            input.optional_settings = if let Role::Settings(text) = role { Some(text.clone()) } else { None };
        }
        Origin::Terraform(root) => input.source_root = Some(root.clone()),
        Origin::Rendered(source, rendered) => {
            // Helm prints nothing for a chart that its values turn off.
            let text = rendered.text.clone().filter(|text| !top_levels(text).is_empty())?;
            let settings = repository.unit_renderer().settings(unit, rendered.version?);
            input.is_found_manifest = true;
            input.source_files = rendered.files.iter().map(|file| folder.shown(file)).collect();
            let is_shared = |file: &PathBuf| {
                // Terraform passes on the text of a file.
                let text = start_of(file, 1 << 20).replace("\r\n", "\n");
                let has_text = |it: &ValuesSource| matches!(it, ValuesSource::Inline(own) if *own == text);
                let siblings = repository.units.iter().filter(|it| it.parent == unit.parent).filter_map(Unit::chart);
                foreign_files.contains(&file) || siblings.filter(|it| it.values.iter().any(has_text)).count() > 1
            };
            let source = RenderedSource {
                name: folder.name(&unit.file),
                file: input.path.clone(),
                directory: folder.name(source.directory()),
                release: unit.chart().map(|chart| chart.release.clone()),
                chart: unit.chart().map(|chart| release_of(chart, &is_shared, &repository.renderer, settings)),
            };
            input.namespace = unit.namespace.clone().or(option);
            if unit.parent.is_some_and(|parent| repository.units[parent].source_root().is_some()) {
                input.unknown_values = unit.chart().and_then(|chart| chart.unknown_values()).cloned();
            }
            input.rendered = Some((text, Arc::new(source)));
        }
    }
    Some(input)
}

/// A name counts as resolved only if every release that has it is.
fn resolved_releases(units: &[&Unit]) -> SortedSet<(String, String)> {
    let mut resolved: SortedSet<(String, String)> = units.iter().flat_map(|it| it.resolved_releases.clone()).collect();
    for unit in units {
        for name in unit.contents.releases.iter().map(|it| (it.kind().to_owned(), it.name().to_owned())) {
            if !unit.resolved_releases.contains(&name) {
                resolved.remove(&name);
            }
        }
    }
    resolved
}

/// Says which part of the directories is judged, unless that is all of them as they are.
fn describe_choice(repository: &Repository<'_>, environment: &Environment, units: &[&Unit]) -> Option<String> {
    let mut parts = Vec::new();
    let together = &repository.environments.together;
    let limits = units.iter().filter(|unit| matches!(unit.origin, Origin::File(Role::Limits)));
    let mut limits = Vec::from_iter(limits.map(|unit| repository.describe(unit)));
    if !environment.name.is_empty() {
        let origin = if environment.stated.is_some() { format!(" of {ENVIRONMENT_FILE}") } else { String::new() };
        parts.push(format!("environment {}{origin}", environment.name));
        let named = repository.arguments.paths.iter().filter(|it| it.is_file() && role_of(it) == Role::Limits);
        limits.extend(named.map(|path| path.display().to_string()));
    } else if !together.is_empty() {
        parts.push(format!("{} as one cluster (--env chooses one)", short_list(together, 3, ListStyle::And)));
    }
    if !limits.is_empty() {
        parts.push(format!("limits from {}", short_list(limits, 3, ListStyle::And)));
    } else if !environment.name.is_empty() {
        parts.push("no limits file".to_owned());
    }
    let rendered = units.iter().filter(|unit| unit.rendered().is_some_and(|it| it.text.is_some()));
    let rendered = SortedSet::from_iter(rendered.map(|unit| repository.describe(unit)));
    parts.extend((!rendered.is_empty()).then(|| format!("rendered {}", short_list(rendered, 2, ListStyle::And))));
    let mut from_sources = SortedSet::new();
    for unit in units {
        from_sources
            .extend(unit.rendered().iter().flat_map(|it| &it.excluded).map(|it| repository.folder_of(unit).name(it)));
    }
    let left_out = Vec::from_iter(from_sources.into_iter().chain(repository.left_out(environment)));
    parts.extend((!left_out.is_empty()).then(|| format!("left out {}", short_list(left_out, 3, ListStyle::And))));
    let excluded = repository.listing.excluded.len();
    parts.extend((excluded > 0).then(|| format!("{} excluded", counted(excluded, "path"))));
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn unread_error(repository: &Repository<'_>, notes: &FolderNotes) -> Option<InputError> {
    let mut reasons = Vec::from_iter(notes.unrendered.iter().map(|it| format!("  {}: {}", it.name, it.text)));
    reasons.extend(notes.missing_charts.iter().map(|it| format!("  {}: run {}", it.object.1, it.pull_command)));
    reasons.extend(notes.unread().map(|it| format!("  {}: {}", it.field, it.text)));
    let more = reasons.split_off(reasons.len().min(LISTED_REASONS_MAX)).len();
    reasons.extend((more > 0).then(|| format!("  and {more} more")));
    let place = repository.listing.folders.first().map_or_else(|| parent(Path::new(".")), |folder| &folder.given);
    (!reasons.is_empty()).then(|| {
        InputError::new(place, 0, INVENTORY_FIELD, format!("no workload could be read:\n{}", reasons.join("\n")))
    })
}
