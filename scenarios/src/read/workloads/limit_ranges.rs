//! Imports LimitRanges, and applies them to pods as the LimitRanger admission plugin does.

use super::buffered_diagnostics::BufferedDiagnostics;
use super::containers::Containers;
use super::field_cursor::FieldCursor;
use super::resources::{ResourceList, Resources, fill_defaults, format_quantity, read_amounts, read_resource_list};
use sim_kernel::SortedMap;

/// The entries of all LimitRanges, by namespace and name.
#[derive(Debug, Default)]
pub(super) struct LimitRanges(SortedMap<String, SortedMap<String, Vec<LimitRangeItem>>>);

/// An entry of `spec.limits`.
#[derive(Debug)]
struct LimitRangeItem {
    is_pod_level: bool,
    defaults: Resources,
    min: ResourceList,
    max: ResourceList,
    max_limit_request_ratio: ResourceList,
}

impl LimitRanges {
    /// Imports a LimitRange.
    pub fn import_object(
        &mut self,
        namespace: &str,
        name: &str,
        object: FieldCursor<'_>,
        remarks: &mut BufferedDiagnostics,
    ) {
        let entries = object.items("spec.limits").filter_map(|entry| LimitRangeItem::read(entry, remarks)).collect();
        self.0.entry(namespace.to_owned()).or_default().insert(name.to_owned(), entries);
    }

    /// Applies the default requests and limits of a namespace's LimitRanges to `containers`. Returns the reason if the
    /// API server would reject the pod.
    pub fn apply_defaults_and_validate(&self, namespace: &str, containers: &mut Containers) -> Option<String> {
        let ranges = self.0.get(namespace)?;
        for limits in ranges.values().flatten().filter(|limits| !limits.is_pod_level) {
            for container in &mut containers.all {
                fill_defaults(&mut container.resources.limits, &limits.defaults.limits);
                fill_defaults(&mut container.resources.requests, &limits.defaults.requests);
            }
        }
        for (name, entries) in ranges {
            if let Some(why) = entries.iter().find_map(|limits| limits.find_pod_violation(containers)) {
                return Some(format!("the LimitRange {name} rejects its pods: {why}"));
            }
        }
        None
    }
}

impl LimitRangeItem {
    fn read(entry: FieldCursor<'_>, remarks: &mut BufferedDiagnostics) -> Option<LimitRangeItem> {
        let kind = entry.text("type").filter(|kind| ["Container", "Pod"].contains(kind))?;
        let mut read = |field| read_resource_list(entry.get(field), remarks);
        let mut defaults = Resources { requests: read("defaultRequest"), limits: read("default") };
        let max = read("max");
        // A tiny minimum allows everything, and a ratio is no amount of memory.
        let [min, max_ratio] = ["min", "maxLimitRequestRatio"].map(|field| read_amounts(entry.get(field)));
        // Fill in defaults as upstream's `SetDefaults_LimitRangeItem` does.
        fill_defaults(&mut defaults.limits, &max);
        fill_defaults(&mut defaults.requests, &defaults.limits);
        fill_defaults(&mut defaults.requests, &min);
        Some(LimitRangeItem { is_pod_level: kind == "Pod", defaults, min, max, max_limit_request_ratio: max_ratio })
    }

    fn find_pod_violation(&self, containers: &Containers) -> Option<String> {
        if !self.is_pod_level {
            return containers.all.iter().find_map(|container| {
                self.find_resource_violation(&container.resources)
                    .map(|why| format!("the container {} has {why}", container.name))
            });
        }
        let mut totals = Resources::default();
        for resource in self.min.keys().chain(self.max.keys()).chain(self.max_limit_request_ratio.keys()) {
            totals.requests.insert(resource.clone(), containers.total_request(resource));
            let limits =
                containers.long_running().filter_map(|container| container.resources.limits.get(resource).copied());
            totals.limits.extend(limits.reduce(u128::saturating_add).map(|sum| (resource.clone(), sum)));
        }
        self.find_resource_violation(&totals).map(|why| format!("a pod has {why}"))
    }

    /// Returns the first violated constraint. Follows LimitRanger's `minConstraint`, `maxConstraint` and
    /// `limitRequestRatioConstraint`.
    fn find_resource_violation(&self, Resources { requests, limits }: &Resources) -> Option<String> {
        let request = |resource: &String| requests.get(resource).copied().unwrap_or(0);
        if let Some((resource, min)) = self.min.iter().find(|(resource, min)| request(resource) < **min) {
            return Some(format!("a {resource} request below the minimum of {}", format_quantity(resource, *min)));
        }
        for (resource, max) in &self.max {
            match limits.get(resource) {
                None => return Some(format!("no {resource} limit")),
                Some(limit) if request(resource).max(*limit) > *max => {
                    return Some(format!(
                        "a {resource} request or limit above the maximum of {}",
                        format_quantity(resource, *max)
                    ));
                }
                Some(_) => {}
            }
        }
        // The LimitRange's default limit may be lower than the container's own request. The API server rejects such a
        // pod.
        if let Some((resource, limit)) = limits.iter().find(|(resource, limit)| request(resource) > **limit) {
            return (!self.is_pod_level)
                .then(|| format!("a {resource} request above its limit of {}", format_quantity(resource, *limit)));
        }
        let exceeds = |resource: &String, ratio: u128| {
            limits
                .get(resource)
                .is_none_or(|limit| limit.saturating_mul(1_000) > ratio.saturating_mul(request(resource)))
        };
        let (resource, _) = self.max_limit_request_ratio.iter().find(|(resource, ratio)| exceeds(resource, **ratio))?;
        Some(format!("a {resource} limit-to-request ratio above maxLimitRequestRatio"))
    }
}
