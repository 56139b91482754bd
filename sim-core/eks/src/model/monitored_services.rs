//! The services whose downtime is measured.

use super::Model;
use crate::objects::MonitoredService;
use crate::plan::workload_names::long_running_workloads;
use crate::spec::Spec;
use std::collections::{BTreeMap, BTreeSet};

impl Model {
    /// Returns the services whose downtime is measured. Every Deployment and StatefulSet comes first, followed by the
    /// Services that select several workloads. If such a Service has the same name as a workload, only the Service is
    /// listed.
    pub fn monitored_services(&self) -> Vec<MonitoredService> {
        let selected = &self.objects.service_map.selected;
        let members: BTreeSet<&String> = selected.values().flatten().collect();
        let of_workload = |(index, metric_name): (usize, String)| {
            let name = self.workload_full_name(index);
            let is_service = !members.contains(&name) && !Spec::of(self).workload(index).is_expendable();
            MonitoredService { name, metric_name, workloads: vec![index], is_service }
        };
        let mut all: Vec<MonitoredService> = long_running_workloads(self).map(of_workload).collect();
        if !selected.is_empty() {
            let services = self.multi_workload_services(&all);
            all.retain(|workload| !selected.contains_key(&workload.name));
            all.extend(services);
        }
        all
    }

    fn multi_workload_services(&self, workloads: &[MonitoredService]) -> Vec<MonitoredService> {
        let selected = &self.objects.service_map.selected;
        let by_name: BTreeMap<&String, &MonitoredService> = workloads.iter().map(|each| (&each.name, each)).collect();
        let mut by_short_name: BTreeMap<&str, BTreeSet<&String>> = BTreeMap::new();
        for name in by_name.keys().copied().chain(selected.keys()) {
            by_short_name.entry(without_namespace(name)).or_default().insert(name);
        }
        let mut seen = BTreeSet::new();
        let mut services = Vec::new();
        for (name, members) in selected {
            let metric_name = match by_name.get(name) {
                Some(workload) => workload.metric_name.clone(),
                None if by_short_name[without_namespace(name)].len() > 1 => name.clone(),
                None => without_namespace(name).to_owned(),
            };
            let mut indices: Vec<usize> = members.iter().filter_map(|it| Some(by_name.get(it)?.workloads[0])).collect();
            indices.sort_unstable();
            let is_service = seen.insert(indices.clone());
            services.push(MonitoredService { name: name.clone(), metric_name, workloads: indices, is_service });
        }
        services
    }
}

fn without_namespace(name: &str) -> &str {
    name.split_once('/').map_or(name, |(_, name)| name)
}
