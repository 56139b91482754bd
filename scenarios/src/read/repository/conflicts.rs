//! Splits an environment in which an object has several definitions, and names the alternatives by their paths.

use super::environments::{
    DEFAULT, ENVIRONMENTS_MAX, Environment, Members, joined, share_a_template, with_parents_only,
};
use super::file_role::Role;
use super::folder::parent;
use super::labels::{Step, StepKind, is_named, words};
use super::unit::{Origin, Unit};
use crate::read::definitions::{Definition, Identity};
use sim_kernel::{SortedMap, SortedSet};

/// What the plain manifests of one directory are if they define the same object.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Siblings {
    /// One environment, in which the last definition counts, as with `kubectl apply`.
    Together,
    Alternatives,
}

fn are_applied_together(one: &Unit, other: &Unit) -> bool {
    let is_plain = |unit: &Unit| matches!(unit.origin, Origin::File(Role::Objects));
    is_plain(one)
        && is_plain(other)
        && !(one.contents.is_eksctl && other.contents.is_eksctl)
        && one.steps.split_last().map(|it| it.1) == other.steps.split_last().map(|it| it.1)
}

/// Returns the pairs of members from one argument that cannot be in one cluster.
pub(super) fn conflicts(units: &[Unit], members: &Members, siblings: Siblings) -> SortedSet<[usize; 2]> {
    let mut by_identity: SortedMap<(usize, &Identity), Vec<(usize, &Definition)>> = SortedMap::new();
    let mut pairs = SortedSet::new();
    for &index in members.iter() {
        let unit = &units[index];
        for definition in unit.contents.definitions.iter().filter(|it| it.is_decisive) {
            by_identity.entry((unit.folder, &definition.identity)).or_default().push((index, definition));
        }
        if unit.is_fallback {
            pairs.extend(
                members
                    .iter()
                    .filter(|it| **it != index && share_a_template(unit, &units[**it]))
                    .map(|it| [index, *it]),
            );
        }
    }
    for all in by_identity
        .values()
        .filter(|all| all.len() <= ENVIRONMENTS_MAX && all.iter().any(|it| it.1.digest != all[0].1.digest))
    {
        for (at, (one, definition)) in all.iter().enumerate() {
            // The dumps of one directory may overlap.
            let is_rival = |other: &usize| {
                other != one && !(definition.is_exported() && parent(&units[*one].file) == parent(&units[*other].file))
            };
            pairs.extend(all[..at].iter().map(|(other, _)| *other).filter(is_rival).map(|other| [other, *one]));
        }
    }
    if siblings == Siblings::Together {
        pairs.retain(|[one, other]| !are_applied_together(&units[*one], &units[*other]));
    }
    pairs
}

/// Splits an environment at the outermost difference between the paths of conflicting units.
pub(super) fn split(units: &[Unit], environment: &Environment, siblings: Siblings) -> Vec<Environment> {
    let difference =
        |[one, other]: [usize; 2]| units[one].steps.iter().zip(&units[other].steps).position(|(a, b)| a != b);
    let pairs = Vec::from_iter(
        conflicts(units, &environment.members, siblings).into_iter().filter_map(|pair| Some((difference(pair)?, pair))),
    );
    let Some(depth) = pairs.iter().map(|(depth, _)| *depth).min() else { return vec![environment.clone()] };
    let mut rivals: SortedMap<&[Step], SortedSet<&[Step]>> = SortedMap::new();
    for (_, pair) in pairs.iter().filter(|(at, _)| *at == depth) {
        let [one, other] = pair.map(|index| &units[index].steps[..=depth]);
        rivals.entry(one).or_default().insert(other);
        rivals.entry(other).or_default().insert(one);
    }
    let mut by_name: SortedMap<String, Vec<&[Step]>> = SortedMap::new();
    for (path, others) in rivals.iter() {
        let name = distinguishing_name(&path[depth], &Vec::from_iter(others.iter().map(|it| &it[depth])));
        let is_taken = by_name.get(&name).is_some_and(|paths| paths.iter().any(|it| others.contains(it)));
        by_name.entry(if is_taken { path[depth].name.clone() } else { name }).or_default().push(path);
    }
    // Every way to deploy the workloads runs on the only cluster.
    let is_cluster = |index: &&usize| units[**index].source_root().is_some_and(|root| root.is_of_cluster());
    let clusters = Vec::from_iter(environment.members.iter().filter(is_cluster));
    let mut in_conflict = Members::new();
    for index in pairs.iter().filter(|(at, _)| *at == depth).flat_map(|(_, pair)| *pair) {
        in_conflict.extend(std::iter::successors(Some(index), |it| units[*it].parent));
    }
    let bystanders = Vec::from_iter(clusters.iter().map(|it| **it).filter(|it| !in_conflict.contains(it)));
    let mut parts = Vec::new();
    for (name, paths) in by_name.iter() {
        let removed: SortedSet<&[Step]> =
            paths.iter().flat_map(|path| &rivals[path]).copied().filter(|it| !paths.contains(it)).collect();
        // `limits/us.toml` goes with `us/`.
        let is_rival = |(_, its): &(&String, &Vec<&[Step]>)| {
            its.iter().any(|it| removed.contains(it) && it[depth].kind == StepKind::Directory)
        };
        let others = Vec::from_iter(by_name.iter().filter(is_rival).map(|(other, _)| other));
        let is_kept = |index: &usize| {
            let (unit, path) = (&units[*index], units[*index].steps.get(..=depth).unwrap_or_default());
            let is_of_rival = || {
                !unit.contents.may_have_workloads()
                    && unit.steps.iter().any(|step| others.iter().any(|it| is_named(step, it)))
            };
            clusters == [index]
                || unit.is_unused_source
                || paths.contains(&path)
                || !removed.contains(path) && !is_of_rival()
        };
        let mut members = with_parents_only(units, environment.members.iter().copied().filter(is_kept).collect());
        // Of several clusters, one whose own releases are replaced cannot be the one that runs these workloads.
        if let [only] = &bystanders[..]
            && clusters.iter().all(|it| !members.contains(it))
        {
            members.insert(*only);
        }
        let mut split_off = environment.split_off.clone();
        split_off.extend(environment.members.difference(&members).copied());
        parts.push(Environment { split_off, ..Environment::new(joined(&environment.name, name), members) });
    }
    parts
}

/// Returns the words of `step` that not all of its `rivals` have.
fn distinguishing_name(step: &Step, rivals: &[&Step]) -> String {
    let is_own = |word: &&str| !rivals.iter().all(|rival| words(&rival.name).any(|it| it == *word));
    let own = Vec::from_iter(words(&step.name).filter(is_own)).join("-");
    let is_directory = step.kind == StepKind::Directory;
    if !is_directory
        && (own.is_empty() || step.kind == StepKind::File && rivals.iter().all(|it| it.kind == StepKind::Directory))
    {
        DEFAULT.to_owned()
    } else if own.len() < 2 || own.chars().all(|it| it.is_ascii_digit()) {
        step.name.clone()
    } else {
        own
    }
}
