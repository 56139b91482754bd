//! The picture of `headroom`: a bar for each limit, as long as the growth that it allows.

use super::{Line, Mark, Picture, cell, cell_text, field, keep_foremost};
use crate::results::summary::count_with_noun;
use crate::results::{Row, StudyResult, VerdictStatus};
use sim_kernel::CompactSort;
use sim_study::Unit;

pub(super) fn bars(result: &StudyResult) -> Option<Picture> {
    let data = field(result, "headroom");
    let (required, horizon) = (data["required_growth"].as_f64()?, data["horizon"].as_f64()?);
    let mut lines = Vec::from_iter(result.rows.iter().filter_map(|row| line(result, row, horizon)));
    let judged = lines.len();
    let growth = |line: &Line| line.marks[0].value.unwrap_or(f64::MAX);
    let is_missed = |line: &Line| line.marks[0].verdict == Some(VerdictStatus::Missed);
    lines.compact_sort_by(|a, b| is_missed(b).cmp(&is_missed(a)).then(growth(a).total_cmp(&growth(b))));
    let first = lines.first_mut().filter(|line| is_missed(line) || Some(growth(line)) == data["growth"].as_f64());
    first.into_iter().for_each(|line| line.tag = "runs out first");
    let label = if required > 1.0 { format!("needed: {required}x") } else { "today: 1x".to_owned() };
    let mut picture = Picture {
        title: "How far can the cluster grow before each limit is reached?".to_owned(),
        subtitle: "A bar is the growth that a limit allows, as a multiple of today's load.".to_owned(),
        lines: keep_foremost(lines, |_, line| (!is_missed(line), line.marks[0].value.is_none())),
        threshold: Some(Mark::number(required, label)),
        ..Picture::default()
    };
    picture.note_omitted(judged, "other limit");
    let unmeasured = (result.rows.len() - judged) as u64;
    picture.notes.extend(
        (unmeasured > 0).then(|| format!("Not measured, so not judged: {}.", count_with_noun(unmeasured, "limit"))),
    );
    Some(picture)
}

/// Returns `None` for a limit that was not measured.
fn line(result: &StudyResult, row: &Row, horizon: f64) -> Option<Line> {
    let reach = cell(result, row, "breaks_at")?;
    let used = cell(result, row, "used").filter(|cell| cell.value.is_some());
    let used = used.map(|cell| format!("{} used", cell.text));
    let effect = reach.unit.map(|_| format!("at the limit, {}", cell_text(result, row, "effect")));
    let detail = Vec::from_iter(used.into_iter().chain(effect)).join("; ");
    let mut mark = Mark { verdict: row.outcome, detail, ..Mark::of(reach) };
    match reach.unit {
        Some(Unit::Count) => {}
        // A service's margin, or the days until etcd is full, is not on the scale of growth.
        Some(_) => (mark.value, mark.text) = (None, format!("left: {}", reach.text)),
        None => (mark.value, mark.is_lower_bound) = (Some(row.outcome.map(|_| horizon)?), true),
    }
    Some(Line::new(&row.name, [mark]))
}
