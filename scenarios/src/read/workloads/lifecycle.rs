//! Pod startup and termination: images, init containers, readiness probes, preStop hooks and grace periods.

use super::buffered_diagnostics::BufferedDiagnostics;
use super::containers::{ContainerRole, Containers, DEFAULT_PROBE_PERIOD_S};
use super::field_cursor::FieldCursor;
use super::timestamps::seconds_between;
use crate::known::known_software::strip_image_tag;
use crate::tables::table_builder::Table;
use sim_eks::objects::DiagnosticKind;
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// The default termination grace period, in seconds. Source: kubernetes/kubernetes, pkg/apis/core/v1/defaults.go.
pub(super) const DEFAULT_GRACE_PERIOD_S: u64 = 30;

/// The assumed run time of an init container, in seconds. Most init containers only wait for a service or copy a file.
const ASSUMED_INIT_RUN_TIME_S: u64 = 1;

/// Writes a pod's images, init containers and readiness delay to its workload's table.
pub(super) fn write_startup_settings(containers: &Containers, table: &mut Table, remarks: &mut BufferedDiagnostics) {
    write_images(containers, table, remarks);
    write_readiness_delay(containers, table);
}

/// Writes the main container's image to the scenario key `image`, and all other containers to `init_containers`.
/// Sidecars are listed there too, with a run time of 0 seconds, because the node must pull their images before the pod
/// can be Ready.
fn write_images(containers: &Containers, table: &mut Table, remarks: &mut BufferedDiagnostics) {
    let Some(main) = containers.main() else { return };
    let line = main.source_line.0;
    let is_logged_in = |image: &str| containers.has_pull_secrets && registry_kind(image) == "public";
    if containers.all.iter().any(|container| is_logged_in(&container.image)) {
        remarks.warn(
            DiagnosticKind::Assumption,
            line,
            "its imagePullSecrets are assumed to lift Docker Hub's limit on pulls; if not, set registry=public",
        );
    }
    let registry_kind = |image: &str| if is_logged_in(image) { "internet" } else { registry_kind(image) };
    if !main.image.is_empty() {
        table.set_text("image", line, &main.image).set_text("registry", line, registry_kind(&main.image));
        // `Never` is treated as `IfNotPresent`, because a pod with `Never` can run only if its image is already on the
        // node.
        let always = main.always_pulls.unwrap_or_else(|| default_pull_policy(&main.image) == "Always");
        table.set_text("image_pull_policy", line, if always { "Always" } else { "IfNotPresent" });
    }
    let main_registry = registry_kind(&main.image);
    let mut guessed = None;
    let mut init_containers = Vec::new();
    for other in containers.all.iter().filter(|other| !std::ptr::eq(*other, main)) {
        let runs_first = other.role == ContainerRole::Init;
        if runs_first && other.init_run_time_seconds.is_none() {
            guessed = guessed.or(Some(other.source_line.0));
        }
        let seconds = if runs_first { other.init_run_time_seconds.unwrap_or(ASSUMED_INIT_RUN_TIME_S) } else { 0 };
        match other.image.as_str() {
            "" if !runs_first => {}
            "" => init_containers.push(format!("{seconds}s")),
            image if registry_kind(image) == main_registry => init_containers.push(format!("{seconds}s {image}")),
            image => init_containers.push(format!("{seconds}s {image} {}", registry_kind(image))),
        }
    }
    table.set_text_list("init_containers", line, init_containers);
    if let Some(line) = guessed {
        remarks.note_assumption(
            line,
            format!("the run time of the init containers is unknown, so {ASSUMED_INIT_RUN_TIME_S}s each is assumed"),
        );
    }
}

/// Returns the observed run time of an init container, in seconds.
pub(super) fn init_container_run_time(name: &str, status: Option<FieldCursor<'_>>) -> Option<u64> {
    let mut known = status?.items("initContainerStatuses");
    let ended = known.find(|known| known.text("name") == Some(name))?.at("state.terminated")?;
    seconds_between(ended.text("startedAt")?, ended.text("finishedAt")?)
}

/// Classifies an image's registry as Amazon ECR, Docker Hub (which rate-limits pulls), or another internet registry.
fn registry_kind(image: &str) -> &'static str {
    let host = image.split_once('/').map(|(host, _)| host);
    match host.filter(|host| host.contains(['.', ':']) || *host == "localhost") {
        None | Some("docker.io" | "index.docker.io" | "registry-1.docker.io") => "public",
        Some(host) if host.contains(".dkr.ecr") => "ecr",
        Some(_) => "internet",
    }
}

/// Returns the default `imagePullPolicy` of an image. It is `Always` if the image has the tag `latest`, or has neither
/// a tag nor a digest.
fn default_pull_policy(image: &str) -> &'static str {
    match &image[strip_image_tag(image).len()..] {
        "" | ":latest" => "Always",
        _ => "IfNotPresent",
    }
}

/// Writes `readiness_initial_delay`, the minimum time from container start until all readiness probes have passed. If
/// this delay is zero, nothing is written, and the scenario's default startup time applies.
fn write_readiness_delay(containers: &Containers, table: &mut Table) {
    let probed = containers.long_running().filter_map(|container| {
        let ready = container.readiness_probe.as_ref()?;
        let delay = ready.initial_delay.max(container.startup_probe.as_ref().map_or(0, |probe| probe.initial_delay));
        Some((delay.saturating_add(ready.further_successes_s()), ready.period, ready.source_line.0))
    });
    if let Some((delay, period, line)) = probed.max().filter(|(delay, _, _)| *delay > 0) {
        table.set_text("readiness_initial_delay", line, format_seconds(delay));
        if period != DEFAULT_PROBE_PERIOD_S {
            table.set_text("readiness_period", line, format_seconds(period));
        }
    }
}

/// Writes the termination grace period and the duration of the main container's preStop hook. Each container gets
/// SIGTERM when its own hook ends, so a sidecar's sleep does not keep the application serving.
pub(super) fn write_termination_settings(
    spec: FieldCursor<'_>,
    containers: &Containers,
    table: &mut Table,
    remarks: &mut BufferedDiagnostics,
) {
    let given = spec.get("terminationGracePeriodSeconds");
    let grace = spec.count("terminationGracePeriodSeconds").unwrap_or(DEFAULT_GRACE_PERIOD_S);
    let mut sleep = None;
    for container in spec.items("containers") {
        let Some(hook) = container.at("lifecycle.preStop") else { continue };
        let is_main = containers.main().is_none_or(|main| container.text("name").is_none_or(|name| name == main.name));
        match hook_sleep_seconds(hook) {
            Some(seconds) => sleep = sleep.or(is_main.then_some((seconds, hook.line()))),
            None => {
                table.set_flag("pre_stop_script", hook.line(), true);
                remarks.add_unmodelled_feature("Pod.spec.containers.lifecycle.preStop (other than sleep)", hook.line());
            }
        }
    }
    if let Some((hook, line)) = sleep.filter(|(hook, _)| *hook > 0) {
        if hook >= grace {
            let text = format!(
                "the preStop hook sleeps {hook}s but terminationGracePeriodSeconds is {grace}, so the container is \
                 killed before it can shut down"
            );
            remarks.warn(DiagnosticKind::KilledContainer, line, text);
        }
        table.set_text("pre_stop", line, format_seconds(hook.min(grace)));
    }
    if let Some(given) = given.filter(|_| grace != DEFAULT_GRACE_PERIOD_S) {
        table.set_text("termination_grace", given.line(), format_seconds(grace));
    }
}

/// Returns the sleep time of a hook in seconds, from its `sleep` action or from a command such as `sh -c "sleep 15"`.
fn hook_sleep_seconds(hook: FieldCursor<'_>) -> Option<u64> {
    if let Some(seconds) = hook.count("sleep.seconds") {
        return Some(seconds);
    }
    let command: Vec<&str> = hook.items("exec.command").filter_map(|word| word.node.text()).collect();
    let command = command.join(" ");
    let words = command.split(|c: char| c.is_whitespace() || ";&|\"'".contains(c));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let pairs = words.windows(2).filter(|pair| pair[0].rsplit('/').next() == Some("sleep"));
    let slept: Vec<u64> = pairs.filter_map(|pair| pair[1].trim_end_matches('s').parse().ok()).collect();
    // The preStop hook of ingress-nginx, `/wait-shutdown`, only sends SIGTERM and waits for NGINX to exit. Treat that
    // hook as a sleep of 0 seconds.
    (!slept.is_empty() || words.contains(&"/wait-shutdown")).then(|| slept.into_iter().fold(0, u64::saturating_add))
}

/// Formats seconds as a duration, capped at 31 days, which is the maximum length of a simulation.
pub(super) fn format_seconds(count: u64) -> String {
    show_duration(SimDuration::from_secs(count.min(31 * 86_400)))
}
