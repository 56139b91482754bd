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
    /// What it leads to.
    pub purpose: Purpose,
    /// How sure the harm is.
    pub necessity: Necessity,
    /// What closes it. A missing rule names one security group at each end, so that it holds in every zone.
    pub reason: BlockReason,
}

/// Returns the closed flows of a model at the start of a run.
pub fn closed_flows(model: &Model) -> Vec<ClosedFlow> {
    let facts = &model.objects.vpc;
    let vpc = Vpc::with_hosts(&model.cluster, &[], &[], facts);
    let mut closed = trace_all(needed_flows(model, &vpc), &vpc, facts);
    if !closed.is_empty()
        && let Some(changed) = after_changes(model)
    {
        let lasting = trace_all(needed_flows(model, &changed), &changed, facts);
        for flow in &mut closed {
            if !lasting.iter().any(|it| (&it.user, &it.purpose) == (&flow.user, &flow.purpose)) {
                flow.necessity = Necessity::Optional;
            }
        }
    }
    // What runs in a dump has some way out, which the input may not show.
    for flow in closed.iter_mut().filter(|it| matches!(it.purpose, Purpose::Api | Purpose::Aws(_))) {
        if !model.objects.nodes.is_empty() {
            flow.necessity =
                flow.necessity.max(Necessity::Assumed("the running nodes use no proxy or shared endpoint"));
        }
    }
    if let Some(other) = without_assumed_cluster_group(model) {
        let mut doubtful = trace_all(needed_flows(model, &other), &other, facts);
        doubtful.retain(|flow| !closed.iter().any(|it| (&it.user, &it.purpose) == (&flow.user, &flow.purpose)));
        for flow in &mut doubtful {
            flow.necessity = flow.necessity.max(Necessity::Assumed("the nodes lack the cluster security group"));
        }
        closed.extend(doubtful);
    }
    closed
}

/// Returns the closed flows of a cluster whose workloads are unknown.
pub fn closed_flows_of_nodes(cluster: &Cluster, facts: &VpcFacts) -> Vec<ClosedFlow> {
    let vpc = Vpc::with_hosts(cluster, &[], &[], facts);
    let classes = 0..cluster.node_groups.len() + cluster.fargate_profiles.len();
    let used = classes.filter(|class| cluster.node_groups.get(*class).is_none_or(|group| group.desired > 0));
    trace_all(Flows::of_nodes(cluster, &vpc, used.collect()).all, &vpc, facts)
}

fn trace_all(flows: Vec<NeededFlow>, vpc: &Vpc, facts: &VpcFacts) -> Vec<ClosedFlow> {
    let mut closed = Vec::new();
    for NeededFlow { user, purpose, mut necessity, from, to } in flows {
        let Some(mut reason) = vpc.trace_connection(from, to).closed else { continue };
        let ends = [vpc.security_groups_of(from), &vpc.security_groups_at(to)];
        // The first group is the cluster security group if an end has it, and so never one that is only assumed.
        let [near, far] =
            ends.map(|groups| groups.iter().min().map(|it| vpc.network().security_groups[*it].name.clone()));
        let mut filtering: &[usize] = &[];
        match &mut reason {
            BlockReason::NoRuleInbound { groups, source, .. } => {
                (*groups, *source, filtering) = (far.unwrap_or_default(), near.unwrap_or(source.clone()), ends[1])
            }
            BlockReason::NoRuleOutbound { groups, to, .. } => {
                (*groups, *to, filtering) = (near.unwrap_or_default(), far.unwrap_or(to.clone()), ends[0])
            }
            _ => {}
        }
        let is_guess = |site| facts.assumed_members.contains(&vpc.class_of(site).unwrap_or(usize::MAX));
        let has_guess = is_guess(from) || matches!(to, Target::Host(site, _) if is_guess(site));
        if filtering.iter().any(|it| has_guess || facts.incomplete_groups.contains(it)) {
            necessity = necessity.max(Necessity::Assumed("no security group or rule outside the input allows it"));
        }
        closed.push(ClosedFlow { user, purpose, necessity, reason });
    }
    closed
}

/// Returns the VPC after the scenario's changes of rules and endpoint access, if it has any.
fn after_changes(model: &Model) -> Option<Vpc> {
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

/// Nodes whose security groups are unknown get the cluster security group, which opens everything. A launch template may
/// leave it out, as that of terraform-aws-eks does. Returns that VPC, if the other groups would let a kubelet work.
fn without_assumed_cluster_group(model: &Model) -> Option<Vpc> {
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
