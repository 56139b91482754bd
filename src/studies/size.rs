//! Finds the cheapest cluster size that meets every objective, and the resource that smaller sizes run out of.
//!
//! [`Sizing`] derives the candidate sizes from the user's files, and [`Size`] takes them from the caller. Both use the
//! same search.
//!
//! The search simulates the candidates in order of price. Bisection would be wrong, because more nodes can make results
//! worse, so every cheaper candidate has to be tested. To save time, a candidate is rejected as soon as a few runs
//! clearly miss an objective.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `sizing`, `groups`, `size_sequence`, `packing`, `node_pools` | the study and its candidates: node groups, node counts and NodePool limits |
//! | `capacity_check`, `ip_addresses` | the check that the nodes can hold all pods and give them IP addresses, without a run |
//! | `usage_objectives`, `failing_runs`, `peak_load` | added objectives, the rule of 9 runs in 10, and the measured peak |
//! | `replicas` | the replicas that a known load needs |
//! | `kept_nodes` | the nodes that stay for an unknown peak, and beside Spot Instances |
//! | `smaller_requests`, `other_types` | savings that are only offered |
//! | `request_range` | the range of sizes for pods without requests |
//! | `search`, `pricing`, `run_analysis`, `rejection_reason` | the runs, their cost, and the reason why a size is rejected |
//! | `confirmation` | the audit of a size that takes something away |
//! | `fargate_result` | Fargate as an alternative to nodes |
//! | `output`, `user_charts`, `running_nodes`, `config_edits` | the result, its charts, the nodes that a size runs, and the lines to edit |

mod answer;
mod capacity_check;
pub(super) mod config_edits;
mod confirmation;
mod failing_runs;
mod fargate_result;
mod groups;
mod ip_addresses;
mod kept_nodes;
mod larger_sizes;
mod node_pools;
mod other_types;
mod output;
mod packing;
mod peak_load;
mod pricing;
mod rejection_reason;
mod replicas;
mod request_range;
mod run_analysis;
mod running_nodes;
mod search;
mod size_sequence;
mod sizing;
mod smaller_requests;
#[cfg(test)]
mod tests;
mod usage_objectives;
mod user_charts;

pub use confirmation::DecidingWeakness;
pub(crate) use search::ChosenSize;
pub use sizing::{Sizing, SizingError, SizingOptions};
