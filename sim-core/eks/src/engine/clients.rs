//! The clients of the Kubernetes API, and their connections to the API servers.
//!
//! Clients behave like client-go. A client resolves the API endpoint, dials the addresses in turn, and sends its
//! requests over one HTTP/2 connection until that is full. It detects a dead network path only through timeouts and the
//! HTTP/2 health check. Informers list, watch, resume and back off like client-go's reflector.
//!
//! Not modelled: HTTP/2 flow control except for slow watchers, and filtered watches of agents and operators. All
//! informers of a client share one simulated request.
//!
//! | Rule | Decided in |
//! | --- | --- |
//! | the request timeout of each kind of client | `state.rs` |
//! | DNS lookup, SYN retransmission, which API server answers | `dial.rs` |
//! | the dial timeout, the TLS handshake timeout, trying the next address | `handlers/dialing.rs` |
//! | the HTTP/2 health check (`ReadIdleTimeout`, `PingTimeout`), the NLB idle timeout | `connections.rs` |
//! | GOAWAY, TCP resets, dead network paths | `handlers/connection.rs` |
//! | `MaxConcurrentStreams`, and when a client opens another connection | `connections/pool.rs` |
//! | list or resume, bookmarks, watch timeouts, retries after a 429 | `informer.rs` |
//! | the reflector's backoff | `backoff.rs` |
//! | "too old resource version" (410 Gone) | `handlers/watches.rs` (kubelets), `handlers/worker_watches.rs` |
//! | the QPS and burst of agents and operators, the cost of their LISTs | `in_cluster.rs` |
//! | when an operator is evicted (`tolerationSeconds`), and where it goes | `operator_pod.rs` |
//! | retries of kubectl and of CI jobs | `external.rs` |
//! | `kubectl exec` sessions that fail, hang or end | `handlers/exec.rs` |
//! | pod traces and pod churn | `handlers/pod_trace.rs`, `handlers/churn.rs` |
//! | when only a sample of the open-loop requests is simulated | `sampling.rs` |
//! | what counts as a client's outage | `outage.rs`, `handlers/outage_metrics.rs` |
//!
//! Entry points:
//!
//! - Connections: `dial`, `handle_connection_event`, `mark_connections_on_failed_paths`, `resume_hanging_dials` and
//!   `abandon_connection`.
//! - Watches: `kubelet_watches`, `handle_kubelet_watch_event`, and `draw_watch_delay`, which every watcher uses.
//! - Clients: `on_external_command_due`, `handle_client_worker_event`, `on_trace_pod_arrival` and
//!   `on_churn_deletion_due`.

pub(crate) mod backoff;
pub(crate) mod connections;
pub(crate) mod dial;
pub(crate) mod exec_streams;
pub(crate) mod external;
mod handlers;
pub(crate) mod in_cluster;
pub(crate) mod informer;
pub(crate) mod load_generator;
mod operator_pod;
pub(crate) mod outage;
mod rng_keys;
pub(crate) mod runaway_client;
pub(crate) mod sampling;
pub(crate) mod state;

pub(crate) use handlers::{record_attempt, replace_evicted_operators, start_read_idle_timer};
