//! Traces the needed flows without a run, and finds those that a route or a rule closes.

use super::needed_flows::{Flows, Necessity, NeededFlow, Purpose, needed_flows};
use super::vpc::{SiteId, Target, Vpc};
use crate::model::Model;
use crate::objects::VpcFacts;
use crate::plan::{Change, Cluster, Network};
use crate::record::trace::BlockReason;
use crate::spec::Spec;

/// A flow that the cluster needs and does not have.
#[derive(Clone, Debug)]
pub struct ClosedFlow {
    /// The nodes, the workload or the control plane that needs it.
    pub user: String,
    /// The flow's destination.
    pub purpose: Purpose,
    /// How certain it is that the cluster needs the flow.
    pub necessity: Necessity,
    /// What closes it. A missing rule names one security group at each end, so that it holds in every zone.
    pub reason: BlockReason,
}

impl ClosedFlow {
    /// Returns whether `flows` has a flow with the same user and purpose.
    fn is_among(&self, flows: &[ClosedFlow]) -> bool {
        flows.iter().any(|flow| flow.user == self.user && flow.purpose == self.purpose)
    }

    /// Notes that the flow is only closed or needed under `assumption`. An optional flow stays optional.
    fn add_assumption(&mut self, assumption: &'static str) {
        self.necessity = self.necessity.max(Necessity::Assumed(assumption));
    }
}

/// Returns the closed flows of a model at the start of a run.
pub fn closed_flows(model: &Model) -> Vec<ClosedFlow> {
    let facts = &model.objects.vpc;
    let closed_in = |vpc: &Vpc| find_closed(needed_flows(model, vpc), vpc, facts);
    let mut closed = closed_in(&Vpc::with_hosts(&model.cluster, &[], &[], facts));
    // A flow that the scenario opens later is closed on purpose.
    if !closed.is_empty()
        && let Some(vpc) = vpc_after_changes(model)
    {
        let still_closed = closed_in(&vpc);
        for flow in closed.iter_mut().filter(|flow| !flow.is_among(&still_closed)) {
            flow.necessity = Necessity::Optional;
        }
    }
    // The nodes of a cluster dump are running, so they have some egress, which the input may not show.
    if !model.objects.nodes.is_empty() {
        for flow in closed.iter_mut().filter(|flow| matches!(flow.purpose, Purpose::Api | Purpose::Aws(_))) {
            flow.add_assumption("the running nodes use no proxy or shared endpoint");
        }
    }
    if let Some(vpc) = vpc_without_assumed_cluster_group(model) {
        let mut possibly_closed = closed_in(&vpc);
        possibly_closed.retain(|flow| !flow.is_among(&closed));
        for flow in &mut possibly_closed {
            flow.add_assumption("the nodes lack the cluster security group");
        }
        closed.extend(possibly_closed);
    }
    closed
}

/// Returns the closed flows of a cluster whose workloads are unknown.
pub fn closed_flows_of_nodes(cluster: &Cluster, facts: &VpcFacts) -> Vec<ClosedFlow> {
    let vpc = Vpc::with_hosts(cluster, &[], &[], facts);
    let classes = 0..cluster.node_groups.len() + cluster.fargate_profiles.len();
    let used = classes.filter(|class| cluster.node_groups.get(*class).is_none_or(|group| group.desired > 0));
    find_closed(Flows::of_nodes(cluster, &vpc, used.collect()).all, &vpc, facts)
}

/// Traces each of `flows` through the routes and security rules, and returns those that are blocked.
fn find_closed(flows: Vec<NeededFlow>, vpc: &Vpc, facts: &VpcFacts) -> Vec<ClosedFlow> {
    let has_assumed_groups = |site| vpc.class_of(site).is_some_and(|class| facts.assumed_members.contains(&class));
    let mut closed = Vec::new();
    for NeededFlow { user, purpose, necessity, from, to } in flows {
        let Some(mut reason) = vpc.trace_connection(from, to).closed else { continue };
        let source_groups = vpc.security_groups_of(from);
        let destination_groups = vpc.security_groups_at(to);
        name_one_group_at_each_end(&mut reason, vpc, source_groups, &destination_groups);
        let blocking_groups: &[usize] = match reason {
            BlockReason::NoRuleInbound { .. } => &destination_groups,
            BlockReason::NoRuleOutbound { .. } => source_groups,
            _ => &[],
        };
        let is_end_assumed =
            has_assumed_groups(from) || matches!(to, Target::Host(site, _) if has_assumed_groups(site));
        let mut flow = ClosedFlow { user, purpose, necessity, reason };
        if blocking_groups.iter().any(|group| is_end_assumed || facts.incomplete_groups.contains(group)) {
            flow.add_assumption("no security group or rule outside the input allows it");
        }
        closed.push(flow);
    }
    closed
}

/// Rewrites a missing rule in terms of security groups instead of address ranges, so that it holds in every zone.
fn name_one_group_at_each_end(reason: &mut BlockReason, vpc: &Vpc, source: &[usize], destination: &[usize]) {
    // The first group is the cluster security group if an end has it, and so never one that is only assumed.
    let first_name =
        |groups: &[usize]| groups.iter().min().map(|group| vpc.network().security_groups[*group].name.clone());
    let (groups, peer, own_end, peer_end) = match reason {
        BlockReason::NoRuleInbound { groups, source: peer, .. } => (groups, peer, destination, source),
        BlockReason::NoRuleOutbound { groups, to: peer, .. } => (groups, peer, source, destination),
        _ => return,
    };
    *groups = first_name(own_end).unwrap_or_default();
    if let Some(name) = first_name(peer_end) {
        *peer = name;
    }
}

/// Returns the VPC after the scenario's changes of rules and endpoint access, if it has any.
fn vpc_after_changes(model: &Model) -> Option<Vpc> {
    let mut cluster = model.cluster.clone();
    for change in Spec::of(model).planned_changes() {
        match change {
            Change::EndpointAccess { access } => cluster.network.access = access.clone(),
            Change::SecurityRule { group, rule, allow: true } => {
                cluster.network.security_groups[*group].inbound.push(rule.clone())
            }
            _ => {}
        }
    }
    (cluster.network != model.cluster.network).then(|| Vpc::with_hosts(&cluster, &[], &[], &model.objects.vpc))
}

/// Nodes whose security groups are unknown get the cluster security group, which opens everything. A launch template
/// may leave it out, as that of terraform-aws-eks does. Returns that VPC, if the other groups would let a kubelet work.
fn vpc_without_assumed_cluster_group(model: &Model) -> Option<Vpc> {
    let facts = &model.objects.vpc;
    let first = *facts.assumed_members.first()?;
    let mut cluster = model.cluster.clone();
    for member in &facts.assumed_members {
        cluster.node_groups.get_mut(*member)?.security_groups.retain(|group| *group != Network::CLUSTER_GROUP);
    }
    if cluster.node_groups[first].security_groups.is_empty() || cluster.node_groups[first].subnets.is_empty() {
        return None;
    }
    let vpc = Vpc::with_hosts(&cluster, &[], &[], facts);
    let site = vpc.nodes(first, 0);
    let kubelet = vpc.trace_connection(SiteId::CONTROL_PLANE, Target::Host(site, Network::KUBELET_PORT));
    (kubelet.closed.is_none() && vpc.can_nodes_join(model, first, cluster.node_groups[first].zones[0])).then_some(vpc)
}
