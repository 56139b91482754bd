//! Shows the calls between services, the request types (`class`) and the connection settings.

use super::TextOutput;
use sim_eks::Model;
use sim_eks::objects::{CallSettings, ServerSettings, TerminationStep};
use sim_eks::plan::traffic::{Algorithm, Call, Reuse};
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

pub(super) fn show_calls(page: &mut TextOutput, model: &Model) {
    let (traffic, settings, defaults) = (model.full_traffic(), &model.objects.traffic, CallSettings::default());
    let mut rows = Vec::new();
    for server in &traffic.servers {
        let mut stage = 0;
        for call in &server.calls {
            let config = settings.calls.get(&call.name).unwrap_or(&defaults);
            stage += u32::from(!config.with_previous);
            let operations = settings.servers.get(&server.name).map_or(&[][..], |config| &config.operations);
            let is_step = operations.iter().flat_map(|it| &it.steps).any(|step| step.call == call.name);
            let when = if is_step { "in operations".to_owned() } else { format!("stage {stage}") };
            let route = format!("{} to {}", server.name, traffic.servers[call.to].name);
            rows.push(vec![call.name.clone(), route, when, describe_call(call, config).join(", ")]);
        }
    }
    if !rows.is_empty() {
        page.add_heading("Calls");
        page.add_table(&rows);
    }

    let sources = settings.sources.iter().map(|(name, config)| {
        let class = config.class.as_ref().map(|class| format!("class {class}"));
        (
            format!("traffic {name}"),
            class.into_iter().chain(describe_connection_age(config.max_connection_age)).collect(),
        )
    });
    let servers = settings.servers.iter().map(|(name, config)| (format!("server {name}"), describe_server(config)));
    let non_default = sources.chain(servers).filter(|(_, words): &(String, Vec<String>)| !words.is_empty());
    let rows: Vec<Vec<String>> = non_default.map(|(name, words)| vec![name, words.join("; ")]).collect();
    if !rows.is_empty() {
        page.add_heading("Request classes and connections");
        page.add_table(&rows);
    }
}

fn describe_connection_age(limit: Option<SimDuration>) -> Option<String> {
    limit.map(|limit| format!("max connection age {}", show_duration(limit)))
}

fn describe_call(call: &Call, config: &CallSettings) -> Vec<String> {
    let balancing = config.balancing.map(|balancing| {
        let algorithm = match balancing.algorithm {
            Algorithm::RoundRobin => "round robin",
            Algorithm::LeastOutstanding => "least request",
            Algorithm::Random => "random",
        };
        let [interval, ttl] = [balancing.resolve_interval, balancing.dns_ttl].map(show_duration);
        format!("client-side {algorithm} (lookups {interval} apart, TTL {ttl})")
    });
    let sources = config.sources.as_ref().map(|names| match names.as_slice() {
        [] => "for no traffic".to_owned(),
        names => format!("for traffic {}", names.join(" and ")),
    });
    let words = [
        config.guessed.then(|| "guessed".to_owned()),
        (call.fan_out != 1.0).then(|| format!("{} per request", (call.fan_out * 1e4).round() / 1e4)),
        (!call.required).then(|| "optional".to_owned()),
        sources,
        config.alternative.as_ref().map(|one| format!("one of {} with weight {}", one.group, one.weight)),
        (call.client.connections == Reuse::Multiplexed).then(|| "multiplexed".to_owned()),
        balancing,
        describe_connection_age(config.max_connection_age),
    ];
    words.into_iter().flatten().collect()
}

fn describe_server(config: &ServerSettings) -> Vec<String> {
    let classes = config.classes.iter().map(|(class, cost)| {
        let time = cost.service_time.as_ref().map(|distribution| format!(" {:.1}ms", distribution.mean() * 1e3));
        let cpu = cost.cpu_per_request.map(|cpu| format!(" with {} of CPU", show_duration(cpu)));
        format!("class {class}{}{}", time.unwrap_or_default(), cpu.unwrap_or_default())
    });
    let step = |step| if step == TerminationStep::Sigterm { "SIGTERM" } else { "its preStop hook" };
    let others = [
        (config.operations.len() > 1).then(|| format!("{} operations", config.operations.len())),
        describe_connection_age(config.max_connection_age),
        config.drops_abandoned.then(|| "drops abandoned requests".to_owned()),
        config.fails_health_check.map(|from| format!("fails health checks from {}", step(from))),
    ];
    classes.chain(others.into_iter().flatten()).collect()
}
