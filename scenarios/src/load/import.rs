//! Converts the files that the user passes with `-f` into scenario tables. The files may be manifests, the output of
//! kubectl, Helm, Kustomize and the AWS CLI, Terraform plans and states, telemetry, eksctl files and scenarios.
//!
//! [`files`] parses the input into objects with line numbers. [`cluster`] and [`workloads`] convert the objects into
//! the TOML tables of a scenario file. The `load` module merges these tables into the scenario to run, and
//! [`toml_writer`] prints them. [`references`] checks that referenced objects exist.
//!
//! Every value keeps its file and line. `ekssim import` prints the same tables that a run would use, so running a saved
//! import gives the same result as running the original files. Some scenario keys are shorthands for Kubernetes
//! settings. The importer writes such a key only if it means exactly the same as the original setting.

pub(crate) mod bad_objects;
pub(crate) mod experiment;
pub(crate) mod input_files;
mod model_gaps;
mod optional_settings;
pub(crate) mod source_roots;
mod summary;
pub(crate) mod toml_writer;

use crate::read::files::InputItem;
use crate::read::missing_workloads::WorkloadHint;
use crate::read::repository::settings_files::{self, TomlKind};
use crate::read::telemetry::Telemetry;
use crate::read::{cluster, eksctl, fields, files, mutating_policies, references, releases, terraform, workloads};
use crate::resolve::scenario::defects;
use crate::tables::diagnostics::{Diagnostics, IgnoredField, Message};
use crate::tables::imported::{EksctlSource, Imported};
use crate::tables::manifests::Manifests;
use crate::tables::resource_ids::ResourceIds;
use crate::tables::table_builder::Table;
use crate::tables::terraform_addresses::TerraformAddresses;
use crate::tables::tree::{self, Item, Line};
use crate::tables::{import_notes, user_input};
use crate::text::environment::{Variables, filled_in};
use crate::text::problem::{InputError, InputErrors};
use crate::text::yaml::{Node, Redaction};
pub use input_files::InputFiles;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::Note;
use sim_eks::spec::NoteTopic;
use sim_kernel::CompactSort;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The maximum number of invalid values that are listed. In a cluster dump, the same error can occur in every pod.
const ERRORS_MAX: usize = 100;

/// The input files of `-f`, and the options for reading them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Filenames<'a> {
    /// Files, directories, and `-` for standard input.
    pub paths: &'a [PathBuf],
    /// Whether subdirectories are read too.
    pub recursive: bool,
    /// The function that looks up the values of `$NAME` placeholders in an eksctl file. If `None`, placeholders are not
    /// replaced.
    pub variables: Option<Variables>,
}

/// Imports the user's files as scenario tables.
///
/// # Errors
/// Returns every unreadable file and invalid value, each with its file and line.
pub fn import(filenames: &Filenames<'_>) -> Result<Imported, InputErrors> {
    InputFiles::from(filenames).import()
}

/// Imports the user's files like [`import`], and also returns the original Kubernetes objects for [`crate::write::patch`].
///
/// # Errors
/// See [`import`].
pub fn import_with_manifests(filenames: &Filenames<'_>) -> Result<(Imported, Manifests), InputErrors> {
    InputFiles::from(filenames).import_with_manifests()
}

/// Removes the fields of an object that the importer neither reads nor reports. Importing the trimmed object gives the
/// same model as importing the original.
///
/// `object` is one Kubernetes object with its `kind`, or one AWS CLI response. An unsupported object keeps only its
/// kind, name and namespace. Strings that the importer does not read are redacted. Strings that it reads are kept,
/// including environment variables and arguments.
pub fn trim_object(object: &mut serde_json::Value) {
    fields::trim_unread(object, |node| Importer::default().import_object(1, node));
}

/// Sorts the imported objects. Their order gives pods their numbers, and with them their random draws.
fn sort_objects_by_name(tables: &mut Item) {
    let crate::tables::tree::Node::Table(entries) = &mut tables.node else { return };
    for entry in
        entries.iter_mut().filter(|entry| crate::tables::set_overrides::SORTED_LISTS.contains(&entry.key.as_str()))
    {
        if let crate::tables::tree::Node::List(items) = &mut entry.item.node {
            let name = |item: &Item| ["namespace", "name", "from", "to"].map(|key| item.text(key).map(str::to_owned));
            items.compact_sort_by_cached_key(name);
        }
    }
}

/// The state of an import in progress.
#[derive(Default)]
pub(crate) struct Importer {
    cluster: cluster::Cluster,
    workloads: workloads::WorkloadImporter,
    pub terraform: terraform::TerraformImporter,
    pub telemetry: Telemetry,
    eksctl_files: Vec<UnparsedFile>,
    scenario_files: Vec<UnparsedFile>,
    pub diagnostics: Diagnostics,
    object_counts: BTreeMap<String, u64>,
    missing_workload_hint: Option<WorkloadHint>,
    resource_ids: ResourceIds,
    references: references::ReferenceIndex,
    releases: releases::Releases,
    statuses: crate::read::status::Statuses,
    /// Whether the input is one side of a comparison. If so, broken routes are reported by the comparison, not by the
    /// importer.
    is_compared: bool,
    /// Whether manifests are meant to replace the workloads of a dump, which then needs no warning.
    pub expects_redefinitions: bool,
}

/// The text of an eksctl file or a scenario file, which is parsed after all files are read.
#[derive(Clone)]
struct UnparsedFile {
    file_number: u32,
    text: String,
    /// Whether the file was only found in a directory.
    is_optional: bool,
}

impl Importer {
    pub fn of_compared_side() -> Importer {
        Importer { is_compared: true, ..Importer::default() }
    }

    pub(crate) fn import_item(&mut self, file: u32, input_item: InputItem) {
        let unparsed = |text, is_optional| UnparsedFile { file_number: file, text, is_optional };
        let object = match input_item {
            InputItem::Eksctl(text) => {
                self.cluster.record_eksctl_file(&text);
                self.resource_ids.record_eksctl_file(&text);
                self.references.record_eksctl_file(&text);
                self.workloads.record_eksctl_file(&text);
                return self.eksctl_files.push(unparsed(text, false));
            }
            InputItem::Scenario(text) => return self.scenario_files.push(unparsed(text, false)),
            InputItem::OptionalSettings(text) => return self.scenario_files.push(unparsed(text, true)),
            InputItem::Terraform(document) => return self.terraform.add_document(file, *document),
            InputItem::Traces(traces) => {
                self.object_counts.insert("trace".to_owned(), traces.counts.traces as u64);
                return self.telemetry.set_traces(file, traces);
            }
            InputItem::KubectlTop(readings) => {
                *self.object_counts.entry("kubectl top reading".to_owned()).or_default() += readings.len() as u64;
                WorkloadHint::record_metrics_file(&mut self.missing_workload_hint, file);
                return self.telemetry.metrics.add_top_readings(file, readings);
            }
            InputItem::AuditLog(log) => {
                *self.object_counts.entry("audit event".to_owned()).or_default() += log.events;
                return self.telemetry.add_audit_log(file, *log);
            }
            InputItem::Scrapes(scrapes) => {
                *self.object_counts.entry("API server scrape".to_owned()).or_default() += scrapes.len() as u64;
                return self.telemetry.add_scrapes(file, scrapes);
            }
            InputItem::Object(object) => object,
        };
        if let Some(noun) = self.telemetry.metrics.import_object(file, &object) {
            WorkloadHint::record_metrics_file(&mut self.missing_workload_hint, file);
            self.workloads.record_readings(file, &object);
            fields::report_invalid_values(file, &object, Redaction::ShowValue, &mut self.diagnostics);
            return *self.object_counts.entry(noun.to_owned()).or_default() += 1;
        }
        self.terraform.record_observed_object(&object);
        let kind = object.get("kind").and_then(|kind| kind.node.text()).unwrap_or("response of the AWS CLI").to_owned();
        let is_release = self.releases.record_object(file, &object);
        if self.import_object(file, &object) {
            fields::report_ignored_fields(file, &object, &mut self.diagnostics);
        } else if !is_release && !mutating_policies::warn(file, &object, &mut self.diagnostics) {
            fields::report_unsupported_object(file, &object, &mut self.diagnostics);
        }
        WorkloadHint::keep_strongest(&mut self.missing_workload_hint, file, &object);
        fields::report_invalid_values(file, &object, Redaction::ShowValue, &mut self.diagnostics);
        *self.object_counts.entry(kind).or_default() += 1;
    }

    /// Passes an object to both the cluster importer and the workload importer. Returns whether at least one of them
    /// imported it.
    pub(crate) fn import_object(&mut self, file: u32, object: &Node) -> bool {
        self.resource_ids.record_object(object);
        self.references.record_object(file, object);
        self.statuses.record(file, object);
        let is_cluster_object = self.cluster.import_object(file, object, &mut self.diagnostics);
        self.workloads.import_object(file, object, &mut self.diagnostics) || is_cluster_object
    }

    /// Imports the objects derived from Terraform resources, and returns the Terraform addresses of these resources.
    /// This runs last, because an object from any other input file takes precedence over one from Terraform.
    fn import_terraform(&mut self) -> TerraformAddresses {
        let terraform = std::mem::take(&mut self.terraform);
        self.object_counts
            .extend(Some(("Terraform file".to_owned(), terraform.document_count())).filter(|(_, count)| *count > 0));
        terraform.helm_charts().for_each(|chart| self.references.record_helm_chart(chart));
        let terraform::Translation { objects, addresses, references, releases, has_unknown_routes } =
            terraform.finish(&mut self.diagnostics);
        self.references.record_terraform(references, has_unknown_routes);
        self.releases.extend(releases);
        for (file, object) in objects {
            let is_release = self.releases.record_object(file, &object);
            match (self.import_object(file, &object), object.peek("kind")) {
                (false, _) if is_release || mutating_policies::warn(file, &object, &mut self.diagnostics) => {}
                (true, None) => {}
                (true, Some(_)) => fields::report_ignored_fields(file, &object, &mut self.diagnostics),
                (false, _) => fields::report_unsupported_object(file, &object, &mut self.diagnostics),
            }
            fields::report_invalid_values(file, &object, Redaction::HideValue, &mut self.diagnostics);
        }
        addresses
    }

    pub(crate) fn finish(mut self, files: Vec<PathBuf>, variables: Option<Variables>) -> Result<Imported, InputErrors> {
        let mut addresses = self.import_terraform();
        addresses
            .rendered_files
            .extend(self.diagnostics.folder.rendered_files.iter().map(|(file, it)| (*file, it.name.clone())));
        addresses.variable_files.clone_from(&self.diagnostics.folder.variable_files);
        optional_settings::check_syntax(&self.scenario_files, &files)?;
        self.releases.warn_of_unrendered(&files, &mut self.diagnostics);
        self.statuses.report(self.workloads.time_of_dump(), &mut self.diagnostics);
        let mut table = Table::new(Line { file: 1, number: 1 });
        let (databases, subnet_references) = self.cluster.finish(&mut table, &mut self.diagnostics);
        let (hosts, pod_sets, routes) = self.workloads.finish(&mut table, &mut self.diagnostics);
        if !self.diagnostics.errors.is_empty() {
            return Err(invalid_value_errors(self.diagnostics.errors, &files, &addresses));
        }
        let cluster = single_eksctl_file(self.eksctl_files, &files, variables)?;
        let (mut references, broken_entries) =
            self.references.resolve((&pod_sets, &routes), &databases, &mut self.diagnostics);
        references.all.extend(subnet_references);
        references::warn_of_broken_references(&references, &mut self.diagnostics);
        if let Some(is_installed) = self.references.has_metrics_server(&self.diagnostics) {
            let line = table.line();
            table.set_flag("metrics_server", line, is_installed);
        }
        let mut tables = Item::from(table);
        if let Some(network) = tables.get_mut("network").filter(|it| it.get("security_groups").is_some()) {
            let mut ports = Table::new(network.line);
            ports.set_table_list("ports", network.line, self.references.port_tables(&pod_sets, &routes, network.line));
            *network = network.overridden_by(&ports.into());
        }
        let mut links = databases.into_tables(&hosts, &tables, &mut self.diagnostics);
        if let Some(line) = broken_entries.first().map(Table::line).filter(|_| !self.is_compared) {
            links.set_table_list("unknown_entries", line, broken_entries);
        }
        tables = user_input::merge_files(&tables, &links.into());
        sort_objects_by_name(&mut tables);
        let is_from_aws = tables.get("cluster").is_some_and(|it| addresses.get(it.line).is_none());
        let as_import = |mut tables, eksctl_file: Option<EksctlSource>| {
            if eksctl_file.is_some() {
                user_input::set_cluster_aside(&mut tables, is_from_aws);
            }
            Imported::of_tables(files.clone(), eksctl_file, tables)
        };
        // A comparison may change the nodes, after which pods may really not fit.
        if let Some(nodes) = tables.get("observed_nodes")
            && !self.is_compared
            && self.object_counts.contains_key("Pod")
        {
            for gap in model_gaps::find(&as_import(tables.clone(), cluster.clone())) {
                self.diagnostics.add_defect(nodes.line, gap);
            }
        }
        let merge = |scenario_files: &[UnparsedFile], diagnostics: &mut Diagnostics| {
            merge_scenario_files(&tables, cluster.as_ref(), scenario_files, &files, variables, diagnostics)
        };
        let invalid = optional_settings::remove_invalid(&mut self.scenario_files, &files, &|scenario_files| {
            let (tables, eksctl_file) = merge(scenario_files, &mut Diagnostics::default())?;
            Ok(as_import(tables, eksctl_file))
        });
        let settings_errors = optional_settings::report(&invalid, &mut self.diagnostics.folder);
        if let Some(errors) = settings_errors.as_ref().filter(|_| !self.is_compared) {
            return Err(errors.clone());
        }
        let unused_files = invalid.into_iter().map(|(path, _)| path).collect();
        let (mut tables, cluster) = merge(&self.scenario_files, &mut self.diagnostics)?;
        let scenario_files = self.scenario_files.iter().map(|scenario_file| scenario_file.file_number).collect();
        tables = self.telemetry.add_derived_settings(tables, scenario_files, &mut self.diagnostics);
        if let Some(line) = cluster.as_ref().and_then(|_| user_input::set_cluster_aside(&mut tables, is_from_aws)) {
            let text =
                "ignored, because the eksctl file sets the version, zones and node groups, including their sizes and \
                 update settings. Omit the eksctl file to use these values"
                    .to_owned();
            self.diagnostics.warn(DiagnosticKind::IgnoredInput, line, "cluster", text);
        }
        let has_autoscaler_manifest = tables.get("autoscaler").is_some_and(|table| table.get("image").is_some());
        if let Some(hint) = self.missing_workload_hint.as_ref().filter(|_| has_autoscaler_manifest)
            && !crate::tables::imported::has_workloads(&tables)
        {
            // The autoscaler is the only workload. An empty list keeps a scenario from adding its example pods.
            let mut none = Table::new(hint.line);
            none.set("deployments", hint.line, crate::tables::tree::Node::List(Vec::new()));
            tables = user_input::merge_files(&tables, &none.into());
        }
        let hint = self
            .missing_workload_hint
            .or(self.diagnostics.first_empty_file.map(WorkloadHint::of_empty_file))
            .filter(|_| !crate::tables::imported::has_workloads(&tables));
        if let Some(hint) = &hint {
            self.diagnostics.warnings.insert(
                0,
                (hint.line, Diagnostic::new(DiagnosticKind::NoWorkloads, "", "workloads", hint.error_message())),
            );
        }
        let no_workload = hint
            .filter(WorkloadHint::user_expects_workloads)
            .map(|hint| error_at(&files, hint.line, "", hint.error_message()));
        self.diagnostics
            .warnings
            .retain(|(_, it)| it.kind != DiagnosticKind::DefinedTwice || !self.expects_redefinitions);
        let defects = std::mem::take(&mut self.diagnostics.defects).into_iter().map(|mut found| {
            found.defect.source = format_place(found.line, &files, &addresses);
            defects::to_table(&found.defect, found.since_version)
        });
        let account =
            std::mem::take(&mut self.diagnostics.account).into_entries(|line| format_place(line, &files, &addresses));
        let other_files = self.diagnostics.folder.other_files.take();
        let warnings = self.diagnostics.warnings.iter().map(|(_, it)| it);
        let with_commands = self
            .diagnostics
            .folder
            .diagnostics
            .iter()
            .chain(warnings)
            .filter(|it| !it.commands.is_empty())
            .cloned()
            .collect();
        let (notes, note_tables) = notes_from_diagnostics(self.diagnostics, &files, &addresses);
        let mut notes_table = Table::new(Line { file: 1, number: 1 });
        notes_table.set_table_list("notes", Line { file: 1, number: 1 }, note_tables);
        notes_table.set_table_list("defects", Line { file: 1, number: 1 }, defects);
        let tables = user_input::merge_files(&tables, &notes_table.into());
        Ok(Imported {
            memo: Default::default(),
            has_design: self.object_counts.is_empty()
                && files.iter().any(|file| TomlKind::of_file(file) == Some(TomlKind::Design)),
            unused_files,
            settings_errors,
            other_files,
            with_commands,
            notes,
            objects: self.object_counts,
            missing_workloads_error: no_workload,
            addresses,
            resource_ids: self.resource_ids,
            references,
            account,
            ..Imported::of_tables(files, cluster, tables)
        })
    }
}

/// Merges scenario files into the imported tables. Also returns the eksctl file, which a scenario file can replace.
fn merge_scenario_files(
    tables: &Item,
    cluster: Option<&EksctlSource>,
    scenario_files: &[UnparsedFile],
    files: &[PathBuf],
    variables: Option<Variables>,
    diagnostics: &mut Diagnostics,
) -> Result<(Item, Option<EksctlSource>), InputErrors> {
    let (mut tables, mut cluster) = (tables.clone(), cluster.cloned());
    for UnparsedFile { file_number: file, text, .. } in scenario_files {
        let path = &files[*file as usize - 1];
        let mut read = tree::parse_file(text, *file)
            .map_err(|error| InputError::new(path, error.line, "", format!("invalid TOML: {}", error.message)))?;
        settings_files::check_spelling(path, &read)?;
        if let Some(entry) = settings_files::take_foreign_architecture(&mut read) {
            let text = r#"ignored, because it is no list of architectures such as ["fargate"]"#.to_owned();
            diagnostics.warn(DiagnosticKind::IgnoredInput, entry.line, entry.key, text);
        }
        let (mut scenario, ignored) = user_input::extract_user_keys(read);
        for (subject, line, text) in ignored {
            diagnostics.warn(DiagnosticKind::IgnoredInput, line, subject, text);
        }
        if let Some(named) =
            user_input::resolve_paths_and_take_eksctl_path(&mut scenario, path.parent().unwrap_or(Path::new("")))
        {
            cluster = Some(EksctlSource {
                deployed_text: None,
                text: eksctl::read_with_substitution(&named, variables)?,
                path: named,
            });
        }
        for (key, [old, new]) in user_input::replaced_service_limits(&tables, &scenario) {
            let name = |item: &Item| files[item.line.file.max(1) as usize - 1].display();
            let [old_place, new_place] = [old, new].map(|item| format!("{}:{}", name(item), item.line.number));
            let text = format!("{key} is set in {old_place} and in {new_place}, and the second applies");
            diagnostics.warn(DiagnosticKind::IgnoredInput, new.line, "service_limits", text);
        }
        tables = user_input::merge_files(&tables, &scenario);
    }
    Ok((tables, cluster))
}

/// Converts invalid values into input errors, up to [`ERRORS_MAX`].
fn invalid_value_errors(invalid: Vec<Message>, files: &[PathBuf], addresses: &TerraformAddresses) -> InputErrors {
    let error = |Message { line, subject, text }| match addresses.describe(line, "") {
        Some(address) => error_at(files, Line { number: 0, ..line }, &format!("{address}: {subject}"), text),
        None if addresses.rendered_files.contains_key(&line.file) => {
            error_at(files, line, &subject, text).in_rendered_output()
        }
        None => error_at(files, line, &subject, text),
    };
    let mut errors = InputErrors::new(invalid.into_iter().map(error).collect());
    if let Some(next) = errors.0.get(ERRORS_MAX).cloned() {
        let problem = format!("{} more invalid values follow, starting here", errors.0.len() - ERRORS_MAX);
        errors.0.truncate(ERRORS_MAX);
        errors.0.push(InputError { problem, ..next });
    }
    errors
}

fn error_at(files: &[PathBuf], line: Line, field: &str, problem: String) -> InputError {
    InputError::new(&files[line.file.max(1) as usize - 1], line.number as usize, field, problem)
}

/// Returns the eksctl file with its placeholders substituted. Fails if the input has more than one eksctl file.
fn single_eksctl_file(
    found: Vec<UnparsedFile>,
    files: &[PathBuf],
    variables: Option<Variables>,
) -> Result<Option<EksctlSource>, InputErrors> {
    let path = |file: &UnparsedFile| files[file.file_number as usize - 1].clone();
    if let [first, second, ..] = &found[..] {
        let problem = format!("describes a second cluster, in addition to {}; pass only one", path(first).display());
        return Err(InputError::new(&path(second), 0, "", problem).into());
    }
    let filled = |text: String| variables.map_or_else(|| text.clone(), |variables| filled_in(&text, variables));
    Ok(found.into_iter().next().map(|file| EksctlSource {
        deployed_text: None,
        path: path(&file),
        text: filled(file.text),
    }))
}

/// Formats a position with the name of its file, such as `web.yaml:12`.
pub(crate) fn format_place(line: Line, files: &[PathBuf], addresses: &TerraformAddresses) -> String {
    let Some(file) = files.get(line.file.max(1) as usize - 1) else { return String::new() };
    addresses.format_position(&file.file_name().unwrap_or(file.as_os_str()).to_string_lossy(), line)
}

/// Converts diagnostics into notes for reports, and into the equivalent `[[notes]]` tables.
fn notes_from_diagnostics(
    mut diagnostics: Diagnostics,
    files: &[PathBuf],
    addresses: &TerraformAddresses,
) -> (Vec<Note>, Vec<Table>) {
    for (name, impact) in std::mem::take(&mut diagnostics.unmodelled_impacts) {
        if let Some((count, line)) = diagnostics.unmodelled_features.remove(&name) {
            let ignored = IgnoredField { count, ..IgnoredField::not_modelled(&name, impact, line) };
            diagnostics.add_ignored_field(name, ignored);
        }
    }
    let place = |line: Line| format_place(line, files, addresses);
    let chosen = diagnostics
        .folder
        .chosen
        .map(|it| Diagnostic::new(DiagnosticKind::ChosenInput, "", NoteTopic::INPUT_FIELD, it));
    let mut all = Vec::from_iter(chosen.into_iter().chain(diagnostics.folder.diagnostics));
    let of_missing_pods = diagnostics.warnings_without_live_pods.into_iter().filter(|_| !diagnostics.has_live_pods);
    for (line, warning) in diagnostics.warnings.into_iter().chain(of_missing_pods) {
        all.push(Diagnostic { place: place(line), ..warning });
    }
    for Message { line, subject, text } in diagnostics.applied_defaults {
        all.push(Diagnostic::new(DiagnosticKind::AppliedDefault, place(line), subject, text));
    }
    for (name, (count, line)) in diagnostics.unmodelled_features {
        let text = if count == 1 { "once".to_owned() } else { format!("{count} times") };
        all.push(Diagnostic::new(DiagnosticKind::NotModeled, place(line), name, text));
    }
    for (field, IgnoredField { impact, text, count, line }) in diagnostics.ignored_fields {
        let kind = impact.diagnostic_kind();
        let text = if count == 1 { text } else { format!("{text} ({count} times)") };
        all.push(Diagnostic::new(kind, place(line), field, text));
    }
    let mut tables: Vec<Table> = all.iter().map(import_notes::note_to_table).collect();
    for (note, table) in all.iter().zip(&mut tables) {
        if let Some(&count) = diagnostics.unknown_dependency_warnings.get(&note.object) {
            table.set_integer(&note.object, Line::default(), count);
        }
    }
    (all.iter().map(Diagnostic::to_note).collect(), tables)
}

impl Imported {
    /// Returns a one-line summary, such as `6 nodes of m6i.xlarge in 3 zones, 14 Deployments`.
    pub fn summary(&self) -> String {
        summary::summary(self)
    }

    /// Checks that the import can be written as a scenario file.
    ///
    /// # Errors
    /// Fails if the eksctl file came from standard input, because the scenario must refer to it by path.
    pub fn check_writable(&self) -> Result<(), InputErrors> {
        match self.eksctl_source().filter(|cluster| cluster.path == Path::new(files::STDIN_NAME)) {
            Some(cluster) => {
                let problem = "the scenario must refer to this eksctl file, so pass its path instead of -";
                Err(InputError::new(&cluster.path, 0, "", problem).into())
            }
            None => Ok(()),
        }
    }

    /// Returns the import as the text of a scenario file. If the input includes an eksctl file, the text refers to that
    /// file by its path.
    pub fn scenario(&self) -> String {
        let mut text =
            "# Generated by `ekssim import` from a cluster and its workloads. Use it with\n# ekssim run zone-outage \
             -f THIS_FILE, or add your own faults and changes.\nduration = \"1h\"\n"
                .to_owned();
        if let Some(cluster) = &self.eksctl_file {
            let mut table = Table::new(Line::default());
            table.set_text("cluster", Line::default(), cluster.path.to_string_lossy());
            text.push_str(&toml_writer::to_toml(&table.into()));
        }
        text + &toml_writer::to_toml(&self.tables)
    }
}
