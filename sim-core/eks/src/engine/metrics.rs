//! Metrics collectors ("probes"). They record what reports need, and never schedule events or change state.

pub(crate) mod addresses;
pub(crate) mod affected_zone;
pub(crate) mod api_causes;
pub(crate) mod bill;
pub(crate) mod bursts;
pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod control_plane_latency;
pub(crate) mod coredns;
pub(crate) mod costs;
pub(crate) mod creation;
pub(crate) mod dependencies;
pub(crate) mod flow_control;
pub(crate) mod gauge;
pub(crate) mod handlers;
pub(crate) mod images;
pub(crate) mod limits;
pub(crate) mod node_scaling;
pub(crate) mod pod_counts;
pub(crate) mod pod_latency;
pub(crate) mod pod_waits;
pub(crate) mod proxies;
pub(crate) mod reachability;
pub(crate) mod recovery;
pub(crate) mod requests;
pub(crate) mod servers;
pub(crate) mod service_connections;
pub(crate) mod service_outages;
pub(crate) mod slo;
pub(crate) mod timeline;
pub(crate) mod traffic;

use crate::collection::Collection;
use crate::plan::Plan;
use addresses::AddressProbe;
use affected_zone::StruckZone;
use clients::ClientProbe;
use control_plane_latency::InnerProbe;
use coredns::CoreDnsProbe;
use coredns::Repeats;
use creation::CreationProbe;
use flow_control::FlowProbe;
use images::ImageProbe;
use limits::LimitProbe;
use reachability::WayProbe;
use requests::RequestProbe;
use sim_kernel::SimTime;
use slo::SloProbe;
use timeline::Timeline;

/// Everything that is measured.
#[derive(Clone, Debug)]
pub struct Metrics {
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

impl Metrics {
    /// The probes of a plan.
    pub fn new(plan: &Plan) -> Self {
        Metrics::collecting(plan, Collection::Everything)
    }

    pub(crate) fn collecting(plan: &Plan, collection: Collection) -> Self {
        let off = plan.modes.probes_off;
        let has_latency = !off && collection.has_api_latency();
        let counted_from = SimTime::ZERO + plan.warm_up;
        Metrics {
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
