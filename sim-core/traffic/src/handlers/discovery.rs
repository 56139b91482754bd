//! How the calling pods that balance their own calls learn of endpoints.

use std::sync::Arc;

use sim_kernel::{Law, Purpose, RunKey, SimDuration, SimTime};

use crate::components::host_list::HostList;
use crate::components::upstream::Upstream;
use crate::ids::{FlowId, PodId, ServerId, ServiceId};
use crate::traffic::Traffic;

const SALT: Purpose = Purpose::new("traffic/list-order");
const LAG: Purpose = Purpose::new("traffic/list-lag");
const RESOLUTION: Purpose = Purpose::new("traffic/list-resolution");

/// A longer lag counts as this long, so that it cannot outrun the clock.
const LAG_MAX: SimDuration = SimDuration::from_secs(365 * 86_400);

impl Traffic {
    /// Stops or resumes the updates of a pod's watched lists of endpoints, as when its control plane is down or out of
    /// reach. A list that is resumed catches up after its lag. Unknown pods are ignored.
    pub fn freeze_endpoints(&mut self, now: SimTime, pod: PodId, frozen: bool) {
        self.stop_aggregating(now);
        let Some(&caller) = self.pods.get(&pod) else { return };
        for flow in self.flows_of(caller) {
            let sender = &mut self.senders[flow];
            let Some(upstream) = sender.upstream.as_deref_mut().filter(|one| !one.resolves_by_dns()) else { continue };
            let Upstream { balancing: Some(balancing), lists, .. } = upstream else { continue };
            let Some(Some(list)) = lists.get_mut(caller.index()) else { continue };
            if frozen {
                list.freeze(now);
            } else if std::mem::take(&mut list.is_frozen) {
                let newest = self.services[sender.service.index()].endpoints.newest();
                list.schedule_update(now, now + lag(self.run, &balancing.lag, list, now), Arc::clone(newest));
            }
        }
    }

    /// The flows of a pod's calls.
    fn flows_of(&self, caller: ServerId) -> std::ops::Range<usize> {
        let handler = &self.handlers[self.servers[caller.index()].service.index()];
        handler.first_flow.index()..handler.first_flow.index() + usize::from(handler.calls)
    }

    /// A new pod starts from the present endpoints.
    pub(super) fn add_lists(&mut self, caller: ServerId) {
        for flow in self.flows_of(caller) {
            let sender = &mut self.senders[flow];
            let Some(upstream) = sender.upstream.as_deref_mut().filter(|one| one.balancing.is_some()) else { continue };
            let salt = self.run.draw(SALT, caller.0.into(), flow as u64).next_u64();
            let newest = Arc::clone(self.services[sender.service.index()].endpoints.newest());
            upstream.lists.resize(caller.index(), None);
            upstream.lists.push(Some(Box::new(HostList::new(self.servers[caller.index()].zone, salt, newest))));
        }
    }

    /// A pod's process has ended, temporarily or permanently.
    pub(super) fn restart_lists(&mut self, caller: ServerId, is_gone: bool) {
        for flow in self.flows_of(caller) {
            let Some(upstream) = self.senders[flow].upstream.as_deref_mut() else { continue };
            let Some(list) = upstream.list(caller.0) else { continue };
            list.restart(&mut self.peers, &mut self.pools);
            if is_gone {
                upstream.lists[caller.index()] = None;
            }
        }
    }

    /// Sends a Service's newest endpoints to its callers' lists; without their lag if the cluster `is_settled`.
    pub(crate) fn announce_endpoints(&mut self, now: SimTime, service: ServiceId, is_settled: bool) {
        let newest = self.services[service.index()].endpoints.newest();
        let callers = self.senders.iter_mut().filter(|sender| sender.service == service);
        for upstream in callers.filter_map(|sender| sender.upstream.as_deref_mut()) {
            let Upstream { balancing: Some(balancing), lists, .. } = upstream else { continue };
            for list in lists.iter_mut().flatten().filter(|list| is_settled || !list.is_frozen) {
                let due = if is_settled { now } else { now + lag(self.run, &balancing.lag, list, now) };
                list.schedule_update(now, due, Arc::clone(newest));
            }
        }
    }

    /// Brings a caller's list up to date.
    #[inline(never)]
    pub(super) fn refresh_list(&mut self, now: SimTime, flow: FlowId, caller: u32) {
        let Some(upstream) = self.senders[flow.index()].upstream.as_deref_mut() else { return };
        let Upstream { balancing: Some(balancing), lists, .. } = upstream else { return };
        let Some(Some(list)) = lists.get_mut(caller as usize) else { return };
        if now < list.valid_until {
            return;
        }
        let mut draw = self.run.draw(RESOLUTION, list.salt, now.as_nanos());
        let resolve = || {
            self.look_ups += 1;
            let is_answered = (0..self.layout.network.dns_attempts).any(|_| !draw.chance(self.dns_loss));
            is_answered && !draw.chance(self.dns_errors)
        };
        list.refresh(now, balancing, (&mut self.peers, &mut self.pools), resolve);
    }
}

/// The writes of one second share a lag, or a burst of them would arrive with the least of many draws.
fn lag(run: RunKey, law: &Law, list: &HostList, written: SimTime) -> SimDuration {
    law.duration(&mut run.draw(LAG, list.salt, written.as_nanos() / 1_000_000_000)).min(LAG_MAX)
}
