//! The clients of one flow: their settings, retry budget and pending time-outs.

use std::collections::VecDeque;

use sim_kernel::{SimDuration, SimTime};

use super::pool::Connection;
use super::service::Handler;
use super::upstream::Upstream;
use crate::facts::Symptom;
use crate::ids::{BalancerId, GroupId, ServiceId, TryId};
use crate::layout::{Algorithm, BalancerKind, Call, Client, Connections, Entry, Layout, Load, Source};
use crate::topology::CallOptions;

#[derive(Clone, Debug)]
pub struct Sender {
    pub client: Client,
    pub service: ServiceId,
    pub handler: Handler,
    pub front: Option<Front>,
    /// For a call that its pods balance themselves, or that a proxy makes.
    pub upstream: Option<Box<Upstream>>,
    /// Whether its clients are the pods of a Service, rather than those of a source.
    pub is_call: bool,
    /// Whether its failure fails the request that made the call.
    pub required: bool,
    /// Whether it is a source whose clients send without waiting for answers.
    pub is_open_loop: bool,
    /// The pool of connections of a source's first client; the others follow. Those of calls belong to the pods.
    pub first_pool: u32,
    /// The client's time-out or the balancer's idle time-out, whichever is shorter, and what the client sees then.
    pub timeout: (SimDuration, Symptom),
    /// A connection is not reused once it has been idle for this long, or is this old.
    pub idle_limit: SimDuration,
    pub age_limit: SimDuration,
    /// Tries that may time out, with their keys, in the order of their deadlines. Many have ended already.
    pub deadlines: VecDeque<(TryId, u64)>,
    /// Whether a wake-up is scheduled for the first deadline or earlier.
    pub is_watching: bool,
    /// Whether its tries go in bulk: not if routing depends on the order of answers, nor in crowded pools.
    pub books_ahead: bool,
    tokens: f64,
}

/// The load balancer in front of a flow's Service.
#[derive(Clone, Copy, Debug)]
pub struct Front {
    pub balancer: BalancerId,
    pub group: GroupId,
    pub kind: BalancerKind,
    pub idle_timeout: SimDuration,
    /// Whether its choice of target depends on which requests have ended.
    pub counts_outstanding: bool,
    /// Whether its own capacity is limited.
    pub has_limit: bool,
}

impl Sender {
    pub fn of_call(call: &Call, options: &CallOptions, handlers: &[Handler]) -> Self {
        let (upstream, mut client) = (Upstream::new(options), call.client);
        if let Some(upstream) = &upstream {
            client.timeout = client.timeout.min(upstream.round_timeout().unwrap_or(SimDuration::MAX));
            client.budget = upstream.application().map_or(client.budget, |application| application.budget);
        }
        Self { is_call: true, required: call.required, upstream, ..Self::new(client, call.to, None, handlers) }
    }

    pub fn of_source(layout: &Layout, source: &Source, handlers: &[Handler], first_pool: u32) -> Self {
        let (service, front) = match source.entry {
            Entry::ClusterIp(service) => (service, None),
            Entry::Balancer(id) => {
                let group = &layout.groups[id.index()];
                let balancer = &layout.balancers[group.balancer.index()];
                let front = Front {
                    balancer: group.balancer,
                    group: id,
                    kind: balancer.kind,
                    idle_timeout: balancer.idle_timeout,
                    counts_outstanding: group.algorithm == Algorithm::LeastOutstanding,
                    has_limit: balancer.capacity.is_some(),
                };
                (group.service, Some(front))
            }
        };
        let is_open_loop = matches!(source.load, Load::Open { .. });
        Self { is_open_loop, first_pool, ..Self::new(source.client, service, front, handlers) }
    }

    fn new(client: Client, service: ServiceId, front: Option<Front>, handlers: &[Handler]) -> Self {
        let timeout = match front.filter(|front| front.idle_timeout < client.timeout) {
            Some(front) if front.kind.routes_requests() => (front.idle_timeout, Symptom::Http504),
            Some(front) => (front.idle_timeout, Symptom::Reset),
            None => (client.timeout, Symptom::Timeout),
        };
        let idle_limit = match client.connections {
            Connections::Pooled { idle_max: 0, .. } => SimDuration::ZERO,
            Connections::Pooled { idle_timeout, .. } => idle_timeout,
            _ => SimDuration::MAX,
        };
        let tokens = client.budget.map_or(0.0, |budget| budget.burst);
        Self {
            client,
            service,
            handler: handlers[service.index()].clone(),
            front,
            upstream: None,
            is_call: false,
            required: true,
            is_open_loop: false,
            first_pool: 0,
            timeout,
            idle_limit: front.map_or(idle_limit, |front| front.idle_timeout.min(idle_limit)),
            age_limit: client.connection_age_max.unwrap_or(SimDuration::MAX),
            deadlines: VecDeque::new(),
            is_watching: false,
            books_ahead: front.is_none_or(|front| !front.counts_outstanding),
            tokens,
        }
    }

    /// Whether a layer 7 balancer ends the clients' connections, and has its own to the targets.
    #[inline]
    pub fn is_proxied(&self) -> bool {
        self.front.is_some_and(|front| front.kind.routes_requests())
    }

    #[inline]
    pub fn is_pooled(&self) -> bool {
        matches!(self.client.connections, Connections::Pooled { .. })
    }

    #[inline]
    pub fn counts_outstanding(&self) -> bool {
        self.front.is_some_and(|front| front.counts_outstanding)
    }

    /// Whether a connection has been idle for too long, or is too old, for the client to use it.
    #[inline(always)]
    pub fn has_expired(&self, now: SimTime, kept: &Connection) -> bool {
        now - kept.idle_since >= self.idle_limit || now - kept.opened >= self.age_limit
    }

    /// What the client sees when the connection to the pod is refused or reset.
    pub fn sees(&self, symptom: Symptom) -> Symptom {
        if self.is_proxied() { Symptom::Http502 } else { symptom }
    }

    /// Credits the retry budget with one request.
    #[inline]
    pub fn earn(&mut self) {
        if let Some(budget) = self.client.budget {
            self.tokens = (self.tokens + budget.per_request).min(budget.burst);
        }
    }

    /// Pays for a retry, if the budget allows it.
    pub fn spend(&mut self) -> bool {
        let can_pay = self.tokens >= 1.0;
        self.tokens -= f64::from(can_pay);
        can_pay || self.client.budget.is_none()
    }
}
