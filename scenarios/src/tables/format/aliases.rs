//! The keys that have an alias in addition to their documented name. The aliases keep scenario files written for
//! earlier releases valid.

use super::{IfAbsent, Key, ValueType};

/// The name of a key and its alias.
type NameAndAlias = [&'static str; 2];

pub(super) const DURATION: NameAndAlias = ["duration", "lasts"];
pub(super) const TOLERATION_SECONDS: NameAndAlias = ["toleration_seconds", "evicted_after"];

pub(super) const fn key_with_alias(
    [name, alias]: NameAndAlias,
    kind: ValueType,
    if_absent: IfAbsent,
    description: &'static str,
) -> Key {
    Key { name, alias: Some(alias), kind, if_absent, description }
}

/// Returns the other spelling of a key that has an alias: `lasts` for `duration`, and `duration` for `lasts`.
///
/// Table merging calls this function because it has no table schema in which to look up an alias.
pub(crate) fn alternative_name(name: &str) -> Option<&'static str> {
    [DURATION, TOLERATION_SECONDS].into_iter().find_map(|names| {
        let position = names.iter().position(|candidate| *candidate == name)?;
        Some(names[1 - position])
    })
}
