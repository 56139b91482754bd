//! What would help a cluster: one change at a time, ranked by what it saves for each dollar.

mod advisor;
mod follow_up;
mod remedies;
mod worth;

pub use advisor::{Advice, Advisor, Assessment, Recommendation};
pub use follow_up::follow_up_report;
pub use remedies::{Remedy, remedies_for};

use crate::{Document, Report, Runs};
use reports::{Answer, Judged, Sentence, set_flags};
use serde_json::json;
use sim_eks::Plan;
use sim_eks::quantity::counted;
use worth::Worth;

/// How often a plan and each remedy are run: one round of placements, or as often as a very large cluster says.
pub fn runs_of_advice(plan: &Plan) -> Runs {
    Runs::Exactly(if crate::looks::is_large(plan) { plan.replications.min(Runs::FIRST) } else { Runs::FIRST })
}

/// What helps, the best first, and what does not. The variants of the document are the plans of `remedies`, in their order.
pub fn advice_of(report: &Report, remedies: &[Remedy]) -> Answer {
    let document = &report.document;
    let Document { plan, findings, variants, .. } = document;
    let worths = variants
        .iter()
        .take(remedies.len())
        .map(|of| Worth::of(&plan.objectives, findings, &of.findings, &of.differences));
    let worths: Vec<Worth> = worths.collect();
    let order = worth::ranking(&worths);
    let mut answer = Answer { study: "advise".to_owned(), ..report.choices(&order) };
    let best = order.first().map(|&at| (&remedies[at], worths[at].as_fix(&remedies[at], plan, &variants[at].findings)));
    let outcome = reports::verdict(document).outcome();
    let text = match (&best, outcome) {
        (Some((_, fix)), Some(Judged::Met)) => {
            format!("Every objective is met already. Most margin for the money: {}", fix.told())
        }
        (Some((_, fix)), _) => format!("Best of {}: {}", counted(remedies.len(), "change"), fix.told()),
        (None, Some(Judged::Met)) => "Every objective is met already, and nothing here helps further".to_owned(),
        (None, _) => format!(
            "Nothing here helps: {} tried, and none surely improves an objective that is not met",
            counted(remedies.len(), "change")
        ),
    };
    answer.sentences = vec![Sentence::answer(None, text)];
    answer.sentences.extend(best.map(|(remedy, _)| Sentence::change(set_flags(&remedy.sets))));
    answer.sentences.extend(as_it_is(report));
    answer.sentences.extend(next_cause(report).filter(|_| order.is_empty() && outcome == Some(Judged::Missed)));
    (0..).zip(&mut answer.rows).for_each(|(at, row)| row.is_chosen = at == 1);
    answer.notes.splice(..0, notes(remedies, &worths, &order));
    let ranked = order.iter().map(|&at| json!({ "name": remedies[at].name, "set": remedies[at].sets }));
    answer.named.insert("remedies".to_owned(), ranked.collect());
    answer.with_warnings(&[plan])
}

/// The verdict without any change, and its reason.
fn as_it_is(report: &Report) -> impl Iterator<Item = Sentence> {
    report.headline().into_iter().filter_map(|sentence| match sentence.label {
        None => Some(Sentence { label: Some("as it is"), ..sentence }),
        Some("unhealthy" | "why" | "but") => Some(sentence),
        Some(_) => None,
    })
}

/// The first change that trades the reason for another one: then it may take two changes.
fn next_cause(report: &Report) -> Option<Sentence> {
    let variant = report.variant_with_another_reason()?;
    let (name, why) = (&variant.name, variant.why.as_ref()?);
    let text = format!("with {name} the reason becomes: {why}; it may take two changes");
    Some(Sentence { label: Some("next"), text, outcome: None })
}

/// How to make each change that helps, what it costs other objectives, and the changes that do not help.
fn notes(remedies: &[Remedy], worths: &[Worth], order: &[usize]) -> Vec<String> {
    let named = |at: usize| match &worths[at].harmed[..] {
        [] => remedies[at].name.clone(),
        harmed => format!("{} (worsens {})", remedies[at].name, harmed.join(", ")),
    };
    let helping = order.iter().map(|&at| format!("{}: {}", named(at), set_flags(&remedies[at].sets)));
    let others: Vec<String> = (0..worths.len()).filter(|at| !order.contains(at)).map(named).collect();
    helping.chain((!others.is_empty()).then(|| format!("no help found: {}", others.join("; ")))).collect()
}
