//! The AWS IDs and tags in the user's files. The model does not need them, but an AWS FIS experiment selects its
//! targets by ID or tag.

use crate::text::yaml::{self, Node, Value};
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

pub(crate) type Tags = BTreeMap<String, String>;

#[derive(Clone, Default, PartialEq)]
pub(crate) struct ResourceIds {
    /// Maps each zone ID, such as `use1-az1`, to the zone's name.
    pub zones: BTreeMap<String, String>,
    /// The names of nodes by their instance ID.
    pub nodes: BTreeMap<String, String>,
    /// The IDs and tags of subnets by their CIDR block.
    pub subnets: BTreeMap<String, Vec<(String, Tags)>>,
    /// The subnets of an eksctl file by their ID: `private` or `public`, and the key of the subnet's entry.
    pub eksctl_subnets: BTreeMap<String, (&'static str, String)>,
    /// The service names of VPC endpoints by their ID.
    pub vpc_endpoints: BTreeMap<String, String>,
    pub node_group_tags: BTreeMap<String, Tags>,
    pub database_tags: BTreeMap<String, Tags>,
}

/// Prints no fields, because a tag can hold a secret.
impl fmt::Debug for ResourceIds {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ResourceIds").finish_non_exhaustive()
    }
}

impl ResourceIds {
    /// Records the IDs and tags of a Node or of a response of the AWS CLI, without marking any field as read.
    pub fn record_object(&mut self, object: &Node) {
        match text(object, &["kind"]) {
            Some("Node") => self.record_node(object),
            Some(_) => {}
            None => self.record_aws_response(object),
        }
    }

    /// Records the subnet IDs and node group tags in an eksctl file. The eksctl reader reports the file's errors.
    pub fn record_eksctl_file(&mut self, file: &str) {
        for root in yaml::parse_documents(Path::new(""), file).iter().flat_map(|documents| &documents.roots) {
            for kind in ["private", "public"] {
                let listed = ["vpc", "subnets", kind].iter().try_fold(root, |node, key| node.peek(key));
                for subnet in listed.into_iter().flat_map(Node::peek_entries) {
                    let id = text(&subnet.node, &["id"]);
                    self.eksctl_subnets.extend(id.map(|id| (id.to_owned(), (kind, subnet.key.clone()))));
                }
            }
            for group in items(root, "managedNodeGroups").iter().chain(items(root, "nodeGroups")) {
                let mut all = root.peek("metadata").map(|metadata| tags(metadata, "tags")).unwrap_or_default();
                all.extend(tags(group, "tags"));
                self.node_group_tags.extend(text(group, &["name"]).map(|name| (name.to_owned(), all)));
            }
        }
    }

    fn record_node(&mut self, node: &Node) {
        let label = |key| text(node, &["metadata", "labels", key]);
        insert(&mut self.zones, label("topology.k8s.aws/zone-id"), label("topology.kubernetes.io/zone"));
        let instance = text(node, &["spec", "providerID"]).and_then(|id| id.rsplit('/').next());
        insert(&mut self.nodes, instance, text(node, &["metadata", "name"]));
    }

    fn record_aws_response(&mut self, response: &Node) {
        for subnet in items(response, "Subnets") {
            insert(&mut self.zones, text(subnet, &["AvailabilityZoneId"]), text(subnet, &["AvailabilityZone"]));
            if let Some((cidr, id)) = text(subnet, &["CidrBlock"]).zip(text(subnet, &["SubnetId"])) {
                self.subnets.entry(cidr.to_owned()).or_default().push((id.to_owned(), tags(subnet, "Tags")));
            }
        }
        for endpoint in items(response, "VpcEndpoints") {
            insert(&mut self.vpc_endpoints, text(endpoint, &["VpcEndpointId"]), text(endpoint, &["ServiceName"]));
        }
        for (list, id) in [("DBInstances", "DBInstanceIdentifier"), ("DBClusters", "DBClusterIdentifier")] {
            let tagged = |database| Some((text(database, &[id])?.to_owned(), tags(database, "TagList")));
            self.database_tags.extend(items(response, list).iter().filter_map(tagged));
        }
        let tagged = |group| Some((text(group, &["nodegroupName"])?.to_owned(), tags(group, "tags")));
        self.node_group_tags.extend(response.peek("nodegroup").and_then(tagged));
    }
}

fn insert(map: &mut BTreeMap<String, String>, key: Option<&str>, value: Option<&str>) {
    map.extend(key.zip(value).map(|(key, value)| (key.to_owned(), value.to_owned())));
}

fn text<'n>(node: &'n Node, path: &[&str]) -> Option<&'n str> {
    path.iter().try_fold(node, |node, key| node.peek(key))?.text()
}

fn items<'n>(node: &'n Node, key: &str) -> &'n [Node] {
    match node.peek(key).map(|list| &list.value) {
        Some(Value::List(items)) => items,
        _ => &[],
    }
}

/// Reads tags from a map, or from a list of `Key` and `Value` pairs.
fn tags(node: &Node, key: &str) -> Tags {
    let listed = items(node, key).iter().filter_map(|tag| Some((text(tag, &["Key"])?, text(tag, &["Value"]))));
    let mapped = node.peek(key).into_iter().flat_map(Node::peek_entries).map(|tag| (tag.key.as_str(), tag.node.text()));
    listed.chain(mapped).map(|(key, value)| (key.to_owned(), value.unwrap_or_default().to_owned())).collect()
}
