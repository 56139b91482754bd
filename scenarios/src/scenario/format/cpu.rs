//! The keys for the CPU that pods use, and for the ceilings of instances.

use super::Absent::Then;
use super::Kind::{Count, Cpu, Duration, OneOf};
use super::{Key, key};

pub(super) const CPU_USE: Key = key(
    "cpu_use",
    Cpu,
    Then("none"),
    "CPU that the container uses all the time in each pod, besides requests and load; on a workload, its main container.",
);

pub(super) const STARTUP_CPU: Key = key(
    "startup_cpu",
    Duration,
    Then("250m or its limit, throughout answers_after"),
    "CPU time that its program needs before it answers. A CPU limit or a saturated node then makes the start slower.",
);

pub(super) const CPU_CREDITS: Key = key(
    "cpu_credits",
    OneOf(&["standard", "unlimited"]),
    Then("standard for T2, else unlimited"),
    "What a burstable instance does without CPU credits: fall to its baseline, or borrow credits at a price.",
);

pub(super) const NETWORK_MBPS: Key = key(
    "network_mbps",
    Count(1, 10_000_000),
    Then("estimated from the instance type"),
    "The baseline bandwidth of a node in Mbit/s. A run that exceeds it gets a warning.",
);
