//! Compares the registry of parameters with the source code.

use crate::architecture_rules::read_source_files;

/// A parameter that no code reads would suggest behavior that the model does not have.
#[test]
#[ignore = "slow"]
fn every_declared_parameter_is_read_by_the_model() {
    let mut files = read_source_files("src");
    files.retain(|(path, _)| !path.to_string_lossy().contains("/parameters"));
    for declared in sim_eks::DECLARATIONS {
        let field = format!(".{}", declared.path.split('.').next_back().expect("a path has a name"));
        let is_read = |line: &str| {
            let mut after = line.split(&field).skip(1);
            after.any(|rest| !rest.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_' || c == '('))
        };
        assert!(
            files.iter().any(|(_, code)| code.contains(&field) && code.lines().any(is_read)),
            "nothing reads {}",
            declared.path
        );
    }
}
