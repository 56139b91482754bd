//! Proposals: a kind of remedy together with the edits that apply it to specific objects.

use super::target::Workload;
use super::{Remedy, RemedyId, RemedyKind, Trait, definitions, quote_path_segment};
use reports::diagnosis::{Cause, Subject};
use reports::results::short_answer::format_names;
use scenarios::{EditEffect, EditedObject as EditedPart};
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::{SortedMap, SortedSet};

/// The effort that a remedy requires from the cluster owner. The search tests remedies in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effort {
    /// Changing a field of a manifest or of the cluster's configuration.
    Setting,
    /// Adding pods, nodes or other resources that AWS bills.
    Capacity,
    /// Adding a component, changing the application, or giving up a guarantee.
    Rework,
    /// A change that hides the symptom without removing the cause.
    Workaround,
}

/// A risk that the cluster owner must check before making a change, because the input cannot rule it out. Most of them
/// make the change a question instead of a recommendation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Caution {
    MayBeSingleton,
    /// Nothing suggests a singleton, but two pods have only run during rollouts.
    UnprovenReplica,
    AssumedReplicas,
    MayHaveOperatorBudget,
    /// The simulation keeps the volumes in their zones too.
    VolumesStay,
    /// The simulation creates new volumes.
    VolumesMustMove,
    NewMembers,
    WeakensSafeguard,
    OverlappingPods,
    InterruptsWork,
    EvictsNeededPod,
    SharedBudget,
    UnknownMemoryUsage,
    RepeatsWork,
    OtherOperatingSystem,
    /// It buys capacity, although a lack of capacity is not the cause.
    CoversAnotherCause,
    HidesClientAddress,
    LongSleep,
    /// It costs money or work, and the verdict does not need it.
    Optional,
    /// An admission policy may already set what the manifests lack.
    MayBeMutated,
}

impl Caution {
    fn is_question(self) -> bool {
        !matches!(self, Caution::UnprovenReplica | Caution::MayHaveOperatorBudget | Caution::VolumesStay)
    }

    fn describe(self, names: &str) -> String {
        match self {
            Caution::MayBeSingleton | Caution::UnprovenReplica => {
                format!("check first that {names} can run twice")
            }
            Caution::AssumedReplicas => {
                format!("check first what scales {names}, because one replica is assumed without spec.replicas")
            }
            Caution::MayHaveOperatorBudget => {
                format!("check first that no operator creates a budget for {names}, because two block every eviction")
            }
            Caution::NewMembers => {
                format!(
                    "check first that new members of {names} join its cluster, and that its data is replicated to them"
                )
            }
            Caution::VolumesStay => format!("existing volumes of {names} stay in their zones until you move the data"),
            Caution::VolumesMustMove => format!("first move the data of {names}, whose volumes stay in their zones"),
            Caution::WeakensSafeguard => format!("check first that {names} can do without that safeguard"),
            Caution::CoversAnotherCause => {
                format!("decide first whether a shorter outage is worth a higher bill for {names}")
            }
            Caution::HidesClientAddress => {
                format!("check first that {names} may be down for the switch, and needs no client's IP address")
            }
            Caution::Optional => "decide first whether it is worth its cost, because no limit needs it".to_owned(),
            Caution::MayBeMutated => "check first that no admission policy does this already".to_owned(),
            Caution::LongSleep => format!("decide first whether each pod of {names} may take minutes to stop"),
            Caution::RepeatsWork => format!("check first that the work of {names} is safe to repeat"),
            Caution::OtherOperatingSystem => {
                format!("check first that the user data and the pods of {names} work there")
            }
            Caution::OverlappingPods => format!("check first that an old and a new pod of {names} may run at once"),
            Caution::InterruptsWork => format!("check first that a short node outage may abort the work of {names}"),
            Caution::SharedBudget => {
                format!(
                    "check first that one eviction at a time suits all workloads that share the budget of {names}, or give it its own budget"
                )
            }
            Caution::UnknownMemoryUsage => format!("measure first how much memory {names} uses, which the input lacks"),
            Caution::EvictsNeededPod => format!("check first that a drain may evict a pod of {names} at any time"),
        }
    }
}

/// What an edit changes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct EditedObject {
    /// The object, if it is of a kind that diagnoses name.
    pub subject: Option<Subject>,
    /// The workloads that it serves, such as those behind a load balancer or under a budget.
    pub workloads: Vec<Subject>,
    /// The name to show. It is empty for settings of the whole cluster.
    label: String,
}

impl EditedObject {
    /// Returns whether the object is one of `subjects`, or serves one of them.
    pub fn concerns_any(&self, subjects: &[Subject]) -> bool {
        self.subject.iter().chain(&self.workloads).any(|subject| subjects.contains(subject))
    }

    /// Returns whether the object is a workload, or exists only for some, like their budget.
    pub fn belongs_to_workloads(&self) -> bool {
        self.subject.as_ref().map_or(!self.workloads.is_empty(), |subject| matches!(subject, Subject::Workload(_)))
    }

    fn workload_names(&self) -> impl Iterator<Item = &String> {
        let subjects = self.subject.iter().chain(&self.workloads);
        subjects.filter_map(|subject| if let Subject::Workload(name) = subject { Some(name) } else { None })
    }

    fn is_same_as(&self, other: &EditedObject) -> bool {
        (&self.subject, &self.label) == (&other.subject, &other.label)
    }

    #[cfg(test)]
    pub fn new(subject: Option<Subject>, workloads: &[Subject]) -> EditedObject {
        EditedObject { subject, workloads: workloads.to_vec(), label: String::new() }
    }
}

/// The `--set` arguments that change one object.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Edit {
    object: EditedObject,
    /// The new value for display, if the remedy's title does not include it.
    display_value: Option<String>,
    pub(super) sets: Vec<String>,
    /// Each caution, with the name of the workload that it is about.
    cautions: Vec<(Caution, String)>,
    /// The index of the workload that gets more replicas.
    scaled_workload: Option<usize>,
    /// What the input says against more replicas, as a clause.
    doubt: Option<String>,
}

/// A change to the cluster that the search can test: a kind of remedy, applied to specific objects.
#[derive(Clone)]
pub(crate) struct Proposal {
    pub remedy: RemedyId,
    /// The diagnosed cause that the change addresses.
    pub cause: Cause,
    edits: Vec<Edit>,
}

impl Edit {
    /// Creates an edit of cluster-wide settings.
    pub(super) fn for_cluster<S: Into<String>>(sets: impl IntoIterator<Item = S>) -> Edit {
        Edit::for_object("", sets)
    }

    /// Creates an edit of the object with the display name `object`. Each entry of `sets` is a complete `--set`
    /// argument.
    pub(super) fn for_object<S: Into<String>>(object: &str, sets: impl IntoIterator<Item = S>) -> Edit {
        let object = EditedObject { label: object.to_owned(), ..EditedObject::default() };
        Edit { object, sets: sets.into_iter().map(Into::into).collect(), ..Edit::default() }
    }

    /// Creates an edit of the entry `name` in the scenario's list `list`. Each `key=value` in `keys` becomes the
    /// `--set` argument `list.name.key=value`.
    pub(super) fn for_list_entry<K: AsRef<str>>(list: &str, name: &str, keys: impl IntoIterator<Item = K>) -> Edit {
        Edit::for_object(
            name,
            keys.into_iter().map(|key| format!("{list}.{}.{}", quote_path_segment(name), key.as_ref())),
        )
    }

    /// Says which object the edit changes.
    pub(super) fn of(mut self, subject: Subject) -> Edit {
        self.object.subject = Some(subject);
        self
    }

    /// Says which workloads of `model` the changed object serves.
    pub(super) fn serving(mut self, model: &Model, workloads: impl IntoIterator<Item = usize>) -> Edit {
        self.object.workloads.extend(workloads.into_iter().map(|it| Subject::Workload(model.workload_full_name(it))));
        self
    }

    /// Appends complete `--set` arguments to the edit.
    pub(super) fn with_sets(mut self, sets: impl IntoIterator<Item = String>) -> Edit {
        self.sets.extend(sets);
        self
    }

    pub(super) fn with_display_value(self, value: impl ToString) -> Edit {
        Edit { display_value: Some(value.to_string()), ..self }
    }

    /// Adds a caution about the edited object.
    pub(super) fn with_caution(mut self, caution: Caution) -> Edit {
        self.cautions.push((caution, self.object.label.clone()));
        self
    }

    pub(super) fn with_doubt(self, reason: String) -> Edit {
        Edit { doubt: Some(reason), ..self }
    }

    /// Adds a caution about `workload` if `applies` is true.
    pub(super) fn with_caution_if(mut self, applies: bool, caution: Caution, workload: Workload<'_>) -> Edit {
        self.cautions.extend(applies.then(|| (caution, workload.display_name())));
        self
    }

    /// Marks the edit as one that gives `workload` more replicas. If the count is only assumed, it may give it fewer.
    pub(super) fn scaling(self, workload: Workload<'_>) -> Edit {
        let edit = Edit { scaled_workload: Some(workload.index), ..self };
        edit.with_caution_if(workload.spec().has_assumed_replicas(), Caution::AssumedReplicas, workload)
    }

    /// Appends the `--set` arguments and the cautions of `other`.
    pub(super) fn followed_by(mut self, other: Edit) -> Edit {
        self.cautions.extend(other.cautions);
        self.with_sets(other.sets)
    }

    fn is_question(&self) -> bool {
        self.cautions.iter().any(|(caution, _)| caution.is_question())
    }

    fn label(&self) -> String {
        match (&self.display_value, self.object.label.is_empty()) {
            (Some(value), true) => value.clone(),
            (Some(value), false) => format!("{} ({value})", self.object.label),
            (None, _) => self.object.label.clone(),
        }
    }
}

impl Proposal {
    /// Creates a proposal, or returns `None` if there is nothing to set.
    pub(super) fn new(remedy: RemedyId, cause: Cause, mut edits: Vec<Edit>) -> Option<Proposal> {
        // Workloads that share an object, such as a PodDisruptionBudget, each produce the same edit.
        let mut seen = SortedSet::new();
        edits.retain(|edit| !edit.sets.is_empty() && seen.insert(edit.sets.clone()));
        let weakens_safeguard = definitions(remedy)[0].has(Trait::WeakensSafeguard);
        for edit in edits.iter_mut().filter(|edit| weakens_safeguard && !edit.is_question()) {
            edit.cautions.push((Caution::WeakensSafeguard, edit.object.label.clone()));
        }
        (!edits.is_empty()).then_some(Proposal { remedy, cause, edits })
    }

    pub fn kind(&self) -> &'static RemedyKind {
        &definitions(self.remedy)[0]
    }

    /// Returns whether this change is only reliable if `other` is applied too. This is true if this change adds
    /// capacity and `other` raises resource requests. With requests that are too low, the scheduler can still pack the
    /// busy pods onto one node, so more nodes help only by chance. A smaller image relies on a larger root volume,
    /// because the smaller size may not be achievable.
    pub fn relies_on(&self, other: &Proposal) -> bool {
        other.kind().has(Trait::RaisesRequests)
            && self.remedy != RemedyId::OneUnavailable
            && Cause::NoSpareCapacity.info().remedies.contains(&self.remedy)
            || (self.remedy, other.remedy) == (RemedyId::SmallerImage, RemedyId::LargerRootVolume)
    }

    pub fn edited_objects(&self) -> Vec<EditedObject> {
        self.edits.iter().map(|edit| edit.object.clone()).collect()
    }

    /// Returns whether the proposal has an edit that only the owner can tell is safe.
    pub fn is_question(&self) -> bool {
        self.edits.iter().any(Edit::is_question)
    }

    /// Returns the proposal with only its questions, or only its safe edits. Returns `None` if no edit is left.
    pub fn part(&self, questions: bool) -> Option<Proposal> {
        self.filter(|edit| edit.is_question() == questions)
    }

    /// Returns the proposal without the edits that add replicas to a workload for whose index `is_barred` is true.
    pub fn without_scaling(&self, is_barred: impl Fn(usize) -> bool) -> Option<Proposal> {
        self.filter(|edit| !edit.scaled_workload.is_some_and(&is_barred))
    }

    /// Returns whether it edits something that all workloads share, such as nodes or the network.
    pub fn edits_cluster(&self) -> bool {
        self.edits.iter().any(|edit| edit.object.workload_names().next().is_none())
    }

    /// Returns whether it leaves less of the nodes to other pods.
    pub fn takes_capacity(&self) -> bool {
        self.kind().has(Trait::RaisesRequests) || self.edits.iter().any(|edit| edit.scaled_workload.is_some())
    }

    /// Returns what it edits, and in which situations that can matter.
    pub fn edited_parts(&self) -> Vec<(EditedPart, EditEffect)> {
        let effect = match self.remedy {
            RemedyId::OneUnavailable
            | RemedyId::ZeroMaxUnavailable
            | RemedyId::Recreate
            | RemedyId::SpreadByRevision => EditEffect::Rollouts,
            RemedyId::AddDisruptionBudget | RemedyId::LooserDisruptionBudget => EditEffect::Evictions,
            RemedyId::PreStop | RemedyId::ReadinessGate => EditEffect::Shutdown,
            _ if self.edits.iter().all(|edit| edit.object.belongs_to_workloads()) => EditEffect::PodLoss,
            _ => EditEffect::Requests,
        };
        let workloads =
            self.edits.iter().flat_map(|edit| edit.object.workload_names()).cloned().map(EditedPart::Workload);
        workloads.chain(self.edits_cluster().then_some(EditedPart::Cluster)).map(|part| (part, effect)).collect()
    }

    pub fn raise_counts_to(&mut self, all: &[String]) {
        self.edits.iter_mut().for_each(|edit| raise_counts(&mut edit.sets, all));
    }

    /// Turns a change that the verdict does not need into a question, if it costs money or work.
    pub fn ask_unless_a_setting(&mut self) {
        if self.kind().effort != Effort::Setting && !self.is_question() {
            self.edits.iter_mut().for_each(|edit| edit.cautions.push((Caution::Optional, String::new())));
        }
    }

    /// Turns the change into a question, because an admission policy may have made it.
    pub fn ask_about_policy(&mut self) {
        self.edits.iter_mut().for_each(|edit| edit.cautions.push((Caution::MayBeMutated, String::new())));
    }

    /// Turns a purchase of capacity into a question.
    pub fn covering_another_cause(self) -> Proposal {
        Proposal {
            edits: self.edits.into_iter().map(|edit| edit.with_caution(Caution::CoversAnotherCause)).collect(),
            ..self
        }
    }

    fn filter(&self, keeps: impl Fn(&Edit) -> bool) -> Option<Proposal> {
        Proposal::new(self.remedy, self.cause, self.edits.iter().filter(|edit| keeps(edit)).cloned().collect())
    }

    /// Returns the proposal as an instruction: `set a higher CPU limit for web (1000m)`. It names every object.
    pub fn description(&self) -> String {
        self.describe(|names| short_list(names, usize::MAX, ListStyle::And))
    }

    /// Like [`Proposal::description`], but counts most objects of a very long list.
    pub fn short_description(&self) -> String {
        self.describe(format_names)
    }

    fn describe(&self, format_names: fn(&[String]) -> String) -> String {
        let labels: Vec<String> = self.edits.iter().map(Edit::label).filter(|label| !label.is_empty()).collect();
        let objects = format_names(&labels);
        match self.kind().title.split_once("{}") {
            Some((before, after)) => format!("{before}{objects}{after}"),
            None => format!("{} {objects}", self.kind().title).trim_end().to_owned(),
        }
    }

    /// Returns the names of all changed objects.
    pub fn object_names(&self) -> Vec<String> {
        self.edits.iter().map(|edit| edit.object.label.clone()).filter(|name| !name.is_empty()).collect()
    }

    /// Returns each caution as a clause. `format_names` formats the list of the workloads that a caution is about.
    pub fn cautions(&self, format_names: impl Fn(&[String]) -> String) -> Vec<String> {
        let mut names: SortedMap<Caution, Vec<String>> = SortedMap::new();
        for (caution, name) in self.edits.iter().flat_map(|edit| &edit.cautions) {
            let known = names.entry(*caution).or_default();
            if !known.contains(name) {
                known.push(name.clone());
            }
        }
        names.into_iter().map(|(caution, names)| caution.describe(&format_names(&names))).collect()
    }

    /// Returns what the owner must know to be true: the cautions, and what even a recommended edit takes for granted.
    pub fn conditions(&self) -> Vec<String> {
        let mut conditions = self.cautions(|names| names.join(", "));
        for Edit { object, doubt, .. } in &self.edits {
            conditions
                .extend(doubt.iter().map(|reason| format!("that is in doubt for {}, because {reason}", object.label)));
        }
        let premise = match self.remedy {
            RemedyId::SecondReplica | RemedyId::SecondReplicaOnFargate => {
                "two copies can run at once: no session, file, lock or schedule lives in one pod alone. If the spread is required, the second stays Pending while no other zone has free capacity"
            }
            RemedyId::PreStop => {
                "pods may take the sleep and their own shutdown to stop, for which a short grace period is raised too. With IP targets, \
                 the sleep also covers a drain that leaves the load balancer controller without a leader for 20 s"
            }
            RemedyId::NatInEachZone => {
                "every allow list that has the present gateway's address gets the new ones first"
            }
            RemedyId::PrivateAccess => "the cluster's security groups admit every client inside the VPC on port 443",
            RemedyId::PullIfNotPresent => "no image tag is ever pushed again with other contents",
            RemedyId::OneUnavailable | RemedyId::LooserDisruptionBudget => {
                "the other pods can carry the load meanwhile"
            }
            RemedyId::RouteThroughNodes => {
                "the NLB can reach the Service's node ports, and no health check names a port of the pods. It serves nothing until its targets are healthy again, \
                 and a legacy NLB may keep its old health check. So switch in a maintenance window, or create a second Service with these settings and \
                 move DNS to it. IP targets work too, with a readiness gate and a preStop sleep of 3 minutes"
            }
            RemedyId::Recreate => "the service may be down during each of its rollouts",
            RemedyId::ZonalAutoshift | RemedyId::ZonalShiftInKarpenter => "the other zones can carry the whole load",
            _ => return conditions,
        };
        [conditions, vec![premise.to_owned()]].concat()
    }

    /// Returns the drawback and the cautions as one sentence, without a final period.
    pub fn drawback(&self) -> String {
        [vec![self.kind().drawback.to_owned()], self.cautions(format_names)].concat().join("; ")
    }

    /// Returns the `--set` arguments that apply the proposal.
    pub fn sets(&self) -> Vec<String> {
        without_overridden_settings(self.edits.iter().flat_map(|edit| edit.sets.iter().cloned()).collect())
    }

    /// Converts the proposal to a remedy. A remedy has no drawback, so its name includes the cautions.
    pub fn to_remedy(&self) -> Remedy {
        let cautions = self.cautions(format_names).join("; ");
        let suffix = if cautions.is_empty() { String::new() } else { format!(" ({cautions})") };
        Remedy { name: self.description() + &suffix, sets: self.sets() }
    }

    /// Returns the proposal without its exempt edits, or `None` if no edit is left. `is_exempt` receives the cause and
    /// the edited object.
    pub fn without_exempt(&self, is_exempt: &dyn Fn(Cause, &EditedObject) -> bool) -> Option<Proposal> {
        self.filter(|edit| !is_exempt(self.cause, &edit.object))
    }

    /// Returns the proposal with only the edits whose `--set` arguments pass `accepts`, or `None` if no edit is left.
    pub fn filter_accepted(&self, accepts: impl Fn(&[String]) -> bool) -> Option<Proposal> {
        self.filter(|edit| !edit.sets.is_empty() && accepts(&edit.sets))
    }

    /// Merges an earlier proposal of the same kind into this one, so that they are reported together.
    pub fn merge(&mut self, earlier: &Proposal) {
        let mut edits = earlier.edits.clone();
        for edit in std::mem::take(&mut self.edits) {
            match edits.iter_mut().find(|known| known.object.is_same_as(&edit.object)) {
                Some(known) => {
                    let sets = [known.sets.clone(), edit.sets.clone()].concat();
                    let cautions = [known.cautions.clone(), edit.cautions.clone()].concat();
                    *known = Edit { sets, cautions, ..edit };
                }
                None => edits.push(edit),
            }
        }
        self.edits = edits;
    }
}

/// Gives each count of pods or nodes in `sets` the highest value that it has in `all`.
pub(crate) fn raise_counts(sets: &mut [String], all: &[String]) {
    const COUNTS: [&str; 6] = [".replicas", ".hpa_min", ".hpa_max", ".desired", ".min", ".max"];
    for set in sets {
        let Some((path, _)) = set.rsplit_once('=').filter(|(path, _)| COUNTS.iter().any(|it| path.ends_with(it)))
        else {
            continue;
        };
        let values = all.iter().filter_map(|other| other.strip_prefix(path)?.strip_prefix('=')?.parse::<u32>().ok());
        if let Some(highest) = values.max() {
            *set = format!("{path}={highest}");
        }
    }
}

/// Removes each setting that a later one overrides.
fn without_overridden_settings(sets: Vec<String>) -> Vec<String> {
    let mut paths = SortedSet::new();
    let is_last = |set: &String| paths.insert(set.split('=').next().unwrap_or_default().to_owned());
    let mut kept: Vec<String> = sets.into_iter().rev().filter(is_last).collect();
    kept.reverse();
    kept
}
