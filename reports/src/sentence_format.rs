//! Text helpers for sentences: capitalization, punctuation, and the shortening of names in detailed tables.

use crate::text::{truncate, width};

/// The minimum width of a shortened namespace, including the ellipsis.
const NAMESPACE_WIDTH_MIN: usize = 4;

/// Words that are capitalized at the start of a sentence. Any other word may be a name, whose case must not change.
const CAPITALIZABLE_WORDS: &str = "a add after all already also an another apart application as at because before both calls \
    chance change clients containers control controllers create delete dependency detection disk drop each enable every exclude fewer \
    for from give harmless healthy if images in instance it its keep larger latency load longest lower monthly more most new \
    no node nodes none nothing on one only over peak pod pods private public probably pull raise recovery remove replica replicas \
    request requests restoring retries retry run running scale-in scheduling set some service services spread stores subnet suspend the there these \
    this time to two under until use what when while with without your zone";

/// Terms that are never capitalized.
const LOWERCASE_TERMS: [&str; 2] = ["eksctl ", "p99 "];

/// Formats text as a sentence. The first word is capitalized unless it may be a name. A period is added unless the text
/// ends in a command line.
pub(crate) fn format_sentence(text: &str) -> String {
    let text = text.trim();
    let mut sentence = capitalized_unless_a_name(text);
    let ends_in_command = text.rsplit(' ').take(2).any(|word| word.starts_with("--")) && !text.ends_with(')');
    if !(text.is_empty() || ends_in_command || text.ends_with(['.', '?', '…'])) {
        sentence.push('.');
    }
    sentence
}

/// Capitalizes the first word if it is a common one. Any other may be a name.
pub fn capitalized_unless_a_name(text: &str) -> String {
    let first = text.split([' ', ',']).next().unwrap_or_default();
    let is_common = CAPITALIZABLE_WORDS.split_whitespace().any(|word| word == first);
    if is_common { capitalized(text) } else { text.to_owned() }
}

/// Joins clauses with periods, and capitalizes every clause except the first. The result has no final period. Returns
/// `None` if there are no clauses.
pub(crate) fn join_as_sentences(clauses: impl IntoIterator<Item = String>) -> Option<String> {
    clauses.into_iter().reduce(|text, next| format!("{text}. {}", capitalized(&next)))
}

/// Capitalizes the first letter, unless the text starts with a term that is always in lowercase.
pub fn capitalized(text: &str) -> String {
    if LOWERCASE_TERMS.iter().any(|term| text.starts_with(term)) {
        return text.to_owned();
    }
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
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
fn suffix_within_width(text: &str, columns: usize) -> &str {
    let ends = text.char_indices().rev().map(|(at, _)| &text[at..]);
    ends.take_while(|end| width(end) <= columns).last().unwrap_or_default()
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
    fn long_names_keep_both_ends() {
        assert_eq!(elide_middle("payments-gateway-canary-7", 12), "payment…ry-7");
        assert_eq!(elide_middle("notification/email-send", 16), "noti…/email-send");
        assert_eq!(elide_middle("notification/email-send", 12), "notific…send");
        assert_eq!(elide_middle("quorum:notification/email-send", 20), "quorum:…/email-send");
        assert_eq!(elide_middle("東京東京東京東京", 9), "東京東…京");
    }
}
