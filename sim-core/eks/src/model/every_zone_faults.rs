//! Faults with `zone = "every"`. A study simulates such faults once per zone, with a different target zone each time.

use super::Model;
use crate::objects::{InstanceZone, SubnetSelection};
use crate::plan::ZoneId;
use crate::spec::{Spec, StepSpec};
use sim_kernel::SortedSet;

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
        self.fault_targets().len().max(1)
    }

    /// Returns a copy of the model for each zone, with the faults moved to that zone. Each copy is paired with the
    /// zone's name, and has no variants. The result is empty unless the faults have `zone = "every"`. The copies keep
    /// that setting, so [`Model::judges_every_zone`] is true for them too.
    pub fn in_every_zone(&self) -> Vec<(String, Model)> {
        let in_zone = |[zone, other]: [ZoneId; 2]| {
            let mut model = self.clone().without_variants();
            model.move_faults_to_pair([zone, other]);
            (self.cluster.zones[zone.index()].name.clone(), model)
        };
        self.fault_targets().into_iter().map(in_zone).collect()
    }

    /// Returns the model with its zonal faults repeated in each zone, or in each pair of the cluster's zones if they hit two.
    #[must_use]
    pub fn with_faults_in_each_zone(mut self) -> Model {
        let faults = Spec::of(&self).steps().enumerate().filter(|(_, step)| step.is_fault());
        let (indices, zones): (Vec<_>, Vec<_>) =
            faults.filter_map(|(index, step)| Some((index, step.affected_zone()?))).unzip();
        if !self.judges_every_zone() && SortedSet::from_iter(zones).len() <= 2 {
            self.objects.every_zone = indices;
        }
        self
    }

    /// Returns the zones that the repeated faults hit in each run. Both are the same unless the faults hit two at once.
    fn fault_targets(&self) -> Vec<[ZoneId; 2]> {
        let Some(first) = self.current_zone_of_every_zone_faults() else { return Vec::new() };
        let mut zones = self.zones_in_use();
        let mut steps = Spec::of(self).steps().enumerate().filter(|(index, _)| self.objects.every_zone.contains(index));
        if steps.all(|(_, step)| step.affected_zone().is_none_or(|zone| zone == first)) {
            return zones.into_iter().map(|zone| [zone; 2]).collect();
        }
        zones.retain(|zone| self.cluster.zones[zone.index()].in_cluster);
        let mut pairs = Vec::new();
        for (at, zone) in zones.iter().enumerate() {
            pairs.extend(zones[at + 1..].iter().map(|other| [*zone, *other]));
        }
        pairs
    }

    /// Returns the model with its `zone = "every"` faults fixed to their current zone, so that studies do not repeat
    /// them in other zones.
    pub fn in_this_zone(mut self) -> Model {
        self.objects.every_zone.clear();
        self
    }

    /// Sets the zone of all steps that are written with `zone = "every"`.
    pub fn move_faults_to(&mut self, zone: ZoneId) {
        self.move_faults_to_pair([zone; 2]);
    }

    fn move_faults_to_pair(&mut self, [zone, other]: [ZoneId; 2]) {
        let first = self.current_zone_of_every_zone_faults();
        for &index in &self.objects.every_zone {
            let step_zone = match index.checked_sub(self.plan.steps.len()) {
                None => self.plan.steps[index].change.zone_mut(),
                Some(index) => self.objects.faults.get_mut(index).and_then(|fault| fault.kind.zone_mut()),
            };
            if let Some(step_zone) = step_zone {
                *step_zone = if Some(*step_zone) == first { zone } else { other };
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
