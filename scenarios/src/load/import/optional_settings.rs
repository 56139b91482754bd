//! Checks the settings files that were found in a directory.
//!
//! An invalid one is an error. But it may name a workload that was not read, or that a compared change removes. Then the
//! rest is judged without it, and the verdict cannot be MET.

use super::UnparsedFile;
use crate::load;
use crate::tables::diagnostics::FolderNotes;
use crate::tables::fields::unknown_top_level_key_hint;
use crate::tables::format::SCENARIO;
use crate::tables::imported::Imported;
use crate::tables::tree;
use crate::text::problem::{InputError, InputErrors};
use sim_eks::objects::{Diagnostic, DiagnosticKind, SettingGroup};
use std::path::PathBuf;

/// Rejects what is wrong whatever the other input is: invalid TOML, and an unknown key at the top level.
pub(super) fn check_syntax(scenario_files: &[UnparsedFile], paths: &[PathBuf]) -> Result<(), InputError> {
    for file in scenario_files.iter().filter(|file| file.is_optional) {
        let path = &paths[file.file_number as usize - 1];
        let tables = tree::parse(&file.text)
            .map_err(|error| InputError::new(path, error.line, "", format!("invalid TOML: {}", error.message)))?;
        if let Some(entry) = tables.entries().iter().find(|entry| SCENARIO.key(&entry.key).is_none()) {
            let hint = unknown_top_level_key_hint(&entry.key);
            let problem = format!("unknown key{hint}. If the file is another tool's, exclude it");
            return Err(InputError::new(path, entry.line.number as usize, &entry.key, problem));
        }
    }
    Ok(())
}

/// Removes from `scenario_files` each optional file that makes the input invalid, and returns it with the errors. The
/// callback `import` merges a list of scenario files with the other input.
pub(super) fn remove_invalid(
    scenario_files: &mut Vec<UnparsedFile>,
    paths: &[PathBuf],
    import: &dyn Fn(&[UnparsedFile]) -> Result<Imported, InputErrors>,
) -> Vec<(PathBuf, InputErrors)> {
    let errors_with = |files: &[UnparsedFile]| import(files).and_then(|it| load::validate_at_rest(&it)).err();
    let path_of = |file: &UnparsedFile| paths[file.file_number as usize - 1].clone();
    let mut removed = Vec::new();
    while scenario_files.iter().any(|file| file.is_optional) {
        let Some(errors) = errors_with(scenario_files) else { break };
        let is_blamed = |file: &UnparsedFile| file.is_optional && errors.0.iter().any(|it| it.file == path_of(file));
        // An optional file can also cause an error in another file.
        let indirect = || {
            let required: Vec<UnparsedFile> = scenario_files.iter().filter(|file| !file.is_optional).cloned().collect();
            scenario_files.iter().rposition(|file| file.is_optional).filter(|_| errors_with(&required).is_none())
        };
        let Some(index) = scenario_files.iter().position(is_blamed).or_else(indirect) else { break };
        removed.push((path_of(&scenario_files.remove(index)), errors));
    }
    removed
}

/// Returns the errors of the first invalid file. If unread input may explain them, the files count as unread instead.
pub(super) fn report(invalid: &[(PathBuf, InputErrors)], folder: &mut FolderNotes) -> Option<InputErrors> {
    if folder.unread().next().is_none() && folder.unrendered.is_empty() {
        return invalid.first().map(|(_, errors)| errors.clone());
    }
    for (path, errors) in invalid {
        let text = format!(
            "not read, because line {} is invalid for this input. For details, pass it with -f",
            errors.0[0].line
        );
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let unread = Diagnostic::new(DiagnosticKind::UnreadFile, "", name, text);
        folder.diagnostics.push(unread.concerning(SettingGroup::Traffic));
    }
    None
}
