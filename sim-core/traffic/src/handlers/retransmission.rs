//! Retransmission of lost packets. Each retransmission sees the current state of the network and the pod.
//!
//! | lost packet | retransmitted after | retransmission limit |
//! | --- | --- | --- |
//! | DNS query | the resolver's timeout | the resolver's number of attempts |
//! | SYN | 1, 2, 4 ... s | the address's part of the connect timeout, or `tcp_syn_retries` |
//! | request, response | 0.2, 0.4, 0.8 ... s | the attempt's timeout, or `tcp_retries2` |
//!
//! A retransmission goes to the same target and pod as the original packet, because conntrack and an NLB's flow table
//! remember the choice for each connection.
//!
//! # Short interruptions
//!
//! A partition, packet loss or process pause that is much shorter than every timeout delays requests without failing
//! them. This applies to every hop: client to load balancer, load balancer to pod or node port, and pod to pod.
//!
//! Because the backoff doubles, a request can wait twice as long as the fault lasts. An ALB's connect timeout is 10 s,
//! so all its new connections survive a partition of up to 7 s. If a process exits during the interruption, its
//! connections are reset when connectivity returns.
//!
//! A paused process (`volume.pause_io`) accepts requests until its `queue` is full, and TCP retransmits the rest. When
//! it resumes, it completes its in-flight requests and then the backlog.
//!
//! The limits and parameters, by lost packet:
//!
//! - SYN: retransmitted until the connect timeout, at most 127 s (`connection.syn_retry`, `elb.connect_timeout`,
//!   `app_client.connect_timeout`).
//! - Request or response: retransmitted until the request timeout, or the TCP timeout of 924 s (`network.rto_min`,
//!   `network.rto_max`, `network.tcp_give_up`).
//! - DNS query: retransmitted until the resolver has used all its attempts (`coredns.client_timeout`,
//!   `coredns.client_attempts`).

use sim_kernel::{SimDuration, SimTime};

use super::routing::RouteError;
use super::{MIN_STEP_DELAY, RequestStep, dialing};
use crate::aggregation::TimeShift;
use crate::change::Process;
use crate::components::attempts::AttemptPhase;
use crate::components::pool::Connection;
use crate::components::sender::BalancerFrontend;
use crate::ids::{AttemptId, ServerId};
use crate::outcomes::{Cause, Failure, Symptom};
use crate::timer_queue::TimerQueue;
use crate::traffic::Traffic;

/// A lost packet, with the state needed to resume the attempt.
#[derive(Clone, Copy, Debug)]
pub enum LostSegment {
    /// A query to CoreDNS.
    DnsQuery,
    /// The client's SYN to the load balancer's address in the attempt's route.
    SynToBalancer,
    /// The request to the load balancer, on the given reused connection or on a new one.
    RequestToBalancer(Option<Connection>),
    /// A packet that an NLB has dropped because it has no capacity or no target.
    DroppedByNlb(Option<Connection>),
    /// A SYN to the NodePort on the target node. The packet is lost before kube-proxy chooses a pod.
    SynToNode,
    SynToPod(ServerId),
    /// The request to the pod in the attempt's route. `generation` identifies the process that accepted the connection.
    /// `expires` is the time at which the keep-alive timeout of that process closes the connection.
    RequestToPod {
        generation: u16,
        expires: SimTime,
    },
    /// The pod's response, or the FIN of a process that exited before responding.
    Response,
}

impl LostSegment {
    pub(super) fn is_syn(self) -> bool {
        matches!(self, Self::SynToBalancer | Self::DroppedByNlb(None) | Self::SynToNode | Self::SynToPod(_))
    }

    fn is_from_client_to_balancer(self) -> bool {
        matches!(self, Self::SynToBalancer | Self::RequestToBalancer(_))
    }
}

/// The retransmission state of a lost segment.
#[derive(Clone, Copy, Debug)]
struct PendingRetransmission {
    segment: LostSegment,
    /// The time and cause of the first loss.
    first_lost_at: SimTime,
    cause: Cause,
    loss_count: u32,
}

#[derive(Clone, Copy, Debug)]
enum AttemptTimer {
    Retransmit(PendingRetransmission),
    /// The client tries the next address of the load balancer, because of this cause.
    NextAddress(Cause),
    /// The deadline of an attempt that does not use the regular timeout. Such an attempt cannot wait in the
    /// `RequestSender`'s deadline queue, which assumes equal timeouts. The symptom is the error that the client sees at
    /// the deadline.
    Deadline(Symptom),
}

/// The retransmission and deadline timers, ordered by time and by the attempt's key. A timer is ignored if its attempt
/// has already ended.
#[derive(Clone, Debug)]
pub struct AttemptTimers(TimerQueue<(AttemptId, AttemptTimer)>);

impl AttemptTimers {
    pub fn new() -> Self {
        AttemptTimers(TimerQueue::new())
    }

    pub fn shift_times(&mut self, shift: TimeShift) {
        self.0.shift_times(shift, |(_, timer)| {
            let AttemptTimer::Retransmit(PendingRetransmission { segment, first_lost_at, .. }) = timer else { return };
            shift.apply([first_lost_at]);
            match segment {
                LostSegment::RequestToBalancer(Some(conn)) | LostSegment::DroppedByNlb(Some(conn)) => {
                    conn.shift_times(shift)
                }
                LostSegment::RequestToPod { expires, .. } => shift.apply([expires]),
                _ => {}
            }
        });
    }
}

impl Traffic {
    /// Starts retransmitting a segment after its first loss.
    #[cold]
    pub(super) fn start_retransmitting(&mut self, now: SimTime, id: AttemptId, segment: LostSegment, cause: Cause) {
        if self.attempts[id].phase != AttemptPhase::AwaitingResponse {
            return;
        }
        let sender = &self.senders[self.attempts[id].request.flow.index()];
        if segment.is_from_client_to_balancer() && sender.client.timeout > sender.timeout_and_symptom.0 {
            // The request has not reached the load balancer, so only the client's timeout applies and not the load
            // balancer's idle timeout.
            self.set_deadline(id, now + sender.client.timeout, Symptom::Timeout);
        }
        self.schedule_retransmission(
            now,
            id,
            PendingRetransmission { segment, first_lost_at: now, cause, loss_count: 1 },
            cause,
        );
    }

    /// Handles the timers that are due.
    #[cold]
    pub(super) fn run_timers(&mut self, now: SimTime) {
        while let Some((key, (id, timer))) = self.timers.0.pop_due(now) {
            if !self.attempts.is_awaiting_response(id, key) {
                continue;
            }
            match timer {
                AttemptTimer::Retransmit(pending) => self.retransmit(now, id, pending),
                AttemptTimer::NextAddress(cause) => {
                    dialing::move_on(self, id);
                    let segment = LostSegment::SynToBalancer;
                    self.retransmit(
                        now,
                        id,
                        PendingRetransmission { segment, first_lost_at: now, cause, loss_count: 0 },
                    );
                }
                AttemptTimer::Deadline(symptom) => {
                    self.attempts[id].failure.symptom = symptom;
                    self.fail_attempt(now, id);
                }
            }
        }
        self.schedule_timer_poll();
    }

    fn set_timer(&mut self, at: SimTime, id: AttemptId, timer: AttemptTimer) {
        self.timers.0.set(at, self.attempts[id].random_key, (id, timer));
        self.schedule_timer_poll();
    }

    fn schedule_timer_poll(&mut self) {
        if let Some(at) = self.timers.0.request_next_poll() {
            self.request_steps.schedule(at, RequestStep::RunTimers);
        }
    }

    /// Makes the client try another address at `at`. Returns false if it cannot.
    pub(super) fn try_next_address(&mut self, at: SimTime, id: AttemptId, cause: Cause) -> bool {
        let can_move_on = dialing::can_move_on(self, at, id);
        if can_move_on {
            self.set_timer(at, id, AttemptTimer::NextAddress(cause));
        }
        can_move_on
    }

    pub(super) fn set_deadline(&mut self, id: AttemptId, at: SimTime, symptom: Symptom) {
        self.attempts[id].deadline = at;
        self.set_timer(at, id, AttemptTimer::Deadline(symptom));
    }

    /// Schedules the next retransmission. If the retransmission limit is reached, schedules the attempt's failure
    /// instead. `latest_cause` is the cause of the most recent packet loss.
    fn schedule_retransmission(
        &mut self,
        now: SimTime,
        id: AttemptId,
        pending: PendingRetransmission,
        latest_cause: Cause,
    ) {
        self.set_connecting(id, pending.segment.is_syn() || matches!(pending.segment, LostSegment::DnsQuery));
        let network = &self.layout.network;
        let delay = match pending.segment {
            LostSegment::DnsQuery => network.dns_timeout.max(MIN_STEP_DELAY),
            segment if segment.is_syn() => self.tcp.backoff(self.tcp.syn_timeout, pending.loss_count),
            _ => self.tcp.backoff(network.retransmission, pending.loss_count),
        };
        let is_dialing = dialing::moves_on_if_lost(self, id, pending.segment);
        let (limit, symptom) = match is_dialing {
            true => (dialing::address_timeout(self, pending.first_lost_at, id), Symptom::ConnectTimeout),
            false => self.retransmission_limit(id, pending.segment),
        };
        let waited = now + delay - pending.first_lost_at;
        // The address of a deleted pod never responds again, so further SYN retransmissions to it need not be
        // simulated.
        let is_unreachable = latest_cause == Cause::PodGone && pending.segment.is_syn();
        if waited < limit && !is_unreachable {
            self.record_possible_timeout_cause(id, pending.cause, waited);
            if now + delay < self.attempts[id].deadline {
                self.set_timer(now + delay, id, AttemptTimer::Retransmit(pending));
            }
            return;
        }
        self.record_possible_timeout_cause(id, pending.cause, limit.max(MIN_STEP_DELAY));
        let ends_at = (pending.first_lost_at + limit).max(now + MIN_STEP_DELAY);
        if is_dialing && self.try_next_address(ends_at, id, pending.cause) {
            if !pending.segment.is_from_client_to_balancer() {
                self.record_dead_target_wait(id, pending.cause);
            }
            return;
        }
        // When the pod's kernel stops retransmitting a response, the client is not notified.
        if !matches!(pending.segment, LostSegment::Response) {
            let at = self.senders[self.attempts[id].request.flow.index()].service;
            let due = (pending.first_lost_at + limit).max(now) + self.attempts[id].network_time;
            self.schedule_failure(due, id, Failure { symptom, cause: pending.cause, at });
        }
    }

    /// Returns how long a segment is retransmitted, and the symptom that the client sees afterwards.
    fn retransmission_limit(&self, id: AttemptId, segment: LostSegment) -> (SimDuration, Symptom) {
        let sender = &self.senders[self.attempts[id].request.flow.index()];
        let proxy =
            sender.frontend.filter(|_| sender.is_behind_layer_7_balancer() && !segment.is_from_client_to_balancer());
        let network = &self.layout.network;
        match (segment, proxy) {
            (LostSegment::DnsQuery, _) => {
                (network.dns_timeout.max(MIN_STEP_DELAY) * u64::from(network.dns_attempts), Symptom::NameNotResolved)
            }
            (_, Some(frontend)) if segment.is_syn() => {
                let timeout = self.layout.balancers[frontend.balancer.index()].connect_timeout;
                (timeout.min(self.tcp.total_syn_timeout()), Symptom::Http504)
            }
            (_, None) if segment.is_syn() => {
                (sender.client.connect_timeout.min(self.tcp.total_syn_timeout()), Symptom::ConnectTimeout)
            }
            (_, Some(_)) => (self.tcp.give_up, Symptom::Http504),
            (_, None) => (self.tcp.give_up, Symptom::Timeout),
        }
    }

    fn retransmit(&mut self, now: SimTime, id: AttemptId, pending: PendingRetransmission) {
        // Routing may choose a different target, so the attempt is removed from its target's outstanding count and
        // added again afterwards.
        self.adjust_outstanding_count(id, -1);
        self.set_connecting(id, false);
        let outcome = self.resend_segment(now, id, pending);
        self.adjust_outstanding_count(id, 1);
        let is_before_balancer =
            matches!(outcome, Err(RouteError::PacketLost(segment, _)) if segment.is_from_client_to_balancer());
        let is_connecting = matches!(outcome, Err(RouteError::PacketLost(segment, _)) if segment.is_syn());
        let sender = &self.senders[self.attempts[id].request.flow.index()];
        // The attempt's regular timeout starts only when the request reaches the load balancer, or when the proxy has
        // connected.
        if pending.segment.is_from_client_to_balancer() && !is_before_balancer
            || sender.upstream.is_some() && pending.segment.is_syn() && !is_connecting
        {
            let (timeout, symptom) = sender.timeout_and_symptom;
            if now + timeout < self.attempts[id].deadline {
                self.set_deadline(id, now + timeout, symptom);
            }
        }
        match outcome {
            Ok(()) if matches!(pending.segment, LostSegment::Response) => self.deliver_response(now, id),
            Ok(()) => self.on_arrival_at_pod(now, id),
            Err(RouteError::PacketLost(segment, cause)) => {
                let next = match pending.loss_count > 0 && self.is_same_packet(id, pending.segment, segment) {
                    true => PendingRetransmission { segment, loss_count: pending.loss_count + 1, ..pending },
                    false => PendingRetransmission { segment, first_lost_at: now, cause, loss_count: 1 },
                };
                self.schedule_retransmission(now, id, next, cause);
            }
            Err(error) => self.on_route_error(now, id, error),
        }
    }

    /// Returns whether two lost segments are the same packet, in which case the retransmission backoff keeps growing. A
    /// layer 4 load balancer forwards the client's SYN, so that SYN is the same packet on both sides of the load
    /// balancer.
    fn is_same_packet(&self, id: AttemptId, before: LostSegment, after: LostSegment) -> bool {
        let is_proxied = self.senders[self.attempts[id].request.flow.index()].is_behind_layer_7_balancer();
        let is_same_connection =
            !is_proxied || before.is_from_client_to_balancer() == after.is_from_client_to_balancer();
        std::mem::discriminant(&before) == std::mem::discriminant(&after)
            || before.is_syn() && after.is_syn() && is_same_connection
    }

    fn resend_segment(
        &mut self,
        now: SimTime,
        id: AttemptId,
        pending: PendingRetransmission,
    ) -> Result<(), RouteError> {
        match pending.segment {
            LostSegment::DnsQuery => {
                self.query_dns(id, pending.loss_count)?;
                self.connect_in_cluster(now, id)
            }
            LostSegment::SynToBalancer => {
                self.connect_to_balancer(now, id)?;
                self.send_to_balancer(now, id, self.frontend_of(id), None)
            }
            LostSegment::RequestToBalancer(conn) => self.send_to_balancer(now, id, self.frontend_of(id), conn),
            LostSegment::DroppedByNlb(conn) => self.forward_to_target(now, id, self.frontend_of(id), conn),
            LostSegment::SynToNode => self.connect_to_target(now, id),
            LostSegment::SynToPod(server) => self.connect_to_pod(now, id, Ok(server)),
            LostSegment::RequestToPod { generation, expires } => self.resend_request(now, id, generation, expires),
            LostSegment::Response => self.resend_response(now, id),
        }
    }

    fn frontend_of(&self, id: AttemptId) -> BalancerFrontend {
        self.senders[self.attempts[id].request.flow.index()].frontend.expect("the attempt was sent to a load balancer")
    }

    fn resend_request(
        &mut self,
        now: SimTime,
        id: AttemptId,
        generation: u16,
        expires: SimTime,
    ) -> Result<(), RouteError> {
        let (segment, route) = (LostSegment::RequestToPod { generation, expires }, self.attempts[id].route);
        let lost = |cause| RouteError::PacketLost(segment, cause);
        self.check_process_still_running(id, generation, segment)?;
        let path = self.path_from_sender(&self.attempts[id].request, route).map_err(lost)?;
        let process = self.servers[route.server.index()].process;
        match process {
            Process::Down | Process::Closing => Err(self.connection_reset_error(id, Cause::PortClosed)),
            Process::Frozen if self.check_queue_full(now, route.server) => Err(lost(Cause::PodFrozen)),
            Process::Serving if now >= expires => Err(self.connection_reset_error(id, Cause::IdleClosed)),
            _ => self.add_round_trip(now, id, path).map_err(lost),
        }
    }

    fn resend_response(&mut self, now: SimTime, id: AttemptId) -> Result<(), RouteError> {
        let lost = |cause| RouteError::PacketLost(LostSegment::Response, cause);
        self.check_process_still_running(id, self.attempts[id].process_generation, LostSegment::Response)?;
        let path = self.response_path(&self.attempts[id]).map_err(lost)?;
        if self.draw_packet_loss(now, id, path) { Err(lost(Cause::Network)) } else { Ok(()) }
    }

    /// Returns an error if the pod's process has exited since the connection was opened. The error is a connection
    /// reset if the network delivers packets, and another packet loss if it does not.
    fn check_process_still_running(
        &self,
        id: AttemptId,
        generation: u16,
        segment: LostSegment,
    ) -> Result<(), RouteError> {
        let route = self.attempts[id].route;
        let server = &self.servers[route.server.index()];
        if server.generation == generation {
            return Ok(());
        }
        Err(match self.path_from_sender(&self.attempts[id].request, route) {
            Err(Cause::PodGone) if server.interface_path.loss >= 1.0 => RouteError::PacketLost(segment, Cause::Network),
            Ok(_) | Err(Cause::PodGone) => self.connection_reset_error(id, Cause::PodKilled),
            Err(cause) => RouteError::PacketLost(segment, cause),
        })
    }

    fn connection_reset_error(&self, id: AttemptId, cause: Cause) -> RouteError {
        let sender = &self.senders[self.attempts[id].request.flow.index()];
        RouteError::FailsAfter(SimDuration::ZERO, sender.symptom_of_connection_error(Symptom::Reset), cause)
    }
}
