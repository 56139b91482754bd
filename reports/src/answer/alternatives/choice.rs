//! Chooses among judged alternatives: the cheapest that passes or, at about its price, one that is better for users.
//! `compare` and `benchmark` both choose here.

use crate::answer::requests::requesters;
use crate::diagnosis::judge::{Judged, judge_study};
use crate::results::summary::{find_estimate, metric_heading};
use crate::results::{Cell, Row, VerdictStatus};
use sim_eks::Plan;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::record::{PUBLIC_DOWNTIME, PUBLIC_TIME_LOST, SERVICE_DOWNTIME};
use sim_kernel::CompactSort;
use sim_study::{Better, Estimate, Findings};

/// Prices within this factor are about the same. The value is an assumption.
pub const SAME_PRICE_FACTOR: f64 = 1.02;
/// Harm within this factor is about the same. The value is an assumption.
pub(crate) const SAME_HARM_FACTOR: f64 = 1.1;

/// What the choice needs to know of one alternative.
pub struct Contender<'a> {
    /// The name, which decides the last tie.
    pub name: &'a str,
    /// The monthly price, in whole US dollars.
    pub usd: f64,
    /// In how many settings it differs from today's cluster.
    pub changes: usize,
    /// The verdict on the user's targets.
    pub judged: &'a Judged,
    /// Whether its services keep working only by accident.
    pub is_lucky: bool,
    /// How far it is from passing, in the study's own measure.
    pub distance: usize,
}

/// The choice among the alternatives of a study, which are named by their indices.
pub struct Choice {
    /// The best row, apart from the reasons that all its rivals have.
    pub best: Option<usize>,
    /// That row, or else the cheapest of those that are nearest to passing.
    pub closest: usize,
    /// The number of rows that pass, apart from those reasons.
    pub passing_count: usize,
    /// The rows that pass only by accident. They are not chosen, and not counted.
    pub lucky: Vec<usize>,
    /// The row that the best one displaces, and the figure in which it is better.
    pub advantage: Option<(usize, String)>,
    /// The verdict of the whole study.
    pub study: Judged,
}

pub(super) fn usd(row: &Row) -> f64 {
    row.cells.last().and_then(|cell| cell.value).unwrap_or(0.0).round()
}

impl Choice {
    /// `gain` describes the figure in which one row is better for users than another. A tie goes to the fewest changes.
    pub fn among(rows: &[Contender<'_>], gain: &dyn Fn(usize, usize) -> Option<String>) -> Choice {
        use VerdictStatus::{Met, Missed, Open, Unknown};
        // A row that misses for certain is no rival, so a doubt that the others share says nothing about the choice.
        // A single row shares its doubts with nobody.
        let is_out =
            |row: &Contender<'_>| row.judged.verdict() == Some(Missed) && row.judged.evidence().of_runs == Some(Missed);
        let has_rivals = rows.iter().filter(|it| !is_out(it)).count() > 1;
        let rivals = Vec::from_iter(rows.iter().filter(|it| !has_rivals || !is_out(it)).map(|it| it.judged.clone()));
        let verdict = |row: &Contender<'_>| match has_rivals && is_out(row) {
            true => Some(Missed),
            false => row.judged.apart_from_shared_reasons(&rivals),
        };
        let verdicts = Vec::from_iter(rows.iter().map(verdict));
        let mut by_price = Vec::from_iter(0..rows.len());
        by_price.compact_sort_by_key(|at| (rows[*at].usd as u64, rows[*at].changes, *at > 0, rows[*at].name));
        let mut passing = Vec::from_iter(by_price.iter().copied().filter(|at| verdicts[*at] == Some(Met)));
        // An accident that all rows share favors none of them.
        let is_shared = rows.iter().all(|it| it.is_lucky);
        let lucky = Vec::from_iter(passing.extract_if(.., |at| !is_shared && rows[*at].is_lucky));
        let (mut best, mut advantage) = (passing.first().copied(), None);
        for &next in passing.iter().filter(|at| rows[**at].usd <= SAME_PRICE_FACTOR * rows[passing[0]].usd) {
            if let Some(gain) = best.and_then(|best| gain(next, best)) {
                advantage = best.replace(next).map(|displaced| (displaced, gain));
            }
        }
        let distance = |at: &usize| (lucky.contains(at), verdicts[*at] == Some(Missed), rows[*at].distance);
        let closest = best.or(by_price.into_iter().min_by_key(distance)).unwrap_or(0);
        let of_rows = [Met, Open, Unknown, Missed].into_iter().find(|it| verdicts.contains(&Some(*it)));
        let study = judge_study(&rivals, of_rows);
        Choice { best, closest, passing_count: passing.len(), lucky, advantage, study }
    }
}

/// Describes the gravest figure in which two rows differ, if `one` is the better in it.
pub fn gain_for_users(plan: &Plan, one: &Findings, other: &Findings) -> Option<String> {
    use RequestMetric::{Latency, Served, TimeDown, TimeSlow};
    let mut metrics = vec![PUBLIC_DOWNTIME.to_owned()];
    metrics.extend([TimeDown, Served, TimeSlow, Latency(99, None)].map(|it| Requester::Traffic.metric(it)));
    metrics.extend([PUBLIC_TIME_LOST, SERVICE_DOWNTIME].map(str::to_owned));
    for metric in [TimeDown, TimeSlow] {
        metrics.extend(requesters(plan).into_iter().map(|it| it.metric(metric)));
    }
    for metric in &metrics {
        let [Some(own), Some(others)] = [one, other].map(|it| find_estimate(&it.total, metric)) else { continue };
        if is_clearly_worse(own, others) {
            return None;
        }
        if is_clearly_worse(others, own) {
            let [own, others] = [one, other].map(|it| Cell::measured(it, metric));
            return Some(format!("{}: {} instead of {}", metric_heading(metric), own.brief(), others.brief()));
        }
    }
    None
}

/// Returns whether one estimate of a time, a latency or a served share shows more harm than another, beyond chance.
pub fn is_clearly_worse(one: &Estimate, other: &Estimate) -> bool {
    let harm = |it: &Estimate| Some(if it.better == Better::Up { 1.0 - it.mean? } else { it.mean? });
    let (Some(own), Some(others)) = (harm(one), harm(other)) else { return false };
    let noise = libm::hypot(one.half_width.unwrap_or(0.0), other.half_width.unwrap_or(0.0));
    own > SAME_HARM_FACTOR * others && own - others > noise
}
