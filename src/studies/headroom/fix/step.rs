//! The change that moves one limit beyond a growth.

use crate::studies::headroom::cluster::GrowingCluster;
use crate::studies::shared::limits::limit::{Kind, Limit, Usage};
use crate::studies::shared::margins::{Bound, Margin, main_container};
use crate::studies::shared::remedies::{format_names, remedy_for_margin};
use crate::studies::shared::settings::{node_group_setting, quote_path_segment, workload_setting};
use scenarios::add_ons::coredns;
use scenarios::growth::WorkloadGrowth;
use scenarios::platform_limits::{LARGEST_SUBNET_PREFIX, PlatformLimit};
use sim_eks::Model;
use sim_eks::objects::QuotaResource;
use sim_eks::spec::Spec;

/// The ratio of a new limit to the estimated need, because pods never pack perfectly. The value is an assumption.
const MARGIN: f64 = 1.15;
/// The utilization below which more replicas are not expected to make requests faster. The value is an assumption.
const QUEUEING_UTILIZATION: f64 = 0.2;

#[derive(Clone, PartialEq)]
pub(super) struct Step {
    pub kind: Kind,
    /// Tells steps of one kind apart. Of two steps with the same kind and object, the larger `amount` counts.
    pub object: String,
    pub amount: u64,
    /// An imperative in lower case.
    pub text: String,
    pub sets: Vec<String>,
    /// The prefix length of the new subnets that the step needs. No setting makes those.
    pub subnet_prefix: Option<u8>,
}

impl Step {
    fn new(kind: Kind, amount: u64, text: String, sets: impl IntoIterator<Item = String>) -> Step {
        Step { kind, object: String::new(), amount, text, sets: sets.into_iter().collect(), subnet_prefix: None }
    }
}

/// Returns the steps that move `limit` beyond `target`, at which its use is `usage`, or `None` if none are known.
pub(super) fn for_limit(cluster: &GrowingCluster, limit: &Limit, usage: &Usage, target: f64) -> Option<Vec<Step>> {
    let (model, kind) = (&cluster.model, usage.kind);
    let by_runs = limit
        .breaks_at
        .filter(|_| limit.is_confirmed || limit.harms_at.is_some())
        .map_or(0.0, |growth| usage.capacity * target / growth);
    let need = usage.needed.max(by_runs).max(usage.capacity);
    let amount = (need * MARGIN).ceil().max(usage.capacity + 1.0) as u64;
    let (text, set) = match kind {
        // A higher maximum does nothing for a scaler or a group that cannot act.
        Kind::Hpa(workload) if model.has_failed_hpa(workload) => return None,
        Kind::NodeGroup(group) if is_unhealthy(model, group) => return None,
        Kind::NodeGroup(first) => return enlarge_pool(cluster, first, need, amount),
        Kind::Subnet => return Some(vec![save_or_add_addresses(model, amount)?]),
        Kind::Platform(limit) => return Some(vec![raise_quota(limit, amount)?]),
        Kind::ServiceLoad(workload) if cluster.growing.could_add_replicas(workload) => {
            return Some(vec![add_replicas(cluster, workload, need * MARGIN / usage.capacity)?]);
        }
        Kind::Requests | Kind::NodeUsage => {
            let growth = limit.breaks_at?;
            let (workload, _) = cluster.busiest_workload(growth).filter(|(_, used)| *used > QUEUEING_UTILIZATION)?;
            return Some(vec![add_replicas(cluster, workload, target / growth * MARGIN)?]);
        }
        Kind::ServiceLoad(workload) => {
            enlarge_pods(model, cluster.workloads.load_of(workload)?, amount as f64 / usage.capacity)?
        }
        Kind::AddOnMemory(position) => {
            let remedy = remedy_for_margin(model, &Margin { need, ..cluster.workloads.add_on(position).clone() })?;
            let object = usage.name.clone();
            return Some(vec![Step { object, ..Step::new(Kind::AddOnMemory(0), amount, remedy.name, remedy.sets) }]);
        }
        Kind::Hpa(workload) => (
            format!("raise maxReplicas of {} to {amount}", model.workload_full_name(workload)),
            workload_setting(model, workload, &format!("hpa_max={amount}")),
        ),
        Kind::NodePool(index, key) => {
            let value = if key == "memory_limit" { format!("{}Gi", amount.div_ceil(1024)) } else { amount.to_string() };
            let set =
                format!("node_pools.{}.{key}={value}", quote_path_segment(&model.cluster.node_groups[index].name));
            (format!("raise the limit of {} to {value}", usage.name.replacen(", ", " on ", 1)), set)
        }
        Kind::AllNodes => {
            (format!("raise --max-nodes-total to {amount}"), format!("autoscaler.max_nodes_total={amount}"))
        }
        Kind::Quota(index, resource) => {
            let (quota, (key, value)) = (&model.objects.resource_quotas[index], quota_setting(resource, amount)?);
            let name = format!("{}/{}", quota.namespace, quota.name);
            let set = format!("resource_quotas.{}.{key}={value}", quote_path_segment(&name));
            (format!("raise {} in the quota {name} to {value}", resource.name()), set)
        }
        Kind::Ec2Quota => {
            let class = usage.object.trim_end_matches("-vcpus");
            (format!("ask AWS for a quota of {amount} {class} vCPUs"), format!("ec2_quotas.{class}={amount}"))
        }
        Kind::FargateVcpus => {
            (format!("ask AWS for a quota of {amount} Fargate vCPUs"), format!("fargate.vcpus={amount}"))
        }
        Kind::ImagePulls => ("copy the public images to ECR".to_owned(), "image.public_pulls=0".to_owned()),
        // The resolver's limit is for each node, so more replicas than nodes do not move it.
        Kind::VpcResolver if amount > cluster.size_at(1.0).nodes => (
            "run NodeLocal DNSCache (a hit rate of 90 % is assumed)".to_owned(),
            "coredns.node_cache_hits=0.9".to_owned(),
        ),
        Kind::CoreDns | Kind::VpcResolver => {
            let set = workload_setting(model, coredns(model)?, &format!("replicas={amount}"));
            return Some(vec![Step::new(Kind::CoreDns, amount, format!("run {amount} replicas of CoreDNS"), [set])]);
        }
        _ => return None,
    };
    Some(vec![Step { object: usage.object.clone(), ..Step::new(kind, amount, text, [set]) }])
}

/// Multiplies the replicas of a workload by `ratio`, or the maximum of its HPA.
fn add_replicas(cluster: &GrowingCluster, workload: usize, ratio: f64) -> Option<Step> {
    let (model, name) = (&cluster.model, cluster.model.workload_full_name(workload));
    let more = |replicas: u32| (f64::from(replicas) * ratio).ceil() as u64;
    let (kind, amount, text, key) = match cluster.growing.kinds()[workload] {
        WorkloadGrowth::Autoscaled { bounds: [_, max], .. } if !model.has_failed_hpa(workload) => {
            (Kind::Hpa(workload), more(max), format!("raise maxReplicas of {name} to {}", more(max)), "hpa_max")
        }
        _ if cluster.growing.could_add_replicas(workload) => {
            let replicas = more(model.deployments[workload].replicas);
            (Kind::ServiceLoad(workload), replicas, format!("run {replicas} replicas of {name}"), "replicas")
        }
        _ => return None,
    };
    Some(Step::new(kind, amount, text, [workload_setting(model, workload, &format!("{key}={amount}"))]))
}

fn quota_setting(resource: QuotaResource, amount: u64) -> Option<(&'static str, String)> {
    let (cores, memory) = (amount.div_ceil(1000).to_string(), format!("{}Gi", amount.div_ceil(1024)));
    Some(match resource {
        QuotaResource::Pods => ("pods", amount.to_string()),
        QuotaResource::Gpus => ("gpus", amount.to_string()),
        QuotaResource::CpuRequests => ("cpu", cores),
        QuotaResource::CpuLimits => ("cpu_limit", cores),
        QuotaResource::MemoryRequests => ("memory", memory),
        QuotaResource::MemoryLimits => ("memory_limit", memory),
        _ => return None,
    })
}

fn raise_quota(limit: &'static PlatformLimit, amount: u64) -> Option<Step> {
    let ([_, _, name], amount) =
        (limit.quota.filter(|_| !limit.is_fixed())?, amount.min(limit.highest.unwrap_or(u64::MAX)));
    let text = format!("raise AWS's quota \"{name}\" to {amount}");
    Some(Step::new(Kind::Platform(limit), amount, text, [format!("quotas.{}={amount}", limit.key)]))
}

/// Enlarges all groups of a pool by the same ratio, to `amount` nodes together and at least `need`.
fn enlarge_pool(cluster: &GrowingCluster, first: usize, need: f64, amount: u64) -> Option<Vec<Step>> {
    let (model, pool) = (&cluster.model, Vec::from_iter(cluster.data_plane.pool_of(first)));
    let (quota, total) =
        (PlatformLimit::GROUP_NODES.value(model)?, pool.iter().map(|(_, max)| max.max(&1)).sum::<u32>());
    let (mut steps, mut sets, mut sizes, mut names) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut are_autoscaled = true;
    for (index, max) in pool {
        let (group, share) = (&model.cluster.node_groups[index], f64::from(max.max(1)) / f64::from(total));
        let mut nodes = (amount as f64 * share).ceil() as u64;
        match group.managed && nodes > quota {
            true if need * share < quota as f64 => nodes = quota,
            true => steps.extend(raise_quota(PlatformLimit::GROUP_NODES, nodes)),
            false => {}
        }
        let is_autoscaled = Spec::of(model).is_scaled_by_cluster_autoscaler(group);
        are_autoscaled &= is_autoscaled;
        sets.push(node_group_setting(group, "max", &nodes.max(group.max.into()).to_string()));
        sets.extend((!is_autoscaled).then(|| node_group_setting(group, "desired", &nodes.to_string())));
        sizes.push(nodes);
        names.push(&group.name);
    }
    let size = match sizes[..] {
        [only] => format!("{only} nodes"),
        [each, ..] if sizes.iter().all(|size| *size == each) => format!("{each} nodes each"),
        _ => format!("{} nodes together", sizes.iter().sum::<u64>()),
    };
    let text = match are_autoscaled {
        true => format!("raise the maximum of {} to {size}", format_names(&names)),
        false => format!("scale {} to {size} by hand", format_names(&names)),
    };
    steps.push(Step::new(Kind::NodeGroup(first), sizes.iter().sum(), text, sets));
    Some(steps)
}

/// Lets the nodes keep fewer spare addresses or, if they already do, gives them subnets with `amount` addresses.
fn save_or_add_addresses(model: &Model, amount: u64) -> Option<Step> {
    let cni = &model.parameters.vpc_cni;
    // EKS Auto Mode and Fargate have no such setting.
    let has_own_cni = model.cluster.node_groups.iter().any(|group| group.pool.is_none());
    if cni.warm_ip_target == 0 && model.pods_use_vpc_ipv4() && has_own_cni {
        let text =
            "set WARM_IP_TARGET=2 and MINIMUM_IP_TARGET=10 in the VPC CNI (it then calls EC2 more often)".to_owned();
        let sets = ["vpc_cni.warm_ip_target=2", "vpc_cni.minimum_ip_target=10"].map(str::to_owned);
        return Some(Step { object: "spare addresses".to_owned(), ..Step::new(Kind::Subnet, 0, text, sets) });
    }
    let prefix = 32_u8.saturating_sub(amount.next_power_of_two().ilog2() as u8).max(LARGEST_SUBNET_PREFIX);
    let text = format!("move the nodes to new /{prefix} subnets");
    Some(Step { subnet_prefix: Some(prefix), ..Step::new(Kind::Subnet, 1 << (32 - prefix), text, []) })
}

/// Gives each pod `ratio` times its CPU limit or its workers.
fn enlarge_pods(model: &Model, load: &Margin, ratio: f64) -> Option<(String, String)> {
    let (workload, name) = (load.workload, model.workload_full_name(load.workload));
    let (text, setting) = match load.bound {
        Bound::CpuLimit => {
            let milli = (load.ceiling / f64::from(model.deployments[workload].replicas) * ratio / 100.0).ceil() * 100.0;
            let main = main_container(model, workload).filter(|_| model.containers_of(workload).len() > 1);
            let table = main.map_or_else(String::new, |it| format!("containers.{}.", quote_path_segment(&it.name)));
            (format!("raise the CPU limit of {name} to {milli}m"), format!("{table}cpu_limit={milli}m"))
        }
        Bound::Workers => {
            let server = model.traffic.servers.iter().find(|server| server.deployment == workload)?;
            let workers = (f64::from(server.workers?) * ratio).ceil();
            (format!("run {workers} workers in each pod of {name}"), format!("workers={workers}"))
        }
        _ => return None,
    };
    Some((text, workload_setting(model, workload, &setting)))
}

fn is_unhealthy(model: &Model, group: usize) -> bool {
    let mut unhealthy =
        model.diagnostics.iter().filter(|it| it.kind == sim_eks::objects::DiagnosticKind::UnhealthyStatus);
    let objects =
        ["node group", "Auto Scaling group"].map(|noun| format!("{noun} {}", model.cluster.class_name(group)));
    unhealthy.any(|it| objects.contains(&it.object))
}
