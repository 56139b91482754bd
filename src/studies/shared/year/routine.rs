//! The routine changes of a year: node upgrades, node expiry, Spot interruptions and rollouts.
//!
//! The description of each platform says how often its nodes are replaced, and the engine replaces them.

use super::{BASELINE_SCENARIO, MAX_WORKLOADS_ROLLED_OUT, Variant, Year, YearlyIncident, equally_likely};
use scenarios::catalogue::prices::spot_frequency;
use scenarios::{applications, change_of, node_upgrade_setting};
use serde_json::Value;
use sim_eks::plan::{NodeGroup, WorkloadKind};
use sim_eks::platform::{Replacements, SpotFrequency};
use sim_eks::quantity::show_duration;
use sim_kernel::{SimDuration, SortedMap};
use sim_study::years::Rate;

/// The names of the routine changes whose yearly rates the user can override, besides `rollout`.
pub const ROUTINE_CHANGES: [&str; 3] = [NODE_UPGRADE, NODE_EXPIRY, "spot-interruption"];
pub(crate) const NODE_UPGRADE: &str = "node-upgrade";
pub(crate) const NODE_EXPIRY: &str = "node-expiry";
/// The rollouts at the assumed rate. Those at the user's own rate are `rollout`, which released figures include.
const ASSUMED_ROLLOUT: &str = "assumed-rollout";
/// The upgrade of one self-managed node.
const NODE_DRAIN: &str = "node-drain";

const ROLLOUTS_A_YEAR: f64 = 52.0;
const ROLLOUT_SOURCE: &str = "assumed: one a week of each Deployment";
const DRAIN_SOURCE: &str = "each self-managed node in each node upgrade, one at a time";
/// The minutes that are simulated for each node of an upgrade, and the most for one upgrade. Both are assumed to be enough.
const UPGRADE_MINUTES: (f64, f64) = (6.0, 480.0);
const START: &str = "10m";
const START_TIME: SimDuration = SimDuration::from_mins(10);
/// The time that is simulated after the last node has expired, and the longest period in which they do. Both are assumed.
const EXPIRY_SETTLING: SimDuration = SimDuration::from_mins(25);
const EXPIRY_SPREAD_MAX: SimDuration = SimDuration::from_mins(480);
/// The harm of an expiry depends on how close together the nodes were launched, so this many generations are simulated.
const EXPIRY_GENERATIONS: f64 = 6.0;
/// The highest `karpenter.fleet_age`. A longer `expireAfter` stands for never.
const FLEET_AGE_MAX: SimDuration = SimDuration::from_mins(3650 * 24 * 60);

pub(crate) fn is_routine(name: &str) -> bool {
    name == "rollout" || is_added_routine(name)
}

/// Whether an incident is among [`Year::routine_changes`], and not among [`Year::failures`].
pub(crate) fn is_added_routine(name: &str) -> bool {
    [ASSUMED_ROLLOUT, NODE_DRAIN].contains(&name) || ROUTINE_CHANGES.contains(&name)
}

pub(crate) fn is_self_managed(group: &NodeGroup) -> bool {
    group.pool.is_none() && !group.managed
}

impl Year<'_> {
    /// Returns those that the cluster has.
    pub fn routine_changes(&self) -> Vec<YearlyIncident> {
        let mut all = vec![self.node_upgrade(), self.self_managed_drains()];
        all.retain(|it| !it.variants.is_empty());
        // A NodePool keeps this row even if new AMIs leave its nodes no time to expire.
        all.extend(self.pools().next().map(|_| self.node_expiry()));
        all.extend(
            [self.spot_interruption(), self.assumed_rollouts()].into_iter().filter(|it| !it.variants.is_empty()),
        );
        all
    }

    /// Returns the NodePools that have nodes.
    fn pools(&self) -> impl Iterator<Item = (&NodeGroup, Replacements)> {
        let groups = self.baseline.cluster.node_groups.iter().enumerate();
        let pools = groups.filter(|(index, group)| group.pool.is_some() && self.nodes.count_in(*index) > 0);
        pools.map(|(_, group)| (group, Replacements::of(self.baseline, group)))
    }

    /// Each Kubernetes release replaces all nodes. The AMIs in between replace those of the NodePools that take them.
    fn node_upgrade(&self) -> YearlyIncident {
        let minutes = (60.0 + UPGRADE_MINUTES.0 * self.nodes.instances.len() as f64).min(UPGRADE_MINUTES.1);
        let lasting = |changes: String| vec![changes, format!("duration={minutes:.0}m")];
        let (releases, mut source) = (Replacements::KUBERNETES_RELEASES, Replacements::KUBERNETES_SOURCE.to_owned());
        let mut waves = Vec::from_iter(node_upgrade_setting(self.baseline, START).map(|it| (releases, lasting(it))));
        let (mut changes, mut drifting_nodes) = (Vec::new(), 0);
        for (index, group) in self.baseline.cluster.node_groups.iter().enumerate() {
            if self.nodes.count_in(index) > 0 && Replacements::of(self.baseline, group).upgrades > releases {
                let name = Value::from(group.name.as_str());
                changes.push(format!(r#"{{ kind = "node_pool.new_ami", node_pool = {name}, at = "{START}" }}"#));
                drifting_nodes += self.nodes.count_in(index);
            }
        }
        if !changes.is_empty() {
            source += &format!(", and {}", Replacements::AMI_SOURCE);
            let has_others =
                drifting_nodes < self.nodes.instances.len() || !self.baseline.cluster.fargate_profiles.is_empty();
            if !has_others {
                waves.clear();
            }
            let rate = Replacements::AMI_RELEASES - if has_others { releases } else { 0.0 };
            waves.push((rate, lasting(format!("changes=[{}]", changes.join(", ")))));
        }
        self.incident_of_waves(NODE_UPGRADE, source, waves)
    }

    /// The nodes start just short of their `expireAfter`, and `karpenter.fleet_spread` says how far apart they reach it.
    fn node_expiry(&self) -> YearlyIncident {
        let spread = self.baseline.parameters.karpenter.fleet_spread.min(EXPIRY_SPREAD_MAX);
        let mut by_lifetime: SortedMap<SimDuration, f64> = SortedMap::new();
        for (group, replacements) in self.pools() {
            let lifetime = group.pool.as_ref().map(|pool| pool.expire_after);
            if let Some(lifetime) = lifetime.filter(|it| *it <= FLEET_AGE_MAX) {
                let rate = by_lifetime.entry(lifetime).or_default();
                *rate = rate.max(replacements.expiries);
            }
        }
        let mut waves = Vec::new();
        for (lifetime, rate) in by_lifetime {
            let (seconds, generations) =
                (lifetime.as_secs_f64(), if self.has_mean_durations { 1.0 } else { EXPIRY_GENERATIONS });
            let generations = generations.min((FLEET_AGE_MAX.as_secs_f64() / seconds).floor());
            for generation in 1..=generations as u32 {
                let age_s = (f64::from(generation) * seconds - START_TIME.as_secs_f64()).max(0.0).floor();
                let sets = vec![
                    format!("karpenter.fleet_age={age_s}s"),
                    format!("karpenter.fleet_spread={}", show_duration(spread)),
                    format!("duration={}", show_duration(START_TIME + spread + EXPIRY_SETTLING)),
                ];
                waves.push((rate / generations, sets));
            }
        }
        self.incident_of_waves(NODE_EXPIRY, Replacements::EXPIRY_SOURCE.to_owned(), waves)
    }

    fn self_managed_drains(&self) -> YearlyIncident {
        let upgrades = self.custom_rate(NODE_UPGRADE).map_or(Replacements::KUBERNETES_RELEASES, |it| it.a_year());
        let mut waves = Vec::new();
        for (index, group) in self.baseline.cluster.node_groups.iter().enumerate().filter(|it| is_self_managed(it.1)) {
            let name = Value::from(group.name.as_str());
            let sets = vec![format!(r#"changes=[{{ kind = "node.drain", node_group = {name}, at = "{START}" }}]"#)];
            waves.push((upgrades * self.nodes.count_in(index) as f64, sets));
        }
        self.incident_of_waves(NODE_DRAIN, DRAIN_SOURCE.to_owned(), waves)
    }

    /// Returns the incident whose variants are `waves`, each with its yearly rate and its settings. If none has a rate,
    /// they share that of the user.
    fn incident_of_waves(&self, name: &'static str, source: String, waves: Vec<(f64, Vec<String>)>) -> YearlyIncident {
        let total: f64 = waves.iter().map(|it| it.0).fold(0.0, |a, b| a + b);
        let (count, mut variants) = (waves.len() as f64, Vec::new());
        for (rate, sets) in waves.into_iter().filter(|it| it.0 > 0.0 || total == 0.0) {
            let probability = if total > 0.0 { rate / total } else { 1.0 / count };
            variants.push(Variant { probability, scenario: BASELINE_SCENARIO.to_owned(), sets });
        }
        self.incident(name, (Rate::known(total), source), variants)
    }

    /// The instances of a type in one zone share a capacity pool, so they are interrupted together.
    fn spot_interruption(&self) -> YearlyIncident {
        let cluster = &self.baseline.cluster;
        let types = self.nodes.instances.iter().filter_map(|(_, spot_type)| spot_type.as_ref());
        let frequencies = Vec::from_iter(types.map(|name| spot_frequency(name, &cluster.region)));
        let zones = cluster.zones.iter().filter(|zone| zone.in_cluster && !frequencies.is_empty());
        let reclaim =
            |zone: &str| vec![format!(r#"faults=[{{ kind = "spot.reclaim", zone = "{zone}", at = "{START}" }}]"#)];
        let variants = equally_likely("none", 1.0, zones.map(|zone| reclaim(&zone.name)).collect());
        let mean =
            |of: fn(&SpotFrequency) -> f64| frequencies.iter().map(of).sum::<f64>() / frequencies.len().max(1) as f64;
        let (monthly, zone_months) = (mean(|it| it.monthly), 12.0 * variants.len() as f64);
        let ends = [mean(|it| it.ends[0]), mean(|it| it.ends[1])].map(|it| it * zone_months);
        let source = format!(
            "{:.1} % of the Spot Instances a month, from {}. Those of a zone are assumed to go together, and to be replaced by others",
            100.0 * monthly,
            SpotFrequency::SOURCE
        );
        self.incident("spot-interruption", (Rate::Between { rate: monthly * zone_months, ends }, source), variants)
    }

    /// Many Deployments roll out in groups, so that none is left out.
    fn assumed_rollouts(&self) -> YearlyIncident {
        let deployments = applications(self.baseline).filter(|it| it.control.kind == WorkloadKind::Deployment);
        let deployments = deployments.filter(|_| self.custom_rate("rollout").is_none());
        let changes = Vec::from_iter(deployments.map(|it| change_of(it, None)));
        let together = changes.len().div_ceil(MAX_WORKLOADS_ROLLED_OUT).max(1);
        let sets = changes.chunks(together).map(|group| vec![format!("changes=[{}]", group.join(", "))]);
        let variants = equally_likely("none", 1.0, sets.collect());
        let source = match together {
            1 => ROLLOUT_SOURCE.to_owned(),
            _ => format!("{ROLLOUT_SOURCE}, in groups of {together}"),
        };
        self.incident(ASSUMED_ROLLOUT, (Rate::known(ROLLOUTS_A_YEAR * variants.len() as f64), source), variants)
    }
}
