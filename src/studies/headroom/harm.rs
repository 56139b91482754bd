//! What goes wrong in runs of a grown cluster, and the limit that the scheduler, the CNI or the autoscaler met.

use super::cluster::GrowingCluster;
use crate::runs::trial::{Trial, replications_that_miss};
use crate::studies::shared::limits::limit::{Kind, Usage};
use crate::studies::shared::request_targets::{is_latency, is_request_target, of_whole_run};
use reports::diagnosis::{Cause, Diagnosis, Part, Subject};
use scenarios::growth::RequestLoad;
use sim_eks::plan::workloads_with_full_name;
use sim_eks::record::{DecidingFilter, SchedulingFailure};

/// The metrics of `incidents/growth` that these runs judge, with causes before their effects.
const METRICS: [&str; 6] = [PENDING, OVER_QUOTA, LOOKUPS, REQUESTS, EVICTIONS, SATURATION];
const PENDING: &str = "pods.pending.end";
const OVER_QUOTA: &str = "pods.over_quota";
const LOOKUPS: &str = "dns.names.failed";
const REQUESTS: &str = "traffic.availability";
const EVICTIONS: &str = "memory.evicted";
const SATURATION: &str = "cpu.saturated";

/// The most addresses that the CNI requests at once. With more of them free, pods lack addresses of their node.
const INTERFACE_ADDRESSES_MAX: f64 = 64.0;

/// Returns whether an objective on `metric` limits the growth.
pub(super) fn is_judged(metric: &str) -> bool {
    METRICS.contains(&metric) || is_request_target(metric)
}

pub(super) struct Harm {
    reason: Reason,
    /// The limit to report if none of the estimated ones has that reason.
    pub own_limit: Usage,
    /// What the scheduler lacked, if it gave the reason.
    pub effect: Option<String>,
    pub cause: Option<String>,
    /// Whether some runs had no harm.
    pub is_by_chance: bool,
    pub has_pending_pods: bool,
    /// Whether requests are too slow, or too many fail.
    pub misses_target: bool,
}

enum Reason {
    /// These node groups and NodePools could run the pods, and add no node.
    Nodes(Vec<usize>),
    AllNodes,
    Addresses,
    FargateQuota,
    Quota,
    Dns,
    /// The pods of this workload cannot serve its load.
    Load(usize),
    Other,
}

impl Harm {
    /// Returns the harm that any run of a trial shows.
    pub fn of(trial: &Trial) -> Option<Harm> {
        let missed = |metric: &str| {
            let objective = trial.model.objectives.iter().find(|objective| objective.measure == metric)?;
            let runs = Some(replications_that_miss(objective, &trial.findings).len()).filter(|runs| *runs > 0)?;
            let parts = Diagnosis::find(&trial.diagnoses, metric).map_or(&[][..], |diagnosis| &diagnosis.parts);
            // A pod that drops requests when a scale-down evicts it does so at any size.
            if is_request_target(metric) && !parts.is_empty() && parts.iter().all(|part| part.cause == Cause::PreStop) {
                return None;
            }
            let lasting = parts.iter().filter(|part| !part.is_ordinary && part.cause != Cause::VolumeAttachment);
            let main = lasting.max_by(|a, b| a.amount.total_cmp(&b.amount));
            // A pod that waits for a node which is launching, or for its volume to follow it, has met no limit.
            (metric != PENDING || main.is_some() || parts.is_empty()).then_some((objective, main, runs))
        };
        let targets = trial.model.objectives.iter().map(|it| it.measure.as_str()).filter(|it| is_request_target(it));
        let (objective, part, runs) = METRICS.into_iter().chain(targets).find_map(missed)?;
        let metric = objective.measure.as_str();
        let name = part.and_then(|part| match &part.subject {
            Subject::Workload(name) => Some(name),
            _ => part.workload.as_ref(),
        });
        let workload = name.and_then(|name| workloads_with_full_name(&trial.model, name).next());
        let failure = scheduling_failure(trial, workload).filter(|_| metric == PENDING);
        let who = failure.map(|(index, _)| trial.model.workload_full_name(index)).or(name.cloned());
        let who = who.unwrap_or_else(|| "some pods".to_owned());
        let overload = workload.map_or(Reason::Other, Reason::Load);
        let limit = |kind, name: &str, effect| Usage::new(kind, name, 1.0, 1.0, effect);
        let (model, is_measured) = (&trial.model, !trial.model.objects.measured.workloads.is_empty());
        let has_cpu_costs = is_measured || model.traffic.servers.iter().any(|server| server.cpu_per_request.is_some());
        let has_costs = has_cpu_costs || RequestLoad::of_workloads(model).iter().any(|load| load.is_known);
        // The importer guesses the usage of an autoscaled workload.
        let is_usage_guessed =
            !has_cpu_costs && (model.has_traffic() || model.pod_autoscalers().iter().any(Option::is_some));
        let (reason, own_limit) = match metric {
            PENDING if part.is_some_and(|part| part.cause == Cause::ImageRegistry) => {
                let effect = "pods wait, if the growth is sudden";
                (Reason::Other, limit(Kind::ImagePulls, "pulls from a public registry", effect).assumed_if(true))
            }
            PENDING => (
                why_pending(trial, part, failure.map(|(index, _)| index).or(workload)),
                limit(Kind::Placement, &format!("nodes for {who}"), "pods stay Pending"),
            ),
            OVER_QUOTA => (Reason::Quota, limit(Kind::Placement, "ResourceQuotas", "pods are not created")),
            LOOKUPS => (Reason::Dns, limit(Kind::Requests, "DNS", "lookups time out").assumed_if(true)),
            _ if is_latency(metric) => {
                let name = format!(
                    "latency target, {} {}",
                    of_whole_run(metric).rsplit('.').next().unwrap_or_default(),
                    objective.text
                );
                (Reason::Other, limit(Kind::Requests, &name, "requests are too slow").assumed_if(!has_costs))
            }
            _ if is_request_target(metric) => {
                (overload, limit(Kind::Requests, &format!("requests to {who}"), "requests fail").assumed_if(!has_costs))
            }
            EVICTIONS => (
                Reason::Other,
                limit(Kind::NodeUsage, "memory of a node", "pods are evicted").assumed_if(is_usage_guessed),
            ),
            _ => (
                Reason::Other,
                limit(Kind::NodeUsage, "CPU of a node", "pods are starved").assumed_if(is_usage_guessed),
            ),
        };
        let effect = failure.filter(|_| !matches!(reason, Reason::Addresses));
        let effect = effect.map(|(_, failure)| format!("pods stay Pending: {}", describe_filter(failure.filter)));
        Some(Harm {
            is_by_chance: runs < trial.findings.replications as usize,
            has_pending_pods: metric == PENDING,
            misses_target: is_request_target(metric),
            reason,
            own_limit,
            effect,
            cause: part.map(|part| part.text.clone()),
        })
    }

    /// Returns whether a limit of this kind is what the runs met.
    pub fn is_due_to(&self, kind: Kind, cluster: &GrowingCluster) -> bool {
        match (&self.reason, kind) {
            (Reason::Nodes(groups), Kind::NodeGroup(group) | Kind::NodePool(group, _)) => {
                cluster.data_plane.pool_of(group).any(|(member, _)| groups.contains(&member))
            }
            (Reason::Load(workload), Kind::Hpa(own) | Kind::ServiceLoad(own)) => *workload == own,
            (Reason::AllNodes, Kind::AllNodes)
            | (Reason::Addresses, Kind::Subnet)
            | (Reason::FargateQuota, Kind::FargateVcpus)
            | (Reason::Quota, Kind::Quota(..))
            | (Reason::Dns, Kind::CoreDns | Kind::VpcResolver) => true,
            _ => false,
        }
    }
}

/// Returns why a pod is unschedulable at the end of the runs whose records are kept, preferably one of `workload`.
fn scheduling_failure(trial: &Trial, workload: Option<usize>) -> Option<(usize, &SchedulingFailure)> {
    let all = trial.records.iter().flat_map(|record| record.details.pod_waits.iter().flatten());
    let failures = all.filter_map(|waits| {
        let mut unfinished = waits.waits.iter().filter(|wait| wait.is_unfinished);
        Some((
            waits.workload,
            &waits.rejections[usize::from(unfinished.find_map(|wait| wait.steps.last()?.rejection)?)],
        ))
    });
    failures.min_by_key(|(own, _)| Some(*own) != workload)
}

fn why_pending(trial: &Trial, part: Option<&Part>, workload: Option<usize>) -> Reason {
    use Cause::{AutoscalerUnavailable, NoSpareCapacity, NodeGroupMaximum, PodAffinity, Preemption, TopologySpread};
    let (model, mean) = (&trial.model, |metric| reports::Cell::measured(&trial.findings, metric).value.unwrap_or(0.0));
    let max_nodes = model.objects.node_autoscaling.cluster_autoscaler.max_nodes_total;
    let free = trial.findings.total.iter().find(|estimate| estimate.name == "subnet.free.min");
    let fewest_free = free.and_then(|it| it.range).map_or(mean("subnet.free.min"), |[lowest, _]| lowest);
    let Some(part) = part else { return Reason::Other };
    match part.cause {
        Cause::IpAddresses if fewest_free < INTERFACE_ADDRESSES_MAX => Reason::Addresses,
        Cause::AwsQuota => Reason::FargateQuota,
        NoSpareCapacity | NodeGroupMaximum | AutoscalerUnavailable | TopologySpread | PodAffinity | Preemption => {
            let named =
                model.cluster.node_groups.iter().position(|it| part.subject == Subject::NodeGroup(it.name.clone()));
            let fitting = workload.and_then(|index| sim_eks::preflight::fitting_groups(model).into_iter().nth(index));
            match max_nodes.is_some_and(|max| mean("nodes.peak") + 1.0 > max.into()) {
                true => Reason::AllNodes,
                false => Reason::Nodes(fitting.into_iter().flatten().chain(named).collect()),
            }
        }
        _ => Reason::Other,
    }
}

fn describe_filter(filter: DecidingFilter) -> &'static str {
    match filter {
        DecidingFilter::Cpu => "no free CPU",
        DecidingFilter::Memory => "no free memory",
        DecidingFilter::Gpus => "no free GPU",
        DecidingFilter::PodSlots => "maxPods",
        DecidingFilter::PodAffinity => "pod (anti-)affinity",
        DecidingFilter::TopologySpread => "topology spread",
        DecidingFilter::VolumeZone => "no node in the volume's zone",
        DecidingFilter::Labels | DecidingFilter::NoNodes => "no matching node",
        _ => "host ports, volumes or devices",
    }
}
