//! Searches all descriptions for a word that is not itself a name, such as `database`.

use super::entry::{COLUMNS, Topic};
use super::terms;
use crate::cli::terminal::wrap_words;
use scenarios::word_search::{Required, search_words};
use scenarios::{described_keys, described_step_kinds};
use sim_eks::{DECLARATIONS, measures};

/// The most results under one heading.
const LISTED_MAX: usize = 3;

/// Lists the best matches of each kind. Returns `None` if nothing has all the words.
pub(super) fn search(query: &str) -> Option<String> {
    let keys = described_keys();
    let groups: [(&str, Vec<(&str, &str)>); 7] = [
        ("Scenario keys", keys.iter().map(|(path, description)| (path.as_str(), description.as_str())).collect()),
        ("Faults and changes", described_step_kinds()),
        ("Incidents", Topic::Incidents.meanings()),
        ("Weaknesses", Topic::Weaknesses.meanings()),
        ("Parameters", DECLARATIONS.iter().map(|declared| (declared.path, declared.governs)).collect()),
        ("Metrics", measures::all().map(|(_, metric)| (metric.name, metric.definition)).collect()),
        ("Terms", terms::meanings()),
    ];
    let mut text = String::new();
    for (heading, entries) in &groups {
        let found = search_words(query, Required::AllWords, entries);
        match found.len() {
            0 => continue,
            1..=LISTED_MAX => text += &format!("{heading}\n"),
            count => text += &format!("{heading} (the best {LISTED_MAX} of {count})\n"),
        }
        for index in found.into_iter().take(LISTED_MAX) {
            let (name, description) = entries[index];
            text += &format!("  {name}\n    {}\n", wrap_words(description, COLUMNS - 4).join("\n    "));
        }
        text.push('\n');
    }
    (!text.is_empty()).then(|| text + "`ekssim explain NAME` describes one of these in full.\n")
}
