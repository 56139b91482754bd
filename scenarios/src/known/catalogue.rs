//! AWS reference data: Regions, zones, instance types and prices. It is embedded in the program, so no AWS account or
//! network access is needed.

mod instances;
mod kubernetes;
pub mod prices;
mod regions;

pub use instances::{InstanceType, SNAPSHOT, instance_type, instance_types};
pub(crate) use instances::{Reservations, instance_type_names, mentions_reservations, predecessor_of_unknown_type};
pub(crate) use kubernetes::{VERSIONS, VERSIONS_OF_EKS, daemon_sets};
pub use prices::{OnDemand, PricingNotes};
pub(crate) use prices::{on_demand, price};
pub use regions::{Region, region, region_names};
