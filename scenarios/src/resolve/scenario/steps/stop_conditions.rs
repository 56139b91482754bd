//! Reads stop conditions: alarms that end a scenario's faults early, as in AWS Fault Injection Service.

use super::targets::read_positive_fraction;
use crate::resolve::scenario::traffic::values::{HOUR, MONTH, SECOND, read_duration_in_range, reject};
use crate::tables::fields::{Errors, Fields};
use sim_eks::plan::{StopCondition, StopMetric};

/// Reads the stop conditions.
pub(crate) fn resolve(file: &Fields, errors: &mut Errors) -> Vec<StopCondition> {
    let has_traffic = file.is_invalid("traffic") || file.tables("traffic").is_some_and(|sources| !sources.is_empty());
    let tables = file.tables("stop_conditions").into_iter().flatten();
    tables.filter_map(|fields| read(fields, has_traffic, errors)).collect()
}

fn read(fields: &Fields, has_traffic: bool, errors: &mut Errors) -> Option<StopCondition> {
    let below = read_positive_fraction(fields, "below", errors);
    let period = read_duration_in_range(fields, "period", SECOND..=HOUR, errors);
    let sustained_for = read_duration_in_range(fields, "for", SECOND..=MONTH, errors);
    let is_request_metric = fields.text("measure")? == "traffic.availability";
    if is_request_metric && !has_traffic {
        reject(fields, "measure", "the scenario has no traffic; add traffic or use workload.availability", errors);
    }
    let metric = if is_request_metric { StopMetric::Requests } else { StopMetric::Replicas };
    Some(StopCondition { metric, below: below?, period: period?, lasting: sustained_for? })
}
