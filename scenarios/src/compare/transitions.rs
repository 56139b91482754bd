//! Models the temporary states of a running cluster while a change is applied. Each such transition is expressed as the
//! `faults` and `changes` of a scenario.

mod node_groups;
mod node_pools;
mod node_updates;

use super::edits::{self, Edit, PathSegment};
use super::grouping::{EditTopic, topics_of_edit};
use super::scenario_trees::{ScenarioTrees, key_segment};
use super::sides::ComparisonInputs;
use super::unsimulated_changes::unsimulated_change;
use super::{Comparison, UnsimulatedChange};
use crate::load::{Extras, Request, load_at_rest, load_model};
use crate::read::terraform::{Action, ResourceChange};
use crate::tables::imported::Imported;
use crate::text::problem::InputErrors;
use serde_json::Value;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::plan::NodeGroup;

/// The scenario that provides the workloads, traffic and warm-up of every transition.
const BASE_SCENARIO: &str = "suite-2/node-lost";
/// The default objectives of a transition. They tolerate some failed requests, and the restart of a single-replica
/// service.
const DEFAULT_OBJECTIVES: &str = r#""traffic.availability" = ">= 99%", "workload.downtime" = "<= 2m""#;
/// The simulated time at which the first step of the change is applied, in seconds.
const FIRST_STEP_AT_S: u32 = 120;
/// The simulated time of a transition that works through the nodes one after another.
const SLOW_DURATION_MINUTES: u32 = 30;
/// The time for which a replaced NAT gateway is missing. Deletion is assumed to take one minute and creation two.
const NAT_REPLACEMENT_DURATION: &str = "3m";

/// A temporary state of the cluster while changes are applied, which differs from the states before and after them.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Transition {
    /// The kind of transition: `node-groups`, `node-update`, `scale-in`, `instance-refresh`, `drift`, `node-pools`,
    /// `fargate`, `endpoint`, `nat-gateways` or `cluster`.
    pub name: String,
    /// A short description, such as `node group general is deleted before its replacement exists`.
    pub title: String,
    /// The change that causes the transition, as a sentence.
    pub cause: String,
    /// Advice on applying the change more safely.
    pub advice: Option<String>,
    /// The assumption on which the simulated steps rely, such as how long a deletion takes.
    pub assumption: Option<String>,
    /// Whether the transition is a routine operation. If it is, a missed objective does not count as a failure, but a
    /// service over its downtime limit does. A transition is routine if the change follows the standard procedure, or
    /// if there is no Terraform plan to show the order of the steps.
    pub is_routine: bool,
    /// Whether every workload stops, regardless of the simulation's result.
    pub is_total_outage: bool,
    /// The imported cluster and workloads, in the state in which the transition starts.
    pub imported: Imported,
    /// The name of the built-in scenario on which the transition is based. [`Transition::sets`] returns the overrides
    /// that make this scenario simulate the transition.
    pub scenario: String,
    /// The addresses of the Terraform resources whose changes the transition simulates.
    pub(super) resource_addresses: Vec<String>,
    planned_steps: Steps,
    safer_steps: Option<Steps>,
    gradual_steps: Option<Steps>,
    evicts_pods: bool,
    duration_minutes: u32,
    objectives: String,
}

/// A variant of a transition to simulate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransitionVariant {
    /// No change is applied. This is the baseline.
    Unchanged,
    /// The change is applied as planned.
    Planned,
    /// New node groups are created before the old ones are deleted. Equal to `Planned` unless [`Transition::has_safer`]
    /// is true.
    Safer,
    /// New node groups are created, and the old nodes are drained one at a time without a deadline. Equal to `Planned`
    /// unless [`Transition::has_gradual`] is true.
    Gradual,
}

/// The faults and changes of one transition variant, each as the body of an inline TOML table.
#[derive(Clone, Debug, Default)]
struct Steps {
    faults: Vec<String>,
    changes: Vec<String>,
    /// Further `--set` values.
    settings: Vec<String>,
}

impl Steps {
    fn of_changes(changes: impl IntoIterator<Item = String>) -> Steps {
        Steps { changes: changes.into_iter().collect(), ..Steps::default() }
    }
}

impl Transition {
    fn new(name: &str, title: String, cause: String, imported: Imported) -> Transition {
        Transition {
            name: name.to_owned(),
            title,
            cause,
            advice: None,
            assumption: None,
            is_routine: false,
            is_total_outage: false,
            imported,
            scenario: BASE_SCENARIO.to_owned(),
            resource_addresses: Vec::new(),
            planned_steps: Steps::default(),
            safer_steps: None,
            gradual_steps: None,
            evicts_pods: false,
            duration_minutes: 16,
            objectives: DEFAULT_OBJECTIVES.to_owned(),
        }
    }

    /// Returns a routine transition in which nodes are removed or replaced, which takes a while.
    fn of_nodes(name: &str, title: String, cause: String, imported: Imported, planned_steps: Steps) -> Transition {
        Transition {
            is_routine: true,
            evicts_pods: true,
            duration_minutes: SLOW_DURATION_MINUTES,
            planned_steps,
            ..Transition::new(name, title, cause, imported)
        }
    }

    /// Returns whether the transition takes pods off their nodes.
    pub fn evicts_pods(&self) -> bool {
        self.evicts_pods
    }

    /// Returns whether [`TransitionVariant::Gradual`] differs from [`TransitionVariant::Planned`].
    pub fn has_gradual(&self) -> bool {
        self.gradual_steps.is_some()
    }

    /// Returns whether the steps can be applied in a safer order. If so, [`TransitionVariant::Safer`] differs from
    /// [`TransitionVariant::Planned`].
    pub fn has_safer(&self) -> bool {
        self.safer_steps.is_some()
    }

    /// Returns the `--set` values that turn [`Transition::scenario`] into the given variant of the transition.
    pub fn sets(&self, variant: TransitionVariant) -> Vec<String> {
        let Steps { faults, changes, settings } = match variant {
            TransitionVariant::Unchanged => &Steps::default(),
            TransitionVariant::Planned => &self.planned_steps,
            TransitionVariant::Safer => self.safer_steps.as_ref().unwrap_or(&self.planned_steps),
            TransitionVariant::Gradual => self.gradual_steps.as_ref().unwrap_or(&self.planned_steps),
        };
        let minutes = if variant == TransitionVariant::Gradual { SLOW_DURATION_MINUTES } else { self.duration_minutes };
        let list = |steps: &[String]| steps.iter().map(|keys| format!("{{ {keys} }}")).collect::<Vec<_>>().join(", ");
        let common = [
            format!("title={}", self.title),
            "question=Do the workloads keep serving while the change is applied?".to_owned(),
            format!("duration={minutes}m"),
            format!("faults=[{}]", list(faults)),
            format!("changes=[{}]", list(changes)),
            format!("objectives={{ {} }}", self.objectives),
        ];
        [&common[..], settings].concat()
    }

    /// Loads the model of a variant, with additional `--set` values.
    ///
    /// # Errors
    /// Returns an error for each invalid value.
    pub fn load(&self, variant: TransitionVariant, sets: &[String]) -> Result<Model, InputErrors> {
        let sets = [&self.sets(variant), sets].concat();
        let request = Request { scenario: &self.scenario, cluster: None, sets: &sets, still: false };
        load_model(&request, Extras { imported: Some(&self.imported), ..Extras::default() })
    }
}

/// The inputs from which transitions are derived.
struct Context<'a> {
    comparison: &'a Comparison,
    trees: &'a ScenarioTrees,
    sides: &'a ComparisonInputs<'a>,
    resources: &'a [ResourceChange],
    model_before: Model,
    model_after: Model,
}

/// Returns the transitions that can be simulated, and an [`UnsimulatedChange`] for each transition that cannot.
pub(super) fn find_transitions(
    comparison: &Comparison,
    sides: &ComparisonInputs<'_>,
    resources: &[ResourceChange],
    has_no_op_edits: bool,
) -> (Vec<Transition>, Vec<UnsimulatedChange>) {
    let topics: Vec<EditTopic> = comparison.edits().flat_map(topics_of_edit).collect();
    let may_have_any = !resources.is_empty()
        || !comparison.edits_only_workloads()
        || !node_pools::ChangedObjects::of(sides).is_empty()
        || has_no_op_edits;
    // Load errors are ignored here. They are reported later, when a scenario is loaded with the old or the new cluster.
    let load = |side: Option<&Imported>| {
        load_at_rest(side.filter(|_| may_have_any && !topics.contains(&EditTopic::ClusterFileKind))?, &[], None).ok()
    };
    let (Some(trees), Some(before), Some(after)) =
        (&comparison.scenario_trees, load(comparison.before()), load(comparison.after()))
    else {
        return Default::default();
    };
    let context = Context { comparison, trees, sides, resources, model_before: before, model_after: after };
    if let Some(replaced) = context.cluster_replacement_transition() {
        return (vec![replaced], Vec::new());
    }
    let all = [
        node_groups::replacement_transition(&context),
        context.endpoint_access_transition(),
        context.nat_gateway_replacement_transition(),
        node_updates::rolling_update_transition(&context),
        node_updates::scale_in_transition(&context),
        node_updates::instance_refresh_transition(&context),
        node_pools::drift_transition(&context),
        node_pools::deletion_transition(&context),
        node_pools::fargate_transition(&context),
    ];
    let (valid, invalid): (Vec<_>, Vec<_>) =
        all.into_iter().flatten().partition(|it| it.load(TransitionVariant::Planned, &[]).is_ok());
    let reason = "cannot be simulated on this cluster, so only the state after it is compared";
    (valid, invalid.iter().map(|it| unsimulated_change(&format!("the time in which {}", it.title), reason)).collect())
}

fn list(names: &[&str]) -> String {
    short_list(names, 3, ListStyle::Commas)
}

fn quote_string(text: &str) -> Value {
    text.into()
}

impl Context<'_> {
    /// Splits the changes by whether any of their topics satisfies `is_match`. Returns the summaries of the matching
    /// changes, and the edits of all other changes.
    fn partition_changes(&self, is_match: impl Fn(&EditTopic) -> bool) -> (Vec<&str>, Vec<&Edit>) {
        let changes = self.comparison.changes.iter();
        let (matching, others): (Vec<_>, Vec<_>) =
            changes.partition(|it| it.edits.iter().flat_map(topics_of_edit).any(|it| is_match(&it)));
        (matching.iter().map(|it| it.summary.as_str()).collect(), others.into_iter().flat_map(|it| &it.edits).collect())
    }

    fn initial_cluster(&self) -> Imported {
        self.comparison.with(&[])
    }

    fn final_cluster(&self) -> Imported {
        self.comparison.with(&Vec::from_iter(0..self.comparison.changes.len()))
    }

    /// Returns the first change to the node groups or NodePools called `names`, and the cluster with all other changes.
    fn without_changes_to(&self, names: &[&str]) -> Option<(String, Imported)> {
        let (causes, others) =
            self.partition_changes(|topic| matches!(topic, EditTopic::NodeSource(name) if names.contains(&&**name)));
        Some(((*causes.first()?).to_owned(), self.trees.tree_to_imported(self.trees.tree_with_edits(others))))
    }

    /// Returns each node group and NodePool that exists on both sides, as it is before and after the change.
    fn kept_groups(&self) -> impl Iterator<Item = [&NodeGroup; 2]> {
        let new_groups = &self.model_after.cluster.node_groups;
        self.model_before.cluster.node_groups.iter().filter_map(|old| {
            let is_same = |new: &&NodeGroup| new.name == old.name && new.pool.is_some() == old.pool.is_some();
            Some([old, new_groups.iter().find(is_same)?])
        })
    }

    /// Returns the names of the zones that a node group or NodePool has before the change, but not after it.
    fn removed_zones<'s>(&'s self, [old, new]: [&'s NodeGroup; 2]) -> impl Iterator<Item = &'s String> {
        let (before, after) = (&self.model_before.cluster.zones, &self.model_after.cluster.zones);
        let names = old.zones.iter().map(|zone| &before[zone.index()].name);
        names.filter(|name| new.zones.iter().all(|zone| after[zone.index()].name != **name))
    }

    fn cluster_replacement_transition(&self) -> Option<Transition> {
        let change = self.sides.cluster_deletion_or_replacement().filter(|change| change.has_known_order)?;
        let cause = format!("{} {}", change.address, change.verb());
        let faults =
            ["node.never_joins", "node.terminate"].map(|kind| format!(r#"kind = "{kind}", share = "100%", at = "2m""#));
        let advice = "create a second cluster, and move the workloads and their traffic before you delete this one";
        Some(Transition {
            advice: Some(advice.to_owned()),
            assumption: Some("the workloads stay down until they are deployed to the new cluster".to_owned()),
            is_total_outage: true,
            resource_addresses: self
                .resources
                .iter()
                .filter(|it| it.type_name.starts_with("aws_eks_"))
                .map(|it| it.address.clone())
                .collect(),
            planned_steps: Steps { faults: faults.into(), ..Steps::default() },
            ..Transition::new("cluster", "the cluster is replaced".to_owned(), cause, self.initial_cluster())
        })
    }

    /// Returns the transition for a change of API endpoint access. The transition starts with all other changes already
    /// applied, because the new access mode may depend on those changes.
    fn endpoint_access_transition(&self) -> Option<Transition> {
        let (old, new) = (&self.model_before.cluster.network.access, &self.model_after.cluster.network.access);
        let (causes, others) = self.partition_changes(|topic| *topic == EditTopic::ApiEndpoint);
        let cause = causes.first().filter(|_| old.differs(new) && (old.public || new.public))?;
        let (mode, words) = match (new.public, new.private) {
            (true, true) => ("public-and-private", "public and private"),
            (true, false) => ("public", "public only"),
            (false, _) => ("private", "private only"),
        };
        let mut step = format!(r#"kind = "endpoint.access", access = "{mode}", at = "2m""#);
        if new.public && !new.public_cidrs.is_empty() {
            step += &format!(
                ", public_access_cidrs = {}",
                Value::from_iter(new.public_cidrs.iter().map(ToString::to_string))
            );
        }
        let title = match (old.public, old.private) == (new.public, new.private) {
            true => "the allowed CIDR blocks of the API endpoint change".to_owned(),
            false => format!("the API endpoint becomes {words}"),
        };
        let mut transition = Transition::new(
            "endpoint",
            title,
            (*cause).to_owned(),
            self.trees.tree_to_imported(self.trees.tree_with_edits(others)),
        );
        (transition.planned_steps.changes, transition.duration_minutes) = (vec![step], 30);
        transition.objectives += r#", "nodes.not_ready" = "<= 0""#;
        self.add_api_client_objectives(&mut transition, !new.public);
        Some(transition)
    }

    /// Adds API availability objectives for the administrators and CI that the input declares. If it declares none, a
    /// closed public endpoint has a caveat of its own.
    fn add_api_client_objectives(&self, transition: &mut Transition, closes_public_endpoint: bool) {
        let has_clients = self.trees.after.get("clients").is_some();
        if has_clients {
            for class in ["admin", "ci"] {
                let has_class = |client: &crate::tables::tree::Item| client.text("class") == Some(class);
                if self.trees.after.list("clients").is_none_or(|clients| clients.iter().any(has_class)) {
                    transition.objectives += &format!(r#", "api.availability.{class}" = ">= 99%""#);
                }
            }
        }
        let assumption = "the addresses of administrators and CI are unknown, so their access is not checked";
        let hint = "describe them as [[clients]] in a scenario file, and pass it with -f";
        transition.assumption = (!has_clients && !closes_public_endpoint).then(|| format!("{assumption}; {hint}"));
    }

    fn nat_gateway_replacement_transition(&self) -> Option<Transition> {
        let zone_of = |change: &ResourceChange| {
            let path =
                [key_segment("network"), key_segment("nat_gateways"), PathSegment::ListItem(change.old_id.clone()?)];
            edits::get_at_path(&self.trees.before, &path)?.text("zone")
        };
        let replaced =
            self.resources.iter().filter(|it| it.type_name == "aws_nat_gateway" && it.action == Action::Replace);
        let replaced: Vec<(&ResourceChange, &str)> = replaced.filter_map(|it| Some((it, zone_of(it)?))).collect();
        let cause = format!("{} is replaced", replaced.first()?.0.address);
        let loss = |(_, zone): &(_, &str)| {
            format!(
                r#"kind = "nat.loss", zone = {}, at = "2m", duration = "{NAT_REPLACEMENT_DURATION}""#,
                quote_string(zone)
            )
        };
        let title = "a NAT gateway is deleted before its replacement exists".to_owned();
        Some(Transition {
            advice: Some(
                "create the new gateway with its own Elastic IP address first, then change the routes".to_owned(),
            ),
            assumption: Some(format!("the gateway is assumed to be missing for {NAT_REPLACEMENT_DURATION}")),
            resource_addresses: replaced.iter().map(|(change, _)| change.address.clone()).collect(),
            planned_steps: Steps { faults: replaced.iter().map(loss).collect(), ..Steps::default() },
            ..Transition::new("nat-gateways", title, cause, self.initial_cluster())
        })
    }
}
