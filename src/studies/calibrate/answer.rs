//! What `calibrate` says: how far off the model is, and the `--set` that would explain it.

use super::{CLOSE, Calibration, Explanation, MATTERS, is_uncertain};
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::{Answer, Cell, Column, Row, Sentence, set_flags, show_value};
use serde_json::json;
use sim_study::{Findings, Judged, Unit};

/// Curves that a reader can tell apart.
const CURVES: usize = 4;

/// `gap` is the drill's result minus the model's; `None` if they agree, or the model has no value.
pub(super) fn answer(
    asked: &Calibration<'_>,
    findings: &Findings,
    gap: Option<f64>,
    mut found: Vec<Explanation>,
    empty: Answer,
) -> Answer {
    let left = |of: &Explanation| asked.distance(&of.tries[0].1) / gap.map_or(1.0, f64::abs);
    let explains = |of: &Explanation| left(of) <= 2.0 * CLOSE;
    found.retain(|of| left(of) <= 1.0 - MATTERS);
    // Of those that explain it, the uncertain one that has to change least is the likeliest.
    let rank = |of: &Explanation| if explains(of) { libm::log(of.tries[0].0).abs() } else { left(of) };
    found.sort_by(|a, b| rank(a).total_cmp(&rank(b)));
    found.sort_by_key(|of| (!explains(of), !is_uncertain(of.parameter)));
    let set = |of: &Explanation| asked.set(of.parameter, of.tries[0].0).unwrap_or_default();
    let sets: Vec<String> = found.iter().filter(|of| explains(of)).map(set).collect();
    let mut sentences = comparison(asked, findings, gap);
    sentences.extend(
        gap.map(|_| match found.first().filter(|of| explains(of)) {
            Some(of) if is_uncertain(of.parameter) => format!("explained by: {}", set_flags(&sets[..1])),
            Some(_) => format!(
                "no uncertain parameter explains it alone; check whether your cluster has {}",
                set_flags(&sets[..1])
            ),
            None => "no parameter explains it alone, between a quarter and four times its value".to_owned(),
        })
        .map(|text| Sentence::answer(None, text)),
    );
    let row = |of: &Explanation| Row {
        name: of.parameter.path.to_owned(),
        cells: vec![
            Cell::words(format!("{:?}", of.parameter.confidence).to_lowercase()),
            Cell::figure(Unit::Count, of.tries[0].0, format!("× {:.2}", of.tries[0].0)),
            of.tries[0].1.clone(),
            Cell::figure(Unit::Share, 1.0 - left(of), format!("{:.0} %", 100.0 * (1.0 - left(of)))),
        ],
        why: Some(format!("{} {}", of.parameter.governs.trim(), set_flags(&[set(of)]))),
        ..Row::default()
    };
    let columns = [
        ("confidence", "its default is"),
        ("factor", "changed by"),
        ("simulated", "simulated"),
        ("explained", "of the gap"),
    ];
    let named = [
        ("measured", json!(asked.measured)),
        ("simulated", json!(asked.mean(findings))),
        ("explanations", json!(sets)),
    ];
    Answer {
        title: asked.plan.title.clone(),
        sentences,
        named: named.map(|(name, value)| (name.to_owned(), value)).into(),
        heading: "parameter".to_owned(),
        columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
        rows: found.iter().map(row).collect(),
        notes: vec!["Nothing was changed. One figure cannot tell parameters apart: take over a --set only where the drill's timeline bears it out.".to_owned()],
        pictures: responses(asked, &found).into_iter().chain(runs(asked, findings)).collect(),
        ..empty
    }
}

/// The drill beside the mean, and beside single runs: a drill is one run.
fn comparison(asked: &Calibration<'_>, findings: &Findings, gap: Option<f64>) -> Vec<Sentence> {
    let model = Cell::measured(findings, &asked.measure);
    let show = |value: f64| show_value(model.unit.unwrap_or(Unit::Count), value);
    let off = match (gap, model.value) {
        (_, None) => "the model gives no figure to compare".to_owned(),
        (None, _) => "they agree within that interval".to_owned(),
        (Some(gap), _) => {
            let share = (asked.measured > 0.0).then(|| format!(" ({:.0} %)", 100.0 * gap.abs() / asked.measured));
            format!(
                "the model is {}{} too {}",
                show(gap.abs()),
                share.unwrap_or_default(),
                if gap > 0.0 { "low" } else { "high" }
            )
        }
    };
    let first = format!("{}: measured {}, simulated {}; {off}", heading(asked), show(asked.measured), model.text);
    let mut sentences = vec![Sentence::answer(asked.agrees(&model).then_some(Judged::Met), first)];
    if let [low, .., high] = values(asked, findings)[..]
        && gap.is_some()
        && model.value.is_some()
    {
        let chance = match (low..=high).contains(&asked.measured) {
            true => "chance alone may explain one drill",
            false => "the drill lies outside all of them",
        };
        let text = format!("{} single runs give {} to {}: {chance}", findings.replications, show(low), show(high));
        sentences.push(Sentence::answer(None, text));
    }
    sentences
}

fn responses(asked: &Calibration<'_>, found: &[Explanation]) -> Option<Diagram> {
    let curve = |of: &Explanation| {
        let mut dots: Vec<Dot> = of.tries.iter().filter_map(|(factor, cell)| Dot::of(*factor, cell)).collect();
        dots.sort_by(|a, b| a.x.total_cmp(&b.x));
        Curve::line(of.parameter.path, dots)
    };
    Some(Diagram::Scatter(Scatter {
        title: format!("{}, as one parameter changes", heading(asked)),
        x: Axis::new("times its default", Unit::Count),
        y: with_the_drill(asked, found.first()?.tries[0].1.unit?),
        curves: found.iter().take(CURVES).map(curve).collect(),
    }))
}

fn runs(asked: &Calibration<'_>, findings: &Findings) -> Option<Diagram> {
    let dots = values(asked, findings).into_iter().zip(1..).map(|(y, x)| Dot {
        x: f64::from(x),
        y: Some(y),
        ..Dot::default()
    });
    Some(Diagram::Scatter(Scatter {
        title: format!("{}, in single runs of the model as it is", heading(asked)),
        x: Axis::new("runs, in rising order", Unit::Count),
        y: with_the_drill(asked, Cell::measured(findings, &asked.measure).unit?),
        curves: vec![Curve::line("", dots.collect())],
    }))
}

fn with_the_drill(asked: &Calibration<'_>, unit: Unit) -> Axis {
    Axis {
        limit: Some((asked.measured, format!("the drill: {}", show_value(unit, asked.measured)))),
        ..Axis::new("", unit)
    }
}

/// The measure in each run, in rising order.
fn values(asked: &Calibration<'_>, findings: &Findings) -> Vec<f64> {
    let column = findings.total.iter().position(|estimate| estimate.name == asked.measure);
    let mut values: Vec<f64> = findings.runs.iter().filter_map(|run| run.values[column?]).collect();
    values.sort_by(f64::total_cmp);
    values
}

fn heading(asked: &Calibration<'_>) -> String {
    Column::of_measure(&asked.measure).heading
}
