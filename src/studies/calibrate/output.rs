//! The output of `ekssim calibrate`: the difference between the simulation and the drill, and the `--set` arguments
//! that would explain it.

use super::{Calibration, EXPLAINED_GAP_TOLERANCE, ParameterFit, is_uncertain};
use reports::answer::{Answer, Entry};
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Row, StudyResult, set_flags, show_value};
use serde_json::json;
use sim_eks::quantity::counted;
use sim_kernel::CompactSort;
use sim_study::{Findings, Unit, VerdictStatus};

/// The maximum number of curves in a chart.
const CURVES_MAX: usize = 4;

/// Builds the study's result. `gap` is the measured value minus the simulated one. It is `None` if the two agree, or if
/// the simulation has no value for the metric.
pub(super) fn build_result(
    calibration: &Calibration<'_>,
    findings: &Findings,
    gap: Option<f64>,
    mut found: Vec<ParameterFit>,
    empty: StudyResult,
) -> StudyResult {
    let remaining = |explanation: &ParameterFit| calibration.remaining_gap_fraction(explanation, gap.unwrap_or(1.0));
    let explains = |explanation: &ParameterFit| remaining(explanation) <= EXPLAINED_GAP_TOLERANCE;
    // The most likely explanation is the uncertain parameter that has to change least.
    let rank = |explanation: &ParameterFit| {
        if explains(explanation) { libm::log(explanation.tested_factors[0].0).abs() } else { remaining(explanation) }
    };
    found.compact_sort_by(|a, b| rank(a).total_cmp(&rank(b)));
    found.compact_sort_by_key(|explanation| (!explains(explanation), !explanation.is_uncertain()));
    let sets: Vec<Vec<String>> = found
        .iter()
        .filter(|explanation| explains(explanation))
        .map(|explanation| explanation.sets(calibration))
        .collect();
    let mut answer = compare(calibration, findings, gap);
    if gap.is_some() {
        answer.add(describe_explanations(sets.len()));
        answer.add(Label::NextStep.entry("pass the drill's events with --observed to compare each stage"));
        answer.screen.next_note = Some("Repeat this with --observed and the drill's events.".to_owned());
    }
    let columns = [
        ("confidence", "confidence"),
        ("factor", "factor"),
        ("simulated", "simulated"),
        ("explained", "gap explained"),
    ];
    let named = [
        ("measured", json!(calibration.measured)),
        ("simulated", json!(calibration.simulated_mean(findings))),
        ("explanations", json!(sets)),
    ];
    StudyResult {
        title: calibration.plan.title.clone(),
        named: named.map(|(name, value)| (name.to_owned(), value)).into(),
        heading: "parameter".to_owned(),
        columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
        rows: found
            .iter()
            .map(|explanation| explanation_row(calibration, explanation, 1.0 - remaining(explanation)))
            .collect(),
        notes: vec![
            "Nothing was changed. A single measurement cannot tell parameters apart, so use a --set only if the \
             drill's timeline supports it."
                .to_owned(),
        ],
        pictures: response_curves_chart(calibration, &found)
            .into_iter()
            .chain(individual_runs_chart(calibration, findings))
            .collect(),
        ..empty
    }
    .with_answer_and_tables(answer, 1)
}

/// Returns the sentence that concludes the result for a single measurement. The sentence names no parameter, because a
/// delay in any stage would give the same total duration.
fn describe_explanations(explanation_count: usize) -> Entry {
    let found = match explanation_count {
        0 => "No parameter reproduces it between 0.25 and 4 times its value".to_owned(),
        count => format!("The table has {} that would reproduce it", counted(count, "change")),
    };
    Entry::also(format!("One measurement cannot tell which stage differs, or whether a mechanism is missing. {found}"))
}

fn explanation_row(calibration: &Calibration<'_>, explanation: &ParameterFit, explained: f64) -> Row {
    let (confidence, description) = match explanation.influences[..] {
        [one] => (format!("{:?}", one.parameter.confidence).to_lowercase(), one.parameter.governs.trim()),
        _ => (String::new(), "All of these combined."),
    };
    let (factor, simulated) = explanation.tested_factors[0].clone();
    let cells = vec![
        Cell::words(confidence),
        Cell::figure(Unit::Count, factor, format!("× {factor:.2}")),
        simulated,
        Cell::figure(Unit::Share, explained, format!("{:.0} %", 100.0 * explained)),
    ];
    let why = format!("{description} {}", set_flags(&explanation.sets(calibration)));
    Row { name: explanation.name().to_owned(), cells, why: Some(why), ..Row::default() }
}

impl ParameterFit {
    fn name(&self) -> &'static str {
        if let [one] = self.influences[..] { one.parameter.path } else { "together" }
    }

    fn is_uncertain(&self) -> bool {
        self.influences.iter().all(|influence| is_uncertain(influence.parameter))
    }

    fn sets(&self, calibration: &Calibration<'_>) -> Vec<String> {
        calibration.scaled_settings(&self.influences, self.tested_factors[0].0)
    }
}

/// Returns sentences that compare the measured value with the simulated mean. A drill is only one observation, so the
/// sentences also compare the value with the range of the individual runs.
fn compare(calibration: &Calibration<'_>, findings: &Findings, gap: Option<f64>) -> Answer {
    let simulated = Cell::measured(findings, &calibration.measure);
    let show = |value: f64| show_value(simulated.unit.unwrap_or(Unit::Count), value);
    let agreement = match (gap, simulated.value) {
        (_, None) => "The simulation has no value to compare with the drill".to_owned(),
        (None, _) => "The simulation agrees with the drill within its confidence interval".to_owned(),
        (Some(gap), _) => {
            let share =
                (calibration.measured > 0.0).then(|| format!(" ({:.0} %)", 100.0 * gap.abs() / calibration.measured));
            format!(
                "The simulation is {}{} too {}",
                show(gap.abs()),
                share.unwrap_or_default(),
                if gap > 0.0 { "low" } else { "high" }
            )
        }
    };
    let first = format!(
        "{agreement}: {} measured {}, simulated {}",
        metric_heading(calibration),
        show(calibration.measured),
        simulated.text
    );
    // Agreement with a drill is no verdict on the cluster.
    let mut answer = Answer::default();
    answer
        .add(Entry::conclusion(first).stating(calibration.agrees_with_drill(&simulated).then_some(VerdictStatus::Met)));
    if gap.is_none() && simulated.value.is_some() {
        let text = "No parameter needs a change. If the interval is wide, raise --replications for a stricter test";
        answer.add(Entry::context(reports::results::short_answer::Topic::Fix, text));
    }
    if let [low, .., high] = sorted_run_values(calibration, findings)[..]
        && gap.is_some()
        && simulated.value.is_some()
    {
        let chance = match (low..=high).contains(&calibration.measured) {
            true => "so random variation may explain a single drill",
            false => "and the drill is outside that range",
        };
        let text = format!(
            "The {} individual runs range from {} to {}, {chance}",
            findings.replications,
            show(low),
            show(high)
        );
        answer.add(Entry::also(text));
    }
    answer
}

fn response_curves_chart(calibration: &Calibration<'_>, found: &[ParameterFit]) -> Option<Diagram> {
    let curve = |explanation: &ParameterFit| {
        let mut dots: Vec<Dot> =
            explanation.tested_factors.iter().filter_map(|(factor, cell)| Dot::of(*factor, cell)).collect();
        dots.compact_sort_by(|a, b| a.x.total_cmp(&b.x));
        Curve::line(explanation.name(), dots)
    };
    Some(Diagram::Scatter(Scatter {
        title: format!("{}, as one parameter changes", metric_heading(calibration)),
        x: Axis::new("multiple of the default", Unit::Count),
        y: axis_with_measured_value(calibration, found.first()?.tested_factors[0].1.unit?),
        curves: found.iter().take(CURVES_MAX).map(curve).collect(),
    }))
}

fn individual_runs_chart(calibration: &Calibration<'_>, findings: &Findings) -> Option<Diagram> {
    let dots = sorted_run_values(calibration, findings).into_iter().zip(1..).map(|(y, x)| Dot {
        x: f64::from(x),
        y: Some(y),
        ..Dot::default()
    });
    Some(Diagram::Scatter(Scatter {
        title: format!("{}, in individual runs with the current parameters", metric_heading(calibration)),
        x: Axis::new("runs, in ascending order", Unit::Count),
        y: axis_with_measured_value(calibration, Cell::measured(findings, &calibration.measure).unit?),
        curves: vec![Curve::line("", dots.collect())],
    }))
}

fn axis_with_measured_value(calibration: &Calibration<'_>, unit: Unit) -> Axis {
    Axis {
        limit: Some((calibration.measured, format!("measured: {}", show_value(unit, calibration.measured)))),
        ..Axis::new("", unit)
    }
}

/// Returns the metric's value in each run, in ascending order.
fn sorted_run_values(calibration: &Calibration<'_>, findings: &Findings) -> Vec<f64> {
    let column = findings.total.iter().position(|estimate| estimate.name == calibration.measure);
    let mut values: Vec<f64> = findings.runs.iter().filter_map(|run| run.values[column?]).collect();
    values.compact_sort_by(f64::total_cmp);
    values
}

fn metric_heading(calibration: &Calibration<'_>) -> String {
    Column::of_measure(&calibration.measure).heading
}
