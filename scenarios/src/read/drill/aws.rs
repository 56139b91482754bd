//! Reads transitions from the output of the AWS CLI: scaling activities, RDS events, zonal shifts and FIS experiments.

use super::Observations;
use super::fields::Fields;
use crate::text::problem::InputError;
use sim_eks::recorder::Transition::{DatabaseFailedOver, InstanceLaunched, ZonalShiftStarted};

/// Reads an AWS CLI response, or one item that `--query` extracted from it. Returns whether the format was recognized.
pub(super) fn read(object: Fields<'_>, observations: &mut Observations) -> Result<bool, InputError> {
    let has = |field: &str| object.at(field).is_some();
    if has("Activities") {
        observations.covered.insert(InstanceLaunched);
        object.items("Activities").into_iter().try_for_each(|activity| read_activity(activity, observations))?;
    } else if has("ActivityId") || has("Description") && has("StartTime") {
        read_activity(object, observations)?;
    } else if has("Events") {
        observations.covered.insert(DatabaseFailedOver);
        object.items("Events").into_iter().try_for_each(|event| read_database_event(event, observations))?;
    } else if has("SourceIdentifier") {
        read_database_event(object, observations)?;
    } else if has("awayFrom") {
        observations.covered.insert(ZonalShiftStarted);
        observations.add(ZonalShiftStarted, object.time(&["startTime"])?, "");
    } else if has("experiment.actions") || has("experimentTemplateId") {
        read_experiment(object.at("experiment").unwrap_or(object), observations)?;
    } else {
        return Ok(false);
    }
    Ok(true)
}

fn read_activity(activity: Fields<'_>, observations: &mut Observations) -> Result<(), InputError> {
    observations.covered.insert(InstanceLaunched);
    let start = activity.time(&["StartTime"])?;
    observations.extend_end_time(start);
    // A launch that failed has a status reason in place of the instance ID.
    let description = Vec::from_iter(activity.text("Description").unwrap_or_default().split_whitespace()).join(" ");
    if let Some(instance) = description.strip_prefix("Launching a new EC2 instance")
        && !instance.contains("Status Reason")
        && !matches!(activity.text("StatusCode"), Some("Failed" | "Cancelled"))
    {
        observations.add(InstanceLaunched, start, instance.trim_start_matches([':', ' ']));
    }
    Ok(())
}

/// Reads an RDS event. An instance reports `Multi-AZ instance failover completed`, and a cluster reports
/// `Completed failover to DB instance`.
fn read_database_event(event: Fields<'_>, observations: &mut Observations) -> Result<(), InputError> {
    observations.covered.insert(DatabaseFailedOver);
    let (at, message) = (event.time(&["Date"])?, event.text("Message").unwrap_or_default().to_lowercase());
    observations.extend_end_time(at);
    if message.contains("failover") && message.contains("completed") {
        observations.add(DatabaseFailedOver, at, event.text("SourceIdentifier").unwrap_or_default());
    }
    Ok(())
}

fn read_experiment(experiment: Fields<'_>, observations: &mut Observations) -> Result<(), InputError> {
    for action in experiment.items("actions") {
        if action.text("actionId") != Some("aws:fis:wait") {
            let start = action.time(&["startTime"])?;
            observations.fault_s = observations.fault_s.into_iter().chain(start).reduce(f64::min);
        }
    }
    observations.extend_end_time(experiment.time(&["endTime"])?);
    Ok(())
}
