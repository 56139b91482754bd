//! Builds the short answer of a run.

mod causes;
mod lead;
mod paths;
pub mod remedies;
mod services;
mod unjudged_outages;
mod variants;
mod zone_failure;

use super::requests::api_harm::ApiHarm;
use super::{Answer, Entry};
use crate::answer::headline::focus::{Focus, Subject};
use crate::diagnosis::scope::uses_examples;
use crate::diagnosis::verdict::limits::RECOVERY;
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Report, RunWarning};
use crate::results::comparison::Comparison;
use crate::results::numbers::significant;
use crate::results::sentence_format::{capitalized, capitalized_unless_a_name, uncapitalized};
use crate::results::short_answer::{Place, Remark, ShortAnswer, Table, TableRow, Topic, format_names};
use crate::results::study_result::label::Label;
use crate::results::summary::{self, count_with_noun};
use crate::results::{Cell, VerdictStatus, View};
use sim_eks::spec::Spec;
use std::borrow::Cow;

/// The field of the notes that say what a variant's architecture changes, or why it has no row. It is the scenario key.
pub const VARIANT_CHANGE_FIELD: &str = "architecture";

impl Report {
    /// Returns the key results of this run, for the short summary and the top of the HTML report.
    pub fn view(&self) -> View {
        View(self.short_answer())
    }

    /// Builds the answer of this run.
    pub(crate) fn short_answer(&self) -> ShortAnswer {
        let mut answer = self.prepared_answer.clone();
        if let Some(reason) = Spec::of_plan(&self.plan).why_not_applicable() {
            return ShortAnswer {
                verdict: Some(VerdictStatus::Unknown),
                conclusion: vec![reason.to_owned()],
                ..answer
            };
        }
        let report = &*self.without_secondary_variants();
        let verdict = verdict(report);
        let focus = Focus::infer(report, &verdict);
        let (comparison, of_variants) =
            (!report.variants.is_empty()).then(|| variants::compare(report, &focus)).unzip();
        let lead = lead::compose(report, &verdict, &focus);
        let judged = report.judged();
        let sentences = Vec::from_iter(lead.sentences.iter().map(|it| capitalized_unless_a_name(it)));
        let headline = judged.headline(sentences.join(". "));
        (answer.verdict, answer.conclusion) = (headline.verdict, headline.sentences);

        add_tables(&mut answer, report, &focus, of_variants);
        remedies::add_fix(&mut answer, report, &verdict);
        let is_caveat =
            |entry: &Entry| matches!(entry.label, Some(Label::Warning | Label::InputToVerify | Label::Input));
        let (caveats, explanations): (Vec<Entry>, _) = report.explanations().into_iter().partition(is_caveat);
        add_explanations(&mut answer, explanations, report, &focus, &lead);
        lead.effect_metric.into_iter().for_each(|metric| causes::add_cause_of_effect(&mut answer, report, metric));
        causes::add_incident(&mut answer, report);
        causes::add_loop_of_other_miss(&mut answer, report, &verdict);
        causes::add_accident(&mut answer, report);
        causes::add_other_services(&mut answer, report, &focus);
        add_consequences(&mut answer, report, &focus, lead);
        zone_failure::add_components(&mut answer, report);
        comparison.iter().for_each(|it| variants::add_remarks(&mut answer, report, it));

        answer.add_targets_of_run(report, &verdict);
        add_setup(&mut answer, report);
        add_caveats(&mut answer, report, &focus);
        caveats.into_iter().for_each(|entry| answer.show(entry));
        answer.not_covered = not_covered(report, &focus);
        judged.deciding_step().into_iter().for_each(|step| answer.decide_by(step));
        super::defects::entries(&judged, &answer, false).into_iter().for_each(|entry| answer.show(entry));
        answer.figures = figures(report);
        answer.incidents = incident_table(report, answer.verdict);
        answer
    }

    /// Returns the comparison with the variants, if the first screen has it.
    pub(crate) fn comparison_of_variants(&self) -> Option<Comparison> {
        if self.variants.is_empty() || self.spec().has_secondary_variants() {
            return None;
        }
        Some(variants::compare(self, &Focus::infer(self, &verdict(self))).0)
    }

    /// Adds the verdict of this run and its cause to the answer of a study that tried to improve on it.
    pub fn add_as_baseline(&self, answer: &mut Answer, repeated: &[RunWarning]) {
        let (today, first) = (self.short_answer(), self.headline().swap_remove(0));
        let state = Label::CurrentState
            .entry(format!("today, {}", uncapitalized(&today.conclusion.join(". "))))
            .in_full(first.text)
            .stating(first.outcome);
        answer.add(
            if crate::diagnosis::verdict::verdict(self).outcome() == Some(VerdictStatus::Met)
                || self.blast_radius.doubt().is_some()
            {
                state.only_in_account()
            } else {
                state
            },
        );
        for entry in self.explanations().into_iter().filter(|it| repeated.iter().all(|warning| warning.text != it.text))
        {
            match entry.label {
                Some(Label::Why) => answer.add(entry.only_in_account()),
                Some(Label::UnhealthyBaseline | Label::Caveat) => answer.add(entry),
                _ => {}
            }
        }
        let is_context =
            |it: &Remark| matches!(it.topic, Topic::Trigger | Topic::Cause | Topic::Tested | Topic::Limits);
        for mut remark in today.remarks.into_iter().filter(is_context) {
            // What is wrong today comes before its cause.
            if remark.topic == Topic::Cause {
                remark.topic = Topic::Today;
            }
            answer.screen.remarks.push(remark);
        }
        (answer.screen.not_covered, answer.screen.incidents) = (today.not_covered, today.incidents);
        answer.screen.incidents.iter_mut().flat_map(|table| &mut table.rows).for_each(|row| row.cells[0] += ", today");
    }

    /// Returns the report without the variants that only the detailed output shows, as for the user's own cluster.
    fn without_secondary_variants(&self) -> Cow<'_, Report> {
        if !Spec::of_plan(&self.plan).has_secondary_variants() {
            return Cow::Borrowed(self);
        }
        let mut shown = self.clone();
        shown.document.plan.variants.clear();
        shown.document.variants.clear();
        shown.variant_blast_radii.clear();
        Cow::Owned(shown)
    }
}

/// Adds the tables, that of the answer first: the variants, the paths after a change of endpoint access, or the requests.
fn add_tables(answer: &mut ShortAnswer, report: &Report, focus: &Focus<'_>, of_variants: Option<Table>) {
    let leads_with_paths = paths::is_switched(report) && !report.blast_radius.exceeds_a_limit();
    let mut paths = paths::table(report, Place::answer_if(leads_with_paths));
    let requests = super::requests::table(report, focus.subject == Subject::Api);
    for table in of_variants.into_iter().chain(paths.take_if(|_| leads_with_paths)).chain([requests]).chain(paths) {
        answer.add_table(table);
    }
}

/// Adds the explanations of the detailed summary that the headline and the table do not already state.
fn add_explanations(
    answer: &mut ShortAnswer,
    entries: Vec<Entry>,
    report: &Report,
    focus: &Focus<'_>,
    lead: &lead::Lead<'_>,
) {
    let base_outages = report.blast_radius.entry();
    for entry in entries.into_iter().filter(|it| Some(it) != base_outages.as_ref()) {
        match entry.label {
            Some(Label::Why) => causes::add_main(answer, report, focus, &entry.text),
            // The services of the base plan have their table, so this one is about a variant.
            Some(Label::ServicesDown | Label::ProbablyAffected) => answer.show(entry.in_details()),
            // The limits judge a dependency too, and the table has it if it matters.
            Some(Label::Dependency) if report.blast_radius.limits.is_some() => answer.show(entry.in_details()),
            Some(Label::Redundancy) => answer.add(Topic::Services, Place::Answer, entry.text),
            Some(Label::Outcome) => {
                // The headline has the time of an operation or of a recovery.
                let is_news = !lead.has_operation && lead.effect_metric.is_none() && focus.unmet_objective().is_none();
                answer.show(entry.placed(Place::answer_if(is_news)))
            }
            Some(Label::WithinLimits | Label::OverLimit | Label::Api | Label::Requests) => {}
            Some(Label::Effect | Label::Fix | Label::Question) => {}
            _ => answer.show(entry),
        }
    }
}

/// Adds what follows from the incident besides the harm in the headline.
fn add_consequences(answer: &mut ShortAnswer, report: &Report, focus: &Focus<'_>, lead: lead::Lead<'_>) {
    let is_within_limits = !report.blast_radius.exceeds_a_limit();
    let explains_requests =
        focus.unmet_objective().is_some_and(|it| sim_eks::record::is_about_requests(&it.objective.measure));
    if let Some(cause) = super::requests::describe_loss(report).filter(|_| !explains_requests) {
        answer.add(Topic::Requests, Place::answer_if(is_within_limits && !is_missed(focus)), cause);
    }
    lead.displaced_effect.into_iter().for_each(|text| answer.add(Topic::Cause, Place::Answer, text));
    if is_within_limits && ApiHarm::of(report).stops_controllers() {
        let text = match report.blast_radius.users.iter().any(|it| it.time_lost_s.unwrap_or(it.time_down_s) >= 1.0) {
            true => "nothing can be deployed, scaled or replaced meanwhile",
            false => "running pods keep serving meanwhile, but nothing can be deployed, scaled or replaced",
        };
        answer.add(Topic::Services, Place::Answer, text);
    }
    lead::describe_counted_harm(report, focus)
        .into_iter()
        .for_each(|text| answer.add(Topic::Also, Place::Answer, text));
    let outside = super::requests::api_harm::never_connected(report);
    if !outside.is_empty() && !paths::is_switched(report) {
        let text =
            format!("even before the incident, no path leads to the Kubernetes API from {}", format_names(&outside));
        answer.add(Topic::Services, Place::Answer, text);
    }
    let in_headline = services::slowest_to_recover(report).filter(|_| lead.effect_metric == Some(RECOVERY));
    for text in services::describe_lesser_harm(report, in_headline) {
        let is_in_headline = focus.unmet_objective().is_some_and(|it| lead::is_about_pods(&it.objective.measure));
        answer.add(Topic::Services, Place::answer_if(is_within_limits && !is_missed(focus) && !is_in_headline), text);
    }
    if let Some(text) = super::requests::describe_long_runs(report) {
        answer.add(Topic::Also, Place::answer_if(is_within_limits && !paths::is_switched(report)), text);
    }
}

fn is_missed(focus: &Focus<'_>) -> bool {
    focus.unmet_objective().is_some_and(|it| it.outcome == VerdictStatus::Missed)
}

/// Says what was simulated, how often and at what load, and what the cluster costs.
fn add_setup(answer: &mut ShortAnswer, report: &Report) {
    let spec = report.spec();
    let runs = count_with_noun(report.findings.replications.into(), "run");
    let zones = match report.blast_radius.zones {
        zones if zones > 1 => format!(" for each of {zones} zones"),
        _ => String::new(),
    };
    let cluster = if report.objects().has_example_cluster { " on an example cluster" } else { "" };
    let load = &report.objects().daily_load;
    let is_at_peak = !load.rates.is_empty() && load.rates.values().all(|it| it.hours.iter().all(|hour| *hour <= 1.0));
    let rate: f64 = report.plan.traffic.sources.iter().map(|source| source.demand.rates(0.0)[1]).sum();
    let peak =
        if is_at_peak { format!(", at the peak of {} requests a second", significant(rate, 3)) } else { String::new() };
    let mut text = format!("The figures come from {runs}{zones}{cluster}{peak}");
    if let Some(usd) = crate::answer::alternatives::month(&report.findings).filter(|_| report.variants.is_empty()) {
        text += &format!(". {}", super::cost::describe_price(spec, usd));
    } else if !report.objects().dependencies.is_empty() {
        text += ". The costs leave out databases and other dependencies";
    }
    answer.add(Topic::Tested, Place::Answer, text);
    for text in spec.subject().into_iter().chain(spec.quiet_hour()) {
        answer.add(Topic::Tested, Place::Answer, capitalized(text));
    }
    for note in report.plan.notes.iter().filter(|it| it.field == VARIANT_CHANGE_FIELD) {
        answer.add(Topic::Tested, Place::Answer, &note.text);
    }
}

fn add_caveats(answer: &mut ShortAnswer, report: &Report, focus: &Focus<'_>) {
    match focus.deciding_objective {
        Some(first) if first.outcome == VerdictStatus::Open => {
            let doubt = first.caveats().pop().map(|text| format!("the verdict is open ({text})"));
            doubt.into_iter().for_each(|text| answer.add(Topic::Check, Place::Answer, text));
        }
        Some(first) if first.decision.runs == 1 => {
            answer.add(Topic::Check, Place::Answer, "the verdict rests on a single run");
        }
        _ => {}
    }
    summary::validity_warnings(report).into_iter().for_each(|text| answer.add(Topic::Warning, Place::Answer, text));
}

fn figures(report: &Report) -> Vec<(String, String)> {
    let mut figures = Vec::new();
    if let Some(limits) = &report.blast_radius.limits {
        let over = limits.with_status(sim_eks::record::LimitStatus::Over);
        let public = over.iter().filter(|service| service.is_public).count();
        figures.push(("public services over their limit".to_owned(), public.to_string()));
        figures.push(("other services over their limit".to_owned(), (over.len() - public).to_string()));
    }
    let effects = super::headline::effect_estimates(report).into_iter().take(3 - figures.len());
    let judged = |estimate: &'_ sim_study::Estimate| {
        let value = Cell::words(crate::results::numbers::show_estimate(
            report.judged_estimate(&estimate.name).unwrap_or(estimate),
        ));
        (
            super::headline::metric_display_name(&estimate.name),
            crate::results::numbers::without_interval(&value.text).to_owned(),
        )
    };
    figures.extend(effects.filter(|estimate| estimate.name != "cost.month.total").map(judged));
    figures.extend(
        crate::answer::alternatives::month(&report.findings)
            .map(|usd| ("monthly cost".to_owned(), Cell::usd(usd).text)),
    );
    figures
}

fn incident_table(report: &Report, verdict: Option<VerdictStatus>) -> Option<Table> {
    let steps = report.schedule();
    let steps = steps.iter().map(|step| format!("At {} {}.", summary::format_clock_time(step.at), step.description));
    let happens = steps.reduce(|text, step| format!("{text} {step}"))?;
    let happens = happens + if report.blast_radius.zones > 1 { " The same was tried in each other zone." } else { "" };
    let (count, worst) = services::count_and_worst(report);
    let row = TableRow::new(verdict, Place::Answer, vec![report.plan.title.clone(), happens, count, worst]);
    Some(Table::new("incident", &["incident", "what happens", "services", "outage in the worst run"], 0..0, vec![row]))
}

fn not_covered(report: &Report, focus: &Focus<'_>) -> Vec<String> {
    let unjudged = report.blast_radius.limits.is_none() && focus.subject != Subject::Api;
    let gaps = [
        (true, if report.schedule().is_empty() { "any incident" } else { "other incidents" }.to_owned()),
        (
            !report.plan.has_traffic() && focus.subject != Subject::Api,
            "overload (the input states no traffic)".to_owned(),
        ),
        (unjudged, "anything that has no target".to_owned()),
        (uses_examples(report.spec()), "your own cluster (add it with -f)".to_owned()),
    ];
    gaps.into_iter()
        .filter(|(applies, _)| *applies)
        .map(|(_, text)| text)
        .chain(crate::diagnosis::scope::unevaluated_policies(report.objects()))
        .collect()
}
