//! Shows the CPU that pods use apart from serving requests. Also shows the CPU credit mode and the network bandwidth of
//! node groups.

use super::TextOutput;
use crate::text::quantity::show_cpu;
use sim_eks::Model;
use sim_eks::quantity::show_duration;

pub(super) fn show_cpu_use(page: &mut TextOutput, model: &Model) {
    let workloads = model.objects.cpu.workloads.iter().map(|(name, usage)| {
        let mut parts = Vec::new();
        parts.extend((usage.main_milli > 0).then(|| format!("uses {}", show_cpu(usage.main_milli))));
        parts.extend(usage.sidecar_milli.iter().map(|(name, used)| format!("{name} uses {}", show_cpu(*used))));
        parts.extend(usage.startup.map(|work| format!("{} of CPU time to start", show_duration(work))));
        parts.extend(
            usage.readiness_probe.or(usage.liveness_probe).map(|_| "probes are delayed by CPU load".to_owned()),
        );
        vec![name.clone(), parts.join(", ")]
    });
    let groups = model.objects.cpu.node_groups.iter().map(|(name, limits)| {
        let mode = limits.has_unlimited_credits.map(|is_unlimited| if is_unlimited { "unlimited" } else { "standard" });
        let credits = mode.map(|mode| format!("CPU credits {mode}"));
        let parts: Vec<String> =
            credits.into_iter().chain(limits.network_mbps.map(|mbps| format!("{mbps} Mbit/s"))).collect();
        vec![format!("{name} nodes"), parts.join(", ")]
    });
    let rows: Vec<Vec<String>> = workloads.chain(groups).collect();
    if !rows.is_empty() {
        page.add_heading("CPU usage and limits");
        page.add_table(&rows);
    }
}
