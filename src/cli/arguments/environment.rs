//! `--env NAME`. The released `--env` takes no value, so the word after it may also be a path or a scenario.

use super::Arguments;
use crate::cli::shell;
use clap::Parser;
use scenarios::repository::has_environment;
use scenarios::{Suite, find_built_in};
use std::ffi::OsString;
use std::path::Path;
use std::sync::LazyLock;

const LONG_FORM: &str = "--environment";

/// This command without its environment, for a list of commands that each name one.
pub(super) static COMMAND_WITHOUT_NAME: LazyLock<String> = LazyLock::new(|| {
    let words = with_environment_option(std::env::args_os().collect());
    let words = Vec::from_iter(words.iter().skip(1).map(|word| word.to_string_lossy().into_owned()));
    shell::reproduction_command(&shell::remove_options(&words, &[LONG_FORM], &[]))
});

/// Rewrites `--env NAME` and `--env=NAME` to the option that takes a value.
pub fn with_environment_option(mut words: Vec<OsString>) -> Vec<OsString> {
    for at in 0..words.len() {
        let Some(word) = words[at].to_str().filter(|word| word.starts_with("--env")) else { continue };
        if let Some(name) = word.strip_prefix("--env=") {
            words[at] = format!("{LONG_FORM}={name}").into();
        } else if word == "--env" && is_followed_by_name(&words, at) {
            words[at] = LONG_FORM.into();
        }
    }
    words
}

fn is_followed_by_name(words: &[OsString], at: usize) -> bool {
    let Some(next) = words.get(at + 1).and_then(|word| word.to_str()) else { return false };
    let path = Path::new(next);
    if !next.starts_with(char::is_alphanumeric)
        || next.contains(['/', '=', '#'])
        || path.is_file()
        || find_built_in(next).is_some()
        || [Suite::second(), Suite::third()].iter().flat_map(|it| &it.architectures).any(|it| it.name == next)
    {
        return false;
    }
    let Ok(directory) = path.canonicalize() else {
        return path.extension().is_none_or(|it| it != "toml" && it != "yaml");
    };
    // A directory is a path, unless it is an environment of another argument, or the command takes no further path.
    let is_outer =
        |word: &&OsString| Path::new(word).canonicalize().is_ok_and(|it| directory.starts_with(&it) && directory != it);
    words.iter().skip(2).filter(is_outer).any(|word| has_environment(Path::new(word), next))
        || Arguments::try_parse_from(words).is_err()
}
