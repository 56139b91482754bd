//! Faults of what the cluster depends on, and of single nodes and pods.
//!
//! ```text
//! begins -> strikes the nodes or pods that are drawn -> lasts: other journeys ask whether it is in their way -> ends
//! ```

mod nodes;
mod pods;

use crate::cause::Cause;
use crate::event::Future;
use crate::plan::{AwsService, Disturbance, ZoneId};
use crate::record::Weight;
use crate::world::{Lasting, World};
use sim_kernel::{Purpose, SimDuration, SimTime};
use std::collections::BTreeSet;

const LOT: Purpose = Purpose::new("disturbance/lot");

impl World {
    pub(crate) fn disturbance_begins(&mut self, now: SimTime, step: u32, what: Disturbance, future: &mut Future) {
        let text = || what.describe(&self.plan);
        let cause = self.probes.timeline.note(now, Weight::Turn, None, "fault/begins", u64::from(step), text);
        let mut lasting = Lasting { step, what, since: now, cause, nodes: Vec::new(), pods: BTreeSet::new() };
        match what {
            Disturbance::Termination(choice) | Disturbance::KubeletStop(choice) => {
                self.strike_nodes(now, choice, &mut lasting, future)
            }
            Disturbance::PodKill(choice) | Disturbance::ContainerKill(choice) | Disturbance::CrashLoop(choice) => {
                self.strike_pods(now, choice, &mut lasting, future);
            }
            // Callers that do not reach a service name the latest turn of the network as the cause.
            Disturbance::UpstreamDnsLoss | Disturbance::AwsOutage(_) => self.network.vpc_story = cause,
            _ => {}
        }
        if !what.is_momentary() {
            self.faults.disturbances.push(lasting);
        }
    }

    pub(crate) fn disturbance_ends(&mut self, now: SimTime, step: u32, future: &mut Future) {
        let Some(at) = self.faults.disturbances.iter().position(|lasting| lasting.step == step) else { return };
        let Lasting { what, cause, nodes, .. } = self.faults.disturbances.remove(at);
        let text = || format!("the fault ends: {}", what.describe(&self.plan));
        let cause = self.probes.timeline.note(now, Weight::Turn, cause, "fault/ends", u64::from(step), text);
        self.kubelets_resume(now, &nodes, cause, future);
    }

    /// What the lasting disturbances add to a time, all together.
    pub(crate) fn added_delay(&self, of: impl Fn(Disturbance) -> Option<SimDuration>) -> SimDuration {
        self.faults
            .disturbances
            .iter()
            .filter_map(|lasting| of(lasting.what))
            .fold(SimDuration::ZERO, |sum, by| sum + by)
    }

    /// Why EBS moves no volume of a zone, if it does not: it is stuck, or the CSI driver's calls to EC2 fail.
    pub(crate) fn volumes_are_stuck(&self, zone: Option<ZoneId>) -> Option<Cause> {
        let stuck = self.faults.lasting(&[Disturbance::StuckVolumes(None), Disturbance::StuckVolumes(zone)]);
        stuck.or_else(|| self.outage_of(AwsService::Ec2)).map(|lasting| lasting.cause)
    }

    /// A share of some candidates, at least one, drawn by their entities. Says so if there is none.
    fn drawn<T>(&mut self, now: SimTime, step: u32, mut candidates: Vec<(u64, T)>, share: f64) -> Vec<T> {
        if candidates.is_empty() {
            self.no_target(now, step, "fault finds nothing running to strike: nothing happens");
        }
        candidates.sort_by_cached_key(|(entity, _)| self.key.draw(LOT, *entity, u64::from(step)).next_u64());
        candidates.truncate(((candidates.len() as f64 * share).round() as usize).max(1));
        candidates.into_iter().map(|(_, candidate)| candidate).collect()
    }
}
