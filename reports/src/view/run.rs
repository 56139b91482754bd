//! Builds the view of a run.

use super::summary_focus::{SummaryFocus, Topic};
use super::{Importance, Note, View, ViewTable, headline_sentence, notes, tables};
use crate::headline::clause;
use crate::scope::Scope;
use crate::sensitivity::Conclusion;
use crate::study_result::label::Label;
use crate::{Report, Verdict, VerdictStatus, summary, verdict, warnings};
use sim_eks::record::{LimitStatus, SERVICES_OVER_LIMIT};

impl Report {
    /// Returns the key results of this run, for the short summary and the top of the HTML report.
    pub fn view(&self) -> View {
        super::own_cluster::view_of(self, Report::build_view)
    }

    fn build_view(&self) -> View {
        let verdict = verdict(self);
        let focus = SummaryFocus::infer(self, &verdict);
        let (scope, headline) = (Scope::of_report(self), headline_sentence::build_headline(self, &focus));
        View {
            verdict: scope.limit(verdict.outcome()),
            headline: scope.qualify(verdict.outcome(), &headline).unwrap_or(headline),
            tables: self.view_tables(&verdict, &focus),
            notes: self.view_notes(&focus),
        }
    }

    /// Returns up to four tables:
    ///
    /// 1. The service outages.
    /// 2. The comparison of the variants. Without variants, the API clients or the requests, depending on the topic.
    /// 3. With service limits, the overview.
    /// 4. The objectives. Without objectives and variants, the metrics that show the effects of faults and changes.
    fn view_tables(&self, verdict: &Verdict, focus: &SummaryFocus<'_>) -> Vec<ViewTable> {
        let radius = &self.blast_radius;
        let has_outage = radius.down.iter().chain(&radius.dependencies).any(|service| !service.is_brief());
        let is_about_services = focus.topic == Topic::Services && self.variants.is_empty();
        // If a limit is exceeded so rarely that the verdict is still MET, a caveat replaces the table.
        let is_shown = match &radius.limits {
            Some(limits) => {
                verdict.outcome() != Some(VerdictStatus::Met) || limits.with_status(LimitStatus::Over).is_empty()
            }
            None => has_outage || is_about_services,
        };
        let services = tables::service_outages_table(self).filter(|_| is_shown);
        let is_over_limit = focus.unmet_objective().is_some_and(|unmet| unmet.objective.measure == SERVICES_OVER_LIMIT);
        let main = match focus.topic {
            _ if !self.variants.is_empty() => tables::variants_table(self, focus),
            _ if is_over_limit => None,
            Topic::Api => tables::api_clients_table(self),
            Topic::Requests => tables::requests_table(self),
            Topic::Services => None,
        };
        let last = tables::objectives_table(self, verdict).or_else(|| {
            tables::effect_metrics_table(self).filter(|_| self.variants.is_empty() && verdict.objectives.is_empty())
        });
        [services, main, tables::overview_table(self), last].into_iter().flatten().collect()
    }

    /// Returns the notes of the view. They are made from the sentences of `Report::headline`, except those that a table
    /// already covers. Further caveats on the verdict are added.
    fn view_notes(&self, focus: &SummaryFocus<'_>) -> Vec<Note> {
        let base_outages = self.blast_radius.sentence();
        let mut sentences = self.headline();
        // Drop the sentences whose content is already in the view's headline or tables.
        sentences.retain(|sentence| {
            sentence.label.is_some()
                && !matches!(
                    Label::of(sentence),
                    Some(Label::AlsoMissed | Label::Effects | Label::Variant | Label::OtherZones | Label::OverLimit)
                )
        });
        let overview = crate::headline::limits::overview_sentences(self);
        sentences.retain(|sentence| Some(sentence) != base_outages.as_ref() && !overview.contains(sentence));
        let (all_warnings, (relevant_warnings, unrelated_count)) =
            (self.warning_sentences(), self.relevant_warning_sentences());
        if unrelated_count > 0 {
            sentences.retain(|sentence| !all_warnings.contains(sentence));
            sentences.extend(relevant_warnings);
        }
        sentences.extend(summary::validity_warnings(self).into_iter().map(|text| Label::Warning.sentence(text)));
        let evidence = focus.deciding_objective.and_then(|first| match first.outcome {
            VerdictStatus::Open => first.caveats().pop().map(|text| format!("the verdict is open: {text}")),
            _ => (first.decision.runs == 1).then(|| "the verdict rests on a single run".to_owned()),
        });
        let deciding = self.describe_assumption_that_changes_verdict();
        sentences.extend(evidence.clone().map(|text| Label::InputToVerify.sentence(text)));
        let shows_single_replicas =
            self.blast_radius.down.iter().any(|candidate| candidate.replicas == 1 && !candidate.is_brief());
        let mut notes = notes::from_sentences(&sentences, &self.pinned_warnings(), |label, text| match label {
            // Downgrade the warning about single-replica workloads, because the headline and the services table already
            // show their outages.
            Label::Warning if shows_single_replicas && warnings::is_single_replica_warning(&self.plan, text) => {
                Some(Importance::Background)
            }
            // An `InputToVerify` sentence that confirms the verdict is not a caveat.
            Label::InputToVerify
                if [&deciding, &evidence].iter().all(|candidate| candidate.as_deref() != Some(text)) =>
            {
                Some(Importance::KeyFinding)
            }
            // The `ServicesDown` sentence about service outages in the base plan was removed above. Any other
            // `ServicesDown` sentence describes a variant, so it cannot invalidate the base plan's verdict.
            Label::ServicesDown => Some(Importance::Background),
            _ => None,
        });
        notes.extend(notes::unrelated_warnings_note(unrelated_count));
        // If nothing went wrong, "Cause" would be the wrong heading.
        if focus.met_objective_estimates.first().is_some_and(|estimate| clause::has_best_possible_value(estimate)) {
            notes
                .iter_mut()
                .filter(|note| note.sentence_label == Some(Label::Why))
                .for_each(|note| note.heading = "Why".to_owned());
        }
        notes
    }

    /// Returns the sentence that says which assumed value could change the verdict, if the sensitivity analysis found
    /// one.
    fn describe_assumption_that_changes_verdict(&self) -> Option<String> {
        let sensitivity = self.sensitivity.as_ref()?;
        let decides = [Conclusion::Decides, Conclusion::MayDecide]
            .map(|conclusion| !sensitivity.with_conclusion(conclusion).is_empty());
        sensitivity.sentences().into_iter().next().filter(|_| decides.contains(&true)).map(|sentence| sentence.text)
    }
}
