//! Reads stop conditions, which end a scenario's faults early.

use super::targets::fraction_at;
use crate::scenario::fields::{Errors, Fields};
use crate::scenario::traffic::values::{HOUR, MONTH, SECOND, reject, time};
use sim_eks::plan::{StopCondition, StopMetric};

/// Reads the stop conditions.
pub(crate) fn resolve(file: &Fields, errors: &mut Errors) -> Vec<StopCondition> {
    let has_traffic = file.is_invalid("traffic") || file.tables("traffic").is_some_and(|sources| !sources.is_empty());
    let tables = file.tables("stop_conditions").into_iter().flatten();
    tables.filter_map(|fields| read(fields, has_traffic, errors)).collect()
}

fn read(fields: &Fields, has_traffic: bool, errors: &mut Errors) -> Option<StopCondition> {
    let below = fraction_at(fields, "below", errors);
    let period = time(fields, "period", SECOND..=HOUR, errors);
    let lasting = time(fields, "for", SECOND..=MONTH, errors);
    let is_request_metric = fields.text("measure")? == "traffic.availability";
    if is_request_metric && !has_traffic {
        reject(fields, "measure", "the scenario has no traffic; add traffic or use workload.availability", errors);
    }
    let metric = if is_request_metric { StopMetric::Requests } else { StopMetric::Replicas };
    Some(StopCondition { metric, below: below?, period: period?, lasting: lasting? })
}
