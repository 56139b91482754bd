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
//! The `lease` module models the Lease and the role of each candidate. The `candidates` module computes the times of
//! the attempts. While the control plane is in a steady state, the simulator saves work by computing most attempts in
//! bulk instead of scheduling an event for each (the API server's "fast path").
//!
//! Entry points: `handle_candidate_event`, `on_leader_lease_committed`, `on_leader_lease_response` and
//! `stop_election_candidate`. `ApiLayer` holds the Leases, and has `leader` and `start_leader_election`.

mod candidates;
mod handlers;
pub(crate) mod lease;
