//! The scenario keys for faults of external dependencies, such as a database failover.

use super::{EFFECT_DURATION, START_TIME};
use crate::tables::format::IfAbsent::Required;
use crate::tables::format::ValueType::Text;
use crate::tables::format::{Key, TableSchema, key};

const DEPENDENCY: Key = key("dependency", Text, Required, "The name of the dependency.");

pub(super) static FAILOVER: TableSchema = TableSchema {
    description: "The primary of a dependency closes its connections and a standby takes over. Without a standby, the primary restarts.",
    keys: &[DEPENDENCY, START_TIME],
};

pub(super) static OUTAGE: TableSchema = TableSchema {
    description: "All instances of a dependency stop responding, so failover does not help.",
    keys: &[DEPENDENCY, START_TIME, EFFECT_DURATION],
};
