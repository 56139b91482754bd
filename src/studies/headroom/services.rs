//! The margins of the services, as rows of the result. The thinnest are rehearsed, to show what users see.

use super::Headroom;
use crate::runs::Runner;
use crate::runs::prepared_cluster::PreparedCluster;
use crate::runs::trial::Task;
use crate::studies::shared::cluster_incidents::SCENARIO;
use crate::studies::shared::margins::{Crash, Evidence, Margin, Resource, load_margins, service_of, weakness_name};
use reports::diagnosis::Cause;
use reports::{Cell, Row, show_value};
use scenarios::growth::WorkloadGrowth;
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::spec::ServiceGraph;
use sim_kernel::CompactSort;
use sim_study::{StudyError, Unit, VerdictStatus};
use std::sync::Arc;

/// The number of margins in the short table. They are the ones that are rehearsed.
const SHOWN_MARGINS: usize = 3;
/// The widest margin that the short table shows.
const SHOWN_SPARE_MAX: f64 = 1.0;

/// A margin, with what happens when it runs out.
pub(super) struct ServiceMargin {
    pub margin: Margin,
    /// Whether it fails the study. The team may have accepted it.
    pub is_missed: bool,
    /// Whether it would, but only with the single replica that is assumed.
    pub is_doubtful: bool,
    is_shown: bool,
    /// The downtime in the rehearsal in seconds, and whether that outlasted the run; `None` without a rehearsal.
    downtime: Option<(f64, bool)>,
}

fn rests_on_replicas(margin: &Margin, model: &Model, cluster: &PreparedCluster) -> bool {
    cluster.rests_on_replicas(&model.workload_full_name(margin.workload), margin.cause(), false)
}

/// Returns all margins, those that fail the study first and then the thinnest.
pub(super) fn margins(study: &Headroom<'_>, runner: &Runner<'_>) -> Result<Vec<ServiceMargin>, StudyError> {
    let (model, graph) = (study.model(), ServiceGraph::of(study.model()));
    let mut all = Margin::all(model);
    // The load of a workload that cannot run more replicas is only a limit.
    let growing = &study.cluster.growing;
    let can_scale = |index: usize| growing.kinds()[index] != WorkloadGrowth::Load || growing.could_add_replicas(index);
    all.extend(load_margins(model).into_iter().filter(|it| can_scale(it.workload)));
    let cluster = PreparedCluster::of(&Arc::new(model.clone()));
    let is_doubtful = |margin: &Margin| margin.decides() && rests_on_replicas(margin, model, &cluster);
    let is_missed = |margin: &Margin| {
        margin.decides()
            && !is_doubtful(margin)
            && !study.accepts(&weakness_name(model, &graph, margin.workload, margin.cause()))
    };
    let mut all: Vec<(bool, Margin)> = all.into_iter().map(|margin| (is_missed(&margin), margin)).collect();
    all.compact_sort_by(|a, b| b.0.cmp(&a.0).then(a.1.spare().total_cmp(&b.1.spare())));
    let mut margins = Vec::new();
    for (index, (is_missed, margin)) in all.into_iter().enumerate() {
        let is_shown = index < SHOWN_MARGINS
            && margin.spare() < SHOWN_SPARE_MAX
            && (is_missed || !study.cluster.workloads.covers(&margin));
        let downtime = if is_shown { rehearse(study, &margin, &graph, runner)? } else { None };
        margins.push(ServiceMargin { is_doubtful: is_doubtful(&margin), margin, is_missed, is_shown, downtime });
    }
    Ok(margins)
}

fn rehearse(
    study: &Headroom<'_>,
    margin: &Margin,
    graph: &ServiceGraph,
    runner: &Runner<'_>,
) -> Result<Option<(f64, bool)>, StudyError> {
    let is_small = study.cluster.size_at(1.0).pods <= super::confirmation::PODS_MAX;
    let sets = margin.rehearsal(study.model()).filter(|_| is_small);
    let Some(model) = sets.and_then(|sets| study.source.model_variation(SCENARIO, &sets).ok()) else { return Ok(None) };
    let trial = runner.run_task(&Task::new(&Arc::new(model), runner.options).with_exact_runs(1))?;
    let service = service_of(study.model(), graph, margin.workload);
    let outage = trial.outcomes.significant_outages().into_iter().find(|outage| outage.name == service);
    Ok(Some(outage.map_or((0.0, false), |it| (it.downtime_s, it.is_unfinished))))
}

/// Returns the clause that states the first margin or crash that fails the study.
pub(super) fn first_failure(study: &Headroom<'_>, margins: &[ServiceMargin]) -> Option<String> {
    let model = study.model();
    let lacks_room = |crash: &Crash| {
        crash.cause != Cause::CrashLoop
            && !study.accepts(&weakness_name(model, &ServiceGraph::of(model), crash.workload, crash.cause))
    };
    let thin = margins.first().filter(|it| it.is_missed).map(|it| it.margin.describe(model));
    thin.or_else(|| Some(Crash::all(model).into_iter().find(lacks_room)?.text))
}

impl Headroom<'_> {
    /// Returns whether the team's limits file accepts a weakness of the audit.
    pub(super) fn accepts(&self, name: &str) -> bool {
        let load = || Some(self.source.model_variation(SCENARIO, &[]).ok()?.objects.service_limits?.accepted);
        self.accepted.get_or_init(|| load().unwrap_or_default()).contains_key(name)
    }
}

impl ServiceMargin {
    fn effect(&self) -> String {
        let symptom = self.margin.symptom();
        match self.downtime {
            Some((_, true)) => format!("{symptom}; still down when the run ends"),
            Some((seconds, _)) if seconds > 0.0 => {
                format!("{symptom}; down {}", show_value(Unit::Seconds, seconds.round()))
            }
            Some(_) if self.margin.resource == Resource::Startup => format!("{symptom}; rollouts stall"),
            _ => symptom.to_owned(),
        }
    }

    pub fn row(&self, model: &Model) -> Row {
        let (margin, used) = (&self.margin, self.margin.used());
        let remark = match margin.evidence {
            Evidence::ByDesign => " (heap or cache)",
            Evidence::Estimated => " (estimated)",
            _ => "",
        };
        let outcome = match self.is_missed {
            true => Some(VerdictStatus::Missed),
            false => (!margin.is_thin()).then_some(VerdictStatus::Met),
        };
        let cells = vec![
            Cell::figure(Unit::Share, used, super::output::format_percent(used)),
            Cell::figure(Unit::Share, margin.spare(), margin.format_spare()),
            Cell::words(self.effect()),
        ];
        Row { name: margin.title(model) + remark, outcome, cells, is_minor: !self.is_shown, ..Row::default() }
    }

    pub fn to_json(&self, model: &Model) -> Value {
        let margin = &self.margin;
        json!({
            "resource": margin.resource.name(),
            "workload": model.workload_full_name(margin.workload),
            "container": margin.container,
            "used": margin.used(),
            "margin": margin.spare(),
            "thin": margin.is_thin(),
            "decides": self.is_missed,
            "downtime_s": self.downtime.map(|(seconds, _)| seconds),
            "effect": self.effect(),
        })
    }
}
