//! AWS list prices by region. A lookup prefers a price that the user has set, and then the region's list price. If
//! neither exists, the price is estimated by scaling the us-east-1 price.
//!
//! Sources:
//!
//! - Fargate and VPC endpoints: `eks.json` and `vpc.json` in lamngockhuong/aws-price (AWS's public price list of
//!   October and November 2025). The Fargate prices equal those in theuves/fgcalc.
//! - Volumes: `data/ebs/ebs.json` in yeo/ec2.shop (July 2024).
//! - NAT gateways: AWS's VPC pricing page.
//! - Load balancers: AWS's pricing page of 2017, which matches current prices in us-east-1 and ap-northeast-2.

use crate::parameters::CostParameters;
use crate::plan::Offering;
use crate::quantity::Price;

/// The assumed ratio of a region's price to the us-east-1 price, for regions without a list price. The value is the
/// median of the known ratios in `LIST_PRICES`, which covers 16 regions other than us-east-1.
const DEFAULT_REGIONAL_PRICE_RATIO: f64 = 1.145;

/// The default Spot price, as a fraction of the On-Demand price.
const DEFAULT_SPOT_PRICE_FRACTION: f64 = 0.4;

/// An AWS service whose price depends on the region. The variants are in the same order as the columns of the built-in
/// price table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    /// One Fargate vCPU-hour.
    FargateVcpu,
    /// One GB-hour of Fargate memory.
    FargateGb,
    /// One NAT gateway hour, or one GB of data processed. The two prices are equal in every region.
    NatGateway,
    /// One load balancer hour. In the built-in price table, 0 means that this price is unknown.
    LoadBalancer,
    /// One GB-month of gp3 storage.
    Volume,
    /// One hour of an interface endpoint in one zone.
    VpcEndpoint,
}

/// The list prices by region in US dollars, with one column per [`Service`]. The first row is us-east-1.
static LIST_PRICES: [(&str, [f64; 6]); 17] = [
    ("us-east-1", [0.04048, 0.004445, 0.045, 0.0225, 0.08, 0.01]),
    ("us-east-2", [0.04048, 0.004445, 0.045, 0.0225, 0.08, 0.01]),
    ("us-west-1", [0.04656, 0.00511, 0.048, 0.0252, 0.096, 0.011]),
    ("us-west-2", [0.04048, 0.004445, 0.045, 0.0225, 0.08, 0.01]),
    ("ca-central-1", [0.04456, 0.004865, 0.05, 0.02475, 0.088, 0.011]),
    ("eu-west-1", [0.04048, 0.004445, 0.048, 0.0252, 0.088, 0.011]),
    ("eu-west-2", [0.04656, 0.00511, 0.05, 0.02646, 0.0928, 0.011]),
    ("eu-west-3", [0.0486, 0.0053, 0.05, 0.0, 0.0928, 0.011]),
    ("eu-central-1", [0.04656, 0.00511, 0.052, 0.027, 0.0952, 0.012]),
    ("eu-north-1", [0.0445, 0.0049, 0.046, 0.0, 0.0836, 0.0105]),
    ("eu-south-1", [0.0486, 0.0053, 0.048, 0.0, 0.0924, 0.01155]),
    ("ap-northeast-1", [0.05056, 0.00553, 0.062, 0.0243, 0.096, 0.014]),
    ("ap-northeast-2", [0.04656, 0.00511, 0.059, 0.0225, 0.0912, 0.013]),
    ("ap-southeast-1", [0.05056, 0.00553, 0.059, 0.0252, 0.096, 0.013]),
    ("ap-southeast-2", [0.04856, 0.00532, 0.059, 0.0252, 0.096, 0.013]),
    ("ap-south-1", [0.04256, 0.004655, 0.056, 0.0239, 0.0912, 0.013]),
    ("sa-east-1", [0.0696, 0.0076, 0.093, 0.0, 0.152, 0.021]),
];

/// A regional price in US dollars, and its source.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Quote {
    /// A price that is set in the cost parameters, either for this region or for all regions.
    Set(f64),
    /// The region's list price.
    Listed(f64),
    /// An estimate for a region without a known price. Holds the estimated price, and the factor by which the us-east-1
    /// price was multiplied.
    Assumed(f64, f64),
    /// The price is unknown.
    Unknown,
}

impl Quote {
    /// Returns the price in US dollars, if known.
    pub fn usd(self) -> Option<f64> {
        match self {
            Quote::Set(usd) | Quote::Listed(usd) | Quote::Assumed(usd, _) => Some(usd),
            Quote::Unknown => None,
        }
    }

    /// Estimates a price as `ratio` times `reference`, the us-east-1 price. Returns `Unknown` if that price is unknown
    /// or `ratio` is 0.
    fn estimate_from_us_east_1(reference: Option<f64>, ratio: f64) -> Self {
        match reference {
            Some(usd) if ratio > 0.0 => Quote::Assumed(usd * ratio, ratio),
            _ => Quote::Unknown,
        }
    }
}

impl CostParameters {
    /// Returns a service's price in a region. `price` is the cost parameter for that service, such as
    /// `cost.nat_gateway_hour`.
    pub(crate) fn quote_service(&self, price: &Price, service: Service, region: &str) -> Quote {
        if let Some(usd) = price.known(region) {
            return Quote::Set(usd);
        }
        let reference = price.known(Price::REFERENCE);
        match (self.other_regions.0, regional_and_us_east_1_prices(service, region), reference) {
            (Some(ratio), ..) if ratio > 0.0 => Quote::estimate_from_us_east_1(reference, ratio),
            (_, Some((regional, us_east_1)), Some(usd)) => Quote::Listed(usd * regional / us_east_1),
            (Some(_), ..) => Quote::Unknown,
            (None, ..) => Quote::estimate_from_us_east_1(reference, DEFAULT_REGIONAL_PRICE_RATIO),
        }
    }

    /// Returns an instance's hourly On-Demand price in a region. A price that the user has set takes precedence over
    /// the instance type catalogue.
    pub fn quote_instance(&self, offering: &Offering, region: &str) -> Quote {
        if let Some(usd) = self.instance_prices.of(&offering.instance_type) {
            return Quote::Set(usd);
        }
        let price = &offering.usd_per_hour;
        let (known, reference) = (price.known(region), price.known(Price::REFERENCE));
        match (self.other_regions.0, known) {
            (Some(ratio), _) if ratio > 0.0 && region != Price::REFERENCE => {
                Quote::estimate_from_us_east_1(reference, ratio)
            }
            (_, Some(usd)) => Quote::Listed(usd),
            (Some(_), None) => Quote::Unknown,
            (None, None) => Quote::estimate_from_us_east_1(reference, DEFAULT_REGIONAL_PRICE_RATIO),
        }
    }

    /// Returns an offering's Spot price as a fraction of its On-Demand price.
    pub(crate) fn spot_share_of(&self, offering: &Offering) -> f64 {
        self.spot_share.0.or(offering.spot_share).unwrap_or(DEFAULT_SPOT_PRICE_FRACTION)
    }
}

/// Returns a service's list prices in a region and in us-east-1, if both are known.
fn regional_and_us_east_1_prices(service: Service, region: &str) -> Option<(f64, f64)> {
    let (_, regional) = LIST_PRICES.iter().find(|(known, _)| *known == region)?;
    let (regional, us_east_1) = (regional[service as usize], LIST_PRICES[0].1[service as usize]);
    (regional > 0.0).then_some((regional, us_east_1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;
    use crate::quantity::{Override, Resources};

    fn quote_nat_gateway(cost: &CostParameters, region: &str) -> Quote {
        cost.quote_service(&cost.nat_gateway_hour, Service::NatGateway, region)
    }

    #[test]
    fn nat_gateway_price_is_the_regional_list_price_or_else_an_estimate() {
        let cost = Parameters::default().cost;
        for (region, usd) in
            [("us-west-2", 0.045), ("eu-west-1", 0.048), ("ap-northeast-2", 0.059), ("sa-east-1", 0.093)]
        {
            let found = quote_nat_gateway(&cost, region).usd().expect("on the list");
            assert!((found - usd).abs() < 1e-12, "{region}: {found}");
        }
        assert_eq!(
            quote_nat_gateway(&cost, "us-gov-west-1"),
            Quote::Assumed(0.045 * DEFAULT_REGIONAL_PRICE_RATIO, DEFAULT_REGIONAL_PRICE_RATIO)
        );
    }

    #[test]
    fn user_prices_override_list_prices() {
        let mut cost = Parameters::default().cost;
        cost.other_regions = Override(Some(2.0));
        assert_eq!(quote_nat_gateway(&cost, "eu-west-1"), Quote::Assumed(0.09, 2.0));
        cost.nat_gateway_hour = "us-east-1 0.045, eu-west-1 0.04".parse().expect("prices");
        assert_eq!(quote_nat_gateway(&cost, "eu-west-1"), Quote::Set(0.04));
        let large = Offering {
            instance_type: "m5.large".to_owned(),
            spot: false,
            allocatable: Resources::default(),
            max_pods: 29,
            gpus: 0,
            max_enis: 3,
            ipv4_per_eni: 10,
            arm: false,
            usd_per_hour: "us-east-1 0.096, eu-west-1 0.107".parse().expect("prices"),
            spot_share: None,
        };
        assert_eq!(cost.quote_instance(&large, "eu-west-1"), Quote::Assumed(0.192, 2.0));
        cost.other_regions = Override(Some(0.0));
        assert_eq!(cost.quote_instance(&large, "eu-west-1"), Quote::Listed(0.107));
        assert_eq!(cost.quote_instance(&large, "eu-west-2"), Quote::Unknown);
        cost.instance_prices = "m5.large 0.08".parse().expect("a price");
        assert_eq!(cost.quote_instance(&large, "eu-west-1"), Quote::Set(0.08));
    }
}
