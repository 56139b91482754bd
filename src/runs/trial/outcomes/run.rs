//! The outcome of each service in one run.

use super::roots::recorded_root;
use sim_eks::objects::ServiceLimits;
use sim_eks::record::{DetailedRecord, DownReasonKind, LimitDoubt, LimitStatus, ServiceDowntime, ServiceImpact};
use sim_kernel::{SimDuration, SimTime, SortedMap};

/// An outage is near its limit if it takes at least this fraction of the limit. The value is an assumption.
const NEAR_LIMIT_FRACTION: f64 = 0.75;

/// The total time for which a service was impaired in one way, in one run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ImpairedTime {
    pub total: SimDuration,
    /// Whether the service was still impaired at the end of the run. If so, `total` is a lower bound.
    pub is_unfinished: bool,
    /// Whether the service had never worked before. If so, no fault is to blame.
    pub never_ran: bool,
}

/// What happened to one service or dependency in one run.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServiceOutcome {
    /// The time in which the service did not work for its users, for any reason.
    pub down: ImpairedTime,
    /// The time in which the service had no serving pod.
    pub without_pods: ImpairedTime,
    /// The time in which a replica was missing.
    pub degraded: ImpairedTime,
    /// The synthetic requests that failed at the service's real entry points, as the time in which it gets that many.
    pub dropped: SimDuration,
    /// The failed share of its requests, summed over time. It includes `down`, and leaves out the guessed calls.
    pub lost: SimDuration,
    /// The time lost if the guessed calls are real, as the service's row shows it.
    pub lost_with_guesses: SimDuration,
    /// Whether it still lost time at the end of the run, with the guessed calls.
    pub is_losing_at_end: bool,
    pub failed_requests: u64,
    /// The time down if the guessed calls are real.
    pub down_with_guesses: SimDuration,
    pub doubt: Option<LimitDoubt>,
    /// The desired replicas; 0 if the service lost none.
    pub replicas: u32,
    /// The number of pods of the workload with this name that were unschedulable before any fault.
    pub unschedulable_pods: u32,
    pub is_dependency: bool,
    /// The limit; `None` if the service has none, or was never down.
    pub limit: Option<SimDuration>,
    pub status: LimitStatus,
    /// The reasons for `down`. That of the longest period comes first.
    pub reasons: Vec<DownReasonKind>,
    /// The service whose failure caused the longest period of `down`; `None` if it is this service.
    pub root: Option<String>,
}

/// The outcomes of the services that were impaired in one run, by name.
#[derive(Debug, Default)]
pub(crate) struct RunOutcomes(SortedMap<String, ServiceOutcome>);

impl RunOutcomes {
    /// Reads the record of a run that ended at `end`.
    pub fn of(record: &DetailedRecord, end: SimTime) -> RunOutcomes {
        let mut outcomes: SortedMap<String, ServiceOutcome> = SortedMap::new();
        for downtime in &record.details.service_downtimes {
            outcomes.insert(downtime.service.clone(), ServiceOutcome::of_downtime(downtime, end));
        }
        for impact in record.details.services.iter().filter(|impact| impact.is_service) {
            outcomes.entry(impact.service.clone()).or_default().set_missing_replicas(impact);
        }
        for loss in record.details.request_losses.iter().filter(|loss| loss.counts_as_synthetic_loss()) {
            let dropped = &mut outcomes.entry(loss.service.clone()).or_default().dropped;
            *dropped = loss.lost.max(*dropped);
        }
        for requests in &record.details.service_requests {
            if requests.down.max(requests.lost) > SimDuration::ZERO || requests.doubt.is_some() {
                let outcome = outcomes.entry(requests.service.clone()).or_default();
                (outcome.down_with_guesses, outcome.doubt) = (requests.down, requests.doubt.clone());
                outcome.lost = requests.lost - requests.lost_by_guess;
                (outcome.lost_with_guesses, outcome.failed_requests) = (requests.lost, requests.failed);
                outcome.is_losing_at_end |= requests.is_losing_at_end;
            }
        }
        for pods in record.details.baseline.iter().flat_map(|baseline| &baseline.unschedulable) {
            outcomes.entry(pods.workload.clone()).or_default().unschedulable_pods = pods.pods;
        }
        RunOutcomes(outcomes)
    }

    pub fn get(&self, service: &str) -> Option<&ServiceOutcome> {
        self.0.get(service)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&String, &ServiceOutcome)> + Clone {
        self.0.iter()
    }
}

impl ServiceOutcome {
    fn of_downtime(downtime: &ServiceDowntime, end: SimTime) -> ServiceOutcome {
        let mut reasons = Vec::new();
        for period in downtime.longest_period(end).into_iter().chain(&downtime.periods) {
            let reason = DownReasonKind::of(&period.reason);
            reasons.extend((!reasons.contains(&reason)).then_some(reason));
        }
        ServiceOutcome {
            down: ImpairedTime {
                total: downtime.down,
                is_unfinished: downtime.is_down_at_end,
                never_ran: downtime.never_ran,
            },
            lost: downtime.lost,
            lost_with_guesses: downtime.lost,
            is_losing_at_end: downtime.is_down_at_end,
            is_dependency: downtime.is_dependency,
            limit: downtime.limit,
            status: downtime.status,
            reasons,
            root: Some(recorded_root(downtime, end)).filter(|root| *root != downtime.service).map(str::to_owned),
            ..ServiceOutcome::default()
        }
    }

    fn set_missing_replicas(&mut self, impact: &ServiceImpact) {
        let never_ran = impact.never_served();
        self.without_pods = ImpairedTime { total: impact.down, is_unfinished: impact.is_down_at_end, never_ran };
        self.degraded = ImpairedTime { total: impact.degraded, is_unfinished: impact.is_degraded_at_end, never_ran };
        self.replicas = impact.replicas;
    }

    pub fn is_over_limit(&self) -> bool {
        self.status == LimitStatus::Over
    }

    /// Returns whether the service is down for so long that another run may well exceed its limit.
    pub fn is_near_limit(&self) -> bool {
        self.limit.is_some_and(|limit| self.down.total >= limit.scaled(NEAR_LIMIT_FRACTION))
    }

    /// Returns whether the service is over its limit, or will probably be. A long outage that outlasts the run is
    /// assumed to exceed any limit.
    pub fn is_bound_to_exceed_limit(&self) -> bool {
        self.is_over_limit()
            || self.limit.is_some() && self.down.is_unfinished && self.down.total >= ServiceLimits::DEFAULT_OTHER
    }
}
