//! The keys for the CPU usage of pods, and for the CPU credit and bandwidth limits of instances.

use super::IfAbsent::Derived;
use super::ValueType::{Count, Cpu, Duration, OneOf};
use super::{Key, key};

pub(super) const CPU_USAGE: Key = key(
    "cpu_use",
    Cpu,
    Derived("none"),
    "The container's constant CPU usage in each pod, in addition to traffic and load. On a workload, it applies to the main container.",
);

pub(super) const STARTUP_CPU_TIME: Key = key(
    "startup_cpu",
    Duration,
    Derived("250m or the CPU limit, for the length of answers_after"),
    "The CPU time that the application needs before it can respond. A CPU limit or a saturated node then slows its startup.",
);

pub(super) const CPU_CREDITS: Key = key(
    "cpu_credits",
    OneOf(&["standard", "unlimited"]),
    Derived("standard for T2, otherwise unlimited"),
    "The credit mode of burstable instances. Without credits, standard drops to baseline performance and unlimited pays for surplus credits.",
);

pub(super) const NETWORK_MBPS: Key = key(
    "network_mbps",
    Count(1, 10_000_000),
    Derived("estimated from the instance type"),
    "The baseline network bandwidth of a node in Mbit/s. A run that exceeds it gets a warning.",
);
