//! Reports the fields of an object that the importer found invalid or did not read, so that no field is dropped
//! silently.
//!
//! The accessors of [`Node`] mark each value that they return as read, or as invalid. For the fields that are not read
//! and the kinds that are not supported, `fields/known.txt` says how much it matters to ignore them.
//!
//! If an ignored field can change whether a scenario passes, the field is reported as a note of kind `Warning`, next to
//! the verdict. If it affects where pods run, or when they become Ready or stop, it also prevents MET. `ekssim snapshot` also uses the marks on the values, to drop unneeded fields from objects (see
//! [`trim_unread`]).

mod ignored_fields;
mod invalid_values;
mod known_fields;
mod trim;
mod unsupported_kinds;

pub(crate) use ignored_fields::report_ignored_fields;
pub(crate) use invalid_values::report_invalid_values;
pub(crate) use trim::{json_to_node, trim_unread};
pub(crate) use unsupported_kinds::{
    is_harmless_kind, may_describe_pods, missing_pods_warning, report_unsupported_object,
};

use crate::tables::diagnostics::Impact;
use crate::text::yaml::Node;
use known_fields::{Field, FieldSet};

/// The `kind` of an object. Output of the AWS CLI has none.
fn kind_of(object: &Node) -> Option<&str> {
    object.peek("kind").and_then(Node::text)
}

/// The known fields of one YAML mapping in an object, and the impact of ignoring each field.
#[derive(Clone, Copy)]
struct MappingSchema {
    /// The known fields of the mapping. If this is `None`, every key is accepted, and `inherited_impact` is the impact
    /// of ignoring any of them.
    fields: Option<&'static FieldSet>,
    inherited_impact: Impact,
    /// Whether the mapping is the top level of the object.
    is_root: bool,
}

impl MappingSchema {
    fn of_object(object: &Node) -> MappingSchema {
        MappingSchema {
            fields: known_fields::fields_of_type(kind_of(object).unwrap_or("aws")),
            inherited_impact: Impact::Warn,
            is_root: true,
        }
    }

    fn of_field(field: Field) -> MappingSchema {
        MappingSchema { fields: field.subfields(), inherited_impact: field.impact, is_root: false }
    }

    /// Looks up the field for a key. Returns `None` if the API has no such field.
    fn field(self, key: &str) -> Option<Field> {
        let common = || known_fields::common_fields().field_by_exact_key(key).filter(|_| self.is_root);
        match self.fields {
            Some(fields) => fields.field(key).or_else(common),
            None => common().or(Some(Field::with_impact(self.inherited_impact))),
        }
    }

    /// Returns the valid keys, from which a correction for a misspelled key is suggested.
    fn known_keys(self) -> impl Iterator<Item = &'static str> {
        let common = self.is_root.then(known_fields::common_fields);
        self.fields.into_iter().chain(common).flat_map(FieldSet::names)
    }
}
