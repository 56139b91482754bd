//! Samples the state of the API servers, their load balancer and etcd, and the leaders of kube-controller-manager and
//! kube-scheduler.

use crate::engine::api_server::fleet::ServerInstanceState;
use crate::engine::api_server::server::Phase;
use crate::engine::creation::tasks::ResourceStatus;
use crate::engine::network::api_endpoint_dns::Address;
use crate::engine::network::vpc::DnsView;
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component};
use crate::plan::{CreationAction, ZoneId};
use crate::record::EventKind;
use crate::replay::{
    ApiBalancer, ApiServer, ApiServerState, ApiServerStatus, ControlPlane, EtcdMember, EtcdMemberState, EtcdRole,
    EtcdState, Health,
};

/// Returns whether the replay should show the control plane.
///
/// The engine simulates a control plane from time zero, even in a run that creates the cluster. In such a run, the
/// control plane is hidden until the API server is available or the cluster's CloudFormation stack is complete.
pub(super) fn should_show_in_replay(world: &World) -> bool {
    let (Some(planned), Some(creation)) = (&world.model.creation, &world.creation) else { return true };
    let stack = planned.tasks.iter().position(|task| matches!(task.work, CreationAction::ClusterStack { .. }));
    stack.is_none_or(|task| creation.resource_status(task) == ResourceStatus::Complete)
        || world.metrics.timeline.events().iter().any(|event| event.is(EventKind::CreationApi))
}

pub(super) fn sample(world: &World, ms: u64, recorded: &mut ControlPlane) {
    for zone in world.api.nlb.zones() {
        let known = recorded.balancers.iter().position(|balancer| balancer.zone == zone.index());
        let index = known.unwrap_or_else(|| {
            recorded.balancers.push(ApiBalancer { zone: zone.index(), ..ApiBalancer::default() });
            recorded.balancers.len() - 1
        });
        recorded.balancers[index].states.set(ms, nlb_node_health(world, zone));
    }
    for id in world.api.server_ids() {
        if id.index() == recorded.servers.len() {
            let zone = world.api.servers[id.index()].zone.index();
            recorded.servers.push(ApiServer { zone, ..ApiServer::default() });
        }
        recorded.servers[id.index()].states.set(ms, api_server_state(world, id));
    }
    let leader =
        |component: Component| world.api.leases[component.index()].active_leader().map(|(server, _)| server.index());
    recorded.controllers_leader.set(ms, leader(Component::ControllerManager));
    recorded.scheduler_leader.set(ms, leader(Component::Scheduler));
    sample_etcd(world, ms, recorded);
}

fn nlb_node_health(world: &World, zone: ZoneId) -> Health {
    let nlb = &world.api.nlb;
    if nlb.targets_of(zone).next().is_none() {
        if world.zones.is_reachable_from_internet(zone) { Health::Gone } else { Health::Down }
    } else if !world.zones.is_reachable_from_internet(zone) {
        Health::Down
    } else if !nlb.targets_of(zone).any(|server| nlb.is_healthy(zone, server)) {
        Health::Unhealthy
    } else if !world.network.dns.published(DnsView::Public).contains(Address::balancer(zone)) {
        Health::OutOfDns
    } else {
        Health::Healthy
    }
}

fn api_server_state(world: &World, id: ApiServerId) -> ApiServerState {
    let instance = world.api.fleet.at(id);
    let status = match (instance.role, world.api.servers[id.index()].phase()) {
        (ServerInstanceState::Gone, _) => ApiServerStatus::Gone,
        (_, Phase::Ready) => ApiServerStatus::Serving,
        (ServerInstanceState::Launching, _) | (_, Phase::Starting) => ApiServerStatus::Starting,
        (ServerInstanceState::Leaving, _) | (_, Phase::Stopping | Phase::Draining { .. }) => ApiServerStatus::Draining,
        (ServerInstanceState::Serving, Phase::Down { .. }) => ApiServerStatus::Down,
    };
    ApiServerState { status, minor: instance.kind.minor }
}

fn sample_etcd(world: &World, ms: u64, recorded: &mut ControlPlane) {
    let (raft, has_journal) = (&world.etcd.raft, world.etcd.uses_journal_backend());
    let leader = raft.leader().filter(|_| raft.vacant_since().is_none() && !has_journal);
    recorded.etcd_members.resize_with(world.etcd.member_zones.len(), EtcdMember::default);
    for ((id, zone), member) in raft.ids().zip(&world.etcd.member_zones).zip(&mut recorded.etcd_members) {
        let role = match (raft.is_up(id), raft.is_voter(id)) {
            (false, _) => EtcdRole::Down,
            (true, false) => EtcdRole::Learner,
            (true, true) if leader == Some(id) => EtcdRole::Leader,
            (true, true) => EtcdRole::Follower,
        };
        member.states.set(ms, EtcdMemberState { zone: zone.index(), role });
    }
    let voters = || raft.ids().filter(|id| raft.serves(*id));
    let majority = if has_journal { 1 } else { raft.voters().1 };
    let has_quorum = voters()
        .any(|voter| voters().filter(|other| *other == voter || raft.is_linked(voter, *other)).count() >= majority);
    let has_leader = has_quorum && (has_journal || leader.is_some());
    recorded.etcd.set(ms, EtcdState { has_quorum, has_leader, is_out_of_space: world.etcd.database.alarm().is_some() });
}
