//! Type constraints, and the conversion of values to them.

use crate::unknown::{Outcome, Stop};
use crate::value::{Data, Fields, MappingKind, SequenceKind, Value, check_size};

#[derive(Clone, Debug)]
pub(crate) enum Type {
    Any,
    Bool,
    Number,
    Text,
    /// A list or a set.
    Sequence(SequenceKind, Box<Type>),
    Tuple(Vec<Type>),
    Map(Box<Type>),
    Object(Vec<Attribute>),
}

#[derive(Clone, Debug)]
pub(crate) struct Attribute {
    pub name: String,
    pub constraint: Type,
    /// The default of an optional attribute, which may be null.
    pub default: Option<Value>,
}

impl Type {
    pub fn sequence_of_any(kind: SequenceKind) -> Type {
        Type::Sequence(kind, Box::new(Type::Any))
    }

    /// Returns the type to which all of `values` convert. Parts without a common type stay as they are, because the
    /// attributes of resources have no types here.
    pub fn common(values: &[&Value]) -> Outcome<Type> {
        let has_type =
            |it: &&Value| !matches!(it.data, Data::Null | Data::Unknown(_) | Data::Resource(_) | Data::Module(_));
        let values = Vec::from_iter(values.iter().copied().filter(has_type));
        let [first, _, ..] = values[..] else { return Ok(Type::Any) };
        let all = |test: &dyn Fn(&Data) -> bool| values.iter().all(|it| test(&it.data));
        let of_parts = |parts: Vec<&Value>| Type::common(&parts).unwrap_or(Type::Any);
        let of_elements = || Box::new(of_parts(values.iter().flat_map(|it| it.children()).collect()));
        Ok(match &first.data {
            Data::Bool(_) if all(&|it| matches!(it, Data::Bool(_))) => Type::Bool,
            Data::Number(_) if all(&|it| matches!(it, Data::Number(_))) => Type::Number,
            Data::Sequence(_, items) if all(&|it| matches!(it, Data::Sequence(..))) => {
                if all(&|it| matches!(it, Data::Sequence(SequenceKind::Tuple, its) if its.len() == items.len())) {
                    let column = |at| of_parts(values.iter().filter_map(|it| it.items().ok()?.get(at)).collect());
                    return Ok(Type::Tuple((0..items.len()).map(column).collect()));
                }
                let is_set = values.iter().filter_map(|it| it.sequence_kind()).max() == Some(SequenceKind::Set);
                Type::Sequence(if is_set { SequenceKind::Set } else { SequenceKind::List }, of_elements())
            }
            Data::Mapping(_, fields) if all(&|it| matches!(it, Data::Mapping(..))) => {
                if !all(&|it| matches!(it, Data::Mapping(MappingKind::Object, its) if its.keys().eq(fields.keys()))) {
                    return Ok(Type::Map(of_elements()));
                }
                let mut attributes = Vec::new();
                for name in fields.keys() {
                    let constraint = of_parts(values.iter().filter_map(|it| it.field(name)).collect());
                    attributes.push(Attribute { name: name.clone(), constraint, default: None });
                }
                Type::Object(attributes)
            }
            _ if !all(&|it| !matches!(it, Data::Text(_))) && values.iter().all(|it| it.text().is_ok()) => Type::Text,
            _ => return Err(Stop::error("expected values of one type")),
        })
    }

    pub fn convert(&self, value: &Value) -> Outcome<Value> {
        match self.convert_data(value) {
            Ok(converted) => Ok(converted.caused_by(value)),
            Err(unknown @ Stop::Unknown(_)) => Ok(unknown.into()),
            Err(error) => Err(value.origin.into_iter().fold(error, Stop::at)),
        }
    }

    fn convert_data(&self, value: &Value) -> Outcome<Value> {
        let is_lazy = matches!(value.data, Data::Resource(_) | Data::Module(_) | Data::Mapping(MappingKind::Block, _));
        Ok(match self {
            _ if matches!(value.data, Data::Null | Data::Unknown(_)) => value.clone(),
            Type::Object(_) | Type::Map(_) if is_lazy => value.clone(),
            Type::Any => value.clone(),
            Type::Bool => value.flag()?.into(),
            Type::Number => Data::Number(value.number()?).into(),
            Type::Text => Data::Text(value.text()?).into(),
            Type::Sequence(kind, element) => {
                Value::sequence(*kind, element.convert_elements(value.items()?.iter().collect())?)?
            }
            Type::Tuple(types) if types.len() != value.items()?.len() => {
                return Err(Stop::error(format!("expected a list of {} elements", types.len())));
            }
            Type::Tuple(types) => Value::tuple(
                types.iter().zip(value.items()?).map(|(it, item)| it.convert(item)).collect::<Outcome<_>>()?,
            ),
            Type::Map(element) => {
                let mut fields = value.fields()?.clone();
                for (field, converted) in fields.values_mut().zip(element.convert_elements(value.children().collect())?)
                {
                    *field = converted;
                }
                Data::Mapping(MappingKind::Map, fields.into()).into()
            }
            Type::Object(attributes) => {
                let (given, mut fields) = (value.fields()?, Fields::new());
                for Attribute { name, constraint, default } in attributes {
                    let field = value.field(name).or(default.as_ref()).or(given.get(name));
                    let field = field.ok_or_else(|| Stop::error(format!("expected the attribute {name}")))?;
                    fields.insert(name.clone(), constraint.convert(field)?);
                }
                Value::object(fields)
            }
        })
    }

    fn convert_elements(&self, elements: Vec<&Value>) -> Outcome<Vec<Value>> {
        let common = if matches!(self, Type::Any) { &Type::common(&elements)? } else { self };
        let (mut converted, mut size) = (Vec::new(), 0);
        for element in elements {
            let element = common.convert(element)?;
            size += element.size;
            check_size(size)?;
            converted.push(element);
        }
        Ok(converted)
    }
}
