//! Values, each with the line that its owner would edit to change it.

use crate::sources::Position;
use crate::syntax::{hash_of, mixed};
use crate::unknown::{Outcome, Reason, SECRET, Stop, Unknown};
use serde_json::Value as Json;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The most elements of a value, counting [`BYTES_PER_ELEMENT`] of text as one.
pub(crate) const SIZE_MAX: usize = 500_000;
pub(crate) const BYTES_PER_ELEMENT: usize = 16;
const DEPTH_MAX: u16 = 100;

pub(crate) type Fields = BTreeMap<String, Value>;

/// A value of the Terraform language.
#[derive(Clone, Debug)]
pub struct Value {
    /// The content.
    pub data: Data,
    /// The line that sets it, outside the installed modules.
    pub origin: Option<Position>,
    /// Whether the origin is the value of a variable, which is a better place for an edit than an expression.
    pub(crate) is_input: bool,
    /// Values share their parts, so their size is not bounded by the work that built them.
    pub(crate) size: usize,
    depth: u16,
    /// For an unknown value, a hash of the source and the values that it was computed from, which shows an edit.
    pub derivation: u64,
}

/// The content of a [`Value`].
#[derive(Clone, Debug)]
pub enum Data {
    /// Null, of any type.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// An integer or a fraction.
    Number(f64),
    /// A string, which may hold placeholders.
    Text(Rc<str>),
    /// A tuple, list or set.
    Sequence(SequenceKind, Rc<[Value]>),
    /// An object, map or nested block.
    Mapping(MappingKind, Rc<Fields>),
    /// What source cannot tell.
    Unknown(Rc<Unknown>),
    /// An instance of a resource, whose attributes are evaluated when they are read.
    Resource(usize),
    /// An instance of a module, whose outputs are evaluated when they are read.
    Module(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SequenceKind {
    Tuple,
    Set,
    List,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MappingKind {
    Object,
    Map,
    /// A nested block of a resource, to which the provider may add attributes.
    Block,
}

impl From<Data> for Value {
    fn from(data: Data) -> Value {
        let mut value = Value { data, origin: None, is_input: false, size: 1, depth: 0, derivation: 0 };
        let bytes = match &value.data {
            Data::Text(text) => text.len(),
            Data::Mapping(_, fields) => fields.keys().map(String::len).sum(),
            _ => 0,
        };
        value.size = value.children().map(|it| it.size).fold(1 + bytes / BYTES_PER_ELEMENT, usize::saturating_add);
        value.depth = value.children().map(|it| it.depth.saturating_add(1)).max().unwrap_or(0);
        value
    }
}

impl From<bool> for Value {
    fn from(flag: bool) -> Value {
        Data::Bool(flag).into()
    }
}

impl From<usize> for Value {
    fn from(count: usize) -> Value {
        Data::Number(count as f64).into()
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Data::Text(text.into()).into()
    }
}

impl From<String> for Value {
    fn from(text: String) -> Value {
        text.as_str().into()
    }
}

impl From<Stop> for Value {
    fn from(stop: Stop) -> Value {
        Data::Unknown(stop.into_unknown()).into()
    }
}

impl From<&Json> for Value {
    fn from(json: &Json) -> Value {
        match json {
            Json::Null => Value::null(),
            Json::Bool(flag) => (*flag).into(),
            Json::Number(number) => Data::Number(number.as_f64().unwrap_or_default()).into(),
            Json::String(text) => text.as_str().into(),
            Json::Array(items) => Value::tuple(items.iter().map(Value::from).collect()),
            Json::Object(fields) => Value::object(fields_of(fields.iter().map(|(key, it)| (key.clone(), it.into())))),
        }
    }
}

/// Collects fields. `collect` would compile a sort for each caller.
pub(crate) fn fields_of(entries: impl Iterator<Item = (String, Value)>) -> Fields {
    let mut fields = Fields::new();
    fields.extend(entries);
    fields
}

pub(crate) fn check_size(elements: usize) -> Outcome<()> {
    if elements > SIZE_MAX {
        return Err(Stop::limit(format!("a value has more than {SIZE_MAX} elements or 8 MB")));
    }
    Ok(())
}

impl Value {
    pub(crate) fn null() -> Value {
        Data::Null.into()
    }

    /// Removes the rounding error from a result of up to 12 digits, so that `0.1 * 30` is 3 as it is with Terraform's wider numbers.
    pub(crate) fn of_number(number: f64) -> Outcome<Value> {
        if !number.is_finite() || number.abs() > 9e15 {
            return Err(Stop::limit("a number is too large, or is not defined"));
        }
        let rounded: f64 = format!("{number:.11e}").parse().unwrap_or(number);
        let is_noise = number.fract() != 0.0 && (rounded - number).abs() <= number.abs() * 1e-15;
        Ok(Data::Number(if is_noise { rounded } else { number } + 0.0).into())
    }

    pub(crate) fn tuple(items: Vec<Value>) -> Value {
        Data::Sequence(SequenceKind::Tuple, items.into()).into()
    }

    pub(crate) fn list(items: Vec<Value>) -> Value {
        Data::Sequence(SequenceKind::List, items.into()).into()
    }

    pub(crate) fn object(fields: Fields) -> Value {
        Data::Mapping(MappingKind::Object, fields.into()).into()
    }

    /// The size of a set is unknown if one of its elements is.
    pub(crate) fn sequence(kind: SequenceKind, mut items: Vec<Value>) -> Outcome<Value> {
        if kind == SequenceKind::Set {
            items.iter().try_for_each(Value::require_known)?;
            items.sort_by(Value::order);
            items.dedup_by(|one, other| one.order(other).is_eq());
        }
        Ok(Data::Sequence(kind, items.into()).into())
    }

    pub(crate) fn within_limits(self) -> Outcome<Value> {
        check_size(self.size)?;
        if self.depth > DEPTH_MAX {
            return Err(Stop::limit(format!("a value is nested more than {DEPTH_MAX} levels deep")));
        }
        Ok(self)
    }

    /// Takes the origin of a value that this one depends on, unless its own is as good.
    pub(crate) fn caused_by(mut self, cause: &Value) -> Value {
        if self.origin.is_none() {
            (self.origin, self.is_input) = (cause.origin, cause.is_input);
        }
        self
    }

    pub(crate) fn children(&self) -> impl Iterator<Item = &Value> {
        let items = if let Data::Sequence(_, items) = &self.data { &items[..] } else { &[] };
        let fields = if let Data::Mapping(_, fields) = &self.data { Some(fields.values()) } else { None };
        items.iter().chain(fields.into_iter().flatten())
    }

    /// Returns a copy in which `change` has replaced each element or field.
    pub(crate) fn map_children(&self, change: &mut dyn FnMut(&Value) -> Value) -> Value {
        let data = match &self.data {
            Data::Sequence(kind, items) => Data::Sequence(*kind, items.iter().map(change).collect()),
            Data::Mapping(kind, fields) => {
                Data::Mapping(*kind, fields_of(fields.iter().map(|(key, it)| (key.clone(), change(it)))).into())
            }
            _ => return self.clone(),
        };
        Value::from(data).caused_by(self)
    }

    /// Replaces each string that is not empty with a placeholder.
    pub(crate) fn without_secrets(&self, name: &str) -> Value {
        match &self.data {
            Data::Text(text) if !text.is_empty() => Value::from(format!("{SECRET}{name}")).caused_by(self),
            _ => self.map_children(&mut |child| child.without_secrets(name)),
        }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self.data, Data::Null)
    }

    pub(crate) fn known(&self) -> Outcome<&Value> {
        if let Data::Unknown(unknown) = &self.data { Err(Stop::Unknown(unknown.clone())) } else { Ok(self) }
    }

    pub(crate) fn require_known(&self) -> Outcome<()> {
        self.known()?.children().try_for_each(Value::require_known)
    }

    /// Returns the error for a value of another type. It does not quote the value, which may be a secret.
    pub(crate) fn mismatch(&self, expected: &str) -> Stop {
        let found = match &self.data {
            Data::Unknown(unknown) => return Stop::Unknown(unknown.clone()),
            Data::Resource(_) | Data::Module(_) | Data::Mapping(MappingKind::Block, _) if expected.contains("map") => {
                return Reason::Computed("the list of a resource's attributes".to_owned()).into();
            }
            Data::Text(text) => match Reason::of_placeholder(text) {
                Some(reason) => return reason.into(),
                None => "a string",
            },
            Data::Null => "null",
            Data::Bool(_) => "a boolean",
            Data::Number(_) => "a number",
            Data::Sequence(SequenceKind::Set, _) => "a set",
            Data::Sequence(..) => "a list",
            Data::Mapping(..) | Data::Resource(_) | Data::Module(_) => "an object",
        };
        Stop::error(format!("expected {expected}, found {found}"))
    }

    pub(crate) fn flag(&self) -> Outcome<bool> {
        match &self.data {
            Data::Bool(flag) => Ok(*flag),
            Data::Text(text) if ["true", "1", "false", "0"].contains(&&**text) => Ok(["true", "1"].contains(&&**text)),
            _ => Err(self.mismatch("true or false")),
        }
    }

    pub(crate) fn number(&self) -> Outcome<f64> {
        let number = match &self.data {
            Data::Number(number) => Some(*number),
            Data::Text(text) => text.parse().ok().filter(|it: &f64| it.is_finite()),
            _ => None,
        };
        number.ok_or_else(|| self.mismatch("a number"))
    }

    pub(crate) fn integer(&self) -> Outcome<i64> {
        let number = self.number()?;
        if number.fract() == 0.0 {
            Ok(number as i64)
        } else {
            Err(Stop::error("expected an integer, found a fraction"))
        }
    }

    pub(crate) fn count(&self) -> Outcome<usize> {
        usize::try_from(self.integer()?).map_err(|_| Stop::error("expected 0 or more, found a negative number"))
    }

    /// Returns a text that may hold placeholders.
    pub(crate) fn text(&self) -> Outcome<Rc<str>> {
        match &self.data {
            Data::Text(text) => Ok(text.clone()),
            Data::Number(number) => Ok(number.to_string().into()),
            Data::Bool(flag) => Ok(flag.to_string().into()),
            _ => Err(self.mismatch("a string")),
        }
    }

    /// Returns a text whose characters are all the real ones.
    pub(crate) fn exact_text(&self) -> Outcome<Rc<str>> {
        let text = self.text()?;
        Reason::of_placeholder(&text).map_or(Ok(text), |reason| Err(reason.into()))
    }

    pub(crate) fn items(&self) -> Outcome<&[Value]> {
        if let Data::Sequence(_, items) = &self.data { Ok(items) } else { Err(self.mismatch("a list")) }
    }

    /// Like [`Self::items`], but a set has no positions.
    pub(crate) fn ordered_items(&self) -> Outcome<&[Value]> {
        if self.sequence_kind() == Some(SequenceKind::Set) { Err(self.mismatch("a list")) } else { self.items() }
    }

    pub(crate) fn sequence_kind(&self) -> Option<SequenceKind> {
        if let Data::Sequence(kind, _) = self.data { Some(kind) } else { None }
    }

    pub(crate) fn fields(&self) -> Outcome<&Fields> {
        match &self.data {
            Data::Mapping(MappingKind::Object | MappingKind::Map, fields) => Ok(fields),
            _ => Err(self.mismatch("a map")),
        }
    }

    /// Returns a field of an object or block that is set.
    pub(crate) fn field(&self, name: &str) -> Option<&Value> {
        if let Data::Mapping(_, fields) = &self.data { fields.get(name).filter(|it| !it.is_null()) } else { None }
    }

    /// Returns the keys and values that `for` visits.
    pub(crate) fn entries(&self) -> Outcome<Vec<(Value, Value)>> {
        Ok(match &self.data {
            Data::Sequence(SequenceKind::Set, items) => items.iter().map(|it| (it.clone(), it.clone())).collect(),
            Data::Sequence(_, items) => items.iter().enumerate().map(|(at, it)| (at.into(), it.clone())).collect(),
            _ => self.fields()?.iter().map(|(key, it)| (key.as_str().into(), it.clone())).collect(),
        })
    }

    pub(crate) fn equals(&self, other: &Value) -> Outcome<bool> {
        let has_same_shape = match (&self.known()?.data, &other.known()?.data) {
            (Data::Sequence(kind, one), Data::Sequence(its, another)) => kind == its && one.len() == another.len(),
            (Data::Mapping(kind, one), Data::Mapping(its, another)) => kind == its && one.keys().eq(another.keys()),
            (Data::Text(one), Data::Text(another)) => {
                // Only the IDs of two resources are known to differ.
                let are_comparable = matches!(
                    [one, another].map(|text| Reason::of_placeholder(text)),
                    [None, None] | [Some(Reason::Computed(_)), Some(Reason::Computed(_))]
                );
                if !are_comparable && !one.is_empty() && !another.is_empty() {
                    self.exact_text()?;
                    other.exact_text()?;
                }
                return Ok(one == another);
            }
            _ => return Ok(self.order(other).is_eq()),
        };
        if !has_same_shape {
            return Ok(false);
        }
        for (one, another) in self.children().zip(other.children()) {
            if !one.equals(another)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The order of the elements of a set.
    pub(crate) fn order(&self, other: &Value) -> Ordering {
        let by_children = || {
            // Terraform orders collections by their text, in which a separator follows each element.
            let order = |(one, another): (&Value, &Value)| match (&one.data, &another.data) {
                (Data::Number(one), Data::Number(another)) => format!("{one};").cmp(&format!("{another};")),
                _ => one.order(another),
            };
            let first = self.children().zip(other.children()).map(order).find(|it| it.is_ne());
            first.unwrap_or_else(|| self.children().count().cmp(&other.children().count()))
        };
        match (&self.data, &other.data) {
            (Data::Bool(one), Data::Bool(another)) => one.cmp(another),
            (Data::Number(one), Data::Number(another)) => (one + 0.0).total_cmp(&(another + 0.0)),
            (Data::Text(one), Data::Text(another)) => one.cmp(another),
            (Data::Resource(one), Data::Resource(another)) | (Data::Module(one), Data::Module(another)) => {
                one.cmp(another)
            }
            (Data::Mapping(_, one), Data::Mapping(_, another)) => one.keys().cmp(another.keys()).then_with(by_children),
            _ => self.type_rank().cmp(&other.type_rank()).then_with(by_children),
        }
    }

    fn type_rank(&self) -> u8 {
        match self.data {
            Data::Bool(_) => 0,
            Data::Number(_) => 1,
            Data::Text(_) => 2,
            Data::Sequence(..) => 3,
            Data::Mapping(..) => 4,
            Data::Resource(_) => 5,
            Data::Module(_) => 6,
            Data::Unknown(_) => 7,
            Data::Null => 8,
        }
    }

    pub(crate) fn hash(&self) -> u64 {
        let own = match &self.data {
            Data::Mapping(_, fields) => fields.keys().map(|key| hash_of(key)).fold(0, mixed),
            Data::Text(text) => hash_of(text),
            Data::Number(number) => number.to_bits(),
            Data::Bool(flag) => 1 + u64::from(*flag),
            _ => self.derivation,
        };
        self.children().map(Value::hash).fold(own, mixed)
    }

    /// Returns the value as JSON.
    ///
    /// # Errors
    /// Returns the first part that is unknown.
    pub fn to_json(&self) -> Result<Json, Rc<Unknown>> {
        Ok(match &self.data {
            Data::Null => Json::Null,
            Data::Bool(flag) => (*flag).into(),
            Data::Number(number) if number.fract() == 0.0 && number.abs() < 9e18 => (*number as i64).into(),
            Data::Number(number) => (*number).into(),
            Data::Text(text) => (&**text).into(),
            Data::Sequence(_, items) => Json::Array(items.iter().map(Value::to_json).collect::<Result<_, _>>()?),
            Data::Mapping(_, fields) => {
                let mut object = serde_json::Map::new();
                for (key, value) in fields.iter() {
                    object.insert(key.clone(), value.to_json()?);
                }
                object.into()
            }
            _ => return Err(self.mismatch("a map").into_unknown()),
        })
    }
}
