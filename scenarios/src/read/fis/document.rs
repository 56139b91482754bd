//! Parses an experiment template or a recorded experiment, in JSON or YAML, as the AWS CLI and the console save them.

use super::findings::{Findings, redact};
use crate::text::problem::{InputError, InputErrors, did_you_mean, quoted};
use crate::text::source;
use crate::text::yaml::{self, Entry, Node, Value};
use std::path::{Path, PathBuf};

pub(super) const CLOUDFORMATION_TYPE: &str = "AWS::FIS::ExperimentTemplate";
/// The maximum size of a file, in MiB. A typical experiment has a few kB.
const FILE_SIZE_MAX_MIB: u64 = 1;
/// The maximum number of actions. The quota of FIS is 20.
const ACTIONS_MAX: usize = 200;
/// The range of recorded times, in seconds since 1970.
const UNIX_SECONDS: std::ops::Range<f64> = 1e9..4e9;

const EXPERIMENT_KEYS: &str = "actions targets stopConditions experimentOptions description tags state startTime \
    endTime id arn roleArn clientToken experimentTemplateId creationTime lastUpdateTime logConfiguration \
    targetAccountConfigurationsCount experimentReportConfiguration experimentReport";
const ACTION_KEYS: &str = "actionId description parameters targets startAfter state startTime endTime";
const TARGET_KEYS: &str = "resourceType resourceArns resourceTags filters selectionMode parameters";

/// A string of the file, with its position.
#[derive(Clone, Debug, Default)]
pub(super) struct Text {
    pub value: String,
    pub line: usize,
    /// The path of the value, such as `actions.stop.actionId`.
    pub field: String,
}

/// The entries of a map of strings, in the order of the file.
pub(super) type TextMap = Vec<(String, Text)>;

/// Returns the value of a key.
pub(super) fn value_of<'m>(map: &'m TextMap, key: &str) -> Option<&'m Text> {
    map.iter().find(|(name, _)| name == key).map(|(_, text)| text)
}

impl Text {
    /// Splits a comma-separated list.
    pub fn split(&self) -> Vec<Text> {
        let values = self.value.split(',').map(str::trim).filter(|value| !value.is_empty());
        values.map(|value| Text { value: value.to_owned(), line: self.line, field: self.field.clone() }).collect()
    }
}

/// An experiment template, or an experiment that was started from one.
pub(crate) struct Experiment {
    pub(super) path: PathBuf,
    /// The `Name` tag, or else the description.
    pub(super) title: Option<String>,
    pub(super) actions: Vec<Action>,
    pub(super) targets: Vec<Target>,
    /// The first stop condition that is a CloudWatch alarm.
    pub(super) alarm: Option<Text>,
    /// Whether FIS skips an action whose target is empty. Otherwise the experiment fails.
    pub(super) skips_empty_targets: bool,
    /// Whether the file records an experiment that is over.
    pub(super) has_ended: bool,
}

pub(super) struct Action {
    pub name: Text,
    pub id: Text,
    pub parameters: TextMap,
    /// The names of the action's targets.
    pub targets: Vec<Text>,
    pub start_after: Vec<Text>,
    pub recorded: RecordedAction,
}

/// The state of an action in the output of `aws fis get-experiment`. Templates do not have these fields.
#[derive(Default)]
pub(super) struct RecordedAction {
    pub status: Option<Text>,
    pub start_unix_s: Option<i64>,
    pub end_unix_s: Option<i64>,
}

pub(super) struct Target {
    pub name: Text,
    pub resource_type: Text,
    pub arns: Vec<Text>,
    pub tags: TextMap,
    pub filters: Vec<Filter>,
    pub parameters: TextMap,
    pub selection: Selection,
}

/// A filter, which a resource passes if the attribute at `path` has one of the values.
pub(super) struct Filter {
    pub path: Text,
    pub values: Vec<Text>,
}

/// The `selectionMode` of a target.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Selection {
    All,
    Count(u32),
    Percent(u32),
}

impl Selection {
    fn parse(text: &str) -> Option<Selection> {
        let number = |name: &str| text.strip_prefix(name)?.strip_suffix(')')?.trim().parse::<u32>().ok();
        match (number("COUNT("), number("PERCENT(")) {
            (Some(count @ 1..=100_000), _) => Some(Selection::Count(count)),
            (_, Some(100)) => Some(Selection::All),
            (_, Some(percent @ 1..100)) => Some(Selection::Percent(percent)),
            _ => (text == "ALL").then_some(Selection::All),
        }
    }

    /// Returns how many of `total` resources FIS selects. FIS rounds a percentage down.
    pub fn count_of(self, total: u32) -> u32 {
        match self {
            Selection::All => total,
            Selection::Count(count) => count.min(total),
            Selection::Percent(percent) => (u64::from(total) * u64::from(percent) / 100) as u32,
        }
    }
}

pub(super) fn read_text(path: &Path) -> Result<String, InputError> {
    source::read(path, FILE_SIZE_MAX_MIB, "an AWS FIS experiment in JSON or YAML")
        .map_err(|problem| InputError::new(path, problem.line, "", problem.why))
}

impl Experiment {
    /// Reads a file, and reports all errors in its structure together.
    pub(crate) fn read(path: &Path) -> Result<Experiment, InputErrors> {
        let document = parse_single_document(path, &read_text(path)?)?;
        let root = ["experiment", "experimentTemplate"].iter().find_map(|key| document.peek(key)).unwrap_or(&document);
        let findings = Findings::new(path);
        let experiment = read_experiment(path, &Field { node: root, path: String::new(), findings: &findings });
        findings.finish().map(|_| experiment)
    }

    pub(super) fn target(&self, name: &str) -> Option<&Target> {
        self.targets.iter().find(|target| target.name.value == name)
    }

    /// Returns the recorded start of the first action.
    pub(super) fn first_start_unix_s(&self) -> Option<i64> {
        self.actions.iter().filter_map(|action| action.recorded.start_unix_s).min()
    }
}

fn parse_single_document(path: &Path, text: &str) -> Result<Node, InputErrors> {
    let error = |line: usize, problem: &str| InputErrors::from(InputError::new(path, line, "", redact(problem)));
    if let Some(index) = text.lines().position(|line| line.contains(CLOUDFORMATION_TYPE) && line.contains("Type")) {
        let problem = "CloudFormation templates are not supported; deploy the stack, which starts no experiment, and \
                       save the output of: aws fis get-experiment-template --id ID";
        return Err(error(index + 1, problem));
    }
    // Text that was copied from a terminal or a web page can include the command or a code fence.
    let is_pasted = |line: &str| line.starts_with("$ ") || line.starts_with("```");
    let text: String = text.lines().flat_map(|line| [if is_pasted(line) { "" } else { line }, "\n"]).collect();
    let documents = yaml::parse_fragment(path, &text, 0).map_err(|yaml_error| {
        match serde_json::from_str::<serde::de::IgnoredAny>(&text) {
            Err(json) if text.trim_start().starts_with('{') => error(json.line(), &format!("invalid JSON: {json}")),
            _ => error(yaml_error.line, &yaml_error.problem),
        }
    })?;
    if !documents.duplicate_keys.is_empty() {
        return Err(InputErrors::new(documents.duplicate_keys));
    }
    let mut roots = documents.roots.into_iter();
    match (roots.next(), roots.next()) {
        (Some(root), None) => Ok(root),
        (_, Some(second)) => Err(error(second.line, "expected one experiment, found a second document")),
        (None, None) => Err(error(0, "the file is empty; expected an AWS FIS experiment")),
    }
}

fn read_experiment(path: &Path, root: &Field<'_>) -> Experiment {
    root.check_keys(EXPERIMENT_KEYS);
    let option = |key: &str| root.get("experimentOptions")?.text_at(key);
    let mode = option("emptyTargetResolutionMode");
    if let Some(mode) = mode.as_ref().filter(|mode| !["fail", "skip"].contains(&mode.value.as_str())) {
        root.findings.reject(mode, format!("expected fail or skip, found {}", quoted(&mode.value)));
    }
    // An experiment in the mode `skip-all` only previews its targets, so it is read like its template.
    let is_preview = option("actionsMode").is_some_and(|mode| mode.value == "skip-all");
    let actions = root.named_entries("actions");
    if !(1..=ACTIONS_MAX).contains(&actions.len()) {
        let problem = format!("expected 1 to {ACTIONS_MAX} actions, found {}", actions.len());
        root.findings.reject_line(root.node.line, "actions", &problem);
    }
    let is_final = |status: Text| ["completed", "stopped", "failed", "cancelled"].contains(&status.value.as_str());
    let sources = root.items("stopConditions").into_iter().filter_map(|condition| condition.text_at("source"));
    let title = root.get("tags").and_then(|tags| tags.text_at("Name")).or_else(|| root.text_at("description"));
    let experiment = Experiment {
        path: path.to_owned(),
        title: title.map(|title| redact(&title.value)),
        actions: actions.iter().take(ACTIONS_MAX).map(|(name, it)| read_action(name, it, is_preview)).collect(),
        targets: root.named_entries("targets").iter().map(|(name, target)| read_target(name, target)).collect(),
        alarm: { sources }.find(|source| source.value != "none"),
        skips_empty_targets: mode.is_some_and(|mode| mode.value == "skip"),
        has_ended: !is_preview && root.status().is_some_and(is_final),
    };
    check_references(&experiment, root.findings);
    experiment
}

fn read_action(name: &Text, action: &Field<'_>, is_preview: bool) -> Action {
    action.check_keys(ACTION_KEYS);
    let (start_unix_s, end_unix_s) = (action.time_at("startTime"), action.time_at("endTime"));
    if start_unix_s.zip(end_unix_s).is_some_and(|(start, end)| end < start) {
        action.findings.reject(name, "the endTime is before the startTime");
    }
    let recorded = RecordedAction { status: action.status(), start_unix_s, end_unix_s };
    Action {
        name: name.clone(),
        id: action.required_text("actionId"),
        parameters: action.text_map("parameters"),
        targets: action.text_map("targets").into_iter().map(|(_, target)| target).collect(),
        start_after: action.texts("startAfter"),
        recorded: if is_preview { RecordedAction::default() } else { recorded },
    }
}

fn read_target(name: &Text, target: &Field<'_>) -> Target {
    target.check_keys(TARGET_KEYS);
    let mode = target.required_text("selectionMode");
    let selection = Selection::parse(&mode.value);
    if selection.is_none() && !mode.value.is_empty() {
        let problem = format!("expected ALL, COUNT(n) or PERCENT(n) with n from 1, found {}", quoted(&mode.value));
        target.findings.reject(&mode, problem);
    }
    let read_filter = |filter: &Field<'_>| {
        filter.check_keys("path values");
        let (path, values) = (filter.required_text("path"), filter.texts("values"));
        if values.is_empty() {
            filter.findings.reject(&path, "the filter has no values");
        }
        Filter { path, values }
    };
    // Unlike other values, the value of a tag may be empty.
    let tags = target.named_entries("resourceTags").into_iter();
    Target {
        name: name.clone(),
        resource_type: target.required_text("resourceType"),
        arns: target.texts("resourceArns"),
        tags: tags.map(|(key, tag)| (key.value, tag.text().unwrap_or_default())).collect(),
        filters: target.items("filters").iter().map(read_filter).collect(),
        parameters: target.text_map("parameters"),
        selection: selection.unwrap_or(Selection::All),
    }
}

/// Checks that the actions refer only to actions and targets that exist.
fn check_references(experiment: &Experiment, findings: &Findings<'_>) {
    let actions: Vec<&str> = experiment.actions.iter().map(|action| action.name.value.as_str()).collect();
    let targets: Vec<&str> = experiment.targets.iter().map(|target| target.name.value.as_str()).collect();
    for action in &experiment.actions {
        for (noun, references, names) in
            [("action", &action.start_after, &actions), ("target", &action.targets, &targets)]
        {
            for unknown in references.iter().filter(|name| !names.contains(&name.value.as_str())) {
                let hint = did_you_mean(&unknown.value, names.iter().copied());
                findings.reject(unknown, format!("unknown {noun} {}{hint}", quoted(&unknown.value)));
            }
        }
    }
}

/// Whether a value has only empty strings, like the parts of `--generate-cli-skeleton` that were not edited.
fn is_blank(node: &Node) -> bool {
    match &node.value {
        Value::Scalar { .. } => node.text().is_none_or(str::is_empty),
        Value::List(items) => items.iter().all(is_blank),
        Value::Map(entries) => entries.iter().all(|entry| is_blank(&entry.node)),
    }
}

/// A value of the file with its path. Its accessors treat a blank value as absent, and report a wrong type.
struct Field<'a> {
    node: &'a Node,
    path: String,
    findings: &'a Findings<'a>,
}

impl<'a> Field<'a> {
    fn child(&self, entry: &'a Entry) -> Field<'a> {
        let path = if self.path.is_empty() { entry.key.clone() } else { format!("{}.{}", self.path, entry.key) };
        Field { node: &entry.node, path, findings: self.findings }
    }

    fn reject_type(&self, expected: &str) {
        let problem = format!("expected {expected}, found {}", self.node.describe_redacted());
        self.findings.reject_line(self.node.line, &self.path, &problem);
    }

    fn entries(&self) -> &'a [Entry] {
        if !matches!(self.node.value, Value::Map(_)) {
            self.reject_type("a mapping");
        }
        self.node.peek_entries()
    }

    /// Rejects each key that is not in the space-separated list `known`.
    fn check_keys(&self, known: &str) {
        for entry in self.entries().iter().filter(|entry| !known.split(' ').any(|key| key == entry.key)) {
            let problem = format!("unknown key{}", did_you_mean(&entry.key, known.split(' ')));
            self.findings.reject_line(entry.line, &self.child(entry).path, &problem);
        }
    }

    fn get(&self, key: &str) -> Option<Field<'a>> {
        let entry = self.node.peek_entries().iter().find(|entry| entry.key == key && !is_blank(&entry.node))?;
        Some(self.child(entry))
    }

    fn text(&self) -> Option<Text> {
        if !matches!(self.node.value, Value::Scalar { .. }) {
            self.reject_type("a string");
            return None;
        }
        let value = self.node.text().unwrap_or_default().trim().to_owned();
        Some(Text { value, line: self.node.line, field: self.path.clone() })
    }

    fn text_at(&self, key: &str) -> Option<Text> {
        self.get(key)?.text()
    }

    fn required_text(&self, key: &str) -> Text {
        let text = self.text_at(key).filter(|text| !text.value.is_empty());
        if text.is_none() {
            self.findings.reject_line(self.node.line, &format!("{}.{key}", self.path), "missing required key");
        }
        text.unwrap_or_default()
    }

    fn status(&self) -> Option<Text> {
        self.get("state")?.text_at("status")
    }

    /// Reads a date, or the Unix time that version 1 of the AWS CLI prints.
    fn time_at(&self, key: &str) -> Option<i64> {
        let text = self.text_at(key)?;
        let seconds = text.value.parse::<f64>().ok().or_else(|| Some(source::parse_time(&text.value)? as f64));
        let seconds = seconds.filter(|seconds| UNIX_SECONDS.contains(seconds));
        if seconds.is_none() {
            let problem = format!("expected a time such as 2026-03-01T12:00:00+00:00, found {}", quoted(&text.value));
            self.findings.reject(&text, problem);
        }
        seconds.map(|seconds| seconds as i64)
    }

    fn items(&self, key: &str) -> Vec<Field<'a>> {
        let Some(list) = self.get(key) else { return Vec::new() };
        let Value::List(items) = &list.node.value else {
            list.reject_type("a list");
            return Vec::new();
        };
        let field = |(index, node)| Field { node, path: format!("{}[{index}]", list.path), findings: self.findings };
        items.iter().enumerate().filter(|(_, node)| !is_blank(node)).map(field).collect()
    }

    fn texts(&self, key: &str) -> Vec<Text> {
        self.items(key).iter().filter_map(Field::text).collect()
    }

    /// Returns the entries of a map whose keys the user chooses, without the example entry that
    /// `--generate-cli-skeleton` writes.
    fn named_entries(&self, key: &str) -> Vec<(Text, Field<'a>)> {
        let Some(entry) = self.node.peek_entries().iter().find(|entry| entry.key == key) else { return Vec::new() };
        if entry.node.is_null() || entry.node.is_empty() {
            return Vec::new();
        }
        let map = self.child(entry);
        let named = |entry: &'a Entry| {
            let field = map.child(entry);
            (Text { value: entry.key.clone(), line: entry.line, field: field.path.clone() }, field)
        };
        map.entries().iter().filter(|entry| entry.key != "KeyName" || !is_blank(&entry.node)).map(named).collect()
    }

    fn text_map(&self, key: &str) -> TextMap {
        let entries = self.named_entries(key).into_iter().filter(|(_, field)| !is_blank(field.node));
        entries.filter_map(|(key, field)| Some((key.value, field.text()?))).collect()
    }
}
