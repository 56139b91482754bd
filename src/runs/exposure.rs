//! Finds the drawn placements in which a failure exposes a service, and chooses the runs that cover them.
//!
//! A service is *at risk* if the failure takes its last pod, its quorum or its primary. The same loss can be harmless in one
//! zone and fatal in another, so each kind of zone is a risk of its own. A service with stated traffic is also exposed where
//! it loses the most pods, because the rest may be overloaded.

use super::placement::Placement;
use sim_eks::Model;
use sim_eks::plan::ZoneId;
use sim_eks::spec::{ServiceGraph, ServingPod};
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use sim_study::{FAILING_FRACTION_MAX, chance_at_most};

/// One placement in this many counts as the most exposed to overload. That is well below the 1 in 10 of a limit.
const MOST_EXPOSED_ONE_IN: usize = 20;
/// Half of the pods, in thousandths.
const HALF: usize = 500;

/// A replication, and the index of one of the failures that are tried in each, such as that of a zone.
pub(crate) type RunId = (u32, usize);

/// What sets a failed zone apart from the others.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct ZoneKind {
    has_nat_gateway: bool,
    has_more_nodes: bool,
}

/// What one failure takes in one placement.
#[derive(Default)]
pub(crate) struct Loss {
    zone: ZoneKind,
    /// The services at risk, each with whether it loses most of its pods.
    at_risk: Vec<(usize, bool)>,
    /// The share of its pods that each service with stated traffic loses, in thousandths.
    lost_shares: Vec<(usize, usize)>,
}

/// One way in which a service is exposed.
pub(crate) struct Risk {
    /// The index in the service graph.
    pub service: usize,
    exposure: Exposure,
    /// The runs that have it, in ascending order.
    pub runs: Vec<RunId>,
}

#[derive(Clone, Copy)]
enum Exposure {
    /// With whether most pods are lost. A store survives the loss of its primary, but not that of all its members.
    AtRisk(ZoneKind, bool),
    /// The service loses at least this many thousandths of its pods.
    Loses(usize),
}

impl Loss {
    /// Returns the loss of all pods and primaries in `zones`, and of the other pods that `is_lost` selects.
    pub fn of(
        placement: &Placement,
        (model, graph): (&Model, &ServiceGraph),
        zones: &[ZoneId],
        is_lost: &dyn Fn(&ServingPod) -> bool,
    ) -> Loss {
        let is_lost = |pod: &ServingPod| zones.contains(&pod.zone) || is_lost(pod);
        let mut loss = Loss { zone: ZoneKind::of(zones, placement, model), ..Loss::default() };
        for (index, service) in graph.services().iter().enumerate().filter(|(_, it)| it.is_judged) {
            let primary =
                service.is_dependency.then(|| placement.primary_zones[service.members[0] - model.workload_count()]);
            let pods = placement.pods.pods_needed_by(service);
            let lost_share = 1_000 * pods.iter().filter(|pod| is_lost(pod)).count() / pods.len().max(1);
            if primary.flatten().is_some_and(|zone| zones.contains(&zone))
                || placement.pods.puts_at_risk(service, &is_lost)
            {
                loss.at_risk.push((index, lost_share > HALF));
            }
            if model.traffic.servers.iter().any(|server| service.members.contains(&server.deployment)) {
                loss.lost_shares.push((index, lost_share));
            }
        }
        loss
    }

    /// Returns a loss that puts these services at risk.
    pub fn of_services(at_risk: Vec<usize>) -> Loss {
        Loss { at_risk: at_risk.into_iter().map(|service| (service, true)).collect(), ..Loss::default() }
    }
}

impl ZoneKind {
    fn of(zones: &[ZoneId], placement: &Placement, model: &Model) -> ZoneKind {
        let counts = &placement.instances_by_zone;
        let (all, in_use) = (counts.iter().sum::<u32>(), counts.iter().filter(|count| **count > 0).count() as u32);
        ZoneKind {
            has_nat_gateway: model.cluster.network.nat_gateways.iter().any(|it| zones.contains(&it.zone)),
            has_more_nodes: zones.iter().any(|zone| counts[zone.index()] * in_use > all),
        }
    }
}

impl Risk {
    /// Returns the risks in `losses`, which has the losses of each replication.
    pub fn all(losses: &[Vec<Loss>]) -> Vec<Risk> {
        let (mut at_risk, mut worst_shares) = (SortedSet::new(), SortedMap::<usize, Vec<usize>>::new());
        for (replication, of_replication) in losses.iter().enumerate() {
            for loss in of_replication {
                at_risk.extend(loss.at_risk.iter().map(|(service, is_most)| (*service, loss.zone, *is_most)));
                for &(service, share) in &loss.lost_shares {
                    let worst = &mut worst_shares.entry(service).or_insert_with(|| vec![0; losses.len()])[replication];
                    *worst = share.max(*worst);
                }
            }
        }
        let mut exposures = Vec::from_iter(
            at_risk.into_iter().map(|(service, zone, is_most)| (service, Exposure::AtRisk(zone, is_most))),
        );
        for (service, mut shares) in worst_shares {
            shares.compact_sort();
            let share = shares[shares.len() - 1 - shares.len() / MOST_EXPOSED_ONE_IN];
            exposures.extend((share > shares[0]).then_some((service, Exposure::Loses(share))));
        }
        let mut risks = Vec::new();
        for (service, exposure) in exposures {
            let mut risk = Risk { service, exposure, runs: Vec::new() };
            (0..).zip(losses).for_each(|(replication, losses)| risk.add_runs(replication, losses));
            risks.push(risk);
        }
        risks
    }

    /// Adds those runs of the next replication that have the risk.
    pub fn add_runs(&mut self, replication: u32, losses: &[Loss]) {
        for (failure, loss) in losses.iter().enumerate() {
            let has_risk = match self.exposure {
                Exposure::AtRisk(zone, is_most) => loss.zone == zone && loss.at_risk.contains(&(self.service, is_most)),
                Exposure::Loses(least) => loss.lost_shares.iter().any(|it| it.0 == self.service && it.1 >= least),
            };
            self.runs.extend(has_risk.then_some((replication, failure)));
        }
    }

    /// Returns whether the service can go down, or loses most of its pods. No verdict is MET until that was simulated.
    pub fn is_severe(&self) -> bool {
        !matches!(self.exposure, Exposure::Loses(..=HALF))
    }

    pub fn is_covered(&self, is_simulated: &dyn Fn(RunId) -> bool) -> bool {
        self.runs.iter().any(|run| is_simulated(*run))
    }
}

/// Returns the replications that have any of `risks`.
pub(crate) fn exposed_replications<'r>(risks: impl IntoIterator<Item = &'r Risk>) -> SortedSet<u32> {
    risks.into_iter().flat_map(|risk| &risk.runs).map(|(replication, _)| *replication).collect()
}

/// Returns whether harm in `exposed` of `drawn` placements is surely rarer than a limit allows.
pub(crate) fn is_rare(exposed: usize, drawn: u32) -> bool {
    exposed == 0 || chance_at_most(exposed as u32, drawn) <= FAILING_FRACTION_MAX
}

/// Returns the run that covers most of the risks that no simulated run has, or `None` if those cannot change a verdict.
/// `risks` are those of `drawn` placements.
pub(crate) fn next_run(risks: &[Risk], drawn: u32, is_simulated: &dyn Fn(RunId) -> bool) -> Option<RunId> {
    let (mut open, mut rare) = (Vec::from_iter(risks.iter().filter(|risk| !risk.is_covered(is_simulated))), Vec::new());
    // A rare risk counts only together with others.
    rare.extend(open.extract_if(.., |risk| matches!(risk.exposure, Exposure::AtRisk(..))));
    if !is_rare(exposed_replications(rare.iter().copied()).len(), drawn) {
        open.extend(rare);
    }
    let mut worth = SortedMap::<RunId, (usize, usize)>::new();
    for risk in open {
        for run in &risk.runs {
            let (severe, other) = worth.entry(*run).or_default();
            *if risk.is_severe() { severe } else { other } += risk.runs.len();
        }
    }
    worth.into_iter().min_by_key(|(_, worth)| std::cmp::Reverse(*worth)).map(|(run, _)| run)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the risks of 72 placements, of which those in `exposed` put service 0 at risk.
    fn risks(exposed: &[u32]) -> Vec<Risk> {
        let loss = |replication| vec![Loss::of_services(Vec::from_iter(exposed.contains(&replication).then_some(0)))];
        Risk::all(&Vec::from_iter((0..72).map(loss)))
    }

    #[test]
    fn risk_without_a_run_gets_one_unless_it_is_rare() {
        let first_two = |(replication, _): RunId| replication < 2;
        assert_eq!(next_run(&risks(&[30, 40, 50]), 72, &first_two), Some((30, 0)));
        assert_eq!(next_run(&risks(&[1, 40, 50]), 72, &first_two), None);
        assert_eq!(next_run(&risks(&[30]), 72, &first_two), None);
    }

    #[test]
    fn harmless_failover_does_not_cover_the_loss_of_all_members() {
        let loss = |replication| vec![Loss { at_risk: vec![(0, replication % 9 == 8)], ..Loss::default() }];
        let risks = Risk::all(&Vec::from_iter((0..72).map(loss)));
        assert_eq!(next_run(&risks, 72, &|(replication, _)| replication < 2), Some((8, 0)));
    }

    #[test]
    fn service_with_traffic_is_exposed_where_it_loses_most_pods() {
        let loss = |replication| {
            vec![Loss { lost_shares: vec![(0, if replication % 5 == 4 { 667 } else { 333 })], ..Loss::default() }]
        };
        let risks = Risk::all(&Vec::from_iter((0..72).map(loss)));
        assert_eq!(next_run(&risks, 72, &|(replication, _)| replication < 2), Some((4, 0)));
        assert!(risks[0].is_severe());
    }
}
