//! The output of `ekssim calibrate --observed`: the milestones side by side, the first difference, and its explanations.

use super::DrillComparison;
use super::comparison::{ComparedStage, Comparison};
use super::milestones::rule_of;
use super::proposals::{Proposal, transitions_within};
use reports::answer::{Answer, Entry};
use reports::formats::drill_timeline::{Agreement, ComparedMilestone, MedianAndRange};
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Detail, Row, StudyResult, set_flags, show_value};
use scenarios::source::show_time;
use serde_json::json;
use sim_eks::quantity::counted;
use sim_eks::recorder::Transition;
use sim_study::{Unit, VerdictStatus};

/// The minimum number of runs for a reliable comparison. Fewer runs greatly underestimate the model's range of results.
const RELIABLE_RUNS_MIN: usize = 10;
const COLUMNS: [(&str, &str); 6] = [
    ("predicted", "predicted"),
    ("observed", "observed"),
    ("predicted_stage", "predicted stage"),
    ("observed_stage", "observed stage"),
    ("result", "result"),
    ("after", "stage starts at"),
];

pub(super) fn build_result(
    study: &DrillComparison<'_>,
    comparison: &Comparison,
    proposals: &[Proposal],
    empty: StudyResult,
) -> StudyResult {
    let first = comparison.first_difference();
    let is_first = |stage: &ComparedStage| first.is_some_and(|first| first.milestone.id == stage.milestone.id);
    let mut answer = Answer::new(first.map_or_else(|| describe_agreement(comparison), describe_difference));
    answer.extend(first.map(|stage| explain(comparison, stage, proposals)));
    answer.extend(warnings(study, comparison).into_iter().map(|text| Label::Warning.entry(text)));
    let named = [
        ("milestones", json!(Vec::from_iter(comparison.stages.iter().map(stored_milestone)))),
        ("first_difference", json!(first.map(|stage| stage.milestone.id))),
        ("explanations", json!(Vec::from_iter(proposals.iter().map(|proposal| &proposal.sets)))),
    ];
    let note = format!(
        "Times count from the fault, and predicted times are the median of {}. A stage is the time since the last thing \
         that its milestone waits for, so one slow stage does not make the later ones differ. Nothing was changed.",
        counted(comparison.runs.len(), "run")
    );
    StudyResult {
        title: study.model.title.clone(),
        named: named.map(|(name, value)| (name.to_owned(), value)).into(),
        heading: "milestone".to_owned(),
        columns: COLUMNS.map(|(name, heading)| Column::new(name, heading)).into(),
        rows: comparison.stages.iter().map(|stage| milestone_row(stage, is_first(stage))).collect(),
        details: Vec::from_iter((!proposals.is_empty()).then(|| proposal_table(proposals))),
        notes: vec![note],
        ..empty
    }
    .with_answer_and_tables(answer, 1)
}

fn describe_agreement(comparison: &Comparison) -> String {
    let is_compared = |stage: &&ComparedStage| matches!(stage.agreement, Agreement::Agrees | Agreement::Close);
    match comparison.stages.iter().filter(is_compared).count() {
        0 => "Nothing could be compared, because the files show no milestone after the fault".to_owned(),
        count => {
            format!("No stage of the drill differs from the simulation ({} compared)", counted(count, "milestone"))
        }
    }
}

fn describe_difference(stage: &ComparedStage) -> String {
    let how = match (stage.observed, stage.predicted_duration()) {
        (Some(observed), Some(predicted)) => format!(
            "it came {} after {}, and the simulation predicts {}",
            seconds(observed.duration_s()),
            observed.after.map_or_else(|| "the fault".to_owned(), |after| format!("\"{}\"", rule_of(after).name)),
            range(predicted)
        ),
        (Some(observed), None) => {
            format!("it came {} after the fault, but in no simulated run", seconds(observed.to_s))
        }
        (None, _) => "it comes in every simulated run, but not in the drill".to_owned(),
    };
    format!("The first milestone that differs is \"{}\": {how}", stage.milestone.name)
}

fn explain(comparison: &Comparison, stage: &ComparedStage, proposals: &[Proposal]) -> Entry {
    if let [best, others @ ..] = proposals {
        let others = match others.len() {
            0 => String::new(),
            count => format!(". The report lists {} that the files cannot rule out", counted(count, "alternative")),
        };
        let text = format!("{} reproduces this stage ({}){others}", set_flags(&best.sets), range(best.duration));
        return Label::Change.entry(text);
    }
    let rules: Vec<_> = transitions_within(comparison, stage).into_iter().map(rule_of).collect();
    let parameters = rules.iter().flat_map(|rule| rule.parameters.iter().copied());
    let tried: Vec<&str> = parameters.chain(rules.iter().filter_map(|rule| rule.setting)).collect();
    let missing = "a mechanism is missing from the simulation, or the scenario does not match the drill";
    Label::Why.entry(match stage.agreement {
        Agreement::OnlyObserved if stage.milestone.transition == Transition::RequestFailed => {
            format!("{missing}. If the scenario sends no requests, add --traffic")
        }
        Agreement::OnlyObserved | Agreement::OnlyPredicted => missing.to_owned(),
        _ if tried.is_empty() => format!("{missing}. No parameter governs this stage"),
        _ => format!("{missing}. No plausible value of these reproduces the stage: {}", tried.join(", ")),
    })
}

fn warnings(study: &DrillComparison<'_>, comparison: &Comparison) -> Vec<String> {
    let mut warnings = Vec::new();
    match comparison.fault.map(|fault| (fault.at_s, fault.estimated_from)) {
        None => {
            warnings.push("the files show no sign of the simulated fault. Pass its time with --fault-time".to_owned())
        }
        Some((at_s, Some(sign))) => warnings.push(format!(
            "the fault is assumed at about {}, from the first \"{}\" in the files. Pass its time with --fault-time",
            show_time(at_s as i64),
            rule_of(sign).name
        )),
        Some((at_s, None)) if at_s > study.observations.end_s => {
            warnings.push(format!("the files end before the fault at {}. Check the time zone", show_time(at_s as i64)));
        }
        Some(_) => {}
    }
    let end_s = comparison.fault.map_or(f64::MAX, |fault| fault.at_s + comparison.drill.length_s);
    let is_late = |stage: &&ComparedStage| {
        let mut all = study.observations.occurrences.iter();
        stage.observed.is_none()
            && all.any(|found| found.transition == stage.milestone.transition && found.at_s > end_s)
    };
    warnings.extend(comparison.stages.iter().find(is_late).map(|stage| {
        let name = stage.milestone.name;
        format!("the files show \"{name}\" only after the scenario ends. To compare it, raise --set duration")
    }));
    let minor = comparison.differences().filter(|stage| comparison.is_minor(stage));
    let minor = Vec::from_iter(minor.map(|stage| format!("\"{}\"", stage.milestone.name)));
    if !minor.is_empty() {
        warnings.push(format!("much smaller differences are passed over: {}", minor.join(", ")));
    }
    warnings.extend(comparison.stages.iter().filter(|stage| stage.is_doubtful()).map(|stage| {
        format!("\"{}\" is outside the range of the runs, but chance can explain that", stage.milestone.name)
    }));
    warnings.extend(study.observations.warnings.iter().cloned());
    if comparison.runs.len() < RELIABLE_RUNS_MIN {
        warnings.push(format!("with fewer than {RELIABLE_RUNS_MIN} runs, a stage can differ by chance"));
    }
    warnings
}

fn milestone_row(stage: &ComparedStage, is_first_difference: bool) -> Row {
    let time = |value: Option<f64>| value.map_or(Cell::words("–"), |s| Cell::figure(Unit::Seconds, s, seconds(s)));
    let outcome = match stage.agreement {
        Agreement::Agrees | Agreement::Close => Some(VerdictStatus::Met),
        other => other.is_difference().then_some(VerdictStatus::Missed),
    };
    let after = stage.observed.or(stage.predicted.first().copied()).and_then(|stage| stage.after);
    let cells = vec![
        time(stage.predicted_time().map(|time| time.median)),
        time(stage.observed.map(|observed| observed.to_s)),
        stage.predicted_duration().map_or(Cell::words("–"), range_cell),
        time(stage.observed.map(|observed| observed.duration_s())),
        Cell { outcome, ..Cell::words(stage.agreement.description()) },
        Cell::words(after.map_or("fault", |after| rule_of(after).name)),
    ];
    Row { name: stage.milestone.name.to_owned(), cells, is_chosen: is_first_difference, ..Row::default() }
}

fn proposal_table(proposals: &[Proposal]) -> Detail {
    let row = |proposal: &Proposal| Row {
        name: set_flags(&proposal.sets),
        cells: vec![range_cell(proposal.duration)],
        why: Some(proposal.description.to_owned()),
        ..Row::default()
    };
    Detail {
        heading: "reproduces the first difference".to_owned(),
        columns: vec![Column::new("predicted_stage", "predicted stage")],
        rows: proposals.iter().map(row).collect(),
    }
}

fn stored_milestone(stage: &ComparedStage) -> ComparedMilestone {
    ComparedMilestone {
        id: stage.milestone.id.to_owned(),
        name: stage.milestone.name.to_owned(),
        result: stage.agreement,
        observed_s: stage.observed.map(|observed| observed.to_s),
        observed_stage_s: stage.observed.map(|observed| observed.duration_s()),
        predicted_s: stage.predicted_time(),
        predicted_stage_s: stage.predicted_duration(),
    }
}

fn range_cell(spread: MedianAndRange) -> Cell {
    Cell::figure(Unit::Seconds, spread.median, range(spread))
}

fn range(spread: MedianAndRange) -> String {
    match [spread.low, spread.high].map(seconds) {
        [low, high] if low == high => low,
        [low, high] => format!("{low} to {high}"),
    }
}

/// Formats a time in whole seconds, which is the resolution of the observed times.
fn seconds(value: f64) -> String {
    if value < 59.5 { format!("{value:.0}s") } else { show_value(Unit::Seconds, value.round()) }
}
