//! The security groups of the control plane and the nodes, and the groups that their rules refer to.

use super::super::Object;
use super::super::eks::EksResponses;
use super::resources::non_empty_string;
use super::subnet_usage::NodeSource;
use super::{Network, join_names, report_assumption};
use crate::resolve::scenario::network::BUILT_IN_SECURITY_GROUPS;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line, Node};
use ipnet::IpNet;
use sim_kernel::{SortedMap, SortedSet};

#[derive(Debug)]
pub(super) struct SecurityGroup {
    line: Line,
    pub vpc: Option<String>,
    inbound: Vec<Rule>,
    /// The outbound rules, or `None` if the response omits them.
    outbound: Option<Vec<Rule>>,
}

/// A security group rule for TCP with a single source or destination. Port 53 stands for UDP.
#[derive(Clone, Debug)]
struct Rule {
    port_range: (u64, u64),
    peer: Peer,
}

#[derive(Clone, Debug, PartialEq)]
enum Peer {
    Cidr(IpNet),
    Group(String),
    /// A managed prefix list. The AWS CLI response does not include its CIDR blocks.
    PrefixList,
}

const ALL_PORTS: (u64, u64) = (0, 65_535);

impl SecurityGroup {
    pub fn read(item: Object<'_>) -> SecurityGroup {
        let rules = |key: &str| read_rules(item, key);
        SecurityGroup {
            line: item.line(),
            vpc: non_empty_string(item, "VpcId"),
            inbound: rules("IpPermissions"),
            outbound: item.get(&["IpPermissionsEgress"]).map(|_| rules("IpPermissionsEgress")),
        }
    }

    fn rules(&self) -> impl Iterator<Item = &Rule> {
        self.inbound.iter().chain(self.outbound.iter().flatten())
    }
}

/// Reads the rules for TCP, with those for UDP in their place on the port of DNS.
fn read_rules(group: Object<'_>, key: &str) -> Vec<Rule> {
    const DNS: u64 = sim_eks::record::DNS_PORT as u64;
    let has_dns = |rule: &Rule| (rule.port_range.0..=rule.port_range.1).contains(&DNS);
    let of_udp =
        Vec::from_iter(group.items(&[key]).flat_map(|it| rules_of_permission(it, ["udp", "17"])).filter(has_dns));
    let mut rules = Vec::new();
    for rule in group.items(&[key]).flat_map(|it| rules_of_permission(it, ["tcp", "6"])) {
        if has_dns(&rule) && of_udp.iter().all(|it| it.peer != rule.peer) {
            let around = [(rule.port_range.0, DNS - 1), (DNS + 1, rule.port_range.1)];
            rules.extend(
                around
                    .into_iter()
                    .filter(|(from, to)| from <= to)
                    .map(|port_range| Rule { port_range, ..rule.clone() }),
            );
        } else {
            rules.push(rule);
        }
    }
    for rule in of_udp {
        if !rules.iter().any(|it| has_dns(it) && it.peer == rule.peer) {
            rules.push(Rule { port_range: (DNS, DNS), ..rule });
        }
    }
    rules
}

fn rules_of_permission(permission: Object<'_>, protocol_names: [&str; 2]) -> Vec<Rule> {
    let port = |key: &str| permission.unsigned_integer(&[key]).map(|port| port.min(ALL_PORTS.1));
    let protocol = permission.get(&["IpProtocol"]).map(|protocol| protocol.node.as_string());
    let ports = match protocol.as_deref() {
        Some("-1") => ALL_PORTS,
        Some(name) if protocol_names.contains(&name) => port("FromPort").zip(port("ToPort")).unwrap_or(ALL_PORTS),
        _ => return Vec::new(),
    };
    let ranges = |list: &'static str, key: &'static str| {
        permission.items(&[list]).filter_map(move |it| it.text(&[key])?.parse().ok()).map(Peer::Cidr)
    };
    (ranges("IpRanges", "CidrIp").chain(ranges("Ipv6Ranges", "CidrIpv6")))
        .chain(
            permission.items(&["UserIdGroupPairs"]).filter_map(|it| non_empty_string(it, "GroupId")).map(Peer::Group),
        )
        .chain(permission.items(&["PrefixListIds"]).map(|_| Peer::PrefixList))
        .map(|peer| Rule { port_range: ports, peer })
        .collect()
}

impl Rule {
    fn peer_group_id(&self) -> Option<&String> {
        if let Peer::Group(id) = &self.peer { Some(id) } else { None }
    }

    /// Formats the rule in scenario syntax, such as `443 from 10.0.0.0/8`.
    ///
    /// The CIDR blocks of a prefix list are unknown. An outbound rule with a prefix list therefore allows every
    /// destination, and an inbound rule with a prefix list gives `None`.
    fn to_scenario_syntax(&self, preposition: &str) -> Option<String> {
        let ports = match self.port_range {
            ALL_PORTS => "all".to_owned(),
            (from, to) if from == to => from.to_string(),
            (from, to) => format!("{from}-{to}"),
        };
        let peer = match &self.peer {
            Peer::Cidr(range) => range.to_string(),
            Peer::Group(id) => id.clone(),
            Peer::PrefixList if preposition == "to" => "0.0.0.0/0".to_owned(),
            Peer::PrefixList => return None,
        };
        Some(format!("{ports} {preposition} {peer}"))
    }
}

/// Returns the `network.security_groups` tables, and writes `assumed_members` to the `network` table.
pub(super) fn security_group_tables(
    network: &Network,
    eks: &EksResponses,
    network_table: &mut Table,
    diagnostics: &mut Diagnostics,
) -> Vec<Table> {
    let groups = &network.resources.security_groups;
    let Some(line) = groups.values().map(|group| group.line).min() else { return Vec::new() };
    let cluster = eks.cluster.as_ref();
    let primary =
        cluster.and_then(|cluster| cluster.cluster_security_group.as_ref()).filter(|id| groups.contains_key(*id));
    let (Some(cluster), Some(primary)) = (cluster, primary) else {
        let text = "the EKS defaults were assumed, because no output of aws eks describe-cluster identifies the cluster \
             security group";
        report_assumption(diagnostics, line, "security groups", text.to_owned());
        return Vec::new();
    };
    let additional: Vec<&String> = cluster.additional_security_groups.iter().filter(|id| *id != primary).collect();
    let attached = node_sources_by_security_group(network, eks, primary, &additional, network_table, diagnostics);
    let of_endpoints = super::endpoints::services_by_security_group(&network.resources);
    let mut referenced: Vec<&String> = [primary]
        .into_iter()
        .chain(additional.iter().copied())
        .chain(attached.keys().chain(of_endpoints.keys()).copied())
        .collect();
    let (mut tables, mut seen) = (Vec::new(), SortedSet::new());
    while let Some(id) = referenced.iter().copied().find(|id| !seen.contains(id)) {
        seen.insert(id);
        let group = groups.get(id);
        let line = group.map_or(line, |group| group.line);
        let mut table = Table::new(line);
        table.set_text("name", line, id);
        if id == primary {
            table.set_text("replaces", line, BUILT_IN_SECURITY_GROUPS[0]);
        } else if additional.first() == Some(&id) {
            table.set_text("replaces", line, BUILT_IN_SECURITY_GROUPS[1]);
        } else if additional.contains(&id) {
            table.set_flag("control_plane", line, true);
        }
        for (key, name) in attached.get(id).into_iter().flatten().map(NodeSource::scenario_key_and_name) {
            table.append_to_text_list(key, line, name);
        }
        table.set_text_list("vpc_endpoints", line, of_endpoints.get(&id).into_iter().flatten().cloned());
        if group.is_none_or(|it| it.inbound.iter().any(|rule| rule.peer == Peer::PrefixList)) {
            table.set_flag("incomplete", line, true);
        }
        if let Some(group) = group {
            write_rules(group, &mut table, diagnostics);
            referenced.extend(group.rules().filter_map(Rule::peer_group_id));
        }
        tables.push(table);
    }
    if additional.is_empty() {
        // The simulation always attaches a built-in additional security group to the control plane, and that group
        // allows all outbound traffic by default. This cluster has no additional security group, so give the built-in
        // group an empty list of outbound rules.
        let mut unused = Table::new(line);
        unused.set_text("name", line, BUILT_IN_SECURITY_GROUPS[1]).set("outbound", line, Node::List(Vec::new()));
        tables.push(unused);
    }
    tables
}

fn write_rules(group: &SecurityGroup, table: &mut Table, diagnostics: &mut Diagnostics) {
    let line = group.line;
    table.set_text_list("inbound", line, group.inbound.iter().filter_map(|rule| rule.to_scenario_syntax("from")));
    if let Some(rules) = &group.outbound {
        let items = rules
            .iter()
            .filter_map(|rule| rule.to_scenario_syntax("to"))
            .map(|text| Item { line, node: Node::Text(text) });
        table.set("outbound", line, Node::List(items.collect()));
    }
    if group.rules().any(|rule| rule.peer == Peer::PrefixList) {
        diagnostics.add_unmodelled("prefix lists in security group rules", line);
    }
}

/// Returns the node groups and NodePools attached to each security group.
///
/// A managed node group without a launch template has the cluster security group (EKS user guide, sec-group-reqs).
///
/// If the security groups of a node group or NodePool are unknown, its nodes are assumed to reach the API server. They
/// get the cluster security group, and every security group that the control plane allows on port 443.
fn node_sources_by_security_group<'n>(
    network: &'n Network,
    eks: &'n EksResponses,
    primary: &'n String,
    additional: &[&'n String],
    network_table: &mut Table,
    diagnostics: &mut Diagnostics,
) -> SortedMap<&'n String, Vec<NodeSource>> {
    let groups = &network.resources.security_groups;
    let control_plane_groups = additional.iter().copied().chain([primary]).filter_map(|id| groups.get(id));
    let to_api = control_plane_groups
        .flat_map(|group| &group.inbound)
        .filter(|it| (it.port_range.0..=it.port_range.1).contains(&443));
    let admitted: SortedSet<&String> = to_api.filter_map(Rule::peer_group_id).chain([primary]).collect();
    let mut attached: SortedMap<&String, Vec<NodeSource>> = SortedMap::new();
    let mut guessed = Vec::new();
    for source in network.subnet_usage.node_sources(eks) {
        let source_groups: Vec<&String> = match &source {
            NodeSource::FargateProfile(_) => continue,
            NodeSource::NodeGroup(name) if eks.node_groups.get(name).is_some_and(|it| !it.has_launch_template) => {
                vec![primary]
            }
            NodeSource::NodeGroup(name)
                if eks.node_groups.get(name).is_some_and(|it| !it.security_groups.is_empty()) =>
            {
                eks.node_groups[name].security_groups.iter().collect()
            }
            NodeSource::NodePool(name) if !network.subnet_usage.security_groups_of(name).is_empty() => {
                network.subnet_usage.security_groups_of(name).iter().collect()
            }
            _ => {
                guessed.push(source.scenario_key_and_name().1.to_owned());
                admitted.iter().copied().collect()
            }
        };
        source_groups.into_iter().for_each(|id| attached.entry(id).or_default().push(source.clone()));
    }
    if !guessed.is_empty() {
        network_table.set_text_list("assumed_members", groups[primary].line, guessed.clone());
        let text = format!(
            "the security groups of {} are unknown, so {} were assumed, which can reach the API server",
            join_names(guessed),
            join_names(admitted)
        );
        report_assumption(diagnostics, groups[primary].line, "security groups", text);
    }
    attached
}
