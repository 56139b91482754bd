//! The tree of Terraform module instances, each with its configuration and its resources.

use super::super::resources::{InstanceKey, Resource, ResourceMode};
use super::known_modules::KnownModule;
use serde_json::Value;
use sim_kernel::{CompactSort, SortedMap};
use std::rc::Rc;

/// The position of a module instance in [`ModuleTree`]. The root module is 0.
pub(super) type ModuleId = usize;

/// The configuration of a Terraform module. All instances of one `module` block share it.
#[derive(Debug)]
pub(super) struct ModuleDefinition<'c> {
    /// The `module` block in the parent module. Null for the root module.
    pub module_block: &'c Value,
    pub body: &'c Value,
    /// The `resource` blocks by type and name.
    pub resource_blocks: SortedMap<(&'c str, &'c str), &'c Value>,
    pub known_module: KnownModule,
}

#[derive(Debug)]
pub(super) struct ModuleInstance<'c> {
    pub parent: Option<ModuleId>,
    /// The name of the `module` block.
    pub name: String,
    pub instance_key: Option<InstanceKey>,
    pub definition: Rc<ModuleDefinition<'c>>,
    /// The instances of each `resource` or `data` block, by the block's mode, type and name. Each instance is an index
    /// into the plan's resource list. The instances are sorted by their `count` or `for_each` key.
    pub resource_instances: SortedMap<(ResourceMode, String, String), Vec<usize>>,
    /// The child module instances, by the name of their `module` block and their instance key.
    pub children: SortedMap<String, SortedMap<Option<InstanceKey>, ModuleId>>,
}

#[derive(Debug)]
pub(super) struct ModuleTree<'c> {
    pub instances: Vec<ModuleInstance<'c>>,
    /// The module instance that contains each resource, in the order of the plan's resource list.
    pub module_by_resource: Vec<ModuleId>,
    pub configuration: &'c Value,
    /// The values of the root module's variables.
    pub root_variables: &'c Value,
    /// The module definitions, by the path of `module` block names that leads to them.
    definitions: SortedMap<Vec<String>, Rc<ModuleDefinition<'c>>>,
}

impl<'c> ModuleDefinition<'c> {
    fn new(call: &'c Value, body: &'c Value) -> Rc<ModuleDefinition<'c>> {
        let managed = body["resources"].as_array().into_iter().flatten().filter(|block| block["mode"] != "data");
        let blocks = managed.filter_map(|it| Some(((it["type"].as_str()?, it["name"].as_str()?), it))).collect();
        let known_module = KnownModule::detect(&blocks, &body["variables"]);
        Rc::new(ModuleDefinition { module_block: call, body, resource_blocks: blocks, known_module })
    }
}

impl<'c> ModuleInstance<'c> {
    fn new(
        parent: Option<ModuleId>,
        name: &str,
        index: Option<InstanceKey>,
        definition: Rc<ModuleDefinition<'c>>,
    ) -> ModuleInstance<'c> {
        let (instances, children) = Default::default();
        ModuleInstance {
            parent,
            name: name.to_owned(),
            instance_key: index,
            definition,
            resource_instances: instances,
            children,
        }
    }
}

impl<'c> ModuleTree<'c> {
    pub fn new(resources: &[Resource], configuration: &'c Value, variables: &'c Value) -> ModuleTree<'c> {
        let root =
            ModuleInstance::new(None, "", None, ModuleDefinition::new(&Value::Null, &configuration["root_module"]));
        let (resource_modules, definitions) = Default::default();
        let mut modules = ModuleTree {
            instances: vec![root],
            module_by_resource: resource_modules,
            configuration,
            root_variables: variables,
            definitions,
        };
        for (position, resource) in resources.iter().enumerate() {
            let module = resource
                .module_path
                .iter()
                .fold(0, |parent, step| modules.get_or_add_child(parent, &step.name, &step.index));
            let block = (resource.mode, resource.type_name.clone(), resource.name.clone());
            modules.instances[module].resource_instances.entry(block).or_default().push(position);
            modules.module_by_resource.push(module);
        }
        for instances in modules.instances.iter_mut().flat_map(|module| module.resource_instances.values_mut()) {
            instances.compact_sort_by_key(|position| &resources[*position].index);
        }
        modules
    }

    /// Returns an instance of a child module, and adds the instance to the tree if it is missing. A module without
    /// resources is missing until a reference to one of its outputs is resolved.
    pub fn get_or_add_child(&mut self, parent: ModuleId, name: &str, index: &Option<InstanceKey>) -> ModuleId {
        if let Some(known) = self.instances[parent].children.get(name).and_then(|instances| instances.get(index)) {
            return *known;
        }
        let body = self.instances[parent].definition.body;
        let call = &body["module_calls"][name];
        let definition = if call.is_null() {
            ModuleDefinition::new(call, call)
        } else {
            let path = self
                .self_and_ancestors(parent)
                .map(|module| self.instances[module].name.clone())
                .chain([name.to_owned()]);
            let path = path.collect();
            Rc::clone(self.definitions.entry(path).or_insert_with(|| ModuleDefinition::new(call, &call["module"])))
        };
        let id = self.instances.len();
        self.instances.push(ModuleInstance::new(Some(parent), name, index.clone(), definition));
        self.instances[parent].children.entry(name.to_owned()).or_default().insert(index.clone(), id);
        id
    }

    /// Returns a module instance and its ancestors, innermost first.
    pub fn self_and_ancestors(&self, module: ModuleId) -> impl Iterator<Item = ModuleId> {
        std::iter::successors(Some(module), |module| self.instances[*module].parent)
    }

    /// Returns the `resource` block that defines a resource.
    pub fn resource_block(&self, position: usize, resource: &Resource) -> Option<&'c Value> {
        let blocks = &self.instances[self.module_by_resource[position]].definition.resource_blocks;
        blocks.get(&(resource.type_name.as_str(), resource.name.as_str())).copied()
    }
}
