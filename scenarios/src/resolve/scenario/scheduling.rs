//! Reads scheduling constraints: node affinity, pod affinity, topology spread, GPUs and scheduling gates.

use super::deployment_index::DeploymentIndex;
use crate::tables::fields::{Errors, Fields, LocatedText};
use crate::text::problem::{did_you_mean, quoted};
use sim_eks::plan::{NodeRequirement, Operator, PlannedWorkload, PodTerm, SchedulingConstraints, Topology};
use std::str::FromStr;

/// Reads a workload's scheduling constraints, except for pod affinity terms.
pub(crate) fn read_constraints(fields: &Fields, errors: &mut Errors) -> SchedulingConstraints {
    let skew = |key| fields.count(key).map(|skew| *skew as u32);
    SchedulingConstraints {
        node_affinity: read_requirement_list(fields, "node_affinity", errors),
        preferred_nodes: parse_list_items(
            fields,
            "preferred_nodes",
            NODE_PREFERENCE_SYNTAX,
            |text| parse_weighted(text, parse_requirement),
            errors,
        ),
        pod_terms: Vec::new(),
        zone_skew: skew("zone_skew"),
        host_skew: skew("host_skew"),
        gpus: fields.count("gpus").map_or(0, |gpus| *gpus as u32),
        gated_for: fields.duration("gated_for").copied(),
    }
}

/// Reads a list of label requirements.
pub(crate) fn read_requirement_list(fields: &Fields, key: &str, errors: &mut Errors) -> Vec<NodeRequirement> {
    parse_list_items(fields, key, REQUIREMENT_SYNTAX, parse_requirement, errors)
}

const REQUIREMENT_SYNTAX: &str =
    "\"key in a,b\", \"key notin a,b\", \"key exists\", \"key doesnotexist\", \"key gt 7\" or \"key lt 7\"";
const NODE_PREFERENCE_SYNTAX: &str = "a weight of 1 to 100 and a requirement, such as \"50: role in a,b\"";
const POD_TERM_SYNTAX: &str = "a Deployment name and \"zone\" or \"host\", such as \"cache zone\"";
const PREFERRED_POD_TERM_SYNTAX: &str =
    "a weight of 1 to 100, a Deployment name and \"zone\" or \"host\", such as \"50: cache zone\"";

/// Parses each string of a list, and reports those that are invalid.
fn parse_list_items<T>(
    fields: &Fields,
    key: &str,
    expected: &str,
    read: impl Fn(&str) -> Option<T>,
    errors: &mut Errors,
) -> Vec<T> {
    let mut found = Vec::new();
    for (index, item) in fields.texts(key).into_iter().flatten().enumerate() {
        match read(&item.text) {
            Some(value) => found.push(value),
            None => reject_item(fields, key, index, item, expected, errors),
        }
    }
    found
}

fn reject_item(fields: &Fields, key: &str, index: usize, item: &LocatedText, expected: &str, errors: &mut Errors) {
    let problem = format!("expected {expected}, found {}", quoted(&item.text));
    errors.add(item.line, format!("{}[{index}]", fields.key_path(key)), problem);
}

fn parse_requirement(text: &str) -> Option<NodeRequirement> {
    let mut words = text.split_whitespace();
    let (key, operator, rest) = (words.next()?.to_owned(), words.next()?, words.collect::<Vec<_>>().join(""));
    // `''` stands for an empty label value.
    let values = rest.split(',').filter(|value| !value.is_empty());
    let values: Vec<String> = values.map(|value| if value == "''" { "" } else { value }.to_owned()).collect();
    let is_number = values.len() == 1 && values[0].parse::<i64>().is_ok();
    let (operator, is_valid) = match operator.to_ascii_lowercase().as_str() {
        "in" => (Operator::In, !values.is_empty()),
        "notin" => (Operator::NotIn, !values.is_empty()),
        "exists" => (Operator::Exists, values.is_empty()),
        "doesnotexist" => (Operator::DoesNotExist, values.is_empty()),
        "gt" => (Operator::Gt, is_number),
        "lt" => (Operator::Lt, is_number),
        _ => return None,
    };
    is_valid.then_some(NodeRequirement { key, operator, values })
}

/// Parses `WEIGHT: VALUE`, where the weight is 1 to 100 and `read` parses the value.
fn parse_weighted<T>(text: &str, read: impl Fn(&str) -> Option<T>) -> Option<(u32, T)> {
    let (weight, rest) = text.split_once(':')?;
    let weight = u32::from_str(weight.trim()).ok().filter(|weight| (1..=100).contains(weight))?;
    Some((weight, read(rest.trim())?))
}

/// Reads the pod affinity terms of all Deployments. Call this function after all Deployments have been read, because a
/// term can refer to another Deployment.
pub(crate) fn resolve_pod_affinity(file: &Fields, deployments: &mut [PlannedWorkload], errors: &mut Errors) {
    let names: Vec<[String; 2]> =
        deployments.iter().map(|each| [each.name.clone(), format!("{}/{}", each.namespace, each.name)]).collect();
    let index = DeploymentIndex::of(deployments);
    for fields in file.tables("deployments").into_iter().flatten() {
        let mut terms = Vec::new();
        for (key, anti, is_preferred) in [
            ("pod_affinity", false, false),
            ("pod_anti_affinity", true, false),
            ("preferred_pod_affinity", false, true),
            ("preferred_pod_anti_affinity", true, true),
        ] {
            terms.extend(read_pod_affinity_terms(fields, key, anti, is_preferred, &names, errors));
        }
        if let Some(deployment) = index.find_table(fields) {
            deployments[deployment].control.placing.pod_terms = terms;
        }
    }
}

fn read_pod_affinity_terms(
    fields: &Fields,
    key: &str,
    anti: bool,
    is_preferred: bool,
    names: &[[String; 2]],
    errors: &mut Errors,
) -> Vec<PodTerm> {
    let mut terms = Vec::new();
    for (index, item) in fields.texts(key).into_iter().flatten().enumerate() {
        let parsed = match is_preferred {
            true => parse_weighted(&item.text, parse_pod_affinity_term).map(|(weight, term)| (Some(weight), term)),
            false => parse_pod_affinity_term(&item.text).map(|term| (None, term)),
        };
        let Some((weight, (name, topology))) = parsed else {
            let expected = if is_preferred { PREFERRED_POD_TERM_SYNTAX } else { POD_TERM_SYNTAX };
            reject_item(fields, key, index, item, expected, errors);
            continue;
        };
        match names.iter().position(|names| names.contains(&name)) {
            Some(to) => terms.push(PodTerm { to, topology, anti, weight }),
            None => {
                let hint = did_you_mean(&name, names.iter().map(|[name, _]| name.as_str()));
                let problem = format!("unknown Deployment {}{hint}", quoted(&name));
                errors.add(item.line, format!("{}[{index}]", fields.key_path(key)), problem);
            }
        }
    }
    terms
}

fn parse_pod_affinity_term(text: &str) -> Option<(String, Topology)> {
    let (name, topology) = text.trim().rsplit_once(char::is_whitespace)?;
    let topology = match topology {
        "zone" => Topology::Zone,
        "host" => Topology::Host,
        _ => return None,
    };
    Some((name.trim().to_owned(), topology))
}
