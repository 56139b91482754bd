//! The health of the control plane, as seen by the load balancer's health checks and by the fast path.

use crate::engine::api_server::requests::{Request, Requests};
use crate::engine::api_server::server::LinkState;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::connections::{ConnectionState, Connections};
use crate::engine::clients::dial::draw_handshake_duration;
use crate::engine::etcd::raft::MemberRole;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::faults::state::{ActiveFault, Faults};
use crate::engine::network::zones::{NetworkLocation, Zones};
use crate::fault::{Effect, Target};
use crate::ids::{ApiServerId, MemberId};
use crate::model::Model;
use crate::objects::fast_path_limits::MAX_STEP_DURATION;
use crate::plan::ZoneId;
use sim_kernel::{RunKey, SimTime, StreamId};

const HEALTH_CHECK_DELAY_STREAM: StreamId = StreamId::new("nlb/check-way");
const READYZ_ETCD_CHECK_STREAM: StreamId = StreamId::new("nlb/check-etcd");

/// A target's response to a health check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HealthCheckResponse {
    Passed,
    Refused,
    /// The target does not respond.
    NoResponse,
    /// `/readyz` hangs, because its etcd check gets no response.
    BlockedOnEtcd,
}

/// A read-only view of the state that determines whether the control plane is healthy.
pub(crate) struct ControlPlaneHealth<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) zones: &'a Zones,
    pub(super) api: &'a ApiLayer,
    pub(super) etcd: &'a EtcdCluster,
    pub(super) faults: &'a Faults,
}

impl ControlPlaneHealth<'_> {
    /// Whether the control plane is free of faults and etcd problems that could affect all API servers.
    pub(super) fn is_healthy(&self, now: SimTime) -> bool {
        self.faults.active().all(is_compatible_with_fast_path)
            && self.etcd.nospace_recovery.is_none()
            && self.etcd.defragmentations.is_empty()
            && self.etcd.raft.is_quiescent_by(now + MAX_STEP_DURATION)
    }

    /// Whether an API server is ready, and every etcd member that it may call is healthy and reachable.
    pub(super) fn is_server_healthy(&self, id: ApiServerId) -> bool {
        let server = &self.api.servers[id.index()];
        let state = |member: MemberId| server.links[member.index()].state;
        let may_be_called =
            |member: &MemberId| self.etcd.has_connection(id, *member) && state(*member) != LinkState::Broken;
        let mut members = self.etcd.raft.ids().filter(may_be_called).peekable();
        server.is_ready()
            && !server.is_silent()
            && server.watch_cache.is_filled()
            && members.peek().is_some()
            && members.all(|member| {
                state(member) == LinkState::Ready
                    && self.is_etcd_member_healthy(member)
                    && self.zones.reaches(server.zone, self.etcd.zone_of(member))
            })
    }

    /// Whether an etcd member is serving and in sync with the leader.
    pub(super) fn is_etcd_member_healthy(&self, member: MemberId) -> bool {
        self.etcd.raft.serves(member) && self.etcd.raft.is_replicating(member)
    }

    /// Returns a target's response to a health check from the NLB node in zone `node` at `now`.
    pub(super) fn health_check_response(&self, now: SimTime, node: ZoneId, server: ApiServerId) -> HealthCheckResponse {
        let process = &self.api.servers[server.index()];
        if process.is_silent() || !self.zones.reaches(node, process.zone) {
            return HealthCheckResponse::NoResponse;
        }
        let checks_readyz = self.model.parameters.nlb.check_readyz;
        if !process.listens() || (checks_readyz && !process.is_ready()) {
            HealthCheckResponse::Refused
        } else if checks_readyz && !self.passes_readyz_etcd_check(now, server) {
            HealthCheckResponse::BlockedOnEtcd
        } else {
            HealthCheckResponse::Passed
        }
    }

    /// Whether a health check times out because of network latency and packet loss between the NLB node and its target.
    /// `started_at` is the start time of the check.
    pub(super) fn is_health_check_too_slow(&self, started_at: SimTime, node: ZoneId, server: ApiServerId) -> bool {
        if !self.zones.is_impaired() {
            return false;
        }
        let to = self.api.servers[server.index()].zone;
        let legs = [(NetworkLocation::Zone(node), to)];
        let draw =
            &mut self.key.draw(HEALTH_CHECK_DELAY_STREAM, health_check_draw_key(node, server), started_at.as_nanos());
        let handshakes =
            draw_handshake_duration(&self.model.parameters, self.zones, &legs, self.zones.mean(node, to), draw);
        let request = self.zones.impaired(self.zones.mean(node, to), &legs, draw);
        let response = self.zones.impaired(self.zones.mean(node, to), &legs, draw);
        handshakes + request + response > self.model.parameters.nlb.health_check_timeout
    }

    /// Whether the etcd check of an API server's `/readyz` succeeds.
    fn passes_readyz_etcd_check(&self, now: SimTime, server: ApiServerId) -> bool {
        let process = &self.api.servers[server.index()];
        let draw = &mut self.key.draw(READYZ_ETCD_CHECK_STREAM, u64::from(server.0), now.as_nanos());
        let Some(member) = process.choose_member(now, draw) else { return false };
        let is_link_ready = process.links[member.index()].state == LinkState::Ready;
        if self.etcd.uses_journal_backend() {
            return is_link_ready && self.etcd.raft.is_up(member);
        }
        let has_leader = matches!(self.etcd.raft.role(member), MemberRole::Leads | MemberRole::Follows(_));
        is_link_ready && has_leader && self.has_enough_etcd_members_up()
    }

    /// Whether enough etcd members are up to commit: a majority with Raft, and any one with a journal.
    fn has_enough_etcd_members_up(&self) -> bool {
        let members_up = self.etcd.raft.ids().filter(|member| self.etcd.raft.is_up(*member)).count();
        if self.etcd.uses_journal_backend() { members_up > 0 } else { 2 * members_up > self.etcd.raft.ids().count() }
    }

    /// Whether an in-flight request on the fast path would still succeed. Called if the control plane may have changed
    /// unexpectedly since the request was sent.
    #[cold]
    pub(super) fn can_fast_path_request_still_succeed(
        &self,
        requests: &Requests,
        connections: &Connections,
        now: SimTime,
        slot: u32,
    ) -> bool {
        let Request { server, connection, .. } = *requests.at(slot);
        let is_silent = matches!(connections.at(connection).state, ConnectionState::Open { silent: Some(_), .. });
        !is_silent
            && self.api.has_server_run_since_send(requests, slot)
            && self.is_healthy(now)
            && self.is_server_healthy(server)
    }

    /// Returns whether the API accepts writes: an API server is up, and etcd has quorum.
    pub(crate) fn is_api_writable(&self) -> bool {
        let is_serving = |server: ApiServerId| {
            let process = &self.api.servers[server.index()];
            process.is_up() && !process.is_silent()
        };
        self.api.server_ids().any(is_serving) && self.has_enough_etcd_members_up()
    }

    /// Returns whether an API server receives the writes that etcd commits. While etcd has no leader, nothing is
    /// committed. The server then misses no writes, so the result is true.
    pub(crate) fn is_receiving_etcd_commits(&self, server: ApiServerId) -> bool {
        let zone = self.api.servers[server.index()].zone;
        if self.etcd.uses_journal_backend() {
            return !self.zones.partitioned_zones().contains(zone);
        }
        let (Some(leader), None) = (self.etcd.raft.leader(), self.etcd.raft.vacant_since()) else { return true };
        let follows_leader = |member: MemberId| match self.etcd.raft.role(member) {
            MemberRole::Leads => member == leader,
            MemberRole::Follows(followed) => followed == leader && self.etcd.raft.is_linked(member, leader),
            MemberRole::Down | MemberRole::Leaderless => false,
        };
        self.etcd.raft.ids().any(|member| self.zones.reaches(zone, self.etcd.zone_of(member)) && follows_leader(member))
    }
}

/// Returns a number that identifies a pair of an NLB node and a target. It keys the random draws of their health
/// checks, so each pair gets independent draws.
pub(super) fn health_check_draw_key(node: ZoneId, server: ApiServerId) -> u64 {
    u64::from(server.0) << 8 | u64::from(node.0)
}

/// Whether the fast path for API requests can stay enabled during a fault. This is true if the fault does not affect
/// API requests. It is also true if the fast path's own checks detect all effects of the fault. Those checks detect
/// stopped processes, blocked network paths and unresponsive connections.
pub(crate) fn is_compatible_with_fast_path(fault: &ActiveFault) -> bool {
    use Effect::*;
    let is_detected_by_fast_path = match fault.target {
        Target::Zone(_) => {
            matches!(
                fault.effect,
                Stop | Partition | PartitionFromZones | ApiEndpointZonalShift | ClusterZonalShift | TaintOutOfService
            )
        }
        Target::ApiServer(_) | Target::EtcdMembers(_) | Target::NatGateways(_) | Target::ControlPlaneInterfaces(_) => {
            fault.effect == Stop
        }
        Target::Subnets(_) => true,
        Target::Nodes(_) | Target::Kubelets(_) => {
            matches!(fault.effect, Stop | ShutDown | Restart | Terminate { .. } | InterruptSpot | Partition)
        }
        _ => false,
    };
    is_detected_by_fast_path || cannot_affect_requests(&fault.target, &fault.effect)
}

/// Whether a fault is known to neither fail nor delay an API request.
pub(super) fn cannot_affect_requests(target: &Target, effect: &Effect) -> bool {
    match (target, effect) {
        (_, Effect::RevokeCredentials { .. }) => false,
        (_, Effect::ImpairZoneBoundary { latency, loss }) => latency.as_constant() == Some(0.0) && *loss == 0.0,
        (Target::Pods(_) | Target::Volumes(_) | Target::Workload(_) | Target::Dependency(_), _)
        | (Target::ClusterDns | Target::LoadBalancerController | Target::LoadBalancerHealthChecks, _)
        | (Target::InstanceLaunches(_) | Target::FargateLaunches | Target::VcpuQuota { .. }, _)
        | (Target::ImageRegistries | Target::Ebs(_), _) => true,
        _ => false,
    }
}
