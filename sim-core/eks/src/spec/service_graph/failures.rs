//! Finds the services that do not work while some members are down.

use super::{GraphService, ServiceGraph};
use crate::record::NeedKind;
use std::collections::VecDeque;

/// The state of a workload or dependency itself, ignoring failures of the services that it needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberState {
    /// The member can serve requests.
    Works,
    /// The member is scaled to zero. It does not count as down, but cannot keep its service up either.
    Idle,
    /// The member cannot serve requests.
    Down,
    /// The member serves callers in the cluster, but its load balancers have no healthy target yet.
    Registering,
}

impl MemberState {
    /// Returns whether the member serves callers in the cluster.
    pub(crate) fn is_serving(self) -> bool {
        matches!(self, MemberState::Works | MemberState::Registering)
    }
}

/// The reason why a service does not work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceFailure {
    /// This member of the service is down, and no other member works.
    Own(usize),
    /// Something that the service needs does not work.
    Needs {
        /// The member that is needed directly.
        member: usize,
        /// The role of that member.
        kind: NeedKind,
        /// The workload or dependency at the end of the dependency chain, in which the failure originates.
        root: usize,
    },
}

impl ServiceFailure {
    /// Returns the workload or dependency in which this failure originates.
    pub(crate) fn root(self) -> usize {
        match self {
            ServiceFailure::Own(root) | ServiceFailure::Needs { root, .. } => root,
        }
    }
}

/// The members that do not work, either on their own or because a required call fails.
struct FailedMembers<'a> {
    states: &'a [MemberState],
    failures: Vec<Option<ServiceFailure>>,
}

impl FailedMembers<'_> {
    /// Returns the first failure among `members`, or `None` if any of them works or all are scaled to zero.
    fn failure_if_none_works(&self, members: &[usize]) -> Option<ServiceFailure> {
        let is_out = |member: &usize| self.failures[*member].is_some() || self.states[*member] == MemberState::Idle;
        members.iter().all(is_out).then(|| members.iter().find_map(|member| self.failures[*member])).flatten()
    }

    /// Returns a failure if all working `members` still wait for their load balancer.
    fn missing_target(&self, members: &[usize]) -> Option<ServiceFailure> {
        let find = |state| members.iter().copied().find(|it| self.states[*it] == state && self.failures[*it].is_none());
        find(MemberState::Registering).filter(|_| find(MemberState::Works).is_none()).map(ServiceFailure::Own)
    }
}

impl ServiceGraph {
    /// Returns why each service does not work, or `None` if it works. `states` has one entry for each member.
    pub fn failures(&self, states: &[MemberState]) -> Vec<Option<ServiceFailure>> {
        let failed = self.failed_members(states);
        let failure = |service: &GraphService| {
            failed.failure_if_none_works(&service.members).or_else(|| self.external_path_failure(service, &failed))
        };
        self.services.iter().map(failure).collect()
    }

    /// Follows the required calls backwards from the members that are down. A failure spreads only from such a member,
    /// so a cycle of calls cannot keep itself down.
    fn failed_members<'a>(&self, states: &'a [MemberState]) -> FailedMembers<'a> {
        let mut failed = FailedMembers { states, failures: vec![None; states.len()] };
        let mut queue: VecDeque<(usize, usize)> = VecDeque::new();
        for member in (0..states.len()).filter(|member| states[*member] == MemberState::Down) {
            failed.failures[member] = Some(ServiceFailure::Own(member));
            queue.push_back((member, member));
        }
        while let Some((member, root)) = queue.pop_front() {
            for need in self.needs_by_callee[member].iter().map(|need| &self.needs[*need]) {
                let has_worked = states[need.caller].is_serving() && failed.failures[need.caller].is_none();
                if has_worked && failed.failure_if_none_works(&need.callees).is_some() {
                    let kind = if self.dns == Some(member) { NeedKind::Dns } else { NeedKind::Call };
                    failed.failures[need.caller] = Some(ServiceFailure::Needs { member, kind, root });
                    queue.push_back((need.caller, root));
                }
            }
        }
        failed
    }

    /// Returns the failure of a public service's load balancer, of its proxies or of cluster DNS.
    fn external_path_failure(&self, service: &GraphService, failed: &FailedMembers<'_>) -> Option<ServiceFailure> {
        let is_idle = service.members.iter().all(|member| failed.states[*member] == MemberState::Idle);
        if !service.is_public || service.is_dependency || is_idle {
            return None;
        }
        let dns_failure = || {
            let member = self.dns.filter(|_| service.members.iter().all(|it| self.needs_dns[*it]))?;
            Some(ServiceFailure::Needs { member, kind: NeedKind::Dns, root: failed.failures[member]?.root() })
        };
        self.proxy_failure(&service.proxies, failed)
            .or_else(dns_failure)
            .or_else(|| failed.missing_target(&service.members))
    }

    /// Returns the failure that blocks the paths through `proxies`, or `None` if one path from outside is open.
    fn proxy_failure(&self, proxies: &[usize], failed: &FailedMembers<'_>) -> Option<ServiceFailure> {
        // Walk from the service outwards through chained proxies. Each entry holds a proxy to check, and the entry of
        // `proxies` through which that proxy reaches the service.
        let mut paths: Vec<(usize, usize)> = proxies.iter().map(|proxy| (*proxy, *proxy)).collect();
        let (mut next, mut blocking) = (0, None);
        while let Some(&(proxy, member)) = paths.get(next) {
            next += 1;
            if let Some(failure) = failed.failures[proxy].or_else(|| failed.missing_target(&[proxy])) {
                blocking.get_or_insert(ServiceFailure::Needs { member, kind: NeedKind::Proxy, root: failure.root() });
            } else if failed.states[proxy] == MemberState::Works {
                let in_front = &self.services[*self.services_of(proxy).first()?].proxies;
                if in_front.is_empty() {
                    return None;
                }
                for &outer in in_front {
                    if paths.iter().all(|(visited, _)| *visited != outer) {
                        paths.push((outer, member));
                    }
                }
            }
        }
        blocking
    }
}
