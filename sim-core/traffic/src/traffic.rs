//! The state of the traffic simulation, and the loop that advances it to the current time.
//!
//! The simulation advances only when the caller reports a change or reads the results, and only up to the time of that
//! call. The cluster cannot change before that time, so only a load balancer's connection reset can interrupt a
//! request. The *horizon* is the time of the call or of the next possible reset, whichever is earlier. A response that
//! is due before the horizon is certain to arrive, so it is recorded immediately without an event.
//!
//! Recording responses early gives exact results, because the order of responses does not matter. Each effect of a
//! response is either added to a sum or stored with a timestamp, such as the time at which a connection becomes idle.
//! Calls, failures and retries do depend on order, so they are scheduled events (see `RequestStep`).
//! `handlers/fast_path.rs` applies the same idea to whole attempts.

use std::collections::{BTreeMap, BTreeSet};

use sim_kernel::{Calendar, RunKey, SimDuration, SimTime};

use crate::aggregation::Aggregator;
use crate::change::{Change, Impairment};
use crate::components::arrivals::ArrivalProcess;
use crate::components::attempts::AttemptTable;
use crate::components::balancer::BalancerState;
use crate::components::call_plan::CallPlan;
use crate::components::cores::Cores;
use crate::components::endpoints::Endpoints;
use crate::components::fabric::NetworkFabric;
use crate::components::peer::Peers;
use crate::components::pool::ConnectionPool;
use crate::components::sender::RequestSender;
use crate::components::server::Server;
use crate::components::service::{HandlerSettings, ServiceState};
use crate::components::target_group::{TargetGroupState, TargetState};
use crate::dial::Dial;
use crate::handlers::{
    AttemptTimers, ControlEvent, IntermittentSources, MIN_STEP_DELAY, PostponedSteps, RESET_LEAD_TIME, RequestStep,
    Sidecar, TargetGroupReconciler,
};
use crate::ids::{AttemptId, FlowId, PodId, ServerId, ServiceId, SourceId, ZoneId};
use crate::layout::{Layout, LayoutError};
use crate::outcomes::{BalancerEvent, Caller, Counts, Flow};
use crate::reader::Reader;
use crate::tcp::Tcp;
use crate::timing_wheel::TimingWheel;
use crate::topology::{GroupOptions, Topology};

/// The traffic simulation of one run. A clone continues exactly like the original.
///
/// Every method that takes `now` first simulates everything before `now`. Such a method panics if `now` is earlier than
/// in the previous call.
#[derive(Clone, Debug)]
pub struct Traffic {
    pub(crate) layout: Layout,
    pub(crate) run_key: RunKey,
    pub(crate) now: SimTime,
    /// The time before which the cluster cannot change and no load balancer can reset a connection.
    pub(crate) undisturbed_until: SimTime,
    pub(crate) is_fast_path_disabled: bool,
    pub(crate) request_steps: TimingWheel<RequestStep>,
    pub(crate) control_events: Calendar<ControlEvent>,
    /// The times of the scheduled connection resets.
    pub(crate) connection_reset_times: BTreeSet<SimTime>,
    /// A reusable buffer for sorting request events that have the same time.
    simultaneous_steps: Vec<RequestStep>,

    pub(crate) arrivals: Vec<ArrivalProcess>,
    /// The state of the sources if they are intermittent. They then have no arrivals of their own.
    pub(crate) intermittent: Option<IntermittentSources>,
    pub(crate) senders: Vec<RequestSender>,
    /// The connection pools. Each client of a traffic source has one, and each pod has one for each downstream call.
    pub(crate) connection_pools: Vec<ConnectionPool>,
    pub(crate) peers: Peers,
    pub(crate) attempts: AttemptTable,
    /// For each attempt that a proxy pod is handling, the upstream attempt that forwards it. Entries are not cleared,
    /// so many are stale.
    pub(crate) forwarding_attempts: Vec<AttemptId>,
    /// The shortest delay that is recorded as a possible cause of a timeout: an eighth of the shortest client timeout.
    pub(crate) min_significant_delay: SimDuration,
    pub(crate) tcp: Tcp,
    pub(crate) dial: Dial,
    pub(crate) timers: AttemptTimers,
    pub(crate) postponed_steps: PostponedSteps,
    /// Whether the run is over. If so, closed-loop users send no further requests.
    pub(crate) is_draining: bool,
    pub(crate) aggregator: Aggregator,

    pub(crate) fabric: NetworkFabric,
    /// The time of the last cluster change. If an attempt was sent at or after this time, its network path and pod are
    /// unchanged, so they need not be checked again when the pod responds.
    pub(crate) cluster_changed_at: SimTime,
    pub(crate) dns_loss_probability: f64,
    pub(crate) dns_error_probability: f64,
    /// While set, the name of this Service and of all later ones does not resolve.
    pub(crate) first_unresolvable: Option<ServiceId>,
    pub(crate) dns_lookup_count: u64,
    pub(crate) dns_latency: SimDuration,
    pub(crate) max_kube_proxy_delay: SimDuration,
    pub(crate) services: Vec<ServiceState>,
    /// The request handling settings of each Service's own pods.
    pub(crate) handler_settings: Vec<HandlerSettings>,
    /// For each Service, the order and grouping of the downstream calls that a request makes.
    pub(crate) call_plans: Vec<CallPlan>,
    /// The Services whose endpoints have changed at the current instant. All changes of one instant are published as
    /// one update.
    pub(crate) services_to_publish: BTreeSet<ServiceId>,
    pub(crate) servers: Vec<Server>,
    /// The cores of each node, by node ID; `None` if CPU contention is not simulated on the node.
    pub(crate) cores_by_node: Vec<Option<Cores>>,
    /// The last time at which a request had to wait long for CPU.
    pub(crate) long_cpu_wait_at: Option<SimTime>,
    /// Whether a node or Service change may have made [`Server::is_healthy`] stale.
    pub(crate) are_health_flags_stale: bool,
    pub(crate) server_ids_by_pod: BTreeMap<PodId, ServerId>,
    pub(crate) sidecars: BTreeMap<ServerId, Sidecar>,

    pub(crate) balancers: Vec<BalancerState>,
    pub(crate) target_groups: Vec<TargetGroupState>,
    pub(crate) group_options: Vec<GroupOptions>,
    pub(crate) targets: Vec<TargetState>,
    pub(crate) reconciler: TargetGroupReconciler,
    pub(crate) zonal_shift: Option<ZoneId>,

    pub(crate) flows: Vec<Flow>,
    /// The failures of each entry of `flows` over the whole run. Only the `losses` field is used.
    pub(crate) failure_totals: Vec<Counts>,
    pub(crate) balancer_events: Vec<(SimTime, BalancerEvent)>,
}

impl Traffic {
    /// Creates a traffic simulation at time zero, without nodes or pods. The traffic sources start sending immediately.
    ///
    /// # Errors
    /// See [`Layout::check`].
    pub fn new(layout: Layout, run: RunKey) -> Result<Self, LayoutError> {
        Self::of_topology(layout.into(), run)
    }

    /// Creates a traffic simulation from a [`Topology`], which is a layout with further options.
    ///
    /// # Errors
    /// See [`Topology::check`].
    pub fn of_topology(topology: Topology, run: RunKey) -> Result<Self, LayoutError> {
        topology.check()?;
        let layout = topology.layout.clone();
        let mut traffic = Self {
            run_key: run,
            now: SimTime::ZERO,
            undisturbed_until: SimTime::ZERO,
            is_fast_path_disabled: false,
            request_steps: TimingWheel::new(),
            control_events: Calendar::new(),
            connection_reset_times: BTreeSet::new(),
            simultaneous_steps: Vec::new(),
            arrivals: Vec::new(),
            intermittent: None,
            senders: Vec::new(),
            connection_pools: Vec::new(),
            peers: Peers::default(),
            attempts: AttemptTable::default(),
            forwarding_attempts: Vec::new(),
            min_significant_delay: SimDuration::MAX,
            tcp: topology.tcp,
            dial: topology.dial,
            timers: AttemptTimers::new(),
            postponed_steps: PostponedSteps::default(),
            is_draining: false,
            aggregator: Aggregator::default(),
            fabric: NetworkFabric::new(&layout),
            cluster_changed_at: SimTime::ZERO,
            dns_loss_probability: 0.0,
            dns_error_probability: 0.0,
            first_unresolvable: None,
            dns_lookup_count: 0,
            dns_latency: SimDuration::ZERO,
            max_kube_proxy_delay: SimDuration::from_secs_f64(layout.network.proxy_delay.quantile(0.9999)),
            services: Vec::new(),
            handler_settings: Vec::new(),
            call_plans: Vec::new(),
            services_to_publish: BTreeSet::new(),
            servers: Vec::new(),
            cores_by_node: Vec::new(),
            long_cpu_wait_at: None,
            are_health_flags_stale: false,
            server_ids_by_pod: BTreeMap::new(),
            sidecars: BTreeMap::new(),
            balancers: layout.balancers.iter().map(BalancerState::new).collect(),
            target_groups: vec![TargetGroupState::new(layout.zones); layout.groups.len()],
            group_options: topology.groups.clone(),
            targets: Vec::new(),
            reconciler: TargetGroupReconciler::new(&layout.controller),
            zonal_shift: None,
            flows: Vec::new(),
            failure_totals: Vec::new(),
            balancer_events: Vec::new(),
            layout,
        };
        traffic.add_flows(&topology);
        for (shared, options) in (0..).map(ServiceId).zip(&topology.services) {
            traffic.add_service_members(shared, &options.members);
        }
        (0..traffic.layout.sources.len() as u16).for_each(|source| traffic.start_source(SourceId(source)));
        Ok(traffic)
    }

    /// Disables the fast path, which computes a healthy request in one step. Every attempt, response and worker release
    /// is then a separate event. All counts stay exactly the same, and tests use this mode to verify the fast path.
    #[must_use]
    pub fn one_by_one(mut self) -> Self {
        self.senders.iter_mut().for_each(|sender| sender.uses_fast_path = false);
        Self { is_fast_path_disabled: true, ..self }
    }

    /// Applies a cluster change. It takes effect before any request at the same instant.
    ///
    /// # Panics
    /// If the change names a zone, Service, balancer or source that the layout lacks, or a pod's node is unknown.
    pub fn change(&mut self, now: SimTime, change: Change) {
        self.catch_up(now);
        self.restart_wait_if(now, |traffic| traffic.affects_requests(&change));
        self.resume_sources_for(now, &change);
        self.cluster_changed_at = now;
        self.apply_change(now, change);
        self.resume_postponed_steps(now);
    }

    /// Advances to `now` and returns the results and state at that time.
    pub fn at(&mut self, now: SimTime) -> Reader<'_> {
        self.catch_up(now);
        Reader(self)
    }

    /// Returns the load balancer events since the last call, in time order.
    pub fn take_moments(&mut self, now: SimTime) -> Vec<(SimTime, BalancerEvent)> {
        self.catch_up(now);
        std::mem::take(&mut self.balancer_events)
    }

    /// Replaces the key that seeds all random numbers from `now` on. Use this to make a clone diverge from the original
    /// run.
    pub fn rekey(&mut self, now: SimTime, run: RunKey) {
        self.stop_aggregating(now);
        self.run_key = run;
    }

    fn add_flows(&mut self, topology: &Topology) {
        let (mut handlers, mut first_flow) = (Vec::new(), self.layout.sources.len());
        for (service, options) in self.layout.services.iter().zip(&topology.services) {
            let call_plan = CallPlan::new(options, self.layout.sources.len());
            handlers.push(HandlerSettings::new(service, options, &call_plan, FlowId(first_flow as u16)));
            self.call_plans.push(call_plan);
            first_flow += service.calls.len();
        }
        let mut senders = Vec::new();
        for (id, source) in (0..).map(SourceId).zip(&self.layout.sources) {
            senders.push((
                Caller::Source(id),
                RequestSender::for_source(&self.layout, source, &handlers, self.connection_pools.len() as u32),
            ));
            self.connection_pools
                .resize_with(self.connection_pools.len() + source.clients as usize, ConnectionPool::default);
        }
        for (id, service) in (0..).map(ServiceId).zip(&self.layout.services) {
            let (endpoints, impairment) = (Endpoints::default(), Impairment::NONE);
            self.services.push(ServiceState {
                endpoints,
                impairment,
                error_cause: crate::Cause::Application,
                selecting_services: vec![id],
            });
            let calls = service.calls.iter().zip(&topology.services[id.index()].calls);
            senders.extend(
                calls.map(|(call, options)| (Caller::Service(id), RequestSender::for_call(call, options, &handlers))),
            );
        }
        for (caller, sender) in senders {
            let balancer = sender.frontend.map(|frontend| frontend.balancer);
            self.flows.push(Flow { caller, service: sender.service, balancer, windows: Vec::new() });
            self.min_significant_delay = self.min_significant_delay.min(sender.timeout_and_symptom.0 / 8);
            self.senders.push(sender);
            self.failure_totals.push(Counts::default());
        }
        self.handler_settings = handlers;
    }

    /// Makes the pods of `members` the endpoints of the Service `shared`.
    ///
    /// The fast path draws a request's service time before the pod is chosen. Clients of `shared` can therefore use the
    /// fast path only if all members handle requests identically.
    fn add_service_members(&mut self, shared: ServiceId, members: &[ServiceId]) {
        let Some(first) = members.first() else { return };
        for member in members {
            self.services[member.index()].selecting_services.push(shared);
        }
        let handler = &self.handler_settings[first.index()];
        let is_uniform = members.iter().all(|member| self.handler_settings[member.index()].is_equivalent_to(handler));
        for sender in self.senders.iter_mut().filter(|sender| sender.service == shared) {
            sender.handler = handler.clone();
            sender.uses_fast_path &= is_uniform;
        }
    }

    pub(crate) fn catch_up(&mut self, now: SimTime) {
        assert!(now >= self.now, "time never runs backwards: {now} is before {}", self.now);
        while let Some(second) = self.aggregator.next_tick_at.filter(|second| *second <= now) {
            self.advance(second);
            self.advance_aggregation(second);
        }
        if now > self.now {
            self.advance(now);
            self.add_extrapolated_pod_usage();
            self.add_usage_of_omitted_requests(now);
        }
    }

    /// Simulates up to `now`. At the same instant, load balancer and rate events (`ControlEvent`) come first, then
    /// request events (`RequestStep`), then new requests.
    fn advance(&mut self, now: SimTime) {
        while let Some(service) = self.services_to_publish.pop_first() {
            self.services[service.index()].endpoints.publish(self.now, self.max_kube_proxy_delay);
            self.send_endpoints_to_callers(self.now, service, false);
        }
        if std::mem::take(&mut self.are_health_flags_stale) {
            (0..self.servers.len()).for_each(|server| self.update_server_health_flag(server));
        }
        self.start_reconciles(self.now);
        while let Some((at, control)) = self.control_events.pop_until(now - MIN_STEP_DELAY) {
            let first_reset = self.connection_reset_times.range(at..).next().copied().unwrap_or(SimTime::MAX);
            self.run_requests(at, now.min(first_reset).min(at + RESET_LEAD_TIME));
            self.handle_control_event(at, control, now);
        }
        self.run_requests(now, now);
    }

    /// Handles the request events and the new requests before `end`.
    fn run_requests(&mut self, end: SimTime, horizon: SimTime) {
        if self.now == end {
            return;
        }
        self.review_thinning_after_change(self.now);
        self.now = end;
        if self.skip_arrivals_if_extrapolating(end) {
            return;
        }
        self.undisturbed_until = horizon;
        let open_loop_sources = if self.intermittent.is_some() { 0 } else { self.arrivals.len() };
        loop {
            let arrivals = self.arrivals[..open_loop_sources].iter().map(|arrivals| arrivals.next_arrival_at).zip(0..);
            let (arrival, source) = arrivals.min().unwrap_or((SimTime::MAX, 0));
            let limit = arrival.min(end - MIN_STEP_DELAY);
            while let Some((at, step)) = self.request_steps.pop_until(limit) {
                match self.request_steps.pop_until(at) {
                    None => self.handle_step(at, step),
                    Some((_, second)) => self.run_simultaneous_steps(at, [step, second]),
                }
            }
            if arrival >= end {
                return;
            }
            self.on_open_loop_arrival(arrival, SourceId(source));
        }
    }

    /// Handles simultaneous request events in the order of `RequestStep::sort_key`. The scheduling order cannot be
    /// used, because it depends on how often the caller reads the results. One sort is enough, because no event
    /// schedules another for the same instant.
    #[cold]
    fn run_simultaneous_steps(&mut self, at: SimTime, first: [RequestStep; 2]) {
        let mut simultaneous_steps = std::mem::take(&mut self.simultaneous_steps);
        simultaneous_steps.extend(first);
        simultaneous_steps.extend(std::iter::from_fn(|| self.request_steps.pop_until(at)).map(|(_, step)| step));
        simultaneous_steps.sort_unstable_by_key(|step| step.sort_key(&self.attempts));
        simultaneous_steps.drain(..).for_each(|step| self.handle_step(at, step));
        self.simultaneous_steps = simultaneous_steps;
    }
}
