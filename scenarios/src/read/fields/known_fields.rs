//! Parses `known.txt`, which lists the known kinds and fields with the impact of ignoring each. The file's first lines
//! describe its format.

use crate::tables::diagnostics::Impact;
use crate::text::yaml::Node;
use sim_kernel::SortedMap;
use std::sync::LazyLock;

/// A manifest field or object kind that the importer knows, with the impact of ignoring it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Field {
    pub impact: Impact,
    /// The name of the field's type, if its subfields are listed.
    pub type_name: Option<&'static str>,
    /// The values that are equivalent to omitting the field, separated by `|`.
    default_values: &'static str,
}

impl Field {
    /// Creates a field with no subfields and no default values. `impact` is the impact of ignoring the field. Used for
    /// fields that `known.txt` does not list.
    pub fn with_impact(impact: Impact) -> Field {
        Field { impact, type_name: None, default_values: "" }
    }

    /// Whether a value is equivalent to omitting the field.
    pub fn is_default(&self, value: &Node) -> bool {
        let is_listed = |text| self.default_values.split('|').any(|default| default == text);
        value.is_null() || value.is_empty() || value.text().is_some_and(is_listed)
    }

    pub fn subfields(&self) -> Option<&'static FieldSet> {
        self.type_name.and_then(fields_of_type)
    }
}

/// The fields of a kind or a named type.
#[derive(Debug, Default)]
pub(super) struct FieldSet {
    by_name: SortedMap<&'static str, Field>,
    /// Fields by key prefix. The first match wins.
    by_prefix: Vec<(&'static str, Field)>,
}

impl FieldSet {
    /// Looks up a field by its exact key.
    pub fn field_by_exact_key(&self, key: &str) -> Option<Field> {
        self.by_name.get(key).copied()
    }

    /// Looks up a field by its exact key, or else by a prefix.
    pub fn field(&self, key: &str) -> Option<Field> {
        let by_prefix = || self.by_prefix.iter().find(|(prefix, _)| key.starts_with(prefix)).map(|(_, field)| *field);
        self.field_by_exact_key(key).or_else(by_prefix)
    }

    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.by_name.keys().copied()
    }

    fn add_field(&mut self, impact: Impact, word: &'static str) {
        let (word, defaults) = word.split_once('=').unwrap_or((word, ""));
        let (name, type_name) = word.split_once(':').map_or((word, None), |(name, type_name)| (name, Some(type_name)));
        let field = Field { impact, type_name, default_values: defaults };
        match name.strip_suffix('*') {
            Some(prefix) => self.by_prefix.push((prefix, field)),
            None => _ = self.by_name.insert(name, field),
        }
    }
}

static FIELDS_BY_TYPE: LazyLock<SortedMap<&'static str, FieldSet>> = LazyLock::new(|| parse(include_str!("known.txt")));

/// Returns the fields that `known.txt` lists under the section header `name`.
pub(super) fn fields_of_type(name: &str) -> Option<&'static FieldSet> {
    FIELDS_BY_TYPE.get(name)
}

/// Returns the known kinds, keyed as `group/Kind`.
pub(super) fn known_kinds() -> &'static FieldSet {
    &FIELDS_BY_TYPE["kinds"]
}

/// The fields that every object has.
pub(super) fn common_fields() -> &'static FieldSet {
    &FIELDS_BY_TYPE["Object"]
}

fn parse(text: &'static str) -> SortedMap<&'static str, FieldSet> {
    let mut types: SortedMap<&str, FieldSet> = SortedMap::new();
    let mut header = "";
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(names) = line.strip_prefix('[') {
            header = names.trim_end_matches(']');
            continue;
        }
        let (impact, words) = match line.split_once(' ') {
            Some(("ignore", words)) => (Impact::Ignore, words),
            Some(("note", words)) => (Impact::Note, words),
            Some(("warn", words)) => (Impact::Warn, words),
            Some(("gap", words)) => (Impact::Gap, words),
            _ => unreachable!("a line of known.txt starts with a class: {line}"),
        };
        for name in header.split(' ') {
            let fields = types.entry(name).or_default();
            words.split(' ').for_each(|word| fields.add_field(impact, word));
        }
    }
    // A section named `Type.field` lists the subfields of `field`. Link the field to that section by using the
    // section's name as the field's type name.
    for name in types.keys().copied().collect::<Vec<_>>() {
        if let Some((parent, key)) = name.rsplit_once('.') {
            let field = types.entry(parent).or_default().by_name.entry(key).or_insert(Field::with_impact(Impact::Warn));
            field.type_name = Some(name);
        }
    }
    types
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_type_that_a_field_refers_to_is_defined() {
        let fields = FIELDS_BY_TYPE.values().flat_map(|fields| fields.by_name.values());
        for name in fields.filter_map(|field| field.type_name) {
            assert!(fields_of_type(name).is_some(), "{name}");
        }
    }
}
