//! The services that run on each side of a change. A service without replicas is absent. One that starts has nothing to be
//! compared with, so it is judged by its limits.

use super::Diff;
use super::renames::former_names;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::MonitoredService;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// The maximum number of services that the headline names for each verb.
const LISTED_SERVICES_MAX: usize = 2;

/// Returns the services that have replicas, or whose pods belong to a DaemonSet.
pub(super) fn present_services(model: &Model) -> Vec<MonitoredService> {
    let has_replicas = |index: &usize| {
        model.deployments.get(*index).is_none_or(|it| it.replicas > 0)
            || Spec::of(model).workload(*index).serves_daemon_set()
    };
    let mut services = model.monitored_services();
    services.retain(|service| service.workloads.iter().any(has_replicas));
    services
}

pub(super) fn running_services(model: &Model) -> SortedSet<String> {
    present_services(model).into_iter().map(|service| service.name).collect()
}

/// Returns the services that a change stops, and those that it starts. A renamed service is neither.
pub(super) fn stopped_and_started(models: [&Model; 2]) -> [Vec<String>; 2] {
    let renamed: SortedSet<String> = former_names(models).into_iter().flat_map(<[String; 2]>::from).collect();
    let [earlier, later] = models.map(running_services);
    [(&earlier, &later), (&later, &earlier)]
        .map(|(side, other)| side.difference(other).filter(|name| !renamed.contains(*name)).cloned().collect())
}

impl Diff<'_> {
    pub(super) fn stopped_and_started(&self) -> [Vec<String>; 2] {
        match self.incidents.first().map(|it| &it.models) {
            Some([Ok(before), Ok(after)]) => stopped_and_started([before, after]),
            _ => Default::default(),
        }
    }

    /// Returns clauses such as `stops loans/mailer`.
    pub(super) fn presence_clauses(&self) -> Vec<String> {
        let lists =
            ["stops", "starts"].into_iter().zip(self.stopped_and_started()).filter(|(_, names)| !names.is_empty());
        lists
            .map(|(verb, names)| format!("{verb} {}", short_list(names, LISTED_SERVICES_MAX, ListStyle::Commas)))
            .collect()
    }
}
