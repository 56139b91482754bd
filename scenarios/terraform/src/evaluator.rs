//! Evaluates a root module on demand. Each variable, local, output and attribute is computed once.
//!
//! | File | Contents |
//! | --- | --- |
//! | `expressions`, `references` | operators, loops and calls; names, attributes and splats |
//! | `variables` | tfvars, defaults and type constraints |
//! | `modules`, `resources` | their instances, arguments and nested blocks |
//! | `provider`, `data_sources` | defaults, made-up IDs, and the data sources that need no account |
//! | `roots`, `remote_state`, `lookups` | other root modules, and the data sources that read them |
//! | `files` | the functions that read files |

mod data_sources;
mod expressions;
mod files;
mod lookups;
mod modules;
mod provider;
mod references;
mod remote_state;
mod resources;
mod roots;
mod variables;

use crate::sources::{Position, Sources};
use crate::syntax::{Block, Expression, Node};
use crate::unknown::{Outcome, Stop, Unknown};
use crate::value::{Fields, Value};
use modules::ModuleInstance;
pub use modules::NO_MODULE_SOURCE;
pub use remote_state::StateNames;
use resources::ResourceInstance;
pub use roots::Root;
use roots::RootState;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::rc::Rc;
pub use variables::{Assignment, REGION_VARIABLE, WORKSPACE_VARIABLE, is_automatic_variables_file};

/// The stack that a thread needs to reach the limit on nesting, in any build.
pub const STACK_BYTES: usize = 128 << 20;
const NESTING_MAX: usize = 1_000;
/// The most steps for one root module, and for all. A step is an expression, or an element that one works on.
const STEPS_MAX: [usize; 2] = [10_000_000, 100_000_000];
/// The most instances of resources and modules.
const INSTANCES_MAX: usize = 20_000;

/// What to evaluate.
pub struct Inputs<'a> {
    /// The root module.
    pub root: &'a Root,
    /// The other root modules of the repository, which its data sources may read.
    pub neighbors: &'a [Root],
    /// Whether the network of those is listed too: what it reads, and what is attached to that.
    pub lists_network: bool,
    /// What their names say about their states.
    pub names: &'a dyn StateNames,
    /// Whether the default of a variable does not apply, because the environment sets it.
    pub is_hidden: fn(&str) -> bool,
    /// Whether a block of the root module, such as `output.id` or `provider.aws`, gets an entry in `hashes`.
    pub is_hashed: fn(&str) -> bool,
    /// Whether an attribute of a type, such as `aws_vpc` or `data.aws_vpc`, is needed. A type is needed if its `id` is.
    pub is_needed: &'a dyn Fn(&str, &str) -> bool,
}

/// An instance of a resource or data source.
pub struct Instance {
    /// The full address.
    pub address: String,
    /// The type, with `data.` before that of a data source.
    pub type_name: String,
    /// The name of the block.
    pub name: String,
    /// The key from `count` or `for_each`, or null.
    pub key: Value,
    /// The user's block, module call or entry of a map that declares it.
    pub position: Position,
    /// The user's line that decides how many there are.
    pub count_position: Option<Position>,
    /// The needed attributes that are set, or that the provider is known to set. Nested blocks are lists.
    pub attributes: Fields,
    /// Whether it is in another root module.
    pub is_joined: bool,
    block: Rc<Block>,
}

impl Instance {
    /// Returns the entries of its `ignore_changes`, such as `scaling_config[0].desired_size` or `all`.
    pub fn ignored_changes(&self) -> Vec<String> {
        match self.block.blocks.iter().find_map(|it| it.argument("ignore_changes")) {
            Some(Expression { node: Node::Tuple(paths), .. }) => {
                paths.iter().filter_map(Expression::constant).collect()
            }
            other => other.and_then(Expression::constant).into_iter().collect(),
        }
    }

    /// Returns whether its `lifecycle` has `create_before_destroy`.
    pub fn is_created_before_destroy(&self) -> bool {
        self.block.blocks.iter().any(|it| it.constant("create_before_destroy").is_some_and(|it| it == "true"))
    }

    /// Returns the text of an argument that is a template, with `?` for all that is not literal.
    pub fn template_of(&self, name: &str) -> Option<String> {
        let Node::Template(parts) = &self.block.argument(name)?.node else { return None };
        let text = |part: &Expression| part.constant().filter(|_| matches!(part.node, Node::Literal(_)));
        Some(parts.iter().map(|part| text(part).unwrap_or("?".to_owned())).collect())
    }
}

/// Something of which there may be instances that are not listed.
pub struct Gap {
    /// The address of a resource or module, or an empty string for the root module.
    pub address: String,
    /// The types of the resources, if their source could be read.
    pub type_names: Option<Vec<String>>,
    /// The `source` of a module.
    pub module_source: Option<String>,
    /// The cause.
    pub cause: Rc<Unknown>,
    /// Whether it is in another root module.
    pub is_joined: bool,
}

/// The result of [`evaluate`].
#[derive(Default)]
pub struct Evaluation {
    /// The instances of the needed types, in the order of a plan.
    pub instances: Vec<Instance>,
    /// What may be missing from them.
    pub gaps: Vec<Gap>,
    /// The tfvars files, the strongest last.
    pub variable_files: Vec<PathBuf>,
    /// Every file that was used.
    pub files: BTreeSet<PathBuf>,
    /// The old and the new address of each `moved` block.
    pub moves: Vec<[String; 2]>,
    /// The addresses that Terraform forgets, and does not destroy.
    pub forgotten: Vec<String>,
    /// The addresses that Terraform imports, and does not create.
    pub imported: Vec<String>,
    /// The name and the text of each default of the root module that was used.
    pub used_defaults: Vec<[String; 2]>,
    /// The neighbors, by index, that were evaluated. The flag says whether anything of one is used.
    pub neighbors: Vec<(usize, bool)>,
    /// The neighbors whose network is listed.
    pub joined: Vec<usize>,
    /// The address of each data source whose state was matched by its name alone, with that neighbor.
    pub assumed_joins: Vec<(String, usize)>,
    /// The made-up IDs that it has from its neighbors, without their marker.
    pub foreign_ids: BTreeSet<String>,
    /// For each address whose instances cannot show an edit, a hash that does. It must not be printed.
    pub hashes: BTreeMap<String, u64>,
    /// The Region whose zones were assumed for `aws_availability_zones`.
    pub assumed_zones: Option<String>,
    /// Why that Region is assumed too.
    pub unknown_region: Option<Rc<Unknown>>,
}

/// Evaluates the needed attributes of a root module. The thread must have [`STACK_BYTES`].
pub fn evaluate(sources: &mut Sources, inputs: &Inputs<'_>) -> Evaluation {
    sources.used.clear();
    let mut evaluator = Evaluator {
        roots: (0..=inputs.neighbors.len()).map(|_| RootState::default()).collect(),
        state_index: None,
        current: MAIN,
        modules: Vec::new(),
        steps_end: (sources.steps + STEPS_MAX[0]).min(STEPS_MAX[1]),
        sources,
        inputs,
        resources: Vec::new(),
        computed: BTreeMap::new(),
        nesting: 0,
        operands: Vec::new(),
        result: Evaluation::default(),
    };
    evaluator.list_roots();
    evaluator.result
}

/// The index of the root module that is asked for. Its neighbors follow.
const MAIN: usize = 0;

struct Evaluator<'a> {
    sources: &'a mut Sources,
    inputs: &'a Inputs<'a>,
    roots: Vec<RootState>,
    /// It is built when the first state is read.
    state_index: Option<remote_state::StateIndex>,
    /// The root module of the value that is being computed.
    current: usize,
    modules: Vec<Rc<ModuleInstance>>,
    resources: Vec<Rc<ResourceInstance>>,
    /// The named values. One that is being computed is `None`.
    computed: BTreeMap<(Owner, String), Option<Value>>,
    nesting: usize,
    /// The results of the parts of the expressions that are being evaluated.
    operands: Vec<Value>,
    steps_end: usize,
    result: Evaluation,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Module(usize),
    Resource(usize),
}

/// The names that an expression can use.
#[derive(Clone, Default)]
struct Scope {
    /// `None` in a template file or tfvars file.
    module: Option<usize>,
    /// `each`, `count` and the variables of loops, the innermost first.
    bindings: Option<Rc<(Fields, Scope)>>,
}

impl Scope {
    fn of_module(module: usize) -> Scope {
        Scope { module: Some(module), bindings: None }
    }

    fn with_all(&self, names: Fields) -> Scope {
        Scope { module: self.module, bindings: Some(Rc::new((names, self.clone()))) }
    }

    fn with(&self, name: &str, value: Value) -> Scope {
        self.with_all(Fields::from([(name.to_owned(), value)]))
    }

    /// Binds `name.key` and `name.value`.
    fn with_entry(&self, name: &str, key: Value, value: Value) -> Scope {
        self.with(name, Value::object(Fields::from([("key".to_owned(), key), ("value".to_owned(), value)])))
    }

    fn get(&self, name: &str) -> Option<&Value> {
        let (names, outer) = &**self.bindings.as_ref()?;
        names.get(name).or_else(|| outer.get(name))
    }
}

impl Evaluator<'_> {
    fn spend(&mut self, steps: usize) -> Outcome<()> {
        if self.sources.steps.saturating_add(steps) >= self.steps_end {
            self.sources.steps = self.steps_end;
            let [one, all] = STEPS_MAX.map(|it| it / 1_000_000);
            return Err(Stop::limit(format!(
                "a root module takes over {one} million steps, or all take over {all} million"
            )));
        }
        self.sources.steps += steps;
        Ok(())
    }

    /// Computes a named value once. An error in it ends Terraform even inside `try`, so it becomes an unknown value.
    fn once(&mut self, owner: Owner, name: &str, compute: &dyn Fn(&mut Self) -> Outcome<Value>) -> Outcome<Value> {
        let key = (owner, name.to_owned());
        if let Some(known) = self.computed.get(&key) {
            return known.clone().ok_or_else(|| Stop::limit(format!("{name} depends on itself")));
        }
        self.computed.insert(key.clone(), None);
        let outer = self.operands.len();
        let module = match owner {
            Owner::Module(module) => module,
            Owner::Resource(resource) => self.resources[resource].module,
        };
        let caller = std::mem::replace(&mut self.current, self.modules[module].root);
        let value = self.nested(compute).unwrap_or_else(Value::from);
        self.current = caller;
        self.operands.truncate(outer);
        self.computed.insert(key, Some(value.clone()));
        Ok(value)
    }

    fn nested(&mut self, compute: &dyn Fn(&mut Self) -> Outcome<Value>) -> Outcome<Value> {
        self.spend(1)?;
        if self.nesting >= NESTING_MAX {
            return Err(Stop::limit(format!("references are nested more than {NESTING_MAX} levels deep")));
        }
        self.nesting += 1;
        let outcome = compute(self);
        self.nesting -= 1;
        outcome?.within_limits()
    }
}
