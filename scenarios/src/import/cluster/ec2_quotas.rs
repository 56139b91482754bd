//! Reads an account's vCPU quotas from `aws service-quotas list-service-quotas` or `get-service-quota`.

use super::Object;
use crate::scenario::table_builder::Table;
use crate::scenario::tree::Line;
use sim_kernel::internal::SortedMap;

/// The classes of instance that have a quota of their own, as the scenario names them.
pub(crate) const QUOTA_CLASSES: [&str; 9] = ["standard", "dl", "f", "g", "hpc", "inf", "p", "trn", "x"];

/// The vCPUs and the source of each quota, by its key in `ec2_quotas`.
#[derive(Debug, Default)]
pub(super) struct Ec2Quotas(SortedMap<String, (u64, Line)>);

impl Ec2Quotas {
    /// Returns false for any other response.
    pub fn import_response(&mut self, response: Object<'_>) -> bool {
        for quota in response.get(&["Quota"]).into_iter().chain(response.items(&["Quotas"])) {
            let vcpus = quota.get(&["Value"]).and_then(|value| value.node.text()?.parse::<f64>().ok());
            let Some((key, vcpus)) = quota.text(&["QuotaName"]).and_then(key_of).zip(vcpus) else { continue };
            // P instances have several Spot quotas. The lowest is the safe one.
            let lowest = self.0.entry(key).or_insert((u64::MAX, quota.line()));
            lowest.0 = lowest.0.min(vcpus as u64);
        }
        response.get(&["Quota"]).or(response.get(&["Quotas"])).is_some()
    }

    pub fn write(&self, scenario: &mut Table) {
        let line = self.0.values().map(|(_, line)| *line).min().unwrap_or_default();
        scenario.set_text_map(
            "ec2_quotas",
            line,
            self.0.iter().map(|(key, (vcpus, _))| (key.clone(), vcpus.to_string())),
        );
    }
}

/// Returns the key for a name such as `Running On-Demand G and VT instances` or `All X Spot Instance Requests`.
fn key_of(name: &str) -> Option<String> {
    let spot = name.strip_prefix("All ").filter(|rest| rest.ends_with("Spot Instance Requests"));
    let rest = spot.or(name.strip_prefix("Running On-Demand "))?;
    let class = rest.split(|letter: char| !letter.is_ascii_alphabetic()).next()?.to_ascii_lowercase();
    QUOTA_CLASSES.contains(&class.as_str()).then(|| format!("{}{class}", if spot.is_some() { "spot-" } else { "" }))
}
