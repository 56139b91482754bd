//! Reads the user's files with the options for folders and Terraform source.

use super::bad_objects::{Import, leave_out};
use super::source_roots::{SourceRoots, gap_of_workload};
use super::{Filenames, Importer};
use crate::known::library::Architecture;
use crate::read::definitions::Definitions;
use crate::read::files::{self, InputFile, InputItem};
use crate::read::references::is_cluster_scoped;
use crate::read::repository::{Arguments, FolderOptions, Renderer, Repository, Selection};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::imported::Imported;
use crate::tables::manifests::Manifests;
use crate::tables::tree::Line;
use crate::text::problem::InputErrors;
use crate::text::yaml::{Entry, Node, Value};
use std::path::PathBuf;

/// The input files of `-f`, with all options for reading them.
#[derive(Clone, Copy, Debug, Default)]
pub struct InputFiles<'a> {
    /// The files, and the options that apply to any of them.
    pub names: Filenames<'a>,
    /// The namespace of the objects that have none.
    pub namespace: Option<&'a str>,
    /// How directories are read.
    pub folders: FolderOptions<'a>,
}

/// The input of one environment.
pub struct ImportedEnvironment {
    /// The value of `--env` that selects it; `None` if the options already do.
    pub name: Option<String>,
    /// Its scenario tables.
    pub imported: Imported,
    /// Its Kubernetes objects, if they were asked for.
    pub manifests: Manifests,
}

impl<'a> From<&Filenames<'a>> for InputFiles<'a> {
    fn from(names: &Filenames<'a>) -> InputFiles<'a> {
        InputFiles { names: *names, ..InputFiles::default() }
    }
}

impl InputFiles<'_> {
    /// See [`super::import`].
    ///
    /// # Errors
    /// Returns every unreadable file and invalid value.
    pub fn import(&self) -> Result<Imported, InputErrors> {
        self.import_with(self.select()?, false).map(|(imported, _)| imported)
    }

    /// See [`super::import_with_manifests`].
    ///
    /// # Errors
    /// Returns every unreadable file and invalid value.
    pub fn import_with_manifests(&self) -> Result<(Imported, Manifests), InputErrors> {
        self.import_with(self.select()?, true)
    }

    /// Imports each environment that may be production, or the one that the options name. There is at least one.
    ///
    /// # Errors
    /// Returns every unreadable file and invalid value of the first environment that has any.
    pub fn import_candidates(&self, keeps_manifests: bool) -> Result<Vec<ImportedEnvironment>, InputErrors> {
        let repository = self.read_repository()?;
        let names = repository.candidates();
        // Standard input and pipes can be read only once.
        if names.len() < 2 || !self.names.paths.iter().all(|path| path.is_dir() || path.is_file()) {
            let (imported, manifests) = self.import_with(repository.select_as_asked()?, keeps_manifests)?;
            return Ok(vec![ImportedEnvironment { name: None, imported, manifests }]);
        }
        let mut all = Vec::new();
        for name in &names {
            let mut selection = repository.select(Some(name));
            selection.check_has_input(&repository)?;
            selection.name_others(&repository, &names);
            let (imported, manifests) = self.import_with(selection, keeps_manifests)?;
            all.push(ImportedEnvironment { name: Some((*name).to_owned()), imported, manifests });
        }
        Ok(all)
    }

    /// Imports the user's files and merges them with a built-in architecture.
    ///
    /// # Errors
    /// Returns every unreadable file and invalid value.
    pub fn import_into(&self, architecture: &Architecture) -> Result<Imported, InputErrors> {
        let (mut importer, mut diagnostics) = (Importer::default(), Diagnostics::default());
        let mut files = self.read_into(&mut importer, self.select()?, &mut diagnostics)?;
        files.push(PathBuf::from(format!("{}.toml", architecture.name)));
        importer.import_item(files.len() as u32, InputItem::Scenario(architecture.text.to_owned()));
        importer.diagnostics.merge(diagnostics);
        importer.finish(files, self.names.variables)
    }

    /// Imports a selection without its bad objects, unless nothing is left to judge.
    fn import_with(&self, mut selection: Selection, keeps_manifests: bool) -> Import {
        if !selection.inputs.iter().any(|it| it.is_found_manifest) {
            return self.import_selection(selection, keeps_manifests);
        }
        let (bad, mut import) = self.find_bad_objects(&selection, keeps_manifests);
        if !selection.inputs.iter().all(InputFile::can_be_read_twice) {
            leave_out(&bad, &mut selection);
            import = self.import_selection(selection, keeps_manifests);
        }
        let errors = bad.iter().map(|it| it.error.clone());
        match import {
            Ok((mut imported, manifests)) if bad.is_empty() || imported.has_cluster() || imported.has_workloads() => {
                imported.invalid_objects =
                    bad.iter().filter(|it| !it.has_placeholder).map(|it| it.error.clone()).collect();
                Ok((imported, manifests))
            }
            Ok(_) => Err(InputErrors::new(errors.collect())),
            Err(others) => Err(InputErrors::new(errors.chain(others.0).collect())),
        }
    }

    pub(super) fn import_selection(&self, mut selection: Selection, keeps_manifests: bool) -> Import {
        let mut importer = Importer::default();
        let mut diagnostics = Diagnostics { manifests: keeps_manifests.then(Vec::new), ..Diagnostics::default() };
        let (unread_error, found) = (selection.unread_error.take(), selection.incidental_files());
        let files = self.read_into(&mut importer, selection, &mut diagnostics)?;
        let manifests = Manifests::new(diagnostics.manifests.take().unwrap_or_default());
        importer.diagnostics.merge(diagnostics);
        let mut imported = importer.finish(files, self.names.variables)?;
        imported.expect_no_workloads_from(&found);
        if imported.missing_workloads_error.is_some() && unread_error.is_some() {
            imported.missing_workloads_error = unread_error;
        }
        Ok((imported, manifests))
    }

    pub(crate) fn arguments(&self) -> Arguments<'_> {
        let Filenames { paths, recursive, .. } = self.names;
        Arguments { is_recursive: recursive, namespace: self.namespace, options: self.folders, ..Arguments::of(paths) }
    }

    fn select(&self) -> Result<Selection, InputErrors> {
        self.read_repository()?.select_as_asked()
    }

    fn read_repository(&self) -> Result<Repository<'_>, InputErrors> {
        let repository = Repository::read(self.arguments(), &Renderer::new(self.folders.no_render))?;
        repository.check_assignments(&[])?;
        Ok(repository)
    }

    fn read_into(
        &self,
        importer: &mut Importer,
        selection: Selection,
        diagnostics: &mut Diagnostics,
    ) -> Result<Vec<PathBuf>, InputErrors> {
        let (files, roots) = self.read(selection, diagnostics, &mut |file, item| importer.import_item(file, item))?;
        let documents = roots.documents(&mut diagnostics.folder);
        if let Some(place) = self.names.paths.first().filter(|_| documents.is_empty()) {
            roots.check_has_other_input(place, &diagnostics.folder)?;
        }
        documents.into_iter().for_each(|(file, document)| importer.terraform.add_document(file, document));
        Ok(files)
    }

    /// Like [`files::read`], with these options. Terraform source is returned, because other input may outrank it.
    pub(crate) fn read(
        &self,
        Selection { inputs, notes, is_source_replaced, .. }: Selection,
        diagnostics: &mut Diagnostics,
        on_item: &mut dyn FnMut(u32, InputItem),
    ) -> Result<(Vec<PathBuf>, SourceRoots), InputErrors> {
        let mut roots = SourceRoots::default();
        roots.is_outranked = is_source_replaced;
        roots.roots.extend((1..).zip(&inputs).filter_map(|(file, input)| Some((file, input.source_root.clone()?))));
        let namespace_of = |file: u32| inputs[file as usize - 1].namespace.as_deref().or(self.namespace);
        let (mut definitions, mut gaps) = (Definitions::default(), Vec::new());
        diagnostics.folder = notes;
        let files = files::read(&inputs, diagnostics, &mut |file, mut item| {
            if let InputItem::Object(object) = &mut item {
                definitions.record(file, object, namespace_of(file));
                namespace_of(file).into_iter().for_each(|namespace| set_default_namespace(object, namespace));
                let unknown = inputs[file as usize - 1].unknown_values.as_ref();
                gaps.extend(unknown.and_then(|it| gap_of_workload(object, it)).map(|gap| (file, gap)));
            }
            roots.record(&item);
            on_item(file, item);
        })?;
        gaps.into_iter().for_each(|(file, gap)| diagnostics.add_defect(Line { file, number: 0 }, gap));
        definitions.report(&Vec::from_iter(inputs.iter().map(|input| input.argument)), &files, diagnostics);
        for manifest in diagnostics.manifests.iter_mut().flatten() {
            let (file, object) = (manifest.line.file, &mut manifest.object);
            let lacks_one =
                object.at_path(&["metadata", "namespace"]).text().is_empty() && is_namespaced(object.kind());
            if let Some(namespace) = namespace_of(file).filter(|_| lacks_one) {
                object.set(&["metadata", "namespace"], namespace);
            }
            manifest.rendered_from = inputs[file as usize - 1].rendered.as_ref().map(|(_, source)| source.clone());
        }
        Ok((files, roots))
    }
}

fn is_namespaced(kind: &str) -> bool {
    let has_cluster_prefix = kind.strip_prefix("Cluster").is_some_and(|rest| !rest.is_empty());
    !is_cluster_scoped(kind)
        && !has_cluster_prefix
        && !["Node", "NodeClaim", "PersistentVolume", "Snapshot"].contains(&kind)
}

fn set_default_namespace(object: &mut Node, namespace: &str) {
    let stated = object.peek("metadata").and_then(|it| it.peek("namespace")).filter(|it| !it.is_null());
    if stated.is_some_and(|it| it.text() != Some(""))
        || !object.peek("kind").and_then(Node::text).is_some_and(is_namespaced)
    {
        return;
    }
    if let Value::Map(entries) = &mut object.value
        && let Some(Entry { line, node, .. }) = entries.iter_mut().rfind(|entry| entry.key == "metadata")
        && let Value::Map(fields) = &mut node.value
    {
        fields.retain(|field| field.key != "namespace");
        let node = Node::new(*line, Value::Scalar { text: namespace.to_owned(), plain: false });
        fields.push(Entry { key: "namespace".to_owned(), line: *line, node });
    }
}
