//! Operators, conditionals, loops, templates and calls.

use super::{Evaluator, Scope};
use crate::functions;
use crate::syntax::{BinaryOperator, Expression, Loop, Node, UnaryOperator, mixed};
use crate::types::Type;
use crate::unknown::{Outcome, SECRET, Stop};
use crate::value::{Data, Fields, Value, check_size, fields_of};
use std::collections::BTreeMap;

impl Evaluator<'_> {
    /// Fails only with an error that `try` would catch. An unknown result is a value.
    pub(super) fn evaluate(&mut self, expression: &Expression, scope: &Scope) -> Outcome<Value> {
        let (position, outer) = (expression.position, self.operands.len());
        let outcome = self.nested(&|it| it.evaluate_node(&expression.node, scope));
        let operands = self.operands.split_off(outer);
        let derivation = outcome.as_ref().map_or(0, |it| it.derivation);
        let mut value = match outcome.and_then(|it| it.known().cloned()) {
            Ok(value) => value,
            Err(unknown @ Stop::Unknown(_)) => {
                let mut value = Value::from(unknown.at(position));
                if self.spend(operands.iter().map(|it| it.size).sum()).is_ok() {
                    value.derivation =
                        operands.iter().map(Value::hash).fold(mixed(derivation, expression.text_hash), mixed);
                }
                value
            }
            Err(error) => return Err(error.at(position)),
        };
        if value.origin.is_none() {
            (value.origin, value.is_input) = (position.is_own.then_some(position), false);
        }
        self.operands.push(value.clone());
        Ok(value)
    }

    fn evaluate_all(&mut self, expressions: &[Expression], scope: &Scope) -> Outcome<Vec<Value>> {
        expressions.iter().map(|it| self.evaluate(it, scope)).collect()
    }

    fn evaluate_node(&mut self, node: &Node, scope: &Scope) -> Outcome<Value> {
        match node {
            Node::Literal(value) => Ok(value.clone()),
            Node::Tuple(items) => {
                let items = self.evaluate_all(items, scope)?;
                Ok(with_origin_of(Value::tuple(items.clone()), if items.len() == 1 { &items } else { &[] }))
            }
            Node::Object(entries) => {
                let mut fields = Fields::new();
                for [key, value] in entries {
                    fields.insert(self.key(key, scope)?, self.evaluate(value, scope)?);
                }
                Ok(Value::object(fields))
            }
            Node::Template(parts) => {
                let parts = self.evaluate_all(parts, scope)?;
                self.concatenate(&parts)
            }
            Node::Joined(list) => {
                let parts = self.evaluate(list, scope)?;
                self.concatenate(parts.items()?)
            }
            Node::Reference(name, steps) => self.reference(name, steps, scope),
            Node::Traversal(start, steps) => {
                let start = self.evaluate(start, scope)?;
                self.traverse(start, steps, scope)
            }
            Node::Conditional(parts) => self.conditional(parts, scope),
            Node::Call { name, arguments, expands_last } => self.call(name, arguments, *expands_last, scope),
            Node::Unary(operator, operand) => {
                let operand = self.evaluate(operand, scope)?;
                let result = match operator {
                    UnaryOperator::Neg => Value::of_number(-operand.number()?)?,
                    UnaryOperator::Not => (!operand.flag()?).into(),
                };
                Ok(result.caused_by(&operand))
            }
            Node::Binary(BinaryOperator::And, operands) => self.logical(false, operands, scope),
            Node::Binary(BinaryOperator::Or, operands) => self.logical(true, operands, scope),
            Node::Binary(operator, operands) => {
                let operands = self.evaluate_all(&operands[..], scope)?;
                self.spend(operands[0].size.min(operands[1].size))?;
                Ok(with_origin_of(binary(*operator, &operands[0], &operands[1])?, &operands))
            }
            Node::For(it) => self.for_expression(it, scope),
        }
    }

    fn key(&mut self, expression: &Expression, scope: &Scope) -> Outcome<String> {
        let key = self.evaluate(expression, scope)?;
        self.spend(key.size)?;
        Ok(if key.text()?.contains(SECRET) { key.exact_text()? } else { key.text()? }.to_string())
    }

    fn concatenate(&mut self, parts: &[Value]) -> Outcome<Value> {
        let size = parts.iter().map(|it| it.size).sum();
        check_size(size)?;
        self.spend(size)?;
        Ok(parts.iter().map(Value::text).collect::<Outcome<Vec<_>>>()?.concat().into())
    }

    /// An operand that equals `deciding` gives the result, whatever the other one is.
    fn logical(&mut self, deciding: bool, operands: &[Expression; 2], scope: &Scope) -> Outcome<Value> {
        let mut outcome = Ok(Value::from(!deciding));
        for operand in operands {
            outcome = match (self.evaluate(operand, scope).and_then(|it| Ok((it.flag()?, it))), outcome) {
                (Ok((flag, value)), _) if flag == deciding => return Ok(Value::from(flag).caused_by(&value)),
                (Ok((_, value)), outcome) => outcome.map(|it| it.caused_by(&value)),
                (Err(_), Err(unknown @ Stop::Unknown(_))) => Err(unknown),
                (Err(stop), _) => Err(stop),
            };
        }
        outcome
    }

    fn conditional(&mut self, [condition, then, otherwise]: &[Expression; 3], scope: &Scope) -> Outcome<Value> {
        let condition = self.evaluate(condition, scope)?;
        if condition.known().is_err() {
            // They are part of the derivation.
            _ = [then, otherwise].map(|branch| self.evaluate(branch, scope));
        }
        let [chosen, other] = if condition.flag()? { [then, otherwise] } else { [otherwise, then] };
        let mut result = self.evaluate(chosen, scope)?;
        // The other branch can change the type, but its errors do not count.
        if let Ok(other) = self.evaluate(other, scope) {
            self.spend(result.size + other.size)?;
            result = Type::common(&[&result, &other])?.convert(&result)?;
        }
        if condition.is_input && !result.is_input && matches!(result.data, Data::Number(_) | Data::Bool(_)) {
            result.origin = None;
        }
        Ok(result.caused_by(&condition))
    }

    fn for_expression(&mut self, it: &Loop, scope: &Scope) -> Outcome<Value> {
        let collection = self.evaluate(&it.collection, scope)?;
        let (mut items, mut groups) = (Vec::new(), BTreeMap::<String, Vec<Value>>::new());
        for (key, value) in self.with_outputs(&collection)?.entries()? {
            self.spend(2 + key.size)?;
            let names = it.key_name.clone().map(|name| (name, key)).into_iter().chain([(it.value_name.clone(), value)]);
            let scope = scope.with_all(fields_of(names));
            if let Some(condition) = &it.condition
                && !self.evaluate(condition, &scope)?.flag()?
            {
                continue;
            }
            let group = match &it.key {
                Some(key) => groups.entry(self.key(key, &scope)?).or_default(),
                None => &mut items,
            };
            if it.key.is_some() && !it.is_grouped && !group.is_empty() {
                return Err(Stop::error("two elements have the same key; add ... after the value to group them"));
            }
            group.push(self.evaluate(&it.value, &scope)?);
        }
        let field = |mut group: Vec<Value>| if it.is_grouped { Value::tuple(group) } else { group.remove(0) };
        Ok(match it.key {
            Some(_) => Value::object(fields_of(groups.into_iter().map(|(key, group)| (key, field(group))))),
            None => Value::tuple(items),
        })
    }

    fn call(&mut self, name: &str, arguments: &[Expression], expands_last: bool, scope: &Scope) -> Outcome<Value> {
        let name = name.trim_start_matches("core::");
        match (name, arguments) {
            ("try", _) if !expands_last => {
                for argument in arguments {
                    if let Some(value) = self.attempt(argument, scope)? {
                        return Ok(value);
                    }
                }
                return Err(Stop::error("try: no expression succeeded"));
            }
            ("can", [argument]) => return Ok(self.attempt(argument, scope)?.is_some().into()),
            _ => {}
        }
        let mut values = self.evaluate_all(arguments, scope)?;
        if let Some(last) = values.pop_if(|_| expands_last) {
            values.extend_from_slice(last.items()?);
        }
        if let ("lookup", [map, key, default @ ..]) = (name, &values[..]) {
            return self.lookup(map, key, default.first());
        }
        for value in &mut values {
            *value = self.with_outputs(value)?;
            // Loops call these on a large list for each of its elements.
            let is_cheap =
                matches!((name, &value.data), ("length" | "element", Data::Sequence(..) | Data::Mapping(..)));
            self.spend(if is_cheap { 1 } else { value.size })?;
        }
        // A search can start again at each character.
        if name.starts_with("regex")
            || name == "replace" && values.get(1).is_some_and(|it| it.text().is_ok_and(|it| it.starts_with('/')))
        {
            self.spend(100 + values.iter().map(|it| it.size).sum::<usize>().saturating_pow(2) * 16)?;
        }
        let result = self.call_with_files(name, &values).unwrap_or_else(|| functions::call(name, &values));
        let result = result.map_err(|stop| match stop {
            Stop::Error(problem, position) => Stop::Error(format!("{name}: {problem}"), position),
            unknown => unknown,
        })?;
        self.spend(result.size)?;
        Ok(with_origin_of(result, &values))
    }

    /// Returns `None` if an expression fails. With an unknown part, only a reference is certain not to fail.
    fn attempt(&mut self, expression: &Expression, scope: &Scope) -> Outcome<Option<Value>> {
        let Ok(value) = self.evaluate(expression, scope) else { return Ok(None) };
        if !matches!(expression.node, Node::Reference(..)) {
            self.spend(value.size)?;
            value.require_known()?;
        }
        Ok(Some(value.known()?.clone()))
    }

    fn lookup(&mut self, map: &Value, key: &Value, default: Option<&Value>) -> Outcome<Value> {
        if !matches!(map.data, Data::Mapping(..) | Data::Resource(_) | Data::Module(_)) {
            return Err(map.mismatch("a map"));
        }
        match (self.attribute(map, &key.text()?), default) {
            (Err(Stop::Error(..)), Some(default)) => functions::as_element_of(map, default),
            (outcome, _) => outcome,
        }
    }
}

/// Gives a result without an origin that of an operand that comes from a variable.
fn with_origin_of(result: Value, operands: &[Value]) -> Value {
    operands.iter().filter(|it| it.is_input).fold(result, Value::caused_by)
}

fn binary(operator: BinaryOperator, left: &Value, right: &Value) -> Outcome<Value> {
    if matches!(operator, BinaryOperator::Eq | BinaryOperator::NotEq) {
        return Ok((left.equals(right)? == (operator == BinaryOperator::Eq)).into());
    }
    let (left, right) = (left.number()?, right.number()?);
    Value::of_number(match operator {
        BinaryOperator::Less => return Ok((left < right).into()),
        BinaryOperator::LessEq => return Ok((left <= right).into()),
        BinaryOperator::Greater => return Ok((left > right).into()),
        BinaryOperator::GreaterEq => return Ok((left >= right).into()),
        BinaryOperator::Plus => left + right,
        BinaryOperator::Minus => left - right,
        BinaryOperator::Mul => left * right,
        BinaryOperator::Div => left / right,
        _ if right == 0.0 => left,
        _ => left % right,
    })
}
