//! A [`Layout`] together with further options for its Services, calls, target groups and sources.
//!
//! The structs here are non-exhaustive. Start from `Default::default()`, which enables no option, and set the fields
//! you need.

use sim_kernel::SimDuration;

use crate::balancing::{Balancing, Proxy};
use crate::call_options::{Alternative, ClassCost};
use crate::dial::Dial;
use crate::ids::{ServiceId, SourceId};
use crate::layout::{Layout, LayoutError};
use crate::operations::Operation;
use crate::tcp::Tcp;

/// The complete fixed configuration of a run.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Topology {
    /// Services, load balancers and clients.
    pub layout: Layout,
    /// One entry for each of [`Layout::services`].
    pub services: Vec<ServiceOptions>,
    /// One entry for each of [`Layout::groups`].
    pub groups: Vec<GroupOptions>,
    /// One entry for each of [`Layout::sources`].
    pub sources: Vec<SourceOptions>,
    /// The TCP retransmission settings.
    pub tcp: Tcp,
    /// How clients work through the addresses of a load balancer.
    pub dial: Dial,
}

/// The options of a [`Service`](crate::Service).
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct ServiceOptions {
    /// The other Services whose pods are this Service's endpoints, such as those of a stable and a canary Deployment.
    /// Empty if this Service has its own pods.
    ///
    /// If a Service has members, its only setting that has an effect is `distribution`. Each pod takes all other
    /// settings from the member Service that it belongs to.
    pub members: Vec<ServiceId>,
    /// One entry for each of [`Service::calls`](crate::Service::calls).
    pub calls: Vec<CallOptions>,
    /// Overrides of the service time and CPU use for requests from particular sources. The first entry that lists a
    /// request's source applies.
    pub class_costs: Vec<ClassCost>,
    /// The kinds of requests that the Service handles, such as API routes. If an operation's step makes a downstream
    /// call, set that call's [`fan_out`](crate::Call::fan_out) to the mean number of such calls per request.
    pub operations: Vec<Operation>,
    /// The mean extra CPU time per request, in addition to the CPU time from [`cpu_share`](crate::Service::cpu_share).
    /// The extra time is exponentially distributed. It adds latency only if the request has to wait for CPU.
    pub independent_cpu: SimDuration,
    /// The coefficient of variation of `independent_cpu`, 0.1 to 10. If set, `independent_cpu` has a gamma distribution
    /// instead of an exponential one.
    pub cpu_variation: Option<f64>,
    /// The connection age at which pods ask their clients to stop using a connection, as with gRPC's GOAWAY. No request
    /// fails as a result.
    pub connection_age_max: Option<SimDuration>,
    /// Whether a worker skips a queued request whose client no longer waits for it.
    pub drops_abandoned: bool,
}

/// The options of a [`Call`](crate::Call).
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct CallOptions {
    /// Restricts the call to requests that originally came from these traffic sources, directly or through other
    /// Services. `None` allows all sources.
    pub sources: Option<Vec<SourceId>>,
    /// Puts the call into a group of adjacent alternative calls. A request makes exactly one call of that group.
    pub alternative: Option<Alternative>,
    /// Whether the call runs in parallel with the previous one.
    pub with_previous: bool,
    /// Client-side load balancing for each request. With `None`, the caller connects to the ClusterIP.
    pub balancing: Option<Balancing>,
    /// A proxy in the calling pod that the call passes through.
    pub proxy: Option<Proxy>,
}

/// The options of a [`TargetGroup`](crate::TargetGroup).
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct GroupOptions {
    /// Overrides the load balancer's [`registration`](crate::Balancer::registration) delay.
    pub registration: Option<sim_kernel::Distribution>,
    /// The only zones whose targets are registered; empty for all zones of the load balancer.
    pub target_zones: Vec<crate::ZoneId>,
}

/// The options of a [`Source`](crate::Source).
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct SourceOptions {}

impl From<Layout> for Topology {
    fn from(layout: Layout) -> Self {
        let options = |service: &crate::layout::Service| ServiceOptions {
            calls: vec![CallOptions::default(); service.calls.len()],
            ..ServiceOptions::default()
        };
        Self {
            services: layout.services.iter().map(options).collect(),
            groups: vec![GroupOptions::default(); layout.groups.len()],
            sources: vec![SourceOptions::default(); layout.sources.len()],
            tcp: Tcp::default(),
            dial: Dial::default(),
            layout,
        }
    }
}

impl Topology {
    /// Checks the layout and the options.
    ///
    /// # Errors
    /// Returns an error if [`Layout::check`] fails or a list of options has the wrong length. A member Service that
    /// does not exist, or that has members itself, is also an error.
    pub fn check(&self) -> Result<(), LayoutError> {
        self.check_lengths()?;
        let members: Vec<_> = self.services.iter().map(|service| service.members.clone()).collect();
        self.layout.check_with_members(&members)?;
        self.check_balancing()?;
        self.check_call_options()?;
        self.check_operations()
    }

    fn check_lengths(&self) -> Result<(), LayoutError> {
        let layout = &self.layout;
        let lists = [
            ("services", self.services.len(), layout.services.len()),
            ("groups", self.groups.len(), layout.groups.len()),
            ("sources", self.sources.len(), layout.sources.len()),
        ];
        let services = self.services.iter().zip(&layout.services);
        let calls = services.map(|(options, service)| ("calls", options.calls.len(), service.calls.len()));
        match lists.into_iter().chain(calls).find(|(_, found, expected)| found != expected) {
            Some((field, found, expected)) => Err(LayoutError {
                field: field.to_owned(),
                problem: format!("expected options for {expected} entries, found {found}"),
            }),
            None => Ok(()),
        }
    }
}
