//! `ekssim reference PAGE`: prints the reference for scenario files, parameters, metrics, weaknesses or incidents.

use super::explain::Topic;
use crate::cli::arguments::ReferencePage;
use crate::cli::exit::{Completion, Failure};
use crate::cli::terminal;
use scenarios::Page;

/// Prints a page of the reference in Markdown.
///
/// # Errors
/// If stdout cannot be written.
pub fn reference(page: ReferencePage) -> Result<Completion, Failure> {
    let text = match page {
        ReferencePage::Scenario => scenarios::reference(Page::Scenario),
        ReferencePage::Parameters => scenarios::reference(Page::Parameters),
        ReferencePage::Metrics => scenarios::reference(Page::Measures),
        ReferencePage::Weaknesses => Topic::Weaknesses.reference(),
        ReferencePage::Incidents => Topic::Incidents.reference(),
    };
    terminal::print(&text)?;
    Ok(Completion::Success)
}
