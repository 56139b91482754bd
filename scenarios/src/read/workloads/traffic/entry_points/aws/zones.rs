//! Finds the zones of a load balancer. Its description in the output of `aws elbv2` comes first, and then the subnets
//! that its manifest names.
//!
//! Sources: the Elastic Load Balancing API reference, data types LoadBalancer and TargetGroup;
//! kubernetes-sigs/aws-load-balancer-controller, docs/guide/{ingress,service}/annotations.md.
//!
//! # Sources, in order
//!
//! - `aws elbv2 describe-load-balancers`, which a snapshot includes. It is matched by the hostname in the status of a
//!   Service, Ingress or Gateway. For a TargetGroupBinding, its ARN in `describe-target-groups`.
//! - Terraform's `aws_lb`, with `subnets` or `subnet_mapping`. It is matched by a TargetGroupBinding's ARN in a
//!   listener or listener rule.
//! - `subnets.ids` of IngressClassParams, `loadBalancerSubnets` of a LoadBalancerConfiguration, or the `subnets`
//!   annotation. It is matched by subnet IDs and Name tags in `aws ec2 describe-subnets` or Terraform, and IDs in an
//!   eksctl file.
//! - The annotations `eip-allocations`, `private-ipv4-addresses` and `ipv6-addresses`. It is matched by their length,
//!   which is the number of zones.
//!
//! The result is the key `zones` of `[[load_balancers]]`, and `zone_count` if some subnets are unknown. If that count
//! is below the cluster's, ekssim warns and assumes the first zones, preferring those that the backend's node selector
//! names and those with nodes.
//!
//! - A zone in `target-node-labels` becomes `target_zones`, which limits instance targets. Other labels, and subnets
//!   that are selected by tags, are not modeled.
//! - An ALB without cross-zone load balancing can answer with 503 in a zone without targets. The simulation removes
//!   that zone from DNS instead, and warns unless a `DoNotSchedule` spread keeps pods in every zone.

use super::super::settings::{ScenarioKeys, Settings, SettingsReader};
use crate::read::REDACTED;
use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
use sim_kernel::{SortedMap, SortedSet};

/// The annotations that list one item for each subnet. The controller rejects a list of another length.
const PER_SUBNET_SETTINGS: [&str; 4] = ["subnets", "eip-allocations", "private-ipv4-addresses", "ipv6-addresses"];
const ZONE_LABELS: [&str; 2] = ["topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone"];
/// The maximum of the scenario key `zone_count`.
const ZONE_COUNT_MAX: usize = 100;

/// The subnets, load balancers and target groups in the input.
#[derive(Debug, Default)]
pub(super) struct ZoneIndex {
    /// The zones of subnets, by ID and by Name tag. Subnets in different zones can have the same name.
    subnets: SortedMap<String, SortedSet<String>>,
    /// The load balancers, by ARN.
    load_balancers: SortedMap<String, DescribedLoadBalancer>,
    /// The ARNs of load balancers, by DNS name in lower case and by the ARNs of their target groups.
    load_balancer_arns: SortedMap<String, String>,
}

#[derive(Debug)]
struct DescribedLoadBalancer {
    line: Line,
    /// The ID and the zone of each subnet. Either is empty if it is unknown.
    subnets: Vec<[String; 2]>,
}

impl ZoneIndex {
    /// Records a response of the AWS CLI. Returns whether it comes from `aws elbv2`.
    pub fn import_response(&mut self, response: FieldCursor<'_>) -> bool {
        for subnet in response.items("Subnets") {
            let name = subnet.items("Tags").find(|tag| tag.text("Key") == Some("Name")).and_then(|it| it.text("Value"));
            for key in subnet.text("SubnetId").into_iter().chain(name) {
                self.add_subnet(key, subnet.text("AvailabilityZone"));
            }
        }
        for balancer in response.items("LoadBalancers") {
            let Some(arn) = balancer.text("LoadBalancerArn") else { continue };
            let read = |zone: FieldCursor<'_>| {
                ["SubnetId", "ZoneName"].map(|key| zone.text(key).unwrap_or_default().to_owned())
            };
            let subnets = balancer.items("AvailabilityZones").map(read).collect();
            self.load_balancers.insert(arn.to_owned(), DescribedLoadBalancer { line: balancer.line(), subnets });
            self.load_balancer_arns
                .extend(balancer.text("DNSName").map(|it| (it.to_ascii_lowercase(), arn.to_owned())));
        }
        for group in response.items("TargetGroups") {
            let balancer = group.items("LoadBalancerArns").find_map(|arn| arn.text(""));
            let arns = group.text("TargetGroupArn").zip(balancer);
            self.load_balancer_arns.extend(arns.map(|(group, balancer)| (group.to_owned(), balancer.to_owned())));
        }
        response.get("LoadBalancers").or(response.get("TargetGroups")).is_some()
    }

    /// Records the subnets of an eksctl file. The key of a subnet is its zone, unless it has the field `az`.
    pub fn import_eksctl_file(&mut self, root: &Node) {
        for kind in ["private", "public"] {
            let listed = ["vpc", "subnets", kind].iter().try_fold(root, |node, key| node.peek(key));
            for subnet in listed.into_iter().flat_map(Node::peek_entries) {
                let text = |key: &str| subnet.node.peek(key).and_then(Node::text);
                if let Some(id) = text("id") {
                    self.add_subnet(id, text("az").or(Some(subnet.key.as_str())));
                }
            }
        }
    }

    fn add_subnet(&mut self, key: &str, zone: Option<&str>) {
        if let Some(zone) = zone.filter(|zone| is_zone_name(zone)) {
            self.subnets.entry(key.to_owned()).or_default().insert(zone.to_owned());
        }
    }

    fn zone_of_subnet(&self, key: &str) -> Option<&str> {
        self.subnets.get(key).filter(|zones| zones.len() == 1)?.first().map(String::as_str)
    }

    /// Sets the zones of the load balancer of a Service, Ingress or Gateway. `hostname` is from the object's status.
    pub fn add_keys(&self, hostname: Option<&str>, reader: &mut SettingsReader<'_>, keys: &mut ScenarioKeys) {
        add_target_zones(reader, keys);
        if hostname.is_some_and(|name| self.add_described_zones(&name.to_ascii_lowercase(), keys)) {
            return;
        }
        let settings = reader.settings;
        let mut lists = PER_SUBNET_SETTINGS.iter().filter_map(|name| settings.get(*name));
        match lists.find(|(list, _)| !list.is_empty()) {
            Some((list, line)) if list == REDACTED => {
                reader.notes.add_unmodelled_setting("load balancer setting subnets", *line)
            }
            Some((list, line)) => {
                let items = list.split(',').map(str::trim).filter(|item| !item.is_empty());
                set_zones(items.map(|item| self.zone_of_subnet(item)).collect(), *line, keys);
            }
            None => {}
        }
    }

    /// Sets the zones of the load balancer that has a DNS name or target group ARN. Returns false if it is unknown.
    pub fn add_described_zones(&self, name_or_arn: &str, keys: &mut ScenarioKeys) -> bool {
        let found = self.load_balancer_arns.get(name_or_arn).and_then(|arn| self.load_balancers.get(arn));
        let Some(balancer) = found.filter(|balancer| !balancer.subnets.is_empty()) else { return false };
        let zones = (balancer.subnets.iter())
            .map(|[id, zone]| self.zone_of_subnet(id).or(Some(zone.as_str()).filter(|zone| is_zone_name(zone))));
        set_zones(zones.collect(), balancer.line, keys);
        true
    }
}

/// Reads the subnets that a custom resource lists at `path`, as the setting `subnets`. `id_path` leads from an item to
/// its ID or name. An item without one still counts.
pub(super) fn read_subnet_list(object: FieldCursor<'_>, path: &str, id_path: &str) -> Settings {
    let ids: Vec<&str> =
        object.items(path).map(|item| item.text(id_path).filter(|id| *id != REDACTED).unwrap_or("?")).collect();
    let list = object.at(path).filter(|_| !ids.is_empty());
    list.map(|list| ("subnets".to_owned(), (ids.join(","), list.line()))).into_iter().collect()
}

/// Sets `zones` from the zone of each subnet, and `zone_count` if some of these are unknown. A load balancer has at most
/// one subnet in a zone.
fn set_zones(zones: Vec<Option<&str>>, line: Line, keys: &mut ScenarioKeys) {
    let known: SortedSet<&str> = zones.iter().flatten().copied().collect();
    let unknown = zones.iter().filter(|zone| zone.is_none()).count();
    if unknown > 0 {
        keys.set_integer("zone_count", line, (known.len() + unknown).min(ZONE_COUNT_MAX) as u64);
    }
    if !known.is_empty() {
        keys.set_texts("zones", line, known);
    }
}

/// Sets `target_zones` if `target-node-labels` selects a zone. Any other label is reported as not modeled.
fn add_target_zones(reader: &mut SettingsReader<'_>, keys: &mut ScenarioKeys) {
    let Some((labels, line)) = reader.settings.get("target-node-labels") else { return };
    for label in labels.split(',').filter(|label| !label.trim().is_empty()) {
        match label.split_once('=').map(|(key, value)| (key.trim(), value.trim())) {
            Some((key, zone)) if ZONE_LABELS.contains(&key) && is_zone_name(zone) => {
                keys.set_texts("target_zones", *line, [zone]);
            }
            _ => reader.notes.add_unmodelled_setting("load balancer setting target-node-labels", *line),
        }
    }
}

/// Returns whether a text has the form of `eu-west-1a`.
fn is_zone_name(text: &str) -> bool {
    let region = text.strip_suffix(|letter: char| letter.is_ascii_lowercase()).unwrap_or_default();
    region.matches('-').count() >= 2
        && region.ends_with(|digit: char| digit.is_ascii_digit())
        && region.chars().all(|it| it.is_ascii_alphanumeric() || it == '-')
}
