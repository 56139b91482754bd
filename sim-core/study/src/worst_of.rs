//! Combines studies that were run with the same random numbers. Each replication gets its worst value in any study.

use crate::findings::{CaseFindings, Estimate, Findings, RunRow};

impl Findings {
    /// Combines `studies` into findings that contain only `metrics`. For each replication and metric, the result has
    /// the worst value of any study. Only the replications that all studies have completed are included. Returns `None`
    /// if `studies` is empty.
    ///
    /// The cases are those of the first study. They serve only to weight the runs, and have no estimates.
    pub fn worst_per_replication(studies: &[&Findings], metrics: &[&str]) -> Option<Findings> {
        let first = *studies.first()?;
        let replications = studies.iter().map(|study| study.runs.len()).min()?;
        let total: Vec<Estimate> =
            first.total.iter().filter(|estimate| metrics.contains(&estimate.name.as_str())).cloned().collect();
        let mut runs: Vec<RunRow> = first.runs[..replications]
            .iter()
            .map(|run| RunRow { replication: run.replication, case: run.case, values: vec![], unfinished: vec![] })
            .collect();
        for estimate in &total {
            let choose = if estimate.better == crate::Better::Up { f64::min } else { f64::max };
            append_chosen_values(&mut runs, studies, &estimate.name, choose);
        }
        let without_estimates = |case: &CaseFindings| CaseFindings {
            case: case.case.clone(),
            replications: case.replications,
            measures: Vec::new(),
        };
        let cases = first.cases.iter().map(without_estimates).collect();
        let mut findings =
            Findings { replications: replications as u32, total, cases, bands: vec![], runs, decisions: vec![] };
        (0..findings.total.len()).for_each(|column| findings.estimate_from_runs(column));
        Some(findings)
    }

    /// Returns the result of [`Findings::worst_per_replication`] for only the replications that `is_kept` selects.
    #[must_use]
    pub fn of_replications(&self, is_kept: &dyn Fn(u32) -> bool) -> Findings {
        let mut findings = self.clone();
        findings.runs.retain(|run| is_kept(run.replication));
        findings.replications = findings.runs.len() as u32;
        (0..findings.total.len()).for_each(|column| findings.estimate_from_runs(column));
        findings
    }

    fn estimate_from_runs(&mut self, column: usize) {
        let values: Vec<f64> = self.runs.iter().filter_map(|run| run.values[column]).collect();
        let mean = if values.is_empty() { None } else { self.mean(column) };
        let estimate = &mut self.total[column];
        estimate.n = values.len() as u32;
        estimate.range = values.iter().map(|value| [*value; 2]).reduce(|a, b| [a[0].min(b[0]), a[1].max(b[1])]);
        estimate.unfinished = self.runs.iter().filter(|run| run.unfinished.contains(&(column as u32))).count() as u32;
        estimate.set_mean(mean, 0.05);
    }
}

/// Appends to each of `runs` its chosen value of `metric` among `studies`. The value is marked as censored (cut
/// off by the end of the run) if the metric is censored in that run of any study.
fn append_chosen_values(runs: &mut [RunRow], studies: &[&Findings], metric: &str, choose: fn(f64, f64) -> f64) {
    let column_in = |study: &Findings| study.total.iter().position(|estimate| estimate.name == metric);
    let columns: Vec<(&Findings, usize)> =
        studies.iter().filter_map(|study| Some((*study, column_in(study)?))).collect();
    for (index, run) in runs.iter_mut().enumerate() {
        if columns.iter().any(|(study, column)| study.runs[index].unfinished.contains(&(*column as u32))) {
            run.unfinished.push(run.values.len() as u32);
        }
        run.values.push(columns.iter().filter_map(|(study, column)| study.runs[index].values[*column]).reduce(choose));
    }
}
