//! Names the default that a public service needs DNS, where a miss may rest on it.

use super::RunWarning;
use sim_eks::record::{DetailedRecord, DownReason, NeedKind};
use sim_eks::spec::Spec;

pub(super) const KIND: &str = "assumed_dns_need";
/// The key of the assumption, as the check of assumptions has it.
pub(super) const ASSUMPTION: &str = "deployments.NAME.needs_dns";

impl RunWarning {
    /// Returns a warning on the public service that lost the most time for lack of DNS, if no setting says that it needs it.
    pub(super) fn of_assumed_dns_need(spec: Spec<'_>, records: &[DetailedRecord]) -> Option<RunWarning> {
        let mut longest = None;
        for downtime in records.iter().flat_map(|record| &record.details.service_downtimes) {
            let lacks_dns = downtime.main_period(spec.plan().end()).is_some_and(|period| {
                matches!(period.reason, DownReason::Needs { kind: NeedKind::Dns, .. } | DownReason::LookupsFail)
            });
            if downtime.is_public && lacks_dns && longest.is_none_or(|(down, _)| down < downtime.down) {
                let workloads = workloads_without_setting(spec, &downtime.service);
                if !workloads.is_empty() {
                    longest = Some((downtime.down, &downtime.service));
                }
            }
        }
        let (_, service) = longest?;
        let mut flags = String::new();
        for workload in workloads_without_setting(spec, service) {
            let key = if workload.contains('.') { format!("'\"{workload}\"'") } else { workload };
            flags += &format!(" --set deployments.{key}.needs_dns=false");
        }
        let dns = if spec.has_node_local_dns() { "cluster DNS" } else { "CoreDNS" };
        let text =
            format!("{service} is assumed to need DNS, so it fails while {dns} is down. If it needs none, add{flags}");
        Some(RunWarning { kind: KIND.to_owned(), text, configuration: None })
    }
}

/// Returns the workloads of a service that leave `needs_dns` unset, as `namespace/name`.
fn workloads_without_setting(spec: Spec<'_>, service: &String) -> Vec<String> {
    let members = spec.objects().service_map.selected.get(service);
    let mut names = Vec::new();
    for (index, _) in spec.workloads().enumerate().filter(|(_, it)| it.software().needs_dns.is_none()) {
        let name = spec.plan().workload_full_name(index);
        if members.map_or(name == *service, |members| members.contains(&name)) {
            names.push(name);
        }
    }
    names
}
