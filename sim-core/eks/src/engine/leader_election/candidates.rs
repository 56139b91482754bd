//! Looks up the active leader of each component, and computes the times at which candidates renew or read the Lease.

use crate::engine::api_server::fleet::ApiServerSpec;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::leader_election::lease::CandidateState;
use crate::ids::{ApiServerId, Component};
use crate::parameters::Parameters;
use sim_kernel::{RunKey, SimDuration, StreamId};

pub(super) const INITIAL_OFFSET_STREAM: StreamId = StreamId::new("leadership/phase");
const RETRY_JITTER_STREAM: StreamId = StreamId::new("leadership/pause");

impl ApiLayer {
    /// Returns a component's active leader and the leader's term (the number of leader transitions). Returns `None`
    /// while the lease has no holder or the holder is still starting.
    #[inline]
    pub(crate) fn leader(&self, component: Component) -> Option<(ApiServerId, u32)> {
        self.leases[component.index()].active_leader()
    }

    /// Initializes a standby candidate at a random point between two polls of the lease. Returns the duration from time
    /// zero to the next poll. `since_renewal` is the duration from the holder's last renewal to time zero.
    ///
    /// The length of the current polling interval is drawn with a bias toward long values, because an arbitrary instant
    /// is more likely to fall in a long interval than in a short one.
    pub(super) fn initialize_standby_candidate(
        &mut self,
        parameters: &Parameters,
        key: RunKey,
        component: Component,
        server: ApiServerId,
        since_renewal: SimDuration,
    ) -> SimDuration {
        let parameters = &parameters.leader_election;
        let mut draw = key.draw(INITIAL_OFFSET_STREAM, candidate_draw_id(component, server), 0);
        let fraction_left = draw.uniform();
        let max_factor = 1.0 + parameters.jitter;
        let interval = parameters.retry_period.scaled((1.0 + draw.uniform() * (max_factor * max_factor - 1.0)).sqrt());
        let until_poll = interval.scaled(fraction_left);
        self.leases[component.index()].initialize_standby(server, until_poll, interval, since_renewal);
        until_poll
    }

    /// Returns how long a candidate waits before its next lease request, once the response to its request number
    /// `attempt` has arrived. The holder waits for the retry period. A standby adds jitter to that period.
    #[inline]
    pub(crate) fn next_lease_attempt_delay(
        &self,
        parameters: &Parameters,
        key: RunKey,
        component: Component,
        server: ApiServerId,
        attempt: u32,
    ) -> SimDuration {
        let parameters = &parameters.leader_election;
        if let CandidateState::Holder { .. } = self.leases[component.index()].state(server) {
            return parameters.retry_period;
        }
        let fraction =
            key.draw(RETRY_JITTER_STREAM, candidate_draw_id(component, server), u64::from(attempt)).uniform();
        parameters.retry_period.scaled(1.0 + parameters.jitter * fraction)
    }

    /// Releases the leases held on an API server instance that shuts down gracefully. A component releases its lease
    /// only if it is configured to.
    pub(crate) fn release_leader_leases(&mut self, parameters: &Parameters, server: ApiServerId) {
        let parameters = &parameters.leader_election;
        for component in Component::ALL {
            let releases = match component {
                Component::Scheduler => parameters.scheduler_releases,
                Component::ControllerManager | Component::CloudControllerManager => parameters.controllers_release,
            };
            if releases {
                self.leases[component.index()].release(server);
            }
        }
    }

    /// Returns the size and Kubernetes version of the control plane instance that runs a component's leader. If the
    /// component has no leader, returns the control plane's configured size and version.
    pub(crate) fn leader_instance_spec(&self, component: Component) -> ApiServerSpec {
        self.leader(component).map_or(self.fleet.spec(), |(server, _)| self.fleet.at(server).kind)
    }

    /// Returns whether a component's active leader is the one of `term`, as [`ApiLayer::leader`] returned it.
    pub(crate) fn is_current_leader(&self, component: Component, term: u32) -> bool {
        self.leader(component).is_some_and(|(_, current)| current == term)
    }
}

/// Returns a unique ID for a candidate. Random draws are keyed by this ID, so each candidate gets independent values.
pub(super) fn candidate_draw_id(component: Component, server: ApiServerId) -> u64 {
    (component.index() as u64) << 8 | u64::from(server.0)
}
