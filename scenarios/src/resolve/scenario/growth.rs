//! Applies the key `growth`.

use super::traffic::values::reject;
use crate::resolve::growth::{GROWN_PODS_MAX, GrowingWorkloads, parse_factor};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;

pub(super) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let Some(text) = file.text("growth") else { return };
    let factor = match parse_factor(text) {
        Ok(factor) if errors.is_empty() => factor,
        Ok(_) => return,
        Err(expected) => return reject(file, "growth", format!("{expected}, found {}", quoted(text)), errors),
    };
    let workloads = GrowingWorkloads::of(model);
    let pods: u64 = workloads.replicas(model, factor).into_iter().map(u64::from).sum();
    if pods > GROWN_PODS_MAX {
        return reject(file, "growth", format!("gives {pods} pods, but the limit is {GROWN_PODS_MAX}"), errors);
    }
    match file.flag("grows_in_warm_up") {
        Some(true) => workloads.grow_in_warm_up(model, factor),
        _ => workloads.grow(model, factor),
    }
    if model.has_traffic() {
        super::traffic::check_simulator_limits(file, model, errors);
    }
}
