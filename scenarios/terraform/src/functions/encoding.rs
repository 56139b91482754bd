//! Base64, JSON and YAML.

use super::network;
use crate::unknown::{Outcome, Stop};
use crate::value::Value;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value as Json;

pub(super) fn call(name: &str, arguments: &[Value]) -> Outcome<Value> {
    Ok(match (name, arguments) {
        ("base64encode", [it]) => BASE64_STANDARD.encode(it.text()?.as_bytes()).into(),
        ("base64decode", [it]) => {
            let bytes = BASE64_STANDARD.decode(it.exact_text()?.replace(['\r', '\n'], "")).ok();
            bytes.and_then(|it| String::from_utf8(it).ok()).ok_or(Stop::error("expected text in Base64"))?.into()
        }
        ("jsonencode", [it]) => json_text(it)?.into(),
        ("jsondecode", [it]) => {
            Value::from(&serde_json::from_str::<Json>(&it.text()?).map_err(|_| it.mismatch("JSON"))?)
        }
        ("yamlencode", [it]) => {
            let json = it.to_json().map_err(Stop::Unknown)?;
            let is_plain = matches!(json, Json::Null | Json::Bool(_) | Json::Number(_));
            (yaml_text(&json, "") + if is_plain { "...\n" } else { "" }).into()
        }
        _ => return network::call(name, arguments),
    })
}

/// Go escapes the characters of HTML.
pub(super) fn json_text(value: &Value) -> Outcome<String> {
    let text = value.to_json().map_err(Stop::Unknown)?.to_string();
    Ok(text.replace('<', "\\u003c").replace('>', "\\u003e").replace('&', "\\u0026"))
}

/// Returns lines in block style, all but the first after `indent`. Unlike Terraform, it wraps no long string.
fn yaml_text(json: &Json, indent: &str) -> String {
    let inner = format!("{indent}  ");
    let field = |(key, value): (&String, &Json)| {
        let key = Json::from(key.as_str());
        match value {
            Json::Array(items) if !items.is_empty() => format!("{key}:\n{indent}{}", yaml_text(value, indent)),
            Json::Object(fields) if !fields.is_empty() => format!("{key}:\n{inner}{}", yaml_text(value, &inner)),
            Json::String(text) if text.contains('\n') && text.starts_with(|it: char| !it.is_whitespace()) => {
                let keep = if text.ends_with("\n\n") {
                    "+"
                } else if text.ends_with('\n') {
                    ""
                } else {
                    "-"
                };
                text.lines().fold(format!("{key}: |{keep}\n"), |block, line| block + &inner + line + "\n")
            }
            _ => format!("{key}: {value}\n"),
        }
    };
    let lines: Vec<String> = match json {
        Json::Array(items) if !items.is_empty() => {
            items.iter().map(|it| format!("- {}", yaml_text(it, &inner))).collect()
        }
        Json::Object(fields) if !fields.is_empty() => fields.iter().map(field).collect(),
        _ => vec![format!("{json}\n")],
    };
    lines.join(indent)
}
