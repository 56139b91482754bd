//! Checks the settings files that were found in a directory. The user did not name them, so an invalid one gives a
//! warning instead of an error.

use super::UnparsedFile;
use crate::load;
use crate::tables::diagnostics::SkippedFile;
use crate::tables::imported::Imported;
use crate::text::problem::InputErrors;
use std::path::PathBuf;

/// Removes from `scenario_files` each optional file that makes the input invalid, and returns the removed files. The
/// callback `import` merges a list of scenario files with the other input.
pub(super) fn remove_invalid(
    scenario_files: &mut Vec<UnparsedFile>,
    paths: &[PathBuf],
    import: &dyn Fn(&[UnparsedFile]) -> Result<Imported, InputErrors>,
) -> Vec<SkippedFile> {
    let errors_with = |files: &[UnparsedFile]| import(files).and_then(|it| load::validate_at_rest(&it)).err();
    let path_of = |file: &UnparsedFile| paths[file.file_number as usize - 1].clone();
    let mut skipped = Vec::new();
    while scenario_files.iter().any(|file| file.is_optional) {
        let Some(errors) = errors_with(scenario_files) else { break };
        let located = errors.0.iter().find_map(|error| {
            let index = scenario_files.iter().position(|file| file.is_optional && path_of(file) == error.file)?;
            Some((index, format!("line {} is invalid for this input", error.line)))
        });
        // An optional file can also cause an error in another file.
        let indirect = || {
            let required: Vec<UnparsedFile> = scenario_files.iter().filter(|file| !file.is_optional).cloned().collect();
            let index = scenario_files.iter().rposition(|file| file.is_optional)?;
            errors_with(&required).is_none().then(|| (index, "it conflicts with the other input".to_owned()))
        };
        let Some((index, reason)) = located.or_else(indirect) else { break };
        // The error is not quoted, because the file may belong to another tool and hold secrets.
        let text = format!("not read, because {reason}. For details, pass it with -f");
        skipped.push(SkippedFile::new(path_of(&scenario_files.remove(index)), text));
    }
    skipped
}
