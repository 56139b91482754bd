//! Label selectors in the syntax of `kubectl --selector`, such as `app=web,tier in (a,b),!canary`.

use std::collections::BTreeMap;

/// A selector, whose requirements must all be met.
pub(super) struct LabelSelector<'t>(Vec<Requirement<'t>>);

struct Requirement<'t> {
    key: &'t str,
    /// The values that the label may have. If the list is empty, the label only has to exist.
    values: Vec<&'t str>,
    is_negated: bool,
}

impl<'t> LabelSelector<'t> {
    pub fn parse(text: &'t str) -> Option<Self> {
        let mut is_in_set = false;
        let terms = text.split(move |letter: char| {
            is_in_set = letter == '(' || is_in_set && letter != ')';
            letter == ',' && !is_in_set
        });
        terms.map(|term| parse_requirement(term.trim())).collect::<Option<_>>().map(LabelSelector)
    }

    pub fn matches(&self, labels: &BTreeMap<String, String>) -> bool {
        self.0.iter().all(|Requirement { key, values, is_negated }| {
            labels.get(*key).is_some_and(|value| values.is_empty() || values.contains(&value.as_str())) != *is_negated
        })
    }
}

fn parse_requirement(term: &str) -> Option<Requirement<'_>> {
    let (key, values, is_negated) = if let Some((head, set)) = term.split_once('(') {
        let (key, operator) = head.trim_end().rsplit_once(' ').filter(|(_, it)| ["in", "notin"].contains(it))?;
        (key, set.strip_suffix(')')?.split(',').map(str::trim).collect(), operator == "notin")
    } else if let Some((key, value)) = term.split_once('=') {
        (key.trim_end_matches('!'), vec![value.trim_start_matches('=').trim()], key.ends_with('!'))
    } else {
        (term.trim_start_matches('!'), Vec::new(), term.starts_with('!'))
    };
    let key = key.trim();
    let is_name = |text: &str| text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_./".contains(letter));
    let is_valid = !key.is_empty() && is_name(key) && values.iter().all(|value| is_name(value));
    is_valid.then_some(Requirement { key, values, is_negated })
}
