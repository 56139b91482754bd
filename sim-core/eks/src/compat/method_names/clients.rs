//! The released method names of the API clients.

use crate::api_op::Outcome;
use crate::engine::clients::backoff::Backoff;
use crate::engine::clients::connections::{Connection, ConnectionState, Connections};
use crate::engine::clients::external::ExternalClientState;
use crate::engine::clients::in_cluster::Process;
use crate::engine::clients::informer::Informer;
use crate::engine::clients::load_generator::Submitter;
use crate::engine::clients::outage::OutageTracker;
use crate::ids::{ApiServerId, ConnectionRef};
use crate::parameters::{CiParameters, InformerParameters};
use sim_kernel::{SimDuration, SimTime};

impl Backoff {
    forward!(failed => record_failure(
        &mut self, now: SimTime, jitter_fraction: f64, parameters: &InformerParameters
    ) -> SimDuration);
}

impl Connection {
    forward!(given_up_at => health_check_deadline(
        &self, since: SimTime, read_idle: SimDuration, ping_timeout: SimDuration
    ) -> SimTime);
}

impl Connections {
    forward!(life => handle_of(&self, slot: u32) -> ConnectionRef);
    forward!(lives => is_current(&self, connection: ConnectionRef) -> bool);
    forward!(turn => transition(&mut self, slot: u32, state: ConnectionState) -> ConnectionRef);
    forward!(is_over => is_drained(&self, slot: u32) -> bool);
}

impl ExternalClientState {
    forward!(job_succeeded => record_job_success(&mut self, job: u32));
    forward!(job_failed => record_job_failure(&mut self, job: u32, retry: &CiParameters) -> Option<SimDuration>);
}

impl Process {
    forward!(starts => start(&mut self));
    forward!(ends => stop(&mut self) -> bool);
    forward!(turn => reserve_token(&mut self, now: SimTime) -> SimTime);
}

impl Informer {
    forward!(seen => synced_until(&self) -> Option<SimTime>);
    forward!(lists => record_list(&mut self, now: SimTime));
    forward!(watches => start_watches(&mut self, server: ApiServerId) -> u32);
    forward!(breaks => stop_watches(&mut self, synced_until: Option<SimTime>) -> Option<ApiServerId>);
    forward!(may_retry => try_count_retry(&mut self, retries: u64) -> bool);
}

impl Submitter {
    forward!(begins => initialize(&mut self, connection: u32, pods: usize));
    forward!(creates => mark_created(&mut self, row: u32) -> bool);
}

impl OutageTracker {
    forward!(hears => record_outcome(
        &mut self, now: SimTime, started_at: SimTime, outcome: Outcome
    ) -> Option<SimDuration>);
    forward!(succeeded => record_success(&mut self, now: SimTime) -> Option<SimDuration>);
    forward!(failed => record_failure(&mut self, started_at: SimTime));
    forward!(ends => on_client_stopped(&mut self, now: SimTime));
    forward!(lasts => longest_unresolved_outage(&self, now: SimTime) -> Option<SimDuration>);
}
