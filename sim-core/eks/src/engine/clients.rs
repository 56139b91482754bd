//! The clients of the Kubernetes API, and their connections to the API servers.
//!
//! Clients behave like client-go. A client resolves the API endpoint, dials the addresses in turn, and sends its
//! requests over one HTTP/2 connection until that is full. It detects a dead network path only through timeouts and the
//! HTTP/2 health check. Informers list, watch, resume and back off like client-go's reflector.
//!
//! Not modelled: HTTP/2 flow control except for slow watchers, and filtered watches of agents and operators. All informers of a client share one
//! simulated request.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `state` | all clients, and the timeouts of their requests |
//! | `connections`, `dial` | the connection table, and the DNS lookup and handshakes of a dial |
//! | `informer`, `backoff` | list-and-watch state |
//! | `external`, `exec_streams` | administrators, CI systems and `kubectl exec` |
//! | `in_cluster`, `operator_pod` | agents and operators that run on the nodes |
//! | `sampling` | when only a sample of the open-loop requests is simulated |
//! | `load_generator`, `runaway_client` | the load generator, and clients that fill etcd |
//! | `outage` | the periods in which all requests of a client failed |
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
pub(crate) mod runaway_client;
pub(crate) mod sampling;
pub(crate) mod state;

pub(crate) use handlers::{record_attempt, replace_evicted_operators, start_read_idle_timer};
