//! Finds the resources that a Terraform expression refers to, by following its references through variables, outputs
//! and module calls. Each search looks for one kind of resource, such as subnets. A resource that the expression may
//! refer to is called a candidate.

mod leaf_values;

use super::super::resources::{InstanceKey, Resource, ResourceMode};
use super::attributes::TargetKind;
use super::candidates::{Candidate, Candidates, Uncertainty};
use super::known_modules::{self, CLUSTER_SECURITY_GROUP_VARIABLE, KnownModule};
use super::modules::{ModuleId, ModuleTree};
use super::placeholders::ResourceIds;
use super::syntax::{self, ReferenceStep};
use serde_json::Value;
use sim_kernel::SortedMap;

/// The maximum number of variables and outputs in a chain of references. A chain through three nested wrapper modules
/// has about ten.
const MAX_REFERENCE_DEPTH: usize = 48;

/// The context in which an expression is evaluated.
#[derive(Clone, Copy)]
pub(super) struct EvaluationScope<'s, 'c> {
    pub module: ModuleId,
    /// The `resource` or `module` block that contains the expression.
    pub block: &'c Value,
    /// The `count` index or `for_each` key of the block instance that is being evaluated.
    pub instance_key: Option<&'s InstanceKey>,
    /// The number of instances of the block.
    pub instance_count: usize,
}

impl EvaluationScope<'_, '_> {
    /// Creates the scope of an expression outside any `resource` or `module` block, such as an output.
    pub fn for_module(module: ModuleId) -> Self {
        EvaluationScope { module, block: &Value::Null, instance_key: None, instance_count: 1 }
    }
}

pub(super) struct ReferenceSearch<'a, 'c> {
    pub modules: &'a mut ModuleTree<'c>,
    pub resources: &'a [Resource],
    pub ids: &'a ResourceIds,
    pub target_kind: TargetKind,
    steps_left: &'a mut usize,
    depth: usize,
    /// The results of the references that are already resolved. The key is the module instance, the reference, and the
    /// object field that was asked for.
    cache: SortedMap<(ModuleId, &'c str, Option<&'c str>), Candidates<'c>>,
    /// For each module instance, the new resources of `target_kind` in that module and its descendants. A resource is
    /// new if the plan creates it. Computed on first use.
    new_resources_by_module: Option<SortedMap<ModuleId, Vec<Candidate>>>,
}

impl<'a, 'c> ReferenceSearch<'a, 'c> {
    pub fn new(
        modules: &'a mut ModuleTree<'c>,
        resources: &'a [Resource],
        ids: &'a ResourceIds,
        kind: TargetKind,
        steps_left: &'a mut usize,
    ) -> Self {
        ReferenceSearch {
            modules,
            resources,
            ids,
            target_kind: kind,
            steps_left,
            depth: 0,
            cache: SortedMap::new(),
            new_resources_by_module: None,
        }
    }

    pub fn consume_step_budget(&mut self, steps: usize) {
        *self.steps_left = self.steps_left.saturating_sub(steps);
    }

    pub fn is_step_budget_exhausted(&self) -> bool {
        *self.steps_left == 0
    }

    pub fn known_module(&self, module: ModuleId) -> KnownModule {
        self.modules.instances[module].definition.known_module
    }

    /// Returns the resources that an expression may refer to. If the expression builds an object, `field` limits the
    /// search to one field of the object.
    pub fn resolve_expression(
        &mut self,
        scope: EvaluationScope<'_, 'c>,
        expression: &'c Value,
        field: Option<&'c str>,
    ) -> Candidates<'c> {
        if let Some(constant) = expression.get("constant_value") {
            return self.resolve_constant(constant, field);
        }
        self.consume_step_budget(expression["references"].as_array().map_or(0, Vec::len));
        if self.is_step_budget_exhausted() {
            return Candidates::default();
        }
        self.resolve_references(scope, &syntax::references(expression), field)
    }

    pub fn resolve_references(
        &mut self,
        scope: EvaluationScope<'_, 'c>,
        references: &[&'c str],
        field: Option<&'c str>,
    ) -> Candidates<'c> {
        let mut parts: Vec<(&'c str, Candidates<'c>)> = Vec::new();
        for reference in references {
            let found = match reference.strip_prefix("each.value") {
                Some(_) => self.resolve_each_value(scope, reference),
                None => self.resolve_reference(scope.module, reference, field),
            };
            parts.push((reference, self.narrow_to_instance(scope, references, reference, found)));
        }
        parts.retain(|(_, found)| {
            !found.list.is_empty() || found.omitted_source.is_some() || found.uncertainty > Uncertainty::None
        });
        if self.known_module(scope.module).uses_fallback_chain(self.target_kind) {
            return choose_coalesce_alternative(parts, scope.instance_count);
        }
        // For an expression that builds an object, the plan lists the references of all fields together. Assume that a
        // reference belongs to `field` if it ends in that field's name.
        let matches_field = |reference: &str| field.is_some() && reference.rsplit('.').next() == field;
        if parts.iter().any(|(reference, _)| matches_field(reference)) {
            parts.retain(|(reference, _)| matches_field(reference));
        }
        // If some references lead to no resource while several others do, the expression may be a conditional, such as
        // `var.is_public ? aws_subnet.a : aws_subnet.b`. Only one branch of a conditional applies, so the union of all
        // branches is only a guess.
        let has_condition = self.known_module(scope.module) == KnownModule::Other
            && parts.len() < references.iter().filter(|it| !matches!(**it, "count.index" | "each.key")).count();
        let is_mixed =
            (field.is_some() || has_condition) && parts.iter().filter(|(_, found)| !found.list.is_empty()).count() > 1;
        let union = self.merge_candidates(parts.into_iter().map(|(_, found)| found).collect());
        if is_mixed { union.with_uncertainty(Uncertainty::Guessed) } else { union }
    }

    fn merge_candidates(&mut self, parts: Vec<Candidates<'c>>) -> Candidates<'c> {
        if parts.iter().filter(|part| !part.list.is_empty()).count() > 1 {
            self.consume_step_budget(parts.iter().map(|part| part.list.len()).sum());
        }
        if self.is_step_budget_exhausted() { Candidates::default() } else { Candidates::union(&parts) }
    }

    /// Narrows `found` to the one resource whose index or key matches the block instance in `scope`. This applies only
    /// if the expression uses `count.index` or `each.key`. `all` holds all references of the expression.
    fn narrow_to_instance(
        &self,
        scope: EvaluationScope<'_, 'c>,
        all: &[&str],
        reference: &str,
        found: Candidates<'c>,
    ) -> Candidates<'c> {
        if found.list.len() < 2 || reference.starts_with("each.value") {
            return found;
        }
        let is_plain = |index: &str| all.iter().all(|it| *it == reference || *it == index);
        match scope.instance_key {
            Some(InstanceKey::Count(position)) if all.contains(&"count.index") => {
                let is_certain = self.known_module(scope.module).pairs_instances_round_robin()
                    || (found.list.len() == scope.instance_count && is_plain("count.index"));
                found.select_index(*position).with_uncertainty(if is_certain {
                    Uncertainty::None
                } else {
                    Uncertainty::PairedByIndex
                })
            }
            Some(InstanceKey::ForEach(key)) if all.contains(&"each.key") => match found.select_key(key) {
                Some(keyed) => keyed.with_uncertainty(if is_plain("each.key") {
                    Uncertainty::None
                } else {
                    Uncertainty::PairedByIndex
                }),
                None => found.with_uncertainty(Uncertainty::Guessed),
            },
            _ => found,
        }
    }

    /// Returns the resources that a reference to `each.value` may refer to, for the `for_each` instance in `scope`.
    fn resolve_each_value(&mut self, scope: EvaluationScope<'_, 'c>, reference: &'c str) -> Candidates<'c> {
        let Some(InstanceKey::ForEach(key)) = scope.instance_key else { return Candidates::default() };
        let field = syntax::parse(reference).and_then(|steps| steps.get(2)?.name());
        let collection = &scope.block["for_each_expression"];
        if let Some(constant) = collection.get("constant_value") {
            return self.resolve_constant(&constant[key], field);
        }
        let found = self.resolve_expression(
            EvaluationScope::for_module(scope.module),
            collection,
            field.filter(|field| *field != "id"),
        );
        let known_module = self.known_module(scope.module);
        if let Some(keyed) = found.select_key(key).filter(|_| known_module == KnownModule::Other) {
            return keyed;
        }
        // A plan lists the references of all `for_each` items together, so it does not show which item uses a
        // reference. If there is only one reference, assume that every item uses it. That assumption is unsafe in the
        // `eks` module, where each node group may leave the value out.
        let is_shared =
            scope.instance_count > 1 && (found.is_from_several_references || known_module == KnownModule::Eks);
        // A plan omits the definitions of locals, so a local may hold a resource ID that the search cannot see. In the
        // `for_each` maps of well-known modules, locals mostly hold names and tags, so they count as a possible source
        // of IDs only in a search for subnets.
        let omitted_source = found
            .omitted_source
            .filter(|_| known_module == KnownModule::Other || self.target_kind == TargetKind::Subnet);
        Candidates { omitted_source, ..found }.with_uncertainty(if is_shared {
            Uncertainty::MergedReferences
        } else {
            Uncertainty::None
        })
    }

    fn resolve_reference(&mut self, module: ModuleId, reference: &'c str, field: Option<&'c str>) -> Candidates<'c> {
        self.consume_step_budget(1);
        let key = (module, reference, field);
        if let Some(known) = self.cache.get(&key) {
            return known.clone();
        }
        if self.is_step_budget_exhausted() || self.depth >= MAX_REFERENCE_DEPTH {
            return Candidates::default();
        }
        // Cache an empty result first. A cyclic reference then hits the cache, which ends the recursion.
        self.cache.insert(key, Candidates::default());
        self.depth += 1;
        let steps = syntax::parse(self.known_module(module).resolve_alias(reference)).unwrap_or_default();
        let found = self.resolve_parsed_reference(module, &steps, field);
        self.depth -= 1;
        self.cache.insert(key, found.clone());
        found
    }

    fn resolve_parsed_reference(
        &mut self,
        module: ModuleId,
        steps: &[ReferenceStep<'c>],
        field: Option<&'c str>,
    ) -> Candidates<'c> {
        use ReferenceStep::Name;
        match steps {
            [Name("var"), Name(name), rest @ ..] => {
                apply_trailing_index(self.resolve_variable(module, name, first_name(rest).or(field)), rest)
            }
            [Name("local"), Name(name), rest @ ..] => match self.known_module(module).local_references(name) {
                Some(references) => self.resolve_references(EvaluationScope::for_module(module), references, None),
                None => Candidates::omitted_source(first_name(rest).unwrap_or(name)),
            },
            [Name("module"), Name(name), rest @ ..] => self.resolve_module_output(module, name, rest, field),
            [Name("data"), Name(type_name), Name(name), rest @ ..] => {
                self.resolve_resource(module, (ResourceMode::Data, type_name, name), rest, field)
            }
            [Name(type_name), Name(name), rest @ ..] => {
                self.resolve_resource(module, (ResourceMode::Managed, type_name, name), rest, field)
            }
            _ => Candidates::default(),
        }
    }

    fn resolve_variable(&mut self, module: ModuleId, name: &'c str, field: Option<&'c str>) -> Candidates<'c> {
        let instance = &self.modules.instances[module];
        let Some(parent) = instance.parent else {
            let variables = self.modules.root_variables;
            return self.resolve_constant(&variables[name]["value"], field);
        };
        let (call, index, outer) =
            (instance.definition.module_block, instance.instance_key.clone(), &self.modules.instances[parent]);
        if let (KnownModule::Eks, CLUSTER_SECURITY_GROUP_VARIABLE, Some(InstanceKey::ForEach(key))) =
            (outer.definition.known_module, name, &index)
        {
            match known_modules::attaches_cluster_security_group(
                &outer.definition.module_block["expressions"],
                &instance.name,
                key,
            ) {
                Some(true) => {
                    return self.resolve_reference(parent, known_modules::CLUSTER_SECURITY_GROUP_REFERENCE, None);
                }
                Some(false) => return Candidates::default(),
                None => {
                    return Candidates {
                        uncertainty: Uncertainty::MayHaveClusterSecurityGroup,
                        ..Candidates::default()
                    };
                }
            }
        }
        let instances = outer.children.get(&instance.name).map_or(1, SortedMap::len);
        let scope =
            EvaluationScope { module: parent, block: call, instance_key: index.as_ref(), instance_count: instances };
        self.resolve_expression(scope, &call["expressions"][name], field)
    }

    /// Returns the resources that an output of the child module `name` may refer to. A reference to the whole module,
    /// such as `module.vpc`, covers all its outputs.
    fn resolve_module_output(
        &mut self,
        module: ModuleId,
        name: &str,
        rest: &[ReferenceStep<'c>],
        field: Option<&'c str>,
    ) -> Candidates<'c> {
        let (index, rest) = split_leading_index(rest);
        let known = self.modules.instances[module].children.get(name).filter(|_| index.is_none());
        let children: Vec<ModuleId> = match known {
            Some(instances) => instances.values().copied().collect(),
            None => vec![self.modules.get_or_add_child(module, name, &index.cloned())],
        };
        let mut parts = Vec::new();
        for child in children {
            let body = self.modules.instances[child].definition.body;
            let (scope, outputs) = (EvaluationScope::for_module(child), &body["outputs"]);
            let mut found = match (rest, field.and_then(|field| outputs.get(field))) {
                ([ReferenceStep::Name(output), rest @ ..], _) => apply_trailing_index(
                    self.resolve_expression(scope, &outputs[output]["expression"], first_name(rest).or(field)),
                    rest,
                ),
                (_, Some(output)) => self.resolve_expression(scope, &output["expression"], None),
                _ => {
                    let outputs = outputs.as_object().into_iter().flat_map(|outputs| outputs.values());
                    let all =
                        outputs.map(|output| self.resolve_expression(scope, &output["expression"], None)).collect();
                    let all = self.merge_candidates(all);
                    if all.list.len() > 1 { all.with_uncertainty(Uncertainty::Guessed) } else { all }
                }
            };
            // If a module instance yields exactly one resource, label that resource with the module's instance key.
            // With one module instance per zone, `count.index` or `each.key` can then select the resource of a zone.
            if let ([only], key @ Some(_)) = (&found.list[..], &self.modules.instances[child].instance_key) {
                found.list = vec![Candidate { instance_key: key.clone(), ..only.clone() }].into();
            }
            self.consume_step_budget(1);
            parts.push(found);
        }
        self.merge_candidates(parts)
    }
}

/// Chooses among the arguments of a `try` or `coalesce` call. The attribute is unknown until apply, so its value must
/// come from an argument that is unknown too, such as a new resource. The first such argument is chosen.
///
/// A plan does not show which node groups set their own value through `each.value`. With several node groups, the
/// argument that applies to the whole module is therefore preferred.
fn choose_coalesce_alternative<'c>(parts: Vec<(&str, Candidates<'c>)>, instances: usize) -> Candidates<'c> {
    let is_item = |reference: &str| reference.starts_with("each.value");
    let is_variable = |reference: &str| reference.matches('.').count() == 1;
    let explains_unknown_value = |(reference, found): &&(&str, Candidates<'c>)| {
        found.has_new_resource || (found.omitted_source.is_some() && is_variable(reference))
    };
    let per_item = parts.iter().find(|(reference, found)| is_item(reference) && !found.list.is_empty());
    let common = parts.iter().filter(|(reference, _)| !is_item(reference)).find(explains_unknown_value);
    match (per_item, common) {
        (Some((_, per_item)), Some((_, common))) if instances > 1 && per_item.has_new_resource => {
            common.clone().with_uncertainty(Uncertainty::MergedReferences)
        }
        (Some((_, per_item)), _) if per_item.has_new_resource => per_item.clone(),
        (_, Some((_, common))) => common.clone(),
        _ => Candidates::union(&parts.into_iter().map(|(_, found)| found).collect::<Vec<_>>()),
    }
}

/// Applies the index at the end of a reference, as in `module.vpc.private_subnets[0]`.
fn apply_trailing_index<'c>(found: Candidates<'c>, rest: &[ReferenceStep<'c>]) -> Candidates<'c> {
    match rest.last() {
        Some(ReferenceStep::Index(InstanceKey::Count(position))) => found.select_index(*position),
        Some(ReferenceStep::Index(InstanceKey::ForEach(key))) => {
            found.select_key(key).unwrap_or_else(|| found.with_uncertainty(Uncertainty::Guessed))
        }
        _ => found,
    }
}

fn split_leading_index<'s, 'c>(steps: &'s [ReferenceStep<'c>]) -> (Option<&'s InstanceKey>, &'s [ReferenceStep<'c>]) {
    match steps {
        [ReferenceStep::Index(index), rest @ ..] => (Some(index), rest),
        _ => (None, steps),
    }
}

fn first_name<'c>(steps: &[ReferenceStep<'c>]) -> Option<&'c str> {
    steps.iter().find_map(ReferenceStep::name)
}

/// Iterates over a single string, or over the strings of a list.
pub(super) fn string_values(value: &Value) -> impl Iterator<Item = &str> {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice).iter().filter_map(Value::as_str)
}
