//! Resolves the last step of a reference chain, which is a resource, a data source or a constant.

use super::{
    Candidate, Candidates, ModuleId, ReferenceSearch, ReferenceStep, Uncertainty, apply_trailing_index,
    split_leading_index, string_values,
};
use crate::read::terraform::resources::{ResourceMode, value_at};
use serde_json::Value;
use sim_kernel::SortedMap;

impl<'c> ReferenceSearch<'_, 'c> {
    /// Resolves a reference to a `resource` or `data` block. Returns the block's instances if they are the kind of
    /// resource that is searched for. Otherwise returns the IDs in the referenced attribute, as in
    /// `aws_nat_gateway.main.subnet_id`.
    pub(super) fn resolve_resource(
        &mut self,
        module: ModuleId,
        (mode, type_name, name): (ResourceMode, &str, &'c str),
        rest: &[ReferenceStep<'c>],
        field: Option<&'c str>,
    ) -> Candidates<'c> {
        let (index, rest) = split_leading_index(rest);
        let path: Vec<&str> =
            if rest.is_empty() { Vec::from_iter(field) } else { rest.iter().filter_map(ReferenceStep::name).collect() };
        let is_target_kind = self.target_kind.resource_types().contains(&type_name);
        let path = match path.last() {
            Some(last)
                if is_target_kind && ["id", "ids", "name", self.target_kind.identifier_attribute()].contains(last) =>
            {
                None
            }
            Some(last) if self.target_kind.is_id_attribute(last) && !(is_target_kind && rest.is_empty()) => {
                Some(path.join("."))
            }
            // The reference names a whole resource, and `field` is not one of that resource's ID attributes. So `field`
            // must be a key of an enclosing object, as in `{ subnet = aws_subnet.a }`. Use the resource's own ID.
            _ if is_target_kind && rest.is_empty() => None,
            _ => return Candidates::default(),
        };
        let block = (mode, type_name.to_owned(), name.to_owned());
        let mut positions =
            self.modules.instances[module].resource_instances.get(&block).map_or(&[][..], Vec::as_slice);
        if index.is_some() {
            let found = positions.binary_search_by(|it| self.resources[*it].index.as_ref().cmp(&index));
            positions = found.map_or(&[], |at| &positions[at..=at]);
        }
        let list: Vec<Candidate> =
            positions.iter().flat_map(|it| self.candidates_in_attribute(*it, path.as_deref())).collect();
        if list.is_empty() && !positions.is_empty() && mode == ResourceMode::Data {
            return Candidates::omitted_source(name);
        }
        self.consume_step_budget(positions.len() + list.len());
        let is_whole = list.len() > 1;
        let found = Candidates::from_list(list);
        apply_trailing_index(if is_whole { found.with_uncertainty(Uncertainty::MayBeSubset) } else { found }, rest)
    }

    /// Returns the IDs in a resource's attribute at `path`. Without a `path`, returns the resource's own ID.
    fn candidates_in_attribute(&self, position: usize, path: Option<&str>) -> Vec<Candidate> {
        let resource = &self.resources[position];
        let identifier = resource.get("ids").or(resource.get(self.target_kind.identifier_attribute()));
        let is_new = path.is_none() && self.ids.is_created_by_plan(position);
        let candidate = |id: &str| Candidate { instance_key: resource.index.clone(), ..self.new_candidate(id, is_new) };
        path.map_or(identifier, |path| resource.get(path)).into_iter().flat_map(string_values).map(candidate).collect()
    }

    fn new_candidate(&self, id: &str, is_new: bool) -> Candidate {
        Candidate {
            id: id.into(),
            resource_index: self.ids.resource_index(id),
            instance_key: None,
            is_created_by_plan: is_new || self.ids.is_placeholder(id),
        }
    }

    /// Returns the resources whose AWS IDs appear literally in a constant or in the value of a variable.
    pub(super) fn resolve_constant(&mut self, value: &Value, field: Option<&str>) -> Candidates<'c> {
        let value = field.filter(|_| value.is_object()).map_or(Some(value), |field| value_at(value, field));
        self.consume_step_budget(value.and_then(Value::as_array).map_or(0, Vec::len));
        let ids = value.into_iter().flat_map(string_values).filter(|text| self.target_kind.is_aws_id(text));
        Candidates::from_list(ids.map(|id| self.new_candidate(id, false)).collect())
    }

    /// Finds the nearest module in which the plan creates resources of `self.target_kind`. The search starts at
    /// `module` and moves up to the root module. Returns that module and its new resources.
    pub fn nearest_module_with_new_resources(&mut self, module: ModuleId) -> Option<(ModuleId, Vec<Candidate>)> {
        if self.new_resources_by_module.is_none() {
            let mut created: SortedMap<ModuleId, Vec<Candidate>> = SortedMap::new();
            let blocks = self.modules.instances.iter().flat_map(|module| &module.resource_instances);
            let matching =
                blocks.filter(|((_, type_name, _), _)| self.target_kind.resource_types().contains(&type_name.as_str()));
            for position in matching.flat_map(|(_, positions)| positions).filter(|it| self.ids.is_created_by_plan(**it))
            {
                for module in self.modules.self_and_ancestors(self.modules.module_by_resource[*position]) {
                    created.entry(module).or_default().extend(self.candidates_in_attribute(*position, None));
                }
            }
            self.new_resources_by_module = Some(created);
        }
        let created = self.new_resources_by_module.as_ref()?;
        let nearest = self.modules.self_and_ancestors(module).find_map(|it| Some((it, created.get(&it)?.clone())))?;
        self.consume_step_budget(nearest.1.len());
        Some(nearest)
    }
}
