//! Human-readable descriptions of chaos experiment faults.

use super::ChaosFault;
use crate::plan::fault_targets::{format_percent, zone_suffix};
use crate::plan::{FaultTargets, Plan};
use crate::quantity::{Resources, counted, show_duration};
use sim_kernel::SimDuration;

impl ChaosFault {
    /// Describes the fault for reports.
    pub(crate) fn describe(self, plan: &Plan) -> String {
        let (are, s) =
            if self.victims().is_some_and(FaultTargets::is_single_target) { ("is", "s") } else { ("are", "") };
        match self {
            Self::UpstreamDnsLoss => "DNS names outside the cluster do not resolve".to_owned(),
            Self::AwsOutage(service) => format!("all calls to the AWS {} API fail", service.name()),
            Self::RegistryOutage => "public image registries are down".to_owned(),
            Self::SlowLaunch(extra_time) => format!("instances take {} longer to launch", show_duration(extra_time)),
            Self::NeverJoins(choice) => format!("{} fail to join the cluster", choice.describe("new instance", plan)),
            Self::NeverInitialises(choice) => format!("{} fail to initialize", choice.describe("new node", plan)),
            Self::Termination(choice) => format!("{} {are} terminated", choice.describe("instance", plan)),
            Self::KubeletStop(choice) => format!("{} stop{s}", choice.describe("kubelet", plan)),
            Self::NodeCredentials(choice, SimDuration::ZERO) => {
                format!("{} lose their credentials", choice.describe("node", plan))
            }
            Self::NodeCredentials(choice, within) => {
                format!("{} lose their credentials within {}", choice.describe("node", plan), show_duration(within))
            }
            Self::RevokedRole(client) => {
                format!("the IAM role of {} is revoked", plan.clients.get(client).map_or("?", |client| &client.name))
            }
            Self::SlowVolumes(zone, extra_time) => {
                format!("EBS volume operations{} take {} longer", zone_suffix(zone, plan), show_duration(extra_time))
            }
            Self::StuckVolumes(zone) => {
                format!("EBS{} cannot create, attach or detach volumes", zone_suffix(zone, plan))
            }
            Self::PodKill(choice) => format!("{} {are} deleted", choice.describe("pod", plan)),
            Self::ContainerKill(choice) => format!("{} {are} killed", choice.describe("container", plan)),
            Self::CrashLoop(choice) => format!("{} keep{s} crashing", choice.describe("container", plan)),
            Self::SlowWebhook(webhook, extra_time) => {
                let name = plan.webhooks.get(webhook).map_or("?", |webhook| &webhook.name);
                format!("webhook {name} responds {} slower", show_duration(extra_time))
            }
            Self::Stop(nodes) => format!("{} stop{s} responding", nodes.describe("node", plan)),
            Self::Reboot(nodes) => format!("{} reboot{s}", nodes.describe("node", plan)),
            Self::Latency(subject, extra_time) => {
                format!("{} get{s} {} of added network latency", subject.describe(plan), show_duration(extra_time))
            }
            Self::PacketLoss(subject, loss) => {
                format!("{} get{s} {} packet loss", subject.describe(plan), format_percent(loss))
            }
            Self::Partition(subject) => format!("{} {are} partitioned from the network", subject.describe(plan)),
            Self::PortBlackhole(pods) => {
                format!("all packets to the port of {} are dropped", pods.describe("pod", plan))
            }
            Self::SlowZone(zone, extra_time) => {
                format!(
                    "round trips between hosts{} take {} longer",
                    zone_suffix(Some(zone), plan),
                    show_duration(extra_time)
                )
            }
            Self::PodStress(pods, Resources { milli_cpu, memory_mib }) => {
                let cpu = (milli_cpu > 0).then(|| format!("{milli_cpu}m of CPU"));
                let memory = (memory_mib > 0).then(|| format!("{memory_mib} MiB of memory"));
                format!("a stress test uses {} in {}", join_with_and(cpu, memory), pods.describe("pod", plan))
            }
            Self::NodeStress { nodes, cpu, memory } => {
                let part = |fraction: f64, subject| {
                    (fraction > 0.0).then(|| format!("{} of the {subject}", format_percent(fraction)))
                };
                format!(
                    "a stress test uses {} on {}",
                    join_with_and(part(cpu, "CPU"), part(memory, "memory")),
                    nodes.describe("node", plan)
                )
            }
            Self::OomUnderLoad { deployment, in_flight } => {
                let (name, limit) = (plan.workload_name(deployment), counted(in_flight as usize, "request"));
                format!("{name} pods run out of memory above {limit} in flight")
            }
            Self::HttpFault { pods, abort, delay } => {
                let aborts = (abort > 0.0).then(|| format!("abort{s} {} of requests", format_percent(abort)));
                let delays =
                    (delay > SimDuration::ZERO).then(|| format!("delay{s} responses by {}", show_duration(delay)));
                format!("{} {}", pods.describe("pod", plan), join_with_and(aborts, delays))
            }
            Self::DnsLoss(fraction) => format!("{} of DNS queries are dropped", format_percent(fraction)),
            Self::DnsErrors(fraction) => format!("{} of DNS lookups return an error", format_percent(fraction)),
            Self::SlowDns(extra_time) => format!("DNS lookups take {} longer", show_duration(extra_time)),
            Self::DiskFill(nodes, used) => {
                format!("disk usage is {} on {}", format_percent(used), nodes.describe("node", plan))
            }
            Self::PausedVolumes(pods) => format!("I/O is paused on {}", pods.describe("volume", plan)),
            Self::DetachedVolumes(pods) => format!("{} {are} detached", pods.describe("volume", plan)),
            Self::AwsErrors(service, fraction) => {
                format!("{} of calls to the AWS {} API fail", format_percent(fraction), service.name())
            }
            Self::VcpuQuota { spot, vcpus } => {
                let limit_text = if vcpus == 0 { "exhausted".to_owned() } else { vcpus.to_string() };
                format!("the {} vCPU quota is {limit_text}", if spot { "Spot" } else { "On-Demand" })
            }
        }
    }
}

fn join_with_and(one: Option<String>, other: Option<String>) -> String {
    one.into_iter().chain(other).collect::<Vec<_>>().join(" and ")
}
