//! Decides which comments are harmless enough for a diff that cannot do without their line.

const WORDS_MAX: usize = 12;
const WORD_LENGTH_MAX: usize = 12;
/// The maximum length of a number, or of an abbreviation such as `HPA`.
const SHORT_WORD_LENGTH_MAX: usize = 3;
/// Parts of words that announce a secret.
const SECRET_WORDS: [&str; 18] = [
    "admin", "auth", "bearer", "code", "cred", "key", "licen", "login", "pass", "phrase", "pin", "pw", "root", "salt",
    "secret", "seed", "token", "user",
];

/// Whether the text after a `#` is a few ordinary words and small numbers, none of which announces a secret.
pub(super) fn is_plain_prose(comment: &str) -> bool {
    let lowercase = comment.to_ascii_lowercase();
    let words = Vec::from_iter(comment.trim_start_matches('#').split_ascii_whitespace());
    words.len() <= WORDS_MAX
        && comment.matches(|it: char| it.is_ascii_digit()).count() <= SHORT_WORD_LENGTH_MAX
        && words.into_iter().all(is_ordinary_word)
        && !SECRET_WORDS.iter().any(|word| lowercase.contains(word))
}

fn is_ordinary_word(word: &str) -> bool {
    let word = word.trim_start_matches('(').trim_end_matches([')', '.', ',', ';']);
    let word = word.trim_end_matches("'s").trim_end_matches("'t");
    let is_alphabetic = word.bytes().all(|it| it.is_ascii_alphabetic());
    if word.len() <= SHORT_WORD_LENGTH_MAX {
        return is_alphabetic || word.bytes().all(|it| it.is_ascii_digit());
    }
    // Random letters tend to have long runs of consonants.
    let is_pronounceable = word.split(|it| "aeiouyAEIOUY".contains(it)).all(|run| run.len() <= 4);
    is_alphabetic
        && is_pronounceable
        && word.len() <= WORD_LENGTH_MAX
        && word.bytes().skip(1).all(|it| it.is_ascii_lowercase())
}
