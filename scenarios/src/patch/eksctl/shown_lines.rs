//! Decides which lines of an eksctl file a diff may show. The other lines can hold secrets, as bootstrap commands, tags
//! and the configuration of add-ons do.

use super::yaml_rewrite::{SyntaxKind, SyntaxNode, parse_config_syntax, strip_bom};
use crate::redact::is_boolean_or_numeric;
use similar::TextDiff;
use std::ops::Range;

/// The usual number of context lines in a unified diff.
const CONTEXT_LINES_MAX: usize = 3;

/// The keys whose values a diff may show, provided that all enclosing keys are in this list too. Numbers and Booleans
/// are always shown.
const SHOWN_KEYS: [&str; 33] = [
    "<<",
    "amiFamily",
    "apiVersion",
    "asgSuspendProcesses",
    "availabilityZones",
    "cidr",
    "clusterEndpoints",
    "controlPlaneScalingConfig",
    "cpuCredits",
    "desiredCapacity",
    "extraCIDRs",
    "gateway",
    "instanceType",
    "instanceTypes",
    "instancesDistribution",
    "kind",
    "managedNodeGroups",
    "maxSize",
    "metadata",
    "minSize",
    "name",
    "nat",
    "nodeGroups",
    "nodeRepairConfig",
    "publicAccessCIDRs",
    "region",
    "spotAllocationStrategy",
    "tier",
    "updateConfig",
    "version",
    "volumeType",
    "vpc",
    "zonalShiftConfig",
];

/// Returns the largest number of context lines with which the diff from `original` to `edited` shows only allowed
/// values. Returns `None` if a changed line has any other value, or a comment.
pub(super) fn context_line_count(original: &str, edited: &str) -> Option<usize> {
    let (old, new) = (classify_lines(original)?, classify_lines(edited)?);
    let diff = TextDiff::from_lines(original, edited);
    let is_allowed = |context: &usize| {
        let groups = diff.grouped_ops(*context);
        groups.iter().flatten().flat_map(|operation| diff.iter_changes(operation)).all(|change| {
            let line = change.old_index().map_or_else(|| new.get(change.new_index()?), |index| old.get(index));
            line == Some(&true) && !change.value().contains('#')
        })
    };
    (0..=CONTEXT_LINES_MAX).rev().find(is_allowed)
}

/// Returns for each line whether a diff may show it. Comment lines and lines outside the ClusterConfig document are
/// never shown.
fn classify_lines(text: &str) -> Option<Vec<bool>> {
    let text = strip_bom(text);
    let root = parse_config_syntax(text)?;
    let mut private = Vec::new();
    add_hidden_ranges(&root, &mut private);
    let mut end = 0;
    let is_shown = |line: &str| {
        let start = end;
        end += line.len();
        let overlaps = |range: &Range<usize>| range.start < end && start < range.end;
        let content = line.trim();
        content.is_empty() || overlaps(&root.range) && !content.starts_with('#') && !private.iter().any(overlaps)
    };
    Some(text.split_inclusive('\n').map(is_shown).collect())
}

fn add_hidden_ranges(node: &SyntaxNode, found: &mut Vec<Range<usize>>) {
    match &node.kind {
        SyntaxKind::Scalar(_) => {}
        SyntaxKind::List(items) => items.iter().for_each(|item| add_hidden_ranges(item, found)),
        SyntaxKind::Map(entries) => {
            for (key, value) in entries {
                match (&key.kind, &value.kind) {
                    (SyntaxKind::Scalar(key), _) if SHOWN_KEYS.contains(&key.as_str()) => {
                        add_hidden_ranges(value, found);
                    }
                    (_, SyntaxKind::Scalar(text)) if text.is_empty() || is_boolean_or_numeric(text) => {}
                    _ => found.push(value.range.clone()),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn context_ends_before_the_first_line_that_may_hold_a_secret() {
        for (rest, expected) in [
            ("\n  spot: true\n", Some(3)),
            (" # secret\n", None),
            ("\n  preBootstrapCommands:\n  - login secret\n", Some(1)),
            ("\n  overrideBootstrapCommand: |\n    true\n    login secret\n", Some(1)),
            ("\n  spot: true\n  minSize: 1\n  tags: {a: secret}\n", Some(2)),
            ("\n  # login secret\n  spot: true\n", Some(0)),
            ("\n  spot: true # secret\n", Some(0)),
            ("\n---\nkind: Secret\n", Some(0)),
        ] {
            let text = format!("kind: ClusterConfig\nnodeGroups:\n- name: a\n  maxSize: 3{rest}");
            assert_eq!(context_line_count(&text, &text.replace('3', "9")), expected, "{text}");
        }
        let one_line = "kind: ClusterConfig\nnodeGroups: [{maxSize: 3, tags: {a: secret}}]\n";
        assert_eq!(context_line_count(one_line, &one_line.replace('3', "9")), None);
    }
}
