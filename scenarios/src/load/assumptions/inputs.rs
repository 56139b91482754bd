//! The inputs that a run assumes when no file specifies them.

use super::parameters::has_auto_scaling_groups;
use super::{
    Assumption, AssumptionKind, Direction, Mechanism, RangeBound, bound_with_unknown_effect, is_parameter_at_default,
    optimistic_bound, pessimistic_bound,
};
use crate::resolve::scenario::explicit_input::ExplicitInput;
use crate::tables::tree::{Item, Node};
use sim_eks::Model;
use sim_eks::objects::{Dependency, DependencyKind};
use sim_eks::plan::traffic::{LoadBalancer, Reuse, TargetType};
use sim_eks::plan::{AutoscalerKind, NoteKind, PlannedWorkload};
use sim_eks::quantity::show_duration;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::{SimDuration, SortedSet};

/// The longest plausible container startup time. If a workload's startup or liveness probe would restart the container
/// sooner, the time that the probe allows is used instead.
const STARTUP_TIME_MAX: SimDuration = SimDuration::from_secs(60);

pub(super) static ASSUMED_INPUTS: &[Assumption] = &[
    Assumption {
        key: "network.nat",
        title: "the NAT gateway layout",
        mechanism: Mechanism::Egress,
        ends: &[pessimistic_bound("a single gateway in the failed zone")],
        source: "eksctl-io/eksctl userdocs/src/usage/vpc-configuration.md: a single gateway is eksctl's default",
        look_up: "run aws ec2 describe-nat-gateways, or ekssim snapshot",
        kind: AssumptionKind::ScenarioInput { assumed: "one gateway per zone", sets: nat_gateway_overrides },
    },
    Assumption {
        key: "network.access",
        title: "the API endpoint access mode",
        mechanism: Mechanism::Egress,
        ends: &[bound_with_unknown_effect("public-and-private")],
        source: "assumed: nodes may reach the API server through the private endpoint instead",
        look_up: "read resourcesVpcConfig from aws eks describe-cluster",
        kind: AssumptionKind::ScenarioInput { assumed: "public", sets: endpoint_access_overrides },
    },
    Assumption {
        key: "cluster.node_groups.NAME.instance_type",
        title: "the instance type",
        mechanism: Mechanism::NodeCapacity,
        ends: &[pessimistic_bound("t3.medium"), optimistic_bound("m5.2xlarge")],
        source: "assumed: from the default type of a managed node group to a common size in production",
        look_up: "run kubectl get nodes -L node.kubernetes.io/instance-type",
        kind: AssumptionKind::ScenarioInput { assumed: "m5.large", sets: instance_type_overrides },
    },
    Assumption {
        key: "instances.health_check_interval",
        title: "the pace of Auto Scaling's replacements",
        mechanism: Mechanism::AutoScalingHealthCheck,
        ends: &[optimistic_bound("0s"), pessimistic_bound("5m")],
        source: "https://docs.aws.amazon.com/autoscaling/ec2/userguide/ec2-auto-scaling-health-checks.html: stopped and \
            terminated instances are replaced immediately, and a batch waits for a health check and any instance \
            warmup; the upper end is assumed",
        look_up: "terminate two instances of a group and read aws autoscaling describe-scaling-activities",
        kind: AssumptionKind::ScenarioInput { assumed: "2m", sets: health_check_interval_overrides },
    },
    Assumption {
        key: "client_dial",
        title: "the clients' dial mode",
        mechanism: Mechanism::ClientConnections,
        ends: &[optimistic_bound("happy-eyeballs"), pessimistic_bound("one-address")],
        source: "golang/go src/net/dial.go: Go splits its timeout over the addresses, while Node moves on sooner, and \
            curl 7.88 later than a user waits",
        look_up: "give a test name a silent first address, and time a request from each of your clients",
        kind: AssumptionKind::ScenarioInput { assumed: "sequential", sets: client_dial_overrides },
    },
    Assumption {
        key: "deployments.NAME.pre_stop",
        title: "the duration of preStop hooks",
        mechanism: Mechanism::Deregistration,
        ends: &[optimistic_bound("all but 1s of the grace period")],
        source: "assumed: a script may return immediately, or wait until the grace period is nearly over",
        look_up: "read the script, or time it with kubectl exec",
        kind: AssumptionKind::ScenarioInput { assumed: "0s", sets: pre_stop_overrides },
    },
    Assumption {
        key: "deployments.NAME.on_sigterm",
        title: "the server's reaction to SIGTERM",
        mechanism: Mechanism::Deregistration,
        ends: &[optimistic_bound("ignore"), pessimistic_bound("exit")],
        source: "assumed: a shell as PID 1 does not forward the signal, and a server without a handler exits immediately",
        look_up: "send requests to a pod's IP address while you delete the pod",
        kind: AssumptionKind::ScenarioInput { assumed: "drain", sets: sigterm_overrides },
    },
    Assumption {
        key: "load_balancers.NAME.target_type",
        title: "the target type",
        mechanism: Mechanism::Deregistration,
        ends: &[bound_with_unknown_effect("instance")],
        source: "kubernetes-sigs/aws-load-balancer-controller docs/guide/ingress/annotations.md: targets are instances \
            or IP addresses",
        look_up: "run kubectl get targetgroupbindings -A",
        kind: AssumptionKind::ScenarioInput { assumed: "ip", sets: target_type_overrides },
    },
    Assumption {
        key: "deployments.NAME.answers_after",
        title: "the container startup time",
        mechanism: Mechanism::PodStart,
        ends: &[optimistic_bound("1s"), pessimistic_bound("60s")],
        source: "assumed: from a static binary to a large JVM service, and never more than its startup or liveness \
            probe allows",
        look_up: "compare a container's startedAt with its pod's Ready condition in kubectl get pod -o yaml",
        kind: AssumptionKind::ScenarioInput { assumed: "ready at the first probe", sets: startup_time_overrides },
    },
    Assumption {
        key: "deployments.NAME.warm_up",
        title: "the warm-up of new pods",
        mechanism: Mechanism::WarmUp,
        ends: &[pessimistic_bound("3m")],
        source: "assumed: a JVM service that compiles its code under load, and is three times as slow at first",
        look_up: "compare the CPU usage and latency of a pod in its first minutes with those of the others",
        kind: AssumptionKind::ScenarioInput { assumed: "none", sets: warm_up_overrides },
    },
    Assumption {
        key: "autoscaler.time_per_pod",
        title: "Karpenter's time for each pod",
        mechanism: Mechanism::NodeLaunch,
        ends: &[optimistic_bound("1ms"), pessimistic_bound("100ms")],
        source: "aws/karpenter-provider-aws issue 7658: 19,769 pods in 33 min with version 1.1; the lower end is assumed",
        look_up: "divide karpenter_scheduler_scheduling_duration_seconds by the pending pods of a scale-out",
        kind: AssumptionKind::ScenarioInput { assumed: "10ms", sets: time_per_pod_overrides },
    },
    Assumption {
        key: "deployments.NAME.ends_after",
        title: "the container shutdown time",
        mechanism: Mechanism::PodExit,
        ends: &[bound_with_unknown_effect("the whole grace period")],
        source: "assumed: most applications exit as soon as they are idle, but some ignore SIGTERM",
        look_up: "time a kubectl delete pod",
        kind: AssumptionKind::ScenarioInput { assumed: "5s", sets: shutdown_time_overrides },
    },
    Assumption {
        key: "calls.NAME.required",
        title: "the need for the inferred calls",
        mechanism: Mechanism::CallGraph,
        ends: &[optimistic_bound("optional calls")],
        source: "assumed: an address in a manifest does not prove that every request needs that service",
        look_up: "read the service map of your tracing system",
        kind: AssumptionKind::ScenarioInput { assumed: "required by every request", sets: inferred_call_overrides },
    },
    Assumption {
        key: "calls.NAME.connections",
        title: "the calls' reuse of connections",
        mechanism: Mechanism::CallConnections,
        ends: &[pessimistic_bound("per-request")],
        source: "assumed: most HTTP clients and database drivers keep a pool, but a client that is created for each \
            call does not",
        look_up: "count the caller's sockets in TIME_WAIT with ss, or compare the callee's new connections with its requests",
        kind: AssumptionKind::ScenarioInput { assumed: "pooled", sets: call_connection_overrides },
    },
    Assumption {
        key: "deployments.NAME.needs_dns",
        title: "the public services' setting needs_dns",
        mechanism: Mechanism::ClusterDns,
        ends: &[optimistic_bound("false")],
        source: "assumed: most services look up a database, a cache or an API, but one that serves files does not",
        look_up: "enable the log plugin of CoreDNS, and look for the addresses of the service's pods",
        kind: AssumptionKind::ScenarioInput { assumed: "true", sets: dns_need_overrides },
    },
    Assumption {
        key: "dependencies.NAME.zone",
        title: "the zone of a dependency's primary",
        mechanism: Mechanism::DependencyFailover,
        ends: &[pessimistic_bound("the failed zone")],
        source: "assumed: the primary may be in any zone",
        look_up: "read AvailabilityZone from aws rds describe-db-instances",
        kind: AssumptionKind::ScenarioInput { assumed: "random in each replication", sets: primary_zone_overrides },
    },
    Assumption {
        key: "dependencies.NAME.failover_time",
        title: "a dependency's failover time",
        mechanism: Mechanism::DependencyFailover,
        ends: &[optimistic_bound("the shortest typical time"), pessimistic_bound("twice the longest typical time")],
        source: "https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/Concepts.MultiAZ.Failover.html: large \
            transactions or a long recovery take longer than the usual time; the factor is assumed",
        look_up: "force a failover and read its times from aws rds describe-events",
        kind: AssumptionKind::ScenarioInput { assumed: "the typical time for its type", sets: failover_time_overrides },
    },
    Assumption {
        key: "dependencies.NAME.client_dead_after",
        title: "the socket timeout of a dependency's clients",
        mechanism: Mechanism::DependencyFailover,
        ends: &[pessimistic_bound("924s")],
        source: "https://docs.kernel.org/networking/ip-sysctl.html: tcp_retries2, which applies to a driver without a \
            socket timeout",
        look_up: "read the socket timeout in the driver's connection settings",
        kind: AssumptionKind::ScenarioInput {
            assumed: "10s",
            sets: |model, specified, end| failover_overrides(model, specified, "client_dead_after", end),
        },
    },
    Assumption {
        key: "dependencies.NAME.client_dns_cache",
        title: "the DNS caching of a dependency's clients",
        mechanism: Mechanism::DependencyFailover,
        ends: &[pessimistic_bound("5m")],
        source: "https://docs.aws.amazon.com/sdk-for-java/latest/developer-guide/jvm-ttl-dns.html: some JVMs cache an \
             address until they restart; 5 min is assumed",
        look_up: "check the clients' DNS settings, such as networkaddress.cache.ttl in a JVM",
        kind: AssumptionKind::ScenarioInput {
            assumed: "0s",
            sets: |model, specified, end| failover_overrides(model, specified, "client_dns_cache", end),
        },
    },
];

/// Formats the `--set` argument `list.name.key=value`, quoting `name` if necessary.
fn format_override(list: &str, name: &str, key: &str, value: &str) -> String {
    match name.contains(['.', '[', '"', '\'', '\\']) {
        true => format!("{list}.{name:?}.{key}={value}"),
        false => format!("{list}.{name}.{key}={value}"),
    }
}

fn is_flag_set(table: &Item, key: &str) -> bool {
    table.get(key).is_some_and(|item| item.node == Node::Flag(true))
}

fn has_note(model: &Model, kind: NoteKind, field: &str) -> bool {
    model.notes.iter().any(|note| note.kind == kind && note.field == field)
}

fn nat_gateway_overrides(model: &Model, specified: &ExplicitInput, _: RangeBound) -> Vec<String> {
    // The NAT gateways are also unknown if an eksctl file uses an existing VPC. The eksctl reader then adds a note on
    // `vpc.nat.gateway`.
    let is_unknown =
        has_note(model, NoteKind::Warning, "network.nat") || has_note(model, NoteKind::Filled, "vpc.nat.gateway");
    let applies = is_unknown && model.cluster.network.nat_gateways.len() > 1 && !specified.has_key("network", "nat");
    Vec::from_iter(applies.then(|| "network.nat=Single".to_owned()))
}

fn endpoint_access_overrides(model: &Model, _: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let is_unknown = [NoteKind::Warning, NoteKind::Filled].iter().any(|kind| has_note(model, *kind, "network.access"));
    Vec::from_iter(
        (is_unknown && !model.cluster.network.access.private).then(|| format!("network.access={}", bound.value)),
    )
}

fn health_check_interval_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let applies = has_auto_scaling_groups(model) && !specified.has_key("instances", "health_check_interval");
    Vec::from_iter(applies.then(|| format!("instances.health_check_interval={}", bound.value)))
}

fn client_dial_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let applies = !model.traffic.load_balancers.is_empty() && !specified.has_top_level_key("client_dial");
    Vec::from_iter(applies.then(|| format!("client_dial={}", bound.value)))
}

fn instance_type_overrides(_: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let unknown = specified.user_node_groups().iter();
    let unknown = unknown.filter(|group| group.get("instance_type").is_none() && group.get("instance_types").is_none());
    let names = unknown.filter_map(|group| group.text("name"));
    names.map(|name| format_override("cluster.node_groups", name, "instance_type", bound.value)).collect()
}

/// A Deployment or StatefulSet that has its own entry in the scenario. Only the keys of such workloads can be
/// overridden with `--set`.
struct OverridableWorkload<'a> {
    index: usize,
    workload: &'a PlannedWorkload,
    scenario_entry: &'a Item,
    has_duplicate_name: bool,
}

impl<'a> OverridableWorkload<'a> {
    fn at_index(index: usize, model: &'a Model, specified: &'a ExplicitInput) -> Option<OverridableWorkload<'a>> {
        let planned = model.deployments.get(index)?;
        let table = specified.workload_table(&planned.namespace, &planned.name)?;
        Some(OverridableWorkload {
            index,
            workload: planned,
            scenario_entry: table,
            has_duplicate_name: specified.is_ambiguous_name(&planned.name),
        })
    }

    fn lacks_key(&self, key: &str) -> bool {
        self.scenario_entry.get(key).is_none()
    }

    fn format_override(&self, key: &str, value: &str) -> String {
        let PlannedWorkload { namespace, name, .. } = self.workload;
        let name = if self.has_duplicate_name { format!("{namespace}/{name}") } else { name.clone() };
        format_override("deployments", &name, key, value)
    }
}

fn overridable_workloads<'a>(
    model: &'a Model,
    specified: &'a ExplicitInput,
) -> impl Iterator<Item = OverridableWorkload<'a>> {
    (0..model.deployments.len()).filter_map(|index| OverridableWorkload::at_index(index, model, specified))
}

/// Returns whether a workload is an ingress controller or gateway. The shutdown behavior of such a workload is not an
/// assumption, because ekssim has built-in settings for its proxy.
fn is_gateway(model: &Model, workload: usize) -> bool {
    let mut servers = model.traffic.servers.iter().enumerate().filter(|(_, server)| server.deployment == workload);
    servers.any(|(index, _)| model.proxy_of(index).is_some_and(|proxy| !proxy.is_sidecar()))
}

/// Returns the workloads that serve requests, except gateways.
fn request_serving_workloads<'a>(
    model: &'a Model,
    specified: &'a ExplicitInput,
) -> impl Iterator<Item = OverridableWorkload<'a>> {
    let serves = |index: usize| model.traffic.servers.iter().any(|server| server.deployment == index);
    overridable_workloads(model, specified)
        .filter(move |listed| serves(listed.index) && !is_gateway(model, listed.index))
}

fn sigterm_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let unknown = request_serving_workloads(model, specified).filter(|listed| listed.lacks_key("on_sigterm"));
    unknown.map(|listed| listed.format_override("on_sigterm", bound.value)).collect()
}

fn warm_up_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let unknown = request_serving_workloads(model, specified).filter(|listed| listed.lacks_key("warm_up"));
    unknown.map(|listed| listed.format_override("warm_up", bound.value)).collect()
}

fn time_per_pod_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let is_karpenter =
        model.autoscaler.as_ref().is_some_and(|it| it.kind == AutoscalerKind::Karpenter && it.deployment.is_some());
    let applies = is_karpenter && !specified.has_key("autoscaler", "time_per_pod");
    Vec::from_iter(applies.then(|| format!("autoscaler.time_per_pod={}", bound.value)))
}

/// Returns the overrides that make each preStop script run for almost the whole grace period. Only workloads that serve
/// requests get an override. For other workloads, the `ends_after` assumption already varies the termination time.
fn pre_stop_overrides(model: &Model, specified: &ExplicitInput, _: RangeBound) -> Vec<String> {
    let unknown = request_serving_workloads(model, specified)
        .filter(|it| is_flag_set(it.scenario_entry, "pre_stop_script") && it.lacks_key("pre_stop"));
    let longest = |listed: OverridableWorkload<'_>| {
        let grace = listed.workload.control.start.stop.grace.unwrap_or(model.parameters.pod.termination_grace);
        let second = SimDuration::from_secs(1);
        (grace > second).then(|| listed.format_override("pre_stop", &show_duration(grace - second)))
    };
    unknown.filter_map(longest).collect()
}

fn shutdown_time_overrides(model: &Model, specified: &ExplicitInput, _: RangeBound) -> Vec<String> {
    let unknown =
        overridable_workloads(model, specified).filter(|it| it.lacks_key("ends_after") && !is_gateway(model, it.index));
    let whole_period = |listed: OverridableWorkload<'_>| {
        let grace = listed.workload.control.start.stop.grace.unwrap_or(model.parameters.pod.termination_grace);
        listed.format_override("ends_after", &show_duration(grace))
    };
    unknown.map(whole_period).collect()
}

/// Returns the overrides that set container startup times to `bound`. Workloads without readiness probe settings take
/// their startup time from the `pod.readiness_delay` parameter, so one override covers them all. Every other workload
/// needs its own `answers_after` override.
fn startup_time_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    const PARAMETER: &str = "pod.readiness_delay";
    let follows_parameter = model.deployments.iter().any(|workload| workload.control.start.readiness.is_none());
    let sets_parameter = follows_parameter && is_parameter_at_default(PARAMETER, model, specified);
    let mut sets = Vec::from_iter(sets_parameter.then(|| format!("{PARAMETER}={}", bound.value)));
    if bound.direction == Direction::Better {
        // At the lower bound, workloads with probe settings need no override, because their containers are already
        // assumed to start instantly.
        return sets;
    }
    for listed in overridable_workloads(model, specified)
        .filter(|it| it.lacks_key("answers_after") && it.lacks_key("startup_cpu"))
    {
        let main = model.containers_of(listed.index).iter().find(|container| container.is_main);
        let allowed = main.and_then(|main| main.probe_at_start()).map(|(probe, _)| probe.start_allowance());
        let has_probe_with_unknown_limit = allowed.is_none() && !listed.lacks_key("liveness_probe");
        let time = allowed.map_or(STARTUP_TIME_MAX, |allowed| allowed.min(STARTUP_TIME_MAX));
        let needs_own_override =
            listed.workload.control.start.readiness.is_some() || sets_parameter && time < STARTUP_TIME_MAX;
        if needs_own_override && !has_probe_with_unknown_limit {
            sets.push(listed.format_override("answers_after", &show_duration(time)));
        }
    }
    sets
}

/// Returns overrides for the load balancers whose target type is unspecified. Load balancers with a pod readiness gate
/// are skipped, because a readiness gate implies `ip` targets.
fn target_type_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let is_unknown = |balancer: &&LoadBalancer| {
        let is_given =
            specified.entry_named("load_balancers", &balancer.name).is_some_and(|it| it.get("target_type").is_some());
        balancer.targets() == TargetType::Ip && !balancer.readiness_gate && !is_given
    };
    let unknown = model.traffic.load_balancers.iter().filter(is_unknown);
    unknown.map(|balancer| format_override("load_balancers", &balancer.name, "target_type", bound.value)).collect()
}

fn inferred_call_overrides(model: &Model, specified: &ExplicitInput, _: RangeBound) -> Vec<String> {
    let to_dependencies = model.objects.dependency_calls.iter().map(|to| &to.call);
    let is_guessed = |table: &Item| is_flag_set(table, "guessed") && table.get("required").is_none();
    let calls = model.traffic.calls().chain(to_dependencies);
    let guessed = calls.filter(|call| specified.entry_named("calls", &call.name).is_some_and(is_guessed));
    guessed.map(|call| format_override("calls", &call.name, "required", "false")).collect()
}

/// Returns overrides for the stated or synthetic calls that are pooled only by default.
fn call_connection_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let (synthetic, mut names) = (model.with_synthetic_traffic(), SortedSet::new());
    for model in synthetic.iter().chain([model]) {
        let to_dependencies = model.objects.dependency_calls.iter().map(|to| &to.call);
        for call in model.traffic.calls().chain(to_dependencies).filter(|it| it.client.connections == Reuse::Pooled) {
            if specified.entry_named("calls", &call.name).is_some_and(|table| table.get("connections").is_none()) {
                names.insert(call.name.clone());
            }
        }
    }
    names.iter().map(|name| format_override("calls", name, "connections", bound.value)).collect()
}

fn dns_need_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let graph = ServiceGraph::of(model);
    let assumed =
        overridable_workloads(model, specified).filter(|it| graph.needs_dns(it.index) && it.lacks_key("needs_dns"));
    assumed.map(|listed| listed.format_override("needs_dns", bound.value)).collect()
}

/// Returns the databases and caches that have a primary instance and whose scenario entry does not set `key`.
fn dependencies_without_key<'a>(
    model: &'a Model,
    specified: &'a ExplicitInput,
    key: &'a str,
) -> impl Iterator<Item = &'a Dependency> {
    model.objects.dependencies.iter().filter(move |dependency| {
        let table = specified.entry_named("dependencies", &dependency.name);
        dependency.kind != DependencyKind::Regional && table.is_some_and(|table| table.get(key).is_none())
    })
}

fn primary_zone_overrides(model: &Model, specified: &ExplicitInput, _: RangeBound) -> Vec<String> {
    let Some(zone) = Spec::of(model).steps().find_map(|step| step.zone_of_zonal_step()) else { return Vec::new() };
    let may_have_primary_in_zone = |dependency: &&Dependency| {
        let has_standby_there = dependency.standbys.iter().flatten().any(|candidate| candidate.planned() == Some(zone));
        !has_standby_there
            && (dependency.zones.is_empty()
                || dependency.zones.iter().any(|candidate| candidate.planned() == Some(zone)))
    };
    let name = &model.cluster.zones[zone.index()].name;
    let unknown = dependencies_without_key(model, specified, "zone").filter(may_have_primary_in_zone);
    unknown.map(|dependency| format_override("dependencies", &dependency.name, "zone", name)).collect()
}

fn failover_time_overrides(model: &Model, specified: &ExplicitInput, bound: RangeBound) -> Vec<String> {
    let override_at_bound = |dependency: &Dependency| {
        let seconds = match bound.direction {
            Direction::Better => dependency.failover_time.quantile(0.001),
            _ => 2.0 * dependency.failover_time.quantile(0.999),
        };
        format_override("dependencies", &dependency.name, "failover_time", &format!("{seconds:.0}s"))
    };
    dependencies_without_key(model, specified, "failover_time")
        .filter(|it| !it.standbys.is_empty())
        .map(override_at_bound)
        .collect()
}

/// Returns an override of `key` for each dependency that can fail over.
fn failover_overrides(model: &Model, specified: &ExplicitInput, key: &str, bound: RangeBound) -> Vec<String> {
    let unknown = dependencies_without_key(model, specified, key).filter(|dependency| !dependency.standbys.is_empty());
    unknown.map(|dependency| format_override("dependencies", &dependency.name, key, bound.value)).collect()
}
