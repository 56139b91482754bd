//! `-h`: the help of a command on one screen. `--help` has the rest.

use clap::builder::Resettable;
use clap::{Arg, Command};

const EXAMPLES_MAX: usize = 2;

/// The options that `-h` shows. A command that is not listed has few, and shows all.
const MAIN_OPTIONS: [(&str, &[&str]); 18] = [
    ("advise", &["filename", "patch", "objective", "out"]),
    ("audit", &["filename", "patch", "accept-all", "no-fixes", "out", "format"]),
    ("availability", &["filename", "target", "rollouts", "rate", "out"]),
    ("benchmark", &["filename", "suite", "traffic", "out"]),
    ("calibrate", &["filename", "observed", "out"]),
    ("check", &["filename", "fit", "strict", "verbose"]),
    ("compare", &["filename", "try", "out"]),
    ("create", &["filename", "cluster", "replications", "format"]),
    ("diff", &["filename", "accept", "format"]),
    ("headroom", &["filename", "traffic-grows", "set", "out", "format"]),
    ("import", &["filename", "recursive", "namespace"]),
    ("init", &["zones", "nodes", "instance-type", "replicas", "cpu", "memory", "rate", "p99"]),
    ("paths", &["filename", "at", "closed"]),
    ("run", &["filename", "set", "traffic", "out"]),
    ("show", &["filename", "set"]),
    ("size", &["filename", "nodes", "types", "traffic-grows"]),
    ("snapshot", &["out", "context", "profile", "prometheus", "dry-run"]),
    ("sweep", &["filename", "metric", "out"]),
];

/// Shortens the help of each subcommand of `program`.
pub(super) fn shortened(program: Command) -> Command {
    program.mut_args(|global| global.hide_short_help(true)).mut_subcommands(shorten_command)
}

fn shorten_command(command: Command) -> Command {
    let shown = MAIN_OPTIONS.iter().find(|(name, _)| *name == command.get_name()).map(|(_, options)| *options);
    let examples = command.get_after_help().map(|text| first_examples(&text.ansi().to_string()));
    let command = command.mut_args(|option| shorten_option(option, shown));
    examples.into_iter().fold(command, Command::after_help)
}

/// Returns the heading with which `text` starts, and the first examples.
fn first_examples(text: &str) -> String {
    text.lines().take_while(|line| !line.is_empty()).take(1 + EXAMPLES_MAX).collect::<Vec<_>>().join("\n")
}

fn shorten_option(option: Arg, shown: Option<&[&str]>) -> Arg {
    let is_hidden = option.get_long().zip(shown).is_some_and(|(name, shown)| !shown.contains(&name));
    let help = option.get_help().map(ToString::to_string).unwrap_or_default();
    let end = [". ", " [default", " (repeatable)"].iter().filter_map(|mark| help.find(mark)).min();
    let summary = help[..end.unwrap_or(help.len())].to_owned();
    option.hide_short_help(is_hidden).help_heading(Resettable::Reset).help(summary)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::arguments::Arguments;
    use clap::CommandFactory;

    #[test]
    fn main_options_exist() {
        let program = Arguments::command();
        for (name, options) in MAIN_OPTIONS {
            let command = program.find_subcommand(name).expect("a command");
            for option in options {
                assert!(command.get_arguments().any(|it| it.get_long() == Some(option)), "{name} --{option}");
            }
        }
    }
}
