//! The typed results of `headroom`, for users of the library.

use super::fix::Fix;
use super::load_step::LoadStep;
use crate::studies::shared::limits::limit::Limit;
use reports::{StudyResult, VerdictStatus};

/// The outcome of [`Simulation::headroom`](crate::Simulation::headroom).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HeadroomReport {
    /// The findings, in the form that every output format can render.
    pub result: StudyResult,
    /// The limits, the nearest first. Those that the input says too little about are left out.
    pub limits: Vec<GrowthLimit>,
    /// The growth factor at which the first limit breaks with a zone lost; `None` if none was found.
    pub breaks_with_zone_lost_at: Option<f64>,
    /// The tested change that moves the nearest limit.
    pub fix: Option<GrowthFix>,
    /// The largest sudden rise of the traffic that keeps its targets, as a factor; `None` unless the load is known.
    pub largest_step: Option<f64>,
    /// The seconds from a sudden doubling of the traffic until the last pod that it needs is warm and gets requests.
    pub doubling_s: Option<f64>,
    /// The cheapest tested change with which the cluster takes the step of `ekssim headroom --step`.
    pub step_fix: Option<GrowthFix>,
}

/// A resource that runs out as a cluster grows.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct GrowthLimit {
    /// The kind as `result.json` names it, such as `node-group` or `subnet`.
    pub kind: &'static str,
    /// The display name, such as `node group general, 9 nodes`.
    pub name: String,
    /// The fraction that is used today; `None` if only a run has found the limit.
    pub used: Option<f64>,
    /// The growth factor at which it breaks; `None` if that is beyond both 10 and the required growth.
    pub breaks_at: Option<f64>,
    /// Whether it rests on an assumed value.
    pub is_assumed: bool,
}

/// A change that lets a cluster grow further.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct GrowthFix {
    /// The description, as an imperative.
    pub name: String,
    /// The `--set` arguments that apply it; empty if a step has none.
    pub sets: Vec<String>,
    /// The growth factor that the cluster then bears.
    pub growth: f64,
    /// What the cluster costs more than today at that growth, without the cost of requests; `None` if no run priced it.
    pub added_usd_a_month: Option<f64>,
}

impl HeadroomReport {
    pub(super) fn new(
        result: StudyResult,
        limits: &[Limit],
        fix: Option<Fix>,
        step: Option<LoadStep>,
    ) -> HeadroomReport {
        let limits = limits.iter().filter(|it| it.is_judged() || it.breaks_at.is_some()).map(|limit| GrowthLimit {
            kind: limit.today.kind.name(),
            name: limit.today.name.clone(),
            used: limit.index.and(Some(limit.today.used)),
            breaks_at: limit.breaks_at,
            is_assumed: !limit.is_known(),
        });
        let public = |Fix { text, sets, growth, added_usd_a_month, .. }| GrowthFix {
            name: text,
            sets,
            growth,
            added_usd_a_month,
        };
        HeadroomReport {
            result,
            limits: limits.collect(),
            breaks_with_zone_lost_at: None,
            fix: fix.map(public),
            largest_step: step.as_ref().map(|it| it.largest),
            doubling_s: step.as_ref().and_then(|it| it.doubling.as_ref()?.total_s()),
            step_fix: step.and_then(|it| it.fix).map(public),
        }
    }

    /// Returns the verdict, as the command gives it.
    pub fn verdict(&self) -> VerdictStatus {
        self.result.verdict.unwrap_or(VerdictStatus::Unknown)
    }
}
