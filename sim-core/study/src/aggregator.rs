//! Aggregates the results of replications into `Findings`, one replication at a time.

use crate::findings::{Band, CaseFindings, Estimate, Findings, RunRow};
use crate::model::{Case, Metric, Outcome, Series, Unit};
use crate::pooling::{Pools, is_pooled};
use crate::running_stats::RunningStats;
use crate::stratified_mean::Mean;

/// The maximum number of values that are stored for each window of a time series, in order to compute their median.
const MAX_MEDIAN_SAMPLES: usize = 1_000;

/// The running aggregate of the replications added so far. `R` is the record (the result) of one replication. The
/// aggregator stores one row of metric values per replication. For time series of durations, it also stores up to
/// [`MAX_MEDIAN_SAMPLES`] values per window.
#[derive(Clone)]
pub(crate) struct ReplicationAggregator<R> {
    /// The metric definitions, taken from the first record.
    metric_definitions: Vec<Metric>,
    /// The running statistics of each metric over all records.
    overall_stats: Vec<RunningStats>,
    /// The statistics for each `Case` (a group of replications with the same random starting conditions), in order of
    /// first appearance.
    cases: Vec<CaseAggregator<R>>,
    series: Vec<SeriesAggregator>,
    pools: Pools,
    /// One row per replication. Its `case` is an index into `cases`.
    rows: Vec<RunRow>,
    /// Whether each case has its own estimates and an example record.
    pub(crate) keeps_case_details: bool,
}

#[derive(Clone)]
struct CaseAggregator<R> {
    case: Case,
    replication_count: u32,
    metric_stats: Vec<RunningStats>,
    /// The record of the first replication in which this case occurred.
    first_record: Option<R>,
}

#[derive(Clone)]
struct SeriesAggregator {
    name: String,
    unit: Unit,
    window_s: f64,
    definition: String,
    /// Whether the series is a percentile whose requests are pooled.
    is_pooled: bool,
    stats_by_window: Vec<RunningStats>,
    /// The values of each time window, if the series measures durations. Durations are aggregated by their median,
    /// because one outlier could dominate their mean.
    durations_by_window: Vec<Vec<f64>>,
}

impl<R: Outcome> ReplicationAggregator<R> {
    pub(crate) fn new() -> Self {
        ReplicationAggregator {
            metric_definitions: Vec::new(),
            overall_stats: Vec::new(),
            cases: Vec::new(),
            series: Vec::new(),
            pools: Pools::default(),
            rows: Vec::new(),
            keeps_case_details: true,
        }
    }

    /// Adds the metrics and time series of the next replication. `record` is stored only if no earlier replication had
    /// the same `Case`.
    ///
    /// # Panics
    /// If the record's metric or series names differ from those of the first record.
    pub(crate) fn add(&mut self, replication: u32, mut record: R) {
        let distributions = record.take_distributions();
        if self.rows.is_empty() {
            self.initialize(&record, &distributions);
        }
        let values: Vec<Option<f64>> = record.measures().iter().map(|metric| metric.value).collect();
        self.assert_same_metrics(&record);
        add_to_stats(&mut self.overall_stats, &values);
        for (band, series) in self.series.iter_mut().zip(record.series()) {
            band.add(series);
        }
        let is_censored = |metric: &Metric| record.unfinished().contains(&metric.name);
        let unfinished = (0..).zip(record.measures()).filter(|(_, metric)| is_censored(metric));
        let unfinished: Vec<u32> = unfinished.map(|(column, _)| column).collect();
        let case = self.find_or_add_case(record, values.len());
        self.pools.add(distributions, case, self.cases[case].replication_count);
        self.cases[case].replication_count += 1;
        add_to_stats(&mut self.cases[case].metric_stats, &values);
        for &column in &unfinished {
            self.overall_stats[column as usize].mark_last_value_censored();
            self.cases[case].metric_stats[column as usize].mark_last_value_censored();
        }
        self.rows.push(RunRow { replication, case, values, unfinished });
    }

    /// Returns the findings for the records added so far.
    pub(crate) fn findings(&mut self) -> Findings {
        let order = self.case_indices_by_probability();
        let rank = |case: usize| order.iter().position(|other| *other == case).expect("every case has a rank");
        let runs = self.rows.iter().map(|row| RunRow { case: rank(row.case), ..row.clone() }).collect();
        let estimates =
            |samples: &[RunningStats]| self.metric_definitions.iter().zip(samples).map(to_estimate).collect();
        let cases = order.iter().map(|&case| {
            let CaseAggregator { case, replication_count: replications, metric_stats: metrics, .. } = &self.cases[case];
            let measures = if self.keeps_case_details { estimates(metrics) } else { Vec::new() };
            CaseFindings { case: case.clone(), replications: *replications, measures }
        });
        let mut findings = Findings {
            replications: self.rows.len() as u32,
            total: estimates(&self.overall_stats),
            cases: cases.collect(),
            bands: self.series.iter_mut().map(SeriesAggregator::compute_confidence_band).collect(),
            runs,
            decisions: Vec::new(),
        };
        let means: Vec<Option<Mean>> = (0..findings.total.len()).map(|column| findings.mean(column)).collect();
        for (estimate, mean) in findings.total.iter_mut().zip(means) {
            estimate.set_mean(mean, 0.05);
        }
        let weights: Vec<f64> = self.cases.iter().map(|case| case.case.probability).collect();
        let by_case = findings.cases.iter_mut().zip(&order).map(|(it, case)| (&mut it.measures, Some(*case)));
        for (estimates, case) in by_case.chain([(&mut findings.total, None)]) {
            for estimate in estimates.iter_mut().filter(|estimate| is_pooled(&estimate.name)) {
                self.pools.estimate(estimate, case, &weights);
            }
        }
        findings.bands.iter_mut().for_each(|band| self.pools.set_percentiles(band));
        findings
    }

    /// Returns the first record of each `Case`, in the order of [`Findings::cases`].
    pub(crate) fn into_example_records(self) -> Vec<R> {
        let order = self.case_indices_by_probability();
        let mut records: Vec<Option<R>> = self.cases.into_iter().map(|case| case.first_record).collect();
        order.into_iter().filter_map(|case| records[case].take()).collect()
    }

    /// Returns the case indices, most probable first.
    fn case_indices_by_probability(&self) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.cases.len()).collect();
        order.sort_by(|&a, &b| {
            let (a, b) = (&self.cases[a].case, &self.cases[b].case);
            b.probability.total_cmp(&a.probability).then_with(|| a.label.cmp(&b.label))
        });
        order
    }

    fn initialize(&mut self, first: &R, distributions: &[crate::LatencyDistribution]) {
        self.metric_definitions = first.measures().to_vec();
        self.overall_stats = vec![RunningStats::default(); self.metric_definitions.len()];
        self.series = first.series().iter().map(SeriesAggregator::new).collect();
        for series in &mut self.series {
            series.is_pooled =
                distributions.iter().flat_map(|it| &it.percentiles).any(|(name, _)| *name == series.name);
        }
    }

    fn assert_same_metrics(&self, record: &R) {
        let same_metrics =
            self.metric_definitions.iter().map(|m| &m.name).eq(record.measures().iter().map(|m| &m.name));
        let same_series = self.series.iter().map(|b| &b.name).eq(record.series().iter().map(|s| &s.name));
        assert!(same_metrics && same_series, "every run of one plan has the same metrics and series");
    }

    /// Returns the index in `cases` of the record's `Case`. A new case is added, together with `record`.
    fn find_or_add_case(&mut self, record: R, metric_count: usize) -> usize {
        let known = self.cases.iter().position(|known| known.case.label == record.case().label);
        known.unwrap_or_else(|| {
            let case = record.case().clone();
            self.cases.push(CaseAggregator {
                case,
                replication_count: 0,
                metric_stats: vec![RunningStats::default(); metric_count],
                first_record: self.keeps_case_details.then_some(record),
            });
            self.cases.len() - 1
        })
    }
}

impl SeriesAggregator {
    fn new(series: &Series) -> Self {
        SeriesAggregator {
            name: series.name.clone(),
            unit: series.unit,
            window_s: series.window_s,
            definition: series.definition.clone(),
            is_pooled: false,
            stats_by_window: Vec::new(),
            durations_by_window: Vec::new(),
        }
    }

    fn add(&mut self, series: &Series) {
        if self.unit == Unit::Seconds && !self.is_pooled {
            self.durations_by_window.resize(self.durations_by_window.len().max(series.values.len()), Vec::new());
            let windows = self
                .durations_by_window
                .iter_mut()
                .zip(&series.values)
                .filter(|(times, _)| times.len() < MAX_MEDIAN_SAMPLES);
            windows.for_each(|(times, value)| times.extend(value));
            return;
        }
        if self.stats_by_window.len() < series.values.len() {
            self.stats_by_window.resize(series.values.len(), RunningStats::default());
        }
        add_to_stats(&mut self.stats_by_window, &series.values);
    }

    fn compute_confidence_band(&mut self) -> Band {
        let [mean, low, high] = match self.unit {
            _ if self.is_pooled => {
                let ends = |end: usize| self.stats_by_window.iter().map(|window| Some(window.range()?[end])).collect();
                [Vec::new(), ends(0), ends(1)]
            }
            Unit::Seconds => {
                let windows: Vec<_> =
                    self.durations_by_window.iter_mut().map(|times| median_with_interval(times)).collect();
                [0, 1, 2].map(|part| windows.iter().map(|window| window.map(|parts| parts[part])).collect())
            }
            _ => [0.0, -1.0, 1.0].map(|side| {
                let ends = self.stats_by_window.iter();
                ends.map(|window| Some(window.mean()? + side * window.confidence_half_width().unwrap_or(0.0))).collect()
            }),
        };
        let (name, definition) = (self.name.clone(), self.definition.clone());
        Band { name, unit: self.unit, window_s: self.window_s, definition, mean, low, high }
    }
}

/// Returns `[median, low, high]`, where `low` and `high` bound a distribution-free 95 % confidence interval of the
/// median. The method is from David and Nagaraja, Order Statistics, 7.1, with the normal approximation to the binomial
/// distribution.
fn median_with_interval(values: &mut [f64]) -> Option<[f64; 3]> {
    values.sort_unstable_by(f64::total_cmp);
    let last = values.len().checked_sub(1)?;
    let middle = (values[last / 2] + values[last.div_ceil(2)]) / 2.0;
    let rank_margin = (1.96 * (values.len() as f64).sqrt() / 2.0).ceil() as usize;
    let (low, high) = ((last / 2).saturating_sub(rank_margin), (last.div_ceil(2) + rank_margin).min(last));
    Some([middle, values[low], values[high]])
}

fn add_to_stats(samples: &mut [RunningStats], values: &[Option<f64>]) {
    for (sample, value) in samples.iter_mut().zip(values) {
        if let Some(value) = *value {
            sample.add(value);
        }
    }
}

fn to_estimate((metric, sample): (&Metric, &RunningStats)) -> Estimate {
    Estimate {
        name: metric.name.clone(),
        unit: metric.unit,
        better: metric.better,
        definition: metric.definition.clone(),
        n: sample.n(),
        mean: sample.mean(),
        half_width: sample.confidence_half_width(),
        range: sample.range(),
        unfinished: sample.censored_count(),
    }
}

#[cfg(test)]
mod tests {
    use super::median_with_interval;

    #[test]
    fn median_is_robust_to_one_outlier() {
        let mut times = vec![0.08; 17];
        times.push(15.0);
        assert_eq!(median_with_interval(&mut times), Some([0.08, 0.08, 0.08]));
        assert_eq!(median_with_interval(&mut [3.0, 1.0]), Some([2.0, 1.0, 3.0]));
        let mut many: Vec<f64> = (0..101).map(f64::from).collect();
        assert_eq!(
            median_with_interval(&mut many),
            Some([50.0, 40.0, 60.0]),
            "the ranks between which 95 % of the medians lie"
        );
        assert_eq!(median_with_interval(&mut []), None);
    }
}
