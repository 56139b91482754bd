//! Names what an environment leaves out. Whatever may be deployed keeps the verdict from being MET.

use super::environment_file::ENVIRONMENT_FILE;
use super::environments::{Environment, workloads_of};
use super::file_role::Role;
use super::folder::{CHART_FILE, Folder, file_name, parent};
use super::gitops::LOCAL_CLUSTER;
use super::labels::{Label, Step, StepKind, has_usual_name, is_sample};
use super::listing::File;
use super::passed_over::PassedOver;
use super::render::Chart;
use super::unit::Unit;
use super::{Repository, stated_units, values_files};
use crate::tables::diagnostics::{FolderNotes, UnrenderedSource};
use crate::tables::import_notes::SKIPPED_FILE_PLACE;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind, Effect, SettingGroup};
use sim_eks::quantity::counted;
use sim_kernel::{SortedMap, SortedSet};
use std::path::{Path, PathBuf};

/// The paths that one warning is about, each as it is shown and as its name in every checkout.
#[derive(Default)]
struct Warnings(SortedMap<(DiagnosticKind, String), SortedMap<String, String>>);

const UNUSED_VALUES: &str = "not read, because no release of a chart is known to use these values. Pass what they render with -f, and exclude them";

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
            let place = if kind.effect() == Effect::Unjudged { "" } else { SKIPPED_FILE_PLACE };
            let settings = Vec::from_iter((text == UNUSED_VALUES).then_some(SettingGroup::Manifests));
            let diagnostic =
                |field: String| Diagnostic { settings: settings.clone(), ..Diagnostic::new(kind, place, field, &text) };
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
        let mut used: SortedSet<&PathBuf> =
            self.units.iter().chain(&self.unlisted).flat_map(Unit::files).chain(read).collect();
        // A release whose chart is not pulled has a gap of its own.
        used.extend(self.units.iter().filter_map(Unit::chart).flat_map(Chart::values_files));
        let is_due = |file: &File| !used.contains(&file.path) && self.may_belong(file.folder, &file.path, environment);
        let mut others = Vec::new();
        for file in self.listing.files.iter().filter(|file| is_due(file)) {
            let folder = &folders[file.folder];
            match &file.role {
                Role::Skipped(kind, text) => warnings.add(*kind, folder, &file.path, text),
                Role::TerraformSource { defines_cluster: true } => {
                    let text = "not read, because no Terraform root module with a cluster uses it";
                    warnings.add(DiagnosticKind::SkippedFile, folder, &file.path, text);
                }
                Role::OtherYaml
                    if !is_default_values(&file.path) && values_files::may_be_deployed(&self.listing, file) =>
                {
                    warnings.add(DiagnosticKind::UnreadFile, folder, &file.path, UNUSED_VALUES);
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
                        command: None,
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
        self.add_units(environment, read, &mut warnings);
        self.add_unlisted(environment, read, &mut warnings);
        self.add_passed_over(environment, &mut warnings);
        self.add_terraform_passed_over(environment, &mut warnings);
        self.add_doubtful_members(environment, &mut warnings);
        notes.diagnostics = warnings.into_diagnostics();
        notes.diagnostics.extend(self.guessed_pairing(environment));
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
        if self.stated(environment).is_some_and(|it| it.exclusions.covers(path)) {
            return false;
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
    pub(super) fn may_be_deployed(&self, index: usize, environment: &Environment) -> bool {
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

    fn add_units(&self, environment: &Environment, read: &SortedSet<PathBuf>, warnings: &mut Warnings) {
        let kept = workloads_of(&self.units, environment);
        for (index, unit) in self.units.iter().enumerate() {
            if environment.members.contains(&index) || unit.stated_in.is_some() || read.contains(&unit.file) {
                continue;
            }
            // Without `--env`, the environment of that name is judged or named as one that may be production.
            let may_be_service = self.arguments.options.environment.is_some()
                && self.environments.labels[index].as_ref().is_some_and(|it| it.is_lone)
                && !unit.contents.workloads.is_empty()
                && unit.contents.workloads.iter().all(|it| !it.0.is_empty() && !kept.contains(&it));
            // Nothing shows whether a name and a URL stand for one cluster.
            let is_url = |it: &String| it.contains('.') || it == LOCAL_CLUSTER;
            let own_destination =
                environment.members.iter().filter(|it| !self.units[**it].contents.workloads.is_empty());
            let own_destination = own_destination.filter_map(|it| self.units[*it].destination.as_ref()).next();
            let is_passed_over = self.arguments.options.environment.is_some()
                && environment.name == environment.group
                && self.environments.labels[index].is_none();
            // A workload that goes to both shows that there are two.
            let is_split_off = self.environments.all.iter().any(|other| {
                let sent = other.members.iter().map(|it| &self.units[*it]).filter(|it| it.destination.is_some());
                other.group == environment.group
                    && other.members.contains(&index)
                    && sent.flat_map(|it| &it.contents.workloads).all(|it| !kept.contains(&it))
            });
            let may_be_here = (is_passed_over || is_split_off)
                && !unit.contents.workloads.is_empty()
                && unit.destination.as_ref().zip(own_destination).is_some_and(|(its, own)| is_url(its) != is_url(own));
            let is_in_none = !unit.is_fallback && self.environments.all.iter().all(|it| !it.members.contains(&index));
            let (kind, text) = match is_in_none {
                false if may_be_service => (
                    DiagnosticKind::UnreadFile,
                    "not read, because its directory seems to name another environment. State what each has with ekssim init",
                ),
                false if may_be_here => (
                    DiagnosticKind::UnreadFile,
                    "not read, because its destination seems to be another cluster. State what each has with ekssim init",
                ),
                false => continue,
                true if self.may_be_deployed(index, environment) => (
                    DiagnosticKind::UnreadFile,
                    "not read, because it seems to be a sample, or for another environment. Pass it too, or exclude it",
                ),
                true => (DiagnosticKind::SkippedFile, "not read, because this environment does not use it"),
            };
            warnings.add(kind, self.folder_of(unit), &unit.file, text);
        }
    }

    fn add_unlisted(&self, environment: &Environment, read: &SortedSet<PathBuf>, warnings: &mut Warnings) {
        for unit in self.unlisted.iter().filter(|it| !read.contains(&it.file)) {
            if self.stated(environment).is_some_and(|it| it.exclusions.covers(unit.own_file())) {
                continue;
            }
            let is_harmless = unit.is_unused_source || is_sample(&unit.steps) && !unit.contents.may_have_workloads();
            let (kind, remedy) = match is_harmless {
                true => (DiagnosticKind::SkippedFile, ""),
                false => (DiagnosticKind::UnreadFile, ". Add it to one, or to exclude"),
            };
            let text = format!("not read, because no environment of {ENVIRONMENT_FILE} has it{remedy}");
            warnings.add(kind, self.folder_of(unit), unit.own_file(), &text);
        }
    }

    /// Warns of the samples that stand in for an application, and of the workloads that a conflict has taken away.
    fn add_doubtful_members(&self, environment: &Environment, warnings: &mut Warnings) {
        for unit in environment.members.iter().map(|it| &self.units[*it]) {
            if unit.stated_in.is_none()
                && unit.parent.is_none()
                && is_sample(&unit.steps)
                && unit.contents.may_have_workloads()
            {
                let text = "it seems to be a sample, and is judged only because nothing else was found. Pass its directory, \
                            or add the application";
                warnings.add(DiagnosticKind::UnreadFile, self.folder_of(unit), &unit.file, text);
            }
        }
        for unit in self.workloads_split_off(environment) {
            let text = format!(
                "not read, because conflicting definitions divide the files into the environments {}. State what each has \
                 with ekssim init",
                short_list(self.environment_names(), 4, ListStyle::And)
            );
            warnings.add(DiagnosticKind::UnreadFile, self.folder_of(unit), &unit.file, &text);
        }
    }

    /// Warns of the root modules and tfvars files that could change the network, and that are in no environment.
    fn add_terraform_passed_over(&self, environment: &Environment, warnings: &mut Warnings) {
        let own = Label::new(&environment.name).key;
        let is_of_another = |words: &SortedSet<String>| {
            !words.is_subset(&own) && self.environments.all.iter().any(|it| words.is_subset(&Label::new(&it.name).key))
        };
        let remedy = match environment.stated {
            Some(_) => format!("Add it to an environment of {ENVIRONMENT_FILE}, or to exclude"),
            None => "State where it applies with ekssim init, or exclude it".to_owned(),
        };
        for unit in environment.members.iter().map(|it| &self.units[*it]).filter(|it| !it.is_unused_source) {
            for PassedOver { file, environment: words, replaces_values } in &unit.passed_over {
                if is_of_another(words) || self.stated(environment).is_some_and(|it| it.exclusions.covers(file)) {
                    continue;
                }
                let (kind, reason) = match replaces_values {
                    true => {
                        (DiagnosticKind::UnknownSetting, "it sets variables of a root module that the cluster uses")
                    }
                    false => (DiagnosticKind::UnreadFile, "its root module may add to the cluster's network"),
                };
                warnings.add(kind, self.folder_of(unit), file, &format!("not read, although {reason}. {remedy}"));
            }
        }
    }

    /// Warns of what a stated environment reaches and does not have, although nothing says so.
    fn add_passed_over(&self, environment: &Environment, warnings: &mut Warnings) {
        let Some(stated) = self.stated(environment) else { return };
        let used = SortedSet::from_iter(environment.members.iter().flat_map(|it| self.units[*it].files()));
        for file in self.listing.files.iter().filter(|it| matches!(it.role, Role::Chart | Role::Kustomization)) {
            let is_listed = stated.paths.iter().any(|it| file.path.starts_with(it));
            if is_listed
                && !used.contains(&&file.path)
                && !stated.exclusions.covers(&file.path)
                && self.is_deployed_file(&file.path)
            {
                let text =
                    "not read, because paths takes only plain files. Add it to overlays or charts, or to exclude";
                warnings.add(DiagnosticKind::UnreadFile, &self.listing.folders[file.folder], &file.path, text);
            }
        }
        let deployed = || self.environments.all.iter().flat_map(|it| it.members.iter()).map(|it| &self.units[*it]);
        for (index, unit) in self.units.iter().enumerate() {
            if unit.parent.is_some_and(|it| environment.members.contains(&it))
                && !environment.members.contains(&index)
                && !unit.contents.workloads.is_empty()
                && stated_units::takes(stated, unit)
                && !deployed().any(|it| it.is_copy_of(unit))
            {
                let name = unit.destination.as_deref().unwrap_or_default();
                let text = format!(
                    "not read, because no environment has the destination {name}. Add it to one, or skip the release"
                );
                warnings.add(DiagnosticKind::UnreadFile, self.folder_of(unit), &unit.file, &text);
            }
        }
    }

    fn is_deployed_file(&self, path: &PathBuf) -> bool {
        let mut members = self.environments.all.iter().flat_map(|it| it.members.iter());
        members.any(|it| self.units[*it].files().contains(&path))
    }

    /// Names the clusters and workloads that no environment has, and the environments that `--env` has passed over.
    pub(super) fn left_out(&self, environment: &Environment) -> Vec<String> {
        let is_unused =
            |index: &usize| self.environments.all.iter().chain([environment]).all(|it| !it.members.contains(index));
        let unused = (0..self.units.len()).filter(is_unused).map(|index| &self.units[index]);
        let mut names = SortedSet::new();
        for unit in unused.filter(|it| it.parent.is_none() && !it.is_fallback).chain(&self.unlisted) {
            if unit.contents.is_eksctl || !unit.contents.workloads.is_empty() {
                names.insert(self.folder_of(unit).name(unit.own_file()));
            }
        }
        let others = self.environment_names().into_iter().filter(|name| *name != environment.name);
        let others =
            others.filter(|_| self.arguments.options.environment.is_some()).map(|name| format!("environment {name}"));
        names.into_iter().chain(others).collect()
    }
}
