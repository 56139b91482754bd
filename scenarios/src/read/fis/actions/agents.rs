//! The actions that run inside a pod, or on an instance through an SSM document. Both use the same tools and defaults.

use super::parameters::Parameters;
use super::{Step, steps};
use crate::read::fis::targets::{Keys, Resolver};
use crate::text::problem::quoted;
use sim_eks::objects::DiagnosticKind;
use sim_eks::quantity::Resources;
use sim_kernel::SimDuration;

const WORKERS_MAX: u32 = 1024;

pub(super) fn delete_pods(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let grace =
        parameters.get("gracePeriodSeconds").and_then(|_| parameters.number("gracePeriodSeconds", 0..=86_400, None));
    let effect = Vec::from_iter(grace.map(|seconds| ("grace", format!("{seconds}s"))));
    Some(steps("pod.kill", target.pods()?, &effect, None))
}

/// Returns the allocatable resources of a node, and warns that the node size is assumed. The size matters because
/// `stress-ng` scales its load to the node.
fn assumed_node_size(parameters: &Parameters<'_>) -> Option<Resources> {
    let Some((_, offering)) = parameters.context.model.cluster.offerings().next() else {
        return parameters
            .refuse(parameters.get("duration")?, "the stress depends on the size of a node, but the cluster has none");
    };
    parameters.warn(
        DiagnosticKind::Assumption,
        &format!("the stress depends on the size of the node, which is assumed to be {}", offering.instance_type),
    );
    Some(offering.allocatable)
}

pub(super) fn stress_pod_cpu(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let (duration, pods) = (parameters.duration("duration"), target.pods());
    let percent = parameters.number("percent", 1..=100, Some(100));
    let workers = match parameters.number("workers", 0..=WORKERS_MAX, Some(0))? {
        0 => assumed_node_size(parameters)?.milli_cpu.div_ceil(1000),
        workers => u64::from(workers),
    };
    Some(steps("pod.stress", pods?, &[("cpu", format!("{}m", workers * u64::from(percent?) * 10))], Some(duration?)))
}

pub(super) fn stress_pod_memory(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    parameters.ignore(&["workers"]);
    let (duration, pods) = (parameters.duration("duration"), target.pods());
    let mib =
        u64::from(parameters.number("percent", 1..=100, Some(80))?) * assumed_node_size(parameters)?.memory_mib / 100;
    Some(steps("pod.stress", pods?, &[("memory", format!("{mib}Mi"))], Some(duration?)))
}

pub(super) fn block_pod_port(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let (duration, port, pods) =
        (parameters.duration("duration"), parameters.number("port", 1..=65_535, None), target.pods());
    parameters.one_of("protocol", &["tcp"]).zip(parameters.one_of("trafficType", &["ingress"]))?;
    parameters.warn(
        DiagnosticKind::Assumption,
        &format!("port {} is assumed to be the port that serves requests and probes", port?),
    );
    Some(steps("network.port_blackhole", pods?, &[], Some(duration?)))
}

/// The traffic that a network action affects, according to its `sources`.
enum Traffic {
    All,
    /// The traffic within the named zone.
    WithinZone(String),
    /// The traffic between the named zone and the other zones.
    AcrossZones(String),
}

/// Reads the parameters that the latency and packet loss actions share.
fn read_traffic(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Traffic> {
    parameters.ignore(&["trafficType"]);
    let (context, sources) = (parameters.context, parameters.get("sources"));
    if parameters.number("flowsPercent", 1..=100, Some(100))? < 100 {
        parameters.warn(DiagnosticKind::Approximation, "flowsPercent is not simulated, so all flows are affected");
    }
    let Some(sources) =
        sources.filter(|it| !it.split().iter().any(|it| ["ALL", "0.0.0.0/0"].contains(&it.value.as_str())))
    else {
        return Some(Traffic::All);
    };
    let problem = format!(
        "the sources {} are not simulated, only ALL, the target's one zone, or all other zones",
        quoted(&sources.value)
    );
    // Accept only zones. IP addresses and domain names have a dot, and `S3` and `DYNAMODB` have no hyphen.
    if sources.split().iter().any(|source| source.value.contains('.') || !source.value.contains('-')) {
        return parameters.refuse(sources, &problem);
    }
    let (peers, zones) = (context.zones(&sources.split())?, target.zones()?);
    let traffic = match zones[..] {
        [zone] if peers == zones && context.settings.zone.as_ref().is_none_or(|_| sources.split().len() == 1) => {
            Traffic::WithinZone(context.zone_name(zone))
        }
        [zone] if context.cluster_zones().filter(|other| *other != zone).eq(peers) => {
            Traffic::AcrossZones(context.zone_name(zone))
        }
        _ => return parameters.refuse(sources, &problem),
    };
    parameters
        .warn(DiagnosticKind::Approximation, "the fault affects all pods of the zone, not only those of the target");
    Some(traffic)
}

/// `tc` delays one direction. `zone.impair` delays both, so each direction gets half.
pub(super) fn delay_packets(
    parameters: &Parameters<'_>,
    target: &Resolver<'_>,
    targets: Option<Vec<Keys>>,
) -> Option<Vec<Step>> {
    parameters.ignore(&["jitterMilliseconds"]);
    let (duration, delay) =
        (parameters.duration("duration"), parameters.number("delayMilliseconds", 1..=3_600_000, Some(200)));
    let (traffic, targets, delay) = (read_traffic(parameters, target)?, targets?, f64::from(delay?));
    let (kind, targets, delay) = match traffic {
        Traffic::All => ("network.latency", targets, delay),
        Traffic::WithinZone(zone) => ("zone.slowdown", vec![vec![("zone", zone)]], delay),
        Traffic::AcrossZones(zone) => ("zone.impair", vec![vec![("zone", zone)]], delay / 2.0),
    };
    Some(steps(kind, targets, &[("latency", format!("{delay}ms"))], Some(duration?)))
}

/// `tc` drops packets in one direction. `zone.impair` drops them in both, so each direction gets half.
pub(super) fn drop_packets(
    parameters: &Parameters<'_>,
    target: &Resolver<'_>,
    targets: Option<Vec<Keys>>,
) -> Option<Vec<Step>> {
    let (duration, loss) = (parameters.duration("duration"), parameters.number("lossPercent", 1..=100, Some(7)));
    let (traffic, targets, loss) = (read_traffic(parameters, target)?, targets?, f64::from(loss?));
    let (kind, targets, loss) = match traffic {
        Traffic::All => ("network.loss", targets, loss),
        Traffic::AcrossZones(zone) => ("zone.impair", vec![vec![("zone", zone)]], loss / 2.0),
        Traffic::WithinZone(_) => {
            return parameters.refuse(parameters.get("sources")?, "packet loss within one zone is not simulated");
        }
    };
    Some(steps(kind, targets, &[("loss", format!("{loss}%"))], Some(duration?)))
}

/// Converts `aws:ssm:send-command` with one of the documents that FIS provides.
pub(super) fn run_document(parameters: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    parameters.ignore(&["documentParameters"]);
    parameters.duration("duration");
    let arn = parameters.required("documentArn")?;
    let name = arn.value.rsplit('/').next().unwrap_or_default();
    let convert: super::Converter = match name.strip_prefix("AWSFIS-Run-").unwrap_or_default() {
        "CPU-Stress" => stress_node_cpu,
        "Memory-Stress" => |document, target| {
            document.ignore(&["workers"]);
            let percent = document.number("percent", 1..=100, None);
            node_steps("node.stress", ("memory", percent), document.duration("duration"), target)
        },
        "Disk-Fill" => |document, target| {
            let percent = document.number("percent", 1..=100, Some(95));
            node_steps("disk.fill", ("used", percent), document.duration("duration"), target)
        },
        "Network-Latency" | "Network-Latency-Sources" => {
            |document, target| delay_packets(document, target, target.instances())
        }
        "Network-Packet-Loss" | "Network-Packet-Loss-Sources" => {
            |document, target| drop_packets(document, target, target.instances())
        }
        _ => return parameters.refuse(arn, &format!("the SSM document {} is not simulated", quoted(name))),
    };
    let document = parameters.of_document()?;
    let steps = convert(&document, target);
    document.reject_unread();
    steps
}

fn stress_node_cpu(document: &Parameters<'_>, target: &Resolver<'_>) -> Option<Vec<Step>> {
    let (duration, load) = (document.duration("duration"), document.number("loadPercent", 1..=100, Some(100)));
    let percent = match document.number("CPU", 0..=WORKERS_MAX, Some(0))? {
        0 => load?,
        workers => {
            let cores = assumed_node_size(document)?.milli_cpu.div_ceil(1000).max(1) as u32;
            (load? * workers).div_ceil(cores).min(100)
        }
    };
    node_steps("node.stress", ("cpu", Some(percent)), duration, target)
}

fn node_steps(
    kind: &'static str,
    (key, percent): (&'static str, Option<u32>),
    duration: Option<SimDuration>,
    target: &Resolver<'_>,
) -> Option<Vec<Step>> {
    Some(steps(kind, target.instances()?, &[(key, format!("{}%", percent?))], Some(duration?)))
}
