//! The account of an input. Each entry point, hop, maker of pods, volume and host of a known kind has exactly one fate.

use crate::tables::tree::Line;
use sim_kernel::SortedMap;

/// What becomes of something in the input. Of two fates, the first in this order holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// The input does not show what it is, or how it fails.
    Unresolved,
    /// It is part of the model.
    Simulated,
    /// AWS runs it in several zones.
    RunByAws,
    /// It cannot take a service down.
    Harmless,
}

impl Fate {
    /// Every fate with its name.
    pub const NAMES: [(Fate, &'static str); 4] = [
        (Fate::Unresolved, "unresolved"),
        (Fate::Simulated, "simulated"),
        (Fate::RunByAws, "run by AWS"),
        (Fate::Harmless, "harmless"),
    ];
}

/// One line of the account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccountEntry {
    /// What the entry is about, such as `Ingress shop/web -> Service shop/web`.
    pub subject: String,
    /// What becomes of it.
    pub fate: Fate,
    /// Why, as a clause. It may be empty.
    pub reason: String,
    /// The file and line, such as `web.yaml:12`.
    pub place: String,
}

/// The entries so far, by subject.
#[derive(Clone, Debug, Default)]
pub(crate) struct Account(SortedMap<String, (Fate, Line, String)>);

impl Account {
    pub fn add(&mut self, subject: impl Into<String>, line: Line, fate: Fate, reason: impl Into<String>) {
        let subject = subject.into();
        if self.0.get(&subject).is_none_or(|(known, ..)| fate < *known) {
            self.0.insert(subject, (fate, line, reason.into()));
        }
    }

    pub fn merge(&mut self, other: Account) {
        other.0.into_iter().for_each(|(subject, (fate, line, reason))| self.add(subject, line, fate, reason));
    }

    pub fn into_entries(self, place: impl Fn(Line) -> String) -> Vec<AccountEntry> {
        let entry = |(subject, (fate, line, reason))| AccountEntry { subject, fate, reason, place: place(line) };
        self.0.into_iter().map(entry).collect()
    }
}
