//! Splits a cost metric into the line items of the bill.

use super::metrics::scale_to_total;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use crate::results::numbers::show;
use sim_eks::record::{BillLine, DetailedRecord};
use sim_study::Unit;

/// Splits a cost metric into one `Part` for each line item that `metric` covers. Amounts are in USD.
pub(super) fn diagnose_metric(record: &DetailedRecord, metric: &str, usd: f64) -> Vec<Part> {
    let named = metric.trim_start_matches("cost.").trim_start_matches("month.");
    let is_part = record.bill.iter().any(|line| line.part == named);
    let lines = record.bill.iter().filter(|line| if is_part { line.part == named } else { line.part != "idle" });
    let to_part = |line: &BillLine| {
        let cause = if line.part == "cross_zone" { Cause::CrossZoneTraffic } else { Cause::Price };
        let part =
            Part::new(Stage::Other, cause, Subject::Cluster, line.usd()?, format!("the cost comes from {}", line.what));
        let part = part.with_detail(format!("one run uses {} {}", show(Unit::Count, line.quantity), line.unit));
        Some(if cause == Cause::Price { part.into_ordinary() } else { part })
    };
    scale_to_total(usd, lines.filter_map(to_part).collect())
}
