//! Extracts and parses the references of an expression in a Terraform plan's `configuration`.

use super::super::resources::InstanceKey;
use serde_json::Value;

/// One part of a reference. `aws_subnet.private[0].id` has three names and one index.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum ReferenceStep<'t> {
    Name(&'t str),
    Index(InstanceKey),
}

impl<'t> ReferenceStep<'t> {
    pub fn name(&self) -> Option<&'t str> {
        if let ReferenceStep::Name(name) = self { Some(name) } else { None }
    }
}

/// Returns the references of an expression in source order. After a reference such as `a.b.id`, Terraform also lists
/// its prefixes, such as `a.b`. This function drops the prefixes.
pub(super) fn references(expression: &Value) -> Vec<&str> {
    let listed = expression["references"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let mut previous = "";
    let mut kept = Vec::new();
    for reference in listed {
        if !previous.strip_prefix(reference).is_some_and(|rest| rest.starts_with(['.', '['])) {
            kept.push(reference);
        }
        previous = reference;
    }
    kept
}

/// Parses a reference into its parts. Returns `None` if it is malformed.
pub(super) fn parse(reference: &str) -> Option<Vec<ReferenceStep<'_>>> {
    let (mut steps, mut rest) = (Vec::new(), reference);
    while !rest.is_empty() {
        if let Some(quoted) = rest.strip_prefix("[\"") {
            let (key, after) = split_at_closing_quote(quoted)?;
            steps.push(ReferenceStep::Index(InstanceKey::ForEach(key)));
            rest = after.strip_prefix(']')?;
        } else if let Some(inside) = rest.strip_prefix('[') {
            let (number, after) = inside.split_once(']')?;
            steps.push(ReferenceStep::Index(InstanceKey::Count(number.parse().ok()?)));
            rest = after;
        } else {
            let text = if steps.is_empty() { rest } else { rest.strip_prefix('.')? };
            let (name, after) = text.split_at(text.find(['.', '[']).unwrap_or(text.len()));
            if name.is_empty() {
                return None;
            }
            steps.push(ReferenceStep::Name(name));
            rest = after;
        }
    }
    Some(steps)
}

/// Splits `text` at the closing quote. Returns the unescaped text before the quote, and the text after it.
fn split_at_closing_quote(text: &str) -> Option<(String, &str)> {
    let (mut key, mut characters) = (String::new(), text.chars());
    loop {
        match characters.next()? {
            '"' => return Some((key, characters.as_str())),
            '\\' => key.push(characters.next()?),
            character => key.push(character),
        }
    }
}
