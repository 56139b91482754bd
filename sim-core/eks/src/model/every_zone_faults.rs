//! Faults with `zone = "every"`. A study simulates such faults once per zone, with a different target zone each time.

use super::Model;
use crate::objects::{InstanceZone, SubnetSelection};
use crate::plan::ZoneId;
use crate::spec::{Spec, StepSpec};

impl Model {
    /// Returns whether a study repeats the model's faults once per zone (`zone = "every"`). A single run applies the
    /// faults only in the zone that is currently set in the plan's steps.
    pub fn judges_every_zone(&self) -> bool {
        self.current_zone_of_every_zone_faults().is_some()
    }

    /// Returns the zone that the faults affect, if there is exactly one. For `zone = "every"`, it is the zone that the
    /// faults are currently set to.
    pub fn struck_zone(&self) -> Option<ZoneId> {
        let mut affected = Spec::of(self).steps().filter_map(StepSpec::zone_of_zonal_step);
        self.current_zone_of_every_zone_faults()
            .or_else(|| affected.next().filter(|first| affected.all(|other| other == *first)))
    }

    /// Returns the number of zones that a study targets with the faults, one after another. The result is 1 unless the
    /// faults have `zone = "every"`.
    pub fn zones_judged(&self) -> usize {
        if self.judges_every_zone() { self.zones_in_use().len().max(1) } else { 1 }
    }

    /// Returns a copy of the model for each zone, with the faults moved to that zone. Each copy is paired with the
    /// zone's name, and has no variants. The result is empty unless the faults have `zone = "every"`. The copies keep
    /// that setting, so [`Model::judges_every_zone`] is true for them too.
    pub fn in_every_zone(&self) -> Vec<(String, Model)> {
        let zones = if self.judges_every_zone() { self.zones_in_use() } else { Vec::new() };
        let in_zone = |zone: ZoneId| {
            let mut model = self.clone().without_variants();
            model.move_faults_to(zone);
            (self.cluster.zones[zone.index()].name.clone(), model)
        };
        zones.into_iter().map(in_zone).collect()
    }

    /// Returns the model with its `zone = "every"` faults fixed to their current zone, so that studies do not repeat
    /// them in other zones.
    pub fn in_this_zone(mut self) -> Model {
        self.objects.every_zone.clear();
        self
    }

    /// Sets the zone of all steps that are written with `zone = "every"`.
    pub fn move_faults_to(&mut self, zone: ZoneId) {
        for &index in &self.objects.every_zone {
            let step_zone = match index.checked_sub(self.plan.steps.len()) {
                None => self.plan.steps[index].change.zone_mut(),
                Some(index) => self.objects.faults.get_mut(index).and_then(|fault| fault.kind.zone_mut()),
            };
            if let Some(step_zone) = step_zone {
                *step_zone = zone;
            }
        }
    }

    /// Returns the zone that the faults affect, if there is exactly one. Returns `None` if the faults cannot be moved
    /// to another zone, because they have `zone = "every"` or select subnets by name.
    pub(super) fn zone_of_movable_faults(&self) -> Option<ZoneId> {
        let mut disruptions = Spec::of(self).steps().filter_map(StepSpec::subnet_disruption);
        let names_subnets = disruptions.any(|disruption| matches!(disruption.subnets, SubnetSelection::Named(_)));
        self.struck_zone().filter(|_| !names_subnets && !self.judges_every_zone())
    }

    /// Returns a copy of the model with the faults and changes of zone `from` moved to zone `to`. The copy has no
    /// variants.
    pub(super) fn with_steps_moved(&self, from: ZoneId, to: ZoneId) -> Model {
        let mut model = self.clone().without_variants();
        model.plan.steps.iter_mut().for_each(|step| step.change = step.change.clone().exchanged(from, to));
        let zones = model.objects.faults.iter_mut().filter_map(|fault| fault.kind.zone_mut());
        zones.filter(|zone| **zone == from).for_each(|zone| *zone = to);
        model
    }

    fn current_zone_of_every_zone_faults(&self) -> Option<ZoneId> {
        Spec::of(self).step_repeated_per_zone()?.affected_zone()
    }

    /// Returns the zones with a cluster subnet, a NAT gateway or the primary of a dependency.
    fn zones_in_use(&self) -> Vec<ZoneId> {
        let has_gateway = |zone| self.cluster.network.nat_gateways.iter().any(|gateway| gateway.zone == zone);
        let has_primary =
            |zone| self.objects.dependencies.iter().any(|each| each.primary == Some(InstanceZone::Planned(zone)));
        let zones = (0..).map(ZoneId).zip(&self.cluster.zones);
        zones.filter(|(id, zone)| zone.in_cluster || has_gateway(*id) || has_primary(*id)).map(|(id, _)| id).collect()
    }
}
