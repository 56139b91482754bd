//! Finds the EKS cluster behind a kubectl context.

use super::cli_call::CliCall;
use super::kubernetes::kubectl_call;
use crate::cli::arguments::{Snapshot, parse_aws_name};
use serde_json::Value;
use std::time::Duration;

/// The cluster name, region and profile to pass to the AWS CLI.
#[derive(Debug, Default, PartialEq)]
pub struct TargetCluster {
    pub name: Option<String>,
    pub region: Option<String>,
    pub profile: Option<String>,
    /// The host name of the context's API server, if it is an EKS endpoint.
    pub api_server_host: Option<String>,
}

/// Builds the call that prints the kubeconfig of the selected context. It does not pass `--raw`, so kubectl omits
/// tokens and keys.
pub fn config_view_call(arguments: &Snapshot) -> CliCall {
    kubectl_call(arguments, &["config", "view", "--minify", "-o", "json"])
}

impl TargetCluster {
    pub fn from_options(arguments: &Snapshot) -> TargetCluster {
        let Snapshot { cluster, region, profile, .. } = arguments;
        TargetCluster { name: cluster.clone(), region: region.clone(), profile: profile.clone(), api_server_host: None }
    }

    /// Determines the cluster name, region and profile. Each comes from its command-line option if that is given, and
    /// otherwise from the kubectl context.
    pub fn find(arguments: &Snapshot, timeout: Duration) -> TargetCluster {
        let from_options = TargetCluster::from_options(arguments);
        let from_context = config_view_call(arguments)
            .run(timeout)
            .map(|config| TargetCluster::from_kubeconfig(&config))
            .unwrap_or_default();
        TargetCluster {
            name: from_options.name.or(from_context.name),
            region: from_options.region.or(from_context.region),
            profile: from_options.profile.or(from_context.profile),
            api_server_host: from_context.api_server_host,
        }
    }

    /// Extracts the cluster name, region and profile from a kubeconfig. It supports the kubeconfig formats of `aws eks
    /// update-kubeconfig`, eksctl and aws-iam-authenticator.
    fn from_kubeconfig(config: &Value) -> TargetCluster {
        let entry = config["clusters"][0]["name"].as_str().unwrap_or_default();
        // The AWS CLI names the entry like `arn:aws:eks:eu-west-1:111122223333:cluster/shop`.
        let parse_arn = || {
            let (front, name) = entry.strip_prefix("arn:")?.split_once(":cluster/")?;
            Some((name, front.split(':').nth(2)?))
        };
        // eksctl names the entry like `shop.eu-west-1.eksctl.io`.
        let (name, region) = parse_arn().or_else(|| entry.strip_suffix(".eksctl.io")?.rsplit_once('.')).unzip();
        let exec = &config["users"][0]["user"]["exec"];
        let words: Vec<&str> = exec["args"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        let option = |name: &str| {
            let next = words.windows(2).find(|pair| pair[0] == name).map(|pair| pair[1]);
            next.or_else(|| words.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('=')))
        };
        let variable = |name: &str| exec["env"].as_array()?.iter().find(|it| it["name"] == name)?["value"].as_str();
        // An EKS endpoint looks like `0123abcd.gr7.eu-west-1.eks.amazonaws.com`.
        let endpoint = config["clusters"][0]["cluster"]["server"].as_str().and_then(eks_host);
        let endpoint_region = endpoint.as_deref().and_then(|host| host.split_once(".eks.")?.0.rsplit('.').next());
        let valid = |text: Option<&str>| parse_aws_name(text?).ok();
        TargetCluster {
            name: valid(name.or(option("--cluster-name")).or(option("--cluster-id")).or(option("-i"))),
            region: valid(region.or(endpoint_region).or(option("--region"))),
            profile: option("--profile")
                .or(variable("AWS_PROFILE"))
                .filter(|it| !it.starts_with('-'))
                .map(str::to_owned),
            api_server_host: endpoint,
        }
    }
}

/// Returns the lowercase host of a URL, if it is an EKS endpoint.
pub fn eks_host(url: &str) -> Option<String> {
    let host = url.strip_prefix("https://")?.split(['/', ':']).next()?.to_ascii_lowercase();
    (host.contains(".eks.amazonaws.com") || host.ends_with(".api.aws")).then_some(host)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn parse_cluster_region_profile(entry: &str, exec: Value) -> [Option<String>; 3] {
        let target = TargetCluster::from_kubeconfig(
            &json!({"clusters": [{"name": entry}], "users": [{"user": {"exec": exec}}]}),
        );
        [target.name, target.region, target.profile]
    }

    #[test]
    fn cluster_is_found_in_contexts_of_common_tools() {
        let all = ["shop", "eu-west-1", "prod"].map(|text| Some(text.to_owned()));
        let profile = json!({"env": [{"name": "AWS_PROFILE", "value": "prod"}]});
        assert_eq!(
            parse_cluster_region_profile("arn:aws:eks:eu-west-1:111122223333:cluster/shop", profile.clone()),
            all
        );
        assert_eq!(parse_cluster_region_profile("shop.eu-west-1.eksctl.io", profile), all);
        let words =
            json!({"args": ["--region", "eu-west-1", "eks", "get-token", "--cluster-name=shop", "--profile", "prod"]});
        assert_eq!(parse_cluster_region_profile("alias", words), all);
        assert_eq!(parse_cluster_region_profile("kind-kind", Value::Null), [None, None, None]);
    }

    #[test]
    fn name_that_the_aws_cli_would_expand_is_ignored() {
        assert_eq!(
            parse_cluster_region_profile("alias", json!({"args": ["--cluster-name", "file://name.txt"]}))[0],
            None
        );
    }
}
