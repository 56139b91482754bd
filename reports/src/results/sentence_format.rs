//! Capitalizes and punctuates sentences.

/// Words that are capitalized at the start of a sentence. Any other word may be a name, whose case must not change.
const CAPITALIZABLE_WORDS: &str = "\
    a about access add after all already also although an another any apart application as at because before both \
    calls chance change choose clients containers control controllers create cross-zone delete dependency detection \
    disk drop each enable endpoint even every exclude fewer for from give harmless healthy if images in instance it \
    its keep larger latency less load longest lower make managed many meanwhile measure monthly more most neither \
    network new no node nodes none nothing on once one only optionally over peak pod pods private probably proxies \
    public pull raise recovery reduce remove replica replicas request requests resize restoring retries retry run \
    running runs scale-in scaling scheduling security service services set so some spread stores subnet suspend that \
    the then there these they this those time to today today's too two under undo unschedulable until up use users \
    webhook what when where whichever while with without your zone";

/// Terms that are never capitalized.
const LOWERCASE_TERMS: [&str; 4] = ["eksctl ", "p99 ", "etcd ", "ekssim "];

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

/// Returns a sentence as a clause, which starts in lower case unless its first word may be a name.
pub fn uncapitalized(text: &str) -> String {
    let first = text.split([' ', ',']).next().unwrap_or_default();
    let lower = first.to_lowercase();
    let is_common = first == capitalized(&lower) && CAPITALIZABLE_WORDS.split_whitespace().any(|word| word == lower);
    if is_common { format!("{lower}{}", &text[first.len()..]) } else { text.to_owned() }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sentence_keeps_the_case_of_names_and_adds_no_period_after_a_command() {
        assert_eq!(format_sentence("the zone is down"), "The zone is down.");
        assert_eq!(format_sentence("web has one replica"), "web has one replica.");
        assert_eq!(format_sentence("then pass --set a.b=1"), "Then pass --set a.b=1");
    }
}
