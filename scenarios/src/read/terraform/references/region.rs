//! Finds the Region of a cluster that a Terraform plan creates. Before version 6 of the AWS provider, the Region
//! appears only in the provider configuration.

use super::super::resources::Resource;
use super::modules::ModuleTree;
use super::placeholders::top_level_location;
use super::syntax;
use serde_json::Value;

pub(super) fn fill_cluster_regions(resources: &mut [Resource], modules: &ModuleTree<'_>) {
    for (position, resource) in resources.iter_mut().enumerate() {
        if resource.type_name == "aws_eks_cluster"
            && resource.get("region").is_none()
            && resource.get("arn").is_none()
            && let Some(region) =
                provider_region(modules, modules.resource_block(position, resource).unwrap_or(&Value::Null))
        {
            top_level_location("region").set(resource, Value::from(region));
        }
    }
}

/// Returns the Region that is configured for the provider of a `resource` block. Returns `None` unless the Region is a
/// constant or a root module variable.
fn provider_region<'c>(modules: &ModuleTree<'c>, block: &Value) -> Option<&'c str> {
    let key = block["provider_config_key"].as_str().unwrap_or("aws");
    // Older versions of Terraform prefix an inherited provider with the module's name.
    let keys = [key, key.rsplit(':').next()?];
    let providers = &modules.configuration["provider_config"];
    let (provider, expression) =
        keys.iter().find_map(|key| Some((key, providers[key]["expressions"].get("region")?)))?;
    let value = match syntax::references(expression)[..] {
        [] => &expression["constant_value"],
        [reference] if !provider.contains(':') => &modules.root_variables[reference.strip_prefix("var.")?]["value"],
        _ => return None,
    };
    value.as_str().filter(|text| is_region_name(text))
}

/// Whether a text has the form of `eu-west-1` or `us-gov-east-1`.
fn is_region_name(text: &str) -> bool {
    let Some((name, number)) = text.rsplit_once('-') else { return false };
    let is_word = |word: &str| (2..=9).contains(&word.len()) && word.bytes().all(|b| b.is_ascii_lowercase());
    matches!(number.as_bytes(), [b'1'..=b'9'])
        && (2..=3).contains(&name.split('-').count())
        && name.split('-').all(is_word)
}
