//! Sorts the units of a repository into environments, so that no two definitions of an object meet.
//!
//! First the [`labels`](super::labels) of the paths divide the units, and those without a label are shared. Where
//! definitions still conflict, the parts of the paths that differ name the alternatives. Plain manifests in one directory
//! stay together, unless `--env` asks for one of them.

use super::clusters::split_by_cluster;
use super::conflicts::{Siblings, split};
use super::environment_file::EnvironmentFile;
use super::file_role::Role;
use super::labels::{Label, StepKind, is_fixture, is_sample, label_all, usual_name, words};
use super::stated_units;
use super::unit::{Origin, Unit};
use crate::read::definitions::Identity;
use sim_kernel::{CompactSort, Digest, SortedMap, SortedSet};

/// The name of the alternative that no word distinguishes.
pub(crate) const DEFAULT: &str = "default";
/// Conflicts are not resolved further than this. Those that remain keep the verdict from being MET.
pub(super) const ENVIRONMENTS_MAX: usize = 200;
const SPLITS_MAX: usize = 4;

pub(super) type Members = SortedSet<usize>;

#[derive(Clone, Debug)]
pub(super) struct Environment {
    /// Empty for the only environment of a repository that names none.
    pub name: String,
    pub members: Members,
    /// The name that it shares with the environments on other clusters. It is empty if there are none.
    pub group: String,
    /// Its index in the environment file.
    pub stated: Option<usize>,
    /// The units that it lacks only because a conflict has put them into another environment.
    pub split_off: Members,
}

impl Environment {
    pub fn new(name: String, members: Members) -> Environment {
        Environment { name, members, group: String::new(), stated: None, split_off: Members::new() }
    }
}

pub(super) struct Environments {
    /// The environments, production first. There is at least one.
    pub all: Vec<Environment>,
    /// The choices among conflicting files of one directory.
    pub file_choices: Vec<Environment>,
    pub labels: Vec<Option<Label>>,
    /// The labels of plain files that are judged together, because none of their objects conflict.
    pub together: Vec<String>,
    /// The units that are neither samples nor unused values.
    deployed: Members,
}

impl Environments {
    /// Takes the environments of the file. Each gets what detection gives its name in the other directories.
    pub fn stated(file: &EnvironmentFile, units: &[Unit], is_compared: bool) -> Environments {
        let (detected, mut all) = (Environments::detect(units, is_compared), Vec::new());
        for (index, stated) in file.environments.iter().enumerate() {
            let mut members = stated_units::members(stated, index, units);
            members.extend(match (detected.find(units, &stated.name), &detected.all[..]) {
                (Some(namesake), _) => namesake.members,
                (None, [only]) => only.members.clone(),
                (None, _) => detected.members_of(units, &Label::new(&stated.name)),
            });
            let whole = Environment { stated: Some(index), ..Environment::new(stated.name.clone(), members) };
            let parts = split_by_cluster(units, &whole.members);
            if parts.len() == 1 || !stated.destinations.is_empty() {
                all.push(whole);
                continue;
            }
            for Environment { name, members, .. } in parts {
                all.push(Environment {
                    name: joined(&whole.name, &name),
                    members,
                    group: whole.name.clone(),
                    ..whole.clone()
                });
            }
        }
        all.compact_sort_by_key(|it| (!Label::new(&it.name).is_production(), it.name.clone()));
        Environments { all, file_choices: Vec::new(), together: Vec::new(), ..detected }
    }

    /// Sorts the units that the environment file does not state.
    pub fn detect(units: &[Unit], is_compared: bool) -> Environments {
        let labels = labels_of(units);
        let mut found = Environments {
            all: Vec::new(),
            file_choices: Vec::new(),
            labels,
            together: Vec::new(),
            deployed: without_samples(units),
        };
        found.deployed.retain(|index| units[*index].stated_in.is_none());
        found.remove_unused_values(units);
        let mut distinct: Vec<Label> = Vec::new();
        let naming = found.deployed.iter().filter(|it| !units[**it].is_unused_source);
        for label in naming.filter_map(|index| found.labels[*index].as_ref()) {
            if distinct.iter().all(|it| it.key != label.key) {
                distinct.push(label.clone());
            }
        }
        let mut labeled = vec![Environment::new(String::new(), found.deployed.clone())];
        if found.are_labels_environments(units) {
            labeled = found.by_label(units, &distinct);
        } else if distinct.len() > 1 {
            found.together = distinct.into_iter().map(|label| label.name).collect();
        }
        found.all = found.resolve_conflicts(units, &labeled, Siblings::Together);
        let choices = found.resolve_conflicts(units, &labeled, Siblings::Alternatives);
        // A comparison can judge every version of the same workloads, so that an edit of an overridden one shows too.
        let is_version = |it: &Environment| {
            found.all.iter().any(|whole| it.members.is_subset(&whole.members) && drops_no_workload(units, whole, it))
        };
        // Beside `web.yaml`, only the conflict shows that `web-prod.yaml` names an environment.
        let has_production = found.all.iter().any(|it| Label::new(&it.name).is_production());
        let is_whole_production = |it: &Environment| {
            Label::new(&it.name).is_production() && found.all.iter().any(|whole| drops_no_object(units, whole, it))
        };
        if (is_compared || choices.iter().any(is_whole_production) && !has_production) && choices.iter().all(is_version)
        {
            found.all.clone_from(&choices);
        }
        for choice in choices {
            match found.all.iter_mut().find(|it| it.name == choice.name) {
                Some(_) if labeled.iter().any(|it| it.name == choice.name) => {}
                // `web-eu.yaml` goes with `cluster-eu.yaml`.
                Some(environment) if drops_no_workload(units, environment, &choice) => *environment = choice,
                Some(_) => {}
                None => found.file_choices.push(choice),
            }
        }
        found.all.compact_sort_by_key(|it| (!Label::new(&it.name).is_production(), it.name.clone()));
        found
    }

    /// A values file is not used in an environment in which Argo CD or Flux releases its chart.
    fn remove_unused_values(&mut self, units: &[Unit]) {
        let key = |index: usize| self.labels[index].as_ref().map(|label| &label.key);
        let releases =
            Vec::from_iter((0..units.len()).filter(|it| units[*it].parent.is_some() && units[*it].chart().is_some()));
        let is_released = |index: usize| {
            releases.iter().any(|it| key(*it) == key(index) && share_a_template(&units[*it], &units[index]))
        };
        self.deployed.retain(|index| units[*index].parent.is_some() || key(*index).is_none() || !is_released(*index));
    }

    /// Plain files in `prod/` and `staging/` may be two namespaces of one cluster, unless something of them conflicts.
    fn are_labels_environments(&self, units: &[Unit]) -> bool {
        let labeled =
            Vec::from_iter(self.deployed.iter().filter_map(|it| Some((&units[*it], &self.labels[*it].as_ref()?.key))));
        let mut seen: SortedMap<&Identity, (Digest, &SortedSet<String>)> = SortedMap::new();
        let mut has_conflict = false;
        for (unit, label) in &labeled {
            for definition in
                unit.contents.definitions.iter().filter(|it| !["Namespace", "Secret"].contains(&&*it.identity[0]))
            {
                let first = seen.entry(&definition.identity).or_insert((definition.digest, label));
                has_conflict |= first.0 != definition.digest && first.1 != *label;
            }
        }
        let limits = labeled.iter().filter(|(unit, _)| matches!(unit.origin, Origin::File(Role::Limits)));
        let has_defaults = |unit: &Unit| units.iter().any(|it| it.is_fallback && share_a_template(unit, it));
        has_conflict
            || labeled.iter().any(|(unit, _)| unit.source_root().is_some() && has_defaults(unit))
            || labeled.iter().any(|(unit, _)| unit.rendered().is_some() || unit.parent.is_some())
            || limits
                .into_iter()
                .any(|(_, own)| labeled.iter().any(|(it, other)| other != own && it.contents.may_have_workloads()))
    }

    fn by_label(&self, units: &[Unit], labels: &[Label]) -> Vec<Environment> {
        let mut all =
            Vec::from_iter(labels.iter().map(|it| Environment::new(it.name.clone(), self.members_of(units, it))));
        // `prod` is no environment of its own if `prod-eu` and `prod-us` have all of it.
        let whole = all.clone();
        all.retain(|one| {
            !whole.iter().any(|other| {
                one.members.len() < other.members.len()
                    && one.members.is_subset(&other.members)
                    && Label::new(&one.name).key.is_subset(&Label::new(&other.name).key)
            })
        });
        let has_workloads =
            |it: &Environment| it.members.iter().any(|index| units[*index].contents.may_have_workloads());
        if all.iter().any(has_workloads) {
            all.retain(has_workloads);
        }
        // A chart's own values may be those of production.
        let has_production = |unit: &Unit| {
            let mut others = self.deployed.iter().filter(|it| share_a_template(unit, &units[**it]));
            others.any(|it| self.labels[*it].as_ref().is_some_and(Label::is_production))
        };
        let is_lost = |index: &usize| self.labels[*index].is_none() && all.iter().all(|it| !it.members.contains(index));
        if self.deployed.iter().any(|it| is_lost(it) && !(units[*it].is_fallback && has_production(&units[*it]))) {
            all.push(Environment::new(DEFAULT.to_owned(), self.members_of(units, &Label::new(DEFAULT))));
        }
        all
    }

    /// Returns the units with a label, and the shared ones that they do not replace.
    pub fn members_of(&self, units: &[Unit], label: &Label) -> Members {
        let key = |index: usize| self.labels[index].as_ref().map(|it| &it.key);
        let own = Vec::from_iter(self.deployed.iter().copied().filter(|it| key(*it) == Some(&label.key)));
        let mut members = Members::from_iter(own.iter().copied());
        for &index in self.deployed.iter() {
            let unit = &units[index];
            let is_broader = key(index).is_some_and(|it| it.is_subset(&label.key));
            if is_broader && !own.iter().any(|it| are_alternatives(unit, &units[*it])) {
                members.insert(index);
            }
        }
        let labeled = Vec::from_iter(members.iter().map(|it| &units[*it]).filter(|it| it.template().is_some()));
        for &index in self.deployed.iter().filter(|it| key(**it).is_none()) {
            let unit = &units[index];
            if !labeled.iter().any(|it| share_a_template(unit, it) && (unit.is_fallback || it.parent.is_none())) {
                members.insert(index);
            }
        }
        with_parents_only(units, members)
    }

    fn resolve_conflicts(&self, units: &[Unit], labeled: &[Environment], siblings: Siblings) -> Vec<Environment> {
        let mut all: Vec<Environment> = Vec::new();
        for outer in labeled {
            let mut parts = split_by_cluster(units, &outer.members);
            let group = if parts.len() > 1 { outer.name.clone() } else { String::new() };
            for _ in 0..SPLITS_MAX {
                let mut finer = Vec::from_iter(parts.iter().flat_map(|part| split(units, part, siblings)));
                remove_repeats(&mut finer);
                if finer.len() > ENVIRONMENTS_MAX || finer.len() == parts.len() {
                    break;
                }
                parts = finer;
            }
            let has_label = |part: &Environment| {
                part.members.iter().any(|it| self.labels[*it].is_some() && units[*it].contents.may_have_workloads())
            };
            let (count, labeled_count) = (parts.len(), parts.iter().filter(|it| has_label(it)).count());
            for mut part in parts {
                part.name = match has_label(&part) {
                    _ if count == 1 || outer.name.is_empty() => joined(&outer.name, &part.name),
                    true if labeled_count == 1 => outer.name.clone(),
                    false if labeled_count > 0 => part.name,
                    _ => joined(&outer.name, &part.name),
                };
                // An alternative to all that has a label, such as plain manifests beside a chart, is listed once.
                let identity = |it: &Environment| {
                    Vec::from_iter(it.members.iter().filter(|it| units[**it].contents.may_have_workloads()).copied())
                };
                if count > 1 && all.iter().any(|it| it.name == part.name && identity(it) == identity(&part)) {
                    continue;
                }
                let taken = all.iter().filter(|it| it.name.split('+').next() == Some(&part.name)).count();
                all.push(Environment {
                    name: if taken == 0 { part.name } else { format!("{}+{taken}", part.name) },
                    group: group.clone(),
                    ..part
                });
            }
        }
        all
    }

    /// Returns the environments that may be production, the likeliest first. There is at least one.
    pub fn candidates(&self, units: &[Unit]) -> Vec<&Environment> {
        let (mut found, mut others): (Vec<&Environment>, Vec<_>) =
            self.all.iter().partition(|it| Label::new(&it.name).is_production());
        if !found.is_empty() {
            others.retain(|other| {
                Label::new(&other.name).key.contains("live")
                    || other.stated.is_none() && found.iter().all(|production| is_unrelated(units, other, production))
            });
        }
        others.compact_sort_by_key(|it| Label::new(&it.name).distance_from_production());
        found.append(&mut others);
        found
    }

    /// Returns the environments on several clusters that a name stands for, unless one has that name itself.
    pub fn group(&self, name: &str) -> Vec<&Environment> {
        let key = Label::new(name).key;
        if key.is_empty() || self.all.iter().any(|it| Label::new(&it.name).key == key) {
            return Vec::new();
        }
        self.all.iter().filter(|it| Label::new(&it.group).key == key).collect()
    }

    /// Finds an environment by its name in any spelling, or by the name of a directory that only it has.
    pub fn find(&self, units: &[Unit], name: &str) -> Option<Environment> {
        let label = Label::new(name);
        let has_directory = |it: &&Environment| {
            it.members
                .iter()
                .flat_map(|it| &units[*it].steps)
                .any(|it| it.name == name && it.kind == StepKind::Directory)
        };
        let by_directory = Vec::from_iter(self.all.iter().filter(has_directory));
        let named = || self.all.iter().chain(&self.file_choices);
        let found = named()
            .find(|it| it.name == name)
            .or_else(|| named().find(|it| !label.key.is_empty() && Label::new(&it.name).key == label.key))
            .or_else(|| self.group(name).first().copied());
        if self.all[0].stated.is_some() {
            return found.cloned();
        }
        if let Some(found) =
            found.or(by_directory.first().copied().filter(|_| by_directory.len() == 1 && self.all.len() > 1))
        {
            return Some(found.clone());
        }
        let is_label = self.all.len() == 1 && self.labels.iter().flatten().any(|it| it.key == label.key);
        is_label.then(|| Environment::new(name.to_owned(), self.members_of(units, &label)))
    }
}

/// Returns the label of each unit: that of its parent, or else of its own path, or else of the cluster that it is for.
pub(super) fn labels_of(units: &[Unit]) -> Vec<Option<Label>> {
    let own = label_all(&Vec::from_iter(units.iter().map(|unit| (&unit.steps[unit.own_steps..], unit.is_whole()))));
    let inherit = |own: &[Option<Label>]| {
        let mut labels: Vec<Option<Label>> = Vec::new();
        for (unit, own) in units.iter().zip(own) {
            labels.push(unit.parent.and_then(|parent| labels[parent].clone()).or(own.clone()));
        }
        labels
    };
    let mut labels = inherit(&own);
    let mut by_destination: SortedMap<&String, Vec<Label>> = SortedMap::new();
    for unit in units.iter().zip(&labels) {
        // Each cluster of a repository is the local one to its own controller.
        if let Some(destination) = unit.0.destination.as_ref().filter(|it| *it != super::gitops::LOCAL_CLUSTER) {
            by_destination.entry(destination).or_default().extend(unit.1.clone());
        }
    }
    for (unit, label) in units.iter().zip(&mut labels).filter(|(_, label)| label.is_none() && by_destination.len() > 1)
    {
        let Some((name, all)) = unit.destination.as_ref().and_then(|it| Some((it, by_destination.get(&it)?))) else {
            continue;
        };
        let shared = all.first().filter(|first| all.iter().all(|it| it.key == first.key));
        let joined = Label::new(name);
        let usual = words(name).find(|word| usual_name(word).is_some_and(|it| joined.key.contains(it)));
        *label = shared.cloned().or(usual.map(Label::new));
    }
    inherit(&labels)
}

/// Whether an environment has workloads of its own, none of which is a version of one in production. Its name may then
/// be that of a service, such as `integration`.
fn is_unrelated(units: &[Unit], other: &Environment, production: &Environment) -> bool {
    let files = SortedSet::from_iter(production.members.iter().flat_map(|it| units[*it].files()));
    let workloads = workloads_of(units, production);
    let mut has_own = false;
    for index in other.members.iter().filter(|it| !production.members.contains(it)) {
        let unit = &units[*index];
        // Every environment falls back to the default values of a chart.
        if unit.contents.workloads.is_empty() || unit.is_fallback && unit.files().iter().any(|it| files.contains(it)) {
            continue;
        }
        if unit.files().iter().any(|it| files.contains(it))
            || unit.contents.workloads.iter().any(|it| workloads.contains(&it))
        {
            return false;
        }
        has_own = true;
    }
    has_own
}

/// Returns the kind and name of each workload.
pub(super) fn workloads_of<'u>(units: &'u [Unit], environment: &Environment) -> SortedSet<&'u (String, String)> {
    environment.members.iter().flat_map(|it| &units[*it].contents.workloads).collect()
}

fn drops_no_object(units: &[Unit], whole: &Environment, part: &Environment) -> bool {
    let [all, kept] = [whole, part].map(|environment| {
        let definitions = environment.members.iter().flat_map(|it| &units[*it].contents.definitions);
        SortedSet::from_iter(definitions.map(|it| &it.identity))
    });
    all.is_subset(&kept)
}

fn drops_no_workload(units: &[Unit], whole: &Environment, part: &Environment) -> bool {
    workloads_of(units, whole).is_subset(&workloads_of(units, part))
}

/// Returns the name of the alternative `second` within the environment `first`.
pub(super) fn joined(first: &str, second: &str) -> String {
    match second {
        _ if second.starts_with(first) && !second.is_empty() => second.to_owned(),
        "" | DEFAULT => first.to_owned(),
        _ => format!("{first}-{second}"),
    }
}

/// Returns the units outside directories such as `examples/`. Samples are read only if nothing else could be judged.
fn without_samples(units: &[Unit]) -> Members {
    let mut samples: Vec<bool> = Vec::new();
    for unit in units {
        samples.push(
            unit.parent
                .map_or_else(|| is_sample(&unit.steps) && unit.contents.may_have_workloads(), |parent| samples[parent]),
        );
    }
    let is_own =
        |unit: &Unit| unit.contents.may_have_workloads() || unit.describes_cluster() && !is_sample(&unit.steps);
    let has_others = units.iter().zip(&samples).any(|(unit, is_sample)| !is_sample && is_own(unit));
    // The test cases of a policy define one object in many ways.
    let has_source = units.iter().any(|unit| unit.source_root().is_some());
    let is_test_case = |unit: &Unit| {
        let is_plain =
            unit.parent.is_none() && matches!(unit.origin, Origin::File(Role::Objects)) && !unit.contents.is_eksctl;
        is_plain && is_fixture(&unit.steps) && !unit.contents.may_have_workloads()
    };
    let is_sample_cluster = |unit: &Unit| {
        unit.parent.is_none()
            && unit.source_root().is_none()
            && is_sample(&unit.steps)
            && unit.describes_cluster()
            && units.iter().any(|it| !is_sample(&it.steps) && it.describes_cluster())
    };
    let is_undeployed = |at: usize| {
        has_others && samples[at] || (has_source && is_test_case(&units[at])) || is_sample_cluster(&units[at])
    };
    (0..units.len()).filter(|&at| !is_undeployed(at)).collect()
}

pub(super) fn with_parents_only(units: &[Unit], members: Members) -> Members {
    let mut kept = Members::new();
    for index in members {
        if units[index].parent.is_none_or(|parent| kept.contains(&parent)) {
            kept.insert(index);
        }
    }
    kept
}

pub(super) fn share_a_template(one: &Unit, other: &Unit) -> bool {
    one.template().is_some() && one.template() == other.template()
}

fn are_alternatives(one: &Unit, other: &Unit) -> bool {
    let decisive = || one.contents.definitions.iter().filter(|it| it.is_decisive);
    let outer = |unit: &Unit| unit.steps.split_last().map(|(_, outer)| outer.to_vec());
    // Many releases can have one chart.
    let release = |unit: &Unit| unit.chart().filter(|it| it.remote_name.is_some()).map(|it| it.release.clone());
    share_a_template(one, other) && release(one) == release(other)
        || one.rendered().is_some() && release(one).is_none() && outer(one) == outer(other)
        || decisive().any(|it| other.contents.definitions.iter().any(|other| other.identity == it.identity))
}

fn remove_repeats(environments: &mut Vec<Environment>) {
    let mut seen = SortedSet::new();
    environments.retain(|it| seen.insert(Vec::from_iter(it.members.iter().copied())));
}
