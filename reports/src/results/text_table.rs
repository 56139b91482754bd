//! A table of strings, which the terminal and the page both show.

use serde::Serialize;

/// A table of strings that are safe to print, for a terminal or a page.
#[derive(Default, Serialize)]
pub(crate) struct TextTable {
    /// Each column heading, and whether the column holds text rather than numbers.
    pub headings: Vec<(String, bool)>,
    pub rows: Vec<Vec<String>>,
}

impl TextTable {
    /// Creates a table whose first column names the rows, and whose other columns hold numbers.
    pub fn of_numbers(headings: impl IntoIterator<Item = impl Into<String>>, rows: Vec<Vec<String>>) -> TextTable {
        TextTable { headings: headings.into_iter().enumerate().map(|(at, it)| (it.into(), at == 0)).collect(), rows }
    }

    /// Marks the columns with these headings as text.
    pub fn with_text_in(mut self, headings: &[&str]) -> TextTable {
        self.headings.iter_mut().for_each(|(heading, is_text)| *is_text |= headings.contains(&heading.as_str()));
        self
    }
}
