//! The declaration of the scenario format: every key with its type, default and description. Validation, the
//! suggestions in error messages and the JSON schema are all derived from this declaration.
//!
//! To add a key, declare the key in the [`TableSchema`] of its table, in a submodule. Then read the key in the
//! `scenario` submodule that handles the table.
//!
//! `top_level` has the keys at the top of a file, `steps` those of faults and changes, and `aliases` the alternative
//! key names.

/// Concatenates lists of keys at compile time, so that one table can combine keys from several submodules.
macro_rules! keys {
    ($($part:expr),+ $(,)?) => {
        &$crate::tables::format::concat::<{ 0 $(+ $part.len())+ }>(&[$($part),+])
    };
}

mod api_load;
mod calls;
mod cluster;
mod controllers;
mod cpu;
mod defects;
mod dependencies;
mod instances;
mod measured;
mod network;
mod node_autoscaling;
pub(crate) mod own_cluster;
mod pod_autoscalers;
mod pod_template;
mod proxies;
pub(crate) mod scoring_strategy;
mod selector;
mod service_limits;
mod software;
mod steps;
mod top_level;
mod traffic;
mod workload;

use crate::known::former_names::KeyNames;
pub(crate) use cluster::{DEFAULT_REGION, NODE_GROUP};
pub(crate) use service_limits::NORMAL_OPERATION;
pub(crate) use steps::{CHANGE_KINDS, COMMON_STEP_KEYS, FAULT_KINDS, TIMING_KEYS};
pub(crate) use top_level::{KUBERNETES_OBJECT_KEYS, SCENARIO};

/// Upper bound on counts, such as the nodes in a node group, the replicas of a Deployment or the instances of an API
/// client.
const COUNT_MAX: u64 = 100_000;

/// The schema of one TOML table: its description and the keys that it accepts.
#[derive(Debug)]
pub(crate) struct TableSchema {
    /// The table's description.
    pub description: &'static str,
    /// The keys, in the order in which they are documented.
    pub keys: &'static [Key],
}

/// A key of a table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Key {
    pub name: &'static str,
    /// The former name, which stored files may have.
    pub alias: Option<&'static str>,
    pub kind: ValueType,
    /// The behavior if the key is absent.
    pub if_absent: IfAbsent,
    /// The key's description.
    pub description: &'static str,
}

const fn key_with_alias(
    [name, alias]: KeyNames,
    kind: ValueType,
    if_absent: IfAbsent,
    description: &'static str,
) -> Key {
    Key { name, alias: Some(alias), kind, if_absent, description }
}

/// The behavior if a key is absent.
#[derive(Clone, Copy, Debug)]
pub(crate) enum IfAbsent {
    /// The key is required.
    Required,
    /// A default value, as a user would write it.
    Default(&'static str),
    /// A default that is not a fixed value, and often depends on other keys. The code that reads the key applies the
    /// default. The string describes the default for the documentation.
    Derived(&'static str),
}

/// The type of a key's value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ValueType {
    /// A non-empty string.
    Text,
    /// An integer within inclusive bounds.
    Count(u64, u64),
    /// A boolean.
    Flag,
    /// A duration: `30m` or `PT30M`.
    Duration,
    /// Either a plain number of seconds, as in a Kubernetes manifest, or a duration such as `5m`.
    Seconds,
    /// A CPU quantity, such as `250m`.
    Cpu,
    /// A memory quantity, such as `256Mi`.
    Memory,
    /// A list of strings.
    Texts,
    /// A list of zones, or their number.
    Zones,
    /// A table of strings.
    TextMap,
    /// A table of integers.
    IntegerMap,
    /// A string that must be one of the listed choices.
    OneOf(&'static [&'static str]),
    /// A table.
    Table(&'static TableSchema),
    /// A list of tables.
    Tables(&'static TableSchema),
    /// A list of tables, such as the faults. The `kind` key of each table selects the schema for the table's other
    /// keys.
    TaggedTables(&'static [(&'static str, &'static TableSchema)]),
    /// A file path, or an inline table.
    PathOrTable(&'static TableSchema),
    /// A table, `true` for an empty table, or `false` for no table.
    FlagOrTable(&'static TableSchema),
    /// A table of model parameters, keyed by parameter path.
    Parameters,
    /// A table of objectives, each a metric name with its target.
    Objectives,
}

impl Key {
    /// Returns the name, followed by the alias if there is one.
    pub fn name_and_alias(&self) -> impl Iterator<Item = &'static str> + use<> {
        std::iter::once(self.name).chain(self.alias)
    }

    /// Whether `name` is the key's name or alias.
    pub fn is_named(&self, name: &str) -> bool {
        self.name == name || self.alias == Some(name)
    }
}

impl TableSchema {
    /// Returns the key with this name or alias.
    pub fn key(&self, name: &str) -> Option<&'static Key> {
        self.keys.iter().find(|key| key.is_named(name))
    }

    /// Returns the names of the keys.
    pub fn key_names(&self) -> impl Iterator<Item = &'static str> {
        self.keys.iter().map(|key| key.name)
    }
}

const fn key(name: &'static str, kind: ValueType, if_absent: IfAbsent, description: &'static str) -> Key {
    Key { name, alias: None, kind, if_absent, description }
}

/// Concatenates lists of keys. `N` is the total length, which `keys!` computes.
const fn concat<const N: usize>(parts: &[&[Key]]) -> [Key; N] {
    let mut all = [key("", ValueType::Flag, IfAbsent::Required, ""); N];
    let (mut part, mut filled) = (0, 0);
    while part < parts.len() {
        let mut index = 0;
        while index < parts[part].len() {
            all[filled] = parts[part][index];
            (index, filled) = (index + 1, filled + 1);
        }
        part += 1;
    }
    all
}
