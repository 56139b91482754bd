//! Metrics collectors ("probes"). They record what reports need, and never schedule events or change state.

pub mod addresses;
pub(crate) mod api_causes;
pub(crate) mod bursts;
pub mod clients;
pub mod coredns;
pub mod costs;
pub mod creation;
pub(crate) mod dependencies;
pub mod flow;
pub mod gauge;
pub mod images;
mod inner;
pub mod limits;
pub(crate) mod proxies;
pub mod requests;
pub(crate) mod servers;
pub mod slo;
pub mod struck_zone;
pub mod timeline;
pub(crate) mod traffic;
pub mod ways;

/// The flows of a cluster, which are a part of the record.
pub mod paths {
    pub use crate::record::{Flow, NodesAt, Path};
}

pub use crate::cause::{Cause, FactId};
use crate::collection::Collection;
pub use crate::outage::{self, Outage};
use crate::plan::Plan;
pub use crate::record::{Flow, NodesAt, Path};
pub use addresses::AddressProbe;
pub use clients::ClientProbe;
pub use coredns::CoreDnsProbe;
use coredns::Repeats;
pub use creation::CreationProbe;
pub use flow::FlowProbe;
pub use gauge::Gauge;
pub use images::ImageProbe;
pub use inner::InnerProbe;
pub use limits::{LimitProbe, Resource, Wanted};
pub use requests::RequestProbe;
use sim_kernel::SimTime;
pub use slo::SloProbe;
pub use struck_zone::StruckZone;
pub use timeline::Timeline;
pub use ways::WayProbe;

/// Everything that is measured.
#[derive(Clone, Debug)]
pub struct Probes {
    /// The failed requests of each source of traffic.
    pub(crate) bursts: Vec<bursts::Bursts>,
    /// The pods behind each Service over time.
    pub(crate) servers: servers::ServerProbe,
    /// What failed API requests ran into, and who loads the API servers.
    pub(crate) api_causes: api_causes::ApiCauseProbe,
    /// What happened, and why.
    pub timeline: Timeline,
    /// What clients saw.
    pub requests: RequestProbe,
    /// What each kind of client of the plan saw.
    pub clients: ClientProbe,
    /// Whose way to the API endpoint is closed.
    pub ways: WayProbe,
    /// The latency of API calls by the Kubernetes service levels.
    pub slo: SloProbe,
    /// What kubelets saw where faults strike, and elsewhere.
    pub struck_zone: StruckZone,
    /// What API Priority and Fairness did.
    pub flow: FlowProbe,
    /// Which resource is the limit.
    pub limits: LimitProbe,
    /// Addresses of pods.
    pub addresses: AddressProbe,
    /// The creation of the cluster.
    pub creation: CreationProbe,
    /// What CoreDNS makes of the queries of pods.
    pub coredns: CoreDnsProbe,
    /// Images of pods.
    pub images: ImageProbe,
    /// The latency of etcd alone, and the lag of watches.
    pub inner: InnerProbe,
}

impl Probes {
    /// The probes of a plan.
    pub fn new(plan: &Plan) -> Self {
        Probes::collecting(plan, Collection::Everything)
    }

    pub(crate) fn collecting(plan: &Plan, collection: Collection) -> Self {
        let off = plan.modes.probes_off;
        let has_latency = !off && collection.has_api_latency();
        let counted_from = SimTime::ZERO + plan.warm_up;
        Probes {
            bursts: vec![bursts::Bursts::default(); plan.traffic.sources.len()],
            servers: servers::ServerProbe::new(plan.traffic.servers.len()),
            api_causes: api_causes::ApiCauseProbe::new(plan),
            timeline: Timeline::new(off),
            requests: RequestProbe::new(plan.window(), counted_from, off).collecting(collection),
            clients: ClientProbe::new(plan).with_latency(has_latency),
            ways: WayProbe::new(plan),
            slo: SloProbe::new(counted_from, !has_latency),
            struck_zone: StruckZone::new(plan).with_latency(has_latency),
            flow: FlowProbe::new(counted_from, off),
            limits: LimitProbe::new(plan.window(), counted_from, off),
            addresses: AddressProbe::default(),
            creation: CreationProbe::default(),
            coredns: CoreDnsProbe::new(counted_from, Repeats::of(&plan.parameters.coredns)),
            inner: InnerProbe::new(counted_from, !has_latency),
            images: ImageProbe::new(counted_from, off),
        }
    }
}
