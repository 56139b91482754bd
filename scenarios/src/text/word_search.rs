//! Finds names by the words of a query, in the names themselves and in their descriptions.

use sim_kernel::CompactSort;

/// The most words of a query that count. The limit bounds the cost of a search.
const QUERY_WORDS_MAX: usize = 8;

/// The most names that an error suggests.
pub(crate) const SUGGESTIONS_MAX: usize = 3;

/// Which words of a query a result must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Required {
    /// Every word, as in a search.
    AllWords,
    /// At least one, as in a guess at a name.
    AnyWord,
}

/// Returns the indices of the `entries` that match, the best first. Each entry is a name with its description. Equally
/// good ones keep their order.
pub fn search_words(query: &str, required: Required, entries: &[(&str, &str)]) -> Vec<usize> {
    let mut asked = stems(query);
    asked.truncate(QUERY_WORDS_MAX);
    let mut found = Vec::new();
    for (index, (name, description)) in entries.iter().enumerate() {
        let (name, description) = (stems(name), stems(description));
        let (mut score, mut has_all) = (0, true);
        for word in &asked {
            // A description starts with its subject.
            match description.iter().position(|it| it == word) {
                _ if name.contains(word) => score += 3,
                Some(0..3) => score += 2,
                Some(_) => score += 1,
                None => has_all = false,
            }
        }
        if score > 0 && (has_all || required == Required::AnyWord) {
            found.push((score, index));
        }
    }
    found.compact_sort_by(|a, b| b.0.cmp(&a.0));
    found.into_iter().map(|(_, index)| index).collect()
}

/// Returns the message suffix `; did you mean A, B or C`, with the `entries` that share a word with `found`.
pub(crate) fn related_names_hint(found: &str, entries: &[(&str, &str)]) -> Option<String> {
    let best = search_words(found, Required::AnyWord, entries).into_iter().take(SUGGESTIONS_MAX);
    let names = Vec::from_iter(best.map(|index| entries[index].0));
    Some(match names.split_last()? {
        (only, []) => format!("; did you mean {only}"),
        (last, others) => format!("; did you mean {} or {last}", others.join(", ")),
    })
}

/// Returns the words of a text in lowercase and, roughly, in the singular. Words of one letter are left out.
fn stems(text: &str) -> Vec<String> {
    let mut stems = Vec::new();
    for word in text.split(|c: char| !c.is_alphanumeric()).filter(|word| word.len() > 1) {
        let word = word.to_lowercase();
        stems.push(match (word.strip_suffix("ies"), word.strip_suffix('s')) {
            (Some(start), _) => format!("{start}y"),
            (_, Some(singular)) if singular.len() > 2 => singular.to_owned(),
            _ => word,
        });
    }
    stems
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRIES: [(&str, &str); 3] = [
        ("calls", "The requests that a pod sends to a database."),
        ("dependencies", "Databases and caches, such as RDS."),
        ("database_size", "The size of etcd's file."),
    ];

    #[test]
    fn name_ranks_before_the_start_of_a_description_and_that_before_its_end() {
        assert_eq!(search_words("Databases", Required::AllWords, &ENTRIES), [2, 1, 0]);
        assert_eq!(search_words("dependency", Required::AllWords, &ENTRIES), [1]);
    }

    #[test]
    fn only_whole_words_match() {
        for query in ["", "a", "data", "rd", "rds queue"] {
            assert!(search_words(query, Required::AllWords, &ENTRIES).is_empty(), "{query}");
        }
        assert_eq!(search_words("rds_queue", Required::AnyWord, &ENTRIES), [1]);
    }
}
