//! Translates the faults in a model's plan and objects into [`Fault`] values. Different ways to write the same fault
//! give the same value.

use super::{Spec, StepSpec, StoredStep};
use crate::fault::Effect::{self, *};
use crate::fault::{Action, EtcdMemberSelector, Fault, FaultOrChange, LaunchFilter, Target};
use crate::ids::GroupId;
use crate::model::Model;
use crate::objects::{self, FaultKind};
use crate::plan::traffic::TrafficFault;
use crate::plan::{
    Change, ChaosFault, FaultTargets, MemberChoice, NodeChoice, PartitionTarget, StorageChange, StsFailureMode,
    WebhookFailureMode, ZoneId,
};
use sim_kernel::{SimDuration, SimTime};

const TERMINATE: Effect = Terminate { grace: None };

/// Compiles the model's faults and changes into steps. The order of the steps matters, because each step's index seeds
/// the random draws for that step.
pub(crate) fn compile_steps(model: &Model) -> Vec<FaultOrChange> {
    let mut all = Vec::new();
    for step in Spec::of(model).steps() {
        let mut compiled = match step.stored_step() {
            StoredStep::Change(change) => FaultOrChange::from_change(model, step.start_time(), change),
            StoredStep::Fault(stored) => FaultOrChange {
                start: stored.at,
                action: Action::Fault(fault_of_object(stored)),
                is_fault: true,
                is_api_write: false,
                summary: stored.kind.describe_in(&model.cluster),
                description: step.description(),
            },
        };
        if let Some(summary) = step.detailed_summary() {
            (compiled.summary, compiled.description) = (summary, step.description());
        }
        if let Some(fault) = step.fault() {
            compiled.action = Action::Fault(fault);
        }
        all.push(compiled);
    }
    all
}

/// Returns the target and effect of a step, or `None` for a planned change that is never undone.
pub(super) fn fault_of_step(spec: Spec<'_>, step: StepSpec<'_>) -> Option<Fault> {
    if let Some(nodes) = step.node_shutdown_targets() {
        return Some(new_fault(Target::Nodes(nodes), ShutDown, step.duration()));
    }
    match step.stored_step() {
        StoredStep::Change(change) => fault_of_change(spec, step.start_time(), change),
        StoredStep::Fault(stored) => Some(fault_of_object(stored)),
    }
}

/// Returns whether a change has no target and effect, because it is never undone.
pub(super) fn is_planned_change(spec: Spec<'_>, change: &Change) -> bool {
    !change.is_fault() && compile_change(spec, SimTime::ZERO, change).is_none()
}

impl FaultOrChange {
    /// Compiles a change that starts at `start`.
    pub fn from_change(model: &Model, start: SimTime, change: &Change) -> FaultOrChange {
        if let Change::NodeLoss { zone, share, lasts } = *change {
            let what = ChaosFault::Stop(node_choice_in_zone(zone, share));
            return FaultOrChange::from_change(model, start, &Change::Disturbance { what, lasts });
        }
        let fault = fault_of_change(Spec::of(model), start, change);
        FaultOrChange {
            start,
            action: fault.map_or_else(|| Action::Change(change.clone()), Action::Fault),
            is_fault: change.is_fault(),
            is_api_write: change.is_a_write(),
            summary: model.describe_without_duration(change),
            description: model.describe(change),
        }
    }
}

fn fault_of_change(spec: Spec<'_>, start: SimTime, change: &Change) -> Option<Fault> {
    let (target, effect) = compile_change(spec, start, change)?;
    Some(new_fault(target, effect, change.lasts()))
}

fn fault_of_object(stored: &objects::Fault) -> Fault {
    let (target, effect) = match &stored.kind {
        FaultKind::DependencyFailover(name) => (Target::Dependency(name.clone()), Restart),
        FaultKind::DependencyDown(name) => (Target::Dependency(name.clone()), Stop),
        FaultKind::FargateOutage => (Target::FargateLaunches, Stop),
        FaultKind::SubnetDisruption(disruption) => (Target::Subnets(disruption.clone()), Partition),
        FaultKind::EtcdDefragmentation(defragmentation) => (
            Target::EtcdMembers(defragmentation.member.map_or(EtcdMemberSelector::All, Into::into)),
            Defragment { per_member: defragmentation.per_member },
        ),
    };
    new_fault(target, effect, stored.lasts)
}

fn new_fault(target: Target, effect: Effect, duration: Option<SimDuration>) -> Fault {
    let duration = duration.filter(|_| effect.is_reversible() || effect == InterruptSpot);
    Fault { target, effect, duration }
}

/// Returns the target and effect of a change, or `None` for a planned change that is never undone, such as a rollout.
fn compile_change(spec: Spec<'_>, start: SimTime, change: &Change) -> Option<(Target, Effect)> {
    Some(match change.clone() {
        Change::ZonePowerLoss { zone, .. } => (Target::Zone(zone), Stop),
        Change::ZoneCut { zone, internet: true, .. } => (Target::Zone(zone), Partition),
        Change::ZoneCut { zone, internet: false, .. } => (Target::Zone(zone), PartitionFromZones),
        Change::ZoneImpairment { zone, latency, loss, .. } => {
            (Target::Zone(zone), ImpairZoneBoundary { latency, loss })
        }
        Change::ZonalShift { zone, .. } => (Target::Zone(zone), ApiEndpointZonalShift),
        Change::ShiftCluster { zone, .. } => (Target::Zone(zone), ClusterZonalShift),
        Change::OutOfService { zone, .. } => (Target::Zone(zone), TaintOutOfService),

        Change::ApiServerLoss { zone, .. } => (Target::ApiServer(zone), Stop),
        Change::ApiServerCrash { zone } => (Target::ApiServer(zone), Restart),
        Change::ApiServerTermination { zone } => (Target::ApiServer(zone), TERMINATE),
        Change::EtcdMemberLoss { zone, .. } => {
            (Target::EtcdMembers(zone.map_or(EtcdMemberSelector::Leader, EtcdMemberSelector::InZone)), Stop)
        }
        Change::EtcdPartition { target, .. } => (Target::EtcdMembers(target.into()), Partition),
        Change::EtcdStorage { what, .. } => return compile_storage_fault(what),
        Change::StsTrouble { trouble: StsFailureMode::Silent, .. } => (Target::Sts, Stop),
        Change::StsTrouble { trouble: StsFailureMode::Refuses, .. } => (Target::Sts, Effect::OUTAGE),
        Change::StsTrouble { trouble: StsFailureMode::Slow(by), .. } => (Target::Sts, Delay(by)),
        Change::WebhookTrouble { webhook, trouble: WebhookFailureMode::Silent, .. } => (Target::Webhook(webhook), Stop),
        Change::WebhookTrouble { webhook, .. } => (Target::Webhook(webhook), Effect::OUTAGE),

        Change::NatLoss { zone, .. } => (Target::NatGateways(zone), Stop),
        Change::InterfaceLoss { zone, .. } => (Target::ControlPlaneInterfaces(zone), Stop),
        Change::ServiceEndpointLoss { service, .. } => (Target::VpcEndpoint(service), Stop),

        Change::TaintNodes { nodes, taint, .. } => (Target::Nodes(nodes), Taint(taint)),
        Change::SpotReclaim { zone, node_group, share, .. } => {
            (Target::Nodes(NodeChoice { zone, node_group, share, count: None }), InterruptSpot)
        }
        Change::CapacityShortage { zone, node_group, instance_type, spot, .. } => {
            let group = node_group.map(|index| GroupId(index as u16));
            (Target::InstanceLaunches(LaunchFilter { zone, group, instance_type, only_spot: spot }), Stop)
        }
        Change::LeakMemory { deployment, mib_per_minute, up_to_mib } => {
            (Target::Workload(deployment), LeakMemory { mib_per_minute, up_to_mib })
        }
        Change::Traffic { what, .. } => compile_traffic_fault(what),
        Change::Disturbance { what, .. } => compile_chaos_fault(spec, start, what),
        Change::NodeLoss { zone, share, .. } => (Target::Nodes(node_choice_in_zone(zone, share)), Stop),

        Change::EndpointAccess { .. }
        | Change::SecurityRule { .. }
        | Change::DeleteCluster { .. }
        | Change::UpgradeControlPlane
        | Change::ChangeTier { .. }
        | Change::RestartApiServers
        | Change::SetPriority { .. }
        | Change::SetParameter { .. }
        | Change::ScaleDeployment { .. }
        | Change::UpdateDeployment { .. }
        | Change::ChangeLoad { .. }
        | Change::DrainNodes { .. }
        | Change::UpdateDaemonSet { .. }
        | Change::ForceDeletePods { .. }
        | Change::UpdateNodeGroup { .. }
        | Change::NewAmi { .. }
        | Change::PatchFargate
        | Change::StartWorkload { .. }
        | Change::RestartWorkload { .. }
        | Change::ScaleNodeGroup { .. } => return None,
    })
}

fn node_choice_in_zone(zone: ZoneId, share: f64) -> NodeChoice {
    NodeChoice { zone: Some(zone), node_group: None, share, count: None }
}

fn compile_storage_fault(change: StorageChange) -> Option<(Target, Effect)> {
    Some(match change {
        StorageChange::SlowDisk { member, fsync, times } => {
            (Target::EtcdMembers(member.into()), SlowFsync { distribution: fsync, times })
        }
        StorageChange::StalledDisk { member } => (Target::EtcdMembers(member.into()), StallDisk),
        StorageChange::Fill { per_second, object_bytes } => {
            (Target::EtcdDatabase, CreateObjects { per_second, object_bytes })
        }
        StorageChange::SpaceRepair => return None,
    })
}

fn compile_traffic_fault(fault: TrafficFault) -> (Target, Effect) {
    match fault {
        TrafficFault::ControllerDown => (Target::LoadBalancerController, Stop),
        TrafficFault::ChecksFail(share) => (Target::LoadBalancerHealthChecks, ErrorRate(share)),
        TrafficFault::Impairment { deployment, slowdown, errors } => {
            (Target::Workload(deployment), DegradeRequests { slowdown, delay: SimDuration::ZERO, errors })
        }
    }
}

fn compile_chaos_fault(spec: Spec<'_>, start: SimTime, fault: ChaosFault) -> (Target, Effect) {
    use ChaosFault as Stored;
    match fault {
        Stored::Stop(nodes) => (Target::Nodes(nodes), Stop),
        Stored::Reboot(nodes) => (Target::Nodes(nodes), Restart),
        Stored::Termination(nodes) => (Target::Nodes(nodes), TERMINATE),
        Stored::KubeletStop(nodes) => (Target::Kubelets(nodes), Stop),
        Stored::NodeStress { nodes, cpu, memory } => (Target::Nodes(nodes), StressNode { cpu, memory }),
        Stored::DiskFill(nodes, used) => (Target::Nodes(nodes), FillDisk(used)),
        Stored::NeverJoins(nodes) => (Target::CurrentAndFutureNodes(nodes), NeverJoin),
        Stored::NeverInitialises(nodes) => (Target::CurrentAndFutureNodes(nodes), NeverInitialise),
        Stored::NodeCredentials(nodes, within) => (Target::CurrentAndFutureNodes(nodes), RevokeCredentials { within }),

        Stored::PodKill(pods) => {
            (Target::Pods(pods), Terminate { grace: spec.pod_kill_grace_period(start, pods.deployment) })
        }
        Stored::ContainerKill(pods) => (Target::Pods(pods), Restart),
        Stored::CrashLoop(pods) => (Target::Pods(pods), CrashLoop),
        Stored::PodStress(pods, uses) => (Target::Pods(pods), StressContainers(uses)),
        Stored::HttpFault { pods, abort, delay } => {
            (Target::Pods(pods), DegradeRequests { slowdown: 1.0, delay, errors: abort })
        }
        Stored::OomUnderLoad { deployment, in_flight } => (Target::Workload(deployment), Limit(in_flight.into())),
        Stored::PausedVolumes(pods) => (Target::Volumes(pods), StallDisk),
        Stored::DetachedVolumes(pods) => (Target::Volumes(pods), CrashLoop),

        Stored::Latency(targets, by) => (targets.into(), Delay(by)),
        // Total packet loss on a node is compiled as a partition, because the two have the same effect. In particular,
        // the kubelet's probes still work in both cases, since they never leave the node.
        Stored::Partition(targets) | Stored::PacketLoss(targets @ FaultTargets::Nodes(_), 1.0..) => {
            (targets.into(), Partition)
        }
        Stored::PacketLoss(targets, share) => (targets.into(), PacketLoss(share)),
        Stored::PortBlackhole(pods) => (Target::Pods(pods), PacketLoss(1.0)),
        Stored::SlowZone(zone, by) => (Target::Zone(zone), Delay(by)),
        Stored::DnsLoss(share) => (Target::ClusterDns, PacketLoss(share)),
        Stored::DnsErrors(share) => (Target::ClusterDns, ErrorRate(share)),
        Stored::SlowDns(by) => (Target::ClusterDns, Delay(by)),
        Stored::UpstreamDnsLoss => (Target::UpstreamDns, Stop),

        Stored::AwsOutage(service) => (Target::AwsApi(service), Effect::OUTAGE),
        Stored::AwsErrors(service, share) => (Target::AwsApi(service), ErrorRate(share)),
        Stored::VcpuQuota { spot, vcpus } => (Target::VcpuQuota { spot }, Limit(vcpus)),
        Stored::SlowLaunch(by) => (Target::InstanceLaunches(LaunchFilter::default()), Delay(by)),
        Stored::SlowVolumes(zone, by) => (Target::Ebs(zone), Delay(by)),
        Stored::StuckVolumes(zone) => (Target::Ebs(zone), Stop),
        Stored::RegistryOutage => (Target::ImageRegistries, Stop),
        Stored::RevokedRole(client) => {
            (Target::ExternalClient(client), RevokeCredentials { within: SimDuration::ZERO })
        }
        Stored::SlowWebhook(webhook, by) => (Target::Webhook(webhook), Delay(by)),
    }
}

impl From<FaultTargets> for Target {
    fn from(targets: FaultTargets) -> Target {
        match targets {
            FaultTargets::Pods(pods) => Target::Pods(pods),
            FaultTargets::Nodes(nodes) => Target::Nodes(nodes),
        }
    }
}

impl From<MemberChoice> for EtcdMemberSelector {
    fn from(choice: MemberChoice) -> EtcdMemberSelector {
        match choice {
            MemberChoice::Leader => EtcdMemberSelector::Leader,
            MemberChoice::Follower => EtcdMemberSelector::Follower,
            MemberChoice::Zone(zone) => EtcdMemberSelector::InZone(zone),
        }
    }
}

impl From<PartitionTarget> for EtcdMemberSelector {
    fn from(target: PartitionTarget) -> EtcdMemberSelector {
        match target {
            PartitionTarget::Leader => EtcdMemberSelector::Leader,
            PartitionTarget::Zone(zone) => EtcdMemberSelector::InZone(zone),
            PartitionTarget::All => EtcdMemberSelector::All,
        }
    }
}
