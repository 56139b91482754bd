//! The traffic of one run: its flows, the settings of its servers and load balancers, and its episodes of failures.

use super::overload::Pressure;
use crate::diagnosis::metrics::of_workload;
use crate::diagnosis::{Cause, Part, Stage, Subject, faults};
use sim_eks::Model;
use sim_eks::plan::Change;
use sim_eks::plan::traffic::{Call, ClientPolicy, LoadBalancer, Server, Traffic};
use sim_eks::record::{
    DetailedRecord, EventKind, Fact, FailedRequests, FailureCause, FlowRecord, RunPhase, ServerLoad, ServerState,
    senders,
};
use sim_kernel::{Law, SimDuration, SimTime};
use std::borrow::Cow;

/// The times at which the first and the last of some requests were sent.
pub(super) type Span = (SimTime, SimTime);

pub(super) struct Context<'r> {
    pub model: &'r Model,
    pub record: &'r DetailedRecord,
    /// The plan's traffic with its dependencies.
    pub traffic: Cow<'r, Traffic>,
    /// The sources, then the calls.
    pub flows: Vec<Flow>,
    /// The plan's load balancers, with the defaults filled in.
    pub balancers: Vec<Balancer<'r>>,
    /// The failures of all flows.
    pub episodes: Vec<Episode<'r>>,
    /// By server: the servers behind it, if it is a shared Service.
    members: Vec<Vec<usize>>,
}

/// A source or a call.
pub(super) struct Flow {
    /// The beginning of its metrics' names.
    pub sender: String,
    /// The server that it sends to.
    pub to: usize,
    /// For a call, the calling server and its position among the calls of that.
    pub caller: Option<(usize, usize)>,
}

pub(super) struct Balancer<'r> {
    pub planned: &'r LoadBalancer,
    pub check_interval: SimDuration,
    pub unhealthy_threshold: u32,
    /// From the death of a target until it gets no new requests, at most.
    pub detection: SimDuration,
    /// From the deletion of a pod until it gets no new requests, at most.
    pub deregistration: SimDuration,
    pub deregistration_delay: Option<SimDuration>,
    pub idle_timeout: SimDuration,
    pub cross_zone: bool,
}

/// Requests that failed in the same way and under the same circumstances.
#[derive(Clone, Copy)]
pub(super) struct Episode<'r> {
    /// All failures of this kind.
    pub failed: &'r FailedRequests,
    pub flow: usize,
    pub count: u64,
    pub first: SimTime,
    pub last: SimTime,
    pub phase: Option<RunPhase>,
    pub state: ServerState,
    pub load: ServerLoad,
}

impl<'r> Context<'r> {
    pub fn new(model: &'r Model, record: &'r DetailedRecord) -> Self {
        let traffic = model.full_traffic();
        let of_sources = traffic.sources.iter().map(|source| (source.server, None));
        let of_calls = traffic.servers.iter().enumerate().flat_map(|(caller, server)| {
            server.calls.iter().enumerate().map(move |(position, call)| (call.to, Some((caller, position))))
        });
        let ends = of_sources.chain(of_calls);
        let flows = senders(&traffic).zip(ends).map(|(sender, (to, caller))| Flow { sender, to, caller }).collect();
        let (balancers, members) = (balancers(model), model.service_members());
        let context = Context { model, record, traffic, flows, balancers, episodes: Vec::new(), members };
        Context { episodes: context.read_episodes(), ..context }
    }

    /// A record of an earlier version has one episode for each kind of failure.
    fn read_episodes(&self) -> Vec<Episode<'r>> {
        let wholes: Vec<_> = self.record.record.failed_requests.iter().map(|failed| self.whole(failed)).collect();
        let recorded = &self.record.details.requests.episodes;
        if recorded.is_empty() {
            return wholes.into_iter().flatten().collect();
        }
        let split = recorded.iter().filter_map(|episode| {
            let whole = (*wholes.get(episode.failure)?)?;
            let (count, first, last, phase) = (episode.count, episode.first, episode.last, episode.phase);
            let (state, load) = (episode.server.unwrap_or(whole.state), episode.load);
            Some(Episode { count, first, last, phase, state, load, ..whole })
        });
        split.collect()
    }

    /// All failures of one kind as an episode.
    fn whole(&self, failed: &'r FailedRequests) -> Option<Episode<'r>> {
        self.traffic.servers.get(failed.at)?;
        let flow = self.flows.iter().position(|flow| flow.sender == failed.sender)?;
        let (count, first, last) = (failed.count, failed.first, failed.last);
        let mut state = self.planned_state(failed.at);
        if matches!(failed.cause, FailureCause::NoTarget | FailureCause::NoEndpoint) {
            (state.ready, state.answering) = (0, 0);
        }
        Some(Episode { failed, flow, count, first, last, phase: None, state, load: ServerLoad::default() })
    }

    /// The state of a server whose planned replicas all serve.
    pub fn planned_state(&self, server: usize) -> ServerState {
        let workload = self.traffic.servers.get(server).and_then(|of| self.model.deployments.get(of.deployment));
        let (replicas, mut state) = (workload.map_or(0, |of| of.replicas), ServerState::default());
        (state.desired, state.ready, state.answering) = (replicas, replicas, replicas);
        state
    }

    /// The flows that the metrics beginning with `whose` count.
    pub fn flows_of(&self, whose: &str) -> Vec<usize> {
        let server = whose.strip_prefix("service.").and_then(|name| self.server_named(name));
        let is_counted = |flow: &Flow| {
            flow.sender == whose || Some(flow.to) == server || whose == "traffic" && flow.caller.is_none()
        };
        (0..self.flows.len()).filter(|index| is_counted(&self.flows[*index])).collect()
    }

    /// The flows whose requests reach the pods of a server directly.
    pub fn flows_into(&self, server: usize) -> impl Iterator<Item = usize> {
        (0..self.flows.len()).filter(move |flow| self.leads_to(*flow, server))
    }

    fn leads_to(&self, flow: usize, server: usize) -> bool {
        let to = self.flows[flow].to;
        to == server || self.members.get(to).is_some_and(|members| members.contains(&server))
    }

    /// The totals of a flow in a phase, or over the whole run if the record does not have that phase.
    pub fn totals(&self, flow: usize, phase: Option<RunPhase>) -> Option<&'r FlowRecord> {
        let all = &self.record.details.requests.flows;
        let own = || all[all.partition_point(|of| of.sender < flow)..].iter().take_while(|of| of.sender == flow);
        own().find(|of| of.phase == phase).or_else(|| own().next())
    }

    pub fn server_named(&self, name: &str) -> Option<usize> {
        self.traffic.servers.iter().position(|server| server.name == name)
    }

    pub fn server(&self, server: usize) -> &Server {
        &self.traffic.servers[server]
    }

    /// What a sentence calls a server.
    pub fn name(&self, server: usize) -> String {
        let name = &self.server(server).name;
        if self.record.details.gateways.contains(&server) { format!("the proxy {name}") } else { name.clone() }
    }

    /// The service time of a server, for the first source that has one of its own there.
    pub fn service_time(&self, server: usize) -> &Law {
        let given = |source| self.model.given_service_time(self.server(server), source);
        self.traffic.sources.iter().find_map(given).unwrap_or(&self.model.parameters.server.service_time)
    }

    pub fn call(&self, flow: usize) -> Option<&Call> {
        self.flows[flow].caller.map(|(caller, position)| &self.server(caller).calls[position])
    }

    pub fn client(&self, flow: usize) -> &ClientPolicy {
        self.call(flow).map_or_else(|| &self.traffic.sources[flow].client, |call| &call.client)
    }

    /// The load balancer through which a flow enters.
    pub fn balancer(&self, flow: usize) -> Option<&Balancer<'r>> {
        self.balancers.get(self.traffic.sources.get(flow)?.load_balancer?)
    }

    /// The flow on which the requests of an episode went to the server at which they failed.
    pub fn last_hop(&self, episode: &Episode<'_>) -> usize {
        let failed = episode.failed;
        if self.leads_to(episode.flow, failed.at) {
            return episode.flow;
        }
        let failures = |flow: &usize| -> u64 {
            let alike = self.record.failed_requests.iter().filter(|of| (of.cause, of.at) == (failed.cause, failed.at));
            alike.filter(|of| of.sender == self.flows[*flow].sender).map(|of| of.count).sum()
        };
        let calls = self.flows_into(failed.at).filter(|flow| self.flows[*flow].caller.is_some());
        calls.max_by_key(failures).unwrap_or(episode.flow)
    }

    /// The name of the last hop's call, if that is a guess from the caller's configuration.
    pub fn guessed_call(&self, episode: &Episode<'_>) -> Option<&str> {
        let has_guesses = self.record.details.calls.iter().any(|call| call.guessed);
        let call = has_guesses.then(|| self.call(self.last_hop(episode))).flatten()?;
        self.model.is_guessed(call).then_some(&call.name)
    }

    /// The senders of a flow: `the clients of web`, `the calls from web to cart`.
    pub fn senders(&self, flow: usize) -> String {
        match self.flows[flow].caller {
            Some((caller, _)) => format!("the calls from {} to {}", self.name(caller), self.name(self.flows[flow].to)),
            None => format!("the clients of {}", self.traffic.sources[flow].name),
        }
    }

    /// A part with amount 1 about the workload of a server.
    pub fn of_server(&self, server: usize, stage: Stage, cause: Cause, text: String) -> Part {
        of_workload(self.model, self.server(server).deployment, stage, cause, text)
    }

    /// A part with amount 1 about a source or a call.
    pub fn of_flow(&self, flow: usize, stage: Stage, cause: Cause, text: String) -> Part {
        let Some((caller, _)) = self.flows[flow].caller else {
            return Part::new(stage, cause, Subject::Client(self.traffic.sources[flow].name.clone()), 1.0, text);
        };
        let from = self.model.workload_full_name(self.server(caller).deployment);
        let to = self.server(self.flows[flow].to).name.clone();
        Part { subject: Subject::Call { from, to }, ..self.of_server(caller, stage, cause, text) }
    }

    /// The chosen faults that could reach a server during a span, as a part with amount 1.
    pub fn fault_at(&self, server: usize, span: Span, stage: Stage, is_chosen: fn(&Change) -> bool) -> Option<Part> {
        let workload = self.server(server).deployment;
        let applies = |change: &Change| is_chosen(change) && faults::may_affect(change, workload);
        faults::in_force(self.model, self.record, span, stage, applies)
    }

    /// The first event of some kinds that had happened by the end of a span, about a server's workload or about none.
    pub fn event(&self, server: usize, (_, until): Span, kinds: &[EventKind]) -> Option<&'r Fact> {
        let workload = self.model.workload_full_name(self.server(server).deployment);
        let is_own = |event: &&Fact| {
            self.record.details.of(event).and_then(|of| of.workload.as_ref()).is_none_or(|name| *name == workload)
        };
        let latest = until + self.model.parameters.server.sync_period;
        let timeline = &self.record.record.timeline;
        timeline.iter().filter(|event| event.first <= latest && event.is_any(kinds)).find(is_own)
    }
}

fn balancers(model: &Model) -> Vec<Balancer<'_>> {
    if model.traffic.load_balancers.is_empty() {
        return Vec::new();
    }
    let layout = model.traffic_layout();
    let longest = |law: &Law| SimDuration::from_secs(law.quantile(0.999).round() as u64);
    let reconcile = longest(&model.parameters.lb_controller.reconcile_time);
    let groups = model.traffic.load_balancers.iter().zip(&layout.groups);
    let filled = groups.map(|(planned, group)| {
        let (check, balancer) = (group.check, &layout.balancers[group.balancer.index()]);
        Balancer {
            planned,
            check_interval: check.interval,
            unhealthy_threshold: check.unhealthy_threshold,
            detection: check.interval * u64::from(check.unhealthy_threshold)
                + check.timeout
                + longest(&balancer.ejection),
            deregistration: reconcile + longest(&balancer.deregistration),
            deregistration_delay: group.deregistration_delay,
            idle_timeout: balancer.idle_timeout,
            cross_zone: group.cross_zone,
        }
    });
    filled.collect()
}

impl Balancer<'_> {
    /// A part with amount 1 about this load balancer.
    pub fn part(&self, stage: Stage, cause: Cause, text: String) -> Part {
        Part::new(stage, cause, Subject::LoadBalancer(self.planned.name.clone()), 1.0, text)
    }
}

impl Episode<'_> {
    pub fn span(&self) -> Span {
        (self.first, self.last)
    }

    /// The number of its requests between two times, if they are spread evenly.
    pub fn count_between(&self, from: SimTime, until: SimTime) -> f64 {
        if self.first == self.last {
            return if (from..until).contains(&self.first) { self.count as f64 } else { 0.0 };
        }
        let overlap = self.last.min(until).saturating_since(self.first.max(from));
        self.count as f64 * overlap.as_secs_f64() / (self.last - self.first).as_secs_f64()
    }

    /// The load on its server.
    pub fn pressure(&self) -> Pressure {
        let waits_for_cpu = self.failed.cause == FailureCause::Throttled;
        Pressure { server: self.failed.at, span: self.span(), state: self.state, load: self.load, waits_for_cpu }
    }
}
