//! Finds the values of a swept setting at which the verdict changes, and the metrics that change along with the
//! verdict. `result.json` lists these verdict changes under `cliffs`.

use super::{Series, SweepPoint};
use reports::answer::{Answer, Entry};
use reports::diagnosis::judge::{Judged, judge_study};
use reports::results::short_answer::{NextStep, Topic, format_names};
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Row};
use serde_json::{Value, json};
use sim_kernel::CompactSort;
use sim_study::{Unit, VerdictStatus};

/// The maximum number of changed metrics that the summary lists for a verdict change.
const LISTED_METRICS_MAX: usize = 4;
/// The maximum number of series that the summary describes individually. The others appear only in the table.
const DESCRIBED_SERIES_MAX: usize = 12;

/// Returns the answer of a sweep. Each [`Series`] gets one sentence that describes its verdicts. Further
/// sentences give the cause of the first verdict change, and the metrics that change at the same point.
pub(super) fn answer(
    all_series: &[Series<'_>],
    points: &[SweepPoint],
    columns: &[Column],
    rows: &[Judged],
) -> (Answer, Judged) {
    let verdicts = Vec::from_iter(all_series.iter().flat_map(Series::verdicts));
    let first = verdicts.iter().copied().find(|it| *it != VerdictStatus::Unknown);
    // Points that differ have no verdict together, unless a reason that they share gives one.
    let is_mixed = first.is_some_and(|first| verdicts.iter().any(|it| *it != first));
    let study = judge_study(rows, if is_mixed { Some(VerdictStatus::Met) } else { first });
    let mut described = all_series.iter().take(DESCRIBED_SERIES_MAX).map(describe_verdicts);
    let headline = study.headline(match all_series {
        [_, _, ..] => describe_combinations(all_series, &verdicts),
        _ => described.next().map(|(_, text)| text).unwrap_or_default(),
    });
    let mut answer = Answer::new(if is_mixed { headline.without_target() } else { headline });
    answer.extend(described.map(|(verdict, text)| {
        Entry::also(text).in_details().stating(verdict.filter(|_| study.describe_reason().is_none()))
    }));
    let more = all_series.len().saturating_sub(DESCRIBED_SERIES_MAX);
    answer.extend((more > 0).then(|| Entry::also(format!("The table has {more} more combinations")).only_in_account()));
    match all_series.iter().find_map(|series| Some((series, *find_verdict_changes(&series.verdicts()).first()?))) {
        Some((series, verdict_change)) => answer.extend(describe_verdict_change(series, verdict_change)),
        None => {
            let points = all_series.iter().flat_map(|series| &series.points).map(|(_, point)| *point);
            answer.extend(points.rev().find_map(explain_miss));
            answer.extend(describe_largest_change(all_series, columns));
        }
    }
    answer.extend(describe_choice(points).filter(|_| is_mixed).map(|text| Entry::context(Topic::Fix, text)));
    answer.screen.next_steps.extend(next_step(all_series, points).filter(|_| study.describe_reason().is_none()));
    (answer, study)
}

/// Returns the index and the monthly cost of the cheapest point that passes by design, if the points differ in cost.
pub(super) fn cheapest_passing(points: &[SweepPoint]) -> Option<(usize, f64)> {
    let price = |point: &SweepPoint| {
        let mut cells = point.row.cells.iter();
        cells.find(|cell| cell.measure.as_deref() == Some("cost.month.total"))?.value.map(f64::round)
    };
    let passes = |it: &SweepPoint| it.row.outcome == Some(VerdictStatus::Met) && !it.requests.is_served_by_accident;
    let passing = points.iter().enumerate().filter(|(_, it)| passes(it)).filter_map(|(at, it)| Some((at, price(it)?)));
    passing.min_by_key(|(_, usd)| *usd as i64).filter(|(_, usd)| points.iter().any(|it| price(it) != Some(*usd)))
}

fn describe_choice(points: &[SweepPoint]) -> Option<String> {
    points.iter().find(|it| it.row.outcome == Some(VerdictStatus::Met) && !it.requests.is_served_by_accident)?;
    Some(match cheapest_passing(points) {
        Some((at, usd)) => {
            format!(
                "the cheapest row that meets every target is {}, at {} a month",
                points[at].row.name,
                Cell::usd(usd).text
            )
        }
        None => "keep to a row that is marked as met".to_owned(),
    })
}

/// Suggests a run of the first point that meets the objectives at a threshold. Only if none does is a fix needed.
fn next_step(all_series: &[Series<'_>], points: &[SweepPoint]) -> Option<NextStep> {
    let sets = |row: &Row| row.settings.iter().map(|(path, value)| format!("{path}={value}")).collect();
    let rows = all_series.iter().flat_map(|series| &series.points).map(|(_, point)| &point.row);
    let missed = rows.clone().find(|row| row.outcome == Some(VerdictStatus::Missed))?;
    let at_thresholds = all_series.iter().flat_map(|series| {
        find_verdict_changes(&series.verdicts()).into_iter().flatten().map(|at| &series.points[at].1.row)
    });
    let cheapest = cheapest_passing(points).map(|(at, _)| &points[at].row);
    Some(
        match cheapest.into_iter().chain(at_thresholds).chain(rows).find(|row| row.outcome == Some(VerdictStatus::Met))
        {
            Some(met) => NextStep::Run(sets(met)),
            None => NextStep::Advise(sets(missed)),
        },
    )
}

/// Returns every change of the verdict as JSON.
pub(super) fn to_json(all_series: &[Series<'_>]) -> Value {
    let all = all_series.iter().flat_map(|series| {
        find_verdict_changes(&series.verdicts()).into_iter().map(move |verdict_change| (series, verdict_change))
    });
    all.map(|(series, [from, to])| json!({"path": series.swept_setting, "given": series.fixed_settings, "from": series.points[from].0, "to": series.points[to].0}))
        .collect()
}

/// Returns the metrics that change significantly from `before` to `after`, largest change first. A change is
/// significant if the two confidence intervals do not overlap.
pub(super) fn changed_metrics<'c>(before: &'c [Cell], after: &'c [Cell]) -> Vec<(&'c Cell, &'c Cell)> {
    let pairs = before.iter().filter_map(|old| Some((old, after.iter().find(|new| new.measure == old.measure)?)));
    let mut changes: Vec<_> = pairs.filter(|(old, new)| relative_change(old, new) > 0.0).collect();
    changes.compact_sort_by(|a, b| relative_change(b.0, b.1).total_cmp(&relative_change(a.0, a.1)));
    changes
}

/// Returns the relative change of a metric from `old` to `new`, from 0 to 1. Returns 0 if the two confidence intervals
/// overlap, or if the metric is a cost.
fn relative_change(old: &Cell, new: &Cell) -> f64 {
    let overlap = old.interval.zip(new.interval).is_some_and(|(a, b)| a[0] <= b[1] && b[0] <= a[1]);
    match old.value.zip(new.value) {
        _ if overlap || old.brief() == new.brief() || old.unit == Some(Unit::Usd) => 0.0,
        Some((a, b)) => (a - b).abs() / a.abs().max(b.abs()),
        None => f64::from(u8::from(old.is_unfinished != new.is_unfinished)),
    }
}

/// Finds each place where the verdict changes from met to missed or back. Returns the indices of the points before and
/// after each change. Inconclusive points are skipped.
fn find_verdict_changes(verdicts: &[VerdictStatus]) -> Vec<[usize; 2]> {
    let decided: Vec<usize> =
        (0..verdicts.len()).filter(|at| matches!(verdicts[*at], VerdictStatus::Met | VerdictStatus::Missed)).collect();
    decided.windows(2).map(|pair| [pair[0], pair[1]]).filter(|[a, b]| verdicts[*a] != verdicts[*b]).collect()
}

/// Sums up a sweep of several settings. `verdicts` are those of all its points.
fn describe_combinations(all_series: &[Series<'_>], verdicts: &[VerdictStatus]) -> String {
    let first = &all_series[0];
    let mut others = Vec::new();
    for setting @ (path, _) in &first.points[0].1.row.settings {
        if path != first.swept_setting && all_series.iter().any(|it| !it.points[0].1.row.settings.contains(setting)) {
            others.push(path.as_str());
        }
    }
    let all =
        format!("{} combinations of {}", verdicts.len(), format_names(&[&[first.swept_setting], &others[..]].concat()));
    if verdicts.iter().all(|it| *it == verdicts[0]) {
        return match verdicts[0] {
            VerdictStatus::Unknown => format!("The sweep of {all} has no verdict, because no objective applies"),
            verdict => format!("The objectives are {} for all {all}", verdict_label(verdict)),
        };
    }
    if all_series.iter().all(|it| it.verdicts() == first.verdicts()) {
        let any = Series {
            fixed_settings: format!("any tested {}", format_names(&others)),
            points: first.points.clone(),
            ..*first
        };
        return describe_verdicts(&any).1;
    }
    let mut counts = Vec::new();
    for verdict in [VerdictStatus::Met, VerdictStatus::Missed, VerdictStatus::Open] {
        let count = verdicts.iter().filter(|it| **it == verdict).count();
        if count > 0 {
            counts.push(format!("{} for {count}", verdict_label(verdict)));
        }
    }
    format!("The objectives are {} of the {all}", format_names(&counts))
}

fn describe_verdicts(series: &Series<'_>) -> (Option<VerdictStatus>, String) {
    let (path, verdicts) = (series.swept_setting, series.verdicts());
    let value = |at: usize| series.points[at].0;
    let values_with_verdict = |verdict: VerdictStatus| {
        let values: Vec<&str> = (0..verdicts.len()).filter(|at| verdicts[*at] == verdict).map(value).collect();
        (!values.is_empty()).then(|| format!("{} at {path}={}", verdict_label(verdict), values.join(", ")))
    };
    let all_verdicts = || {
        [VerdictStatus::Met, VerdictStatus::Missed, VerdictStatus::Open]
            .into_iter()
            .filter_map(values_with_verdict)
            .collect::<Vec<_>>()
            .join(" and ")
    };
    let same = verdicts.iter().all(|verdict| *verdict == verdicts[0]).then_some(verdicts[0]);
    let range = format!("{path} from {} to {}", value(0), value(verdicts.len() - 1));
    let text = match (same, &find_verdict_changes(&verdicts)[..]) {
        (Some(VerdictStatus::Unknown), _) => format!("sweep of {range} has no verdict, because no objective applies"),
        (Some(verdict), _) => format!("objectives are {} for every tested value of {range}", verdict_label(verdict)),
        (None, []) => format!("objectives are {}", all_verdicts()),
        (None, &[[before, after]]) => {
            let inconclusive = values_with_verdict(VerdictStatus::Open)
                .map_or_else(String::new, |inconclusive| format!(" ({inconclusive})"));
            let [first, then] = [before, after].map(|at| verdicts[at].word());
            format!(
                "objectives are {first} up to {path}={} and {then} from {path}={}{inconclusive}",
                value(before),
                value(after)
            )
        }
        (None, _) => format!("objectives are {}, with no single threshold", all_verdicts()),
    };
    let text = if series.fixed_settings.is_empty() {
        format!("The {text}")
    } else {
        format!("With {}, the {text}", series.fixed_settings)
    };
    (same.filter(|verdict| *verdict != VerdictStatus::Unknown), text)
}

fn verdict_label(verdict: VerdictStatus) -> &'static str {
    if verdict == VerdictStatus::Open { "inconclusive" } else { verdict.word() }
}

fn explain_miss(SweepPoint { row, verdict, .. }: &SweepPoint) -> Option<Entry> {
    let why = row.why.as_ref().filter(|_| row.outcome == *verdict && *verdict == Some(VerdictStatus::Missed))?;
    Some(
        Label::Why
            .entry(format!(
                "with {}, {} is missed: {why}",
                row.name,
                reports::answer::alternatives::name_missed_target(row)
            ))
            .in_full(format!("{} misses: {why}", row.name)),
    )
}

fn describe_verdict_change(series: &Series<'_>, verdict_change: [usize; 2]) -> impl Iterator<Item = Entry> {
    let [before, after] = verdict_change.map(|at| series.points[at].1);
    let why = explain_miss(before).or(explain_miss(after));
    let is_new = |(old, _): &(&Cell, &Cell)| before.row.cells.iter().all(|cell| cell.measure != old.measure);
    let others = changed_metrics(&before.summary_metrics, &after.summary_metrics).into_iter().filter(is_new);
    let all = changed_metrics(&before.row.cells, &after.row.cells).into_iter().chain(others);
    let description = all
        .take(LISTED_METRICS_MAX)
        .map(|(old, new)| format_metric_change(old, new))
        .reduce(|all, next| format!("{all}; {next}"));
    why.into_iter()
        .chain(description.map(|description| Entry::also(format!("At the threshold: {description}")).in_details()))
}

/// Describes the largest change of a metric between two adjacent points. The summary uses this sentence if the verdict
/// never changes.
fn describe_largest_change(all_series: &[Series<'_>], columns: &[Column]) -> Option<Entry> {
    let adjacent =
        all_series.iter().flat_map(|series| series.points.windows(2)).map(|pair| [&pair[0].1.row, &pair[1].1.row]);
    let steps = adjacent
        .flat_map(|[a, b]| (0..columns.len()).map(move |at| (relative_change(&a.cells[at], &b.cells[at]), a, b, at)));
    let (_, a, b, at) = steps.filter(|(size, ..)| *size > 0.0).max_by(|a, b| a.0.total_cmp(&b.0))?;
    Some(Entry::also(format!(
        "The largest change is from {} to {}: {}",
        a.name,
        b.name,
        format_metric_change(&a.cells[at], &b.cells[at])
    )))
}

fn format_metric_change(old: &Cell, new: &Cell) -> String {
    let heading = Column::of_measure(old.measure.as_deref().unwrap_or_default()).heading;
    format!("{heading} {} → {}", old.brief(), new.brief())
}

impl Series<'_> {
    fn verdicts(&self) -> Vec<VerdictStatus> {
        self.points.iter().map(|(_, point)| point.verdict.unwrap_or(VerdictStatus::Unknown)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use VerdictStatus::{Met, Missed, Open};
    use reports::Row;

    #[test]
    fn verdict_change_is_reported_between_decided_points_and_lists_inconclusive_ones() {
        for (verdicts, expected) in [
            ([Missed, Open, Met], "The objectives are missed up to n=7 and met from n=9 (inconclusive at n=8)"),
            ([Open, Met, Met], "The objectives are met at n=8, 9 and inconclusive at n=7"),
            ([Met, Met, Met], "The objectives are met for every tested value of n from 7 to 9"),
            ([Met, Missed, Met], "The objectives are met at n=7, 9 and missed at n=8, with no single threshold"),
        ] {
            let points = verdicts.map(|verdict| SweepPoint {
                requests: Default::default(),
                row: Row::default(),
                verdict: Some(verdict),
                summary_metrics: vec![],
                warnings: vec![],
            });
            let series = Series {
                fixed_settings: String::new(),
                swept_setting: "n",
                points: ["7", "8", "9"].into_iter().zip(&points).collect(),
            };
            assert_eq!(describe_verdicts(&series).1, expected);
        }
    }
}
