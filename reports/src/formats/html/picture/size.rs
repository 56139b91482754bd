//! The picture of `size`: the sizes as steps of cost, each with the reason why it is rejected.

use super::{Line, Mark, Picture, field, keep_foremost, monthly_cost, unmet_objectives};
use crate::results::sentence_format::capitalized;
use crate::results::{Cell, Row, StudyResult, VerdictStatus};
use sim_kernel::CompactSort;

pub(super) fn cost_steps(result: &StudyResult) -> Picture {
    let mut rows = Vec::from_iter(&result.rows);
    rows.compact_sort_by_key(|row| monthly_cost(result, row).map(|usd| usd as i64));
    let chosen = rows.iter().position(|row| row.is_chosen).unwrap_or(rows.len());
    let mut rows = keep_foremost(rows, |index, row| (row.is_minor, index.abs_diff(chosen)));
    // The steps go down from the answer. The largest size that failed the capacity check stands for all such sizes.
    rows.reverse();
    rows.dedup_by(|smaller, larger| monthly_cost(result, smaller).or(monthly_cost(result, larger)).is_none());
    let today = field(result, "current_usd_a_month").as_f64();
    let mut picture = Picture {
        title: "Which is the cheapest size that is enough?".to_owned(),
        subtitle: format!("{}. A bar is the monthly cost.", capitalized(&result.heading)),
        lines: rows.into_iter().map(|row| line(result, row)).collect(),
        threshold: today.map(|usd| Mark::number(usd.round(), format!("today: {}", Cell::usd(usd).text))),
        ..Picture::default()
    };
    picture.note_omitted(result.rows.len(), "other size");
    picture
}

fn line(result: &StudyResult, row: &Row) -> Line {
    let cost = monthly_cost(result, row).map_or(Mark::words(None, "ruled out"), |usd| Mark::of(&Cell::usd(usd)));
    let is_met = row.outcome == Some(VerdictStatus::Met);
    let tag = match (row.is_chosen, is_met) {
        (true, true) => "chosen",
        (true, false) => "best found",
        (false, _) => "",
    };
    let detail = match &row.why {
        _ if is_met => "enough".to_owned(),
        Some(why) if !row.is_chosen => why.clone(),
        _ => unmet_objectives(result, row, None).join("; "),
    };
    Line { tag, ..Line::new(&row.name, [Mark { verdict: row.outcome, detail, ..cost }]) }
}
