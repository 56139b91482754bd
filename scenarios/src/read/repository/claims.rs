//! Removes the roots that an Argo CD or Flux object deploys, so that each is read once, with that object's settings.

use super::folder::{CHART_FILE, kustomization_file};
use super::labels::{Label, has_usual_name, is_sample};
use super::unit::{Origin, Unit};
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use std::path::PathBuf;

#[derive(Default)]
pub(super) struct Claims {
    /// For each file that a child is made of, the labels of those children.
    users: SortedMap<PathBuf, Vec<Option<Label>>>,
    /// The kustomizations and the strongest values files of the children.
    sources: SortedSet<PathBuf>,
}

impl Claims {
    /// Adds the files of a child. One that only a sample deploys takes nothing from the rest.
    pub fn add(&mut self, child: &Unit) {
        if is_sample(&child.steps[..child.own_steps]) {
            return;
        }
        for file in child.files() {
            self.users.entry(file.clone()).or_default().push(Label::of_path(&child.steps));
        }
        self.sources.extend(match (&child.origin, child.chart()) {
            (_, Some(chart)) => {
                chart.values_files().last().or((!chart.values.is_empty()).then_some(&child.file)).cloned()
            }
            (Origin::Rendered(source, _), _) => kustomization_file(source.directory()),
            _ => None,
        });
    }

    pub fn includes(&self, root: &Unit) -> bool {
        if root.source_root().is_some() || root.is_listed {
            return false;
        }
        let label = Label::of_path(&root.steps).filter(|_| root.rendered().is_some()).map(|label| label.key);
        let releases = root.chart().and_then(|chart| self.users.get(&chart.directory.join(CHART_FILE)));
        if let Some(releases) = releases.filter(|_| root.is_fallback) {
            // If only `dev` has a release, the chart's own values may be those of production.
            return !releases
                .iter()
                .all(|it| it.as_ref().is_some_and(|it| has_usual_name(&it.name) && !it.is_production()));
        }
        // An environment stays one although a child builds on it.
        let is_same = |user: &Option<Label>| label.is_none() || user.as_ref().map(|it| &it.key) == label.as_ref();
        // Values that no release uses can still be those of an environment that is deployed from elsewhere.
        let has_name = label.is_some() || root.steps.last().is_some_and(|it| has_usual_name(&it.name));
        self.sources.contains(&root.file)
            || self.users.get(&root.file).is_some_and(|users| users.iter().any(is_same))
            || releases.is_some() && !has_name
    }
}

/// Removes the roots that another root deploys, with their descendants. A root that deploys another has the larger tree.
pub(super) fn without_claimed_roots(units: Vec<Unit>) -> Vec<Unit> {
    let mut roots: Vec<usize> = Vec::new();
    let mut trees: SortedMap<usize, Vec<usize>> = SortedMap::new();
    for (index, unit) in units.iter().enumerate() {
        roots.push(unit.parent.map_or(index, |parent| roots[parent]));
        trees.entry(roots[index]).or_default().push(index);
    }
    let mut trees = Vec::from_iter(trees.into_values());
    trees.compact_sort_by_key(|tree| std::cmp::Reverse(tree.len()));
    let (mut claims, mut kept) = (SortedMap::<_, Claims>::new(), SortedSet::new());
    for tree in trees {
        // What one stated environment deploys takes nothing from another.
        let claimed = claims.entry(units[tree[0]].stated_in).or_default();
        if !claimed.includes(&units[tree[0]]) {
            tree[1..].iter().for_each(|index| claimed.add(&units[*index]));
            kept.extend(tree);
        }
    }
    let positions: SortedMap<usize, usize> = kept.iter().copied().zip(0..).collect();
    let remaining = units.into_iter().enumerate().filter(|(index, _)| kept.contains(index));
    remaining.map(|(_, unit)| Unit { parent: unit.parent.map(|parent| positions[&parent]), ..unit }).collect()
}
