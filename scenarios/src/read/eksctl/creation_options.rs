//! The extra resources that eksctl creates with a cluster: service accounts and add-ons.

use super::vpc::{has_existing_subnets, is_fully_private, nested_bool, nested_field};
use crate::text::yaml::{Node, parse_documents};
use sim_eks::Parameters;
use sim_eks::plan::CreationOptions;
use std::path::Path;

/// The add-ons for which EKS recommends IAM policies, and which therefore need an IAM role.
const ADDONS_WITH_IAM_POLICIES: [&str; 2] = ["aws-ebs-csi-driver", "aws-efs-csi-driver"];

/// Reads the cluster creation options.
pub(super) fn read_options(root: &Node) -> CreationOptions {
    CreationOptions {
        vpc_is_given: has_existing_subnets(root) || nested_field(root, "vpc", "id").is_some(),
        ends_private: is_fully_private(root) && root.get("outpost").is_none(),
        with_oidc: nested_bool(root, "iam", "withOIDC") == Some(true),
        service_accounts: service_accounts_needing_roles(root),
        addons: read_addons(root),
        no_default_addons: nested_bool(root, "addonsConfig", "disableDefaultAddons") == Some(true),
        auto_mode: nested_bool(root, "autoModeConfig", "enabled") == Some(true),
        karpenter: root.get("karpenter").is_some(),
        parameters: vpc_cni_parameters(root),
    }
}

fn service_accounts_needing_roles(root: &Node) -> Vec<String> {
    let listed = nested_field(root, "iam", "serviceAccounts").into_iter().flat_map(|list| list.node.items());
    let name = |(_, account): (usize, &Node)| {
        let metadata = account.get("metadata")?;
        let text = |field: &str| metadata.node.get(field).and_then(|entry| entry.node.text());
        Some(format!("{}/{}", text("namespace").unwrap_or("default"), text("name")?))
    };
    // eksctl creates no CloudFormation stack for a service account that uses an existing IAM role, so skip those
    // accounts.
    listed.filter(|(_, account)| account.get("attachRoleARN").is_none()).filter_map(name).collect()
}

/// The VPC CNI's environment variables, each with the model parameter that it sets.
pub(crate) const VPC_CNI_VARIABLES: [(&str, &str); 6] = [
    ("ENABLE_PREFIX_DELEGATION", "vpc_cni.prefix_delegation"),
    ("AWS_VPC_K8S_CNI_CUSTOM_NETWORK_CFG", "vpc_cni.custom_networking"),
    ("WARM_ENI_TARGET", "vpc_cni.warm_eni_target"),
    ("WARM_IP_TARGET", "vpc_cni.warm_ip_target"),
    ("MINIMUM_IP_TARGET", "vpc_cni.minimum_ip_target"),
    ("WARM_PREFIX_TARGET", "vpc_cni.warm_prefix_target"),
];

/// Whether the vpc-cni add-on enables prefix delegation.
pub(super) fn has_prefix_delegation(root: &Node) -> bool {
    vpc_cni_parameters(root).iter().any(|(path, value)| path == "vpc_cni.prefix_delegation" && value == "true")
}

/// Returns the path and value of each model parameter that the vpc-cni add-on's configuration sets. Invalid values are
/// skipped.
pub(super) fn vpc_cni_parameters(root: &Node) -> Vec<(String, String)> {
    let read = configuration_values(root, "vpc-cni");
    let environment = read.as_ref().and_then(|values| values.get("env"));
    let set = |(name, path): &(&str, &str)| {
        let value = environment?.node.get(name)?.node.as_string();
        Parameters::default().set(path, &value).ok()?;
        Some(((*path).to_owned(), value))
    };
    VPC_CNI_VARIABLES.iter().filter_map(set).collect()
}

pub(super) fn coredns_autoscaling(root: &Node) -> Option<[u32; 2]> {
    crate::known::add_ons::read_coredns_autoscaling(&configuration_values(root, "coredns")?)
}

fn configuration_values(root: &Node, name: &str) -> Option<Node> {
    let addons = root.get("addons").into_iter().flat_map(|list| list.node.items()).map(|(_, addon)| addon);
    let text = |node: &Node, field: &str| Some(node.get(field)?.node.text()?.to_owned());
    let mut named = addons.filter(|addon| text(addon, "name").is_some_and(|own| own.eq_ignore_ascii_case(name)));
    let values = named.find_map(|addon| text(addon, "configurationValues"))?;
    parse_documents(Path::new(""), &values).ok()?.roots.into_iter().next()
}

/// Returns the name of each add-on, and whether eksctl must create an IAM role for it.
fn read_addons(root: &Node) -> Vec<(String, bool)> {
    let listed = root.get("addons").into_iter().flat_map(|list| list.node.items());
    let addon = |(_, addon): (usize, &Node)| {
        let name = addon.get("name")?.node.text()?.to_ascii_lowercase();
        let has_policies =
            ["attachPolicy", "attachPolicyARNs", "wellKnownPolicies"].iter().any(|field| addon.get(field).is_some());
        let has_role = addon.get("serviceAccountRoleARN").is_some();
        let needs_role = !has_role && (has_policies || ADDONS_WITH_IAM_POLICIES.contains(&name.as_str()));
        Some((name, needs_role))
    };
    listed.filter_map(addon).collect()
}
