//! Accounts for the Terraform root modules that have no cluster, and for their tfvars files.
//!
//! Such a root module is no unit, because it is evaluated as a part of each cluster that it concerns. Whether it concerns one
//! shows only in an evaluation. So those that no environment has are offered to the cluster once more, to see which of them attach.

use super::labels::usual_name;
use super::neighbors::environment_of;
use super::terraform_roots::Candidate;
use crate::read::terraform::{RootKind, SourceRoot};
use sim_kernel::SortedSet;
use std::path::PathBuf;

/// A root module or a tfvars file that could change a cluster's network, and that the cluster does not use.
#[derive(Clone, Debug)]
pub(super) struct PassedOver {
    /// The strongest tfvars file, or else a file of the root module.
    pub file: PathBuf,
    /// The words of its path that may name an environment.
    pub environment: SortedSet<String>,
    /// Whether the cluster uses the same root module with other values.
    pub replaces_values: bool,
}

impl Candidate {
    fn is_used_by(&self, cluster: &SourceRoot) -> bool {
        cluster
            .neighbors
            .iter()
            .any(|it| it.directory == self.root.directory && it.assignments == self.root.assignments)
    }

    fn stages(&self) -> SortedSet<&'static str> {
        environment_of(&self.steps).iter().filter_map(|it| usual_name(it)).collect()
    }

    /// Whether both are named after a stage, and this one is not for production, as `dev.tfvars` beside `prod.tfvars`.
    fn is_of_lower_stage_than(&self, used: &Candidate) -> bool {
        let (own, others) = (self.stages(), used.stages());
        !own.is_empty() && !others.is_empty() && own != others && !own.contains("prod") && !own.contains("live")
    }

    fn passed_over(&self, replaces_values: bool) -> PassedOver {
        PassedOver { file: self.own_file().clone(), environment: environment_of(&self.steps), replaces_values }
    }
}

/// Returns the root modules that detection has not joined to `own` because of their names, or because they have several sets of
/// variables. Those that are named after the environment of another cluster are accounted for.
pub(super) fn unassigned<'c>(own: &Candidate, all: &[&'c Candidate]) -> Vec<&'c Candidate> {
    let words = environment_of(&own.steps);
    let clusters = all.iter().filter(|it| it.kind == RootKind::Cluster);
    let environments = SortedSet::from_iter(clusters.map(|it| Vec::from_iter(environment_of(&it.steps))));
    let mut found = Vec::new();
    for &other in all.iter().filter(|it| it.kind == RootKind::Other) {
        let its = environment_of(&other.steps);
        let is_unassigned = match its.is_subset(&words) {
            true => !other.var_files.is_empty(),
            false => !environments.iter().any(|environment| its.iter().all(|word| environment.contains(word))),
        };
        found.extend(is_unassigned.then_some(other));
    }
    found
}

/// Returns those of the `unassigned` root modules that concern a cluster, which was `read` with some of `all`.
/// `evaluate` reads the cluster with the given root modules.
pub(super) fn find(
    read: &SourceRoot,
    all: &[&Candidate],
    unassigned: &[&Candidate],
    evaluate: &mut dyn FnMut(&[&Candidate]) -> Option<SourceRoot>,
) -> Vec<PassedOver> {
    let used = Vec::from_iter(all.iter().copied().filter(|it| it.is_used_by(read)));
    let (mut found, mut untried) = (Vec::new(), Vec::new());
    for &other in unassigned.iter().filter(|it| !it.is_used_by(read)) {
        match used.iter().find(|it| it.root.directory == other.root.directory) {
            Some(namesake) if other.is_of_lower_stage_than(namesake) => {}
            Some(_) if other.var_files.is_empty() || read.files.contains(other.own_file()) => {}
            Some(_) => found.push(other.passed_over(true)),
            None => untried.push(other),
        }
    }
    while !untried.is_empty() {
        // An evaluation can have each root module with only one set of variables.
        let mut directories = SortedSet::new();
        let offered = Vec::from_iter(untried.extract_if(.., |it| directories.insert(it.root.directory.clone())));
        let Some(tried) = evaluate(&[&used[..], &offered].concat()) else { break };
        // If one of them makes a lookup ambiguous, nothing can attach.
        let is_inconclusive = used.iter().any(|it| !it.is_used_by(&tried));
        for other in offered.into_iter().filter(|it| is_inconclusive || it.is_used_by(&tried)) {
            found.push(other.passed_over(false));
        }
    }
    found
}
