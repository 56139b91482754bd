//! Compares the workloads with a platform that they are to move to.

use super::draft::{Draft, list, set_texts, texts};
use sim_eks::Model;
use sim_eks::platform::{Need, Platform, Support};
use sim_eks::spec::Spec;

/// Lists needs, each with those who have it, as in `GPUs (ml/trainer)`.
#[derive(Default)]
pub(super) struct NeedList(Vec<(String, Vec<String>)>);

impl NeedList {
    pub fn add(&mut self, text: String, who: Option<String>) {
        match self.0.iter_mut().find(|(known, _)| *known == text) {
            Some((_, names)) => names.extend(who),
            None => self.0.push((text, Vec::from_iter(who))),
        }
    }

    pub fn texts(self) -> Vec<String> {
        let describe = |(text, names): (String, Vec<String>)| match names.is_empty() {
            true => text,
            false => format!("{text} ({})", list(&names)),
        };
        self.0.into_iter().map(describe).collect()
    }
}

/// Returns the need of the whole cluster for which a platform can run none of its pods.
pub(super) fn obstacle_of_cluster(platform: Platform, model: &Model) -> Option<Need> {
    let found = platform.shortfalls(Need::of_cluster(Spec::of(model))).into_iter().next();
    found.filter(|(_, offer)| offer.support < Support::Doubtful).map(|(need, _)| need)
}

/// Returns the need that keeps a workload off a platform. What is not known to work there counts too.
pub(super) fn obstacle_of_workload(platform: Platform, model: &Model, index: usize) -> Option<Need> {
    let found = platform.shortfalls(Need::of_workload(Spec::of(model), index)).into_iter().next();
    found.filter(|(_, offer)| offer.support <= Support::Doubtful).map(|(need, _)| need)
}

/// Returns a sentence on what the owner must do before `workloads` move, or nothing. It starts with a period.
pub(super) fn describe_migrations(platform: Platform, model: &Model, workloads: &[usize]) -> String {
    let (spec, mut steps) = (Spec::of(model), NeedList::default());
    let mut add = |needs: Vec<Need>, who: String| {
        for (_, offer) in platform.shortfalls(needs) {
            if let Support::AfterMigration(step) | Support::WithPrecaution(step) = offer.support {
                steps.add(step.to_owned(), Some(who.clone()));
            }
        }
    };
    for &index in workloads {
        let mut needs = Need::of_workload(spec, index);
        // Whatever a claim's class is called, a cluster without EKS Auto Mode has no other driver for EBS.
        if needs.contains(&Need::EbsVolume) && !model.has_auto_mode() && !needs.iter().any(is_self_managed_ebs) {
            needs.push(Need::Volume(Platform::SELF_MANAGED_EBS_DRIVERS[0].to_owned()));
        }
        add(needs, model.workload_full_name(index));
    }
    for (name, _) in model.objects.node_autoscaling.pools.iter().filter(|(_, pool)| pool.has_custom_ami) {
        add(vec![Need::CustomAmi], name.clone());
    }
    let steps = steps.texts();
    if steps.is_empty() { String::new() } else { format!(". First {}", steps.join(", and ")) }
}

fn is_self_managed_ebs(need: &Need) -> bool {
    matches!(need, Need::Volume(driver) if Platform::SELF_MANAGED_EBS_DRIVERS.contains(&driver.as_str()))
}

/// Gives the volumes of `workloads` the types that they have after the migration.
pub(super) fn migrate_volumes(draft: &mut Draft<'_>, platform: Platform, workloads: &[usize]) {
    for &index in workloads {
        let Some(table) = draft.workload(index) else { continue };
        let old = texts(table, "volume_types");
        let new = Vec::from_iter(old.iter().map(|kind| platform.migrated_volume(kind).to_owned()));
        if new != old {
            set_texts(table, "volume_types", new);
        }
    }
}
