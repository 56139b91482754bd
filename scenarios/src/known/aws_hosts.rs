//! Recognizes the host names of the AWS services whose instances run in zones, so that one zone can stop them.

/// The end of the name of every S3 Express One Zone bucket.
pub(crate) const ONE_ZONE_BUCKET_SUFFIX: &str = "--x-s3";

/// A service of AWS, as its host names show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ZonalService {
    /// The DNS label that stands beside the Region.
    label: &'static str,
    pub is_cache: bool,
    /// The commands of the AWS CLI whose output describes it. It is empty if the importer reads none.
    pub commands: &'static str,
}

const fn service(label: &'static str, is_cache: bool, commands: &'static str) -> ZonalService {
    ZonalService { label, is_cache, commands }
}

/// RDS, ElastiCache, MemoryDB, DAX, MSK, OpenSearch Service, Amazon MQ, DocumentDB, Neptune and Redshift.
const SERVICES: [ZonalService; 10] = [
    service("rds", false, "aws rds describe-db-instances and describe-db-clusters"),
    service(
        "cache",
        true,
        "aws elasticache describe-replication-groups, describe-cache-clusters --show-cache-node-info or describe-serverless-caches",
    ),
    service("memorydb", true, ""),
    service("dax-clusters", true, ""),
    service("kafka", false, ""),
    service("es", false, ""),
    service("mq", false, ""),
    service("docdb", false, "aws docdb describe-db-instances and describe-db-clusters"),
    service("neptune", false, ""),
    service("redshift", false, ""),
];

/// Returns the service that owns a host. Such a name is no secret, unlike other words in a pod's configuration.
pub(crate) fn zonal_service_of(host: &str) -> Option<ZonalService> {
    let is_name = host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
    let rest = [".amazonaws.com", ".amazonaws.com.cn", ".on.aws"].iter().find_map(|it| host.strip_suffix(it))?;
    // Without a resource's name in front, it is the service's own API.
    let labels: Vec<&str> = rest.rsplit('.').take(3).collect();
    SERVICES.into_iter().find(|it| is_name && labels.len() == 3 && labels[..2].contains(&it.label))
}
