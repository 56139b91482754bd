//! Shows the proxies and their routes, with presets applied.

use super::TextOutput;
use sim_eks::Model;
use sim_eks::objects::{Proxy, ProxyPolicy};
use sim_eks::plan::traffic::{Algorithm, Call};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

pub(super) fn show_proxies(page: &mut TextOutput, model: &Model) {
    let (traffic, settings) = (&model.traffic, &model.objects.traffic);
    let paths = traffic.sources.iter().filter_map(|it| Some(vec![it.name.clone(), settings.path_of(traffic, it)?]));
    let servers = traffic.servers.iter().enumerate().filter(|(index, _)| !traffic.is_shared_service(*index));
    let proxies = servers.filter_map(|(index, server)| Some(proxy_row(&server.name, model.proxy_of(index)?)));
    let routes = traffic.calls().filter_map(|call| Some(route_row(model, call, model.proxy_policy(&call.name)?)));
    let sections: [(&str, Vec<Vec<String>>); 3] =
        [("Paths", paths.collect()), ("Proxies", proxies.collect()), ("Routes", routes.collect())];
    for (title, rows) in sections.iter().filter(|(_, rows)| !rows.is_empty()) {
        page.add_heading(title);
        page.add_table(rows);
    }
}

fn proxy_row(server: &str, proxy: &Proxy) -> Vec<String> {
    let source = proxy.control_plane.as_deref().unwrap_or("the API server");
    let exits = match proxy.native {
        true => "exits after the application".to_owned(),
        false => format!("exits within {} of SIGTERM", show_duration(proxy.exits_after())),
    };
    let endpoints = format!("endpoints from {source} after {}", proxy.endpoint_lag);
    vec![server.to_owned(), proxy.title().to_owned(), endpoints, exits]
}

fn route_row(model: &Model, call: &Call, policy: &ProxyPolicy) -> Vec<String> {
    let limit = |time: Option<SimDuration>| time.map_or("none".to_owned(), show_duration);
    let mut balancing = vec![match (policy.uses_cluster_ip, policy.algorithm) {
        (true, _) => "to the ClusterIP",
        (false, Algorithm::RoundRobin) => "round robin",
        (false, Algorithm::LeastOutstanding) => "least request",
        (false, Algorithm::Random) => "random",
    }];
    if !policy.uses_cluster_ip {
        balancing.extend(policy.locality.then_some("prefers its own zone"));
        balancing.extend(policy.outlier_detection.map(|_| "outlier detection"));
    }
    let alternative = model.objects.traffic.calls.get(&call.name).and_then(|settings| settings.alternative.as_ref());
    let weight = alternative.map(|alternative| alternative.weight).filter(|weight| *weight != 1.0);
    vec![
        weight.map_or(call.name.clone(), |weight| format!("{}, weight {weight:.2}", call.name)),
        balancing.join(", "),
        format!(
            "timeout {}, each attempt {}, connect {}",
            limit(policy.timeout),
            limit(policy.try_timeout),
            show_duration(policy.connect_timeout)
        ),
        format!("retries {}", policy.retries),
    ]
}
