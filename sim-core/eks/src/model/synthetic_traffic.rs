//! Synthetic requests, which show what the users of a public service without stated traffic feel.
//!
//! They are stored apart from the plan's traffic and run in a simulation of their own, so they take no capacity from
//! that traffic and appear in none of its metrics. To read them, swap them in with [`Model::with_synthetic_traffic`].
//!
//! # Synthetic requests
//!
//! - Path: the same load balancers, proxies, readiness gates and probes as stated traffic. If the entry point is
//!   unknown, a ClusterIP.
//! - Capacity: unlimited, so they never show overload. They add no CPU usage, cost or `traffic.*` metric.
//! - Clients and calls: those of stated traffic.
//! - When: for a minute before each fault or change, and after a change on their path until nothing is impaired and all
//!   succeed, or until all have failed for 2 minutes (15 seconds if no pod works). That result holds until the next change.
//! - First start: when a workload is created or scaled up from zero, the wait for its first healthy target is no
//!   outage.

use super::Model;
use crate::objects::SyntheticTraffic;
use std::mem::swap;

impl Model {
    /// Returns a copy of the model whose traffic is the synthetic traffic, or `None` if there is none. The indices in
    /// [`crate::record::Details::synthetic_failures`] refer to that copy.
    pub fn with_synthetic_traffic(&self) -> Option<Model> {
        self.objects.synthetic_traffic.as_ref()?;
        let mut model = Model::new(self.plan.clone(), self.objects.clone());
        model.share_memo(&self.memo);
        model.into_synthetic_traffic()
    }

    /// Like [`Model::with_synthetic_traffic`], but changes this model instead of a copy.
    pub(crate) fn into_synthetic_traffic(mut self) -> Option<Model> {
        self.objects.synthetic_traffic.take()?.swap_with(&mut self);
        Some(self)
    }

    /// Returns whether stated or synthetic requests can reach a workload.
    pub fn receives_requests(&self, workload: usize) -> bool {
        let synthetic = self.objects.synthetic_traffic.iter().flat_map(|synthetic| &synthetic.traffic.servers);
        self.traffic.servers.iter().chain(synthetic).any(|server| server.deployment == workload)
    }

    /// Returns whether stated or synthetic requests can call the dependency with this name.
    pub(crate) fn sends_requests_to_dependency(&self, name: &str) -> bool {
        let index = self.objects.dependencies.iter().position(|dependency| dependency.name == name);
        let synthetic = self.objects.synthetic_traffic.iter().flat_map(|synthetic| &synthetic.dependency_calls);
        self.objects.dependency_calls.iter().chain(synthetic).any(|call| Some(call.call.to) == index)
    }
}

impl SyntheticTraffic {
    /// Exchanges these settings with all the traffic settings of `model`.
    pub fn swap_with(&mut self, model: &mut Model) {
        swap(&mut self.traffic, &mut model.plan.traffic);
        swap(&mut self.settings, &mut model.objects.traffic);
        swap(&mut self.services, &mut model.objects.services);
        swap(&mut self.dependency_calls, &mut model.objects.dependency_calls);
    }
}
