//! Administrators and CI systems on the internet. Each command is a process of its own with a connection of its own;
//! commands begin when they are due, whether or not earlier ones have ended.
//!
//! ```text
//! administrator: due -> get or list -> answered or failed, nobody tries again
//! CI system:     due -> apply -> failed -> pause -> apply ... -> succeeded, or failed for good
//! ```

use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::clients::connections::NONE;
use crate::engine::clients::connections::Owner;
use crate::engine::event::{Calendar, Event};
use crate::engine::network::vpc::SiteId;
use crate::engine::network::zones::{Origin, Place};
use crate::engine::world::World;
use crate::plan::{ExternalClient, ZoneId};
use crate::record::{EventKind, Weight};
use sim_kernel::{Purpose, SimTime};

const INTERVAL: Purpose = Purpose::new("external/interval");
const COMMAND: Purpose = Purpose::new("external/command");

impl World {
    /// Sets the time of a client's next command.
    pub(crate) fn external_waits(&mut self, now: SimTime, client: u32, calendar: &mut Calendar) {
        if self.etcd.is_runaway(Caller::External(client)) {
            return; // its fault sets its pace
        }
        let external = &mut self.clients.externals[client as usize];
        let command = external.next_command();
        let law = match external.class {
            ExternalClient::Admin => &self.model.parameters.admin.interval,
            ExternalClient::Ci => &self.model.parameters.ci.interval,
            ExternalClient::Exec => &self.model.parameters.exec.interval,
        };
        let pause = law.duration(&mut self.key.draw(INTERVAL, u64::from(client), u64::from(command)));
        calendar.schedule(now + pause, Event::External(client, command));
    }

    /// A client's next command is due.
    pub(crate) fn external(&mut self, now: SimTime, client: u32, command: u32, calendar: &mut Calendar) {
        self.external_waits(now, client, calendar);
        if self.host_is_dead(client) {
            return self
                .metrics
                .clients
                .cannot_begin(now, self.vpc.kind_of(self.clients.externals[client as usize].origin.site));
        }
        let op = match self.clients.externals[client as usize].class {
            ExternalClient::Ci => ApiOp::Apply(command),
            ExternalClient::Exec => ApiOp::Exec(command),
            ExternalClient::Admin => {
                let lists = self.model.parameters.admin.list_share;
                let mut draw = self.key.draw(COMMAND, u64::from(client), u64::from(command));
                if draw.chance(lists) { ApiOp::List(command) } else { ApiOp::Get(command) }
            }
        };
        self.run_command(now, client, op, calendar);
    }

    /// Whether the host of a client lies in a zone without power.
    fn host_is_dead(&self, client: u32) -> bool {
        matches!(self.clients.externals[client as usize].origin.place, Place::Zone(zone) if !self.zones.has_power(zone))
    }

    /// The commands of clients whose hosts lie in a zone that loses power end with them. Their users have an outage, of
    /// which the API knows nothing.
    pub(crate) fn hosts_die(&mut self, now: SimTime, zone: ZoneId) {
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let is_there = connection.origin.place == Place::Zone(zone);
            if is_there && matches!(connection.owner, Owner::External(_)) && connection.first != NONE {
                self.abandon(now, slot);
            }
        }
        // A client that a fault lets run away is nobody's.
        let is_there = |of: &Origin| of.place == Place::Zone(zone) && of.site != SiteId::CONTROL_PLANE;
        for external in self.clients.externals.iter_mut().filter(|external| is_there(&external.origin)) {
            external.users_outage.failed(now);
        }
    }

    /// A CI job tries again.
    pub(crate) fn ci_retry(&mut self, now: SimTime, client: u32, job: u32, calendar: &mut Calendar) {
        if self.host_is_dead(client) {
            return;
        }
        self.call(now, Caller::External(client), ApiOp::Apply(job), None, calendar);
    }

    /// A command has ended. A CI job that failed is tried again a few times.
    pub(crate) fn external_answered(
        &mut self,
        now: SimTime,
        client: u32,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let ApiOp::Apply(job) = op else { return self.deletion_answered(now, client, op, outcome, cause) };
        if self.etcd.is_runaway(Caller::External(client)) {
            return; // it does not care
        }
        let external = &mut self.clients.externals[client as usize];
        if outcome == Outcome::Succeeded {
            return external.job_succeeded(job);
        }
        match external.job_failed(job, &self.model.parameters.ci) {
            Some(pause) => calendar.schedule(now + pause, Event::CiRetry(client, job)),
            None => {
                let what = || "CI job failed on its last attempt".to_owned();
                self.metrics.timeline.record(now, Weight::Step, cause, EventKind::CiFailed, (), what);
            }
        }
    }
}
