//! Recognizes health checks and metrics scrapes, which are not user traffic.

const PROBE_USER_AGENTS: [&str; 8] = [
    "kube-probe/",
    "Prometheus/",
    "ELB-HealthChecker/",
    "Amazon-Route53-Health-Check-Service",
    "Envoy/HC",
    "grpc_health_probe",
    "vm_promscrape",
    "vmagent",
];

/// The paths of health and metrics endpoints. A request's whole path must match, because a longer path such as
/// `/patients/7/health` may belong to an application's API.
const PROBE_PATHS: [&str; 16] = [
    "/health",
    "/health/live",
    "/health/ready",
    "/api/health",
    "/ready",
    "/live",
    "/ping",
    "/metrics",
    "/-/healthy",
    "/-/ready",
    "/stats/prometheus",
    "/actuator/health",
    "/actuator/prometheus",
    "/q/health",
    "/q/health/live",
    "/q/health/ready",
];

/// Path segments that identify a health check, wherever they occur in the path.
const PROBE_PATH_SEGMENTS: [&str; 9] = [
    "healthz",
    "_healthz",
    "livez",
    "readyz",
    "healthcheck",
    "health-check",
    "liveness",
    "readiness",
    "grpc.health.v1.Health",
];

pub(super) fn is_probe_user_agent(agent: &str) -> bool {
    PROBE_USER_AGENTS.iter().any(|start| agent.starts_with(start))
}

/// Whether a URL path is a well-known health or metrics endpoint. The query string is ignored.
pub(super) fn is_probe_path(path: &str) -> bool {
    let path = path.split_once('?').map_or(path, |(path, _)| path).trim_end_matches('/');
    PROBE_PATHS.contains(&path) || path.split('/').any(|segment| PROBE_PATH_SEGMENTS.contains(&segment))
}

/// Whether a span name, such as `GET /healthz` or `grpc.health.v1.Health/Check`, refers to a health or metrics
/// endpoint.
pub(super) fn is_probe_span_name(name: &str) -> bool {
    let last_word = name.rsplit_once(' ').map_or(name, |(_, word)| word);
    is_probe_path(last_word.strip_prefix("grpc.").filter(|rest| rest.starts_with("grpc.")).unwrap_or(last_word))
}
