//! The picture of `availability`: the downtime of a year against what the target allows.

use super::{Line, Mark, Picture, cell, cell_text, field};
use crate::results::diagram::Diagram;
use crate::results::numbers::show;
use crate::results::study_result::scorecard::incident_name;
use crate::results::{Row, StudyResult, VerdictStatus};
use serde::Deserialize;
use sim_study::Unit;

const CAUSES_MAX: usize = 4;

pub(super) fn bars(result: &StudyResult) -> Option<Picture> {
    let Diagram::Scatter(curve) = result.pictures.first()? else { return None };
    let (allowed_s, target) = curve.x.limit.clone()?;
    // The results of earlier releases have no routine changes.
    let of_year = |name: &str| field(result, "whole_year").get(name).unwrap_or(field(result, name));
    let causes = Vec::<Row>::deserialize(of_year("causes")).unwrap_or_else(|_| result.rows.clone());
    let years = [
        ("a typical year", "half of all years are no worse", of_year("ordinary_year_minutes")),
        ("a bad year", "at most 1 year in 20 is worse", of_year("bad_year_minutes")),
        ("the long-term average", "includes rare, long outages", &of_year("minutes_a_year")["value"]),
    ];
    let mut lines = Vec::new();
    for (name, detail, minutes) in years {
        let seconds = 60.0 * minutes.as_f64()?;
        let verdict = Some(if seconds <= allowed_s { VerdictStatus::Met } else { VerdictStatus::Missed });
        let text =
            if seconds > 1e-6 && seconds < 0.5 { "< 1 s".to_owned() } else { show(Unit::Seconds, seconds.round()) };
        let mark = Mark { verdict, detail: detail.to_owned(), ..Mark::number(seconds, text) };
        lines.push(Line::new(name, [mark]));
    }
    for row in causes.iter().take(CAUSES_MAX) {
        let Some(downtime) = cell(result, row, "a_year").filter(|cell| cell.value >= Some(1.0)) else { continue };
        let detail = format!("{} a year, {} each", cell_text(result, row, "rate"), cell_text(result, row, "each"));
        lines.push(Line::new(
            format!("of which {}", incident_name(&row.name).replace('-', " ")),
            [Mark { detail, ..Mark::of(downtime) }],
        ));
    }
    let subject = of_year("service").as_str().map(|name| format!(" of {name}, the worst service,"));
    Some(Picture {
        title: "How does the downtime of a year compare with the target?".to_owned(),
        subtitle: format!(
            "A bar is the downtime{} in one year, without bad releases and other human errors.",
            subject.unwrap_or_default()
        ),
        lines,
        threshold: Some(Mark::number(allowed_s, target)),
        ..Picture::default()
    })
}
