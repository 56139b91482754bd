//! The sentences of an answer that say which incidents a study has simulated.

use reports::answer::Entry;
use reports::results::sentence_format::uncapitalized;
use reports::results::short_answer::Topic;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::spec::Spec;

const LISTED_MAX: usize = 16;

/// Lists the distinct `titles`, for a screen whose table does not.
pub(crate) fn tested_incidents<'t>(titles: impl IntoIterator<Item = &'t str>) -> Option<Entry> {
    let mut distinct = Vec::new();
    for title in titles {
        if !distinct.contains(&title) {
            distinct.push(title);
        }
    }
    (!distinct.is_empty()).then(|| {
        Entry::context(
            Topic::Tested,
            format!("these incidents were simulated: {}", short_list(distinct, LISTED_MAX, ListStyle::And)),
        )
    })
}

/// Adds to the title of a scenario what it may hide: that nothing fails, or that a share of requests includes the failure.
pub(crate) fn describe_scenario(title: &str, model: &Model, is_missed: bool) -> String {
    let title = format!("each size was tested in this scenario: {}", uncapitalized(title));
    if Spec::of(model).steps().next().is_none() {
        format!("{title}, without any incident: no zone or node is lost")
    } else if is_missed && model.objectives.iter().any(|it| it.measure == "traffic.availability") {
        format!("{title}. The target for requests includes it; see `ekssim explain normal_operation`")
    } else {
        title
    }
}
