//! Renders the detailed summary of a run for a terminal. The short summary is in `short_answer`.

mod buffer;
mod fit;
mod sensitivity;
mod services;
pub mod short_answer;
mod study;

use crate::answer::{client_locations, cost};
use crate::diagnosis::explaining_run::run_explaining_verdict;
use crate::diagnosis::report::partition_unmodeled_features;
use crate::diagnosis::variants::{self, Change, survivor_bias};
use crate::diagnosis::verdict::verdict;
use crate::diagnosis::{Judgement, Report};
use crate::formats::table::{Align, Table, Tone};
use crate::results::numbers::{
    MISSING_VALUE, describe_unfinished_runs, format_probability, missing_interval_note, show_estimate,
};
use crate::results::study_result::label::Label;
use crate::results::text::{harmless, truncate, width, wrap};
use crate::results::{RunResults, VerdictStatus, summary};
use buffer::{TerminalBuffer, verdict_tone};
use sim_eks::objects::ScheduledStep;
use sim_eks::plan::NoteKind;
use sim_eks::record::{TimelineEvent, Weight};
use sim_eks::{Plan, Record};
use sim_kernel::CompactSort;
use sim_study::{Estimate, Findings};
use std::path::{Path, PathBuf};

/// Formatting options for terminal output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Style {
    /// Whether to use colors. The caller must check `NO_COLOR`, and must check that the output is a terminal.
    pub colour: bool,
    /// The line width in columns, at least 60.
    pub width: usize,
}

/// The target for the maximum number of lines in the detailed summary, on a terminal that is 100 columns wide. The
/// title, the headline and the list of output files are not counted.
const LINE_BUDGET: usize = 42;
/// The minimum and maximum number of timeline milestones to show.
const TIMELINE_EVENT_COUNT_RANGE: [usize; 2] = [4, 12];
/// The maximum number of events that are shown because they explain the verdict. These events are shown even if the
/// summary then exceeds `LINE_BUDGET`.
const VERDICT_EVENTS_MAX: usize = 7;
/// The maximum number of cases (initial placements of the control plane) to list.
const LISTED_PLACEMENTS_MAX: usize = 6;
/// The maximum number of metrics that are shown for each control plane placement. The HTML report has all metrics.
const METRICS_PER_PLACEMENT_MAX: usize = 3;
/// Cluster metrics that are shown only if there is a node autoscaler.
const AUTOSCALER_METRICS: [&str; 2] = ["nodes.peak", "nodes.start.p50"];
/// The maximum width of the name of a control plane placement, in terminal columns.
const PLACEMENT_NAME_WIDTH_MAX: usize = 48;
/// The maximum width of an event's text, in terminal columns. Text of this width usually wraps to two lines.
const EVENT_TEXT_WIDTH_MAX: usize = 110;
/// The maximum number of metrics in the comparison of a plan with its variants.
const VARIANT_ROWS_MAX: usize = 18;
/// The maximum number of client locations, and of blocked network paths, to list.
const CLIENT_LOCATIONS_MAX: usize = 6;
const BLOCKED_PATHS_MAX: usize = 3;
/// The maximum number of lines for the question that the scenario asks, and for each warning.
const QUESTION_LINES_MAX: usize = 3;
const WARNING_LINES_MAX: usize = 2;
/// The maximum number of lines that describe how two stored plans differ.
const PLAN_DIFFERENCE_LINES_MAX: usize = 6;
/// The maximum number of warnings to show.
const WARNINGS_MAX: usize = 3;
/// The maximum number of nodes, and of workloads, in the CPU tables.
const CPU_ROWS_MAX: usize = 3;
/// The maximum number of objectives to list.
const OBJECTIVES_MAX: usize = 6;

impl Report {
    /// Renders the detailed summary for a terminal. It shows the verdict, the metrics, the results by control plane
    /// placement, the major timeline events and the assumptions. Lines end with `\n`.
    pub fn to_text(&self, style: Style) -> String {
        let mut screen = TerminalBuffer::new(style);
        screen.write_title(self);
        let headline = self.headline();
        screen.write_sentences(&headline);
        if !headline.is_empty() {
            screen.write_newline();
        }
        screen.write_public_services(self);
        screen.write_blast_radius(self);
        screen.write_scenario_setup(self);
        screen.write_objectives(self);
        screen.write_sensitivity(self);
        screen.write_warnings(self);
        if let Some(fit) = &self.fit {
            screen.write_fit_table(fit, fit::RUN_SUMMARY_ROWS_MAX, "see the report");
            screen.write_newline();
        }
        if self.variants.is_empty() {
            screen.write_application_requests(self);
            screen.write_cpu_tables(self);
            screen.write_api_clients(&self.plan, &self.findings);
            screen.write_client_locations(self);
            screen.write_cluster_metrics(self);
            screen.write_recovery_times(self);
            screen.write_control_plane_placements(&self.findings);
        } else {
            screen.write_variant_comparison(self);
        }
        let mut notes = TerminalBuffer::new(style);
        notes.write_footnotes(&footnotes(self));
        screen.write_major_events(self, notes.text.lines().count());
        screen.text + &notes.text
    }
}

/// Renders stored results side by side, with the differences between their plans and their metrics.
///
/// `results` holds the first run's results, with the other runs as its variants. `differences` lists, for each
/// variant, how its plan differs from the first run's plan.
pub fn comparison(results: &RunResults, differences: &[Vec<String>], style: Style) -> String {
    let mut screen = TerminalBuffer::new(style);
    let names = variants::names(results);
    for (name, differences) in names[1..].iter().zip(differences) {
        let caption = match differences.as_slice() {
            [] => format!("{name} has the same plan as {}", names[0]),
            some => format!("{name} differs from {} by: {}", names[0], some.join("; ")),
        };
        screen.write_wrapped(Tone::Plain, &caption, PLAN_DIFFERENCE_LINES_MAX);
    }
    screen.write_newline();
    screen.write_variant_comparison(results);
    screen.text
}

/// Renders only the warnings of a result, or an empty string if there are none. Commands that format the rest of their
/// output themselves use this function.
pub fn warning_lines(result: &crate::results::StudyResult, style: Style) -> String {
    let mut screen = TerminalBuffer::new(style);
    screen.write_sentences(result.warning_sentences());
    screen.text
}

/// Returns the last line of the summary, which lists the output directory and its files.
pub fn where_the_files_are(out: &Path, written: &[PathBuf]) -> String {
    let plots = written.iter().filter(|path| path.parent().is_some_and(|parent| parent.ends_with("plots"))).count();
    let mut named: Vec<String> = ["report.html", "result.json", "results.sarif", "record.json", "summary.txt"]
        .iter()
        .filter(|name| written.iter().any(|path| path.file_name().is_some_and(|found| found == **name)))
        .map(|name| (*name).to_owned())
        .collect();
    if plots > 0 {
        named.push(format!("plots/ ({})", summary::count_with_noun(plots as u64, "chart")));
    }
    format!("Files: {}: {}\n", harmless(&out.to_string_lossy()), named.join(", "))
}

impl TerminalBuffer {
    fn write_title(&mut self, results: &RunResults) {
        let plan = &results.plan;
        let title = harmless(&plan.title);
        let seed = format!("{}, seed {}", harmless(&plan.scenario), results.seed);
        let title = truncate(&title, self.style.width.saturating_sub(width(&seed) + 2));
        let gap = self.style.width.saturating_sub(width(&title) + width(&seed)).max(2);
        let [title, seed] =
            [(Tone::Strong, title), (Tone::Dim, seed)].map(|(tone, it)| tone.paint(&it, self.style.colour));
        self.text += &format!("{title}{}{seed}\n", " ".repeat(gap));
    }

    fn write_scenario_setup(&mut self, report: &Report) {
        let plan = &report.plan;
        self.write_wrapped(Tone::Plain, &plan.question, QUESTION_LINES_MAX);
        self.write_wrapped(Tone::Dim, &report.describe_cluster(), 2);
        let replications = summary::count_with_noun(u64::from(report.findings.replications), "replication");
        let length = format!("{} simulated, {replications}", sim_eks::quantity::show_duration(plan.duration));
        let schedule = report.schedule();
        let step = |step: &ScheduledStep| format!("; at {} {}", summary::format_clock_time(step.at), step.description);
        let steps: String = schedule.iter().take(3).map(step).collect();
        let more = match schedule.len().saturating_sub(3) {
            0 => String::new(),
            more => format!("; {}", summary::count_with_noun(more as u64, "more step")),
        };
        self.write_wrapped(Tone::Dim, &format!("{length}{steps}{more}"), 3);
    }

    fn write_objectives(&mut self, results: &RunResults) {
        let verdict = verdict(results).without_absent_harms();
        let all = verdict.objectives.len();
        if all == 0 {
            self.write_newline();
            self.write_line(Tone::Plain, "No objectives were set.");
            return self.write_newline();
        }
        let mut table = Table::new(&[Align::Left; 5]);
        // If there are too many objectives to list, list the objectives that are not met before the others.
        let mut listed: Vec<&Judgement> = verdict.objectives.iter().collect();
        if listed.len() > OBJECTIVES_MAX {
            listed.compact_sort_by_key(|judgement| judgement.outcome == VerdictStatus::Met);
        }
        for judgement in listed.iter().take(OBJECTIVES_MAX) {
            table.add_row(vec![
                (verdict_tone(judgement.outcome), judgement.outcome.word().to_owned()),
                (Tone::Plain, harmless(&judgement.objective.measure)),
                (Tone::Plain, harmless(&judgement.objective.text)),
                (Tone::Strong, judgement.figure()),
                (Tone::Dim, objective_remarks(judgement, results)),
            ]);
        }
        self.write_table(&table);
        if all > OBJECTIVES_MAX {
            self.write_line(Tone::Dim, &format!("  and {} more: see the report", all - OBJECTIVES_MAX));
        }
        self.write_newline();
    }

    /// Writes the warnings about the run itself. Warnings about the input appear next to the verdict.
    fn write_warnings(&mut self, results: &RunResults) {
        let all = summary::recording_warnings(results);
        for warning in all.iter().take(WARNINGS_MAX) {
            self.write_wrapped(Tone::Warning, &Label::Warning.sentence(warning).told(), WARNING_LINES_MAX);
        }
        if all.len() > WARNINGS_MAX {
            let more = summary::count_with_noun((all.len() - WARNINGS_MAX) as u64, "more warning");
            self.write_line(Tone::Dim, &format!("and {more}: see the report"));
        }
        if !all.is_empty() {
            self.write_newline();
        }
    }

    fn write_api_clients(&mut self, plan: &Plan, findings: &Findings) {
        let table = summary::client_table(
            plan,
            &findings.total,
            &format!("API clients {}", confidence_interval_legend(findings)),
        );
        let is_about_requests = plan.has_traffic()
            && plan.objectives.iter().all(|entry| sim_eks::record::is_about_requests(&entry.measure));
        if table.rows.is_empty() || is_about_requests {
            return;
        }
        self.write_table(&table.to_table());
        self.write_newline();
    }

    fn write_application_requests(&mut self, report: &Report) {
        let table = crate::answer::traffic::request_table(report, crate::answer::traffic::SUMMARY_ROWS_MAX);
        if !table.rows.is_empty() {
            self.write_table(&table.to_table());
            for path in
                crate::answer::traffic::proxies::describe_paths(report, crate::answer::traffic::SUMMARY_ROWS_MAX)
            {
                self.write_wrapped(Tone::Plain, &path, usize::MAX);
            }
            self.write_newline();
        }
    }

    /// Writes the tables of the busiest nodes and pods, if there was a CPU shortage.
    fn write_cpu_tables(&mut self, report: &Report) {
        let Some(cpu) =
            crate::diagnosis::cpu::worst_cpu_record(report).filter(|cpu| crate::diagnosis::cpu::had_cpu_shortage(cpu))
        else {
            return;
        };
        for table in [
            crate::diagnosis::cpu::node_cpu_table(cpu, CPU_ROWS_MAX),
            crate::diagnosis::cpu::pod_cpu_table(cpu, CPU_ROWS_MAX),
        ] {
            self.write_table(&table.to_table());
            self.write_newline();
        }
    }

    /// Writes the table of API clients by network location. The data comes from the run whose timeline the summary
    /// shows. The table is written only if the scenario defines its own clients, or if a network path was blocked.
    fn write_client_locations(&mut self, report: &Report) {
        let Some((record, _)) = run_explaining_verdict(report) else { return };
        if !client_locations::should_list_clients(&report.plan, record) {
            return;
        }
        let mut table = Table::new(&[Align::Left, Align::Left, Align::Right, Align::Right, Align::Right]);
        table.set_header(
            ["Clients by location (one run)", "path at the end", "available", "p50, p99", "outage"]
                .map(str::to_owned)
                .to_vec(),
        );
        for (index, client) in record.places.iter().enumerate().take(CLIENT_LOCATIONS_MAX) {
            let [name, place, _, _, _, availability, latency, outage] = client_locations::client_row(client);
            let is_private = report.details_of(record).map(|details| details.private_clients.contains(&index));
            let (tone, path) = match (client.way_at_end.open, is_private) {
                (false, _) => (Tone::Bad, "closed"),
                (true, Some(true)) => (Tone::Plain, "private"),
                (true, Some(false)) => (Tone::Plain, "public"),
                (true, None) => (Tone::Plain, "open"),
            };
            let values = [availability, latency, outage].map(|value| (Tone::Plain, value));
            let client_name = [(Tone::Plain, format!("{name}: {place}")), (tone, path.to_owned())];
            table.add_row(client_name.into_iter().chain(values).collect());
        }
        self.write_table(&table);
        for line in client_locations::describe_blocked_paths(&report.plan, record).iter().take(BLOCKED_PATHS_MAX) {
            for part in wrap(line, self.style.width - 2).iter().take(2) {
                self.write_line(Tone::Dim, &format!("  {part}"));
            }
        }
        self.write_newline();
    }

    /// Writes the node, control plane and workload metrics in two columns. Scripts read these rows, so a value of 0 has one too.
    fn write_cluster_metrics(&mut self, RunResults { plan, findings, .. }: &RunResults) {
        let is_listed = |estimate: &&Estimate| {
            summary::is_summary_metric(plan, &estimate.name)
                && !summary::is_client_class_metric(&estimate.name)
                && !estimate.name.starts_with("cost.")
                && (!estimate.name.starts_with("traffic.") || estimate.name == "traffic.error_burst")
                && (plan.autoscaler.is_some() || !AUTOSCALER_METRICS.contains(&estimate.name.as_str()))
                && estimate.mean.is_some()
        };
        let listed: Vec<&Estimate> = findings.total.iter().filter(is_listed).collect();
        if listed.is_empty() {
            return;
        }
        self.write_line(Tone::Strong, "Cluster and workloads");
        let mut table = Table::new(&[Align::Left, Align::Left, Align::Left, Align::Left]);
        let half = listed.len().div_ceil(2);
        let cell = |estimate: Option<&&Estimate>| match estimate {
            Some(estimate) => {
                let never = describe_unfinished_runs(estimate).map_or_else(String::new, |never| format!(", {never}"));
                let shown = format!("{}{never}", show_estimate(estimate));
                [(Tone::Plain, summary::metric_heading(&estimate.name)), (Tone::Strong, shown)]
            }
            None => [(Tone::Plain, String::new()), (Tone::Plain, String::new())],
        };
        for index in 0..half {
            let [left, right] =
                [cell(listed.get(index)), cell(listed.get(half + index).filter(|_| half + index < listed.len()))];
            table.add_row(left.into_iter().chain(right).collect());
        }
        self.write_table(&table);
        self.write_newline();
    }

    /// Writes a table with a column for the plan and for each variant.
    fn write_variant_comparison(&mut self, results: &RunResults) {
        let names = variants::names(results);
        let mut alignments = vec![Align::Right; names.len() + 1];
        alignments[0] = Align::Left;
        let mut table = Table::new(&alignments);
        let heading = format!("Side by side {}", confidence_interval_legend(&results.findings));
        table.set_header(std::iter::once(heading).chain(names.iter().cloned()).collect());
        if let Some(met) = variants::objectives(results) {
            let cells = met.into_iter().map(|met| (Tone::Strong, met));
            table.add_row(std::iter::once((Tone::Strong, "objectives met".to_owned())).chain(cells).collect());
        }
        let mut has_bias = false;
        for row in variants::key_rows(results, VARIANT_ROWS_MAX) {
            let is_biased = |variant: &crate::results::VariantFindings| {
                survivor_bias::is_biased(&row.name, &results.findings, &variant.findings)
            };
            let biases: Vec<bool> = results.variants.iter().map(is_biased).collect();
            has_bias |= biases.contains(&true);
            let cells = row.cells.into_iter().zip(biases).map(|((shown, change, _), is_biased)| match change {
                _ if is_biased => (Tone::Warning, format!("{shown} †")),
                Change::Insignificant => (Tone::Plain, format!("{shown}  ")),
                Change::Better => (Tone::Good, format!("{shown} *")),
                Change::Worse => (Tone::Bad, format!("{shown} *")),
                Change::Different => (Tone::Warning, format!("{shown} *")),
            });
            let base = [(Tone::Plain, row.heading), (Tone::Plain, row.base)];
            table.add_row(base.into_iter().chain(cells).collect());
        }
        self.write_table(&table);
        let base = &names[0];
        let note = format!(
            "* differs from {base}: the 95 % interval of the paired difference excludes 0. Metrics without a difference are not shown"
        );
        let note = if has_bias { format!("{note}. † {}", survivor_bias::NOT_COMPARABLE_REMARK) } else { note };
        for line in wrap(&note, self.style.width.saturating_sub(2)) {
            self.write_line(Tone::Dim, &format!("  {line}"));
        }
        self.write_newline();
    }

    fn write_control_plane_placements(&mut self, findings: &Findings) {
        match &findings.cases[..] {
            [] => return,
            [case] => {
                let probability = case.case.probability;
                let others = if probability < 1.0 { "; more replications show the others" } else { "" };
                let line = format!(
                    "Case: {} (chance {}{others})",
                    harmless(&case.case.label),
                    format_probability(probability)
                );
                self.write_wrapped(Tone::Strong, &line, usize::MAX);
            }
            _ => self.write_table(&placement_table(findings)),
        }
        if findings.cases.len() > LISTED_PLACEMENTS_MAX {
            let rarer = summary::count_with_noun((findings.cases.len() - LISTED_PLACEMENTS_MAX) as u64, "rarer case");
            self.write_line(Tone::Dim, &format!("  and {rarer}: see the report"));
        }
        self.write_newline();
    }

    /// Writes as many major timeline events as fit within `LINE_BUDGET`. `reserved_lines` is the number of lines to reserve for
    /// the footnotes.
    fn write_major_events(&mut self, report: &Report, reserved_lines: usize) {
        let Some((record, deciding)) = run_explaining_verdict(report) else { return };
        let select_milestones = |max_count| {
            summary::select_major_events_with_priority(
                &record.timeline,
                report.details_of(record),
                &deciding,
                max_count,
            )
        };
        let free_lines = LINE_BUDGET
            .saturating_sub(self.text.lines().skip_while(|line| !line.is_empty()).count() + 2 + reserved_lines);
        let [min_count, max_count] = TIMELINE_EVENT_COUNT_RANGE;
        let min_count = deciding.len().clamp(min_count, VERDICT_EVENTS_MAX);
        let count_milestones =
            |events: &[TimelineEvent]| events.iter().filter(|event| event.weight >= Weight::Turn).count();
        let milestone_count = count_milestones(&select_milestones(usize::MAX));
        let rendered = |max_count: usize| {
            Some((max_count, major_event_table(report, record, &select_milestones(max_count))?.lines(self.style)))
        };
        let fits = |rendered: &Option<(usize, Vec<String>)>| {
            rendered.as_ref().is_none_or(|(_, lines)| lines.len() <= free_lines)
        };
        let rendered = (min_count..=max_count).rev().map(rendered).find(fits).unwrap_or_else(|| rendered(min_count));
        let Some((max_count, lines)) = rendered else { return };
        let case_index =
            report.findings.cases.iter().position(|entry| entry.case.label == record.case.label).unwrap_or(0);
        let case_suffix = match report.findings.cases.len() {
            0 | 1 => String::new(),
            _ => format!(" in case {}, {}", case_index + 1, record.case.label),
        };
        let legend = match milestone_count - count_milestones(&select_milestones(max_count)) {
            0 => "<- n: caused by n".to_owned(),
            more => format!("{max_count} of {}; <- caused by", max_count + more),
        };
        let caption = format!("What happened{case_suffix} ({legend})");
        let caption = if width(&caption) > self.style.width {
            format!("What happened in case {} ({legend})", case_index + 1)
        } else {
            caption
        };
        self.write_line(Tone::Strong, &truncate(&harmless(&caption), self.style.width));
        self.text.extend(lines.into_iter().map(|line| line + "\n"));
        self.write_newline();
    }
}

/// Returns the footnotes. They give the monthly cost, the resource with the highest utilization, and the number of
/// assumptions.
fn footnotes(report: &Report) -> Vec<String> {
    let plan = &report.plan;
    let changed = match plan.settings.len() {
        0 => "all default".to_owned(),
        count => format!("{count} set"),
    };
    let (omissions, _) = partition_unmodeled_features(report);
    let not_modeled = omissions.len() + summary::count_notes(plan, NoteKind::NotModelled);
    let assumed = format!(
        "{}Assumed: {} parameters, {changed}. Defaults applied: {}. Not modeled: {not_modeled}. Warnings: {}.",
        crate::diagnosis::cpu::describe_cpu_closest_to_limit(report)
            .unwrap_or_else(|| summary::describe_busiest_resource(&report.findings)),
        sim_eks::DECLARATIONS.len(),
        summary::count_notes(plan, NoteKind::Filled),
        summary::count_notes(plan, NoteKind::Warning) + summary::recording_warnings(report).len(),
    );
    cost::describe_monthly_cost(report).into_iter().chain([assumed]).collect()
}

/// Returns a table of the timeline events in `milestones`; `None` if there are none. Each row refers to the row of its
/// cause, if that cause is also in the table.
fn major_event_table(report: &Report, record: &Record, milestones: &[TimelineEvent]) -> Option<Table> {
    let mut table = Table::new(&[Align::Right, Align::Left, Align::Right, Align::Left, Align::Right, Align::Left]);
    for (index, event) in milestones.iter().enumerate() {
        let shown = |other: &TimelineEvent| milestones.iter().any(|point| point.id == other.id);
        let cause = summary::nearest_shown_cause(&record.timeline, event, shown);
        let cause = cause.and_then(|cause| milestones.iter().position(|point| point.id == cause.id));
        table.add_row(vec![
            (Tone::Strong, (index + 1).to_string()),
            (Tone::Dim, cause.map_or_else(String::new, |cause| format!("<- {}", cause + 1))),
            (Tone::Dim, summary::format_clock_time(event.first)),
            (Tone::Plain, summary::format_time_since_first_fault(&report.plan, report.objects(), event)),
            (Tone::Plain, if event.count > 1 { format!("{}×", event.count) } else { String::new() }),
            (
                if event.weight >= Weight::Turn { Tone::Strong } else { Tone::Plain },
                truncate(&harmless(&event.text), EVENT_TEXT_WIDTH_MAX),
            ),
        ]);
    }
    (!milestones.is_empty()).then_some(table)
}

/// Shortens the label of a control plane placement by removing articles and "and". For example, `an API server and the
/// etcd leader` becomes `API server, etcd leader`.
fn shorten_placement_label(label: &str) -> String {
    // A record stores only the finished label and not its parts, so the short form must be made by editing the text.
    let label = label.replace(", and ", ", ").replace(" and ", ", ");
    let articles = ["an ", "a ", "the "];
    let bare = |part: &str| articles.iter().find_map(|article| part.strip_prefix(article)).unwrap_or(part).to_owned();
    label.split(", ").map(bare).collect::<Vec<_>>().join(", ")
}

/// Returns a table with a row for each initial placement of the control plane, and a row for the total. The most
/// probable placement comes first. If all labels start with the same words, those words move to the heading.
fn placement_table(findings: &Findings) -> Table {
    let keys: Vec<_> =
        summary::placement_comparison_metrics(findings).into_iter().take(METRICS_PER_PLACEMENT_MAX).collect();
    let mut table = Table::new(&[&[Align::Left, Align::Right][..], &vec![Align::Right; keys.len()]].concat());
    let labels: Vec<String> = findings.cases.iter().map(|case| harmless(&case.case.label)).collect();
    let common = common_word_prefix(&labels);
    let heading = if common.is_empty() { "Case".to_owned() } else { format!("Case: {common} ...") };
    let mut head = vec![heading, "chance".to_owned()];
    head.extend(keys.iter().map(|(_, heading)| heading.clone()));
    table.set_header(head);
    let mut row = |name: (Tone, String), probability_of: f64, estimates: &[Estimate]| {
        let mut row = vec![name, (Tone::Plain, format_probability(probability_of))];
        let cell = |name: &str| {
            summary::find_estimate(estimates, name).map_or_else(|| MISSING_VALUE.to_owned(), show_estimate)
        };
        row.extend(keys.iter().map(|(name, _)| (Tone::Plain, cell(name))));
        table.add_row(row);
    };
    for (index, case) in findings.cases.iter().take(LISTED_PLACEMENTS_MAX).enumerate() {
        let name = truncate(
            &format!("{}: {}", index + 1, shorten_placement_label(labels[index][common.len()..].trim_start())),
            PLACEMENT_NAME_WIDTH_MAX,
        );
        row((Tone::Plain, name), case.case.probability, &case.measures);
    }
    let covered_probability: f64 = findings.cases.iter().map(|case| case.case.probability).sum();
    row((Tone::Strong, "all replications".to_owned()), covered_probability.min(1.0), &findings.total);
    table
}

/// Returns the words with which all `texts` start. The prefix never includes the last word of any text.
fn common_word_prefix(texts: &[String]) -> String {
    let Some(first) = texts.first() else { return String::new() };
    let ends = first.match_indices(' ').map(|(index, _)| index);
    let shared = |end: &usize| texts.iter().all(|text| text.starts_with(&first[..end + 1]) && text.len() > end + 1);
    ends.take_while(shared).last().map_or_else(String::new, |end| first[..end].to_owned())
}

/// Returns the remarks on an objective's result. They give the caveats, and the number of control plane placements or
/// runs in which the objective is missed.
fn objective_remarks(judgement: &Judgement, results: &RunResults) -> String {
    let mut remarks = judgement.caveats();
    let cases = &results.findings.cases;
    if judgement.missed_in.len() == cases.len() && cases.len() > 1 {
        remarks.push(format!("missed in all {} cases", cases.len()));
    } else if !judgement.missed_in.is_empty() && cases.len() > 1 {
        let probability: f64 = judgement.missed_in.iter().map(|&case| cases[case].case.probability).sum();
        remarks.push(format!(
            "missed in {} of {} cases ({})",
            judgement.missed_in.len(),
            cases.len(),
            format_probability(probability)
        ));
    } else if judgement.missed_runs.0 > 0 && judgement.missed_runs.1 > 1 {
        remarks.push(format!("missed in {} of {} runs", judgement.missed_runs.0, judgement.missed_runs.1));
    }
    remarks.join("; ")
}

fn confidence_interval_legend(findings: &Findings) -> String {
    missing_interval_note(findings.replications)
        .map_or_else(|| "(mean ±95 % or [range])".to_owned(), |note| format!("({note})"))
}
