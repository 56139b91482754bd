//! Compares cluster architectures over a fixed suite of scenarios.
//!
//! | file | contents |
//! | --- | --- |
//! | `measurement` | the figures of each scenario |
//! | `year` | the time that users lose in a year |
//! | `targets` | the verdict on the user's targets in that year |
//! | `ranking`, `turning_points` | the choice that follows from it, and the rates that would change that |
//! | `answer`, `report` | their words, charts and tables |
//! | `verdicts`, `fix` | the suite's targets, and the cheapest fix of each miss |
//! | `control_plane` | suite 4 |

mod answer;
mod control_plane;
mod fix;
mod measurement;
mod ranking;
mod report;
mod targets;
mod turning_points;
mod verdicts;
mod year;

pub use control_plane::ControlPlaneBenchmark;

use super::StudyDefinition;
use super::shared::Source;
use super::shared::completeness::Completeness;
use super::shared::fixes::remedies_for_misses;
use super::shared::source::without_notes;
use crate::runs::trial::{Task, Trial};
use crate::runs::{PlannedRuns, Runner};
use crate::studies::shared::observer::Observer;
use crate::{RunOptions, StoppingRule};
use measurement::Figure;
use ranking::{Architecture, Ranking, favored_by_accident};
use reports::answer::Answer;
use reports::chart::{Diagram, Grid, Tile};
use reports::diagnosis::judge::{Evidence, Judged, judge, judge_study};
use reports::diagnosis::run_warnings::{is_met_on_average, is_unfinished_change};
use reports::diagnosis::scope::Gap;
use reports::results::benchmark::{FigureRow, Sample};
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Detail, Row, RunWarning, StudyResult};
use scenarios::{BuiltIn, InputErrors, Suite};
use serde_json::{Value, json};
use sim_eks::quantity::counted;
use sim_eks::spec::{NoteTopic, ServiceGraph, Spec, StepSpec};
use sim_eks::{Model, Plan};
use sim_study::years::Rate;
use sim_study::{StudyError, Unit, VerdictStatus};
use std::sync::Arc;
use year::{PlannedYear, YearlyLoss};

/// A study that runs every scenario of a suite on each architecture, and searches for a fix wherever an objective is
/// missed.
pub struct Benchmark<'s> {
    suite: Suite,
    architecture_names: Vec<String>,
    /// The index of the architecture that the user has today.
    today: usize,
    /// The cases, ordered by scenario and then by architecture.
    cases: Vec<Case<'s>>,
    /// The year of each architecture. Suite 3 has none.
    years: Vec<PlannedYear>,
}

/// One scenario on one architecture.
struct Case<'s> {
    source: Source<'s>,
    scenario: &'static BuiltIn,
    /// The model of this architecture in this scenario, or the reason why the scenario does not apply to the
    /// architecture.
    model: Result<Arc<Model>, String>,
}

/// The table cells of one scenario on one architecture.
#[derive(Clone, Default)]
struct CaseCells {
    verdict: Cell,
    latency: Cell,
    monthly_cost: Cell,
    /// A sample for each figure of the scenario; empty if it does not apply.
    samples: Vec<Sample>,
    time_lost: Sample,
    cluster: Vec<Cell>,
    lacks_capacity: bool,
    is_served_by_accident: bool,
    /// Whether the runs miss a target, so that a fix can be searched for.
    needs_fix: bool,
}

/// The default maximum number of runs for one scenario on one architecture in suite 3. It is reached only if the verdict
/// stays inconclusive.
const DEFAULT_RUNS_PER_CASE_MAX: u32 = 2 * StoppingRule::FIRST;
const SUITE_3_CAVEAT: &str = "these loads stay far below what the tiers bear, so use --suite 4 to compare them. Runs last 90 s, \
    cores and rate limits are assumed, and pod startup does not slow down with the cluster's size as it really does";

impl<'s> Benchmark<'s> {
    /// Creates a benchmark that runs `suite`, with your own yearly rates of incidents, by their names. Each architecture
    /// is a display name and the input files of a cluster.
    ///
    /// # Errors
    /// Returns all errors of the first architecture that cannot be loaded.
    pub fn with_rates(
        suite: Suite,
        architectures: &[(String, Source<'s>)],
        rates: &[(String, Rate)],
    ) -> Result<Self, InputErrors> {
        let mut cases = Vec::new();
        for (at, question) in suite.questions.iter().enumerate() {
            for (_, source) in architectures {
                let plan = match source.model(question.name, &[]) {
                    Ok(plan) => Ok(Arc::new(plan)),
                    // The first scenario applies to every cluster, so an error in it must come from the user's files.
                    Err(errors) if at == 0 => return Err(errors),
                    Err(errors) => Err(errors.0.first().map(|error| error.problem.clone()).unwrap_or_default()),
                };
                cases.push(Case { source: *source, scenario: question, model: plan });
            }
        }
        let mut years = Vec::new();
        if let Some(first) = suite.questions.first().filter(|it| !Figure::all_of(it.name, false).is_empty()) {
            for (_, source) in architectures {
                years.push(PlannedYear::new(source, first.name, rates)?);
            }
        }
        let architecture_names = architectures.iter().map(|(name, _)| name.clone()).collect();
        Ok(Benchmark { suite, architecture_names, today: 0, cases, years })
    }

    /// Says which architecture the user has today, if that is not the first.
    #[must_use]
    pub fn with_today(self, name: &str) -> Self {
        Benchmark { today: self.architecture_names.iter().position(|it| it == name).unwrap_or(0), ..self }
    }

    fn has_traffic(&self) -> bool {
        self.cases.iter().any(|case| case.model.as_ref().is_ok_and(|model| model.has_traffic()))
    }

    fn tasks(&self, study: &RunOptions<'_>) -> Vec<Task> {
        let mut tasks = Vec::new();
        for model in self.cases.iter().filter_map(|case| case.model.as_ref().ok()) {
            let task = task_in_each_zone(model, study).with_all_metrics();
            tasks.push(if self.is_paired(study) { task.first_batch_only() } else { task });
        }
        tasks
    }

    /// Returns whether every architecture gets the same first runs in every zone, whatever their verdicts. Comparisons
    /// need those pairs of runs.
    fn is_paired(&self, study: &RunOptions<'_>) -> bool {
        study.runs == StoppingRule::default() && self.suite.number != Suite::third().number
    }

    /// Runs each case, and again with twice the replications if a figure is imprecise. Returns what `read` makes of it.
    fn run_and_extend_imprecise_cases<T: Send>(
        &self,
        runner: &Runner<'_>,
        read: impl Fn(&Task, Trial) -> T + Sync,
        samples_of: fn(&T) -> &[Sample],
    ) -> Result<Vec<T>, StudyError> {
        let tasks = self.tasks(runner.options);
        let mut results = runner.run_tasks(&tasks, &read)?;
        let (mut imprecise, mut longer_tasks) = (Vec::new(), Vec::new());
        for (at, task) in tasks.iter().enumerate() {
            if self.is_paired(runner.options) && samples_of(&results[at]).iter().any(measurement::is_imprecise) {
                imprecise.push(at);
                longer_tasks.push(task.clone().with_exact_runs(2 * task.first_batch_size()));
            }
        }
        for (at, result) in imprecise.into_iter().zip(runner.run_tasks(&longer_tasks, &read)?) {
            results[at] = result;
        }
        Ok(results)
    }

    /// Runs every scenario on every architecture, and returns the cells of each pair. Appends the warnings of the runs
    /// to `warnings`.
    fn run_cases(&self, runner: &Runner<'_>, warnings: &mut Vec<RunWarning>) -> Result<Vec<CaseCells>, StudyError> {
        let read = |task: &Task, trial: Trial| {
            let figures = Figure::all_of(&task.plan.scenario, self.has_traffic());
            let mut cells = CaseCells {
                verdict: deciding_objective_cell(&task.plan, &trial),
                latency: Cell::measured(&trial.findings, latency_metric(&task.plan)),
                monthly_cost: reports::price(&trial.findings),
                samples: figures.iter().map(|figure| figure.measure(&trial)).collect(),
                time_lost: year::time_lost_in(&trial),
                cluster: report::describe_cluster(&trial),
                lacks_capacity: measurement::lacks_capacity(&trial),
                is_served_by_accident: reports::answer::accident::is_served_by_accident(&trial.findings),
                needs_fix: trial.verdict == Some(VerdictStatus::Missed),
            };
            let mut warnings = trial.warnings();
            // The suite chose its targets, so what their mean hides is only a remark on the verdict.
            let remark = warnings.iter().find(|warning| {
                warning.is_undelivered_load() || is_met_on_average(warning) && trial.other_zones.is_empty()
            });
            cells.verdict.why = cells.verdict.why.or(remark.map(|warning| warning.text.clone()));
            warnings.retain(|warning| !warning.is_gap() && !is_met_on_average(warning));
            // It also chose to end before EKS does. An unfinished update of nodes may be the cluster's fault.
            if Spec::of(&task.plan).steps().any(StepSpec::updates_control_plane) {
                warnings.retain(|warning| !is_unfinished_change(warning));
            }
            ((cells, remedies_for_misses(&trial)), warnings)
        };
        let results = self.run_and_extend_imprecise_cases(runner, read, |((cells, _), _)| &cells.samples)?;
        let (found, all_warnings): (Vec<_>, Vec<_>) = results.into_iter().unzip();
        let applicable =
            self.cases.iter().zip(self.architecture_names.iter().cycle()).filter(|(case, _)| case.model.is_ok());
        for ((case, architecture), case_warnings) in applicable.zip(all_warnings) {
            let name = format!("{architecture} when {}", case.scenario.title);
            warnings.extend(case_warnings.into_iter().map(|warning| warning.in_configuration(&name)));
        }
        let mut found = found.into_iter();
        let cells = self.cases.iter().map(|case| match &case.model {
            Ok(_) => (case, found.next().expect("a task for each plan")),
            Err(why) => {
                let verdict = Cell { why: Some(why.clone()), ..Cell::words("n/a") };
                (case, (CaseCells { verdict, ..CaseCells::default() }, Vec::new()))
            }
        });
        runner.parallel_map(&cells.collect::<Vec<_>>(), |(case, (cells, remedies))| {
            let mut cells = cells.clone();
            if cells.needs_fix && cells.verdict.outcome == Some(VerdictStatus::Missed) {
                let monthly_cost_usd = cells.monthly_cost.value.unwrap_or(0.0);
                cells.verdict.fix = Some(case.find_cheapest_fix(remedies, monthly_cost_usd, runner)?);
            } else if let Some(target) = case.missing_fault_target() {
                cells.verdict.why = Some(format!("it has no {target}, so the fault cannot happen"));
                for sample in cells.samples.iter_mut().filter(|sample| sample.value() == 0.0) {
                    sample.mean.text = "not exposed".to_owned();
                }
            }
            Ok(cells)
        })
    }

    /// Returns one row for each scenario, with one cell for each architecture.
    fn rows(&self, cases: &[CaseCells], cell: fn(&CaseCells) -> &Cell) -> Vec<Row> {
        let by_scenario = self.suite.questions.iter().zip(cases.chunks(self.architecture_names.len().max(1)));
        by_scenario.map(|(scenario, cases)| row(scenario.title, cases.iter().map(cell).cloned().collect())).collect()
    }

    /// Returns the row and column of each case that runs without its fault, for `result.json`.
    fn cases_without_fault(&self) -> Vec<Value> {
        let cases = self.cases.iter().zip(self.architecture_names.iter().cycle());
        let not_exposed = cases.filter(|(case, _)| case.missing_fault_target().is_some());
        not_exposed.map(|(case, architecture)| json!({ "row": case.scenario.title, "column": architecture })).collect()
    }

    /// Judges what the input says about each architecture. Suite 3, and the example workloads, ask about the cluster alone.
    fn judge_inputs(&self) -> Vec<Judged> {
        let mut judged = Vec::new();
        for case in self.cases.iter().take(self.architecture_names.len()) {
            let Ok(model) = &case.model else { continue };
            let mut evidence = Evidence::of_input(Spec::of(model));
            if !self.years.is_empty() && case.source.extras.imported.is_some_and(|it| it.has_workloads()) {
                let (completeness, today) = (Completeness::of(&case.source, model), &self.cases[self.today].model);
                evidence.gaps.extend(completeness.gap());
                evidence.defects.extend(today.iter().filter_map(|it| completeness.doubt_of_unread_pods(it, model)));
            }
            judged.push(judge(evidence));
        }
        judged
    }

    /// Returns `None` for a suite without figures.
    fn ranking(&self, cases: &[CaseCells], years: Vec<YearlyLoss>, judged: &[Judged]) -> Option<Ranking> {
        years.first()?;
        let (names, mut rows, mut stress_tests) = (&self.architecture_names, Vec::new(), Vec::new());
        let by_scenario = || self.suite.questions.iter().zip(cases.chunks(names.len().max(1)));
        for (scenario, cases) in by_scenario() {
            if year::is_stress_test(scenario.name) {
                let [scenario, when, figure] = [scenario.name, scenario.title, "time lost"].map(str::to_owned);
                let samples = cases.iter().map(|case| case.time_lost.clone()).collect();
                stress_tests.push(FigureRow { scenario, when, figure, samples });
            }
            for (at, figure) in Figure::all_of(scenario.name, self.has_traffic()).into_iter().enumerate() {
                let sample =
                    |case: &CaseCells| case.samples.get(at).cloned().unwrap_or_else(|| Sample::new(Unit::Seconds, &[]));
                let [scenario, when, name] = [scenario.name, scenario.title, figure.name].map(str::to_owned);
                rows.push((
                    FigureRow { scenario, when, figure: name, samples: cases.iter().map(sample).collect() },
                    figure.total,
                ));
            }
        }
        let mut lucky = Vec::new();
        for (_, cases) in by_scenario().filter(|(scenario, _)| !year::is_stress_test(scenario.name)) {
            let down = Vec::from_iter(cases.iter().map(|it| (it.samples.first(), it.is_served_by_accident)));
            lucky.extend(favored_by_accident(&down));
        }
        let mut architectures = Vec::new();
        for (at, name) in names.iter().enumerate() {
            let models = self.cases[0].model.as_ref().ok().zip(self.cases[at].model.as_ref().ok());
            architectures.push(Architecture {
                name: name.clone(),
                usd: cases[at].monthly_cost.value.unwrap_or(0.0).round(),
                changes: models.map_or(0, |(first, own)| first.differences(own).len()),
                input: judged[at].clone(),
                lacks_capacity: cases[at].lacks_capacity,
                is_lucky: lucky.contains(&at),
            });
        }
        let mut ranking = Ranking::new(rows, years, architectures);
        ranking.stress_tests = stress_tests;
        Some(ranking).filter(|ranking| ranking.replications() > 0)
    }

    /// Adds the figures and what explains them to `result`, and returns their answer.
    fn add_report(
        &self,
        ranking: &Ranking,
        cases: &[CaseCells],
        judged: &[Judged],
        result: &mut StudyResult,
    ) -> Answer {
        let (names, is_about_requests) = (&self.architecture_names[..], self.suite.number == Suite::second().number);
        let is_example = self.cases.iter().take(names.len()).flat_map(|case| &case.model).any(|model| {
            Spec::of(model).has_note(NoteTopic::ExampleInput) || Spec::of(model).has_note(NoteTopic::NoWorkloads)
        });
        let workloads = if is_example { "the example workloads" } else { "these workloads" };
        let has_requests = self.has_traffic() || self.cases[0].model.iter().any(|it| has_public_service(it));
        let chosen = self.cases[ranking.choice()].model.as_ref();
        let shares_nat_gateway =
            chosen.is_ok_and(|it| reports::diagnosis::egress::zone_of_shared_nat_gateway(&it.cluster).is_some());
        let wording = answer::Wording { ranking, judged, names, workloads, has_requests, shares_nat_gateway };
        ranking.figures.store_in(result);
        result.named.insert("choice".to_owned(), wording.to_json());
        result.named.insert("year".to_owned(), wording.year_to_json());
        result.pictures.push(report::cost_chart(ranking, &ranking.yearly, "Time lost in a year", names));
        result.pictures.push(report::cost_chart(ranking, &ranking.down, "Time down in all scenarios", names));
        result.details.push(report::architectures(names, cases.iter().map(|case| case.cluster.clone())));
        result.details.push(report::assumptions());
        result.details.extend([report::year(ranking, names), report::stress_tests(ranking, names)]);
        let applications = self.cases[0].model.iter().map(|model| report::describe_workloads(model));
        result.notes.splice(..0, applications.chain(report::method(ranking, is_about_requests)));
        wording.answer(result)
    }

    fn latency_table(&self, cases: &[CaseCells], columns: &[Column]) -> Detail {
        let heading = if self.has_traffic() {
            "p99 of successful requests when …"
        } else {
            "p99 of successful kubelet requests when …"
        };
        Detail { heading: heading.to_owned(), columns: columns.to_vec(), rows: self.rows(cases, |case| &case.latency) }
    }
}

impl StudyDefinition for Benchmark<'_> {
    fn work(&self, study: &RunOptions<'_>) -> PlannedRuns {
        let yearly = self.years.iter().flat_map(|year| year.tasks(study));
        PlannedRuns::of_independent_tasks(self.tasks(study).into_iter().chain(yearly).collect())
    }

    fn answer(&self, study: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
        let mut warnings = Vec::new();
        let runner = Runner::new(study)?;
        let mut cases = self.run_cases(&runner, &mut warnings)?;
        for (case, cells) in self.cases.iter().zip(&mut cases).take(self.architecture_names.len()) {
            if let Some(price) = measurement::price_without_assumed_traffic(case, &runner)? {
                cells.monthly_cost = price;
            }
        }
        let years = self.years.iter().map(|year| year.measure(&runner)).collect::<Result<_, _>>()?;
        let Suite { number, questions, legend, .. } = self.suite;
        let mut rows = self.rows(&cases, |case| &case.verdict);
        let prices = cases.iter().take(self.architecture_names.len()).map(|case| case.monthly_cost.clone());
        rows.push(row("a month", prices.collect()));
        let columns: Vec<Column> = self.architecture_names.iter().map(|name| Column::new(name, name)).collect();
        let latency = self.latency_table(&cases, &columns);
        let title = format!("{}, suite {number}", self.suite.title);
        let tiles = |row: &Row| (row.name.clone(), row.cells.iter().map(|cell| Tile::of(cell, 0.25)).collect());
        let grid = Grid {
            title: title.clone(),
            columns: self.architecture_names.clone(),
            rows: rows.iter().map(tiles).collect(),
        };
        let suite_row =
            |scenario: &BuiltIn| row(scenario.title, vec![Cell::words(scenario.question), Cell::words(scenario.name)]);
        let mut result = StudyResult {
            title,
            named: [("suite".to_owned(), json!(number)), ("not_exposed".to_owned(), json!(self.cases_without_fault()))]
                .into(),
            heading: "when …".to_owned(),
            columns,
            rows,
            details: vec![
                Detail {
                    heading: "the suite".to_owned(),
                    columns: ["question", "scenario"].map(|name| Column::new(name, name)).into(),
                    rows: questions.iter().map(|question| Row { is_minor: true, ..suite_row(question) }).collect(),
                },
                latency,
            ],
            notes: vec![format!(
                "The suite's targets are no recommended service levels: ✓ met, ✗ missed, ? inconclusive. Suite {number} has {}: {legend}. Each verdict uses its own 95 % \
                 confidence interval, so 1 in 20 borderline verdicts may be wrong.",
                counted(questions.len(), "question")
            )],
            pictures: vec![Diagram::Grid(grid)],
            ..study.empty_result("benchmark")
        };
        // The first scenario runs every architecture unmodified, so the input warnings are taken from its plans.
        let first = self.cases.iter().take(self.architecture_names.len()).filter_map(|case| case.model.as_ref().ok());
        let judged = self.judge_inputs();
        let ranking = self.ranking(&cases, years, &judged);
        let study = match &ranking {
            Some(ranking) => judged[ranking.choice()].clone(),
            None => judge_study(&judged, Some(VerdictStatus::Met)),
        };
        let by_figures = ranking.map(|ranking| self.add_report(&ranking, &cases, &judged, &mut result));
        let mut answer = verdicts::build(&result, by_figures, &study);
        let has_own_load = self.suite.number == Suite::third().number;
        answer.extend(has_own_load.then(|| Label::Caveat.entry(SUITE_3_CAVEAT)));
        // The pods of that suite are its load, and stand for none of the user's.
        let mut models =
            Vec::from_iter(first.map(|it| without_notes(it, |topic| has_own_load && topic == NoteTopic::ExampleInput)));
        // The answer says what each named architecture changes.
        for model in models.iter_mut().skip(1) {
            model
                .notes
                .retain(|note| scenarios::scenario::architecture::NamedArchitecture::of_field(&note.field).is_none());
        }
        let result = result.with_answer(answer).with_reasons(&study, &warnings);
        Ok(result.with_input_warnings(&Vec::from_iter(models.iter().map(Spec::of))).with_scope_of_rows(&judged))
    }
}

impl Case<'_> {
    fn missing_fault_target(&self) -> Option<&'static str> {
        Suite::missing_fault_target(self.scenario.name, self.model.as_ref().ok()?)
    }
}

fn has_public_service(model: &Model) -> bool {
    ServiceGraph::of(model).services().iter().any(|service| service.is_public)
}

fn row(name: &str, cells: Vec<Cell>) -> Row {
    Row { name: name.to_owned(), cells, ..Row::default() }
}

/// Returns the latency that is shown beside the verdict: that of application requests, if the model has any.
fn latency_metric(model: &Model) -> &'static str {
    if model.has_traffic() { "traffic.latency.p99" } else { "api.latency.p99.kubelet" }
}

/// Returns a table of words. Each of `rows` begins with its name.
fn text_table(heading: &str, columns: &[&str], rows: &[&[&str]]) -> Detail {
    Detail {
        heading: heading.to_owned(),
        columns: columns.iter().map(|name| Column::new(*name, *name)).collect(),
        rows: rows.iter().map(|texts| row(texts[0], texts[1..].iter().copied().map(Cell::words).collect())).collect(),
    }
}

/// A suite's scenarios fail the first zones, which may have nothing to lose.
fn task_in_each_zone(model: &Model, study: &RunOptions<'_>) -> Task {
    let task = Task::new(&Arc::new(model.clone().with_faults_in_each_zone()), study);
    Task {
        stopping_rule: study.runs.with_default_limit(DEFAULT_RUNS_PER_CASE_MAX),
        judges_all_by_placement: task.plan.zones_judged() > 1,
        ..task
    }
}

/// Returns the table cell of the first objective that decides the verdict. If that objective is missed, the cell
/// includes the reason.
fn deciding_objective_cell(plan: &Plan, trial: &Trial) -> Cell {
    let mut evidence = trial.evidence();
    // A suite asks every architecture the same questions, also one that has no target for a fault.
    evidence.gaps.retain(|gap| !matches!(gap, Gap::FaultWithoutEffect { .. }));
    let (judged, row) = (judge(evidence), reports::diagnosed_row(plan, &trial.findings, &trial.diagnoses, &[]));
    let mut cell = row.cells.iter().find(|cell| cell.outcome == row.outcome).cloned().unwrap_or_default();
    let is_missed = row.outcome == Some(VerdictStatus::Missed);
    if judged.verdict() == Some(VerdictStatus::Missed) && !is_missed {
        (cell.text, cell.wanted) = ("a defect".to_owned(), None);
    }
    Cell { outcome: judged.verdict(), why: judged.describe_reason().or(row.why.filter(|_| is_missed)), ..cell }
}
