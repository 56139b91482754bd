//! The released way to create a [`Vpc`] and to trace a connection through it.

use crate::engine::network::vpc::{self, SiteId, Vpc};
use crate::objects::VpcFacts;
use crate::plan::{AwsService, Plan};
use crate::record::trace::Trace;

/// The destination of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// A public address of the API endpoint.
    PublicEndpoint,
    /// A network interface of the control plane, on port 443.
    Interface,
    /// A port on the hosts of a site.
    Host(SiteId, u16),
    /// An AWS service.
    Service(AwsService),
}

impl Vpc {
    /// Creates the VPC at the start of a run. A plan does not hold the security groups of VPC endpoints, so the
    /// endpoints admit every host.
    pub fn new(plan: &Plan) -> Self {
        Self::with_hosts(&plan.cluster, &plan.clients, &plan.webhooks, &VpcFacts::default())
    }

    /// Traces a connection through routes and security rules, ignoring faults.
    pub fn trace(&self, from: SiteId, to: Target) -> Trace {
        let to = match to {
            Target::PublicEndpoint => vpc::Target::PublicEndpoint,
            Target::Interface => vpc::Target::Interface,
            Target::Host(site, port) => vpc::Target::Host(site, port),
            Target::Service(service) => vpc::Target::Service(service),
        };
        self.trace_connection(from, to)
    }
}
