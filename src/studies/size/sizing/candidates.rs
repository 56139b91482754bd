//! Builds the candidate cluster configurations that `ekssim size` tests, based on the user's input files.

use super::{CAPACITY, CAPACITY_WITH_LAUNCHES, SizingError, SizingOptions, question_of};
use crate::studies::shared::completeness::Completeness;
use crate::studies::shared::missing_requests::{ASSUMED_REQUESTS, AssumedRequests, MissingRequests};
use crate::studies::shared::settings::node_group_setting;
use crate::studies::shared::{Growth, Source};
use crate::studies::size::capacity_check::CapacityCheck;
use crate::studies::size::config_edits::{ConfigEdits, GroupSize, NodeGroupDefinitions, ResizePlan};
use crate::studies::size::groups::{EquallySizedGroups, format_instance_types, is_autoscaled};
use crate::studies::size::ip_addresses::changes_to_lower_pod_limits;
use crate::studies::size::kept_nodes::KeptNodes;
use crate::studies::size::node_pools::{BUFFER_PERCENTAGES, NodePoolSizer};
use crate::studies::size::other_types::OtherType;
use crate::studies::size::rejection_reason::format_name_list;
use crate::studies::size::search::{FargateOption, SizeCandidate, SizeSearch};
use crate::studies::size::size_sequence::{NodeCounts, SizeConstraints, SizeSequence, has_zone_failure};
use crate::studies::size::{groups, other_types, usage_objectives};
use scenarios::measured;
use sim_eks::quantity::counted;
use sim_eks::{Model, Plan};
use sim_kernel::CompactSort;
use sim_study::Objective;
use std::sync::Arc;

/// The approximate number of cluster sizes to test for each instance type, unless `--nodes` lists the sizes.
const SIZES_PER_TYPE: usize = 60;
/// The approximate maximum number of candidates over all instance types and settings, unless `--nodes` lists the sizes.
const CANDIDATES_MAX: usize = 600;

/// Builds the candidate cluster configurations from the user's input and options.
#[derive(Clone)]
pub(super) struct CandidateBuilder<'m> {
    pub source: Source<'m>,
    pub scenario: &'m str,
    pub options: &'m SizingOptions,
    pub base_model: &'m Model,
    /// The indices of the node groups and NodePools that are being sized.
    pub sized_groups: Vec<usize>,
    pub group_definitions: &'m NodeGroupDefinitions,
    /// The objectives that each candidate must meet in addition to the scenario's.
    pub added_objectives: Vec<Objective>,
    /// The `--set` argument that makes every candidate run at the peak load measured in the real cluster. It is `None`
    /// if the input has no measurements, or if the user has set `measured_load`.
    pub peak_load_setting: Option<String>,
    pub rejects_service_outages: bool,
    pub completeness: Completeness,
    pub allows_smaller_cluster: bool,
    /// The requests to give to pods that have none.
    pub assumed_requests: Option<AssumedRequests>,
}

/// A group of candidates that have the same instance type and the same settings, and differ only in size.
struct CandidateFamily<'f> {
    index: usize,
    instance_type: Option<&'f str>,
    settings: &'f [(String, String)],
}

/// The ways in which a candidate prepares for extra load without a higher node count: higher node group maximums,
/// higher NodePool limits, a capacity buffer, or a `maxPods` that lets the scheduler use the IP addresses of all nodes.
#[derive(Clone, Default)]
struct HeadroomOption {
    name: Option<String>,
    raises_max_size: bool,
    changes: ConfigEdits,
}

/// Returns the display name of a size, such as `6 × m5.large` or `13 nodes in 5 node groups`. `sets` holds the node
/// groups that are being sized, and `types` lists the instance types that their nodes use.
fn size_display_name(model: &Model, sets: &[EquallySizedGroups], types: &[String]) -> String {
    let all = &model.cluster.node_groups;
    let used: Vec<_> = sets.iter().flatten().map(|index| &all[*index]).filter(|group| group.desired > 0).collect();
    let nodes: u32 = used.iter().map(|group| group.desired).sum();
    let is_even = |set: &EquallySizedGroups| set.iter().all(|index| all[*index].desired == all[set[0]].desired);
    match (sets, types, &used[..]) {
        ([], ..) if all.is_empty() => "Fargate".to_owned(),
        ([], ..) => "the current NodePools".to_owned(),
        ([set], [name], [first, _, ..]) if is_even(set) => format!("{nodes} × {name} ({} per zone)", first.desired),
        (_, [name], [group]) if all.len() > 1 => format!("{nodes} × {name} in {}", group.name),
        (_, [name], [] | [_]) => format!("{nodes} × {name}"),
        (_, [name], _) => format!("{nodes} × {name} in {} node groups", used.len()),
        _ => format!("{} in {} node groups", counted(nodes as usize, "node"), used.len()),
    }
}

impl CandidateFamily<'_> {
    fn set_arguments(&self) -> Vec<String> {
        self.settings.iter().map(|(path, value)| format!("{path}={value}")).collect()
    }
}

impl CandidateBuilder<'_> {
    /// Builds a search that only chooses a size, and compares it with nothing.
    pub(super) fn build_search(&self) -> Result<SizeSearch, SizingError> {
        Ok(SizeSearch {
            title: self.base_model.title.clone(),
            candidates: self.build_all()?,
            notes: Vec::new(),
            hpa_capped_workloads: Vec::new(),
            doubts: Vec::new(),
            kept_nodes: Vec::new(),
            confined_workloads: Vec::new(),
            question: question_of(self.scenario),
            needs_spare_nodes: [CAPACITY, CAPACITY_WITH_LAUNCHES].contains(&self.scenario),
            has_growth: self.options.growth != Growth::default(),
            rejects_avoidable_outages: self.rejects_service_outages,
            fargate: None,
            missing_requests: None,
            request_range: None,
            assumed_replicas: Vec::new(),
            completeness: self.completeness,
            has_smaller_candidates: self.allows_smaller_cluster,
            has_explicit_node_counts: !self.options.nodes.is_empty(),
            current_model: None,
            node_group_definitions: None,
        })
    }

    /// Builds one search for each of [`ASSUMED_REQUESTS`]. They find what the pods need, so they may shrink the cluster.
    pub(super) fn build_request_range(&self) -> Result<Box<[SizeSearch; 2]>, SizingError> {
        let [low, high] = ASSUMED_REQUESTS.map(|requests| {
            CandidateBuilder { assumed_requests: Some(requests), allows_smaller_cluster: true, ..self.clone() }
                .build_search()
        });
        Ok(Box::new([low?, high?]))
    }

    fn build_all(&self) -> Result<Vec<SizeCandidate>, SizingError> {
        let SizingOptions { types, alternatives, .. } = self.options;
        let types: Vec<Option<&str>> =
            if types.is_empty() { vec![None] } else { types.iter().map(|it| Some(&**it)).collect() };
        let alternatives = if alternatives.is_empty() { &[Vec::new()][..] } else { alternatives };
        let sizes = (CANDIDATES_MAX / (types.len() * alternatives.len())).clamp(2, SIZES_PER_TYPE);
        let pairs = types.iter().flat_map(|instance_type| alternatives.iter().map(move |it| (*instance_type, it)));
        let mut candidates = Vec::new();
        for (number, (instance_type, settings)) in pairs.enumerate() {
            candidates.extend(self.build_family(&CandidateFamily { index: number, instance_type, settings }, sizes)?);
        }
        let metrics = |candidate: &SizeCandidate| {
            candidate.model.objectives.iter().map(|it| it.measure.clone()).collect::<Vec<_>>()
        };
        match candidates.iter().find(|other| metrics(other) != metrics(&candidates[0])) {
            Some(other) => Err(SizingError::Question(format!(
                "{}: its objectives use different metrics than those of {}",
                other.name, candidates[0].name
            ))),
            None => Ok(candidates),
        }
    }

    fn build_family(&self, family: &CandidateFamily<'_>, max_sizes: usize) -> Result<Vec<SizeCandidate>, SizingError> {
        let groups = &self.base_model.cluster.node_groups;
        let sized = self.sized_groups.iter().map(|index| &groups[*index]).filter(|group| group.pool.is_none());
        let instance_type_settings = sized.filter_map(|group| {
            let new = family.instance_type.filter(|new| *new != format_instance_types(group))?;
            Some(node_group_setting(group, "instance_type", new))
        });
        let instance_type_settings: Vec<String> = instance_type_settings.collect();
        let model = self.load_model(
            &[instance_type_settings.clone(), family.set_arguments(), Vec::from_iter(self.peak_load_setting.clone())]
                .concat(),
        )?;
        if model.cluster.node_groups.iter().map(|group| &group.name).ne(groups.iter().map(|group| &group.name)) {
            return Err(SizingError::Question(format!(
                "{}: a setting of size must not add or remove node groups",
                family.set_arguments().join(", ")
            )));
        }
        let demand = CapacityCheck::of(&model);
        let sets = groups::partition_into_equally_sized_groups(&model, &demand.capacity, &self.sized_groups);
        let sequence = SizeSequence::new(&demand, &sets, &self.constraints(&model, &sets));
        let headroom_options = self.spare_capacity_options(&demand);
        let mut sizes: Vec<Option<NodeCounts>> = match &self.options.nodes[..] {
            _ if sets.is_empty() => Vec::new(),
            [] => sequence.sample_sizes((max_sizes / headroom_options.len()).max(2)).into_iter().map(Some).collect(),
            node_counts => sequence.sizes_for_node_counts(node_counts).into_iter().map(Some).collect(),
        };
        if self.options.nodes.is_empty()
            && instance_type_settings.is_empty()
            && sequence.autoscaler_keeps_configured_size()
        {
            sizes.insert(0, None);
        }
        let mut candidates: Vec<SizeCandidate> = Vec::new();
        for size in &sizes {
            for headroom in &headroom_options {
                let groups = size.as_ref().map(|size| self.group_sizes(family, &sets, &sequence, size, headroom));
                let mut resize =
                    ResizePlan { groups: groups.unwrap_or_default(), other_edits: headroom.changes.clone() };
                resize.other_edits.extend(&ConfigEdits::from_set_arguments(family.set_arguments()));
                resize.other_edits.sets.extend(self.peak_load_setting.clone());
                let changes = self.group_definitions.edits_for(&resize, |_| 0);
                if candidates.iter().all(|candidate| candidate.changes.sets != changes.sets) {
                    candidates.push(self.build_candidate(family, &sets, headroom, resize, changes)?);
                }
            }
        }
        Ok(candidates)
    }

    /// Returns the rules that keep more nodes of some group than the pods of `model` need.
    pub(super) fn binding_rules(&self, model: &Model) -> Vec<KeptNodes> {
        let demand = CapacityCheck::of(model);
        let sets = groups::partition_into_equally_sized_groups(model, &demand.capacity, &self.sized_groups);
        let mut constraints = self.constraints(model, &sets);
        let mut rules = std::mem::take(&mut constraints.kept_nodes);
        if !rules.is_empty() {
            let needed = SizeSequence::new(&demand, &sets, &constraints).size_for_pods().clone();
            let is_binding = |rule: &KeptNodes| rule.floor.iter().zip(&needed).any(|(kept, needed)| kept > needed);
            rules.retain(|rule| rule.is_assumed || !self.options.nodes.is_empty() || is_binding(rule));
        }
        rules
    }

    /// Returns the other instance type on which the most expensive node groups would cost least.
    pub(super) fn cheapest_other_type(&self, model: &Model) -> Option<OtherType> {
        let (demand, groups) = (CapacityCheck::of(model), &model.cluster.node_groups);
        let is_open = self.options.types.is_empty() && self.options.nodes.is_empty() && self.allows_smaller_cluster;
        (is_open && groups.iter().all(|group| group.pool.is_none())).then_some(())?;
        let sets = groups::partition_into_equally_sized_groups(model, &demand.capacity, &self.sized_groups);
        let price = |set: &EquallySizedGroups| -> f64 {
            set.iter().map(|at| f64::from(groups[*at].desired) * model.price_of(groups[*at].preferred())).sum()
        };
        let set = sets.iter().max_by(|a, b| price(a).total_cmp(&price(b)))?;
        let own_settings =
            self.options.alternatives.iter().take(1).flatten().map(|(path, value)| format!("{path}={value}"));
        let named = set.iter().filter(|_| sets.len() > 1).map(|at| format!("--group {} ", groups[*at].name));
        let named = String::from_iter(named);
        let pack = |name: &'static str| {
            let types = set.iter().map(|at| node_group_setting(&groups[*at], "instance_type", name));
            let settings = types.chain(own_settings.clone()).chain(self.peak_load_setting.clone());
            let other = self.load_model(&Vec::from_iter(settings)).ok()?;
            let other_demand = CapacityCheck::of(&other);
            (other_demand.workloads_that_fit_no_node() == demand.workloads_that_fit_no_node()).then_some(())?;
            let size =
                SizeSequence::new(&other_demand, &sets, &self.constraints(&other, &sets)).size_for_pods().clone();
            let (nodes, usd_an_hour) =
                (set.iter().map(|at| size[*at]).sum(), other_types::hourly_price(&other, size.into_iter()));
            (nodes > 0).then(|| OtherType { name, nodes, usd_an_hour, flags: format!("{named}--types {name}") })
        };
        other_types::shortlist(&demand, set)
            .into_iter()
            .filter_map(pack)
            .min_by(|a, b| a.usd_an_hour.total_cmp(&b.usd_an_hour))
    }

    fn constraints(&self, model: &Model, sets: &[EquallySizedGroups]) -> SizeConstraints {
        let growth = &self.options.growth;
        let growth = growth.single.iter().map(|(_, factor)| *factor).chain(growth.all).fold(1.0, f64::max);
        // Compute how many nodes of the new instance type provide at least the current CPU and memory of each group.
        let floor = self.base_model.cluster.node_groups.iter().zip(&model.cluster.node_groups).map(|(current, new)| {
            let [old, new] = [current, new].map(|group| group.preferred().allocatable);
            let nodes = |old: u64, new: u64| (u64::from(current.desired) * old).div_ceil(new.max(1)) as u32;
            nodes(old.milli_cpu, new.milli_cpu).max(nodes(old.memory_mib, new.memory_mib))
        });
        let today = Vec::from_iter(floor);
        SizeConstraints {
            kept_nodes: KeptNodes::of(model, sets, &today),
            min_nodes: (!self.allows_smaller_cluster).then_some(today),
            requires_zone_spread: self.rejects_service_outages && has_zone_failure(model),
            growth_factor: growth,
        }
    }

    /// Returns the spare capacity options to test with each size. The first option changes nothing. The next
    /// lowers `maxPods` if the nodes lack IP addresses. The next also raises node group maximums and NodePool limits.
    /// These cost nothing. The remaining options also add capacity buffers.
    fn spare_capacity_options(&self, demand: &CapacityCheck<'_>) -> Vec<HeadroomOption> {
        let mut headroom_options = vec![HeadroomOption::default()];
        let is_valid = |sets: &[String]| self.source.model_variation(self.scenario, sets).is_ok();
        let mut changes = changes_to_lower_pod_limits(demand.model, &self.sized_groups, is_valid);
        if !changes.sets.is_empty() {
            let name = Some("a lower maxPods".to_owned());
            headroom_options.push(HeadroomOption { name, raises_max_size: false, changes: changes.clone() });
        }
        let pools = NodePoolSizer::new(demand, &self.sized_groups);
        let limits = pools.changes_to_raise_limits(&self.source, self.scenario);
        let name = if limits.sets.is_empty() { "a higher maximum" } else { "higher limits" };
        changes.extend(&limits);
        let raised = HeadroomOption { name: Some(name.to_owned()), raises_max_size: true, changes };
        headroom_options.push(raised.clone());
        for (percent, buffer) in
            BUFFER_PERCENTAGES.into_iter().filter_map(|percent| Some((percent, pools.changes_to_add_buffers(percent)?)))
        {
            let mut headroom =
                HeadroomOption { name: Some(format!("a capacity buffer of {percent} %")), ..raised.clone() };
            headroom.changes.extend(&buffer);
            headroom_options.push(headroom);
        }
        headroom_options
    }

    fn group_sizes(
        &self,
        family: &CandidateFamily<'_>,
        sets: &[EquallySizedGroups],
        sequence: &SizeSequence<'_>,
        size: &NodeCounts,
        headroom: &HeadroomOption,
    ) -> Vec<GroupSize> {
        let size_of = |&index: &usize| {
            let group = &self.base_model.cluster.node_groups[index];
            let is_raised = headroom.raises_max_size && is_autoscaled(self.base_model, group);
            GroupSize {
                group_index: index,
                nodes: size[index],
                has_headroom: size[index] > sequence.smallest_fitting_size[index],
                required_max_size: if is_raised { sequence.size_for_peak_load[index] } else { 0 },
                instance_type: family.instance_type.map(str::to_owned),
            }
        };
        sets.iter().flatten().map(size_of).collect()
    }

    fn build_candidate(
        &self,
        family: &CandidateFamily<'_>,
        sets: &[EquallySizedGroups],
        headroom: &HeadroomOption,
        resize: ResizePlan,
        changes: ConfigEdits,
    ) -> Result<SizeCandidate, SizingError> {
        let model = self.load_model(&changes.sets)?;
        let sized: Vec<usize> = sets.iter().flatten().copied().collect();
        let groups = || sized.iter().map(|index| &model.cluster.node_groups[*index]);
        let nodes: u32 = groups().map(|group| group.desired).sum();
        let mut types: Vec<String> =
            groups().filter(|group| group.desired > 0 || nodes == 0).map(format_instance_types).collect();
        types.compact_sort();
        types.dedup();
        let instance_type = types.join("/");
        let mut name = size_display_name(&model, sets, &types);
        name.extend(headroom.name.iter().map(|headroom| format!(" with {headroom}")));
        name.extend(family.set_arguments().iter().map(|set| format!(", {set}")));
        let size_settings =
            [("nodes".to_owned(), nodes.to_string()), ("instance_type".to_owned(), instance_type.clone())];
        Ok(SizeCandidate {
            name,
            settings: size_settings.into_iter().chain(family.settings.iter().cloned()).collect(),
            nodes,
            instance_type,
            changes,
            resize,
            model: Arc::new(model),
            family_id: family.index,
            sized_groups: sized,
        })
    }

    pub(super) fn build_fargate_option(&self) -> FargateOption {
        let obstacles = scenarios::scenario::architecture::fargate::fargate_obstacles(self.base_model);
        if !obstacles.is_empty() {
            return FargateOption::Impossible(format!("it does not support {}", format_name_list(&obstacles)));
        }
        if !self.completeness.is_complete() {
            return FargateOption::Impossible("its price follows the pods, and not all of them were read".to_owned());
        }
        if MissingRequests::of_manifests(self.base_model).is_some_and(|missing| missing.makes_sizing_unreliable()) {
            return FargateOption::Impossible(
                "it gives only 0.25 vCPU and 0.5 GB to a pod without requests".to_owned(),
            );
        }
        let mut sets: Vec<String> =
            ["architecture=fargate".to_owned()].into_iter().chain(self.peak_load_setting.clone()).collect();
        // Fargate must run the same pods as the nodes.
        if let [only] = &self.options.alternatives[..] {
            sets.extend(
                only.iter()
                    .filter(|(path, _)| path.ends_with(".replicas"))
                    .map(|(path, value)| format!("{path}={value}")),
            );
        }
        let Ok(model) = self.load_model(&sets) else {
            let reason =
                "a profile for all pods needs private subnets, and the cluster or the scenario does not allow one";
            return FargateOption::Impossible(reason.to_owned());
        };
        let lines = vec!["add a Fargate profile for all namespaces, and remove the nodes".to_owned()];
        let mut settings =
            vec![("nodes".to_owned(), "0".to_owned()), ("instance_type".to_owned(), "Fargate".to_owned())];
        let paths = self.options.alternatives.iter().take(1).flatten();
        settings.extend(paths.map(|(path, _)| (path.clone(), String::new())));
        FargateOption::Candidate(Box::new(SizeCandidate {
            name: "Fargate".to_owned(),
            settings,
            nodes: 0,
            instance_type: "Fargate".to_owned(),
            changes: ConfigEdits { sets, display_lines: lines },
            resize: ResizePlan::default(),
            model: Arc::new(model),
            family_id: 0,
            sized_groups: Vec::new(),
        }))
    }

    fn load_model(&self, sets: &[String]) -> Result<Model, SizingError> {
        let mut model = self.source.model_variation(self.scenario, sets)?;
        if let Some(requests) = self.assumed_requests {
            requests.apply(&mut model);
        }
        self.options.growth.apply_to_model(&mut model)?;
        measured::update_warnings(&mut model);
        model.plan.objectives.extend(self.added_objectives.iter().cloned());
        Ok(model)
    }

    pub(super) fn result_notes(&self, grown: &Plan) -> Vec<String> {
        let [current, after] = [&self.base_model.plan, grown]
            .map(|plan| plan.deployments.iter().map(|workload| u64::from(workload.replicas)).sum::<u64>());
        let groups = &self.base_model.cluster.node_groups;
        let names: Vec<&str> = self.sized_groups.iter().map(|index| &*groups[*index].name).collect();
        let verb = if names.len() == 1 { "is" } else { "are" };
        let notes = [
            (current != after).then(|| format!("The workloads grow from {current} to {after} pods.")),
            (self.options.growth != Growth::default())
                .then(|| "With growth, the assumptions behind the verdict are not tested.".to_owned()),
            (names.len() < groups.len())
                .then(|| format!("Only {} {verb} sized. Costs are for the whole cluster.", format_name_list(&names))),
            usage_objectives::added_objectives_note(&self.added_objectives),
        ];
        notes.into_iter().flatten().collect()
    }
}
