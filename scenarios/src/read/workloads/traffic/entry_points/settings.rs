//! Parses the string-valued settings of ingress and load balancer controllers (annotations, flags and ConfigMaps), and
//! collects the resulting scenario keys.

use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line, Node};
use crate::text::problem::quoted;
use crate::text::yaml::{self, Value};
use sim_eks::objects::DiagnosticKind;
use sim_eks::quantity::show_duration;
use sim_kernel::duration_text::parse_compact_duration;
use sim_kernel::{SimDuration, SortedMap, SortedSet};
use std::ops::RangeInclusive;
use std::path::Path;

/// The maximum timeout or delay of a proxy.
pub(super) const PROXY_TIMEOUT_MAX: SimDuration = SimDuration::from_secs(3_600);
/// The maximum number of retries in a scenario.
pub(super) const RETRIES_MAX: u64 = 100;

/// A controller's settings by name. Each entry holds the value and the input line that sets the value.
pub(super) type Settings = SortedMap<String, (String, Line)>;

/// Returns the annotations that start with `prefix`, with the prefix removed.
pub(super) fn annotations_with_prefix(object: FieldCursor<'_>, prefix: &str) -> Settings {
    let entries = object.at("metadata.annotations").into_iter().flat_map(FieldCursor::entries);
    let setting = |(key, part): (&str, FieldCursor<'_>)| {
        Some((key.strip_prefix(prefix)?.to_owned(), (part.node.text()?.trim().to_owned(), part.line())))
    };
    entries.filter_map(setting).collect()
}

/// Returns the settings whose names start with `prefix`, and removes the prefix from the names.
pub(super) fn settings_with_prefix(settings: &Settings, prefix: &str) -> Settings {
    settings.iter().filter_map(|(key, value)| Some((key.strip_prefix(prefix)?.to_owned(), value.clone()))).collect()
}

/// Parses YAML or JSON that is embedded in a string field. `line` is the input line of the string field, and becomes
/// the source position of every parsed value.
pub(super) fn parse_embedded_document(text: &str, line: Line) -> Option<yaml::Node> {
    let roots = yaml::parse_fragment(Path::new(""), text, 0).ok()?.roots;
    let mut root = roots.into_iter().next().unwrap_or_else(|| yaml::Node::new(0, Value::Map(Vec::new())));
    root.set_line_recursively(line.number as usize);
    Some(root)
}

/// Reads a duration field such as `1.5s`. Marks the field as invalid if the value is not a duration.
pub(super) fn read_duration(parent: FieldCursor<'_>, path: &str) -> Option<(SimDuration, Line)> {
    let field = parent.at(path)?;
    let text = field.text("")?;
    let parsed = parse_compact_duration(text);
    if parsed.is_none() {
        field.reject("a duration such as 500ms or 10s");
    }
    Some((parsed?, field.line()))
}

/// The keys and values of a scenario table that is being built. Setting a key a second time replaces the earlier value,
/// which [`Table`] does not do.
#[derive(Clone, Debug, Default)]
pub(super) struct ScenarioKeys(SortedMap<&'static str, (Line, Node)>);

impl ScenarioKeys {
    pub fn set_text(&mut self, key: &'static str, line: Line, text: &str) {
        self.0.insert(key, (line, Node::Text(text.to_owned())));
    }

    pub fn set_integer(&mut self, key: &'static str, line: Line, count: u64) {
        self.0.insert(key, (line, Node::Integer(count.to_string())));
    }

    pub fn set_bool(&mut self, key: &'static str, line: Line, flag: bool) {
        self.0.insert(key, (line, Node::Flag(flag)));
    }

    pub fn set_duration(&mut self, key: &'static str, line: Line, time: SimDuration) {
        self.set_text(key, line, &show_duration(time));
    }

    pub fn set_texts<'t>(&mut self, key: &'static str, line: Line, texts: impl IntoIterator<Item = &'t str>) {
        let items = texts.into_iter().map(|text| Item { line, node: Node::Text(text.to_owned()) });
        self.0.insert(key, (line, Node::List(items.collect())));
    }

    pub fn set_table(&mut self, key: &'static str, table: Table) {
        self.0.insert(key, (table.line(), Item::from(table).node));
    }

    /// Sets `key` to the duration at `path` in the manifest, clamped to `range`. Does nothing if the manifest has no
    /// such field.
    pub fn copy_duration(
        &mut self,
        key: &'static str,
        parent: FieldCursor<'_>,
        path: &str,
        range: RangeInclusive<SimDuration>,
    ) {
        if let Some((time, line)) = read_duration(parent, path) {
            self.set_duration(key, line, time.clamp(*range.start(), *range.end()));
        }
    }

    /// Sets `retry_on`. If `conditions` is empty, sets `retries = 0` instead.
    pub fn set_retry_on<'c>(&mut self, line: Line, conditions: impl IntoIterator<Item = &'c str>) {
        let unique: SortedSet<&str> = conditions.into_iter().collect();
        if unique.is_empty() {
            self.set_integer("retries", line, 0);
        } else {
            self.set_texts("retry_on", line, unique);
        }
    }

    pub fn line_of(&self, key: &str) -> Option<Line> {
        self.0.get(key).map(|(line, _)| *line)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the keys of `others`, replacing the values of keys that are already set.
    pub fn extend(&mut self, others: &ScenarioKeys) {
        self.0.extend(others.0.clone());
    }

    pub fn to_table(&self, line: Line) -> Table {
        let mut table = Table::new(line);
        for (key, (line, node)) in &self.0 {
            table.set(key, *line, node.clone());
        }
        table
    }
}

/// A parser for a controller's settings. If the real controller would reject a value, the parser adds a warning and
/// returns `None`, so the default applies.
pub(super) struct SettingsReader<'r> {
    pub settings: &'r Settings,
    /// The display name of the object that has the settings.
    pub object_name: &'r str,
    pub notes: &'r mut Diagnostics,
    /// Whether the real controller fails on an invalid value, instead of using its default.
    pub is_strict: bool,
}

impl<'r> SettingsReader<'r> {
    pub fn text(&self, name: &str) -> Option<&'r str> {
        self.settings.get(name).map(|(value, _)| value.as_str())
    }

    pub fn parse_with<T>(
        &mut self,
        name: &str,
        allowed: &str,
        parse: impl Fn(&'r str) -> Option<T>,
    ) -> Option<(T, Line)> {
        let (value, line) = self.settings.get(name)?;
        let read = parse(value);
        if read.is_none() {
            let text = format!("{name}: expected {allowed}, found {}; the default is used", quoted(value));
            let kind = if self.is_strict { DiagnosticKind::RejectedSetting } else { DiagnosticKind::IgnoredInput };
            self.notes.warn(kind, *line, self.object_name, &text);
        }
        Some((read?, *line))
    }

    pub fn one_of(&mut self, name: &str, words: &[&'static str]) -> Option<(&'static str, Line)> {
        self.parse_with(name, &format!("one of {}", words.join(", ")), |value| {
            words.iter().copied().find(|word| word.eq_ignore_ascii_case(value))
        })
    }

    /// Parses a boolean as Go's `strconv.ParseBool` does.
    pub fn boolean(&mut self, name: &str) -> Option<(bool, Line)> {
        self.parse_with(name, "true or false", |value| match value.to_ascii_lowercase().as_str() {
            "true" | "t" | "1" => Some(true),
            "false" | "f" | "0" => Some(false),
            _ => None,
        })
    }

    pub fn read_flag(&mut self, name: &str) -> bool {
        self.boolean(name).is_some_and(|(flag, _)| flag)
    }

    pub fn integer(&mut self, name: &str, range: RangeInclusive<u64>) -> Option<(u64, Line)> {
        let allowed = format!("{} to {}", range.start(), range.end());
        self.parse_with(name, &allowed, |value| value.parse().ok().filter(|number| range.contains(number)))
    }

    /// Parses a whole number of seconds.
    pub fn seconds(&mut self, name: &str, range: RangeInclusive<u64>) -> Option<(SimDuration, Line)> {
        self.integer(name, range).map(|(count, line)| (SimDuration::from_secs(count), line))
    }

    /// Adds a "not modeled" note for each enabled setting whose name starts with one of `prefixes`. A setting counts as
    /// disabled if its value is empty, `false` or `off`.
    pub fn report_unmodelled(&mut self, owner: &str, prefixes: &[&str]) {
        let in_use = self.settings.iter().filter(|(_, (value, _))| !["", "false", "off"].contains(&value.as_str()));
        for (name, (_, line)) in in_use {
            if let Some(prefix) = prefixes.iter().find(|prefix| name.starts_with(**prefix)) {
                self.notes
                    .add_unmodelled_setting(&format!("{owner} setting {}", prefix.trim_end_matches(['.', '-'])), *line);
            }
        }
    }
}
