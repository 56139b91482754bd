//! Reads CapacityBuffers: spare capacity that Karpenter keeps ready for future pods.

use super::steps;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::quantity::{show_cpu, show_memory};
use sim_eks::plan::{CapacityBuffer, PlannedWorkload};

/// Reads the scenario's `capacity_buffers` list. Reports an error if the scenario has this list but does not use
/// Karpenter.
pub(super) fn resolve(
    file: &Fields,
    autoscaler: Option<&str>,
    deployments: &[PlannedWorkload],
    errors: &mut Errors,
) -> Vec<CapacityBuffer> {
    if autoscaler != Some("karpenter") {
        if file.has("capacity_buffers") {
            let problem = "capacity buffers require autoscaler.kind = \"karpenter\"";
            errors.add(file.line_of("capacity_buffers"), "capacity_buffers", problem);
        }
        return Vec::new();
    }
    let mut buffers: Vec<CapacityBuffer> = Vec::new();
    for fields in file.tables("capacity_buffers").into_iter().flatten() {
        let Some(buffer) = read_buffer(fields, deployments, errors) else { continue };
        if buffers.iter().any(|other| other.name == buffer.name) {
            let problem = format!("duplicate CapacityBuffer {}", quoted(&buffer.name));
            errors.add(fields.line_of("name"), fields.key_path("name"), problem);
        }
        buffers.push(buffer);
    }
    buffers
}

fn read_buffer(fields: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) -> Option<CapacityBuffer> {
    let name = fields.text("name").cloned();
    let deployment = steps::resolve_target_deployment(fields, deployments, errors)?;
    let limit = |key: &str| fields.table("limits")?.count(key).copied();
    let size = |key: &str| fields.count(key).map(|count| *count as u32);
    let buffer = CapacityBuffer {
        name: name?,
        deployment,
        replicas: size("replicas"),
        percentage: size("percentage"),
        cpu_limit: limit("cpu"),
        memory_limit: limit("memory"),
    };
    let sizes = ["replicas", "percentage", "limits"];
    if !sizes.iter().any(|key| fields.has(key)) {
        let problem = "missing size; set replicas, percentage or limits";
        errors.add(fields.line, fields.key_path("replicas"), problem);
    }
    let planned = &deployments[deployment];
    let unbounded = CapacityBuffer { replicas: Some(u32::MAX), ..buffer.clone() };
    if fields.has("limits") && unbounded.pods(0, planned.requests) == 0 {
        let (cpu, memory) = (show_cpu(planned.requests.milli_cpu), show_memory(planned.requests.memory_mib));
        let problem =
            format!("the limits are too small for one {} pod, which requests {cpu} CPU and {memory}", planned.name);
        errors.add(fields.line_of("limits"), fields.key_path("limits"), problem);
    }
    Some(buffer)
}
