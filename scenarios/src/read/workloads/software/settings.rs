//! The settings of a pod as keys and values, whether they are labels, environment variables, flags or lines of a file.
//!
//! The values may be secrets, so they are only compared and never written.

use super::super::addresses::ConfigurationText;
use super::super::selectors::Labels;

/// The values that turn a setting off.
const FALSE_VALUES: [&str; 4] = ["false", "no", "off", "0"];

const PATRONI_VARIABLES: [&str; 2] = ["SPILO_CONFIGURATION", "PATRONI_CONFIGURATION"];

/// The setting by which a snapshot says that it has read the pod's mounted ConfigMaps, which it does not save.
pub(super) const CONFIG_MAPS_READ: &str = "config_maps_read";
const CONFIG_MAP_MISSING: &str = "ekssim_config_map_missing";

/// The flag that stands for any of [`DEVELOPMENT_SETTINGS`] in a snapshot.
pub(super) const DEVELOPMENT_MODE: &str = "dev_mode";
/// Settings with which servers commonly keep their state in memory or in a local file. The list is a heuristic.
const DEVELOPMENT_SETTINGS: [&str; 9] = [
    DEVELOPMENT_MODE,
    "development_mode",
    "start_dev",
    "runserver",
    "env=development",
    "environment=development",
    "env=dev",
    "storage=memory",
    "storage_type=memory",
];
/// Parts of the values that select an embedded database.
const EMBEDDED_DATABASES: [&str; 4] = ["sqlite", "jdbc:h2", "jdbc:hsqldb", "jdbc:derby"];

/// The setting that stands for any local session store in a snapshot.
pub(super) const LOCAL_SESSIONS: (&str, &str) = ("session_store", "memory");
/// The words with which a setting keeps sessions in the pod, as `SESSION_DRIVER=file` does. The list is a heuristic.
const LOCAL_STORES: [&str; 8] = ["memory", "inmemory", "memorystore", "inproc", "local", "file", "files", "filesystem"];

/// The most parents that a key starts with.
const DEPTH_MAX: usize = 8;

/// Pairs of a key and a value, both in lower case. A key has `_` in place of any punctuation, and starts with `_`.
#[derive(Debug, Default)]
pub(super) struct Settings(Vec<(String, String)>);

impl Settings {
    pub fn read(labels: &Labels, text: &ConfigurationText) -> Settings {
        let mut settings = Settings::default();
        labels.iter().for_each(|(key, value)| settings.add(key, value));
        text.variables.iter().for_each(|(key, value)| settings.add(key, value));
        // These variables hold a whole file, as YAML or JSON.
        for (_, file) in text.variables.iter().filter(|(key, _)| PATRONI_VARIABLES.contains(&key.as_str())) {
            settings.add_file("patroni", &file.replace(['{', '}', ','], "\n"));
        }
        text.command_lines.iter().for_each(|line| settings.add_command_line(line));
        text.files.iter().for_each(|file| settings.add_file("", file));
        if text.missing_config_maps > 0 {
            settings.add(CONFIG_MAP_MISSING, "true");
        }
        settings
    }

    fn add(&mut self, key: &str, value: &str) {
        let plain = |letter: char| if letter.is_ascii_alphanumeric() { letter.to_ascii_lowercase() } else { '_' };
        let key: String = key.chars().map(plain).collect();
        let value = value.trim_matches(|letter: char| letter.is_whitespace() || "\"'=:,".contains(letter));
        self.0.push((format!("_{}", key.trim_matches('_')), value.to_ascii_lowercase()));
    }

    /// Adds `--key=value` and `--key value`. Any other word becomes a key without a value.
    fn add_command_line(&mut self, line: &str) {
        let mut words = line.split_whitespace().peekable();
        while let Some(word) = words.next() {
            let next = words.peek().copied().filter(|next| word.starts_with('-') && !next.starts_with('-'));
            let (key, value) = word.split_once('=').unwrap_or((word, next.unwrap_or_default()));
            self.add(key, value);
        }
    }

    /// Adds a file's lines of the forms `key=value`, `key: value` and `key value`. The items of a YAML list are
    /// appended to the value of the preceding key. Each key starts with `prefix` and the keys of its parents.
    fn add_file(&mut self, prefix: &str, file: &str) {
        let mut parents: Vec<(usize, &str)> = Vec::new();
        for indented in file.lines().filter(|line| !line.trim().is_empty() && !line.trim().starts_with('#')) {
            let (line, indent) = (indented.trim(), indented.len() - indented.trim_start().len());
            if let (Some(item), Some((_, value))) = (line.strip_prefix("- "), self.0.last_mut()) {
                value.push_str(&item.to_ascii_lowercase());
                continue;
            }
            let line = line.trim_start_matches("export ").trim_start_matches("sentinel ");
            if let Some((key, value)) = line.split_once(['=', ':', ' ']) {
                parents.retain(|(outer, _)| *outer < indent);
                let path: Vec<&str> =
                    [prefix].into_iter().chain(parents.iter().map(|(_, it)| *it)).chain([key]).collect();
                self.add(&path.join("_").replace('"', ""), value);
                parents.extend((line.ends_with(':') && parents.len() < DEPTH_MAX).then_some((indent, key)));
            }
        }
    }

    /// Returns the values of the settings whose normalized key is `key`, or ends in `_` followed by `key`.
    pub fn values(&self, key: &str) -> Vec<&str> {
        let ending = format!("_{key}");
        self.0.iter().filter(|(name, _)| name.ends_with(&ending)).map(|(_, value)| value.as_str()).collect()
    }

    /// Returns whether a condition of the form `KEY`, `KEY=VALUE` or `KEY~VALUE` holds.
    pub fn satisfies(&self, condition: &str) -> bool {
        if let Some((key, expected)) = condition.split_once('=') {
            self.values(key).contains(&expected)
        } else if let Some((key, part)) = condition.split_once('~') {
            self.values(key).iter().any(|value| value.contains(part))
        } else {
            self.values(condition).iter().any(|value| !FALSE_VALUES.contains(value))
        }
    }

    /// Returns whether the pod mounts a ConfigMap whose settings are unknown.
    pub fn lacks_config_map(&self) -> bool {
        self.satisfies(CONFIG_MAP_MISSING) && !self.satisfies(CONFIG_MAPS_READ)
    }

    /// Returns whether the settings suggest a development server, whose replicas would not share their state.
    pub fn is_development_mode(&self) -> bool {
        let is_sign = |(key, value): &(String, String)| {
            key == "_dev" && !FALSE_VALUES.contains(&value.as_str())
                || EMBEDDED_DATABASES.iter().any(|name| value.contains(name))
        };
        DEVELOPMENT_SETTINGS.iter().any(|setting| self.satisfies(setting)) || self.0.iter().any(is_sign)
    }

    pub fn has_local_sessions(&self) -> bool {
        let is_local =
            |value: &str| value.rsplit(['.', '-', '_']).next().is_some_and(|word| LOCAL_STORES.contains(&word));
        self.0.iter().any(|(key, value)| key.contains("session") && is_local(value) && !value.ends_with(".local"))
    }

    /// Returns the number at the end of a setting's value, such as 5000 for `down-after-milliseconds mymaster 5000`.
    /// `keys` has the form `a|b`.
    pub fn number(&self, keys: &str) -> Option<u32> {
        keys.split('|').flat_map(|key| self.values(key)).find_map(|value| value.rsplit(' ').next()?.parse().ok())
    }
}
