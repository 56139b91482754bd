//! `ekssim merge`: combines the runs of a study's shards into the result that a single process would produce.

use crate::cli::arguments::{Arguments, Merge, MergedShards, with_environment_option};
use crate::cli::exit::{Completion, Failure};
use crate::cli::{dispatch, shell};
use crate::runs::Header;
use crate::{PROGRAM, Store};
use clap::Parser;
use sim_kernel::CompactSort;
use std::fs;
use std::path::PathBuf;

/// The maximum number of missing shards that the error message lists.
const MAX_LISTED_SHARDS: usize = 100;

/// Checks that all shards of one study are present, and then executes the command that is recorded in the shard files.
/// That command reuses the runs from the shards instead of simulating them again.
///
/// # Errors
/// If a shard is missing, corrupt or from another study, or the command's input has changed.
pub fn merge(arguments: &Merge) -> Result<Completion, Failure> {
    let store = Store::default();
    let mut found: Vec<(PathBuf, Header)> = Vec::new();
    for path in shard_files(&arguments.shards)? {
        let header = store.read(&path).map_err(|error| Failure::Usage(error.to_string()))?;
        found.push((path, header));
    }
    let header = validate_shards(&found).map_err(Failure::Usage)?.clone();
    let not_a_study = || Failure::Usage(format!("{}: the recorded command is not a study", found[0].0.display()));
    let words = std::iter::once("ekssim").chain(header.arguments.iter().map(String::as_str));
    let words = with_environment_option(words.map(Into::into).collect());
    let mut command = Arguments::try_parse_from(words).map_err(|_| not_a_study())?.command;
    let common = command.common_args_mut().ok_or_else(not_a_study)?;
    (common.out, common.printing, common.quiet) = (arguments.out.clone(), arguments.output_options, arguments.quiet);
    (common.shard, common.merged_shards) = (None, Some(MergedShards { header, store }));
    command.validate_output_options()?;
    command.resolve_paths()?;
    dispatch(&command)
}

/// Returns the given files, and the shard files in the given directories.
fn shard_files(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let failed = |error| Failure::System(format!("{}: {error}", path.display()));
        let mut directory_files = Vec::new();
        for entry in fs::read_dir(path).map_err(failed)? {
            let file = entry.map_err(failed)?.path();
            directory_files
                .extend(Some(file).filter(|file| file.extension().is_some_and(|extension| extension == "runs")));
        }
        if directory_files.is_empty() {
            return Err(Failure::Usage(format!("{}: contains no shard files (*.runs)", path.display())));
        }
        directory_files.compact_sort();
        files.extend(directory_files);
    }
    Ok(files)
}

/// Returns the first shard's header if all shards belong to the same study and each is present exactly once.
fn validate_shards(shards: &[(PathBuf, Header)]) -> Result<&Header, String> {
    let Some((first, expected)) = shards.first() else { return Err("no shards were specified".to_owned()) };
    let total = expected.shard[1];
    let describe =
        |header: &Header| format!("`{}` in {} shards", shell::reproduction_command(&header.arguments), header.shard[1]);
    for (path, header) in shards {
        let problem = if header.program != PROGRAM {
            format!("was written by {}, but this is {PROGRAM}", header.program)
        } else if describe(header) != describe(expected) {
            format!(
                "belongs to a different study than {}: {}, not {}",
                first.display(),
                describe(header),
                describe(expected)
            )
        } else if header.study != expected.study {
            format!(
                "belongs to a different study than {}: the command is the same, but its input differs",
                first.display()
            )
        } else if !(1..=total).contains(&header.shard[0]) {
            "is corrupt. Run this shard again".to_owned()
        } else {
            continue;
        };
        return Err(format!("{} {problem}", path.display()));
    }
    let mut numbers: Vec<u32> = shards.iter().map(|(_, header)| header.shard[0]).collect();
    numbers.compact_sort();
    if let Some(duplicate) = numbers.windows(2).find(|pair| pair[0] == pair[1]) {
        return Err(format!("shard {} was specified twice", duplicate[0]));
    }
    let missing = (1..=total).filter(|number| numbers.binary_search(number).is_err());
    let listed = missing.take(MAX_LISTED_SHARDS).map(|number| number.to_string()).collect::<Vec<_>>().join(",");
    match total as usize - numbers.len() {
        0 => Ok(expected),
        1 => Err(format!("1 of {total} shards is missing: {listed}")),
        more => Err(format!(
            "{more} of {total} shards are missing: {listed}{}",
            if more > MAX_LISTED_SHARDS { ",..." } else { "" }
        )),
    }
}
