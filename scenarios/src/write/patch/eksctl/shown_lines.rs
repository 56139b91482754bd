//! Decides which lines of an eksctl file a diff may show. The other lines can hold secrets, as bootstrap commands, tags
//! and the configuration of add-ons do.

use super::KIND;
use crate::resolve::scenario::node_group_discovery::TAG_PREFIX;
use crate::write::patch::unified_diff::{DiffLine, Visibility, compare, lines_outside};
use crate::write::patch::yaml_rewrite::{SyntaxKind, SyntaxNode, parse_syntax, strip_bom};
use crate::write::redact::is_boolean_or_numeric;
use std::ops::Range;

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

/// Compares two versions of an eksctl file.
pub(super) fn diff_lines<'t>(original: &'t str, edited: &'t str) -> Option<Vec<DiffLine<'t>>> {
    Some(compare([original, edited], [&classify_lines(original)?, &classify_lines(edited)?]))
}

/// Returns for each line whether a diff may show it. Lines outside the ClusterConfig document are never shown.
pub(super) fn classify_lines(text: &str) -> Option<Vec<Visibility>> {
    let text = strip_bom(text);
    let root = parse_syntax(text, KIND)?;
    let start = text[..root.range.start].rfind('\n').unwrap_or(0);
    let end = text[root.range.end..].find('\n').map_or(text.len(), |length| root.range.end + length + 1);
    let last_comment = text[end..].split_inclusive('\n').next().filter(|line| line.trim_start().starts_with('#'));
    let mut hidden = vec![0..start, end + last_comment.map_or(0, str::len)..text.len()];
    add_hidden_ranges(&root, &mut hidden);
    Some(lines_outside(text, &hidden))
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
                    // A snapshot keeps the Cluster Autoscaler's tags too.
                    (_, SyntaxKind::Map(tags)) if key.text() == "tags" => {
                        let others = tags.iter().filter(|(tag, _)| !tag.text().starts_with(TAG_PREFIX));
                        found.extend(others.map(|(tag, value)| tag.range.start..value.range.end));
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
    use crate::write::patch::unified_diff;

    /// Returns the number of context lines after the last change, if the changes may be shown.
    fn context_line_count(original: &str, edited: &str) -> Option<usize> {
        let lines = diff_lines(original, edited).filter(|lines| unified_diff::can_show_changes(lines))?;
        Some(
            unified_diff::format("a", &lines, &unified_diff::Hunks::usual(&lines))
                .lines()
                .rev()
                .take_while(|line| line.starts_with(' '))
                .count(),
        )
    }

    #[test]
    fn context_ends_before_the_first_line_that_may_hold_a_secret() {
        for (rest, expected) in [
            ("\n  spot: true\n", Some(1)),
            (" # secret\n", None),
            ("\n  preBootstrapCommands:\n  - login secret\n", Some(1)),
            ("\n  overrideBootstrapCommand: |\n    true\n    login secret\n", Some(1)),
            ("\n  spot: true\n  minSize: 1\n  tags: {a: secret}\n", Some(2)),
            ("\n  # login secret\n  spot: true\n", Some(0)),
            ("\n  spot: true # secret\n", Some(0)),
            ("\n---\nkind: Secret\n", Some(1)),
        ] {
            let text = format!("kind: ClusterConfig\nnodeGroups:\n- name: a\n  maxSize: 3{rest}");
            assert_eq!(context_line_count(&text, &text.replace('3', "9")), expected, "{text}");
        }
        let one_line = "kind: ClusterConfig\nnodeGroups: [{maxSize: 3, tags: {a: secret}}]\n";
        assert_eq!(context_line_count(one_line, &one_line.replace('3', "9")), None);
    }
}
