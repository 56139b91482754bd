//! Reads `resource_quotas`.

use super::{join_truncated, namespaced_tables};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, QuotaResource, QuotaScope, ResourceQuota};
use sim_eks::plan::{SYSTEM_CLUSTER_CRITICAL, SYSTEM_NODE_CRITICAL};

const QUOTAS_KEY: &str = "resource_quotas";

const RESOURCE_KEYS: [(&str, QuotaResource); 6] = [
    ("pods", QuotaResource::Pods),
    ("cpu", QuotaResource::CpuRequests),
    ("memory", QuotaResource::MemoryRequests),
    ("cpu_limit", QuotaResource::CpuLimits),
    ("memory_limit", QuotaResource::MemoryLimits),
    ("gpus", QuotaResource::Gpus),
];

pub(super) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) {
    for (fields, namespace, name) in namespaced_tables(file, QUOTAS_KEY, errors) {
        let mut quota = ResourceQuota::default();
        quota.source = errors.format_position(fields.line);
        quota.name = name.to_owned();
        quota.namespace = namespace.to_owned();
        quota.hard =
            RESOURCE_KEYS.iter().filter_map(|(key, resource)| Some((*resource, *fields.count(key)?))).collect();
        quota.scopes.extend(fields.text("scope").map(|scope| match scope.as_str() {
            "BestEffort" => QuotaScope::BestEffort,
            _ => QuotaScope::NotBestEffort,
        }));
        quota.scopes.extend(read_priorities(fields, "priorities", errors).map(QuotaScope::PriorityIn));
        quota.scopes.extend(read_priorities(fields, "except_priorities", errors).map(QuotaScope::PriorityNotIn));
        model.objects.resource_quotas.push(quota);
    }
    if !model.objects.resource_quotas.is_empty() {
        let warning = quota_exceeded_warning(model);
        model.diagnostics.extend(warning);
    }
}

fn read_priorities(fields: &Fields, key: &str, errors: &mut Errors) -> Option<Vec<i32>> {
    let mut values = Vec::new();
    for (index, item) in fields.texts(key)?.iter().enumerate() {
        match (item.text.as_str(), item.text.parse()) {
            ("system-cluster-critical", _) => values.push(SYSTEM_CLUSTER_CRITICAL),
            ("system-node-critical", _) => values.push(SYSTEM_NODE_CRITICAL),
            (_, Ok(value)) => values.push(value),
            (text, Err(_)) => {
                let problem = format!("expected the value of a PriorityClass such as \"1000\", found {}", quoted(text));
                errors.add(item.line, format!("{}[{index}]", fields.key_path(key)), problem);
            }
        }
    }
    Some(values)
}

/// Returns a warning about the workloads that cannot create all of their initial replicas because of a quota.
fn quota_exceeded_warning(model: &Model) -> Option<Diagnostic> {
    let over_quota = model.workloads_over_quota();
    let namespace = model.namespace_of(over_quota.first()?.0);
    let place = model.objects.resource_quotas.iter().find(|quota| quota.namespace == namespace)?.source.clone();
    let describe = |(index, admitted, reason): &(usize, u32, String)| {
        let (name, replicas) = (model.workload_full_name(*index), model.deployments[*index].replicas);
        format!("{name} gets {admitted} of {replicas} pods ({reason})")
    };
    Diagnostic::of_each(
        &over_quota,
        |it| model.workload_full_name(it.0),
        |over_quota| {
            let workloads = join_truncated(over_quota.iter().map(describe).collect());
            let text = format!("a ResourceQuota rejects pods even before any fault: {workloads}");
            Diagnostic::new(DiagnosticKind::Quota, &place, QUOTAS_KEY, text)
        },
    )
}
