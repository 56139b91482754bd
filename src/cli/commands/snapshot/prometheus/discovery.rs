//! Discovery queries, which run before the queries whose results are saved. They find out whether a metric has data,
//! how often it is scraped, and how many clusters report it.

use super::query::{EvaluationMode, Query};
use super::selector::Selector;
use super::time_grid::SeriesTable;
use crate::cli::exit::Failure;
use crate::cli::shell;
use std::collections::BTreeSet;

/// The step of a discovery query, in seconds.
pub const STEP_S: i64 = 600;
/// The labels that metric stores commonly use to distinguish clusters.
const CLUSTER_LABELS: [&str; 8] = [
    "cluster",
    "cluster_name",
    "cluster_id",
    "k8s_cluster",
    "k8s_cluster_name",
    "kubernetes_cluster",
    "eks_cluster",
    "alpha_eksctl_io_cluster_name",
];
const MAX_LISTED_CLUSTERS: usize = 10;

/// Builds a query that counts the samples of each series in each step, and returns the highest count in each cluster.
pub fn sample_count_query(source: &str, title: &str, series: String) -> Query {
    let text = format!("max by ({}) (count_over_time({series}[{STEP_S}s]))", CLUSTER_LABELS.join(", "));
    discovery_query(source, title, (text, series))
}

/// Builds a discovery query from its PromQL text and its series selector. The snapshot does not save the values that it
/// returns.
pub fn discovery_query(source: &str, title: &str, (text, series_selector): (String, String)) -> Query {
    Query {
        source: source.to_owned(),
        metric: "survey".to_owned(),
        title: title.to_owned(),
        series_selector,
        promql_template: text,
        evaluation: EvaluationMode::TimeSeries,
        key_fields: &[],
        rate_range: STEP_S,
        seconds_per_unit: None,
    }
}

/// Estimates the scrape interval in seconds from `table`, the result of [`sample_count_query`]. The estimate is the
/// step divided by the median sample count. Returns `None` if the table has no data.
pub fn estimate_scrape_interval(table: &SeriesTable) -> Option<i64> {
    let mut counts: Vec<f32> = table.rows.values().flatten().copied().filter(|count| *count >= 1.0).collect();
    counts.sort_by(f32::total_cmp);
    counts.get(counts.len() / 2).map(|count| (STEP_S as f32 / count).ceil() as i64)
}

/// Fails if several clusters report a metric at the same time. A cluster label is not checked if `--selector` already
/// filters on that label.
pub fn check_single_cluster(table: &SeriesTable, points: usize, selector: &Selector) -> Result<(), Failure> {
    let points_with_data = table.sum_per_point(points).iter().flatten().count();
    for label in CLUSTER_LABELS.into_iter().filter(|label| !selector.filters_on_label(label)) {
        let values_at = |point: usize| -> BTreeSet<&str> {
            let present = table.rows.iter().filter(|(_, row)| !row[point].is_nan());
            present.map(|(labels, _)| labels.get(label).map_or("", String::as_str)).collect()
        };
        let mixed: Vec<_> = (0..points).map(values_at).filter(|values| values.len() > 1).collect();
        // Tolerate a brief overlap. When a cluster is relabeled, both the old and the new label value appear for a
        // short time.
        if mixed.len() > 2 || mixed.len() * 2 > points_with_data {
            let values: BTreeSet<&str> = mixed.into_iter().flatten().collect();
            let quoted: Vec<String> =
                values.iter().take(MAX_LISTED_CLUSTERS).map(|value| format!("{value:?}")).collect();
            let example = format!("{label}={}", quoted.last().map_or("", String::as_str));
            return Err(Failure::Usage(format!(
                "the server has metrics of {} clusters, which would be added up. The label {label} has the values {}. \
                 Choose one, for example with {}",
                values.len(),
                quoted.join(", "),
                shell::join_quoted(["--selector", &example])
            )));
        }
    }
    Ok(())
}
