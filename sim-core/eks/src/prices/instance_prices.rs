//! Custom prices by instance type, which override AWS's list prices.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

const NO_PRICES_KEYWORD: &str = "none";

/// The user's hourly On-Demand prices in US dollars, written as `m5.large 0.081, c6i.xlarge 0.14`. These prices apply
/// in every region.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct InstancePrices(Vec<(String, f64)>);

impl InstancePrices {
    /// Returns the custom price of an instance type, if there is one.
    pub(crate) fn of(&self, instance_type: &str) -> Option<f64> {
        let found = self.0.binary_search_by(|(name, _)| name.as_str().cmp(instance_type)).ok()?;
        Some(self.0[found].1)
    }
}

impl FromStr for InstancePrices {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.trim() == NO_PRICES_KEYWORD {
            return Ok(InstancePrices::default());
        }
        let price = |part: &str| {
            let (name, usd) = part.trim().split_once(' ')?;
            let usd = usd.trim().parse().ok().filter(|usd: &f64| usd.is_finite() && *usd >= 0.0)?;
            name.contains('.').then(|| (name.to_owned(), usd))
        };
        let prices: Option<Vec<(String, f64)>> = text.split(',').map(price).collect();
        let mut prices = prices.ok_or("none, or US dollars per hour such as `m5.large 0.081, c6i.xlarge 0.14`")?;
        prices.sort_by(|(one, _), (other, _)| one.cmp(other));
        match prices.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => Err(format!("each instance type only once ({} appears twice)", pair[0].0)),
            None => Ok(InstancePrices(prices)),
        }
    }
}

impl TryFrom<String> for InstancePrices {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<InstancePrices> for String {
    fn from(prices: InstancePrices) -> String {
        prices.to_string()
    }
}

impl fmt::Display for InstancePrices {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prices: Vec<String> = self.0.iter().map(|(name, usd)| format!("{name} {usd}")).collect();
        f.write_str(if prices.is_empty() { NO_PRICES_KEYWORD.to_owned() } else { prices.join(", ") }.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prices_are_looked_up_by_instance_type_and_displayed_in_order() {
        let prices: InstancePrices = "m5.large 0.081, c6i.xlarge 0.14".parse().expect("two prices");
        assert_eq!((prices.of("m5.large"), prices.of("m5.xlarge")), (Some(0.081), None));
        assert_eq!(prices.to_string(), "c6i.xlarge 0.14, m5.large 0.081");
        for wrong in ["", "0.1", "m5.large", "m5.large -1", "m5.large 1, m5.large 2", "large 1"] {
            assert!(wrong.parse::<InstancePrices>().is_err(), "{wrong}");
        }
    }
}
