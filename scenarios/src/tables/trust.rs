//! Merges the cluster that a file states with the one that a dump shows, field by field, and names the differences.
//!
//! Nodes decide which groups run, and their sizes, labels, taints and allocatable resources. `describe-nodegroup` also
//! decides the minimum, maximum, instance types, AMI family and update settings. `describe-cluster`, subnets and routes
//! decide the version, zonal shift, endpoint access, zones and VPC.

use super::tree::{Item, Line, Node};
use sim_kernel::SortedSet;

/// How far a value of the dump is trusted, compared with the file's.
#[derive(Clone, Copy, PartialEq)]
enum Trust {
    /// The importer had to guess it, so the file's value applies.
    Assumed,
    /// The dump has it or knows nothing of it.
    ObservedIfPresent,
    /// The dump shows it even by its absence, which stands for the default.
    Observed,
}

/// A field in which the running cluster differs from the file.
pub(crate) struct Difference {
    /// The line in the file.
    pub line: Line,
    pub field: String,
    pub text: String,
    /// Whether the merge cannot tell which side is right.
    pub is_undecided: bool,
}

/// What is known of the running cluster besides its `observed_cluster` table.
pub(crate) struct Merge {
    /// The `observed_nodes` tables. What the importer had to guess in them is corrected from the file.
    pub nodes: Vec<Item>,
    /// Whether the dump has the subnets, and so the zones in which nodes may run.
    pub has_subnets: bool,
    /// The groups that `--set` names, which stay even without a running node.
    pub named_groups: Vec<String>,
    pub differences: Vec<Difference>,
}

/// The keys that differ all the time, or that only a dump can know.
const UNREPORTED_KEYS: [&str; 6] = ["desired", "allocatable", "gpus", "tags", "labels", "coredns"];

/// Formats a value without regard to order, so that equal texts mean equal values.
fn show(value: Option<&Item>) -> String {
    let join = |parts: SortedSet<String>| Vec::from_iter(parts).join(", ");
    match value.map(|it| &it.node) {
        None => "not set".to_owned(),
        Some(Node::Text(text)) => text.clone(),
        Some(Node::List(items)) => join(items.iter().map(|it| show(Some(it))).collect()),
        Some(Node::Table(entries)) => {
            join(entries.iter().map(|it| format!("{}={}", it.key, show(Some(&it.item)))).collect())
        }
        Some(other) => other.describe(),
    }
}

fn texts(table: &Item, key: &str) -> SortedSet<String> {
    table.list(key).unwrap_or_default().iter().map(|it| show(Some(it))).collect()
}

fn count(table: &Item, key: &str) -> u64 {
    show(table.get(key)).parse().unwrap_or(0)
}

fn set_count(table: &mut Item, key: &str, value: u64) {
    if count(table, key) != value {
        table.set_node(key, Node::Integer(value.to_string()));
    }
}

fn set_texts(table: &mut Item, key: &str, values: SortedSet<String>) {
    let items = values.into_iter().map(|text| Item { line: table.line, node: Node::Text(text) }).collect();
    table.set_node(key, Node::List(items));
}

fn named<'t>(cluster: &'t Item, list: &str, entry: &Item) -> Option<&'t Item> {
    cluster.list(list)?.iter().find(|it| it.text("name") == entry.text("name"))
}

/// Returns whether a change or `--set` has edited `key` since the file was deployed.
pub(crate) fn is_edited([deployed, stated]: [&Item; 2], key: &str) -> bool {
    // A value without a line follows from another.
    let is_written = [deployed, stated].iter().any(|it| it.get(key).is_some_and(|it| it.line.number > 0));
    is_written && show(deployed.get(key)) != show(stated.get(key))
}

/// Sets the size of a group, and widens its bounds to hold it.
pub(crate) fn resize(group: &mut Item, desired: u64) {
    set_count(group, "desired", desired);
    set_count(group, "min", count(group, "min").min(desired));
    set_count(group, "max", count(group, "max").max(desired));
}

/// Merges each resource of each instance type. With `has_one_pod_limit`, the file's limit holds for any type.
fn merge_allocatable(file: [&Item; 2], running: &Item, has_one_pod_limit: bool, merged: &mut Item) {
    let mut by_type = Item { line: merged.line, node: Node::Table(Vec::new()) };
    for name in texts(merged, "instance_types") {
        let mut parts = Vec::new();
        for resource in ["cpu=", "memory=", "pods="] {
            let find = |group: &Item, of_any_type: bool| {
                let all = group.get("allocatable")?;
                let entry = all.entry(&name).or(all.entries().first().filter(|_| of_any_type))?;
                show(Some(&entry.item)).split(',').find(|part| part.starts_with(resource)).map(str::to_owned)
            };
            let [old, new] = file.map(|group| find(group, has_one_pod_limit && resource == "pods="));
            parts.extend(if old == new { find(running, false).or(new) } else { new });
        }
        if !parts.is_empty() {
            by_type.set_node(&name, Node::Text(parts.join(",")));
        }
    }
    merged.set("allocatable", by_type);
}

impl Merge {
    /// Returns the merged `cluster` table. `file` has that table as it was deployed, and after a change or `--set`.
    /// Those edits outrank the dump.
    pub fn cluster(&mut self, file @ [_, stated]: [&Item; 2], observed: &Item) -> Item {
        let is_described = observed.get("name").is_some();
        if is_edited(file, "region") {
            return stated.clone();
        }
        if observed.get("region").is_none() {
            for (node, zone) in self.nodes.iter_mut().zip(stated.list("zones").unwrap_or_default().iter().cycle()) {
                node.set("zone", zone.clone());
            }
        }
        let used = self.zones_of_nodes(None);
        let has_other_region = observed.text("region").is_some_and(|it| Some(it) != file[0].text("region"));
        if has_other_region {
            self.report(stated, "cluster", "region", observed);
            return observed.clone();
        }
        let knows_zones = self.has_subnets || !used.iter().all(|it| texts(stated, "zones").contains(it));
        let mut merged = self.table("cluster", file, observed, |key| match key {
            "node_groups" | "fargate_profiles" => Trust::Assumed,
            "zones" if !knows_zones => Trust::Assumed,
            // No kubelet is newer than its control plane.
            "version" if !is_described && observed.text(key) < stated.text(key) => Trust::Assumed,
            "zonal_shift" if is_described => Trust::Observed,
            _ => Trust::ObservedIfPresent,
        });
        let mut zones = texts(&merged, "zones");
        for list in ["node_groups", "fargate_profiles"] {
            let entries = self.list(list, file, observed, &texts(&merged, "zones"));
            zones.extend(entries.iter().flat_map(|entry| texts(entry, "zones")));
            merged.set_node(list, Node::List(entries));
        }
        if zones != texts(&merged, "zones") {
            set_texts(&mut merged, "zones", zones);
        }
        merged
    }

    fn list(
        &mut self,
        list: &str,
        [deployed, stated]: [&Item; 2],
        observed: &Item,
        zones: &SortedSet<String>,
    ) -> Vec<Item> {
        let (mut merged, is_group) = (Vec::new(), list == "node_groups");
        let field = |entry: &Item| format!("cluster.{list}.{}", show(entry.get("name")));
        // An entry without zones has those of its own file, and none that only the dump has.
        let has_edited_zones = is_edited([deployed, stated], "zones");
        let placed = |cluster: &Item, entry: &Item| {
            let (mut entry, mut own) = (entry.clone(), texts(cluster, "zones"));
            own.retain(|zone| has_edited_zones || zones.contains(zone));
            if entry.get("zones").is_none() && !own.is_empty() && own != *zones {
                set_texts(&mut entry, "zones", own);
            }
            entry
        };
        for entry in stated.list(list).unwrap_or_default() {
            let entry = &placed(stated, entry);
            match (&named(deployed, list, entry).map(|old| placed(deployed, old)), named(observed, list, entry)) {
                (Some(old), Some(running)) if is_group => {
                    merged.push(self.group(&field(entry), [old, entry], running, zones))
                }
                (Some(old), Some(running)) => {
                    merged.push(self.table(&field(entry), [old, entry], running, |_| Trust::ObservedIfPresent))
                }
                (_, None) if self.named_groups.contains(&show(entry.get("name"))) => merged.push(entry.clone()),
                // A list of nodes has all of them.
                (Some(old), None) if is_group && !self.nodes.is_empty() && !is_edited([old, entry], "desired") => {
                    if count(old, "min") > 0 {
                        // Karpenter does not run on its own nodes, so a dump with only those may be partial.
                        let is_undecided = observed.get(list).or(observed.get("fargate_profiles")).is_none();
                        let text = match is_undecided {
                            true => {
                                "it is simulated, but the dump has only the nodes of NodePools. Dump all nodes, or remove the group"
                            }
                            false => {
                                "the running cluster has no node of this group, so it is left out. To simulate the file instead, pass it with --cluster"
                            }
                        };
                        let (line, field, text) = (entry.line, field(entry), text.to_owned());
                        self.differences.push(Difference { line, field, text, is_undecided });
                        merged.extend(is_undecided.then(|| entry.clone()));
                    } else {
                        let mut empty = entry.clone();
                        set_count(&mut empty, "desired", count(entry, "min"));
                        merged.push(empty);
                    }
                }
                _ => merged.push(entry.clone()),
            }
        }
        for running in observed.list(list).unwrap_or_default() {
            if named(deployed, list, running).or(named(stated, list, running)).is_some() {
                continue;
            }
            let text = "the running cluster has it and the eksctl file does not. It is simulated".to_owned();
            self.differences.push(Difference { line: stated.line, field: field(running), text, is_undecided: false });
            let mut added = running.clone();
            if let Some(own) = observed.get("zones")
                && is_group
                && running.get("zones").is_none()
            {
                added.set("zones", own.clone());
            }
            merged.push(added);
        }
        merged
    }

    fn group(
        &mut self,
        field: &str,
        file @ [_, stated]: [&Item; 2],
        running: &Item,
        zones: &SortedSet<String>,
    ) -> Item {
        let mut running = running.clone();
        if let Some(only) = running.get("instance_type").cloned() {
            running.remove("instance_type");
            running.set_node("instance_types", Node::List(vec![only]));
        }
        let (is_described, is_managed) = (running.get("max").is_some(), running.get("managed").is_none());
        let used = self.zones_of_nodes(running.text("name"));
        let (has_nodes, knows_subnets) = (!used.is_empty(), is_described && self.has_subnets);
        let allowed = if stated.get("zones").is_some() { texts(stated, "zones") } else { zones.clone() };
        let is_elsewhere = !used.iter().all(|it| allowed.contains(it));
        if running.get("zones").is_none() && stated.get("zones").is_some() {
            set_texts(&mut running, "zones", if knows_subnets { zones.clone() } else { used });
        }
        let has_other_types =
            !texts(&running, "instance_types").iter().all(|it| texts(stated, "instance_types").contains(it));
        let shows_purchase = is_managed
            || running.get("spot").or(running.get("labels").and_then(|it| it.get("node-lifecycle"))).is_some();
        for node in self.nodes.iter_mut().filter(|it| it.text("group") == running.text("name")) {
            if let Some(spot) = file[0].get("spot").filter(|_| !is_described && !shows_purchase) {
                node.set("spot", spot.clone());
            }
            if is_edited(file, "allocatable") {
                node.remove("allocatable");
            }
        }
        // Nodes show what a group runs now, but not what else it may launch.
        let mut merged = self.table(field, file, &running, |key| match key {
            "zones" if knows_subnets || is_elsewhere => Trust::ObservedIfPresent,
            "instance_types" if is_described || has_other_types => Trust::ObservedIfPresent,
            "private" if knows_subnets || has_nodes && running.get(key).is_none() => Trust::Observed,
            "spot" if is_described || shows_purchase && stated.get("on_demand_percent").is_none() => Trust::Observed,
            // EKS reports an Ubuntu image only as custom.
            "ami_family" | "max_unavailable" if is_described && is_managed && stated.text(key) != Some("Ubuntu") => {
                Trust::Observed
            }
            "rebalance" if is_described && !is_managed => Trust::Observed,
            "zones" | "instance_types" | "private" | "spot" | "max_assumed" | "labels" => Trust::Assumed,
            "taints" if has_nodes || is_managed => Trust::Observed,
            "auto_repair" if is_described || !is_managed => Trust::Observed,
            "on_demand_base" | "on_demand_percent" if is_described => Trust::Observed,
            "managed" => Trust::Observed,
            _ => Trust::ObservedIfPresent,
        });
        if let [Some(old), Some(new), Some(real)] = [file[0], stated, &running].map(|it| it.get("labels")) {
            let is_own =
                |key: &str| !["eksctl.io/", "kubernetes.io/", "eks.amazonaws.com/"].iter().any(|it| key.contains(it));
            let trust = |key: &str| if has_nodes && is_own(key) { Trust::Observed } else { Trust::ObservedIfPresent };
            merged.set("labels", self.table(&format!("{field}.labels"), [old, new], real, trust));
        }
        merge_allocatable(file, &running, is_managed || is_edited(file, "allocatable"), &mut merged);
        let mut desired = count(&merged, "desired");
        if is_edited(file, "min") {
            desired = desired.max(count(stated, "min"));
        }
        if is_edited(file, "max") {
            desired = desired.min(count(stated, "max"));
        }
        resize(&mut merged, desired);
        merged
    }

    fn table(
        &mut self,
        field: &str,
        file @ [_, stated]: [&Item; 2],
        observed: &Item,
        trust: impl Fn(&str) -> Trust,
    ) -> Item {
        let mut merged = stated.clone();
        for key in SortedSet::from_iter(stated.entries().iter().chain(observed.entries()).map(|it| it.key.as_str())) {
            if is_edited(file, key) || show(stated.get(key)) == show(observed.get(key)) {
                continue;
            }
            match (trust(key), observed.get(key)) {
                (Trust::Assumed, _) | (Trust::ObservedIfPresent, None) => continue,
                (_, Some(value)) => merged.set(key, value.clone()),
                (Trust::Observed, None) => merged.remove(key),
            }
            // A dump also has labels, versions and disks that no file needs to state.
            let is_stated =
                stated.get(key).is_some() || ["zones", "spot", "taints", "private", "zonal_shift"].contains(&key);
            if is_stated && !UNREPORTED_KEYS.contains(&key) {
                self.report(stated, field, key, observed);
            }
        }
        merged
    }

    /// Names the difference in a key of two tables, if there is one.
    pub fn report(&mut self, stated: &Item, field: &str, key: &str, observed: &Item) {
        let [in_file, running] = [stated, observed].map(|it| show(it.get(key)));
        if in_file != running {
            let text =
                format!("{in_file} in the eksctl file, but {running} in the running cluster, which is simulated");
            let line = stated.get(key).unwrap_or(stated).line;
            self.differences.push(Difference {
                line,
                field: format!("{field}.{key}"),
                text,
                is_undecided: key == "region",
            });
        }
    }

    fn zones_of_nodes(&self, group: Option<&str>) -> SortedSet<String> {
        let members = self.nodes.iter().filter(|it| group.is_none() || it.text("group") == group);
        members.map(|it| show(it.get("zone"))).collect()
    }
}
