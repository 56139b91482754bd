//! Compiles pod templates for fast filtering. Each label selector is resolved to the workloads that it matches, and
//! each topology key is replaced by an index.

use super::node_classes::{ExtraResource, NodeConstraints, NodeQuery};
use super::relaxation::{KarpenterConstraints, TopologyRule};
use super::selector_counts::SelectorCounts;
use super::taints::{SystemTaints, daemon_set_tolerations};
use crate::engine::scheduler::preemption::{CPU, MEMORY, ResourceAmounts};
use crate::model::Model;
use crate::objects::{HOSTNAME_LABEL, LabelIndex, PodSelector, TopologySpread, ZONE_LABEL};
use crate::plan::{NodeRequirement, Operator, WorkloadKind};
use crate::spec::{PodMatcher, Spec, SpreadSpec, WorkloadSpec};
use sim_kernel::CompactSort;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The requests that the score plugins assume for a container that sets none, in millicores and MiB
/// (`GetNonzeroRequests`).
const DEFAULT_REQUESTS: [i64; 2] = [100, 200];

/// The topology key and `maxSkew` of each default spread constraint. These apply to pods without constraints of their
/// own (`systemDefaultConstraints`).
const DEFAULT_SPREAD: [(&str, u32); 2] = [(HOSTNAME_LABEL, 3), (ZONE_LABEL, 5)];

/// The score weight that applies when an existing pod has required affinity to the incoming pod
/// (`hardPodAffinityWeight`).
const REQUIRED_AFFINITY_WEIGHT: i32 = 1;

/// A topology key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TopologyKey {
    /// The hostname label, for which each node is its own domain.
    Hostname,
    /// Any other label, given as an index into `NodeClasses::topology_domains`.
    Label(usize),
}

/// A compiled affinity or spread term: a pod selector and a topology key. `selector` is the index of the selector's
/// [`SelectorCounts`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct TopologyTerm {
    pub(crate) selector: usize,
    pub(crate) topology: TopologyKey,
    /// Whether the selector matches the pods of the template that has this term.
    pub(crate) matches_self: bool,
}

/// A topology spread constraint.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SpreadConstraint {
    pub(crate) term: TopologyTerm,
    pub(crate) max_skew: i32,
    pub(crate) min_domains: usize,
    pub(super) honors_affinity: bool,
    pub(crate) honors_taints: bool,
}

/// One revision of a workload's pod template.
#[derive(Clone, Debug, Default)]
pub(super) struct CompiledTemplate {
    pub(super) is_daemon_set: bool,
    pub(super) requests: ResourceAmounts,
    /// The CPU and memory requests that the score plugins use. A container without requests counts as
    /// [`DEFAULT_REQUESTS`].
    pub(super) requests_for_score: [i64; 2],
    /// The requested amounts of `NodeClasses::extra_resources`.
    pub(super) extra_requests: Vec<(usize, i64)>,
    /// An index into `NodeClasses::constraint_results`.
    pub(super) constraints_index: usize,
    pub(super) tolerated_system_taints: SystemTaints,
    /// The number of tolerations without `tolerationSeconds`. These come first in the list of tolerations.
    pub(super) permanent_toleration_count: usize,
    /// The indices of the [`SelectorCounts`]s whose selectors match this template's pods.
    pub(super) matching_selectors: Vec<usize>,
    pub(super) hard_spread: Vec<SpreadConstraint>,
    pub(super) soft_spread: Vec<SpreadConstraint>,
    pub(super) has_default_spread: bool,
    pub(super) affinity: Vec<TopologyTerm>,
    pub(super) anti_affinity: Vec<TopologyTerm>,
    /// The required anti-affinity terms of other pods that select this template.
    pub(super) existing_anti_affinity: Vec<TopologyTerm>,
    /// The terms for the `InterPodAffinity` score: the pod's own preferred terms, and the terms of other pods that
    /// select this pod. Anti-affinity terms have a negative weight.
    pub(super) weighted_affinity_terms: Vec<(TopologyTerm, i32)>,
    pub(super) karpenter_constraints: KarpenterConstraints,
}

impl CompiledTemplate {
    /// Returns whether a `DoNotSchedule` constraint has the hostname as its key.
    pub(super) fn spreads_over_hosts(&self) -> bool {
        self.hard_spread.iter().any(|spread| spread.term.topology == TopologyKey::Hostname)
    }

    /// Returns whether the pod's filters involve topology spread, pod affinity or anti-affinity.
    pub(super) fn has_required_topology_rules(&self) -> bool {
        let has_terms =
            [&self.affinity, &self.anti_affinity, &self.existing_anti_affinity].iter().any(|terms| !terms.is_empty());
        has_terms || !self.hard_spread.is_empty()
    }

    /// Returns whether the template requests neither CPU nor memory.
    pub(super) fn is_best_effort(&self) -> bool {
        self.requests[CPU] == 0 && self.requests[MEMORY] == 0
    }

    /// Returns a copy of this template for a new revision. Each selector that matches only one revision gets a new,
    /// empty [`SelectorCounts`].
    pub(super) fn next_revision(&self, selector_counts: &mut Vec<SelectorCounts>) -> CompiledTemplate {
        let mut next = self.clone();
        let KarpenterConstraints { required_rules: required, preferred_rules: preferred, default_soft_spread, .. } =
            &mut next.karpenter_constraints;
        let spreads = next.hard_spread.iter_mut().chain(&mut next.soft_spread).chain(default_soft_spread);
        let terms = spreads
            .map(|spread| &mut spread.term)
            .chain(required.iter_mut().chain(preferred).map(TopologyRule::term_mut))
            .chain(next.affinity.iter_mut().chain(&mut next.anti_affinity).chain(&mut next.existing_anti_affinity))
            .chain(next.weighted_affinity_terms.iter_mut().map(|(term, _)| term));
        let mut replaced = BTreeMap::new();
        for selector in terms.map(|term| &mut term.selector).chain(&mut next.matching_selectors) {
            if selector_counts[*selector].is_per_revision {
                *selector = *replaced.entry(*selector).or_insert_with_key(|old: &usize| {
                    selector_counts.push(SelectorCounts::new(selector_counts[*old].includes_terminating, true));
                    selector_counts.len() - 1
                });
            }
        }
        if !next.karpenter_constraints.steps.is_empty() {
            next.list_relaxation_steps();
        }
        next
    }
}

/// Returns the first revision of every workload's template, the selector counts that the templates refer to, and what
/// the templates ask about nodes.
pub(super) fn compile(model: &Model) -> (Vec<CompiledTemplate>, Vec<SelectorCounts>, NodeQuery) {
    let spec = Spec::of(model);
    let mut compiler = TemplateCompiler {
        spec,
        label_index: None,
        templates: vec![CompiledTemplate::default(); model.workload_count()],
        selector_counts: Vec::new(),
        selector_indices: BTreeMap::new(),
        workloads_by_term: BTreeMap::new(),
        constraints: Vec::new(),
        topology_keys: Vec::new(),
        extras: Vec::new(),
    };
    let has_node_pools = model.cluster.node_groups.iter().any(|group| group.pool.is_some());
    for workload in spec.workloads() {
        compiler.add_requests(&workload);
        compiler.add_node_constraints(&workload);
        compiler.add_spread(&workload);
        compiler.add_affinity(&workload);
        if has_node_pools && !workload.pod_owner().is_daemon_set() {
            let ignores_preferences = model.objects.node_autoscaling.karpenter.ignores_preferences;
            compiler.add_karpenter_constraints(&workload, !ignores_preferences);
            compiler.add_karpenter_default_spread(
                workload.index(),
                &model.objects.node_autoscaling.karpenter.default_spread,
            );
        }
    }
    compiler.add_symmetric_terms();
    if has_node_pools {
        compiler.templates.iter_mut().for_each(CompiledTemplate::list_relaxation_steps);
    }
    let daemon_sets = compiler.templates[model.deployments.len()..].iter();
    let query = NodeQuery {
        constraints: compiler.constraints,
        topology_keys: compiler.topology_keys.into_iter().map(str::to_owned).collect(),
        extras: compiler.extras,
        daemon_sets: daemon_sets.map(|set| (set.constraints_index, set.requests, set.extra_requests.clone())).collect(),
    };
    (compiler.templates, compiler.selector_counts, query)
}

/// The workloads that a selector matches.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SelectedWorkloads {
    workloads: Vec<usize>,
    /// Whether the selector matches the pods of only one revision. If so, `workloads` has at most one entry.
    is_per_revision: bool,
}

impl SelectedWorkloads {
    fn of(workload: usize) -> SelectedWorkloads {
        SelectedWorkloads { workloads: vec![workload], is_per_revision: false }
    }
}

/// The effect of an affinity term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum AffinityEffect {
    Requires,
    Forbids,
    /// A preferred term with a signed weight.
    Prefers(i32),
}

impl AffinityEffect {
    fn of(is_anti: bool, weight: Option<u32>) -> AffinityEffect {
        match (is_anti, weight) {
            (false, None) => AffinityEffect::Requires,
            (true, None) => AffinityEffect::Forbids,
            (false, Some(weight)) => AffinityEffect::Prefers(weight as i32),
            (true, Some(weight)) => AffinityEffect::Prefers(-(weight as i32)),
        }
    }
}

struct TemplateCompiler<'a> {
    spec: Spec<'a>,
    /// The label index, built on first use.
    label_index: Option<LabelIndex<'a>>,
    templates: Vec<CompiledTemplate>,
    selector_counts: Vec<SelectorCounts>,
    selector_indices: BTreeMap<(SelectedWorkloads, bool), usize>,
    /// The workloads that have each distinct affinity term.
    workloads_by_term: BTreeMap<(SelectedWorkloads, TopologyKey, AffinityEffect), Vec<usize>>,
    constraints: Vec<NodeConstraints>,
    topology_keys: Vec<&'a str>,
    extras: Vec<ExtraResource>,
}

impl<'a> TemplateCompiler<'a> {
    fn add_requests(&mut self, workload: &WorkloadSpec<'a>) {
        let requests = super::resource_amounts(workload.resource_requests(), workload.gpu_request(), 1);
        let containers = || workload.containers().iter();
        let missing = [
            containers().filter(|container| container.milli_cpu.is_none()).count(),
            containers().filter(|container| container.memory_mib.is_none()).count(),
        ];
        let for_score = |kind: usize| {
            let missing = missing[kind].max(usize::from(requests[kind] == 0));
            requests[kind] + DEFAULT_REQUESTS[kind] * missing as i64
        };
        let mut ports: Vec<&String> = workload.host_ports().iter().collect();
        ports.sort();
        ports.dedup();
        let others = workload.other_resource_requests().iter();
        let extras = (ports.into_iter().map(|port| (ExtraResource::HostPort(port.clone()), 1)))
            .chain(others.map(|(name, amount)| (ExtraResource::Resource(name.clone()), (*amount).min(1 << 52) as i64)))
            .chain([(ExtraResource::Volumes, workload.zonal_volume_count() as i64)])
            .filter(|(_, amount)| *amount > 0);
        let compiled = &mut self.templates[workload.index()];
        compiled.extra_requests = extras.map(|(extra, amount)| (intern(&mut self.extras, extra), amount)).collect();
        compiled.requests = requests;
        compiled.requests_for_score = [for_score(CPU), for_score(MEMORY)];
    }

    fn add_node_constraints(&mut self, workload: &WorkloadSpec<'a>) {
        let mut tolerations = workload.permanent_tolerations().to_vec();
        if workload.is_daemon_set() {
            tolerations.extend(daemon_set_tolerations());
        }
        let compiled = &mut self.templates[workload.index()];
        compiled.is_daemon_set = workload.is_daemon_set();
        compiled.permanent_toleration_count = tolerations.len();
        tolerations.extend(workload.timed_tolerations().iter().map(|timed| timed.toleration.clone()));
        compiled.tolerated_system_taints = SystemTaints::tolerated_by(&tolerations, compiled.is_best_effort());
        let constraints = NodeConstraints {
            selector: workload.node_selector().clone(),
            required: workload.node_requirements().to_vec(),
            selector_terms: workload.node_selector_terms().to_vec(),
            preferred: workload.preferred_node_affinity_terms().map(|(weight, term)| (weight, term.to_vec())).collect(),
            tolerations,
        };
        compiled.constraints_index = intern(&mut self.constraints, constraints);
    }

    fn add_spread(&mut self, workload: &WorkloadSpec<'a>) {
        let index = workload.index();
        for constraint in workload.topology_spread().chain(workload.coredns_default_spread()) {
            self.add_spread_constraint(index, &constraint);
        }
        let plan = self.spec.plan();
        let Some(deployment) = plan.deployments.get(index) else { return };
        // `buildDefaultConstraints` uses the selector of the pod's ReplicaSet or StatefulSet. Jobs and bare pods have
        // none.
        let has_constraints =
            !self.templates[index].hard_spread.is_empty() || !self.templates[index].soft_spread.is_empty();
        if has_constraints || deployment.control.job.is_some() || plan.is_bare(index) {
            return;
        }
        self.templates[index].has_default_spread = true;
        for (key, max_skew) in DEFAULT_SPREAD {
            let spread = self.compile_spread(index, self.select_siblings(index), key, max_skew);
            self.templates[index].soft_spread.push(spread);
        }
    }

    fn add_spread_constraint(&mut self, workload: usize, constraint: &SpreadSpec<'a>) {
        let members = match constraint.pod_matcher() {
            // `countPodsMatchSelector` counts nothing for an empty selector.
            PodMatcher::Selector { selector: PodSelector::Labels { requirements, .. }, same_revision: false }
                if requirements.is_empty() =>
            {
                SelectedWorkloads { workloads: Vec::new(), is_per_revision: false }
            }
            pods => self.select_workloads(workload, pods),
        };
        let spread = SpreadConstraint {
            min_domains: constraint.min_domains().unwrap_or(1) as usize,
            honors_affinity: constraint.honors_node_affinity(),
            honors_taints: constraint.honors_taints(),
            ..self.compile_spread(workload, members, constraint.topology_key(), constraint.max_skew())
        };
        let compiled = &mut self.templates[workload];
        match constraint.is_required() {
            true => compiled.hard_spread.push(spread),
            false => compiled.soft_spread.push(spread),
        }
    }

    /// Returns a spread constraint with the default policies.
    fn compile_spread(
        &mut self,
        workload: usize,
        members: SelectedWorkloads,
        key: &'a str,
        max_skew: u32,
    ) -> SpreadConstraint {
        let topology = self.intern_topology_key(key);
        let term = self.compile_term(workload, members, topology, false);
        let max_skew = max_skew.clamp(1, 1 << 20) as i32;
        SpreadConstraint { term, max_skew, min_domains: 1, honors_affinity: true, honors_taints: false }
    }

    fn add_affinity(&mut self, spec: &WorkloadSpec<'a>) {
        let (workload, mut terms) = (spec.index(), Vec::new());
        for term in spec.pod_affinity_terms() {
            let members = self.select_workloads(workload, term.pod_matcher());
            let effect = AffinityEffect::of(term.is_anti(), term.weight());
            // A required term that names a workload is evaluated on its own. The required terms that have selectors are
            // evaluated together, as described below.
            let is_joint = effect == AffinityEffect::Requires && term.target_workload().is_none();
            terms.push((members, self.intern_topology_key(term.topology_key()), effect, is_joint));
        }
        // An existing pod satisfies required affinity only if it matches every term (`podMatchesAllAffinityTerms`).
        let required = terms.iter().filter(|(.., is_joint)| *is_joint);
        let common = required.map(|(members, ..)| members.clone()).reduce(|mut common, members| {
            common.workloads.retain(|workload| members.workloads.binary_search(workload).is_ok());
            SelectedWorkloads { is_per_revision: common.is_per_revision || members.is_per_revision, ..common }
        });
        for (members, topology, effect, is_joint) in terms {
            let counted = match &common {
                Some(common) if is_joint => common,
                _ => &members,
            };
            let term = self.compile_term(workload, counted.clone(), topology, true);
            let compiled = &mut self.templates[workload];
            match effect {
                AffinityEffect::Requires => compiled.affinity.push(term),
                AffinityEffect::Forbids => compiled.anti_affinity.push(term),
                AffinityEffect::Prefers(weight) => compiled.weighted_affinity_terms.push((term, weight)),
            }
            self.workloads_by_term.entry((members, topology, effect)).or_default().push(workload);
        }
    }

    /// Compiles a workload's affinity terms as Karpenter reads them. Preferred terms are included only if
    /// `respects_preferences` is true.
    fn add_karpenter_constraints(&mut self, spec: &WorkloadSpec<'a>, respects_preferences: bool) {
        let workload = spec.index();
        let mut karpenter =
            KarpenterConstraints { respects_soft_spread: respects_preferences, ..KarpenterConstraints::default() };
        let mut terms: Vec<_> =
            spec.pod_affinity_terms().filter(|term| respects_preferences || term.weight().is_none()).collect();
        terms.compact_sort_by_key(|term| (term.is_anti(), Reverse(term.weight())));
        for term in terms {
            let members = self.select_workloads(workload, term.pod_matcher());
            let topology = self.intern_topology_key(term.topology_key());
            let counted = self.compile_term(workload, members, topology, false);
            let rule =
                if term.is_anti() { TopologyRule::AntiAffinity(counted) } else { TopologyRule::Affinity(counted) };
            match term.weight() {
                Some(_) => karpenter.preferred_rules.push(rule),
                None => karpenter.required_rules.push(rule),
            }
        }
        self.templates[workload].karpenter_constraints = karpenter;
        self.add_karpenter_node_terms(workload, respects_preferences);
    }

    /// Compiles the node affinity that Karpenter tries at each step of its relaxation.
    fn add_karpenter_node_terms(&mut self, workload: usize, respects_preferences: bool) {
        let all = self.constraints[self.templates[workload].constraints_index].clone();
        let karpenter = &mut self.templates[workload].karpenter_constraints;
        let mut preferred = all.preferred.clone();
        preferred.compact_sort_by_key(|(weight, _)| Reverse(*weight));
        let first_terms = [all.selector_terms.first(), preferred.first().map(|(_, term)| term)];
        karpenter.avoids_node_pools = (first_terms.into_iter().flatten().flatten().chain(&all.required))
            .any(|rule| rule.key == "karpenter.sh/nodepool" && rule.operator == Operator::DoesNotExist);
        if !respects_preferences {
            preferred.clear();
        }
        let mut intern_step = |terms: &[Vec<NodeRequirement>], dropped: usize| {
            let preferred = preferred.get(dropped).cloned().into_iter().collect();
            intern(&mut self.constraints, NodeConstraints { selector_terms: terms.to_vec(), preferred, ..all.clone() })
        };
        let required: Vec<_> = if all.selector_terms.is_empty() {
            vec![&all.selector_terms[..]]
        } else {
            all.selector_terms.chunks(1).collect()
        };
        let last = required[required.len() - 1];
        karpenter.required_node_terms = required.into_iter().map(|term| intern_step(term, 0)).collect();
        karpenter.preferred_node_terms = (1..=preferred.len()).map(|dropped| intern_step(last, dropped)).collect();
    }

    /// Adds Karpenter's default topology spread constraints to a workload that has none of its own
    /// (`DefaultTopologySpreadInjector`). kube-scheduler does not use these constraints.
    fn add_karpenter_default_spread(&mut self, workload: usize, constraints: &'a [TopologySpread]) {
        if !self.templates[workload].has_default_spread {
            return;
        }

        for constraint in constraints {
            let members = self.select_siblings(workload);
            let spread = SpreadConstraint {
                min_domains: constraint.min_domains.unwrap_or(1) as usize,
                honors_affinity: !constraint.ignores_node_affinity,
                honors_taints: constraint.honors_taints,
                ..self.compile_spread(workload, members, &constraint.topology_key, constraint.max_skew)
            };
            let karpenter = &mut self.templates[workload].karpenter_constraints;
            match constraint.schedule_anyway {
                true => karpenter.default_soft_spread.push(spread),
                false => karpenter.required_rules.push(TopologyRule::Spread(spread)),
            }
        }
    }

    /// Adds each workload's affinity terms to the templates that the terms select, because the terms of existing pods
    /// also apply to an incoming pod.
    fn add_symmetric_terms(&mut self) {
        for ((members, topology, effect), mut workloads) in std::mem::take(&mut self.workloads_by_term) {
            workloads.dedup();
            let owners = SelectedWorkloads { workloads, is_per_revision: members.is_per_revision };
            let selector = self.intern_selector(owners.clone(), true);
            for workload in members.workloads {
                let term = TopologyTerm {
                    selector,
                    topology,
                    matches_self: owners.workloads.binary_search(&workload).is_ok(),
                };
                let compiled = &mut self.templates[workload];
                match effect {
                    AffinityEffect::Requires => compiled.weighted_affinity_terms.push((term, REQUIRED_AFFINITY_WEIGHT)),
                    AffinityEffect::Forbids => compiled.existing_anti_affinity.push(term),
                    AffinityEffect::Prefers(weight) => compiled.weighted_affinity_terms.push((term, weight)),
                }
            }
        }
    }

    /// Returns what a default spread constraint selects: the pods of the same ReplicaSet or StatefulSet.
    fn select_siblings(&self, workload: usize) -> SelectedWorkloads {
        let is_per_revision = self.spec.plan().deployments[workload].control.kind == WorkloadKind::Deployment;
        SelectedWorkloads { is_per_revision, ..SelectedWorkloads::of(workload) }
    }

    /// Returns the workloads that a selector of `owner` matches. A selector on the revision hash matches only `owner`.
    fn select_workloads(&mut self, owner: usize, pods: PodMatcher<'_>) -> SelectedWorkloads {
        let (selector, same_revision) = match pods {
            PodMatcher::Workload(workload) => return SelectedWorkloads::of(workload),
            PodMatcher::Selector { selector, same_revision } => (selector, same_revision),
        };
        let mut workloads = self.label_index.get_or_insert_with(|| self.spec.build_label_index()).select(selector);
        workloads.retain(|workload| !same_revision || *workload == owner);
        SelectedWorkloads { workloads, is_per_revision: same_revision }
    }

    fn compile_term(
        &mut self,
        owner: usize,
        members: SelectedWorkloads,
        topology: TopologyKey,
        includes_terminating: bool,
    ) -> TopologyTerm {
        let matches_self = members.workloads.binary_search(&owner).is_ok();
        TopologyTerm { selector: self.intern_selector(members, includes_terminating), topology, matches_self }
    }

    fn intern_selector(&mut self, members: SelectedWorkloads, includes_terminating: bool) -> usize {
        *self.selector_indices.entry((members, includes_terminating)).or_insert_with_key(|(members, _)| {
            let selector = self.selector_counts.len();
            self.selector_counts.push(SelectorCounts::new(includes_terminating, members.is_per_revision));
            for &workload in &members.workloads {
                self.templates[workload].matching_selectors.push(selector);
            }
            selector
        })
    }

    fn intern_topology_key(&mut self, key: &'a str) -> TopologyKey {
        if key == HOSTNAME_LABEL {
            TopologyKey::Hostname
        } else {
            TopologyKey::Label(intern(&mut self.topology_keys, key))
        }
    }
}

/// Returns the index of a value in a list, appending it if it is new.
fn intern<T: PartialEq>(known: &mut Vec<T>, value: T) -> usize {
    known.iter().position(|other| *other == value).unwrap_or_else(|| {
        known.push(value);
        known.len() - 1
    })
}
