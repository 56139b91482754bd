//! Decides whether a change can affect requests. One that cannot leaves a sample valid, and the paused requests paused.
//!
//! A pod is replaced in a dozen steps, but requests notice only the one that gives it traffic and the one that takes
//! its traffic away. A controller's later reaction to a change is a change of its own. In case of doubt, a change counts.

use crate::change::{Change, Process};
use crate::components::sender::RequestSender;
use crate::components::server::Server;
use crate::components::target_group::TargetBackend;
use crate::ids::{NodeId, PodId, ZoneId};
use crate::layout::TargetType;
use crate::traffic::Traffic;

impl Traffic {
    /// Returns whether a change affects requests directly. Call this before the change is applied.
    pub(crate) fn affects_requests(&self, change: &Change) -> bool {
        match change {
            Change::Controller { .. } | Change::Rate(..) => false,
            Change::Node(id, node) => self.fabric.node(*id).is_some_and(|before| {
                let has_targets = self.layout.groups.iter().any(|group| group.target_type != TargetType::Ip);
                (before.zone, before.reachable, before.watching) != (node.zone, node.reachable, node.watching)
                    && (has_targets || self.has_pod_in_use(*id))
            }),
            // The pod replaces any earlier one with its ID.
            Change::PodAdded { pod, .. } => {
                self.server_of(*pod).is_some_and(|it| self.is_in_use(it) || self.is_found_by_endpoints(it))
            }
            Change::Endpoint(pod, _) => self.server_of(*pod).is_some_and(|it| self.is_found_by_endpoints(it)),
            // Nothing reaches a pod on an unreachable node, whatever its process does.
            Change::Process(pod, _) => self.server_of(*pod).is_some_and(|it| {
                self.is_in_use(it) && (it.requests_in_flight > 0 || self.fabric.path_to_node(it.zone, it.node).is_ok())
            }),
            Change::PodImpaired(pod, _)
            | Change::PodCpu(pod, _)
            | Change::PodDelay(pod, _)
            | Change::PodLink { pod, .. } => self.is_pod_in_use(*pod),
            // The clients of a load balancer do not ask the cluster's DNS.
            Change::Dns { .. } | Change::DnsErrors(_) => self.senders.iter().any(|sender| sender.frontend.is_none()),
            _ => true,
        }
    }

    /// Returns whether requests can reach a pod, or are in it.
    pub(crate) fn is_pod_in_use(&self, pod: PodId) -> bool {
        self.server_of(pod).is_some_and(|server| self.is_in_use(server))
    }

    /// Returns whether requests can reach any pod on a node, or are in one.
    pub(crate) fn has_pod_in_use(&self, node: NodeId) -> bool {
        self.servers
            .iter()
            .any(|server| server.node == node && server.process != Process::Gone && self.is_in_use(server))
    }

    fn server_of(&self, pod: PodId) -> Option<&Server> {
        self.server_ids_by_pod.get(&pod).map(|id| &self.servers[id.index()])
    }

    fn is_in_use(&self, server: &Server) -> bool {
        server.requests_in_flight > 0
            || self.senders_to(server).any(|sender| match sender.frontend {
                Some(frontend) if sender.is_behind_layer_7_balancer() && self.has_pods_as_targets(sender) => {
                    let group = &self.target_groups[frontend.group.index()];
                    let mut candidates = (0..self.layout.zones).flat_map(|zone| group.candidates(ZoneId(zone)));
                    candidates.any(|id| {
                        matches!(self.targets[id.index()].backend, TargetBackend::Pod(it) if std::ptr::eq(&self.servers[it.index()], server))
                    })
                }
                // Other clients keep their connections to a pod that is no longer an endpoint.
                _ => server.has_been_endpoint,
            })
    }

    /// Returns whether requests find a pod through its Service's endpoints, and not only through a target group.
    fn is_found_by_endpoints(&self, server: &Server) -> bool {
        self.senders_to(server).any(|sender| !self.has_pods_as_targets(sender))
    }

    pub(super) fn has_pods_as_targets(&self, sender: &RequestSender) -> bool {
        sender.frontend.is_some_and(|frontend| self.layout.groups[frontend.group.index()].target_type == TargetType::Ip)
    }

    fn senders_to(&self, server: &Server) -> impl Iterator<Item = &RequestSender> {
        let services = &self.services[server.service.index()].selecting_services;
        self.senders.iter().filter(|sender| services.contains(&sender.service))
    }
}
