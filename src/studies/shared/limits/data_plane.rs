//! The limits of the nodes and the network: node groups, NodePools, subnets, quotas, Fargate and DNS.

use super::limit::{Kind, Usage};
use super::packing::{GroupLoad, Packer};
use sim_eks::Model;
use sim_eks::internal::{
    AddressPool, ClusterSize, PoolSettings, QuotaUse, dns_settings, fargate_size, is_subnet_size_assumed, offered,
    quota_use,
};
use sim_eks::plan::Offering;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;

const PODS_STAY_PENDING: &str = "pods stay Pending";

/// Computes the use of the ResourceQuotas from the replicas and the number of nodes.
type QuotaCounter = dyn Fn(&[u32], u64) -> Vec<QuotaUse> + Sync;

/// What does not change as the cluster grows.
pub(crate) struct DataPlane {
    packer: Packer,
    quotas: Box<QuotaCounter>,
    /// The Fargate profile and the millicores of each workload that runs on Fargate.
    fargate: Vec<Option<(usize, u64)>>,
}

impl DataPlane {
    pub fn of(model: &Model) -> DataPlane {
        let fargate = model.deployments.iter().map(|workload| {
            let size = fargate_size(workload.requests, &model.parameters.cost)?;
            Some((model.cluster.fargate_profile_of(workload)?, size.milli_cpu))
        });
        DataPlane { packer: Packer::of(model), quotas: Box::new(quota_use(model)), fargate: fargate.collect() }
    }

    /// Returns the size of the cluster with `replicas`, and the use of each limit.
    pub fn usage(&self, model: &Model, replicas: &[u32], growth: f64) -> (ClusterSize, Vec<Usage>) {
        let groups = self.packer.pack(model, replicas);
        let instances: u64 = groups.iter().map(|load| u64::from(load.nodes())).sum();
        let on_fargate = || self.fargate.iter().zip(replicas).filter_map(|(it, pods)| Some(((*it)?, u64::from(*pods))));
        let (workload_pods, fargate_pods) =
            (replicas.iter().copied().map(u64::from).sum::<u64>(), on_fargate().map(|it| it.1).sum::<u64>());
        let pods = workload_pods + instances * model.cluster.daemon_sets.len() as u64;

        let mut usage: Vec<Usage> =
            groups.iter().enumerate().flat_map(|(index, load)| self.group_usage(model, index, load)).collect();
        if let Some(max) = model.objects.node_autoscaling.cluster_autoscaler.max_nodes_total {
            let name = "Cluster Autoscaler, all nodes";
            usage.push(Usage::new(
                Kind::AllNodes,
                name,
                instances as f64,
                max.max(model.cluster.nodes()).into(),
                PODS_STAY_PENDING,
            ));
        }
        usage.extend(subnet_usage(
            model,
            &groups,
            &Vec::from_iter(on_fargate().map(|((profile, _), pods)| (profile, pods))),
        ));
        usage.extend((self.quotas)(replicas, instances).into_iter().map(|it| {
            let quota = &model.objects.resource_quotas[it.quota];
            let name = format!("quota {}/{}, {}", quota.namespace, quota.name, it.resource.name());
            Usage::new(Kind::Quota, name, it.used as f64, it.hard as f64, "pods are not created")
        }));
        if self.fargate.iter().any(Option::is_some) {
            let (limits, milli_cpu) =
                (&model.parameters.fargate, on_fargate().map(|((_, milli), pods)| milli * pods).sum::<u64>());
            let vcpus = Usage::new(
                Kind::FargateVcpus,
                "Fargate vCPU quota",
                milli_cpu as f64 / 1e3,
                limits.vcpus as f64,
                PODS_STAY_PENDING,
            );
            usage.push(vcpus.known_if(is_set(model, "fargate.vcpus")));
            let creations = super::control_plane::pod_creations_per_s(model, growth);
            let launches = creations.unwrap_or(0.0) * fargate_pods as f64 / workload_pods.max(1) as f64;
            let rate = limits.launch_rate.min(limits.cluster_rate);
            let launches =
                Usage::new(Kind::FargateLaunches, "Fargate launch rate", launches, rate, "new pods wait ever longer");
            usage.push(launches.known_if(creations.is_some()));
        }
        usage.extend(ec2_quota_usage(model, &groups));
        usage.extend(dns_usage(model, replicas, workload_pods));
        (ClusterSize { nodes: instances + fargate_pods, pods, growth }, usage)
    }

    fn group_usage(&self, model: &Model, index: usize, load: &GroupLoad) -> Vec<Usage> {
        let group = &model.cluster.node_groups[index];
        if let Some(max) = self.packer.max_nodes[index] {
            let name = format!("node group {}, {}", group.name, counted(max as usize, "node"));
            let usage = Usage::new(Kind::NodeGroup(index), name, load.nodes().into(), max.into(), PODS_STAY_PENDING);
            let usage = usage.known_if(!Spec::of(model).groups_with_assumed_maximum().contains(&group.name));
            return vec![Usage { used: self.packer.requested_share(index, load, max), ..usage }];
        }
        let (offering, settings) =
            (&group.offerings[load.offering], model.objects.node_autoscaling.pools.get(&group.name));
        let memory_mib = model.objects.node_autoscaling.instance_memory_mib.get(&offering.instance_type);
        let limits = [
            ("cpu_limit", "CPU", group.pool.as_ref().and_then(|pool| pool.cpu_limit), offering.vcpu()),
            (
                "memory_limit",
                "memory",
                settings.and_then(|it| it.memory_limit_mib),
                *memory_mib.unwrap_or(&offering.allocatable.memory_mib),
            ),
            ("gpu_limit", "GPUs", settings.and_then(|it| it.gpu_limit), offering.gpus.into()),
            ("node_limit", "nodes", settings.and_then(|it| it.node_limit), 1),
        ];
        let usage = |(key, resource, limit, per_node): (&'static str, &str, Option<u64>, u64)| {
            let (name, demand) = (format!("NodePool {}, {resource}", group.name), per_node * u64::from(load.nodes()));
            Some(Usage::new(Kind::NodePool(index, key), name, demand as f64, limit? as f64, PODS_STAY_PENDING))
        };
        limits.into_iter().filter_map(usage).collect()
    }
}

/// Returns the use of each EC2 quota that the input states and that some group's instances count against.
fn ec2_quota_usage(model: &Model, loads: &[GroupLoad]) -> Vec<Usage> {
    let groups = || model.cluster.node_groups.iter().zip(loads);
    let usage = |(key, quota): (&String, &u64)| {
        groups().find(|(group, _)| group.offerings.iter().any(|offering| quota_key(offering) == *key))?;
        let launched = groups().map(|(group, load)| (&group.offerings[load.offering], u64::from(load.nodes())));
        let vcpus: u64 = launched.filter(|(it, _)| quota_key(it) == *key).map(|(it, nodes)| it.vcpu() * nodes).sum();
        let name = format!("EC2 quota, {key} vCPUs");
        let usage =
            Usage::new(Kind::Ec2Quota, name, vcpus as f64, *quota as f64, "no node launches; pods stay Pending");
        Some(Usage { object: format!("{key}-vcpus"), ..usage })
    };
    model.objects.measured.ec2_quotas.iter().filter_map(usage).collect()
}

/// Returns the key of an instance's quota. Source: the EC2 documentation, "Amazon EC2 instance type quotas".
fn quota_key(offering: &Offering) -> String {
    let class = match offering.instance_type.split(|letter: char| !letter.is_ascii_alphabetic()).next() {
        Some("g" | "gr" | "vt") => "g",
        Some(class @ ("dl" | "f" | "hpc" | "inf" | "p" | "trn" | "x")) => class,
        _ => "standard",
    };
    format!("{}{class}", if offering.spot { "spot-" } else { "" })
}

/// Returns whether the user has set a parameter.
pub(crate) fn is_set(model: &Model, path: &str) -> bool {
    model.settings.iter().any(|setting| setting.path == path)
}

/// Returns the use of each subnet that has nodes. `fargate` has the profile and the pods of each workload on Fargate.
fn subnet_usage(model: &Model, groups: &[GroupLoad], fargate: &[(usize, u64)]) -> Vec<Usage> {
    let (cluster, cni) = (&model.cluster, &model.parameters.vpc_cni);
    let mut addresses: Vec<Option<f64>> = vec![None; cluster.network.subnets.len()];
    let daemons = cluster.daemon_sets.iter().filter(|set| !set.host_network).count() as u32;
    let pods_use_subnets = model.pods_use_vpc_ipv4() && !cni.custom_networking;
    for (group, load) in cluster.node_groups.iter().zip(groups) {
        // The scheduler spreads the pods over the nodes, and each node keeps spare addresses.
        let settings = PoolSettings::of(&group.offerings[load.offering], cni);
        let pods = (load.requests[3] as u32).div_ceil(load.nodes().max(1)) + daemons;
        let mut per_node = 1;
        if pods_use_subnets {
            AddressPool::settled(pods.min(settings.max_addresses()), &settings, |count| {
                per_node += count;
                true
            });
        }
        for (subnet, nodes) in group.subnets.iter().zip(&load.nodes_by_zone) {
            *addresses[*subnet].get_or_insert(0.0) += f64::from(*nodes) * f64::from(per_node);
        }
    }
    for &(profile, pods) in fargate {
        let subnets = &cluster.fargate_profiles[profile].subnets;
        subnets.iter().for_each(|subnet| *addresses[*subnet].get_or_insert(0.0) += pods as f64 / subnets.len() as f64);
    }
    let usage = |(index, needed): (usize, Option<f64>)| {
        let subnet = &cluster.network.subnets[index];
        let (name, free) = (format!("addresses in {}", subnet.name), subnet.free.unwrap_or(subnet.usable()));
        let usage = Usage::new(Kind::Subnet, name, needed?, free.into(), "new pods do not start");
        let available = model.objects.measured.available_addresses.get(&subnet.name);
        // A large subnet that others have nearly filled may still hold this cluster twice.
        let observed = available.map(|count| f64::from(*count)).map(|available| match available < usage.needed {
            true => 1.0 - available / f64::from(subnet.size().max(1)),
            false => usage.needed / (usage.needed + available).max(1.0),
        });
        let usage = Usage { object: subnet.name.clone(), observed, ..usage };
        Some(usage.known_if(!is_subnet_size_assumed(model, index) && !cni.custom_networking))
    };
    addresses.into_iter().enumerate().filter_map(usage).collect()
}

/// Returns the use of CoreDNS and of the VPC resolver behind it. A cache on each node has neither limit.
fn dns_usage(model: &Model, replicas: &[u32], pods: u64) -> Vec<Usage> {
    let is_coredns = |it: &sim_eks::plan::PlannedWorkload| {
        it.namespace == "kube-system" && ["coredns", "kube-dns"].contains(&&*it.name)
    };
    let found = model.deployments.iter().position(is_coredns).filter(|_| !Spec::of(model).has_node_local_dns());
    let Some(servers) = found.map(|index| f64::from(replicas[index])) else { return Vec::new() };
    let parameters = &model.parameters.coredns;
    let (load, each) = (offered(pods as f64 * parameters.names_per_second, parameters), dns_settings(parameters));
    let limits = [
        (Kind::CoreDns, "CoreDNS queries", load.queries / each.capacity),
        (Kind::VpcResolver, "CoreDNS packets to the VPC resolver", load.upstream / each.packets),
    ];
    let is_known = is_set(model, "coredns.names_per_second");
    limits
        .map(|(kind, name, needed)| Usage::new(kind, name, needed, servers, "lookups time out").known_if(is_known))
        .into()
}
