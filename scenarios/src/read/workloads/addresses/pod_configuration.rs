//! The configuration of a pod's containers: environment variables, command lines and mounted ConfigMaps.
//!
//! The values may be secrets. No error message quotes them, and no output contains more of them than their host names.

use super::super::field_cursor::FieldCursor;
use super::host_names::{Host, UNKNOWN_VALUE_PLACEHOLDER, find_hosts};
use crate::tables::tree::Line;
use crate::text::yaml::Value;
use sim_kernel::SortedMap;

/// The maximum length in bytes of a value that is searched for hosts. Longer values are typically dashboards or
/// certificates, not settings.
const VALUE_BYTES_MAX: usize = 64 * 1024;
/// The maximum length in bytes of a value that is substituted for `$(VARIABLE)`. Without a limit, variables that refer
/// to other variables could grow exponentially.
const SUBSTITUTION_BYTES_MAX: usize = 1024;

/// The data of a ConfigMap, with the line of each key.
pub(super) type ConfigMapData = SortedMap<String, (String, Line)>;

/// The ConfigMaps of one namespace, by name.
pub(super) type ConfigMaps = SortedMap<String, ConfigMapData>;

#[derive(Clone, Debug, Default)]
pub(in crate::read::workloads) struct PodConfiguration {
    containers: Vec<ContainerConfiguration>,
    /// The name of each mounted ConfigMap, with the keys that the volume lists in `items`. If the list is empty, all
    /// keys are mounted.
    mounted_config_maps: Vec<(String, Vec<String>)>,
    /// The same for those that only init containers mount. Charts often copy a server's configuration from there.
    init_config_maps: Vec<(String, Vec<String>)>,
}

/// The configuration of all containers of a pod, with references to ConfigMaps resolved.
#[derive(Debug, Default)]
pub(in crate::read::workloads) struct ConfigurationText {
    pub variables: Vec<(String, String)>,
    pub command_lines: Vec<String>,
    pub files: Vec<String>,
    /// The number of mounted ConfigMaps.
    pub mounted_config_maps: usize,
    /// The number of those that are not in the input.
    pub missing_config_maps: usize,
}

#[derive(Clone, Debug)]
struct ContainerConfiguration {
    name: String,
    /// Whether a volume is mounted at a directory named `data`, or below `/var/lib`.
    has_data_mount: bool,
    /// The `envFrom` entries, each as ConfigMap name, variable prefix and source line.
    env_from: Vec<(String, String, Line)>,
    variables: Vec<(String, VariableSource, Line)>,
    /// `command` and `args`, joined by spaces.
    command_line: (String, Line),
}

#[derive(Clone, Debug)]
enum VariableSource {
    Literal(String),
    /// A `configMapKeyRef`: the name of a ConfigMap and one of its keys.
    ConfigMapKey(String, String),
    Namespace,
    /// A value that the importer cannot know, such as a Secret key or a pod field other than the namespace.
    Unknown,
}

fn text_within_size_limit(part: FieldCursor<'_>, path: &str) -> Option<String> {
    part.at(path)?.node.text().filter(|text| text.len() <= VALUE_BYTES_MAX).map(str::to_owned)
}

fn list_items<'a>(part: FieldCursor<'a>, key: &str) -> impl Iterator<Item = FieldCursor<'a>> + use<'a> {
    let is_list = part.node.peek(key).is_some_and(|node| matches!(node.value, Value::List(_)));
    is_list.then(|| part.items(key)).into_iter().flatten()
}

pub(super) fn read_config_map_data(config_map: FieldCursor<'_>) -> ConfigMapData {
    let data = config_map.get("data").filter(|data| !data.node.peek_entries().is_empty());
    let entries = data.into_iter().flat_map(FieldCursor::entries);
    entries
        .filter_map(|(key, value)| Some((key.to_owned(), (text_within_size_limit(value, "")?, value.line()))))
        .collect()
}

impl PodConfiguration {
    /// Reads a pod spec. Of the init containers, which serve no requests, only the mounted ConfigMaps are read.
    pub fn read(spec: FieldCursor<'_>) -> PodConfiguration {
        let is_mounted_in = |containers: &str, volume: FieldCursor<'_>| {
            let mut mounts = list_items(spec, containers).flat_map(|container| list_items(container, "volumeMounts"));
            mounts.any(|mount| text_within_size_limit(mount, "name") == text_within_size_limit(volume, "name"))
        };
        let config_map = |volume: FieldCursor<'_>| {
            let keys =
                list_items(volume.get("configMap")?, "items").filter_map(|item| text_within_size_limit(item, "key"));
            Some((text_within_size_limit(volume, "configMap.name")?, keys.collect()))
        };
        let volumes = list_items(spec, "volumes").filter(|volume| volume.node.peek("configMap").is_some());
        let (mounted, others): (Vec<_>, Vec<_>) = volumes.partition(|volume| is_mounted_in("containers", *volume));
        let of_init = others.into_iter().filter(|volume| is_mounted_in("initContainers", *volume));
        PodConfiguration {
            containers: spec.items("containers").map(ContainerConfiguration::read).collect(),
            mounted_config_maps: mounted.into_iter().filter_map(config_map).collect(),
            init_config_maps: of_init.filter_map(config_map).collect(),
        }
    }

    /// Returns every host name in the configuration, with the source line of the value that contains it.
    pub(super) fn hosts(&self, namespace: &str, config_maps: &ConfigMaps) -> Vec<(Host, Line)> {
        let mut found = Vec::new();
        let mut search =
            |key: &str, text: &str, line| found.extend(find_hosts(key, text).into_iter().map(|it| (it, line)));
        for container in &self.containers {
            let environment = container.environment(namespace, config_maps);
            environment.iter().for_each(|(name, (value, line))| search(name, value, *line));
            search("", &expand_variables(&container.command_line.0, &environment), container.command_line.1);
        }
        for (name, keys) in &self.mounted_config_maps {
            let files = config_maps.get(name).into_iter().flatten();
            for (key, (text, line)) in files.filter(|(key, _)| keys.is_empty() || keys.contains(key)) {
                search(key, text, *line);
            }
        }
        found
    }

    pub(super) fn text(&self, namespace: &str, config_maps: &ConfigMaps) -> ConfigurationText {
        let mut text = ConfigurationText::default();
        for container in &self.containers {
            let environment = container.environment(namespace, config_maps);
            text.command_lines.push(expand_variables(&container.command_line.0, &environment));
            text.variables.extend(environment.into_iter().map(|(name, (value, _))| (name, value)));
        }
        for (name, keys) in self.mounted_config_maps.iter().chain(&self.init_config_maps) {
            text.mounted_config_maps += 1;
            text.missing_config_maps += usize::from(!config_maps.contains_key(name));
            let files = config_maps.get(name).into_iter().flatten();
            let mounted = files.filter(|(key, _)| keys.is_empty() || keys.contains(key));
            // Skip shell scripts, which show what the software might do rather than how it is configured.
            text.files.extend(mounted.filter(|(key, _)| !key.ends_with(".sh")).map(|(_, (file, _))| file.clone()));
        }
        text
    }

    /// Returns the `command` and `args` of a container, joined by spaces.
    pub fn command_line_of(&self, container: &str) -> &str {
        self.containers.iter().find(|each| each.name == container).map_or("", |each| each.command_line.0.as_str())
    }

    /// Returns whether a container mounts a volume where servers usually keep their data.
    pub fn has_data_mount(&self, container: &str) -> bool {
        self.containers.iter().any(|each| each.name == container && each.has_data_mount)
    }

    /// Returns the line of the first `envFrom` ConfigMap that is not in `config_maps`.
    pub(super) fn missing_config_map_line(&self, config_maps: &ConfigMaps) -> Option<Line> {
        let mut all = self.containers.iter().flat_map(|container| &container.env_from);
        all.find(|(name, ..)| !config_maps.contains_key(name)).map(|(.., line)| *line)
    }
}

/// Whether a volume with this mount path probably holds a store's data.
pub(crate) fn is_data_mount(path: &str) -> bool {
    path.starts_with("/var/lib/") || path.split('/').any(|it| it == "data")
}

impl ContainerConfiguration {
    fn read(container: FieldCursor<'_>) -> ContainerConfiguration {
        let from = list_items(container, "envFrom").filter_map(|source| {
            Some((
                text_within_size_limit(source, "configMapRef.name")?,
                text_within_size_limit(source, "prefix").unwrap_or_default(),
                source.line(),
            ))
        });
        let variables = list_items(container, "env").filter_map(|variable| {
            Some((text_within_size_limit(variable, "name")?, VariableSource::read(variable), variable.line()))
        });
        let words: Vec<FieldCursor<'_>> =
            list_items(container, "command").chain(list_items(container, "args")).collect();
        let line = words.first().unwrap_or(&container).line();
        let words: Vec<String> = words.into_iter().filter_map(|word| text_within_size_limit(word, "")).collect();
        let mut paths = list_items(container, "volumeMounts").filter_map(|it| text_within_size_limit(it, "mountPath"));
        ContainerConfiguration {
            name: text_within_size_limit(container, "name").unwrap_or_default(),
            has_data_mount: paths.any(|path| is_data_mount(&path)),
            env_from: from.collect(),
            variables: variables.collect(),
            command_line: (words.join(" "), line),
        }
    }

    /// Builds the container's environment, as the kubelet's `makeEnvironmentVariables` does. A later entry overrides an
    /// earlier one, and `env` overrides `envFrom`. A value may refer to earlier variables.
    fn environment(&self, namespace: &str, config_maps: &ConfigMaps) -> ConfigMapData {
        let mut environment = ConfigMapData::new();
        for (name, prefix, _) in &self.env_from {
            let data = config_maps.get(name).into_iter().flatten();
            environment.extend(data.map(|(key, value)| (format!("{prefix}{key}"), value.clone())));
        }
        for (name, source, line) in &self.variables {
            let value = match source {
                VariableSource::Literal(text) => Some(expand_variables(text, &environment)),
                VariableSource::ConfigMapKey(map, key) => {
                    config_maps.get(map).and_then(|data| Some(data.get(key)?.0.clone()))
                }
                VariableSource::Namespace => Some(namespace.to_owned()),
                VariableSource::Unknown => None,
            };
            environment.insert(name.clone(), (value.unwrap_or_else(|| UNKNOWN_VALUE_PLACEHOLDER.to_owned()), *line));
        }
        environment
    }
}

impl VariableSource {
    fn read(variable: FieldCursor<'_>) -> VariableSource {
        let reference = |field: &str| text_within_size_limit(variable, &format!("valueFrom.configMapKeyRef.{field}"));
        if let Some(value) = text_within_size_limit(variable, "value") {
            VariableSource::Literal(value)
        } else if let Some((name, key)) = reference("name").zip(reference("key")) {
            VariableSource::ConfigMapKey(name, key)
        } else if text_within_size_limit(variable, "valueFrom.fieldRef.fieldPath")
            .is_some_and(|path| path == "metadata.namespace")
        {
            VariableSource::Namespace
        } else {
            VariableSource::Unknown
        }
    }
}

/// Expands the variable references in `text`: the kubelet's `$(VARIABLE)` and a shell's `${VARIABLE}`.
fn expand_variables(text: &str, environment: &ConfigMapData) -> String {
    let mut parts = text.split('$');
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let reference = part.strip_prefix(['(', '{']).and_then(|rest| rest.split_once([')', '}']));
        let (name, rest) = reference.unwrap_or(("", part));
        let value = environment.get(name).map(|(value, _)| value.as_str());
        result += value
            .filter(|value| value.len() <= SUBSTITUTION_BYTES_MAX && result.len() <= VALUE_BYTES_MAX)
            .unwrap_or(UNKNOWN_VALUE_PLACEHOLDER);
        result += rest;
    }
    result
}
