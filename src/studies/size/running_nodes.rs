//! The nodes that actually run when a candidate cluster size is simulated, and their utilization. The nodes are counted
//! before the fault, and again at their peak.

use super::capacity_check::{CapacityCheck, node_pool_limit};
use super::groups::{format_instance_types, is_autoscaled};
use super::ip_addresses::{POD_IP_ADDRESSES_LABEL, format_address_count, slots_without_address};
use super::peak_load::{net_usage_above_requests, usage_above_requests};
use super::rejection_reason::{Rejection, RejectionReason, Resource, format_name_list, format_percent};
use crate::runs::trial::Trial;
use reports::{Cell, Column, Detail, Row};
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::quantity::counted;
use sim_eks::record::NodeGroupUse;
use sim_eks::spec::Spec;
use sim_kernel::{CompactSort, SortedSet};
use sim_study::Unit;

/// The nodes that ran in the simulation of one candidate size.
pub(super) struct RunningNodes<'r> {
    model: &'r Model,
    /// The nodes and resource requests of each node group, taken from the run that had the most nodes before the fault,
    /// or from the median one of those with a detailed record if [`has_chance_scale_ups`].
    /// The exception is each group's `peak` node count, which is the maximum over all runs with a detailed record.
    groups: Vec<NodeGroupUse>,
    /// The highest number of Ready nodes in any run, excluding Fargate nodes.
    pub peak_count: u32,
    /// Whether some nodes have fewer IP addresses than their `maxPods`. The allocatable pods in `groups` count only the
    /// pods that can get an address.
    is_ip_limited: bool,
}

/// The requested and allocatable amounts of one resource.
struct Utilization {
    resource: Resource,
    requested: i64,
    allocatable: i64,
}

impl Utilization {
    /// Returns the resource with the highest utilization across `groups`. `excess` is added to the requests. It is the
    /// amount of each resource that the pods use beyond their requests.
    fn highest(groups: &[&NodeGroupUse], excess: [i64; 4]) -> Option<Utilization> {
        let usage_of = |resource: Resource| Utilization {
            resource,
            requested: groups
                .iter()
                .map(|group| group.requested[resource as usize])
                .fold(excess[resource as usize], i64::saturating_add),
            allocatable: groups.iter().map(|group| group.allocatable[resource as usize]).sum(),
        };
        let present = Resource::ALL.into_iter().map(usage_of).filter(|usage| usage.allocatable > 0);
        present.max_by(|a, b| a.fraction().total_cmp(&b.fraction()))
    }

    fn fraction(&self) -> f64 {
        self.requested as f64 / self.allocatable as f64
    }
}

/// Returns whether an HPA follows random requests. It then asks for more pods than usual in a few runs, and any size
/// without much free capacity gets another node in those. Only a zonal fault leaves several detailed records to tell
/// such runs from the usual ones.
pub(super) fn has_chance_scale_ups(model: &Model) -> bool {
    model.has_traffic() && Spec::of(model).workloads().any(|workload| workload.has_hpa())
}

impl<'r> RunningNodes<'r> {
    /// Collects the nodes from a trial's records. Returns `None` if the cluster has no steady state before the fault.
    pub fn of(trial: &'r Trial) -> Option<RunningNodes<'r>> {
        let records = || trial.records.iter().chain(trial.other_zones.iter().flat_map(|zone| &zone.records));
        let runs = || records().filter_map(|record| Some(&record.details.baseline.as_ref()?.node_groups));
        let mut by_node_count = Vec::from_iter(runs());
        by_node_count.compact_sort_by_key(|groups| groups.iter().map(NodeGroupUse::nodes).sum::<u32>());
        let median = by_node_count.get(by_node_count.len() / 2);
        let mut groups = if has_chance_scale_ups(&trial.model) { median } else { by_node_count.last() }?.to_vec();
        let mut is_ip_limited = false;
        for (index, group) in groups.iter_mut().enumerate() {
            let unusable = slots_without_address(&trial.model, index, group);
            group.allocatable[Resource::Pods as usize] -= unusable;
            is_ip_limited |= unusable > 0;
            group.peak = runs().filter_map(|groups| Some(groups.get(index)?.peak)).fold(0, u32::max);
        }
        let findings = std::iter::once(&trial.findings).chain(trial.other_zones.iter().map(|zone| &zone.findings));
        let peaks = findings.filter_map(|findings| findings.total.iter().find(|it| it.name == "nodes.peak")?.range);
        let ready = peaks.map(|[_, max_ready]| max_ready as u32).fold(0, u32::max);
        // A group's peak includes failed instances that have not been replaced yet, so cap it at the peak number of
        // Ready nodes.
        groups.iter_mut().for_each(|group| group.peak = group.peak.min(ready).max(group.nodes()));
        let peak = ready.min(groups.iter().map(|group| group.peak).sum());
        Some(RunningNodes { model: &trial.model, groups, peak_count: peak, is_ip_limited })
    }

    /// Returns the number of nodes before the fault.
    pub fn count_before_fault(&self) -> u32 {
        self.groups.iter().map(NodeGroupUse::nodes).sum()
    }

    /// Returns the number of nodes in `groups` before the fault.
    pub fn count_in_groups(&self, groups: &[usize]) -> u32 {
        groups.iter().filter_map(|index| self.groups.get(*index)).map(NodeGroupUse::nodes).sum()
    }

    /// Returns the zone's name if all nodes run in a single zone.
    pub fn only_zone(&self) -> Option<&str> {
        let zones: SortedSet<&str> = self.groups.iter().flat_map(|group| group.zones.keys()).map(|it| &**it).collect();
        zones.first().copied().filter(|_| zones.len() == 1)
    }

    /// Describes the number of running nodes, and the minimum and maximum size or the limits of each autoscaled group.
    pub fn describe(&self) -> String {
        let scaled =
            self.groups_with_usage().filter(|(_, group, _)| group.pool.is_some() || is_autoscaled(self.model, group));
        let bounds: Vec<String> = scaled
            .filter(|(_, _, used)| used.peak > 0)
            .map(|(index, group, used)| match group.pool {
                Some(_) => format!(
                    "NodePool {} runs {} ({})",
                    group.name,
                    format_instance_counts(used),
                    self.describe_pool_limits(index)
                ),
                None => format!(
                    "Node group {} scales from a minimum of {} to a maximum of {}",
                    group.name, group.min, group.max
                ),
            })
            .collect();
        let counts =
            format!("{} before the fault, and up to {} at the peak", self.count_before_fault(), self.peak_count);
        match bounds.len() {
            0 => counts,
            1 | 2 => format!("{counts}. {}", bounds.join(". ")),
            groups => format!("{counts}. The table lists the minimum and maximum of the {groups} autoscaled groups"),
        }
    }

    /// Returns the resource with the highest utilization, and a description of that utilization. If the node groups
    /// have different instance types, the description also names the most utilized group.
    pub fn most_utilized_resource(&self) -> Option<(Resource, String)> {
        let in_use: Vec<&NodeGroupUse> = self.groups.iter().filter(|group| group.nodes() > 0).collect();
        let [cpu, memory] = usage_above_requests(self.model);
        let excess = [cpu, memory, 0, 0];
        let all = Utilization::highest(&in_use, excess)?;
        let all = self.volume_utilization().filter(|volumes| volumes.fraction() > all.fraction()).unwrap_or(all);
        let (resource, percentage) = (all.resource, format_percent(all.fraction()));
        let [allocatable, spare] =
            [all.allocatable, all.allocatable - all.requested].map(|it| resource.format_amount(it));
        let mut text = match excess.get(resource as usize).copied().unwrap_or(0) {
            _ if resource == Resource::Pods && self.is_ip_limited => {
                let spare = format_address_count((all.allocatable - all.requested).max(0));
                format!(
                    "{POD_IP_ADDRESSES_LABEL} limit the nodes to {} pods, which leaves {spare} free",
                    all.allocatable
                )
            }
            0 => format!("{} use {percentage} of {allocatable}, which leaves {spare} free", resource.name()),
            _ if all.requested > all.allocatable => format!(
                "{} take {percentage} of {allocatable}, so some pods rely on what others request but do not use",
                resource.name_including_usage()
            ),
            _ => {
                format!(
                    "{} take {percentage} of {allocatable}, which leaves {spare} free",
                    resource.name_including_usage()
                )
            }
        };
        let each = in_use.iter().filter_map(|group| Some((&group.name, Utilization::highest(&[group], [0; 4])?)));
        let (name, fullest_usage) = each.max_by(|(_, a), (_, b)| a.fraction().total_cmp(&b.fraction()))?;
        if in_use.windows(2).any(|pair| pair[0].types.keys().ne(pair[1].types.keys())) {
            let (resource, percentage) = (fullest_usage.resource.name(), format_percent(fullest_usage.fraction()));
            text.push_str(&format!(". The fullest group is {name}, with {resource} at {percentage}"));
        }
        Some((resource, text))
    }

    /// Returns the use of volume attachments in the node groups that can run pods with EBS volumes.
    fn volume_utilization(&self) -> Option<Utilization> {
        let check = CapacityCheck::of(self.model);
        let (requested, kinds) = check.volume_demand();
        let groups: SortedSet<usize> = kinds.iter().map(|kind| check.capacity.nodes[*kind].group).collect();
        let nodes = self.count_in_groups(&Vec::from_iter(groups));
        let allocatable = i64::from(nodes) * self.model.parameters.volumes.per_node as i64;
        (allocatable > 0).then_some(Utilization { resource: Resource::Volumes, requested, allocatable })
    }

    /// Returns a reason to reject the candidate if its running nodes cannot cover the pods' measured peak usage. A
    /// workload without measurements is assumed to use what it requests.
    ///
    /// The check in `capacity_check` misses this case, because it assumes that an autoscaler adds any missing nodes.
    /// But an autoscaler adds nodes only for requests, not for usage.
    pub fn rejection_reason_for_peak_usage(&self) -> Option<RejectionReason> {
        let [cpu, memory] = net_usage_above_requests(self.model).map(|excess| excess.max(0));
        let excess = [cpu, memory, 0, 0];
        let usage = Utilization::highest(&Vec::from_iter(&self.groups), excess)?;
        let resource = usage.resource;
        (excess[resource as usize] > 0 && usage.requested > usage.allocatable).then(|| {
            let [needed, available] = [usage.requested, usage.allocatable].map(|amount| resource.format_amount(amount));
            let text = format!(
                "the pods need {needed}, but the nodes that run for their requests have {available}. Autoscalers add no \
                 nodes for usage above requests"
            );
            RejectionReason::new(if resource == Resource::Cpu { Rejection::CpuUse } else { Rejection::MemoryUse }, text)
        })
    }

    /// Returns a table with a row for each node group and NodePool. The table has no rows if the cluster has only one
    /// group.
    pub fn table(&self) -> Detail {
        let columns = [
            ("instance_type", "type"),
            ("minimum", "minimum"),
            ("maximum", "maximum"),
            ("nodes_before", "before"),
            ("nodes_peak", "peak"),
            ("cpu_requested", "CPU requested"),
            ("memory_requested", "memory requested"),
        ];
        let count = |nodes: u32| Cell::figure(Unit::Count, nodes.into(), nodes.to_string());
        let row = |(index, group, used): (usize, &NodeGroup, &NodeGroupUse)| {
            let requested = |kind: usize| match used.requested[kind] as f64 / used.allocatable[kind] as f64 {
                fraction if fraction.is_finite() => Cell::figure(Unit::Share, fraction, format_percent(fraction)),
                _ => Cell::words(""),
            };
            let bounds = match group.pool {
                Some(_) => [
                    Cell::words(format_instance_counts(used)),
                    Cell::words(""),
                    Cell::words(self.describe_pool_limits(index)),
                ],
                None => [Cell::words(format_instance_types(group)), count(group.min), count(group.max)],
            };
            let cells = bounds.into_iter().chain([count(used.nodes()), count(used.peak), requested(0), requested(1)]);
            Row { name: group.name.clone(), cells: cells.collect(), is_minor: used.peak == 0, ..Row::default() }
        };
        Detail {
            heading: "node group".to_owned(),
            columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
            rows: self.groups_with_usage().filter(|_| self.groups.len() > 1).map(row).collect(),
        }
    }

    /// Returns the node groups as JSON. For the groups whose index is in `resized`, the desired size includes the nodes
    /// that an autoscaler has added.
    pub fn json(&self, resized: &[usize]) -> Value {
        let group = |(index, group, used): (usize, &NodeGroup, &NodeGroupUse)| {
            let is_group = group.pool.is_none();
            let desired = if resized.contains(&index) { group.desired.max(used.nodes()) } else { group.desired };
            json!({
                "name": group.name,
                "min": is_group.then_some(group.min),
                "desired": is_group.then_some(desired),
                "max": is_group.then_some(group.max),
                "cpu_limit": node_pool_limit(self.model, index, Resource::Cpu).map(|milli| milli / 1000),
                "nodes_before": used.nodes(),
                "nodes_peak": used.peak,
                "instance_types": used.types,
            })
        };
        self.groups_with_usage().map(group).collect()
    }

    fn groups_with_usage(&self) -> impl Iterator<Item = (usize, &NodeGroup, &NodeGroupUse)> {
        let pairs = self.model.cluster.node_groups.iter().zip(&self.groups).enumerate();
        pairs.map(|(index, (group, used))| (index, group, used))
    }

    /// Describes the limits of a NodePool.
    fn describe_pool_limits(&self, pool: usize) -> String {
        let settings = self.model.objects.node_autoscaling.pools.get(&self.groups[pool].name);
        if let Some(replicas) = settings.and_then(|settings| settings.replicas) {
            return format!("static, replicas {replicas}");
        }
        let amounts =
            Resource::ALL.into_iter().filter_map(|it| Some(it.format_amount(node_pool_limit(self.model, pool, it)?)));
        let nodes = settings.and_then(|settings| settings.node_limit).map(|nodes| counted(nodes as usize, "node"));
        match amounts.chain(nodes).collect::<Vec<_>>() {
            limits if limits.is_empty() => "no limits".to_owned(),
            limits => format!("limited to {}", format_name_list(&limits)),
        }
    }
}

/// Formats the nodes as `2 × c6i.large and 1 × m6i.large`.
fn format_instance_counts(used: &NodeGroupUse) -> String {
    let types: Vec<String> = used.types.iter().map(|(name, nodes)| format!("{nodes} × {name}")).collect();
    if types.is_empty() { "no nodes".to_owned() } else { format_name_list(&types) }
}
