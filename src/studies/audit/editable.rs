//! Tells what a patch must leave alone.

use super::weaknesses::Weakness;
use crate::studies::shared::remedies::EditedObject;
use reports::diagnosis::{Cause, Subject};

/// Returns whether an edit for `cause` should be skipped because the team has accepted the weakness, or because only a
/// background service has it. An object with such a weakness is changed only for a weakness of another kind.
pub(super) fn is_exempt(cause: Cause, edited: &EditedObject, weaknesses: &[Weakness]) -> bool {
    let is_exempt = |object: Option<&Subject>| {
        let is_about_object =
            |it: &Weakness| object.is_some_and(|object| it.main().context.cause_objects.contains(object));
        let needs_fix = weaknesses.iter().any(|weakness| weakness.decides && is_about_object(weakness));
        weaknesses.iter().any(|weakness| {
            let (id, is_accepted) = (&weakness.main().impact.cause.id, weakness.accepted.is_some());
            match id.object {
                Subject::Cluster => is_accepted && id.kind == cause,
                _ if id.kind == cause => is_accepted && is_about_object(weakness),
                _ => is_accepted && !needs_fix && is_about_object(weakness),
            }
        })
    };
    is_exempt(edited.subject.as_ref())
        || !edited.workloads.is_empty() && edited.workloads.iter().map(Some).all(is_exempt)
}

#[cfg(test)]
mod tests {
    use super::super::findings::Finding;
    use super::super::weaknesses::group;
    use super::*;
    use Cause::{NoSpareCapacity, PreStop, SingleNatGateway, SingleReplica};

    fn workload(name: &str) -> Subject {
        Subject::Workload(name.to_owned())
    }

    fn edit_of(object: Subject) -> EditedObject {
        EditedObject::new(Some(object), &[])
    }

    #[test]
    fn accepted_weakness_exempts_its_object_but_no_namesake() {
        let weaknesses = group(&[Finding::own_example(SingleReplica, "api", 700.0).into_accepted()], &[]);
        assert!(is_exempt(SingleReplica, &edit_of(workload("api")), &weaknesses));
        assert!(is_exempt(PreStop, &edit_of(workload("api")), &weaknesses));
        assert!(!is_exempt(NoSpareCapacity, &edit_of(Subject::NodeGroup("api".to_owned())), &weaknesses));
    }

    #[test]
    fn object_with_an_accepted_weakness_is_edited_for_one_that_decides() {
        let accepted = Finding::own_example(SingleReplica, "api", 700.0).into_accepted();
        let weaknesses = group(&[accepted, Finding::own_example(PreStop, "api", 700.0)], &[]);
        assert_eq!(
            [SingleReplica, PreStop].map(|it| is_exempt(it, &edit_of(workload("api")), &weaknesses)),
            [true, false]
        );
    }

    #[test]
    fn shared_object_is_exempt_only_if_all_its_workloads_are() {
        let weaknesses = group(&[Finding::own_example(PreStop, "api", 700.0).into_accepted()], &[]);
        let is_exempt_for = |served: &[Subject]| is_exempt(PreStop, &EditedObject::new(None, served), &weaknesses);
        assert!(is_exempt_for(&[workload("api")]));
        assert!(!is_exempt_for(&[workload("api"), workload("web")]));
    }

    #[test]
    fn accepted_weakness_of_the_cluster_exempts_only_its_kind() {
        let weaknesses =
            group(&[Finding::example(SingleNatGateway, Subject::Cluster, "api", 700.0).into_accepted()], &[]);
        let edit = EditedObject::default();
        assert_eq!([SingleNatGateway, NoSpareCapacity].map(|it| is_exempt(it, &edit, &weaknesses)), [true, false]);
    }
}
