//! What fixes add to the monthly bill, in one placement of the pods.

use super::derivation::{DerivedFix, merged};
use super::modified_cluster::set_arguments_of;
use super::search::ModelLoader;
use crate::runs::Runner;
use crate::runs::trial::Task;
use crate::studies::shared::remedies::{Effort, Proposal};
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::cause::RemedyId;
use sim_kernel::SortedMap;
use sim_study::StudyError;
use std::sync::Arc;

/// Prices in US dollars a month.
#[derive(Default)]
pub(crate) struct Prices {
    /// What each recommended change adds to those before it.
    pub by_remedy: SortedMap<RemedyId, f64>,
    /// What each fix adds alone, unless it is free.
    pub by_weakness: SortedMap<WeaknessId, f64>,
}

impl Prices {
    pub fn of(fixes: &[DerivedFix], load: ModelLoader<'_>, runner: &Runner<'_>) -> Result<Prices, StudyError> {
        let mut bills = Bills { load, runner, known: SortedMap::new() };
        let (mut prices, changes) = (Prices::default(), merged(fixes.iter().filter(|fix| fix.is_recommended())));
        let mut total = 0.0;
        for (at, change) in changes.iter().enumerate() {
            let added = bills.added_by(&changes[..=at])? - total;
            let added = if can_save(change) { added } else { added.max(0.0) };
            prices.by_remedy.insert(change.remedy, added);
            total += added;
        }
        for fix in fixes {
            // Most remedies are free for all their objects together, which saves a run for each.
            let alike = merged(fixes.iter().filter(|it| it.changes[0].remedy == fix.changes[0].remedy));
            if bills.added_by(&alike)?.abs() >= 0.5 {
                prices.by_weakness.insert(fix.weakness.clone(), bills.added_by(&fix.changes)?);
            }
        }
        Ok(prices)
    }

    /// Returns the price of a weakness's fix alone.
    pub fn of_fix(&self, weakness: &WeaknessId) -> f64 {
        self.by_weakness.get(weakness).copied().unwrap_or(0.0)
    }
}

/// Any other change that seems to save money has only led an autoscaler to other nodes.
fn can_save(change: &Proposal) -> bool {
    change.kind().effort != Effort::Setting && change.edits_cluster()
}

struct Bills<'a> {
    load: ModelLoader<'a>,
    runner: &'a Runner<'a>,
    known: SortedMap<Vec<String>, Option<f64>>,
}

impl Bills<'_> {
    fn added_by(&mut self, changes: &[Proposal]) -> Result<f64, StudyError> {
        let (with, without) = (self.with(set_arguments_of(changes))?, self.with(Vec::new())?);
        let added = with.zip(without).map_or(0.0, |(with, without)| with - without);
        Ok(if changes.iter().any(can_save) { added } else { added.max(0.0) })
    }

    fn with(&mut self, sets: Vec<String>) -> Result<Option<f64>, StudyError> {
        if let Some(known) = self.known.get(&sets) {
            return Ok(*known);
        }
        let Some(mut model) = (self.load)(&sets) else { return Ok(None) };
        // The monthly cost is that before the fault, so one zone is enough.
        model.objects.every_zone.clear();
        let task = Task::new(&Arc::new(model), self.runner.options).with_exact_runs(1).without_case_details();
        let usd = reports::month(&self.runner.run_task(&task)?.findings);
        self.known.insert(sets, usd);
        Ok(usd)
    }
}
