//! `format` and `formatlist`.

use super::encoding::json_text;
use super::strings::check_length;
use crate::unknown::{Outcome, Reason, Stop};
use crate::value::{Data, Value};

/// The greatest width or precision.
const WIDTH_MAX: usize = 1_000;

pub(super) fn format(mut pattern: &str, values: &[Value]) -> Outcome<String> {
    let (mut text, mut next, mut used) = (String::new(), 0, 0);
    let invalid = || Stop::error("the verbs of the format do not match its arguments");
    while let Some((before, rest)) = pattern.split_once('%') {
        text += before;
        let end = rest.find(|it: char| it.is_ascii_alphabetic() || it == '%').ok_or_else(invalid)?;
        let (mut options, verb) = (&rest[..end], &rest[end..=end]);
        pattern = &rest[end + 1..];
        if verb == "%" {
            text.push('%');
            continue;
        }
        if let Some((others, index)) = options.strip_suffix(']').and_then(|it| it.split_once('[')) {
            (options, next) = (others, index.parse().ok().and_then(|it: usize| it.checked_sub(1)).ok_or_else(invalid)?);
        }
        text += &format_one(values.get(next).ok_or_else(invalid)?, options, verb)?;
        check_length(1, text.len())?;
        next += 1;
        used = used.max(next);
    }
    if used < values.len() { Err(invalid()) } else { Ok(text + pattern) }
}

fn format_one(value: &Value, options: &str, verb: &str) -> Outcome<String> {
    let sizes = options.trim_start_matches(['0', '-', '+', ' ', '#']);
    let flags = &options[..options.len() - sizes.len()];
    let mut sizes = sizes.split('.').map(|it| it.parse().unwrap_or(0));
    let (width, precision) = (sizes.next().unwrap_or(0), sizes.next());
    let is_number = "dboxXf".contains(verb);
    let magnitude = || value.integer().map(i64::unsigned_abs);
    let is_supported = width.max(precision.unwrap_or(0)) <= WIDTH_MAX && (verb == "v" || !flags.contains('#'));
    let body = match (verb, precision) {
        _ if !is_supported => return Err(Reason::Function("format with these flags".to_owned()).into()),
        ("v", None) if flags.contains('#') || !matches!(value.data, Data::Text(_)) => json_text(value)?,
        ("s" | "v", None) => value.text()?.to_string(),
        ("s", Some(length)) => value.exact_text()?.chars().take(length).collect(),
        ("q", None) => json_text(&Data::Text(value.text()?).into())?,
        ("t", _) => return Ok(value.flag()?.to_string()),
        ("d", _) => format!("{:01$}", magnitude()?, precision.unwrap_or(0)),
        ("b", None) => format!("{:b}", magnitude()?),
        ("o", None) => format!("{:o}", magnitude()?),
        ("x", None) => format!("{:x}", magnitude()?),
        ("X", None) => format!("{:X}", magnitude()?),
        ("f", _) => format!("{:.1$}", value.number()?.abs(), precision.unwrap_or(6)),
        _ => return Err(Reason::Function(format!("format with %{verb}")).into()),
    };
    let sign = match is_number {
        true if value.number()? < 0.0 => "-",
        true => ["+", " "].into_iter().find(|it| flags.contains(it)).unwrap_or(""),
        false => "",
    };
    let missing = width.saturating_sub(sign.len() + body.chars().count());
    Ok(if flags.contains('-') {
        format!("{sign}{body}{}", " ".repeat(missing))
    } else if flags.contains('0') {
        format!("{sign}{}{body}", "0".repeat(missing))
    } else {
        format!("{}{sign}{body}", " ".repeat(missing))
    })
}

pub(super) fn format_list(pattern: &str, values: &[Value]) -> Outcome<Value> {
    values.iter().try_for_each(Value::require_known)?;
    let mut lengths = values.iter().filter_map(|it| it.items().ok()).map(<[_]>::len);
    let length = lengths.next().unwrap_or(1);
    if lengths.any(|it| it != length) {
        return Err(Stop::error("expected lists of one length"));
    }
    let mut texts = Vec::new();
    for at in 0..length {
        let row = Vec::from_iter(values.iter().map(|it| it.items().map_or(it, |items| &items[at]).clone()));
        let text = format(pattern, &row)?;
        check_length(length, text.len() + pattern.len())?;
        texts.push(text.into());
    }
    Ok(Value::list(texts))
}
