//! Edits ResourceQuotas, admission webhooks and Karpenter NodePools.

use super::editor::{EditRequest, EditResult, ManifestEditor, PatchError};
use crate::tables::manifests::value::{Value, map};
use sim_eks::objects::{ZONE_LABEL, canonical_label};

const NODE_POOL_REQUIREMENTS_PATH: [&str; 4] = ["spec", "template", "spec", "requirements"];

impl ManifestEditor<'_> {
    pub fn edit_quota(&mut self, target: &EditRequest<'_>) -> EditResult {
        let names: &[&str] = match *target.key_path {
            ["pods"] => &["pods", "count/pods"],
            ["cpu"] => &["requests.cpu", "cpu"],
            ["memory"] => &["requests.memory", "memory"],
            ["cpu_limit"] => &["limits.cpu"],
            ["memory_limit"] => &["limits.memory"],
            ["gpus"] => &["requests.nvidia.com/gpu"],
            _ => return Err(PatchError::Unsupported),
        };
        let quota = self.require_editable(self.find_object_index(|it| {
            it.kind() == "ResourceQuota" && it.namespace() == target.namespace() && it.name() == target.name()
        }))?;
        let hard = self.objects[quota].get_or_insert_path(&["spec", "hard"]);
        let given: Vec<&str> = names.iter().copied().filter(|name| hard.get(name).exists()).collect();
        for name in if given.is_empty() { &names[..1] } else { &given[..] } {
            if target.setting.is_null() {
                hard.remove(&[name])
            } else {
                hard.set(&[name], target.setting.manifest_value().as_str())
            }
        }
        Ok(())
    }

    pub fn edit_webhook(&mut self, target: &EditRequest<'_>) -> EditResult {
        // Match by prefix, because the importer adds a numeric suffix to duplicate webhook names.
        let index_in = |configuration: &Value| {
            let names = configuration.get("webhooks").items().iter().map(|webhook| webhook.get("name").text());
            let prefixes = names.enumerate().filter(|(_, name)| !name.is_empty() && target.name().starts_with(name));
            prefixes.max_by_key(|(_, name)| name.len()).map(|(index, _)| index)
        };
        let configuration = self.source_object_index(target.table_before, |object| index_in(object).is_some())?;
        let index = index_in(&self.objects[configuration]).ok_or(PatchError::Unsupported)?;
        let (path, value): (&[&str], Value) = match (target.key_path, target.setting.value) {
            (["failure_policy"], policy @ ("Fail" | "Ignore")) => (&["failurePolicy"], policy.into()),
            (["timeout"], _) => (&["timeoutSeconds"], target.setting.parse_seconds()?.into()),
            (["exempts_itself"], "true") => {
                let path = &["objectSelector", "matchExpressions"];
                let known = self.objects[configuration].get("webhooks").items()[index].at_path(path).items();
                (path, known.iter().cloned().chain([self.self_exemption_requirement(target)?]).collect())
            }
            _ => return Err(PatchError::Unsupported),
        };
        self.objects[configuration].list_mut(&["webhooks"])[index].set(path, value);
        Ok(())
    }

    /// Returns a label selector requirement that excludes the pods of the webhook's own server, and no other pods.
    fn self_exemption_requirement(&self, webhook: &EditRequest<'_>) -> EditResult<Value> {
        let table = webhook.table_before.text("deployment").and_then(|name| self.imported_table("deployments", name));
        let backend = &self.objects[self.find_workload_index(table.ok_or(PatchError::Unsupported)?)?];
        let others =
            || self.objects.iter().filter(|other| !std::ptr::eq(*other, backend) && !other.has_controller_owner());
        let is_unique = |(key, value): &&(String, Value)| others().all(|other| other.pod_labels().get(key) != value);
        // Prefer the labels in the workload's `selector`, because they are immutable.
        let labels = backend
            .at_path(&["spec", "selector", "matchLabels"])
            .entries()
            .iter()
            .chain(backend.pod_labels().entries());
        let (key, value) = { labels }.find(is_unique).ok_or(PatchError::Unsupported)?;
        Ok(new_selector_requirement(key, "NotIn", &[value.text()]))
    }

    pub fn edit_node_pool(&mut self, target: &EditRequest<'_>) -> EditResult {
        let setting = target.setting;
        let pool =
            self.require_editable(self.find_object_index(|it| it.kind() == "NodePool" && it.name() == target.name()))?;
        let pool = &mut self.objects[pool];
        let (path, value): ([&str; 3], Value) = match (target.key_path[0], setting.value) {
            ("requirements", _) => return edit_requirements(pool, target),
            ("zones", "null") if target.table_before.get("zones").is_none() => {
                pool.retain_items(&NODE_POOL_REQUIREMENTS_PATH, |it| {
                    canonical_label(it.get("key").text()) != ZONE_LABEL
                });
                return Ok(());
            }
            ("cpu_limit", _) => (["spec", "limits", "cpu"], Value::Text(setting.manifest_value())),
            ("memory_limit", _) => (["spec", "limits", "memory"], Value::Text(setting.manifest_value())),
            ("node_limit", value) => (["spec", "limits", "nodes"], value.into()),
            ("gpu_limit", value) => (["spec", "limits", "nvidia.com/gpu"], value.into()),
            ("consolidation", value) => {
                let policy = match value {
                    "when-empty" => "WhenEmpty",
                    "balanced" => "Balanced",
                    _ => "WhenEmptyOrUnderutilized",
                };
                (["spec", "disruption", "consolidationPolicy"], policy.into())
            }
            ("consolidate_after", _) => {
                (["spec", "disruption", "consolidateAfter"], Value::Text(format!("{}s", setting.parse_seconds()?)))
            }
            _ => return Err(PatchError::Unsupported),
        };
        if setting.is_null() {
            pool.remove(&path)
        } else {
            pool.set(&path, value)
        }
        // Karpenter's schema requires `consolidateAfter` whenever `disruption` is present. The default is 0s.
        if pool.at_path(&["spec", "disruption"]).exists()
            && !pool.at_path(&["spec", "disruption", "consolidateAfter"]).exists()
            && path[1] == "disruption"
        {
            pool.set(&["spec", "disruption", "consolidateAfter"], "0s");
        }
        Ok(())
    }
}

fn new_selector_requirement(key: &str, operator: &str, values: &[&str]) -> Value {
    let mut requirement = map([("key", key.into()), ("operator", operator.into())]);
    if !values.is_empty() {
        requirement.set(&["values"], values.iter().copied().collect::<Value>());
    }
    requirement
}

/// Parses a requirement such as `key in a,b`.
fn parse_requirement(text: &str) -> EditResult<Value> {
    let mut words = text.split([' ', ',']).filter(|word| !word.is_empty());
    let (key, operator_text) = words.next().zip(words.next()).ok_or(PatchError::Unsupported)?;
    let operators = ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"];
    let operator =
        operators.into_iter().find(|it| it.eq_ignore_ascii_case(operator_text)).ok_or(PatchError::Unsupported)?;
    Ok(new_selector_requirement(key, operator, &words.collect::<Vec<_>>()))
}

fn edit_requirements(pool: &mut Value, target: &EditRequest<'_>) -> EditResult {
    let [removed, added] = target
        .removed_and_added_items("requirements")
        .map(|texts| texts.into_iter().map(parse_requirement).collect::<EditResult<Vec<Value>>>());
    let (removed, added) = (removed?, added?);
    // The importer converts the operator `Gte` to `Gt` and `Lte` to `Lt`. To match an imported requirement with the one
    // in the manifest, ignore the operator's trailing `e`.
    let identity = |it: &Value| {
        (canonical_label(it.get("key").text()).into_owned(), it.get("operator").text().trim_end_matches('e').to_owned())
    };
    let requirements = pool.list_mut(&NODE_POOL_REQUIREMENTS_PATH);
    requirements.retain(|it| removed.iter().all(|old| identity(old) != identity(it)));
    requirements.extend(added);
    Ok(())
}
