//! The failures that the caller reports although [`crate::Change`], which cannot grow, has no variant for them.

use sim_kernel::SimTime;

use crate::ids::ServiceId;
use crate::outcomes::Cause;
use crate::traffic::Traffic;

impl Traffic {
    /// Sets the root cause of the errors that an impaired Service returns from now on.
    pub fn set_error_cause(&mut self, now: SimTime, service: ServiceId, cause: Cause) {
        if self.services[service.index()].error_cause != cause {
            self.stop_aggregating(now);
            self.resume_sources_of(now, service);
            self.services[service.index()].error_cause = cause;
        }
    }

    /// Sets the first of the Services whose names are outside the cluster, while the lookups of those names get no response.
    pub fn set_unresolvable_from(&mut self, now: SimTime, first: Option<ServiceId>) {
        if self.first_unresolvable != first {
            self.stop_aggregating(now);
            self.resume_all_sources(now);
            (self.first_unresolvable, self.cluster_changed_at) = (first, now);
        }
    }

    /// Returns whether every DNS lookup succeeds at its first attempt.
    #[inline(always)]
    pub(crate) fn is_dns_healthy(&self) -> bool {
        self.dns_loss_probability <= 0.0 && self.dns_error_probability <= 0.0 && self.first_unresolvable.is_none()
    }
}
