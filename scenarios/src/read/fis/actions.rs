//! Converts each action to the faults that have the same effect.

mod agents;
mod parameters;

use super::Context;
use super::document::Action;
use super::targets::{Keys, Resolver};
use crate::text::problem::{did_you_mean, quoted};
use parameters::Parameters;
use sim_eks::objects::{Dependency, DependencyKind, DiagnosticKind};
use sim_eks::plan::NodeGroup;
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// The time from a Spot interruption notice to the interruption.
const SPOT_NOTICE: SimDuration = SimDuration::from_mins(2);
const ZONAL_SHIFT: &str = "cluster.zonal_shift";

/// A fault or change without its start time.
#[derive(PartialEq)]
pub(super) struct Step {
    pub kind: &'static str,
    pub keys: Keys,
    pub duration: Option<SimDuration>,
}

impl Step {
    pub fn is_change(&self) -> bool {
        self.kind == ZONAL_SHIFT
    }

    /// Whether a duplicate of this step at the same time adds no effect. The zone scenarios of FIS have one action for
    /// each kind of compute, and several of them can resolve to the same nodes or zone.
    pub fn is_idempotent(&self) -> bool {
        let is_random = self.keys.iter().any(|(key, _)| ["count", "share"].contains(key));
        !is_random && ["node.shutdown", "capacity.shortage", "zone.slowdown", "zone.impair"].contains(&self.kind)
    }
}

/// Converts an action, or returns `None` after reporting why the action has no faults.
type Converter = fn(&Parameters<'_>, &Resolver<'_>) -> Option<Vec<Step>>;

/// The actions that have a target: the ID and the resource type, both without `aws:`, and the converter.
const ACTIONS: [(&str, &str, Converter); 25] = [
    ("ec2:stop-instances", "ec2:instance", stop_instances),
    ("ec2:terminate-instances", "ec2:instance", |_, target| {
        Some(steps("node.terminate", target.instances()?, &[], None))
    }),
    ("ec2:reboot-instances", "ec2:instance", |_, target| Some(steps("node.reboot", target.instances()?, &[], None))),
    ("ec2:send-spot-instance-interruptions", "ec2:spot-instance", interrupt_spot_instances),
    ("ec2:asg-insufficient-instance-capacity-error", "ec2:autoscaling-group", |parameters, target| {
        deny_capacity(parameters, target.auto_scaling_groups())
    }),
    ("ec2:api-insufficient-instance-capacity-error", "iam:role", |parameters, target| {
        deny_capacity(parameters, target.groups_launched_by_roles())
    }),
    ("eks:terminate-nodegroup-instances", "eks:nodegroup", terminate_node_group_instances),
    ("eks:pod-delete", "eks:pod", agents::delete_pods),
    ("eks:pod-cpu-stress", "eks:pod", agents::stress_pod_cpu),
    ("eks:pod-memory-stress", "eks:pod", agents::stress_pod_memory),
    ("eks:pod-network-latency", "eks:pod", |parameters, target| {
        agents::delay_packets(parameters, target, target.pods())
    }),
    ("eks:pod-network-packet-loss", "eks:pod", |parameters, target| {
        agents::drop_packets(parameters, target, target.pods())
    }),
    ("eks:pod-network-blackhole-port", "eks:pod", agents::block_pod_port),
    ("ssm:send-command", "ec2:instance", agents::run_document),
    ("network:disrupt-connectivity", "ec2:subnet", disrupt_subnets),
    ("network:disrupt-vpc-endpoint", "ec2:vpc-endpoint", disrupt_vpc_endpoints),
    ("rds:failover-db-cluster", "rds:cluster", |_, target| {
        target.dependencies("DB cluster", &[DependencyKind::Aurora, DependencyKind::RdsMultiAzCluster]).map(failovers)
    }),
    ("rds:reboot-db-instances", "rds:db", reboot_databases),
    ("elasticache:replicationgroup-interrupt-az-power", "elasticache:replicationgroup", interrupt_caches),
    ("elasticache:interrupt-cluster-az-power", "elasticache:redis-replicationgroup", interrupt_caches),
    ("ebs:pause-volume-io", "ec2:ebs-volume", |parameters, target| {
        let duration = parameters.duration("duration");
        Some(steps("volume.pause_io", target.volumes()?, &[], Some(duration?)))
    }),
    ("fis:inject-api-internal-error", "iam:role", fail_api_calls),
    ("fis:inject-api-throttle-error", "iam:role", fail_api_calls),
    ("fis:inject-api-unavailable-error", "iam:role", fail_api_calls),
    ("arc:start-zonal-autoshift", "arc:zonal-shift-managed-resource", shift_zone),
];

/// Returns the steps of an action, and reports what cannot be simulated.
pub(super) fn convert(context: &Context<'_>, action: &Action) -> Vec<Step> {
    let parameters = Parameters::of(context, action);
    let id = action.id.value.strip_prefix("aws:").unwrap_or_default();
    let steps = match (id, ACTIONS.iter().find(|(known, ..)| *known == id)) {
        (_, Some((_, resource_type, converter))) => {
            let Some(target) = resolver(context, action, resource_type) else { return Vec::new() };
            converter(&parameters, &target)
        }
        ("fis:wait", _) => parameters.duration("duration").map(|_| Vec::new()),
        ("cloudwatch:assert-alarm-state", _) => {
            context.findings.warn(
                DiagnosticKind::Approximation,
                &action.id,
                "CloudWatch alarms are not evaluated, so the assertion is assumed to hold",
            );
            return Vec::new();
        }
        _ => {
            let hint =
                did_you_mean(id, ACTIONS.iter().map(|(known, ..)| *known).filter(|it| it.get(..4) == id.get(..4)));
            return parameters
                .refuse(&action.id, &format!("{} is not simulated{hint}", action.id.value))
                .unwrap_or_default();
        }
    };
    parameters.reject_unread();
    steps.unwrap_or_default()
}

/// Returns the only target of an action, which must have the given type.
fn resolver<'a>(context: &'a Context<'a>, action: &'a Action, resource_type: &str) -> Option<Resolver<'a>> {
    let [name] = &action.targets[..] else {
        let problem = format!("expected one target of type aws:{resource_type}, found {}", action.targets.len());
        context.findings.reject(&action.name, problem);
        return None;
    };
    let target = context.experiment.target(&name.value)?;
    let found = &target.resource_type.value;
    if found.strip_prefix("aws:") != Some(resource_type) {
        context
            .findings
            .reject(name, format!("expected a target of type aws:{resource_type}, found {}", quoted(found)));
        return None;
    }
    Some(Resolver { context, action, target })
}

/// Returns one step for each set of target keys. Every step also gets the keys in `effect`.
fn steps(
    kind: &'static str,
    targets: Vec<Keys>,
    effect: &[(&'static str, String)],
    duration: Option<SimDuration>,
) -> Vec<Step> {
    targets.into_iter().map(|keys| Step { kind, keys: [&keys[..], effect].concat(), duration }).collect()
}

fn stop_instances(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let restart = parameters.get("startInstancesAfterDuration");
    if !parameters.is_true("completeIfInstancesTerminated") && restart.is_some() && !target.context.experiment.has_ended
    {
        parameters.warn(
            DiagnosticKind::RefusedOperation,
            "Auto Scaling and Karpenter terminate stopped instances, so the real restart may fail and end the whole \
             experiment; set completeIfInstancesTerminated to true",
        );
    }
    let duration = restart.and_then(|_| parameters.duration("startInstancesAfterDuration"));
    Some(steps("node.shutdown", target.instances()?, &[], duration))
}

/// FIS sends a rebalance recommendation immediately, and the notice two minutes before the interruption.
fn interrupt_spot_instances(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let (delay, instances) = (parameters.duration("durationBeforeInterruption"), target.spot_instances());
    let recommended = show_duration(delay?.max(SPOT_NOTICE) - SPOT_NOTICE);
    Some(steps("spot.reclaim", instances?, &[("recommended", recommended)], None))
}

fn deny_capacity(parameters: &Parameters<'_>, groups: Option<Vec<&NodeGroup>>) -> Option<Vec<Step>> {
    let context = parameters.context;
    let zones = parameters.required("availabilityZoneIdentifiers").and_then(|zones| context.zones(&zones.split()));
    let duration = parameters.duration("duration");
    if parameters.number("percentage", 1..=100, Some(100))? < 100 {
        return parameters
            .refuse(parameters.get("percentage")?, "capacity errors are simulated only for 100% of launches");
    }
    let (zones, groups) = (zones?, groups?);
    let keys = |zone| {
        groups.iter().map(move |group| vec![("zone", context.zone_name(zone)), ("node_group", group.name.clone())])
    };
    Some(steps("capacity.shortage", zones.into_iter().flat_map(keys).collect(), &[], Some(duration?)))
}

fn terminate_node_group_instances(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let (percent, groups) =
        (parameters.number("instanceTerminationPercentage", 1..=100, None), target.managed_node_groups());
    let (percent, groups) = (percent?, groups?);
    let is_rounded = |group: &&NodeGroup| {
        target.instance_count(group, None, false).is_none_or(|it| !(it * percent).is_multiple_of(100))
    };
    if groups.iter().any(is_rounded) {
        parameters.warn(
            DiagnosticKind::Assumption,
            &format!("{percent}% of a node group is assumed to be rounded to the nearest number of instances"),
        );
    }
    let targets = groups.iter().map(|group| vec![("node_group", group.name.clone())]).collect();
    Some(steps("node.terminate", targets, &[("share", format!("{percent}%"))], None))
}

fn disrupt_subnets(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    parameters.ignore(&["prefixListIdentifier"]);
    let duration = parameters.duration("duration");
    let (scope, subnets) = (parameters.one_of("scope", &["all", "availability-zone"]), target.subnets());
    Some(steps("subnet.disrupt", subnets?, &[("scope", scope?.to_owned())], Some(duration?)))
}

fn disrupt_vpc_endpoints(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let duration = parameters.duration("duration");
    let targets = target.vpc_endpoints()?.into_iter().map(|service| vec![("service", service.to_owned())]).collect();
    Some(steps("vpc_endpoint.loss", targets, &[], Some(duration?)))
}

fn failovers(dependencies: Vec<&Dependency>) -> Vec<Step> {
    let targets = dependencies.iter().map(|dependency| vec![("dependency", dependency.name.clone())]).collect();
    steps("dependency.failover", targets, &[], None)
}

/// A `dependency.failover` restarts an instance that has no standby, but cannot restart one that has a standby.
fn reboot_databases(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let is_forced = parameters.is_true("forceFailover");
    let databases = target.dependencies("DB instance", &[DependencyKind::Rds, DependencyKind::RdsMultiAz])?;
    if let Some(database) = databases.iter().find(|database| !is_forced && !database.standbys.is_empty()) {
        let problem =
            format!("a reboot of the Multi-AZ instance {} is simulated only with forceFailover", database.name);
        return parameters.refuse(&target.action.id, &problem);
    }
    Some(failovers(databases))
}

/// The duration only delays the replacement of replicas, which serve no simulated calls.
fn interrupt_caches(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    parameters.duration("duration");
    target.dependencies("ElastiCache replication group", &[DependencyKind::Elasticache]).map(failovers)
}

fn fail_api_calls(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    parameters.ignore(&["operations"]);
    let (duration, percent) = (parameters.duration("duration"), parameters.number("percentage", 1..=100, None));
    let service = parameters.one_of("service", &["ec2"])?;
    target.check_has_roles()?;
    parameters.warn(
        DiagnosticKind::Assumption,
        "the errors are assumed to affect every role and EC2 operation of the cluster, despite SDK retries",
    );
    let keys = vec![("service", service.to_owned()), ("share", format!("{}%", percent?))];
    Some(steps("cloud_api.error", vec![keys], &[], Some(duration?)))
}

fn shift_zone(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    parameters.ignore(&["zonalAutoshiftStatus"]);
    let (context, duration) = (parameters.context, parameters.duration("duration"));
    let zone = parameters.required("availabilityZoneIdentifier").and_then(|zone| context.zone(zone));
    let types = parameters.get("managedResourceTypes");
    if let Some(types) = types.filter(|types| !types.split().iter().any(|kind| kind.value == "EKS")) {
        return parameters.refuse(types, "a zonal shift is simulated only for the resource type EKS");
    }
    target.check_shifts_cluster()?;
    if types.is_none_or(|types| types.split().len() > 1) {
        parameters.warn(
            DiagnosticKind::Approximation,
            "only the zonal shift of the cluster is simulated, not that of other resources",
        );
    }
    Some(steps(ZONAL_SHIFT, vec![vec![("zone", context.zone_name(zone?))]], &[], Some(duration?)))
}
