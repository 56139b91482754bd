//! Parses a Terraform plan or state as a stream. Only the current resource and the allow-listed attributes of earlier
//! resources are held in memory.
//!
//! Source: OpenTofu, internals/json-format.mdx, and version 4 of the state file.

mod resource_blocks;

use super::prior_state::{self, DigestsByAddress, PriorState, ResourceChanges};
use super::resources::{Resource, ResourceMode, RootModule};
use crate::text::problem::InputError;
use crate::text::source::limits::LimitedJsonValues;
use resource_blocks::{Instances, ResourceBlock, ResourceBlockDeserializer};
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::error::Category;
use sim_kernel::{SortedMap, SortedSet};
use std::fmt;
use std::io::{BufReader, Read};
use std::path::Path;

/// The maximum number of JSON values that are kept per file. Each value takes about 100 bytes, and a resource has about
/// 20 values.
const JSON_VALUES_MAX: usize = 5_000_000;

/// A parsed Terraform plan or state.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PlanOrState {
    pub(super) root_module: RootModule,
    pub(super) is_plan: bool,
    /// Whether the plan covers only some resources, as with `-target`.
    pub(super) is_partial: bool,
    /// The previous versions of the routes, security group rules and NAT gateways that the plan deletes or changes.
    /// Other resources may still refer to them.
    pub(super) stale_resources: Vec<Resource>,
    pub(super) unsimulated_digests: DigestsByAddress,
    /// The state that a plan starts from.
    pub(super) prior_state: Option<PriorState>,
    /// The cluster that the user chose with `FILE#ADDRESS`.
    pub(super) cluster_selector: Option<String>,
    /// The old and the new address of each `moved` block of source.
    pub(super) moves: Vec<[String; 2]>,
    /// The addresses that source removes from its state without destroying them.
    pub(super) forgotten: Vec<String>,
    /// The addresses of the `import` blocks of source.
    pub(super) imported: Vec<String>,
}

impl PlanOrState {
    /// Whether it manages a cluster or a node group, or did before the plan.
    pub(crate) fn describes_cluster(&self) -> bool {
        let mut all = self.root_module.resources.iter().chain(self.prior_state.iter().flat_map(|it| &it.resources));
        all.any(|it| {
            it.mode == ResourceMode::Managed && ["aws_eks_cluster", "aws_eks_node_group"].contains(&&*it.type_name)
        })
    }

    /// Returns attributes of the cluster that is selected, or else of the first. An unknown one is empty.
    pub(crate) fn cluster_attributes<const N: usize>(&self, names: [&str; N]) -> Option<[&str; N]> {
        let mut clusters = self.root_module.resources.iter().filter(|it| it.type_name == "aws_eks_cluster");
        let cluster =
            clusters.find(|it| self.cluster_selector.as_ref().is_none_or(|own| it.address.starts_with(own)))?;
        Some(names.map(|name| cluster.text(name).unwrap_or_default()))
    }

    /// Returns the state that this plan starts from, or `None` if the document is not a plan.
    pub(crate) fn prior_state_document(&self) -> Option<PlanOrState> {
        let PriorState { resources, unsimulated_digests, .. } = self.prior_state.clone()?;
        let (configuration, variables) = (self.root_module.configuration.clone(), self.root_module.variables.clone());
        let root = RootModule { resources, configuration, variables };
        Some(PlanOrState {
            root_module: root,
            unsimulated_digests,
            is_plan: true,
            cluster_selector: self.cluster_selector.clone(),
            ..PlanOrState::default()
        })
    }
}

/// Reads all plans and states of a stream.
pub(crate) fn read(path: &Path, reader: impl Read, selector: Option<&str>) -> Result<Vec<PlanOrState>, InputError> {
    let mut json =
        serde_json::Deserializer::from_reader(BufReader::with_capacity(1 << 16, LimitedJsonValues::new(reader)));
    let (mut documents, mut values) = (Vec::new(), 0);
    while json.end().is_err() {
        let mut partial = PartialDocument { value_count: values, ..PartialDocument::default() };
        let read =
            SectionVisitor { partial_document: &mut partial, section: Section::TopLevel, level: NestingLevel::File }
                .deserialize(&mut json);
        let error = |(field, problem): (String, String)| InputError::new(path, 0, field, problem);
        // Check the format version first. If the version is unsupported, that is the likely cause of any parse error.
        partial.check_header().map_err(|(field, problem)| error((field.to_owned(), problem.to_owned())))?;
        read.map_err(|cause| partial.abort_error.take().map_or_else(|| syntax_error(path, &cause), error))?;
        values = partial.value_count;
        let document = partial.into_document().map_err(|problem| error((String::new(), problem.to_owned())))?;
        documents.push(PlanOrState { cluster_selector: selector.map(str::to_owned), ..document });
    }
    Ok(documents)
}

fn syntax_error(path: &Path, error: &serde_json::Error) -> InputError {
    let reason = error.to_string();
    let reason = reason.rsplit_once(" at line ").map_or(reason.as_str(), |(reason, _)| reason);
    let column = error.column();
    let problem = match error.classify() {
        Category::Eof => "unexpected end of JSON; the file is truncated".to_owned(),
        Category::Io => reason.to_owned(),
        Category::Syntax => format!("invalid JSON at column {column}: {reason}"),
        // Rewrite serde's message, because it quotes the value, which may be a password.
        Category::Data => {
            let expected = reason.rsplit_once(", expected ").map_or("an object", |(_, expected)| expected);
            format!("expected {expected} at column {column}, found a different type")
        }
    };
    InputError::new(path, error.line(), "", problem)
}

/// A Terraform plan or state that is still being parsed.
#[derive(Default)]
struct PartialDocument {
    document: PlanOrState,
    /// The top-level keys that identify the file format. Only those in [`HEADER_KEYS`] keep their values.
    header: SortedMap<&'static str, Value>,
    prior_state: PriorState,
    changes: ResourceChanges,
    /// The `after_unknown` value of each changed resource, by resource address.
    after_unknown: SortedMap<String, Value>,
    has_resources: bool,
    value_count: usize,
    /// The field and message of the error that aborted parsing.
    abort_error: Option<(String, String)>,
}

const HEADER_KEYS: [&str; 4] = ["format_version", "version", "errored", "complete"];
const UNSUPPORTED_FORMAT_KEYS: [&str; 2] = ["encrypted_data", "@module"];

impl PartialDocument {
    fn check_header(&self) -> Result<(), (&'static str, &'static str)> {
        let is_known =
            |version: &Value| version.as_str().is_some_and(|it| it.starts_with("0.") || it.starts_with("1."));
        if self.header.contains_key("@module") {
            Err((
                "",
                "expected a plan, found the log messages of terraform plan -json; run: terraform plan -out=tfplan && \
                 terraform show -json tfplan > plan.json",
            ))
        } else if self.header.contains_key("encrypted_data") {
            Err(("", "expected a readable plan or state, found an encrypted one; run: tofu show -json > state.json"))
        } else if self.header.get("format_version").is_some_and(|version| !is_known(version)) {
            Err((
                "format_version",
                "expected version 0.x or 1.x, found another; upgrade ekssim, or pass the output of terraform state pull",
            ))
        } else if self.header.get("version").is_some_and(|version| version.as_u64() != Some(4)) {
            Err(("version", "expected state version 4, found another; run: terraform show -json > state.json"))
        } else if self.header.get("errored") == Some(&Value::Bool(true)) {
            Err((
                "errored",
                "expected a complete plan, found one that failed; fix the errors, then run: terraform plan -out=tfplan \
                 && terraform show -json tfplan > plan.json",
            ))
        } else {
            Ok(())
        }
    }

    fn add_block(&mut self, section: Section, block: ResourceBlock) -> Result<(), (String, String)> {
        let instances = match section {
            Section::ResourceChanges => self.record_change(block)?,
            _ => block.into_instances()?,
        };
        let Instances { resources, unsimulated_digests } = instances;
        self.add_to_value_count(
            resources.iter().map(resource_value_count).sum::<usize>() + 2 * unsimulated_digests.len(),
        )?;
        let (list, digests) = match section {
            Section::ResourceChanges => {
                (&mut self.changes.before.resources, &mut self.changes.before.unsimulated_digests)
            }
            Section::PriorState => (&mut self.prior_state.resources, &mut self.prior_state.unsimulated_digests),
            _ => (&mut self.document.root_module.resources, &mut self.document.unsimulated_digests),
        };
        list.extend(resources);
        digests.extend(unsimulated_digests);
        Ok(())
    }

    /// Records an item of `resource_changes`, and returns the state of the resource before the change.
    fn record_change(&mut self, block: ResourceBlock) -> Result<Instances, (String, String)> {
        self.changes.has_entries = true;
        let Some(change) = block.into_change()? else { return Ok(Instances::default()) };
        self.add_to_value_count(1 + change.after_unknown.iter().map(json_value_count).sum::<usize>())?;
        self.after_unknown.extend(change.after_unknown.map(|unknown| (change.address.clone(), unknown)));
        self.changes.moved_addresses.extend(change.previous_address.map(|previous| (previous, change.address.clone())));
        self.changes.before.actions.extend(change.action.map(|action| (change.address, action)));
        Ok(change.before)
    }

    fn add_to_value_count(&mut self, values: usize) -> Result<(), (String, String)> {
        self.value_count += values;
        if self.value_count <= JSON_VALUES_MAX {
            return Ok(());
        }
        let problem = format!(
            "expected at most {JSON_VALUES_MAX} values in EKS, network and database resources (about 200,000 resources, or half of that in a plan), \
             found more; pass only the root modules of one cluster"
        );
        Err((String::new(), problem))
    }

    fn abort_on_error<E: Error>(&mut self, result: Result<(), (String, String)>) -> Result<(), E> {
        self.abort_error = result.err();
        if self.abort_error.is_some() { Err(E::custom("stopped")) } else { Ok(()) }
    }

    fn into_document(mut self) -> Result<PlanOrState, &'static str> {
        if !self.has_resources {
            return Err(
                "expected a plan or a state, found Terraform output without resources; in the root module, run: \
                        terraform show -json > state.json",
            );
        }
        let PlanOrState { root_module: root, unsimulated_digests, stale_resources, is_plan, .. } = &mut self.document;
        for resource in &mut root.resources {
            resource.after_unknown = self.after_unknown.remove(&resource.address).unwrap_or_default();
        }
        if *is_plan {
            self.prior_state.add_missing_resources(self.changes, &mut root.resources, unsimulated_digests);
            *stale_resources = find_stale_resources(&self.prior_state.resources, &mut root.resources);
            self.document.prior_state = Some(self.prior_state);
        }
        self.document.is_partial = self.header.get("complete") == Some(&Value::Bool(false));
        Ok(self.document)
    }
}

/// Returns the old versions of the routes, security group rules and NAT gateways that the plan deletes or changes.
/// Other resources may still refer to these versions. Also removes from `planned` the data sources that describe a
/// deleted resource.
fn find_stale_resources(prior: &[Resource], planned: &mut Vec<Resource>) -> Vec<Resource> {
    let by_address: SortedMap<&String, &Resource> = planned.iter().map(|it| (&it.address, it)).collect();
    let planned_version = |old: &Resource| by_address.get(&old.address).copied();
    let stale_resources =
        prior.iter().filter(|old| prior_state::leaves_stale_references(old, planned_version(old))).cloned().collect();
    let deleted = prior.iter().filter(|old| old.mode == ResourceMode::Managed && planned_version(old).is_none());
    let deleted: SortedSet<(&str, &str)> =
        deleted.filter_map(|it| Some((it.type_name.as_str(), it.text("id")?))).collect();
    let is_deleted = |it: &Resource| it.text("id").is_some_and(|id| deleted.contains(&(it.type_name.as_str(), id)));
    planned.retain(|resource| resource.mode == ResourceMode::Managed || !is_deleted(resource));
    stale_resources
}

fn json_value_count(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(json_value_count).sum::<usize>(),
        // The count estimates memory use. A map counts as six values, because it allocates capacity for several entries
        // at once.
        Value::Object(map) => 6 + map.values().map(json_value_count).sum::<usize>(),
        _ => 1,
    }
}

fn resource_value_count(resource: &Resource) -> usize {
    12 + resource.attributes.values().map(json_value_count).sum::<usize>()
}

/// The top-level section of a plan or state that is being parsed.
#[derive(Clone, Copy, PartialEq)]
enum Section {
    TopLevel,
    /// `planned_values`, `values`, or the `resources` of a raw state.
    PlannedOrCurrentState,
    PriorState,
    ResourceChanges,
}

#[derive(Clone, Copy, PartialEq)]
enum NestingLevel {
    File,
    /// A module or another object that encloses resources, or a list of such objects.
    Module,
    Resources,
}

/// A serde visitor for a JSON value that contains resources, directly or in nested modules.
struct SectionVisitor<'f> {
    partial_document: &'f mut PartialDocument,
    section: Section,
    level: NestingLevel,
}

impl<'de> DeserializeSeed<'de> for SectionVisitor<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

impl SectionVisitor<'_> {
    /// Reads a top-level key that holds no resources: a header field, `configuration` or `variables`. Skips any other
    /// key.
    fn read_other_key<'de, A: MapAccess<'de>>(&mut self, key: &str, map: &mut A) -> Result<(), A::Error> {
        if let Some(key) = HEADER_KEYS.into_iter().find(|known| *known == key) {
            self.partial_document.header.insert(key, map.next_value()?);
        } else if key == "configuration" || key == "variables" {
            let value: Value = map.next_value()?;
            let counted = self.partial_document.add_to_value_count(json_value_count(&value));
            self.partial_document.abort_on_error::<A::Error>(counted)?;
            let root = &mut self.partial_document.document.root_module;
            *(if key == "variables" { &mut root.variables } else { &mut root.configuration }) = value;
        } else {
            self.partial_document
                .header
                .extend(UNSUPPORTED_FORMAT_KEYS.into_iter().find(|known| *known == key).map(|key| (key, Value::Null)));
            map.next_value::<IgnoredAny>()?;
        }
        Ok(())
    }
}

impl<'de> Visitor<'de> for SectionVisitor<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.level == NestingLevel::Resources { "a list of resources" } else { "an object" })
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<(), A::Error> {
        if self.level == NestingLevel::Resources {
            return Err(A::Error::invalid_type(serde::de::Unexpected::Map, &self));
        }
        while let Some(key) = map.next_key::<String>()? {
            let (section, level) = match (self.level, key.as_str()) {
                (NestingLevel::File, "planned_values" | "values") => {
                    (Section::PlannedOrCurrentState, NestingLevel::Module)
                }
                (NestingLevel::File, "resources") => (Section::PlannedOrCurrentState, NestingLevel::Resources),
                (NestingLevel::File, "prior_state") => (Section::PriorState, NestingLevel::Module),
                (NestingLevel::File, "resource_changes") => (Section::ResourceChanges, NestingLevel::Resources),
                (NestingLevel::File, key) => {
                    self.read_other_key(key, &mut map)?;
                    continue;
                }
                (_, "values" | "root_module" | "child_modules") => (self.section, NestingLevel::Module),
                (_, "resources") => (self.section, NestingLevel::Resources),
                _ => {
                    map.next_value::<IgnoredAny>()?;
                    continue;
                }
            };
            self.partial_document.has_resources |= section == Section::PlannedOrCurrentState;
            self.partial_document.document.is_plan |= key == "planned_values";
            map.next_value_seed(SectionVisitor { partial_document: &mut *self.partial_document, section, level })?;
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let SectionVisitor { partial_document: partial, section, level } = self;
        if level != NestingLevel::Resources {
            while items.next_element_seed(SectionVisitor { partial_document: &mut *partial, section, level })?.is_some()
            {
            }
            return Ok(());
        }
        while let Some(block) = items.next_element_seed(ResourceBlockDeserializer)? {
            let result = partial.add_block(section, block);
            partial.abort_on_error::<A::Error>(result)?;
        }
        Ok(())
    }
}
