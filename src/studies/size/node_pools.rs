//! Sizes Karpenter NodePools. They launch nodes on demand and have no node count to choose, so the only options are
//! higher limits and a capacity buffer.

use super::capacity_check::{CapacityCheck, node_pool_limit};
use super::config_edits::ConfigEdits;
use super::rejection_reason::{Resource, format_name_list};
use super::size_sequence::peak_replicas;
use crate::studies::shared::Source;
use crate::studies::shared::settings::quote_path_segment;
use scenarios::audience::is_application;
use scenarios::{Request, place_of_pool_key};
use sim_eks::spec::Spec;

/// The capacity buffers to test, in percent of each workload's pods.
pub(super) const BUFFER_PERCENTAGES: [u32; 3] = [25, 50, 100];
/// A NodePool limit is raised to this multiple of the pods' peak requests. The value is an assumption that covers three
/// effects. Failed nodes count toward the limit until they are terminated, a capacity buffer may double the pods, and
/// nodes are never completely full.
const LIMIT_HEADROOM_FACTOR: i64 = 3;

/// The NodePools that are sized.
pub(super) struct NodePoolSizer<'p> {
    capacity_check: &'p CapacityCheck<'p>,
    pools: Vec<usize>,
}

impl<'p> NodePoolSizer<'p> {
    /// Selects the NodePools among the `chosen` groups, except for static NodePools, which have a fixed number of
    /// replicas.
    pub fn new(capacity_check: &'p CapacityCheck<'p>, chosen: &[usize]) -> NodePoolSizer<'p> {
        let model = capacity_check.model;
        let is_dynamic = |index: &usize| Spec::of(model).is_dynamic_node_pool(&model.cluster.node_groups[*index]);
        NodePoolSizer { capacity_check, pools: chosen.iter().copied().filter(is_dynamic).collect() }
    }

    /// Returns the changes that raise the NodePool limits. A limit is raised only if it could keep the NodePool from
    /// launching the nodes that the scenario needs.
    pub fn changes_to_raise_limits(&self, source: &Source<'_>, scenario: &str) -> ConfigEdits {
        let (model, capacity) = (self.capacity_check.model, &self.capacity_check.capacity);
        let (replicas, mut changes) = (peak_replicas(self.capacity_check), ConfigEdits::default());
        let request =
            Request { scenario: Source::scenario_behind(scenario), cluster: source.cluster, sets: &[], still: false };
        for &pool in &self.pools {
            let name = &model.cluster.node_groups[pool].name;
            let requested = |resource: Resource| {
                let needs = self.workloads_on(&[pool]).into_iter().map(|workload| {
                    capacity.pods[workload].needs[resource as usize].saturating_mul(replicas[workload].into())
                });
                needs.fold(0, i64::saturating_add)
            };
            let mut raise = |key: &str, field: &str, unit: &str, [old, new]: [i64; 2]| {
                let new = new.min(1_000_000);
                if old < new {
                    let place = place_of_pool_key(&request, source.extras, name, key);
                    let place = place.map(|place| format!("{place}: ")).unwrap_or_default();
                    changes.sets.push(format!("node_pools.{}.{key}={new}{unit}", quote_path_segment(name)));
                    changes
                        .display_lines
                        .push(format!("{place}limits.{field} of NodePool {name} {old}{unit} → {new}{unit}"));
                }
            };
            let limits = [
                (Resource::Cpu, "cpu_limit", "cpu", "", 1000),
                (Resource::Memory, "memory_limit", "memory", "Gi", 1024),
                (Resource::Gpus, "gpu_limit", "nvidia.com/gpu", "", 1),
            ];
            for (resource, key, field, unit, scale) in limits {
                if let Some(limit) = node_pool_limit(model, pool, resource) {
                    let whole_units = requested(resource).saturating_add(scale - 1) / scale;
                    raise(key, field, unit, [limit / scale, whole_units.saturating_mul(LIMIT_HEADROOM_FACTOR)]);
                }
            }
            if let Some(limit) = model.objects.node_autoscaling.pools.get(name).and_then(|it| it.node_limit) {
                let limit = i64::try_from(limit).unwrap_or(i64::MAX);
                let new = limit.max(1).saturating_mul(LIMIT_HEADROOM_FACTOR).min(requested(Resource::Pods) * 2);
                raise("node_limit", "nodes", "", [limit, new]);
            }
        }
        changes
    }

    /// Returns the changes that add a CapacityBuffer for each application on the NodePools. Returns `None` if the
    /// cluster already has capacity buffers, or if it uses EKS Auto Mode, which does not support them.
    pub fn changes_to_add_buffers(&self, percent: u32) -> Option<ConfigEdits> {
        let model = self.capacity_check.model;
        let mut workloads = self.workloads_on(&self.pools);
        workloads.retain(|index| {
            let is_autoscaler = model.autoscaler.as_ref().is_some_and(|it| it.deployment == Some(*index));
            let pods = &self.capacity_check.capacity.pods[*index];
            is_application(model, *index) && pods.replicas > 0 && !pods.has_volume && !is_autoscaler
        });
        if workloads.is_empty() || model.has_auto_mode() || !model.capacity_buffers.is_empty() {
            return None;
        }
        let names: Vec<String> = workloads.into_iter().map(|index| model.workload_full_name(index)).collect();
        let table =
            |(number, name)| format!("{{ name = \"spare-{number}\", deployment = {name:?}, percentage = {percent} }}");
        let tables: Vec<String> = (1_u32..).zip(&names).map(table).collect();
        let each = if names.len() > 1 { "each of " } else { "" };
        Some(ConfigEdits {
            sets: vec![format!("capacity_buffers=[{}]", tables.join(", "))],
            display_lines: vec![format!(
                "add a CapacityBuffer with percentage: {percent} for {each}{}",
                format_name_list(&names)
            )],
        })
    }

    fn workloads_on(&self, pools: &[usize]) -> Vec<usize> {
        let capacity = &self.capacity_check.capacity;
        let runs_there = |kind: &usize| pools.contains(&capacity.nodes[*kind].group);
        (0..capacity.pods.len()).filter(|workload| capacity.pods[*workload].fits.iter().any(runs_there)).collect()
    }
}
