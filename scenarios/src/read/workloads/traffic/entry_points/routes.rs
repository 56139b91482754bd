//! The one form in which every kind of route says where it leads. The `references` module checks these routes, so that
//! it cannot disagree with the simulation.

use super::super::NamespacedName;
use crate::tables::tree::Line;

/// An Ingress, a route of a gateway or a mesh, a TargetGroupBinding, or the load balancer of a Service.
#[derive(Clone, Debug)]
pub(crate) struct RouteSummary {
    pub kind: String,
    pub name: NamespacedName,
    pub line: Line,
    /// Whether the requests come from outside the cluster.
    pub is_entry_point: bool,
    /// Whether its controller may accept a Service's `targetPort` as the port, as ingress-nginx does.
    pub knows_target_ports: bool,
    pub gateways: Vec<NamespacedName>,
    /// A route without targets answers by itself, with a redirect or a fixed response.
    pub targets: Vec<RouteTarget>,
}

/// Something to which a route sends requests.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum RouteTarget {
    /// A Service, with the name or number of its port.
    Service(NamespacedName, Option<String>),
    /// Something outside the cluster, as a noun phrase.
    Outside(String),
    /// Something that is not in the input, or whose kind is not simulated, as a noun phrase.
    Unknown(String),
}

impl RouteSummary {
    pub(super) fn entry_point(
        kind: &str,
        name: &NamespacedName,
        line: Line,
        targets: impl IntoIterator<Item = RouteTarget>,
    ) -> RouteSummary {
        RouteSummary {
            kind: kind.to_owned(),
            name: name.clone(),
            line,
            is_entry_point: true,
            knows_target_ports: false,
            gateways: Vec::new(),
            targets: targets.into_iter().collect(),
        }
    }

    pub fn services(&self) -> impl Iterator<Item = &NamespacedName> {
        self.targets.iter().filter_map(|it| if let RouteTarget::Service(name, _) = it { Some(name) } else { None })
    }
}
