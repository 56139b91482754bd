//! Replaces the name of an eksctl file with its tables, merged with the dump and the `--set` overrides.

mod vpc;

use super::{Hooks, Overrides, ScenarioSource, SourcePositions, cluster, network};
use crate::tables::fields::{Errors, validate_table};
use crate::tables::format;
use crate::tables::set_overrides::{self, KeyOverride, NODES_KEY};
use crate::tables::tree::{Entry, Item, Line, Node, map_source_lines};
use crate::tables::trust::{Difference, Merge, resize};
use crate::text::problem::{InputErrors, quoted, truncated_input};
use sim_eks::objects::{Diagnostic, DiagnosticKind, VpcFacts};
use sim_eks::plan::{Cluster, CreationOptions};
use std::path::Path;

/// The scenario keys of a node group that `--set` applies to the YAML, because eksctl derives other values from them.
pub(crate) const EKSCTL_FIELDS_BY_NODE_GROUP_KEY: [(&str, &str); 10] = [
    ("min", "minSize"),
    ("desired", "desiredCapacity"),
    ("max", "maxSize"),
    ("instance_type", "instanceType"),
    ("instance_types", "instanceTypes"),
    ("zones", "availabilityZones"),
    ("private", "privateNetworking"),
    ("spot", "spot"),
    ("labels", "labels"),
    ("ami_family", "amiFamily"),
];

/// What an eksctl file gives a scenario.
#[derive(Clone)]
pub(crate) struct Translation {
    /// `cluster`, `network` and `scoring_strategy`. After [`expand`], the whole scenario.
    pub tables: Item,
    /// What `eksctl create cluster` does besides.
    pub options: CreationOptions,
    pub notes: Vec<Diagnostic>,
}

/// Resolves the tables of an eksctl file on their own. Also returns the diagnostics of that, and those of `check`.
pub(crate) fn resolve_alone(
    path: &Path,
    tables: &Item,
    check: impl Fn(&Cluster, &VpcFacts, &SourcePositions<'_>) -> Vec<Diagnostic>,
) -> Result<(Cluster, Vec<Diagnostic>), InputErrors> {
    let (mut errors, mut tables, mut notes) = (Errors::new(&[path.to_owned()]), tables.clone(), Vec::new());
    tables.set_node("duration", Node::Text("1h".to_owned()));
    let file = errors.add_eksctl_file(path);
    map_source_lines(&mut tables, &|line| Line { file, ..line });
    let file = validate_table(&tables, &format::SCENARIO, "", &mut errors);
    let mut read = file
        .table("cluster")
        .and_then(|it| cluster::read_inline_cluster(it, file.table("network"), &mut notes, &mut errors));
    if let Some(cluster) = &mut read {
        network::apply_network_table(&file, &mut [], cluster, &mut notes, &mut errors);
        network::complete_after_node_pools(&file, cluster, &mut notes, &mut errors);
        if errors.is_empty() {
            let facts = network::facts::resolve(&file, cluster, &mut errors);
            notes.extend(check(cluster, &facts, &SourcePositions::new(&file, &errors)));
        }
    }
    Ok((errors.into_result(read)?.expect("resolving fails only after reporting an error"), notes))
}

/// Returns the scenario with the tables of its eksctl file, or `None` if it has no such file. After an error, `cluster`
/// is a path.
pub(super) fn expand(
    tree: &Item,
    source: &ScenarioSource,
    overrides: &Overrides<'_>,
    hooks: &Hooks<'_>,
    set_line: Line,
    errors: &mut Errors,
) -> Option<Translation> {
    let path = overrides.eksctl_path.map(Path::to_owned).or_else(|| Some(source.folder.join(tree.text("cluster")?)))?;
    let is_new = tree.get("created").is_some_and(|it| it.node == Node::Flag(true));
    let observed = tree.get("observed_cluster").filter(|_| !overrides.is_what_if && !is_new);
    let ([in_yaml, in_tables], mut merged) = (split_overrides(overrides, observed.is_some()), tree.clone());
    // eksctl derives further values from some keys, so the YAML gets those too if it can take them.
    let all = Vec::from_iter(overrides.eksctl_keys.iter().filter(|it| as_key_of_tables(it, false).is_none()).cloned());
    let read = (hooks.read_eksctl)(&path, Some(&all)).or_else(|_| (hooks.read_eksctl)(&path, Some(&in_yaml)));
    let Translation { mut tables, options, mut notes } = match read {
        Ok(translation) => translation,
        Err(others) => {
            report_unread_file(
                tree.entry("cluster").filter(|_| overrides.eksctl_path.is_none()),
                &path,
                others,
                errors,
            );
            merged.set_node("cluster", Node::Text(path.to_string_lossy().into_owned()));
            return Some(Translation { tables: merged, options: CreationOptions::default(), notes: Vec::new() });
        }
    };
    notes = notes.into_iter().map(|note| with_file_name_only(note, &path)).collect();
    let file = errors.add_eksctl_file(&path);
    map_source_lines(&mut tables, &|line| Line { file, ..line });
    let has_subnets = tree.get("network").is_some_and(|it| it.get("subnets").is_some());
    let mut merge = Merge {
        nodes: tree.list("observed_nodes").unwrap_or_default().to_vec(),
        has_subnets,
        named_groups: overrides.eksctl_keys.iter().filter_map(|set| set.segments.get(2).cloned()).collect(),
        differences: Vec::new(),
    };
    let stated = tables.get("cluster")?;
    let deployed = if observed.is_some() { (hooks.read_eksctl)(&path, None).ok() } else { None };
    let cluster = match observed {
        Some(observed) => {
            excuse_deployed_settings(&mut notes, deployed.as_ref());
            let mut old = deployed.as_ref().and_then(|it| it.tables.get("cluster")).unwrap_or(stated).clone();
            for set in &in_yaml {
                mark_as_edited(&mut old, set);
            }
            merge.cluster([&old, stated], observed)
        }
        None => {
            merged.remove("observed_cluster");
            with_node_counts(stated, if is_new || in_yaml.iter().any(sets_size) { &[] } else { &merge.nodes })
        }
    };
    let mut network = tables.get("network")?.clone();

    if cluster.text("region") != stated.text("region") {
        network.remove("subnets");
    }
    merged.set("cluster", cluster);
    if let Some(Node::List(nodes)) = merged.get_mut("observed_nodes").map(|it| &mut it.node) {
        *nodes = std::mem::take(&mut merge.nodes);
    }
    if let Some(over) = tree.get("network") {
        let mut over = vpc::with_edits(over, &network, deployed.as_ref(), overrides);
        vpc::remove_scenario_layout(&mut over, has_subnets, &mut notes, errors);
        if observed.is_some() {
            vpc::report_differences(&network, &over, &mut merge);
        }
        network = vpc::merge(network, &over);
    }
    merged.set("network", network);
    if let Some(scoring) = tables.get("scoring_strategy") {
        merged.set("scoring_strategy", scoring.overridden_by(tree.get("scoring_strategy").unwrap_or(scoring)));
    }
    for (set, problem) in set_overrides::apply(&mut merged, &in_tables, set_line) {
        errors.add(set_line, truncated_input(&set.path), problem);
    }

    notes.splice(..0, merge.differences.into_iter().map(|it| to_diagnostic(it, errors)));
    Some(Translation { tables: merged, options, notes })
}

/// Returns an override in the form that applies to the tables, or `None` if it applies to the YAML. With a dump, all
/// that can do so apply to the tables, because they outrank the dump.
fn as_key_of_tables(set: &KeyOverride, has_dump: bool) -> Option<KeyOverride> {
    let mut renamed = set.clone();
    // The tables have one list of groups, and no variants of AMI families.
    let is_only_eksctl = set.segments.iter().any(|it| it == "amiFamily" || it.parse::<usize>().is_ok());
    let is_of_tables = match Vec::from_iter(set.segments.iter().map(String::as_str))[..] {
        [.., "desired" | "desiredCapacity"] if set.value == "null" => false,
        // eksctl knows neither the letters of zones nor kubectl's form of taints.
        ["cluster", "zones"] | ["cluster", "node_groups", _, "zones"] => has_dump || !set.value.contains('-'),
        ["cluster", _, _, "amiFamily"] | ["cluster", "managedNodeGroups" | "nodeGroups", _, _] if is_only_eksctl => {
            false
        }
        ["cluster", "node_groups", _, "taints"] => !set.value.contains("effect"),
        ["cluster", "node_groups", _, "name" | "taints" | "tags", ..] => false,
        ["cluster", "node_groups", _, key, ..] => {
            match EKSCTL_FIELDS_BY_NODE_GROUP_KEY.iter().find(|it| key == it.0 || key == it.1) {
                Some((name, _)) => {
                    renamed.segments[3] = (*name).to_owned();
                    has_dump
                }
                None => format::NODE_GROUP.key(key.trim_end_matches('+')).is_some(),
            }
        }
        ["cluster", "node_groups" | "node_groups+" | "coredns" | "control_plane_zones", ..] => true,
        ["cluster", "managedNodeGroups" | "nodeGroups", _, field] => {
            renamed.segments[1] = "node_groups".to_owned();
            renamed.segments[3] = EKSCTL_FIELDS_BY_NODE_GROUP_KEY.iter().find(|it| field == it.1)?.0.to_owned();
            has_dump
        }
        ["cluster", "version"] | ["cluster", "metadata", "version"] => {
            renamed.segments.retain(|it| it != "metadata");
            has_dump && set.value.starts_with("1.")
        }
        [NODES_KEY, ..] | ["cluster", "name" | "zonal_shift"] => has_dump,
        _ => false,
    };
    is_of_tables.then_some(renamed)
}

/// Gives each group as many nodes as the `observed_nodes` tables list for it.
fn with_node_counts(cluster: &Item, nodes: &[Item]) -> Item {
    let mut cluster = cluster.clone();
    if let Some(Node::List(groups)) = cluster.get_mut("node_groups").map(|it| &mut it.node) {
        for group in groups {
            let members = nodes.iter().filter(|it| it.text("group") == group.text("name"));
            let count: usize = members.map(|it| it.list("names").map_or(0, <[_]>::len)).sum();
            if count > 0 {
                resize(group, count as u64);
            }
        }
    }
    cluster
}

/// Removes the directory from the file path in a note's source position. Notes are part of the plan, and the plan must
/// be the same on every machine.
fn with_file_name_only(note: Diagnostic, path: &Path) -> Diagnostic {
    let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy();
    let place = match note.place.strip_prefix(&*path.to_string_lossy()) {
        Some(line) => format!("{name}{line}"),
        None => note.place,
    };
    Diagnostic { place, ..note }
}

/// Makes a risk of each rejected setting that was deployed: the cluster runs, whatever eksctl would say today.
fn excuse_deployed_settings(notes: &mut [Diagnostic], deployed: Option<&Translation>) {
    for note in notes.iter_mut().filter(|it| it.kind == DiagnosticKind::RejectedSetting) {
        if deployed.iter().flat_map(|it| &it.notes).any(|old| (old.kind, &old.object) == (note.kind, &note.object)) {
            note.kind = DiagnosticKind::RefusedOperation;
        }
    }
}

fn to_diagnostic(Difference { line, field, text, is_undecided }: Difference, errors: &Errors) -> Diagnostic {
    let kind = if is_undecided { DiagnosticKind::IncompleteObject } else { DiagnosticKind::Drift };
    Diagnostic::new(kind, errors.format_position(line), field, text)
}

/// Returns the overrides that apply to the YAML, and those that apply to the tables.
fn split_overrides(overrides: &Overrides<'_>, has_dump: bool) -> [Vec<KeyOverride>; 2] {
    let (mut in_yaml, mut in_tables) = (Vec::new(), Vec::new());
    for set in &overrides.eksctl_keys {
        match as_key_of_tables(set, has_dump) {
            Some(set) => in_tables.push(set),
            None => in_yaml.push(set.clone()),
        }
    }
    [in_yaml, in_tables]
}

fn sets_size(set: &KeyOverride) -> bool {
    let sizes = [NODES_KEY, "desired", "desiredCapacity", "min", "minSize", "max", "maxSize"];
    set.segments.last().is_some_and(|key| sizes.contains(&key.as_str()))
}

/// Reports a missing file at the scenario's `entry` that names it, and otherwise the file's own errors.
fn report_unread_file(entry: Option<&Entry>, path: &Path, own: InputErrors, errors: &mut Errors) {
    match entry {
        Some(entry) if !path.exists() => {
            errors.add(entry.line, "cluster", format!("the file {} does not exist", quoted(&path.to_string_lossy())));
        }
        _ => errors.merge(own),
    }
}

/// Makes the key behind an override of the YAML differ in the `deployed` cluster. The override then outranks the dump,
/// even if it repeats the file's value.
fn mark_as_edited(deployed: &mut Item, set: &KeyOverride) {
    const OTHER_FIELDS_BY_KEY: [(&str, &str); 7] = [
        ("instance_types", "instanceType"),
        ("allocatable", "maxPodsPerNode"),
        ("volume_gib", "volumeSize"),
        ("auto_repair", "nodeRepairConfig"),
        ("max_unavailable", "updateConfig"),
        ("rebalance", "asgSuspendProcesses"),
        ("taints", "taints"),
    ];
    let mark = Item { line: Line::from(1), node: Node::Text("--set".to_owned()) };
    match &set.segments[..] {
        [_, field, ..] if field == "zonalShiftConfig" => deployed.set("zonal_shift", mark),
        [_, list, name, field, ..] if set.value != "null" => {
            let mut keys = OTHER_FIELDS_BY_KEY.iter().chain(&EKSCTL_FIELDS_BY_NODE_GROUP_KEY);
            let Some((key, _)) = keys.find(|it| it.1 == field) else { return };
            let Some(Node::List(groups)) = deployed.get_mut("node_groups").map(|it| &mut it.node) else { return };
            let is_self_managed = |group: &Item| group.get("managed").is_some_and(|it| it.node == Node::Flag(false));
            let listed =
                groups.iter_mut().filter(|it| list == "node_groups" || is_self_managed(it) == (list == "nodeGroups"));
            for (index, group) in listed.enumerate() {
                if group.text("name") == Some(name) || *name == index.to_string() {
                    group.set(key, mark.clone());
                }
            }
        }
        _ => {}
    }
}
