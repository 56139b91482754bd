//! How pods start and end: their images, init containers, probes, hooks and grace.

use super::containers::{Containers, PROBE_PERIOD_S, Role};
use super::part::Part;
use super::remarks::Remarks;
use super::times::seconds_between;
use crate::scenario::table::Table;
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;

/// What Kubernetes takes where a pod says nothing. Source: kubernetes/kubernetes, pkg/apis/core/v1/defaults.go.
const GRACE_S: u64 = 30;

/// How long an init container is taken to run of which nothing is known: most wait for a service or copy a file.
const INIT_S: u64 = 1;

/// Sets the images of a pod and the time until it is Ready.
pub(super) fn write_start(containers: &Containers, table: &mut Table, remarks: &mut Remarks) {
    images(containers, table, remarks);
    readiness(containers, table);
}

/// The main container's image, and those of the others, which the node must also pull before the pod is Ready.
fn images(containers: &Containers, table: &mut Table, remarks: &mut Remarks) {
    let Some(main) = containers.main() else { return };
    let line = main.origin.0;
    if !main.image.is_empty() {
        table.text("image", line, &main.image).text("registry", line, registry(&main.image));
        // `Never` asks no registry: the image is on the node before.
        let always = main.always_pulls.unwrap_or_else(|| pull_policy(&main.image) == "Always");
        table.text("image_pull_policy", line, if always { "Always" } else { "IfNotPresent" });
    }
    let home = registry(&main.image);
    let mut guessed = None;
    let mut before = Vec::new();
    for other in containers.all.iter().filter(|other| !std::ptr::eq(*other, main)) {
        let runs_first = other.role == Role::Init;
        if runs_first && other.run_time.is_none() {
            guessed = guessed.or(Some(other.origin.0));
        }
        let seconds = if runs_first { other.run_time.unwrap_or(INIT_S) } else { 0 };
        match other.image.as_str() {
            "" if !runs_first => {}
            "" => before.push(format!("{seconds}s")),
            image if registry(image) == home => before.push(format!("{seconds}s {image}")),
            image => before.push(format!("{seconds}s {image} {}", registry(image))),
        }
    }
    table.texts("init_containers", line, before);
    if let Some(line) = guessed {
        remarks.assume(line, format!("the run time of the init containers is unknown, so {INIT_S}s each is assumed"));
    }
}

/// How long an init container of a running pod has run, in seconds.
pub(super) fn run_time(name: &str, status: Option<Part<'_>>) -> Option<u64> {
    let mut known = status?.items("initContainerStatuses");
    let ended = known.find(|known| known.text("name") == Some(name))?.at("state.terminated")?;
    seconds_between(ended.text("startedAt")?, ended.text("finishedAt")?)
}

/// Whether an image comes from Amazon ECR, from Docker Hub, which counts pulls, or from elsewhere on the internet.
fn registry(image: &str) -> &'static str {
    let host = image.split_once('/').map(|(host, _)| host);
    match host.filter(|host| host.contains(['.', ':']) || *host == "localhost") {
        None | Some("docker.io" | "index.docker.io" | "registry-1.docker.io") => "public",
        Some(host) if host.contains(".dkr.ecr") => "ecr",
        Some(_) => "internet",
    }
}

/// What Kubernetes takes where nothing is said: the tag `latest`, or none, may name another image tomorrow.
fn pull_policy(image: &str) -> &'static str {
    match &image[without_tag(image).len()..] {
        "" | ":latest" => "Always",
        _ => "IfNotPresent",
    }
}

/// The name of an image without its tag and digest.
pub(super) fn without_tag(image: &str) -> &str {
    let path = image.rfind('/').map_or(0, |slash| slash + 1);
    image[path..].find([':', '@']).map_or(image, |end| &image[..path + end])
}

/// When the readiness probe of the slowest container first asks. Without an initial delay nothing is known of the program,
/// and the usual time until a pod is Ready stands.
fn readiness(containers: &Containers, table: &mut Table) {
    let probed = containers.running().filter_map(|container| {
        let ready = container.readiness.as_ref()?;
        let delay = ready.initial_delay.max(container.startup.as_ref().map_or(0, |probe| probe.initial_delay));
        let further_probes = (ready.successes - 1).saturating_mul(ready.period);
        Some((delay.saturating_add(further_probes), ready.period, ready.origin.0))
    });
    if let Some((delay, period, line)) = probed.max().filter(|(delay, _, _)| *delay > 0) {
        table.text("readiness_initial_delay", line, seconds(delay));
        if period != PROBE_PERIOD_S {
            table.text("readiness_period", line, seconds(period));
        }
    }
}

/// Its grace and its preStop hooks, which run side by side. How long the program takes after them no file says: its grace.
pub(super) fn end(spec: Part<'_>, table: &mut Table, remarks: &mut Remarks) {
    let given = spec.get("terminationGracePeriodSeconds");
    let grace = spec.count("terminationGracePeriodSeconds").unwrap_or(GRACE_S);
    let hooks = spec.items("containers").filter_map(|container| container.at("lifecycle.preStop"));
    let mut longest = None;
    for hook in hooks {
        match sleeps(hook) {
            Some(seconds) => longest = longest.max(Some((seconds, hook.line()))),
            None => {
                table.flag("pre_stop_script", hook.line(), true);
                remarks.leave_out("Pod.spec.containers.lifecycle.preStop (other than sleep)", hook.line());
            }
        }
    }
    if let Some((hook, line)) = longest.filter(|(hook, _)| *hook > 0) {
        if hook >= grace {
            let text = format!(
                "the preStop hook sleeps {hook}s but terminationGracePeriodSeconds is {grace}, so the container is \
                 killed before it can shut down"
            );
            remarks.warn(line, text);
        }
        table.text("ends_after", line, seconds(grace.saturating_sub(hook)));
        table.text("pre_stop", line, seconds(hook.min(grace)));
    }
    if let Some(given) = given.filter(|_| grace != GRACE_S) {
        table.text("termination_grace", given.line(), seconds(grace));
    }
}

/// How long a hook sleeps: `sleep: {seconds: 15}`, or a command such as `sh -c "sleep 15; nginx -s quit"`.
fn sleeps(hook: Part<'_>) -> Option<u64> {
    if let Some(seconds) = hook.count("sleep.seconds") {
        return Some(seconds);
    }
    let command: Vec<&str> = hook.items("exec.command").filter_map(|word| word.node.text()).collect();
    let command = command.join(" ");
    let words = command.split(|c: char| c.is_whitespace() || ";&|\"'".contains(c));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let pairs = words.windows(2).filter(|pair| pair[0].rsplit('/').next() == Some("sleep"));
    let slept: Vec<u64> = pairs.filter_map(|pair| pair[1].trim_end_matches('s').parse().ok()).collect();
    // The hook of ingress-nginx only sends SIGTERM and waits for the program to end.
    (!slept.is_empty() || words.contains(&"/wait-shutdown")).then(|| slept.into_iter().fold(0, u64::saturating_add))
}

/// Seconds as a scenario has them; what is longer than a month is a slip, and as good as a month.
pub(super) fn seconds(count: u64) -> String {
    show_duration(SimDuration::from_secs(count.min(31 * 86_400)))
}
