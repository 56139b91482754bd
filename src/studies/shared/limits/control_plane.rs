//! The limits of the control plane: the API servers, etcd, and the rates at which pods are created and scheduled.

use super::data_plane::is_set;
use super::limit::{Kind, Usage};
use sim_eks::Model;
use sim_eks::api_op::Level;
use sim_eks::internal::{ClusterSize, ControlPlaneDemand, RequestStream, control_plane_parameters};
use sim_eks::objects::ObservedControlPlane;
use sim_eks::plan::{WorkloadCall, WorkloadClient};
use sim_eks::quantity::Tier;
use sim_kernel::internal::SortedMap;

const SECONDS_PER_DAY: f64 = 86_400.0;
/// The fewest days until etcd is full that count as enough time to act. The value is an assumption.
pub(crate) const ETCD_DAYS_MIN: f64 = 30.0;

/// How long etcd has until its quota.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum EtcdOutlook {
    FullInDays(f64),
    /// It lasts for at least [`ETCD_DAYS_MIN`].
    Lasts,
    Unmeasured,
}

/// Returns whether the user has measured or stated any API load.
pub(crate) fn is_load_known(model: &Model) -> bool {
    let is_stated =
        |client: &WorkloadClient| client.does != WorkloadCall::Watch && !client.name.starts_with("add-ons-");
    model.workloads.iter().any(is_stated) || !model.objects.api_load.observed.source.is_empty()
}

/// Returns the rate at which pods are created after `growth`, if it is stated or measured.
pub(crate) fn pod_creations_per_s(model: &Model, growth: f64) -> Option<f64> {
    let stated = (model.churn > 0.0).then_some(model.churn / 2.0);
    stated.or(model.objects.api_load.observed.pod_creations_per_s).map(|rate| rate * growth)
}

pub(crate) fn demand(model: &Model, tier: Tier, size: ClusterSize) -> (Vec<RequestStream>, ControlPlaneDemand) {
    let streams = RequestStream::of_model(model, size);
    let demand = ControlPlaneDemand::of(model, &control_plane_parameters(model, tier, size.nodes), &streams, size);
    (streams, demand)
}

/// Returns the client or the kind of request with the most CPU time among those that `is_counted`, and its share.
pub(crate) fn busiest(
    streams: &[RequestStream],
    demand: &ControlPlaneDemand,
    is_counted: impl Fn(&RequestStream) -> bool,
) -> Option<(String, f64)> {
    let mut cores: SortedMap<String, f64> = SortedMap::new();
    for (stream, used) in streams.iter().zip(&demand.cores_by_stream).filter(|(stream, _)| is_counted(stream)) {
        *cores.entry(describe_sender(stream)).or_default() += used;
    }
    let total: f64 = demand.cores_by_stream.iter().sum();
    cores.iter().max_by(|a, b| a.1.total_cmp(b.1)).map(|(name, used)| (name.clone(), used / total))
}

/// Names the sender of some requests. Metrics do not have it, so their verb and resource stand in.
fn describe_sender(stream: &RequestStream) -> String {
    use WorkloadCall::{Get, List};
    let action = match stream.call {
        Get => "reads",
        List => "lists",
        _ => "writes",
    };
    match (stream.requests.sender.as_str(), stream.requests.resource.as_str()) {
        ("", "other") => format!("{action} of other resources"),
        ("", resource) => format!("{action} of {resource}"),
        (sender, _) => sender.to_owned(),
    }
}

pub(crate) fn usage(model: &Model, tier: Tier, size: ClusterSize) -> Vec<Usage> {
    let ((streams, demand), parameters) =
        (demand(model, tier, size), control_plane_parameters(model, tier, size.nodes));
    let by_seats = Level::ALL.into_iter().max_by(|a, b| demand.seats[a.index()].total_cmp(&demand.seats[b.index()]));
    let level = by_seats.unwrap_or(Level::WorkloadLow);
    let victim = busiest(&streams, &demand, |stream| stream.requests.level == Some(level)).unwrap_or_default().0;
    let api = [
        Usage::new(Kind::ApiCpu, "API server CPU", demand.cpu, 1.0, "requests queue, then get 429"),
        Usage::new(
            Kind::ApiSeats,
            format!("API seats, {}", level.name()),
            demand.seats[level.index()],
            1.0,
            format!("429 for {victim}"),
        ),
        Usage::new(Kind::ApiMemory, "API server memory", demand.memory, 1.0, "API servers are OOM-killed"),
        Usage::new(Kind::EtcdThroughput, "etcd throughput", demand.etcd_throughput, 1.0, "writes queue, then time out"),
        Usage::new(Kind::EtcdSize, "etcd database", demand.etcd_bytes, demand.etcd_quota_bytes, "all writes fail"),
    ];
    let (creations, today) = (pod_creations_per_s(model, size.growth), pod_creations_per_s(model, 1.0));
    let rates = [
        (
            Kind::PodCreation,
            "pod creation rate",
            ("controllers.qps", parameters.controllers.qps),
            "new pods fall ever further behind",
        ),
        (
            Kind::PodScheduling,
            "pod scheduling rate",
            ("scheduler.qps", parameters.scheduler.qps),
            "new pods wait ever longer",
        ),
    ];
    let rates = rates.map(|(kind, name, (path, qps), effect)| {
        // A real cluster that is measured above the assumed rate limit shows that the assumption is wrong.
        let is_refuted = model.churn == 0.0 && today > Some(qps) && !is_set(model, path);
        Usage::new(kind, name, creations.filter(|_| !is_refuted).unwrap_or(0.0), qps, effect)
            .known_if(today.is_some() && !is_refuted)
    });
    let is_size_known = model.objects.api_load.observed.etcd_bytes.is_some();
    let is_known = |kind: Kind| is_load_known(model) || kind == Kind::EtcdSize && is_size_known;
    api.map(|usage| {
        let is_known = is_known(usage.kind);
        usage.known_if(is_known)
    })
    .into_iter()
    .chain(rates)
    .collect()
}

/// Extrapolates the growth of etcd at today's load.
pub(crate) fn etcd_outlook(model: &Model, tier: Tier, size: ClusterSize) -> EtcdOutlook {
    let ((streams, demand), observed) = (demand(model, tier, size), &model.objects.api_load.observed);
    let free_bytes =
        (demand.etcd_quota_bytes - observed.etcd_bytes.map_or(demand.etcd_bytes, |bytes| bytes as f64)).max(0.0);
    let bytes = &model.parameters.object_bytes;
    let creates = streams.iter().filter(|stream| stream.call == WorkloadCall::Create);
    let stated: f64 = creates
        .map(|it| it.requests.per_second * (it.requests.object_bytes.unwrap_or(bytes.applied) + bytes.revision) as f64)
        .sum();
    let growth = stated + observed.lasting_etcd_growth(free_bytes).unwrap_or(0.0);
    let horizon_days = |window: sim_kernel::SimDuration| {
        window.as_secs_f64() * ObservedControlPlane::EXTRAPOLATED_WINDOWS / SECONDS_PER_DAY
    };
    let is_measured_for_long = observed.etcd_growth_window.is_none_or(|window| horizon_days(window) >= ETCD_DAYS_MIN);
    match () {
        () if growth > 0.0 => EtcdOutlook::FullInDays(free_bytes / growth / SECONDS_PER_DAY),
        () if observed.etcd_growth_bytes_per_s.is_some() && is_measured_for_long => EtcdOutlook::Lasts,
        () => EtcdOutlook::Unmeasured,
    }
}
