//! Splits an environment that spans several clusters, whose pods cannot stand in for each other.

use super::cluster_facts::Description;
use super::environments::{Environment, Members, with_parents_only};
use super::unit::Unit;
use sim_kernel::SortedSet;

/// Returns one part for each cluster, named after it. The only part has no name.
pub(super) fn split_by_cluster(units: &[Unit], members: &Members) -> Vec<Environment> {
    let running = members.iter().map(|it| &units[*it]).filter(|it| !it.contents.workloads.is_empty());
    let destinations = SortedSet::from_iter(running.filter_map(|it| it.destination.clone()));
    if destinations.len() > 1 {
        let part = |name: String| {
            let members = on_clusters(units, members, std::slice::from_ref(&name));
            Environment::new(name, members)
        };
        return destinations.into_iter().map(part).collect();
    }
    split_by_description(units, members).unwrap_or_else(|| vec![Environment::new(String::new(), members.clone())])
}

/// Leaves out what Argo CD or Flux applies to other clusters. A unit that has releases stays, for their sake.
pub(super) fn on_clusters(units: &[Unit], members: &Members, names: &[String]) -> Members {
    let is_kept = |unit: &Unit| {
        unit.destination.as_ref().is_none_or(|it| names.contains(it)) || !unit.contents.releases.is_empty()
    };
    with_parents_only(units, members.iter().copied().filter(|it| is_kept(&units[*it])).collect())
}

/// An eksctl file outranks Terraform source only if it describes the same cluster.
fn split_by_description(units: &[Unit], members: &Members) -> Option<Vec<Environment>> {
    let mut sources = Vec::new();
    for unit in members.iter().map(|it| &units[*it]).filter(|it| it.source_root().is_some() && !it.is_unused_source) {
        sources.extend(unit.cluster());
    }
    let source = *sources.first()?;
    let is_other = |unit: &Unit| {
        unit.contents.is_eksctl && unit.cluster().is_some_and(|own| sources.iter().all(|it| it.differs_from(own)))
    };
    let other = members.iter().map(|it| &units[*it]).find(|it| is_other(it))?.cluster()?;
    let is_source = |unit: &Unit| unit.cluster().is_some_and(|it| it.description == Description::TerraformSource);
    let are_names_distinct = source.name.is_some() && other.name.is_some() && source.name != other.name;
    let [source_name, other_name] =
        [source, other].map(|it| if are_names_distinct { &it.name } else { &it.region }.clone().unwrap_or_default());
    let without = |is_left_out: &dyn Fn(&Unit) -> bool| {
        with_parents_only(units, members.iter().copied().filter(|it| !is_left_out(&units[*it])).collect())
    };
    Some(vec![Environment::new(source_name, without(&is_other)), Environment::new(other_name, without(&is_source))])
}
