//! Finds the objects that the release of a workload writes.
//!
//! A release is assumed to apply all manifests of its workload, as Helm and Argo CD do: the Deployment or StatefulSet, the
//! Services that select its pods, their Ingresses and HTTPRoutes, and the ConfigMaps and Secrets of its namespace.

use super::super::registry::{WorkloadKey, WorkloadKind};
use super::super::selectors::Labels;
use super::{FieldCursor, RouteSummary};
use sim_kernel::SortedMap;

/// The objects that a release can write, by namespace.
#[derive(Debug, Default)]
pub(in crate::read::workloads) struct ReleasedObjects(SortedMap<String, Vec<ReleasedObject>>);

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
    /// The workloads behind the route with this kind and name, until [`ReleasedObjects::link`] has found them.
    Route(&'static str, String),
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
            "Ingress" => ("ingresses", Writer::Route("Ingress", name())),
            "HTTPRoute" => ("httproutes", Writer::Route("HTTPRoute", name())),
            "ConfigMap" => ("configmaps", Writer::Any),
            "Secret" => ("secrets", Writer::Any),
            _ => return,
        };
        let namespace = object.text("metadata.namespace").filter(|name| !name.is_empty()).unwrap_or("default");
        let labels = object.string_map("metadata.labels");
        self.0.entry(namespace.to_owned()).or_default().push(ReleasedObject { resource, labels, writer });
    }

    /// Gives each Ingress and HTTPRoute its Services.
    pub fn link(&mut self, routes: &[RouteSummary]) {
        let routes: SortedMap<_, _> =
            routes.iter().map(|it| ([it.kind.as_str(), &it.name.0, &it.name.1], it)).collect();
        for (namespace, objects) in &mut self.0 {
            for object in objects {
                let Writer::Route(kind, name) = &object.writer else { continue };
                let services = routes.get(&[*kind, namespace, name]).into_iter().flat_map(|route| route.services());
                let neighbors = services.filter(|service| service.0 == *namespace).map(|service| service.1.clone());
                object.writer = Writer::BackendsOf(neighbors.collect());
            }
        }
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
            Writer::Route(..) => false,
            Writer::Any => true,
        }
    }
}
