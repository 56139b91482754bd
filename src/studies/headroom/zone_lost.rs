//! How far the cluster can grow and still lose a zone: the same search, on what that loss leaves of it.

use super::Headroom;
use super::cluster::GrowingCluster;
use super::confirmation::{self, Sample};
use super::output::format_reach;
use crate::runs::Runner;
use crate::studies::shared::limits::limit::{Kind, Limit, Usage};
use crate::studies::shared::remedies::format_names;
use crate::studies::shared::steady_run::miss_of_survivors;
use crate::studies::shared::survivors::{lost_with_a_zone, remove_nodes_of_a_zone, remove_pods_of_a_zone, zone_count};
use serde_json::{Value, json};
use sim_study::{StudyError, VerdictStatus};

/// The most runs for each growth. The margin for chance covers the rarer placements.
const RUNS_MAX: u32 = 6;

pub(super) struct ZoneLost {
    /// The limit that breaks first without a zone; `None` if none does before the horizon.
    limit: Option<Limit>,
    /// Whether the cluster has only one zone.
    is_only_zone: bool,
    /// The workloads that can lose all their pods with a zone, at any growth.
    lost_workloads: Vec<String>,
    pub samples: Vec<Sample>,
}

impl ZoneLost {
    /// `nearest` is the limit of the answer with all zones, which bounds this one too.
    pub fn find(study: &Headroom<'_>, nearest: Option<&Limit>, runner: &Runner<'_>) -> Result<ZoneLost, StudyError> {
        let (today, mut model) = (&study.cluster, study.model().clone());
        let is_only_zone = zone_count(&model) < 2 || has_nodes_in_one_zone(today);
        let lost_workloads = lost_with_a_zone(&model);
        let reach = nearest.and_then(|it| it.breaks_at).unwrap_or(f64::INFINITY);
        if is_only_zone || reach <= 1.0 && nearest.is_some_and(Limit::is_known) {
            return Ok(ZoneLost { limit: nearest.cloned(), is_only_zone, lost_workloads, samples: Vec::new() });
        }
        // The search lets an HPA add pods. Those that it has settled on must carry today's peak until it does.
        if !today.autoscaled_servers().is_empty() && miss_of_survivors(&model, runner)?.is_some() {
            let today = Usage::new(Kind::Requests, "the pods that are left", 1.0, 1.0, "requests miss their targets");
            let limit =
                Limit { today, index: None, breaks_at: Some(1.0), is_confirmed: true, harms_at: None, cause: None };
            return Ok(ZoneLost { limit: Some(limit), is_only_zone, lost_workloads, samples: Vec::new() });
        }
        remove_pods_of_a_zone(&mut model);
        remove_nodes_of_a_zone(&mut model);
        let runs = confirmation::default_runs(today, today.size_at(1.0).pods).min(RUNS_MAX);
        let mut left = GrowingCluster::new(&model, model.clone()).with_stated_runs(today.stated_runs);
        left.usual_runs = Some(runs);
        let horizon = if nearest.is_some_and(Limit::is_known) { reach.min(study.horizon()) } else { study.horizon() };
        let required = if study.requires_zone_loss { study.required_growth.min(horizon) } else { 1.0 };
        let mut limits = left.estimate_limits(horizon);
        let samples = confirmation::correct(&left, &mut limits, [required, horizon], runner)?;
        limits.extend(nearest.cloned());
        // As with all zones, an assumed limit that today's cluster is beyond gives no figure.
        limits.retain(|it| it.is_known() || !it.breaks_within(1.0));
        Limit::sort(&mut limits);
        Ok(ZoneLost { limit: study.nearest(&limits).cloned(), is_only_zone, lost_workloads, samples })
    }

    pub fn breaks_at(&self) -> Option<f64> {
        if self.is_only_zone { Some(1.0) } else { self.limit.as_ref()?.breaks_at }
    }

    /// Returns whether a lost zone does harm that no capacity prevents.
    pub fn needs_more_than_capacity(&self) -> bool {
        self.is_only_zone || !self.lost_workloads.is_empty()
    }

    /// Returns the verdict on the `required` growth.
    pub fn verdict(&self, required: f64) -> VerdictStatus {
        match &self.limit {
            _ if self.needs_more_than_capacity() => VerdictStatus::Missed,
            Some(limit) if limit.breaks_within(required) && limit.is_known() => VerdictStatus::Missed,
            Some(limit) if limit.breaks_within(required) => VerdictStatus::Open,
            _ => VerdictStatus::Met,
        }
    }

    /// Returns the clause for the headline. `nearest` is the limit that the other figure has already named.
    pub fn describe(&self, study: &Headroom<'_>, nearest: Option<&Limit>) -> String {
        if self.is_only_zone {
            return "but it cannot lose its only zone".to_owned();
        }
        let Some((limit, growth)) = self.limit.as_ref().zip(self.breaks_at()) else {
            return "even with a zone lost".to_owned();
        };
        let (name, reach, required) = (&limit.today.name, format_reach(growth), study.required_growth);
        let assumed = if limit.is_known() { "" } else { " on assumed values" };
        let short =
            if growth <= required && study.requires_zone_loss { format!(", not {required}x") } else { String::new() };
        match nearest.filter(|it| it.today.name == *name) {
            _ if growth <= 1.0 => format!("but today's peak is too much with a zone lost (limit: {name})"),
            Some(_) => format!("and {reach} with a zone lost{short}"),
            None if nearest.is_none() => {
                format!("but one does at {reach}{assumed} with a zone lost{short} (limit: {name})")
            }
            None => format!("and {reach}{assumed} with a zone lost{short} (limit: {name})"),
        }
    }

    /// Returns a further sentence for the headline, with the full stop before it, or nothing if no workload is lost.
    pub fn describe_lost_workloads(&self) -> String {
        if self.is_only_zone || self.lost_workloads.is_empty() {
            return String::new();
        }
        format!(". Losing a zone can take {} down", format_names(&self.lost_workloads))
    }

    pub fn to_json(&self, decides: bool) -> Value {
        let limit = self.limit.as_ref().filter(|_| !self.is_only_zone);
        json!({
            "growth": self.breaks_at(),
            "limit": limit.map(|it| &it.today.name),
            "measured": limit.is_none_or(Limit::is_known),
            "lost_workloads": self.lost_workloads,
            "decides": decides,
        })
    }
}

fn has_nodes_in_one_zone(cluster: &GrowingCluster) -> bool {
    let cluster = &cluster.model.cluster;
    let mut zones = cluster.node_groups.iter().flat_map(|group| &group.zones);
    cluster.fargate_profiles.is_empty() && zones.next().is_some_and(|first| zones.all(|zone| zone == first))
}
