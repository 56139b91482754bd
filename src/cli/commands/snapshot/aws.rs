//! Collects the EKS cluster, its VPC, and the databases, caches and load balancers of its region. The AWS CLI handles
//! pagination.

use super::cli_call::{CallError, CliCall};
use super::target_cluster::{TargetCluster, eks_host};
use super::{Collector, optional, regional};
use crate::cli::arguments::parse_aws_name;
use crate::cli::exit::Failure;
use scenarios::redact::Redactor;
use serde_json::Value;

/// A type of EKS resource, such as node groups. One AWS CLI call lists the names, and one further call describes each
/// resource.
struct EksResourceType {
    display_name: &'static str,
    list_subcommand: &'static str,
    /// The JSON key under which the `list` subcommand returns the resource names.
    names_key: &'static str,
    describe_subcommand: &'static str,
    name_option: &'static str,
    /// If set, only the resource with this name is described. Otherwise, all listed resources are.
    name_filter: Option<&'static str>,
}

const EKS_RESOURCES: [EksResourceType; 3] = [
    EksResourceType {
        display_name: "node groups",
        list_subcommand: "list-nodegroups",
        names_key: "nodegroups",
        describe_subcommand: "describe-nodegroup",
        name_option: "--nodegroup-name",
        name_filter: None,
    },
    EksResourceType {
        display_name: "Fargate profiles",
        list_subcommand: "list-fargate-profiles",
        names_key: "fargateProfileNames",
        describe_subcommand: "describe-fargate-profile",
        name_option: "--fargate-profile-name",
        name_filter: None,
    },
    // Only the VPC CNI add-on is described. The settings of other add-ons are visible in their workloads, and their
    // configuration can contain secrets.
    EksResourceType {
        display_name: "add-ons",
        list_subcommand: "list-addons",
        names_key: "addons",
        describe_subcommand: "describe-addon",
        name_option: "--addon-name",
        name_filter: Some("vpc-cni"),
    },
];

/// The resource types to collect from the VPC. Each has its display name, its `aws ec2` subcommand, that subcommand's
/// filter option, and the JSON key of the list in the output.
const VPC_RESOURCES: [(&str, &str, &str, &str); 6] = [
    ("VPCs", "describe-vpcs", "--filters", "Vpcs"),
    ("subnets", "describe-subnets", "--filters", "Subnets"),
    ("route tables", "describe-route-tables", "--filters", "RouteTables"),
    ("NAT gateways", "describe-nat-gateways", "--filter", "NatGateways"),
    ("VPC endpoints", "describe-vpc-endpoints", "--filters", "VpcEndpoints"),
    ("security groups", "describe-security-groups", "--filters", "SecurityGroups"),
];

const CLUSTER: &str = "cluster";
const ALL_RESOURCES_LABEL: &str = "all AWS resources";

fn file_name(label: &str) -> String {
    format!("aws-{}.json", label.to_lowercase().replace(' ', "-"))
}

pub fn file_names() -> impl Iterator<Item = String> {
    let all = EKS_RESOURCES.iter().map(|resource| resource.display_name).chain(VPC_RESOURCES.map(|(label, ..)| label));
    all.chain(regional::REGIONAL_RESOURCES.map(|(label, ..)| label))
        .chain(optional::OPTIONAL_RESOURCES.map(|(label, _)| label))
        .chain([CLUSTER])
        .map(file_name)
}

/// Builds the AWS CLI calls for one cluster.
pub struct AwsCli<'t> {
    target: &'t TargetCluster,
    cluster: &'t str,
}

/// Returns all AWS CLI calls, for `--dry-run`. A value that comes from the output of an earlier call is shown as a
/// placeholder, such as `VPC_ID`.
pub fn dry_run_calls(target: &TargetCluster) -> Vec<CliCall> {
    let aws = AwsCli { target, cluster: target.name.as_deref().unwrap_or("CLUSTER") };
    let mut calls = vec![aws.describe_cluster_call()];
    for resource in &EKS_RESOURCES {
        calls.extend([aws.list_call(resource), aws.describe_call(resource, resource.name_filter.unwrap_or("NAME"))]);
    }
    calls
        .extend(VPC_RESOURCES.map(|(_, subcommand, option, _)| aws.describe_in_vpc_call(subcommand, option, "VPC_ID")));
    calls.extend(regional::list_calls(&aws));
    calls.extend(optional::calls(&aws, aws.cluster).into_iter().flatten());
    calls
}

pub fn collect(target: &TargetCluster, collector: &mut Collector) -> Result<(), Failure> {
    let Some(cluster) = &target.name else {
        collector.record_skipped(
            ALL_RESOURCES_LABEL,
            "the kubectl context does not refer to an EKS cluster. Pass --cluster NAME",
        );
        return Ok(());
    };
    let aws = AwsCli { target, cluster };
    let call = aws.describe_cluster_call();
    let mut subnets = Vec::new();
    let mut vpc = None;
    match run_expecting_key(&call, CLUSTER, collector) {
        Ok(output) => {
            let endpoint = output[CLUSTER]["endpoint"].as_str().and_then(eks_host);
            if endpoint.zip(target.api_server_host.as_ref()).is_some_and(|(described, used)| described != *used) {
                let reason = format!(
                    "the EKS cluster {cluster} is not the cluster of the kubectl context. Check --cluster, --region \
                     and --profile"
                );
                collector.record_skipped(ALL_RESOURCES_LABEL, &reason);
                return Ok(());
            }
            let config = &output[CLUSTER]["resourcesVpcConfig"];
            vpc = config["vpcId"].as_str().and_then(|id| parse_aws_name(id).ok());
            subnets = valid_aws_names(&config["subnetIds"]);
            write_resource_file(CLUSTER, vec![output], 1, collector)?;
        }
        Err(problem) if problem.is_fatal() || problem == CallError::ResourceNotFound => {
            collector.record_failure(ALL_RESOURCES_LABEL, &call, problem)?;
            return Ok(());
        }
        Err(problem) => collector.record_failure(CLUSTER, &call, problem)?,
    }
    for resource in &EKS_RESOURCES {
        let outputs = aws.describe_all(resource, collector)?;
        subnets.extend(outputs.iter().flat_map(|output| valid_aws_names(&output["nodegroup"]["subnets"])));
        if !outputs.is_empty() {
            let count = outputs.len();
            write_resource_file(resource.display_name, outputs, count, collector)?;
        }
    }
    match vpc.or_else(|| aws.look_up_vpc_id(subnets.first()?, collector)) {
        Some(vpc) => aws.collect_vpc(&vpc, collector)?,
        None => collector.record_skipped("the network", "the cluster's VPC is unknown"),
    }
    regional::collect(&aws, collector)?;
    optional::collect(&aws, cluster, collector)
}

impl AwsCli<'_> {
    pub fn build_call(&self, words: &[&str]) -> CliCall {
        let call = CliCall::new("aws", &[words, &["--output", "json"]].concat());
        call.with_option("--region", self.target.region.as_ref()).with_option("--profile", self.target.profile.as_ref())
    }

    fn describe_cluster_call(&self) -> CliCall {
        self.build_call(&["eks", "describe-cluster", "--name", self.cluster])
    }

    fn list_call(&self, resource: &EksResourceType) -> CliCall {
        self.build_call(&["eks", resource.list_subcommand, "--cluster-name", self.cluster])
    }

    fn describe_call(&self, resource: &EksResourceType, name: &str) -> CliCall {
        self.build_call(&[
            "eks",
            resource.describe_subcommand,
            "--cluster-name",
            self.cluster,
            resource.name_option,
            name,
        ])
    }

    fn describe_in_vpc_call(&self, subcommand: &str, option: &str, vpc: &str) -> CliCall {
        self.build_call(&["ec2", subcommand, option, &format!("Name=vpc-id,Values={vpc}")])
    }

    fn describe_all(&self, resource: &EksResourceType, collector: &mut Collector) -> Result<Vec<Value>, Failure> {
        let call = self.list_call(resource);
        let all = match run_expecting_key(&call, resource.names_key, collector) {
            Ok(output) => valid_aws_names(&output[resource.names_key]),
            Err(problem) => {
                return collector.record_failure(resource.display_name, &call, problem).map(|()| Vec::new());
            }
        };
        let mut outputs = Vec::new();
        for name in all.iter().filter(|name| resource.name_filter.is_none_or(|only| only == *name)) {
            let call = self.describe_call(resource, name);
            match call.run(collector.timeout) {
                Ok(output) => outputs.push(output),
                Err(problem) => {
                    collector.record_failure(&format!("{name} of the {}", resource.display_name), &call, problem)?
                }
            }
        }
        Ok(outputs)
    }

    /// Looks up the VPC ID of a subnet. This is the fallback if `describe-cluster` has failed or has returned no VPC
    /// ID.
    fn look_up_vpc_id(&self, subnet: &str, collector: &Collector) -> Option<String> {
        let output =
            self.build_call(&["ec2", "describe-subnets", "--subnet-ids", subnet]).run(collector.timeout).ok()?;
        parse_aws_name(output["Subnets"][0]["VpcId"].as_str()?).ok()
    }

    fn collect_vpc(&self, vpc: &str, collector: &mut Collector) -> Result<(), Failure> {
        for (label, subcommand, option, key) in VPC_RESOURCES {
            let call = self.describe_in_vpc_call(subcommand, option, vpc);
            match run_expecting_key(&call, key, collector) {
                Ok(output) => {
                    // Write the file even if the list is empty, so that the importer knows that the VPC has no such
                    // resource.
                    let count = output[key].as_array().map_or(0, Vec::len);
                    write_resource_file(label, vec![output], count, collector)?;
                }
                Err(problem) => collector.record_failure(label, &call, problem)?,
            }
        }
        Ok(())
    }
}

/// Runs a call and returns its output, which must contain `key`.
fn run_expecting_key(call: &CliCall, key: &str, collector: &Collector) -> Result<Value, CallError> {
    let output = call.run(collector.timeout)?;
    if output.get(key).is_some() { Ok(output) } else { Err(CallError::UnexpectedOutput) }
}

/// Returns the names or IDs in a JSON array, except those that are unsafe as arguments of the AWS CLI.
fn valid_aws_names(list: &Value) -> Vec<String> {
    list.as_array().into_iter().flatten().filter_map(|name| parse_aws_name(name.as_str()?).ok()).collect()
}

pub fn write_resource_file(
    label: &str,
    mut outputs: Vec<Value>,
    count: usize,
    collector: &mut Collector,
) -> Result<(), Failure> {
    outputs.iter_mut().for_each(|output| Redactor::default().redact_and_trim(output));
    let document = if outputs.len() == 1 { outputs.remove(0) } else { Value::Array(outputs) };
    collector.resource_counts.push(format!("{label} ({count})"));
    collector.folder.write(&file_name(label), &document)
}
