//! IAM authentication: the regional Security Token Service (STS), which verifies IAM tokens, and each API server's
//! cache of verified tokens.
//!
//! An API server caches the identity behind a token until a TTL expires. When a client renews its token, the new token
//! is a cache miss. The API server verifies service account and OIDC tokens by their signature, without calling STS.
//! Not modelled: STS rate limits, coalescing of concurrent lookups, and caching of rejections.

use crate::api_op::Caller;
use crate::cause::Cause;
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::connections::{ConnectionState, Connections};
use crate::engine::clients::state::Clients;
use crate::engine::faults::state::Faults;
use crate::fault::{Effect, Target};
use crate::ids::{ApiServerId, NodeId};
use crate::parameters::Parameters;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const TOKEN_RENEWAL_STREAM: StreamId = StreamId::new("authentication/token");
const INITIAL_CACHE_TTL_STREAM: StreamId = StreamId::new("authentication/memory");

/// The Security Token Service, as seen by the API servers' token webhook.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sts {
    failure: Option<(StsFailure, Cause)>,
}

/// A failure mode of STS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StsFailure {
    /// Calls get no response.
    Silent,
    /// Calls fail immediately.
    Refuses,
    /// Calls are delayed by this duration.
    Slow(SimDuration),
}

/// The result of a token webhook call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenReview {
    /// Whether the token was accepted.
    pub known: bool,
    /// The latency of the call.
    pub after: SimDuration,
}

impl Sts {
    /// Makes STS fail in the given way, until [`Sts::end_failure`] is called.
    pub fn start_failure(&mut self, failure: StsFailure, cause: Cause) {
        self.failure = Some((failure, cause));
    }

    /// Makes STS healthy again.
    pub fn end_failure(&mut self) {
        self.failure = None;
    }

    /// Returns the timeline event that caused the current STS failure, if any.
    pub fn cause(&self) -> Cause {
        self.failure.and_then(|(_, cause)| cause)
    }

    /// Returns the result of a call to STS that verifies a token. `latency` is the duration of the call when STS is
    /// healthy. The API server cancels the call after `timeout`.
    pub fn review_token(&self, latency: SimDuration, timeout: SimDuration) -> TokenReview {
        let (is_accepted, after) = match self.failure.map(|(failure, _)| failure) {
            None => (true, latency),
            Some(StsFailure::Refuses) => (false, latency),
            Some(StsFailure::Slow(extra)) => (true, latency + extra),
            Some(StsFailure::Silent) => (false, timeout),
        };
        TokenReview { known: is_accepted && after < timeout, after: after.min(timeout) }
    }

    /// Sets the failure mode of STS from the faults that are active on it. If several are active, a hang takes
    /// precedence over immediate errors, and immediate errors take precedence over delays. The delays of several faults
    /// add up.
    pub(crate) fn sync_with_faults(&mut self, faults: &Faults) {
        let silent = faults.find(Target::Sts, Effect::Stop).map(|fault| (StsFailure::Silent, fault.cause));
        let refuses = faults.find(Target::Sts, Effect::OUTAGE).map(|fault| (StsFailure::Refuses, fault.cause));
        let delay = StsFailure::Slow(faults.added_delay(Target::Sts));
        let slow = faults.with_target(Target::Sts).last().map(|fault| (delay, fault.cause));
        match silent.or(refuses).or(slow) {
            Some((failure, cause)) => self.start_failure(failure, cause),
            None => self.end_failure(),
        }
    }
}

/// One API server's cache of authenticated kubelet tokens.
#[derive(Clone, Debug, Default)]
pub struct TokenCache {
    /// The time at which each node's cached token expires, indexed by node.
    expires_at: Vec<SimTime>,
}

impl TokenCache {
    /// Whether the cache contains the current token of the node's kubelet.
    pub fn contains(&self, node: NodeId, now: SimTime) -> bool {
        self.expires_at.get(node.index()).is_some_and(|until| now < *until)
    }

    /// Caches the node's token. The entry is valid until the earlier of `expires_at` (the end of the cache TTL) and
    /// `renewed_at` (the kubelet's next token renewal).
    pub fn insert(&mut self, node: NodeId, renewed_at: SimTime, expires_at: SimTime) {
        if self.expires_at.len() <= node.index() {
            self.expires_at.resize(node.index() + 1, SimTime::ZERO);
        }
        self.expires_at[node.index()] = renewed_at.min(expires_at);
    }

    /// Clears the cache, as a restart of the API server does.
    pub fn clear(&mut self) {
        self.expires_at.clear();
    }
}

impl ApiLayer {
    /// Caches a verified token if the caller is a kubelet. The other IAM clients use a new token for each request.
    pub(super) fn cache_token(
        &mut self,
        parameters: &Parameters,
        key: RunKey,
        now: SimTime,
        caller: Caller,
        server: ApiServerId,
    ) {
        if let Caller::Kubelet(node) = caller {
            let expires_at = now + parameters.authentication.cache_ttl;
            let renewed_at = next_token_renewal(parameters, key, node, now);
            self.token_caches[server.index()].insert(node, renewed_at, expires_at);
        }
    }

    /// Caches the token of each kubelet that is connected at the start of the run. Each entry gets a random remaining
    /// TTL.
    pub(crate) fn fill_token_caches(
        &mut self,
        parameters: &Parameters,
        key: RunKey,
        clients: &Clients,
        connections: &Connections,
    ) {
        let ttl = parameters.authentication.cache_ttl;
        for node in (0..clients.kubelets.len() as u32).map(NodeId) {
            let connection = connections.at(clients.kubelets[node.index()].connection);
            let ConnectionState::Open { server, .. } = connection.state else { continue };
            let remaining = ttl.scaled(key.draw(INITIAL_CACHE_TTL_STREAM, u64::from(node.0), 0).uniform());
            let renewed_at = next_token_renewal(parameters, key, node, SimTime::ZERO);
            self.token_caches[server.index()].insert(node, renewed_at, SimTime::ZERO + remaining);
        }
    }
}

/// Returns the time of a kubelet's next token renewal. Renewals are periodic, with a random offset for each kubelet.
fn next_token_renewal(parameters: &Parameters, key: RunKey, node: NodeId, now: SimTime) -> SimTime {
    let interval = parameters.authentication.token_renewal;
    let offset = interval.scaled(key.draw(TOKEN_RENEWAL_STREAM, u64::from(node.0), 0).uniform());
    let past_renewals = (now + offset).as_nanos() / interval.as_nanos();
    SimTime::ZERO + interval * (past_renewals + 1) - offset
}

#[cfg(test)]
mod tests {
    use super::*;

    const LATENCY: SimDuration = SimDuration::from_millis(20);
    const TIMEOUT: SimDuration = SimDuration::from_secs(30);

    fn at_secs(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn token_is_cached_until_it_expires_or_is_renewed() {
        let mut cache = TokenCache::default();
        let node = NodeId(3);
        assert!(!cache.contains(node, at_secs(0)));
        cache.insert(node, at_secs(840), at_secs(120));
        assert!(cache.contains(node, at_secs(119)) && !cache.contains(node, at_secs(120)));
        assert!(!cache.contains(NodeId(2), at_secs(60)), "the cache has one entry per node");
        cache.insert(node, at_secs(200), at_secs(300));
        assert!(
            cache.contains(node, at_secs(199)) && !cache.contains(node, at_secs(200)),
            "a renewed token is a cache miss"
        );
        cache.clear();
        assert!(!cache.contains(node, at_secs(60)));
    }

    #[test]
    fn sts_call_succeeds_fails_or_times_out() {
        let mut sts = Sts::default();
        assert_eq!(sts.review_token(LATENCY, TIMEOUT), TokenReview { known: true, after: LATENCY });
        let mut result_with = |failure| {
            sts.start_failure(failure, None);
            sts.review_token(LATENCY, TIMEOUT)
        };
        assert_eq!(result_with(StsFailure::Refuses), TokenReview { known: false, after: LATENCY });
        assert_eq!(result_with(StsFailure::Silent), TokenReview { known: false, after: TIMEOUT });
        let slow = SimDuration::from_secs(5);
        assert_eq!(result_with(StsFailure::Slow(slow)), TokenReview { known: true, after: LATENCY + slow });
        assert_eq!(
            result_with(StsFailure::Slow(TIMEOUT)),
            TokenReview { known: false, after: TIMEOUT },
            "a late response is a failure"
        );
        sts.end_failure();
        assert!(sts.review_token(LATENCY, TIMEOUT).known);
    }
}
