//! Error messages for Terraform files that are not a plan or state in JSON.

use std::path::Path;

pub(crate) const SOURCE_CODE_ERROR: &str = "expected a Terraform plan or state in JSON, or a file of a root module with \
    an EKS cluster, found other Terraform source; pass the directory of the cluster, and tfvars with --var-file";
pub(crate) const BINARY_PLAN_ERROR: &str = "expected a Terraform plan in JSON, found a binary plan; convert it in its \
    working directory: terraform show -json FILE > plan.json";

/// Whether a file is named like Terraform source code or variables.
pub(crate) fn is_source_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = name.strip_suffix(".json").unwrap_or(&name);
    [".tf", ".tofu", ".tfvars", ".hcl"].iter().any(|ending| name.ends_with(ending))
}

/// Returns an error message if a file is Terraform source code or non-JSON Terraform output. `start` is the beginning
/// of the file. Such a file must not reach a parser, because a syntax error would quote a line that may hold a secret.
pub(crate) fn unsupported_format_error(path: &Path, start: &str) -> Option<&'static str> {
    const PLAN_TEXT_MARKERS: [&str; 6] = [
        "Terraform used the selected providers",
        "OpenTofu used the selected providers",
        "Terraform will perform the following actions",
        "OpenTofu will perform the following actions",
        ": Refreshing state...",
        "No changes. Your",
    ];
    let lines = || start.lines().take(200).filter(|line| !line.starts_with([' ', '\t', '#', '{', '"']));
    let has_json = || start.lines().take(200).any(|line| line.starts_with("{\"format_version\""));
    if is_source_file(path) {
        Some(SOURCE_CODE_ERROR)
    } else if start.starts_with("[command]") || has_json() {
        Some(
            "expected only the JSON of terraform show -json, found other output before it; in GitHub Actions, set \
             terraform_wrapper: false, and do not redirect stderr to the file",
        )
    } else if lines().any(|line| PLAN_TEXT_MARKERS.iter().any(|words| line.contains(words))) {
        Some(
            "expected a Terraform plan in JSON, found the text of terraform plan; run: terraform plan -out=tfplan && \
             terraform show -json tfplan > plan.json",
        )
    } else {
        None
    }
}
