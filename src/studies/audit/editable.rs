//! Tells which applications a patch may change: those that the audit lists as weak, so that an owner sees the reason
//! for each edit. A search sees other outages too, in its own runs and after its own changes.

use super::findings::Finding;
use super::fixes::display_names;
use super::margins::is_about_margin;
use super::survey::Survey;
use reports::diagnosis::Cause;
use sim_kernel::internal::SortedSet;

pub(super) struct EditableWorkloads {
    /// The display names of all applications.
    all: SortedSet<String>,
    weak: SortedSet<String>,
    /// Those whose listed weakness is the number of replicas.
    too_small: SortedSet<String>,
}

impl EditableWorkloads {
    const CAUSES_OF_REPLICAS: [Cause; 5] =
        [Cause::SingleReplica, Cause::TooFewReplicas, Cause::HpaDelay, Cause::HpaMaximum, Cause::AdmissionWebhook];

    pub fn of(survey: &Survey) -> EditableWorkloads {
        let (cluster, model) = (&survey.cluster, &survey.cluster.model);
        let names = |is_listed: fn(&Finding) -> bool| {
            let mut names = SortedSet::new();
            for Finding { impact, .. } in
                survey.findings.iter().filter(|it| it.decides() && !is_about_margin(&it.impact.cause) && is_listed(it))
            {
                let webhooks = model.webhooks.iter().filter(|it| impact.cause.object.as_ref() == Some(&it.name));
                let backends: Vec<String> =
                    webhooks.filter_map(|it| Some(model.workload_full_name(it.deployment?))).collect();
                let objects = backends.iter().chain([&impact.root]).chain(&impact.cause.object);
                names.extend(objects.flat_map(|name| display_names(name, cluster)));
            }
            names
        };
        let is_add_on = |index: &usize| !scenarios::is_application(&model.deployments[*index]);
        let applications = (0..model.deployments.len()).filter(|index| !is_add_on(index));
        EditableWorkloads {
            all: applications
                .flat_map(|it| [model.workload_name(it).to_owned(), model.workload_full_name(it)])
                .collect(),
            weak: names(|_| true),
            too_small: names(|it| Self::CAUSES_OF_REPLICAS.iter().any(|cause| cause.name() == it.impact.cause.kind)),
        }
    }

    /// `object` is the display name of what a change for `cause` edits. It need not be a workload.
    pub fn allows(&self, cause: Cause, object: &str) -> bool {
        let editable = if Self::CAUSES_OF_REPLICAS.contains(&cause) { &self.too_small } else { &self.weak };
        !self.all.contains(&object.to_owned()) || editable.contains(&object.to_owned())
    }
}
