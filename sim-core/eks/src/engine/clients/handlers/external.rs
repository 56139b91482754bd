//! External clients: administrators and CI systems. Each command is a separate process with its own connection. A
//! command starts on schedule even if earlier commands have not finished.
//!
//! ```text
//! administrator: timer -> get or list -> succeeds or fails
//! CI system:     timer -> apply -> fails -> backoff -> apply ... -> succeeds, or runs out of attempts
//! both:          429 -> Retry-After -> the same request, up to ten times
//! ```
//!
//! A command is one request. Its latency excludes the start of kubectl, `aws eks get-token` and API discovery.

use super::outage_metrics::log_failed_command;
use crate::api_op::{ApiOp, Caller, Outcome};
use crate::cause::Cause;
use crate::engine::clients::connections::{ConnectionOwner, NONE};
use crate::engine::event::{Calendar, Event};
use crate::engine::network::vpc::SiteId;
use crate::engine::network::zones::{NetworkLocation, Origin};
use crate::engine::world::World;
use crate::plan::{ExternalClient, ZoneId};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimTime, StreamId};

const COMMAND_INTERVAL_STREAM: StreamId = StreamId::new("external/interval");
const COMMAND_KIND_STREAM: StreamId = StreamId::new("external/command");

impl World {
    /// Schedules the next command of an external client.
    pub(crate) fn schedule_next_external_command(&mut self, now: SimTime, client: u32, calendar: &mut Calendar) {
        if self.etcd.is_runaway_client(Caller::External(client)) {
            return; // The fault that starts a runaway client also sets its request rate.
        }
        let external = &mut self.clients.external_clients[client as usize];
        let command = external.next_command();
        let distribution = match external.class {
            ExternalClient::Admin => &self.model.parameters.admin.interval,
            ExternalClient::Ci => &self.model.parameters.ci.interval,
            ExternalClient::Exec => &self.model.parameters.exec.interval,
        };
        let delay =
            distribution.duration(&mut self.key.draw(COMMAND_INTERVAL_STREAM, u64::from(client), u64::from(command)));
        calendar.schedule(now + delay, Event::ExternalCommand(client, command));
    }

    /// Runs the command of an external client that is due, and schedules the client's next command.
    pub(crate) fn on_external_command_due(&mut self, now: SimTime, client: u32, command: u32, calendar: &mut Calendar) {
        self.schedule_next_external_command(now, client, calendar);
        if self.clients.is_external_client_host_down(&self.zones, client) {
            let external = &self.clients.external_clients[client as usize];
            self.metrics.requests.record_unsent_request(now, external.class.into());
            return self.metrics.clients.record_unsent_request(now, self.vpc.kind_of(external.origin.site));
        }
        let op = match self.clients.external_clients[client as usize].class {
            ExternalClient::Ci => ApiOp::Apply(command),
            ExternalClient::Exec => ApiOp::Exec(command),
            ExternalClient::Admin => {
                let list_fraction = self.model.parameters.admin.list_share;
                let mut draw = self.key.draw(COMMAND_KIND_STREAM, u64::from(client), u64::from(command));
                if draw.chance(list_fraction) { ApiOp::List(command) } else { ApiOp::Get(command) }
            }
        };
        self.run_external_client_command(now, client, op, calendar);
    }

    /// Abandons the commands of the external clients in a zone that has lost power. Their outage begins.
    pub(crate) fn stop_external_clients_in_zone(&mut self, now: SimTime, zone: ZoneId) {
        for slot in 0..self.connections.slots() {
            let connection = self.connections.at(slot);
            let is_in_zone = connection.origin.place == NetworkLocation::Zone(zone);
            if is_in_zone && matches!(connection.owner, ConnectionOwner::External(_)) && connection.first != NONE {
                self.abandon_connection(now, slot);
            }
        }
        // Skip the runaway clients, which fill etcd, because no user waits for them. They are the only external clients
        // with the location `SiteId::CONTROL_PLANE`.
        let is_user_in_zone =
            |origin: &Origin| origin.place == NetworkLocation::Zone(zone) && origin.site != SiteId::CONTROL_PLANE;
        for external in self.clients.external_clients.iter_mut().filter(|external| is_user_in_zone(&external.origin)) {
            external.outage.record_failure(now);
        }
    }

    /// Sends the request of a command again. It gets a new connection, although kubectl would keep its own after a 429.
    pub(crate) fn retry_command(&mut self, now: SimTime, client: u32, command: u32, calendar: &mut Calendar) {
        let Some(op) = self.clients.external_clients[client as usize].retried_command(command) else { return };
        if self.clients.is_external_client_host_down(&self.zones, client) {
            return log_failed_command(self, client, op);
        }
        self.send_api_request(now, Caller::External(client), op, None, calendar);
    }

    /// Handles the outcome of an external client's command. A failed CI job is retried until it runs out of attempts.
    pub(crate) fn on_external_command_response(
        &mut self,
        now: SimTime,
        client: u32,
        op: ApiOp,
        outcome: Outcome,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        if self.etcd.is_runaway_client(Caller::External(client)) {
            return; // A runaway client ignores failures.
        }
        let (external, parameters) = (&mut self.clients.external_clients[client as usize], &self.model.parameters);
        if let ApiOp::Apply(command) | ApiOp::Get(command) | ApiOp::List(command) = op
            && external.try_count_retry(op, outcome, parameters.informer.retries)
        {
            return calendar.schedule(now + self.clients.current_retry_after, Event::CiRetry(client, command));
        }
        match op {
            ApiOp::Apply(job) if outcome == Outcome::Succeeded => external.record_job_success(job),
            ApiOp::Apply(job) => {
                if let Some(delay) = external.record_job_failure(job, &parameters.ci) {
                    return calendar.schedule(now + delay, Event::CiRetry(client, job));
                }
                let message = || "CI job failed on its last attempt".to_owned();
                self.metrics.timeline.record(now, Weight::Step, cause, EventKind::CiFailed, (), message);
            }
            _ => self.on_cluster_deletion_response(now, client, op, outcome, cause),
        }
        if outcome == Outcome::Succeeded {
            self.clients.external_clients[client as usize].end_command(op);
        } else {
            log_failed_command(self, client, op);
        }
    }
}
