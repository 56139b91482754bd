//! Reads `container_history`: how a workload's containers have started and failed in the real cluster.

use super::WorkloadTable;
use crate::tables::fields::Fields;
use sim_eks::Model;
use sim_eks::objects::ContainerHistory;
use sim_kernel::SimDuration;

fn entries(workload: &Fields) -> impl Iterator<Item = &Fields> {
    workload.tables("container_history").into_iter().flatten()
}

pub(super) fn resolve(file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model) {
    for mut history in file.tables("add_on_history").into_iter().flatten().map(read) {
        let name = std::mem::take(&mut history.name);
        let (daemon_set, container) = name.split_once('/').unwrap_or((&name, &name));
        history.name = container.to_owned();
        model.objects.measured.containers.entry(daemon_set.to_owned()).or_default().push(history);
    }
    for table in workloads.iter().filter(|table| table.fields.has("container_history")) {
        let history: Vec<ContainerHistory> = entries(table.fields).map(read).collect();
        model.objects.measured.containers.extend(table.full_names.first().map(|name| (name.clone(), history)));
    }
}

/// Returns the usual startup time of a workload's main container.
pub(in crate::resolve::scenario) fn observed_startup(workload: &Fields) -> Option<SimDuration> {
    let main = entries(workload).find(|entry| entry.flag("main") == Some(&true))?;
    main.duration("startup").or(main.duration("slowest_startup")).copied()
}

fn read(fields: &Fields) -> ContainerHistory {
    let count = |key: &str| fields.count(key).map(|count| *count as u32);
    let mut history = ContainerHistory::default();
    history.name = fields.text("name").cloned().unwrap_or_default();
    history.is_main = fields.flag("main") == Some(&true);
    history.has_fixed_heap = fields.flag("fixed_heap") == Some(&true);
    history.oom_killed_pods = count("oom_killed").unwrap_or(0);
    history.oom_limit_mib = fields.count("oom_limit").copied();
    history.probe_killed_pods = count("probe_killed").unwrap_or(0);
    history.crash_looping_pods = count("crash_looping").unwrap_or(0);
    history.exit_code = count("exit_code");
    history.restarts = count("restarts").unwrap_or(0);
    history.slowest_startup = fields.duration("slowest_startup").max(fields.duration("startup")).copied();
    history.evicted_pods = count("evicted").unwrap_or(0);
    history.evicted_for = fields.text("evicted_for").cloned().unwrap_or_default();
    let node = fields.count("node_memory_used").zip(fields.count("node_memory"));
    history.node_memory_mib = node.map(|(used, allocatable)| [*used, *allocatable]);
    history
}
