//! Leader election of kube-controller-manager, cloud-controller-manager and kube-scheduler.
//!
//! Each API server instance runs one candidate for each of these components. The candidates follow client-go's
//! `tools/leaderelection`. The holder renews its Lease, and exits if no renewal succeeds within the renew deadline. A
//! standby acquires the Lease after observing no change for the lease duration. The new holder becomes the active
//! leader once its informers have synced.
//!
//! Every attempt to renew or read a Lease is an API request, so elections fail when the API server or etcd fails. Not
//! modelled: the elections of add-ons such as the AWS Load Balancer Controller.
//!
//! | To find | Open |
//! | --- | --- |
//! | `--leader-elect-lease-duration`, `--leader-elect-renew-deadline`: when a Lease expires | `lease` |
//! | `--leader-elect-retry-period` and its jitter; `ReleaseOnCancel` | `candidates` |
//! | stepping down ("leaderelection lost"), the restart, and a new leader's informer sync | `handlers` |
//! | the attempts that a steady control plane computes in bulk | `api_server/handlers/leader_lease_requests` |
//!
//! Entry points: `handle_candidate_event`, `on_leader_lease_committed`, `on_leader_lease_response` and
//! `stop_election_candidate`. `ApiLayer` holds the Leases, and has `leader` and `start_leader_election`.

mod candidates;
mod handlers;
pub(crate) mod lease;
