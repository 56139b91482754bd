//! Resolves the zones of load balancers and of their targets. The model stores them only if they are fewer than the
//! cluster's.
//!
//! A zone that the cluster does not use is left out, because the load balancer has no targets there.

use super::tables;
use super::target_directory::{NameIndex, TargetDirectory};
use crate::resolve::scenario::cluster::{cluster_zone_ids, cluster_zone_names};
use crate::resolve::scenario::dependencies::find_zone;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, InstanceZone, LoadBalancerSettings};
use sim_eks::plan::traffic::{LoadBalancer, LoadBalancerKind, TargetType};
use sim_eks::plan::{Cluster, ZoneId};
use sim_eks::spec::Spec;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// The real load balancer of a `[[load_balancers]]` table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Owner<'a> {
    Group(&'a str),
    /// A load balancer of its own, by the table's index.
    Dedicated(usize),
}

/// What the input says about the subnets of one load balancer, which the members of an IngressGroup share.
#[derive(Default)]
struct Subnets {
    /// The listed zones that the cluster uses.
    known: SortedSet<ZoneId>,
    /// The listed zones that the cluster does not use.
    others: SortedSet<String>,
    count: usize,
    /// The zones to assume first, because the targets are limited to them.
    preferred: SortedSet<ZoneId>,
    /// The file and line of the first key; `None` if there is none.
    place: Option<String>,
}

/// Returns the key of a load balancer in `objects.traffic.load_balancers`. Its `server` is an index of `directory`.
pub(super) fn settings_key(balancer: &LoadBalancer, directory: &TargetDirectory, model: &Model) -> Option<String> {
    model.load_balancer_key(*directory.workloads_of(balancer.server).first()?, &balancer.name)
}

/// Stores the zones of all load balancers in the model, whether or not they get stated traffic.
pub(super) fn resolve(
    file: &Fields,
    (names, balancers): (&NameIndex, &[LoadBalancer]),
    directory: &TargetDirectory,
    model: &mut Model,
    errors: &mut Errors,
) {
    let all_zones = cluster_zone_ids(&model.cluster);
    let mut subnets_by_owner: SortedMap<Owner<'_>, Subnets> = SortedMap::new();
    let mut members = Vec::new();
    for fields in tables(file, "load_balancers") {
        let Some((namespace, name)) = fields.text("namespace").zip(fields.text("name")) else { continue };
        let Some(&index) = names.find(&format!("{namespace}/{name}"), None).first() else { continue };
        let balancer = &balancers[index];
        let (mut target_zones, _) = read_zones(fields, "target_zones", &model.cluster, errors);
        if balancer.targets() == TargetType::Ip || target_zones.len() == all_zones.len() {
            target_zones.clear();
        }
        let owner = balancer.group.as_deref().map_or(Owner::Dedicated(index), Owner::Group);
        let subnets = subnets_by_owner.entry(owner).or_default();
        subnets.read(fields, &model.cluster, errors);
        subnets.preferred.extend(target_zones.iter().copied().chain(selected_zones(balancer, directory, model)));
        members.push((fields, balancer, owner, target_zones));
    }
    let mut warned = SortedSet::new();
    for (fields, balancer, owner, target_zones) in members {
        let subnets = &subnets_by_owner[&owner];
        let zones = subnets.zones(&model.cluster);
        let mut warn = |kind, model: &mut Model, place: String, text: String| {
            if warned.insert((owner, text.clone())) {
                model.diagnostics.push(Diagnostic::new(kind, place, balancer.title(), text));
            }
        };
        if can_have_empty_zone(balancer, zones.len(), directory, model) {
            let text = "cross-zone load balancing is off, so requests that enter a zone without targets can get HTTP 503, \
                        which is not simulated. Turn it on, or keep pods in every zone";
            warn(
                DiagnosticKind::UnsimulatedHarm,
                model,
                errors.format_position(fields.line_of("cross_zone")),
                text.to_owned(),
            );
        }
        let mut settings = LoadBalancerSettings::default();
        if !target_zones.is_empty() {
            settings.source = errors.format_position(fields.line_of("target_zones"));
            settings.target_zones = target_zones.into_iter().collect();
            let names = zone_names(&settings.target_zones, &model.cluster);
            warn(
                DiagnosticKind::SingleZone,
                model,
                settings.source.clone(),
                format!("only the nodes in {names} are its targets"),
            );
        }
        if zones.len() < all_zones.len() {
            settings.source = subnets.place.clone().unwrap_or_default();
            if let Some(text) = subnets.warning(&zones, &model.cluster) {
                warn(DiagnosticKind::SingleZone, model, settings.source.clone(), text);
            }
            settings.zones = zones;
        }
        if settings.limits_zones() {
            let key = settings_key(balancer, directory, model);
            model.objects.traffic.load_balancers.extend(key.map(|key| (key, settings)));
        }
    }
}

impl Subnets {
    fn read(&mut self, fields: &Fields, cluster: &Cluster, errors: &mut Errors) {
        let (known, others) = read_zones(fields, "zones", cluster, errors);
        self.known.extend(known);
        self.others.extend(others);
        self.count = self.count.max(fields.count("zone_count").map_or(0, |count| *count as usize));
        if let Some(key) = ["zones", "zone_count"].into_iter().find(|key| fields.has(key)) {
            self.place.get_or_insert_with(|| errors.format_position(fields.line_of(key)));
        }
    }

    /// Returns the known zones and the assumed ones. If the cluster has none of the listed zones, they probably belong
    /// to another cluster than the simulated one, so only their number counts.
    fn zones(&self, cluster: &Cluster) -> Vec<ZoneId> {
        let count = match self.known.is_empty() {
            true => self.count.max(self.others.len()),
            false => self.count.saturating_sub(self.others.len()).max(self.known.len()),
        };
        let mut zones = cluster_zone_ids(cluster);
        if count > 0 {
            let has_nodes = |zone: &ZoneId| cluster.node_groups.iter().any(|group| group.zones.contains(zone));
            zones.compact_sort_by_key(|it| {
                (!self.known.contains(it), !self.preferred.contains(it), !has_nodes(it), *it)
            });
            zones.truncate(count);
            zones.compact_sort();
        }
        zones
    }

    /// Returns the warning for a load balancer whose `zones` are fewer than the cluster's, if it needs one.
    fn warning(&self, zones: &[ZoneId], cluster: &Cluster) -> Option<String> {
        let names = zone_names(zones, cluster);
        if zones.len() > self.known.len() {
            return Some(format!(
                "it has subnets in only {} of the cluster's {} zones, assumed to be {names}. Pods in other zones get no \
                 requests. Add the output of aws ec2 describe-subnets, or set load_balancers.NAME.zones",
                zones.len(),
                cluster_zone_ids(cluster).len()
            ));
        }
        (zones.len() == 1).then(|| {
            format!("it reaches only targets in {names}, and fails with that zone. Add subnets in other zones")
        })
    }
}

/// Reads a list of zones. Returns those that the cluster uses, and the names of the others.
fn read_zones(
    fields: &Fields,
    key: &str,
    cluster: &Cluster,
    errors: &mut Errors,
) -> (SortedSet<ZoneId>, SortedSet<String>) {
    let (mut known, mut others) = (SortedSet::new(), SortedSet::new());
    for (index, item) in fields.texts(key).into_iter().flatten().enumerate() {
        match find_zone(&item.text, cluster) {
            Some(InstanceZone::Planned(zone)) if cluster.zones[zone.index()].in_cluster => _ = known.insert(zone),
            Some(_) => _ = others.insert(item.text.clone()),
            None => {
                let problem = format!(
                    "unknown zone {}; the cluster's zones are {}",
                    quoted(&item.text),
                    cluster_zone_names(cluster)
                );
                errors.add(item.line, format!("{}[{index}]", fields.key_path(key)), problem);
            }
        }
    }
    (known, others)
}

/// Returns the zones that the node selectors of a load balancer's backends name.
fn selected_zones(balancer: &LoadBalancer, directory: &TargetDirectory, model: &Model) -> Vec<ZoneId> {
    let workloads = directory.workloads_of(balancer.server).into_iter().filter_map(|it| model.deployments.get(it));
    let labels = workloads.flat_map(|workload| &workload.node_selector).filter(|(key, _)| key.ends_with("/zone"));
    labels.filter_map(|(_, zone)| model.cluster.zone(zone)).collect()
}

/// Returns whether an ALB without cross-zone load balancing can have a zone without pods. The simulation takes such a
/// zone out of DNS, but the ALB user guide ("Cross-zone load balancing for target groups") warns of errors there.
fn can_have_empty_zone(balancer: &LoadBalancer, zones: usize, directory: &TargetDirectory, model: &Model) -> bool {
    let is_in_all_zones = |index: usize| {
        let replicas = model.deployments.get(index).map(|workload| workload.replicas);
        let zones = cluster_zone_ids(&model.cluster).len();
        replicas
            .and_then(|it| Spec::of(model).workload(index).spread_constraint_requiring_all_zones(it, zones))
            .is_some()
    };
    (balancer.kind, balancer.cross_zone) == (LoadBalancerKind::Alb, Some(false))
        && zones > 1
        && !directory.workloads_of(balancer.server).into_iter().any(is_in_all_zones)
}

fn zone_names(zones: &[ZoneId], cluster: &Cluster) -> String {
    zones.iter().map(|zone| cluster.zones[zone.index()].name.as_str()).collect::<Vec<_>>().join(", ")
}
