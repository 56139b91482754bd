//! How far each control plane tier reaches. Arithmetic gives an estimate, and replays around it correct that.

use super::Headroom;
use super::replay::{self, Replay};
use crate::RunOptions;
use crate::studies::shared::Runner;
use crate::studies::shared::limits::control_plane;
use crate::studies::shared::limits::limit::{Kind, Limit};
use crate::trial::Task;
use sim_eks::internal::{ClusterSize, control_plane_parameters};
use sim_eks::quantity::Tier;
use sim_kernel::internal::CompactSort;
use sim_study::StudyError;
use std::cell::RefCell;
use std::collections::BTreeMap;

const TIERS: [Tier; 5] = [Tier::Standard, Tier::Xl, Tier::Xl2, Tier::Xl4, Tier::Xl8];
/// The growth factors that are replayed on each tier, as powers of the horizon.
const CHARTED_POWERS: [f64; 5] = [0.0, 0.3, 0.55, 0.8, 1.0];
/// The multiples of a tier's estimated reach that are replayed.
const AROUND_ESTIMATE: [f64; 3] = [0.8, 0.95, 1.25];
/// The highest request rate that is replayed, per second.
const REPLAYED_RATE_MAX: f64 = 60_000.0;
/// The highest estimated utilization that is replayed on a tier that the cluster does not have.
const REPLAYED_USE_MAX: f64 = 1.3;
/// The number of further replays that narrow down the reach of the cluster's own tier.
const BISECTIONS: usize = 3;

/// One tier under the growing load.
pub(super) struct TierReach {
    pub tier: Tier,
    /// The limits that depend on the tier, the nearest first.
    pub limits: Vec<Limit>,
    growths: Vec<f64>,
    /// The replays, by rising growth.
    pub replays: Vec<Replay>,
    /// The price of the control plane for a month, in US dollars.
    pub usd_a_month: f64,
}

/// Estimates the limits of each tier, and chooses the growth factors to replay.
pub(super) fn plan(study: &Headroom<'_>) -> Vec<TierReach> {
    let sizes: RefCell<BTreeMap<u64, ClusterSize>> = RefCell::default();
    let size_at =
        |growth: f64| *sizes.borrow_mut().entry(growth.to_bits()).or_insert_with(|| study.data_plane_at(growth).0);
    let reach = |tier: Tier| {
        let mut limits =
            Limit::find_all(&|growth| control_plane::usage(&study.model, tier, size_at(growth)), study.horizon());
        Limit::sort(&mut limits);
        let estimate = limits.iter().filter(|it| it.today.kind.holds_back_requests()).find_map(|it| it.breaks_at);
        let charted =
            CHARTED_POWERS.map(|power| libm::pow(study.horizon(), power)).into_iter().chain([study.required_growth]);
        let around = estimate.into_iter().flat_map(|estimate| AROUND_ESTIMATE.map(|multiple| multiple * estimate));
        let end = estimate.map_or(study.horizon(), |estimate| study.horizon().min(estimate * 1.25));
        let is_affordable = |growth: f64| {
            let (streams, demand) = control_plane::demand(&study.model, tier, size_at(growth));
            let is_needed = tier == study.tier() || demand.cpu.max(demand.etcd_throughput) <= REPLAYED_USE_MAX;
            is_needed && streams.iter().map(|stream| stream.requests.per_second).sum::<f64>() <= REPLAYED_RATE_MAX
        };
        let mut growths: Vec<f64> =
            charted.chain(around).filter(|it| (1.0..=end).contains(it) && is_affordable(*it)).collect();
        growths.compact_sort_by(f64::total_cmp);
        growths.dedup();
        let parameters = control_plane_parameters(&study.model, tier, 0);
        let usd_a_month = parameters.control_plane.usd_per_hour * parameters.cost.month.as_secs_f64() / 3600.0;
        TierReach { tier, limits, growths, replays: Vec::new(), usd_a_month }
    };
    TIERS.map(reach).into()
}

impl TierReach {
    pub fn tasks(&self, study: &Headroom<'_>, options: &RunOptions<'_>) -> Vec<Task> {
        self.growths.iter().map(|growth| replay::task(study, self.tier, *growth, options)).collect()
    }

    /// Returns the nearest limit that rests on the user's own numbers, if it breaks within the horizon.
    pub fn nearest(&self) -> Option<(f64, &Limit)> {
        self.limits.iter().filter(|limit| limit.is_known()).find_map(|limit| Some((limit.breaks_at?, limit)))
    }

    pub fn reach(&self) -> f64 {
        self.nearest().map_or(f64::INFINITY, |(growth, _)| growth)
    }

    /// Returns the highest growth that works below the lowest one that fails, and that one.
    fn bracket(&self) -> (Option<f64>, Option<f64>) {
        let works = self.replays.iter().take_while(|replay| replay.keeps_up).count();
        (works.checked_sub(1).map(|last| self.replays[last].growth), self.replays.get(works).map(|it| it.growth))
    }

    /// Moves the limits that hold back requests to where the replays fail.
    fn correct_limits(&mut self, is_latency_measured: bool) {
        let (works, fails) = self.bracket();
        // A replay is faster than the real requests, so it cannot show that their seats last longer.
        let is_beyond_replays = |limit: &Limit| {
            is_latency_measured
                && limit.today.kind == Kind::ApiSeats
                && limit.breaks_at.zip(works).is_some_and(|(estimate, works)| estimate <= works)
        };
        let above_works = works.map_or(1.0, |works| works * 1.001);
        let mut replayed =
            self.limits.iter_mut().filter(|limit| limit.today.kind.holds_back_requests() && !is_beyond_replays(limit));
        if let Some(nearest) = replayed.next() {
            nearest.is_confirmed = fails.is_some();
            nearest.breaks_at = match (fails, nearest.breaks_at) {
                (Some(fails), Some(estimate)) if estimate <= fails => Some(estimate.max(above_works).min(fails)),
                (Some(fails), _) => Some(above_works.min(fails)),
                (None, estimate) => estimate.map(|estimate| estimate.max(above_works)),
            };
        }
        replayed.for_each(|limit| limit.breaks_at = limit.breaks_at.map(|estimate| estimate.max(above_works)));
        Limit::sort(&mut self.limits);
    }
}

/// Replays the load on each tier, and replaces the limits of the cluster's own tier in `limits` with the corrected ones.
pub(super) fn simulate(
    study: &Headroom<'_>,
    limits: &mut Vec<Limit>,
    runner: &Runner<'_>,
) -> Result<Vec<TierReach>, StudyError> {
    let mut tiers = plan(study);
    // An overloaded run is slow and says nothing new, so each tier stops at its first failure.
    for round in 0.. {
        let mut open: Vec<&mut TierReach> =
            tiers.iter_mut().filter(|tier| round < tier.growths.len() && tier.bracket().1.is_none()).collect();
        if open.is_empty() {
            break;
        }
        let task = |tier: &&mut TierReach| replay::task(study, tier.tier, tier.growths[round], runner.options);
        let replays = runner.run_tasks(&Vec::from_iter(open.iter().map(task)), |_, trial| Replay::of(0.0, &trial))?;
        for (tier, replay) in open.iter_mut().zip(replays) {
            tier.replays.push(Replay { growth: tier.growths[round], ..replay });
        }
    }
    for tier in &mut tiers {
        for _ in (0..BISECTIONS).filter(|_| tier.tier == study.tier()) {
            let (Some(works), Some(fails)) = tier.bracket() else { break };
            let growth = (works * fails).sqrt();
            let replay = Replay::of(growth, &runner.run_task(&replay::task(study, tier.tier, growth, runner.options))?);
            tier.replays.insert(tier.replays.partition_point(|it| it.growth < growth), replay);
        }
        tier.correct_limits(study.model.objects.api_load.requests.iter().any(|it| it.measured_latency_s.is_some()));
    }
    limits.retain(|limit| !Kind::depends_on_tier(limit.today.kind));
    let own = tiers.iter().filter(|tier| tier.tier == study.tier()).flat_map(|tier| &tier.limits);
    limits.extend(own.map(|limit| Limit { index: None, ..limit.clone() }));
    Ok(tiers)
}
