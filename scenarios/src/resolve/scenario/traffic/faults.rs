//! Reads the faults that affect only application traffic: load balancer faults and `deployment.impair`.

use super::values::{read_percent_fraction, read_with_parser, reject};
use crate::resolve::scenario::steps;
use crate::tables::fields::{Errors, Fields};
use sim_eks::plan::PlannedWorkload;
use sim_eks::plan::traffic::TrafficFault;

pub(crate) fn read(fields: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) -> Option<TrafficFault> {
    match fields.kind {
        "load_balancer.controller_down" => Some(TrafficFault::ControllerDown),
        "load_balancer.checks_fail" => read_percent_fraction(fields, "share", errors).map(TrafficFault::ChecksFail),
        _ => read_impairment(fields, deployments, errors),
    }
}

fn read_impairment(fields: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) -> Option<TrafficFault> {
    if !fields.has("slowdown") && !fields.has("errors") {
        reject(fields, "slowdown", "missing required key; set slowdown, errors or both", errors);
    }
    let factor = |text: &str| text.trim_end_matches('x').parse().ok().filter(|factor| (1.0..=1000.0).contains(factor));
    let slowdown = read_with_parser(fields, "slowdown", "a multiplier from 1x to 1000x", factor, errors);
    let (failing, deployment) = (
        read_percent_fraction(fields, "errors", errors),
        steps::resolve_target_deployment(fields, deployments, errors),
    );
    Some(TrafficFault::Impairment { deployment: deployment?, slowdown: slowdown?, errors: failing? })
}
