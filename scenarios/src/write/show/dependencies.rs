//! Shows the external dependencies, with defaults applied.

use super::TextOutput;
use sim_eks::Model;
use sim_eks::objects::{Dependency, DependencyKind, InstanceZone};
use sim_eks::quantity::show_duration;

pub(super) fn show_dependencies(page: &mut TextOutput, model: &Model) {
    if model.objects.dependencies.is_empty() {
        return;
    }
    page.add_heading("Dependencies outside the cluster");
    let all = model.objects.dependencies.iter().enumerate();
    page.add_table(&all.flat_map(|(index, dependency)| dependency_rows(model, index, dependency)).collect::<Vec<_>>());
}

fn dependency_rows(model: &Model, index: usize, dependency: &Dependency) -> Vec<Vec<String>> {
    let zone = |zone: &Option<InstanceZone>| match zone {
        Some(zone) => zone.name(&model.cluster).to_owned(),
        None if dependency.zones.is_empty() => "a random zone".to_owned(),
        None => format!(
            "one of {}",
            dependency.zones.iter().map(|it| it.name(&model.cluster)).collect::<Vec<_>>().join("/")
        ),
    };
    let mut lines = vec![dependency.kind.title().to_owned()];
    if dependency.kind != DependencyKind::Regional {
        let standbys: Vec<String> =
            dependency.standbys.iter().map(|standby| format!("standby in {}", zone(standby))).collect();
        let standbys = if standbys.is_empty() { "no standby".to_owned() } else { standbys.join(", ") };
        lines[0] += &format!(", primary in {}, {standbys}", zone(&dependency.primary));
        let [detection, ttl] = [dependency.detection_time, dependency.dns_ttl].map(show_duration);
        let failover = format!("failover {}, detection {detection}, DNS TTL {ttl}", dependency.failover_time);
        lines.extend((!dependency.standbys.is_empty()).then_some(failover));
        lines.push(format!("restart {}", dependency.restart_time));
    }
    let [dead_after, cache] = [dependency.client_dead_after, dependency.client_dns_cache].map(show_duration);
    lines.push(format!("clients keep dead connections for {dead_after}, and addresses for {cache} beyond the TTL"));
    let bytes = dependency.request_bytes.map_or_else(String::new, |bytes| format!(", {bytes} bytes per call"));
    lines.push(format!("latency {}{bytes}", dependency.latency));
    let calls = model.objects.dependency_calls.iter().filter(|outbound| outbound.call.to == index);
    lines.extend(calls.map(|outbound| {
        let guessed = if model.is_guessed(&outbound.call) { " (guessed)" } else { "" };
        format!("called by {}{guessed}", model.traffic.servers[outbound.server].name)
    }));
    let names = std::iter::once(dependency.name.clone()).chain(std::iter::repeat(String::new()));
    names.zip(lines).map(|(name, line)| vec![name, line]).collect()
}
