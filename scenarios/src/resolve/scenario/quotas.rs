//! Reads the account's quotas: `ec2_quotas` and `quotas`.

use super::parameter_values::ResolvedParameters;
use crate::known::platform_limits::PlatformLimit;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use std::collections::BTreeMap;

/// The classes of instance that have a quota of their own, as the scenario names them.
pub(crate) const QUOTA_CLASSES: [&str; 9] = ["standard", "dl", "f", "g", "hpc", "inf", "p", "trn", "x"];

pub(super) fn resolve(file: &Fields, settings: &ResolvedParameters, model: &mut Model, errors: &mut Errors) {
    let classes = ["", "spot-"].iter().flat_map(|spot| QUOTA_CLASSES.map(|class| format!("{spot}{class}")));
    model.objects.measured.ec2_quotas = read(file, "ec2_quotas", classes, model, errors);
    let keys = PlatformLimit::ALL.iter().map(|limit| limit.key.to_owned());
    model.objects.measured.quotas = read(file, "quotas", keys, model, errors);
    if let Some(vcpus) = PlatformLimit::FARGATE_VCPUS.stated(model) {
        settings.derive(model, "fargate.vcpus", &vcpus.clamp(1, 1_000_000).to_string(), "the account's quotas");
    }
    if !model.objects.measured.ec2_quotas.is_empty() {
        let text = "runs launch instances beyond the EC2 quotas; ekssim headroom checks them".to_owned();
        let place = errors.format_position(file.line_of("ec2_quotas"));
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::Quota, place, "ec2_quotas", text));
    }
}

/// Returns the quotas in `table` that apply to the cluster's Region.
fn read(
    file: &Fields,
    table: &str,
    keys: impl Iterator<Item = String>,
    model: &mut Model,
    errors: &mut Errors,
) -> BTreeMap<String, u64> {
    let (region, mut other_region, mut quotas) = (&model.plan.cluster.region, None, BTreeMap::new());
    let Some(leaves) = file.leaves(table) else { return quotas };
    let keys: Vec<String> = keys.collect();
    for leaf in leaves {
        let (of_region, key) = leaf.path.split_once('/').unwrap_or((region, &leaf.path));
        let mut reject = |problem: String| errors.add(leaf.line, file.key_path(table), problem);
        match (keys.iter().any(|known| known == key), leaf.text.parse()) {
            (true, Ok(_)) if of_region != region => other_region = Some(of_region),
            // A quota without a Region is the user's own setting.
            (true, Ok(value)) if key == leaf.path => _ = quotas.insert(key.to_owned(), value),
            (true, Ok(value)) => _ = quotas.entry(key.to_owned()).or_insert(value),
            (true, Err(_)) => reject(format!("expected a whole number, found {}", quoted(&leaf.text))),
            (false, _) => reject(format!("expected one of {}, found {}", keys.join(", "), quoted(&leaf.path))),
        }
    }
    if let Some(other) = other_region.filter(|_| quotas.is_empty()) {
        let text = format!("ignored, because they are of {other}. Fetch them with --region {region}");
        let place = errors.format_position(file.line_of(table));
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::IgnoredInput, place, "quotas", text));
    }
    quotas
}
