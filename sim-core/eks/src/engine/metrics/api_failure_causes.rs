//! Failed Kubernetes API requests with their causes, and the API server CPU time of each client.

use crate::api_op::{ClientClass, Level, Outcome};
use crate::cause::{Cause, TimelineEventId};
use crate::engine::network::api_endpoint_dns::Address;
use crate::engine::network::vpc::SiteId;
use crate::plan::Plan;
use crate::record::{ApiFailures, ApiUser, Blockage, RequestDetails};
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// Collects the failures and the CPU usage of API clients after the warm-up.
#[derive(Clone, Debug)]
pub(crate) struct ApiFailureAndCpuMetrics {
    is_disabled: bool,
    counted_from: SimTime,
    failure_records: BTreeMap<ApiFailureKey, FailureStats>,
    /// The API server CPU time that clients have used. There is one entry per `ClientClass`, followed by one entry per
    /// client that the scenario defines by name.
    cpu_time_by_client: Vec<(ClientClass, SimDuration)>,
    /// The last API endpoint address that did not respond to a connection attempt, by client location. A location
    /// (`SiteId`) is a node group in one zone, or an external client.
    pub unresponsive_addresses: BTreeMap<SiteId, Address>,
}

/// The key by which failed requests are grouped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ApiFailureKey {
    /// The index of the client, if the scenario defines it by name. The numbering covers the external clients
    /// (`Plan::clients`) first, then the API clients that run in the cluster (`Plan::workloads`).
    pub(super) client: Option<usize>,
    pub(super) class: ClientClass,
    pub(super) level: Level,
    pub(super) outcome: Outcome,
    pub(super) cause: Cause,
    /// The two ends of the request's network path, if the path is blocked: the client's location, and the
    /// `Address::number` of the API endpoint address.
    pub(super) blocked_path: Option<(SiteId, u64)>,
}

#[derive(Clone, Debug)]
struct FailureStats {
    blocked_by: Option<Blockage>,
    count: u64,
    first_started_at: SimTime,
    last_failed_at: SimTime,
}

impl ApiFailureAndCpuMetrics {
    pub(super) fn new(plan: &Plan) -> Self {
        let client_classes = plan.clients.iter().map(|client| client.class.into());
        let workload_classes = plan.workloads.iter().map(|_| ClientClass::Workload);
        let classes = ClientClass::ALL.into_iter().chain(client_classes).chain(workload_classes);
        ApiFailureAndCpuMetrics {
            is_disabled: plan.modes.probes_off,
            counted_from: SimTime::ZERO + plan.warm_up,
            failure_records: BTreeMap::new(),
            cpu_time_by_client: classes.map(|class| (class, SimDuration::ZERO)).collect(),
            unresponsive_addresses: BTreeMap::new(),
        }
    }

    /// Returns whether a request that started at `started_at` is counted.
    pub(super) fn should_count_request(&self, started_at: SimTime) -> bool {
        !self.is_disabled && started_at >= self.counted_from
    }

    /// Returns whether a failed request with this `key` has already been counted.
    pub(super) fn has_failure_with_key(&self, key: &ApiFailureKey) -> bool {
        self.failure_records.contains_key(key)
    }

    /// Counts a failed request under this `key`. `blocked_by` is stored only for the first request with
    /// that key.
    pub(super) fn add_failure(
        &mut self,
        now: SimTime,
        started_at: SimTime,
        key: ApiFailureKey,
        blocked_by: Option<Blockage>,
    ) {
        let entry = self.failure_records.entry(key).or_insert(FailureStats {
            blocked_by,
            count: 0,
            first_started_at: started_at,
            last_failed_at: now,
        });
        entry.count += 1;
        entry.first_started_at = entry.first_started_at.min(started_at);
        entry.last_failed_at = now;
    }

    /// Counts the CPU time of an admitted request.
    #[inline]
    pub fn add_cpu_time(&mut self, now: SimTime, client: Option<usize>, class: ClientClass, cpu: SimDuration) {
        if self.should_count_request(now) {
            let index = client.map_or(class as usize, |client| ClientClass::ALL.len() + client);
            let (_, total) = &mut self.cpu_time_by_client[index];
            *total += cpu;
        }
    }

    /// Returns `details` after adding two lists: the failed API requests, and the API server CPU time of each client.
    pub fn extend_request_details(&self, details: RequestDetails, plan: &Plan) -> RequestDetails {
        RequestDetails {
            api_failures: self.failure_records(plan),
            api_users: self.cpu_usage_by_client(plan),
            ..details
        }
    }

    fn failure_records(&self, plan: &Plan) -> Vec<ApiFailures> {
        let record = |(key, failures): (&ApiFailureKey, &FailureStats)| ApiFailures {
            client: key.client.and_then(|client| client_name(plan, client)),
            class: key.class,
            level: key.level,
            outcome: key.outcome,
            event: key.cause.map(TimelineEventId::index),
            blocked_by: failures.blocked_by.clone(),
            count: failures.count,
            first: failures.first_started_at,
            last: failures.last_failed_at,
        };
        self.failure_records.iter().map(record).collect()
    }

    /// Returns the clients that used API server CPU time, in descending order of usage.
    fn cpu_usage_by_client(&self, plan: &Plan) -> Vec<ApiUser> {
        let user = |(index, (class, cpu)): (usize, &(ClientClass, SimDuration))| ApiUser {
            client: index.checked_sub(ClientClass::ALL.len()).and_then(|client| client_name(plan, client)),
            class: *class,
            cpu_s: cpu.as_secs_f64(),
        };
        let mut users: Vec<ApiUser> =
            self.cpu_time_by_client.iter().enumerate().map(user).filter(|user| user.cpu_s > 0.0).collect();
        users.sort_by(|one, other| other.cpu_s.total_cmp(&one.cpu_s));
        users
    }
}

fn client_name(plan: &Plan, index: usize) -> Option<String> {
    let names = plan.clients.iter().map(|client| &client.name);
    names.chain(plan.workloads.iter().map(|workload| &workload.name)).nth(index).cloned()
}
