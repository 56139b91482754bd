//! What is wrong with an input, and where: one error per mistake, all of them at once.

use std::fmt;
use std::path::{Path, PathBuf};

/// One thing wrong with a file that a user wrote.
///
/// Shown as `file:line: field: problem`, and without the parts that it does not have.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InputError {
    /// The file, as the user named it.
    pub file: PathBuf,
    /// The line, from 1; 0 is the whole file.
    pub line: usize,
    /// The field, `managedNodeGroups[0].minSize`; empty where no field is meant.
    pub field: String,
    /// What was found, what is allowed, and the nearest valid name; no final period.
    pub problem: String,
}

impl InputError {
    /// An error at a line (from 1; 0 is the whole file) and a field (may be empty).
    pub fn new(file: &Path, line: usize, field: impl Into<String>, problem: impl Into<String>) -> Self {
        InputError { file: file.to_owned(), line, field: field.into(), problem: problem.into() }
    }
}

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

/// All that is wrong with one input: at least one error, in the order of their lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputErrors(pub Vec<InputError>);

impl InputErrors {
    /// Puts the errors into the order of their files and lines; equal ones are kept once.
    ///
    /// # Panics
    /// If there is none: whoever has no error has a result.
    pub fn new(mut errors: Vec<InputError>) -> Self {
        assert!(!errors.is_empty(), "only a faulty input has errors");
        errors.sort_by(|a, b| (&a.file, a.line).cmp(&(&b.file, b.line)));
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

/// The allowed name that is nearest to what was found, if one is near enough to be meant: at most a third of its
/// letters differ (by the Damerau-Levenshtein distance, in any case of letters). The first of equally near ones. A path
/// whose end is what was found is nearest of all.
pub fn nearest<'a>(found: &str, allowed: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let target = normalized(found);
    let length = target.chars().count();
    let limit = (length / 3).clamp(1, 6);
    let mut best: Option<(usize, &'a str)> = None;
    for name in allowed {
        if !found.is_empty() && name.rsplit_once('.').is_some_and(|(_, end)| end.eq_ignore_ascii_case(found)) {
            return Some(name);
        }
        let candidate = normalized(name);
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

/// `; did you mean NAME` where a name is near, else nothing: the end of a problem's sentence.
pub fn did_you_mean<'a>(found: &str, allowed: impl Iterator<Item = &'a str>) -> String {
    nearest(found, allowed).map_or_else(String::new, |name| format!("; did you mean {name}"))
}

/// The form of every error about a value's type or range: `expected an integer, found "many"`.
pub(crate) fn expected(what: impl fmt::Display, found: impl fmt::Display) -> String {
    format!("expected {what}, found {found}")
}

/// What a line has from the page that it was copied from, for the end of a problem's sentence.
pub(crate) fn hint_of_copy(line: &str) -> &'static str {
    match line {
        _ if line.trim_start().starts_with("```") => "; this line is a Markdown code fence, so remove it",
        _ if line.contains('\u{a0}') => {
            "; this line contains a no-break space, which is common in text copied from web pages"
        }
        _ => "",
    }
}

/// What is said of a value without more of it than a reader wants: of a word longer than 80 letters its beginning, and of a
/// text longer than 1,500 its beginning and its end.
pub(crate) fn legible(text: &str) -> String {
    const WORD: usize = 80;
    const ENDS: usize = 700;
    let word = |word: &str| match word.char_indices().nth(WORD) {
        Some(_) => word.chars().take(WORD - 3).chain("...".chars()).collect(),
        None => word.to_owned(),
    };
    let words = text.split(' ').map(word).collect::<Vec<_>>().join(" ");
    let count = words.chars().count();
    if count <= 2 * ENDS + 100 {
        return words;
    }
    let (first, last) = (words.chars().take(ENDS), words.chars().skip(count - ENDS));
    first.chain(" ... ".chars()).chain(last).collect()
}

/// A user's text in quotes, on one line, and not longer than a reader wants it.
pub(crate) fn quoted(text: &str) -> String {
    format!("{:?}", shortened(text))
}

/// A user's text, cut after 60 letters.
pub(crate) fn shortened(text: &str) -> String {
    match text.char_indices().nth(60) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// `a, b, c and 4 more`.
pub(crate) fn some_of(names: &[impl AsRef<str>], shown: usize) -> String {
    let first: Vec<&str> = names.iter().take(shown).map(AsRef::as_ref).collect();
    match names.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// Returns the first 80 characters of a name in lowercase. The limit bounds the cost of comparing two names.
fn normalized(name: &str) -> String {
    name.chars().take(80).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_shows_what_it_has() {
        let file = Path::new("a.yaml");
        assert_eq!(InputError::new(file, 3, "x.y", "found 1").to_string(), "a.yaml:3: x.y: found 1");
        assert_eq!(InputError::new(file, 0, "", "not there").to_string(), "a.yaml: not there");
    }

    #[test]
    fn what_a_copied_line_brings_is_named() {
        for (line, hint) in [("```toml", "remove it"), ("a =\u{a0}1", "no-break space"), ("a = 1", "")] {
            assert!(hint_of_copy(line).contains(hint) && hint.is_empty() == hint_of_copy(line).is_empty(), "{line}");
        }
    }

    #[test]
    fn a_long_value_is_told_in_part() {
        assert_eq!(legible("found a; allowed are b, c"), "found a; allowed are b, c");
        let (word, words) = ("ä".repeat(20_000), "ä ".repeat(20_000));
        assert_eq!(legible(&format!("found {word}; b is")), format!("found {}... b is", "ä".repeat(77)));
        let told = legible(&format!("found {words}; b is"));
        assert!(told.starts_with("found ä") && told.ends_with("ä ; b is") && told.chars().count() == 1_405, "{told}");
    }

    #[test]
    fn the_nearest_name_is_one_that_could_be_meant() {
        let names =
            ["m5.large", "m5.xlarge", "c5.large", "minSize", "maxSize", "exec.timeout", "etcd.election_timeout"];
        for (found, meant) in [
            ("m5.larg", Some("m5.large")),
            ("MinSize", Some("minSize")),
            ("mniSize", Some("minSize")),
            ("m5.xxlarge", Some("m5.xlarge")),
            ("election_timeout", Some("etcd.election_timeout")),
            ("entirely", None),
            ("", None),
        ] {
            assert_eq!(nearest(found, names.into_iter()), meant, "{found}");
        }
    }
}
