//! The subnets that an EC2NodeClass, or a NodeClass of EKS Auto Mode, selects.
//!
//! Source: aws/karpenter-provider-aws pkg/providers/subnet/subnet.go and pkg/controllers/nodeclass/subnet.go.
//!
//! # Subnets of NodePools
//!
//! `subnetSelectorTerms` are matched against the subnets in the input, with the wildcards `*` and `?` anywhere in a
//! value. Without subnets in the input, a NodePool uses every zone. It also does so, with a warning, if nothing matches
//! but the input may be incomplete:
//!
//! - A term selects by ID, or the cluster uses a subnet that is not in the input.
//! - A tag has a placeholder, is unknown until apply, may come from `aws_ec2_tag`, or is one that a snapshot drops.

use super::super::Object;
use super::resources::{Subnet, non_empty_string};
use crate::resolve::scenario::node_group_discovery::has_placeholder;
use crate::tables::tree::Line;
use sim_kernel::SortedMap;

/// The prefixes of the subnet tags that every input format preserves, besides `Name`. `ekssim snapshot` may drop other
/// tags.
const ALWAYS_KEPT_TAG_PREFIXES: [&str; 3] = ["karpenter.sh/discovery", "kubernetes.io/cluster/", "kubernetes.io/role/"];

/// The `subnetSelectorTerms` of a node class, and its status.
#[derive(Debug)]
pub(super) struct SubnetSelector {
    pub line: Line,
    selected_ids: Vec<String>,
    /// The tags of each selector term. A subnet is selected if it has all tags of at least one term.
    tag_terms: Vec<Vec<(String, String)>>,
    /// The IDs in `status.subnets`, which are the subnets that Karpenter has found in the running cluster.
    status_subnet_ids: Vec<String>,
    /// Whether the status has the condition `SubnetsReady=False`.
    has_subnets_not_ready_condition: bool,
}

/// Whether a selector finds any subnet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SelectorOutcome {
    /// The selector matches a subnet, or the input gives no reason to doubt that.
    Found,
    /// The selector matches no subnet in the input, but the input may be missing subnets or tags.
    PossiblyEmpty,
    Empty,
}

/// The reasons why the input may not show a subnet or a tag that exists.
#[derive(Clone, Copy, Debug)]
pub(super) struct InputGaps {
    /// Whether the cluster or a node group uses a subnet that is not in the input.
    pub lacks_subnets: bool,
    /// Whether the input includes a snapshot, which keeps only some tags.
    pub is_snapshot: bool,
}

impl SubnetSelector {
    pub fn read(class: Object<'_>) -> SubnetSelector {
        let terms = || class.items(&["spec", "subnetSelectorTerms"]);
        let tags =
            |term: Object<'_>| term.text_map(&["tags"]).map(|(key, value)| (key.to_owned(), value)).collect::<Vec<_>>();
        let is_failure =
            |it: Object<'_>| it.text(&["type"]) == Some("SubnetsReady") && it.text(&["status"]) == Some("False");
        SubnetSelector {
            line: class.line(),
            selected_ids: terms().filter_map(|term| non_empty_string(term, "id")).collect(),
            tag_terms: terms().map(tags).filter(|tags| !tags.is_empty()).collect(),
            status_subnet_ids: class
                .items(&["status", "subnets"])
                .filter_map(|subnet| non_empty_string(subnet, "id"))
                .collect(),
            has_subnets_not_ready_condition: class.items(&["status", "conditions"]).any(is_failure),
        }
    }

    /// Returns whether the node class launches nodes in `subnet`. `status.subnets` takes precedence over the selector
    /// terms.
    pub fn selects(&self, id: &String, subnet: &Subnet) -> bool {
        if self.status_subnet_ids.is_empty() {
            self.matches_terms(id, subnet)
        } else {
            self.status_subnet_ids.contains(id)
        }
    }

    /// Returns whether a subnet matches the selector terms, as in Karpenter's `getFilterSets`. If a tag's value is `*`,
    /// the tag's key is a wildcard pattern. Otherwise the value is the pattern.
    fn matches_terms(&self, id: &String, subnet: &Subnet) -> bool {
        let has = |(key, value): &(String, String)| match value.as_str() {
            "*" => subnet.tags.keys().any(|found| matches_filter(key, found)),
            _ => subnet.tags.get(key).is_some_and(|found| matches_filter(value, found)),
        };
        self.selected_ids.contains(id) || self.tag_terms.iter().any(|tags| tags.iter().all(has))
    }

    /// Returns whether the selector finds any subnet. `subnets` holds all subnets in the input.
    pub fn evaluate(&self, subnets: &SortedMap<String, Subnet>, gaps: InputGaps) -> SelectorOutcome {
        if subnets.iter().any(|(id, subnet)| self.matches_terms(id, subnet)) {
            return SelectorOutcome::Found;
        }
        if self.has_subnets_not_ready_condition {
            return SelectorOutcome::Empty;
        }
        if subnets.is_empty() || self.tag_terms.is_empty() && self.selected_ids.is_empty() {
            return SelectorOutcome::Found;
        }
        let tags = || self.tag_terms.iter().flatten();
        let are_tags_always_kept = tags()
            .all(|(key, _)| key == "Name" || ALWAYS_KEPT_TAG_PREFIXES.iter().any(|prefix| key.starts_with(prefix)));
        // A subnet that is selected by its ID may exist outside the input.
        let is_certain = self.selected_ids.is_empty()
            && !gaps.lacks_subnets
            && (are_tags_always_kept || !gaps.is_snapshot)
            && !subnets.values().any(|subnet| subnet.may_be_incomplete)
            && !tags().any(|(key, value)| has_placeholder(key) || has_placeholder(value));
        if self.status_subnet_ids.is_empty() {
            return if is_certain { SelectorOutcome::Empty } else { SelectorOutcome::PossiblyEmpty };
        }
        // The terms match no subnet, although `status.subnets` lists some. Either the input lacks the matching tags, or
        // the tags were removed after Karpenter wrote the status. Assume that they were removed only if the input has
        // tags for every listed subnet, and if no input format drops the tags that the terms use.
        let is_outdated = is_certain
            && self.status_subnet_ids.iter().all(|id| subnets.get(id).is_some_and(|subnet| !subnet.tags.is_empty()))
            && are_tags_always_kept;
        if is_outdated { SelectorOutcome::Empty } else { SelectorOutcome::Found }
    }
}

/// Returns whether `text` matches the value of an EC2 filter. In `pattern`, `*` matches any characters, `?` matches
/// zero or one character, and `\` escapes the next character. Source:
/// https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/Using_Filtering.html.
fn matches_filter(pattern: &str, text: &str) -> bool {
    let text: Vec<char> = text.chars().collect();
    // `matched[n]` is true if the part of the pattern read so far matches the first `n` characters of the text.
    let mut matched: Vec<bool> = (0..=text.len()).map(|length| length == 0).collect();
    let mut symbols = pattern.chars();
    while let Some(symbol) = symbols.next() {
        let letter = if symbol == '\\' { symbols.next().unwrap_or(symbol) } else { symbol };
        let matches = |length: usize| match symbol {
            '*' => matched[..=length].contains(&true),
            '?' => matched[length.saturating_sub(1)..=length].contains(&true),
            _ => length > 0 && matched[length - 1] && text[length - 1] == letter,
        };
        matched = (0..=text.len()).map(matches).collect();
    }
    matched[text.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcards_match_at_any_position_in_a_filter_pattern() {
        for pattern in ["*-private-a", "*private*", "shop-*-a", "shop-private-?", "shop-private-a?", "*"] {
            assert!(matches_filter(pattern, "shop-private-a"), "{pattern}");
        }
        for pattern in ["", "private*", "*-private", "*Private*", "shop-?-a", r"shop-private-\*"] {
            assert!(!matches_filter(pattern, "shop-private-a"), "{pattern}");
        }
        assert!(matches_filter(r"a\*", "a*"));
    }
}
