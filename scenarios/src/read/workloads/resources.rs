//! The requests and limits of a container or pod.

use super::buffered_diagnostics::BufferedDiagnostics;
use super::field_cursor::FieldCursor;
use crate::text::quantity::show_cpu;
use crate::text::typed_quantity::{MemoryRole, check_memory, show_checked_bytes};
use sim_kernel::SortedMap;

/// The extended resource that a scenario calls `gpus`.
pub(super) const GPU_RESOURCE: &str = "nvidia.com/gpu";

const MIB: u64 = 1 << 20;

/// Quantities by resource name, in thousandths: millicores, or thousandths of a byte.
pub(super) type ResourceList = SortedMap<String, u128>;

/// The `resources` of a container or pod.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Resources {
    pub requests: ResourceList,
    pub limits: ResourceList,
}

impl Resources {
    /// Reads the `resources` field. A missing request defaults to the limit, as in upstream's `SetDefaults_Pod`.
    pub fn read(owner: FieldCursor<'_>, remarks: &mut BufferedDiagnostics) -> Resources {
        let mut read = Resources::read_without_defaults(owner, remarks);
        fill_defaults(&mut read.requests, &read.limits);
        read
    }

    /// Reads the `resources` field as it is written. A missing request is not filled in from the limit.
    pub fn read_without_defaults(owner: FieldCursor<'_>, remarks: &mut BufferedDiagnostics) -> Resources {
        let (requests, limits) = (owner.at("resources.requests"), owner.at("resources.limits"));
        let read = Resources {
            requests: read_resource_list(requests, remarks),
            limits: read_checked_amounts(limits, MemoryRole::Limit, remarks),
        };
        // A request must not exceed its limit, as in the API server's `validateResourceRequirements`.
        for (resource, limit) in &read.limits {
            if read.requests.get(resource).is_some_and(|request| request > limit)
                && let Some(request) = requests.and_then(|requests| requests.get(resource))
            {
                request.reject(&format!("at most the limit of {}", format_quantity(resource, *limit)));
            }
        }
        read
    }
}

/// The total requests of one pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct PodRequests {
    pub milli_cpu: u64,
    /// The memory request, in bytes.
    pub memory_bytes: u64,
    /// The memory usage of the whole pod, in bytes, at which the main container is OOM-killed. It assumes that the
    /// other containers use exactly their requests.
    pub oom_threshold_bytes: Option<u64>,
}

/// Copies each entry of `defaults` to `amounts`, unless `amounts` already has a value for that resource.
pub(super) fn fill_defaults(amounts: &mut ResourceList, defaults: &ResourceList) {
    for (resource, amount) in defaults {
        amounts.entry(resource.clone()).or_insert(*amount);
    }
}

/// Reads a mapping of resource names to requests.
pub(super) fn read_resource_list(list: Option<FieldCursor<'_>>, remarks: &mut BufferedDiagnostics) -> ResourceList {
    read_checked_amounts(list, MemoryRole::Request, remarks)
}

fn read_checked_amounts(
    list: Option<FieldCursor<'_>>,
    role: MemoryRole,
    remarks: &mut BufferedDiagnostics,
) -> ResourceList {
    let read = read_amounts(list);
    if let Some(memory) = list.and_then(|list| list.get("memory"))
        && let Some((kind, problem)) = check_memory(memory.node.text().unwrap_or_default(), role)
    {
        remarks.warn(kind, memory.line(), format!("memory: {problem}"));
    }
    read
}

/// Reads a mapping of resource names to quantities that may be of any size.
pub(super) fn read_amounts(list: Option<FieldCursor<'_>>) -> ResourceList {
    let mut read = ResourceList::new();
    for (resource, value) in list.into_iter().flat_map(FieldCursor::entries) {
        if let Some(thousandths) = value.quantity("") {
            read.insert(resource.to_owned(), thousandths);
        }
    }
    read
}

/// Converts a quantity in milli-units to the unit that a scenario uses. CPU stays in millicores. Any other resource is
/// rounded up to whole bytes or whole units.
pub(super) fn to_scenario_units(resource: &str, thousandths: u128) -> u64 {
    let units = if resource == "cpu" { thousandths } else { thousandths.div_ceil(1_000) };
    u64::try_from(units).unwrap_or(u64::MAX)
}

/// Formats a quantity in milli-units for a scenario, such as `250m` for CPU or `64Mi` for memory.
pub(super) fn format_quantity(resource: &str, thousandths: u128) -> String {
    let units = to_scenario_units(resource, thousandths);
    match resource {
        "cpu" => show_cpu(units),
        _ if resource.contains('/') => units.to_string(),
        _ => format_bytes(units),
    }
}

/// Formats bytes exactly, with the unit that gives the shortest text.
pub(super) fn format_bytes(bytes: u64) -> String {
    const UNITS: [(&str, u64); 8] = [
        ("Ti", MIB << 20),
        ("Gi", MIB << 10),
        ("Mi", MIB),
        ("T", 1_000_000_000_000),
        ("G", 1_000_000_000),
        ("M", 1_000_000),
        ("Ki", 1 << 10),
        ("k", 1_000),
    ];
    if (1..MIB).contains(&bytes) {
        return show_checked_bytes(bytes);
    }
    let whole = UNITS.iter().filter(|(_, unit)| bytes > 0 && bytes.is_multiple_of(*unit));
    let shown = whole.map(|(suffix, unit)| format!("{}{suffix}", bytes / unit)).min_by_key(String::len);
    shown.unwrap_or_else(|| bytes.to_string())
}
