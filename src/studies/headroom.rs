//! `ekssim headroom`: how far a cluster can grow, what breaks first, and which control plane tier it needs.
//!
//! ```text
//! cluster: the use of each limit at any growth -> where it breaks -> confirmation, harm: runs correct that -> fix -> output
//! ```
//!
//! `zone_lost` repeats the search without a zone. `load_step` adds how fast the load may rise, `services` the margins of each service today, `capacity` what fits a cluster without an
//! application, and `unknowns` what the input does not say. The runs use the
//! scenario [`Headroom::SCENARIO`], so users can repeat them.

mod capacity;
mod cluster;
mod confirmation;
mod control_plane_output;
mod fix;
mod full_zone;
mod harm;
mod headline;
mod load_step;
mod output;
mod report;
mod services;
mod unknowns;
mod user_charts;
mod workload_limits;
mod zone_lost;

pub use report::{GrowthFix, GrowthLimit, HeadroomReport};

use super::shared::Source;
use super::shared::completeness::Completeness;
use super::shared::limits::ThinMargin;
use super::shared::limits::limit::{JUST_ABOVE, Kind, Limit};
use super::shared::limits::replay::{self, GrowingLoad};
use super::shared::limits::tiers::{self, TIERS, TierReach};
use super::shared::observer::{Observer, Phase};
use super::shared::source::without_notes;
use super::{StudyDefinition, StudyResult};
use crate::RunOptions;
use crate::runs::{PlannedRuns, Runner};
use cluster::GrowingCluster;
use reports::diagnosis::Cause;
use reports::diagnosis::judge::{Evidence, Miss};
use scenarios::InputErrors;
use sim_eks::Model;
use sim_eks::preflight::ClusterSize;
use sim_eks::quantity::Tier;
use sim_eks::spec::{NoteTopic, Spec, TrafficGuess};
use sim_study::StudyError;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use zone_lost::ZoneLost;

/// The growth up to which limits are searched, unless the user asks for more.
const DEFAULT_HORIZON: f64 = 10.0;

/// A study of the limits that a growing cluster meets.
pub struct Headroom<'s> {
    source: Source<'s>,
    completeness: Completeness,
    cluster: GrowingCluster,
    small_cluster: Model,
    /// The accepted weaknesses with their reasons, once a thin margin has needed them.
    accepted: OnceLock<BTreeMap<String, String>>,
    /// The growth that the cluster must bear.
    required_growth: f64,
    /// The sudden rise of the traffic that it must bear.
    required_step: Option<f64>,
    /// Whether it must bear the growth with a zone lost.
    requires_zone_loss: bool,
    format_command: &'s dyn Fn(&[String]) -> String,
}

impl<'s> Headroom<'s> {
    /// The built-in scenario that runs the cluster after `--set growth=FACTOR`.
    pub const SCENARIO: &'static str = "incidents/growth";
    /// The built-in scenario whose traffic jumps by `--set load_step=FACTOR`.
    pub const STEP_SCENARIO: &'static str = "incidents/step";

    /// Prepares the study. It is missed if a limit breaks today or within `growth`. `format_command` returns the
    /// command that runs [`Headroom::SCENARIO`] with some `--set` arguments.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn new(
        source: Source<'s>,
        growth: Option<f64>,
        format_command: &'s dyn Fn(&[String]) -> String,
    ) -> Result<Self, InputErrors> {
        let model = source.model(Self::SCENARIO, &[])?;
        let is_set = |key: &str| source.sets.iter().any(|set| set.trim_start().starts_with(key));
        let stated_runs = is_set("replications").then_some(model.replications);
        Ok(Headroom {
            source,
            completeness: Completeness::of(&source, &model),
            cluster: GrowingCluster::new(&model, model.clone()).with_stated_runs(stated_runs),
            small_cluster: Source::default().model(replay::SCENARIO, &[])?,
            accepted: OnceLock::new(),
            required_growth: growth.unwrap_or(1.0).max(1.0),
            required_step: None,
            requires_zone_loss: false,
            format_command,
        })
    }

    /// Requires the targets for requests to hold when the traffic suddenly rises by `factor`, and the cluster to grow
    /// that far. The verdict is at most OPEN unless the request rate and the cost of a request are stated.
    #[must_use]
    pub fn with_step(self, factor: f64) -> Self {
        Headroom { required_growth: self.required_growth.max(factor), required_step: Some(factor.max(1.0)), ..self }
    }

    /// Requires the cluster to bear the growth with a zone lost.
    #[must_use]
    pub fn with_zone_lost(self) -> Self {
        Headroom { requires_zone_loss: true, ..self }
    }

    fn model(&self) -> &Model {
        &self.cluster.model
    }

    fn horizon(&self) -> f64 {
        DEFAULT_HORIZON.max(self.required_growth * 1.25)
    }

    /// Returns whether the user's files describe both the nodes and an application. Otherwise their limits say nothing.
    fn has_own_pods(&self) -> bool {
        self.source.extras.imported.is_some_and(|files| files.has_workloads())
            && !self.source.lacks_cluster()
            && self.completeness.has_application()
    }

    /// Returns what fits the user's cluster, if it has no application whose growth could be judged.
    fn capacity(&self) -> Option<capacity::Capacity> {
        let has_cluster =
            self.source.cluster.is_some() || self.source.extras.imported.is_some_and(|it| it.has_cluster());
        (has_cluster && !self.has_own_pods()).then(|| capacity::Capacity::of(self.model()))
    }

    fn tier(&self) -> Tier {
        self.model().parameters.control_plane.tier
    }

    fn load_of<'m>(
        &'m self,
        cluster: &'m GrowingCluster,
        size_at: &'m dyn Fn(f64) -> ClusterSize,
        [required_growth, horizon]: [f64; 2],
    ) -> GrowingLoad<'m> {
        GrowingLoad {
            model: &cluster.model,
            small_cluster: &self.small_cluster,
            size_at,
            horizon,
            required_growth,
            equal_runs: None,
        }
    }

    /// Returns the limit that the answer is about: the first known one that the required growth breaks, or else the
    /// first that is judged. An unmeasured HPA leads only if the required growth needs it, or nothing else breaks.
    fn nearest<'l>(&self, limits: &'l [Limit]) -> Option<&'l Limit> {
        let missed = limits.iter().find(|limit| limit.is_known() && limit.breaks_within(self.required_growth));
        let breaking = || limits.iter().filter(|limit| limit.is_judged() && limit.breaks_at.is_some());
        let leads = |limit: &&Limit| self.unmeasured_hpa(limit).is_none() || limit.breaks_within(self.required_growth);
        missed.or_else(|| breaking().find(leads)).or_else(|| breaking().next())
    }

    /// Returns the workload of a limit that is an HPA's maximum, if only an assumed load reaches that.
    fn unmeasured_hpa(&self, limit: &Limit) -> Option<String> {
        let (model, Kind::Hpa(workload)) = (self.model(), limit.today.kind) else { return None };
        let name = model.workload_full_name(workload);
        let has_load = limit.is_known() || model.has_traffic() || model.objects.measured.workloads.contains_key(&name);
        (!has_load && !model.has_failed_hpa(workload)).then_some(name)
    }
}

/// Rounds a growth factor down to the digits that are shown, so that it never promises too much.
fn round_factor_down(factor: f64) -> f64 {
    let scale = match factor {
        ..1.5 => 100.0,
        ..20.0 => 10.0,
        _ => 1.0,
    };
    (factor * scale + 1e-6).floor() / scale
}

impl StudyDefinition for Headroom<'_> {
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        let size_at = |growth| self.cluster.size_at(growth);
        let load = self.load_of(&self.cluster, &size_at, [self.required_growth, self.horizon()]);
        let replays = TIERS.into_iter().flat_map(|tier| TierReach::estimate(&load, tier).tasks(&load, options));
        PlannedRuns::of_independent_tasks(replays.chain(confirmation::task(&self.cluster, 1.0, options)).collect())
    }

    fn answer(&self, options: &RunOptions<'_>, observer: Observer<'_>) -> Result<StudyResult, StudyError> {
        Ok(self.run_observed(options, observer)?.result)
    }
}

impl Headroom<'_> {
    /// Runs the study.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study_model`].
    pub fn run(&self, options: &RunOptions<'_>) -> Result<HeadroomReport, StudyError> {
        self.run_observed(options, Observer::NONE)
    }

    fn run_observed(&self, options: &RunOptions<'_>, observer: Observer<'_>) -> Result<HeadroomReport, StudyError> {
        observer.start(Phase::FindingLimits);
        let (runner, range, mut limits) = (Runner::new(options)?, [self.required_growth, self.horizon()], Vec::new());
        let mut samples = Vec::new();
        if self.has_own_pods() {
            limits = self.cluster.estimate_limits(self.horizon());
            samples = confirmation::correct(&self.cluster, &mut limits, range, &runner)?;
            full_zone::keep_margin(&self.cluster, &mut limits, range);
        }
        let size_at = |growth| self.cluster.size_at(growth);
        let load = self.load_of(&self.cluster, &size_at, range);
        let mut tiers = TIERS.map(|tier| TierReach::estimate(&load, tier));
        tiers::simulate(&load, &mut tiers, &runner)?;
        limits.extend(tiers.iter().filter(|it| it.tier == self.tier()).flat_map(|it| it.limits.clone()));
        Limit::sort(&mut limits);
        let margins = services::margins(self, &runner)?;
        let usd_today = samples.first().and_then(|today| today.usd_a_month);
        let zone_lost =
            self.has_own_pods().then(|| ZoneLost::find(self, self.nearest(&limits), &runner)).transpose()?;
        let zone_lost = zone_lost.as_ref();
        let so_far =
            output::Findings { limits: &limits, margins: &margins, tiers: &tiers, zone_lost, fix: None, step: None };
        // A required step is part of the verdict.
        if self.required_step.is_none() {
            observer.preview(|| output::build_result(self, so_far, options.empty_result("headroom")));
        }
        observer.start(Phase::SearchingFix);
        let fix = self
            .nearest(&limits)
            .map(|it| fix::find(self, it, &limits, &tiers, usd_today, &runner))
            .transpose()?
            .flatten();
        let reach = self.nearest(&limits).and_then(|it| it.breaks_at).map_or(self.horizon(), |it| it / JUST_ABOVE);
        let step = if self.has_own_pods() && reach > 1.0 {
            observer.start(Phase::FindingLoadStep);
            load_step::find(self, reach, fix.as_ref(), &runner)?
        } else {
            None
        };
        let findings = output::Findings { fix: fix.as_ref(), step: step.as_ref(), ..so_far };
        let mut result = output::build_result(self, findings, options.empty_result("headroom"));
        result.pictures.extend(user_charts::charts(self, &samples, zone_lost.map_or(&[], |it| &it.samples)));
        if let Some(usd) = samples.first().and_then(|it| it.usd_a_month_today) {
            result.edit_answer(|answer| answer.add_price(Spec::of(self.model()), usd));
        }
        // Example pods and nodes are not judged.
        let shown = without_notes(self.model(), |topic| is_about_failures(topic) || topic == NoteTopic::ExampleInput);
        let report = HeadroomReport::new(result.with_input_warnings(&[Spec::of(&shown)]), &limits, fix, step);
        Ok(HeadroomReport { breaks_with_zone_lost_at: zone_lost.and_then(ZoneLost::breaks_at), ..report })
    }

    /// Returns what the judge needs besides the verdict on the limits. Each limit knows its own assumptions.
    fn evidence(&self, limits: &[Limit], has_failed_service: bool) -> Evidence {
        let mut defects = super::shared::growth::defects_for_capacity(self.model());
        let unbroken = limits.iter().filter(|limit| !limit.breaks_within(1.0));
        let thin = unbroken.filter_map(|limit| ThinMargin::of(&limit.today, self.model()));
        defects.extend(thin.map(|margin| margin.defect).filter(|defect| !self.accepts(&defect.name())));
        defects.sort_by_key(|defect| defect.severity);
        let lacks_nodes = self
            .nearest(limits)
            .is_some_and(|it| it.today.kind.holds_back_pods() && it.breaks_within(self.required_growth));
        let spec = Spec::of(self.model());
        let miss = Miss::new(spec, Vec::new(), vec![Cause::NoSpareCapacity, Cause::IpAddresses]);
        let misses = if lacks_nodes && !has_failed_service { vec![miss] } else { Vec::new() };
        Evidence { defects, misses, assumptions: Vec::new(), ..Evidence::of_input(spec) }
    }
}

/// Returns whether a warning matters only when something fails, or only in other studies.
fn is_about_failures(topic: NoteTopic<'_>) -> bool {
    use NoteTopic::{AssumedNat, AssumedTraffic, Ec2Quotas, Replication, SingleReplicas, UnknownAddresses};
    matches!(topic, SingleReplicas | Replication | AssumedNat | UnknownAddresses | Ec2Quotas)
        || matches!(topic, AssumedTraffic(TrafficGuess::Calls | TrafficGuess::Dependencies))
}
