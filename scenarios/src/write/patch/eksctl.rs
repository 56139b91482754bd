//! Edits the user's eksctl file, and returns the result as a unified diff.

mod shown_lines;

use super::editor::SetArgument;
use super::unified_diff::Hunks;
use super::{EKSCTL_DIFF, Patches, SIGNATURE, unified_diff, yaml_rewrite};
use crate::known::library::find_built_in;
use crate::load::{Extras, Request};
use crate::tables::manifests::value::Value;
use crate::tables::tree;
use crate::text::environment::{Variables, filled_in};
use crate::text::source;
use sim_eks::Model;
use std::fs;
use std::path::{Path, PathBuf};

/// The maximum size of a scenario file, in MiB. The file was already loaded with the same limit, and is read again only
/// to find the path of the eksctl file.
const SCENARIO_FILE_SIZE_MAX_MIB: u64 = 4;
/// Selects the document to edit.
const KIND: Option<&str> = Some("ClusterConfig");

/// An eksctl file, with its original and its edited text.
pub(super) struct EksctlFileEditor {
    path: PathBuf,
    original_text: String,
    edited_text: String,
    variables: Option<Variables>,
}

/// Whether a `--set` argument changes the cluster's infrastructure, which an eksctl file describes.
pub(super) fn is_cluster_setting(setting: &SetArgument<'_>) -> bool {
    matches!(setting.path()[..], ["cluster" | "network", ..] | ["control_plane", "tier"] | ["node_group", "rebalance"])
}

/// Returns the scenario key that a `--set` path within a node group refers to. The path may use eksctl's field names:
/// for example, `volumeSize` maps to `volume_gib`.
pub(super) fn node_group_scenario_key<'k>(path: &[&'k str]) -> Option<&'k str> {
    match *path {
        ["nodeRepairConfig", "enabled"] => Some("auto_repair"),
        ["updateConfig", "maxUnavailable"] => Some("max_unavailable"),
        ["cpuCredits"] => Some("cpu_credits"),
        ["volumeSize"] => Some("volume_gib"),
        ["allocatable", _] => Some("allocatable"),
        [key] => Some(key),
        _ => None,
    }
}

impl EksctlFileEditor {
    /// Finds and reads the eksctl file that defines the cluster. Returns `None` if there is no such file, or if the
    /// file is not a regular UTF-8 file.
    pub fn find(request: &Request<'_>, extras: Extras<'_>) -> Option<EksctlFileEditor> {
        let path = match (extras.imported.filter(|imported| imported.has_cluster()), request.cluster) {
            (Some(imported), _) => {
                imported.check_writable().ok()?;
                imported.eksctl_source()?.path.clone()
            }
            (None, Some(path)) => path.to_owned(),
            (None, None) => eksctl_path_in_scenario(request.scenario)?,
        };
        // Accept only a regular file, because a pipe cannot be read a second time.
        let original = path.is_file().then(|| fs::read_to_string(&path).ok())??;
        Some(EksctlFileEditor {
            path,
            edited_text: original.clone(),
            original_text: original,
            variables: extras.variables,
        })
    }

    /// Applies a `--set` argument to the eksctl file's text. Returns `None` if the change cannot be written in this
    /// file, or if the diff would show a line that may hold a secret.
    pub fn edit(&mut self, setting: &SetArgument<'_>, model: &Model) -> Option<()> {
        let mut config = yaml_rewrite::parse_value(&self.edited_text, KIND)?;
        match setting.path()[..] {
            ["cluster", "node_groups", name, "tags", tag] if !setting.is_null() => {
                let (group, is_managed) = self.find_node_group(&mut config, name)?;
                group.set(&["tags", tag], setting.value);
                // Otherwise the tags of a managed group do not reach its Auto Scaling group.
                if is_managed {
                    group.set(&["propagateASGTags"], true);
                }
            }
            ["cluster", "node_groups", name, ref key @ ..] => {
                edit_node_group(
                    self.find_node_group(&mut config, name)?,
                    node_group_scenario_key(key)?,
                    setting,
                    model,
                )?;
            }
            ["node_group", "rebalance"] => {
                for group in
                    model.cluster.node_groups.iter().filter(|group| group.pool.is_none() && group.zones.len() > 1)
                {
                    edit_node_group(self.find_node_group(&mut config, &group.name)?, "rebalance", setting, model)?;
                }
            }
            [section, key] => edit_cluster(&mut config, [section, key], setting, model)?,
            _ => return None,
        }
        let hidden =
            unified_diff::hidden_lines(&self.original_text, &shown_lines::classify_lines(&self.original_text)?);
        let edited = yaml_rewrite::rewrite(&self.edited_text, KIND, &config, &hidden)?;
        shown_lines::diff_lines(&self.original_text, &edited).filter(|lines| unified_diff::can_show_changes(lines))?;
        self.edited_text = edited;
        Some(())
    }

    /// Returns the node group called `name` in the ClusterConfig. The boolean is true for a managed node group.
    fn find_node_group<'v>(&self, config: &'v mut Value, name: &str) -> Option<(&'v mut Value, bool)> {
        let has_name = |group: &Value| {
            let group_name = group.get("name").text();
            group_name == name || self.variables.is_some_and(|variables| filled_in(group_name, variables) == name)
        };
        let list = ["managedNodeGroups", "nodeGroups"]
            .into_iter()
            .find(|list| config.get(list).items().iter().any(has_name))?;
        Some((config.list_mut(&[list]).iter_mut().find(|group| has_name(group))?, list == "managedNodeGroups"))
    }

    /// Returns the edited text, if `path` is this file.
    pub fn edited_text_of(&self, path: &Path) -> Option<&str> {
        (self.path.canonicalize().ok()? == path.canonicalize().ok()?).then_some(&self.edited_text)
    }

    /// Adds the diff to `patches`, if anything has changed.
    pub fn add_diff(&self, patches: &mut Patches) {
        let lines = shown_lines::diff_lines(&self.original_text, &self.edited_text);
        let Some(lines) = lines.filter(|_| self.original_text != self.edited_text) else { return };
        let name = unified_diff::name_for_git(&self.path);
        patches.diffs.for_git.extend(name.is_some().then_some(EKSCTL_DIFF));
        if !unified_diff::has_trailing_context(&lines) {
            patches.diffs.lacks_context = name.is_some();
            patches.notes.push(format!(
                "A change in {EKSCTL_DIFF} has no context lines, because they may hold secrets. Apply it before you \
                 edit the file, with patch or git apply --unidiff-zero."
            ));
        }
        // The user must pass the path of a file outside the working directory to `patch`.
        let file_name =
            self.path.file_name().and_then(|it| it.to_str()).filter(|it| !it.contains(source::needs_escape));
        let hunks =
            if name.is_some() && !patches.diffs.lacks_context { Hunks::unique(&lines) } else { Hunks::usual(&lines) };
        patches.diffs.is_ambiguous |= hunks.is_ambiguous;
        let diff = unified_diff::format(name.as_deref().or(file_name).unwrap_or("eksctl.yaml"), &lines, &hunks);
        patches.files.push((EKSCTL_DIFF.to_owned(), format!("# {SIGNATURE}\n{diff}")));
        patches.eksctl_file = Some(self.path.clone());
    }
}

fn eksctl_path_in_scenario(scenario: &str) -> Option<PathBuf> {
    let path = Path::new(scenario);
    let text = find_built_in(scenario)
        .is_none()
        .then(|| source::read(path, SCENARIO_FILE_SIZE_MAX_MIB, "a scenario").ok())??;
    Some(path.parent()?.join(tree::parse(&text).ok()?.text("cluster")?))
}

/// Returns the zones that a `--set` argument lists, with letters such as `a` expanded to names such as `eu-west-1a`.
fn full_zone_names(setting: &SetArgument<'_>, model: &Model) -> Value {
    let name = |zone: &str| if zone.len() == 1 { format!("{}{zone}", model.cluster.region) } else { zone.to_owned() };
    setting.list_items().into_iter().map(|zone| Value::Text(name(zone))).collect()
}

fn edit_cluster(config: &mut Value, key: [&str; 2], setting: &SetArgument<'_>, model: &Model) -> Option<()> {
    let value = (!setting.is_null()).then_some(setting.value)?;
    // eksctl does not modify a VPC that it did not create.
    let creates_vpc = !config.at_path(&["vpc", "id"]).exists() && !config.at_path(&["vpc", "subnets"]).exists();
    let ranges = || Some(setting.list_items()).filter(|ranges| ranges.iter().all(|range| range.contains('/')));
    match key {
        ["cluster", "zones"] if creates_vpc => config.set(&["availabilityZones"], full_zone_names(setting, model)),
        ["cluster", "zonal_shift"] => config.set(&["zonalShiftConfig", "enabled"], value == "true"),
        ["network", "nat"] if creates_vpc && value != "Regional" => config.set(&["vpc", "nat", "gateway"], value),
        ["network", "cidr"] if creates_vpc => config.set(&["vpc", "cidr"], value),
        ["network", "access"] if config.at_path(&["privateCluster", "enabled"]).text() != "true" => {
            config.set(&["vpc", "clusterEndpoints", "publicAccess"], value.contains("public"));
            config.set(&["vpc", "clusterEndpoints", "privateAccess"], value.contains("private"));
        }
        ["network", "public_access_cidrs"] => config.set(&["vpc", "publicAccessCIDRs"], Value::from_iter(ranges()?)),
        ["network", "extra_cidrs"] => config.set(&["vpc", "extraCIDRs"], Value::from_iter(ranges()?)),
        ["control_plane", "tier"] => {
            config.set(&["controlPlaneScalingConfig", "tier"], Value::Text(api_tier_name(value)))
        }
        _ => return None,
    }
    Some(())
}

/// Returns the EKS API name of a control plane tier.
pub(super) fn api_tier_name(name: &str) -> String {
    if name == "standard" { name.to_owned() } else { format!("tier-{name}") }
}

fn edit_node_group(
    (group, is_managed): (&mut Value, bool),
    key: &str,
    setting: &SetArgument<'_>,
    model: &Model,
) -> Option<()> {
    let is_mixed = group.get("instancesDistribution").exists();
    match (key, setting.value) {
        ("instance_type", "null") => group.remove(&["instanceType"]),
        ("instance_types", "null") => group.remove(&["instanceTypes"]),
        ("zones", "null") if !group.get("subnets").exists() => group.remove(&["availabilityZones"]),
        (_, "null") => return None,
        ("min", _) => group.set(&["minSize"], setting.parse_integer().ok()?),
        ("desired", _) => group.set(&["desiredCapacity"], setting.parse_integer().ok()?),
        ("max", _) => group.set(&["maxSize"], setting.parse_integer().ok()?),
        ("zones", _) if !group.get("subnets").exists() => {
            group.set(&["availabilityZones"], full_zone_names(setting, model))
        }
        ("instance_type", instance_type) if !is_mixed => {
            group.set(&["instanceType"], instance_type);
            group.remove(&["instanceTypes"]);
        }
        ("instance_types", _) => {
            let path: &[&str] =
                if is_managed { &["instanceTypes"] } else { &["instancesDistribution", "instanceTypes"] };
            group.set(path, Value::from_iter(setting.list_items()));
            group.remove(&["instanceType"]);
        }
        ("spot", flag) if is_managed => group.set(&["spot"], flag == "true"),
        ("spot", "false") if is_mixed => {
            group.set(&["instancesDistribution", "onDemandPercentageAboveBaseCapacity"], 100)
        }
        ("rebalance", flag) => {
            group.retain_items(&["asgSuspendProcesses"], |process| process.text() != "AZRebalance");
            if flag == "false" {
                group.list_mut(&["asgSuspendProcesses"]).push("AZRebalance".into());
            }
        }
        ("auto_repair", flag) if is_managed => group.set(&["nodeRepairConfig", "enabled"], flag == "true"),
        ("volume_gib", _) if !group.get("launchTemplate").exists() => {
            group.set(&["volumeSize"], setting.parse_integer().ok()?)
        }
        // eksctl rejects this key in a managed group that has its own launch template or AMI.
        ("maxPodsPerNode" | "allocatable", value)
            if !is_managed
                || !(group.get("launchTemplate").exists() || group.get("ami").text().starts_with("ami-")) =>
        {
            group.set(&["maxPodsPerNode"], value.rsplit("pods=").next()?.parse::<u64>().ok()?)
        }
        ("cpu_credits", mode) if !is_managed => group.set(&["cpuCredits"], mode),
        ("max_unavailable", _) if is_managed => {
            group.set(&["updateConfig", "maxUnavailable"], setting.parse_integer().ok()?);
            group.remove(&["updateConfig", "maxUnavailablePercentage"]);
        }
        _ => return None,
    }
    Some(())
}
