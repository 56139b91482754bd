//! Stores the results of variants and trials, together with the causes of their verdicts.

use super::Diagnosis;
use super::verdict::judge_deciding;
use crate::results::{Figure, RunResults, TrialSummary, VariantFindings, summary};
use sim_eks::Plan;
use sim_eks::record::{DetailedRecord, Weight};
use sim_study::Findings;

impl RunResults {
    /// Appends the results of a variant. `records` holds one record for each entry of `findings.cases`.
    pub(crate) fn add_variant_results(
        &mut self,
        name: &str,
        findings: Findings,
        records: Vec<DetailedRecord>,
        diagnoses: &[Diagnosis],
    ) {
        let variant_spec = self.plan.variants.iter().find(|variant| variant.name == name);
        let plan = variant_spec.map_or(&self.plan, |variant| &variant.plan);
        let why = Diagnosis::of_verdict(diagnoses, plan, &findings).and_then(Diagnosis::summary);
        let variant_objective = plan.objectives.iter().filter(|objective| objective.variant.is_some());
        let explain =
            |metric| Diagnosis::find(diagnoses, metric)?.sentence(summary::find_estimate(&findings.total, metric));
        let reasons = variant_objective
            .filter_map(|variant_objective| {
                Some((variant_objective.measure.clone(), explain(&variant_objective.measure)?))
            })
            .collect();
        let worst = records.into_iter().nth(summary::worst_placement_index(&findings));
        let mut timeline = worst.map(|worst| worst.record.timeline).unwrap_or_default();
        timeline.retain(|event| event.weight >= Weight::Turn);
        // Every variant is compared with the base plan on the metric of every objective. Divide the 5 % significance
        // level among all these comparisons (Bonferroni correction).
        let comparisons = self.plan.variants.len().max(1) * super::verdict::limits::test_count(&self.plan.objectives);
        let differences = sim_study::paired_among(&self.findings, &findings, comparisons as u32);
        self.variants.push(VariantFindings { name: name.to_owned(), findings, differences, timeline, why, reasons });
    }
}

impl TrialSummary {
    /// Summarizes the runs of a modified plan, including the main cause of the verdict from `diagnoses`.
    pub fn diagnosed(name: &str, plan: &Plan, findings: &Findings, diagnoses: &[Diagnosis]) -> TrialSummary {
        let judgements = judge_deciding(&plan.objectives, findings).into_iter();
        let figures = judgements
            .filter_map(|judgement| Some(Figure { outcome: judgement.outcome, estimate: judgement.estimate? }))
            .collect();
        let why = Diagnosis::of_verdict(diagnoses, plan, findings).and_then(Diagnosis::summary);
        TrialSummary { name: name.to_owned(), runs: findings.replications, figures, why }
    }
}
