//! Makes a Service need its Istio waypoint, through which all calls to it pass.
//!
//! Source: istio.io, "Configure waypoint proxies".

use super::super::{NamespacedName, qualified_name};
use super::request_paths::RequestPaths;
use super::{Cluster, gateway_api};
use crate::read::workloads::selectors::Labels;
use crate::tables::account::Fate;
use crate::tables::table_builder::Table;
use sim_eks::objects::Severity;
use sim_kernel::{SortedMap, SortedSet};

const WAYPOINT_LABEL: &str = "istio.io/use-waypoint";

/// Returns the labels that choose the waypoint of a Service or of its namespace.
pub(in crate::read::workloads::traffic) fn waypoint_labels(mut labels: Labels) -> Labels {
    labels.retain(|key, _| key.starts_with(WAYPOINT_LABEL) || key == "istio.io/ingress-use-waypoint");
    labels
}

/// Adds a call from each workload behind such a Service to the waypoint. Requests from a load balancer or gateway pass
/// the waypoint only if a label says so. Without it, the call of a `public` Service is therefore only guessed.
pub(super) fn add_calls(
    objects: &gateway_api::Objects,
    public: &SortedSet<NamespacedName>,
    cluster: &Cluster<'_>,
    paths: &mut RequestPaths,
) {
    let (mut hosts, mut calls) = (SortedMap::new(), SortedMap::new());
    for (name, service) in &cluster.traffic.services {
        let label =
            |key: &str| service.waypoint_labels.get(key).map(String::as_str).or(cluster.namespace_label(&name.0, key));
        let Some(waypoint) = label(WAYPOINT_LABEL).filter(|it| *it != "none") else { continue };
        let waypoint = (label("istio.io/use-waypoint-namespace").unwrap_or(&name.0).to_owned(), waypoint.to_owned());
        let find = || objects.gateways.get(&waypoint)?.workload(cluster)?.service_backend;
        let subject = format!("the waypoint {}", qualified_name(&waypoint));
        let Some(host) = *hosts.entry(waypoint.clone()).or_insert_with(find) else {
            let text =
                format!("calls to {} pass {subject}, which is not in the input. Add its Gateway", qualified_name(name));
            paths.add_defect(&qualified_name(&waypoint), service.line, Severity::Open, text);
            paths.account.add(subject, service.line, Fate::Unresolved, "it is not in the input");
            continue;
        };
        paths.account.add(subject, cluster.workload_at(host.index).line(), Fate::Simulated, "");
        let is_guessed = public.contains(name) && label("istio.io/ingress-use-waypoint") != Some("true");
        for backend in cluster.workloads_behind(name) {
            if cluster.workload_at(backend.index).label(gateway_api::GATEWAY_NAME_LABEL).is_none() {
                let call = calls.entry(&backend.name).or_insert((&host.name, service.line, false));
                call.2 |= is_guessed;
            }
        }
    }
    for (from, (to, line, is_guessed)) in calls {
        let mut table = Table::new(line);
        table
            .set_text("name", line, format!("{from}-via-waypoint"))
            .set_text("from", line, from)
            .set_text("to", line, to);
        table.set_text("connections", line, "pooled").set_flag("guessed", line, is_guessed);
        paths.calls.push(table);
    }
}
