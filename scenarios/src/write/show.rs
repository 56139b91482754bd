//! Renders the resolved model as readable text for `ekssim show`.

mod calls;
mod cpu;
mod dependencies;
mod proxies;
mod services;
mod traffic;

use crate::resolve::scenario::network::format_inbound_rule;
use crate::resolve::scenario::parameter_values::group_of;
use crate::text::quantity::{show_cpu, show_memory};
use crate::write::explain::{confidence_name, parameter_origin};
use sim_eks::objects::InstanceSettings;
use sim_eks::plan::{
    Amount, Cluster, Connection, DisruptionBudget, NodeGroup, Note, NoteKind, PlannedWorkload, RouteTarget, Selection,
    Toleration, WorkloadKind, ZoneId, is_unknown_address,
};
use sim_eks::prices::Quote;
use sim_eks::quantity::{counted, show_duration};
use sim_eks::{DECLARATIONS, Model, Plan};
use sim_kernel::{SimDuration, SimTime};

/// Renders all inputs of a run: the cluster, workloads, faults, changes, parameters and notes. Each parameter is shown
/// with its value, where it was set, and the source and confidence of its default.
pub fn show_model(model: &Model) -> String {
    let plan = &model.plan;
    let mut page = TextOutput { text: format!("{}: {}\n{}\n", plan.scenario, plan.title, plan.question) };
    page.add_heading("Run");
    page.add_table(&[
        vec!["duration".to_owned(), show_duration(plan.duration)],
        vec!["warm-up".to_owned(), show_duration(plan.warm_up)],
        vec!["replications".to_owned(), plan.replications.to_string()],
    ]);
    show_cluster(&mut page, plan);
    show_network(&mut page, &plan.cluster);
    page.add_heading("Deployments");
    page.add_table(&plan.deployments.iter().map(deployment_row).collect::<Vec<_>>());
    if !plan.capacity_buffers.is_empty() {
        page.add_heading("Capacity buffers");
        let buffers = plan.capacity_buffers.iter();
        page.add_table(&buffers.map(|each| vec![each.name.clone(), plan.describe_buffer(each)]).collect::<Vec<_>>());
    }
    show_instance_settings(&mut page, &model.objects.instances);
    show_objects(&mut page, model);
    cpu::show_cpu_use(&mut page, model);
    traffic::show_traffic(&mut page, model);
    proxies::show_proxies(&mut page, model);
    calls::show_calls(&mut page, model);
    dependencies::show_dependencies(&mut page, model);
    services::show_service_limits(&mut page, model);
    page.add_heading("API clients");
    page.add_table(
        &plan
            .clients
            .iter()
            .map(|each| external_client_row(each, &plan.cluster))
            .chain(plan.workloads.iter().map(in_cluster_client_row))
            .collect::<Vec<_>>(),
    );
    page.add_heading("Faults and changes");
    let steps = model.objects.schedule(plan).into_iter().map(|step| vec![show_time(step.at), step.description]);
    let stops = plan.stop_conditions.iter().map(|stop| vec!["stop if".to_owned(), stop.describe()]);
    let zones = model.judges_every_zone().then(|| vec![String::new(), "repeated for each other zone".to_owned()]);
    page.add_table(&steps.chain(zones).chain(stops).collect::<Vec<_>>());
    page.add_heading("Objectives");
    let objectives = plan.objectives.iter().map(|objective| vec![objective.measure.clone(), objective.text.clone()]);
    page.add_table(&objectives.collect::<Vec<_>>());
    show_variants(&mut page, model);
    show_parameters(&mut page, plan);
    for (kind, title) in [
        (NoteKind::Warning, "Warnings"),
        (NoteKind::NotModelled, "Not simulated"),
        (NoteKind::Filled, "Defaults applied"),
    ] {
        page.add_heading(title);
        let notes = plan.notes.iter().filter(|note| note.kind == kind);
        page.add_table(&notes.map(note_row).collect::<Vec<_>>());
    }
    page.text
}

/// Text output that consists of titled tables.
struct TextOutput {
    text: String,
}

/// The maximum width of a column, in characters. A longer cell overflows its column.
const MAX_COLUMN_WIDTH: usize = 44;

impl TextOutput {
    fn add_heading(&mut self, title: &str) {
        self.text.push_str(&format!("\n{title}\n"));
    }

    /// Appends a table with aligned columns. Rows may differ in length.
    fn add_table(&mut self, rows: &[Vec<String>]) {
        if rows.is_empty() {
            self.text.push_str("  none\n");
        }
        let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
        let length = |cell: &String| cell.chars().count();
        let width = |column: usize| {
            let lengths = rows.iter().filter_map(|row| row.get(column)).map(length);
            lengths.filter(|length| *length <= MAX_COLUMN_WIDTH).max().unwrap_or(0)
        };
        let widths: Vec<usize> = (0..columns).map(width).collect();
        for row in rows {
            let mut line = String::from(" ");
            for (cell, width) in row.iter().zip(&widths) {
                line.push_str(&format!(" {cell:<width$} "));
            }
            self.text.push_str(line.trim_end());
            self.text.push('\n');
        }
    }
}

fn show_time(time: SimTime) -> String {
    show_duration(SimDuration::from_nanos(time.as_nanos()))
}

fn show_cluster(page: &mut TextOutput, plan: &Plan) {
    let cluster = &plan.cluster;
    page.add_heading("Cluster");
    let zones = |in_cluster: bool| {
        let zones = cluster.zones.iter().filter(|zone| zone.in_cluster == in_cluster);
        zones.map(|zone| zone.name.as_str()).collect::<Vec<_>>().join(", ")
    };
    let mut rows = vec![
        vec!["name".to_owned(), cluster.name.clone()],
        vec!["region".to_owned(), cluster.region.clone()],
        vec!["Kubernetes".to_owned(), format!("{}.{}", cluster.version.major, cluster.version.minor)],
        vec!["zones".to_owned(), zones(true)],
    ];
    if !zones(false).is_empty() {
        rows.push(vec!["control plane also in".to_owned(), zones(false)]);
    }
    page.add_table(&rows);
    page.add_heading("Node groups");
    page.add_table(&cluster.node_groups.iter().map(|group| node_group_row(group, plan)).collect::<Vec<_>>());
    page.add_heading("DaemonSets");
    let sets = cluster.daemon_sets.iter();
    let sets =
        sets.map(|set| vec![set.name.clone(), show_cpu(set.requests.milli_cpu), show_memory(set.requests.memory_mib)]);
    page.add_table(&sets.collect::<Vec<_>>());
}

/// Shows the VPC, endpoint access, subnets and security groups.
fn show_network(page: &mut TextOutput, cluster: &Cluster) {
    let vpc = &cluster.network;
    page.add_heading("Network");
    let on_off = |flag: bool| if flag { "on" } else { "off" };
    let services: Vec<&str> = vpc.vpc_endpoints.iter().map(|service| service.name()).collect();
    let row = |label: &str, text: String| vec![label.to_owned(), text];
    let mut rows = vec![
        row("VPC", format!("{}, IP family {:?}, Service CIDR {}", vpc.cidr, vpc.family, vpc.service_cidr)),
        row("endpoint access", vpc.access.to_string()),
        row(
            "DNS",
            format!("enableDnsHostnames {}, enableDnsSupport {}", on_off(vpc.dns.hostnames), on_off(vpc.dns.support)),
        ),
        row("VPC endpoints", if services.is_empty() { "none".to_owned() } else { services.join(", ") }),
    ];
    let label = if vpc.regional_nat { "regional NAT" } else { "NAT gateway" };
    for nat in &vpc.nat_gateways {
        let address = if is_unknown_address(nat.address) { String::new() } else { format!(", {}", nat.address) };
        rows.push(row(label, format!("in {}{address}", zone_name(cluster, nat.zone))));
    }
    for network in &vpc.connected {
        rows.push(row(
            "connected",
            format!("{} ({}), {}", network.name, connection_kind_name(network.kind), network.cidr),
        ));
    }
    page.add_table(&rows);
    page.add_heading("Subnets");
    let subnets = (0..vpc.subnets.len()).map(|index| subnet_row(index, cluster));
    page.add_table(&subnets.collect::<Vec<_>>());
    page.add_heading("Security groups and their inbound rules");
    let rules = |group: usize| {
        let inbound =
            vpc.security_groups[group].inbound.iter().map(|rule| format_inbound_rule(rule, vpc)).collect::<Vec<_>>();
        if inbound.is_empty() { "no inbound rules".to_owned() } else { inbound.join(", ") }
    };
    let groups = vpc.security_groups.iter().enumerate();
    page.add_table(&groups.map(|(index, group)| vec![group.name.clone(), rules(index)]).collect::<Vec<_>>());
}

fn connection_kind_name(kind: Connection) -> &'static str {
    match kind {
        Connection::Vpn => "VPN",
        Connection::DirectConnect => "Direct Connect",
        Connection::Peering => "peering",
    }
}

fn subnet_row(index: usize, cluster: &Cluster) -> Vec<String> {
    let vpc = &cluster.network;
    let subnet = &vpc.subnets[index];
    let routes = subnet.routes.iter().map(|route| match route.target {
        RouteTarget::InternetGateway => format!("{} via the internet gateway", route.destination),
        RouteTarget::EgressOnlyGateway => format!("{} via the egress-only gateway", route.destination),
        RouteTarget::Nat(nat) => {
            let zone = zone_name(cluster, vpc.nat_gateways[nat].zone);
            format!("{} via the NAT gateway in {zone}", route.destination)
        }
        RouteTarget::Connected(network) => format!("{} via {}", route.destination, vpc.connected[network].name),
    });
    let routes: Vec<String> = routes.collect();
    let is_chosen = vpc.control_plane_subnets.contains(&index);
    vec![
        subnet.name.clone(),
        subnet.cidr.to_string(),
        zone_name(cluster, subnet.zone).to_owned(),
        format!("{} addresses", subnet.usable()),
        if is_chosen { "EKS network interfaces" } else { "" }.to_owned(),
        if routes.is_empty() { "no route out of the VPC".to_owned() } else { routes.join(", ") },
    ]
}

/// Shows the keys of the `[instances]` table, unless all have their defaults.
fn show_instance_settings(page: &mut TextOutput, settings: &InstanceSettings) {
    if *settings == InstanceSettings::default() {
        return;
    }
    page.add_heading("EC2 instances");
    page.add_table(&[
        vec!["health_check_interval".to_owned(), show_duration(settings.health_check_interval)],
        vec!["replacement_percent".to_owned(), settings.replacement_percent.to_string()],
        vec!["auto_mode_boot_percent".to_owned(), settings.auto_mode_boot_percent.to_string()],
    ]);
}

/// Shows the Kubernetes objects that have no section of their own. Each object's fields are printed as JSON.
fn show_objects(page: &mut TextOutput, model: &Model) {
    let mut objects = model.named_objects();
    // These kinds have their own sections.
    let is_shown = |kind: &str| {
        [
            "dependencies",
            "dependency_calls",
            "etcd_process_faults",
            "faults",
            "instances",
            "node_shutdowns",
            "only_measures",
            "service_limits",
            "service_map",
            "traffic",
            "workload_node_stops",
            "worst_node_faults",
        ]
        .contains(&kind)
    };
    objects.retain(|(name, _)| !name.split(' ').next().is_some_and(is_shown));
    if objects.is_empty() {
        return;
    }
    page.add_heading("Kubernetes objects");
    let rows = objects.into_iter().map(|(name, fields)| vec![name, fields.to_string()]);
    page.add_table(&rows.collect::<Vec<_>>());
}

/// Shows how each variant differs from the base scenario.
fn show_variants(page: &mut TextOutput, model: &Model) {
    if model.variants.is_empty() {
        return;
    }
    page.add_heading("Variants");
    let variants = model.variants.iter().zip(model.variant_models());
    let rows = variants.map(|(variant, other)| vec![variant.name.clone(), model.differences(&other).join("; ")]);
    page.add_table(&rows.collect::<Vec<_>>());
}

fn zone_name(cluster: &Cluster, zone: ZoneId) -> &str {
    cluster.zones.get(zone.index()).map_or("?", |zone| zone.name.as_str())
}

fn node_group_row(group: &NodeGroup, plan: &Plan) -> Vec<String> {
    let cluster = &plan.cluster;
    let zones: Vec<&str> = group.zones.iter().map(|zone| zone_name(cluster, *zone)).collect();
    let node = group.preferred();
    let price = plan.parameters.cost.quote_instance(node, &cluster.region);
    let assumed = if matches!(price, Quote::Assumed(..)) { ", assumed" } else { "" };
    let price = price.usd().map_or("price unknown".to_owned(), |usd| format!("{usd:.4} USD/h On-Demand{assumed}"));
    let subnets: Vec<&str> =
        group.subnets.iter().map(|subnet| cluster.network.subnets[*subnet].name.as_str()).collect();
    let groups = group.security_groups.iter().map(|group| cluster.network.security_groups[*group].name.as_str());
    let mut rest = vec![zones.join(" ")];
    rest.extend(group.pool.as_ref().map(|pool| format!("consolidation {}", pool.consolidation.name())));
    rest.push(format!("in {}", subnets.join(" ")));
    rest.push(format!("security groups {}", groups.collect::<Vec<_>>().join(" ")));
    rest.extend(group.labels.iter().map(|(key, value)| format!("label {key}={value}")));
    rest.extend(group.taints.iter().map(|taint| format!("taint {}={}:{:?}", taint.key, taint.value, taint.effect)));
    let kind = match (&group.pool, group.managed) {
        (Some(_), _) => "NodePool",
        (None, true) => "managed",
        (None, false) => "self-managed",
    };
    vec![
        group.name.clone(),
        format!("{} ({} to {})", counted(group.desired as usize, "node"), group.min, group.max),
        group.types(),
        kind.to_owned(),
        counted(node.max_pods as usize, "pod"),
        show_cpu(node.allocatable.milli_cpu),
        show_memory(node.allocatable.memory_mib),
        price,
        rest.join(", "),
    ]
}

fn deployment_row(deployment: &PlannedWorkload) -> Vec<String> {
    let mut rest: Vec<String> =
        deployment.node_selector.iter().map(|(key, value)| format!("node selector {key}={value}")).collect();
    rest.extend(deployment.tolerations.iter().map(|each| format!("tolerates {}", describe_toleration(each))));
    if deployment.spread_zones {
        rest.push("spread across zones".to_owned());
    }
    if deployment.control.kind == WorkloadKind::StatefulSet {
        rest.push("a StatefulSet".to_owned());
    }
    rest.extend(deployment.control.budget.map(describe_budget));
    rest.extend(deployment.control.autoscaler.map(|scaler| {
        format!(
            "HPA {} to {} replicas at {} % CPU",
            scaler.min,
            counted(scaler.max as usize, "pod"),
            scaler.target * 100.0
        )
    }));
    rest.extend(deployment.control.load_milli_cpu.map(|load| format!("load {}", show_cpu(load))));
    vec![
        format!("{}/{}", deployment.namespace, deployment.name),
        counted(deployment.replicas as usize, "pod"),
        show_cpu(deployment.requests.milli_cpu),
        show_memory(deployment.requests.memory_mib),
        rest.join(", "),
    ]
}

fn describe_budget(budget: DisruptionBudget) -> String {
    let amount = |amount: Amount| match amount {
        Amount::Pods(pods) => pods.to_string(),
        Amount::Share(share) => format!("{} %", share * 100.0),
    };
    match budget {
        DisruptionBudget::MinAvailable(min) => format!("PDB minAvailable {}", amount(min)),
        DisruptionBudget::MaxUnavailable(max) => format!("PDB maxUnavailable {}", amount(max)),
    }
}

fn describe_toleration(toleration: &Toleration) -> String {
    let key = toleration.key.as_deref().unwrap_or("*");
    let value = toleration.value.as_ref().map_or(String::new(), |value| format!("={value}"));
    let effect = toleration.effect.map_or(String::new(), |effect| format!(":{effect:?}"));
    format!("{key}{value}{effect}")
}

fn in_cluster_client_row(workload: &sim_eks::plan::WorkloadClient) -> Vec<String> {
    use sim_eks::plan::WorkloadCall;
    let (class, count) = match workload.replicas {
        None => ("agents", "one per node".to_owned()),
        Some(count) => ("operator", count.to_string()),
    };
    let action = match workload.does {
        WorkloadCall::List => format!("lists {}", describe_selection(&workload.selection)),
        WorkloadCall::Watch => "watches all pods".to_owned(),
        WorkloadCall::Get => "reads an object".to_owned(),
        WorkloadCall::Apply => "patches an object".to_owned(),
        WorkloadCall::Create => "creates an object".to_owned(),
        WorkloadCall::Update => "replaces an object".to_owned(),
    };
    let each = format!(
        "{action} every {} with {} workers, QPS {}, burst {}{}{}",
        show_duration(workload.interval),
        workload.workers,
        workload.qps,
        workload.burst,
        if workload.back_off { "" } else { ", no backoff" },
        if workload.system { ", in kube-system" } else { "" },
    );
    vec![workload.name.clone(), class.to_owned(), count, each]
}

/// Describes the pods that a LIST request selects.
fn describe_selection(selection: &Selection) -> String {
    let Selection { namespace, labels, own_node } = selection;
    let mut text = if *own_node { "the pods on its node" } else { "all pods" }.to_owned();
    if let Some(namespace) = namespace {
        text += &format!(" in {namespace}");
    }
    for (number, (key, value)) in labels.iter().enumerate() {
        text += &format!("{} {key}={value}", if number == 0 { " with" } else { "," });
    }
    text
}

fn external_client_row(client: &sim_eks::plan::Client, cluster: &Cluster) -> Vec<String> {
    let class = match client.class {
        sim_eks::plan::ExternalClient::Admin => "admin",
        sim_eks::plan::ExternalClient::Ci => "ci",
        sim_eks::plan::ExternalClient::Exec => "exec",
    };
    let place = cluster.network.describe_place(&client.place);
    vec![client.name.clone(), class.to_owned(), client.count.to_string(), place]
}

fn show_parameters(page: &mut TextOutput, plan: &Plan) {
    page.add_heading("Parameters: value, origin, confidence and source");
    let mut group = "";
    let mut rows: Vec<Vec<String>> = Vec::new();
    for declared in DECLARATIONS {
        if group_of(declared.path) != group && !rows.is_empty() {
            page.add_table(&rows);
            page.text.push('\n');
            rows.clear();
        }
        group = group_of(declared.path);
        let origin = parameter_origin(declared, Some(plan));
        let provenance = if origin == "default" { origin } else { format!("{origin}; default {}", declared.default) };
        rows.push(vec![
            declared.path.to_owned(),
            plan.parameters.get(declared.path).expect("the parameter is declared"),
            provenance,
            format!("{}: {}", confidence_name(declared.confidence), declared.source),
        ]);
    }
    page.add_table(&rows);
}

fn note_row(note: &Note) -> Vec<String> {
    let place = [note.place.as_str(), note.field.as_str()];
    let place = place.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ");
    vec![place, note.text.clone()]
}
