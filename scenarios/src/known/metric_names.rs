//! Guesses what a custom or external metric measures, from the words of its name.

use sim_eks::objects::LoadSignal;

/// CloudWatch's count of the requests to an ALB.
pub(crate) const ALB_REQUEST_COUNT: &str = "RequestCount";

/// Words that show a metric to be about something else: a part of the requests, their duration, or a message broker.
const OTHER_SUBJECTS: &str = "latency duration time age ms bytes size cpu memory error errors failed 4xx 5xx target \
    outbound client idle max job jobs task tasks message messages sidekiq celery sqs kafka rabbitmq redis";

/// The unit of a metric, if it is not that of its signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Plain,
    PerMinute,
    /// Of a pod's workers.
    Percent,
    Fraction,
}

/// Returns what a metric probably follows, or `None` if its name does not say.
pub(crate) fn guess(name: &str) -> Option<(LoadSignal, Unit)> {
    if name == ALB_REQUEST_COUNT {
        return Some((LoadSignal::RequestRate, Unit::Plain));
    }
    let name = name.to_ascii_lowercase();
    let words = Vec::from_iter(name.split(|it: char| !it.is_ascii_alphanumeric()).filter(|word| !word.is_empty()));
    let has = |any: &str| any.split_whitespace().any(|word| words.contains(&word));
    let (is_of_requests, is_of_workers) =
        (has("request requests req reqs"), has("worker workers thread threads processes"));
    if has(OTHER_SUBJECTS) {
        None
    } else if is_of_workers && has("busy active utilization") {
        let unit = match (has("percent percentage pct"), has("ratio fraction")) {
            (true, _) => Unit::Percent,
            (_, true) => Unit::Fraction,
            // A utilization can be either.
            _ if has("utilization") => return None,
            _ => Unit::Plain,
        };
        Some((LoadSignal::BusyWorkers, unit))
    } else if (is_of_requests || has("listen puma")) && has("queue queued backlog waiting") {
        Some((LoadSignal::QueueLength, Unit::Plain))
    } else if is_of_requests && has("flight inflight progress inprogress active concurrent concurrency") {
        Some((LoadSignal::RequestsInFlight, Unit::Plain))
    } else if has("rpm") || is_of_requests && has("minute min") {
        Some((LoadSignal::RequestRate, Unit::PerMinute))
    } else if has("rps qps") || is_of_requests && has("rate second sec") || words.ends_with(&["http", "requests"]) {
        // prometheus-adapter turns the counter http_requests_total into a rate of the name http_requests.
        Some((LoadSignal::RequestRate, Unit::Plain))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use LoadSignal::*;

    #[test]
    fn common_names_are_guessed_with_their_unit() {
        for (name, signal, unit) in [
            ("http_requests_per_second", RequestRate, Unit::Plain),
            ("http_requests", RequestRate, Unit::Plain),
            ("rate(istio_requests_total)", RequestRate, Unit::Plain),
            ("requests-per-minute", RequestRate, Unit::PerMinute),
            ("phpfpm_active_processes", BusyWorkers, Unit::Plain),
            ("tomcat_threads_busy_percent", BusyWorkers, Unit::Percent),
            ("phpfpm_listen_queue", QueueLength, Unit::Plain),
            ("http_requests_in_flight", RequestsInFlight, Unit::Plain),
        ] {
            assert_eq!(guess(name), Some((signal, unit)), "{name}");
        }
    }

    #[test]
    fn lookalikes_are_not_guessed() {
        let names = "http_request_duration_seconds request_error_rate sidekiq_queue_backlog queue celery_workers_active \
            worker_utilization packets-per-second RequestCountPerTarget request_queue_time cpu_requests";
        assert_eq!(names.split_whitespace().find(|name| guess(name).is_some()), None);
    }
}
