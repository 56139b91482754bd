//! Where one kind of load breaks one tier, what fails there, and how sure that is.

use super::{HORIZON, Load, LoadKind};
use crate::studies::shared::limits::limit::{Kind, Limit};
use crate::studies::shared::limits::replay::{Overload, Replay};
use crate::studies::shared::limits::tiers::TierReach;
use reports::Cell;
use serde_json::{Value, json};
use sim_eks::plan::WorkloadCall;

pub(super) struct BreakingPoint<'p> {
    pub load: &'p Load,
    pub tier: &'p TierReach,
    /// `None` if nothing breaks within the horizon.
    pub limit: Option<&'p Limit>,
    /// How the highest replay failed; `None` if the point comes from arithmetic.
    pub overload: Option<Overload>,
    /// The replays below the first one that failed.
    pub served: &'p [Replay],
    /// The highest load that is served, rounded down to two digits.
    pub amount: f64,
}

impl<'p> BreakingPoint<'p> {
    pub fn of(load: &'p Load, tier: &'p TierReach) -> Self {
        let limit = tier.limits.first().filter(|limit| limit.breaks_at.is_some());
        let served = &tier.replays[..tier.replays.iter().take_while(|replay| replay.keeps_up()).count()];
        let overload = tier.replays.last().and_then(|replay| replay.overload);
        let amount = load.amount(match overload {
            Some(_) => served.last().map_or(0.0, |replay| replay.growth),
            None => tier.certain_reach().min(HORIZON),
        });
        let step = libm::pow(10.0, libm::log10(amount.max(1.0)).floor() - 1.0);
        BreakingPoint {
            load,
            tier,
            limit,
            overload,
            served,
            amount: ((amount / step).floor() * step * 10.0).round() / 10.0,
        }
    }

    /// Returns what fails above the point: its name in `result.json`, and its description.
    pub fn failure(&self) -> (Option<&'static str>, &str) {
        match self.overload {
            Some(Overload::Rejected) => (Some("rejected"), "requests get 429"),
            Some(Overload::Unserved) => (Some("unserved"), "requests queue faster than they are served"),
            Some(Overload::Slow) => (Some("slow"), "the p99 exceeds its SLO"),
            Some(Overload::OutOfMemory) => (Some("out_of_memory"), "API servers are OOM-killed"),
            None => (None, self.limit.map_or("nothing", |limit| &limit.today.effect)),
        }
    }

    pub fn assumption(&self) -> Option<&'static str> {
        let Some(limit) = self.limit else { return Some("the API servers' size") };
        match limit.today.kind {
            Kind::PodCreation | Kind::PodScheduling => (!limit.is_known()).then_some("the rate limit"),
            Kind::EtcdSize => Some("the size of objects and revisions"),
            Kind::EtcdThroughput => Some("etcd's cores and disks"),
            Kind::ApiMemory => Some("the API servers' memory"),
            _ => Some("the API servers' cores"),
        }
    }

    /// Returns the p99 of the requests that make up the load. Those of nodes are their Lease updates.
    pub fn latency<'r>(&self, replay: &'r Replay) -> Option<&'r Cell> {
        let call = if self.load.kind == LoadKind::Lists { WorkloadCall::List } else { WorkloadCall::Update };
        replay.verbs.iter().find(|verb| verb.call == call).map(|verb| &verb.p99)
    }

    /// Returns the `--set` values with which `run` gives the scenario this load on this tier.
    fn settings(&self) -> Vec<String> {
        let mut settings = vec![format!("control_plane.tier={}", self.tier.tier)];
        for requests in self.load.model_on(self.tier.tier).objects.api_load.requests.iter().filter(|it| it.watchers > 0)
        {
            settings.push(format!("clients.0.requests.0.watchers={}", requests.watchers));
        }
        settings.push(match self.load.kind {
            LoadKind::PodCreation => format!("workload.churn={}/s", 2.0 * self.amount),
            LoadKind::Lists | LoadKind::Writes => format!("clients.0.requests.0.rate={}/s", self.amount),
            LoadKind::Nodes => format!("nodes={}", self.amount),
        });
        settings
    }

    pub fn to_json(&self) -> Value {
        json!({
            "scenario": self.load.model.scenario,
            "tier": self.tier.tier.to_string(),
            "load": self.limit.map(|_| self.amount),
            "limit": self.limit.map(|limit| limit.today.kind.name()),
            "assumes": self.assumption(),
            "simulated": self.overload.is_some(),
            "failure": self.failure().0,
            "set": self.overload.map(|_| self.settings()),
        })
    }
}
