//! Copies and digests of a model that do not pay for the offerings of its NodePools, which number in the thousands.

use super::Model;
use crate::plan::{Cluster, NodeGroup, Offering, Plan};
use sim_kernel::{Digest, SimTime};

impl Model {
    /// Returns a copy of the model whose node groups have only their first offering. Offering IDs are not valid in it.
    pub(crate) fn without_further_offerings(&self) -> Model {
        let Model { plan, objects, variant_objects, collection, diagnostics, memo } = self;
        let plan = Plan {
            cluster: cluster_without_further_offerings(&plan.cluster),
            scenario: plan.scenario.clone(),
            title: plan.title.clone(),
            question: plan.question.clone(),
            creation: plan.creation.clone(),
            deployments: plan.deployments.clone(),
            pod_trace: plan.pod_trace.clone(),
            clients: plan.clients.clone(),
            workloads: plan.workloads.clone(),
            webhooks: plan.webhooks.clone(),
            autoscaler: plan.autoscaler.clone(),
            capacity_buffers: plan.capacity_buffers.clone(),
            traffic: plan.traffic.clone(),
            steps: plan.steps.clone(),
            stop_conditions: plan.stop_conditions.clone(),
            objectives: plan.objectives.clone(),
            parameters: plan.parameters.clone(),
            settings: plan.settings.clone(),
            notes: plan.notes.clone(),
            base: plan.base.clone(),
            variants: plan.variants.clone(),
            ..*plan
        };
        let (objects, variant_objects) = (objects.clone(), variant_objects.clone());
        Model {
            plan,
            objects,
            variant_objects,
            collection: *collection,
            diagnostics: diagnostics.clone(),
            memo: memo.clone(),
        }
    }

    /// Returns a digest that distinguishes the same models as [`Model::hash`], and is faster to compute. Its value may
    /// change in any release.
    pub fn cache_key(&self) -> Digest {
        let mut digest = self.without_further_offerings().hash();
        for (index, group) in self.cluster.node_groups.iter().enumerate() {
            for offering in &group.offerings {
                let Offering {
                    instance_type,
                    spot,
                    allocatable,
                    max_pods,
                    gpus,
                    max_enis,
                    ipv4_per_eni,
                    arm,
                    usd_per_hour,
                    spot_share,
                } = offering;
                let size = (allocatable.milli_cpu, allocatable.memory_mib, max_pods, gpus, max_enis, ipv4_per_eni);
                let price = (usd_per_hour.hashable(), spot_share.map(f64::to_bits));
                digest.record_event(SimTime::ZERO, &(index, instance_type, spot, arm, size, price));
            }
        }
        digest
    }
}

fn cluster_without_further_offerings(cluster: &Cluster) -> Cluster {
    let group = |group: &NodeGroup| NodeGroup {
        offerings: group.offerings.iter().take(1).cloned().collect(),
        name: group.name.clone(),
        zones: group.zones.clone(),
        subnets: group.subnets.clone(),
        security_groups: group.security_groups.clone(),
        labels: group.labels.clone(),
        taints: group.taints.clone(),
        pool: group.pool.clone(),
        ..*group
    };
    Cluster {
        node_groups: cluster.node_groups.iter().map(group).collect(),
        name: cluster.name.clone(),
        region: cluster.region.clone(),
        zones: cluster.zones.clone(),
        fargate_profiles: cluster.fargate_profiles.clone(),
        daemon_sets: cluster.daemon_sets.clone(),
        network: cluster.network.clone(),
        ..*cluster
    }
}
