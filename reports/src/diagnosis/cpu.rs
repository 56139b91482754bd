//! CPU usage of nodes and pods: tables, the causes of CPU shortages, and warnings about exceeded limits.

use crate::diagnosis::Report;
use crate::results::numbers::{MISSING_VALUE, show, significant};
use crate::results::summary::count_with_noun;
use crate::results::text::harmless;
use crate::results::text_table::TextTable;
use sim_eks::Plan;
use sim_eks::record::{CpuRecord, NodeLoad, WorkloadLoad};
use sim_study::Unit;

/// A function that checks a run for one kind of problem, and returns the warning text if it finds the problem.
type WarningCheck<'f> = &'f dyn Fn(&CpuRecord) -> Option<String>;

/// The minimum fraction of the time for which a workload must lack CPU before the shortage is reported as a cause. Both
/// throttling at the CPU limit and starvation on a saturated node count.
const SIGNIFICANT_SHORTAGE_FRACTION: f64 = 0.01;
/// The mean utilization at which a node or a pod's CPU limit counts as exhausted. At this level, no CPU is left to work
/// off queued requests.
const CPU_EXHAUSTION_THRESHOLD: f64 = 0.95;
/// The maximum number of a node's CPU consumers that a sentence names.
const LISTED_CONSUMERS_MAX: usize = 3;

/// Returns the CPU statistics of the run with the worst CPU shortage, among the runs whose full records were kept.
pub(crate) fn worst_cpu_record(report: &Report) -> Option<&CpuRecord> {
    let severity = |cpu: &&CpuRecord| cpu.nodes.first().map(|node| (node.saturated, node.peak_utilization));
    cpu_records(report)
        .max_by(|one, other| severity(one).partial_cmp(&severity(other)).unwrap_or(std::cmp::Ordering::Equal))
}

fn cpu_records(report: &Report) -> impl Iterator<Item = &CpuRecord> + Clone {
    report.records.iter().filter_map(|record| report.details_of(record)?.cpu.as_ref())
}

/// Returns whether a node was saturated, or a workload was throttled at its limit.
pub(crate) fn had_cpu_shortage(cpu: &CpuRecord) -> bool {
    cpu.saturated_nodes > 0
        || cpu.workloads.iter().any(|workload| workload.throttled >= 5.0 * SIGNIFICANT_SHORTAGE_FRACTION)
}

fn format_millicores(amount: f64) -> String {
    format!("{amount:.0}m")
}

fn format_percent(fraction: f64) -> String {
    format!("{:.0} %", fraction * 100.0)
}

fn name_without_namespace(workload: &WorkloadLoad) -> &str {
    workload.workload.rsplit('/').next().unwrap_or_default()
}

fn node_display_name(node: &NodeLoad) -> String {
    format!("node {} ({}, {})", node.number, node.instance_type.as_deref().unwrap_or("Fargate"), node.zone)
}

fn describe_consumers(node: &NodeLoad) -> String {
    let named = node.users.iter().take(LISTED_CONSUMERS_MAX);
    let mut users: Vec<String> = named
        .map(|user| format!("{} ({})", user.workload.as_deref().unwrap_or("stress"), format_millicores(user.milli_cpu)))
        .collect();
    users.extend((node.users.len() > LISTED_CONSUMERS_MAX).then(|| "others".to_owned()));
    harmless(&users.join(", "))
}

/// Returns the baseline CPU of a burstable node, in millicores, if the node was saturated because it ran out of CPU
/// credits. Credits are blamed if the node had none for more than half of the time that it was saturated.
pub(crate) fn baseline_cpu_if_out_of_credits(node: &NodeLoad) -> Option<u64> {
    node.baseline_milli.filter(|_| node.out_of_credits * 2 > node.saturated)
}

/// Describes a node's CPU utilization, as a clause.
pub(crate) fn describe_node_cpu_usage(node: &NodeLoad) -> String {
    let (name, time) = (node_display_name(node), show(Unit::Seconds, node.saturated.as_secs_f64()));
    match baseline_cpu_if_out_of_credits(node) {
        Some(baseline) => {
            format!(
                "{name} has no CPU credits and is throttled to its baseline of {baseline}m for {time}, shared by {}",
                describe_consumers(node)
            )
        }
        None if node.was_saturated() => format!("{name} is saturated for {time} by {}", describe_consumers(node)),
        None => format!(
            "{name} peaks at {} CPU utilization, used by {}",
            format_percent(node.peak_utilization),
            describe_consumers(node)
        ),
    }
}

/// Describes the node or workload whose CPU usage came closest to its limit, as a sentence with a trailing space.
/// Returns `None` if a control plane resource came closer to its own limit.
pub(crate) fn describe_cpu_closest_to_limit(report: &Report) -> Option<String> {
    let cpu = worst_cpu_record(report)?;
    let node = cpu.nodes.first()?;
    let limits = report.findings.total.iter().filter(|estimate| estimate.name.starts_with("limit."));
    let control_plane_peak = limits.filter_map(|estimate| estimate.mean).fold(0.0, f64::max);
    let throttled = cpu
        .workloads
        .iter()
        .filter(|entry| entry.limit_milli.is_some() && entry.throttled >= 5.0 * SIGNIFICANT_SHORTAGE_FRACTION);
    let subject = match throttled.max_by(|one, other| one.throttled.total_cmp(&other.throttled)) {
        _ if node.was_saturated() => {
            let others =
                if cpu.saturated_nodes > 1 { format!(", one of {}", cpu.saturated_nodes) } else { String::new() };
            format!(
                "{}{others}, saturated for {}",
                node_display_name(node),
                show(Unit::Seconds, node.saturated.as_secs_f64())
            )
        }
        Some(workload) if control_plane_peak < 1.0 => {
            format!(
                "{}, throttled for {} of the time",
                harmless(name_without_namespace(workload)),
                format_percent(workload.throttled)
            )
        }
        _ if node.peak_utilization > control_plane_peak => {
            format!("{}, which peaks at {}", node_display_name(node), show(Unit::Share, node.peak_utilization))
        }
        _ => return None,
    };
    Some(format!("Closest to its limit: the CPU of {subject}. "))
}

/// The cause of a workload's CPU shortage.
#[derive(Clone, Copy)]
pub(crate) enum CpuShortageCause<'r> {
    /// A node that was saturated or out of CPU credits.
    SaturatedNode(&'r NodeLoad),
    /// The pods' CPU limit, in millicores.
    CpuLimit(u64),
    /// The CPU size of the Fargate pods, in millicores.
    FargatePodSize(u64),
}

impl<'r> CpuShortageCause<'r> {
    /// Returns the main cause of a workload's CPU shortage, either its node or its own limit; `None` if it had enough
    /// CPU.
    pub(crate) fn of(cpu: &'r CpuRecord, workload: &WorkloadLoad) -> Option<CpuShortageCause<'r>> {
        let node = workload.worst_node.and_then(|number| cpu.node(number));
        // Decide whether the CPU limit or the node is more to blame. If requests had to wait for CPU, compare the wait
        // time that each caused. Otherwise compare the time throttled at the limit with the time starved on the node.
        let (by_limit, by_node) = match workload.limit_wait_s + workload.node_wait_s > 0.0 {
            true => (workload.limit_wait_s, workload.node_wait_s),
            false => (workload.throttled, workload.starved),
        };
        let has_waited = workload.node_wait_s >= SIGNIFICANT_SHORTAGE_FRACTION * workload.cpu_seconds;
        if by_node > by_limit {
            return node
                .filter(|_| has_waited || workload.starved >= SIGNIFICANT_SHORTAGE_FRACTION)
                .map(CpuShortageCause::SaturatedNode);
        }
        if workload.throttled.max(workload.starved) < SIGNIFICANT_SHORTAGE_FRACTION {
            return None;
        }
        let size = node.filter(|node| node.instance_type.is_none()).map(|node| node.milli_cpu);
        match (workload.limit_milli, size) {
            (limit, Some(size)) if limit.is_none_or(|limit| size < limit) => {
                Some(CpuShortageCause::FargatePodSize(size))
            }
            (limit, _) => limit.map(CpuShortageCause::CpuLimit),
        }
    }

    /// Describes the shortage as a clause, for the workload with this name and CPU request.
    pub(crate) fn describe(self, name: &str, request_milli: u64) -> String {
        match self {
            CpuShortageCause::SaturatedNode(node) => {
                format!("{}, and {name} requests {request_milli}m per pod", describe_node_cpu_usage(node))
            }
            CpuShortageCause::CpuLimit(limit) => format!("{name} is throttled at its CPU limit of {limit}m"),
            CpuShortageCause::FargatePodSize(size) => format!("{name} is throttled at its Fargate pod size of {size}m"),
        }
    }
}

fn describe_shortage(cpu: &CpuRecord, workload: &WorkloadLoad) -> Option<String> {
    Some(CpuShortageCause::of(cpu, workload)?.describe(name_without_namespace(workload), workload.request_milli))
}

pub(crate) fn describe_surplus_credits(cpu: &CpuRecord) -> Option<String> {
    let node = cpu.nodes.iter().max_by(|one, other| one.surplus_usd.total_cmp(&other.surplus_usd))?;
    let (used, baseline) = (format_millicores(node.utilization * node.milli_cpu as f64), node.baseline_milli?);
    (node.surplus_usd > 0.0).then(|| {
        format!(
            "{} uses {used} of CPU, above its baseline of {baseline}m. If that continues, surplus credits \
             cost {} per month, which is not included in the cost",
            node_display_name(node),
            show(Unit::Usd, node.surplus_usd)
        )
    })
}

pub(crate) fn describe_bandwidth(node: &NodeLoad) -> String {
    let (name, peak) = (node_display_name(node), node.peak_mbps);
    format!("{name} carries up to {peak:.0} Mbit/s, and its baseline bandwidth is about {} Mbit/s", node.baseline_mbps)
}

/// Describes a workload whose traffic uses all the CPU that its pods can get. The run may not show any failure: under a
/// slight overload, the queues can take longer than the run to fill up.
fn describe_overload(cpu: &CpuRecord) -> Option<String> {
    let is_exhausted = |workload: &&WorkloadLoad| {
        let node = workload.worst_node.and_then(|number| cpu.node(number));
        let is_at_limit =
            workload.limit_milli.is_some_and(|limit| workload.milli_cpu >= CPU_EXHAUSTION_THRESHOLD * limit as f64);
        let has_waited = workload.limit_wait_s + workload.node_wait_s > workload.cpu_seconds;
        has_waited && (is_at_limit || node.is_some_and(|node| node.utilization >= CPU_EXHAUSTION_THRESHOLD))
    };
    let workload = cpu.workloads.iter().find(is_exhausted)?;
    let (name, why) = (name_without_namespace(workload), describe_shortage(cpu, workload)?);
    Some(format!("{name} has no spare CPU, so its requests queue and may fail in a longer run: {why}"))
}

/// Returns warnings about CPU and bandwidth problems that no objective reveals. Such problems could still change the
/// verdict or the cost. Each warning is a pair of kind and text, and each kind occurs at most once.
pub(crate) fn cpu_and_bandwidth_warnings(
    plan: &Plan,
    runs: &[&CpuRecord],
    is_missed: bool,
) -> Vec<(&'static str, String)> {
    let beyond_bandwidth = |cpu: &CpuRecord| {
        let node =
            cpu.nodes.iter().max_by(|one, other| one.network_utilization().total_cmp(&other.network_utilization()))?;
        (node.network_utilization() > 1.0).then(|| {
            format!("{}. EC2 would throttle this traffic, but the simulation does not", describe_bandwidth(node))
        })
    };
    let has_load = |workload: &WorkloadLoad| {
        let mut loaded =
            plan.deployments.iter().enumerate().filter(|(_, entry)| entry.control.load_milli_cpu.is_some());
        workload.requests_per_s == 0.0 && loaded.any(|(index, _)| plan.workload_full_name(index) == workload.workload)
    };
    let unserved_load = |cpu: &CpuRecord| {
        let is_short =
            |workload: &&WorkloadLoad| workload.throttled.max(workload.starved) >= 5.0 * SIGNIFICANT_SHORTAGE_FRACTION;
        let workload = cpu.workloads.iter().filter(is_short).find(|workload| has_load(workload))?;
        let time = format_percent(workload.throttled + workload.starved);
        Some(format!(
            "{} gets less CPU than its load needs {time} of the time: {}",
            name_without_namespace(workload),
            describe_shortage(cpu, workload)?
        ))
    };
    // If an objective is missed, the explanation of the miss already names the CPU shortage. Omit the warning then.
    let hidden_overload = |cpu: &CpuRecord| describe_overload(cpu).filter(|_| !is_missed);
    let kinds: [(&str, WarningCheck<'_>); 4] = [
        ("cpu_overload", &hidden_overload),
        ("bandwidth", &beyond_bandwidth),
        ("cpu_credits", &describe_surplus_credits),
        ("cpu_shortage", &unserved_load),
    ];
    kinds.into_iter().filter_map(|(kind, find)| Some((kind, runs.iter().copied().find_map(find)?))).collect()
}

/// Returns the table of the busiest nodes.
pub(crate) fn node_cpu_table(cpu: &CpuRecord, max_rows: usize) -> TextTable {
    let title = format!(
        "CPU of {} of {} (one run)",
        cpu.nodes.len().min(max_rows),
        count_with_noun(cpu.busy_nodes.into(), "busy node")
    );
    let headings = [title.as_str(), "mean", "peak", "saturated", "used by"];
    let rows = cpu.nodes.iter().take(max_rows).map(|node| {
        let saturated = show(Unit::Seconds, node.saturated.as_secs_f64());
        vec![
            node_display_name(node),
            format_percent(node.utilization),
            format_percent(node.peak_utilization),
            saturated,
            describe_consumers(node),
        ]
    });
    TextTable::of_numbers(headings, rows.collect()).with_text_in(&["used by"])
}

/// Returns the table of per-pod CPU usage for the busiest workloads.
pub(crate) fn pod_cpu_table(cpu: &CpuRecord, max_rows: usize) -> TextTable {
    let headings = ["CPU per pod", "request", "limit", "mean", "busiest", "its traffic", "throttled", "starved"];
    let rows = cpu.workloads.iter().take(max_rows).map(|workload| {
        let busiest = workload.pods.first();
        let requests = busiest
            .zip(workload.busiest_pod_share)
            .map(|(pod, share)| format!("{}/s, {}", significant(pod.requests_per_s, 3), format_percent(share)));
        vec![
            format!(
                "{}, {}",
                harmless(name_without_namespace(workload)),
                count_with_noun(workload.pod_count.into(), "pod")
            ),
            format!("{}m", workload.request_milli),
            workload.limit_milli.map_or(MISSING_VALUE.to_owned(), |limit| format!("{limit}m")),
            format_millicores(workload.milli_cpu),
            busiest.map_or(MISSING_VALUE.to_owned(), |pod| format_millicores(pod.milli_cpu)),
            requests.unwrap_or_else(|| MISSING_VALUE.to_owned()),
            format_percent(workload.throttled),
            format_percent(workload.starved),
        ]
    });
    TextTable::of_numbers(headings, rows.collect())
}
