//! Finds the resources of a target in the user's cluster.
//!
//! A target that the files cannot resolve never silently selects all resources or none. An unknown ID or name is an
//! error. An unknown tag or a placeholder is assumed to match, with a warning.
//!
//! Instances and their groups are found by the tags of EKS, eksctl and Karpenter, by ARN or instance ID, and by filters
//! on zone, subnet and state. Pods are found by their namespace, with a label selector or the name of a Deployment or
//! pod. Databases and caches are found by the identifier in the ARN, and by the zone of the primary.

mod nodes;
mod services;
mod subnets;
mod workloads;

use super::Context;
use super::document::{Action, Selection, Target, Text};
use crate::resolve::scenario::node_group_discovery::has_placeholder;
use crate::tables::resource_ids::Tags;
use crate::text::problem::quoted;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::ZoneId;

/// The keys of a fault, such as `zone` and `count`, with their values.
pub(super) type Keys = Vec<(&'static str, String)>;

/// The filters and target parameters that name zones.
const ZONE_ATTRIBUTES: [&str; 7] = [
    "Placement.AvailabilityZone",
    "Placement.AvailabilityZoneId",
    "AvailabilityZone",
    "AvailabilityZoneId",
    "availabilityZoneIdentifier",
    "availabilityZoneIdentifiers",
    "writerAvailabilityZoneIdentifiers",
];

/// The filters that every simulated resource passes, as (attribute path, value that the filter must list).
const FILTERS_ALWAYS_PASSED: [(&str, &str); 8] = [
    ("State.Name", "running"),
    ("State.Code", "16"),
    ("State", "available"),
    ("State", "in-use"),
    ("Status", "available"),
    ("DBInstanceStatus", "available"),
    ("Attachments.State", "attached"),
    ("Attachments.DeleteOnTermination", "false"),
];

/// Resolves the target of one action to resources in the model. A method that returns `None` has already reported why
/// the action produces no faults.
pub(super) struct Resolver<'a> {
    pub context: &'a Context<'a>,
    pub action: &'a Action,
    pub target: &'a Target,
}

/// Something in the model that a target can select, such as a node group.
struct Candidate<'a, T> {
    item: T,
    name: String,
    /// The tags, if a file lists them.
    tags: Option<&'a Tags>,
}

/// The nodes or pods that one fault can select from, such as the nodes of one group in one zone.
struct Population {
    keys: Keys,
    /// The number of nodes or pods, if it is known before the run.
    size: Option<u32>,
}

impl Context<'_> {
    /// Resolves the name or ID of a zone.
    pub(super) fn zone(&self, text: &Text) -> Option<ZoneId> {
        let cluster = &self.model.cluster;
        let mapped = self.settings.zones.get(&text.value).or(self.settings.zone.as_ref());
        let name = mapped.or(self.ids.zones.get(&text.value)).unwrap_or(&text.value);
        if let Some(zone) = cluster.zone(name).filter(|zone| cluster.zones[zone.index()].in_cluster) {
            return Some(zone);
        }
        if !self.input.has_cluster && mapped.is_none() {
            // Map by the last letter or digit, so that different zones of the experiment stay different.
            let position = ["a1", "b2", "c3"].iter().position(|ends| name.ends_with(|last: char| ends.contains(last)));
            let zone = ZoneId(position.unwrap_or(0).min(cluster.zones.len() - 1) as u8);
            self.findings.warn(
                DiagnosticKind::Assumption,
                text,
                format!("{} stands for {name} in the example cluster", self.zone_name(zone)),
            );
            return Some(zone);
        }
        let names: Vec<&str> = cluster.zones.iter().filter(|it| it.in_cluster).map(|it| it.name.as_str()).collect();
        let key = if has_placeholder(&text.value) { "zone".to_owned() } else { format!("zones.{}", text.value) };
        let problem = format!(
            "no input file has the zone {}; name one of {} with --set fis.{key}=ZONE",
            quoted(name),
            names.join(", ")
        );
        self.findings.reject(text, problem);
        None
    }

    /// Resolves several zones, and reports each one that is unknown.
    pub(super) fn zones(&self, texts: &[Text]) -> Option<Vec<ZoneId>> {
        let zones: Vec<Option<ZoneId>> = texts.iter().map(|text| self.zone(text)).collect();
        let zones: Vec<ZoneId> = zones.into_iter().collect::<Option<_>>()?;
        Some(self.cluster_zones().filter(|zone| zones.contains(zone)).collect())
    }

    pub(super) fn cluster_zones(&self) -> impl Iterator<Item = ZoneId> {
        let zones = self.model.cluster.zones.iter().enumerate();
        zones.filter(|(_, zone)| zone.in_cluster).map(|(index, _)| ZoneId(index as u8))
    }

    pub(super) fn zone_name(&self, zone: ZoneId) -> String {
        self.model.cluster.zones[zone.index()].name.clone()
    }
}

impl<'a> Resolver<'a> {
    fn warn(&self, kind: DiagnosticKind, at: &Text, text: String) {
        self.context.findings.warn(kind, at, text);
    }

    /// Returns the names that `--set fis.targets.NAME` gives.
    fn mapped_names(&self) -> Option<&'a Vec<String>> {
        self.context.settings.targets.get(&self.target.name.value)
    }

    fn mapping_flag(&self) -> String {
        format!("--set fis.targets.{}=NAME,...", self.target.name.value)
    }

    /// Rejects a part of the target that the files cannot resolve.
    fn reject<T>(&self, at: &Text, problem: &str) -> Option<T> {
        let (flag, action) = (self.mapping_flag(), &self.action.name.value);
        let problem = format!("{problem}; name the resources with {flag}, or add --set fis.skip={action}");
        self.context.findings.reject(at, problem);
        None
    }

    /// Reports a target that matches no resources, as a warning or an error depending on `emptyTargetResolutionMode`.
    /// If the action ran in a recorded experiment, this is always an error: the target had resources then, so the input
    /// files must be incomplete.
    fn report_empty<T>(&self, reason: &str) -> Option<T> {
        let (action, target) = (&self.action.name, &self.target.name);
        if self.context.experiment.skips_empty_targets && self.action.recorded.start_unix_s.is_none() {
            self.warn(DiagnosticKind::RunSetup, action, format!("{} is skipped, because {reason}", action.value));
        } else {
            let problem = format!(
                "the target {} is empty, because {reason}; to run without its action, add --set fis.skip={}",
                target.value, action.value
            );
            self.context.findings.reject(target, problem);
        }
        None
    }

    /// Returns the values of each filter and parameter with one of the given names.
    fn attribute_values(&self, names: &[&str]) -> Vec<Vec<Text>> {
        let filters = self.target.filters.iter().filter(|filter| names.contains(&filter.path.value.as_str()));
        let parameters = self.target.parameters.iter().filter(|(key, _)| names.contains(&key.as_str()));
        filters.map(|filter| filter.values.clone()).chain(parameters.map(|(_, text)| text.split())).collect()
    }

    fn has_zone_filter(&self) -> bool {
        !self.attribute_values(&ZONE_ATTRIBUTES).is_empty()
    }

    /// Returns the zones that the target is limited to, or all zones of the cluster. Returns `None` after reporting an
    /// error in the target.
    pub fn zones(&self) -> Option<Vec<ZoneId>> {
        let mut zones: Vec<ZoneId> = self.context.cluster_zones().collect();
        let mut limits = self.attribute_values(&ZONE_ATTRIBUTES);
        limits.retain(|values| values.iter().all(|zone| zone.value != "all"));
        // `--set fis.targets.NAME` replaces the ARNs or subnet filter that implied a zone, so use `fis.zone` instead.
        let has_ids = !self.target.arns.is_empty() || !self.attribute_values(&["SubnetId"]).is_empty();
        if limits.is_empty() && has_ids && self.mapped_names().is_some() && self.context.settings.zone.is_some() {
            limits.push(vec![self.target.name.clone()]);
        }
        for values in limits {
            let allowed = self.context.zones(&values)?;
            zones.retain(|zone| allowed.contains(zone));
        }
        if zones.is_empty() { self.report_empty("its filters name different zones") } else { Some(zones) }
    }

    /// Returns the values of a fault's `zone` key that cover the given zones. `None` stands for all zones.
    fn zone_keys(&self, zones: &[ZoneId]) -> Vec<Option<ZoneId>> {
        match zones.len() == self.context.cluster_zones().count() {
            true => vec![None],
            false => zones.iter().copied().map(Some).collect(),
        }
    }

    /// Rejects the filters and parameters that neither this module nor the caller evaluates. The caller evaluates those
    /// in `handled`. Nothing is rejected if `--set fis.targets.NAME` lists the target's resources.
    fn check_attributes(&self, handled: &[&str]) {
        let is_handled =
            |name: &str| ZONE_ATTRIBUTES.contains(&name) || handled.contains(&name) || self.mapped_names().is_some();
        let filters = self.target.filters.iter().filter(|filter| {
            let passes =
                |value: &Text| FILTERS_ALWAYS_PASSED.contains(&(filter.path.value.as_str(), value.value.as_str()));
            !filter.values.iter().any(passes)
        });
        let filters = filters.map(|filter| (&filter.path.value, &filter.path));
        for (name, at) in filters.chain(self.target.parameters.iter().map(|(key, text)| (key, text))) {
            if ["VpcId", "vpc"].contains(&name.as_str()) {
                self.warn(
                    DiagnosticKind::Assumption,
                    at,
                    "the experiment's VPC is assumed to be the cluster's".to_owned(),
                );
            } else if !is_handled(name) {
                self.reject::<()>(at, &format!("{} cannot be evaluated from the input files", quoted(name)));
            }
        }
    }

    /// Warns if the experiment names another cluster than the files do.
    fn check_cluster_name(&self, name: &str, at: &Text) {
        let cluster = &self.context.model.cluster.name;
        if name != cluster && self.context.input.has_cluster {
            self.warn(
                DiagnosticKind::RunSetup,
                at,
                format!("the experiment names the cluster {}, but runs on {cluster}", quoted(name)),
            );
        }
    }

    /// Returns the cluster that a tag names, if the tag is one that all resources of a cluster have.
    fn cluster_of_tag<'t>(key: &'t str, value: &'t str) -> Option<&'t str> {
        let keys = ["aws:eks:cluster-name", "alpha.eksctl.io/cluster-name", "KubernetesCluster"];
        key.strip_prefix("kubernetes.io/cluster/").or(keys.contains(&key).then_some(value))
    }

    /// Returns the candidates that the target's ARNs and tags identify, or that the user has mapped the target to.
    ///
    /// `has_arn` tests a candidate against an ARN. `has_tag` evaluates the tags that AWS or Kubernetes sets, and
    /// returns `None` for other tags.
    fn identify<T>(
        &self,
        noun: &str,
        mut candidates: Vec<Candidate<'a, T>>,
        has_arn: &dyn Fn(&T, &str) -> bool,
        has_tag: &dyn Fn(&T, &str, &str) -> Option<bool>,
    ) -> Option<Vec<Candidate<'a, T>>> {
        if candidates.is_empty() {
            return self.report_empty(&format!("the input has no {noun}"));
        }
        if let Some(names) = self.mapped_names() {
            return self.keep_named(noun, candidates, names);
        }
        if self.target.arns.is_empty() && self.target.tags.is_empty() && self.target.parameters.is_empty() {
            return self.report_empty("it has neither ARNs nor tags");
        }
        let is_known = |arn: &Text| candidates.iter().any(|candidate| has_arn(&candidate.item, &arn.value));
        let unknown: Vec<&Text> = self.target.arns.iter().filter(|arn| !is_known(arn)).collect();
        for arn in &unknown {
            self.report_unknown(noun, arn, resource_id(&arn.value), &candidates);
        }
        if unknown.is_empty() && !self.target.arns.is_empty() {
            candidates.retain(|candidate| self.target.arns.iter().any(|arn| has_arn(&candidate.item, &arn.value)));
        }
        for (key, tag) in &self.target.tags {
            self.keep_tagged(noun, &mut candidates, (key, tag), has_tag);
        }
        Some(candidates)
    }

    fn keep_named<T>(
        &self,
        noun: &str,
        mut candidates: Vec<Candidate<'a, T>>,
        names: &[String],
    ) -> Option<Vec<Candidate<'a, T>>> {
        let has_name = |candidate: &Candidate<'_, T>, name: &str| {
            name == "all" || candidate.name == name || candidate.name.rsplit('/').next() == Some(name)
        };
        if let Some(unknown) = names.iter().find(|name| !candidates.iter().any(|it| has_name(it, name))) {
            let problem = format!("{} is no {noun} of the input, which has {}", quoted(unknown), list(&candidates));
            return self.reject(&self.target.name, &problem);
        }
        candidates.retain(|candidate| names.iter().any(|name| has_name(candidate, name)));
        Some(candidates)
    }

    /// Reports an ID or name that matches no candidate. A placeholder, or any name in the example cluster, is assumed to
    /// match all candidates.
    fn report_unknown<T>(&self, noun: &str, at: &Text, name: &str, candidates: &[Candidate<'_, T>]) {
        let input = self.context.input;
        if has_placeholder(name) || !input.has_cluster && !input.has_workloads {
            self.warn_of_assumed_match(at, name, &list(candidates));
        } else {
            self.reject::<()>(at, &format!("{} matches no {noun} of the input ({})", quoted(name), list(candidates)));
        }
    }

    fn warn_of_assumed_match(&self, at: &Text, condition: &str, names: &str) {
        self.warn(
            DiagnosticKind::Assumption,
            at,
            format!("{condition} is assumed to select {names}; change that with {}", self.mapping_flag()),
        );
    }

    /// Removes the candidates that lack a tag. Files may omit tags, so their tags are used only if at least one
    /// candidate has this key.
    fn keep_tagged<T>(
        &self,
        noun: &str,
        candidates: &mut Vec<Candidate<'a, T>>,
        (key, tag): (&str, &Text),
        has_tag: &dyn Fn(&T, &str, &str) -> Option<bool>,
    ) {
        let is_listed = candidates.iter().any(|it| it.tags.is_some_and(|tags| tags.contains_key(key)));
        let cluster = Self::cluster_of_tag(key, &tag.value);
        if let Some(cluster) = cluster.filter(|_| !is_listed) {
            return self.check_cluster_name(cluster, tag);
        }
        let verdict = |it: &Candidate<'_, T>| {
            let listed = it.tags.filter(|_| is_listed).map(|tags| tags.get(key) == Some(&tag.value));
            has_tag(&it.item, key, &tag.value).or(listed).or(cluster.map(|_| true))
        };
        let condition = format!("{key}={}", tag.value);
        // A `Name` tag identifies particular resources, so it cannot be assumed to match all of them.
        let is_match = |it: &Candidate<'_, T>| verdict(it).unwrap_or(key != "Name");
        if !candidates.iter().any(is_match) {
            return self.report_unknown(noun, tag, &condition, candidates);
        }
        candidates.retain(is_match);
        let assumed: Vec<&str> = candidates.iter().filter(|it| verdict(it).is_none()).map(|it| &*it.name).collect();
        if !assumed.is_empty() {
            self.warn_of_assumed_match(
                tag,
                &format!("the tag {condition}"),
                &short_list(assumed, 4, ListStyle::Commas),
            );
        }
    }

    /// Applies the target's `selectionMode` to resources that a fault selects by name. The first candidates are kept.
    fn select_named<T>(&self, mut candidates: Vec<Candidate<'a, T>>) -> Option<Vec<T>> {
        let total = candidates.len();
        candidates.truncate(self.selected_count(total as u32)? as usize);
        if candidates.len() < total {
            let (names, flag) = (list(&candidates), self.mapping_flag());
            let text = format!(
                "FIS chooses among {total} resources at random, but every run uses {names}; see others with {flag}"
            );
            self.warn(DiagnosticKind::Approximation, &self.target.name, text);
        }
        Some(candidates.into_iter().map(|candidate| candidate.item).collect())
    }

    fn selected_count(&self, total: u32) -> Option<u32> {
        match self.target.selection.count_of(total) {
            0 if total == 0 => self.report_empty("nothing in the input passes its filters"),
            0 => self.report_empty(&format!("FIS rounds its percentage of {total} resources down to 0")),
            count => Some(count),
        }
    }

    /// Applies the selection mode to nodes or pods, which a fault draws at random. Returns the populations that get a
    /// fault, with `count` or `share` among their keys.
    fn select_random(&self, mut populations: Vec<Population>) -> Option<Vec<Population>> {
        let total: Option<u32> = populations.iter().map(|population| population.size).sum();
        let count = match (self.target.selection, total) {
            (Selection::All, Some(0)) => return self.report_empty("nothing in the input passes its filters"),
            (Selection::All, _) => return Some(populations),
            (_, Some(total)) => self.selected_count(total)?,
            (Selection::Count(count), None) => count,
            (Selection::Percent(percent), None) => {
                let text = "the number of resources is not known before the run, so the percentage is rounded to the nearest number, while FIS rounds down";
                self.warn(DiagnosticKind::Approximation, &self.target.name, text.to_owned());
                populations.iter_mut().for_each(|population| population.keys.push(("share", format!("{percent}%"))));
                return Some(populations);
            }
        };
        Some(self.with_counts(populations, count))
    }

    /// Divides `count` among the populations, and adds each portion as a `count` key. Populations that get 0 are
    /// dropped.
    fn with_counts(&self, populations: Vec<Population>, count: u32) -> Vec<Population> {
        self.warn_if_target_is_shared();
        if populations.len() > 1 {
            let text = "FIS chooses at random across several groups, zones or workloads, but each gets a fixed part here, the largest first";
            self.warn(DiagnosticKind::Approximation, &self.target.name, text.to_owned());
        }
        let counts = divide(count, &populations);
        let with_count = |(mut population, count): (Population, u32)| {
            population.keys.push(("count", count.to_string()));
            (count > 0).then_some(population)
        };
        populations.into_iter().zip(counts).filter_map(with_count).collect()
    }

    fn warn_if_target_is_shared(&self) {
        let uses_target = |action: &&Action| action.targets.iter().any(|it| it.value == self.target.name.value);
        if self.context.experiment.actions.iter().filter(uses_target).count() > 1 {
            let text = "FIS gives all actions of this target the same resources, but each fault draws its own";
            self.warn(DiagnosticKind::Approximation, &self.target.name, text.to_owned());
        }
    }
}

/// Divides `count` among populations in proportion to their sizes. A population of unknown size counts as one.
fn divide(count: u32, populations: &[Population]) -> Vec<u32> {
    let mut counts = vec![0_u32; populations.len()];
    for _ in 0..count {
        let claim = |index: usize| f64::from(populations[index].size.unwrap_or(1)) / f64::from(2 * counts[index] + 1);
        let next = (0..counts.len()).rev().max_by(|a, b| claim(*a).total_cmp(&claim(*b)));
        next.into_iter().for_each(|index| counts[index] += 1);
    }
    counts
}

fn into_keys(populations: Vec<Population>) -> Vec<Keys> {
    populations.into_iter().map(|population| population.keys).collect()
}

fn list<T>(candidates: &[Candidate<'_, T>]) -> String {
    short_list(candidates.iter().map(|it| it.name.as_str()).collect::<Vec<_>>(), 4, ListStyle::Commas)
}

/// Returns the ID or name at the end of an ARN. The ARN of a node group ends with `NAME/UUID`.
fn resource_id(arn: &str) -> &str {
    let group = arn.split_once(":nodegroup/").and_then(|(_, path)| path.split('/').nth(1));
    group.or(arn.rsplit(['/', ':']).next()).unwrap_or(arn)
}
