//! Reads the sizes of self-managed node groups from `aws autoscaling describe-auto-scaling-groups`.

use super::Object;
use super::eks::{DescribedNodeGroup, EksResponses};
use super::nodes::{Node, NodeOrigin, Nodes, common_taints};
use crate::tables::diagnostics::Diagnostics;
use sim_eks::objects::DiagnosticKind;

/// The groups with their names and the IDs of their instances.
#[derive(Debug, Default)]
pub(super) struct AutoScalingGroups(Vec<(String, Vec<String>, DescribedNodeGroup)>);

impl AutoScalingGroups {
    /// Returns false for any other response.
    pub fn import_response(&mut self, response: Object<'_>) -> bool {
        for group in response.items(&["AutoScalingGroups"]) {
            let tag = |it: Object<'_>| {
                Some((it.text(&["Key"])?.to_owned(), it.text(&["Value"]).unwrap_or_default().to_owned()))
            };
            let tags: Vec<(String, String)> = group.items(&["Tags"]).filter_map(tag).collect();
            let value_of = |name: &str| tags.iter().find(|(key, _)| key == name).map(|(_, value)| value.clone());
            let name =
                value_of("alpha.eksctl.io/nodegroup-name").or(group.text(&["AutoScalingGroupName"]).map(str::to_owned));
            // EKS describes its managed node groups itself.
            let Some(name) = name.filter(|_| value_of("eks:nodegroup-name").is_none()) else { continue };
            let instances = group.items(&["Instances"]).filter_map(|it| it.text(&["InstanceId"])).map(str::to_owned);
            self.0.push((name, instances.collect(), DescribedNodeGroup::of_auto_scaling_group(group, tags)));
        }
        response.get(&["AutoScalingGroups"]).is_some()
    }

    /// Makes a node group of each Auto Scaling group that has nodes in the input, unless Terraform declares the groups.
    pub fn add_to(self, eks: &mut EksResponses, nodes: &mut Nodes, diagnostics: &mut Diagnostics) {
        if eks.node_groups.values().any(|group| !group.is_managed) {
            return;
        }
        for (name, instances, mut group) in self.0 {
            let is_member = |node: &&mut Node| {
                matches!(node.origin, NodeOrigin::Unknown | NodeOrigin::SelfManaged(_))
                    && node.instance_id.as_ref().is_some_and(|id| instances.contains(id))
            };
            let mut members: Vec<&mut Node> = nodes.by_name.values_mut().filter(is_member).collect();
            if members.is_empty() {
                let text = "none of the nodes is known to be in it, so it is not simulated".to_owned();
                diagnostics.warn(DiagnosticKind::IgnoredInput, group.line, format!("Auto Scaling group {name}"), text);
                continue;
            }
            let name = if eks.node_groups.contains_key(&name) { format!("{name}-self-managed") } else { name };
            members.iter_mut().for_each(|node| node.origin = NodeOrigin::SelfManaged(name.clone()));
            group.taints = common_taints(&Vec::from_iter(members.iter().map(|node| &**node)));
            eks.node_groups.insert(name, group);
        }
    }
}
