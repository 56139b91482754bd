//! Reads the faults and changes of a scenario, and resolves their targets. Faults and changes are together called
//! steps.

mod chaos;
mod component_faults;
mod control_plane;
mod cross_validation;
mod every_zone;
mod network;
pub(super) mod objects;
mod repetition;
pub(super) mod stop_conditions;
mod subnet_disruption;
mod targets;

use super::parameter_values::CONTROL_PLANE_ZONES;
use super::step_times;
use super::variants::PlanRole;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::tables::tree::Line;
use crate::text::problem::{did_you_mean, quoted};
use crate::text::quantity::show_memory;
use control_plane::{read_etcd_storage_change, read_member_zone, read_partition_target};
use cross_validation::{inherit_public_cidrs, reject_overlapping_faults, reject_revoking_unknown_rules};
use network::{
    read_cluster_zonal_shift, read_eni_loss, read_nat_gateway_loss, read_network_change, read_packet_loss,
    read_vpc_endpoint_loss, read_zone_latency,
};
use sim_eks::fault::Target;
use sim_eks::objects::{Diagnostic, DiagnosticKind, EtcdFailure};
use sim_eks::plan::{
    Change, Client, Cluster, NodeGroup, PlannedWorkload, Step, StsFailureMode, Webhook, WebhookFailureMode,
    WorkloadClient,
};
use sim_eks::quantity::show_duration;
use sim_eks::spec::Spec;
use sim_eks::{Model, Parameters};
use sim_kernel::{CompactSort, SimDuration, SimTime};
pub(crate) use targets::resolve_target_deployment;
use targets::{
    read_instance_filter, read_target_fraction, resolve_eligible_node_group, resolve_target_client,
    resolve_target_daemon_set, resolve_target_node_group, resolve_target_webhook, resolve_target_zone,
};

/// The parts of a scenario that faults and changes can refer to.
pub(crate) struct StepContext<'a> {
    /// The top-level fields of the scenario file.
    pub file: &'a Fields,
    pub cluster: &'a Cluster,
    pub deployments: &'a [PlannedWorkload],
    pub workload_clients: &'a [WorkloadClient],
    pub webhooks: &'a [Webhook],
    pub clients: &'a [Client],
    pub role: &'a PlanRole<'a>,
    pub duration: SimDuration,
    pub warm_up: SimDuration,
}

/// A fault or change, with its position in the scenario file.
#[derive(Clone)]
struct LocatedStep {
    step: Step,
    line: Line,
    table_path: String,
    /// Whether the step omits `public_access_cidrs`, in which case an endpoint access change keeps the current CIDR
    /// blocks.
    keeps_public_access_cidrs: bool,
    /// Whether the step has `zone = "every"`.
    targets_every_zone: bool,
    /// Whether the step is a `node.shutdown` fault.
    is_node_shutdown: bool,
    /// The workload whose node a `node.stop` fault targets.
    workload_on_node: Option<usize>,
    etcd_process_fault: Option<EtcdFailure>,
}

/// The indices of the steps with settings that a [`Step`] cannot hold.
pub(crate) struct MarkedSteps {
    /// The steps that have `zone = "every"`.
    pub every_zone: Vec<usize>,
    /// The `node.shutdown` faults.
    pub node_shutdowns: Vec<usize>,
    /// The `node.stop` faults that name a workload, each with that workload.
    pub workload_node_stops: Vec<(usize, usize)>,
    /// The `etcd.member_loss` faults that kill or freeze the process.
    pub etcd_process_faults: Vec<(usize, EtcdFailure)>,
}

/// Reads the faults and changes, sorted by start time.
pub(crate) fn resolve(
    file: &Fields,
    context: &StepContext<'_>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> (Vec<Step>, MarkedSteps) {
    let mut steps = Vec::new();
    let tables = step_tables(file);
    let times = step_times::resolve(&tables, errors);
    for (fields, at) in tables.into_iter().zip(times) {
        let at = at.and_then(|at| checked_start_time(fields, at, context, notes, errors));
        let change = read_change(fields, context, notes, errors);
        notes.extend(subnet_disruption::zonal_partition_warning(fields, errors));
        let workload_on_node = read_workload_on_node(fields, context, errors);
        let start_times = repetition::start_times(fields, at, context.duration, steps.len(), errors);
        for (at, change) in start_times.into_iter().filter_map(|at| Some((at, change.clone()?))) {
            let keeps_cidrs = !fields.has("public_access_cidrs");
            let (line, field) = (fields.line, fields.path.clone());
            let is_in_every_zone = every_zone::has_every_zone_keyword(fields);
            steps.push(LocatedStep {
                step: Step { at, change },
                line,
                table_path: field,
                keeps_public_access_cidrs: keeps_cidrs,
                targets_every_zone: is_in_every_zone,
                is_node_shutdown: fields.kind == "node.shutdown",
                workload_on_node,
                etcd_process_fault: read_etcd_process_fault(fields),
            });
        }
    }
    reject_overlapping_faults(&steps, errors);
    every_zone::reject_overlaps_per_zone(&steps, context.cluster, errors);
    reject_revoking_unknown_rules(&steps, context.cluster, errors);
    steps.compact_sort_by_key(|located| located.step.at);
    inherit_public_cidrs(&mut steps, context.cluster, notes, errors);
    let every_zone = (0..steps.len()).filter(|index| steps[*index].targets_every_zone).collect();
    let node_shutdowns = (0..steps.len()).filter(|index| steps[*index].is_node_shutdown).collect();
    let workload_node_stops = (0..steps.len()).filter_map(|index| Some((index, steps[index].workload_on_node?)));
    let etcd_process_faults = (0..steps.len()).filter_map(|index| Some((index, steps[index].etcd_process_fault?)));
    let marked = MarkedSteps {
        etcd_process_faults: etcd_process_faults.collect(),
        every_zone,
        node_shutdowns,
        workload_node_stops: workload_node_stops.collect(),
    };
    (steps.into_iter().map(|located| located.step).collect(), marked)
}

/// Returns the indices of the faults that hit one node, without naming a workload of it.
pub(crate) fn on_one_unnamed_node(model: &Model) -> Vec<usize> {
    let mut indices = Vec::new();
    for step in Spec::of(model).steps() {
        if step.is(|it| matches!(it.0, Target::Nodes(nodes) | Target::Kubelets(nodes) if nodes.count == Some(1))) {
            indices.push(step.index());
        }
    }
    indices
}

fn read_etcd_process_fault(fields: &Fields) -> Option<EtcdFailure> {
    if fields.kind != "etcd.member_loss" {
        return None;
    }
    match fields.text("failure")?.as_str() {
        "killed" => Some(EtcdFailure::Killed),
        "frozen" => Some(EtcdFailure::Frozen),
        _ => None,
    }
}

/// Reads the `deployment` key of a `node.stop` fault. With this key, the fault stops one node that runs the workload.
fn read_workload_on_node(fields: &Fields, context: &StepContext<'_>, errors: &mut Errors) -> Option<usize> {
    if fields.kind != "node.stop" || !fields.has("deployment") {
        return None;
    }
    for key in ["share", "count"].into_iter().filter(|key| fields.has(key)) {
        errors.add(
            fields.line_of(key),
            fields.key_path(key),
            "cannot be set together with deployment, which selects one node",
        );
    }
    resolve_target_deployment(fields, context.deployments, errors)
}

/// Returns the tables of all faults and changes.
fn step_tables(file: &Fields) -> Vec<&Fields> {
    ["faults", "changes"].iter().filter_map(|key| file.tables(key)).flatten().collect()
}

/// Checks that a fault or change starts before the run ends, and returns the start time.
fn checked_start_time(
    fields: &Fields,
    at: SimDuration,
    context: &StepContext<'_>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<SimTime> {
    let key = if fields.has("after") { "after" } else { "at" };
    if at >= context.duration {
        let problem =
            format!("{} must be before the end of the run at {}", show_duration(at), show_duration(context.duration));
        errors.add(fields.line_of(key), fields.key_path(key), problem);
        return None;
    }
    let mut warn = |key: &str, text: String| {
        let place = errors.format_position(fields.line_of(key));
        notes.push(Diagnostic::new(DiagnosticKind::RunSetup, place, fields.key_path(key), text));
    };
    // Warn only if the user set `warm_up`. The default warm-up needs no warning, because it is shortened to end before
    // the first fault or change.
    if at < context.warm_up && context.file.has("warm_up") {
        warn(key, format!("starts during the warm-up of {}, which metrics exclude", show_duration(context.warm_up)));
    }
    if let Some(duration) = fields.duration("duration") {
        let remaining = SimDuration::from_nanos(context.duration.as_nanos() - at.as_nanos());
        if *duration >= remaining {
            warn("duration", "ends after the run, so the results do not include the recovery".to_owned());
        }
    }
    Some(SimTime::ZERO + at)
}

fn read_change(
    fields: &Fields,
    context: &StepContext<'_>,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<Change> {
    if fields.duration("duration").is_some_and(|duration| duration.as_nanos() == 0) {
        errors.add(
            fields.line_of("duration"),
            fields.key_path("duration"),
            "must be greater than 0; omit it for a permanent fault",
        );
        return None;
    }
    let duration = fields.duration("duration").copied();
    match fields.kind {
        "zone.power_loss" => Some(Change::ZonePowerLoss {
            zone: resolve_target_zone(fields, context.cluster, context.cluster.zones.len(), errors)?,
            lasts: duration,
        }),
        "apiserver.member_loss" => {
            Some(Change::ApiServerLoss { zone: read_member_zone(fields, context.cluster, errors)?, lasts: duration })
        }
        "apiserver.crash" => Some(Change::ApiServerCrash { zone: read_member_zone(fields, context.cluster, errors)? }),
        "apiserver.termination" => {
            Some(Change::ApiServerTermination { zone: read_member_zone(fields, context.cluster, errors)? })
        }
        "etcd.member_loss" => {
            Some(Change::EtcdMemberLoss { zone: read_member_zone(fields, context.cluster, errors)?, lasts: duration })
        }
        "sts.outage" => {
            let refuses = fields.text("answer")? == "refuses";
            let failure = if refuses { StsFailureMode::Refuses } else { StsFailureMode::Silent };
            Some(Change::StsTrouble { trouble: failure, lasts: duration })
        }
        "webhook.down" => read_webhook_outage(fields, context.webhooks, duration, errors),
        "load_balancer.controller_down" | "load_balancer.checks_fail" | "deployment.impair" => Some(Change::Traffic {
            what: super::traffic::faults::read(fields, context.deployments, errors)?,
            lasts: duration,
        }),
        "sts.slow" => {
            Some(Change::StsTrouble { trouble: StsFailureMode::Slow(*fields.duration("by")?), lasts: duration })
        }
        "etcd.partition" => Some(Change::EtcdPartition {
            target: read_partition_target(fields, context.cluster, errors)?,
            lasts: duration,
        }),
        "etcd.slow_disk" | "etcd.stalled_disk" | "etcd.fill" | "etcd.space_repair" => Some(Change::EtcdStorage {
            what: read_etcd_storage_change(fields, context.cluster, errors)?,
            lasts: duration,
        }),
        "node.taint" => chaos::read_taint_fault(fields, context, duration, errors),
        // A `node.stop` that selects nodes only by zone is stored as
        // `Change::NodeLoss`. The engine treats that change exactly like `ChaosFault::Stop`.
        "node.stop" if fields.has("zone") && !fields.has("node_group") && !fields.has("count") => {
            let zone = resolve_target_zone(fields, context.cluster, context.cluster.zones.len(), errors)?;
            Some(Change::NodeLoss { zone, share: read_target_fraction(fields, errors)?, lasts: duration })
        }
        "deployment.scale" => {
            let deployment = resolve_target_deployment(fields, context.deployments, errors)?;
            Some(Change::ScaleDeployment { deployment, replicas: *fields.count("replicas")? as u32 })
        }
        "deployment.update" => {
            let deployment = resolve_target_deployment(fields, context.deployments, errors)?;
            Some(Change::UpdateDeployment { deployment })
        }
        "workload.load" => {
            let deployment = resolve_target_deployment(fields, context.deployments, errors)?;
            Some(Change::ChangeLoad { deployment, milli_cpu: *fields.count("cpu")? })
        }
        "workload.leak" => read_memory_leak(fields, context.deployments, errors),
        "node.drain" => {
            let node_group = resolve_target_node_group(fields, context.cluster, errors)?;
            Some(Change::DrainNodes { node_group, nodes: *fields.count("nodes")? as u32 })
        }
        "node_group.update" => {
            let is_managed = |group: &NodeGroup| group.managed && group.pool.is_none();
            let node_group =
                resolve_eligible_node_group(fields, context.cluster, "managed node group", is_managed, errors)?;
            let default = context.cluster.node_groups[node_group].max_unavailable;
            let max_unavailable = fields.count("max_unavailable").map_or(default, |count| *count as u32);
            let force = *fields.flag("force")?;
            Some(Change::UpdateNodeGroup { node_group, max_unavailable, force })
        }
        "nodes.out_of_service" => Some(Change::OutOfService {
            zone: resolve_target_zone(fields, context.cluster, context.cluster.zones.len(), errors)?,
            lasts: duration,
        }),
        "daemonset.update" => {
            Some(Change::UpdateDaemonSet { daemon_set: resolve_target_daemon_set(fields, context.cluster, errors)? })
        }
        "pods.force_delete" => Some(Change::ForceDeletePods {
            deployment: resolve_target_deployment(fields, context.deployments, errors)?,
        }),
        "zone.impair" => {
            let zone = resolve_target_zone(fields, context.cluster, context.cluster.zones.len(), errors);
            let (latency, loss) = (read_zone_latency(fields, errors), read_packet_loss(fields, errors));
            Some(Change::ZoneImpairment { zone: zone?, latency: latency?, loss: loss?, lasts: duration })
        }
        "zone.cut_off" => {
            let zone = resolve_target_zone(fields, context.cluster, context.cluster.zones.len(), errors)?;
            Some(Change::ZoneCut { zone, internet: *fields.flag("internet")?, lasts: duration })
        }
        "endpoint.access" | "security_group.allow" | "security_group.revoke" | "cluster.delete" => {
            read_network_change(fields, context, notes, errors)
        }
        "capacity.shortage" => {
            let (zone, node_group) = read_instance_filter(fields, context.cluster, errors)?;
            let (instance_type, spot) =
                (read_shortage_instance_type(fields, context.cluster, errors)?, *fields.flag("spot")?);
            Some(Change::CapacityShortage { zone, node_group, instance_type, spot, lasts: duration })
        }
        "spot.reclaim" => {
            let (zone, node_group) = read_instance_filter(fields, context.cluster, errors)?;
            let recommended = fields.duration("recommended").copied();
            Some(Change::SpotReclaim { zone, node_group, share: read_target_fraction(fields, errors)?, recommended })
        }
        "nat.loss" => read_nat_gateway_loss(fields, context, duration, errors),
        "eni.loss" => read_eni_loss(fields, context.cluster, duration, errors),
        "vpc_endpoint.loss" => read_vpc_endpoint_loss(fields, context, duration, errors),
        "node_pool.new_ami" => read_ami_release(fields, context.cluster, errors),
        "fargate.patch" => {
            if context.cluster.fargate_profiles.is_empty() {
                errors.add(fields.line, fields.path.clone(), "the cluster has no Fargate profile");
            }
            Some(Change::PatchFargate)
        }
        "control_plane.upgrade" => Some(Change::UpgradeControlPlane),
        "control_plane.change_tier" => {
            let tier = fields.text("tier")?.parse().expect("the format allows only valid tiers");
            Some(Change::ChangeTier { tier })
        }
        "control_plane.restart" => Some(Change::RestartApiServers),
        "nlb.zonal_shift" => Some(Change::ZonalShift {
            zone: resolve_target_zone(fields, context.cluster, CONTROL_PLANE_ZONES, errors)?,
            lasts: duration,
        }),
        "cluster.zonal_shift" => read_cluster_zonal_shift(fields, context.cluster, duration, notes, errors),
        "clients.start" => resolve_target_client(fields, context.workload_clients, errors)
            .map(|workload| Change::StartWorkload { workload }),
        "clients.restart" => resolve_target_client(fields, context.workload_clients, errors)
            .map(|workload| Change::RestartWorkload { workload }),
        "node_group.scale" => read_node_group_scaling(fields, context.cluster, errors),
        // The plan stores a deletion as scaling to zero. `objects::resolve` later records that the group is deleted.
        "node_group.delete" => {
            let node_group = resolve_node_group_to_delete(fields, context.cluster, errors)?;
            Some(Change::ScaleNodeGroup { node_group, desired: Some(0), min: Some(0), max: Some(0) })
        }
        "deployment.priority" => {
            let deployment = resolve_target_deployment(fields, context.deployments, errors)?;
            Some(Change::SetPriority { deployment, priority: super::workload::read_priority(fields, errors)? })
        }
        // `Change` has no variant for these faults. `objects::resolve` stores them in `model.objects` instead.
        "dependency.failover" | "dependency.down" | "subnet.disrupt" | "etcd.defragment" | "fargate.outage" => None,
        "parameter.set" => read_parameter_change(fields, errors),
        _ => Some(Change::Disturbance { what: component_faults::read(fields, context, errors)?, lasts: duration }),
    }
}

fn read_parameter_change(fields: &Fields, errors: &mut Errors) -> Option<Change> {
    let (path, value) = (fields.text("parameter")?.clone(), fields.text("value")?.clone());
    if let Err(error) = Parameters::default().set(&path, &value) {
        errors.add(fields.line_of("value"), fields.key_path("value"), error.to_string());
        return None;
    }
    Some(Change::SetParameter { path, value })
}

fn read_ami_release(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Change> {
    let pools = || (0..).zip(&cluster.node_groups).filter(|(_, group)| group.pool.is_some());
    if pools().next().is_none() {
        errors.add(
            fields.line,
            fields.path.clone(),
            "the cluster has no NodePool; set autoscaler.kind to \"karpenter\" or \"auto-mode\"",
        );
        return None;
    }
    let Some(name) = fields.text("node_pool") else {
        return (!fields.is_invalid("node_pool")).then_some(Change::NewAmi { node_pool: None });
    };
    let found = pools().find(|(_, group)| group.name == *name).map(|(index, _)| index);
    if found.is_none() {
        let problem = unknown_name_message(name, pools().map(|(_, group)| group.name.as_str()));
        errors.add(fields.line_of("node_pool"), fields.key_path("node_pool"), problem);
    }
    found.map(|pool| Change::NewAmi { node_pool: Some(pool) })
}

/// Reads the optional `instance_type` key of a `capacity.shortage` fault. The type must be one that a node group or
/// NodePool can launch.
fn read_shortage_instance_type(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Option<String>> {
    let Some(name) = fields.text("instance_type") else { return (!fields.is_invalid("instance_type")).then_some(None) };
    let mut launched: Vec<&str> = cluster.offerings().map(|(_, offering)| offering.instance_type.as_str()).collect();
    launched.compact_sort();
    launched.dedup();
    if !launched.contains(&name.as_str()) {
        let problem = format!("no node group launches {}{}", quoted(name), did_you_mean(name, launched.into_iter()));
        errors.add(fields.line_of("instance_type"), fields.key_path("instance_type"), problem);
        return None;
    }
    Some(Some(name.clone()))
}

/// Reads a memory leak in a Deployment's pods.
fn read_memory_leak(fields: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) -> Option<Change> {
    let found = resolve_target_deployment(fields, deployments, errors);
    let mib_per_minute = *fields.count("per_minute")?;
    let up_to_mib = fields.count("up_to").copied();
    if mib_per_minute == 0 {
        errors.add(fields.line_of("per_minute"), fields.key_path("per_minute"), "must be at least 1Mi");
    }
    let planned = &deployments[found?];
    let used = planned.control.memory.used_mib.unwrap_or(planned.requests.memory_mib);
    if let Some(max) = up_to_mib.filter(|max| *max <= used) {
        let (max, used) = (show_memory(max), show_memory(used));
        let problem = format!("{max} must be greater than the initial memory usage of a {} pod, {used}", planned.name);
        errors.add(fields.line_of("up_to"), fields.key_path("up_to"), problem);
    }
    Some(Change::LeakMemory { deployment: found?, mib_per_minute, up_to_mib })
}

fn read_webhook_outage(
    fields: &Fields,
    webhooks: &[Webhook],
    duration: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let refuses = fields.text("answer")? == "refuses";
    let failure = if refuses { WebhookFailureMode::Refuses } else { WebhookFailureMode::Silent };
    Some(Change::WebhookTrouble {
        webhook: resolve_target_webhook(fields, webhooks, errors)?,
        trouble: failure,
        lasts: duration,
    })
}

fn resolve_node_group_to_delete(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<usize> {
    resolve_eligible_node_group(fields, cluster, "node group", |group| group.pool.is_none(), errors)
}

fn read_node_group_scaling(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Change> {
    let node_group = resolve_target_node_group(fields, cluster, errors)?;
    let [desired, min, max] = ["desired", "min", "max"].map(|key| fields.count(key).map(|count| *count as u32));
    if [desired, min, max].iter().all(Option::is_none) {
        errors.add(fields.line, fields.key_path("desired"), "missing size; set desired, min or max");
        return None;
    }
    let group = &cluster.node_groups[node_group];
    let (new_min, new_max) = (min.unwrap_or(group.min), max.unwrap_or(group.max));
    if new_min > new_max {
        let problem = format!("{new_min} is greater than the group's max ({new_max}); set max in this change too");
        errors.add(fields.line_of("min"), fields.key_path("min"), problem);
        return None;
    }
    if let Some(desired) = desired.filter(|desired| !(new_min..=new_max).contains(desired)) {
        let problem = format!(
            "{desired} is outside the group's range of {new_min} to {new_max}; set min or max in this change too"
        );
        errors.add(fields.line_of("desired"), fields.key_path("desired"), problem);
        return None;
    }
    Some(Change::ScaleNodeGroup { node_group, desired, min, max })
}
