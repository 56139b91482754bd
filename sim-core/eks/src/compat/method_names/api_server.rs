//! The released method names of the API servers and leader election.

use crate::api_op::{Level, Resource};
use crate::cause::Cause;
use crate::engine::api_server::authentication::{Sts, StsFailure, TokenCache, TokenReview};
use crate::engine::api_server::cores::{CoreTimer, Cores, CpuJob};
use crate::engine::api_server::fleet::{ApiServerSpec, Fleet, ServerInstanceState};
use crate::engine::api_server::flow_control::Width;
use crate::engine::api_server::flow_control::{Admission, FlowControl, Seat};
use crate::engine::api_server::load_balancer::Nlb;
use crate::engine::api_server::memory::Memory;
use crate::engine::api_server::requests::{Request, Requests};
use crate::engine::api_server::scaling::ScalingState;
use crate::engine::api_server::server::{ApiServer, Phase};
use crate::engine::api_server::watch_cache::WatchCache;
use crate::engine::api_server::webhooks::Webhooks;
use crate::engine::leader_election::lease::LeaderLease;
use crate::engine::network::api_endpoint_dns::Addresses;
use crate::ids::{ApiServerId, NodeId, PodId, RequestRef};
use crate::parameters::ScalingParameters;
use crate::plan::{WebhookFailureMode, ZoneId};
use sim_kernel::{SimDuration, SimTime};

impl Sts {
    forward!(fails => start_failure(&mut self, failure: StsFailure, cause: Cause));
    forward!(recovers => end_failure(&mut self));
    forward!(ask => review_token(&self, latency: SimDuration, timeout: SimDuration) -> TokenReview);
}

impl TokenCache {
    forward!(knows => contains(&self, node: NodeId, now: SimTime) -> bool);
    forward!(learns => insert(&mut self, node: NodeId, renewed_at: SimTime, expires_at: SimTime));
    forward!(forgets_all => clear(&mut self));
}

impl Cores {
    forward!(inside => job_count(&self) -> u64);
    forward!(collects => charge_fan_out_cpu(&mut self, cpu: SimDuration));
    forward!(wakes => charge_wakeup_cpu(&mut self, cpu: SimDuration));
    forward!(arrive => submit(&mut self, now: SimTime, job: CpuJob, cpu: SimDuration));
    forward!(ask => on_timer(&mut self, now: SimTime, core: u8, generation: u32) -> Option<CpuJob>);
    forward!(next_ring => pop_timer(&mut self) -> Option<CoreTimer>);
    forward!(lose_all => drop_all(&mut self) -> Vec<CpuJob>);
    forward!(turn => fan_out_delay(&self, cpu_per_watcher: SimDuration, watchers: u64, fraction: f64) -> SimDuration);
}

impl Fleet {
    forward!(kind => spec(&self) -> ApiServerSpec);
    forward!(wanted => desired_count(&self) -> usize);
    forward!(with => servers_with_role(&self, state: ServerInstanceState) -> impl Iterator<Item = ApiServerId>);
}

impl FlowControl {
    forward!(is_in_its_rounds => stagger_borrowing_period(&mut self, fraction_left: f64));
    forward!(seats_wanted => demand_seat_seconds(&self, level: Level) -> f64);
    forward!(widest => max_seats_per_request(&self, level: Level) -> u64);
    forward!(arrive => start_request(
        &mut self, now: SimTime, level: Level, flow: u64, request: RequestRef, width: Width
    ) -> Admission);
    forward!(leave => finish_request(&mut self, now: SimTime, seat: Seat) -> Option<SimDuration>);
    forward!(last_seats_free => release_final_seats(&mut self, now: SimTime, level: Level, seats: u64));
    forward!(give_up => cancel_queued_request(
        &mut self, now: SimTime, level: Level, queue: u16, request: RequestRef
    ) -> bool);
    forward!(retry_after => record_rejection(&mut self, now: SimTime, level: Level) -> u64);
    forward!(next_seated => pop_dispatched(&mut self) -> Option<(RequestRef, Seat)>);
    forward!(alarm => arm_borrowing_timer(&mut self) -> Option<SimTime>);
    forward!(period_ends => on_borrowing_period_end(&mut self, now: SimTime));
    forward!(lose_all => drop_all(&mut self, now: SimTime) -> Vec<RequestRef>);
    forward!(inside => request_count(&self) -> u64);
}

impl Nlb {
    forward!(begin_round => restart_health_checks(&mut self, node: ZoneId, server: ApiServerId) -> u32);
    forward!(is_round => is_health_check_current(&self, node: ZoneId, server: ApiServerId, generation: u32) -> bool);
    forward!(checked => record_health_check(
        &mut self, node: ZoneId, server: ApiServerId, passed: bool
    ) -> Option<(bool, u32)>);
    forward!(route => apply_health_change(&mut self, node: ZoneId, server: ApiServerId, change: u32));
    forward!(address_dies => mark_node_unreachable(&mut self, zone: ZoneId));
    forward!(address_lives => mark_node_reachable(&mut self, zone: ZoneId));
    forward!(next_publication => count_dns_update(&mut self, zone: ZoneId) -> u32);
    forward!(answer => dns_addresses(&self) -> Addresses);
}

impl Memory {
    forward!(takes => allocate(&mut self, bytes: u64, cache_bytes: u64) -> bool);
    forward!(frees => free(&mut self, bytes: u64));
    forward!(is_lost => free_all(&mut self));
    forward!(look => take_peak_utilization(&mut self, cache_bytes: u64) -> f64);
}

impl Request {
    forward!(is_in_hand => is_pending_on_server(&self) -> bool);
    forward!(next_try => start_etcd_attempt(&mut self));
}

impl Requests {
    forward!(life => handle_of(&self, slot: u32) -> RequestRef);
    forward!(lives => is_current(&self, request: RequestRef) -> bool);
}

impl ScalingState {
    forward!(look => evaluate(
        &mut self, utilization: f64, required_size: u8, current_size: u8, parameters: &ScalingParameters
    ) -> Option<u8>);
}

impl ApiServer {
    forward!(goes => try_transition(&mut self, from: Phase, to: Phase) -> bool);
    forward!(cpu_since_asked => sample_cpu_time(&mut self) -> SimDuration);
    forward!(life => generation(&self) -> u32);
    forward!(die => fail_machine(&mut self, now: SimTime, cause: Cause) -> Vec<RequestRef>);
}

impl WatchCache {
    forward!(starts => reset(&mut self, now: SimTime));
    forward!(is_filled_now => mark_initialized(&mut self));
    forward!(changes => record_change(&mut self, now: SimTime, resource: Resource));
}

impl Webhooks {
    forward!(fails => start_failure(&mut self, webhook: usize, mode: WebhookFailureMode, cause: Cause));
    forward!(recovers => end_failure(&mut self, webhook: usize));
    forward!(lists => update_endpoint(&mut self, workload: usize, pod: PodId, is_endpoint: bool));
}

impl LeaderLease {
    forward!(holder_ran => initialize_holder(&mut self, server: ApiServerId, next: SimDuration, interval: SimDuration));
    forward!(standby_ran => initialize_standby(
        &mut self, server: ApiServerId, next: SimDuration, interval: SimDuration, since_renewal: SimDuration
    ));
    forward!(acting => active_leader(&self) -> Option<(ApiServerId, u32)>);
    forward!(tries => record_attempt(&mut self, server: ApiServerId, now: SimTime));
    forward!(look => observe_record(&mut self, server: ApiServerId, now: SimTime) -> bool);
    forward!(act => start_leading(&mut self));
    forward!(gives_up_at => renew_deadline_at(&self, server: ApiServerId) -> Option<SimTime>);
}
