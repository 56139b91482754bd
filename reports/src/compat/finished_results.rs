//! The released methods that add a reason to a finished result or row. No study uses them: each asks the judge first.

use crate::answer::Answer;
use crate::diagnosis::RunWarning;
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::judge::{Evidence, Miss, judge};
use crate::diagnosis::run_warnings::ASSUMED_REPLICAS_KIND;
use crate::diagnosis::scope::Gap;
use crate::results::{Row, StudyResult};
use sim_eks::Plan;
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_eks::spec::Spec;

impl StudyResult {
    /// Adds the warnings about the input of a study's plans. The first few warnings are appended to `sentences`. All
    /// warnings are listed in `result.json`, and so is the scope. A MET becomes OPEN if part of the input is missing.
    #[must_use]
    pub fn with_warnings(self, plans: &[&Plan]) -> StudyResult {
        let specs = Vec::from_iter(plans.iter().map(|plan| Spec::of_plan(plan)));
        self.with_gaps(specs.iter().copied().flat_map(Gap::of_input).collect()).with_input_warnings(&specs)
    }

    /// Adds the warnings from the runs on which a study's result is based. A MET becomes OPEN if a fault had no effect,
    /// or the stated load was not delivered. So does a MISSED that rests on assumed replica counts.
    #[must_use]
    pub fn with_run_warnings(self, warnings: &[RunWarning]) -> StudyResult {
        let assumes_replicas = warnings.iter().any(|it| it.kind == ASSUMED_REPLICAS_KIND && it.configuration.is_none());
        let gaps = warnings.iter().filter_map(Gap::of_warning).collect();
        self.judged_again(Evidence { assumes_replicas, gaps, ..Evidence::default() }, warnings)
    }

    fn with_gaps(self, gaps: Vec<Gap>) -> StudyResult {
        self.judged_again(Evidence { gaps, ..Evidence::default() }, &[])
    }

    fn judged_again(mut self, added: Evidence, warnings: &[RunWarning]) -> StudyResult {
        let is_broken = self.scope().defects.iter().any(|it| it.is(Severity::Missed));
        let (stored, printed) = (self.verdict, self.short_answer().verdict);
        let judged = judge(Evidence { of_runs: stored.or(printed).filter(|_| !is_broken), ..added });
        self.edit_answer(|Answer { screen, account }| {
            if let (Some(_), Some(first)) = (judged.overruling_reason(), account.first_mut()) {
                let mut new = Answer::new(judged.headline(screen.conclusion.join(". ")));
                (*first, screen.verdict, screen.conclusion) =
                    (new.account.remove(0), judged.verdict(), new.screen.conclusion);
            }
        });
        self.verdict = stored.and(judged.verdict()).or(stored);
        StudyResult { verdict: self.verdict, ..self.with_reasons(&judged, warnings) }
    }
}

#[doc(hidden)]
impl StudyResult {
    pub fn with_missing_workloads(self) -> StudyResult {
        self.with_gaps(vec![Gap::NoWorkloads])
    }

    pub fn with_missing_cluster(self) -> StudyResult {
        self.with_gaps(vec![Gap::NoCluster])
    }

    pub fn with_scope(self, plan: Option<&Plan>) -> StudyResult {
        let spec = plan.map(Spec::of_plan);
        self.with_gaps(spec.map(Gap::of_input).unwrap_or_default()).with_clusters(spec.as_slice())
    }

    pub fn with_defects(self, defects: &[Defect]) -> StudyResult {
        self.judged_again(
            Evidence { defects: defects.to_vec(), misses: vec![Miss::default()], ..Evidence::default() },
            &[],
        )
    }

    pub fn with_defects_of_original(self, defects: &[Defect]) -> StudyResult {
        let mut defects = defects.to_vec();
        for defect in &mut defects {
            let at_most = if defect.kind == DefectKind::PendingPods { Severity::Named } else { Severity::Open };
            defect.severity = defect.severity.max(at_most);
        }
        self.with_defects(&defects)
    }
}

impl RunWarning {
    #[doc(hidden)]
    pub fn qualify(&self, row: &mut Row) {
        let gaps = Vec::from_iter(self.is_undelivered_load().then(|| Gap::UndeliveredLoad { text: self.text.clone() }));
        *row = judge(Evidence { of_runs: row.outcome, gaps, ..Evidence::default() }).row(row.clone());
    }
}

impl BlastRadius {
    #[doc(hidden)]
    pub fn with_doubt(&self, row: Row) -> Row {
        judge(Evidence { of_runs: row.outcome, assumes_replicas: self.doubt().is_some(), ..Evidence::default() })
            .row(row)
    }
}
