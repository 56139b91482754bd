//! Finds the objects that the release of a workload writes.
//!
//! A release is assumed to apply all manifests of its workload, as Helm and Argo CD do: the Deployment or StatefulSet, the
//! Services that select its pods, their Ingresses and HTTPRoutes, and the ConfigMaps and Secrets of its namespace.

use super::super::registry::{WorkloadKey, WorkloadKind};
use super::super::selectors::Labels;
use super::FieldCursor;
use sim_kernel::internal::SortedMap;

/// The objects that a release can write, by namespace.
#[derive(Debug, Default)]
pub(in crate::import::workloads) struct ReleasedObjects(SortedMap<String, Vec<ReleasedObject>>);

#[derive(Debug)]
pub(super) struct ReleasedObject {
    /// The name of the object's resource, such as `ingresses`.
    pub resource: &'static str,
    pub labels: Labels,
    writer: Writer,
}

/// The workloads of a namespace whose releases write an object.
#[derive(Debug)]
enum Writer {
    Workload(WorkloadKind, String),
    /// The workloads behind the Services with these names.
    BackendsOf(Vec<String>),
    Any,
}

impl ReleasedObjects {
    /// Records an object if a release can write it.
    pub fn record(&mut self, kind: &str, object: FieldCursor<'_>) {
        let name = || object.text("metadata.name").unwrap_or_default().to_owned();
        let (resource, writer) = match kind {
            "Deployment" => ("deployments", Writer::Workload(WorkloadKind::Deployment, name())),
            "StatefulSet" => ("statefulsets", Writer::Workload(WorkloadKind::StatefulSet, name())),
            "Service" => ("services", Writer::BackendsOf(vec![name()])),
            "Ingress" => ("ingresses", Writer::BackendsOf(services_of_ingress(object))),
            "HTTPRoute" => ("httproutes", Writer::BackendsOf(services_of_route(object))),
            "ConfigMap" => ("configmaps", Writer::Any),
            "Secret" => ("secrets", Writer::Any),
            _ => return,
        };
        let namespace = object.text("metadata.namespace").filter(|name| !name.is_empty()).unwrap_or("default");
        let labels = object.string_map("metadata.labels");
        self.0.entry(namespace.to_owned()).or_default().push(ReleasedObject { resource, labels, writer });
    }

    /// Returns the objects of a namespace.
    pub(super) fn in_namespace(&self, namespace: &str) -> &[ReleasedObject] {
        self.0.get(namespace).map_or(&[], Vec::as_slice)
    }
}

impl ReleasedObject {
    /// Returns whether the release of a workload in the object's namespace writes the object. `is_behind` tells whether
    /// the Service with a given name selects the workload.
    pub fn is_written_by(&self, workload: &WorkloadKey, is_behind: impl Fn(&String) -> bool) -> bool {
        match &self.writer {
            Writer::Workload(kind, name) => (*kind, name) == (workload.kind, &workload.name),
            Writer::BackendsOf(services) => services.iter().any(is_behind),
            Writer::Any => true,
        }
    }
}

fn services_of_ingress(ingress: FieldCursor<'_>) -> Vec<String> {
    let paths = ingress.items("spec.rules").flat_map(|rule| rule.items("http.paths"));
    let names = paths.filter_map(|path| path.text("backend.service.name"));
    names.chain(ingress.text("spec.defaultBackend.service.name")).map(str::to_owned).collect()
}

fn services_of_route(route: FieldCursor<'_>) -> Vec<String> {
    let backends = route.items("spec.rules").flat_map(|rule| rule.items("backendRefs"));
    backends.filter_map(|backend| backend.text("name")).map(str::to_owned).collect()
}
