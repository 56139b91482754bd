//! Applies the negotiated discount and the Savings Plans to bill lines, by their category.
//!
//! A plan is a commitment to an amount in each hour. Its size is its percentage of the mean usage that it can cover, so
//! an hour with less usage leaves some of it unused, and an hour with more pays the On-Demand price for the rest. As in
//! AWS's billing, EC2 Instance Savings Plans apply first. Only Compute Savings Plans cover Fargate.

use super::ROUNDING_TOLERANCE;
use crate::parameters::CostParameters;
use crate::prices::UsagePortion;
use crate::record::BillLine;

pub(super) const ON_DEMAND: &str = "instances.on_demand";
pub(super) const FARGATE: &str = "fargate";

/// The usage in one period of up to an hour, at On-Demand prices.
#[derive(Clone, Copy)]
pub(super) struct HourlyUsage {
    pub hours: f64,
    pub instances_usd: f64,
    pub fargate_usd: f64,
}

/// The discounts of one bill.
#[derive(Default)]
pub(super) struct Discounts {
    negotiated: f64,
    plans: Vec<Commitment>,
}

struct Commitment {
    name: &'static str,
    /// Its size, as a fraction of the mean usage.
    share: f64,
    /// The fraction of it that is used.
    utilization: f64,
    instance_saving: f64,
    fargate_saving: Option<f64>,
}

impl Discounts {
    pub fn new(cost: &CostParameters, usage: &[HourlyUsage]) -> Discounts {
        let mut plans = Vec::new();
        for portion @ UsagePortion { plan, share, saving } in cost.covered() {
            let Some(name) = plan else { continue };
            let fargate_saving = portion.fargate_saving();
            plans.push(Commitment { name, share, utilization: 1.0, instance_saving: saving, fargate_saving });
        }
        let share_of = |is_compute: bool| -> f64 {
            plans.iter().filter(|it| it.fargate_saving.is_some() == is_compute).map(|it| it.share).sum()
        };
        let [of_instance_plans, of_compute_plans] = utilizations([share_of(false), share_of(true)], usage);
        for plan in &mut plans {
            plan.utilization = if plan.fargate_saving.is_some() { of_compute_plans } else { of_instance_plans };
        }
        Discounts { negotiated: cost.discount, plans }
    }

    /// Splits a line at the list price into the lines that are billed: what each plan covers and leaves unused, and the
    /// rest.
    pub fn apply(&self, mut line: BillLine) -> Vec<BillLine> {
        if ![ON_DEMAND, FARGATE].contains(&line.part.as_str()) {
            return vec![line];
        }
        if self.negotiated > 0.0 {
            line.source.push_str(&format!(", less cost.discount ({:.1} %)", self.negotiated * 100.0));
            line.usd_per_unit = line.usd_per_unit.map(|usd| usd * (1.0 - self.negotiated));
        }
        let (mut lines, mut uncovered) = (Vec::new(), 1.0);
        for plan in &self.plans {
            let Some(saving) = (if line.part == FARGATE { plan.fargate_saving } else { Some(plan.instance_saving) })
            else {
                continue;
            };
            for (fraction, remark) in [(plan.utilization, ""), (1.0 - plan.utilization, ", unused in quiet hours")] {
                lines.push(BillLine {
                    what: format!("{}, {}{remark}", line.what, plan.name),
                    quantity: line.quantity * plan.share * fraction,
                    usd_per_unit: line.usd_per_unit.map(|usd| usd * (1.0 - saving)),
                    source: format!("{}, less the {:.1} % Savings Plan discount", line.source, saving * 100.0),
                    ..line.clone()
                });
            }
            uncovered -= plan.share * plan.utilization;
        }
        line.quantity *= uncovered.max(0.0);
        lines.push(line);
        lines
    }
}

/// Returns the fractions of the instance plans and of the compute plans that are used, given their sizes.
fn utilizations([instance_share, compute_share]: [f64; 2], usage: &[HourlyUsage]) -> [f64; 2] {
    let total = |of: fn(&HourlyUsage) -> f64| usage.iter().map(of).sum::<f64>();
    let hours = total(|it| it.hours);
    let instance_commitment = instance_share * total(|it| it.instances_usd);
    let compute_commitment = compute_share * total(|it| it.instances_usd + it.fargate_usd);
    let (mut instance_used, mut compute_used) = (0.0, 0.0);
    for period in usage.iter().filter(|it| it.hours > 0.0) {
        let by_instance_plans = period.instances_usd.min(instance_commitment * period.hours / hours);
        let rest = period.instances_usd - by_instance_plans + period.fargate_usd;
        instance_used += by_instance_plans;
        compute_used += rest.min(compute_commitment * period.hours / hours);
    }
    // Rounding must not leave a constant usage with an unused sliver.
    let utilization =
        |used: f64, committed: f64| if used < committed * (1.0 - ROUNDING_TOLERANCE) { used / committed } else { 1.0 };
    [utilization(instance_used, instance_commitment), utilization(compute_used, compute_commitment)]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hours(usage: &[(f64, f64)]) -> Vec<HourlyUsage> {
        usage
            .iter()
            .map(|&(instances_usd, fargate_usd)| HourlyUsage { hours: 1.0, instances_usd, fargate_usd })
            .collect()
    }

    #[test]
    fn commitment_at_the_mean_is_partly_unused_in_a_quiet_hour() {
        // The commitment is 4 an hour, of which the first hour uses 2.
        assert_eq!(utilizations([0.0, 1.0], &hours(&[(2.0, 0.0), (6.0, 0.0)])), [1.0, 0.75]);
        assert_eq!(utilizations([0.0, 0.5], &hours(&[(2.0, 0.0), (6.0, 0.0)])), [1.0, 1.0]);
    }

    #[test]
    fn only_a_compute_plan_moves_between_instances_and_fargate() {
        let usage = hours(&[(4.0, 0.0), (0.0, 4.0)]);
        assert_eq!(utilizations([0.0, 1.0], &usage), [1.0, 1.0]);
        assert_eq!(utilizations([1.0, 0.0], &usage), [0.5, 1.0]);
    }
}
