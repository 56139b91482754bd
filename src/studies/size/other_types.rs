//! Names an instance type on which the pods would cost clearly less. Arithmetic finds it, and `--types` tests it.

use super::capacity_check::CapacityCheck;
use super::groups::EquallySizedGroups;
use super::size_sequence::has_zone_failure;
use crate::studies::shared::survivors::zone_count;
use reports::Cell;
use reports::answer::Entry;
use reports::results::short_answer::Place;
use reports::results::study_result::label::Label;
use scenarios::catalogue::{InstanceType, instance_type, instance_types};
use serde_json::{Value, json};
use sim_eks::Model;
use sim_kernel::CompactSort;
use sim_study::Findings;

/// The share of the monthly cost that another type must save.
const SAVING_MIN: f64 = 0.1;
/// The number of types for which the pods are packed onto nodes.
const SHORTLIST_LENGTH: usize = 3;
/// The millicores, MiB and pod slots of a node that the first estimate leaves to the system. The values are assumptions.
const RESERVED: [f64; 3] = [300.0, 1200.0, 3.0];

/// The cluster with another instance type in its most expensive node groups.
pub(super) struct OtherType {
    pub name: &'static str,
    pub nodes: u32,
    /// The list price of all node groups, in US dollars an hour.
    pub usd_an_hour: f64,
    /// The arguments that test it.
    pub flags: String,
}

/// Returns the list price of the node groups at these sizes, in US dollars an hour.
pub(super) fn hourly_price(model: &Model, nodes: impl Iterator<Item = u32>) -> f64 {
    let groups = model.cluster.node_groups.iter().zip(nodes).filter(|(_, nodes)| *nodes > 0);
    groups.map(|(group, nodes)| f64::from(nodes) * model.price_of(group.preferred())).sum()
}

/// Returns the types that look cheapest for the pods that fit `set`. They are general-purpose, compute-optimized or
/// memory-optimized, and have the processor architecture and at least the generation of today's type.
pub(super) fn shortlist(check: &CapacityCheck<'_>, set: &EquallySizedGroups) -> Vec<&'static str> {
    let (model, capacity) = (check.model, &check.capacity);
    let group = &model.cluster.node_groups[set[0]];
    let own = instance_type(&group.preferred().instance_type).filter(|_| group.offerings.iter().all(|it| !it.spot));
    let Some((own, own_generation)) = own.and_then(|it| Some((it, plain_generation(it.name)?))) else {
        return Vec::new();
    };
    let fitting =
        capacity.pods.iter().filter(|pods| pods.fits.iter().any(|kind| set.contains(&capacity.nodes[*kind].group)));
    let pods = Vec::from_iter(fitting.filter(|pods| pods.replicas > 0));
    let zones = if has_zone_failure(model) { zone_count(model).max(2) } else { u32::MAX };
    let estimate = |other: &InstanceType| {
        let size = [f64::from(other.vcpu) * 1e3, other.memory_mib as f64, f64::from(other.max_pods)];
        let mut nodes = [0.0_f64; 3];
        for pods in &pods {
            for (at, need) in [pods.needs[0], pods.needs[1], 1].into_iter().enumerate().filter(|(_, need)| *need > 0) {
                let per_node = Some(((size[at] - RESERVED[at]) / need as f64).floor()).filter(|it| *it >= 1.0)?;
                nodes[at] += f64::from(pods.replicas) / per_node;
            }
        }
        let needed = nodes.into_iter().fold(1.0, f64::max).ceil() as u32;
        Some(
            f64::from(needed + if zones == u32::MAX { 0 } else { needed.div_ceil(zones - 1) })
                * other.usd_per_hour_us_east_1?,
        )
    };
    let is_alternative = |other: &&InstanceType| {
        other.name != own.name && other.arm == own.arm && plain_generation(other.name) >= Some(own_generation)
    };
    let mut priced =
        Vec::from_iter(instance_types().iter().filter(is_alternative).filter_map(|it| Some((estimate(it)?, it.name))));
    priced.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
    priced.into_iter().take(SHORTLIST_LENGTH).map(|(_, name)| name).collect()
}

/// Returns the generation of a type of the m, c or r family that has no local disks or other extras.
fn plain_generation(name: &str) -> Option<u32> {
    let (family, _) = name.split_once('.')?;
    family.strip_prefix(['m', 'c', 'r'])?.trim_end_matches(['a', 'g', 'i']).parse().ok()
}

impl OtherType {
    /// Returns the sentence and the JSON, if the type saves enough against the chosen size with its `findings`.
    pub fn describe(&self, chosen: &Model, findings: &Findings) -> Option<(Entry, Value)> {
        let of_chosen = hourly_price(chosen, chosen.cluster.node_groups.iter().map(|group| group.desired));
        let cost = |metric| Cell::measured(findings, metric).value.unwrap_or(0.0);
        let of_instances = cost("cost.month.instances.on_demand") + cost("cost.month.instances.spot");
        let saving = of_instances * (1.0 - self.usd_an_hour / of_chosen);
        (saving > SAVING_MIN * reports::month(findings)?).then_some(())?;
        let (name, nodes, usd) = (self.name, self.nodes, Cell::usd(saving).text);
        let text = format!("By arithmetic, {nodes} × {name} would save {usd} a month. Test that with {}", self.flags);
        let fields = json!({ "instance_type": name, "nodes": nodes, "saves_usd_a_month": saving.round() });
        Some((Label::Question.entry(text).placed(Place::Answer), fields))
    }
}
