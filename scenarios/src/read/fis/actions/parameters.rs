//! Reads the parameters of an action or of its SSM document, and rejects those that no converter reads.

use crate::read::fis::Context;
use crate::read::fis::document::{Action, Text, TextMap};
use crate::read::fis::schedule::parse_action_duration;
use crate::text::problem::quoted;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SimDuration;
use std::cell::RefCell;
use std::ops::RangeInclusive;

/// The parameters that configure only the fault injection tools, not the fault itself.
const TOOL_PARAMETERS: [&str; 9] = [
    "kubernetesServiceAccount",
    "fisPodContainerImage",
    "fisPodLabels",
    "fisPodAnnotations",
    "fisPodSecurityPolicy",
    "maxErrorsPercent",
    "installDependencies",
    "documentVersion",
    "interface",
];

/// The parameters of an action. Names ignore case, because SSM documents capitalize the names that pod actions use. A
/// method that returns `None` for a required parameter has reported an error.
pub(super) struct Parameters<'a> {
    pub context: &'a Context<'a>,
    action: &'a Action,
    values: TextMap,
    read_keys: RefCell<Vec<&'static str>>,
}

impl<'a> Parameters<'a> {
    pub fn of(context: &'a Context<'a>, action: &'a Action) -> Self {
        Parameters { context, action, values: action.parameters.clone(), read_keys: TOOL_PARAMETERS.to_vec().into() }
    }

    /// Returns the parameters in the JSON object `documentParameters`. `DurationSeconds` becomes `duration`.
    pub fn of_document(&self) -> Option<Parameters<'a>> {
        let text = self.required("documentParameters")?;
        let Ok(serde_json::Value::Object(object)) = serde_json::from_str(&text.value) else {
            self.context.findings.reject(text, "expected a JSON object in a string");
            return None;
        };
        let entry = |(key, value): (String, serde_json::Value)| {
            let value = value.get(0).unwrap_or(&value);
            let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let field = format!("{}.{key}", text.field);
            match key.as_str() {
                "DurationSeconds" => {
                    ("duration".to_owned(), Text { value: format!("PT{value}S"), line: text.line, field })
                }
                _ => (key, Text { value, line: text.line, field }),
            }
        };
        Some(Parameters {
            values: object.into_iter().map(entry).collect(),
            ..Parameters::of(self.context, self.action)
        })
    }

    pub fn ignore(&self, keys: &[&'static str]) {
        self.read_keys.borrow_mut().extend(keys);
    }

    pub fn get(&self, key: &'static str) -> Option<&Text> {
        self.ignore(&[key]);
        self.values.iter().find(|(name, _)| name.eq_ignore_ascii_case(key)).map(|(_, text)| text)
    }

    pub fn is_true(&self, key: &'static str) -> bool {
        self.get(key).is_some_and(|flag| flag.value.eq_ignore_ascii_case("true"))
    }

    pub fn required(&self, key: &'static str) -> Option<&Text> {
        let text = self.get(key);
        if text.is_none() {
            self.context.findings.reject(&self.action.name, format!("missing required parameter {key}"));
        }
        text
    }

    fn parse<T>(&self, key: &'static str, expected: &str, parse: &dyn Fn(&str) -> Option<T>) -> Option<T> {
        let text = self.required(key)?;
        let value = parse(&text.value);
        if value.is_none() {
            self.context.findings.reject(text, format!("expected {expected}, found {}", quoted(&text.value)));
        }
        value
    }

    pub fn duration(&self, key: &'static str) -> Option<SimDuration> {
        self.parse(key, "a duration of up to 12 hours, such as PT10M", &parse_action_duration)
    }

    /// Reads a whole number. The parameter is required if it has no default.
    pub fn number(&self, key: &'static str, range: RangeInclusive<u32>, default: Option<u32>) -> Option<u32> {
        if default.is_some() && self.get(key).is_none() {
            return default;
        }
        let expected = format!("a whole number from {} to {}", range.start(), range.end());
        self.parse(key, &expected, &|text| text.parse().ok().filter(|number| range.contains(number)))
    }

    /// Reads a required parameter, and rejects any value that is not in `simulated`.
    pub fn one_of(&self, key: &'static str, simulated: &[&'static str]) -> Option<&'static str> {
        let text = self.required(key)?;
        let problem = format!("the {key} {} is not simulated, only {}", quoted(&text.value), simulated.join(" and "));
        simulated.iter().copied().find(|value| *value == text.value).or_else(|| self.refuse(text, &problem))
    }

    /// Rejects something that cannot be simulated, and says how to run the other actions.
    pub fn refuse<T>(&self, at: &Text, problem: &str) -> Option<T> {
        let name = &self.action.name.value;
        self.context.findings.reject(at, format!("{problem}; to run without this action, add --set fis.skip={name}"));
        None
    }

    pub fn warn(&self, kind: DiagnosticKind, text: &str) {
        self.context.findings.warn(kind, &self.action.name, text);
    }

    pub fn reject_unread(&self) {
        for (key, text) in &self.values {
            if !self.read_keys.borrow().iter().any(|read| read.eq_ignore_ascii_case(key)) {
                self.refuse::<()>(text, &format!("the parameter {} is unknown or not simulated", quoted(key)));
            }
        }
    }
}
