//! Savings Plans: their coverage of On-Demand usage, and their discounts.

use crate::parameters::CostParameters;
use crate::quantity::counted;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The Savings Plan types, as (name in the input, display name).
const SAVINGS_PLAN_TYPES: [(&str, &str); 4] = [
    ("compute-1y", "1-year Compute Savings Plan"),
    ("compute-3y", "3-year Compute Savings Plan"),
    ("instance-1y", "1-year EC2 Instance Savings Plan"),
    ("instance-3y", "3-year EC2 Instance Savings Plan"),
];
const NO_PLANS_KEYWORD: &str = "none";

/// The Savings Plan coverage of On-Demand usage, such as `compute-1y 60%, instance-3y 20%`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SavingsPlans {
    /// The percentage of On-Demand usage that each plan covers.
    percent: [f64; SAVINGS_PLAN_TYPES.len()],
}

/// A portion of the On-Demand usage and its discount.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct UsagePortion {
    /// The plan's display name; `None` for uncovered usage.
    pub plan: Option<&'static str>,
    /// The portion's size, as a fraction of all On-Demand usage.
    pub share: f64,
    /// The discount, as a fraction of the On-Demand price.
    pub saving: f64,
}

/// The discounts on Fargate of the first two plan types, without an upfront payment. The values are assumed: they are
/// those of us-east-1 in <https://aws.amazon.com/savingsplans/compute-pricing/>, and other Regions differ.
const FARGATE_SAVINGS: [f64; 2] = [0.20, 0.45];

impl UsagePortion {
    /// Returns the plan's discount on Fargate, if it covers that.
    pub(crate) fn fargate_saving(&self) -> Option<f64> {
        FARGATE_SAVINGS.get(SAVINGS_PLAN_TYPES.iter().position(|(_, name)| Some(*name) == self.plan)?).copied()
    }
}

impl CostParameters {
    /// Splits the On-Demand usage into portions with different discounts. Returns one portion for each Savings Plan,
    /// followed by the usage that no plan covers. Empty portions are skipped.
    pub(crate) fn covered(&self) -> impl Iterator<Item = UsagePortion> {
        let savings = [self.compute_plan_1y, self.compute_plan_3y, self.instance_plan_1y, self.instance_plan_3y];
        let shares = self.savings_plans.percent.map(|percent| percent / 100.0);
        let uncovered = UsagePortion { plan: None, share: (1.0 - shares.iter().sum::<f64>()).max(0.0), saving: 0.0 };
        let plans = SAVINGS_PLAN_TYPES.into_iter().zip(shares.into_iter().zip(savings));
        let plans = plans.map(|((_, plan), (share, saving))| UsagePortion { plan: Some(plan), share, saving });
        plans.chain([uncovered]).filter(|covered| covered.share > 0.0)
    }
}

impl FromStr for SavingsPlans {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let names = SAVINGS_PLAN_TYPES.map(|(name, _)| name).join(", ");
        let syntax_error =
            || format!("none, or percentages of the On-Demand instances such as `compute-1y 60%` (plans: {names})");
        let mut plans = SavingsPlans::default();
        if text.trim() == NO_PLANS_KEYWORD {
            return Ok(plans);
        }
        for part in text.split(',') {
            let (name, coverage) = part.trim().split_once([' ', '=']).ok_or_else(syntax_error)?;
            let index = SAVINGS_PLAN_TYPES.iter().position(|(known, _)| *known == name).ok_or_else(syntax_error)?;
            let percent = parse_percent(coverage.trim()).ok_or_else(syntax_error)?;
            if plans.percent[index] > 0.0 {
                return Err(format!("each plan only once ({name} appears twice)"));
            }
            plans.percent[index] = percent;
        }
        let count = text.split(',').count();
        match plans.percent.iter().sum::<f64>() {
            sum if sum > 100.0 + 1e-9 => {
                Err(format!("at most 100 % in total ({} cover {sum} %)", counted(count, "plan")))
            }
            _ => Ok(plans),
        }
    }
}

/// Parses `60%` or `0.6` into a percentage.
fn parse_percent(text: &str) -> Option<f64> {
    let percent = match text.strip_suffix('%') {
        Some(percent) => percent.trim().parse().ok()?,
        None => text.parse::<f64>().ok()? * 100.0,
    };
    (0.0..=100.0).contains(&percent).then_some(percent)
}

impl TryFrom<String> for SavingsPlans {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<SavingsPlans> for String {
    fn from(plans: SavingsPlans) -> String {
        plans.to_string()
    }
}

impl fmt::Display for SavingsPlans {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shares = SAVINGS_PLAN_TYPES.iter().zip(self.percent).filter(|(_, percent)| *percent > 0.0);
        let shares: Vec<String> = shares.map(|((name, _), percent)| format!("{name} {percent}%")).collect();
        f.write_str(if shares.is_empty() { NO_PLANS_KEYWORD.to_owned() } else { shares.join(", ") }.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    #[test]
    fn usage_not_covered_by_savings_plans_gets_no_discount() {
        let mut cost = Parameters::default().cost;
        assert_eq!(cost.covered().collect::<Vec<_>>(), [UsagePortion { plan: None, share: 1.0, saving: 0.0 }]);
        cost.savings_plans = "compute-1y 60%, instance-3y=0.25".parse().expect("two plans");
        let shares: Vec<(f64, f64)> = cost.covered().map(|covered| (covered.share, covered.saving)).collect();
        assert_eq!(shares, [(0.6, 0.27), (0.25, 0.55), (0.15000000000000002, 0.0)]);
        assert_eq!(cost.savings_plans.to_string(), "compute-1y 60%, instance-3y 25%");
    }

    #[test]
    fn invalid_savings_plans_fail_to_parse() {
        for invalid in ["", "60%", "compute 60%", "compute-1y 101%", "compute-1y 60%, compute-3y 50%", "compute-1y -1%"]
        {
            assert!(invalid.parse::<SavingsPlans>().is_err(), "{invalid}");
        }
    }
}
