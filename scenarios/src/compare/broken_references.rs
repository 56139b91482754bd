//! Finds the references between objects that a change breaks, or adds although they cannot work.

use super::UnsimulatedChange;
use super::unsimulated_changes::unsimulated_change;
use crate::tables::imported::Imported;
use crate::tables::object_references::{Problem, Reference, ReferenceKind, References, with_sources};
use crate::tables::tree::Line;
use crate::text::problem::nearest;
use sim_kernel::{SortedMap, SortedSet};
use std::path::PathBuf;

/// An object that is still needed, and that is gone or no longer works after a change.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokenReference {
    /// The object, such as `Service shop/cart`.
    pub subject: String,
    /// A description of the problem that forms a sentence when appended to `subject`, such as
    /// `selects no pods in the input, but Ingress shop/cart needs it`.
    pub problem: String,
    /// The file and line of an object that needs it, such as `web.yaml:12`. It is empty if there is none.
    pub place: String,
}

/// The classification of a reference that does not resolve after the change.
enum Outcome<'r> {
    /// The change removes a target that used to work. The string is the target's display name before the change.
    Removed(&'r str),
    Broken,
    /// The reference has a new target, which may exist outside the input.
    Unverified,
    Harmless,
}

/// The references of the old or the new input, by source object and reference kind.
type ReferencesBySource<'r> = SortedMap<(&'r str, ReferenceKind), Vec<&'r Reference>>;

struct Sides<'r> {
    before: &'r References,
    after: &'r References,
    old_by_source: ReferencesBySource<'r>,
    new_by_source: ReferencesBySource<'r>,
    /// The display name of each target that worked before the change, by the reference's kind and key.
    working_targets: SortedMap<(ReferenceKind, &'r str), &'r str>,
    old_problems: SortedSet<(&'r str, Problem)>,
}

/// Returns the references that the change breaks, and those whose new target cannot be checked.
pub(super) fn compare(before: &References, new_side: &Imported) -> (Vec<BrokenReference>, Vec<UnsimulatedChange>) {
    let after = &new_side.references;
    let working = before.all.iter().filter(|it| it.problem.is_none());
    let sides = Sides {
        before,
        after,
        old_by_source: group_by_source(before),
        new_by_source: group_by_source(after),
        working_targets: working.map(|it| ((it.kind, it.key.as_str()), it.target.as_str())).collect(),
        old_problems: before.all.iter().filter_map(|it| Some((it.target.as_str(), it.problem?))).collect(),
    };
    let mut sources_by_problem: SortedMap<(&str, &str), (Line, SortedSet<&str>)> = SortedMap::new();
    let mut unverified = Vec::new();
    for reference in &after.all {
        let (Reference { source, target, .. }, Some(problem)) = (reference, reference.problem) else { continue };
        let finding = match sides.outcome(reference, problem) {
            Outcome::Removed(name) => (name, "no longer exists"),
            Outcome::Broken if reference.is_contradiction && problem.is_absence() => {
                (target.as_str(), "does not exist")
            }
            Outcome::Broken => (target.as_str(), problem.predicate()),
            Outcome::Unverified => {
                let reason = match problem {
                    Problem::UnknownRoute => "has a default route that is unknown until apply",
                    Problem::UnknownTargets => {
                        "is needed after the change, but nothing in the input registers its targets"
                    }
                    _ => "is needed after the change, but is not in the input",
                };
                unverified.push(unsimulated_change(target, reason));
                continue;
            }
            Outcome::Harmless => continue,
        };
        // The display name of an unknown host already ends in the calling workload, so do not list that workload again.
        let is_named = finding.0.ends_with(source.as_str());
        let (_, sources) = sources_by_problem.entry(finding).or_insert((reference.line, SortedSet::new()));
        sources.extend((!is_named).then_some(source.as_str()));
    }
    let broken = sources_by_problem.into_iter().map(|((subject, predicate), (line, sources))| BrokenReference {
        subject: subject.to_owned(),
        problem: with_sources(predicate, &sources),
        place: crate::load::import::format_place(line, &new_side.files, &new_side.addresses),
    });
    (broken.chain(lost_entry_points(before, after)).collect(), unverified)
}

/// Returns the Services that select pods only before the change.
pub(super) fn emptied_services(before: &References, after: &References) -> Vec<String> {
    let [earlier, later] = [before, after].map(|side| {
        let working = side.all.iter().filter(|it| it.kind == ReferenceKind::Selection && it.problem.is_none());
        working.map(|it| &it.source).collect::<SortedSet<_>>()
    });
    after.selecting_services.iter().filter(|it| earlier.contains(it) && !later.contains(it)).cloned().collect()
}

fn group_by_source(references: &References) -> ReferencesBySource<'_> {
    let mut groups = ReferencesBySource::new();
    references.all.iter().for_each(|it| groups.entry((it.source.as_str(), it.kind)).or_default().push(it));
    groups
}

impl<'r> Sides<'r> {
    fn outcome(&self, reference: &'r Reference, problem: Problem) -> Outcome<'r> {
        let group = (reference.source.as_str(), reference.kind);
        let (old, new) = (self.old_by_source.get(&group).map_or(&[][..], Vec::as_slice), &self.new_by_source[&group]);
        if reference.kind == ReferenceKind::Selection {
            let still_exists = |it: &Reference| self.after.workload_reachability.contains_key(&it.target);
            let has_unknown_callers = |it: &Reference| {
                let is_rule =
                    |other: &Reference| other.kind == ReferenceKind::Object("Service") && other.target == it.source;
                (self.after.exposed_services.contains(&it.source) || self.after.all.iter().any(is_rule))
                    && self.before.workload_reachability.get(&it.target) == Some(&false)
            };
            let loses_workload =
                old.iter().any(|it| it.problem.is_none() && (still_exists(it) || has_unknown_callers(it)));
            return if loses_workload { Outcome::Broken } else { Outcome::Harmless };
        }
        let was_as_broken = |it: &&Reference| it.problem.is_some() && it.is_contradiction >= reference.is_contradiction;
        if old.iter().filter(|it| it.key == reference.key).any(was_as_broken) {
            return Outcome::Harmless;
        }
        if let Some(&name) = self.working_targets.get(&(reference.kind, reference.key.as_str())) {
            return match problem {
                Problem::UnknownRoute if self.after.has_unknown_routes => Outcome::Unverified,
                _ if problem.is_absence() => Outcome::Removed(name),
                _ => Outcome::Broken,
            };
        }
        if reference.is_contradiction {
            return Outcome::Broken;
        }
        // The reference is new, so it probably replaces a reference that the source has dropped. Compare counts to find
        // the dropped references, because an Ingress can name the same Service for several paths.
        let count = |all: &[&Reference], key: &str| all.iter().filter(|it| it.key == key).count();
        let dropped: Vec<&Reference> =
            old.iter().copied().filter(|it| count(new, &it.key) < count(old, &it.key)).collect();
        let replaced: Vec<&str> = dropped.iter().filter(|it| it.problem.is_none()).map(|it| bare_name(it)).collect();
        let is_object = matches!(reference.kind, ReferenceKind::Object(_));
        let is_misspelled = is_object && nearest(bare_name(reference), replaced.iter().copied()).is_some();
        match (problem, replaced.is_empty()) {
            (Problem::NotInInput | Problem::UnknownTargets, false) if !is_misspelled => Outcome::Unverified,
            (Problem::UnknownRoute, false) if self.after.has_unknown_routes => Outcome::Unverified,
            (_, false) => Outcome::Broken,
            (Problem::NotInInput, true) if is_object && !dropped.is_empty() => Outcome::Unverified,
            _ if problem.is_certain() && self.is_new_problem(reference, problem) => Outcome::Broken,
            _ => Outcome::Harmless,
        }
    }

    /// Whether the reference's target did not have `problem` before the change. Always false for the port of a call:
    /// that port is only a guess, so a new call to a missing port does not prove that anything is broken.
    fn is_new_problem(&self, reference: &'r Reference, problem: Problem) -> bool {
        reference.kind != ReferenceKind::CallPort && !self.old_problems.contains(&(reference.target.as_str(), problem))
    }
}

/// Returns the name of a reference's target without its kind and namespace.
fn bare_name(reference: &Reference) -> &str {
    reference.target.rsplit([' ', '/']).next().unwrap_or_default()
}

/// Returns the deleted Ingresses, routes and load balancers whose workload still exists but is no longer reachable.
fn lost_entry_points(before: &References, after: &References) -> Vec<BrokenReference> {
    let mut lost = Vec::new();
    for (entry_point, workloads) in &before.workloads_by_entry_point {
        let unreached = workloads.iter().find(|workload| after.workload_reachability.get(*workload) == Some(&false));
        if let Some(workload) = unreached.filter(|_| !after.workloads_by_entry_point.contains_key(entry_point)) {
            let problem = format!("is removed, and no other route or call leads to {workload}");
            lost.push(BrokenReference { subject: entry_point.clone(), problem, place: String::new() });
        }
    }
    lost
}

/// Returns the names of the settings files that the import `reading` uses and the import `skipping` rejects as invalid.
/// The traffic, calls and other settings in these files would apply to only one side of the comparison.
pub(super) fn settings_files_valid_only_for(reading: &Imported, skipping: &Imported) -> Vec<String> {
    let names = |paths: &[PathBuf]| -> SortedSet<String> {
        paths.iter().filter_map(|path| Some(path.file_name()?.to_string_lossy().into_owned())).collect()
    };
    let (read, unread) = (names(&reading.files), names(&reading.unused_files));
    names(&skipping.unused_files).into_iter().filter(|name| read.contains(name) && !unread.contains(name)).collect()
}
