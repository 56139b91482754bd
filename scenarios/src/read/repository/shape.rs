//! Tells input from the files of other tools by the top level of their documents.
//!
//! It reads only the start of a file and needs no valid syntax, so a damaged manifest is still input, and a huge data
//! set costs no more than a small one.

use crate::read::files::{AWS_RESPONSE_KEYS, RESPONSE_KEY_BY_ID_FIELD};
use crate::read::terraform::is_workload_kind;

/// The API groups of tools whose settings look like Kubernetes objects.
const TOOL_GROUPS: [&str; 7] =
    ["backstage.io", "skaffold", "kind.x-k8s.io", "k3d.io", "kustomize.config.k8s.io", "builtin", "kpt.dev"];
/// One of these keys tells the description of an AWS resource from a file of settings that has its ID.
const AWS_DESCRIPTION_KEYS: [&str; 9] =
    ["State", "Status", "OwnerId", "CidrBlock", "Engine", "Routes", "IpPermissions", "Attachments", "TargetType"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// Kubernetes objects, or an eksctl file.
    Objects,
    AwsResponse,
    Terraform,
    Other,
}

/// The keys of a document, or of the first item of a list. Each has its value, if that is a scalar.
pub(super) struct TopLevel<'t>(pub Vec<(&'t str, &'t str)>);

pub(super) fn shape_of(text: &str) -> Shape {
    let mut shapes = top_levels(text).into_iter().map(|top| top.shape(text));
    shapes.find(|shape| *shape != Shape::Other).unwrap_or(Shape::Other)
}

/// Returns whether a document of `text` is a workload.
pub(super) fn has_workload(text: &str) -> bool {
    top_levels(text).iter().any(|top| top.get("kind").is_some_and(|kind| is_workload_kind(kind) || kind == "List"))
}

pub(super) fn top_levels(text: &str) -> Vec<TopLevel<'_>> {
    let mut all = Vec::new();
    for document in text.trim_start_matches("---").split("\n---") {
        let is_content = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with(['#', '%']);
        let Some(first) = document.split_inclusive('\n').find(is_content) else { continue };
        let start = first.trim_start();
        all.push(match start.starts_with(['{', '[']) && !start.starts_with("{{") && !start.starts_with("{%") {
            true => TopLevel::of_flow(&document[document.find(first).unwrap_or(0)..]),
            false => TopLevel::of_block(&Vec::from_iter(document.lines().filter(is_content))),
        });
    }
    all
}

fn unquoted(text: &str) -> &str {
    text.trim().trim_matches(['"', '\''])
}

impl<'t> TopLevel<'t> {
    fn of_block(lines: &[&'t str]) -> TopLevel<'t> {
        let is_list = lines.first().is_some_and(|line| line.trim_start().starts_with('-'));
        let content = |line: &'t str| line.trim_start_matches(|it| it == ' ' || it == '\t' || is_list && it == '-');
        let keyed =
            lines.iter().filter_map(|line| Some((line.len() - content(line).len(), content(line).split_once(':')?)));
        let top = keyed.clone().map(|(indent, _)| indent).min();
        let entries = keyed.filter(|(indent, _)| Some(*indent) == top);
        TopLevel(
            entries
                .map(|(_, (key, rest))| (unquoted(key), unquoted(rest.split(" #").next().unwrap_or(rest))))
                .collect(),
        )
    }

    fn of_flow(text: &'t str) -> TopLevel<'t> {
        let top = if text.trim_start().starts_with('[') { 2 } else { 1 };
        let (mut entries, mut depth, mut start, mut key) = (Vec::new(), 0, 0, None);
        let (mut is_quoted, mut is_escaped) = (false, false);
        for (at, byte) in text.bytes().enumerate() {
            match byte {
                _ if is_escaped => is_escaped = false,
                b'\\' if is_quoted => is_escaped = true,
                b'"' => is_quoted = !is_quoted,
                _ if is_quoted => {}
                b':' if depth == top && key.is_none() => (key, start) = (Some(unquoted(&text[start..at])), at + 1),
                b'{' | b'[' | b'}' | b']' | b',' => {
                    entries.extend(key.take().map(|key| (key, unquoted(&text[start..at]))));
                    start = at + 1;
                    match byte {
                        b'{' | b'[' => depth += 1,
                        b'}' | b']' if depth <= top => break,
                        b'}' | b']' => depth -= 1,
                        _ => {}
                    }
                }
                _ => {}
            }
        }
        entries.extend(key.map(|key| (key, unquoted(&text[start..]))));
        TopLevel(entries)
    }

    pub fn get(&self, key: &str) -> Option<&'t str> {
        self.0.iter().find(|(name, _)| *name == key).map(|(_, value)| *value)
    }

    fn has_any(&self, keys: &[&str]) -> bool {
        self.0.iter().any(|(name, _)| keys.contains(name))
    }

    fn has_only(&self, is_allowed: impl Fn(&str) -> bool) -> bool {
        let is_paging =
            |key: &str| ["nextToken", "NextToken", "NextMarker", "Marker", "ResponseMetadata"].contains(&key);
        self.0.iter().any(|(key, _)| is_allowed(key)) && self.0.iter().all(|(key, _)| is_allowed(key) || is_paging(key))
    }

    fn shape(&self, text: &str) -> Shape {
        if self.is_object(text) {
            Shape::Objects
        } else if self.is_aws_response(text) {
            Shape::AwsResponse
        } else if self.has_any(&["planned_values", "resource_changes", "applyable"])
            || self.has_any(&["terraform_version", "lineage"])
                && self.has_any(&["resources", "values", "format_version"])
        {
            Shape::Terraform
        } else {
            Shape::Other
        }
    }

    /// A damaged object may lack its `kind` or its `apiVersion`.
    fn is_object(&self, text: &str) -> bool {
        let version = self.get("apiVersion");
        let (group, number) = version.map_or(("", ""), |it| it.rsplit_once('/').unwrap_or(("", it)));
        let has_version =
            number.strip_prefix('v').is_some_and(|it| it.starts_with(|first: char| first.is_ascii_digit()));
        let kind = self.get("kind").unwrap_or_default();
        let has_kind = kind.starts_with(char::is_uppercase) && kind.chars().all(char::is_alphanumeric);
        let is_known = is_workload_kind(kind) || ["Service", "Ingress", "Node", "List"].contains(&kind);
        if TOOL_GROUPS.contains(&group) || ["Config", "Kustomization"].contains(&kind) && group.is_empty() {
            return false;
        }
        kind.ends_with("List") && has_kind && self.has_any(&["items"])
            || is_known && (version.is_some() || self.0.len() == 1)
            || has_version
                && (self.has_any(&["metadata", "spec"])
                    || self.has_any(&["items"]) && text.contains("kind")
                    || has_kind && self.0.len() == 2)
            || has_version && (["eksctl.io", "ekssim"].contains(&group) || group.is_empty() && has_kind)
            || has_kind && self.has_any(&["metadata"]) && (is_known || self.has_any(&["spec", "data"]))
            || self.has_only(|key| ["items", "metadata"].contains(&key))
                && text.contains("apiVersion")
                && text.contains("kind")
    }

    fn is_aws_response(&self, text: &str) -> bool {
        let ids = RESPONSE_KEY_BY_ID_FIELD.map(|(field, _)| field);
        let is_item = self.has_any(&ids) && self.has_any(&AWS_DESCRIPTION_KEYS)
            || self.has_any(&["resourcesVpcConfig", "scalingConfig", "podExecutionRoleArn", "addonArn"]);
        // The keys of EKS are ordinary words, such as `cluster`.
        let eks_fields = ["arn:aws", "kubernetesVersion", "platformVersion", "insightStatus", "zonalAutoshiftStatus"];
        let has_eks_field = || ids.iter().chain(&eks_fields).any(|field| text.contains(field));
        is_item
            || self.0.iter().any(|(key, _)| AWS_RESPONSE_KEYS.contains(key) && key.starts_with(char::is_uppercase))
                && ids.iter().any(|field| text.contains(field))
            || self.has_only(|key| AWS_RESPONSE_KEYS.contains(&key) && key.starts_with(char::is_uppercase))
            || self.has_only(|key| AWS_RESPONSE_KEYS.contains(&key)) && has_eks_field()
            || self.has_only(|key| key == "items") && text.contains("zonalAutoshiftStatus")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn top_level_decides_the_shape() {
        for (text, expected) in [
            ("# a\n---\nname: b\n---\napiVersion: v1\nkind: Service\n", Shape::Objects),
            ("apiVersion: apps/v1\nmetadata:\n  name: web\n", Shape::Objects),
            ("kind: Deployment\nmetadata: {name: web\n", Shape::Objects),
            ("- apiVersion: v1\n  kind: Pod\n", Shape::Objects),
            ("{\"apiVersion\": \"v1\", \"items\": [{\"kind\": \"Po", Shape::Objects),
            ("[{\"kind\": \"Pod\", \"metadata\": {}}]", Shape::Objects),
            ("{ apiVersion: apps/v1, kind: Deployment }", Shape::Objects),
            ("{\"cluster\": {\"resourcesVpcConfig\": {}}}", Shape::AwsResponse),
            ("{\"apiVersion\": \"ekssim/v1\", \"kind\": \"Snapshot\", \"version\": 2}", Shape::Objects),
            ("{\"Subnets\": []}", Shape::AwsResponse),
            ("{\"version\": 4, \"terraform_version\": \"1.9.0\", \"resources\": []}", Shape::Terraform),
            ("apiVersion: 1\ndatasources: []\n", Shape::Other),
            ("cluster:\n  enabled: true\n", Shape::Other),
            ("kind: Deployment\nreplicaCount: 2\n", Shape::Other),
            ("apiVersion: v1\nkind: Config\nclusters: []\n", Shape::Other),
            ("apiVersion: backstage.io/v1alpha1\nkind: Component\nmetadata: {}\n", Shape::Other),
            (
                "{\"openapi\": \"3.0\", \"paths\": {\"items\": {\"kind\": \"Pod\", \"apiVersion\": \"v1\"}}}",
                Shape::Other,
            ),
            ("{\"items\": [{\"id\": 1, \"kind\": \"book\"}]}", Shape::Other),
            ("{\"VpcId\": \"vpc-1\", \"Stage\": \"prod\"}", Shape::Other),
            ("", Shape::Other),
        ] {
            assert_eq!(shape_of(text), expected, "{text}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn any_text_has_a_shape_and_a_later_manifest_is_found(text in "[-a-c{}\\[\\],:\"\\\\ é\n#]{0,60}") {
            prop_assert_eq!(shape_of(&format!("{text}\n---\napiVersion: v1\nkind: Pod\n")), Shape::Objects);
        }
    }
}
