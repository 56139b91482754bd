//! The limits of the nodes and the network: node groups, NodePools, subnets, quotas, Fargate and DNS.

use super::limit::{Kind, Usage};
use super::packing::{GroupLoad, Packer};
use super::platform;
use crate::studies::shared::remedies::format_names;
use sim_eks::Model;
use sim_eks::plan::Offering;
use sim_eks::platform::fargate_size;
use sim_eks::preflight::{ClusterSize, QuotaUse, dns_settings, is_subnet_size_assumed, offered, quota_use};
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
    /// What the running cluster counts against AWS's quotas; empty unless the input is a dump.
    observed: Vec<platform::Demand>,
}

impl DataPlane {
    pub fn of(model: &Model) -> DataPlane {
        DataPlane::after_change(model, model)
    }

    /// Prepares `model`, which is the cluster `today` with some changes.
    pub fn after_change(today: &Model, model: &Model) -> DataPlane {
        let observed = platform::is_observed(today).then(|| {
            let replicas = replicas_of(today);
            let (size, loads) = DataPlane::new(today, Vec::new()).pack(today, &replicas, 1.0);
            platform::demands(today, &replicas, &loads, size)
        });
        DataPlane::new(model, observed.unwrap_or_default())
    }

    fn new(model: &Model, observed: Vec<platform::Demand>) -> DataPlane {
        let fargate = model.deployments.iter().map(|workload| {
            let size = fargate_size(workload.requests, &model.parameters.cost)?;
            Some((model.cluster.fargate_profile_of(workload)?, size.milli_cpu))
        });
        DataPlane {
            packer: Packer::of(model),
            quotas: Box::new(quota_use(model)),
            fargate: fargate.collect(),
            observed,
        }
    }

    /// Returns the groups that can stand in for `group`, itself included, each with its most nodes.
    pub fn pool_of(&self, group: usize) -> impl Iterator<Item = (usize, u32)> {
        self.packer.pools[group].iter().map(|member| (*member, self.packer.max_nodes[*member].unwrap_or(0)))
    }

    pub fn size(&self, model: &Model, replicas: &[u32], growth: f64) -> ClusterSize {
        self.pack(model, replicas, growth).0
    }

    fn pack(&self, model: &Model, replicas: &[u32], growth: f64) -> (ClusterSize, Vec<GroupLoad>) {
        let groups = self.packer.pack(model, replicas);
        let instances: u64 = groups.iter().map(|load| u64::from(load.nodes())).sum();
        let on_fargate: u64 =
            self.fargate.iter().zip(replicas).filter_map(|(it, pods)| it.map(|_| u64::from(*pods))).sum();
        let pods =
            replicas.iter().copied().map(u64::from).sum::<u64>() + instances * model.cluster.daemon_sets.len() as u64;
        (ClusterSize { nodes: instances + on_fargate, pods, growth }, groups)
    }

    /// Returns the size of the cluster with `replicas`, and the use of each limit.
    pub fn usage(&self, model: &Model, replicas: &[u32], growth: f64) -> (ClusterSize, Vec<Usage>) {
        let (size, groups) = self.pack(model, replicas, growth);
        let instances: u64 = groups.iter().map(|load| u64::from(load.nodes())).sum();
        let on_fargate = || self.fargate.iter().zip(replicas).filter_map(|(it, pods)| Some(((*it)?, u64::from(*pods))));
        let (workload_pods, fargate_pods) =
            (replicas.iter().copied().map(u64::from).sum::<u64>(), size.nodes - instances);

        let mut usage: Vec<Usage> =
            (0..groups.len()).flat_map(|index| self.group_usage(model, index, &groups)).collect();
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
            Usage::new(Kind::Quota(it.quota, it.resource), name, it.used as f64, it.hard as f64, "pods are not created")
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
            usage.push(vcpus.known_if(model.is_stated("fargate.vcpus")));
            let creations = super::control_plane::pod_creations_per_s(model, growth);
            let launches = creations.unwrap_or(0.0) * fargate_pods as f64 / workload_pods.max(1) as f64;
            let rate = limits.launch_rate.min(limits.cluster_rate);
            let launches =
                Usage::new(Kind::FargateLaunches, "Fargate launch rate", launches, rate, "new pods wait ever longer");
            let observed = model.objects.api_load.observed.pod_creations_per_s.map(|_| launches.needed / growth);
            let is_stated = model.is_stated("fargate.launch_rate") || model.is_stated("fargate.cluster_rate");
            usage.push(
                if is_stated { launches } else { launches.against_default(observed) }.known_if(creations.is_some()),
            );
        }
        usage.extend(ec2_quota_usage(model, &groups));
        usage.extend(dns_usage(model, replicas, workload_pods, size.nodes));
        let demands = platform::demands(model, replicas, &groups, size);
        usage.extend(demands.into_iter().map(|demand| platform::usage(model, demand, &self.observed)));
        (size, usage)
    }

    fn pool_usage(&self, model: &Model, first: usize, loads: &[GroupLoad]) -> Usage {
        let names: Vec<&String> =
            self.pool_of(first).map(|(group, _)| &model.cluster.node_groups[group].name).collect();
        let nodes: u32 = self.pool_of(first).map(|(group, _)| loads[group].nodes()).sum();
        let (max, plural) =
            (self.pool_of(first).map(|(_, max)| max).sum::<u32>(), if names.len() > 1 { "s" } else { "" });
        let name = format!("node group{plural} {}, {}", format_names(&names), counted(max as usize, "node"));
        let is_known = !Spec::of(model).groups_with_assumed_maximum().iter().any(|name| names.contains(&name));
        Usage {
            used: self.packer.requested_share(&self.packer.pools[first], loads),
            is_exceeded: self.pool_of(first).any(|(group, max)| loads[group].nodes() > max),
            ..Usage::new(Kind::NodeGroup(first), name, nodes.into(), max.into(), PODS_STAY_PENDING).known_if(is_known)
        }
    }

    fn group_usage(&self, model: &Model, index: usize, loads: &[GroupLoad]) -> Vec<Usage> {
        let (group, load) = (&model.cluster.node_groups[index], &loads[index]);
        if self.packer.max_nodes[index].is_some() {
            return Vec::from_iter(
                (self.packer.pools[index][0] == index).then(|| self.pool_usage(model, index, loads)),
            );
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

pub(super) fn replicas_of(model: &Model) -> Vec<u32> {
    model.deployments.iter().map(|workload| workload.replicas).collect()
}

/// Returns the use of each subnet that has nodes. `fargate` has the profile and the pods of each workload on Fargate.
fn subnet_usage(model: &Model, groups: &[GroupLoad], fargate: &[(usize, u64)]) -> Vec<Usage> {
    let (cluster, cni) = (&model.cluster, &model.parameters.vpc_cni);
    let mut addresses: Vec<Option<f64>> = vec![None; cluster.network.subnets.len()];
    for (group, load) in cluster.node_groups.iter().zip(groups) {
        let per_node = load.network_of_node(model, group).addresses;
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
fn dns_usage(model: &Model, replicas: &[u32], pods: u64, nodes: u64) -> Vec<Usage> {
    let found = scenarios::add_ons::coredns(model).filter(|_| !Spec::of(model).has_node_local_dns());
    let Some(servers) = found.map(|index| f64::from(replicas[index])) else { return Vec::new() };
    let parameters = &model.parameters.coredns;
    let (load, each) =
        (offered((pods as f64 - servers) * parameters.names_per_second, parameters), dns_settings(parameters));
    let limits = [
        (Kind::CoreDns, "CoreDNS queries", load.queries / each.capacity, servers),
        (
            Kind::VpcResolver,
            "CoreDNS packets to the VPC resolver",
            load.upstream / each.packets,
            servers.min(nodes as f64),
        ),
    ];
    let is_known = model.is_stated("coredns.names_per_second");
    limits
        .map(|(kind, name, needed, servers)| {
            Usage::new(kind, name, needed, servers, "lookups time out").known_if(is_known)
        })
        .into()
}
