//! Compares the margins of memory and startup time before and after a change. That needs no runs.

use super::Diff;
use super::classification::MetricFinding;
use super::derived_incidents::ClusterAtRest;
use super::incident_comparison::IncidentResult;
use super::incidents::{Incident, IncidentKind};
use super::table_lines::TableLine;
use crate::studies::shared::margins::{Margin, Resource, main_container, service_of};
use crate::studies::shared::remedies::remedy_for_margin;
use reports::Cell;
use reports::results::short_answer::format_names;
use sim_eks::Model;
use sim_kernel::{CompactSort, SortedMap};
use sim_study::{Unit, VerdictStatus};

/// A margin that is thin on one side, and that the change alters.
struct ChangedMargin {
    before: Option<Margin>,
    after: Margin,
}

/// The cluster with the same measurements before and after the change, so that only its settings differ.
struct MeasuredSides([Model; 2]);

impl MeasuredSides {
    fn of(at_rest: &ClusterAtRest) -> MeasuredSides {
        let [mut before, mut after] = at_rest.models.each_ref().map(|model| Model::clone(model));
        let (earlier, shared) = (&before.objects.measured, &mut after.objects.measured);
        shared.workloads.extend(earlier.workloads.clone());
        for (name, history) in &earlier.containers {
            let new = shared.containers.insert(name.clone(), history.clone()).unwrap_or_default();
            // A heap size is a setting, so the one after the change counts.
            let all = shared.containers.entry(name.clone()).or_default();
            all.iter_mut()
                .for_each(|it| it.has_fixed_heap = new.iter().any(|new| new.name == it.name && new.has_fixed_heap));
            let added: Vec<_> = new.into_iter().filter(|new| all.iter().all(|it| it.name != new.name)).collect();
            all.extend(added);
        }
        for (name, measured) in &after.objects.measured.workloads {
            before.objects.measured.workloads.entry(name.clone()).or_insert_with(|| measured.clone());
        }
        for (name, history) in &after.objects.measured.containers {
            before.objects.measured.containers.entry(name.clone()).or_insert_with(|| history.clone());
        }
        MeasuredSides([before, after])
    }

    fn changed_margins(&self) -> Vec<ChangedMargin> {
        let [before, after] = &self.0;
        let earlier: SortedMap<_, Margin> =
            Margin::all(before).into_iter().map(|it| (it.identity(before), it)).collect();
        let pairs = Margin::all(after)
            .into_iter()
            .map(|it| ChangedMargin { before: earlier.get(&it.identity(after)).cloned(), after: it });
        pairs.filter(|it| it.finding() != MetricFinding::Same).collect()
    }
}

impl ChangedMargin {
    fn finding(&self) -> MetricFinding {
        let was_deciding = self.before.as_ref().is_some_and(Margin::decides);
        let is_thinner = self.before.as_ref().is_none_or(|before| self.after.spare() < before.spare() - 1e-9);
        match (self.after.decides(), self.after.is_thin()) {
            (true, _) if is_thinner || !was_deciding => MetricFinding::Worse,
            (false, true) if is_thinner => MetricFinding::SlightlyWorse,
            (false, _) if was_deciding => MetricFinding::Better,
            _ => MetricFinding::Same,
        }
    }
}

fn cell(margin: Option<&Margin>) -> Cell {
    let Some(margin) = margin else { return Cell::words("no bound") };
    let outcome = if margin.decides() { VerdictStatus::Missed } else { VerdictStatus::Met };
    Cell { outcome: Some(outcome), ..Cell::figure(Unit::Share, margin.spare(), margin.format_spare()) }
}

/// Returns the incident that holds the table lines of the margins, if the change alters a thin one.
pub(super) fn incident(at_rest: &ClusterAtRest) -> Option<Incident> {
    (!MeasuredSides::of(at_rest).changed_margins().is_empty()).then(|| Incident {
        name: "margins".to_owned(),
        title: "margins".to_owned(),
        kind: IncidentKind::Margins,
        event: None,
        is_aimed_at_edit: false,
        models: at_rest.models.clone().map(Ok),
        is_unaffected: true,
        pinned_scenario: None,
    })
}

impl Diff<'_> {
    pub(super) fn compare_margins(&self, incident: &Incident) -> IncidentResult {
        let mut result = IncidentResult::default();
        let Some(at_rest) = &self.at_rest else { return result };
        let sides = MeasuredSides::of(at_rest);
        let model = &sides.0[1];
        for changed in sides.changed_margins() {
            let (before, after) = (changed.before.as_ref(), &changed.after);
            let mut line = TableLine::new(after.title(model), [cell(before), cell(Some(after))], changed.finding());
            let service = service_of(model, &at_rest.graphs[1], after.workload);
            result.accepted_names.extend(self.name_and_accept(incident, &service, &mut line));
            if line.finding != MetricFinding::Better {
                let outlook = after
                    .excuse()
                    .map_or_else(|| format!(". Beyond that: {}", after.symptom()), |it| format!(", but {it}"));
                line.diagnosis = Some(format!("{}{outlook}", after.describe(model)));
                let changes = self.comparison.changes_of_workload(&model.workload_full_name(after.workload));
                line.responsible_changes = changes.iter().map(|change| change.summary.clone()).collect();
            }
            if line.finding == MetricFinding::Worse && result.safer_update_advice.is_none() {
                result.safer_update_advice =
                    remedy_for_margin(model, after).map(|it| format!("To keep a margin, {}", it.name));
            }
            result.lines.push(line);
        }
        result.lines.compact_sort_by_key(|line| line.finding);
        result
    }

    /// Says that the change lowers a memory limit or a probe's allowance, and that no measurement judges it.
    pub(super) fn unjudged_margins(&self) -> Option<String> {
        let MeasuredSides([before, after]) = &MeasuredSides::of(self.at_rest.as_ref()?);
        let ceilings = |model: &Model, index: usize| {
            let probe = main_container(model, index).and_then(|main| main.probe_at_start());
            let limit = model.deployments[index].control.memory.limit_mib;
            [limit, probe.map(|(probe, _)| probe.start_allowance().as_nanos())].map(|it| it.unwrap_or(u64::MAX))
        };
        let earlier: SortedMap<String, [u64; 2]> =
            (0..before.deployments.len()).map(|it| (before.workload_full_name(it), ceilings(before, it))).collect();
        let margins = Margin::all(after);
        let is_unjudged = |index: &usize| {
            let Some(earlier) = earlier.get(&after.workload_full_name(*index)) else { return false };
            let is_judged = |resource| margins.iter().any(|it| (it.workload, it.resource) == (*index, resource));
            let now = ceilings(after, *index);
            // A first probe is judged by the simulated start.
            let allows_less_time = now[1] < earlier[1] && earlier[1] < u64::MAX;
            now[0] < earlier[0] && !is_judged(Resource::Memory) || allows_less_time && !is_judged(Resource::Startup)
        };
        let names: Vec<String> =
            (0..after.deployments.len()).filter(is_unjudged).map(|it| after.workload_full_name(it)).collect();
        (!names.is_empty()).then(|| {
            let names = format_names(&names);
            format!("the smaller memory or startup margin of {names} was not judged: ekssim snapshot measures it")
        })
    }
}
