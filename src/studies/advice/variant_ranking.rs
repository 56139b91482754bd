//! Ranks remedies that the caller has already simulated, each as a variant of the same scenario.

use crate::studies::shared::fixes::goals::{Goal, MIN_IMPROVEMENT};
use crate::studies::shared::remedies::Remedy;
use crate::{Report, StoppingRule};
use reports::internal::answer::{Answer, Label};
use reports::internal::{Evidence, added_defect, judge};
use reports::{Fix, StudyResult, set_flags};
use serde_json::json;
use sim_eks::Plan;
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::internal::CompactSort;
use sim_study::Findings;

/// Returns the number of replications with which to run a plan and each of its remedies. There is one replication for
/// each way of placing the control plane's instances in the zones. For a very large cluster, the plan's own number of
/// replications is used if it is lower.
pub fn runs_of_advice(plan: &Plan) -> StoppingRule {
    StoppingRule::Exactly(if crate::runs::stopping_rule::is_expensive_to_simulate(plan) {
        plan.replications.min(StoppingRule::FIRST)
    } else {
        StoppingRule::FIRST
    })
}

/// Ranks the remedies that help on their own, by effect and then by cost. The report's variants must be the plans of
/// `remedies`, in order. To also find changes that only help in combination, use [`super::Advisor`].
pub fn advice_of(report: &Report, remedies: &[Remedy]) -> StudyResult {
    let (plan, goals) = (&report.plan, Goal::for_objectives(&report.plan));
    let gap = |findings: &Findings| goals.iter().map(|goal| goal.gap_to_objective(plan, findings, 1.0)).sum::<f64>();
    let usd = |findings: &Findings| reports::month(findings).unwrap_or(0.0);
    let before = gap(&report.findings);
    let scores: Vec<(f64, f64)> = report
        .variants
        .iter()
        .take(remedies.len())
        .map(|variant| (gap(&variant.findings), usd(&variant.findings)))
        .collect();
    let helps = |at: &usize| before - scores[*at].0 >= MIN_IMPROVEMENT.min(before) && before > 0.0;
    let mut order: Vec<usize> = (0..scores.len()).filter(helps).collect();
    let today = report.model();
    let changed = Vec::from_iter(today.variant_models());
    order.retain(|at| changed.get(*at).is_none_or(|it| added_defect(&today, it).is_none()));
    order.compact_sort_by(|a, b| scores[*a].0.total_cmp(&scores[*b].0).then(scores[*a].1.total_cmp(&scores[*b].1)));
    let tried = counted(remedies.len(), "change");
    let text = match order.first() {
        Some(&at) => {
            format!(
                "The best of {tried} is to {}, {}",
                remedies[at].name,
                Fix::price(scores[at].1 - usd(&report.findings))
            )
        }
        None if before == 0.0 => "Every objective is already met".to_owned(),
        None => format!("No change helps ({tried} tested)"),
    };
    let mut result = StudyResult { study: "advise".to_owned(), ..report.choices(&order) };
    let mut answer = Answer::new(text);
    answer.extend(order.first().map(|&at| Label::Change.entry(set_flags(&remedies[at].sets))));
    report.add_as_baseline(&mut answer, &[]);
    (0..).zip(&mut result.rows).for_each(|(at, row)| row.is_chosen = at == 1);
    let ranked = order.iter().map(|&at| json!({ "name": remedies[at].name, "set": remedies[at].sets }));
    result.named.insert("remedies".to_owned(), ranked.collect());
    let judged = judge(Evidence { of_runs: None, ..Evidence::of_input(Spec::of(&today)) });
    result.with_answer_and_tables(answer, 1).with_reasons(&judged, &[]).with_input_warnings(&[Spec::of(&today)])
}
