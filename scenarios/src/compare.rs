//! The input of `ekssim diff`. It consists of the cluster before and after a change, the differences between the two,
//! and the temporary states (transitions) that occur while the change is applied. The cluster before is called the old
//! side of the comparison, and the cluster after is the new side.
//!
//! The comparison has four steps:
//!
//! 1. Read a Terraform plan, or two sets of files.
//! 2. Import each side into scenario tables.
//! 3. Compute the edits that turn the old tables into the new ones, and group them into changes.
//! 4. Find the references that the change breaks, derive the transitions, and list the changes that are not simulated.
//!
//! A [`Change`] is a group of edits to the scenario tables. The old cluster can therefore be simulated with any subset
//! of the changes applied.

mod broken_references;
mod descriptions;
mod edited_parts;
mod edits;
mod eksctl;
mod environments;
mod grouping;
mod inputs;
mod scenario_trees;
mod sides;
mod touched_gaps;
mod transitions;
mod undone_edits;
mod unsimulated_changes;
mod unused_objects;

use crate::load::import::Filenames;
use crate::load::import::input_files::InputFiles;
use crate::read::repository::{Arguments, Renderer, Repository};
use crate::read::terraform::{self, ResourceChange, without_root};
use crate::tables::imported::Imported;
use crate::text::problem::{InputError, InputErrors};
pub use broken_references::BrokenReference;
use broken_references::settings_files_valid_only_for;
pub use edited_parts::{EditEffect, EditedObject};
use edits::Edit;
pub use environments::EnvironmentComparisons;
use inputs::ParsedFiles;
use scenario_trees::ScenarioTrees;
pub use scenario_trees::image_repository;
use sides::ComparisonInputs;
use sim_kernel::{CompactSort, SortedSet};
use std::path::{Path, PathBuf};
pub use transitions::{Transition, TransitionVariant};

/// A cluster before and after a change.
#[derive(Clone, Debug, Default)]
pub struct Comparison {
    before: Option<Imported>,
    after: Option<Imported>,
    /// The scenario tables before and after the change. `None` unless the cluster exists both before and after.
    scenario_trees: Option<ScenarioTrees>,
    changes: Vec<Change>,
    unsimulated: Vec<UnsimulatedChange>,
    transitions: Vec<Transition>,
    broken_references: Vec<BrokenReference>,
    undone_edits: Vec<String>,
    emptied_services: Vec<String>,
    /// Whether it adds, edits or deletes an object that selects pods, but none of the input.
    edits_selector_of_unread_pods: bool,
    /// The broken references and removals that the user accepts, as sentences.
    accepted: Vec<String>,
    /// The other unsimulated changes that the user accepts, as sentences.
    accepted_edits: Vec<String>,
    /// The names passed to `accept` that match no broken reference or unsimulated change.
    other_accepted_names: Vec<String>,
}

/// A group of related differences between the old and the new cluster. Each change can be applied without the others.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Change {
    /// A short description, such as `module.vpc.aws_nat_gateway.this[1] is deleted` or `shop/web: replicas 3 to 1`.
    pub summary: String,
    /// The source location: a file name with a line number, or with a Terraform resource address. Empty if the change
    /// has no location.
    pub place: String,
    /// One sentence for each Terraform resource or Kubernetes object that the change affects.
    pub details: Vec<String>,
    edits: Vec<Edit>,
}

/// A change that could affect the results but is not simulated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct UnsimulatedChange {
    /// A resource address, a Kubernetes object or a field.
    pub subject: String,
    /// A phrase that describes the change and says why the change is not simulated. The phrase has no final period, and
    /// quotes no values from the input.
    pub reason: String,
    /// Whether the change deletes or replaces the subject.
    pub is_removal: bool,
    /// Whether the subject is deleted, and nothing in the input uses it.
    pub is_unused: bool,
    /// Whether the user can accept it by its subject. Nobody has seen the effect of a file that was not read or rendered.
    pub is_acceptable: bool,
}

impl Comparison {
    /// Compares the prior state of a Terraform plan with its planned values. `plan` may be `-` for standard input, and
    /// may end in `#ADDRESS` to select a cluster. The `shared` files are added to both the prior state and the planned
    /// values. Each file is read once.
    ///
    /// # Errors
    /// Returns all input errors, or an error if `plan` is not a Terraform plan.
    pub fn of_plan(plan: &Path, shared: &InputFiles<'_>) -> Result<Comparison, InputErrors> {
        let (paths, renderer) = ([plan.to_owned()], Renderer::new(shared.folders.no_render));
        environments::check_stdin(&[&paths, shared.names.paths])?;
        let common = Repository::read(Arguments { others: &paths, ..shared.arguments() }, &renderer)?;
        common.check_assignments(&[])?;
        let common = common.select_as_asked()?;
        let mut of_plan = Arguments { paths: &paths, ..shared.arguments() };
        of_plan.options.environment = None;
        let of_plan = Repository::read(of_plan, &renderer)?.select_as_asked()?;
        let (common, [after]) = ParsedFiles::read(common, shared, 0)?.with_sides([of_plan], shared)?;
        let before = after.prior_state()?;
        Comparison::new(common, [before, after], &shared.names)
    }

    /// Compares two sets of files of any kind that `-f` accepts. The `shared` files are added to both sets.
    ///
    /// # Errors
    /// Returns all input errors, or an error if the change touches several environments.
    pub fn of_inputs(
        before: &[PathBuf],
        after: &[PathBuf],
        shared: &InputFiles<'_>,
    ) -> Result<Comparison, InputErrors> {
        let mut touched = EnvironmentComparisons::new(before, after, shared)?.touched;
        if touched.len() > 1 {
            let names = Vec::from_iter(touched.into_iter().map(|(name, _)| name)).join(", ");
            let problem = format!("the change touches several environments ({names}); pass the paths of one");
            return Err(InputError::new(after.first().map_or(Path::new(""), PathBuf::as_path), 0, "", problem).into());
        }
        Ok(touched.remove(0).1)
    }

    fn new(
        common: ParsedFiles,
        mut inputs: [ParsedFiles; 2],
        shared: &Filenames<'_>,
    ) -> Result<Comparison, InputErrors> {
        let [old, new] = &mut inputs;
        let unjudged_source = old.unjudged_source_change(new);
        let resources = terraform::diff_resources(&mut old.terraform_documents, &mut new.terraform_documents);
        let sides = ComparisonInputs::new(common, inputs, &resources, shared.variables);
        let [before, mut after] = sides.import()?;
        if let [Some(_), Some(errors)] = [&before, &after].map(|side| side.as_ref()?.settings_errors.as_ref()) {
            return Err(errors.clone());
        }
        let undone =
            before.as_ref().zip(after.as_mut()).map(|(before, after)| undone_edits::find_and_revert(before, after));
        let mut comparison =
            Comparison { before, after, undone_edits: undone.unwrap_or_default(), ..Comparison::default() };
        match (&comparison.before, &comparison.after) {
            (Some(before), Some(after)) => {
                let trees = ScenarioTrees::new(before, after);
                let (edits, no_op_eksctl_edits) = trees.effective_and_no_op_edits();
                comparison.changes = grouping::group_into_changes(&trees, edits, &resources);
                comparison.scenario_trees = Some(trees);
                // Replacing the cluster deletes all its objects. The transition for the replacement already reports
                // that.
                if sides.cluster_deletion_or_replacement().is_none() {
                    (comparison.broken_references, comparison.unsimulated) =
                        broken_references::compare(&before.references, after);
                    comparison.emptied_services =
                        broken_references::emptied_services(&before.references, &after.references);
                    comparison.edits_selector_of_unread_pods =
                        touched_gaps::edits_selector_of_unread_pods(&sides, [before, after]);
                }
                for subject in settings_files_valid_only_for(before, after) {
                    let problem = "is invalid after the change. For details, pass it with -f".to_owned();
                    comparison.broken_references.push(BrokenReference { subject, problem, place: String::new() });
                }
                for name in settings_files_valid_only_for(after, before) {
                    let reason = "is invalid before the change, so its settings apply to one side only";
                    comparison.unsimulated.push(unsimulated_changes::unsimulated_change(&name, reason));
                }
                comparison.find_transitions_and_unsimulated_changes(&sides, &resources, no_op_eksctl_edits);
            }
            (None, None) => {
                comparison.unsimulated = unsimulated_changes::terraform_resource_changes(&resources, &comparison)
            }
            (before, _) => comparison.changes.push(descriptions::whole_cluster_change(&sides, before.is_none())),
        }
        comparison
            .unsimulated
            .extend(unjudged_source.map(|it| unsimulated_changes::unsimulated_change("Terraform source", &it)));
        Ok(comparison)
    }

    fn find_transitions_and_unsimulated_changes(
        &mut self,
        sides: &ComparisonInputs<'_>,
        resources: &[ResourceChange],
        no_op_eksctl_edits: Vec<Edit>,
    ) {
        let (transitions, mut unsimulated_changes) =
            transitions::find_transitions(self, sides, resources, !no_op_eksctl_edits.is_empty());
        self.transitions = transitions;
        unsimulated_changes.extend(unsimulated_changes::terraform_resource_changes(resources, self));
        unsimulated_changes.extend(unsimulated_changes::kubernetes_object_changes(sides));
        unsimulated_changes.extend(unsimulated_changes::eksctl_field_changes(&no_op_eksctl_edits));
        unsimulated_changes.extend(unsimulated_changes::overridden_changes(sides, self));
        unsimulated_changes.extend(unsimulated_changes::endpoint_lockout_risk(self));
        unsimulated_changes.extend(unsimulated_changes::kubernetes_version_change(self));
        unsimulated_changes.extend(unsimulated_changes::moves_of_idle_volume_users(self));
        unsimulated_changes.append(&mut self.unsimulated);
        // If a subject has several entries, keep the entry that reports its removal.
        unsimulated_changes.compact_sort_by(|a, b| {
            (&a.subject, a.is_unused, !a.is_removal, &a.reason).cmp(&(
                &b.subject,
                b.is_unused,
                !b.is_removal,
                &b.reason,
            ))
        });
        unsimulated_changes.dedup_by(|next, first| next.subject == first.subject);
        self.unsimulated = unsimulated_changes;
    }

    /// Returns the cluster and its workloads before the change. `None` if the change creates the cluster, or if the
    /// files contain nothing to simulate.
    pub fn before(&self) -> Option<&Imported> {
        self.before.as_ref()
    }

    /// Returns the cluster and its workloads after the change. `None` if the change deletes the cluster, or if the
    /// files contain nothing to simulate.
    pub fn after(&self) -> Option<&Imported> {
        self.after.as_ref()
    }

    /// Returns the changes that affect the model. If there are none, the clusters before and after give the same
    /// results, although applying the change may still cause a [`Transition`].
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// Returns the old cluster with only the given changes applied. `applied` holds indexes into
    /// [`Comparison::changes`]. No files are read.
    ///
    /// # Panics
    /// If [`Comparison::before`] or [`Comparison::after`] is `None`, or an index is out of range.
    pub fn with(&self, applied: &[usize]) -> Imported {
        let trees = self.scenario_trees.as_ref().expect("changes are applied only if both sides exist");
        trees.tree_to_imported(trees.tree_with_edits(applied.iter().flat_map(|index| &self.changes[*index].edits)))
    }

    /// Returns the changes that could affect the results but are not simulated, sorted by subject.
    pub fn unsimulated(&self) -> &[UnsimulatedChange] {
        &self.unsimulated
    }

    /// Returns the transitions that the running cluster goes through while the changes are applied.
    pub fn transitions(&self) -> &[Transition] {
        &self.transitions
    }

    /// Returns the objects that are still needed after the change, but are gone or no longer work.
    pub fn broken_references(&self) -> &[BrokenReference] {
        &self.broken_references
    }

    /// Returns the Services that stay although the change removes their workloads.
    pub fn emptied_services(&self) -> &[String] {
        &self.emptied_services
    }

    /// Describes the edits that an autoscaler undoes.
    pub fn undone_edits(&self) -> &[String] {
        &self.undone_edits
    }

    /// Accepts the broken references and unsimulated changes with these subjects. They are then listed only by
    /// [`Comparison::accepted`].
    pub fn accept(&mut self, subjects: &[String]) {
        // An address can leave out its root module.
        let names = |name: &String, subject: &String| {
            name == subject || !subject.contains(' ') && name == without_root(subject)
        };
        let is_known = |name: &String| {
            self.broken_references.iter().any(|it| names(name, &it.subject))
                || self.unsimulated.iter().any(|it| it.is_acceptable && names(name, &it.subject))
        };
        self.other_accepted_names = subjects.iter().filter(|name| !is_known(name)).cloned().collect();
        let is_accepted = |subject: &String| subjects.iter().any(|name| names(name, subject));
        let broken = self.broken_references.extract_if(.., |it| is_accepted(&it.subject));
        self.accepted.extend(broken.map(|it| format!("{} {}", it.subject, it.problem)));
        for change in self.unsimulated.extract_if(.., |it| it.is_acceptable && is_accepted(&it.subject)) {
            let list = if change.is_removal { &mut self.accepted } else { &mut self.accepted_edits };
            list.push(format!("{} {}", change.subject, change.reason));
        }
    }

    /// Returns whether the change breaks a reference to an object such as `shop/web`, even if the user accepts that.
    pub fn breaks_reference_to(&self, object: &str) -> bool {
        let mut subjects = self.broken_references.iter().map(|it| &it.subject).chain(&self.accepted);
        subjects.any(|subject| subject.split(' ').nth(1) == Some(object) || subject.replace(' ', "/") == object)
    }

    /// Describes the broken references and unsimulated changes that the user accepts.
    pub fn accepted(&self) -> impl Iterator<Item = &String> {
        self.accepted.iter().chain(&self.accepted_edits)
    }

    /// Returns the names passed to `accept` that match no broken reference or unsimulated change, such as the names of
    /// regressions. [`Comparison::accepted`] does not describe these names.
    pub fn other_accepted_names(&self) -> &[String] {
        &self.other_accepted_names
    }

    /// Returns the Deployments and StatefulSets that the change edits, adds or removes, as `namespace/name`.
    pub fn edited_workloads(&self) -> Vec<String> {
        self.edits().filter_map(edited_workload).collect::<SortedSet<String>>().into_iter().collect()
    }

    /// Returns the changes that edit the Deployment or StatefulSet `namespace/name`.
    pub fn changes_of_workload(&self, name: &str) -> Vec<&Change> {
        let edits_it = |change: &&Change| change.edits.iter().filter_map(edited_workload).any(|edited| edited == name);
        self.changes.iter().filter(edits_it).collect()
    }

    /// Returns whether the change edits nothing but the settings of existing Deployments and StatefulSets.
    pub fn edits_only_workloads(&self) -> bool {
        self.edits().all(|edit| matches!(edit.path_segments()[..], ["deployments", _, _, ..]))
    }

    /// Returns whether the change affects a database, a cache or another dependency.
    pub fn changes_dependencies(&self) -> bool {
        self.edits().any(|edit| edit.path[0].text() == "dependencies")
    }

    fn edits(&self) -> impl Iterator<Item = &Edit> + Clone {
        self.changes.iter().flat_map(|change| &change.edits)
    }
}

fn edited_workload(edit: &Edit) -> Option<String> {
    match edit.path_segments()[..] {
        ["deployments", _, "observed_pods" | "container_history", ..] => None,
        ["deployments", id, ..] => Some(with_namespace(id)),
        _ => None,
    }
}

fn with_namespace(id: &str) -> String {
    if id.contains('/') { id.to_owned() } else { format!("default/{id}") }
}
