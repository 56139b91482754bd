//! Finds the addresses of the Services and databases that a pod is configured to call. `ekssim snapshot` stores these
//! addresses instead of the environment variables and ConfigMaps that contain them.

use super::super::field_cursor::FieldCursor;
use super::super::software::equivalent_variables;
use super::{Address, AddressResolver, PodConfiguration};
use crate::known::aws_hosts::zonal_service_of;
use crate::read::fields::json_to_node;
use serde_json::Value as Json;

/// Finds the addresses of Services and databases in a pod's environment variables, command lines and ConfigMaps. It
/// uses the same rules as the manifest importer.
#[derive(Debug, Default)]
pub struct AddressFinder(AddressResolver);

impl AddressFinder {
    /// Records a Service or a ConfigMap, and ignores any other object.
    pub(crate) fn note(&mut self, object: &Json) {
        if let Some(kind @ ("Service" | "ConfigMap")) = object["kind"].as_str() {
            self.0.record(kind, FieldCursor::new(1, &json_to_node(object)));
        }
    }

    /// Returns the addresses in a pod spec that refer to a recorded Service, or to a store or broker of AWS. Each
    /// address is reduced to a URL such as `tcp://db.shop`. The importer resolves this URL to the same Service or
    /// endpoint as the original value.
    pub(crate) fn addresses(&self, namespace: &str, pod_spec: &Json) -> Vec<String> {
        let configuration = PodConfiguration::read(FieldCursor::new(1, &json_to_node(pod_spec)));
        self.0.addresses(namespace, &configuration).iter().filter_map(backend_url).collect()
    }

    /// Returns environment variables that replace a pod spec's configuration for software detection. The importer
    /// detects the same software from these variables, but they contain none of the configuration's text.
    pub fn software_variables(&self, namespace: &str, pod_spec: &Json) -> Vec<(String, String)> {
        let configuration = PodConfiguration::read(FieldCursor::new(1, &json_to_node(pod_spec)));
        let containers = pod_spec["containers"].as_array().into_iter().flatten();
        let images: Vec<&str> = containers.filter_map(|container| container["image"].as_str()).collect();
        equivalent_variables(&images, &self.0.configuration_text(namespace, &configuration))
    }

    /// Whether a ConfigMap has been recorded.
    pub(crate) fn has_config_map(&self, namespace: &str, name: &str) -> bool {
        self.0.config_maps_of(namespace).contains_key(name)
    }
}

fn backend_url(address: &Address) -> Option<String> {
    let scheme = if address.is_grpc_dns_target { "dns:///" } else { "tcp://" };
    if let Some((namespace, name)) = &address.service {
        return Some(format!("{scheme}{name}.{namespace}"));
    }
    zonal_service_of(&address.host).is_some().then(|| format!("{scheme}{}", address.host))
}
