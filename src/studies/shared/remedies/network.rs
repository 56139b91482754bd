//! Remedies for the VPC, cluster DNS and external dependencies.

use super::capacity::node_group_edit;
use super::placement::failure_domain_spread_settings;
use super::replicas::replica_count_settings;
use super::scenario_queries::{impairs_zone_network, zone_count};
use super::{Edit, Effort, RemedyKind, Target, Trait, format_list_value};
use crate::studies::shared::limits::limit::Kind;
use crate::studies::shared::limits::usage_today;
use crate::studies::shared::pod_limit::{LowerPodLimit, lacks_addresses};
use reports::diagnosis::Subject;
use sim_eks::Model;
use sim_eks::objects::{Dependency, DependencyKind};
use sim_eks::plan::{AutoscalerKind, NodeGroup, Peer, Rule, Subnet};
use std::net::IpAddr;

/// The AWS services that nodes, the VPC CNI and image pulls from ECR need.
const AWS_SERVICES_FOR_NODES: [&str; 5] = ["ec2", "ecr.api", "ecr.dkr", "s3", "sts"];

pub(super) const NAT_IN_EACH_ZONE: RemedyKind = RemedyKind {
    title: "add a NAT gateway in each zone",
    traits: &[],
    effort: Effort::Capacity,
    drawback: "Outbound traffic gets new source IP addresses, which you must add to any allow lists",
    compute_edits: |target| {
        let (model, network) = (target.model, &target.model.cluster.network);
        let has_zone_without_nat = !network.regional_nat && network.nat_gateways.len() < zone_count(model);
        vec![Edit::for_cluster(
            (has_private_nodes(model) && has_zone_without_nat).then_some("network.nat=HighlyAvailable"),
        )]
    },
};

pub(super) const VPC_ENDPOINTS: RemedyKind = RemedyKind {
    title: "add VPC endpoints for",
    traits: &[],
    effort: Effort::Rework,
    drawback: "Each interface endpoint is billed in every zone, and only these services are covered",
    compute_edits: |target| Vec::from_iter(add_missing_vpc_endpoints(target.model)),
};

pub(super) const WEBHOOK_INBOUND_RULE: RemedyKind = RemedyKind {
    title: "add an inbound rule for the webhook ports in the security group",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The control plane can reach that port on every pod of these nodes",
    compute_edits: |target| add_webhook_inbound_rules(target.model),
};

pub(super) const ZONAL_AUTOSHIFT: RemedyKind = RemedyKind {
    title: "enable zonal autoshift",
    traits: &[],
    effort: Effort::Setting,
    drawback: "AWS also shifts traffic away from a zone in weekly practice runs, so the other zones need spare capacity",
    compute_edits: |target| {
        let model = target.model;
        let is_impaired = impairs_zone_network(model);
        vec![Edit::for_cluster(if is_impaired { autoshift_settings(model) } else { Vec::new() })]
    },
};

pub(super) const ZONAL_SHIFT_IN_KARPENTER: RemedyKind = RemedyKind {
    title: "enable zonal autoshift, and zonal shift in Karpenter 1.12 or later",
    compute_edits: |target| {
        let of_karpenter = (!target.model.parameters.karpenter.zonal_shift).then_some("karpenter.zonal_shift=true");
        vec![Edit::for_cluster(autoshift_settings(target.model).into_iter().chain(of_karpenter))]
    },
    ..ZONAL_AUTOSHIFT
};

pub(super) const FEWER_WARM_IP_ADDRESSES: RemedyKind = RemedyKind {
    title: "keep fewer warm IP addresses",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The VPC CNI calls EC2 more often, so a burst of pods starts more slowly",
    compute_edits: |target| {
        let applies = may_run_out_of_ip_addresses(target.model) && target.model.parameters.vpc_cni.warm_ip_target == 0;
        Vec::from_iter(applies.then(|| Edit::for_cluster(["vpc_cni.warm_ip_target=2", "vpc_cni.minimum_ip_target=10"])))
    },
};

pub(super) const LOWER_POD_LIMIT: RemedyKind = RemedyKind {
    title: "lower maxPods of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "The nodes must be replaced, and the same pods may need more nodes",
    compute_edits: |target| {
        let edit = |group: &NodeGroup| {
            let LowerPodLimit { value, keys } = LowerPodLimit::of(target.model, group)?;
            Some(node_group_edit(group, keys).with_display_value(value))
        };
        target.node_groups().into_iter().filter_map(edit).collect()
    },
};

pub(super) const PREFIX_DELEGATION: RemedyKind = RemedyKind {
    title: "enable prefix delegation",
    traits: &[],
    effort: Effort::Setting,
    drawback: "It needs Nitro instances and free /28 blocks in the subnets, and the nodes should be replaced",
    compute_edits: |target| {
        let model = target.model;
        let is_needed = target.node_groups().into_iter().any(|group| lacks_addresses(model, group));
        let applies = is_needed && !model.parameters.vpc_cni.prefix_delegation && !model.has_auto_mode();
        vec![Edit::for_cluster(applies.then_some("vpc_cni.prefix_delegation=true"))]
    },
};

pub(super) const LARGER_VPC: RemedyKind = RemedyKind {
    title: "use a larger VPC",
    traits: &[],
    effort: Effort::Rework,
    drawback: "Subnets cannot be resized, so the nodes must move to new subnets",
    compute_edits: |target| Vec::from_iter(enlarge_vpc_cidr(target.model)),
};

pub(super) const MORE_COREDNS_REPLICAS: RemedyKind = RemedyKind {
    title: "run more replicas of {} and spread them out",
    traits: &[],
    effort: Effort::Setting,
    drawback: "Each replica uses node capacity and adds a watch on the API server",
    compute_edits: |target| Vec::from_iter(add_coredns_replicas(target)),
};

pub(super) const HIGHER_COREDNS_MEMORY_LIMIT: RemedyKind = RemedyKind {
    title: "raise the memory limit of CoreDNS to",
    traits: &[],
    effort: Effort::Setting,
    drawback: "CoreDNS can use more of its node's memory",
    compute_edits: |target| {
        let mib = 4.0 * target.model.parameters.coredns.memory_limit_mib;
        vec![Edit::for_cluster([format!("coredns.memory_limit_mib={mib}")]).with_display_value(format!("{mib}Mi"))]
    },
};

pub(super) const NODE_LOCAL_DNS: RemedyKind = RemedyKind {
    title: "run NodeLocal DNSCache",
    traits: &[],
    effort: Effort::Rework,
    drawback: "Every DNS lookup depends on one more DaemonSet, whose cache hit rate of 90 % is assumed",
    compute_edits: |target| {
        let is_missing = target.model.parameters.coredns.node_cache_hits == 0.0;
        vec![Edit::for_cluster(is_missing.then_some("coredns.node_cache_hits=0.9"))]
    },
};

pub(super) const STANDBY_DATABASE: RemedyKind = RemedyKind {
    title: "add a standby in another zone (Multi-AZ) for",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Capacity,
    drawback: "The standby roughly doubles the cost of the database, which is not included here",
    compute_edits: |target| edit_dependencies(target, standby_settings),
};

pub(super) const FASTER_RECONNECTION: RemedyKind = RemedyKind {
    title: "set a 10s socket timeout and no DNS cache in the clients of",
    traits: &[],
    effort: Effort::Setting,
    drawback: "A query that sends no data for longer than the timeout is aborted",
    compute_edits: |target| edit_dependencies(target, faster_reconnection_settings),
};

pub(super) const MULTI_AZ_DB_CLUSTER: RemedyKind = RemedyKind {
    title: "make {} a Multi-AZ DB cluster, which fails over faster",
    traits: &[Trait::UnsimulatedCost],
    effort: Effort::Rework,
    drawback: "The database must be migrated and gets a third instance, which is not included in this cost",
    compute_edits: |target| {
        let keys = vec!["type=rds-multi-az-cluster", "standbys=null", "standby_zones=null"];
        edit_dependencies(target, |it| if it.kind == DependencyKind::RdsMultiAz { keys.clone() } else { Vec::new() })
    },
};

fn add_missing_vpc_endpoints(model: &Model) -> Option<Edit> {
    let karpenter = &model.objects.node_autoscaling.karpenter;
    let listed = model.cluster.network.vpc_endpoints.iter().map(|service| service.name());
    let others = [("ssm", karpenter.has_ssm_endpoint), ("sqs", karpenter.has_sqs_endpoint)];
    let present: Vec<&str> = listed.chain(others.into_iter().filter(|(_, has)| *has).map(|(name, _)| name)).collect();
    let autoscaler_services: &[&str] = match model.autoscaler.as_ref().map(|autoscaler| &autoscaler.kind) {
        Some(AutoscalerKind::Karpenter) => &["eks", "ssm", "sqs"],
        Some(AutoscalerKind::ClusterAutoscaler { .. }) => &["autoscaling"],
        None => &[],
    };
    let balancer_services = (!model.traffic.load_balancers.is_empty()).then_some("elasticloadbalancing");
    let needed = AWS_SERVICES_FOR_NODES.iter().chain(autoscaler_services).copied().chain(balancer_services);
    let missing: Vec<&str> = needed.filter(|service| !present.contains(service)).collect();
    let set = format!("network.vpc_endpoints={}", [&present[..], &missing].concat().join(","));
    (has_private_nodes(model) && !missing.is_empty()).then(|| Edit::for_object(&missing.join(", "), [set]))
}

/// Returns an edit for each node group whose security groups block the port of an in-cluster webhook. The edit adds an
/// inbound rule that lets the control plane reach that port.
fn add_webhook_inbound_rules(model: &Model) -> Vec<Edit> {
    let network = &model.cluster.network;
    let name = |group: usize| network.security_groups[group].name.clone();
    let from_control_plane = |rule: &Rule| match &rule.peer {
        Peer::Group(group) => network.control_plane_groups.contains(group),
        Peer::Cidr(cidr) => cidr.contains(&IpAddr::from(network.cidr.network())),
    };
    let text = |rule: &Rule| match &rule.peer {
        Peer::Cidr(cidr) => format!("{}-{} from {cidr}", rule.from_port, rule.to_port),
        Peer::Group(group) => format!("{}-{} from {}", rule.from_port, rule.to_port, name(*group)),
    };
    let edit = |group: &NodeGroup| {
        let rules = || {
            group.security_groups.iter().flat_map(|security_group| &network.security_groups[*security_group].inbound)
        };
        let ports = model.webhooks.iter().filter(|hook| hook.deployment.is_some()).map(|hook| hook.port);
        let closed = ports.filter(|port| !rules().any(|rule| rule.has_port(*port) && from_control_plane(rule)));
        let source = name(*network.control_plane_groups.first()?);
        let new: Vec<String> = closed.map(|port| format!("{port} from {source}")).collect();
        let security_group =
            network.security_groups.get(*group.security_groups.first()?).filter(|_| !new.is_empty())?;
        let inbound = format_list_value(security_group.inbound.iter().map(text).chain(new));
        Some(Edit::for_list_entry("network.security_groups", &security_group.name, [format!("inbound={inbound}")]))
    };
    model.cluster.node_groups.iter().filter_map(edit).collect()
}

fn enlarge_vpc_cidr(model: &Model) -> Option<Edit> {
    let cidr = model.cluster.network.cidr;
    let [first, second, ..] = cidr.network().octets();
    let applies = may_run_out_of_ip_addresses(model) && cidr.prefix_len() > 16;
    applies.then(|| Edit::for_cluster([format!("network.cidr={first}.{second}.0.0/16")]))
}

fn subnets_of_group<'m>(model: &'m Model, group: &'m NodeGroup) -> impl Iterator<Item = &'m Subnet> {
    group.subnets.iter().filter_map(|at| model.cluster.network.subnets.get(*at))
}

fn has_private_nodes(model: &Model) -> bool {
    let is_private = |group| subnets_of_group(model, group).any(|subnet| !subnet.public);
    !model.cluster.fargate_profiles.is_empty() || model.cluster.node_groups.iter().any(is_private)
}

/// Returns whether a subnet could run out of IP addresses if every node group grew to its maximum size, and every node
/// attached all its ENIs.
fn may_run_out_of_ip_addresses(model: &Model) -> bool {
    let groups = &model.cluster.node_groups;
    let max_addresses = |group: &NodeGroup| {
        u64::from(group.max) * u64::from(group.preferred().max_enis * group.preferred().ipv4_per_eni)
    };
    let needed: u64 = groups.iter().map(max_addresses).sum();
    let free = |subnet: &Subnet| subnet.free.map_or(1 << (32 - subnet.cidr.prefix_len()), u64::from);
    groups.iter().flat_map(|group| subnets_of_group(model, group)).any(|subnet| free(subnet) < needed)
}

fn add_coredns_replicas(target: &Target<'_>) -> Option<Edit> {
    let coredns = target.all_workloads().find(|workload| workload.full_name() == "kube-system/coredns")?;
    let usage = usage_today(target.model).into_iter().filter(|it| matches!(it.kind, Kind::CoreDns | Kind::VpcResolver));
    let needed = usage.map(|it| it.needed).fold(0.0, f64::max) / super::demand::TARGET_UTILIZATION;
    let replicas = (2 * coredns.replicas).max(needed.ceil() as u32).max(zone_count(target.model) as u32);
    Some(
        coredns
            .edit([replica_count_settings(coredns, replicas), failure_domain_spread_settings(coredns)].concat())
            .scaling(coredns)
            .with_display_value(replicas),
    )
}

fn edit_dependencies(target: &Target<'_>, keys: impl Fn(&Dependency) -> Vec<&'static str>) -> Vec<Edit> {
    let subject = |dependency: &Dependency| Subject::Dependency(dependency.name.clone());
    let diagnosed = target.model.objects.dependencies.iter().filter(|it| target.should_change(&subject(it)));
    diagnosed.map(|it| Edit::for_list_entry("dependencies", &it.name, keys(it)).of(subject(it))).collect()
}

fn standby_settings(dependency: &Dependency) -> Vec<&'static str> {
    match dependency.kind {
        DependencyKind::Rds => vec!["type=rds-multi-az"],
        DependencyKind::Regional => Vec::new(),
        // It may be a file system such as FSx for Lustre, which cannot have a standby.
        DependencyKind::Zonal if dependency.standbys.is_empty() => Vec::new(),
        _ if dependency.standbys.is_empty() => vec!["standbys=1"],
        // All standbys are in the primary's zone, so remove the settings that place them there.
        _ if dependency.depends_on_one_zone() => vec!["standby_zones=null", "zones=null", "standbys=1"],
        _ => Vec::new(),
    }
}

fn faster_reconnection_settings(dependency: &Dependency) -> Vec<&'static str> {
    let timeout = (dependency.client_dead_after > Dependency::CLIENT_DEAD_AFTER).then_some("client_dead_after=10s");
    let cache = (dependency.client_dns_cache.as_secs_f64() > 0.0).then_some("client_dns_cache=0s");
    timeout.into_iter().chain(cache).collect()
}

fn autoshift_settings(model: &Model) -> Vec<&'static str> {
    match (model.cluster.zonal_shift, model.parameters.zonal_shift.autoshift) {
        (true, true) => Vec::new(),
        (true, false) => vec!["zonal_shift.autoshift=true"],
        (false, _) => vec!["cluster.zonal_shift=true", "zonal_shift.autoshift=true"],
    }
}
