//! Named architectures, such as `fargate` or `two-zones`. Each is a function from one cluster to another, which keeps the
//! workloads, traffic, Region and version.
//!
//! A transformation decides from the resolved model, and edits the tables, after those of an eksctl file have joined them.
//! It gives node groups only a rough size. Settings of the cluster that follow `--set architecture` apply to its result.

mod draft;
pub mod fargate;
mod network;
mod nodes;
mod support;
mod zones;

use super::eksctl_tables::Translation;
use crate::tables::fields::{Errors, unknown_name_message};
use crate::tables::format;
use crate::tables::set_overrides::{self, KeyOverride, NODES_KEY};
use crate::tables::tree::{Item, Line, Node};
use crate::text::problem::truncated_input;
use draft::Draft;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::{Model, Plan};

/// The validation reports what is wrong with the input.
const NEEDS_VALID_CLUSTER: &str = "needs a cluster without errors";

/// Describes what it has changed. It returns `None` if the cluster has the architecture already, and an error with the reason
/// if it cannot have it.
type Transformation = fn(&mut Draft<'_>) -> Result<Option<String>, String>;
/// Resolves tables without lint.
type Resolver<'a> = &'a dyn Fn(Translation, &mut Errors) -> Option<Model>;

/// What an architecture decides. A cluster has one choice of each, and they are applied in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Aspect {
    /// The number of zones.
    Zones,
    /// What runs the pods.
    Compute,
    /// On-Demand or Spot.
    CapacityType,
    /// The NAT gateways.
    Egress,
    /// The access to the API endpoint.
    Endpoint,
}

/// A named architecture.
#[derive(Clone, Copy, Debug)]
pub struct NamedArchitecture {
    /// The name on the command line.
    pub name: &'static str,
    /// What it decides.
    pub aspect: Aspect,
    transform: Transformation,
}

impl NamedArchitecture {
    /// The scenario key.
    pub const KEY: &'static str = "architecture";
    /// Every architecture, in the order of the aspects.
    pub const ALL: [NamedArchitecture; 11] = [
        Self::new("two-zones", Aspect::Zones, |draft| zones::set_count(draft, 2)),
        Self::new("three-zones", Aspect::Zones, |draft| zones::set_count(draft, 3)),
        Self::new("fargate", Aspect::Compute, fargate::migrate),
        Self::new("karpenter", Aspect::Compute, |draft| nodes::to_node_pools(draft, "karpenter")),
        Self::new("auto-mode", Aspect::Compute, |draft| nodes::to_node_pools(draft, "auto-mode")),
        Self::new("node-groups", Aspect::Compute, nodes::to_node_groups),
        Self::new("spot", Aspect::CapacityType, nodes::to_spot),
        Self::new("single-nat", Aspect::Egress, network::share_nat_gateway),
        Self::new("public", Aspect::Endpoint, |draft| network::set_access(draft, "public")),
        Self::new("public-and-private", Aspect::Endpoint, |draft| network::set_access(draft, "public-and-private")),
        Self::new("private", Aspect::Endpoint, |draft| network::set_access(draft, "private")),
    ];

    const fn new(name: &'static str, aspect: Aspect, transform: Transformation) -> NamedArchitecture {
        NamedArchitecture { name, aspect, transform }
    }

    /// Looks up a name.
    pub fn named(name: &str) -> Option<NamedArchitecture> {
        Self::ALL.into_iter().find(|it| it.name == name)
    }

    /// Looks up names, and returns them in the order in which they apply.
    ///
    /// # Errors
    /// If a name is unknown, or two contradict each other.
    pub fn combined(names: &[&str]) -> Result<Vec<NamedArchitecture>, String> {
        if let Some(unknown) = names.iter().find(|name| Self::named(name).is_none()) {
            return Err(unknown_name_message(unknown, Self::ALL.iter().map(|it| it.name)));
        }
        let all = Vec::from_iter(Self::ALL.into_iter().filter(|it| names.contains(&it.name)));
        match all.windows(2).find(|pair| pair[0].aspect == pair[1].aspect) {
            Some(pair) => Err(format!("expected either {} or {}, found both", pair[0].name, pair[1].name)),
            None => Ok(all),
        }
    }

    /// Returns the architecture that the field of a note or an error names. Such an error says why it is impossible.
    pub fn of_field(field: &str) -> Option<NamedArchitecture> {
        Self::named(field.strip_prefix(Self::KEY)?.strip_prefix('.')?)
    }

    /// Returns the architectures that were applied to a plan.
    pub fn applied_to(plan: &Plan) -> impl Iterator<Item = NamedArchitecture> {
        plan.notes.iter().filter_map(|note| Self::of_field(&note.field))
    }

    fn field(self) -> String {
        format!("{}.{}", Self::KEY, self.name)
    }
}

/// Removes and returns the overrides of `architecture`, and those of the cluster that follow one.
pub(super) fn take_overrides(keys: &mut Vec<KeyOverride>, scenario: &Item) -> Vec<KeyOverride> {
    let is_removal = |set: &KeyOverride| set.path == NamedArchitecture::KEY && set.value == "null";
    let mut follows = scenario.get(NamedArchitecture::KEY).is_some() && !keys.iter().any(is_removal);
    let taken = keys.extract_if(.., |set| match Vec::from_iter(set.segments.iter().map(String::as_str))[..] {
        [NamedArchitecture::KEY] if !is_removal(set) => {
            follows = true;
            true
        }
        // Other keys under `cluster` are those of an eksctl file.
        ["cluster", "node_groups", _, key, ..] => follows && format::NODE_GROUP.key(key).is_some(),
        ["cluster", "node_groups" | "node_groups+" | "fargate_profiles", ..]
        | ["network", "nat" | "access"]
        | [NODES_KEY | "autoscaler" | "second_autoscaler" | "node_pools" | "capacity_buffers", ..] => follows,
        _ => false,
    });
    taken.collect()
}

/// Returns whether the tables have a key that [`apply`] replaces.
pub(super) fn is_named_in(scenario: &Item) -> bool {
    [NamedArchitecture::KEY, fargate::WORKLOAD_KEY].iter().any(|key| scenario.get(key).is_some())
}

/// Applies `run_on_fargate`, the architectures that the tables name, and then the result of [`take_overrides`].
pub(super) fn apply(
    cluster: &mut Translation,
    overrides: &[KeyOverride],
    line: Line,
    resolve: Resolver<'_>,
    errors: &mut Errors,
) {
    move_named_workload(cluster, resolve, errors);
    if errors.is_empty() {
        transform(cluster, resolve, line, errors);
    }
    for set in overrides {
        if !errors.is_empty() {
            return;
        }
        for (set, problem) in set_overrides::apply(&mut cluster.tables, std::slice::from_ref(set), line) {
            errors.add(line, truncated_input(&set.path), problem);
        }
        transform(cluster, resolve, line, errors);
    }
}

/// Replaces the key `run_on_fargate` with a profile. A value of the wrong type is left for the validation.
fn move_named_workload(cluster: &mut Translation, resolve: Resolver<'_>, errors: &mut Errors) {
    let key = fargate::WORKLOAD_KEY;
    let Some(Item { line, node: Node::Text(name) }) = cluster.tables.get(key).cloned() else { return };
    cluster.tables.remove(key);
    let moved = match Draft::new(cluster.clone(), resolve, line, errors) {
        Ok(mut draft) => fargate::move_workload(&mut draft, &name).map(|()| draft.cluster),
        Err(_) => Err(NEEDS_VALID_CLUSTER.to_owned()),
    };
    match moved {
        Ok(changed) => *cluster = changed,
        Err(problem) => errors.add(line, key, problem),
    }
}

/// Replaces the key `architecture` with what it stands for. A value of the wrong type is left for the validation.
fn transform(cluster: &mut Translation, resolve: Resolver<'_>, line: Line, errors: &mut Errors) {
    let Some(value) = cluster.tables.get(NamedArchitecture::KEY).cloned() else { return };
    let names = draft::texts(&cluster.tables, NamedArchitecture::KEY);
    if !matches!(&value.node, Node::List(items) if items.len() == names.len()) {
        return;
    }
    cluster.tables.remove(NamedArchitecture::KEY);
    let all = match NamedArchitecture::combined(&Vec::from_iter(names.iter().map(String::as_str))) {
        Ok(all) => all,
        Err(problem) => return errors.add(value.line, NamedArchitecture::KEY, problem),
    };
    for architecture in all {
        let outcome = match Draft::new(cluster.clone(), resolve, line, errors) {
            Ok(mut draft) => (architecture.transform)(&mut draft)
                .and_then(|change| change.map(|text| Ok((draft.finish()?, text))).transpose()),
            Err(_) => return errors.add(value.line, NamedArchitecture::KEY, NEEDS_VALID_CLUSTER),
        };
        let (kind, text) = match outcome {
            Ok(Some((changed, text))) => {
                *cluster = changed;
                (DiagnosticKind::RunSetup, text)
            }
            Ok(None) => (
                DiagnosticKind::AppliedDefault,
                format!("the cluster has the architecture {} already", architecture.name),
            ),
            Err(reason) => return errors.add(value.line, architecture.field(), reason),
        };
        cluster.notes.push(Diagnostic::new(kind, "", architecture.field(), text));
    }
}
