//! Formats the cost of a run and its breakdown.

use super::{Answer, Entry};
use crate::results::numbers::{MISSING_VALUE, format_with_decimals, show, show_estimate};
use crate::results::short_answer::{Topic, format_names};
use crate::results::{Cell, RunResults, summary};
use sim_eks::Plan;
use sim_eks::plan::Support;
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;
use sim_study::{Estimate, Findings, Unit};

/// The maximum number of cost items that the summary names.
const LISTED_ITEMS_MAX: usize = 3;
/// The amount in dollars at and above which the summary omits cents.
const OMIT_CENTS_THRESHOLD_USD: f64 = 10.0;
/// One cent, in US dollars.
const CENT: f64 = 0.01;

/// Returns the display name of a cost item, or its raw name if it is unknown.
pub fn cost_item_heading(part: &str) -> String {
    sim_eks::measures::heading(&format!("cost.{part}")).unwrap_or_else(|| part.to_owned())
}

/// Describes the monthly cost, with the billing date and the largest cost items. The text also names items without a
/// known price, and gives the cost of the run's faults and changes. Returns `None` if the model reports no cost.
pub fn describe_monthly_cost(results: &RunResults) -> Option<String> {
    let findings = &results.findings;
    let total = summary::find_estimate(&findings.total, "cost.month.total")?;
    let mut parts: Vec<(&str, &Estimate)> = monthly_cost_items(findings).filter(|(part, _)| *part != "idle").collect();
    if parts.iter().all(|(_, month)| month.mean.is_none()) {
        return None; // no item has a monthly cost, because the cluster was created during the run
    }
    let unpriced: Vec<String> =
        parts.iter().filter(|(_, month)| month.mean.is_none()).map(|(part, _)| cost_item_heading(part)).collect();
    parts.retain(|(_, month)| month.mean.is_some_and(|usd| usd > 0.0));
    parts.compact_sort_by(|a, b| b.1.mean.unwrap_or(0.0).total_cmp(&a.1.mean.unwrap_or(0.0)));
    let usd = |estimate: &Estimate| estimate.mean.map_or_else(|| MISSING_VALUE.to_owned(), format_usd);
    let named: Vec<String> = parts
        .iter()
        .take(LISTED_ITEMS_MAX)
        .map(|(part, month)| format!("{} {}", cost_item_heading(part), usd(month)))
        .collect();
    let idle = summary::find_estimate(&findings.total, "cost.month.idle")
        .filter(|idle| idle.mean.is_some_and(|usd| usd > 0.0));
    let idle = idle.map_or_else(String::new, |idle| format!(", including idle {}", usd(idle)));
    let sum = match (total.mean, unpriced.is_empty()) {
        (Some(_), _) => format_cost_estimate(total),
        (None, true) => return None,
        (None, false) => format!("no known price for {}", unpriced.join(", ")),
    };
    let breakdown = if named.is_empty() { String::new() } else { format!(" ({}{idle})", named.join(", ")) };
    let incident = describe_incident_cost(findings).unwrap_or_default();
    Some(format!("Monthly cost {}: {sum}{breakdown}.{incident}", describe_billing_date_and_support(&results.plan)))
}

impl Answer {
    /// Says what the cluster costs, for a study whose table does not.
    pub fn add_price(&mut self, spec: Spec<'_>, usd_a_month: f64) {
        self.add(Entry::context(Topic::Tested, describe_price(spec, usd_a_month)));
    }
}

pub(super) fn describe_price(spec: Spec<'_>, usd_a_month: f64) -> String {
    let names = Vec::from_iter(spec.objects().dependencies.iter().map(|it| &it.name));
    let without = if names.is_empty() { String::new() } else { format!(", without {}", format_names(&names)) };
    format!("The cluster costs {} a month{without}", Cell::usd(usd_a_month).text)
}

/// Describes the billing date, and whether the Kubernetes version is in standard or extended support on that date. EKS
/// charges more for extended support.
fn describe_billing_date_and_support(plan: &Plan) -> String {
    let (version, day) = (plan.cluster.version, plan.parameters.cost.date);
    let support = if Support::of(version, day).is_extended() { "extended" } else { "standard" };
    format!("on {day}, with {}.{} in {support} support", version.major, version.minor)
}

/// Describes the cost that the run's faults and changes add or save, if it is at least a cent.
fn describe_incident_cost(findings: &Findings) -> Option<String> {
    let mean = |name| summary::find_estimate(&findings.total, name)?.mean;
    let usd = mean("cost.incident")? - mean("cost.incident.saved").unwrap_or(0.0);
    let usd = Some(usd).filter(|usd| usd.abs() >= CENT)?;
    let less = if usd < 0.0 { " less" } else { " more" };
    Some(format!(" With its faults and changes, the run costs {} USD{less}.", format_usd(usd.abs())))
}

/// Formats dollars, with cents only for small amounts.
fn format_usd(usd: f64) -> String {
    format_with_decimals(usd, if usd < OMIT_CENTS_THRESHOLD_USD { 2 } else { 0 })
}

/// Formats a cost. The confidence interval is shown only if it is at least one cent wide.
pub fn format_cost_estimate(estimate: &Estimate) -> String {
    match (estimate.mean, estimate.half_width) {
        (Some(mean), Some(half)) if half < CENT / 2.0 => show(Unit::Usd, mean),
        _ => show_estimate(estimate),
    }
}

/// Returns the cost items, each with its monthly cost.
pub fn monthly_cost_items(findings: &Findings) -> impl Iterator<Item = (&str, &Estimate)> {
    let is_monthly_item =
        |estimate: &&Estimate| estimate.name.strip_prefix("cost.month.").is_some_and(|part| part != "total");
    let months = findings.total.iter().filter(is_monthly_item);
    months.map(|estimate| (estimate.name.trim_start_matches("cost.month."), estimate))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_study::Better;

    fn cost_estimate(mean: f64, half_width: f64) -> Estimate {
        Estimate {
            name: "cost.month.total".into(),
            unit: Unit::Usd,
            better: Better::Down,
            definition: String::new(),
            n: 8,
            mean: Some(mean),
            half_width: Some(half_width),
            range: None,
            unfinished: 0,
        }
    }

    #[test]
    fn cents_are_shown_for_small_costs_and_intervals_for_varying_costs() {
        assert_eq!((format_usd(1234.5), format_usd(9.03)), ("1,234".to_owned(), "9.03".to_owned()));
        assert_eq!(format_cost_estimate(&cost_estimate(438.0, 0.0)), "438.00 USD");
        assert_eq!(format_cost_estimate(&cost_estimate(0.305, 0.001)), "0.30 USD");
        assert_eq!(format_cost_estimate(&cost_estimate(1063.2, 1.1)), "1,063 USD ±1");
    }
}
