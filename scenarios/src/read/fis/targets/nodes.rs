//! Targets that are instances, node groups or the callers that launch instances.

use super::{Candidate, Keys, Population, Resolver, into_keys, resource_id};
use crate::read::fis::document::Text;
use crate::text::problem::quoted;
use sim_eks::objects::{DiagnosticKind, Node};
use sim_eks::plan::{NodeGroup, ZoneId};
use std::collections::BTreeMap;

/// A fraction so small that a fault selects its minimum of one instance.
const ONE_INSTANCE_FRACTION: &str = "0.001%";

impl<'a> Resolver<'a> {
    /// Returns the keys of the faults that cover a target of type `aws:ec2:instance`.
    pub fn instances(&self) -> Option<Vec<Keys>> {
        self.instance_populations(false).map(into_keys)
    }

    /// Returns the keys of the `spot.reclaim` faults that cover the target. That fault has a `share` but no `count`.
    pub fn spot_instances(&self) -> Option<Vec<Keys>> {
        let with_share = |Population { mut keys, size }| {
            let Some((_, count)) = keys.pop_if(|(key, _)| *key == "count") else { return Some(keys) };
            let share = match (count.parse::<u32>().ok()?, size) {
                (count, Some(size)) => format!("{:.3}%", 100.0 * f64::from(count) / f64::from(size.max(count))),
                (1, None) => ONE_INSTANCE_FRACTION.to_owned(),
                (_, None) => {
                    let problem = "COUNT(n) needs the number of Spot Instances; add the output of kubectl get nodes -o json with -f, or use PERCENT(n)";
                    self.context.findings.reject(&self.target.name, problem);
                    return None;
                }
            };
            keys.push(("share", share));
            Some(keys)
        };
        self.instance_populations(true)?.into_iter().map(with_share).collect()
    }

    /// Returns the managed node groups of a target of type `aws:eks:nodegroup`.
    pub fn managed_node_groups(&self) -> Option<Vec<&'a NodeGroup>> {
        self.check_attributes(&[]);
        self.select_named(self.groups("managed node group", &|group| group.managed && group.pool.is_none())?)
    }

    pub fn auto_scaling_groups(&self) -> Option<Vec<&'a NodeGroup>> {
        self.check_attributes(&[]);
        self.select_named(self.groups("Auto Scaling group", &|group| group.pool.is_none())?)
    }

    /// Returns the node groups whose instances are launched with the target's IAM roles. The input files do not say
    /// which component uses which role.
    pub fn groups_launched_by_roles(&self) -> Option<Vec<&'a NodeGroup>> {
        let all = self.group_candidates(&|_| true);
        if let Some(names) = self.mapped_names() {
            return Some(self.keep_named("node group", all, names)?.into_iter().map(|it| it.item).collect());
        }
        self.check_has_roles()?;
        let is_launched = |group: &NodeGroup| {
            self.target
                .arns
                .iter()
                .any(|arn| arn.value.contains("AWSServiceRoleForAutoScaling") == group.pool.is_none())
        };
        let mut launched = self.group_candidates(&is_launched);
        if launched.is_empty() {
            launched = all;
        }
        self.warn_of_assumed_match(
            &self.target.name,
            "the IAM role",
            &format!("the launches of {}", super::list(&launched)),
        );
        Some(launched.into_iter().map(|candidate| candidate.item).collect())
    }

    pub fn check_has_roles(&self) -> Option<()> {
        if self.target.arns.is_empty() { self.report_empty("it lists no role") } else { Some(()) }
    }

    fn group_candidates(&self, is_eligible: &dyn Fn(&NodeGroup) -> bool) -> Vec<Candidate<'a, &'a NodeGroup>> {
        let (groups, tags) = (&self.context.model.cluster.node_groups, &self.context.ids.node_group_tags);
        let candidate = |item: &'a NodeGroup| Candidate { item, name: item.name.clone(), tags: tags.get(&item.name) };
        groups.iter().filter(|group| is_eligible(group)).map(candidate).collect()
    }

    fn groups(
        &self,
        noun: &str,
        is_eligible: &dyn Fn(&NodeGroup) -> bool,
    ) -> Option<Vec<Candidate<'a, &'a NodeGroup>>> {
        for (key, tag) in &self.target.tags {
            if ["eks:cluster-name", "eks:eks-cluster-name"].contains(&key.as_str()) {
                self.check_cluster_name(&tag.value, tag);
            }
        }
        let has_arn = |group: &&NodeGroup, arn: &str| match arn.contains(":nodegroup/") {
            true => resource_id(arn) == group.name,
            false => is_auto_scaling_group_of(group, resource_id(arn)),
        };
        let cluster = &self.context.model.cluster.name;
        let has_tag = |group: &&NodeGroup, key: &str, value: &str| has_standard_tag(cluster, group, key, value);
        self.identify(noun, self.group_candidates(is_eligible), &has_arn, &has_tag)
    }

    fn instance_populations(&self, is_spot: bool) -> Option<Vec<Population>> {
        self.check_attributes(&["SubnetId"]);
        let zones = self.zones().zip(self.zones_of_subnet_filters());
        let has_known_instances = self.context.input.has_cluster && self.mapped_names().is_none();
        if has_known_instances && !self.target.arns.is_empty() {
            return self.listed_instances();
        }
        let groups = match is_spot {
            true => self.groups("Spot node group", &|group| group.offerings.iter().any(|it| it.spot)),
            false => self.groups("node group", &|_| true),
        };
        let groups: Vec<&NodeGroup> = groups?.into_iter().map(|candidate| candidate.item).collect();
        let (mut zones, subnet_zones) = zones?;
        zones.retain(|zone| subnet_zones.contains(zone));
        self.warn_about_auto_mode(&groups);
        let mut populations = Vec::new();
        for zone in self.zone_keys(&zones) {
            let zone_key = zone.map(|zone| ("zone", self.context.zone_name(zone)));
            let size = |group: &&NodeGroup| self.instance_count(group, zone, is_spot);
            if groups.len() == self.context.model.cluster.node_groups.len() {
                populations.push(Population { keys: Vec::from_iter(zone_key), size: groups.iter().map(size).sum() });
                continue;
            }
            for group in &groups {
                let keys = zone_key.clone().into_iter().chain([("node_group", group.name.clone())]).collect();
                populations.push(Population { keys, size: size(group) });
            }
        }
        if self.target.arns.is_empty() {
            return self.select_random(populations);
        }
        // Select at most one instance per listed ARN, even if `--set fis.targets.NAME` maps the target to more.
        Some(self.with_counts(populations, self.selected_count(self.target.arns.len() as u32)?))
    }

    fn warn_about_auto_mode(&self, groups: &[&NodeGroup]) {
        if self.context.model.has_auto_mode() && groups.iter().any(|group| group.pool.is_some()) {
            let text =
                "EKS Auto Mode instances do not support the instance actions of FIS, so the real action may fail";
            self.warn(DiagnosticKind::RefusedOperation, &self.target.name, text.to_owned());
        }
    }

    /// Returns the zones that pass the `SubnetId` filters.
    fn zones_of_subnet_filters(&self) -> Option<Vec<ZoneId>> {
        let mut zones: Vec<ZoneId> = self.context.cluster_zones().collect();
        for ids in self.attribute_values(&["SubnetId"]).iter().filter(|_| self.mapped_names().is_none()) {
            let zone_of = |id: &Text| {
                let subnets = &self.context.model.cluster.network.subnets;
                let zone = subnets.iter().find(|subnet| self.has_subnet_id(subnet, &id.value)).map(|it| it.zone);
                zone.or_else(|| self.reject(id, &format!("no input file has the subnet {}", quoted(&id.value))))
            };
            let allowed: Vec<ZoneId> = ids.iter().map(zone_of).collect::<Option<_>>()?;
            zones.retain(|zone| allowed.contains(zone));
        }
        Some(zones)
    }

    /// Resolves instance ARNs. A fault cannot name a node, so it draws one from the same group and zone.
    fn listed_instances(&self) -> Option<Vec<Population>> {
        let nodes = &self.context.model.objects.nodes;
        let node_of = |arn: &Text| {
            let id = resource_id(&arn.value);
            let has_id = |node: &&Node| {
                self.context.ids.nodes.get(id) == Some(&node.name) || node.name.split('.').next() == Some(id)
            };
            let problem = format!(
                "no node of the input is the instance {}, so its group and zone (fis.zone) are unknown",
                quoted(id)
            );
            nodes.iter().find(has_id).or_else(|| self.reject(arn, &problem))
        };
        let listed: Vec<Option<&Node>> = self.target.arns.iter().map(node_of).collect();
        let mut counts: BTreeMap<(&String, &String), u32> = BTreeMap::new();
        for node in listed {
            *counts.entry((&node?.zone, &node?.group)).or_default() += 1;
        }
        let mut remaining = self.selected_count(self.target.arns.len() as u32)?;
        let mut populations = Vec::new();
        for ((zone, group), listed) in counts {
            let size = nodes.iter().filter(|node| node.zone == *zone && node.group == *group).count() as u32;
            let count = listed.min(remaining);
            remaining -= count;
            if count < size {
                let text = "each listed instance is simulated as a random node of the same group and zone";
                self.warn(DiagnosticKind::Approximation, &self.target.name, text.to_owned());
            }
            let keys = vec![("zone", zone.clone()), ("node_group", group.clone()), ("count", count.to_string())];
            populations.extend((count > 0).then_some(Population { keys, size: Some(size) }));
        }
        Some(populations)
    }

    /// Returns the number of a group's instances at the start of the run, or `None` if the number is not known before
    /// the run.
    pub fn instance_count(&self, group: &NodeGroup, zone: Option<ZoneId>, is_spot: bool) -> Option<u32> {
        let model = self.context.model;
        let observed: Vec<&Node> = model.objects.nodes.iter().filter(|node| node.group == group.name).collect();
        if !observed.is_empty() {
            let is_in_zone = |node: &Node| zone.is_none() || model.cluster.zone(&node.zone) == zone;
            return Some(observed.iter().filter(|node| is_in_zone(node) && (node.spot || !is_spot)).count() as u32);
        }
        if group.pool.is_some() || is_spot && !group.offerings.iter().all(|offering| offering.spot) {
            return None;
        }
        let Some(zone) = zone else { return Some(group.desired) };
        let Some(position) = group.zones.iter().position(|it| *it == zone) else { return Some(0) };
        let zone_count = group.zones.len() as u32;
        Some(group.desired / zone_count + u32::from((position as u32) < group.desired % zone_count))
    }
}

/// Evaluates a tag that EKS, eksctl or Karpenter puts on a group and its instances. Returns `None` for any other tag.
fn has_standard_tag(cluster: &str, group: &NodeGroup, key: &str, value: &str) -> Option<bool> {
    let is_pool = group.pool.is_some();
    match key {
        "eks:nodegroup-name" | "alpha.eksctl.io/nodegroup-name" => Some(!is_pool && group.name == value),
        "karpenter.sh/nodepool" | "eks:kubernetes-node-pool-name" => Some(is_pool && group.name == value),
        "aws:autoscaling:groupName" => Some(is_auto_scaling_group_of(group, value)),
        "eks:cluster-name" => Some(group.managed && !is_pool),
        "eks:eks-cluster-name" => Some(is_pool),
        "Name" => (value == group.name || value == format!("{cluster}-{}-Node", group.name)).then_some(true),
        _ => None,
    }
}

/// Whether an Auto Scaling group has the name that EKS (`eks-GROUP-UUID`) or eksctl generates for a node group.
fn is_auto_scaling_group_of(group: &NodeGroup, name: &str) -> bool {
    const UUID_LENGTH: usize = 36;
    let suffix = name.strip_prefix(&format!("eks-{}-", group.name));
    name == group.name
        || suffix.is_some_and(|uuid| uuid.len() == UUID_LENGTH)
        || name.contains(&format!("-nodegroup-{}-NodeGroup-", group.name))
}
