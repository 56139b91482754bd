//! What fails and what is changed, and when, on the plan's own cluster.

mod disturbances;

use super::fields::{Errors, Fields, not_one_of};
use super::network;
use super::quantity::show_memory;
use super::settings::{CONTROL_PLANE_ZONES, zone_names};
use super::times;
use super::tree::{Line, quoted};
use super::variants::Column;
use crate::problem::did_you_mean;
use sim_eks::Parameters;
use sim_eks::parameters::Value as _;
use sim_eks::plan::{
    AwsService, Change, Client, Cluster, Deployment, MemberChoice, NatGateway, NodeGroup, Note, NoteKind,
    PartitionTarget, Step, StorageChange, StsTrouble, Webhook, WebhookTrouble, WorkloadClient, ZoneId,
};
use sim_eks::quantity::show_duration;
use sim_kernel::{Law, SimDuration, SimTime};

/// Beyond this loss TCP's pauses reach the times after which clients give a connection up, which is not modelled.
const LOSS_MAX: f64 = 0.2;

/// Beyond this latency a ping's round trip comes near the time for which a client waits for its answer.
const LATENCY_MAX_S: f64 = 2.0;

/// What steps refer to.
pub(crate) struct Stage<'a> {
    pub cluster: &'a Cluster,
    pub deployments: &'a [Deployment],
    pub workloads: &'a [WorkloadClient],
    pub webhooks: &'a [Webhook],
    pub clients: &'a [Client],
    pub column: &'a Column<'a>,
    pub duration: SimDuration,
    pub warm_up: SimDuration,
}

/// A step, and where it was written.
struct Written {
    step: Step,
    line: Line,
    field: String,
    /// Whether it changes the access and leaves the ranges of the public endpoint as they are.
    keeps_ranges: bool,
}

/// Reads faults and changes, in the order of their times; what is wrong is noted.
pub(crate) fn resolve(file: &Fields, stage: &Stage<'_>, notes: &mut Vec<Note>, errors: &mut Errors) -> Vec<Step> {
    let mut steps = Vec::new();
    let tables: Vec<&Fields> = ["faults", "changes"].iter().filter_map(|key| file.tables(key)).flatten().collect();
    let times = times::resolve(&tables, errors);
    for (fields, at) in tables.into_iter().zip(times) {
        let at = at.and_then(|at| time(fields, at, stage, notes, errors));
        let change = change(fields, stage, notes, errors);
        if let (Some(at), Some(change)) = (at, change) {
            let keeps_ranges = !fields.has("public_access_cidrs");
            let (line, field) = (fields.line, fields.path.clone());
            steps.push(Written { step: Step { at, change }, line, field, keeps_ranges });
        }
    }
    refuse_overlaps(&steps, errors);
    refuse_lost_rules(&steps, stage.cluster, errors);
    steps.sort_by_key(|written| written.step.at);
    keep_ranges(&mut steps, stage.cluster, notes, errors);
    steps.into_iter().map(|written| written.step).collect()
}

/// The time of a step within the run.
fn time(
    fields: &Fields,
    at: SimDuration,
    stage: &Stage<'_>,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) -> Option<SimTime> {
    let key = if fields.has("after") { "after" } else { "at" };
    if at >= stage.duration {
        let problem =
            format!("{} is not before the end of the run at {}", show_duration(at), show_duration(stage.duration));
        errors.add(fields.line_of(key), fields.field(key), problem);
        return None;
    }
    let mut warn = |key: &str, text: String| {
        let place = errors.place(fields.line_of(key));
        notes.push(Note { kind: NoteKind::Warning, place, field: fields.field(key), text });
    };
    if at < stage.warm_up {
        warn(
            key,
            format!("lies in the warm-up of {}: no measure counts what happens then", show_duration(stage.warm_up)),
        );
    }
    if let Some(lasts) = fields.duration("lasts") {
        let rest = SimDuration::from_nanos(stage.duration.as_nanos() - at.as_nanos());
        if *lasts >= rest {
            warn("lasts", "ends after the run: the recovery is not seen".to_owned());
        }
    }
    Some(SimTime::ZERO + at)
}

fn change(fields: &Fields, stage: &Stage<'_>, notes: &mut Vec<Note>, errors: &mut Errors) -> Option<Change> {
    if fields.duration("lasts").is_some_and(|lasts| lasts.as_nanos() == 0) {
        errors.add(
            fields.line_of("lasts"),
            fields.field("lasts"),
            "is nothing; give a duration, or leave it out for good",
        );
        return None;
    }
    let lasts = fields.duration("lasts").copied();
    match fields.variant {
        "zone.power_loss" => {
            Some(Change::ZonePowerLoss { zone: zone(fields, stage.cluster, stage.cluster.zones.len(), errors)?, lasts })
        }
        "apiserver.member_loss" => Some(Change::ApiServerLoss { zone: member(fields, stage.cluster, errors)?, lasts }),
        "apiserver.crash" => Some(Change::ApiServerCrash { zone: member(fields, stage.cluster, errors)? }),
        "apiserver.termination" => Some(Change::ApiServerTermination { zone: member(fields, stage.cluster, errors)? }),
        "etcd.member_loss" => Some(Change::EtcdMemberLoss { zone: member(fields, stage.cluster, errors)?, lasts }),
        "sts.outage" => {
            let refuses = fields.text("answer")? == "refuses";
            let trouble = if refuses { StsTrouble::Refuses } else { StsTrouble::Silent };
            Some(Change::StsTrouble { trouble, lasts })
        }
        "webhook.down" => webhook_down(fields, stage.webhooks, lasts, errors),
        "load_balancer.controller_down" | "load_balancer.checks_fail" | "deployment.impair" => {
            Some(Change::Traffic { what: super::traffic::faults::read(fields, stage.deployments, errors)?, lasts })
        }
        "sts.slow" => Some(Change::StsTrouble { trouble: StsTrouble::Slow(*fields.duration("by")?), lasts }),
        "etcd.partition" => Some(Change::EtcdPartition { target: cut_off(fields, stage.cluster, errors)?, lasts }),
        "etcd.slow_disk" | "etcd.stalled_disk" | "etcd.fill" | "etcd.space_repair" => {
            Some(Change::EtcdStorage { what: storage(fields, stage.cluster, errors)?, lasts })
        }
        "node.stop" => {
            let zone = zone(fields, stage.cluster, stage.cluster.zones.len(), errors)?;
            Some(Change::NodeLoss { zone, share: share(fields, errors)?, lasts })
        }
        "deployment.scale" => {
            let deployment = deployment(fields, stage.deployments, errors)?;
            Some(Change::ScaleDeployment { deployment, replicas: *fields.count("replicas")? as u32 })
        }
        "deployment.update" => {
            let deployment = deployment(fields, stage.deployments, errors)?;
            Some(Change::UpdateDeployment { deployment })
        }
        "workload.load" => {
            let deployment = deployment(fields, stage.deployments, errors)?;
            Some(Change::ChangeLoad { deployment, milli_cpu: *fields.count("cpu")? })
        }
        "workload.leak" => leak(fields, stage.deployments, errors),
        "node.drain" => {
            let node_group = node_group(fields, stage.cluster, errors)?;
            Some(Change::DrainNodes { node_group, nodes: *fields.count("nodes")? as u32 })
        }
        "node_group.update" => {
            let is_managed = |group: &NodeGroup| group.managed && group.pool.is_none();
            let node_group = node_group_of(fields, stage.cluster, "managed node group", is_managed, errors)?;
            let own = stage.cluster.node_groups[node_group].max_unavailable;
            let max_unavailable = fields.count("max_unavailable").map_or(own, |count| *count as u32);
            let force = *fields.flag("force")?;
            Some(Change::UpdateNodeGroup { node_group, max_unavailable, force })
        }
        "nodes.out_of_service" => {
            Some(Change::OutOfService { zone: zone(fields, stage.cluster, stage.cluster.zones.len(), errors)?, lasts })
        }
        "daemonset.update" => Some(Change::UpdateDaemonSet { daemon_set: daemon_set(fields, stage.cluster, errors)? }),
        "pods.force_delete" => {
            Some(Change::ForceDeletePods { deployment: deployment(fields, stage.deployments, errors)? })
        }
        "zone.impair" => {
            let zone = zone(fields, stage.cluster, stage.cluster.zones.len(), errors);
            let (latency, loss) = (latency(fields, errors), loss(fields, errors));
            Some(Change::ZoneImpairment { zone: zone?, latency: latency?, loss: loss?, lasts })
        }
        "zone.cut_off" => {
            let zone = zone(fields, stage.cluster, stage.cluster.zones.len(), errors)?;
            Some(Change::ZoneCut { zone, internet: *fields.flag("internet")?, lasts })
        }
        "endpoint.access" | "security_group.allow" | "security_group.revoke" | "cluster.delete" => {
            change_of_network(fields, stage, notes, errors)
        }
        "capacity.shortage" => {
            let (zone, node_group) = instances(fields, stage.cluster, errors)?;
            let (instance_type, spot) = (launched_type(fields, stage.cluster, errors)?, *fields.flag("spot")?);
            Some(Change::CapacityShortage { zone, node_group, instance_type, spot, lasts })
        }
        "spot.reclaim" => {
            let (zone, node_group) = instances(fields, stage.cluster, errors)?;
            let recommended = fields.duration("recommended").copied();
            Some(Change::SpotReclaim { zone, node_group, share: share(fields, errors)?, recommended })
        }
        "nat.loss" => nat_loss(fields, stage, lasts, errors),
        "eni.loss" => interface_loss(fields, stage.cluster, lasts, errors),
        "vpc_endpoint.loss" => service_endpoint_loss(fields, stage, lasts, errors),
        "node_pool.new_ami" => new_ami(fields, stage.cluster, errors),
        "fargate.patch" => {
            if stage.cluster.fargate_profiles.is_empty() {
                errors.add(fields.line, fields.path.clone(), "the cluster has no Fargate profile");
            }
            Some(Change::PatchFargate)
        }
        "control_plane.upgrade" => Some(Change::UpgradeControlPlane),
        "control_plane.change_tier" => {
            let tier = fields.text("tier")?.parse().expect("one of the words of the format");
            Some(Change::ChangeTier { tier })
        }
        "control_plane.restart" => Some(Change::RestartApiServers),
        "nlb.zonal_shift" => {
            Some(Change::ZonalShift { zone: zone(fields, stage.cluster, CONTROL_PLANE_ZONES, errors)?, lasts })
        }
        "cluster.zonal_shift" => shift_cluster(fields, stage.cluster, lasts, notes, errors),
        "clients.start" => workload(fields, stage.workloads, errors).map(|workload| Change::StartWorkload { workload }),
        "clients.restart" => {
            workload(fields, stage.workloads, errors).map(|workload| Change::RestartWorkload { workload })
        }
        "node_group.scale" => scale_node_group(fields, stage.cluster, errors),
        "deployment.priority" => {
            let deployment = deployment(fields, stage.deployments, errors)?;
            Some(Change::SetPriority { deployment, priority: super::workload::priority(fields, errors)? })
        }
        "parameter.set" => parameter(fields, errors),
        _ => Some(Change::Disturbance { what: disturbances::read(fields, stage, errors)?, lasts }),
    }
}

fn parameter(fields: &Fields, errors: &mut Errors) -> Option<Change> {
    let (path, value) = (fields.text("parameter")?.clone(), fields.text("value")?.clone());
    if let Err(error) = Parameters::default().set(&path, &value) {
        errors.add(fields.line_of("value"), fields.field("value"), error.to_string());
        return None;
    }
    Some(Change::SetParameter { path, value })
}

fn new_ami(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Change> {
    let pools = || (0..).zip(&cluster.node_groups).filter(|(_, group)| group.pool.is_some());
    if pools().next().is_none() {
        errors.add(fields.line, fields.path.clone(), "the cluster has no NodePool; see autoscaler.kind");
        return None;
    }
    let Some(name) = fields.text("node_pool") else {
        return (!fields.is_spoilt("node_pool")).then_some(Change::NewAmi { node_pool: None });
    };
    let found = pools().find(|(_, group)| group.name == *name).map(|(index, _)| index);
    if found.is_none() {
        let problem = not_one_of(name, pools().map(|(_, group)| group.name.as_str()));
        errors.add(fields.line_of("node_pool"), fields.field("node_pool"), problem);
    }
    found.map(|pool| Change::NewAmi { node_pool: Some(pool) })
}

fn shift_cluster(
    fields: &Fields,
    cluster: &Cluster,
    lasts: Option<SimDuration>,
    notes: &mut Vec<Note>,
    errors: &mut Errors,
) -> Option<Change> {
    if !cluster.zonal_shift {
        let place = errors.place(fields.line);
        let text = "the cluster is not enabled for zonal shift; taken as enabled from here on".to_owned();
        notes.push(Note { kind: NoteKind::Warning, place, field: fields.path.clone(), text });
    }
    Some(Change::ShiftCluster { zone: zone(fields, cluster, cluster.zones.len(), errors)?, lasts })
}

/// What people change in the VPC and in the ways to the API.
fn change_of_network(fields: &Fields, stage: &Stage<'_>, notes: &mut Vec<Note>, errors: &mut Errors) -> Option<Change> {
    let vpc = &stage.cluster.network;
    match fields.variant {
        "endpoint.access" => Some(Change::EndpointAccess { access: network::access(fields, vpc, notes, errors)? }),
        "cluster.delete" => {
            let name = fields.text("client")?;
            let found = stage.clients.iter().position(|client| client.name == *name);
            if found.is_none() {
                let problem = not_one_of(name, stage.clients.iter().map(|client| client.name.as_str()));
                errors.add(fields.line_of("client"), fields.field("client"), problem);
            }
            found.map(|client| Change::DeleteCluster { client })
        }
        kind => {
            let (group, rule) = network::change_of_rule(fields, vpc, stage.clients, errors)?;
            Some(Change::SecurityRule { group, rule, allow: kind == "security_group.allow" })
        }
    }
}

fn nat_loss(fields: &Fields, stage: &Stage<'_>, lasts: Option<SimDuration>, errors: &mut Errors) -> Option<Change> {
    let cluster = stage.cluster;
    let zone = match fields.text("zone") {
        Some(_) => Some(zone(fields, cluster, cluster.zones.len(), errors)?),
        None if fields.is_spoilt("zone") => return None,
        None => None,
    };
    let gateways = &cluster.network.nat_gateways;
    let is_meant = |nat: &NatGateway| zone.is_none_or(|zone| zone == nat.zone);
    if !stage.column.finds(&cluster.network, |network| network.nat_gateways.iter().any(is_meant)) {
        let names: Vec<&str> = gateways.iter().map(|nat| cluster.zones[nat.zone.index()].name.as_str()).collect();
        let problem = match zone {
            Some(zone) if !names.is_empty() => {
                let here = &cluster.zones[zone.index()].name;
                format!("there is no NAT gateway in {here}; there is one in {}", names.join(", "))
            }
            _ => "the VPC has no NAT gateway".to_owned(),
        };
        errors.add(fields.line_of("zone"), fields.field("zone"), problem);
        return None;
    }
    Some(Change::NatLoss { zone, lasts })
}

/// The instances of a zone, of a node group, or of both; of all where neither is given.
fn instances(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<(Option<ZoneId>, Option<usize>)> {
    let has = |key: &str| fields.text(key).is_some() || fields.is_spoilt(key);
    let at = has("zone").then(|| zone(fields, cluster, cluster.zones.len(), errors));
    let group = has("node_group").then(|| node_group(fields, cluster, errors));
    if at == Some(None) || group == Some(None) {
        return None;
    }
    Some((at.flatten(), group.flatten()))
}

/// The instance type of a shortage, if it is one's alone; some node group must launch it.
fn launched_type(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Option<String>> {
    let Some(name) = fields.text("instance_type") else { return (!fields.is_spoilt("instance_type")).then_some(None) };
    let mut launched: Vec<&str> = cluster.offerings().map(|(_, offering)| offering.instance_type.as_str()).collect();
    launched.sort_unstable();
    launched.dedup();
    if !launched.contains(&name.as_str()) {
        let problem = format!("no node group launches {}{}", quoted(name), did_you_mean(name, launched.into_iter()));
        errors.add(fields.line_of("instance_type"), fields.field("instance_type"), problem);
        return None;
    }
    Some(Some(name.clone()))
}

fn interface_loss(
    fields: &Fields,
    cluster: &Cluster,
    lasts: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let zone = zone(fields, cluster, cluster.zones.len(), errors)?;
    let zones = cluster.network.control_plane_zones();
    if !zones.contains(&zone) {
        let names: Vec<&str> = zones.iter().map(|zone| cluster.zones[zone.index()].name.as_str()).collect();
        let here = &cluster.zones[zone.index()].name;
        let problem = format!("no interface of EKS can lie in {here}: its subnets are in {}", names.join(", "));
        errors.add(fields.line_of("zone"), fields.field("zone"), problem);
        return None;
    }
    Some(Change::InterfaceLoss { zone, lasts })
}

fn service_endpoint_loss(
    fields: &Fields,
    stage: &Stage<'_>,
    lasts: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let name = fields.text("service")?;
    let known = &stage.cluster.network.vpc_endpoints;
    let found = AwsService::ALL.into_iter().find(|service| service.name() == name);
    let own = &stage.cluster.network;
    let is_known = |service| stage.column.finds(own, |network| network.vpc_endpoints.contains(&service));
    let problem = match found {
        Some(service) if is_known(service) => return Some(Change::ServiceEndpointLoss { service, lasts }),
        None => not_one_of(name, AwsService::ALL.map(AwsService::name).into_iter()),
        Some(_) if known.is_empty() => format!("found {}; the VPC has no endpoints", quoted(name)),
        Some(_) => {
            let names: Vec<&str> = known.iter().map(|service| service.name()).collect();
            format!("found {}; the VPC has endpoints of {} only", quoted(name), names.join(", "))
        }
    };
    errors.add(fields.line_of("service"), fields.field("service"), problem);
    None
}

/// A rule can be taken only from a security group that has it, or gets it.
fn refuse_lost_rules(steps: &[Written], cluster: &Cluster, errors: &mut Errors) {
    let vpc = &cluster.network;
    for written in steps {
        let Change::SecurityRule { group, rule, allow: false } = &written.step.change else { continue };
        let added = Change::SecurityRule { group: *group, rule: rule.clone(), allow: true };
        let group = &vpc.security_groups[*group];
        if !group.inbound.contains(rule) && !steps.iter().any(|other| other.step.change == added) {
            let rules: Vec<String> = group.inbound.iter().map(|rule| quoted(&network::show_rule(rule, vpc))).collect();
            let rules = if rules.is_empty() { "none".to_owned() } else { rules.join(", ") };
            let problem = format!("{} has no such rule inbound; it has {rules}", group.name);
            errors.add(written.line, format!("{}.rule", written.field), problem);
        }
    }
}

/// Who leaves the ranges of the public endpoint as they are, leaves them as the last change before has them.
fn keep_ranges(steps: &mut [Written], cluster: &Cluster, notes: &mut Vec<Note>, errors: &Errors) {
    let mut before = cluster.network.access.clone();
    for written in steps {
        let Change::EndpointAccess { access } = &mut written.step.change else { continue };
        if written.keeps_ranges {
            access.public_cidrs.clone_from(&before.public_cidrs);
        }
        if *access == before {
            let place = errors.place(written.line);
            let text = "EKS refuses an update that changes nothing".to_owned();
            notes.push(Note { kind: NoteKind::Warning, place, field: written.field.clone(), text });
        }
        before.clone_from(access);
    }
}

/// The zone of a control-plane member: `Some(None)` is the leader's.
fn member(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Option<ZoneId>> {
    match fields.text("zone").map(String::as_str) {
        None if fields.is_spoilt("zone") => None,
        None | Some("leader") => Some(None),
        Some(_) => zone(fields, cluster, CONTROL_PLANE_ZONES, errors).map(Some),
    }
}

/// The latency that an impaired zone adds, as a law of seconds.
fn latency(fields: &Fields, errors: &mut Errors) -> Option<Law> {
    let text = fields.text("latency")?;
    let refusal = match Law::parse(text.trim()) {
        Ok(law) if (0.0..=LATENCY_MAX_S).contains(&law.mean()) => return Some(law),
        Ok(_) => format!("found {}; allowed is a mean of 0s to {LATENCY_MAX_S}s", quoted(text)),
        Err(error) => error.to_string(),
    };
    errors.add(fields.line_of("latency"), fields.field("latency"), refusal);
    None
}

/// The share of segments that an impaired zone loses.
fn loss(fields: &Fields, errors: &mut Errors) -> Option<f64> {
    let text = fields.text("loss")?;
    let loss = percent(text).filter(|loss| (0.0..=LOSS_MAX).contains(loss));
    if loss.is_none() {
        let most = LOSS_MAX * 100.0;
        let problem =
            format!("found {}; wanted is a share such as \"3%\", 0% to {most}%; zone.cut_off loses all", quoted(text));
        errors.add(fields.line_of("loss"), fields.field("loss"), problem);
    }
    loss
}

/// A share written in percent.
fn percent(text: &str) -> Option<f64> {
    let number = text.trim().strip_suffix('%')?.trim();
    number.parse::<f64>().ok().map(|percent| percent / 100.0)
}

/// The members of etcd that are cut off.
fn cut_off(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<PartitionTarget> {
    let name = match fields.text("target").map(String::as_str) {
        None if fields.is_spoilt("target") => return None,
        None | Some("leader") => return Some(PartitionTarget::Leader),
        Some("all") => return Some(PartitionTarget::All),
        Some(name) => name,
    };
    let found = cluster.zone(name).filter(|zone| zone.index() < CONTROL_PLANE_ZONES);
    if found.is_none() {
        let zones = &cluster.zones[..CONTROL_PLANE_ZONES.min(cluster.zones.len())];
        let problem =
            format!("found {}; wanted is \"leader\", \"all\", or one of the zones {}", quoted(name), zone_names(zones));
        errors.add(fields.line_of("target"), fields.field("target"), problem);
    }
    found.map(PartitionTarget::Zone)
}

/// What happens to the storage of etcd.
fn storage(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<StorageChange> {
    match fields.variant {
        "etcd.slow_disk" => slow_disk(fields, cluster, errors),
        "etcd.stalled_disk" => {
            let member = disk(fields, cluster, errors)?;
            fields.duration("lasts").map(|_| StorageChange::StalledDisk { member })
        }
        "etcd.fill" => Some(StorageChange::Fill {
            per_second: *fields.count("per_second")? as u32,
            object_bytes: *fields.count("object_bytes")? as u32,
        }),
        _ => Some(StorageChange::SpaceRepair),
    }
}

fn slow_disk(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<StorageChange> {
    let (member, fsync) = (disk(fields, cluster, errors), law(fields, errors));
    if fields.has("fsync") && fields.has("times") {
        let problem = "is given together with fsync; give one of the two";
        errors.add(fields.line_of("times"), fields.field("times"), problem);
        return None;
    }
    let times = match fields.count("times") {
        Some(times) => *times as u32,
        None if fields.is_spoilt("times") => return None,
        None => 1,
    };
    Some(StorageChange::SlowDisk { member: member?, fsync: fsync?, times })
}

/// The member whose disk is meant.
fn disk(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<MemberChoice> {
    let name = fields.text("member")?;
    match name.as_str() {
        "leader" => return Some(MemberChoice::Leader),
        "follower" => return Some(MemberChoice::Follower),
        "first" => return Some(MemberChoice::Zone(ZoneId(0))),
        _ => {}
    }
    let found = cluster.zone(name).filter(|zone| zone.index() < CONTROL_PLANE_ZONES);
    if found.is_none() {
        let names = zone_names(&cluster.zones[..CONTROL_PLANE_ZONES.min(cluster.zones.len())]);
        let problem =
            format!("found {}; wanted is \"leader\", \"follower\", or one of the zones {names}", quoted(name));
        errors.add(fields.line_of("member"), fields.field("member"), problem);
    }
    found.map(MemberChoice::Zone)
}

/// The law of a slow disk's fsyncs, as one would set that of `etcd.slow_fsync`; `Some(None)` where none is given.
fn law(fields: &Fields, errors: &mut Errors) -> Option<Option<Law>> {
    let Some(text) = fields.text("fsync") else {
        return (!fields.is_spoilt("fsync")).then_some(None);
    };
    let mut parameters = Parameters::default();
    match parameters.set("etcd.slow_fsync", text) {
        Ok(()) => Some(Some(parameters.etcd.slow_fsync)),
        Err(why) => {
            errors.add(fields.line_of("fsync"), fields.field("fsync"), why.to_string());
            None
        }
    }
}

/// A share in percent, more than none and at most all.
fn share(fields: &Fields, errors: &mut Errors) -> Option<f64> {
    let Some(text) = fields.text("share") else {
        return (!fields.is_spoilt("share")).then_some(1.0);
    };
    let share = percent(text).filter(|share| *share > 0.0 && *share <= 1.0);
    if share.is_none() {
        let problem = format!("found {}; wanted is a share such as \"60%\", above 0% and at most 100%", quoted(text));
        errors.add(fields.line_of("share"), fields.field("share"), problem);
    }
    share
}

/// A zone by letter, by name, or `first`, among the first `among` of the plan's zones.
fn zone(fields: &Fields, cluster: &Cluster, among: usize, errors: &mut Errors) -> Option<ZoneId> {
    let name = fields.text("zone")?;
    let found = cluster.zone(name).filter(|zone| zone.index() < among);
    if found.is_none() {
        let zones = &cluster.zones[..among.min(cluster.zones.len())];
        let problem =
            format!("found {}; the zones are {}, or \"first\" and \"second\"", quoted(name), zone_names(zones));
        errors.add(fields.line_of("zone"), fields.field("zone"), problem);
    }
    found
}

/// The deployment that a change or a webhook means, by its name or its namespace and name.
pub(crate) fn deployment(fields: &Fields, deployments: &[Deployment], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("deployment")?;
    let full = |deployment: &Deployment| format!("{}/{}", deployment.namespace, deployment.name);
    let meant: Vec<usize> = (0..deployments.len())
        .filter(|&index| deployments[index].name == *name || full(&deployments[index]) == *name)
        .collect();
    let problem = match meant[..] {
        [deployment] if deployments[deployment].control.job.is_some() => {
            "is a Job; it is neither scaled nor updated".to_owned()
        }
        [deployment] => return Some(deployment),
        [] => not_one_of(name, deployments.iter().map(|deployment| deployment.name.as_str())),
        _ => {
            let names: Vec<String> = meant.iter().map(|&index| full(&deployments[index])).collect();
            format!("found {}, which is several: {}", quoted(name), names.join(", "))
        }
    };
    errors.add(fields.line_of("deployment"), fields.field("deployment"), problem);
    None
}

/// The growth of the memory that a deployment's pods use.
fn leak(fields: &Fields, deployments: &[Deployment], errors: &mut Errors) -> Option<Change> {
    let found = deployment(fields, deployments, errors);
    let mib_per_minute = *fields.count("per_minute")?;
    let up_to_mib = fields.count("up_to").copied();
    if mib_per_minute == 0 {
        errors.add(fields.line_of("per_minute"), fields.field("per_minute"), "is nothing; give 1Mi or more");
    }
    let planned = &deployments[found?];
    let used = planned.control.memory.used_mib.unwrap_or(planned.requests.memory_mib);
    if let Some(most) = up_to_mib.filter(|most| *most <= used) {
        let (most, used) = (show_memory(most), show_memory(used));
        let problem = format!("{most} is not more than what a pod of {} uses at first, {used}", planned.name);
        errors.add(fields.line_of("up_to"), fields.field("up_to"), problem);
    }
    Some(Change::LeakMemory { deployment: found?, mib_per_minute, up_to_mib })
}

fn webhook_down(
    fields: &Fields,
    webhooks: &[Webhook],
    lasts: Option<SimDuration>,
    errors: &mut Errors,
) -> Option<Change> {
    let refuses = fields.text("answer")? == "refuses";
    let trouble = if refuses { WebhookTrouble::Refuses } else { WebhookTrouble::Silent };
    Some(Change::WebhookTrouble { webhook: webhook(fields, webhooks, errors)?, trouble, lasts })
}

/// The webhook that a step names.
fn webhook(fields: &Fields, webhooks: &[Webhook], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("webhook")?;
    let found = webhooks.iter().position(|webhook| webhook.name == *name);
    if found.is_none() {
        let problem = if webhooks.is_empty() {
            format!("found {}; there are no webhooks", quoted(name))
        } else {
            not_one_of(name, webhooks.iter().map(|webhook| webhook.name.as_str()))
        };
        errors.add(fields.line_of("webhook"), fields.field("webhook"), problem);
    }
    found
}

/// The agents or the operator that a step names.
fn workload(fields: &Fields, workloads: &[WorkloadClient], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("client")?;
    let found = workloads.iter().position(|workload| workload.name == *name);
    if found.is_none() {
        let problem = if workloads.is_empty() {
            format!("found {}; there are no agents and no operators", quoted(name))
        } else {
            not_one_of(name, workloads.iter().map(|workload| workload.name.as_str()))
        };
        errors.add(fields.line_of("client"), fields.field("client"), problem);
    }
    found
}

/// The DaemonSet that a step names: one of the file, or one of those that EKS brings.
fn daemon_set(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<usize> {
    let name = fields.text("daemon_set")?;
    let found = cluster.daemon_sets.iter().position(|set| set.name == *name);
    if found.is_none() {
        let problem = not_one_of(name, cluster.daemon_sets.iter().map(|set| set.name.as_str()));
        errors.add(fields.line_of("daemon_set"), fields.field("daemon_set"), problem);
    }
    found
}

/// The node group that a change means.
fn node_group(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<usize> {
    node_group_of(fields, cluster, "node group", |_| true, errors)
}

/// The node group that a step names, or the first or last of those that it can be about; `kind` is what these are called.
fn node_group_of(
    fields: &Fields,
    cluster: &Cluster,
    kind: &str,
    fits: impl Fn(&NodeGroup) -> bool,
    errors: &mut Errors,
) -> Option<usize> {
    let name = fields.text("node_group")?;
    let fitting: Vec<usize> =
        (0..cluster.node_groups.len()).filter(|index| fits(&cluster.node_groups[*index])).collect();
    let named = cluster.node_groups.iter().position(|group| group.name == *name);
    let found = named.or(match name.as_str() {
        "first" => fitting.first().copied(),
        "last" => fitting.last().copied(),
        _ => None,
    });
    if let Some(found) = found.filter(|found| fitting.contains(found)) {
        return Some(found);
    }
    let names = fitting.iter().map(|index| cluster.node_groups[*index].name.as_str());
    let problem = match named {
        Some(_) if fitting.is_empty() => format!("{} is no {kind}, and the cluster has none", quoted(name)),
        Some(_) => format!("{} is no {kind}; the cluster has {}", quoted(name), names.collect::<Vec<_>>().join(", ")),
        None if fitting.is_empty() => format!("found {}; the cluster has no {kind}", quoted(name)),
        None => not_one_of(name, names),
    };
    errors.add(fields.line_of("node_group"), fields.field("node_group"), problem);
    None
}

fn scale_node_group(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<Change> {
    let node_group = node_group(fields, cluster, errors)?;
    let [desired, min, max] = ["desired", "min", "max"].map(|key| fields.count(key).map(|count| *count as u32));
    if [desired, min, max].iter().all(Option::is_none) {
        errors.add(fields.line, fields.field("desired"), "is missing, and so are min and max: one of them is wanted");
        return None;
    }
    let group = &cluster.node_groups[node_group];
    let (least, most) = (min.unwrap_or(group.min), max.unwrap_or(group.max));
    if least > most {
        let problem = format!("{least} is more than the group's max, {most}; the step may change both");
        errors.add(fields.line_of("min"), fields.field("min"), problem);
        return None;
    }
    if let Some(desired) = desired.filter(|desired| !(least..=most).contains(desired)) {
        let problem = format!("{desired} is out of the group's bounds, {least} to {most}; min and max change them");
        errors.add(fields.line_of("desired"), fields.field("desired"), problem);
        return None;
    }
    Some(Change::ScaleNodeGroup { node_group, desired, min, max })
}

/// A thing that has failed cannot fail again before it returns: such a file means something else.
fn refuse_overlaps(steps: &[Written], errors: &mut Errors) {
    for (index, later) in steps.iter().enumerate() {
        for earlier in &steps[..index] {
            let (Some((what, from, until)), Some((same, start, end))) = (extent(&earlier.step), extent(&later.step))
            else {
                continue;
            };
            if what == same && start < until && from < end {
                let time = |nanos| show_duration(SimDuration::from_nanos(nanos));
                let back = if until == u64::MAX { "on".to_owned() } else { format!("to {}", time(until)) };
                let problem = format!(
                    "fails while {} has it failed already, at line {}: {} is gone from {} {back}, and this begins at {}",
                    earlier.field,
                    earlier.line.number,
                    what.0,
                    time(from),
                    time(start),
                );
                errors.add(later.line, later.field.clone(), problem);
                break;
            }
        }
    }
}

/// What a fault takes away, and which of its kind.
type Taken = (&'static str, usize);

/// What a fault takes away, from when to when, in nanoseconds.
fn extent(step: &Step) -> Option<(Taken, u64, u64)> {
    let (what, which, lasts) = match &step.change {
        Change::ZonePowerLoss { zone, lasts } => ("the zone's power", Some(zone.index()), lasts),
        Change::ApiServerLoss { zone, lasts } => ("the zone's API server", zone.map(ZoneId::index), lasts),
        Change::EtcdMemberLoss { zone, lasts } => ("the zone's etcd member", zone.map(ZoneId::index), lasts),
        Change::StsTrouble { lasts, .. } => ("STS", Some(0), lasts),
        Change::ZoneCut { zone, lasts, .. } => ("the zone's network", Some(zone.index()), lasts),
        Change::WebhookTrouble { webhook, lasts, .. } => ("the webhook", Some(*webhook), lasts),
        _ => return None,
    };
    // The leader moves on: a second loss takes another one.
    let which = which?;
    let start = step.at.as_nanos();
    let end = lasts.map_or(u64::MAX, |lasts| start.saturating_add(lasts.as_nanos()));
    Some(((what, which), start, end))
}
