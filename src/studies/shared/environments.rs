//! What a study of several environments says about those that do not lead.

use crate::studies::StudyResult;
use reports::results::study_result::label::Label;
use serde_json::json;
use sim_study::VerdictStatus;

/// Returns a key that sorts the worst verdict first.
pub(crate) fn verdict_rank(result: &StudyResult) -> usize {
    let order = [Some(VerdictStatus::Missed), Some(VerdictStatus::Open), None, Some(VerdictStatus::Met)];
    order.iter().position(|it| *it == result.verdict).unwrap_or(1)
}

/// Adds the verdict and conclusion of every environment to the first result. `remark` ends the line that names them.
pub(crate) fn summarize_in_first(results: &mut [(&str, &mut StudyResult)], remark: Option<String>) {
    let (mut summaries, mut verdicts, mut conclusions) = (Vec::new(), Vec::new(), Vec::new());
    for (name, result) in results.iter_mut() {
        let mut conclusion = String::new();
        result.edit_answer(|answer| conclusion = answer.screen.conclusion.join(". "));
        let cost = result.named.get("cost");
        summaries.push(json!({ "name": name, "verdict": result.verdict, "conclusion": conclusion, "cost": cost }));
        verdicts.push(format!("{name} is {}", result.verdict.map_or("new".to_owned(), |it| it.word().to_uppercase())));
        conclusions.push(format!("in {name}: {conclusion}"));
    }
    verdicts.extend(remark);
    let (_, first) = &mut results[0];
    first.edit_answer(|answer| {
        answer.add(Label::Input.entry(format!("Other environments: {}", verdicts[1..].join("; "))));
        answer.extend(conclusions[1..].iter().map(|text| Label::Input.entry(text).only_in_account()));
    });
    first.named.insert("environments".to_owned(), summaries.into());
}
