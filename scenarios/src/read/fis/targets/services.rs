//! Targets that are VPC endpoints, databases, caches or the cluster itself.

use super::{Candidate, Resolver, list, resource_id};
use sim_eks::objects::{Dependency, DependencyKind, DiagnosticKind, InstanceZone};
use sim_eks::plan::ZoneId;

impl<'a> Resolver<'a> {
    /// Returns the services whose VPC endpoints the target selects.
    pub fn vpc_endpoints(&self) -> Option<Vec<&'static str>> {
        self.check_attributes(&[]);
        let services = self.context.model.cluster.network.vpc_endpoints.iter().map(|service| service.name());
        let candidates = services.map(|item| Candidate { item, name: item.to_owned(), tags: None }).collect();
        let has_arn = |service: &&str, arn: &str| {
            self.context.ids.vpc_endpoints.get(resource_id(arn)).is_some_and(|it| it.ends_with(&format!(".{service}")))
        };
        self.select_named(self.identify("VPC endpoint", candidates, &has_arn, &|_, _, _| None)?)
    }

    /// Returns the target's dependencies whose primary is in one of the target's zones. `noun` describes `kinds` in
    /// messages.
    pub fn dependencies(&self, noun: &str, kinds: &[DependencyKind]) -> Option<Vec<&'a Dependency>> {
        self.check_attributes(&[]);
        let (all, tags) = (&self.context.model.objects.dependencies, &self.context.ids.database_tags);
        let candidate = |item: &'a Dependency| Candidate { item, name: item.name.clone(), tags: tags.get(&item.name) };
        let candidates = all.iter().filter(|it| kinds.contains(&it.kind)).map(candidate).collect();
        // Each shard of a cache is a dependency, whose name ends with the shard's number.
        let has_arn = |dependency: &&Dependency, arn: &str| {
            let rest = dependency.name.strip_prefix(resource_id(arn));
            let is_shard =
                |rest: &str| rest.strip_prefix('-').is_some_and(|it| it.len() == 4 && it.parse::<u32>().is_ok());
            rest.is_some_and(|rest| rest.is_empty() || is_shard(rest))
        };
        let mut found = self.identify(noun, candidates, &has_arn, &|_, _, _| None)?;
        let zones = self.zones()?;
        if self.zone_keys(&zones) != [None] {
            let names = list(&found);
            found.retain(|dependency| self.check_primary_is_in(dependency.item, &zones));
            if found.is_empty() {
                let text = format!(
                    "{} has no effect, because the primary of {names} is in another zone",
                    self.action.name.value
                );
                self.warn(DiagnosticKind::RunSetup, &self.action.name, text);
                return None;
            }
        }
        self.select_named(found)
    }

    fn check_primary_is_in(&self, dependency: &Dependency, zones: &[ZoneId]) -> bool {
        if dependency.primary.is_none() {
            let text =
                format!("the zone of the primary of {} is unknown, so it is assumed to fail over", dependency.name);
            self.warn(DiagnosticKind::Assumption, &self.target.name, text);
        }
        dependency.primary.as_ref().is_none_or(|it| matches!(it, InstanceZone::Planned(zone) if zones.contains(zone)))
    }

    /// Checks that a target of type `aws:arc:zonal-shift-managed-resource` includes the cluster.
    pub fn check_shifts_cluster(&self) -> Option<()> {
        self.check_attributes(&[]);
        let cluster = &self.context.model.cluster;
        if !cluster.zonal_shift && self.context.input.has_cluster && self.mapped_names().is_none() {
            return self.report_empty("zonal shift is not enabled on the cluster");
        }
        let candidates = vec![Candidate { item: (), name: cluster.name.clone(), tags: None }];
        let has_arn =
            |_: &(), arn: &str| arn.contains(":eks:") || self.target.arns.iter().any(|it| it.value.contains(":eks:"));
        self.identify("EKS cluster", candidates, &has_arn, &|_, _, _| None).map(drop)
    }
}
