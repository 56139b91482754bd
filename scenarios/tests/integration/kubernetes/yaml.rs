//! Parses the YAML files of the differential test cases into JSON values. YAML aliases are not supported.

use granit_parser::{Event, Parser, ScalarStyle};
use serde_json::{Map, Value};

/// Parses all documents of a text.
pub fn parse_documents(text: &str) -> Vec<Value> {
    // A stack with one entry for each list or mapping that is still being parsed, with the innermost on top. An entry
    // holds the items parsed so far. For a mapping, keys and values alternate.
    let mut open: Vec<Vec<Value>> = vec![Vec::new()];
    for event in Parser::new_from_str(text) {
        let value = match event.expect("valid YAML").0 {
            Event::Scalar { value: text, style: ScalarStyle::Plain { .. }, .. } => {
                serde_json::from_str(&text).unwrap_or_else(|_| Value::from(text.to_string()))
            }
            Event::Scalar { value: text, .. } => Value::from(text.to_string()),
            Event::SequenceStart { .. } | Event::MappingStart { .. } => {
                open.push(Vec::new());
                continue;
            }
            Event::SequenceEnd { .. } => Value::Array(open.pop().expect("an open sequence")),
            Event::MappingEnd { .. } => {
                let items = open.pop().expect("an open mapping");
                let entry = |pair: &[Value]| (pair[0].as_str().expect("a key is a string").to_owned(), pair[1].clone());
                Value::Object(items.chunks(2).map(entry).collect::<Map<_, _>>())
            }
            Event::Alias { .. } => panic!("a case must not use YAML aliases"),
            _ => continue,
        };
        open.last_mut().expect("the list of documents").push(value);
    }
    open.pop().expect("the list of documents")
}
