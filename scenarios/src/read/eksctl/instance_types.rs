//! Resolves a node group's instance types. They come from `instanceType`, `instanceTypes`, `instancesDistribution`,
//! `instanceSelector`, or eksctl's default.

use super::findings::Findings;
use super::max_pods::MaxPods;
use super::raw_node_group::RawNodeGroup;
use crate::known::catalogue::{self, InstanceType, Reservations};
use crate::tables::table_builder::Table;
use crate::text::problem::did_you_mean;
use crate::text::yaml::{Entry, Node};
use sim_eks::plan::CapacityTypeMix;

/// eksctl's default instance type.
const DEFAULT_INSTANCE_TYPE: &str = "m5.large";

/// The instance types and purchase option of a node group.
pub(super) struct InstanceSelection {
    /// The instance types, with the preferred type first. The list is never empty.
    pub types: Vec<&'static InstanceType>,
    /// Whether the instances are On-Demand, Spot or a mix of both.
    pub purchase_option: PurchaseOption,
}

/// The purchase option of a group's instances.
#[derive(Clone, Copy)]
pub(super) enum PurchaseOption {
    OnDemand,
    Spot,
    Mixed(CapacityTypeMix),
}

impl InstanceSelection {
    /// Writes the instance types, how they are bought, and what differs from their usual allocatable resources.
    pub fn write(&self, max_pods: &MaxPods, reserved: Reservations, table: &mut Table) {
        let line = table.line();
        table.set_text_list("instance_types", line, self.types.iter().map(|it| it.name.to_owned()));
        table.set_flag("cheapest_spot_first", line, true);
        match self.purchase_option {
            PurchaseOption::OnDemand => {}
            PurchaseOption::Spot => _ = table.set_flag("spot", line, true),
            PurchaseOption::Mixed(CapacityTypeMix { base, percent }) => {
                table.set_integer("on_demand_base", line, base.into()).set_integer(
                    "on_demand_percent",
                    line,
                    percent.into(),
                );
            }
        }
        for each in &self.types {
            let (left, mut parts) = (each.allocatable_with(reserved), Vec::new());
            if left != each.allocatable(each.max_pods) {
                parts.push(format!("cpu={}m,memory={}Mi", left.milli_cpu, left.memory_mib));
            }
            if max_pods.is_independent_of_cni {
                parts.push(format!("pods={}", max_pods.configured.unwrap_or(each.max_pods)));
            }
            if !parts.is_empty() {
                table.set_in_subtable("allocatable", each.name, line, &parts.join(","));
            }
        }
    }
}

/// Reads the instance types of a group.
pub(super) fn read(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) -> InstanceSelection {
    check_conflicting_type_fields(group, findings);
    let distribution = group.get("instancesDistribution");
    let single = group.get("instanceType").filter(|entry| entry.node.text() != Some("mixed"));
    let list = group.get("instanceTypes").map(|entry| (entry, group.path("instanceTypes")));
    let mixed = distribution.and_then(|entry| entry.node.get("instanceTypes"));
    let mixed = mixed.map(|entry| (entry, format!("{}.instanceTypes", group.path("instancesDistribution"))));
    let named = single.and_then(|entry| resolve_instance_type(&entry.node, &group.path("instanceType"), findings));
    let listed =
        [list, mixed].into_iter().flatten().map(|(entry, path)| resolve_instance_types(entry, &path, findings));
    let mut types: Vec<_> = listed.flatten().chain(named).collect();
    if types.is_empty() {
        types.push(
            resolve_selector(group, findings)
                .unwrap_or_else(|| default_instance_type(group, single.is_some(), findings)),
        );
    }
    for instance in types.iter().filter(|instance_type| !instance_type.size_documented) {
        let text = format!(
            "{}: its {} vCPU and {} MiB are not from a published specification",
            instance.name, instance.vcpu, instance.memory_mib
        );
        findings.note_applied_default(group.node.line, group.path("instanceType"), text);
    }
    InstanceSelection { types, purchase_option: read_purchase_option(group, distribution, findings) }
}

/// Reports an error if `instanceType` is set together with another field that chooses instance types. eksctl rejects
/// this too.
fn check_conflicting_type_fields(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) {
    let Some(single) = group.get("instanceType") else { return };
    if single.node.text() == Some("mixed") {
        return;
    }
    for other in ["instanceTypes", "instancesDistribution", "instanceSelector"] {
        let Some(entry) = group.get(other) else { continue };
        if entry.node.entries().is_empty() && entry.node.items().count() == 0 {
            continue;
        }
        let problem = format!("cannot be set together with {other}; remove one of them");
        findings.add_error(single.line, group.path("instanceType"), problem);
    }
}

/// Looks up an instance type. An unknown name is reported as an error, with the most similar name as a suggestion.
fn resolve_instance_type(node: &Node, path: &str, findings: &mut Findings<'_>) -> Option<&'static InstanceType> {
    let name = node.text()?;
    if findings.is_at_error_limit() {
        return None;
    }
    let found = catalogue::instance_type(name);
    if found.is_none() {
        let problem = format!(
            "the instance type {name} is not in the catalog of {}{}",
            catalogue::SNAPSHOT,
            unknown_type_hint(name)
        );
        findings.add_error(node.line, path, problem);
    }
    found
}

/// Returns the hint for an unknown instance type. The hint suggests the most similar name, preferably one of the same
/// category (`p` in `p2.xlarge`). If no name is similar, the hint lists the sizes of the instance family.
fn unknown_type_hint(name: &str) -> String {
    let category_of =
        |name: &str| name.chars().take_while(char::is_ascii_alphabetic).collect::<String>().to_ascii_lowercase();
    let category = category_of(name);
    let hint = did_you_mean(
        name,
        catalogue::instance_type_names().filter(|instance_type| category_of(instance_type) == category),
    );
    let hint = if hint.is_empty() { did_you_mean(name, catalogue::instance_type_names()) } else { hint };
    if !hint.is_empty() {
        return hint;
    }
    let family = name.split('.').next().unwrap_or_default().to_ascii_lowercase();
    let is_in_family = |instance_type: &&str| instance_type.split_once('.').is_some_and(|(prefix, _)| prefix == family);
    let sizes: Vec<&str> = catalogue::instance_type_names().filter(is_in_family).collect();
    match sizes.is_empty() {
        true => "; expected a name such as m5.large".to_owned(),
        false => format!("; the {family} sizes are {}", sizes.join(", ")),
    }
}

/// Resolves a list of instance types and removes duplicates. All types must be in the catalog and have the same CPU
/// architecture.
fn resolve_instance_types(entry: &Entry, path: &str, findings: &mut Findings<'_>) -> Vec<&'static InstanceType> {
    let mut types: Vec<&'static InstanceType> = Vec::new();
    for (index, item) in entry.node.items() {
        let path = format!("{path}[{index}]");
        let Some(found) = resolve_instance_type(item, &path, findings) else { continue };
        let first = *types.first().unwrap_or(&found);
        if first.arm != found.arm {
            let problem = format!("{} has a different CPU architecture than {}", found.name, first.name);
            findings.add_error(item.line, path, problem);
        } else if types.iter().all(|known| known.name != found.name) {
            types.push(found);
        }
    }
    types
}

/// Resolves an `instanceSelector` to the cheapest type with the requested vCPUs and memory.
fn resolve_selector(group: &RawNodeGroup<'_>, findings: &mut Findings<'_>) -> Option<&'static InstanceType> {
    let entry = group.get("instanceSelector")?;
    let selector = &entry.node;
    let vcpu = selector.get("vCPUs").and_then(|vcpu| vcpu.node.integer());
    let memory_mib = selector.get("memory").and_then(|memory| memory.node.text()).and_then(parse_memory_mib);
    let arm = selector.get("cpuArchitecture").and_then(|arch| arch.node.text()) == Some("arm64");
    let requires_accelerator =
        |field: &str| selector.get(field).and_then(|count| count.node.integer()).is_some_and(|count| count > 0);
    let fits = |instance_type: &&InstanceType| {
        vcpu.is_none_or(|vcpu| i64::from(instance_type.vcpu) == vcpu)
            && memory_mib.is_none_or(|memory| instance_type.memory_mib == memory)
            && instance_type.arm == Some(arm)
    };
    let is_unresolvable = vcpu.is_none() && memory_mib.is_none()
        || requires_accelerator("gpus")
        || requires_accelerator("neuron_devices");
    let candidates =
        catalogue::instance_types().iter().filter(fits).filter(|instance_type| hourly_price(instance_type).is_finite());
    let found =
        if is_unresolvable { None } else { candidates.min_by(|a, b| hourly_price(a).total_cmp(&hourly_price(b))) };
    let path = group.path("instanceSelector");
    match found {
        Some(found) => {
            let text = format!(
                "{} (the cheapest type with these vCPUs and memory, whereas eksctl uses all matching types)",
                found.name
            );
            findings.note_applied_default(entry.line, path, text);
        }
        None => {
            let text = format!(
                "{DEFAULT_INSTANCE_TYPE} is assumed, because ekssim's instance catalog cannot resolve this selector"
            );
            findings.note_applied_default(entry.line, path, text);
            return catalogue::instance_type(DEFAULT_INSTANCE_TYPE);
        }
    }
    found
}

/// Parses an instance selector's memory as MiB: `4`, `4GiB` or `512 MiB`. The default unit is GiB.
fn parse_memory_mib(text: &str) -> Option<u64> {
    let lower = text.trim().to_ascii_lowercase();
    let digits = lower.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(lower.len());
    let (number, unit) = lower.split_at(digits);
    let scale = match unit.trim() {
        "" | "g" | "gb" | "gib" => 1024.0,
        "m" | "mb" | "mib" => 1.0,
        "t" | "tb" | "tib" => 1024.0 * 1024.0,
        _ => return None,
    };
    let mib = number.parse::<f64>().ok()? * scale;
    (0.0..1e9).contains(&mib).then_some(mib as u64)
}

fn hourly_price(instance_type: &InstanceType) -> f64 {
    instance_type.usd_per_hour_us_east_1.unwrap_or(f64::INFINITY)
}

fn default_instance_type(
    group: &RawNodeGroup<'_>,
    has_invalid_type: bool,
    findings: &mut Findings<'_>,
) -> &'static InstanceType {
    // If the file names an invalid type, that was already reported as an error. A note about the default type would
    // then be confusing.
    if !has_invalid_type {
        let text = match group.get("launchTemplate") {
            Some(_) => format!("{DEFAULT_INSTANCE_TYPE} is assumed, because the launch template is not in the file"),
            None => format!("{DEFAULT_INSTANCE_TYPE} (eksctl's default)"),
        };
        findings.note_applied_default(group.node.line, group.path("instanceType"), text);
    }
    catalogue::instance_type(DEFAULT_INSTANCE_TYPE).expect("the catalogue holds eksctl's default")
}

/// Reads a group's purchase option.
fn read_purchase_option(
    group: &RawNodeGroup<'_>,
    distribution: Option<&Entry>,
    findings: &mut Findings<'_>,
) -> PurchaseOption {
    if group.managed {
        let spot = group.get("spot").and_then(|entry| entry.node.boolean()) == Some(true);
        return if spot { PurchaseOption::Spot } else { PurchaseOption::OnDemand };
    }
    let Some(distribution) = distribution else { return PurchaseOption::OnDemand };
    let path = group.path("instancesDistribution");
    let mut bounded = |field: &str, max: i64, default: i64| {
        let Some(entry) = distribution.node.get(field) else { return default };
        let Some(value) = entry.node.integer() else { return default };
        if !(0..=max).contains(&value) {
            findings.add_error(entry.line, format!("{path}.{field}"), format!("expected 0 to {max}, found {value}"));
        }
        value
    };
    let base = bounded("onDemandBaseCapacity", 100_000, 0);
    match (base, bounded("onDemandPercentageAboveBaseCapacity", 100, 100)) {
        (0, 0) => PurchaseOption::Spot,
        (_, 100) => PurchaseOption::OnDemand,
        (base, percent) => PurchaseOption::Mixed(CapacityTypeMix { base: base as u32, percent: percent as u32 }),
    }
}
