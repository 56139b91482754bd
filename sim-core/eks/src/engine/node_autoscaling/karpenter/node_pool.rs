//! The instance types and zones that each NodePool can launch, and the NodePool's resource limits.

use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::engine::node_autoscaling::karpenter::option_set::{AmountIndex, OptionSet, partition, set_of};
use crate::engine::scheduler::framework::{EmptyNode, NodeRequirements, Placement, TotalRequests};
use crate::ids::{GroupId, OfferingId};
use crate::model::Model;
use crate::objects::ZONE_LABEL;
use crate::plan::{Offering, TaintEffect, ZoneId};
use sim_kernel::{SortedMap, SortedSet};
use std::borrow::Cow;
use std::sync::OnceLock;

/// The label keys for which the simulation ignores `minValues`. For these keys, upstream counts every zone and capacity
/// type that an instance type offers, even those that a pod's constraints exclude. Adding pods to a NodeClaim therefore
/// does not lower the count.
const KEYS_EXEMPT_FROM_MIN_VALUES: [&str; 2] = [ZONE_LABEL, "karpenter.sh/capacity-type"];

/// The limit of a resource that a NodePool does not limit.
const UNLIMITED: u64 = u64::MAX;

/// One way to launch a node: a combination of instance type, capacity type and zone.
#[derive(Clone, Debug)]
pub(super) struct LaunchOption {
    pub(super) offering: OfferingId,
    pub(super) zone: ZoneId,
    /// The node as the scheduler would see it after launch, with only DaemonSet pods.
    pub(super) empty_node: EmptyNode,
    size: InstanceSize,
    pub(super) usd_per_hour: f64,
    pub(super) is_spot: bool,
    /// A number that identifies the instance type within the NodePool.
    pub(super) instance_type_id: u32,
}

/// A requirement's `minValues`: the minimum number of distinct values of a label among a NodeClaim's launch options.
#[derive(Clone, Debug)]
pub(super) struct MinValues {
    pub(super) min: u32,
    /// The label's value for each launch option of the NodePool. Each distinct value is represented by a number.
    pub(super) label_value_by_option: Vec<Option<u32>>,
}

/// A NodePool, like upstream's `NodeClaimTemplate`.
#[derive(Debug)]
pub(super) struct NodePool {
    pub(super) group: GroupId,
    /// The launch options, cheapest first. Options that differ only in their zone are adjacent.
    pub(super) launch_options: Vec<LaunchOption>,
    /// Whether the NodePool can launch a node in a topology domain, indexed by topology key and then by domain.
    /// Offerings that are currently unavailable count too.
    pub(super) topology_domains: Vec<Vec<bool>>,
    pub(super) min_values: Vec<MinValues>,
    pub(super) has_prefer_no_schedule_taint: bool,
    /// Whether the NodePool has a fixed number of nodes. A static NodePool launches no nodes for pending pods.
    pub(super) is_static: bool,
    limits: InstanceSize,
    pub(super) spot_options: OptionSet,
    /// The options whose type is neither bare metal nor accelerated.
    pub(super) ordinary_options: OptionSet,
    pub(super) options_by_zone: Vec<OptionSet>,
    /// The options, indexed by topology key and then by domain.
    pub(super) options_by_domain: Vec<Vec<OptionSet>>,
    /// The options, indexed by [`LaunchOption::instance_type_id`].
    pub(super) options_by_instance_type: Vec<Vec<usize>>,
    instance_type_ids: SortedMap<String, u32>,
    /// One option for each distinct set of labels that pods refer to.
    distinct_options: Vec<usize>,
    /// The free amount of each resource that pods request. Like `sizes`, it is built on first use, because many
    /// NodePools never get a pod.
    free_amounts: OnceLock<Vec<AmountIndex>>,
    /// Each amount of the options' sizes.
    sizes: OnceLock<[AmountIndex; 4]>,
}

impl NodePool {
    /// Builds a NodePool. `prices` is indexed by offering.
    pub(super) fn new(view: ClusterView<'_>, group: GroupId, prices: &[f64]) -> NodePool {
        let (model, placement) = (view.model, view.scheduler.cache());
        let (config, first) = (&model.cluster.node_groups[group.index()], model.cluster.first_offering(group.index()));
        // A NodePool that is not Ready launches nothing and adds no topology domains (`Provisioner.NewScheduler`).
        let offerings = if model.pool_cannot_launch(group) { &[][..] } else { &config.offerings };
        let mut types = StringInterner::default();
        let options = launch_options(placement, first, offerings, &config.zones, prices, &mut types);
        let position = |option: &LaunchOption| option.offering.index() - first.index();
        let is_ordinary: Vec<bool> = offerings.iter().map(|offering| !is_metal_or_accelerated(offering)).collect();
        let mut by_type = vec![Vec::new(); types.0.len()];
        let (mut classes, mut distinct_options) = (SortedSet::new(), Vec::new());
        for (index, option) in options.iter().enumerate() {
            by_type[option.instance_type_id as usize].push(index);
            if classes.insert(option.empty_node.class()) {
                distinct_options.push(index);
            }
        }
        let by_domain: Vec<Vec<OptionSet>> = (placement.domains_per_topology_key().enumerate())
            .map(|(key, count)| partition(&options, count, |it| placement.domain_of_new_node(key, &it.empty_node)))
            .collect();
        let settings = model.pool_settings(group);
        let min_values = settings.into_iter().flat_map(|settings| &settings.min_values);
        let min_values = min_values.filter(|(key, _)| !KEYS_EXEMPT_FROM_MIN_VALUES.contains(&key.as_str()));
        NodePool {
            group,
            min_values: min_values.map(|(key, min)| MinValues::new(model, &options, key, *min)).collect(),
            topology_domains: by_domain.iter().map(|sets| sets.iter().map(|set| !set.is_clear()).collect()).collect(),
            has_prefer_no_schedule_taint: config
                .taints
                .iter()
                .any(|taint| taint.effect == TaintEffect::PreferNoSchedule),
            is_static: model.static_pool_size(group).is_some(),
            limits: limits_of(view, group),
            spot_options: set_of(&options, |option| option.is_spot),
            ordinary_options: set_of(&options, |option| is_ordinary[position(option)]),
            options_by_zone: partition(&options, model.cluster.zones.len(), |option| Some(option.zone.index())),
            options_by_domain: by_domain,
            options_by_instance_type: by_type,
            instance_type_ids: types.0.into_iter().map(|(name, id)| (name.into_owned(), id)).collect(),
            distinct_options,
            free_amounts: OnceLock::new(),
            sizes: OnceLock::new(),
            launch_options: options,
        }
    }

    pub(super) fn no_options(&self) -> OptionSet {
        OptionSet::with_capacity(self.launch_options.len())
    }

    pub(super) fn all_options(&self) -> OptionSet {
        let mut options = self.no_options();
        options.insert_range(..);
        options
    }

    pub(super) fn options_of_instance_type(&self, name: &str) -> &[usize] {
        self.instance_type_ids.get(name).map_or(&[], |id| &self.options_by_instance_type[*id as usize])
    }

    /// Returns the options whose labels and taints meet a pod's requirements, or `None` if there are none.
    pub(super) fn options_meeting(&self, placement: &Placement, requirements: NodeRequirements) -> Option<OptionSet> {
        let meets = |option: &LaunchOption| placement.new_node_meets_requirements(requirements, &option.empty_node);
        let has_any = self.distinct_options.iter().any(|option| meets(&self.launch_options[*option]));
        has_any.then(|| set_of(&self.launch_options, meets))
    }

    /// Keeps the options whose new node has the resources for `requests`.
    pub(super) fn retain_fitting(&self, options: &mut OptionSet, requests: &TotalRequests) {
        let Some(first) = self.launch_options.first() else { return };
        let free_amounts = self.free_amounts.get_or_init(|| {
            let resources = 0..first.empty_node.resource_count();
            resources.map(|resource| self.index_by(&|option| option.empty_node.free_amount(resource))).collect()
        });
        for (resource, amount) in requests.amounts() {
            options.intersect_with(free_amounts[resource].at_least(amount));
        }
    }

    /// Keeps the options that can be added to the NodePool's `usage` without exceeding its limits.
    pub(super) fn retain_within_limits(&self, options: &mut OptionSet, usage: InstanceSize) {
        for (resource, limit) in self.limited_resources() {
            match limit.checked_sub(usage.amounts()[resource]) {
                Some(left) => {
                    let too_much = i64::try_from(left + 1).unwrap_or(i64::MAX);
                    options.difference_with(self.sizes()[resource].at_least(too_much));
                }
                None => options.clear(),
            }
        }
    }

    /// Returns the largest amount among `options` of each resource that has a limit, and zero for the others.
    pub(super) fn largest_limited_size(&self, options: &OptionSet) -> InstanceSize {
        let mut largest = [0; 4];
        for (resource, _) in self.limited_resources() {
            largest[resource] = self.sizes()[resource].max_among(options).unwrap_or(0) as u64;
        }
        InstanceSize::from_amounts(largest)
    }

    /// Returns the resources that have a limit, as indices into [`InstanceSize::amounts`], each with its limit.
    fn limited_resources(&self) -> impl Iterator<Item = (usize, u64)> {
        self.limits.amounts().into_iter().enumerate().filter(|(_, limit)| *limit != UNLIMITED)
    }

    fn sizes(&self) -> &[AmountIndex; 4] {
        let index = |resource: usize| self.index_by(&|option| option.size.amounts()[resource] as i64);
        self.sizes.get_or_init(|| std::array::from_fn(index))
    }

    fn index_by(&self, amount_of: &dyn Fn(&LaunchOption) -> i64) -> AmountIndex {
        AmountIndex::new(&self.launch_options.iter().map(amount_of).collect::<Vec<_>>())
    }
}

impl MinValues {
    fn new(model: &Model, options: &[LaunchOption], key: &str, min: u32) -> Self {
        let mut numbers = StringInterner::default();
        let auto_mode_key = key.replace("karpenter.k8s.aws/", "eks.amazonaws.com/");
        let key = if model.has_auto_mode() { auto_mode_key.as_str() } else { key };
        let value =
            |option: &LaunchOption| Some(numbers.intern(model.new_node_label(option.offering, option.zone, key)?));
        MinValues { min, label_value_by_option: options.iter().map(value).collect() }
    }

    /// Returns one of the launch options in `options` for each distinct value of the label. Returns at most `limit`
    /// options.
    pub(super) fn options_with_distinct_values(&self, options: impl Iterator<Item = usize>, limit: u32) -> Vec<usize> {
        let mut found: Vec<usize> = Vec::new();
        for option in options {
            if found.len() >= limit as usize {
                break;
            }
            let value = self.label_value_by_option[option];
            if value.is_some() && found.iter().all(|other| self.label_value_by_option[*other] != value) {
                found.push(option);
            }
        }
        found
    }
}

/// Returns a NodePool's `limits`, with [`UNLIMITED`] for each resource that has none.
fn limits_of(view: ClusterView<'_>, group: GroupId) -> InstanceSize {
    let settings = view.model.pool_settings(group);
    InstanceSize {
        vcpus: view.node_pool(group).and_then(|pool| pool.cpu_limit).unwrap_or(UNLIMITED),
        memory_mib: settings.and_then(|settings| settings.memory_limit_mib).unwrap_or(UNLIMITED),
        gpus: settings.and_then(|settings| settings.gpu_limit).unwrap_or(UNLIMITED),
        nodes: settings.and_then(|settings| settings.node_limit).unwrap_or(UNLIMITED),
    }
}

/// Returns the launch options of `offerings`, whose IDs begin with `first`, cheapest first.
fn launch_options<'a>(
    placement: &Placement,
    first: OfferingId,
    offerings: &'a [Offering],
    zones: &[ZoneId],
    prices: &[f64],
    types: &mut StringInterner<'a>,
) -> Vec<LaunchOption> {
    let mut offerings: Vec<(OfferingId, &Offering)> = (first.0..).map(OfferingId).zip(offerings).collect();
    offerings.sort_by(|(a, _), (b, _)| prices[a.index()].total_cmp(&prices[b.index()]));
    let mut options = Vec::with_capacity(offerings.len() * zones.len());
    for (id, offering) in offerings {
        let (instance_type, size) = (types.intern(offering.instance_type.as_str().into()), InstanceSize::of(offering));
        options.extend(zones.iter().map(|&zone| LaunchOption {
            offering: id,
            zone,
            empty_node: placement.empty_new_node(id, offering, zone),
            size,
            usd_per_hour: prices[id.index()],
            is_spot: offering.spot,
            instance_type_id: instance_type,
        }));
    }
    options
}

/// Returns whether a type is bare metal, or has GPUs, Inferentia, Trainium or Gaudi chips.
/// Source: aws/karpenter-provider-aws pkg/providers/instance/filter/filter.go, `ExoticInstanceTypeFilter`.
fn is_metal_or_accelerated(offering: &Offering) -> bool {
    let name = offering.instance_type.as_str();
    offering.gpus > 0
        || name.contains("metal")
        || ["inf", "trn", "dl1", "g4ad"].iter().any(|family| name.starts_with(family))
}

/// Assigns consecutive numbers to distinct strings, in the order of their first appearance.
#[derive(Default)]
struct StringInterner<'a>(SortedMap<Cow<'a, str>, u32>);

impl<'a> StringInterner<'a> {
    fn intern(&mut self, text: Cow<'a, str>) -> u32 {
        let next = self.0.len() as u32;
        *self.0.entry(text).or_insert(next)
    }
}
