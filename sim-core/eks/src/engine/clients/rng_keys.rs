//! The numbers that identify API clients when random numbers are seeded. Changing one changes results.
//!
//! The upper 32 bits give the kind of client, and are zero for a kubelet. The lower bits tell its clients apart.

use crate::engine::clients::connections::ConnectionOwner;

const COMPONENT: u64 = 1 << 32;
const EXTERNAL_CLIENT: u64 = 2 << 32;
const SUBMITTER: u64 = 3 << 32;
const TRACE_ROW: u64 = 4 << 32;
const CHURN_DELETION: u64 = 5 << 32;
const WORKER: u64 = 7 << 32;
const PROCESS: u64 = 8 << 32;

#[inline]
pub(super) fn rng_key_of_owner(owner: ConnectionOwner) -> u64 {
    match owner {
        ConnectionOwner::Kubelet(node) => u64::from(node.0),
        ConnectionOwner::Component(component, server) => {
            COMPONENT | (component.index() as u64) << 8 | u64::from(server.0)
        }
        ConnectionOwner::Workload(process) => PROCESS | u64::from(process),
        ConnectionOwner::External(client) => EXTERNAL_CLIENT | u64::from(client),
        ConnectionOwner::Submitter => SUBMITTER,
    }
}

#[inline]
pub(super) fn rng_key_of_worker(worker: u32) -> u64 {
    WORKER | u64::from(worker)
}

#[inline]
pub(super) fn rng_key_of_trace_row(row: u32) -> u64 {
    TRACE_ROW | u64::from(row)
}

#[inline]
pub(super) fn rng_key_of_churn_deletion(number: u32) -> u64 {
    CHURN_DELETION | u64::from(number)
}
