//! The processing of a request in its pod.
//!
//! ```text
//! (503 | queue) -> worker -> own work, when it gets CPU -> calls, stage by stage -> reply
//! ```

use sim_kernel::{Purpose, SimDuration, SimTime};

use super::Step;
use crate::change::Process;
use crate::components::fabric::Path;
use crate::components::service::Work;
use crate::components::tries::{Phase, Try};
use crate::facts::{Cause, Failure, Symptom};
use crate::ids::{ServerId, TryId};
use crate::traffic::Traffic;

pub const WORK: Purpose = Purpose::new("traffic/work");

impl Traffic {
    #[inline(always)]
    pub(super) fn reach_pod(&mut self, now: SimTime, id: TryId) {
        let this = &mut self.tries[id];
        let server_id = this.route.server;
        let server = &mut self.servers[server_id.index()];
        if server.process == Process::Frozen {
            return self.reach_frozen_pod(now, id);
        }
        (this.is_held, this.life, this.first_pool) = (true, server.life, server.first_pool);
        server.in_flight += 1;
        if server.queue.is_empty() && server.workers.take(now) {
            self.count_accepted(id);
            return self.work(now, id);
        }
        let (length, expected_wait) = server.waiting(now);
        if length < self.layout.services[server.service.index()].queue as usize {
            server.queue.push_back((now, id));
            if server.queue.len() == 1 {
                self.wake_at_first_end(server_id);
            }
            self.count_accepted(id);
            self.blame(id, Cause::Queueing, expected_wait);
        } else {
            this.error = Some(Failure { symptom: Symptom::Http503, cause: Cause::QueueFull, at: server.service });
            self.reply(now, id);
        }
    }

    #[inline(always)]
    pub(super) fn count_accepted(&mut self, id: TryId) {
        let route = self.tries[id].route;
        let server = &mut self.servers[route.server.index()];
        server.accepted += 1;
        let (bytes, zone) = (self.layout.services[server.service.index()].bytes, server.zone);
        let via = self.targets.get(route.target.index()).map_or(route.from, |target| target.zone);
        self.counts(id).carry(bytes, [route.from, via, zone]);
    }

    /// Starts the work of an attempt that has acquired a worker.
    fn work(&mut self, now: SimTime, id: TryId) {
        let end = now + self.draw_work(now, id);
        let this = &self.tries[id];
        let service = &self.layout.services[self.servers[this.route.server.index()].service.index()];
        let makes_calls = !service.calls.is_empty() && this.error.is_none();
        if !(makes_calls && service.holds_worker) {
            self.release_worker(end, this.route.server);
        }
        if makes_calls { self.steps.schedule(end, Step::Call(id)) } else { self.reply(end, id) }
    }

    /// Draws an attempt's service time and whether it ends in an error, and charges its CPU time. Returns its duration.
    #[inline(always)]
    fn draw_work(&mut self, now: SimTime, id: TryId) -> SimDuration {
        let this = &mut self.tries[id];
        let server = &mut self.servers[this.route.server.index()];
        let (pod, shared) = (server.impairment, self.services[server.service.index()].impairment);
        let mut draw = self.run.draw(WORK, this.key, 0);
        let Work { time, cpu } = self.handlers[server.service.index()].draw_work(
            &this.request,
            (&self.run, this.key),
            [pod, shared],
            &mut draw,
        );
        let errors = pod.errors + shared.errors - pod.errors * shared.errors;
        if errors > 0.0 && draw.chance(errors) {
            this.error = Some(Failure { symptom: Symptom::Http500, cause: Cause::Application, at: server.service });
        }
        let cpu_wait = server.reserve_cpu(&mut self.cores, now, cpu);
        let cpu_wait = cpu_wait + server.wait_to_run(now, time, cpu_wait);
        this.travel += server.delay;
        let service_time = time + server.delay;
        if service_time >= self.notable_delay {
            self.blame(id, Cause::Slow, service_time);
        }
        if cpu_wait > SimDuration::ZERO {
            self.counts(id).throttled += 1;
            self.blame(id, Cause::Throttled, cpu_wait);
        }
        time + cpu_wait
    }

    #[inline(always)]
    pub(super) fn leave_pod(&mut self, id: TryId) {
        let this = &self.tries[id];
        let server = &mut self.servers[this.route.server.index()];
        server.in_flight -= u32::from(server.life == this.life);
        self.tries.let_go(id);
    }

    #[inline(always)]
    pub(super) fn release_worker(&mut self, at: SimTime, id: ServerId) {
        let server = &mut self.servers[id.index()];
        if self.is_one_by_one {
            return self.steps.schedule(at, Step::WorkerFree(id, server.life));
        }
        server.workers.release_at(at);
        if !server.queue.is_empty() {
            self.wake_at(at, id);
        }
    }

    fn wake_at_first_end(&mut self, id: ServerId) {
        self.wake_at(self.servers[id.index()].workers.first_end(), id);
    }

    pub(super) fn wake_at(&mut self, at: SimTime, id: ServerId) {
        let server = &mut self.servers[id.index()];
        if at < server.wake {
            server.wake = at;
            self.steps.schedule(at, Step::Wake(id));
        }
    }

    pub(super) fn wake(&mut self, now: SimTime, id: ServerId) {
        // Ignores a superseded wake-up, which would otherwise schedule yet another one.
        if self.servers[id.index()].wake != now {
            return;
        }
        self.serve_queue(now, id);
        self.servers[id.index()].wake = SimTime::MAX;
        let server = &self.servers[id.index()];
        if !server.queue.is_empty() && server.process != Process::Frozen {
            self.wake_at_first_end(id);
        }
    }

    pub(super) fn worker_free(&mut self, now: SimTime, id: ServerId, life: u16) {
        if self.servers[id.index()].life == life {
            self.servers[id.index()].workers.release();
            self.serve_queue(now, id);
        }
    }

    fn serve_queue(&mut self, now: SimTime, server: ServerId) {
        if self.servers[server.index()].process == Process::Frozen {
            return;
        }
        let drops_abandoned = self.handlers[self.servers[server.index()].service.index()].drops_abandoned;
        while let Some(&(since, id)) = self.servers[server.index()].queue.front()
            && self.servers[server.index()].workers.take(now)
        {
            self.servers[server.index()].queue.pop_front();
            if drops_abandoned && self.tries[id].phase != Phase::Waiting {
                self.servers[server.index()].workers.release();
                self.leave_pod(id);
                continue;
            }
            self.counts(id).wait(now - since);
            if now - since >= self.notable_delay {
                self.blame(id, Cause::Queueing, now - since);
            }
            self.work(now, id);
        }
    }

    /// Returns the reason why the pod that holds an attempt can no longer work on it, if any.
    #[inline(always)]
    pub(super) fn halted(&self, this: &Try) -> Option<Cause> {
        if this.request.sent >= self.changed {
            return None;
        }
        let server = &self.servers[this.route.server.index()];
        let killed = (server.life != this.life).then_some(Cause::PodKilled);
        let frozen = (server.process == Process::Frozen).then_some(Cause::PodFrozen);
        self.fabric.path_to_node(server.zone, server.node).err().or(killed).or(frozen)
    }

    /// Returns the reason why the response to an attempt cannot reach the client, if any.
    #[inline(always)]
    pub(super) fn lost(&self, this: &Try) -> Option<Cause> {
        if this.request.sent >= self.changed {
            return None;
        }
        self.lost_by_change(this)
    }

    #[cold]
    fn lost_by_change(&self, this: &Try) -> Option<Cause> {
        match self.path_back(this) {
            Err(Cause::BalancerUnreachable) => Some(Cause::BalancerUnreachable),
            path => self.halted(this).or(path.err()),
        }
    }

    /// Returns the path from an attempt's pod back to its client, or the cause of its failure.
    pub(super) fn path_back(&self, this: &Try) -> Result<Path, Cause> {
        let sender = &self.senders[this.request.flow.index()];
        let last_leg = match sender.front {
            Some(_) => self.fabric.path_to_balancer(this.route.from)?,
            None if sender.is_call => self.servers[this.request.client as usize].link,
            None => Path::default(),
        };
        let path = self.path_of(this.route)?;
        if last_leg.loss >= 1.0 { Err(Cause::Network) } else { Ok(path.then(last_leg)) }
    }
}
