//! Finds the links in a parameter's source text, which is the citation for the default value.
//!
//! The text starts with one of the following:
//!
//! - a URL;
//! - a GitHub file, issue or pull request, such as `kubernetes/kubernetes pkg/kubelet/kubelet.go`;
//! - a file of this project, which gets no link;
//! - `assumed: `, followed by a reason.

use super::Declaration;
use serde::Serialize;

/// The prefix that marks a default value as an assumption. It starts the source text if the value is neither documented
/// nor measured.
#[cfg(test)]
pub(crate) const ASSUMED: &str = "assumed: ";

/// A segment of the citation for a default value: text with an optional link.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct SourcePart {
    /// The display text. URLs omit `https://`.
    pub text: String,
    /// The URL that the text links to; `None` for plain text.
    pub address: Option<String>,
}

impl Declaration {
    /// Splits the citation in [`Declaration::source`] into text and link segments.
    pub fn source_parts(&self) -> Vec<SourcePart> {
        split_citation(self.source)
    }
}

fn split_citation(source: &str) -> Vec<SourcePart> {
    let mut parts: Vec<SourcePart> = Vec::new();
    let mut rest = source;
    while !rest.is_empty() {
        let (length, address) = match parse_link(rest) {
            Some((length, address)) => (length, Some(address)),
            None => (rest.find(' ').map_or(rest.len(), |space| space + 1), None),
        };
        let (text, after) = rest.split_at(length);
        rest = after;
        match parts.last_mut() {
            Some(last) if last.address.is_none() && address.is_none() => last.text.push_str(text),
            _ => parts.push(SourcePart { text: text.trim_start_matches("https://").to_owned(), address }),
        }
    }
    parts
}

/// Parses a link at the start of `text`, and returns its length in bytes and its URL.
fn parse_link(text: &str) -> Option<(usize, String)> {
    let mut words = text.split(' ');
    let first = words.next()?;
    if first.starts_with("https://") {
        let page = trim_punctuation(first);
        return Some((page.len(), page.to_owned()));
    }
    if !is_repository_name(first) {
        return None;
    }
    let second = words.next()?;
    let (kind, number) = match second {
        "issue" | "issues" => ("issues", words.next()?),
        "pull" if words.next() == Some("request") => ("pull", words.next()?),
        _ if second.contains(['/', '.']) || second == "data" => ("blob/HEAD", second),
        _ => return None,
    };
    let target = trim_punctuation(number);
    let length = number.as_ptr() as usize - text.as_ptr() as usize + target.len();
    Some((length, format!("https://github.com/{first}/{kind}/{target}")))
}

/// Strips trailing punctuation from a word.
fn trim_punctuation(word: &str) -> &str {
    word.trim_end_matches([':', ';', ',', '.', ')'])
}

/// Returns whether a word has the form `owner/name`, like a GitHub repository.
fn is_repository_name(word: &str) -> bool {
    let is_name = |name: &str| name.len() > 1 && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    word.split_once('/').is_some_and(|(owner, name)| is_name(owner) && is_name(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::{Confidence, DECLARATIONS};
    use std::path::Path;

    const OWN_FILE_PREFIX: &str = "sim-core/";

    #[test]
    fn citation_parser_finds_urls_and_github_references() {
        let found = |source: &str| -> Vec<String> {
            split_citation(source).into_iter().filter_map(|part| part.address).collect()
        };
        let github = |path: &str| format!("https://github.com/{path}");
        assert_eq!(found("https://go.dev/doc/: a note"), ["https://go.dev/doc/"]);
        assert_eq!(
            found("kubernetes/kubernetes pkg/kubelet/kubelet.go: MaxImageBackOff"),
            [github("kubernetes/kubernetes/blob/HEAD/pkg/kubelet/kubelet.go")]
        );
        assert_eq!(
            found("etcd-io/etcd issue 7156 (480 MB/s, 50 puts/s on 8 cores); etcd-io/etcd pull request 12: no"),
            [github("etcd-io/etcd/issues/7156"), github("etcd-io/etcd/pull/12")]
        );
        assert!(found("assumed: 20 requests/s of a CI system; not measured").is_empty());
    }

    #[test]
    fn source_parts_join_to_the_original_citation() {
        for declared in DECLARATIONS {
            let text: String = declared.source_parts().into_iter().map(|part| part.text).collect();
            assert_eq!(text, declared.source.replace("https://", ""), "{}", declared.path);
        }
    }

    #[test]
    fn every_source_starts_with_a_link_or_a_file_or_is_marked_assumed() {
        for declared in DECLARATIONS {
            let (path, source) = (declared.path, declared.source);
            if source.starts_with(ASSUMED) {
                assert_eq!(declared.confidence, Confidence::Inferred, "{path}: {source}");
            } else if !source.starts_with(OWN_FILE_PREFIX) {
                assert!(declared.source_parts()[0].address.is_some(), "{path}: no link at the start of: {source}");
            }
        }
    }

    #[test]
    fn cited_files_of_this_repository_exist() {
        let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
        let root = folders.find(|it| it.join("Cargo.lock").is_file()).expect("the workspace");
        let words = DECLARATIONS.iter().flat_map(|declared| declared.source.split(' '));
        let files: Vec<&str> = words.filter(|word| word.starts_with(OWN_FILE_PREFIX)).map(trim_punctuation).collect();
        assert!(!files.is_empty() && files.iter().all(|file| root.join(file).is_file()), "{files:?}");
    }
}
