//! Databases and caches, from the output of `aws rds` and `aws elasticache`.
//!
//! ```text
//!   describe-db-*  --rds---------\
//!   describe-*     --elasticache--> candidates --links, with the host names of workloads--> dependencies, calls
//! ```

mod elasticache;
mod links;
mod rds;

use super::Object;
use crate::diagnostics::{Diagnostics, Remark};
use crate::scenario::tree::Line;
pub(crate) use links::{Candidates, ExternalHost};
use sim_eks::objects::DependencyKind;

/// What the files say about databases and caches so far.
#[derive(Debug, Default)]
pub(super) struct Dependencies {
    rds: rds::Rds,
    elasticache: elasticache::ElastiCache,
}

/// A database, a cache or a shard that may become a dependency.
#[derive(Clone, Debug)]
struct Candidate {
    line: Line,
    name: String,
    kind: DependencyKind,
    /// The zone of the primary.
    zone: Option<String>,
    /// The zone of each standby.
    standbys: Vec<Option<String>>,
    /// The zones that its instances are in, for those whose zone is not known.
    zones: Vec<String>,
    /// The host names that lead to it, in lower case. Shards share theirs.
    hosts: Vec<String>,
    vpc: Option<String>,
    /// Whether it matters only if a workload names one of its hosts.
    needs_caller: bool,
}

/// The key of each list.
const LISTS: [&str; 6] =
    ["DBInstances", "DBClusters", "ReplicationGroups", "CacheClusters", "ServerlessCaches", "CacheSubnetGroups"];

impl Dependencies {
    /// Takes a list. Returns false for any other object.
    pub fn take_output(&mut self, output: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
        let Some(list) = LISTS.into_iter().find(|list| output.get(&[list]).is_some()) else { return false };
        let mut warn =
            |line, text: &str| diagnostics.warnings.push(Remark { line, about: list.into(), text: text.into() });
        if ["Marker", "NextToken"].iter().any(|key| text(output, &[key]).is_some()) {
            warn(output.line(), "this is only one page of the list; run the command without --max-items");
        }
        for item in output.items(&[list]) {
            let taken = match list {
                "DBInstances" => self.rds.take_instance(item),
                "DBClusters" => self.rds.take_cluster(item),
                "ReplicationGroups" => self.elasticache.take_replication_group(item),
                "CacheClusters" => self.elasticache.take_cache_cluster(item),
                "ServerlessCaches" => self.elasticache.take_serverless_cache(item),
                _ => self.elasticache.take_subnet_group(item),
            };
            if taken.is_none() {
                warn(item.line(), "an item has no identifier and is ignored");
            }
        }
        true
    }

    /// Everything that was described. `vpc` is that of the cluster.
    pub fn finish(self, vpc: Option<String>, diagnostics: &mut Diagnostics) -> Candidates {
        let mut all = self.rds.candidates();
        all.extend(self.elasticache.candidates(diagnostics));
        Candidates::new(all, vpc)
    }
}

impl Candidate {
    /// One without a standby, whose zone is not known.
    fn new(line: Line, name: &str, kind: DependencyKind) -> Candidate {
        let (zone, standbys, zones, hosts, vpc) = Default::default();
        Candidate { line, name: name.to_owned(), kind, zone, standbys, zones, hosts, vpc, needs_caller: false }
    }

    /// One node of a replicated service, for a workload that names that node's own endpoint, which never fails over.
    fn of_node(&self, name: &str, zone: Option<String>, hosts: Vec<String>) -> Candidate {
        let kind = if self.kind == DependencyKind::RdsMultiAzCluster { DependencyKind::Rds } else { self.kind };
        Candidate { zone, hosts, vpc: self.vpc.clone(), needs_caller: true, ..Candidate::new(self.line, name, kind) }
    }
}

/// A text that is not empty.
fn text(item: Object<'_>, path: &[&str]) -> Option<String> {
    item.text(path).filter(|text| !text.trim().is_empty()).map(str::to_owned)
}

/// The name of a zone. ElastiCache writes `Multiple` for a cluster in several.
fn zone(item: Object<'_>, key: &str) -> Option<String> {
    text(item, &[key]).filter(|zone| zone != "Multiple")
}

/// The host names at some paths.
fn hosts(item: Object<'_>, paths: &[&[&str]]) -> Vec<String> {
    paths.iter().filter_map(|path| text(item, path)).map(|host| host.to_ascii_lowercase()).collect()
}

/// The distinct zones among some.
fn distinct(zones: impl IntoIterator<Item = Option<String>>) -> Vec<String> {
    zones.into_iter().flatten().collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

/// Whether a status says that the resource serves nothing, and is not about to.
fn is_retired(status: Option<&str>) -> bool {
    matches!(status, Some("stopped" | "stopping" | "deleting" | "deleted" | "failed" | "create-failed"))
}
