//! A limit of the cluster, and the search for the growth at which it breaks.

use sim_kernel::internal::CompactSort;

/// The ratio between the growth factors at which all limits are checked.
const SCAN_STEP: f64 = 1.25;
/// The number of halvings that narrow a step to about 0.2 %.
const BISECTIONS: usize = 7;

/// What runs out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The nodes of the group with this index.
    NodeGroup(usize),
    /// A limit of the NodePool with this index, with its scenario key.
    NodePool(usize, &'static str),
    /// The Cluster Autoscaler's `--max-nodes-total`.
    AllNodes,
    /// The nodes that a workload's scheduling constraints allow.
    Placement,
    Subnet,
    Quota,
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
    /// The CPU or the workers of a workload that keeps its replicas.
    ServiceLoad,
}

/// Where the demand on a limit comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    /// From the user's files or measurements.
    Known,
    /// From a default. Such a limit never reassures, and never makes the verdict MISSED.
    Assumed,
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
    /// The fraction that is used today, according to what AWS reports as free.
    pub observed: Option<f64>,
    /// Whether the demand does not fit. Pods may not fit although not everything is used.
    pub is_exceeded: bool,
    /// The value that the limit would need, in the unit of its setting.
    pub needed: f64,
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
            Kind::Quota => "quota",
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
            Kind::ServiceLoad => "service-load",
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
            effect,
        }
    }

    pub fn known_if(self, is_known: bool) -> Usage {
        Usage { basis: if is_known { Basis::Known } else { Basis::Assumed }, ..self }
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
        let rank = |limit: &Limit| (!limit.is_confirmed, limit.today.basis == Basis::Assumed);
        limits.compact_sort_by(|a, b| {
            growth(a).total_cmp(&growth(b)).then(rank(a).cmp(&rank(b))).then(b.today.used.total_cmp(&a.today.used))
        });
    }

    pub fn is_known(&self) -> bool {
        self.today.basis == Basis::Known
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
        for index in breaking {
            limits[index].breaks_at = Some(high);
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
            [0.5, 2.3, 2.4, 11.0].map(|capacity| Usage::new(Kind::Quota, "", growth, capacity, "")).into()
        };
        let found: Vec<_> =
            Limit::find_all(&usage_at, 10.0).iter().map(|it| it.breaks_at.map(|at| (at * 10.0).floor())).collect();
        assert_eq!(found, [Some(10.0), Some(23.0), Some(24.0), None]);
    }
}
