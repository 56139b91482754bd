//! EC2 instance prices by Region. The embedded tables are sorted by name, so a lookup parses only one or two lines.

use super::{InstanceType, instance_type};
use sim_eks::objects::DiagnosticKind;
use sim_eks::plan::{NodeGroup, Offering};
use sim_eks::platform::SpotFrequency;
use sim_eks::quantity::Price;
use sim_kernel::SortedMap;
use std::cmp::Ordering;

/// On-Demand prices. The header lists the sources and describes the format.
const ON_DEMAND_TABLE: &str = include_str!("prices.txt");
/// Spot savings over the On-Demand price, and how often instances are interrupted. The header names the source.
const SPOT_SAVINGS_TABLE: &str = include_str!("spot.txt");
/// The prefix of the header line that names each column's Region.
const REGION_HEADER_PREFIX: &str = "#region,";

/// An hourly On-Demand price in a Region: Linux, shared tenancy, USD.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum OnDemand {
    /// The price from the Region's price list.
    Listed(f64),
    /// An estimate for an instance type that is newer than the price list. The type's us-east-1 price is multiplied by
    /// the ratio between this Region's prices and us-east-1 prices for similar types. The type may not be available in
    /// the Region.
    Scaled(f64),
    /// No price, because the Region's price list does not include the instance type.
    NotSold,
}

/// Returns the price of an instance type in a Region, or `None` if the Region or the us-east-1 price is unknown.
pub(crate) fn on_demand(instance: &InstanceType, region: &str) -> Option<OnDemand> {
    let column = region_column(ON_DEMAND_TABLE, region)?;
    let (family, _) = instance.name.split_once('.')?;
    let (type_entry, family) = (find_row(ON_DEMAND_TABLE, instance.name), find_row(ON_DEMAND_TABLE, family));
    let is_listed = type_entry.or(family).is_some_and(|line| cell(line, 0) == Some("l"));
    let type_entry = type_entry.and_then(|line| cell(line, column)).map(|price| price.parse().ok());
    match type_entry.or_else(|| family.map(|line| estimate_from_family(instance, line, column))) {
        Some(Some(usd)) if is_listed => Some(OnDemand::Listed(usd)),
        Some(Some(usd)) => Some(OnDemand::Scaled(usd)),
        Some(None) if is_listed => Some(OnDemand::NotSold),
        _ => estimate_from_category(instance, column).map(OnDemand::Scaled),
    }
}

/// Returns a type's Spot price in a Region as a fraction of its On-Demand price, or `None` if it is unknown.
pub(crate) fn spot_share(name: &str, region: &str) -> Option<f64> {
    let at = 2 * (region_column(SPOT_SAVINGS_TABLE, region)? - 1);
    let saving: f64 = cell(find_row(SPOT_SAVINGS_TABLE, name)?, 0)?.get(at..at + 2)?.parse().ok()?;
    Some((100.0 - saving) / 100.0)
}

/// Returns how often a type's Spot Instances are interrupted in a Region.
pub fn spot_frequency(name: &str, region: &str) -> SpotFrequency {
    let range = || {
        let at = region_column(SPOT_SAVINGS_TABLE, region)? - 1;
        cell(find_row(SPOT_SAVINGS_TABLE, name)?, 1)?.get(at..=at)?.parse().ok()
    };
    SpotFrequency::of_range(range())
}

/// The instance types whose price needs a note in the report: those that the Region does not sell, and those whose
/// price is estimated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PricingNotes {
    unavailable_types: Vec<String>,
    types_with_estimated_price: Vec<String>,
}

/// Sets the price of every instance type in `groups` to its price in `region`. Types that the Region does not sell are
/// removed from NodePools, because Karpenter queries EC2 for the available types.
pub(crate) fn price(groups: &mut [NodeGroup], region: &str) -> PricingNotes {
    let mut notes = PricingNotes::default();
    let mut prices = SortedMap::new(); // a cache: many NodePools allow the same types
    for group in groups {
        let mut on_demand_prices = Vec::new();
        for offering in &mut group.offerings {
            let name = offering.instance_type.clone();
            let prices = prices.entry(name).or_insert_with_key(|name| RegionalPrices::look_up(name, region));
            prices.apply_to(offering, region);
            on_demand_prices.push(prices.on_demand);
        }
        let is_sold = |on_demand: &Option<OnDemand>| *on_demand != Some(OnDemand::NotSold);
        if group.pool.is_some() && on_demand_prices.iter().any(is_sold) {
            let mut each = on_demand_prices.iter();
            group.offerings.retain(|_| each.next().is_some_and(is_sold));
            on_demand_prices.retain(is_sold);
        }
        for (offering, on_demand) in group.offerings.iter().zip(on_demand_prices) {
            let list = match on_demand {
                Some(OnDemand::NotSold) => &mut notes.unavailable_types,
                Some(OnDemand::Scaled(_)) if group.pool.is_none() => &mut notes.types_with_estimated_price,
                _ => continue,
            };
            if !list.contains(&offering.instance_type) {
                list.push(offering.instance_type.clone());
            }
        }
    }
    notes
}

impl PricingNotes {
    pub(crate) fn diagnostics(&self, region: &str) -> Vec<(DiagnosticKind, String)> {
        let mut notes = Vec::new();
        if !self.unavailable_types.is_empty() {
            let text = format!(
                "{region} does not offer {} according to the AWS price list of November 2025, so EC2 would reject the launch; the price is an estimate",
                self.unavailable_types.join(", ")
            );
            notes.push((DiagnosticKind::RejectedSetting, text));
        }
        if !self.types_with_estimated_price.is_empty() {
            let text = format!(
                "{}: not in the price list of {region} yet, so the price is estimated from similar types and availability there is unknown",
                self.types_with_estimated_price.join(", ")
            );
            notes.push((DiagnosticKind::AppliedDefault, text));
        }
        notes
    }
}

/// The prices of an instance type in one Region.
struct RegionalPrices {
    us_east_1_usd_per_hour: Option<f64>,
    on_demand: Option<OnDemand>,
    spot_price_fraction: Option<f64>,
}

impl RegionalPrices {
    fn look_up(name: &str, region: &str) -> Self {
        let instance = instance_type(name);
        RegionalPrices {
            us_east_1_usd_per_hour: instance.and_then(|instance| instance.usd_per_hour_us_east_1),
            on_demand: instance.and_then(|instance| on_demand(instance, region)),
            spot_price_fraction: spot_share(name, region),
        }
    }

    fn apply_to(&self, offering: &mut Offering, region: &str) {
        let regional = match self.on_demand {
            Some(OnDemand::Listed(usd) | OnDemand::Scaled(usd)) if region != Price::REFERENCE => Some(usd),
            _ => None,
        };
        offering.usd_per_hour =
            Price::of_regions(&[(Price::REFERENCE, self.us_east_1_usd_per_hour), (region, regional)]);
        offering.spot_share = self.spot_price_fraction.filter(|_| offering.spot);
    }
}

/// Estimates an instance type's Regional price from the Regional price of its family. The price ratios between the
/// sizes of a family are assumed to be the same as in us-east-1.
fn estimate_from_family(instance: &InstanceType, family: &str, column: usize) -> Option<f64> {
    let price = |column: usize| cell(family, column)?.parse::<f64>().ok();
    Some(round_price(instance.usd_per_hour_us_east_1? * price(column)? / price(1)?))
}

/// Estimates the Regional price of an instance type that is not in the price list. The type's us-east-1 price is
/// multiplied by a factor for the Region and the instance category, such as compute-optimized.
fn estimate_from_category(instance: &InstanceType, column: usize) -> Option<f64> {
    let letter = instance.name.chars().next().filter(|letter| "cmrtgi".contains(*letter)).unwrap_or('m');
    let arm = if instance.arm == Some(true) && !"gi".contains(letter) { "a" } else { "" };
    let ratio: f64 = cell(find_row(ON_DEMAND_TABLE, &format!("~{letter}{arm}"))?, column)?.parse().ok()?;
    Some(round_price(instance.usd_per_hour_us_east_1? * ratio))
}

/// Rounds to five decimals, the precision of AWS prices.
fn round_price(usd: f64) -> f64 {
    (usd * 1e5).round() / 1e5
}

/// Returns a Region's column in a table, counting from 1.
fn region_column(table: &str, region: &str) -> Option<usize> {
    let regions = table.lines().find(|line| line.starts_with(REGION_HEADER_PREFIX))?;
    regions.split(',').position(|name| name == region).filter(|at| *at > 0)
}

/// Returns a cell of a table line, or `None` if the cell is empty. A line starts with a name, and `column` 0 is the
/// first cell after that name.
fn cell(line: &str, column: usize) -> Option<&str> {
    line.split(',').nth(column + 1).filter(|cell| !cell.is_empty())
}

/// Finds the line for `name` by binary search.
fn find_row<'t>(table: &'t str, name: &str) -> Option<&'t str> {
    let (mut from, mut to) = (0, table.len());
    while from < to {
        let middle = from + (to - from) / 2;
        let begin = table[from..middle].rfind('\n').map_or(from, |at| from + at + 1);
        let end = table[middle..to].find('\n').map_or(to, |at| middle + at);
        let line = &table[begin..end];
        match line.split(',').next().unwrap_or_default().cmp(name) {
            Ordering::Equal => return Some(line),
            Ordering::Less => from = end + 1,
            Ordering::Greater => to = begin,
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::known::catalogue::instance_types;

    /// The expected values are from AWS's price lists.
    #[test]
    fn prices_match_aws_list_for_ten_types_in_ten_regions() {
        let regions = [
            "us-east-1",
            "us-west-2",
            "us-west-1",
            "ca-central-1",
            "eu-west-1",
            "eu-central-1",
            "ap-northeast-1",
            "ap-northeast-2",
            "ap-south-1",
            "sa-east-1",
        ];
        let published = [
            ("m5.large", [0.096, 0.096, 0.112, 0.107, 0.107, 0.115, 0.124, 0.118, 0.101, 0.153]),
            ("m5.24xlarge", [4.608, 4.608, 5.376, 5.136, 5.136, 5.52, 5.952, 5.664, 4.848, 7.344]),
            ("c5.9xlarge", [1.53, 1.53, 1.908, 1.674, 1.728, 1.746, 1.926, 1.728, 1.53, 2.358]),
            ("c6g.medium", [0.034, 0.034, 0.0424, 0.0372, 0.0365, 0.0388, 0.0428, 0.0385, 0.0213, 0.0524]),
            ("r6i.2xlarge", [0.504, 0.504, 0.56, 0.552, 0.564, 0.608, 0.608, 0.608, 0.52, 0.804]),
            ("t3.medium", [0.0416, 0.0416, 0.0496, 0.0464, 0.0456, 0.048, 0.0544, 0.052, 0.0448, 0.0672]),
            ("t4g.xlarge", [0.1344, 0.1344, 0.16, 0.1472, 0.1472, 0.1536, 0.1728, 0.1664, 0.0896, 0.2144]),
            ("g4dn.xlarge", [0.526, 0.526, 0.631, 0.584, 0.587, 0.658, 0.71, 0.647, 0.579, 0.894]),
            ("i4i.4xlarge", [1.373, 1.373, 1.514, 1.514, 1.514, 1.637, 1.61, 1.61, 1.558, 2.191]),
            ("m8i.xlarge", [0.21168, 0.21168, 0.24697, 0.23594, 0.23594, 0.25357, 0.27343, 0.2602, 0.22271, 0.33735]),
        ];
        for (name, prices) in published {
            let instance = instance_type(name).expect("in the catalogue");
            for (region, usd) in regions.into_iter().zip(prices) {
                let Some(OnDemand::Listed(found) | OnDemand::Scaled(found)) = on_demand(instance, region) else {
                    panic!("{name} in {region}: no price")
                };
                assert_eq!(found, usd, "{name} in {region}");
            }
        }
    }

    #[test]
    fn unavailable_types_and_estimated_prices_are_flagged() {
        let found = |name, region| on_demand(instance_type(name).expect("in the catalogue"), region);
        assert_eq!(found("g6.xlarge", "eu-west-1"), Some(OnDemand::NotSold));
        assert_eq!(found("a1.large", "eu-west-3"), Some(OnDemand::NotSold));
        assert!(matches!(found("m8ib.large", "eu-west-1"), Some(OnDemand::Scaled(_))), "newer than the list");
        assert!(matches!(found("m9g.large", "ap-south-1"), Some(OnDemand::Scaled(_))), "newer, and ARM in Mumbai");
        assert_eq!(found("m5.large", "us-gov-west-1"), None);
        assert_eq!(found("m5.large", "#region"), None);
    }

    #[test]
    fn spot_discount_depends_on_type_and_region() {
        assert_eq!(spot_share("m5.large", "us-east-1"), Some(0.34));
        assert_eq!(spot_share("m8ib.large", "us-east-1"), None);
        assert_eq!(spot_share("m5.large", "cn-north-1"), None);
    }

    /// Checks that the tables are sorted, as binary search requires. Also checks that `on_demand` returns a result in
    /// another Region for every instance type with a us-east-1 price.
    #[test]
    fn price_tables_are_sorted_and_cover_every_priced_instance_type() {
        for table in [ON_DEMAND_TABLE, SPOT_SAVINGS_TABLE] {
            let names = || table.lines().filter(|line| !line.starts_with('#')).map(|line| line.split(',').next());
            assert!(names().zip(names().skip(1)).all(|(one, next)| one < next));
            assert!(names().flatten().all(|name| find_row(table, name).is_some_and(|line| line.starts_with(name))));
        }
        for each in instance_types().iter().filter(|each| each.usd_per_hour_us_east_1.is_some()) {
            let listed = on_demand(each, "us-east-1");
            let usd = each.usd_per_hour_us_east_1.expect("the filter keeps only priced types");
            assert!(
                matches!(listed, Some(OnDemand::Listed(found) | OnDemand::Scaled(found)) if found == usd),
                "{each:?}: {listed:?}"
            );
            assert!(on_demand(each, "eu-west-1").is_some(), "{}", each.name);
        }
    }
}
