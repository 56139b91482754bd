//! Replaces the name of an eksctl file with its tables, merged with the dump and the `--set` overrides.

use super::{Hooks, Overrides, ScenarioSource, cluster, network};
use crate::tables::fields::{Errors, validate_table};
use crate::tables::format;
use crate::tables::set_overrides::{self, KeyOverride, NODES_KEY};
use crate::tables::tree::{Item, Line, Node, map_source_lines};
use crate::tables::trust::{Difference, Merge, resize};
use crate::text::problem::{InputErrors, quoted, truncated_input};
use sim_eks::internal::{Diagnostic, DiagnosticKind};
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
pub(crate) struct Translation {
    /// `cluster`, `network` and `scoring_strategy`. After [`expand`], the whole scenario.
    pub tables: Item,
    /// What `eksctl create cluster` does besides.
    pub options: CreationOptions,
    pub notes: Vec<Diagnostic>,
}

/// Resolves the tables of an eksctl file on their own. Also returns the diagnostics of that.
pub(crate) fn resolve_alone(path: &Path, tables: &Item) -> Result<(Cluster, Vec<Diagnostic>), InputErrors> {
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
    let (mut in_yaml, mut in_tables, mut merged) = (Vec::new(), Vec::new(), tree.clone());
    for set in &overrides.eksctl_keys {
        match as_key_of_tables(set, observed.is_some()) {
            Some(set) => in_tables.push(set),
            None => in_yaml.push(set.clone()),
        }
    }
    // eksctl derives further values from some keys, so the YAML gets those too if it can take them.
    let all = Vec::from_iter(overrides.eksctl_keys.iter().filter(|it| as_key_of_tables(it, false).is_none()).cloned());
    let read = (hooks.read_eksctl)(&path, Some(&all)).or_else(|_| (hooks.read_eksctl)(&path, Some(&in_yaml)));
    let Translation { mut tables, options, mut notes } = match read {
        Ok(translation) => translation,
        Err(others) => {
            match tree.entry("cluster").filter(|_| overrides.eksctl_path.is_none() && !path.exists()) {
                Some(entry) => errors.add(
                    entry.line,
                    "cluster",
                    format!("the file {} does not exist", quoted(&path.to_string_lossy())),
                ),
                None => errors.merge(others),
            }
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
    let cluster = match observed {
        Some(observed) => {
            let deployed = (hooks.read_eksctl)(&path, None).ok();
            excuse_deployed_settings(&mut notes, deployed.as_ref());
            merge.cluster(
                [deployed.as_ref().and_then(|it| it.tables.get("cluster")).unwrap_or(stated), stated],
                observed,
            )
        }
        None => {
            merged.remove("observed_cluster");
            let sizes = [NODES_KEY, "desired", "desiredCapacity", "min", "minSize", "max", "maxSize"];
            let is_sized =
                in_yaml.iter().any(|set| set.segments.last().is_some_and(|key| sizes.contains(&key.as_str())));
            with_node_counts(stated, if is_sized || is_new { &[] } else { &merge.nodes })
        }
    };
    let mut stated_network = tables.get("network")?.clone();

    if cluster.text("region") != stated.text("region") {
        stated_network.remove("subnets");
    }
    merged.set("cluster", cluster);
    if let Some(Node::List(nodes)) = merged.get_mut("observed_nodes").map(|it| &mut it.node) {
        *nodes = std::mem::take(&mut merge.nodes);
    }
    if let Some(mut network) = tree.get("network").cloned() {
        remove_scenario_layout(&mut network, has_subnets, &mut notes, errors);
        if observed.is_some() {
            report_network(&stated_network, &network, &mut merge);
        }
        stated_network = merge_network(stated_network, &network);
    }
    merged.set("network", stated_network);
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

/// Names the differences in the endpoint access and the NAT gateways.
fn report_network(stated: &Item, network: &Item, merge: &mut Merge) {
    // The scenario is file 0, and `--set` has line 0.
    let is_observed = |key| network.get(key).is_some_and(|it| it.line.file > 0 && it.line.number > 0);
    if is_observed("access") {
        merge.report(stated, "network", "access", network);
    }
    if is_observed("nat_gateways") && stated.get("subnets").is_none() {
        let mode =
            if network.list("nat_gateways").is_some_and(|it| it.len() > 1) { "HighlyAvailable" } else { "Single" };
        let mut running = network.clone();
        running.set_node("nat", Node::Text(mode.to_owned()));
        merge.report(stated, "network", "nat", &running);
    }
}

/// Lays the `network` of the dump, the scenario and `--set` over that of the eksctl file.
fn merge_network(mut stated: Item, over: &Item) -> Item {
    let entries = |key| over.list(key).unwrap_or_default().iter();
    if over.get("nat_gateways").is_some() || entries("subnets").any(|it| it.get("nat_gateway").is_some()) {
        stated.remove("nat");
    }
    if over.get("subnets").is_some() {
        stated.remove("cidr");
    }
    if entries("security_groups").any(|it| it.text("replaces") == Some("ControlPlaneSecurityGroup")) {
        stated.remove("extra_cidrs");
    }
    let mut merged = stated.overridden_by(over);
    for key in ["extra_cidrs", "unknown", "connected"] {
        if let (Some(own), Some(added)) = (stated.list(key), over.list(key)) {
            let is_new =
                |it: &&Item| it.get("name").is_none() || own.iter().all(|own| own.text("name") != it.text("name"));
            merged.set_node(key, Node::List(own.iter().chain(added.iter().filter(is_new)).cloned().collect()));
        }
    }
    merged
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

/// Removes the CIDR block and IP family that the scenario sets, because those of the eksctl file apply.
fn remove_scenario_layout(network: &mut Item, has_subnets: bool, notes: &mut Vec<Diagnostic>, errors: &Errors) {
    for key in ["cidr", "family"] {
        if let Some(entry) = network.entry(key).filter(|it| it.line.file == 0 && !(key == "cidr" && has_subnets)) {
            let (place, text) =
                (errors.format_position(entry.line), "ignored because the cluster file takes precedence");
            notes.push(Diagnostic::new(DiagnosticKind::IgnoredInput, place, format!("network.{key}"), text));
            network.remove(key);
        }
    }
}

fn to_diagnostic(Difference { line, field, text, is_undecided }: Difference, errors: &Errors) -> Diagnostic {
    let kind = if is_undecided { DiagnosticKind::IncompleteObject } else { DiagnosticKind::Drift };
    Diagnostic::new(kind, errors.format_position(line), field, text)
}
