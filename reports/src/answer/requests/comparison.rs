//! The figures of a run's opening table for several configurations, and their cost after the change.

use super::Requests;
use super::row::{RequestRow, detail};
use super::table::has_users;
use crate::answer::alternatives::{SAME_HARM_FACTOR, month, sweep_table};
use crate::answer::{Answer, accident};
use crate::diagnosis::blast_radius::BlastRadius;
use crate::diagnosis::verdict::limits::RECOVERY;
use crate::results::short_answer::Table;
use crate::results::{Cell, Column, Row, StudyResult, VerdictStatus};
use sim_eks::Plan;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_kernel::CompactSort;
use sim_study::{Findings, Objective};

/// The most services that get a table, and the most traffic sources and API clients.
const TABLES_MAX: usize = 4;

/// The field of a sweep's result that names the service or client whose requests its answer has.
pub(crate) const LEADING_REQUESTS_KEY: &str = "requests_of";

/// Rows with their relevance.
type RankedRows = Vec<((bool, bool, u64), RequestRow)>;

/// The figures of one configuration.
#[derive(Default)]
pub struct RequestRows {
    services: RankedRows,
    clients: RankedRows,
    /// Whether an objective is on API clients, none is on the recovery of services with users, and none of those is harmed.
    pub(super) is_about_api: bool,
    /// The monthly cost after the change, and whether it differs from that before.
    cost_after: (Cell, bool),
    /// Whether its services outlast the fault only because it cuts off every node.
    pub is_served_by_accident: bool,
}

impl RequestRows {
    /// Collects the figures.
    pub fn of(plan: &Plan, findings: &Findings, radius: &BlastRadius) -> RequestRows {
        let clients = Requests::all(plan, findings).into_iter();
        let clients = clients.map(|it| (it.relevance(plan), RequestRow::of_client(it)));
        let (mut services, mut is_any_harmed) = (Vec::new(), plan.has_traffic());
        for service in radius.users.iter().filter(|it| has_users(it)) {
            let harm_s = service.time_lost_s.unwrap_or(0.0) + service.time_slow_s.unwrap_or(0.0);
            is_any_harmed |= harm_s >= 1.0;
            let relevance = (service.time_slow_s.is_some(), service.is_over_limit, harm_s as u64);
            services.push((relevance, RequestRow::of_service(service, findings)));
        }
        let mut judged = plan.objectives.iter().filter_map(|it| Requester::parse(findings.pooled_or_same(&it.measure)));
        let judges_services = !services.is_empty() && plan.objectives.iter().any(|it| it.measure == RECOVERY);
        let is_about_api = !is_any_harmed
            && !judges_services
            && judged.any(|it| matches!(it.0, Requester::Class(_) | Requester::Client(_)));
        RequestRows {
            services,
            clients: clients.collect(),
            is_about_api,
            cost_after: cost_after(findings),
            is_served_by_accident: accident::is_served_by_accident(findings),
        }
    }

    fn row(&self, name: &str) -> Option<&RequestRow> {
        self.services.iter().chain(&self.clients).map(|(_, row)| row).find(|row| row.name == name)
    }

    pub(super) fn row_or_blank(&self, name: &str) -> RequestRow {
        self.row(name).cloned().unwrap_or(RequestRow {
            name: name.to_owned(),
            share_of_runs: 1.0,
            ..RequestRow::default()
        })
    }

    /// Returns the row called `name`, unless another service loses clearly more.
    pub(super) fn most_harmed_beside(&self, name: &str) -> RequestRow {
        let own = self.row_or_blank(name);
        let worst =
            self.services.iter().map(|it| &it.1).max_by(|a, b| a.expected_loss_s().total_cmp(&b.expected_loss_s()));
        worst.filter(|it| it.expected_loss_s() > SAME_HARM_FACTOR * own.expected_loss_s() + 1.0).cloned().unwrap_or(own)
    }
}

/// Returns the monthly cost after the change, and whether it differs from that before.
pub(crate) fn cost_after(findings: &Findings) -> (Cell, bool) {
    let mut cost = Cell::measured(findings, "cost.month.end");
    cost.text = cost.value.map_or(cost.text, |usd| Cell::usd(usd).text);
    let differs = cost.value.zip(month(findings)).is_some_and(|(after, before)| (after - before).abs() >= 1.0);
    (cost, differs)
}

/// Returns the service or client whose figures a first screen has.
pub(super) fn leading_name<'r>(all: &[&'r RequestRows]) -> Option<&'r str> {
    let (services, clients) = (most_relevant_names(all, |it| &it.services), most_relevant_names(all, |it| &it.clients));
    services.first().filter(|_| !all.iter().all(|it| it.is_about_api)).or(clients.first()).copied()
}

fn most_relevant_names<'r>(all: &[&'r RequestRows], rows: fn(&RequestRows) -> &RankedRows) -> Vec<&'r str> {
    let (mut ranked, mut names) = (Vec::from_iter(all.iter().flat_map(|it| rows(it))), Vec::new());
    ranked.compact_sort_by_key(|(relevance, _)| std::cmp::Reverse(*relevance));
    for (_, row) in ranked {
        if names.len() < TABLES_MAX && !names.contains(&row.name.as_str()) {
            names.push(row.name.as_str());
        }
    }
    names
}

/// Stores the answer of a sweep that has one row for each of `all`, and one column for each of `objectives`.
pub fn with_sweep_tables(
    mut result: StudyResult,
    mut answer: Answer,
    all: &[&RequestRows],
    objectives: &[Objective],
) -> StudyResult {
    add_request_tables(&mut result, all);
    let lucky = result
        .rows
        .iter()
        .zip(all)
        .filter(|(row, it)| it.is_served_by_accident && row.outcome != Some(VerdictStatus::Missed));
    answer.extend(accident::caveat(&Vec::from_iter(lucky.map(|(row, _)| row.name.clone()))));
    let (mut requests, mut notes) = (Vec::new(), Vec::new());
    if let Some(name) = leading_name(all) {
        let cells = |metric| Vec::from_iter(all.iter().map(|it| it.row_or_blank(name).standalone_cell(metric)));
        requests.push(("time lost".to_owned(), cells(RequestMetric::TimeLost)));
        notes.extend([format!("Time lost is for {}.", describe_requests_of(name)), super::TIME_LOST_NOTE.to_owned()]);
        if all.iter().any(|it| it.row_or_blank(name).share_of_runs < 1.0) {
            notes.push("A percentage beside it is the share of runs with that loss.".to_owned());
        }
        if all.iter().any(|it| it.row_or_blank(name).has_guessed_calls) {
            notes.push(super::table::GUESSED_CALLS_NOTE.to_owned());
        }
        result.named.insert(LEADING_REQUESTS_KEY.to_owned(), name.into());
    }
    let table = sweep_table::build(&result, objectives, requests);
    let note = format!("{} {}", table.note, notes.join(" ")).trim().to_owned();
    answer.screen.add_table(Table { note, ..table });
    result.with_answer(answer)
}

fn describe_requests_of(row: &str) -> String {
    match row.strip_prefix(super::API_ROW_PREFIX) {
        Some(client) => format!("requests from {client} to the Kubernetes API"),
        None => format!("requests to {row}"),
    }
}

/// Adds the cost after the change to the main table, which has one row for each of `all`. The most relevant services
/// and clients get a table each.
pub(crate) fn add_request_tables(result: &mut StudyResult, all: &[&RequestRows]) {
    if all.iter().any(|it| it.cost_after.1) {
        result.columns.push(Column::new("usd_a_month_after", "monthly cost after"));
        result.rows.iter_mut().zip(all).for_each(|(row, it)| row.cells.push(it.cost_after.0.clone()));
    }
    let (services, clients) = (most_relevant_names(all, |it| &it.services), most_relevant_names(all, |it| &it.clients));
    for name in clients.into_iter().chain(services) {
        let rows =
            result.rows.iter().map(|it| Row { name: it.name.clone(), settings: it.settings.clone(), ..Row::default() });
        result.details.push(detail(name, rows.zip(all.iter().map(|it| it.row(name))).collect()));
    }
}
