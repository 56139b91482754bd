//! What becomes of a cluster as one or several things change, and where it tips over.

use super::cell::{Cell, Count};
use crate::Study;
use crate::trial::{Among, Trial, ask};
use reports::{Answer, Row, Sentence};
use sim_study::{Judged, StudyError};

/// A plan for each combination of values.
#[derive(Clone, Debug, PartialEq)]
pub struct Sweep {
    /// The question that each must answer, as a title.
    pub title: String,
    /// All combinations; the value that is set last changes fastest, in its order.
    pub cells: Vec<Cell>,
    /// Measures that are told beside those of the objectives.
    pub measures: Vec<String>,
}

/// Runs every cell, and names the values between which a verdict changes.
///
/// # Errors
/// As [`crate::study`].
pub fn sweep(asked: &Sweep, study: &Study<'_>) -> Result<Answer, StudyError> {
    let points = asked.cells.iter().filter(|cell| is_of_first_line(&asked.cells, cell)).count();
    // A cliff is found by halving: so many verdicts share the error.
    let questions = (points + 1).next_power_of_two().ilog2().max(1);
    let among = Among { met: questions, missed: questions };
    let (count, mut trials) = (Count::default(), Vec::new());
    for cell in &asked.cells {
        trials.push(count.during(study, |study| ask(&cell.plan, study, among))?);
    }
    let row = |(cell, trial): (&Cell, &Trial)| Row {
        name: cell.name.clone(),
        settings: cell.settings.clone(),
        ..reports::row(&cell.plan, &trial.findings, &trial.records, &asked.measures)
    };
    let rows: Vec<Row> = asked.cells.iter().zip(&trials).map(row).collect();
    let objectives = asked.cells.first().map_or(&[][..], |cell| &cell.plan.objectives[..]);
    Ok(Answer {
        study: "sweep".to_owned(),
        title: asked.title.clone(),
        seed: study.seed,
        sentences: lines(&asked.cells)
            .map(|line| told(&asked.cells[line.clone()], &trials[line.clone()], &rows[line]))
            .collect(),
        columns: reports::columns(objectives, &asked.measures),
        rows,
        ..Answer::default()
    })
}

/// Whether a cell has the first value of everything but what is set last.
fn is_of_first_line(cells: &[Cell], cell: &Cell) -> bool {
    cells.first().is_some_and(|first| others(first) == others(cell))
}

/// What is set in a cell beside what changes fastest.
fn others(cell: &Cell) -> &[(String, String)] {
    &cell.settings[..cell.settings.len().saturating_sub(1)]
}

/// The cells that differ by what is set last alone, line by line.
fn lines(cells: &[Cell]) -> impl Iterator<Item = std::ops::Range<usize>> {
    let mut from = 0;
    std::iter::from_fn(move || {
        let first = cells.get(from)?;
        let length = cells[from..].iter().take_while(|cell| others(cell) == others(first)).count();
        from += length;
        Some(from - length..from)
    })
}

/// What one line of cells says: where its verdict changes, or that it does not.
fn told(cells: &[Cell], trials: &[Trial], rows: &[Row]) -> Sentence {
    let value = |at: usize| cells[at].settings.last().map_or("", |(_, value)| value.as_str());
    let path = cells[0].settings.last().map_or("", |(path, _)| path.as_str());
    let outcomes: Vec<Judged> = trials.iter().map(|trial| trial.outcome.unwrap_or(Judged::Unknown)).collect();
    let given: String = others(&cells[0]).iter().map(|(path, value)| format!("{path}={value}: ")).collect();
    let ends = || format!("{} to {}", value(0), value(cells.len() - 1));
    let (outcome, text) = match cliff(&outcomes) {
        Line::Same(Judged::Unknown) => (None, format!("{path} from {}", ends())),
        Line::Same(outcome) => (Some(outcome), format!("{} for {path} from {}", outcome.word(), ends())),
        Line::Cliff { before, after } => {
            let close: Vec<&str> = (before + 1..after).map(value).collect();
            let close = match close[..] {
                [] => String::new(),
                _ => format!("; {} too close to call", close.join(", ")),
            };
            let [first, then] = [before, after].map(|at| outcomes[at].word());
            let why = |at: usize| rows[at].why.as_ref().filter(|_| outcomes[at] == Judged::Missed);
            let why = why(before).or_else(|| why(after)).map_or_else(String::new, |why| format!(" ({why})"));
            let text = format!("{first} up to {path}={}, {then} from {}{close}{why}", value(before), value(after));
            (None, text)
        }
        Line::Several => {
            let met = (0..cells.len()).filter(|at| outcomes[*at] == Judged::Met).map(value).collect::<Vec<_>>();
            (None, format!("no single cliff: met for {path}={}, not for the others", met.join(", ")))
        }
    };
    Sentence::answer(outcome, format!("{given}{text}"))
}

/// How verdicts follow each other.
#[derive(Debug, PartialEq)]
enum Line {
    /// All are the same, as far as they are decided.
    Same(Judged),
    /// They change once: the last place before that, and the first one after it.
    Cliff { before: usize, after: usize },
    /// They change several times.
    Several,
}

fn cliff(outcomes: &[Judged]) -> Line {
    let decided: Vec<usize> =
        (0..outcomes.len()).filter(|at| matches!(outcomes[*at], Judged::Met | Judged::Missed)).collect();
    let changes: Vec<&[usize]> = decided.windows(2).filter(|pair| outcomes[pair[0]] != outcomes[pair[1]]).collect();
    match (&decided[..], &changes[..]) {
        ([], _) => Line::Same(outcomes.first().copied().unwrap_or(Judged::Unknown)),
        ([first, ..], []) => Line::Same(outcomes[*first]),
        (_, [pair]) => Line::Cliff { before: pair[0], after: pair[1] },
        _ => Line::Several,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Judged::{Met, Missed, Open};

    #[test]
    fn a_cliff_lies_between_the_last_and_the_first_that_are_sure() {
        assert_eq!(cliff(&[Missed, Missed, Open, Met]), Line::Cliff { before: 1, after: 3 });
        assert_eq!(cliff(&[Open, Met, Met]), Line::Same(Met));
        assert_eq!(cliff(&[Open]), Line::Same(Open));
        assert_eq!(cliff(&[Met, Missed, Met]), Line::Several);
        assert_eq!(cliff(&[]), Line::Same(Judged::Unknown));
    }
}
