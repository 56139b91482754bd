//! Input errors with their file, line and field, and helpers for their messages.

use sim_kernel::CompactSort;
use std::fmt;
use std::path::{Path, PathBuf};

/// An error in an input file.
///
/// Displays as `file:line: field: problem`, omitting the parts that are absent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InputError {
    /// The path of the file, as the user gave it.
    pub file: PathBuf,
    /// The 1-based line, or 0 for the whole file.
    pub line: usize,
    /// The field path, such as `managedNodeGroups[0].minSize`; empty if the error concerns no field.
    pub field: String,
    /// The message, without a final period.
    pub problem: String,
}

impl InputError {
    /// Creates an error at a 1-based line (0 for the whole file) and a field, which may be empty.
    pub fn new(file: &Path, line: usize, field: impl Into<String>, problem: impl Into<String>) -> Self {
        InputError { file: file.to_owned(), line, field: field.into(), problem: problem.into() }
    }

    /// Says that the line is one of what the file renders, and not of the file.
    pub(crate) fn in_rendered_output(self) -> Self {
        let place = if self.line == 0 { "in".to_owned() } else { format!("in line {} of", self.line) };
        InputError { line: 0, problem: format!("{} ({place} the rendered output)", self.problem), ..self }
    }
}

/// The `field` of the error that lists the environments or the unread sources of a directory. Its `problem` has several lines.
pub const INVENTORY_FIELD: &str = "repository";

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.file.display())?;
        if self.line > 0 {
            write!(f, "{}:", self.line)?;
        }
        if !self.field.is_empty() {
            write!(f, " {}:", self.field)?;
        }
        write!(f, " {}", self.problem)
    }
}

impl std::error::Error for InputError {}

/// A non-empty list of input errors, sorted by file and line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputErrors(pub Vec<InputError>);

impl InputErrors {
    /// Sorts the errors by file and line, and removes duplicates.
    ///
    /// # Panics
    /// If `errors` is empty.
    pub fn new(mut errors: Vec<InputError>) -> Self {
        assert!(!errors.is_empty(), "the list of errors must not be empty");
        errors.compact_sort_by(|a, b| (&a.file, a.line).cmp(&(&b.file, b.line)));
        errors.dedup();
        InputErrors(errors)
    }
}

impl From<InputError> for InputErrors {
    fn from(error: InputError) -> Self {
        InputErrors(vec![error])
    }
}

impl fmt::Display for InputErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, error) in self.0.iter().enumerate() {
            if index > 0 {
                f.write_str("\n")?;
            }
            write!(f, "{error}")?;
        }
        Ok(())
    }
}

impl std::error::Error for InputErrors {}

/// Returns the name in `allowed` that is most similar to `found`. Returns `None` if every name differs from `found` in
/// more than about a third of the characters.
///
/// Similarity is measured by the optimal string alignment distance, ignoring case. If several names are equally
/// similar, the first is returned. A dotted name such as `etcd.election_timeout` always wins if `found` equals the part
/// after the last dot.
pub fn nearest<'a>(found: &str, mut allowed: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    nearest_non_generic(found, &mut allowed)
}

/// Implements [`nearest`] without a type parameter, so the code is compiled only once.
fn nearest_non_generic<'a>(found: &str, allowed: &mut dyn Iterator<Item = &'a str>) -> Option<&'a str> {
    let target = normalize_name(found);
    let length = target.chars().count();
    let limit = (length / 3).clamp(1, 6);
    let mut best: Option<(usize, &'a str)> = None;
    for name in allowed {
        if !found.is_empty() && name.rsplit_once('.').is_some_and(|(_, end)| end.eq_ignore_ascii_case(found)) {
            return Some(name);
        }
        let candidate = normalize_name(name);
        if candidate.chars().count().abs_diff(length) > limit {
            continue;
        }
        let distance = strsim::osa_distance(&target, &candidate);
        if distance <= limit && best.is_none_or(|(least, _)| distance < least) {
            best = Some((distance, name));
        }
    }
    best.map(|(_, name)| name)
}

/// Returns the message suffix `; did you mean NAME`, or an empty string if no name is similar.
pub fn did_you_mean<'a>(found: &str, allowed: impl Iterator<Item = &'a str>) -> String {
    nearest(found, allowed).map_or_else(String::new, |name| format!("; did you mean {name}"))
}

/// Formats an error about a value's type or range: `expected an integer, found "many"`.
pub(crate) fn expected_found_message(expectation: impl fmt::Display, found: impl fmt::Display) -> String {
    format!("expected {expectation}, found {found}")
}

/// Returns a hint to append to an error message if `line` shows signs of being copied from a web page, such as a
/// Markdown code fence. Returns an empty string otherwise.
pub(crate) fn copy_paste_hint(line: &str) -> &'static str {
    match line {
        _ if line.trim_start().starts_with("```") => "; this line is a Markdown code fence, so remove it",
        _ if line.contains('\u{a0}') => {
            "; this line contains a no-break space, which is common in text copied from web pages"
        }
        _ => "",
    }
}

/// Shortens an error message. Words longer than 80 characters are truncated. If the message is still longer than 1,500
/// characters, the middle part is replaced by `...`.
pub(crate) fn abbreviate_message(text: &str) -> String {
    const WORD_CHARS_MAX: usize = 80;
    const CHARS_KEPT_AT_EACH_END: usize = 700;
    let word = |word: &str| match word.char_indices().nth(WORD_CHARS_MAX) {
        Some(_) => word.chars().take(WORD_CHARS_MAX - 3).chain("...".chars()).collect(),
        None => word.to_owned(),
    };
    let words = text.split(' ').map(word).collect::<Vec<_>>().join(" ");
    let count = words.chars().count();
    if count <= 2 * CHARS_KEPT_AT_EACH_END + 100 {
        return words;
    }
    let (first, last) =
        (words.chars().take(CHARS_KEPT_AT_EACH_END), words.chars().skip(count - CHARS_KEPT_AT_EACH_END));
    first.chain(" ... ".chars()).chain(last).collect()
}

/// Quotes and escapes user input, truncated to 60 characters.
pub(crate) fn quoted(text: &str) -> String {
    format!("{:?}", truncated_input(text))
}

/// Truncates user input to 60 characters.
pub(crate) fn truncated_input(text: &str) -> String {
    match text.char_indices().nth(60) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// Returns the first 80 characters of a name in lowercase. The limit bounds the cost of comparing two names.
fn normalize_name(name: &str) -> String {
    name.chars().take(80).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_display_omits_absent_parts() {
        let file = Path::new("a.yaml");
        assert_eq!(InputError::new(file, 3, "x.y", "found 1").to_string(), "a.yaml:3: x.y: found 1");
        assert_eq!(InputError::new(file, 0, "", "not there").to_string(), "a.yaml: not there");
    }

    #[test]
    fn copy_paste_artifacts_get_a_hint() {
        for (line, hint) in [("```toml", "remove it"), ("a =\u{a0}1", "no-break space"), ("a = 1", "")] {
            assert!(
                copy_paste_hint(line).contains(hint) && hint.is_empty() == copy_paste_hint(line).is_empty(),
                "{line}"
            );
        }
    }

    #[test]
    fn long_messages_are_abbreviated() {
        assert_eq!(abbreviate_message("found a; allowed are b, c"), "found a; allowed are b, c");
        let (word, words) = ("ä".repeat(20_000), "ä ".repeat(20_000));
        assert_eq!(abbreviate_message(&format!("found {word}; b is")), format!("found {}... b is", "ä".repeat(77)));
        let message = abbreviate_message(&format!("found {words}; b is"));
        assert!(
            message.starts_with("found ä") && message.ends_with("ä ; b is") && message.chars().count() == 1_405,
            "{message}"
        );
    }

    #[test]
    fn name_is_suggested_only_if_it_resembles_the_input() {
        let names =
            ["m5.large", "m5.xlarge", "c5.large", "minSize", "maxSize", "exec.timeout", "etcd.election_timeout"];
        for (found, expected_name) in [
            ("m5.larg", Some("m5.large")),
            ("MinSize", Some("minSize")),
            ("mniSize", Some("minSize")),
            ("m5.xxlarge", Some("m5.xlarge")),
            ("election_timeout", Some("etcd.election_timeout")),
            ("entirely", None),
            ("", None),
        ] {
            assert_eq!(nearest(found, names.into_iter()), expected_name, "{found}");
        }
    }
}
