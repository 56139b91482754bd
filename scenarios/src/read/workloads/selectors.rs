//! Kubernetes label selectors.

use super::field_cursor::FieldCursor;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Line, Node};
use sim_eks::plan::{NodeRequirement, Operator};
use sim_kernel::SortedMap;

/// Label values, by label key.
pub(super) type Labels = SortedMap<String, String>;

/// A label selector, whose requirements must all match. An empty selector matches everything.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Selector(pub Vec<NodeRequirement>);

impl Selector {
    /// Reads `matchLabels` and `matchExpressions`.
    pub fn read(selector: FieldCursor<'_>) -> Selector {
        let mut read = Selector::from_labels(selector.string_map("matchLabels"));
        read.0.extend(read_requirements(selector.items("matchExpressions")));
        read
    }

    /// Creates a selector from a label map, as in a Service.
    pub fn from_labels(labels: Labels) -> Selector {
        let exact = |(key, value)| NodeRequirement { key, operator: Operator::In, values: vec![value] };
        Selector(labels.into_iter().map(exact).collect())
    }

    /// Writes the scenario keys `selector` and `selector_expressions`. A selector that matches every pod is written as
    /// `selector = {}`.
    pub fn write(&self, table: &mut Table, line: Line) {
        let mut labels = Labels::new();
        let mut expressions = Vec::new();
        for requirement in &self.0 {
            match (requirement.operator, &requirement.values[..]) {
                (Operator::In, [value]) if !labels.contains_key(&requirement.key) => {
                    labels.insert(requirement.key.clone(), value.clone());
                }
                _ => expressions.push(format_requirement(requirement)),
            }
        }
        if self.0.is_empty() {
            table.set("selector", line, Node::Table(Vec::new()));
        }
        table.set_text_map("selector", line, labels).set_text_list("selector_expressions", line, expressions);
    }

    /// Returns the key and value of a label that every matching pod must have, for index lookups.
    pub fn required_label(&self) -> Option<(&str, &str)> {
        self.0.iter().find_map(|requirement| match (requirement.operator, &requirement.values[..]) {
            (Operator::In, [value]) => Some((requirement.key.as_str(), value.as_str())),
            _ => None,
        })
    }

    /// Whether the selector matches these labels.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.0.iter().all(|requirement| requirement.is_met(labels.get(&requirement.key).map(String::as_str)))
    }
}

/// The labels that a data store or its operator moves between pods to mark the primary. No pod template has them.
const ROLE_LABELS: [&str; 8] = [
    "cnpg.io/instanceRole",
    "isMaster",
    "openbao-active",
    "postgres-operator.crunchydata.com/role",
    "redis-role",
    "redisfailovers-role",
    "spilo-role",
    "vault-active",
];

/// Returns whether the label `key` marks the primary among the pods that the rest of a selector matches.
/// `selector_keys` are all keys of that selector.
pub(super) fn is_database_role_label<'a>(key: &str, mut selector_keys: impl Iterator<Item = &'a String>) -> bool {
    match key {
        // Patroni selects its pods by `cluster-name`.
        "role" => selector_keys.any(|other| other == "cnpg.io/cluster" || other == "cluster-name"),
        _ => ROLE_LABELS.contains(&key) && selector_keys.any(|other| other != key),
    }
}

/// Reads the entries of `matchExpressions`. An entry that the API server would reject is marked as invalid.
pub(super) fn read_requirements<'a>(expressions: impl Iterator<Item = FieldCursor<'a>>) -> Vec<NodeRequirement> {
    expressions.filter_map(read_requirement).collect()
}

/// Reads and validates one requirement. Follows `ValidateNodeSelectorRequirement` in pkg/apis/core/validation.
fn read_requirement(expression: FieldCursor<'_>) -> Option<NodeRequirement> {
    let values = expression.items("values").filter_map(|value| value.text(""));
    let values: Vec<String> = values.map(str::to_owned).collect();
    let operator = expression.one_of("operator", &["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]);
    let (Some(key), Some(_)) = (expression.text("key"), expression.get("operator")) else {
        expression.reject("a key and an operator");
        return None;
    };
    let is_integer = matches!(&values[..], [value] if value.parse::<i64>().is_ok());
    let (operator, is_valid, expected) = match operator? {
        "In" => (Operator::In, !values.is_empty(), "at least one value"),
        "NotIn" => (Operator::NotIn, !values.is_empty(), "at least one value"),
        "Exists" => (Operator::Exists, values.is_empty(), "no values"),
        "DoesNotExist" => (Operator::DoesNotExist, values.is_empty(), "no values"),
        "Gt" => (Operator::Gt, is_integer, "one integer value"),
        _ => (Operator::Lt, is_integer, "one integer value"),
    };
    if !is_valid {
        expression.node.reject_with_message(format!("the operator {operator:?} requires {expected}"));
    }
    is_valid.then(|| NodeRequirement { key: key.to_owned(), operator, values })
}

/// Formats a requirement in scenario syntax: `key in a,b`.
pub(super) fn format_requirement(requirement: &NodeRequirement) -> String {
    let operator = match requirement.operator {
        Operator::In => "in",
        Operator::NotIn => "notin",
        Operator::Exists => "exists",
        Operator::DoesNotExist => "doesnotexist",
        Operator::Gt => "gt",
        Operator::Lt => "lt",
    };
    let values: Vec<&str> =
        requirement.values.iter().map(|value| if value.is_empty() { "''" } else { value }).collect();
    format!("{} {operator} {}", requirement.key, values.join(",")).trim_end().to_owned()
}
