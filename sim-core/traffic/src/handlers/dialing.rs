//! A client's way through the addresses of a load balancer, by the rule of [`Dial`].
//!
//! An NLB passes the client's handshake on, so a dead or refusing target also sends the client to the next address. The
//! other load balancers complete the handshake themselves.

use sim_kernel::{SimDuration, SimTime};

use super::Sidecar;
use super::retransmission::LostSegment;
use crate::components::attempts::Attempt;
use crate::components::pool::Route;
use crate::components::sender::BalancerFrontend;
use crate::dial::Dial;
use crate::ids::AttemptId;
use crate::layout::BalancerKind;
use crate::traffic::Traffic;

/// Resolves the load balancer's name, and routes the attempt to the first address.
#[inline]
pub(super) fn start(traffic: &mut Traffic, now: SimTime, id: AttemptId, frontend: BalancerFrontend) {
    let Attempt { random_key: key, request, .. } = traffic.attempts[id];
    let (first, others) = traffic.resolve_balancer_address(now, key, request.flow, request.client, frontend.balancer);
    let attempt = &mut traffic.attempts[id];
    (attempt.route.entry_zone, attempt.dialed_at) = (first, now);
    if traffic.dial != Dial::OneAddress {
        attempt.untried_addresses = others;
    }
}

/// Whether the client shakes hands with the target itself.
fn is_passed_through(traffic: &Traffic, id: AttemptId) -> bool {
    let frontend = traffic.senders[traffic.attempts[id].request.flow.index()].frontend;
    frontend.is_some_and(|frontend| frontend.kind == BalancerKind::Network)
}

/// Whether the client itself sees a pod's closed port as a refused connection. A sidecar accepts it, and responds with 503.
pub(super) fn is_refused_by_pod(traffic: &Traffic, id: AttemptId) -> bool {
    is_passed_through(traffic, id)
        && !traffic.sidecars.get(&traffic.attempts[id].route.server).is_some_and(Sidecar::responds)
}

/// Whether the client moves on to another address if `segment` keeps getting lost.
pub(super) fn moves_on_if_lost(traffic: &Traffic, id: AttemptId, segment: LostSegment) -> bool {
    matches!(segment, LostSegment::SynToBalancer) || segment.is_syn() && is_passed_through(traffic, id)
}

fn time_left(traffic: &Traffic, now: SimTime, attempt: &Attempt) -> SimDuration {
    (attempt.dialed_at + traffic.senders[attempt.request.flow.index()].client.connect_timeout).saturating_since(now)
}

/// Returns how long the client waits for an address that it first tried at `since`.
pub(super) fn address_timeout(traffic: &Traffic, since: SimTime, id: AttemptId) -> SimDuration {
    let attempt = &traffic.attempts[id];
    let untried = attempt.untried_addresses.iter().count() as u64;
    traffic.dial.address_timeout(time_left(traffic, since, attempt), untried).min(traffic.tcp.total_syn_timeout())
}

/// Whether the client has another address at `at`, and time to try it.
pub(super) fn can_move_on(traffic: &Traffic, at: SimTime, id: AttemptId) -> bool {
    let attempt = &traffic.attempts[id];
    attempt.untried_addresses.iter().next().is_some()
        && at < attempt.deadline
        && time_left(traffic, at, attempt) > SimDuration::ZERO
}

/// Routes the attempt to a random one of the untried addresses.
pub(super) fn move_on(traffic: &mut Traffic, id: AttemptId) {
    traffic.adjust_outstanding_count(id, -1);
    let attempt = &mut traffic.attempts[id];
    let next = attempt.untried_addresses.nth_wrapping(attempt.random_key as u32).expect("an address is left");
    attempt.untried_addresses.set(next, false);
    attempt.failed_addresses += 1;
    attempt.route = Route::from_entry_zone(next);
}
