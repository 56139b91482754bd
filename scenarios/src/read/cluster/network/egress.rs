//! Resolves each subnet's default route, and derives the scenario's NAT gateways from the routes.

use super::resources::{NatGateway, Resources};
use super::{Network, join_names};
use crate::resolve::scenario::network::subnets::NO_GATEWAY_KEYWORD;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_eks::objects::{Diagnostic, DiagnosticKind, SettingGroup};
use sim_kernel::{SortedMap, SortedSet};

/// The default route of a subnet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum DefaultRoute {
    /// A route to an internet gateway, which makes the subnet public.
    InternetGateway,
    /// A route to the NAT gateway, transit gateway or appliance with this ID.
    ViaGateway(String),
    /// Traffic is dropped. Either the subnet has no default route, or the route points to a NAT gateway that is deleted
    /// or has no working default route itself.
    Blackhole,
    /// The subnet is private, and no file has its route table.
    Unknown,
}

/// Returns the default route of each subnet, by subnet ID.
pub(super) fn default_routes_by_subnet(resources: &Resources) -> SortedMap<String, DefaultRoute> {
    // A NAT gateway works only if its own subnet has a default route that does not lead back to the gateway.
    let is_working = |id: &String, nat: &NatGateway| {
        let table = nat.subnet.as_ref().and_then(|subnet| resources.route_table_of(subnet));
        nat.is_available
            && table.is_none_or(|(_, table)| table.default_route_target.as_ref().is_some_and(|next| next != id))
    };
    let egress = |id: &String| {
        let Some((_, table)) = resources.route_table_of(id) else {
            let is_in_subnet = |nat: &NatGateway| nat.subnet.as_ref() == Some(id) && !nat.public_addresses.is_empty();
            let is_public =
                resources.subnets[id].maps_public_ip == Some(true) || resources.nat_gateways.values().any(is_in_subnet);
            return if is_public { DefaultRoute::InternetGateway } else { DefaultRoute::Unknown };
        };
        match &table.default_route_target {
            None => DefaultRoute::Blackhole,
            Some(target) if target.starts_with("igw-") => DefaultRoute::InternetGateway,
            Some(target) if resources.nat_gateways.get(target).is_some_and(|nat| !is_working(target, nat)) => {
                DefaultRoute::Blackhole
            }
            Some(target) => DefaultRoute::ViaGateway(target.clone()),
        }
    };
    resources.subnets.keys().map(|id| (id.clone(), egress(id))).collect()
}

/// The NAT gateways of the scenario.
#[derive(Debug, Default)]
pub(super) struct NatGateways {
    /// The gateways, by name.
    by_name: SortedMap<String, Gateway>,
    /// The value of the scenario key `nat_gateway` for each private subnet whose route is known, by subnet ID.
    pub gateway_by_subnet: SortedMap<String, String>,
    /// The value of the scenario key `nat`, such as `Single`. It is set only if the input has too little detail to list
    /// the individual gateways.
    nat_mode: Option<&'static str>,
    /// Whether the routes of all private subnets are known.
    are_all_routes_known: bool,
}

#[derive(Debug)]
struct Gateway {
    line: Line,
    zone: String,
    address: Option<String>,
    is_regional: bool,
}

impl NatGateways {
    /// Derives the NAT gateways that `subnets` route through. `used` holds the subnets that have nodes. Warnings about
    /// assumed routes are reported only for these subnets.
    pub fn from_routes(
        network: &Network,
        subnets: &[&String],
        used: &SortedSet<&String>,
        zones: usize,
        diagnostics: &mut Diagnostics,
    ) -> NatGateways {
        let mut gateways = NatGateways::default();
        let resources = &network.resources;
        let line = resources.first_response_line.unwrap_or_default();
        let mut guesses = SortedSet::new();
        for id in subnets {
            let name = match &network.default_routes[*id] {
                DefaultRoute::InternetGateway | DefaultRoute::Unknown => continue,
                DefaultRoute::Blackhole => NO_GATEWAY_KEYWORD.to_owned(),
                DefaultRoute::ViaGateway(target) => {
                    let (name, gateway, guess) = gateway_for_route_target(network, target, id);
                    guesses.extend(guess.filter(|_| used.contains(id)));
                    gateways.by_name.insert(name.clone(), gateway);
                    name
                }
            };
            gateways.gateway_by_subnet.insert((*id).clone(), name);
        }
        if !guesses.is_empty() {
            diagnostics.warn(
                DiagnosticKind::Assumption,
                line,
                "default routes",
                guesses.into_iter().collect::<Vec<_>>().join(". "),
            );
        }

        let is_unknown = |id: &&String| network.default_routes[*id] == DefaultRoute::Unknown;
        gateways.are_all_routes_known =
            !subnets.is_empty() && !resources.route_tables.is_empty() && !used.iter().any(is_unknown);
        if !gateways.are_all_routes_known {
            gateways.add_gateways_with_assumed_routes(resources, !subnets.is_empty(), zones, diagnostics);
        }
        gateways
    }

    /// Adds NAT gateways when the input lacks some route tables or subnets. The missing details are assumed, and a
    /// warning describes the assumption.
    fn add_gateways_with_assumed_routes(
        &mut self,
        resources: &Resources,
        has_subnets: bool,
        zones: usize,
        diagnostics: &mut Diagnostics,
    ) {
        let line = resources.first_response_line.unwrap_or_default();
        let targets = resources.route_tables.values().filter_map(|table| table.default_route_target.as_ref());
        let mut ids: SortedSet<&String> = targets.filter(|target| target.starts_with("nat-")).collect();
        if ids.is_empty() || has_subnets {
            ids.extend(resources.nat_gateways.keys());
        }
        ids.retain(|id| resources.nat_gateways.get(*id).is_none_or(|nat| nat.is_available));
        let located: Vec<(&String, Gateway)> = ids
            .iter()
            .filter_map(|id| Some((*id, zonal_gateway(resources, resources.nat_gateways.get(*id)?)?)))
            .collect();
        let text = if ids.is_empty() {
            return;
        } else if ids.iter().any(|id| resources.nat_gateways.get(*id).is_some_and(|nat| nat.is_regional)) {
            self.nat_mode = Some("Regional");
            return;
        } else if has_subnets && located.len() == ids.len() {
            self.by_name.extend(located.into_iter().map(|(id, gateway)| (id.clone(), gateway)));
            if ids.len() == 1 {
                return;
            }
            "the routes of some subnets are unknown, so each was assumed to use the NAT gateway in its own zone, or \
             otherwise the first one; add the output of aws ec2 describe-route-tables"
                .to_owned()
        } else {
            let (mode, assumed) = match ids.len() >= zones.max(2) {
                true => ("HighlyAvailable", "one gateway per zone"),
                false => ("Single", "a single gateway in the first zone"),
            };
            self.nat_mode = Some(mode);
            format!(
                "the subnets of {} are unknown, so {assumed} was assumed; add the output of aws ec2 describe-subnets \
                 and describe-route-tables",
                join_names(&ids)
            )
        };
        if ids.len() == 1 {
            return diagnostics.warn(DiagnosticKind::Assumption, line, "NAT gateways", text);
        }
        // The nodes of all zones may share one of several gateways, or none.
        let unknown = Diagnostic::new(DiagnosticKind::UnknownSetting, "", "NAT gateways", text).about("network/routes");
        diagnostics.warnings.push((line, Diagnostic { settings: vec![SettingGroup::Network], ..unknown }));
    }

    /// Returns whether the input has enough information to derive the NAT gateways.
    pub fn is_layout_known(&self) -> bool {
        self.are_all_routes_known || self.nat_mode.is_some() || !self.by_name.is_empty()
    }

    /// Whether the public addresses of all gateways are known.
    pub fn are_all_addresses_known(&self) -> bool {
        self.nat_mode.is_none()
            && self.is_layout_known()
            && self.by_name.values().all(|gateway| gateway.address.is_some())
    }

    /// Writes the `nat` or `nat_gateways` key of the scenario's `network` table.
    pub fn write(&self, line: Line, network: &mut Table) {
        if let Some(mode) = self.nat_mode {
            network.set_text("nat", line, mode);
        }
        let table = |(name, gateway): (&String, &Gateway)| {
            let line = gateway.line;
            let mut table = Table::new(line);
            table.set_text("name", line, name).set_text("zone", line, &gateway.zone);
            if let Some(address) = &gateway.address {
                table.set_text("address", line, address);
            }
            if gateway.is_regional {
                table.set_flag("regional", line, true);
            }
            table
        };
        network.set_table_list("nat_gateways", line, self.by_name.iter().map(table));
    }
}

/// Converts a NAT gateway from the EC2 output to a NAT gateway of the scenario. Returns `None` if the gateway's subnet
/// is unknown.
fn zonal_gateway(resources: &Resources, nat: &NatGateway) -> Option<Gateway> {
    let zone = resources.subnets.get(nat.subnet.as_ref()?)?.zone.clone();
    let address = nat.public_addresses.first().map(|(_, address)| address.clone());
    Some(Gateway { line: nat.line, zone, address, is_regional: false })
}

/// Returns the NAT gateway that represents `target` in the scenario. `target` is the next hop of a subnet's default
/// route, such as a NAT gateway or a transit gateway. The result holds the gateway's name, the gateway, and a warning
/// if anything had to be assumed.
fn gateway_for_route_target(network: &Network, target: &str, subnet: &str) -> (String, Gateway, Option<String>) {
    let resources = &network.resources;
    let (zone, line) = (&resources.subnets[subnet].zone, resources.subnets[subnet].line);
    let nat = resources.nat_gateways.get(target);
    if let Some(gateway) = nat.and_then(|nat| zonal_gateway(resources, nat)) {
        return (target.to_owned(), gateway, None);
    }
    let addresses = nat.map_or(&[][..], |nat| &nat.public_addresses);
    let address = addresses.iter().find(|(address_zone, _)| address_zone.as_ref() == Some(zone)).or(addresses.first());
    let is_regional = nat.is_some_and(|nat| nat.is_regional);
    let mut gateway = Gateway { line, zone: zone.clone(), address: address.map(|(_, it)| it.clone()), is_regional };
    let is_in_one_zone = ["nat-", "i-", "eni-", "vpce-"].iter().any(|prefix| target.starts_with(prefix));
    if is_regional || !is_in_one_zone {
        let guess = format!(
            "Internet traffic leaves the VPC through {target}, which was assumed to survive an outage of any other \
             zone. If it leads to a single NAT gateway, try --set network.nat=Single"
        );
        return (format!("{target}-{zone}"), gateway, (!is_regional).then_some(guess));
    }
    let users = network
        .default_routes
        .iter()
        .filter(|(_, egress)| matches!(egress, DefaultRoute::ViaGateway(other) if other == target));
    let zones: SortedSet<&String> = users.map(|(id, _)| &resources.subnets[id].zone).collect();
    gateway.zone = zones.first().map_or(zone, |first| *first).clone();
    let guess = format!(
        "Several zones depend on {target}, whose zone is unknown, so {} was assumed. To change that, use --set \
         network.nat_gateways.{target}.zone=ZONE",
        gateway.zone
    );
    (target.to_owned(), gateway, (zones.len() > 1).then_some(guess))
}
