//! Fargate profiles, which select the pods that run on Fargate and the subnets that they run in.

use super::{Cluster, PlannedWorkload, ZoneId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The pod label that selects a Fargate profile by name.
const PROFILE_LABEL: &str = "eks.amazonaws.com/fargate-profile";

/// A Fargate profile. The pods that the profile selects run on Fargate, in the profile's subnets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FargateProfile {
    /// The name, unique in the cluster.
    pub name: String,
    /// One to five selectors. A pod must match at least one.
    pub selectors: Vec<FargateSelector>,
    /// The distinct zones of the profile's subnets.
    pub zones: Vec<ZoneId>,
    /// The profile's private subnet in each of its `zones`, as indices into [`super::Network::subnets`].
    pub subnets: Vec<usize>,
}

/// A pod selector of a Fargate profile.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FargateSelector {
    /// The namespace pattern. `*` matches any text, and `?` any single character.
    pub namespace: String,
    /// The required labels. A value may contain the wildcards `*` and `?`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
}

impl FargateProfile {
    /// The maximum number of selectors per profile.
    pub const SELECTORS_MAX: usize = 5;

    /// The default quota of profiles per cluster. Source: EKS service quotas.
    const DEFAULT_PROFILE_QUOTA: usize = 10;

    /// Returns a warning if `count` profiles exceed the default quota.
    pub fn warning(count: usize) -> Option<String> {
        let quota = Self::DEFAULT_PROFILE_QUOTA;
        let text = || {
            format!(
                "found {count}; the default quota is {quota} Fargate profiles per cluster, unless AWS has raised it"
            )
        };
        (count > quota).then(text)
    }

    /// Whether the profile selects a Deployment's pods.
    pub(crate) fn selects(&self, deployment: &PlannedWorkload) -> bool {
        self.selectors.iter().any(|selector| selector.matches_workload(deployment))
    }
}

impl FargateSelector {
    fn matches_workload(&self, deployment: &PlannedWorkload) -> bool {
        let has = |(key, value): (&String, &String)| {
            deployment.control.labels.get(key).is_some_and(|found| matches_wildcard(found, value))
        };
        matches_wildcard(&deployment.namespace, &self.namespace) && self.labels.iter().all(has)
    }
}

impl Cluster {
    /// Returns the number of node groups plus the number of Fargate profiles. A function argument named `class` is an
    /// index into the combined list, in which the node groups come first.
    pub(crate) fn classes(&self) -> usize {
        self.node_groups.len() + self.fargate_profiles.len()
    }

    /// Returns whether the cluster has no Auto Scaling group and no Fargate profile, so that all its nodes come from
    /// Karpenter NodePools.
    pub fn has_only_node_pools(&self) -> bool {
        self.fargate_profiles.is_empty() && self.node_groups.iter().all(|group| group.pool.is_some())
    }

    /// Returns the zones of a node group or Fargate profile, and the subnet in each zone. `class` is an index into the
    /// list of node groups followed by the Fargate profiles.
    pub(crate) fn places_of(&self, class: usize) -> (&[ZoneId], &[usize]) {
        match self.node_groups.get(class) {
            Some(group) => (&group.zones, &group.subnets),
            None => {
                let profile = &self.fargate_profiles[class - self.node_groups.len()];
                (&profile.zones, &profile.subnets)
            }
        }
    }

    /// Returns the index of the Fargate profile that runs a Deployment's pods.
    pub fn fargate_profile_of(&self, deployment: &PlannedWorkload) -> Option<usize> {
        self.fargate_profiles_of(deployment).first().copied()
    }

    /// Returns the indices of the profiles that select a Deployment's pods. The profile named in the pods'
    /// `eks.amazonaws.com/fargate-profile` label comes first, then the others by name. A pod uses the first of these
    /// profiles that has been created.
    pub fn fargate_profiles_of(&self, deployment: &PlannedWorkload) -> Vec<usize> {
        let profiles = self.fargate_profiles.iter().enumerate();
        let named = deployment.control.labels.get(PROFILE_LABEL);
        let mut selecting: Vec<_> = profiles.filter(|(_, profile)| profile.selects(deployment)).collect();
        selecting.sort_by_key(|(_, profile)| (named != Some(&profile.name), &profile.name));
        selecting.into_iter().map(|(index, _)| index).collect()
    }

    /// Returns the name of a node group or Fargate profile. `class` is an index into the list of node groups followed
    /// by the Fargate profiles.
    pub fn class_name(&self, class: usize) -> &str {
        let profile = || self.fargate_profiles[class - self.node_groups.len()].name.as_str();
        self.node_groups.get(class).map_or_else(profile, |group| &group.name)
    }
}

/// Whether `text` matches `pattern`, in which `*` matches any text and `?` any single character.
fn matches_wildcard(text: &str, pattern: &str) -> bool {
    let (text, pattern): (Vec<char>, Vec<char>) = (text.chars().collect(), pattern.chars().collect());
    // `reached[i]` is whether the text read so far matches the first `i` characters of the pattern.
    let mut reached = vec![false; pattern.len() + 1];
    reached[0] = true;
    let_stars_match_empty(&pattern, &mut reached);
    for character in text {
        let mut next = vec![false; pattern.len() + 1];
        for (at, expected) in pattern.iter().enumerate().filter(|(at, _)| reached[*at]) {
            match expected {
                '*' => next[at] = true,
                '?' => next[at + 1] = true,
                expected => next[at + 1] |= *expected == character,
            }
        }
        let_stars_match_empty(&pattern, &mut next);
        reached = next;
    }
    reached[pattern.len()]
}

/// Lets each `*` in the pattern match the empty string. Wherever `reached` is true at the position of a `*`, sets it to
/// true at the next position too.
fn let_stars_match_empty(pattern: &[char], reached: &mut [bool]) {
    for (at, expected) in pattern.iter().enumerate() {
        reached[at + 1] |= reached[at] && *expected == '*';
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::WorkloadSettings;
    use crate::quantity::Resources;

    #[test]
    fn patterns_support_star_and_question_mark_wildcards() {
        for (text, pattern) in
            [("prod", "prod"), ("prod-1", "prod*"), ("prod", "prod*"), ("a", "?"), ("xay", "*a*"), ("", "*")]
        {
            assert!(matches_wildcard(text, pattern), "{text} should match {pattern}");
        }
        for (text, pattern) in [("prod", "pro"), ("prod", "prod?"), ("", "?"), ("ab", "a"), ("aab", "*ac*")] {
            assert!(!matches_wildcard(text, pattern), "{text} should not match {pattern}");
        }
    }

    #[test]
    fn selector_requires_namespace_and_all_labels() {
        let map = |pairs: &[(&str, &str)]| pairs.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        let selector = FargateSelector { namespace: "dev*".to_owned(), labels: map(&[("env", "dev"), ("ok", "?")]) };
        let deployment = |namespace: &str, labels: &[(&str, &str)]| PlannedWorkload {
            namespace: namespace.to_owned(),
            name: "web".to_owned(),
            replicas: 1,
            requests: Resources::default(),
            node_selector: BTreeMap::new(),
            tolerations: Vec::new(),
            spread_zones: false,
            control: WorkloadSettings { labels: map(labels), ..WorkloadSettings::default() },
        };
        assert!(selector.matches_workload(&deployment("dev-1", &[("env", "dev"), ("ok", "y"), ("more", "x")])));
        assert!(!selector.matches_workload(&deployment("dev-1", &[("env", "dev")])));
        assert!(!selector.matches_workload(&deployment("prod", &[("env", "dev"), ("ok", "y")])));
    }
}
