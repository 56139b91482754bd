//! How far each control plane tier reaches. Arithmetic gives an estimate, and replays around it correct that.

use super::control_plane;
use super::limit::{Kind, Limit};
use super::replay::{self, GrowingLoad, Replay};
use crate::RunOptions;
use crate::runs::Runner;
use crate::runs::trial::Task;
use sim_eks::preflight::control_plane_parameters;
use sim_eks::quantity::Tier;
use sim_kernel::CompactSort;
use sim_study::StudyError;

pub(crate) const TIERS: [Tier; 5] = [Tier::Standard, Tier::Xl, Tier::Xl2, Tier::Xl4, Tier::Xl8];
/// The growth factors that are replayed on each tier, as powers of the horizon.
const CHARTED_POWERS: [f64; 5] = [0.0, 0.3, 0.55, 0.8, 1.0];
/// The multiples of a tier's estimated reach that are replayed.
const AROUND_ESTIMATE: [f64; 3] = [0.8, 0.95, 1.25];
/// The same for a benchmark, which publishes the lower one. Closer to the estimate, a long run can still fill a queue.
const AROUND_ESTIMATE_IN_BENCHMARK: [f64; 2] = [0.9, 1.25];
/// The further multiples for a load that can reach several API servers.
const BEYOND_ONE_SERVER: [f64; 5] = [1.5, 1.8, 2.25, 2.7, 3.4];
/// The highest request rate that is replayed, per second.
const REPLAYED_RATE_MAX: f64 = 60_000.0;
/// The highest estimated utilization that is replayed on a tier that the cluster does not have.
const REPLAYED_USE_MAX: f64 = 1.3;
/// The number of further replays that narrow down the reach of the cluster's own tier.
const BISECTIONS: usize = 3;

/// One tier under the growing load.
pub(crate) struct TierReach {
    pub tier: Tier,
    /// The limits that depend on the tier, the nearest first.
    pub limits: Vec<Limit>,
    growths: Vec<f64>,
    /// The number of further replays that may narrow down where it fails.
    pub bisections: usize,
    /// The replays, by rising growth.
    pub replays: Vec<Replay>,
    /// The price of the control plane for a month, in US dollars.
    pub usd_a_month: f64,
}

pub(crate) fn tier_name(tier: Tier) -> String {
    if tier == Tier::Standard { "Standard".to_owned() } else { tier.to_string().to_uppercase() }
}

impl TierReach {
    /// Estimates the limits of a tier, and chooses the growth factors to replay.
    pub fn estimate(load: &GrowingLoad<'_>, tier: Tier) -> TierReach {
        let size_at = load.size_at;
        let mut limits =
            Limit::find_all(&|growth| control_plane::usage(load.model, tier, size_at(growth)), load.horizon);
        Limit::sort(&mut limits);
        let estimate = limits.iter().filter(|it| it.today.kind.holds_back_requests()).find_map(|it| it.breaks_at);
        let multiples: &[f64] =
            if load.equal_runs.is_some() { &AROUND_ESTIMATE_IN_BENCHMARK } else { &AROUND_ESTIMATE };
        // The estimate fills one server. Further connections may carry the load on to others.
        let servers = estimate.map_or(1.0, |estimate| {
            let (streams, demand) = control_plane::demand(load.model, tier, size_at(estimate));
            let parameters = control_plane_parameters(load.model, tier, size_at(estimate).nodes);
            replay::servers_within_reach(&streams, &demand, &parameters)
        });
        let further = BEYOND_ONE_SERVER.iter().filter(|multiple| **multiple <= 1.25 * servers);
        let around = multiples.iter().chain(further).filter_map(|multiple| Some(multiple * estimate?));
        let mut end = estimate.map_or(load.horizon, |estimate| load.horizon.min(1.25 * servers * estimate));
        let mut charted = Vec::from(CHARTED_POWERS.map(|power| libm::pow(load.horizon, power)));
        if let Some(runs) = load.equal_runs {
            // A replay knows no other limits, such as the scheduler's rate, and would go on beyond them.
            let other = limits.iter().filter(|it| !it.today.kind.holds_back_requests()).find_map(|it| it.breaks_at);
            end = end.min(runs.growth_max).min(other.unwrap_or(end));
            let last = estimate.map_or(end, |estimate| estimate * multiples[0]);
            charted = std::iter::successors(Some(1.0), |it| Some(2.0 * it))
                .take_while(|it| *it < last)
                .chain([end])
                .collect();
        }
        let charted = charted.into_iter().chain([load.required_growth]);
        let is_affordable = |growth: f64| {
            let (streams, demand) = control_plane::demand(load.model, tier, size_at(growth));
            let is_needed = tier == load.model.parameters.control_plane.tier
                || (demand.cpu / servers).max(demand.etcd_throughput) <= REPLAYED_USE_MAX;
            is_needed && streams.iter().map(|stream| stream.requests.per_second).sum::<f64>() <= REPLAYED_RATE_MAX
        };
        let mut growths: Vec<f64> =
            charted.chain(around).filter(|it| (1.0..=end).contains(it) && is_affordable(*it)).collect();
        growths.compact_sort_by(f64::total_cmp);
        growths.dedup();
        let parameters = control_plane_parameters(load.model, tier, 0);
        let usd_a_month = parameters.control_plane.usd_per_hour * parameters.cost.month.as_secs_f64() / 3600.0;
        let bisections = if tier == load.model.parameters.control_plane.tier { BISECTIONS } else { 0 };
        TierReach { tier, limits, growths, bisections, replays: Vec::new(), usd_a_month }
    }

    pub fn tasks(&self, load: &GrowingLoad<'_>, options: &RunOptions<'_>) -> Vec<Task> {
        self.growths.iter().map(|growth| replay::task(load, self.tier, *growth, options)).collect()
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
        let works = self.replays.iter().take_while(|replay| replay.keeps_up()).count();
        (works.checked_sub(1).map(|last| self.replays[last].growth), self.replays.get(works).map(|it| it.growth))
    }

    /// Returns the growth at which the first limit breaks, also one with an assumed value.
    pub fn certain_reach(&self) -> f64 {
        self.limits.iter().find_map(|limit| limit.breaks_at).unwrap_or(f64::INFINITY)
    }

    /// Returns the next growth to replay. An overloaded run is slow and says nothing new, so after the first failure
    /// only the gap below it is halved.
    fn next_growth(&mut self) -> Option<f64> {
        match self.bracket() {
            (_, None) => self.growths.get(self.replays.len()).copied(),
            (works, Some(fails)) => {
                self.bisections = self.bisections.checked_sub(1)?;
                Some((works? * fails).sqrt())
            }
        }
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

/// Replays the load on each tier, and corrects their limits.
pub(crate) fn simulate(load: &GrowingLoad<'_>, tiers: &mut [TierReach], runner: &Runner<'_>) -> Result<(), StudyError> {
    loop {
        let open: Vec<(f64, &mut TierReach)> =
            tiers.iter_mut().filter_map(|tier| Some((tier.next_growth()?, tier))).collect();
        if open.is_empty() {
            break;
        }
        let tasks: Vec<Task> =
            open.iter().map(|(growth, it)| replay::task(load, it.tier, *growth, runner.options)).collect();
        let replays = runner.run_tasks(&tasks, |_, trial| Replay::of(0.0, &trial))?;
        for ((growth, tier), replay) in open.into_iter().zip(replays) {
            tier.replays.insert(tier.replays.partition_point(|it| it.growth < growth), Replay { growth, ..replay });
        }
    }
    let is_latency_measured = load.model.objects.api_load.requests.iter().any(|it| it.measured_latency_s.is_some());
    tiers.iter_mut().for_each(|tier| tier.correct_limits(is_latency_measured));
    Ok(())
}
