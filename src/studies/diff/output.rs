//! The output of `diff`: the summary, the table and the JSON fields.

use super::Diff;
use super::acceptance::regression_names;
use super::caveats::describe_unsimulated;
use super::classification::MetricFinding;
use super::headline::is_cost_difference_noise;
use super::incident_comparison::IncidentResult;
use super::incidents::Incident;
use super::limits::format_percent;
use super::table_lines::TableLine;
use crate::RunOptions;
use crate::studies::shared::tested::tested_incidents;
use reports::answer::{Answer, Entry};
use reports::diagnosis::judge::{Evidence, Judged, judge};
use reports::diagnosis::scope::Gap;
use reports::results::short_answer::Topic;
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Detail, RunWarning, StudyResult};
use serde_json::{Value, json};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;
use std::collections::BTreeMap;

/// The maximum number of causes, metrics or incidents that a sentence lists.
const MAX_LISTED: usize = 3;

impl Diff<'_> {
    pub(super) fn build_output(&self, rows: &[IncidentResult], study: &RunOptions<'_>) -> StudyResult {
        let mut ordered: Vec<(&Incident, &IncidentResult)> = self.incidents.iter().zip(rows).collect();
        ordered.compact_sort_by_key(|(_, row)| row.most_severe_finding());
        let result = StudyResult {
            title: "Resilience and cost of this change".to_owned(),
            named: self.json_fields(rows),
            heading: "incident".to_owned(),
            columns: ["metric", "before", "after", "result", "cause"].map(|name| Column::new(name, name)).into(),
            rows: ordered.iter().flat_map(|(incident, row)| self.table_rows(incident, row)).collect(),
            details: vec![self.changes_table()],
            notes: self.notes(rows),
            ..study.empty_result("diff")
        };
        let warnings = self.incidents.iter().zip(rows).flat_map(|(incident, row)| {
            row.warnings.iter().map(|warning| warning.clone().in_configuration(&incident.title))
        });
        let (warnings, model): (Vec<RunWarning>, _) = (warnings.collect(), self.model_with_preexisting_warnings());
        let spec = model.as_ref().map(Spec::of);
        let mut evidence = spec.map(Evidence::of_input).unwrap_or_default();
        evidence.gaps.retain(|gap| !self.can_pass_despite(gap));
        evidence.gaps.extend(warnings.iter().filter_map(Gap::of_warning));
        evidence.gaps.extend(rows.iter().find_map(|row| row.undecided_limit.clone()));
        // The regressions that depend on a gap are already inconclusive, so there is no miss left to excuse.
        let judged = judge(Evidence { of_runs: self.verdict(rows), defects: self.defects.clone(), ..evidence });
        let answer = self.build_answer(&result, &judged, rows);
        let result = result.with_answer(answer).with_reasons(&judged, &warnings);
        // The model's warnings are about assumptions that apply both before and after the change. Such assumptions
        // affect only simulated results, so omit the warnings if nothing was simulated.
        match rows.iter().any(|row| row.total_runs > 0) {
            true => result.with_input_warnings(spec.as_slice()),
            false => result.with_clusters(spec.as_slice()),
        }
    }

    /// The table leaves out the causes, which have their own sentence.
    fn build_answer(&self, result: &StudyResult, judged: &Judged, rows: &[IncidentResult]) -> Answer {
        let mut answer = Answer::new(judged.headline(self.headline(rows)));
        answer.screen.add_rows("row", &result.heading, &result.columns[..4], &result.rows);
        answer.extend(self.removal_entries());
        answer.extend(regression_causes(rows));
        answer.extend(rows.iter().filter_map(|row| Some(Label::Fix.entry(row.safer_update_advice.as_ref()?))));
        let has_advice = rows.iter().any(|row| row.safer_update_advice.is_some());
        if regression_causes(rows).is_some() && !has_advice {
            answer.add(Entry::context(Topic::Fix, "Undo that part of the change, or accept the harm if you intend it"));
        }
        answer.extend(self.caveats(rows));
        if result.rows.iter().all(|row| row.is_minor) {
            let simulated = self.incidents.iter().zip(rows).filter(|(_, row)| row.total_runs > 0);
            answer
                .extend(tested_incidents(simulated.map(|(it, _)| it.event.map_or(&*it.title, |event| event.title()))));
        }
        if !self.unsimulated_changes().is_empty() {
            answer.screen.decide_by("review by hand what cannot be simulated");
        } else if rows.iter().any(IncidentResult::is_mostly_down_before) {
            answer.screen.decide_by("first repair what is down before the change");
        }
        answer.screen.next_steps.extend(self.step_that_accepts(rows, judged));
        if let Some([before, after]) = self.monthly_costs(rows) {
            let count = |finding| rows.iter().filter(|row| row.most_severe_finding() == finding).count().to_string();
            let figures = [
                ("regressions", count(MetricFinding::Worse)),
                ("improvements", count(MetricFinding::Better)),
                ("a month before", Cell::usd(before).text),
                ("a month after", Cell::usd(after).text),
            ];
            answer.screen.figures = figures.map(|(caption, value)| (caption.to_owned(), value)).into();
        }
        answer.screen.not_covered =
            ["weaknesses that the cluster already has", "changes to application code"].map(str::to_owned).into();
        answer
    }

    fn table_rows(&self, incident: &Incident, row: &IncidentResult) -> Vec<reports::Row> {
        let table_row = |cells: [Cell; 5], why, is_minor| reports::Row {
            name: incident.title.clone(),
            cells: cells.into(),
            why,
            is_minor,
            ..reports::Row::default()
        };
        let result =
            |word: &str, finding: MetricFinding| Cell { outcome: Some(finding.to_verdict()), ..Cell::words(word) };
        if row.lines.is_empty() {
            let result = match (incident.newest_model(), incident.is_unaffected) {
                (None, _) => Cell::words("n/a"),
                (_, true) => result("not affected", MetricFinding::Same),
                (_, false) => result(MetricFinding::Same.label(), MetricFinding::Same),
            };
            let why = incident.models[1].as_ref().err().cloned();
            return vec![table_row(
                [Cell::default(), Cell::default(), Cell::default(), result, Cell::default()],
                why,
                true,
            )];
        }
        let row_for_line = |line: &TableLine| {
            let [before, after] = line.cells.clone();
            let result = match line.finding {
                _ if self.comparison.before().is_none() => Cell::words("new"),
                MetricFinding::Accepted
                | MetricFinding::TradeOff
                | MetricFinding::DisruptedDuringUpdate
                | MetricFinding::SlightlyWorse => Cell::words(line.finding.label()),
                finding => result(finding.label(), finding),
            };
            let cells = [
                Cell::words(&line.metric_name),
                before,
                after,
                result,
                Cell::words(line.responsible_changes.join("; ")),
            ];
            table_row(cells, line.diagnosis.clone(), line.is_hidden_in_terminal)
        };
        let mut table_rows: Vec<reports::Row> = row.lines.iter().map(row_for_line).collect();
        let minor_headings: Vec<String> =
            row.lines.iter().filter(|it| it.is_hidden_in_terminal).map(|it| it.metric_name.clone()).collect();
        if row.most_severe_finding() == MetricFinding::Worse && !minor_headings.is_empty() {
            let quoted = minor_headings.into_iter().map(|name| format!("\"{name}\""));
            let also = format!("Also worse: {}", short_list(quoted, MAX_LISTED, ListStyle::AndAllowingOneExtra));
            table_rows[0].why = Some(table_rows[0].why.take().map_or(also.clone(), |why| format!("{why}. {also}")));
        }
        table_rows
    }

    fn changes_table(&self) -> Detail {
        let row = |change: &scenarios::Change| reports::Row {
            name: change.summary.clone(),
            cells: vec![Cell::words(&change.place), Cell::words(change.details.join("; "))],
            is_minor: true,
            ..reports::Row::default()
        };
        Detail {
            heading: "change".to_owned(),
            columns: ["source", "details"].map(|name| Column::new(name, name)).into(),
            rows: self.comparison.changes().iter().map(row).collect(),
        }
    }

    fn notes(&self, rows: &[IncidentResult]) -> Vec<String> {
        let titles = |has: &dyn Fn(&Incident, &IncidentResult) -> bool| {
            let all = self.incidents.iter().zip(rows).filter(|(incident, row)| has(incident, row));
            Some(all.map(|(incident, _)| incident.title.as_str()).collect::<Vec<_>>().join("; "))
                .filter(|it| !it.is_empty())
        };
        let missed = titles(&|_, row| {
            ![MetricFinding::Worse, MetricFinding::Accepted, MetricFinding::TradeOff]
                .contains(&row.most_severe_finding())
                && row.lines.iter().any(TableLine::is_missed_before_and_after)
        });
        let absent = titles(&|incident, _| incident.newest_model().is_none() && self.transition_of(incident).is_none());
        let mut notes = self.acceptance_notes(rows);
        notes.extend(missed.map(|titles| format!("Missed before and after, which is no regression: {titles}.")));
        notes.extend(absent.map(|titles| format!("Not applicable to either side: {titles}.")));
        if self.comparison.before().is_none() || self.comparison.after().is_none() {
            return notes;
        }
        if rows.iter().any(|row| row.most_severe_finding() == MetricFinding::Inconclusive) {
            notes.push("A higher --max-replications may decide an inconclusive row.".to_owned());
        }
        let cost = self.monthly_costs(rows).map(|usd| usd.map(|usd| Cell::usd(usd).text));
        notes.extend(cost.map(|[before, after]| {
            let doubt = if is_cost_difference_noise(rows) { ", which may differ by chance" } else { "" };
            format!("Monthly cost: {before} before, {after} after{doubt}. Databases and caches are not priced.")
        }));
        let runs: u32 = rows.iter().map(|row| row.total_runs).sum();
        notes.extend((runs > 0).then(|| {
            format!(
                "✓ met, ✗ missed, ? inconclusive. From {}, with the same random numbers on both sides. A regression is a \
                 significant difference that misses a target which was met, or worsens a metric by more than {}.",
                counted(runs as usize, "run"),
                format_percent(self.limits.threshold)
            )
        }));
        notes
    }

    /// Returns the machine-readable fields of `result.json`.
    fn json_fields(&self, rows: &[IncidentResult]) -> BTreeMap<String, Value> {
        let count = |finding| rows.iter().filter(|row| row.most_severe_finding() == finding).count();
        let [before, after] = self.monthly_costs(rows).map_or([None; 2], |usd| usd.map(Some));
        let cost = json!({
            "before": before,
            "after": after,
            "difference": after.zip(before).map_or(0.0, |(after, before)| after - before),
            "exceeds_limit": self.exceeds_cost_limit(rows),
            "is_noise": is_cost_difference_noise(rows),
        });
        let warning = |note: &sim_eks::objects::Diagnostic| json!({ "place": note.place, "field": note.field, "text": note.text });
        let [stopped, started] = self.stopped_and_started();
        let fields = [
            ("regressions", json!(count(MetricFinding::Worse))),
            ("regression_names", json!(regression_names(rows))),
            ("trade_offs", json!(count(MetricFinding::TradeOff))),
            ("improvements", json!(count(MetricFinding::Better))),
            ("inconclusive", json!(count(MetricFinding::Inconclusive))),
            ("runs", json!(rows.iter().map(|row| row.total_runs).sum::<u32>())),
            ("threshold", json!(self.limits.threshold)),
            ("cost", cost),
            ("changes", self.comparison.changes().iter().map(|change| change.summary.as_str()).collect()),
            ("undone_edits", json!(self.comparison.undone_edits())),
            ("not_simulated", json!(self.unsimulated_changes())),
            ("broken_references", json!(self.broken_references())),
            ("deletions", self.all_deletions().map(describe_unsimulated).collect()),
            ("stopped", json!(stopped)),
            ("started", json!(started)),
            ("new_warnings", self.new_warnings().iter().map(warning).collect()),
        ];
        fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

/// Lists the distinct changes that cause the regressions.
fn regression_causes(rows: &[IncidentResult]) -> Option<Entry> {
    let lines = rows.iter().flat_map(|row| &row.lines).filter(|line| line.finding == MetricFinding::Worse);
    let mut causes: Vec<&str> = Vec::new();
    for cause in lines.flat_map(|line| &line.responsible_changes) {
        if !causes.contains(&cause.as_str()) {
            causes.push(cause);
        }
    }
    let more = causes.split_off(causes.len().min(MAX_LISTED)).len();
    let rest = if more > 0 { format!("; and {}", counted(more, "other change")) } else { String::new() };
    (!causes.is_empty()).then(|| {
        let changes = causes.join("; ") + &rest;
        Label::Why.entry(format!("the harm comes from this part of the change: {changes}")).in_full(changes)
    })
}
