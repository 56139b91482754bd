//! The top-level help's list of subcommands, grouped by task. clap itself has only one heading for subcommands.

use super::help::STYLES;
use crate::terminal;
use clap::Command;

const NAME_COLUMNS: usize = 14;

const GROUPS: [(&str, &[&str]); 6] = [
    ("Find and fix weaknesses", &["audit", "run", "advise", "diff"]),
    ("Describe your cluster", &["snapshot", "check", "import", "show", "paths"]),
    ("Plan capacity", &["headroom", "size", "sweep", "create"]),
    ("Compare and measure", &["compare", "benchmark", "availability", "calibrate"]),
    ("Work with results", &["report", "merge"]),
    ("Look things up", &["explain", "scenarios", "reference", "schema", "completions", "help"]),
];

/// Makes the help of `program` list its subcommands in groups.
pub(super) fn with_grouped_subcommands(program: Command) -> Command {
    let (header, literal) = (STYLES.get_header().to_owned(), STYLES.get_literal().to_owned());
    let width = terminal::width_capped_at(100).saturating_sub(NAME_COLUMNS + 2);
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        template += &format!("\n{header}{heading}:{header:#}\n");
        for name in names {
            // clap adds `help` only while it parses.
            let about = program.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or_else(|| "Print the help of a command".to_owned(), ToString::to_string);
            let lines = terminal::wrap_words(&about, width).join(&format!("\n  {:NAME_COLUMNS$}", ""));
            template += &format!("  {literal}{name:NAME_COLUMNS$}{literal:#}{lines}\n");
        }
    }
    program.help_template(format!("{template}\n{header}Options:{header:#}\n{{options}}{{after-help}}"))
}
