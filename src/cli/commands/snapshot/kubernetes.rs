//! Collects the Kubernetes objects with one `kubectl get` per resource type, so that a forbidden or missing type does
//! not affect the others.

use super::cli_call::{CallError, CliCall};
use super::{Collector, api_metrics, pod_metrics};
use crate::cli::arguments::Snapshot;
use crate::cli::exit::Failure;
use scenarios::redact::{Redactor, redact_config_map};

/// The built-in resource types that the importer reads or warns about. Secrets are never requested.
///
/// Services must be collected before pods and workloads. Redaction keeps an address in a pod's configuration only if
/// the address refers to a Service that has already been collected.
const BUILT_IN_RESOURCES: [&str; 26] = [
    "services",
    "nodes",
    "namespaces",
    "pods",
    "deployments.apps",
    "replicasets.apps",
    "statefulsets.apps",
    "daemonsets.apps",
    "replicationcontrollers",
    "jobs.batch",
    "cronjobs.batch",
    "horizontalpodautoscalers.autoscaling",
    "poddisruptionbudgets.policy",
    "persistentvolumeclaims",
    "persistentvolumes",
    "storageclasses.storage.k8s.io",
    "priorityclasses.scheduling.k8s.io",
    "runtimeclasses.node.k8s.io",
    "serviceaccounts",
    "ingresses.networking.k8s.io",
    "ingressclasses.networking.k8s.io",
    OPTIONAL_RESOURCE,
    "limitranges",
    "resourcequotas",
    "mutatingwebhookconfigurations.admissionregistration.k8s.io",
    "validatingwebhookconfigurations.admissionregistration.k8s.io",
];

/// An older ClusterRole lacks this type, which decides no verdict.
const OPTIONAL_RESOURCE: &str = "networkpolicies.networking.k8s.io";

/// The custom resource types that the importer reads. A cluster has them only if their CustomResourceDefinitions are
/// installed.
const CUSTOM_RESOURCES: [&str; 31] = [
    "nodepools.karpenter.sh",
    "ec2nodeclasses.karpenter.k8s.aws",
    "nodeclasses.eks.amazonaws.com",
    "capacitybuffers.autoscaling.x-k8s.io",
    "scaledobjects.keda.sh",
    "scaledjobs.keda.sh",
    "rollouts.argoproj.io",
    "verticalpodautoscalers.autoscaling.k8s.io",
    "targetgroupbindings.elbv2.k8s.aws",
    "targetgroupbindings.eks.amazonaws.com",
    "ingressclassparams.elbv2.k8s.aws",
    "ingressclassparams.eks.amazonaws.com",
    "gatewayclasses.gateway.networking.k8s.io",
    "gateways.gateway.networking.k8s.io",
    "httproutes.gateway.networking.k8s.io",
    "grpcroutes.gateway.networking.k8s.io",
    "tcproutes.gateway.networking.k8s.io",
    "tlsroutes.gateway.networking.k8s.io",
    "udproutes.gateway.networking.k8s.io",
    "loadbalancerconfigurations.gateway.k8s.aws",
    "targetgroupconfigurations.gateway.k8s.aws",
    "gateways.networking.istio.io",
    "virtualservices.networking.istio.io",
    "destinationrules.networking.istio.io",
    "httpproxies.projectcontour.io",
    "ingressroutes.traefik.io",
    "ingressroutetcps.traefik.io",
    "traefikservices.traefik.io",
    "ingressroutes.traefik.containo.us",
    "ingressroutetcps.traefik.containo.us",
    "traefikservices.traefik.containo.us",
];

fn resource_types() -> impl Iterator<Item = &'static str> {
    BUILT_IN_RESOURCES.into_iter().chain(CUSTOM_RESOURCES)
}

/// The output file for the ConfigMaps of ingress-nginx, Istio and the priority expander.
const CONTROLLER_CONFIG_MAPS_FILE: &str = "k8s-proxy-configmaps.json";

/// Returns the name of a resource type without its API group, such as `deployments` for `deployments.apps`. If a type
/// earlier in the list has the same short name, returns the full name instead, which keeps file names unique.
fn short_name(resource: &str) -> &str {
    let name = resource.split('.').next().unwrap_or(resource);
    let first = resource_types().find(|other| other.split('.').next() == Some(name));
    if first == Some(resource) { name } else { resource }
}

fn file_name(resource: &str) -> String {
    format!("k8s-{}.json", short_name(resource))
}

pub fn file_names() -> impl Iterator<Item = String> {
    resource_types()
        .map(file_name)
        .chain([CONTROLLER_CONFIG_MAPS_FILE, pod_metrics::FILE_NAME].map(str::to_owned))
        .chain(api_metrics::file_names().map(str::to_owned))
}

/// Builds a kubectl call with the user's context.
pub fn kubectl_call(arguments: &Snapshot, words: &[&str]) -> CliCall {
    let call = CliCall::new("kubectl", words);
    call.with_option("--context", arguments.context.as_ref()).with_option("--kubeconfig", arguments.kubeconfig.as_ref())
}

/// Builds a call that lists a resource type. kubectl handles pagination.
fn list_call(arguments: &Snapshot, resource: &str) -> CliCall {
    kubectl_call(arguments, &["get", resource, "--all-namespaces", "--chunk-size=500", "-o", "json"])
}

/// Builds a call that fetches one ConfigMap. It sends a list request with a field selector on the name, because a get
/// request would fail if the ConfigMap is missing. The field selector also satisfies an RBAC rule that is restricted
/// with `resourceNames`.
fn config_map_call(arguments: &Snapshot, namespace: &str, name: &str) -> CliCall {
    let selector = format!("--field-selector=metadata.name={name}");
    kubectl_call(arguments, &["get", "configmaps", "--namespace", namespace, &selector, "-o", "json"])
}

pub fn dry_run_calls(arguments: &Snapshot) -> impl Iterator<Item = CliCall> {
    let proxy_config_map = config_map_call(arguments, "PROXY_NAMESPACE", "PROXY_CONFIG_MAP");
    let config_maps = arguments.config_maps.then(|| list_call(arguments, "configmaps"));
    let lists = resource_types().map(|resource| list_call(arguments, resource));
    config_maps
        .into_iter()
        .chain(lists)
        .chain([proxy_config_map, pod_metrics::list_call(arguments)])
        .chain(api_metrics::calls(arguments))
}

pub fn collect(arguments: &Snapshot, collector: &mut Collector) -> Result<(), Failure> {
    let mut redactor = Redactor::default();
    if arguments.config_maps {
        let call = list_call(arguments, "configmaps");
        let result = call.run_streaming(collector.timeout, &mut |object| redactor.add_address_source(&object));
        if let Err(problem) = result.and_then(|rest| rest.get("items").map(drop).ok_or(CallError::UnexpectedOutput)) {
            collector.record_failure("configmaps", &call, problem)?;
        }
    }
    for (index, resource) in resource_types().enumerate() {
        let call = list_call(arguments, resource);
        let mut list = collector.folder.start_list(&file_name(resource))?;
        let result = call.run_streaming(collector.timeout, &mut |mut object| {
            redactor.redact_and_trim(&mut object);
            list.push(&object);
        });
        match result.and_then(|rest| rest.get("items").map(drop).ok_or(CallError::UnexpectedOutput)) {
            Ok(()) if list.count() == 0 => {}
            Ok(()) => {
                collector.resource_counts.push(format!("{} ({})", short_name(resource), list.count()));
                collector.folder.finish_list(list)?;
            }
            Err(CallError::ResourceNotFound) if CUSTOM_RESOURCES.contains(&resource) => {
                collector.missing_crds.push(short_name(resource))
            }
            Err(problem) if index == 0 && problem.is_fatal() => {
                collector.record_failure("all Kubernetes objects", &call, problem)?;
                return Ok(());
            }
            // The credentials were valid for the first call, so the login must have expired since.
            Err(CallError::NoCredentials) => collector.record_failure(resource, &call, CallError::LoginExpired)?,
            Err(problem) if resource == OPTIONAL_RESOURCE => {
                collector.record_not_measured(short_name(resource).to_owned(), &problem.reason(call.program), &call)
            }
            Err(problem) => collector.record_failure(short_name(resource), &call, problem)?,
        }
    }
    collect_controller_config_maps(arguments, &redactor, collector)?;
    pod_metrics::collect(arguments, collector)?;
    api_metrics::collect(arguments, collector)
}

/// Collects the ConfigMaps that configure ingress-nginx, istiod and the Cluster Autoscaler's priority expander.
fn collect_controller_config_maps(
    arguments: &Snapshot,
    redactor: &Redactor,
    collector: &mut Collector,
) -> Result<(), Failure> {
    let mut list = collector.folder.start_list(CONTROLLER_CONFIG_MAPS_FILE)?;
    for (namespace, name) in redactor.controller_config_maps() {
        let call = config_map_call(arguments, namespace, name);
        let result = call.run_streaming(collector.timeout, &mut |object| {
            if object["metadata"]["name"] == name.as_str() {
                list.push(&redact_config_map(&object));
            }
        });
        if let Err(problem) = result {
            collector.record_failure(&format!("the ConfigMap {namespace}/{name}"), &call, problem)?;
        }
    }
    if list.count() > 0 {
        collector.resource_counts.push(format!("ConfigMaps of controllers ({})", list.count()));
        collector.folder.finish_list(list)?;
    }
    Ok(())
}
