//! Collects what a cluster can be judged without: its Auto Scaling groups, EKS's insights, the account's quotas, its
//! EFS file systems and its zonal autoshift.
//! They need permissions that an older policy lacks, so what is refused counts as not measured.

use super::Collector;
use super::aws::{AwsCli, write_resource_file};
use super::cli_call::CliCall;
use crate::cli::exit::Failure;
use serde_json::{Value, json};

/// The display name of each resource type, with the JSON key of its list.
pub const OPTIONAL_RESOURCES: [(&str, &str); 5] = [
    ("Auto Scaling groups", "AutoScalingGroups"),
    ("insights", "insights"),
    ("quotas", "Quotas"),
    ("file systems", "FileSystems"),
    ("zonal autoshift", "managedResources"),
];
/// The services whose quotas can limit a cluster.
const QUOTA_SERVICES: [&str; 6] = ["ec2", "ebs", "eks", "elasticloadbalancing", "fargate", "vpc"];

/// Returns the calls for each of [`OPTIONAL_RESOURCES`].
pub fn calls(aws: &AwsCli<'_>, cluster: &str) -> [Vec<CliCall>; 5] {
    let filter = format!("Name=tag-key,Values=kubernetes.io/cluster/{cluster},k8s.io/cluster-autoscaler/{cluster}");
    let quotas = |service| aws.build_call(&["service-quotas", "list-service-quotas", "--service-code", service]);
    [
        vec![aws.build_call(&["autoscaling", "describe-auto-scaling-groups", "--filters", &filter])],
        vec![aws.build_call(&["eks", "list-insights", "--cluster-name", cluster])],
        QUOTA_SERVICES.map(quotas).into(),
        vec![aws.build_call(&["efs", "describe-file-systems"])],
        vec![aws.build_call(&["arc-zonal-shift", "list-managed-resources"])],
    ]
}

pub fn collect(aws: &AwsCli<'_>, cluster: &str, collector: &mut Collector) -> Result<(), Failure> {
    for ((label, key), calls) in OPTIONAL_RESOURCES.into_iter().zip(calls(aws, cluster)) {
        let mut items: Vec<Value> = Vec::new();
        for call in calls {
            match call.run(collector.timeout) {
                Ok(output) => {
                    let listed = output[key].as_array().or(output["items"].as_array());
                    items.extend(listed.into_iter().flatten().filter(|it| is_relevant(it, cluster)).cloned())
                }
                Err(problem) => {
                    collector.record_not_measured(label.to_owned(), &problem.reason(call.program), &call);
                    break;
                }
            }
        }
        if !items.is_empty() {
            let count = items.len();
            write_resource_file(label, vec![json!({ key: items })], count, collector)?;
        }
    }
    Ok(())
}

/// EC2 has over a thousand quotas, and only those on running instances limit a cluster.
fn is_relevant(item: &Value, cluster: &str) -> bool {
    if let Some(arn) = item["arn"].as_str() {
        return arn.ends_with(&format!(":cluster/{cluster}"));
    }
    let name = item["QuotaName"].as_str().unwrap_or_default();
    item["ServiceCode"] != "ec2" || name.starts_with("Running On-Demand ") || name.ends_with("Spot Instance Requests")
}
