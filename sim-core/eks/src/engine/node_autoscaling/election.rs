//! Leader election among the pods of a node autoscaler or of the AWS Load Balancer Controller. Follows
//! client-go's `tools/leaderelection`.
//!
//! ```text
//! Starting -> reads the Lease -> Standby -> sees no renewal for the lease duration -> updates it -> Leader
//!     '-> the first request fails: exits                        renewals fail until the renew deadline: exits <-'
//! ```
//!
//! A Lease update takes effect when its response arrives. If the response is lost, the update counts as failed.
//!
//! # The Leases of node autoscalers
//!
//! Each pod reads or renews the Lease with API requests over its own connection, even if it is the only replica. So an
//! API outage, a dead connection or throttling can cost the leader its Lease. These requests load the API servers, but
//! count in no `api.availability` metric.
//!
//! | | Karpenter | Cluster Autoscaler |
//! | --- | --- | --- |
//! | Lease duration, renew deadline, retry period | 15 s, 10 s, 2 s | The same, or its `--leader-elect-*` flags |
//! | A deleted leader | Releases the Lease | Leaves it to expire |
//! | A restarted leader | Waits for the Lease to expire | Resumes at once |
//!
//! In `kube-system`, the requests use the priority level `leader-election`. Elsewhere they share `workload-low` with
//! all other workloads, unless a FlowSchema sends them to `leader-election`. Other custom FlowSchemas and priority
//! levels are not simulated, and cause a warning. A snapshot does not include FlowSchemas.

use crate::api_op::{AutoscalerLeaseClient, Outcome};
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::Containers;
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::lease_owner::LeaseOwner;
use crate::ids::{NodeId, PodId};
use crate::objects::LeaseTiming;
use sim_kernel::SimTime;

/// The contents of a Lease that has a holder (upstream: `LeaderElectionRecord`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LeaseRecord {
    holder: PodId,
    renewed_at: SimTime,
}

/// The Lease of one autoscaler.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lease {
    record: Option<LeaseRecord>,
    /// Whether the autoscaler was unable to scale at its last attempt, for example because it had no working leader.
    pub(super) is_autoscaler_stalled: bool,
}

impl Lease {
    pub(super) fn holder(&self) -> Option<PodId> {
        self.record.map(|record| record.holder)
    }

    pub(super) fn renew(&mut self, now: SimTime) {
        if let Some(record) = &mut self.record {
            record.renewed_at = now;
        }
    }

    pub(super) fn acquire(&mut self, now: SimTime, pod: PodId) {
        self.record = Some(LeaseRecord { holder: pod, renewed_at: now });
    }

    /// Releases the Lease if `pod` holds it. A standby can then acquire the Lease at its next attempt.
    pub(super) fn release(&mut self, pod: PodId) {
        self.record.take_if(|record| record.holder == pod);
    }
}

/// The role of an autoscaler pod in leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ElectionRole {
    /// No request has succeeded yet.
    Starting,
    /// The pod waits to acquire the Lease. `seen` is the Lease record that the pod last read, and `since` is the time
    /// at which it first read that record.
    Standby {
        seen: Option<LeaseRecord>,
        since: SimTime,
    },
    /// The pod is the leader. During a renewal, `deadline` is the time by which the renewal must succeed.
    Leader {
        deadline: Option<SimTime>,
    },
    Exited,
}

/// An autoscaler pod that takes part in leader election. The state belongs to the latest start of the pod's container.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaderCandidate {
    pub(super) owner: LeaseOwner,
    pub(super) client: AutoscalerLeaseClient,
    pub(super) pod: PodId,
    pub(crate) node: NodeId,
    /// The index of the pod's connection to the API server.
    pub(crate) connection: u32,
    /// The number of API requests sent so far. The number is part of the seed for the next request's random values.
    pub(crate) request_count: u32,
    /// The pod's container generation when this process started. The generation changes when the containers restart.
    pub(super) container_generation: u32,
    pub(super) role: ElectionRole,
    pub(super) last_attempt: SimTime,
    /// The error of the latest request and its cause, if that request failed.
    pub(super) last_failure: Option<(Outcome, Cause)>,
}

impl LeaderCandidate {
    /// Creates a candidate whose process has just started.
    pub(super) fn new(
        owner: LeaseOwner,
        client: AutoscalerLeaseClient,
        pod: PodId,
        container_generation: u32,
        node: NodeId,
        connection: u32,
    ) -> Self {
        LeaderCandidate {
            owner,
            client,
            pod,
            node,
            connection,
            request_count: 0,
            container_generation,
            role: ElectionRole::Starting,
            last_attempt: SimTime::ZERO,
            last_failure: None,
        }
    }

    /// Begins an attempt to read or renew the Lease. For a leader, the first attempt after a successful renewal sets
    /// the renew deadline.
    pub(super) fn begin_attempt(&mut self, now: SimTime, timing: LeaseTiming) {
        self.last_attempt = now;
        if let ElectionRole::Leader { deadline } = &mut self.role {
            deadline.get_or_insert(now + timing.renew_deadline);
        }
    }

    pub(super) fn is_leading(&self, now: SimTime) -> bool {
        matches!(self.role, ElectionRole::Leader { .. }) && !self.has_missed_renew_deadline(now)
    }

    pub(super) fn has_missed_renew_deadline(&self, now: SimTime) -> bool {
        matches!(self.role, ElectionRole::Leader { deadline: Some(deadline) } if now >= deadline)
    }

    /// Records a read of the Lease, and returns whether the candidate may try to acquire the Lease.
    ///
    /// The Cluster Autoscaler uses its host name as the holder identity, so a restarted container resumes its own Lease
    /// at once. The other controllers add a random suffix to the identity, so a restarted container must wait like any
    /// other standby.
    pub(super) fn on_lease_read(&mut self, now: SimTime, lease: &Lease, timing: LeaseTiming) -> bool {
        let since = match self.role {
            ElectionRole::Standby { seen, since } if seen == lease.record => since,
            _ => now,
        };
        self.role = ElectionRole::Standby { seen: lease.record, since };
        let is_own = |holder| holder == self.pod && self.owner == LeaseOwner::Autoscaler(Scaler::ClusterAutoscaler);
        lease.holder().is_none_or(is_own) || now >= since + timing.lease_duration
    }

    /// Returns whether the candidate's copy of the Lease is current. If it is not, an update of the Lease fails with a
    /// conflict.
    pub(super) fn has_current_lease_record(&self, lease: &Lease) -> bool {
        match self.role {
            ElectionRole::Standby { seen, .. } => seen == lease.record,
            ElectionRole::Leader { .. } => lease.holder() == Some(self.pod),
            ElectionRole::Starting | ElectionRole::Exited => false,
        }
    }

    /// Returns the time of the next attempt to read or renew the Lease. `jitter` is a standby's extra delay, as a
    /// multiple of the retry period.
    pub(super) fn next_attempt_time(&self, now: SimTime, timing: LeaseTiming, jitter: f64) -> SimTime {
        match self.role {
            ElectionRole::Leader { deadline: None } => now + timing.retry_period,
            ElectionRole::Leader { deadline: Some(deadline) } => {
                (self.last_attempt + timing.retry_period).min(deadline).max(now)
            }
            _ => now + timing.retry_period.scaled(1.0 + jitter),
        }
    }
}

pub(super) fn is_candidate_container_running(cluster: &ClusterState, candidate: LeaderCandidate) -> bool {
    let pod = &cluster.pods[candidate.pod.index()];
    pod.generation() == candidate.container_generation && pod.containers() == Containers::Running
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_kernel::SimDuration;

    const TIMING: LeaseTiming = LeaseTiming::CONTROLLER_RUNTIME;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn candidate(scaler: Scaler, pod: u32, role: ElectionRole) -> LeaderCandidate {
        let client = AutoscalerLeaseClient::new(pod, scaler == Scaler::Karpenter, true);
        LeaderCandidate { role, ..LeaderCandidate::new(scaler.into(), client, PodId(pod), 0, NodeId(0), 0) }
    }

    #[test]
    fn standby_waits_a_lease_duration_from_when_it_saw_the_last_renewal() {
        let (mut lease, mut standby) = (Lease::default(), candidate(Scaler::Karpenter, 2, ElectionRole::Starting));
        lease.acquire(at(0), PodId(1));
        let may_acquire = [100, 114, 115].map(|seconds| standby.on_lease_read(at(seconds), &lease, TIMING));
        assert_eq!(may_acquire, [false, false, true]);
        lease.renew(at(115));
        assert!(!standby.has_current_lease_record(&lease) && !standby.on_lease_read(at(116), &lease, TIMING));
        lease.release(PodId(1));
        assert!(standby.on_lease_read(at(117), &lease, TIMING));
    }

    #[test]
    fn only_a_restarted_cluster_autoscaler_resumes_its_own_lease() {
        let mut lease = Lease::default();
        lease.acquire(at(0), PodId(1));
        let resumes =
            Scaler::ALL.map(|scaler| candidate(scaler, 1, ElectionRole::Starting).on_lease_read(at(1), &lease, TIMING));
        assert_eq!(resumes, [true, false]);
    }

    #[test]
    fn leader_stops_ten_seconds_after_its_first_failed_attempt() {
        let mut leader = candidate(Scaler::Karpenter, 1, ElectionRole::Leader { deadline: None });
        leader.begin_attempt(at(2), TIMING);
        leader.begin_attempt(at(11), TIMING);
        assert_eq!(leader.next_attempt_time(at(11), TIMING, 0.0), at(12));
        assert!(leader.is_leading(at(11)) && leader.has_missed_renew_deadline(at(12)));
    }
}
