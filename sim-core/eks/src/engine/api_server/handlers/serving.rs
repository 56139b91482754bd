//! What an API server does with a request: admission by priority level, a core, and the seats that go to the next one.
//!
//! ```text
//! Arrives -> (429 | queue -> QueueDeadline: 429) -> seated -> a core, slice by slice -> etcd -> leaves its seats
//!               |                                     |                                 |
//!               '------- its client gives up, or the server's own deadline passes: it is cancelled
//! ```

use crate::api_op::{ApiOp, Call, Caller, Level, Outcome, Resource, Verb, Work};
use crate::engine::api_server::cores::Job;
use crate::engine::api_server::flow_control::FlowControl;
use crate::engine::api_server::flow_control::{Admission, Listed, Seat, Width};
use crate::engine::api_server::requests::{Request, Standing};
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, NodeId, RequestRef};
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimDuration, SimTime};

const CPU: Purpose = Purpose::new("request/cpu");
const FLOW: Purpose = Purpose::new("flow-control/flow");

impl World {
    /// A request whose caller is known asks for admission.
    pub(crate) fn request_arrives(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if !self.requests.at(slot).is_awaited() {
            return self.drop_from_server(slot); // its client has given it up on the way
        }
        let life = self.requests.life(slot);
        let Request { caller, aim: op, server, .. } = *self.requests.at(slot);
        let level = self.level_of(caller, op);
        let (flow, width) = (self.flow_of(slot), self.width_of(slot, level));
        let patience = self.clients.lanes.patience(caller, op);
        if !patience.is_clients {
            calendar.schedule_in_lane(patience.lane, Event::ServerDeadline(life));
        }
        match self.api.servers[server.index()].flow_control.arrive(now, level, flow, life, width) {
            Admission::Seated(seat) => self.seated(now, slot, seat, calendar),
            Admission::Queued(queue) => {
                self.requests.at_mut(slot).standing = Standing::Queued(level, queue);
                calendar.schedule_in_lane(patience.in_queue, Event::QueueDeadline(life));
            }
            Admission::Rejected => self.reject(now, slot, level, calendar),
        }
        self.seats_change(now, server, calendar);
    }

    /// The priority level of a request.
    #[inline]
    pub(crate) fn level_of(&self, caller: Caller, op: ApiOp) -> Level {
        match op.flow_schema(caller).level() {
            level if self.model.parameters.flow_control.enabled || level == Level::Exempt => level,
            _ if op.work() == Work::Write => FlowControl::WRITES,
            _ => FlowControl::READS,
        }
    }

    /// The flow of a request: its flow schema, and who sends it or what namespace it is about.
    fn flow_of(&self, slot: u32) -> u64 {
        let Request { caller, aim: op, .. } = *self.requests.at(slot);
        let schema = op.flow_schema(caller);
        let distinguisher = if schema.is_by_namespace() { self.namespace_of(op) } else { op.user(caller).number() };
        self.key.draw(FLOW, schema as u64, distinguisher).next_u64()
    }

    fn width_of(&self, slot: u32, level: Level) -> Width {
        let Request { caller, aim: op, server, .. } = *self.requests.at(slot);
        let parameters = &self.model.parameters;
        let most = self.api.servers[server.index()].flow_control.widest(level);
        match op.work() {
            _ if !parameters.flow_control.enabled => Width::ONE,
            Work::QuorumRead | Work::Stream => Width::ONE,
            Work::Cached if op.verb_kind() != Verb::List => Width::ONE,
            Work::List | Work::Cached => {
                let flow_control = &parameters.flow_control;
                let by_bytes = flow_control.list_seats_by_bytes.holds(self.api.fleet.at(server).kind.minor, 34);
                let objects = match op {
                    ApiOp::Workload(Call::List, _) => self.cluster.pod_objects(), // whatever it selects
                    _ => self.answer_objects(caller, op),
                };
                let bytes = objects * op.object_bytes(parameters);
                Width::of_list(Listed { objects, bytes, streamed: true, by_bytes }, most, flow_control)
            }
            Work::Write => Width::of_write(self.audience(op.resource(), server), most, &parameters.flow_control),
        }
    }

    /// Who watches the object of a write on an API server, as flow control counts: the components that act there, the
    /// kube-proxies that watch there, and workload clients. Kubelets' watches of their own pods, which are indexed by
    /// node, do not count.
    pub(crate) fn audience(&self, resource: Resource, server: ApiServerId) -> u64 {
        let who: &[Component] = match resource {
            Resource::Pods => &[Component::ControllerManager, Component::Scheduler],
            Resource::Nodes => &Component::ALL,
            Resource::Leases | Resource::Workloads | Resource::EndpointSlices => &[Component::ControllerManager],
            Resource::Applied => &[],
        };
        let acts_here = |component: &&Component| self.leader(**component).is_some_and(|(leader, _)| leader == server);
        let components = who.iter().filter(acts_here).count() as u64;
        let audience = &self.api.audiences[server.index()];
        match resource {
            Resource::Pods => components + u64::from(audience.workloads),
            Resource::EndpointSlices => components + u64::from(audience.kubelets),
            _ => components,
        }
    }

    /// The namespace that a controller's request is about, as a number.
    fn namespace_of(&self, op: ApiOp) -> u64 {
        let deployment = match op {
            ApiOp::DeletePod(pod, _)
            | ApiOp::EvictPod(pod)
            | ApiOp::DeleteReplica(pod, _)
            | ApiOp::DeleteStatefulPod(pod, _)
            | ApiOp::ForceDeletePod(pod)
            | ApiOp::NominatePod(pod)
            | ApiOp::BindPod(pod, _)
            | ApiOp::BindToMicroVm(pod, _) => self.cluster.pods[pod.index()].deployment,
            ApiOp::CreatePod(set)
            | ApiOp::CreateStatefulPod(set)
            | ApiOp::ReportReplicaSet(set)
            | ApiOp::ReportStatefulSet(set)
            | ApiOp::ScaleReplicaSet(set, _) => self.cluster.replica_sets[set.index()].deployment,
            ApiOp::CreateReplicaSet(deployment, _)
            | ApiOp::ReportDeployment(deployment)
            | ApiOp::CreateJobPod(deployment)
            | ApiOp::ReportJob(deployment) => deployment,
            _ => return u64::MAX, // what has no namespace, and what no Deployment owns
        };
        self.api.namespaces.get(deployment.index()).map_or(u64::MAX, |first| u64::from(*first))
    }

    /// 429, and when to come again.
    fn reject(&mut self, now: SimTime, slot: u32, level: Level, calendar: &mut Calendar) {
        let server = self.requests.at(slot).server;
        let seconds = self.api.servers[server.index()].flow_control.retry_after(now, level);
        self.requests.at_mut(slot).retry_after = SimDuration::from_secs_f64(seconds as f64);
        self.metrics.flow.rejected(now, level);
        self.respond(now, slot, Outcome::TooManyRequests, calendar);
    }

    /// A request has waited in its queue for too long: 429.
    pub(crate) fn queue_deadline(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if !self.requests.lives(request) {
            return;
        }
        let Request { standing: Standing::Queued(level, _), server, .. } = *self.requests.at(request.slot) else {
            return;
        };
        self.cancel(now, request.slot, calendar);
        self.reject(now, request.slot, level, calendar);
        self.seats_change(now, server, calendar);
    }

    /// The server's own deadline for a request passes, queue and all: its client gets an error.
    pub(crate) fn server_deadline(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if self.requests.lives(request) && self.requests.at(request.slot).standing != Standing::Outside {
            self.cancel(now, request.slot, calendar);
            self.respond(now, request.slot, Outcome::ServerError, calendar);
        }
    }

    /// Nobody wants the answer of a request any more. What runs on a core runs on, and keeps its seats.
    pub(crate) fn cancel(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.life(slot);
        let Request { standing, server, server_life, .. } = *self.requests.at(slot);
        let station = &mut self.api.servers[server.index()];
        if station.life() != server_life {
            return self.drop_from_server(slot);
        }
        match standing {
            Standing::Outside | Standing::Arriving | Standing::Cancelled(_) => return,
            Standing::Queued(level, queue) => {
                station.flow_control.give_up(now, level, queue, request);
                self.requests.at_mut(slot).standing = Standing::Outside;
            }
            Standing::OnCores(seat) => self.requests.at_mut(slot).standing = Standing::Cancelled(seat),
            Standing::InEtcd(seat) => {
                self.requests.at_mut(slot).standing = Standing::Outside;
                self.leave_seats(now, slot, seat, calendar);
            }
        }
        self.requests.at_mut(slot).next_try();
        self.seats_change(now, server, calendar);
    }

    /// The request has its seats: it wants CPU.
    fn seated(&mut self, now: SimTime, slot: u32, seat: Seat, calendar: &mut Calendar) {
        self.metrics.flow.seated(seat.since, seat.level, seat.waited);
        self.requests.at_mut(slot).standing = Standing::OnCores(seat);
        if self.awaits_watch_cache(slot) {
            return self.refuse_seated(now, slot, calendar);
        }
        self.takes_memory(now, slot, calendar);
        let Request { caller, aim: op, server, .. } = *self.requests.at(slot);
        let cpu = self.cpu_time(slot);
        if !self.etcd.is_runaway(caller) {
            self.metrics.api_causes.add_cpu(now, self.kind_of(caller), op.class(), cpu);
        }
        let job = Job::Request(self.requests.life(slot));
        self.api.servers[server.index()].cores.wakes(self.model.parameters.api_server.wake_up_cpu);
        self.run_job(now, server, job, cpu, calendar);
    }

    /// Whether a LIST or a watch needs a watch cache that its server has yet to fill. The pages of `kubectl get` do not:
    /// etcd answers them.
    fn awaits_watch_cache(&self, slot: u32) -> bool {
        let Request { aim: op, server, .. } = *self.requests.at(slot);
        let cached = matches!(op.verb_kind(), Verb::List | Verb::Watch) && !matches!(op, ApiOp::List(_));
        let cache = &self.api.servers[server.index()].watch_cache;
        let refuses = self.model.parameters.watch_cache.refuses_until_filled;
        cached && !cache.is_filled() && refuses.holds(self.api.fleet.at(server).kind.minor, 31)
    }

    /// A LIST takes memory for its answer. Beyond what the server has, its process is killed.
    fn takes_memory(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let Request { caller, aim: op, server, .. } = *self.requests.at(slot);
        if op.verb_kind() != Verb::List || self.is_streamed(op, server) {
            return;
        }
        let parameters = &self.model.parameters;
        let answer = self.answer_objects(caller, op) * op.object_bytes(parameters);
        let bytes = (answer as f64 * parameters.api_server.list_memory_factor) as u64;
        let cache = self.cache_memory();
        self.requests.at_mut(slot).memory = bytes;
        if !self.api.servers[server.index()].memory.takes(bytes, cache) {
            let after_this_instant = now + SimDuration::from_nanos(1); // whatever else happens in it
            calendar.schedule(after_this_instant, Event::OutOfMemory(server, self.api.servers[server.index()].life()));
        }
    }

    /// Whether an informer gets all objects as a stream, which its server sends one by one, in place of a LIST's answer.
    fn is_streamed(&self, op: ApiOp, server: ApiServerId) -> bool {
        let client = match op {
            ApiOp::ListWatched(node) => {
                let group = self.cluster.groups.get(self.cluster.nodes[node.index()].group.index());
                group.map_or(self.api.fleet.at(server).kind.minor, |group| group.kubelet) // Fargate's are as new
            }
            ApiOp::FillInformers(..) => self.api.fleet.at(server).kind.minor,
            _ => return false,
        };
        self.model.parameters.informer.streams.holds(client, 35)
    }

    /// What the watch cache of an API server takes of its memory, bytes.
    pub(crate) fn cache_memory(&self) -> u64 {
        (self.cached_bytes() as f64 * self.model.parameters.api_server.cache_memory_factor) as u64
    }

    /// 429 to a request that has its seats. Whoever seated it goes on with those who get them.
    fn refuse_seated(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let wait = self.model.parameters.watch_cache.retry_after;
        let request = self.requests.at_mut(slot);
        request.retry_after = wait;
        if let Standing::OnCores(seat) = std::mem::replace(&mut request.standing, Standing::Outside) {
            self.leave_seats(now, slot, seat, calendar);
        }
        self.respond(now, slot, Outcome::TooManyRequests, calendar);
    }

    /// Bytes of all objects that a watch cache holds.
    fn cached_bytes(&self) -> u64 {
        let (bytes, nodes) = (&self.model.parameters.object_bytes, u64::from(self.cluster.node_count()));
        self.cluster.pod_objects() * bytes.pod + nodes * (bytes.node + bytes.lease)
    }

    /// The kernel kills an API server's process for its memory.
    #[cold]
    pub(crate) fn out_of_memory(&mut self, now: SimTime, server: ApiServerId, life: u32, calendar: &mut Calendar) {
        let station = &self.api.servers[server.index()];
        if station.life() != life || !station.is_up() {
            return;
        }
        let name = self.zone_name(station.zone);
        let cause = self.metrics.timeline.record(
            now,
            Weight::Turn,
            None,
            EventKind::ServerOutOfMemory,
            u64::from(server.0),
            || format!("API server in {name} is OOM-killed: LIST requests used up its memory"),
        );
        self.server_crashes(now, server, cause, calendar);
    }

    /// A write has taken effect: every server decodes it for its watch cache, and encodes it for who watches.
    pub(crate) fn fan_out(&mut self, now: SimTime, op: ApiOp, calendar: &mut Calendar) {
        let parameters = &self.model.parameters;
        let decoding = op.caching_cpu(op.object_bytes(parameters), parameters);
        let parameters = &parameters.api_server;
        let (each, batch, wakes) = (parameters.watch_event_cpu, parameters.watch_batch_cpu, parameters.wake_up_cpu);
        let tells_kubelet = self.tells_kubelet(op);
        for server in self.server_ids() {
            if !self.api.servers[server.index()].is_up() {
                continue;
            }
            let watchers = self.audience(op.resource(), server) + u64::from(tells_kubelet == Some(server));
            let station = &mut self.api.servers[server.index()];
            station.watch_cache.changes(now, op.resource());
            let cpu = decoding + each * watchers;
            station.fan_out += cpu;
            station.cores.wakes(wakes);
            station.cores.collects(cpu);
            if station.fan_out >= batch {
                let cpu = std::mem::take(&mut station.fan_out);
                self.run_job(now, server, Job::FanOut, cpu, calendar);
            }
        }
    }

    /// The CPU time of [`World::fan_out`] on one API server for the write of a lease.
    pub(crate) fn lease_fan_out(&self, server: ApiServerId) -> SimDuration {
        let (parameters, any) = (&self.model.parameters, ApiOp::RenewLease(NodeId(0)));
        let watchers = self.audience(Resource::Leases, server);
        any.caching_cpu(any.object_bytes(parameters), parameters) + parameters.api_server.watch_event_cpu * watchers
    }

    /// The API server that sends a change to the kubelet whose node or pod it is, besides those that flow control counts.
    fn tells_kubelet(&self, op: ApiOp) -> Option<ApiServerId> {
        let node = match op {
            ApiOp::ReportPodStarted(pod)
            | ApiOp::ReportPodReady(pod)
            | ApiOp::ReportPodUnready(pod)
            | ApiOp::ReportPodFinished(pod)
            | ApiOp::MarkPodNotReady(pod, _)
            | ApiOp::DeletePod(pod, _)
            | ApiOp::DeleteReplica(pod, _)
            | ApiOp::EvictPod(pod)
            | ApiOp::DeleteAnyPod(pod)
            | ApiOp::DeleteFinishedPod(pod)
            | ApiOp::ForceDeletePod(pod)
            | ApiOp::RemovePod(pod) => self.cluster.pods[pod.index()].node,
            ApiOp::BindPod(_, node)
            | ApiOp::BindToMicroVm(_, node)
            | ApiOp::ReportStatus(node)
            | ApiOp::MarkNotReady(node)
            | ApiOp::RemoveTaints(node)
            | ApiOp::TaintNoExecute(node)
            | ApiOp::CordonNode(node)
            | ApiOp::UncordonNode(node) => Some(node),
            _ => None,
        };
        self.clients.kubelets.get(node?.index())?.informer.server()
    }

    /// Seats have changed hands: whoever waited and has them now goes on.
    fn seats_change(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        while let Some((request, seat)) = self.api.servers[server.index()].flow_control.next_seated() {
            self.seated(now, request.slot, seat, calendar);
        }
        if let Some(at) = self.api.servers[server.index()].flow_control.alarm() {
            calendar.schedule(at.max(now), Event::SeatsShared(server));
        }
    }

    /// A server's levels share their seats out anew while requests wait.
    pub(crate) fn seats_shared(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        self.api.servers[server.index()].flow_control.period_ends(now);
        self.seats_change(now, server, calendar);
    }

    /// A served request leaves its seats, save those for its watchers.
    fn leave_seats(&mut self, now: SimTime, slot: u32, seat: Seat, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        let (server, memory) = (request.server, std::mem::take(&mut request.memory));
        let station = &mut self.api.servers[server.index()];
        station.memory.frees(memory);
        if let Some(after) = station.flow_control.leave(now, seat) {
            let event = Event::LastSeats(server, seat.level, seat.width.last, station.life());
            calendar.schedule(now + after, event);
        }
    }

    /// The work for the watchers of a write is done.
    #[cold]
    pub(crate) fn last_seats(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        level: Level,
        seats: u16,
        life: u32,
        calendar: &mut Calendar,
    ) {
        if self.api.servers[server.index()].life() == life {
            self.api.servers[server.index()].flow_control.last_seats_free(now, level, seats.into());
            self.seats_change(now, server, calendar);
        }
    }

    /// Something wants CPU time of an API server; `job_done` when it has had it.
    pub(crate) fn run_job(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        job: Job,
        cpu: SimDuration,
        calendar: &mut Calendar,
    ) {
        self.api.servers[server.index()].cores.arrive(now, job, cpu);
        self.await_cores(server, calendar);
    }

    /// A core of an API server is to be asked.
    pub(crate) fn core(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        core: u8,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        let done = self.api.servers[server.index()].cores.ask(now, core, generation);
        self.await_cores(server, calendar);
        match done {
            Some(Job::Request(request)) => self.request_processed(now, request, calendar),
            Some(Job::Start) => self.first_lists_made(now, server, calendar),
            Some(Job::Handshake(connection)) => self.established(now, connection, calendar),
            Some(Job::FanOut) | None => {}
        }
    }

    fn await_cores(&mut self, server: ApiServerId, calendar: &mut Calendar) {
        while let Some(ring) = self.api.servers[server.index()].cores.next_ring() {
            calendar.schedule(ring.at, Event::Core(server, ring.core, ring.generation));
        }
    }

    fn request_processed(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if !self.requests.lives(request) {
            return;
        }
        let Request { standing, server, aim: op, cause, .. } = *self.requests.at(request.slot);
        match standing {
            Standing::OnCores(_) if self.budget_refuses(op) || self.quota_refuses(now, op, cause) => {
                self.leave_server(now, request.slot, Outcome::Withheld, calendar);
            }
            Standing::OnCores(seat) => {
                self.requests.at_mut(request.slot).standing = Standing::InEtcd(seat);
                if op.work() == Work::Stream {
                    return self.dial_kubelet(now, request.slot, calendar);
                }
                if op.work() == Work::Cached {
                    return self.leave_server(now, request.slot, Outcome::Succeeded, calendar);
                }
                self.goes_to_etcd(now, request.slot, calendar);
            }
            Standing::Cancelled(seat) => {
                self.requests.at_mut(request.slot).standing = Standing::Outside;
                self.leave_seats(now, request.slot, seat, calendar);
                self.requests.free_if_over(request.slot);
                self.seats_change(now, server, calendar);
            }
            _ => unreachable!("what runs on a core has seats"),
        }
    }

    pub(crate) fn cpu_time(&self, slot: u32) -> SimDuration {
        let Request { aim: op, caller, server, .. } = *self.requests.at(slot);
        let (objects, parameters) = (self.answer_objects(caller, op), &self.model.parameters);
        let bytes =
            if self.etcd.is_runaway(caller) { self.requests.at(slot).body_bytes } else { op.object_bytes(parameters) };
        let draw = &mut self.draw_for(slot, CPU);
        if self.is_streamed(op, server) {
            return op.cpu_uncompressed(caller, (objects, bytes), parameters, draw);
        }
        let mut cpu = op.cpu(caller, (objects, bytes), parameters, draw);
        if let Some(bytes) = self.listed_by_etcd(slot) {
            cpu += SimDuration::from_secs_f64(bytes as f64 * 1e-6 / parameters.api_server.cache_mb_per_s);
        }
        match op {
            ApiOp::Workload(Call::List, _) => {
                cpu + parameters.api_server.list_skip_cpu * self.pods_listed(caller).skipped
            }
            _ => cpu,
        }
    }

    /// Bytes that etcd reads for a consistent LIST, where the watch cache does not answer those.
    pub(crate) fn listed_by_etcd(&self, slot: u32) -> Option<u64> {
        let Request { aim: op, caller, .. } = *self.requests.at(slot);
        if self.model.parameters.api_server.lists_from_cache || op.work() != Work::List {
            return None;
        }
        let objects = if matches!(op, ApiOp::Workload(..)) {
            self.cluster.pod_objects()
        } else {
            self.answer_objects(caller, op)
        };
        Some(objects * op.object_bytes(&self.model.parameters))
    }

    /// A seated request is done: whoever waits gets its seats, and the answer goes out.
    pub(crate) fn leave_server(&mut self, now: SimTime, slot: u32, answer: Outcome, calendar: &mut Calendar) {
        let request = self.requests.at_mut(slot);
        let server = request.server;
        let standing = std::mem::replace(&mut request.standing, Standing::Outside);
        if let Standing::OnCores(seat) | Standing::InEtcd(seat) = standing {
            if answer == Outcome::Succeeded && self.steady_state.is_sampled(self.requests.life(slot)) {
                self.take_sample(now, slot, seat);
            }
            self.leave_seats(now, slot, seat, calendar);
            self.seats_change(now, server, calendar);
        }
        self.respond(now, slot, answer, calendar);
    }
}
