//! Which fields of an object are read, so that the others need not be kept, and mostly not even be looked at.

use crate::yaml::{Node, Value};

/// Where in an object a value stands, as far as that decides what is read of it. Items of a list stand where the list does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// The object itself.
    Object,
    Metadata,
    Annotations,
    Spec,
    Status,
    Container,
    Variable,
    Volume,
    Elsewhere,
}

use Place::*;

impl Place {
    /// Where the value of a key stands; `None` if nobody reads it.
    pub fn below(self, key: &str) -> Option<Place> {
        match (self, key) {
            // Of ConfigMaps and Secrets.
            (Object, "data" | "binaryData" | "stringData") => None,
            (Object, "metadata") => Some(Metadata),
            (Object, "spec") => Some(Spec),
            (Object, "status") => Some(Status),
            (Metadata, "managedFields" | "uid" | "resourceVersion" | "generation" | "selfLink") => None,
            (Metadata, "annotations") => Some(Annotations),
            (Annotations, "kubectl.kubernetes.io/last-applied-configuration") => None,
            // The schemas of a CustomResourceDefinition.
            (Spec, "versions" | "validation") => None,
            (Status, "phase" | "allocatable" | "capacity" | "nodeInfo") => Some(Elsewhere),
            (Status, _) => None,
            (Spec | Elsewhere, "containers" | "initContainers" | "ephemeralContainers") => Some(Container),
            (Container, "env") => Some(Variable),
            (Variable, "valueFrom") => None,
            (Container, "envFrom" | "volumeMounts" | "securityContext") => None,
            (Container, "terminationMessagePath" | "terminationMessagePolicy") => None,
            (Spec | Elsewhere, "volumes") => Some(Volume),
            (Volume, "projected" | "configMap" | "secret" | "downwardAPI") => None,
            _ => Some(Elsewhere),
        }
    }
}

/// Takes away what nobody reads of a value.
pub(super) fn strip(node: &mut Node, place: Place) {
    match &mut node.value {
        Value::Scalar { .. } => {}
        Value::List(items) => items.iter_mut().for_each(|item| strip(item, place)),
        Value::Map(entries) => entries.retain_mut(|entry| match place.below(&entry.key) {
            Some(place) => {
                strip(&mut entry.node, place);
                true
            }
            None => false,
        }),
    }
}
