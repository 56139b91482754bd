//! The one list of the flows that a cluster needs: to the API, to AWS services, to CoreDNS, to webhooks, and calls.
//!
//! A pod may run on any node that it fits, so its flows must be open for all of those. A *class* is a node group, a
//! NodePool or a Fargate profile. Of the sites with the same subnet and security groups, the first stands for all.
//!
//! # The list of flows
//!
//! Each source needs these destinations:
//!
//! - Nodes and Fargate pods: the API endpoint, the `kubernetes` Service, `ecr.api`, `ecr.dkr` and `s3`. Nodes also need
//!   `ec2`.
//! - The Cluster Autoscaler; Karpenter: `sts` and `autoscaling`; `sts`, `ec2`, and at its start `eks` and `ssm`.
//! - Pods, except on Auto Mode or an overlay network: CoreDNS, on UDP 53. All other flows are TCP.
//! - The control plane: admission webhooks. One that ignores failures only gives a warning.
//! - Proxies and callers: the container ports behind their routes and calls. With security groups from AWS or
//!   Terraform, these come from the Services. Otherwise state `network.ports`.
//!
//! A closed flow is broken, and its message has the rule or route that opens it. It is unjudged if the call is guessed,
//! a security group is assumed or has a prefix list, or it leads to STS, which Pod Identity does not need. So is a flow
//! to AWS or the API if the dump has nodes, which may use a proxy.

use sim_kernel::{SortedMap, SortedSet};

use super::vpc::{DnsView, SiteId, Target, Vpc, services_to_join};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::scheduler::unschedulable::fitting_groups;
use crate::ids::GroupId;
use crate::model::Model;
use crate::plan::{AwsService, Cluster};
use crate::record::trace::DNS_PORT;
use crate::spec::Spec;

/// The destination of a flow.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// The API endpoint, which kubelets use.
    Api,
    /// The `kubernetes` Service, which `aws-node`, CoreDNS and other controllers use.
    KubernetesService,
    /// The AWS service with this name.
    Aws(&'static str),
    /// CoreDNS.
    Dns,
    /// The admission webhook with this name.
    Webhook(String),
    /// The workload with this name.
    Call(String),
}

/// How certain it is that a cluster needs a flow. The variants are ordered from most to least certain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Necessity {
    /// The input shows it.
    Certain,
    /// It rests on an assumption, which this clause states.
    Assumed(&'static str),
    /// The cluster works without the flow, but worse, or the scenario opens it.
    Optional,
}

#[derive(Clone, Debug)]
pub(crate) struct NeededFlow {
    /// The nodes, the workload or the control plane that needs the flow.
    pub user: String,
    pub purpose: Purpose,
    pub necessity: Necessity,
    pub from: SiteId,
    pub to: Target,
}

/// Builds the list of needed flows.
pub(super) struct Flows<'a> {
    cluster: &'a Cluster,
    vpc: &'a Vpc,
    /// The sites that stand for each class.
    sites: Vec<Vec<SiteId>>,
    /// The source, destination and port of the connections that are known to be open.
    known_open: SortedSet<(SiteId, SiteId, u16)>,
    pub all: Vec<NeededFlow>,
}

/// Lists the flows that the nodes, the workloads and the control plane need.
pub(crate) fn needed_flows(model: &Model, vpc: &Vpc) -> Vec<NeededFlow> {
    let (cluster, classes) = (&model.cluster, classes_by_workload(model));
    let with_nodes = (0..cluster.node_groups.len()).filter(|group| cluster.node_groups[*group].desired > 0);
    let mut flows = Flows::of_nodes(cluster, vpc, classes.iter().flatten().copied().chain(with_nodes).collect());
    flows.add_autoscalers(model, &classes);
    flows.add_load_balancer_controller(model, &classes);
    for webhook in &model.webhooks {
        let Some(workload) = webhook.deployment else { continue };
        let necessity = if webhook.ignores_failure { Necessity::Optional } else { Necessity::Certain };
        let ends = [SortedSet::from_iter([SiteId::CONTROL_PLANE]), flows.sites_of(&classes[workload])];
        flows.connect("the control plane", &Purpose::Webhook(webhook.name.clone()), necessity, &ends, webhook.port);
    }
    // An overlay hides the ports of pods from security groups.
    if !model.objects.has_overlay_network {
        flows.add_lookups(model, &classes);
        flows.add_calls(model, &classes);
    }
    flows.all
}

/// Returns the classes in which each workload can have pods.
fn classes_by_workload(model: &Model) -> Vec<Vec<usize>> {
    let groups = &model.cluster.node_groups;
    let mut classes = fitting_groups(model);
    let has_cluster_autoscaler = Scaler::ClusterAutoscaler.config(model).is_some();
    let can_have_nodes = |class: &usize| {
        let group = &groups[*class];
        group.desired > 0 || group.pool.is_some() || has_cluster_autoscaler && group.max > 0
    };
    for (workload, own_classes) in model.deployments.iter().zip(&mut classes) {
        own_classes.retain(can_have_nodes);
        if let Some(profile) = model.cluster.fargate_profile_of(workload) {
            *own_classes = vec![groups.len() + profile];
        }
        if workload.replicas == 0 && workload.control.job.is_none() {
            own_classes.clear();
        }
    }
    classes
}

fn describe_class(cluster: &Cluster, class: usize) -> String {
    let kind = match cluster.node_groups.get(class) {
        Some(group) if group.pool.is_some() => "NodePool",
        Some(_) => "node group",
        None => "Fargate profile",
    };
    format!("{kind} {}", cluster.class_name(class))
}

impl<'a> Flows<'a> {
    /// Starts the list with what the nodes of the `used` classes need.
    pub fn of_nodes(cluster: &'a Cluster, vpc: &'a Vpc, used: SortedSet<usize>) -> Self {
        let sites = vec![Vec::new(); cluster.node_groups.len() + cluster.fargate_profiles.len()];
        let mut flows = Flows { cluster, vpc, sites, known_open: SortedSet::new(), all: Vec::new() };
        let mut first_alike = SortedMap::new();
        for class in used {
            for (nth, subnet) in cluster.places_of(class).1.iter().enumerate() {
                let site = vpc.nodes(class, nth);
                let first = *first_alike.entry((*subnet, vpc.security_groups_of(site))).or_insert(site);
                flows.sites[class].push(first);
                if first == site {
                    flows.add_node(class, site);
                }
            }
        }
        flows
    }

    fn add(&mut self, user: &str, purpose: Purpose, necessity: Necessity, from: SiteId, to: Target) {
        self.all.push(NeededFlow { user: user.to_owned(), purpose, necessity, from, to });
    }

    fn add_node(&mut self, class: usize, site: SiteId) {
        let user = describe_class(self.cluster, class);
        if self.vpc.view(site) == DnsView::Public {
            self.add(&user, Purpose::Api, Necessity::Certain, site, Target::PublicEndpoint);
            self.add(&user, Purpose::KubernetesService, Necessity::Certain, site, Target::Interface);
        } else {
            self.add(&user, Purpose::Api, Necessity::Certain, site, Target::Interface);
        }
        for service in services_to_join(self.cluster, class) {
            self.add(&user, Purpose::Aws(service.name()), Necessity::Certain, site, Target::Service(service));
        }
    }

    fn sites_of(&self, classes: &[usize]) -> SortedSet<SiteId> {
        classes.iter().flat_map(|class| &self.sites[*class]).copied().collect()
    }

    /// Adds a flow from each source to each destination, unless an earlier flow has shown the way to be open.
    fn connect(
        &mut self,
        user: &str,
        purpose: &Purpose,
        necessity: Necessity,
        [sources, destinations]: &[SortedSet<SiteId>; 2],
        port: u16,
    ) {
        for &from in sources {
            for &to in destinations {
                if !self.known_open.contains(&(from, to, port)) {
                    if self.vpc.trace_connection(from, Target::Host(to, port)).closed.is_none() {
                        self.known_open.insert((from, to, port));
                    }
                    self.add(user, purpose.clone(), necessity, from, Target::Host(to, port));
                }
            }
        }
    }

    fn add_autoscalers(&mut self, model: &Model, classes: &[Vec<usize>]) {
        let karpenter = &model.objects.node_autoscaling.karpenter;
        for scaler in [Scaler::ClusterAutoscaler, Scaler::Karpenter] {
            let Some(workload) = scaler.workload(model) else { continue };
            let mut needs = Vec::from(scaler.aws_services().map(|it| (it.name(), Target::Service(it))));
            if scaler == Scaler::Karpenter && !karpenter.knows_cluster_endpoint {
                needs.push((AwsService::Eks.name(), Target::Service(AwsService::Eks)));
            }
            if scaler == Scaler::Karpenter && !karpenter.has_ssm_endpoint && model.karpenter_resolves_amis() {
                needs.push(("ssm", Target::Internet));
            }
            let user = model.workload_full_name(workload.index());
            for site in self.sites_of(&classes[workload.index()]) {
                for &(name, to) in &needs {
                    let necessity = match to {
                        _ if model.objects.vpc.assumes_autoscaler => Necessity::Assumed("this autoscaler runs"),
                        Target::Service(AwsService::Sts) => Necessity::Assumed("it gets its credentials from STS"),
                        _ => Necessity::Certain,
                    };
                    self.add(&user, Purpose::Aws(name), necessity, site, to);
                }
            }
        }
    }

    /// Only the controller registers IP targets. In Auto Mode, AWS runs it outside the VPC.
    fn add_load_balancer_controller(&mut self, model: &Model, classes: &[Vec<usize>]) {
        if model.has_auto_mode()
            || model.objects.scalability.target_groups.values().flatten().all(|it| it.workloads.is_none())
        {
            return;
        }
        let (own_classes, necessity) =
            match model.deployments.iter().position(|it| it.name.contains("load-balancer-controller")) {
                Some(workload) => (classes[workload].clone(), Necessity::Certain),
                None => (classes.concat(), Necessity::Assumed("it can run on these nodes")),
            };
        let service = AwsService::Elasticloadbalancing;
        for site in self.sites_of(&own_classes) {
            self.add(
                "the load balancer controller",
                Purpose::Aws(service.name()),
                necessity,
                site,
                Target::Service(service),
            );
        }
    }

    fn add_lookups(&mut self, model: &Model, classes: &[Vec<usize>]) {
        let Some(dns) = model.deployments.iter().position(|it| it.name == "coredns" && it.namespace == "kube-system")
        else {
            return;
        };
        let clients = (0..classes.len()).filter(|it| *it != dns && !Spec::of(model).workload(*it).uses_host_network());
        for class in clients.flat_map(|it| &classes[it]).copied().collect::<SortedSet<usize>>() {
            // Each node of Auto Mode runs its own CoreDNS.
            if class >= self.cluster.node_groups.len() || !model.is_of_auto_mode(GroupId(class as u16)) {
                let ends = [self.sites_of(&[class]), self.sites_of(&classes[dns])];
                self.connect(&describe_class(self.cluster, class), &Purpose::Dns, Necessity::Certain, &ends, DNS_PORT);
            }
        }
    }

    fn add_calls(&mut self, model: &Model, classes: &[Vec<usize>]) {
        let (map, facts) = (&model.objects.service_map, &model.objects.vpc);
        if facts.routed_ports.is_empty() && facts.called_ports.is_empty() {
            return;
        }
        let mut calls = Vec::new();
        for (proxy, backends) in &map.routed {
            calls.extend(backends.iter().map(|to| (proxy, to, facts.routed_ports.get(to), Necessity::Certain)));
        }
        for call in &map.calls {
            let necessity = if call.is_guessed {
                Necessity::Assumed("it calls the address in its settings")
            } else {
                Necessity::Certain
            };
            calls.extend(call.workloads.iter().map(|to| (&call.from, to, facts.called_ports.get(to), necessity)));
        }
        let sites: SortedMap<String, _> = classes
            .iter()
            .enumerate()
            .map(|(index, own_classes)| (model.workload_full_name(index), self.sites_of(own_classes)))
            .collect();
        for (from, to, ports, necessity) in calls {
            let ends = [from, to].map(|name| sites.get(name).cloned().unwrap_or_default());
            for port in ports.into_iter().flatten() {
                self.connect(from, &Purpose::Call(to.clone()), necessity, &ends, *port);
            }
        }
    }
}
