//! Reads the parts of a pod spec that the traffic simulation needs: AWS credentials, readiness gates, and the addresses
//! of the backends that the pod calls.

use super::addresses::{Address, AddressResolver, PodConfiguration};
use super::field_cursor::FieldCursor;
use super::pod::Pod;
use super::registry::WorkloadKey;
use crate::tables::diagnostics::Impact;
use crate::tables::table_builder::Table;

/// The traffic-related parts of a pod spec: the backends that the pod calls, the ServiceAccount, and the load balancer
/// readiness gate.
#[derive(Clone, Debug, Default)]
pub(super) struct TrafficSettings {
    pub configuration: PodConfiguration,
    /// The backend addresses found in `configuration`. The list is filled in after all input files are read.
    pub backend_addresses: Vec<Address>,
    pub service_account: String,
    /// Whether the pod has a readiness gate of the AWS Load Balancer Controller.
    pub has_readiness_gate: bool,
}

/// The environment variables that EKS injects to give a pod AWS credentials. Each variable is paired with the matching
/// value of the scenario key `credentials`.
const CREDENTIAL_VARIABLES: [(&str, &str); 2] =
    [("AWS_WEB_IDENTITY_TOKEN_FILE", "irsa"), ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "pod-identity")];

pub(super) fn read_traffic_settings(spec: FieldCursor<'_>, table: &mut Table) -> TrafficSettings {
    let variables = || spec.items("containers").flat_map(|container| container.items("env"));
    let injected = |(name, kind)| variables().find(|it| it.text("name") == Some(name)).map(|it| (it.line(), kind));
    if let Some((line, kind)) = CREDENTIAL_VARIABLES.into_iter().find_map(injected) {
        table.set_text("credentials", line, kind);
    }
    let mut gates = spec.items("readinessGates").filter_map(|gate| gate.text("conditionType"));
    TrafficSettings {
        configuration: PodConfiguration::read(spec),
        backend_addresses: Vec::new(),
        service_account: spec.text("serviceAccountName").unwrap_or("default").to_owned(),
        has_readiness_gate: gates.any(|gate| gate.starts_with("target-health.")),
    }
}

/// Extracts the backend addresses from a pod's environment variables, command lines and ConfigMaps. Only the addresses
/// are kept, and the pod's configuration text is discarded.
pub(super) fn resolve_backend_addresses(key: &WorkloadKey, pod: &mut Pod, resolver: &AddressResolver) {
    let configuration = std::mem::take(&mut pod.traffic_settings.configuration);
    pod.traffic_settings.backend_addresses = resolver.addresses(&key.namespace, &configuration);
    if let Some(line) = resolver.missing_config_map_line(&key.namespace, &configuration) {
        pod.diagnostics.add_unmodelled_with_impact(
            Impact::Warn,
            "envFrom with a ConfigMap that is not in the input",
            line,
        );
    }
}
