//! Overrides that add to a scenario: `faults+=zone.cut_off,zone=b`, `changes+=deployment.scale,name=web,replicas=20`
//! and `objectives+=service.downtime<=30s`. The flags `--fault`, `--change` and `--objective` are shorthands for them.
//!
//! These overrides only build the tables that a scenario file would contain. The kinds and keys are validated later,
//! with the rest of the scenario.

use super::{
    KeyOverride, child_mut, get_or_create_subtable, insert_value, parse_typed_value, set_source_line_recursively,
};
use crate::known::former_names::DURATION;
use crate::tables::format::{CHANGE_KINDS, COMMON_STEP_KEYS, FAULT_KINDS, IfAbsent, Key, TableSchema};
use crate::tables::tree::{Item, Line, Node};
use crate::text::problem::{quoted, truncated_input};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::quantity::{parse_duration, show_duration};
use sim_kernel::SimDuration;
use std::path::PathBuf;

type StepSchemas = &'static [(&'static str, &'static TableSchema)];

/// The scenario keys that `+=` can add to, each with its command-line flag.
const ADDITION_FLAGS: [(&str, &str); 3] =
    [("faults", "--fault"), ("changes", "--change"), ("objectives", "--objective")];
const STEP_LISTS: [&str; 2] = ["faults", "changes"];

/// The keys that name the target of a fault or change. On the command line, `name=` is a shorthand for the target key
/// that applies. For `deployment.scale`, `name=web` means `deployment=web`.
const TARGET_KEYS: [&str; 8] =
    ["deployment", "node_group", "node_pool", "daemon_set", "webhook", "dependency", "client", "group"];

/// The default value of a required `zone` key. With `every`, the scenario is run once for each zone.
const DEFAULT_ZONE: &str = "every";
/// The default delay between the end of the warm-up and a fault or change from the command line. The metrics from this
/// fault-free period serve as the baseline.
const BASELINE_DURATION: SimDuration = SimDuration::from_secs(60);
/// The upper limit of the warm-up in a scenario that does not set `warm_up`.
const MAX_DEFAULT_WARM_UP: SimDuration = SimDuration::from_secs(300);
/// The time for which the run continues after a fault or change from the command line. It is several times the 5
/// minutes after which pods are evicted from an unreachable node by default.
const RECOVERY_PERIOD: SimDuration = SimDuration::from_secs(20 * 60);
/// The time for which the run continues after a change that replaces nodes or API servers one by one.
const ROLLING_UPDATE_RECOVERY_PERIOD: SimDuration = SimDuration::from_secs(90 * 60);
const ROLLING_STEP_KINDS: [&str; 6] = [
    "node_group.update",
    "node_pool.new_ami",
    "fargate.patch",
    "control_plane.upgrade",
    "control_plane.change_tier",
    "endpoint.access",
];

/// The source line and defaults of a fault, change or objective that an override adds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct AdditionContext {
    /// A synthetic source position that is unique to this override. Errors in the added table are reported at this
    /// position. A variant inherits the added table from its scenario, and the position lets `add_step` recognize that
    /// table and not add it again.
    pub line: Line,
    /// The start time of the added fault or change if the override sets neither `at` nor `after`.
    default_start_time: SimDuration,
    /// Whether another added fault or change refers to this one with `after=NAME`.
    is_referenced_by_after: bool,
}

/// Returns the scenario key that a `+=` override adds to: `faults` for the path `faults+`. Returns `None` for any other
/// kind of path.
pub(super) fn key_appended_to(segments: &[String]) -> Option<&'static str> {
    let [only] = segments else { return None };
    ADDITION_FLAGS.iter().map(|(key, _)| *key).find(|key| only.strip_suffix('+') == Some(key))
}

/// Returns the list and the index of a path such as `faults.0.kind`.
fn parse_step_kind_path(segments: &[String]) -> Option<(&str, usize)> {
    match segments {
        [list, index, key] if STEP_LISTS.contains(&list.as_str()) && key == "kind" => Some((list, index.parse().ok()?)),
        _ => None,
    }
}

/// Sets the `addition_context` field of each override that may add a fault, change or objective.
///
/// For each such override, a label like `--fault zone.cut_off` is appended to `files`. Error messages print that label
/// in place of a file name.
pub(crate) fn assign_addition_contexts(overrides: &mut Vec<KeyOverride>, scenario: &Item, files: &mut Vec<PathBuf>) {
    move_additions_after_replacements(overrides);
    let start = default_start(overrides, scenario);
    let steps = || {
        overrides
            .iter()
            .filter(|set| key_appended_to(&set.segments).is_some())
            .map(|set| split_kind_and_pairs(&set.value).1)
    };
    let referenced: Vec<String> = steps().flatten().filter(|(key, _)| key == "after").map(|(_, name)| name).collect();
    for set in overrides.iter_mut() {
        let (kind, keys) = split_kind_and_pairs(&set.value);
        let place = match ADDITION_FLAGS.iter().find(|(key, _)| key_appended_to(&set.segments) == Some(key)) {
            Some((key, flag)) if step_schemas_of_list(key).iter().any(|(name, _)| *name == kind) => {
                format!("{flag} {kind}")
            }
            Some((_, flag)) => (*flag).to_owned(),
            None if parse_step_kind_path(&set.segments).is_some() => "--set".to_owned(),
            None => continue,
        };
        let is_referenced = keys.iter().any(|(key, name)| key == "name" && referenced.contains(name));
        set.addition_context = Some(AdditionContext {
            line: Line { file: files.len() as u32, number: 0 },
            default_start_time: start,
            is_referenced_by_after: is_referenced,
        });
        files.push(place.into());
    }
}

/// Reorders the overrides so that each `+=` comes after any override that replaces the same list. As a result,
/// `faults=null` removes the faults in the scenario file but keeps those from `--fault`.
fn move_additions_after_replacements(overrides: &mut Vec<KeyOverride>) {
    for (key, _) in ADDITION_FLAGS {
        let Some(last) = overrides.iter().rposition(|set| set.segments == [key]) else { continue };
        let (added, others): (Vec<KeyOverride>, Vec<KeyOverride>) =
            overrides.drain(..=last).partition(|set| key_appended_to(&set.segments) == Some(key));
        overrides.splice(..0, others.into_iter().chain(added));
    }
}

/// Returns the default start time of a fault or change from the command line.
///
/// The default is the time of the scenario's earliest fault or change. If the scenario has none, the default is shortly
/// after the warm-up. If `--set duration` ends the run before the default time, half the duration is used instead.
fn default_start(overrides: &[KeyOverride], scenario: &Item) -> SimDuration {
    let set_time = |key: &str| parse_duration(&overrides.iter().rfind(|set| set.segments == [key])?.value).ok();
    let first_step = faults_and_changes(scenario).filter_map(|step| duration_value(step, "at")).min();
    let warm_up = set_time("warm_up").or_else(|| duration_value(scenario, "warm_up")).unwrap_or(MAX_DEFAULT_WARM_UP);
    let start = first_step.unwrap_or_else(|| saturating_sum(warm_up, BASELINE_DURATION));
    set_time("duration").filter(|duration| *duration <= start).map_or(start, |duration| duration / 2)
}

/// Applies an override that adds a fault, change or objective. Returns `None` if the override edits an existing table
/// instead.
pub(super) fn apply(scenario: &mut Item, set: &KeyOverride, addition: AdditionContext) -> Option<Result<(), String>> {
    match (key_appended_to(&set.segments), parse_step_kind_path(&set.segments)) {
        (Some("objectives"), _) => Some(add_objective(scenario, &set.value, addition.line)),
        (Some(list), _) => Some(add_step(scenario, list, &set.value, addition)),
        (None, Some((list, index))) if index == scenario.list(list).map_or(0, <[Item]>::len) => {
            Some(add_step(scenario, list, &set.value, addition))
        }
        _ => None,
    }
}

fn add_objective(scenario: &mut Item, text: &str, line: Line) -> Result<(), String> {
    let (metric, bound) = text.split_at(text.find(['<', '>']).unwrap_or(0));
    if metric.trim().is_empty() {
        return Err(format!(
            "expected a metric, a comparison and a value, such as 'service.downtime<=30s', found {}. Use quotes so that the shell does not interpret < and >",
            quoted(text)
        ));
    }
    let (sign, value) = bound.split_at(bound.find(|letter| !"<>=".contains(letter)).unwrap_or(bound.len()));
    let item = Item { line, node: Node::Text(format!("{sign} {}", value.trim())) };
    insert_value(get_or_create_subtable(scenario, "objectives", line)?, metric.trim(), item);
    Ok(())
}

fn add_step(scenario: &mut Item, list: &str, text: &str, addition: AdditionContext) -> Result<(), String> {
    let line = addition.line;
    if scenario.list(list).is_some_and(|steps| steps.iter().any(|step| step.line == line)) {
        return Ok(());
    }
    let step = build_step_table(list, text, addition)?;
    match child_mut(scenario, list).map(|item| &mut item.node) {
        Some(Node::List(steps)) => steps.push(step),
        _ => insert_value(scenario, list, Item { line, node: Node::List(vec![step]) }),
    }
    Ok(())
}

/// Builds the table of a fault or change from `KIND,KEY=VALUE,...`. Unknown kinds and keys are kept in the table, and
/// the later validation reports them.
fn build_step_table(list: &str, text: &str, addition: AdditionContext) -> Result<Item, String> {
    let (kind, mut pairs) = split_kind_and_pairs(text);
    let example =
        if list == "faults" { "zone.cut_off,zone=b,duration=10m" } else { "deployment.scale,name=web,replicas=20" };
    if kind.is_empty() || kind.contains(['=', ',']) {
        return Err(format!("expected a kind and then KEY=VALUE pairs, such as {example}, found {}", quoted(text)));
    }
    if let Some((_, flag)) =
        ADDITION_FLAGS.iter().find(|(other, _)| *other != list && step_schema(other, &kind).is_some())
    {
        return Err(format!("{kind} must be added with {flag}"));
    }
    let schema = step_schema(list, &kind);
    if let Some(schema) = schema {
        apply_defaults(&mut pairs, schema, addition);
    }
    let line = addition.line;
    let mut table = Item { line, node: Node::Table(Vec::new()) };
    insert_value(&mut table, "kind", Item { line, node: Node::Text(kind) });
    for (name, value) in pairs {
        if table.get(&name).is_some() {
            return Err(format!("duplicate key {}", truncated_input(&name)));
        }
        let key = schema.and_then(|schema| schema.keys.iter().chain(COMMON_STEP_KEYS).find(|key| key.is_named(&name)));
        let node = key.map_or_else(|| Ok(Node::Text(value.clone())), |key| parse_typed_value(&key.kind, &value))?;
        let mut item = Item { line, node };
        set_source_line_recursively(&mut item, line);
        insert_value(&mut table, &name, item);
    }
    Ok(table)
}

/// Completes the `KEY=VALUE` pairs of a fault or change. Expands the shorthand `name=` to the target key, such as
/// `deployment=`, and adds a default start time and zone.
fn apply_defaults(pairs: &mut Vec<(String, String)>, schema: &TableSchema, addition: AdditionContext) {
    let position = |pairs: &[(String, String)], name: &str| pairs.iter().position(|(key, _)| key == name);
    let is_required = |key: &Key| matches!(key.if_absent, IfAbsent::Required);
    let target = schema.keys.iter().find(|key| TARGET_KEYS.contains(&key.name));
    let target = target.filter(|key| position(pairs, key.name).is_none());
    match (target, position(pairs, "name")) {
        (Some(target), Some(name)) if !addition.is_referenced_by_after => target.name.clone_into(&mut pairs[name].0),
        (Some(target), Some(name)) if is_required(target) => {
            pairs.push((target.name.to_owned(), pairs[name].1.clone()))
        }
        _ => {}
    }
    if position(pairs, "at").or(position(pairs, "after")).is_none() {
        pairs.push(("at".to_owned(), show_duration(addition.default_start_time)));
    }
    if schema.keys.iter().any(|key| key.name == "zone" && is_required(key)) && position(pairs, "zone").is_none() {
        pairs.push(("zone".to_owned(), DEFAULT_ZONE.to_owned()));
    }
}

/// Splits `KIND,KEY=VALUE,...`. A comma that is not followed by `KEY=` is part of the value, as in a list of CIDR
/// blocks.
fn split_kind_and_pairs(text: &str) -> (String, Vec<(String, String)>) {
    let mut pieces = text.trim().trim_end_matches(',').split(',');
    let first = pieces.next().unwrap_or_default().trim();
    let mut kind = first.strip_prefix("kind=").unwrap_or(first).to_owned();
    let mut pairs: Vec<(String, String)> = Vec::new();
    let is_key = |key: &str| key.trim().chars().all(|letter| letter.is_ascii_alphanumeric() || "_-".contains(letter));
    for piece in pieces {
        match piece.split_once('=').filter(|(key, _)| is_key(key)) {
            Some((key, value)) => pairs.push((key.trim().to_owned(), value.trim().to_owned())),
            None => pairs.last_mut().map_or(&mut kind, |(_, value)| value).extend([",", piece]),
        }
    }
    (kind, pairs)
}

/// Changes the `kind` of a fault or change. Removes the keys that the old kind accepts and the new kind does not.
pub(super) fn change_kind(step: &mut Item, kinds: StepSchemas, kind: &str, line: Line) {
    let schema = |kind: &str| kinds.iter().find(|(name, _)| *name == kind).map(|(_, schema)| *schema);
    let schemas = step.text("kind").and_then(schema).zip(schema(kind));
    if let (Some((old, new)), Node::Table(entries)) = (schemas, &mut step.node) {
        let has = |schema: &TableSchema, key: &str| schema.key(key).is_some();
        entries.retain(|entry| !has(old, &entry.key) || has(new, &entry.key));
    }
    insert_value(step, "kind", Item { line, node: Node::Text(kind.to_owned()) });
}

fn added_steps<'i>(scenario: &'i Item, overrides: &'i [KeyOverride]) -> impl Iterator<Item = &'i Item> {
    faults_and_changes(scenario)
        .filter(|step| overrides.iter().filter_map(|set| set.addition_context).any(|added| added.line == step.line))
}

/// Appends the kinds of the faults and changes from the command line to the scenario's title, as in `TITLE, with
/// zone.cut_off`. A title from `--set` is never changed.
pub(crate) fn append_steps_to_title(scenario: &mut Item, overrides: &[KeyOverride]) {
    if overrides.iter().any(|set| set.segments == ["title"]) {
        return;
    }
    let mut kinds: Vec<&str> = added_steps(scenario, overrides).filter_map(|step| step.text("kind")).collect();
    kinds.dedup();
    if let Some(title) = scenario.text("title").filter(|_| !kinds.is_empty()) {
        let title = format!("{title}, with {}", kinds.join(" and "));
        insert_value(scenario, "title", Item { line: scenario.line, node: Node::Text(title) });
    }
}

/// Lengthens the run to give the cluster time to recover from the faults and changes on the command line. Returns a
/// note if the duration changed. A duration from `--set` is never changed.
pub(crate) fn extend_run_for_recovery(scenario: &mut Item, overrides: &[KeyOverride]) -> Option<Diagnostic> {
    if overrides.iter().any(|set| set.segments == ["duration"]) {
        return None;
    }
    let ends = added_steps(scenario, overrides).map(|step| (expected_recovery_time(step, scenario), step.line));
    let (needed, line) = ends.max()?;
    if needed <= duration_value(scenario, "duration")? {
        return None;
    }
    insert_value(scenario, "duration", Item { line, node: Node::Text(show_duration(needed)) });
    let text = format!("{}, to include the recovery from the added faults and changes", show_duration(needed));
    Some(Diagnostic::new(DiagnosticKind::AppliedDefault, "", "duration", text))
}

/// Returns the time by which the cluster should have recovered from a fault or change, including all its repetitions.
fn expected_recovery_time(step: &Item, scenario: &Item) -> SimDuration {
    let length = |step: &Item, key: &str| duration_value(step, key).unwrap_or(SimDuration::ZERO);
    let earlier =
        |step: &&Item| faults_and_changes(scenario).find(|it| Some(it.text("name")) == step.text("after").map(Some));
    // `take` ends the loop if the `after` references form a cycle. The cycle is reported later.
    let chain = std::iter::successors(Some(step), earlier).take(faults_and_changes(scenario).count());
    let start =
        chain.flat_map(|step| [length(step, "at"), length(step, "wait")]).fold(SimDuration::ZERO, saturating_sum);
    let repetitions = match step.get("repeat").map(|item| &item.node) {
        Some(Node::Integer(count)) => count.parse::<u64>().map_or(0, |count| count.saturating_sub(1)),
        _ => 0,
    };
    let repeating = SimDuration::from_nanos(length(step, "every").as_nanos().saturating_mul(repetitions));
    let is_rolling = step.text("kind").is_some_and(|kind| ROLLING_STEP_KINDS.contains(&kind));
    let recovery = if is_rolling { ROLLING_UPDATE_RECOVERY_PERIOD } else { RECOVERY_PERIOD };
    let duration = DURATION.map(|key| length(step, key)).into_iter().fold(SimDuration::ZERO, Ord::max);
    [repeating, duration, recovery].into_iter().fold(start, saturating_sum)
}

fn saturating_sum(a: SimDuration, b: SimDuration) -> SimDuration {
    SimDuration::from_nanos(a.as_nanos().saturating_add(b.as_nanos()))
}

fn duration_value(table: &Item, key: &str) -> Option<SimDuration> {
    parse_duration(table.text(key)?).ok()
}

fn faults_and_changes(scenario: &Item) -> impl Iterator<Item = &Item> {
    STEP_LISTS.into_iter().filter_map(|list| scenario.list(list)).flatten()
}

fn step_schemas_of_list(list: &str) -> StepSchemas {
    match list {
        "faults" => FAULT_KINDS,
        "changes" => CHANGE_KINDS,
        _ => &[],
    }
}

fn step_schema(list: &str, kind: &str) -> Option<&'static TableSchema> {
    step_schemas_of_list(list).iter().find(|(name, _)| *name == kind).map(|(_, schema)| *schema)
}
