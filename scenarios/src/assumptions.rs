//! Values that a run has to assume, each with a plausible range: uncertain parameters, and inputs that no file gives.
//!
//! The range of a parameter's declaration says what is allowed. The range here says what a real cluster may well have.

mod inputs;
mod parameters;

use crate::problem::InputErrors;
use crate::scenario::specified::Specified;
use crate::{Extras, Request};
use sim_eks::Model;

/// An uncertain parameter or an assumed input.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Assumption {
    /// Its path for `--set`. `NAME` stands for the name of a workload or another object.
    pub key: &'static str,
    /// Its name in a sentence.
    pub title: &'static str,
    /// The part of the cluster's behavior that it bears on.
    pub mechanism: Mechanism,
    /// The ends of its plausible range. An end that equals the assumed value is left out.
    pub ends: &'static [End],
    /// Where the range comes from, in the form of a parameter's source.
    pub source: &'static str,
    /// How to find the real value, as an imperative clause.
    pub look_up: &'static str,
    kind: Kind,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    /// A parameter, with the test of whether a model uses it.
    Parameter(fn(&Model) -> bool),
    /// Keys of the scenario. `sets` is empty where they are known or do not apply.
    Input { assumed: &'static str, sets: fn(&Model, &Specified, End) -> Vec<String> },
}

/// One end of a plausible range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct End {
    /// A value for `--set`, or a description where the value depends on the cluster.
    pub value: &'static str,
    /// What it is expected to do to a result.
    pub direction: Direction,
}

/// What one end of a range is expected to do to a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Direction {
    /// It improves the result.
    Better,
    /// It worsens the result.
    Worse,
    /// That depends on the scenario.
    Either,
}

/// The part of a cluster's behavior that an assumption bears on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mechanism {
    /// How nodes reach the API server and AWS when a zone or a NAT gateway fails.
    Egress,
    /// The race between a terminating pod and the traffic that is still sent to it.
    Deregistration,
    /// How soon a new pod gets traffic.
    Registration,
    /// How soon a load balancer stops sending to a failed target.
    Ejection,
    /// How soon clients stop using a load balancer's address in a failed zone.
    ZoneInDns,
    /// What a request costs a pod, and how long a client waits for it.
    RequestCost,
    /// Which services a request needs.
    CallGraph,
    /// The failover of a database or cache.
    DependencyFailover,
    /// How long a deleted pod takes to go.
    PodExit,
    /// How long a container takes to become ready.
    PodStart,
    /// How long images take to pull.
    ImagePull,
    /// How long volumes take to move.
    Volumes,
    /// How soon a lost instance is replaced or returns.
    NodeReplacement,
    /// How long a new node takes to join.
    NodeLaunch,
    /// How many pods fit on a node.
    NodeCapacity,
    /// How soon AWS shifts traffic away from an impaired zone.
    ZonalShift,
    /// How soon API clients leave a failed API server, and how soon it is replaced.
    ApiFailover,
    /// How much load the control plane takes.
    ApiCapacity,
    /// How long AWS takes to upgrade or repair the control plane.
    ControlPlaneMaintenance,
}

/// An assumption that one model makes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Assumed {
    /// Its entry in the table.
    pub assumption: &'static Assumption,
    /// The value that the model has.
    pub value: String,
    /// Each end, with the arguments of `--set` that move the model there.
    pub ends: Vec<(End, Vec<String>)>,
}

/// All assumptions that have a plausible range.
pub fn all() -> impl Iterator<Item = &'static Assumption> {
    parameters::PARAMETERS.iter().chain(inputs::INPUTS)
}

/// The assumption with this key. A key of workloads or other objects may be given by its last part, or with any name.
pub fn find(key: &str) -> Option<&'static Assumption> {
    let matches = |assumption: &&Assumption| match assumption.key.split_once(".NAME.") {
        Some((list, last)) => key == last || key.starts_with(list) && key.ends_with(&format!(".{last}")),
        None => assumption.key == key,
    };
    all().find(matches)
}

/// The assumptions of the model that a request has loaded. A value that a file or `--set` gives is not assumed, even if
/// it equals the default.
///
/// # Errors
/// If the scenario cannot be read.
pub fn of_model(model: &Model, request: &Request<'_>, extras: Extras<'_>) -> Result<Vec<Assumed>, InputErrors> {
    let specified = Specified::read(request, extras)?;
    Ok(all().filter_map(|assumption| assumption.in_model(model, &specified)).collect())
}

impl Assumption {
    /// The plausible range in words: `10s to 3m`, `as assumed, or Single`.
    pub fn range(&self) -> String {
        match self.ends {
            [one, other] if one.value.starts_with(|first: char| first.is_ascii_digit()) => {
                format!("{} to {}", one.value, other.value)
            }
            [only] => format!("as assumed, or {}", only.value),
            ends => ends.iter().map(|end| end.value).collect::<Vec<_>>().join(", or "),
        }
    }

    /// A value with its unit, where the parameter has that in its name: `60 MiB`.
    pub fn with_unit(&self, value: &str) -> String {
        if self.key.ends_with("_mib") { format!("{value} MiB") } else { value.to_owned() }
    }

    /// What a run assumes of an input; `None` for a parameter, which has its default.
    pub fn assumed_input(&self) -> Option<&'static str> {
        match self.kind {
            Kind::Parameter(_) => None,
            Kind::Input { assumed, .. } => Some(assumed),
        }
    }

    fn in_model(&'static self, model: &Model, specified: &Specified) -> Option<Assumed> {
        let sets_of = |end: End| match self.kind {
            Kind::Parameter(is_used) if is_used(model) && is_default(self.key, model, specified) => {
                vec![format!("{}={}", self.key, end.value)]
            }
            Kind::Parameter(_) => Vec::new(),
            Kind::Input { sets, .. } => sets(model, specified, end),
        };
        let ends: Vec<_> = self.ends.iter().map(|end| (*end, sets_of(*end))).filter(|it| !it.1.is_empty()).collect();
        let value = self.assumed_input().map(str::to_owned).or_else(|| model.parameters.get(self.key))?;
        (!ends.is_empty()).then_some(Assumed { assumption: self, value, ends })
    }
}

/// Whether nothing has set a parameter: neither the user, nor the cluster's files or tier.
fn is_default(path: &str, model: &Model, specified: &Specified) -> bool {
    !specified.has_parameter(path) && model.settings.iter().all(|setting| setting.path != path)
}

const fn better(value: &'static str) -> End {
    End { value, direction: Direction::Better }
}

const fn worse(value: &'static str) -> End {
    End { value, direction: Direction::Worse }
}

const fn either(value: &'static str) -> End {
    End { value, direction: Direction::Either }
}
