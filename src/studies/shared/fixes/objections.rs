//! Decides whether runs with some fixes speak against one of them. Such a fix becomes a question, and the others stay.
//!
//! New harm is attributed to the edits of its service, or else to those that take capacity or change the cluster.

use super::derivation::DerivedFix;
use crate::studies::shared::impact::Impact;
use crate::studies::shared::remedies::Proposal;
pub(crate) use reports::answer::question::NOT_ENOUGH;
use reports::diagnosis::cause::{Area, Role, Trait};
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;

/// The fraction of a harm below which it counts as smaller. The value is an assumption.
pub(crate) const SMALLER_HARM_FRACTION: f64 = 0.8;
/// The objection to a fix that cannot be simulated with the others.
pub(crate) const CONFLICT: &str = "with the other changes, it is invalid or needs a higher AWS quota";
/// The factor by which an outage must grow to count as worse. The value is an assumption.
pub(crate) const WORSE_HARM_FACTOR: f64 = 2.0;

/// Returns whether `impact` is new, or worse, in an incident that did the harm `before` without the fixes. A drain that
/// was blocked never got to do its harm to other services.
pub(crate) fn is_new<'i>(impact: &Impact, is_drain: bool, mut before: impl Iterator<Item = &'i Impact>) -> bool {
    !before.any(|old| {
        (&old.service, old.harm) == (&impact.service, impact.harm) && impact.harm_s() < WORSE_HARM_FACTOR * old.harm_s()
            || is_drain && old.harm == Harm::BlockedOperation && old.root != impact.root
    })
}

/// No remedy takes a replica, a budget, a hook or a route away.
pub(crate) fn predates_every_fix(kind: Cause) -> bool {
    matches!(kind.info().area, Area::Replicas | Area::Stores)
        || kind.is(Role::SharedRoot)
        || kind.has(Trait::FixedByDraining)
}

/// Objects to the fixes that can have brought a new `impact`, which `harm` describes. `objects` are those in which it
/// starts. Their own edits come first, and then those that all workloads share. Otherwise it was there before, unseen.
pub(crate) fn blame(fixes: &mut [&mut DerivedFix], impact: &Impact, objects: &[Subject], harm: &str) {
    let kind = impact.cause.id.kind;
    let is_scarcity = |kind: Cause| matches!(kind.info().area, Area::Scheduling | Area::Resources);
    let lacks_capacity = is_scarcity(kind) || impact.other_causes.iter().any(|it| it.kind.has(Trait::DependsOnMaximum));
    let is_old = predates_every_fix(kind);
    let is_own = |change: &Proposal| {
        (lacks_capacity || !is_old) && change.edited_objects().iter().any(|it| it.concerns_any(objects))
    };
    let takes_capacity = |change: &Proposal| lacks_capacity && change.takes_capacity();
    let is_shared = |change: &Proposal| {
        let edits_nodes = change.edited_objects().iter().any(|it| matches!(it.subject, Some(Subject::NodeGroup(_))));
        !is_old && change.edits_cluster() && edits_nodes != matches!(kind.info().area, Area::Network | Area::Api)
    };
    let is_own_capacity = |change: &Proposal| is_own(change) && takes_capacity(change);
    let suspicions: [&dyn Fn(&Proposal) -> bool; 4] = [&is_own_capacity, &takes_capacity, &is_own, &is_shared];
    let Some(is_suspect) = suspicions.into_iter().find(|it| fixes.iter().flat_map(|fix| &fix.changes).any(it)) else {
        return;
    };
    for fix in fixes.iter_mut().filter(|fix| fix.changes.iter().any(is_suspect)) {
        fix.objection.get_or_insert_with(|| format!("with it, {harm}, because {}", impact.cause.text));
    }
}
