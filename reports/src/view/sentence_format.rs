//! Text helpers for sentences: capitalization, punctuation, and the points at which a text can be shortened.

use crate::text::{truncate, width};

/// The maximum width of a name within a sentence, in columns.
const NAME_WIDTH_MAX: usize = 40;
/// The minimum width of a shortened namespace, including the ellipsis.
const NAMESPACE_WIDTH_MIN: usize = 4;

/// Words that are capitalized at the start of a sentence. Any other word may be a name, whose case must not change.
const CAPITALIZABLE_WORDS: &str = "a add after all already also an another application as at because before both calls \
    change clients containers control controllers create delete detection disk drop each enable every exclude fewer \
    for from give healthy if images in instance it its keep larger latency load longest lower monthly more most new \
    no node nodes none nothing on one only over peak pod pods private public pull raise recovery remove replica replicas \
    request requests restoring retries retry run running scheduling set some spread subnet suspend the there these \
    this time to two under until use what when while with without your zone";

/// Terms that are never capitalized.
const LOWERCASE_TERMS: [&str; 2] = ["eksctl ", "p99 "];

/// Formats text as a sentence. The first word is capitalized unless it may be a name. A period is added unless the text
/// ends in a command line.
pub(crate) fn format_sentence(text: &str) -> String {
    let text = text.trim();
    let first = text.split([' ', ',']).next().unwrap_or_default();
    let is_common = CAPITALIZABLE_WORDS.split_whitespace().any(|word| word == first);
    let mut sentence = if is_common { capitalized(text) } else { text.to_owned() };
    let ends_in_command = text.rsplit(' ').take(2).any(|word| word.starts_with("--")) && !text.ends_with(')');
    if !(text.is_empty() || ends_in_command || text.ends_with(['.', '?', '…'])) {
        sentence.push('.');
    }
    sentence
}

/// Joins clauses with periods, and capitalizes every clause except the first. The result has no final period. Returns
/// `None` if there are no clauses.
pub(crate) fn join_as_sentences(clauses: impl IntoIterator<Item = String>) -> Option<String> {
    clauses.into_iter().reduce(|text, next| format!("{text}. {}", capitalized(&next)))
}

pub(crate) fn capitalized(text: &str) -> String {
    if LOWERCASE_TERMS.iter().any(|term| text.starts_with(term)) {
        return text.to_owned();
    }
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// Shortens a long name to [`NAME_WIDTH_MAX`] columns, to leave space for the rest of the sentence.
pub(crate) fn shorten_name(name: &str) -> String {
    elide_middle(name, NAME_WIDTH_MAX)
}

/// Shortens `text` to `columns` by replacing its middle with an ellipsis. The end is kept, because generated names
/// often differ only in their last characters. In `namespace/name`, the namespace is shortened first.
pub(crate) fn elide_middle(text: &str, columns: usize) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }
    // In a weakness such as `single-replica:shop/web`, the kind matters more than the namespace.
    if let Some((kind, object)) = text.split_once(':').filter(|_| !text.contains(' '))
        && let Some((_, name)) = object.split_once('/')
        && let Some(left) = columns.checked_sub(width(kind) + ":…/".chars().count()).filter(|left| *left >= columns / 3)
    {
        return format!("{kind}:…/{}", elide_middle(name, left));
    }
    if let Some((namespace, name)) = text.split_once('/').filter(|_| !text.contains(' '))
        && let Some(left) = columns.checked_sub(width(name) + 1).filter(|left| *left >= NAMESPACE_WIDTH_MIN)
    {
        return format!("{}/{name}", truncate(namespace, left));
    }
    let end = suffix_within_width(text, columns / 3);
    truncate(text, columns - width(end)) + end
}

/// Returns the longest suffix of `text` that fits in `columns`.
pub(crate) fn suffix_within_width(text: &str, columns: usize) -> &str {
    let ends = text.char_indices().rev().map(|(at, _)| &text[at..]);
    ends.take_while(|end| width(end) <= columns).last().unwrap_or_default()
}

/// Returns the prefixes of `text` that end with a whole sentence, from the shortest to the longest. The last prefix is
/// the whole text.
pub(crate) fn sentence_prefixes(text: &str) -> Vec<&str> {
    let ends = separator_positions(text, ". ").into_iter().map(|at| &text[..=at]);
    ends.chain([text]).collect()
}

/// Returns the prefixes of a sentence that end before a semicolon, from the shortest to the longest.
pub(crate) fn clause_prefixes(sentence: &str) -> Vec<&str> {
    separator_positions(sentence, "; ").into_iter().map(|at| &sentence[..at]).collect()
}

/// Returns the positions of `separator` outside brackets and quotes.
fn separator_positions(text: &str, separator: &str) -> Vec<usize> {
    let (mut depth, mut is_quoted, mut found) = (0_u32, false, Vec::new());
    for (at, letter) in text.char_indices() {
        match letter {
            '(' | '[' => depth += 1,
            ')' | ']' => depth = depth.saturating_sub(1),
            '"' => is_quoted = !is_quoted,
            _ if depth == 0 && !is_quoted && text[at..].starts_with(separator) => found.push(at),
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sentence_keeps_the_case_of_names_and_adds_no_period_after_a_command() {
        assert_eq!(format_sentence("the zone is down"), "The zone is down.");
        assert_eq!(format_sentence("web has one replica"), "web has one replica.");
        assert_eq!(format_sentence("then pass --set a.b=1"), "then pass --set a.b=1");
    }

    #[test]
    fn sentences_do_not_end_inside_quotes_or_brackets() {
        let text = "It says \"No. Later\" (a. b). Next one.";
        assert_eq!(sentence_prefixes(text), ["It says \"No. Later\" (a. b).", text]);
        assert_eq!(clause_prefixes("a (b; c); d"), ["a (b; c)"]);
    }

    #[test]
    fn long_names_keep_both_ends() {
        assert_eq!(elide_middle("payments-gateway-canary-7", 12), "payment…ry-7");
        assert_eq!(elide_middle("notification/email-send", 16), "noti…/email-send");
        assert_eq!(elide_middle("notification/email-send", 12), "notific…send");
        assert_eq!(elide_middle("quorum:notification/email-send", 20), "quorum:…/email-send");
        assert_eq!(elide_middle("東京東京東京東京", 9), "東京東…京");
    }
}
