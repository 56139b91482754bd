//! Redacts a container's environment, command line, hooks and probes.

use super::ingress::{self, Controller};
use super::{EnclosingObject, REDACTED, VPC_CNI_VARIABLES, is_boolean_or_numeric, objects_in, retain_items};
use crate::known::heap::{self, HEAP_VARIABLE, MaxHeap};
use crate::read::workloads::is_data_mount;
use serde_json::{Map, Value, json};

/// The environment variables that are kept without their values. EKS injects one of them into each pod that gets AWS
/// credentials through IRSA or Pod Identity.
const AWS_CREDENTIAL_VARIABLES: [&str; 2] = ["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI"];

/// Karpenter's settings that are kept with their values.
const KARPENTER_SETTINGS: [&str; 10] = [
    "BATCH_IDLE_DURATION",
    "BATCH_MAX_DURATION",
    "DISABLE_LEADER_ELECTION",
    "ENABLE_ZONAL_SHIFT",
    "FEATURE_GATES",
    "MIN_VALUES_POLICY",
    "PREFERENCE_POLICY",
    "RESERVED_ENIS",
    "SCHEDULER_CONFIG",
    "VM_MEMORY_OVERHEAD_PERCENT",
];

/// The Cluster Autoscaler flags whose string values are kept. The value of an unknown flag is kept only if it is a
/// number, a duration or a Boolean.
const AUTOSCALER_STRING_FLAGS: [&str; 6] =
    ["cloud-provider", "estimator", "expander", "namespace", "node-group-auto-discovery", "nodes"];

/// A probe's path is kept only if it consists of these words. Any other path could contain a token.
const HEALTH_PATH_WORDS: [&str; 24] = [
    "",
    "actuator",
    "alive",
    "api",
    "check",
    "health",
    "healthcheck",
    "healthy",
    "healthz",
    "live",
    "liveness",
    "livez",
    "metrics",
    "ping",
    "q",
    "readiness",
    "ready",
    "readyz",
    "started",
    "startup",
    "status",
    "up",
    "v1",
    "version",
];

/// The programs whose settings the importer reads.
#[derive(Clone, Copy, PartialEq)]
enum Program {
    ClusterAutoscaler,
    Karpenter,
    VpcCni,
    IngressController(Controller),
    Other,
}

impl Program {
    fn detect(container: &Map<String, Value>, enclosing: &EnclosingObject<'_>) -> Program {
        let image = container.get("image").and_then(Value::as_str).unwrap_or_default();
        if image.contains("cluster-autoscaler") || enclosing.name == "cluster-autoscaler" {
            Program::ClusterAutoscaler
        } else if image.contains("karpenter/controller") || enclosing.name == "karpenter" {
            Program::Karpenter
        } else if enclosing.name == "aws-node" {
            Program::VpcCni
        } else {
            Controller::detect(container).map_or(Program::Other, Program::IngressController)
        }
    }
}

pub fn redact(container: &mut Map<String, Value>, enclosing: &EnclosingObject<'_>) {
    let program = Program::detect(container, enclosing);
    let is_autoscaler = matches!(program, Program::ClusterAutoscaler | Program::Karpenter);
    let heap = max_heap(container).filter(|_| program == Program::Other);
    container.retain(|key, value| {
        match key.as_str() {
            "env" => retain_items(value, |variable| redact_variable(variable, program)),
            "command" | "args" if is_autoscaler => *value = redacted_flags(value).into(),
            "command" | "args" if matches!(program, Program::IngressController(_)) => {
                *value = ingress_controller_flags(value).into()
            }
            "command" | "args" => return false,
            "envFrom" => retain_items(value, |source| redact_env_from(source, enclosing)),
            "volumeMounts" => objects_in(value).enumerate().for_each(redact_mount),
            "lifecycle" => value.as_object_mut().into_iter().flat_map(Map::values_mut).for_each(redact_probe_or_hook),
            "livenessProbe" | "readinessProbe" | "startupProbe" => redact_probe_or_hook(value),
            _ => {}
        }
        true
    });
    if let Some(heap) = heap {
        let size = match heap {
            MaxHeap::Mib(mib) => format!("{mib}m"),
            MaxHeap::PercentOfLimit(percent) => format!("{percent}%"),
            MaxHeap::Unknown => REDACTED.to_owned(),
        };
        append_variables(container, vec![(HEAP_VARIABLE.to_owned(), size)]);
    }
}

fn max_heap(container: &Map<String, Value>) -> Option<MaxHeap> {
    let items = |key: &str| container.get(key).and_then(Value::as_array).into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let is_limit = |variable: &Value| variable["valueFrom"]["resourceFieldRef"].is_object();
    let variables = items("env").map(|it| heap::variable(&text(&it["name"]), &text(&it["value"]), is_limit(it)));
    MaxHeap::find(variables.chain(items("command").chain(items("args")).map(text)))
}

/// Replaces the path of a volume mount with one that says only whether the volume holds data.
fn redact_mount((index, mount): (usize, &mut Map<String, Value>)) {
    if let Some(Value::String(path)) = mount.get_mut("mountPath") {
        *path = format!("{}/{REDACTED}-{index}", if is_data_mount(path) { "/data" } else { "" });
    }
}

/// Redacts an environment variable in place. Returns whether to keep the variable.
fn redact_variable(variable: &mut Value, program: Program) -> bool {
    let (name, value) = (variable["name"].as_str().unwrap_or_default(), variable["value"].as_str());
    let is_reference = variable.get("valueFrom").is_some();
    let value = match program {
        Program::Karpenter if KARPENTER_SETTINGS.contains(&name) && is_reference => {
            Some("(from a reference)".to_owned())
        }
        Program::Karpenter if KARPENTER_SETTINGS.contains(&name) => value.map(str::to_owned),
        // For Karpenter's other settings, the importer only checks whether they are set.
        Program::Karpenter => (is_reference || value.is_some_and(|it| !it.is_empty())).then(|| REDACTED.to_owned()),
        Program::VpcCni if VPC_CNI_VARIABLES.contains(&name) => value.map(str::to_owned),
        Program::IngressController(Controller::Istiod) if name == "ENABLE_NATIVE_SIDECARS" => value.map(str::to_owned),
        _ if AWS_CREDENTIAL_VARIABLES.contains(&name) => None,
        _ => return false,
    };
    *variable = value.map_or_else(|| json!({"name": name}), |value| json!({"name": name, "value": value}));
    true
}

/// Redacts one `envFrom` entry and returns whether to keep the entry. An entry is kept only if it refers to a ConfigMap
/// that the snapshot has not searched for addresses. Only the ConfigMap's name is kept, so that `ekssim run` can warn
/// that the ConfigMap was not searched.
fn redact_env_from(source: &mut Value, enclosing: &EnclosingObject<'_>) -> bool {
    let name = source["configMapRef"]["name"].as_str().map(str::to_owned);
    let Some(name) = name.filter(|name| !enclosing.address_finder.has_config_map(&enclosing.namespace, name)) else {
        return false;
    };
    *source = json!({"configMapRef": {"name": name}});
    true
}

/// Returns the environment variables that replace a pod's configuration. From `ADDRESS_1`, `ADDRESS_2` and so on, the
/// importer infers calls between services. From the others, it recognizes known software.
pub fn derived_variables(pod_spec: &Value, enclosing: &EnclosingObject<'_>) -> Vec<(String, String)> {
    let addresses = enclosing.address_finder.addresses(&enclosing.namespace, pod_spec);
    let named = addresses.into_iter().enumerate().map(|(index, url)| (format!("ADDRESS_{}", index + 1), url));
    named.chain(enclosing.address_finder.software_variables(&enclosing.namespace, pod_spec)).collect()
}

/// Adds the result of [`derived_variables`] to a redacted pod.
///
/// The variables go into the first container that is not a known controller such as Karpenter. The importer would read
/// a controller's variables as settings.
pub fn add_variables(containers: &mut Value, derived: Vec<(String, String)>, enclosing: &EnclosingObject<'_>) {
    let first = objects_in(containers).find(|container| Program::detect(container, enclosing) == Program::Other);
    if let Some(container) = first.filter(|_| !derived.is_empty()) {
        append_variables(container, derived);
    }
}

fn append_variables(container: &mut Map<String, Value>, derived: Vec<(String, String)>) {
    let mut variables = container.get("env").and_then(Value::as_array).cloned().unwrap_or_default();
    variables.extend(derived.into_iter().map(|(name, value)| json!({"name": name, "value": value})));
    container.insert("env".to_owned(), variables.into());
}

/// Splits the strings of a `command` or `args` list into words, at whitespace and at the shell operators `;`, `&` and
/// `|`.
fn shell_words(list: &Value) -> Vec<&str> {
    let items = list.as_array().into_iter().flatten().filter_map(Value::as_str);
    items
        .flat_map(|item| item.split(|it: char| it.is_whitespace() || ";&|".contains(it)))
        .filter(|it| !it.is_empty())
        .collect()
}

/// Returns the command-line flags of a controller, each as `--name` or `--name=value`. Values that could be secrets are
/// redacted.
fn redacted_flags(list: &Value) -> Vec<String> {
    let is_flag = |word: &str| word.starts_with("--");
    let words = shell_words(list);
    let mut flags = Vec::new();
    for (index, word) in words.iter().enumerate().filter(|(_, word)| is_flag(word)) {
        let next = words.get(index + 1).copied().filter(|next| !is_flag(next) && *next != "\\");
        let (name, value) = word.split_once('=').map_or((*word, next), |(name, value)| (name, Some(value)));
        let name = name.trim_start_matches('-');
        if name.is_empty()
            || !name.chars().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || "-_".contains(it))
        {
            continue;
        }
        let is_known = AUTOSCALER_STRING_FLAGS.contains(&name)
            || ingress::KEPT_FLAGS.contains(&name)
            || KARPENTER_SETTINGS.contains(&name.to_uppercase().replace('-', "_").as_str());
        flags.push(match value {
            None => format!("--{name}"),
            Some(value) if is_known || value.is_empty() || is_boolean_or_numeric(value) => format!("--{name}={value}"),
            Some(_) => format!("--{name}={REDACTED}"),
        });
    }
    flags
}

/// Returns the flags of an ingress or load balancer controller that the importer reads. If `list` starts with the
/// ingress-nginx binary, the result starts with that binary too.
fn ingress_controller_flags(list: &Value) -> Vec<String> {
    let program = shell_words(list)
        .first()
        .filter(|word| word.ends_with(ingress::NGINX_BINARY))
        .map(|_| ingress::NGINX_BINARY.to_owned());
    let is_known = |flag: &String| flag[2..].split('=').next().is_some_and(|name| ingress::KEPT_FLAGS.contains(&name));
    program.into_iter().chain(redacted_flags(list).into_iter().filter(is_known)).collect()
}

/// Reduces a probe or lifecycle hook to its type, its port, a well-known path and any `sleep` in its command.
pub(crate) fn redact_probe_or_hook(handler: &mut Value) {
    for (kind, action) in handler.as_object_mut().into_iter().flatten() {
        match kind.as_str() {
            "exec" if only_sleeps(&action["command"]) => *action = json!({"command": action["command"]}),
            "exec" => {
                let words = unquoted_words(&action["command"]);
                let is_sleep =
                    |pair: &&[&str]| pair[0].rsplit('/').next() == Some("sleep") && is_boolean_or_numeric(pair[1]);
                let mut sleeps: Vec<&str> =
                    words.windows(2).filter(is_sleep).flat_map(|pair| ["sleep", pair[1]]).collect();
                sleeps.extend(words.iter().find(|word| **word == "/wait-shutdown"));
                *action = json!({"command": if sleeps.is_empty() { vec![REDACTED] } else { sleeps }});
            }
            "httpGet" | "tcpSocket" | "grpc" => {
                let mut fields = action.as_object().cloned().unwrap_or_default();
                fields.retain(|key, value| match (key.as_str(), value.as_str()) {
                    ("port", _) | ("scheme", Some("HTTP" | "HTTPS")) => true,
                    ("path", Some(path)) => path.split(['/', '-', '_']).all(|word| HEALTH_PATH_WORDS.contains(&word)),
                    _ => false,
                });
                *action = fields.into();
            }
            _ => {}
        }
    }
}

/// Whether a command is `sleep` with a duration, directly or in a shell.
fn only_sleeps(command: &Value) -> bool {
    let is_program = |word: &str, names: &[&str]| {
        names.contains(&["/usr/bin/", "/bin/"].into_iter().find_map(|it| word.strip_prefix(it)).unwrap_or(word))
    };
    let is_sleep = |program, seconds| is_program(program, &["sleep"]) && is_boolean_or_numeric(seconds);
    match unquoted_words(command)[..] {
        [program, seconds] => is_sleep(program, seconds),
        [shell, "-c", program, seconds] => is_program(shell, &["sh", "bash"]) && is_sleep(program, seconds),
        _ => false,
    }
}

/// Like [`shell_words`], but also splits at quotes, as the importer does for a hook such as `sleep "90"`.
fn unquoted_words(command: &Value) -> Vec<&str> {
    shell_words(command).into_iter().flat_map(|word| word.split(['"', '\''])).filter(|it| !it.is_empty()).collect()
}
