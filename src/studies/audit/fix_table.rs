//! The patch of each weakness, and the page's table of them.

use super::fixes::Fixes;
use super::survey::Survey;
use super::weaknesses::Weakness;
use super::wording;
use crate::studies::shared::fixes::WeaknessPatch;
use reports::results::audit as data;
use reports::{Cell, Column, Detail, Row};

pub(super) fn patches(weaknesses: &[Weakness], survey: &Survey, fixes: &Fixes) -> Vec<WeaknessPatch> {
    let mut patches = Vec::new();
    for fix in &fixes.all {
        let Some(weakness) = weaknesses.iter().find(|it| it.id == fix.weakness) else { continue };
        let problem = format!("{}. {}", weakness.main().impact.cause.text, wording::effect(weakness, survey));
        let effect = fixes.runs_with(fix).map(|it| it.describe_effect(weakness, survey)).or(fix.objection.clone());
        WeaknessPatch::new(fix, problem, effect.unwrap_or_default(), fixes.prices.of_fix(&fix.weakness))
            .add_to(&mut patches);
    }
    patches
}

pub(super) fn build(
    patches: &[WeaknessPatch],
    (weaknesses, described): (&[Weakness], &[data::Weakness]),
    survey: &Survey,
) -> Option<Detail> {
    let mut rows = Vec::new();
    for patch in patches.iter().cloned() {
        let (name, others) = patch.weaknesses.split_first()?;
        let at = described.iter().position(|it| it.name == *name)?;
        let (source, before) =
            (described[at].source.clone().unwrap_or_default(), describe_worst(&weaknesses[at], survey));
        let edit = if patch.is_recommended { patch.title } else { format!("you decide: {}", patch.title) };
        // The patch's README has the other conditions, and the downtime that stays within the limit.
        let question =
            patch.conditions.into_iter().next().filter(|_| !patch.is_recommended && patch.objection.is_none());
        let drawback = Vec::from_iter([patch.drawback].into_iter().chain(question)).join("; ");
        let effect = if patch.effect.starts_with("gone: ") { "gone".to_owned() } else { patch.effect };
        let cells = [edit, source, before, effect, patch.price, drawback].map(Cell::words).into();
        let name = if others.is_empty() { name.clone() } else { format!("{name} and {} more", others.len()) };
        rows.push(Row { name, cells, ..Row::default() });
    }
    let columns = ["edit", "file", "before", "after", "price", "drawback"].map(|name| Column::new(name, name)).into();
    (!rows.is_empty()).then(|| Detail { heading: data::FIX_TABLE.to_owned(), columns, rows })
}

/// Describes the longest outage of a weakness, or else its main harm.
pub(super) fn describe_worst(weakness: &Weakness, survey: &Survey) -> String {
    let findings = weakness.primary_findings();
    let worst = findings
        .fold(weakness.main(), |worst, it| if it.impact.downtime_s > worst.impact.downtime_s { it } else { worst });
    format!("{} in {}", wording::harm(worst), survey.case_of(worst).title())
}
