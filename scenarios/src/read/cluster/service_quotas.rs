//! Reads an account's quotas from `aws service-quotas list-service-quotas` or `get-service-quota`.

use super::Object;
use crate::known::catalogue;
use crate::known::platform_limits::PlatformLimit;
use crate::resolve::scenario::quotas::QUOTA_CLASSES;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;

/// The value and the source of each quota, by the scenario's table and its key there.
#[derive(Debug, Default)]
pub(super) struct ServiceQuotas(SortedMap<(&'static str, String), (u64, Line)>);

impl ServiceQuotas {
    /// Returns false for any other response.
    pub fn import_response(&mut self, response: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
        let (mut is_used, mut has_defaults) = (false, false);
        for quota in response.get(&["Quota"]).into_iter().chain(response.items(&["Quotas"])) {
            // A snapshot keeps what is read, including the quotas of other services.
            _ = (quota.get(&["QuotaCode"]), quota.get(&["Value"]));
            let Some((table, key)) = table_and_key(quota) else { continue };
            let Some(thousandths) = quota.quantity_milli(&["Value"]) else { continue };
            // An ARN looks like `arn:aws:servicequotas:eu-west-1:111122223333:ec2/L-1216C47A`.
            let key =
                match quota.text(&["QuotaArn"]).map(|arn| Vec::from_iter(arn.split(':').skip(3).take(2))).as_deref() {
                    Some([_, ""]) => {
                        has_defaults = true;
                        continue;
                    }
                    Some([region, _]) if catalogue::region(region).is_some() => format!("{region}/{key}"),
                    _ => key,
                };
            // P instances have several Spot quotas. The lowest is the safe one.
            let lowest = self.0.entry((table, key)).or_insert((u64::MAX, quota.line()));
            lowest.0 = lowest.0.min(u64::try_from(thousandths / 1_000).unwrap_or(u64::MAX));
            is_used = true;
        }
        let Some(quotas) = response.get(&["Quota"]).or(response.get(&["Quotas"])) else { return false };
        if !is_used {
            let text = match has_defaults {
                true => {
                    "ignored, because they are AWS's defaults. Use list-service-quotas for the account's own".to_owned()
                }
                false => "ignored, because none is a quota that limits a cluster and has a value".to_owned(),
            };
            diagnostics.warn(DiagnosticKind::IgnoredInput, quotas.line(), "quotas", text);
        }
        true
    }

    pub fn write(&self, scenario: &mut Table) {
        let line = self.0.values().map(|(_, line)| *line).min().unwrap_or_default();
        for table in ["ec2_quotas", "quotas"] {
            let own = self.0.iter().filter(|((of_quota, _), _)| *of_quota == table);
            scenario.set_text_map(table, line, own.map(|((_, key), (value, _))| (key.clone(), value.to_string())));
        }
    }
}

fn table_and_key(quota: Object<'_>) -> Option<(&'static str, String)> {
    let [code, name] = ["QuotaCode", "QuotaName"].map(|field| quota.text(&[field]).unwrap_or_default().trim());
    let is_same = |[_, own_code, own_name]: [&str; 3]| own_code == code || own_name.eq_ignore_ascii_case(name);
    match PlatformLimit::ALL.iter().find(|limit| limit.quota.is_some_and(is_same)) {
        Some(limit) => Some(("quotas", limit.key.to_owned())),
        None => Some(("ec2_quotas", key_of(name)?)),
    }
}

/// Returns the key for a name such as `Running On-Demand G and VT instances` or `All X Spot Instance Requests`.
fn key_of(name: &str) -> Option<String> {
    let spot = name.strip_prefix("All ").filter(|rest| rest.ends_with("Spot Instance Requests"));
    let rest = spot.or(name.strip_prefix("Running On-Demand "))?;
    let class = rest.split(|letter: char| !letter.is_ascii_alphabetic()).next()?.to_ascii_lowercase();
    QUOTA_CLASSES.contains(&class.as_str()).then(|| format!("{}{class}", if spot.is_some() { "spot-" } else { "" }))
}
