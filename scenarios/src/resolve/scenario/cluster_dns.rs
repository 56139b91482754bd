//! Gives CoreDNS the replicas of its autoscaling, and the load of `[measured_dns]`.

use super::parameter_values::ResolvedParameters;
use super::traffic::values::read_request_rate;
use crate::known::add_ons::{self, COREDNS_REPLICAS};
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::preflight::offered;

const ORIGIN: &str = "CoreDNS's measured queries";

pub(super) fn resolve(file: &Fields, settings: &ResolvedParameters, model: &mut Model, errors: &mut Errors) {
    let add_on = file.table("cluster").and_then(|cluster| cluster.table("coredns"));
    let stated = add_on.and_then(|it| Some([*it.count("min_replicas")? as u32, *it.count("max_replicas")? as u32]));
    model.objects.scalability.coredns_autoscaling =
        stated.or_else(|| add_ons::has_proportional_dns_autoscaler(model).then_some(COREDNS_REPLICAS));
    // A dump shows the replicas that really run.
    if let Some(index) = add_ons::coredns(model).filter(|_| model.objects.nodes.is_empty()) {
        let mut replicas: Vec<u32> = model.deployments.iter().map(|workload| workload.replicas).collect();
        add_ons::autoscale_coredns(model, &mut replicas);
        model.plan.deployments[index].replicas = replicas[index];
    }
    let Some(measured) = file.table("measured_dns") else { return };
    if let [Some(queries), forwarded] =
        ["queries", "forwarded"].map(|key| read_request_rate(measured, key, 0.0, errors))
    {
        fit_load(settings, model, queries, forwarded);
    }
}

/// Sets the parameters so that the pods send `queries` a second, of which CoreDNS passes `forwarded` on.
fn fit_load(settings: &ResolvedParameters, model: &mut Model, queries: f64, forwarded: Option<f64>) {
    if let Some(forwarded) = forwarded.filter(|_| queries > 0.0) {
        // The counters already include the search path and the cache.
        let share = (forwarded / queries).min(1.0).to_string();
        let values =
            [("search_queries", "0"), ("upstream_queries", "1"), ("cache_hits", "0"), ("external_share", &share)];
        for (name, value) in values {
            settings.derive(model, &format!("coredns.{name}"), value, ORIGIN);
        }
    }
    // A cache that a setting adds must lower the load, and not raise the fitted rate.
    let mut parameters = model.parameters.coredns.clone();
    parameters.node_cache_hits = 0.0;
    let pods: f64 = model.deployments.iter().map(|workload| f64::from(workload.replicas)).sum();
    let pods = pods - add_ons::coredns(model).map_or(0.0, |index| model.deployments[index].replicas.into());
    let names = queries / offered(pods.max(1.0), &parameters).queries;
    settings.derive(model, "coredns.names_per_second", &format!("{:.4}", names.min(1e5)), ORIGIN);
}
