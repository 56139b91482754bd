//! Tells what a patch may change: the applications that the audit lists as weak, so that an owner sees the reason for
//! each edit, and not what the team has accepted. A search sees other outages too, in its own runs and after its own
//! changes.

use super::findings::Finding;
use super::weaknesses::Weakness;
use crate::studies::shared::remedies::EditedObject;
use reports::diagnosis::{Cause, Subject};
use reports::internal::causes::Trait;
use sim_eks::Model;

#[derive(Default)]
pub(super) struct EditableWorkloads {
    applications: Vec<Subject>,
    weak: Vec<Subject>,
    /// Those whose listed weakness is the number of replicas.
    too_small: Vec<Subject>,
}

impl EditableWorkloads {
    pub fn of(model: &Model, findings: &[Finding]) -> EditableWorkloads {
        let workload = |index: usize| Subject::Workload(model.workload_full_name(index));
        let applications = (0..model.deployments.len()).filter(|it| scenarios::is_application(&model.deployments[*it]));
        let mut editable = EditableWorkloads { applications: applications.map(workload).collect(), ..Self::default() };
        for finding in findings {
            let webhooks =
                model.webhooks.iter().filter(|it| finding.impact.cause.id.object == Subject::Webhook(it.name.clone()));
            editable.add(finding, webhooks.filter_map(|it| it.deployment).map(workload).collect());
        }
        editable
    }

    /// `backends` are the workloads behind the object of the finding's cause.
    fn add(&mut self, finding: &Finding, backends: Vec<Subject>) {
        let (kind, context) = (finding.impact.cause.id.kind, &finding.context);
        if finding.decides() && !kind.is_observed() {
            let objects = [&backends[..], &context.root_objects, &context.cause_objects].concat();
            self.too_small.extend(objects.iter().filter(|_| kind.has(Trait::NeedsReplicas)).cloned());
            self.weak.extend(objects);
        }
    }

    pub fn allows(&self, cause: Cause, edited: &EditedObject) -> bool {
        let editable = if cause.has(Trait::NeedsReplicas) { &self.too_small } else { &self.weak };
        // Lost work never decides, so no listed weakness would explain its edit.
        cause != Cause::EvictedWork && (!edited.concerns_any(&self.applications) || edited.concerns_any(editable))
    }
}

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
                _ if id.kind == cause => (is_accepted || weakness.main().is_background) && is_about_object(weakness),
                _ => is_accepted && !needs_fix && is_about_object(weakness),
            }
        })
    };
    is_exempt(edited.subject.as_ref())
        || !edited.workloads.is_empty() && edited.workloads.iter().map(Some).all(is_exempt)
}

#[cfg(test)]
mod tests {
    use super::super::weaknesses::group;
    use super::*;
    use Cause::{NoSpareCapacity, PreStop, SingleNatGateway, SingleReplica};

    fn workload(name: &str) -> Subject {
        Subject::Workload(name.to_owned())
    }

    fn edit_of(object: Subject) -> EditedObject {
        EditedObject::new(Some(object), &[])
    }

    fn editable(findings: &[Finding]) -> EditableWorkloads {
        let mut editable =
            EditableWorkloads { applications: vec![workload("api"), workload("web")], ..Default::default() };
        findings.iter().for_each(|finding| editable.add(finding, Vec::new()));
        editable
    }

    #[test]
    fn healthy_application_is_not_edited_but_a_node_group_with_its_name_is() {
        let editable = editable(&[Finding::own_example(NoSpareCapacity, "web", 700.0)]);
        assert!(!editable.allows(NoSpareCapacity, &edit_of(workload("api"))));
        assert!(editable.allows(NoSpareCapacity, &edit_of(Subject::NodeGroup("api".to_owned()))));
        assert!(editable.allows(NoSpareCapacity, &edit_of(workload("web"))));
    }

    #[test]
    fn only_a_lack_of_replicas_allows_more() {
        let allows = |kind| {
            editable(&[Finding::own_example(kind, "web", 700.0)]).allows(SingleReplica, &edit_of(workload("web")))
        };
        assert_eq!([PreStop, SingleReplica].map(allows), [false, true]);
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
