//! The entries of weaknesses and incidents, as `explain` and `reference` print them.

use super::incidents;
use crate::cli::terminal::wrap_words;
use reports::diagnosis::cause::{Area, CAUSES};

/// The width of an entry on the terminal.
pub(super) const COLUMNS: usize = 80;
const LABEL_COLUMNS: usize = 10;

const WEAKNESSES_INTRODUCTION: &str = "\
An [audit](../guides/audit.md) names a weakness by its kind and, if it has one, its object: `single-replica:shop/payments`.
The same kinds are the causes of a [diagnosis](../model/studies.md#diagnosis). `ekssim explain NAME` prints an entry.

These are the usual fixes. `audit` and [`advise`](../guides/fixes.md) test on your cluster whether a fix helps, and say what to check first.
";

/// One kind of weakness or incident. The texts are plain, except for backticks around what users type.
#[derive(Clone, Copy)]
pub(super) struct Entry {
    /// The name without the object, such as `single-replica`.
    pub name: &'static str,
    /// The names of the same event in other commands.
    pub aliases: &'static [&'static str],
    pub meaning: &'static str,
    /// The fix of a weakness, or the options of `run` that simulate an incident.
    pub action: &'static str,
}

pub(super) const fn entry(name: &'static str, meaning: &'static str, action: &'static str) -> Entry {
    Entry { name, aliases: &[], meaning, action }
}

impl Entry {
    pub const fn also(self, aliases: &'static [&'static str]) -> Entry {
        Entry { aliases, ..self }
    }

    fn names(self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.name).chain(self.aliases.iter().copied())
    }

    /// Returns the command that simulates an incident.
    fn command(&self) -> String {
        format!("ekssim run {} -f FILES {}", crate::studies::Audit::SCENARIO, self.action).trim_end().to_owned()
    }
}

/// A heading with its entries.
pub(super) type Group = (&'static str, &'static [Entry]);

/// All weaknesses, or all incidents.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::cli::commands) enum Topic {
    Weaknesses,
    Incidents,
}

impl Topic {
    pub(super) const ALL: [Topic; 2] = [Topic::Weaknesses, Topic::Incidents];

    /// Returns the argument of `explain` that lists the topic's entries.
    pub(super) fn name(self) -> &'static str {
        match self {
            Topic::Weaknesses => "weaknesses",
            Topic::Incidents => "incidents",
        }
    }

    fn groups(self) -> Vec<(&'static str, Vec<Entry>)> {
        let causes_in = |area: Area| {
            let rows = CAUSES.iter().map(|cause| cause.info()).filter(|row| row.area == area);
            rows.map(|row| entry(row.name, row.meaning, row.fix)).collect()
        };
        match self {
            Topic::Weaknesses => Area::HEADINGS.map(|(area, heading)| (heading, causes_in(area))).into(),
            Topic::Incidents => {
                incidents::GROUPS.iter().map(|(heading, entries)| (*heading, entries.to_vec())).collect()
            }
        }
    }

    fn entries(self) -> impl Iterator<Item = Entry> {
        self.groups().into_iter().flat_map(|(_, entries)| entries)
    }

    pub(super) fn names_and_aliases(self) -> impl Iterator<Item = &'static str> {
        self.entries().flat_map(Entry::names)
    }

    /// Returns the name and meaning of each entry.
    pub(super) fn meanings(self) -> Vec<(&'static str, &'static str)> {
        self.entries().map(|entry| (entry.name, entry.meaning)).collect()
    }

    /// Lists the names of the entries under their headings.
    pub(super) fn list(self) -> String {
        let group = |(heading, entries): &(&str, Vec<Entry>)| {
            let names = entries.iter().map(|entry| entry.name).collect::<Vec<_>>().join(", ");
            format!("{heading}\n  {}\n", wrap_words(&names, COLUMNS - 2).join("\n  "))
        };
        self.groups().iter().map(group).collect()
    }

    /// Describes the entry for a name such as `single-replica` or `single-replica:shop/payments`.
    pub(super) fn describe(self, name: &str) -> Option<String> {
        let kind = name.split_once(':').map_or(name, |(kind, _)| kind);
        let entry = self.entries().find(|entry| entry.names().any(|it| it == kind))?;
        let meaning = wrap_words(entry.meaning, COLUMNS - 2).join("\n  ");
        let (noun, mut rows) = match self {
            Topic::Weaknesses => {
                let name = reports::harmless(if name == kind { "NAME" } else { name });
                let accept = format!("Under [service_limits.accepted] in a limits file:\n\"{name}\" = \"your reason\"");
                ("a weakness", format_row("fix", entry.action) + &format_row("accept", &accept))
            }
            // The command stays on one line, so that it can be pasted.
            Topic::Incidents => ("an incident", format!("  {:LABEL_COLUMNS$}{}\n", "simulate", entry.command())),
        };
        if !entry.aliases.is_empty() {
            rows += &format_row("also", &entry.aliases.join(", "));
        }
        Some(format!("{} ({noun})\n  {meaning}\n\n{rows}", entry.name))
    }

    /// Returns the topic's page of the reference, in Markdown.
    pub(in crate::cli::commands) fn reference(self) -> String {
        let (title, introduction) = match self {
            Topic::Weaknesses => ("Weaknesses", WEAKNESSES_INTRODUCTION),
            Topic::Incidents => ("Incidents", incidents::INTRODUCTION),
        };
        let mut page = format!("# {title}\n\n<!-- Generated by `ekssim reference {}`. -->\n\n", self.name());
        page += introduction;
        for (heading, entries) in self.groups() {
            page += &format!("\n## {heading}\n");
            page.extend(entries.iter().map(|entry| self.format_section(entry)));
        }
        page
    }

    fn format_section(self, entry: &Entry) -> String {
        let aliases = match entry.aliases {
            [] => String::new(),
            aliases => format!(" Also called `{}`.", aliases.join("`, `")),
        };
        let action = match self {
            Topic::Weaknesses => format!("**Fix:** {}", entry.action),
            Topic::Incidents => format!("    {}", entry.command()),
        };
        format!("\n### `{}`\n\n{}{aliases}\n\n{action}\n", entry.name, entry.meaning)
    }
}

fn format_row(label: &str, text: &str) -> String {
    let lines: Vec<String> = text.lines().flat_map(|line| wrap_words(line, COLUMNS - LABEL_COLUMNS - 2)).collect();
    format!("  {label:LABEL_COLUMNS$}{}\n", lines.join(&format!("\n  {:LABEL_COLUMNS$}", "")))
}
