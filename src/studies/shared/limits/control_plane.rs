//! The limits of the control plane: the API servers, etcd, and the rates at which pods are created and scheduled.

use super::limit::{Kind, Usage};
use sim_eks::api_op::Level;
use sim_eks::objects::ObservedControlPlane;
use sim_eks::plan::{WorkloadCall, WorkloadClient};
use sim_eks::preflight::{ClusterSize, ControlPlaneDemand, RequestStream, control_plane_parameters};
use sim_eks::quantity::Tier;
use sim_eks::{Model, Parameters};
use sim_kernel::SortedMap;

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
    let cpu_effect = match super::replay::servers_within_reach(&streams, &demand, &parameters) > 1.0 {
        true => "requests queue and spill to other API servers, and get 429 once those are full",
        false => "requests queue, then get 429",
    };
    let api = [
        Usage::new(Kind::ApiCpu, "API server CPU", demand.cpu, 1.0, cpu_effect),
        Usage::new(
            Kind::ApiSeats,
            format!("API seats, {}", level.name()),
            demand.seats[level.index()],
            1.0,
            format!("429 for {victim}"),
        ),
        Usage::new(Kind::ApiMemory, "API server memory", demand.memory, 1.0, "API servers are OOM-killed"),
        Usage::new(Kind::EtcdThroughput, "etcd throughput", demand.etcd_throughput, 1.0, "writes queue, then time out"),
    ];
    let api = api.map(|usage| usage.known_if(is_load_known(model)));
    api.into_iter()
        .chain([etcd_size_usage(model, &demand, size)])
        .chain(pod_rate_usage(model, &parameters, size))
        .collect()
}

/// The file is only an upper bound for the data. It decides only if it is over the quota today, and no write is known
/// to have succeeded.
fn etcd_size_usage(model: &Model, demand: &ControlPlaneDemand, size: ClusterSize) -> Usage {
    let (observed, quota) = (&model.objects.api_load.observed, demand.etcd_quota_bytes);
    let is_file = demand.etcd_bytes > demand.etcd_live_bytes && demand.etcd_live_bytes <= quota;
    let may_have_room = is_file && demand.etcd_bytes > quota && (size.growth > 1.0 || !observed.source.is_empty());
    let effect = if may_have_room { "writes fail, unless its file has free pages" } else { "all writes fail" };
    let usage = Usage::new(Kind::EtcdSize, "etcd database", demand.etcd_bytes, quota, effect).assumed_if(may_have_room);
    let observed = observed.etcd_bytes.or(observed.etcd_live_bytes).map(|_| usage.used);
    Usage { observed, ..usage }.known_if(is_load_known(model) || observed.is_some())
}

/// AWS publishes only the scheduling rates of the provisioned tiers. The limit on creations applies to each built-in
/// controller, and not to operators.
fn pod_rate_usage(model: &Model, parameters: &Parameters, size: ClusterSize) -> [Usage; 2] {
    let (all, is_measured) = (pod_creations_per_s(model, 1.0), model.churn == 0.0);
    let by_controller = model.objects.api_load.observed.controller_pod_creations_per_s.filter(|_| is_measured).or(all);
    let tier = parameters.control_plane.tier;
    let usage = |kind, name: &str, today: Option<f64>, qps, is_known: bool| {
        let usage =
            Usage::new(kind, name, today.unwrap_or(0.0) * size.growth, qps, "new pods fall ever further behind");
        // What the cluster's own tier was seen to bear says nothing about a smaller one.
        let observed = today.filter(|_| is_measured && tier >= model.parameters.control_plane.tier);
        if is_known { usage } else { usage.against_default(observed) }.known_if(today.is_some())
    };
    let is_scheduling_known = model.is_stated("scheduler.qps") || tier != Tier::Standard;
    [
        usage(
            Kind::PodCreation,
            "pod creation rate",
            by_controller,
            parameters.controllers.qps,
            model.is_stated("controllers.qps"),
        ),
        usage(Kind::PodScheduling, "pod scheduling rate", all, parameters.scheduler.qps, is_scheduling_known),
    ]
}

/// Extrapolates the growth of etcd at today's load.
pub(crate) fn etcd_outlook(model: &Model, tier: Tier, size: ClusterSize) -> EtcdOutlook {
    let ((streams, demand), observed) = (demand(model, tier, size), &model.objects.api_load.observed);
    let free_bytes = (demand.etcd_quota_bytes
        - observed.etcd_live_bytes.or(observed.etcd_bytes).map_or(demand.etcd_bytes, |bytes| bytes as f64))
    .max(0.0);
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
