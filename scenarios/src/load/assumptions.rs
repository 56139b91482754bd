//! The values that a run has to assume, each with a plausible range. There are two kinds: uncertain model parameters,
//! and scenario inputs that no file specifies.
//!
//! A parameter's declaration gives the range of valid values. The ranges in this module are narrower: they cover the
//! values that are likely in a real cluster.

mod inputs;
mod parameters;

use crate::load::{self, Extras, Request};
use crate::resolve::scenario::explicit_input::ExplicitInput;
use crate::text::problem::InputErrors;
use sim_eks::Model;

/// An uncertain parameter or an assumed input.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Assumption {
    /// The `--set` path. `NAME` is a placeholder for the name of a workload or another object.
    pub key: &'static str,
    /// A noun phrase for use in reports, such as `the instance type`.
    pub title: &'static str,
    /// The cluster behavior that the assumption affects.
    pub mechanism: Mechanism,
    /// The bounds of the plausible range. If the assumed value is itself one bound, only the other bound is listed.
    pub ends: &'static [RangeBound],
    /// The source of the range, in the same format as a parameter's source.
    pub source: &'static str,
    /// Instructions that tell the user how to find the real value for their cluster.
    pub look_up: &'static str,
    kind: AssumptionKind,
}

#[derive(Clone, Copy, Debug)]
enum AssumptionKind {
    /// A model parameter. The function returns whether a given model uses the parameter.
    Parameter(fn(&Model) -> bool),
    /// A key of the scenario file. `assumed` describes the value that is used when the key is missing. The function
    /// `sets` returns the `--set` arguments that set the key to a given bound of its range. It returns no arguments if
    /// the user specified the key, or if the key does not apply to the model.
    ScenarioInput { assumed: &'static str, sets: fn(&Model, &ExplicitInput, RangeBound) -> Vec<String> },
}

/// One bound of a plausible range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RangeBound {
    /// The value to pass to `--set`. If the value depends on the cluster, this is a description such as `the failed
    /// zone`.
    pub value: &'static str,
    /// The expected effect of this bound on the result.
    pub direction: Direction,
}

/// The expected effect of a range bound on the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Direction {
    /// The bound is expected to improve the result.
    Better,
    /// The bound is expected to worsen the result.
    Worse,
    /// May improve or worsen the result, depending on the scenario.
    Either,
}

/// The cluster behavior that an assumption affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mechanism {
    /// Node connectivity to the API server and AWS when a zone or a NAT gateway fails.
    Egress,
    /// The race between a terminating pod and the traffic that is still sent to it.
    Deregistration,
    /// The delay until a new pod receives traffic.
    Registration,
    /// The delay until a load balancer stops routing to a failed target.
    Ejection,
    /// The delay until clients stop using a load balancer's address in a failed zone.
    ZoneInDns,
    /// The processing cost of a request, and the client timeout.
    RequestCost,
    /// The services that a request depends on.
    CallGraph,
    /// The failover of a database or cache.
    DependencyFailover,
    /// Pod termination time.
    PodExit,
    /// Container startup time.
    PodStart,
    /// Image pull time.
    ImagePull,
    /// Volume detach and attach time.
    Volumes,
    /// The time until a failed instance is replaced or recovers.
    NodeReplacement,
    /// The time until a new node joins the cluster.
    NodeLaunch,
    /// The number of pods that fit on a node.
    NodeCapacity,
    /// The delay until AWS shifts traffic away from an impaired zone.
    ZonalShift,
    /// The time until clients fail over from a failed API server, and until it is replaced.
    ApiFailover,
    /// The load that the control plane can handle.
    ApiCapacity,
    /// The duration of control plane upgrades.
    ControlPlaneMaintenance,
    /// The time until AWS frees space in a full etcd database.
    EtcdRepair,
    /// The time until an Auto Scaling group notices a stopped or terminated instance, and the interval between its
    /// batches of replacements.
    AutoScalingHealthCheck,
    /// What an update of the endpoint access does to open connections.
    EndpointSwitch,
    /// How many connections application clients hold, and how they open new ones.
    ClientConnections,
    /// The round-trip time of API clients outside the VPC.
    ApiClientDistance,
    /// The slow first requests of a new container.
    WarmUp,
    /// How many requests wait in a busy pod.
    RequestQueue,
    /// Whether requests fail while cluster DNS is down.
    ClusterDns,
    /// Whether calls between services reuse their connections.
    CallConnections,
}

/// An assumption that applies to a particular model, with the value that the model uses.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AppliedAssumption {
    /// The assumption's definition.
    pub assumption: &'static Assumption,
    /// The value that the model uses.
    pub value: String,
    /// Each bound of the plausible range, with the `--set` arguments that make a run use that bound.
    pub ends: Vec<(RangeBound, Vec<String>)>,
}

/// Returns all assumptions.
pub fn all() -> impl Iterator<Item = &'static Assumption> {
    parameters::UNCERTAIN_PARAMETERS.iter().chain(inputs::ASSUMED_INPUTS)
}

/// Looks up an assumption by key. The assumption `deployments.NAME.pre_stop`, for example, matches
/// `deployments.web.pre_stop` with any name in place of `web`. It also matches `pre_stop` alone.
pub fn find(key: &str) -> Option<&'static Assumption> {
    let matches = |assumption: &&Assumption| match assumption.key.split_once(".NAME.") {
        Some((list, last)) => key == last || key.starts_with(list) && key.ends_with(&format!(".{last}")),
        None => assumption.key == key,
    };
    all().find(matches)
}

/// Returns the assumptions of a model that was loaded from `request`. A value from a file or `--set` does not count as
/// assumed, even if it equals the default.
///
/// # Errors
/// If the scenario cannot be read.
pub fn of_model(
    model: &Model,
    request: &Request<'_>,
    extras: Extras<'_>,
) -> Result<Vec<AppliedAssumption>, InputErrors> {
    let specified = load::explicit_settings(request, extras)?;
    Ok(all().filter_map(|assumption| assumption.apply_to_model(model, &specified)).collect())
}

impl Assumption {
    /// Formats the plausible range, such as `10s to 3m` or `as assumed, or Single`.
    pub(crate) fn range(&self) -> String {
        match self.ends {
            [one, other] if one.value.starts_with(|first: char| first.is_ascii_digit()) => {
                format!("{} to {}", one.value, other.value)
            }
            [only] => format!("as assumed, or {}", only.value),
            ends => ends.iter().map(|bound| bound.value).collect::<Vec<_>>().join(", or "),
        }
    }

    /// Appends the unit if the parameter's name implies one: `60 MiB`.
    pub fn with_unit(&self, value: &str) -> String {
        if self.key.ends_with("_mib") { format!("{value} MiB") } else { value.to_owned() }
    }

    /// Returns a description of the value that is assumed for a scenario input. Returns `None` for a model parameter,
    /// because the assumed value of a parameter is its default.
    pub fn assumed_input(&self) -> Option<&'static str> {
        match self.kind {
            AssumptionKind::Parameter(_) => None,
            AssumptionKind::ScenarioInput { assumed, .. } => Some(assumed),
        }
    }

    fn apply_to_model(&'static self, model: &Model, specified: &ExplicitInput) -> Option<AppliedAssumption> {
        let overrides_for = |bound: RangeBound| match self.kind {
            AssumptionKind::Parameter(is_used)
                if is_used(model) && is_parameter_at_default(self.key, model, specified) =>
            {
                vec![format!("{}={}", self.key, bound.value)]
            }
            AssumptionKind::Parameter(_) => Vec::new(),
            AssumptionKind::ScenarioInput { sets, .. } => sets(model, specified, bound),
        };
        let ends: Vec<_> =
            self.ends.iter().map(|bound| (*bound, overrides_for(*bound))).filter(|it| !it.1.is_empty()).collect();
        let value = self.assumed_input().map(str::to_owned).or_else(|| model.parameters.get(self.key))?;
        (!ends.is_empty()).then_some(AppliedAssumption { assumption: self, value, ends })
    }
}

/// Returns whether a parameter was left at its default. That is false if the user, the cluster's files or the control
/// plane tier set the parameter.
fn is_parameter_at_default(path: &str, model: &Model, specified: &ExplicitInput) -> bool {
    !specified.has_parameter(path) && model.settings.iter().all(|setting| setting.path != path)
}

const fn optimistic_bound(value: &'static str) -> RangeBound {
    RangeBound { value, direction: Direction::Better }
}

const fn pessimistic_bound(value: &'static str) -> RangeBound {
    RangeBound { value, direction: Direction::Worse }
}

const fn bound_with_unknown_effect(value: &'static str) -> RangeBound {
    RangeBound { value, direction: Direction::Either }
}
