//! `kubectl exec` sessions:
//!
//! ```text
//! client -> API server -> its ENI -> kubelet:10250 -> StreamOpens: the command runs -> Ends: the user exits
//!                              |-> no rule, no interface or node down: StreamFails after the dial timeout
//! open stream: the API server exits -> closed immediately
//!              the path drops all packets -> hangs until the client's pings cause a TCP timeout
//!              no pings -> the load balancer drops the idle flow: Idle
//! ```

use crate::api_op::{ApiOp, Outcome};
use crate::cause::Cause;
use crate::engine::api_server::requests::Requests;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState};
use crate::engine::clients::dial::draw_handshake_duration;
use crate::engine::clients::exec_streams::Streams;
use crate::engine::cluster::ClusterState;
use crate::engine::event::steps::{RequestStep, StreamStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::metrics::timeline::Timeline;
use crate::engine::network::api_endpoint_dns::AddressOwner;
use crate::engine::world::World;
use crate::ids::NodeId;
use crate::model::Model;
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const TARGET_NODE_STREAM: StreamId = StreamId::new("exec/node");
const DIAL_LATENCY_STREAM: StreamId = StreamId::new("exec/dial");
const SESSION_DURATION_STREAM: StreamId = StreamId::new("exec/lasts");
const PING_PHASE_STREAM: StreamId = StreamId::new("exec/ping");

/// Why a `kubectl exec` session was disconnected.
#[derive(Clone, Copy)]
enum DisconnectReason {
    ServerStopped,
    IdleTimeout,
    TcpTimeout,
}

impl DisconnectReason {
    fn description(self) -> &'static str {
        match self {
            DisconnectReason::ServerStopped => "its API server stopped",
            DisconnectReason::IdleTimeout => "the NLB idle timeout expired",
            DisconnectReason::TcpTimeout => "the TCP connection timed out",
        }
    }
}

impl World {
    /// Opens a connection from the API server to the kubelet of the pod that a `kubectl exec` request targets.
    #[cold]
    pub(crate) fn dial_kubelet_for_exec(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let server = self.requests.at(slot).server;
        let Some(node) = pick_exec_node(self.key, &self.requests, &self.cluster, slot) else {
            // No node has pods, so the API server responds that the pod does not exist.
            return self.finish_request_on_server(now, slot, Outcome::Succeeded, calendar);
        };
        let timeout = self.model.parameters.exec.dial_timeout;
        if let Some(reason) = self.network_view().describe_kubelet_dial_failure(&self.cluster, server, node) {
            let cause = self.network.vpc_change_cause.or(self.cluster.nodes[node.index()].story);
            let site = self.node_network().origin_of(node).site;
            self.metrics.timeline.record(now, Weight::Step, cause, EventKind::ExecUnreached, u64::from(site.0), || {
                format!("kubectl exec fails because the API server cannot reach the kubelet: {reason}")
            });
            return calendar.schedule(now + timeout, self.requests.event_for_step(slot, RequestStep::StreamFails));
        }
        let legs = self.network_view().hops_to_kubelet(&self.cluster, server, node);
        let mut draw = self.requests.rng_for_request(self.key, slot, DIAL_LATENCY_STREAM);
        let one_way = legs.iter().map(|leg| self.zones.clear_delay(*leg, &mut draw)).sum();
        let handshake_time = draw_handshake_duration(&self.model.parameters, &self.zones, &legs, one_way, &mut draw);
        calendar.schedule(now + handshake_time, self.requests.event_for_step(slot, RequestStep::StreamOpens(node)));
    }

    /// Opens an exec stream once the kubelet has accepted it, and completes the `kubectl exec` request.
    pub(crate) fn on_exec_stream_opened(&mut self, now: SimTime, slot: u32, node: NodeId, calendar: &mut Calendar) {
        let request = self.requests.at(slot);
        let (op, server) = (request.aim, request.server);
        let connection = self.connections.at(request.connection);
        let (ConnectionState::Open { through: address, .. }, ConnectionOwner::External(client)) =
            (connection.state, connection.owner)
        else {
            return self.finish_request_on_server(now, slot, Outcome::Succeeded, calendar);
        };
        let origin = connection.origin;
        let server_generation = self.api.servers[server.index()].generation();
        let node_generation = self.cluster.nodes[node.index()].generation();
        let (stream_slot, generation) =
            self.clients.exec_streams.open(origin, address, (server, server_generation), (node, node_generation));
        let ApiOp::Exec(command) = op else { unreachable!("only exec opens streams") };
        let exec = &self.model.parameters.exec;
        let duration =
            exec.lasts.duration(&mut self.key.draw(SESSION_DURATION_STREAM, u64::from(client), u64::from(command)));
        calendar.schedule(now + duration, Event::Stream(stream_slot, generation, StreamStep::Ends));
        let idle = self.model.parameters.nlb.idle_timeout;
        let uses_load_balancer = matches!(address.of(), AddressOwner::Balancer(_));
        if uses_load_balancer && (exec.ping_period == SimDuration::ZERO || exec.ping_period > idle) {
            calendar.schedule(now + idle, Event::Stream(stream_slot, generation, StreamStep::Idle));
        }
        self.finish_request_on_server(now, slot, Outcome::Succeeded, calendar);
    }

    /// Fails a `kubectl exec` request because the API server could not reach the kubelet.
    pub(crate) fn on_exec_dial_failed(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        self.clients.exec_streams.failed += 1;
        self.finish_request_on_server(now, slot, Outcome::ServerError, calendar);
    }

    /// Updates the open `kubectl exec` streams after a failure or a recovery. A stream may hang, be disconnected or
    /// resume.
    pub(crate) fn update_exec_streams(&mut self, now: SimTime, cause: Cause, calendar: &mut Calendar) {
        for (slot, generation) in self.clients.exec_streams.open_ones() {
            let Some(stream) = self.clients.exec_streams.at(slot, generation).copied() else { continue };
            let (server, server_generation) = stream.server;
            let (node, node_generation) = stream.node;
            let process = &self.api.servers[server.index()];
            if process.generation() != server_generation && !process.is_silent() {
                self.clients.exec_streams.disconnect(
                    &mut self.metrics.timeline,
                    now,
                    slot,
                    cause,
                    DisconnectReason::ServerStopped,
                );
                continue;
            }
            let is_reachable = process.generation() == server_generation
                && self.network_view().is_path_up(stream.origin, stream.through, server)
                && self.cluster.nodes[node.index()].generation() == node_generation
                // Routes and security groups are not checked, because they only affect new connections.
                && self.network_view().describe_kubelet_path_failure(&self.cluster, server, node).is_none();
            match (is_reachable, stream.silent) {
                (false, None) => {
                    self.clients.exec_streams.set_silent(slot, Some((now, cause)));
                    let fraction = self.key.draw(PING_PHASE_STREAM, u64::from(slot), u64::from(generation)).uniform();
                    let ping = self.model.parameters.exec.ping_period.scaled(fraction);
                    let times_out_at = now + ping + self.model.parameters.network.tcp_give_up;
                    calendar.schedule(times_out_at, Event::Stream(slot, generation, StreamStep::GivenUp));
                }
                (true, Some(_)) => self.clients.exec_streams.set_silent(slot, None),
                _ => {}
            }
        }
    }
}

impl Streams {
    /// Handles a timer of a `kubectl exec` stream. Ignores the timer if that stream has been closed.
    pub(crate) fn handle_event(
        &mut self,
        model: &Model,
        timeline: &mut Timeline,
        now: SimTime,
        slot: u32,
        generation: u32,
        step: StreamStep,
    ) {
        let Some(stream) = self.at(slot, generation).copied() else { return };
        let hang = stream.silent;
        match step {
            StreamStep::Ends if hang.is_none() => self.close(slot, now, false),
            StreamStep::Ends => {} // the stream hangs, so the user is still waiting for output
            StreamStep::Idle => self.disconnect(timeline, now, slot, None, DisconnectReason::IdleTimeout),
            StreamStep::GivenUp => {
                let timeout = model.parameters.network.tcp_give_up;
                if let Some((_, cause)) = hang.filter(|(since, _)| now.saturating_since(*since) >= timeout) {
                    self.disconnect(timeline, now, slot, cause, DisconnectReason::TcpTimeout);
                }
            }
        }
    }

    fn disconnect(&mut self, timeline: &mut Timeline, now: SimTime, slot: u32, cause: Cause, reason: DisconnectReason) {
        self.close(slot, now, true);
        timeline.record(now, Weight::Step, cause, EventKind::ExecBroken, reason as u64, || {
            format!("kubectl exec session is disconnected: {}", reason.description())
        });
    }
}

/// Picks the node that a `kubectl exec` request targets, at random among the registered nodes that have pods.
fn pick_exec_node(key: RunKey, requests: &Requests, cluster: &ClusterState, slot: u32) -> Option<NodeId> {
    let is_candidate = |node: &NodeId| {
        let state = &cluster.nodes[node.index()];
        state.ready().is_some() && !state.pods().is_empty()
    };
    let nodes: Vec<NodeId> = (0..cluster.node_count()).map(NodeId).filter(is_candidate).collect();
    let mut draw = requests.rng_for_request(key, slot, TARGET_NODE_STREAM);
    (!nodes.is_empty()).then(|| nodes[draw.below(nodes.len() as u64) as usize])
}
