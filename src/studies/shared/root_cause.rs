//! The setting that makes a service vulnerable, and the identity of the weakness that it is.

use reports::diagnosis::autoscaler_tags::MissingTag;
use reports::diagnosis::{Cause, Part, Subject};
use sim_eks::spec::ServiceGraph;

/// The identity of a weakness.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WeaknessId {
    pub kind: Cause,
    /// The object that has the setting. A workload's name may be that of a service with several workloads.
    pub object: Subject,
}

/// The setting that makes a service vulnerable to an incident.
#[derive(Clone, Debug)]
pub(crate) struct RootCause {
    pub id: WeaknessId,
    pub text: String,
    pub source: Option<String>,
    /// The tags that the Cluster Autoscaler lacks.
    pub missing_tags: Vec<MissingTag>,
}

impl WeaknessId {
    /// Returns the name of the object; `None` for the cluster as a whole.
    pub fn object_name(&self) -> Option<&str> {
        match &self.object {
            Subject::Workload(name)
            | Subject::NodeGroup(name)
            | Subject::LoadBalancer(name)
            | Subject::Client(name)
            | Subject::Dependency(name)
            | Subject::Webhook(name) => Some(name),
            _ => None,
        }
    }

    /// Returns the name of the object if that is a service.
    pub fn service(&self) -> Option<&str> {
        self.object_name().filter(|_| matches!(self.object, Subject::Workload(_) | Subject::Dependency(_)))
    }

    /// Returns the name by which a team accepts the weakness, such as `single-replica:shop/payments`.
    pub fn name(&self) -> String {
        self.object_name().map_or_else(|| self.kind.name(), |object| format!("{}:{object}", self.kind.name()))
    }
}

impl RootCause {
    pub fn new(kind: Cause, object: Subject, text: impl Into<String>) -> RootCause {
        RootCause { id: WeaknessId { kind, object }, text: text.into(), source: None, missing_tags: Vec::new() }
    }

    pub fn of(part: &Part) -> RootCause {
        let object = match &part.subject {
            Subject::Call { from, .. } => Subject::Workload(from.clone()),
            subject => subject.clone(),
        };
        RootCause {
            source: part.source.clone(),
            missing_tags: part.missing_tags.clone(),
            ..RootCause::new(part.cause, object, &part.text)
        }
    }
}

/// Returns a service of `graph` as the object of a weakness.
pub(crate) fn service_object(graph: &ServiceGraph, service: &str) -> Subject {
    match graph.find(service).is_some_and(|index| graph.services()[index].is_dependency) {
        true => Subject::Dependency(service.to_owned()),
        false => Subject::Workload(service.to_owned()),
    }
}
