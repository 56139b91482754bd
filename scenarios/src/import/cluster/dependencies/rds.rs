//! RDS instances, Multi-AZ clusters and Aurora clusters.
//!
//! Source: the RDS API reference, data types DBInstance, DBCluster and DBClusterMember.

use super::{Candidate, Object, distinct, hosts, is_retired, text, zone};
use sim_eks::objects::DependencyKind;
use std::collections::BTreeMap;

/// Instances and clusters by their identifiers.
#[derive(Debug, Default)]
pub(super) struct Rds {
    instances: BTreeMap<String, Instance>,
    clusters: BTreeMap<String, Cluster>,
}

#[derive(Debug)]
struct Instance {
    /// As it is on its own.
    own: Candidate,
    /// The cluster that it is a member of, and the kind of that.
    cluster: Option<(String, DependencyKind)>,
}

#[derive(Debug)]
struct Cluster {
    /// Without its instances.
    own: Candidate,
    /// The writer, if it is known, then the readers in the order of promotion.
    members: Vec<String>,
    has_writer: bool,
    is_multi_az: bool,
}

impl Rds {
    pub fn take_instance(&mut self, item: Object<'_>) -> Option<()> {
        let name = text(item, &["DBInstanceIdentifier"])?;
        let is_multi_az = item.flag(&["MultiAZ"]) == Some(true);
        let kind = if is_multi_az { DependencyKind::RdsMultiAz } else { DependencyKind::Rds };
        let mut own = Candidate::new(item.line(), &name, kind);
        own.zone = zone(item, "AvailabilityZone");
        let standby = zone(item, "SecondaryAvailabilityZone").filter(|standby| own.zone.as_ref() != Some(standby));
        own.standbys.extend(is_multi_az.then_some(standby));
        own.zones = distinct(
            item.items(&["DBSubnetGroup", "Subnets"]).map(|subnet| text(subnet, &["SubnetAvailabilityZone", "Name"])),
        );
        own.hosts = hosts(item, &[&["Endpoint", "Address"], &["ListenerEndpoint", "Address"]]);
        own.vpc = text(item, &["DBSubnetGroup", "VpcId"]);
        own.needs_caller = is_retired(item.text(&["DBInstanceStatus"]));
        let cluster = text(item, &["DBClusterIdentifier"]).map(|cluster| (cluster, kind_of_cluster(item)));
        self.instances.insert(name, Instance { own, cluster });
        Some(())
    }

    pub fn take_cluster(&mut self, item: Object<'_>) -> Option<()> {
        let name = text(item, &["DBClusterIdentifier"])?;
        let mut own = Candidate::new(item.line(), &name, kind_of_cluster(item));
        own.zones = distinct(item.texts(&["AvailabilityZones"]).into_iter().map(Some));
        own.hosts = hosts(item, &[&["Endpoint"], &["ReaderEndpoint"]]);
        own.hosts.extend(item.texts(&["CustomEndpoints"]).iter().map(|host| host.to_ascii_lowercase()));
        let member = |member: Object<'_>| {
            let is_reader = member.flag(&["IsClusterWriter"]) != Some(true);
            Some((is_reader, member.count(&["PromotionTier"]), text(member, &["DBInstanceIdentifier"])?))
        };
        let mut members: Vec<_> = item.items(&["DBClusterMembers"]).filter_map(member).collect();
        members.sort();
        own.needs_caller = is_retired(item.text(&["Status"])) || members.is_empty();
        let has_writer = members.first().is_some_and(|(is_reader, ..)| !is_reader);
        let (members, is_multi_az) = (members.into_iter().map(|(.., name)| name).collect(), item.flag(&["MultiAZ"]));
        self.clusters.insert(name, Cluster { own, members, has_writer, is_multi_az: is_multi_az == Some(true) });
        Some(())
    }

    pub fn candidates(mut self) -> Vec<Candidate> {
        self.infer_clusters();
        let alone = self.instances.values().filter(|instance| instance.cluster.is_none());
        let mut all: Vec<Candidate> = alone.map(|instance| instance.own.clone()).collect();
        for cluster in self.clusters.values() {
            let members: Vec<Option<&Candidate>> =
                cluster.members.iter().map(|name| self.instances.get(name).map(|instance| &instance.own)).collect();
            let whole = cluster.with_members(&members);
            let nodes = members.iter().flatten().map(|it| whole.of_node(&it.name, it.zone.clone(), it.hosts.clone()));
            all.extend(nodes.collect::<Vec<_>>());
            all.push(whole);
        }
        all
    }

    /// Makes up the clusters that only their instances tell of. Which of those is the writer stays unknown.
    fn infer_clusters(&mut self) {
        for (name, Instance { own, cluster }) in &self.instances {
            let Some((id, kind)) = cluster else { continue };
            let cluster = self.clusters.entry(id.clone()).or_insert_with(|| {
                let mut whole = Candidate::new(own.line, id, *kind);
                whole.hosts = own.hosts.iter().flat_map(|host| endpoints_of_cluster(id, host)).collect();
                whole.needs_caller = own.needs_caller;
                Cluster { own: whole, members: Vec::new(), has_writer: false, is_multi_az: false }
            });
            if !cluster.members.contains(name) {
                cluster.members.push(name.clone());
            }
        }
    }
}

impl Cluster {
    /// `members` has the description of each member, where a file gives it.
    fn with_members(&self, members: &[Option<&Candidate>]) -> Candidate {
        let mut whole = self.own.clone();
        let zones: Vec<Option<String>> = members.iter().map(|member| member.and_then(|it| it.zone.clone())).collect();
        let are_known = !zones.is_empty() && zones.iter().all(Option::is_some);
        whole.vpc = members.iter().flatten().find_map(|member| member.vpc.clone());
        if are_known {
            whole.zones = distinct(zones.clone());
        }
        if self.has_writer {
            (whole.zone, whole.standbys) = (zones[0].clone(), zones[1..].to_vec());
        } else {
            whole.standbys = vec![None; zones.len().saturating_sub(1)];
        }
        // Replicas that may all be in the writer's zone must not be drawn into another one.
        if !are_known && !self.is_multi_az {
            whole.standbys.retain(Option::is_some);
        }
        whole
    }
}

/// DocumentDB and Neptune share Aurora's architecture and API.
fn kind_of_cluster(item: Object<'_>) -> DependencyKind {
    match item.text(&["Engine"]) {
        Some("mysql" | "postgres") => DependencyKind::RdsMultiAzCluster,
        _ => DependencyKind::Aurora,
    }
}

/// An instance `NAME.ID.REGION.rds.amazonaws.com` has its cluster at `CLUSTER.cluster-ID.REGION.rds.amazonaws.com`.
fn endpoints_of_cluster(cluster: &str, instance: &str) -> Vec<String> {
    let Some((_, rest)) = instance.split_once('.') else { return Vec::new() };
    ["cluster", "cluster-ro"].map(|kind| format!("{}.{kind}-{rest}", cluster.to_ascii_lowercase())).into()
}
