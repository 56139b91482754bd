//! Databases and caches, from the output of `aws rds` and `aws elasticache`.
//!
//! [`rds`] and [`elasticache`] convert the responses into candidates: databases and caches that may become entries in
//! the scenario's `dependencies`. [`workload_links`] matches the candidates' endpoints with the host names in workload
//! configuration, and writes the scenario's `dependencies` and `calls`.
//!
//! # Which databases are imported
//!
//! If a workload's configuration contains an endpoint's hostname, directly or through an ExternalName Service, ekssim
//! guesses one call per request and marks it as a guess. Only the hostname is read from a URL.
//!
//! Stopped databases and those in other VPCs are ignored unless a workload refers to them. A dependency with the same
//! name as a workload gets the suffix `-db` or `-cache`. The endpoint of a single replica or node becomes a dependency
//! without a standby. An endpoint that no file describes causes a warning until `[[dependencies]]` lists a database or
//! cache for each such endpoint. So does a host of MemoryDB, DAX, MSK, OpenSearch Service, Amazon MQ or Redshift.

mod elasticache;
mod rds;
mod workload_links;

use super::Object;
use crate::read::status::{self, Failure};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use sim_eks::objects::{DependencyKind, DiagnosticKind};
use sim_kernel::SortedSet;
pub(crate) use workload_links::{DependencyCandidates, ExternalHost};

/// The databases and caches imported so far.
#[derive(Debug, Default)]
pub(super) struct Dependencies {
    rds: rds::Rds,
    elasticache: elasticache::ElastiCache,
}

/// A database, a cache or a cache shard that may become an entry in the scenario's `dependencies`.
#[derive(Clone, Debug)]
struct DependencyCandidate {
    line: Line,
    name: String,
    kind: DependencyKind,
    /// The zone of the primary instance, if known.
    primary_zone: Option<String>,
    /// The zone of each standby instance, if known.
    standby_zones: Vec<Option<String>>,
    /// The zones in which the primary or a standby may run. They are used when the actual zone of an instance is
    /// unknown.
    possible_zones: Vec<String>,
    /// The endpoint host names, in lowercase. All shards of a cache share the configuration endpoint.
    hosts: Vec<String>,
    vpc: Option<String>,
    /// Whether this database or cache is imported only if a workload's configuration refers to one of `hosts`.
    is_imported_only_if_called: bool,
    failure: Option<Failure>,
}

/// The top-level keys of the supported responses.
const RESPONSE_KEYS: [&str; 6] =
    ["DBInstances", "DBClusters", "ReplicationGroups", "CacheClusters", "ServerlessCaches", "CacheSubnetGroups"];

impl Dependencies {
    /// Imports an RDS or ElastiCache response. Returns false for any other object.
    pub fn import_response(&mut self, output: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
        let Some(list) = RESPONSE_KEYS.into_iter().find(|list| output.get(&[list]).is_some()) else { return false };
        let mut warn = |line, text: &str| diagnostics.warn(DiagnosticKind::MissingInput, line, list, text);
        if ["Marker", "NextToken"].iter().any(|key| non_blank_text(output, &[key]).is_some()) {
            warn(output.line(), "this is only one page of the list; run the command without --max-items");
        }
        for item in output.items(&[list]) {
            let taken = match list {
                "DBInstances" => self.rds.import_instance(item),
                "DBClusters" => self.rds.import_cluster(item),
                "ReplicationGroups" => self.elasticache.import_replication_group(item),
                "CacheClusters" => self.elasticache.import_cache_cluster(item),
                "ServerlessCaches" => self.elasticache.import_serverless_cache(item),
                _ => self.elasticache.import_subnet_group(item),
            };
            if taken.is_none() {
                warn(item.line(), "an item has no identifier and is ignored");
            }
        }
        true
    }

    /// Returns all imported databases and caches as candidates for the scenario's `dependencies`. `vpc` is the ID of
    /// the cluster's VPC.
    pub fn finish(self, vpc: Option<String>, diagnostics: &mut Diagnostics) -> DependencyCandidates {
        let mut all = self.rds.into_candidates();
        all.extend(self.elasticache.into_candidates(diagnostics));
        DependencyCandidates::new(all, vpc)
    }
}

impl DependencyCandidate {
    /// Creates a candidate for a database or cache with an unknown zone and no standby.
    fn new(line: Line, name: &str, kind: DependencyKind) -> DependencyCandidate {
        let (zone, standbys, zones, hosts, vpc) = Default::default();
        DependencyCandidate {
            line,
            name: name.to_owned(),
            kind,
            primary_zone: zone,
            standby_zones: standbys,
            possible_zones: zones,
            hosts,
            vpc,
            is_imported_only_if_called: false,
            failure: None,
        }
    }

    fn read_status(&mut self, item: Object<'_>, field: &str) {
        self.failure = status::of_database(item.node, field);
        self.is_imported_only_if_called = self.failure.as_ref().is_some_and(|it| it.kind == DiagnosticKind::NotServing);
    }

    /// Creates a separate [`DependencyCandidate`] for one instance of this replicated database or cache. That candidate
    /// has no standby, because a workload that connects to the instance's own endpoint gets no failover.
    fn for_single_instance(&self, name: &str, zone: Option<String>, hosts: Vec<String>) -> DependencyCandidate {
        let kind = if self.kind == DependencyKind::RdsMultiAzCluster { DependencyKind::Rds } else { self.kind };
        DependencyCandidate {
            primary_zone: zone,
            hosts,
            vpc: self.vpc.clone(),
            failure: self.failure.clone(),
            is_imported_only_if_called: true,
            ..DependencyCandidate::new(self.line, name, kind)
        }
    }
}

/// Returns the string at a path, unless it is blank.
fn non_blank_text(item: Object<'_>, path: &[&str]) -> Option<String> {
    item.text(path).filter(|text| !text.trim().is_empty()).map(str::to_owned)
}

/// Returns the zone name under `key`, or `None` for `Multiple`, which ElastiCache reports for a multi-zone cluster.
fn read_zone(item: Object<'_>, key: &str) -> Option<String> {
    non_blank_text(item, &[key]).filter(|zone| zone != "Multiple")
}

/// Returns the host names at the given paths, in lowercase.
fn read_host_names(item: Object<'_>, paths: &[&[&str]]) -> Vec<String> {
    paths.iter().filter_map(|path| non_blank_text(item, path)).map(|host| host.to_ascii_lowercase()).collect()
}

/// Returns the known zones, sorted and without duplicates.
fn distinct_zones(zones: impl IntoIterator<Item = Option<String>>) -> Vec<String> {
    zones.into_iter().flatten().collect::<SortedSet<_>>().into_iter().collect()
}
