//! Shows each service's downtime limit, and the proxies that it needs.

use super::TextOutput;
use sim_eks::Model;
use sim_eks::quantity::show_duration;
use sim_eks::spec::{GraphService, ServiceGraph};

pub(super) fn show_service_limits(page: &mut TextOutput, model: &Model) {
    if model.objects.service_limits.is_none() {
        return;
    }
    page.add_heading("Service limits");
    let row = |service: &GraphService| {
        let limit = service.limit.map_or_else(|| "no limit".to_owned(), show_duration);
        let origin = if service.has_default_limit { " (default)" } else { "" };
        let proxies: Vec<String> = service.proxies.iter().map(|proxy| model.workload_full_name(*proxy)).collect();
        let access = match service.is_public {
            true if proxies.is_empty() => "public".to_owned(),
            true => format!("public, through {}", proxies.join(" or ")),
            false => "not public".to_owned(),
        };
        vec![service.name.clone(), format!("{limit}{origin}"), access]
    };
    let graph = ServiceGraph::of(model);
    page.add_table(&graph.services().iter().filter(|service| service.is_judged).map(row).collect::<Vec<_>>());
}
