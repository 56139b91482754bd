//! Edits the scheduling constraints of a pod: tolerations, node selection, affinity and topology spread.

use super::POD_SPEC_PATH;
use crate::read::workloads::REVISION_LABELS;
use crate::tables::manifests::value::{Value, map};
use crate::tables::tree::Item;
use crate::write::patch::editor::{EditRequest, EditResult, ManifestEditor, PatchError, scalar_text};
use sim_eks::objects::{HOSTNAME_LABEL, LOST_NODE_TAINTS, ZONE_LABEL};

/// The keys of a scenario's `deployments` entry that this module can turn into patches.
pub(super) const PATCHABLE_KEYS: [&str; 15] = [
    "toleration_seconds",
    "timed_tolerations",
    "tolerations",
    "node_selector",
    "node_affinity",
    "node_affinity_terms",
    "spread_zones",
    "zone_skew",
    "host_skew",
    "topology_spread",
    "pod_affinity",
    "pod_anti_affinity",
    "preferred_pod_affinity",
    "preferred_pod_anti_affinity",
    "pod_affinity_terms",
];

const SPREAD_CONSTRAINTS_FIELD: &str = "topologySpreadConstraints";
const REQUIRED_TERMS_FIELD: &str = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED_TERMS_FIELD: &str = "preferredDuringSchedulingIgnoredDuringExecution";

impl ManifestEditor<'_> {
    pub(super) fn edit_scheduling(&mut self, workload: usize, target: &EditRequest<'_>) -> EditResult {
        if let [
            key @ ("pod_affinity" | "pod_anti_affinity" | "preferred_pod_affinity" | "preferred_pod_anti_affinity"),
        ] = *target.key_path
        {
            return self.edit_affinity_list(workload, key, target);
        }
        let (setting, selector) = (target.setting, self.exclusive_selector_of(workload));
        let spec = self.objects[workload].get_or_insert_path(&POD_SPEC_PATH);
        match *target.key_path {
            ["toleration_seconds"] => {
                set_lost_node_toleration_seconds(spec, setting.parse_integer().or_else(|_| setting.parse_seconds())?);
            }
            ["timed_tolerations", index, "duration"] => {
                let taint =
                    list_item_at(target.table_before, "timed_tolerations", index).and_then(|table| table.text("taint"));
                let is_target =
                    |it: &&mut Value| it.get("tolerationSeconds").exists() && Some(&*tolerated_taint(it)) == taint;
                let toleration =
                    spec.list_mut(&["tolerations"]).iter_mut().find(is_target).ok_or(PatchError::Unsupported)?;
                toleration.set(&["tolerationSeconds"], setting.parse_seconds()?);
            }
            ["tolerations"] => edit_tolerations(spec, target),
            ["node_selector", ..] => {
                let labels = target.table_after.get("node_selector").map_or(&[][..], Item::entries).iter();
                let labels: Vec<_> = labels.map(|label| (label.key.clone(), scalar_text(&label.item).into())).collect();
                if labels.is_empty() {
                    spec.remove(&["nodeSelector"])
                } else {
                    spec.set(&["nodeSelector"], Value::Map(labels))
                }
            }
            [key @ ("node_affinity" | "node_affinity_terms")] if setting.is_null() => {
                if target.table_before.get(key).is_some() {
                    spec.remove(&["affinity", "nodeAffinity", REQUIRED_TERMS_FIELD]);
                }
            }
            ["spread_zones" | "zone_skew"] => {
                edit_max_skew(spec, ZONE_LABEL, [target.table_before, target.table_after].map(zone_skew), selector)?
            }
            ["host_skew"] => {
                edit_max_skew(
                    spec,
                    HOSTNAME_LABEL,
                    [target.table_before, target.table_after].map(|it| integer_value(it, "host_skew")),
                    selector,
                )?;
            }
            ["topology_spread", index, key] => {
                edit_spread_constraint(spec, &self.manifests.objects[workload].object, index, key, target, selector)?
            }
            ["pod_affinity_terms", index, "weight"] => make_term_preferred(spec, index, target)?,
            _ => return Err(PatchError::Unsupported),
        }
        Ok(())
    }

    /// Edits a workload's pod affinity terms to match a changed scenario list such as `preferred_pod_anti_affinity`.
    ///
    /// Each list entry stands for one term. For example, `100: web host` is a preferred term with weight 100 that
    /// selects the `web` pods and has the hostname label as its topology key.
    fn edit_affinity_list(&mut self, workload: usize, key: &str, target: &EditRequest<'_>) -> EditResult {
        let affinity = if key.contains("anti") { "podAntiAffinity" } else { "podAffinity" };
        let path = [
            "affinity",
            affinity,
            if key.starts_with("preferred") { PREFERRED_TERMS_FIELD } else { REQUIRED_TERMS_FIELD },
        ];
        let [removed, added] = target.removed_and_added_items(key);
        for (entry, is_added) in removed.into_iter().map(|it| (it, false)).chain(added.into_iter().map(|it| (it, true)))
        {
            let (weight, term) =
                entry.split_once(": ").map_or((None, entry), |(weight, term)| (weight.parse::<u64>().ok(), term));
            let (name, topology) = term.rsplit_once(' ').ok_or(PatchError::Unsupported)?;
            let topology = if topology == "zone" { ZONE_LABEL } else { HOSTNAME_LABEL };
            let other =
                self.find_workload_index(self.imported_table("deployments", name).ok_or(PatchError::Unsupported)?)?;
            if !is_added {
                let labels = self.objects[other].pod_labels().clone();
                let spec = self.objects[workload].get_or_insert_path(&POD_SPEC_PATH);
                spec.retain_items(&path, |it| {
                    let term = if weight.is_some() { it.get("podAffinityTerm") } else { it };
                    term.get("topologyKey").text() != topology || !term.get("labelSelector").selects(&labels)
                });
                continue;
            }
            let mut term =
                map([("labelSelector", self.exclusive_selector_of(other)?), ("topologyKey", topology.into())]);
            if self.objects[other].namespace() != self.objects[workload].namespace() {
                term.list_mut(&["namespaces"]).push(self.objects[other].namespace().into());
            }
            let term = if let Some(weight) = weight { weighted_term(weight, term) } else { term };
            self.objects[workload].get_or_insert_path(&POD_SPEC_PATH).list_mut(&path).push(term);
        }
        Ok(())
    }
}

fn list_item_at<'t>(table: &'t Item, list: &str, index: &str) -> Option<&'t Item> {
    table.list(list)?.get(index.parse::<usize>().ok()?)
}

fn integer_value(table: &Item, key: &str) -> Option<u64> {
    scalar_text(table.get(key)?).parse().ok()
}

fn weighted_term(weight: u64, term: Value) -> Value {
    map([("weight", weight.into()), ("podAffinityTerm", term)])
}

fn set_lost_node_toleration_seconds(spec: &mut Value, seconds: u64) {
    let tolerations = spec.list_mut(&["tolerations"]);
    for taint in LOST_NODE_TAINTS {
        let matches = |it: &Value| {
            ["", taint].contains(&it.get("key").text()) && ["", "NoExecute"].contains(&it.get("effect").text())
        };
        let is_exact = |it: &Value| it.get("key").exists() && it.get("effect").text() == "NoExecute";
        // The first toleration that matches a taint takes effect.
        let first = tolerations.iter().position(matches);
        let index = first.unwrap_or(tolerations.len());
        if !first.is_some_and(|first| is_exact(&tolerations[first])) {
            let new = map([("key", taint.into()), ("operator", "Exists".into()), ("effect", "NoExecute".into())]);
            tolerations.insert(index, new);
        }
        tolerations[index].set(&["tolerationSeconds"], seconds);
    }
}

/// Returns the taint that a toleration matches, in scenario notation: `key=value`, `key` or `*`.
fn tolerated_taint(toleration: &Value) -> String {
    match toleration.get("key").text() {
        "" => "*".to_owned(),
        key if toleration.get("operator").text() == "Exists" => key.to_owned(),
        key => format!("{key}={}", toleration.get("value").text()),
    }
}

fn edit_tolerations(spec: &mut Value, target: &EditRequest<'_>) {
    let [removed, added] = target.removed_and_added_items("tolerations");
    spec.retain_items(&["tolerations"], |it| {
        let shown = format!("{}:{}", tolerated_taint(it), it.get("effect").text());
        it.get("tolerationSeconds").exists() || !removed.contains(&shown.trim_end_matches(':'))
    });
    for text in added {
        let (taint, effect) = text.split_once(':').unwrap_or((text, ""));
        let mut toleration = match taint.split_once('=') {
            Some((key, value)) => map([("key", key.into()), ("operator", "Equal".into()), ("value", value.into())]),
            None if taint == "*" => map([("operator", "Exists".into())]),
            None => map([("key", taint.into()), ("operator", "Exists".into())]),
        };
        if !effect.is_empty() {
            toleration.set(&["effect"], effect);
        }
        spec.list_mut(&["tolerations"]).push(toleration);
    }
}

fn zone_skew(workload: &Item) -> Option<u64> {
    integer_value(workload, "zone_skew")
        .or((workload.get("spread_zones").map(scalar_text) == Some("true")).then_some(1))
}

/// Whether a topology spread constraint has this `topologyKey` and `whenUnsatisfiable`. These two fields identify a
/// constraint within a pod spec.
fn matches_spread_constraint(constraint: &Value, topology: &str, when: &str) -> bool {
    let is_soft = constraint.get("whenUnsatisfiable").text() == "ScheduleAnyway";
    constraint.get("topologyKey").text() == topology && is_soft == (when == "ScheduleAnyway")
}

fn new_spread_constraint(topology: &str, skew: u64, selector: Value) -> Value {
    let when = ("whenUnsatisfiable", "DoNotSchedule".into());
    map([("maxSkew", skew.into()), ("topologyKey", topology.into()), when, ("labelSelector", selector)])
}

/// Edits the `DoNotSchedule` topology spread constraint that corresponds to the scenario key `spread_zones`,
/// `zone_skew` or `host_skew`. `skews` holds the constraint's `maxSkew` before and after the change.
fn edit_max_skew(spec: &mut Value, topology: &str, skews: [Option<u64>; 2], selector: EditResult<Value>) -> EditResult {
    let is_target = |constraint: &Value| matches_spread_constraint(constraint, topology, "DoNotSchedule");
    match (skews, spec.get(SPREAD_CONSTRAINTS_FIELD).items().iter().position(is_target)) {
        ([before, after], _) if before == after => {}
        ([_, None], _) => spec.retain_items(&[SPREAD_CONSTRAINTS_FIELD], |constraint| !is_target(constraint)),
        ([_, Some(skew)], None) => {
            spec.list_mut(&[SPREAD_CONSTRAINTS_FIELD]).push(new_spread_constraint(topology, skew, selector?))
        }
        ([Some(_), Some(skew)], Some(index)) => {
            spec.list_mut(&[SPREAD_CONSTRAINTS_FIELD])[index].set(&["maxSkew"], skew)
        }
        ([None, Some(_)], Some(_)) => return Err(PatchError::Unsupported),
    }
    Ok(())
}

/// Adds the label that tells the revisions of a workload of this `kind` apart to `matchLabelKeys`, or removes it.
fn set_same_revision(constraint: &mut Value, kind: &str, is_on: bool) {
    let [of_deployment, of_rollout, of_stateful_set] = REVISION_LABELS;
    let label = match kind {
        "Rollout" => of_rollout,
        "StatefulSet" => of_stateful_set,
        _ => of_deployment,
    };
    if !is_on {
        constraint.retain_items(&["matchLabelKeys"], |key| !REVISION_LABELS.contains(&key.text()));
    } else if constraint.get("matchLabelKeys").items().iter().all(|key| key.text() != label) {
        constraint.list_mut(&["matchLabelKeys"]).push(label.into());
    }
}

/// Edits one field of a constraint in the pod `spec`. `original` is the workload before all edits.
fn edit_spread_constraint(
    spec: &mut Value,
    original: &Value,
    index: &str,
    key: &str,
    target: &EditRequest<'_>,
    selector: EditResult<Value>,
) -> EditResult {
    let setting = target.setting;
    let constraints = spec.list_mut(&[SPREAD_CONSTRAINTS_FIELD]);
    let Some(table) = list_item_at(target.table_before, "topology_spread", index) else {
        // An index past the end of the list adds a new constraint. The first `--set` argument for a new constraint must
        // set `topology_key`.
        let topology = (key == "topology_key").then_some(setting.value).ok_or(PatchError::Unsupported)?;
        let mut new = new_spread_constraint(topology, 1, selector?);
        // A shorthand such as `zone_skew` gets more fields by being removed and added again, which must keep its keys.
        let is_same = |it: &&Value| matches_spread_constraint(it, topology, "DoNotSchedule");
        let old = original.at_path(&POD_SPEC_PATH).get(SPREAD_CONSTRAINTS_FIELD).items().iter().find(is_same);
        if let Some(old) = old.filter(|old| old.get("matchLabelKeys").exists() && !constraints.contains(old)) {
            new.set(&["matchLabelKeys"], old.get("matchLabelKeys").clone());
        }
        constraints.push(new);
        return Ok(());
    };
    let [topology, when] = ["topology_key", "when_unsatisfiable"].map(|key| table.text(key).unwrap_or_default());
    let constraint = constraints
        .iter_mut()
        .rfind(|it| matches_spread_constraint(it, topology, when))
        .ok_or(PatchError::Unsupported)?;
    let field = match key {
        // In a scenario, a constraint without these keys selects the workload's own pods. A manifest needs an explicit
        // `labelSelector` for the same effect.
        "selector" | "selector_expressions" | "selects_nothing" if setting.is_null() => {
            constraint.set(&["labelSelector"], selector?);
            return Ok(());
        }
        "same_revision" => {
            set_same_revision(constraint, original.kind(), setting.value == "true");
            return Ok(());
        }
        "topology_key" => "topologyKey",
        "when_unsatisfiable" => "whenUnsatisfiable",
        "max_skew" => "maxSkew",
        "min_domains" => "minDomains",
        "node_affinity_policy" => "nodeAffinityPolicy",
        "node_taints_policy" => "nodeTaintsPolicy",
        _ => return Err(PatchError::Unsupported),
    };
    if setting.is_null() {
        constraint.remove(&[field])
    } else {
        constraint.set(&[field], setting.int_or_percent())
    }
    Ok(())
}

/// Turns a required affinity term into a preferred one.
fn make_term_preferred(spec: &mut Value, index: &str, target: &EditRequest<'_>) -> EditResult {
    let table = list_item_at(target.table_before, "pod_affinity_terms", index).filter(|it| it.get("weight").is_none());
    let table = table.ok_or(PatchError::Unsupported)?;
    let kind = |table: &Item| {
        ["anti", "topology_key", "weight"].map(|key| table.get(key).map(|it| scalar_text(it).to_owned()))
    };
    let tables = target.table_before.list("pod_affinity_terms").unwrap_or_default();
    let same_kind: Vec<&Item> = tables.iter().filter(|other| kind(other) == kind(table)).collect();
    let affinity = spec
        .get_or_insert_path(&["affinity", if table.get("anti").is_some() { "podAntiAffinity" } else { "podAffinity" }]);
    let has_topology = |(_, term): &(usize, &Value)| table.text("topology_key") == Some(term.get("topologyKey").text());
    let terms: Vec<(usize, &Value)> =
        affinity.get(REQUIRED_TERMS_FIELD).items().iter().enumerate().filter(has_topology).collect();
    // Find the manifest's term by its position among the similar entries of `pod_affinity_terms`. The positions agree
    // only if both lists have the same length. They differ if the importer put a term into `pod_affinity` or
    // `pod_anti_affinity` instead.
    let position =
        same_kind.iter().position(|other| std::ptr::eq(*other, table)).filter(|_| terms.len() == same_kind.len());
    let term = terms[position.ok_or(PatchError::Unsupported)?].1.clone();
    affinity.retain_items(&[REQUIRED_TERMS_FIELD], |other| *other != term);
    affinity.list_mut(&[PREFERRED_TERMS_FIELD]).push(weighted_term(target.setting.parse_integer()?, term));
    Ok(())
}
