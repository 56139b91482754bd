//! Compares each environment that a change touches.

use super::inputs::ParsedFiles;
use super::unsimulated_changes::unsimulated_change;
use super::{Comparison, UnsimulatedChange};
use crate::load::import::bad_objects::{BadObject, leave_out};
use crate::load::import::input_files::InputFiles;
use crate::read::files::STDIN_NAME;
use crate::read::repository::{Arguments, DEFAULT_ENVIRONMENT, Renderer, Repository, Selection};
use crate::text::problem::{InputError, InputErrors};
use sim_kernel::SortedSet;
use std::path::{Path, PathBuf};

/// The comparisons of the environments that a change touches, production first. There is at least one.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct EnvironmentComparisons {
    /// Each comparison with the name of its environment, which is empty if the input names none.
    pub touched: Vec<(String, Comparison)>,
    /// The environments whose input is the same on both sides.
    pub untouched: Vec<String>,
}

impl EnvironmentComparisons {
    /// Compares two sets of files and directories. The `shared` files are added to both.
    ///
    /// # Errors
    /// Returns all input errors.
    pub fn new(before: &[PathBuf], after: &[PathBuf], shared: &InputFiles<'_>) -> Result<Self, InputErrors> {
        check_stdin(&[before, after, shared.names.paths])?;
        let renderer = Renderer::new(shared.folders.no_render);
        let (both, directories) = (
            [before, after].concat(),
            [after, before].map(|it| Vec::from_iter(it.iter().filter(|it| it.is_dir()).cloned())),
        );
        let common = Repository::read(Arguments { others: &both, ..shared.arguments() }, &renderer)?;
        let shared_version = Some(common.cluster_version());
        let side = |paths, others| Arguments {
            paths,
            others,
            is_recursive: true,
            is_compared: true,
            shared_version,
            ..shared.arguments()
        };
        let sides = [
            Repository::read(side(before, &directories[0]), &renderer)?,
            Repository::read(side(after, &directories[1]), &renderer)?,
        ];
        common.check_assignments(&sides)?;
        let (names, untouched) = touched_environments(&common, &sides, shared.folders.environment)?;
        let (mut touched, mut parsed_common, mut edited_bad) = (Vec::new(), None, SortedSet::new());
        for name in names {
            // Standard input can be read only once.
            if parsed_common.is_none() || !common.environment_names().is_empty() {
                let mut selection = common.select(
                    name.as_deref().filter(|it| common.environment_names().len() > 1 || common.has_environment(it)),
                );
                selection.check_has_input(&common)?;
                leave_out(&bad_objects(&selection, shared), &mut selection);
                parsed_common = Some(ParsedFiles::read(selection, shared, 0)?);
            }
            let is_renamed = name.is_some() && name.as_deref() == successor_of_default(&sides);
            let mut selections = [
                sides[0].select(if is_renamed { Some(DEFAULT_ENVIRONMENT) } else { name.as_deref() }),
                sides[1].select(name.as_deref()),
            ];
            // One side may be empty, as before the first manifest is added.
            if let (Err(_), Err(error)) =
                (selections[0].check_has_input(&sides[0]), selections[1].check_has_input(&sides[1]))
            {
                return Err(error.into());
            }
            // An object that the change makes bad stays an error.
            let [old, mut new] = selections.each_ref().map(|it| bad_objects(it, shared));
            new.retain(|it| old.iter().any(|known| known.is_version_of(it)));
            leave_out(&old, &mut selections[0]);
            leave_out(&new, &mut selections[1]);
            edited_bad
                .extend(new.iter().filter(|it| old.iter().all(|known| known.text != it.text)).map(BadObject::name));
            let (common, inputs) = parsed_common.clone().unwrap_or_default().with_sides(selections, shared)?;
            touched.push((name.unwrap_or_default(), Comparison::new(common, inputs, &shared.names)?));
        }
        let mut unjudged = sides[0].unjudged_changes(&sides[1]);
        unjudged.extend(edited_bad.into_iter().map(|name| (name, "changed, and it cannot be read".to_owned())));
        for (subject, reason) in unjudged {
            let change = UnsimulatedChange { is_acceptable: false, ..unsimulated_change(&subject, reason) };
            touched[0].1.unsimulated.push(change);
        }
        Ok(EnvironmentComparisons { touched, untouched })
    }
}

fn bad_objects(selection: &Selection, options: &InputFiles<'_>) -> Vec<BadObject> {
    let mut found = selection.clone();
    found.inputs.retain(|it| it.source_root.is_none());
    if found.inputs.iter().any(|it| it.is_found_manifest) {
        options.find_bad_objects(&found, false).0
    } else {
        Vec::new()
    }
}

pub(super) fn check_stdin(arguments: &[&[PathBuf]]) -> Result<(), InputError> {
    let is_stdin = |path: &PathBuf| path.to_str().is_some_and(|path| path == "-" || path.starts_with("-#"));
    if arguments.iter().filter(|paths| paths.iter().any(is_stdin)).count() > 1 {
        let problem = "the standard input can be read only once; pass the other input as a file";
        return Err(InputError::new(Path::new(STDIN_NAME), 0, "", problem));
    }
    Ok(())
}

/// Returns the only new environment, if the change gives that name to what had none, as a first `prod.tfvars` does.
fn successor_of_default<'r>([before, after]: &'r [Repository<'_>; 2]) -> Option<&'r str> {
    let added = Vec::from_iter(after.environment_names().into_iter().filter(|name| !before.has_environment(name)));
    let is_gone = before.has_environment(DEFAULT_ENVIRONMENT) && !after.has_environment(DEFAULT_ENVIRONMENT);
    added.first().copied().filter(|_| is_gone && added.len() == 1)
}

/// Returns the environments to compare, and the others. If the change touches none, the first one stands for all.
fn touched_environments(
    common: &Repository<'_>,
    sides @ [before, after]: &[Repository<'_>; 2],
    chosen: Option<&str>,
) -> Result<(Vec<Option<String>>, Vec<String>), InputError> {
    if let Some(name) = chosen {
        if after.candidates().len() > 1 {
            return Ok((after.candidates().into_iter().map(|it| Some(it.to_owned())).collect(), Vec::new()));
        }
        if [common, before, after].iter().any(|it| it.has_environment(name)) {
            return Ok((vec![Some(name.to_owned())], Vec::new()));
        }
        return Err(if after.environment_names().is_empty() { common } else { after }.choice_error());
    }
    let mut names = after.environment_names();
    names.extend(before.environment_names().into_iter().filter(|name| !after.has_environment(name)));
    names.retain(|name| *name != DEFAULT_ENVIRONMENT || successor_of_default(sides).is_none());
    if common.environment_names().len() > 1 && !names.iter().all(|it| common.has_environment(it)) {
        return Err(common.choice_error());
    }
    let is_touched = |name: &&str| {
        let [old, new] = [before, after].map(|side| side.select(Some(name)).digest());
        old.is_none() || old != new
    };
    let (mut touched, mut untouched): (Vec<&str>, Vec<&str>) =
        names.iter().partition(|name| names.len() > 1 && is_touched(name));
    if touched.is_empty() && !untouched.is_empty() {
        touched.push(untouched.remove(0));
    }
    let touched =
        if names.is_empty() { vec![None] } else { touched.into_iter().map(|it| Some(it.to_owned())).collect() };
    Ok((touched, untouched.into_iter().map(str::to_owned).collect()))
}
