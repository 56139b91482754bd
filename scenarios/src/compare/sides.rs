//! Imports each side of a comparison (before and after the change) together with the files that both sides share.
//!
//! A shared file may be a snapshot of the running cluster. In a normal import, such observed state overrides the state
//! that Terraform or manifests declare, so the snapshot would hide every change. To prevent that, a declared value
//! replaces the observed value if the old and the new declaration differ. All other values come from the snapshot, both
//! before and after the change.

mod calibrated_values;
mod nodes;
mod observed_objects;
mod three_way_merge;

use super::eksctl;
use super::inputs::{ObjectsWithFileNumbers, ParsedFiles};
use crate::load::import::Importer;
use crate::read::files::InputItem;
use crate::read::terraform::{
    self, Action, DeclaredObject, ObjectIdentity, ResourceChange, TerraformImporter, is_workload_kind,
    object_identities,
};
use crate::tables::imported::Imported;
use crate::tables::tree::{self, Item};
use crate::text::environment::Variables;
use crate::text::problem::InputErrors;
use crate::text::yaml::Node;
use nodes::GroupByNode;
pub(super) use observed_objects::{drop_aws_responses, drop_nodes_of_group};
use sim_kernel::{SortedMap, SortedSet};
pub(super) use three_way_merge::is_equivalent;

pub(super) const BEFORE: usize = 0;
pub(super) const AFTER: usize = 1;

/// The inputs of a comparison: the files before the change (the old side), the files after the change (the new side),
/// and the files that both sides share.
pub(super) struct ComparisonInputs<'a> {
    pub shared: ParsedFiles,
    pub inputs: [ParsedFiles; 2],
    /// The objects that the Terraform resources translate to, before and after the change. Empty unless both the old
    /// and the new input have Terraform files.
    declared_objects: [SortedMap<ObjectIdentity, DeclaredObject>; 2],
    changes_by_address: SortedMap<&'a str, &'a ResourceChange>,
    variables: Option<Variables>,
}

impl<'a> ComparisonInputs<'a> {
    pub fn new(
        mut shared: ParsedFiles,
        inputs: [ParsedFiles; 2],
        resources: &'a [ResourceChange],
        variables: Option<Variables>,
    ) -> Self {
        let documents: Vec<_> =
            inputs.iter().flat_map(|side| &side.terraform_documents).map(|(_, document)| document).collect();
        shared
            .terraform_documents
            .iter_mut()
            .for_each(|(_, document)| terraform::remove_compared_resources(document, &documents));
        if let [Some(before), Some(after)] = inputs.each_ref().map(ParsedFiles::eksctl_text) {
            eksctl::drop_overriding_objects(&mut shared.objects, [before, after], variables);
        }
        let changes_by_address = resources.iter().map(|resource| (resource.address.as_str(), resource)).collect();
        let mut sides =
            ComparisonInputs { shared, inputs, declared_objects: Default::default(), changes_by_address, variables };
        if sides.is_terraform_comparison() {
            // Translate the old input first. It shows whether the change deletes the cluster, which determines the
            // observed objects that remain after the change.
            sides.declared_objects[BEFORE] = sides.translate_terraform(BEFORE);
            sides.declared_objects[AFTER] = sides.translate_terraform(AFTER);
            three_way_merge::add_missing_route_tables(&mut sides.declared_objects);
        }
        sides
    }

    pub fn is_terraform_comparison(&self) -> bool {
        self.inputs.iter().all(|side| !side.terraform_documents.is_empty())
    }

    fn translate_terraform(&self, side: usize) -> SortedMap<ObjectIdentity, DeclaredObject> {
        let mut terraform = TerraformImporter::default();
        self.observed_objects(side)
            .chain(&self.inputs[side].objects)
            .for_each(|(_, object)| terraform.record_observed_object(object));
        for (file, document) in self.shared.terraform_documents.iter().chain(&self.inputs[side].terraform_documents) {
            terraform.add_document(*file, document.clone());
        }
        terraform.into_declared_objects()
    }

    /// Returns the objects in the shared files that apply to `side`, which is `BEFORE` or `AFTER`. If the change
    /// deletes or replaces the cluster, the result for `AFTER` omits the cluster and its nodes.
    fn observed_objects(&self, side: usize) -> impl Iterator<Item = &(u32, Node)> {
        let is_deleted = side == AFTER && self.cluster_deletion_or_replacement().is_some();
        self.shared
            .objects
            .iter()
            .filter(move |(_, object)| !(is_deleted && observed_objects::describes_cluster_or_nodes(object)))
    }

    /// Returns the name of the object of `kind` that the Terraform resource at `address` declares. `side` is `BEFORE`
    /// or `AFTER`.
    pub fn declared_object_name(&self, side: usize, kind: &str, address: &str) -> Option<&str> {
        let found = self.declared_objects[side]
            .iter()
            .find(|((declared_kind, _), declared)| declared_kind == kind && declared.address == address);
        found.map(|((_, name), _)| name.as_str())
    }

    /// Returns the change to the `aws_eks_cluster` resource that exists on `side`, which is `BEFORE` or `AFTER`.
    pub fn cluster_resource_change(&self, side: usize) -> Option<&'a ResourceChange> {
        let (_, cluster) = self.declared_objects[side].iter().find(|((kind, _), _)| kind == "cluster")?;
        self.changes_by_address.get(cluster.address.as_str()).copied()
    }

    /// Returns the change that deletes or replaces the cluster.
    pub fn cluster_deletion_or_replacement(&self) -> Option<&'a ResourceChange> {
        self.cluster_resource_change(BEFORE).filter(|change| change.action != Action::Update)
    }

    /// Imports the input before and after the change. If only one of the two has a cluster, the other is `None`. Both
    /// are `None` if there is nothing to simulate.
    pub fn import(&self) -> Result<[Option<Imported>; 2], InputErrors> {
        let before =
            (!self.lacks_cluster(BEFORE)).then(|| self.import_side(BEFORE, &GroupByNode::new(), true)).transpose()?;
        let group_by_node = before.as_ref().map(nodes::groups_by_node).unwrap_or_default();
        let mut after =
            (!self.lacks_cluster(AFTER)).then(|| self.import_side(AFTER, &group_by_node, true)).transpose()?;
        if let Some((before, after)) = before.as_ref().zip(after.as_mut()).filter(|_| !self.shared.files.is_empty()) {
            let differences = calibrated_values::workload_edits(before, after);
            if !differences.is_empty() {
                let uncalibrated = (
                    self.import_side(BEFORE, &GroupByNode::new(), false)?,
                    self.import_side(AFTER, &group_by_node, false)?,
                );
                calibrated_values::revert_calibration_differences(
                    after,
                    &differences,
                    &calibrated_values::workload_edits(&uncalibrated.0, &uncalibrated.1),
                );
            }
        }
        let mut sides = [before, after];
        let deployed = sides[BEFORE].as_ref().and_then(|side| Some(side.eksctl_source()?.text.clone()));
        for file in sides.iter_mut().flatten().flat_map(|side| &mut side.eksctl_file) {
            file.deployed_text.clone_from(&deployed);
        }
        // A side without workloads would get a scenario's examples.
        if sides.iter().flatten().any(Imported::has_workloads) {
            for side in sides.iter_mut().flatten().filter(|side| !side.has_workloads()) {
                side.tables.set("deployments", Item { line: side.tables.line, node: tree::Node::List(Vec::new()) });
                side.missing_workloads_error = None;
            }
        }
        let is_empty =
            |side: &Imported| !side.has_cluster() && side.tables.entries().iter().all(|it| it.key == "notes");
        if sides.iter().flatten().all(is_empty) {
            return Ok([None, None]);
        }
        let has_cluster = sides.iter().flatten().any(Imported::has_cluster);
        Ok(sides.map(|side| side.filter(|side| side.has_cluster() || !has_cluster)))
    }

    /// Returns whether there is no cluster on `side`, which is `BEFORE` or `AFTER`. This is the case if Terraform
    /// creates or deletes the cluster, and no other file of that side describes a cluster.
    fn lacks_cluster(&self, side: usize) -> bool {
        let input = &self.inputs[side];
        self.cluster_resource_change(1 - side)
            .is_some_and(|change| matches!(change.action, Action::Create | Action::Delete))
            && self.declared_objects[side].keys().all(|(kind, _)| kind != "cluster")
            && input.eksctl_text().is_none()
            && !input.has_scenario()
            && !input.objects.iter().any(|(_, object)| observed_objects::describes_cluster_or_nodes(object))
    }

    /// Imports the input before or after the change, as selected by `side`. If `is_calibrated` is true, the workloads are
    /// calibrated to the traces and metrics in the shared files.
    fn import_side(
        &self,
        side: usize,
        group_by_node: &GroupByNode,
        is_calibrated: bool,
    ) -> Result<Imported, InputErrors> {
        let mut observed: ObjectsWithFileNumbers = self.observed_objects(side).cloned().collect();
        let (this, other) = (self.objects_by_identity(side), self.objects_by_identity(1 - side));
        let mut removed: SortedSet<ObjectIdentity> =
            other.keys().filter(|it| !this.contains_key(*it)).cloned().collect();
        let merged = self.merge_declared_objects(side, &mut observed, &mut removed, group_by_node);
        observed_objects::remove_with_dependents(&mut observed, &removed);
        let mut importer = Importer::of_compared_side();
        if self.is_terraform_comparison() {
            importer.terraform.set_merged_objects(merged);
        }
        // The importer normally derives a workload's pod template from its running pods, which would hide a changed
        // template. If a workload is defined twice, however, the importer uses the template of the last definition. So
        // first add the definition from the other side of the comparison. The definition of `side` is imported later,
        // and its template then takes effect.
        let has_pods = observed_objects::has_kind(&observed, "Pod");
        for (identity, (file, _)) in this.iter().filter(|((kind, _), _)| has_pods && is_workload_kind(kind)) {
            observed.extend(other.get(identity).map(|(_, object)| (*file, object.clone())));
        }
        let has_workloads = has_pods || observed_objects::has_workloads(&observed);
        observed.into_iter().for_each(|(file, object)| importer.import_item(file, InputItem::Object(object)));
        import_input(&mut importer, &self.shared, &[]);
        if !is_calibrated {
            importer.telemetry = Default::default();
        }
        import_input(&mut importer, &self.inputs[side], &self.inputs[side].objects);
        let files = [&self.shared.files[..], &self.inputs[side].files].concat();
        importer.expects_redefinitions = has_workloads;
        let mut imported = importer.finish(files, self.variables)?;
        imported.expect_no_workloads_from(&self.shared.incidental_files);
        imported.expect_no_workloads_from(&self.inputs[side].incidental_files);
        Ok(imported)
    }

    /// Imports only the old or only the new files, as selected by `side`, without the files that both share.
    pub fn import_without_shared_files(&self, side: usize) -> Option<Imported> {
        let mut importer = Importer::of_compared_side();
        import_input(&mut importer, &self.inputs[side], &self.inputs[side].objects);
        importer.finish([&self.shared.files[..], &self.inputs[side].files].concat(), self.variables).ok()
    }

    pub fn objects_by_identity(&self, side: usize) -> SortedMap<ObjectIdentity, &(u32, Node)> {
        let all = self.inputs[side].objects.iter();
        all.flat_map(|object| object_identities(&object.1).into_iter().map(move |identity| (identity, object)))
            .collect()
    }

    /// Returns the objects that the files of `side` hold or, through Terraform, declare.
    pub fn compared_objects(&self, side: usize) -> impl Iterator<Item = &Node> {
        let declared = self.declared_objects[side].values().map(|declared| &declared.object);
        self.inputs[side].objects.iter().map(|(_, object)| object).chain(declared)
    }

    /// Applies the Terraform changes to the objects of the running cluster, for `side` (`BEFORE` or `AFTER`). Takes the
    /// changed objects out of `observed`, and returns them with the values that the files of `side` declare. Adds the
    /// objects that do not exist on `side` to `removed`.
    fn merge_declared_objects(
        &self,
        side: usize,
        observed: &mut ObjectsWithFileNumbers,
        removed: &mut SortedSet<ObjectIdentity>,
        group_by_node: &GroupByNode,
    ) -> Vec<DeclaredObject> {
        let (this, other) = (&self.declared_objects[side], &self.declared_objects[1 - side]);
        let action = |declared: &DeclaredObject| {
            self.changes_by_address.get(declared.address.as_str()).map(|change| change.action)
        };
        let differs = |id: &&ObjectIdentity| {
            this.get(*id).zip(other.get(*id)).is_none_or(|(a, b)| !is_equivalent(&a.object, &b.object))
        };
        let changed: SortedSet<&ObjectIdentity> = this.keys().chain(other.keys()).filter(differs).collect();
        let kept = changed.iter().filter(|id| this.contains_key(**id));
        let (has_pods, has_groups) =
            (observed_objects::has_kind(observed, "Pod"), observed_objects::has_kind(observed, "SecurityGroups"));
        let mut taken = observed_objects::take_objects(observed, &kept.map(|id| (*id).clone()).collect());
        let mut merged = Vec::new();
        for identity @ (kind, name) in changed {
            removed.extend(observed_objects::addon_workload(identity));
            let (this, other) = (this.get(identity), other.get(identity));
            // An object that is missing on one side is not necessarily deleted. One of its values may be unknown until
            // apply, or the cluster may just stop using the object.
            let is_renamed = |it: &DeclaredObject| it.object.peek("kind").is_some() && action(it).is_some();
            let is_deleted =
                |it: &DeclaredObject| is_renamed(it) || action(it).is_some_and(|action| action != Action::Update);
            match (this, other, taken.remove(identity)) {
                (None, Some(other), _) if is_deleted(other) => {
                    removed.insert(identity.clone());
                    removed.extend(
                        observed_objects::workloads_of_deleted_addon(identity).into_iter().filter(|_| side == AFTER),
                    );
                }
                (Some(this), Some(other), Some(object)) => {
                    let with = |a: &DeclaredObject, b: &DeclaredObject| DeclaredObject {
                        object: three_way_merge::three_way_merge(&object, &a.object, &b.object),
                        ..this.clone()
                    };
                    merged.extend((has_pods && is_workload_kind(kind)).then(|| with(other, this)));
                    merged.push(with(this, other));
                }
                // Keep the observed object as it is, but attach the resource address, so that messages can name the
                // resource.
                (Some(this), None, Some(object)) => merged.push(DeclaredObject { object, ..this.clone() }),
                (Some(this), Some(_), None) if kind == "nodegroup" => merged.push(this.clone()),
                (Some(this), None, None) if kind == "SecurityGroups" && has_groups => merged.push(this.clone()),
                _ => {}
            }
            match (this, other) {
                _ if kind != "nodegroup" => {}
                (None, Some(_)) if removed.contains(identity) => drop_nodes_of_group(observed, name, group_by_node),
                (Some(this), Some(other)) if side == AFTER => {
                    nodes::apply_node_group_change(observed, name, [other, this], group_by_node)
                }
                _ => {}
            }
        }
        merged
    }
}

fn import_input(importer: &mut Importer, input: &ParsedFiles, objects: &[(u32, Node)]) {
    objects.iter().for_each(|(file, object)| importer.import_item(*file, InputItem::Object(object.clone())));
    input.other_items.iter().for_each(|(file, item)| importer.import_item(*file, item.clone()));
    input
        .terraform_documents
        .iter()
        .for_each(|(file, document)| importer.import_item(*file, InputItem::Terraform(Box::new(document.clone()))));
    importer.diagnostics.merge(input.diagnostics.clone());
}
