//! AWS prices by region, and the user's overrides.

mod instance_prices;
mod regional_prices;
mod savings_plans;

pub use instance_prices::InstancePrices;
pub use regional_prices::{Quote, Service};
pub use savings_plans::{SavingsPlans, UsagePortion};
