//! Reads the settings for the replacement and the boot of EC2 instances.

use crate::tables::fields::Fields;
use sim_eks::objects::InstanceSettings;

/// Returns the default settings, overridden by the keys in the `[instances]` table.
pub(super) fn resolve(file: &Fields) -> InstanceSettings {
    let mut settings = InstanceSettings::default();
    let Some(fields) = file.table("instances") else { return settings };
    let count = |key: &str, default: u32| fields.count(key).map_or(default, |count| *count as u32);
    let duration = |key: &str, default| fields.duration(key).copied().unwrap_or(default);
    settings.health_check_interval = duration("health_check_interval", settings.health_check_interval);
    settings.replacement_percent = count("replacement_percent", settings.replacement_percent);
    settings.auto_mode_boot_percent = count("auto_mode_boot_percent", settings.auto_mode_boot_percent);
    settings.metal_delay = duration("metal_delay", settings.metal_delay).min(super::DURATION_MAX);
    settings.gpu_termination_delay =
        duration("gpu_termination_delay", settings.gpu_termination_delay).min(super::DURATION_MAX);
    settings.fargate_unpack_rate = count("fargate_unpack_rate", settings.fargate_unpack_rate);
    settings.memory_hang_percent = count("memory_hang_percent", settings.memory_hang_percent);
    settings.system_disk_gib = count("system_disk_gib", settings.system_disk_gib);
    settings
}
