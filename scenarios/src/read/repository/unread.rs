//! Names what an environment leaves out. Whatever may be deployed keeps the verdict from being MET.

use super::Repository;
use super::environments::{Environment, workloads_of};
use super::file_role::Role;
use super::folder::{CHART_FILE, Folder, file_name, parent};
use super::labels::{Label, Step, StepKind, has_usual_name, is_sample};
use super::listing::File;
use super::units::{Origin, Unit};
use super::values_files;
use crate::tables::diagnostics::{FolderNotes, UnrenderedSource};
use crate::tables::import_notes::SKIPPED_FILE_PLACE;
use sim_eks::internal::{Diagnostic, DiagnosticKind, ListStyle, short_list};
use sim_eks::quantity::counted;
use sim_kernel::internal::{SortedMap, SortedSet};
use std::path::{Path, PathBuf};

/// The paths that one warning is about, each as it is shown and as its name in every checkout.
#[derive(Default)]
struct Warnings(SortedMap<(DiagnosticKind, String), SortedMap<String, String>>);

impl Warnings {
    fn add(&mut self, kind: DiagnosticKind, folder: &Folder, path: &Path, text: &str) {
        // Run records store no full paths.
        let end = if path.is_dir() { "/" } else { "" };
        let shown = format!(
            "{}/{}{end}",
            folder.given.file_name().map_or(".".into(), |it| it.to_string_lossy()),
            folder.name(path)
        );
        self.0.entry((kind, text.to_owned())).or_default().insert(folder.name(path), shown);
    }

    fn into_diagnostics(self) -> Vec<Diagnostic> {
        let mut all = Vec::new();
        for ((kind, text), paths) in self.0 {
            let place = if kind == DiagnosticKind::UnreadFile { "" } else { SKIPPED_FILE_PLACE };
            let diagnostic = |field: String| Diagnostic::new(kind, place, field, &text);
            if kind == DiagnosticKind::SkippedScenario {
                all.extend(paths.into_iter().map(|(name, shown)| diagnostic(shown).about(name)));
            } else if let Some((first, _)) = paths.first_key_value() {
                all.push(diagnostic(short_list(paths.values(), 3, ListStyle::And)).about(first));
            }
        }
        all
    }
}

fn is_default_values(path: &Path) -> bool {
    path.ends_with("values.yaml") && path.with_file_name(CHART_FILE).is_file()
}

impl Repository<'_> {
    /// `read` has the canonical paths of the input, some of which another argument may have given.
    pub(super) fn unread_notes(&self, environment: &Environment, read: &SortedSet<PathBuf>) -> FolderNotes {
        let (mut notes, mut warnings, folders) = (FolderNotes::default(), Warnings::default(), &self.listing.folders);
        let used: SortedSet<&PathBuf> = self.units.iter().flat_map(Unit::files).chain(read).collect();
        let is_due = |file: &File| !used.contains(&file.path) && self.may_belong(file.folder, &file.path, environment);
        let (mut others, has_charts) = (Vec::new(), self.listing.with_role(&Role::Chart).next().is_some());
        for file in self.listing.files.iter().filter(|file| is_due(file)) {
            let folder = &folders[file.folder];
            match &file.role {
                Role::Skipped(kind, text) => warnings.add(*kind, folder, &file.path, text),
                Role::TerraformSource { defines_cluster: true } => {
                    let text = "not read, because no Terraform root module with a cluster uses it";
                    warnings.add(DiagnosticKind::SkippedFile, folder, &file.path, text);
                }
                Role::OtherYaml
                    if has_charts
                        && !is_default_values(&file.path)
                        && values_files::may_be_deployed(&self.listing, file) =>
                {
                    let text = "not read, because no release of a chart is known to use these values. Pass what they render with -f, and exclude them";
                    warnings.add(DiagnosticKind::UnreadFile, folder, &file.path, text);
                }
                Role::Helmfile => {
                    let text = format!(
                        "not rendered. To judge it, pass the output of helmfile -f {} template with -f, and add --set rendered={}",
                        folder.word(&file.path),
                        super::folder::shell_word(&folder.name(&file.path))
                    );
                    notes.unrendered.push(UnrenderedSource {
                        kind: "helmfile",
                        name: folder.name(&file.path),
                        release: None,
                        text,
                    });
                }
                Role::Other | Role::OtherYaml | Role::TerraformSource { .. } if !is_default_values(&file.path) => {
                    others.push(file)
                }
                _ => {}
            }
        }
        let is_input = |role: &Role| {
            role.is_input()
                || matches!(role, Role::Chart | Role::Kustomization | Role::Skipped(DiagnosticKind::UnreadFile, _))
        };
        let listed: SortedSet<&PathBuf> = self.listing.files.iter().map(|file| &file.path).collect();
        for closed in &self.listing.closed_files {
            if is_input(&closed.file.role) && is_due(&closed.file) && !listed.contains(&closed.file.path) {
                warnings.add(
                    DiagnosticKind::UnreadFile,
                    &folders[closed.file.folder],
                    &closed.directory,
                    closed.reason,
                );
            }
        }
        self.add_orphans(environment, read, &mut warnings);
        self.add_files_not_chosen(environment, &mut warnings);
        self.add_units(environment, read, &mut warnings, &mut notes);
        notes.diagnostics = warnings.into_diagnostics();
        if !others.is_empty() {
            let names = short_list(others.iter().map(|file| file_name(&file.path)), 2, ListStyle::Commas);
            let field = format!("{} of other tools", counted(others.len(), "file"));
            notes.other_files = Some(Diagnostic::new(
                DiagnosticKind::OtherFiles,
                SKIPPED_FILE_PLACE,
                field,
                format!("not read ({names})"),
            ));
        }
        notes
    }

    /// Whether a path is in no other environment than this one.
    fn may_belong(&self, folder: usize, path: &Path, environment: &Environment) -> bool {
        if environment.name.is_empty() {
            return true;
        }
        let label =
            Label::of_path(&Step::of_path(&self.listing.folders[folder].relative(parent(path)), StepKind::Directory));
        label.is_none_or(|label| {
            label.key.is_subset(&Label::new(&environment.name).key)
                || self.environments.all.iter().all(|it| Label::new(&it.name).key != label.key)
        })
    }

    fn add_orphans(&self, environment: &Environment, read: &SortedSet<PathBuf>, warnings: &mut Warnings) {
        let known: SortedSet<&(String, String)> = self.units.iter().flat_map(|unit| &unit.contents.workloads).collect();
        let releases = SortedSet::from_iter(
            self.units.iter().flat_map(|unit| &unit.contents.releases).map(|it| (it.kind(), it.name())),
        );
        for orphan in self
            .orphans
            .iter()
            .filter(|it| !read.contains(&it.file) && self.may_belong(it.folder, &it.file, environment))
        {
            // One that defines a deployed workload again is a patch or a copy, unless it is of an environment of its own.
            let label = Label::of_path(&orphan.steps).filter(|_| !orphan.contents.workloads.is_empty());
            let has_own_workload = orphan.contents.is_unknown
                || orphan.contents.releases.iter().any(|it| !releases.contains(&(it.kind(), it.name())))
                || orphan.contents.workloads.iter().any(|it| !known.contains(it))
                || label
                    .is_some_and(|label| self.environments.all.iter().all(|it| Label::new(&it.name).key != label.key));
            let (kind, text) = match has_own_workload {
                _ if orphan.contents.is_template => (
                    DiagnosticKind::UnreadFile,
                    "not read, because it is a template. Pass its output with -f, and exclude it",
                ),
                true => (
                    DiagnosticKind::UnreadFile,
                    "not read, because no deployed kustomization lists it. Pass it with -f, or exclude it",
                ),
                false => (DiagnosticKind::SkippedFile, "not read, because no deployed kustomization lists it"),
            };
            warnings.add(kind, self.folder_of(orphan), &orphan.file, text);
        }
    }

    /// A choice among the conflicting files of a directory can lose a workload that only another of them has.
    fn add_files_not_chosen(&self, environment: &Environment, warnings: &mut Warnings) {
        if self.environments.file_choices.iter().all(|it| it.name != environment.name) {
            return;
        }
        let Some(whole) = self.environments.all.iter().find(|it| environment.members.is_subset(&it.members)) else {
            return;
        };
        let kept = workloads_of(&self.units, environment);
        for unit in whole.members.iter().map(|index| &self.units[*index]) {
            if unit.contents.workloads.iter().any(|it| !kept.contains(&it)) {
                let text = "not read, because --env chooses another file of its directory. Omit --env, or exclude it";
                warnings.add(DiagnosticKind::UnreadFile, self.folder_of(unit), &unit.file, text);
            }
        }
    }

    /// Whether a unit that is in no environment may belong to this one after all.
    fn may_be_deployed(&self, index: usize, environment: &Environment) -> bool {
        let (unit, members) = (&self.units[index], || environment.members.iter().map(|it| &self.units[*it]));
        let is_of_another = self.environments.labels[index]
            .as_ref()
            .is_some_and(|it| has_usual_name(&it.name) && has_usual_name(&environment.name));
        if unit.is_unused_source {
            false
        } else if is_sample(&unit.steps) {
            unit.contents.is_unknown
                || unit
                    .contents
                    .workloads
                    .iter()
                    .any(|it| members().all(|member| !member.contents.workloads.contains(it)))
        } else {
            unit.chart().is_none() && !is_of_another
        }
    }

    fn add_units(
        &self,
        environment: &Environment,
        read: &SortedSet<PathBuf>,
        warnings: &mut Warnings,
        notes: &mut FolderNotes,
    ) {
        for (index, unit) in self.units.iter().enumerate() {
            let folder = self.folder_of(unit);
            if !unit.is_fallback
                && !read.contains(&unit.file)
                && self.environments.all.iter().chain([environment]).all(|it| !it.members.contains(&index))
            {
                let (kind, text) = match self.may_be_deployed(index, environment) {
                    true => (
                        DiagnosticKind::UnreadFile,
                        "not read, because it seems to be a sample, or for another environment. Pass it too, or exclude it",
                    ),
                    false => (DiagnosticKind::SkippedFile, "not read, because this environment does not use it"),
                };
                warnings.add(kind, folder, &unit.file, text);
            }
            if let Origin::Rendered(source, rendered) = &unit.origin
                && let Some(text) = rendered.gap.clone().filter(|_| environment.members.contains(&index))
            {
                let release = unit.chart().filter(|_| rendered.text.is_none()).map(|chart| chart.release.clone());
                let kind = if unit.chart().is_some() { "chart" } else { "kustomization" };
                notes.unrendered.push(UnrenderedSource { kind, name: folder.name(source.directory()), release, text });
            }
        }
    }
}
