//! The functions of lists, sets and maps. Those that only move elements keep the unknown ones.

use super::strings;
use crate::types::Type;
use crate::unknown::{Outcome, Stop};
use crate::value::SequenceKind::{List, Set, Tuple};
use crate::value::{Data, Fields, MappingKind, SequenceKind, Value, check_size, fields_of};
use std::collections::BTreeMap;

pub(super) fn call(name: &str, arguments: &[Value]) -> Outcome<Value> {
    Ok(match (name, arguments) {
        ("length", [it]) => match &it.data {
            Data::Text(_) => it.exact_text()?.chars().count().into(),
            Data::Sequence(_, items) => items.len().into(),
            _ => it.fields()?.len().into(),
        },
        ("alltrue", [list]) => (!any(list.items()?, &|it| Ok(it.is_null() || !it.flag()?))?).into(),
        ("anytrue", [list]) => any(list.items()?, &|it| Ok(!it.is_null() && it.flag()?))?.into(),
        ("contains", [list, value]) => any(list.items()?, &|it| it.equals(value))?.into(),
        ("chunklist", [list, size]) => {
            let size = Some(size.count()?).filter(|it| *it > 0).unwrap_or(usize::MAX);
            Value::list(as_list(list)?.chunks(size).map(|it| Value::list(it.to_vec())).collect())
        }
        ("coalesce", all) => {
            let first = all.iter().find(|it| !is_blank(it)).ok_or(Stop::error("every argument is null or empty"))?;
            Type::common(&Vec::from_iter(all))?.convert(first)?
        }
        ("coalescelist", all) => {
            let first = all.iter().find(|it| !it.is_null() && !it.ordered_items().is_ok_and(<[_]>::is_empty));
            let first = first.ok_or(Stop::error("every list is empty"))?;
            first.ordered_items().map(|_| first.clone())?
        }
        ("compact", [list]) => Value::list(as_texts(list)?.into_iter().filter(|it| !is_blank(it)).collect()),
        ("concat", all @ [_, ..]) => {
            let joined = Value::tuple(all.iter().map(Value::ordered_items).collect::<Outcome<Vec<_>>>()?.concat());
            let list = all.iter().all(|it| it.sequence_kind() == Some(List)).then(|| as_list(&joined).ok());
            list.flatten().map_or(joined, Value::list)
        }
        ("distinct", [list]) => {
            let (mut items, set) = (as_list(list)?, Type::sequence_of_any(Set).convert(list)?);
            let sorted = set.items()?;
            let mut is_new = vec![true; sorted.len()];
            items.retain(|it| position_in(sorted, it).is_some_and(|at| std::mem::take(&mut is_new[at])));
            Value::list(items)
        }
        ("element", [list, index]) => {
            let items = list.ordered_items()?;
            let at = index.integer()?.checked_rem_euclid(items.len() as i64).ok_or(Stop::error("the list is empty"))?;
            items[at as usize].clone()
        }
        ("flatten", [list]) => Value::tuple(flatten(list.items()?)?),
        ("index", [list, value]) => {
            for (at, item) in list.ordered_items()?.iter().enumerate() {
                if item.equals(value)? {
                    return Ok(at.into());
                }
            }
            return Err(Stop::error("the list does not have the value"));
        }
        ("keys", [map]) => Value::sequence(kind_of(map), map.fields()?.keys().map(|it| it.as_str().into()).collect())?,
        ("values", [map]) => Value::sequence(kind_of(map), map.fields()?.values().cloned().collect())?,
        ("matchkeys", [values, keys, searched]) => {
            let searched = Value::sequence(Set, as_texts(searched)?)?;
            let (searched, pairs) = (searched.items()?, pairs(as_texts(keys)?, as_list(values)?)?);
            Value::list(pairs.filter(|(key, _)| position_in(searched, key).is_some()).map(|(_, it)| it).collect())
        }
        ("merge", all) => {
            let mut fields = Fields::new();
            for map in all.iter().filter(|it| !it.is_null()) {
                fields.extend(map.fields()?.clone());
            }
            mapping(!all.is_empty() && all.iter().all(|it| kind_of(it) == List), fields)
        }
        ("one", [list]) => match list.items()? {
            [] => Value::null(),
            [only] => only.clone(),
            _ => return Err(Stop::error("expected at most one element")),
        },
        ("reverse", [list]) => Value::sequence(kind_of(list), list.items()?.iter().rev().cloned().collect())?,
        ("setunion" | "setintersection", all @ [_, ..]) | ("setsubtract", all @ [_, _]) => set_operation(name, all)?,
        ("setproduct", all @ [_, _, ..]) => product(all)?,
        ("slice", [list, start, end]) => {
            let items = list.ordered_items()?;
            let beyond = || Stop::error(format!("expected a range within the {} elements of the list", items.len()));
            Value::sequence(kind_of(list), items.get(start.count()?..end.count()?).ok_or_else(beyond)?.to_vec())?
        }
        ("sort", [list]) => {
            let mut items = as_texts(list)?;
            items.iter().try_for_each(|it| it.text().map(drop))?;
            items.sort_by(Value::order);
            Value::list(items)
        }
        ("transpose", [map]) => {
            let mut groups = BTreeMap::<String, Vec<Value>>::new();
            for (key, list) in map.fields()? {
                let key = Value::from(key.as_str());
                for item in list.items()? {
                    groups.entry(item.text()?.to_string()).or_default().push(key.clone());
                }
            }
            mapping(true, fields_of(groups.into_iter().map(|(key, group)| (key, Value::list(group)))))
        }
        ("zipmap", [keys, values]) => {
            let mut fields = Fields::new();
            for (key, value) in pairs(as_texts(keys)?, values.ordered_items()?.to_vec())? {
                fields.insert(key.text()?.to_string(), value);
            }
            mapping(kind_of(values) == List, fields)
        }
        _ => return strings::call(name, arguments),
    })
}

fn is_blank(value: &Value) -> bool {
    value.is_null() || matches!(&value.data, Data::Text(text) if text.is_empty())
}

/// The parts of a tuple or an object make a tuple, and those of any other collection a list.
fn kind_of(value: &Value) -> SequenceKind {
    if matches!(value.data, Data::Sequence(Tuple, _) | Data::Mapping(MappingKind::Object, _)) { Tuple } else { List }
}

fn mapping(is_map: bool, fields: Fields) -> Value {
    Data::Mapping(if is_map { MappingKind::Map } else { MappingKind::Object }, fields.into()).into()
}

fn as_list(value: &Value) -> Outcome<Vec<Value>> {
    Ok(Type::sequence_of_any(List).convert(value)?.items()?.to_vec())
}

fn as_texts(value: &Value) -> Outcome<Vec<Value>> {
    value.items()?.iter().map(|it| Type::Text.convert(it.known()?)).collect()
}

fn pairs(keys: Vec<Value>, values: Vec<Value>) -> Outcome<impl Iterator<Item = (Value, Value)>> {
    if keys.len() != values.len() {
        return Err(Stop::error("expected as many keys as values"));
    }
    Ok(keys.into_iter().zip(values))
}

fn position_in(set: &[Value], value: &Value) -> Option<usize> {
    set.binary_search_by(|it| it.order(value)).ok()
}

/// One element that passes decides the result, even if others are unknown.
fn any(items: &[Value], test: &dyn Fn(&Value) -> Outcome<bool>) -> Outcome<bool> {
    let mut outcome = Ok(false);
    for item in items {
        match (test(item), &outcome) {
            (error @ Err(Stop::Error(..)), _) => return error,
            (Ok(false), _) | (_, Ok(true)) => {}
            (result, _) => outcome = result,
        }
    }
    outcome
}

fn flatten(items: &[Value]) -> Outcome<Vec<Value>> {
    let mut flat = Vec::new();
    for item in items {
        match &item.known()?.data {
            Data::Sequence(_, inner) => flat.extend(flatten(inner)?),
            _ => flat.push(item.clone()),
        }
    }
    Ok(flat)
}

fn set_operation(name: &str, sets: &[Value]) -> Outcome<Value> {
    let element = Type::common(&Vec::from_iter(sets.iter().flat_map(Value::children)))?;
    let set_type = Type::Sequence(Set, element.into());
    let mut items = set_type.convert(&sets[0])?.items()?.to_vec();
    for other in &sets[1..] {
        let other = set_type.convert(other)?;
        let other = other.items()?;
        match name {
            "setunion" => items.extend_from_slice(other),
            _ => items.retain(|it| position_in(other, it).is_some() == (name == "setintersection")),
        }
    }
    Value::sequence(Set, items)
}

fn product(factors: &[Value]) -> Outcome<Value> {
    let mut rows = vec![Vec::new()];
    for factor in factors {
        let items = as_list(factor)?;
        check_size(rows.len().saturating_mul(factor.size).saturating_mul(factors.len()))?;
        rows = rows.iter().flat_map(|row| items.chunks(1).map(move |it| [row, it].concat())).collect();
    }
    let kind = if factors.iter().any(|it| it.sequence_kind() == Some(Set)) { Set } else { List };
    Value::sequence(kind, rows.into_iter().map(Value::tuple).collect())
}
