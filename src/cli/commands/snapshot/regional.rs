//! Collects RDS databases, ElastiCache caches and load balancers. Their APIs cannot filter by VPC, so the snapshot saves
//! all of them in the region. The importer later ignores those that the cluster does not use.

use super::Collector;
use super::aws::{AwsCli, write_resource_file};
use super::cli_call::CliCall;
use crate::cli::exit::Failure;

/// The resource types to list, each as its display name, its AWS CLI subcommand, and the JSON key of the list in the
/// output.
pub const REGIONAL_RESOURCES: [(&str, &[&str], &str); 8] = [
    ("RDS instances", &["rds", "describe-db-instances"], "DBInstances"),
    ("RDS clusters", &["rds", "describe-db-clusters"], "DBClusters"),
    ("cache replication groups", &["elasticache", "describe-replication-groups"], "ReplicationGroups"),
    ("cache clusters", &["elasticache", "describe-cache-clusters", "--show-cache-node-info"], "CacheClusters"),
    ("cache subnet groups", &["elasticache", "describe-cache-subnet-groups"], "CacheSubnetGroups"),
    ("serverless caches", &["elasticache", "describe-serverless-caches"], "ServerlessCaches"),
    ("load balancers", &["elbv2", "describe-load-balancers"], "LoadBalancers"),
    ("target groups", &["elbv2", "describe-target-groups"], "TargetGroups"),
];

pub fn list_calls(aws: &AwsCli<'_>) -> [CliCall; 8] {
    REGIONAL_RESOURCES.map(|(_, words, _)| aws.build_call(words))
}

pub fn collect(aws: &AwsCli<'_>, collector: &mut Collector) -> Result<(), Failure> {
    for ((resource, _, key), call) in REGIONAL_RESOURCES.into_iter().zip(list_calls(aws)) {
        match call.run(collector.timeout) {
            Ok(output) => {
                let count = output[key].as_array().map_or(0, Vec::len);
                if count > 0 {
                    write_resource_file(resource, vec![output], count, collector)?;
                }
            }
            Err(problem) => collector.record_failure(resource, &call, problem)?,
        }
    }
    Ok(())
}
