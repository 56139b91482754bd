//! `ekssim merge`: the result of a study from the runs of its shards, as one process would have given it.

use crate::arguments::{Arguments, Merge};
use crate::exit::{Ended, Failure};
use crate::{carry_out, shell};
use clap::{Parser, ValueEnum};
use ekssim::{Header, Store, StoreError};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

static MERGED: OnceLock<Store> = OnceLock::new();

/// The runs of all shards, if this process merges some.
pub(super) fn merged() -> Option<&'static Store> {
    MERGED.get()
}

/// Checks that all shards of one study are there, and carries out its command with their runs.
///
/// # Errors
/// If a shard is missing, damaged or of another study, or the command's own input has changed.
pub fn merge(arguments: &Merge) -> Result<Ended, Failure> {
    let store = Store::default();
    let mut found: Vec<(PathBuf, Header)> = Vec::new();
    for path in files(&arguments.shards)? {
        let header = store.read(&path).map_err(failure)?;
        found.push((path, header));
    }
    let command = one_study(&found).map_err(Failure::Usage)?;
    let words = command.iter().cloned().chain(out(arguments)).collect::<Vec<_>>();
    let typed = std::iter::once("ekssim".to_owned()).chain(words.iter().cloned());
    let parsed = Arguments::try_parse_from(typed)
        .map_err(|error| Failure::Usage(format!("the shards' command is not understood: {error}")))?;
    shell::speak_for(words);
    let _ = MERGED.set(store.closed());
    carry_out(&parsed.command)
}

fn failure(error: StoreError) -> Failure {
    match error {
        StoreError::File { .. } => Failure::System(error.to_string()),
        StoreError::Damaged { .. } => Failure::Usage(error.to_string()),
    }
}

/// Where the result goes, and how it is printed.
fn out(arguments: &Merge) -> impl Iterator<Item = String> {
    let out = arguments.out.as_ref().map(|out| out.to_string_lossy().into_owned());
    let format = arguments.format.to_possible_value().map(|format| format.get_name().to_owned());
    let named = [("--out", out), ("--format", format)];
    named.into_iter().filter_map(|(name, value)| Some([name.to_owned(), value?])).flatten()
}

/// The files that are named, and those of named directories.
fn files(named: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for path in named {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let failed = |error| Failure::System(format!("{}: {error}", path.display()));
        let mut inside = Vec::new();
        for entry in fs::read_dir(path).map_err(failed)? {
            let file = entry.map_err(failed)?.path();
            inside.extend(Some(file).filter(|file| file.extension().is_some_and(|ending| ending == "runs")));
        }
        if inside.is_empty() {
            return Err(Failure::Usage(format!("{}: holds no shards, which end in .runs", path.display())));
        }
        inside.sort();
        files.extend(inside);
    }
    Ok(files)
}

/// The command of the study whose shards these are, if each of them is there once.
fn one_study(found: &[(PathBuf, Header)]) -> Result<&[String], String> {
    let Some(((first, wanted), others)) = found.split_first() else { return Err("no shard is named".to_owned()) };
    let told = |header: &Header| shell::line(header.arguments.iter().map(String::as_str));
    let is_alike = |header: &Header| {
        header.study == wanted.study
            && header.shard[1] == wanted.shard[1]
            && header.program == wanted.program
            && header.arguments == wanted.arguments
    };
    if let Some((path, header)) = others.iter().find(|(_, header)| !is_alike(header)) {
        let [path, first] = [path, first].map(|path| Path::display(path));
        let of = |header: &Header| format!("{} in {} shards by {}", told(header), header.shard[1], header.program);
        return Err(format!("{path} is of another study than {first}: {}, not {}", of(header), of(wanted)));
    }
    let mut numbers: Vec<u32> = found.iter().map(|(_, header)| header.shard[0]).collect();
    numbers.sort_unstable();
    if let Some(twice) = numbers.windows(2).find(|pair| pair[0] == pair[1]) {
        return Err(format!("shard {} is there twice", twice[0]));
    }
    let missing: Vec<String> =
        (1..=wanted.shard[1]).filter(|number| !numbers.contains(number)).map(|number| number.to_string()).collect();
    match missing.len() {
        0 => Ok(&wanted.arguments),
        _ => Err(format!("{} of {} shards are missing: {}", missing.len(), wanted.shard[1], missing.join(", "))),
    }
}
