//! `--selector`: label matchers that are added to every series selector.

use crate::cli::exit::Failure;

/// Label matchers in PromQL's syntax.
#[derive(Debug, Default)]
pub struct Selector {
    /// The label name and the full text of each matcher.
    matchers: Vec<(String, String)>,
}

impl Selector {
    /// Parses matchers such as `cluster="prod",env=~"a|b"`. Surrounding braces are optional. The quotes are optional
    /// too, because a shell may have removed them.
    pub fn parse(texts: &[String]) -> Result<Selector, Failure> {
        let mut selector = Selector::default();
        for text in texts {
            let trimmed = text.trim();
            let inside = trimmed.strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
            selector.add_matchers(inside.unwrap_or(trimmed)).ok_or_else(|| {
                Failure::Usage(format!("--selector: expected label matchers such as cluster=\"prod\", found '{text}'"))
            })?;
        }
        Ok(selector)
    }

    fn add_matchers(&mut self, mut text: &str) -> Option<()> {
        loop {
            text = text.trim_start();
            let (label, rest) = text.split_at(text.find(|it: char| !it.is_ascii_alphanumeric() && it != '_')?);
            let rest = rest.trim_start();
            let operator = ["=~", "!~", "!=", "="].into_iter().find(|operator| rest.starts_with(operator))?;
            let (value, rest) = split_value(rest[operator.len()..].trim_start())?;
            if !label.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_') || label == "__name__" {
                return None;
            }
            self.matchers.push((label.to_owned(), format!("{label}{operator}{value}")));
            match rest.trim() {
                "" | "," => return Some(()),
                rest => text = rest.strip_prefix(',')?,
            }
        }
    }

    /// Formats a series selector as `metric{filter,matchers}`.
    pub fn series_selector(&self, metric: &str, filter: &str) -> String {
        let matchers = self.matchers.iter().map(|(_, matcher)| matcher.as_str());
        let all: Vec<&str> = [filter].into_iter().filter(|filter| !filter.is_empty()).chain(matchers).collect();
        if all.is_empty() { metric.to_owned() } else { format!("{metric}{{{}}}", all.join(",")) }
    }

    pub fn filters_on_label(&self, label: &str) -> bool {
        self.matchers.iter().any(|(known, _)| known == label)
    }
}

/// Parses the label value at the start of `text`. Returns the value as a quoted PromQL string, and the rest of `text`.
fn split_value(text: &str) -> Option<(String, &str)> {
    let Some(quote) = text.chars().next().filter(|first| ['"', '\'', '`'].contains(first)) else {
        let (value, rest) = text.split_at(text.find(',').unwrap_or(text.len()));
        let is_plain =
            !value.trim().is_empty() && !value.trim().contains(|it: char| "\"'`{}= ".contains(it) || it.is_control());
        return is_plain.then(|| (format!("\"{}\"", value.trim().replace('\\', "\\\\")), rest));
    };
    let mut is_escaped = false;
    for (index, letter) in text.char_indices().skip(1).take_while(|(_, letter)| !letter.is_control()) {
        if letter == quote && !is_escaped {
            return Some((text[..=index].to_owned(), &text[index + 1..]));
        }
        is_escaped = letter == '\\' && !is_escaped && quote != '`';
    }
    None
}
