//! A change that is recommended.

use super::search::Search;
use crate::studies::shared::remedies::{Proposal, Trait};
use reports::Fix;
use reports::answer::Entry;
use reports::diagnosis::Cause;
use reports::results::short_answer::Action;
use reports::results::study_result::label::Label;

/// One recommended change.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Recommendation {
    /// The description, such as `add a NAT gateway in each zone`.
    pub name: String,
    /// The `--set` arguments that apply the change.
    pub sets: Vec<String>,
    /// The diagnosed cause that the change addresses.
    pub cause: Cause,
    /// The increase of the monthly cost, in US dollars.
    pub usd_a_month: f64,
    /// Whether the change also has a cost that is not simulated, such as a database standby.
    pub has_other_costs: bool,
    /// The drawback, as a sentence without a final period.
    pub drawback: String,
    /// The names of all objects that the change edits.
    pub objects: Vec<String>,
    /// The checks and preparations to complete before making the change. Each entry names all workloads that it applies
    /// to.
    pub check_first: Vec<String>,
    /// Whether the change is needed to meet an objective. If false, the change only prevents service outages.
    pub serves_objectives: bool,
    /// The same as `name`, unless that lists very many objects.
    short_name: String,
}

impl Recommendation {
    /// Returns the change as it is on a first screen.
    pub(crate) fn to_action(&self) -> Action {
        let cost = crate::studies::shared::fixes::format_cost(self.usd_a_month, self.has_other_costs);
        Action {
            text: self.short_name.clone(),
            cost,
            is_free: self.usd_a_month.abs() < 0.5 && !self.has_other_costs,
            check: self.drawback.clone(),
            ..Action::default()
        }
    }

    /// Returns the entry for `action`, which is this change. Its account names every object.
    pub(crate) fn entry(&self, action: Action) -> Entry {
        let in_full = format!("{}, {}. {}", self.name, action.cost, action.check);
        Entry::action(Label::Fix, action).in_full(in_full)
    }
}

pub(crate) fn recommendations(search: &Search<'_>) -> Vec<Recommendation> {
    let describe = |change: &Proposal| match search.effects_by_kind.get(&change.remedy) {
        Some(it) => Recommendation {
            serves_objectives: it.is_required_by_objective,
            ..recommendation(change, it.added_monthly_cost_usd)
        },
        None => recommendation(change, 0.0),
    };
    search.current_version.changes.iter().map(describe).collect()
}

pub(crate) fn recommendation(change: &Proposal, usd_a_month: f64) -> Recommendation {
    Recommendation {
        name: change.description(),
        short_name: change.short_description(),
        sets: change.sets(),
        cause: change.cause,
        usd_a_month,
        has_other_costs: change.kind().has(Trait::UnsimulatedCost),
        drawback: change.drawback(),
        objects: change.object_names(),
        check_first: change.cautions(|names| names.join(", ")),
        serves_objectives: true,
    }
}

pub(crate) fn format_cost(usd_a_month: f64, has_other_costs: bool) -> String {
    match has_other_costs {
        // The other costs can exceed a saving.
        true if usd_a_month < 0.5 => "at a cost that is not simulated".to_owned(),
        true => format!("{}, plus a cost that is not simulated", Fix::price(usd_a_month)),
        false => Fix::price(usd_a_month),
    }
}
