//! Imports ElastiCache replication groups, single clusters and serverless caches. Each shard or Memcached node becomes
//! a separate [`DependencyCandidate`] for the scenario's `dependencies`.
//!
//! Source: the ElastiCache API reference, data types ReplicationGroup, NodeGroup, CacheCluster and ServerlessCache.

use super::{DependencyCandidate, Object, distinct_zones, non_blank_text, read_host_names, read_zone};
use crate::tables::diagnostics::Diagnostics;
use sim_eks::objects::{DependencyKind, DiagnosticKind};
use sim_kernel::SortedMap;

/// The ElastiCache resources, by name.
#[derive(Debug, Default)]
pub(super) struct ElastiCache {
    replication_groups: SortedMap<String, Vec<DependencyCandidate>>,
    clusters: SortedMap<String, CacheCluster>,
    serverless_caches: SortedMap<String, DependencyCandidate>,
    /// The VPC of each subnet group.
    vpc_by_subnet_group: SortedMap<String, String>,
}

#[derive(Debug)]
struct CacheCluster {
    nodes: Vec<DependencyCandidate>,
    replication_group: Option<String>,
    subnet_group: Option<String>,
}

/// The maximum number of nodes in an ElastiCache cluster.
const NODES_MAX: u64 = 500;

impl ElastiCache {
    pub fn import_replication_group(&mut self, item: Object<'_>) -> Option<()> {
        let name = non_blank_text(item, &["ReplicationGroupId"])?;
        let mut base = DependencyCandidate::new(item.line(), &name, DependencyKind::Elasticache);
        base.hosts = read_host_names(item, &[&["ConfigurationEndpoint", "Address"]]);
        base.read_status(item, "Status");
        let has_automatic_failover = item.text(&["AutomaticFailover"]) == Some("enabled");
        let shards: Vec<Object<'_>> = item.items(&["NodeGroups"]).collect();
        let mut all = Vec::new();
        for (number, shard) in (1..).zip(&shards) {
            let id = non_blank_text(*shard, &["NodeGroupId"]).unwrap_or_else(|| format!("{number:04}"));
            let name = if shards.len() > 1 { format!("{name}-{id}") } else { name.clone() };
            all.extend(read_shard(*shard, DependencyCandidate { name, ..base.clone() }, has_automatic_failover));
        }
        all.extend(shards.is_empty().then_some(base));
        self.replication_groups.insert(name, all);
        Some(())
    }

    pub fn import_cache_cluster(&mut self, item: Object<'_>) -> Option<()> {
        let name = non_blank_text(item, &["CacheClusterId"])?;
        let mut base = DependencyCandidate::new(item.line(), &name, DependencyKind::Elasticache);
        base.primary_zone = read_zone(item, "PreferredAvailabilityZone");
        base.hosts = read_host_names(item, &[&["ConfigurationEndpoint", "Address"]]);
        base.read_status(item, "CacheClusterStatus");
        // The response lists the nodes only if the command was run with `--show-cache-node-info`.
        let listed: Vec<Object<'_>> = item.items(&["CacheNodes"]).collect();
        let count =
            (item.unsigned_integer(&["NumCacheNodes"]).unwrap_or(1).clamp(1, NODES_MAX) as usize).max(listed.len());
        let node = |index: usize| {
            let mut node = base.clone();
            if count > 1 {
                node.name = format!("{name}-{:04}", index + 1);
            }
            if let Some(&listed) = listed.get(index) {
                node.primary_zone = read_zone(listed, "CustomerAvailabilityZone").or(node.primary_zone);
                node.hosts.extend(read_host_names(listed, &[&["Endpoint", "Address"]]));
            }
            node
        };
        let cluster = CacheCluster {
            nodes: (0..count).map(node).collect(),
            replication_group: non_blank_text(item, &["ReplicationGroupId"]),
            subnet_group: non_blank_text(item, &["CacheSubnetGroupName"]),
        };
        self.clusters.insert(name, cluster);
        Some(())
    }

    /// Imports a serverless cache. Zone faults do not affect a serverless cache, so it is added to the scenario only if
    /// a workload calls it.
    pub fn import_serverless_cache(&mut self, item: Object<'_>) -> Option<()> {
        let name = non_blank_text(item, &["ServerlessCacheName"])?;
        let hosts = read_host_names(item, &[&["Endpoint", "Address"], &["ReaderEndpoint", "Address"]]);
        let cache = DependencyCandidate::new(item.line(), &name, DependencyKind::Regional);
        self.serverless_caches.insert(name, DependencyCandidate { hosts, is_imported_only_if_called: true, ..cache });
        Some(())
    }

    pub fn import_subnet_group(&mut self, item: Object<'_>) -> Option<()> {
        let name = non_blank_text(item, &["CacheSubnetGroupName"])?;
        self.vpc_by_subnet_group.extend(non_blank_text(item, &["VpcId"]).map(|vpc| (name, vpc)));
        Some(())
    }

    pub fn into_candidates(mut self, diagnostics: &mut Diagnostics) -> Vec<DependencyCandidate> {
        let (mut all, mut undescribed) = (Vec::new(), SortedMap::<String, DependencyCandidate>::new());
        for CacheCluster { mut nodes, replication_group, subnet_group } in self.clusters.into_values() {
            let vpc = subnet_group.and_then(|name| self.vpc_by_subnet_group.get(&name).cloned());
            nodes.iter_mut().for_each(|node| node.vpc.clone_from(&vpc));
            let Some(name) = replication_group else {
                all.extend(nodes);
                continue;
            };
            if let Some(group) = self.replication_groups.get_mut(&name) {
                group.iter_mut().for_each(|shard| shard.vpc = vpc.clone().or(shard.vpc.take()));
                continue;
            }
            let base = DependencyCandidate {
                vpc,
                ..DependencyCandidate::new(nodes[0].line, &name, DependencyKind::Elasticache)
            };
            let group = undescribed.entry(name).or_insert(base);
            group.possible_zones =
                distinct_zones(group.possible_zones.iter().cloned().map(Some).chain([nodes[0].primary_zone.clone()]));
            group.hosts.append(&mut nodes[0].hosts);
        }
        if let Some(first) = undescribed.values().next() {
            let text = format!(
                "the replication group {} is not in the input, so automatic failover is assumed to be off; add the \
                 output of aws elasticache describe-replication-groups",
                first.name
            );
            diagnostics.warn(DiagnosticKind::Assumption, first.line, "CacheClusters", text);
        }
        all.extend(self.replication_groups.into_values().flatten());
        all.into_iter().chain(undescribed.into_values()).chain(self.serverless_caches.into_values()).collect()
    }
}

/// Returns one [`DependencyCandidate`] for a shard and one for each of the shard's nodes. In cluster mode, the AWS
/// response does not say which node is the primary, so the primary's zone stays unknown.
fn read_shard(
    item: Object<'_>,
    mut shard: DependencyCandidate,
    has_automatic_failover: bool,
) -> Vec<DependencyCandidate> {
    shard.hosts.extend(read_host_names(item, &[&["PrimaryEndpoint", "Address"], &["ReaderEndpoint", "Address"]]));
    let (mut nodes, mut zones, mut primary) = (Vec::new(), Vec::new(), None);
    for member in item.items(&["NodeGroupMembers"]) {
        if member.text(&["CurrentRole"]) == Some("primary") {
            primary = Some(zones.len());
        }
        let member_zone = read_zone(member, "PreferredAvailabilityZone");
        let member_hosts = read_host_names(member, &[&["ReadEndpoint", "Address"]]);
        nodes.extend(
            non_blank_text(member, &["CacheClusterId"])
                .map(|name| shard.for_single_instance(&name, member_zone.clone(), member_hosts)),
        );
        zones.push(member_zone);
    }
    shard.possible_zones = distinct_zones(zones.clone());
    match primary {
        Some(index) => (shard.primary_zone, shard.standby_zones) = (zones.remove(index), zones),
        None => shard.standby_zones = vec![None; zones.len().saturating_sub(1)],
    }
    if !has_automatic_failover {
        shard.standby_zones.clear();
    }
    nodes.push(shard);
    nodes
}
