//! etcd with three members, one per control plane zone. They replicate with Raft as etcd-io/raft implements it, or use
//! the EKS journal backend instead.
//!
//! When a request arrives, its completion time is computed in advance, on the assumption that nothing fails. If a
//! failure occurs before that time, the Raft model determines the outcome instead. A committed write takes effect even
//! if the API server that sent it has failed or timed out. Only the response is then discarded.
//!
//! In the simulator, an API server picks a random member for each call. This spreads the load as evenly as round robin
//! would, without a counter that all calls share.
//!
//! The default distribution of fsync times was measured on a general-purpose volume and has a short tail. `--set
//! etcd.volumes=gp2` selects a slower distribution, based on the gp2 measurements in etcd-io/etcd issue 9544. In those
//! measurements, 0.12 % of the fsyncs take more than 64 ms. At the write rate of a cluster of 1,000 nodes, that is one
//! slow fsync every eight seconds.
//!
//! Not modelled: memory use, etcd leases, restoring from a backup, flow control of replication, a follower resuming an
//! interrupted catch-up with the leader, and heartbeats that are lost because of packet loss.
//!
//! | Rule | Decided in |
//! | --- | --- |
//! | `--election-timeout`, `--pre-vote`, votes | `raft/election.rs` |
//! | `--heartbeat-interval`, CheckQuorum, the leader lease | `raft/heartbeats.rs` |
//! | commit by a quorum, ReadIndex, catch-up and `--snapshot-count` | `raft/replication.rs` |
//! | what a crash, a partition or a blocked leader loses | `raft/connectivity.rs` |
//! | quorum size, learners and their promotion | `raft/membership.rs` |
//! | requests that wait for a leader or a commit | `consensus.rs` |
//! | `--max-request-bytes`, which member gets a call | `state.rs` |
//! | `--quota-backend-bytes`, the NOSPACE alarm, what compaction frees | `database.rs` |
//! | `--etcd-compaction-interval`, EKS's recovery from NOSPACE | `handlers/storage.rs` |
//! | the order and duration of defragmentations | `defragmentation.rs` |
//! | WAL fsync latency, slow and stalled disks | `wal_volume.rs`; batches in `disk.rs` |
//! | CPU time and apply latency | `cpu.rs` |
//! | peer latency, and reconnection after a partition | `environment.rs` |
//! | consistent LISTs from the watch cache, progress notifications | `watch_cache_lag.rs` |
//! | the path of a write or a linearizable read, etcd's request timeout | `handlers/request.rs` |
//! | lost writes, retried reads, stalled calls | `handlers/failure.rs` |
//! | gRPC keepalive and reconnection of an API server | `handlers/api_server_links.rs`, `handlers/load_balancer.rs` |
//! | replacement of a failed member | `handlers/member_replacement.rs` |
//! | the journal backend | `journal.rs`, `handlers/journal.rs` |
//!
//! Entry points:
//!
//! - Requests: `send_to_etcd`, `send_etcd_attempt`, and the handlers of their steps, such as `on_request_at_member`.
//! - Faults: `crash_etcd_member`, `restart_etcd_member`, `update_etcd_connectivity` and `start_runaway_client`.
//! - Events: `handle_etcd_event`, `handle_etcd_member_event` and `handle_etcd_storage_event`.
//! - `etcd_links` gives access to the connections from the API servers to the members, and `etcd_storage` to database
//!   maintenance.
//!
//! # What is modeled
//!
//! - etcd consensus: Raft terms, pre-vote, CheckQuorum, divergent logs, catch-up from the log or a snapshot, partitions
//!   and quorum loss. A write survives a leader change if its log entry does. Tests check safety in 10,000 random fault
//!   sequences.
//! - etcd members: each member has cores, batching and a volume. A leader with a stalled disk loses leadership. A
//!   failed member is replaced in place or as a learner in another zone, and later moves back.
//! - etcd database: growth with each revision, compaction, the space quota and the steps to recover from it. Objects
//!   over 1.5 MiB are rejected.

mod batching;
pub(crate) mod consensus;
pub(crate) mod cpu;
pub(crate) mod database;
pub(crate) mod defragmentation;
mod disk;
mod environment;
mod handlers;
pub(crate) mod journal;
pub(crate) mod raft;
pub(crate) mod state;
pub(crate) mod wal_volume;
pub(crate) mod watch_cache_lag;
