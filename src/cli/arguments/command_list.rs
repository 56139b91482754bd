//! The top-level help's list of subcommands, the most needed first. clap itself has only one heading for subcommands.

use super::help::{FIRST_EXAMPLES, STYLES};
use crate::cli::terminal;
use clap::Command;

const NAME_COLUMNS: usize = 14;

const MAIN_COMMANDS: [&str; 7] = ["init", "run", "compare", "size", "headroom", "benchmark", "audit"];

/// The other commands, which the help only names.
const GROUPS: [(&str, &[&str]); 4] = [
    ("More studies", &["sweep", "advise", "availability", "diff", "calibrate", "create"]),
    ("Your cluster", &["check", "snapshot", "import", "show", "paths"]),
    ("Results", &["report", "merge"]),
    ("Reference", &["scenarios", "explain", "reference", "schema", "completions", "help"]),
];

/// Makes the help of `program` list its subcommands, its options and all examples.
pub(super) fn with_all_commands(program: Command) -> Command {
    let header = STYLES.get_header().to_owned();
    let list = format_list(&program);
    program.help_template(format!("{list}\n{header}Options:{header:#}\n{{options}}{{after-help}}"))
}

/// Makes the help of `program` list its subcommands and the first examples.
pub(super) fn with_main_commands(program: Command) -> Command {
    let list = format_list(&program);
    program.help_template(format!("{list}\n{FIRST_EXAMPLES}"))
}

fn format_list(program: &Command) -> String {
    let (header, literal) = (STYLES.get_header().to_owned(), STYLES.get_literal().to_owned());
    let width = terminal::width_capped_at(100).saturating_sub(NAME_COLUMNS + 2);
    let wrapped = |text: &str| terminal::wrap_words(text, width).join(&format!("\n  {:NAME_COLUMNS$}", ""));
    let mut template = format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{header}Commands:{header:#}\n");
    for name in MAIN_COMMANDS {
        let about = program.find_subcommand(name).and_then(Command::get_about).map(ToString::to_string);
        template += &format!("  {literal}{name:NAME_COLUMNS$}{literal:#}{}\n", wrapped(&about.unwrap_or_default()));
    }
    template += &format!("\n{header}Other commands:{header:#}\n");
    for (heading, names) in GROUPS {
        template += &format!("  {heading:NAME_COLUMNS$}{literal}{}{literal:#}\n", wrapped(&names.join(", ")));
    }
    template
}
