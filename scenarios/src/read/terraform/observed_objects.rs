//! An index of the objects in the input files that do not come from Terraform, such as a cluster snapshot. These are
//! called observed objects. An observed object overrides a Terraform resource that declares the same object.

use crate::text::yaml::{Node, Value};
use sim_kernel::SortedSet;

/// The top-level key of each AWS CLI response, with the field that identifies its items.
pub(crate) const RESPONSE_ID_FIELDS: [(&str, &str); 18] = [
    ("cluster", "name"),
    ("nodegroup", "nodegroupName"),
    ("fargateProfile", "fargateProfileName"),
    ("addon", "addonName"),
    ("Vpcs", "VpcId"),
    ("Subnets", "SubnetId"),
    ("RouteTables", "RouteTableId"),
    ("NatGateways", "NatGatewayId"),
    ("VpcEndpoints", "VpcEndpointId"),
    ("SecurityGroups", "GroupId"),
    ("LoadBalancers", "LoadBalancerArn"),
    ("TargetGroups", "TargetGroupArn"),
    ("DBInstances", "DBInstanceIdentifier"),
    ("DBClusters", "DBClusterIdentifier"),
    ("ReplicationGroups", "ReplicationGroupId"),
    ("CacheClusters", "CacheClusterId"),
    ("ServerlessCaches", "ServerlessCacheName"),
    ("FileSystems", "FileSystemId"),
];

const WORKLOAD_KINDS: [&str; 7] = ["Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob", "Rollout", "Pod"];

/// The identity of an object: the kind and `namespace/name` of a Kubernetes object, or the top-level key and item ID of
/// an AWS CLI response.
pub(crate) type ObjectIdentity = (String, String);

#[derive(Debug, Default)]
pub(super) struct ObservedObjects {
    /// Whether the objects from non-Terraform files override the Terraform resources that declare the same objects. If
    /// false, the objects are used only to look up names.
    pub takes_precedence: bool,
    identities: SortedSet<ObjectIdentity>,
    /// The names of the managed node groups in the `eks.amazonaws.com/nodegroup` labels of the observed Nodes.
    node_groups_from_labels: SortedSet<String>,
    pub has_workloads: bool,
    pub has_pods: bool,
    /// Whether a pod was read from a cluster, and so the input has the pods of whatever Terraform deploys.
    pub has_running_pods: bool,
    pub has_nodes: bool,
}

impl ObservedObjects {
    pub fn record(&mut self, object: &Node) {
        let kind = text(object, &["kind"]).unwrap_or_default();
        self.has_workloads |= is_workload_kind(kind);
        match kind {
            "Pod" => {
                self.has_pods = true;
                self.has_running_pods |=
                    text(object, &["status", "phase"]).or(text(object, &["metadata", "uid"])).is_some();
            }
            "ReplicaSet" | "Event" | "Secret" => {}
            "Node" => {
                self.has_nodes = true;
                let group = text(object, &["metadata", "labels", "eks.amazonaws.com/nodegroup"]);
                self.node_groups_from_labels.extend(group.map(str::to_owned));
            }
            _ => self.identities.extend(object_identities(object)),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.identities.is_empty() && !self.has_pods && !self.has_nodes
    }

    /// Whether a non-Terraform file has an object that overrides `object`. `object` is the translation of a Terraform
    /// resource.
    pub fn overrides(&self, object: &Node) -> bool {
        self.takes_precedence && object_identities(object).iter().any(|identity| self.identities.contains(identity))
    }

    /// Returns the names or IDs of the objects of `kind` in the non-Terraform files. Kubernetes objects are named
    /// `namespace/name`.
    pub fn names_of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a str> {
        let from = self.identities.range((kind.to_owned(), String::new())..);
        from.take_while(move |(other_kind, _)| other_kind == kind).map(|(_, name)| name.as_str())
    }

    /// Whether there is an object `namespace/name` of a kind, in any case.
    pub fn has_object(&self, kind: &str, name: &str) -> bool {
        self.identities.iter().any(|it| it.1 == name && it.0.eq_ignore_ascii_case(kind))
    }

    pub fn has_node_group(&self, name: &str) -> bool {
        self.node_groups_from_labels.contains(name) || self.names_of_kind("nodegroup").any(|group| group == name)
    }
}

pub(crate) fn is_workload_kind(kind: &str) -> bool {
    WORKLOAD_KINDS.contains(&kind)
}

/// Returns the string at `path` without marking it as read. The field is therefore still reported as ignored unless an
/// importer reads it.
pub(crate) fn text<'n>(object: &'n Node, path: &[&str]) -> Option<&'n str> {
    path.iter().try_fold(object, |node, key| node.peek(key))?.text()
}

/// Returns the identity of a Kubernetes object, or the identities of the items of an AWS CLI response.
pub(crate) fn object_identities(object: &Node) -> Vec<ObjectIdentity> {
    if let Some(kind) = text(object, &["kind"]) {
        let namespace = text(object, &["metadata", "namespace"]).unwrap_or("default");
        let name = text(object, &["metadata", "name"]).unwrap_or_default();
        return vec![(kind.to_owned(), format!("{namespace}/{name}"))];
    }
    let Some((key, field, found)) =
        RESPONSE_ID_FIELDS.iter().find_map(|(key, field)| Some((key, field, object.peek(key)?)))
    else {
        return Vec::new();
    };
    let items = if let Value::List(items) = &found.value { items.as_slice() } else { std::slice::from_ref(found) };
    items.iter().filter_map(|item| Some(((*key).to_owned(), text(item, &[field])?.to_owned()))).collect()
}
