//! Derives edits from weaknesses. `audit`, `advise` and the Fix of `run` all use it for the harm to services.
//!
//! Each weakness tries the remedies of its own cause first, in the runs that showed its harm. If that cause goes and
//! another takes its place, the remedies of that one follow. Weaknesses of one kind share their runs, but each keeps only
//! the edits that helped it. Every kind starts from the unchanged cluster, so the caller must confirm the edits together.

mod candidates;

use super::modified_cluster::{set_arguments_of, with_proposal_merged};
use crate::studies::shared::impact::Impact;
use crate::studies::shared::remedies::Trait as RemedyTrait;
use crate::studies::shared::remedies::{EditedObject, PeakDemand, Proposal};
use crate::studies::shared::root_cause::WeaknessId;
use candidates::Candidate;
use reports::diagnosis::{Cause, Subject};
use reports::internal::audit::Harm;
use reports::internal::causes::{RemedyId, Trait};
use sim_eks::Model;
use sim_eks::plan::ZoneId;
use sim_eks::spec::ServiceGraph;
use sim_kernel::internal::{SortedMap, SortedSet};
use sim_study::StudyError;

/// The fraction of a harm below which it counts as smaller. The value is an assumption.
pub(crate) const SMALLER_HARM_FRACTION: f64 = 0.8;
/// The most changes that are simulated for the weaknesses of one kind.
const TRIALS_MAX: usize = 16;

/// One run of an incident.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Witness {
    /// The `--set` arguments of the incident.
    pub incident: Vec<String>,
    /// The number by which the testbed knows the incident.
    pub case: usize,
    pub replication: u32,
    pub zone: Option<ZoneId>,
}

/// The harm in one run.
#[derive(Clone, Default)]
pub(crate) struct RunHarm {
    pub impacts: Vec<Impact>,
    /// The requests that services lose while they stay within their limits.
    pub dropped: Vec<Impact>,
}

/// Loads and runs a cluster with more settings.
pub(crate) trait Testbed {
    fn load(&self, sets: &[String]) -> Option<Model>;

    /// Returns the harm in each run, or `None` if they cannot be made.
    fn run(&self, sets: &[String], runs: &[Witness]) -> Result<Option<Vec<RunHarm>>, StudyError>;
}

/// One kind of harm that a weakness does through one service.
#[derive(Clone)]
pub(crate) struct Symptom {
    pub weakness: WeaknessId,
    /// The worst impact.
    pub impact: Impact,
    /// Whether it only drops requests, which justifies only edits to how pods start and stop.
    pub is_drop: bool,
    /// Whether it is too rare to decide, which justifies only the settings for its own cause.
    pub is_rare: bool,
    /// Runs that showed it, those of a zonal incident first. An edit can move pods, so each placement needs every zone.
    pub witnesses: Vec<Witness>,
    /// The remedies that are known not to help.
    pub futile: Vec<RemedyId>,
}

/// The edits of one remedy for one symptom.
#[derive(Clone)]
pub(crate) struct DerivedEdit {
    pub weakness: WeaknessId,
    /// The service in which the harm originates.
    pub root: String,
    pub proposal: Proposal,
}

pub(crate) struct Derivation<'a> {
    pub testbed: &'a dyn Testbed,
    /// The cluster before any change.
    pub original: &'a Model,
    /// Returns whether an object must not be edited for a cause.
    pub is_exempt: &'a dyn Fn(Cause, &EditedObject) -> bool,
    /// The weaknesses that are accepted or have symptoms of their own. Their harm does not count against another's fix.
    pub known: SortedSet<WeaknessId>,
    /// Whether to try the edits that only the owner can tell are safe. Safe ones then only follow those.
    pub asks_questions: bool,
    /// The description of the last simulated change of each remedy.
    pub tested: SortedMap<RemedyId, String>,
}

/// The state of one symptom's search.
struct Attempt<'s> {
    symptom: &'s Symptom,
    /// The worst impact that is left, or `None` once the harm is gone.
    left: Option<Impact>,
    tried: Vec<Candidate>,
    steps: Vec<Step>,
}

struct Step {
    /// The position among the steps of all attempts, which is the order in which they apply.
    order: usize,
    proposal: Proposal,
    /// Whether it alone removed the cause that was named then.
    is_needed: bool,
}

/// Merges edits into one change for each remedy.
pub(crate) fn merged<'p>(proposals: impl Iterator<Item = &'p Proposal>) -> Vec<Proposal> {
    proposals.fold(Vec::new(), |changes, proposal| with_proposal_merged(&changes, proposal))
}

/// Returns the settings of all steps, but for those with the order `without`.
fn settings(attempts: &[Attempt<'_>], without: Option<usize>) -> Vec<String> {
    let mut steps: Vec<&Step> =
        attempts.iter().flat_map(|it| &it.steps).filter(|it| Some(it.order) != without).collect();
    steps.sort_by_key(|step| step.order);
    set_arguments_of(&merged(steps.into_iter().map(|step| &step.proposal)))
}

impl Derivation<'_> {
    /// Returns the edits that remove or lessen the symptoms.
    pub fn derive(&mut self, symptoms: &[Symptom]) -> Result<Vec<DerivedEdit>, StudyError> {
        let mut by_kind: SortedMap<_, Vec<Attempt<'_>>> = SortedMap::new();
        for symptom in symptoms {
            let (kind, left) = (symptom.weakness.kind, Some(symptom.impact.clone()));
            let group = by_kind.entry((symptom.is_drop, !kind.has(Trait::HasEvidentRemedy), kind)).or_default();
            group.push(Attempt { symptom, left, tried: Vec::new(), steps: Vec::new() });
        }
        let mut edits = Vec::new();
        for mut attempts in by_kind.into_values() {
            self.try_remedies(&mut attempts)?;
            attempts.iter_mut().for_each(Attempt::give_up_unless_helped);
            self.drop_unneeded_steps(&mut attempts)?;
            let mut steps: Vec<_> =
                attempts.iter().flat_map(|it| it.steps.iter().map(|step| (step, it.symptom))).collect();
            steps.sort_by_key(|(step, _)| step.order);
            edits.extend(steps.into_iter().map(|(step, symptom)| DerivedEdit {
                weakness: symptom.weakness.clone(),
                root: symptom.impact.root.clone(),
                proposal: step.proposal.clone(),
            }));
        }
        self.drop_needless_purchases(symptoms, &mut edits)?;
        Ok(edits)
    }

    /// Removes an edit that buys something outside the cluster, if the other weaknesses' edits already end its harm. For
    /// example, a database's failover may be too slow only while the nodes are cut off.
    fn drop_needless_purchases(&self, symptoms: &[Symptom], edits: &mut Vec<DerivedEdit>) -> Result<(), StudyError> {
        let is_dependency = |name: &String| self.original.objects.dependencies.iter().any(|it| it.name == *name);
        let purchases =
            edits.iter().filter(|it| is_dependency(&it.root) && it.proposal.kind().has(RemedyTrait::UnsimulatedCost));
        for weakness in SortedSet::from_iter(purchases.map(|edit| edit.weakness.clone())) {
            let others = merged(edits.iter().filter(|edit| edit.weakness != weakness).map(|edit| &edit.proposal));
            let own: Vec<&Symptom> = symptoms.iter().filter(|symptom| symptom.weakness == weakness).collect();
            let runs: SortedSet<Witness> = own.iter().flat_map(|symptom| symptom.witnesses.clone()).collect();
            let Some(harms) = self.testbed.run(&set_arguments_of(&others), &Vec::from_iter(runs))? else { continue };
            let mut impacts = harms.iter().flat_map(|harm| harm.impacts.iter().chain(&harm.dropped));
            let is_left = impacts.any(|it| it.cause.id == weakness || own.iter().any(|own| own.impact.root == it.root));
            edits.retain(|edit| is_left || edit.weakness != weakness);
        }
        Ok(())
    }

    fn try_remedies(&mut self, attempts: &mut [Attempt<'_>]) -> Result<(), StudyError> {
        let (mut trials, mut order, mut models) = (0, 0, SortedMap::new());
        while trials < TRIALS_MAX {
            let next: Vec<Option<Candidate>> = attempts.iter().map(Candidate::next_for).collect();
            let Some(&candidate) = next.iter().flatten().min() else { break };
            let members: Vec<usize> = (0..next.len()).filter(|at| next[*at] == Some(candidate)).collect();
            members.iter().for_each(|at| attempts[*at].tried.push(candidate));
            let (before, incident) = (settings(attempts, None), &attempts[members[0]].symptom.witnesses[0].incident);
            let load = |more: &[String]| self.testbed.load(&[&before, more, incident].concat());
            let prepare = || load(&[]).map(|model| (ServiceGraph::of(&model), PeakDemand::estimate(&model), model));
            let Some((graph, demand, model)) = &*models.entry((before.clone(), incident)).or_insert_with(prepare)
            else {
                continue;
            };
            let objects: Vec<Vec<Subject>> =
                members.iter().map(|at| attempts[*at].objects(candidate.cause, model, graph)).collect();
            let all = objects.concat();
            let proposals = self.proposals(candidate, model, demand, &all, &load);
            let own = |objects: &[Subject]| -> Vec<(usize, Proposal)> {
                (order..)
                    .zip(&proposals)
                    .filter_map(|(order, it)| Some((order, it.concerning(objects, &all)?)))
                    .collect()
            };
            let (members, edits): (Vec<usize>, Vec<_>) = members
                .into_iter()
                .zip(objects.iter().map(|it| own(it)))
                .filter(|(_, edits)| !edits.is_empty())
                .unzip();
            if members.is_empty() {
                continue;
            }
            (trials, order) = (trials + 1, order + proposals.len());
            self.tested.extend(proposals.iter().map(|it| (it.remedy, it.description())));
            let sets = [before, set_arguments_of(&proposals)].concat();
            let Some(results) = self.worst_left(attempts, &members, &sets)? else { continue };
            for ((at, edits), left) in members.into_iter().zip(edits).zip(results) {
                attempts[at].keep_if_helpful(candidate, edits, left);
            }
        }
        Ok(())
    }

    /// Removes each step that only lessened the harm, or came with others, if the harm is no greater without it.
    fn drop_unneeded_steps(&self, attempts: &mut [Attempt<'_>]) -> Result<(), StudyError> {
        let orders: SortedSet<usize> = attempts.iter().flat_map(|it| &it.steps).map(|step| step.order).collect();
        for order in orders {
            let may_drop =
                |it: &Attempt<'_>| it.steps.len() > 1 && it.steps.iter().any(|it| it.order == order && !it.is_needed);
            let members: Vec<usize> = (0..attempts.len()).filter(|at| may_drop(&attempts[*at])).collect();
            if members.is_empty() {
                continue;
            }
            let results = self.worst_left(attempts, &members, &settings(attempts, Some(order)))?;
            for (at, left) in members.into_iter().zip(results.unwrap_or_default()) {
                if SMALLER_HARM_FRACTION * harm_s(left.as_ref()) <= harm_s(attempts[at].left.as_ref()) {
                    attempts[at].steps.retain(|step| step.order != order);
                }
            }
        }
        Ok(())
    }

    /// Runs the witnesses of `members` with `sets`, and returns the worst impact that each has left.
    fn worst_left(
        &self,
        attempts: &[Attempt<'_>],
        members: &[usize],
        sets: &[String],
    ) -> Result<Option<Vec<Option<Impact>>>, StudyError> {
        let runs: SortedSet<&Witness> = members.iter().flat_map(|at| &attempts[*at].symptom.witnesses).collect();
        let runs: Vec<Witness> = runs.into_iter().cloned().collect();
        let Some(harms) = self.testbed.run(sets, &runs)? else { return Ok(None) };
        let worst = |symptom: &Symptom| {
            let is_own = |impact: &&Impact| {
                let id = &impact.cause.id;
                let has_cause = *id == symptom.impact.cause.id || *id == symptom.weakness;
                let takes_its_place =
                    !self.known.contains(id) && (!symptom.is_drop || id.kind.has(Trait::FixedByDraining));
                // An edit must not block an operation instead, even one that is attributed to another service.
                let has_root =
                    impact.root == symptom.impact.root || impact.harm == Harm::BlockedOperation && members.len() == 1;
                // No hook helps while a rollout leaves no pod.
                let leaves_no_pod = symptom.is_drop && id.kind == Cause::RolloutStrategy;
                has_cause && symptom.is_drop || has_root && (has_cause || takes_its_place || leaves_no_pod)
            };
            let own_runs = runs
                .iter()
                .zip(&harms)
                .filter(|(run, _)| symptom.witnesses.iter().any(|it| it.incident == run.incident));
            let impacts =
                own_runs.flat_map(|(_, it)| it.impacts.iter().chain(it.dropped.iter().filter(|_| symptom.is_drop)));
            impacts.filter(is_own).max_by(|a, b| a.harm_s().total_cmp(&b.harm_s())).cloned()
        };
        Ok(Some(members.iter().map(|at| worst(attempts[*at].symptom)).collect()))
    }
}

fn harm_s(left: Option<&Impact>) -> f64 {
    left.map_or(0.0, Impact::harm_s)
}

impl Attempt<'_> {
    fn keep_if_helpful(&mut self, candidate: Candidate, edits: Vec<(usize, Proposal)>, left: Option<Impact>) {
        let removes_cause =
            left.as_ref().is_none_or(|it| candidate.is_main_cause && it.cause.id.kind != candidate.cause);
        if removes_cause
            || candidate.is_evident()
            || harm_s(left.as_ref()) < SMALLER_HARM_FRACTION * harm_s(self.left.as_ref())
        {
            let is_needed = edits.len() == 1
                && (left.is_none() || candidate.is_evident() || removes_cause && self.steps.is_empty());
            self.steps.extend(edits.into_iter().map(|(order, proposal)| Step { order, proposal, is_needed }));
            self.left = left;
        }
    }

    /// Drops steps that only exchanged one cause or harm for another. The remedy of a shared cause stays.
    fn give_up_unless_helped(&mut self) {
        let before = &self.symptom.impact;
        if self
            .left
            .as_ref()
            .is_some_and(|it| it.harm != before.harm || it.harm_s() >= SMALLER_HARM_FRACTION * before.harm_s())
        {
            let kind = self.symptom.weakness.kind;
            self.steps
                .retain(|step| step.proposal.cause == kind && kind.has(Trait::HasEvidentRemedy) && step.is_needed);
        }
    }
}
