//! The candidate resources that a Terraform expression may refer to, and the reasons why the candidates may be wrong.

use super::super::resources::InstanceKey;
use sim_kernel::SortedSet;
use std::rc::Rc;

#[derive(Clone, Debug)]
pub(super) struct Candidate {
    /// The resource's ID. For resources that are referenced by name, such as EKS clusters, this is the name.
    pub id: Rc<str>,
    /// The index of the resource with this ID, if it is in the plan.
    pub resource_index: Option<usize>,
    /// The `count` index or `for_each` key of the resource or module instance that the candidate comes from.
    pub instance_key: Option<InstanceKey>,
    /// Whether the plan creates the resource.
    pub is_created_by_plan: bool,
}

/// The reason why candidates may differ from the real value, from least to most serious.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Uncertainty {
    #[default]
    None,
    /// The candidates include every instance of a `resource` block, but a function such as `slice` may select only some
    /// instances.
    MayBeSubset,
    /// The plan does not show whether a node group of the `eks` module also has the cluster security group.
    MayHaveClusterSecurityGroup,
    /// Instance `i` was assumed to refer to candidate `i`, although the expression may compute a different index.
    PairedByIndex,
    /// The plan merges the references of all items of a map, or of all inline rules of a resource, so it does not show
    /// which reference belongs to which item.
    MergedReferences,
    /// The plan does not show how the value is chosen.
    Guessed,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Candidates<'c> {
    /// The candidates. The list is reference-counted, because all instances of a `resource` block usually share the
    /// same list.
    pub list: Rc<Vec<Candidate>>,
    /// Whether the plan creates any of the candidates. An attribute can be unknown until apply only if it depends on a
    /// resource that the plan creates.
    pub has_new_resource: bool,
    /// Whether the candidates come from several references with different results.
    pub is_from_several_references: bool,
    pub uncertainty: Uncertainty,
    /// The name of a local or data source that the expression uses, but whose value the plan omits.
    pub omitted_source: Option<&'c str>,
}

impl<'c> Candidates<'c> {
    pub fn from_list(list: Vec<Candidate>) -> Candidates<'c> {
        Candidates {
            has_new_resource: list.iter().any(|it| it.is_created_by_plan),
            list: Rc::new(list),
            ..Candidates::default()
        }
    }

    pub fn omitted_source(name: &'c str) -> Candidates<'c> {
        Candidates { omitted_source: Some(name), ..Candidates::default() }
    }

    /// Raises the uncertainty to at least `uncertainty`. Has no effect if there are no candidates.
    pub fn with_uncertainty(self, uncertainty: Uncertainty) -> Candidates<'c> {
        if self.list.is_empty() { self } else { Candidates { uncertainty: self.uncertainty.max(uncertainty), ..self } }
    }

    /// Concatenates the candidates of `parts`, dropping duplicate IDs.
    pub fn union(parts: &[Candidates<'c>]) -> Candidates<'c> {
        let non_empty: Vec<&Candidates<'c>> = parts.iter().filter(|part| !part.list.is_empty()).collect();
        let union = if let [only] = non_empty[..] {
            only.clone()
        } else {
            let mut seen = SortedSet::new();
            let all = non_empty.iter().flat_map(|part| part.list.iter());
            let merged = Candidates::from_list(all.filter(|it| seen.insert(Rc::clone(&it.id))).cloned().collect());
            let is_merged =
                non_empty.iter().any(|part| part.is_from_several_references || part.list.len() < merged.list.len());
            Candidates { is_from_several_references: is_merged, ..merged }
        };
        let uncertainty = parts.iter().map(|part| part.uncertainty).max().unwrap_or_default();
        Candidates { uncertainty, omitted_source: parts.iter().find_map(|part| part.omitted_source), ..union }
    }

    /// Selects the candidate at an index, which wraps around as in Terraform's `element`.
    pub fn select_index(&self, position: u64) -> Candidates<'c> {
        let Some(position) = position.checked_rem(self.list.len() as u64) else { return self.clone() };
        let uncertainty =
            if self.uncertainty == Uncertainty::MayBeSubset { Uncertainty::None } else { self.uncertainty };
        Candidates {
            uncertainty,
            omitted_source: self.omitted_source,
            ..Candidates::from_list(vec![self.list[position as usize].clone()])
        }
    }

    /// Selects the candidate whose `for_each` key is `key`. If there is none and `key` is a number, selects the
    /// candidate at that index.
    pub fn select_key(&self, key: &str) -> Option<Candidates<'c>> {
        let index = Some(InstanceKey::ForEach(key.to_owned()));
        let position = self.list.binary_search_by(|it| it.instance_key.cmp(&index)).ok();
        let position = position.or_else(|| key.parse().ok().filter(|position| *position < self.list.len()))?;
        Some(self.select_index(position as u64))
    }
}
