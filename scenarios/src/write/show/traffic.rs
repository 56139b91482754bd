//! Shows traffic sources, load balancers and servers, with defaults applied.

use super::TextOutput;
use crate::text::quantity::show_cpu;
use sim_eks::plan::traffic::TargetType;
use sim_eks::quantity::{counted, show_duration};
use sim_eks::{Model, Plan};

pub(super) fn show_traffic(page: &mut TextOutput, model: &Model) {
    if model.has_traffic() {
        for (title, rows) in [
            ("Traffic", source_rows(model)),
            ("Load balancers", load_balancer_rows(model)),
            ("Servers", server_rows(model)),
        ] {
            page.add_heading(title);
            page.add_table(&rows);
        }
    }
}

fn source_rows(plan: &Plan) -> Vec<Vec<String>> {
    let traffic = &plan.traffic;
    let rows = traffic.sources.iter().zip(plan.traffic_layout().sources).map(|(source, resolved)| {
        let entry_point =
            source.load_balancer.map_or("its ClusterIP".to_owned(), |index| traffic.load_balancers[index].title());
        vec![
            source.name.clone(),
            source.demand.describe(),
            format!("to {} through {entry_point}", traffic.servers[source.server].name),
            format!("timeout {}, retries {}", show_duration(resolved.client.timeout), resolved.client.retries),
        ]
    });
    rows.collect()
}

fn load_balancer_rows(plan: &Plan) -> Vec<Vec<String>> {
    let rows = plan.traffic.load_balancers.iter().zip(plan.traffic_layout().groups).map(|(planned, group)| {
        let targets = match group.target_type {
            TargetType::Ip if planned.readiness_gate => "ip targets, readiness gate",
            TargetType::Ip => "ip targets",
            TargetType::Instance => "instance targets",
            TargetType::InstanceLocal => "instance targets, policy Local",
        };
        let (interval, threshold) = (show_duration(group.check.interval), group.check.unhealthy_threshold);
        vec![
            planned.title(),
            targets.to_owned(),
            format!("cross-zone {}", if group.cross_zone { "on" } else { "off" }),
            format!("health check every {interval}, unhealthy threshold {threshold}"),
        ]
    });
    rows.collect()
}

fn server_rows(model: &Model) -> Vec<Vec<String>> {
    let servers = &model.traffic.servers;
    let rows = servers.iter().zip(model.traffic_layout().services).enumerate().map(|(index, (server, resolved))| {
        if model.traffic.is_shared_service(index) {
            return vec![server.name.clone(), "a Service that selects several workloads".to_owned()];
        }
        let called: Vec<&str> = server.calls.iter().map(|call| servers[call.to].name.as_str()).collect();
        let mean_ms = resolved.service_time.mean() * 1e3;
        let cpu = match model
            .objects
            .traffic
            .servers
            .get(&server.name)
            .is_some_and(|settings| settings.has_independent_cpu)
        {
            true => {
                ("and", server.cpu_per_request.unwrap_or(model.parameters.server.cpu_per_request).as_secs_f64() * 1e3)
            }
            false => ("including", mean_ms * resolved.cpu_share),
        };
        vec![
            server.name.clone(),
            format!("{}, queue {}", counted(resolved.workers as usize, "worker"), resolved.queue),
            format!("{mean_ms:.1}ms per request, {} {:.2}ms of CPU", cpu.0, cpu.1),
            server.cpu_limit_milli.map_or("no CPU limit".to_owned(), |limit| format!("CPU limit {}", show_cpu(limit))),
            if called.is_empty() { String::new() } else { format!("calls {}", called.join(", ")) },
        ]
    });
    rows.collect()
}
