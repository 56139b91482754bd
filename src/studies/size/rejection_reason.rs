//! The reason why a cluster size is too small, and the formatting of resource amounts for that reason.

pub(super) use reports::results::short_answer::format_names as format_name_list;
use sim_eks::quantity::counted;

/// A node resource, in the order of the scheduler's resource vector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Resource {
    Cpu,
    Memory,
    Gpus,
    Pods,
    /// EBS volume attachments, which are not part of the resource vector.
    Volumes,
}

/// The reason why a candidate cluster size is rejected, which is usually a resource that runs out.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct RejectionReason {
    pub key: Rejection,
    /// A clause that describes the shortage.
    pub text: String,
    /// The same without the cause of the shortage.
    pub brief: String,
}

impl Resource {
    /// The resources of the scheduler's resource vector.
    pub const ALL: [Resource; 4] = [Resource::Cpu, Resource::Memory, Resource::Gpus, Resource::Pods];

    pub fn key(self) -> &'static str {
        ["cpu-requests", "memory-requests", "gpu-requests", "pods-per-node", "volume-attachments"][self as usize]
    }

    pub fn name(self) -> &'static str {
        ["CPU requests", "memory requests", "GPU requests", "pods per node", "EBS volumes"][self as usize]
    }

    /// Returns the display name to use when each pod is counted with the larger of its request and its measured usage.
    pub fn name_including_usage(self) -> &'static str {
        match self {
            Resource::Cpu => "CPU requests and usage",
            Resource::Memory => "memory requests and usage",
            Resource::Gpus | Resource::Pods | Resource::Volumes => self.name(),
        }
    }

    /// Formats an amount with its unit: `3.8 CPUs`, `14 GiB`.
    pub fn format_amount(self, amount: i64) -> String {
        let count = usize::try_from(amount).unwrap_or(0);
        match self {
            Resource::Cpu if amount == 1000 => "1 CPU".to_owned(),
            Resource::Cpu if amount < 1000 => format!("{amount}m CPU"),
            Resource::Cpu => format!("{} CPUs", format_one_decimal(amount as f64 / 1000.0)),
            Resource::Memory if amount < 1024 => format!("{amount} MiB"),
            Resource::Memory => format!("{} GiB", format_one_decimal(amount as f64 / 1024.0)),
            Resource::Gpus => counted(count, "GPU"),
            Resource::Pods => counted(count, "pod slot"),
            Resource::Volumes => counted(count, "volume attachment"),
        }
    }
}

/// A kind of reason to reject a size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rejection {
    Shortage(Resource),
    AntiAffinity,
    CpuUse,
    Downtime,
    FailingRuns,
    IpAddresses,
    MemoryUse,
    NodeType,
    Other,
    Scheduling,
    SpareCapacity,
    ZoneCapacity,
    Quota,
    Zones,
}

impl RejectionReason {
    pub fn new(key: Rejection, text: impl Into<String>) -> RejectionReason {
        let text = text.into();
        RejectionReason { key, brief: text.clone(), text }
    }

    /// Adds the diagnosed cause of the shortage.
    pub fn because(self, cause: &str) -> RejectionReason {
        RejectionReason { text: format!("{} ({cause})", self.text), ..self }
    }
}

fn format_one_decimal(value: f64) -> String {
    format!("{value:.1}").trim_end_matches(".0").to_owned()
}

/// Formats a fraction as a whole percentage.
pub(super) fn format_percent(fraction: f64) -> String {
    format!("{:.0} %", fraction * 100.0)
}
