//! Draws the VPC at one point in time. Each zone is a column. The API servers and their load balancer are at the top,
//! external clients are in the middle, and subnets are at the bottom.
//!
//! Each network path to the API endpoint is a line. A public path is solid, a private path is double, and a blocked
//! path is dashed. A blocked path also has a number that refers to a list below the drawing.
//!
//! Lines run only in reserved strips, so that no line crosses a box. The code calls a vertical strip a lane, and a
//! horizontal strip a bus. Each column has two lanes on the left for egress paths, and one lane on the right for paths
//! to the EKS ENIs. A bus runs between each pair of adjacent rows.

use crate::results::text::{escape_xml, truncate};
use sim_eks::plan::{ClientLocation, Family, Network, Plan, ZoneId, is_unknown_address};
use sim_eks::record::NetworkSnapshot;
use sim_eks::{Flow, Path};
use std::fmt::Write;

const DIAGRAM_WIDTH: f64 = 1000.0;
const BOX_HEIGHT: f64 = 22.0;
const BOX_GAP: f64 = 6.0;
const CLIENT_BOX_WIDTH: f64 = 176.0;

/// A VPC drawing with its footnotes.
pub struct Drawing {
    /// The SVG element.
    pub svg: String,
    /// Descriptions of the blocked paths, in the order in which the drawing numbers them.
    pub blocked_paths: Vec<String>,
}

/// Draws the VPC of a plan in its state at `moment`.
pub fn draw_vpc_diagram(plan: &Plan, moment: &NetworkSnapshot) -> Drawing {
    let mut diagram = VpcDiagramBuilder::new(plan, moment);
    diagram.draw_control_plane();
    diagram.draw_external_clients();
    diagram.draw_vpc();
    diagram.draw_paths();
    diagram.finish()
}

fn zone_name(plan: &Plan, zone: ZoneId) -> &str {
    plan.cluster.zones.get(zone.index()).map_or("?", |zone| zone.name.as_str())
}

/// The bounding box of a drawn element, to which lines attach.
#[derive(Clone, Copy, Default)]
struct BoundingBox {
    left: f64,
    right: f64,
    top: f64,
    bottom: f64,
}

impl BoundingBox {
    fn center_y(self) -> f64 {
        (self.top + self.bottom) / 2.0
    }
    fn center_x(self) -> f64 {
        (self.left + self.right) / 2.0
    }
}

/// The origin of network paths: a client or a group of nodes.
struct PathSource {
    name: String,
    bounds: BoundingBox,
    /// The source's zone; `None` outside the VPC.
    zone: Option<ZoneId>,
    /// Whether the source is in a network that is connected to the VPC, such as a peered VPC or an office behind a VPN.
    is_in_connected_network: bool,
    paths: Vec<Path>,
}

struct VpcDiagramBuilder<'a> {
    plan: &'a Plan,
    network: &'a Network,
    snapshot: &'a NetworkSnapshot,
    zones: Vec<ZoneId>,
    background_svg: String,
    lines: Vec<(&'static str, String)>,
    foreground_svg: String,
    /// The boxes of the running API servers. Failed servers are omitted, because no reachable path ends at them.
    api_server_boxes: Vec<(ZoneId, BoundingBox)>,
    load_balancer_boxes: Vec<(ZoneId, BoundingBox)>,
    eni_boxes: Vec<(usize, BoundingBox)>,
    nat_gateway_boxes: Vec<(usize, BoundingBox)>,
    internet_gateway_box: BoundingBox,
    sources: Vec<PathSource>,
    blocked_paths: Vec<String>,
    /// The y coordinates of the five horizontal strips in which lines run. In order, the strips are below the load
    /// balancer, below the VPC's top edge, above the ENIs, below the ENIs, and between the subnet rows.
    horizontal_line_ys: [f64; 5],
    next_y: f64,
}

impl<'a> VpcDiagramBuilder<'a> {
    fn new(plan: &'a Plan, moment: &'a NetworkSnapshot) -> Self {
        let is_drawn = |zone: &ZoneId| {
            plan.cluster.zones[zone.index()].in_cluster
                || moment.servers.iter().any(|(at, _)| at == zone)
                || moment.balancer.contains(zone)
        };
        VpcDiagramBuilder {
            plan,
            network: &plan.cluster.network,
            snapshot: moment,
            zones: (0..plan.cluster.zones.len() as u8).map(ZoneId).filter(is_drawn).collect(),
            background_svg: String::new(),
            lines: Vec::new(),
            foreground_svg: String::new(),
            api_server_boxes: Vec::new(),
            load_balancer_boxes: Vec::new(),
            eni_boxes: Vec::new(),
            nat_gateway_boxes: Vec::new(),
            internet_gateway_box: BoundingBox::default(),
            sources: Vec::new(),
            blocked_paths: Vec::new(),
            horizontal_line_ys: [0.0; 5],
            next_y: 4.0,
        }
    }

    fn column_x_and_width(&self, zone: ZoneId) -> (f64, f64) {
        let width = (DIAGRAM_WIDTH - 16.0) / self.zones.len().max(1) as f64;
        let at = self.zones.iter().position(|known| *known == zone).unwrap_or(0);
        (8.0 + at as f64 * width, width)
    }

    fn draw_background_area(&mut self, class: &str, [x, y, width, height]: [f64; 4]) {
        let _ = write!(
            self.background_svg,
            "<rect class=\"{class}\" x=\"{x:.0}\" y=\"{y:.0}\" width=\"{width:.0}\" height=\"{height:.0}\" rx=\"4\"/>"
        );
    }

    /// Draws text truncated to `width` pixels, with the full text as a tooltip if it was shortened.
    fn draw_text(&mut self, class: &str, x: f64, y: f64, width: f64, text: &str) {
        let shown = truncate(text, (width / 6.1).max(3.0) as usize);
        let title = if shown == text { String::new() } else { format!("<title>{}</title>", escape_xml(text)) };
        let _ = write!(
            self.foreground_svg,
            "<text class=\"{class}\" x=\"{x:.0}\" y=\"{y:.0}\">{title}{}</text>",
            escape_xml(&shown)
        );
    }

    /// Draws a labeled box. A failed component is dashed and marked with a cross.
    fn draw_box(&mut self, class: &str, x: f64, y: f64, width: f64, text: &str, is_up: bool) -> BoundingBox {
        let class = if is_up { class.to_owned() } else { format!("{class} dead") };
        let _ = write!(
            self.foreground_svg,
            "<rect class=\"{class}\" x=\"{x:.0}\" y=\"{y:.0}\" width=\"{width:.0}\" height=\"{BOX_HEIGHT:.0}\" rx=\"3\"/>"
        );
        let text = if is_up { text.to_owned() } else { format!("✕ {text}") };
        self.draw_text("label", x + 6.0, y + 15.0, width - 10.0, &text);
        BoundingBox { left: x, right: x + width, top: y, bottom: y + BOX_HEIGHT }
    }

    /// Draws the AWS-managed API servers and load balancer addresses.
    fn draw_control_plane(&mut self) {
        let top = self.next_y;
        self.draw_background_area("owned", [2.0, top, DIAGRAM_WIDTH - 4.0, 112.0]);
        self.draw_text("title", 10.0, top + 15.0, 420.0, "Control plane (AWS-managed VPC)");
        for zone in self.zones.clone() {
            let (x, width) = self.column_x_and_width(zone);
            let name = zone_name(self.plan, zone).to_owned();
            let name = if self.snapshot.dark.contains(&zone) { format!("{name}: down") } else { name };
            self.draw_text("zone", x + 10.0, top + 31.0, width - 20.0, &name);
            let zone_servers: Vec<bool> =
                self.snapshot.servers.iter().filter(|(at, _)| *at == zone).map(|(_, is_up)| *is_up).collect();
            for (n, is_up) in zone_servers.iter().enumerate() {
                let box_width = (width - 20.0) / zone_servers.len() as f64;
                let bounds = self.draw_box(
                    "server",
                    x + 10.0 + n as f64 * box_width,
                    top + 40.0,
                    box_width - 4.0,
                    "API server",
                    *is_up,
                );
                if *is_up {
                    self.api_server_boxes.push((zone, bounds));
                }
            }
            if self.snapshot.balancer.contains(&zone) {
                let is_zone_down = self.snapshot.dark.contains(&zone);
                let bounds =
                    self.draw_box("balancer", x + 10.0, top + 82.0, width * 0.52, "NLB, public address", !is_zone_down);
                self.load_balancer_boxes.push((zone, bounds));
            }
        }
        self.next_y = top + 112.0 + 14.0;
        self.horizontal_line_ys[0] = top + 112.0 + 8.0;
    }

    /// Draws the clients on the internet and in connected networks.
    fn draw_external_clients(&mut self) {
        let top = self.next_y + 6.0;
        let clients = self.plan.clients.iter();
        let external_clients: Vec<_> =
            clients.filter(|client| !matches!(client.place, ClientLocation::Subnet { .. })).cloned().collect();
        let clients_per_row = ((DIAGRAM_WIDTH - 90.0) / (CLIENT_BOX_WIDTH + BOX_GAP)) as usize;
        for (n, client) in external_clients.iter().enumerate() {
            let (row, column) = (n / clients_per_row, n % clients_per_row);
            let (x, y) = (80.0 + column as f64 * (CLIENT_BOX_WIDTH + BOX_GAP), top + row as f64 * (BOX_HEIGHT + 10.0));
            let connected = matches!(client.place, ClientLocation::Connected { .. });
            let from = match &client.place {
                ClientLocation::Connected { network, .. } => {
                    self.network.connected.get(*network).map_or("?", |network| network.name.as_str())
                }
                _ => "internet",
            };
            let class = if connected { "client connected" } else { "client" };
            let at = self.draw_box(class, x, y, CLIENT_BOX_WIDTH, &format!("{} ({from})", client.name), true);
            self.add_path_source(&client.name, at, None, connected);
        }
        let rows = external_clients.len().div_ceil(clients_per_row).max(1);
        self.next_y = top + rows as f64 * (BOX_HEIGHT + 10.0) + 16.0;
    }

    fn add_path_source(&mut self, name: &str, at: BoundingBox, zone: Option<ZoneId>, connected: bool) {
        let is_from_source = |path: &&Path| path.from == name && path.flow == Flow::Endpoint;
        let paths: Vec<Path> = self.snapshot.paths.iter().filter(is_from_source).cloned().collect();
        self.sources.push(PathSource {
            name: name.to_owned(),
            bounds: at,
            zone,
            is_in_connected_network: connected,
            paths,
        });
    }

    /// Draws the VPC with its internet gateway, EKS ENIs and subnets.
    fn draw_vpc(&mut self) {
        let top = self.next_y;
        self.horizontal_line_ys[1] = top + 22.0;
        self.horizontal_line_ys[2] = top + 34.0;
        let strip = top + 42.0;
        self.horizontal_line_ys[3] = strip + BOX_HEIGHT + 8.0;
        for (n, interface) in self.snapshot.interfaces.iter().enumerate() {
            let (x, width) = self.column_x_and_width(interface.zone);
            let before = self.snapshot.interfaces[..n].iter().filter(|other| other.zone == interface.zone).count();
            let in_zone = self.snapshot.interfaces.iter().filter(|other| other.zone == interface.zone).count();
            let box_width = (width - 44.0) / in_zone as f64;
            let x = x + 22.0 + before as f64 * box_width;
            let text = format!("EKS ENI {}", interface.address);
            let bounds = self.draw_box("interface", x, strip, box_width - 4.0, &text, interface.works);
            self.eni_boxes.push((n, bounds));
        }
        let public = self.draw_subnet_row(true, self.horizontal_line_ys[3] + 10.0);
        self.horizontal_line_ys[4] = public + 7.0;
        let bottom = self.draw_subnet_row(false, public + 14.0);
        let endpoints: Vec<String> = self
            .network
            .vpc_endpoints
            .iter()
            .map(|service| match self.snapshot.endpoints_dead.contains(service) {
                true => format!("✕ {}", service.name()),
                false => service.name().to_owned(),
            })
            .collect();
        let endpoints = if endpoints.is_empty() { "none".to_owned() } else { endpoints.join(", ") };
        self.draw_text("small", 14.0, bottom + 14.0, DIAGRAM_WIDTH - 28.0, &format!("VPC endpoints: {endpoints}"));
        let height = bottom + 22.0 - top;
        let subnets = std::mem::take(&mut self.background_svg);
        self.draw_background_area("vpc", [2.0, top, DIAGRAM_WIDTH - 4.0, height]);
        self.background_svg.push_str(&subnets);
        for zone in self.zones.clone().iter().skip(1) {
            let (x, _) = self.column_x_and_width(*zone);
            let _ = write!(
                self.background_svg,
                "<line class=\"border\" x1=\"{x:.0}\" y1=\"{:.0}\" x2=\"{x:.0}\" y2=\"{:.0}\"/>",
                top + 38.0,
                bottom
            );
        }
        let (x, width) = self.zones.first().map_or((8.0, DIAGRAM_WIDTH), |zone| self.column_x_and_width(*zone));
        self.draw_text(
            "title",
            (x + width * 0.66 + 12.0).max(130.0),
            top + 15.0,
            500.0,
            &format!("VPC {}", self.network.cidr),
        );
        let gateways = if self.network.family == Family::IPv6 { "internet gateways" } else { "internet gateway" };
        self.internet_gateway_box = self.draw_box("gateway", 8.0, top - 11.0, 116.0, gateways, true);
        self.next_y = top + height + 6.0;
    }

    /// Draws the row of public or private subnets, and returns its bottom edge.
    fn draw_subnet_row(&mut self, public: bool, top: f64) -> f64 {
        let mut lowest = top;
        for zone in self.zones.clone() {
            let mut y = top;
            for subnet in 0..self.network.subnets.len() {
                let planned = &self.network.subnets[subnet];
                if planned.zone == zone && planned.public == public {
                    y = self.draw_subnet(subnet, y) + BOX_GAP;
                }
            }
            lowest = lowest.max(y - BOX_GAP);
        }
        lowest
    }

    fn draw_subnet(&mut self, index: usize, top: f64) -> f64 {
        let network = self.network;
        let subnet = &network.subnets[index];
        let (column, width) = self.column_x_and_width(subnet.zone);
        let (x, width) = (column + 20.0, width - 34.0);
        let kind = if subnet.public { "public" } else { "private" };
        self.draw_text("strong", x + 6.0, top + 14.0, width - 12.0, &format!("{kind} subnet {}", subnet.cidr));
        let free = self.snapshot.free_addresses.get(index).copied().unwrap_or_default();
        self.draw_text("small", x + 6.0, top + 27.0, width - 12.0, &format!("{free} free IP addresses"));
        let mut y = top + 33.0;
        for (nat, gateway) in network.nat_gateways.iter().enumerate() {
            let is_in_subnet = gateway.subnet.map_or(subnet.public && gateway.zone == subnet.zone, |at| at == index);
            if is_in_subnet {
                let is_up = self.snapshot.nat_lives.get(nat).copied().unwrap_or(true);
                let text = match is_unknown_address(gateway.address) {
                    true => "NAT gateway".to_owned(),
                    false => format!("NAT gateway {}", gateway.address),
                };
                let bounds = self.draw_box("gateway", x + 6.0, y, width - 12.0, &text, is_up);
                self.nat_gateway_boxes.push((nat, bounds));
                y += BOX_HEIGHT + BOX_GAP;
            }
        }
        y = self.draw_nodes_and_clients(index, [x + 6.0, y, width - 12.0]);
        self.draw_background_area(if subnet.public { "subnet public" } else { "subnet" }, [x, top, width, y - top]);
        y
    }

    /// Draws the nodes and clients in a subnet, and returns the bottom edge of the last one.
    fn draw_nodes_and_clients(&mut self, index: usize, [x, mut y, width]: [f64; 3]) -> f64 {
        let plan = self.plan;
        let zone = self.network.subnets[index].zone;
        let is_zone_down = self.snapshot.dark.contains(&zone);
        let groups: Vec<&str> = plan
            .cluster
            .node_groups
            .iter()
            .filter(|group| group.zones.iter().zip(&group.subnets).any(|(at, subnet)| *at == zone && *subnet == index))
            .map(|group| group.name.as_str())
            .collect();
        if !groups.is_empty() {
            let text = match groups.len() {
                1..=2 => format!("{} nodes", groups.join(", ")),
                many => format!("{many} node groups"),
            };
            let at = self.draw_box("nodes", x, y, width, &text, !is_zone_down);
            y += BOX_HEIGHT + BOX_GAP;
            let is_from_subnet = |path: &&Path| {
                let nodes = path.nodes.as_ref();
                nodes.is_some_and(|nodes| nodes.zone == zone && groups.contains(&nodes.group.as_str()))
            };
            let to_api = |path: &&Path| matches!(path.flow, Flow::Endpoint | Flow::Service);
            let paths: Vec<Path> = self.snapshot.paths.iter().filter(is_from_subnet).filter(to_api).cloned().collect();
            let name = format!("nodes in {}", zone_name(plan, zone));
            self.sources.push(PathSource { name, bounds: at, zone: Some(zone), is_in_connected_network: false, paths });
        }
        for client in &plan.clients {
            if matches!(&client.place, ClientLocation::Subnet { subnet, .. } if *subnet == index) {
                let at = self.draw_box("client", x, y, width, &client.name, !is_zone_down);
                self.add_path_source(&client.name, at, Some(zone), false);
                y += BOX_HEIGHT + BOX_GAP;
            }
        }
        y
    }

    /// Draws the paths from all sources to the API server.
    fn draw_paths(&mut self) {
        for source in std::mem::take(&mut self.sources) {
            for path in &source.paths {
                // A recorded hop has no field for its kind, so a hop through an EKS ENI is recognized by its name.
                match path.open {
                    true if path.way.iter().any(|hop| hop.name.contains("interface")) => {
                        self.draw_private_path(&source)
                    }
                    true => self.draw_public_path(&source, path),
                    false => self.draw_blocked_path(&source, path),
                }
            }
        }
    }

    fn draw_private_path(&mut self, source: &PathSource) {
        let working: Vec<(usize, BoundingBox)> =
            self.eni_boxes.iter().copied().filter(|(n, _)| self.snapshot.interfaces[*n].works).collect();
        for (n, bounds) in working {
            let to = bounds.left + (bounds.right - bounds.left) * 0.62;
            match source.zone {
                Some(zone) => {
                    let (x, width) = self.column_x_and_width(zone);
                    let lane = x + width - 7.0;
                    let (from, bus) = (source.bounds, self.horizontal_line_ys[3]);
                    self.add_line(
                        "private",
                        &[
                            (from.right, from.center_y()),
                            (lane, from.center_y()),
                            (lane, bus),
                            (to, bus),
                            (to, bounds.bottom),
                        ],
                    );
                }
                None => {
                    let (from, bus, to) = (source.bounds, self.horizontal_line_ys[2], bounds.left + 12.0);
                    self.add_line(
                        "private",
                        &[(from.center_x(), from.bottom), (from.center_x(), bus), (to, bus), (to, bounds.top)],
                    );
                }
            }
            self.draw_eni_to_server(n, (to, bounds.top));
        }
    }

    /// Draws the line from the top of an ENI to its API server, avoiding the load balancer's box.
    fn draw_eni_to_server(&mut self, interface: usize, (x, top): (f64, f64)) {
        let interface = &self.snapshot.interfaces[interface];
        let (column, width) = self.column_x_and_width(interface.zone);
        let lane = x.max(column + width * 0.66);
        let Some((anchor, server)) = self.nearest_running_server(interface.leads_to, lane) else { return };
        let (over, below) = (top - 2.0, server.bottom + 6.0);
        self.add_line(
            "private",
            &[(x, top), (x, over), (lane, over), (lane, below), (anchor, below), (anchor, server.bottom)],
        );
    }

    /// Finds the running API server in `zone` whose box is nearest to `x`. Returns the x coordinate at which a line
    /// should meet the box's bottom edge, and the box itself.
    fn nearest_running_server(&self, zone: ZoneId, x: f64) -> Option<(f64, BoundingBox)> {
        let zone_servers = self.api_server_boxes.iter().filter(|(at, _)| *at == zone);
        // Use `min` and `max` instead of `clamp`. With very many servers, a box is narrower than its two margins
        // together, and `clamp` would panic.
        let anchors = zone_servers.map(|(_, bounds)| (x.min(bounds.right - 8.0).max(bounds.left + 8.0), *bounds));
        anchors.min_by(|(one, _), (other, _)| (one - x).abs().total_cmp(&(other - x).abs()))
    }

    fn draw_public_path(&mut self, source: &PathSource, path: &Path) {
        let bus = self.horizontal_line_ys[0];
        match source.zone {
            Some(zone) => {
                self.draw_egress_path(source, zone, path);
                let x = self.internet_gateway_box.center_x();
                self.add_line("public", &[(x, self.internet_gateway_box.top), (x, bus)]);
            }
            None => {
                let from = source.bounds;
                self.add_line("public", &[(from.center_x(), from.top), (from.center_x(), bus)]);
            }
        }
        let start = if source.zone.is_some() { self.internet_gateway_box.center_x() } else { source.bounds.center_x() };
        for (zone, bounds) in self.load_balancer_boxes.clone() {
            if self.snapshot.dark.contains(&zone) {
                continue;
            }
            self.add_line("public", &[(start, bus), (bounds.center_x(), bus), (bounds.center_x(), bounds.bottom)]);
            let is_running = |server: &&(ZoneId, bool)| server.1;
            let near = self.snapshot.servers.iter().filter(is_running).find(|(at, _)| *at == zone);
            let Some((target, _)) = near.or_else(|| self.snapshot.servers.iter().find(is_running)) else { continue };
            let (x, width) = self.column_x_and_width(*target);
            let towards = if *target == zone { bounds.center_x() } else { x + width / 2.0 + 20.0 };
            if let Some((to, server)) = self.nearest_running_server(*target, towards) {
                let between = bounds.top - 9.0;
                self.add_line(
                    "public",
                    &[
                        (bounds.center_x(), bounds.top),
                        (bounds.center_x(), between),
                        (to, between),
                        (to, server.bottom),
                    ],
                );
            }
        }
    }

    /// Draws the egress path from a host in a subnet to the internet gateway. The line passes through a NAT gateway if
    /// the path uses one.
    fn draw_egress_path(&mut self, source: &PathSource, zone: ZoneId, path: &Path) {
        let (column, _) = self.column_x_and_width(zone);
        let (from, bus) = (source.bounds, self.horizontal_line_ys[1]);
        let gate = (self.internet_gateway_box.center_x(), self.internet_gateway_box.bottom);
        // A recorded hop has no field for its kind, so a NAT gateway is recognized by the hop's name.
        let nat = path.way.iter().find(|hop| hop.name.contains("NAT")).and_then(|hop| {
            let at = self.network.nat_gateways.iter().position(|nat| nat.address.to_string() == hop.address)?;
            let (_, bounds) = self.nat_gateway_boxes.iter().find(|(nat, _)| *nat == at)?;
            Some((hop.zone?, *bounds))
        });
        let Some((nat_zone, bounds)) = nat else {
            let lane = column + 14.0;
            return self.add_line(
                "public",
                &[(from.left, from.center_y()), (lane, from.center_y()), (lane, bus), (gate.0, bus), gate],
            );
        };
        let lane = column + 6.0;
        let low = bounds.bottom - 6.0;
        if nat_zone == zone {
            self.add_line(
                "public",
                &[(from.left, from.center_y()), (lane, from.center_y()), (lane, low), (bounds.left, low)],
            );
        } else {
            let (nat_lane, across) = (self.column_x_and_width(nat_zone).0 + 6.0, self.horizontal_line_ys[4]);
            self.add_line(
                "public",
                &[
                    (from.left, from.center_y()),
                    (lane, from.center_y()),
                    (lane, across),
                    (nat_lane, across),
                    (nat_lane, low),
                    (bounds.left, low),
                ],
            );
        }
        let (out, high) = (self.column_x_and_width(nat_zone).0 + 14.0, bounds.top + 6.0);
        self.add_line("public", &[(bounds.left, high), (out, high), (out, bus), (gate.0, bus), gate]);
    }

    /// Draws a blocked path as a short dashed line that starts at its source and ends in a number.
    fn draw_blocked_path(&mut self, source: &PathSource, path: &Path) {
        let origin = match path.flow {
            Flow::Service => format!("pods on {}", source.name),
            _ => source.name.clone(),
        };
        let text = format!("The API server is unreachable from {origin}: {}. Fix: {}", path.decided_by, path.opened_by);
        let number = match self.blocked_paths.iter().position(|known| *known == text) {
            Some(at) => at + 1,
            None => {
                self.blocked_paths.push(text);
                self.blocked_paths.len()
            }
        };
        let is_private = path.flow == Flow::Service || path.way.iter().any(|hop| hop.name.contains("interface"));
        let from = source.bounds;
        let (start, end) = match (source.zone, is_private) {
            (Some(zone), true) => {
                let (x, width) = self.column_x_and_width(zone);
                ((from.right, from.center_y()), (x + width - 7.0, from.center_y()))
            }
            (Some(zone), false) => {
                ((from.left, from.center_y()), (self.column_x_and_width(zone).0 + 8.0, from.center_y()))
            }
            (None, _) if source.is_in_connected_network => {
                ((from.center_x(), from.bottom), (from.center_x(), from.bottom + 9.0))
            }
            (None, _) => ((from.center_x(), from.top), (from.center_x(), from.top - 9.0)),
        };
        self.add_line("closed", &[start, end]);
        let (x, y) = end;
        let _ = write!(
            self.foreground_svg,
            "<circle class=\"number\" cx=\"{x:.0}\" cy=\"{y:.0}\" r=\"8\"/><text class=\"number\" x=\"{x:.0}\" y=\"{:.0}\">{number}</text>",
            y + 4.0
        );
    }

    /// Adds a polyline, unless an identical one exists.
    fn add_line(&mut self, class: &'static str, points: &[(f64, f64)]) {
        let points: Vec<String> = points.iter().map(|(x, y)| format!("{x:.0},{y:.0}")).collect();
        let line = (class, points.join(" "));
        if !self.lines.contains(&line) {
            self.lines.push(line);
        }
    }

    /// Renders all lines that were added with `class`, and gives them the CSS class `drawn_as`. To draw a double line,
    /// the caller renders it twice: first as a wide line, and then as a thin line in the background color.
    fn render_lines(&self, class: &str, drawn_as: &str) -> String {
        let lines = self.lines.iter().filter(|(line_class, _)| *line_class == class);
        lines.map(|(_, points)| format!("<polyline class=\"way {drawn_as}\" points=\"{points}\"/>")).collect()
    }

    fn finish(mut self) -> Drawing {
        let height = self.next_y + 26.0;
        let y = height - 10.0;
        let key = [
            ("public", 10.0, "path to the public endpoint"),
            ("private", 270.0, "private path, through an EKS ENI"),
            ("closed", 590.0, "blocked (see the list below)"),
        ];
        for (class, x, text) in key {
            self.add_line(class, &[(x, y - 4.0), (x + 34.0, y - 4.0)]);
            self.draw_text("small", x + 42.0, y, 300.0, text);
        }
        let kinds = [("public", "public"), ("private", "private"), ("private", "inner"), ("closed", "closed")];
        let lines = kinds.map(|(class, drawn_as)| self.render_lines(class, drawn_as));
        let svg = format!(
            "<svg class=\"vpc-drawing\" viewBox=\"0 0 {DIAGRAM_WIDTH:.0} {height:.0}\" role=\"img\" aria-label=\"The VPC and the network paths to the API endpoint\" xmlns=\"http://www.w3.org/2000/svg\">{}{}{}</svg>",
            self.background_svg,
            lines.concat(),
            self.foreground_svg
        );
        Drawing { svg, blocked_paths: self.blocked_paths }
    }
}
