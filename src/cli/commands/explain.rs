//! `ekssim explain [NAME]`: describes a term, a weakness, an incident, a scenario key, a parameter or a metric.

mod entry;
mod incidents;
mod search;
mod terms;

pub(super) use entry::Topic;

use crate::cli::arguments::Explain;
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use scenarios::problem::nearest;
use scenarios::{explain_key, explain_nested_keys, nearest_key};
use sim_eks::DECLARATIONS;
use sim_eks::measures::{self, MetricDefinition, Unit};
use sim_study::Better;

/// Explains the named term, weakness, incident, parameter or metric. Given a topic or a parameter group, lists its members.
/// Without a name, lists the groups and the topics. Any other words are searched for in the descriptions.
///
/// # Errors
/// If the name is unknown, or stdout cannot be written.
pub fn explain(arguments: &Explain) -> Result<Completion, Failure> {
    let words = arguments.words.join(" ");
    let name = words.trim();
    let parameters = scenarios::explain(name, None);
    let mut texts = Vec::new();
    match (&parameters, measures::find(name)) {
        (Ok(groups), _) if name.is_empty() => texts.push(format!(
            "{groups}\nSee also `ekssim explain terms`, `ekssim explain weaknesses` and `ekssim explain incidents`.\n"
        )),
        // `placement` is both a group of parameters and a term.
        (Ok(text), _) => texts.extend([text.clone()].into_iter().chain(terms::describe(name))),
        (Err(_), Some(metric)) => texts.push(describe_metric(name, metric)),
        (Err(_), None) => texts.extend(describe_entries(name)),
    }
    texts.extend(explain_key(name).or_else(|| explain_nested_keys(name)));
    if texts.is_empty() && !is_spelled_like_a_name(name) {
        texts.extend(search::search(name));
    }
    if let (Err(error), true) = (parameters, texts.is_empty()) {
        return Err(unknown_entry(name).unwrap_or(error.into()));
    }
    terminal::print(&texts.join("\n"))?;
    Ok(Completion::Success)
}

/// Whether the text is a misspelled name rather than words to search for.
fn is_spelled_like_a_name(text: &str) -> bool {
    text.contains(['.', '_', ':']) || explain_nested_keys(&text.replace('-', "_")).is_some()
}

/// Lists a topic, or describes what has this name. `consolidation` is both a weakness and an incident.
fn describe_entries(name: &str) -> Option<String> {
    if let Some(topic) = Topic::ALL.into_iter().find(|topic| topic.name() == name) {
        return Some(topic.list());
    }
    if name == "terms" {
        return Some(terms::list());
    }
    // `diff` names a regression after its incident.
    if let Some(incident) = name.strip_prefix("regression:") {
        return Topic::Incidents.describe(incident);
    }
    // Screens write `Single replica` for `single-replica`, and give a metric by its heading.
    let key = if name.contains(':') { name.to_owned() } else { name.to_lowercase().replace(' ', "-") };
    let heading = name.trim_start_matches("runs with ");
    let metric = measures::all().map(|(_, metric)| metric).find(|metric| metric.heading.eq_ignore_ascii_case(heading));
    let mut texts = Vec::from_iter(terms::describe(name));
    texts.extend(Topic::ALL.iter().filter_map(|topic| topic.describe(&key)));
    texts.extend(metric.map(|metric| describe_metric(metric.name, metric)));
    (!texts.is_empty()).then(|| texts.join("\n"))
}

/// Returns the error for a name that does not look like a parameter.
fn unknown_entry(name: &str) -> Option<Failure> {
    let kind = name.split_once(':').map_or(name, |(kind, _)| kind);
    let groups = DECLARATIONS.iter().filter_map(|declared| declared.path.split('.').next());
    let names = Topic::ALL.into_iter().flat_map(Topic::names_and_aliases).chain(terms::names()).chain(groups);
    let is_parameter = DECLARATIONS.iter().any(|declared| declared.path.rsplit('.').next() == Some(kind));
    let names = Vec::from_iter(names);
    let others = Vec::from_iter(names.iter().copied().chain(DECLARATIONS.iter().map(|declared| declared.path)));
    if let Some(key) = nearest_key(kind, &others) {
        return Some(Failure::Usage(format!("explain: {name}: unknown name; did you mean {key}")));
    }
    let hint = match nearest(kind, names.into_iter()) {
        _ if is_parameter || kind.contains(['.', '_']) => return None,
        Some(known) => format!("did you mean {known}"),
        None => "`ekssim explain terms`, `weaknesses` and `incidents` list the known ones".to_owned(),
    };
    Some(Failure::Usage(format!("explain: {name}: unknown name; {hint}")))
}

fn describe_metric(name: &str, metric: &MetricDefinition) -> String {
    let better = match metric.better {
        Better::Up => ", higher is better",
        Better::Down => ", lower is better",
        Better::Neither => "",
    };
    let (unit, value) = match (metric.unit, metric.better) {
        (Unit::Share, Better::Down) => ("a percentage", "0.1%"),
        (Unit::Share, _) => ("a percentage", "99.9%"),
        (Unit::Seconds, _) => ("a duration", "10m"),
        (Unit::Count, _) => ("a count", "5"),
        (Unit::PerSecond, _) => ("a rate per second", "5"),
        (Unit::Usd, _) => ("US dollars", "600 USD"),
    };
    let has_lower_bound = metric.better == Better::Up || metric.better == Better::Neither && metric.unit == Unit::Share;
    let sign = if has_lower_bound { ">=" } else { "<=" };
    let definition = metric.definition;
    format!("{name}\n  {definition}\n  Metric: {unit}{better}. Example objective: \"{name}\" = \"{sign} {value}\"\n")
}
