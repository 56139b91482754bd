//! A limit of the cluster, and the search for the growth at which it breaks.

use scenarios::platform_limits::PlatformLimit;
use sim_eks::objects::QuotaResource;
use sim_kernel::CompactSort;

/// The ratio between the growth factors at which all limits are checked.
const SCAN_STEP: f64 = 1.25;
/// The number of halvings that narrow a step to about 0.2 %.
const BISECTIONS: usize = 7;
/// A limit that breaks at some growth is known to hold at that growth divided by this ratio.
pub(crate) const JUST_ABOVE: f64 = 1.002;

/// What runs out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The nodes of the group with this index, and of the groups that can stand in for it.
    NodeGroup(usize),
    /// A limit of the NodePool with this index, with its scenario key.
    NodePool(usize, &'static str),
    /// The Cluster Autoscaler's `--max-nodes-total`.
    AllNodes,
    /// Anything else that keeps pods from starting in a run.
    Placement,
    /// A public registry's pull limit, which only a sudden growth meets.
    ImagePulls,
    /// The CPU or the memory of a node whose pods use more than they request.
    NodeUsage,
    Subnet,
    /// A resource of the ResourceQuota with this index.
    Quota(usize, QuotaResource),
    /// A row of the table of AWS's and Kubernetes' limits. Runs do not know it.
    Platform(&'static PlatformLimit),
    /// The vCPUs of one class of instance in the account. Runs do not know this limit.
    Ec2Quota,
    FargateVcpus,
    FargateLaunches,
    CoreDns,
    VpcResolver,
    ApiCpu,
    ApiSeats,
    ApiMemory,
    EtcdThroughput,
    EtcdSize,
    PodCreation,
    PodScheduling,
    /// The CPU or the workers of the workload with this index, at the replicas that it gets.
    ServiceLoad(usize),
    /// The `maxReplicas` of the workload with this index.
    Hpa(usize),
    /// The memory of an add-on, by the position of its margin.
    AddOnMemory(usize),
    /// The calls that a database or another dependency can serve.
    Dependency,
    /// Anything else that makes requests fail in a run.
    Requests,
}

/// How well a limit and its use are known. Only a known limit can make the verdict MISSED.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Basis {
    /// Both are in the user's files or measurements.
    Known,
    /// The use follows from the input, but with a default quota, an unpublished rate or an assumed slope.
    Assumed,
    /// The input says nothing about the use, or about the limit. It never reassures.
    Unmeasured,
}

/// The use of a limit at one growth factor.
#[derive(Clone, Debug)]
pub(crate) struct Usage {
    pub kind: Kind,
    /// A noun phrase, such as `pod addresses, eu-west-1a`.
    pub name: String,
    /// The name of the subnet or the quota; empty for the other kinds.
    pub object: String,
    pub basis: Basis,
    /// The fraction that is used.
    pub used: f64,
    /// The fraction that is used today, according to a measurement.
    pub observed: Option<f64>,
    /// Whether the demand does not fit. Pods may not fit although not everything is used.
    pub is_exceeded: bool,
    /// The value that the limit would need, in the unit of its setting.
    pub needed: f64,
    /// The present value of the limit, in the same unit.
    pub capacity: f64,
    /// What users see when it breaks.
    pub effect: String,
}

/// A limit with its use today.
#[derive(Clone, Debug)]
pub(crate) struct Limit {
    pub today: Usage,
    /// The position in the lists of usage; `None` for a limit that only a simulation found.
    pub index: Option<usize>,
    /// The growth at which it breaks: 1 if it is broken today, and `None` if that is beyond the horizon.
    pub breaks_at: Option<f64>,
    /// Whether a simulation showed the harm at that growth.
    pub is_confirmed: bool,
    /// The growth at which harm was seen or is expected, if `breaks_at` keeps a margin below it.
    pub harms_at: Option<f64>,
    /// The cause that was diagnosed in that simulation.
    pub cause: Option<String>,
}

impl Kind {
    /// Returns the name in `result.json`.
    pub fn name(self) -> &'static str {
        match self {
            Kind::NodeGroup(_) => "node-group",
            Kind::NodePool(..) => "node-pool",
            Kind::AllNodes => "max-nodes-total",
            Kind::Placement => "placement",
            Kind::Subnet => "subnet",
            Kind::Quota(..) => "quota",
            Kind::ImagePulls => "image-pulls",
            Kind::NodeUsage => "node-usage",
            Kind::Platform(limit) => limit.key,
            Kind::Ec2Quota => "ec2-quota",
            Kind::FargateVcpus => "fargate-vcpus",
            Kind::FargateLaunches => "fargate-launches",
            Kind::CoreDns => "coredns",
            Kind::VpcResolver => "vpc-resolver",
            Kind::ApiCpu => "api-cpu",
            Kind::ApiSeats => "api-seats",
            Kind::ApiMemory => "api-memory",
            Kind::EtcdThroughput => "etcd-throughput",
            Kind::EtcdSize => "etcd-size",
            Kind::PodCreation => "pod-creation",
            Kind::PodScheduling => "pod-scheduling",
            Kind::ServiceLoad(_) => "service-load",
            Kind::Hpa(_) => "hpa",
            Kind::AddOnMemory(_) => "add-on-memory",
            Kind::Dependency => "dependency",
            Kind::Requests => "requests",
        }
    }

    /// Whether pods stay Pending when it breaks.
    pub fn holds_back_pods(self) -> bool {
        matches!(
            self,
            Kind::NodeGroup(_)
                | Kind::NodePool(..)
                | Kind::AllNodes
                | Kind::Placement
                | Kind::Subnet
                | Kind::FargateVcpus
        )
    }

    /// Whether API requests fail or queue when it breaks.
    pub fn holds_back_requests(self) -> bool {
        matches!(self, Kind::ApiCpu | Kind::ApiSeats | Kind::ApiMemory | Kind::EtcdThroughput)
    }

    pub fn depends_on_tier(self) -> bool {
        self.holds_back_requests() || matches!(self, Kind::EtcdSize | Kind::PodCreation | Kind::PodScheduling)
    }
}

impl Usage {
    /// Creates the usage of a limit that breaks when `demand` exceeds `capacity`.
    pub fn new(kind: Kind, name: impl Into<String>, demand: f64, capacity: f64, effect: impl Into<String>) -> Usage {
        let used = if demand > 0.0 { demand / capacity.max(f64::MIN_POSITIVE) } else { 0.0 };
        let (name, effect) = (name.into(), effect.into());
        Usage {
            kind,
            name,
            object: String::new(),
            observed: None,
            basis: Basis::Known,
            used: used.min(1e6),
            is_exceeded: used > 1.0,
            needed: demand,
            capacity,
            effect,
        }
    }

    pub fn known_if(self, is_known: bool) -> Usage {
        Usage { basis: if is_known { self.basis } else { Basis::Unmeasured }, ..self }
    }

    pub fn assumed_if(self, is_assumed: bool) -> Usage {
        Usage { basis: if is_assumed { self.basis.max(Basis::Assumed) } else { self.basis }, ..self }
    }

    /// Marks the capacity as a default. If the real cluster was seen to use more, then the default has been raised, and
    /// all that is known is that the limit bears that much.
    pub fn against_default(self, observed_demand: Option<f64>) -> Usage {
        match observed_demand.filter(|demand| *demand > self.capacity) {
            Some(demand) => {
                let effect = "its default was raised, but how far is unknown";
                Usage { object: self.object, ..Usage::new(self.kind, self.name, self.needed, demand, effect) }
                    .known_if(false)
            }
            None => self.assumed_if(true),
        }
    }
}

impl Limit {
    /// Finds the lowest growth up to `horizon` at which each limit breaks. The use need not rise steadily: a standard
    /// control plane, for example, gets larger servers as nodes are added.
    pub fn find_all(usage_at: &dyn Fn(f64) -> Vec<Usage>, horizon: f64) -> Vec<Limit> {
        let limit = |(index, today): (usize, Usage)| Limit {
            index: Some(index),
            breaks_at: today.is_exceeded.then_some(1.0),
            today,
            is_confirmed: false,
            harms_at: None,
            cause: None,
        };
        let mut limits: Vec<Limit> = usage_at(1.0).into_iter().enumerate().map(limit).collect();
        let mut low = 1.0;
        while low < horizon {
            let high = horizon.min(low * SCAN_STEP);
            let usage = usage_at(high);
            let breaking = (0..limits.len()).filter(|at| limits[*at].breaks_at.is_none() && usage[*at].is_exceeded);
            narrow(usage_at, breaking.collect(), [low, high], BISECTIONS, &mut limits, &usage);
            low = high;
        }
        limits
    }

    /// Sorts the limits that break by their growth, and the others by their use.
    pub fn sort(limits: &mut [Limit]) {
        let growth = |limit: &Limit| limit.breaks_at.unwrap_or(f64::INFINITY);
        let rank = |limit: &Limit| (!limit.is_confirmed, limit.today.basis);
        limits.compact_sort_by(|a, b| {
            growth(a).total_cmp(&growth(b)).then(rank(a).cmp(&rank(b))).then(b.today.used.total_cmp(&a.today.used))
        });
    }

    pub fn is_known(&self) -> bool {
        self.today.basis == Basis::Known
    }

    pub fn is_judged(&self) -> bool {
        self.today.basis != Basis::Unmeasured
    }

    pub fn breaks_within(&self, growth: f64) -> bool {
        self.breaks_at.is_some_and(|at| at <= growth)
    }
}

/// Bisects a range for all the limits that break in it together, so that they share evaluations.
fn narrow(
    usage_at: &dyn Fn(f64) -> Vec<Usage>,
    breaking: Vec<usize>,
    [low, high]: [f64; 2],
    halvings: usize,
    limits: &mut [Limit],
    usage_at_high: &[Usage],
) {
    if halvings == 0 || breaking.is_empty() {
        // Many limits are exactly full at a round factor, which should then be the one that is reported.
        let round = (high * 100.0).floor() / 100.0;
        let at_round = (!breaking.is_empty() && round * JUST_ABOVE > high).then(|| usage_at(round));
        for index in breaking {
            let holds = at_round.as_ref().is_some_and(|usage| !usage[index].is_exceeded);
            limits[index].breaks_at = Some(if holds { round * JUST_ABOVE } else { high });
            limits[index].today.basis = usage_at_high[index].basis;
            limits[index].today.effect.clone_from(&usage_at_high[index].effect);
        }
        return;
    }
    let middle = (low * high).sqrt();
    let usage = usage_at(middle);
    let (earlier, later) = breaking.into_iter().partition(|index| usage[*index].is_exceeded);
    narrow(usage_at, earlier, [low, middle], halvings - 1, limits, &usage);
    narrow(usage_at, later, [middle, high], halvings - 1, limits, usage_at_high);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_breaks_where_its_demand_meets_its_capacity() {
        let usage_at = |growth: f64| {
            [0.5, 2.3, 2.4, 11.0].map(|capacity| Usage::new(Kind::Subnet, "", growth, capacity, "")).into()
        };
        let found: Vec<_> =
            Limit::find_all(&usage_at, 10.0).iter().map(|it| it.breaks_at.map(|at| (at * 10.0).floor())).collect();
        assert_eq!(found, [Some(10.0), Some(23.0), Some(24.0), None]);
    }
}
