//! The list-and-watch state of one client's informers.
//!
//! ```text
//! list -> watch -> the server ends it after 5 to 10 min -> resume from the last seen revision
//!               -> the server ends it because it lags   -> read what was sent, and resume from there
//!               -> the connection is reset              -> resume over a new connection
//!               -> the connection times out             -> relist
//!               -> the revision is too old              -> relist
//! ```
//!
//! All watches of a client start and end together. They are simulated as a single request with their combined cost.

use super::backoff::Backoff;
use crate::cause::Cause;
use crate::ids::ApiServerId;
use crate::parameters::Parameters;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const WATCH_TIMEOUT_STREAM: StreamId = StreamId::new("watches/time");
const BOOKMARK_AGE_STREAM: StreamId = StreamId::new("watches/bookmark");

/// The informers of one client.
#[derive(Clone, Copy, Debug, Default)]
pub struct Informer {
    /// The exponential backoff after failed LIST and watch requests.
    pub backoff: Backoff,
    generation: u32,
    server: Option<ApiServerId>,
    /// The time up to which all changes have been seen, or `None` if a list is needed.
    synced_until: Option<SimTime>,
    throttled_attempts: u64,
    /// Set from the end of a watch that was behind, until the next list or open watch.
    pub(super) lag: Option<Lag>,
}

/// The state of an informer whose last watch ended with changes outstanding.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lag {
    /// The cause of the changes that it fell behind on.
    pub origin: Cause,
    /// The timeline event that causes its next request.
    pub event: Cause,
    /// The time at which an API server began to send it the missed changes.
    pub replay_started_at: SimTime,
}

/// The next request of an informer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextInformerRequest {
    /// A LIST of all objects.
    List,
    /// A watch from the last seen revision.
    Watch,
}

impl Informer {
    /// Returns a counter that increases whenever the watches start or end. Events that carry an earlier value are
    /// stale.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Returns the API server that serves the open watches, or `None` if no watches are open.
    pub fn server(&self) -> Option<ApiServerId> {
        self.server
    }

    /// Returns the next request to send.
    pub fn next(&self) -> NextInformerRequest {
        if self.synced_until.is_some() { NextInformerRequest::Watch } else { NextInformerRequest::List }
    }

    /// Returns the time up to which the informers have received all changes, or `None` if they must relist.
    pub fn synced_until(&self) -> Option<SimTime> {
        self.synced_until
    }

    /// Records a successful LIST, which covers all changes up to `now`.
    pub fn record_list(&mut self, now: SimTime) {
        self.synced_until = Some(now);
        self.lag = None;
        self.throttled_attempts = 0;
    }

    /// Records that the watches have started on an API server. Returns their new [`Informer::generation`].
    pub fn start_watches(&mut self, server: ApiServerId) -> u32 {
        self.server = Some(server);
        self.lag = None;
        self.throttled_attempts = 0;
        self.generation += 1;
        self.generation
    }

    /// Ends the watches, and makes the events scheduled for them stale. Returns the API server that served the watches,
    /// or `None` if none were open.
    ///
    /// `synced_until` is the time up to which all changes were received, or `None` to force a relist.
    pub fn stop_watches(&mut self, synced_until: Option<SimTime>) -> Option<ApiServerId> {
        self.synced_until = synced_until;
        self.generation += 1;
        self.server.take()
    }

    /// Counts a 429 response, and returns whether the request is retried after `Retry-After`. A request is retried at
    /// most `retries` times.
    pub fn try_count_retry(&mut self, retries: u64) -> bool {
        self.throttled_attempts += 1;
        if self.throttled_attempts <= retries {
            return true;
        }
        self.throttled_attempts = 0;
        false
    }
}

/// Draws the time after which the API server closes a watch. `entity` identifies the client, and `generation`
/// identifies the watch.
pub(super) fn draw_watch_timeout(parameters: &Parameters, key: RunKey, entity: u64, generation: u32) -> SimDuration {
    parameters.informer.watch_time.duration(&mut key.draw(WATCH_TIMEOUT_STREAM, entity, u64::from(generation)))
}

/// Draws the time of the last change or bookmark that a client received before its connection failed. The client
/// resumes its watch from that time.
pub(super) fn last_bookmark_time(
    parameters: &Parameters,
    key: RunKey,
    now: SimTime,
    entity: u64,
    path_failed_at: Option<SimTime>,
) -> SimTime {
    let received_until = path_failed_at.unwrap_or(now);
    let fraction = key.draw(BOOKMARK_AGE_STREAM, entity, received_until.as_nanos()).uniform();
    let age = parameters.informer.bookmark_period.scaled(fraction);
    SimTime::ZERO + received_until.saturating_since(SimTime::ZERO + age)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn informer_lists_first_and_resumes_from_the_last_seen_revision() {
        let at = |seconds: u64| SimTime::ZERO + SimDuration::from_secs(seconds);
        let mut informer = Informer::default();
        assert_eq!(informer.next(), NextInformerRequest::List);
        informer.record_list(at(1));
        assert_eq!((informer.next(), informer.start_watches(ApiServerId(1))), (NextInformerRequest::Watch, 1));
        assert_eq!(informer.stop_watches(Some(at(300))), Some(ApiServerId(1)));
        assert_eq!(
            (informer.next(), informer.synced_until(), informer.server()),
            (NextInformerRequest::Watch, Some(at(300)), None)
        );
        assert_eq!((informer.stop_watches(None), informer.next()), (None, NextInformerRequest::List));
    }

    /// client-go, rest/request.go: a 429 is retried up to 10 times, each after the server's `Retry-After`.
    #[test]
    fn throttled_request_is_retried_ten_times() {
        let mut informer = Informer::default();
        assert!((0..10).all(|_| informer.try_count_retry(10)) && !informer.try_count_retry(10));
        assert!(informer.try_count_retry(10), "the count restarts for the next request");
    }
}
