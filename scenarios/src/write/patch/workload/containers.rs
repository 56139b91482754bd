//! Edits the resources, probes and termination settings of a pod's containers.

use super::POD_SPEC_PATH;
use crate::tables::manifests::value::{Value, map};
use crate::tables::tree::Item;
use crate::text::quantity::{show_cpu, show_memory};
use crate::text::typed_quantity::{parse_typed_cpu, parse_typed_memory};
use crate::write::patch::allow_list::allows_handler;
use crate::write::patch::editor::{EditRequest, EditResult, ManifestEditor, PatchError, SetArgument, scalar_text};

/// The keys of a scenario's `deployments` entry that this module can turn into patches.
pub(super) const PATCHABLE_KEYS: [&str; 13] = [
    "containers",
    "cpu",
    "memory",
    "cpu_limit",
    "memory_limit",
    "startup_probe",
    "liveness_probe",
    "readiness_probe",
    "readiness_period",
    "readiness_initial_delay",
    "image_pull_policy",
    "pre_stop",
    "termination_grace",
];

const PROBE_HANDLER_FIELDS: [&str; 4] = ["httpGet", "grpc", "tcpSocket", "exec"];
/// The first Kubernetes minor version in which lifecycle hooks support the `sleep` action by default. Source: the
/// feature gate PodLifecycleSleepAction.
const SLEEP_ACTION_MIN_MINOR_VERSION: u32 = 30;

impl ManifestEditor<'_> {
    pub(super) fn edit_containers(&mut self, workload: usize, target: &EditRequest<'_>) -> EditResult {
        let (setting, main) = (target.setting, main_container_table(target.table_before));
        let main_name = main.and_then(|main| main.text("name"));
        let spec = self.objects[workload].get_or_insert_path(&POD_SPEC_PATH);
        match *target.key_path {
            ["termination_grace"] => spec.set(&["terminationGracePeriodSeconds"], setting.parse_seconds()?),
            ["image_pull_policy"] => {
                spec.list_mut(&["containers"]).iter_mut().for_each(|it| it.set(&["imagePullPolicy"], setting.value));
            }
            ["pre_stop"] => return self.edit_pre_stop(workload, main_name, setting.parse_seconds()?),
            [resource @ ("cpu" | "memory")] => {
                if spec.at_path(&["resources", "requests", resource]).exists() {
                    return Err(PatchError::Unsupported);
                }
                let request = main_container_request(resource, &setting.manifest_value(), target.table_before, main)?;
                find_container(spec, main_name)?.set(&["resources", "requests", resource], Value::Text(request));
            }
            ["containers", name, ref key @ ..] => {
                return edit_container(find_container(spec, Some(name))?, key, target);
            }
            _ => return edit_container(find_container(spec, main_name)?, target.key_path, target),
        }
        Ok(())
    }

    /// Adds a preStop sleep to the main container, and to every other container that has no preStop hook or a shorter
    /// sleep. Those need it because a sidecar proxy must not stop before the main container.
    fn edit_pre_stop(&mut self, workload: usize, main: Option<&str>, seconds: u64) -> EditResult {
        let has_sleep_action = self.model.cluster.version.minor >= SLEEP_ACTION_MIN_MINOR_VERSION;
        let spec = self.objects[workload].get_or_insert_path(&POD_SPEC_PATH);
        let main = find_container(spec, main)?.get("name").clone();
        let mut needs_programs = false;
        for container in spec.list_mut(&["containers"]) {
            let hook = container.at_path(&["lifecycle", "preStop"]);
            if !hook.exists() || sleep_seconds(hook).is_some_and(|old| old < seconds) || *container.get("name") == main
            {
                let longer = hook_with_sleep(hook, seconds, has_sleep_action)?;
                needs_programs |= longer.get("exec").exists() && !hook.to_flow_yaml(false).contains("sleep");
                container.set(&["lifecycle", "preStop"], longer);
            }
        }
        if needs_programs {
            let name = self.objects[workload].name().to_owned();
            self.add_note(format!("The preStop hook of {name} runs commands. Check that its image includes them."));
        }
        Ok(())
    }
}

/// Returns the main container's entry in an imported workload table. Returns `None` if the table has no `containers`
/// list.
fn main_container_table(workload: &Item) -> Option<&Item> {
    let containers = workload.list("containers")?;
    containers.iter().find(|it| it.get("main").map(scalar_text) == Some("true")).or(containers.first())
}

/// Returns the container with this name, or the first container if no name is given.
fn find_container<'v>(spec: &'v mut Value, name: Option<&str>) -> EditResult<&'v mut Value> {
    let has_name = |container: &Value| name.is_none_or(|name| container.get("name").text() == name);
    let lists = ["containers", "initContainers"];
    let list =
        lists.into_iter().find(|list| spec.get(list).items().iter().any(has_name)).ok_or(PatchError::Unsupported)?;
    let found = spec.list_mut(&[list]).iter_mut().find(|container| has_name(container));
    // Reject a container without a name, because a strategic merge patch identifies containers by name.
    found.filter(|container| container.get("name").exists()).ok_or(PatchError::Unsupported)
}

/// Returns the CPU or memory request that the main container needs for the whole pod to request `total`. The requests
/// of the other containers and the pod overhead are subtracted from `total`.
fn main_container_request(resource: &str, total: &str, workload: &Item, main: Option<&Item>) -> EditResult<String> {
    let Some(main) = main else { return Ok(total.to_owned()) };
    let parse = |text: &str| if resource == "cpu" { parse_typed_cpu(text) } else { parse_typed_memory(text) };
    let amount = |table: &Item| table.get(resource).and_then(|item| parse(scalar_text(item)).ok()).unwrap_or(0);
    let others = workload.list("containers").unwrap_or_default().iter().filter(|other| !std::ptr::eq(*other, main));
    let others: u64 = others.chain(workload.get("overhead")).map(amount).sum();
    let request = parse(total).ok().and_then(|total| total.checked_sub(others)).ok_or(PatchError::Unsupported)?;
    Ok(if resource == "cpu" { show_cpu(request) } else { show_memory(request) })
}

fn edit_container(container: &mut Value, key: &[&str], target: &EditRequest<'_>) -> EditResult {
    let setting = target.setting;
    match *key {
        [resource @ ("cpu" | "memory")] if !setting.is_null() => {
            container.set(&["resources", "requests", resource], setting.manifest_value().as_str());
        }
        ["cpu_limit"] => set_limit(container, "cpu", setting),
        ["memory_limit"] => set_limit(container, "memory", setting),
        ["readiness_period"] => return edit_probe(container, "readiness_probe", &["period"], setting),
        ["readiness_initial_delay"] => return edit_probe(container, "readiness_probe", &["initial_delay"], setting),
        [probe @ ("startup_probe" | "liveness_probe" | "readiness_probe"), ref key @ ..] => {
            return edit_probe(container, probe, key, setting);
        }
        _ => return Err(PatchError::NoManifestField),
    }
    Ok(())
}

fn set_limit(container: &mut Value, resource: &str, setting: &SetArgument<'_>) {
    let (request, limit) = (["resources", "requests", resource], ["resources", "limits", resource]);
    // Kubernetes defaults a missing request to the limit. Write the current request explicitly first, because changing
    // the limit would otherwise change the request too.
    match container.at_path(&limit).clone() {
        _ if container.at_path(&request).exists() => {}
        Value::Null if setting.is_null() => {}
        Value::Null => container.set(&request, "0"),
        old_limit => container.set(&request, old_limit),
    }
    if setting.is_null() { container.remove(&limit) } else { container.set(&limit, setting.manifest_value().as_str()) }
}

fn edit_probe(container: &mut Value, probe: &str, key: &[&str], setting: &SetArgument<'_>) -> EditResult {
    let probe = &probe.replace("_probe", "Probe");
    let (field, value) = match key {
        [] if setting.is_null() => {
            container.remove(&[probe]);
            return Ok(());
        }
        ["failures"] => ("failureThreshold", setting.parse_integer()?),
        ["period"] => ("periodSeconds", setting.parse_seconds()?),
        ["timeout"] => ("timeoutSeconds", setting.parse_seconds()?),
        ["initial_delay"] if setting.is_null() => ("initialDelaySeconds", 0),
        ["initial_delay"] => ("initialDelaySeconds", setting.parse_seconds()?),
        _ => return Err(PatchError::Unsupported),
    };
    if !container.get(probe).exists() {
        // The container has no such probe. Only a missing startup probe can be added, by copying the handler of the
        // liveness or readiness probe.
        let sources = ["livenessProbe", "readinessProbe"].into_iter().filter(|_| probe == "startupProbe");
        let mut fields = sources.flat_map(|source| container.get(source).entries());
        let handler =
            fields.find(|(field, _)| PROBE_HANDLER_FIELDS.contains(&field.as_str())).ok_or(PatchError::Unsupported)?;
        let new = Value::Map(vec![handler.clone()]);
        if !allows_handler(&new) {
            return Err(PatchError::MayRepeatSecret);
        }
        container.set(&[probe], new);
    }
    container.set(&[probe, field], value);
    Ok(())
}

/// Returns the seconds of a hook that only sleeps.
fn sleep_seconds(hook: &Value) -> Option<u64> {
    let last_word = hook.at_path(&["exec", "command"]).items().last().filter(|_| allows_handler(hook));
    let text = last_word.unwrap_or(hook.at_path(&["sleep", "seconds"])).text();
    text.trim_start_matches("sleep ").trim_matches(['"', '\'', 's']).parse().ok()
}

/// Returns a preStop hook that sleeps for `seconds`, in the style of the existing `hook`. Fails if that hook does more
/// than sleep. `has_sleep_action` says whether the cluster supports the `sleep` hook action.
fn hook_with_sleep(hook: &Value, seconds: u64, has_sleep_action: bool) -> EditResult<Value> {
    let exec = |words: &[&str]| map([("exec", map([("command", words.iter().copied().collect())]))]);
    let command: Vec<&str> = hook.at_path(&["exec", "command"]).items().iter().map(Value::text).collect();
    Ok(match command[..] {
        [] if hook.get("sleep").exists() || !hook.exists() && has_sleep_action => {
            map([("sleep", map([("seconds", seconds.into())]))])
        }
        [] if !hook.exists() => exec(&["sleep", &seconds.to_string()]),
        [] => return Err(PatchError::Unsupported),
        // The shutdown hook of ingress-nginx must run after the sleep.
        ["/wait-shutdown"] => exec(&["sh", "-c", &format!("sleep {seconds}; /wait-shutdown")]),
        _ if !allows_handler(hook) => return Err(PatchError::MayRepeatSecret),
        [program, _] => exec(&[program, &seconds.to_string()]),
        [shell, "-c", _] => exec(&[shell, "-c", &format!("sleep {seconds}")]),
        _ => return Err(PatchError::Unsupported),
    })
}
