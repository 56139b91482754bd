//! Selects the nodes, pods, volumes, API servers and etcd members that a fault acts on.

use crate::engine::api_server::fleet::ServerInstanceState;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::ControlPlaneProcess;
use crate::engine::faults::selector::TargetSelector;
use crate::engine::faults::state::{ActiveFault, Faults};
use crate::engine::world::World;
use crate::fault::Effect::Partition;
use crate::fault::{Effect, EtcdMemberSelector, Fault, Prerequisite, Target};
use crate::ids::{ApiServerId, Component, WorkloadId};
use crate::plan::ZoneId;
use crate::record::is_about_dependencies;
use crate::spec::Spec;

const NO_RUNNING_TARGET_MESSAGE: &str = "fault has no effect: none of its targets is running";

impl World {
    pub(crate) fn fault_target_selector(&self) -> TargetSelector<'_> {
        let graph = self.metrics.service_graph().graph();
        TargetSelector { model: &self.model, key: self.key, cluster: &self.cluster, graph }
    }

    /// Returns whether the run has what a fault needs to have any effect.
    pub(super) fn has_prerequisite(&self, prerequisite: Prerequisite<'_>) -> bool {
        let has_traffic = self.traffic.is_any();
        let coredns = self.network.coredns.deployment().map(WorkloadId::index);
        let spec = Spec::of(&self.model);
        match prerequisite {
            Prerequisite::None => true,
            Prerequisite::Requests | Prerequisite::LoadBalancer => has_traffic,
            Prerequisite::RequestsTo(workload) => self.model.receives_requests(workload),
            Prerequisite::StatedRequestsTo(workload) => {
                self.model.traffic.servers.iter().any(|server| server.deployment == workload)
            }
            Prerequisite::Packets => has_traffic || spec.pod_webhooks().next().is_some() || coredns.is_some(),
            Prerequisite::PacketsTo(workload) => {
                self.model.receives_requests(workload)
                    || spec.pod_webhooks().any(|hook| hook.deployment == Some(workload))
                    || coredns == Some(workload)
            }
            Prerequisite::Lookups => {
                has_traffic || coredns.is_some() || self.metrics.service_graph().graph().has_dns_clients()
            }
            Prerequisite::CpuUsage => self.cpu.as_ref().is_some_and(|cpu| cpu.has_cpu_usage()),
            Prerequisite::CpuUsageOrRequestsTo(workload) => {
                self.has_prerequisite(Prerequisite::CpuUsage)
                    || self.has_prerequisite(Prerequisite::PacketsTo(workload))
                    || self.model.pod_autoscalers().get(workload).is_some_and(Option::is_some)
            }
            Prerequisite::Launches => {
                self.model.autoscaler.is_some() || self.model.creation.is_some() || has_step_that_may_start_pods(spec)
            }
            Prerequisite::PodStarts => {
                self.has_prerequisite(Prerequisite::Launches)
                    || self.model.churn > 0.0
                    || self.model.pod_trace.is_some()
                    || self.model.pod_autoscalers().iter().any(Option::is_some)
                    || self.model.deployments.iter().any(|workload| workload.control.job.is_some())
            }
            Prerequisite::FargatePodStarts => {
                !self.model.cluster.fargate_profiles.is_empty() && self.has_prerequisite(Prerequisite::PodStarts)
            }
            Prerequisite::Volumes => spec.workloads().any(|workload| workload.has_zonal_volume()),
            Prerequisite::CallsTo(name) => {
                self.model.objects.service_map.calls.iter().any(|call| call.dependency.as_deref() == Some(name))
                    || self.model.sends_requests_to_dependency(name)
                    // Such an objective asks about the dependency itself.
                    || self.model.objectives.iter().any(|objective| is_about_dependencies(&objective.measure))
            }
        }
    }
}

impl TargetSelector<'_> {
    /// Selects the fault's targets, or returns the reason why there are none.
    pub(super) fn select_targets(
        &self,
        api: &ApiLayer,
        etcd: &EtcdCluster,
        faults: &Faults,
        fault: &mut ActiveFault,
    ) -> Result<(), &'static str> {
        let (is_found, reason) = match fault.target {
            Target::Nodes(choice) | Target::Kubelets(choice) => {
                let nodes = self.select_nodes(fault, choice);
                fault.nodes.extend(nodes.iter().map(|node| (*node, self.cluster.nodes[node.index()].generation())));
                (!nodes.is_empty(), NO_RUNNING_TARGET_MESSAGE)
            }
            Target::Pods(choice) => {
                let pods = self.draw_targets(fault, self.candidate_pods(choice), choice.share, choice.count);
                let states = pods.iter().map(|pod| &self.cluster.pods[pod.index()]);
                fault.pods.extend(states.map(|pod| (pod.entity(), pod.generation())));
                (!pods.is_empty(), NO_RUNNING_TARGET_MESSAGE)
            }
            Target::Volumes(choice) => {
                let pods = self.draw_targets(fault, self.candidate_pods(choice), choice.share, choice.count);
                fault.volumes.extend(pods.iter().filter_map(|pod| self.cluster.volumes.of(*pod)));
                (!fault.volumes.is_empty(), NO_RUNNING_TARGET_MESSAGE)
            }
            Target::ApiServer(zone) => {
                fault.control_plane_processes.extend(
                    select_target_api_server(api, faults, zone, &fault.effect).map(ControlPlaneProcess::ApiServer),
                );
                (!fault.control_plane_processes.is_empty(), "fault has no effect: no matching API server is running")
            }
            Target::EtcdMembers(members) => {
                fault.control_plane_processes = select_target_etcd_members(etcd, members, &fault.effect);
                (!fault.control_plane_processes.is_empty(), "fault has no effect: no etcd member matches")
            }
            Target::EtcdDatabase => (
                etcd.runaway_clients.iter().any(|runaway| runaway.step == fault.step_index),
                "fault has no effect: the scenario has no client that fills etcd",
            ),
            _ => return Ok(()),
        };
        if is_found { Ok(()) } else { Err(reason) }
    }

    /// Returns the number of nodes from which a fault's targets are drawn.
    pub(crate) fn candidate_node_count(&self, fault: &ActiveFault) -> usize {
        if let Target::Nodes(choice) = fault.target { self.candidate_nodes(fault, choice).len() } else { 0 }
    }
}

/// Returns whether some step does more than keep instances or pods from starting.
fn has_step_that_may_start_pods(spec: Spec<'_>) -> bool {
    let only_blocks = |fault: Fault| {
        matches!(
            fault.properties().prerequisite,
            Prerequisite::Launches | Prerequisite::PodStarts | Prerequisite::FargatePodStarts
        )
    };
    spec.steps().any(|step| !step.fault().is_some_and(only_blocks))
}

/// Returns whether a missing prerequisite may merely be absent from the input, as requests and CPU usage often are.
/// Otherwise the cluster really lacks what the fault acts on, and the fault is harmless.
pub(super) fn may_be_unstated(prerequisite: Prerequisite<'_>) -> bool {
    !matches!(
        prerequisite,
        Prerequisite::LoadBalancer
            | Prerequisite::Volumes
            | Prerequisite::CallsTo(_)
            | Prerequisite::Launches
            | Prerequisite::FargatePodStarts
            | Prerequisite::PodStarts
    )
}

/// Says why a fault has no effect without its prerequisite.
pub(super) fn describe_missing(prerequisite: Prerequisite<'_>) -> String {
    let reason = match prerequisite {
        Prerequisite::Volumes => "no workload has an EBS volume".to_owned(),
        Prerequisite::Launches => "nothing launches an instance".to_owned(),
        Prerequisite::PodStarts => "nothing starts a pod".to_owned(),
        Prerequisite::FargatePodStarts => "nothing starts a pod on Fargate".to_owned(),
        Prerequisite::CallsTo(name) => format!("no request reaches {name}"),
        _ => "there is no traffic".to_owned(),
    };
    format!("fault has no effect: {reason}")
}

/// Selects an API server in `zone`, or else that of the kube-controller-manager leader. A reversible fault may select
/// one that is down, in order to keep it down.
fn select_target_api_server(
    api: &ApiLayer,
    faults: &Faults,
    zone: Option<ZoneId>,
    effect: &Effect,
) -> Option<ApiServerId> {
    let leader = || api.leader(Component::ControllerManager).map(|(server, _)| server).into_iter().collect();
    let candidates = zone.map_or_else(leader, |zone| api.servers_in_zone(zone));
    let is_running = |server: &ApiServerId| api.servers[server.index()].is_up();
    let can_recover = |server: &ApiServerId| {
        effect.is_reversible()
            && api.fleet.at(*server).role == ServerInstanceState::Serving
            && !faults.terminated_api_servers.contains(server)
    };
    candidates.iter().copied().find(is_running).or_else(|| candidates.iter().copied().find(can_recover))
}

fn select_target_etcd_members(
    etcd: &EtcdCluster,
    members: EtcdMemberSelector,
    effect: &Effect,
) -> Vec<ControlPlaneProcess> {
    let (raft, leader) = (&etcd.raft, etcd.raft.leader());
    let selected: Vec<_> = match members {
        EtcdMemberSelector::Leader => leader.into_iter().collect(),
        EtcdMemberSelector::Follower => {
            raft.ids().filter(|id| raft.is_up(*id) && Some(*id) != leader).take(1).collect()
        }
        // A zone can have two members: its own, and the replacement for another zone's member. A partition affects
        // both.
        EtcdMemberSelector::InZone(zone) if *effect == Partition => etcd.members_in_zone(zone),
        EtcdMemberSelector::InZone(zone) => etcd.preferred_member_in_zone(zone).into_iter().collect(),
        EtcdMemberSelector::All => raft.ids().collect(),
    };
    selected.into_iter().map(ControlPlaneProcess::EtcdMember).collect()
}
