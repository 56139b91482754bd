//! The routine changes of a year: node upgrades, node expiry, Spot interruptions and rollouts.

use super::{BASELINE_SCENARIO, MAX_WORKLOADS_ROLLED_OUT, Variant, Year, YearlyIncident, equally_likely};
use scenarios::internal::node_upgrade_setting;
use scenarios::{applications, change_of};
use serde_json::Value;
use sim_eks::plan::{NodeGroup, WorkloadKind};
use sim_study::years::{MINUTES_OF_A_YEAR, Rate};

/// The names of the routine changes whose yearly rates the user can override, besides `rollout`.
pub const ROUTINE_CHANGES: [&str; 3] = [NODE_UPGRADE, "node-expiry", "spot-interruption"];
pub(crate) const NODE_UPGRADE: &str = "node-upgrade";
/// The rollouts at the assumed rate. Those at the user's own rate are `rollout`, which released figures include.
const ASSUMED_ROLLOUT: &str = "assumed-rollout";
/// The upgrade of one self-managed node.
const NODE_DRAIN: &str = "node-drain";

const UPGRADES_A_YEAR: f64 = 3.0;
const UPGRADE_SOURCE: &str = "one for each Kubernetes release, of which there are three a year \
    (kubernetes.io/releases/release). New AMIs in between are not counted";
const ROLLOUTS_A_YEAR: f64 = 52.0;
const ROLLOUT_SOURCE: &str = "assumed: one a week of each Deployment";
/// The yearly interruptions of one Spot Instance, and their range.
const SPOT_INTERRUPTIONS: (f64, [f64; 2]) = (0.6, [0.3, 2.4]);
const SPOT_SOURCE: &str = "5 % of the Spot Instances a month. AWS gives that as the upper bound of its average, and \
    some types exceed 20 % (aws.amazon.com/ec2/spot/instance-advisor). Those of a zone are assumed to go together, and to \
    be replaced by others";
const DRAIN_SOURCE: &str = "each self-managed node in each node upgrade, one at a time";
const EXPIRY_SOURCE: &str = "each node of a NodePool after its expireAfter, assumed to be one at a time";
/// The minutes that are simulated for each node of an upgrade, and the most for one upgrade. Both are assumed to be enough.
const UPGRADE_MINUTES: (f64, f64) = (6.0, 480.0);
const START: &str = "10m";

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
        let upgrade = self.node_upgrade();
        let self_managed = self.drains(NODE_DRAIN, DRAIN_SOURCE, &|group| {
            if is_self_managed(group) { upgrade.rate.a_year() } else { 0.0 }
        });
        // Karpenter drains an expired node without launching its replacement first.
        let expiry = self.drains("node-expiry", EXPIRY_SOURCE, &|group| {
            group.pool.as_ref().map_or(0.0, |pool| MINUTES_OF_A_YEAR * 60.0 / pool.expire_after.as_secs_f64().max(1.0))
        });
        let mut all = vec![upgrade, self_managed, expiry, self.spot_interruption(), self.assumed_rollouts()];
        all.retain(|it| !it.variants.is_empty());
        all
    }

    fn node_upgrade(&self) -> YearlyIncident {
        let minutes = (60.0 + UPGRADE_MINUTES.0 * self.nodes.instances.len() as f64).min(UPGRADE_MINUTES.1);
        let sets = node_upgrade_setting(self.baseline, START).map(|it| vec![it, format!("duration={minutes:.0}m")]);
        let rate = (Rate::known(UPGRADES_A_YEAR), UPGRADE_SOURCE.to_owned());
        self.incident(NODE_UPGRADE, rate, equally_likely("none", 1.0, Vec::from_iter(sets)))
    }

    /// Returns the incident in which one node is drained. `a_year` gives how often that happens to each node of a group.
    fn drains(&self, name: &'static str, source: &str, a_year: &dyn Fn(&NodeGroup) -> f64) -> YearlyIncident {
        let mut variants = Vec::new();
        for (index, group) in self.baseline.cluster.node_groups.iter().enumerate() {
            let events = a_year(group) * self.nodes.instances.iter().filter(|(it, _)| *it == index).count() as f64;
            // Less stands for never.
            if events >= 0.1 {
                let name = Value::from(group.name.as_str());
                let sets = vec![format!(r#"changes=[{{ kind = "node.drain", node_group = {name}, at = "{START}" }}]"#)];
                variants.push(Variant { probability: events, scenario: BASELINE_SCENARIO.to_owned(), sets });
            }
        }
        let total: f64 = variants.iter().map(|it| it.probability).sum();
        variants.iter_mut().for_each(|it| it.probability /= total);
        self.incident(name, (Rate::known(total), source.to_owned()), variants)
    }

    /// The instances of a type in one zone share a capacity pool, so they are interrupted together.
    fn spot_interruption(&self) -> YearlyIncident {
        let has_spot = self.nodes.has_spot();
        let zones = self.baseline.cluster.zones.iter().filter(|zone| zone.in_cluster && has_spot);
        let reclaim =
            |zone: &str| vec![format!(r#"faults=[{{ kind = "spot.reclaim", zone = "{zone}", at = "{START}" }}]"#)];
        let variants = equally_likely("none", 1.0, zones.map(|zone| reclaim(&zone.name)).collect());
        let (rate, ends) = SPOT_INTERRUPTIONS;
        let rate =
            Rate::Between { rate: rate * variants.len() as f64, ends: ends.map(|it| it * variants.len() as f64) };
        self.incident("spot-interruption", (rate, SPOT_SOURCE.to_owned()), variants)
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
