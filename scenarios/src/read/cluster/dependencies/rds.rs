//! RDS instances, Multi-AZ clusters and Aurora clusters.
//!
//! Source: the RDS API reference, data types DBInstance, DBCluster and DBClusterMember.

use super::{DependencyCandidate, Object, distinct_zones, non_blank_text, read_host_names, read_zone};
use sim_eks::objects::DependencyKind;
use sim_kernel::{CompactSort, SortedMap};

/// Instances and clusters by their identifiers.
#[derive(Debug, Default)]
pub(super) struct Rds {
    instances: SortedMap<String, DbInstance>,
    clusters: SortedMap<String, DbCluster>,
}

#[derive(Debug)]
struct DbInstance {
    /// The dependency that this instance becomes if it belongs to no DB cluster.
    candidate: DependencyCandidate,
    /// The identifier and kind of the instance's cluster.
    cluster: Option<(String, DependencyKind)>,
}

#[derive(Debug)]
struct DbCluster {
    /// The dependency that this DB cluster becomes. It does not include the zones of the cluster's instances yet.
    candidate: DependencyCandidate,
    /// The instance identifiers: first the writer, if it is known, then the readers by promotion tier.
    members: Vec<String>,
    has_writer: bool,
    is_multi_az: bool,
}

impl Rds {
    pub fn import_instance(&mut self, item: Object<'_>) -> Option<()> {
        let name = non_blank_text(item, &["DBInstanceIdentifier"])?;
        let is_multi_az = item.boolean(&["MultiAZ"]) == Some(true);
        let kind = if is_multi_az { DependencyKind::RdsMultiAz } else { DependencyKind::Rds };
        let mut candidate = DependencyCandidate::new(item.line(), &name, kind);
        candidate.primary_zone = read_zone(item, "AvailabilityZone");
        let standby = read_zone(item, "SecondaryAvailabilityZone")
            .filter(|standby| candidate.primary_zone.as_ref() != Some(standby));
        candidate.standby_zones.extend(is_multi_az.then_some(standby));
        candidate.possible_zones = distinct_zones(
            item.items(&["DBSubnetGroup", "Subnets"])
                .map(|subnet| non_blank_text(subnet, &["SubnetAvailabilityZone", "Name"])),
        );
        candidate.hosts = read_host_names(item, &[&["Endpoint", "Address"], &["ListenerEndpoint", "Address"]]);
        candidate.vpc = non_blank_text(item, &["DBSubnetGroup", "VpcId"]);
        candidate.read_status(item, "DBInstanceStatus");
        let cluster = non_blank_text(item, &["DBClusterIdentifier"]).map(|cluster| (cluster, kind_of_cluster(item)));
        self.instances.insert(name, DbInstance { candidate, cluster });
        Some(())
    }

    pub fn import_cluster(&mut self, item: Object<'_>) -> Option<()> {
        let name = non_blank_text(item, &["DBClusterIdentifier"])?;
        let mut candidate = DependencyCandidate::new(item.line(), &name, kind_of_cluster(item));
        candidate.possible_zones = distinct_zones(item.text_list(&["AvailabilityZones"]).into_iter().map(Some));
        candidate.hosts = read_host_names(item, &[&["Endpoint"], &["ReaderEndpoint"]]);
        candidate.hosts.extend(item.text_list(&["CustomEndpoints"]).iter().map(|host| host.to_ascii_lowercase()));
        let member = |member: Object<'_>| {
            let is_reader = member.boolean(&["IsClusterWriter"]) != Some(true);
            Some((
                is_reader,
                member.unsigned_integer(&["PromotionTier"]),
                non_blank_text(member, &["DBInstanceIdentifier"])?,
            ))
        };
        let mut members: Vec<_> = item.items(&["DBClusterMembers"]).filter_map(member).collect();
        members.compact_sort();
        candidate.read_status(item, "Status");
        candidate.is_imported_only_if_called |= members.is_empty();
        let has_writer = members.first().is_some_and(|(is_reader, ..)| !is_reader);
        let (members, is_multi_az) = (members.into_iter().map(|(.., name)| name).collect(), item.boolean(&["MultiAZ"]));
        self.clusters
            .insert(name, DbCluster { candidate, members, has_writer, is_multi_az: is_multi_az == Some(true) });
        Some(())
    }

    pub fn into_candidates(mut self) -> Vec<DependencyCandidate> {
        self.add_undescribed_clusters();
        let standalone = self.instances.values().filter(|instance| instance.cluster.is_none());
        let mut all: Vec<DependencyCandidate> = standalone.map(|instance| instance.candidate.clone()).collect();
        for cluster in self.clusters.values() {
            let members: Vec<Option<&DependencyCandidate>> = cluster
                .members
                .iter()
                .map(|name| self.instances.get(name).map(|instance| &instance.candidate))
                .collect();
            let combined = cluster.candidate_with_member_zones(&members);
            let nodes = members
                .iter()
                .flatten()
                .map(|it| combined.for_single_instance(&it.name, it.primary_zone.clone(), it.hosts.clone()));
            all.extend(nodes.collect::<Vec<_>>());
            all.push(combined);
        }
        all
    }

    /// Adds each DB cluster that an instance refers to but that the input does not describe. The writer instance of
    /// such a cluster is unknown.
    fn add_undescribed_clusters(&mut self) {
        for (name, DbInstance { candidate, cluster }) in &self.instances {
            let Some((id, kind)) = cluster else { continue };
            let cluster = self.clusters.entry(id.clone()).or_insert_with(|| {
                let mut combined = DependencyCandidate::new(candidate.line, id, *kind);
                combined.hosts = candidate.hosts.iter().flat_map(|host| endpoints_of_cluster(id, host)).collect();
                combined.is_imported_only_if_called = candidate.is_imported_only_if_called;
                DbCluster { candidate: combined, members: Vec::new(), has_writer: false, is_multi_az: false }
            });
            if !cluster.members.contains(name) {
                cluster.members.push(name.clone());
            }
        }
    }
}

impl DbCluster {
    /// Returns the [`DependencyCandidate`] for this DB cluster, with the zones of its instances filled in. An entry of
    /// `members` is `None` if the input does not describe that instance.
    fn candidate_with_member_zones(&self, members: &[Option<&DependencyCandidate>]) -> DependencyCandidate {
        let mut combined = self.candidate.clone();
        let zones: Vec<Option<String>> =
            members.iter().map(|member| member.and_then(|it| it.primary_zone.clone())).collect();
        let are_known = !zones.is_empty() && zones.iter().all(Option::is_some);
        combined.vpc = members.iter().flatten().find_map(|member| member.vpc.clone());
        if are_known {
            combined.possible_zones = distinct_zones(zones.clone());
        }
        if self.has_writer {
            (combined.primary_zone, combined.standby_zones) = (zones[0].clone(), zones[1..].to_vec());
        } else {
            combined.standby_zones = vec![None; zones.len().saturating_sub(1)];
        }
        // The cluster is not Multi-AZ, so a replica whose zone is unknown may be in the writer's zone. Do not count
        // such a replica as a standby.
        if !are_known && !self.is_multi_az {
            combined.standby_zones.retain(Option::is_some);
        }
        combined
    }
}

/// Returns the kind of a cluster. DocumentDB and Neptune share Aurora's architecture and API.
fn kind_of_cluster(item: Object<'_>) -> DependencyKind {
    match item.text(&["Engine"]) {
        Some("mysql" | "postgres") => DependencyKind::RdsMultiAzCluster,
        _ => DependencyKind::Aurora,
    }
}

/// Derives the cluster endpoints, such as `CLUSTER.cluster-ID.REGION.rds.amazonaws.com`, from an instance endpoint
/// `NAME.ID.REGION.rds.amazonaws.com`.
fn endpoints_of_cluster(cluster: &str, instance: &str) -> Vec<String> {
    let Some((_, rest)) = instance.split_once('.') else { return Vec::new() };
    ["cluster", "cluster-ro"].map(|kind| format!("{}.{kind}-{rest}", cluster.to_ascii_lowercase())).into()
}
