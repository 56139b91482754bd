//! Finds out where detection only guesses which cluster runs which workloads.
//!
//! Files seldom say that. With one cluster in each environment, such as `prod` and `staging`, there is nothing to guess.
//! Otherwise a workload is tied to a cluster only if that deploys it, or if their paths share a word that the other clusters lack.

use super::Repository;
use super::environments::{Environment, share_a_template, workloads_of};
use super::labels::{usual_name, words};
use super::unit::Unit;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_kernel::SortedSet;

fn words_of(unit: &Unit) -> SortedSet<&str> {
    unit.steps.iter().flat_map(|step| words(&step.name)).collect()
}

/// Whether two units describe different clusters of one stage. A root module with other variables is the same cluster.
fn are_rivals(one: &Unit, other: &Unit) -> bool {
    let [own_stage, other_stage] =
        [one, other].map(|unit| SortedSet::from_iter(words_of(unit).iter().filter_map(|it| usual_name(it))));
    let [own, others] = [one, other].map(|unit| (&unit.file, unit.source_root().and_then(|it| it.selected_cluster())));
    own != others && own_stage == other_stage
}

/// Whether a path has a word of the path of `cluster` that the path of `rival` lacks.
fn is_named_after(unit: &Unit, cluster: &Unit, rival: &Unit) -> bool {
    let own = words_of(unit);
    words_of(cluster).difference(&words_of(rival)).any(|word| own.contains(word))
}

impl Repository<'_> {
    fn cluster_of(&self, environment: &Environment) -> Option<&Unit> {
        let mut members = environment.members.iter().map(|it| &self.units[*it]);
        members.find(|it| {
            !it.is_unused_source && (it.contents.is_eksctl || it.source_root().is_some_and(|it| it.is_of_cluster()))
        })
    }

    /// Returns the guess that an environment's cluster runs workloads which another cluster gets too.
    pub(super) fn guessed_pairing(&self, environment: &Environment) -> Option<Diagnostic> {
        let cluster = self.cluster_of(environment).filter(|_| environment.stated.is_none())?;
        let (mut workloads, mut candidates) = (SortedSet::new(), SortedSet::from_iter([&environment.name]));
        for other in &self.environments.all {
            let Some(rival) = self.cluster_of(other).filter(|it| are_rivals(cluster, it)) else { continue };
            for unit in environment.members.intersection(&other.members).map(|it| &self.units[*it]) {
                if !unit.contents.workloads.is_empty() && !is_named_after(unit, cluster, rival) {
                    workloads.extend(unit.contents.workloads.iter().map(|(_, name)| name));
                    candidates.insert(&other.name);
                }
            }
        }
        if workloads.is_empty() {
            return None;
        }
        let text = format!(
            "no file says which cluster runs {}, and the candidates are {}. State that with ekssim init",
            short_list(workloads.iter(), 3, ListStyle::And),
            short_list(candidates, 4, ListStyle::And)
        );
        let field = format!("environment {}", environment.name);
        Some(Diagnostic::new(DiagnosticKind::GuessedPairing, "", field, text).about_each(workloads))
    }

    /// Returns the units that a conflict has put into another environment, although this one has no version of their workloads.
    pub(super) fn workloads_split_off(&self, environment: &Environment) -> Vec<&Unit> {
        // A choice among the files of a directory has a warning of its own.
        if self.environments.file_choices.iter().any(|it| it.name == environment.name) {
            return Vec::new();
        }
        let (kept, cluster) = (workloads_of(&self.units, environment), self.cluster_of(environment));
        let mut found = Vec::new();
        for &index in environment.split_off.iter() {
            let unit = &self.units[index];
            let is_missing = unit.contents.workloads.iter().any(|it| !it.0.is_empty() && !kept.contains(&it));
            if !is_missing || environment.members.iter().any(|it| share_a_template(unit, &self.units[*it])) {
                continue;
            }
            let others = self.environments.all.iter().filter(|it| it.members.contains(&index));
            let is_elsewhere = others.filter_map(|it| self.cluster_of(it)).any(|its| match cluster {
                Some(own) => is_named_after(unit, its, own),
                None => unit.steps.first() == its.steps.first(),
            });
            if !is_elsewhere {
                found.push(unit);
            }
        }
        found
    }
}
