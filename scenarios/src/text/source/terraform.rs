//! Recognizes Terraform's JSON output from the start of a file.

use serde::de::{Deserializer, Error, IgnoredAny, MapAccess, Visitor};
use std::fmt;

/// Top-level keys that only Terraform writes. At least one of these keys appears near the start of a Terraform file,
/// even if the file's keys are sorted.
const TERRAFORM_KEYS: [&str; 9] = [
    "format_version",
    "terraform_version",
    "planned_values",
    "resource_changes",
    "applyable",
    "lineage",
    "check_results",
    "encrypted_data",
    "@module",
];

/// Returns whether a file that begins with `start` is a Terraform plan, a Terraform state or other JSON output of
/// Terraform.
pub(crate) fn is_json_output(start: &str) -> bool {
    let mut is_found = false;
    // Ignore the result. The visitor returns an error on purpose to stop early, and `start` is usually truncated JSON
    // anyway.
    _ = serde_json::Deserializer::from_str(start).deserialize_map(TerraformKeyVisitor(&mut is_found));
    is_found
}

struct TerraformKeyVisitor<'a>(&'a mut bool);

impl<'de> Visitor<'de> for TerraformKeyVisitor<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(key) = map.next_key::<String>()? {
            *self.0 = TERRAFORM_KEYS.contains(&key.as_str());
            if *self.0 || ["apiVersion", "kind", "items"].contains(&key.as_str()) {
                return Err(A::Error::custom("decided"));
            }
            map.next_value::<IgnoredAny>()?;
        }
        Ok(())
    }
}
